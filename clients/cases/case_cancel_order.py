"""Cases: cancelling an order by its number."""

from typing import Any

import proxy as p
from case import PROBLEM, Case, faults
from case_ensure import ensure, prefer_async

BUSY = p.problem(409, "reservation-busy", "same_key", 1)


def cancel(c: Case) -> dict[str, Any]:
    return c.call(operation="cancel-order")


def standing(c: Case) -> int:
    return len(c.service.standing(c.caller))


@faults(p.pass_through, p.cut_after, p.text_502, p.html_200, BUSY)
def cancel_order_repeats_until_the_booking_is_gone(c: Case) -> None:
    ensure(c)
    c.check(cancel(c), "done", requests=6)
    assert {(seen.path, seen.key) for seen in c.proxy.seen[1:]} == {("/reservations/cancel", None)}
    assert (standing(c), ensure(c)["status"]) == (0, "cancelled")


@faults(p.then(prefer_async, p.kill_after))
def cancel_order_waits_for_a_booking_that_is_under_way(c: Case) -> None:
    assert ensure(c, "SLOW-3")["result"] == "killed"
    outcome = cancel(c)
    assert outcome["result"] == "done" and standing(c) == 0, outcome
    again = ensure(c, "SLOW-3")
    assert again["result"] == "rejected" or again["status"] == "cancelled", again
    assert standing(c) == 0


@faults()
def cancel_order_closes_an_order_that_was_never_sent(c: Case) -> None:
    c.check(cancel(c), "done", requests=1, bookings=0)
    c.check(ensure(c), "rejected", code="booking-rejected", requests=2, bookings=0)


@faults(p.respond_with(422, PROBLEM))
def cancel_order_reports_a_refusal(c: Case) -> None:
    outcome = cancel(c)
    c.check(outcome, "rejected", code="booking-rejected", requests=1, bookings=0)
    assert outcome["intent"] == "order/1", outcome


@faults(p.problem(503, "outcome-pending", "same_key", 3600))
def cancel_order_does_not_take_a_pending_outcome_for_done(c: Case) -> None:
    outcome = cancel(c)
    c.check(outcome, "unknown", requests=1, bookings=0)
    assert outcome["where"] == f"{c.proxy.url}/reservations?client_reference=order%2F1", outcome
