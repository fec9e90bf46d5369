/** A decision hits exactly what its modal shows, whichever reply is late. */
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";

import { startBookingSystem } from "./booking-system.mjs";
import { launch } from "./chromium.mjs";
import { eventually, expectNoViolations, holdNext, isPastWindow, SHORT_WINDOW, startConsole } from "./console-fixture.mjs";

const BODY = { item_code: "ROOM-101", quantity: 1, reserved_by: "Hanako Yamada" };
const DESK = { locale: "en-GB", viewport: { width: 1280, height: 800 } };
const PHONE = { locale: "ja-JP", colorScheme: "dark", viewport: { width: 375, height: 667 } };

let browser;
before(async () => {
    browser = await launch();
});
after(() => browser?.close());

async function setUp(t, hasLookups, settings) {
    const system = await startBookingSystem({ hasLookups });
    t.after(system.stop);
    return { system, ...await startConsole(t, browser, { ...system.settings, ...settings }) };
}

/** The key of A is "1042", which is also the order number of B. Both may be released. */
async function twoUnknownKeys(t) {
    const desk = await setUp(t, false, SHORT_WINDOW);
    const { system, send, get } = desk;
    system.fault = "before";
    await send("POST", "/reservations", { ...BODY, item_code: "ROOM-A" }, "1042");
    await send("POST", "/reservations", { ...BODY, item_code: "ROOM-B", client_reference: "1042" });
    const keys = await eventually(async () => {
        const unknown = await get("/operator/keys?state=outcome_unknown");
        return unknown.length === 2 && unknown.every(isPastWindow) && unknown;
    });
    const [a, b] = keys.map(({ reference }) => reference);
    const states = () => Promise.all([a, b].map(async (reference) => (await get(`/operator/keys/${reference}`)).key.state));
    return { ...desk, a, b, states };
}

async function openKey(page, reference) {
    await page.locator(`#keys tr[data-id="${reference}"]`).getByRole("button").click();
    await page.locator("#name:focus", { hasText: reference }).waitFor();
    await page.fill("#settle [name=reason]", "checked");
}

async function selectAll(page) {
    await page.locator("#keys tbody input").nth(1).waitFor();
    await page.check("#all");
    await page.fill("#many [name=reason]", "checked");
}

async function expectChecking(page) {
    assert.deepEqual(await page.locator("#confirm:modal #checked").allTextContents(), ["Checking…"]);
    assert.equal(await page.isDisabled("#yes"), true);
}

const listed = (page) => page.locator("#evidence code").allTextContents();

/** Unlike `locator.click`, it does not wait until nothing covers the element. */
async function clickAt(page, selector, clickCount = 1) {
    const { x, y, width, height } = await page.locator(selector).boundingBox();
    await page.mouse.move(x + width / 2, y + height / 2);
    await page.mouse.down({ clickCount });
    await page.mouse.up({ clickCount });
}

test("a key that is unticked after the click is not released", async (t) => {
    const { open, a, b, states } = await twoUnknownKeys(t);
    const page = await open(DESK);
    await selectAll(page);
    const endFirst = await holdNext(page, "settle", () => page.click("#many-no"));
    await expectChecking(page);
    assert.deepEqual(await listed(page), [a, b]);
    assert.match(await page.textContent("#evidence"), /ROOM-A.*ROOM-B · 1042.*checked/);
    await clickAt(page, `[aria-label="${b}"]`);
    assert.equal(await page.textContent("#selected"), "2 selected");

    await page.keyboard.press("Escape");
    await page.getByRole("checkbox", { name: b }).uncheck();
    const endSecond = await holdNext(page, "settle", () => page.click("#many-no"));
    await endFirst();
    await expectChecking(page);
    await endSecond();
    assert.deepEqual(await listed(page), [a]);

    // The selection of the next decision outlasts the result of this one.
    const endDecision = await holdNext(page, "settle", () => page.getByRole("button", { name: "Release as not booked (1)" }).click());
    assert.equal(await page.textContent("#message"), "Sending…");
    await page.getByRole("checkbox", { name: b }).check();
    await endDecision();
    await page.getByText("Done: 1 changed, 0 left").waitFor();
    assert.deepEqual(await states(), ["released", "outcome_unknown"]);
    assert.equal(await page.getByRole("checkbox", { name: b }).isChecked(), true);
});

