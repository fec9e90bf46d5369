// Draws the life of a key. Every step comes from the key or its call log, so a step without a stored time shows none.
import { resultOf } from "./causes.js";
import { duration, element, fill, t, time } from "./page.js";
import { CREATION } from "./question.js";

/**
 * @typedef {object} Key
 * @property {string} operation
 * @property {string} state
 * @property {string} created_at
 * @property {string | null} next_at
 * @property {number} [response_status] A server of 0.10.0 sends neither this nor the next two.
 * @property {string} [completed_at]
 * @property {string} [expires_at]
 */
/**
 * @typedef {object} LogEntry
 * @property {string} at
 * @property {number} attempt
 * @property {string} what
 * @property {string} result
 * @property {string | null} result_code
 * @property {number | null} status
 * @property {number | null} duration_ms
 * @property {string} by
 */
/** @typedef {{ title: string, at?: string, lines: string[], look?: "good" | "bad" | "open" }} Step */

/** @type {Record<string, string[]>} */
const STEPS = {
    claim: ["Key claimed", "キーを確保"],
    claimed: ["The key was stored before any call, with a lease: a lock that expires.", "予約システムを呼び出す前に、リース（期限付きのロック）を付けてキーを保存しました。"],
    attempt: ["Attempt {n}", "試行 {n}"],
    interrupted: ["Attempt {n} was interrupted", "試行 {n} が中断"],
    unfinished: ["Attempt {n} is running or was interrupted", "試行 {n} は実行中または中断"],
    mayHaveCalled: ["It has logged no end, and may have called the booking system.", "終了の記録がありません。予約システムを呼び出した可能性があります。"],
    book: ["Call to book", "予約の呼び出し"],
    confirm: ["Call to confirm", "確定の呼び出し"],
    change: ["Call to change", "変更の呼び出し"],
    cancel: ["Call to cancel", "キャンセルの呼び出し"],
    "look up": ["Lookup in the booking system", "予約システムへの照会"],
    end: ["Result", "結果"],
    process: ["process {id}", "プロセス {id}"],
    operator: ["Operator {name}", "運用担当者 {name}"],
    completed: ["Completed", "完了"],
    replays: ["Every retry gets the stored response.", "再送には、保存したレスポンスを返します。"],
    released: ["Released", "解放済み"],
    mayRetry: ["No booking is known. A retry with the same key may book.", "予約は確認されていません。同じキーで再送すると予約できます。"],
    noEffect: ["No effect of this request is known.", "このリクエストの反映は確認されていません。"],
    unknown: ["Outcome unknown", "結果不明"],
    waiting: ["Waits for approval", "承認待ち"],
    needsPerson: ["A person must check the booking system.", "担当者が予約システムで確認する必要があります。"],
    lease: ["Lease ends in {left}", "リース終了まで {left}"],
    leaseOver: ["Lease has ended", "リース終了"],
    leaseNote: ["A live worker renews its lease. Once it has ended, a retry or the release job takes over.", "動作中のワーカーはリースを延長します。リースが切れると、再送か解放ジョブが引き継ぎます。"],
    check: ["Next check in {left}", "次の確認まで {left}"],
    checkOver: ["Next check is due", "次の確認待ち"],
    checkNote: ["The release job asks the booking system again.", "解放ジョブが予約システムに再度問い合わせます。"],
    expiry: ["Key expires in {left}", "キーの期限まで {left}"],
    expiryOver: ["Key has expired", "キーは期限切れ"],
    expiryNote: ["The cleanup job deletes an expired key. The same key then counts as new.", "期限切れのキーは削除ジョブが削除します。以後、同じキーは新しいキーとして扱われます。"],
};

/** @type {(name: string, values?: Record<string, string | number>) => string} */
const text = (name, values = {}) => fill(name, values, STEPS);

/**
 * The end of the lease, the next check or the expiry, if the key has one.
 * @type {(key: Key) => Step | undefined}
 */
export function deadline(key) {
    const at = key.next_at ?? key.expires_at;
    if (!at) return undefined;
    const kind = key.state === "in_progress" ? "lease" : key.next_at ? "check" : "expiry";
    const seconds = Math.ceil((Date.parse(at) - Date.now()) / 1000);
    const title = seconds > 0 ? text(kind, { left: duration(seconds) }) : text(`${kind}Over`);
    return { title, at, lines: [text(`${kind}Note`)], look: "open" };
}

/** @param {LogEntry} entry */
function logLine(entry) {
    const isEnd = entry.what === "attempt";
    // The key may have had its final check since.
    const result = entry.result_code === "released" ? t("final") : resultOf(entry);
    const took = entry.duration_ms && `${entry.duration_ms} ms`;
    const details = [result, entry.status, took, isEnd && text("process", { id: entry.by })];
    return `${text(isEnd ? "end" : entry.what)}: ${details.filter(Boolean).join(" · ")}`;
}

/** @param {LogEntry[]} history */
function loggedSteps(history) {
    /** @type {Step[]} */
    const steps = [];
    for (const entry of history) {
        const { at, attempt: n, result_code: code } = entry;
        if (entry.what === "operator") {
            steps.push({ title: text("operator", { name: entry.by }), at, lines: [entry.result] });
        } else if (code === "interrupted" || code === "unfinished") {
            steps.push({ title: text(code, { n }), lines: [text("mayHaveCalled")], look: code === "interrupted" ? "bad" : undefined });
        } else {
            const title = text("attempt", { n });
            if (steps.at(-1)?.title !== title) steps.push({ title, at, lines: [] });
            const step = steps[steps.length - 1];
            step.lines.push(logLine(entry));
            if (code === "unknown") step.look = "bad";
        }
    }
    return steps;
}

/** @type {(key: Key, isWaiting?: boolean) => Step | undefined} */
function outcome({ operation, state, response_status: status, completed_at: at, next_at: nextAt, expires_at: expiresAt }, isWaiting) {
    const isExpired = expiresAt && Date.parse(expiresAt) <= Date.now();
    switch (state) {
        case "completed": {
            const title = [text("completed"), status].filter(Boolean).join(": ");
            return { title, at, lines: isExpired ? [] : [text("replays")], look: status && status < 300 ? "good" : undefined };
        }
        case "released":
            return { title: text("released"), lines: isExpired ? [] : [text(operation === CREATION ? "mayRetry" : "noEffect")] };
        case "outcome_unknown":
            if (isWaiting) return { title: text("waiting"), lines: [] };
            return { title: text("unknown"), lines: nextAt ? [] : [text("needsPerson")], look: "bad" };
        default:
            return undefined;
    }
}

/**
 * Only the call log remains of a deleted key.
 * @type {(detail: { key: Key | null, history: LogEntry[], waits_for_approval?: boolean }) => HTMLElement[]}
 */
export function timeline({ key, history, waits_for_approval: isWaiting }) {
    /** @type {(Step | null | undefined)[]} */
    const steps = [
        key && { title: text("claim"), at: key.created_at, lines: [text("claimed")] },
        ...loggedSteps(history),
        key && outcome(key, isWaiting),
        key && deadline(key),
    ];
    return steps.filter((step) => step != null).map(({ title, at, lines, look }) => {
        const item = element("li", undefined, { className: look ?? "" });
        item.append(element("strong", title));
        if (at) item.append(" ", element("time", time(at), { dateTime: at }));
        item.append(...lines.map((line) => element("div", line)));
        return item;
    });
}
