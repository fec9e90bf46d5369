"""Cases: the server reads several spellings of a time, an id or an order number as one value, and so must the helpers."""

import json
from typing import Any

import proxy as p
from case import INVALID, Case, faults

INSTANT = "2031-05-01T01:00:00Z"
SPELLINGS = [
    "2031-05-01T10:00+09:00",
    "2031-05-01t01:00z",
    "2031-05-01 10:00:00+09:00",
    "2031-05-01T06:30:00.000+0530",
    "2031-05-01 10:00:00 +0900",
    "2031-04-30 20:00:00.0000009 -05:00",
    "2031-04-30T20:00:00\N{MINUS SIGN}05:00",
    "2031-05-01 01:00:00 UTC",
    "2031-05-01T10:00+09:00[Asia/Tokyo]",
    "2031-05-01T10:00+09:00[America/Port-au-Prince]",
]
OTHER_TIMES = ["2031-05-01T10:00+08:00[Asia/Tokyo]", "2031-05-01 01:00:00.000001 UTC", "2031-05-01T06:30+0500", "2031-05-01 01:00"]
UUID = "8e03978e-40d5-43e8-bc93-6894a57f9324"


def order(c: Case, starts_at: str) -> dict[str, Any]:
    return {"item_code": "ROOM", "quantity": 1, "reserved_by": c.caller, "starts_at": starts_at}


@faults()
def every_spelling_of_a_time_is_the_same_request(c: Case) -> None:
    c.check(c.call(body=order(c, INSTANT)), "done", requests=1)
    for spelling in SPELLINGS:
        outcome = c.call(body=order(c, spelling))
        assert (outcome["result"], outcome["attempts"]) == ("done", 0), (spelling, outcome)
        # The list above must not claim more than the server does.
        body = json.dumps(order(c, spelling) | {"client_reference": "order/1"}).encode()
        assert c.send("POST", "/reservations", body, **{"Idempotency-Key": c.record()["key"]}) == 201, spelling
    for other in OTHER_TIMES:
        c.check(c.call(body=order(c, other)), "intent-mismatch", requests=1)


@faults(p.pass_through, p.cut_after, INVALID)
def look_up_finds_a_change_in_another_spelling(c: Case) -> None:
    made = c.call()
    times = {"starts_at": "2031-05-01T10:00+09:00[Asia/Tokyo]", "ends_at": "2031-05-02 01:00:00 UTC"}
    lost = c.call(operation="change", intent="change/1", id=made["id"], if_match=made["etag"], body=times)
    assert lost["result"] == "needs-correction", lost
    found = c.call(operation="look-up", intent="change/1")
    assert found["result"] == "done" and found["etag"] != made["etag"], found


@faults(INVALID)
def spelling_that_the_server_refuses_can_be_corrected(c: Case) -> None:
    c.check(c.call(body=order(c, SPELLINGS[0])), "needs-correction", requests=1, bookings=0)
    c.check(c.call(body=order(c, INSTANT)), "done", requests=2)
    refused, corrected = (json.loads(seen.body) for seen in c.proxy.seen)
    assert corrected == refused | {"starts_at": INSTANT}, corrected


@faults(p.cut_after, *[INVALID] * 4)
def open_request_is_respelled_but_keeps_rfc_3339(c: Case) -> None:
    zoned, local = "2031-05-01T10:00+09:00[Asia/Tokyo]", "2031-05-01T10:00:00+09:00"
    for spelling in [zoned, local, zoned, local.replace("T", " ")]:
        assert c.call(body=order(c, spelling))["result"] == "needs-correction"
        assert c.record()["state"] == "open"
    c.check(c.call(body=order(c, INSTANT)), "done", requests=6)
    sent = [json.loads(seen.body)["starts_at"] for seen in c.proxy.seen]
    assert sent == [zoned, zoned, local, local, local, local], sent


@faults(INVALID)
def correction_keeps_rfc_3339(c: Case) -> None:
    c.check(c.call(body=order(c, INSTANT)), "needs-correction", requests=1, bookings=0)
    c.check(c.call(body=order(c, SPELLINGS[0])), "done", requests=2)
    assert json.loads(c.proxy.seen[-1].body)["starts_at"] == INSTANT


