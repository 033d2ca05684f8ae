// The lifecycle rules, CORS rules and tags of a bucket. What a form has no field for is kept.

import { all, listedName, parseXml, s3, saveSetting, setting, text, xml, xmlText } from "./api.js";
import { namesIn } from "./bucket_fields.js";
import { difference, editor, onlyIn } from "./document.js";
import { badge, check, field, h, hint } from "./dom.js";
import { count, size, some } from "./format.js";

/** @typedef {Record<string, string>} Form */

const DAY_MS = 86400000;
const PAGES_MAX = 20; // of 1,000 versions each, read to show what a lifecycle rule deletes

/** @param {Element} node @param {string} indent @returns {string} */
const pretty = (node, indent) => indent + (node.children.length === 0
  ? xmlText(node.localName, node.textContent)
  : xml(node.localName, ...[...node.children].map((n) => `\n${pretty(n, `${indent}  `)}`),
    `\n${indent}`));
/** @param {string} name @param {...string} content @returns {Element} */
const element = (name, ...content) => parseXml(xml(name, ...content));
/**
 * The children of `node` other than those named.
 * @param {Element | undefined} node
 * @param {...string} names
 */
const except = (node, ...names) => [...node?.children ?? []]
  .filter((n) => !names.includes(n.localName)).map((n) => pretty(n, "")).join("");
/** @param {string} name @param {string} value */
const optional = (name, value) => value ? xmlText(name, value) : "";
/** @param {string} name @param {string} content */
const group = (name, content) => content && xml(name, content);

/**
 * @param {string} bucket @param {boolean} isSet @param {string} what the S3 subresource
 * @param {string[]} path the elements from the root down to one rule
 * @param {Omit<import("./document.js").Kind<Element>, "syntax" | "read" | "write" | "save" |
 *   "reread">} kind
 */
async function xmlEditor(bucket, isSet, what, path, kind) {
  const current = await setting(bucket, what, isSet);

  return editor({ ...kind, syntax: "XML", reread: () => setting(bucket, what),
    read: (document) => {
      if (!document) return [];
      const root = parseXml(document);
      const error = root.ownerDocument.querySelector("parsererror");
      if (error) {
        throw new Error(`This is not valid XML: ${(error.querySelector("div") ?? error).textContent}`);
      }
      return path.slice(1).reduce((nodes, name) => nodes.flatMap((n) => all(n, name)), [root]);
    },
    write: (rules) => rules.length === 0 ? "" : pretty(parseXml(path.slice(0, -1).reduceRight(
      (inner, name) => xml(name, inner), rules.map((rule) => pretty(rule, "")).join(""))), ""),
    save: (body) => saveSetting(bucket, what, body),
  }, current);
}

// ---- lifecycle ----

/** @param {Element} [rule] */
function lifecycleOf(rule) {
  const filter = all(rule, "Filter")[0];
  const scope = all(filter, "And")[0] ?? filter ?? rule;
  return {
    enabled: text(rule, "Status") !== "Disabled", prefix: text(scope, "Prefix"),
    conditions: filter ? except(scope, "Prefix") : "",
    tags: all(scope, "Tag").map((tag) => `${text(tag, "Key")}=${text(tag, "Value")}`),
    over: text(scope, "ObjectSizeGreaterThan"), under: text(scope, "ObjectSizeLessThan"),
    days: text(rule, "Expiration", "Days"), date: text(rule, "Expiration", "Date"),
    markers: text(rule, "Expiration", "ExpiredObjectDeleteMarker") === "true",
    old: text(rule, "NoncurrentVersionExpiration", "NoncurrentDays"),
    newer: text(rule, "NoncurrentVersionExpiration", "NewerNoncurrentVersions"),
    uploads: text(rule, "AbortIncompleteMultipartUpload", "DaysAfterInitiation"),
  };
}

/** @param {Element} rule */
function scopeOf(rule) {
  const r = lifecycleOf(rule);
  return [r.prefix ? `Prefix ${r.prefix}` : "All objects", ...r.tags.map((tag) => `tag ${tag}`),
    r.over && `over ${size(Number(r.over))}`, r.under && `under ${size(Number(r.under))}`]
    .filter(Boolean).join(", ");
}

/** @param {Element} rule */
function actionsOf(rule) {
  const r = lifecycleOf(rule);
  const after = (/** @type {string} */ days) => `after ${some(Number(days), "day")}`;
  const moves = (/** @type {string} */ name, /** @type {string} */ what) => all(rule, name)
    .map((t) => `move ${what} to ${text(t, "StorageClass")} ${text(t, "Date")
      ? `from ${text(t, "Date").slice(0, 10)}` : after(text(t, "Days") || text(t, "NoncurrentDays"))}`);
  return [...moves("Transition", "objects"), ...moves("NoncurrentVersionTransition", "old versions"),
    r.days && `delete objects ${after(r.days)}`,
    r.date && `delete objects from ${r.date.slice(0, 10)}`,
    r.markers && "remove delete markers without versions",
    r.old && `delete old versions ${after(r.old)}${r.newer && `, except the newest ${r.newer}`}`,
    r.uploads && `abort unfinished uploads ${after(r.uploads)}`]
    .filter(Boolean).join("; ") || "nothing";
}

