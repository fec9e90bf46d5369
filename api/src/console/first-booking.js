// Tells the reader of an empty console how to make a booking.
import { $, ROOT } from "./page.js";
import { hasToken } from "./session.js";
import { setHidden, update } from "./update.js";

/** @param {boolean} isEmpty */
export function showFirstBooking(isEmpty) {
    setHidden($("first-booking"), !isEmpty);
    $("first-token").hidden = !hasToken();
    const lines = [
        `curl '${ROOT.replaceAll("'", "%27")}/reservations'`,
        ...(hasToken() ? ['-H "Authorization: Bearer $TOKEN"'] : []),
        `-H 'Idempotency-Key: "my-first-booking"' -H 'Content-Type: application/json'`,
        `-d '{"item_code":"ROOM-101","quantity":1,"reserved_by":"guest"}'`,
    ];
    update($("first-command"), [new Text(lines.join(" \\\n  "))]);
}
