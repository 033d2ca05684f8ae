// What a device or a group keeps, and the form that fetches a period of it.

import { admin, adminMaybe, may, now } from "./api.js";
import { aside, button, check, choice, crumbs, div, field, h, head, hint, live, once, pageOf,
  panel, redraw, say, told } from "./dom.js";
import { fetchTable, isOpen, partOf } from "./fetches.js";
import { ago, size, some, span } from "./format.js";
import { parsePeriod, periodText, stamp } from "./moments.js";
import { ROWS } from "./pages.js";
import { KINDS, Timeline } from "./timeline.js";

/** @typedef {import("./moments.js").Period} Period */
/** @typedef {import("./timeline.js").Mark} Mark */
/** @typedef {{ device?: string, group?: string }} Target */
/** @typedef {{ name: string, kept: any, rules: any[], fetches: any[] }} Device */

const SHOWN = 10; // more devices or finished requests at a time
const LIST_MAX = 1000; // the server remembers fewer requests for one device or group
const GROUP_REFRESH_MS = 30000; // each device costs two requests

// ---- reading ----

/** @param {Target} target @param {number} max @param {AbortSignal} signal @returns {Promise<any[]>} */
const fetchesOf = async (target, max, signal) => (await adminMaybe(
  may("AdminFetch") ? "AdminFetch" : "AdminFetches", "devices/fetches", { ...target, max }, signal))
  ?.fetches ?? [];

/** @param {string} name @param {number} max @param {AbortSignal} signal @returns {Promise<Device>} */
async function readDevice(name, max, signal) {
  const [kept, fetches] = await Promise.all([adminMaybe("AdminKept", "devices/kept", { name }, signal),
    fetchesOf({ device: name }, max, signal)]);
  return { name, kept, rules: kept?.rules ?? [], fetches };
}

/** @param {string} group @param {string | undefined} after @param {AbortSignal} signal */
async function readMembers(group, after, signal) {
  /** @type {any[]} */
  const members = (await adminMaybe("AdminDevices", "devices", { group, after, max: SHOWN + 1 }, signal))
    ?.devices ?? [];
  return { more: members.length > SHOWN,
    devices: await Promise.all(members.slice(0, SHOWN).map((d) => readDevice(d.name, ROWS, signal))) };
}

// ---- lanes ----

/** @param {Mark["kind"]} kind @param {Period[]} periods @param {string} [note] @returns {Mark[]} */
const marks = (kind, periods, note) => periods.map((period) => ({ kind, period, note }));

// A device reports its holdings seldom, to spare its link.
const heldMarks = (/** @type {any} */ { periods, recording }) => [...marks("held", periods),
  ...marks("presumed", recording && periods.length > 0 ? [[periods.at(-1)[1], now()]] : [])];

/** @param {any} f */
function fetchMarks(f) {
  const p = partOf(f);
  return [...marks("delivered", p.delivered), ...marks("missing", p.missing),
    ...marks("pending", isOpen(p) ? p.pending : []),
    ...marks("trigger", f.trigger && f.until_ms ? [[f.since_ms, f.until_ms]] : [], f.reason)];
}

/** @param {Device} device */
function reportNote({ kept, rules }) {
  if (!kept) return "you may not see what it holds";
  if (rules.length === 0) return kept.keeps ? "has not yet said what it holds" : "has no keep rule";
  return [`reported ${ago(kept.reported_ms, now())}`,
    kept.clock !== "confirmed" && "its clock is not confirmed",
    kept.fetch_limit && `sends at most ${size(kept.fetch_limit)} a day`,
    kept.trigger_endless && "a trigger keeps firing",
    kept.triggers_refused && `${some(kept.triggers_refused, "trigger")} found no space`,
    kept.damaged_objects && `${some(kept.damaged_objects, "object")} lost to damage`,
  ].filter(Boolean).join(" · ");
}

/** @param {Device} device */
const deviceLanes = ({ rules, fetches }) => [
  ...rules.map((r) => ({ title: r.prefix || "Everything", marks: heldMarks(r),
    note: [`${some(r.objects, "object")}, ${size(r.bytes)} of ${size(r.size)}`,
      r.uncertain_objects && `${r.uncertain_objects} of unknown date`, r.ended && "the rule has ended",
      r.disk_limited && "the disk is too small"].filter(Boolean).join(" · ") })),
  { title: "Requests and triggers", marks: fetches.flatMap(fetchMarks) }];

