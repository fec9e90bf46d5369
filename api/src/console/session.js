// What both pages of the console do: sign in, call the operator API, and report.
import { explainProblem } from "./causes.js";
import { READ_WITHIN_MS } from "./health.js";
import { $, element, language, ROOT, save, saved, switchLanguage, t } from "./page.js";

let token = saved("token");
/** The name of the text that says why the session has ended. It outlasts the reload, and the readings after it. */
let endedBecause = saved("endedBecause") ?? "";
save("endedBecause", "");
/** Whether this page has got any data from the operator API. */
let hasData = false;
let writesUnderWay = 0;

export const hasToken = () => Boolean(token);

/** @type {(text: string, good?: boolean) => void} */
export function say(text, good = false) {
    readErrors = { list: "", detail: "" };
    $("message").textContent = text;
    $("message").className = good ? "good" : "";
}

const unread = element("span");
let readErrors = { list: "", detail: "" };

/**
 * Says why a reading failed, or takes that back if `text` is empty. The page reads by itself, so this must never remove
 * the error or the warning of an action, nor the error of the other part.
 * @param {string} text
 * @param {keyof typeof readErrors} [part]
 */
export function sayUnread(text, part = "list") {
    if (text && $("message").className === "good") say("");
    readErrors[part] = text;
    unread.remove();
    const said = $("message").textContent ?? "";
    // Both parts mostly fail for one reason, so one error is enough.
    const error = readErrors.detail || readErrors.list;
    if (said.includes(error)) return;
    unread.textContent = said ? ` ${error}` : error;
    $("message").append(unread);
}

/**
 * Before the sign-in only its form is shown, so nobody types a token into another field.
 * @param {boolean} yes
 */
export function showSignedIn(yes) {
    $("login").hidden = yes;
    $("main").hidden = !yes;
    $("search").hidden = !yes;
    $("sign-out").hidden = !yes || !token;
}

/** Only a new page has nothing left of what was shown or typed. The history entries lose their searches. */
function clearPage(address = location.href) {
    save("signedOutAt", `${Date.now()}`);
    document.body.hidden = true;
    history.replaceState(null, "", address);
    location.reload();
}

/**
 * Forgets a token that the server has refused, and all that it has loaded.
 * @type {(status: number, isAction: boolean) => void}
 */
function endSession(status, isAction) {
    const invalid = isAction ? "actionLost" : writesUnderWay > 0 ? "actionUnknown" : "tokenInvalid";
    if (token) endedBecause = status === 403 ? "notOperator" : invalid;
    token = "";
    save("token", "");
    showSignedIn(false);
    if (!hasData) return;
    save("endedBecause", endedBecause);
    clearPage();
}

/** These paths take a body, but change nothing. */
const READS = ["search", "erased"];

/** The service did not respond: the request failed, or a gateway responded in its place. */
export class NoResponse extends Error {}

/**
 * Calls the operator API: with a body by POST. An error has a message for the reader, and a
 * problem as its cause.
 * @type {(path: string, body?: object, signal?: AbortSignal) => Promise<any>}
 */
export async function ask(path, body, signal) {
    const sentToken = token;
    const headers = new Headers(token ? { Authorization: `Bearer ${token}` } : {});
    const isFile = body instanceof Blob;
    if (body) headers.set("Content-Type", isFile ? "application/octet-stream" : "application/json");
    const post = body && { method: "POST", body: isFile ? body : JSON.stringify(body) };
    const request = fetch(`${ROOT}/operator/${path}`, { headers, signal, ...post });
    const isWrite = body && !isFile && !READS.includes(path) && !("dry_run" in body && body.dry_run);
    const doubt = isWrite ? ` ${t("mayBeDone")}` : "";
    if (isWrite) writesUnderWay += 1;
    const response = await request.catch(() => Promise.reject(new NoResponse(t("away") + doubt))).finally(() => {
        if (isWrite) writesUnderWay -= 1;
    });
    const answer = await response.json().catch(() => null);
    hasData ||= response.ok;
    if (response.ok && answer) return answer;
    // A gateway's own 401 or 403 says nothing about the token.
    if ([401, 403].includes(response.status) && answer?.retry) {
        // A late refusal says nothing about the token that was entered since.
        if (sentToken === token) endSession(response.status, Boolean(body) && !READS.includes(path));
        if (response.status === 401 || sentToken) throw new Error(t(endedBecause || "signInFirst"));
    }
    if (isFile && response.status === 413) throw new Error(t("listTooLarge"));
    // A gateway's own JSON may have a `detail` too, but it has no `retry`.
    if (answer?.detail && answer.retry) {
        const missing = path === "deliveries/send-again" ? "noEventSince" : path.startsWith("deliveries") ? "noEvent" : "notFound";
        throw new Error(response.status === 404 ? t(missing) : explainProblem(answer), { cause: answer });
    }
    // A gateway's "Not Found" would read as if the key did not exist.
    if (answer?.detail && response.status !== 404) throw new Error(explainProblem(answer) + doubt, { cause: answer });
    throw new NoResponse(`${t("away")} (${response.status})${doubt}`, { cause: answer });
}

