// The console. Everything that comes from the server is shown as text, never as HTML.
import { showAttention } from "./attention.js";
import { explainWarning } from "./causes.js";
import { chartMetrics } from "./charts.js";
import { decide, dropDecision, valueList } from "./decision.js";
import { showFirstBooking } from "./first-booking.js";
import { READ_WITHIN_MS, showHealth } from "./health.js";
import { addKeyToAddress, keyInAddress, onAddressChange, removeKeyFromAddress } from "./key-address.js";
import { closeKey, drawKey, drawUnreadKey, revealKey } from "./key-detail.js";
import { showKeys } from "./key-table.js";
import { ageInSeconds } from "./key.js";
import { $, duration, element, fill, group, t, time } from "./page.js";
import { CREATION, describeLookup } from "./question.js";
import { ask, NoResponse, query, say, sayUnread, sayWhyCleared, showSignedIn, start } from "./session.js";
import { settleByList, settleOne, settleSelected, sharedWording } from "./settle.js";
import { showSummary } from "./summary.js";
import { TEXTS } from "./texts.js";
import { setButtonsDisabled, setHidden, update } from "./update.js";

const EVERY_MS = 3000;

let shownDetail = null; // what the detail section shows
let openedAs = ""; // the text by which the operator has found it
let askedAbout = []; // the guest that the last dialog has named, which no reading replaces

/** For what the page reads again and again: without a limit, it would show the last values for as long as the server hangs. */
const read = (path) => ask(path, undefined, AbortSignal.timeout(READ_WITHIN_MS));

const age = (time) => duration((Date.now() - Date.parse(time)) / 1000);

const until = (time) => (Date.parse(time) > Date.now() ? duration((Date.parse(time) - Date.now()) / 1000) : t("due"));

const PAGE = 100;
const after = { keys: "", deliveries: "" }; // the last row before the page that is shown
const selected = new Map(); // the keys that the operator has chosen, as they were seen

function showPageButtons(table, items, id) {
  const turnTo = (last) => () => { after[table] = last; refresh(); };
  const [first, next] = $(`${table}-pages`).children;
  first.onclick = turnTo("");
  next.onclick = turnTo(items.at(-1)?.[id]);
  setHidden(first, after[table] === "");
  setHidden(next, items.length < PAGE);
}

const button = (text, onclick) => element("button", text, { type: "button", onclick });

/** `rows` is absent if they could not be read. */
function showEmptiness(id, rows, text) {
  $(id).hidden = rows?.length > 0;
  $(id).textContent = t(rows ? text : "listNotRead");
}

/** The default filter lists a key with a live lease from this age on. */
const SLOW_S = 30;

/** Whether the operator has opened or closed the filters. Until then, they are open while the list has keys. */
let wantsTools;

function showTools() {
  $("tools").hidden = !(wantsTools ?? !$("keys").hidden);
  $("toggle-tools").ariaExpanded = `${!$("tools").hidden}`;
}

/** Resets the other filters. An empty state is the default. */
function filterByState(state) {
  $("filter").reset();
  $("filter").elements.state.value = state;
  $("filter").dispatchEvent(new Event("change"));
}

function listState(state) {
  wantsTools = true;
  showTools();
  filterByState(state);
  $("waiting").focus();
}

/** Names the filter and the page. It is empty for the default. */
function chosen() {
  const filter = $("filter").elements;
  return [filter.state.value, filter.account.value.trim(), filter.older.value, after.keys].filter(Boolean).join();
}

let listedFor = ""; // what was chosen when the rows were read

async function readKeys() {
  const filter = $("filter").elements;
  const asked = chosen();
  const onlyAccepted = filter.state.value === "waits_for_system";
  const list = (state) => read(`keys?${query({ state, only_accepted: onlyAccepted ? "true" : "", account: filter.account.value.trim(), older_than_s: filter.older.value, after: after.keys, limit: PAGE })}`);
  // Two filters span two states. Their first page also has the keys of the second state.
  const [state, second] = onlyAccepted ? ["in_progress", "outcome_unknown"] : filter.state.value ? [filter.state.value] : ["outcome_unknown", "in_progress"];
  const keys = await list(state);
  const more = second && !after.keys ? await list(second) : [];
  if (asked !== chosen()) return;
  const isStuck = (key) => key.stale_lease || key.accepted?.last_failure || ageInSeconds(key) >= SLOW_S;
  const isListedOnce = (key) => keys.every(({ reference }) => reference !== key.reference);
  const stuck = more.filter((key) => isListedOnce(key) && (onlyAccepted ? !key.waits_for_approval : isStuck(key)));
  showEmptiness("none", [...keys, ...stuck], asked ? "noMatch" : "none");
  showUnsettled(keys, stuck);
  listedFor = asked;
  setButtonsDisabled($("many"), false);
}

