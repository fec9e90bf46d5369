/** The console shows nothing that belongs to an ended session, an earlier key or a finished request, and hides no failing webhook. */
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { createServer } from "node:http";
import { after, before, test } from "node:test";

import { startBookingSystem } from "./booking-system.mjs";
import { launch } from "./chromium.mjs";
import { eventually, expectNoViolations, holdNext, SHORT_WINDOW, startConsole } from "./console-fixture.mjs";

let browser;
before(async () => {
    browser = await launch();
});
after(() => browser?.close());

const GUEST = { item_code: "ROOM-101", quantity: 1, reserved_by: "Hanako Yamada" };
const PHONE = { viewport: { width: 375, height: 740 } };

for (const path of ["", "/reservations"]) {
    test(`a revoked token leaves no guest and no dialog in /console${path}`, async (t) => {
        const { service, send, open } = await startConsole(t, browser);
        const { id } = await (await send("POST", "/reservations", GUEST)).json();
        const page = await open({}, `${path}#${id}`);
        await page.locator("#facts, #name").getByText(GUEST.reserved_by).waitFor();
        if (path) await page.getByRole("button", { name: "Cancel…" }).click();
        service.run("token", "revoke", createHash("sha256").update(service.operatorToken).digest("hex").slice(0, 8));
        await page.locator("#message:visible", { hasText: "no longer valid" }).waitFor();
        assert.equal(await page.locator("dialog").count(), 0);
        assert.ok(!(await page.content()).includes(GUEST.reserved_by));
        await page.context().setOffline(true);
        await page.locator("#login input").fill("any text");
        await page.keyboard.press("Enter");
        await page.getByText("The server does not answer").waitFor();
        assert.ok(!(await page.content()).includes(GUEST.reserved_by));
    });
}

const erase = (service) => service.run("person", "erase", "--reserved-by", GUEST.reserved_by, "--reason", "asked");

async function expectCleared(page) {
    await page.locator("#message:visible", { hasText: "A guest on this page was erased" }).waitFor();
    const typed = await page.evaluate(() => JSON.stringify([document.querySelector("#search input").value, globalThis.history.state]));
    assert.doesNotMatch(await page.content() + typed, /Hanako/);
}

test("an erased guest leaves every page that nobody touches, and another guest's page stays", async (t) => {
    const { service, send, open } = await startConsole(t, browser);
    const { id } = await (await send("POST", "/reservations", GUEST)).json();
    const refused = (await (await send("POST", "/reservations", { ...GUEST, item_code: "SOLD-OUT" })).json()).instance.split("/").pop();
    await send("POST", "/reservations", { ...GUEST, reserved_by: "Taro Sato" });
    const search = async (text, link = "") => {
        const page = await open({}, `/reservations${link}`);
        await page.locator("#search input:focus, #name:focus").waitFor();
        await page.locator("#search input").fill(text);
        await page.keyboard.press("Enter");
        await page.locator("#list-title", { hasText: /\d match/ }).waitFor();
        return page;
    };
    const [latest, matches, request, other] = [await open({}, "/reservations"), await search("Hanako"), await search(refused), await search("Taro")];
    const [dialog, key] = [await open({}, `/reservations#${id}`), await open({}, `#${id}`)];
    await dialog.getByRole("button", { name: "Cancel…" }).click();
    await key.locator("#facts").getByText(GUEST.reserved_by).waitFor();
    erase(service);
    for (const page of [latest, matches, request, dialog]) await expectCleared(page);
    await key.locator("#facts").getByText("(erased)").waitFor();
    assert.doesNotMatch(await key.content(), /Hanako/);

    await dialog.locator("#name", { hasText: "(erased)" }).waitFor();
    for (const page of [other, dialog]) await page.evaluate(() => (globalThis.isSamePage = true));
    await Promise.all([other, dialog].map(async (page) => {
        for (let n = 0; n < 2; n += 1) await page.waitForResponse("**/operator/erased");
        assert.ok(await page.evaluate(() => globalThis.isSamePage));
    }));
    assert.equal(await other.inputValue("#search input"), "Taro");
});

