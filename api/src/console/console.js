// The console. Everything that comes from the server is shown as text, never as HTML.
"use strict";

const ROOT = document.currentScript.dataset.root;
const EVERY_MS = 3000;

const $ = (id) => document.getElementById(id);
const saved = (name) => { try { return sessionStorage.getItem(name); } catch { return null; } };
const save = (name, value) => { try { sessionStorage.setItem(name, value); } catch { /* private mode */ } };

let language = saved("language") ?? (navigator.language.startsWith("ja") ? "ja" : "en");
let token = saved("token");
let shown = null; // the key in the detail section
const t = (name) => (Object.hasOwn(TEXTS, name) ? TEXTS[name][language === "ja" ? 1 : 0] : name);

function element(tag, text, properties = {}) {
  const made = Object.assign(document.createElement(tag), properties);
  if (text !== undefined) made.textContent = text;
  return made;
}

function translate() {
  document.documentElement.lang = language;
  document.title = t("title");
  $("language").textContent = t("other");
  for (const place of document.querySelectorAll("[data-text]")) place.textContent = t(place.dataset.text);
  for (const place of document.querySelectorAll("[data-label]")) place.setAttribute("aria-label", t(place.dataset.label));
  for (const place of document.querySelectorAll("[data-placeholder]")) {
    place.placeholder = t(place.dataset.placeholder);
    place.setAttribute("aria-label", t(place.dataset.placeholder));
  }
}

function say(text, good = false) {
  $("message").textContent = text;
  $("message").className = good ? "good" : "";
}

async function ask(path, body) {
  const headers = token ? { Authorization: `Bearer ${token}` } : {};
  const isFile = body instanceof Blob;
  if (body) headers["Content-Type"] = isFile ? "application/octet-stream" : "application/json";
  const response = await fetch(`${ROOT}/operator/${path}`, { headers, method: body ? "POST" : "GET", body: isFile ? body : body && JSON.stringify(body) })
    .catch(() => { throw new Error(t("away")); });
  const answer = await response.json().catch(() => ({}));
  if (response.ok) return answer;
  // Before the sign-in only its form is shown, so nobody types a token into another field.
  if ([401, 403].includes(response.status)) showSignedIn(false);
  if (response.status === 401 && !token) throw new Error(t("signInFirst"));
  if (response.status === 404) throw new Error(t(path.startsWith("deliveries") ? "noEvent" : "notFound"));
  throw new Error(answer.detail ?? `${response.status}`);
}

/** A query without the empty values. */
const query = (values) => `${new URLSearchParams(Object.entries(values).filter(([, value]) => value !== ""))}`;

function showSignedIn(yes) {
  $("login").hidden = yes;
  $("main").hidden = !yes;
  $("search").hidden = !yes;
}

function duration(seconds) {
  for (const [unit, length] of [["days", 86400], ["hours", 3600], ["minutes", 60]]) {
    if (seconds >= 2 * length) return `${Math.floor(seconds / length)} ${t(unit)}`;
  }
  return `${Math.max(0, Math.floor(seconds))} ${t("seconds")}`;
}

const age = (time) => duration((Date.now() - Date.parse(time)) / 1000);

const state = (key) => t(key.state === "released" && !key.next_at ? "final" : key.state);
// The same in every region: 2026-12-20 10:42:20, and the time zone of this computer.
const time = (at) => `${new Date(at).toLocaleString("sv-SE")} ${new Date(at).toLocaleTimeString("en", { timeZoneName: "short" }).split(" ").pop()}`;
const fill = (name, values) => Object.entries(values).reduce((text, [key, value]) => text.replace(`{${key}}`, () => value), t(name));

const until = (time) => (Date.parse(time) > Date.now() ? duration((Date.parse(time) - Date.now()) / 1000) : t("due"));

function nextStep(key) {
  if (!key.next_at) return key.state === "outcome_unknown" ? t("by_hand") : "";
  return `${t("release_job")}: ${until(key.next_at)}`;
}

function showStates(summary) {
  const oldest = { lapsed: summary.oldest_lapsed_s, outcome_unknown: summary.oldest_unknown_s };
  $("states").replaceChildren(...["in_progress", "lapsed", "outcome_unknown", "released"].map((state) => {
    const bad = summary[state] > 0 && (state === "outcome_unknown" || oldest[state] > 30);
    const item = element("li", undefined, { className: bad ? "bad" : summary[state] > 0 ? "busy" : "" });
    item.append(element("strong", summary[state]), t(state));
    if (oldest[state] != null) item.append(element("small", `${t("oldest")}: ${duration(oldest[state])}`));
    item.append(element("small", t(`${bad ? "fix" : "then"}_${state}`)));
    return item;
  }));
}

