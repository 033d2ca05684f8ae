// What a dialog says before objects are deleted or replaced.

import { versioningOf } from "./api.js";
import { h } from "./dom.js";

const NAMES_SHOWN = 8;

/** @type {Record<string, [string, string]>} A style and a sentence for each state of versioning. */
const OUTCOMES = {
  "": ["wrong", "This cannot be undone, because the bucket has no versioning."],
  Enabled: ["", "This can be undone: the bucket keeps old versions, which you can restore " +
    "until a rule deletes them."],
  Suspended: ["wrong", "Versioning is suspended. This cannot be undone, except for objects " +
    "that were uploaded while it was enabled."],
};

/**
 * Says whether the loss of current objects can be undone. The first sentence holds for any
 * bucket, and stays if the user may not read this one's versioning.
 * @param {string} bucket
 */
export function undoNote(bucket) {
  const note = h("span", { role: "status" }, "This can be undone only if the bucket has versioning.");
  versioningOf(bucket).then((state) => {
    [note.className, note.textContent] = OUTCOMES[state];
  }, () => {});
  return note;
}

/** @param {string[]} names */
export const firstNames = (names) =>
  h("ul", { class: "names" }, names.slice(0, NAMES_SHOWN).map((name) => h("li", {}, name)),
    names.length > NAMES_SHOWN && h("li", {}, `and ${names.length - NAMES_SHOWN} more`));