/** @param {Device} d */
const memberLane = (d) => ({ title: h("a", { href: pageOf("recordings", d.name) }, d.name),
  note: reportNote(d), marks: [...d.rules.flatMap(heldMarks), ...d.fetches.flatMap(fetchMarks)] });

/**
 * From the oldest recording until now, with a margin.
 * @param {Device[]} devices
 */
function extentOf(devices) {
  const times = devices.flatMap((d) => d.rules).flatMap((r) => r.periods).flatMap((p) => p.slice(0, 2));
  const to = Math.max(now(), ...times);
  const from = Math.min(to - (times.length > 0 ? 6e4 : 36e5), ...times);
  const margin = Math.round((to - from) / 50);
  return [from - margin, to + margin];
}

/** @param {any[]} rules @param {Period} period */
const bytesIn = (rules, [since, until]) => rules.flatMap((r) => r.periods)
  .filter(([from, to]) => from <= until && to >= since).reduce((sum, [from, to, bytes = 0]) =>
    sum + bytes * (to > from ? (Math.min(to, until) - Math.max(from, since)) / (to - from) : 1), 0);

// ---- the page ----

class Page {
  /** @type {Device[]} */
  devices = [];
  /** @type {any[]} */
  fetches = [];
  /** @type {string[]} The last device of each earlier page of a group. */
  cursors = [];
  more = false;
  membersDue = 0;
  rows = SHOWN;
  reads = 0;
  since = h("input", { name: "since", required: true, placeholder: "such as 14:02" });
  until = h("input", { name: "until", placeholder: "now" });
  prefix = choice("prefix", [["", "Everything"]]);
  summary = h("p", { role: "status" });
  aboveLanes = div("selection");
  list = div("stack tight");

  /** @param {Target} target @param {AbortSignal} signal */
  constructor(target, signal) {
    this.target = target;
    this.signal = signal;
    this.timeline = new Timeline((period) => this.choose(period), signal);
  }

  async read() {
    const { target: { device, group }, signal } = this;
    const turn = ++this.reads;
    const fresh = {};
    if (device) {
      const d = await readDevice(device, LIST_MAX, signal);
      Object.assign(fresh, { devices: [d], fetches: d.fetches });
    } else if (group) {
      const fetches = await fetchesOf({ group }, LIST_MAX, signal);
      const due = now() >= this.membersDue || JSON.stringify(fetches) !== JSON.stringify(this.fetches);
      Object.assign(fresh, { fetches }, due && { membersDue: now() + GROUP_REFRESH_MS,
        ...await readMembers(group, this.cursors.at(-1), signal) });
    }
    if (turn === this.reads) Object.assign(this, fresh).draw();
  }

  /** @param {string[]} cursors */
  turnTo(cursors) {
    Object.assign(this, { cursors, membersDue: 0 }).read().catch(told);
  }

  draw() {
    const { devices, timeline, target: { group } } = this;
    timeline.lanes = group ? devices.map(memberLane) : deviceLanes(devices[0]);
    timeline.whole = extentOf(devices);
    timeline.draw();
    redraw(this.aboveLanes, [!group && aside(`${devices[0].name}: ${reportNote(devices[0])}`),
      this.cursors.length > 0 &&
        button("Previous devices", () => this.turnTo(this.cursors.slice(0, -1)), "small"),
      this.more && button("Next devices",
        () => this.turnTo([...this.cursors, this.devices[SHOWN - 1].name]), "small")].filter(Boolean));
    for (const { prefix } of devices.flatMap((d) => d.rules)) {
      if (![...this.prefix.options].some((o) => o.value === prefix)) {
        this.prefix.append(h("option", { value: prefix }, prefix));
      }
    }
    this.drawList();
  }

