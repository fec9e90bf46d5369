"""What happens under an intent: one key, one request, one outcome."""

import inspect
import math
import time
import uuid
from collections.abc import AsyncIterator, Awaitable, Callable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass, replace
from typing import Any, cast
from urllib.parse import quote

from ._call import Call, Server
from ._errors import DamagedRecord, IntentMismatch, KeyReused, NeedsCorrection, OutcomeUnknown, Rejected, ReservationError, refused
from ._io import Io
from ._json import decode, encode
from ._lookup import CHECK_IT, ask_for_key, find_out, is_old
from ._models import Problem, Reservation
from ._record import Record, SavedAnswer, SavedRequest, check, is_same, is_unsent, respelled, spellings, with_reference
from ._response import Inconclusive
from ._retry_for import RetryFor
from ._settings import Settings
from ._store import AnyStore
from ._unfinished import is_given_up, next_time_us, oldest_first, renewed

_REMEMBER_SERVER = 600.0
# The server may know a key that it has not accepted. Its 202 must not give that change a new deadline.
_LATE = "respond-async, retry-for=1"
_REPEAT_IT = "which may have taken effect; repeat that request, because a new intent could book twice"
_REPLACE_IT = (
    "If it booked this same order with another item or name, cancel that reservation by its id, "
    "and use a new intent only after that has succeeded"
)


@dataclass(frozen=True)
class Answer:
    """The result of a successful call. Repeating a create or a change returns the same reservation.

    That is the stored response, even if the reservation was cancelled since. `Client.get` reads its current state.
    """

    reservation: Reservation
    #: Pass it to `Client.change` as ``if_match``.
    etag: str | None
    #: True if an earlier attempt did the work: the server replayed its stored response, or `Client.ensure` found the reservation.
    replayed: bool
    #: Number of HTTP requests that this call sent. 0 if the response was already in the store.
    attempts: int


class Accepted(Answer):
    """The 202 of a change. Its reservation has the old values, so no caller gets it."""


@dataclass(frozen=True)
class Manner:
    """How one call sends the request of an intent."""

    respond_async: bool = False
    #: A 202 ends the call with `Accepted`.
    hand_over: bool = False
    retry_for: RetryFor | None = None


