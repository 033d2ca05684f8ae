// The page of `godwit readings --serve`: a chart, and the latest values of a fleet.

import { badge, div, h, notice, redraw } from "../dom.js";
import { themeButton } from "../theme.js";
import { Chart } from "./chart.js";
import { latest } from "./data.js";
import { Fleet, PAGE } from "./fleet.js";
import { amend, readState } from "./state.js";

/** @typedef {import("./data.js").Latest} Latest */

const TURN_MS = 500;
const FIRST_DEVICES = 3;

const chart = new Chart(), fleet = new Fleet();
const source = h("code", {}), signal = h("span", { role: "status" });
const alerts = h("div", { class: "alerts", role: "alert" });
const main = h("main", {}, alerts, chart.element, fleet.element);

/**
 * @param {string} level
 * @param {string} label
 * @param {{ level: string, title: string, advice: string }[]} troubles
 */
function tell(level, label, troubles) {
  main.classList.toggle("cut-off", level === "bad");
  redraw(signal, [badge(level, label)]);
  redraw(alerts, troubles.map((trouble) => notice(trouble)));
}

/** @param {Latest} answer */
function tellState({ trouble, bound, loaded }) {
  const bounds = bound ? [{ level: "warn", title: "Some values are missing", advice: `${bound}.` }] : [];

  if (trouble) {
    tell("bad", "Not live", [{ level: "bad", title: "The store does not answer", advice: trouble }, ...bounds]);
  } else {
    tell(loaded ? "good" : "off", loaded ? "Live" : "Loading", bounds);
  }
}

/**
 * A page without a choice charts the first number of the first devices that have it.
 * @param {Latest} answer
 */
function firstChoice({ devices }) {
  const member = devices.flatMap((d) => d.values).find((v) => typeof v.value === "number")?.member;
  const having = devices.filter((d) => d.values.some((v) => v.member === member));

  return member === undefined ? null
    : { member, devices: having.slice(0, FIRST_DEVICES).map((d) => d.device) };
}

async function turn() {
  const state = readState(), { devices, search, stale, offset } = state;
  const [listed, chosen] = await Promise.all([latest({ search, stale, offset, limit: PAGE }),
    latest({ device: devices, limit: devices.length })]);
  const first = listed.loaded && state.member === null && devices.length === 0 && firstChoice(listed);

  source.textContent = listed.source;
  tellState(listed);
  if (first) amend(first);
  if (listed.loaded && offset > 0 && offset >= listed.matching) amend({ offset: 0 });
  await chart.update(state, chosen);
  fleet.update(state, listed, chart.tints);
}

let timer = 0, isBusy = false, isDue = false;

// One turn runs at a time. A page that nobody sees goes on too, so that erased values leave it.
async function refresh() {
  isDue = isBusy;
  if (isBusy) return;
  isBusy = true;
  clearTimeout(timer);
  try {
    await turn();
  } catch (error) {
    tell("bad", "Not live", [{ level: "bad", title: "godwit readings does not answer",
      advice: `These are the last values that came. Check that it is running. (${error})` }]);
  }
  isBusy = false;
  timer = setTimeout(refresh, isDue ? 0 : TURN_MS * (document.hidden ? 10 : 1));
}

// On a narrow screen, the chart may be far above the value that was pressed.
fleet.element.addEventListener("click", (/** @type {Event} */ { target }) => {
  if (target instanceof Element && target.closest("a.tile")) chart.element.scrollIntoView({ block: "nearest" });
});
addEventListener("hashchange", () => {
  fleet.follow(readState());
  refresh();
});
addEventListener("godwit-changed", refresh);
document.addEventListener("visibilitychange", refresh);

document.body.append(div("page",
  h("header", {}, h("span", { class: "brand" }, h("img", { src: "files/icon.svg", alt: "" }), "Godwit"),
    h("h1", {}, "Readings"), source, signal, themeButton()),
  main));
fleet.follow(readState());
refresh();