test("a key that the preview leaves is not sent, although the server would now take it", async (t) => {
    const { open, a, b, states } = await twoUnknownKeys(t);
    const page = await open(DESK);
    await selectAll(page);
    const json = [{ reference: a, state: "released" }, { reference: b, left: "wait", cause: { code: "may_still_arrive", value: "1" } }];
    await page.route("**/operator/settle", (route) => route.fulfill({ json }), { times: 1 });
    await page.click("#many-no");
    await page.locator("#evidence li", { hasText: b }).getByText("stays as it is").waitFor();
    await page.click("#yes");
    await page.getByText("Done: 1 changed, 1 left").waitFor();
    assert.deepEqual(await states(), ["released", "outcome_unknown"]);
});

test("only the corrected booking id is sent, whichever preview returns first or fails", async (t) => {
    const { open, get, a } = await twoUnknownKeys(t);
    const page = await open(DESK);
    await openKey(page, a);
    const answer = async (id) => {
        await page.fill("#settle [name=booking]", id);
        const end = await holdNext(page, `keys/${a}/resolve`, () => page.click("#settle-yes"));
        await expectChecking(page);
        return end;
    };
    const dropped = [];
    for (const id of ["BK-1", "BK-2", "BK-3"]) {
        dropped.push(await answer(id));
        await page.click("#no");
    }
    const endLast = await answer("BK-9");
    await dropped[0]();
    await dropped[1]("abort");
    await expectChecking(page);
    await endLast();
    await dropped[2]();
    assert.deepEqual((await page.textContent("#confirm")).match(/BK-\d/g), ["BK-9", "BK-9"]);
    await page.getByRole("button", { name: "Record as booked" }).click();
    await page.locator("#message.good").waitFor();
    assert.equal((await get(`/operator/keys/${a}`)).booking_id, "BK-9");
});

test("only the replacement of a list counts, whichever reply about the first is late", async (t) => {
    const { open, a, b, states } = await twoUnknownKeys(t);
    const page = await open(DESK);
    await page.click("#by-list > details > summary");
    await page.fill("#by-list [name=reason]", "their list");
    const preview = async (name, reference) => {
        const buffer = Buffer.from(`reference,booking_id\n${reference},BK-${name}\n`);
        await page.setInputFiles("#by-list [name=list]", { name, mimeType: "text/csv", buffer });
        await page.click("#by-list .buttons button");
    };
    for (const path of ["lists/preview?*", "settle/preview?*", "settle"]) {
        if (await page.isVisible("#confirm")) await page.click("#no");
        const end = await holdNext(page, path, () => preview("wrong", a));
        await expectChecking(page);
        assert.match(await page.textContent("#evidence"), /wrong/);
        await page.click("#no");
        await preview("right", b);
        await page.locator("#yes:enabled").waitFor();
        await end();
        assert.doesNotMatch(await page.textContent("body"), /BK-wrong/);
    }
    await page.getByRole("button", { name: "Settle as the list says (1)" }).click();
    await page.getByText("Done: 1 changed").waitFor();
    assert.deepEqual(await states(), ["outcome_unknown", "completed"]);
});

test("Enter in a field chooses no answer, and the second half of a double click hits nothing", async (t) => {
    const { open, a, b, states } = await twoUnknownKeys(t);
    const page = await open(DESK);
    await openKey(page, a);
    await page.fill("#settle [name=booking]", "BK-9");
    const posts = [];
    page.on("request", (request) => request.method() === "POST" && posts.push(request.postDataJSON()));
    for (const name of ["booking", "reason"]) await page.press(`#settle [name=${name}]`, "Enter");
    await page.waitForResponse("**/operator/summary");
    assert.deepEqual([posts, await page.isVisible("#confirm")], [[], false]);

    await page.press("#settle-yes", "Enter");
    await page.locator("#yes:enabled").waitFor();
    await page.keyboard.press("Enter");
    assert.equal(await page.locator("#settle-yes:focus").count(), 1, "a second Enter only leaves the modal");

    await page.click("#settle-yes");
    await page.locator("#yes:enabled").waitFor();
    for (const button of ["#yes", "#no"]) await clickAt(page, button, 2);
    assert.equal(await page.isVisible("#confirm"), true);
    const end = await holdNext(page, `keys/${a}/resolve`, () => page.click("#yes"));
    await clickAt(page, `[aria-label="${b}"]`, 2);
    assert.equal(await page.isVisible("#many"), false);
    await end();
    await page.locator("#message.good").waitFor();
    assert.deepEqual(posts.map(({ dry_run }) => dry_run), [true, true, false]);
    assert.deepEqual(await states(), ["completed", "outcome_unknown"]);
});

