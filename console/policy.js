// IAM policies of buckets, users and groups: in words, in a form, and as JSON.

import { admin, setting, settingNotices, stored } from "./api.js";
import { bucketsField, bucketsIn, namesIn } from "./bucket_fields.js";
import { difference, editor, onlyIn, parseJson } from "./document.js";
import { badge, card, choice, field, h, hint, table, warnings } from "./dom.js";

/** @typedef {Record<string, any>} Statement @typedef {Record<string, string>} Form */

const S3 = "arn:aws:s3:::";
const ANY_OWNER = "GodwitAnyOwner"; // as a Sid, it also covers the objects of other accounts
const IS_EXACT = /^(arn:|\*$)/; // a principal that is no name
// Restore needs it. The levels in policies from before 0.8.0 lack it, and keep their names.
const VERSION_TAGS = "s3:GetObjectVersionTagging";
const READ = ["s3:GetObject", "s3:GetObjectVersion", "s3:GetObjectTagging", VERSION_TAGS];
const LIST = ["s3:ListBucket", "s3:ListBucketVersions", "s3:GetBucketLocation"];
const WRITE = ["s3:PutObject", "s3:AbortMultipartUpload", "s3:ListMultipartUploadParts"];
const CHANGE = ["s3:PutObjectTagging", "s3:DeleteObject"];
const CURRENT = "List and download current objects";
const WITH_VERSIONS = "List and download objects";
// A listing below a prefix is a statement of its own. The form and the table take it as a part
// of the statement before it, which has it under this key as { level, statement }.
const LISTING = Symbol("listing");

/** @type {Record<string, string[]>} What the form offers. */
export const LEVELS = {
  "Download objects": ["s3:GetObject"],
  [CURRENT]: ["s3:GetObject", "s3:GetObjectTagging", "s3:ListBucket", "s3:GetBucketLocation"],
  [WITH_VERSIONS]: [...READ, ...LIST],
  "Upload objects": WRITE,
  "List, download, upload and delete objects":
    [...READ, ...LIST, ...WRITE, ...CHANGE],
  "Do everything in S3": ["s3:*"],
};
// Other lists of actions that have a name, among them the levels without listing.
const PHRASES = new Map([["*", "Do everything"], [String(LIST.slice(0, 2)), "List objects"],
  [LIST[0], "List current objects"], [String(READ), "Download objects and versions"],
  [String(LEVELS[CURRENT].slice(0, 2)), "Download current objects and their tags"],
  [String([...READ, ...WRITE, ...CHANGE]), "Download, upload and delete objects"]]);

/** @type {Record<string, string>} Other actions with the same effect, which a Deny must name. */
const ALIKE = {
  GetObject: "GetObjectVersion",
  GetObjectTagging: "GetObjectVersionTagging",
  ListBucket: "ListBucketVersions ListBucketMultipartUploads",
  PutObject: "ReplicateObject",
  PutObjectTagging:
    "PutObjectVersionTagging DeleteObjectTagging DeleteObjectVersionTagging ReplicateTags",
  DeleteObject: "DeleteObjectVersion ReplicateDelete",
};

/** @param {string} effect @param {string[]} actions */
function actionsFor(effect, actions) {
  if (effect !== "Deny") return actions;
  const more = actions.flatMap((action) => ALIKE[action.slice(3)]?.split(" ") ?? []);
  // Lifecycle rules delete too, but can only be denied for a whole bucket.
  if (actions.includes("s3:DeleteObject") && actions.includes(LIST[0])) {
    more.push("PutLifecycleConfiguration");
  }
  return [...new Set([...actions, ...more.map((name) => `s3:${name}`)])];
}

/** @param {unknown} value @returns {any[]} */
const listOf = (value) => [value ?? []].flat();
/** @param {string} arn */
const lastOf = (arn) => arn.slice(arn.lastIndexOf("/") + 1);
/** @param {Statement[]} Statement */
export const policyOf = (Statement) =>
  JSON.stringify({ Version: "2012-10-17", Statement }, null, 2);

// ---- in words ----

/** @param {Statement} s @param {string} name @param {(value: any) => string} words */
const either = (s, name, words) => s[`Not${name}`]
  ? `${name === "Principal" ? "anyone" : "everything"} except ${words(s[`Not${name}`])}`
  : words(s[name]);
/** @param {any} p @returns {string[]} */
const principals = (p) => typeof p === "string" ? [p] : Object.values(p ?? {}).flatMap(listOf);
/** @param {Statement} s @param {string[]} actions */
const means = (s, actions) => [actions, actions.filter((action) => action !== VERSION_TAGS)]
  .some((list) => String(actionsFor(s.Effect, list)) === String(listOf(s.Action)));
