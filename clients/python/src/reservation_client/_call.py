"""One call of the caller: its requests, pauses and deadline."""

import logging
import random
import time
from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from typing import Any, Literal, TypeVar

from tenacity import AsyncRetrying, RetryCallState, retry_if_exception_type, stop_before_delay

from ._errors import OutcomeUnknown, refused
from ._io import Io, Request
from ._json import encode
from ._models import Problem, is_policy, is_reservation
from ._response import Inconclusive, Success, date, read
from ._retry_for import RetryFor
from ._settings import Settings

T = TypeVar("T")
_LOG = logging.getLogger("reservation_client")
_LONGEST_PAUSE = 30.0
# Keeps ``pause=0`` and ``Retry-After: 0`` from causing a busy loop.
_SHORTEST_PAUSE = 0.1
# A long ``Retry-After`` that fits the deadline should still fit with its jitter.
_LONGEST_JITTER = 5.0
_RECENT = 60.0


@dataclass(frozen=True)
class Server:
    """What the server said about its time and its keys."""

    now_ms: int
    #: Age at which a key is old: the server may have forgotten it.
    keep_ms: float
    #: Whether the policy offers ``client_reference``. False if it could not be read.
    references: bool
    #: When we asked, by our wall clock and by our steady clock.
    asked: tuple[float, float]
    #: Who responded: the server with its ``policy``, the server with a ``refusal``, or a ``gateway`` with a refusal.
    source: Literal["policy", "refusal", "gateway"]

    def is_recent(self) -> bool:
        """False after a sleep of the machine. One of the two clocks shows it."""
        return all(0 <= now - then < _RECENT for now, then in zip((time.time(), time.monotonic()), self.asked, strict=True))


class Call:
    def __init__(self, io: Io, settings: Settings, retry_for: RetryFor | None = None) -> None:
        self._io = io
        self._settings = settings
        self._retry_for = retry_for
        # With less than a second, the first attempt explains why nothing is sent.
        limit = settings.deadline if retry_for is None else min(settings.deadline, max(retry_for.seconds, 1))
        self._end = time.monotonic() + limit
        self._problem: Problem | None = None
        self._warned = False
        #: Number of requests so far. Questions for the server's time do not count.
        self.attempts = 0

    async def repeat(self, attempt: Callable[[], Awaitable[T]]) -> T:
        """Repeats the attempt while it raises `Inconclusive`. Raises `OutcomeUnknown` if the next one would begin after the deadline."""
        left = self._end - time.monotonic()
        if left <= 0:
            raise OutcomeUnknown("the deadline left no time to send the request")
        retrying = AsyncRetrying(
            retry=retry_if_exception_type(Inconclusive),
            wait=self._wait,
            stop=stop_before_delay(left),
            sleep=self._io.sleep,
            before_sleep=self._warn,
            reraise=True,
        )
        try:
            result: T = await retrying(attempt)
            return result
        except Inconclusive as inconclusive:
            raise self._unknown(f"no final response before the deadline: {inconclusive}") from inconclusive

    async def send(
        self,
        method: str,
        path: str,
        success: int,
        expected: Callable[[Any], bool] = is_reservation,
        headers: dict[str, str] | None = None,
        body: dict[str, Any] | None = None,
        may_send: Callable[[], bool] | None = None,
        also: tuple[int, ...] = (),
    ) -> Success:
        """Raises `Inconclusive` if there is no final response, and another error if it is a refusal.

        :param also: further statuses that mean success.
        """
        if self._retry_for is not None:
            left = self._retry_for.seconds_left()
            if left < 1:
                raise self._unknown("retry_for has run out")
            headers = (headers or {}) | {"Prefer": f"respond-async, retry-for={left}"}
        kind = {} if body is None else {"Content-Type": "application/json"}
        content = None if body is None else encode(body)
        request = Request(method, self._settings.base + path, self._settings.headers | kind | (headers or {}), content, may_send)
        self.attempts += 1
        try:
            response = await self._io.send(request, self._seconds_left())
            success = response.status if response.status in also else success
            result = read(success, expected, response.status, response.headers, response.content)
        except Inconclusive as inconclusive:
            self._problem = inconclusive.problem or self._problem
            raise
        if isinstance(result, Success):
            return result
        raise refused(result, self.attempts)

    async def ask(self) -> Server:
        """Asks for the server's time and policy. Our own clock may be wrong, and the machine may have slept since the last answer."""
        headers = self._settings.headers | {"Cache-Control": "no-cache"}
        asked = time.time(), time.monotonic()
        response = await self._io.send(Request("GET", self._settings.base + "/idempotency-policy", headers), self._seconds_left())
        policy: dict[str, Any] = {}
        source: Literal["policy", "refusal", "gateway"] = "refusal"
        try:
            found = read(200, is_policy, response.status, response.headers, response.content)
            if isinstance(found, Success):
                policy, source = found.body, "policy"
        except Inconclusive:
            if not 400 <= response.status < 500 or response.status in (408, 429):
                raise
            source = "gateway"
        # An attempt may begin shortly before a key is old, and arrive much later.
        keep = min(self._settings.keep_for * 1000, policy.get("retention_ms", float("inf")) * 5 / 6)
        return Server(int(date(response.headers).timestamp() * 1000), keep, policy.get("client_reference") is True, asked, source)

    def _unknown(self, reason: str) -> OutcomeUnknown:
        advice = "make the same call again later"
        if self._retry_for is not None:  # the same call would begin that time anew
            advice = "the request may be accepted, so call again with the time that is left; an order can also be cancelled"
        return OutcomeUnknown(f"{reason}; {advice}", problem=self._problem, attempts=self.attempts)

    def _seconds_left(self) -> float:
        left = self._end - time.monotonic()
        if left <= 0:
            raise Inconclusive("the deadline has passed")
        return min(self._settings.attempt_timeout, left)

    def _warn(self, state: RetryCallState) -> None:
        """Tells a waiting user that the address may be wrong, once for each call."""
        error = state.outcome.exception() if state.outcome else None
        if self._warned or not isinstance(error, Inconclusive) or error.problem or error.accepted:
            return
        self._warned = True
        left = self._end - time.monotonic()
        origin = "/".join(self._settings.shown_base.split("/")[:3])  # a gateway's path may be secret
        _LOG.warning("%s: %s; trying again for up to %.0f s", origin, error, left)

    def _wait(self, state: RetryCallState) -> float:
        error = state.outcome.exception() if state.outcome else None
        after = error.after if isinstance(error, Inconclusive) else None
        if after is None:
            after = min(_LONGEST_PAUSE, self._settings.pause * 2 ** min(state.attempt_number - 1, 16))
        else:
            after = max(after, self._settings.pause)
        least = max(after, _SHORTEST_PAUSE)
        # Adds jitter, so that many clients do not retry at once. It only lengthens the pause.
        # A pause is never cut to fit the deadline: that last attempt could book with no time left to hear it.
        return least + random.uniform(0, min(least / 2, _LONGEST_JITTER))
