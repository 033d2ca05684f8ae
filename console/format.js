// Numbers and times as people read them.

const UNITS = ["B", "KiB", "MiB", "GiB", "TiB", "PiB", "EiB"];

export function size(bytes) {
  let unit = 0;
  let n = bytes;
  while (n >= 1024 && unit < UNITS.length - 1) {
    n /= 1024;
    unit++;
  }
  return `${unit === 0 || n >= 100 ? Math.round(n) : n.toFixed(1)} ${UNITS[unit]}`;
}

export const count = (n = 0) => Number(n).toLocaleString("en");
export const some = (n, one, many = `${one}s`) =>
  `${count(n)} ${n === 1 ? one : many}`;

export function span(seconds) {
  const s = Math.round(seconds);
  if (s < 60) return `${s} s`;
  if (s < 3600) return `${Math.floor(s / 60)} min`;
  const [whole, one, part, other] = s < 86400
    ? [s / 3600, "h", s / 60 % 60, "min"] : [s / 86400, "d", s / 3600 % 24, "h"];
  return `${Math.floor(whole)} ${one}${part >= 1 ? ` ${Math.floor(part)} ${other}` : ""}`;
}

/** @type {Record<string, string>} */
const PERIODS = { "": "second", ms: "millisecond", s: "second", m: "minute", min: "minute",
  h: "hour", d: "day", y: "year" };
/**
 * A period of a document in words: "6m" is "6 minutes".
 * @param {unknown} typed
 */
export function period(typed) {
  const [, number, unit] = /^(\d+)(ms|min|[smhdy]?)$/.exec(String(typed)) ?? [];
  return number ? some(Number(number), PERIODS[unit]) : String(typed);
}

/**
 * One word for a shell.
 * @param {string} word
 */
export const quoted = (word) => `'${word.replace(/'/g, "'\\''")}'`;

const moment = new Intl.DateTimeFormat("en-GB", {
  dateStyle: "medium", timeStyle: "short",
});
export const time = (when) =>
  when ? moment.format(new Date(when)) : "never";

// A server's sentence, with its times as the console writes them.
export const readable = (words) =>
  words.replace(/(?<= )\d{4}-\d\d-\d\dT[\d:.]{8,12}Z(?=[.,;)]?(?: |$))/g,
    (stamp) => Number.isNaN(Date.parse(stamp)) ? stamp : time(stamp));

export const ago = (ms, now) =>
  ms ? (now - ms < 5000 ? "just now" : `${span((now - ms) / 1000)} ago`) : "never";

// What keeps a version, and what ends it: of a policy's report, or the calendar.
const by = (rule) => rule ? ` by rule “${rule}”` : "";
const ENDS = { hide: "Delete marker on", delete: "Deleted on", erase: "Erased on" };
export const kept = (v) => v.kept === "hold" ? `Legal hold${by(v.kept_by)}`
  : v.kept ? `Until ${time(v.until_ms)}${by(v.kept_by)}` : "No";
export const end = (v) => v.ends_ms > 0
  ? `${ENDS[v.at_end]} ${time(v.ends_ms)}${by(v.ended_by)}` : "Never";
