/** Tests Swagger UI in a browser, also under a sub-path behind a reverse proxy. SCREENSHOTS=folder saves pictures. */
import assert from "node:assert/strict";
import { after, before, test } from "node:test";

import { launch } from "./chromium.mjs";
import { authorize, CANCEL, CHANGE, CREATE, ENSURE, execute, KEY, keyInput, READ, setBody, TICKET, tryItOut } from "./docs-fixture.mjs";
import { freePort, startProxy, startService, TOKEN } from "./service.mjs";

const PICTURES = process.env.SCREENSHOTS;

let browser;
before(async () => {
  browser = await launch();
});
after(() => browser?.close());

/** Opens the page and records faults that a user would not see: other origins, failed loads, errors in the console. */
async function open(address, options = {}) {
  const page = await browser.newPage({ viewport: { width: 1280, height: 800 }, ...options });
  page.setDefaultTimeout(60_000);
  const faults = [];
  const { origin } = new URL(address);
  page.on("request", (request) => {
    const url = request.url();
    if (!url.startsWith(`${origin}/`) && !url.startsWith("data:")) faults.push(`requested ${url}`);
  });
  page.on("requestfailed", (request) => faults.push(`failed ${request.url()}`));
  page.on("response", (response) => {
    if (response.status() >= 400 && response.request().method() === "GET") faults.push(`${response.status()} ${response.url()}`);
  });
  page.on("pageerror", (error) => faults.push(error.message));
  await page.goto(address);
  await page.waitForSelector(CREATE);
  return { page, faults };
}

async function picture(page, name) {
  if (PICTURES) await page.screenshot({ path: `${PICTURES}/${name}.png` });
}

/** Saves only the response, from its status down. */
async function pictureOfResponse(page, name) {
  if (!PICTURES) return;
  const clip = await page.locator(`${CREATE} .live-responses-table`).evaluate((shown) => {
    const { x, y, width, height } = shown.getBoundingClientRect();
    return { x: x - 20, y: y + scrollY, width: width + 40, height };
  });
  await page.screenshot({ path: `${PICTURES}/${name}.png`, fullPage: true, clip });
}

/** Does what Chrome's translator does: it replaces each text node that it may translate. */
function simulateTranslation(root) {
  for (const element of root.querySelectorAll(":not(textarea, option)")) {
    const texts = [...element.childNodes].filter((node) => node.nodeName === "#text");
    for (const text of element.translate ? texts : []) {
      const font = root.ownerDocument.createElement("font");
      font.textContent = text.textContent;
      text.replaceWith(font);
    }
  }
}

test("a translated page shows the status of the latest response", async (t) => {
  const service = await startService();
  t.after(() => service.stop());
  const { page } = await open(`${service.url}/docs`);
  await authorize(page);
  await tryItOut(page);
  assert.equal((await execute(page)).status, 201);
  await page.locator(CREATE).evaluate(simulateTranslation);
  await setBody(page, { quantity: 7 });
  await page.click(`${CREATE} .btn.execute`);
  await page.waitForSelector(`${CREATE} .live-responses-table tbody .response-col_status:has-text("422")`);
});

test("the example begins with the item, and a line beside Execute tells a replay", async (t) => {
  const service = await startService();
  t.after(() => service.stop());
  const { page } = await open(`${service.url}/docs`);
  await authorize(page);
  await tryItOut(page);
  const example = JSON.parse(await page.inputValue(`${CREATE} textarea.body-param__text`));
  assert.deepEqual(Object.keys(example).slice(0, 5), ["item_code", "quantity", "reserved_by", "starts_at", "ends_at"]);
  for (const hasText of ["201 · not a replay", "201 · a replay of the stored response"]) {
    await page.click(`${CREATE} .btn.execute`);
    const { y, height } = await page.locator(`${CREATE} .result-line`, { hasText }).boundingBox();
    assert.ok(y > 0 && y + height <= 800, `the line is at ${y}`);
  }
});