/** The rows stay with their ticks, unless they belong to another filter. No decision begins until they are read again. */
function showUnreadKeys() {
  if (listedFor !== chosen()) showUnsettled([], []);
  showEmptiness("none", [], $("keys").hidden ? "listNotRead" : "listOutdated");
  setButtonsDisabled($("many"), true);
}

function checkbox(key) {
  const onclick = ({ target }) => {
    if (target.checked) selected.set(key.reference, key);
    else selected.delete(key.reference);
    showSelection();
  };
  return key.state === "outcome_unknown" && element("input", undefined, { type: "checkbox", checked: selected.has(key.reference), ariaLabel: key.reference, onclick });
}

function showUnsettled(page, stuck) {
  keepSelected([...page, ...stuck]);
  showPageButtons("keys", page, "reference");
  showKeys("keys", [...page, ...stuck], { open: show, checkbox });
  showTools();
  const boxes = [...$("keys").tBodies[0].querySelectorAll("input")];
  $("all").checked = boxes.length > 0 && boxes.every((box) => box.checked);
}

/** An action must never reach a key that the operator does not see. */
function keepSelected(visible) {
  for (const reference of selected.keys()) {
    if (!visible.some((key) => key.reference === reference && key.state === "outcome_unknown")) selected.delete(reference);
  }
  showSelection();
}

function showSelection() {
  $("many-no").textContent = sharedWording([...selected.values()], "no") ?? t("noneTookEffect");
  setHidden($("many"), selected.size === 0);
  if (selected.size === 0) $("many").reset();
  $("selected").textContent = fill("selected", { n: selected.size });
}

const LATEST = 20;

/** `keys` is absent if they could not be read. */
function showLatest(keys) {
  showEmptiness("no-latest", keys, "noKeys");
  $("why-reference").hidden = !keys?.length;
  showKeys("latest", keys ?? [], { open: show });
}

async function readLatest() {
  const keys = await read(`keys?newest_first=true&limit=${LATEST}`);
  showLatest(keys);
  // After a quiet day, a service in production has no keys either.
  showFirstBooking(keys.length === 0 && (await read("reservations?limit=1")).items.length === 0);
}

/** Nobody pays for this list while it is closed. */
async function readDeliveries() {
  if (!$("webhooks").open) return;
  showDeliveries(await read(`deliveries?${query({ undelivered: $("which").elements.undelivered.value, before: after.deliveries, limit: PAGE })}`));
}

/** `events` is absent if they could not be read. */
function showDeliveries(events) {
  showEmptiness("no-deliveries", events, "noDeliveries");
  showPageButtons("deliveries", events ?? [], "id");
  update($("deliveries").tBodies[0], (events ?? []).map(deliveryRow));
  setHidden($("deliveries"), !events?.length);
}

function deliveryState({ state, webhook: id, next_attempt_at: nextAt, webhook_disabled_at: disabledAt, webhook_paused_until: pausedUntil }) {
  if (!nextAt) return t(state);
  if (disabledAt) return fill("webhookDisabled", { id });
  if (pausedUntil) return fill("webhookPaused", { id, left: duration((Date.parse(pausedUntil) - Date.now()) / 1000) });
  return fill("nextTry", { when: until(nextAt) });
}

function deliveryRow(event) {
  const cells = [
    t(event.event_type.replace("reservation.", "")), button(event.client_reference ?? event.reservation_id, () => show(event.reservation_id)), `${event.webhook} · ${event.account}`, age(event.created_at),
    deliveryState(event), t(event.last_answer ?? ""),
    button(t("sendAgain"), () => sendAgain(`${event.id}/send-again`, {}).catch((error) => say(error.message))),
  ];
  const row = group("tr", "", cells.map((content) => group("td", "", [content])));
  row.dataset.id = event.id;
  return row;
}

