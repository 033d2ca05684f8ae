// Master keys encrypt the key of each encrypted object, and the root key encrypts them.

import { admin, may, over } from "./api.js";
import { ask, badge, button, caution, changed, command, facts, field, h, head, hint, panel, para,
  small, sure, table, told } from "./dom.js";
import { some, time } from "./format.js";

/**
 * @typedef {{ name: string, disabled: boolean, number: number, created_ms: number,
 *   rotated_ms: number }} Key
 * @typedef {{ mark: string, source: string, changed_ms: number, unclean: number[] }} Root
 */

/** @param {Record<string, string>} query */
const post = (query) => admin("POST", "master-keys", query);
const mayChange = () => may("AdminMasterKeySet");

const make = () => ask({ title: "Create a master key", verb: "Create",
  body: field("Name", { name: "name", required: true, maxlength: 128 },
    "Use letters, digits and the characters - _ . / Buckets and uploads refer to this name."),
  act: (/** @type {{ name: string }} */ { name }) => post({ name, create: "" }).then(changed) });

/** @param {string} name */
const rotate = (name) => sure("Rotate", name,
  "New uploads will use a new version of the key. Existing objects stay readable.",
  () => post({ name, rotate: "" }));
/** @param {string} name */
const disable = (name) => sure("Disable", name,
  "Objects that use this key cannot be read or written until you enable it again.",
  () => post({ name, disable: "" }));

const changeRoot = () => ask({ title: "Replace the root key?", verb: "Replace",
  body: para("All servers must be running. Objects are not rewritten. All sessions and ",
    "the mirror's history end. Earlier backups of the catalogue need the old key."),
  act: () => post({ root: "" }).then(() =>
    over("The root key was replaced. Copy the new key to a safe place, and make a backup.")) });

/** @param {Key} k */
const row = (k) => [h("b", {}, k.name),
  k.disabled ? badge("bad", "Disabled") : badge("good", "Enabled"), k.number, time(k.created_ms),
  k.number > 1 ? time(k.rotated_ms) : "",
  mayChange() && [small("Rotate", k.name, () => rotate(k.name)), k.disabled
    ? small("Enable", k.name, () => post({ name: k.name, enable: "" }).then(changed, told))
    : small("Disable", k.name, () => disable(k.name))]];

/** @param {Root} root */
const rootCard = (root) => panel("Root key", root.mark && mayChange() &&
  button("Replace…", changeRoot, "small"),
  root.mark ? facts([["State", root.unclean.length > 0
    ? badge("warn", `The old key is still on ${some(root.unclean.length, "server")}`)
    : badge("good", "In use")],
  ["Fingerprint", h("code", {}, root.mark)], ["Source", h("code", {}, root.source)],
  root.changed_ms > 0 && ["Replaced", time(root.changed_ms)]])
    : caution("This server has no root key and cannot read encrypted objects. ",
      "Start it with that key or, if the key is lost, run ", h("code", {}, "godwit kms root rotate"),
      "."),
  hint("The root key encrypts the master keys. Keep a copy of it apart from your backups: ",
    "without it, all encrypted objects are lost. To read it from a vault, start each server ",
    "like this:"),
  command("godwit server … --master-key-command 'vault kv get -field=key godwit'"));

/** @param {string[]} _ @param {AbortSignal} signal */
export async function show(_, signal) {
  const { root, keys } = await admin("GET", "master-keys", {}, { signal });

  return { title: "Encryption", content: [
    head("Encryption", mayChange() && button("Create master key", make, "primary")),
    hint("Master keys encrypt stored objects. The key “s3” is used when an upload or a bucket ",
      "asks for encryption without naming a key. To sign requests, use ",
      h("a", { href: "#/keys" }, "access keys"), "."),
    table("Master keys", [["Master key"], ["State"], ["Version", "number"], ["Created", "side"],
      ["Rotated", "side"], ["", "do"]], keys.map(row)),
    rootCard(root),
  ] };
}
