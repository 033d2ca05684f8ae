// Asks the command for values and points. docs/reference/READINGS.md describes its answers.

import { parameters, spanOf } from "./state.js";

/**
 * @typedef {import("./state.js").State} State
 * @typedef {{ key: string, member: string, value: number | boolean | string, time_ms: number,
 *   stale: boolean }} Value
 * @typedef {{ device: string, time_ms: number, stale: boolean, values: Value[],
 *   more: number }} Device
 * @typedef {{ source: string, now_ms: number, era: string, loaded: boolean, trouble?: string,
 *   bound?: string, devices: Device[], matching: number, total: number, stale: number }} Latest
 * @typedef {{ time: number, value: number | null }} Point A gap has no value.
 * @typedef {{ device: string, key: string, points: Point[] }} Line
 * @typedef {{ lines: Line[], notices: string[] }} Lines
 */

const POINTS = 1000;
// The command needs a few earlier points to tell a gap from a usual pause.
const OVERLAP = 8;
// A device's clock may be a little ahead.
const AHEAD_MS = 60_000;
const QUICK_MS = 10_000;

/** @returns {AbortSignal} */
const quickly = () => /** @type {any} */ (AbortSignal).timeout(QUICK_MS); // Debian's tsc lacks it.

/**
 * @param {string} path
 * @param {Record<string, unknown>} values
 * @param {AbortSignal} signal
 */
async function ask(path, values, signal) {
  // A page that was opened as user:password@host may not fetch such an address.
  const url = `${location.origin}${location.pathname.replace(/[^/]*$/, path)}`;
  const answer = await fetch(`${url}?${parameters(values)}`, { signal });
  const body = await answer.json().catch(() => null);

  if (!answer.ok || body === null) throw new Error(body?.error ?? `HTTP ${answer.status}`);
  return body;
}

/**
 * @param {Record<string, unknown>} values
 * @returns {Promise<Latest>}
 */
export const latest = (values) => ask("latest", values, quickly());

export const nameOf = (/** @type {{ device: string, key: string }} */ { device, key }) =>
  JSON.stringify([device, key]);

/**
 * @param {State} state
 * @param {Record<string, unknown>} more
 * @param {AbortSignal} signal
 * @returns {Promise<Lines>}
 */
async function query({ devices, member, key }, more, signal) {
  const { points, notices } = await ask("query", { device: devices, member, key, ...more }, signal);
  /** @type {Map<string, Line>} */
  const lines = new Map();

  for (const p of points) {
    /** @type {Line} */
    const line = lines.get(nameOf(p)) ?? { device: p.device, key: p.key, points: [] };
    line.points.push({ time: Date.parse(p.time), value: p.value });
    lines.set(nameOf(p), line);
  }
  return { lines: [...lines.values()], notices };
}

/**
 * @param {State} state
 * @param {number} now
 * @param {AbortSignal} signal
 */
export function wholePeriod(state, now, signal) {
  const { since, until } = spanOf(state, now);

  return query(state, { since, until, points: POINTS }, signal);
}

/**
 * Extends the lines of an earlier `wholePeriod` by what the command has in its memory.
 * @param {State} state
 * @param {Line[]} earlier
 * @param {number} now
 * @returns {Promise<Line[]>}
 */
export async function extended(state, earlier, now) {
  const whole = spanOf(state, now);
  const starts = earlier.map(({ points }) => points.at(-OVERLAP)?.time ?? whole.since);
  const since = starts.length > 0 ? Math.max(whole.since, Math.min(...starts)) : whole.since;
  const until = state.until ?? now + AHEAD_MS;
  if (since >= until) return earlier;
  const step = 2 * (whole.until - whole.since) / POINTS; // It has a lowest and a highest point.
  const points = Math.ceil(2 * (until - since) / step) + OVERLAP;
  const recent = await query(state, { since, until, points, archive: false },
    quickly());
  const lines = new Map(earlier.map((line) => [nameOf(line), line]));

  for (const line of recent.lines) {
    const before = lines.get(nameOf(line))?.points ?? [];
    const shared = lines.get(nameOf({ ...line, key: "" })), first = line.points[0];
    // A key that has begun to recur takes its first point out of the shared line.
    if (shared && before.length === 0) {
      lines.set(nameOf(shared), { ...shared,
        points: shared.points.filter((p) => p.time !== first.time || p.value !== first.value) });
    }
    const end = before.at(-1)?.time ?? -1;
    const later = line.points.filter((p) => p.time > end);
    // Without a common stretch, nothing shows that the two are joined.
    const gap = before.length > 0 && first.time > end + step
      ? [{ time: end + 1, value: null }] : [];
    lines.set(nameOf(line), { ...line, points: [...before, ...gap, ...later] });
  }
  return [...lines.values()];
}
