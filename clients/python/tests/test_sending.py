"""Tests what happens between the connection and the request."""

import asyncio
import gc
import json
import ssl
import subprocess
import threading
from contextlib import suppress
from contextvars import ContextVar
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path

import httpx
import pytest
from server import RESERVATION

from reservation_client import AsyncClient, MemoryStore, OutcomeUnknown
from reservation_client._io import AsyncIo, Request, _send
from reservation_client._response import Inconclusive


def test_nothing_is_sent_if_the_machine_slept_while_it_connected() -> None:
    seen = []

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            seen.append(self.path)
            self.send_response(204)
            self.end_headers()

    async def main() -> None:
        async with httpx.AsyncClient() as client:
            await _send(client, asyncio.Semaphore(), Request("GET", f"{url}/1", {}, None, lambda: True), 20)
            with pytest.raises(Inconclusive):
                await _send(client, asyncio.Semaphore(), Request("GET", f"{url}/2", {}, None, lambda: False), 20)

    with HTTPServer(("127.0.0.1", 0), Handler) as server:
        url = f"http://127.0.0.1:{server.server_port}"
        threading.Thread(target=server.serve_forever, daemon=True).start()
        asyncio.run(main())
        server.shutdown()
    assert seen == ["/1"]


@pytest.mark.parametrize("is_own", [False, True], ids=["default", "the caller's httpx client"])
def test_the_client_recovers_after_the_server_hung(is_own: bool) -> None:
    """More calls wait than httpx has connections by default, and all of them run into their time limit."""
    together = asyncio.Barrier(50)

    async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with suppress(OSError, asyncio.IncompleteReadError):
            head = await reader.readuntil(b"\r\n\r\n")
            if b"/r-1" in head:
                await together.wait()  # a client that has lost most of its connections never gets a response
                writer.write(b"HTTP/1.1 200 OK\r\nConnection: close\r\n\r\n" + json.dumps(RESERVATION).encode())
                writer.write_eof()
            await reader.read()
        writer.close()

    async def main() -> None:
        async with await asyncio.start_server(serve, "127.0.0.1", 0, backlog=500) as server:
            url = f"http://127.0.0.1:{server.sockets[0].getsockname()[1]}"
            async with AsyncClient(url, MemoryStore(), deadline=15, http=httpx.AsyncClient() if is_own else None) as client:
                for _ in range(3):
                    waiting = [asyncio.wait_for(client.get("hangs"), 0.5 + number / 2000) for number in range(250)]
                    ended = await asyncio.gather(*waiting, return_exceptions=True)
                    assert all(isinstance(error, TimeoutError | OutcomeUnknown) for error in ended)
                await asyncio.gather(*[client.get("r-1") for _ in range(50)])

    asyncio.run(main())


def self_signed() -> ssl.SSLContext:
    subprocess.run(
        ["openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", "/CN=test", "-keyout", "key.pem", "-out", "cert.pem"],
        check=True,
    )
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain("cert.pem", "key.pem")
    return context


@pytest.mark.parametrize("kind", ["http", "https", "unix"])
@pytest.mark.parametrize("keepalive", [0, 60], ids=["new connections", "one connection"])
def test_a_call_that_is_cancelled_at_any_step_leaves_its_connection_to_the_next(
    keepalive: int, kind: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)

    async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with suppress(OSError, asyncio.IncompleteReadError, asyncio.CancelledError):
            while await reader.readuntil(b"\r\n\r\n"):
                writer.write(b"HTTP/1.1 204 No Content\r\n\r\n")
        writer.close()

    async def main() -> None:
        limits = httpx.Limits(max_connections=1, keepalive_expiry=keepalive)
        if kind == "unix":
            server, url = await asyncio.start_unix_server(serve, "socket"), "http://localhost"
        else:
            server = await asyncio.start_server(serve, "127.0.0.1", 0, ssl=self_signed() if kind == "https" else None)
            url = f"{kind}://127.0.0.1:{server.sockets[0].getsockname()[1]}"
        transport = httpx.AsyncHTTPTransport(limits=limits, verify=False, uds="socket" if kind == "unix" else None)
        async with server, httpx.AsyncClient(transport=transport) as http:
            io, request = AsyncIo(http), Request("GET", url, {})
            for steps in range(1000):
                call = asyncio.create_task(io.send(request, 10))
                for _ in range(steps):
                    await asyncio.sleep(0)
                if not call.cancel():
                    return
                await asyncio.wait([call])
                assert call.cancelled()
                assert (await io.send(request, 10)).status == 204
        pytest.fail("the call never ended by itself")

    asyncio.run(main())


def test_nothing_is_sent_if_the_cancellation_is_swallowed(caplog: pytest.LogCaptureFixture) -> None:
    async def main() -> None:
        connections = []

        async def hook(_: httpx.Request) -> None:
            with suppress(asyncio.CancelledError):
                await asyncio.Future()

        def serve(_: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
            connections.append(writer)
            writer.close()

        server = await asyncio.start_server(serve, "127.0.0.1", 0)
        async with server, httpx.AsyncClient(event_hooks={"request": [hook]}) as http:
            with pytest.raises(Inconclusive):
                await AsyncIo(http).send(Request("GET", f"http://127.0.0.1:{server.sockets[0].getsockname()[1]}", {}), 0.01)
            assert connections == []

    asyncio.run(main())
    gc.collect()
    assert "never retrieved" not in caplog.text


def test_a_transport_that_reports_no_steps_is_cancelled_too() -> None:
    async def main() -> None:
        has_ended = asyncio.Event()

        async def hang(_: httpx.Request) -> httpx.Response:
            try:
                return await asyncio.Future[httpx.Response]()
            finally:
                has_ended.set()

        async with httpx.AsyncClient(transport=httpx.MockTransport(hang)) as http:
            with pytest.raises(Inconclusive):
                await AsyncIo(http).send(Request("GET", "http://127.0.0.1", {}), 0.01)
            assert has_ended.is_set()

    asyncio.run(main())


@pytest.mark.parametrize("hangs", [False, True], ids=["a response", "a timeout"])
def test_a_context_variable_that_a_hook_sets_reaches_its_caller_alone(hangs: bool) -> None:
    trail: ContextVar[str] = ContextVar("trail")

    async def hook(request: httpx.Request) -> None:
        trail.set(trail.get() + request.url.path)

    async def respond(_: httpx.Request) -> httpx.Response:
        return await asyncio.Future[httpx.Response]() if hangs else httpx.Response(204)

    async def call(io: AsyncIo, name: str) -> str:
        trail.set(name)
        with suppress(Inconclusive):
            await io.send(Request("GET", f"http://127.0.0.1/{name}", {}), 0.5 if hangs else 60)
        return trail.get()

    async def main() -> None:
        async with httpx.AsyncClient(transport=httpx.MockTransport(respond), event_hooks={"request": [hook]}) as http:
            io = AsyncIo(http)
            assert list(await asyncio.gather(call(io, "a"), call(io, "b"))) == ["a/a", "b/b"]

    asyncio.run(main())
