/** The console names the true cause of a mistake in a list, a time or a link, and its results are readable. */
import assert from "node:assert/strict";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, test } from "node:test";

import { startBookingSystem } from "./booking-system.mjs";
import { launch } from "./chromium.mjs";
import { eventually, startConsole } from "./console-fixture.mjs";
import { freePort } from "./service.mjs";

let browser;
before(async () => {
    browser = await launch();
});
after(() => browser?.close());

const GUEST = { item_code: "ROOM-101", quantity: 1, reserved_by: "Hanako Yamada" };
const DESK = { locale: "en-GB", viewport: { width: 1280, height: 800 } };

test("a list that is too large or has changed says so, and its result counts the keys of each sentence", async (t) => {
    const system = await startBookingSystem({ hasLookups: false });
    t.after(system.stop);
    const { send, open, get } = await startConsole(t, browser, system.settings);
    const { id: owner } = await (await send("POST", "/reservations", GUEST)).json();
    system.fault = "after";
    for (let n = 0; n < 3; n += 1) await send("POST", "/reservations", GUEST);
    const keys = await eventually(() => get("/operator/keys?state=outcome_unknown").then((all) => all.length === 3 && all));
    const folder = await mkdtemp(join(tmpdir(), "list."));
    t.after(() => rm(folder, { recursive: true }));
    const file = join(folder, "list.csv");
    const page = await open(DESK);
    await page.getByText("Settle by the booking system's list").click();
    await page.fill("#by-list [name=reason]", "list");
    const choose = () => page.setInputFiles("#by-list [name=list]", file);
    const preview = () => page.getByRole("button", { name: "Preview" }).click();
    async function refusal() {
        await preview();
        const text = await page.textContent("dialog .refusal");
        await page.click("#no");
        return text;
    }

    await writeFile(file, "x".repeat(8 * 1024 * 1024 + 1));
    await choose();
    assert.match(await refusal(), /too large.*reservation-ctl keys settle --bookings/);
    await writeFile(file, "reference,booking_id\n");
    await choose();
    // Chromium notes the file's time in the background, and would miss a change before that.
    await page.$eval("#by-list [name=list]", (input) => input.files[0].text());
    await writeFile(file, `reference,booking_id\n${["BK-2", "BK-3", "bk-01"].map((id, at) => `${keys[at].reference},${id}\n`).join("")}`);
    assert.match(await refusal(), /The file has changed.*Choose it again/);

    await choose();
    await preview();
    assert.ok((await page.getAttribute("dialog .verdicts a", "href")).endsWith(`/console/reservations#${owner}`));
    await page.click("#yes");
    const result = await page.locator("#message", { hasText: "Done" }).textContent();
    assert.match(result, /left as they are\. 2 × Booking \(POST\): The reservation is confirmed\. 1 stay as they are: .*id\.$/);
});

/** Returns the words of the element that end in another line than they begin. */
function brokenWords(root) {
    const texts = [...root.querySelectorAll("*")].flatMap((one) => [...one.childNodes].filter(({ nodeName }) => nodeName === "#text"));
    return texts.flatMap((text) => [...text.data.matchAll(/\w+/g)].filter(({ 0: word, index }) => {
        const range = root.ownerDocument.createRange();
        range.setStart(text, index);
        range.setEnd(text, index + word.length);
        return range.getClientRects().length > 1;
    }).map(([word]) => word));
}

test("the webhook table keeps words whole and fits, and a time without events does not blame the webhook", async (t) => {
    const { service, send, open } = await startConsole(t, browser);
    service.run("webhook", "create", "--account", "acme", `http://127.0.0.1:${await freePort()}/`);
    const { id } = await (await send("POST", "/reservations", GUEST)).json();
    await send("POST", "/reservations", { ...GUEST, client_reference: "order-1041" });
    const page = await open(DESK);
    await page.locator("#webhooks summary").click();
    const table = page.locator("#deliveries");
    await table.getByText("Connection refused").first().waitFor();
    await table.getByText("order-1041").waitFor();
    assert.deepEqual(await table.evaluate(brokenWords), []);
    await table.getByText(id).click();
    await page.locator("#detail").waitFor();
    assert.deepEqual(await table.evaluate(brokenWords), []);
    await send("POST", "/reservations", { ...GUEST, client_reference: "W".repeat(64) });
    await table.getByText("WWW").waitFor();
    for (const width of [1280, 375]) {
        await page.setViewportSize({ width, height: 800 });
        assert.ok(await table.evaluate((one) => one.getBoundingClientRect().right <= one.parentElement.getBoundingClientRect().right), `${width}`);
    }

    async function sendSince(webhook, since) {
        await page.fill("#since [name=webhook]", webhook);
        await page.fill("#since [name=since]", since);
        await page.click("#since button");
    }
    await sendSince("1", "2999-01-01T00:00");
    assert.match(await page.textContent("dialog .refusal"), /in the future/);
    await page.click("#no");
    await sendSince("2", "2020-01-01T00:00");
    await page.click("#yes");
    await page.locator("#message", { hasText: "No event was found since that time" }).waitFor();
});

test("a link with a broken escape finds nothing, and leaves the page working", async (t) => {
    const { service, open } = await startConsole(t, browser);
    for (const [path, works] of [["", "None is stuck."], ["/reservations", "Arrivals"]]) {
        const page = await open(DESK, `${path}#%E0`);
        await page.locator("#message", { hasText: "There is no such key" }).waitFor();
        await page.getByText(works).first().waitFor();
    }
    const page = await browser.newPage();
    t.after(() => page.close());
    await page.goto(`${service.url}/docs#%E0`);
    await page.locator(".opblock").first().waitFor();
});
