// Draws the open key: its result, the form that settles it, its timeline and its values.
import { explain } from "./causes.js";
import { markOpenRows } from "./key-table.js";
import { resultBadge } from "./key.js";
import { $, element, ROOT, t, time } from "./page.js";
import { showQuestion } from "./question.js";
import { timeline } from "./timeline.js";
import { setButtonsDisabled, setHidden, update } from "./update.js";

/**
 * @typedef {object} KeyDetail `KeyDetail` of the operator API.
 * @property {string} reference
 * @property {import("./key.js").Key | null} key
 * @property {boolean} [waits_for_approval]
 * @property {string | null} nothing_done
 * @property {import("./causes.js").Cause} [nothing_done_cause]
 * @property {string | null} reservation_status
 * @property {string | null} booking_id
 * @property {Record<string, unknown> | null} request
 * @property {import("./timeline.js").LogEntry[]} history
 * @property {boolean} [without_lookups]
 */

/** @type {(name: string, value: unknown) => string} */
function formatValue(name, value) {
    if (value == null) return "";
    if (typeof value === "object") return JSON.stringify(value);
    return name.endsWith("_at") ? time(`${value}`) : `${value}`;
}

/** @param {KeyDetail} detail */
function stateText({ key, nothing_done: nothingDone }) {
    if (!key) return nothingDone ? "" : t("keyGone");
    const state = key.state === "released" && key.next_at ? "releasedUntilCheck" : key.state;
    const text = t(key.waits_for_approval ? "waits_for_approval" : key.accepted?.waiting ? "waits_for_system" : state);
    return key.stale_lease ? `${text} · ${t("lapsed")}` : text;
}

/** @param {KeyDetail} detail */
function facts(detail) {
    const { key } = detail;
    const values = {
        state: stateText(detail),
        nothingDone: explain(detail.nothing_done_cause, detail.nothing_done ?? ""),
        operation: key && t(key.is_order ? "ensureReservation" : key.operation),
        account: key?.account,
        waitEnds: key?.wait_ends_at && time(key.wait_ends_at),
        ...Object.fromEntries(Object.entries(detail.request ?? {}).map(([name, value]) => [name, formatValue(name, value)])),
        reservationNow: t(detail.reservation_status ?? ""),
        booking: detail.booking_id,
    };
    return Object.entries(values).flatMap(([name, value]) => (value ? [element("dt", t(name)), element("dd", value)] : []));
}

/** @param {KeyDetail} detail */
export function drawKey(detail) {
    const { key } = detail;
    $("detail").hidden = false;
    update($("name"), [new Text(detail.reference)]);
    update($("result"), key ? [resultBadge(key), element("strong", key.item_code ?? "")] : []);
    update($("facts"), facts(detail));
    update($("history"), timeline(detail));
    setHidden($("to-reservation"), !key && !detail.reservation_status);
    $("to-reservation").setAttribute("href", `${ROOT}/console/reservations#${key?.reservation_id ?? detail.reference}`);
    setHidden($("settle"), key?.state !== "outcome_unknown");
    setButtonsDisabled($("settle"), false);
    $("help").textContent = t(detail.waits_for_approval ? "checkWaiting" : key?.next_at ? "checkEarlier" : "checkThere");
    setHidden($("look-again"), !key?.next_at);
    setHidden($("ask"), detail.without_lookups === true);
    if (key) showQuestion({ ...detail, key });
    markOpenRows();
}

/** The result that was shown may be outdated. The form stays, because the operator may be typing in it. */
export function drawUnreadKey() {
    update($("result"), [element("strong", t("keyNotRead"))]);
    update($("facts"), [element("dt", t("state")), element("dd", t("notRead"))]);
    setButtonsDisabled($("settle"), true);
}

/** Beside a long list, the key appears where the reader is. It scrolls with the page, so it needs no scrollbar. */
export function revealKey() {
    $("detail").style.setProperty("--scrolled", `${-$("lists").getBoundingClientRect().top}px`);
    $("name").focus({ preventScroll: true });
    const { top } = $("detail").getBoundingClientRect();
    if (top < 0 || top > innerHeight / 3) $("detail").scrollIntoView({ block: "start" });
}

export function closeKey() {
    const opener = document.querySelector(".keys [aria-current=true]")?.querySelector("button");
    $("detail").hidden = true;
    markOpenRows();
    (opener ?? $("search").querySelector("input"))?.focus();
}
