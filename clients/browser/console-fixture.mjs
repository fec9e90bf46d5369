/** Starts a service for one test, and opens its console. */
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";

import axe from "axe-core";

import { startService, TOKEN } from "./service.mjs";

/** The server allows "not booked" only after the wait, which these settings cut to four seconds. */
export const SHORT_WINDOW = { BOOKING_TIMEOUT: "1s", BOOKING_CONNECT_TIMEOUT: "900ms", ANSWER_WITHIN: "1s", ABSENT_AFTER: "1ms" };
export const isPastWindow = (key) => Date.parse(key.wait_ends_at) + 100 < Date.now();

export async function eventually(ask) {
    for (let tries = 0; tries < 600; tries += 1) {
        const answer = await ask();
        if (answer) return answer;
        await sleep(200);
    }
    throw new Error(`timed out waiting for ${ask}`);
}

/**
 * Holds the next request for this path of the operator API, which `cause` may start. The result ends it with "continue"
 * or "abort", and lets the page react.
 */
export async function holdNext(page, path, cause) {
    let held;
    await page.route(`**/operator/${path}`, (route) => (held ? route.fallback() : void (held = route)));
    await cause?.();
    await eventually(() => held);
    return async (how = "continue") => {
        await held[how]();
        await (await held.request().response())?.finished();
        await sleep(300);
    };
}

export async function expectNoViolations(page) {
    await page.evaluate(axe.source);
    const { violations } = await page.evaluate(() => globalThis.axe.run({ resultTypes: ["violations"] }));
    assert.deepEqual(violations.map(({ id, nodes }) => `${id}: ${nodes[0].html} ${nodes[0].failureSummary}`), []);
}

export async function startConsole(t, browser, settings) {
    const service = await startService({ SHUTDOWN_GRACE: "0s", RELEASE_SCHEDULE: "* * * * * *", ...settings });
    t.after(service.stop);
    const send = (method, path, body, key = randomUUID(), more = {}) => fetch(service.url + path, {
        method,
        body: JSON.stringify(body),
        headers: {
            Authorization: `Bearer ${path.startsWith("/operator") ? service.operatorToken : TOKEN}`,
            ...(body && { "Content-Type": "application/json" }),
            ...(body && !path.endsWith("/ensure") && { "Idempotency-Key": key }),
            ...(method === "PATCH" && { "If-Match": "*" }),
            ...more,
        },
    });
    const open = async (options, link = "") => {
        const page = await browser.newPage(options);
        t.after(() => page.close());
        page.setDefaultTimeout(60_000);
        page.on("pageerror", (error) => assert.fail(error));
        await page.goto(`${service.url}/console${link}`);
        await page.locator("#login input").fill(service.operatorToken);
        await page.keyboard.press("Enter");
        return page;
    };
    return { service, send, open, get: async (path) => (await send("GET", path)).json() };
}
