// Every scenario of docs/start/try-it.md. Arguments: the address of the server, and a folder for the intents.
import { basename } from "node:path";

import { Client, IntentMismatch, NeedsCorrection, OutcomeUnknown, Rejected } from "../src/index.js";
import { FileStore } from "../src/file-store.js";

const [address, folder] = process.argv.slice(2) as [string, string];
const client = (deadline = 30_000) =>
  new Client(address, new FileStore(folder), { attemptTimeout: 2000, deadline });
// An intent is unique in its account, so each run has its own.
const order = (number: number) => `${basename(folder)}-order-${number}`;
const room = { item_code: "ROOM-101", quantity: 1, reserved_by: "taro" };

// Returns the error of a call that must fail.
const errorOf = async <E>(call: Promise<unknown>, Kind: new (...args: never[]) => E): Promise<E | undefined> => {
  try {
    await call;
    return undefined;
  } catch (error) {
    if (error instanceof Kind) return error;
    throw error;
  }
};

// Two calls with the same intent make one booking.
const [first, again] = [await client().create(order(1), room), await client().create(order(1), room)];
console.log("same reservation:", first.reservation.id === again.reservation.id);

// The booking takes longer than one attempt, so the client retries.
const slow = await client().create(order(2), { ...room, item_code: "SLOW-3" });
console.log("slow booking:", slow.reservation.status);

// The server responds before the booking is finished, and the client polls.
const later = await client().create(order(3), { ...room, item_code: "SLOW-3" }, { respondAsync: true });
console.log("asynchronous booking:", later.reservation.status);

// The booking system books, but its response gets lost.
const lost = await client().create(order(4), { ...room, item_code: "DROP" });
console.log("lost response:", lost.reservation.status);

const refused = await errorOf(client().create(order(5), { ...room, item_code: "SOLD-OUT" }), Rejected);
console.log("refused booking:", refused?.code);

// After an invalid request, the same intent accepts a corrected one.
const invalid = await errorOf(client().create(order(6), { ...room, quantity: 0 }), NeedsCorrection);
console.log("invalid value:", invalid?.problem?.errors?.[0]?.pointer);
console.log("corrected request:", (await client().create(order(6), room)).reservation.status);

// The booking system stays busy until the deadline.
// Then lookUp finds that nothing was booked, and the intent accepts another request.
const unknown = await errorOf(client(3000).create(order(7), { ...room, item_code: "BUSY" }), OutcomeUnknown);
console.log("unknown outcome:", unknown?.code);
console.log("nothing booked:", (await client().lookUp(order(7))) === undefined);
console.log("another request:", (await client().create(order(7), room)).reservation.status);

// An intent with a final response accepts no other request.
if (await errorOf(client().create(order(1), { ...room, item_code: "ROOM-102" }), IntentMismatch))
  console.log("another request for order-1: not sent");

// A change needs the ETag of the current version.
const { id } = first.reservation;
const changed = await client().change("change-1", id, { quantity: 2 }, first.etag ?? "");
console.log("changed quantity:", changed.reservation.quantity);
const stale = await errorOf(client().change("change-2", id, { quantity: 3 }, first.etag ?? ""), NeedsCorrection);
console.log("change with an old ETag:", stale?.code);

await client().cancel(id);
console.log("after cancelling:", (await client().get(id)).reservation.status);
