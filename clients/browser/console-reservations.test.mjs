/** Plays a day at a support desk, on the console's page for reservations. */
import assert from "node:assert/strict";
import { createServer } from "node:http";
import { after, afterEach, before, test } from "node:test";

import { launch } from "./chromium.mjs";
import { startService, TOKEN } from "./service.mjs";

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

async function call(method, url, body) {
    const headers = {
        Authorization: `Bearer ${TOKEN}`,
        "Content-Type": "application/json",
        "Idempotency-Key": `"${Math.random()}"`,
        "If-Match": "*",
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

async function open(options, link = "") {
    const page = await (await browser.newContext(options)).newPage();
    page.setDefaultTimeout(30_000);
    const [problems, addresses] = [[], []];
    page.on("pageerror", (error) => problems.push(error.message));
    page.on("request", (request) => addresses.push(request.url()));
    await page.goto(`${service.url}/console/reservations${link}`);
    await page.locator("#login input").fill(service.operatorToken);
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
    await page.getByText("Matches: 3").waitFor();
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
    await page.getByRole("button", { name: "Ask the booking system" }).click();
    await page.getByText("has this booking, with these values").waitFor();

    const cancel = async (reason, button) => {
        await page.getByRole("button", { name: "Cancel…" }).click();
        await page.locator("#question", { hasText: "3 × ROOM-101" }).waitFor();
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
    await page.getByText("ROOM-101 · acme reservations: 2, quantity: 4").waitFor();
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
    await page.locator("#history li", { hasText: "Taken over" }).getByText("Quantity: 5").waitFor();

    const cancelHere = async () => {
        await page.getByRole("button", { name: "Cancel…" }).click();
        await page.getByLabel("Reason, for the audit").fill("gone");
        await page.getByLabel("Cancel here only").check();
        await page.locator("#yes").click();
    };
    await cancelHere();
    await page.getByText("The booking system still has this booking").waitFor();
    await asStaff("DELETE", id);
    await cancelHere();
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
    await page.getByText("Matches: 1").waitFor();
    await page.getByRole("link", { name: "Keys" }).click();
    await page.getByText("Keys that need attention").waitFor();
    assert.deepEqual(problems, []);
});

test("an order that was cancelled before it was booked is shown as closed", async () => {
    await call("POST", `${service.url}/reservations/cancel`, { client_reference: "order-2001" });
    const { page } = await open(DESK);
    await search(page, "order-2001");
    await page.getByText("The shop (acme) has closed this order").waitFor();
});

test("a list that cannot be read is not shown as empty", async () => {
    const { page } = await open(DESK);
    await page.route(/operator/, (route) => route.abort());
    await search(page, "Anna");
    await page.getByText("the list could not be read").waitFor();
    assert.equal(await page.locator("#list-note").textContent(), "");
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
        await page.locator("#notice").getByText("the booking stands").waitFor();
        assert.deepEqual((await history(page)).slice(1), [
            "The shop asked to cancel the order",
            "The cancellation was refused",
        ]);

        await page.goto(`${own.url}/console`);
        await page.getByRole("button", { name: "Dismiss…" }).click();
        await page.locator("#dismissal input").fill("the shop pays the fee");
        await page.keyboard.press("Enter");
        await page.getByText("Nothing needs a person.").waitFor();
    } finally {
        await own.stop();
        refuses.close();
    }
});