async function sendAgain(which, body) {
  const { count } = await ask(`deliveries/${which}`, body);
  await refresh();
  say(fill("sentAgain", { n: count }), true);
}

function sendSince({ webhook, since }) {
  const [number, at] = [webhook.valueAsNumber, new Date(since.value)];
  const send = () => sendAgain("send-again", { webhook: number, since_s: Math.max(0, Math.ceil((Date.now() - at) / 1000)) });
  // The server has no dry run for this.
  async function check() {
    if (at > Date.now()) throw new Error(t("sinceFuture"));
    return { send };
  }
  decide({ title: t("sendSince"), subject: [valueList({ webhook: number, since: time(at) })], lines: [t("alsoDelivered")], action: t("sendAgain"), check });
}

/** Ends the readings of a key when the operator opens another or closes it. */
let choice = new AbortController();

function chooseAnew() {
  choice.abort();
  choice = new AbortController();
  return choice.signal;
}

const isOpen = (reference) => !$("detail").hidden && shownDetail.reference === reference;

/** A cancellation stores no guest, so its question needs the reservation. The key can also be settled without it. */
async function withReservation(detail) {
  const { state, operation, reservation_id: id } = detail.key ?? {};
  if (state !== "outcome_unknown" || operation === CREATION) return detail;
  const found = await read(`reservations/${id}`).catch(() => (isOpen(detail.reference) ? shownDetail : {}));
  return { ...detail, reservation: found.reservation };
}

async function show(name) {
  const signal = chooseAnew();
  try {
    const detail = await ask(`keys/${encodeURIComponent(name)}`).then(withReservation);
    if (signal.aborted) return;
    // The id and the reason would belong to the key that was shown before.
    if (!isOpen(detail.reference)) $("settle").reset();
    [shownDetail, openedAs] = [detail, name];
    addKeyToAddress(detail.reference);
    drawKey(detail);
    say("");
    revealKey();
  } catch (error) {
    if (signal.aborted) return;
    if (isOpen(name)) drawUnreadKey();
    else $("detail").hidden = true;
    // The next good poll takes back that the server does not answer.
    if (error instanceof NoResponse) sayUnread(error.message);
    else say(error.message);
  }
}

async function readOpenKey() {
  const [{ signal }, { reference }] = [choice, shownDetail];
  const isStillOpen = () => !signal.aborted && isOpen(reference);
  try {
    const detail = await read(`keys/${encodeURIComponent(reference)}`).then(withReservation);
    if (!isStillOpen()) return;
    shownDetail = detail;
    drawKey(detail);
  } catch (error) {
    if (!isStillOpen()) return;
    drawUnreadKey();
    throw error;
  }
}

const aboutKey = (reference, text) => (isOpen(reference) ? text : `${reference}: ${text}`);

async function lookUp() {
  const [{ reference, operation }, { booking }] = [shownDetail.key, $("settle").elements];
  const typed = booking.value;
  try {
    const found = await ask(`keys/${reference}/booking`);
    // The answer must not appear beside another key that the operator has opened meanwhile.
    if (!isOpen(reference)) return;
    if (found.booking_id && operation === CREATION && booking.value === typed) booking.value = found.booking_id;
    const answer = t("says") + describeLookup(operation, found);
    if (!found.warning) return say(answer, true);
    const warning = explainWarning(found.warning);
    // After a restore, "not booked" may well be true. Every other warning says that it proves nothing.
    say(found.warning.code === "parked" ? `${answer} · ${warning}` : warning, false);
  } catch (error) {
    say(aboutKey(reference, error.message));
  }
}

function settle(finding) {
  const { reason, booking } = $("settle").elements;
  if (!$("settle").reportValidity()) return;
  if (!reason.value.trim()) { reason.focus(); return say(t("needReason")); }
  if (finding.booking_id === "") { booking.focus(); return say(t("needBooking")); }
  const { reference, key, reservation, request } = shownDetail;
  const guest = (reservation ?? request)?.reserved_by;
  askedAbout = guest ? [{ id: key.reservation_id, reserved_by: guest }] : [];
  // A key that is still loading must not appear behind the question about this one.
  const signal = chooseAnew();
  settleOne({ ...shownDetail, openedAs }, finding, reason.value, async (message, isDone, isGood) => {
    if (isDone && !signal.aborted) {
      booking.value = "";
      await show(reference);
    }
    say(aboutKey(reference, message), isGood);
    refresh();
  });
}

