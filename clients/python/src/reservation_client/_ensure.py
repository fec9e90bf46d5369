"""Books, hands over or cancels an order, without a store: the server recognises the order by its reference."""

from collections.abc import Iterator
from contextlib import contextmanager
from functools import partial
from typing import Any, cast
from urllib.parse import quote

from ._call import Call
from ._errors import OutcomeUnknown, ReservationError
from ._intents import Answer
from ._models import NewReservation, Reservation
from ._response import Inconclusive, Success
from ._settings import Settings


async def ensure(call: Call, settings: Settings, reference: str, reservation: NewReservation, *, hand_over: bool = False) -> Answer:
    """:param hand_over: asks for a 202, and returns it."""
    _check(reference)
    body: dict[str, Any] = {name: value for name, value in reservation.items() if value is not None}
    if body.setdefault("client_reference", reference) != reference:
        raise ValueError(f"client_reference must be absent or {reference!r}, not {body['client_reference']!r}")
    headers, also = ({"Prefer": "respond-async"}, (200, 202)) if hand_over else ({}, (200,))
    with _explained(settings, reference):
        done = await call.repeat(partial(_attempt, call, settings, body, headers, also))
    return Answer(cast(Reservation, done.body), done.etag, done.replayed or done.status == 200, call.attempts)


async def _attempt(call: Call, settings: Settings, body: dict[str, Any], headers: dict[str, str], also: tuple[int, ...]) -> Success:
    try:
        return await call.send("POST", "/reservations/ensure", 201, headers=headers, body=body, also=also)
    except Inconclusive as inconclusive:
        if inconclusive.accepted:
            headers["Prefer"] = f"wait={int(max(1.0, min(10.0, settings.attempt_timeout / 2)))}"
        raise


async def cancel_order(call: Call, settings: Settings, reference: str) -> None:
    _check(reference)
    body = {"client_reference": reference}
    with _explained(settings, reference):
        await call.repeat(partial(call.send, "POST", "/reservations/cancel", 204, body=body))


def _check(reference: str) -> None:
    if not isinstance(reference, str):
        raise TypeError(f"reference must be a string, such as 'order-17', not {reference!r}")


@contextmanager
def _explained(settings: Settings, reference: str) -> Iterator[None]:
    """Names the order in every error."""
    try:
        yield
    except ReservationError as error:
        error.intent = reference
        if isinstance(error, OutcomeUnknown):
            error.where = f"{settings.shown_base}/reservations?client_reference={quote(reference, safe='')}"
        raise