/**
 * A query without the empty values.
 * @param {Record<string, string | number>} values
 */
export function query(values) {
    const given = Object.entries(values).filter(([, value]) => value !== "");
    return `${new URLSearchParams(given.map(([name, value]) => [name, `${value}`]))}`;
}

/** The operator API takes and lists at most so many rows in one request. */
export const BATCH = 500;
const CHECK_EVERY_MS = 10_000;
const ERASED_NAME = "(erased)";

/** @typedef {{ id: string, reserved_by?: unknown, status?: string }} Guest A reservation, as the page shows it. */

/** @param {Guest[]} guests */
export const idsWithNames = (guests) => guests.filter(({ reserved_by }) => reserved_by !== ERASED_NAME).map(({ id }) => id);

/**
 * Asks which of at most `BATCH` reservations are erased, and which are not booked.
 * @type {(ids: string[]) => Promise<{ ids: string[], unbooked?: Record<string, string> }>}
 */
export const checkReservations = (ids) => ask("erased", { ids }, AbortSignal.timeout(READ_WITHIN_MS));

/**
 * Clears a page that nobody touches, once its token is revoked or one of its guests is erased. A refusal of the token
 * does so in `ask`, so the check also asks if there is no guest. Calls `outdated` if a pending or released reservation has
 * got another status.
 * @type {(guests: Guest[], outdated?: () => unknown) => Promise<void>}
 */
async function checkGuests(guests, outdated) {
    if (!hasData) return;
    const ids = idsWithNames(guests);
    /** @type {Record<string, string>} */
    const statuses = {};
    do {
        const erased = await checkReservations(ids.splice(0, BATCH));
        Object.assign(statuses, erased.unbooked);
        // The operator must first get the result of an action. The next check clears the page.
        if (erased.ids.length > 0 && writesUnderWay === 0) {
            save("clearedBecause", "guestErased");
            return clearPage();
        }
    } while (ids.length > 0);
    if (guests.some(({ id, status = "" }) => ["pending", "released"].includes(status) && status !== statuses[id])) outdated?.();
}

/** Explains a reload that the operator has not asked for. */
export function sayWhyCleared() {
    const why = saved("clearedBecause");
    save("clearedBecause", "");
    if (why) say(t(why));
}

/** @param {Record<string, string[]>} texts */
function translate(texts) {
    document.documentElement.lang = language;
    document.title = t("title");
    $("language").textContent = t("other");
    for (const place of document.body.querySelectorAll("*")) {
        const { text, label, placeholder } = /** @type {HTMLElement} */ (place).dataset;
        if (text) place.textContent = t(text, texts);
        if (label) place.setAttribute("aria-label", t(label, texts));
        if (placeholder) place.setAttribute("placeholder", t(placeholder, texts));
    }
}

/**
 * Fills in the texts of the page, and lets its sign-in and its language button work. `guests` returns those that the page
 * shows and does not read again by itself.
 * @param {Record<string, string[]>} texts
 * @param {{ signedIn: () => void, translated: () => void, guests: () => Guest[], outdated?: () => unknown }} page
 */
export function start(texts, { signedIn, translated, guests, outdated }) {
    // The page's own readings report an outage.
    const check = () => checkGuests(guests(), outdated).catch(() => {});
    setInterval(check, CHECK_EVERY_MS);
    // A browser may stop the timers of a hidden tab.
    document.addEventListener("visibilitychange", () => document.hidden || check());
    const signOut = element("button", undefined, { id: "sign-out", type: "button", hidden: true });
    signOut.dataset.text = "signOut";
    signOut.addEventListener("click", () => {
        save("token", "");
        clearPage(location.pathname);
    });
    $("language").after(signOut);
    // *Back* may bring a page from the browser's cache, with the token or the search of before.
    const signedOutAt = saved("signedOutAt");
    addEventListener("pageshow", ({ persisted }) => {
        if (persisted && (token !== saved("token") || signedOutAt !== saved("signedOutAt"))) location.reload();
    });
    translate(texts);
    const login = /** @type {HTMLFormElement} */ ($("login"));
    login.addEventListener("submit", (event) => {
        event.preventDefault();
        // A pasted token may bring invisible marks along, and no header can hold them.
        token = `${new FormData(login).get("token")}`.replace(/[^ -~]/g, "").trim();
        save("token", token);
        endedBecause = "";
        say("");
        login.hidden = true;
        login.reset();
        signedIn();
    });
    $("language").addEventListener("click", () => {
        switchLanguage();
        translate(texts);
        translated();
    });
}
