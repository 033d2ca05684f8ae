// The entries of the audit log in plain words: who did what. Pure functions.

import { some, span, time } from "./format.js";

/** @typedef {Record<string, any>} Entry @typedef {Record<string, string>} Detail */

/** @type {Record<string, string>} The settings whose names do not explain themselves. */
const SETTINGS = { OBJECT_LOCK: "Object Lock", POLICY: "the bucket policy", ACL: "the ACL",
  OWNERSHIP: "object ownership", PUBLIC_ACCESS: "the public access block", CORS: "the CORS rules",
  LIFECYCLE: "the lifecycle rules", TAGGING: "the tags", ENCRYPTION: "default encryption",
  NOTIFICATION: "event notifications", ERASURE: "the erasure code", RULES: "the storage rules",
  RECODED: "the state of rewriting", STORE_POLICY: "the data policy", WEBSITE: "the website" };

/** @param {string} name */
const spaced = (name) => name.replace(/_|(?<=[a-z])(?=[A-Z])/g, " ").toLowerCase();

/**
 * Every audited command of meta/command/command_table.h.
 * @type {Record<string, string | ((detail: Detail) => string)>}
 */
export const CHANGES = {
  ACCOUNT_TERMS: "Changed an account's terms",
  AUDIT_SETTINGS: "Changed the audit log's settings",
  BUCKET_CONFIG: (d) => `${"removed" in d ? "Removed" : "Changed"} ${
    SETTINGS[d.kind] ?? spaced(d.kind ?? "a setting")}`,
  BUCKET_CREATE: "Created a bucket",
  BUCKET_DELETE: "Deleted a bucket",
  BUCKET_RECORD: (d) => d.note?.startsWith("move/") ? "Changed a bucket's migration"
    : "Changed a bucket's setting",
  BUCKET_SHARE: "Prepared a bucket for replication",
  CATALOGUE_RECOVER: "Recovered the catalogue",
  CATALOGUE_RESTORE: "Restored the catalogue from a backup",
  CLASS_PUT: "Changed a storage class",
  CLOCK_SET_BACK: "Set the store's time back",
  CLUSTER_INIT: "Founded the cluster",
  DELETION_RESUME: "Allowed deletion again",
  DEVICE_APPROVE: "Approved a machine for the name of a device",
  DEVICE_ENROLL: "Enrolled a device",
  DEVICE_GROUP_PUT: "Saved a group of devices",
  DEVICE_GROUP_REMOVE: "Removed a group of devices",
  DEVICE_JOIN: "Enrolled a device in a group",
  DEVICE_KEY: "Renewed a device's key",
  DEVICE_PUT: "Added or changed a device",
  DEVICE_REMOVE: "Removed a device",
  DEVICE_REVOKE: "Revoked a device",
  DRIVE_STATE: "Changed a drive's state",
  ERASE_AGAIN: "Repeated an erasure after a restore",
  ERASE_BEGIN: "Started an erasure",
  ERASE_CANCEL: "Cancelled an erasure",
  EVENT_DROP: "Dropped refused events",
  EVENT_RETRY: "Retried refused events",
  EVENT_TARGET: "Saved an event target",
  EVENT_TARGET_REMOVE: "Removed an event target",
  FETCH_ASK: "Asked for recordings",
  FETCH_CANCEL: "Cancelled a request for recordings",
  FOLLOW_SET: "Set up continuous catalogue backup",
  FOLLOW_STOP: "Stopped continuous catalogue backup",
  GROUP_MEMBER: (d) => "loses" in d ? "Removed a user from a group" : "Added a user to a group",
  GROUP_PUT: "Saved a group",
  GROUP_REMOVE: "Deleted a group",
  GROUP_RENAME: "Renamed a group",
  KEY_PUT: "Saved an access key",
  KEY_REMOVE: "Deleted an access key",
  KEY_SET: "Saved an access key",
  LIMIT_SET: "Changed a limit",
  MASTER_KEY_PUT: "Created or rotated a master key",
  MASTER_KEY_STATE: (d) => `${"disabled" in d ? "Disabled" : "Enabled"} a master key`,
  OBJECT_ATTRS: "Changed an object's ACL or attributes",
  OBJECT_DELETE: "Deleted a version, bypassing governance",
  OBJECT_HOLD: (d) => `${d.hold === "off" ? "Lifted" : "Set"} a legal hold`,
  OBJECT_RESEAL: "Changed an object's encryption",
  OBJECT_RETAIN: "Changed a retention",
  OBJECTS_DELETE: "Deleted versions, bypassing governance",
  OWED_HISTORY: "Queued existing objects for replication",
  REMOTE_IDENTITY: "Accepted the store at a remote's address",
  REMOTE_PUT: "Saved a remote",
  REMOTE_REMOVE: "Removed a remote",
  RESTRICTION_KEPT: "Kept a restriction in a restore",
  ROOT_KEY: "Set the root key",
  SERVER_JOIN: "Added a server",
  SERVER_REMOVE: "Removed a server",
  SERVER_RETURN: "Took a server back",
  SERVER_STATE: "Changed a server's state",
  SITE_ITEMS: "Shared changes in the site group",
  TARGET_USERS: "Changed who may use an event target",
  TOKEN_CREATE: "Created a join token",
  TOKEN_REVOKE: "Revoked a join token",
  UPLOAD_RESEAL: "Changed an upload's encryption",
  USER_PUT: "Created or changed a user",
  USER_REMOVE: "Deleted a user",
  USER_RENAME: "Renamed a user",
  USERS_FOLLOW: "Updated who may use remotes and event targets",
};

