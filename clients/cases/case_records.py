"""Cases: what the store holds, and which requests and settings the helper accepts."""

import json
import re
import shutil
import socket
import time
from pathlib import Path
from typing import Any

import proxy as p
from case import PROBLEM, Case, faults

#: What records of earlier releases lack, each with an invalid value.
LATER_MEMBERS = {"token": 1, "witness": 1, "begun_at_us": "1", "retry_until_ms": "1", "given_up": "no"}


def damaged(c: Case, content: bytes, requests: int = 0) -> None:
    c.file().write_bytes(content)
    outcome = c.call()
    c.check(outcome, "damaged", requests=requests, bookings=0)
    assert "order/1" in outcome["message"] and c.file().name in outcome["message"], outcome


@faults(p.problem(503, "outcome-pending", "same_key", 3600))
def damaged_record_is_not_sent(c: Case) -> None:
    c.check(c.call(), "unknown", requests=1, bookings=0)
    whole = c.record()
    for member in whole.keys() - LATER_MEMBERS.keys():
        damaged(c, json.dumps({name: whole[name] for name in whole if name != member}).encode(), requests=1)
    for member, value in LATER_MEMBERS.items():
        damaged(c, json.dumps(whole | {member: value}).encode(), requests=1)
    for wrong in [{"key": None}, {"key": 'a"b'}, {"intent": "order/2"}, {"state": "final"}, {"request": {"body": {}}}, {"replaced": [{}]}]:
        damaged(c, json.dumps(whole | wrong).encode(), requests=1)
    for body in [{}, {"id": "1"}, PROBLEM | {"retry": "corrected"}]:
        answer = {"status": 422 if "retry" in body else 201, "etag": None, "body": body}
        damaged(c, json.dumps(whole | {"state": "final", "answer": answer}).encode(), requests=1)
    for content in [b"", b"{}", b"null", b"\xff", json.dumps(whole).encode()[:-9], b"[" * 100_000]:
        damaged(c, content, requests=1)
    c.file().write_text(json.dumps(whole))
    c.check(c.call(), "done", requests=2)


@faults(*[p.kill_before] * 7)
def damaged_files_stop_no_other_order(c: Case) -> None:
    names = [f"order/{number}" for number in range(1, 8)]
    assert [c.call(intent=name)["result"] for name in names] == ["killed"] * 7
    _, _, changed, unwanted, cut, foreign, folder = files = [c.file(name) for name in names]
    cut_record = cut.read_bytes()
    for file, name in [(changed, names[2]), (unwanted, names[3])]:
        file.write_text(json.dumps(c.record(name) | {"key": None}))
    cut.write_bytes(cut_record[:-9])
    foreign.write_bytes(files[0].read_bytes())
    folder.unlink()
    folder.mkdir()
    damaged = [*names[2:4], str(cut), str(foreign), str(folder)]
    listed = c.call(operation="unfinished")["intents"]
    assert listed[:2] == names[:2] and sorted(listed[2:]) == sorted(damaged), listed
    outcomes = c.call(operation="resume", wanted=[names[0], names[2]])["outcomes"]
    assert outcomes.pop(str(folder)) in ("damaged", "store-failed"), outcomes
    assert outcomes == {names[0]: "done"} | dict.fromkeys(damaged[:-1], "damaged") and c.bookings() == 1, outcomes
    cut.write_bytes(cut_record)
    assert c.call(intent=names[4])["result"] == "done"


@faults()
def unwritable_store_sends_nothing(c: Case) -> None:
    (c.store / "file").write_text("no folder")
    for store in [c.store / "file", c.store / "file" / "intents"]:
        c.check(c.call(store=str(store)), "store-failed", requests=0, bookings=0)


@faults()
def intent_may_have_any_name(c: Case) -> None:
    names = ["予約" * 60, "A", "a", "../a", "a/b", "a" * 300, "x\ny"]
    outcomes = [c.call(intent=name) for name in names]
    assert len({outcome.get("id") for outcome in outcomes} - {None}) == len(names), outcomes
    digests = {c.file(name).name.split(".")[0] for name in names}
    assert {file.name.split(".")[0] for file in c.store.iterdir()} == digests and len(digests) == len(names)
    assert {file.stat().st_mode & 0o777 for file in c.store.iterdir()} == {0o600}, "others may read the records"


@faults(p.then(p.forward_only, p.problem(503, "outcome-pending", "same_key", 3600)))
def absent_and_null_are_the_same_request(c: Case) -> None:
    body = {"item_code": "ROOM", "quantity": 1, "reserved_by": c.caller}
    c.check(c.call(body=body | {"note": None}), "unknown", requests=1)
    c.check(c.call(body=body), "done", requests=2)
    c.check(c.call(body=body | {"starts_at": None, "ends_at": None}), "done", requests=2)


@faults()
def another_request_under_the_same_intent_is_not_sent(c: Case) -> None:
    c.check(c.call(), "done", requests=1)
    c.check(c.call(quantity=2), "intent-mismatch", requests=1)