/** @param {Element} rule */
const describeLifecycle = (rule) =>
  `${scopeOf(rule)}: ${actionsOf(rule)}${lifecycleOf(rule).enabled ? "" : " (disabled)"}.`;

/**
 * Counts the stored versions that are already old enough for the rule. Listings have neither
 * tags nor locks, so the result is an upper bound.
 * @param {string} bucket @param {ReturnType<typeof lifecycleOf>} r
 */
async function countDue(bucket, r) {
  const due = { objects: 0, versions: 0, bytes: 0, checked: 0, complete: false };
  const isOlder = (/** @type {number} */ ms, /** @type {string} */ days) =>
    days !== "" && ms + Number(days) * DAY_MS <= Date.now();
  let markers = {}, replaced = 0, rank = 0;

  for (let i = 0; i < PAGES_MAX && !due.complete; i++) {
    const page = await s3("GET", bucket, undefined, { query: { versions: "", prefix: r.prefix,
      "encoding-type": "url", ...markers } });
    for (const v of page.children) {
      if (v.localName !== "Version" && v.localName !== "DeleteMarker") continue;
      const [modified, bytes] = [Date.parse(text(v, "LastModified")), Number(text(v, "Size"))];
      rank = text(v, "IsLatest") === "true" ? 0 : rank + 1;
      if (v.localName === "Version" && bytes > Number(r.over || -1) &&
          bytes < Number(r.under || Infinity) && (rank === 0
        ? isOlder(modified, r.days) || Date.parse(r.date) <= Date.now()
        : isOlder(replaced, r.old) && rank > Number(r.newer))) {
        due[rank === 0 ? "objects" : "versions"]++;
        due.bytes += bytes;
      }
      replaced = modified;
      due.checked++;
    }
    due.complete = text(page, "IsTruncated") !== "true";
    markers = { "key-marker": listedName(page, "NextKeyMarker"),
      "version-id-marker": text(page, "NextVersionIdMarker") };
  }
  return due;
}

/** @param {string} bucket @param {Element} rule */
async function effectOf(bucket, rule) {
  const say = (/** @type {boolean} */ danger, /** @type {string} */ words) => ({ danger,
    node: h("p", { class: danger && "warn" }, `${scopeOf(rule)}: ${words}`) });
  try {
    const due = await countDue(bucket, lifecycleOf(rule));
    const what = [due.objects > 0 && some(due.objects, "object"),
      due.versions > 0 && some(due.versions, "old version")].filter(Boolean).join(" and ");
    const part = due.complete ? "" : ` Only the first ${count(due.checked)} versions were checked.`;
    return say(what !== "" || !due.complete, (what
      ? `up to ${what} (${size(due.bytes)}) will be deleted within about a day.`
      : "nothing is old enough to be deleted yet.") + part);
  } catch (error) {
    return say(true, `the effect could not be checked. ${/** @type {Error} */ (error).message}`);
  }
}

/** @param {Form} form @param {Element} [old] */
function buildLifecycle({ prefix, days, versions, uploads, enabled }, old) {
  const { conditions, newer } = lifecycleOf(old);
  const actions = group("Expiration", optional("Days", days) ||
      except(all(old, "Expiration")[0], "Days")) +
    group("NoncurrentVersionExpiration", versions && xmlText("NoncurrentDays", versions) +
      optional("NewerNoncurrentVersions", newer)) +
    group("AbortIncompleteMultipartUpload", optional("DaysAfterInitiation", uploads)) +
    except(old, "ID", "Status", "Filter", "Prefix", "Expiration", "NoncurrentVersionExpiration",
      "AbortIncompleteMultipartUpload");

  if (!actions) throw new Error("Enter a number of days in at least one field.");
  return element("Rule", optional("ID", text(old, "ID")),
    xmlText("Status", enabled ? "Enabled" : "Disabled"),
    xml("Filter", conditions ? xml("And", xmlText("Prefix", prefix), conditions)
      : xmlText("Prefix", prefix)), actions);
}

/** @param {string} name @param {string} value @param {number} [min] */
const number = (name, value, min = 1) => ({ name, value, type: "number", min });