test("the line beside Execute describes only the latest click", async (t) => {
  const service = await startService();
  t.after(() => service.stop());
  const { page } = await open(`${service.url}/docs`);
  const lineIs = (text, operation = CREATE) => page.locator(`${operation} .result-line`, { hasText: new RegExp(`^${text}$`) }).waitFor({ state: "attached" });
  const clickShows = async (text, operation = CREATE) => {
    await page.click(`${operation} .btn.execute`);
    await lineIs(text, operation);
  };
  await authorize(page);
  await tryItOut(page);
  await setBody(page, { item_code: "SOLD-OUT" });
  await clickShows("422 · booking-rejected · not a replay");
  await clickShows("422 · booking-rejected · a replay of the stored response");
  for (const [response, line] of [
    [{ status: 504, body: "<h1>Gateway Timeout</h1>" }, "504 from a gateway · No response.*send it again unchanged.*Stay in this tab.*"],
    [{ status: 502, json: { code: { gateway: 7 } } }, "502 from a gateway · No response.*"],
    [{ status: 500, json: { code: "UPSTREAM" } }, "500 from a gateway · No response.*"],
    [{ status: 503, json: { code: "booking-system-busy", retry: "same_key" } }, "503 · booking-system-busy · .*send it again unchanged.*"],
  ]) {
    await page.route("**/reservations", (route) => route.fulfill(response), { times: 1 });
    await clickShows(line);
  }

  const held = new Promise((resolve) => page.route("**/reservations", resolve, { times: 1 }));
  await clickShows("");
  await (await held).abort();
  await lineIs("No response.*Stay in this tab.*");
  await page.click(`${CREATE} .new-key`);
  await setBody(page, { item_code: "ROOM-101" });
  await clickShows("201 · not a replay");
  await keyInput(page).fill("");
  await page.waitForTimeout(1000); // Swagger UI reads a field only after a pause in the typing
  await clickShows("");
  await page.waitForSelector(`${CREATE} .validation-errors`);

  await tryItOut(page, ENSURE);
  await setBody(page, { item_code: "SOLD-OUT" }, ENSURE);
  await clickShows("422 · booking-rejected", ENSURE);
  await clickShows("422 · booking-rejected · a replay of the stored response", ENSURE);
  await tryItOut(page, KEY);
  await clickShows("200", KEY);
});

test("a key that the browser cannot send is reported as not sent", async (t) => {
  const service = await startService();
  t.after(() => service.stop());
  const { page } = await open(`${service.url}/docs`);
  const posted = [];
  page.on("request", (request) => request.method() === "POST" && posted.push(request.headers()["idempotency-key"]));
  await authorize(page);
  await tryItOut(page);
  await keyInput(page).fill("テスト");
  await page.waitForTimeout(1000); // Swagger UI reads a field only after a pause in the typing
  await page.click(`${CREATE} .btn.execute`);
  const line = page.locator(`${CREATE} .result-line`, { hasText: /./ });
  assert.equal(await line.innerText(), "This attempt was not sent. Use only ASCII characters in Idempotency-Key.");
  await page.click(`${CREATE} .new-key`);
  assert.equal((await execute(page)).status, 201);
  assert.deepEqual(posted, [await keyInput(page).inputValue()]);
});

test("a replay fills in its ETag only if the page knows no newer one", async (t) => {
  const service = await startService();
  t.after(() => service.stop());
  const { page } = await open(`${service.url}/docs`);
  await authorize(page);
  await tryItOut(page);
  await execute(page);
  await tryItOut(page, CHANGE);
  assert.equal((await execute(page, CHANGE)).status, 200);
  const prepareChange = async (quantity) => {
    await page.click(`${CHANGE} .new-key`);
    await setBody(page, { quantity }, CHANGE);
  };

  assert.match((await execute(page)).text, /idempotent-replayed: true/);
  await prepareChange(7);
  assert.equal((await execute(page, CHANGE)).status, 200, "the replayed POST has an older ETag");

  await prepareChange(8);
  await page.route("**/reservations/*", (route) => route.fetch().then(() => route.abort()), { times: 1 });
  await page.click(`${CHANGE} .btn.execute`);
  await page.waitForSelector(`${CHANGE} .result-line:has-text("No response")`);
  assert.match((await execute(page, CHANGE)).text, /idempotent-replayed: true/);
  await prepareChange(9);
  assert.equal((await execute(page, CHANGE)).status, 200, "only the replay of the lost change has the newest ETag");
});

