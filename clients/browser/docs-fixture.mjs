/** Works the forms of Swagger UI. */
import assert from "node:assert/strict";

import { TOKEN } from "./service.mjs";

export const CREATE = "#operations-Reservations-createReservation";
export const KEY = "#operations-Reservations-getIdempotencyKey";
export const CHANGE = "#operations-Reservations-changeReservation";
export const ENSURE = "#operations-Reservations-ensureReservation";
export const TICKET = "#operations-Reservations-getBooking";
export const CANCEL = "#operations-Reservations-cancelOrder";
export const READ = "#operations-Reservations-getReservation";
export const DELETE = "#operations-Reservations-cancelReservation";

export async function authorize(page) {
  await page.click(".auth-wrapper .authorize");
  await page.fill(".modal-ux input", TOKEN);
  await page.click(".modal-ux .auth-btn-wrapper .authorize");
  await page.click(".modal-ux .btn-done");
}

export async function tryItOut(page, operation = CREATE) {
  await page.click(`${operation} .opblock-summary-control`);
  await page.click(`${operation} .try-out__btn`);
  const isInSight = (button) => button.getBoundingClientRect().bottom <= innerHeight;
  await page.waitForFunction(isInSight, await page.waitForSelector(`${operation} .btn.execute`));
}

export const keyInput = (page, operation = CREATE) => page.locator(`${operation} input[placeholder="Idempotency-Key"]`);

export async function setBody(page, change, operation = CREATE) {
  const text = page.locator(`${operation} textarea.body-param__text`);
  await text.fill(JSON.stringify({ ...JSON.parse(await text.inputValue()), ...change }, null, 2));
}

/** Presses Execute and returns the request as sent and the response as the page shows it. */
export async function execute(page, operation = CREATE) {
  const clear = page.locator(`${operation} .btn-clear`);
  if (await clear.isVisible()) await clear.click(); // otherwise this would read the previous response
  const responded = page.waitForResponse((response) => /\/(reservations|idempotency-keys)/.test(response.url()));
  await page.click(`${operation} .btn.execute`);
  const response = await responded;
  const shown = page.locator(`${operation} .live-responses-table`);
  await shown.waitFor();
  return {
    request: response.request(),
    status: Number(/^\d+/.exec(await shown.locator("tbody .response-col_status").innerText())?.[0]),
    text: await shown.innerText(),
    headers: response.headers(),
  };
}

export const field = (page, operation, name) => page.locator(`${operation} ${name === "body" ? ".body-param__text" : `input[placeholder="${name}"]`}`);

export const noteOf = (page, operation) => page.locator(`${operation} .earlier-reservation`);

export const contentOf = (request) => [request.url(), request.postDataJSON(), ...["if-match", "idempotency-key", "prefer"].map((name) => request.headers()[name])];

/** The service carries the request out, and its response is lost. */
export async function loseResponse(page, operation) {
    let sent;
    await page.route(/\/reservations/, (route) => route.fetch().then(() => ((sent = route.request()), route.abort())), { times: 1 });
    await page.click(`${operation} .execute`);
    await page.locator(`${operation} .result-line`, { hasText: "No response" }).waitFor();
    return sent;
}

export async function reload(page, ...operations) {
    // The address would unfold the last operation.
    await page.evaluate(() => globalThis.history.replaceState(null, "", globalThis.location.pathname));
    await page.reload();
    for (const operation of operations) await tryItOut(page, operation);
}

/** Both forms that cancel must be open. */
export async function assertNothingToCancel(page) {
    const [body, id, tag] = await Promise.all([[CANCEL, "body"], [DELETE, "id"], [DELETE, "If-Match"]].map((which) => field(page, ...which).inputValue()));
    assert.deepEqual([JSON.parse(body), id, tag], [{ client_reference: "" }, "", ""]);
}

/** Opens the page with a token, and with these operations ready for Execute. */
export async function openForms(t, browser, url, operations, locale = "en-GB") {
  const page = await browser.newPage({ locale, viewport: { width: 1280, height: 800 } });
  t.after(() => page.close());
  page.setDefaultTimeout(60_000);
  // Swagger UI draws all documented responses again after every input, which would take most of a test's time.
  const json = await (await fetch(`${url}/openapi.json`)).json();
  for (const operation of Object.values(json.paths).flatMap(Object.values)) operation.responses = { default: { description: "" } };
  await page.route("**/openapi.json", (route) => route.fulfill({ json }));
  await page.goto(`${url}/docs`);
  await authorize(page);
  for (const operation of operations) await tryItOut(page, operation);
  return page;
}
