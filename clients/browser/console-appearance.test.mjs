/** The console shows whom a question is about, and both tabs look alike. */
import assert from "node:assert/strict";
import { after, before, test } from "node:test";

import { startBookingSystem } from "./booking-system.mjs";
import { launch } from "./chromium.mjs";
import { eventually, startConsole } from "./console-fixture.mjs";

const BODY = {
    reserved_by: "<b>Hanako</b>", item_code: "ROOM-101", quantity: 2,
    starts_at: "2031-05-02T13:00:00Z", ends_at: "2031-12-04T09:00:30Z", client_reference: "order-7",
};
const DESK = { locale: "en-GB", timezoneId: "Europe/Berlin", viewport: { width: 1280, height: 800 } };

let browser;
before(async () => {
    browser = await launch();
});
after(() => browser?.close());

for (const method of ["POST", "PATCH", "DELETE"]) {
    test(`the question about a ${method} and its dialog name the guest and the booking`, async (t) => {
        const system = await startBookingSystem({ hasLookups: false });
        t.after(system.stop);
        const { send, get, open } = await startConsole(t, browser, system.settings);
        const { id } = await (await send("POST", "/reservations", BODY)).json();
        system.fault = "before";
        await send(method, method === "POST" ? "/reservations" : `/reservations/${id}`, { POST: BODY, PATCH: { quantity: 5 } }[method]);
        const { reference } = await eventually(async () => (await get("/operator/keys?state=outcome_unknown"))[0]);
        const page = await open(DESK, `#${reference}`);
        await page.fill("#settle [name=reason]", "checked");
        // Only the comparison shows a value that may have changed.
        const quantity = method === "PATCH" ? "" : "Quantity2";
        const values = `Guest<b>Hanako</b>ItemROOM-101${quantity}Start.*2 May 2031.*15:00 CESTEnd.*4 Dec 2031.*10:00:30 CETOrder numberorder-7`;
        assert.match(await page.textContent("#settle"), new RegExp(`^\\s*${values}\\s*This request`));
        await page.click("#settle-no");
        assert.match(await page.textContent("#evidence"), new RegExp(values));
    });
}

test("both tabs have the same type sizes, backgrounds and times", async (t) => {
    const { send, open } = await startConsole(t, browser);
    const { id } = await (await send("POST", "/reservations", BODY)).json();
    for (const screen of [DESK, { ...DESK, locale: "ja-JP", colorScheme: "dark" }]) {
        const looks = [];
        for (const tab of ["", "/reservations"]) {
            const page = await open(screen, `${tab}#${id}`);
            const look = { start: await page.locator("#facts dd", { hasText: /2031.*15:00/ }).textContent() };
            for (const part of ["body", "#detail", "#detail h3", "#detail .badge", "#search input", "thead th", ".note"]) {
                look[part] = await page.locator(part).first().evaluate((one) => [getComputedStyle(one).fontSize, getComputedStyle(one).backgroundColor]);
            }
            looks.push(look);
            assert.doesNotMatch(await page.innerText("main"), /\d\d:\d\d(?!:| (CES?T|GMT\+[12]))/, "each time names its zone");
            await page.close();
        }
        assert.deepEqual(looks[1], looks[0]);
    }
});
