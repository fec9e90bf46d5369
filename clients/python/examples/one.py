"""Reads one operation as JSON from standard input, runs it and prints its outcome as JSON. ../../cases uses it."""

import json
import sys
from typing import Any

from reservation_client import (
    Answer,
    Client,
    DamagedRecord,
    FileStore,
    IntentMismatch,
    KeyReused,
    NeedsCorrection,
    OutcomeUnknown,
    Rejected,
    ReservationError,
)

RESULTS: dict[type[ReservationError], str] = {
    Rejected: "rejected",
    NeedsCorrection: "needs-correction",
    KeyReused: "key-reused",
    OutcomeUnknown: "unknown",
    IntentMismatch: "intent-mismatch",
    DamagedRecord: "damaged",
}
MEMBERS = ["intent", "code", "attempts", "fields", "reason", "reason_text", "reservation_id", "where"]


def main() -> None:
    try:
        print(json.dumps(outcome(json.load(sys.stdin))))
    except ReservationError as error:
        known = {name: getattr(error, name) for name in MEMBERS}
        print(json.dumps({"result": RESULTS[type(error)], "message": str(error)} | known))
    except InvalidSetting as error:
        print(json.dumps({"result": "invalid-setting", "message": str(error)}))
    except OSError as error:
        print(json.dumps({"result": "store-failed", "message": str(error)}))


class InvalidSetting(Exception):
    pass


def create_client(task: dict[str, Any]) -> Client:
    store = None if task["operation"] in ("ensure", "hand-over", "cancel-order") else FileStore(task["store"])
    try:
        return Client(
            task["base_url"],
            store,
            token=task.get("token"),
            deadline=task["deadline"],
            attempt_timeout=task["attempt_timeout"],
            pause=task["pause"],
            keep_for=task.get("keep_for", 72000),
        )
    except ValueError as error:
        raise InvalidSetting(str(error)) from error


def outcome(task: dict[str, Any]) -> dict[str, Any]:
    with create_client(task) as client:
        if "earlier" in task:
            client.create(task["earlier"], task["body"])
        match task["operation"]:
            case "ensure":
                answer = client.ensure(task["intent"], task["body"])
            case "hand-over":
                answer = client.hand_over(task["intent"], task["body"], retry_for=task.get("retry_for"))
            case "cancel-order":
                client.cancel_order(task["intent"])
                return {"result": "done"}
            case "get-booking":
                return {"result": "done", "booking": client.get_booking(task["id"])}
            case "get":
                answer = client.get(task["id"])
            case "create":
                answer = client.create(task["intent"], task["body"], respond_async=task.get("respond_async", False))
            case "change":
                answer = client.change(task["intent"], task["id"], task["body"], if_match=task["if_match"])
            case "hand-over-change":
                limit = task.get("retry_for")
                changed = client.hand_over_change(task["intent"], task["id"], task["body"], if_match=task["if_match"], retry_for=limit)
                if changed is None:
                    return {"result": "nothing"}
                answer = changed
            case "look-up":
                found = client.look_up(task["intent"])
                if found is None:
                    return {"result": "nothing"}
                answer = found
            case "unfinished":
                return {"result": "done", "intents": client.unfinished()}
            case "resume":
                resumed = client.resume(lambda intent: intent in task["wanted"])
                outcomes = {intent: "done" if isinstance(found, Answer) else RESULTS[type(found)] for intent, found in resumed}
                return {"result": "done", "outcomes": outcomes}
            case _:
                client.cancel(task["id"])
                return {"result": "done"}
    reservation = answer.reservation
    return {
        "result": "done",
        "id": reservation["id"],
        "status": reservation["status"],
        "quantity": reservation["quantity"],
        "contact": reservation.get("contact"),
        "metadata": reservation.get("metadata"),
        "etag": answer.etag,
        "replayed": answer.replayed,
        "attempts": answer.attempts,
    }


if __name__ == "__main__":
    main()
