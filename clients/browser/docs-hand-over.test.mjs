/** A 202 ends a request for Swagger UI, whatever the booking system does afterwards. */
import assert from "node:assert/strict";
import { after, before, test } from "node:test";

import { startBookingSystem } from "./booking-system.mjs";
import { launch } from "./chromium.mjs";
import { eventually } from "./console-fixture.mjs";
import {
    assertNothingToCancel, CANCEL, CHANGE, contentOf, DELETE, ENSURE, execute, field, loseResponse, noteOf, openForms, READ, reload, setBody,
} from "./docs-fixture.mjs";
import { freePort, startProxy, startService, TOKEN } from "./service.mjs";

let browser;
before(async () => {
    browser = await launch();
});
after(() => browser?.close());

/** Starts a service, and a booking system that has this fault between `fail` and `recover`. */
async function start(t, fault) {
    const system = await startBookingSystem({ hasLookups: true });
    const port = await freePort();
    const listen = () => startProxy(port, new URL(system.settings.BOOKING_URL).port, "", false);
    let proxy = await listen();
    const service = await startService({
        ...system.settings, BOOKING_URL: proxy.url, BOOKING_TIMEOUT: "3s", ANSWER_WITHIN: "3s", RELEASE_SCHEDULE: "* * * * * *", SHUTDOWN_GRACE: "0s",
    });
    t.after(() => Promise.all([service.stop(), proxy.stop(), system.stop()]));
    const hasStatus = (id, status) => eventually(async () => {
        const response = await fetch(`${service.url}/reservations/${id}`, { headers: { Authorization: `Bearer ${TOKEN}` } });
        return (await response.json()).status === status;
    });
    const fail = async () => (fault === "down" ? proxy.stop() : (system.fault = fault));
    const recover = async () => (fault === "down" ? (proxy = await listen()) : (system.fault = undefined));
    return { system, service, hasStatus, fail, recover };
}

/** Returns the id of the pending reservation. */
async function handOver(page, client_reference, prefer) {
    await setBody(page, { client_reference }, ENSURE);
    await field(page, ENSURE, "Prefer").fill(prefer);
    const { status, headers } = await execute(page, ENSURE);
    assert.equal(status, 202);
    return headers.location.split("/").pop();
}

const preferOfGuide = (page) => page.innerText(".try li:has-text('Hand an order over') code");
const orderIn = async (page) => JSON.parse(await field(page, ENSURE, "body").inputValue()).client_reference;

for (const fault of ["down", 401, "hang"]) {
    test(`the guide's hand-over leaves nothing to cancel or to restore: ${fault}`, async (t) => {
        const { system, service, hasStatus, fail, recover } = await start(t, fault);
        const page = await openForms(t, browser, service.url, [ENSURE, READ, CHANGE, CANCEL, DELETE]);
        const prefer = await preferOfGuide(page);
        const assertChangeFollows = async (id) => {
            await field(page, READ, "id").fill(id);
            const { headers } = await execute(page, READ);
            assert.equal(await field(page, CHANGE, "id").inputValue(), id);
            assert.equal(await field(page, CHANGE, "If-Match").inputValue(), headers.etag);
            assert.equal(await noteOf(page, "#ui").count(), 0);
        };
        const other = await handOver(page, "other", prefer);
        await hasStatus(other, "confirmed");

        await fail();
        const id = await handOver(page, "handed-over", prefer);
        assert.match(await page.textContent(`${ENSURE} .result-line`), /^202 · Accepted. Read the outcome with GET/);
        if (fault === "hang") await eventually(() => system.bookings.length === 2);
        else assert.match((await execute(page, READ)).text, /"pending"/);
        await recover();
        await hasStatus(id, "confirmed");
        assert.match((await execute(page, READ)).text, /"handed-over".*"confirmed"|"confirmed".*"handed-over"/s);
        await assertChangeFollows(other);
        await assertNothingToCancel(page);

        await fail();
        await field(page, CHANGE, "Prefer").fill(prefer);
        assert.equal((await execute(page, CHANGE)).status, 202);
        assert.doesNotMatch(await page.textContent(`${CHANGE} .result-line`), /Read the outcome/);
        await assertChangeFollows(id);

        await reload(page, ENSURE, CHANGE);
        assert.equal(await noteOf(page, "#ui").count(), 0);
        assert.notEqual(await orderIn(page), "handed-over");
        assert.equal(await field(page, CHANGE, "id").inputValue(), "");

        await field(page, ENSURE, "Prefer").fill(prefer);
        const lost = await loseResponse(page, ENSURE);
        await reload(page, ENSURE);
        assert.match(await noteOf(page, ENSURE).textContent(), /from before the reload/);
        const { request } = await execute(page, ENSURE);
        assert.deepEqual(contentOf(request), contentOf(lost));
        assert.equal(request.headers().prefer, prefer);
    });
}

test("Execute after a reload does not restart an order that was given up", async (t) => {
    const { service, hasStatus, fail, recover } = await start(t, "down");
    const page = await openForms(t, browser, service.url, [ENSURE]);
    await fail();
    const id = await handOver(page, "given-up", "respond-async, retry-for=1");
    await hasStatus(id, "released");
    await recover();
    await reload(page, ENSURE);
    assert.equal(await noteOf(page, ENSURE).count(), 0);
    assert.notEqual((await execute(page, ENSURE)).request.postDataJSON().client_reference, "given-up");
});
