/** Finds out what happened to a request that may have been carried out. Books nothing. */
import type { Call } from "./call.js";
import { NeedsCorrection, OutcomeUnknown, ReservationError } from "./errors.js";
import { isKeyStatus, isList, isReservation, type KeyStatus, type Problem } from "./models.js";
import { has, referenceOf } from "./request.js";
import { CLOCKS_DIFFER, type ServerFacts } from "./server.js";
import type { IntentRecord, SavedAnswer } from "./store.js";

// Stands in for the server's lost response if the reservation has the status `rejected`.
const REJECTED: Problem = {
  type: "/problems/booking-rejected",
  title: "Booking rejected",
  status: 422,
  detail: "The server shows the reservation as rejected; the original response was lost.",
  code: "booking-rejected",
  retry: "never",
};

export function reservationPath(id: string): string {
  return "/reservations/" + encodeURIComponent(id);
}

/** The path that shows what was booked for an intent. */
export function pathToLookAt({ path, request }: IntentRecord): string {
  const reference = referenceOf(request);
  return reference === undefined ? path : `${path}?client_reference=${encodeURIComponent(reference)}`;
}

/** What the server knows about the key of an intent, or `undefined` if it does not know the key. */
export async function askForKey(call: Call, { key, method }: IntentRecord): Promise<KeyStatus | undefined> {
  const operation = method === "POST" ? "createReservation" : "changeReservation";
  const path = `/idempotency-keys/${encodeURIComponent(key)}?operation=${operation}`;
  const found = await unlessNotFound(call.send({ method: "GET", path, success: 200, isExpected: isKeyStatus }));
  if (found !== undefined && found.body.operation !== operation) throw new OutcomeUnknown("the server showed another key");
  return found?.body;
}

/** Reads the outcome of a key that the server knows. Throws `OutcomeUnknown` if it is still open. */
export async function readOutcome(call: Call, record: IntentRecord, { state, reservation_id: id }: KeyStatus): Promise<SavedAnswer> {
  if (state === "completed" && id !== null) return readReservation(call, record, id);
  throw new OutcomeUnknown(`the key is ${state}; make the same call again later`, undefined, call.attempts);
}

/** Finds the reservation of an intent whose key the server does not know. */
export async function findByReference(call: Call, record: IntentRecord, facts: ServerFacts): Promise<SavedAnswer | undefined> {
  // Another reference may belong to many reservations.
  if (!facts.hasReferences || referenceOf(record.request) !== record.intent) return undefined;
  const found = await call.send({ method: "GET", path: `${pathToLookAt(record)}&limit=2`, success: 200, isExpected: isList });
  // The same order number may have been used before, perhaps last year.
  const [first, second] = found.body.items.filter((item) => Date.parse(item.created_at) >= record.created_at_ms - CLOCKS_DIFFER);
  if (second !== undefined) {
    throw new OutcomeUnknown("several reservations have this intent as their reference", undefined, call.attempts);
  }
  return first && readReservation(call, record, first.id);
}

async function readReservation(call: Call, record: IntentRecord, id: string): Promise<SavedAnswer> {
  const unknown = (reason: string, cause?: ReservationError) => new OutcomeUnknown(reason, cause?.problem, call.attempts, { cause });
  const reading = call.send({ method: "GET", path: reservationPath(id), success: 200, isExpected: isReservation });
  const { body, etag } = await reading.catch((error: unknown) => {
    throw error instanceof ReservationError ? unknown(`reservation ${id} cannot be read: ${error.message}`, error) : error;
  });
  if (record.method === "POST") {
    if (body.status === "confirmed" || body.status === "cancelled") return { status: 201, etag, body };
    if (body.status === "rejected") return { status: 422, etag: null, body: { ...REJECTED, instance: reservationPath(id) } };
  } else if (has(body, record.request.body)) {
    return { status: 200, etag, body };
  }
  throw unknown(`reservation ${id} does not show whether the request took effect; check it`);
}

/** Returns the outcome, or `undefined` if the server knows neither the key nor a reservation. */
export async function findOutcome(call: Call, record: IntentRecord, facts: ServerFacts): Promise<SavedAnswer | undefined> {
  const key = await askForKey(call, record);
  return key === undefined ? findByReference(call, record, facts) : readOutcome(call, record, key);
}

/** Whether this is the server, and the account, that had the reservation before. */
export async function knows(call: Call, id: string): Promise<boolean> {
  const found = await unlessNotFound(call.send({ method: "GET", path: reservationPath(id), success: 200, isExpected: isReservation }));
  return found !== undefined;
}

async function unlessNotFound<T>(sending: Promise<T>): Promise<T | undefined> {
  try {
    return await sending;
  } catch (error) {
    if (error instanceof NeedsCorrection && error.code === "not-found") return undefined;
    throw error;
  }
}
