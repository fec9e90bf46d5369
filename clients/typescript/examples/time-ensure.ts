/** The TypeScript part of clients/cases/bench.py, which describes the arguments and the output. */
import assert from "node:assert/strict";

import { Client, type NewReservation, type Reservation } from "../src/index.js";

const [url, prefix, calls, json] = process.argv.slice(2);
assert(url && prefix && calls && json, "usage: time-ensure URL PREFIX CALLS ORDER");
const order: NewReservation = JSON.parse(json);
const client = new Client(url);
const library = [];
const bare = [];

function check(booked: Reservation, reference: string): void {
  assert.deepEqual([booked.status, booked.client_reference, booked.metadata], ["confirmed", reference, order.metadata]);
}

for (let call = 0; call < Number(calls); call++) {
  let reference = `${prefix}-a${call}`;
  let start = performance.now();
  const answer = await client.ensure(reference, order);
  library.push((performance.now() - start) / 1000);
  assert(!answer.replayed && answer.attempts === 1);
  check(answer.reservation, reference);

  reference = `${prefix}-b${call}`;
  start = performance.now();
  const response: Response = await fetch(`${url}/reservations/ensure`, {
    method: "POST",
    headers: { "Accept-Encoding": "identity", "Content-Type": "application/json" },
    body: JSON.stringify({ ...order, client_reference: reference }),
  });
  const booked: Reservation = await response.json();
  bare.push((performance.now() - start) / 1000);
  assert.equal(response.status, 201);
  check(booked, reference);
}
console.log(JSON.stringify({ library, bare }));
