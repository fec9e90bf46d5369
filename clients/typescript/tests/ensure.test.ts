/** Tests of `ensure` in TypeScript alone. ../../cases holds the tests that all helpers share. */
import assert from "node:assert/strict";
import { test } from "node:test";

import { Client, KeyReused } from "../src/index.js";
import { FakeServer, problem, ROOM } from "./support.js";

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

test("no key is sent without a store", async () => {
  const server = new FakeServer();
  await assert.rejects(new Client(URL, null, server.options).create("17", ROOM), { name: "TypeError", message: /^store must/ });
  assert.deepEqual(server.seen, []);
});
