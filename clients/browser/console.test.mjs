/** Plays an incident in the operator's console: responses of the booking system are lost, and a person settles the keys. */
import assert from "node:assert/strict";
import { createServer } from "node:http";
import { after, afterEach, before, beforeEach, test } from "node:test";

import { launch } from "./chromium.mjs";
import { startService, TOKEN } from "./service.mjs";

let browser, service;
before(async () => {
  browser = await launch();
});
after(() => browser?.close());
// Each test has its own service, because the unknown keys of another would still send events and calls.
beforeEach(async () => {
  // Without lookups and deduplication only a person can tell.
  service = await startService({ BOOKING_IDEMPOTENT: "false", BOOKING_LOOKUP: "false", BOOKING_TIMEOUT: "3s", ANSWER_WITHIN: "4s", LEASE: "4s", SHUTDOWN_GRACE: "0s" });
});
afterEach(async () => {
  await Promise.all(browser.contexts().map((context) => context.close()));
  await service?.stop();
});

async function open(options, link = "") {
  const context = await browser.newContext(options);
  const page = await context.newPage();
  page.setDefaultTimeout(30_000);
  const problems = [];
  page.on("pageerror", (error) => problems.push(error.message));
  page.on("request", (request) => request.url().startsWith(service.url) || problems.push(`asked ${request.url()}`));
  await page.goto(`${service.url}/console${link}`);
  return { page, problems };
}

const book = (key, item, more = {}) => fetch(`${service.url}/reservations`, {
  method: "POST", body: JSON.stringify({ item_code: item, quantity: 1, reserved_by: process.env.SCREENSHOTS ? "Hanako Yamada" : "<b>hanako</b>", ...more }),
  headers: { Authorization: `Bearer ${TOKEN}`, "Content-Type": "application/json", "Idempotency-Key": `"${key}"` },
});

const picture = (page, name) => process.env.SCREENSHOTS && page.screenshot({ path: `${process.env.SCREENSHOTS}/${name}.png` });

test("an operator finds the stuck keys and settles them", async () => {
  const { page, problems } = await open({ locale: "en-GB", viewport: { width: 1280, height: 800 } });
  // A token typed into the search field would end up in an address.
  assert.deepEqual(await page.locator("input:visible").evaluateAll((inputs) => inputs.map((input) => input.name)), ["token"]);
  await page.getByLabel("Operator token").fill(service.operatorToken);
  await page.keyboard.press("Enter");
  await page.getByText("None is stuck.").waitFor();

  const stay = { starts_at: "2031-05-02T15:00:00Z", ends_at: "2031-05-04T10:00:00Z" };
  for (const [n, item] of ["ROOM-101", "DROP", "ERROR", "DROP"].entries()) await book(`${item}-${Math.random()}`, item, { ...stay, client_reference: `order-${1041 + n}` });
  await page.locator("#keys tbody tr", { hasText: "outcome unknown" }).nth(2).waitFor();
  assert.deepEqual(await page.locator("#keys .item strong").allTextContents(), ["DROP", "ERROR", "DROP"]);
  await page.locator("#health li.bad", { hasText: "Booking system" }).getByText("calls failed").waitFor();
  await page.locator("#advice").getByText("Never guess").waitFor();
  // The charts of a picture need some traffic.
  for (let i = 0; process.env.SCREENSHOTS && i < 45; i += 1) {
    await Promise.all(Array.from({ length: i % 4 ? 1 : 2 }, (_, n) => book(`traffic-${i}-${n}`, "ROOM-101")));
    await page.waitForTimeout(1000);
  }
  await picture(page, "console-light");

  // By keyboard alone.
  await page.locator("#keys tbody button").first().focus();
  await page.keyboard.press("Enter");
  await page.locator("#history li", { hasText: "unknown" }).first().waitFor();
  await page.getByRole("button", { name: "It was booked" }).click();
  assert.equal(await page.locator("#settle :invalid").first().getAttribute("name"), "reason");
  await page.locator("#settle").getByLabel("Reason, for the audit").fill("seen in the booking system");
  // A typing error is noticed, and the booking system knows the id.
  await page.locator("#settle").getByLabel("Booking id").fill("BK-1");
  await page.getByRole("button", { name: "It was booked" }).click();
  await page.getByText("The booking system does not confirm this").waitFor();
  await page.getByRole("button", { name: "Cancel" }).click();
  const [id] = (await page.locator("#message").textContent()).match(/BK-\w+/);
  assert.equal(await page.getByRole("button", { name: "Ask the booking system" }).count(), 0);
  // The id must not get into another key.
  const [one, another] = await page.locator("#keys tbody button").allTextContents();
  for (const reference of [another, one]) {
    await page.getByRole("button", { name: reference }).click();
    await page.locator("#name", { hasText: reference }).waitFor();
    assert.equal(await page.locator("#settle").getByLabel("Booking id").inputValue(), "");
  }
  await page.locator("#settle").getByLabel("Reason, for the audit").fill("seen in the booking system");
  await page.locator("#settle").getByLabel("Booking id").fill(id);
  await page.getByRole("button", { name: "It was booked" }).click();
  await page.getByText(`Record that this was booked as ${id}?`).waitFor();
  await page.locator("#yes:enabled").waitFor();
  await picture(page, "console-resolve");
  await page.getByRole("button", { name: "Record as booked" }).click();
  await page.getByText("Done. The key is now: completed").waitFor();
  await page.locator("#history li", { hasText: `booked as ${id}: seen in the booking system` }).waitFor();
  await page.locator("#keys tbody tr").nth(2).waitFor({ state: "detached" });
  await page.goto(`${service.url}/console/reservations#${one}`);
  await page.getByRole("button", { name: "Cancel…" }).waitFor();
  assert.deepEqual(await page.locator("#actions :visible").allTextContents(), ["Cancel…"]);
  assert.deepEqual(problems, []);
});

