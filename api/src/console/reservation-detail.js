// One reservation: its values, its history, and what an operator can do with it.
import { explain, refusalParts } from "./causes.js";
import { decide, dropDecision, DRY_RUN, valueList } from "./decision.js";
import { READ_WITHIN_MS } from "./health.js";
import { lastFailure } from "./key.js";
import { $, capitalized, element, time } from "./page.js";
import { keptFor, word, WORDS } from "./reservation-texts.js";
import { ask, say, sayUnread } from "./session.js";
import { update } from "./update.js";

/**
 * @typedef {object} Reservation
 * @property {string} id
 * @property {string} status
 * @property {string} reserved_by
 * @property {string} item_code
 * @property {number} quantity
 * @property {string | null} starts_at
 * @property {string | null} ends_at
 * @property {string | null} note
 * @property {string | null} client_reference
 * @property {{ email: string | null, phone: string | null }} [contact]
 * @property {Record<string, string> | null} metadata
 * @property {string | null} booking_id
 * @property {Record<string, unknown>} [differences]
 * @property {string} [reason]
 */
/**
 * @typedef {object} Step
 * @property {string} at
 * @property {string} what
 * @property {string} result
 * @property {Record<string, unknown>} [values]
 * @property {string | null} reason
 * @property {string | null} text
 * @property {string | null} by
 * @property {string} [by_account]
 * @property {string | null} key
 * @property {import("./causes.js").Cause} [cause]
 * @property {import("./key.js").Accepted} [accepted]
 * @property {boolean} [booking_stands]
 */
/** @typedef {{ account: string, reservation: Reservation }} Listed */
/** @typedef {{ values_missing?: true, without_lookups?: true }} Limits */
/** @typedef {Listed & Limits & { version: number | null, history: Step[] }} Detail */
/** @typedef {{ result: string, differences: string[], there?: Reservation }} Answer */

/** An open outcome is read again after this time. */
const AGAIN_MS = 5000;

/** The id of the open reservation, or nothing. */
let wanted = "";
/** @type {Detail | undefined} */
let shown;
/** @type {Detail | undefined} Unlike `shown`, it outlasts a reading that fails. */
let lastRead;
/** @type {Set<string>} The ids of the reservations with an action on its way. */
const busy = new Set();
/** @type {Answer | undefined} What the booking system said about it. */
let answer;
/** @type {{ details?: Record<string, unknown> } | undefined} Its booking, with the ticket. */
let booking;
/** @type {import("./key.js").Key | undefined} The key of its open request. */
let openKey;
/** Whether its open request waits for approval. */
let waits = false;
/** @type {() => void} Tells the list that the reservation has changed. */
let changed = () => {};
let timer = 0;
/** Counts the readings, because only the latest one may draw. */
let readings = 0;
let latestReading = Promise.resolve();

/** @type {Reservation | undefined} The reservation that the last dialog has named. A reading does not change that text. */
let identified;

/** A closed reservation counts too, because it is only hidden. No reading would renew its status, so it has none. */
export const openGuests = () =>
    [lastRead?.reservation, identified].flatMap((one) => (one ? [one === shown?.reservation ? one : { ...one, status: undefined }] : []));

/** @type {Record<string, string>} These reasons say more than their status, and nobody has refused. */
const BADGES = { cancelled: "withdrawn", deadline: "givenUp" };

/** @param {Reservation} one */
export function badge({ status, reason = "" }) {
    const name = BADGES[reason] ?? status;
    return element("span", word(name), { className: `badge ${name}` });
}

/** @type {(member: string, value: unknown) => string} */
function valueOf(member, value) {
    if (value == null) return word("empty");
    return member.endsWith("_at") ? time(`${value}`) : `${value}`;
}

/** The members that a refresh can take over. */
const FOLLOWED = /** @type {const} */ (["quantity", "starts_at", "ends_at", "booking_id"]);

/** @type {(values: Record<string, unknown>) => string[]} */
const linesOf = (values) =>
    [...FOLLOWED, "note"]
        .filter((name) => name in values)
        .map((name) => `${word(name)}: ${valueOf(name, values[name])}`);

