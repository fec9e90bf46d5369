/** Tests the example shop alone. ../../cases kills it while customers order. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { env } from "node:process";
import { test } from "node:test";

import Database from "better-sqlite3";

import { newFolder } from "./support.js";

test("the shop syncs each commit", async (t) => {
  env["SHOP_DATABASE"] = join(await newFolder(), "shop.db");
  const exec = t.mock.method(Database.prototype, "exec", () => {
    throw new Error("stopped at the first write");
  });
  await assert.rejects(import("../examples/shop.js"), /stopped at the first write/);
  const connection = exec.mock.calls[0]?.this as Database.Database;
  assert.equal(connection.pragma("synchronous", { simple: true }), 3); // EXTRA
});
