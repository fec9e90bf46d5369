/** One call of a program: its requests, its pauses and its deadline. */
import { DelegateBackoff, handleWhen, retry } from "cockatiel";

import { OutcomeUnknown, refusal } from "./errors.js";
import { isObject, type Problem } from "./models.js";
import { Inconclusive, parse, read, type Check, type Received, type Success } from "./response.js";
import type { RetryFor } from "./retry-for.js";
import type { Settings } from "./settings.js";

const LONGEST_PAUSE = 30_000;
// Keeps `pause: 0` and `Retry-After: 0` from causing a busy loop.
const SHORTEST_PAUSE = 100;
// A long `Retry-After` that fits the deadline should still fit with its jitter.
const LONGEST_JITTER = 5000;
const LONGEST_TIMER = 2 ** 31 - 1;
const LARGEST_RESPONSE = 1 << 20;

export interface Outgoing<T> {
  method: string;
  path: string;
  headers?: Record<string, string>;
  body?: string;
  /** The status that means success. */
  success: number;
  /** Further statuses that mean success. */
  also?: number[];
  /** Checks the body of a success. */
  isExpected: Check<T>;
}

export class Call {
  /** The requests that were sent, without questions for the server's time. */
  attempts = 0;
  readonly #settings: Settings;
  readonly #end: number;
  readonly #retryFor: RetryFor | undefined;
  #lastProblem: Problem | undefined;
  #hasWarned = false;

  constructor(settings: Settings, retryFor?: RetryFor) {
    this.#settings = settings;
    this.#retryFor = retryFor;
    // With less than a second, the first attempt explains why nothing is sent.
    this.#end = performance.now() + Math.min(settings.deadline, Math.max(retryFor?.milliseconds ?? Infinity, 1000));
  }

