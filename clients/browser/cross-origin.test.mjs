/** Tests the TypeScript helper in a page of another origin, where CORS limits what it may send and read. */
import assert from "node:assert/strict";
import { after, before, test } from "node:test";

import { launch } from "./chromium.mjs";
import { freePort, startService, TOKEN } from "./service.mjs";
import { startShop } from "./shop.mjs";

let browser, shop, lanShop, service;
before(async () => {
  // Browsers trust loopback addresses like https, but not a name in a local network.
  browser = await launch("--host-resolver-rules=MAP shop.test 127.0.0.1");
  shop = await startShop(await freePort());
  lanShop = shop.url.replace("127.0.0.1", "shop.test");
  service = await startService({ CORS_ORIGINS: `${shop.url},${lanShop}` });
});
after(async () => {
  await browser?.close();
  await shop?.stop();
  await service?.stop();
});

/** Opens the shop's page. `requests` collects the requests to the service, without preflights and questions for the time. */
async function open(url = shop.url) {
  const page = await browser.newPage();
  page.setDefaultTimeout(30_000);
  const requests = [];
  const counts = (url) => url.startsWith(service.url) && !url.endsWith("/idempotency-policy");
  page.on("request", (request) => counts(request.url()) && requests.push(request));
  await page.goto(url);
  await page.waitForFunction("window.book");
  return { page, requests };
}

/** Books with the helper inside the page. `deadline` is in milliseconds. */
function book(page, intent, item, reservedBy, deadline = 20_000) {
  const reservation = { item_code: item, quantity: 1, reserved_by: reservedBy };
  const options = { deadline, attemptTimeout: 10_000, pause: 200 };
  return page.evaluate((args) => window.book(...args), [service.url, TOKEN, intent, reservation, options]);
}

async function bookings(reservedBy) {
  const response = await fetch(`${service.url}/reservations?limit=100`, { headers: { Authorization: `Bearer ${TOKEN}` } });
  return (await response.json()).items.filter((item) => item.reserved_by === reservedBy).length;
}

const keysOf = async (requests) => new Set(await Promise.all(requests.map((request) => request.headerValue("idempotency-key"))));

test("a page may send the key and read the ETag", async () => {
  const { page, requests } = await open();
  const made = await book(page, "order-1", "ROOM-101", "first");
  assert.equal(made.result, "done", made.message);
  assert.match(made.etag, /^"[0-9a-f]+"$/); // null if CORS did not expose the header
  assert.equal(made.replayed, false);
  assert.equal(requests.length, 1);
  assert.match(await requests[0].headerValue("idempotency-key"), /^"[0-9a-f-]{36}"$/);

  // After a reload the response comes from the store.
  await page.reload();
  await page.waitForFunction("window.book");
  const again = await book(page, "order-1", "ROOM-101", "first");
  assert.deepEqual([again.reservation.id, again.attempts], [made.reservation.id, 0]);
  assert.equal(await bookings("first"), 1);
  await page.close();
});

test("a page may add headers of its own, but no cookies", async () => {
  const { page } = await open();
  const headers = { Authorization: `Bearer ${TOKEN}`, "sentry-trace": "1", baggage: "a=b", "X-Requested-With": "XMLHttpRequest" };
  const send = ([url, options]) => fetch(url, options).then((response) => response.status, () => "blocked");
  const url = `${service.url}/reservations`;
  assert.equal(await page.evaluate(send, [url, { headers }]), 200);
  assert.equal(await page.evaluate(send, [url, { headers, credentials: "include" }]), "blocked");
  await page.close();
});

test("a reload during the request keeps the key", async () => {
  const { page, requests } = await open();
  const sent = page.waitForRequest((request) => request.method() === "POST");
  book(page, "order-2", "SLOW-4", "reloaded").catch(() => {}); // the reload aborts this call
  await sent;
  await page.waitForTimeout(500);
  await page.reload();
  await page.waitForFunction("window.book");
  const began = performance.now();
  const made = await book(page, "order-2", "SLOW-4", "reloaded");
  assert.equal(made.result, "done", made.message);
  assert.equal(made.replayed, true);
  // If the page could not read `Retry-After`, the helper would retry every 200 ms instead of every second.
  assert(performance.now() - began >= (made.attempts - 1) * 1000, `${made.attempts} attempts`);
  assert.equal((await keysOf(requests)).size, 1);
  assert.equal(await bookings("reloaded"), 1);
  await page.close();
});

