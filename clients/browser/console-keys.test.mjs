/** An operator reads keys in the console, and does what it says. */
import assert from "node:assert/strict";
import { after, before, test } from "node:test";

import { startBookingSystem } from "./booking-system.mjs";
import { launch } from "./chromium.mjs";
import { eventually, isPastWindow, SHORT_WINDOW, startConsole } from "./console-fixture.mjs";

const BODY = { item_code: "ROOM-101", quantity: 1, reserved_by: "Hanako Yamada" };
const PHONE = { locale: "ja-JP", colorScheme: "dark", viewport: { width: 375, height: 700 } };
const DESK = { locale: "en-GB", viewport: { width: 760, height: 900 } };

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

for (const [options, words] of [
    [DESK, {
        cancelled: "It was cancelled", active: "It is still active", changed: "It was changed", unchanged: "It is unchanged", mixed: "None of them took effect",
        cancelAgain: "Cancel the reservation again", changeAgain: "send the change again", counts: /Cancellations: 1 .* still active\nChanges: 1 .* unchanged/,
    }],
    [PHONE, {
        cancelled: "キャンセルされていた", active: "予約が残っている", changed: "変更されていた", unchanged: "変更されていない", mixed: "どれも反映されていない",
        cancelAgain: "もう一度キャンセル", changeAgain: "変更を送り直す", counts: /キャンセル 1 件: 予約が残って.*\n変更 1 件: 変更されていない/,
    }],
]) {
    test(`in ${options.locale}, an operator who reports what the booking system shows leaves both sides equal`, async (t) => {
        const { system, service, send, get, open } = await setUp(t, false);
        const requests = [];
        for (const fault of ["after", "before", "before"]) {
            for (const [method, body] of [["DELETE"], ["PATCH", { quantity: 3 }]]) {
                const { id } = await (await send("POST", "/reservations", { ...BODY, item_code: `ROOM-${requests.length}` })).json();
                requests.push({ id, method, fault, send: () => send(method, `/reservations/${id}`, body) });
            }
        }
        // The service repeats changes and cancellations, so these keys stay unknown only while its calls fail.
        const restart = async (settings) => (await service.kill(), service.start(settings));
        await restart({ ...SHORT_WINDOW, SCHEDULER: "off" });
        const bookingOf = ({ id }) => system.bookings.find(({ reference }) => reference === id);
        for (const request of requests) {
            system.fault = request.fault;
            await eventually(async () => (await (await request.send()).json()).code === "outcome-pending"
                && (request.fault === "before" || bookingOf(request)?.quantity !== 1));
        }
        const keys = await eventually(async () => {
            await service.runJob("release", SHORT_WINDOW);
            const unknown = await get("/operator/keys?state=outcome_unknown");
            return unknown.length === requests.length && unknown;
        });
        system.fault = undefined;
        const referenceOf = ({ id }) => keys.find((key) => key.reservation_id === id).reference;
        await eventually(() => keys.every(isPastWindow));

        const page = await open(options);
        for (const request of requests.slice(0, 4)) {
            await page.getByRole("button", { name: referenceOf(request) }).click();
            await page.locator("#name", { hasText: referenceOf(request) }).waitFor();
            assert.match(await page.locator("#settle [name=booking]").inputValue(), /^BK-/);
            let answer = bookingOf(request) ? words.active : words.cancelled;
            if (request.method === "PATCH") {
                // The column with the booking's value names the button.
                const [heads, values] = await Promise.all(["first", "last"].map((row) => page.locator(`#comparison tr:${row}-child > *`).allTextContents()));
                answer = heads[values.indexOf(`${bookingOf(request).quantity}`)];
                assert.equal(answer, request.fault === "after" ? words.changed : words.unchanged);
            }
            await page.locator("#settle [name=reason]").fill("seen there");
            await page.locator("#settle").getByRole("button", { name: answer }).click();
            await page.locator("#confirm", { hasText: await page.locator("#settle-question").textContent() }).locator("strong", { hasText: answer }).waitFor();
            await page.locator("#yes").click();
            const advice = await page.locator("#message.good").textContent();
            assert.equal(advice.includes(request.method === "PATCH" ? words.changeAgain : words.cancelAgain), request.fault === "before");
        }

        for (const [request, label] of [[requests[4], words.active], [requests[5], words.mixed]]) {
            await page.getByRole("checkbox", { name: referenceOf(request) }).check();
            assert.equal(await page.locator("#many-no").textContent(), label);
        }
        await page.locator("#many [name=reason]").fill("seen there");
        await page.locator("#many-no").click();
        await page.locator("#yes:enabled").waitFor();
        assert.match((await page.locator("#question p").allTextContents()).join("\n"), words.counts);
        await page.locator("#yes").click();
        await page.locator("#message", { hasText: words.cancelAgain }).filter({ hasText: words.changeAgain }).waitFor();

        await restart();
        for (const request of requests.slice(2)) assert.ok((await request.send()).ok);
        const expected = requests.filter(({ method }) => method === "PATCH").map(({ id }) => [id, 3]);
        const { items } = await get("/reservations?status=confirmed");
        assert.deepEqual(items.map(({ id, quantity }) => [id, quantity]).sort(), expected);
        assert.deepEqual(system.bookings.map(({ reference, quantity }) => [reference, quantity]), expected);
    });
}