  /** Repeats the step while it throws `Inconclusive`, with pauses, until the deadline. */
  async repeat<T>(step: () => Promise<T>): Promise<T> {
    if (this.#settings.deadline <= 0) throw new OutcomeUnknown("the deadline left no time to send the request");
    let steps = 0;
    const inTime = (error: unknown) => error instanceof Inconclusive && performance.now() + error.pause < this.#end;
    const policy = retry(handleWhen(inTime), {
      maxAttempts: Number.MAX_SAFE_INTEGER,
      backoff: new DelegateBackoff(({ result }) => ("error" in result && result.error instanceof Inconclusive ? result.error.pause : 0)),
    });
    try {
      return await policy.execute(async () => {
        steps += 1;
        try {
          return await step();
        } catch (error) {
          if (error instanceof Inconclusive) {
            this.#lastProblem = error.problem ?? this.#lastProblem;
            error.pause = this.#pause(error.after, steps);
            if (inTime(error)) this.#warn(error);
          }
          throw error;
        }
      });
    } catch (error) {
      if (!(error instanceof Inconclusive)) throw error;
      throw this.#unknown(`no final response before the deadline: ${error.message}`, { cause: error });
    }
  }

  /** Sends a request once. Throws `Inconclusive` if it may be sent again, and another error if the server refused it. */
  async send<T>(outgoing: Outgoing<T>): Promise<Success<T>> {
    if (this.#retryFor !== undefined) {
      const left = this.#retryFor.secondsLeft();
      if (left < 1) throw this.#unknown("retryFor has run out");
      outgoing.headers = { ...outgoing.headers, Prefer: `respond-async, retry-for=${left}` };
    }
    this.attempts += 1;
    const received = await this.exchange(outgoing);
    try {
      const outcome = read(outgoing.also?.includes(received.status) ? received.status : outgoing.success, outgoing.isExpected, received);
      if ("retry" in outcome) throw refusal(outcome, this.attempts);
      return outcome;
    } catch (error) {
      // From now on the server holds the connection until it has the result.
      if (error instanceof Inconclusive && error.accepted) outgoing.headers = { ...outgoing.headers, Prefer: `wait=${this.#pollFor()}` };
      throw error;
    }
  }

  /** Sends a request once and returns whatever responds. Throws `Inconclusive` without a complete response in time. */
  async exchange({ method, path, headers, body }: Pick<Outgoing<unknown>, "method" | "path" | "headers" | "body">): Promise<Received> {
    const { attemptTimeout, authorization, baseUrl } = this.#settings;
    // A proxy that compresses a response makes its ETag weak.
    const sent = new Headers({ ...headers, "Accept-Encoding": "identity" });
    if (authorization !== undefined) sent.set("Authorization", authorization);
    if (body !== undefined) sent.set("Content-Type", "application/json");
    const timeout = Math.max(0, Math.min(attemptTimeout, this.#end - performance.now(), LONGEST_TIMER));
    const stop = new AbortController();
    // Built outside the try block: an invalid request must fail at once, not be retried.
    // A redirect would send the body to another address, or turn the POST into a GET.
    const options = { method, headers: sent, body: body ?? null, redirect: "manual", cache: "no-store", signal: stop.signal } as const;
    const request = new Request(baseUrl + path, options);
    const timer = setTimeout(() => stop.abort(new Error("the time for it is up")), timeout);
    // The caller's own `fetch` may ignore the signal of the request, and would then wait forever.
    const timeUp = new Promise<never>((_, reject) => stop.signal.addEventListener("abort", () => reject(stop.signal.reason)));
    const exchange = async () => {
      const response = await this.#settings.fetch(request);
      return { status: response.status, headers: response.headers, body: parse(await readBytes(response)) };
    };
    try {
      return await Promise.race([exchange(), timeUp]);
    } catch (cause) {
      throw new Inconclusive(`no complete response: ${reasonOf(cause)}`, { cause });
    } finally {
      clearTimeout(timer);
      stop.abort(); // closes the connection if the response was not read to its end
    }
  }

  #unknown(reason: string, options?: ErrorOptions): OutcomeUnknown {
    // The same call would begin `retryFor` anew.
    const advice = this.#retryFor
      ? "the request may be accepted, so call again with the time that is left; an order can also be cancelled"
      : "make the same call again later";
    return new OutcomeUnknown(`${reason}; ${advice}`, this.#lastProblem, this.attempts, options);
  }

  /** Tells a waiting user that the address may be wrong, once for each call. */
  #warn({ message, problem, accepted }: Inconclusive): void {
    if (this.#hasWarned || problem !== undefined || accepted) return;
    this.#hasWarned = true;
    const left = Math.round((this.#end - performance.now()) / 1000);
    const origin = this.#settings.shownUrl.split("/", 3).join("/"); // a gateway's path may be secret
    console.warn(`reservation-client: ${origin}: ${message}; trying again for up to ${left} s`);
  }

  #pause(after: number | undefined, steps: number): number {
    const { pause } = this.#settings;
    const wanted = after === undefined ? Math.min(LONGEST_PAUSE, pause * 2 ** Math.min(steps - 1, 16)) : Math.max(after, pause);
    const least = Math.max(wanted, SHORTEST_PAUSE);
    // Adds jitter, so that many clients do not retry at once. It only lengthens the pause.
    // A pause is never cut to fit the deadline: that last attempt could book with no time left to hear it.
    return least + Math.random() * Math.min(least / 2, LONGEST_JITTER);
  }

  /** Seconds that the server may hold a poll, sent as `Prefer: wait=N`. */
  #pollFor(): number {
    return Math.max(1, Math.min(10, Math.floor(this.#settings.attemptTimeout / 2000)));
  }
}

/** The cause of a failed `fetch` says why. If there were several addresses, it has only a code. */
function reasonOf(error: unknown): string {
  const cause = isObject(error) ? (error["cause"] ?? error) : error;
  const { message, code } = Object(cause) as { message?: string; code?: string };
  return message || code || String(cause);
}

/** Throws if the body is larger than 1 MiB. */
async function readBytes(response: Response): Promise<Uint8Array> {
  if (response.body === null) return new Uint8Array();
  const reader = response.body.getReader();
  const chunks = [];
  let size = 0;
  for (;;) {
    const { done, value } = await reader.read();
    if (done) return join(chunks, size);
    chunks.push(value);
    size += value.byteLength;
    if (size > LARGEST_RESPONSE) throw new RangeError("the response is larger than 1 MiB");
  }
}

/** A `Blob` would do this too, but takes longer than parsing the response. */
function join(chunks: Uint8Array[], size: number): Uint8Array {
  const bytes = new Uint8Array(size);
  let offset = 0;
  for (const chunk of chunks) {
    bytes.set(chunk, offset);
    offset += chunk.byteLength;
  }
  return bytes;
}
