/** The client: creates, changes, cancels, reads, looks up and resumes reservations. */
import { Call, type Outgoing } from "./call.js";
import { cancelOrder, ensure } from "./ensure.js";
import { OutcomeUnknown, ReservationError } from "./errors.js";
import { ANY_VERSION, Intents, type Manner, type Reply } from "./intents.js";
import { isBooking, isReservation, type Booking, type ChangeReservation, type NewReservation, type Reservation } from "./models.js";
import { reservationPath } from "./outcome.js";
import { readRetryFor, type HandOverOptions } from "./retry-for.js";
import { displayWithoutPassword, readSettings, type ClientOptions, type Settings } from "./settings.js";
import type { AnyStore } from "./store.js";

/**
 * The result of a successful call. Repeating a create or a change returns the same reservation.
 *
 * That is the stored response, even if the reservation was cancelled since. `get` reads its current state.
 */
export interface Answer {
  reservation: Reservation;
  /** Pass it to `change` as `ifMatch`. */
  etag: string | null;
  /** True if an earlier attempt did the work: the server replayed its stored response, or `ensure` found the reservation. */
  replayed: boolean;
  /** Number of HTTP requests that this call sent. 0 if the response was already in the store. */
  attempts: number;
}

/** The outcome of an intent that `resume` continued: what `create` or `change` would return or throw. */
export type Resumed = { intent: string; answer: Answer; error?: undefined } | { intent: string; answer?: undefined; error: unknown };

/** Repeats each request until its outcome is final, and books at most once. */
export class Client {
  readonly #settings: Settings;
  readonly #stored: Intents | undefined;

  /** @param store keeps the intents and their keys. `ensure`, `handOver`, `cancelOrder`, `get`, `getBooking` and `cancel` need none. */
  constructor(baseUrl: string, store: AnyStore | null = null, options: ClientOptions = {}) {
    this.#settings = readSettings(baseUrl, options);
    if (store === null) return;
    if (![store.begin, store.save].every((method) => typeof method === "function")) {
      throw new TypeError(`store must have the methods begin and save, not ${displayWithoutPassword(store)}`);
    }
    this.#stored = new Intents(this.#settings, store);
  }

  get #intents(): Intents {
    if (this.#stored === undefined) throw new TypeError("store must be given to the client for this; ensure needs none");
    return this.#stored;
  }

