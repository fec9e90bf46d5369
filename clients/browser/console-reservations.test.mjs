/** Plays a day at a support desk, on the console's page for reservations. */
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { createServer } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text as textOf } from "node:stream/consumers";
import { after, afterEach, before, test } from "node:test";

import { startBookingSystem } from "./booking-system.mjs";
import { launch } from "./chromium.mjs";
import { freePort, startService, TOKEN } from "./service.mjs";

const DESK = {
    locale: "en-GB",
    timezoneId: "Europe/Berlin",
    viewport: { width: 1100, height: 900 },
};
const PHONE = { locale: "ja-JP", colorScheme: "dark", viewport: { width: 390, height: 844 } };

let browser, service;
before(async () => {
    browser = await launch();
    service = await startService();
});
after(async () => {
    await browser?.close();
    await service?.stop();
});
afterEach(() => Promise.all(browser.contexts().map((context) => context.close())));

async function call(method, url, body, more = {}) {
    const headers = {
        Authorization: `Bearer ${TOKEN}`,
        "Content-Type": "application/json",
        "Idempotency-Key": `"${Math.random()}"`,
        "If-Match": "*",
        ...more,
    };
    const response = await fetch(url, { method, headers, body: JSON.stringify(body) });
    return response.json().catch(() => undefined);
}

const book = (reserved_by, more) =>
    call("POST", `${service.url}/reservations`, {
        item_code: "ROOM-101",
        quantity: 2,
        reserved_by,
        ...more,
    });
const read = (id) => call("GET", `${service.url}/reservations/${id}`);
const asStaff = (method, id, body) => call(method, `${service.bookingUrl}/bookings/${id}`, body);

async function open(options, link = "", { url, operatorToken } = service) {
    const page = await (await browser.newContext(options)).newPage();
    page.setDefaultTimeout(30_000);
    const [problems, addresses] = [[], []];
    page.on("pageerror", (error) => problems.push(error.message));
    page.on("request", (request) => addresses.push(request.url()));
    await page.goto(`${url}/console/reservations${link}`);
    await page.locator("#login input").fill(operatorToken);
    await page.keyboard.press("Enter");
    await page.locator("#main").waitFor();
    return { page, problems, addresses };
}

async function search(page, text) {
    await page.getByRole("searchbox").fill(text);
    await page.keyboard.press("Enter");
}

const fact = (page, name) => page.locator(`#facts dt:text-is("${name}") + dd`).textContent();
const history = (page) => page.locator("#history strong").allTextContents();
const overflow = (page) => page.evaluate(() => document.documentElement.scrollWidth - innerWidth);

test("the desk sees what the booking system has booked in place of the request", async (t) => {
    const system = await startBookingSystem({ hasLookups: true });
    const own = await startService(system.settings);
    t.after(() => (system.stop(), own.stop()));
    system.adjusted = { quantity: 4 };
    const body = { item_code: "ROOM-101", quantity: 3, reserved_by: "Ida" };
    await call("POST", `${own.url}/reservations`, body);

    const { page, problems } = await open(DESK, "", own);
    await search(page, "Ida");
    await page.locator("#found tr", { hasText: "Ida" }).click();
    await page.locator("#notice", { hasText: "other values than were asked for. Quantity: 4" }).waitFor();
    assert.equal(await fact(page, "Quantity"), "3");
    assert.deepEqual(problems, []);
});

