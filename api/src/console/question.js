// What an operator is asked about an unknown key. The API only knows `booking_id` and `not_booked`, but an active
// booking shows that a creation took effect, that a cancellation did not, and nothing about a change.
import { valueList } from "./decision.js";
import { $, element, fill, t, time } from "./page.js";
import { update } from "./update.js";

/** @typedef {{ name: string, before: unknown, requested: unknown }} ChangedField */
/** @typedef {import("./key.js").Key} Key */
/**
 * @typedef {object} Detail
 * @property {Key} key
 * @property {string | null} booking_id
 * @property {ChangedField[]} [changed_fields]
 * @property {Record<string, unknown> | null} request
 * @property {Record<string, unknown>} [reservation] The page adds it to a change or a cancellation.
 */

export const CREATION = "createReservation";
export const CANCELLATION = "cancelReservation";
const CHANGE = "changeReservation";

/**
 * A name with `yes` is about a request that took effect, and one with `no` about one that did not.
 * @type {Record<string, Record<string, string[]>>}
 */
const QUESTIONS = {
    createReservation: {
        question: ["This request makes a booking. Does the booking system have it?", "予約を作成するリクエストです。予約システムに、この予約はありますか？"],
        id: ["Booking id, if it was booked", "予約システムの ID（予約されていた場合）"],
        yes: ["It was booked", "予約されていた"],
        no: ["It was not booked", "予約されていなかった"],
        yesAction: ["Record as booked", "予約ありとして登録"],
        noAction: ["Release as not booked", "予約なしとして解放"],
        yesConfirm: [
            "Record that this was booked as {id}? Every retry then gets the confirmed response.",
            "{id} として予約されていたと登録しますか？ 以後の再送には、確定済みのレスポンスを返します。",
        ],
        noConfirm: [
            "Record that this was not booked? Check the booking system once more now, because a late request may have booked since you looked. If it has the booking, a retry books twice.",
            "予約されていなかったと登録しますか？ 確認した後に、遅れて届いたリクエストで予約された可能性があります。今もう一度、予約システムを確認してください。予約があると、再送で二重予約になります。",
        ],
        yesCount: ["{n} would become: completed, as booked", "{n} 件: 予約ありとして完了になります"],
        noCount: ["{n} would become: released, as not booked", "{n} 件: 予約なしとして解放されます"],
        yesDone: ["The reservation is confirmed.", "予約は確定しました。"],
        noDone: ["A retry with the same key may now book it.", "同じキーで再送すると予約できます。"],
    },
    changeReservation: {
        question: ["This request changes a booking. Which values does the booking system show?", "予約を変更するリクエストです。予約システムでは、どちらの内容になっていますか？"],
        id: ["Booking id", "予約システムの ID"],
        yes: ["It was changed", "変更されていた"],
        no: ["It is unchanged", "変更されていない"],
        yesAction: ["Record as changed", "変更済みとして登録"],
        noAction: ["Record as unchanged", "変更なしとして登録"],
        yesConfirm: [
            "Record that the booking {id} was changed? The reservation gets the new values, and nothing is sent to the booking system. If the booking still has the old values, the two will differ.",
            "予約 {id} が変更されていたと登録しますか？ このシステムの記録を新しい内容にしますが、予約システムには何も送信しません。予約システムが変更前のままだと、内容が食い違います。",
        ],
        noConfirm: [
            "Record that the booking is unchanged? The reservation keeps its old values, and the service stops trying to change it.",
            "予約は変更されていないと登録しますか？ 記録は変更前のままとなり、サービスは変更の再試行をやめます。",
        ],
        yesCount: ["Changes: {n} would be recorded as changed", "変更 {n} 件: 変更済みとして登録されます"],
        noCount: ["Changes: {n} would be recorded as unchanged", "変更 {n} 件: 変更されていないと登録されます"],
        yesDone: ["The reservation has the new values.", "記録を新しい内容に更新しました。"],
        noDone: [
            "Ask the caller to send the change again, under a new key. The caller must first correct a value that always fails, or the reservation is blocked again.",
            "呼び出し元に、新しいキーで変更を送り直すよう依頼してください。毎回エラーになる値がある場合は、先に修正が必要です。そのまま送ると、再びこの予約を変更もキャンセルもできなくなります。",
        ],
        partly: [
            "If only a part took effect, record it as changed. The reservation and the 200 response to this request then also show the values that the booking system did not save.",
            "一部だけが反映されている場合は、変更済みとして登録してください。その場合、このシステムの記録とこのリクエストへの 200 レスポンスには、予約システムに保存されなかった値も含まれます。",
        ],
    },
    cancelReservation: {
        question: ["This request cancels a booking. Is it cancelled in the booking system?", "予約をキャンセルするリクエストです。予約システムで、キャンセルされていますか？"],
        id: ["Booking id", "予約システムの ID"],
        yes: ["It was cancelled", "キャンセルされていた"],
        no: ["It is still active", "予約が残っている"],
        yesAction: ["Record as cancelled", "キャンセル済みとして登録"],
        noAction: ["Record as still active", "未キャンセルとして登録"],
        yesConfirm: [
            "Record that the booking {id} was cancelled? The reservation is cancelled here, and nothing is sent to the booking system. If the booking is still active, it stays and may be charged.",
            "予約 {id} がキャンセルされていたと登録しますか？ このシステムの記録をキャンセル済みにしますが、予約システムには何も送信しません。予約が残っていると、料金が発生する場合があります。",
        ],
        noConfirm: [
            "Record that the booking is still active? The reservation stays confirmed, and must be cancelled again.",
            "予約が残っていると登録しますか？ 記録は確定のままとなるため、もう一度キャンセルする必要があります。",
        ],
        yesCount: ["Cancellations: {n} would be recorded as cancelled", "キャンセル {n} 件: キャンセル済みとして登録されます"],
        noCount: ["Cancellations: {n} would be recorded as still active", "キャンセル {n} 件: 予約が残っていると登録されます"],
        yesDone: ["The reservation is cancelled.", "記録をキャンセル済みにしました。"],
        noDone: ["Cancel the reservation again on the Reservations tab, or ask the caller to cancel it.", "「予約」ページでもう一度キャンセルするか、呼び出し元に依頼してください。"],
    },
};