test("the steps suggested on the page work", async () => {
  const service = await startService({ SHUTDOWN_GRACE: "1s" }); // the sandbox still delays repeated calls
  try {
    const { page, faults } = await open(`${service.url}/docs`);
    await picture(page, "docs-light");
    assert.match(await page.innerText(".try"), /^(?!.*really books).*After a 201 or 202, a reload makes a new key, which books again.*SLOW-/s);
    await authorize(page);
    await tryItOut(page);

    const key = await keyInput(page).inputValue();
    assert.match(key, /^"[0-9a-f-]{36}"$/);
    const first = await execute(page);
    assert.equal(first.status, 201);
    assert.equal(await first.request.headerValue("authorization"), `Bearer ${TOKEN}`);
    assert.equal(await first.request.headerValue("idempotency-key"), key);
    assert.doesNotMatch(first.text, /idempotent-replayed/);

    const again = await execute(page);
    assert.equal(again.status, 201);
    assert.match(again.text, /idempotent-replayed: true/);
    assert.equal(again.headers["location"], first.headers["location"]);
    await pictureOfResponse(page, "docs-replayed-light");

    await setBody(page, { quantity: 2 });
    const other = await execute(page);
    assert.equal(other.status, 422);
    assert.match(other.text, /key-reused/);
    assert.match(other.text, /\/quantity/);

    await tryItOut(page, KEY);
    assert.match((await execute(page, KEY)).text, new RegExp(`${key}.*"completed"`, "s"));

    await page.click(`${CREATE} .new-key`);
    assert.notEqual(await keyInput(page).inputValue(), key);
    const step = await page.innerText(".try .sandbox");
    await setBody(page, { item_code: /SLOW-\d+/.exec(step)[0] });
    const prefer = page.locator(`${CREATE} input[placeholder="Prefer"]`);
    await prefer.fill(/Prefer to ([\w=-]+)/.exec(step)[1]);
    assert.equal((await execute(page)).status, 202);
    const busy = await execute(page);
    assert.equal(busy.status, 409);
    assert.match(busy.text, /key-in-progress/);
    assert.match(busy.text, /retry-after: \d/);
    assert.match((await execute(page, KEY)).text, new RegExp(`${await keyInput(page).inputValue()}.*"in_progress"`, "s"));
    let settled = busy;
    for (let tries = 0; [409, 202, 503].includes(settled.status) && tries < 60; tries += 1) {
      await page.waitForTimeout(1000);
      settled = await execute(page);
    }
    assert.equal(settled.status, 201);
    await tryItOut(page, CHANGE);
    assert.equal((await execute(page, CHANGE)).status, 200);

    assert.deepEqual(faults, []);
    await page.close();
  } finally {
    await service.stop();
  }
});

test("an order is booked once, shows its ticket and is cancelled, on every visit", async () => {
  const service = await startService();
  try {
    for (const visit of ["first", "second"]) {
      const { page, faults } = await open(`${service.url}/docs`);
      await authorize(page);
      await tryItOut(page);
      assert.equal((await execute(page)).status, 201, "the other example uses no order up");
      for (const operation of [ENSURE, TICKET, CANCEL]) await tryItOut(page, operation);
      const made = await execute(page, ENSURE);
      assert.deepEqual([made.status, (await execute(page, ENSURE)).status], [201, 200], visit);
      const ticket = await execute(page, TICKET);
      assert.ok(ticket.request.url().endsWith(`${made.headers["location"]}/booking`));
      assert.equal(ticket.status, 200);
      assert.match(ticket.text, /ticket/);
      await setBody(page, { client_reference: made.request.postDataJSON().client_reference }, CANCEL);
      assert.equal((await execute(page, CANCEL)).status, 204);
      assert.match((await execute(page, ENSURE)).text, /"cancelled"/);
      assert.deepEqual(faults, []);
      await page.close();
    }
  } finally {
    await service.stop();
  }
});