@faults(p.pass_through, INVALID)
def change_is_sent_with_its_id_in_lower_case(c: Case) -> None:
    made = c.call()
    path, capitals = f"/reservations/{made['id']}", made["id"].upper()
    change = {"operation": "change", "intent": "change/1", "id": capitals, "if_match": made["etag"], "body": {"quantity": 5}}
    assert c.call(**change)["result"] == "needs-correction"
    assert c.call(**change)["result"] == "done"
    sent = [(seen.method, seen.path) for seen in c.proxy.seen[1:]]
    assert sent == [("PATCH", path)] * 2, sent


@faults()
def id_in_capitals_is_read_and_cancelled(c: Case) -> None:
    made = c.call()
    assert c.call(operation="get", id=made["id"].upper())["id"] == made["id"]
    c.call(operation="cancel", id=made["id"].upper())
    assert [e["reference"] for e in c.service.events("cancelled")].count(made["id"]) == 1


@faults(p.pass_through, p.cut_after, INVALID)
def id_in_capitals_is_the_same_change(c: Case) -> None:
    made = c.call()
    change = {"operation": "change", "intent": "change/1", "if_match": made["etag"], "body": {"quantity": 5}}
    assert c.call(**change, id=made["id"].upper())["result"] == "needs-correction"
    for same, attempts in [(made["id"], 1), (made["id"].upper(), 0)]:
        changed = c.call(**change, id=same)
        assert (changed["result"], changed["attempts"]) == ("done", attempts), changed
    assert c.call(**change, id=c.call(intent="order/2")["id"])["result"] == "intent-mismatch"
    assert len([e for e in c.service.events("changed") if e["reference"] == made["id"]]) == 1


@faults(p.cut_after, INVALID)
def intent_that_is_a_uuid_is_found_in_small_letters(c: Case) -> None:
    c.check(c.call(intent=UUID.upper()), "needs-correction", requests=2)
    # The program must recognise its order when it resumes.
    assert c.call(operation="unfinished")["intents"] == [UUID.upper()]
    made = c.call(intent=UUID)
    c.check(made, "done", requests=3)
    assert json.loads(c.proxy.seen[-1].body)["client_reference"] == UUID.upper()
    assert c.call(operation="look-up", intent=UUID)["id"] == made["id"]
    assert not c.file(UUID).exists()


@faults()
def intent_that_is_a_uuid_is_found_in_capitals(c: Case) -> None:
    c.check(c.call(intent=UUID), "done", requests=1)
    c.check(c.call(intent=UUID.upper()), "done", requests=1)
    c.check(c.call(intent=UUID.upper(), quantity=2), "intent-mismatch", requests=1)
    # The caller's own reference has changed its case with the intent.
    record = c.record(UUID)
    record["request"]["body"]["client_reference"] = UUID.upper()
    c.file(UUID).write_text(json.dumps(record))
    c.check(c.call(intent=UUID.upper()), "done", requests=1)
    c.file(UUID).write_text("{")
    assert c.call(intent=UUID.upper())["result"] != "done"
    assert c.bookings() == 1


@faults()
def intent_that_is_stored_in_both_cases_keeps_both_records(c: Case) -> None:
    small, capitals = c.call(intent=UUID), c.call()
    # An earlier release booked each spelling.
    c.file(UUID.upper()).write_text(json.dumps(c.record() | {"intent": UUID.upper()}).replace("order/1", UUID.upper()))
    assert [c.call(intent=intent)["id"] for intent in [UUID, UUID.upper()]] == [small["id"], capitals["id"]]
    assert c.bookings() == 2


@faults()
def intent_that_is_no_uuid_in_one_case_keeps_its_case(c: Case) -> None:
    mixed = UUID.replace("e", "E", 1)
    intents = [each for intent in [UUID.replace("-", ""), f"{UUID}-a", mixed] for each in [intent, intent.swapcase()]]
    assert len({c.call(intent=intent)["id"] for intent in [UUID, *intents]}) == 7
