"""Tests of the stores, and of the checks that every record passes when it is read."""

import errno
import json
import os
import select
import socket
import sqlite3
import threading
import time
import uuid
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager, suppress
from importlib import import_module
from pathlib import Path
from typing import Any

import psycopg
import pytest
from server import NO_SERVER, RESERVATION

from reservation_client import (
    Client,
    DamagedRecord,
    FileStore,
    MemoryStore,
    NewReservation,
    OutcomeUnknown,
    PostgresStore,
    Record,
    SqliteStore,
    Store,
    _tables,
)

ROOM = NewReservation(item_code="ROOM", quantity=1, reserved_by="taro")


def record(intent: str, key: str) -> Record:
    return Record(
        intent=intent,
        key=key,
        created_at_ms=1,
        method="POST",
        path="/reservations",
        request={"if_match": None, "body": {}},
        replaced=[],
        state="open",
        answer=None,
    )


def final(open_: Record) -> Record:
    return open_ | {"state": "final", "answer": {"status": 201, "etag": None, "body": RESERVATION}}


def create(store: Store) -> None:
    with Client(NO_SERVER, store, deadline=0.1) as client:
        client.create("order-1", ROOM)


ReadyStore = FileStore | MemoryStore | SqliteStore | PostgresStore


def store_of_the_example(database: Path, monkeypatch: pytest.MonkeyPatch) -> ReadyStore:
    monkeypatch.syspath_prepend(Path(__file__).parents[1] / "examples")
    example = import_module("table_store")
    with sqlite3.connect(database) as connection:
        connection.execute(example.TABLE)
    store: ReadyStore = example.TableStore(lambda: sqlite3.connect(database, timeout=30))
    return store


