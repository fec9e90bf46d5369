// The console. Everything that comes from the server is shown as text, never as HTML.
import { showAttention } from "./attention.js";
import { stays } from "./causes.js";
import { chartMetrics } from "./charts.js";
import { showFirstBooking } from "./first-booking.js";
import { READ_WITHIN_MS, showHealth } from "./health.js";
import { closeKey, drawKey, drawUnreadKey, revealKey } from "./key-detail.js";
import { showKeys } from "./key-table.js";
import { ageInSeconds } from "./key.js";
import { listPreview } from "./list-preview.js";
import { $, duration, element, fill, group, t, time } from "./page.js";
import { CREATION, describeLookup, repeatQuestion, wording } from "./question.js";
import { agreed, ask, query, say, showSignedIn, start } from "./session.js";
import { showSummary } from "./summary.js";
import { TEXTS } from "./texts.js";
import { setHidden, update } from "./update.js";

const EVERY_MS = 3000;

let shownDetail = null; // what the detail section shows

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

async function readKeys() {
  const filter = $("filter").elements;
  const chosen = () => [filter.state.value, filter.account.value.trim(), filter.older.value, after.keys].filter(Boolean).join();
  const asked = chosen();
  const list = (state) => read(`keys?${query({ state, account: filter.account.value.trim(), older_than_s: filter.older.value, after: after.keys, limit: PAGE })}`);
  const keys = await list(filter.state.value || "outcome_unknown");
  const running = filter.state.value || after.keys ? [] : await list("in_progress");
  if (asked !== chosen()) return;
  const stuck = running.filter((key) => key.stale_lease || ageInSeconds(key) >= SLOW_S);
  showEmptiness("none", [...keys, ...stuck], asked ? "noMatch" : "none");
  showUnsettled(keys, stuck);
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
  keepSelected(page);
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

const selectedOperations = () => [...new Set([...selected.values()].map((key) => key.operation))];

function showSelection() {
  const operations = selectedOperations();
  $("many-no").textContent = operations.length === 1 ? wording(operations[0], "no") : t("noneTookEffect");
  setHidden($("many"), selected.size === 0);
  $("selected").textContent = fill("selected", { n: selected.size });
}

const LATEST = 20;

/** `keys` is absent if they could not be read. A server of 0.10.0 lists the oldest first, so a full page of it may lack the latest. */
function showLatest(keys) {
  const isOldestFirst = keys?.length > 1 && keys[0].reference < keys[1].reference;
  const latest = !isOldestFirst ? keys : keys.length < LATEST ? keys.reverse() : [];
  showEmptiness("no-latest", latest, isOldestFirst ? "olderServer" : "noKeys");
  showKeys("latest", latest ?? [], { open: show });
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

function deliveryRow(event) {
  const cells = [
    t(event.event_type.replace("reservation.", "")), button(event.client_reference ?? event.reservation_id, () => show(event.reservation_id)), `${event.webhook} · ${event.account}`, age(event.created_at),
    event.next_attempt_at ? fill("nextTry", { when: until(event.next_attempt_at) }) : t(event.state), t(event.last_answer ?? ""),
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

async function sendSince({ webhook, since }) {
  const at = new Date(since.value);
  if (!(await confirmed(beginDecision(), fill("askSince", { webhook: webhook.value, since: time(at) })))) return;
  await sendAgain("send-again", { webhook: webhook.valueAsNumber, since_s: Math.max(0, Math.ceil((Date.now() - at) / 1000)) });
}

/** Counts how often the operator has opened or closed a key. A reply that belongs to an earlier choice is dropped. */
let choices = 0;

const isOpen = (reference) => !$("detail").hidden && shownDetail.reference === reference;

async function show(name) {
  const choice = ++choices;
  try {
    const detail = await ask(`keys/${encodeURIComponent(name)}`);
    if (choice !== choices) return;
    // Both would belong to the key that was shown before.
    if (!isOpen(detail.reference)) {
      $("settle").elements.booking.value = "";
      $("confirm").close();
    }
    shownDetail = detail;
    drawKey(detail);
    // A link to this key, for a colleague.
    window.history.replaceState(null, "", `#${encodeURIComponent(detail.reference)}`);
    say("");
    revealKey();
  } catch (error) {
    if (choice !== choices) return;
    $("detail").hidden = true;
    say(error.message);
  }
}

/** Returns a test of whether this key is still open, and the operator has chosen none since. */
function watchOpenKey(reference) {
  const choice = choices;
  return () => choice === choices && isOpen(reference);
}

async function readOpenKey() {
  const isStillOpen = watchOpenKey(shownDetail.reference);
  try {
    const detail = await read(`keys/${encodeURIComponent(shownDetail.reference)}`);
    if (!isStillOpen()) return;
    shownDetail = detail;
    drawKey(detail);
  } catch (error) {
    if (!isStillOpen()) return;
    drawUnreadKey();
    throw error;
  }
}

/** Counts the decisions that the operator has begun. */
let decisionsBegun = 0;

/** Returns a test of whether this decision is still the latest. The operator may correct it while its preview is on the way. */
function beginDecision() {
  const decision = ++decisionsBegun;
  return () => decision === decisionsBegun;
}

/** Only the latest decision asks. Two would share the dialog, and one click would confirm both. */
async function confirmed(isLatest, question, evidence = []) {
  if (!isLatest()) return false;
  $("evidence").replaceChildren(...evidence);
  $("question").textContent = question;
  return agreed("confirm");
}

async function settle(action) {
  const form = $("settle").elements;
  const detail = shownDetail;
  const { key } = detail;
  const isLatest = beginDecision();
  const aboutKey = (text) => (isOpen(key.reference) ? text : `${key.reference}: ${text}`);
  try {
    if (action === "ask") {
      const found = await ask(`keys/${key.reference}/booking`);
      // The answer must not appear beside another key that the operator has opened meanwhile.
      if (!isOpen(key.reference)) return;
      if (found.booking_id && key.operation === CREATION) form.booking.value = found.booking_id;
      return say(t("says") + describeLookup(key.operation, found), true);
    }
    if (!form.reason.value.trim()) { form.reason.focus(); return say(t("needReason")); }
    if (action === "booked" && !form.booking.value.trim()) { form.booking.focus(); return say(t("needBooking")); }
    const path = `keys/${key.reference}/${action === "look-again" ? action : "resolve"}`;
    const body = { reason: form.reason.value, attempt: key.attempt };
    if (action === "booked") body.booking_id = form.booking.value.trim();
    if (action === "not-booked") body.not_booked = true;
    // The preview changes nothing. The attempt makes sure that the key is still as it was seen.
    await ask(path, { ...body, dry_run: true }).catch((error) => { if (isLatest()) throw error; });
    // The question would seem to be about the key that is open now.
    if (!isOpen(key.reference)) return;
    const answer = action === "booked" ? "yes" : "no";
    const isAgreed = action === "look-again" ? confirmed(isLatest, t("askLook")) : confirmed(isLatest, wording(key.operation, `${answer}Confirm`, { id: body.booking_id }), repeatQuestion(detail, answer));
    if (!(await isAgreed)) return;
    const isStillOpen = watchOpenKey(key.reference);
    const done = await ask(path, body);
    if (isStillOpen()) {
      form.booking.value = "";
      await show(key.reference);
    }
    const result = action === "look-again" ? t("willLook") : fill("isNow", { state: t(done.state), advice: wording(key.operation, `${answer}Done`) });
    say(aboutKey(result), true);
    refresh();
  } catch (error) {
    say(aboutKey(error.message));
  }
}

/** Says for each operation and answer what is recorded. A state would not: an active booking completes its cancellation's key too. */
function summarize(decisions, results, stage) {
  const accepted = new Set(results.filter((one) => one.state).map((one) => one.reference));
  const groups = new Map();
  for (const { operation, booking_id } of decisions.filter((one) => accepted.has(one.reference) && !one.look_again)) {
    const name = `${booking_id ? "yes" : "no"}${stage}`;
    groups.set(operation + name, { operation, name, n: (groups.get(operation + name)?.n ?? 0) + 1 });
  }
  return [...groups.values()].map(({ operation, name, n }) => (stage === "Done" ? `${t(operation)}: ` : "") + wording(operation, name, { n }));
}

/** Shows what would happen, asks once, and does it. Each key is guarded by its attempt: one that has changed meanwhile stays as it is. */
async function settleMany(isLatest, decisions, reason, question, evidence) {
  const send = async (dry_run) => {
    const results = [];
    for (let from = 0; from < decisions.length; from += 500) {
      const keys = decisions.slice(from, from + 500).map((decision) => ({ ...decision, operation: undefined }));
      results.push(...await ask("settle", { keys, reason, dry_run }));
    }
    return results;
  };
  const would = await send(true);
  if (!isLatest()) return undefined;
  const lines = [
    ...summarize(decisions, would, "Count"),
    ...stays(would.filter((one) => one.left).map(({ cause, left }) => ({ cause, sentence: left }))),
  ];
  if (!would.some((one) => one.state)) return say([t("nothingToDo"), ...lines].join(" "));
  if (!(await confirmed(isLatest, [question, ...lines].filter(Boolean).join("\n"), evidence))) return undefined;
  const done = await send(false);
  keepSelected([]);
  $("list-preview").replaceChildren();
  await refresh();
  const left = done.filter((one) => one.left).length;
  return say([fill("manyDone", { n: done.length - left, left }), ...summarize(decisions, done, "Done")].join(" "), true);
}

async function settleSelected(action, reason) {
  const decisions = [...selected.values()].map(({ reference, attempt, operation }) => ({ reference, attempt, operation, [action === "look-again" ? "look_again" : "not_booked"]: true }));
  const questions = selectedOperations().map((operation) => `${t(operation)}: ${wording(operation, "noConfirm")}`);
  await settleMany(beginDecision(), decisions, reason, action === "look-again" ? fill("askMany", { n: decisions.length }) : questions.join("\n"));
}

/** Asks what the booking system's own list says about every unknown key that matches the filter. */
async function settleByList(form) {
  const { list, complete, reason } = form;
  const isLatest = beginDecision();
  const format = Object.fromEntries(["reference_column", "booking_id_column", "status_column", "confirmed_status", "encoding"].map((name) => [name, form[name].value.trim()]));
  say("");
  $("list-preview").replaceChildren();
  const reading = await ask(`lists/preview?${query(format)}`, list.files[0]);
  const { account, older } = $("filter").elements;
  const proposals = [];
  for (let after = "", page; !page || page.length === 500; after = page.at(-1)?.key.reference) {
    const which = { ...format, account: account.value.trim(), older_than_s: older.value, after, limit: 500, complete_at: complete.value && new Date(complete.value).toISOString() };
    page = await ask(`settle/preview?${query(which)}`, list.files[0]);
    proposals.push(...page);
  }
  const clear = proposals.filter((one) => one.booking_id || one.not_booked);
  const unclear = stays(proposals.filter((one) => one.unclear).map(({ cause, unclear }) => ({ cause, sentence: unclear })));
  // It stays on the page, so that the operator can correct the list.
  $("list-preview").replaceChildren(...listPreview(reading, proposals));
  if (clear.length === 0) return say(t("nothingToDo"));
  const decisions = clear.map(({ key, booking_id, not_booked }) => ({ reference: key.reference, attempt: key.attempt, operation: key.operation, ...(booking_id ? { booking_id } : { not_booked }) }));
  return settleMany(isLatest, decisions, reason.value, unclear.join("\n"), listPreview(reading, proposals));
}

let complaint = ""; // of the last refresh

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
      part(read("attention")).then((list) => showAttention(list, refresh)),
      part(readKeys(), () => { showEmptiness("none"); showUnsettled([], []); }),
      part(readLatest(), () => { showLatest(); showFirstBooking(false); }),
      part(readDeliveries(), showDeliveries),
      $("detail").hidden || part(readOpenKey()),
    ]);
  }
  if (errors.length > 0) say(complaint = errors[0].message);
  else if ($("message").textContent === complaint) say("");
  await health;
}

