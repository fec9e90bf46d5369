/** The page for keys as a new user sees it: empty, healthy and in an outage. */
import assert from "node:assert/strict";
import { execSync } from "node:child_process";
import { after, before, test } from "node:test";

import { startBookingSystem } from "./booking-system.mjs";
import { launch } from "./chromium.mjs";
import { eventually, expectNoViolations, startConsole } from "./console-fixture.mjs";
import { TOKEN } from "./service.mjs";

const BODY = { item_code: "ROOM-101", quantity: 1, reserved_by: "Hanako Yamada" };
const DESK = { locale: "en-GB", viewport: { width: 1280, height: 800 } };
const PHONE = { locale: "en-GB", viewport: { width: 375, height: 667 } };
/** Each size in both languages and in both colour schemes. */
const SCREENS = [DESK, { ...DESK, locale: "ja-JP", colorScheme: "dark" }, { ...PHONE, colorScheme: "dark" }, { ...PHONE, locale: "ja-JP" }];

let browser;
before(async () => {
    browser = await launch();
});
after(() => browser?.close());

/** Counts the elements that are wholly inside the window. */
const countInSight = (locator) => locator.evaluateAll((all) => all.filter((one) => {
    const { top, right, bottom, height } = one.getBoundingClientRect();
    return height > 0 && top >= 0 && bottom <= innerHeight && right <= innerWidth;
}).length);

/** axe-core finds nothing, only the page scrolls, and no card cuts off its content. */
async function expectAccessible(page) {
    await expectNoViolations(page);
    const overflowing = await page.locator("html, main *").evaluateAll((all) => all.filter((one) => {
        const scrolls = /auto|scroll/.test(getComputedStyle(one).overflowY) && one.scrollHeight > one.clientHeight;
        return scrolls || (one.matches("html, .card, td.result") && one.scrollWidth > one.clientWidth);
    }).map((one) => one.cloneNode().outerHTML));
    assert.deepEqual(overflowing, []);
}

/** Opens the key of this row, and returns its timeline once the call log has the end of an attempt. */
async function timelineOf(page, hasText) {
    const button = page.locator("#latest tr", { hasText }).getByRole("button");
    await button.click();
    await page.locator("#name", { hasText: await button.getAttribute("title") }).waitFor();
    return page.locator("#history", { hasText: "Result:" }).textContent();
}

test("an empty console has a command that books once", async (t) => {
    const { open, get } = await startConsole(t, browser);
    const page = await open(DESK);
    const command = await page.locator("#first-command:visible").textContent();
    // The charts know nothing about the time before the page opened.
    await page.getByText("this process, while this page is open").waitFor();
    await page.getByText("None seen by this page").nth(3).waitFor();
    assert.match(await page.textContent("#states"), /0final check due/);
    await expectAccessible(page);
    await page.setViewportSize({ width: 1000, height: 800 });
    const tops = await page.locator(".plot").evaluateAll((plots) => plots.map((plot) => plot.getBoundingClientRect().top));
    assert.deepEqual(tops, Array(4).fill(tops[0]));

    execSync(`${command} && ${command}`, { env: { ...process.env, TOKEN }, stdio: "ignore" });
    await page.locator("#latest .badge", { hasText: "booked" }).waitFor();
    assert.equal((await get("/reservations")).items.length, 1);
    await page.getByText("Only a hash of the caller's key is stored").waitFor();
    assert.equal(await page.locator("#first-booking").isVisible(), false);

    await page.getByRole("button", { name: "Filter" }).click();
    await page.locator("#filter [name=state]").selectOption("released");
    await page.getByText("No key matches the filter.").waitFor();
    await page.getByRole("button", { name: "Filter" }).click();
    await page.getByText("None is stuck.").waitFor();

    // The keys have expired, but the service is not new.
    await page.route(/newest_first/, (route) => route.fulfill({ json: [] }));
    for (let readings = 0; readings < 2; readings += 1) await page.waitForResponse(/reservations\?limit/);
    assert.equal(await page.locator("#first-booking").isVisible(), false);
});

