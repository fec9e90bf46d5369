/** Books, hands over or cancels an order, without a store: the server recognises the order by its reference. */
import { Call, type Outgoing } from "./call.js";
import type { Answer } from "./client.js";
import { OutcomeUnknown, ReservationError } from "./errors.js";
import { encode } from "./json.js";
import { isReservation, type NewReservation, type Reservation } from "./models.js";
import type { RetryFor } from "./retry-for.js";
import { display, type Settings } from "./settings.js";

/** @param handOver asks for a 202, and returns it */
export async function ensure(
  settings: Settings,
  reference: string,
  reservation: NewReservation,
  handOver?: { retryFor: RetryFor | undefined },
): Promise<Answer> {
  check(reference);
  if ((reservation.client_reference ?? reference) !== reference) {
    throw new TypeError(`client_reference must be absent or ${display(reference)}, not ${display(reservation.client_reference)}`);
  }
  const members = Object.entries(reservation).filter(([, value]) => value !== null && value !== undefined);
  const body = { ...Object.fromEntries(members), client_reference: reference };
  const outgoing: Outgoing<Reservation> = {
    method: "POST",
    path: "/reservations/ensure",
    body: encode(body),
    success: 201,
    ...(handOver ? { headers: { Prefer: "respond-async" }, also: [200, 202] } : { also: [200] }),
    isExpected: isReservation,
  };
  const { done, attempts } = await settle(settings, reference, outgoing, handOver?.retryFor);
  const replayed = done.replayed || done.status === 200;
  return { reservation: done.body, etag: done.etag, replayed, attempts };
}

export async function cancelOrder(settings: Settings, reference: string): Promise<void> {
  check(reference);
  const outgoing: Outgoing<undefined> = {
    method: "POST",
    path: "/reservations/cancel",
    body: encode({ client_reference: reference }),
    success: 204,
    isExpected: (value): value is undefined => value === undefined,
  };
  await settle(settings, reference, outgoing);
}

function check(reference: unknown): void {
  if (typeof reference === "string") return;
  throw new TypeError(`reference must be a text, such as "order-17", not ${display(reference)}`);
}

/** Repeats the request until its response is final, and names the order in every error. */
async function settle<T>(settings: Settings, reference: string, outgoing: Outgoing<T>, retryFor?: RetryFor) {
  const call = new Call(settings, retryFor);
  try {
    const done = await call.repeat(() => call.send(outgoing));
    return { done, attempts: call.attempts };
  } catch (error) {
    if (!(error instanceof ReservationError)) throw error;
    if (error instanceof OutcomeUnknown) error.withWhere(`${settings.shownUrl}/reservations?client_reference=${encodeURIComponent(reference)}`);
    throw error.withIntent(reference);
  }
}
