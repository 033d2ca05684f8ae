// A few lines over the steps of a history, drawn from left to right.

import { div, h, para, svg } from "./dom.js";

const WIDTH = 300, HEIGHT = 84;

/**
 * The runs of neighbours that are not null, as lists of their indexes.
 * @param {unknown[]} values
 */
function runsOf(values) {
  /** @type {number[][]} */
  const runs = [];
  values.forEach((value, i) => {
    if (value === null) return;
    if (i === 0 || values[i - 1] === null) runs.push([]);
    runs[runs.length - 1].push(i);
  });
  return runs;
}

/**
 * A value is null where there was nothing to measure, and the line then has a gap.
 * @param {{ title: string, show: (value: number) => string, axis: string[],
 *   shades: Record<string, boolean[]>,
 *   lines: { name: string, kind: string, total: string, values: (number | null)[] }[] }} what
 *   `shades` has the steps to mark, by the class of the mark
 */
export function chart({ title, show, axis, shades, lines }) {
  const width = WIDTH / lines[0].values.length;
  const max = Math.max(0, ...lines.flatMap((line) => line.values.map((v) => v ?? 0)));
  const x = (/** @type {number} */ i) => (i * width).toFixed(1);
  const y = (/** @type {number | null} */ v) =>
    (HEIGHT - 1 - (v ?? 0) / (max || 1) * (HEIGHT - 20)).toFixed(1);
  // A run reaches the edges of its steps, so that a single step is a line, too.
  const trace = (/** @type {(number | null)[]} */ values) => runsOf(values).map((run) =>
    `M${x(run[0])} ${y(values[run[0]])}${run.map((i) => `L${x(i + 0.5)} ${y(values[i])}`).join("")
    }h${width / 2}`).join("");
  const band = (/** @type {boolean[]} */ marks) => runsOf(marks.map((on) => on || null))
    .map((run) => `M${x(run[0])} 0V${HEIGHT}h${x(run.length)}V0Z`).join("");

  return h("figure", { class: "card chart" },
    h("figcaption", {}, h("h3", {}, title), para(lines.map(({ name, kind, total }) =>
      h("span", { class: `key ${kind}` }, name, " ", h("b", {}, total))))),
    div("plot", h("span", { class: "top" }, max > 0 && show(max)),
      svg("svg", { viewBox: `0 0 ${WIDTH} ${HEIGHT}`, "aria-hidden": "true",
        preserveAspectRatio: "none" },
      Object.entries(shades).map(([kind, marks]) =>
        svg("path", { class: `area ${kind}`, d: band(marks) })),
      svg("path", { class: "grid", d: `M0 ${y(max || 1)}H${WIDTH}` }),
      // A line that is nothing but zero would hide the first one.
      lines.map(({ kind, values }, n) => svg("path", { class: `line ${kind}`,
        d: n === 0 || values.some(Boolean) ? trace(values) : "" })))),
    h("small", { class: "axis" }, axis.map((words) => h("span", {}, words))));
}