test("by a name alone, the desk finds a reservation, says what happened, and cancels", async () => {
    const at = (day, hour) => `2031-05-${day}T${hour}:00:00+02:00`;
    await book("Paul Müller", { client_reference: "order-1017", starts_at: at("09", 15) });
    await book("Anna Müller", {
        client_reference: "order-1041",
        starts_at: at("02", 15),
        item_code: "SOLD-OUT",
    });
    const { id } = await book("Anna Müller", {
        client_reference: "order-1042",
        starts_at: at("02", 15),
        ends_at: at("04", 10),
        contact: { email: "anna@example.com", phone: "+49 30 23125 042" },
    });
    await call("PATCH", `${service.url}/reservations/${id}`, { quantity: 3 });

    const { page, problems, addresses } = await open(DESK);
    await search(page, "muller");
    await page.getByText("3 matches").waitFor();
    await page.locator("#found tr", { hasText: "order-1041" }).click();
    await page.locator("#notice", { hasText: "This was not booked. Sold out" }).waitFor();
    assert.equal(await page.locator("#actions").isVisible(), false);

    // By keyboard alone.
    await page.locator("#found tr", { hasText: "order-1042" }).getByRole("button").focus();
    await page.keyboard.press("Enter");
    await page.locator("#facts", { hasText: "order-1042" }).waitFor();
    assert.equal(await fact(page, "Quantity"), "3");
    assert.match(await fact(page, "Start"), /2 May 2031.* 15:00/);
    assert.deepEqual(await history(page), ["Booked", "Changed"]);
    if (process.env.SCREENSHOTS) {
        await page.screenshot({ path: `${process.env.SCREENSHOTS}/console-reservation.png` });
    }
    await page.getByRole("button", { name: "Show the ticket" }).click();
    await page.locator("#answer dt", { hasText: "ticket" }).first().waitFor();
    await page.getByRole("button", { name: "Ask the booking system" }).click();
    await page.getByText("has this booking, with these values").waitFor();

    const cancel = async (reason, button) => {
        await page.getByRole("button", { name: "Cancel…" }).click();
        await page.locator("#evidence", { hasText: "3 × ROOM-101" }).waitFor();
        await page.getByLabel("Reason, for the audit").fill(reason);
        await page.getByRole("button", { name: button }).click();
    };
    await cancel("a mistake", "Keep it");
    await cancel(" ", "Cancel the reservation");
    await page.keyboard.press("Escape");
    assert.equal((await read(id)).status, "confirmed");
    await cancel("the guest called", "Cancel the reservation");
    await page.locator("#status", { hasText: "cancelled" }).waitFor();
    await page.locator("#found tr", { hasText: "order-1042" }).getByText("cancelled").waitFor();
    assert.deepEqual((await history(page)).slice(2), [
        "An operator asked for the cancellation",
        "Cancelled",
    ]);
    assert.match(await page.locator("#history").textContent(), /ops \(token \w+\)/);
    assert.equal((await asStaff("GET", id)).status, "cancelled");
    assert.deepEqual(
        [...addresses, page.url()].filter((url) => /muller/i.test(url)),
        [],
    );
    assert.deepEqual(problems, []);
});

test("a day is that of the browser's time zone, also if it has 25 hours", async () => {
    for (const [name, time, item_code] of [
        ["too early", "25T21:59", "ROOM-101"],
        ["first", "25T22:00", "ROOM-101"],
        ["last", "26T22:59", "ROOM-101"],
        ["sailor", "26T09:00", "BOAT"],
        ["too late", "26T23:00", "ROOM-101"],
    ])
        await book(name, { item_code, starts_at: `2031-10-${time}:00Z` });
    const { page, problems } = await open(DESK);
    await page.getByLabel("Day", { exact: true }).fill("2031-10-26");
    await page.getByText("ROOM-101 · acme 2 reservations, quantity 4").waitFor();
    const names = () => page.locator("#found button").allTextContents();
    assert.deepEqual(await names(), ["sailor", "first", "last"]);
    await page.getByLabel("Item").fill("ROOM-101");
    await page.keyboard.press("Enter");
    await page.getByText("sailor").waitFor({ state: "detached" });
    await page.getByLabel("Day after").click();
    await page.getByText("too late").waitFor();
    assert.deepEqual(await names(), ["too late"]);
    assert.deepEqual(problems, []);
});

