// The decisions about unknown keys: one key, the selected ones, or all that a list tells about. Each
// key is sent with the attempt that the operator saw, so one that has changed since stays as it is.
import { explain, explainWarning, stays } from "./causes.js";
import { decide, valueList } from "./decision.js";
import { keyList, listReading, rowOfProposal } from "./list-preview.js";
import { $, element, fill, t, time } from "./page.js";
import { bookingValues, comparison, CREATION, wording } from "./question.js";
import { ask, BATCH, NoResponse, query, say } from "./session.js";

/** @typedef {import("./causes.js").Warning} Warning */
/** @typedef {import("./decision.js").Preview} Preview */
/** @typedef {import("./key.js").Key} Key */
/** @typedef {import("./list-preview.js").Finding} Finding */
/** @typedef {import("./list-preview.js").Row} Row */
/**
 * @typedef {object} Settled `Settled` of the operator API.
 * @property {string} reference
 * @property {string | null} state
 * @property {string | null} left
 * @property {import("./causes.js").Cause} [cause]
 * @property {Warning} [warning]
 */
/** @typedef {(references: string[]) => unknown} Sent Shows these keys anew, whatever the outcome. */

/** @param {Finding} finding */
const answerOf = (finding) => (finding.booking_id ? "yes" : "no");

/**
 * The service would otherwise send this request again, and its caller may never ask.
 * @type {(key: Key, finding?: Finding) => boolean}
 */
const givesUp = (key, finding) => Boolean(key.accepted && key.operation === CREATION && finding?.not_booked);

/**
 * Settles the open key, or lets the release job look it up again. The preview names the key as the
 * operator did, so the server refuses a text that fits two unknown outcomes.
 * @param {import("./question.js").Detail & { openedAs: string }} detail
 * @param {Finding} finding
 * @param {string} reason
 * @param {(message: string, isDone: boolean, isGood: boolean) => Promise<unknown>} report
 */
export function settleOne(detail, finding, reason, report) {
    const { reference, attempt, operation, account } = detail.key;
    const { look_again: looksAgain, ...outcome } = finding;
    const answer = answerOf(finding);
    /** @type {(name: string, dry_run: boolean, signal?: AbortSignal) => Promise<{ state: string, warning?: Warning }>} */
    const post = (name, dry_run, signal) => {
        const path = `keys/${encodeURIComponent(name)}/${looksAgain ? "look-again" : "resolve"}`;
        return ask(path, { ...outcome, reason, attempt, dry_run }, signal);
    };
    const send = () => post(reference, false).then(({ state, warning }) => {
        const result = looksAgain ? t("willLook") : fill("isNow", { state: t(state), advice: wording(operation, `${answer}Done`) });
        return report(warning ? `${result} ${explainWarning(warning)}` : result, true, !warning);
    }, (error) => report(error.message, false, false));

    const values = valueList({ ...bookingValues(detail), account, reference, booking: finding.booking_id, reasonGiven: reason });
    const chosen = element("strong", fill("yourAnswer", { answer: wording(operation, answer) }));
    const texts = looksAgain ? { title: t("askLook"), subject: [values], action: t("lookAgain") } : {
        title: wording(operation, "question"),
        subject: [values, ...comparison(detail), chosen],
        lines: [wording(operation, `${answer}Confirm`, { id: finding.booking_id ?? "" }), ...(givesUp(detail.key, finding) ? [t("givesUp")] : [])],
        action: wording(operation, `${answer}Action`),
    };
    decide({
        ...texts,
        async check(signal) {
            const { warning } = await post(detail.openedAs, true, signal);
            return { send, warnings: warning ? [explainWarning(warning)] : [] };
        },
    });
}

/** @type {(rows: Row[], reason: string, dry_run: boolean, signal?: AbortSignal) => Promise<Row[]>} */
async function postRows(rows, reason, dry_run, signal) {
    const keys = rows.flatMap(({ key, finding }) => (finding ? [{ reference: key.reference, attempt: key.attempt, ...finding }] : []));
    /** @type {Map<string, Settled>} */
    const results = new Map();
    for (let from = 0; from < keys.length; from += BATCH) {
        const batch = await ask("settle", { keys: keys.slice(from, from + BATCH), reason, dry_run }, signal);
        for (const result of batch) results.set(result.reference, result);
    }
    // A key that the server leaves loses its finding, so a confirmation does not send it.
    return rows.map((row) => {
        if (!row.finding) return row;
        const { state, left, cause, warning } = results.get(row.key.reference) ?? {};
        if (state) return { ...row, warning };
        const why = { cause, sentence: left ?? "" };
        return { key: row.key, why, verdict: fill("staysBecause", { why: explain(cause, why.sentence) }) };
    });
}

/**
 * Says for each operation and answer what is recorded. A state would not: an active booking completes
 * its cancellation's key too.
 * @type {(rows: Row[], stage: "Count" | "Done") => string[]}
 */
function summarize(rows, stage) {
    /** @type {Map<string, { operation: string, name: string, n: number }>} */
    const groups = new Map();
    for (const { key: { operation }, finding } of rows) {
        if (!finding || finding.look_again) continue;
        const name = `${answerOf(finding)}${stage}`;
        groups.set(operation + name, { operation, name, n: (groups.get(operation + name)?.n ?? 0) + 1 });
    }
    const recorded = [...groups.values()].map(({ operation, name, n }) => {
        const text = wording(operation, name, { n });
        return stage === "Done" ? fill("forEach", { n, operation: t(operation), text }) : text;
    });
    const left = stays(rows.flatMap(({ why }) => why ?? []));
    return [...recorded, ...(stage === "Done" ? left.map((text) => fill("sentence", { text })) : left)];
}

