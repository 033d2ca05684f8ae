// The data policy of a bucket (docs/operate/POLICY.md): retention, encryption and where data may be
// stored. The server's dry run shows the effect of a change before it is saved.

import { admin, dryRun } from "./api.js";
import { tabs } from "./buckets.js";
import { calendar } from "./calendar.js";
import { difference, editor, parseJson } from "./document.js";
import { card, caution, choice, div, facts, field, h, hint, row, table, warnings } from "./dom.js";
import { count, end, kept, period, size, some, time } from "./format.js";
import { modeField } from "./retention.js";

const COUNTS = ["versions", "held", "retained", "due", "due_bytes", "due_in_day", "due_later",
  "elsewhere", "recoded", "unsealed"];
const MODE = "retention.mode"; // has a field of its own, below the others

// The fields of the form: path in a rule, label, example or choices, and how to read the
// value. Whatever else a rule has stays as it is.
const FIELDS = [
  ["name", "Name", ""], ["prefix", "Prefix", "All objects"],
  ["pattern", "Or a pattern", "For example fleet/*/cam/"],
  ["retention.minimum", "Keep for at least", "For example 30d or 7y"],
  [MODE],
  ["retention.maximum", "Delete after", "For example 1y"],
  ["retention.at_end", "How to delete", [["delete", "Delete"], ["erase", "Erase with a receipt"]]],
  ["retention.versions", "Old versions to keep", "All", (n) => /^\d+$/.test(n) ? Number(n) : n],
  ["retention.hold", "Legal hold", [["true", "On"]], () => true],
  ["privacy.sealing", "Required encryption", [["at-rest", "Any kind"],
    ["cluster", "With a master key"], ["end-to-end", "By the client"]]],
  ["privacy.key", "Required master key", "Any"],
];

const fields = (rule) => [div("pair", FIELDS.map(([path, label, example]) => {
  if (path === MODE) return null;
  const now = String(path.split(".").reduce((o, name) => o?.[name], rule) ?? "");
  return field(label, Array.isArray(example) ? choice(path, [["", "Not set"], ...example], now)
    : h("input", { name: path, value: now, placeholder: example, required: path === "name" }));
})), modeField(MODE, rule?.retention?.mode, true)];

/** @param {Record<string, string>} form @param {object} [old] */
function build(form, old) {
  const rule = structuredClone(old ?? {});
  for (const [path, , , read = String] of FIELDS) {
    const [name, inner] = path.split(".");
    const value = form[path] === "" ? undefined : read(form[path]);
    rule[name] = inner ? { ...rule[name], [inner]: value } : value;
    if (inner && Object.values(rule[name]).every((v) => v === undefined)) delete rule[name];
  }
  return rule;
}

/**
 * What a rule requires, in words.
 * @param {Record<string, any>} rule
 */
function demandsOf({ retention: r = {}, privacy: { sealing, key, ...privacy } = {}, recode }) {
  return [r.minimum && `keep for at least ${period(r.minimum)}${r.mode ? ` in ${r.mode} mode` : ""}`,
    r.maximum && `${r.at_end ?? "delete"} after ${period(r.maximum)}`,
    r.versions !== undefined && `keep ${some(r.versions, "old version")}`,
    r.hold && "legal hold",
    sealing && `require encryption (${sealing}${key ? `, key ${key}` : ""})`,
    ...Object.entries(privacy).map(([name, value]) => `${name}: ${value}`),
    recode && `use the erasure code ${recode.ec} after ${period(recode.after)}`]
    .filter(Boolean).join("; ") || "nothing";
}

/** @param {Record<string, any>} rule @param {string} all */
const keysOf = (rule, all) => rule.pattern ? `pattern ${rule.pattern}` : rule.prefix || all;

/** @param {Record<string, any>} rule */
const describe = (rule) => `${rule.name} (${keysOf(rule, "all objects")}): ${demandsOf(rule)}.`;