test("the desk takes over what staff changed, and cancels here only what is gone", async () => {
    const { id } = await book("Ito");
    await asStaff("PATCH", id, { item_code: "ROOM-101", quantity: 5, reserved_by: "Ito" });
    const { page, problems } = await open(DESK, `#${id}`);
    await page.getByRole("button", { name: "Ask the booking system" }).click();
    await page.getByText("Quantity: 2 → 5").waitFor();
    await page.getByRole("button", { name: "Take over these values" }).click();
    await page.locator("#yes").click();
    await page.locator("#history li", { hasText: "Taken over" }).getByText("Quantity: 5").waitFor();

    const cancelHere = async () => {
        await page.getByRole("button", { name: "Cancel…" }).click();
        await page.getByLabel("Reason, for the audit").fill("gone");
        await page.getByLabel("Cancel here only").check();
    };
    await cancelHere();
    await page.getByText("The booking system still has this booking").waitFor();
    await page.getByRole("button", { name: "Keep it" }).click();
    await asStaff("DELETE", id);
    await cancelHere();
    await page.getByRole("button", { name: "Cancel here only" }).click();
    await page.getByText("An operator cancelled it here only").waitFor();
    assert.equal((await read(id)).status, "cancelled");
    assert.deepEqual(problems, []);
});

test("on a phone and in Japanese, what a guest wrote stays text and fits", async () => {
    const [name, note] = [`<img src=x> 佐藤 花子 ${"x".repeat(90)}`, "<b>{n}</b>"];
    await book(name, { note, metadata: { "<i>": "<i>" }, starts_at: "2031-05-02T06:00:00Z" });
    const { page, problems } = await open(PHONE);
    await search(page, "佐藤花子");
    // The only match opens at once.
    await page.locator("#name", { hasText: name }).waitFor();
    assert.equal(await fact(page, "メモ"), note);
    assert.equal(await page.locator("main :is(img, b, i)").count(), 0);
    assert.ok((await overflow(page)) <= 0);
    await page.goBack();
    await page.locator("#found").getByText("確定").waitFor();
    assert.ok((await overflow(page)) <= 0);

    // Every text stands in both languages, and every name in the page has a text.
    assert.deepEqual(
        await page.evaluate(async () => {
            const { WORDS } = await import("./reservation-texts.js");
            const named = [...document.querySelectorAll("body *")].flatMap(({ dataset }) => [
                dataset.text,
                dataset.label,
                dataset.placeholder,
            ]);
            return [...Object.keys(WORDS), ...named].filter((name) => name && !WORDS[name]?.[1]);
        }),
        [],
    );
    await page.getByRole("button", { name: "English" }).click();
    await page.getByText("1 match").waitFor();
    await page.getByRole("link", { name: "Keys" }).click();
    await page.getByText("Unsettled keys").waitFor();
    assert.deepEqual(problems, []);
});

test("an order that was cancelled before it was booked is shown as closed", async () => {
    await call("POST", `${service.url}/reservations/cancel`, { client_reference: "order-2001" });
    const { page } = await open(DESK);
    await search(page, "order-2001");
    await page.getByText("This order of the shop (acme) is closed").waitFor();
});

test("an order number is shown while the search goes on, and stays if the search fails", async () => {
    await book("Team 3042");
    await book("Emi Hamasaki", { client_reference: "#3042" });
    const { page, problems } = await open(DESK);
    const held = [];
    const isExact = (route) => route.request().postDataJSON().exact_only;
    await page.route(/search$/, (route) => (isExact(route) ? route.continue() : held.push(route)));
    const names = () => page.locator("#found button").allTextContents();
    const begin = async (text) => {
        await search(page, text);
        await page.getByText("Still searching").waitFor();
        assert.deepEqual(await names(), ["Emi Hamasaki"]);
        while (held.length === 0) await page.waitForTimeout(10);
        return held.pop();
    };
    await (await begin("#3042")).abort();
    await page.getByText("The search did not finish").waitFor();
    assert.deepEqual(await names(), ["Emi Hamasaki"]);

    const whole = await begin("3042");
    await page.locator("#found button").focus();
    await whole.continue();
    await page.getByText("2 matches").waitFor();
    assert.deepEqual(await names(), ["Emi Hamasaki", "Team 3042"]);
    assert.equal(await page.locator(":focus").textContent(), "Emi Hamasaki");

    // If only the exact search fails, the whole search has its matches too.
    await page.route(/search$/, (route) =>
        isExact(route) ? route.fulfill({ status: 400, json: { detail: "no" } }) : route.continue(),
    );
    await search(page, "Hamasaki");
    await page.locator("#facts", { hasText: "#3042" }).waitFor();
    assert.deepEqual([await page.locator("#message").textContent(), ...problems], [""]);
});

