// The page for reservations: a search, and the arrivals of a day. What a guest wrote is shown as
// text, and a searched name is never part of an address.
//
// The address names the open reservation, so a colleague can get a link. The state of the history
// entry has the search or the day, so *Back* and *Reload* show them again.
import { $, element, saved } from "./page.js";
import { saveCsv } from "./reservation-csv.js";
import { drawDetail, openGuests, readDetail, showDetail } from "./reservation-detail.js";
import { drawList, markOpenRow, rowOf } from "./reservation-list.js";
import { readRetention, word, WORDS } from "./reservation-texts.js";
import { ask, BATCH, checkReservations, idsWithNames, query, say, sayUnread, sayWhyCleared, showSignedIn, start } from "./session.js";

/** @typedef {import("./reservation-list.js").List} List */
/**
 * What the list shows: the matches of `text`, or without one the arrivals of `day`.
 * @typedef {{ text: string, day: string, item_code: string, account: string }} View
 */

/** A browser shows so many rows without a pause. */
const MOST_ARRIVALS = 2000;
const LATEST = 20;

/** @type {(form: string, name: string) => HTMLInputElement} */
const field = (form, name) => /** @type {HTMLFormElement} */ ($(form))[name];
/** @param {Date} day */
const dateOf = (day) => day.toLocaleDateString("sv-SE");

/** @type {View} */
let view = { text: "", day: dateOf(new Date()), item_code: "", account: "" };
/** @type {List | undefined} */
let list;
/** Ends the reading under way, so that the server stops it and it cannot replace a later one. */
let reading = new AbortController();
/**
 * The row that was opened last, and where it stood in the window. A cancellation removes it from a
 * day, and then its neighbour takes the place.
 * @type {{ id: string, top: number, neighbour?: string }}
 */
let place = { id: "", top: 0 };

/** @type {string[]} The ids of all that the search has found. It may be the name or the address of one of them. */
let matched = [];
/** A page that is being cleared must not mark an entry as that of the next session. */
const signedOutAt = saved("signedOutAt");

/** The state of a history entry. */
const entry = (top = scrollY) => ({ view, matched, top, signedOutAt });

let recalls = 0;
/** The recall that waits for its check. Until then, `view` is that of the entry that the browser has left. */
let unchecked = -1;

/** @param {number} [top] */
function storeEntry(top) {
    if (unchecked !== recalls) history.replaceState(entry(top), "");
}

/**
 * Removes the search from the history entry if one of its guests was erased since. The page's own
 * check sees only the guests that it shows. Returns false if the browser has left the entry meanwhile.
 */
async function forgetErasedSearch() {
    const [state, asked] = [history.state, (recalls += 1)];
    if (!state?.matched?.length || state.view.text === view.text) return true;
    unchecked = asked;
    // An outage must not lose the search. The entry keeps its ids for the next time.
    const erased = await checkReservations(state.matched).catch(() => undefined);
    if (asked !== recalls) return false;
    unchecked = -1;
    if (erased?.ids.length) history.replaceState({ ...state, view: { ...state.view, text: "" }, matched: [] }, "");
    return true;
}

/**
 * Takes the view of the history entry, and returns how far it was scrolled. The list stays if the
 * entry comes from a link, or from a clerk who has signed out since. That clerk's guest is closed.
 */
function recall() {
    const isOurs = history.state?.signedOutAt === signedOutAt;
    const state = isOurs ? history.state : entry(0);
    [view, matched] = [state.view, state.matched ?? []];
    history.replaceState(state, "", history.state && !isOurs ? location.pathname : null);
    fillFields();
    say("");
    return state.top;
}

/**
 * The midnight that begins the chosen day, or a later one. A day need not have 24 hours.
 * @param {number} daysLater
 */
function midnight(daysLater) {
    const day = new Date(`${view.day}T12:00`);
    day.setDate(day.getDate() + daysLater);
    day.setHours(0);
    return day;
}

