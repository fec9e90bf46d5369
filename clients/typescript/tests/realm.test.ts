/** Runs the package as Jest does: its code gets globals of its own, and the modules of Node.js keep theirs. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { compileFunction, createContext } from "node:vm";

import { FakeServer, MADE, newFolder, NO_CONNECTION, ROOM } from "./support.js";

const context = createContext({ AbortController, Blob, clearTimeout, console, crypto, Headers, performance, Request, setTimeout, TextDecoder, TextEncoder, URL });
const loaded = new Map<string, object>();

function load(name: string): object {
  if (!name.startsWith("./")) return createRequire(import.meta.url)(name);
  if (!loaded.has(name)) {
    loaded.set(name, {});
    const source = readFileSync(fileURLToPath(new URL(`../cjs/${name}`, import.meta.url)), "utf8");
    compileFunction(source, ["exports", "require"], { parsingContext: context })(loaded.get(name), load);
  }
  return loaded.get(name)!;
}

const { Client } = load("./index.js") as typeof import("../src/index.js");
const { FileStore } = load("./file-store.js") as typeof import("../src/file-store.js");

test("FileStore books in another realm", async () => {
  const server = new FakeServer();
  const client = new Client("http://shop.test", new FileStore(await newFolder()), server.options);
  for (const attempts of [1, 0]) {
    const answer = await client.create("order", ROOM);
    assert.deepEqual([answer.reservation.id, answer.attempts], [MADE.id, attempts]);
  }
});

test("a failed fetch of another realm keeps its cause", async () => {
  const client = new Client("http://shop.test", null, { deadline: 50, fetch: NO_CONNECTION });
  await assert.rejects(client.ensure("order", ROOM), { message: /connection refused/ });
});