test("a list that cannot be read is not shown as empty", async () => {
    const { page } = await open(DESK);
    await page.route(/operator/, (route) => route.abort());
    await search(page, "Anna");
    await page.getByText("the list could not be read").waitFor();
    assert.equal(await page.locator("#list-note").textContent(), "");
});

test("Back shows the earlier search, although the page scrolls while it asks about erasures", async () => {
    await book("Ada Quennell");
    const { page } = await open(DESK);
    const name = page.locator("#name", { hasText: "Ada Quennell" });
    await search(page, "Quennell");
    await name.waitFor();
    await search(page, "no such guest");
    await name.waitFor({ state: "hidden" });

    const scrollFirst = async (route) => {
        await page.evaluate(() => dispatchEvent(new Event("scrollend")));
        await route.continue();
    };
    await page.route(/erased$/, scrollFirst);
    await page.goBack();
    await name.waitFor();
    assert.equal(await page.getByRole("searchbox").inputValue(), "Quennell");
    await page.unrouteAll({ behavior: "ignoreErrors" });
});

test("a reservation that is read well leaves the error of its list", async () => {
    const { id } = await book("Noa Lindqvist");
    const { page } = await open(DESK);
    const name = page.locator("#name", { hasText: "Noa Lindqvist" });
    await search(page, "Lindqvist");
    await name.waitFor();
    await search(page, "no such guest");
    await name.waitFor({ state: "hidden" });

    const failure = { status: 503, json: { detail: "The list is away." } };
    await page.route(/search$/, (route) => route.fulfill(failure));
    await page.route(`**/reservations/${id}`, async (route) => {
        await page.getByText("the list could not be read").waitFor();
        await route.continue();
    });
    await page.goBack();
    await name.waitFor();
    assert.match(await page.locator("#message").textContent(), /The list is away/);

    const afterSharedOutage = await page.evaluate(async () => {
        const { say, sayUnread } = await import("/console/session.js");
        say("");
        sayUnread("Away.", "detail");
        sayUnread("Away.", "list");
        sayUnread("", "detail");
        return document.getElementById("message").textContent;
    });
    assert.equal(afterSharedOutage, "Away.");
});

