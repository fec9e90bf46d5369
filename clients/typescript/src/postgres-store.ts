/** Keeps intents in the table `reservation_intents` of a PostgreSQL database (Node.js). Install `pg`. */
import pg from "pg";

import { encode } from "./json.js";
import type { IntentRecord, Store } from "./store.js";
import { BEGIN, CREATE, FIND, recordOf, SAVE, UNFINISHED } from "./table.js";

const LONGEST_WAIT = 30_000;
// If the network drops the connection, the database must let go of the row, too.
// The defaults of a database may be weaker: reads that miss a concurrent `begin`, or a commit that a crash or a failover can undo.
const START = `
  BEGIN ISOLATION LEVEL READ COMMITTED;
  SET LOCAL idle_in_transaction_session_timeout = ${LONGEST_WAIT};
  SELECT set_config('synchronous_commit', 'on', true) WHERE current_setting('synchronous_commit') IN ('off', 'local')`;
const LOCK = "SELECT pg_advisory_xact_lock(hashtext('reservation_intents'))";
// Hosts such as Supabase grant each new table to these roles of their public REST API. Anybody could then read the guests.
const REST_API_ROLES = `
  SELECT DISTINCT rolname FROM pg_class, aclexplode(relacl) JOIN pg_roles ON pg_roles.oid = grantee
  WHERE pg_class.oid = 'reservation_intents'::regclass AND rolname IN ('anon', 'authenticated') AND grantee <> relowner`;

type Query = (statement: string, ...values: string[]) => Promise<pg.QueryResult>;

/** The store opens connections of its own, so a record is committed when `begin` returns, whatever your transaction does. */
export class PostgresStore implements Store {
  readonly #pool: pg.Pool;
  #created: Promise<void> | undefined;

  /** @param url such as `postgres://shop@localhost/shop` */
  constructor(url: string) {
    this.#pool = new pg.Pool({ connectionString: url, max: 4, connectionTimeoutMillis: LONGEST_WAIT, query_timeout: LONGEST_WAIT });
    // Without these listeners, a broken connection would end the program. The pool opens another one.
    this.#pool.on("error", () => {});
    this.#pool.on("connect", (connection) => connection.on("error", () => {}));
  }

  async begin(intent: string, record: IntentRecord): Promise<IntentRecord> {
    return this.#write(BEGIN, intent, record);
  }

  async save(intent: string, record: IntentRecord): Promise<IntentRecord> {
    return this.#write(SAVE, intent, record);
  }

  async find(intent: string): Promise<IntentRecord | undefined> {
    return this.#transact(async (query) => recordOf(intent, (await query(FIND, intent)).rows));
  }

  async unfinished(): Promise<string[]> {
    return this.#transact(async (query) => (await query(UNFINISHED)).rows.map(({ intent }) => intent));
  }

  async close(): Promise<void> {
    await this.#pool.end();
  }

  async #write(statement: string, intent: string, record: IntentRecord): Promise<IntentRecord> {
    const content = encode(record);
    return this.#transact(async (query) => {
      const { rowCount } = await query(statement, intent, record.state, content);
      return rowCount ? record : (recordOf(intent, (await query(FIND, intent)).rows) ?? record);
    });
  }

  async #transact<T>(work: (query: Query) => Promise<T>): Promise<T> {
    await (this.#created ??= this.#commit(create).catch((error: unknown) => {
      this.#created = undefined; // the next call tries again
      throw error;
    }));
    return this.#commit(work);
  }

  async #commit<T>(work: (query: Query) => Promise<T>): Promise<T> {
    const connection = await this.#pool.connect();
    let failure: Error | undefined;
    try {
      await connection.query(START);
      const result = await work((statement, ...values) => {
        let number = 0;
        return connection.query(statement.replace(/\?/g, () => `$${(number += 1)}`), values);
      });
      await connection.query("COMMIT");
      return result;
    } catch (error) {
      failure = error instanceof Error ? error : new Error(String(error));
      throw error;
    } finally {
      connection.release(failure); // closes the connection after a failure, which also rolls back
    }
  }
}

async function create(query: Query): Promise<void> {
  // Not even `IF NOT EXISTS` is allowed to a role that may not create tables.
  const { rows } = await query("SELECT to_regclass('reservation_intents') AS found");
  if (rows[0].found === null) {
    await query(LOCK); // two programs may start at once
    for (const statement of CREATE.split(";")) await query(statement);
  }
  for (const { rolname } of (await query(REST_API_ROLES)).rows) {
    await query(LOCK); // one of two concurrent revokes would fail
    await query(`REVOKE ALL ON reservation_intents FROM ${rolname} CASCADE`);
  }
}
