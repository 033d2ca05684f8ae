// Requests to the server: S3 in XML and the admin API in JSON. Each is signed with the
// temporary credentials of the user who signed in. The user's secret key is never stored.

import { say, warn } from "./dom.js";
import { encode, encodePath, queryText, signHeaders, signLink, UNSIGNED } from "./sign.js";
import { hex, sha256 } from "./sha256.js";

const KEPT = "godwit-session";
const STS = "2011-06-15";
const SESSION_SECONDS = 12 * 3600; // as long as GetSessionToken gives
const PATIENCE_MS = 15000; // with a server that took the question
const ATTEMPTS = 4;
const SLOW_MS = 3000; // A page shows a failure that took this long.
const PAUSE_MAX_MS = 30000;
const OVER = ["ExpiredToken", "InvalidToken", "InvalidAccessKeyId"];

class ApiError extends Error {
  constructor(status, code, message, request) {
    super(message);
    Object.assign(this, { status, code, request });
  }
}

async function answered(coming) {
  try {
    return await coming;
  } catch (error) {
    if (error.name === "AbortError") throw error;
    throw new ApiError(0, "Unreachable", "This server does not respond.");
  }
}

export async function reach(url, options) {
  const reply = await answered(fetch(url, { cache: "no-store", ...options }));
  // An answer may begin and not end.
  const [words, value] = [reply.text, reply.json].map((read) => read.bind(reply));
  return Object.assign(reply, { text: () => answered(words()),
    json: () => answered(value()) });
}

// ---- XML ----

const policy = globalThis.trustedTypes?.createPolicy("godwit-xml", {
  createHTML: (text) => text, // read by parseXml alone, as XML, never shown
});

// A key may have characters that XML 1.0 cannot carry, not even as a reference.
const NOT_XML = /[\0-\x08\x0b\x0c\x0e-\x1f\ufffe\uffff]/;

export function parseXml(given) {
  const text = given.split(NOT_XML).join("\ufffd").replace(/&#(x[\da-f]+|\d+);/gi,
    (whole, code) => NOT_XML.test(String.fromCodePoint(Number(`0${code}`))) ? "\ufffd" : whole);
  const trusted = policy ? policy.createHTML(text) : text;
  return new DOMParser().parseFromString(trusted, "application/xml")
    .documentElement;
}

export const all = (node, name) =>
  [...(node?.children ?? [])].filter((n) => n.localName === name);
// The text of the element that a path of names leads to, or "".
export const text = (node, ...names) =>
  names.reduce((n, name) => all(n, name)[0], node)?.textContent ?? "";
// The same for a name in a listing with encoding-type=url, where a plus sign is a space.
export const listedName = (node, field) => decodeURIComponent(text(node, field).replaceAll("+", " "));

const escapes = { "&": "&amp;", "<": "&lt;", ">": "&gt;" };
export const xml = (name, ...content) => `<${name}>${content.join("")}</${name}>`;
export const xmlText = (name, value) => xml(name,
  String(value).replace(/[&<>]/g, (c) => escapes[c])
    .replace(/[\r\n\t]/g, (c) => `&#${c.charCodeAt(0)};`));

// ---- the session ----

let session = null;
let onOver = () => {};

try {
  session = JSON.parse(sessionStorage.getItem(KEPT));
} catch { /* as if there were none */ }

export const who = () => session;
export const now = () => Date.now() + (session?.ahead ?? 0);
export const whenOver = (then) => { onOver = then; };
export const over = (why) => onOver(why);

export function signOut() {
  session = null;
  sessionStorage.removeItem(KEPT);
}

// The server's clock, not this machine's, is what signatures are judged by.
async function meet() {
  const reply = await reach("/-/console", { method: "HEAD" });
  const date = Date.parse(reply.headers.get("date"));
  return {
    region: reply.headers.get("x-godwit-region") ?? "us-east-1",
    ahead: Number.isNaN(date) ? 0 : date - Date.now(),
  };
}

/**
 * @param {object | null} keys Null for an action that is not signed.
 * @param {number} ahead @param {string} action @param {object} [fields]
 */
async function sts(keys, ahead, action, fields) {
  const body = queryText({ Action: action, Version: STS, ...fields });
  const type = { "content-type": "application/x-www-form-urlencoded" };
  const headers = !keys ? type : signHeaders(keys, Date.now() + ahead, {
    method: "POST", path: "/", payload: hex(sha256(body)), service: "sts", headers: type,
  });
  // A sign-out must reach the server even if the tab is closed next.
  const reply = await reach("/", { method: "POST", headers, body,
    keepalive: action === "EndSession" });
  const answer = parseXml(await reply.text());
  if (!reply.ok) throw errorOf(reply, all(answer, "Error")[0] ?? answer);
  return all(answer, `${action}Result`)[0];
}

