// The audit log: who was let in and who was not, and what that goes by.

import { admin, may, send, unchanged } from "./api.js";
import { action, actor, details, storedWords } from "./audit_words.js";
import { aside, ask, badge, button, changed, choice, empty, field, h, head, hint,
  table } from "./dom.js";
import { count, some, span, time } from "./format.js";

const PAGE = 200;
const SCAN = 5000; // the most entries that the server examines at once
const TYPING_MS = 200; // a search waits this long for the next letter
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

function outcome(e) {
  if (e.kind === "decision") return e.denied ? ["bad", "denied"] : ["good", "allowed"];
  return e.kind === "lost" ? ["warn", "gap"] : ["off", "done"];
}

// The log's own names, which `godwit audit ls` shows, are in the tooltips.
function row(e, root) {
  const [name, kind] = actor(e, root);
  return [time(e.time_ms || e.clock_ms),
    [h("b", { title: e.user }, name),
      aside(" ", [kind, e.address].filter(Boolean).join(", "))],
    h("span", { title: e.operation }, action(e)),
    [[e.bucket, e.key].filter(Boolean).join("/"),
      details(e, root) && aside(` ${details(e, root)}`)],
    [badge(...outcome(e)), e.rule && aside(` ${e.rule}`)]];
}

// What a search looks at: the entry's row, and the log's own names.
const textOf = (e, root) => [time(e.time_ms || e.clock_ms), ...actor(e, root), e.address, action(e),
  `${e.bucket}/${e.key}`, details(e, root), outcome(e)[1], e.rule,
  e.user, e.access_key, e.operation, e.detail, e.request].join("\n").toLowerCase();

/**
 * Reads the log from its newest entry back. Each step gives the entries that have all words of
 * @search, and the number of the entries that are still to be read.
 */
async function* matches({ number, base, root }, search, signal) {
  const words = search.toLowerCase().split(/\s+/).filter(Boolean);
  for (let from = number; from > base;) {
    const after = Math.max(base, from - (words.length > 0 ? SCAN : PAGE));
    const page = (await lines({ after, max: from - after, containing: storedWords(search) }, signal))
      .map((line) => JSON.parse(line)).filter((e) => e.type === "entry" && e.number <= from);
    from = page.length > 0 ? page[0].number - 1 - skipped(page[0]) : after;
    yield { left: Math.max(from - base, 0), found: page.reverse().filter((e) => {
      const text = textOf(e, root);
      return words.every((word) => text.includes(word));
    }) };
  }
}

const stateOf = (signal) => admin("GET", "audit", { state: "" }, { signal });
const summary = (s) => `The newest entry has the number ${count(s.number)}. The log records ${
  LEVELS.find(([l]) => l === s.level)[1].toLowerCase()}, and keeps entries ${
  s.keep_ms ? `for ${duration(s.keep_ms)}` : "forever"}.`;

export async function show(_, signal) {
  const s = await stateOf(signal);
  const body = h("div", {});
  const verdict = h("p", { role: "status" });
  const find = h("input", { type: "search", placeholder: "User, bucket, action…", maxlength: 1024,
    "aria-label": "Search the audit log" });
  const more = h("div", { class: "more", role: "status" });
  const about = h("p", { class: "hint" });
  let timer, asked = new AbortController();

  // The log grows while the page is open.
  async function search(known) {
    asked.abort();
    asked = new AbortController();
    const [words, mine] = [find.value.trim(), AbortSignal.any([signal, asked.signal])];
    const state = known ?? await stateOf(mine);
    const pages = matches(state, words, mine);
    const entries = [];
    let left = state.number - state.base;

    function draw(most, last) {
      if (entries.length > 0) {
        body.replaceChildren(table("Entries", [["Time", "when"], ["Who"], ["Action"],
          ["Details", "long"], ["Result"]], entries.slice(0, most).map((e) => row(e, s.root))));
      } else {
        body.replaceChildren(left > 0 ? "" : empty(words ? "No matches" : "No entries yet"));
      }
      more.replaceChildren(last);
    }
    async function fill(most) {
      while (entries.length < most && left > 0) {
        draw(most, hint(`Searching: ${some(left, "entry is", "entries are")} left…`));
        const { value } = await pages.next();
        mine.throwIfAborted();
        entries.push(...value.found);
        left = value.left;
      }
      draw(most, left > 0 || entries.length > most
        ? button("Show older entries", () => fill(most + PAGE).catch(fail)) : "");
    }
    about.textContent = summary(state);
    await fill(PAGE);
  }
  function fail(error) {
    if (error.name === "AbortError") return;
    more.replaceChildren(h("p", { class: "wrong" }, `Older entries were not searched. ${error.message}`),
      button("Try again", () => search().catch(fail)));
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

  find.addEventListener("input", () => {
    clearTimeout(timer);
    timer = setTimeout(() => search().catch(fail), TYPING_MS);
  });
  await search(s);
  return { title: "Audit log", content: [
    head("Audit log", find,
      may("AdminAuditSet") && button("Settings", () => settings(s)), button("Verify", check, "primary")),
    about, verdict, body, more,
  ] };
}
