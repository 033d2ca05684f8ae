// Lanes of periods over one axis of time, on which the user chooses a period.

import { aside, div, h, redraw, svg } from "./dom.js";
import { offsetAt, periodText, stamp } from "./moments.js";

/** @typedef {import("./moments.js").Period} Period */
/** @typedef {{ kind: keyof KINDS, period: Period, note?: string }} Mark */
/** @typedef {{ title: unknown, note?: string, marks: Mark[] }} Lane */

// Later kinds are drawn over earlier ones.
export const KINDS = { presumed: "Not reported yet", held: "On the device", missing: "Not there",
  delivered: "Delivered", pending: "On its way", trigger: "Trigger" };
const DAY = 864e5;
const STEPS = [1, 2, 5, 10, 30, 60, 120, 300, 600, 1800, 3600, 7200, 10800, 21600, 43200]
  .map((s) => s * 1000).concat([1, 2, 7, 14, 30, 90, 365, 3650, 36500].map((d) => d * DAY));
const VIEW_MIN = 1e4, VIEW_MAX = 36500 * DAY;
const TICK_PX = 56, GRIP_PX = 6;
const dayName = new Intl.DateTimeFormat("en-GB", { day: "numeric", month: "short" });

const stepOf = (/** @type {number} */ least) => STEPS.find((s) => s >= least) ?? VIEW_MAX;
const share = (/** @type {Period} */ [from, to], /** @type {number} */ ms) =>
  Math.max(0, Math.min(100, (ms - from) / (to - from) * 100));

/** @param {Period} view @param {Period} period @param {string} kind @param {Element} [title] */
function bar(view, [from, to], kind, title) {
  const [left, right] = [share(view, from), share(view, to)];
  if (to < view[0] || from > view[1]) return null;
  return kind === "trigger"
    ? svg("circle", { class: kind, cx: `${(left + right) / 2}%`, cy: -1, r: 5 }, title)
    : svg("rect", { class: kind, x: `${left}%`, width: `${Math.max(right - left, 0.3)}%`,
      height: "100%" }, title);
}

/** @param {Period} view @param {number} pixels */
function ticks(view, pixels) {
  const gap = (view[1] - view[0]) * TICK_PX / pixels;
  const step = stepOf(gap);
  const nodes = [];
  for (let wall = Math.floor((view[0] + offsetAt(view[0])) / step) * step; ; wall += step) {
    // Long steps follow the wall clock when summer time ends; short ones show the hour twice.
    const ms = wall - offsetAt(step > 36e5 ? wall - offsetAt(wall) : view[0]);
    if (ms > view[1] - gap / 3) return nodes;
    if (ms < view[0] + gap / 3) continue;
    const x = `${share(view, ms)}%`;
    const words = (ms + offsetAt(ms)) % DAY === 0 ? dayName.format(ms)
      : stamp(ms).slice(11, step < 6e4 ? 19 : 16);
    nodes.push(svg("line", { x1: x, x2: x, y1: 0, y2: 5 }),
      svg("text", { x, y: 18 }, step > 30 * DAY ? stamp(ms).slice(0, 7) : words));
  }
}

/** @param {Period} view @param {Lane} lane */
const laneOf = (view, { title, note, marks }) => div("lane",
  h("div", {}, h("b", {}, title), " ", aside(note)),
  svg("svg", { "aria-hidden": "true" }, Object.entries(KINDS).map(([kind, name]) =>
    marks.filter((m) => m.kind === kind).map((m) => bar(view, m.period, kind,
      svg("title", {}, `${name}: ${periodText(m.period)}`, m.note && ` (${m.note})`))))));

/** @param {string} sign @param {string} title @param {() => void} onclick */
const tool = (sign, title, onclick) =>
  h("button", { type: "button", class: "small", title, "aria-label": title, onclick }, sign);

export class Timeline {
  /** @type {Lane[]} */
  lanes = [];
  whole = [0, VIEW_MIN];
  /** @type {Period | null} Null follows the whole as it grows. */
  zoomed = null;
  /** @type {Period | null} */
  chosen = null;

