/** After a write without a final response, Swagger UI neither books again nor cancels another booking. */
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { after, before, test } from "node:test";

import { launch } from "./chromium.mjs";
import { CANCEL, CHANGE, CREATE, DELETE, ENSURE, execute, field, openForms, READ, setBody, tryItOut } from "./docs-fixture.mjs";
import { startService } from "./service.mjs";

let browser, service;
before(async () => {
    [browser, service] = await Promise.all([launch(), startService()]);
});
after(() => Promise.all([browser?.close(), service?.stop()]));

const noteOf = (page, operation) => page.locator(`${operation} .earlier-reservation`);
const contentOf = (request) => [request.url(), request.postDataJSON(), request.headers()["if-match"], request.headers()["idempotency-key"]];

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

test("the forms name the order that was last sent, or say that they name an earlier reservation", async (t) => {
    const page = await openForms(t, browser, service.url, [ENSURE, CANCEL, DELETE]);
    await execute(page, ENSURE);
    assert.equal(await noteOf(page, DELETE).count(), 0);
    const order = { client_reference: randomUUID() };
    await setBody(page, order, ENSURE);
    await loseResponse(page, ENSURE);
    assert.deepEqual(JSON.parse(await field(page, CANCEL, "body").inputValue()), order);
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

test("a read of an earlier reservation leaves the unfinished order in the form that cancels it", async (t) => {
    const page = await openForms(t, browser, service.url, [ENSURE, CANCEL, READ]);
    await execute(page, ENSURE);
    const order = { client_reference: randomUUID() };
    await setBody(page, order, ENSURE);
    await loseResponse(page, ENSURE);
    assert.equal((await execute(page, READ)).status, 200);
    assert.deepEqual((await execute(page, CANCEL)).request.postDataJSON(), order);
});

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
