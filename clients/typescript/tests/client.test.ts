/** Tests of the TypeScript client alone. ../../cases holds the tests that all helpers share. */
import assert from "node:assert/strict";
import { mkdtemp, readdir, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, test } from "node:test";

import { FileStore } from "../src/file-store.js";
import { Client, DamagedRecord, MemoryStore, OutcomeUnknown, type IntentRecord } from "../src/index.js";
import { FakeServer, MADE, NO_CONNECTION, ROOM } from "./support.js";

const NO_SERVER = "http://shop.test";

let folder: string;
beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), "store."));
});
afterEach(() => rm(folder, { recursive: true }));

test("a request that is not JSON is not stored", async () => {
  const client = new Client(NO_SERVER, new FileStore(folder));
  await assert.rejects(client.create("order", { ...ROOM, quantity: NaN }), TypeError);
  await assert.rejects(client.create("order", { ...ROOM, quantity: 1n as unknown as number }), TypeError);
  await assert.rejects(client.create("order", { ...ROOM, note: "\ud800" }), TypeError);
  await assert.rejects(client.create("order\ud800", ROOM), TypeError);
  assert.deepEqual(await readdir(folder), []);
});

test("an invalid date is neither stored nor sent", async () => {
  const server = new FakeServer();
  const client = new Client(NO_SERVER, new FileStore(folder), server.options);
  const likeLuxon = { toJSON: () => null, valueOf: () => NaN };
  for (const date of [new Date("next Friday"), likeLuxon]) {
    const times = { starts_at: date as unknown as string };
    const refused = { name: "TypeError", message: "starts_at is an invalid date" };
    await assert.rejects(client.change("change", MADE.id, times, '"e1"'), refused);
    await assert.rejects(client.create("order", { ...ROOM, ...times }), refused);
    await assert.rejects(client.ensure("order", { ...ROOM, ...times }), refused);
  }
  assert.deepEqual([server.seen, await readdir(folder)], [[], []]);
});

test("a valid date and null are sent", async () => {
  const server = new FakeServer();
  server.answers[`PATCH /reservations/${MADE.id}`] = [200, MADE];
  const change = { starts_at: new Date(0) as unknown as string, ends_at: null };
  await new Client(NO_SERVER, new MemoryStore(), server.options).change("change", MADE.id, change, '"e1"');
  assert.equal(server.seen[0]?.body, '{"starts_at":"1970-01-01T00:00:00.000Z","ends_at":null}');
});

test("an order without a name is refused", async () => {
  for (const intent of ["", undefined, 17]) {
    await assert.rejects(new Client(NO_SERVER, new MemoryStore()).create(intent as string, ROOM), { name: "TypeError", message: /^intent must/ });
  }
});

test("an invalid header value is not stored", async () => {
  const client = new Client(NO_SERVER, new FileStore(folder));
  await assert.rejects(client.change("change", "1", { quantity: 2 }, '"1"\r\nX: y'), TypeError);
  assert.deepEqual(await readdir(folder), []);
  assert.throws(() => new Client(NO_SERVER, new FileStore(folder), { token: "秘密" }), TypeError);
});

test("absent, null and undefined are the same request", async () => {
  const client = new Client(NO_SERVER, new MemoryStore(), { deadline: 100, fetch: NO_CONNECTION });
  for (const request of [ROOM, { ...ROOM, note: null }, { ...ROOM, note: undefined as unknown as null }]) {
    await assert.rejects(client.create("order", request), OutcomeUnknown);
  }
});

test("anything but a record is damaged", async () => {
  for (const found of [undefined, null, {}, [], "order-1"]) {
    const record = found as unknown as IntentRecord;
    const store = { begin: async () => record, save: async () => {}, find: async () => record, unfinished: async () => [] };
    await assert.rejects(new Client(NO_SERVER, store).create("order-1", ROOM), (error) => {
      return error instanceof DamagedRecord && error.message.includes('intent "order-1" in the store');
    });
  }
});

