// Draws the life of a key. Every step comes from the key or its call log, so a step without a stored time shows none.
import { refusalParts, resultOf } from "./causes.js";
import { isWithdrawn, lastFailure, requestResult, resultText, secondsUntil } from "./key.js";
import { capitalized, duration, element, fill, language, t, time } from "./page.js";
import { CANCELLATION, CREATION } from "./question.js";

/** @typedef {import("./key.js").Key} Key */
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
/** @typedef {{ title: string, at?: string, lines: string[], look?: "good" | "bad" | "open", results?: string }} Step `results` compares attempts. */

/** @type {Record<string, string[]>} */
const STEPS = {
    claim: ["Key claimed", "キーを確保"],
    claimed: ["The key was stored before any call, with a lease: a lock that expires.", "予約システムを呼び出す前に、リース（期限付きのロック）を付けてキーを保存しました。"],
    attempt: ["Attempt {n}", "試行 {n}"],
    repeated: ["{n} more attempts with the same results", "同じ結果の試行がほかに {n} 回"],
    interrupted: ["Attempt {n} was interrupted", "試行 {n} が中断"],
    unfinished: ["Attempt {n} is running or was interrupted", "試行 {n} は実行中または中断"],
    mayHaveCalled: ["Its end was not logged. It may have called the booking system.", "終了の記録がありません。予約システムを呼び出した可能性があります。"],
    book: ["Call to book", "予約の呼び出し"],
    confirm: ["Call to confirm", "確定の呼び出し"],
    change: ["Call to change", "変更の呼び出し"],
    cancel: ["Call to cancel", "キャンセルの呼び出し"],
    "look up": ["Lookup in the booking system", "予約システムへの照会"],
    call: ["Call to the booking system", "予約システムの呼び出し"],
    end: ["Result", "結果"],
    process: ["process {id}", "プロセス {id}"],
    operator: ["Operator {name}", "運用担当者 {name}"],
    stored: ["response stored", "レスポンスを保存"],
    replays: ["Every retry gets the stored response.", "再送には、保存したレスポンスを返します。"],
    orderBooked: ["This order never books again. A retry gets its reservation as it is now.", "この注文で再び予約が入ることはありません。再送には、その時点の予約を返します。"],
    orderRefused: [
        "A retry gets this refusal until the key expires or the order is corrected. The order can then book, unless it was cancelled.",
        "キーの期限が切れるか注文を修正するまで、再送にはこの拒否を返します。その後は、注文を取り下げていなければ予約できます。",
    ],
    erased: ["The stored response was erased with the guest's data.", "保存したレスポンスは、個人データとともに消去されました。"],
    mayRetry: ["No booking is known. A retry with the same key may book.", "予約は確認されていません。同じキーで再送すると予約できます。"],
    noEffect: ["No effect of this request is known.", "このリクエストの反映は確認されていません。"],
    needsPerson: ["A person must check the booking system.", "担当者が予約システムで確認する必要があります。"],
    lease: ["Lease ends in {left}", "リース終了まで {left}"],
    leaseOver: ["Lease has ended", "リース終了"],
    leaseStale: ["Stale lease for {since}", "リース切れから {since}"],
    leaseNote: ["A live worker renews its lease. Once it has ended, a retry or the release job takes over.", "動作中のワーカーはリースを延長します。リースが切れると、再送か解放ジョブが引き継ぎます。"],
    waiting: ["Is given up in {left}", "打ち切りまで {left}"],
    waitingOver: ["Its deadline has passed", "期限を過ぎています"],
    waitingNote: ["The service keeps trying until its deadline.", "期限まで、サービスが再試行を続けます。"],
    missedDeadline: ["Its deadline was {at}.", "期限は {at} でした。"],
    check: ["Next check in {left}", "次の確認まで {left}"],
    checkOver: ["Next check is due", "次の確認待ち"],
    checkNote: ["The release job asks the booking system again.", "解放ジョブが予約システムに再度問い合わせます。"],
    expiry: ["Key expires in {left}", "期限まで {left}"],
    expiryOver: ["Key has expired", "キーは期限切れ"],
    expiryNote: ["The cleanup job deletes an expired key.", "期限切れのキーは削除ジョブが削除します。"],
    countsAsNew: [
        "From its expiry, the same key counts as new, even before the cleanup job deletes it.",
        "期限が切れた時点から、削除ジョブが削除する前でも、同じキーは新しいキーとして扱われます。",
    ],
};

