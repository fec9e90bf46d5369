"""Decides what a response means: success, a final refusal, or try again under the same key."""

import re
from collections.abc import Callable
from dataclasses import dataclass
from datetime import UTC, datetime
from email.utils import parsedate_to_datetime
from typing import Any, cast

import httpx

from ._json import decode
from ._models import Problem, is_problem


@dataclass
class Success:
    status: int
    etag: str | None
    replayed: bool
    body: dict[str, Any]


class Inconclusive(Exception):
    """The outcome is not known yet. Send the same request again under the same key.

    ``after`` is the server's ``Retry-After`` in seconds. ``accepted`` means that the server responded 202.
    """

    def __init__(self, reason: str, *, after: float | None = None, problem: Problem | None = None, accepted: bool = False):
        super().__init__(reason)
        self.after = after
        self.problem = problem
        self.accepted = accepted


def read(success: int, is_expected: Callable[[Any], bool], status: int, headers: httpx.Headers, content: bytes) -> Success | Problem:
    """Returns a problem if sending the same request again would not help. Raises `Inconclusive` unless the response is final.

    :param success: the only status that means success.
    :param is_expected: checks the body of a success.
    """
    after = _retry_after(headers)
    body = _body(content)
    if status == 202 and success != 202:
        raise Inconclusive("accepted but not finished", after=after, accepted=True)
    if status == success and (success == 204 or is_expected(body)):
        return Success(status, _etag(headers), headers.get("Idempotent-Replayed") == "true", body)
    if is_problem(body) and body["status"] == status:
        problem = cast(Problem, body)
        match problem["retry"]:
            case "never" | "corrected" | "new_key":
                return problem
            case "same_key" | "ask":
                raise Inconclusive(problem["code"], after=after, problem=problem)
    # A gateway's error page, a truncated body, a redirect or an unknown `retry` says nothing about the booking.
    raise Inconclusive(f"status {status}, but not a valid response of the reservation server", after=after)


def date(headers: httpx.Headers) -> datetime:
    """The server's time, or our own if the response has no valid ``Date``."""
    return _date(headers.get("Date", "")) or datetime.now(UTC)


def _etag(headers: httpx.Headers) -> str | None:
    """The server's tag, without the ``W/`` or the suffix, such as ``-gzip``, of a proxy that compresses.

    Only a received tag is cleaned. Cleaning a stored ``if_match`` would let `resume` apply a change that its caller gave up after a 412.
    """
    tag = headers.get("ETag")
    return None if tag is None else re.sub(r'^("[0-9a-f]+)[^0-9A-Za-z].*', r'\1"', tag.removeprefix("W/"))


def _body(content: bytes) -> Any:
    try:
        return decode(content)
    except ValueError:
        return None


def _retry_after(headers: httpx.Headers) -> float | None:
    """Seconds to wait. The header holds seconds or, from some gateways, a date."""
    value = headers.get("Retry-After", "")
    if value.strip().isascii() and value.strip().isdigit():
        return float(value)
    then = _date(value)
    return None if then is None else max(0.0, (then - date(headers)).total_seconds())


def _date(value: str) -> datetime | None:
    try:
        found = parsedate_to_datetime(value)
    except (ValueError, OverflowError):
        return None
    return found if found.tzinfo else found.replace(tzinfo=UTC)
