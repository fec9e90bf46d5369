/** What every store must do. The test of PostgreSQL needs TEST_DATABASE_URL; `.ci/with-postgres` sets it. */
import assert from "node:assert/strict";
import { promises } from "node:fs";
import { chmod, mkdir, readdir, readFile, stat, symlink, utimes, writeFile } from "node:fs/promises";
import { syncBuiltinESMExports } from "node:module";
import { connect, createServer, type AddressInfo, type Socket } from "node:net";
import { join } from "node:path";
import { chdir, cwd, env, umask } from "node:process";
import { after, test, type TestContext } from "node:test";

import Database from "better-sqlite3";
import pg from "pg";

import { FileStore } from "../src/file-store.js";
import { Client, DamagedRecord, MemoryStore, type ClientOptions, type IntentRecord, type Store } from "../src/index.js";
import { PostgresStore } from "../src/postgres-store.js";
import { SqliteStore } from "../src/sqlite-store.js";
import { CREATE } from "../src/table.js";
import { FakeServer, MADE, newFolder, ROOM } from "./support.js";

const OPEN: IntentRecord = {
  ...{ intent: "order", key: "key-1", created_at_ms: 1, method: "POST", path: "/reservations", request: { if_match: null, body: ROOM } },
  ...{ replaced: [], state: "open", answer: null, token: null, witness: null },
};
const FINAL: IntentRecord = { ...OPEN, state: "final", answer: { status: 201, etag: null, body: MADE } };

/** Opens the same store again and again, like programs that share it. */
async function openers(): Promise<Record<string, () => Store>> {
  const folder = await newFolder();
  const memory = new MemoryStore();
  const stores: Record<string, () => Store> = {
    MemoryStore: () => memory,
    FileStore: () => new FileStore(join(folder, "new", "intents")),
    SqliteStore: () => new SqliteStore(join(folder, "shop.db")),
  };
  const server = env["TEST_DATABASE_URL"];
  if (server !== undefined) {
    const name = `store_${Date.now()}`;
    const admin = new pg.Client(server);
    await admin.connect();
    await admin.query(`CREATE DATABASE ${name}`);
    await admin.query(`ALTER DATABASE ${name} SET synchronous_commit = off`);
    await admin.query(`ALTER DATABASE ${name} SET default_transaction_isolation = 'repeatable read'`);
    const opened: PostgresStore[] = [];
    after(async () => {
      await Promise.all(opened.map((store) => store.close()));
      await admin.query(`DROP DATABASE ${name}`);
      await admin.end();
    });
    stores["PostgresStore"] = () => {
      const url = new URL(server);
      url.pathname = name;
      opened.push(new PostgresStore(url.href));
      return opened.at(-1)!;
    };
  }
  return stores;
}

for (const [name, open] of Object.entries(await openers())) {
  test(`${name}: the first record of an intent stays`, async () => {
    const drafts = Array.from({ length: 20 }, (_, number) => ({ ...OPEN, intent: "first", key: `key-${number}` }));
    const begun = await Promise.all(drafts.map((draft) => open().begin("first", draft)));
    assert.equal(new Set(begun.map(({ key }) => key)).size, 1);
    assert.deepEqual(await open().find("first"), begun[0]);
    assert.equal(await open().find("another"), undefined);
  });

  test(`${name}: a final record is never replaced`, async () => {
    await open().begin("order", OPEN);
    const corrected = Array.from({ length: 20 }, (_, number) => ({ ...OPEN, created_at_ms: number }));
    const saves = corrected.map((record, number) => open().save("order", number === 7 ? FINAL : record));
    await Promise.all(saves);
    assert.deepEqual(await open().find("order"), FINAL);
    assert.deepEqual(await open().save("order", OPEN), FINAL);
    assert.deepEqual(await open().unfinished?.(), ["first"]);
  });
}

/** Returns the URL of a new database, and a connection to it. */
async function newDatabase(t: TestContext, server: string): Promise<[URL, pg.Client]> {
  const url = new URL(server);
  url.pathname = `store_${crypto.randomUUID().replaceAll("-", "")}`;
  const [admin, owner] = [new pg.Client(server), new pg.Client(url.href)];
  await admin.connect();
  await admin.query(`CREATE DATABASE ${url.pathname.slice(1)}`);
  await owner.connect();
  t.after(async () => {
    await owner.end();
    await admin.query(`DROP DATABASE ${url.pathname.slice(1)} WITH (FORCE)`);
    await admin.end();
  });
  return [url, owner];
}

