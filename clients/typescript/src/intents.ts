/** What happens under an intent: one key, one request, one outcome. */
import { Call, type Outgoing } from "./call.js";
import type { Answer } from "./client.js";
import { DamagedRecord, IntentMismatch, KeyReused, NeedsCorrection, OutcomeUnknown, refusal, Rejected, ReservationError } from "./errors.js";
import { encode } from "./json.js";
import { createKey, fingerprint } from "./key.js";
import { isReservation, type Reservation } from "./models.js";
import { askForKey, findByReference, findOutcome, knows, pathToLookAt, readOutcome } from "./outcome.js";
import { isSame, referenceOf, respelled, spellings, withReference } from "./request.js";
import { Inconclusive, type Success } from "./response.js";
import { RetryFor } from "./retry-for.js";
import { isOld, isRecent, Server, type ServerFacts } from "./server.js";
import type { Settings } from "./settings.js";
import { check, isUnsent, type AnyStore, type IntentRecord, type SavedAnswer, type SavedRequest } from "./store.js";
import { isGivenUp, nextTimeUs, oldestFirst, renewed, type Listed } from "./unfinished.js";

/** Stands for the version of an intent whose store has failed, so that every later change waits for it. */
export const ANY_VERSION = "*";

/** How one call sends the request of an intent. */
export interface Manner {
  respondAsync?: boolean | undefined;
  /** A 202 ends the call. */
  handOver?: boolean;
  retryFor?: RetryFor | undefined;
}

/** With `accepted`, it is the 202 of a change. Its reservation has the old values, so no caller gets it. */
export type Reply = Answer & { accepted?: true };

/** One call of the program that continues an intent. */
interface Task {
  call: Call;
  record: IntentRecord;
  /** The request of the caller. It may correct the one in the record. */
  wanted: SavedRequest;
  /** The record was begun just now with these facts, so its request can be sent at once. */
  ready: ServerFacts | undefined;
  /** No attempt so far can have been accepted. */
  isFresh: boolean;
  /** `retryFor` had run out when the call began. */
  isLate: boolean;
}

// The server may know a key that it has not accepted. Its 202 must not give that change a new deadline.
const LATE = "respond-async, retry-for=1";
const REPEAT_IT = "which may have taken effect; repeat that request, because a new intent could book twice";
const REPLACE_IT =
  "If it booked this same order with another item or name, cancel that reservation by its id, " +
  "and use a new intent only after that has succeeded";
const CHECK_IT = "check whether the request took effect, because a new intent could book twice";

export class Intents {
  readonly #settings: Settings;
  readonly #store: AnyStore;
  readonly #server = new Server();
  readonly #token: Promise<string | null | undefined>;
  /** The last reservation that this client saw on the server. */
  #witness: string | null = null;

  constructor(settings: Settings, store: AnyStore) {
    this.#settings = settings;
    this.#store = store;
    this.#token = fingerprint(settings.token);
  }

