// Draws a table of keys.
import { refusalParts } from "./causes.js";
import { ageInSeconds, resultBadge } from "./key.js";
import { $, duration, element, fill, group, t, time } from "./page.js";
import { deadline } from "./timeline.js";
import { setHidden, update } from "./update.js";

/** @typedef {import("./key.js").Key} Key */
/** @typedef {{ open: (reference: string) => unknown, checkbox?: (key: Key) => HTMLElement | false }} Controls */

/** @type {Record<string, string>} */
const METHODS = { createReservation: "POST", changeReservation: "PATCH", cancelReservation: "DELETE" };

/**
 * References begin with their time, so their ends tell them apart.
 * @param {string} reference
 */
const shortened = (reference) => `…${reference.slice(-6)}`;

/** @param {Key} key */
function nextStep(key) {
    return deadline(key)?.title ?? (key.state === "outcome_unknown" ? t("by_hand") : "");
}

/**
 * A cancellation stores no item, but another key of its reservation may be listed.
 * @type {(key: Key, listed: Key[]) => string}
 */
function itemOf({ item_code: item, reservation_id: id }, listed) {
    item ??= listed.find((other) => other.reservation_id === id && other.item_code)?.item_code ?? null;
    return item ?? `${t("reservation")} ${shortened(id)}`;
}

/** @type {(key: Key, item: string, controls: Controls) => HTMLElement} */
function row(key, item, { open, checkbox }) {
    const { reference, attempt, created_at: createdAt } = key;
    // Before an operator selects a key, they look for its whole reference in the booking system.
    const button = element("button", checkbox ? reference : shortened(reference), { type: "button", title: reference });
    const remark = [refusalParts(key.refusal)[0], key.client_reference, attempt > 1 && fill("attempts", { n: attempt })].filter(Boolean).join(" · ");
    const drawn = group("tr", key.state, [
        checkbox && group("td", "select", [checkbox(key)]),
        group("td", "result", [resultBadge(key)]),
        group("td", "item", [element("strong", item, { title: item }), " ", element("small", remark, { title: remark })]),
        group("td", "request", [[METHODS[key.operation], key.response_status].filter(Boolean).join(" ")]),
        group("td", "reference", [button]),
        element("td", key.account, { className: "account", title: key.account }),
        group("td", "next", [nextStep(key)]),
        group("td", "age", [element("time", duration(ageInSeconds(key)), { dateTime: createdAt, title: time(createdAt) })]),
    ]);
    drawn.dataset.id = reference;
    drawn.onclick = ({ target }) => {
        const clicked = /** @type {HTMLElement} */ (target);
        // Selecting text ends with a click too.
        const selection = getSelection();
        const selectsText = selection?.type === "Range" && clicked.closest("tr")?.contains(selection.anchorNode);
        if (clicked.closest("button") || !(selectsText || clicked.closest(".select"))) open(reference);
    };
    return drawn;
}

export function markOpenRows() {
    for (const drawn of document.querySelectorAll(".keys tbody tr")) {
        drawn.ariaCurrent = `${!$("detail").hidden && drawn.getAttribute("data-id") === $("name").textContent}`;
    }
}

/** @type {(id: string, keys: Key[], controls: Controls) => void} */
export function showKeys(id, keys, controls) {
    const table = /** @type {HTMLTableElement} */ ($(id));
    update(table.tBodies[0], keys.map((key) => row(key, itemOf(key, keys), controls)));
    setHidden(table, keys.length === 0);
    markOpenRows();
}
