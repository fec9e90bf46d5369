"""A small web shop that books each order once, even if it is killed at any moment.

    pip install './clients/python[shop]'
    python shop.py 8080

It commits an order, and then calls `ensure` with the order's number until the outcome is final. It stores no keys.
A cancellation works alike: the shop commits the wish, and then calls `cancel_order`.
These variables are optional: RESERVATION_URL, RESERVATION_TOKEN, SHOP_DATABASE.
With WEBHOOK_SECRET, and the package standardwebhooks, it also receives webhooks under /webhooks (docs/api/webhooks.md).
It then learns each outcome at once.
"""

import asyncio
import os
import secrets
import sqlite3
import sys
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, closing
from html import escape
from typing import Annotated
from urllib.parse import quote

import uvicorn
from fastapi import FastAPI, Form, HTTPException, Request
from fastapi.responses import HTMLResponse, RedirectResponse

from reservation_client import AsyncClient, NewReservation, Rejected, ReservationError, SqliteStore

DATABASE = os.environ.get("SHOP_DATABASE", "shop.db")
ORDERS = """
    CREATE TABLE IF NOT EXISTS orders (
        number    TEXT PRIMARY KEY,
        item_code TEXT NOT NULL,
        quantity  INTEGER NOT NULL,
        name      TEXT NOT NULL,
        state     TEXT NOT NULL DEFAULT 'open',  -- open, booked, refused, cancelling or cancelled
        message   TEXT NOT NULL DEFAULT 'We are reserving it. You need not order again.'
    )
"""


def sql(statement: str, *values: str | int) -> list[sqlite3.Row]:
    """Each statement is committed at once, so no transaction is open while we reserve."""
    with closing(sqlite3.connect(DATABASE, timeout=30, isolation_level=None)) as connection:
        connection.execute("PRAGMA synchronous = EXTRA")  # otherwise a power cut can lose an order that is booked
        connection.row_factory = sqlite3.Row
        return connection.execute(statement, values).fetchall()


class Desk:
    """Reserves or cancels the orders that wait for it, each in a task of its own."""

    def __init__(self, client: AsyncClient, keys: SqliteStore | None) -> None:
        self._client = client
        self._keys = keys
        self._tasks: dict[str, asyncio.Task[None]] = {}

    async def work(self) -> None:
        """Takes up every open order, also those that a crash interrupted. The same call is always safe."""
        while True:
            try:
                for order in sql("SELECT number FROM orders WHERE state IN ('open', 'cancelling')"):
                    self.take(order["number"])
            except sqlite3.Error as error:  # another program holds the file
                print(error, file=sys.stderr)
            await asyncio.sleep(2)

    def take(self, number: str) -> None:
        if number not in self._tasks:
            self._tasks[number] = asyncio.create_task(self._settle(number))
            self._tasks[number].add_done_callback(lambda _: self._tasks.pop(number))

    def hurry(self, number: str) -> None:
        """Ends the pause before the next attempt. `work` then takes the order again, as after a crash."""
        if number in self._tasks:
            self._tasks[number].cancel()

    def has_key(self, number: str) -> bool:
        """An earlier version of this shop may have begun the order under a key. A new shop has no keys."""
        return bool(self._keys and self._keys.find(number))

    async def _settle(self, number: str) -> None:
        [order] = sql("SELECT * FROM orders WHERE number = ?", number)
        if order["state"] not in ("open", "cancelling"):
            return
        try:
            state, message = await (self._reserve(order) if order["state"] == "open" else self._cancel(number))
        except ReservationError as error:
            # The outcome is open, or our token or our request is wrong. An earlier attempt may have taken effect, so the order waits.
            print(error, file=sys.stderr)
            return
        # The customer may have cancelled meanwhile.
        update = "UPDATE orders SET state = ?, message = ? WHERE number = ? AND state = ?"
        sql(update, state, message, number, order["state"])

    async def _reserve(self, order: sqlite3.Row) -> tuple[str, str]:
        wanted = NewReservation(item_code=order["item_code"], quantity=order["quantity"], reserved_by=order["name"])
        # `ensure` may not see a request with a key.
        book = self._client.create if self.has_key(order["number"]) else self._client.ensure
        try:
            reservation = (await book(order["number"], wanted)).reservation
        except Rejected as error:
            return "refused", error.reason_text or "It is not available."
        if reservation["status"] == "cancelled":
            return "refused", "Its reservation was cancelled."
        return "booked", f"It is booked. Your reservation is {reservation['id']}."

    async def _cancel(self, number: str) -> tuple[str, str]:
        try:
            await self._client.cancel_order(number)
        except Rejected as error:
            return "booked", f"It stays booked. {error.reason_text or 'It cannot be cancelled.'}"
        return "cancelled", "It is cancelled."


