/** Keeps intents in files of a folder (Node.js), for any number of processes on one machine. */
import { createHash, randomUUID } from "node:crypto";
import { access, link, mkdir, open, readdir, readFile, rm, stat } from "node:fs/promises";
import { basename, dirname, join, resolve } from "node:path";
import { platform } from "node:process";

import { DamagedRecord } from "./errors.js";
import { decode, encode } from "./json.js";
import { isObject } from "./models.js";
import { check, type IntentRecord, type Saved, type Store } from "./store.js";

const RECORD = /^([0-9a-f]{64})(\.[0-9]+)?\.json$/;
const TEMPORARY = /^[0-9a-f]{64}\.[^.]+\.tmp$/;
const LEFTOVER_AFTER = 3_600_000;
/** What file systems without hard links respond. */
const NO_LINKS = ["EPERM", "ENOTSUP", "EOPNOTSUPP", "ENOSYS", "EINVAL", "EISDIR"];
/** The next read may succeed, so the record is not damaged. */
const PASSING = ["EMFILE", "ENFILE", "ENOMEM", "EIO"];

/**
 * No file ever changes: each `save` adds one, and the last one is the record.
 *
 * A link creates it, so it is complete, and of two processes only one succeeds.
 */
export class FileStore implements Store {
  readonly #folder: string;
  #ready = false;

  constructor(folder: string) {
    this.#folder = resolve(folder); // the program may change its working directory
  }

  async begin(intent: string, record: IntentRecord): Promise<IntentRecord> {
    const digest = this.#digest(intent);
    return (await this.#add(digest, 0, record)) ? record : read(await this.#last(digest), intent);
  }

  async save(intent: string, record: IntentRecord): Saved {
    const digest = this.#digest(intent);
    for (;;) {
      const last = await this.#last(digest);
      const stored = await unlessMissing(read(last, intent));
      if (stored?.state === "final") return stored;
      if (await this.#add(digest, stored ? last.number + 1 : 0, record)) return record;
    }
  }

  async find(intent: string): Promise<IntentRecord | undefined> {
    return unlessMissing(read(await this.#last(this.#digest(intent)), intent));
  }

  /** Lists damaged records too. A file that does not name its own intent is listed by its path. */
  async unfinished(): Promise<string[]> {
    const names = (await unlessMissing(readdir(this.#folder))) ?? [];
    const digests = new Set(names.flatMap((name) => RECORD.exec(name)?.[1] ?? []));
    const found = [];
    for (const digest of digests) found.push(await this.#look((await this.#last(digest)).path));
    return found.filter(({ record }) => record?.state !== "final").map(({ name }) => name);
  }

  /** Returns the name of the intent, and its record unless it is damaged. */
  async #look(path: string): Promise<{ name: string; record?: IntentRecord }> {
    let name = path;
    try {
      const value = decode(await readFile(path));
      const intent = isObject(value) ? value["intent"] : undefined;
      if (typeof intent === "string" && basename(path).startsWith(this.#digest(intent))) name = intent;
      return { name, record: check(name, value) };
    } catch (error) {
      if (PASSING.includes(codeOf(error) ?? "")) throw error;
      return { name };
    }
  }

  /**
   * A digest is short enough for any file system, and safe on those that ignore upper and lower case.
   *
   * The path of a damaged file leads to that file, because `unfinished` may list it.
   */
  #digest(intent: string): string {
    const listed = dirname(intent) === this.#folder ? RECORD.exec(basename(intent)) : null;
    return listed?.[1] ?? createHash("sha256").update(intent, "utf8").digest("hex");
  }

  async #last(digest: string): Promise<{ number: number; path: string }> {
    for (let number = 0; ; number += 1) {
      const isLast = await access(this.#path(digest, number + 1)).then(() => false, isMissing);
      if (isLast) return { number, path: this.#path(digest, number) };
    }
  }

  #path(digest: string, number: number): string {
    return join(this.#folder, number === 0 ? `${digest}.json` : `${digest}.${number}.json`);
  }

  /** Returns false if another process was faster. */
  async #add(digest: string, number: number, record: IntentRecord): Promise<boolean> {
    const temporary = await this.#write(digest, record);
    let isAdded = true;
    try {
      await link(temporary, this.#path(digest, number));
    } catch (error) {
      if (NO_LINKS.includes(codeOf(error) ?? "")) {
        const message =
          `the file system of ${this.#folder} has no hard links; choose a folder on another disk, ` +
          "and move these files there, because an intent without its record books again";
        throw Object.assign(new Error(message, { cause: error }), { code: codeOf(error), syscall: "link" });
      }
      if (codeOf(error) !== "EEXIST") throw error;
      isAdded = false;
    } finally {
      await rm(temporary);
    }
    // Also needed if the record existed: its writer may have crashed before syncing the folder.
    await sync(this.#folder);
    return isAdded;
  }

  /** Only the owner may read the file, because it holds names and notes. */
  async #write(digest: string, record: IntentRecord): Promise<string> {
    const content = encode(record);
    if (!this.#ready) {
      await create(this.#folder);
      await removeLeftovers(this.#folder);
      this.#ready = true;
    }
    const temporary = join(this.#folder, `${digest}.${randomUUID()}.tmp`);
    try {
      const file = await open(temporary, "wx", 0o600);
      try {
        await file.writeFile(content);
        await file.sync();
      } finally {
        await file.close();
      }
    } catch (error) {
      await rm(temporary, { force: true });
      throw error;
    }
    return temporary;
  }
}

async function read({ path }: { path: string }, intent: string): Promise<IntentRecord> {
  let value: unknown;
  try {
    value = decode(await readFile(path));
  } catch (cause) {
    if (["ENOENT", ...PASSING].includes(codeOf(cause) ?? "")) throw cause;
    // For instance the file of another user.
    const reason = String(isObject(cause) ? cause["message"] : cause);
    throw new DamagedRecord(`the record of intent ${JSON.stringify(intent)} in ${path} is damaged: ${reason}`, undefined, 0, { cause });
  }
  return check(intent, value, path);
}

/** Under Jest, the errors of Node.js come from another realm, so they are no `instanceof Error`. */
function codeOf(error: unknown): string | undefined {
  return isObject(error) && "code" in error ? String(error["code"]) : undefined;
}

function isMissing(error: unknown): true {
  if (codeOf(error) === "ENOENT") return true;
  throw error;
}

async function unlessMissing<T>(reading: Promise<T>): Promise<T | undefined> {
  return reading.catch((error: unknown) => void isMissing(error));
}

/** Creates missing parents too. Each new folder is durable only after its parent is synced. */
async function create(folder: string): Promise<void> {
  const topmost = await mkdir(folder, { recursive: true });
  if (topmost === undefined) return;
  for (let created = folder; created.length >= topmost.length; created = dirname(created)) await sync(dirname(created));
}

/** Removes temporary files of processes that were killed while writing. Young files may still be in use. */
async function removeLeftovers(folder: string): Promise<void> {
  for (const name of await readdir(folder)) {
    if (!TEMPORARY.test(name)) continue;
    const written = await stat(join(folder, name)).catch(() => undefined); // another process removed it first
    if (written && Date.now() - written.mtimeMs > LEFTOVER_AFTER) await rm(join(folder, name), { force: true });
  }
}

async function sync(path: string): Promise<void> {
  if (platform === "win32") return; // Windows cannot open a folder for syncing
  const folder = await open(path);
  try {
    await folder.sync();
  } finally {
    await folder.close();
  }
}
