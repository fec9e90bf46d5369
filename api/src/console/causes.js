// Says in the reader's language why something cannot be done. The server sends a code beside each of its sentences.
import { capitalized, element, fill, language, ROOT, t, time } from "./page.js";

/** @typedef {{ code: string, subcode?: string, value?: string | null }} Cause */
/** @typedef {{ cause?: Cause | null, sentence: string }} Reason */
/** @typedef {{ code: string, text: string }} Warning `ReleaseWarning` of the operator API. */

/** @type {Record<string, string[]>} */
export const CAUSES = {
  // A key stays as it is.
  key_changed: ["the key changed, or the release job is working on it", "キーが変わったか、解放ジョブが処理中です"],
  key_not_unknown: ["the key is {value}", "キーの状態は「{value}」です"],
  no_such_key: ["there is no such key", "該当するキーはありません"],
  key_expired: ["the key has expired", "キーは期限切れです"],
  several_accounts: ["several accounts sent this key; search by its reference", "複数のアカウントがこのキーを送っています。参照番号で検索してください"],
  several_reservations: ["several reservations have this order number; search by a reference", "この注文番号の予約が複数あります。参照番号で検索してください"],
  several_unknown: [
    "several requests with an unknown outcome have this key or order number: {value}; open each by its reference, and settle the right one",
    "このキーまたは注文番号に該当する結果不明のリクエストが複数あります: {value}。それぞれを参照番号で開いて確認し、該当するものの結果を登録してください",
  ],
  database_failed: ["the database failed", "データベースでエラーが発生しました"],
  may_still_arrive: [
    "a request for this key may still reach the booking system in the next {value} s. Wait that long, and then check the booking system again",
    "このキーのリクエストが、あと {value} 秒は予約システムに届く可能性があります。その時間が過ぎてから、もう一度予約システムを確認してください",
  ],
  repeated_release_soon: [
    "the release job repeats this request, and its last call may still take effect. Wait {value} s, check the booking system again, and record the result within 30 s, before the next repetition",
    "解放ジョブがこのリクエストを再送しており、直前の呼び出しがまだ反映される可能性があります。{value} 秒待ってから予約システムをもう一度確認し、次の再送までの 30 秒以内に結果を記録してください",
  ],
  repeated_release_later: [
    "the release job repeats this request, and each call may still take effect. Its pauses grow, so wait about {value} s, check the booking system again, and then record the result",
    "解放ジョブがこのリクエストを再送しており、どの呼び出しもまだ反映される可能性があります。再送の間隔は次第に長くなるので、約 {value} 秒待ってから予約システムをもう一度確認し、結果を記録してください",
  ],
  repeated_stop_job: [
    "the release job repeats this request too often to rule out a late call. First stop that job everywhere, and wait {value} s. Then check the booking system again, record the result, and start the job again",
    "解放ジョブの再送間隔が短いため、呼び出しが遅れて反映される可能性を否定できません。まずすべての解放ジョブを止め、{value} 秒待ってください。その後、予約システムをもう一度確認して結果を記録し、ジョブを再開してください",
  ],
  booking_id_taken: [
    "the confirmed reservation {value} has this booking id already, or one that looks like it. Check the id. If you have mixed up two keys, swap the contents of their bookings in the booking system, and then enter the other booking's id",
    "この「予約システムの ID」か、よく似た ID が、確定済みの予約 {value} ですでに使われています。ID を確認してください。2 つのキーを取り違えた場合は、予約システムで 2 件の予約の内容を入れ替えてから、もう一方の ID を入力してください",
  ],
  booking_id_cancelled: [
    "the cancelled reservation {value} has this booking id already, or one that looks like it. Check the id, and that the booking is active. Only if the booking system has given the id out again, use the command “keys resolve --force”",
    "この「予約システムの ID」か、よく似た ID が、キャンセル済みの予約 {value} ですでに使われています。ID と、予約が有効かどうかを確認してください。予約システムが ID を再利用した場合に限り、コマンド keys resolve --force で登録してください",
  ],
  booking_id_repeated: [
    "the list has this booking id, or one that looks like it, for the reservation {value} too",
    "一覧では、予約 {value} にも同じか、よく似た「予約システムの ID」が付いています",
  ],
  no_booking_system: ["BOOKING_URL is not set, so the booking system cannot be asked", "BOOKING_URL が未設定のため、予約システムに照会できません"],
  nothing_to_ask: ["the booking system supports neither lookups nor deduplication", "予約システムが照会にも重複排除にも対応していません"],

  // A reservation stays as it is.
  reservation_busy: ["a change or a cancellation is not settled yet", "変更またはキャンセルが未確定です"],
  blocked_by_change: [
    "the change {value} has an unknown outcome, and blocks every cancellation. If it always fails, open it on the Keys tab, and record what the booking system shows",
    "変更 {value} の結果が不明のため、この予約はキャンセルできません。毎回失敗する場合は、「キー」ページでその変更を開き、予約システムの状態を記録してください",
  ],
  reservation_changed: ["the reservation has changed meanwhile", "その間に予約が変更されました"],
  cancelled_already: ["the reservation is cancelled already", "すでにキャンセルされています"],
  never_confirmed: ["no booking of this reservation is confirmed", "確定した予約はありません"],
  may_be_booked: [
    "a call may have booked this request, so cancel it again when its outcome is known",
    "このリクエストはすでに予約されている可能性があります。結果が分かってから、もう一度キャンセルしてください",
  ],
  booking_stands: [
    "the booking system still has this booking, so cancel it there too",
    "予約システムに予約が残っています。予約システムでもキャンセルしてください",
  ],
  cancellation_refused: ["the booking system refused the cancellation", "キャンセルを拒否されました"],
  refused_because: ["the booking system refused: “{value}”", "予約システムが拒否しました:「{value}」"],
  booking_denied: [
    "the booking system does not show this booking, so it may still be active. Check BOOKING_URL and the token, and cancel again. If the booking is gone, or you have cancelled it in another system, choose “Cancel here only”",
    "予約システムにこの予約が見つからないため、まだ有効な可能性があります。BOOKING_URL とトークンを確認してから、もう一度キャンセルしてください。予約がすでに存在しない場合や、別のシステムでキャンセル済みの場合は、「このシステムの記録だけをキャンセル」を選んでください",
  ],
  not_dismissible: ["the list has no entry for this reservation that can be dismissed", "この予約には、一覧から外せる項目がありません"],
  no_entry_of_kind: ["the entry has changed, or is no longer on the list", "この項目は内容が変わったか、すでに一覧にありません"],

  // A decision has a risk.
  parked_before_move: [
    "the key was parked before a move, so only the old booking system knows its outcome; ask there, because a wrong release can book twice",
    "移行前に保留にしたキーのため、結果は移行前の予約システムでしか分かりません。誤って解放すると二重予約になるおそれがあります。移行前の予約システムで確認してください",
  ],
  reported_created: [
    "a successful response may have reported a booking for this key, so “not found” proves nothing; search the booking system by the guest and the item, because each call may have booked, and a wrong release can book twice",
    "予約システムは成功と応答しましたが、確定した予約は確認できませんでした。このキーの予約が作成されている可能性があります。照会で見つからなくても、予約がないとは限りません。誤って解放すると二重予約になるおそれがあります。予約システムで予約者と商品から探してください。呼び出しのたびに予約されている可能性もあります",
  ],

  // Something needs a person.
  reason_not_stored: [
    "no reason is stored: the cancellation was refused, or the booking came later",
    "理由は記録されていません。キャンセルが拒否されたか、予約が後から入りました",
  ],
  no_result_yet: ["the cancellation has no result yet", "キャンセルの結果はまだ分かりません"],
  cannot_find_out: ["the service cannot find out what happened", "このサービスでは結果を確認できません"],
  requests_waiting: ["last failure: {value}", "直近の失敗：{value}"],
  disabled_by_move: [
    "a server started at a booking system that has none of our latest bookings. Leave the webhook off in a practice copy. After a real move, run: reservation-ctl webhook enable {value}",
    "最近の予約が 1 件もない予約システムに向けて、サーバーが起動されました。練習用のコピーでは無効のままにしてください。本番の移行であれば reservation-ctl webhook enable {value} を実行してください",
  ],
  unknown_for_long: [
    "the outcome has been unknown for more than ten minutes; the service keeps asking",
    "10 分以上、結果が不明のままです。照会は続けています",
  ],
  booked_twice: [
    "the booking system has a second booking with this reference; cancel that one there",
    "予約システムに、同じ参照番号の予約がもう 1 件あります。余分な予約を予約システムでキャンセルしてください",
  ],
  waits_for_approval: ["the booking waits for approval", "予約システムで承認を待っています"],
  waiting_booking_vanished: [
    "the booking waited for approval, and the search no longer shows it; staff may have moved or deleted it",
    "承認待ちだった予約が、照会で見つからなくなりました。スタッフが移動または削除した可能性があります",
  ],
  approved_otherwise: [
    "the booking was approved with times or a quantity that differ from the request",
    "リクエストとは異なる日時または数量で承認されました",
  ],
  not_withdrawn: [
    "the booking waits for approval, and its cancellation does not get through; the service keeps trying",
    "承認待ちの予約をキャンセルできていません。再試行は続けています",
  ],
  parked: ["the key was parked after a restore or a move, so only a person settles it; after a move, ask the old booking system, because the new one may deny a booking that exists", "リストアや移行の際に保留にしたキーです。担当者が結果を登録してください。移行した場合は、移行前の予約システムで確認してください。移行先では、実在する予約も「予約なし」と表示されることがあります"],
  send_again: [
    "its caller must send it again, unless it has done so under another key",
    "別のキーで再送済みでなければ、呼び出し元に再送を依頼してください",
  ],
  order_has_reservation: [
    "its order has the reservation {value} for the same item, so first compare its times and quantity with what the caller wants",
    "この注文には同じ商品の予約 {value} があります。まず日時と数量を、呼び出し元の希望と照合してください",
  ],
  request_under_way: [
    "this request or a similar one is under way now, so wait for its outcome",
    "このリクエストか同様のリクエストを処理中です。結果が出るまで待ってください",
  ],
  changed_since: [
    "the reservation has changed since, so first compare it with what the caller wants",
    "予約はその後変更されています。まず現在の内容を、呼び出し元の希望と照合してください",
  ],
  ask_after_restore: [
    "it may have been booked and cancelled after the restored backup was made, so first ask whether the caller still wants it",
    "復元したバックアップの作成後に、予約されてキャンセルされた可能性があります。まず呼び出し元に、まだ必要か確認してください",
  ],

  // The booking system says otherwise.
  booking_exists: ["the booking system does not confirm this: it has the booking {value}", "予約システムには予約 {value} があります"],
  no_such_booking: ["the booking system does not confirm this: it has no such booking", "予約システムにこの予約はありません"],
  booking_held: ["the booking system holds the booking and waits for a confirmation", "予約システムで仮予約のまま、確定を待っています"],
  no_clear_answer: ["the booking system gave no clear answer ({value})", "予約システムの回答を読み取れません（{value}）"],
  change_shown: ["the booking system shows the change", "予約システムでは変更済みです"],
  change_not_shown: ["the booking system does not show the change", "予約システムでは変更されていません"],

  // A list does not tell.
  list_shows_no_change: ["a list does not show whether a booking was changed", "予約が変更されたかどうかは、一覧では分かりません"],
  booking_cancelled: ["its booking is cancelled there", "予約システムではキャンセル済みです"],
  partly_cancelled: ["its booking is partly cancelled there", "予約システムでは一部がキャンセル済みです"],
  status_unclear: ["its booking has the status “{value}” there", "予約システムでの状態は「{value}」です"],
  several_bookings: ["the list has several bookings for it: {value}", "一覧に複数の予約があります: {value}"],
  reference_unread: ["its reference is in a skipped row or in another column", "参照番号が、読み取れない行か別の列にあります"],
  rows_skipped: ["the list is not complete, because a row cannot be read", "読み取れない行があるため、一覧は完全ではありません"],
  older_than_list: ["its reservation is older than the list", "予約が一覧の期間より前のものです"],
  cancellation_goes_on: [
    "its booking is not cancelled yet; the release job keeps sending the cancellation",
    "予約はまだキャンセルされていません。解放ジョブがキャンセルの送信を続けます",
  ],
  needs_later_list: [
    "only a complete list that was made after {value} can tell",
    "{value} より後に作成した、すべての予約を含む一覧でなければ分かりません",
  ],

  // A list cannot be used.
  list_empty: ["the list is empty", "一覧が空です"],
  list_not_text: ["the file is neither CSV nor JSON; save the list as CSV", "CSV でも JSON でもないファイルです。一覧を CSV で保存してください"],
  list_encoding: ["line {value} is in another encoding; name the encoding of the list", "{value} 行目の文字コードが違います。一覧の文字コードを指定してください"],
  list_has_nul: ["the list has NUL characters; if it is UTF-16, name the encoding utf-16le", "一覧に NUL 文字があります。UTF-16 の場合は、文字コードに utf-16le を指定してください"],
  list_not_json: ["the list is not valid JSON: {value}", "一覧を JSON として読み取れません: {value}"],
  quote_not_closed: [
    "a quotation mark after line {value} is never closed, or a note of several lines there contains a reference; close the quotation mark, or put that note on one line, in a text editor",
    "{value} 行目以降に、閉じられていない引用符があるか、参照番号を含む複数行の備考があります。テキストエディターで引用符を閉じるか、その備考を 1 行にしてください",
  ],
  no_columns: ["no line names the columns, and none begins with a reference", "見出しの行も、参照番号で始まる行もありません"],
  no_reference_column: ["name the column with the references; the list has {value}", "参照番号の列を指定してください。一覧の列: {value}"],
  no_booking_id_column: ["name the column with the booking ids; the list has {value}", "予約システムの ID の列を指定してください。一覧の列: {value}"],
  no_status_column: ["no column has the name that you gave for the status; the list has {value}", "指定した状態の列がありません。一覧の列: {value}"],
  nothing_of_ours: ["no row has a reference of this service; name the column with the references", "このサービスの参照番号がどの行にもありません。参照番号の列を指定してください"],
  list_is_a_page: ["the list is not complete: it is one page of several ({value})", "一覧は複数ページのうちの 1 ページだけで、完全ではありません（{value}）"],
  list_lacks_booking: ["the list is not complete: it lacks the confirmed booking {value}", "確定済みの予約 {value} がないため、一覧は完全ではありません"],
  list_id_altered: [
    "the list shows a known booking id in another form ({value}), so a spreadsheet may have altered its other ids too; use the original export, or settle each key with the id that the booking system shows",
    "登録済みの予約の ID が、一覧では別の表記になっています（{value}）。表計算ソフトがほかの ID も書き換えたおそれがあります。予約システムから書き出したファイルをそのまま使うか、予約システムで ID を確認して 1 件ずつ結果を登録してください",
  ],
  list_of_the_future: ["the time of the export is in the future", "一覧の作成日時が未来になっています"],

  // A row is skipped.
  row_fields: ["its {value} fields do not match the number of columns", "項目が {value} 個あり、列の数と合いません"],
  row_without_booking_id: ["it has no readable booking id", "予約システムの ID を読み取れません"],
  row_id_rounded: ["a program has rounded the booking id {value}; export the ids as text", "ID {value} は数値として丸められています。ID を文字列として書き出してください"],
  row_several_references: ["it has several references in one place", "1 つの項目に参照番号が複数あります"],
  row_broken_reference: ["its reference is truncated or malformed", "参照番号が途中で切れています"],

  // The refresh job has found this.
  fields_differ: ["the booking differs in: {value}", "異なる項目: {value}"],
  refresh_found_nothing: ["staff may have deleted the booking, or our token does not see it", "予約が削除されたか、このサービスのトークンでは参照できない可能性があります"],
  cancelled_but_active: ["staff may have restored the booking", "予約システムの担当者が予約を復元した可能性があります"],

  // A request had no effect.
  no_connection: ["there was no connection to the booking system", "予約システムに接続できませんでした"],
  not_sent: ["the request waited too long for the booking system, and was not sent", "予約システムへの順番が回ってこなかったため、リクエストは送信されていません"],
  not_sent_after_lookup: ["the request was not sent, because a lookup before it failed", "直前の照会に失敗したため、リクエストは送信していません"],
  booking_system_busy: ["the booking system was too busy", "予約システムが混雑していました"],
  call_not_accepted: ["the booking system did not accept our call (status {value})", "予約システムが呼び出しを受け付けませんでした（ステータス {value}）"],

  // The result of a call is unknown.
  timed_out: ["no response in time", "時間内に応答なし"],
  disconnected: ["the connection broke", "接続が切れた"],
  unreadable: ["an unreadable response", "読み取れない応答"],
  undecided: ["no decision yet", "未確定"],
  not_shown: ["a change that the booking does not show", "変更が予約に反映されていない"],
};