const handle = (id, act) => $(id).addEventListener("submit", (event) => {
  event.preventDefault();
  Promise.resolve(act(event.target.elements, event.submitter?.value)).catch((error) => say(error.message));
});
handle("search", ({ name }) => {
  const wanted = name.value.trim();
  if (!wanted.startsWith("rsv_")) return show(wanted);
  name.value = "";
  return say(t("tokenInSearch"));
});
handle("many", ({ reason }, action) => settleSelected(action, reason.value));
handle("by-list", settleByList);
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
$("close").addEventListener("click", () => { choices += 1; closeKey(); });
$("by-list").addEventListener("input", () => $("list-preview").replaceChildren());
$("webhooks").addEventListener("toggle", refresh);
$("all").addEventListener("change", (event) => {
  for (const box of $("keys").tBodies[0].querySelectorAll("input")) if (box.checked !== event.target.checked) box.click();
});
$("settle").addEventListener("submit", (event) => { event.preventDefault(); settle(event.submitter?.value); });
$("ask").addEventListener("click", () => settle("ask"));

/** A link names a key. Whoever opens it may have to sign in first. */
async function openLink() {
  if (location.hash) await show(decodeURIComponent(location.hash.slice(1)));
}
addEventListener("hashchange", openLink);

start(TEXTS, {
  signedIn: () => { refresh(); openLink(); },
  translated: () => { $("list-preview").replaceChildren(); refresh(); },
});
refresh();
openLink();
setInterval(() => { if (!document.hidden) refresh(); }, EVERY_MS);