/** @param {Step} step */
function why({ reason, text, cause }) {
    if (cause) return capitalized(explain(cause, text ?? ""));
    return refusalParts({ reason, text }).join(": ");
}

/**
 * Tells the requests apart that the API gives the same result.
 * @param {Step} step
 */
function resultOf(step) {
    if (waits && isOpen(step)) return "waiting";
    if (step.accepted?.waiting) return "queued";
    if (step.reason === "cancelled") return "withdrawn";
    return step.reason === "deadline" || step.accepted?.missed_deadline ? "overdue" : step.result;
}

/** @param {Step} step */
function historyItem(step) {
    const { at, what, result, values, by, by_account } = step;
    const name = `${what}_${resultOf(step)}`;
    const title = Object.hasOwn(WORDS, name) ? word(name) : word("operatorSaid", { said: result });
    const look = what === "operator" || ["cancel_done", "close_done", "create_withdrawn", "change_withdrawn"].includes(name) ? "" : result;
    const item = element("li", undefined, { className: look });
    // The title of a refresh says all that its reason does.
    const lines = [...linesOf(values ?? {}), result !== "refresh" && why(step)];
    if (step.booking_stands) lines.push(word("bookingStands"));
    const footer = element("small", [time(at), by_account ? `${by_account} (${by})` : by].filter(Boolean).join(" · "));
    if (step.key) footer.append(" · ", element("a", word("toKey"), { href: `./#${step.key}` }));
    item.append(
        element("strong", title),
        ...lines.flatMap((line) => (line ? [element("div", line)] : [])),
        footer,
    );
    return item;
}

/** @param {Step[]} history */
const hasClosedOrder = (history) => history.some(({ what }) => what === "close");

/**
 * Says of an accepted request that waits, or was given up, when and why.
 * @type {(step: Step, accepted: import("./key.js").Accepted) => string}
 */
function describeAccepted({ what }, accepted) {
    const times = { at: time(accepted.at), deadline: time(accepted.deadline) };
    const names = accepted.waiting
        ? [what === "create" ? "is_waiting" : "change_is_waiting"]
        : [accepted.missed_deadline ? "missedDeadline" : "is_given_up", "shopMayResend"];
    return [...names.map((name) => word(name, times)), lastFailure(accepted)].filter(Boolean).join(" ");
}

/**
 * Whether to offer the cancellation. Its preview has the server's last word.
 * @param {Detail} detail
 */
function mayCancel({ reservation: { status }, history }) {
    const open = history.find(isOpen);
    if (waits || open?.accepted?.waiting) return true;
    if (status === "confirmed") return !open;
    return !hasClosedOrder(history) && (status === "released" || (status === "pending" && openKey?.is_order === true));
}

/**
 * What the desk must know before it reads the values.
 * @param {Detail} detail
 */
function notice({ reservation: { status, client_reference }, history }) {
    const refusal = history.find(({ what, result }) => what === "create" && result === "refused");
    if (refusal) return [word("is_rejected", { why: why(refusal) })];
    const open = history.find(({ result }) => ["pending", "released"].includes(result));
    if (!open || (open.result === "released" && status !== "released")) {
        return history.some((step) => step.booking_stands) ? [word("is_not_cancelled")] : [];
    }
    const link = element("a", word("showKey"), { href: `./#${open.key}` });
    if (waits) return [word(open.what === "create" ? "create_waits" : "change_waits"), " ", link];
    if (open.what === "create" && hasClosedOrder(history)) return [word("is_closed"), " ", link];
    if (open.accepted && (open.accepted.waiting || status === "released")) return [describeAccepted(open, open.accepted), " ", link];
    const isUnknown = openKey?.state === "outcome_unknown";
    const blocks = isUnknown && open.what === "change";
    const texts = [open.what === "create" ? `is_${status}` : blocks ? "changeBlocks" : "is_changing"];
    if (isUnknown && !openKey?.next_at) texts.push("personActs");
    else if (openKey) texts.push(blocks ? "changeMayFail" : "serviceActs");
    if (status === "pending" && client_reference && !openKey?.is_order) texts.push("shopCancels");
    const text = texts.map((name) => word(name)).join(" ");
    return [text, " ", link];
}

/**
 * What the booking system has booked in place of the values below.
 * @param {Reservation} one
 */
