/** The loop for orval's client `fetch`. ../loops.py runs it. */
import { ensureReservation, type EnsureReservation, type Problem } from "./orval.js";

const [baseUrl = "", token = "", number = "", seconds = ""] = process.argv.slice(2);
// The generated code has relative addresses, unless `output.baseUrl` is set.
const absolute = fetch;
globalThis.fetch = (path, options) => absolute(`${baseUrl}${String(path)}`, options);

/** The order was booked and then cancelled. Its number never books again. */
class Cancelled extends Error {}
/** The order was not booked. After any other error it stays open. */
class Refused extends Error {}

/** Adds the words of the booking system, and each invalid field. */
function explain({ detail, reason_text, errors = [] }: Problem) {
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

async function ensure(order: EnsureReservation, deadline: number) {
  while (performance.now() < deadline) {
    const headers = { Authorization: `Bearer ${token}` };
    const options = { headers, signal: AbortSignal.timeout(40_000) };
    const result = await ensureReservation(order, undefined, options).catch(() => {});
    if ((result?.status === 200 || result?.status === 201) && result.data?.id) {
      if (result.data.status === "cancelled") throw new Cancelled("the order is cancelled");
      return result.data;
    }
    stopIfFinal(result?.data);
    const wait = Number(result?.headers.get("Retry-After")) || 1;
    const pause = 1000 * (wait + Math.random() * Math.min(wait / 2, 5));
    if (performance.now() + pause >= deadline) break;
    await new Promise((wake) => setTimeout(wake, pause));
  }
  throw new Error("the order may be booked: send it again later, or cancel it");
}

const order = { item_code: "ROOM", quantity: 1, reserved_by: number, client_reference: number };
console.log((await ensure(order, performance.now() + 1000 * Number(seconds))).id);
