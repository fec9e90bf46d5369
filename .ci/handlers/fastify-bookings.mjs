// The handlers of the server that fastify-openapi-glue builds. None of them awaits, so each is one transaction.

/** @typedef {{ reference: string, status?: string } & Record<string, unknown>} Booking */
/** @typedef {{ params: { reference: string }, headers: Record<string, string>, body: Booking }} Call */
/** @typedef {{ code(status: number): { send(body: object): unknown } }} Reply */

/** @type {Map<string, Booking>} */
const bookings = new Map();
/** @type {Set<string>} */
const appliedChanges = new Set();

/** @type {Record<string, (call: Call, reply: Reply) => unknown>} */
export const handlers = {
    createBooking({ body }, reply) {
        if (!bookings.has(body.reference)) {
            const details = { tickets: [{ code: "T-1" }] };
            bookings.set(body.reference, { ...body, booking_id: String(bookings.size + 1), status: "confirmed", details });
        }
        return show(body.reference, reply);
    },

    lookUpBooking: ({ params }, reply) => show(params.reference, reply),

    changeBooking({ params, headers, body }, reply) {
        const booking = bookings.get(params.reference);
        if (booking?.status === "cancelled") return reply.code(410).send({ code: "cancelled" });
        if (booking && !appliedChanges.has(headers["idempotency-key"])) {
            appliedChanges.add(headers["idempotency-key"]);
            Object.assign(booking, body);
        }
        return show(params.reference, reply);
    },

    cancelBooking({ params }, reply) {
        const booking = bookings.get(params.reference);
        if (booking) booking.status = "cancelled";
        return show(params.reference, reply);
    },
};

/**
 * @param {string} reference
 * @param {Reply} reply
 */
function show(reference, reply) {
    const booking = bookings.get(reference);
    return reply.code(booking ? 200 : 404).send(booking ?? { reference });
}
