/** Keeps intents in the table `reservation_intents` of an SQLite file (Node.js). Install `better-sqlite3`. */
import { closeSync, existsSync, openSync } from "node:fs";
import { resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";

import Database from "better-sqlite3";

import { encode } from "./json.js";
import type { IntentRecord, Store } from "./store.js";
import { BEGIN, CREATE, FIND, recordOf, SAVE, UNFINISHED } from "./table.js";

const LONGEST_WAIT = 30_000;

/**
 * Give the store a file of its own. In the file of your orders, it would wait for your open cursors and transactions.
 *
 * If your program opens that file with another driver, the two break each other's locks, and keys get lost.
 */
export class SqliteStore implements Store {
  readonly #database: Database.Database;

  constructor(path: string) {
    if (path === "" || path === ":memory:") throw new TypeError("path must name a file; MemoryStore keeps intents in memory");
    // Only the owner may read a new file, because it holds names and notes. An existing file is not opened here, because closing it
    // would release the locks of this process.
    if (!existsSync(path)) closeSync(openSync(path, "a", 0o600));
    this.#database = new Database(resolve(path)); // the program may change its working directory
    // SQLite commits by deleting its rollback journal. FULL does not sync that, so a power cut could lose the key.
    this.#database.pragma("synchronous = EXTRA");
    this.#database.exec(CREATE);
    this.#database.pragma("busy_timeout = 0"); // `#run` waits instead, because SQLite would block the whole program
  }

  async begin(intent: string, record: IntentRecord): Promise<IntentRecord> {
    return this.#write(BEGIN, intent, record);
  }

  async save(intent: string, record: IntentRecord): Promise<IntentRecord> {
    return this.#write(SAVE, intent, record);
  }

  async find(intent: string): Promise<IntentRecord | undefined> {
    return this.#run(() => this.#read(intent));
  }

  async unfinished(): Promise<string[]> {
    return this.#run(() => this.#database.prepare<[], { intent: string }>(UNFINISHED).all().map(({ intent }) => intent));
  }

  close(): void {
    this.#database.close();
  }

  async #write(statement: string, intent: string, record: IntentRecord): Promise<IntentRecord> {
    const content = encode(record);
    const write = this.#database.transaction(() => {
      const { changes } = this.#database.prepare(statement).run(intent, record.state, content);
      return changes > 0 ? record : (this.#read(intent) ?? record);
    });
    return this.#run(() => write.immediate());
  }

  #read(intent: string): IntentRecord | undefined {
    return recordOf(intent, this.#database.prepare<[string], { record: string }>(FIND).all(intent));
  }

  /** Repeats the work while another connection writes. */
  async #run<T>(work: () => T): Promise<T> {
    const end = performance.now() + LONGEST_WAIT;
    for (;;) {
      try {
        return work();
      } catch (error) {
        const isBusy = error instanceof Database.SqliteError && error.code.startsWith("SQLITE_BUSY");
        if (!isBusy || performance.now() > end) throw error;
        await sleep(5 + Math.random() * 20);
      }
    }
  }
}
