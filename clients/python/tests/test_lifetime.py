"""Tests clients that outlive an event loop or are never closed, and connections that break. The sockets are real."""

import asyncio
import gc
import json
import logging
import os
import socket
import threading
import time
import weakref
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from ssl import SSLContext

import httpx
import pytest
from server import RESERVATION, ROOM
from test_sending import self_signed

from reservation_client import AsyncClient, Client


class Server(ThreadingHTTPServer):
    """Confirms every order, and keeps each connection until its client closes it."""

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.url = f"http://127.0.0.1:{self.server_port}"
        #: The client's port of each request.
        self.requests: list[int] = []
        self.open_connections: set[socket.socket] = set()
        self.before_response: Callable[[socket.socket], object] = lambda _: None


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    server: Server

    def handle(self) -> None:
        self.server.open_connections.add(self.connection)
        try:
            super().handle()
        finally:
            self.server.open_connections.remove(self.connection)

    def do_POST(self) -> None:
        self.rfile.read(int(self.headers["Content-Length"]))
        self.server.requests.append(self.client_address[1])
        self.server.before_response(self.connection)
        body = json.dumps(RESERVATION).encode()
        self.wfile.write(b"HTTP/1.1 201 Created\r\nContent-Length: %d\r\n\r\n%s" % (len(body), body))


@contextmanager
def serving(tls: SSLContext | None = None) -> Iterator[Server]:
    with Server() as server:
        if tls:
            server.socket = tls.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, args=[0.01], daemon=True).start()
        try:
            yield server
        finally:
            server.shutdown()


def wait_until(condition: Callable[[], bool]) -> None:
    end = time.monotonic() + 20
    while not condition():
        assert time.monotonic() < end
        time.sleep(0.01)


def test_an_async_client_serves_one_event_loop_after_another() -> None:
    with serving() as server:
        client = AsyncClient(server.url)

        async def view() -> list[int]:
            return [(await client.ensure("order", ROOM)).attempts for _ in range(2)]

        for _ in range(4):
            assert asyncio.run(view()) == [1, 1]
            assert server.requests[-2] == server.requests[-1], "one loop reuses its connection"
            wait_until(lambda: not server.open_connections)
        asyncio.run(client.close())
        with pytest.raises(RuntimeError, match="closed"):
            asyncio.run(view())


def test_an_async_client_serves_several_event_loops_at_once() -> None:
    with serving() as server, ThreadPoolExecutor(4) as threads:
        client, together = AsyncClient(server.url), threading.Barrier(4, timeout=20)
        server.before_response = lambda _: together.wait()
        answers = threads.map(lambda number: asyncio.run(client.ensure(f"order-{number}", ROOM)), range(12))
        assert [answer.attempts for answer in answers] == [1] * 12


@pytest.mark.filterwarnings("ignore::ResourceWarning")
def test_an_async_client_keeps_only_a_few_loops_that_were_never_closed() -> None:
    with serving() as server, closing(asyncio.new_event_loop()) as kept:
        client, dropped = AsyncClient(server.url), weakref.WeakSet[asyncio.AbstractEventLoop]()
        for _ in range(2):
            kept.run_until_complete(client.ensure("order", ROOM))
        assert server.requests[0] == server.requests[1], "a loop that runs again reuses its connection"
        for _ in range(20):
            dropped.add(loop := asyncio.new_event_loop())
            loop.run_until_complete(client.ensure("order", ROOM))
        gc.collect()
        gc.collect()  # the first one only finalizes the generators
        assert len(dropped) < 10
        assert kept.run_until_complete(client.ensure("order", ROOM)).attempts == 1
        kept.run_until_complete(client.close())
        for loop in dropped:
            loop.run_until_complete(asyncio.sleep(0.01))  # closes its pool
            loop.close()
        wait_until(lambda: not server.open_connections)


def test_an_async_client_closes_its_connections_while_its_loop_runs() -> None:
    async def main(server: Server) -> None:
        async with AsyncClient(server.url) as client:
            await client.ensure("order", ROOM)
        await asyncio.to_thread(wait_until, lambda: not server.open_connections)

    with serving() as server:
        asyncio.run(main(server))


def test_a_dropped_client_leaves_no_thread_and_no_descriptor(caplog: pytest.LogCaptureFixture) -> None:
    with serving() as server:
        gc.collect()
        threads, descriptors = set(threading.enumerate()), set(os.listdir("/dev/fd"))
        for _ in range(5):
            Client(server.url).ensure("order", ROOM)
        gc.collect()
        wait_until(lambda: set(threading.enumerate()) <= threads and len(os.listdir("/dev/fd")) <= len(descriptors))
    assert not [record for record in caplog.records if record.levelno >= logging.WARNING]


def test_a_dropped_client_leaves_the_callers_httpx_client_usable() -> None:
    with serving() as server:
        # The next request closes the idle connection, which needs the loop that opened it.
        shared = httpx.AsyncClient(limits=httpx.Limits(keepalive_expiry=0.1))
        threads = set(threading.enumerate())
        dropped = Client(server.url, http=shared)
        (loop_thread,) = set(threading.enumerate()) - threads
        dropped.ensure("order", ROOM)
        del dropped
        gc.collect()
        loop_thread.join(0.3)  # gives it time to end, which it must not
        with Client(server.url, http=shared) as client:
            assert client.ensure("order", ROOM).attempts == 1


def test_a_damaged_tls_record_is_retried(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    undecryptable_record = b"\x17\x03\x03\x00\x20" + bytes(32)
    with serving(self_signed()) as server:
        server.before_response = lambda connection: len(server.requests) == 1 and os.write(connection.fileno(), undecryptable_record)
        with Client(server.url.replace("http", "https"), pause=0, http=httpx.AsyncClient(verify=False)) as client:
            assert client.ensure("order", ROOM).attempts == 2
