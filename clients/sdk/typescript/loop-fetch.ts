/** The loop for openapi-typescript with openapi-fetch. ../loops.py runs it. */
import createClient from "openapi-fetch";
import type { components, paths } from "./schema.js";

const [baseUrl = "", token = "", number = "", seconds = ""] = process.argv.slice(2);

const client = createClient<paths>({ baseUrl, headers: { Authorization: `Bearer ${token}` } });

/** The order was booked and then cancelled. Its number never books again. */
class Cancelled extends Error {}
/** The order was not booked. After any other error it stays open. */
class Refused extends Error {}

/** Adds the words of the booking system, and each invalid field. */
function explain({ detail, reason_text, errors = [] }: components["schemas"]["Problem"]) {
  const fields = errors.map((error) => `${error.pointer} ${error.detail}`);
  return [detail, reason_text, ...fields].filter(Boolean).join("\n");
}

/** An error without our problem body comes from a gateway, and says nothing about the order. */
function stopIfFinal(body: unknown) {
  const problem = Object(body);
  const { code, retry } = problem;
  if (code === "booking-rejected") throw new Refused(`the order was refused: ${explain(problem)}`);
  if (["never", "corrected", "new_key"].includes(retry)) {
    throw new Error(`the order may be booked, so keep it open: ${code}: ${explain(problem)}`);
  }
}

async function ensure(body: components["schemas"]["EnsureReservation"], deadline: number) {
  while (performance.now() < deadline) {
    const signal = AbortSignal.timeout(40_000);
    const result = await client.POST("/reservations/ensure", { body, signal }).catch(() => {});
    if (result?.data?.id && [200, 201].includes(result.response.status)) {
      if (result.data.status === "cancelled") throw new Cancelled("the order is cancelled");
      return result.data;
    }
    stopIfFinal(result?.error);
    const wait = Number(result?.response.headers.get("Retry-After")) || 1;
    const pause = 1000 * (wait + Math.random() * Math.min(wait / 2, 5));
    if (performance.now() + pause >= deadline) break;
    await new Promise((wake) => setTimeout(wake, pause));
  }
  throw new Error("the order may be booked: send it again later, or cancel it");
}

const order = { item_code: "ROOM", quantity: 1, reserved_by: number, client_reference: number };
console.log((await ensure(order, performance.now() + 1000 * Number(seconds))).id);
