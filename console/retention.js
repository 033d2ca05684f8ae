// Retention in forms: the choice between its two modes, the question before one in compliance mode,
// and the consent with which a user overrides governance mode.

import { may, now } from "./api.js";
import { choice, confirmed, facts, field, h, warnings } from "./dom.js";
import { some, time } from "./format.js";

const DAY_MS = 864e5;
const YEAR_DAYS = 365.25;

/**
 * @param {string} name @param {string | null} chosen
 * @param {boolean} [ofRule] for a data policy, which has them in lower case and needs none
 */
export const modeField = (name, chosen, ofRule = false) => [
  field("Retention mode", choice(name, [...ofRule ? [["", "Not set, which means governance"]] : [],
    ...["Governance", "Compliance"].map((mode) =>
      [ofRule ? mode.toLowerCase() : mode.toUpperCase(), mode])], chosen)),
  facts([["Governance", "Protects against mistakes. Root, and users with the permission " +
    "s3:BypassGovernanceRetention, can still delete a version or shorten its retention."],
  ["Compliance", "Nobody can delete a version or shorten its retention, not even root. Erasures " +
    "wait for it, too. This cannot be undone, so check the period first."]], "explained")];

/** @param {string[]} notices */
export const confirmCompliance = (notices) =>
  confirmed({ title: "Use compliance mode?", verb: "Use it", body: warnings(notices) });

/**
 * The day of a time in the user's time zone, as a date field has it.
 * @param {string} when
 */
export function dayOf(when) {
  const date = new Date(when);
  return new Date(date.getTime() - date.getTimezoneOffset() * 60000).toISOString().slice(0, 10);
}

/** @param {number} ms */
function inWords(ms) {
  const days = Math.ceil(ms / DAY_MS);
  return days < 2 * YEAR_DAYS ? some(days, "day") : `about ${some(Math.round(days / YEAR_DAYS), "year")}`;
}

/**
 * The time until which a version is to be protected, which is the end of `day` for the user.
 * A retention that is `stored` for that day keeps its time.
 * @param {string} day @param {string} mode @param {string} stored "" for none
 */
export async function agreedUntil(day, mode, stored) {
  const until = stored && dayOf(stored) === day ? stored : new Date(`${day}T23:59:59.999`).toISOString();
  const left = Date.parse(until) - now();
  if (left <= 0) throw new Error("Protected until: choose a day that has not passed.");
  if (mode === "COMPLIANCE") {
    await confirmCompliance([
      `nobody, not even root, can delete or erase this version for ${inWords(left)}, until ${time(until)}`]);
  }
  return until;
}

// ---- a version's lock, and bypassing it ----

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
