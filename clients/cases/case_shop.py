"""Cases: the example shops."""

import json
import sqlite3
import time
from contextlib import closing

import httpx

import proxy as p
from case import PROBLEM, Case, faults
from helpers import SHOPS, command
from kill_shop import Shop

ERRORS = [{"pointer": "/quantity", "detail": "too many"}]
REFUSED = PROBLEM | {"status": 400, "code": "request-invalid", "retry": "corrected", "errors": ERRORS}


def order(c: Case, number: str) -> str:
    """Returns the final state of the order."""
    shop = Shop(command(c.language, "shop"), c.proxy.url, str(c.store), RESERVATION_TOKEN=c.token)
    try:
        shop.wait()
        shop.order(number, "ROOM-101")
        end = time.monotonic() + 60
        while (state := shop.state(number)) == "open":
            assert time.monotonic() < end, shop.errors()
            time.sleep(0.1)
        return state
    finally:
        shop.stop()


@faults(p.cut_after, p.respond_with(400, REFUSED))
def shop_does_not_refuse_an_order_that_was_booked(c: Case) -> None:
    if c.language not in SHOPS:
        return
    number = f"{time.time_ns():016x}"
    assert (order(c, number), len(c.service.bookings(number))) == ("booked", 1)


@faults(p.kill_after)
def shop_order_that_an_earlier_version_left_open_is_not_booked_again(c: Case) -> None:
    """Its request has no reference, so `ensure` would not find it."""
    if c.language not in SHOPS:
        return
    number = f"{time.time_ns():016x}"
    c.proxy.server.policy = {"client_reference": None}
    assert c.call(intent=number, body={"item_code": "ROOM-101", "quantity": 1, "reserved_by": number})["result"] == "killed"
    c.proxy.server.policy = {}
    with closing(sqlite3.connect(c.store / "shop.db")) as database, database:
        database.execute("CREATE TABLE reservation_intents (intent TEXT PRIMARY KEY, state TEXT NOT NULL, record TEXT NOT NULL)")
        database.execute("INSERT INTO reservation_intents VALUES (?, 'open', ?)", (number, json.dumps(c.record(number))))
    assert (order(c, number), len(c.service.bookings(number))) == ("booked", 1)


@faults()
def shop_does_not_call_a_cancelled_order_booked(c: Case) -> None:
    if c.language not in SHOPS:
        return
    number = f"{time.time_ns():016x}"
    made = c.call(operation="ensure", intent=number, body={"item_code": "ROOM-101", "quantity": 1, "reserved_by": number})
    assert c.send("DELETE", f"/reservations/{made['id']}") == 204
    assert (order(c, number), len(c.service.bookings(number))) == ("refused", 1)


@faults()
def shop_accepts_no_order_that_would_stay_open(c: Case) -> None:
    if c.language not in SHOPS:
        return
    shop = Shop(command(c.language, "shop"), c.proxy.url, str(c.store), RESERVATION_TOKEN=c.token)
    try:
        shop.wait()
        valid = {"number": f"{17:016x}", "item_code": "ROOM-101", "quantity": "1", "name": "山" * 128}
        invalid = [{"name": "山" * 129}, {"name": "a\0"}, {"item_code": "X" * 65}, {"quantity": "1.5"}, {"quantity": str(2**31)}]
        forms = [valid | wrong for wrong in invalid] + [valid]
        statuses = [httpx.post(f"http://127.0.0.1:{shop.port}/orders", data=form, timeout=30).status_code for form in forms]
        assert statuses == [422] * len(invalid) + [303], statuses
    finally:
        shop.stop()


def cancel(c: Case, number: str, item: str) -> str:
    """Cancels while a slow item is being booked, or after `ROOM-101` is. Returns the state in which the order ends."""
    shop = Shop(command(c.language, "shop"), c.proxy.url, str(c.store), RESERVATION_TOKEN=c.token)
    try:
        shop.wait()
        shop.order(number, item)
        end = time.monotonic() + 90
        while not c.proxy.seen or (item == "ROOM-101" and shop.state(number) == "open"):
            assert time.monotonic() < end, shop.errors()
            time.sleep(0.1)
        shop.cancel(number)
        while (state := shop.state(number)) == "cancelling":
            assert time.monotonic() < end, shop.errors()
            time.sleep(0.1)
        return state
    finally:
        shop.stop()


@faults()
def shop_cancels_an_order_whose_outcome_is_open(c: Case) -> None:
    if c.language not in SHOPS:
        return
    number = f"{time.time_ns():016x}"
    assert (cancel(c, number, "SLOW-3"), c.service.standing(number)) == ("cancelled", [])


@faults(p.pass_through, p.respond_with(422, PROBLEM))
def shop_does_not_call_an_order_cancelled_if_that_was_refused(c: Case) -> None:
    if c.language not in SHOPS:
        return
    number = f"{time.time_ns():016x}"
    assert (cancel(c, number, "ROOM-101"), len(c.service.standing(number))) == ("booked", 1)
