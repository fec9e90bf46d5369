/** The loop for openapi-typescript with openapi-fetch. ../loops.py runs it. */
import createClient from "openapi-fetch";
import type { components, paths } from "./schema.js";

const [baseUrl = "", token = "", number = "", seconds = ""] = process.argv.slice(2);

const client = createClient<paths>({ baseUrl, headers: { Authorization: `Bearer ${token}` } });

async function ensure(body: components["schemas"]["EnsureReservation"], deadline: number) {
  while (performance.now() < deadline) {
    const signal = AbortSignal.timeout(40_000);
    const result = await client.POST("/reservations/ensure", { body, signal }).catch(() => {});
    if (result?.data?.id) return result.data;
    const status = result?.response.status ?? 0;
    if (status >= 400 && status < 500 && ![408, 409, 429].includes(status)) throw result?.error;
    const wait = Number(result?.response.headers.get("Retry-After")) || 1;
    await new Promise((wake) => setTimeout(wake, wait * (1000 + 500 * Math.random())));
  }
  throw new Error("the order may be booked: send it again later, or cancel it");
}

const order = { item_code: "ROOM", quantity: 1, reserved_by: number, client_reference: number };
console.log((await ensure(order, performance.now() + 1000 * Number(seconds))).id);