test("a search that fits two unknown outcomes settles neither, and a reference settles one", async (t) => {
    const { open, a, b, states } = await twoUnknownKeys(t);
    let page;
    for (const [screen, words] of [[PHONE, "結果不明のリクエストが複数あります"], [DESK, "Several requests with an unknown outcome"]]) {
        page = await open(screen);
        await page.fill("#search input", "1042");
        await page.keyboard.press("Enter");
        await page.fill("#settle [name=reason]", "checked");
        await page.click("#settle-no");
        await page.locator("#checked", { hasText: `${a}, ${b}` }).getByText(words).waitFor();
        assert.equal(await page.isDisabled("#yes"), true);
        await expectNoViolations(page);
        await page.click("#no");
        await page.locator("#message", { hasText: `${a}, ${b}` }).waitFor();
    }
    await openKey(page, b);
    await page.click("#settle-no");
    await page.click("#yes");
    // Without lookups, no check follows.
    await page.locator("#message.good", { hasText: "The key is now: released. " }).waitFor();
    assert.doesNotMatch(await page.locator("main").innerText(), /final check due|looked up once more/);
    assert.deepEqual(await states(), ["outcome_unknown", "released"]);
});

test("spaces count if they belong to an order number, and not around a pasted name", async (t) => {
    const { send, open } = await setUp(t, true);
    const book = async (client_reference, key) => (await (await send("POST", "/reservations", { ...BODY, client_reference }, key)).json()).id;
    const [plain, spaced, other] = [await book("17", "key-a"), await book("17 ", "key-b"), await book("18", "key-c")];
    const page = await open(DESK);
    const search = async (text) => (await page.fill("#search input", text), page.keyboard.press("Enter"));
    for (const [text, id] of [["17 ", spaced], ["17", plain], [` ${other} `, other], [" key-b\t", spaced], ["\u3000BK-1 ", plain], [" 18 ", other]]) {
        await Promise.all([page.waitForResponse(`**/operator/keys/${encodeURIComponent(text)}`), search(text)]);
        await page.locator("#name:focus", { hasText: id }).waitFor();
    }
    await search(" rsv_secret");
    assert.equal(await page.inputValue("#search input"), "", "a token is not searched for");

    // This search ignores outer spaces, so it lists both orders and opens neither.
    await page.goto(`${page.url().split("#")[0]}/reservations`);
    await page.locator("#search input:focus").waitFor();
    await search("17 ");
    await page.getByText("2 matches").waitFor();
    assert.equal(new URL(page.url()).hash, "");
    for (const [text, id] of [[` ${spaced} `, spaced], ["\u3000BK-1\t", plain], [" 18 ", other]]) {
        await search(text);
        await page.locator("#facts:visible", { hasText: id }).waitFor();
    }
});

test("both pages say how to settle a change that always fails", async (t) => {
    const { system, service, send, get, open } = await setUp(t, true, { ...SHORT_WINDOW, SCHEDULER: "off" });
    const { id } = await (await send("POST", "/reservations", BODY)).json();
    system.fault = "before";
    await send("PATCH", `/reservations/${id}`, { quantity: 2, note: "🎂" });
    const key = await eventually(async () => {
        await service.runJob("release");
        return (await get("/operator/keys?state=outcome_unknown"))[0];
    });
    const page = await open(DESK, `/reservations#${id}`);
    await page.locator("#name:focus").waitFor();
    assert.match(await page.textContent("#notice"), /blocks every cancellation.*If the change always fails.*record the result/);
    assert.doesNotMatch(await page.textContent("#notice"), /by itself/);
    await page.click("#language");
    assert.match(await page.textContent("#notice"), /キャンセルできません.*毎回失敗する場合/);
    await page.click("#language");

    await page.click("#notice a");
    await page.locator("#name:focus", { hasText: key.reference }).waitFor();
    const partly = /only a part took effect, record it as changed.*200.*did not save/;
    assert.match(await page.textContent("#settle"), partly);
    await page.fill("#settle [name=reason]", "checked");
    await eventually(() => isPastWindow(key));
    await page.click("#settle-no");
    assert.match(await page.textContent("#confirm"), partly);
    await page.click("#yes");
    assert.match(await page.textContent("#message.good"), /first correct a value that always fails/);
    system.fault = undefined;
    // On a busy machine, its three calls may outlast ANSWER_WITHIN.
    await eventually(async () => (await send("DELETE", `/reservations/${id}`)).status === 204);
});

