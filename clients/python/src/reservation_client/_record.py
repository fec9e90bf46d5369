"""The record of an intent, as every store holds it. All helpers write the same JSON."""

import re
import unicodedata
from datetime import datetime
from typing import Any, Literal, NotRequired, TypedDict, cast

from ._errors import DamagedRecord
from ._models import is_problem, is_reservation

_KEY = re.compile(r"[!#-\[\]-~]{1,255}")
_UUID = re.compile(r"[0-9a-fA-F]{8}(-[0-9a-fA-F]{4}){3}-[0-9a-fA-F]{12}")
_TIMES = ("starts_at", "ends_at")
_RFC_3339 = re.compile(r"\d{4}-\d\d-\d\d[Tt]\d\d:\d\d:\d\d(\.\d+)?([Zz]|[-+\N{MINUS SIGN}]\d\d:\d\d)")
_ZONE = re.compile(r"\[[A-Za-z0-9/_+:.-]+\]\Z")
_OFFSET = re.compile(r" ?(Z|UTC|[-+][0-9:]+)\Z")


class SavedRequest(TypedDict):
    """The part of a request that a correction may change."""

    if_match: str | None
    body: dict[str, Any]


class SavedAnswer(TypedDict):
    """A final response. ``body`` is a `Reservation`, or a `Problem` if the booking system rejected the request."""

    status: int
    etag: str | None
    body: dict[str, Any]


class Record(TypedDict):
    """An intent with its request, its key and, at the end, its final response."""

    intent: str
    key: str
    #: The server's time before the first attempt. 0 if nothing was sent yet.
    created_at_ms: int
    method: str
    path: str
    request: SavedRequest
    #: Earlier versions of `request` that were refused and then corrected.
    replaced: list[SavedRequest]
    #: ``open``: the request may have been accepted, so it must not change.
    #: ``correctable``: nothing was sent, or the server refused every attempt, so another request may replace it.
    #: ``final``: `answer` is set.
    state: Literal["open", "correctable", "final"]
    answer: SavedAnswer | None
    #: Fingerprint of the token, as ``api token list`` shows it. Absent in records of earlier releases, like `witness`.
    token: NotRequired[str | None]
    #: A reservation that the client had seen before this intent. A server that does not know it was restored, or the account is another.
    witness: NotRequired[str | None]
    #: True if an attempt got no response and the server did not know its key. It may still arrive, and book.
    lost: NotRequired[bool]
    #: The client's time when the intent began, in microseconds. It orders the intents. Absent in records up to 0.19.0.
    begun_at_us: NotRequired[int]
    #: The client's time at which the ``retry_for`` of a change ends.
    retry_until_ms: NotRequired[int | None]
    #: True if `Client.resume` must not send the change: it got 412, or its ``retry_for`` ended before the server accepted it.
    given_up: NotRequired[bool]


def check(intent: str, value: Any, place: str = "the store") -> Record:
    """Raises `DamagedRecord` unless the value is a valid record of this intent."""
    if isinstance(value, dict) and value.get("state") == "mendable":  # the name of ``correctable`` in the first release
        value = value | {"state": "correctable"}
    fault = _fault(intent, value)
    if fault is not None:
        raise DamagedRecord(f"the record of intent {intent!r} in {place} is damaged: {fault}")
    if value["answer"] is not None and value["answer"]["body"].get("code") == "answer-erased":
        # Earlier releases took an erased response for a refusal, although it may have been a success.
        value = value | {"state": "open", "answer": None}
    return cast(Record, value)


def is_unsent(record: Record) -> bool:
    """An ``open`` record without a time was sent: its store did not keep the time."""
    return record["state"] == "correctable" and record["created_at_ms"] == 0


def spellings(intent: str) -> list[str]:
    """The intent, and then its other letter case if it is a UUID in small letters or in capitals (entity/src/spelling.rs)."""
    has_other = _UUID.fullmatch(intent) and (intent.islower() or intent.isupper())
    return [intent, intent.swapcase()] if has_other else [intent]


def is_same(intent: str, one: SavedRequest, other: SavedRequest) -> bool:
    """Whether the server would treat both as the same request. The client may have added the intent as the reference."""
    bodies = [
        {name: value for name, value in body.items() if name != "client_reference" or value not in spellings(intent)}
        for body in (one["body"], other["body"])
    ]
    return one["if_match"] == other["if_match"] and has(bodies[0], bodies[1]) and has(bodies[1], bodies[0])