/** @type {(name: string, values?: Record<string, string | number>) => string} */
const text = (name, values = {}) => fill(name, values, STEPS);

/** @type {Record<string, string>} How a line of the audit log begins, and that in Japanese. Values and reasons stay as they were typed. */
const AUDIT_WORDS = {
    "booked as ": "予約ありとして登録、ID ",
    "not booked:": "予約なしとして登録:",
    "changed:": "変更済みとして登録:",
    "not changed:": "未変更として登録:",
    "cancelled:": "キャンセル済みとして登録:",
    "not cancelled:": "未キャンセルとして登録:",
    "look again:": "再確認を指示:",
    "parked:": "保留:",
    "adopted:": "予約を取り込み:",
    "order number added:": "注文番号を追加:",
    "adoption corrected:": "取り込み内容を修正:",
    "cancel requested:": "キャンセルを指示:",
    "cancelled here:": "このサービスでのみキャンセル:",
    "refresh:": "予約システムでのキャンセルを反映:",
    "followed:": "予約システムでの変更を反映:",
    "booking not found:": "予約システムに予約なし:",
    "dismissed:": "一覧から除外:",
    "erased:": "個人データを消去:",
};

/** @param {string} line */
function operatorLine(line) {
    const said = language === "ja" && Object.keys(AUDIT_WORDS).find((words) => line.startsWith(words));
    return said ? AUDIT_WORDS[said] + line.slice(said.length) : line;
}

/**
 * Whether the caller chose this key. Orders and cancellations have other rules for retries.
 * @param {Key} key
 */
const isCallersKey = (key) => (key.operation === CREATION ? !key.is_order : key.operation !== CANCELLATION);

/**
 * The end of the lease, the deadline, the next check or the expiry, if the key has one.
 * @type {(key: Key) => Step | undefined}
 */
export function deadline(key) {
    const waits = requestResult(key) === "waits_for_system";
    const at = waits ? key.accepted?.deadline : key.next_at ?? key.expires_at;
    if (!at) return undefined;
    const kind = waits ? "waiting" : key.state === "in_progress" ? "lease" : key.next_at ? "check" : "expiry";
    const seconds = Math.ceil(secondsUntil(key, at));
    const over = key.stale_lease ? text("leaseStale", { since: duration(-seconds) }) : text(`${kind}Over`);
    const title = seconds > 0 ? text(kind, { left: duration(seconds) }) : over;
    const note = kind === "expiry" && isCallersKey(key) ? "countsAsNew" : `${kind}Note`;
    return { title, at, lines: [text(note)], look: "open" };
}

/** @type {(name: string, details: unknown[]) => string} */
const logLine = (name, details) => `${text(name)}: ${details.filter(Boolean).join(" · ")}`;

/** @param {LogEntry} entry */
function logLines(entry) {
    const took = entry.duration_ms && `${entry.duration_ms} ms`;
    if (entry.what !== "attempt") return [logLine(entry.what, [resultOf(entry), entry.status, took])];
    const result = entry.result_code === "completed" ? text("stored") : resultOf(entry);
    const end = logLine("end", [result, took, text("process", { id: entry.by })]);
    // The call log merges a single successful call into its attempt, and keeps only its status.
    return entry.status ? [logLine("call", [t("done"), entry.status]), end] : [end];
}

/**
 * An entry has the time of its end. The earliest start is that of the attempt, or of its first call if it logged no end.
 * @type {(history: LogEntry[], attempt: number) => string}
 */
function startOf(history, attempt) {
    const timed = history.filter((entry) => entry.attempt === attempt && entry.duration_ms != null);
    return new Date(Math.min(...timed.map((entry) => Date.parse(entry.at) - Number(entry.duration_ms)))).toISOString();
}

/**
 * Under load the times of the call log are inexact, so the end of an attempt can precede its last call.
 * @param {LogEntry[]} history
 */
function withEndsLast(history) {
    /** @param {LogEntry} entry */
    const position = (entry) => (entry.what === "attempt"
        ? history.findLastIndex(({ attempt, what }) => attempt === entry.attempt && what !== "operator") + 0.5
        : history.indexOf(entry));
    return history.toSorted((one, other) => position(one) - position(other));
}

