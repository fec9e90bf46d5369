/** The desk sees, and can cancel, the orders that a shop has handed over during an outage. */
import assert from "node:assert/strict";
import { DatabaseSync } from "node:sqlite";
import { after, before, test } from "node:test";

import { startBookingSystem } from "./booking-system.mjs";
import { launch } from "./chromium.mjs";
import { eventually, expectNoViolations, isPastWindow, SHORT_WINDOW, startConsole } from "./console-fixture.mjs";

let browser;
before(async () => {
    browser = await launch();
});
after(() => browser?.close());

const JAPANESE = { locale: "ja-JP" };
/** @param {string} number */
const order = (number) => ({ item_code: "ROOM-101", quantity: 1, reserved_by: "Hanako Yamada", client_reference: number });

/** @type {(t: import("node:test").TestContext, settings?: object, system?: { hasLookups: boolean }) => Promise<any>} */
async function startDesk(t, settings = {}, { hasLookups } = { hasLookups: true }) {
    const system = await startBookingSystem({ hasLookups });
    t.after(system.stop);
    const desk = await startConsole(t, browser, { ...system.settings, ...settings });
    /** @type {(number: string, limit?: string) => Promise<string>} */
    const handOver = (number, limit = "") => eventually(async () => {
        const response = await desk.send("POST", "/reservations/ensure", order(number), undefined, { Prefer: `respond-async${limit}` });
        return response.ok && (await response.json()).id;
    });
    return { ...desk, system, handOver };
}

/**
 * Stands in for the time that a test cannot wait.
 * @type {(service: { databaseFile: string }, values: string) => void}
 */
function updateKeys(service, values) {
    using database = new DatabaseSync(service.databaseFile, { timeout: 60_000 });
    database.exec(`UPDATE idempotency_key SET ${values}`);
}

/** @type {(page: import("playwright-core").Page, warning: string) => Promise<void>} */
async function cancel(page, warning) {
    await page.getByRole("button", { name: "Cancel…" }).click();
    await page.locator("dialog").getByText(warning).waitFor();
    assert.equal(await page.getByLabel("Cancel here only").count(), 0);
    await page.getByLabel("Reason, for the audit").fill("called");
    await page.click("#yes");
}

for (const [outage, english, japanese] of [
    ["down", /Last failure: no connection/, "直近の失敗: 予約システムに接続できません。"],
    [401, /Last failure: status 401/, "直近の失敗: 予約システムが認証情報を受け付けません（ステータス 401）。"],
]) {
    test(`the desk sees why an order waits, and cancels it: ${outage}`, async (t) => {
        const { system, handOver, open, send, get } = await startDesk(t);
        await system.setOutage(outage);
        const id = await handOver("order-1");
        const [page, translated] = [await open({}, `/reservations#${id}`), await open(JAPANESE, `/reservations#${id}`)];
        const waits = /not booked yet\. It has waited for the booking system since .*\d{4}.*, and is given up on .*\d{4}/;
        await page.locator("#notice", { hasText: waits }).filter({ hasText: english }).waitFor();
        await translated.locator("#notice", { hasText: japanese }).waitFor();
        const other = await handOver("order-2");
        await cancel(page, "closes the order permanently");
        await page.locator("#status", { hasText: "cancelled in time" }).waitFor();
        await page.locator("#message", { hasText: "The reservation is cancelled." }).waitFor();
        assert.doesNotMatch(await page.innerText("#detail"), /was refused|shop asked/);
        await translated.locator("#notice", { hasText: "実行される前にキャンセルされました" }).waitFor();
        assert.doesNotMatch(await translated.innerText("#notice"), /[a-z]/);

        await system.setOutage();
        await eventually(async () => (await get(`/reservations/${other}`)).status === "confirmed");
        assert.equal((await send("POST", "/reservations/ensure", order("order-1"))).status, 422);
        assert.deepEqual(system.bookings.map(({ reference }) => reference), [other]);
    });
}

test("the desk closes an order whose call hangs, and the page follows it to its end", async (t) => {
    const { system, handOver, open, get } = await startDesk(t, SHORT_WINDOW);
    await system.setOutage("hang");
    const id = await handOver("order-1");
    await eventually(async () => (await get(`/operator/keys/${id}`)).key.state === "outcome_unknown");
    const page = await open({}, `/reservations#${id}`);
    await page.locator("#notice", { hasText: "We do not know yet" }).waitFor();
    await cancel(page, "closes the order permanently");
    await page.locator("#notice", { hasText: "The order is closed" }).waitFor();
    await system.setOutage();
    await page.locator("#status", { hasText: "cancelled in time" }).waitFor({ timeout: 120_000 });
    assert.deepEqual(system.bookings, []);
});

test("a waiting change does not hide Cancel", async (t) => {
    const { system, send, open, get } = await startDesk(t, { SCHEDULER: "off" });
    const { id } = await (await send("POST", "/reservations", order("order-1"))).json();
    await system.setOutage(401);
    await send("PATCH", `/reservations/${id}`, { quantity: 2 }, undefined, { Prefer: "respond-async" });
    await eventually(async () => (await get("/operator/keys?state=in_progress"))[0].accepted?.last_failure);
    await system.setOutage();
    const page = await open({}, `/reservations#${id}`);
    await page.locator("#notice", { hasText: "A change has waited for the booking system" }).waitFor();
    await cancel(page, "The waiting change is withdrawn");
    await page.locator("#status", { hasText: "cancelled" }).waitFor();
    await page.locator("#history").getByText("A change was withdrawn").waitFor();
    assert.deepEqual(system.bookings, []);
});

