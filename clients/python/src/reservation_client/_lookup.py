"""Finds out what happened under a key, without booking anything."""

from collections.abc import Callable
from datetime import datetime
from typing import Any
from urllib.parse import quote

from ._call import Call, Server
from ._errors import NeedsCorrection, OutcomeUnknown
from ._models import Problem, is_key_status, is_list, is_reservation
from ._record import Record, SavedAnswer, has, is_unsent, values_of
from ._response import Success

CHECK_IT = "check whether the request took effect, because a new intent could book twice"
# Two clocks of the server, or of its machines, may differ by less than this.
_CLOCKS_DIFFER_MS = 3_600_000
# Stands in for the server's lost response if a reservation has the status ``rejected``.
_REJECTED = Problem(
    type="/problems/booking-rejected",
    title="Booking rejected",
    status=422,
    detail="The server shows the reservation as rejected; the original response was lost.",
    code="booking-rejected",
    retry="never",
)


def is_old(record: Record, server: Server) -> bool:
    """Whether the server may have forgotten the key, and would book again. A time far in the future comes from a wrong clock."""
    age = server.now_ms - record["created_at_ms"]
    return not is_unsent(record) and not -_CLOCKS_DIFFER_MS <= age < server.keep_ms


async def find_out(call: Call, record: Record, server: Server, token: str | None) -> SavedAnswer | str | None:
    """Returns the final response, or the state of a key without one, or ``None`` if the request may be sent as if it were new.

    Raises `OutcomeUnknown` if the server cannot tell.
    """
    key = await ask_for_key(call, record)
    if key is not None:
        state: str = key.body["state"]
        reservation_id = key.body.get("reservation_id")
        return state if state != "completed" or reservation_id is None else await _outcome(call, record, reservation_id)
    # Another reference may belong to many reservations.
    has_reference = server.references and record["request"]["body"].get("client_reference") == record["intent"]
    if has_reference:
        path = f"/reservations?client_reference={quote(record['intent'], safe='')}&limit=2"
        # The same order number may have been used before, perhaps last year.
        found = [item for item in (await call.send("GET", path, 200, is_list)).body["items"] if not _is_earlier(item, record)]
        if len(found) > 1:
            raise OutcomeUnknown("several reservations have this intent as their reference", attempts=call.attempts)
        if found:
            return await _outcome(call, record, found[0]["id"])
    is_refused = record["state"] == "correctable" and not record.get("lost")
    if is_refused or not is_old(record, server) or has_reference and await _is_same_server(call, record, token):
        return None
    raise OutcomeUnknown(f"the server no longer knows the key of this old intent; {CHECK_IT}", attempts=call.attempts)


async def ask_for_key(call: Call, record: Record) -> Success | None:
    """Returns ``None`` if the server does not know the key."""
    operation = "createReservation" if record["method"] == "POST" else "changeReservation"
    return await _get(call, f"/idempotency-keys/{quote(record['key'], safe='')}?operation={operation}", is_key_status)


def _is_earlier(reservation: dict[str, Any], record: Record) -> bool:
    created_at_ms = datetime.fromisoformat(reservation["created_at"]).timestamp() * 1000
    return created_at_ms < record["created_at_ms"] - _CLOCKS_DIFFER_MS


async def _is_same_server(call: Call, record: Record, token: str | None) -> bool:
    """A restored server, or one that sees another account, would not know the reservation either, and book again."""
    witness = record.get("witness")
    if witness is not None:
        return await _get(call, f"/reservations/{quote(witness, safe='')}", is_reservation) is not None
    return "token" in record and record["token"] == token


async def _outcome(call: Call, record: Record, reservation_id: str) -> SavedAnswer | str:
    found = await _get(call, f"/reservations/{quote(reservation_id, safe='')}", is_reservation)
    if found is None:
        raise OutcomeUnknown(f"reservation {reservation_id} cannot be read", attempts=call.attempts)
    if record["method"] != "POST":
        took_effect = has(found.body, values_of(record["request"]["body"]))
        return SavedAnswer(status=200, etag=found.etag, body=found.body) if took_effect else "completed"
    if found.body["status"] == "rejected":
        return SavedAnswer(status=422, etag=None, body=dict(_REJECTED) | {"instance": f"/reservations/{reservation_id}"})
    if found.body["status"] not in ("confirmed", "cancelled"):
        raise OutcomeUnknown(f"reservation {reservation_id} is {found.body['status']}", attempts=call.attempts)
    return SavedAnswer(status=201, etag=found.etag, body=found.body)


async def _get(call: Call, path: str, expected: Callable[[Any], bool]) -> Success | None:
    """Returns ``None`` only if the server itself says that there is no such thing."""
    try:
        return await call.send("GET", path, 200, expected)
    except NeedsCorrection as error:
        if error.code != "not-found":
            raise
        return None