test("a refused cancellation needs a person, and its history says that the booking stands", async () => {
    const refuses = createServer((request, response) => {
        const reference = request.url.split("/").pop();
        let body = "";
        request.on("data", (part) => (body += part));
        request.on("end", () => {
            const [status, answer] = {
                POST: [201, { booking_id: "BK-1", ...JSON.parse(body || "{}") }],
                GET: [200, { booking_id: "BK-1", reference }],
                DELETE: [409, { message: "<b>Too late</b> to cancel" }],
            }[request.method];
            response.writeHead(status, { "Content-Type": "application/json" });
            response.end(JSON.stringify(answer));
        });
    });
    await new Promise((resolve) => refuses.listen(0, "127.0.0.1", resolve));
    const own = await startService({ BOOKING_URL: `http://127.0.0.1:${refuses.address().port}` });
    try {
        const order = { client_reference: "order-1042" };
        const guest = { item_code: "ROOM-101", quantity: 2, reserved_by: "Anna Müller" };
        await call("POST", `${own.url}/reservations/ensure`, { ...guest, ...order });
        assert.equal((await call("POST", `${own.url}/reservations/cancel`, order)).status, 422);

        const page = await (await browser.newContext(DESK)).newPage();
        await page.goto(`${own.url}/console`);
        await page.locator("#login input").fill(own.operatorToken);
        await page.keyboard.press("Enter");
        await page.locator("#attention").getByText("<b>Too late</b> to cancel").waitFor();
        await page.getByRole("link", { name: "order-1042" }).click();
        await page.locator("#notice").getByText("The booking may still be active").waitFor();
        assert.deepEqual((await history(page)).slice(1), [
            "The order was closed, to cancel it",
            "The cancellation was refused",
        ]);

        await page.goto(`${own.url}/console`);
        await page.getByRole("button", { name: "Dismiss…" }).click();
        await page.locator("#yes:enabled").waitFor();
        await page.keyboard.type("the shop pays the fee");
        await page.keyboard.press("Enter");
        await page.getByText("Nothing needs a person.").waitFor();
    } finally {
        await own.stop();
        refuses.close();
    }
});

test("an empty day shows the latest reservations, and an empty filter says so", async () => {
    await book("Without a start");
    await book("Sailor", { item_code: "BOAT", starts_at: "2032-01-10T09:00:00Z" });
    const { page, problems } = await open(DESK);
    await page.getByRole("heading", { name: "Latest reservations" }).waitFor();
    const cells = page.locator("#found tr", { hasText: "Without a start" }).locator("td");
    assert.equal(await cells.nth(1).innerText(), "ROOM-101");
    assert.equal(await page.locator("#found th").nth(1).innerText(), "Item and start");
    await page.getByLabel("Day", { exact: true }).fill("2032-01-10");
    await page.getByLabel("Item").fill("boat");
    await page.keyboard.press("Enter");
    await page.getByText("matches the filter “boat”").waitFor();
    assert.equal(await page.locator('#items [value="BOAT"]').count(), 1);
    await page.getByRole("button", { name: "Clear the filter" }).click();
    await page.locator("#list-note", { hasText: "1 reservation, quantity 2" }).waitFor();
    await search(page, "nobody at all");
    await page.getByText("can be found for 24 hours").waitFor();
    assert.deepEqual(problems, []);
});

test("the list keeps its place, and Back and Reload show what was shown", async () => {
    const starts_at = "2032-02-03T09:00:00Z";
    for (let n = 10; n < 50; n += 1) await book(`Guest ${n}`, { starts_at });
    await Promise.all(["Fritz Kurz", "Kari Nordmann"].map((name) => book(name)));
    for (const options of [{ ...PHONE, locale: "en-GB" }, DESK]) {
        const { page, problems, addresses } = await open(options);
        await page.getByLabel("Day", { exact: true }).fill("2032-02-03");
        await page.getByRole("heading", { name: "3 Feb 2032" }).waitFor();
        const row = page.locator("#found tr", { hasText: "Guest 40" });
        await row.evaluate((it) => it.scrollIntoView({ block: "center" }));
        const { y } = await row.boundingBox();
        const isInPlace = ([it, top]) => Math.abs(it.getBoundingClientRect().top - top) < 2;
        await row.click();
        await page.locator("#name:focus", { hasText: "Guest 40" }).waitFor();
        const name = await page.locator("#name").boundingBox();
        assert.ok(name.y >= 0 && name.y < options.viewport.height, `the name is at ${name.y}`);
        await page.getByRole("button", { name: "Close" }).click();
        await row.locator("button:focus").waitFor();
        await page.waitForFunction(isInPlace, [await row.elementHandle(), y]);
        await page.reload();
        await page.getByRole("heading", { name: "3 Feb 2032" }).waitFor();

        for (const guest of ["Fritz Kurz", "Kari Nordmann"]) {
            await search(page, guest);
            await page.locator("#name:visible", { hasText: guest }).waitFor();
        }
        const shows = async (guest) => {
            await page.locator("#name:visible", { hasText: guest }).waitFor();
            await page.locator("#found tr", { hasText: guest }).waitFor({ state: "attached" });
            assert.equal(await page.getByRole("searchbox").inputValue(), guest);
        };
        await page.reload();
        await shows("Kari Nordmann");
        await page.goBack();
        await page.goBack();
        await shows("Fritz Kurz");
        await page.getByRole("link", { name: "Keys" }).click();
        await page.getByText("Unsettled keys").waitFor();
        await page.goBack();
        await shows("Fritz Kurz");
        assert.deepEqual([...addresses.filter((url) => /fritz|kari/i.test(url)), ...problems], []);
    }
});

