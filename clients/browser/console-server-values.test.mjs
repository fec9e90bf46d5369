/** The console repeats two values of the server. These tests read them from its source, and fail if the two sides differ. */
import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { after, before, test } from "node:test";

import { launch } from "./chromium.mjs";
import { startConsole } from "./console-fixture.mjs";

let browser;
before(async () => {
    browser = await launch();
});
after(() => browser?.close());

async function findInSource(file, pattern) {
    const source = await readFile(new URL(`../../entity/src/tables/${file}`, import.meta.url), "utf8");
    const found = [...source.matchAll(pattern)].map(([, value]) => value);
    assert.notDeepEqual(found, [], `${file} does not match ${pattern}`);
    return found;
}

test("the timeline has each word of the audit log in Japanese", async (t) => {
    const words = await findInSource("audit_word.rs", /serialize = "(.+)"/g);
    // A move of the booking system belongs to no key.
    const lines = words.filter((word) => word !== "moved to ").map((word) => `${word}${word.endsWith(" ") ? "1" : ""}: 理由`);
    const page = await (await startConsole(t, browser)).open({ locale: "ja-JP" });
    const shown = await page.evaluate(async (results) => {
        const { timeline } = await import("/console/timeline.js");
        const history = results.map((result) => ({ what: "operator", by: "ops", result }));
        return timeline({ key: null, history }).map((step) => step.lastChild.textContent);
    }, lines);
    assert.equal(shown.length, lines.length);
    assert.deepEqual(shown.filter((line) => /[a-z]/.test(line)), []);
});

test("the count of late events has a plus exactly where the server stops counting", async (t) => {
    const [limit] = await findInSource("webhook/trouble.rs", /const MOST_COUNTED: usize = ([\d_]+);/g);
    const most = Number(limit.replaceAll("_", ""));
    const page = await (await startConsole(t, browser)).open({ locale: "en-GB" });
    const shown = await page.evaluate(async (counts) => {
        const { showAttention } = await import("/console/attention.js");
        return counts.map((count) => {
            showAttention({ items: [], more: false }, () => {}, count);
            return document.querySelector("#attention strong").textContent.split(": ").pop();
        });
    }, [most - 1, most]);
    assert.deepEqual(shown, [`${most - 1}`, `${most}+`]);
});
