"""Stores for intents and their keys. After a crash, the next call finds the same key there."""

import errno
import os
import re
import tempfile
import threading
import time
from hashlib import sha256
from pathlib import Path
from typing import Any, Protocol

from ._errors import DamagedRecord
from ._json import decode, encode
from ._record import Record, check

_FILE = re.compile(r"([0-9a-f]{64})(?:\.[0-9]+)?\.json")
_TEMPORARY = re.compile(r"[0-9a-f]{64}\.[^.]+\.tmp")
_LEFTOVER_AFTER = 3600.0
# What file systems without hard links respond, on Linux, macOS and Windows.
_NO_LINKS = {errno.EPERM, errno.ENOTSUP, errno.EOPNOTSUPP, errno.ENOSYS, errno.EINVAL}
# The next read may succeed, so the record is not damaged.
_PASSING = {errno.EMFILE, errno.ENFILE, errno.ENOMEM, errno.EIO}


class AnyStore(Protocol):
    """What every client needs. `Client.look_up`, `Client.unfinished` and `Client.resume` need more."""

    def begin(self, intent: str, record: Record) -> Record:
        """Adds the record unless the intent has one, in one atomic step. Returns the record that is now stored."""

    def save(self, intent: str, record: Record) -> Record | None:
        """Replaces the record unless the stored one is ``final``, in one atomic step. Returns the record that is now stored."""


class Store(AnyStore, Protocol):
    """Implement it on your own database, or use a ready one: `SqliteStore`, `PostgresStore` or `FileStore`.

    ``begin`` and ``save`` must not return before the record is committed.
    Otherwise a crash could lose the key, and a retry could book twice.

    A store may also have ``unfinished()``, which returns the intents whose record is not ``final``.
    `Client.unfinished` and `Client.resume` need it.
    """

    def find(self, intent: str) -> Record | None:
        """Returns the intent's record, or ``None`` if it has none."""


class MemoryStore:
    """Keeps intents in memory only, so a crash loses their keys.

    Use it for tests, or if nobody would repeat the operation after a crash.
    """

    def __init__(self) -> None:
        self._records: dict[str, bytes] = {}
        self._lock = threading.Lock()

    def begin(self, intent: str, record: Record) -> Record:
        with self._lock:
            found: Record = decode(self._records.setdefault(intent, encode(record)))
            return found

    def save(self, intent: str, record: Record) -> Record | None:
        with self._lock:
            stored: Record | None = decode(self._records.get(intent, b"null"))
            if stored is not None and stored["state"] == "final":
                return stored
            self._records[intent] = encode(record)
            return record

    def find(self, intent: str) -> Record | None:
        with self._lock:
            found: Record | None = decode(self._records.get(intent, b"null"))
            return found

    def unfinished(self) -> list[str]:
        with self._lock:
            return [intent for intent, content in self._records.items() if decode(content)["state"] != "final"]