test("two tabs with one intent book once", async () => {
  const context = await browser.newContext();
  const tabs = [await context.newPage(), await context.newPage()];
  for (const page of tabs) {
    await page.goto(shop.url);
    await page.waitForFunction("window.book");
  }
  const made = await Promise.all(tabs.map((page) => book(page, "order-3", "SLOW-1", "two-tabs")));
  assert.deepEqual(made.map(({ result }) => result), ["done", "done"]);
  assert.equal(made[0].reservation.id, made[1].reservation.id);
  assert.equal(await bookings("two-tabs"), 1);
  await context.close();
});

test("a damaged record in IndexedDB stops the request", async () => {
  const { page, requests } = await open();
  const broken = await book(page, "order-5", "SLOW-4", "damaged", 300);
  assert.equal(broken.result, "OutcomeUnknown", broken.message);
  const sent = requests.length;
  for (const wrong of [{ key: undefined }, { intent: "order-6" }, { state: "final" }, null]) {
    await page.evaluate(async (wrong) => {
      const opening = indexedDB.open("reservation-client");
      await new Promise((resolve) => (opening.onsuccess = resolve));
      const transaction = opening.result.transaction("intents", "readwrite");
      const intents = transaction.objectStore("intents");
      const reading = intents.get("order-5");
      reading.onsuccess = () => {
        window.whole ??= reading.result;
        intents.put(wrong && { ...window.whole, ...wrong }, "order-5");
      };
      await new Promise((resolve) => (transaction.oncomplete = resolve));
      opening.result.close();
    }, wrong);
    const refused = await book(page, "order-5", "SLOW-4", "damaged");
    assert.equal(refused.result, "DamagedRecord", refused.message);
    assert.match(refused.message, /order-5/);
  }
  assert.equal(requests.length, sent);
  await page.close();
});

test("a page in a local network without https may book", async () => {
  const { page } = await open(lanShop);
  assert.equal(await page.evaluate(() => typeof crypto.randomUUID), "undefined");
  const made = await book(page, "order-7", "ROOM-101", "local-network");
  assert.equal(made.result, "done", made.message);
  await page.close();
});

test("a page goes on after the browser closed its database", async () => {
  const { page } = await open();
  const outcomes = await page.evaluate(async ([url, token]) => {
    const { open } = indexedDB;
    const databases = [];
    let failures = 1;
    indexedDB.open = (...args) => {
      const opening = open.apply(indexedDB, failures-- > 0 ? ["reservation-client", 0.5] : args); // an invalid version fails
      opening.addEventListener("success", () => databases.push(opening.result));
      return opening;
    };
    const store = new window.BrowserStore();
    const client = new window.helper.Client(url, store, { token });
    const reservation = { item_code: "ROOM-101", quantity: 1, reserved_by: "background" };
    const first = await client.create("order-8", reservation);
    databases[0].close();
    return [first, await client.create("order-8", reservation), await store.unfinished()];
  }, [service.url, TOKEN]);
  assert.deepEqual([outcomes[1].reservation, outcomes[1].attempts], [outcomes[0].reservation, 0]);
  assert(!outcomes[2].includes("order-8"));
  assert.equal(await bookings("background"), 1);
  await page.close();
});

test("only pages of listed origins may call", async () => {
  const { page } = await open();
  const read = await page.evaluate(
    async ([url, token]) => {
      const headers = { Authorization: `Bearer ${token}`, "Content-Type": "application/json", "Idempotency-Key": '"readable"' };
      const body = JSON.stringify({ item_code: "SLOW-2", quantity: 1, reserved_by: "reader" });
      const ask = (prefer) => fetch(`${url}/reservations`, { method: "POST", headers: { ...headers, Prefer: prefer }, body });
      const [accepted, busy, replay] = [await ask("respond-async"), await ask("wait=0"), await ask("wait=10")];
      const summary = (response, ...names) => [response.status, ...names.map((name) => response.headers.get(name))];
      return [
        summary(accepted, "Date", "Location", "Preference-Applied", "Retry-After"),
        summary(busy, "Retry-After", "Link"),
        summary(replay, "Idempotent-Replayed", "Location", "ETag"),
      ];
    },
    [service.url, TOKEN],
  );
  assert.deepEqual(read.map(([status]) => status), [202, 409, 201]);
  assert(read.flat().every((value) => value !== null), JSON.stringify(read));
  assert.equal(read[2][1], "true");
  await page.close();

  const stranger = await startShop(await freePort());
  try {
    const { page } = await open(stranger.url);
    const refused = await book(page, "order-4", "ROOM-101", "stranger", 1500);
    assert.equal(refused.result, "OutcomeUnknown", refused.message);
    assert.equal(await bookings("stranger"), 0); // the preflight failed, so the browser never sent the POST
    await page.close();
  } finally {
    await stranger.stop();
  }
});
