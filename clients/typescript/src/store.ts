/** Stores for intents and their keys. After a crash, the next call finds the same key there. */
import { DamagedRecord } from "./errors.js";
import {
  isObject,
  isProblem,
  isReservation,
  isTextOrNull,
  type ChangeReservation,
  type NewReservation,
  type Problem,
  type Reservation,
} from "./models.js";

/** The part of a request that a correction may change. */
export interface SavedRequest {
  if_match: string | null;
  body: NewReservation | ChangeReservation;
}

/** A final response. `body` is a `Problem` if the booking system rejected the request. */
export interface SavedAnswer {
  status: number;
  etag: string | null;
  body: Reservation | Problem;
}

/** An intent with its request, its key and, at the end, its final response. All helpers write the same JSON. */
export interface IntentRecord {
  intent: string;
  key: string;
  /** The server's time before the first attempt, in milliseconds since 1970; 0 if nothing was sent yet. */
  created_at_ms: number;
  method: string;
  path: string;
  request: SavedRequest;
  /** Earlier versions of `request` that were refused and then corrected. */
  replaced: SavedRequest[];
  /**
   * - `open`: the request may have been accepted, so it must not change.
   * - `correctable`: nothing was sent, or the server refused every attempt. A corrected request may replace it.
   * - `final`: `answer` is set.
   */
  state: "open" | "correctable" | "final";
  answer: SavedAnswer | null;
  /** Fingerprint of the token; null without a token. Records of earlier releases have none. */
  token?: string | null;
  /** A reservation that the client had seen before this intent. It tells whether the server and the account are the same. */
  witness?: string | null;
  /** True if an attempt got no response and the server did not know its key. It may still arrive, and book. */
  lost?: boolean;
  /** The client's time when the intent began, in microseconds. It orders the intents. Records up to 0.19.0 have none. */
  begun_at_us?: number;
  /** The client's time at which the `retryFor` of a change ends. */
  retry_until_ms?: number | null;
  /** True if `resume` must not send the change: it got 412, or its `retryFor` ended before the server accepted it. */
  given_up?: boolean;
}

/**
 * Implement it on your own database, or use one of the stores of this package.
 *
 * `begin` and `save` must not resolve before the record is committed.
 * Otherwise a crash could lose the key, and a retry could book twice.
 * So they need a connection of their own, outside the transactions of your program.
 */
export interface Store {
  /** Adds the record unless the intent has one, in one atomic step. Returns the record that is now stored. */
  begin(intent: string, record: IntentRecord): Promise<IntentRecord>;
  /**
   * Replaces the intent's record unless the stored one is `final`, in one atomic step.
   * Returns the record that is now stored. If it returns nothing, the record counts as saved.
   */
  save(intent: string, record: IntentRecord): Saved;
  /** Returns the intent's record, or `undefined` if it has none. */
  find(intent: string): Promise<IntentRecord | undefined>;
  /** Returns the intents whose record is not `final`. */
  unfinished?(): Promise<string[]>;
}

/** An `IntentRecord` or nothing. Only `any` lets a store compile that declares `Promise<void>`. */
export type Saved = Promise<any>;

/** A store may lack `find` and `unfinished`. Then the client cannot look up or resume intents. */
export type AnyStore = Pick<Store, "begin" | "save"> & Partial<Store>;

/**
 * Keeps intents in memory only, so a crash loses their keys.
 *
 * Use it for tests, or if nobody would repeat the operation after a crash.
 */
export class MemoryStore implements Store {
  readonly #records = new Map<string, IntentRecord>();

  async begin(intent: string, record: IntentRecord): Promise<IntentRecord> {
    const found = this.#records.get(intent) ?? structuredClone(record);
    this.#records.set(intent, found);
    return structuredClone(found);
  }

  async save(intent: string, record: IntentRecord): Saved {
    const found = this.#records.get(intent);
    if (found?.state !== "final") this.#records.set(intent, structuredClone(record));
    return structuredClone(this.#records.get(intent) ?? record);
  }

  async find(intent: string): Promise<IntentRecord | undefined> {
    return structuredClone(this.#records.get(intent));
  }

  async unfinished(): Promise<string[]> {
    return [...this.#records.values()].filter(({ state }) => state !== "final").map(({ intent }) => intent);
  }
}

/** Throws `DamagedRecord` unless the value is a valid record of this intent. */
export function check(intent: string, value: unknown, place = "the store"): IntentRecord {
  const fault = isObject(value) ? invalidMember(intent, value) : "it is not an object";
  if (fault !== undefined) throw new DamagedRecord(`the record of intent ${JSON.stringify(intent)} in ${place} is damaged: ${fault}`);
  const record = value as unknown as IntentRecord;
  // Earlier releases took an erased response for a refusal, although it may have been a success.
  const isErased = record.answer !== null && "code" in record.answer.body && record.answer.body.code === "answer-erased";
  return isErased ? { ...record, state: "open", answer: null } : { ...record, state: stateOf(record.state) };
}

/** The first release wrote `mendable` for `correctable`. */
function stateOf(state: unknown): IntentRecord["state"] {
  return (state === "mendable" ? "correctable" : state) as IntentRecord["state"];
}

function invalidMember(intent: string, value: Record<string, unknown>): string | undefined {
  const { key, created_at_ms, replaced, state, answer } = value;
  const right = {
    intent: value["intent"] === intent,
    key: typeof key === "string" && /^[!#-[\]-~]{1,255}$/.test(key),
    created_at_ms: Number.isSafeInteger(created_at_ms) && Number(created_at_ms) >= 0,
    method: typeof value["method"] === "string",
    path: typeof value["path"] === "string",
    request: isRequest(value["request"]),
    replaced: Array.isArray(replaced) && replaced.every(isRequest),
    state: ["open", "correctable", "final"].includes(stateOf(state)),
    answer: state === "final" ? isAnswer(answer) : answer === null,
    token: isTextOrNull(value["token"] ?? null),
    witness: isTextOrNull(value["witness"] ?? null),
    begun_at_us: Number.isInteger(value["begun_at_us"] ?? 0),
    retry_until_ms: Number.isInteger(value["retry_until_ms"] ?? 0),
    given_up: typeof (value["given_up"] ?? false) === "boolean",
  };
  const wrong = Object.entries(right).find(([, isRight]) => !isRight);
  return wrong && `its member ${wrong[0]} is missing or wrong`;
}

function isRequest(value: unknown): boolean {
  return isObject(value) && isTextOrNull(value["if_match"]) && isObject(value["body"]);
}

function isAnswer(value: unknown): boolean {
  if (!isObject(value) || !Number.isInteger(value["status"]) || !isTextOrNull(value["etag"])) return false;
  const body = value["body"];
  return Number(value["status"]) < 400 ? isReservation(body) : isProblem(body) && body.retry === "never";
}

export function isUnsent({ state, created_at_ms }: IntentRecord): boolean {
  return state === "correctable" && created_at_ms === 0;
}
