// Lists that are longer than one answer or one screen.

import { admin } from "./api.js";
import { button, div, empty, h, hint, redraw, table } from "./dom.js";
import { count } from "./format.js";

const PAGE = 1000;
export const ROWS = 100; // drawn at a time: ten thousand rows would take seconds

/**
 * The answer of a route with the list of all its pages, which is ordered by the key.
 * @param {string} route @param {string} list @param {string} key @param {object} query
 * @param {AbortSignal} signal
 */
export async function adminAll(route, list, key, query, signal) {
  for (const items = []; ;) {
    const page = await admin("GET", route, { ...query, max: PAGE }, { signal });
    items.push(...page[list]);
    if (page[list].length < PAGE) return { ...page, [list]: items };
    query = { ...query, after: page[list].at(-1)[key] };
  }
}

/** @param {number} shown @param {number} total @param {() => void} more */
export const showMore = (shown, total, more) => shown < total && div("more",
  hint(`${count(shown)} of ${count(total)}`), button("Show more", more));

/**
 * A table with a search field, which looks at the `name` of each row. Its `show` takes newer rows.
 * @param {string} label @param {string[][]} columns
 * @param {{ name: string, cells: unknown[] }[]} rows
 */
export function filtered(label, columns, rows) {
  const body = h("div", {});
  let most = ROWS;
  const draw = (limit = most) => {
    const shown = rows.filter((r) => r.name.toLowerCase().includes(find.value.toLowerCase()));
    most = limit;
    redraw(body, [shown.length > 0 ? table(label, columns, shown.slice(0, most).map((r) => r.cells))
      : empty("No matches"), showMore(most, shown.length, () => draw(most * 2))].filter(Boolean));
  };
  const find = h("input", { type: "search", placeholder: `Search ${label.toLowerCase()}`,
    "aria-label": `Search ${label.toLowerCase()}`, oninput: () => draw(ROWS) });
  draw();
  return Object.assign([div("search", find), body], { show: (/** @type {typeof rows} */ newer) => {
    rows = newer;
    draw();
  } });
}
