/** A program as its author wrote it for release 0.2.0, with strict types. It must still compile and work. */
import assert from "node:assert/strict";
import { mkdtemp } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";

import { Client, MemoryStore, OutcomeUnknown, Rejected, ReservationError } from "../src/index.js";
import type { Answer, ClientOptions, IntentRecord, NewReservation, Problem, Reservation, Store } from "../src/index.js";
import { FileStore } from "../src/file-store.js";

/** Has one column for each member of a record, so it drops members that it does not know. */
class Table implements Store {
  readonly rows = new Map<string, IntentRecord>();

  async begin(intent: string, record: IntentRecord): Promise<IntentRecord> {
    if (!this.rows.has(intent)) await this.save(intent, record);
    return this.rows.get(intent)!;
  }

  async save(intent: string, { key, created_at_ms, method, path, request, replaced, state, answer }: IntentRecord): Promise<void> {
    this.rows.set(intent, { intent, key, created_at_ms, method, path, request, replaced, state, answer });
  }

  async find(intent: string): Promise<IntentRecord | undefined> {
    return this.rows.get(intent);
  }
}

/** Hands on to another store. */
class Logged implements Store {
  readonly log: string[] = [];
  constructor(readonly inner: Store) {}

  begin(intent: string, record: IntentRecord): Promise<IntentRecord> {
    return this.inner.begin(intent, record);
  }

  save(intent: string, record: IntentRecord): Promise<void> {
    this.log.push(record.state);
    return this.inner.save(intent, record);
  }

  find(intent: string): Promise<IntentRecord | undefined> {
    return this.inner.find(intent);
  }
}

class Careful extends FileStore {
  override async save(intent: string, record: IntentRecord): Promise<void> {
    await super.save(intent, record);
  }
}

class Shop extends Client {
  constructor(store: Store, options: ClientOptions = {}) {
    super("http://reservations.test", store, { token: "t", deadline: 5000, attemptTimeout: 1000, pause: 0, keepFor: 60_000, fetch: serve, ...options });
  }
}

const room: NewReservation = { item_code: "ROOM", quantity: 1, reserved_by: "taro" };
const made: Reservation = {
  ...{ id: "r-1", status: "confirmed", item_code: "ROOM", quantity: 1, reserved_by: "taro", booking_id: "b-1" },
  ...{ starts_at: null, ends_at: null, note: null, created_at: "2030-01-01T00:00:00Z", updated_at: "2030-01-01T00:00:00Z" },
};
const refused: Problem = { type: "/p", title: "t", status: 422, detail: "d", code: "booking-rejected", retry: "never" };

async function serve(request: Request): Promise<Response> {
  if (request.url.endsWith("/idempotency-policy")) return Response.json({ retention_ms: 86_400_000 });
  const isSoldOut = (await request.text()).includes("SOLD-OUT");
  return isSoldOut ? Response.json(refused, { status: 422 }) : Response.json(made, { status: 201, headers: { ETag: '"1"' } });
}

test("a program of the release works", async () => {
  const folder = await mkdtemp(join(tmpdir(), "released."));
  const stores: Store[] = [new Table(), new MemoryStore(), new Logged(new MemoryStore()), new Careful(folder), new Logged(new FileStore(folder + "/2"))];
  for (const store of stores) {
    const shop = new Shop(store);
    const booked: Answer = { reservation: made, etag: '"1"', replayed: false, attempts: 1 };
    assert.deepEqual(await shop.create("order", room, { respondAsync: false }), booked);
    for (const _ of [1, 2]) await assert.rejects(shop.create("refused", { ...room, item_code: "SOLD-OUT" }), Rejected);
    assert.deepEqual([(await shop.create("order", room)).attempts, (await shop.lookUp("order"))?.attempts], [0, 0]);
    await assert.rejects(new Shop(store, { deadline: 0 }).create("late", room), OutcomeUnknown);
    assert.equal((await store.find("order"))?.state, "final");
  }
});

test("errors are built as before", () => {
  const error = new Rejected("why", refused, 2, { cause: "a test" });
  assert.ok(error instanceof ReservationError);
  assert.deepEqual([error.message, error.name, error.code, error.attempts, error.intent], ["why", "Rejected", "booking-rejected", 2, undefined]);
});

/** Updates only the columns that release 0.2.0 ever changed, and returns what its driver returns. */
class Update extends Table {
  result: any;

  override async save(intent: string, record: IntentRecord): Promise<void> {
    await super.save(intent, { ...record, created_at_ms: (this.rows.get(intent) ?? record).created_at_ms });
    return this.result;
  }
}

test("save may return the result of its driver", async () => {
  for (const result of [1, true, [], { changes: 1 }, { intent: "order", state: "final" }]) {
    const shop = new Shop(Object.assign(new Update(), { result }));
    assert.deepEqual([(await shop.create("order", room)).attempts, (await shop.create("order", room)).attempts], [1, 0]);
  }
});

test("a store that never updates the time gets it at the beginning", async () => {
  const [store, before] = [new Update(), Date.now()];
  await new Shop(store).create("order", room);
  assert.ok(store.rows.get("order")!.created_at_ms >= before);
});

test("a UUID needs no find", async () => {
  const intent = "8E03978E-40D5-43E8-BC93-6894A57F9324";
  const shop = new Shop(Object.assign(new Table(), { find: undefined }) as Store);
  assert.deepEqual([(await shop.create(intent, room)).attempts, (await shop.create(intent, room)).attempts], [1, 0]);
});
