"""Cases: getting the ticket of a reservation."""

import proxy as p
from case import PROBLEM, Case, faults
from case_ensure import ensure


@faults(p.pass_through, p.cut_after, p.text_502, p.html_200, p.respond_with(200, {"status": "confirmed"}))
def get_booking_repeats_until_it_has_the_ticket(c: Case) -> None:
    made = ensure(c)
    outcome = c.call(operation="get-booking", id=made["id"])
    assert outcome["result"] == "done" and len(c.proxy.seen) == 6, outcome
    assert {seen.path for seen in c.proxy.seen[1:]} == {f"/reservations/{made['id']}/booking"}
    assert outcome["booking"]["status"] == "confirmed" and outcome["booking"]["details"], outcome


@faults(p.respond_with(422, PROBLEM))
def get_booking_reports_a_reservation_without_a_booking(c: Case) -> None:
    c.check(c.call(operation="get-booking", id="refused"), "rejected", code="booking-rejected", requests=1, bookings=0)
    c.check(c.call(operation="get-booking", id="a/b"), "needs-correction", code="not-found", requests=2, bookings=0)