test("the list keeps its place after a search, and after its row is cancelled", async () => {
    const starts_at = "2032-02-05T09:00:00Z";
    for (let n = 10; n < 60; n += 1) await book(`Visitor ${n}`, { starts_at });
    const { page, problems } = await open(DESK);
    await page.getByLabel("Day", { exact: true }).fill("2032-02-05");
    await page.getByRole("heading", { name: "5 Feb 2032" }).waitFor();
    const row = (n) => page.locator("#found tr", { hasText: `Visitor ${n}` });
    const isInSight = (it) => Math.abs(it.getBoundingClientRect().top / innerHeight - 0.5) < 0.5;
    await row(40).click();
    await page.locator("#name:focus").waitFor();
    await search(page, "nobody at all");
    await page.getByText("Nothing was found").waitFor();
    await page.goBack();
    await page.waitForFunction(isInSight, await row(40).elementHandle());

    await page.getByRole("button", { name: "Close" }).click();
    await row(40).locator("button:focus").waitFor();
    await page.setViewportSize(PHONE.viewport);
    await row(45).click();
    await page.getByRole("button", { name: "Cancel…" }).click();
    await page.getByLabel("Reason, for the audit").fill("called");
    await page.locator("#yes").click();
    await row(45).waitFor({ state: "detached" });
    await page.getByRole("button", { name: "Close" }).click();
    await row(46).locator("button:focus").waitFor();
    await page.waitForFunction(isInSight, await row(46).elementHandle());
    assert.deepEqual(problems, []);
});

test("a day is saved for a spreadsheet, in which no guest's text is a formula", async () => {
    const starts_at = "2032-03-04T09:00:00Z";
    const contact = { phone: "09012345678" };
    await book("髙橋 花子", { starts_at, contact, note: 'a "quiet" room,\nplease' });
    const note = "x;@SUM(A1)\n=2+2\r-3+4\t=5";
    await book("=1+1", { starts_at, client_reference: "0017", note });
    for (const [locale, separator] of [
        ["en-GB", ","],
        ["de-DE", ";"],
    ]) {
        const { page } = await open({ ...DESK, locale });
        await page.getByLabel("Day", { exact: true }).fill("2032-03-04");
        await page.getByRole("heading", { name: "4 Mar 2032" }).waitFor();
        const saved = page.waitForEvent("download");
        await page.getByRole("button", { name: "Save as CSV" }).click();
        const lines = (await readFile(await (await saved).path(), "utf8")).split("\r\n");
        const begins = (line, ...cells) => {
            const start = `"2032-03-04 10:00"${separator}""${separator}"ROOM-101"${separator}"2"`;
            const expected = [start, ...cells.map((cell) => `"${cell}"`)].join(separator);
            assert.equal(line.slice(0, expected.length), expected);
        };
        assert.ok(lines.length === 4 && lines[0].startsWith('\ufeff"Start"'), lines[0]);
        begins(lines[1], "髙橋 花子", "", "'09012345678", 'a ""quiet"" room,\nplease');
        begins(lines[2], "'=1+1", "", "", "x;'@SUM(A1)\n'=2+2\r'-3+4\t'=5", "'0017");
    }
});

