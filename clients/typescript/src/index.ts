/** Creates and changes reservations with safe retries: each intent keeps one key until its outcome is final. */
export { Client, type Answer, type Resumed } from "./client.js";
export { DamagedRecord, IntentMismatch, KeyReused, NeedsCorrection, OutcomeUnknown, Rejected, ReservationError } from "./errors.js";
export type { Booking, ChangeReservation, NewReservation, Problem, Reservation } from "./models.js";
export type { ClientOptions } from "./settings.js";
export { MemoryStore, type IntentRecord, type SavedAnswer, type SavedRequest, type Store } from "./store.js";
