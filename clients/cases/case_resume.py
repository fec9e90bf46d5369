"""Cases: which changes `resume` continues, and in which order."""

import json
import time
from pathlib import Path
from typing import Any

import proxy as p
from case import Case, faults
from helpers import LANGUAGES

TIME, NOTE = {"starts_at": "2031-05-02T15:00:00+09:00"}, {"note": "by the window"}
BUSY = p.problem(409, "reservation-busy", "same_key", 0)
#: The pause does not fit the deadline, so the call ends at once.
LONG_OUTAGE = p.problem(503, "storage-unavailable", "same_key", 3000)


def change_of(made: dict[str, Any]) -> dict[str, Any]:
    return {"operation": "change", "intent": "change/1", "id": made["id"], "if_match": made["etag"], "body": {"quantity": 5}}


def edited(change: dict[str, Any], **members: Any) -> dict[str, Any]:
    return change | members


def unfinished(c: Case) -> list[str]:
    return list(c.call(operation="unfinished")["intents"])


def patches(c: Case) -> list[Any]:
    return [json.loads(seen.body) for seen in c.proxy.seen if seen.method == "PATCH"]


@faults()
def resume_sends_the_oldest_change_first(c: Case) -> None:
    """Nothing was sent, so the server's time cannot order them. Neither do the names, their digests or the languages."""
    change = change_of(c.call())
    bodies = {"time": TIME, "note": NOTE, "two": {"quantity": 2}, "one": {"quantity": 1}}
    for (intent, body), language in zip(bodies.items(), [c.language, *LANGUAGES], strict=True):
        assert c.call(**edited(change, intent=intent, body=body), language=language, deadline=0)["result"] == "unknown"
    assert unfinished(c) == list(bodies)
    outcomes = c.call(operation="resume", wanted=list(bodies))["outcomes"]
    assert outcomes == dict.fromkeys(bodies, "needs-correction") | {"time": "done"}, outcomes
    assert (patches(c), unfinished(c)) == (list(bodies.values()), [])


@faults(p.pass_through, p.pass_through, BUSY, p.pass_through, p.kill_before)
def resume_skips_a_change_that_got_409_and_412_until_it_is_corrected(c: Case) -> None:
    change = change_of(c.call())
    other = c.call(**edited(change, intent="note", body=NOTE))
    stale = c.call(**change)
    assert (stale["code"], stale["attempts"], unfinished(c)) == ("version-stale", 2, []), stale
    assert c.call(operation="resume", wanted=["change/1"])["outcomes"] == {}
    assert c.call(**edited(change, if_match=other["etag"]))["result"] == "killed"
    assert c.call(operation="resume", wanted=["change/1"])["outcomes"] == {"change/1": "done"}
    assert c.call(operation="get", id=change["id"])["quantity"] == 5


@faults(p.pass_through, p.pass_through, p.problem(401, "unauthenticated", "corrected"))
def resume_continues_a_corrected_change_whose_token_was_refused(c: Case) -> None:
    change = change_of(c.call())
    assert c.call(**edited(change, if_match='"0"'))["code"] == "version-stale"
    assert c.call(**change)["code"] == "unauthenticated"
    assert unfinished(c) == ["change/1"]


@faults(p.pass_through, p.kill_before)
def resume_continues_a_change_that_0_19_0_corrected_after_its_412(c: Case) -> None:
    """That release keeps the fields that it does not know."""
    assert c.call(**change_of(c.call()))["result"] == "killed"
    c.file("change/1").write_text(json.dumps(c.record("change/1") | {"given_up": True}))
    assert unfinished(c) == ["change/1"]


@faults()
def resume_continues_the_changes_that_0_19_0_stored(c: Case) -> None:
    """`stale` got 412, `time` and `note` got no response, and `amount` was never sent."""
    change = change_of(c.call())
    for file in (Path(__file__).parent / "changes-0.19.0").iterdir():
        record = json.loads(file.read_text()) | {"path": f"/reservations/{change['id']}"}
        if record["intent"] != "stale":
            record["request"]["if_match"] = change["if_match"]
        (c.store / file.name).write_text(json.dumps(record))
    c.proxy.server.ahead = c.record("note")["created_at_ms"] / 1000 + 60 - time.time()
    assert c.call(**change, deadline=0)["result"] == "unknown"
    intents = ["stale", "time", "note", "amount", "change/1"]
    assert unfinished(c) == intents
    outcomes = c.call(operation="resume", wanted=intents)["outcomes"]
    assert outcomes == dict.fromkeys(intents, "needs-correction") | {"time": "done"}, outcomes
    assert [seen.key for seen in c.proxy.seen[1:]] == [f'"{c.record(intent)["key"]}"' for intent in intents]
    assert unfinished(c) == []


@faults(p.pass_through, p.pass_through, LONG_OUTAGE)
def resume_holds_a_change_back_while_an_earlier_one_is_open(c: Case) -> None:
    """Only `note` could make the ETag of `time` stale."""
    change, other = change_of(c.call()), change_of(c.call(intent="order/2"))
    changes = {
        "time": edited(change, body=TIME),
        "note": edited(change, body=NOTE),
        "stale": edited(change, if_match='"0"'),
        "other": other,
    }
    for intent, each in changes.items():
        assert c.call(**edited(each, intent=intent), deadline=0)["result"] == "unknown"
    outcomes = c.call(operation="resume", wanted=list(changes))["outcomes"]
    assert outcomes == {"time": "unknown", "note": "unknown", "stale": "needs-correction", "other": "done"}, outcomes
    assert (NOTE in patches(c), unfinished(c)) == (False, ["time", "note"])
    assert c.call(operation="resume", wanted=list(changes))["outcomes"] == {"time": "done", "note": "needs-correction"}


@faults()
def resume_continues_a_correction_that_was_made_in_an_outage(c: Case) -> None:
    change = change_of(c.call())
    assert c.call(**edited(change, if_match='"0"'))["code"] == "version-stale"
    c.proxy.server.question_faults = [LONG_OUTAGE]
    assert c.call(**change)["result"] == "unknown"
    assert c.call(operation="resume", wanted=["change/1"])["outcomes"] == {"change/1": "done"}
    assert c.call(operation="get", id=change["id"])["quantity"] == 5


def meanwhile(c: Case, *changes: dict[str, Any]) -> p.Fault:
    """Delays the server's response until another process has handed these changes over."""

    def fault(x: p.Exchange) -> None:
        response = x.forward()
        for change in changes:
            c.call(**edited(change, operation="hand-over-change"))
        x.respond(*response)

    return fault


@faults()
def resume_continues_a_correction_that_overtook_a_412(c: Case) -> None:
    change = change_of(c.call())
    stale = edited(change, if_match='"0"')
    c.proxy.server.faults = [meanwhile(c, stale, change)]
    assert c.call(**stale, attempt_timeout=60, deadline=60)["code"] == "version-stale"
    assert c.call(operation="resume", wanted=["change/1"])["outcomes"] == {"change/1": "done"}
