"""Cases: lost, late, broken and misleading responses."""

import json
import time
from typing import Any

import proxy as p
from case import PROBLEM, Case, faults
from helpers import first_line


@faults()
def all_is_well(c: Case) -> None:
    first, again = c.call(), c.call()
    c.check(first, "done", requests=1)
    assert first["id"] == again["id"] and again["attempts"] == 0, again


@faults(p.cut_before, p.cut_before)
def connection_dropped_before_the_request_arrives(c: Case) -> None:
    c.check(c.call(), "done", requests=3)


@faults(p.cut_after)
def response_lost(c: Case) -> None:
    outcome = c.call()
    c.check(outcome, "done", requests=2)
    assert outcome["replayed"], outcome


@faults(p.reset_after)
def connection_reset_after_the_booking(c: Case) -> None:
    c.check(c.call(), "done", requests=2)


@faults(p.half_after)
def response_cut_short(c: Case) -> None:
    c.check(c.call(), "done", requests=2)


@faults(p.silent_after)
def response_never_arrives(c: Case) -> None:
    c.check(c.call(attempt_timeout=1), "done", requests=range(2, 5))


@faults(p.late(2))
def response_after_the_timeout(c: Case) -> None:
    c.check(c.call(attempt_timeout=1), "done", requests=range(2, 5))


@faults(p.text_502, p.text_502)
def text_502_of_a_gateway(c: Case) -> None:
    c.check(c.call(), "done", requests=3)


@faults(p.text_502_after)
def text_502_after_the_booking(c: Case) -> None:
    outcome = c.call()
    c.check(outcome, "done", requests=2)
    assert outcome["replayed"], outcome


@faults(p.html_503_with_date)
def html_503_with_a_date_in_retry_after(c: Case) -> None:
    c.check(c.call(), "done", requests=2)
    gap = c.proxy.seen[1].at - c.proxy.seen[0].at
    assert gap > 0.9, gap


@faults(p.html_200, p.empty_201)
def success_from_a_gateway(c: Case) -> None:
    c.check(c.call(), "done", requests=3)


RESERVATION = [
    "booking_id",
    "created_at",
    "ends_at",
    "id",
    "item_code",
    "note",
    "quantity",
    "reserved_by",
    "starts_at",
    "status",
    "updated_at",
]
WRONG = [
    {"status": 200},
    {"status": 409},
    {"retry": None},
    {"title": 1},
    {"instance": None},
    {"errors": {}},
    {"errors": [{}]},
    {"mismatch": [1]},
]


@faults(*map(p.without, RESERVATION))
def success_with_a_missing_member(c: Case) -> None:
    c.check(c.call(pause=0.01), "done", requests=len(RESERVATION) + 1)


@faults(
    *[p.respond_with(422, {name: PROBLEM[name] for name in PROBLEM if name != member}) for member in PROBLEM],
    *[p.respond_with(422, PROBLEM | wrong) for wrong in WRONG],
    p.respond_with(422, b"\xff\xfe"),
    p.respond_with(422, b'"' + json.dumps(PROBLEM).encode()),
    p.respond_with(422, json.dumps(PROBLEM | {"note": "\ud800"}).encode()),
)
def invalid_problem_document(c: Case) -> None:
    c.check(c.call(pause=0.01), "done", requests=len(PROBLEM) + len(WRONG) + 4)


@faults(p.respond_with(502, b"[" * 100_000), p.respond_with(422, b'{"a":' * 100_000), p.respond_with(201, b"[" * 900_000))
def json_nested_too_deeply(c: Case) -> None:
    c.check(c.call(), "done", requests=4)


@faults(
    p.respond_with(503, b"busy", **{"Retry-After": "Wed, 01 Jan 99999999999999999999 00:00:00 GMT"}),
    p.respond_with(503, b"busy", **{"Retry-After": "1.5"}),
    p.respond_with(503, b"busy", **{"Retry-After": "-1"}),
    p.respond_with(503, b"busy", **{"Retry-After": ""}),
)
def invalid_retry_after_is_ignored(c: Case) -> None:
    c.check(c.call(pause=0.01), "done", requests=5)


@faults(p.respond_with(503, b"busy", **{"Retry-After": "9" * 400}))
def enormous_retry_after(c: Case) -> None:
    c.check(c.call(), "unknown", requests=1, bookings=0)