test("an order that was given up says when and why, and open pages notice its booking", async (t) => {
    const { system, service, handOver, open, get } = await startDesk(t);
    await system.setOutage(401);
    const id = await handOver("order-1");
    await eventually(async () => (await get(`/operator/keys/${id}`)).key.accepted.last_failure);
    updateKeys(service, "created_at_ms = created_at_ms - 86400000, accepted_at_ms = accepted_at_ms - 86400000");
    await eventually(async () => (await get(`/reservations/${id}`)).reason === "deadline");
    const [page, search] = [await open({}, `/reservations#${id}`), await open({}, "/reservations")];
    await page.locator("#notice", { hasText: /given up, because it was not booked by its deadline, .*\d{4}.*Last failure: status 401/ }).waitFor();
    await search.locator("#search input:focus").fill("Hanako");
    await search.keyboard.press("Enter");
    await search.click("#close");
    await search.locator("#found .badge", { hasText: "given up" }).waitFor();

    await system.setOutage();
    await handOver("order-1");
    await page.locator("#status", { hasText: "confirmed" }).waitFor();
    await search.locator("#found .badge", { hasText: "confirmed" }).waitFor();
    // A search may scan every reservation, so the page must not repeat it without a change.
    await search.waitForResponse("**/operator/erased");
    search.on("request", (request) => assert.doesNotMatch(request.url(), /operator\/search/));
    await search.waitForResponse("**/operator/erased");
});

test("waiting requests have one state, their entry links to them, and a timeline counts equal attempts", async (t) => {
    const { system, service, handOver, open, get } = await startDesk(t, { SCHEDULER: "off" });
    await system.setOutage(401);
    const ids = [];
    for (let n = 0; n < 6; n += 1) ids.push(await handOver(`order-${n}`));
    await eventually(async () => (await get("/operator/keys")).every((key) => key.accepted?.last_failure));
    // They are due, and have failed for long enough to need a person.
    updateKeys(service, "unsent_failed_at_ms = unsent_failed_at_ms - 600000, lease_until_ms = created_at_ms");

    const page = await open();
    await page.getByRole("button", { name: "Accepted requests that wait for the booking system: 6." }).click();
    assert.equal(await page.inputValue("#filter [name=state]"), "waits_for_system");
    await page.waitForResponse(/only_accepted=true/);
    await page.locator("#keys .badge").nth(5).waitFor();
    assert.deepEqual(await page.locator("#keys .badge").allTextContents(), Array(6).fill("waits for the booking system"));
    assert.match(await page.textContent("#states"), /0in progress.*6waits for the booking system.*0stale lease/);
    await expectNoViolations(page);
    const translated = await open(JAPANESE);
    await translated.locator("#attention", { hasText: "認証情報を受け付けません（ステータス 401）" }).waitFor();

    // The pauses between 100 real attempts would take minutes. The 50th is another.
    await page.route(`**/operator/keys/${ids[0]}`, async (route) => {
        const detail = await (await route.fetch()).json();
        const attempts = Array.from({ length: 100 }, (_, n) => n + 1);
        const history = attempts.flatMap((attempt) => detail.history.map((entry) => ({ ...entry, attempt, ...(attempt === 50 && { status: 403 }) })));
        await route.fulfill({ json: { ...detail, history } }).catch(() => {});
    });
    await page.getByRole("button", { name: ids[0] }).click();
    await page.locator("#history", { hasText: "Attempt 100" }).waitFor();
    const titles = (await page.locator("#history strong").allTextContents()).join("|");
    assert.match(titles, /^Key claimed\|Attempt 1\|Attempt 2\|Attempt 3\|46 more [^|]*\|Attempt 50\|47 more [^|]*\|Attempt 98\|Attempt 99\|Attempt 100\|Waits for the booking system\|Is given up in/);
    await page.unrouteAll({ behavior: "ignoreErrors" });
});

test("the dialogs say that “not booked” gives a handed-over order up", async (t) => {
    const { system, handOver, open, get } = await startDesk(t, SHORT_WINDOW, { hasLookups: false });
    system.fault = "before";
    const id = await handOver("order-1");
    await eventually(async () => (await get("/operator/keys?state=outcome_unknown")).some(isPastWindow));
    const page = await open({}, `#${id}`);
    await page.getByRole("checkbox", { name: id }).check();
    await page.fill("#many [name=reason]", "checked");
    await page.click("#many-no");
    await page.locator("dialog").getByText("This gives up 1 that a shop has handed over").waitFor();
    await page.click("#no");
    await page.fill("#settle [name=reason]", "checked");
    await page.click("#settle-no");
    await page.locator("dialog").getByText("This gives the request up").waitFor();
    await page.click("#yes");
    await page.locator("#result", { hasText: "released" }).waitFor();
    await page.click("#to-reservation");
    await page.locator("#notice", { hasText: "This was given up, and no booking is known" }).waitFor();
    assert.equal((await get(`/reservations/${id}`)).reason, undefined);
});
