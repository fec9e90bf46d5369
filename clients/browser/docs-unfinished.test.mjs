/** After a write without a final response, Swagger UI neither books again nor changes another booking. */
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { after, before, test } from "node:test";

import { launch } from "./chromium.mjs";
import { CHANGE, contentOf, CREATE, ENSURE, execute, field, loseResponse, noteOf, openForms, READ, reload, setBody } from "./docs-fixture.mjs";
import { startService } from "./service.mjs";

let browser, service;
before(async () => {
    [browser, service] = await Promise.all([launch(), startService({ SHUTDOWN_GRACE: "1s" })]);
});
after(() => Promise.all([browser?.close(), service?.stop()]));

test("until a creation is accepted, the form of a change says that it names an earlier reservation", async (t) => {
    const page = await openForms(t, browser, service.url, [ENSURE, CHANGE]);
    await execute(page, ENSURE);
    assert.equal(await noteOf(page, CHANGE).count(), 0);
    await setBody(page, { client_reference: randomUUID() }, ENSURE);
    await loseResponse(page, ENSURE);
    assert.match(await noteOf(page, CHANGE).textContent(), /names another reservation/);
    const { headers } = await execute(page, ENSURE);
    await noteOf(page, CHANGE).waitFor({ state: "detached" });
    assert.equal(await field(page, CHANGE, "id").inputValue(), headers.location.split("/").pop());
});

for (const operation of [ENSURE, CREATE]) {
    test(`${operation.split("-").pop()} keeps its number or key through a reload, until its final response`, async (t) => {
        const page = await openForms(t, browser, service.url, [operation]);
        await setBody(page, { quantity: 2, client_reference: randomUUID() }, operation);
        const sent = await loseResponse(page, operation);
        await reload(page, operation);
        const retry = await execute(page, operation);
        assert.deepEqual(contentOf(retry.request), contentOf(sent));
        assert.ok(retry.status === 200 || retry.headers["idempotent-replayed"], retry.text);
        await reload(page, operation);
        assert.notDeepEqual(contentOf((await execute(page, operation)).request), contentOf(sent));
    });
}

test("a retry after a 202 is unfinished only if it may have restarted the request", async (t) => {
    const page = await openForms(t, browser, service.url, [CREATE, READ]);
    const respondWith = async (response) => {
        await page.route("**/reservations", (route) => route.fulfill(response), { times: 1 });
        await execute(page);
    };
    const IN_PROGRESS = { status: 409, json: { code: "key-in-progress", retry: "same_key" } };
    const isRestored = async () => {
        const key = await field(page, CREATE, "Idempotency-Key").inputValue();
        await reload(page, CREATE, READ);
        return key === await field(page, CREATE, "Idempotency-Key").inputValue();
    };
    const accept = async () => {
        await field(page, CREATE, "Prefer").fill("respond-async");
        const { status, headers } = await execute(page);
        assert.equal(status, 202);
        return headers.location.split("/").pop();
    };
    await accept();
    await respondWith(IN_PROGRESS);
    assert.equal(await isRestored(), false);

    const id = await accept();
    await loseResponse(page, CREATE);
    await respondWith(IN_PROGRESS);
    assert.equal(await isRestored(), true, "one retry got no response");
    assert.equal(await field(page, READ, "id").inputValue(), id);
    assert.equal(await noteOf(page, READ).count(), 0);

    assert.ok([201, 202].includes((await execute(page)).status));
    await page.click(`${CREATE} .new-key`);
    await respondWith(IN_PROGRESS);
    assert.equal(await isRestored(), true, "this key has had no 202");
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

test("a change keeps its reservation and its Prefer through a reload", async (t) => {
    const page = await openForms(t, browser, service.url, [ENSURE, CHANGE]);
    await execute(page, ENSURE);
    await field(page, CHANGE, "Prefer").fill("wait=20");
    const sent = await loseResponse(page, CHANGE);
    assert.equal(sent.headers().prefer, "wait=20");
    await reload(page, CHANGE);
    assert.match(await noteOf(page, CHANGE).textContent(), /from before the reload/);
    assert.deepEqual(contentOf((await execute(page, CHANGE)).request), contentOf(sent));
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