test("the 202 of a creation says to read Location, and that a resend gets a new deadline", async (t) => {
  const service = await startService();
  t.after(() => service.stop());
  const { page } = await open(`${service.url}/docs`);
  for (const operation of [CREATE, ENSURE]) {
    await page.click(`${operation} .opblock-summary-control`);
    const text = await page.innerText(`${operation} .response[data-code="202"]`);
    assert.match(text, /Read Location until.*A resend restarts.*new deadline/s);
    assert.doesNotMatch(text, /again/);
  }
  await page.close();
});

test("the first screen shows the operations, and their errors are folded", async () => {
  const service = await startService();
  try {
    for (const viewport of [{ width: 1280, height: 800 }, { width: 390, height: 844 }]) {
      const { page } = await open(`${service.url}/docs`, { viewport });
      const order = await page.locator(".opblock").evaluateAll((all) => all.map(({ id }) => `#${id}`));
      assert.deepEqual(order.slice(0, 7), [CREATE, KEY, CHANGE, TICKET, ENSURE, READ, CANCEL]);
      const { y, height } = await page.locator(ENSURE).boundingBox();
      assert.ok(y + height <= viewport.height, `the fifth operation ends at ${y + height}`);
      await authorize(page);
      await tryItOut(page);
      const documented = (status) => page.locator(`${CREATE} .response[data-code="${status}"]`).isVisible();
      assert.deepEqual([await documented(201), await documented(503)], [true, false]);
      await execute(page);
      assert.equal(await documented(201), false);
      await page.click(`${CREATE} .fold`);
      assert.deepEqual([await documented(201), await documented(503)], [true, true]);
      await page.close();
    }
  } finally {
    await service.stop();
  }
});

test("the page is dark if the user's system is", async () => {
  const service = await startService();
  try {
    const { page, faults } = await open(`${service.url}/docs/`, { colorScheme: "dark" });
    await picture(page, "docs-dark");
    await tryItOut(page); // makes the page much higher than the window
    await page.click(".auth-wrapper .authorize");
    await page.locator(".modal-ux").waitFor();
    await page.evaluate(() => scrollTo(0, 0)); // a dialog stays in the window
    const dialog = await page.locator(".modal-ux").boundingBox();
    assert.ok(dialog.y >= 0 && dialog.y + dialog.height <= page.viewportSize().height, `the dialog is at ${dialog.y}`);
    await page.click(".modal-ux .close-modal");
    await authorize(page);
    await execute(page);
    await execute(page);
    await pictureOfResponse(page, "docs-replayed-dark");
    assert.deepEqual(faults, []);
    await page.close();
  } finally {
    await service.stop();
  }
});

test("a change takes its id and If-Match from the last response, and has a key of its own", async () => {
  const service = await startService();
  try {
    const { page, faults } = await open(`${service.url}/docs`);
    await authorize(page);
    await tryItOut(page);
    const made = await execute(page);
    await tryItOut(page, CHANGE);
    const first = await execute(page, CHANGE);
    assert.equal(first.status, 200);
    assert.ok(first.request.url().endsWith(made.headers["location"]));
    assert.match((await execute(page, CHANGE)).text, /idempotent-replayed: true/);

    await page.click(`${CHANGE} .new-key`);
    assert.equal(await keyInput(page).inputValue(), await made.request.headerValue("idempotency-key"));
    await setBody(page, { quantity: 7 }, CHANGE);
    const second = await execute(page, CHANGE);
    assert.deepEqual([second.status, await second.request.headerValue("if-match")], [200, first.headers["etag"]]);

    const ifMatch = page.locator(`${CHANGE} input[placeholder="If-Match"]`);
    const unquoted = second.headers["etag"].replaceAll('"', "");
    await ifMatch.fill(unquoted);
    await page.click(`${CHANGE} .new-key`);
    await execute(page); // does not replace what the user typed
    assert.match((await execute(page, CHANGE)).text, /with its double quotes/);
    assert.deepEqual(faults, []);
    await page.close();
  } finally {
    await service.stop();
  }
});

