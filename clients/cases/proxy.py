"""A reverse proxy that injects faults and records every request."""

import http.client
import json
import socket
import struct
import threading
import time
from collections.abc import Callable
from dataclasses import dataclass, field
from email.utils import formatdate
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any, Self

HOP = {"connection", "keep-alive", "transfer-encoding", "content-length", "host", "date"}
TEXT = "text/plain; charset=utf-8"


@dataclass
class Seen:
    """A recorded request. ``at`` is monotonic time in seconds."""

    at: float
    method: str
    path: str
    key: str | None
    prefer: str | None
    body: bytes


def problem(status: int, code: str, retry: str, after: int | None = None) -> "Fault":
    """Returns this problem document without forwarding the request. ``after`` is the ``Retry-After`` in seconds."""
    body = {"type": f"/problems/{code}", "title": code, "status": status, "detail": "Sent by the proxy.", "code": code, "retry": retry}
    headers = {"Content-Type": "application/problem+json"} | ({"Retry-After": str(after)} if after is not None else {})
    return lambda exchange: exchange.respond(status, headers, json.dumps(body).encode())


def respond_with(status: int, body: Any, **headers: str) -> "Fault":
    """Returns this response without forwarding the request. ``Retry-After: 0`` keeps the test short."""
    content = body if isinstance(body, bytes) else json.dumps(body).encode()
    return lambda x: x.respond(status, {"Content-Type": "application/json", "Retry-After": "0"} | headers, content)


class Exchange(BaseHTTPRequestHandler):
    """Handles a request by running the next fault on it."""

    protocol_version = "HTTP/1.1"
    server: "Server"
    body: bytes

    def log_message(self, *_: object) -> None:
        pass

    def handle_one_request(self) -> None:
        try:
            super().handle_one_request()
        except OSError:
            self.close_connection = True  # the client went away

    def date_time_string(self, timestamp: float | None = None) -> str:
        """The server's clock, as the client sees it in ``Date``."""
        return formatdate(time.time() + self.server.ahead, usegmt=True)

    def _do(self) -> None:
        self.body = self.rfile.read(int(self.headers.get("Content-Length") or 0))
        seen = Seen(time.monotonic(), self.command, self.path, self.headers["Idempotency-Key"], self.headers["Prefer"], self.body)
        self.server.take(seen)(self)

    do_GET = do_POST = do_PATCH = do_DELETE = _do

    def forward(self, body: bytes | None = None) -> tuple[int, dict[str, str], bytes]:
        upstream = http.client.HTTPConnection("127.0.0.1", self.server.upstream_port, timeout=60)
        headers = {name: value for name, value in self.headers.items() if name.lower() not in HOP}
        try:
            upstream.request(self.command, self.path, self.body if body is None else body, headers)
            response = upstream.getresponse()
            kept = {name: value for name, value in response.getheaders() if name.lower() not in HOP}
            return response.status, kept, response.read()
        finally:
            upstream.close()

    def respond(self, status: int, headers: dict[str, str], body: bytes, cut_at: int | None = None) -> None:
        self.send_response(status)
        for name, value in headers.items():
            self.send_header(name, value)
        if status not in (204, 304):
            self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body[:cut_at])
        self.wfile.flush()

    def cut(self, reset: bool = False) -> None:
        self.close_connection = True
        if reset:
            self.connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        else:
            self.connection.shutdown(socket.SHUT_RDWR)
        self.connection.close()

    def kill(self) -> None:
        self.server.kill_client()
        self.cut()


Fault = Callable[[Exchange], None]


def pass_through(x: Exchange) -> None:
    x.respond(*x.forward())


def with_fields(**fields: str) -> Fault:
    """Forwards the request with these values in its body."""
    return lambda x: x.respond(*x.forward(json.dumps(json.loads(x.body) | fields).encode()))


def show_policy(x: Exchange) -> None:
    status, headers, content = x.forward()
    body = {name: value for name, value in (json.loads(content) | x.server.policy).items() if value is not None}
    x.respond(status, headers, json.dumps(body).encode())


def cut_before(x: Exchange) -> None:
    x.cut()


def cut_after(x: Exchange) -> None:
    x.forward()
    x.cut()


def reset_after(x: Exchange) -> None:
    x.forward()
    x.cut(reset=True)


