// What a device has delivered: its newest objects, and plots of the numbers in them.

import { isReachable, pathOf, send } from "./api.js";
import { aside, card, caution, div, h, hint, pageOf, svg, table } from "./dom.js";
import { size, some, time } from "./format.js";
import { newest, PARTIAL } from "./listing.js";

/** @typedef {import("./listing.js").Found} Found */

const NEWEST = 100;
const BYTES_MAX = 8 << 20; // read for the plots
const PLOTS_MAX = 12;
const READINGS = '(key like "*.jsonl" or key like "*.json" or size <= 4KiB) and size <= 1MiB';

/** @param {any} d the device @param {string} condition @param {AbortSignal} signal */
const newestOf = ({ name, settings: { bucket, prefix } }, condition, signal) =>
  newest({ bucket, prefix, signal }, NEWEST, [condition, `meta.godwit-device like "${name}"`]);

/** @param {any} d @param {AbortSignal} signal */
export async function newestObjects(d, signal) {
  const { bucket, prefix } = d.settings;
  const { objects, partial } = await newestOf(d, "", signal);
  return [partial && caution(PARTIAL), objects.length === 0
    ? hint(`No object of this device that you may read was found in ${bucket}/${prefix}.`)
    : table("Newest objects", [["Name"], ["Size", "number"], ["Received", "side"]],
      objects.map((o) => [h("a", { class: "main", href: pageOf("object", bucket, o.key) },
        o.key.slice(prefix.length) || o.key), size(o.size), time(o.modified)]))];
}

/** @param {string} text */
function parsed(text) {
  try {
    return [JSON.parse(text)];
  } catch {
    return [];
  }
}

/**
 * The readings in an object: gathered readings, log lines, or the object as a whole.
 * @param {Found} o @param {string} text
 */
function readingsOf(o, text) {
  const taken = Date.parse(o.meta["godwit-device-time"] ?? o.modified);
  if (!o.key.endsWith(".jsonl")) {
    return parsed(text).map((value) => ({ key: o.key, ms: taken, value }));
  }
  return text.split("\n").flatMap(parsed).map((line) => ({ key: o.key,
    ms: typeof line?.time === "string" && Date.parse(line.time) || taken, value: line,
    ...typeof line?.key === "string" && "value" in line && { key: line.key, value: line.value } }));
}

/**
 * One series per numeric member and key. Numbered keys that occur once share their folder's.
 * @param {ReturnType<typeof readingsOf>} readings @param {string} prefix
 */
function seriesOf(readings, prefix) {
  /** @type {Map<string, number[][]>} */
  const series = new Map();
  const uses = new Map();
  for (const { key } of readings) uses.set(key, (uses.get(key) ?? 0) + 1);
  for (const { key, ms, value } of readings) {
    const source = ((uses.get(key) > 1 || !/\d[^/]*$/.test(key)) && !key.endsWith(".jsonl")
      ? key : key.slice(0, key.lastIndexOf("/") + 1));
    const place = source.slice(source.startsWith(prefix) ? prefix.length : 0).replace(/\/$/, "");
    for (const [member, n] of typeof value === "object" ? Object.entries(value ?? {})
      : [["value", value]]) {
      if (!Number.isFinite(n) || member === "time") continue;
      const name = place ? `${place}: ${member}` : member;
      if (!series.has(name)) series.set(name, []);
      series.get(name)?.push([ms, n]);
    }
  }
  return [...series].sort(([a], [b]) => a.localeCompare(b));
}

/** @param {[string, number[][]]} series */
function plot([name, points]) {
  points.sort((a, b) => a[0] - b[0]);
  const [[first], [last, latest]] = [points[0], points[points.length - 1]];
  const [low, high] = [Math.min, Math.max].map((f) =>
    points.reduce((n, [, v]) => f(n, v), latest));
  const share = (/** @type {number} */ part, /** @type {number} */ all) => all ? part / all : 0.5;
  const line = points.map(([ms, v]) => `${(2 + 296 * share(ms - first, last - first)).toFixed(1)} ${
    (80 - 76 * share(v - low, high - low)).toFixed(1)}`).join("L");

  return h("figure", { class: "card chart" },
    h("figcaption", {}, h("h3", {}, name), h("p", {},
      h("span", {}, "latest ", h("b", {}, String(latest))), h("span", {}, `${low} to ${high}`))),
    div("plot", svg("svg", { viewBox: "0 0 300 84", "aria-hidden": "true",
      preserveAspectRatio: "none" }, svg("path", { class: "line one",
      d: `M${line}${points.length === 1 ? "m-3 0h6" : "h0"}` }))),
    aside(`${some(points.length, "reading")}, ${time(first)} to ${time(last)}`));
}

/** @param {any} d @param {AbortSignal} signal */
async function plots(d, signal) {
  const { objects, partial } = await newestOf(d, READINGS, signal);
  let bytes = 0;
  const read = objects.filter((o) => isReachable(o.key) && (bytes += o.size) <= BYTES_MAX);
  const results = await Promise.allSettled(read.map(async (o) => readingsOf(o,
    await (await send("GET", pathOf(d.settings.bucket, o.key), { signal })).text())));
  const failed = results.filter((r) => r.status === "rejected").length;
  const series = seriesOf(results.flatMap((r) => r.status === "fulfilled" ? r.value : []),
    d.settings.prefix);

  return [series.length > 0 && div("tiles", series.slice(0, PLOTS_MAX).map(plot)),
    hint(series.length > 0
      ? `From the ${some(read.length, "newest object")} with readings, by the device's clock.`
      : "No numeric readings that you may read were found.",
    series.length > PLOTS_MAX && ` Only ${PLOTS_MAX} of ${series.length} series are shown.`,
    failed > 0 && ` ${some(failed, "object")} could not be read.`, partial && ` ${PARTIAL}`)];
}

/**
 * Returns at once, and fills itself in.
 * @param {any} d @param {AbortSignal} signal
 */
export function recentReadings(d, signal) {
  if (d.settings.format !== "cluster") {
    return card("Recent readings", hint("This device seals its objects for their owner, so the ",
      "console cannot read or plot them."));
  }
  const body = div("stack tight", hint("Reading the newest objects…"));
  plots(d, signal).then((nodes) => body.replaceChildren(...nodes.filter(Boolean)),
    (error) => body.replaceChildren(h("p", { class: "wrong" }, error.message)));
  return [h("h2", {}, "Recent readings"), body];
}