test("the first screen has eight keys at a desk and two on a phone", async (t) => {
    const system = await startBookingSystem({ hasLookups: true });
    t.after(system.stop);
    const { send, open } = await startConsole(t, browser, system.settings);
    for (let n = 0; n < 20; n += 1) await send("POST", "/reservations", { ...BODY, client_reference: `order-${n}` });
    for (const screen of SCREENS) {
        const page = await open(screen);
        for (const part of ["#latest", "#none", "#attention-note", "#health li"]) await page.locator(part).first().waitFor();
        const rows = await countInSight(page.locator("#latest tr:has(.badge:visible):has(.item strong:visible):has(time:visible)"));
        t.diagnostic(`${screen.viewport.width} px, ${screen.locale}: ${rows} keys`);
        assert.ok(rows >= (screen.viewport === DESK.viewport ? 8 : 2), `${rows} keys`);
        await expectAccessible(page);

        await page.locator("#latest button").last().press("Enter");
        await page.locator("#name:focus").waitFor();
        assert.equal(await countInSight(page.locator("#result")), 1);
        await expectAccessible(page);
        await page.locator("#close").click();
        assert.equal(await countInSight(page.locator("#latest tr:last-child :focus")), 1);
        await page.close();
    }
});

test("a key shows the result of its request, the reason, and what a retry gets", async (t) => {
    const { service, send, get, open } = await startConsole(t, browser);
    const { id } = await (await send("POST", "/reservations", { ...BODY, item_code: "SLOW-1", client_reference: "<b>plain</b>" })).json();
    await send("PATCH", `/reservations/${id}`, { quantity: 2 });
    await send("DELETE", `/reservations/${id}`);
    await send("POST", "/reservations/ensure", { ...BODY, client_reference: "order-1" });
    await send("POST", "/reservations/ensure", { ...BODY, item_code: "SOLD-OUT", reserved_by: "Late Guest", client_reference: "order-2" });
    const page = await open(DESK);
    await page.clock.setFixedTime(Date.now() + 7 * 86_400_000); // only the database's clock counts
    await page.locator("#latest").waitFor();
    assert.deepEqual(await page.locator("#latest .badge").allTextContents(), ["booking refused", "booked", "cancelled", "changed", "booked"]);

    const plain = await timelineOf(page, /<b>plain<\/b>POST/);
    assert.match(plain, /Key claimed.*Result: response stored.*Every retry.*expires in 2[34] h.*From its expiry/);
    const end = (await get(`/operator/keys/${id}`)).history.find(({ what }) => what === "attempt");
    // After a slow commit, the call keeps an entry of its own.
    assert.match(plain, end.status ? /Call to the booking system: done · 201Result/ : /Call to book: done · 201 · \d+ msResult/);
    const start = await page.locator("#history li", { hasText: "Attempt 1" }).locator("time").getAttribute("datetime");
    assert.ok(Date.parse(start) <= Date.parse(end.at) - end.duration_ms, start);
    assert.doesNotMatch(await timelineOf(page, "cancelled"), /counts as new/);
    assert.match(await timelineOf(page, "order-1"), /never books again(?!.*counts as new)/);
    assert.match(await timelineOf(page, "Sold out"), /Sold out: The item is sold out.*or the order is corrected/);
    await expectAccessible(page);

    await page.getByRole("link", { name: "Show the reservation" }).click();
    await page.locator("#name", { hasText: "Late Guest" }).waitFor();
    await page.getByRole("link", { name: "Show the key" }).click();
    await page.locator("#result", { hasText: "booking refused" }).waitFor();
    service.run("person", "erase", "--reserved-by", "Late Guest", "--reason", "asked");
    for (const part of ["#result", "#latest"]) await page.locator(part, { hasText: "erased" }).waitFor();
    assert.doesNotMatch(await page.locator("main").textContent(), /Late Guest|sold out/i);
});

test("a refusal of any shape shows its words as text, until the guest is erased", async (t) => {
    const system = await startBookingSystem({ hasLookups: true });
    t.after(system.stop);
    const { service, send, open } = await startConsole(t, browser, system.settings);
    Object.assign(system, { fault: 400, errorBody: { starts_at: ["This field may not be <b>null</b>."] } });
    assert.equal((await send("POST", "/reservations", BODY)).status, 422);
    const page = await open(DESK);
    assert.match(await timelineOf(page, "booking refused"), /starts_at: This field may not be <b>null<\/b>\./);
    service.run("person", "erase", "--reserved-by", BODY.reserved_by, "--reason", "asked");
    await page.locator("#result", { hasText: "erased" }).waitFor();
    assert.doesNotMatch(await page.locator("main").textContent(), /may not be/);
});

