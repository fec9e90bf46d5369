"""A store for a database that has no ready one. Copy it, and adapt its SQL."""

import json
from collections.abc import Callable
from contextlib import AbstractContextManager
from typing import Any

from reservation_client import Record

TABLE = "CREATE TABLE intents (intent VARCHAR(255) PRIMARY KEY, state VARCHAR(16) NOT NULL, record TEXT NOT NULL)"


class TableStore:
    """``new_connection`` is never the connection of your order, and commits at the end of ``with``.

    Otherwise a crash could lose the key together with the order, and the next run would book again.
    The commit must also survive a power cut. With SQLite, run ``PRAGMA synchronous = EXTRA`` on each new connection.
    """

    def __init__(self, new_connection: Callable[[], AbstractContextManager[Any]]) -> None:
        self._new_connection = new_connection

    def begin(self, intent: str, record: Record) -> Record:
        with self._new_connection() as connection:
            connection.execute("INSERT INTO intents VALUES (?, ?, ?) ON CONFLICT DO NOTHING", (intent, record["state"], json.dumps(record)))
            return _stored(connection, intent) or record

    def save(self, intent: str, record: Record) -> Record | None:
        with self._new_connection() as connection:
            update = "UPDATE intents SET state = ?, record = ? WHERE intent = ? AND state <> 'final'"
            connection.execute(update, (record["state"], json.dumps(record), intent))
            stored = _stored(connection, intent)
        return stored or self.begin(intent, record)

    def find(self, intent: str) -> Record | None:
        with self._new_connection() as connection:
            return _stored(connection, intent)

    def unfinished(self) -> list[str]:
        with self._new_connection() as connection:
            return [row[0] for row in connection.execute("SELECT intent FROM intents WHERE state <> 'final'")]


def _stored(connection: Any, intent: str) -> Record | None:
    found = connection.execute("SELECT record FROM intents WHERE intent = ?", (intent,)).fetchone()
    record: Record | None = None if found is None else json.loads(found[0])
    return record
