// The charts of the console: the differences between two readings of /metrics.
import { $, element, t } from "./page.js";

const POINTS = 60;
const charts = { answers: [], failures: [], calls: [], latency: [] };
let before = null;

export function chartMetrics(text) {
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
    drawCharts();
  }
  before = now;
}

function drawCharts() {
  const svg = (tag, attributes) => {
    const made = document.createElementNS("http://www.w3.org/2000/svg", tag);
    for (const [name, value] of Object.entries(attributes)) made.setAttribute(name, value);
    return made;
  };
  $("charts").replaceChildren(...Object.entries(charts).map(([name, points]) => {
    const top = Math.max(1, ...points);
    const x = (i) => (100 * (POINTS - points.length + i)) / (POINTS - 1);
    const line = points.map((value, i) => `${x(i)},${38 - (36 * value) / top}`).join(" ");
    const short = (value) => value.toFixed(value < 10 ? 1 : 0);
    const last = short(points.at(-1));
    const picture = svg("svg", { viewBox: "0 0 100 40", preserveAspectRatio: "none", role: "img", "aria-label": `${t(name)}: ${last}` });
    picture.append(svg("polyline", { points: line }));
    const caption = element("figcaption", t(name));
    caption.append(element("strong", last));
    const figure = element("figure");
    figure.append(caption, picture, element("small", `0 – ${short(top)}, ${t("lastMinutes")}`));
    return figure;
  }));
}