/** @param {Row[]} rows */
const warningsOf = (rows) => [...new Set(rows.flatMap(({ warning }) => (warning ? [explainWarning(warning)] : [])))];

/** @param {Row[]} rows */
const changing = (rows) => rows.filter(({ finding }) => finding);

/** @type {(action: string, rows: Row[]) => string} */
const withCount = (action, rows) => fill("forKeys", { action, n: changing(rows).length });

/**
 * Returns the preview of rows that have had their dry run.
 * @type {(rows: Row[], action: string, reason: string, sent: Sent) => Preview}
 */
function previewOf(rows, action, reason, sent) {
    const lines = summarize(rows, "Count");
    if (changing(rows).length === 0) return { lines, action };
    const givenUp = rows.filter(({ key, finding }) => givesUp(key, finding)).length;
    if (givenUp > 0) lines.push(fill("givesUpMany", { n: givenUp }));
    async function send() {
        const references = changing(rows).map(({ key }) => key.reference);
        const done = await postRows(rows, reason, false).finally(() => sent(references));
        const [n, warnings] = [changing(done).length, warningsOf(done)];
        const result = [fill("manyDone", { n, left: done.length - n }), ...summarize(done, "Done"), ...warnings];
        say(result.join(" "), warnings.length === 0);
    }
    return { lines, warnings: warningsOf(rows), action: withCount(action, rows), send };
}

/**
 * The words for "no", if all of these keys have one operation.
 * @type {(keys: Key[], name: "no" | "noAction") => string | undefined}
 */
export function sharedWording([first, ...others], name) {
    return first && others.every(({ operation }) => operation === first.operation) ? wording(first.operation, name) : undefined;
}

/** @type {(keys: Key[], finding: Finding, reason: string, sent: Sent) => void} */
export function settleSelected(keys, finding, reason, sent) {
    const { look_again: looksAgain } = finding;
    const rows = keys.map((key) => ({ key, finding, verdict: looksAgain ? "" : wording(key.operation, "no") }));
    const operations = [...new Set(keys.map(({ operation }) => operation))];
    const action = looksAgain ? t("lookAgain") : sharedWording(keys, "noAction") ?? t("recordNoEffect");
    /** @param {Row[]} listed */
    const subject = (listed) => [keyList(listed), valueList({ reasonGiven: reason })];
    decide({
        title: t(looksAgain ? "askMany" : "settleSelected"),
        subject: subject(rows),
        lines: looksAgain ? [] : operations.map((operation) => `${t(operation)}: ${wording(operation, "noConfirm")}`),
        action: withCount(action, rows),
        async check(signal) {
            const checked = await postRows(rows, reason, true, signal);
            return { ...previewOf(checked, action, reason, sent), subject: subject(checked) };
        },
    });
}

/** The fields that say how to read a list. */
const FORMAT = ["reference_column", "booking_id_column", "status_column", "confirmed_status", "encoding"];

/**
 * Asks what the booking system's own list says about every unknown key that matches the filter.
 * @param {Sent} sent
 */
export function settleByList(sent) {
    const [form, filter] = ["by-list", "filter"].map((id) => new FormData(/** @type {HTMLFormElement} */ ($(id))));
    const [file, reason] = [/** @type {File} */ (form.get("list")), `${form.get("reason")}`];
    const format = Object.fromEntries(FORMAT.map((name) => [name, `${form.get(name)}`.trim()]));
    const completeAt = form.get("complete") ? new Date(`${form.get("complete")}`).toISOString() : "";
    const which = { ...format, account: `${filter.get("account")}`.trim(), older_than_s: `${filter.get("older")}`, complete_at: completeAt };
    const values = () => valueList({ list: file.name, completeSince: completeAt && time(completeAt), account: which.account, reasonGiven: reason });

    /**
     * A browser refuses to send a file that has changed since it was chosen, and reports that like an outage.
     * @type {(path: string, signal: AbortSignal) => Promise<any>}
     */
    const upload = (path, signal) => ask(path, file, signal).catch(async (error) => {
        const isStale = error instanceof NoResponse && await file.slice(0, 1).text().then(() => false, () => true);
        if (!isStale || signal.aborted) throw error;
        /** @type {HTMLFormElement} */ ($("by-list")).list.value = "";
        throw new Error(t("listChanged"));
    });

    /** @param {AbortSignal} signal */
    async function readProposals(signal) {
        /** @type {import("./list-preview.js").Proposal[]} */
        const proposals = [];
        for (let isFull = true; isFull;) {
            const after = proposals.at(-1)?.key.reference ?? "";
            const page = await upload(`settle/preview?${query({ ...which, after, limit: BATCH })}`, signal);
            proposals.push(...page);
            isFull = page.length === BATCH;
        }
        return proposals;
    }

    say("");
    $("list-preview").replaceChildren();
    decide({
        title: t("byList"),
        subject: [values()],
        action: t("settleAsListed"),
        async check(signal) {
            const reading = await upload(`lists/preview?${query(format)}`, signal);
            const rows = await postRows((await readProposals(signal)).map(rowOfProposal), reason, true, signal);
            signal.throwIfAborted();
            const shown = () => [...listReading(reading), ...(rows.length > 0 ? [keyList(rows)] : [])];
            // It stays on the page, so that the operator can correct the list.
            $("list-preview").replaceChildren(...shown());
            return { ...previewOf(rows, t("settleAsListed"), reason, sent), subject: [values(), ...shown()] };
        },
    });
}
