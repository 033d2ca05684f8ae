// Fields in which buckets are chosen from a list. A bucket that the user may not see is typed.

import { visibleBuckets } from "./buckets.js";
import { choice, div, field, h } from "./dom.js";

const OTHER = "/"; // no bucket has this name

/** @param {{ name: string }[]} buckets */
export const namesOf = (buckets) => buckets.map((b) => b.name);
/** @param {string} words */
export const namesIn = (words) => words.split(/[\s,]+/).filter(Boolean);
const visibleNames = () => visibleBuckets({}).then(namesOf, () => /** @type {string[]} */ ([]));

/**
 * The names in the field "Other buckets", which may have wildcards and variables.
 * @param {string} words
 */
export function bucketsIn(words) {
  const wrong = namesIn(words).find((name) => !/^([a-z\d.*?-]|\$\{[^}]+})+$/.test(name));
  if (wrong) throw new Error(`Other buckets: no bucket can be called ${wrong}. A folder goes under Prefix.`);
  return namesIn(words);
}

/** @type {[RegExp, string][]} */
const PREFIX_SLIPS = [[/^\s|\s$/, "the space at its beginning or end"],
  [/^s3:\//, "s3:// and the bucket's name"], [/^\//, "the / at its beginning"], [/\*$/, "the * at its end"]];

/** Throws if a typed prefix would miss the names that it is meant for. */
export function validatePrefix(prefix = "") {
  const slip = PREFIX_SLIPS.find(([pattern]) => pattern.test(prefix));
  if (slip) throw new Error(`Prefix: only names that begin with exactly “${prefix}” match. Leave out ${slip[1]}.`);
}

/**
 * One of `names`, or another name. Either way, the form has it as `name`.
 * @param {{ label: string, name: string, names: string[], now?: string, other: string,
 *   about: string }} what `other` is the last choice, and `about` stands below a typed name
 */
export function nameField({ label, name, names, now = "", other, about }) {
  const input = h("input", { required: true, autocapitalize: "off",
    value: names.includes(now) ? "" : now });
  const list = choice(name, [["", "Choose a bucket"], ...names, [OTHER, other]],
    names.length === 0 || input.value ? OTHER : now);
  const typed = field(names.length > 0 ? "Name of the bucket" : label, input, about);
  const update = () => {
    input.disabled = typed.hidden = list.value !== OTHER;
    [list.name, input.name] = typed.hidden ? [name, ""] : [`${name}-list`, name];
  };

  list.required = true;
  list.addEventListener("change", update);
  update();
  return [names.length > 0 && field(label, list), typed];
}

/** @param {string} [now] @param {string[]} [without] buckets not to offer */
export const bucketField = async (now, without = []) => nameField({ label: "Bucket",
  name: "bucket", now, names: (await visibleNames()).filter((name) => !without.includes(name)),
  other: "Another bucket…", about: "Type the name of a bucket that the console cannot list for you." });

/**
 * Any number of buckets. The form has them as `buckets`, separated by commas.
 * @param {string[]} [now]
 */
export async function bucketsField(now = []) {
  const names = ["*", ...await visibleNames()];
  const boxes = names.map((name) => h("input", { type: "checkbox", value: name,
    checked: now.includes(name) }));
  const others = h("input", { name: "others", autocapitalize: "off",
    value: now.filter((name) => !names.includes(name)).join(", ") });
  const all = h("input", { type: "hidden", name: "buckets" });
  const update = () => {
    all.value = [...boxes.filter((box) => box.checked).map((box) => box.value),
      ...namesIn(others.value)].join(", ");
    others.setCustomValidity(all.value ? "" : "Choose a bucket, or type its name.");
  };

  update();
  return h("fieldset", { class: "stack tight", oninput: update }, h("legend", {}, "Buckets"),
    div("few", boxes.map((box) => h("label", { class: "check" }, box,
      h("span", {}, box.value === "*" ? "All buckets, also future ones" : box.value)))),
    field("Other buckets", others,
      "Optional: names that are not listed, or patterns such as logs-*, separated by commas."), all);
}
