"""Cases: changing and cancelling a reservation."""

import json
import time

import proxy as p
from case import Case, faults


@faults(*[p.compress] * 2)
def change_behind_a_compressing_proxy(c: Case) -> None:
    made = c.call()
    changed = c.call(operation="change", intent="change/1", id=made["id"], if_match=made["etag"], body={"quantity": 5})
    assert (changed["result"], changed["quantity"]) == ("done", 5), changed


ALTERED_TAGS = ['W/"{}"', '"{}-gzip"', 'W/"{}-br"', '"{};deflate"']


@faults(*map(p.with_etag, ALTERED_TAGS))
def received_etag_is_cleaned(c: Case) -> None:
    last = c.call()
    for number, form in enumerate(ALTERED_TAGS):
        last = c.call(operation="change", intent=f"change/{number}", id=last["id"], if_match=last["etag"], body={"quantity": number + 2})
        assert last["result"] == "done", (form, last)


@faults()
def etag_of_the_caller_or_the_store_is_not_cleaned(c: Case) -> None:
    """The caller gives up after the 412, so `resume` must not apply its change."""
    made = c.call()
    for form in ALTERED_TAGS[:2]:
        tag = form.format(made["etag"].strip('"'))
        refused = c.call(operation="change", intent=form, id=made["id"], if_match=tag, body={"quantity": 5})
        assert refused.get("code") == "version-stale", refused
        assert c.call(operation="resume", wanted=[form])["outcomes"] == {}
        c.file(form).write_text(json.dumps(c.record(form) | {"given_up": False}))  # as releases up to 0.19.0 left it
        assert c.call(operation="resume", wanted=[form])["outcomes"] == {form: "needs-correction"}
    assert c.call(operation="get", id=made["id"])["quantity"] == 1


@faults(p.pass_through, p.cut_after, p.text_502)
def change_with_a_lost_response(c: Case) -> None:
    made = c.call()
    change = {"operation": "change", "intent": "change/1", "id": made["id"], "if_match": made["etag"], "body": {"quantity": 5}}
    changed = c.call(**change)
    c.check(changed, "done", requests=4)
    assert changed["quantity"] == 5 and changed["replayed"], changed
    # The ETag is stale by now, but a repeated call must still get the stored response.
    assert c.call(**change) == changed | {"attempts": 0, "replayed": False}
    reference = made["id"]
    assert len([e for e in c.service.events("changed") if e["reference"] == reference]) == 1


@faults()
def refused_nulls_are_corrected_with_clear(c: Case) -> None:
    made = c.call(body={"item_code": "ROOM", "quantity": 1, "reserved_by": c.caller, "note": "quiet"})
    change = {"operation": "change", "intent": "change/1", "id": made["id"], "if_match": made["etag"]}
    nulls = {"starts_at": None, "ends_at": None, "note": None}
    refused = c.call(**change, body=nulls)
    assert (refused["result"], refused["code"]) == ("needs-correction", "request-invalid"), refused
    assert c.call(**change, body=nulls | {"clear": ["note"]})["result"] == "done"


@faults(p.pass_through, p.cut_after, p.problem(401, "unauthenticated", "corrected"))
def look_up_finds_a_change_with_clear(c: Case) -> None:
    made = c.call(body={"item_code": "ROOM", "quantity": 1, "reserved_by": c.caller, "note": "quiet"})
    change = {"operation": "change", "intent": "change/1", "id": made["id"], "if_match": made["etag"]}
    assert c.call(**change, body={"clear": ["note"]})["result"] == "needs-correction"
    found = c.call(operation="look-up", intent="change/1")
    assert found["result"] == "done", found


@faults(p.pass_through, p.pass_through, p.pass_through)
def stale_change_is_not_retried(c: Case) -> None:
    made = c.call()
    change = {"operation": "change", "id": made["id"], "if_match": made["etag"]}
    assert c.call(**change, intent="change/1", body={"quantity": 5})["result"] == "done"
    stale = c.call(**change, intent="change/2", body={"quantity": 6})
    assert (stale["result"], stale["code"], stale["attempts"]) == ("needs-correction", "version-stale", 1), stale


@faults(p.pass_through, p.pass_through, p.pass_through, p.reset_after)
def stale_change_is_corrected_under_its_intent(c: Case) -> None:
    made = c.call()
    change = {"operation": "change", "id": made["id"]}
    first = c.call(**change, if_match=made["etag"], intent="change/1", body={"quantity": 5})
    assert c.call(**change, if_match=made["etag"], intent="change/2", body={"quantity": 6})["code"] == "version-stale"
    corrected = c.call(**change, if_match=first["etag"], intent="change/2", body={"quantity": 6})
    assert (corrected["result"], corrected["quantity"], corrected["attempts"], corrected["replayed"]) == ("done", 6, 2, True), corrected
    assert len([e for e in c.service.events("changed") if e["reference"] == made["id"]]) == 2
    assert len({seen.key for seen in c.proxy.seen if seen.method == "PATCH"}) == 2


@faults(p.pass_through, p.cut_after, p.problem(401, "unauthenticated", "corrected"))
def refused_change_after_a_lost_response_allows_no_other(c: Case) -> None:
    made = c.call()
    change = {"operation": "change", "intent": "change/1", "id": made["id"], "if_match": made["etag"]}
    assert c.call(**change, body={"quantity": 5})["result"] == "needs-correction"
    assert c.call(**change, body={"quantity": 6})["result"] == "intent-mismatch"
    changed = c.call(**change, body={"quantity": 5})
    assert (changed["result"], changed["quantity"], changed["replayed"]) == ("done", 5, True), changed
    assert len([e for e in c.service.events("changed") if e["reference"] == made["id"]]) == 1


@faults(p.pass_through, p.then(p.forward_only, p.slow_body), p.without("status"), p.text_502_after)
def change_with_invalid_responses(c: Case) -> None:
    made = c.call()
    change = {"operation": "change", "intent": "change/1", "id": made["id"], "if_match": made["etag"], "body": {"note": None}}
    changed = c.call(**change, attempt_timeout=1)
    assert (changed["result"], changed["attempts"], changed["replayed"]) == ("done", 4, True), changed


@faults(p.pass_through, p.slow_head, p.html_200, p.reset_after, p.endless_interim, p.problem(409, "reservation-busy", "same_key", 1))
def cancel_despite_faults(c: Case) -> None:
    made = c.call()
    c.check(c.call(operation="cancel", id=made["id"], attempt_timeout=1), "done", requests=7)
    assert len([e for e in c.service.events("cancelled") if e["reference"] == made["id"]]) == 1


@faults(p.pass_through, *[p.endless_interim] * 9)
def cancel_respects_the_deadline(c: Case) -> None:
    made = c.call()
    assert c.call(operation="cancel", id=made["id"], deadline=2, attempt_timeout=1)["result"] == "unknown"
    assert time.monotonic() - c.proxy.seen[1].at < 5


@faults(p.pass_through, p.cut_after, p.text_502)
def cancel_with_a_lost_response(c: Case) -> None:
    made = c.call()
    c.check(c.call(operation="cancel", id=made["id"]), "done", requests=4)
    assert len([e for e in c.service.events("cancelled") if e["reference"] == made["id"]]) == 1