/**
 * A key stores its last failure in English (`Fault` in jobs/src/booking/fault.rs). The first group is its status.
 * @type {[RegExp, string][]}
 */
const FAILURES = [
  [/^no connection(?::|$)/, "予約システムに接続できません"],
  [/^no response in time$/, "予約システムから時間内に応答がありません"],
  [/^the connection broke$/, "予約システムとの接続が切れました"],
  [/^status (40[137])$/, "予約システムが認証情報を受け付けません"],
  [/^status (\d+)$/, "予約システムがエラーを返しました"],
  [/^the login failed with status (\d+)/, "予約システムにログインできません"],
  [/^(?:too many requests|no turn at the gate in time)$/, "予約システムが混雑しています"],
  [/^an open circuit breaker$/, "失敗が続いたため、呼び出しを一時停止しています"],
];

/**
 * Says why the last call of an accepted request failed. A rare failure keeps its English words.
 * @param {string} words
 */
export function describeFailure(words) {
  const known = language === "ja" && FAILURES.find(([pattern]) => pattern.test(words));
  if (!known) return words;
  const status = words.match(known[0])?.[1];
  return status ? `${known[1]}（ステータス ${status}）` : known[1];
}

/** Our own refusals have a reason that says all, and an English sentence. */
const OWN_REASONS = ["cancelled", "deadline"];