function differenceLines({ differences }) {
    if (!differences) return [];
    const { note, ...values } = differences;
    const lines = [...linesOf(values), ...(note ? [word("keptOldNote")] : [])];
    return [" ", word("bookedInstead", { values: lines.join(" · ") })];
}

/** @param {Answer} answer */
function describeAnswer({ result, differences }) {
    return word(`says_${result}`, { members: differences.map((member) => word(member)).join(", ") });
}

/** @type {(here: Reservation, there: Reservation) => HTMLElement[]} */
const changeLines = (here, there) =>
    FOLLOWED.filter((name) => here[name] !== there[name]).map((name) =>
        element("p", `${word(name)}: ${valueOf(name, here[name])} → ${valueOf(name, there[name])}`),
    );

/** @type {(answer: Answer, here: Reservation) => HTMLElement[]} */
function answerLines(answer, here) {
    const { result, there } = answer;
    const says = element("p", describeAnswer(answer));
    if (!there || result !== "differs") return [says];
    const onclick = () => follow(here, there);
    const button = element("button", `${word("follow")}…`, { type: "button", onclick });
    return [says, ...changeLines(here, there), button];
}

/**
 * A value that somebody will paste elsewhere.
 * @param {string} text
 */
function copyable(text) {
    const value = element("dd");
    value.append(element("span", text, { className: "copied" }));
    // A page without TLS has no clipboard.
    if (!navigator.clipboard) return value;
    const copy = element("button", word("copy"), { type: "button", className: "link" });
    copy.onclick = () =>
        navigator.clipboard.writeText(text).then(() => (copy.textContent = word("copied")));
    value.append(copy);
    return value;
}

/**
 * Each text of a ticket under its path, because each booking system has its own members.
 * @type {(value: unknown, path?: string[]) => HTMLElement[]}
 */
function ticketParts(value, path = []) {
    if (value == null) return [];
    if (typeof value !== "object") return [element("dt", path.join(" · ")), copyable(`${value}`)];
    return Object.entries(value).flatMap(([name, part]) =>
        ticketParts(part, [...path, Array.isArray(value) ? `${Number(name) + 1}` : name]),
    );
}

/** @param {Record<string, unknown>} [details] */
function ticketLines(details) {
    const list = element("dl");
    list.append(...ticketParts(details));
    return list.firstChild ? [element("p", word("ticket")), list] : [element("p", word("noTicket"))];
}

export function drawDetail() {
    $("detail").hidden = !shown;
    if (!shown) return;
    const { account, reservation: one, history } = shown;
    $("name").textContent = one.reserved_by;
    $("status").replaceChildren(badge(one));
    $("notice").replaceChildren(...notice(shown), ...differenceLines(one));
    const { item_code, quantity, starts_at, ends_at, note, client_reference, booking_id, id } = one;
    const { email, phone } = one.contact ?? {};
    const ours = { item_code, quantity, starts_at, ends_at, note, email, phone };
    const facts = Object.entries({ ...ours, client_reference, account, booking_id, id });
    $("facts").replaceChildren(
        ...facts
            .filter(([, value]) => value)
            .flatMap(([name, value]) => [
                element("dt", word(name)),
                name.endsWith("id") ? copyable(`${value}`) : element("dd", valueOf(name, value)),
            ]),
    );
    const pairs = Object.entries(one.metadata ?? {});
    $("from-shop").hidden = pairs.length === 0;
    $("metadata").replaceChildren(
        ...pairs.flatMap(([dt, dd]) => [element("dt", dt), element("dd", dd)]),
    );
    $("actions").hidden = !mayCancel(shown);
    for (const button of $("actions").querySelectorAll("button")) button.disabled = busy.has(id);
    for (const id of ["ticket", "ask"]) $(id).hidden = !isSettled(shown) || shown.without_lookups === true;
    $("answer").replaceChildren(
        ...(answer ? answerLines(answer, one) : []),
        ...(booking ? ticketLines(booking.details) : []),
    );
    update($("history"), history.map(historyItem));
    const missing = shown.values_missing ? `${word("valuesMissing")} ` : "";
    $("history-note").textContent = missing + word("historyNote", { time: keptFor() });
}

