/**
 * Books every row of a CSV file exactly once, even if you kill it at any moment and run it again.
 *
 *     node book-csv.js http://127.0.0.1:8000 reservations.csv [FOLDER]
 *
 * The file has the columns order, item_code, quantity and reserved_by. It is checked as a whole before anything is booked.
 * An order number is text: 0017 and 17 are different orders, and a spreadsheet may turn one into the other.
 * The server remembers each order number, so it must be unique in your account, also across files.
 * It does not remember a refusal for long, so a later run may book a row that was refused. Remove such a row if you gave it up.
 * Earlier versions of this program kept keys in FOLDER ("intents" by default). Their orders go on under these keys.
 */
import { isUtf8 } from "node:buffer";
import { lstatSync, readdirSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { argv, env } from "node:process";

import { parse } from "csv-parse/sync";

import { Client, type NewReservation, Rejected, ReservationError } from "../src/index.js";
import { FileStore } from "../src/file-store.js";

const COLUMNS = ["order", "item_code", "quantity", "reserved_by"];

/** Throws if an order could be missed, or taken for another one. */
function read(content: Buffer): Map<string, NewReservation> {
  const text = decode(content);
  const [firstLine = ""] = text.split("\n", 1);
  const count = (separator: string) => firstLine.split(separator).length;
  const delimiter = [",", ";", "\t"].reduce((best, separator) => (count(separator) > count(best) ? separator : best));
  const record_delimiter = ["\r\n", "\n", "\r"];
  const options = { delimiter, record_delimiter, info: true, relax_column_count: true, trim: true, skip_records_with_empty_values: true };
  const rows = parse(text, options) as unknown as { record: string[]; info: { lines: number } }[];
  const header = (rows.shift()?.record ?? []).map((name) => name.toLowerCase());
  const missing = COLUMNS.filter((name) => header.filter((other) => other === name).length !== 1);
  if (missing.length > 0) throw new Error(`line 1 must name each of the columns ${COLUMNS.join(", ")} once; check ${missing.join(", ")}`);
  const orders = new Map<string, NewReservation>();
  for (const { record, info } of rows) {
    const refuse = (reason: string) => new Error(`line ${info.lines}: ${reason}`);
    if (record.length !== header.length) throw refuse(`${record.length} cells, not ${header.length}; put a text that contains "${delimiter}" in quotes`);
    const [order = "", item_code = "", quantity = "", reserved_by = ""] = COLUMNS.map((name) => record[header.indexOf(name)]);
    const empty = COLUMNS.find((name) => record[header.indexOf(name)] === "");
    if (empty !== undefined) throw refuse(`${empty} is missing`);
    if (/^\d([.,]\d+)?E\+?\d+$/i.test(order)) {
      const advice = "format the column as text and restore the original number, because another one books again";
      throw refuse(`a spreadsheet has rounded the order number to ${order}; ${advice}`);
    }
    if (orders.has(order)) throw refuse(`order ${order} is there twice`);
    if (!/^\d{1,9}$/.test(quantity)) throw refuse(`the quantity must be a whole number, not "${quantity}"`);
    orders.set(order, { item_code, quantity: Number(quantity), reserved_by });
  }
  return orders;
}

/** Spreadsheets mark UTF-8 and UTF-16 with a byte-order mark. Any other encoding could only be guessed. */
function decode(content: Buffer): string {
  const mark = content.subarray(0, 2).toString("hex");
  if (mark === "fffe" || mark === "feff") return new TextDecoder(mark === "fffe" ? "utf-16le" : "utf-16be").decode(content);
  const wrong = isUtf8(content) ? -1 : content.toString("latin1").split("\n").findIndex((line) => !isUtf8(Buffer.from(line, "latin1")));
  if (wrong >= 0) throw new Error(`line ${wrong + 1} is not UTF-8; save the file as CSV UTF-8`);
  return new TextDecoder().decode(content);
}

async function main([baseUrl, file, intents = "intents"]: string[]): Promise<void> {
  if (baseUrl === undefined || file === undefined) throw new Error("usage: book-csv URL ROWS.csv [FOLDER]");
  const token = env["RESERVATION_TOKEN"];
  const orders = read(await readFile(file));
  // `ensure` may not see an order that was begun under a key. So a folder that cannot be read is an error, not an absent one.
  const keys = lstatSync(intents, { throwIfNoEntry: false }) && readdirSync(intents).length > 0 ? new FileStore(intents) : null;
  const client = new Client(baseUrl, keys, token === undefined ? {} : { token });
  for (const [order, wanted] of orders) {
    const reference = `order-${order}`; // not the row's position, which changes when somebody adds a row
    try {
      const { reservation } = (await keys?.find(reference)) ? await client.create(reference, wanted) : await client.ensure(reference, wanted);
      if (reservation.status === "cancelled") {
        console.error(`book-csv: ${reference} was booked, but its reservation ${reservation.id} is cancelled`);
        process.exitCode = 1;
      } else {
        console.log(order, reservation.id);
      }
    } catch (error) {
      // A row that is sold out or invalid must not stop the orders after it.
      if (!(error instanceof Rejected || (error instanceof ReservationError && Object.keys(error.fields).length > 0))) throw error;
      console.error(`book-csv: ${error.message}`);
      process.exitCode = 1;
    }
  }
}

main(argv.slice(2)).catch((error: unknown) => {
  console.error(`book-csv: ${error instanceof Error ? error.message : error}`);
  process.exitCode = 1;
});