for (const table of ["a new", "an existing"]) {
  test(`PostgresStore: the roles of a host's REST API cannot read the guests in ${table} table`, async (t) => {
    if (env["TEST_DATABASE_URL"] === undefined) return t.skip();
    const [url, owner] = await newDatabase(t, env["TEST_DATABASE_URL"]);
    for (const role of ["anon", "authenticated"]) {
      // Roles belong to the server, which other tests share.
      await owner.query(`DO $$ BEGIN CREATE ROLE ${role}; EXCEPTION WHEN duplicate_object OR unique_violation THEN END $$`);
    }
    await owner.query("ALTER DEFAULT PRIVILEGES GRANT ALL ON TABLES TO anon, authenticated, pg_monitor");
    if (table === "an existing") await owner.query(CREATE);
    const stores = Array.from({ length: 8 }, () => new PostgresStore(url.href));
    await Promise.all(stores.map((store) => store.begin("order", OPEN).finally(() => store.close())));
    const mayUse = "SELECT has_table_privilege($1, 'reservation_intents', 'SELECT, INSERT, UPDATE, DELETE, TRUNCATE') AS may";
    for (const [role, may] of Object.entries({ anon: false, authenticated: false, pg_monitor: true })) {
      assert.deepEqual((await owner.query(mayUse, [role])).rows, [{ may }], role);
    }
  });
}

test("PostgresStore: a commit waits for the disk and the standby", async (t) => {
  if (env["TEST_DATABASE_URL"] === undefined) return t.skip();
  const [url, observer] = await newDatabase(t, env["TEST_DATABASE_URL"]);
  await observer.query(`${CREATE}; ALTER TABLE reservation_intents ADD used TEXT DEFAULT current_setting('synchronous_commit')`);
  for (const [setting, used] of Object.entries({ off: "on", local: "on", remote_apply: "remote_apply" })) {
    url.searchParams.set("options", `-c synchronous_commit=${setting}`);
    const store = new PostgresStore(url.href);
    await store.begin(setting, { ...OPEN, intent: setting }).finally(() => store.close());
    assert.deepEqual((await observer.query("SELECT used FROM reservation_intents WHERE intent = $1", [setting])).rows, [{ used }]);
  }
});

test("PostgresStore: a connection that breaks in a transaction does not end the program", async (t) => {
  if (env["TEST_DATABASE_URL"] === undefined) return t.skip();
  const server = new URL(env["TEST_DATABASE_URL"]);
  const admin = new pg.Client(server.href);
  await admin.connect();
  await admin.query("SELECT pg_advisory_lock(hashtext('reservation_intents'))"); // the store waits for it to create its table
  const sockets: Socket[] = [];
  const relay = createServer((client) => {
    const database = connect(Number(server.port), server.hostname);
    client.pipe(database).pipe(client);
    client.on("close", () => database.destroy());
    sockets.push(client);
  });
  await new Promise<void>((resolve) => relay.listen(0, "127.0.0.1", resolve));
  const near = new URL(server);
  near.port = String((relay.address() as AddressInfo).port);
  let crash: unknown; // the test runner itself ignores errors of connections
  process.once("uncaughtExceptionMonitor", (error) => (crash = error));
  const store = new PostgresStore(near.href);
  const finding = assert.rejects(store.find("order"), /terminated/);
  while ((await admin.query("SELECT 1 FROM pg_locks WHERE locktype = 'advisory' AND NOT granted")).rowCount === 0);
  for (const socket of sockets) socket.destroy();
  await finding;
  await store.close();
  await admin.end();
  relay.close();
  assert.equal(crash, undefined);
});

test("PostgresStore gives up a connection that the network dropped", { timeout: 60_000 }, async (t) => {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const READY = Buffer.from("R\0\0\0\x08\0\0\0\0Z\0\0\0\x05I"); // accepts the login
  for (const logsIn of [false, true]) {
    const silent = createServer((socket) => {
      const timePasses = () => t.mock.timers.tick(30_000);
      socket.once("data", () => (logsIn ? socket.once("data", timePasses).write(READY) : timePasses()));
    });
    await new Promise<void>((resolve) => silent.listen(0, "127.0.0.1", resolve));
    const store = new PostgresStore(`postgres://shop@127.0.0.1:${(silent.address() as AddressInfo).port}/shop`);
    await assert.rejects(store.find("order"), /timeout/);
    await store.close();
    silent.close();
  }
});

