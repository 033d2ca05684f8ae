// The form for the policy of a device or a group (docs/reference/DEVICES.md). It writes only the fields that
// the user has changed, so it keeps every member that it does not know.

import { admin, may, send, unchanged } from "./api.js";
import { editText, parseJson } from "./document.js";
import { ask, button, caution, choice, confirmed, div, facts, field, h, hint, panel, report, small,
  warn, warnings } from "./dom.js";
import { period } from "./format.js";

/** @typedef {[path: string, label: string, kind?: string | string[]]} Field */

const YES_NO = ["true", "false"];
const ORDERS = ["oldest", "newest"];
const RULES_MAX = 8; // of each kind

/** @type {[string, Field[]][]} A kind is "number", "list", the choices, or an example of text. */
const SECTIONS = [
  ["Spool", [["when_full", "When it is full", ["refuse", "oldest", "class"]],
    ["max_bytes", "Largest size", "64MiB"], ["max_objects", "Most objects", "number"],
    ["flash_budget", "Disk writes per day", "1GiB"], ["zstd", "Compress", YES_NO],
    ["local_read", "Allow local reads", YES_NO]]],
  ["Delivery", [["order", "Deliver first", ORDERS], ["rate", "Bytes per second", "64K"],
    ["hours", "Hours (UTC)", "22-6"], ["report", "Report every", "1m"],
    ["idle_report", "When idle, report every", "6h"],
    ["data_budget.day", "Traffic per day", "10MiB"],
    ["data_budget.month", "Traffic per month", "200MiB"],
    ["metered.file", "File that marks a metered link", "/run/metered"],
    ["metered.priority", "Lowest priority on a metered link", "number"]]],
  ["Redaction", [["redact.metadata", "Metadata fields, one per line", "list"],
    ["redact.json", "JSON members, one per line", "list"],
    ["redact.unreadable", "Content that cannot be parsed", ["refuse", "seal"]]]],
];
/** @type {Field[]} */
const GATHER = [["prefix", "Keys that begin with", "temp/"], ["wait", "Wait at most", "1m"],
  ["count", "Most readings", "number"], ["size", "Largest object", "64KiB"],
  ["commit_delay", "Delay of disk writes", "0s"],
  ["subject", "Field that names the subject", "person"]];
/** @type {Field[]} */
const KEEP = [["prefix", "Keys that begin with", "cam/"], ["size", "Space on the device", "20GiB"],
  ["age", "Greatest age (optional)", "7d"]];

/** @param {any} root @param {string} path */
const at = (root, path) => path.split(".").reduce((node, name) => node?.[name], root);

/**
 * Sets a member. Undefined removes it, and its parent if that becomes empty.
 * @param {any} node @param {string[]} path @param {unknown} value
 */
function put(node, [name, ...rest], value) {
  if (rest.length > 0) put(node[name] ??= {}, rest, value);
  else node[name] = value;
  if (rest.length > 0 ? Object.keys(node[name]).length === 0 : value === undefined) {
    delete node[name];
  }
}

/** @param {string} words @param {Field[2]} kind */
function valueOf(words, kind) {
  if (words === "") return undefined;
  if (kind === "list") return words.split("\n").map((line) => line.trim()).filter(Boolean);
  if (kind === YES_NO) return words === "true";
  return kind === "number" && /^\d+$/.test(words) ? Number(words) : words;
}

/**
 * Fields that change `target` as the user types.
 * @param {any} target @param {Field[]} fields @param {string} [above] the path of `target`
 */
const inputs = (target, fields, above = "") => div("pair",
  fields.map(([path, label, kind]) => {
    const name = (above + path).replaceAll(".", "-");
    const value = [at(target, path) ?? []].flat().join("\n");
    const input = Array.isArray(kind)
      ? choice(name, [["", "Not set"], ...new Set([...kind, value].filter(Boolean))], value)
      : kind === "list" ? h("textarea", { name, value, class: "short" })
        : h("input", { name, value, placeholder: kind !== "number" && `such as ${kind}` });
    for (const event of ["input", "change"]) {
      input.addEventListener(event, () =>
        put(target, path.split("."), valueOf(input.value.trim(), kind)));
    }
    return field(label, input);
  }));

