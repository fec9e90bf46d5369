// The texts of the page for reservations, each in English and in Japanese.
import { fill, language } from "./page.js";
import { TEXTS } from "./texts.js";

/** @type {Record<string, string[]>} */
export const WORDS = {
    ...TEXTS,
    guest: ["Name, e-mail, phone, order number or id", "氏名、メール、電話番号、注文番号、ID"],
    searching: ["Searching…", "検索しています…"],
    matches: ["Matches: {n}", "検索結果: {n} 件"],
    moreMatches: [
        "There are more. Add a first name, or search for the order number.",
        "ほかにもあります。名前を追加するか、注文番号で検索してください。",
    ],
    nobody: [
        "Nothing was found. Try a part of the name. A refused request is only kept with its key.",
        "見つかりません。氏名の一部でお試しください。拒否されたリクエストは、キーの期限までしか残りません。",
    ],
    closedIn: [
        "The shop ({accounts}) has closed this order, so it will not be booked again. A reservation that is still confirmed is not cancelled.",
        "ショップ（{accounts}）がこの注文を取り下げたため、再び予約されることはありません。「確定」のままの予約は、キャンセルされていません。",
    ],
    arrivals: ["Arrivals on {day}", "{day} の予約"],
    toArrivals: ["Show arrivals", "日別の予約を表示"],
    noArrivals: [
        "No confirmed reservation starts on this day.",
        "この日に始まる確定済みの予約はありません。",
    ],
    moreArrivals: [
        "These are only the first {n}. Choose an item or an account.",
        "最初の {n} 件だけを表示しています。商品かアカウントで絞り込んでください。",
    ],
    total: ["reservations: {n}, quantity: {quantity}", "{n} 件、数量 {quantity}"],
    day: ["Day", "日付"],
    dayBefore: ["Day before", "前の日"],
    dayAfter: ["Day after", "次の日"],
    everyItem: ["Every item", "すべての商品"],
    everyAccount: ["Every account", "すべてのアカウント"],
    zone: ["Times are in the time zone {zone}.", "時刻のタイムゾーンは {zone} です。"],
    close: ["Close", "閉じる"],

    // The members of a reservation.
    id: ["Reservation id", "予約 ID"],
    status: ["Status", "状態"],
    reserved_by: ["Guest", "予約者"],
    item_code: ["Item", "商品"],
    quantity: ["Quantity", "数量"],
    starts_at: ["Start", "開始"],
    ends_at: ["End", "終了"],
    note: ["Note", "メモ"],
    client_reference: ["Order number", "注文番号"],
    contact: ["Contact", "連絡先"],
    email: ["E-mail", "メール"],
    phone: ["Phone", "電話番号"],
    booking_id: ["Booking id", "予約システムの ID"],
    empty: ["none", "なし"],

    rejected: ["refused", "拒否"],
    pending: ["outcome open", "結果待ち"],
    released: ["not booked", "予約なし"],
    is_rejected: ["This was not booked. {why}", "予約されていません。{why}"],
    is_released: [
        "The booking system had no such booking. The shop may still send the request again.",
        "予約システムにこの予約はありませんでした。ショップが再送する可能性があります。",
    ],
    is_pending: [
        "We do not know yet whether this was booked. Do not book it again.",
        "予約されたかどうか、まだ分かりません。予約し直さないでください。",
    ],
    is_changing: [
        "A change or a cancellation is not settled yet. These are the values before it.",
        "変更またはキャンセルが未確定です。表示しているのは、その前の内容です。",
    ],
    showKey: ["Show the key", "キーを表示"],
    sold_out: ["Sold out", "売り切れ"],
    not_available: ["Not available", "予約できない商品または日時"],
    too_many: ["The quantity is too large", "数量が多すぎます"],

    // The history.
    create_done: ["Booked", "予約しました"],
    create_refused: ["The booking was refused", "予約が拒否されました"],
    create_released: ["Requested, but not booked", "リクエストされましたが、予約されていません"],
    create_pending: ["Requested; the outcome is open", "予約をリクエストしました（結果待ち）"],
    change_done: ["Changed", "変更しました"],
    change_refused: ["A change was refused", "変更が拒否されました"],
    change_released: ["A change was not made", "変更は行われませんでした"],
    change_pending: [
        "A change was requested; the outcome is open",
        "変更をリクエストしました（結果待ち）",
    ],
    change_erased: [
        "A change was requested; its outcome is erased",
        "変更のリクエスト（結果は消去済み）",
    ],
    close_done: ["The shop asked to cancel the order", "ショップが注文のキャンセルを依頼しました"],
    cancel_failed: ["The cancellation failed", "キャンセルできませんでした"],
    bookingStands: ["The booking stands.", "予約は残っています。"],
    is_not_cancelled: [
        "A cancellation was asked for, but the booking stands. It is not cancelled.",
        "キャンセルの依頼がありましたが、予約は残っています。キャンセルされていません。",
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
        "担当者がここだけでキャンセルしました",
    ],
    operator_refresh: [
        "Found cancelled in the booking system",
        "予約システムでキャンセルされていました",
    ],
    operator_followed: ["Taken over from the booking system", "予約システムの内容を取り込みました"],
    operator_erased: ["Personal data was erased", "個人データを消去しました"],
    operator_adopted: ["Adopted from the booking system", "予約システムから引き継ぎました"],
    operatorSaid: ["An operator recorded: {said}", "担当者の記録: {said}"],
    historyNote: [
        "Once their keys have expired, earlier changes are no longer shown.",
        "キーの期限が切れた変更は表示されません。",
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
    says_not_found: [
        "The booking system does not find it. Check there before you cancel it here only.",
        "予約システムで見つかりません。ここだけでキャンセルする前に、予約システムで確認してください。",
    ],
    says_changed: [
        "The reservation now has the values of the booking system.",
        "予約システムの内容を取り込みました。",
    ],
    follow: ["Take over these values", "この内容を取り込む"],

    cancelIt: ["Cancel…", "キャンセル…"],
    askCancel: ["Cancel this reservation?", "この予約をキャンセルしますか？"],
    forGood: ["This cannot be undone.", "元に戻すことはできません。"],
    hereOnly: ["Cancel here only", "ここだけでキャンセルする"],
    hereOnlyHelp: [
        "For a booking that you know is gone. Nothing is cancelled in the booking system.",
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
 * A time as a person says it, in the time zone of this computer.
 * @type {(at: string | Date, parts?: Intl.DateTimeFormatOptions) => string}
 */
export const when = (at, parts = { ...DAY, ...CLOCK }) =>
    new Date(at).toLocaleString(language === "ja" ? "ja-JP" : "en-GB", parts);

/** @type {Intl.DateTimeFormatOptions} */
export const DAY = { weekday: "short", day: "numeric", month: "short", year: "numeric" };
/** @type {Intl.DateTimeFormatOptions} */
export const CLOCK = { hour: "2-digit", minute: "2-digit" };
