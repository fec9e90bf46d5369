/** Starts the service under test, and reverse proxies for it. */
import { execFileSync, spawn } from "node:child_process";
import { mkdtemp, rm } from "node:fs/promises";
import { createServer, request } from "node:http";
import { createServer as createSocket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";

const TARGET = process.env.CARGO_TARGET_DIR ?? new URL("../../target", import.meta.url).pathname;
const API = process.env.API ?? `${TARGET}/debug/api`;
export const TOKEN = "a-token-for-this-run-only";

/** Chosen below the ephemeral range, so that no outgoing connection takes the port before the server binds it. */
export function freePort() {
  return new Promise((resolve) => {
    const port = 20000 + Math.floor(Math.random() * 12000);
    const probe = createSocket();
    probe.once("error", () => resolve(freePort()));
    probe.listen(port, "127.0.0.1", () => probe.close(() => resolve(port)));
  });
}

/** Runs `api` on SQLite in a temporary folder, with one token unless it `isOpen`. */
export async function startService(settings = {}, { isOpen = false } = {}) {
  const [port, sandboxPort] = [await freePort(), await freePort()];
  const folder = await mkdtemp(join(tmpdir(), "docs."));
  const env = {
    ...process.env,
    DATABASE_URL: `sqlite://${folder}/reservations.db?mode=rwc`,
    LISTEN: `127.0.0.1:${port}`,
    SANDBOX_LISTEN: `127.0.0.1:${sandboxPort}`,
    REFRESH_SCHEDULE: "off",
    ...(!isOpen && { API_TOKENS: `acme:${TOKEN}` }),
    ...settings,
  };
  const run = (...command) => execFileSync(join(API, "../reservation-ctl"), command, { env, stdio: ["ignore", "pipe", "ignore"] }).toString().trim();
  const operatorToken = isOpen ? undefined : run("token", "create", "--account", "ops", "--role", "operator");
  const url = `http://127.0.0.1:${port}`;
  let child, ended;
  const start = async (changes) => {
    child = spawn(API, { env: { ...env, ...changes }, stdio: "ignore" });
    ended = new Promise((resolve) => child.once("exit", resolve));
    for (let tries = 0; ; tries += 1) {
      const ready = await fetch(`${url}/health/ready`).catch(() => undefined);
      if (ready?.ok) break;
      if (tries === 300 || child.exitCode !== null) throw new Error("the server did not become ready");
      await sleep(100);
    }
  };
  const kill = (signal = "SIGKILL") => (child.kill(signal), ended);
  const stop = async () => {
    await kill("SIGTERM");
    await rm(folder, { recursive: true });
  };
  // A run that settles nothing fails, so the caller looks at the keys instead of the status.
  const runJob = (job, changes) => new Promise((resolve) => {
    spawn(join(API, "../jobs"), ["--once", "--job", job], { env: { ...env, ...changes }, stdio: "ignore" }).once("exit", resolve);
  });
  await start();
  return { url, port, databaseFile: `${folder}/reservations.db`, bookingUrl: `http://127.0.0.1:${sandboxPort}`, start, kill, stop, run, runJob, operatorToken };
}

/** Starts a reverse proxy that mounts `upstream` under `prefix`. `strips`: it removes the prefix before forwarding. `policy`: it adds this Content-Security-Policy. */
export async function startProxy(port, upstream, prefix, strips, policy) {
  const server = createServer((incoming, outgoing) => {
    if (incoming.url !== prefix && !incoming.url.startsWith(`${prefix}/`)) {
      outgoing.writeHead(404, { "Content-Type": "text/plain" }).end("not under the prefix\n");
      return;
    }
    const path = strips ? incoming.url.slice(prefix.length) || "/" : incoming.url;
    const { method, headers } = incoming;
    const passed = request({ host: "127.0.0.1", port: upstream, method, path, headers }, (response) => {
      const added = policy ? ["Content-Security-Policy", policy] : [];
      outgoing.writeHead(response.statusCode, [...response.rawHeaders, ...added]);
      response.pipe(outgoing);
    });
    passed.on("error", () => outgoing.destroy());
    incoming.pipe(passed);
  });
  await new Promise((resolve) => server.listen(port, "127.0.0.1", resolve));
  return {
    url: `http://127.0.0.1:${port}${prefix}`,
    stop: () => new Promise((resolve) => (server.closeAllConnections(), server.close(resolve))),
  };
}