function showSent(references) {
  for (const reference of references) selected.delete(reference);
  showSelection();
  $("list-preview").replaceChildren();
  return refresh();
}

/** Each part is read by itself, and shows "unknown" if that fails. */
async function refresh() {
  const errors = [];
  const part = (reading, unread) => reading.catch((error) => { errors.push(error); unread?.(); });
  const health = showHealth().then(chartMetrics);
  const summary = await part(read("summary"));
  if (summary) showSignedIn(true);
  // Without its database the server cannot check the token either, and that is when the operator needs this page.
  if ($("login").hidden) {
    $("main").hidden = false;
    showSummary(summary ?? {}, listState);
    await Promise.all([
      part(read("attention")).then((list) => showAttention(list, refresh, summary?.late_events)),
      part(readKeys(), showUnreadKeys),
      part(readLatest(), () => { showLatest(); showFirstBooking(false); }),
      part(readDeliveries(), showDeliveries),
      $("detail").hidden || part(readOpenKey()),
    ]);
  }
  sayUnread(errors[0]?.message ?? "");
  await health;
}

const handle = (id, act) => $(id).addEventListener("submit", (event) => {
  event.preventDefault();
  Promise.resolve(act(event.target.elements, event.submitter?.value)).catch((error) => say(error.message));
});
handle("search", ({ name }) => {
  // Spaces may belong to an order number. The server trims the text only if it finds nothing with them.
  if (!name.value.trim().startsWith("rsv_")) return show(name.value);
  name.value = "";
  return say(t("tokenInSearch"));
});
handle("many", ({ reason }, action) => {
  settleSelected([...selected.values()], action === "look-again" ? { look_again: true } : { not_booked: true }, reason.value, showSent);
});
handle("by-list", () => settleByList(showSent));
handle("since", sendSince);
for (const [filter, table] of [["filter", "keys"], ["which", "deliveries"]]) {
  $(filter).addEventListener("change", () => { after[table] = ""; if (table === "keys") keepSelected([]); refresh(); });
  $(filter).addEventListener("submit", (event) => event.preventDefault());
}
$("toggle-tools").addEventListener("click", () => {
  wantsTools = $("tools").hidden;
  showTools();
  // A hidden filter would hide keys without saying so.
  if (!wantsTools && [...$("filter").elements].some(({ value }) => value)) filterByState("");
});
// The filters must not close under the operator's hands when the list becomes empty.
for (const type of ["focusin", "input"]) $("tools").addEventListener(type, () => { wantsTools = true; });
$("attention").addEventListener("click", ({ target }) => {
  if (target.matches(".to-waiting")) listState("waits_for_system");
});
$("close").addEventListener("click", () => { chooseAnew(); closeKey(); removeKeyFromAddress(); });
$("by-list").addEventListener("input", () => $("list-preview").replaceChildren());
$("webhooks").addEventListener("toggle", refresh);
$("all").addEventListener("change", (event) => {
  for (const box of $("keys").tBodies[0].querySelectorAll("input")) if (box.checked !== event.target.checked) box.click();
});
$("ask").addEventListener("click", lookUp);
$("look-again").addEventListener("click", () => settle({ look_again: true }));
$("settle-yes").addEventListener("click", () => settle({ booking_id: $("settle").elements.booking.value.trim() }));
$("settle-no").addEventListener("click", () => settle({ not_booked: true }));

/** A link names a key. Whoever opens it may have to sign in first. */
async function openLink() {
  if (location.hash) await show(keyInAddress());
}
onAddressChange(() => {
  dropDecision();
  chooseAnew();
  if (location.hash) openLink();
  else closeKey();
});

start(TEXTS, {
  signedIn: () => { refresh(); openLink(); },
  translated: () => { $("list-preview").replaceChildren(); refresh(); },
  guests: () => askedAbout,
});
refresh();
openLink().then(sayWhyCleared);
setInterval(() => { if (!document.hidden) refresh(); }, EVERY_MS);