def with_reference(intent: str, request: SavedRequest, is_known: bool) -> SavedRequest:
    """Makes the intent the ``client_reference`` of a create request, unless the caller has set another one, or the server refuses it."""
    if request["if_match"] is not None or request["body"].get("client_reference", intent) != intent:
        return request
    body = {name: value for name, value in request["body"].items() if name != "client_reference"}
    return SavedRequest(if_match=None, body=body | ({"client_reference": intent} if is_known and is_reference(intent) else {}))


def respelled(request: SavedRequest, same: SavedRequest) -> SavedRequest:
    """Takes the times from an equal request, but keeps those in RFC 3339: the server may refuse another spelling, such as ``+09``."""
    body = request["body"]
    times = {name: new for name, new in same["body"].items() if name in _TIMES and not _is_rfc_3339(body[name])}
    return SavedRequest(if_match=request["if_match"], body=body | times)


def has(reservation: dict[str, Any], members: dict[str, Any]) -> bool:
    """Whether the reservation has these members. Times are compared as instants."""
    return all(name in reservation and _value(name, reservation[name]) == _value(name, value) for name, value in members.items())


def values_of(change: dict[str, Any]) -> dict[str, Any]:
    """The members that a reservation has after this change."""
    return {name: value for name, value in change.items() if name != "clear"} | dict.fromkeys(change.get("clear") or [])


def is_reference(intent: str) -> bool:
    """Whether the server accepts the intent as ``client_reference``."""
    return 1 <= len(intent) <= 255 and not any(unicodedata.category(character) == "Cc" for character in intent)


def _is_rfc_3339(value: Any) -> bool:
    return isinstance(value, str) and _RFC_3339.fullmatch(value) is not None


def _value(name: str, value: Any) -> Any:
    return (_instant(value) or value) if name in _TIMES and isinstance(value, str) else value


def _instant(text: str) -> datetime | None:
    """Reads the spellings that the server accepts (entity/src/spelling.rs). The offset decides, so a zone does not count."""
    text = _ZONE.sub("", text).upper().replace("\N{MINUS SIGN}", "-")
    try:
        instant = datetime.fromisoformat(_OFFSET.sub(r"\1", text).replace("UTC", "Z"))
    except ValueError:
        return None
    return instant if instant.tzinfo else None


def _fault(intent: str, value: Any) -> str | None:
    if not isinstance(value, dict):
        return "it is not an object"
    key, created, replaced, state, answer = (value.get(name) for name in ("key", "created_at_ms", "replaced", "state", "answer"))
    right = {
        "intent": value.get("intent") == intent,
        "key": isinstance(key, str) and _KEY.fullmatch(key) is not None,
        "created_at_ms": type(created) is int and 0 <= created < 2**53,
        "method": isinstance(value.get("method"), str),
        "path": isinstance(value.get("path"), str),
        "request": _is_request(value.get("request")),
        "replaced": isinstance(replaced, list) and all(_is_request(request) for request in replaced),
        "state": state in ("open", "correctable", "final"),
        "answer": _is_answer(answer) if state == "final" else "answer" in value and answer is None,
        "token": isinstance(value.get("token"), str | None),
        "witness": isinstance(value.get("witness"), str | None),
        "lost": isinstance(value.get("lost", False), bool),
        "begun_at_us": isinstance(value.get("begun_at_us", 0), int),
        "retry_until_ms": isinstance(value.get("retry_until_ms"), int | None),
        "given_up": isinstance(value.get("given_up", False), bool),
    }
    return next((f"its member {name} is missing or wrong" for name, is_right in right.items() if not is_right), None)


def _is_request(value: Any) -> bool:
    return isinstance(value, dict) and isinstance(value.get("if_match", 0), str | None) and isinstance(value.get("body"), dict)


def _is_answer(value: Any) -> bool:
    if not (isinstance(value, dict) and type(value.get("status")) is int and isinstance(value.get("etag", 0), str | None)):
        return False
    if value["status"] < 400:
        return is_reservation(value.get("body"))
    return is_problem(value.get("body")) and bool(value["body"]["retry"] == "never")
