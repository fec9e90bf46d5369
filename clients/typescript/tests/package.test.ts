/** Uses the packed package in a CommonJS project outside the checkout. */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { copyFile, mkdir, readdir, symlink, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { execPath } from "node:process";
import { test } from "node:test";
import { fileURLToPath } from "node:url";

import { newFolder } from "./support.js";

const PACKAGE = fileURLToPath(new URL("../../", import.meta.url));
const PROGRAM = `
import { Client, MemoryStore, OutcomeUnknown } from "reservation-client";
import { FileStore } from "reservation-client/file-store";
import { PostgresStore } from "reservation-client/postgres-store";
import { SqliteStore } from "reservation-client/sqlite-store";

const stores = [new FileStore("intents"), new PostgresStore("postgres://127.0.0.1:1/none"), new SqliteStore("shop.db"), new MemoryStore()];
const client = new Client("http://shop.test", stores[3]!, { deadline: 0 });
client.create("order", { item_code: "ROOM", quantity: 1, reserved_by: "taro" }).catch((error: unknown) => {
  console.log(error instanceof OutcomeUnknown);
});
`;

test("a CommonJS project can import the package", async () => {
  const project = await newFolder();
  const installed = join(project, "node_modules", "reservation-client");
  await mkdir(installed, { recursive: true });
  execFileSync("npm", ["pack", "--ignore-scripts", "--silent", "--pack-destination", project], { cwd: PACKAGE });
  const archive = (await readdir(project)).find((name) => name.endsWith(".tgz"))!;
  execFileSync("tar", ["-xzf", archive, "-C", installed, "--strip-components=1"], { cwd: project });
  for (const name of ["@types", "better-sqlite3", "cockatiel", "pg"]) {
    await symlink(join(PACKAGE, "node_modules", name), join(project, "node_modules", name));
  }
  await writeFile(join(project, "shop.cts"), PROGRAM);
  const compiler = join(PACKAGE, "node_modules", ".bin", "tsc");
  for (const module of ["commonjs", "nodenext"]) {
    execFileSync(compiler, ["--strict", "--skipDefaultLibCheck", "--types", "node", "--module", module, "shop.cts"], { cwd: project, stdio: "inherit" });
    assert.equal(execFileSync(execPath, ["shop.cjs"], { cwd: project, encoding: "utf8" }), "true\n");
  }
});

for (const version of ["12.0.0", "13.0.0"]) {
  test(`npm accepts the package beside better-sqlite3 ${version}`, async () => {
    const project = await newFolder();
    const dependencies = { "better-sqlite3": version, "reservation-client": "*" };
    await writeFile(join(project, "package.json"), JSON.stringify({ dependencies }));
    for (const name of Object.keys(dependencies)) await mkdir(join(project, "node_modules", name), { recursive: true });
    await writeFile(join(project, "node_modules/better-sqlite3/package.json"), JSON.stringify({ name: "better-sqlite3", version }));
    await copyFile(join(PACKAGE, "package.json"), join(project, "node_modules/reservation-client/package.json"));
    // This command fails if the version is outside the peer range.
    execFileSync("npm", ["ls", "better-sqlite3"], { cwd: project });
  });
}