/** @param {LogEntry[]} history */
function loggedSteps(history) {
    /** @type {Step[]} */
    const steps = [];
    for (const entry of withEndsLast(history)) {
        const { at, attempt: n, result_code: code } = entry;
        if (entry.what === "operator") {
            steps.push({ title: text("operator", { name: entry.by }), at, lines: [operatorLine(entry.result)] });
        } else if (code === "interrupted" || code === "unfinished") {
            steps.push({ title: text(code, { n }), lines: [text("mayHaveCalled")], look: code === "interrupted" ? "bad" : undefined });
        } else {
            const title = text("attempt", { n });
            if (steps.at(-1)?.title !== title) steps.push({ title, at: startOf(history, n), lines: [] });
            const step = steps[steps.length - 1];
            step.lines.push(...logLines(entry));
            step.results = `${step.results ?? ""}${entry.what} ${entry.result} ${entry.status}\n`;
            if (code === "unknown") step.look = "bad";
        }
    }
    return steps;
}

/** So many steps at each end of the call log are always shown. */
const KEPT_STEPS = 3;

/**
 * An outage repeats an attempt hundreds of times. Each run of attempts that show nothing new becomes a count.
 * @param {Step[]} steps
 */
function withoutRepetitions(steps) {
    /** @type {(step: Step, at: number) => boolean} */
    const isRepetition = ({ results }, at) => at >= KEPT_STEPS && at < steps.length - KEPT_STEPS
        && results !== undefined && steps.findIndex((step) => step.results === results) < at;
    /** @type {Step[]} */
    const shown = [];
    /** @type {Step[]} */
    let run = [];
    for (const [at, step] of steps.entries()) {
        if (isRepetition(step, at)) {
            run.push(step);
        } else {
            shown.push(...(run.length > 1 ? [{ title: text("repeated", { n: run.length }), lines: [] }] : run), step);
            run = [];
        }
    }
    return shown;
}

/**
 * Says what a retry of a completed key gets, if that is certain.
 * @type {(key: Key, isExpired: boolean, hasReservation: boolean) => string | false}
 */
function retryNote(key, isExpired, hasReservation) {
    if (key.is_order && hasReservation) return text("orderBooked");
    if (key.is_order) return requestResult(key) === "refused" && text("orderRefused");
    return isCallersKey(key) && !isExpired && requestResult(key) !== "erased" && text("replays");
}

/** @type {(key: Key, hasReservation: boolean) => Step | undefined} */
function outcome(key, hasReservation) {
    const { response_status: status } = key;
    const isExpired = key.expires_at !== undefined && secondsUntil(key, key.expires_at) <= 0;
    const title = [capitalized(resultText(key)), status].filter(Boolean).join(": ");
    switch (key.state) {
        case "completed": {
            const result = requestResult(key);
            const lines = [refusalParts(key.refusal).join(": "), result === "erased" && text("erased"), retryNote(key, isExpired, hasReservation)];
            const look = result === "refused" && !isWithdrawn(key) ? "bad" : status && status < 300 ? "good" : undefined;
            return { title, at: key.completed_at, lines: lines.flatMap((line) => line || []), look };
        }
        case "released": {
            const { accepted } = key;
            const why = accepted?.missed_deadline ? [text("missedDeadline", { at: time(accepted.deadline) }), lastFailure(accepted)] : [];
            const next = isExpired ? "" : text(key.operation === CREATION ? "mayRetry" : "noEffect");
            return { title, lines: [...why, next].filter(Boolean) };
        }
        case "outcome_unknown":
            if (key.waits_for_approval) return { title, lines: [] };
            return { title, lines: key.next_at ? [] : [text("needsPerson")], look: "bad" };
        default:
            return requestResult(key) === "waits_for_system" ? { title, lines: [lastFailure(key.accepted)].filter(Boolean) } : undefined;
    }
}

/**
 * Only the call log remains of a deleted key.
 * @type {(detail: { key: Key | null, history: LogEntry[], reservation_status: string | null }) => HTMLElement[]}
 */
export function timeline({ key, history, reservation_status: reservationStatus }) {
    /** @type {(Step | null | undefined)[]} */
    const steps = [
        key && { title: text("claim"), at: key.created_at, lines: [text("claimed")] },
        ...withoutRepetitions(loggedSteps(history)),
        key && outcome(key, Boolean(reservationStatus)),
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