test("an invalid setting is named", () => {
  const wrong = {
    deadline: [NaN, -1, Infinity, "5", true],
    attemptTimeout: [NaN, -1, 0, "5"],
    pause: [NaN, -1, Infinity, 3_600_001, "5"],
    keepFor: [NaN, -1, 0, "5"],
    token: ["", "a\n", " a", 5],
    fetch: [5],
  };
  for (const [name, values] of Object.entries(wrong)) {
    for (const value of values) {
      assert.throws(
        () => new Client(NO_SERVER, new MemoryStore(), { [name]: value }),
        (error) => error instanceof Error && error.message.startsWith(name) && (name === "token" || error.message.includes(String(value))),
        `${name}: ${String(value)}`,
      );
    }
  }
  for (const url of ["", "127.0.0.1:8000", "ftp://127.0.0.1", 5]) {
    assert.throws(() => new Client(url as string, new MemoryStore()), { message: /^baseUrl/ });
  }
  assert.throws(() => new Client(NO_SERVER, {} as MemoryStore), { message: /^store/ });
});

test("attemptTimeout and keepFor may be infinite", async () => {
  const options = { deadline: 100, attemptTimeout: Infinity, keepFor: Infinity, fetch: NO_CONNECTION };
  await assert.rejects(new Client(NO_SERVER, new MemoryStore(), options).create("order", ROOM), OutcomeUnknown);
});

test("a fetch function that ignores the signal cannot stop the program", async () => {
  const options = { deadline: 100, fetch: () => new Promise<Response>(() => {}) };
  await assert.rejects(new Client(NO_SERVER, new MemoryStore(), options).create("order", ROOM), OutcomeUnknown);
});

test("an erased response is no refusal, even if an earlier release stored it as one", async () => {
  const store = new MemoryStore();
  const body = { type: "/p", title: "t", status: 410, detail: "d", code: "answer-erased" as const, retry: "never" as const };
  const request = { if_match: null, body: ROOM };
  const record = { intent: "order", key: "key", created_at_ms: Date.now(), method: "POST", path: "/reservations", request, replaced: [] };
  await store.begin("order", { ...record, state: "final", answer: { status: 410, etag: null, body } });
  const server = new FakeServer();
  server.answers = {
    "POST /reservations": [410, body],
    "GET /idempotency-keys/key": [200, { operation: "createReservation", state: "completed", reservation_id: MADE.id }],
    [`GET /reservations/${MADE.id}`]: [200, MADE],
  };
  const client = new Client("http://shop.test", store, server.options);
  assert.equal((await client.create("order", ROOM)).reservation.id, MADE.id);
});

test("after a sleep of the machine the client asks for the time again", async (t) => {
  const server = new FakeServer();
  const store = new MemoryStore();
  const { save } = store;
  t.mock.method(store, "save", function (this: MemoryStore, intent: string, record: IntentRecord) {
    if (server.questions === 1) t.mock.method(Date, "now", () => new Date().getTime() + 86_400_000);
    return save.call(this, intent, record);
  });
  await new Client("http://shop.test", store, server.options).create("order", ROOM);
  assert.deepEqual([server.questions, server.seen.length], [2, 1]);
});

test("after a sleep before the first attempt the client asks for the time", async (t) => {
  const server = new FakeServer();
  const store = new MemoryStore();
  const client = new Client("http://shop.test", store, server.options);
  for (const intent of ["order-1", "order-2"]) await client.create(intent, ROOM);
  assert.equal(server.questions, 1);
  const { begin } = store;
  t.mock.method(store, "begin", function (this: MemoryStore, intent: string, record: IntentRecord) {
    t.mock.method(Date, "now", () => new Date().getTime() + 86_400_000);
    return begin.call(this, intent, record);
  });
  await client.create("order-3", ROOM);
  assert.deepEqual([server.questions, server.seen.length], [2, 3]);
});
