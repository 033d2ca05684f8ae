// Renders the findings of /-/status and the store's redundancy as notices. Pure functions.

// The drives of a server time out before its heartbeat does.
export const silent = (s) => (s.cluster?.servers ?? []).filter((x) => !x.awaited &&
  (!x.heard ||
    drivesOf(s).some((d) => d.server === x.id && d.state === "silent")));
export const drivesOf = (s) => s.cluster?.drives?.length
  ? s.cluster.drives : s.drives;

/** @param {any} s the status */
export const hasParity = (s) => !/^\d+(\+0)+$/.test(s.ec);

// ---- redundancy ----

/**
 * The notice on which failures the store survives now. A healthy store may survive none.
 * @param {any} s the status
 */
export function redundancy(s) {
  if (!s.survives?.title) {
    return { level: "warn", title: "Redundancy is unknown.", advice: "This server cannot tell yet." };
  }
  return { level: s.survives.disks > 0 ? "good" : "warn", title: s.survives.title,
    advice: [`The store survives ${s.survives.summary}.`, ...s.survives.details,
      ...s.survives.service ?? [], ...s.proof?.details ?? []].join(" ") };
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
