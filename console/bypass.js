// The lock of a version, and the consent with which a user overrides governance mode.

import { may, now } from "./api.js";
import { h } from "./dom.js";
import { time } from "./format.js";

/** @typedef {{ hold: boolean, mode: string, until: string }} Lock */

/**
 * What protects a version at this moment. Its mode is "" if it has no retention.
 * @param {Headers} [headers] of the version, if the user may read them
 * @returns {Lock}
 */
export function lockOf(headers) {
  const get = (/** @type {string} */ name) => headers?.get(`x-amz-object-lock-${name}`) ?? "";
  const until = get("retain-until-date");
  return { hold: get("legal-hold") === "ON", until, mode: Date.parse(until) > now() ? get("mode") : "" };
}

/** @param {Lock} lock */
const mayBypass = ({ mode }) => mode === "GOVERNANCE" && may("s3:BypassGovernanceRetention");

/**
 * Why this user cannot delete the version, or "".
 * @param {Lock} lock
 */
export function obstacle(lock) {
  if (lock.hold) return "It is under a legal hold.";
  if (!lock.mode || mayBypass(lock)) return "";
  return `It is retained in ${lock.mode.toLowerCase()} mode until ${time(lock.until)}${
    lock.mode === "GOVERNANCE" ? ", and you may not bypass that" : ""}.`;
}

/**
 * A box for a form that would weaken the retention, if this user may do that.
 * @param {Lock} lock @param {boolean} required
 */
export const bypassField = (lock, required) => mayBypass(lock) && h("label", { class: "check" },
  h("input", { type: "checkbox", name: "bypass", required }),
  h("span", {}, `Bypass the governance retention, which lasts until ${time(lock.until)}. `,
    "The audit log records this."));

/** @param {{ bypass?: string }} form */
export const bypassHeaders = ({ bypass }) =>
  bypass ? { "x-amz-bypass-governance-retention": "true" } : {};