/** Booking system, database and jobs: whether each works at this moment. */
async function showHealth() {
  const ready = await fetch(`${ROOT}/health/ready`).then((response) => response.ok && response.json(), () => false);
  const { calls, failed } = lately();
  const parts = [
    ["bookingSystem", failed > calls / 5, calls === 0 ? t("noCalls") : failed > 0 ? fill("failing", { n: failed, all: calls }) : t("good")],
    ["database", !ready, t(ready ? "good" : "stands")],
    ...(ready ? ready.jobs : []).map((job) => [job.job, job.overdue, `${t("job")} ${duration(job.last_success_age_ms / 1000)} ${t("ago")}`]),
  ];
  $("health").replaceChildren(...parts.map(([name, bad, text]) => element("li", `${t(name)}: ${text}`, { className: bad ? "bad" : "" })));
}

const PAGE = 100;
const after = { keys: "", deliveries: "" }; // the last row before the page that is shown
const selected = new Map(); // the keys that the operator has chosen, as they were seen

/** `id` names the member that identifies a row. `cells` returns texts and elements. What had the focus keeps it. */
function showRows(table, items, id, cells) {
  const focused = document.activeElement?.dataset.focus;
  $(table).hidden = items.length === 0;
  $(table).tBodies[0].replaceChildren(...items.map((item) => {
    const row = element("tr");
    for (const content of cells(item)) {
      const cell = element("td");
      cell.append(content ?? "");
      if (content?.dataset) content.dataset.focus = `${content.tagName} ${table} ${item[id]}`;
      row.append(cell);
    }
    return row;
  }));
  if (focused) document.querySelector(`[data-focus="${CSS.escape(focused)}"]`)?.focus();
}

function showPageButtons(table, items, id) {
  const turnTo = (last) => () => { after[table] = last; refresh(); };
  const [first, next] = $(`${table}-pages`).children;
  Object.assign(first, { hidden: after[table] === "", onclick: turnTo("") });
  Object.assign(next, { hidden: items.length < PAGE, onclick: turnTo(items.at(-1)?.[id]) });
}

const button = (text, onclick) => element("button", text, { type: "button", onclick });

async function readKeys() {
  const filter = $("filter").elements;
  const list = (state, older) => ask(`keys?${query({ state, account: filter.account.value.trim(), older_than_s: older, after: after.keys, limit: PAGE })}`);
  const keys = await list(filter.state.value || "outcome_unknown", filter.older.value);
  const running = filter.state.value || after.keys ? [] : await list("in_progress", Math.max(30, filter.older.value));
  $("none").hidden = keys.length + running.length > 0;
  showPageButtons("keys", keys, "reference");
  showRows("keys", [...keys, ...running], "reference", (key) => {
    const box = key.state === "outcome_unknown" && element("input", undefined, { type: "checkbox", checked: selected.has(key.reference), ariaLabel: key.reference });
    if (box) box.onchange = () => { box.checked ? selected.set(key.reference, key) : selected.delete(key.reference); showSelection(); };
    return [box || "", state(key), key.item_code, button(key.reference, () => show(key.reference)), key.account, age(key.created_at), nextStep(key)];
  });
  const boxes = [...$("keys").tBodies[0].querySelectorAll("input")];
  $("all").checked = boxes.length > 0 && boxes.every((box) => box.checked);
}

function showSelection() {
  $("many").hidden = selected.size === 0;
  $("selected").textContent = fill("selected", { n: selected.size });
}

/** Nobody pays for this list while it is closed. */
async function readDeliveries() {
  if (!$("webhooks").open) return;
  const events = await ask(`deliveries?${query({ undelivered: $("which").elements.undelivered.value, before: after.deliveries, limit: PAGE })}`);
  $("no-deliveries").hidden = events.length > 0;
  showPageButtons("deliveries", events, "id");
  showRows("deliveries", events, "id", (event) => [
    t(event.event_type.replace("reservation.", "")), button(event.client_reference ?? event.reservation_id, () => show(event.reservation_id)), `${event.webhook} · ${event.account}`, age(event.created_at),
    event.next_attempt_at ? fill("nextTry", { when: until(event.next_attempt_at) }) : t(event.state), t(event.last_answer ?? ""),
    button(t("sendAgain"), () => sendAgain(`${event.id}/send-again`, {}).catch((error) => say(error.message))),
  ]);
}

async function sendAgain(which, body) {
  const { count } = await ask(`deliveries/${which}`, body);
  await refresh();
  say(fill("sentAgain", { n: count }), true);
}

async function sendSince({ webhook, since }) {
  const at = new Date(since.value);
  if (!(await confirmed(fill("askSince", { webhook: webhook.value, since: time(at) })))) return;
  await sendAgain("send-again", { webhook: webhook.valueAsNumber, since_s: Math.max(0, Math.ceil((Date.now() - at) / 1000)) });
}