/** @param {Statement} s */
const levelOf = (s) => s[LISTING]?.level ??
  Object.keys(LEVELS).find((level) => means(s, LEVELS[level]));

/** @param {Statement} s */
const who = (s) => either(s, "Principal", (p) => principals(p)
  .map((name) => name === "*" ? "Anyone" : String(name)
    .replace(/^arn:aws:iam:::user\/([^/]+)$/, "Account $1")
    .replace(/^arn:aws:iam::(\d+):user\/(.+)/, "$2 (in account $1)")).join(", "));
/** @param {Statement} s */
const phraseOf = (s) => levelOf(s) ?? [...PHRASES].find(([list]) => means(s, list.split(",")))?.[1];
/** @param {Statement} s */
const what = (s) => phraseOf(s) ?? either(s, "Action", (actions) => listOf(actions).join(", "));
/** @type {(name: string, i: number, names: string[]) => boolean} */
const isFolded = (name, _, names) => names.includes(`${name}/*`);
/** @param {Statement} s */
const where = (s) => either(s, "Resource", (resources) => listOf(resources)
  .filter((...item) => !isFolded(...item))
  .map((name) => String(name).replace(S3, "").replace(/^\*(\/\*)?$/, "all buckets")).join(", ")) +
  (s.Condition ? `, if ${Object.entries(s.Condition).flatMap(([test, keys]) =>
    Object.entries(keys ?? {}).map(([key, value]) => `${key} ${test} ${value}`)).join(" and ")}` : "");
/** Statements are compared by these words, so they name every resource. @param {Statement} s */
const describe = (s) => `${who(s) || "They"} may ${s.Effect === "Deny" ? "not " : ""}${
  phraseOf(s)?.replace(/^./, (c) => c.toLowerCase()) ?? `use ${what(s)}`} (${where(s)}).${
  listOf(s.Resource).filter(isFolded)
    .map((name) => ` This includes ${String(name).replace(S3, "")} itself.`).join("")}`;

const COLUMNS = [["Effect"], ["Actions", "long"], ["Resources", "long"]];
/** @param {Statement} s */
const cells = (s) => [badge(s.Effect === "Deny" ? "bad" : "good", s.Effect), what(s), where(s)];

// Users and their groups are named ACCOUNT/NAME, or /NAME in root's account. In place of a policy
// they have a record of several, of which the console edits the one called "default".
export const isOfAccount = (name) => name.includes("/");

/** @param {{ name: string, policy: string }} holder */
function policiesOf({ name, policy }) {
  if (!isOfAccount(name)) return { own: policy, inline: {}, attached: [] };
  const record = JSON.parse(policy);
  const { default: own = "", ...inline } = record.policies ?? {};
  const attached = Object.keys(record.attached ?? {});
  return name.includes("/role:") ? { own: "", inline: record.policies ?? {}, attached }
    : { own, inline, attached };
}

/**
 * A summary for a table.
 * @param {{ name: string, policy: string }} holder
 * @param {string} none
 */
export function summary(holder, none) {
  const { own, inline, attached } = policiesOf(holder);
  return [...listOf(JSON.parse(own || "{}").Statement).map((s) =>
    `${s.Effect === "Deny" ? "Denied: " : ""}${what(s)} (${where(s)})`),
  ...[...Object.keys(inline), ...attached].map(lastOf)].join("; ") || none;
}

/**
 * The policies that apply besides the own one.
 * @param {{ name: string, policy: string }} holder
 * @param {(arn: string, name: string) => unknown} [detach] gives the button for an attached policy
 */
export function otherPolicies(holder, detach) {
  const { inline, attached } = policiesOf(holder);
  const rows = [...Object.entries(inline).flatMap(([name, policy]) =>
    listOf(JSON.parse(policy).Statement).map((s) => [name, ...cells(s), ""])),
  ...attached.map((arn) => [lastOf(arn), "", "Managed policy", arn, detach?.(arn, lastOf(arn))])];

  return rows.length > 0 && card("IAM policies",
    hint("All of these apply. Change them with ", h("code", {}, "aws iam"), "."),
    table("Policies", [["Policy"], ...COLUMNS, ["", "do"]], rows));
}

// ---- the form ----

/**
 * With a prefix, listing needs a statement of its own, because only listings have s3:prefix.
 * @param {string} level a key of LEVELS @param {string[]} buckets @param {string} [prefix]
 * @returns {Statement[]}
 */