test("Back does not bring an erased guest's address into the search field again", async (t) => {
    const { service, send, open } = await startConsole(t, browser);
    const searches = ["Taro", "hanako@example.com", "Jiro"];
    await send("POST", "/reservations", { ...GUEST, contact: { email: searches[1] } });
    for (const name of ["Taro Sato", "Jiro Sato"]) await send("POST", "/reservations", { ...GUEST, reserved_by: name });
    const page = await open({}, "/reservations");
    await page.locator("#search input:focus").waitFor();
    for (const text of searches) {
        await page.fill("#search input", text);
        await page.keyboard.press("Enter");
        await page.locator("#name:focus", { hasText: text.slice(0, 4) }).waitFor();
    }
    erase(service);
    // Each search has one entry for its list, and one for its only match.
    for (const [text, title] of [["Jiro", /match/], ["", /Arrivals/], ["", /Arrivals/], ["Taro", /match/]]) {
        await page.goBack();
        await page.waitForFunction((wanted) => globalThis.history.state.view.text === wanted, text);
        await page.locator("#list-title", { hasText: title }).waitFor();
        assert.equal(await page.inputValue("#search input"), text);
    }
});

test("an erased guest leaves the dialog about a key that a colleague has settled", async (t) => {
    const system = await startBookingSystem({ hasLookups: false });
    t.after(system.stop);
    const { service, send, open, get } = await startConsole(t, browser, system.settings);
    system.fault = "after";
    await send("POST", "/reservations", GUEST);
    const { reference } = await eventually(async () => (await get("/operator/keys?state=outcome_unknown"))[0]);
    const page = await open({}, `#${reference}`);
    await page.fill("#settle [name=reason]", "checked");
    await page.click("#settle-no");
    await page.locator("dialog").getByText(GUEST.reserved_by).waitFor();
    service.run("keys", "resolve", reference, "--booking-id", "BK-1", "--force", "--reason", "seen");
    erase(service);
    await expectCleared(page);
});

/** Sends a request as the page does. The result says whether the page still has a token after the reply. */
const askInPage = (page, ...request) => page.evaluate(async ([path, body]) => {
    const { ask, hasToken } = await import("/console/session.js");
    await ask(path, body).catch(() => {});
    return hasToken();
}, request).catch(() => false);

test("a session that ends during an action does not deny its effect", async (t) => {
    const { open } = await startConsole(t, browser);
    const page = await open();
    await page.getByText("None is stuck.").waitFor();
    await holdNext(page, "settle", () => void askInPage(page, "settle", { keys: [] }));
    await page.route("**/operator/summary", (route) => route.fulfill({ status: 401, json: { retry: "corrected" } }), { times: 1 });
    await page.locator("#message:visible", { hasText: "check whether your last action has taken effect" }).waitFor();
});

test("a late refusal does not end the session that has begun since", async (t) => {
    const { service } = await startConsole(t, browser);
    const page = await browser.newPage();
    t.after(() => page.close());
    await page.goto(`${service.url}/console`);
    let keepsToken;
    const refuse = await holdNext(page, "keys/late", () => void (keepsToken = askInPage(page, "keys/late")));
    await page.locator("#login input").fill(service.operatorToken);
    await page.keyboard.press("Enter");
    await page.getByText("None is stuck.").waitFor();
    await refuse();
    assert.equal(await keepsToken, true);
});

test("a gateway's 403 does not end the session", async (t) => {
    const { open } = await startConsole(t, browser);
    const page = await open();
    await page.route("**/operator/summary", (route) => route.fulfill({ status: 403, body: "<p>Blocked" }), { times: 1 });
    await page.getByText("(403)").waitFor();
    assert.ok((await page.waitForResponse("**/operator/summary")).ok());
});

