// What a key says about its request.
import { describeFailure } from "./causes.js";
import { element, fill, t } from "./page.js";

/**
 * @typedef {object} Accepted `AcceptedRequest` of the operator API.
 * @property {string} at
 * @property {string} deadline
 * @property {boolean} waiting
 * @property {boolean} missed_deadline
 * @property {string} [last_failure]
 */
/**
 * @typedef {object} Key `Key` of the operator API.
 * @property {string} reference
 * @property {string} reservation_id
 * @property {string} account
 * @property {string} operation
 * @property {string | null} item_code
 * @property {string} state
 * @property {number} attempt
 * @property {string} created_at
 * @property {string | null} next_at
 * @property {string | null} wait_ends_at
 * @property {number} [response_status]
 * @property {string} [completed_at]
 * @property {string} [expires_at]
 * @property {string} [client_reference]
 * @property {boolean} [is_order]
 * @property {boolean} [waits_for_approval]
 * @property {Accepted} [accepted]
 * @property {boolean} [stale_lease]
 * @property {{ reason: string | null, text: string | null }} [refusal]
 * @property {string} [read_at]
 */

/** @type {Record<number, string>} */
const RESULT_OF_STATUS = { 200: "changed", 201: "booked", 204: "cancelled", 410: "erased", 422: "refused" };

/** @type {Record<string, string>} The colours of badges. Any other result is grey. */
const LOOKS = {
    booked: "done", changed: "done", refused: "refused", outcome_unknown: "warning", lapsed: "warning",
    in_progress: "pending", waits_for_approval: "pending", waits_for_system: "pending",
};

/**
 * The result of the request. Its reservation may have been changed or cancelled since.
 * @param {Key} key
 */
export function requestResult(key) {
    if (key.state === "completed") return RESULT_OF_STATUS[key.response_status ?? 0] ?? "completed";
    if (key.stale_lease) return "lapsed";
    if (key.waits_for_approval) return "waits_for_approval";
    if (key.accepted?.waiting) return "waits_for_system";
    return key.state;
}

/** @param {Key} key */
export function resultText(key) {
    const result = requestResult(key);
    if (isWithdrawn(key)) return t("withdrawn");
    if (key.refusal?.reason === "deadline" || key.accepted?.missed_deadline) return t("givenUp");
    return t(result === "refused" ? `refused_${key.operation}` : result);
}

/** @param {Key} key */
export const isWithdrawn = (key) => key.refusal?.reason === "cancelled";

/** @param {Key} key */
export function resultBadge(key) {
    const look = isWithdrawn(key) ? "" : LOOKS[requestResult(key)] ?? "";
    return element("span", resultText(key), { className: `badge ${look}` });
}

/**
 * A sentence about the last failure, or nothing.
 * @param {Accepted} [accepted]
 */
export const lastFailure = (accepted) => (accepted?.last_failure ? fill("lastFailure", { why: describeFailure(accepted.last_failure) }) : "");

/**
 * Counts from the database's clock, because the clock of this computer may be wrong.
 * @type {(key: Key, at: string) => number}
 */
export const secondsUntil = (key, at) => (Date.parse(at) - (key.read_at ? Date.parse(key.read_at) : Date.now())) / 1000;

/** @param {Key} key */
export const ageInSeconds = (key) => -secondsUntil(key, key.created_at);
