/** Which intents `resume` continues, and in which order. */
import { isSame } from "./request.js";
import { isUnsent, type IntentRecord, type SavedRequest } from "./store.js";

/** An intent, with its record if that can be read. */
export type Listed = readonly [intent: string, record: IntentRecord | undefined];

const LAST = Number.MAX_SAFE_INTEGER;
let lastUs = 0;

/** Our wall clock, but always later than for the last intent. The server's has only seconds, and may be out of reach. */
export function nextTimeUs(): number {
  lastUs = Math.max(Date.now() * 1000, lastUs + 1);
  return lastUs;
}

/** Leaves out the intents that were given up. A record that cannot be read comes last. */
export function oldestFirst(listed: Listed[]): string[] {
  const begun = ([, record]: Listed) => (record ? (record.begun_at_us ?? 0) : LAST);
  const sent = ([, record]: Listed) => record?.created_at_ms || LAST;
  const kept = listed.filter(([, record]) => !isGivenUp(record));
  return kept.sort((a, b) => begun(a) - begun(b) || sent(a) - sent(b)).map(([intent]) => intent);
}

/** Releases up to 0.19.0 keep the mark when they send the request again. */
export function isGivenUp(record: IntentRecord | undefined): boolean {
  return record?.state === "correctable" && record.given_up === true;
}

/** A change as `resume` must find it after another call of the program, even if that call never reaches the server. */
export function renewed(record: IntentRecord, wanted: SavedRequest, untilMs: number | null): IntentRecord {
  if (record.method !== "PATCH" || record.state === "final") return record;
  const [stored, until, now] = [record.retry_until_ms ?? Infinity, untilMs ?? Infinity, Date.now()];
  if (record.state === "open") {
    // As at the server, a call can only shorten a limit that still runs.
    return until < stored || (stored <= now && now < until) ? { ...record, retry_until_ms: untilMs } : record;
  }
  if (!isSame(record.intent, record.request, wanted)) {
    record = { ...record, request: wanted, replaced: isUnsent(record) ? record.replaced : [...record.replaced, record.request] };
  }
  return record.given_up || until !== stored ? { ...record, retry_until_ms: untilMs, given_up: false } : record;
}
