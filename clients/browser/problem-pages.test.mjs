/** Each command of an error page gives the error of that page, and none books in a real system. */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { after, before, test } from "node:test";
import { promisify } from "node:util";

import { startBookingSystem } from "./booking-system.mjs";
import { launch } from "./chromium.mjs";
import { startService, TOKEN } from "./service.mjs";

let browser;
before(async () => {
    browser = await launch();
});
after(() => browser?.close());

/** The sandbox's 429 makes all later calls wait. */
const LAST = "booking-system-busy";

/** Runs the command of every page, and returns the codes that have one. */
async function runCommands(service) {
    const { components } = await (await fetch(`${service.url}/openapi.json`)).json();
    const page = await browser.newPage();
    const commands = new Map();
    for (const code of components.schemas.ProblemCode.enum) {
        await page.goto(`${service.url}/problems/${code}`);
        for (const command of await page.locator("pre").allTextContents()) commands.set(code, command);
    }
    await page.close();
    const given = {};
    async function run(code) {
        // After a timeout, curl may fail to send the rest of its body.
        const { stdout } = await promisify(execFile)("bash", ["-c", commands.get(code)], { env: { ...process.env, TOKEN } }).catch((error) => error);
        given[code] = [...stdout.matchAll(/"code":"([\w-]+)"/g)].at(-1)?.[1] ?? stdout;
    }
    const codes = [...commands.keys()];
    await Promise.all(codes.filter((code) => code !== LAST).map(run));
    if (commands.has(LAST)) await run(LAST);
    assert.deepEqual(given, Object.fromEntries(codes.map((code) => [code, code])));
    return codes;
}

const LIMITS = { BODY_TIMEOUT: "2s", BODY_LIMIT: "200KiB", SHUTDOWN_GRACE: "0s" };

for (const [isOpen, count] of [[true, 18], [false, 16]]) {
    test(`beside the sandbox, ${isOpen ? "without" : "with"} tokens`, async (t) => {
        const service = await startService(LIMITS, { isOpen });
        t.after(service.stop);
        assert.equal((await runCommands(service)).length, count);
    });

    test(`with a real system, ${isOpen ? "without" : "with"} tokens`, async (t) => {
        const system = await startBookingSystem({ hasLookups: true });
        t.after(system.stop);
        const service = await startService({ ...LIMITS, ...system.settings, ALLOW_ANONYMOUS: `${isOpen}` }, { isOpen });
        t.after(service.stop);
        assert.equal((await runCommands(service)).length, count - 8);
        assert.deepEqual(system.bookings, []);
    });
}

test("beside the sandbox for OCTO", async (t) => {
    const service = await startService({ ...LIMITS, BOOKING_PROTOCOL: "octo" });
    t.after(service.stop);
    assert.equal((await runCommands(service)).length, 16);
});

test("the page of a 403 names a command that makes a token", async (t) => {
    const service = await startService({}, { isOpen: true });
    t.after(service.stop);
    for (const language of ["en", "ja"]) {
        const page = await (await fetch(`${service.url}/problems/forbidden?lang=${language}`)).text();
        assert.match(service.run(...page.match(/<code>reservation-ctl (.*?)<\/code>/)[1].split(" ")), /^rsv_/);
    }
});

test("the page of a 401 says how to make a token, and where Swagger UI takes it", async (t) => {
    const service = await startService();
    t.after(service.stop);
    const page = await browser.newPage();
    t.after(() => page.close());
    for (const language of ["en", "ja"]) {
        await page.goto(`${service.url}/problems/unauthenticated?lang=${language}`);
        assert.match(await page.innerText("body"), /Swagger UI.*Authorize/);
        const command = await page.locator("code", { hasText: "token create" }).textContent();
        const token = service.run(...command.replace("NAME", "acme").split(" ").slice(1));
        assert.ok((await fetch(`${service.url}/reservations`, { headers: { Authorization: `Bearer ${token}` } })).ok);
    }
});
