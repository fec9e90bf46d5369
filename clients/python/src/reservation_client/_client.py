"""The clients: they create, change, cancel, read and look up reservations."""

from collections.abc import AsyncIterator, Awaitable, Callable, Coroutine, Iterator
from functools import partial
from types import TracebackType
from typing import Any, Generic, Self, TypeVar, cast
from urllib.parse import quote

import httpx

from ._call import Call
from ._ensure import cancel_order, ensure
from ._errors import ReservationError
from ._intents import Accepted, Answer, Intents, Manner
from ._io import AsyncIo, BlockingIo, Io, run
from ._models import Booking, ChangeReservation, NewReservation, Reservation, is_booking
from ._record import SavedRequest
from ._retry_for import RetryFor
from ._settings import Settings, check_header, check_settings
from ._store import AnyStore

AnyIo = TypeVar("AnyIo", AsyncIo, BlockingIo)


class _Client(Generic[AnyIo]):
    _Io: type[AnyIo]

    def __init__(
        self,
        base_url: str,
        store: AnyStore | None = None,
        *,
        token: str | None = None,
        deadline: float = 600.0,
        attempt_timeout: float = 40.0,
        pause: float = 1.0,
        keep_for: float = 20 * 3600.0,
        http: httpx.AsyncClient | None = None,
    ) -> None:
        settings = check_settings(base_url, store, http, token, deadline, attempt_timeout, pause, keep_for)
        self._io: AnyIo = self._Io(http)
        self._operations = _Operations(settings, store, self._io)


class AsyncClient(_Client[AsyncIo]):
    """The same as `Client`, for programs that use ``asyncio``. The methods of the store run in worker threads.

    Several event loops may share a client, unless you give it ``http``.
    """

    _Io = AsyncIo

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None) -> None:
        await self.close()

    async def close(self) -> None:
        await self._io.close()

    async def ensure(self, reference: str, reservation: NewReservation) -> Answer:
        return await self._operations.ensure(reference, reservation)

    async def hand_over(self, reference: str, reservation: NewReservation, *, retry_for: float | None = None) -> Answer:
        return await self._operations.hand_over(reference, reservation, retry_for)

    async def cancel_order(self, reference: str) -> None:
        await self._operations.cancel_order(reference)

    async def create(self, intent: str, reservation: NewReservation, *, respond_async: bool = False) -> Answer:
        return await self._operations.create(intent, reservation, respond_async)

    async def change(self, intent: str, reservation_id: str, change: ChangeReservation, *, if_match: str) -> Answer:
        return await self._operations.change(intent, reservation_id, change, if_match, Manner())

    async def hand_over_change(
        self, intent: str, reservation_id: str, change: ChangeReservation, *, if_match: str, retry_for: float | None = None
    ) -> Answer | None:
        return await self._operations.hand_over_change(intent, reservation_id, change, if_match, retry_for)

    async def cancel(self, reservation_id: str) -> None:
        await self._operations.cancel(reservation_id)

    async def get(self, reservation_id: str) -> Answer:
        return await self._operations.get(reservation_id)

    async def get_booking(self, reservation_id: str) -> Booking:
        return await self._operations.get_booking(reservation_id)

    async def look_up(self, intent: str) -> Answer | None:
        return await self._operations.intents.look_up(intent)

    async def unfinished(self) -> list[str]:
        return await self._operations.intents.unfinished()

    def resume(self, wanted: Callable[[str], bool | Awaitable[bool]]) -> AsyncIterator[tuple[str, Answer | ReservationError]]:
        """``wanted`` may be asynchronous."""
        return self._operations.intents.resume(wanted)


