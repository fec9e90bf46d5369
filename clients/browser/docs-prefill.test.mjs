/** What Swagger UI fills in never sends a request to another booking than the user meant. */
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { after, before, test } from "node:test";

import { launch } from "./chromium.mjs";
import { eventually } from "./console-fixture.mjs";
import {
    assertNothingToCancel, CANCEL, CHANGE, contentOf, CREATE, DELETE, ENSURE, execute, field, loseResponse, noteOf, openForms, READ, reload, setBody,
} from "./docs-fixture.mjs";
import { startService, TOKEN } from "./service.mjs";

let browser, service;
before(async () => {
    [browser, service] = await Promise.all([launch(), startService()]);
});
after(() => Promise.all([browser?.close(), service?.stop()]));

const open = (t, ...operations) => openForms(t, browser, service.url, [ENSURE, ...operations]);

/** Books a new order, and returns what the fields need to name it. */
async function book(page) {
    const order = { client_reference: randomUUID() };
    await setBody(page, order, ENSURE);
    const { status, headers } = await execute(page, ENSURE);
    assert.equal(status, 201);
    return { id: headers.location.split("/").pop(), etag: headers.etag, body: JSON.stringify(order, null, 2) };
}

const statuses = (...bookings) => Promise.all(bookings.map(async ({ id }) => {
    const response = await fetch(`${service.url}/reservations/${id}`, { headers: { Authorization: `Bearer ${TOKEN}` } });
    return (await response.json()).status;
}));

async function setFolded(page, operation, isFolded) {
    const button = page.locator(`${operation} .execute`);
    if (await button.isVisible() === isFolded) await page.click(`${operation} .opblock-summary-control`);
    await button.waitFor({ state: isFolded ? "detached" : "visible" });
}

async function foldAndUnfold(page, operation) {
    for (const isFolded of [true, false]) await setFolded(page, operation, isFolded);
}

/** Presses Execute, and returns the route of its request, which has not reached the server. */
async function holdRequest(page, operation) {
    let held;
    await page.route("**/reservations/*", (route) => (held ? route.fallback() : void (held = route)));
    await page.click(`${operation} .execute`);
    return eventually(() => held);
}

test("a form that cancels is never prefilled, not even after a lost response and a reload", async (t) => {
    const page = await open(t, READ, CANCEL, DELETE);
    const a = await book(page);
    await execute(page, READ);
    await assertNothingToCancel(page);
    assert.equal((await execute(page, CANCEL)).status, 400);
    assert.deepEqual(await statuses(a), ["confirmed"]);

    await field(page, CANCEL, "body").fill(a.body);
    await field(page, DELETE, "id").fill(a.id);
    await loseResponse(page, CANCEL);
    assert.equal((await loseResponse(page, DELETE)).headers()["if-match"], undefined);
    await page.click(`${CANCEL} .reset`);
    await eventually(async () => await field(page, CANCEL, "body").inputValue() !== a.body);
    assert.equal(await page.evaluate(() => globalThis.sessionStorage.getItem("unfinished writes /")), "[]");

    // The page of 0.19.0 has left these in the tab.
    const writes = [{ name: "post /reservations/cancel", sent: { "request body": a.body } }, { name: "delete /reservations/{id}", sent: { id: a.id, "If-Match": a.etag } }];
    await page.evaluate((text) => globalThis.sessionStorage.setItem("unfinished writes /", text), JSON.stringify(writes));
    await reload(page, CANCEL, DELETE);
    await assertNothingToCancel(page);
    assert.equal(await noteOf(page, `:is(${CANCEL}, ${DELETE})`).count(), 0);
});

for (const [operation, name] of [[CANCEL, "body"], [DELETE, "id"]]) {
    test(`a pasted ${name} cancels its own booking, and an emptied one stays empty`, async (t) => {
        const page = await open(t, operation);
        const input = field(page, operation, name);
        const [a, b] = [await book(page), await book(page)];
        await input.clear();
        await input.fill(a[name]);
        const c = await book(page);
        await foldAndUnfold(page, operation);
        assert.equal((await execute(page, operation)).status, 204);
        assert.deepEqual(await statuses(a, b, c), ["cancelled", "confirmed", "confirmed"]);

        await input.clear();
        await foldAndUnfold(page, operation);
        await book(page);
        assert.equal(await input.inputValue(), "");
    });
}

test("an untouched id follows the last booking, also while it is folded, and a pasted one stays", async (t) => {
    const page = await open(t, CHANGE);
    const input = field(page, CHANGE, "id");
    await book(page);
    await setFolded(page, CHANGE, true);
    const { id } = await book(page);
    await setFolded(page, CHANGE, false);
    assert.ok((await execute(page, CHANGE)).request.url().endsWith(id));
    for (const entered of [id, ""]) {
        await input.fill(entered);
        await book(page);
        await foldAndUnfold(page, CHANGE);
        assert.equal(await input.inputValue(), entered);
    }
});