async function show(name, keepFocus = false) {
  try {
    const detail = await ask(`keys/${encodeURIComponent(name)}`);
    shown = detail.key;
    $("detail").hidden = false;
    $("name").textContent = detail.reference;
    const facts = [
      ["state", shown ? state(shown) : t("expired")], ["next", shown && nextStep(shown)], ["nothingDone", detail.nothing_done], ["reservation", detail.reservation_status && t(detail.reservation_status)],
      ["booking", detail.booking_id], ["operation", shown && t(shown.operation)], ["account", shown?.account], ["attempt", shown?.attempt],
      ["created", shown && time(shown.created_at)], ["maybeSent", shown?.maybe_sent_until && time(shown.maybe_sent_until)],
      ...Object.entries(detail.request ?? {}).map(([name, value]) => [name, `${value}`]),
    ];
    $("facts").replaceChildren(...facts.filter(([, value]) => value).flatMap(([label, value]) => [element("dt", t(label)), element("dd", value)]));
    $("settle").hidden = shown?.state !== "outcome_unknown";
    $("help").textContent = t(shown?.next_at ? "checkEarlier" : "checkThere");
    $("settle").querySelector("[value=look-again]").hidden = !shown?.next_at;
    $("history").replaceChildren(...detail.history.map((event) => {
      const what = { confirm: "confirm_call", cancel: "cancel_call", attempt: "attempt_end" }[event.what] ?? event.what;
      // What an operator wrote stays as it is.
      const result = event.duration_ms == null ? event.result : event.result.split(": ").map(t).join(": ");
      const parts = [time(event.at), t(what), result, event.status, event.duration_ms && `${event.duration_ms} ms`, event.by];
      return element("li", parts.filter(Boolean).join(" · "), { className: event.result.startsWith("unknown") ? "failed" : "" });
    }));
    if (keepFocus) return;
    // It would belong to the key that was shown before.
    $("settle").elements.booking.value = "";
    // A link to this key, for a colleague.
    window.history.replaceState(null, "", `#${encodeURIComponent(detail.reference)}`);
    $("name").focus({ preventScroll: true });
    $("detail").scrollIntoView({ block: "start" });
    say("");
  } catch (error) {
    if (!keepFocus) $("detail").hidden = true;
    say(error.message);
  }
}

function confirmed(question) {
  $("question").textContent = question;
  const dialog = $("confirm");
  dialog.returnValue = "no";
  dialog.showModal();
  return new Promise((resolve) => dialog.addEventListener("close", () => resolve(dialog.returnValue === "yes"), { once: true }));
}

async function settle(action) {
  const form = $("settle").elements;
  const key = shown;
  try {
    if (action === "ask") {
      const found = await ask(`keys/${key.reference}/booking`);
      if (found.booking_id) form.booking.value = found.booking_id;
      return say(t("says") + [t(found.result), found.booking_id].filter(Boolean).join(" "), true);
    }
    if (!form.reason.value.trim()) { form.reason.focus(); return say(t("needReason")); }
    if (action === "booked" && !form.booking.value.trim()) { form.booking.focus(); return say(t("needBooking")); }
    const path = `keys/${key.reference}/${action === "look-again" ? action : "resolve"}`;
    const body = { reason: form.reason.value, attempt: key.attempt };
    if (action === "booked") body.booking_id = form.booking.value.trim();
    if (action === "not-booked") body.not_booked = true;
    // The preview changes nothing. The attempt makes sure that the key is still as it was seen.
    await ask(path, { ...body, dry_run: true });
    const question = { "look-again": "askLook", booked: "sayBooked", "not-booked": "sayNotBooked" }[action];
    if (!(await confirmed(t(question).replace("{id}", () => body.booking_id)))) return;
    const done = await ask(path, body);
    await show(key.reference);
    say(action === "look-again" ? t("willLook") : t("isNow") + t(done.state), true);
    refresh();
  } catch (error) {
    say(error.message);
  }
}

const count = (results) => results.reduce((all, name) => all.set(name, (all.get(name) ?? 0) + 1), new Map());

/** A line for each reason why keys stay as they are. Reasons that differ only in a time are one, with the latest. */
function stays(reasons) {
  const lines = new Map();
  for (const reason of reasons) {
    const parts = (text) => text.split(/{\w+}/);
    const fits = ([begin, end]) => (end === undefined ? reason === begin : reason.startsWith(begin) && reason.endsWith(end));
    const texts = REASONS.find(([english]) => fits(parts(english))) ?? [reason, reason];
    const [begin, end = ""] = parts(texts[0]);
    const value = reason.slice(begin.length, reason.length - end.length);
    const name = /{(time|seconds)}/.test(texts[0]) ? texts[0] : reason;
    const line = lines.get(name) ?? { texts, value, n: 0 };
    const isLater = value.localeCompare(line.value, "en", { numeric: true }) > 0;
    lines.set(name, { texts, value: isLater ? value : line.value, n: line.n + 1 });
  }
  return [...lines.values()].map(({ texts, value, n }) => {
    // A list that is made in this very second would still be too early.
    const shown = texts[0].includes("{time}") ? time(Math.ceil(Date.parse(value) / 1000) * 1000) : t(value);
    return fill("stays", { n, why: texts[language === "ja" ? 1 : 0].replace(/{\w+}/, () => shown) });
  });
}