test("the lookup of a reported booking shows only the warning", async (t) => {
    const { system, send, get, open } = await setUp(t, false, { BOOKING_LOOKUP: "true", BOOKING_TIMEOUT: "4s", ANSWER_WITHIN: "4s" });
    system.fault = "unreadable";
    await send("POST", "/reservations", BODY);
    const { reference } = await eventually(async () => (await get("/operator/keys?state=outcome_unknown"))[0]);
    const page = await open(DESK);
    await openKey(page, reference);
    await page.click("#ask");
    const message = await page.locator("#message", { hasText: "may have reported a booking" }).textContent();
    assert.doesNotMatch(message, /says|not booked/);
});

test("the lookup, the preview and the result warn of a key that was parked before a move", async (t) => {
    const { service, get, open, a, states } = await twoUnknownKeys(t);
    await service.kill();
    service.run("keys", "park", "--reason", "move");
    const moved = await startBookingSystem({ hasLookups: true });
    t.after(moved.stop);
    await service.start(moved.settings);
    // Parking starts the wait again.
    await eventually(async () => (await get("/operator/keys?state=outcome_unknown")).every(isPastWindow));
    const [english, japanese] = ["only the old booking system knows", "移行前の予約システムでしか分かりません"];

    const desk = await open(DESK);
    await openKey(desk, a);
    await desk.click("#ask");
    await desk.locator("#message", { hasText: english }).waitFor();
    await desk.click("#settle-no");
    await desk.locator("#checked", { hasText: english }).waitFor();
    await expectNoViolations(desk);
    await desk.click("#yes");
    await desk.locator("#message", { hasText: "The key is now" }).filter({ hasText: english }).waitFor();

    const phone = await open(PHONE);
    await phone.check("#keys tbody input");
    await phone.fill("#many [name=reason]", "checked");
    await phone.click("#many-no");
    await phone.locator("#checked", { hasText: japanese }).waitFor();
    await expectNoViolations(phone);
    await phone.click("#yes");
    await phone.locator("#message", { hasText: japanese }).waitFor();
    assert.ok((await states()).every((state) => state === "released"));
});

test("Dismiss takes only the entry that was clicked", async (t) => {
    const { system, send, get, open } = await setUp(t, true, { SCHEDULER: "off", RETRY_ACCEPTED_FOR: "0s" });
    const order = { client_reference: "order-1" };
    const { id } = await (await send("POST", "/reservations", { ...BODY, ...order })).json();
    const kinds = async () => (await get("/operator/attention")).items.map(({ kind }) => kind);
    system.fault = 401;
    await send("PATCH", `/reservations/${id}`, { quantity: 2 }, undefined, { Prefer: "respond-async" });
    await eventually(async () => (await kinds()).length === 1);
    system.fault = 409;
    await send("POST", "/reservations/cancel", order);
    const page = await open(DESK);
    const click = (hasText) => page.locator("#attention li", { hasText }).getByRole("button").click();

    assert.deepEqual(await kinds(), ["not_cancelled", "broken_promise"]);

    const end = await holdNext(page, `reservations/${id}/dismiss`, () => click("was given up"));
    await page.fill("#confirm [name=reason]", "told the shop");
    await page.keyboard.press("Enter");
    await expectChecking(page);
    await end();
    assert.match(await page.textContent("#evidence"), /ROOM-101.*order-1.*was given up/);
    await expectNoViolations(page);
    await page.click("#yes");
    await page.getByText("It is off the list.").waitFor();
    assert.deepEqual(await kinds(), ["not_cancelled"]);
});

