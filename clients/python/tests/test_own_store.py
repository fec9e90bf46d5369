"""The client with a store that a program brings itself."""

import errno
import time
from functools import partial
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import httpx
import pytest
from server import RESERVATION, ROOM, URL, http, reservation

from reservation_client import Client, FileStore, MemoryStore, OutcomeUnknown, Record, Store

UUID = "8E03978E-40D5-43E8-BC93-6894A57F9324"
REFUSED = Record(
    intent="order",
    key="k",
    created_at_ms=int(time.time() * 1000),
    method="POST",
    path="/reservations",
    request={"if_match": None, "body": ROOM},
    replaced=[],
    state="correctable",
    answer=None,
)
FINAL: Record = REFUSED | {"state": "final", "answer": {"status": 201, "etag": None, "body": RESERVATION}}


class Table:
    """Has only the methods that `Store` demands."""

    def __init__(self) -> None:
        self.rows: dict[str, Record] = {}

    def begin(self, intent: str, record: Record) -> Record:
        return self.rows.setdefault(intent, record)

    def save(self, intent: str, record: Record) -> Record:
        if self.rows[intent]["state"] != "final":
            self.rows[intent] = record
        return self.rows[intent]

    def find(self, intent: str) -> Record | None:
        return self.rows.get(intent)


async def book(request: httpx.Request) -> httpx.Response:
    return reservation(request)


def attempts(store: Any, *intents: str) -> list[int]:
    with Client(URL, store, http=http(book)) as client:
        return [client.create(intent, ROOM).attempts for intent in intents]


def test_the_final_record_of_another_program_stays() -> None:
    """The other program gets its response while this one asks for the time."""
    table = Table()
    table.begin("order", REFUSED)

    async def finish(_: httpx.Response) -> None:
        table.save("order", FINAL)

    transport = http(book)
    transport.event_hooks = {"response": [finish]}
    with Client(URL, table, http=transport) as client:
        made = client.create("order", ROOM)
    assert (made.reservation, made.attempts, table.rows) == (RESERVATION, 0, {"order": FINAL})


def test_a_record_may_be_saved_without_begin(tmp_path: Path) -> None:
    """A program moves its intents to another store."""
    stores: list[Store] = [MemoryStore(), FileStore(tmp_path)]
    for store in stores:
        store.save("order", FINAL)
        assert store.find("order") == FINAL


@pytest.mark.parametrize("result", [None, 1, object(), {"intent": "order", "state": "final"}])
def test_a_save_that_returns_no_record_counts_as_done(result: object) -> None:
    table = Table()

    def save(intent: str, record: Record) -> object:
        table.save(intent, record)
        return result

    assert attempts(SimpleNamespace(begin=table.begin, save=save), "order", "order") == [1, 0]


def test_a_uuid_finds_its_record_in_the_other_case() -> None:
    table = Table()
    assert attempts(table, UUID, UUID.lower()) == [1, 0]
    assert list(table.rows) == [UUID]


def test_a_uuid_needs_no_find() -> None:
    table = Table()
    assert attempts(SimpleNamespace(begin=table.begin, save=table.save), UUID, UUID) == [1, 0]


def test_the_client_sorts_a_stores_intents_although_the_clock_goes_back(monkeypatch: pytest.MonkeyPatch) -> None:
    class Listing(Table):
        def unfinished(self) -> list[str]:
            return sorted(self.rows)

    with Client(URL, Listing(), deadline=0) as client:
        for hours, intent in enumerate("cab"):
            monkeypatch.setattr(time, "time_ns", partial(int, (time.time() - hours * 3600) * 1e9))
            with pytest.raises(OutcomeUnknown):
                client.create(intent, ROOM)
        assert client.unfinished() == list("cab")


def test_no_record_is_damaged_while_the_process_has_too_many_open_files(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    def fail(_path: Path) -> bytes:
        raise OSError(errno.EMFILE, "too many")

    store = FileStore(tmp_path)
    store.begin("order", REFUSED)
    monkeypatch.setattr(Path, "read_bytes", fail)
    for read in (store.unfinished, partial(store.find, "order")):
        with pytest.raises(OSError, match="too many"):
            read()