test("the tables of Python and TypeScript are the same", async () => {
  const path = join(await newFolder(), "shop.db");
  const database = new Database(path);
  database.exec("CREATE TABLE reservation_intents (intent TEXT PRIMARY KEY, state TEXT NOT NULL, record TEXT NOT NULL)");
  database.prepare("INSERT INTO reservation_intents VALUES ('order', 'final', ?)").run(JSON.stringify(FINAL));
  database.prepare("INSERT INTO reservation_intents VALUES ('broken', 'open', '{')").run();
  const store = new SqliteStore(path);
  assert.deepEqual(await store.begin("order", OPEN), FINAL);
  await assert.rejects(store.find("broken"), DamagedRecord);
});

test("the table of release 0.3.0 is read", async () => {
  const path = join(await newFolder(), "shop.db");
  new Database(path).exec(await readFile(new URL("../../../cases/intents-0.3.0.sql", import.meta.url), "utf8"));
  const store = new SqliteStore(path);
  const states = await Promise.all(["final", "rejected", "refused", "open"].map(async (name) => (await store.find(`order-${name}`))?.state));
  assert.deepEqual(states, ["final", "final", "correctable", "open"]);
});

test("SqliteStore syncs each commit and keeps the journal mode", async (t) => {
  const exec = t.mock.method(Database.prototype, "exec"); // reveals the store's private connection
  for (const mode of ["delete", "wal"]) {
    const path = join(await newFolder(), "shop.db");
    new Database(path).pragma(`journal_mode = ${mode}`);
    await new SqliteStore(path).begin("order", OPEN);
    const connection = exec.mock.calls.at(-1)?.this as Database.Database;
    assert.equal(connection.pragma("journal_mode", { simple: true }), mode);
    assert.equal(connection.pragma("synchronous", { simple: true }), 3); // EXTRA
  }
});

test("only the owner may read a new file of SqliteStore", async (t) => {
  const before = umask(0o022);
  t.after(() => umask(before));
  const folder = await newFolder();
  await symlink("linked.db", join(folder, "link.db"));
  await writeFile(join(folder, "old.db"), "");
  await chmod(join(folder, "old.db"), 0o640);
  for (const [name, mode] of [["new.db", 0o600], ["link.db", 0o600], ["old.db", 0o640]] as const) {
    await new SqliteStore(join(folder, name)).begin("order", OPEN);
    assert.equal((await stat(join(folder, name))).mode & 0o777, mode, name);
  }
});

test("SqliteStore waits for the program's own transaction", async () => {
  const path = join(await newFolder(), "shop.db");
  const store = new SqliteStore(path);
  const orders = new Database(path);
  orders.exec("BEGIN IMMEDIATE");
  const begun = store.begin("order", OPEN);
  setImmediate(() => orders.exec("COMMIT")); // never runs if the store blocks the program
  assert.deepEqual(await begun, OPEN);
});

test("FileStore stays in its folder and reads only its own files", async () => {
  const folder = await newFolder();
  const before = cwd();
  chdir(folder);
  const store = new FileStore("intents");
  await mkdir("intents");
  chdir(before);
  const intents = join(folder, "intents");
  const digest = "0".repeat(64);
  for (const name of ["report.tmp", `${digest}.old.tmp`, `${digest}.young.tmp`, "notes.json"]) await writeFile(join(intents, name), "{");
  for (const name of ["report.tmp", `${digest}.old.tmp`]) await utimes(join(intents, name), 1, 1);
  await store.begin("order", OPEN);
  assert.deepEqual(await store.unfinished(), ["order"]);
  const [record, ...others] = (await readdir(intents)).sort((a, b) => Number(b.length === 69) - Number(a.length === 69));
  assert.deepEqual(others.sort(), [`${digest}.young.tmp`, "notes.json", "report.tmp"]);
  assert.equal((await stat(join(intents, record!))).mode & 0o777, 0o600);
});

