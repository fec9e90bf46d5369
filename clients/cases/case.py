"""The environment of a case, and the list of all cases."""

import hashlib
import itertools
import json
import tempfile
import time
import urllib.error
import urllib.request
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import proxy as p
from helpers import Run
from service import Service

OTHER_ACCOUNT = "a-token-of-another-account"
DAY = 25 * 3600.0
PROBLEM: dict[str, Any] = {"type": "/p", "title": "t", "status": 422, "detail": "d", "code": "booking-rejected", "retry": "never"}
INVALID = p.problem(400, "request-invalid", "corrected")
numbers = itertools.count(1)


def token_of(number: int) -> str:
    """Each case has an account of its own, because all of them use the same intents."""
    return f"a-token-for-case-{number}-only"


@dataclass(frozen=True)
class Services:
    usual: Service
    #: Forgets a key some seconds after its outcome.
    forgetful: Service
    #: Knows no key and no reservation, like a server that was restored from an old backup.
    restored: Service


@dataclass(frozen=True)
class Entry:
    run: Callable[["Case"], None]
    faults: list[p.Fault]
    forgetful: bool

    @property
    def name(self) -> str:
        return self.run.__name__


CASES: list[Entry] = []


def faults(*list_: p.Fault, forgetful: bool = False) -> Callable[[Callable[["Case"], None]], Callable[["Case"], None]]:
    """Registers a case. The proxy applies these faults in order, one per request."""

    def mark(case: Callable[["Case"], None]) -> Callable[["Case"], None]:
        CASES.append(Entry(case, list(list_), forgetful))
        return case

    return mark


class Case:
    """A helper with its own store, behind its own proxy."""

    def __init__(self, services: Services, language: str, entry: Entry) -> None:
        self.services = services
        self.service = services.forgetful if entry.forgetful else services.usual
        self.language = language
        number = next(numbers)
        self.caller = f"{language}-{number}"
        self.token = token_of(number)
        self._entry = entry

    def __enter__(self) -> "Case":
        self._folder = tempfile.TemporaryDirectory(prefix="store.")
        self.store = Path(self._folder.name)
        self.proxy = p.Proxy(self.service.port, list(self._entry.faults)).__enter__()
        if self._entry.forgetful:
            self.proxy.server.policy = {"retention_ms": 24 * 3600 * 1000}
        return self

    def __exit__(self, *_: object) -> None:
        self.proxy.__exit__()
        self._folder.cleanup()

    def start(self, item: str = "ROOM", quantity: int = 1, language: str | None = None, **more: Any) -> Run:
        task = {
            "base_url": self.proxy.url,
            "store": self._folder.name,
            "operation": "create",
            "intent": "order/1",
            "body": {"item_code": item, "quantity": quantity, "reserved_by": self.caller},
            "deadline": 25,
            "attempt_timeout": 6,
            "pause": 0.2,
            "token": self.token,
        }
        run = Run(language or self.language, task | more)
        self.proxy.server.kill_client = run.kill
        return run

    def call(self, item: str = "ROOM", quantity: int = 1, **more: Any) -> dict[str, Any]:
        return self.start(item, quantity, **more).outcome()

    def call_with_reference(self, reference: str, **more: Any) -> dict[str, Any]:
        """Rust's `create` takes no reference of the caller, so Python stands in for it. Rust must still read such a record."""
        body = {"item_code": "ROOM", "quantity": 1, "reserved_by": self.caller, "client_reference": reference}
        return self.call(body=body, language="python" if self.language == "rust" else None, **more)

    def file(self, intent: str = "order/1") -> Path:
        """The newest file of the intent, which holds its record."""
        first = self.store / f"{hashlib.sha256(intent.encode()).hexdigest()}.json"
        later = [first.with_suffix(f".{number}.json") for number in range(1, 50)]
        return next((file for file in reversed(later) if file.exists()), first)

    def record(self, intent: str = "order/1") -> dict[str, Any]:
        record: dict[str, Any] = json.loads(self.file(intent).read_text())
        return record

    def send(self, method: str, path: str, body: bytes | None = None, **headers: str) -> int:
        """Sends a request to the server itself, past the proxy. Returns the status."""
        url = f"http://127.0.0.1:{self.service.port}{path}"
        known = {"Authorization": f"Bearer {self.token}", "Content-Type": "application/json"}
        try:
            with urllib.request.urlopen(urllib.request.Request(url, body, known | headers, method=method), timeout=30) as response:
                return int(response.status)
        except urllib.error.HTTPError as error:
            return error.code

    def deliver(self, lost: p.Seen) -> None:
        """Lets a request arrive that the proxy dropped."""
        assert self.send(lost.method, lost.path, lost.body, **{"Idempotency-Key": lost.key or ""}) == 201

    def let_a_day_pass(self) -> None:
        """Waits until the server has forgotten the intent's key, and sets its clock to the next day."""
        path, end = f"/idempotency-keys/{self.record()['key']}", time.monotonic() + 60
        while self.send("GET", path) != 404:
            assert time.monotonic() < end, "the server does not forget the key"
            time.sleep(0.1)
        self.proxy.server.ahead += DAY

    def bookings(self) -> int:
        return len(self.service.bookings(self.caller))

    def check(self, outcome: dict[str, Any], result: str, *, requests: int | range, bookings: int = 1, code: str | None = None) -> None:
        """``requests`` and ``bookings`` are totals since the case began."""
        assert outcome["result"] == result, f"{outcome}, expected {result}"
        assert code is None or outcome.get("code") == code, f"{outcome}, expected {code}"
        allowed = requests if isinstance(requests, range) else range(requests, requests + 1)
        seen = [f"{seen.method} {seen.path}" for seen in self.proxy.seen]
        assert len(seen) in allowed, f"{len(seen)} requests, expected {allowed}: {seen}"
        keys = {seen.key for seen in self.proxy.seen if seen.method == "POST"}
        assert len(keys) <= 1, f"several keys: {keys}"
        found = self.bookings()
        assert found == bookings, f"{found} bookings, expected {bookings}"
