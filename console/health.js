// Renders the findings of /-/status and the store's redundancy as notices. Pure functions.

import { readable } from "./format.js";

// The drives of a server time out before its heartbeat does.
export const silent = (s) => (s.cluster?.servers ?? []).filter((x) => !x.awaited &&
  (!x.heard ||
    drivesOf(s).some((d) => d.server === x.id && d.state === "silent")));
export const drivesOf = (s) => s.cluster?.drives?.length
  ? s.cluster.drives : s.drives;

/** @param {any} s the status */
export const hasParity = (s) => !/^\d+(\+0)+$/.test(s.ec);

/** @param {any} s the status */
const isHealthy = (s) => (s.findings?.[0]?.severity ?? "advice") === "advice";

// ---- redundancy ----

/**
 * The notice on which failures the store survives now. A healthy store may survive none.
 * While something is wrong, only the risk and its causes stand in front.
 * @param {any} s the status
 */
export function redundancy(s) {
  if (!s.survives?.title) {
    return { level: "warn", title: "Redundancy is unknown.", advice: "This server cannot tell yet." };
  }
  const { disks, title, summary, says = [], details, service = [] } = s.survives;
  const all = [...details, ...service, ...s.proof?.details ?? []];
  const front = isHealthy(s) ? all : says;
  const more = all.filter((words) => !front.includes(words)).join(" ");
  return { level: disks > 0 ? "good" : "warn", title,
    advice: readable([`The store survives ${summary}.`, ...front].join(" ")),
    ...more && { more: readable(more) } };
}

// ---- health ----

export const sentence = (text) =>
  text && `${text[0].toUpperCase()}${text.slice(1).replace(/\.$/, "")}.`;

const LEVELS = { critical: "bad", degraded: "warn", advice: "warn" };
// A cluster may have hundreds of full drives, and the page of servers shows each.
const DETAILS_MAX = 5;

/** What a finding says, and of which server. @param {any} finding @param {any} s the status */
function detailOf({ server, says }, s) {
  const name = s.cluster?.servers.find((x) => x.id === server)?.name ?? server;
  if (!server) return says;
  return says.startsWith(`${name} `) ? `Server ${says}` : `Server ${name}: ${says}`;
}

/**
 * One notice for findings with the same title and remedy.
 * @param {any[]} alike @param {any} s the status
 */
function noticeOf(alike, s) {
  const [{ severity, title, todo }] = alike;
  const details = alike.slice(0, DETAILS_MAX).map((f) => sentence(readable(detailOf(f, s))));
  if (alike.length > DETAILS_MAX) details.push(`And ${alike.length - DETAILS_MAX} more.`);
  return { level: LEVELS[severity], title, advice: details.join(" "), todo: sentence(todo) };
}

/**
 * The notices for a status. The first one is the headline.
 * @param {any} s the status
 */
export function notices(s) {
  const groups = new Map();
  for (const f of s.findings) {
    groups.set(f.title + f.todo, [...groups.get(f.title + f.todo) ?? [], f]);
  }
  const all = [...groups.values()].map((alike) => noticeOf(alike, s));
  if (isHealthy(s)) {
    all.unshift({ level: "good", title: "The store is healthy.",
      advice: "All servers and drives work, and no data is known to be missing." });
  } else if (s.serves) {
    all[0].title = `Reads and writes go on. ${all[0].title}`;
  }
  return all;
}
