/** The server's clock, and what the server says about its keys. */
import type { Call } from "./call.js";
import { isPolicy, isProblem } from "./models.js";
import { dateOf, Inconclusive, read } from "./response.js";
import type { IntentRecord } from "./store.js";

const REMEMBERED_FOR = 600_000;
const RECENT = 60_000;
/** Two clocks of the server, or of its machines, differ by less than this. */
export const CLOCKS_DIFFER = 3_600_000;

export interface ServerFacts {
  /** The server's time in milliseconds since 1970. */
  now: number;
  /** Milliseconds after which the server may forget a key. */
  retention: number;
  /** Whether the policy offers `client_reference`. False if it could not be read. */
  hasReferences: boolean;
  /** When we asked, by our wall clock and by our steady clock. */
  askedAt: readonly [number, number];
}

const clocks = () => [Date.now(), performance.now()] as const;

/** False after a sleep of the machine. One of the two clocks shows it. */
export function isRecent({ askedAt }: ServerFacts): boolean {
  return clocks().every((now, clock) => now >= askedAt[clock]! && now - askedAt[clock]! < RECENT);
}

export class Server {
  #facts: ServerFacts | undefined;
  /** How many more refusals of the policy count as a passing fault of a gateway. */
  #doubts = 2;

  expectPolicy(): void {
    this.#doubts = Infinity;
  }

  /** The last answer, if it is at most 10 minutes old, as if we had asked just now. */
  remembered(): ServerFacts | undefined {
    if (this.#facts === undefined) return undefined;
    const askedAt = clocks();
    const age = askedAt[1] - this.#facts.askedAt[1];
    return age < REMEMBERED_FOR ? { ...this.#facts, now: this.#facts.now + age, askedAt } : undefined;
  }

  /** Asks the server. Our own clock may be wrong, and the machine may have slept since the last answer. */
  async ask(call: Call): Promise<ServerFacts> {
    const askedAt = clocks();
    const received = await call.exchange({ method: "GET", path: "/idempotency-policy" });
    const { status, headers } = received;
    // A gateway may never let the policy pass. Its clock is right all the same.
    const isRefused = status >= 400 && status < 500 && status !== 408 && status !== 429;
    if (isRefused && !isProblem(received.body) && this.#doubts-- > 0) throw new Inconclusive("a gateway refused GET /idempotency-policy");
    const outcome = isRefused ? undefined : read(200, isPolicy, received);
    if (outcome && "body" in outcome) this.expectPolicy();
    const policy = outcome && "body" in outcome ? outcome.body : { retention_ms: Infinity, client_reference: false };
    this.#facts = { now: dateOf(headers), retention: policy.retention_ms, hasReferences: policy.client_reference === true, askedAt };
    return this.#facts;
  }
}

/** Whether the server may have forgotten the key, and would book again. */
export function isOld(record: IntentRecord, { now, retention }: ServerFacts, keepFor: number): boolean {
  const age = now - record.created_at_ms;
  return age >= Math.min(keepFor, (retention * 5) / 6) || age < -CLOCKS_DIFFER;
}
