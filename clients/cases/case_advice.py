"""Cases: a caller does what an error or the manual says, in the worst history in which it appears."""

import proxy as p
from case import Case, faults

PENDING = p.problem(503, "outcome-pending", "same_key", 3600)
ERASED = p.problem(410, "answer-erased", "never")


@faults(p.then(p.forward_only, PENDING), forgetful=True)
def advice_at_the_deadline_is_safe_after_the_key_has_expired(c: Case) -> None:
    assert "make the same call again later" in c.call()["message"]
    c.let_a_day_pass()
    c.check(c.call(), "done", requests=4)


@faults(p.kill_after, forgetful=True)
def advice_after_an_edit_leads_to_the_first_booking(c: Case) -> None:
    assert c.call()["result"] == "killed"
    c.let_a_day_pass()
    change = {"operation": "change", "id": c.service.bookings(c.caller)[0]["reference"], "if_match": '"1"', "body": {"quantity": 2}}
    for outcome in [c.call(quantity=2), c.call(**change)]:
        assert outcome["result"] == "intent-mismatch" and "may have taken effect; repeat that request" in outcome["message"], outcome
    c.check(c.call(), "done", requests=4)


@faults(p.kill_after)
def advice_for_another_item_leaves_one_active_booking(c: Case) -> None:
    assert c.call()["result"] == "killed"
    assert "cancel that reservation by its id, and use a new intent only after" in c.call("ROOM-102")["message"]
    assert c.call(operation="cancel", id=c.call()["id"])["result"] == "done"
    assert c.call("ROOM-102", intent="order/1/again")["result"] == "done"
    assert (c.bookings(), len(c.service.standing(c.caller))) == (2, 1)


@faults(p.cut_after, ERASED)
def advice_does_not_call_an_erased_refusal_booked(c: Case) -> None:
    c.check(c.call("SOLD-OUT"), "rejected", requests=4, bookings=0)


@faults(p.cut_before, ERASED)
def advice_does_not_guess_what_an_erased_response_said(c: Case) -> None:
    """The key is gone by the time that the library asks for it."""
    outcome = c.call()
    c.check(outcome, "unknown", requests=4, bookings=0)
    assert "check whether the request took effect" in outcome["message"], outcome


@faults(p.kill_after)
def advice_for_a_rolled_back_order_leaves_no_booking(c: Case) -> None:
    assert c.call()["result"] == "killed"
    assert c.call(operation="resume", wanted=[])["outcomes"] == {}
    assert len(c.service.standing(c.caller)) == 1
    assert c.call(operation="cancel-order")["result"] == "done"
    assert (c.bookings(), c.service.standing(c.caller)) == (1, [])


@faults(p.kill_before)
def resuming_a_cancelled_order_books_nothing(c: Case) -> None:
    assert c.call()["result"] == "killed"
    assert c.call(operation="cancel-order")["result"] == "done"
    assert (c.call(operation="resume", wanted=[])["outcomes"], c.bookings()) == ({}, 0)
    outcomes = c.call(operation="resume", wanted=["order/1"])["outcomes"]
    assert (outcomes, c.bookings()) == ({"order/1": "rejected"}, 0), outcomes


@faults()
def advice_not_to_look_up_an_order_of_ensure_is_needed(c: Case) -> None:
    assert c.call(operation="ensure")["result"] == "done"
    c.check(c.call(operation="look-up"), "nothing", requests=1, bookings=1)


@faults(p.kill_after)
def advice_for_a_reused_order_number_leads_to_its_reservation(c: Case) -> None:
    assert c.call(operation="ensure")["result"] == "killed"
    assert c.call(quantity=2, operation="ensure")["result"] == "key-reused"
    made = c.call(operation="ensure")
    changed = c.call(operation="change", intent="change/1", id=made["id"], if_match=made["etag"], body={"quantity": 2})
    assert (changed["quantity"], c.bookings()) == (2, 1), changed