test("the findings of the refresh job are listed in both languages, and a person dismisses one", async (t) => {
    const { system, send, get, open } = await setUp(t, true, { REFRESH_SCHEDULE: "* * * * * *" });
    for (const order of ["moved", "<b>gone</b>"]) await send("POST", "/reservations", { ...BODY, client_reference: order });
    const kinds = async () => (await get("/operator/attention")).items.map(({ kind }) => kind).sort();
    await eventually(async () => (await get("/health/ready")).jobs.some(({ job }) => job === "refresh-reservations"));
    Object.assign(system.bookings[0], { item_code: "ROOM-202", quantity: 2 });
    await eventually(async () => (await kinds()).length === 1);
    system.bookings.pop();
    await eventually(async () => (await kinds()).length === 2);

    const phone = await open(PHONE);
    await phone.locator("#attention li", { hasText: /moved.*異なる項目: 数量, 商品/ }).waitFor();
    await phone.getByText("照会ジョブ").first().waitFor();
    const page = await open(DESK);
    await page.locator("#attention li", { hasText: /<b>gone<\/b>.*was not found/ }).waitFor();
    await page.locator("#attention li", { hasText: /moved.*differs in: quantity, item/ }).getByRole("button").click();
    await page.fill("#confirm [name=reason]", "told the shop");
    await page.locator("#confirm", { hasText: "the shop is not told" }).waitFor();
    await expectNoViolations(page);
    await page.click("#yes");
    await page.getByText("It is off the list.").waitFor();
    assert.deepEqual(await kinds(), ["booking_not_found"]);
});

test("the accepted requests that wait have one entry, which nobody can dismiss", async (t) => {
    const { open } = await setUp(t, true);
    const cause = { code: "requests_waiting", value: "status <b>401</b>" };
    const entry = { kind: "requests_waiting", since: "2027-01-05T10:00:00Z", account: "", reservation_id: "", count: 38, text: "", cause };
    for (const [device, words] of [[DESK, /wait for the booking system: 38\..*status <b>401<\/b>.*2027/], [PHONE, /38 件.*status <b>401<\/b>/]]) {
        const page = await open(device);
        await page.route("**/operator/attention", (route) => route.fulfill({ json: { items: [entry], more: false } }));
        await page.reload();
        assert.match(await page.textContent("#attention li"), words);
        assert.equal(await page.locator("#attention li").locator("a, button:not(.to-waiting)").count(), 0);
        await expectNoViolations(page);
    }
});

/** Opens the page for reservations with two of them in its list, and the first one open. */
async function twoReservations(t, more) {
    const desk = await setUp(t, true);
    const ids = [];
    for (const reserved_by of ["Guest A", "Guest B"]) ids.push((await (await desk.send("POST", "/reservations", { ...BODY, ...more, reserved_by })).json()).id);
    const page = await desk.open(DESK, `/reservations#${ids[0]}`);
    await page.locator("#name:focus").waitFor();
    return { ...desk, page, a: ids[0] };
}

test("a cancellation refreshes its row, also if the operator has opened the next guest", async (t) => {
    const { page, a } = await twoReservations(t);
    await page.click("#cancel");
    await page.fill("#confirm [name=reason]", "called");
    await page.locator("#yes:enabled").waitFor();
    const end = await holdNext(page, `reservations/${a}/cancel`, () => page.click("#yes"));
    await page.getByRole("button", { name: "Guest B" }).click();
    await page.locator("#name:focus", { hasText: "Guest B" }).waitFor();
    await end();
    await page.locator("#found tr", { hasText: "Guest A" }).getByText("cancelled").waitFor();
    assert.equal(await page.textContent("#message"), "Guest A: The reservation is cancelled.");
    assert.deepEqual([await page.textContent("#status"), await page.isEnabled("#cancel")], ["confirmed", true]);
});