@faults(p.respond_with(503, b"busy", **{"Retry-After": "1000000"}))
def jitter_does_not_push_a_long_retry_after_past_the_deadline(c: Case) -> None:
    """A library warns only if it will try again, so the test need not wait for that."""
    task = {"operation": "cancel-order", "intent": "order/1", "base_url": c.proxy.url, "store": str(c.store)}
    said = first_line(c.language, task | {"deadline": 1_000_100, "attempt_timeout": 60, "pause": 1})
    assert "status 503" in said and "trying again" in said, said


@faults(p.redirect)
def redirect_is_not_followed(c: Case) -> None:
    c.check(c.call(), "done", requests=2)
    assert {seen.path for seen in c.proxy.seen} == {"/reservations"}


@faults(p.problem(503, "booking-system-unavailable", "same_key", 2), p.problem(503, "storage-unavailable", "same_key", 1))
def retry_after_is_respected(c: Case) -> None:
    c.check(c.call(), "done", requests=3)
    at = [seen.at for seen in c.proxy.seen]
    assert at[1] - at[0] >= 2 and at[2] - at[1] >= 1, at


@faults()
def still_in_progress_after_the_timeout(c: Case) -> None:
    outcome = c.call("SLOW-3", attempt_timeout=1)
    c.check(outcome, "done", requests=range(3, 8))
    assert outcome["replayed"], outcome


@faults()
def booking_system_drops_the_connection(c: Case) -> None:
    c.check(c.call("DROP"), "done", requests=range(1, 4))


@faults()
def booking_system_stays_busy(c: Case) -> None:
    c.check(c.call("BUSY", deadline=5), "unknown", code="booking-system-busy", requests=range(1, 4), bookings=0)


@faults()
def asynchronous_request_is_polled(c: Case) -> None:
    outcome = c.call("SLOW-3", respond_async=True)
    c.check(outcome, "done", requests=range(2, 5))
    assert c.proxy.seen[0].prefer == "respond-async" and (c.proxy.seen[1].prefer or "").startswith("wait="), c.proxy.seen


@faults(p.problem(409, "outcome-unknown", "ask", 1), p.problem(409, "outcome-unknown", "ask"))
def unknown_outcome_keeps_the_key(c: Case) -> None:
    c.check(c.call(), "done", requests=3)


@faults(*[p.problem(409, "outcome-unknown", "ask", 1)] * 3)
def unknown_until_the_deadline_and_booked_later(c: Case) -> None:
    c.check(c.call(deadline=2.4), "unknown", code="outcome-unknown", requests=range(1, 4), bookings=0)
    assert c.call()["result"] == "done"
    assert len({seen.key for seen in c.proxy.seen}) == 1 and len(c.service.bookings(c.caller)) == 1


@faults(*[p.text_502] * 99)
def deadline_limits_all_attempts_together(c: Case) -> None:
    c.check(c.call(deadline=3), "unknown", requests=range(2, 8), bookings=0)
    assert c.proxy.seen[-1].at - c.proxy.seen[0].at <= 3, c.proxy.seen


@faults(p.problem(503, "booking-system-busy", "same_key", 3600))
def retry_after_beyond_the_deadline(c: Case) -> None:
    c.check(c.call(), "unknown", requests=1, bookings=0)


def in_time(c: Case, bookings: int = 0, **more: Any) -> None:
    """The call must respect its timeout and deadline. The measured time includes the end of the program."""
    c.check(c.call(deadline=3, attempt_timeout=1, **more), "unknown", requests=range(2, 5), bookings=bookings)
    took = time.monotonic() - c.proxy.server.questions[0].at
    assert took < 6, took
    c.proxy.server.faults.clear()
    outcome = c.call()
    assert outcome["result"] == "done", outcome


@faults(*[p.slow_head] * 9)
def endless_headers(c: Case) -> None:
    in_time(c)


@faults(*[p.endless_interim] * 9)
def endless_interim_responses(c: Case) -> None:
    in_time(c)


@faults(*[p.then(p.forward_only, p.slow_body)] * 9)
def endless_slow_body(c: Case) -> None:
    in_time(c, bookings=1)


@faults(p.endless_body)
def oversized_body(c: Case) -> None:
    began = time.monotonic()
    c.check(c.call(attempt_timeout=20), "done", requests=2)
    assert time.monotonic() - began < 10


@faults()
def deadline_of_zero_sends_nothing(c: Case) -> None:
    c.check(c.call(deadline=0), "unknown", requests=0, bookings=0)
    c.check(c.call(), "done", requests=1)