@pytest.fixture(params=["file", "memory", "sqlite", "example", "postgres"])
def store(request: pytest.FixtureRequest, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[ReadyStore]:
    match request.param:
        case "file":
            yield FileStore(tmp_path / "new" / "intents")
        case "memory":
            yield MemoryStore()
        case "sqlite":
            yield SqliteStore(tmp_path / "shop.db")
        case "example":
            yield store_of_the_example(tmp_path / "shop.db", monkeypatch)
        case _:
            with new_database() as url, closing(PostgresStore(url)) as store:
                yield store


@contextmanager
def new_database() -> Iterator[str]:
    """`.ci/with-postgres` starts the server."""
    server = os.environ.get("TEST_DATABASE_URL")
    if server is None:
        pytest.skip("TEST_DATABASE_URL is not set")
    name = f"intents_{uuid.uuid4().hex}"
    with psycopg.connect(server, autocommit=True) as connection:
        connection.execute(f"CREATE DATABASE {name}")
        yield psycopg.conninfo.make_conninfo(server, dbname=name)
        connection.execute(f"DROP DATABASE {name} WITH (FORCE)")


@pytest.mark.parametrize("intent", ["a/../b", "a", "A", "予約" * 100, ""])
def test_begin_keeps_the_first_record(store: Store, intent: str) -> None:
    store.begin("another", record("another", "0"))
    assert store.begin(intent, record(intent, "1")) == record(intent, "1")
    assert store.begin(intent, record(intent, "2")) == record(intent, "1")


def test_save_replaces_the_record(store: Store) -> None:
    store.begin("a", record("a", "1"))
    store.save("a", record("a", "2"))
    assert store.begin("a", record("a", "3")) == record("a", "2")


def test_nothing_replaces_a_final_record(store: ReadyStore) -> None:
    """Of many writers, one is the first with a final record. All of them then get this one."""
    store.begin("a", record("a", "1"))

    def write(number: int) -> Record | None:
        return store.save("a", final(record("a", str(number))) if number % 2 else record("a", str(number)))

    with ThreadPoolExecutor(8) as pool:
        list(pool.map(write, range(32)))
    [stored] = {json.dumps(store.save("a", record("a", "late"))) for _ in range(2)}
    assert json.loads(stored)["state"] == "final" and store.find("a") == json.loads(stored)


def test_unfinished_intents_are_listed(store: ReadyStore) -> None:
    for intent in ("a", "b", "c"):
        store.begin(intent, record(intent, "1"))
    store.save("b", final(record("b", "1")))
    store.save("c", record("c", "1") | {"state": "correctable"})
    assert sorted(store.unfinished()) == ["a", "c"] and store.find("d") is None


def test_the_working_directory_may_change(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    stores: list[Store] = [FileStore("intents"), SqliteStore("shop.db")]
    for store in stores:
        store.begin("a", record("a", "1"))
    monkeypatch.chdir("/")
    assert [store.begin("a", record("a", "2"))["key"] for store in stores] == ["1", "1"]


def test_a_folder_without_links_is_named(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    def link(source: object, target: object) -> None:
        raise PermissionError(errno.EPERM, "Operation not permitted")

    monkeypatch.setattr(os, "link", link)
    with pytest.raises(OSError, match=f"{tmp_path} has no hard links"):
        FileStore(tmp_path).begin("a", record("a", "1"))
    assert list(tmp_path.iterdir()) == []


def test_begin_is_committed_whatever_the_callers_transaction_does() -> None:
    with new_database() as url, closing(PostgresStore(url)) as store, psycopg.connect(url) as order:
        order.execute("CREATE TABLE orders (number TEXT)")
        order.commit()
        order.execute("INSERT INTO orders VALUES ('a')")
        store.begin("a", record("a", "1"))
        order.rollback()
        assert store.begin("a", record("a", "2"))["key"] == "1"


def test_a_role_without_the_right_to_create_tables_may_use_the_table() -> None:
    with new_database() as url, psycopg.connect(url, autocommit=True) as owner:
        PostgresStore(url).close()
        owner.execute("CREATE ROLE clerk LOGIN")
        try:
            owner.execute("GRANT SELECT, INSERT, UPDATE ON reservation_intents TO clerk")
            owner.execute("REVOKE CREATE ON SCHEMA public FROM PUBLIC")
            with closing(PostgresStore(psycopg.conninfo.make_conninfo(url, user="clerk"))) as store:
                assert store.begin("a", record("a", "1"))["key"] == "1"
        finally:
            owner.execute("DROP OWNED BY clerk")
            owner.execute("DROP ROLE clerk")


@pytest.mark.parametrize("exists", [False, True])
def test_the_roles_of_a_hosts_rest_api_cannot_read_the_guests(exists: bool) -> None:
    with new_database() as url, psycopg.connect(url, autocommit=True) as owner:
        for role in "anon", "authenticated":
            # Roles belong to the server, which other tests share.
            with suppress(psycopg.errors.DuplicateObject, psycopg.errors.UniqueViolation):
                owner.execute(f"CREATE ROLE {role}")
        owner.execute("ALTER DEFAULT PRIVILEGES GRANT ALL ON TABLES TO anon, authenticated, pg_monitor")
        if exists:
            owner.execute(_tables._TABLE)
        with ThreadPoolExecutor(8) as pool:
            list(pool.map(lambda _: PostgresStore(url).close(), range(8)))
        may_use = "SELECT has_table_privilege(%s, 'reservation_intents', 'SELECT, INSERT, UPDATE, DELETE, TRUNCATE')"
        for role, expected in ("anon", False), ("authenticated", False), ("pg_monitor", True):
            assert owner.execute(may_use, [role]).fetchone() == (expected,), role


@pytest.mark.parametrize(("default", "used"), [("off", "on"), ("local", "on"), ("remote_apply", "remote_apply")])
def test_a_commit_waits_for_the_disk_and_the_standby(default: str, used: str) -> None:
    with new_database() as url, psycopg.connect(url, autocommit=True) as observer:
        with closing(PostgresStore(psycopg.conninfo.make_conninfo(url, options=f"-c synchronous_commit={default}"))) as store:
            observer.execute("ALTER TABLE reservation_intents ADD used TEXT DEFAULT current_setting('synchronous_commit')")
            store.begin("a", record("a", "1"))
        assert observer.execute("SELECT used FROM reservation_intents").fetchall() == [(used,)]


# Python warns because the pool has threads. The child uses none of them.
@pytest.mark.filterwarnings("ignore:.*fork:DeprecationWarning")
def test_a_forked_process_has_connections_of_its_own() -> None:
    with new_database() as url, closing(PostgresStore(url)) as store, psycopg.connect(url, autocommit=True) as observer:
        observer.execute("ALTER TABLE reservation_intents ADD session INTEGER DEFAULT pg_backend_pid()")
        before = set(observer.execute("SELECT pid FROM pg_stat_activity"))
        if (child := os.fork()) == 0:
            try:
                store.begin("a", record("a", "1"))
            finally:
                os._exit(0)
        os.waitpid(child, 0)
        assert before.isdisjoint(observer.execute("SELECT session FROM reservation_intents"))
        assert store.find("a") == record("a", "1")


def test_a_connection_that_the_network_dropped_is_given_up(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(_tables, "_LONGEST_WAIT", 3, raising=False)
    dropped = threading.Event()

    def relay(near: socket.socket, far: socket.socket) -> None:
        with near, far:
            while data := (ready := select.select([near, far], [], [])[0][0]).recv(65536):
                if b"INSERT" in data:
                    dropped.set()
                if not dropped.is_set():
                    (far if ready is near else near).sendall(data)

    def accept(port: int) -> None:
        with suppress(OSError):
            while near := listener.accept()[0]:
                threading.Thread(target=relay, args=(near, socket.create_connection(("127.0.0.1", port))), daemon=True).start()

    with new_database() as url, socket.create_server(("127.0.0.1", 0)) as listener:
        threading.Thread(target=accept, args=(int(str(psycopg.conninfo.conninfo_to_dict(url)["port"])),), daemon=True).start()
        near = psycopg.conninfo.make_conninfo(url, port=listener.getsockname()[1], sslmode="disable")
        with closing(PostgresStore(near)) as store:
            with pytest.raises(psycopg.OperationalError):
                store.begin("a", record("a", "1"))
            dropped.clear()
            assert store.find("a") is None


def test_one_of_many_concurrent_begins_wins(store: Store) -> None:
    with ThreadPoolExecutor(16) as pool:
        found = list(pool.map(lambda number: store.begin("a", record("a", str(number)))["key"], range(64)))
    assert len(set(found)) == 1


def test_old_half_written_files_are_removed(tmp_path: Path) -> None:
    FileStore(tmp_path).begin("x", record("x", "1"))
    [stored] = tmp_path.iterdir()
    old, young, foreign = stored.with_suffix(".old.tmp"), stored.with_suffix(".young.tmp"), tmp_path / "report.tmp"
    for file in (old, young, foreign):
        file.write_text('{"key": "ha')
    for file in (old, foreign):
        os.utime(file, (time.time() - 7200, time.time() - 7200))
    assert FileStore(tmp_path).begin("x", record("x", "2"))["key"] == "1"
    assert (old.exists(), young.exists(), foreign.exists()) == (False, True, True)


class FixedStore(MemoryStore):
    """Returns the same record, whatever the caller begins."""

    def __init__(self, found: Any) -> None:
        super().__init__()
        self._found = found

    def begin(self, intent: str, record: Record) -> Record:
        found: Record = self._found
        return found


@pytest.mark.parametrize(
    ("wrong", "named"),
    [
        ({"intent": "order-2"}, "intent"),
        ({"key": None}, "key"),
        ({"key": 'a"b'}, "key"),
        ({"created_at_ms": "1"}, "created_at_ms"),
        ({"created_at_ms": 1e400}, "created_at_ms"),
        ({"request": {"body": {}}}, "request"),
        ({"replaced": [{}]}, "replaced"),
        ({"state": "begun"}, "state"),
        ({"state": "final"}, "answer"),
        ({"state": "final", "answer": {"status": 201, "etag": None, "body": {"id": "1"}}}, "answer"),
        ({"state": "final", "answer": {"status": 422, "etag": None, "body": {}}}, "answer"),
    ],
)
def test_the_error_names_the_damaged_member(wrong: dict[str, Any], named: str) -> None:
    with pytest.raises(DamagedRecord, match=f"intent 'order-1' in the store is damaged: its member {named} is"):
        create(FixedStore(record("order-1", "1") | wrong))


@pytest.mark.parametrize("found", [None, [], {}, "order-1"])
def test_anything_but_a_record_is_damaged(found: Any) -> None:
    with pytest.raises(DamagedRecord, match="order-1"):
        create(FixedStore(found))


@pytest.mark.parametrize("content", [b"", b'{"intent": "order-1"', b"\xff", b"[" * 100_000, b"{}"])
def test_the_error_names_the_damaged_file(tmp_path: Path, content: bytes) -> None:
    FileStore(tmp_path).begin("order-1", record("order-1", "1"))
    [file] = tmp_path.iterdir()
    file.write_bytes(content)
    with pytest.raises(DamagedRecord) as raised:
        create(FileStore(tmp_path))
    assert "order-1" in str(raised.value) and str(file) in str(raised.value)


def test_a_damaged_row_stops_no_other_order(tmp_path: Path) -> None:
    store = SqliteStore(tmp_path / "shop.db")
    for intent in ("order-1", "order-2", "order-3"):
        store.begin(intent, record(intent, "1"))
    with closing(sqlite3.connect(tmp_path / "shop.db")) as table, table:
        table.execute("UPDATE reservation_intents SET record = '{' WHERE intent < 'order-3'")
    with Client(NO_SERVER, store, deadline=0) as client:
        outcomes = {intent: type(outcome) for intent, outcome in client.resume(lambda intent: intent != "order-2")}
    assert outcomes == {"order-1": DamagedRecord, "order-2": DamagedRecord, "order-3": OutcomeUnknown}


def test_a_file_with_another_intents_record_is_damaged(tmp_path: Path) -> None:
    FileStore(tmp_path).begin("order-1", record("order-1", "1"))
    [file] = tmp_path.iterdir()
    file.write_text(json.dumps(record("order-2", "1")))
    with pytest.raises(DamagedRecord, match="intent"):
        create(FileStore(tmp_path))


def test_the_table_of_release_0_3_0_is_read(tmp_path: Path) -> None:
    with closing(sqlite3.connect(tmp_path / "shop.db")) as connection:
        connection.executescript((Path(__file__).parents[2] / "cases/intents-0.3.0.sql").read_text())
    with Client(NO_SERVER, SqliteStore(tmp_path / "shop.db"), deadline=0) as client:
        assert client.create("order-final", ROOM | {"item_code": "ROOM-101", "note": "by the window"}).reservation["status"] == "confirmed"
        outcomes = {intent: type(outcome) for intent, outcome in client.resume(lambda _: True)}
    assert outcomes == {"order-open": OutcomeUnknown, "order-refused": OutcomeUnknown}


@pytest.mark.parametrize("journal_mode", ["delete", "wal"])
def test_sqlite_syncs_each_commit_and_keeps_the_journal_mode(tmp_path: Path, journal_mode: str) -> None:
    with closing(sqlite3.connect(tmp_path / "shop.db")) as connection:
        connection.execute(f"PRAGMA journal_mode = {journal_mode}")
    with SqliteStore(tmp_path / "shop.db")._transaction() as connection:
        assert connection.execute("PRAGMA journal_mode").fetchone() == (journal_mode,)
        assert connection.execute("PRAGMA synchronous").fetchone() == (3,)  # EXTRA


def test_only_the_owner_may_read_a_new_sqlite_file(tmp_path: Path) -> None:
    (tmp_path / "link.db").symlink_to("linked.db")
    (tmp_path / "old.db").touch()
    (tmp_path / "old.db").chmod(0o640)
    umask = os.umask(0o022)
    try:
        for name in ["new.db", "link.db", "old.db"]:
            SqliteStore(tmp_path / name).begin("order-1", record("order-1", "1"))
    finally:
        os.umask(umask)
    assert [(tmp_path / name).stat().st_mode & 0o777 for name in ["new.db", "linked.db", "old.db"]] == [0o600, 0o600, 0o640]


def test_no_write_uses_returning_which_sqlite_3_34_lacks(tmp_path: Path) -> None:
    statements: list[str] = []

    class TracedStore(SqliteStore):
        @contextmanager
        def _transaction(self) -> Iterator[sqlite3.Connection]:
            with super()._transaction() as connection:
                connection.set_trace_callback(statements.append)
                yield connection

    store = TracedStore(tmp_path / "shop.db")
    store.save("order-1", final(store.begin("order-1", record("order-1", "1"))))
    assert ["RETURNING" in statement for statement in statements if "INSERT" in statement] == [False, False]
