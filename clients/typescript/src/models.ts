/** Requests and responses of the API, generated from openapi.yaml, with checks for response bodies. */
import type { components } from "./schema.js";

/** Drops the index signature that stands for members of later releases. With it, a misspelt member would compile. */
type Known<T> = T extends (infer Item)[]
  ? Known<Item>[]
  : T extends object
    ? { [Name in keyof T as string extends Name ? never : Name]: Known<T[Name]> }
    : T;

export type NewReservation = components["schemas"]["CreateReservation"];
export type ChangeReservation = components["schemas"]["ChangeReservation"];
export type Reservation = Known<components["schemas"]["Reservation"]>;
/** Its `details` keep their index signature: their members depend on the booking system. */
export type Booking = Omit<Known<components["schemas"]["CurrentBooking"]>, "details"> & { details?: Record<string, unknown> };
export type Problem = Known<components["schemas"]["Problem"]>;

export function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

export function isTextOrNull(value: unknown): value is string | null {
  return typeof value === "string" || value === null;
}

/** Whether the value matches the `Reservation` schema. Unknown statuses pass, since a later server may add some. */
export function isReservation(value: unknown): value is Reservation {
  return (
    isObject(value) &&
    ["id", "status", "item_code", "reserved_by", "created_at", "updated_at"].every((name) => typeof value[name] === "string") &&
    typeof value["quantity"] === "number" &&
    (value["quantity"] | 0) === value["quantity"] &&
    ["starts_at", "ends_at", "note", "booking_id"].every((name) => isTextOrNull(value[name])) &&
    isTextOrNull(value["client_reference"] ?? null)
  );
}

/** Whether the value matches the `CurrentBooking` schema. Unknown statuses pass. */
export function isBooking(value: unknown): value is Booking {
  return isObject(value) && ["booking_id", "status"].every((name) => typeof value[name] === "string") && isObject(value["details"] ?? {});
}

export interface ReservationList {
  items: Reservation[];
}

/** Whether the value has the `ReservationList` members that the client needs. */
export function isList(value: unknown): value is ReservationList {
  return isObject(value) && Array.isArray(value["items"]) && value["items"].every(isReservation);
}

export interface KeyStatus {
  operation: string;
  state: string;
  reservation_id: string | null;
}

/** Whether the value has the `IdempotencyKeyStatus` members that the client needs. Unknown states pass. */
export function isKeyStatus(value: unknown): value is KeyStatus {
  return (
    isObject(value) &&
    typeof value["operation"] === "string" &&
    typeof value["state"] === "string" &&
    isTextOrNull(value["reservation_id"])
  );
}

export interface Policy {
  retention_ms: number;
  client_reference?: unknown;
}

/** Whether the value has the `IdempotencyPolicy` members that the client needs. */
export function isPolicy(value: unknown): value is Policy {
  return isObject(value) && Number.isInteger(value["retention_ms"]) && Number(value["retention_ms"]) > 0;
}

/** Whether the value matches the `Problem` schema. Unknown values of `code` and `retry` pass. */
export function isProblem(value: unknown): value is Problem {
  if (!isObject(value)) return false;
  const { status, instance = "", reason = "", reason_text = "", errors = [], mismatch = [] } = value;
  return (
    ["type", "title", "detail", "code", "retry"].every((name) => typeof value[name] === "string") &&
    Number.isInteger(status) &&
    Number(status) >= 400 &&
    Number(status) <= 599 &&
    [instance, reason, reason_text].every((text) => typeof text === "string") &&
    Array.isArray(errors) &&
    errors.every((error) => isObject(error) && typeof error["pointer"] === "string" && typeof error["detail"] === "string") &&
    Array.isArray(mismatch) &&
    mismatch.every((pointer) => typeof pointer === "string")
  );
}