class FileStore:
    """Keeps intents in files, for any number of processes on one machine.

    No file ever changes: each ``save`` adds a file, and the last one is the record. A link creates it, so it is complete, and of
    two processes only one succeeds.
    """

    def __init__(self, folder: str | os.PathLike[str]) -> None:
        self._folder = Path(folder).absolute()  # the program may change its working directory
        _create(self._folder)
        self._remove_leftovers()

    def begin(self, intent: str, record: Record) -> Record:
        return record if self._add(intent, 0, record) else self._newest(intent)[1]

    def save(self, intent: str, record: Record) -> Record | None:
        while True:
            try:
                number, stored = self._newest(intent)
            except FileNotFoundError:
                number = -1
            else:
                if stored["state"] == "final":
                    return stored
            if self._add(intent, number + 1, record):
                return record

    def find(self, intent: str) -> Record | None:
        try:
            return self._newest(intent)[1]
        except FileNotFoundError:
            return None

    def unfinished(self) -> list[str]:
        """Lists damaged records too. A file that does not name its own intent is listed by its path."""
        digests = {found[1] for file in self._folder.iterdir() if (found := _FILE.fullmatch(file.name))}
        records = [self._look(self._last(digest)[1]) for digest in digests]
        return [name for name, record in records if record is None or record["state"] != "final"]

    def _look(self, path: Path) -> tuple[str, Record | None]:
        """Returns the name of the intent, and its record unless it is damaged."""
        name = str(path)
        try:
            value = decode(path.read_bytes())
            intent = value.get("intent") if isinstance(value, dict) else None
            if isinstance(intent, str) and path.name.startswith(self._digest(intent)):
                name = intent
            return name, check(name, value)
        except (ValueError, OSError, DamagedRecord) as error:
            if isinstance(error, OSError) and error.errno in _PASSING:
                raise
            return name, None

    def _newest(self, intent: str) -> tuple[int, Record]:
        number, path = self._last(self._digest(intent))
        return number, _read(path, intent)

    def _digest(self, intent: str) -> str:
        """A digest is short enough for any file system, and safe on those that ignore upper and lower case.

        The path of a damaged file leads to that file, because `unfinished` may list it.
        """
        folder, name = os.path.split(intent)
        listed = _FILE.fullmatch(name) if folder == str(self._folder) else None
        return listed[1] if listed else sha256(intent.encode()).hexdigest()

    def _last(self, digest: str) -> tuple[int, Path]:
        number = 0
        while (later := self._folder / f"{digest}.{number + 1}.json").exists():
            number += 1
            path = later
        return number, path if number else self._folder / f"{digest}.json"

    def _add(self, intent: str, number: int, record: Record) -> bool:
        """Returns false if another process was faster."""
        digest = self._digest(intent)
        temporary = self._write(digest, record)
        try:
            os.link(temporary, self._folder / (f"{digest}.{number}.json" if number else f"{digest}.json"))
            added = True
        except FileExistsError:
            added = False
        except OSError as error:
            if error.errno not in _NO_LINKS:
                raise
            message = (
                f"the file system of {self._folder} has no hard links; choose a folder on another disk, "
                "and move these files there, because an intent without its record books again"
            )
            raise OSError(error.errno, message) from error
        finally:
            os.unlink(temporary)
        # Also needed if the record existed: its writer may have crashed before syncing the folder.
        _sync(self._folder)
        return added

    def _write(self, digest: str, record: Record) -> str:
        """Only the owner may read the file, because it holds names and notes."""
        content = encode(record)
        handle, temporary = tempfile.mkstemp(dir=self._folder, prefix=f"{digest}.", suffix=".tmp")
        try:
            with open(handle, "wb") as file:
                file.write(content)
                file.flush()
                os.fsync(handle)
        except BaseException:
            os.unlink(temporary)
            raise
        return temporary

    def _remove_leftovers(self) -> None:
        """Removes temporary files of processes that were killed while writing. Young files may still be in use."""
        for file in self._folder.iterdir():
            try:
                if _TEMPORARY.fullmatch(file.name) and time.time() - file.stat().st_mtime > _LEFTOVER_AFTER:
                    file.unlink()
            except FileNotFoundError:
                pass  # another process removed it first


def _read(path: Path, intent: str) -> Record:
    try:
        value: Any = decode(path.read_bytes())
    except FileNotFoundError:
        raise
    except (ValueError, OSError) as error:  # for instance the file of another user
        if isinstance(error, OSError) and error.errno in _PASSING:
            raise
        raise DamagedRecord(f"the record of intent {intent!r} in {path} is damaged: {error}") from error
    return check(intent, value, str(path))


def _create(folder: Path) -> None:
    """Creates missing parents too. Each new folder is durable only after its parent is synced."""
    if folder.is_dir():
        return
    _create(folder.parent)
    folder.mkdir(exist_ok=True)
    _sync(folder.parent)


def _sync(folder: Path) -> None:
    if os.name == "nt":  # Windows cannot open a folder for syncing
        return
    handle = os.open(folder, os.O_RDONLY)
    try:
        os.fsync(handle)
    finally:
        os.close(handle)
