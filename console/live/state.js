// What the user has chosen. It lives in the fragment of the page's address, which no server gets.

/**
 * A fixed `since` and `until` replace the `period`, which ends at the present.
 * @typedef {{ devices: string[], member: string | null, key: string | null, period: string,
 *   since: number | null, until: number | null, search: string, stale: boolean,
 *   offset: number }} State
 */

export const DEVICES_MAX = 20;
const MINUTE = 60_000, HOUR = 60 * MINUTE, DAY = 24 * HOUR;
export const PERIODS = new Map([["1m", MINUTE], ["5m", 5 * MINUTE], ["1h", HOUR],
  ["6h", 6 * HOUR], ["24h", DAY], ["7d", 7 * DAY], ["30d", 30 * DAY]]);
const USUAL_PERIOD = "5m";

/** @returns {State} */
export function readState() {
  const p = new URLSearchParams(location.hash.slice(1));
  const since = Date.parse(p.get("since") ?? ""), until = Date.parse(p.get("until") ?? "");
  const isFixed = since >= 0 && since < until;
  const period = p.get("period") ?? "";

  return {
    devices: [...new Set(p.getAll("device"))].slice(0, DEVICES_MAX),
    member: p.get("member"),
    key: p.get("key"),
    period: PERIODS.has(period) ? period : USUAL_PERIOD,
    since: isFixed ? since : null,
    until: isFixed ? until : null,
    search: p.get("search") ?? "",
    stale: p.get("stale") === "true",
    offset: Math.max(0, parseInt(p.get("offset") ?? "") || 0),
  };
}

/**
 * A list gives a parameter for each item, and null gives none.
 * @param {Record<string, unknown>} values
 */
export const parameters = (values) => String(new URLSearchParams(
  Object.entries(values).flatMap(([name, value]) =>
    [value].flat().filter((v) => v !== null).map((v) => [name, String(v)]))));

/**
 * The address of the present state with these changes.
 * @param {Partial<State>} changes
 */
export function link(changes) {
  const s = { ...readState(), ...changes };
  const iso = (/** @type {number | null} */ ms) => ms === null ? null : new Date(ms).toISOString();

  return `#${parameters({
    device: s.devices, member: s.member, key: s.key,
    period: s.since === null && s.period !== USUAL_PERIOD ? s.period : null,
    since: iso(s.since), until: iso(s.until),
    search: s.search || null, stale: s.stale || null, offset: s.offset || null,
  })}`;
}

/** @param {Partial<State>} changes */
export const go = (changes) => { location.hash = link(changes); };

/**
 * Like `go`, but leaves no step for the browser's Back button.
 * @param {Partial<State>} changes
 */
export const amend = (changes) => location.replace(link(changes));

/**
 * @param {State} state
 * @param {number} now
 */
export const spanOf = (state, now) => ({
  since: state.since ?? now - (PERIODS.get(state.period) ?? 0),
  until: state.until ?? now,
});