@asynccontextmanager
async def lifespan(app: FastAPI) -> AsyncIterator[None]:
    sql(ORDERS)
    url = os.environ.get("RESERVATION_URL", "http://127.0.0.1:8000")
    keys = SqliteStore(DATABASE) if sql("SELECT 1 FROM sqlite_master WHERE name = 'reservation_intents'") else None
    async with AsyncClient(url, keys, token=os.environ.get("RESERVATION_TOKEN")) as client:
        app.state.desk = Desk(client, keys)
        working = asyncio.create_task(app.state.desk.work())
        yield
        working.cancel()


app = FastAPI(lifespan=lifespan)


@app.get("/", response_class=HTMLResponse)
async def form() -> str:
    # The form carries the order's number, so that a second click sends the same order.
    return f"""<!doctype html><title>Shop</title><form method="post" action="orders">
        <input type="hidden" name="number" value="{secrets.token_hex(8)}">
        <label>Item <input name="item_code" value="ROOM-101" maxlength="64" required></label>
        <label>Quantity <input name="quantity" type="number" value="1" min="1" required></label>
        <label>Name <input name="name" maxlength="128" required></label>
        <button>Order</button></form>"""


@app.post("/orders")
async def order(
    number: Annotated[str, Form(pattern="^[0-9a-f]{16}$")],
    item_code: Annotated[str, Form(pattern=r"^\P{Cc}{1,64}$")],
    quantity: Annotated[int, Form(ge=1, lt=2**31)],
    name: Annotated[str, Form(pattern=r"^\P{Cc}{1,128}$")],
) -> RedirectResponse:
    """Accepts only what the reservation server accepts, because an invalid order would stay open."""
    insert = "INSERT INTO orders (number, item_code, quantity, name) VALUES (?, ?, ?, ?) ON CONFLICT DO NOTHING"
    sql(insert, number, item_code, quantity, name)
    app.state.desk.take(number)
    return RedirectResponse(f"orders/{number}", status_code=303)


@app.post("/orders/{number}/cancel")
async def cancel(number: str) -> RedirectResponse:
    if app.state.desk.has_key(number):  # the server may not know its number
        raise HTTPException(409, "Please call us to cancel this order.")
    update = "UPDATE orders SET state = 'cancelling', message = 'We are cancelling it.'"
    sql(f"{update} WHERE number = ? AND state IN ('open', 'booked')", number)
    app.state.desk.hurry(number)
    return RedirectResponse(f"../{quote(number)}", status_code=303)


@app.post("/webhooks", status_code=204)
async def receive(request: Request) -> None:
    """The service says that an outcome is known. The same event may come twice, and does no harm then."""
    from standardwebhooks import Webhook, WebhookVerificationError

    try:
        event = Webhook(os.environ["WEBHOOK_SECRET"]).verify(await request.body(), dict(request.headers))
    except WebhookVerificationError as error:
        raise HTTPException(400, "The signature is wrong.") from error
    app.state.desk.hurry(event["data"].get("client_reference", ""))


@app.get("/orders/{number}", response_class=HTMLResponse)
async def show(number: str) -> str:
    """While the outcome is open, the page loads itself again."""
    found = sql("SELECT * FROM orders WHERE number = ?", number)
    if not found:
        raise HTTPException(404, "There is no such order.")
    state = found[0]["state"]
    again = '<meta http-equiv="refresh" content="2">' if state in ("open", "cancelling") else ""
    button = f'<form method="post" action="{quote(number)}/cancel"><button>Cancel</button></form>'
    return f"""<!doctype html><title>Order {escape(number)}</title>{again}
        <h1>{escape(found[0]["item_code"])}</h1><p data-state="{state}">{escape(found[0]["message"])}</p>
        {button if state in ("open", "booked") else ""}"""


if __name__ == "__main__":
    uvicorn.run(app, port=int(sys.argv[1]) if len(sys.argv) > 1 else 8080, log_level="warning")
