/** After a write without a final response, Swagger UI neither books again nor cancels another booking. */
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { after, before, test } from "node:test";

import { launch } from "./chromium.mjs";
import { CANCEL, CHANGE, CREATE, DELETE, ENSURE, execute, field, openForms, READ, setBody, tryItOut } from "./docs-fixture.mjs";
import { startService, TOKEN } from "./service.mjs";

let browser, service;
before(async () => {
    [browser, service] = await Promise.all([launch(), startService({ SHUTDOWN_GRACE: "1s" })]);
});
after(() => Promise.all([browser?.close(), service?.stop()]));

const noteOf = (page, operation) => page.locator(`${operation} .earlier-reservation`);
const contentOf = (request) => [request.url(), request.postDataJSON(), request.headers()["if-match"], request.headers()["idempotency-key"]];
const orderToCancel = async (page) => JSON.parse(await field(page, CANCEL, "body").inputValue()).client_reference;

/** The service carries the request out, and its response is lost. */
async function loseResponse(page, operation) {
    let sent;
    await page.route(/\/reservations/, (route) => route.fetch().then(() => ((sent = route.request()), route.abort())), { times: 1 });
    await page.click(`${operation} .execute`);
    await page.locator(`${operation} .result-line`, { hasText: "No response" }).waitFor();
    return sent;
}

async function reload(page, ...operations) {
    // The address would unfold the last operation.
    await page.evaluate(() => globalThis.history.replaceState(null, "", globalThis.location.pathname));
    await page.reload();
    for (const operation of operations) await tryItOut(page, operation);
}

test("until a creation is accepted, no form names its order, and the others say that they name an earlier reservation", async (t) => {
    const page = await openForms(t, browser, service.url, [ENSURE, CANCEL, DELETE]);
    await execute(page, ENSURE);
    assert.equal(await noteOf(page, DELETE).count(), 0);
    const order = { client_reference: randomUUID() };
    await setBody(page, order, ENSURE);
    await loseResponse(page, ENSURE);
    assert.equal(await orderToCancel(page), "");
    assert.match(await noteOf(page, DELETE).textContent(), /names another reservation/);
    assert.equal(await noteOf(page, CANCEL).count(), 0);
    const { headers, text } = await execute(page, ENSURE);
    await noteOf(page, DELETE).waitFor({ state: "detached" });
    assert.ok(text.includes(await field(page, DELETE, "id").inputValue()), JSON.stringify(headers));
    assert.deepEqual((await execute(page, CANCEL)).request.postDataJSON(), order);
});

for (const operation of [ENSURE, CREATE]) {
    test(`${operation.split("-").pop()} keeps its number or key through a reload, until its final response`, async (t) => {
        const page = await openForms(t, browser, service.url, [operation]);
        await setBody(page, { quantity: 2, client_reference: randomUUID() }, operation);
        const sent = await loseResponse(page, operation);
        await reload(page, operation, CANCEL);
        const retry = await execute(page, operation);
        assert.deepEqual(contentOf(retry.request), contentOf(sent));
        assert.ok(retry.status === 200 || retry.headers["idempotent-replayed"], retry.text);
        await reload(page, operation);
        assert.notDeepEqual(contentOf((await execute(page, operation)).request), contentOf(sent));
    });
}

test("a read of an earlier reservation does not put its order in the place of an unfinished one", async (t) => {
    const page = await openForms(t, browser, service.url, [ENSURE, CANCEL, READ]);
    await execute(page, ENSURE);
    await setBody(page, { client_reference: randomUUID() }, ENSURE);
    await loseResponse(page, ENSURE);
    assert.equal((await execute(page, READ)).status, 200);
    assert.equal(await orderToCancel(page), "");
});

const call = (path, body) => fetch(service.url + path, {
    ...(body && { method: "POST", body: JSON.stringify(body) }),
    headers: { Authorization: `Bearer ${TOKEN}`, "Content-Type": "application/json" },
}).then((response) => response.json());
const OTHER_GUEST = { item_code: "ROOM-101", quantity: 1, reserved_by: "Another Guest" };

test("the number of another guest's order never reaches the form that cancels, nor does a random one", async (t) => {
    const client_reference = randomUUID();
    const { id } = await call("/reservations/ensure", { ...OTHER_GUEST, client_reference });
    const page = await openForms(t, browser, service.url, [ENSURE]);
    assert.equal((await execute(page, ENSURE)).status, 201);
    await setBody(page, { client_reference }, ENSURE);
    assert.match((await execute(page, ENSURE)).text, /reference-reused/);
    for (const show of [tryItOut, reload]) {
        await show(page, CANCEL);
        assert.equal(await orderToCancel(page), "");
        assert.equal((await execute(page, CANCEL)).status, 400);
    }
    assert.equal((await call(`/reservations/${id}`)).status, "confirmed");
});