test("FileStore says that a file system has no hard links", async () => {
  const folder = await newFolder();
  const { link } = promises;
  promises.link = async () => {
    throw Object.assign(new Error("operation not permitted"), { code: "EPERM" });
  };
  syncBuiltinESMExports();
  try {
    await assert.rejects(new FileStore(folder).begin("order", OPEN), /has no hard links; choose a folder on another disk/);
  } finally {
    promises.link = link;
    syncBuiltinESMExports();
  }
  assert.deepEqual(await readdir(folder), []);
});

test("FileStore calls no record damaged while the process has too many open files", async (t) => {
  const store = new FileStore(await newFolder());
  await store.begin("order", OPEN);
  const read = t.mock.method(promises, "readFile", () => Promise.reject(Object.assign(new Error("too many"), { code: "EMFILE" })));
  syncBuiltinESMExports();
  try {
    await assert.rejects(store.unfinished(), { code: "EMFILE" });
    await assert.rejects(store.find("order"), { code: "EMFILE" });
  } finally {
    read.mock.restore();
    syncBuiltinESMExports();
  }
});

test("a store with begin and save alone works", async () => {
  const records = new Map<string, IntentRecord>();
  const store = {
    begin: async (intent: string, record: IntentRecord) => records.get(intent) ?? (records.set(intent, record), record),
    save: async (intent: string, record: IntentRecord) => void records.set(intent, record),
  };
  const client = new Client("http://shop.test", store, new FakeServer().options);
  for (const intent of ["order", "8E03978E-40D5-43E8-BC93-6894A57F9324"]) {
    const made = await client.create(intent, ROOM);
    assert.deepEqual(await client.create(intent, ROOM), { ...made, attempts: 0 });
  }
  await assert.rejects(client.lookUp("order"), /no method find/);
  await assert.rejects(client.unfinished(), /no method unfinished/);
});

test("a save that returns no record counts as done", async () => {
  for (const result of [undefined, 1, { changes: 1 }, { intent: "order", state: "final" }]) {
    const inner = new MemoryStore();
    const store: Store = {
      begin: (intent, record) => inner.begin(intent, record),
      save: (intent, record) => inner.save(intent, record).then(() => result),
      find: (intent) => inner.find(intent),
    };
    const client = new Client("http://shop.test", store, new FakeServer().options);
    assert.deepEqual([(await client.create("order", ROOM)).attempts, (await client.create("order", ROOM)).attempts], [1, 0]);
  }
});

test("the final record of another program stays, and nothing is sent", async () => {
  const [store, server] = [new MemoryStore(), new FakeServer()];
  const refused = await store.begin("order", { ...OPEN, state: "correctable", created_at_ms: Date.now() });
  const options: ClientOptions = {
    ...server.options,
    fetch: async (request) => {
      // The other program gets its response while this one asks for the time.
      await store.save("order", { ...refused, state: "final", answer: FINAL.answer });
      return server.options.fetch!(request);
    },
  };
  assert.equal((await new Client("http://shop.test", store, options).create("order", ROOM)).reservation.id, MADE.id);
  assert.deepEqual([server.seen, (await store.find("order"))?.state], [[], "final"]);
});

test("the client sorts a store's intents although they began in one millisecond", async (t) => {
  const store = new MemoryStore();
  const list = store.unfinished.bind(store);
  store.unfinished = async () => (await list()).sort();
  const client = new Client("http://shop.test", store, { deadline: 0 });
  t.mock.timers.enable({ apis: ["Date"], now: Date.now() });
  for (const intent of "cab") await assert.rejects(client.create(intent, ROOM), /deadline/);
  assert.deepEqual(await client.unfinished(), [..."cab"]);
});

test("a later change does not overtake one whose store has failed", async () => {
  const store = new MemoryStore();
  const client = new Client("http://shop.test", store, { deadline: 0 });
  for (const intent of ["time", "note"]) await assert.rejects(client.change(intent, MADE.id, { note: intent }, '"1"'), /deadline/);
  const find = store.find.bind(store);
  let readsLeft = 0;
  store.find = async (intent) => {
    if (intent === "time" && readsLeft-- === 0) throw new Error("the store is down");
    return find(intent);
  };
  // The first read lists the intents, and the second resumes one.
  for (const reads of [0, 1]) {
    readsLeft = reads;
    const errors = new Map<string, string>();
    for await (const { intent, error } of client.resume(() => true)) errors.set(intent, String(error));
    assert.match(errors.get("note") ?? "", /waits, because the store failed for intent "time"/);
  }
});
