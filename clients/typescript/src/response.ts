/** Decides what a response means: success, a final refusal, or try again under the same key. */
import { decode } from "./json.js";
import { isProblem, type Problem } from "./models.js";

/** A complete response. It may come from a gateway instead of the reservation server. */
export interface Received {
  status: number;
  headers: Headers;
  /** `undefined` if the content is not JSON. */
  body: unknown;
}

export interface Success<T> {
  status: number;
  etag: string | null;
  replayed: boolean;
  body: T;
}

export type Check<T> = (value: unknown) => value is T;

/** The outcome is not known yet. Send the same request again under the same key. */
export class Inconclusive extends Error {
  /** The `Retry-After` of the server or of a gateway, in milliseconds. */
  readonly after: number | undefined;
  readonly problem: Problem | undefined;
  /** The server responded 202. */
  readonly accepted: boolean;
  /** Milliseconds to wait before the next attempt. The retry loop sets it. */
  pause = 0;

  constructor(reason: string, details: { after?: number | undefined; problem?: Problem | undefined; accepted?: boolean; cause?: unknown } = {}) {
    super(reason, { cause: details.cause });
    this.after = details.after;
    this.problem = details.problem;
    this.accepted = details.accepted ?? false;
  }
}

/**
 * Returns a problem if the server refused the request and would refuse it again. Throws `Inconclusive` unless the
 * response is final.
 *
 * @param success the only status that means success
 * @param isExpected checks the body of a success
 */
export function read<T>(success: number, isExpected: Check<T>, received: Received): Success<T> | Problem {
  const { status, headers, body } = received;
  const after = retryAfter(headers);
  if (status === 202 && success !== 202) throw new Inconclusive("accepted but not finished", { after, accepted: true });
  if (status === success && isExpected(body)) {
    return { status, etag: etagOf(headers), replayed: headers.get("Idempotent-Replayed") === "true", body };
  }
  if (isProblem(body) && body.status === status) {
    switch (body.retry) {
      case "never":
      case "corrected":
      case "new_key":
        return body;
      case "same_key":
      case "ask":
        throw new Inconclusive(body.code, { after, problem: body });
    }
  }
  // A gateway's error page, a truncated body, a redirect or an unknown `retry` says nothing about the booking.
  throw new Inconclusive(`status ${status}, but not a valid response of the reservation server`, { after });
}

/**
 * The server's tag, without the `W/` or the suffix, such as `-gzip`, of a proxy that compresses.
 *
 * Only a received tag is cleaned. Cleaning a stored `if_match` would let `resume` apply a change that its caller gave up after a 412.
 */
function etagOf(headers: Headers): string | null {
  const strong = headers.get("ETag")?.replace(/^W\//, "");
  return strong?.replace(/^("[0-9a-f]+)[^0-9A-Za-z].*/, '$1"') ?? null;
}

export function parse(content: Uint8Array): unknown {
  try {
    return decode(content);
  } catch {
    return undefined;
  }
}

/** The server's time in milliseconds since 1970, or our own if the response shows no valid `Date`. */
export function dateOf(headers: Headers): number {
  return parseDate(headers.get("Date")) ?? Date.now();
}

/** Milliseconds to wait. The header holds seconds or, from some gateways, a date. */
export function retryAfter(headers: Headers): number | undefined {
  const value = headers.get("Retry-After");
  if (value !== null && /^\s*[0-9]+\s*$/.test(value)) return Number(value) * 1000;
  const date = parseDate(value);
  return date === undefined ? undefined : Math.max(0, date - dateOf(headers));
}

function parseDate(value: string | null): number | undefined {
  // Date.parse alone would read "1.5" as a day in 2001.
  const date = value !== null && /^\s*[A-Za-z]{3,9},? .* GMT\s*$/.test(value) ? Date.parse(value) : NaN;
  return Number.isNaN(date) ? undefined : date;
}