for (const [name, options] of [["a desk", { viewport: { width: 1100, height: 1000 } }], ["a phone", { viewport: { width: 390, height: 844 } }]]) {
  test(`at ${name}, 30 keys are settled by the booking system's list in four clicks`, async () => {
    const { page, problems } = await open({ locale: "en-GB", ...options });
    await page.getByLabel("Operator token").fill(service.operatorToken);
    await page.keyboard.press("Enter");
    // The gate pauses an item that keeps failing, and a request without a turn leaves no key.
    const send = async (key) => {
      const { code } = await (await book(key, "ERROR")).json();
      if (code === "booking-system-busy") await send(key);
    };
    await Promise.all(Array.from({ length: 30 }, () => send(`many-${Math.random()}`)));
    await page.locator("#keys tbody tr", { hasText: "outcome unknown" }).nth(29).waitFor();
    // A key that is still in progress would not be settled.
    await page.waitForFunction(() => [...document.querySelectorAll("#states strong")].slice(0, 2).every((count) => count.textContent === "0"));
    const list = await (await fetch(`${service.bookingUrl}/bookings`)).text();
    await page.getByText("Settle by the booking system's list").click();
    const form = page.locator("#by-list");
    await form.getByLabel("List of bookings").setInputFiles({ name: "bookings.json", mimeType: "application/json", buffer: Buffer.from(list) });
    await form.getByLabel("Reason, for the audit").fill("the list of the booking system");
    await form.getByRole("button", { name: "Preview" }).click();
    await page.getByText("would become: completed").waitFor();
    await page.getByRole("button", { name: "Settle as the list says" }).click();
    await page.getByText("Done: 30 changed, 0 left as they are").waitFor();
    const now = await (await fetch(`${service.url}/reservations?status=confirmed&limit=100`, { headers: { Authorization: `Bearer ${TOKEN}` } })).json();
    assert.equal(now.items.length, 30);
    assert.deepEqual(problems, []);
  });
}

