"""Books an order once, without a store: the server recognises the order by its reference."""

from functools import partial
from typing import Any, cast
from urllib.parse import quote

from ._call import Call
from ._errors import NeedsCorrection, OutcomeUnknown, ReservationError, refused
from ._intents import Answer
from ._models import NewReservation, Reservation
from ._response import Inconclusive, Success
from ._settings import Settings

_OLD_SERVER = "The server is older than 0.4.0 and has no ensure. This request booked nothing. Upgrade every process of the server."


async def ensure(call: Call, settings: Settings, reference: str, reservation: NewReservation) -> Answer:
    if not isinstance(reference, str):
        raise TypeError(f"reference must be a string, such as 'order-17', not {reference!r}")
    body: dict[str, Any] = {name: value for name, value in reservation.items() if value is not None}
    if body.setdefault("client_reference", reference) != reference:
        raise ValueError(f"client_reference must be absent or {reference!r}, not {body['client_reference']!r}")
    try:
        done = await call.repeat(partial(_attempt, call, settings, body, {}))
    except ReservationError as error:
        error.intent = reference
        if isinstance(error, OutcomeUnknown):
            error.where = f"{settings.base}/reservations?client_reference={quote(reference, safe='')}"
        raise
    return Answer(cast(Reservation, done.body), done.etag, done.replayed or done.status == 200, call.attempts)


async def _attempt(call: Call, settings: Settings, body: dict[str, Any], headers: dict[str, str]) -> Success:
    try:
        return await call.send("POST", "/reservations/ensure", 201, headers=headers, body=body, may_find=True)
    except Inconclusive as inconclusive:
        if inconclusive.accepted:
            headers["Prefer"] = f"wait={int(max(1.0, min(10.0, settings.attempt_timeout / 2)))}"
        raise
    except NeedsCorrection as error:
        if error.problem and error.code == "method-not-allowed":
            # A keyed request instead could book twice: no store would keep its key.
            raise refused({**error.problem, "detail": _OLD_SERVER}, call.attempts) from None
        raise