/** @param {Element} answer @param {string} name @param {object} server What meet() gives. */
function keep(answer, name, server) {
  const keys = all(answer, "Credentials")[0];
  session = {
    access: text(keys, "AccessKeyId"),
    secret: text(keys, "SecretAccessKey"),
    token: text(keys, "SessionToken"),
    until: Date.parse(text(keys, "Expiration")),
    name, ...server,
  };
  sessionStorage.setItem(KEPT, JSON.stringify(session));
}

/** @param {string} arn */
const nameIn = (arn) => arn.split(/[:/]/).pop() ?? "";

/** @param {string} access @param {string} secret */
export async function signIn(access, secret) {
  const server = await meet();
  const given = { access, secret, region: server.region };
  const answer = await sts(given, server.ahead, "GetSessionToken");
  const caller = await sts(given, server.ahead, "GetCallerIdentity");
  keep(answer, nameIn(text(caller, "Arn")), server);
}

/** Signs in through an identity provider. @param {string} action @param {object} fields */
export async function signInAsPerson(action, fields) {
  const server = await meet();
  const answer = await sts(null, 0, action, { ...fields, DurationSeconds: SESSION_SECONDS });
  keep(answer, text(answer, "DisplayName") ||
    nameIn(text(answer, "AssumedRoleUser", "Arn")), server);
}

// Forgets the session in this tab, and ends it on all servers.
export async function endSession() {
  const ending = session;
  signOut();
  await sts(ending, ending.ahead, "EndSession").catch((error) => {
    if (![...OVER, "InvalidClientTokenId"].includes(error.code)) throw error;
  });
}

// ---- requests ----

const errorOf = (reply, node) => new ApiError(
  reply.status, text(node, "Code") || `HTTP ${reply.status}`,
  text(node, "Message") || reply.statusText || "The server gave no reason.",
  reply.headers?.get("x-amz-request-id"));

// Keys with these parts cannot be asked for by a browser: it takes them away.
export const isReachable = (key) =>
  !key.split("/").some((part) => part === "." || part === "..");

/** @param {string} bucket @param {string} [key] */
export const pathOf = (bucket, key) =>
  "/" + encode(bucket) + (key === undefined ? "" : "/" + encodePath(key));

// What fetch and XMLHttpRequest are to be given.
/** @typedef {{ query?: object, headers?: object, body?: string, signal?: AbortSignal }} More */
/** @param {string} method @param {string} path @param {More} more */
export function prepare(method, path, { query = {}, headers = {}, body } = {}) {
  if (!session) throw new ApiError(403, "ExpiredToken", "You are not signed in.");
  const q = queryText(query);
  const payload = typeof body === "string" ? hex(sha256(body)) : UNSIGNED;
  return {
    url: q ? `${path}?${q}` : path,
    headers: signHeaders(session, now(), {
      method, path, query: q, headers, payload,
    }),
  };
}

export function failed(reply, body) {
  let node = null;
  if (body.startsWith("<")) node = parseXml(body);
  const error = errorOf(reply, node);
  if (OVER.includes(error.code)) onOver();
  return error;
}

// Repeats an attempt after the failures that the command line repeats. A transfer, which can
// @tell the user and be stopped, waits for as long as the server is away.
export async function retrying({ signal, tell }, attempt) {
  for (let tried = 1; ; tried++) {
    const began = Date.now();
    try {
      return await attempt();
    } catch (error) {
      const isAway = [0, 429, 502, 503, 504].includes(error.status);
      const mayPass = isAway || [408, 500].includes(error.status) || error.code === "RequestTimeout";
      if (!mayPass || tried >= ATTEMPTS && !(tell && isAway)) throw error;
      if (!tell && Date.now() - began > SLOW_MS) throw error;
    }
    tell?.("Waiting for the server…");
    await new Promise((wake) => {
      setTimeout(wake, Math.min(100 * 2 ** tried, PAUSE_MAX_MS));
      signal?.addEventListener("abort", wake);
    });
    signal?.throwIfAborted();
  }
}

