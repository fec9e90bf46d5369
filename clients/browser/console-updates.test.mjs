/** Late replies, updates and stray clicks leave the operator's work alone. */
import assert from "node:assert/strict";
import { after, before, test } from "node:test";

import { startBookingSystem } from "./booking-system.mjs";
import { launch } from "./chromium.mjs";
import { eventually, holdNext, startConsole } from "./console-fixture.mjs";

const BODY = { item_code: "ROOM-101", quantity: 1, reserved_by: "Hanako Yamada" };
const DESK = { locale: "en-GB", viewport: { width: 1280, height: 800 } };

let browser;
before(async () => {
    browser = await launch();
});
after(() => browser?.close());

/** Opens a console with two keys whose outcome is unknown. */
async function twoUnknownKeys(t) {
    const system = await startBookingSystem({ hasLookups: false });
    t.after(system.stop);
    const { service, send, get, open } = await startConsole(t, browser, system.settings);
    system.fault = "before";
    await Promise.all([1, 2].map(() => send("POST", "/reservations", BODY)));
    await eventually(async () => (await get("/operator/summary")).outcome_unknown === 2);
    const [a, b] = (await get("/operator/keys?state=outcome_unknown")).map((key) => key.reference);
    return { service, get, a, b, page: await open(DESK) };
}

const rowOf = (page, reference) => page.locator(`#keys tr[data-id="${reference}"]`);

async function openKey(page, reference) {
    await rowOf(page, reference).getByRole("button").click();
    await page.locator("#name:focus", { hasText: reference }).waitFor();
}

async function answerBooked(page, reference) {
    await openKey(page, reference);
    await page.fill("#settle [name=reason]", "checked");
    await page.fill("#settle [name=booking]", "BK-9");
    await page.click("#settle-yes");
}

const hold = (page, path, cause) => holdNext(page, `keys/${path}`, cause);

test("a late reply neither replaces a key that was opened later nor undoes Close", async (t) => {
    const { page, a, b } = await twoUnknownKeys(t);
    const clickA = () => rowOf(page, a).getByRole("button").click();
    for (const how of ["continue", "abort"]) {
        const end = await hold(page, a, clickA);
        await openKey(page, b);
        await end(how);
        assert.deepEqual(await page.locator("#name:visible").allTextContents(), [b]);
    }
    const end = await hold(page, a, clickA);
    await page.click("#close");
    await end("continue");
    assert.equal(await page.isVisible("#detail"), false);
});

test("a late preview or decision leaves the next key open", async (t) => {
    const { page, a, b } = await twoUnknownKeys(t);
    const answer = () => answerBooked(page, a);
    const endPreview = await hold(page, `${a}/resolve`, answer);
    await page.click("#no");
    await openKey(page, b);
    await endPreview("continue");
    assert.equal(await page.isVisible("#confirm"), false);

    await answer();
    await page.locator("#yes:enabled").waitFor();
    const endDecision = await hold(page, `${a}/resolve`, () => page.click("#yes"));
    await openKey(page, b);
    await endDecision("continue");
    await page.locator("#message.good", { hasText: a }).waitFor();
    assert.equal(await page.textContent("#name"), b);
});

test("a late error names its key, and a key that is still loading stays away from a question", async (t) => {
    const { page, a, b } = await twoUnknownKeys(t);
    await answerBooked(page, a);
    await page.locator("#yes:enabled").waitFor();
    const failDecision = await hold(page, `${a}/resolve`, () => page.click("#yes"));
    await openKey(page, b);
    await failDecision("abort");
    await page.locator("#message", { hasText: `${a}: ` }).waitFor();

    const endLoading = await hold(page, a, () => rowOf(page, a).getByRole("button").click());
    await page.click("#settle-no");
    await endLoading("continue");
    assert.equal(await page.textContent("#name"), b);
    assert.match(await page.textContent("#evidence"), new RegExp(b));

    // A link changes the page behind the modal.
    await page.evaluate((reference) => (location.hash = reference), a);
    await page.locator("#confirm").waitFor({ state: "detached" });
});

test("a failed poll of one key does not blank the next", async (t) => {
    const { page, a, b } = await twoUnknownKeys(t);
    await openKey(page, a);
    const end = await hold(page, a);
    await openKey(page, b);
    await end("abort");
    assert.equal(await page.isVisible("#settle"), true);
});

test("a key that a corrected order has replaced is not called expired", async (t) => {
    const { send, open } = await startConsole(t, browser);
    const order = { ...BODY, client_reference: "order-1" };
    await send("POST", "/reservations/ensure", { ...order, item_code: "SOLD-OUT" });
    const page = await open(DESK);
    await page.click("#latest button");
    await page.locator("#history", { hasText: "Result:" }).waitFor();
    await send("POST", "/reservations/ensure", order);
    await page.locator("#result .badge").waitFor({ state: "detached" });
    assert.match(await page.textContent("#facts"), /no longer stored/);
});

for (const [part, heading] of [["#settle", "name"], ["#many", "waiting"], ["#keys", "waiting"]]) {
    test(`an update that hides ${part} moves the focus to its heading`, async (t) => {
        const { service, page, a, b } = await twoUnknownKeys(t);
        await openKey(page, a);
        await page.check("#all");
        await page.locator(`${part} input`).first().focus();
        for (const reference of [a, b]) service.run("keys", "release", reference, "--force", "--reason", "checked");
        await page.locator(part).waitFor({ state: "hidden" });
        assert.equal(await page.evaluate(() => document.activeElement.id), heading);
    });
}

test("only opening another key clears the booking id, and selecting text opens none", async (t) => {
    const { page, a, b } = await twoUnknownKeys(t);
    const booking = page.locator("#settle [name=booking]");
    await openKey(page, a);
    await booking.fill("BK-9");
    await openKey(page, a);
    assert.equal(await booking.inputValue(), "BK-9");

    const item = rowOf(page, b).locator(".item strong");
    await item.dragTo(item, { sourcePosition: { x: 1, y: 8 }, targetPosition: { x: 40, y: 8 } });
    await page.waitForResponse("**/operator/summary");
    assert.match(await page.evaluate(() => `${getSelection()}`), /^RO/);
    assert.equal(await page.textContent("#name"), a);
    await openKey(page, b);
    assert.equal(await booking.inputValue(), "");
});

test("folding empty filters keeps the selection", async (t) => {
    const { page } = await twoUnknownKeys(t);
    await page.check("#all");
    await page.click("#toggle-tools");
    assert.equal(await page.isVisible("#tools"), false);
    assert.match(await page.textContent("#selected"), /^2 selected/);
});

test("a key that waits for approval shows its stale lease", async (t) => {
    const { page, get, a } = await twoUnknownKeys(t);
    const json = await get(`/operator/keys/${a}`);
    Object.assign(json.key, { state: "in_progress", waits_for_approval: true, stale_lease: true });
    await page.route(`**/operator/keys/${a}`, (route) => route.fulfill({ json }));
    await openKey(page, a);
    assert.equal(await page.textContent("#result .badge"), "stale lease");
    assert.match(await page.textContent("#facts"), /waits for approval · stale lease/);
});