/**
 * The reason of a refusal and its text, as far as they are known.
 * @type {(refusal?: { reason: string | null, text: string | null }) => string[]}
 */
export function refusalParts(refusal) {
  const { reason, text } = refusal ?? {};
  if (reason && OWN_REASONS.includes(reason)) return [t(`reason_${reason}`)];
  return [reason && reason !== "other" ? t(reason) : "", text ?? ""].filter(Boolean);
}

/** These values differ from key to key, and only the greatest matters. */
const GROWING = ["needs_later_list", "may_still_arrive"];

/**
 * A newer server may send a code that this page lacks. Its own sentence is shown then.
 * @type {(cause: Cause | null | undefined, sentence: string) => string}
 */
export function explain(cause, sentence) {
  if (!cause || !Object.hasOwn(CAUSES, cause.code)) return sentence;
  let value = cause.value ?? "";
  // A list that is made in this very second would still be too early.
  if (cause.code === "needs_later_list") value = time(Math.ceil(Date.parse(value) / 1000) * 1000);
  if (cause.code === "key_not_unknown") value = t(value);
  if (cause.code === "requests_waiting") value = describeFailure(value);
  if (cause.code === "fields_differ") value = value.split(", ").map((name) => t(`differs_${name}`)).join(", ");
  if (cause.subcode) return Object.hasOwn(CAUSES, cause.subcode) ? fill(cause.subcode, { value }, CAUSES) : sentence;
  // A name that fits several unknown outcomes keeps these released codes, and adds the references.
  const isClash = value && ["several_accounts", "several_reservations"].includes(cause.code);
  return fill(isClash ? "several_unknown" : cause.code, { value }, CAUSES);
}

