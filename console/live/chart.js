// The chart's card: what it shows, for which period, and the figures of each line.

import { div, h, redraw } from "../dom.js";
import { extended, nameOf, wholePeriod } from "./data.js";
import { Plot } from "./plot.js";
import { PERIODS, go, link, spanOf } from "./state.js";
import { age, deviceName, shown, zoneOffset } from "./words.js";

/**
 * @typedef {import("./data.js").Device} Device
 * @typedef {import("./data.js").Latest} Latest
 * @typedef {import("./data.js").Line} Line
 * @typedef {import("./state.js").State} State
 */

const TINTS = 8;
// The archive is read again for objects that came late, and after a failure. A slow reading
// pauses for longer, which bounds the page's share of the store.
const RELOAD_MS = 60_000, RETRY_MS = 3000, RELOAD_FACTOR = 30;
const ALL_KEYS = "*", ONE_KEY = "=";

const localText = (/** @type {number} */ time) =>
  new Date(time + zoneOffset(time)).toISOString().slice(0, 19);

/**
 * Leaves an open list alone unless its options change.
 * @param {HTMLSelectElement} select
 * @param {string[][]} options each with its value and its text
 * @param {string} value
 */
function offer(select, options, value) {
  redraw(select, options.map(([v, text]) => Object.assign(h("option", {}, text), { value: v })));
  if (select.value !== value) select.value = value;
}

/**
 * @param {Line} line
 * @param {{ name: string, tint: string }} look
 * @param {State} state
 * @param {Latest} chosen
 */
function legendRow(line, { name, tint }, state, chosen) {
  const values = line.points.flatMap((p) => p.value ?? []);
  const own = chosen.devices.find((d) => d.device === line.device)?.values
    .filter((v) => v.member === state.member && (v.key === line.key || line.key === ""));
  const last = own?.find((v) => v.key === line.key) ?? own?.sort((a, b) => b.time_ms - a.time_ms)[0];
  const figure = (/** @type {(...all: number[]) => number} */ pick) =>
    h("td", { class: "number" }, values.length > 0 ? shown(pick(...values)) : "");

  return h("tr", { class: last?.stale && "stale" },
    h("th", { scope: "row" }, h("span", { class: `key ${tint}` }, name)),
    h("td", { class: "number" }, last && h("b", {}, shown(last.value))),
    figure(Math.min), figure(Math.max),
    h("td", { class: "number age" }, last && age(last.time_ms, chosen.now_ms)));
}

