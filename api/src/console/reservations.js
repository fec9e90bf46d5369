// The page for reservations: a search, and the arrivals of a day. What a guest wrote is shown as
// text, and a searched name is never part of an address.
import { $, element } from "./page.js";
import { badge, drawDetail, showDetail } from "./reservation-detail.js";
import { CLOCK, DAY, when, word, WORDS } from "./reservation-texts.js";
import { ask, query, say, showSignedIn, start } from "./session.js";

/** @typedef {import("./reservation-detail.js").Listed} Listed */
/** @typedef {{ items: Listed[], more: boolean, day?: Date, closed_in?: string[] }} List */

/** A browser shows so many rows without a pause. */
const MOST_ARRIVALS = 2000;

/** @type {(form: string, name: string) => HTMLInputElement} */
const field = (form, name) => /** @type {HTMLFormElement} */ ($(form))[name];

/** The text of the search whose matches are shown. Without one, the arrivals are. */
let searched = "";
/** @type {List | undefined} */
let list;
/** Counts the readings, so that a slow one cannot replace a later one. */
let readings = 0;

/**
 * The midnight that begins the chosen day, or a later one. A day need not have 24 hours.
 * @param {number} daysLater
 */
function midnight(daysLater) {
    const day = new Date(`${field("day", "day").value}T12:00`);
    day.setDate(day.getDate() + daysLater);
    day.setHours(0);
    return day;
}

/** @param {Date} day */
function choose(day) {
    field("day", "day").value = day.toLocaleDateString("sv-SE");
}

/** @returns {Promise<List>} */
async function readArrivals() {
    const day = midnight(0);
    const filter = {
        starts_from: day.toISOString(),
        starts_before: midnight(1).toISOString(),
        item_code: field("day", "item_code").value.trim(),
        account: field("day", "account").value.trim(),
        status: "confirmed",
        limit: 500,
    };
    const items = [];
    let cursor = "";
    do {
        const page = await ask(`reservations?${query({ ...filter, cursor })}`);
        items.push(...page.items);
        cursor = page.next_cursor ?? "";
    } while (cursor && items.length < MOST_ARRIVALS);
    return { items, more: cursor !== "", day };
}

/** Returns the list unless a later reading has begun. */
async function readList() {
    const reading = (readings += 1);
    $("list").ariaBusy = "true";
    if (searched) $("list-title").textContent = word("searching");
    const read = searched ? ask("search", { text: searched }) : readArrivals();
    /** @type {List | undefined} */
    const found = await read.catch((error) => {
        if (reading === readings) say(error.message);
    });
    if (reading !== readings) return undefined;
    if ($("login").hidden) showSignedIn(true);
    $("list").ariaBusy = "false";
    list = found;
    drawList();
    return list;
}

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
            if (list?.day) return [when(one.starts_at ?? "", CLOCK)];
            return [one.starts_at ? when(one.starts_at) : "", ...small(one.item_code)];
        case "contact":
            return [one.contact?.email ?? "", ...small(one.contact?.phone)];
        case "status":
            return [badge(one.status)];
        case "account":
            return [account];
        case "note":
            return [one.note ?? ""];
        default:
            return [`${one.quantity}`];
    }
}

/** A narrow list leaves out the columns that are marked `roomy`. */
const MATCHES = [
    "reserved_by",
    "starts_at",
    "quantity roomy",
    "contact roomy",
    "account roomy",
    "status",
];
const ARRIVALS = ["starts_at", "reserved_by", "quantity", "contact roomy", "note roomy"];

/** @type {(items: Listed[], columns: string[]) => HTMLElement} */
function rows(items, columns) {
    const body = element("tbody");
    for (const listed of items) {
        const { id } = listed.reservation;
        const row = body.appendChild(
            element("tr", undefined, { onclick: () => (location.hash = id) }),
        );
        row.dataset.id = id;
        for (const className of columns) {
            const content = cell(listed, className.split(" ")[0]);
            row.appendChild(element("td", undefined, { className })).append(...content);
        }
    }
    return body;
}