/** @param {string} bucket @param {boolean} isSet */
export const lifecycle = (bucket, isSet) => xmlEditor(bucket, isSet, "lifecycle",
  ["LifecycleConfiguration", "Rule"], {
    title: "Lifecycle rules", noun: "lifecycle rule", right: "s3:PutLifecycleConfiguration",
    about: "These rules delete objects, old versions and unfinished uploads when they reach " +
      "an age. The calendar shows the dates.",
    columns: [["Applies to", "long"], ["Actions", "long"], ["State"]],
    cells: (rule) => [scopeOf(rule), actionsOf(rule).replace(/^./, (c) => c.toUpperCase()),
      lifecycleOf(rule).enabled ? badge("good", "Enabled") : badge("off", "Disabled")],
    fields: (rule) => {
      const r = lifecycleOf(rule);
      return [field("Prefix", { name: "prefix", value: r.prefix },
        "Leave it empty for the whole bucket."),
      field("Delete objects after (days)", number("days", r.days),
        "Counted from the upload. With versioning, the object becomes an old version."),
      field("Delete old versions after (days)", number("versions", r.old),
        "Counted from the creation of the next newer version."),
      field("Abort unfinished uploads after (days)", number("uploads", r.uploads)),
      check("enabled", "Enabled", r.enabled)];
    },
    build: buildLifecycle,
    review: async (rules, before) => {
      const effects = await Promise.all(onlyIn(rules, before, describeLifecycle)
        .filter((rule) => {
          const r = lifecycleOf(rule);
          return r.enabled && (r.days || r.date || r.old);
        }).map((rule) => effectOf(bucket, rule)));
      return { danger: effects.some((e) => e.danger), body: [
        difference(rules, before, describeLifecycle), effects.length > 0 &&
          h("div", {}, h("h3", {}, "Effect on stored objects"), effects.map((e) => e.node))] };
    },
  });

// ---- CORS ----

const METHODS = ["GET", "HEAD", "PUT", "POST", "DELETE"];
/** @param {Element | undefined} node @param {string} name */
const texts = (node, name) => all(node, name).map((n) => n.textContent).join(", ");
/** @param {string} name @param {string} words */
const each = (name, words) => namesIn(words).map((word) => xmlText(name, word)).join("");
/** @param {Element} rule */
const describeCors = (rule) => `Pages from ${texts(rule, "AllowedOrigin")
  .replace(/^\*$/, "any website")} may send ${texts(rule, "AllowedMethod")} requests${
  [["AllowedHeader", "with the headers"], ["ExposeHeader", "and read the headers"]]
    .map(([name, words]) => texts(rule, name) && ` ${words} ${texts(rule, name)}`).join("")}.`;

/** @param {string} bucket @param {boolean} isSet */
export const cors = (bucket, isSet) => xmlEditor(bucket, isSet, "cors",
  ["CORSConfiguration", "CORSRule"], {
    title: "CORS rules", noun: "CORS rule", right: "s3:PutBucketCORS",
    about: "These rules let scripts on other websites send requests to the bucket.",
    columns: [["Origins", "long"], ["Methods", "long"], ["Request headers"]],
    cells: (rule) => ["AllowedOrigin", "AllowedMethod", "AllowedHeader"]
      .map((name) => texts(rule, name)),
    fields: (rule) => [
      field("Allowed origins", { name: "origins", required: true,
        value: texts(rule, "AllowedOrigin"), placeholder: "https://app.example.org" },
      "Separate them with commas. * allows every website."),
      h("fieldset", {}, h("legend", {}, "Allowed methods"), METHODS.map((method) => check(method,
        method, (rule ? texts(rule, "AllowedMethod") : "GET HEAD").includes(method)))),
      field("Allowed request headers", { name: "headers",
        value: rule ? texts(rule, "AllowedHeader") : "*" }),
      field("Response headers that scripts can read", { name: "exposed",
        value: rule ? texts(rule, "ExposeHeader") : "ETag" }),
      field("Cache preflight requests for (seconds)",
        number("age", text(rule, "MaxAgeSeconds"), 0))],
    build: (form, old) => {
      const methods = METHODS.filter((method) => form[method]).join(" ");
      if (!methods) throw new Error("Select at least one method.");
      return element("CORSRule", optional("ID", text(old, "ID")),
        each("AllowedOrigin", form.origins.replace(/\/(?![^\s,])/g, "")),
        each("AllowedMethod", methods),
        each("AllowedHeader", form.headers), each("ExposeHeader", form.exposed),
        optional("MaxAgeSeconds", form.age));
    },
    review: (rules, before) => ({ body: [difference(rules, before, describeCors),
      hint("CORS grants no access by itself. Requests still need credentials, a presigned ",
        "link or a public bucket.")] }),
  });

// ---- tags ----

/** @param {string} bucket @param {boolean} isSet */
export const tags = (bucket, isSet) => xmlEditor(bucket, isSet, "tagging",
  ["Tagging", "TagSet", "Tag"], {
    title: "Tags", noun: "tag", right: "s3:PutBucketTagging",
    about: "Tags label the bucket, for example with its team.",
    columns: [["Key", "long"], ["Value", "long"]],
    cells: (tag) => [text(tag, "Key"), text(tag, "Value")],
    fields: (tag) => [
      field("Key", { name: "key", required: true, value: text(tag, "Key") }),
      field("Value", { name: "value", value: text(tag, "Value") })],
    build: ({ key, value }) => element("Tag", xmlText("Key", key), xmlText("Value", value)),
    review: (rules, before) => ({ body: difference(rules, before,
      (tag) => `${text(tag, "Key")} = ${text(tag, "Value")}`) }),
  });