  drawList() {
    const shown = this.fetches.filter((f, i) => i < this.rows || isOpen(partOf(f)));
    const focused = document.activeElement;
    const reveal = (/** @type {Period} */ period) => {
      this.timeline.centre(period);
      this.choose(period);
      this.timeline.plot.focus();
    };
    redraw(this.list, [shown.length === 0 ? hint("Nothing has been asked for yet.")
      : fetchTable(shown, { reveal, refresh: () => this.read(), signal: this.signal }),
    shown.length < this.fetches.length && button("Show more", () => {
      this.rows += ROWS;
      this.drawList();
    })].filter(Boolean));
    // Progress replaces a row, with its buttons.
    if (focused?.ariaLabel && !focused.isConnected) {
      [...this.list.querySelectorAll("button")].find((b) => b.ariaLabel === focused.ariaLabel)
        ?.focus({ preventScroll: true });
    }
  }

  /** @param {Period} period */
  choose([from, to]) {
    this.since.value = stamp(from);
    this.until.value = stamp(Math.ceil(to / 1000) * 1000);
    this.understand();
  }

  /** @param {string} words @param {string} [kind] */
  tell(words, kind = "") {
    Object.assign(this.summary, { textContent: words, className: kind });
  }

  // Says what the fields mean, and returns their period or null.
  understand() {
    const { timeline, prefix: { value: prefix } } = this;
    timeline.chosen = null;
    try {
      const period = timeline.chosen = parsePeriod(this.since.value, this.until.value, now());
      const rules = this.devices.flatMap((d) => d.rules).filter((r) => r.prefix.startsWith(prefix));
      const bytes = bytesIn(rules, period);
      const held = `, with ${bytes > 0 ? `about ${size(bytes)} of` : "no"} reported recordings${
        this.more || this.cursors.length > 0 ? " on the devices shown" : ""}`;
      this.tell(`${periodText(period)} is ${span((period[1] - period[0]) / 1000)}${
        rules.length > 0 ? held : ""}.`);
      if (!timeline.shows(period)) timeline.centre(period, timeline.length);
    } catch (error) {
      this.tell(this.since.value && /** @type {Error} */ (error).message, "wrong");
    }
    timeline.draw();
    return timeline.chosen;
  }

  form() {
    const go = h("button", { class: "primary" }, this.target.group ? "Fetch from all devices" : "Fetch");
    const submit = once(async () => {
      const period = this.understand();
      if (!period) return;
      try {
        await admin("POST", "devices/fetches", {}, { body: JSON.stringify({ ...this.target,
          since_ms: period[0], until_ms: Math.round(period[1]), prefix: this.prefix.value,
          urgent: form.urgent.checked, uncertain: form.uncertain.checked }) });
        say("The period was asked for. The request waits for devices that are offline.");
        await this.read();
      } catch (error) {
        this.tell(/** @type {Error} */ (error).message, "wrong");
      }
    });
    const form = h("form", { class: "card fetch", autocomplete: "off", onsubmit: submit,
      onchange: () => this.understand() }, h("h2", {}, "Fetch a period"),
    div("pair", field("From", this.since), field("To", this.until),
      field("Recordings", this.prefix)),
    h("fieldset", {}, check("urgent", "Urgent: ignore budgets, hours and metered links"),
      check("uncertain", "Include objects of unknown date")),
    div("head", go, this.summary));
    return form;
  }
}

/** @param {Target} target @param {string[][]} path to its own page @param {AbortSignal} signal */
async function show(target, path, signal) {
  const name = target.device ?? target.group;
  if (!name) throw new Error("The address names no device or group.");
  const page = new Page(target, signal);
  const { buttons, caption, plot } = page.timeline;

  await live(() => page.read(), signal);
  return { title: `Recordings of ${name}`, content: [
    crumbs(["Devices", "#/devices"], ...path, ["Recordings"]), head(`Recordings of ${name}`),
    panel("Timeline", [caption, buttons], page.aboveLanes, plot, div("legend",
      Object.entries(KINDS).map(([kind, words]) => h("small", { class: `key ${kind}` }, words)),
      aside("Drag to choose a period. Arrow keys move it, with Shift its end; + and − zoom."))),
    may("AdminFetch") && page.form(), h("h2", {}, "Requests and triggers"), page.list] };
}

/** @param {string[]} place @param {AbortSignal} signal */
export const ofDevice = ([device], signal) =>
  show({ device }, [[device, pageOf("devices", device)]], signal);

/** @param {string[]} place @param {AbortSignal} signal */
export const ofGroup = ([group], signal) =>
  show({ group }, [["Groups", "#/device-groups"], [group, pageOf("device-groups", group)]], signal);