// Reads of S3 are retried. The pages that read the admin API ask again by themselves.
/** @param {string} method @param {string} path @param {More} more */
export async function send(method, path, more = {}) {
  const { body, signal } = more;
  const once = async () => {
    const { url, headers } = prepare(method, path, more);
    const reply = await reach(url,
      { method, headers, body, signal, credentials: "omit", redirect: "error" });
    if (!reply.ok) throw failed(reply, await reply.text());
    return reply;
  };
  const isRead = ["GET", "HEAD"].includes(method) && !path.startsWith("/-/");
  const reply = await (isRead ? retrying({ signal }, once) : once());
  warn(["x-godwit-denied-rights", "x-godwit-abandoned"].flatMap((name) => reply.headers.get(name) ?? []));
  const warning = reply.headers.get("x-godwit-warning");
  if (warning) {
    say(`The policy was saved, but see ${decodeURIComponent(warning)}.`, "bad", true);
  }
  return reply;
}

// Below /-/: JSON.
/** @param {string} method @param {string} name @param {object} [query] @param {More} more */
export async function admin(method, name, query, { body, signal } = {}) {
  const reply = await send(method, `/-/${name}`, { query, body,
    signal: method !== "GET" ? signal
      : AbortSignal.any([signal, AbortSignal.timeout(PATIENCE_MS)].filter(Boolean)) });
  const answer = await reply.json();
  if (typeof answer.warning === "string") (answer.notices ??= []).push(answer.warning);
  if (answer.denied_rights) (answer.notices ??= []).push(...answer.denied_rights);
  if (method !== "GET" && !("dry-run" in (query ?? {}))) warn(answer.notices);
  return answer;
}

/** The warnings about switching on the S3 settings that `query` names. @param {object} query */
export const settingNotices = (query) => admin("GET", "console/warnings", query)
  .then((answer) => answer.notices, () => ["the warnings about this change could not be loaded"]);

const SLICE_VERSIONS = 100_000; // take about a second
const SLICES_AT_ONCE = 10; // a request that walks more twice may outlast a proxy's patience

// A dry run. It is asked for in slices, because a large bucket takes longer than a proxy waits.
// The members @counts are added up, and "names" are gathered up to query.names.
// "isLarge" says that no single request could repeat it.
/** @param {string} name @param {any} query @param {string[]} counts @param {string} [body] */
export async function dryRun(name, query, counts, body) {
  let all, slices = 0;
  do {
    const part = await admin("POST", name, { ...query, "dry-run": "", slice: SLICE_VERSIONS,
      ...all && { "slice-after": all.slice_next } }, { body });
    if (all) {
      for (const member of counts) part[member] = (part[member] ?? 0) + (all[member] ?? 0);
      part.notices = [...new Set([...all.notices ?? [], ...part.notices ?? []])];
      part.preview = all.preview;
      part.isLarge = ++slices >= SLICES_AT_ONCE;
      part.names &&= [...all.names, ...part.names].slice(0, query.names);
    }
    all = part;
  } while (all.slice_next);
  return all;
}

/**
 * @typedef {{ operations?: string[], actions?: string[], s3_endpoint?: string,
 *   link_keeps_markers?: boolean }} Rights A list that is missing is unknown.
 *   The endpoint is where the server listens for S3, if the console is elsewhere.
 */

/** @type {Rights} */
let inStore = {};
/** @type {Rights} Where the page that is shown is. */
let here = {};

/** @param {object} [place] @param {AbortSignal} [signal] @returns {Promise<Rights>} */
const rightsAt = (place, signal) => admin("GET", "console/permissions", place, { signal }).catch(() => ({}));

export async function loadPermissions() {
  inStore = here = await rightsAt();
}

// The address for others, or null if it is the console's own. The server cannot know of a proxy
// in front of it, so the user must see this address.
export function separateS3Address() {
  if (!inStore.s3_endpoint) return null;
  const url = new URL(inStore.s3_endpoint);
  if (["0.0.0.0", "[::]"].includes(url.hostname)) url.hostname = location.hostname;
  return url.origin;
}

/**
 * Makes `may` answer for the next page.
 * @param {{ bucket: string, prefix?: string, key?: string } | undefined} place if it is in a bucket
 * @param {AbortSignal} signal
 */
export async function enter(place, signal) {
  const rights = place ? await rightsAt(place, signal) : inStore;
  signal.throwIfAborted();
  here = rights;
}

/**
 * False if the user's rights or the bucket's state rule out an admin operation, such as "AdminErase",
 * or an action of gateway/admin/console_rights.c, such as "s3:PutObject". It only decides what to
 * show: the server checks every request.
 * @param {string} name
 */
