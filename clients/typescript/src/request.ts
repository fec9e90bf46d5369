/** Compares requests, and fills in their reference. */
import { isObject, type ChangeReservation, type NewReservation } from "./models.js";
import type { ServerFacts } from "./server.js";
import type { SavedRequest } from "./store.js";

const TIMES = ["starts_at", "ends_at"];
/** The spellings that the server accepts (entity/src/spelling.rs). The offset decides, so a zone does not count. */
const TIME = /^(\d{4}-\d\d-\d\d)[T ](\d\d:\d\d)(?::(\d\d)(?:\.(\d+))?)? ?(?:Z|UTC|([+-]\d\d):?(\d\d))(?:\[[\w/+:.-]+\])?$/i;
const RFC_3339 = /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?(Z|[-+\u2212]\d\d:\d\d)$/i;
const UUID = /^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/i;

/** The intent, and then its other letter case if it is a UUID in small letters or in capitals (entity/src/spelling.rs). */
export function spellings(intent: string): string[] {
  const others = UUID.test(intent) ? [intent.toLowerCase(), intent.toUpperCase()].filter((other) => other !== intent) : [];
  return others.length === 1 ? [intent, ...others] : [intent];
}

/** The `client_reference` of a create request. */
export function referenceOf({ body }: SavedRequest): string | undefined {
  return "client_reference" in body ? (body.client_reference ?? undefined) : undefined;
}

/** Makes the intent the `client_reference` of a create request, unless the caller has set another one, or the server refuses it. */
export function withReference(intent: string, request: SavedRequest, { hasReferences }: ServerFacts): SavedRequest {
  if (request.if_match !== null || (referenceOf(request) ?? intent) !== intent) return request;
  const { client_reference: _, ...body } = request.body as NewReservation;
  return { ...request, body: hasReferences && /^\P{Cc}{1,255}$/u.test(intent) ? { ...body, client_reference: intent } : body };
}

/** Whether two requests of an intent mean the same. The server compares them by the same rules. */
export function isSame(intent: string, one: SavedRequest, other: SavedRequest): boolean {
  return meaning(intent, one) === meaning(intent, other);
}

function meaning(intent: string, request: SavedRequest): string {
  const body = Object.entries(request.body).map(([name, value]) => [name, comparable(name, value)] as const);
  // The client may have added the intent as the reference.
  const members = body.filter(([name]) => name !== "client_reference" || !spellings(intent).some((own) => own === referenceOf(request)));
  return canonical({ if_match: request.if_match, body: Object.fromEntries(members) });
}

/**
 * Takes the times from an equal request, but keeps those in RFC 3339: the server may refuse another spelling, such as `T24:00Z`.
 * Returns `request` itself if nothing changes.
 */
export function respelled(request: SavedRequest, same: SavedRequest): SavedRequest {
  const stored = new Map(Object.entries(request.body));
  const replaces = (time: unknown, old: unknown) => time !== old && !RFC_3339.test(String(old));
  const times = Object.entries(same.body).filter(([name, time]) => TIMES.includes(name) && replaces(time, stored.get(name)));
  return times.length === 0 ? request : { ...request, body: { ...request.body, ...Object.fromEntries(times) } };
}

/** Whether the reservation has all values of the change. */
export function has(reservation: object, change: object): boolean {
  const current = new Map(Object.entries(reservation));
  const { clear, ...values } = change as ChangeReservation;
  const erased = (clear ?? []).map((name) => [name, null] as const);
  return [...Object.entries(values), ...erased].every(([name, value]) => comparable(name, current.get(name)) === comparable(name, value));
}

/** Turns a time into its instant in microseconds, as the server does. */
function comparable(name: string, value: unknown): unknown {
  const parts = typeof value === "string" && TIMES.includes(name) && TIME.exec(value.replace("\u2212", "-"));
  if (!parts) return value;
  const [, date, clock, seconds = "00", fraction = "", offsetHours = "+00", offsetMinutes = "00"] = parts;
  const instant = Date.parse(`${date}T${clock}:${seconds}${offsetHours}:${offsetMinutes}`);
  return Number.isNaN(instant) ? value : instant * 1000 + Number(fraction.slice(0, 6).padEnd(6, "0"));
}

/** Serializes equal JSON values to the same string, whatever the order of their members. */
function canonical(value: unknown): string {
  const sorted = (_: string, member: unknown) =>
    isObject(member) ? Object.fromEntries(Object.entries(member).sort(([a], [b]) => (a < b ? -1 : 1))) : member;
  return JSON.stringify(value, sorted);
}
