// The storage classes that keep objects at a remote, for the page Replication.

import { admin, may } from "./api.js";
import { aside, badge, h, table } from "./dom.js";
import { size, some } from "./format.js";

/**
 * @typedef {{name: string, state: string, trouble: string, remote?: string, bucket: string,
 *   read_trouble?: string, bytes: number, missing: number}} StorageClass
 */

/** @param {StorageClass} c */
function state(c) {
  if (c.missing > 0) return badge("bad", `${some(c.missing, "object")} missing`);
  const trouble = c.read_trouble || c.trouble;
  return trouble ? [badge("bad", "failing"), aside(` ${trouble}`)]
    : badge(c.state === "open" ? "good" : "warn", c.state);
}

/** @param {StorageClass} c */
const row = (c) => [[h("b", {}, c.name), aside(` in ${c.remote}/${c.bucket}`)],
  state(c), size(c.bytes)];

/** @param {AbortSignal} signal */
export async function classes(signal) {
  /** @type {StorageClass[]} */
  const all = may("AdminClasses") ? (await admin("GET", "classes", {}, { signal })).classes : [];
  const remote = all.filter((c) => c.remote);
  return remote.length === 0 ? [] : [h("h2", {}, "Storage classes"), table("Storage classes",
    [["Class", "long"], ["State", "long"], ["At the remote", "number"]], remote.map(row))];
}
