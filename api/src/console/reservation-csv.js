// Saves reservations as a file for a spreadsheet.
import { element } from "./page.js";
import { word } from "./reservation-texts.js";

/** @typedef {import("./reservation-detail.js").Listed} Listed */

/** A spreadsheet expects a semicolon where the comma is the decimal sign. */
const SEPARATOR = (0.5).toLocaleString().includes(",") ? ";" : ",";

/**
 * The start of a formula. A spreadsheet that expects another separator does not see the quotes, so
 * a cell may also begin after any separator or line break in the text.
 */
const FORMULA = /(^(?=[\t\r\n])|^(?=\s*[=+\-@＝＋－＠])|[,;\t\r\n](?=["\s]*[=@＝＠]|"*[+\-＋－]))/g;
/** A spreadsheet would drop a leading zero, round a long number, or make a date of `1-2`. */
const NO_LONGER_ITSELF = /^(0\d+|\d{12,}|\d+e\d+|\d{1,4}([-/.:]\d{1,4}){1,2})$/i;

/** @param {string | null | undefined} value */
function asText(value) {
    const text = value ?? "";
    const isPhone = /^\d{2,4}-\d{3,4}-\d{3,4}$/.test(text);
    return NO_LONGER_ITSELF.test(text) && !isPhone ? `'${text}` : text.replace(FORMULA, "$1'");
}

/** @param {string | null} at */
const asTime = (at) => (at ? new Date(at).toLocaleString("sv-SE").slice(0, 16) : "");

/** @param {Listed} listed */
const cellsOf = ({ account, reservation: one }) => ({
    starts_at: asTime(one.starts_at),
    ends_at: asTime(one.ends_at),
    item_code: asText(one.item_code),
    quantity: `${one.quantity}`,
    reserved_by: asText(one.reserved_by),
    email: asText(one.contact?.email),
    phone: asText(one.contact?.phone),
    note: asText(one.note),
    client_reference: asText(one.client_reference),
    account: asText(account),
    booking_id: asText(one.booking_id),
    id: one.id,
});

/** @type {(items: Listed[], name: string) => void} */
export function saveCsv(items, name) {
    const rows = items.map(cellsOf);
    const head = Object.keys(rows[0] ?? {}).map((member) => word(member));
    const lines = [head, ...rows.map(Object.values)].map(
        (cells) => `${cells.map((cell) => `"${cell.replaceAll('"', '""')}"`).join(SEPARATOR)}\r\n`,
    );
    // Without the byte order mark, Excel reads the file in the encoding of the region.
    const href = URL.createObjectURL(new Blob(["\ufeff", ...lines], { type: "text/csv" }));
    element("a", undefined, { href, download: name }).click();
    setTimeout(() => URL.revokeObjectURL(href), 60_000);
}
