// The table of the page for reservations: the matches of a search, or the arrivals of a day.
import { explain } from "./causes.js";
import { $, calendarDay, element, time } from "./page.js";
import { badge } from "./reservation-detail.js";
import { counted, keptFor, word } from "./reservation-texts.js";

/** @typedef {import("./reservation-detail.js").Listed} Listed */
/**
 * @typedef {object} List
 * @property {Listed[]} items
 * @property {boolean} more
 * @property {Date} [day] Absent for a search.
 * @property {string} [text] What was searched for.
 * @property {"stillSearching" | "searchFailed"} [rest] Why only the exact matches are listed.
 * @property {string[]} [filters] The item and the account that were asked for.
 * @property {Listed[]} [latest] Shown in the place of an empty day.
 * @property {number} [open] The requests of any day whose outcome is open.
 * @property {string[]} [closed_in]
 * @property {Record<"account" | "reference" | "at" | "why" | "code", string>} [unsent]
 */

/** A narrow list leaves out the columns that are marked `roomy`. */
const MATCHES = [
    "reserved_by",
    "itemAndStart",
    "quantity roomy",
    "contact roomy",
    "account roomy",
    "status",
];
const ARRIVALS = ["starts_at", "reserved_by", "quantity", "contact roomy", "note roomy"];

/** @type {(listed: Listed, column: string) => (Node | string)[]} */
function cell({ account, reservation: one }, column) {
    /** @param {string | null | undefined} text */
    const small = (text) => (text ? [element("small", text)] : []);
    switch (column) {
        case "reserved_by":
            return [
                element("button", one.reserved_by, { type: "button" }),
                ...small(one.client_reference),
            ];
        case "starts_at":
            return [time(one.starts_at ?? "", { withDay: false })];
        case "itemAndStart":
            return [one.item_code, ...small(one.starts_at && time(one.starts_at))];
        case "contact":
            return [one.contact?.email ?? "", ...small(one.contact?.phone)];
        case "status":
            return [badge(one)];
        case "account":
            return [account];
        case "note":
            return [one.note ?? ""];
        default:
            return [`${one.quantity}`];
    }
}

/** @type {(items: Listed[], columns: string[]) => HTMLElement} */
function rows(items, columns) {
    const body = element("tbody");
    for (const listed of items) {
        const row = body.appendChild(element("tr"));
        row.dataset.id = listed.reservation.id;
        for (const className of columns) {
            const content = cell(listed, className.split(" ")[0]);
            row.appendChild(element("td", undefined, { className })).append(...content);
        }
    }
    return body;
}

/** @param {Listed[]} items */
function total(items) {
    const quantity = items.reduce((sum, { reservation }) => sum + reservation.quantity, 0);
    return counted("total", items.length, { quantity });
}

/**
 * A part of the table for each item of each account, under its sums.
 * @type {(items: Listed[], isComplete: boolean) => HTMLElement[]}
 */
function byItem(items, isComplete) {
    /** @type {Map<string, Listed[]>} */
    const groups = new Map();
    for (const listed of items) {
        const name = `${listed.reservation.item_code} · ${listed.account}`;
        groups.set(name, [...(groups.get(name) ?? []), listed]);
    }
    return [...groups]
        .sort(([one], [other]) => one.localeCompare(other))
        .map(([name, group]) => {
            const [body, head] = [rows(group, ARRIVALS), element("tr")];
            const title = element("th", name, { colSpan: ARRIVALS.length, scope: "rowgroup" });
            if (isComplete) title.append(" ", element("small", total(group)));
            head.append(title);
            body.prepend(head);
            return body;
        });
}

/**
 * What explains a search for an order number.
 * @param {List} list
 */
function aboutTheOrder({ closed_in = [], unsent }) {
    const closed = closed_in.length ? [word("closedIn", { accounts: closed_in.join(", ") })] : [];
    if (!unsent) return closed;
    const { account, at, why, reference } = unsent;
    const text = word("unsent", { account, at: time(at), why: explain(unsent, why) });
    return [...closed, ` ${text} `, element("a", word("showKey"), { href: `./#${reference}` })];
}

/** @param {List} list */
function note({ items, more, day, filters = [], rest }) {
    if (rest) return word(rest);
    if (more) return word(day ? "moreArrivals" : "moreMatches", { n: items.length });
    if (items.length) return day ? total(items) : "";
    if (!day) return $("closed").textContent ? "" : word("nobody", { time: keptFor() });
    return filters.length ? word("noFit", { filter: filters.join(", ") }) : word("noArrivals");
}

/** @param {List} [list] Absent if it could not be read. */
export function drawList(list) {
    const { items = [], more = false, day, filters = [], latest = [], open = 0 } = list ?? {};
    const title = day
        ? word("arrivals", { day: calendarDay(day) })
        : counted(list?.rest ? "exactMatches" : "matches", items.length);
    $("list-title").textContent = list ? title : word("listNotRead");
    $("closed").replaceChildren(...(list ? aboutTheOrder(list) : []));
    $("list-note").textContent = list ? note(list) : "";
    $("no-filter").hidden = filters.length === 0;
    $("save").hidden = !day || items.length === 0;
    $("latest").hidden = latest.length === 0;
    $("open-note").hidden = open === 0;
    $("open-count").textContent = counted("openRequests", open);
    $("zone").textContent = word("zone", {
        zone: Intl.DateTimeFormat().resolvedOptions().timeZone,
    });

    const isOfDay = day && items.length > 0;
    const head = element("thead");
    const heading = (/** @type {string} */ className) =>
        element("th", word(className.split(" ")[0]), { className });
    head.appendChild(element("tr")).append(...(isOfDay ? ARRIVALS : MATCHES).map(heading));
    $("found").hidden = items.length + latest.length === 0;
    const parts = isOfDay ? byItem(items, !more) : [rows([...items, ...latest], MATCHES)];
    const focused = document.activeElement?.closest("tr")?.dataset.id;
    $("found").replaceChildren(head, ...parts);
    if (focused) rowOf(focused)?.querySelector("button")?.focus({ preventScroll: true });
    markOpenRow();
}

/** @type {(id: string) => HTMLElement | null} */
export const rowOf = (id) => $("found").querySelector(`tr[data-id="${CSS.escape(id)}"]`);

export function markOpenRow() {
    for (const row of $("found").querySelectorAll("tr")) {
        row.ariaCurrent = `${location.hash === `#${row.dataset.id}`}`;
    }
}
