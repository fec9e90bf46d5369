/** Tests of `ensure` and `handOver` in TypeScript alone. ../../cases holds the tests that all helpers share. */
import assert from "node:assert/strict";
import { test } from "node:test";

import { Client, KeyReused, OutcomeUnknown } from "../src/index.js";
import { FakeServer, MADE, problem, ROOM } from "./support.js";

const URL = "http://shop.test";

test("a reused reference is no refusal", async () => {
  const server = new FakeServer();
  server.answers["POST /reservations/ensure"] = problem(422, "reference-reused", "never");
  await assert.rejects(new Client(URL, null, server.options).ensure("17", ROOM), KeyReused);
});

test("an order has one reference", async () => {
  const server = new FakeServer();
  const client = new Client(URL, null, server.options);
  await assert.rejects(client.ensure("17", { ...ROOM, client_reference: "18" }), { name: "TypeError", message: /^client_reference must/ });
  await assert.rejects(client.ensure(17 as unknown as string, ROOM), { name: "TypeError", message: /^reference must/ });
  assert.deepEqual(server.seen, []);
});

test("the default deadline is ten minutes", async (t) => {
  const [status, unknown] = problem(409, "outcome-unknown", "ask");
  const now = t.mock.method(performance, "now");
  for (const [elapsed, attempts] of [[590_000, 2], [600_000, 1]] as const) {
    let sent = 0;
    now.mock.mockImplementation(() => (sent ? elapsed : 0));
    const fetch = async () => ((sent += 1) === 1 ? Response.json(unknown, { status }) : Response.json(MADE, { status: 201 }));
    await Promise.allSettled([new Client(URL, null, { pause: 0, fetch }).ensure("17", ROOM)]);
    assert.equal(sent, attempts);
  }
});

test("nothing is sent after retryFor, although only the wall clock shows a sleep", async (t) => {
  const sent: (string | null)[] = [];
  t.mock.method(Date, "now", () => sent.length * 299_750);
  const [status, busy] = problem(503, "outcome-pending", "same_key");
  const fetch = async (request: Request) =>
    sent.push(request.headers.get("Prefer")) < 3 ? Response.json(busy, { status }) : Response.json(MADE, { status: 201 });
  const handedOver = new Client(URL, null, { pause: 0, fetch }).handOver("17", ROOM, { retryFor: 600_000 });
  await assert.rejects(handedOver, { message: /retryFor has run out/, code: "outcome-pending", attempts: 2 });
  assert.deepEqual(sent, ["respond-async, retry-for=600", "respond-async, retry-for=300"]);
});

test("retryFor is checked", async () => {
  const server = new FakeServer();
  const handOver = (options: unknown) => new Client(URL, null, server.options).handOver("17", ROOM, options as { retryFor: number });
  for (const options of [{ retryFor: "600" }, 600_000]) await assert.rejects(handOver(options), { name: "TypeError", message: /retryFor/ });
  for (const retryFor of [NaN, Infinity]) await assert.rejects(handOver({ retryFor }), { name: "RangeError", message: /^retryFor must/ });
  await assert.rejects(handOver({ retryFor: -5000 }), OutcomeUnknown);
  assert.deepEqual(server.seen, []);
});

test("no key is sent without a store", async () => {
  const server = new FakeServer();
  await assert.rejects(new Client(URL, null, server.options).create("17", ROOM), { name: "TypeError", message: /^store must/ });
  assert.deepEqual(server.seen, []);
});