test("the console alone shows the lease of a killed server, and the recovery", async (t) => {
    const { system, service, send, open } = await setUp(t, true, { SCHEDULER: "off", LEASE: "6s", BOOKING_TIMEOUT: "5m", ANSWER_WITHIN: "5m" });
    const page = await open(DESK);
    await page.getByText("No key is stored.").waitFor();
    await page.locator("#health").getByText("Release job: no success yet").waitFor();
    system.fault = "hang";
    const lost = assert.rejects(send("POST", "/reservations", BODY, "crash"));
    await eventually(() => system.bookings.length);
    await page.locator("#latest tr", { hasText: /in progress.*Lease ends in \d s/ }).getByRole("button").press("Enter");
    const expectSteps = (shown, steps) => eventually(async () => steps.test((await shown.locator("#history strong").allTextContents()).join("|")));
    await expectSteps(page, /^Key claimed\|Attempt 1 is running or was interrupted\|Lease ends in \d s$/);

    await service.kill();
    await lost;
    await service.start();
    await expectSteps(page, /^Key claimed\|Attempt 1 was interrupted\|Stale lease for \d+ s$/);
    await page.locator("#states li", { hasText: /^1stale lease/ }).waitFor();
    for (const table of ["#keys", "#latest"]) await page.locator(`${table} .badge`, { hasText: "stale lease" }).waitFor();
    await service.runJob("release");
    await expectSteps(page, /^Key claimed\|Attempt 1 was interrupted\|Attempt 2\|Booked: 201\|Key expires in 2[34] h$/);
    assert.match(await page.locator("#history").textContent(), /may have called.*Lookup in the booking system: found/);
    assert.equal(await page.locator("#history .bad time").count(), 0, "the time of a crash is not stored");
    await page.locator("#latest tr", { hasText: /booked.*2 attemptsPOST 201.*Key expires in/ }).waitFor();
    await page.locator("#health").getByText("Release job: last success").waitFor();

    const phone = await open(PHONE);
    // The README prints such a link, with the caller's key.
    await phone.goto(`${service.url}/console#crash`);
    await expectSteps(phone, /^キーを確保\|試行 1 が中断\|試行 2\|予約済み: 201\|期限まで/);
    await page.setViewportSize(PHONE.viewport);
    for (const narrow of [page, phone]) {
        const overflows = await narrow.locator("html, .card:has(#latest)").evaluateAll((all) => all.map((one) => one.scrollWidth - one.clientWidth));
        assert.deepEqual(overflows, [0, 0]);
    }
    assert.equal((await send("POST", "/reservations", BODY, "crash")).status, 201);
    assert.equal(system.bookings.length, 1);
});

test("the twenty latest keys are listed", async (t) => {
    const { send, open } = await setUp(t, true);
    const items = Array.from({ length: 21 }, (_, number) => `ROOM-${number}`);
    for (const item of items) await send("POST", "/reservations", { ...BODY, item_code: item });
    const page = await open(DESK);
    await page.locator("#latest").waitFor();
    assert.deepEqual(await page.locator("#latest .item strong").allTextContents(), items.slice(1).reverse());
});
