// One way to edit every document that is a list of rules: a table, a form for one rule, the
// raw document one click away, and a review of the consequences before anything is saved.

import { may, unchanged } from "./api.js";
import { validatePrefix } from "./bucket_fields.js";
import { ask, button, Declined, h, hint, panel, report, small, table, told, warnings } from "./dom.js";

/** @typedef {Record<string, string>} Form */
/** @typedef {{ body: unknown[], title?: string, verb?: string, danger?: boolean }} Review */

/**
 * @template Rule
 * @typedef {object} Kind
 * @property {string} title
 * @property {string} right what it takes to change the document; see `may`
 * @property {string} noun what one rule is called
 * @property {string} about what the document does
 * @property {string} [none] what to add if there are no rules
 * @property {"XML" | "JSON"} syntax
 * @property {(document: string) => Rule[]} read throws if the syntax is wrong; "" has no rules
 * @property {(rules: Rule[]) => string} write returns "" for no rules
 * @property {string[][]} columns
 * @property {(rule: Rule) => unknown[]} cells
 * @property {(rule?: Rule) => unknown} fields or a promise of them; null if the form cannot
 *   express the rule
 * @property {(form: Form) => Promise<Form>} [resolve] asks the server what the form means
 * @property {(form: Form, old?: Rule) => Rule | Rule[]} build throws if the form is incomplete
 * @property {(rules: Rule[], before: Rule[], document: string) => Promise<Review> | Review} review
 * @property {(document: string) => Promise<unknown>} save "" removes the document
 * @property {() => Promise<string>} reread gets the document that is stored now
 */

/** @type {(title: string, noun: string, value: string, commit: Function) => Promise<void>} */
export const editText = (title, noun, value, commit) => ask({ title, verb: "Review", wide: true,
  body: [h("textarea", { name: "document", "aria-label": title, value }),
    hint(`Leave it empty to remove the ${noun}.`)],
  act: (form) => commit(form.document.trim()) }).then(report);

/**
 * @template Rule
 * @param {Kind<Rule>} kind @param {string} current the stored document, "" for none
 */
export function editor(kind, current) {
  const { title, noun, syntax } = kind;
  const rules = kind.read(current);

  /**
   * If the user declines, the form that called this stays open.
   * @param {string} document
   */
  async function commit(document, prefix = "") {
    const review = await kind.review(kind.read(document), rules, document);
    if (syntax === "XML" && prefix.includes("*")) {
      review.body.push(warnings([`only names that begin with exactly “${prefix}” match`]));
    }
    if (!await ask({ title: "Save these changes?", ...review,
      act: () => unchanged(current, kind.reread()).then(() => kind.save(document)) })) throw new Declined();
    return `${title}: the changes were saved.`;
  }
  const raw = () => editText(`${title} as ${syntax}`, "document", kind.write(rules), commit);
  const edit = async (/** @type {Rule | undefined} */ old) => {
    const body = await kind.fields(old);
    return !body ? raw() : ask({ title: `${old ? "Edit" : "Add a"} ${noun}`, verb: "Review", body,
      act: async (/** @type {Form} */ typed) => {
        validatePrefix(typed.prefix);
        const form = await kind.resolve?.(typed) ?? typed;
        const made = /** @type {Rule[]} */ ([kind.build(form, old)].flat());
        return commit(kind.write(old ? rules.flatMap((r) => r === old ? made : [r])
          : [...rules, ...made]), form.prefix);
      } }).then(report);
  };
  const remove = (/** @type {Rule} */ rule) =>
    commit(kind.write(rules.filter((r) => r !== rule))).then(report, told);

  const edits = may(kind.right);
  return panel(title, edits && [small(`Edit as ${syntax}`, `(${title})`, raw),
    button(`Add ${noun}`, () => edit(undefined), "small")],
  hint(kind.about, rules.length === 0 && ` ${kind.none ?? `There are no ${noun}s yet.`}`),
  rules.length > 0 && table(title, [...kind.columns, ["", "do"]], rules.map((rule, i) => [
    ...kind.cells(rule), edits && [small("Edit", `${noun} ${i + 1}`, () => edit(rule)),
      small("Remove", `${noun} ${i + 1}`, () => remove(rule))]])));
}

/**
 * The rules that are only in `rules`.
 * @template Rule
 * @param {Rule[]} rules @param {Rule[]} others @param {(rule: Rule) => string} describe
 */
export const onlyIn = (rules, others, describe) =>
  rules.filter((rule) => !others.map(describe).includes(describe(rule)));

/**
 * Lists what is added and what is removed, one sentence for each rule.
 * @template Rule
 * @param {Rule[]} rules @param {Rule[]} before @param {(rule: Rule) => string} describe
 */
export const difference = (rules, before, describe) => /** @type {[string, Rule[]][]} */ ([
  ["Added", onlyIn(rules, before, describe)], ["Removed", onlyIn(before, rules, describe)]])
  .map(([title, found]) => found.length > 0 && h("div", {}, h("h3", {}, title),
    h("ul", { class: "changes" }, found.map((rule) => h("li", {}, describe(rule))))));

/**
 * Throws an error that says where the mistake is.
 * @param {string} text
 */
export function parseJson(text) {
  try {
    return JSON.parse(text);
  } catch (error) {
    throw new Error(`This is not valid JSON: ${/** @type {Error} */ (error).message}`);
  }
}
