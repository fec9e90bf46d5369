"""What the client waits for: responses, the store and pauses. One class for blocking callers, one for asynchronous ones."""

import asyncio
import contextvars
import threading
from collections.abc import Callable, Coroutine
from concurrent.futures import CancelledError
from dataclasses import dataclass
from typing import Any, Protocol, TypeVar

import httpx

from ._response import Inconclusive

T = TypeVar("T")
_LARGEST_RESPONSE = 1 << 20
# As many as an httpx client has by default. Further requests wait here, not in its pool: a request that is cancelled there can take
# a slot with it, and then the pool fills up for good.
_CONNECTIONS = 100
# From these events to the next one, httpx must not be cancelled. It does not wait for the network there, so that is soon over.
_FRAGILE = ("connect_tcp.complete", "connect_unix_socket.complete", "start_tls.complete", "response_closed.started")
_CLOSED = "this client is closed, or was created before a fork; create one in each process"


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

    def __init__(self, client: httpx.AsyncClient) -> None:
        self._client = client
        self._slots = asyncio.Semaphore(_CONNECTIONS)

    async def send(self, request: Request, seconds: float) -> Response:
        return await _send(self._client, self._slots, request, seconds)

    async def call(self, function: Callable[..., T], *arguments: Any) -> T:
        return await asyncio.to_thread(function, *arguments)

    async def sleep(self, seconds: float) -> None:
        await asyncio.sleep(seconds)

    async def close(self) -> None:
        await self._client.aclose()


class BlockingIo:
    """Blocks the calling thread in each method, so `run` can run the client's coroutines without an event loop.

    httpx limits the time of each read, not of the whole response, so a server that sends a byte now and then could block the
    caller forever. Asynchronous code can be cancelled at any point where it waits, so requests run on a loop in another thread.
    """

    def __init__(self, client: httpx.AsyncClient) -> None:
        self._client = client
        self._slots = asyncio.Semaphore(_CONNECTIONS)
        self._closed = threading.Event()
        self._lock = threading.Lock()
        self._loop = asyncio.new_event_loop()
        self._thread = threading.Thread(target=self._loop.run_forever, name="reservation-client", daemon=True)
        self._thread.start()

    async def send(self, request: Request, seconds: float) -> Response:
        with self._lock:  # `close` stops the loop only after everything that began before it
            if self._closed.is_set() or not self._thread.is_alive():
                raise RuntimeError(_CLOSED)
            sending = asyncio.run_coroutine_threadsafe(_send(self._client, self._slots, request, seconds), self._loop)
        try:
            return sending.result()
        except CancelledError:
            raise RuntimeError(_CLOSED) from None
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
            stopping = asyncio.run_coroutine_threadsafe(self._stop(), self._loop)
        stopping.result()
        self._loop.call_soon_threadsafe(self._loop.stop)
        self._thread.join()
        self._loop.close()

    async def _stop(self) -> None:
        sending = asyncio.all_tasks() - {asyncio.current_task()}
        for task in sending:
            task.cancel()
        await asyncio.gather(*sending, return_exceptions=True)
        await self._client.aclose()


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
    except (httpx.TransportError, httpx.DecodingError) as error:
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
