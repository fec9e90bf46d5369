/** A shop that keeps nothing but its orders: `shop.js URL TOKEN FOLDER`. ../kill_shops.py describes the folder. */
import { readdir, readFile, rm } from "node:fs/promises";
import { basename, join } from "node:path";
import { argv } from "node:process";
import { setTimeout as sleep } from "node:timers/promises";

import createClient from "openapi-fetch";
import type { paths } from "./schema.js";

const [baseUrl = "", token = "", folder = ""] = argv.slice(2);
const client = createClient<paths>({ baseUrl, headers: { Authorization: `Bearer ${token}` } });

/**
 * Returns the response's status and the outcome: the id of the reservation, "cancelled" or "refused".
 * Returns nothing if the order stays open.
 */
async function book(number: string, item_code: string): Promise<string | undefined> {
  const body = { item_code, quantity: 1, reserved_by: number, client_reference: number };
  const result = await client.POST("/reservations/ensure", { body, signal: AbortSignal.timeout(40_000) }).catch(() => undefined);
  if (result?.data?.id !== undefined && [200, 201].includes(result.response.status)) {
    return result.data.status === "cancelled" ? "200 cancelled" : `${result.response.status} ${result.data.id}`;
  }
  return result?.error?.code === "booking-rejected" ? "422 refused" : undefined;
}

/**
 * Returns the response's status and the outcome: "cancelled", or "stays-booked" if the booking system refuses.
 * Returns nothing if the shop has to ask again.
 */
async function cancel(client_reference: string): Promise<string | undefined> {
  const request = { body: { client_reference }, signal: AbortSignal.timeout(40_000) };
  const result = await client.POST("/reservations/cancel", request).catch(() => undefined);
  if (result?.response.status === 204) return "204 cancelled";
  return result?.error?.code === "booking-rejected" ? "422 stays-booked" : undefined;
}

for (; ; await sleep(1000)) {
  for (const file of (await readdir(folder)).sort(() => Math.random() - 0.5)) {
    const item = await readFile(join(folder, file), "utf8").catch(() => undefined); // the other worker may have finished it
    const number = basename(file, ".cancel");
    const outcome = item && (await (number === file ? book(number, item) : cancel(number)));
    if (!outcome) continue;
    console.log(`${number} ${outcome}`);
    await rm(join(folder, file), { force: true });
  }
}