test("an order that is refused after its 202 leaves the form that cancels, and a read does not bring it back", async (t) => {
    const page = await openForms(t, browser, service.url, [ENSURE, CANCEL, READ]);
    const client_reference = randomUUID();
    await setBody(page, { item_code: "SOLD-OUT", client_reference }, ENSURE);
    const { instance } = await call("/reservations/ensure", JSON.parse(await field(page, ENSURE, "body").inputValue()));
    const id = instance.split("/").pop();
    await page.route("**/ensure", (route) => route.fulfill({ status: 202, json: { id } }), { times: 1 });
    await execute(page, ENSURE);
    assert.equal(await orderToCancel(page), client_reference);
    assert.equal((await execute(page, ENSURE)).status, 422);
    assert.equal(await orderToCancel(page), "");
    assert.match((await execute(page, READ)).text, /"rejected"/);
    assert.equal(await orderToCancel(page), "");
});

test("the forms keep an accepted creation without a warning, through its retries and a reload", async (t) => {
    const page = await openForms(t, browser, service.url, [CREATE, DELETE, CANCEL]);
    const client_reference = randomUUID();
    await setBody(page, { item_code: "SLOW-30", client_reference });
    await field(page, CREATE, "Prefer").fill("wait=1");
    const { status, headers } = await execute(page);
    assert.equal(status, 202);
    for (const step of [() => {}, () => reload(page, CREATE, DELETE, CANCEL)]) {
        await step();
        await page.route("**/reservations", (route) => route.fulfill({ status: 409, json: { code: "key-in-progress", retry: "same_key" } }), { times: 1 });
        await execute(page);
        assert.equal(await field(page, DELETE, "id").inputValue(), headers.location.split("/").pop());
        assert.equal(await orderToCancel(page), client_reference);
        assert.equal(await noteOf(page, `:is(${DELETE}, ${CANCEL})`).count(), 0);
    }
});

for (const operation of [CREATE, ENSURE, CHANGE]) {
    test(`Reset gives an unfinished ${operation.split("-").pop()} the body that it was sent with`, async (t) => {
        const page = await openForms(t, browser, service.url, [...new Set([ENSURE, operation])]);
        if (operation === CHANGE) await execute(page, ENSURE);
        await setBody(page, { quantity: 4 }, operation);
        const sent = await loseResponse(page, operation);
        await setBody(page, { quantity: 5 }, operation);
        await page.waitForTimeout(1000); // Swagger UI reads a field only after a pause in the typing
        await page.click(`${operation} .reset`);
        assert.equal(await field(page, operation, "body").inputValue(), sent.postData());
        assert.deepEqual(contentOf((await execute(page, operation)).request), contentOf(sent));
    });
}

test("another body under the key of an unfinished creation does not finish it", async (t) => {
    const page = await openForms(t, browser, service.url, [CREATE]);
    const sent = await loseResponse(page, CREATE);
    await setBody(page, { quantity: 3 });
    assert.equal((await execute(page)).status, 422);
    await reload(page, CREATE);
    assert.deepEqual(contentOf((await execute(page)).request), contentOf(sent));
});

test("a request that the browser cannot send does not replace an unfinished one", async (t) => {
    const page = await openForms(t, browser, service.url, [CREATE]);
    const sent = await loseResponse(page, CREATE);
    await field(page, CREATE, "Idempotency-Key").fill("テスト");
    await page.click(`${CREATE} .execute`);
    await page.locator(`${CREATE} .result-line`, { hasText: "was not sent" }).waitFor();
    await reload(page, CREATE);
    assert.equal(await field(page, CREATE, "Idempotency-Key").inputValue(), sent.headers()["idempotency-key"]);
});

test("a change and a cancellation keep their reservation through a reload", async (t) => {
    const page = await openForms(t, browser, service.url, [ENSURE, CHANGE, CANCEL]);
    await execute(page, ENSURE);
    const sent = [[CHANGE, await loseResponse(page, CHANGE)], [CANCEL, await loseResponse(page, CANCEL)]];
    await reload(page, CHANGE, CANCEL);
    for (const [operation, request] of sent) {
        assert.match(await noteOf(page, operation).textContent({ timeout: 10_000 }), /from before the reload/);
        assert.deepEqual(contentOf((await execute(page, operation)).request), contentOf(request));
    }
});

test("the code of an error opens its page in a new tab", async (t) => {
    const page = await openForms(t, browser, service.url, [CREATE]);
    await setBody(page, { item_code: "SOLD-OUT" });
    await execute(page);
    const link = page.locator(`${CREATE} .result-line a`);
    assert.equal(await link.count(), 1);
    const [tab] = await Promise.all([page.waitForEvent("popup"), link.click()]);
    await tab.waitForURL(`${service.url}/problems/booking-rejected`);
});