/** @type {Record<string, string>} Requests that would not read well if they were only spaced. */
const REQUESTS = { GetObject: "Download an object", PutObject: "Upload an object",
  HeadObject: "Look up an object", HeadBucket: "Look up a bucket", PostObject: "Upload an object",
  ListObjectsV2: "List objects", Status: "See the cluster's state" };

// All else that the page's rows say, and that an entry itself may lack.
const OWN_WORDS = `removed changed a setting; changed a bucket's migration; removed a user from a group;
  added a user to a group; disabled enabled a master key; lifted set a legal hold; administer;
  request was, requests were not recorded; the entries up to number expired; the store; not verified;
  not signed in; root through device role of; keep forever never min days; allowed done gap;
  jan feb mar apr may jun jul aug sept oct nov dec`;
const VOCABULARY = [OWN_WORDS, ...[SETTINGS, CHANGES, REQUESTS].flatMap(Object.values)
  .filter((words) => typeof words === "string")].join(" ").toLowerCase();

/**
 * The parts of a search that can only come from an entry itself, so that the server can look for
 * them. A short number may be part of a time, and the server knows the case of A to Z only.
 * @param {string} search
 */
export const storedWords = (search) => (search.toLowerCase().match(/[a-z\d]+/g) ?? [])
  .filter((word) => !/^\d{1,4}$/.test(word) && !VOCABULARY.includes(word)).join(" ");

/** @param {string} text @returns {Detail} */
const detailOf = (text) => Object.fromEntries(text.split(" ").map((word) => word.split("=")));

/** @param {Entry} e */
export function action(e) {
  if (e.kind === "lost") return `${some(e.count, "request was", "requests were")} not recorded`;
  if (e.kind === "cut") return `The entries up to number ${e.count} expired`;
  const words = (e.kind === "change" ? CHANGES : REQUESTS)[e.operation] ??
    spaced(e.operation).replace(/^admin /, "administer: ").replace(/^./, (c) => c.toUpperCase());
  return typeof words === "string" ? words : words(detailOf(e.detail));
}

/**
 * The name, and what kind of user it is.
 * @param {Entry} e @param {string} root the name under which the log has root
 */
export function actor({ user, kind, access_key: key }, root) {
  if (!user) {
    return kind !== "decision" ? ["The store"] : key ? ["Not verified", `key ${key}`]
      : ["Not signed in"];
  }
  const [, provider, login] = /^\/person:([^:]*):(.*)$/.exec(user) ?? [];
  const [, account, role, name] = /^(?:(.*?)\/)?(role:)?(.*)$/s.exec(user) ?? [];
  return user === root ? ["root"] : provider ? [login, `through ${provider}`]
    : account === undefined ? [name] : account === "device" ? [name, "device"]
      : [name, `${role ? "role" : "user"} of ${account || "root"}`];
}

/** @param {string} name @param {string} value @param {string} root */
const fact = (name, value, root) => name === "kind" || value.startsWith("sha256:") ? ""
  : name === "keep_ms" ? `keep: ${Number(value) ? span(Number(value) / 1000) : "forever"}`
    : name.endsWith("_ms") ? `${name.slice(0, -3)}: ${time(Number(value))}`
      : `${spaced(name)}: ${name === "owner" && value === root ? "root" : value}`;

/**
 * The details of a change without its digests, and with times as people read them.
 * @param {Entry} e @param {string} root
 * @returns {string}
 */
export const details = (e, root) => e.kind !== "change" ? e.detail
  : e.detail.split(/ (?=[a-z_]+=)/).map((/** @type {string} */ part) => {
    const [, name, value] = /^([a-z_]+)=(.*)$/s.exec(part) ?? [];
    return name && !(name.endsWith("_ms") && !/^\d{1,15}$/.test(value))
      ? fact(name, value, root) : part;
  }).filter(Boolean).join(", ");
