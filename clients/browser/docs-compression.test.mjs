/** Swagger UI changes and cancels a reservation behind real proxies that compress. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, test } from "node:test";

import { launch } from "./chromium.mjs";
import { eventually } from "./console-fixture.mjs";
import { CHANGE, CREATE, DELETE, execute, field, openForms, READ, setBody } from "./docs-fixture.mjs";
import { freePort, startService } from "./service.mjs";

const PROXIES = {
    nginx: {
        flags: ["-e", "stderr", "-c"],
        configuration: (port, upstream, folder) => `
            daemon off; master_process off; pid ${folder}/pid; events {}
            http {
                access_log off;
                ${["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map((kind) => `${kind}_temp_path ${folder}/${kind};`).join(" ")}
                gzip on; gzip_types application/json; gzip_min_length 512;
                server { listen 127.0.0.1:${port}; location / { proxy_pass http://127.0.0.1:${upstream}; } }
            }`,
    },
    haproxy: {
        flags: ["-db", "-f"],
        configuration: (port, upstream) => `
            global
                maxconn 100
            listen api
                mode http
                bind 127.0.0.1:${port}
                timeout connect 1m
                timeout client 1m
                timeout server 1m
                compression algo gzip
                compression type application/json
                server api 127.0.0.1:${upstream}`,
    },
};

let browser, service;
before(async () => {
    [browser, service] = await Promise.all([launch(), startService()]);
});
after(() => Promise.all([browser?.close(), service?.stop()]));

async function startCompressing(t, program) {
    const { flags, configuration } = PROXIES[program];
    const [port, folder] = [await freePort(), await mkdtemp(join(tmpdir(), "proxy."))];
    const file = join(folder, "proxy.conf");
    await writeFile(file, `${configuration(port, service.port, folder)}\n`);
    const proxy = spawn(program, [...flags, file], { env: { PATH: `${process.env.PATH}:/usr/sbin` }, stdio: ["ignore", "ignore", "inherit"] });
    const ended = once(proxy, "exit");
    t.after(async () => {
        proxy.kill("SIGKILL");
        await ended;
        await rm(folder, { recursive: true });
    });
    const url = `http://127.0.0.1:${port}`;
    const response = await eventually(() => fetch(`${url}/openapi.json`).catch(() => undefined));
    await response.text();
    assert.equal(response.headers.get("content-encoding"), "gzip");
    return url;
}

/** Returns the tags of the reading and of the change, as the browser received them. */
async function changeAndCancel(page) {
    await setBody(page, { note: "A long note. ".repeat(35) });
    assert.equal((await execute(page)).status, 201);
    const read = await execute(page, READ);
    await setBody(page, { quantity: 3, note: undefined }, CHANGE);
    const changed = await execute(page, CHANGE);
    // The user copies the tag that the page shows.
    await field(page, DELETE, "If-Match").fill(/etag: (\S+)/.exec(changed.text)[1]);
    await field(page, DELETE, "id").fill(changed.request.url().split("/").pop());
    const cancelled = await execute(page, DELETE);
    assert.deepEqual([read.status, changed.status, cancelled.status], [200, 200, 204]);
    assert.ok(changed.text.includes(`etag: ${cancelled.request.headers()["if-match"]}`), "the page shows the tag that works");
    return [read.headers.etag, changed.headers.etag];
}

const open = (t, url) => openForms(t, browser, url, [CREATE, READ, CHANGE, DELETE]);

test("nginx weakens the tag, and the page restores it", async (t) => {
    const page = await open(t, await startCompressing(t, "nginx"));
    for (const tag of await changeAndCancel(page)) assert.match(tag, /^W\/"/);
});

test("HAProxy obeys no-transform, and leaves the tag alone", async (t) => {
    const page = await open(t, await startCompressing(t, "haproxy"));
    for (const tag of await changeAndCancel(page)) assert.match(tag, /^"[0-9a-f]{32}"$/);
});

test("the page removes a suffix from the tag", async (t) => {
    const page = await open(t, service.url);
    await page.route("**/reservations/*", async (route) => {
        const response = await route.fetch();
        const headers = response.headers();
        headers.etag &&= headers.etag.replace(/"$/, '-gzip"');
        await route.fulfill({ response, headers });
    });
    for (const tag of await changeAndCancel(page)) assert.match(tag, /-gzip"$/);
});
