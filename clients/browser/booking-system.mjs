/** A booking system with our protocol that does not deduplicate, and whose writes fail on demand. */
import { createServer } from "node:http";
import { text } from "node:stream/consumers";

import { freePort } from "./service.mjs";

/**
 * `fault` is "before" or "after" for a 500 before or after the effect, "hang" for an effect without a response,
 * "unreadable" for an effect with a 200 of another protocol, or the status of a refusal.
 * During `setOutage("down")`, `setOutage(401)` or `setOutage("hang")`, no request has an effect, and lookups fail too.
 * A new booking gets the values of `adjusted`, whatever was asked for.
 */
export async function startBookingSystem({ hasLookups }) {
    const system = { bookings: [], fault: undefined, errorBody: {}, adjusted: {} };
    let lastId = 0;
    let outage;
    const server = createServer(async (request, response) => {
        const sent = JSON.parse((await text(request)) || "{}");
        const respond = (status, body) => response.writeHead(status, { "Content-Type": "application/json" }).end(JSON.stringify(body));
        if (outage) return outage === 401 ? respond(401, {}) : undefined;
        let booking = system.bookings.find(({ reference }) => request.url.endsWith(reference));
        if (request.method === "GET") return hasLookups && booking ? respond(200, booking) : respond(404, { reference: request.url.split("/").pop() });
        if (typeof system.fault === "number") return respond(system.fault, system.errorBody);
        if (system.fault === "before") return respond(500, {});
        if (request.method === "POST") system.bookings.push(booking = { ...sent, ...system.adjusted, booking_id: `BK-${lastId += 1}` });
        if (request.method === "PATCH") Object.assign(booking, sent);
        if (request.method === "DELETE") system.bookings = system.bookings.filter((other) => other !== booking);
        if (system.fault === "hang") return undefined;
        if (system.fault === "unreadable") return respond(200, { bookingId: lastId });
        if (system.fault === "after") return respond(500, {});
        return request.method === "DELETE" ? respond(204) : respond(200, booking);
    });
    const port = await freePort();
    const listen = () => new Promise((resolve) => server.listen(port, "127.0.0.1", resolve));
    const stop = () => (server.closeAllConnections(), server.close());
    await listen();
    return Object.assign(system, {
        settings: {
            BOOKING_URL: `http://127.0.0.1:${port}`,
            BOOKING_IDEMPOTENT: "false",
            BOOKING_LOOKUP: `${hasLookups}`,
            BOOKING_PARTIAL_PATCH: "true",
        },
        stop,
        async setOutage(next) {
            if (outage === "down") await listen();
            outage = next;
            if (outage === "down") stop();
        },
    });
}