test("with a booking system of its own, the page says that it really books", async () => {
  const other = await startService();
  const service = await startService({ BOOKING_URL: other.bookingUrl });
  try {
    const { page } = await open(`${service.url}/docs`);
    assert.match(await page.innerText(".try"), /Execute really books(?!.*SLOW-)/s);
    await page.close();
  } finally {
    await service.stop();
    await other.stop();
  }
});

test("the guide is in Japanese if the browser prefers that, and has the same steps", async (t) => {
  const service = await startService();
  t.after(() => service.stop());
  const guides = [];
  for (const [locale, title] of [["de-DE", /^Try it/], ["ja-JP", /^試してみる/]]) {
    const { page } = await open(`${service.url}/docs`, { locale });
    assert.match(await page.innerText(".try"), title);
    const parts = await page.locator(".try :is(p, li)").evaluateAll((all) => all.map((part) => part.outerHTML));
    guides.push(parts.map((html) => new Set(html.match(/class="\w+"|<(em|code)>[^<]+|\b\d{3}\b/g))));
    await page.close();
  }
  assert.deepEqual(guides[1], guides[0]);
});

test("SLOW-5 twice, in two tabs with one key", async () => {
  const service = await startService();
  try {
    const tabs = [await open(`${service.url}/docs`), await open(`${service.url}/docs`)];
    for (const { page } of tabs) {
      await authorize(page);
      await tryItOut(page);
      await setBody(page, { item_code: "SLOW-5" });
    }
    const [{ page: first }, { page: second }] = tabs;
    await keyInput(second).fill(await keyInput(first).inputValue());
    const sent = first.waitForRequest((request) => request.method() === "POST");
    const running = execute(first);
    await sent;
    assert.equal((await execute(second)).status, 409);
    assert.equal((await running).status, 201);
    assert.match((await execute(second)).text, /idempotent-replayed: true/);
    for (const { page } of tabs) await page.close();
  } finally {
    await service.stop();
  }
});

test("without a token the page shows why", async () => {
  const service = await startService();
  try {
    const { page } = await open(`${service.url}/docs`);
    await tryItOut(page);
    const refused = await execute(page);
    assert.equal(refused.status, 401);
    assert.match(refused.text, /unauthenticated/);
    await page.close();
  } finally {
    await service.stop();
  }
});

for (const strips of [true, false]) {
  test(`under a sub-path, behind a proxy that forbids inline code and ${strips ? "strips it" : "passes it on"}`, async (t) => {
    const port = await freePort();
    const service = await startService({ PUBLIC_URL: `http://127.0.0.1:${port}/booking` });
    const proxy = await startProxy(port, service.port, "/booking", strips, "script-src 'self'; style-src 'self'");
    try {
      for (const path of ["/", ""]) {
        const response = await fetch(proxy.url + path);
        await response.text();
        assert.deepEqual([response.status, response.url], [200, `${proxy.url}/docs`], `/booking${path} leads to the page`);
      }
      for (const path of ["/docs", "/docs/"]) {
        await t.test(`opened as /booking${path}`, async () => {
          const { page, faults } = await open(proxy.url + path);
          assert.equal(await page.isVisible(".try .real"), false, "the page has its styles");
          await authorize(page);
          await tryItOut(page);
          const made = await execute(page);
          assert.equal(made.status, 201);
          assert.equal(made.request.url(), `${proxy.url}/reservations`);
          // The browser must be able to follow the Location unchanged.
          const read = await page.evaluate(
            async ([location, token]) => (await fetch(location, { headers: { Authorization: `Bearer ${token}` } })).status,
            [made.headers["location"], TOKEN],
          );
          assert.equal(read, 200);
          assert.deepEqual(faults, []);
          await page.close();
        });
      }
    } finally {
      await proxy.stop();
      await service.stop();
    }
  });
}