  /** Sends the request under the intent's key until its outcome is final, or it is handed over. */
  async send(intent: string, method: string, path: string, request: SavedRequest, manner: Manner): Promise<Reply> {
    // An order without a number would share its booking with the next one.
    if (typeof intent !== "string" || intent === "") throw new TypeError(`intent must be a text, such as "order-17", not ${JSON.stringify(intent)}`);
    return named(intent, async () => {
      const times = { begun_at_us: nextTimeUs(), retry_until_ms: manner.retryFor?.untilMs() ?? null };
      intent = await this.#storedName(intent);
      const key = createKey();
      const draft: IntentRecord = { intent, key, created_at_ms: 0, method, path, request, replaced: [], state: "correctable", answer: null, ...times };
      // Fails before anything is stored if the request is not valid JSON. Also drops undefined members, as stores do.
      const unsent = check(intent, JSON.parse(encode(draft)));
      const wanted = unsent.request;
      const facts = this.#server.remembered();
      // The key must be durable before the first attempt, so that a retry after a crash uses the same one.
      const record = check(intent, await this.#store.begin(intent, facts ? await this.#opened(unsent, wanted, facts) : unsent));
      // The server reads an id in capitals as the same id.
      if (record.method !== method || record.path.toLowerCase() !== path.toLowerCase()) {
        throw new IntentMismatch(`this intent was started with another operation, ${REPEAT_IT}`);
      }
      if (record.state !== "correctable") checkIsSame(record, wanted);
      const latest = renewed(record, wanted, times.retry_until_ms);
      return this.#settle(latest === record ? record : await this.#save(latest), wanted, record.key === key ? facts : undefined, manner);
    });
  }

  /**
   * Continues a wanted intent with its stored request. Returns `undefined` if there is no such intent.
   *
   * @param openChanges the open change of each version of a reservation. A later change of that version would leave it only a 412.
   */
  async resume(intent: string, isWanted: boolean, openChanges: Map<string, string>): Promise<Answer | undefined> {
    return named(intent, async () => {
      // Throws for a damaged record, wanted or not: the program may not know the name under which it is listed.
      const record = await this.#find(intent);
      if (record === undefined || !isWanted) return undefined;
      const version = `${record.path.toLowerCase()} ${record.request.if_match}`;
      const failed = record.method === "PATCH" ? openChanges.get(ANY_VERSION) : undefined;
      if (failed !== undefined) throw new OutcomeUnknown(`this change waits, because the store failed for intent ${JSON.stringify(failed)}; resume again later`);
      const earlier = openChanges.get(version);
      if (earlier !== undefined) throw new OutcomeUnknown(`this change waits for the outcome of intent ${JSON.stringify(earlier)}; resume again later`);
      const until = record.retry_until_ms;
      try {
        return await this.#settle(record, record.request, undefined, { retryFor: until ? new RetryFor(until - Date.now()) : undefined });
      } catch (error) {
        if (error instanceof OutcomeUnknown && record.method === "PATCH" && !isGivenUp(await this.#find(intent))) openChanges.set(version, intent);
        throw error;
      }
    });
  }

  /** The client sorts and filters, so that a store of the caller needs neither. `failed` has the intents whose place is unknown. */
  async unfinished(): Promise<{ intents: string[]; failed: string[] }> {
    if (!this.#store.unfinished) throw new TypeError("the store has no method unfinished");
    const listed: Listed[] = [];
    const failed: string[] = [];
    for (const intent of await this.#store.unfinished()) {
      try {
        listed.push([intent, await this.#find(intent)]);
      } catch (error) {
        // `resume` reports a record that cannot be read.
        if (!(error instanceof DamagedRecord)) failed.push(intent);
        listed.push([intent, undefined]);
      }
    }
    return { intents: oldestFirst(listed), failed };
  }

  async lookUp(intent: string): Promise<Answer | undefined> {
    if (!this.#store.find) throw new TypeError("the store has no method find");
    return named(intent, async () => {
      const record = await this.#find(await this.#storedName(intent));
      if (record === undefined || isUnsent(record)) return undefined;
      if (record.answer !== null) return finish(record.answer, false, 0);
      const call = new Call(this.#settings);
      this.#expectPolicy(record);
      return this.#located(() => record, async () => {
        const answer = await call.repeat(async () => {
          const facts = await this.#server.ask(call);
          const found = await findOutcome(call, record, facts);
          if (found === undefined && isOld(record, facts, this.#settings.keepFor)) await this.#checkIsSafe(call, record, facts);
          return found;
        });
        const stored = await this.#save(answer ? { ...record, state: "final", answer } : { ...record, state: "correctable", lost: true });
        return stored.answer === null ? undefined : finish(stored.answer, false, call.attempts);
      });
    });
  }

  /** Remembers a reservation, unless the server forgets it together with its key. */
  remember({ id, status }: Reservation): void {
    if (status === "confirmed" || status === "cancelled") this.#witness = id;
  }

  async #settle(record: IntentRecord, wanted: SavedRequest, ready: ServerFacts | undefined, manner: Manner): Promise<Reply> {
    if (record.answer !== null) {
      checkIsSame(record, wanted);
      return finish(record.answer, false, 0);
    }
    this.#expectPolicy(record);
    const isLate = manner.retryFor !== undefined && manner.retryFor.secondsLeft() < 1;
    const call = new Call(this.#settings, isLate ? undefined : manner.retryFor);
    const task = { call, record, wanted, ready, isFresh: ready !== undefined || record.state === "correctable", isLate };
    const outgoing: Outgoing<Reservation> = {
      method: record.method,
      path: record.path.toLowerCase(), // one request, however the id was typed
      headers: isLate ? { Prefer: LATE } : manner.respondAsync || manner.handOver ? { Prefer: "respond-async" } : {},
      also: manner.handOver ? [202] : [],
      success: record.method === "POST" ? 201 : 200,
      isExpected: isReservation,
    };
    return this.#located(() => task.record, async () => {
      try {
        return await call.repeat(() => this.#attempt(task, outgoing));
      } catch (error) {
        if (!(error instanceof OutcomeUnknown)) throw error;
        return this.#finishStored(task, await this.#current(task), error);
      }
    });
  }

  /** After `retryFor`, only a server that has the key may get the request. It can drop the key between two attempts. */
  async #giveUpUnlessKnown(task: Task): Promise<void> {
    const { call, record } = task;
    if ((await askForKey(call, record)) !== undefined) return;
    // With another limit, the caller has asked again meanwhile.
    if ((await this.#current(task)).retry_until_ms === record.retry_until_ms) {
      await this.#save({ ...record, state: "correctable", given_up: true, lost: record.lost || record.state === "open" });
    }
    throw new OutcomeUnknown("retryFor has run out, and the server does not know this change; read the reservation", undefined, call.attempts);
  }

  /** A request with our reference shows that the policy could be read. */
  #expectPolicy(record: IntentRecord): void {
    if (!isUnsent(record) && referenceOf(record.request) === record.intent) this.#server.expectPolicy();
  }

  /** Sends the request once, after making sure that it cannot book twice. */
  async #attempt(task: Task, outgoing: Outgoing<Reservation>): Promise<Reply> {
    const { call } = task;
    if (task.isLate) await this.#giveUpUnlessKnown(task);
    // After a sleep, another process may have continued the intent long ago.
    if (task.ready === undefined || !isRecent(task.ready)) {
      const facts = await this.#server.ask(call);
      const answer = await this.#prepare(task, facts);
      if (answer !== undefined) return this.#conclude(task, answer, false);
      if (!isRecent(facts)) throw new Inconclusive("the machine slept, or waited long for the store");
    }
    task.ready = undefined;
    const { key, request } = task.record;
    outgoing.headers = { ...outgoing.headers, "Idempotency-Key": `"${key}"` };
    if (request.if_match !== null) outgoing.headers["If-Match"] = request.if_match;
    outgoing.body = encode(request.body);
    let done: Success<Reservation>;
    try {
      done = await call.send(outgoing);
    } catch (error) {
      if (error instanceof ReservationError) return this.#refuse(task, error);
      task.isFresh = false;
      throw error;
    }
    if (done.status === 202) return { reservation: done.body, etag: done.etag, replayed: false, attempts: call.attempts, accepted: true };
    return this.#conclude(task, { status: done.status, etag: done.etag, body: done.body }, done.replayed);
  }

  /** Makes the record ready for an attempt. Returns the final response instead if there is one. */
  async #prepare(task: Task, facts: ServerFacts): Promise<SavedAnswer | undefined> {
    const { call, wanted } = task;
    let { record } = task;
    if (!isUnsent(record) && isOld(record, facts, this.#settings.keepFor)) {
      const key = await askForKey(call, record);
      if (key === undefined) {
        const found = await findByReference(call, record, facts);
        if (found !== undefined) return found;
        await this.#checkIsSafe(call, record, facts);
        // Nothing was booked, so the age counts anew.
        record = { ...record, created_at_ms: Math.floor(facts.now), ...(await this.#identity()) };
      } else if (key.state === "completed" && key.reservation_id !== null && record.method === "POST") {
        // A retry would get the same response, but the key may expire before it arrives.
        const found = await readOutcome(call, record, key);
        if (found.status < 400) return found;
      }
    }
    const opened = await this.#opened(record, wanted, facts);
    if (opened !== task.record) task.record = await this.#save(opened);
    return task.record.answer ?? undefined;
  }

  /** The record as it must be stored before its request is sent. */
  async #opened(record: IntentRecord, wanted: SavedRequest, facts: ServerFacts): Promise<IntentRecord> {
    const { intent, request, replaced } = record;
    if (record.state !== "correctable") {
      const next = respelled(request, wanted);
      return next === request ? record : { ...record, request: next };
    }
    const opened = { ...record, state: "open" as const, given_up: false, ...(await this.#identity()) };
    if (isUnsent(record)) return { ...opened, request: withReference(intent, wanted, facts), created_at_ms: Math.floor(facts.now) };
    if (isSame(intent, request, wanted)) return { ...opened, request: respelled(request, wanted) };
    return { ...opened, request: withReference(intent, wanted, facts), replaced: [...replaced, request] };
  }

  /** Shows later whether the server and the account are still the same. */
  async #identity(): Promise<Pick<IntentRecord, "token" | "witness">> {
    const token = await this.#token;
    return { ...(token === undefined ? {} : { token }), witness: this.#witness };
  }

  /** Throws if the request may have been carried out although the server knows neither its key nor a reservation. */
  async #checkIsSafe(call: Call, record: IntentRecord, { hasReferences }: ServerFacts): Promise<void> {
    if (record.state === "correctable" && !record.lost) return; // every attempt was refused
    const { intent, request, token, witness } = record;
    const isFindable = hasReferences && referenceOf(request) === intent;
    const isSameAccount = async () => (witness ? knows(call, witness) : token !== undefined && token === (await this.#token));
    if (isFindable && (await isSameAccount())) return;
    const reason = isFindable ? "the server was restored, or the token belongs to another account" : "the request carried no reference";
    throw new OutcomeUnknown(`the server no longer knows the key, and ${reason}; ${CHECK_IT}`, undefined, call.attempts);
  }

  /** Stores what a refusal means for the intent, then throws it. */
  async #refuse(task: Task, error: ReservationError): Promise<Answer> {
    const { call, record } = task;
    const current = await this.#current(task);
    if (current.answer !== null) return this.#finishStored(task, current, error);
    if (error.code === "answer-erased") {
      // The erased response was a success or a refusal. The reservation shows which.
      const answer = await findOutcome(call, record, await this.#server.ask(call));
      if (answer === undefined) throw new OutcomeUnknown(`the response was erased; ${CHECK_IT}`, error.problem, call.attempts, { cause: error });
      return this.#conclude(task, answer, true);
    }
    if (error instanceof Rejected && error.problem) {
      return this.#conclude(task, { status: error.problem.status, etag: null, body: error.problem }, false);
    }
    if (error instanceof KeyReused) {
      // After a correction, the version before it may own the key, so restore that one.
      const request = record.replaced.at(-1) ?? record.request;
      const restored = { ...record, request, replaced: record.replaced.slice(0, -1), state: "correctable" as const };
      return this.#finishStored(task, await this.#save(restored), error);
    }
    if (error.code === "version-stale") {
      if (!isSame(record.intent, current.request, record.request)) throw error; // another call has corrected it meanwhile
      // The server has no such key, and a version never returns. So no earlier attempt can still take effect.
      return this.#finishStored(task, await this.#save({ ...record, state: "correctable", given_up: true }), error);
    }
    if (error instanceof NeedsCorrection && task.isFresh) {
      return this.#finishStored(task, await this.#save({ ...record, state: "correctable" }), error);
    }
    throw error;
  }

  /** Stores the final response, unless another call was faster. */
  async #conclude(task: Task, answer: SavedAnswer, replayed: boolean): Promise<Answer> {
    if (isReservation(answer.body)) this.remember(answer.body);
    const stored = await this.#save({ ...task.record, state: "final", answer });
    checkIsSame(stored, task.wanted);
    return finish(stored.answer ?? answer, replayed, task.call.attempts);
  }

  /** Returns the final response that another call has stored meanwhile. Throws the error if there is none. */
  #finishStored({ call, wanted }: Task, stored: IntentRecord, error: ReservationError): Answer {
    if (stored.answer === null) throw error;
    checkIsSame(stored, wanted);
    return finish(stored.answer, false, call.attempts);
  }

  /** The record as it is stored now. `begin` returns it too, for a store without `find`. */
  async #current({ record }: Task): Promise<IntentRecord> {
    return (await this.#find(record.intent)) ?? check(record.intent, await this.#store.begin(record.intent, record));
  }

  /** The spelling under which the store has the intent. A new one keeps the caller's: `resume` and earlier releases need that. */
  async #storedName(intent: string): Promise<string> {
    const names = spellings(intent);
    if (names.length > 1) {
      for (const name of names) if ((await this.#find(name)) !== undefined) return name;
    }
    return intent;
  }

  async #find(intent: string): Promise<IntentRecord | undefined> {
    const found = await this.#store.find?.(intent);
    return found === undefined ? undefined : check(intent, found);
  }

  /** Returns the record that is now stored. It is another one if another call has stored the final response. */
  async #save(record: IntentRecord): Promise<IntentRecord> {
    const saved: unknown = await this.#store.save(record.intent, record);
    try {
      const stored = check(record.intent, saved);
      return stored.state === "final" ? stored : record;
    } catch {
      return record; // `save` may return nothing
    }
  }

  /** Adds the place where the outcome can be seen to an `OutcomeUnknown` of `work`. */
  async #located<T>(record: () => IntentRecord, work: () => Promise<T>): Promise<T> {
    try {
      return await work();
    } catch (error) {
      throw error instanceof OutcomeUnknown ? error.withWhere(this.#settings.shownUrl + pathToLookAt(record())) : error;
    }
  }
}

/** Adds the intent to any error of `work`. */
async function named<T>(intent: string, work: () => Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (error) {
    throw error instanceof ReservationError ? error.withIntent(intent) : error;
  }
}

function checkIsSame({ intent, request }: IntentRecord, wanted: SavedRequest): void {
  if (isSame(intent, request, wanted)) return;
  throw new IntentMismatch(`this intent was started with another request, ${REPEAT_IT}. ${REPLACE_IT}`);
}

function finish({ body, etag }: SavedAnswer, replayed: boolean, attempts: number): Answer {
  if (!isReservation(body)) throw refusal(body, attempts);
  return { reservation: body, etag, replayed, attempts };
}