/** Shows what would happen, asks once, and does it. Each key is guarded by its attempt: one that has changed meanwhile stays as it is. */
async function settleMany(decisions, reason, question) {
  const send = async (dry_run) => {
    const results = [];
    for (let from = 0; from < decisions.length; from += 500) {
      results.push(...await ask("settle", { keys: decisions.slice(from, from + 500), reason, dry_run }));
    }
    return results;
  };
  const would = await send(true);
  const lines = [
    ...[...count(would.filter((one) => one.state).map((one) => one.state))].map(([state, n]) => fill("wouldBe", { n, state: t(state) })),
    ...stays(would.filter((one) => one.left).map((one) => one.left)),
  ];
  if (!would.some((one) => one.state)) return say([t("nothingToDo"), ...lines].join(" "));
  if (!(await confirmed([question, ...lines].filter(Boolean).join("\n")))) return undefined;
  const done = await send(false);
  selected.clear();
  showSelection();
  await refresh();
  const left = done.filter((one) => one.left).length;
  return say(fill("manyDone", { n: done.length - left, left }), true);
}

async function settleSelected(action, reason) {
  const decisions = [...selected.values()].map(({ reference, attempt }) => ({ reference, attempt, [action === "look-again" ? "look_again" : "not_booked"]: true }));
  await settleMany(decisions, reason, action === "look-again" ? fill("askMany", { n: decisions.length }) : t("sayNotBooked"));
}

/** Asks what the booking system's own list says about every unknown key that matches the filter. */
async function settleByList({ list, complete, reason }) {
  const { account, older } = $("filter").elements;
  const proposals = [];
  for (let after = "", page; !page || page.length === 500; after = page.at(-1)?.key.reference) {
    const which = { account: account.value.trim(), older_than_s: older.value, after, limit: 500, complete_at: complete.value && new Date(complete.value).toISOString() };
    page = await ask(`settle/preview?${query(which)}`, list.files[0]);
    proposals.push(...page);
  }
  const clear = proposals.filter((one) => one.booking_id || one.not_booked);
  const unclear = stays(proposals.filter((one) => one.unclear).map((one) => one.unclear));
  if (clear.length === 0) return say([t("nothingToDo"), ...unclear].join(" "));
  const decisions = clear.map(({ key, booking_id, not_booked }) => ({ reference: key.reference, attempt: key.attempt, ...(booking_id ? { booking_id } : { not_booked }) }));
  return settleMany(decisions, reason.value, unclear.join("\n"));
}

let complaint = ""; // of the last refresh

async function refresh() {
  try {
    const summary = await ask("summary");
    showSignedIn(true);
    if ($("message").textContent === complaint) say("");
    showStates(summary);
    await readKeys();
    await readDeliveries();
    if (!$("detail").hidden) await show($("name").textContent, true);
    await readMetrics();
    await showHealth();
  } catch (error) {
    complaint = error.message;
    say(complaint);
  }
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
  $(filter).addEventListener("change", () => { after[table] = ""; refresh(); });
  $(filter).addEventListener("submit", (event) => event.preventDefault());
}
$("webhooks").addEventListener("toggle", refresh);
$("all").addEventListener("change", (event) => {
  for (const box of $("keys").tBodies[0].querySelectorAll("input")) if (box.checked !== event.target.checked) box.click();
});
$("login").addEventListener("submit", (event) => {
  event.preventDefault();
  token = event.target.elements.token.value.trim();
  save("token", token);
  event.target.reset();
  refresh();
  openLink();
});
$("settle").addEventListener("submit", (event) => { event.preventDefault(); settle(event.submitter?.value); });
$("settle").querySelector("[value=ask]").addEventListener("click", () => settle("ask"));
$("language").addEventListener("click", () => {
  language = language === "en" ? "ja" : "en";
  save("language", language);
  translate();
  refresh();
  if (shown) show(shown.reference, true);
});

/** A link names a key. Whoever opens it may have to sign in first. */
async function openLink() {
  if (location.hash) await show(decodeURIComponent(location.hash.slice(1)));
}
addEventListener("hashchange", openLink);

translate();
refresh();
openLink();
setInterval(() => { if (!document.hidden) refresh(); }, EVERY_MS);