function statements(level, buckets, prefix = "") {
  const lists = LEVELS[level].some((action) => action === "s3:*" || LIST.includes(action));
  const Action = LEVELS[level].filter((action) => !prefix || !LIST.includes(action));
  const objects = { Effect: "Allow", Action, Resource: buckets.flatMap((bucket) =>
    [...lists && !prefix ? [S3 + bucket] : [], `${S3}${bucket}/${prefix}*`]) };

  return !lists || !prefix ? [objects] : [objects, { Effect: "Allow",
    Action: LIST.slice(0, level === CURRENT ? 1 : 2),
    Resource: buckets.map((bucket) => S3 + bucket),
    Condition: { StringLike: { "s3:prefix": `${prefix}*` } } }];
}

/**
 * Only the server knows whom a name means. It refuses one that is unknown or ambiguous.
 * @param {Form} form @param {string} bucket
 */
async function resolve(form, bucket) {
  const arns = await Promise.all(namesIn(form.users).map(async (name) => IS_EXACT.test(name)
    ? name : (await admin("GET", "console/principal", { bucket, name })).arn));
  return { ...form, users: arns.join(", ") };
}

/** @param {Form} form @param {Statement} [old] @param {string} [bucket] of a bucket policy */
function build({ effect, users, level, buckets, prefix }, old, bucket) {
  const names = namesIn(users ?? "");
  const Principal = bucket && (names.includes("*") ? "*" : { AWS: names });
  const opens = effect === "Allow" && Principal === "*";
  const ownSid = old?.Sid === ANY_OWNER ? undefined : old?.Sid;
  const coversAll = opens && !(old && isPublic(old) && old.Sid !== ANY_OWNER);
  const Sid = ownSid ?? (coversAll ? ANY_OWNER : undefined);
  const literal = prefix.replace(/[*?]/g, "${$&}");
  const [first, statement] = statements(level, bucket ? [bucket] : bucketsIn(buckets), literal)
    .map((s) => ({ ...s, Effect: effect, Principal, Action: actionsFor(effect, s.Action) }));
  return { Sid, ...first, [LISTING]: statement && { level, statement } };
}

/**
 * A policy that allows a level.
 * @param {Form} form with level, buckets and prefix
 */
export const allowing = (form) => policyOf(unfolded(build({ ...form, effect: "Allow" })));

/**
 * Older policies cannot escape a wildcard.
 * @param {Form} form @param {string} policy
 */
function checked(form, policy) {
  if (/[*?]/.test(form.prefix) && policy && JSON.parse(policy).Version !== "2012-10-17") {
    throw new Error("A prefix with * or ? needs a policy of Version 2012-10-17.");
  }
  return form;
}

/**
 * The values of the form for a statement.
 * @param {Statement} s
 * @returns {Form}
 */
function formOf(s) {
  const paths = listOf(s.Resource).map((name) => /^arn:aws:s3:::([^/]+)\/(.*)\*$/.exec(name));
  return { effect: s.Effect, level: levelOf(s) ?? "",
    users: principals(s.Principal).join(", "),
    buckets: paths.flatMap((path) => path ? [path[1]] : []).join(", "),
    prefix: paths.find(Boolean)?.[2].replace(/\$\{([*?])}/g, "$1") ?? "" };
}

/**
 * Whether the form can show `s` without losing a part.
 * @param {Statement} s
 * @param {string} [bucket]
 */
function fitsForm(s, bucket) {
  try {
    return principals(s.Principal).every((name) => IS_EXACT.test(name)) &&
      describe(build(formOf(s), s, bucket)) === describe(s);
  } catch {
    return false;
  }
}

/** @param {Statement} s @returns {Statement[]} */
const unfolded = (s) => s[LISTING] ? [{ ...s, [LISTING]: undefined }, s[LISTING].statement] : [s];

/**
 * The level for which the form makes just these two statements, if there is one.
 * @param {Statement[]} pair @param {string} [bucket]
 */
function levelOfPair(pair, bucket) {
  const words = (/** @type {Statement[]} */ list) => JSON.stringify(list.map(describe));
  try {
    return Object.keys(LEVELS).find((level) =>
      words(unfolded(build({ ...formOf(pair[0]), level }, pair[0], bucket))) === words(pair));
  } catch {
    return undefined;
  }
}

/**
 * Makes one row of each permission, so that it is changed and removed as a whole.
 * @param {Statement[]} all @param {string} [bucket]
 */
function permissions(all, bucket) {
  const rows = [];
  for (let i = 0; i < all.length; i++) {
    const level = all[i + 1]?.Condition && levelOfPair(all.slice(i, i + 2), bucket);
    rows.push(level ? { ...all[i], [LISTING]: { level, statement: all[++i] } } : all[i]);
  }
  return rows;
}

