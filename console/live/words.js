// Values, names and times as people read them.

import { span } from "../format.js";

const usual = new Intl.NumberFormat("en", { maximumSignificantDigits: 6 });
const large = new Intl.NumberFormat("en", { maximumFractionDigits: 0 });

/** @param {number | boolean | string} value */
export function shown(value) {
  if (typeof value !== "number") return String(value);
  const size = Math.abs(value);
  if (size >= 1e16 || (size > 0 && size < 1e-5)) return value.toExponential(4);
  return (size >= 1e6 ? large : usual).format(value);
}

/** @param {string} device */
export const deviceName = (device) => device || "(no device)";

/**
 * @param {number} time
 * @param {number} now
 */
export const age = (time, now) => now - time < 1500 ? "now" : `${span((now - time) / 1000)} ago`;

const moment = new Intl.DateTimeFormat("en-GB", { dateStyle: "medium", timeStyle: "medium" });
/** @param {number} time */
export const exactly = (time) => moment.format(time);

/**
 * Milliseconds to add to a time so that it reads as the local one in UTC.
 * @param {number} time
 */
export const zoneOffset = (time) => -60_000 * new Date(time).getTimezoneOffset();