/** @type {(operation: string, name: string, values?: Record<string, string | number>) => string} */
export const wording = (operation, name, values = {}) => fill(name, values, QUESTIONS[operation]);

/** @type {(name: string, value: unknown) => string} */
function formatValue(name, value) {
    if (value == null) return "–";
    return name.endsWith("_at") ? time(`${value}`) : `${value}`;
}

const IDENTIFYING = ["reserved_by", "item_code", "quantity", "starts_at", "ends_at", "client_reference"];

/**
 * The values by which the operator finds the booking. A value that a change may have altered is left to `comparison`.
 * @type {(detail: Detail) => Record<string, string>}
 */
export function bookingValues({ key, request, reservation, changed_fields: changed = [] }) {
    /** @type {Record<string, unknown>} */
    const values = { ...key, ...request, ...reservation };
    const names = IDENTIFYING.filter((name) => values[name] != null && !changed.some((field) => field.name === name));
    return Object.fromEntries(names.map((name) => [name, formatValue(name, values[name])]));
}

/**
 * The values to compare for a change. A change may have none that differ.
 * @type {(detail: Detail) => HTMLElement[]}
 */
export function comparison({ key, changed_fields: fields }) {
    if (key.operation !== CHANGE) return [];
    const partly = element("p", wording(CHANGE, "partly"));
    if (!fields?.length) return [element("p", t("compareRequest")), partly];
    const table = /** @type {HTMLTableElement} */ (element("table", undefined, { className: "comparison" }));
    table.insertRow().append(element("td"), ...["no", "yes"].map((answer) => element("th", wording(CHANGE, answer))));
    for (const { name, before, requested } of fields) {
        const values = [before, requested].map((value) => element("td", formatValue(name, value)));
        table.insertRow().append(element("th", t(name), { scope: "row" }), ...values);
    }
    return [table, partly];
}

/** @param {Detail} detail */
export function showQuestion(detail) {
    const { operation, reservation_id: reservationId } = detail.key;
    for (const name of ["question", "id", "yes", "no"]) $(`settle-${name}`).textContent = wording(operation, name);
    update($("sought"), [valueList(bookingValues(detail))]);
    update($("comparison"), comparison(detail));
    const { booking } = /** @type {HTMLFormElement} */ ($("settle"));
    // The server needs an id to know the answer, but stores it only for a creation.
    booking.readOnly = operation !== CREATION;
    if (booking.readOnly) booking.value = detail.booking_id ?? reservationId;
}

/** @type {(operation: string, found: { result: string, booking_id: string | null, carried_out: boolean | null }) => string} */
export function describeLookup(operation, { result, booking_id: id, carried_out: carriedOut }) {
    const isFound = result === "booked";
    if (operation === CREATION && isFound) return fill("bookedAs", { id: id ?? "" });
    if (carriedOut == null) return t(isFound ? "valuesNotShown" : result);
    // A booking that is gone is not "unchanged".
    if (operation === CREATION || (operation === CHANGE && !isFound)) return t(result);
    return wording(operation, carriedOut ? "yes" : "no");
}