test("a change stays as it was sent until a final response", async (t) => {
    const page = await open(t, CHANGE);
    await book(page);
    const sent = [];
    // A 202 without a reservation comes from a gateway.
    for (const status of ["lost", 202, 404]) {
        const route = await holdRequest(page, CHANGE);
        sent.push(contentOf(route.request()));
        if (status === "lost") await book(page);
        await (status === "lost" ? route.abort() : route.fulfill({ status, json: {} }));
        await page.locator(`${CHANGE} .result-line`, { hasText: /./ }).waitFor();
        await book(page);
    }
    await foldAndUnfold(page, CHANGE);
    const retry = await execute(page, CHANGE);
    for (const content of sent) assert.deepEqual(contentOf(retry.request), content);
    assert.equal(retry.status, 200);

    const target = async () => (await execute(page, CHANGE)).request.url();
    assert.equal(await target(), sent[0][0], "one more click hits no later booking");
    const { id } = await book(page);
    assert.ok((await target()).endsWith(id));
});

const problem = (status, code, retry) => ({ status, json: { code, retry } });
const UNAUTHENTICATED = problem(401, "unauthenticated", "corrected");
/** None of these tells what became of an earlier attempt. */
const INCONCLUSIVE = [
    UNAUTHENTICATED,
    problem(408, "request-timeout", "same_key"),
    problem(409, "outcome-unknown", "ask"),
    { status: 200, json: { login: "/sign-in" } },
    { status: 200, contentType: "text/html", body: "Sign in" },
];

async function respondWith(page, operation, response) {
    await (await holdRequest(page, operation)).fulfill(response);
    await page.locator(`${operation} .result-line`, { hasText: `${response.status}` }).waitFor();
}

test("only a response about the reservation frees the form of a lost request", async (t) => {
    const page = await open(t, CHANGE);
    const followsAfter = async (response) => {
        await respondWith(page, CHANGE, response);
        const { id } = await book(page);
        return await field(page, CHANGE, "id").inputValue() === id;
    };
    await book(page);
    assert.ok(await followsAfter(UNAUTHENTICATED), "a first attempt that was refused did nothing");
    for (const final of [problem(412, "version-stale", "corrected"), problem(422, "booking-rejected", "never")]) {
        await respondWith(page, CHANGE, { status: 504, body: "gateway" });
        assert.ok(await followsAfter(final), `${final.status}`);
    }
    await respondWith(page, CHANGE, { status: 504, body: "gateway" });
    for (const response of INCONCLUSIVE) assert.ok(!await followsAfter(response), `${response.status}`);
    assert.match(await page.locator(`${CHANGE} .result-line`).textContent(), /^200 from a gateway/);
});

test("a form says that it may name an earlier reservation, also after its retry", async (t) => {
    const page = await open(t, CHANGE);
    await book(page);
    await respondWith(page, CHANGE, { status: 504 });
    assert.equal(await noteOf(page, CHANGE).count(), 0);
    const { id } = await book(page);
    await noteOf(page, CHANGE).waitFor();
    assert.equal((await execute(page, CHANGE)).status, 200);
    await page.click(`${CHANGE} .new-key`);
    assert.match(await noteOf(page, CHANGE).textContent(), /kept its id/);
    await field(page, CHANGE, "id").fill(id);
    await noteOf(page, CHANGE).waitFor({ state: "detached" });
});

test("folding does not bring back the status of the request before", async (t) => {
    const page = await open(t, CHANGE);
    await book(page);
    assert.equal((await execute(page, CHANGE)).status, 200);
    await book(page);
    const route = await holdRequest(page, CHANGE);
    await foldAndUnfold(page, CHANGE);
    assert.equal(await page.textContent(`${CHANGE} .result-line`), "");
    await route.continue();
    await page.locator(`${CHANGE} .result-line`, { hasText: "key-reused" }).waitFor();
});

test("a gateway's text or redirect does not read as a success", async (t) => {
    const page = await open(t, CHANGE);
    await book(page);
    for (const response of [{ status: 200, contentType: "text/plain", body: "OK" }, { status: 302 }, { status: 200 }]) {
        await respondWith(page, CHANGE, response);
        assert.match(await page.textContent(`${CHANGE} .result-line`), /from a gateway.*may have taken effect/);
    }
});

test("a gateway's 202 does not read as a hand-over", async (t) => {
    const page = await open(t);
    await respondWith(page, ENSURE, { status: 202, json: { queued: true } });
    assert.match(await page.textContent(`${ENSURE} .result-line`), /from a gateway.*may have taken effect/);
});

