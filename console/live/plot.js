// Draws lines over time. The pointer shows their values, and a drag chooses a period.

import { div, h, redraw, svg } from "../dom.js";
import { exactly, shown, zoneOffset } from "./words.js";

/**
 * @typedef {import("./data.js").Point} Point
 * @typedef {{ name: string, tint: string, points: Point[] }} Trace
 * @typedef {{ traces: Trace[], since: number, until: number, empty: string }} Scene
 */

const TOP = 10, RIGHT = 12, BOTTOM = 26; // margins, in pixels
const DIGIT_WIDTH = 7, TIME_WIDTH = 78, ROW_HEIGHT = 64;
const DRAG_MIN = 8, REACH = 40; // pixels
const DOTS_MAX = 40; // A line with more points gets no dots.
const TIP_ROWS = 10;
const DAY = 86_400_000;
const TIME_STEPS = [1, 2, 5, 10, 15, 30, 60, 120, 300, 600, 900, 1800, 3600, 7200, 10_800, 21_600,
  43_200, 86_400, 172_800, 604_800].map((s) => s * 1000);

const format = (/** @type {Intl.DateTimeFormatOptions} */ how) =>
  new Intl.DateTimeFormat("en-GB", { ...how, timeZone: "UTC" });
const seconds = format({ timeStyle: "medium" }), minutes = format({ timeStyle: "short" });
const days = format({ day: "numeric", month: "short" });
const years = format({ month: "short", year: "numeric" });

/**
 * Round values that enclose all these.
 * @param {number[]} values
 * @param {number} wanted about how many
 */
function valueTicks(values, wanted) {
  let low = values.reduce((a, b) => Math.min(a, b)), high = values.reduce((a, b) => Math.max(a, b));
  if (high - low <= Math.abs(high) * 1e-12) {
    const margin = Math.abs(high) / 10 || 1;
    [low, high] = [low - margin, high + margin];
  }
  const rough = high / wanted - low / wanted, unit = 10 ** Math.floor(Math.log10(rough));
  const step = unit * ([1, 2, 5].find((n) => n * unit >= rough) ?? 10);
  const first = Math.floor(low / step), count = Math.ceil(high / step) - first + 1;
  const ticks = Array.from({ length: count <= 3 * wanted ? count : 0 }, (_, i) => (first + i) * step);

  return ticks.length > 1 && ticks.every(Number.isFinite) ? ticks : [low, high];
}

/**
 * Neighbours get digits enough to differ.
 * @param {number[]} ticks
 */
function valueLabels(ticks) {
  const labels = ticks.map(shown);

  return new Set(labels).size === labels.length
    ? labels : ticks.map((value) => String(Number(value.toPrecision(15))));
}

/**
 * Round moments of the local time.
 * @param {Scene} scene
 * @param {number} wanted at most how many
 */
function timeTicks({ since, until }, wanted) {
  const rough = (until - since) / wanted;
  const step = TIME_STEPS.find((ms) => ms >= rough) ?? Math.ceil(rough / DAY) * DAY;
  const words = (/** @type {number} */ local) => {
    if (step > 60 * DAY) return years.format(local);
    if (local % DAY === 0) return days.format(local);
    return (step < 60_000 ? seconds : minutes).format(local);
  };
  const ticks = [];

  for (let local = Math.ceil((since + zoneOffset(since)) / step) * step;
    local <= until + zoneOffset(until); local += step) {
    ticks.push({ time: local - zoneOffset(local - zoneOffset(local)), label: words(local) });
  }
  return ticks;
}

/**
 * @param {Scene} scene
 * @param {number} width
 * @param {number} height
 */
function scalesOf(scene, width, height) {
  const values = scene.traces.flatMap(({ points }) => points.flatMap((p) => p.value ?? []));
  const bottom = height - BOTTOM, right = width - RIGHT;
  const ticks = values.length > 0
    ? valueTicks(values, Math.max(3, Math.round((bottom - TOP) / ROW_HEIGHT))) : [];
  const labels = valueLabels(ticks);
  const left = 12 + DIGIT_WIDTH * Math.max(0, ...labels.map((label) => label.length));
  const low = ticks[0] / 2, high = ticks[ticks.length - 1] / 2; // Halves cannot overflow.
  const perPixel = (scene.until - scene.since) / (right - left);

  return {
    left, right, bottom, ticks, labels,
    x: (/** @type {number} */ time) => left + (time - scene.since) / perPixel,
    y: (/** @type {number} */ value) => bottom - (value / 2 - low) / (high - low) * (bottom - TOP),
    timeAt: (/** @type {number} */ x) =>
      Math.round(scene.since + (Math.min(Math.max(x, left), right) - left) * perPixel),
  };
}

/** @typedef {ReturnType<typeof scalesOf>} Scales */

/**
 * A gap ends one stroke, and a stroke of one point is a dot.
 * @param {Trace} trace
 * @param {Scales} scales
 */
function drawTrace({ tint, points }, { x, y }) {
  const isGap = (/** @type {number} */ i) => (points[i]?.value ?? null) === null;
  let line = "", dots = "";

  points.forEach(({ time, value }, i) => {
    if (value === null) return;
    const place = `${x(time).toFixed(1)} ${y(value).toFixed(1)}`;
    line += `${isGap(i - 1) ? "M" : "L"}${place}`;
    if (points.length <= DOTS_MAX || i === points.length - 1 || (isGap(i - 1) && isGap(i + 1))) {
      dots += `M${place}h0`;
    }
  });
  return svg("g", { class: tint },
    svg("path", { class: "trace", d: line }), svg("path", { class: "dots", d: dots }));
}

