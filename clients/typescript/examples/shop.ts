/**
 * A small web shop that books each order once, even if it is killed at any moment.
 *
 *     npm install better-sqlite3
 *     node shop.js 8080
 *
 * It commits an order, and then calls `ensure` with the order's number until the outcome is final. It stores no keys.
 * A cancellation works alike: the shop commits the wish, and then calls `cancelOrder`.
 * These variables are optional: RESERVATION_URL, RESERVATION_TOKEN, SHOP_DATABASE.
 */
import { randomBytes } from "node:crypto";
import { createServer, type IncomingMessage } from "node:http";
import { argv, env } from "node:process";
import { text } from "node:stream/consumers";

import Database from "better-sqlite3";
import { Client, Rejected } from "reservation-client";
import { SqliteStore } from "reservation-client/sqlite-store";

interface Order {
  number: string;
  item_code: string;
  quantity: number;
  name: string;
  state: "open" | "booked" | "refused" | "cancelling" | "cancelled";
  message: string;
}

const { RESERVATION_URL = "http://127.0.0.1:8000", RESERVATION_TOKEN: token, SHOP_DATABASE = "shop.db" } = env;
const database = new Database(SHOP_DATABASE, { timeout: 30_000 });
database.pragma("synchronous = EXTRA"); // otherwise a power cut can lose an order that is booked
database.exec(`
  CREATE TABLE IF NOT EXISTS orders (
    number    TEXT PRIMARY KEY,
    item_code TEXT NOT NULL,
    quantity  INTEGER NOT NULL,
    name      TEXT NOT NULL,
    state     TEXT NOT NULL DEFAULT 'open', -- open, booked, refused, cancelling or cancelled
    message   TEXT NOT NULL DEFAULT 'We are reserving it. You need not order again.'
  )`);
const keys = database.prepare("SELECT 1 FROM sqlite_master WHERE name = 'reservation_intents'").get() ? new SqliteStore(SHOP_DATABASE) : null;
const client = new Client(RESERVATION_URL, keys, token === undefined ? {} : { token });
const underWay = new Set<string>();

type Outcome = [state: Order["state"], message: string];

/** Takes up every order that waits, also after a crash. The same call is always safe. */
function work(): void {
  const waiting = "SELECT * FROM orders WHERE state IN ('open', 'cancelling')";
  // The customer may have cancelled meanwhile.
  const update = database.prepare("UPDATE orders SET state = ?, message = ? WHERE number = ? AND state = ?");
  for (const order of database.prepare<[], Order>(waiting).all()) {
    const task = `${order.state} ${order.number}`;
    if (underWay.has(task)) continue;
    underWay.add(task);
    // The outcome may be open, or our token or our request wrong. An earlier attempt may have taken effect, so the order waits.
    (order.state === "open" ? reserve(order) : cancel(order))
      .then((outcome) => update.run(...outcome, order.number, order.state))
      .catch(console.error)
      .finally(() => underWay.delete(task));
  }
}

async function reserve({ number, item_code, quantity, name }: Order): Promise<Outcome> {
  const wanted = { item_code, quantity, reserved_by: name };
  try {
    // An earlier version of this shop may have begun the order under a key, which `ensure` may not see. A new shop has no keys.
    const { reservation } = (await keys?.find(number)) ? await client.create(number, wanted) : await client.ensure(number, wanted);
    if (reservation.status === "cancelled") return ["refused", "Its reservation was cancelled."];
    return ["booked", `It is booked. Your reservation is ${reservation.id}.`];
  } catch (error) {
    if (!(error instanceof Rejected)) throw error;
    return ["refused", error.reasonText ?? "It is not available."];
  }
}

async function cancel({ number }: Order): Promise<Outcome> {
  try {
    await client.cancelOrder(number);
    return ["cancelled", "It is cancelled."];
  } catch (error) {
    if (!(error instanceof Rejected)) throw error;
    return ["booked", `It stays booked. ${error.reasonText ?? "It cannot be cancelled."}`];
  }
}