test("each error of a gateway keeps its warning, until the service responds", async (t) => {
    const page = await openForms(t, browser, service.url, [CREATE]);
    const lineFor = async (status) => {
        await page.click(`${CREATE} .execute`);
        return page.locator(`${CREATE} .result-line`, { hasText: `${status}` }).textContent();
    };
    for (const response of [{ status: 502 }, { status: 404, body: "no route" }, { status: 429, json: { code: "QUOTA" } }]) {
        // The service books, and the gateway loses its response.
        await page.route("**/reservations", (route) => route.fetch().then(() => route.fulfill(response)), { times: 1 });
        assert.match(await lineFor(response.status), /from a gateway.*Stay in this tab/);
    }
    assert.equal(await lineFor(201), "201 · a replay of the stored response");
});

for (const [locale, sameKey, ask, tab] of [
    ["en-GB", /send it again unchanged/, /make no new key.*later, or ask the operator/, /Stay in this tab/],
    ["ja-JP", /内容を変えずに再送/, /新しいキーは作らないで.*運用担当者/, /このタブで操作/],
]) {
    test(`a problem that leaves the outcome open says how to retry, in ${locale}`, async (t) => {
        const page = await openForms(t, browser, service.url, [CREATE, ENSURE], locale);
        for (const [status, code, retry, advice] of [[503, "outcome-pending", "same_key", sameKey], [409, "outcome-unknown", "ask", ask]]) {
            for (const form of [CREATE, ENSURE]) {
                await page.route(/\/reservations(\/ensure)?$/, (route) => route.fulfill({ status, json: { code, retry } }), { times: 1 });
                await page.click(`${form} .execute`);
                const line = await page.locator(`${form} .result-line`, { hasText: code }).textContent();
                assert.match(line, advice);
                assert.match(line, tab);
            }
        }
        await field(page, CREATE, "Idempotency-Key").fill("");
        await page.waitForTimeout(1000); // Swagger UI reads a field only after a pause in the typing
        await page.click(`${CREATE} .execute`);
        await page.waitForSelector(`${CREATE} .validation-errors`);
        assert.match(await page.textContent(`${CREATE} .result-line`), ask);
    });
}

test("the service's own 404 gets no warning", async (t) => {
    const page = await openForms(t, browser, service.url, [DELETE]);
    await field(page, DELETE, "id").fill(randomUUID());
    await execute(page, DELETE);
    assert.equal(await page.textContent(`${DELETE} .result-line`), "404 · not-found");
});

test("the warnings are in Japanese where the guide is", async (t) => {
    const page = await openForms(t, browser, service.url, [ENSURE, CHANGE], "ja-JP");
    const line = page.locator(`${CHANGE} .result-line:lang(ja)`);
    await book(page);
    await respondWith(page, CHANGE, { status: 502 });
    assert.match(await page.textContent(`${CHANGE} .result-line`), /^ゲートウェイからの 502 · 応答がありません.*このタブで操作/);
    await book(page);
    assert.match(await noteOf(page, CHANGE).textContent(), /id を残したため、以前の予約/);
    await field(page, CHANGE, "Idempotency-Key").fill("テスト");
    await page.click(`${CHANGE} .execute`);
    await line.filter({ hasText: "送信されていません。Idempotency-Key には" }).waitFor();
});

test("the form of a change names the reservation that was last read, even one that was refused", async (t) => {
    const page = await open(t, READ, CHANGE);
    await setBody(page, { item_code: "SOLD-OUT", client_reference: randomUUID() }, ENSURE);
    const refused = { id: /"instance": "[^"]*\/([\w-]+)"/.exec((await execute(page, ENSURE)).text)[1] };
    await setBody(page, { item_code: "ROOM-101" }, ENSURE);
    const earlier = await book(page);
    await book(page);
    for (const { id } of [earlier, refused]) {
        await field(page, READ, "id").fill(id);
        await execute(page, READ);
        assert.equal(await field(page, CHANGE, "id").inputValue(), id);
    }
    assert.match(await page.innerText(".try"), /last booked or read.*fills in neither/s);
});

test("the response to a refresh frees its form, although it has no id of its own", async (t) => {
    const refresh = DELETE.replace(/\w+$/, "refreshReservation");
    const page = await open(t, refresh);
    await book(page);
    assert.equal((await execute(page, refresh)).status, 200);
    const { id } = await book(page);
    assert.equal(await field(page, refresh, "id").inputValue(), id);
});

