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

    await page.fill("#settle [name=reason]", "checked");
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

test("the reason for one selection does not go to the next", async (t) => {
    const { page, a, b } = await twoUnknownKeys(t);
    await rowOf(page, a).getByRole("checkbox").check();
    await page.fill("#many [name=reason]", "checked");
    await rowOf(page, a).getByRole("checkbox").uncheck();
    await rowOf(page, b).getByRole("checkbox").check();
    assert.equal(await page.inputValue("#many [name=reason]"), "");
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

/** A gateway answers 502 to the operator API, until the result is called. */
async function breakGateway(page) {
    let isBroken = true;
    await page.route("**/operator/**", (route) => (isBroken ? route.fulfill({ status: 502, body: "Bad Gateway" }) : route.fallback()));
    for (const [part, hasText] of [["#none", "could not be read"], ["#message", "(502)"]]) await page.locator(part, { hasText }).waitFor();
    return async () => {
        isBroken = false;
        // A poll draws its message last, and on a busy machine the polls overlap.
        for (let polls = 0; polls < 3; polls += 1) await page.waitForResponse((response) => response.ok() && response.url().includes("state=in_progress"));
        await page.locator("#none").waitFor({ state: "hidden" });
    };
}

test("a failed poll keeps the ticks, the text and the focus, and disables the buttons", async (t) => {
    const { service, get, page, a } = await twoUnknownKeys(t);
    const attemptOfA = async () => (await get(`/operator/keys/${a}`)).key.attempt;
    await openKey(page, a);
    await rowOf(page, a).getByRole("checkbox").check();
    const seen = await attemptOfA();
    for (const form of ["#many", "#settle"]) await page.fill(`${form} [name=reason]`, "checked");
    await page.fill("#settle [name=booking]", "BK-12");
    const repair = await breakGateway(page);
    await page.keyboard.type("34");
    assert.equal(await page.inputValue("#settle [name=booking]"), "BK-1234");
    await page.getByText("The key could not be read.").waitFor();
    assert.equal(await page.locator("#keys tbody :checked").count(), 1);
    for (const button of await page.locator("#many button, #settle button").all()) assert.equal(await button.isDisabled(), true);
    for (const part of ["#settle-yes", "#many [name=reason]", "#many-no"]) await page.press(part, "Enter");
    assert.equal(await page.isVisible("#confirm"), false);

    // Parking begins a new attempt.
    service.run("keys", "park");
    assert.ok(await attemptOfA() > seen);
    await repair();
    await page.locator("#message:empty").waitFor({ state: "attached" });
    assert.equal(await page.isEnabled("#settle-yes"), true);
    const [request] = await Promise.all([page.waitForRequest("**/settle"), page.keyboard.press("Enter")]);
    assert.deepEqual(request.postDataJSON().keys, [{ reference: a, attempt: seen, not_booked: true }]);
});

test("a filter that cannot be read shows no rows of the filter before", async (t) => {
    const { page } = await twoUnknownKeys(t);
    await page.focus("#filter [name=state]:visible");
    await breakGateway(page);
    await page.selectOption("#filter [name=state]", "released");
    await page.locator("#keys").waitFor({ state: "hidden" });
});

test("the error of a decision outlasts the polls", async (t) => {
    const { page, a } = await twoUnknownKeys(t);
    await answerBooked(page, a);
    await page.locator("#yes:enabled").waitFor();
    const repair = await breakGateway(page);
    await Promise.all([page.waitForResponse("**/resolve"), page.click("#yes")]);
    await page.waitForResponse("**/operator/summary");
    await repair();
    assert.match(await page.textContent("#message"), /\(502\).*may have taken effect/);
    await page.click("#settle-yes");
    await page.click("#yes");
    await page.locator("#message.good").waitFor();
});

test("a gateway's JSON error warns that the decision may have taken effect", async (t) => {
    const { page, a } = await twoUnknownKeys(t);
    await answerBooked(page, a);
    await page.locator("#yes:enabled").waitFor();
    await page.route("**/resolve", (route) => route.fulfill({ status: 504, json: { detail: "Upstream timeout." } }));
    await page.click("#yes");
    assert.match(await page.locator("#message", { hasText: "Upstream timeout." }).textContent(), /may have taken effect/);
});

async function searchKey(page, name) {
    await page.fill("#search input", name);
    await page.press("#search input", "Enter");
}

test("a gateway's 404 is an outage, and does not deny the key", async (t) => {
    const { page, a } = await twoUnknownKeys(t);
    // The search appears only after the first good reading.
    await rowOf(page, a).waitFor();
    let gateway;
    await page.route("**/operator/**", (route) => (gateway ? route.fulfill({ status: 404, ...gateway }) : route.fallback()));
    for (gateway of [{ body: "<h1>Not Found</h1>" }, { json: { code: "not-found", detail: "Not Found" } }]) {
        await Promise.all([page.waitForResponse(`**/keys/${a}`), searchKey(page, a)]);
        const message = await page.waitForFunction(() => document.getElementById("message").textContent);
        assert.match(await message.jsonValue(), /^The server does not answer/);
        gateway = undefined;
        await page.locator("#message:empty").waitFor({ state: "attached" });
    }
    await answerBooked(page, a);
    await page.route("**/resolve", (route) => route.fulfill({ status: 404, body: "no route" }));
    await page.click("#yes");
    await page.locator("#message", { hasText: /\(404\).*may have taken effect/ }).waitFor();
});

test("the service's own 404 says that there is no such key, also after a poll", async (t) => {
    const { page } = await twoUnknownKeys(t);
    await searchKey(page, "never-sent");
    await page.locator("#message", { hasText: "There is no such key" }).waitFor();
    for (let polls = 0; polls < 2; polls += 1) await page.waitForResponse("**/operator/summary");
    assert.match(await page.textContent("#message"), /There is no such key/);
});

// Chromium restores a form after Back, as Firefox does after a reload.
test("the browser restores no filter that would hide keys", async (t) => {
    const { page, service, a } = await twoUnknownKeys(t);
    await page.fill("#filter [name=account]", "nobody");
    await page.selectOption("#filter [name=state]", "released");
    await page.getByText("No key matches the filter.").waitFor();
    await page.goto(`${service.url}/console/reservations`);
    await page.goBack();
    await page.locator("#latest").waitFor();
    for (const name of ["account", "state"]) assert.equal(await page.inputValue(`#filter [name=${name}]`), "");
    await rowOf(page, a).waitFor();
});

test("Back closes the open key, and Forward opens it again", async (t) => {
    const { page, service, a, b } = await twoUnknownKeys(t);
    await page.check("#all");
    for (const reference of [a, b]) await openKey(page, reference);
    await page.goBack();
    assert.equal(page.url(), `${service.url}/console`);
    await page.locator("#detail").waitFor({ state: "hidden" });
    assert.equal(await page.textContent("#selected"), "2 selected");
    await page.goForward();
    await page.locator("#name:focus", { hasText: b }).waitFor();
});

test("after Close, Back leaves the page, and Close never does", async (t) => {
    const { page, service, a } = await twoUnknownKeys(t);
    for (const open of [() => openKey(page, a), () => page.goto(`${service.url}/console#${a}`)]) {
        await open();
        await page.click("#close");
        await page.waitForURL(`${service.url}/console`);
        await page.goBack();
        assert.equal(page.url(), "about:blank");
    }
});

test("Close does not scroll back to where the key was opened", async (t) => {
    const { page, service, a } = await twoUnknownKeys(t);
    await page.evaluate(() => { document.body.style.paddingTop = "3000px"; scrollTo(0, 0); });
    await rowOf(page, a).evaluate((row) => row.click());
    await page.click("#close");
    await page.waitForURL(`${service.url}/console`);
    await page.waitForResponse("**/operator/summary");
    assert.ok(await page.evaluate(() => scrollY) > 0);
});

test("the error of a key that was opened during an outage ends with the outage", async (t) => {
    const { page, a } = await twoUnknownKeys(t);
    await rowOf(page, a).waitFor();
    const repair = await breakGateway(page);
    await Promise.all([page.waitForResponse(`**/keys/${a}`), rowOf(page, a).getByRole("button").click()]);
    await repair();
    await page.locator("#message:empty").waitFor({ state: "attached" });
});
