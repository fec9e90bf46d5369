// The charts of the console: the differences between two readings of /metrics.
import { $, element, fill, group, t } from "./page.js";

const POINTS = 60;
const charts = { answers: [], failures: [], calls: [], latency: [] };
let before = null;

/** `text` is empty if it could not be read. The charts then begin anew, because old values would look current. */
export function chartMetrics(text) {
  if (text) {
    addPoints(text);
  } else {
    before = null;
    for (const points of Object.values(charts)) points.length = 0;
  }
  $("charts").replaceChildren(...Object.entries(charts).map(([name, points]) => chart(name, points)));
}

function addPoints(text) {
  const sum = (name, matches = () => true) => text.split("\n")
    .filter((line) => line.startsWith(`reservation_api_${name}`) && matches(line))
    .reduce((total, line) => total + Number(line.slice(line.lastIndexOf(" ") + 1)), 0);
  const now = {
    at: performance.now(), answers: sum("http_answers_total{", (line) => /method="(POST|PATCH|DELETE)"/.test(line)), failures: sum("http_answers_total{", (line) => /status="5/.test(line)),
    calls: sum("booking_calls_total{"), time: sum("booking_call_seconds_sum{"),
  };
  if (before) {
    const seconds = (now.at - before.at) / 1000;
    const rate = (name) => Math.max(0, (now[name] - before[name]) / seconds);
    const values = { answers: rate("answers"), failures: rate("failures"), calls: rate("calls") };
    values.latency = now.calls > before.calls ? (1000 * (now.time - before.time)) / (now.calls - before.calls) : 0;
    for (const [name, points] of Object.entries(charts)) {
      points.push(values[name]);
      points.splice(0, points.length - POINTS);
    }
  }
  before = now;
}

function svg(tag, attributes) {
  const made = document.createElementNS("http://www.w3.org/2000/svg", tag);
  for (const [name, value] of Object.entries(attributes)) made.setAttribute(name, value);
  return made;
}

const short = (value) => value.toFixed(value < 10 ? 1 : 0);

function plot(points) {
  const peak = Math.max(...points);
  const x = (i) => (100 * (POINTS - points.length + i)) / (POINTS - 1);
  const line = points.map((value, i) => `${x(i)},${39 - (26 * value) / peak}`).join(" ");
  const picture = svg("svg", { viewBox: "0 0 100 40", preserveAspectRatio: "none", "aria-hidden": "true" });
  picture.append(svg("polygon", { points: `${x(0)},40 ${line} 100,40` }), svg("polyline", { points: line }));
  return [picture, element("small", fill("peak", { n: short(peak) }))];
}

function chart(name, points) {
  const hasData = Object.values(charts).some((values) => values.some(Boolean));
  // Without a call there is no average.
  const hasLast = hasData && (name !== "latency" || points.at(-1) > 0);
  return group("figure", "", [
    group("figcaption", "", [t(name), element("strong", hasLast ? short(points.at(-1)) : "–")]),
    group("div", "plot", points.some(Boolean) ? plot(points) : [element("small", t(points.length > 0 ? "noneSeen" : "measuring"))]),
  ]);
}
