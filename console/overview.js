// How is it? A sentence, then capacity, traffic, repair, jobs.

import { admin } from "./api.js";
import { chart } from "./chart.js";
import { badge, card, facts, h, hint, live, notice, redraw } from "./dom.js";
import { count, size, some, span } from "./format.js";
import { drivesOf, judge } from "./health.js";

// ---- rates, from counts that only grow ----

// The time that a share of the requests did not exceed, in microseconds.
function quantile(before, after, share) {
  const counts = after.map((b, i) => b.requests - before[i].requests);
  const all = counts.reduce((a, b) => a + b, 0);
  let sum = 0;
  for (let i = 0; i < counts.length && all > 0; i++) {
    sum += counts[i];
    if (sum >= share * all) return after[i].up_to_us ?? after[i - 1].up_to_us;
  }
  return null;
}

const latency = (us) => us < 1000 ? `${us} µs`
  : us < 1e6 ? `${us / 1000} ms` : `${us / 1e6} s`;
const rate = (n) => n > 0 && n < 10 ? n.toFixed(1) : count(Math.round(n));

const charts = {
  bytes: chart("Throughput", [["in", "one"], ["out", "two"]],
    (v) => `${size(v)}/s`),
  requests: chart("Requests per second", [["successful", "one"], ["failed", "bad"]],
    rate),
  times: chart("Response time", [["median", "one"], ["99th percentile", "two"]],
    latency),
};
let last = null; // what was counted, and when

function plot(t, uptime) {
  const at = performance.now();
  const seconds = (at - last?.at) / 1000;

  if (last && uptime >= last.uptime && seconds > 0.5) {
    const per = (name) => (t[name] - last.t[name]) / seconds;
    charts.bytes.push(per("received_bytes"), per("sent_bytes"));
    charts.requests.push(per("ok") + per("client_errors"), per("server_errors"));
    charts.times.push(quantile(last.t.times, t.times, 0.5),
      quantile(last.t.times, t.times, 0.99));
  }
  if (!last || seconds > 0.5 || uptime < last.uptime) last = { t, at, uptime };
}

// ---- parts of the page ----

function capacity(s) {
  const drives = drivesOf(s).filter((d) => d.state !== "removed");
  const sum = (name) => drives.reduce((n, d) => n + d[name], 0);
  const [used, free] = [sum("used_bytes"), sum("room_bytes")];
  const share = used / (used + free || 1);

  return card("Capacity",
    h("p", { class: "big" }, size(free), h("small", {}, " free")),
    h("progress", { max: 1, value: share, class: share > 0.85 ? "full" : "",
      "aria-label": `${Math.round(share * 100)}% used` }),
    hint(`${size(used)} used on `,
      h("a", { href: "#/servers" }, some(drives.length, "drive")),
      `. Objects and their parity (${s.ec}) take ${size(sum("live_bytes"))} of that.`));
}

const contents = (s) =>
  card("Contents",
    h("p", { class: "big" }, count(s.catalogue.objects),
      h("small", {}, s.catalogue.objects === 1 ? " object" : " objects")),
    hint("Stored in ",
      h("a", { href: "#/buckets" }, some(s.catalogue.buckets, "bucket")),
      s.catalogue.uploads > 0 &&
        `; ${some(s.catalogue.uploads, "unfinished upload")}`, "."));

function repair(s) {
  const l = s.cluster?.layout ?? {};
  const work = [
    l.degraded + l.lost > 0 &&
      `${count(l.degraded + l.lost)} of ${some(l.groups, "placement group")} are missing shards.`,
    l.moves_left > 0 && `Rebalancing has ${some(l.moves_left, "move")} left${
      l.eta_s > 0 ? `, about ${span(l.eta_s)}` : ""}.`,
    s.object.repairs_waiting > 0 &&
      `This server has ${some(s.object.repairs_waiting, "shard")} to rebuild.`,
  ].filter(Boolean);

  return card("Repair",
    work.length > 0 ? work.map((words) => h("p", {}, words))
      : [h("p", { class: "big" }, "Nothing", h("small", {}, " to do")),
        hint(s.object.shards_repaired > 0
          ? `${some(s.object.shards_repaired, "shard")} rebuilt since this server started.`
          : "Lost and damaged shards are rebuilt automatically.")]);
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
    h("p", {}, "There are no buckets yet. ",
      h("a", { href: "#/buckets" }, "Create the first one"), "."));

const parts = (s) => [
  judge(s).map((x, i) => notice(x, i === 0 ? "h1" : "h2")),
  start(s),
  h("div", { class: "tiles" }, capacity(s), contents(s), repair(s)),
];

export async function show(_, signal) {
  const top = h("div", { class: "stack" });
  const bottom = h("div", { class: "stack" });

  async function look() {
    const s = await admin("GET", "status", {}, { signal });
    redraw(top, parts(s).flat().filter(Boolean));
    plot(s.traffic, s.uptime_s);
    redraw(bottom, [hint("The charts show S3 requests to this server while this page is open. " +
      `It runs Godwit ${s.version} and has been up for ` +
      `${span(s.uptime_s)}.`), jobs(s)]);
  }

  await live(look, signal);
  return {
    title: "Overview",
    content: [top, h("div", { class: "tiles" },
      Object.values(charts).map((c) => c.node)), bottom],
  };
}
