// Shows how the booking system's list was read, and what a decision means for each of many keys.
import { explain, linkToOwner } from "./causes.js";
import { element, fill, group, t, time } from "./page.js";

/** @typedef {import("./causes.js").Cause} Cause */
/** @typedef {import("./key.js").Key} Key */
/** @typedef {{ booking_id?: string, not_booked?: true, look_again?: true }} Finding What is sent for a key. */
/**
 * @typedef {object} Row A key in a decision. It has a finding, or else the reason why it stays as it is.
 * @property {Key} key
 * @property {string} verdict
 * @property {Finding} [finding]
 * @property {import("./causes.js").Reason} [why]
 * @property {import("./causes.js").Warning} [warning]
 */
/**
 * @typedef {object} Reading `ListReading` of the operator API.
 * @property {string} reference_column
 * @property {string} booking_id_column
 * @property {string[]} status_columns
 * @property {number} ours
 * @property {number} others
 * @property {string | null} oldest_at
 * @property {string | null} newest_at
 * @property {number} skipped
 * @property {{ line: number | null, object: number | null, why: string, cause: Cause }[]} skipped_rows
 */
/**
 * @typedef {object} Proposal `Proposal` of the operator API.
 * @property {Key} key
 * @property {string | null} booking_id
 * @property {boolean} not_booked
 * @property {string | null} unclear
 * @property {Cause} [cause]
 */

/** @type {(proposal: Proposal) => Row} */
export function rowOfProposal({ key, booking_id, not_booked, unclear, cause }) {
  if (!booking_id && !not_booked) {
    const why = { cause, sentence: unclear ?? "" };
    return { key, why, verdict: fill("unclearBecause", { why: explain(cause, why.sentence) }) };
  }
  /** @type {Finding} */
  const finding = booking_id ? { booking_id } : { not_booked: true };
  if (key.operation === "cancelReservation") return { key, finding, verdict: t(not_booked ? "notCancelled" : "cancelled") };
  return { key, finding, verdict: booking_id ? fill("bookedAs", { id: booking_id }) : t("not_booked") };
}

/** @param {Reading} reading */
export function listReading(reading) {
  const { oldest_at: oldest, newest_at: newest } = reading;
  const facts = element("dl");
  for (const [name, value] of Object.entries({
    referenceColumn: reading.reference_column,
    bookingIdColumn: reading.booking_id_column,
    statusColumn: reading.status_columns.join(", ") || t("noStatusColumn"),
    rows: fill("rowCounts", { ours: reading.ours, others: reading.others, skipped: reading.skipped }),
    period: oldest && newest && `${time(oldest)} – ${time(newest)}`,
  })) {
    if (value) facts.append(element("dt", t(name)), element("dd", value));
  }
  const skipped = element("ul", undefined, { className: "skipped" });
  for (const { line, object, why, cause } of reading.skipped_rows) {
    skipped.append(element("li", fill(line ? "skippedLine" : "skippedObject", { n: line ?? object ?? 0, why: explain(cause, why) })));
  }
  return [facts, skipped].filter((part) => part.hasChildNodes());
}

/**
 * The keys with a warning come first, and then the others that would change.
 * @param {Row[]} rows
 */
export function keyList(rows) {
  /** @param {Row} row */
  const rank = ({ finding, warning }) => (warning ? 0 : finding ? 1 : 2);
  const items = rows.toSorted((one, other) => rank(one) - rank(other)).map(({ key, verdict, finding, why, warning }) => {
    const about = [key.item_code ?? `${t("reservation")} ${key.reservation_id}`, key.client_reference, key.account].filter(Boolean).join(" · ");
    const said = element("span", warning ? fill("withWarning", { verdict }) : verdict);
    said.append(...linkToOwner(why?.cause));
    return group("li", warning ? "warned" : finding ? "" : "unclear", [element("strong", about), " ", said, " ", element("code", key.reference)]);
  });
  return Object.assign(group("ul", "verdicts", items), { tabIndex: 0, ariaLabel: t("verdicts") });
}