test("the late response to an earlier click does not free the form", async (t) => {
    const page = await open(t, CHANGE);
    const a = await book(page);
    await (await holdRequest(page, CHANGE)).abort();
    const earlier = await holdRequest(page, CHANGE);
    await page.click(`${CHANGE} .btn-clear`); // enables Execute again
    await (await holdRequest(page, CHANGE)).abort();
    await page.locator(`${CHANGE} .result-line`, { hasText: "No response" }).waitFor();
    await earlier.continue();
    await page.locator(`${CHANGE} .result-line`, { hasText: "200" }).waitFor();
    await book(page);
    assert.equal(await field(page, CHANGE, "id").inputValue(), a.id);
});

test("a prefilled If-Match belongs to the id beside it, and a typed one is sent as it is", async (t) => {
    const page = await open(t, CHANGE);
    const [a, b] = [await book(page), await book(page)];
    const tagSentWith = async (id) => {
        await field(page, CHANGE, "id").fill(id);
        await page.click(`${CHANGE} .new-key`);
        return (await execute(page, CHANGE)).request.headers()["if-match"];
    };
    assert.equal(await tagSentWith(randomUUID()), undefined);
    assert.equal(await tagSentWith(b.id), b.etag);
    await (await holdRequest(page, CHANGE)).abort();
    assert.equal(await tagSentWith(a.id), a.etag, "the tag of the lost request is not that of this id");
    await field(page, CHANGE, "If-Match").fill(`W/${a.etag}`);
    assert.equal(await tagSentWith(b.id), `W/${a.etag}`);
});

const SEED = Number(process.env.SEED ?? 1);

test(`in a random order, each request carries what the user last entered (SEED=${SEED})`, async (t) => {
    let state = SEED;
    const pick = (choices) => {
        state = (Math.imul(state, 1664525) + 1013904223) >>> 0;
        return choices[Math.floor((state / 2 ** 32) * choices.length)];
    };
    const operations = [READ, CHANGE, DELETE, CANCEL];
    const page = await open(t, ...operations);
    const bookings = [await book(page), await book(page)];
    const [entered, log] = [new Map(), []];
    let last = bookings[1];

    const cancels = (operation) => [DELETE, CANCEL].includes(operation);
    /** Unfolds a form, and returns the booking that it must name. A form that cancels has none until the user enters it. */
    async function prepare(operation) {
        await setFolded(page, operation, false);
        if (cancels(operation) && !entered.has(operation)) {
            const shown = await field(page, operation, operation === CANCEL ? "body" : "id").inputValue();
            assert.equal(operation === CANCEL ? JSON.parse(shown).client_reference : shown, "", log.join("\n"));
            await steps.paste(operation);
        }
        return entered.get(operation) ?? last;
    }
    async function send(operation, earlier) {
        const current = await prepare(operation);
        const meant = earlier ?? current;
        if (operation === CHANGE) await page.click(`${CHANGE} .new-key`);
        const { request, status, headers } = await execute(page, operation);
        const carried = operation === CANCEL ? request.postData() : request.url().split("/").pop();
        assert.equal(carried, operation === CANCEL ? meant.body : meant.id, log.join("\n"));
        assert.equal(request.headers()["if-match"], operation === CHANGE ? meant.etag : undefined, log.join("\n"));
        if (status === 200) last = Object.assign(meant, { etag: headers.etag });
    }
    const steps = {
        send,
        book: async () => bookings.push(last = await book(page)),
        read: () => send(READ),
        fold: (operation) => setFolded(page, operation, true),
        async retry(operation) {
            if (operation === READ) return;
            const meant = await prepare(operation);
            const route = await holdRequest(page, operation);
            await foldAndUnfold(page, operation);
            assert.equal(await page.textContent(`${operation} .result-line`), "", log.join("\n"));
            await route.fulfill({ status: pick([200, 404, 408, 504]), body: "gateway" });
            await page.locator(`${operation} .result-line`, { hasText: "from a gateway" }).waitFor();
            await respondWith(page, operation, pick(INCONCLUSIVE));
            await steps.book();
            await noteOf(page, operation).waitFor({ state: entered.has(operation) ? "detached" : "visible" });
            const hasPasted = pick([true, false]);
            if (hasPasted) await steps.paste(operation);
            await send(operation, hasPasted ? entered.get(operation) : meant);
            // The form has missed a booking, and follows again from the next one.
            if (!entered.has(operation)) await noteOf(page, operation).waitFor();
            await steps.book();
            await noteOf(page, operation).waitFor({ state: "detached" });
        },
        async paste(operation) {
            const name = operation === CANCEL ? "body" : "id";
            await setFolded(page, operation, false);
            entered.set(operation, pick(bookings));
            if (pick([true, false])) await field(page, operation, name).clear();
            await field(page, operation, name).fill(entered.get(operation)[name]);
        },
    };
    while (log.length < 40) {
        const [step, operation] = [pick(Object.keys(steps)), pick(operations)];
        log.push(`${step} ${operation}`);
        await steps[step](operation);
    }
    for (const operation of operations) await send(operation);
});
