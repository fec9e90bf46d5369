"""Cases: handing a change over, so that the server makes it in the background."""

import json
import math
import time
from typing import Any

import proxy as p
from case import Case, faults
from case_hand_over import NOT_ACCEPTED
from case_resume import LONG_OUTAGE, NOTE, change_of, edited, meanwhile, patches, unfinished
from outage import DOWN, behind_a_proxy, until


def hand_over_of(made: dict[str, Any]) -> dict[str, Any]:
    return change_of(made) | {"operation": "hand-over-change"}


def outcome_of(c: Case, change: dict[str, Any], **more: Any) -> dict[str, Any]:
    return until(lambda: {} if (outcome := c.call(**change, **more))["result"] == "nothing" else outcome)


def limit(seen: p.Seen) -> int:
    return int((seen.prefer or "").removeprefix("respond-async, retry-for="))


def let_the_limit_pass(c: Case) -> None:
    record = c.record("change/1")
    c.file("change/1").write_text(json.dumps(record | {"retry_until_ms": record["retry_until_ms"] - 600_000}))


@faults()
def hand_over_change_returns_in_an_outage(c: Case) -> None:
    with behind_a_proxy(c.service) as (service, system):
        there: dict[str, Any] = {"base_url": service.url, "token": None}
        change, late = (hand_over_of(c.call(intent=intent, **there)) | there for intent in ("order/1", "order/2"))
        late["intent"] = "late"
        system.otherwise = DOWN
        assert [c.call(**each)["result"] for each in (change, change, late)] == ["nothing"] * 3
        assert unfinished(c) == ["change/1", "late"]
        # On a busy machine, so short a limit may end before the request goes out.
        refused = until(lambda: (outcome := c.call(**late, retry_for=3))["result"] not in ("nothing", "unknown") and outcome)
        assert refused and refused["result"] == "rejected" and "deadline" in refused["message"], refused
        system.otherwise = p.pass_through
        assert (outcome_of(c, change)["quantity"], unfinished(c)) == (5, [])
    changed = [event["reference"] for event in c.service.events("changed")]
    assert (changed.count(change["id"]), changed.count(late["id"])) == (1, 0)


@faults(p.pass_through, *NOT_ACCEPTED, p.cut_before)
def hand_over_change_repeats_until_the_server_itself_accepts(c: Case) -> None:
    change = hand_over_of(c.call())
    assert c.call(**change, deadline=120)["result"] == "nothing"
    assert [seen.prefer for seen in c.proxy.seen[1:]] == ["respond-async"] * (len(NOT_ACCEPTED) + 2), c.proxy.seen
    assert c.call(**edited(change, body={"quantity": 6}))["result"] == "intent-mismatch"
    assert c.call(operation="resume", wanted=["change/1"])["outcomes"] == {"change/1": "done"}
    stored = c.call(**change)
    assert (stored["quantity"], stored["attempts"], unfinished(c)) == (5, 0, []), stored


@faults(p.pass_through, p.kill_before)
def hand_over_change_keeps_its_limit_for_resume(c: Case) -> None:
    change = hand_over_of(c.call())
    c.proxy.server.question_faults = [p.problem(503, "storage-unavailable", "same_key", 2)]
    began = time.monotonic()
    assert c.call(**change, retry_for=600)["result"] == "killed"
    assert c.call(operation="resume", wanted=["change/1"])["outcomes"] == {"change/1": "done"}
    first, second = map(limit, c.proxy.seen[1:3])
    assert math.floor(599 - (time.monotonic() - began)) <= second <= first <= 598, (first, second)


@faults(p.pass_through, p.kill_before)
def hand_over_change_is_not_sent_after_its_limit(c: Case) -> None:
    change = hand_over_of(c.call())
    assert c.call(**change, retry_for=600)["result"] == "killed"
    let_the_limit_pass(c)
    assert c.call(operation="resume", wanted=["change/1"])["outcomes"] == {"change/1": "unknown"}
    for intent in ("change/1", "change/2"):
        assert "has run out" in c.call(**edited(change, intent=intent), retry_for=0.9)["message"]
    assert (len(patches(c)), unfinished(c), c.record("change/1")["lost"]) == (1, [], True)
    assert outcome_of(c, change)["quantity"] == 5, "the caller may ask again"


@faults()
def hand_over_change_fetches_the_outcome_after_its_limit(c: Case) -> None:
    change = hand_over_of(c.call())
    assert c.call(**change, retry_for=600)["result"] == "nothing"
    let_the_limit_pass(c)
    assert c.call(operation="resume", wanted=["change/1"])["outcomes"] == {"change/1": "done"}
    change = hand_over_of(c.call(**change)) | {"intent": "change/2", "body": {"quantity": 6}}
    assert c.call(**change, retry_for=600)["result"] == "nothing"
    assert outcome_of(c, change, retry_for=0)["quantity"] == 6


@faults(p.pass_through, p.kill_before)
def hand_over_change_gives_resume_the_limit_of_a_later_call(c: Case) -> None:
    """As at the server, a later call can shorten the limit, but not extend it."""
    change = hand_over_of(c.call())
    assert c.call(**change)["result"] == "killed"
    for more in ({"retry_for": 900}, {"retry_for": 600}, {"retry_for": 1200}, {}):
        c.proxy.server.question_faults = [LONG_OUTAGE]
        assert c.call(**change, **more)["result"] == "unknown"
    assert c.call(operation="resume", wanted=["change/1"])["outcomes"] == {"change/1": "done"}
    assert "retry-for" in (c.proxy.seen[2].prefer or "") and limit(c.proxy.seen[2]) <= 600, c.proxy.seen[2]


@faults(p.pass_through, p.kill_before)
def hand_over_change_holds_no_change_back_after_its_limit(c: Case) -> None:
    change = hand_over_of(c.call())
    assert c.call(**change, retry_for=600)["result"] == "killed"
    assert c.call(**edited(change, intent="note", body=NOTE), deadline=0)["result"] == "unknown"
    let_the_limit_pass(c)
    assert c.call(operation="resume", wanted=["change/1", "note"])["outcomes"] == {"change/1": "unknown", "note": "done"}


@faults(p.pass_through, p.kill_before)
def hand_over_change_stays_unfinished_if_it_is_accepted_while_resume_gives_up(c: Case) -> None:
    change = hand_over_of(c.call())
    assert c.call(**change, retry_for=600)["result"] == "killed"
    let_the_limit_pass(c)
    c.proxy.server.faults = [meanwhile(c, change)]
    assert c.call(operation="resume", wanted=["change/1"], attempt_timeout=60, deadline=60)["outcomes"] == {"change/1": "unknown"}
    assert c.call(operation="resume", wanted=["change/1"])["outcomes"] == {"change/1": "done"}


@faults(
    p.pass_through,
    p.kill_before,
    p.respond_with(200, {"operation": "changeReservation", "state": "in_progress", "reservation_id": None}),
    p.problem(503, "booking-system-unavailable", "same_key", 0),
)
def hand_over_change_is_not_sent_after_its_limit_if_the_server_drops_its_key(c: Case) -> None:
    """The server drops a key without a 202 if its call had no effect. A 202 without a limit would give the change another day."""
    change = hand_over_of(c.call())
    assert c.call(**edited(change, operation="change"))["result"] == "killed"
    late = c.call(**change, retry_for=0)
    assert (late["result"], len(patches(c)), unfinished(c)) == ("unknown", 2, []), late
    assert limit(c.proxy.seen[3]) == 1
