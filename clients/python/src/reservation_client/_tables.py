"""Stores for intents in a table of SQLite or PostgreSQL. Both helpers that have them, Python and TypeScript, use the same table."""

import os
import socket
import sqlite3
import threading
from abc import ABC, abstractmethod
from collections.abc import Iterator
from contextlib import AbstractContextManager, closing, contextmanager, suppress
from typing import Any

from ._errors import DamagedRecord
from ._json import decode, encode
from ._record import Record

_LONGEST_WAIT = 30
_TABLE = """
    CREATE TABLE IF NOT EXISTS reservation_intents (
        intent TEXT PRIMARY KEY,
        state  TEXT NOT NULL,
        record TEXT NOT NULL
    )
"""
_INDEX = """
    CREATE INDEX IF NOT EXISTS reservation_intents_unfinished ON reservation_intents (intent) WHERE state <> 'final'
"""
_INSERT = "INSERT INTO reservation_intents (intent, state, record) VALUES (?, ?, ?) ON CONFLICT (intent)"
_BEGIN = f"{_INSERT} DO NOTHING"
_SAVE = f"""
    {_INSERT} DO UPDATE SET state = excluded.state, record = excluded.record
    WHERE reservation_intents.state <> 'final'
"""
_LOCK = "SELECT pg_advisory_xact_lock(hashtext('reservation_intents'))"
# Hosts such as Supabase grant each new table to these roles of their public REST API. Anybody could then read the guests.
_REST_API_ROLES = """
    SELECT DISTINCT rolname FROM pg_class, aclexplode(relacl) JOIN pg_roles ON pg_roles.oid = grantee
    WHERE pg_class.oid = 'reservation_intents'::regclass AND rolname IN ('anon', 'authenticated') AND grantee <> relowner
"""
_WAIT_FOR_STANDBY = """
    SELECT set_config('synchronous_commit', 'on', true) WHERE current_setting('synchronous_commit') IN ('off', 'local')
"""


class _TableStore(ABC):
    """``?`` stands for a parameter. Each method is one transaction of its own, so it never waits for the caller's commit."""

    @abstractmethod
    def _transaction(self) -> AbstractContextManager[Any]:
        """Opens a connection whose transaction is committed at the end of the ``with`` block."""

    @abstractmethod
    def _run(self, connection: Any, statement: str, *values: str) -> Any:
        """Returns the cursor. A write reads its ``rowcount``, because SQLite has no ``RETURNING`` before 3.35."""

    def begin(self, intent: str, record: Record) -> Record:
        with self._transaction() as connection:
            added = self._run(connection, _BEGIN, intent, record["state"], encode(record).decode()).rowcount
            return record if added else self._read(connection, intent)

    def save(self, intent: str, record: Record) -> Record:
        with self._transaction() as connection:
            saved = self._run(connection, _SAVE, intent, record["state"], encode(record).decode()).rowcount
            return record if saved else self._read(connection, intent)

    def find(self, intent: str) -> Record | None:
        with self._transaction() as connection:
            try:
                return self._read(connection, intent)
            except LookupError:
                return None

    def unfinished(self) -> list[str]:
        with self._transaction() as connection:
            return [row[0] for row in self._run(connection, "SELECT intent FROM reservation_intents WHERE state <> 'final'")]

    def _read(self, connection: Any, intent: str) -> Record:
        found = self._run(connection, "SELECT record FROM reservation_intents WHERE intent = ?", intent).fetchall()
        if not found:
            raise LookupError(f"the record of intent {intent!r} was deleted")
        try:
            record: Record = decode(found[0][0].encode())
        except ValueError as error:
            raise DamagedRecord(f"the record of intent {intent!r} in the table reservation_intents is damaged: {error}") from error
        return record


