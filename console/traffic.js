// The charts of the cluster's traffic, from the history in /-/status.

import { chart } from "./chart.js";
import { caution, div, h, hint } from "./dom.js";
import { count, size, span } from "./format.js";

/**
 * @typedef {Record<string, number>} Step
 * @typedef {{ begin_ms: number, step_ms: number, steps: (Step | null)[], total: Step,
 *   silent: { name: string, why: string }[] }} History
 */

const WATCHED_MIN_MS = 1000; // one request in the first moment of a step is no high rate

/** @param {number} us */
const latency = (us) => !us ? "–" : us < 1000 ? `${us} µs`
  : us < 1e6 ? `${us / 1000} ms` : `${us / 1e6} s`;
/** @param {number} n */
const rate = (n) => n < 10 ? Number(n.toPrecision(2)) : count(Math.round(n));

/** @param {History} history */
function charts({ begin_ms: begin, step_ms: step, steps, total }) {
  const length = step * steps.length;
  const moment = new Intl.DateTimeFormat("en-GB", { hour: "2-digit", minute: "2-digit",
    weekday: length > 36e5 ? "short" : undefined });
  const common = { axis: [moment.format(begin), moment.format(begin + length / 2), "now"],
    shades: { none: steps.map((s) => !s), part: steps.map((s) => Boolean(s?.servers_missing)) } };
  const counted = (/** @type {(n: number) => string} */ show) =>
    (/** @type {string[]} */ [member, name, kind]) => ({ name, kind, total: show(total[member]),
      values: steps.map((s) => s && s[member] * 1000 / Math.max(s.watched_ms, WATCHED_MIN_MS)) });
  const timed = (/** @type {string[]} */ [member, name, kind]) => ({ name, kind,
    total: latency(total[member]), values: steps.map((s) => s?.[member] || null) });

  return [
    chart({ ...common, title: "Throughput", show: (v) => `${size(v)}/s`,
      lines: [["received_bytes", "in", "one"], ["sent_bytes", "out", "two"]].map(counted(size)) }),
    chart({ ...common, title: "Requests", show: (v) => `${rate(v)}/s`,
      lines: [["ok", "successful", "one"], ["client_errors", "4xx", "three"],
        ["server_errors", "5xx", "bad"]].map(counted(count)) }),
    chart({ ...common, title: "Response time", show: latency,
      lines: [["median_us", "median", "one"], ["p99_us", "99th percentile", "two"]].map(timed) })];
}

/** @param {History} history */
export const traffic = (history) => [
  div("tiles", charts(history)),
  hint(h("span", { class: "key none" }, "No record"),
    h("span", { class: "key part" }, "A server's share is missing")),
  ...history.silent.map(({ name, why }) =>
    caution(`The charts lack server ${name}: ${why}.`)),
  hint(`S3 requests to all servers, in steps of ${span(history.step_ms / 1000)}; the figures are `,
    "for the whole period. 4xx are requests that were refused or wrong, and 5xx are the store's ",
    "own failures. Each server keeps its history in memory, so a restart loses its share."),
];
