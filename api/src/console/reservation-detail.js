// One reservation: its values, its history, and what an operator can do with it.
import { explain } from "./causes.js";
import { $, capitalized, element } from "./page.js";
import { keptFor, when, word, WORDS } from "./reservation-texts.js";
import { agreed, ask, say } from "./session.js";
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
/** @type {Answer | undefined} What the booking system said about it. */
let answer;
/** @type {{ details?: Record<string, unknown> } | undefined} Its booking, with the ticket. */
let booking;
/** @type {boolean | undefined} Whether only a person can settle its open request. */
let needsPerson;
/** Whether its open request waits for approval. */
let waits = false;
/** @type {() => void} Tells the list that the reservation has changed. */
let changed = () => {};
let timer = 0;

/** @param {string} status */
export const badge = (status) => element("span", word(status), { className: `badge ${status}` });

/** @type {(member: string, value: unknown) => string} */
function valueOf(member, value) {
    if (value == null) return word("empty");
    return member.endsWith("_at") ? when(`${value}`) : `${value}`;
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
    return [reason && reason !== "other" && word(reason), text].filter(Boolean).join(": ");
}

/** @param {Step} step */
function historyItem(step) {
    const { at, what, result, values, by, by_account } = step;
    const name = `${what}_${waits && isOpen(step) ? "waiting" : result}`;
    const title = Object.hasOwn(WORDS, name) ? word(name) : word("operatorSaid", { said: result });
    const look = what === "operator" || ["cancel_done", "close_done"].includes(name) ? "" : result;
    const item = element("li", undefined, { className: look });
    // The title of a refresh says all that its reason does.
    const lines = [...linesOf(values ?? {}), result !== "refresh" && why(step)];
    if (step.booking_stands) lines.push(word("bookingStands"));
    const footer = element("small", [when(at), by_account ? `${by_account} (${by})` : by].filter(Boolean).join(" · "));
    if (step.key) footer.append(" · ", element("a", word("toKey"), { href: `./#${step.key}` }));
    item.append(
        element("strong", title),
        ...lines.flatMap((line) => (line ? [element("div", line)] : [])),
        footer,
    );
    return item;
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
    const texts = [open.what === "create" ? `is_${status}` : "is_changing"];
    if (needsPerson !== undefined) texts.push(needsPerson ? "personActs" : "serviceActs");
    if (status === "pending" && client_reference) texts.push("shopCancels");
    const text = texts.map((name) => word(name)).join(" ");
    return [text, " ", link];
}

/** @type {(answer: Answer, here: Reservation) => HTMLElement[]} */
function answerLines({ result, differences, there }, here) {
    const members = differences.map((member) => word(member)).join(", ");
    const says = element("p", word(`says_${result}`, { members }));
    if (!there || result !== "differs") return [says];
    const changes = FOLLOWED.filter((name) => here[name] !== there[name]).map((name) => {
        return element(
            "p",
            `${word(name)}: ${valueOf(name, here[name])} → ${valueOf(name, there[name])}`,
        );
    });
    const follow = element("button", word("follow"), {
        type: "button",
        onclick: () => refresh(true),
    });
    return [says, ...changes, follow];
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
    $("status").replaceChildren(badge(one.status));
    $("notice").replaceChildren(...notice(shown));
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
    $("actions").hidden = !waits && (one.status !== "confirmed" || history.some(isOpen));
    $("here-only").hidden = waits;
    for (const id of ["ticket", "ask"]) $(id).hidden = waits || shown.without_lookups === true;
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

/** What cannot be read is not shown, because it may be outdated. */
async function read() {
    const id = wanted;
    const reading = id ? ask(`reservations/${encodeURIComponent(id)}`) : Promise.resolve();
    /** @type {Detail | undefined} */
    const detail = await reading.catch((error) => {
        if (id === wanted) say(error.message);
    });
    const open = detail?.history.find(isOpen);
    const request = open && (await ask(`keys/${open.key}`).catch(() => undefined));
    if (id !== wanted) return;
    const key = request?.key;
    waits = request?.waits_for_approval === true;
    needsPerson = key ? key.state === "outcome_unknown" && !key.next_at : undefined;
    /** @param {Detail} [one] */
    const state = (one) => `${one?.version} ${one?.reservation.status}`;
    if (detail && shown?.reservation.id === id && state(detail) !== state(shown)) changed();
    shown = detail;
    drawDetail();
    clearTimeout(timer);
    if (detail?.history.some(isOpen)) timer = setTimeout(read, AGAIN_MS);
}

/**
 * Opens the reservation with this id, or closes the open one.
 * @type {(id: string, onChange: () => unknown) => Promise<void>}
 */
export async function showDetail(id, onChange) {
    // No button may act on the reservation that was open before.
    [wanted, answer, booking, changed] = [id, undefined, undefined, onChange];
    /** @type {HTMLDialogElement} */ ($("confirm")).close();
    $("detail").inert = true;
    if (id) say("");
    await read();
    if (id !== wanted) return;
    $("detail").inert = false;
    $("detail").scrollTop = 0;
    if (shown) $("name").focus({ preventScroll: true });
}

/**
 * Sends an action for the open reservation, and reads it again, whatever the outcome. `show` gets
 * the result if the reservation is still open. Without it, a message names the result's state.
 * @type {(action: string, body?: object, show?: (result: any) => void) => Promise<void>}
 */
async function act(action, body, show) {
    const [id, guest] = [wanted, shown?.reservation.reserved_by];
    /** @type {typeof say} */
    const tell = (text, good) => say(id === wanted ? text : `${guest}: ${text}`, good);
    const buttons = $("detail").querySelectorAll("#actions button, #answer button");
    for (const button of buttons) button.setAttribute("disabled", "");
    say("");
    [answer, booking] = [undefined, undefined];
    try {
        const result = await ask(`reservations/${encodeURIComponent(id)}/${action}`, body);
        if (!show) tell(word(`now_${result.state}`), result.state === "cancelled");
        else if (id === wanted) show(result);
    } catch (error) {
        tell(/** @type {Error} */ (error).message);
    }
    await read();
    for (const button of buttons) button.removeAttribute("disabled");
    // A button that was disabled or is gone has lost the focus.
    if (id === wanted && document.activeElement === document.body) {
        $("name").focus({ preventScroll: true });
    }
}

/** @param {boolean} follow_changes */
const refresh = (follow_changes) => act("refresh", { follow_changes }, (said) => (answer = said));

async function cancel() {
    if (!shown) return;
    const { version, reservation: one } = shown;
    const form = /** @type {HTMLFormElement} */ ($("cancellation"));
    form.reset();
    const what = [`${one.quantity} × ${one.item_code}`, one.starts_at && when(one.starts_at)];
    const lines = [one.reserved_by, what.filter(Boolean).join(" · "), word("forGood")];
    $("question").textContent = lines.join("\n");
    if (!(await agreed("confirm"))) return;
    // The version makes sure that the reservation is still as it was seen. One that waits has none.
    const body = { reason: form.reason.value, here_only: form.here_only.checked };
    await act("cancel", { ...body, version: version ?? 0 });
}

$("ticket").addEventListener("click", () => act("booking", undefined, (it) => (booking = it)));
$("ask").addEventListener("click", () => refresh(false));
$("cancel").addEventListener("click", cancel);
$("keep").addEventListener("click", () => /** @type {HTMLDialogElement} */ ($("confirm")).close());