/** @param {any} draft @param {string} title @param {Field[]} fields @param {string} advice */
function ruleList(draft, title, fields, advice) {
  const kind = title.toLowerCase();
  const box = div("stack tight");
  const draw = (/** @type {any[]} */ rules) => box.replaceChildren(
    ...rules.flatMap((rule, i) => [
      div("head", h("h3", {}, `${title} rule ${i + 1}`),
        small("Remove", `${kind} rule ${i + 1}`, () => set(rules.filter((r) => r !== rule)))),
      inputs(rule, fields, `${kind}.${i}.`)]),
    rules.length > 0 ? hint(advice) : "",
    rules.length < RULES_MAX ? button(`Add a ${kind} rule`, () => set([...rules, {}]), "small") : "");
  const set = (/** @type {any[]} */ rules) => {
    put(draft, [kind], rules.length > 0 ? rules : undefined);
    draw(rules);
    [...box.querySelectorAll("button")].pop().focus();
  };
  draw(draft[kind] ?? []);
  return box;
}

/**
 * The values of a policy as [path, JSON].
 * @param {any} node @param {string} [path] @returns {[string, string][]}
 */
const leaves = (node, path = "") =>
  node && typeof node === "object" && Object.keys(node).length > 0 && typeof node[0] !== "string"
    ? Object.entries(node).flatMap(([name, v]) => leaves(v, path ? `${path}.${name}` : name))
    : path ? [[path, JSON.stringify(node)]] : [];

/** @param {object} before @param {object} after */
function review(before, after) {
  const [was, is] = [before, after].map((policy) => new Map(leaves(policy)));
  const paths = [...new Set([...was.keys(), ...is.keys()])].filter((p) => was.get(p) !== is.get(p));
  return paths.length === 0 ? hint("No value changes.") : h("ul", { class: "changes" },
    paths.map((p) => h("li", {}, `${p}: ${was.get(p) ?? "not set"} → ${is.get(p) ?? "not set"}`,
      p.endsWith(".age") && is.has(p) &&
        `. The device drops kept objects after ${period(JSON.parse(is.get(p) ?? ""))}.`,
      p.endsWith(".deadline") && is.has(p) &&
        `. A device that runs out of space drops what is older than ${period(JSON.parse(is.get(p) ?? ""))}.`)));
}

/** @param {unknown} value */
const isObject = (value) => value?.constructor === Object;

/**
 * The JSON Merge Patch that turns `before` into `after`.
 * @param {any} before @param {any} after @returns {object}
 */
const patchOf = (before, after) => Object.fromEntries(Object.keys({ ...before, ...after }).flatMap((name) => {
  const [was, is] = [before[name], after[name]];
  if (!isObject(was) || !isObject(is)) {
    return JSON.stringify(was) === JSON.stringify(is) ? [] : [[name, is ?? null]];
  }
  const inner = patchOf(was, is);
  return Object.keys(inner).length > 0 ? [[name, inner]] : [];
}));

/**
 * A device gets only the changed fields, so that it follows its group in the others. Only the server
 * knows what then applies. Even an empty patch replaces a policy that the store does not have.
 * @param {{ name?: string, group?: string }} whose @param {object} policy @param {object} next
 * @returns {Promise<{ body: string, result: object, notices?: string[] }>}
 */
async function plan(whose, policy, next) {
  if (whose.group || !isObject(next)) return { body: JSON.stringify(next), result: next };
  const body = JSON.stringify(Object.keys(next).length > 0 ? { merge: patchOf(policy, next) } : {});
  const answer = await admin("POST", "devices/policy", { ...whose, "dry-run": "" }, { body });
  return { body, result: answer.policy, notices: answer.notices };
}