test("a revoked token says that the action was not done, and a clerk can sign out", async () => {
    const { id } = await book("Revoked");
    const operatorToken = service.run("token", "create", "--account", "kim", "--role", "operator");
    const { page } = await open(DESK, `#${id}`, { ...service, operatorToken });
    await page.getByRole("button", { name: "Cancel…" }).click();
    await page.getByLabel("Reason, for the audit").fill("called");
    await page.locator("#yes:enabled").waitFor();
    // The page's own check would end the session before the click.
    await page.route("**/operator/erased", (route) => route.abort());
    const fingerprint = createHash("sha256").update(operatorToken).digest("hex").slice(0, 8);
    service.run("token", "revoke", fingerprint);
    const headers = { Authorization: `Bearer ${operatorToken}` };
    while ((await fetch(`${service.url}/operator/summary`, { headers })).ok) {
        await page.waitForTimeout(200);
    }
    await page.locator("#yes").click();
    await page.getByText("Your action was not done").waitFor();
    await page.locator("#login input").fill(`\u200b${service.operatorToken}`);
    await page.keyboard.press("Enter");
    await page.locator("#status:visible", { hasText: "confirmed" }).waitFor();

    for (const text of ["a secret name", "another"]) await search(page, text);
    await page.getByRole("button", { name: "Sign out" }).click();
    await page.getByText("Sign in with an operator token").waitFor();
    assert.doesNotMatch(await page.content(), /Revoked/);
    await page.goBack();
    await page.waitForFunction(() => globalThis.history.state.view.text === "");
    await page.goBack();
    await page.waitForFunction(() => location.hash === "");
});

test("an outage is explained, and an open outcome says who must act", async () => {
    const port = await freePort();
    const settings = { BOOKING_IDEMPOTENT: "false", BOOKING_LOOKUP: "false" };
    const blind = await startService({ BOOKING_URL: `http://127.0.0.1:${port}`, ...settings });
    const broken = createServer((_, response) => response.writeHead(500).end());
    const order = (reserved_by, client_reference) => {
        const body = { item_code: "ROOM-101", quantity: 1, reserved_by, client_reference };
        return call("POST", `${blind.url}/reservations/ensure`, body);
    };
    try {
        await order("Ito", "order-1");
        await new Promise((resolve) => broken.listen(port, "127.0.0.1", resolve));
        while ((await order("Sato, orderー1", "order-2")).code === "booking-system-unavailable");
        const { page, problems } = await open(DESK, "", blind);
        await page.getByText("1 request with an open outcome is not listed").waitFor();
        await search(page, "Sato");
        await page.locator("#notice", { hasText: "must look in the booking system" }).waitFor();
        await search(page, "ＯＲＤＥＲー１");
        await page.getByText("that attempt booked nothing: there was no connection").waitFor();
        // The only match is another guest's. If it opened, the desk would take it for the answer.
        await page.locator("#found tr", { hasText: "Sato" }).waitFor();
        assert.equal(await page.evaluate(() => location.hash), "");
        await page.locator("#closed").getByRole("link", { name: "Show the request" }).click();
        await page.locator("#history", { hasText: "no connection" }).waitFor();
        assert.deepEqual(problems, []);
    } finally {
        broken.close();
        await blind.stop();
    }
});

