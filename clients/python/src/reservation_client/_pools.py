"""The connections of a client. Each belongs to the event loop that opened it, and fails in any other."""

import asyncio
import threading
from collections.abc import AsyncGenerator
from dataclasses import dataclass, field
from ssl import SSLContext

import httpx

CLOSED = "this client is closed, or was created before a fork; create one in each process"
# As many as an httpx client has by default. Further requests wait for a slot, not in its pool: a request that is cancelled there can
# take a connection with it, and then the pool fills up for good.
_CONNECTIONS = 100
# A loop that is not running may run again, or its owner may have dropped it. Its pool keeps it alive, with four descriptors.
_IDLE_LOOPS = 8


def new_http(certificates: SSLContext | bool = True) -> httpx.AsyncClient:
    # The slots limit the connections. A limit of the pool would also count those that a cancelled attempt left half open.
    return httpx.AsyncClient(verify=certificates, limits=httpx.Limits(max_connections=None, max_keepalive_connections=20))


@dataclass(frozen=True)
class Pool:
    """One httpx client, for one event loop."""

    http: httpx.AsyncClient
    slots: asyncio.Semaphore = field(default_factory=lambda: asyncio.Semaphore(_CONNECTIONS))

    async def current(self) -> "Pool":
        return self

    async def close(self) -> None:
        await self.http.aclose()


class PoolPerLoop:
    """Under WSGI, Django runs each asynchronous view in a new event loop, and several of them at once in its threads."""

    def __init__(self) -> None:
        # Reading the certificates takes longer than a request, so all pools share them.
        self._certificates = httpx.create_ssl_context()
        self._lock = threading.Lock()
        self._is_closed = False
        self._pools: dict[asyncio.AbstractEventLoop, tuple[Pool, AsyncGenerator[None, None]]] = {}

    async def current(self) -> Pool:
        loop = asyncio.get_running_loop()
        with self._lock:
            if self._is_closed:
                raise RuntimeError(CLOSED)
            if (entry := self._pools.get(loop)) and not entry[0].http.is_closed:
                return entry[0]
            self._forget_old_loops()
            pool = Pool(new_http(self._certificates))
            closer = _close_with_loop(pool)
            self._pools[loop] = pool, closer
        await anext(closer)
        return pool

    def _forget_old_loops(self) -> None:
        """If a forgotten loop runs again, it closes its old pool and gets a new one."""
        idle = [loop for loop in self._pools if not loop.is_running() and not loop.is_closed()]
        oldest = idle[:-_IDLE_LOOPS]
        self._pools = {loop: entry for loop, entry in self._pools.items() if not loop.is_closed() and loop not in oldest}

    async def close(self) -> None:
        """Waits only for the pool of this loop. The other loops close theirs, because this drops their generators."""
        with self._lock:
            self._is_closed = True
            pools, self._pools = self._pools, {}
        if entry := pools.get(asyncio.get_running_loop()):
            await entry[1].aclose()


async def _close_with_loop(pool: Pool) -> AsyncGenerator[None, None]:
    """asyncio has no hook for the end of a loop. But it finishes a started generator then, or when that generator is dropped."""
    try:
        yield
    finally:
        await pool.close()