def half_after(x: Exchange) -> None:
    status, headers, body = x.forward()
    x.respond(status, headers, body, cut_at=len(body) // 2)
    x.cut()


def silent_after(x: Exchange) -> None:
    x.forward()
    x.connection.settimeout(20)
    x.connection.recv(1)  # returns when the client closes the connection
    x.close_connection = True


def then(first: Fault, second: Fault) -> Fault:
    def fault(x: Exchange) -> None:
        first(x)
        second(x)

    return fault


def forward_only(x: Exchange) -> None:
    """The server handles the request, but its response is dropped."""
    x.forward()


def without(member: str) -> Fault:
    """Removes one member from the server's response."""

    def fault(x: Exchange) -> None:
        status, headers, content = x.forward()
        body = json.loads(content)
        del body[member]
        x.respond(status, headers | {"Retry-After": "0"}, json.dumps(body).encode())

    return fault


def drip(first: bytes, drop: bytes, pause: float = 0.2) -> Fault:
    """Sends ``drop`` again and again until the client disconnects."""

    def fault(x: Exchange) -> None:
        x.close_connection = True
        x.wfile.write(first)
        while True:
            x.wfile.write(drop)
            time.sleep(pause)

    return fault


slow_head = drip(b"HTTP/1.1 200 OK\r\nX-Slow: ", b"a")
endless_interim = drip(b"", b"HTTP/1.1 103 Early Hints\r\n\r\n")
slow_body = drip(b"HTTP/1.1 201 Created\r\nTransfer-Encoding: chunked\r\n\r\n", b"1\r\n \r\n")
endless_body = drip(b"HTTP/1.1 201 Created\r\nTransfer-Encoding: chunked\r\n\r\n", b"10000\r\n" + b" " * 65536 + b"\r\n", 0)


def late(seconds: float) -> Fault:
    def fault(x: Exchange) -> None:
        time.sleep(seconds)
        pass_through(x)

    return fault


def text_502(x: Exchange) -> None:
    x.respond(502, {"Content-Type": TEXT}, b"Bad Gateway\n")


def text_502_after(x: Exchange) -> None:
    x.forward()
    text_502(x)


def text_404(x: Exchange) -> None:
    x.respond(404, {"Content-Type": TEXT}, b"404 page not found\n")


def json_404(x: Exchange) -> None:
    """A gateway's error, with a field that our problems have too."""
    x.respond(404, {"Content-Type": "application/json"}, b'{"code": 404, "message": "no route matched"}')


def html_503_with_date(x: Exchange) -> None:
    after = formatdate(time.time() + x.server.ahead + 2, usegmt=True)
    x.respond(503, {"Content-Type": "text/html", "Retry-After": after}, b"<h1>Maintenance</h1>")


def html_200(x: Exchange) -> None:
    x.respond(200, {"Content-Type": "text/html"}, b"<h1>Please log in to this network</h1>")


def empty_201(x: Exchange) -> None:
    x.respond(201, {"Content-Type": "application/json"}, b"{}")


def redirect(x: Exchange) -> None:
    x.respond(307, {"Location": "/elsewhere", "Content-Type": TEXT}, b"elsewhere\n")


def kill_before(x: Exchange) -> None:
    x.kill()


def kill_after(x: Exchange) -> None:
    x.forward()
    x.kill()


def kill_during(x: Exchange) -> None:
    threading.Timer(0.3, x.server.kill_client).start()
    x.forward()  # the server continues although the client is dead
    x.cut()


def compress(x: Exchange) -> None:
    """A proxy that compresses a response makes its ETag weak. The client sees no other difference."""
    status, headers, body = x.forward()
    if "gzip" in (x.headers["Accept-Encoding"] or ""):
        headers = {name: f"W/{value}" if name.lower() == "etag" else value for name, value in headers.items()}
    x.respond(status, headers, body)


def with_etag(form: str) -> Fault:
    """Alters the ETag, whatever the client accepts. ``{}`` stands for the text inside its quotes."""

    def fault(x: Exchange) -> None:
        status, headers, body = x.forward()
        x.respond(status, headers | {"etag": form.format(headers["etag"].strip('"'))}, body)

    return fault


def steal(x: Exchange) -> None:
    """Uses the client's key for another request first."""
    body = json.loads(x.body) | {"quantity": 77}
    x.forward(json.dumps(body).encode())
    pass_through(x)


class Server(ThreadingHTTPServer):
    daemon_threads = True
    request_queue_size = 64

    def __init__(self, upstream_port: int, faults: list[Fault]) -> None:
        super().__init__(("127.0.0.1", 0), Exchange)
        self.upstream_port = upstream_port
        self.faults = list(faults)
        self.otherwise: Fault = pass_through
        self.seen: list[Seen] = []
        #: Requests for the server's time and policy. They have their own faults, and count nowhere else.
        self.questions: list[Seen] = []
        self.question_faults: list[Fault] = []
        #: Replaces members of the policy, or removes them (``None``).
        self.policy: dict[str, Any] = {}
        #: Seconds by which the server's clock seems to be ahead.
        self.ahead = 0.0
        self.kill_client: Callable[[], None] = lambda: None
        self._lock = threading.Lock()

    def take(self, seen: Seen) -> Fault:
        with self._lock:
            if seen.path == "/idempotency-policy":
                self.questions.append(seen)
                return self.question_faults.pop(0) if self.question_faults else show_policy
            self.seen.append(seen)
            return self.faults.pop(0) if self.faults else self.otherwise

    def handle_error(self, *_: object) -> None:
        pass  # killed clients cause errors that do not matter here


@dataclass
class Proxy:
    """Applies one fault per request, in order. Forwards all later requests unchanged."""

    upstream_port: int
    faults: list[Fault] = field(default_factory=list)

    def __enter__(self) -> Self:
        self.server = Server(self.upstream_port, self.faults)
        self.url = f"http://127.0.0.1:{self.server.server_port}"
        threading.Thread(target=self.server.serve_forever, args=(0.02,), daemon=True).start()
        return self

    def __exit__(self, *_: Any) -> None:
        self.server.shutdown()
        self.server.server_close()

    @property
    def seen(self) -> list[Seen]:
        return self.server.seen
