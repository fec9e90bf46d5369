// The texts of the page for reservations, each in English and in Japanese.
import { fill, language, ROOT } from "./page.js";
import { TEXTS } from "./texts.js";

/** @type {Record<string, string[]>} */
export const WORDS = {
    ...TEXTS,
    guest: ["Name, e-mail, phone, order number or id", "氏名、メール、電話番号、注文番号、ID"],
    searching: ["Searching…", "検索しています…"],
    matches: ["{n} matches", "検索結果: {n} 件"],
    matches_one: ["1 match", "検索結果: 1 件"],
    exactMatches: ["{n} exact matches so far", "現時点の完全一致: {n} 件"],
    exactMatches_one: ["1 exact match so far", "現時点の完全一致: 1 件"],
    stillSearching: [
        "Still searching for other matches, and checking whether the order is closed…",
        "ほかの該当予約と、注文の取り下げの有無を検索しています…",
    ],
    searchFailed: [
        "The search did not finish. There may be other matches, and the order may be closed.",
        "検索が完了しませんでした。ほかに該当する予約があるか、注文が取り下げられている可能性があります。",
    ],
    moreMatches: [
        "There are more. Add a first name, or search for the order number.",
        "ほかにもあります。名前を追加するか、注文番号で検索してください。",
    ],
    nobody: [
        "Nothing was found. Try a part of the name, the phone number or the order number. A refused request can be found for {time}.",
        "見つかりません。氏名の一部、電話番号、注文番号でお試しください。拒否されたリクエストを検索できるのは{time}です。",
    ],
    unsent: [
        "The shop ({account}) sent this order on {at}, but that attempt booked nothing: {why}. Ask the shop whether it still retries, because a booking by hand could be a second one.",
        "この注文は {at} にショップ（{account}）から届きましたが、その試行では予約されていません（{why}）。手動で予約すると二重予約になるおそれがあるため、再送中かどうかショップに確認してください。",
    ],
    aWhile: ["a limited time", "一定の期間"],
    closedIn: [
        "This order of the shop ({accounts}) is closed, so it will not be booked again. A reservation that is still confirmed is not cancelled.",
        "ショップ（{accounts}）のこの注文は取り下げられているため、再び予約されることはありません。「確定」のままの予約は、キャンセルされていません。",
    ],
    arrivals: ["Arrivals on {day}", "{day} の予約"],
    toArrivals: ["Show arrivals", "日別の予約を表示"],
    itemAndStart: ["Item and start", "商品・開始日時"],
    noArrivals: [
        "No confirmed reservation starts on this day.",
        "この日に始まる確定済みの予約はありません。",
    ],
    noFit: [
        "No arrival on this day matches the filter “{filter}”. The filter must match exactly, including case.",
        "この日の予約に、絞り込み「{filter}」に合うものはありません。大文字と小文字も区別されます。",
    ],
    noFilter: ["Clear the filter", "絞り込みを解除"],
    latest: ["Latest reservations", "最近の予約"],
    openRequests: [
        "{n} requests with an open outcome are not listed. They may be for this day.",
        "結果待ちのリクエスト {n} 件は表示していません。この日の分が含まれる可能性があります。",
    ],
    openRequests_one: [
        "1 request with an open outcome is not listed. It may be for this day.",
        "結果待ちのリクエスト 1 件は表示していません。この日の分の可能性があります。",
    ],
    showOpen: ["See if any needs attention", "対応が必要なものを確認"],
    saveCsv: ["Save as CSV", "CSV で保存"],
    today: ["Today", "今日"],
    moreArrivals: [
        "These are only the first {n}. Choose an item or an account.",
        "最初の {n} 件だけを表示しています。商品かアカウントで絞り込んでください。",
    ],
    total: ["{n} reservations, quantity {quantity}", "{n} 件、数量 {quantity}"],
    total_one: ["1 reservation, quantity {quantity}", "1 件、数量 {quantity}"],
    day: ["Day", "日付"],
    dayBefore: ["Day before", "前の日"],
    dayAfter: ["Day after", "次の日"],
    everyItem: ["Every item", "すべての商品"],
    everyAccount: ["Every account", "すべてのアカウント"],
    zone: ["Times are in the time zone {zone}.", "時刻のタイムゾーンは {zone} です。"],

    // The members of a reservation.
    id: ["Reservation id", "予約 ID"],
    status: ["Status", "状態"],
    email: ["E-mail", "メール"],
    phone: ["Phone", "電話番号"],
    booking_id: ["Booking id", "予約システムの ID"],
    empty: ["none", "なし"],
    fromShop: ["From the shop", "ショップからの情報"],
    copy: ["Copy", "コピー"],
    copied: ["Copied", "コピーしました"],

    rejected: ["refused", "拒否"],
    pending: ["outcome open", "結果待ち"],
    released: ["not booked", "予約なし"],
    is_rejected: ["This was not booked. {why}", "予約されていません。{why}"],
    is_released: [
        "The booking system had no such booking. The shop may still send the request again, so ask it before you book by hand.",
        "予約システムにこの予約はありませんでした。ショップが再送する可能性があるため、手動で予約する前にショップに確認してください。",
    ],
    is_waiting: [
        "This is not booked yet. It has waited for the booking system since {at}, and is given up on {deadline}. Do not book it by hand, unless you cancel it here first.",
        "まだ予約されていません。{at} から予約システムへの送信を待っており、{deadline} に打ち切られます。手動で予約する場合は、先にここでキャンセルしてください。",
    ],
    change_is_waiting: [
        "A change has waited for the booking system since {at}, and is given up on {deadline}. These are the values before it.",
        "変更が {at} から予約システムへの送信を待っており、{deadline} に打ち切られます。表示しているのは、変更前の内容です。",
    ],
    missedDeadline: [
        "This was given up, because it was not booked by its deadline, {deadline}.",
        "期限の {deadline} までに予約できなかったため、打ち切られました。",
    ],
    is_given_up: ["This was given up, and no booking is known.", "打ち切られました。予約は確認されていません。"],
    shopMayResend: [
        "The shop may still send it again, so ask the shop before you book by hand.",
        "ショップが再送する可能性があるため、手動で予約する前にショップに確認してください。",
    ],
    is_closed: [
        "The order is closed. If an earlier call has booked it, the service cancels that booking.",
        "注文は取り下げられています。それまでの呼び出しで予約が入っていた場合は、サービスがキャンセルします。",
    ],
    is_pending: [
        "We do not know yet whether this was booked. Do not book it again.",
        "予約されたかどうか、まだ分かりません。予約し直さないでください。",
    ],
    is_changing: [
        "A change or a cancellation is not settled yet. These are the values before it.",
        "変更またはキャンセルが未確定です。表示しているのは、その前の内容です。",
    ],
    changeBlocks: [
        "The outcome of a change is unknown, and that change blocks every cancellation. These are the values before it.",
        "変更の結果が不明のため、この予約はキャンセルできません。表示しているのは、変更前の内容です。",
    ],
    create_waits: [
        "The booking waits for approval in the booking system. Do not book it again.",
        "予約システムで承認を待っています。予約し直さないでください。",
    ],
    change_waits: [
        "A change waits for approval in the booking system. These are the values before it.",
        "変更が予約システムで承認を待っています。表示しているのは、変更前の内容です。",
    ],
    serviceActs: [
        "The service finds out by itself, usually within minutes. This page then shows the result.",
        "サービスが自動で確認します。通常は数分で、結果がこのページに表示されます。",
    ],
    changeMayFail: [
        "The service keeps trying. If the change always fails, you or your administrator must look in the booking system, and record the result under “Show the request”.",
        "サービスが再試行を続けます。毎回失敗する場合は、担当者か管理者が予約システムで確認し、「リクエストを表示」から結果を登録してください。",
    ],
    personActs: [
        "The service cannot find out by itself. You or your administrator must look in the booking system, and record the result under “Show the request”.",
        "サービスでは確認できません。担当者か管理者が予約システムで確認し、「リクエストを表示」から結果を登録してください。",
    ],
    shopCancels: [
        "If the guest no longer wants it, the shop can cancel the order now.",
        "お客様が予約を希望しない場合は、ショップから今すぐ注文をキャンセルできます。",
    ],
    showKey: ["Show the request", "リクエストを表示"],
    toKey: ["Show the key", "キーを表示"],

    // The history.
    create_done: ["Booked", "予約しました"],
    create_refused: ["The booking was refused", "予約が拒否されました"],
    create_released: ["Requested, but not booked", "リクエストされましたが、予約されていません"],
    create_waiting: ["Requested; it waits for approval", "予約をリクエストしました（承認待ち）"],
    create_pending: ["Requested; the outcome is open", "予約をリクエストしました（結果待ち）"],
    create_queued: ["Handed over; it waits for the booking system", "予約を受け付けました（送信待ち）"],
    create_withdrawn: ["Requested, but cancelled in time", "リクエストされましたが、予約の前にキャンセルされました"],
    create_overdue: ["Handed over, but given up", "受け付けましたが、打ち切られました"],
    change_queued: ["A change waits for the booking system", "変更を受け付けました（送信待ち）"],
    change_withdrawn: ["A change was withdrawn", "変更は取り下げられました"],
    change_overdue: ["A change was given up", "変更は打ち切られました"],
    change_done: ["Changed", "変更しました"],
    change_refused: ["A change was refused", "変更が拒否されました"],
    change_released: ["A change was not made", "変更は行われませんでした"],
    change_waiting: [
        "A change was requested; it waits for approval",
        "変更をリクエストしました（承認待ち）",
    ],
    change_pending: [
        "A change was requested; the outcome is open",
        "変更をリクエストしました（結果待ち）",
    ],
    change_erased: [
        "A change was requested; its outcome is erased",
        "変更のリクエスト（結果は消去済み）",
    ],
    close_done: ["The order was closed, to cancel it", "注文が取り下げられました"],
    cancel_failed: ["The cancellation failed", "キャンセルできませんでした"],
    bookingStands: ["The booking may still be active.", "予約が残っている可能性があります。"],
    is_not_cancelled: [
        "A cancellation was requested, but has not succeeded. The booking may still be active.",
        "キャンセルの依頼がありましたが、完了していません。予約が残っている可能性があります。",
    ],
    operator_dismissed: [
        "An operator took it off the list “Needs a person”",
        "担当者が「担当者の対応が必要」の一覧から外しました",
    ],
    cancel_done: ["Cancelled", "キャンセルしました"],
    cancel_refused: ["The cancellation was refused", "キャンセルが拒否されました"],
    cancel_released: ["The cancellation was not made", "キャンセルは行われませんでした"],
    cancel_pending: [
        "A cancellation was requested; the outcome is open",
        "キャンセルを依頼しました（結果待ち）",
    ],
    cancel_erased: [
        "A cancellation was requested; its outcome is erased",
        "キャンセルの依頼（結果は消去済み）",
    ],
    "operator_cancel requested": [
        "An operator asked for the cancellation",
        "担当者がキャンセルを依頼しました",
    ],
    "operator_cancelled here": [
        "An operator cancelled it here only",
        "担当者がこのシステムの記録だけをキャンセルしました",
    ],
    operator_refresh: [
        "Found cancelled in the booking system",
        "予約システムでキャンセルされていました",
    ],
    operator_followed: ["Taken over from the booking system", "予約システムの内容を取り込みました"],
    operator_erased: ["Personal data was erased", "個人データを消去しました"],
    operator_adopted: ["Adopted from the booking system", "予約システムから引き継ぎました"],
    "operator_order number added": ["The order number was added", "注文番号を追加しました"],
    "operator_adoption corrected": ["The adoption was corrected", "引き継いだ内容を修正しました"],
    operatorSaid: ["An operator recorded: {said}", "担当者の記録: {said}"],
    historyNote: [
        "Refused changes and earlier notes are shown for {time}.",
        "拒否された変更と以前のメモを表示するのは{time}です。",
    ],
    valuesMissing: [
        "Some earlier values were not kept, so changes may be missing here.",
        "以前の内容の一部は記録されていません。表示されていない変更がある可能性があります。",
    ],

    // What the booking system says.
    says_same: [
        "The booking system has this booking, with these values.",
        "予約システムにも同じ内容の予約があります。",
    ],
    says_cancelled: [
        "The booking system has cancelled it. It is now cancelled here too.",
        "予約システムでキャンセルされていたため、こちらもキャンセル済みにしました。",
    ],
    says_differs: [
        "The booking system shows other values: {members}.",
        "予約システムの内容が異なります: {members}",
    ],
    bookedInstead: [
        "The booking system has booked other values than were asked for. {values}",
        "予約システムでは、依頼とは異なる内容で予約されています。{values}",
    ],
    keptOldNote: ["The note is the old one.", "メモは変更前のままです。"],
    says_not_found: [
        "The booking system cannot find this booking. Check there before you cancel it here only.",
        "予約システムで見つかりません。このシステムの記録だけをキャンセルする前に、予約システムで確認してください。",
    ],
    says_changed: [
        "The reservation now has the values of the booking system.",
        "予約システムの内容を取り込みました。",
    ],
    followedOthers: [
        "Warning: the booking changed again after the preview, so other values were stored. {values}",
        "警告: 確認後に予約がさらに変更されたため、確認時とは異なる内容を取り込みました。{values}",
    ],
    followedUnread: [
        "Values were taken over, but could not be compared with the preview. Check the reservation.",
        "内容を取り込みましたが、確認時の内容と照合できませんでした。予約の内容を確認してください。",
    ],
    showTicket: ["Show the ticket", "チケットを表示"],
    ticket: [
        "Give this only to the guest: it may be all that is needed to get in.",
        "これだけで入場できる場合があります。ご本人にのみお伝えください。",
    ],
    noTicket: [
        "The booking system shows no ticket for this booking.",
        "予約システムに、この予約のチケットはありません。",
    ],
    askFollow: ["Take over the values of the booking system?", "予約システムの内容を取り込みますか？"],
    follow: ["Take over these values", "この内容を取り込む"],

    cancelIt: ["Cancel…", "キャンセル…"],
    askCancel: ["Cancel this reservation?", "この予約をキャンセルしますか？"],
    forGood: ["This cannot be undone.", "元に戻すことはできません。"],
    closesOrder: [
        "This closes the order permanently: the shop can never book its number again, and every other request with that number is cancelled too.",
        "この注文は恒久的に取り下げられます。ショップは同じ注文番号で二度と予約できず、この注文番号のほかのリクエストもキャンセルされます。",
    ],
    withdrawsChange: [
        "The waiting change is withdrawn, even if the cancellation then fails.",
        "送信待ちの変更は取り下げられます。その後キャンセルに失敗しても、変更は送信されません。",
    ],
    hereOnly: ["Cancel here only", "このシステムの記録だけをキャンセル"],
    hereOnlyHelp: [
        "Use this only if you know that the booking is gone. Nothing is cancelled in the booking system.",
        "予約システムに予約がないと確認できた場合に使います。予約システムでは何もキャンセルしません。",
    ],
    keepIt: ["Keep it", "やめる"],
    cancelNow: ["Cancel the reservation", "予約をキャンセル"],
    now_cancelled: ["The reservation is cancelled.", "予約をキャンセルしました。"],
    now_pending: [
        "The booking system has not answered yet. The service keeps trying.",
        "予約システムからまだ回答がありません。サービスが再試行を続けます。",
    ],
};

/** @type {(name: string, values?: Record<string, string | number>) => string} */
export const word = (name, values = {}) => fill(name, values, WORDS);

/**
 * A text about `n` things. Its form for one thing has a name that ends with `_one`.
 * @type {(name: string, n: number, values?: Record<string, number>) => string}
 */
export const counted = (name, n, values) => word(n === 1 ? `${name}_one` : name, { n, ...values });

let retentionMs = 0;

/** Asks how long the service keeps requests. A gateway may not let this pass. */
export async function readRetention() {
    const read = fetch(`${ROOT}/idempotency-policy`).then((response) => response.json());
    retentionMs = (await read.catch(() => undefined))?.retention_ms ?? 0;
}

/** That time in words, such as "24 hours". */
export function keptFor() {
    const units = Object.entries({ day: 86_400_000, hour: 3_600_000, minute: 60_000, second: 1000 });
    const [unit, ms] = units.find(([, ms]) => retentionMs >= 2 * ms) ?? [];
    if (!ms) return word("aWhile");
    const count = Math.floor(retentionMs / ms);
    return count.toLocaleString(language, { style: "unit", unit, unitDisplay: "long" });
}
