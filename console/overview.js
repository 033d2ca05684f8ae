// The overview: health, capacity, repair, traffic and jobs.

import { admin } from "./api.js";
import { aside, badge, big, card, choice, div, facts, h, hint, live, notice, para, redraw, told
  } from "./dom.js";
import { count, size, some, span } from "./format.js";
import { drivesOf, hasParity, notices, redundancy, sentence } from "./health.js";
import { traffic } from "./traffic.js";

// ---- parts of the page ----

/**
 * Health and redundancy, then further findings.
 * @param {any} s the status @param {string} [tag] of the headline
 */
export function condition(s, tag) {
  const [health, ...more] = notices(s);
  return [div("tiles wide", notice({ ...health, topic: s.standing === "drill" ? "Test restore" : "Health" }, tag),
    notice({ ...redundancy(s), topic: "Redundancy" })), ...more.map((found) => notice(found))];
}

function capacity(s) {
  const drives = drivesOf(s).filter((d) => d.state !== "removed");
  const sum = (name) => drives.reduce((n, d) => n + d[name], 0);
  const [used, free] = [sum("used_bytes"), sum("room_bytes")];
  const share = used / (used + free || 1);

  return card("Capacity",
    big(size(free), aside(" free")),
    h("progress", { max: 1, value: share, class: share > 0.85 ? "full" : "",
      "aria-label": `${Math.round(share * 100)}% used` }),
    hint(`${size(used)} used on `,
      h("a", { href: "#/servers" }, some(drives.length, "drive")),
      ". Objects", hasParity(s) && ` and their parity (${s.ec})`,
      ` take ${size(sum("live_bytes"))} of that.`));
}

const contents = (s) =>
  card("Contents",
    big(count(s.catalogue.objects),
      aside(s.catalogue.objects === 1 ? " object" : " objects")),
    hint("Stored in ",
      h("a", { href: "#/buckets" }, some(s.catalogue.buckets, "bucket")),
      s.catalogue.uploads > 0 &&
        `; ${some(s.catalogue.uploads, "unfinished upload")}`, "."));

export const movesLeft = (/** @type {any} */ l) =>
  `${some(l.moves_left, "move")} left${l.eta_s > 0 ? `, about ${span(l.eta_s)}` : ""}`;

function repair(s) {
  const l = s.cluster?.layout ?? {};
  const work = [
    l.degraded + l.lost > 0 &&
      `${count(l.degraded + l.lost)} of ${some(l.groups, "placement group")} are missing shards.`,
    l.moves_left > 0 && `Rebalancing has ${movesLeft(l)}.`,
    s.object.repairs_waiting > 0 &&
      `This server has ${some(s.object.repairs_waiting, "shard")} to rebuild.`,
  ].filter(Boolean);

  if (work.length > 0) return card("Repair", work.map((words) => para(words)));
  if (!hasParity(s)) {
    return card("Repair", big("No parity"),
      hint("Damage is detected, but objects without parity cannot be rebuilt."));
  }
  if (s.redundancy && s.redundancy.state !== "complete") {
    return card("Repair", para(sentence(s.redundancy.says)));
  }
  return card("Repair", big("Nothing", aside(" to do")),
    hint(s.object.shards_repaired > 0
      ? `${some(s.object.shards_repaired, "shard")} rebuilt since this server started.`
      : "Lost and damaged shards are rebuilt from parity automatically."));
}

// Only the jobs that have a task or are paused; `godwit job ls` lists all.
function jobs(s) {
  const shown = s.jobs.filter((j) => j.task || j.state === "paused");
  return card("Background jobs", shown.length === 0 ? hint("No job is running on this server.")
    : facts(shown.map((j) => [j.name, j.state === "paused" ? badge("warn", "Paused")
      : j.task + (j.total ? `, ${Math.floor(100 * j.done / j.total)}% done` : "") +
        (j.eta_s ? `, about ${span(j.eta_s)} left` : "")])));
}

const start = (s) => s.catalogue.buckets === 0 && s.ready &&
  card("First steps",
    para("There are no buckets yet. ",
      h("a", { href: "#/buckets" }, "Create the first one"), "."));

const limits = (s) => s.limit_warnings?.length > 0 && notice({
  level: "warn", title: "Some buckets or accounts are at or near their limit.",
  advice: `${s.limit_warnings.map((u) => `${u.bucket ? `Bucket ${u.bucket}`
    : `Account ${u.account}`} is at ${u.percent}%.`).join(" ")} ${
    s.limit_warnings_omitted ? `There are ${s.limit_warnings_omitted} more. ` : ""}Uploads beyond a limit are refused.`,
  todo: "Delete objects, or raise the limit.",
});

const parts = (s) => [
  condition(s, "h1"),
  limits(s),
  start(s),
  div("tiles", capacity(s), contents(s), repair(s)),
];

const PERIODS = [["hour", "Last hour"], ["day", "Last day"], ["week", "Last week"]];

export async function show(_, signal) {
  const top = div("stack");
  const charts = div("stack tight");
  const bottom = div("stack");
  const period = choice("period", PERIODS, "hour", "Period of the charts");

  async function look() {
    const history = period.value;
    const s = await admin("GET", "status", { history }, { signal });
    redraw(top, parts(s).flat().filter(Boolean));
    if (history === period.value) redraw(charts, traffic(s.history));
    redraw(bottom, [jobs(s),
      hint(`This server runs Godwit ${s.version} and has been up for ${span(s.uptime_s)}.`)]);
  }

  period.addEventListener("change", () => look().catch((error) => signal.aborted || told(error)));
  await live(look, signal);
  return { title: "Overview",
    content: [top, div("head", h("h2", {}, "Traffic"), period), charts, bottom] };
}