/** @param {Statement} [old] @param {string} [bucket] */
async function fields(old, bucket) {
  // Saving a Deny of an earlier release completes it.
  if (old?.Action) old = { ...old, Action: actionsFor(old.Effect, listOf(old.Action)) };
  if (old && !fitsForm(old, bucket)) return null;
  const now = formOf(old ?? { Action: LEVELS[bucket ? CURRENT : WITH_VERSIONS] });
  return [
    field("Effect", choice("effect", ["Allow", "Deny"], now.effect)),
    bucket && field("Users", { name: "users", required: true, value: now.users },
      "User names or ARNs, separated by commas. * means anyone, even without signing in."),
    field("Actions", choice("level", Object.keys(LEVELS), now.level),
      `All choices that list, except “${CURRENT}”, also cover old and deleted versions.`),
    !bucket && await bucketsField(namesIn(now.buckets)),
    field("Prefix", { name: "prefix", value: now.prefix },
      "Optional: limits the permission to names that start with it, such as reports/. " +
      "It has no wildcards. A Deny does not hide them from listings of the folders above.")];
}

// ---- editors ----

/**
 * Keeps the other members of the policy, such as its Version, on which its meaning depends.
 * @param {string} current @param {string} [bucket]
 */
const jsonOf = (current, bucket) => ({
  noun: "permission", syntax: /** @type {"JSON"} */ ("JSON"),
  read: (/** @type {string} */ document) =>
    permissions(document ? listOf(parseJson(document)?.Statement).filter(Boolean) : [], bucket),
  write: (/** @type {Statement[]} */ rows) => {
    const Statement = rows.flatMap(unfolded);
    if (rows.length === 0) return "";
    return current ? JSON.stringify({ ...JSON.parse(current), Statement }, null, 2) : policyOf(Statement);
  },
});

/**
 * A condition may still admit anyone, so it is no reason to stay silent.
 * @param {Statement} s
 */
const isPublic = (s) => s.Effect === "Allow" &&
  (s.NotPrincipal !== undefined || principals(s.Principal).includes("*"));

/**
 * @param {string} bucket
 * @param {string} current
 * @param {(policy: string) => Promise<unknown>} save
 */
export const bucketPolicy = (bucket, current, save) => editor({ ...jsonOf(current, bucket), save,
  title: "Bucket policy", right: "s3:PutBucketPolicy", reread: () => setting(bucket, "policy"),
  about: "The bucket policy gives other users or the public access to this bucket.",
  columns: [["Users"], ...COLUMNS], cells: (s) => [who(s), ...cells(s)],
  fields: (old) => fields(old, bucket), build: (form, old) => build(checked(form, current), old, bucket),
  resolve: (form) => resolve(form, bucket),
  review: async (rules, before) => {
    const denials = onlyIn(before, rules, describe).filter((s) => s.Effect === "Deny");
    const opened = (denials.length > 0 ? rules : onlyIn(rules, before, describe)).filter(isPublic);
    const body = difference(rules, before, describe);
    const setting = opened.every((s) => !s.Condition && `${s.Action}` === "s3:GetObject" &&
      `${s.Resource}` === `${S3}${bucket}/*`) ? "public-read" : "public";
    return opened.length === 0 ? { body } : { title: "Make this bucket public?",
      verb: "Make it public", danger: true,
      body: [warnings(await settingNotices({ [setting]: "" })), body] };
  },
}, current);

/**
 * The policy of a user or a group.
 * @param {"users" | "groups"} list
 * @param {{ name: string, policy: string }} holder
 * @param {string} about
 * @param {(policy: string) => Promise<unknown>} save
 * @param {string} [fallback] what applies only while there is no policy
 */
export const identityPolicy = (list, holder, about, save, fallback) => editor({
  ...jsonOf(policiesOf(holder).own), save, title: "Permissions", about, columns: COLUMNS, cells,
  right: list === "users" ? "AdminUserPut" : "AdminGroupPut",
  reread: async () => {
    const now = await stored(list, holder.name);
    return now && policiesOf(now).own;
  },
  none: "None is set here. Groups and other policies can give permissions too.",
  fields: (old) => fields(old),
  build: (form, old) => build(checked(form, policiesOf(holder).own), old),
  review: (rules, before) => ({ body: [difference(rules, before, describe),
    fallback && (rules.length === 0) !== (before.length === 0) && h("p", { class: "warn" },
      rules.length === 0 ? `Without a policy, they can ${fallback}.`
        : `With a policy, they can no longer ${fallback}, unless the policy allows it.`)] }),
}, policiesOf(holder).own);
