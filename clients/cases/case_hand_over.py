"""Cases: handing an order over, so that the server books it in the background."""

import json
import math
import time
from typing import Any

import proxy as p
from case import Case, faults
from case_ensure import EXTRAS, check, ensure

NOT_ACCEPTED = [
    p.respond_with(202, {"message": "queued by a gateway"}),
    p.respond_with(202, b""),
    p.problem(409, "outcome-unknown", "ask", 0),
    p.problem(409, "reservation-busy", "same_key", 0),
    p.problem(503, "outcome-pending", "same_key", 0),
    p.problem(503, "booking-system-busy", "same_key", 0),
]


def hand_over(c: Case, item: str = "ROOM", quantity: int = 1, **more: Any) -> dict[str, Any]:
    return c.call(item, quantity, operation="hand-over", **more)


def final_status(c: Case, accepted: dict[str, Any]) -> str:
    """Reads past the proxy, and sends the order no more."""
    assert (accepted["result"], accepted.get("status")) == ("done", "pending"), accepted
    end = time.monotonic() + 60
    while (status := c.call(operation="get", id=accepted["id"], base_url=c.service.url)["status"]) == "pending":
        assert time.monotonic() < end, "the order stays pending"
        time.sleep(0.5)
    return str(status)


def limits(c: Case) -> list[int]:
    return [int((seen.prefer or "").removeprefix("respond-async, retry-for=")) for seen in c.proxy.seen]


@faults()
def hand_over_returns_the_202_and_the_server_books(c: Case) -> None:
    body = {"item_code": "SLOW-1", "quantity": 1, "reserved_by": c.caller} | EXTRAS
    accepted = hand_over(c, body=body)
    assert final_status(c, accepted) == "confirmed"
    check(c, accepted, "done", requests=1)
    (seen,) = c.proxy.seen
    assert (seen.prefer, json.loads(seen.body)) == ("respond-async", body | {"client_reference": "order/1"}), seen


@faults(*NOT_ACCEPTED)
def hand_over_repeats_until_the_server_itself_accepts(c: Case) -> None:
    accepted = hand_over(c)
    assert final_status(c, accepted) == "confirmed"
    check(c, accepted, "done", requests=len(NOT_ACCEPTED) + 1)
    assert {seen.prefer for seen in c.proxy.seen} == {"respond-async"}, c.proxy.seen


@faults(p.kill_after, p.cut_after)
def hand_over_books_once_after_a_crash_and_a_lost_202(c: Case) -> None:
    assert hand_over(c, "SLOW-2")["result"] == "killed"
    again = hand_over(c, "SLOW-2")
    booked = ensure(c, "SLOW-2")
    check(c, again, "done", requests=range(4, 12))
    assert (booked["id"], booked["status"]) == (again["id"], "confirmed"), (again, booked)


@faults()
def hand_over_shows_an_order_that_is_booked_or_cancelled(c: Case) -> None:
    made = ensure(c)
    found = hand_over(c)
    assert (found["id"], found["status"], found["replayed"]) == (made["id"], "confirmed", True), found
    assert c.send("DELETE", f"/reservations/{made['id']}") == 204
    assert hand_over(c)["status"] == "cancelled"
    check(c, hand_over(c, quantity=2), "key-reused", code="reference-reused", requests=4)


@faults(p.then(lambda x: x.headers.replace_header("Prefer", "unknown"), p.pass_through))
def hand_over_returns_the_booking_if_a_gateway_drops_the_preference(c: Case) -> None:
    outcome = hand_over(c)
    check(c, outcome, "done", requests=1)
    assert outcome["status"] == "confirmed", outcome


@faults()
def hand_over_reports_a_refusal(c: Case) -> None:
    check(c, hand_over(c, quantity=0), "needs-correction", code="request-invalid", requests=1, bookings=0)
    assert final_status(c, hand_over(c, "SOLD-OUT")) == "rejected"
    check(c, hand_over(c, "SOLD-OUT"), "rejected", code="booking-rejected", requests=3, bookings=0)


@faults(p.problem(503, "outcome-pending", "same_key", 2), p.respond_with(202, {}))
def hand_over_sends_the_seconds_that_are_left(c: Case) -> None:
    began = time.monotonic()
    accepted = hand_over(c, retry_for=600.9)
    least = math.floor(600 - (time.monotonic() - began))
    first, second, third = limits(c)
    assert first == 600 and least <= third <= second <= 598, limits(c)
    assert final_status(c, accepted) == "confirmed"


@faults()
def hand_over_sends_a_limit_that_the_server_can_read(c: Case) -> None:
    assert hand_over(c, retry_for=1e18)["result"] == "done"
    assert limits(c) == [2**31 - 1]


@faults()
def hand_over_sends_nothing_with_less_than_a_second(c: Case) -> None:
    for seconds in (0, 0.9):
        outcome = hand_over(c, retry_for=seconds)
        c.check(outcome, "unknown", requests=0, bookings=0)
        assert "has run out" in outcome["message"] and outcome["intent"] == "order/1", outcome


@faults(p.problem(503, "outcome-pending", "same_key", 100))
def hand_over_does_not_wait_beyond_its_time(c: Case) -> None:
    outcome = hand_over(c, retry_for=60, deadline=300)
    check(c, outcome, "unknown", code="outcome-pending", requests=1, bookings=0)
    assert "with the time that is left" in outcome["message"] and "same call" not in outcome["message"], outcome


@faults()
def hand_over_stops_sending_when_its_time_is_over(c: Case) -> None:
    c.proxy.server.otherwise = p.problem(503, "outcome-pending", "same_key", 0)
    # The pauses of 0.2 s leave room for 16 attempts while a whole second is left.
    c.check(hand_over(c, retry_for=4), "unknown", requests=range(17), bookings=0)
    assert all(1 <= seconds <= 4 for seconds in limits(c)), limits(c)