/** @param {Step} step */
const isOpen = ({ result }) => result === "pending";

/**
 * Whether it is booked, and no request is open.
 * @param {Detail} detail
 */
const isSettled = ({ reservation, history }) => reservation.status === "confirmed" && !history.some(isOpen);

/** Ends when this reading or a later one has drawn, so no button is freed beside older values. */
const read = () => (latestReading = readAndDraw());

/** Reads the open reservation again, if there is one. */
export const readDetail = () => wanted && read();

/** What cannot be read is not shown, because it may be outdated. The page then tries again. */
async function readAndDraw() {
    clearTimeout(timer);
    const [id, reading] = [wanted, (readings += 1)];
    const isAgain = lastRead?.reservation.id === id;
    // A reply that never comes must not end the updates either.
    const limit = isAgain ? AbortSignal.timeout(READ_WITHIN_MS) : undefined;
    const path = `reservations/${encodeURIComponent(id)}`;
    /** @type {Detail | undefined} */
    const detail = await (id ? ask(path, undefined, limit) : Promise.resolve()).catch((error) => {
        if (reading === readings) sayUnread(error.message, "detail");
    });
    const open = detail?.history.find(isOpen);
    const request = open && (await ask(`keys/${open.key}`, undefined, limit).catch(() => undefined));
    if (reading !== readings) return latestReading;
    openKey = request?.key;
    waits = request?.waits_for_approval === true;
    /** @param {Detail} [one] */
    const state = (one) => `${one?.version} ${one?.reservation.status}`;
    if (detail && isAgain && state(detail) !== state(lastRead)) changed();
    if (detail) sayUnread("", "detail");
    if (!open && (detail || !id)) endPendingMessage(detail);
    [shown, lastRead] = [detail, detail ?? lastRead];
    drawDetail();
    if (detail ? open : isAgain) timer = setTimeout(read, AGAIN_MS);
}

/**
 * Opens the reservation with this id, or closes the open one.
 * @type {(id: string, onChange: () => unknown) => Promise<void>}
 */
export async function showDetail(id, onChange) {
    // No button may act on the reservation that was open before.
    [wanted, answer, booking, changed] = [id, undefined, undefined, onChange];
    dropDecision();
    $("detail").inert = true;
    if (id) say("");
    await read();
    if (id !== wanted) return;
    $("detail").inert = false;
    $("detail").scrollTop = 0;
    if (shown) $("name").focus({ preventScroll: true });
}

/** @type {(one: Reservation, action: string) => string} */
const pathOf = ({ id }, action) => `reservations/${encodeURIComponent(id)}/${action}`;

/** @typedef {[text: string, isGood: boolean]} Message */
/**
 * @typedef {object} Report
 * @property {(result: any) => unknown} [show] Gets the result if the reservation is still open.
 * @property {(result: any) => Message | Promise<Message>} [describe] Names the result in any case.
 */

/**
 * Sends an action for a reservation, and reads it again, whatever the outcome.
 * @type {(one: Reservation, action: string, body: object | undefined, report: Report) => Promise<void>}
 */
async function act(one, action, body, { show, describe }) {
    const { id, reserved_by: guest } = one;
    /** @type {typeof say} */
    const tell = (text, good) => say(id === wanted ? text : `${guest}: ${text}`, good);
    busy.add(id);
    [answer, booking] = [undefined, undefined];
    drawDetail();
    try {
        const result = await ask(pathOf(one, action), body);
        if (describe) tell(...(await describe(result)));
        if (id === wanted) show?.(result);
    } catch (error) {
        tell(/** @type {Error} */ (error).message);
    }
    // The list also shows a reservation that the operator has left meanwhile.
    if (body) changed();
    if (id === wanted) await read();
    busy.delete(id);
    if (id !== wanted) return;
    drawDetail();
    // A button that was disabled or is gone has lost the focus.
    if (document.activeElement === document.body) $("name").focus({ preventScroll: true });
}

/** @param {Reservation} one */
function identify(one) {
    identified = one;
    const { reserved_by, item_code, quantity, starts_at, client_reference, id } = one;
    const [item, start] = [`${quantity} × ${item_code}`, starts_at && time(starts_at)];
    return valueList({ reserved_by, item, starts_at: start, client_reference, reservation: id });
}

