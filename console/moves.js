// The buckets that are being moved in, for the page Replication.

import { admin, may } from "./api.js";
import { aside, badge, h, table } from "./dom.js";
import { count, size } from "./format.js";

/**
 * @typedef {{versions: number, done_ms: number, problems: string, trouble: string}} Pass
 * @typedef {{bucket: string, remote: string, state: string, away_bytes: number,
 *   read_trouble: string, pass: Pass, last: Pass, fetched: Pass}} Move
 */

/** @param {Move} m */
function row(m) {
  const pass = m.last.done_ms ? m.last : m.pass;
  const trouble = m.read_trouble || m.pass.trouble || pass.problems || m.fetched.problems;
  const note = trouble.split("\n")[0] || (m.state === "ready" ? "for godwit move cutover" : "");
  return [[h("b", {}, m.bucket), aside(` from ${m.remote}`)],
    [badge(trouble ? "bad" : m.last.done_ms ? "good" : "warn", m.state), aside(` ${note}`)],
    count(pass.versions), size(m.away_bytes)];
}

/** @param {AbortSignal} signal */
export async function moves(signal) {
  /** @type {Move[]} */
  const all = may("AdminMoves") ? (await admin("GET", "moves", {}, { signal })).moves : [];
  return all.length === 0 ? [] : [h("h2", {}, "Moves"), table("Moves", [["Bucket", "long"],
    ["State", "long"], ["Versions", "number side"], ["To fetch", "number"]], all.map(row))];
}
