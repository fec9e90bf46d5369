// Booking system, database and jobs: whether each works at this moment. What cannot be read is shown as unknown, never as it was before.
import { $, duration, element, fill, group, ROOT, t } from "./page.js";
import { update } from "./update.js";

/** A server whose database hangs may not answer at all. */
export const READ_WITHIN_MS = 8000;

/** @typedef {{ name: string, look: "" | "bad" | "unknown", text: string, details?: string[] }} Line */
/** @typedef {{ job: string, overdue: boolean, last_success_age_ms: number }} Job */
/** @typedef {{ job: string, overdue: boolean }} MissingJob */

/** @type {(name: string) => Line} */
const unknown = (name) => ({ name, look: "unknown", text: t("notRead") });

/** @type {(path: string) => Promise<Response>} */
const get = (path) => fetch(`${ROOT}${path}`, { signal: AbortSignal.timeout(READ_WITHIN_MS) });

/**
 * The value of one line of /metrics, or NaN if there is none.
 * @type {(metrics: string, series: string) => number}
 */
function metric(metrics, series) {
  const line = metrics.split("\n").find((line) => line.startsWith(`reservation_api_${series} `));
  return Number(line?.split(" ").pop());
}

/** @type {(metrics: string) => Line} */
function bookingSystem(metrics) {
  const name = "bookingSystem";
  const failed = metric(metrics, 'recent_booking_calls{result="failed"}');
  const all = failed + metric(metrics, 'recent_booking_calls{result="answered"}');
  if (Number.isNaN(all)) return unknown(name);
  if (all === 0) return { name, look: "unknown", text: t("noCalls"), details: gate(metrics) };
  return { name, look: failed > all / 5 ? "bad" : "", text: failed > 0 ? fill("failing", { n: failed, all }) : t("good"), details: gate(metrics) };
}

/** The calls that had their turn until the reading before, and how long they had waited together. */
let turnsBefore = { count: 0, seconds: 0 };

/**
 * The limit, the queue, and the mean wait of the calls since the reading before.
 * @type {(metrics: string) => string[]}
 */
function gate(metrics) {
  const turns = { count: metric(metrics, "booking_gate_wait_seconds_count"), seconds: metric(metrics, "booking_gate_wait_seconds_sum") };
  const waited = turns.count > turnsBefore.count ? Math.max(0, turns.seconds - turnsBefore.seconds) / (turns.count - turnsBefore.count) : 0;
  turnsBefore = turns;
  const limit = metric(metrics, "booking_gate_limit");
  return [
    Number.isNaN(limit) ? t("noLimit") : fill("limit", { n: limit }),
    fill("queue", { n: metric(metrics, "booking_gate_waiting"), seconds: waited.toFixed(1) }),
    ...(metric(metrics, "booking_gate_paused") === 1 ? [t("paused")] : []),
    ...(metric(metrics, "booking_gate_too_narrow") === 1 ? [t("tooNarrow")] : []),
  ];
}

/** @returns {Promise<Line[]>} */
async function databaseAndJobs() {
  const response = await get("/health/ready");
  const { jobs, never_succeeded: missing = [], code } = /** @type {{ jobs: Job[], never_succeeded?: MissingJob[], code?: string }} */ (await response.json());
  // Any other failure comes from a proxy, which knows nothing about the database.
  if (!response.ok) return [code === "storage-unavailable" ? { name: "database", look: "bad", text: t("stands") } : unknown("database"), unknown("jobs")];
  /** @type {(job: Job) => Line} */
  const line = (job) => ({ name: job.job, look: job.overdue ? "bad" : "", text: `${t("job")} ${duration(job.last_success_age_ms / 1000)} ${t("ago")}` });
  /** @type {(job: MissingJob) => Line} */
  const missingLine = ({ job, overdue }) => ({ name: job, look: overdue ? "bad" : "unknown", text: t(overdue ? "neverRan" : "notRunYet") });
  return [{ name: "database", look: "", text: t("good") }, ...jobs.map(line), ...missing.map(missingLine)];
}

/** Returns the text of /metrics, which is empty if it could not be read. */
export async function showHealth() {
  const [metrics, others] = await Promise.all([
    get("/metrics").then((response) => (response.ok ? response.text() : "")).catch(() => ""),
    databaseAndJobs().catch(() => [unknown("database"), unknown("jobs")]),
  ]);
  const lines = [bookingSystem(metrics), ...others];
  /** @param {Line} line */
  const item = ({ name, look, text, details = [] }) =>
    group("li", look, [element("strong", `${t(name)}:`), ` ${text}`, ...details.map((detail) => element("small", detail))]);
  update($("health"), lines.map(item));
  // The whole list can be far below the keys.
  update($("failing"), lines.filter(({ look }) => look === "bad").map((line) => item({ ...line, details: [] })));
  return metrics;
}