/** The form carries the order's number, so that a second click sends the same order. */
const form = () => `<!doctype html><title>Shop</title><form method="post" action="orders">
  <input type="hidden" name="number" value="${randomBytes(8).toString("hex")}">
  <label>Item <input name="item_code" value="ROOM-101" maxlength="64" required></label>
  <label>Quantity <input name="quantity" type="number" value="1" min="1" required></label>
  <label>Name <input name="name" maxlength="128" required></label>
  <button>Order</button></form>`;

/** While the outcome is open, the page loads itself again. */
const show = ({ number, item_code, state, message }: Order) => `<!doctype html><title>Order ${number}</title>
  ${state === "open" || state === "cancelling" ? '<meta http-equiv="refresh" content="2">' : ""}
  <h1>${escape(item_code)}</h1><p data-state="${state}">${escape(message)}</p>
  ${state === "open" || state === "booked" ? cancelButton(number) : ""}`;

const cancelButton = (number: string) =>
  `<form method="post" action="${number}/cancel"><button>Cancel</button></form>`;

function escape(value: string): string {
  return value.replace(/[&<>"']/g, (character) => `&#${character.charCodeAt(0)};`);
}

interface Page {
  status: number;
  location?: string;
  content?: string;
}

/** Accepts only what the reservation server accepts, because an invalid order would stay open. */
async function accept(request: IncomingMessage): Promise<Page> {
  const { number = "", item_code = "", quantity = "", name = "" } = Object.fromEntries(new URLSearchParams(await text(request)));
  const isValid = /^[0-9a-f]{16}$/.test(number) && /^\P{Cc}{1,64}$/u.test(item_code) && /^\P{Cc}{1,128}$/u.test(name);
  if (!isValid || !/^0*[1-9][0-9]{0,8}$/.test(quantity)) return { status: 422, content: "This order is incomplete or invalid." };
  const insert = "INSERT INTO orders (number, item_code, quantity, name) VALUES (?, ?, ?, ?) ON CONFLICT DO NOTHING";
  database.prepare(insert).run(number, item_code, Number(quantity), name);
  work();
  return { status: 303, location: `orders/${number}` };
}

async function acceptCancellation(number: string): Promise<Page> {
  // The server may not know the number of an order that has a key.
  if (await keys?.find(number)) return { status: 409, content: "Please call us to cancel this order." };
  const update = "UPDATE orders SET state = 'cancelling', message = 'We are cancelling it.'";
  database.prepare(`${update} WHERE number = ? AND state IN ('open', 'booked')`).run(number);
  work();
  return { status: 303, location: `../${number}` };
}

async function respond(request: IncomingMessage): Promise<Page> {
  const { url = "/" } = request;
  if (url === "/") return { status: 200, content: form() };
  if (url === "/orders" && request.method === "POST") return accept(request);
  const cancelled = /^\/orders\/([0-9a-f]{16})\/cancel$/.exec(url)?.[1];
  if (cancelled && request.method === "POST") return acceptCancellation(cancelled);
  const order = database.prepare<[string], Order>("SELECT * FROM orders WHERE number = ?").get(url.replace("/orders/", ""));
  return order ? { status: 200, content: show(order) } : { status: 404, content: "There is no such order." };
}

const server = createServer((request, response) => {
  respond(request).then(
    ({ status, location, content }) => {
      const headers = { "Content-Type": "text/html; charset=utf-8", ...(location === undefined ? {} : { Location: location }) };
      response.writeHead(status, headers).end(content);
    },
    (error: unknown) => {
      console.error(error);
      response.writeHead(500).end();
    },
  );
});
server.listen(Number(argv[2] ?? 8080), "127.0.0.1");
work();
setInterval(() => {
  try {
    work();
  } catch (error) {
    console.error(error); // such as a locked database; the next round goes on
  }
}, 2000);