for (const [name, options] of [["a desk", { locale: "en-GB", viewport: { width: 1100, height: 1000 } }], ["a phone", { locale: "ja-JP", viewport: { width: 390, height: 844 } }]]) {
  test(`at ${name}, events of a webhook are sent again`, async (context) => {
    const calls = [];
    let status = 500;
    const receiver = createServer((request, response) => { calls.push(request.headers["webhook-id"]); response.writeHead(status).end(); });
    await new Promise((resolve) => receiver.listen(0, "127.0.0.1", resolve));
    // An open socket would keep Node from ending, and from reporting a failure.
    context.after(() => receiver.close());
    service.run("webhook", "create", "--account", "acme", `http://127.0.0.1:${receiver.address().port}/`);
    const number = service.run("webhook", "list").split("\n").at(-1).split(" ")[0];
    const order = `<b>${Math.random()}</b>`;
    assert.equal((await book(order, "ROOM-101", { client_reference: order })).status, 201);

    const { page, problems } = await open(options);
    await page.locator("#login input").fill(service.operatorToken);
    await page.keyboard.press("Enter");
    await page.locator("#webhooks summary").click();
    const answeredWith = (answer) => page.locator(`#deliveries tbody tr:has(td:nth-child(6):text-is("${answer}"))`);
    const event = answeredWith(500);
    await event.waitFor();
    assert.equal(await event.locator("td:nth-child(2)").textContent(), order, "user text is text");
    await event.locator("button:visible").last().click();
    await page.locator("#message.good").waitFor();
    status = 204;
    await event.waitFor({ state: "detached" });
    await page.locator("#which select").selectOption("");
    await answeredWith(204).waitFor();

    // Nothing but this sends a delivered event again.
    const before = calls.length;
    await page.locator("#since input[name=webhook]").fill(number);
    await page.locator("#since input[name=since]").fill("2020-01-01T00:00:00");
    await page.locator("#since button").click();
    await page.locator("#yes").click();
    for (let tries = 0; calls.length === before; tries += 1) {
      assert.ok(tries < 600, "the event was not sent again");
      await page.waitForTimeout(100);
    }
    assert.equal(new Set(calls).size, 1);
    const overflow = await page.evaluate(() => document.documentElement.scrollWidth - innerWidth);
    assert.ok(overflow <= 0, `the page is ${overflow} px too wide`);
    assert.deepEqual(problems, []);
  });
}

test("it works on a phone, in the dark and in Japanese", async () => {
  const { page, problems } = await open({ locale: "ja-JP", colorScheme: "dark", viewport: { width: 390, height: 844 } });
  await book(`phone-${Math.random()}`, "ERROR");
  await page.getByLabel("運用担当者用トークン").fill(service.operatorToken);
  await page.keyboard.press("Enter");
  await page.locator("#keys tbody tr", { hasText: "結果不明" }).first().waitFor();
  const overflow = await page.evaluate(() => document.documentElement.scrollWidth - innerWidth);
  assert.ok(overflow <= 0, `the page is ${overflow} px too wide`);
  // Every text stands in both languages, and every name in the page has a text.
  assert.deepEqual(await page.evaluate(async () => {
    const [{ TEXTS }, { CAUSES }] = [await import("./console/texts.js"), await import("./console/causes.js")];
    return [
      ...[TEXTS, CAUSES].flatMap(Object.entries).filter(([, texts]) => texts.length !== 2 || !texts.every(Boolean)).map(([name]) => name),
      ...[...document.querySelectorAll("[data-text], [data-label], [data-placeholder]")].flatMap(({ dataset }) => [dataset.text, dataset.label, dataset.placeholder]).filter((name) => name && !Object.hasOwn(TEXTS, name)),
    ];
  }), []);
  // The sentences of the server do not matter, and a later time counts for all keys.
  const lines = await page.evaluate(async () => {
    const { stays } = await import("./console/causes.js");
    return stays([
      ...["2031-05-01T10:00:00.5Z", "2031-05-01T09:00:00Z"].map((value) => ({ cause: { code: "needs_later_list", value }, sentence: value })),
      { cause: { code: "key_not_unknown", value: "completed" }, sentence: "other words" },
      { cause: { code: "cannot_find_out", subcode: "reported_created" }, sentence: "" }, { cause: { code: "of_a_later_release" }, sentence: "its own words" },
    ]);
  });
  assert.match(lines.pop(), /its own words/);
  assert.match(lines.pop(), /このキーの予約が作成されている可能性/);
  assert.equal(lines.length, 2);
  assert.match(lines[0], /^2 件: .*:01 .*より後に/);
  assert.match(lines[1], /^1 件: .*「完了」/);
  // A link to a key leads there, also after the sign-in.
  const reference = await page.locator("#keys tbody button").first().textContent();
  const { page: colleague } = await open({ locale: "ja-JP" }, `#${reference}`);
  await colleague.locator("#login input").fill(service.operatorToken);
  await colleague.keyboard.press("Enter");
  await colleague.locator("#name", { hasText: reference }).waitFor();
  await page.getByRole("button", { name: "English" }).click();
  await page.getByText("Unsettled keys").waitFor();
  assert.deepEqual(problems, []);
});

