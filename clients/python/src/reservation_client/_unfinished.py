"""Which intents `resume` continues, and in which order."""

import math
import time

from ._record import Record, SavedRequest, is_same, is_unsent

_last_us = 0


def next_time_us() -> int:
    """Our wall clock, but always later than for the last intent. The server's has only seconds, and may be out of reach."""
    global _last_us
    _last_us = max(time.time_ns() // 1000, _last_us + 1)
    return _last_us


def oldest_first(records: dict[str, Record | None]) -> list[str]:
    """Leaves out the intents that were given up. ``None`` stands for a record that cannot be read, which comes last."""

    def age(intent: str) -> tuple[float, float]:
        record = records[intent]
        return (math.inf, 0) if record is None else (record.get("begun_at_us", 0), record["created_at_ms"] or math.inf)

    return sorted((intent for intent, record in records.items() if record is None or not is_given_up(record)), key=age)


def is_given_up(record: Record) -> bool:
    """Releases up to 0.19.0 keep the mark when they send the request again."""
    return record["state"] == "correctable" and record.get("given_up", False)


def renewed(record: Record, given: SavedRequest, until_ms: int | None) -> Record:
    """A change as `resume` must find it after another call of the program, even if that call never reaches the server."""
    if record["method"] != "PATCH" or record["state"] == "final":
        return record
    if record["state"] == "open":
        # As at the server, a call can only shorten a limit that still runs.
        stored, until = record.get("retry_until_ms") or math.inf, until_ms or math.inf
        return record | {"retry_until_ms": until_ms} if until < stored or stored <= time.time() * 1000 < until else record
    if not is_same(record["intent"], record["request"], given):
        record = record | {"request": given, "replaced": record["replaced"] + ([] if is_unsent(record) else [record["request"]])}
    if record.get("given_up") or record.get("retry_until_ms") != until_ms:
        record = record | {"retry_until_ms": until_ms, "given_up": False}
    return record
