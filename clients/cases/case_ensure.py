"""Cases: `ensure`, which has no store."""

import sqlite3
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from typing import Any

import proxy as p
from case import Case, faults

GATEWAY_404 = p.respond_with(404, {"message": "no route matched"})
EXTRAS = {"contact": {"email": "taro@example.com", "phone": "+81 3 0000 0000"}, "metadata": {"席": "12A", "empty": ""}}


def ensure(c: Case, item: str = "ROOM", quantity: int = 1, **more: Any) -> dict[str, Any]:
    outcome = c.call(item, quantity, operation="ensure", **more)
    assert not any(c.store.iterdir()) and c.proxy.server.questions == [], "ensure needs neither a store nor the policy"
    return outcome


def check(c: Case, outcome: dict[str, Any], result: str, **expected: Any) -> None:
    c.check(outcome, result, **expected)
    assert {(seen.path, seen.key) for seen in c.proxy.seen if seen.method == "POST"} == {("/reservations/ensure", None)}


def prefer_async(x: p.Exchange) -> None:
    x.headers["Prefer"] = "respond-async"


def has_key(c: Case, reservation_id: str) -> bool:
    with closing(sqlite3.connect(c.service.folder / "reservations.db", timeout=30)) as database:
        return bool(database.execute("SELECT 1 FROM idempotency_key WHERE reservation_id = ?", (reservation_id,)).fetchall())


@faults(p.cut_after, p.half_after, p.html_200, p.empty_201)
def ensure_repeats_until_it_has_the_reservation(c: Case) -> None:
    outcome = ensure(c)
    check(c, outcome, "done", requests=5)
    assert outcome["replayed"] and outcome["etag"] and outcome["status"] == "confirmed", outcome


@faults(p.text_502_after, GATEWAY_404, p.respond_with(405, b"<h1>Not allowed</h1>"))
def ensure_does_not_take_a_gateway_for_the_server(c: Case) -> None:
    check(c, ensure(c), "done", requests=4)


@faults(p.kill_after)
def ensure_finds_the_order_after_a_crash(c: Case) -> None:
    assert ensure(c)["result"] == "killed"
    check(c, ensure(c), "done", requests=2)


@faults(p.then(prefer_async, p.pass_through))
def ensure_waits_after_a_202(c: Case) -> None:
    outcome = ensure(c, "SLOW-2")
    check(c, outcome, "done", requests=range(2, 6))
    assert outcome["status"] == "confirmed" and (c.proxy.seen[1].prefer or "").startswith("wait="), outcome


@faults()
def ensure_in_two_programs_at_once_books_once(c: Case) -> None:
    with ThreadPoolExecutor(2) as pool:
        one, other = pool.map(lambda _: ensure(c, "SLOW-1"), range(2))
    check(c, one, "done", requests=range(2, 10))
    assert one["id"] == other["id"], (one, other)


@faults(forgetful=True)
def ensure_finds_the_order_after_its_key_was_deleted(c: Case) -> None:
    first, end = ensure(c), time.monotonic() + 60
    while has_key(c, first["id"]):
        assert time.monotonic() < end, "the server does not delete the key"
        time.sleep(0.2)
    again = ensure(c)
    check(c, again, "done", requests=2)
    assert (first["replayed"], again["replayed"], again["id"]) == (False, True, first["id"]), (first, again)


@faults()
def ensure_finds_an_order_that_was_booked_under_a_key(c: Case) -> None:
    made = c.call()
    found = c.call(operation="ensure")
    assert (found["id"], found["replayed"], c.bookings()) == (made["id"], True, 1), (made, found)


@faults()
def ensure_shows_that_the_reservation_was_cancelled(c: Case) -> None:
    made = ensure(c)
    assert c.send("DELETE", f"/reservations/{made['id']}") == 204
    again = ensure(c)
    check(c, again, "done", requests=2)
    assert (again["id"], again["status"]) == (made["id"], "cancelled"), again


@faults()
def ensure_does_not_take_a_reused_reference_for_a_refusal(c: Case) -> None:
    made = ensure(c)
    outcome = ensure(c, quantity=2)
    check(c, outcome, "key-reused", code="reference-reused", requests=2)
    assert (outcome["intent"], outcome["reservation_id"]) == ("order/1", made["id"]), outcome


@faults(p.then(prefer_async, p.kill_after))
def ensure_does_not_book_another_order_while_the_first_is_under_way(c: Case) -> None:
    assert ensure(c, "SLOW-3")["result"] == "killed"
    assert ensure(c)["result"] == "key-reused"
    check(c, ensure(c, "SLOW-3"), "done", requests=range(3, 10))


@faults()
def ensure_reports_a_refusal_and_accepts_a_corrected_order(c: Case) -> None:
    invalid = ensure(c, quantity=0)
    check(c, invalid, "needs-correction", code="request-invalid", requests=1, bookings=0)
    assert list(invalid["fields"]) == ["quantity"], invalid
    for requests in (2, 3):
        refused = ensure(c, "SOLD-OUT")
        check(c, refused, "rejected", code="booking-rejected", requests=requests, bookings=0)
        assert refused["reason"] == "sold_out", refused
    check(c, ensure(c), "done", requests=4)


@faults()
def ensure_sends_contact_and_metadata(c: Case) -> None:
    body = {"item_code": "ROOM", "quantity": 1, "reserved_by": c.caller}
    made, again = ensure(c, body=body | EXTRAS), ensure(c, body=body | EXTRAS)
    check(c, ensure(c, body=body), "key-reused", requests=3)
    for outcome in (made, again, c.call(operation="get", id=made["id"])):
        assert {name: outcome[name] for name in EXTRAS} == EXTRAS, outcome


@faults(p.problem(503, "outcome-pending", "same_key", 3600))
def ensure_says_where_to_look(c: Case) -> None:
    outcome = ensure(c)
    check(c, outcome, "unknown", requests=1, bookings=0)
    assert outcome["where"] == f"{c.proxy.url}/reservations?client_reference=order%2F1", outcome