async function signedIn(options) {
  const opened = await open(options);
  await opened.page.locator("#login input").fill(service.operatorToken);
  await opened.page.keyboard.press("Enter");
  return opened;
}

/** Makes a key whose outcome is unknown, and returns its reference. The booking system has booked. */
async function lose() {
  const key = `lost-${Math.random()}`;
  await book(key, "ERROR");
  const found = await fetch(`${service.url}/operator/keys/${key}`, { headers: { Authorization: `Bearer ${service.operatorToken}` } });
  return (await found.json()).reference;
}

for (const [name, options, words] of [
  ["a desk", { locale: "en-GB", viewport: { width: 1100, height: 1000 } }, ["the list has 番号, 照合, 氏名, 区分", "Line 4 is skipped", "booked as ", "unclear: its booking has the status “<b>保留</b>”"]],
  ["a phone", { locale: "ja-JP", viewport: { width: 390, height: 844 } }, ["一覧の列: 番号, 照合, 氏名, 区分", "4 行目を読み取れません", "予約あり: ", "不明: 予約システムでの状態は「<b>保留</b>」"]],
]) {
  test(`at ${name}, the operator names the columns of a list, and sees what it says about each key`, async () => {
    const [booked, waiting] = [await lose(), await lose()];
    const { page, problems } = await signedIn(options);
    for (const reference of [booked, waiting]) await page.locator("#keys tbody tr", { hasText: reference }).locator("input").waitFor();
    const { booking_id: id } = await (await fetch(`${service.bookingUrl}/bookings/${booked}`)).json();
    const list = `番号,照合,氏名,区分\n${id},${booked},佐藤,成立\nBK-2,${waiting},鈴木,<b>保留</b>\nBK-3,,Sato, Hanako,成立\n`;
    const form = page.locator("#by-list");
    const preview = () => form.locator(".buttons button").click();
    for (const summary of await form.locator("summary").all()) await summary.click();
    await form.locator("[name=list]").setInputFiles({ name: "bookings.csv", mimeType: "text/csv", buffer: Buffer.from(list, "utf16le") });
    await form.locator("[name=reason]").fill("their list");
    await form.locator("[name=encoding]").fill("utf-16le");
    await preview();
    await page.locator("#checked", { hasText: words[0] }).waitFor();
    await page.locator("#no").click();
    for (const [field, value] of Object.entries({ reference_column: "照合", booking_id_column: "番号", status_column: "区分", confirmed_status: "成立" })) {
      await form.locator(`[name=${field}]`).fill(value);
    }
    await preview();
    const evidence = page.locator("#evidence");
    await evidence.locator(".skipped li", { hasText: words[1] }).waitFor();
    assert.deepEqual((await evidence.locator("dd").allTextContents()).slice(0, 5), ["bookings.csv", "their list", "照合", "番号", "区分"]);
    await evidence.locator("li", { hasText: booked }).getByText(words[2] + id).waitFor();
    await evidence.locator("li", { hasText: waiting }).getByText(words[3]).waitFor();
    await page.locator("#yes").click();
    await page.locator("#keys tbody tr", { hasText: booked }).waitFor({ state: "detached" });
    assert.equal(await page.locator("#keys tbody tr", { hasText: waiting }).count(), 1);
    assert.deepEqual(problems, []);
  });
}