export class Chart {
  #member = h("select", { name: "member", class: "title", "aria-label": "Member",
    onchange: () => go({ member: this.#member.value, key: null }) });
  #key = h("select", { name: "key", "aria-label": "Key",
    onchange: () => go({ key: this.#key.value === ALL_KEYS ? null : this.#key.value.slice(1) }) });
  #periods = h("nav", { class: "segments", "aria-label": "Period" });
  #since = h("input", { type: "datetime-local", name: "since", step: 1, required: true });
  #until = h("input", { type: "datetime-local", name: "until", step: 1, required: true });
  #fixed = h("form", { class: "fixed", hidden: true,
    onsubmit: (/** @type {Event} */ e) => this.#fix(e),
    oninput: () => this.#until.setCustomValidity("") },
  h("label", {}, "From", this.#since), h("label", {}, "to", this.#until), h("button", {}, "Show"));
  #notices = h("div", { class: "notices", role: "status" });
  #plot = new Plot((since, until) => go({ since, until }));
  #rows = h("tbody", {});
  #legend = h("table", { class: "figures", hidden: true }, h("thead", {}, h("tr", {},
    h("th", {}, "Device"), ["Latest", "Lowest", "Highest", "Age"].map((title) =>
      h("th", { class: "number" }, title)))), this.#rows);
  element = h("section", { class: "card main-chart", "aria-label": "Chart" },
    div("head", div("what", this.#member, this.#key), this.#periods),
    this.#fixed, this.#notices, this.#plot.element, this.#legend);

  #question = "";
  #reading = new AbortController();
  #reloadAt = 0;
  #isRead = false;
  /** @type {Line[]} */
  #archived = [];
  /** @type {string[]} */
  #said = [];
  /** @type {Map<string, string>} The class of each device's first line. */
  tints = new Map();

  /** @param {Event} e */
  #fix(e) {
    const [since, until] = [this.#since, this.#until].map((input) => Date.parse(input.value));

    e.preventDefault();
    this.#until.setCustomValidity(since >= 0 && since < until
      ? "" : "The period must begin after 1969, and end after its beginning.");
    if (this.#fixed.reportValidity()) go({ since, until });
  }

  /**
   * It forgets everything when the question or the command's era changes.
   * @param {State} state
   * @param {Latest} chosen the chosen devices, with all their values
   */
  async update(state, chosen) {
    const { devices, member, key, period, since, until } = state;
    const question = JSON.stringify([devices, member, key, period, since, until, chosen.era]);
    const canAsk = devices.length > 0 && member !== null && chosen.loaded;

    if (question !== this.#question) {
      this.#begin(question, state);
    }
    this.#drawChoices(state, chosen);
    if (canAsk && performance.now() >= this.#reloadAt) {
      this.#readArchive(state, chosen);
    }
    const archived = this.#archived;
    // A failure of this one also fails the reading of the archive, which tells of it.
    const lines = canAsk ? await extended(state, archived, chosen.now_ms).catch(() => archived) : [];
    if (archived === this.#archived) this.#drawLines(state, chosen, lines);
  }

  /**
   * @param {string} question
   * @param {State} state
   */
  #begin(question, state) {
    this.#question = question;
    this.#reading.abort();
    this.#reading = new AbortController();
    this.#reloadAt = 0;
    this.#isRead = false;
    this.#archived = [];
    this.#said = [];
    this.#fixed.hidden = state.since === null;
    this.#since.value = localText(state.since ?? 0);
    this.#until.value = localText(state.until ?? 0);
  }

  /**
   * @param {State} state
   * @param {Latest} chosen
   */
  async #readArchive(state, chosen) {
    const { signal } = this.#reading, begun = performance.now();
    this.#reloadAt = Infinity;
    const answer = await wholePeriod(state, chosen.now_ms, signal)
      .catch((/** @type {Error} */ error) => error);
    if (signal.aborted) return;
    const hasFailed = answer instanceof Error, took = performance.now() - begun;

    this.#reloadAt = begun + Math.max(hasFailed ? RETRY_MS : RELOAD_MS, RELOAD_FACTOR * took);
    this.#isRead = true;
    this.#said = hasFailed ? [`The chart is incomplete: ${answer.message}`] : answer.notices;
    this.#archived = hasFailed ? this.#archived : answer.lines;
    dispatchEvent(new Event("godwit-changed"));
  }

  /**
   * @param {State} state
   * @param {Latest} chosen
   */
  #drawChoices(state, chosen) {
    const values = chosen.devices.flatMap((d) => d.values).filter((v) => typeof v.value !== "string");
    const members = new Set([...values.map((v) => v.member), state.member ?? []].flat());
    const own = (/** @type {Device} */ d) => d.values.filter((v) => v.member === state.member);
    const keys = new Set([...chosen.devices.flatMap(own).map((v) => v.key), state.key ?? []].flat());
    const { since, until } = spanOf(state, chosen.now_ms - chosen.now_ms % 60_000 + 60_000);

    offer(this.#member, [...members].sort().map((m) => [m, m]), state.member ?? "");
    offer(this.#key, [[ALL_KEYS, "All keys"],
      ...[...keys].sort().map((k) => [ONE_KEY + k, k || "Keys that do not recur"])],
    state.key === null ? ALL_KEYS : ONE_KEY + state.key);
    this.#member.hidden = members.size === 0;
    this.#key.hidden = state.key === null && chosen.devices.every((d) => own(d).length < 2);
    redraw(this.#periods, [...[...PERIODS.keys()].map((period) =>
      h("a", { href: link({ period, since: null, until: null }),
        "aria-current": state.since === null && period === state.period && "true" }, period)),
    h("a", { href: link({ since, until }), "aria-current": state.since !== null && "true" }, "Dates")]);
  }

  /**
   * @param {State} state
   * @param {Latest} chosen
   * @param {Line[]} all
   */
  #drawLines(state, chosen, all) {
    const span = spanOf(state, chosen.now_ms);
    // A clock that is a little ahead widens the chart, and loses no point.
    const until = Math.max(span.until, ...all.map((line) => line.points.at(-1)?.time ?? 0));
    const lines = state.devices.flatMap((device) => {
      const own = all.filter((line) => line.device === device)
        .map((line) => ({ ...line, points: line.points.filter((p) => p.time >= span.since) }))
        .filter((line) => line.points.length > 0).sort((a, b) => nameOf(a) < nameOf(b) ? -1 : 1);
      const silent = chosen.devices.find((d) => d.device === device)?.values
        .find((v) => v.member === state.member && (state.key ?? v.key) === v.key);
      return own.length > 0 || !silent ? own : [{ device, key: silent.key, points: [] }];
    });
    const traces = lines.map(({ device, key, points }, i) => ({ points, tint: `tint${i % TINTS}`,
      name: deviceName(device) + (key && lines.filter((l) => l.device === device).length > 1 ? ` · ${key}` : "") }));

    this.tints = new Map(lines.map((line, i) => /** @type {const} */ ([line.device, traces[i].tint])).reverse());
    this.#plot.show({ traces, since: span.since, until, empty: this.#emptyWords(state, chosen) });
    this.#legend.hidden = lines.length === 0;
    this.element.ariaBusy = String(!this.#isRead && state.devices.length > 0 && state.member !== null);
    redraw(this.#rows, lines.map((line, i) => legendRow(line, traces[i], state, chosen)));
    redraw(this.#notices, this.#said.map((words) => h("p", { class: "warn" }, words)));
  }

  /**
   * @param {State} state
   * @param {Latest} chosen
   */
  #emptyWords(state, chosen) {
    if (state.devices.length === 0 || state.member === null) return "Choose a number in the list to see its chart.";
    return this.#isRead && chosen.loaded ? "There are no numbers in this period." : "Reading the archive…";
  }
}