/**
 * Names the values that apply although the user has not asked for them.
 * @param {object} asked @param {object} result
 */
function ofGroup(asked, result) {
  const wanted = new Map(leaves(asked));
  const paths = leaves(result).filter(([path]) => !wanted.has(path)).map(([path]) => path);
  return paths.length > 0 && caution(`The group's policy sets ${paths.join(", ")}. ` +
    "A device can have another value there, but not none.");
}

/**
 * @param {{ name?: string, group?: string }} whose
 * @param {object} policy
 * @param {string} effect what saving does
 * @param {() => Promise<object>} reread gets the policy that is stored now
 */
export function policyCard(whose, policy, effect, reread) {
  /** @param {object} next */
  async function commit(next) {
    const { body, result, notices } = await plan(whose, policy, next);
    await confirmed({ title: "Save this policy?", danger: false, body: [review(policy, result),
      ofGroup(next, result), warnings(notices), hint(effect),
      whose.group && field("Roll it out to this percentage of the devices (optional)",
        { name: "share", type: "number", min: 1, max: 100 }, "A rollout halts if its devices fail or fall silent.")],
    act: async ({ share }) => {
      await unchanged(policy, reread());
      await admin("POST", "devices/policy", share ? { ...whose, share } : whose, { body });
    } });
    return "The policy was saved. A device gets it with its next report.";
  }
  const form = () => {
    const draft = structuredClone(policy);
    return ask({ title: "Edit the policy", verb: "Review", wide: true, act: () => commit(draft),
      body: [hint("An empty field leaves the choice to the device, or to its group. Members without a field, ",
        "such as classes, stay as they are; edit those as JSON."),
      SECTIONS.map(([title, fields]) => [h("h3", {}, title), inputs(draft, fields)]),
      ruleList(draft, "Gather", GATHER, "With the default wait of 1m, a reading a minute is not " +
        "gathered: each becomes an object. For such sensors, wait 1h."),
      ruleList(draft, "Keep", KEEP, "These objects stay on the device until they are asked for, and " +
        "the oldest make room. Leave out the device's own prefix; an empty field covers all keys.")] }).then(report);
  };
  const raw = () => editText("Policy as JSON", "policy", JSON.stringify(policy, null, 2),
    (/** @type {string} */ text) => commit(parseJson(text || "{}")));
  const values = leaves(policy);

  return panel("Policy", may("AdminDevicePolicy") &&
    [button("Edit as JSON", raw, "small"), button("Edit policy", form, "small")],
    values.length > 0 ? facts(values) : hint("There is no policy."));
}

export const gatherField = () => field("Gather readings below (optional)",
  { name: "gather", placeholder: "such as temp/" },
  "Readings below this prefix, which follows the device's own, become one object an hour.");

/**
 * Does what `edge enroll --gather` does. It only warns of a failure, because the code is made.
 * @param {{ name?: string, group?: string }} whose @param {string} prefix
 * @param {() => Promise<{ gather?: any[] }>} read gets the policy that is stored now
 */
export async function gatherBelow(whose, prefix, read) {
  if (!prefix) return;
  try {
    const { gather = [] } = await read();
    const covering = gather.find((rule) => prefix.startsWith(rule.prefix ?? ""));
    if (covering && covering.wait !== "1h") {
      warn([`a rule already gathers "${prefix}", and keeps its own wait`], true);
    }
    // A needless change would detach a device from its group's rules.
    if (covering && !whose.group) return;
    const merge = { gather: covering ? gather : [...gather, { prefix, wait: "1h" }] };
    const reply = await send("POST", "/-/devices/policy", { query: whose, body: JSON.stringify({ merge }) });
    const { notices = [], warning = [] } = await reply.json();
    warn(notices.concat(warning), true);
  } catch (error) {
    warn([`the readings will not be gathered: ${/** @type {Error} */ (error).message}`], true);
  }
}
