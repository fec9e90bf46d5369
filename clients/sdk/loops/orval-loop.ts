/** The loop for orval's client `fetch`. ../loops.py runs it. */
import { ensureReservation, type EnsureReservation } from "./orval.js";

const [baseUrl = "", token = "", number = "", seconds = ""] = process.argv.slice(2);
// The generated code has relative addresses, unless `output.baseUrl` is set.
const absolute = fetch;
globalThis.fetch = (path, options) => absolute(`${baseUrl}${String(path)}`, options);

async function ensure(order: EnsureReservation, deadline: number) {
  while (performance.now() < deadline) {
    const headers = { Authorization: `Bearer ${token}` };
    const options = { headers, signal: AbortSignal.timeout(40_000) };
    const result = await ensureReservation(order, undefined, options).catch(() => {});
    if ((result?.status === 200 || result?.status === 201) && result.data?.id) return result.data;
    const status = result?.status ?? 0;
    if (status >= 400 && status < 500 && ![408, 409, 429].includes(status)) throw result?.data;
    const wait = Number(result?.headers.get("Retry-After")) || 1;
    await new Promise((wake) => setTimeout(wake, wait * (1000 + 500 * Math.random())));
  }
  throw new Error("the order may be booked: send it again later, or cancel it");
}

const order = { item_code: "ROOM", quantity: 1, reserved_by: number, client_reference: number };
console.log((await ensure(order, performance.now() + 1000 * Number(seconds))).id);
