/** The time that a caller gives an order or a change that it hands over. */
import { display } from "./settings.js";

// Every server can read this number of seconds, and it is longer than any limit of a server.
const LONGEST = 2 ** 31 - 1;

export interface HandOverOptions {
  retryFor?: number | undefined;
}

export function readRetryFor(options: HandOverOptions): RetryFor | undefined {
  // A bare number would otherwise mean no limit, and book late.
  if (typeof options !== "object") throw new TypeError(`options must be an object such as { retryFor }, not ${display(options)}`);
  return options.retryFor === undefined ? undefined : new RetryFor(options.retryFor);
}

export class RetryFor {
  readonly milliseconds: number;
  #began: readonly [number, number] | undefined;

  /** The time may be over already, because a program computes it from the age of its order. */
  constructor(milliseconds: unknown) {
    const wanted = `retryFor must be a finite number of milliseconds, not ${display(milliseconds)}`;
    if (typeof milliseconds !== "number") throw new TypeError(wanted);
    if (!Number.isFinite(milliseconds)) throw new RangeError(wanted);
    this.milliseconds = Math.min(milliseconds, LONGEST * 1000);
  }

  /** Its end by the wall clock, which another process can read. This counts as a use. */
  untilMs(): number {
    this.#began ??= [Date.now(), performance.now()];
    return Math.floor(this.#began[0] + Math.max(0, this.milliseconds));
  }

  /** Counts from its first use, and rounds down. Only the wall clock may show a sleep of the machine, but it can be set back. */
  secondsLeft(): number {
    const now = [Date.now(), performance.now()] as const;
    this.#began ??= now;
    return Math.floor((this.milliseconds - Math.max(now[0] - this.#began[0], now[1] - this.#began[1])) / 1000);
  }
}