@faults()
def another_reference_is_another_request(c: Case) -> None:
    c.check(c.call_with_reference("mine"), "done", requests=1)
    c.check(c.call(), "intent-mismatch", requests=1)
    assert c.call(intent="order/2")["attempts"] == 1
    assert c.call_with_reference("order/2", intent="order/2")["attempts"] == 0


@faults(p.then(p.forward_only, p.problem(503, "outcome-pending", "same_key", 3600)))
def equal_instants_are_the_same_request(c: Case) -> None:
    body = {"item_code": "ROOM", "quantity": 1, "reserved_by": c.caller}
    c.check(c.call(body=body | {"starts_at": "2030-01-02T10:00:00+09:00"}), "unknown", requests=1)
    c.check(c.call(body=body | {"starts_at": "2030-01-02T01:00:00.000Z"}), "done", requests=2)
    assert c.proxy.seen[0].body == c.proxy.seen[1].body
    c.check(c.call(body=body | {"starts_at": "2030-01-02T10:00:00Z"}), "intent-mismatch", requests=2)


@faults(p.problem(401, "unauthenticated", "corrected"), p.problem(503, "outcome-pending", "same_key", 3600), p.pass_through)
def errors_name_their_intent(c: Case) -> None:
    outcomes = [c.call(), c.call(), c.call("SOLD-OUT", intent="order/2"), c.call("SOLD-OUT", intent="order/2")]
    outcomes += [c.call(quantity=2), c.call(deadline=0)]
    names = ["needs-correction", "unknown", "rejected", "rejected", "intent-mismatch", "unknown"]
    assert [outcome["result"] for outcome in outcomes] == names, outcomes
    for outcome, intent in zip(outcomes, ["order/1"] * 2 + ["order/2"] * 2 + ["order/1"] * 2, strict=True):
        assert outcome.get("intent") == intent and intent in outcome["message"], outcome


@faults()
def missing_server_is_reported_at_once(c: Case) -> None:
    with socket.socket() as closed:  # holds the port, and nothing listens there
        closed.bind(("127.0.0.1", 0))
        url = f"http://127.0.0.1:{closed.getsockname()[1]}"
        run = c.start(base_url=f"{url}/gateway", deadline=2)
        assert run.outcome()["result"] == "unknown"
    assert f"{url}: " in run.errors and run.errors.count("trying again for up to") == 1, run.errors


@faults(*[p.respond_with(503, b"busy")] * 5000)
def zero_pauses_cause_no_busy_loop(c: Case) -> None:
    c.check(c.call(pause=0, deadline=4), "unknown", requests=range(2, 42), bookings=0)
    at = [seen.at for seen in c.proxy.seen]
    assert min(later - earlier for earlier, later in zip(at, at[1:], strict=False)) >= 0.09, at


@faults()
def settings_are_checked(c: Case) -> None:
    wrong: dict[str, Any] = {"attempt_timeout": 0, "keep_for": 0, "pause": 7200, "token": "a\nb", "base_url": "ftp://127.0.0.1"}
    for name, value in wrong.items():
        outcome = c.call(**{name: value})
        named = outcome.get("message", "").replace("attemptTimeout", "attempt_timeout").replace("keepFor", "keep_for")
        assert outcome["result"] == "invalid-setting" and name in named.replace("baseUrl", "base_url"), outcome
        assert name == "token" or re.search(rf"not \W?{re.escape(str(value))}", named), outcome
    assert list(c.store.iterdir()) == [] and c.proxy.seen == []


@faults()
def records_of_earlier_releases_are_read(c: Case) -> None:
    """The folder `records` holds what each release stored: 0.1.0 in `mendable`, 0.2.0 in `correctable`, 0.3.0 and 0.4.0 in `numbered`."""
    for folder in (Path(__file__).parent / "records").iterdir():
        shutil.copytree(folder, c.store, dirs_exist_ok=True)
        written = c.record("order-open")["created_at_ms"] / 1000
        c.proxy.server.ahead = written + 60 - time.time()
        body = {"item_code": "ROOM-101", "quantity": 1, "reserved_by": "taro", "note": "by the window"}
        final = c.call(intent="order-final", body=body)
        assert (final["result"], final["attempts"]) == ("done", 0) and final["id"] == c.record("order-final")["answer"]["body"]["id"], final
        rejected = c.call(intent="order-rejected", body=body | {"item_code": "SOLD-OUT"})
        assert (rejected["result"], rejected["attempts"]) == ("rejected", 0), rejected
        assert c.call(intent="order-open", body=body | {"quantity": 2})["result"] == "intent-mismatch"
        key = c.record("order-open")["key"]
        assert c.call(intent="order-open", body=body)["result"] == "done" and c.proxy.seen[-1].key == f'"{key}"'
        assert (b"client_reference" in c.proxy.seen[-1].body) == (folder.name == "numbered")
        assert c.call(intent="order-refused", body=body)["result"] == "done"
        for file in c.store.iterdir():
            file.unlink()