  /** @param {(period: Period) => void} onChoice @param {AbortSignal} signal */
  constructor(onChoice, signal) {
    this.onChoice = onChoice;
    this.caption = h("small", {});
    this.plot = h("div", { class: "timeline", tabindex: "0", role: "group",
      "aria-label": "Timeline", onpointerdown: this.drag.bind(this), onkeydown: this.key.bind(this) });
    this.buttons = div("actions",
      tool("←", "Earlier", () => this.pan(-0.5)), tool("→", "Later", () => this.pan(0.5)),
      tool("+", "Zoom in", () => this.zoom(1 / 3)), tool("−", "Zoom out", () => this.zoom(3)),
      tool("All", "All recordings", () => this.look(null)));
    const sizes = new ResizeObserver(() => this.draw());
    sizes.observe(this.plot);
    signal.addEventListener("abort", () => sizes.disconnect());
  }

  get view() { return this.zoomed ?? this.whole; }
  get length() { return this.view[1] - this.view[0]; }

  draw() {
    this.caption.textContent =
      `${periodText(this.view)}, ${dayName.resolvedOptions().timeZone}`;
    redraw(this.plot, [...this.lanes.map((lane) => laneOf(this.view, lane)),
      svg("svg", { class: "ticks", "aria-hidden": "true" },
        ticks(this.view, this.plot.clientWidth || TICK_PX)),
      svg("svg", { class: "choice", "aria-hidden": "true" },
        this.chosen && bar(this.view, this.chosen, ""))]);
  }

  /** @param {Period | null} view */
  look(view) {
    this.zoomed = view;
    this.draw();
  }

  /** @param {Period} period @param {number} length of the view around its middle */
  centre([from, to], length = (to - from) * 3) {
    const half = Math.max(VIEW_MIN, Math.min(VIEW_MAX, length)) / 2;
    this.look([(from + to) / 2 - half, (from + to) / 2 + half].map(Math.round));
  }

  /** @param {Period} period */
  shows([from, to]) { return to > this.view[0] && from < this.view[1]; }

  /** @param {number} views */
  pan(views) { this.look(this.view.map((ms) => Math.round(ms + views * this.length))); }

  /** @param {number} factor */
  zoom(factor) {
    this.centre(this.chosen && this.shows(this.chosen) ? this.chosen : this.view,
      this.length * factor);
  }

  /**
   * Chooses a new period, or moves the end of the old one that is under the pointer.
   * @param {PointerEvent} down
   */
  drag(down) {
    if (down.button !== 0 || /** @type {Element} */ (down.target).closest("a")) return;
    const { left, width } = this.plot.getBoundingClientRect();
    const [start] = this.view, perPixel = this.length / width, step = stepOf(perPixel);
    const at = (/** @type {PointerEvent} */ { clientX }) =>
      Math.round((start + Math.max(0, Math.min(width, clientX - left)) * perPixel) / step) * step;
    const gripped = this.chosen?.findIndex((ms) => Math.abs(ms - at(down)) < GRIP_PX * perPixel);
    const fixed = this.chosen?.[1 - (gripped ?? -1)] ?? at(down);

    this.plot.setPointerCapture(down.pointerId);
    this.plot.onpointermove = (/** @type {PointerEvent} */ move) => {
      if (at(move) !== fixed) this.onChoice([fixed, at(move)].sort((a, b) => a - b));
    };
    this.plot.onpointerup = this.plot.onpointercancel = () => { this.plot.onpointermove = null; };
  }

  /** @param {KeyboardEvent} event */
  key(event) {
    const step = stepOf(this.length / 100);
    const by = { ArrowLeft: -step, ArrowRight: step }[event.key] ?? 0;
    const factor = { "+": 1 / 3, "=": 1 / 3, "-": 3 }[event.key];
    const middle = Math.round((this.view[0] + this.length / 2) / step) * step;
    const [from, to] = this.chosen ?? [middle, middle + step];

    if (!(by || factor) || event.altKey || event.ctrlKey || event.metaKey) return;
    event.preventDefault();
    if (factor) this.zoom(factor);
    else if (!event.shiftKey) this.onChoice([from + by, to + by]);
    else if (to + by > from) this.onChoice([from, to + by]);
  }
}