/** @type {(most: number, signal?: AbortSignal) => Promise<List>} */
async function readArrivals(most, signal) {
    const [day, { item_code, account }] = [midnight(0), view];
    const period = { starts_from: day.toISOString(), starts_before: midnight(1).toISOString() };
    const filter = { ...period, item_code, account, status: "confirmed", limit: 500 };
    const items = [];
    let cursor = "";
    do {
        const page = await ask(`reservations?${query({ ...filter, cursor })}`, undefined, signal);
        items.push(...page.items);
        cursor = page.next_cursor ?? "";
    } while (cursor && items.length < most);
    return { items, more: cursor !== "", day, filters: [item_code, account].filter(Boolean) };
}

/** @type {(signal: AbortSignal) => Promise<List>} */
async function readDay(signal) {
    const [day, summary] = await Promise.all([
        readArrivals(MOST_ARRIVALS, signal),
        ask("summary", undefined, signal),
    ]);
    const isBlank = day.items.length === 0 && !day.filters?.length;
    const latest = isBlank && (await ask(`reservations?limit=${LATEST}`, undefined, signal));
    const open = summary.in_progress + summary.lapsed + summary.outcome_unknown;
    return { ...day, latest: latest?.items, open };
}

/**
 * A filter must be exact, so its field offers the values that were seen.
 * @type {(id: string, values: string[]) => void}
 */
function offer(id, values) {
    const known = [...$(id).querySelectorAll("option")].map(({ value }) => value);
    const all = [...new Set([...known, ...values])].sort();
    $(id).replaceChildren(...all.map((value) => element("option", undefined, { value })));
}

const listed = () => [...(list?.items ?? []), ...(list?.latest ?? [])];

/** @param {List | undefined} found */
function showList(found) {
    if ($("login").hidden) showSignedIn(true);
    $("list").ariaBusy = "false";
    $("day").hidden = view.text !== "";
    $("to-arrivals").hidden = view.text === "";
    list = found;
    drawList(list);
    const seen = listed();
    if (view.text) {
        matched = [...new Set([...matched, ...idsWithNames(seen.map(({ reservation }) => reservation))])].slice(-BATCH);
        storeEntry(history.state?.top);
    }
    offer("items", seen.map(({ reservation }) => reservation.item_code));
    offer("accounts", seen.map(({ account }) => account));
}

/**
 * A search takes seconds in a large database, so the matches of an id or an order number are shown
 * first. If they cannot be read, the whole search has them too.
 * @type {(text: string, signal: AbortSignal) => Promise<List>}
 */
async function readMatches(text, signal) {
    let isOver = false;
    /** @type {List | undefined} */
    let exact;
    const showExact = (/** @type {List} */ { items }) => {
        if (isOver || signal.aborted || items.length === 0) return;
        showList((exact = { items, more: false, text, rest: "stillSearching" }));
    };
    // A list that is only read again keeps its other rows meanwhile.
    if (list?.text !== text || list.rest) {
        ask("search", { text, exact_only: true }, signal).then(showExact, () => {});
    }
    try {
        return { ...(await ask("search", { text }, signal)), text };
    } catch (error) {
        if (!exact || signal.aborted) throw error;
        sayUnread(/** @type {Error} */ (error).message);
        return { ...exact, rest: "searchFailed" };
    } finally {
        isOver = true;
    }
}

/** Returns false if a later reading has begun. */
async function readList() {
    reading.abort();
    const { signal } = (reading = new AbortController());
    const { text } = view;
    sayUnread("");
    $("list").ariaBusy = "true";
    if (text) $("list-title").textContent = word("searching");
    const read = text ? readMatches(text, signal) : readDay(signal);
    const found = await read.catch((error) => {
        if (!signal.aborted) sayUnread(error.message);
        return undefined;
    });
    if (!signal.aborted) showList(found);
    return !signal.aborted;
}

function fillFields() {
    field("search", "text").value = view.text;
    for (const name of /** @type {const} */ (["day", "item_code", "account"])) {
        // Setting a date anew would end the typing in its field.
        if (field("day", name).value !== view[name]) field("day", name).value = view[name];
    }
}

/**
 * The list gets narrower or hidden beside a reservation, and its row must stay where it was.
 * @param {Promise<unknown>} [rowsRead]
 */
async function openLink(rowsRead) {
    const id = location.hash.slice(1);
    markOpenRow();
    await Promise.all([showDetail(id, readList), rowsRead]);
    if (id !== location.hash.slice(1)) return;
    if (id && id !== place.id) place = { id, top: innerHeight / 2 };
    const row = rowOf(place.id) ?? rowOf(place.neighbour ?? "");
    if (row?.offsetParent) scrollBy(0, row.getBoundingClientRect().top - place.top);
    else if (id) scrollTo(0, 0);
    if (!id) row?.querySelector("button")?.focus({ preventScroll: true });
}

