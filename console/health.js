// Renders the findings of /-/status and the store's redundancy as notices. Pure functions.

import { some } from "./format.js";

// The drives of a server time out before its heartbeat does.
export const silent = (s) => (s.cluster?.servers ?? []).filter((x) => !x.awaited &&
  (!x.heard ||
    drivesOf(s).some((d) => d.server === x.id && d.state === "silent")));
export const drivesOf = (s) => s.cluster?.drives?.length
  ? s.cluster.drives : s.drives;

/**
 * The servers that vote on the catalogue and are running, beyond a majority.
 * @param {any} s the status
 * @param {number} [without] a server to count as stopped
 */
export function spareVoters(s, without) {
  const voters = s.cluster.servers.filter((x) => x.catalogue === "votes");
  return voters.filter((x) => x.id !== without && !silent(s).includes(x)).length -
    Math.floor(voters.length / 2) - 1;
}

/** @param {any} s the status */
export const hasParity = (s) => !/^\d+(\+0)+$/.test(s.ec);

// ---- redundancy ----

function ofDisks(s) {
  if (s.survives.disks > 0) {
    return `The store survives the failure of any ${some(s.survives.disks, "disk")}.`;
  }
  if (!hasParity(s)) return "The store has no redundancy.";
  if (s.redundancy?.state === "checking") return "Redundancy is being checked.";
  if ((s.redundancy?.state ?? "complete") !== "complete") return "Redundancy is reduced.";
  return "One failed disk can lose data.";
}

function ofDrives(s) {
  if (!hasParity(s)) {
    return `Objects have no parity (${s.ec}), so a failed disk loses data. Keep a backup.`;
  }
  // Drives that may fail are no comfort if their disk may not. The caveats give the reason.
  if (s.survives.disks === 0 && s.survives.drives > 0 && limits(s).length > 0) return false;
  const said = s.cluster?.layout?.survives;
  if (said) return `The data ${said.replace(/\bnode/, "server")}.`;
  return s.survives.drives > 0 &&
    `The data survives the loss of any ${some(s.survives.drives, "drive")}.`;
}

const ofQuorum = (s) => s.cluster?.servers.length > 1 && spareVoters(s) === 0 &&
  "If a voting server stops now, the cluster loses its quorum.";

const ofFolders = (s) => hasParity(s) && s.survives.drives_with_data_folders === null &&
  "If all data folders are lost, the drives cannot restore the store.";

// The server's own reasons are more exact.
const limits = (s) => s.survives.says.length > 0 ? s.survives.says : [ofFolders(s)].filter(Boolean);

// What the number of drives that may fail does not tell.
export const caveats = (s) =>
  s.survives ? [ofDisks(s), ofFolders(s), ...s.survives.says].filter(Boolean) : [];

/**
 * The notice on which failures the store survives now. A healthy store may survive none.
 * @param {any} s the status
 */
export function redundancy(s) {
  if (!s.survives) {
    return { level: "warn", title: "Redundancy is unknown.", advice: "This server cannot tell yet." };
  }
  return { level: s.survives.disks > 0 ? "good" : "warn", title: ofDisks(s),
    advice: [ofDrives(s), ofQuorum(s), ...limits(s)].filter(Boolean).join(" ") };
}

// ---- health ----

export const sentence = (text) =>
  text && `${text[0].toUpperCase()}${text.slice(1).replace(/\.$/, "")}.`;

const LEVELS = { critical: "bad", degraded: "warn", advice: "warn" };
// A cluster may have hundreds of full drives, and the page of servers shows each.
const DETAILS_MAX = 5;

/**
 * One notice for findings with the same title and remedy.
 * @param {any[]} alike
 */
function noticeOf(alike) {
  const [{ severity, title, todo }] = alike;
  const details = alike.slice(0, DETAILS_MAX)
    .map((f) => sentence(f.server ? `Server ${f.server}: ${f.says}` : f.says));
  if (alike.length > DETAILS_MAX) details.push(`And ${alike.length - DETAILS_MAX} more.`);
  return { level: LEVELS[severity], title, advice: details.join(" "), todo: sentence(todo) };
}

/**
 * The notices for a status. The first one is the headline.
 * @param {any} s the status
 */
export function notices(s) {
  // A load balancer may pass the request to a server that is not upgraded yet.
  if (!s.findings) {
    return [{ level: "warn", title: "The cluster is being upgraded.",
      advice: "A server of an earlier release has answered.", todo: "Run `godwit status`." }];
  }
  const groups = new Map();
  for (const f of s.findings) {
    groups.set(f.title + f.todo, [...groups.get(f.title + f.todo) ?? [], f]);
  }
  const all = [...groups.values()].map(noticeOf);
  const worst = s.findings[0]?.severity ?? "advice";
  if (worst === "advice") {
    all.unshift({ level: "good", title: "The store is healthy.",
      advice: "All servers and drives work, and no data is known to be missing." });
  }
  return all;
}
