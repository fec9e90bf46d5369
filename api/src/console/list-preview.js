// Shows how the booking system's list was read, and what it says about each key.
import { explain } from "./causes.js";
import { element, fill, t, time } from "./page.js";

/** @typedef {import("./causes.js").Cause} Cause */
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
 * @property {{ reference: string, operation: string }} key
 * @property {string | null} booking_id
 * @property {boolean} not_booked
 * @property {string | null} unclear
 * @property {Cause} [cause]
 */

/** @param {Proposal} proposal */
function verdict({ key, booking_id, not_booked, unclear, cause }) {
  if (!booking_id && !not_booked) return fill("unclearBecause", { why: explain(cause, unclear ?? "") });
  if (key.operation === "cancelReservation") return t(not_booked ? "notCancelled" : "cancelled");
  return booking_id ? fill("bookedAs", { id: booking_id }) : t("not_booked");
}

/** @type {(reading: Reading, proposals: Proposal[]) => HTMLElement[]} */
export function listPreview(reading, proposals) {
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
  const verdicts = element("ul", undefined, { className: "verdicts", tabIndex: 0, ariaLabel: t("verdicts") });
  // The keys that would change come first.
  for (const proposal of [...proposals.filter((one) => !one.unclear), ...proposals.filter((one) => one.unclear)]) {
    const item = element("li", undefined, { className: proposal.unclear ? "unclear" : "" });
    item.append(element("code", proposal.key.reference), " ", element("span", verdict(proposal)));
    verdicts.append(item);
  }
  return [facts, skipped, verdicts].filter((part) => part.hasChildNodes());
}