/** @param {string} id Of the reservation to open, or nothing. */
function go(id) {
    recalls += 1;
    history.pushState(entry(), "", id ? `#${id}` : location.pathname);
    return openLink();
}

/** @param {string} typed */
async function search(typed) {
    const isToken = typed.startsWith("rsv_");
    [view, place] = [
        { ...view, text: isToken ? "" : typed },
        { id: "", top: 0 },
    ];
    matched = [];
    fillFields();
    say(isToken ? word("tokenInSearch") : "");
    go("");
    const [only, other] = ((await readList()) && view.text && list?.items) || [];
    // What the page says about an order may concern another guest than the match.
    const isOthers = list?.unsent || list?.closed_in?.some((account) => account !== only?.account);
    // The clerk may have opened an exact match already.
    if (only && !other && !isOthers && !list?.rest && !place.id) go(only.reservation.id);
}

/** @param {Partial<View>} change */
function filter(change) {
    view = { ...view, ...change };
    history.replaceState(entry(), "");
    fillFields();
    say("");
    readList();
}

$("search").addEventListener("submit", (event) => {
    event.preventDefault();
    search(field("search", "text").value.trim());
});
$("to-arrivals").addEventListener("click", () => search(""));
$("day").addEventListener("change", () => {
    const [day, item_code, account] = ["day", "item_code", "account"].map((name) =>
        field("day", name).value.trim(),
    );
    if (field("day", "day").validity.valid) filter({ day, item_code, account });
});
$("day-before").addEventListener("click", () => filter({ day: dateOf(midnight(-1)) }));
$("day-after").addEventListener("click", () => filter({ day: dateOf(midnight(1)) }));
$("today").addEventListener("click", () => filter({ day: dateOf(new Date()) }));
$("no-filter").addEventListener("click", () => filter({ item_code: "", account: "" }));
$("save").addEventListener("click", () => {
    const name = `arrivals-${view.day}.csv`;
    // The file has every arrival, also those that the page leaves out.
    readArrivals(Infinity).then(
        ({ items }) => saveCsv(items, name),
        (error) => say(error.message),
    );
});
$("found").addEventListener("click", ({ target }) => {
    const row = /** @type {HTMLElement} */ (target).closest("tr");
    if (!row?.dataset.id) return;
    const ids = [...$("found").querySelectorAll("tr")].flatMap(({ dataset }) => dataset.id ?? []);
    const at = ids.indexOf(row.dataset.id);
    const neighbour = ids[at + 1] ?? ids[at - 1];
    place = { id: row.dataset.id, top: row.getBoundingClientRect().top, neighbour };
    go(place.id);
});
$("close").addEventListener("click", () => {
    const row = rowOf(place.id);
    if (row?.offsetParent) place.top = row.getBoundingClientRect().top;
    go("");
});

addEventListener("popstate", async () => {
    if (!(await forgetErasedSearch())) return undefined;
    const before = JSON.stringify(view);
    const top = recall();
    if (JSON.stringify(view) === before) return openLink();
    place = { id: "", top: 0 };
    return openLink(readList().then((isRead) => isRead && scrollTo(0, top)));
});

// The browser would scroll before the rows are read.
history.scrollRestoration = "manual";
addEventListener("scrollend", () => storeEntry());

async function begin() {
    await forgetErasedSearch();
    const top = recall();
    await Promise.all([readList(), readRetention()]);
    if (!$("login").hidden) return;
    drawList(list);
    field("search", "text").focus({ preventScroll: true });
    scrollTo(0, top);
    if (location.hash) openLink();
    sayWhyCleared();
}
start(WORDS, {
    signedIn: begin,
    translated: () => [say(""), drawList(list), drawDetail()],
    guests: () => [...listed().map(({ reservation }) => reservation), ...openGuests()],
    // A search that is under way shows the new status anyway, and may take longer than the next check.
    outdated: () => [$("list").ariaBusy !== "true" && readList(), readDetail()],
});
begin();
