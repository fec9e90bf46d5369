/** The errors of this package. */
import type { Problem } from "./models.js";

/**
 * Base class of all errors of this package.
 *
 * `intent` is the name that you passed, or `undefined` for operations without an intent. The message begins with it.
 * `problem` is the last problem document that the server sent, if any.
 * `attempts` is the number of HTTP requests that the call sent.
 */
export class ReservationError extends Error {
  readonly problem: Problem | undefined;
  readonly attempts: number;
  #intent: string | undefined;
  #where: string | undefined;

  constructor(message: string, problem?: Problem, attempts = 0, options?: ErrorOptions) {
    super(message, options);
    this.name = new.target.name;
    this.problem = problem;
    this.attempts = attempts;
  }

  get intent(): string | undefined {
    return this.#intent;
  }

  /** With `OutcomeUnknown`: the URL that shows what is booked so far, if it is known. A list omits unsettled requests. */
  get where(): string | undefined {
    return this.#where;
  }

  /** @internal Sets the intent and puts it in front of the message, unless that has been done. */
  withIntent(intent: string): this {
    if (this.#intent === undefined) {
      this.#intent = intent;
      this.message = this.messageFor(intent);
    }
    return this;
  }

  /** @internal Sets `where` and adds it to the message, unless that has been done. */
  withWhere(where: string): this {
    if (this.#where === undefined) {
      this.#where = where;
      this.message += `; see ${where}`;
    }
    return this;
  }

  protected messageFor(intent: string): string {
    return `intent ${JSON.stringify(intent)}: ${this.message}`;
  }

  /** The problem's code, such as `booking-rejected`. */
  get code(): string | undefined {
    return this.problem?.code;
  }

  /** The members of the request that the server refused, each with the reason. */
  get fields(): Record<string, string> {
    return fieldsOf(this.problem);
  }

  /** Why the booking system refused: `sold_out`, `not_available`, `too_many` or `other`. */
  get reason(): string | undefined {
    return this.problem?.reason;
  }

  /** The booking system's own words for its refusal. */
  get reasonText(): string | undefined {
    return this.problem?.reason_text;
  }

  /** The reservation that the error is about, if the server named it. */
  get reservationId(): string | undefined {
    return /\/reservations\/([^/?#]+)$/.exec(this.problem?.instance ?? "")?.[1];
  }
}

/**
 * The booking system rejected the request. This is final. Later calls under the same intent throw it again.
 *
 * After a rejected change or cancellation the booking may still be active, so a new order would book twice.
 */
export class Rejected extends ReservationError {}

/**
 * The server refused the request or the token. Correct it and call again under the same intent; the key is kept.
 *
 * If an earlier attempt got no final response, it may have booked. The intent then accepts only the same request.
 * Call `lookUp`, or use another token of the same account. A token of another account would book twice.
 */
export class NeedsCorrection extends ReservationError {}

/**
 * The key or the reference belongs to a different request, which may have taken effect.
 *
 * If that is this same order, repeat that request, and change its reservation once confirmed. For another item or name, cancel it
 * by its id, and then use a new intent or reference. Before the cancellation succeeds, a new one could book twice. If it is
 * another order, leave it alone: each order needs its own intent or reference.
 */
export class KeyReused extends ReservationError {}

/** The request may have taken effect. Make the same call again later, because a new intent or reference could book twice. */
export class OutcomeUnknown extends ReservationError {}

/** This intent belongs to another request, which may have taken effect. Repeat that one, because a new intent could book twice. */
export class IntentMismatch extends ReservationError {}

/**
 * The store holds something else than a valid record of this intent. Its request may have taken effect.
 *
 * Repair the record. Do not delete it: without its key, the next call could book twice.
 */
export class DamagedRecord extends ReservationError {
  protected override messageFor(): string {
    // The message already names the intent.
    return `${this.message}; repair it, because a call without it could book twice`;
  }
}

/** The error for a final response that is no success. */
export function refusal(problem: Problem, attempts: number): ReservationError {
  // As `Rejected`, a shop would call an order refused although its reference has a reservation.
  const isRejected = problem.retry === "never" && problem.code !== "reference-reused";
  const Kind = isRejected ? Rejected : problem.retry === "corrected" ? NeedsCorrection : KeyReused;
  const more = Object.entries(fieldsOf(problem)).map(([name, detail]) => `${name}: ${detail}`);
  const reason = problem.reason_text || problem.reason;
  if (reason) more.push(reason);
  return new Kind(`${problem.title}: ${problem.detail}${more.length > 0 ? ` (${more.join("; ")})` : ""}`, problem, attempts);
}

function fieldsOf(problem: Problem | undefined): Record<string, string> {
  const name = (pointer: string) => pointer.replace(/^\//, "").replaceAll("~1", "/").replaceAll("~0", "~");
  return Object.fromEntries((problem?.errors ?? []).map(({ pointer, detail }) => [name(pointer), detail]));
}
