/** Which intents `resume` continues, and in which order. */
import type { IntentRecord } from "./store.js";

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
  // Releases up to 0.19.0 keep the mark when they send the request again.
  const kept = listed.filter(([, record]) => !(record?.state === "correctable" && record.given_up));
  return kept.sort((a, b) => begun(a) - begun(b) || sent(a) - sent(b)).map(([intent]) => intent);
}