/** A booking system that leaves each request and each move pending, until the test decides. */
async function startRooms() {
    const [rows, port] = [[], await freePort()];
    const server = createServer(async (request, response) => {
        const { pathname, searchParams } = new URL(request.url, "http://rooms");
        const sent = JSON.parse((await textOf(request)) || "{}");
        let body = rows.filter(({ reference }) => reference === searchParams.get("reference"));
        if (request.method !== "GET") {
            const id = pathname.split("/")[2] ?? `${rows.length}`;
            const state = request.method === "DELETE" ? "cancelled" : "pending";
            body = rows[id] = { ...rows[id], ...sent, id, state };
        }
        response.writeHead(request.method === "POST" ? 201 : 200).end(JSON.stringify(body));
    });
    await new Promise((resolve) => server.listen(port, "127.0.0.1", resolve));
    server.unref();
    const folder = await mkdtemp(join(tmpdir(), "rooms."));
    const mapping = await readFile(new URL("../../mappings/json-server.toml", import.meta.url));
    const file = join(folder, "rooms.toml");
    await writeFile(file, `${mapping}`.replace('state = "booked"', 'state = "= row.state"'));
    const office = await startService({
        BOOKING_URL: `http://127.0.0.1:${port}`,
        BOOKING_PROTOCOL: "rest",
        BOOKING_MAPPING: file,
    });
    const stop = async () => {
        await office.stop();
        server.close();
        await rm(folder, { recursive: true });
    };
    return { ...office, rows, stop };
}

test("a booking and a change that wait for approval say so, and can be cancelled", async () => {
    const office = await startRooms();
    const inMinutes = (n) => new Date(Date.now() + n * 60_000).toISOString();
    const send = (method, path, body) =>
        call(method, `${office.url}/reservations${path}`, body, { Prefer: "respond-async" });
    const times = { starts_at: inMinutes(50), ends_at: inMinutes(90) };
    const ask = (reserved_by) =>
        send("POST", "", { item_code: "ROOM-101", quantity: 1, reserved_by, ...times });
    try {
        const { id } = await ask("Mori");
        const { page, problems } = await open(DESK, `#${id}`, office);
        const cancel = async () => {
            await page.getByRole("button", { name: "Cancel…" }).click();
            assert.equal(await page.getByText("Cancel here only").isVisible(), false);
            await page.getByLabel("Reason, for the audit").fill("called");
            await page.locator("#yes").click();
        };
        await page.locator("#notice", { hasText: "The booking waits for approval" }).waitFor();
        assert.deepEqual(await history(page), ["Requested; it waits for approval"]);
        assert.deepEqual(await page.locator("#actions :visible").allTextContents(), ["Cancel…"]);

        // The server lists a key only after its first minute.
        const cause = { code: "waits_for_approval" };
        const entry = { kind: "waiting", since: inMinutes(0), reservation_id: id, key: id, cause };
        await page.route("**/attention", (route) => route.fulfill({ json: { items: [entry] } }));
        await page.getByRole("link", { name: "Show the request" }).click();
        await page.locator("#attention", { hasText: "The booking starts soon" }).waitFor();
        // The first worker polls for 25 s. The button appears after the release job has taken over.
        await page.getByRole("button", { name: "Ask the booking system" }).click({ timeout: 90_000 });
        await page.getByText("The booking system says:").waitFor();
        await page.getByRole("button", { name: "日本語" }).click();
        await page.locator("#attention", { hasText: "承認を待っています" }).waitFor();
        await page.locator("#facts", { hasText: "承認待ち" }).waitFor();
        await page.locator("#history", { hasText: "承認待ち" }).waitFor();
        await page.getByRole("button", { name: "English" }).click();
        await page.goto(`${office.url}/console/reservations#${id}`);
        await cancel();
        await page.locator("#status", { hasText: "cancelled in time" }).waitFor();

        const moved = await ask("Ueda");
        await page.goto(`${office.url}/console/reservations#${moved.id}`);
        await page.locator("#notice", { hasText: "The booking waits for approval" }).waitFor();
        office.rows[1].state = "booked";
        await page.locator("#status", { hasText: "confirmed" }).waitFor();
        await send("PATCH", `/${moved.id}`, { ends_at: inMinutes(120) });
        await page.reload();
        await page.locator("#notice", { hasText: "A change waits for approval" }).waitFor();
        await cancel();
        await page.locator("#status", { hasText: "cancelled" }).waitFor();
        assert.deepEqual(
            office.rows.map(({ state }) => state),
            ["cancelled", "cancelled"],
        );
        assert.deepEqual(problems, []);
    } finally {
        await office.stop();
    }
});