/**
 * A part of the table for each item of each account, under its sums.
 * @param {Listed[]} items
 */
function byItem(items) {
    /** @type {Map<string, Listed[]>} */
    const groups = new Map();
    for (const listed of items) {
        const name = `${listed.reservation.item_code} · ${listed.account}`;
        groups.set(name, [...(groups.get(name) ?? []), listed]);
    }
    return [...groups]
        .sort(([one], [other]) => one.localeCompare(other))
        .map(([name, group]) => {
            const quantity = group.reduce((sum, { reservation }) => sum + reservation.quantity, 0);
            const [body, head] = [rows(group, ARRIVALS), element("tr")];
            const title = element("th", name, { colSpan: ARRIVALS.length, scope: "rowgroup" });
            if (!list?.more)
                title.append(" ", element("small", word("total", { n: group.length, quantity })));
            head.append(title);
            body.prepend(head);
            return body;
        });
}

function drawList() {
    const { items = [], more = false, day, closed_in = [] } = list ?? {};
    const n = items.length;
    $("day").hidden = searched !== "";
    $("to-arrivals").hidden = searched === "";
    const title = day ? word("arrivals", { day: when(day, DAY) }) : word("matches", { n });
    $("list-title").textContent = list ? title : word("listNotRead");
    const [none, cut] = day ? ["noArrivals", "moreArrivals"] : ["nobody", "moreMatches"];
    const accounts = closed_in.join(", ");
    $("closed").textContent = accounts && word("closedIn", { accounts });
    const needsNote = list && (more || (n === 0 && !accounts));
    $("list-note").textContent = needsNote ? word(more ? cut : none, { n }) : "";
    $("zone").textContent = word("zone", {
        zone: Intl.DateTimeFormat().resolvedOptions().timeZone,
    });

    const head = element("thead");
    const heading = (/** @type {string} */ className) =>
        element("th", word(className.split(" ")[0]), { className });
    head.appendChild(element("tr")).append(...(day ? ARRIVALS : MATCHES).map(heading));
    $("found").hidden = n === 0;
    $("found").replaceChildren(head, ...(day ? byItem(items) : [rows(items, MATCHES)]));
    markOpenRow();
}

function markOpenRow() {
    for (const row of $("found").querySelectorAll("tr")) {
        row.ariaCurrent = `${location.hash === `#${row.dataset.id}`}`;
    }
}

/** The address names the open reservation, so a colleague can get a link, and *Back* works. */
function openLink() {
    markOpenRow();
    showDetail(location.hash.slice(1), readList);
}

/** @param {string} text */
async function search(text) {
    const isToken = text.startsWith("rsv_");
    searched = isToken ? "" : text;
    field("search", "text").value = searched;
    say(isToken ? word("tokenInSearch") : "");
    if (location.hash) location.hash = "";
    const found = await readList();
    if (searched && found?.items.length === 1) location.hash = found.items[0].reservation.id;
}

$("search").addEventListener("submit", (event) => {
    event.preventDefault();
    search(field("search", "text").value.trim());
});
$("to-arrivals").addEventListener("click", () => search(""));

function readChosenDay() {
    say("");
    if (field("day", "day").validity.valid) readList();
}
$("day").addEventListener("change", readChosenDay);
for (const button of $("day").querySelectorAll("button")) {
    button.addEventListener("click", () => {
        choose(field("day", "day").validity.valid ? midnight(Number(button.value)) : new Date());
        readChosenDay();
    });
}
addEventListener("hashchange", openLink);

async function begin() {
    say("");
    await readList();
    field("search", "text").focus();
    openLink();
}
choose(new Date());
start(WORDS, { signedIn: begin, translated: () => [say(""), drawList(), drawDetail()] });
begin();