class Client(_Client[BlockingIo]):
    """Repeats each request until its outcome is final, and books at most once.

    Threads may share a client. Create it after forking, not before.

    All times are in seconds.

    :param store: keeps the intents and their keys. `ensure`, `hand_over`, `cancel_order`, `get`, `get_booking` and `cancel` need none.
    :param token: bearer token.
    :param deadline: limit for one call, including all attempts and pauses. With 0 nothing is sent. Infinity is refused.
    :param attempt_timeout: limit for one attempt, above 0.
        A value above the server's ``ANSWER_WITHIN`` (25 s) saves retries.
    :param pause: first pause if the server sends no ``Retry-After``, from 0 to 3600.
        It doubles with every attempt, up to 30 s. Every pause lasts at least 0.1 s.
    :param keep_for: age at which the server may have forgotten a key, above 0. The client then asks before it sends anything.
        It does so earlier if the server forgets keys earlier.
    :param http: your own httpx client, for proxies, certificates or hooks. This client closes it.
        Close a client that has one, or its thread stays.

    Raises `TypeError` or `ValueError` for an invalid setting.
    The message names the setting and its value, never a token or a password.
    """

    _Io = BlockingIo

    def __enter__(self) -> Self:
        return self

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None) -> None:
        self.close()

    def close(self) -> None:
        """Calls that still run in other threads end with `RuntimeError`. Their intents stay unfinished."""
        self._io.close()

    def ensure(self, reference: str, reservation: NewReservation) -> Answer:
        """Books an order unless it has a reservation, and returns the reservation as it is now. It needs no store.

        Call again with the same arguments at any time, from any process.
        Check the ``status`` of the reservation: somebody may have cancelled it since an earlier call booked it.

        :param reference: your order number. It must be unique in your account, forever.
        """
        return run(self._operations.ensure(reference, reservation))

    def hand_over(self, reference: str, reservation: NewReservation, *, retry_for: float | None = None) -> Answer:
        """Like `ensure`, but returns as soon as the server has accepted the order. The server then books it in the background.

        The ``status`` of an accepted order is ``pending``. Learn its outcome from a webhook or with `get`.
        An order that is already booked shows ``confirmed`` or ``cancelled``, and one that is already refused raises `Rejected`.
        After `OutcomeUnknown` the order may or may not be accepted: call again, or cancel it.

        :param retry_for: seconds from now after which no booking is sent for the order. It can only shorten the server's limit.
            It also limits this call, and below 1 nothing is sent. When you call again, pass the time that is left.
        """
        return run(self._operations.hand_over(reference, reservation, retry_for))

    def cancel_order(self, reference: str) -> None:
        """Cancels an order by its number, also while its outcome is unknown. It needs no store.

        When it returns, the order has no active booking, and `ensure` will never make one.
        Neither will `create` or `resume`, if they send this number as ``client_reference``.
        Raises `Rejected` if the booking system refuses: the booking then stays active.
        After `OutcomeUnknown`, make the same call again.
        """
        run(self._operations.cancel_order(reference))

    def create(self, intent: str, reservation: NewReservation, *, respond_async: bool = False) -> Answer:
        """Creates a reservation. Calls with the same intent book at most once.

        :param intent: your own name for the operation, such as an order number. It must be unique in your account.
        :param respond_async: let the server respond before the booking is finished, then poll for the result.
        """
        return run(self._operations.create(intent, reservation, respond_async))

    def change(self, intent: str, reservation_id: str, change: ChangeReservation, *, if_match: str) -> Answer:
        """Changes a reservation. Calls with the same intent change it at most once.

        :param if_match: the ETag of the version that the change is based on.
        """
        return run(self._operations.change(intent, reservation_id, change, if_match, Manner()))

    def hand_over_change(
        self, intent: str, reservation_id: str, change: ChangeReservation, *, if_match: str, retry_for: float | None = None
    ) -> Answer | None:
        """Like `change`, but returns ``None`` as soon as the server has accepted the change. The server then makes it in the background.

        The intent stays unfinished until a repeated call, `change` or `resume` gets the outcome.

        :param retry_for: seconds from now after which the change is not sent to the booking system, not even by `resume`.
            It also limits this call. When you call again, pass the time that is left: below 1, the call only fetches the outcome.
        """
        return run(self._operations.hand_over_change(intent, reservation_id, change, if_match, retry_for))

    def cancel(self, reservation_id: str) -> None:
        """Cancels a reservation. It needs no intent, because cancelling twice has no further effect."""
        run(self._operations.cancel(reservation_id))

    def get(self, reservation_id: str) -> Answer:
        return run(self._operations.get(reservation_id))

    def get_booking(self, reservation_id: str) -> Booking:
        """Asks the booking system for the booking of a reservation. Its ``details`` have the ticket.

        A ticket may come late, so ask again if it is missing. Raises `Rejected` if the reservation was never booked.
        """
        return run(self._operations.get_booking(reservation_id))

    def look_up(self, intent: str) -> Answer | None:
        """Asks the server what happened to an intent. Books nothing.

        Use it if one attempt got no final response and a later one was refused with `NeedsCorrection`.
        The first attempt may have booked, so the intent accepts no other request until this call finds out.
        Use a token of the same account: to other accounts the key looks unknown, and a corrected request books twice.

        If the request took effect, returns its reservation. Later calls under the intent return it too.

        If the server accepted no request, returns ``None``. You may then send a corrected request under the same
        intent, with `create` or `change`. If the lost attempt arrives after that, the key lets only one of the two book.

        It also returns ``None`` if the store lacks the intent, as for an order of `ensure`. That order may be booked.

        Raises `Rejected` if the booking system rejected the request, and `OutcomeUnknown` if the outcome is still open.
        """
        return run(self._operations.intents.look_up(intent))

    def unfinished(self) -> list[str]:
        """Returns the intents that have no final response, oldest first. A change that got 412 is not among them."""
        return run(self._operations.intents.unfinished())

    def resume(self, wanted: Callable[[str], bool]) -> Iterator[tuple[str, Answer | ReservationError]]:
        """Continues the unfinished intents, oldest first, and yields each with what `create` or `change` would return or raise.

        :param wanted: says whether an intent shall go on. If its order was rolled back, return false, and nothing is sent for it.
            An earlier attempt may still have booked it, so also call `cancel_order`.
        """
        outcomes = self._operations.intents.resume(wanted)
        while True:
            try:
                yield run(cast(Coroutine[Any, Any, tuple[str, Answer | ReservationError]], anext(outcomes)))
            except StopAsyncIteration:
                return