class Intents:
    """One implementation for `Client` and `AsyncClient`. Only ``io`` waits, so it decides whether a thread is blocked."""

    def __init__(self, settings: Settings, store: AnyStore, io: Io) -> None:
        self._settings = settings
        self._store = store
        self._io = io
        # The last answer of the server about its time.
        self._server: Server | None = None
        self._witness: str | None = None
        # How many more refusals of the policy count as a passing fault of a gateway.
        self._doubts = 2.0

    def call(self, retry_for: RetryFor | None = None) -> Call:
        return Call(self._io, self._settings, retry_for)

    async def send(self, intent: str, method: str, path: str, given: SavedRequest, manner: Manner) -> Answer:
        """Sends the request under the intent's key until its outcome is final, or it is handed over."""
        if not isinstance(intent, str):
            raise TypeError(f"intent must be a string, such as 'order-17', not {intent!r}")
        if not intent:  # an order without a number would share its booking with the next one
            raise ValueError("intent must name the operation, such as 'order-17', not ''")
        call = self.call(manner.retry_for)
        with _named(intent):
            intent = await self._stored_name(intent)
            wanted = Record(
                intent=intent,
                key=str(uuid.uuid4()),
                created_at_ms=0,
                method=method,
                path=path,
                request=given,
                replaced=[],
                state="correctable",
                answer=None,
                token=self._settings.token,
                witness=self._witness,
                begun_at_us=next_time_us(),
                retry_until_ms=None if manner.retry_for is None else manner.retry_for.until_ms(),
            )
            # Fails before anything is stored if the request is not valid JSON. Also turns tuples into lists, as stores do.
            wanted = cast(Record, decode(encode(wanted)))
            given = wanted["request"]
            server = self._remembered_server()
            if server is not None:
                wanted = self._opened(wanted, given, server)
            # The key must be durable before the first attempt, so that a retry after a crash uses the same one.
            record = check(intent, await self._io.call(self._store.begin, intent, wanted))
            # The server reads an id in capitals as the same id.
            if (record["method"], record["path"].lower()) != (method, path.lower()):
                raise IntentMismatch(f"this intent was started with another operation, {_REPEAT_IT}")
            if record["state"] != "correctable" and not is_same(intent, record["request"], given):
                raise IntentMismatch(f"this intent was started with another request, {_REPEAT_IT}. {_REPLACE_IT}")
            if (latest := renewed(record, given, wanted["retry_until_ms"])) != record:
                record = await self._save(latest)
            return await self._settle(call, record, given, server if record["key"] == wanted["key"] else None, manner)

    async def look_up(self, intent: str) -> Answer | None:
        call = self.call()

        async def ask() -> Answer | None:
            found = await find_out(call, record, await self._ask(call), self._settings.token)
            if isinstance(found, str):
                raise OutcomeUnknown(f"the key is {found}; make the same call again later", attempts=call.attempts)
            if found is not None:
                return await self._conclude(call, record, record["request"], found)
            stored = await self._save(record | {"state": "correctable", "lost": True})
            return self._finish(call, stored, record["request"]) if _is_final(stored) else None

        with _named(intent):
            self._method("find")
            found = await self._find(await self._stored_name(intent))
            if found is None:
                return None
            record = found
            if _is_final(record):
                return self._finish(call, record, record["request"])
            self._expect_policy(record)
            with self._located(lambda: record):
                return None if is_unsent(record) else await call.repeat(ask)

    async def unfinished(self) -> list[str]:
        """The client sorts and filters, so that a store of the caller needs neither."""
        records: dict[str, Record | None] = dict.fromkeys(await self._io.call(self._method("unfinished")))
        for intent in records:
            with suppress(DamagedRecord):  # `resume` reports it
                records[intent] = await self._find(intent)
        return oldest_first(records)

    async def resume(self, wanted: Callable[[str], bool | Awaitable[bool]]) -> AsyncIterator[tuple[str, Answer | ReservationError]]:
        # The open change of each version of a reservation. A later change of that version would leave it only a 412.
        open_changes: dict[tuple[str, str | None], str] = {}
        for intent in await self.unfinished():
            answer = wanted(intent)
            is_wanted = await answer if inspect.isawaitable(answer) else answer
            try:
                with _named(intent):
                    # Raises for a damaged record, wanted or not: the program may not know the name under which it is listed.
                    record = await self._find(intent)
                    if record is None or not is_wanted:
                        continue
                    outcome: Answer | ReservationError = await self._resume_in_turn(record, open_changes)
            except ReservationError as error:
                outcome = error
            yield intent, outcome

    async def _resume_in_turn(self, record: Record, open_changes: dict[tuple[str, str | None], str]) -> Answer:
        version = record["path"].lower(), record["request"]["if_match"]
        if version in open_changes:
            raise OutcomeUnknown(f"this change waits for the outcome of intent {open_changes[version]!r}; resume again later")
        until = record.get("retry_until_ms")
        manner = Manner(retry_for=None if until is None else RetryFor(until / 1000 - time.time()))
        try:
            return await self._settle(self.call(manner.retry_for), record, record["request"], None, manner)
        except OutcomeUnknown:
            if record["method"] == "PATCH" and not is_given_up(await self._find(record["intent"]) or record):
                open_changes[version] = record["intent"]
            raise

    async def _settle(self, call: Call, record: Record, given: SavedRequest, ready: Server | None, manner: Manner) -> Answer:
        """With ``ready``, the record was begun just now with the server's time, so its request can be sent at once."""
        if _is_final(record):
            return self._finish(call, record, given)
        self._expect_policy(record)
        # True while the server cannot have accepted any request under this key.
        is_refused = ready is not None or record["state"] == "correctable"
        prefer = {"Prefer": "respond-async"} if manner.respond_async or manner.hand_over else {}
        also = (202,) if manner.hand_over else ()
        is_late = manner.retry_for is not None and manner.retry_for.seconds_left() < 1
        if is_late:
            call, prefer = self.call(), {"Prefer": _LATE}

        async def attempt() -> Answer:
            nonlocal record, is_refused, ready, prefer
            if is_late:
                await self._give_up_unless_known(call, record)
            server, ready = ready, None
            # After a sleep, another process may have continued the intent long ago.
            if server is None or not server.is_recent():
                server = await self._ask(call)
                if is_old(record, server):
                    found = await find_out(call, record, server, self._settings.token)
                    if isinstance(found, dict):
                        return await self._conclude(call, record, given, found)
                    if found is None:
                        record = record | {"state": "correctable", "created_at_ms": 0}
                opened = self._opened(record, given, server)
                record = record if opened == record else await self._save(opened)
                if _is_final(record):
                    return self._finish(call, record, given)
                if not server.is_recent():
                    raise Inconclusive("the machine slept, or waited long for the store")
            headers = {"Idempotency-Key": f'"{record["key"]}"'} | prefer
            if record["request"]["if_match"] is not None:
                headers["If-Match"] = record["request"]["if_match"]
            success = 201 if record["method"] == "POST" else 200
            try:
                path, body = record["path"].lower(), record["request"]["body"]  # one request, however the id was typed
                done = await call.send(record["method"], path, success, headers=headers, body=body, may_send=server.is_recent, also=also)
            except Inconclusive as inconclusive:
                is_refused = False
                if inconclusive.accepted:
                    prefer = {"Prefer": f"wait={int(max(1.0, min(10.0, self._settings.attempt_timeout / 2)))}"}
                raise
            except ReservationError as error:
                return await self._refuse(call, record, given, error, is_refused)
            if done.status == 202:
                return Accepted(cast(Reservation, done.body), done.etag, False, call.attempts)
            answer = SavedAnswer(status=done.status, etag=done.etag, body=done.body)
            return await self._conclude(call, record, given, answer, done.replayed)

        with self._located(lambda: record):
            try:
                return await call.repeat(attempt)
            except (OutcomeUnknown, NeedsCorrection, KeyReused):
                # Another call may have stored the final response meanwhile.
                stored = await self._find(record["intent"])
                if stored is not None and _is_final(stored):
                    return self._finish(call, stored, given)
                raise

    async def _give_up_unless_known(self, call: Call, record: Record) -> None:
        """After ``retry_for``, only a server that has the key may get the request. It can drop the key between two attempts."""
        if await ask_for_key(call, record) is None:
            stored = await self._find(record["intent"]) or record
            if stored.get("retry_until_ms") == record.get("retry_until_ms"):  # otherwise the caller has asked again meanwhile
                lost = record.get("lost") or record["state"] == "open"
                await self._save(record | {"state": "correctable", "given_up": True, "lost": lost})
            raise OutcomeUnknown(
                "retry_for has run out, and the server does not know this change; read the reservation", attempts=call.attempts
            )

    def _opened(self, record: Record, given: SavedRequest, server: Server) -> Record:
        """The record as it must be stored before an attempt. ``created_at_ms`` is 0 if the key counts as new."""
        if record["state"] == "open":
            return {**record, "request": respelled(record["request"], given)}
        intent, request, replaced, is_new = record["intent"], record["request"], record["replaced"], not record["created_at_ms"]
        # A request that was sent keeps its body, because the server may have accepted it after all.
        if is_new or not is_same(intent, request, given):
            replaced = replaced if is_new else [*replaced, request]
            request = with_reference(intent, given, server.references)
        else:
            request = respelled(request, given)
        return record | {
            "state": "open",
            "created_at_ms": record["created_at_ms"] or server.now_ms,
            "request": request,
            "replaced": replaced,
            "token": self._settings.token,
            "witness": self._witness,
            "given_up": False,
        }

    async def _refuse(self, call: Call, record: Record, given: SavedRequest, error: ReservationError, is_refused: bool) -> Answer:
        """Stores what the refusal means for later calls, and raises it."""
        if error.code == "answer-erased":
            found = await find_out(call, record, await self._ask(call), self._settings.token)
            if isinstance(found, dict):
                return await self._conclude(call, record, given, found)
            message = f"the response was erased; {CHECK_IT}"
            raise OutcomeUnknown(message, problem=error.problem, attempts=call.attempts) from error
        if isinstance(error, Rejected):
            problem = cast(Problem, error.problem)
            return await self._conclude(call, record, given, SavedAnswer(status=problem["status"], etag=None, body=dict(problem)))
        if isinstance(error, KeyReused):
            # After a correction, the version before it may own the key, so restore that one.
            *replaced, request = [*record["replaced"], record["request"]][: len(record["replaced"]) or 1]
            await self._save(record | {"state": "correctable", "request": request, "replaced": replaced})
        elif error.code == "version-stale":
            # The server has no such key, and a version never returns. So no earlier attempt can still take effect.
            stored = await self._find(record["intent"]) or record
            if is_same(record["intent"], stored["request"], record["request"]):  # otherwise another call has corrected it meanwhile
                await self._save(record | {"state": "correctable", "given_up": True})
        elif is_refused:
            await self._save(record | {"state": "correctable"})
        raise error

    async def _conclude(self, call: Call, record: Record, given: SavedRequest, answer: SavedAnswer, replayed: bool = False) -> Answer:
        final = record | {"state": "final", "answer": answer}
        stored = await self._save(final)
        if record["method"] == "POST" and answer["status"] < 400:
            self._witness = answer["body"]["id"]
        return self._finish(call, stored if _is_final(stored) else final, given, replayed)

    def _finish(self, call: Call, record: Record, given: SavedRequest, replayed: bool = False) -> Answer:
        if not is_same(record["intent"], record["request"], given):
            message = f"another call has corrected this intent with another request, {_REPEAT_IT}. {_REPLACE_IT}"
            raise IntentMismatch(message, attempts=call.attempts)
        answer = cast(SavedAnswer, record["answer"])
        if answer["status"] >= 400:
            raise refused(cast(Problem, answer["body"]), call.attempts)
        return Answer(cast(Reservation, answer["body"]), answer["etag"], replayed, call.attempts)

    async def _ask(self, call: Call) -> Server:
        server = await call.ask()
        if server.source == "policy":
            self._doubts = math.inf
        elif server.source == "gateway" and self._doubts > 0:
            self._doubts -= 1
            raise Inconclusive("a gateway refused GET /idempotency-policy")
        self._server = server
        return server

    def _expect_policy(self, record: Record) -> None:
        """A request with our reference shows that the policy could be read."""
        if not is_unsent(record) and record["request"]["body"].get("client_reference") == record["intent"]:
            self._doubts = math.inf

    def _remembered_server(self) -> Server | None:
        """As if we had asked just now.

        The steady clock may stand still while the machine sleeps. Then the key only seems older than it is.
        """
        server, now = self._server, (time.time(), time.monotonic())
        if server is None or now[1] - server.asked[1] >= _REMEMBER_SERVER:
            return None
        return replace(server, now_ms=server.now_ms + int((now[1] - server.asked[1]) * 1000), asked=now)

    async def _save(self, record: Record) -> Record:
        """Returns the record that is stored now: another call may have stored a final response first."""
        saved = await self._io.call(self._store.save, record["intent"], record)
        try:
            return stored if _is_final(stored := check(record["intent"], saved)) else record
        except DamagedRecord:  # `save` may return nothing
            return record

    async def _stored_name(self, intent: str) -> str:
        """The spelling under which the store has the intent. A new one keeps the caller's: `resume` and earlier releases need that."""
        names = spellings(intent)
        if len(names) > 1:
            for name in names:
                if await self._find(name) is not None:
                    return name
        return intent

    async def _find(self, intent: str) -> Record | None:
        if not hasattr(self._store, "find"):
            return None
        found = await self._io.call(self._method("find"), intent)
        return None if found is None else check(intent, found)

    def _method(self, name: str) -> Callable[..., Any]:
        method = getattr(self._store, name, None)
        if not callable(method):
            raise TypeError(f"store must have the method {name} for this, not {self._store!r}")
        return cast(Callable[..., Any], method)

    @contextmanager
    def _located(self, current: Callable[[], Record]) -> Iterator[None]:
        """Says where to look if the outcome is unknown."""
        try:
            yield
        except OutcomeUnknown as error:
            record = current()
            reference = record["request"]["body"].get("client_reference")
            query = "" if reference is None else f"?client_reference={quote(reference, safe='')}"
            error.where = self._settings.shown_base + record["path"] + query
            raise


def _is_final(record: Record) -> bool:
    return record["answer"] is not None


@contextmanager
def _named(intent: str) -> Iterator[None]:
    try:
        yield
    except ReservationError as error:
        error.intent = intent
        raise
