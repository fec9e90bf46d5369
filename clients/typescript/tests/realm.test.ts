/**
 * Runs the package as Jest does: its code gets globals of its own, and the modules of Node.js keep theirs.
 * Like Jest, it needs `--experimental-vm-modules`.
 */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { createContext, SourceTextModule, SyntheticModule, type Module } from "node:vm";

import { FakeServer, MADE, newFolder, NO_CONNECTION, ROOM } from "./support.js";

const context = createContext({ AbortController, Blob, clearTimeout, console, crypto, Headers, performance, Request, setTimeout, TextDecoder, TextEncoder, URL });
const loaded = new Map<string, Module>();

/** Loads the package's own modules in the other realm, and all others in this one. */
async function resolve(name: string): Promise<Module> {
  if (name.startsWith("./")) {
    const source = () => readFileSync(new URL(`../src/${name}`, import.meta.url), "utf8");
    if (!loaded.has(name)) loaded.set(name, new SourceTextModule(source(), { context }));
    return loaded.get(name)!;
  }
  const exports = await import(name);
  const names = Object.keys(exports);
  return new SyntheticModule(names, function () { for (const each of names) this.setExport(each, exports[each]); }, { context });
}

async function load(name: string): Promise<object> {
  const module = await resolve(name);
  await module.link(resolve);
  await module.evaluate();
  return module.namespace;
}

const { Client } = (await load("./index.js")) as typeof import("../src/index.js");
const { FileStore } = (await load("./file-store.js")) as typeof import("../src/file-store.js");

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
