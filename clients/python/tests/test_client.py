"""Tests of the Python client alone. ../../cases holds the tests that all helpers share."""

import time
from datetime import datetime
from pathlib import Path
from typing import Any

import httpx
import pytest
from server import NO_SERVER, RESERVATION, URL, http, problem, reservation

from reservation_client import ChangeReservation, Client, FileStore, MemoryStore, NewReservation, OutcomeUnknown, Record

NAN, INFINITY = float("nan"), float("inf")
ROOM = NewReservation(item_code="ROOM", quantity=1, reserved_by="taro")


@pytest.mark.parametrize(
    ("intent", "wrong"),
    [
        ("order", {"quantity": float("nan")}),
        ("order", {"starts_at": datetime.now()}),
        ("order", {"note": "\ud800"}),
        ("order\ud800", {}),
    ],
)
def test_a_request_that_is_not_json_is_not_stored(tmp_path: Path, intent: str, wrong: Any) -> None:
    with Client(NO_SERVER, FileStore(tmp_path)) as client, pytest.raises((TypeError, ValueError)):
        client.create(intent, ROOM | wrong)
    assert list(tmp_path.iterdir()) == []


@pytest.mark.parametrize("intent", ["", None, 17])
def test_an_order_without_a_name_is_refused(intent: Any) -> None:
    with Client(NO_SERVER, MemoryStore()) as client, pytest.raises((TypeError, ValueError), match="^intent must"):
        client.create(intent, ROOM)


def test_an_invalid_header_value_is_not_stored(tmp_path: Path) -> None:
    with Client(NO_SERVER, FileStore(tmp_path)) as client, pytest.raises(ValueError, match="if_match"):
        client.change("change", "1", ChangeReservation(quantity=2), if_match='"1"\r\nX: y')
    assert list(tmp_path.iterdir()) == []
    with pytest.raises(ValueError, match="token"):
        Client(NO_SERVER, FileStore(tmp_path), token="秘密")


def test_absent_and_none_are_the_same_request() -> None:
    with Client(NO_SERVER, MemoryStore(), deadline=0.2) as client:
        for request in (ROOM, ROOM | {"note": None}, ROOM | {"starts_at": None, "ends_at": None}):
            with pytest.raises(OutcomeUnknown):
                client.create("order", request)


def test_attempt_timeout_and_keep_for_may_be_infinite() -> None:
    with Client(NO_SERVER, MemoryStore(), deadline=0.2, attempt_timeout=float("inf"), keep_for=float("inf")) as client:
        with pytest.raises(OutcomeUnknown):
            client.create("order", ROOM)


def test_a_missing_server_is_reported_at_once(caplog: pytest.LogCaptureFixture) -> None:
    with Client(NO_SERVER.replace("//", "//taro:secret@"), MemoryStore(), pause=0, deadline=1) as client, pytest.raises(OutcomeUnknown):
        client.create("order", ROOM)
    [warning] = [record for record in caplog.records if record.name == "reservation_client"]
    assert warning.levelname == "WARNING" and NO_SERVER in warning.message and "up to 1 s" in warning.message


def test_no_password_is_logged_or_raised(caplog: pytest.LogCaptureFixture) -> None:
    async def answer(request: httpx.Request) -> httpx.Response:
        return reservation(request)

    caplog.set_level("INFO")  # httpx then logs each URL
    with Client(URL.replace("//", "//taro:secret@"), http=http(answer)) as client:
        client.ensure("order", ROOM)
    assert f"{URL}/reservations" in caplog.text and "secret" not in caplog.text
    url: Any = "postgresql://taro:secret@127.0.0.1/shop"
    for wrong in [{"base_url": url.encode()}, {"store": url}, {"http": url}]:
        arguments: dict[str, Any] = {"base_url": URL} | wrong
        with pytest.raises(TypeError, match=r"postgresql://\*\*\*@127"):
            Client(**arguments)


def test_a_closed_client_refuses_calls() -> None:
    client = Client(NO_SERVER, MemoryStore())
    client.close()
    client.close()
    with pytest.raises(RuntimeError, match="closed"):
        client.get("1")