// The answer of the dry run, in words.
const effect = (d) => [h("h3", {}, "Effect on stored objects"), [
  d.weakens && `This protects less than the current rule “${d.weakens}”.`,
  ...d.refused.map((why) => `The server will refuse this policy: ${why}`),
  d.outside[0] && `These servers are outside the allowed zones: ${
    d.outside.map((s) => s.name).join(", ")}.`,
].filter(Boolean).map((words) => caution(words)),
facts([["Versions checked", count(d.versions)],
  ["Protected from deletion", count(d.held + d.retained)],
  ["Deleted at once", d.due > 0 ? `${some(d.due, "version")}, ${size(d.due_bytes)}` : "None"],
  d.due_in_day > 0 && ["Deleted within a day", some(d.due_in_day, "version")],
  d.due_later > 0 && ["Deleted later", some(d.due_later, "version")],
  d.recoded > 0 && ["Rewritten with another erasure code", some(d.recoded, "version")],
  d.elsewhere > 0 && ["Moved to other zones", some(d.elsewhere, "version")],
  d.unsealed > 0 && ["Not encrypted as required", some(d.unsealed, "version")]])];

/** @param {string} bucket @param {object[]} rules @param {object[]} before @param {string} body */
async function review(bucket, rules, before, body) {
  const changes = difference(rules, before, describe);
  if (!body) {
    const { notices } = await admin("GET", "policy", { bucket, removal: "" });
    return { title: "Remove the data policy?", verb: "Remove", danger: true,
      body: [changes, warnings(notices)] };
  }
  if (parseJson(body)?.bucket !== bucket) throw new Error(`"bucket" must be "${bucket}".`);
  const found = await dryRun("policy", {}, COUNTS, body);
  return { danger: found.due > 0 || found.due_in_day > 0, body: [changes,
    warnings(found.notices), effect(found)] };
}

/** @param {{ policy: object | null }} answer */
const textOf = ({ policy }) => policy ? JSON.stringify(asWritten(policy)) : "";

/** A stored residency is strict only if it says so, and a written one unless it says otherwise. */
function asWritten(policy) {
  const { residency } = policy;
  return residency?.catalogue || residency?.keys ? { ...policy, residency: { strict: false, ...residency } } : policy;
}

/** @param {string} bucket @param {object | null} policy */
function rulesEditor(bucket, policy) {
  const { version = 1, bucket: _, rules: __, ...more } = asWritten(policy ?? {});
  return editor({ title: "Data policy", noun: "rule", syntax: "JSON", right: "AdminPolicyPut",
    about: "A data policy says how long objects are kept and how they must be encrypted. " +
      "If several rules apply to an object, the strictest wins." + (Object.keys(more).length > 0
      ? ` This policy also sets ${Object.keys(more).join(", ")}; see the JSON.` : ""),
    read: (document) => document ? [parseJson(document)?.rules ?? []].flat().filter(Boolean) : [],
    write: (rules) => rules.length + Object.keys(more).length === 0 ? ""
      : JSON.stringify({ version, bucket, ...more, rules }, null, 2),
    columns: [["Rule"], ["Prefix"], ["Requires", "long"]],
    cells: (rule) => [h("b", {}, rule.name), keysOf(rule, "All objects"), demandsOf(rule)],
    fields, build, review: (...change) => review(bucket, ...change),
    save: (body) => body ? admin("POST", "policy", {}, { body })
      : admin("DELETE", "policy", { bucket }),
    reread: () => admin("GET", "policy", { bucket }).then(textOf),
  }, textOf({ policy }));
}

async function explain(bucket, key, place) {
  const found = (await calendar(bucket, key)).versions.filter((v) => v.key === key);
  place.replaceChildren(found.length > 0 ? table("Versions", [["Version"], ["Protected"],
    ["Deletion"]], found.map((v) => [time(v.modified_ms), kept(v), end(v)]))
    : hint("No object has this name."));
}

export async function show([bucket, key = ""], signal) {
  const { policy } = await admin("GET", "policy", { bucket }, { signal });
  const why = h("div", { role: "status" });
  const name = h("input", { value: key, required: true, "aria-label": "Name of an object",
    placeholder: "Name of an object" });
  const look = () => explain(bucket, name.value, why);

  if (key) await look();
  return { title: `Data policy of ${bucket}`, content: [tabs(bucket, "Data policy"),
    rulesEditor(bucket, policy),
    card("Check an object", hint("See how long an object is protected, and when a rule deletes it."),
      row(name, "Check", look), why),
  ] };
}
