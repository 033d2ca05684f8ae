// Elements, from text only: nothing that a server says is ever read as HTML.

import { time } from "./format.js";
import { inFormTerms, trouble } from "./trouble.js";

const SVG = "http://www.w3.org/2000/svg";

function fill(node, props, children) {
  for (const [name, value] of Object.entries(props ?? {})) {
    if (value === undefined || value === null || value === false) continue;
    if (name.startsWith("on")) {
      node.addEventListener(name.slice(2), value);
    } else if (name === "value" || name === "checked") {
      node[name] = value;
    } else if (name === "href" && !/^(#|\/(?!\/)|blob:)/.test(value)) {
      throw new Error(`href: ${value} leads away`);
    } else {
      node.setAttribute(name, value === true ? "" : value);
    }
  }
  node.append(...children.flat(Infinity).filter((c) => c || c === 0));
  return node;
}

// h("a", {class: "x", href: "#/", onclick: f}, "text", node, [more])
export const h = (tag, props, ...children) =>
  fill(document.createElement(tag), props, children);
export const svg = (tag, props, ...children) =>
  fill(document.createElementNS(SVG, tag), props, children);
export const div = (kind, ...children) => h("div", { class: kind }, children);
export const para = (...words) => h("p", {}, words);
export const aside = (...words) => h("small", {}, words);

const ICONS = {
  overview: "M2 9h3l2-6 3 11 2-5h3",
  buckets: "M2.5 4h11l-1.2 9.5H3.7zM2.5 4c0-2 11-2 11 0",
  servers: "M2.5 3h11v4h-11zM2.5 9h11v4h-11zM5 5h.01M5 11h.01",
  devices: "M5 5h6v6H5zM7 5V2.5M9 5V2.5M7 13.5V11M9 13.5V11M5 7H2.5M5 9H2.5M13.5 7H11M13.5 9H11",
  users: "M8 8a2.7 2.7 0 1 0 0-5.4A2.7 2.7 0 0 0 8 8zM2.8 13.5c.8-4.5 9.6-4.5 10.4 0",
  keys: "M9.5 9a3.3 3.3 0 1 0-2.5-2.5L2.5 11v2.5H5V12h1.5v-1.5zM10.7 5.3h.01",
  groups: "M6 7.5a2.2 2.2 0 1 0 0-4.4A2.2 2.2 0 0 0 6 7.5zM1.8 13c.6-4 7.8-4 8.4 0M10.5 3.3a2.2 2.2 0 0 1 0 4M12 10c1.2.5 2 1.5 2.2 3",
  encryption: "M3.5 7h9v6.5h-9zM5.5 7V5a2.5 2.5 0 0 1 5 0v2",
  events: "M4 11V7a4 4 0 0 1 8 0v4l1 1.5H3zM7 14h2",
  replication: "M2.5 5.5h11L11 3M13.5 10.5h-11L5 13",
  erasures: "M3 4.5h10M6 4.5V2.5h4v2M4.2 4.5l.6 9h6.4l.6-9M6.7 7v4M9.3 7v4",
  audit: "M3.5 2.5h9v11h-9zM6 6h4M6 8.5h4M6 11h2",
  folder: "M2 4h4.5l1.5 1.5h6v7H2z",
  file: "M4 2.5h5l3 3v8H4zM9 2.5v3h3",
  text: "M4 2.5h5l3 3v8H4zM6.2 8h3.6M6.2 10.7h3.6",
  image: "M2.5 3h11v10h-11zM2.5 11.5L6 8l5 5M10.5 6h.01",
  video: "M2 4h8.5v8H2zM10.5 7L14 5v6l-3.5-2",
  audio: "M6 11.7V4l7-1.5v7.7M6 11.7a1.7 1.7 0 1 0 0 .1M13 10.2a1.7 1.7 0 1 0 0 .1",
  archive: "M2 3h12v3H2zM3 6v7h10V6M6.5 8.7h3",
  table: "M2.5 3h11v10h-11zM2.5 6.4h11M2.5 9.7h11M6.5 3v10",
  code: "M5 4.5L1.8 8 5 11.5M11 4.5L14.2 8 11 11.5M9 3.5l-2 9",
  menu: "M2.5 4.5h11M2.5 8h11M2.5 11.5h11",
  theme: "M8 2.5v11a5.5 5.5 0 0 0 0-11zM8 2.5a5.5 5.5 0 0 0 0 11",
  out: "M9.5 3h-6v10h6M7 8h7M11.5 5.5L14 8l-2.5 2.5",
};

export const icon = (name) =>
  svg("svg", { class: "icon", "data-icon": name, viewBox: "0 0 16 16", "aria-hidden": "true" },
    svg("path", { d: ICONS[name] }));

// Every button that leads to a loss is red, and the one that confirms it is filled.
const DESTROYS = /^(Delete|Remove|Revoke|Erase)\b/;
const styleOf = (label, kind) => DESTROYS.test(label) ? `${kind} destroys` : kind;

// The second click of a double click may hit whatever the first has put under the pointer.
let clickBeganWork = false;
addEventListener("click", (event) => {
  clickBeganWork &&= event.detail > 1;
  if (!clickBeganWork) return;
  event.preventDefault();
  event.stopImmediatePropagation();
}, true);

/**
 * A handler for a button or a form. While the promise of `act` is pending, the button does nothing.
 * @param {(event: Event) => unknown} act
 */
export const once = (act) => (/** @type {any} */ event) => {
  const control = event.submitter ?? event.currentTarget;
  event.preventDefault();
  clickBeganWork = Boolean(control.ariaDisabled);
  if (clickBeganWork) return;
  const work = act(event);
  if (!(work instanceof Promise)) return;
  clickBeganWork = true;
  control.ariaDisabled = "true"; // a disabled button would lose the focus
  work.catch(told).finally(() => { control.ariaDisabled = null; });
};

/** A copy of `node` in which no button is at work. @param {any} node */
function atRest(node) {
  const copy = node.cloneNode(true);
  for (const control of [copy, ...copy.querySelectorAll?.("button") ?? []]) control.ariaDisabled = null;
  return copy;
}

export const button = (label, onclick, kind = "") =>
  h("button", { type: "button", class: styleOf(label, kind), onclick: once(onclick) }, label);
// One of many that look alike: its name says @of what it is.
export const small = (label, of, onclick) => h("button", { type: "button",
  class: styleOf(label, "small"), "aria-label": `${label} ${of}`, onclick: once(onclick) }, label);
export const badge = (level, label) =>
  h("span", { class: `badge ${level}` }, label);

// Make @parent's content @nodes, and leave alone what is the same already, with
// the focus in it. Rows are replaced whole: their buttons know what they are of.
const WHOLE = ["ARTICLE", "TR", "BUTTON", "FORM", "path"];
export function redraw(parent, nodes) {
  const old = [...parent.childNodes];
  nodes.forEach((node, i) => {
    const was = old[i];
    if (was?.nodeName === "DETAILS" && node.nodeName === "DETAILS") node.open = was.open;
    if (!was) {
      parent.append(node);
    } else if (was.nodeName !== node.nodeName || !node.childNodes?.length ||
        WHOLE.includes(node.nodeName) ||
        !was.cloneNode(false).isEqualNode(node.cloneNode(false))) {
      if (!atRest(was).isEqualNode(node)) was.replaceWith(node);
    } else {
      redraw(was, [...node.childNodes]);
    }
  });
  old.slice(nodes.length).forEach((node) => node.remove());
}

// For redraw: the content is replaced whole when @source changes, because its buttons act on that.
export const drawnFrom = (source, ...content) =>
  h("div", { class: "stack page", "data-source": JSON.stringify(source) }, content);

/**
 * How it is, in a sentence, and what to do. In `todo`, commands stand between backticks.
 * `more` is shown on request.
 * @param {{ level: string, title: string, advice: unknown, more?: string, todo?: string,
 *   topic?: string }} finding
 */
export const notice = ({ level, title, advice, more, todo, topic }, tag = "h2") =>
  h("section", { class: `health ${level}` }, topic && aside(topic),
    h(tag, {}, title), para(advice),
    more && h("details", {}, h("summary", {}, "Details"), para(more)),
    todo && para(h("b", {}, "What to do: "),
      todo.split("`").map((part, i) => i % 2 ? h("code", {}, part) : part)));

const LOOK_MS = 3000;
const ITEMS_PER_LOOK = 1000; // a longer list is read less often

// Look now, and again and again while the page is shown and seen. Who cannot look any more
// says so above what was seen last, with its time, and judges that no longer. A @look at a list
// may return its length.
export async function live(look, signal) {
  const main = document.getElementById("main");
  const told = h("div", { class: "stale", role: "alert" });
  let items = await look(), seen = Date.now(), tag, looks = false;
  if (signal.aborted) return;
  const timer = setInterval(async () => {
    const isChanging = document.querySelector("dialog [aria-disabled]");
    if (document.hidden || looks || isChanging || (items -= ITEMS_PER_LOOK) > 0) return;
    looks = true;
    try {
      items = await look();
      seen = Date.now();
      told.remove();
    } catch (error) {
      if (signal.aborted) return;
      if (!told.isConnected) {
        main.querySelectorAll(".health").forEach((old) => old.remove());
        tag = main.querySelector("h1") ? "h2" : "h1";
        main.prepend(told);
      }
      const { title, advice } = trouble(error);
      redraw(told, [notice({ level: "bad", title,
        advice: `What follows is from ${time(seen)}. ${advice}` }, tag)]);
    } finally {
      looks = false;
    }
  }, LOOK_MS);
  signal.addEventListener("abort", () => clearInterval(timer));
}

// ---- things that many pages show ----

// #/NAME/ARGUMENT/...: main.js has the names.
export const pageOf = (...parts) =>
  `#/${parts.filter(Boolean).map(encodeURIComponent).join("/")}`;

// A page has changed something: draw it anew.
export const changed = () => dispatchEvent(new Event("godwit-changed"));

/** Says what was @done, unless the user left the dialog. @param {string | null} done */
export function report(done) {
  if (!done) return;
  say(done);
  changed();
}

// ---- messages ----

const MESSAGE_MS = 6000;
const messages = h("div", { role: "status" });
const transfers = h("div", {});
const failures = h("div", { role: "alert" });
const underWay = new Set(); // transfers
let isShut = false;
// Messages and transfers have a row of their own below the page, so they cover nothing.
export const tray = h("section", { class: "tray", "aria-label": "Messages" },
  transfers, failures, messages);

// Shows the latest message. An error stays until it is dismissed; other messages go by
// themselves. While a dialog is open, the message is part of it, to be seen and read aloud.
export function say(message, level = "good", outlastsDialog = false) {
  const inside = outlastsDialog ? null : [...document.querySelectorAll("dialog[open] .said")].pop();
  const place = inside ?? messages;
  const line = div(`message ${level}`, h("span", {}, message),
    level === "bad" && button("Dismiss", () => line.remove(), "small"));
  place.querySelectorAll(`.message.${level}`).forEach((old) => old.remove());
  place.append(line);
  if (level !== "bad") setTimeout(() => line.remove(), MESSAGE_MS);
}

// Shows what a transfer has left undone, until the user dismisses it or lets it @retry.
export function undone(title, lines, retry) {
  const line = div("message bad undone", h("span", {}, title),
    button("Retry", () => { line.remove(); retry(); }, "small"),
    button("Dismiss", () => line.remove(), "small"),
    h("ul", { class: "names few", tabindex: "0", "aria-label": title },
      lines.map((words) => h("li", {}, words))));
  failures.append(line);
}

const sentence = (words) => `Warning: ${words}.`;

// The server words all warnings. A dialog shows those of a dry run.
export const warnings = (notices = []) => notices.map((words) => caution(sentence(words)));

// Shows the warnings of a change, except those that the open dialog has shown already.
// With @adds, those of the action's earlier steps stay.
export function warn(notices = [], adds = false) {
  const shown = [...document.querySelectorAll("dialog[open] .warn")].map((p) => p.textContent);
  const fresh = notices.map(sentence).filter((words) => !shown.includes(words));
  const earlier = adds ? messages.querySelector(".bad span")?.textContent : "";
  if (fresh.length > 0) say([earlier, ...fresh].join(" ").trim(), "bad", true);
}

// Thrown when the user cancels a confirmation. It is no error to report.
export class Declined extends Error {}

export const told = (error) => error instanceof Declined || say(error.message, "bad");

addEventListener("beforeunload", (event) => {
  if (underWay.size > 0 && !isShut) event.preventDefault();
});

/**
 * Shows the progress of an upload or download until `end` is called.
 * @param {string} title
 */
export function transfer(title) {
  const stop = new AbortController();
  const bar = h("progress", { max: 1, value: 0, "aria-label": title });
  const state = h("small", {});
  const line = div("transfer", h("span", {}, title), bar, state,
    small("Stop", title, () => stop.abort()));
  let ended;
  const mine = { title, stop, end: new Promise((resolve) => { ended = resolve; }) };

  underWay.add(mine);
  transfers.append(line);
  return { signal: stop.signal,
    end: () => {
      underWay.delete(mine);
      line.remove();
      ended();
    },
    progress: (/** @type {number} */ share, /** @type {string} */ words) => {
      bar.value = share;
      state.textContent = words;
    } };
}

export const transferTitles = () => [...underWay].map(({ title }) => title);

// Resolves when all have tidied up. With a @reason they fail instead, and can be resumed.
export const stopTransfers = (reason) => Promise.all([...underWay].map(({ stop, end }) => {
  stop.abort(reason);
  return end;
}));

// Ends a user's time in this document for good. Whatever is still under way for them can open
// no dialog, and its messages go to a tray that is never shown again.
export function shut() {
  isShut = true;
  stopTransfers(new Error("The session has ended."));
  document.querySelectorAll("dialog").forEach((dialog) => dialog.close());
  tray.replaceChildren();
}
export const wasShut = () => isShut;

// ---- building blocks ----

// A command with a button that copies it.
export function command(line) {
  const copy = button("Copy", async () => {
    try {
      await navigator.clipboard.writeText(line);
    } catch { // not over plain http: select it instead
      getSelection().selectAllChildren(code);
      document.execCommand("copy");
    }
    say("Copied to the clipboard.");
  }, "small");
  const code = h("code", { tabindex: "0" }, line);
  return div("command", code, copy);
}

export const empty = (title, ...more) =>
  div("empty", h("h2", {}, title), ...more);

// From the top down to this page: [name, href] each; the last has no href.
export const crumbs = (...places) =>
  h("nav", { class: "path", "aria-label": "Breadcrumb" }, h("ol", {},
    places.map(([name, href]) => h("li", { "aria-current": !href && "page" },
      href ? h("a", { href }, name) : name))));

// @sort: { direction, turn }, if a click on the title sorts the table.
function heading([title, kind, sort]) {
  const cell = (content) =>
    h("th", { scope: "col", class: kind, "aria-sort": sort?.direction }, content);
  if (sort) return cell(button(title, sort.turn, "sort"));
  return cell(title && kind !== "pick" ? title : h("span", { class: "unseen" }, title || "Actions"));
}

// @columns: [title, kind, sort]; @rows: arrays of cells. On a phone a row becomes a block, in
// which each cell shows its title.
export const table = (label, columns, rows) =>
  h("div", { class: "scroll", tabindex: "0", role: "group", "aria-label": label },
    h("table", {},
      h("thead", {}, h("tr", {}, columns.map(heading))),
      h("tbody", {}, rows.map((cells) => h("tr", {}, cells.map((cell, i) =>
        h("td", { class: columns[i][1], "data-title": columns[i][0] }, cell)))))));

export const head = (title, ...more) =>
  div("head", h("h1", {}, title), more);
/**
 * A card with buttons beside its title.
 * @param {string} title
 * @param {unknown} actions
 * @param {...unknown} more
 */
export const panel = (title, actions, ...more) =>
  h("section", { class: "card" }, div("head", h("h2", {}, title), actions), more);
export const card = (title, ...more) =>
  h("section", { class: "card" }, h("h2", {}, title), more);
export const hint = (...words) => h("p", { class: "hint" }, words);
export const caution = (...words) => h("p", { class: "warn" }, words);
export const big = (...words) => h("p", { class: "big" }, words);
export const facts = (rows, kind = "") =>
  h("dl", { class: `facts ${kind}` }, rows.filter(Boolean).map(([name, value]) =>
    h("div", {}, h("dt", {}, name), h("dd", {}, value))));

/** @param {string} label @param {object} input or its attributes @param {string} [hint] */
export const field = (label, input, hint) =>
  h("label", { class: "field" }, h("span", {}, label),
    input.constructor === Object ? h("input", input) : input, hint && aside(hint));

/** @param {string} name @param {string} label @param {boolean} [checked] */
export const check = (name, label, checked) => h("label", { class: "check" },
  h("input", { type: "checkbox", name, checked }), h("span", {}, label));

// @options: [value, label] each, or what is both.
/** @param {string} name @param {any[]} options @param {any} [now] @param {string} [label] */
export const choice = (name, options, now, label) =>
  h("select", { name, "aria-label": label }, options.map((o) => [o].flat())
    .map(([value, words = value]) => h("option", { value, selected: value === now }, words)));

// Fields in a row, and a button that sends what they say.
export function row(fields, verb, send) {
  const form = h("form", { class: "row", onsubmit: once(() => send(Object.fromEntries(new FormData(form)))) },
    fields, h("button", { class: "small" }, verb));
  return form;
}

/**
 * A dialog with a form. `act` gets the form's data and keeps the dialog open by throwing.
 * Returns the result of `act`, or null if the user left the dialog. `instead` labels a
 * further button, and is the result if that is pressed.
 * @param {{ title: string, body: unknown, act?: (form: any) => unknown, verb?: string,
 *   danger?: boolean, wide?: boolean, instead?: string }} dialog
 * @returns {Promise<any>}
 */
export function ask({ title, body, act, verb = "Save", danger = false, wide = false, instead }) {
  return new Promise((resolve) => {
    const wrong = h("p", { class: "wrong", role: "alert" });
    const go = h("button", { class: danger ? "danger" : "primary" }, verb);
    const form = h("form", { method: "dialog" },
      h("h2", {}, title), body, wrong, h("div", { class: "said", role: "status" }),
      div("actions",
        button(act ? "Cancel" : "Close", () => dialog.close()),
        instead && button(instead, () => {
          result = instead;
          dialog.close();
        }), act && go));
    const dialog = h("dialog", { "aria-label": title, class: wide && "wide" }, form);
    let result = null;
    form.addEventListener("submit", once(async () => {
      wrong.textContent = "";
      try {
        result = (await act(Object.fromEntries(new FormData(form)))) ?? true;
        dialog.close();
      } catch (error) {
        wrong.textContent = inFormTerms(error.message);
      }
    }));
    dialog.addEventListener("close", () => {
      dialog.remove();
      resolve(result);
    });
    if (isShut) return;
    document.body.append(dialog);
    dialog.showModal();
  });
}

/**
 * Asks before a grave step that a form is about to take. If the user declines, the form stays open.
 * @param {Parameters<typeof ask>[0]} dialog
 */
export async function confirmed(dialog) {
  const result = await ask({ danger: true, act: () => true, ...dialog });
  if (!result) throw new Declined();
  return result;
}

// Asks "Delete ann?" before it acts. Then it opens the page @to, or draws this one again.
export async function sure(verb, what, words, act, to = location.hash, notices = []) {
  if (await ask({ title: `${verb} ${what}?`, verb, danger: true,
    body: [para(words), warnings(notices)], act })) {
    say(`${verb}d ${what}.`);
    if (location.hash === to) changed();
    else location.hash = to;
  }
}