test("the preview of a cancellation does not count for one here only", async (t) => {
    const { page, a } = await twoReservations(t);
    const endFirst = await holdNext(page, `reservations/${a}/cancel`, () => page.click("#cancel"));
    await expectChecking(page);
    await expectNoViolations(page);
    const endSecond = await holdNext(page, `reservations/${a}/cancel`, () => page.getByLabel("Cancel here only").check());
    await endFirst();
    await expectChecking(page);
    await endSecond();
    await page.locator("#checked", { hasText: "still has this booking" }).waitFor();
    assert.equal(await page.isDisabled("#yes"), true);
    await page.getByLabel("Cancel here only").uncheck();
    await page.locator("#yes:enabled", { hasText: "Cancel the reservation" }).waitFor();

    // *Back* changes the page behind the modal.
    await page.evaluate(() => (location.hash = ""));
    await page.locator("#confirm").waitFor({ state: "detached" });
});

test("values that have changed again are shown before they are taken over", async (t) => {
    const { system, page, get, a } = await twoReservations(t);
    system.bookings[0].quantity = 5;
    await page.click("#ask");
    await page.getByText("Quantity: 1 → 5").waitFor();
    system.bookings[0].quantity = 7;
    const end = await holdNext(page, `reservations/${a}/refresh`, () => page.click("#answer button"));
    await expectChecking(page);
    await end();
    await page.locator("#evidence", { hasText: "Quantity: 1 → 7" }).waitFor();
    await page.click("#yes");
    await page.locator("#message.good").waitFor();
    assert.equal((await get(`/reservations/${a}`)).quantity, 7);
});

test("values that change between the preview and the confirmation are named in a warning", async (t) => {
    const { system, page, a } = await twoReservations(t, { starts_at: "2099-01-01T08:00:00Z" });
    const follow = async (previewed, meanwhile) => {
        Object.assign(system.bookings[0], previewed);
        await page.click("#ask");
        await page.click("#answer button");
        await page.locator("#yes:enabled").waitFor();
        await meanwhile?.();
        await page.click("#yes");
        const message = page.locator("#message:not(.busy)");
        return [await message.textContent(), await message.getAttribute("class")];
    };
    const warning = "Warning: the booking changed again after the preview, so other values were stored. Quantity: 9";
    assert.deepEqual(await follow({ quantity: 2 }, () => (system.bookings[0].quantity = 9)), [warning, ""]);
    const times = { starts_at: "2099-01-01T09:00:00.123456+09:00" };
    assert.deepEqual(await follow(times), ["The reservation now has the values of the booking system.", "good"]);
    const unread = await follow({ quantity: 3 }, () => page.route(`**/operator/reservations/${a}`, (route) => route.abort()));
    assert.equal(unread[1], "", "values that could not be compared are no success");
});

test("a late reading does not replace the values of a newer one", async (t) => {
    const { system, page, a } = await twoReservations(t);
    system.bookings[0].quantity = 5;
    await page.click("#ask");
    await page.locator("#answer button").waitFor();
    let deliver;
    await page.route(`**/operator/reservations/${a}`, async (route) => {
        if (deliver) return route.fallback();
        const response = await route.fetch();
        deliver = () => route.fulfill({ response });
    });
    await page.click("#answer button");
    await eventually(() => deliver);
    await page.click("#yes");
    await page.locator("#facts", { hasText: "Quantity5" }).waitFor();
    await Promise.all([page.waitForEvent("requestfinished", (request) => request.url().endsWith(a)), deliver()]);
    await sleep(300);
    assert.match(await page.textContent("#facts"), /Quantity5/);
});

test("the updates of an open outcome go on after a poll that fails", async (t) => {
    const { system, service, send, get, open } = await setUp(t, false);
    system.fault = "before";
    await send("POST", "/reservations", BODY);
    const { reference } = await eventually(async () => (await get("/operator/keys?state=outcome_unknown"))[0]);
    const page = await open(DESK, "/reservations");
    await page.locator("#search input:focus").waitFor();
    await page.clock.install();
    await page.evaluate((id) => (location.hash = id), reference);
    await page.locator("#status", { hasText: "outcome open" }).waitFor();

    const poll = () => holdNext(page, `reservations/${reference}`, () => page.clock.runFor(5000));
    await (await poll())("abort");
    await page.getByText("The server does not answer.").waitFor();
    service.run("keys", "resolve", reference, "--booking-id", "BK-9", "--force", "--reason", "seen");
    await (await poll())();
    await page.locator("#status:visible", { hasText: "confirmed" }).waitFor();
    await page.locator("#found tr", { hasText: "Hanako" }).getByText("confirmed").waitFor();
    assert.equal(await page.textContent("#message"), "");
});