test("what cannot be read is shown as unknown", async () => {
  const { page, problems } = await signedIn({ locale: "en-GB" });
  await page.locator("#states button", { hasText: "outcome unknown" }).click();
  await page.locator("#filter [name=account]").fill("nobody");
  await page.keyboard.press("Tab");
  await page.getByText("No key matches the filter").waitFor();
  await page.getByText("Database: works").waitFor();
  const needsDatabase = /\/(operator\/|health\/ready)/;
  const isUnknown = async (database) => {
    await page.locator("#health").getByText(`Database: ${database}`).waitFor();
    await page.locator("#none", { hasText: "could not be read" }).waitFor();
    assert.deepEqual(await page.locator("#states strong").allTextContents(), Array(4).fill("unknown"));
  };
  // The service answers so while its database is away.
  await page.route(needsDatabase, (route) => route.fulfill({ status: 503, json: { code: "storage-unavailable", detail: "away" } }));
  await isUnknown("cannot store requests");
  await page.reload();
  await isUnknown("cannot store requests");
  await page.route(/./, (route) => route.abort());
  await isUnknown("unknown");
  await page.getByText("Booking system: unknown").waitFor();
  await page.unrouteAll();
  await page.getByText("Database: works").waitFor();
  await page.locator("#message:empty").waitFor({ state: "attached" });
  assert.deepEqual(problems, []);
});

test("a page that was just opened knows the calls that failed before", async () => {
  await lose();
  const { page } = await signedIn({ locale: "en-GB" });
  assert.match(await page.locator("#health li", { hasText: "Booking system" }).textContent(), /\d+ of \d+ calls failed.*at most \d+ calls at once\d+ waiting, last wait \d+\.\d s/);
});

test("a key that a filter hides is no longer selected", async () => {
  const reference = await lose();
  const { page } = await signedIn({ locale: "en-GB" });
  await page.getByRole("checkbox", { name: reference }).check();
  await page.getByText("1 selected", { exact: true }).waitFor();
  await page.locator("#filter [name=older]").selectOption("86400");
  await page.locator("#keys").waitFor({ state: "hidden" });
  assert.equal(await page.locator("#many").isVisible(), false);
});

test("on a phone, nothing covers the heading of a key", async () => {
  const reference = await lose();
  const { page } = await signedIn({ locale: "en-GB", viewport: { width: 390, height: 600 } });
  await page.getByRole("button", { name: reference }).click();
  await page.locator("#name", { hasText: reference }).waitFor();
  const onTop = await page.evaluate(() => {
    const { left, top } = document.getElementById("name").getBoundingClientRect();
    return document.elementFromPoint(left + 5, top + 5).id;
  });
  assert.equal(onTop, "name");
});

test("on a phone, what needs a person is on the first screen, and each reason has its warning", async () => {
  await lose();
  const { page } = await signedIn({ locale: "en-GB", viewport: { width: 390, height: 600 } });
  const { y, height } = await page.locator("#attention a").first().boundingBox();
  assert.ok(y + height < 600, `${y}`);
  const unwarned = page.locator("form:has([name=reason]):not(:has([data-text=noNames]))");
  assert.deepEqual(await unwarned.evaluateAll((forms) => forms.map(({ id }) => id)), []);
});

test("a caller's token opens nothing", async () => {
  const { page } = await open({ locale: "en-GB" });
  await page.getByLabel("Operator token").fill(TOKEN);
  await page.keyboard.press("Enter");
  await page.getByText("needs a token with the role").waitFor();
});