@pytest.mark.parametrize(
    ("name", "values"),
    [
        ("deadline", [NAN, -1, INFINITY, "5", None, True]),
        ("attempt_timeout", [NAN, -1, 0, "5", None, True]),
        ("pause", [NAN, -1, INFINITY, 3601, "5", None, False]),
        ("keep_for", [NAN, -1, 0, "5", None, True]),
        ("token", ["", "a\n", " a", 5]),
        ("http", [5]),
    ],
)
def test_an_invalid_setting_is_named(name: str, values: list[Any]) -> None:
    for value in values:
        with pytest.raises((TypeError, ValueError), match=f"^{name} must be") as raised:
            Client(NO_SERVER, MemoryStore(), **{name: value})
        assert name == "token" or repr(value) in str(raised.value)


@pytest.mark.parametrize("url", ["", "127.0.0.1:8000", "ftp://127.0.0.1", "http://", "http://a:b", "http://a:99999", 5])
def test_an_invalid_base_url_is_named(url: Any) -> None:
    with pytest.raises((TypeError, ValueError), match="^base_url must"):
        Client(url, MemoryStore())


def test_a_store_without_its_methods_is_refused() -> None:
    store: Any = object()
    with pytest.raises(TypeError, match="^store must"):
        Client(NO_SERVER, store)


def test_a_sleep_after_the_question_is_noticed(monkeypatch: pytest.MonkeyPatch) -> None:
    """The machine sleeps for a day when the server's time has just arrived. Meanwhile the server forgets the key."""
    store, now, seen = MemoryStore(), [time.time()], list[str]()
    monkeypatch.setattr(time, "time", lambda: now[0])

    async def refuse(request: httpx.Request) -> httpx.Response:
        return problem(503, "outcome-pending", "same_key")

    async def answer(request: httpx.Request) -> httpx.Response:
        seen.append(f"{request.method} {request.url.path}")
        if "idempotency-keys" in seen[-1]:
            return problem(404, "not-found", "corrected")
        return httpx.Response(200, json=RESERVATION if request.url.path.endswith("r-1") else {"items": [RESERVATION]})

    async def sleep(response: httpx.Response) -> None:
        if not seen:
            now[0] += 86400

    with Client(URL, store, deadline=0.1, http=http(refuse)) as client, pytest.raises(OutcomeUnknown):
        client.create("order", ROOM)
    transport = http(answer)
    transport.event_hooks = {"response": [sleep]}
    with Client(URL, store, deadline=10, pause=0, http=transport) as client:
        assert client.create("order", ROOM).reservation["id"] == "r-1"
    assert "POST /reservations" not in seen


def test_a_sleep_before_the_first_attempt_is_noticed(monkeypatch: pytest.MonkeyPatch) -> None:
    """The machine sleeps for a day when the record is stored. Meanwhile another process books, and the server forgets the key."""
    now, seen = [time.time()], list[str]()
    monkeypatch.setattr(time, "time", lambda: now[0])

    class SleepyStore(MemoryStore):
        def begin(self, intent: str, record: Record) -> Record:
            now[0] += 86400 if seen else 0
            return super().begin(intent, record)

    async def answer(request: httpx.Request) -> httpx.Response:
        seen.append(f"{request.method} {request.url.path}")
        if request.method == "POST":
            return reservation(request)
        if "idempotency-keys" in seen[-1]:
            return problem(404, "not-found", "corrected")
        return httpx.Response(200, json=RESERVATION if request.url.path.endswith("r-1") else {"items": [RESERVATION]})

    with Client(URL, SleepyStore(), deadline=10, pause=0, http=http(answer)) as client:
        for intent in ("earlier order", "order"):
            assert client.create(intent, ROOM).reservation["id"] == "r-1"
    assert seen.count("POST /reservations") == 1


class FirstStore:
    """A store as programs wrote it for the first release."""

    def __init__(self) -> None:
        self._records: dict[str, Record] = {}

    def begin(self, intent: str, record: Record) -> Record:
        return self._records.setdefault(intent, record)

    def save(self, intent: str, record: Record) -> None:
        self._records[intent] = record


def test_a_store_with_begin_and_save_alone_works() -> None:
    async def answer(request: httpx.Request) -> httpx.Response:
        return reservation(request)

    with Client(URL, FirstStore(), http=http(answer)) as client:
        assert [client.create("order", ROOM).attempts for _ in range(2)] == [1, 0]
        with pytest.raises(TypeError, match="^store must have the method find"):
            client.look_up("order")
