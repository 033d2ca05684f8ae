// The audit log: who was let in and who was not, and what that goes by.

import { admin, send, unchanged } from "./api.js";
import { action, actor, details } from "./audit_words.js";
import { aside, ask, badge, button, changed, choice, div, empty, field, h, head, hint, para,
  table, told } from "./dom.js";
import { count, some, span, time } from "./format.js";

const PAGE = 200;
const DAY_MS = 86400000;
const LEVELS = [["none", "Only permission changes"], ["denied", "Denied requests"],
  ["writes", "Writes and denied requests"], ["all", "All requests"]];

/** @param {number} ms */
const duration = (ms) => ms % DAY_MS ? span(ms / 1000) : some(ms / DAY_MS, "day");

async function lines(query, signal) {
  const answer = await (await send("GET", "/-/audit", { query, signal })).text();
  return answer.split("\n").filter(Boolean);
}

async function settings(s) {
  if (await ask({ title: "Audit log settings", body: [
    field("Requests to record", choice("level", LEVELS, s.level)),
    field("Object names", choice("keys",
      [["plain", "Plain"], ["hashed", "Hashed"]], s.keys)),
    field("Days to keep", { name: "days", type: "number", min: 0, required: true,
      step: "any", value: s.keep_ms / DAY_MS }, "Older entries are deleted for good. 0 keeps all."),
  ], act: async ({ level, keys, days }) => {
    await unchanged(s, admin("GET", "audit", { state: "" }), ["level", "keys", "keep_ms"]);
    await admin("POST", "audit", { level, keys, keep_ms: Math.round(days * DAY_MS) });
  } })) changed();
}

// The server checks every entry, page by page, up to a checkpoint that is made for it.
async function verify(tell, signal) {
  const get = (query) => admin("GET", "audit", { state: "", ...query }, { signal });
  const { signed, base } = await get({ sign: "" });
  let page;
  do {
    page = await get({ verify: signed, rotated: "", resume: page?.resume });
    tell(`${count(page.checked ?? 0)} of ${count(signed ?? 0)} entries…`);
  } while (page.resume);
  if (!page.complete && !page.several_keys && page.base > base) {
    throw new Error("The oldest entries have expired meanwhile, so verify it again.");
  }
  return page;
}

// A restore or recovery skips the numbers that the lost history may have used.
const skipped = (e) => e.kind === "change" && e.operation.startsWith("CATALOGUE_") ? e.count : 0;

const outcome = (e) => e.kind === "decision"
  ? badge(e.denied ? "bad" : "good", e.denied ? "denied" : "allowed")
  : badge(e.kind === "lost" ? "warn" : "off", e.kind === "lost" ? "gap" : "done");

// The log's own names, which `godwit audit ls` shows, are in the tooltips.
function row(e, root) {
  const [name, kind] = actor(e, root);
  return [time(e.time_ms || e.clock_ms),
    [h("b", { title: e.user }, name),
      aside(" ", [kind, e.address].filter(Boolean).join(", "))],
    h("span", { title: e.operation }, action(e)),
    [[e.bucket, e.key].filter(Boolean).join("/"),
      details(e, root) && aside(` ${details(e, root)}`)],
    [outcome(e), e.rule && aside(` ${e.rule}`)]];
}

export async function show(_, signal) {
  const s = await admin("GET", "audit", { state: "" }, { signal });
  const body = h("div", {});
  const verdict = h("p", { role: "status" });
  const find = h("input", { type: "search", placeholder: "User, bucket, action…",
    "aria-label": "Search the loaded entries" });
  const older = button("Show older entries", () => more().catch(told));
  let from = s.number;
  let entries = [];

  function draw() {
    const words = find.value.trim().toLowerCase();
    const shown = entries.filter((e) => words === "" || [e.user, e.access_key, e.operation, e.detail,
      ...row(e, s.root).map((cell) => para(cell).textContent)]
      .some((t) => t.toLowerCase().includes(words)));
    body.replaceChildren(shown.length > 0 ? table("Entries", [["Time", "when"], ["Who"],
      ["Action"], ["Details", "long"], ["Result"]], shown.map((e) => row(e, s.root)))
      : empty(entries.length > 0 ? `No matches in the last ${count(entries.length)}` : "No entries yet"));
    older.hidden = from <= s.base;
  }
  async function more() {
    const after = Math.max(s.base, from - PAGE);
    const page = (await lines({ after, max: from - after || 1 }, signal))
      .map((line) => JSON.parse(line)).filter((e) => e.type === "entry" && e.number <= from);
    from = page.length > 0 ? page[0].number - 1 - skipped(page[0]) : after;
    entries = [...entries, ...page.reverse()];
    draw();
  }
  async function check() {
    const tell = (level, words) => {
      verdict.className = level;
      verdict.textContent = words;
    };
    tell("hint", "Verifying…");
    try {
      const c = await verify((words) => tell("hint", words), signal);
      const [level, state] = c.complete ? ["right", "complete"] : c.several_keys
        ? ["warn", "complete if these keys are yours (each root key has one)"]
        : ["wrong", "not shown to be complete"];
      tell(level, `The log is ${state}: ${c.verdict.trim().replaceAll("\n", "; ")}.`);
    } catch (error) {
      tell("wrong", `The log could not be checked. ${error.message}`);
    }
  }

  find.addEventListener("input", draw);
  if (s.number > 0) await more();
  else draw();
  return { title: "Audit log", content: [
    head("Audit log", find,
      button("Settings", () => settings(s)), button("Verify", check, "primary")),
    hint(`The newest entry has the number ${count(s.number)}. The log records ${
      LEVELS.find(([l]) => l === s.level)[1].toLowerCase()}, and keeps entries ${
      s.keep_ms ? `for ${duration(s.keep_ms)}` : "forever"}.`),
    verdict, body, div("more", older),
  ] };
}