class _Operations:
    def __init__(self, settings: Settings, store: AnyStore | None, io: Io) -> None:
        self._settings = settings
        self._io = io
        self._intents = None if store is None else Intents(settings, store, io)

    @property
    def intents(self) -> Intents:
        if self._intents is None:
            raise TypeError("store must be given to the client for this; ensure needs none")
        return self._intents

    async def ensure(self, reference: str, reservation: NewReservation) -> Answer:
        return await ensure(Call(self._io, self._settings), self._settings, reference, reservation)

    async def hand_over(self, reference: str, reservation: NewReservation, retry_for: float | None) -> Answer:
        call = Call(self._io, self._settings, None if retry_for is None else RetryFor(retry_for))
        return await ensure(call, self._settings, reference, reservation, hand_over=True)

    async def cancel_order(self, reference: str) -> None:
        await cancel_order(Call(self._io, self._settings), self._settings, reference)

    async def create(self, intent: str, reservation: NewReservation, respond_async: bool) -> Answer:
        # The server treats an absent member and null as the same request.
        body = {name: value for name, value in reservation.items() if value is not None}
        return await self.intents.send(intent, "POST", "/reservations", {"if_match": None, "body": body}, Manner(respond_async))

    async def change(self, intent: str, reservation_id: str, change: ChangeReservation, if_match: str, manner: Manner) -> Answer:
        request = SavedRequest(if_match=check_header("if_match", if_match), body=dict(change))
        return await self.intents.send(intent, "PATCH", _path(reservation_id), request, manner)

    async def hand_over_change(
        self, intent: str, reservation_id: str, change: ChangeReservation, if_match: str, retry_for: float | None
    ) -> Answer | None:
        manner = Manner(hand_over=True, retry_for=None if retry_for is None else RetryFor(retry_for))
        answer = await self.change(intent, reservation_id, change, if_match, manner)
        return None if isinstance(answer, Accepted) else answer

    async def cancel(self, reservation_id: str) -> None:
        call = Call(self._io, self._settings)
        await call.repeat(partial(call.send, "DELETE", _path(reservation_id), 204))

    async def get(self, reservation_id: str) -> Answer:
        call = Call(self._io, self._settings)
        found = await call.repeat(partial(call.send, "GET", _path(reservation_id), 200))
        return Answer(cast(Reservation, found.body), found.etag, False, call.attempts)

    async def get_booking(self, reservation_id: str) -> Booking:
        call = Call(self._io, self._settings)
        found = await call.repeat(partial(call.send, "GET", _path(reservation_id) + "/booking", 200, is_booking))
        return cast(Booking, found.body)


def _path(reservation_id: str) -> str:
    return "/reservations/" + quote(reservation_id, safe="")
