/** Books an order once, without a store: the server recognises the order by its reference. */
import { Call, type Outgoing } from "./call.js";
import type { Answer } from "./client.js";
import { OutcomeUnknown, refusal, ReservationError } from "./errors.js";
import { encode } from "./json.js";
import { isReservation, type NewReservation, type Reservation } from "./models.js";
import { display, type Settings } from "./settings.js";

const OLD_SERVER = "The server is older than 0.4.0 and has no ensure. This request booked nothing. Upgrade every process of the server.";

export async function ensure(settings: Settings, reference: string, reservation: NewReservation): Promise<Answer> {
  if (typeof reference !== "string") throw new TypeError(`reference must be a text, such as "order-17", not ${display(reference)}`);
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
    mayFind: true,
    isExpected: isReservation,
  };
  const call = new Call(settings);
  try {
    const done = await call.repeat(() => call.send(outgoing));
    return { reservation: done.body, etag: done.etag, replayed: done.replayed || done.status === 200, attempts: call.attempts };
  } catch (error) {
    if (!(error instanceof ReservationError)) throw error;
    // A keyed request instead could book twice: no store would keep its key.
    if (error.problem?.code === "method-not-allowed") throw refusal({ ...error.problem, detail: OLD_SERVER }, call.attempts).withIntent(reference);
    if (error instanceof OutcomeUnknown) error.withWhere(`${settings.baseUrl}/reservations?client_reference=${encodeURIComponent(reference)}`);
    throw error.withIntent(reference);
  }
}
