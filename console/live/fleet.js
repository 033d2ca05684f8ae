// The list of devices, with their latest values. The command searches and pages it.

import { div, h, redraw } from "../dom.js";
import { count, some } from "../format.js";
import { DEVICES_MAX, amend, link } from "./state.js";
import { age, deviceName, shown } from "./words.js";

/**
 * @typedef {import("./data.js").Device} Device
 * @typedef {import("./data.js").Latest} Latest
 * @typedef {import("./data.js").Value} Value
 * @typedef {import("./state.js").State} State
 */

export const PAGE = 40;
const LABEL_FITS = 13, VALUE_FITS = 8; // characters, in a tile of the usual width

/**
 * The key is named only where it tells two values apart, or is all that names one.
 * @param {Device} d
 * @param {Value} v
 * @param {State} state
 * @param {number} now
 */
function valueTile(d, v, state, now) {
  const isShared = d.values.some((other) => other !== v && other.member === v.member);
  const label = v.key && (isShared || v.member === "value")
    ? v.key + (v.member === "value" ? "" : ` · ${v.member}`) : v.member;
  const isChosen = state.devices.includes(d.device);
  const isCharted = isChosen && v.member === state.member && (state.key ?? v.key) === v.key;
  const isText = typeof v.value === "string";
  const isWide = label.length > LABEL_FITS || shown(v.value).length > VALUE_FITS;
  const kinds = ["tile", isText && "text", isWide && "wide", v.stale && "stale"];
  const href = link({ devices: isChosen ? state.devices : [d.device], member: v.member,
    key: isShared ? v.key : null });

  return h(isText ? "div" : "a", { class: kinds.filter(Boolean).join(" "),
    href: !isText && href, "aria-current": !isText && isCharted && "true",
    title: [v.key, v.member].filter(Boolean).join(" · ") },
  h("small", {}, label), h("b", {}, shown(v.value)),
  v.stale && !d.stale && h("small", { class: "age" }, age(v.time_ms, now)));
}

/**
 * @param {Device} d
 * @param {State} state
 * @param {number} now
 * @param {string | undefined} tint
 */
function deviceRow(d, state, now, tint) {
  const isChosen = state.devices.includes(d.device);
  const devices = isChosen ? state.devices.filter((name) => name !== d.device)
    : [...state.devices, d.device].slice(-DEVICES_MAX);
  const member = state.member ?? d.values.find((v) => typeof v.value !== "string")?.member ?? null;

  return h("li", { class: d.stale && "stale" },
    div("who",
      h("a", { class: `device ${tint ?? ""}`, href: link({ devices, member }),
        "aria-current": isChosen && "true",
        title: isChosen ? "Take off the chart" : "Add to the chart" }, deviceName(d.device)),
      h("small", { class: "age" }, d.stale && "stale · ", age(d.time_ms, now))),
    div("values", d.values.map((v) => valueTile(d, v, state, now))),
    d.more > 0 && h("small", {}, `The search finds ${some(d.more, "further value")}.`));
}

/**
 * @param {State} state
 * @param {Latest} fleet
 */
function emptyWords(state, fleet) {
  if (!fleet.loaded) return "Loading the latest values…";
  if (fleet.total === 0) return "No readings have come yet. They appear here once a device sends some.";
  return state.search ? "Nothing matches this search." : "No device is stale.";
}

export class Fleet {
  #search = h("input", { type: "search", name: "search", "aria-label": "Search", autocomplete: "off",
    placeholder: "Search", title: "Finds devices, keys, members and texts",
    oninput: () => amend({ search: this.#search.value, offset: 0 }) });
  #kinds = h("nav", { class: "segments", "aria-label": "Devices to list" });
  #list = h("ul", { class: "devices" });
  #pages = div("pages");
  element = h("section", { class: "card fleet", "aria-label": "Devices" },
    div("finder", this.#search, this.#kinds), this.#list, this.#pages);

  /**
   * It runs as soon as the address changes, so it never undoes what is being typed.
   * @param {State} state
   */
  follow(state) {
    if (this.#search.value !== state.search) this.#search.value = state.search;
  }

  /**
   * @param {State} state
   * @param {Latest} fleet
   * @param {Map<string, string>} tints
   */
  update(state, fleet, tints) {
    const kind = (/** @type {boolean} */ stale, /** @type {string} */ label, /** @type {number} */ n) =>
      h("a", { href: link({ stale, offset: 0 }), "aria-current": stale === state.stale && "true" },
        label, " ", h("b", { class: stale && n > 0 && "warn" }, count(n)));
    const page = (/** @type {string} */ label, /** @type {number} */ offset) =>
      h("a", { class: "button", href: link({ offset }) }, label);
    const end = state.offset + fleet.devices.length;

    redraw(this.#kinds, [kind(false, "All", fleet.total), kind(true, "Stale", fleet.stale)]);
    redraw(this.#list, fleet.devices.length > 0
      ? fleet.devices.map((d) => deviceRow(d, state, fleet.now_ms, tints.get(d.device)))
      : [h("li", { class: "nothing" }, emptyWords(state, fleet))]);
    this.#pages.hidden = fleet.matching <= PAGE;
    redraw(this.#pages, [
      h("small", {}, `${count(state.offset + 1)} to ${count(end)} of ${count(fleet.matching)}`),
      state.offset > 0 && page("Previous", Math.max(0, state.offset - PAGE)),
      end < fleet.matching && page("Next", end)].filter(Boolean));
  }
}