test("a disabled and a paused webhook say so, also on a phone, and the first screen counts their events", async (t) => {
    const receiver = createServer((request, response) => response.writeHead(Number(request.url.slice(1)), { "Retry-After": "600" }).end());
    await new Promise((resolve) => receiver.listen(0, "127.0.0.1", resolve));
    t.after(() => (receiver.closeAllConnections(), receiver.close()));
    const { service, send, open } = await startConsole(t, browser);
    for (const status of [410, 429]) {
        service.run("webhook", "create", "--account", "acme", `http://127.0.0.1:${receiver.address().port}/${status}`);
    }
    await send("POST", "/reservations", { ...GUEST, client_reference: "order-1041" });
    const page = await open(PHONE);
    await page.getByText("Nothing needs a person").waitFor();
    await page.locator("#webhooks summary").click();
    const rowWith = (text) => page.locator("#deliveries tr", { hasText: text });
    assert.match(await rowWith(/disabled.*410.*webhook enable 1/).innerText(), /order-1041\s+1 · acme/);
    assert.match(await rowWith(/paused for \d+ min.*webhook enable 2/).innerText(), /order-1041\s+2 · acme/);
    await expectNoViolations(page);
    await page.locator("#webhooks summary").click();

    // An event is late after a minute.
    await page.locator("#person").getByText("not delivered after a minute: 2").waitFor({ timeout: 120_000 });
    assert.ok(!await page.getByText("Nothing needs a person").isVisible());
    await page.getByRole("button", { name: "Show the deliveries" }).click();
    await rowWith("webhook enable 1").waitFor();
});

test("a key gets neither the reason of the last one nor another guest's id, and its timeline is in Japanese", async (t) => {
    const system = await startBookingSystem({ hasLookups: false });
    t.after(system.stop);
    const { send, open, get } = await startConsole(t, browser, { ...system.settings, ...SHORT_WINDOW });
    system.fault = "after";
    for (let n = 0; n < 2; n += 1) await send("POST", "/reservations", GUEST);
    const [one, other] = await eventually(() => get("/operator/keys?state=outcome_unknown").then((keys) => keys.length === 2 && keys));
    const page = await open({ locale: "ja-JP" }, `#${one.reference}`);
    const settle = async (id) => {
        await page.locator("#settle [name=reason]").fill("電話で確認");
        await page.locator("#settle [name=booking]").fill(id);
        await page.click("#settle-yes");
    };
    await settle("BK-1");
    await page.click("#yes");
    assert.match(await page.locator("#history li", { hasText: "電話で確認" }).textContent(), /予約ありとして登録、ID BK-1: 電話で確認/);
    await page.getByRole("button", { name: other.reference }).click();
    await page.locator("#name", { hasText: other.reference }).waitFor();
    assert.equal(await page.locator("#settle [name=reason]").inputValue(), "");
    await settle("＃ｂｋ－０１");
    const refusal = page.locator("dialog .refusal", { hasText: one.reference });
    assert.match(await refusal.textContent(), /2 つのキーを取り違えた場合/);
    await refusal.getByRole("link").click();
    await page.locator("#facts .copied", { hasText: one.reference }).waitFor();
});

test("the message about a cancellation under way ends with it", async (t) => {
    const system = await startBookingSystem({ hasLookups: true });
    t.after(system.stop);
    const { send, open } = await startConsole(t, browser, { ...system.settings, ...SHORT_WINDOW });
    const { id } = await (await send("POST", "/reservations", GUEST)).json();
    const page = await open({}, `/reservations#${id}`);
    await page.getByRole("button", { name: "Cancel…" }).click();
    await page.getByLabel("Reason, for the audit").fill("called");
    system.fault = "before";
    await page.click("#yes");
    await page.locator("#message", { hasText: "The service keeps trying" }).waitFor();
    system.fault = undefined;
    await page.locator("#status", { hasText: "cancelled" }).waitFor();
    assert.equal(await page.textContent("#message"), "The reservation is cancelled.");
});