export const may = (name) =>
  (name.startsWith("s3:") ? here.actions : inStore.operations)?.includes(name) ?? true;

// Whether a delete marker that is removed here may stay at the remote of the bucket's link.
export const linkKeepsMarkers = () => Boolean(here.link_keeps_markers);

/**
 * A GET of the admin API that returns null if the user lacks the permission.
 * @param {string} operation @param {string} name @param {object} query
 * @param {AbortSignal} [signal]
 */
export async function adminMaybe(operation, name, query, signal) {
  try {
    return may(operation) ? await admin("GET", name, query, { signal }) : null;
  } catch (error) {
    if (error.status === 403) return null;
    throw error;
  }
}

// S3: the root element of the answer, or null for an empty one.
/**
 * @param {string} method
 * @param {string} bucket
 * @param {string} [key]
 * @param {More} more
 * @returns {Promise<any>}
 */
export async function s3(method, bucket, key, more = {}) {
  const answer = await (await send(method, pathOf(bucket, key), more)).text();
  return answer ? parseXml(answer) : null;
}

/**
 * A setting of a bucket as text, or "" if it has none.
 * @param {string} bucket @param {string} what @param {boolean} [isSet] asked for if not given
 */
export async function setting(bucket, what, isSet) {
  isSet ??= (await adminMaybe("AdminBucket", "buckets", { bucket }))?.configured.includes(what);
  return isSet === false ? "" : send("GET", pathOf(bucket), { query: { [what]: "" } })
    .then((reply) => reply.text(), (error) =>
      error.status === 404 && error.code !== "NoSuchBucket" ? "" : Promise.reject(error));
}

/** @param {string} bucket @param {string} what @param {string} body "" removes the setting */
export const saveSetting = (bucket, what, body, headers = {}) => s3(body ? "PUT" : "DELETE", bucket,
  undefined, { query: { [what]: "" }, body: body || undefined, headers });

// "Enabled", "Suspended" or "".
/** @param {string} bucket */
export const versioningOf = async (bucket) =>
  text(await s3("GET", bucket, undefined, { query: { versioning: "" } }), "Status");

/** The item @name of a list, as it is now. @param {string} route @param {string} name */
export const stored = async (route, name, list = route) =>
  (await admin("GET", route))[list].find((item) => item.name === name);

/**
 * Keeps a form from undoing others' changes.
 * @param {unknown} loaded @param {unknown} current or its promise @param {string[]} [members]
 */
export async function unchanged(loaded, current, members) {
  if (JSON.stringify(await current, members) !== JSON.stringify(loaded, members)) {
    throw new Error("Somebody has changed this meanwhile. Reload the page.");
  }
}

/** @param {string} name @param {unknown} found */
export async function vacant(name, found) {
  if (await found) throw new Error(`${name} already exists.`);
}

const DELETE_MAX = 1000; // keys in one request

/** @param {string} bucket @param {string[][]} which [key, version or nothing] each */
export async function deleteObjects(bucket, which, headers = {}) {
  for (const [key, versionId] of which.filter(([key]) => NOT_XML.test(key))) {
    // With its slashes encoded, a browser removes no ".." from the key.
    await send("DELETE", `${pathOf(bucket)}/${encode(key)}`, { query: { versionId }, headers });
  }
  const plain = which.filter(([key]) => !NOT_XML.test(key));
  while (plain.length > 0) await deleteBatch(bucket, plain.splice(0, DELETE_MAX), headers);
}

/** @param {string} bucket @param {string[][]} which @param {object} headers */
async function deleteBatch(bucket, which, headers) {
  const body = xml("Delete", ...which.map(([key, version]) => xml("Object",
    xmlText("Key", key), version ? xmlText("VersionId", version) : "")));
  const sum = btoa(String.fromCharCode(...sha256(body)));
  const answer = await s3("POST", bucket, undefined, { query: { delete: "" },
    headers: { ...headers, "x-amz-checksum-sha256": sum }, body });
  const error = all(answer, "Error")[0];
  if (error) throw new ApiError(200, text(error, "Code"), `${text(error, "Key")}: ${text(error, "Message")}`);
}

// A link that reads an object, for at most as long as this session lasts.
export const linkTo = (bucket, key, seconds, more, host = location.host) =>
  signLink(session, now(), pathOf(bucket, key), seconds, more, host);
export const secondsLeft = () => Math.floor((session.until - now()) / 1000);