test("in an outage, what needs a person is on top, and an update keeps the focus and the selection", async (t) => {
    const system = await startBookingSystem({ hasLookups: false });
    t.after(system.stop);
    const { service, send, get, open } = await startConsole(t, browser, { ...system.settings, BOOKING_CONCURRENCY: "250", BOOKING_TIMEOUT: "5m", ANSWER_WITHIN: "5m" });
    system.fault = "hang";
    const lost = Promise.allSettled(Array.from({ length: 200 }, (_, n) => send("POST", "/reservations", { ...BODY, item_code: `ROOM-${n}` })));
    await eventually(() => system.bookings.length === 200);
    system.stop();
    await eventually(async () => (await get("/operator/summary")).outcome_unknown === 200);
    await lost;
    for (const screen of [SCREENS[1], PHONE]) {
        const page = await open(screen);
        for (const part of ["#keys", "#attention"]) await page.locator(part).waitFor();
        assert.ok(await countInSight(page.locator("#attention li")) > 0);
        await page.locator("#all").check();
        await expectAccessible(page);
        await page.getByRole("button", { name: /^(Show the first 50; there are more|最初の 50 件を表示)/ }).click();
        assert.equal(await page.locator("#attention li").count(), 50);
        await page.close();
    }

    const page = await open(DESK);
    const { items } = await get("/operator/attention");
    await page.route("**/attention", (route) => route.fulfill({ json: { items: items.slice(0, 5), more: false } }));
    await page.getByRole("button", { name: "Show 2 more" }).waitFor();
    const [leaving, staying] = await get("/operator/keys?limit=2");
    for (const { reference } of [leaving, staying]) await page.getByRole("checkbox", { name: reference }).check();
    assert.equal(await countInSight(page.locator("#many-no")), 1);
    // Parking begins a new attempt.
    service.run("keys", "park");
    service.run("keys", "release", leaving.reference, "--force", "--reason", "checked");
    await page.getByText("1 selected").waitFor();
    assert.equal(await page.locator(":focus:checked").getAttribute("aria-label"), staying.reference);
    await page.locator("#many [name=reason]").fill("checked");
    const [request] = await Promise.all([page.waitForRequest("**/settle"), page.locator("#many-no").click()]);
    assert.deepEqual(request.postDataJSON().keys, [{ reference: staying.reference, attempt: staying.attempt, not_booked: true }]);
    assert.ok((await get(`/operator/keys/${staying.reference}`)).key.attempt > staying.attempt);
});

test("the picture of the README", { skip: !process.env.SCREENSHOTS }, async (t) => {
    const { service, send, get, open } = await startConsole(t, browser, { LEASE: "4s", BOOKING_TIMEOUT: "1m", ANSWER_WITHIN: "1m" });
    let number = 1040;
    const book = async (item) => (await send("POST", "/reservations", { ...BODY, item_code: item, client_reference: `order-${number += 1}` })).json();
    for (const item of ["ROOM-305", "TOUR-KYOTO", "ROOM-101", "TABLE-4", "ROOM-204", "BIKE-12"]) await book(item);
    const lost = assert.rejects(book("TIMEOUT"));
    await eventually(async () => (await (await fetch(`${service.bookingUrl}/bookings`)).text()).includes("TIMEOUT"));
    await service.kill();
    await lost;
    await service.start({ LEASE: "30s" });
    await eventually(async () => (await get("/operator/keys?state=in_progress")).length === 0);
    const [tour, room] = [await book("TOUR-NARA"), await book("ROOM-102")];
    await send("DELETE", `/reservations/${tour.id}`);
    await book("SOLD-OUT");
    await send("PATCH", `/reservations/${room.id}`, { quantity: 2 });
    const page = await open({ ...DESK, deviceScaleFactor: 2 });
    book("SLOW-20").catch(() => {});
    await timelineOf(page, "TIMEOUT");
    for (const part of ["#states .busy", "#latest .in_progress"]) await page.locator(part).waitFor();
    await page.mouse.move(0, 0);
    for (const colorScheme of ["light", "dark"]) {
        await page.emulateMedia({ colorScheme });
        await page.screenshot({ path: `${process.env.SCREENSHOTS}/keys-${colorScheme}.png`, clip: { x: 0, y: 0, width: 1280, height: 612 } });
    }
});
