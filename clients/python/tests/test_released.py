"""A program as its author wrote it for release 0.2.0, with strict types. It must still work, and pass the type checker."""

import time
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import httpx
import pytest
from server import RESERVATION, URL, http, problem, reservation

from reservation_client import (
    Answer,
    Client,
    FileStore,
    KeyReused,
    MemoryStore,
    NeedsCorrection,
    NewReservation,
    OutcomeUnknown,
    Problem,
    Record,
    Rejected,
    Reservation,
    ReservationError,
    Store,
)

ROOM = NewReservation(item_code="ROOM", quantity=1, reserved_by="taro")
REFUSED = Record(
    intent="order",
    key="k",
    created_at_ms=int(time.time() * 1000),
    method="POST",
    path="/reservations",
    request={"if_match": None, "body": dict(ROOM)},
    replaced=[],
    state="correctable",
    answer=None,
)


class Table:
    """Has one column for each member of a record, so it drops members that it does not know."""

    def __init__(self) -> None:
        self.rows: dict[str, Record] = {}

    def begin(self, intent: str, record: Record) -> Record:
        return self.rows.setdefault(intent, copy(record))

    def save(self, intent: str, record: Record) -> None:
        self.rows[intent] = copy(record)

    def find(self, intent: str) -> Record | None:
        return self.rows.get(intent)


def copy(record: Record) -> Record:
    return Record(
        intent=record["intent"],
        key=record["key"],
        created_at_ms=record["created_at_ms"],
        method=record["method"],
        path=record["path"],
        request=record["request"],
        replaced=record["replaced"],
        state=record["state"],
        answer=record["answer"],
    )


class LoggingStore(FileStore):
    def save(self, intent: str, record: Record) -> None:
        super().save(intent, record)


class Shop(Client):
    def __init__(self, store: Store) -> None:
        super().__init__(URL, store, token="t", deadline=5.0, attempt_timeout=1.0, pause=0.0, keep_for=60.0, http=http(answer))


async def answer(request: httpx.Request) -> httpx.Response:
    return problem(422, "booking-rejected", "never") if b"SOLD-OUT" in request.content else reservation(request)


def test_a_program_of_the_release_works(tmp_path: Path) -> None:
    stores: list[Store] = [Table(), MemoryStore(), LoggingStore(tmp_path)]
    for store in stores:
        with Shop(store) as shop:
            booked = shop.create("order", ROOM, respond_async=False)
            assert booked == Answer(booked.reservation, '"1"', False, 1)
            for _ in range(2):
                with pytest.raises(Rejected, match="intent 'refused': "):
                    shop.create("refused", ROOM | {"item_code": "SOLD-OUT"})
            assert shop.create("order", ROOM).attempts == 0 and shop.look_up("order") is not None
        found = store.find("order")
        assert found is not None and found["state"] == "final"


def test_the_final_record_of_another_program_stays() -> None:
    """The other program gets its response while this one asks for the time."""
    table, seen = Table(), list[str]()

    async def book(request: httpx.Request) -> httpx.Response:
        seen.append(request.method)
        return reservation(request)

    table.rows["order"] = REFUSED.copy()

    async def finish(response: httpx.Response) -> None:
        table.rows["order"] = REFUSED | {"state": "final", "answer": {"status": 201, "etag": None, "body": RESERVATION}}

    transport = http(book)
    transport.event_hooks = {"response": [finish]}
    with Client(URL, table, http=transport) as client:
        assert client.create("order", ROOM).reservation == RESERVATION
    assert (seen, table.rows["order"]["state"]) == ([], "final")


def test_a_record_may_be_saved_without_begin(tmp_path: Path) -> None:
    """A program moves its intents to another store."""
    old = Table()
    with Shop(old) as shop:
        shop.create("order", ROOM)
    stores: list[Store] = [MemoryStore(), FileStore(tmp_path)]
    for store in stores:
        store.save("order", old.rows["order"])
        assert store.find("order") == old.rows["order"]


def test_errors_and_answers_are_built_as_before() -> None:
    document: Problem = {"type": "/p", "title": "t", "status": 422, "detail": "d", "code": "c", "retry": "never"}
    for kind in (Rejected, NeedsCorrection, KeyReused, OutcomeUnknown):
        error: ReservationError = kind("why", problem=document, attempts=2)
        assert (str(error), error.code, error.problem, error.attempts, error.intent) == ("why", "c", document, 2, None)
    made: Reservation = RESERVATION
    assert Answer(made, None, True, 3).attempts == 3


class Update(Table):
    """Updates only the columns that release 0.2.0 ever changed, and returns what its driver returns."""

    def __init__(self, result: object = None) -> None:
        super().__init__()
        self._result = result

    def save(self, intent: str, record: Record) -> Any:
        self.rows[intent] = copy(record | {"created_at_ms": self.rows[intent]["created_at_ms"]})
        return self._result


@pytest.mark.parametrize("result", [1, True, [], object(), {"intent": "order", "state": "final"}])
def test_save_may_return_the_result_of_its_driver(result: object) -> None:
    with Shop(Update(result)) as shop:
        assert [shop.create("order", ROOM).attempts for _ in range(2)] == [1, 0]


def test_a_store_that_never_updates_the_time_gets_it_at_the_beginning() -> None:
    store, before = Update(), time.time()
    with Shop(store) as shop:
        shop.create("order", ROOM)
    assert store.rows["order"]["created_at_ms"] >= int(before) * 1000


def test_a_uuid_finds_its_record_in_the_other_case() -> None:
    table, intent = Table(), "8E03978E-40D5-43E8-BC93-6894A57F9324"
    with Shop(table) as shop:
        assert [shop.create(each, ROOM).attempts for each in (intent, intent.lower())] == [1, 0]
    assert list(table.rows) == [intent]


def test_a_uuid_needs_no_find() -> None:
    table, intent = Table(), "8E03978E-40D5-43E8-BC93-6894A57F9324"
    store: Any = SimpleNamespace(begin=table.begin, save=table.save)
    with Shop(store) as shop:
        assert [shop.create(intent, ROOM).attempts for _ in range(2)] == [1, 0]