/**
 * A link to the reservation that has an entered booking id, if that is the cause.
 * @type {(cause?: Cause | null) => (HTMLElement | string)[]}
 */
export function linkToOwner(cause) {
  if (!cause?.value || !["booking_id_taken", "booking_id_repeated"].includes(cause.code)) return [];
  return [" ", element("a", t("showOther"), { href: `${ROOT}/console/reservations#${cause.value}` })];
}

/** @param {Warning} warning */
export const explainWarning = (warning) => fill("warning", { why: capitalized(explain(warning, warning.text)) });

/**
 * The message for a problem of the operator API.
 * @param {{ cause?: Cause, code?: string, detail: string }} problem
 */
export function explainProblem({ cause, code, detail }) {
  if (code === "storage-unavailable") return t("databaseAway");
  if (code === "reservation-busy") cause ??= { code: "reservation_busy" };
  if (code === "booking-system-misconfigured") return t("notSetUp");
  if (code?.startsWith("booking-system-")) return t("notAsked");
  const why = explain(cause, detail);
  return why === detail ? detail : fill("notDone", { why: why[0].toUpperCase() + why.slice(1) });
}

/**
 * A line for each reason why keys stay as they are.
 * @param {Reason[]} reasons
 */
export function stays(reasons) {
  /** @type {Map<string, { reason: Reason, n: number }>} */
  const lines = new Map();
  /** @param {Reason} reason */
  const size = ({ cause }) => Number(cause?.value) || Date.parse(cause?.value ?? "");
  for (const reason of reasons) {
    const name = reason.cause && GROWING.includes(reason.cause.code) ? (reason.cause.subcode ?? reason.cause.code) : explain(reason.cause, reason.sentence);
    const line = lines.get(name) ?? { reason, n: 0 };
    lines.set(name, { reason: size(reason) > size(line.reason) ? reason : line.reason, n: line.n + 1 });
  }
  return [...lines.values()].map(({ reason, n }) => fill("stays", { n, why: explain(reason.cause, reason.sentence) }));
}

/**
 * The result of a call or of an attempt, for the history. What an operator wrote has no code and stays as it is.
 * @param {{ result: string, result_code?: string | null, cause?: Cause | null }} event
 */
export function resultOf({ result, result_code: code, cause }) {
  if (!code || t(code) === code || (code === "unknown" && !cause && result !== code)) return result;
  return [t(code), cause && explain(cause, ""), cause?.value].filter(Boolean).join(": ");
}
