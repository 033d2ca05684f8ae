// When objects of a bucket may go, and when rules end them: by month, by day, by name.

import { pathOf, send } from "./api.js";
import { tabs } from "./buckets.js";
import { aside, big, button, card, div, empty, h, hint, pageOf, para, small, table } from "./dom.js";
import { count, end, kept, size, some } from "./format.js";

const PAGES = 10; // of a thousand versions, before somebody says to go on
const SHOWN = 200; // of a list
const WEEK = ["Mon", "Tue", "Wed", "Thu", "Fri", "Sat", "Sun"];
const format = (how) => new Intl.DateTimeFormat("en-GB", how);
const month = format({ month: "long", year: "numeric" });
const day = format({ dateStyle: "long" });
const short = new Intl.NumberFormat("en", { notation: "compact" });

const startOf = (ms, date) => {
  const d = new Date(ms);
  return +new Date(d.getFullYear(), d.getMonth(), date ?? d.getDate());
};
const sum = (list) => list.length > 0 && [count(list.length),
  aside(` (${size(list.reduce((n, v) => n + v.bytes, 0))})`)];

// A page of versions, each with what keeps it and what ends it: docs/reference/S3.md.
export const calendar = async (bucket, prefix, token, signal) =>
  (await send("GET", pathOf(bucket), { signal, query: { calendar: "", prefix,
    "continuation-token": token } })).json();

// Versions by the start of their day or month: { free: [...], gone: [...] } each.
function put(groups, at, kind, v) {
  if (!groups.has(at)) groups.set(at, { free: [], gone: [] });
  groups.get(at)[kind].push(v);
}

const mark = (kind, list, what) => list.length > 0 &&
  h("span", { class: `key ${kind}` }, short.format(list.length),
    h("span", { class: "unseen" }, what));

function grid(first, days, open) {
  const date = new Date(first);
  const last = new Date(date.getFullYear(), date.getMonth() + 1, 0).getDate();
  const cells = [...Array((date.getDay() + 6) % 7).fill(0),
    ...Array.from({ length: last }, (_, i) => i + 1)];
  const cell = (n) => {
    const at = startOf(first, n || 1);
    const found = n > 0 && days.get(at);
    return h("td", { "aria-current": n > 0 && at === startOf(Date.now()) && "date" },
      found ? button([n, mark("one", found.free, " can be deleted"),
        mark("two", found.gone, " will be deleted")], () => open(at)) : n || "");
  };
  return h("table", { class: "month" }, h("caption", {}, month.format(first)),
    h("thead", {}, h("tr", {}, WEEK.map((name) => h("th", { scope: "col" }, name)))),
    h("tbody", {}, Array.from({ length: Math.ceil(cells.length / 7) }, (_, i) =>
      h("tr", {}, cells.slice(7 * i, 7 * i + 7).map(cell)))));
}

export async function show([bucket, prefix = ""], signal) {
  const [days, months] = [new Map(), new Map()];
  const [now, held] = [[], []];
  const body = div("two-thirds");
  const names = h("div", { class: "stack", tabindex: "-1" });
  const far = h("p", { class: "hint", role: "status" });
  const on = button("Continue", () => look());
  let next, chosen, looked = 0;

  function open(title, list) {
    names.replaceChildren(h("h2", {}, title), table(title, [["Object"], ["Size", "number"],
      ["Protected", "long"], ["Deletion", "long"]], list.slice(0, SHOWN).map((v) => [
      h("a", { href: pageOf("object", bucket, v.key, !v.latest && v.version), class: "main" },
        v.key), size(v.bytes), kept(v), end(v)])),
    list.length > SHOWN && hint(`Showing the first ${SHOWN} of ${
      count(list.length)}.`) || "");
    names.focus();
  }
  const openDay = (at) => open(day.format(at), [...new Set([...days.get(at).free,
    ...days.get(at).gone])]);
  const tile = (title, list, words) => card(title,
    big(sum(list) || "None"), hint(words, " ", list.length > 0 &&
      small("Show", title.toLowerCase(), () => open(title, list))));

  function draw() {
    const list = [...months.keys()].sort((a, b) => a - b);
    chosen ??= list.find((at) => at >= startOf(Date.now(), 1)) ?? list[0];
    body.replaceChildren(div("stack", chosen === undefined
      ? empty("Nothing is scheduled", para("No retention ends in this bucket, and no policy or ",
        "lifecycle rule deletes anything."))
      : h("section", { class: "card" }, grid(chosen, days, openDay),
        hint(h("span", { class: "key one" }, "retention ends "),
          h("span", { class: "key two" }, "deleted by a rule"))), names),
    div("stack",
      tile("Legal hold", held, "These versions are kept until the hold is removed."),
      tile("Not protected", now, "These versions can be deleted at any time."),
      list.length > 0 && table("Months", [["Month"],
        ["Retention ends", "number"], ["Deleted", "number"]],
      list.map((at) => [h("button", { type: "button", class: "small", "aria-pressed":
        String(at === chosen), onclick: () => {
        chosen = at;
        draw();
      } }, month.format(at)), sum(months.get(at).free), sum(months.get(at).gone)]))));
    far.textContent = next ? `Checked the first ${some(looked, "version")}, in order of name.`
      : `Checked ${some(looked, "version")}.`;
    on.hidden = !next;
  }
  async function look() {
    for (let i = 0; i < PAGES && (i === 0 || next); i++) {
      const page = await calendar(bucket, prefix, next, signal);
      for (const v of page.versions) {
        if (v.kept === "hold") held.push(v);
        else if (v.kept === "") now.push(v);
        for (const [ms, kind] of [[v.until_ms, "free"], [v.ends_ms, "gone"]]) {
          if (ms > 0) {
            put(days, startOf(ms), kind, v);
            put(months, startOf(ms, 1), kind, v);
          }
        }
      }
      looked += page.looked;
      next = page.next;
      far.textContent = `Checking: ${some(looked, "version")}…`;
    }
    draw();
  }

  const find = h("input", { type: "search", value: prefix,
    placeholder: "Filter by prefix", "aria-label": "Prefix",
    onchange: () => {
      location.hash = pageOf("calendar", bucket, find.value);
    } });
  await look();
  return { title: `Calendar of ${bucket}`, content: [
    tabs(bucket, "Calendar"), div("search", find),
    div("more", far, on), body] };
}
