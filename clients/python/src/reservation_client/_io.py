"""What the client waits for: responses, the store and pauses. One class for blocking callers, one for asynchronous ones."""

import asyncio
import contextvars
import ssl
import threading
import weakref
from collections.abc import Callable, Coroutine
from concurrent.futures import CancelledError, Future
from dataclasses import dataclass
from typing import Any, Protocol, TypeVar

import httpx

from ._pools import CLOSED, Pool, PoolPerLoop, new_http
from ._response import Inconclusive

T = TypeVar("T")
_LARGEST_RESPONSE = 1 << 20
# From these events to the next one, httpx must not be cancelled. It does not wait for the network there, so that is soon over.
_FRAGILE = ("connect_tcp.complete", "connect_unix_socket.complete", "start_tls.complete", "response_closed.started")


@dataclass(frozen=True)
class Request:
    method: str
    url: str
    headers: dict[str, str]
    content: bytes | None = None
    #: Asked again once there is a connection, because the machine may sleep while it connects.
    may_send: Callable[[], bool] | None = None


@dataclass(frozen=True)
class Response:
    """May come from a gateway instead of the reservation server."""

    status: int
    headers: httpx.Headers
    content: bytes


class Io(Protocol):
    async def send(self, request: Request, seconds: float) -> Response:
        """Raises `Inconclusive` if no complete response arrives within ``seconds``."""

    async def call(self, function: Callable[..., T], *arguments: Any) -> T:
        """Calls a method of the store."""

    async def sleep(self, seconds: float) -> None: ...


class AsyncIo:
    """For the caller's event loop. Methods of the store run in worker threads, because they may wait for a disk."""

    def __init__(self, http: httpx.AsyncClient | None) -> None:
        self._pools = PoolPerLoop() if http is None else Pool(http)

    async def send(self, request: Request, seconds: float) -> Response:
        pool = await self._pools.current()
        return await _send(pool.http, pool.slots, request, seconds)

    async def call(self, function: Callable[..., T], *arguments: Any) -> T:
        return await asyncio.to_thread(function, *arguments)

    async def sleep(self, seconds: float) -> None:
        await asyncio.sleep(seconds)

    async def close(self) -> None:
        await self._pools.close()


class BlockingIo:
    """Blocks the calling thread in each method, so `run` can run the client's coroutines without an event loop.

    httpx limits the time of each read, not of the whole response, so a server that sends a byte now and then could block the
    caller forever. Asynchronous code can be cancelled at any point where it waits, so requests run on a loop in another thread.
    """

    def __init__(self, http: httpx.AsyncClient | None) -> None:
        self._pool = Pool(http or new_http())
        self._closed = threading.Event()
        self._lock = threading.Lock()
        self._thread = _LoopThread()
        self._thread.start()
        self._when_dropped = weakref.finalize(self, self._thread.abandon, self._pool)
        self._when_dropped.atexit = False  # the caller's own exit handlers may still send
        if http is not None:  # it may outlive this client, and its idle connections need this loop
            self._when_dropped.detach()

    async def send(self, request: Request, seconds: float) -> Response:
        with self._lock:  # `close` stops the loop only after everything that began before it
            if self._closed.is_set() or not self._thread.is_alive():
                raise RuntimeError(CLOSED)
            sending = asyncio.run_coroutine_threadsafe(_send(self._pool.http, self._pool.slots, request, seconds), self._thread.loop)
        try:
            return sending.result()
        except CancelledError:
            raise RuntimeError(CLOSED) from None
        finally:
            sending.cancel()

    async def call(self, function: Callable[..., T], *arguments: Any) -> T:
        return function(*arguments)

    async def sleep(self, seconds: float) -> None:
        self._closed.wait(seconds)

    def close(self) -> None:
        """Calls in other threads end at once with `RuntimeError`."""
        with self._lock:
            if self._closed.is_set() or not self._thread.is_alive():
                return
            self._closed.set()
            self._when_dropped.detach()
            stopping = self._thread.stop(self._pool)
        stopping.result()
        self._thread.join()