/**
 * A refresh stores what the booking system shows at that moment, and staff may have changed it since
 * the preview. Its answer has no values, so they are read.
 * @type {(said: Answer, previewed: Reservation) => Promise<Message>}
 */
async function describeFollowed(said, previewed) {
    if (said.result !== "changed") return [describeAnswer(said), false];
    const path = `reservations/${encodeURIComponent(previewed.id)}`;
    /** @type {Detail | undefined} */
    const stored = await ask(path, undefined, AbortSignal.timeout(READ_WITHIN_MS)).catch(() => undefined);
    if (!stored) return [word("followedUnread"), false];
    const others = FOLLOWED.filter((name) => stored.reservation[name] !== previewed[name]);
    if (others.length === 0) return [describeAnswer(said), true];
    const values = linesOf(Object.fromEntries(others.map((name) => [name, stored.reservation[name]])));
    return [word("followedOthers", { values: values.join(" · ") }), false];
}

/**
 * The values on the page may be old, so the preview asks the booking system again.
 * @type {(here: Reservation, there: Reservation) => void}
 */
function follow(here, there) {
    decide({
        title: word("askFollow"),
        subject: [identify(here), ...changeLines(here, there)],
        action: word("follow"),
        async check() {
            // This cancels a reservation whose booking is cancelled, so it outlasts the modal.
            /** @type {Answer} */
            const said = await ask(pathOf(here, "refresh"), { follow_changes: false });
            if (said.result === "cancelled") changed();
            if (here.id === wanted) {
                answer = said;
                read();
            }
            const previewed = said.there;
            if (!previewed) return { subject: [identify(here)], lines: [describeAnswer(said)] };
            const describe = (/** @type {Answer} */ result) => describeFollowed(result, previewed);
            const send = () => act(here, "refresh", { follow_changes: true }, { describe });
            return { subject: [identify(here), ...changeLines(here, previewed)], send };
        },
    });
}

/** @type {(result: { state: string }) => Message} */
const describeCancelled = ({ state }) => [word(`now_${state}`), state === "cancelled"];

/**
 * The message about a cancellation under way must not outlast it, or the readings that watch it.
 * @param {Detail} [detail]
 */
function endPendingMessage(detail) {
    if (!$("message").textContent?.startsWith(word("now_pending"))) return;
    const { status, reason } = detail?.reservation ?? {};
    say([status, reason].includes("cancelled") ? word("now_cancelled") : "", true);
}

/** @param {Detail} detail */
function cancel(detail) {
    const { version, reservation: one, history } = detail;
    const hasWaitingChange = history.some(({ what, accepted }) => what === "change" && accepted?.waiting);
    decide({
        title: word("askCancel"),
        subject: [identify(one)],
        lines: [word("forGood"), ...(hasWaitingChange ? [word("withdrawsChange")] : [])],
        asksReason: true,
        option: isSettled(detail) ? { label: word("hereOnly"), help: word("hereOnlyHelp") } : undefined,
        action: word("cancelNow"),
        leave: word("keepIt"),
        isDangerous: true,
        async check(signal, here_only) {
            // The version makes sure that the reservation is still as it was seen. One that is not booked has none.
            const body = { here_only, version: version ?? 0 };
            const trial = await ask(pathOf(one, "cancel"), { ...body, ...DRY_RUN }, signal);
            const action = word(here_only ? "hereOnly" : "cancelNow");
            const lines = trial.closes_order ? [word("closesOrder")] : [];
            return { action, lines, send: (reason) => act(one, "cancel", { ...body, reason }, { describe: describeCancelled }) };
        },
    });
}

/** @type {(button: string, then: (detail: Detail) => unknown) => void} */
function onClick(button, then) {
    $(button).addEventListener("click", () => {
        say("");
        if (shown) then(shown);
    });
}

onClick("ticket", ({ reservation }) => act(reservation, "booking", undefined, { show: (it) => (booking = it) }));
onClick("ask", ({ reservation }) => act(reservation, "refresh", { follow_changes: false }, { show: (it) => (answer = it) }));
onClick("cancel", cancel);