/**
 * @param {Scene} scene
 * @param {Scales} scales
 */
function drawAxes(scene, { left, right, bottom, ticks, labels, x, y }) {
  const times = timeTicks(scene, Math.max(2, Math.floor((right - left) / TIME_WIDTH)))
    .filter(({ time }) => x(time) > 24 && x(time) < right - 14);

  return svg("g", { class: "axes" },
    svg("path", { class: "rules", d: ticks.map((v) => `M${left} ${Math.round(y(v)) + 0.5}H${right}`).join("") }),
    svg("path", { class: "base", d: `M${left} ${bottom + 0.5}H${right}${
      times.map(({ time }) => `M${x(time).toFixed(1)} ${bottom}v5`).join("")}` }),
    ticks.map((v, i) => svg("text", { class: "value", x: left - 8, y: y(v) + 4 }, labels[i])),
    times.map(({ time, label }) => svg("text", { x: x(time).toFixed(1), y: bottom + 19 }, label)));
}

/**
 * The point of each trace that is nearest to the pointer, if it is near.
 * @param {Scene} scene
 * @param {Scales} scales
 * @param {number} at
 */
function pointsNear({ traces }, { x }, at) {
  return traces.flatMap(({ name, tint, points }) => {
    const near = points.flatMap(({ time, value }) => value === null ? []
      : { name, tint, time, value, distance: Math.abs(x(time) - at) })
      .filter((p) => p.distance <= REACH);
    return near.sort((a, b) => a.distance - b.distance).slice(0, 1);
  }).sort((a, b) => a.distance - b.distance);
}

export class Plot {
  #canvas = svg("svg", { "aria-hidden": "true" });
  #tip = h("div", { class: "tip", hidden: true });
  #empty = h("p", { class: "nothing" });
  element = div("graph", this.#canvas, this.#tip, this.#empty);
  /** @type {Scene} */
  #scene = { traces: [], since: 0, until: 1, empty: "" };
  #scales = scalesOf(this.#scene, 100, 100);
  /** @type {number | null} */
  #pointer = null;
  /** @type {number | null} */
  #dragStart = null;

  /** @param {(since: number, until: number) => void} onChoice */
  constructor(onChoice) {
    const on = (/** @type {string} */ type, /** @type {(x: number, e: PointerEvent) => void} */ act) =>
      this.element.addEventListener(type, (/** @type {PointerEvent} */ e) => {
        act(e.clientX - this.element.getBoundingClientRect().left, e);
        this.#draw();
      });

    on("pointermove", (x) => { this.#pointer = x; });
    on("pointerleave", () => { this.#pointer = this.#dragStart = null; });
    on("pointerdown", (x, e) => {
      this.#pointer = x;
      // A finger only reads values.
      if (e.pointerType !== "mouse" || e.button !== 0) return;
      this.#dragStart = x;
      this.element.setPointerCapture(e.pointerId);
    });
    on("pointerup", (x) => {
      const start = this.#dragStart ?? x;
      const [since, until] = [Math.min(start, x), Math.max(start, x)].map(this.#scales.timeAt);
      this.#dragStart = null;
      if (Math.abs(x - start) >= DRAG_MIN && since < until) onChoice(since, until);
    });
    new ResizeObserver(() => this.#draw()).observe(this.element);
  }

  /** @param {Scene} scene */
  show(scene) {
    this.#scene = scene;
    this.#draw();
  }

  #draw() {
    const scene = this.#scene, { clientWidth: width, clientHeight: height } = this.element;
    if (width === 0) return;
    const scales = this.#scales = scalesOf(scene, width, height);

    this.#empty.textContent = scales.ticks.length > 0 ? "" : scene.empty;
    redraw(this.#canvas, [drawAxes(scene, scales),
      svg("g", {}, scene.traces.map((trace) => drawTrace(trace, scales))), this.#drawPointer()]);
  }

  #drawPointer() {
    const { x, y, bottom, right } = this.#scales, at = this.#pointer, start = this.#dragStart;
    const near = at === null || start !== null ? [] : pointsNear(this.#scene, this.#scales, at);

    this.#tip.hidden = near.length === 0;
    redraw(this.#tip, near.length === 0 ? [] : [h("small", {}, exactly(near[0].time)),
      ...near.slice(0, TIP_ROWS).sort((a, b) => b.value - a.value).map((p) =>
        h("p", {}, h("span", { class: `key ${p.tint}` }, p.name), h("b", {}, shown(p.value))))]);
    if (at === null) return svg("g", {});
    if (start !== null) {
      return svg("rect", { class: "choice", x: Math.min(start, at), y: TOP,
        width: Math.abs(at - start), height: bottom - TOP });
    }
    const width = this.#tip.offsetWidth;
    this.#tip.style.left = `${Math.max(0, at + 14 + width > right ? at - 14 - width : at + 14)}px`;
    return svg("g", {}, near.length > 0 && svg("path", { class: "base", d: `M${at} ${TOP}V${bottom}` }),
      near.map((p) => svg("circle", { class: p.tint, cx: x(p.time), cy: y(p.value), r: 4 })));
  }
}
