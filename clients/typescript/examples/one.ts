/** Reads one operation as JSON from standard input, runs it and prints its outcome as JSON. ../../cases uses it. */
import { text } from "node:stream/consumers";
import { stdin } from "node:process";

import {
  Client,
  DamagedRecord,
  IntentMismatch,
  KeyReused,
  NeedsCorrection,
  OutcomeUnknown,
  Rejected,
  ReservationError,
  type Answer,
} from "../src/index.js";
import { FileStore } from "../src/file-store.js";

function resultOf(error: Error): string | undefined {
  if (error instanceof Rejected) return "rejected";
  if (error instanceof NeedsCorrection) return "needs-correction";
  if (error instanceof KeyReused) return "key-reused";
  if (error instanceof OutcomeUnknown) return "unknown";
  if (error instanceof IntentMismatch) return "intent-mismatch";
  if (error instanceof DamagedRecord) return "damaged";
  return "syscall" in error ? "store-failed" : undefined;
}

const task = JSON.parse(await text(stdin));

function createClient(): Client | undefined {
  try {
    return new Client(task.base_url, ["ensure", "hand-over", "cancel-order"].includes(task.operation) ? null : new FileStore(task.store), {
      token: task.token ?? undefined,
      deadline: task.deadline * 1000,
      attemptTimeout: task.attempt_timeout * 1000,
      pause: task.pause * 1000,
      keepFor: (task.keep_for ?? 72000) * 1000,
    });
  } catch (error) {
    if (!(error instanceof TypeError || error instanceof RangeError)) throw error;
    console.log(JSON.stringify({ result: "invalid-setting", message: error.message }));
    return undefined;
  }
}

/** Describes an outcome as JSON for ../../cases. */
async function describe(work: () => Promise<Answer | undefined>): Promise<object> {
  try {
    const answer = await work();
    if (answer === undefined) return { result: "nothing" };
    const { reservation, etag, replayed, attempts } = answer;
    const { id, status, quantity, contact = null, metadata = null } = reservation;
    return { result: "done", id, status, quantity, contact, metadata, etag, replayed, attempts };
  } catch (error) {
    return describeError(error);
  }
}

function describeError(error: unknown): object {
  const result = error instanceof Error ? resultOf(error) : undefined;
  if (!(error instanceof Error) || result === undefined) throw error;
  if (!(error instanceof ReservationError)) return { result, message: error.message };
  const { intent, code, attempts, fields, reason, reasonText: reason_text, reservationId: reservation_id, where, message } = error;
  return { result, intent, code, attempts, fields, reason, reason_text, reservation_id, where, message };
}

async function run(client: Client): Promise<object> {
  switch (task.operation) {
    case "ensure":
      return describe(() => client.ensure(task.intent, task.body));
    case "hand-over":
      return describe(() => client.handOver(task.intent, task.body, { retryFor: task.retry_for && task.retry_for * 1000 }));
    case "cancel-order":
      return client.cancelOrder(task.intent).then(() => ({ result: "done" }), describeError);
    case "get-booking":
      return client.getBooking(task.id).then((booking) => ({ result: "done", booking }), describeError);
    case "get":
      return describe(() => client.get(task.id));
    case "cancel":
      return client.cancel(task.id).then(() => ({ result: "done" }), describeError);
    case "look-up":
      return describe(() => client.lookUp(task.intent));
    case "unfinished":
      return { result: "done", intents: await client.unfinished() };
    case "resume": {
      const outcomes: Record<string, string> = {};
      for await (const { intent, error } of client.resume((intent) => task.wanted.includes(intent))) {
        outcomes[intent] = error === undefined ? "done" : (resultOf(error as Error) ?? "crashed");
      }
      return { result: "done", outcomes };
    }
    case "change":
      return describe(() => client.change(task.intent, task.id, task.body, task.if_match));
    case "hand-over-change":
      return describe(() => client.handOverChange(task.intent, task.id, task.body, task.if_match, { retryFor: task.retry_for && task.retry_for * 1000 }));
    default:
      if (task.earlier !== undefined) await client.create(task.earlier, task.body);
      return describe(() => client.create(task.intent, task.body, { respondAsync: task.respond_async ?? false }));
  }
}

const client = createClient();
if (client !== undefined) console.log(JSON.stringify(await run(client)));