  /**
   * Books an order unless it has a reservation, and returns the reservation as it is now. It needs no store.
   *
   * Call again with the same arguments at any time, from any process.
   * Check the `status` of the reservation: somebody may have cancelled it since an earlier call booked it.
   *
   * @param reference your order number. It must be unique in your account, forever.
   */
  async ensure(reference: string, reservation: NewReservation): Promise<Answer> {
    return ensure(this.#settings, reference, reservation);
  }

  /**
   * Like `ensure`, but returns as soon as the server has accepted the order. The server then books it in the background.
   *
   * The `status` of an accepted order is `pending`. Learn its outcome from a webhook or with `get`.
   * An order that is already booked shows `confirmed` or `cancelled`, and one that is already refused throws `Rejected`.
   * After `OutcomeUnknown` the order may or may not be accepted: call again, or cancel it.
   *
   * @param options `retryFor`: milliseconds from now after which no booking is sent for the order. It can only shorten the server's
   *   limit. It also limits this call, and below 1000 nothing is sent. When you call again, pass the time that is left.
   */
  async handOver(reference: string, reservation: NewReservation, options: HandOverOptions = {}): Promise<Answer> {
    return ensure(this.#settings, reference, reservation, { retryFor: readRetryFor(options) });
  }

  /**
   * Cancels an order by its number, also while its outcome is unknown. It needs no store.
   *
   * When it returns, the order has no active booking, and `ensure` will never make one.
   * Neither will `create` or `resume`, if they send this number as `client_reference`.
   * Throws `Rejected` if the booking system refuses: the booking then stays active.
   * After `OutcomeUnknown`, make the same call again.
   */
  async cancelOrder(reference: string): Promise<void> {
    return cancelOrder(this.#settings, reference);
  }

  /**
   * Creates a reservation. Calls with the same intent book at most once.
   *
   * @param intent your own name for the operation, such as an order number
   * @param options `respondAsync` lets the server respond before the booking is finished; the client then polls
   */
  async create(intent: string, reservation: NewReservation, options: { respondAsync?: boolean } = {}): Promise<Answer> {
    // The server treats an absent member and null as the same request.
    const members = Object.entries(reservation).filter(([, value]) => value !== null);
    const request = { if_match: null, body: Object.fromEntries(members) as NewReservation };
    return this.#intents.send(intent, "POST", "/reservations", request, { respondAsync: options.respondAsync });
  }

  /**
   * Changes a reservation. Calls with the same intent change it at most once.
   *
   * @param ifMatch the ETag of the version that the change is based on
   */
  async change(intent: string, id: string, change: ChangeReservation, ifMatch: string): Promise<Answer> {
    return this.#change(intent, id, change, ifMatch, {});
  }

  /**
   * Like `change`, but returns `undefined` as soon as the server has accepted the change. The server then makes it in the background.
   *
   * The intent stays unfinished until a repeated call, `change` or `resume` gets the outcome.
   *
   * @param options `retryFor`: milliseconds from now after which the change is not sent to the booking system, not even by `resume`.
   *   It also limits this call. When you call again, pass the time that is left: below 1000, the call only fetches the outcome.
   */
  async handOverChange(intent: string, id: string, change: ChangeReservation, ifMatch: string, options: HandOverOptions = {}): Promise<Answer | undefined> {
    const reply = await this.#change(intent, id, change, ifMatch, { handOver: true, retryFor: readRetryFor(options) });
    return reply.accepted ? undefined : reply;
  }

  /** Cancels a reservation. It needs no intent, because cancelling twice has no further effect. */
  async cancel(id: string): Promise<void> {
    const isEmpty = (value: unknown): value is undefined => value === undefined;
    await this.#settle({ method: "DELETE", path: reservationPath(id), success: 204, isExpected: isEmpty });
  }

  async get(id: string): Promise<Answer> {
    const answer = await this.#settle({ method: "GET", path: reservationPath(id), success: 200, isExpected: isReservation });
    this.#stored?.remember(answer.reservation);
    return { ...answer, replayed: false };
  }

  /**
   * Asks the booking system for the booking of a reservation. Its `details` have the ticket.
   *
   * A ticket may come late, so ask again if it is missing. Throws `Rejected` if the reservation was never booked.
   */
  async getBooking(id: string): Promise<Booking> {
    const path = `${reservationPath(id)}/booking`;
    return (await this.#settle({ method: "GET", path, success: 200, isExpected: isBooking })).reservation;
  }

  /**
   * Asks the server what happened to an intent. Books nothing.
   *
   * Use it if one attempt got no final response and a later one was refused with `NeedsCorrection`.
   * The first attempt may have booked, so the intent accepts no other request until this call finds out.
   * Use a token of the same account: to other accounts the key looks unknown, and a corrected request books twice.
   *
   * If the request took effect, returns its reservation. Later calls under the intent return it too.
   *
   * If the server accepted no request, returns `undefined`. You may then send a corrected request under the same
   * intent, with `create` or `change`. If the lost attempt arrives after that, the key lets only one of the two book.
   *
   * It also returns `undefined` if the store lacks the intent, as for an order of `ensure`. That order may be booked.
   *
   * Throws `Rejected` if the booking system rejected the request, and `OutcomeUnknown` if the outcome is still open.
   */
  async lookUp(intent: string): Promise<Answer | undefined> {
    return this.#intents.lookUp(intent);
  }

  /** The intents without a final response, oldest first. A change that got 412 is not among them. */
  async unfinished(): Promise<string[]> {
    return (await this.#intents.unfinished()).intents;
  }

  /**
   * Continues all unfinished intents, oldest first, with their stored requests. Call it after a start:
   *
   *     for await (const { intent, answer, error } of client.resume((intent) => orders.has(intent))) { ... }
   *
   * @param wanted whether the order of an intent exists. Nothing is sent for an order that was rolled back.
   *   An earlier attempt may still have booked it, so also call `cancelOrder`.
   */
  async *resume(wanted: (intent: string) => boolean | Promise<boolean>): AsyncGenerator<Resumed, void> {
    const openChanges = new Map<string, string>();
    const { intents, failed } = await this.#intents.unfinished();
    for (const intent of failed) if (await wanted(intent)) openChanges.set(ANY_VERSION, intent);
    for (const intent of intents) {
      const isWanted = await wanted(intent);
      try {
        const answer = await this.#intents.resume(intent, isWanted, openChanges);
        if (answer !== undefined) yield { intent, answer };
      } catch (error) {
        if (isWanted && !(error instanceof ReservationError)) openChanges.set(ANY_VERSION, intent);
        yield { intent, error };
      }
    }
  }

  async #change(intent: string, id: string, change: ChangeReservation, ifMatch: string, manner: Manner): Promise<Reply> {
    new Headers({ "If-Match": ifMatch }); // throws before anything is stored
    return this.#intents.send(intent, "PATCH", reservationPath(id), { if_match: ifMatch, body: change }, manner);
  }

  async #settle<T>(outgoing: Outgoing<T>): Promise<{ reservation: T; etag: string | null; attempts: number }> {
    const call = new Call(this.#settings);
    try {
      const { body, etag } = await call.repeat(() => call.send(outgoing));
      return { reservation: body, etag, attempts: call.attempts };
    } catch (error) {
      throw error instanceof OutcomeUnknown ? error.withWhere(this.#settings.shownUrl + outgoing.path) : error;
    }
  }
}