class SqliteStore(_TableStore):
    """Keeps intents in the table ``reservation_intents`` of an SQLite file. Give it a file of its own.

    In the file of your orders, the store would wait for your open cursors and transactions.
    If your program opens that file with another copy of SQLite, the two break each other's locks, and keys get lost.
    """

    def __init__(self, path: str | os.PathLike[str]) -> None:
        if str(path) in ("", ":memory:"):
            raise ValueError("path must name a file; MemoryStore keeps intents in memory")
        self._path = os.path.abspath(path)  # the program may change its working directory
        with self._transaction() as connection:
            connection.execute(_TABLE)
            connection.execute(_INDEX)

    @contextmanager
    def _transaction(self) -> Iterator[sqlite3.Connection]:
        # Only the owner may read a new file, because it holds names and notes. An existing file is never opened here, because closing
        # it would release the locks of this process. SQLite reports any other obstacle.
        with suppress(OSError):
            os.close(os.open(os.path.realpath(self._path), os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600))
        # A new connection takes a fraction of the time of a commit, and is safe in any thread and after a fork.
        with closing(sqlite3.connect(self._path, timeout=_LONGEST_WAIT, isolation_level=None)) as connection:
            # SQLite commits by deleting its rollback journal. FULL does not sync that, so a power cut could lose the key.
            connection.execute("PRAGMA synchronous = EXTRA")
            try:
                connection.execute("BEGIN IMMEDIATE")
            except sqlite3.OperationalError as error:
                error.add_note("Commit your own transaction before you call the client: SQLite has one writer.")
                raise
            yield connection
            connection.execute("COMMIT")

    def _run(self, connection: sqlite3.Connection, statement: str, *values: str) -> sqlite3.Cursor:
        return connection.execute(statement, values)


class PostgresStore(_TableStore):
    """Keeps intents in the table ``reservation_intents`` of a PostgreSQL database. Install ``reservation-client[postgres]``.

    :param conninfo: a URL or connection string of libpq.
    """

    def __init__(self, conninfo: str) -> None:
        self._conninfo = conninfo
        # One pool per process. A child keeps the pool of its parent untouched, because both have the same sockets.
        self._pools: dict[int, Any] = {}
        with self._transaction() as connection:
            # Not even `IF NOT EXISTS` is allowed to a role that may not create tables.
            if self._run(connection, "SELECT to_regclass('reservation_intents')").fetchone()[0] is None:
                connection.execute(_LOCK)
                connection.execute(_TABLE)
                connection.execute(_INDEX)
            for (role,) in connection.execute(_REST_API_ROLES).fetchall():
                connection.execute(_LOCK)  # one of two concurrent revokes would fail
                connection.execute(f"REVOKE ALL ON reservation_intents FROM {role} CASCADE")

    def close(self) -> None:
        self._pool().close()

    def _pool(self) -> Any:
        from psycopg_pool import ConnectionPool

        def check(connection: Any) -> None:
            with _time_limit(connection):
                ConnectionPool.check_connection(connection)

        if os.getpid() not in self._pools:
            options = {"prepare_threshold": None}  # PgBouncer may give each transaction another session
            pool = ConnectionPool(self._conninfo, min_size=1, max_size=4, open=False, check=check, kwargs=options)
            self._pools.setdefault(os.getpid(), pool)
        return self._pools[os.getpid()]

    @contextmanager
    def _transaction(self) -> Iterator[Any]:
        pool = self._pool()
        pool.open()
        with pool.connection() as connection, _time_limit(connection):
            # The defaults of a database may be weaker: a crash or a failover undoes a commit, or reads miss a concurrent `begin`.
            connection.execute("SET TRANSACTION ISOLATION LEVEL READ COMMITTED")
            connection.execute(_WAIT_FOR_STANDBY)
            # If the network drops the connection, the database must let go of the row, too.
            connection.execute(f"SET LOCAL idle_in_transaction_session_timeout = '{_LONGEST_WAIT}s'")
            yield connection
            connection.commit()

    def _run(self, connection: Any, statement: str, *values: str) -> Any:
        return connection.execute(statement.replace("?", "%s"), values)


@contextmanager
def _time_limit(connection: Any) -> Iterator[None]:
    """Breaks the connection when the time is up. psycopg would wait forever for a reply that the network has dropped."""

    def shut_down() -> None:
        with suppress(OSError):  # it has broken already
            copy.shutdown(socket.SHUT_RDWR)

    with socket.socket(fileno=socket.dup(connection.fileno())) as copy:
        timer = threading.Timer(_LONGEST_WAIT, shut_down)
        timer.daemon = True
        timer.start()
        try:
            yield
        finally:
            timer.cancel()
            timer.join()