class _LoopThread(threading.Thread):
    """It must not refer to its `BlockingIo`, which could then never be collected."""

    def __init__(self) -> None:
        super().__init__(name="reservation-client", daemon=True)
        self.loop = asyncio.new_event_loop()

    def run(self) -> None:
        self.loop.run_forever()
        self.loop.close()

    def abandon(self, pool: Pool) -> None:
        """Must not wait, because the garbage collector may call it in this very thread."""
        if self.is_alive():  # after a fork, the loop and the connections belong to the parent
            self.stop(pool)

    def stop(self, pool: Pool) -> Future[None]:
        """Ends all requests, closes the pool, and then lets the thread end."""
        stopping = asyncio.run_coroutine_threadsafe(self._end_requests(pool), self.loop)
        stopping.add_done_callback(lambda _: self.loop.call_soon_threadsafe(self.loop.stop))
        return stopping

    async def _end_requests(self, pool: Pool) -> None:
        sending = asyncio.all_tasks() - {asyncio.current_task()}
        for task in sending:
            task.cancel()
        await asyncio.gather(*sending, return_exceptions=True)
        await pool.close()


def run(coroutine: Coroutine[Any, Any, T]) -> T:
    """Runs a coroutine that waits only for a `BlockingIo`, and so never suspends."""
    try:
        coroutine.send(None)
    except StopIteration as done:
        result: T = done.value
        return result
    raise AssertionError("the coroutine waits for an event loop")


async def _send(client: httpx.AsyncClient, slots: asyncio.Semaphore, request: Request, seconds: float) -> Response:
    try:
        async with asyncio.timeout(seconds), slots:
            return await _Exchange(client, request).response()
    except TimeoutError as error:
        raise Inconclusive("no complete response in time") from error
    except (httpx.UnsupportedProtocol, httpx.LocalProtocolError):
        raise  # the request itself is invalid, so a retry would fail too
    except (httpx.TransportError, httpx.DecodingError, ssl.SSLError) as error:  # httpx wraps errors of TLS only in the handshake
        raise Inconclusive(f"no response: {type(error).__name__}: {error}") from error


class _Exchange:
    """One request, in a task that the caller's cancellation does not reach.

    If httpx is cancelled just after it has connected, or while it closes a response, its pool loses the connection for good.
    """

    def __init__(self, client: httpx.AsyncClient, request: Request) -> None:
        self._request = request
        self._is_fragile = False
        self._is_abandoned = False
        self._context = contextvars.copy_context()
        self._task = asyncio.create_task(self._run(client), context=self._context)

    async def response(self) -> Response:
        try:
            await asyncio.wait([self._task])
        except asyncio.CancelledError:
            self._is_abandoned = True
            # Nobody else reads its error, and asyncio would log that.
            self._task.add_done_callback(lambda task: task.cancelled() or task.exception())
            self._cancel()
            await asyncio.wait([self._task])
            raise
        finally:
            # The task has only a copy of the caller's context, and hooks of httpx may have set variables in it.
            for variable, value in self._context.items():
                variable.set(value)
        return self._task.result()

    def _cancel(self) -> None:
        if self._is_fragile and not self._task.done():
            asyncio.get_running_loop().call_soon(self._cancel)
        else:
            self._task.cancel()

    async def _trace(self, event: str, _: object) -> None:
        self._is_fragile = event.endswith(_FRAGILE)
        if self._is_abandoned and event.endswith(".started") and not self._is_fragile:
            raise Inconclusive("the caller has left")
        may_send = self._request.may_send
        if event.endswith("send_request_headers.started") and may_send is not None and not may_send():
            raise Inconclusive("the machine slept before the request was sent")

    async def _run(self, client: httpx.AsyncClient) -> Response:
        # A redirect would send the body to another address, or turn the POST into a GET.
        async with client.stream(
            self._request.method,
            self._request.url,
            headers=self._request.headers,
            content=self._request.content,
            timeout=None,
            follow_redirects=False,
            extensions={"trace": self._trace},
        ) as response:
            content = bytearray()
            async for chunk in response.aiter_bytes():
                content += chunk
                if len(content) > _LARGEST_RESPONSE:
                    raise Inconclusive("the response is larger than 1 MiB")
            return Response(response.status_code, response.headers, bytes(content))
