// Access keys, with which users and programs sign their requests.

import { admin, adminMaybe, may } from "./api.js";
import { ask, button, caution, changed, choice, command, empty, field, h, head, hint, pageOf, para,
  small, sure, table } from "./dom.js";
import { time } from "./format.js";
import { filtered } from "./pages.js";
import { nameOf } from "./users.js";

export const showKey = (made) => ask({ title: `Access key for ${nameOf(made.name).name}`, body: [
  made.name_warning && caution(`Note that ${made.name_warning}.`),
  para("Copy the secret key now. It is not shown again."),
  h("h3", {}, "Access key"), command(made.access_key),
  h("h3", {}, "Secret key"), command(made.secret_key)] });

const OWN = { own: "" }; // the query for the keys of the person who is signed in

/** @param {Record<string, string | undefined>} asked @param {object} [query] */
const post = (asked, query = {}) => admin("POST", "keys", query, { body: JSON.stringify(asked) });
/** @param {string} name */
export const addKey = (name) => post({ name }).then(showKey).then(changed);

/** @type {[string, string][]} */
const LIFETIMES = [["", "Never"], ["30d", "In 30 days"], ["90d", "In 90 days"],
  ["365d", "In a year"]];

/** @param {string[] | null} names Null for a key of one's own. */
async function addKeyFor(names) {
  const made = await ask({ title: "Create an access key", verb: "Create",
    body: [names &&
      field("User", choice("name", names), "The key has the permissions of this user."),
      field("Expires", choice("expires", LIFETIMES))],
    act: ({ name, expires }) => post({ name, expires: expires || undefined }, names ? {} : OWN) });
  if (made) await showKey(made).then(changed);
}

/** @param {string} key @param {object} query */
async function rotate(key, query) {
  const made = await ask({ title: `Rotate ${key}`, verb: "Rotate",
    body: field("The old key expires", choice("old_for",
      [["7d", "In 7 days"], ["1d", "In a day"], ["0s", "Now"]]),
    "A new key with the same permissions takes its place."),
    act: ({ old_for }) => post({ rotate: key, old_for }, query) });
  if (made) await showKey(made).then(changed);
}

/**
 * @typedef {{ access_key: string, created_ms: number, state: string, key_policy: string,
 *   expires_ms: number, used_ms: number }} Key
 */

/** @param {Key} key */
const termsOf = ({ state, key_policy, expires_ms }) => [state === "disabled" && "Disabled",
  state === "unreadable" && "Secret cannot be decrypted",
  expires_ms > 0 && `${state === "expired" ? "Expired" : "Expires"} ${time(expires_ms)}`,
  key_policy && "Own policy"].filter(Boolean).join(", ") || "None";

const COLUMNS = [["Access key"], ["Restrictions"], ["Last used", "side"], ["Created", "side"],
  ["", "do"]];
/** @param {Key} key @param {object} query */
const cells = (key, query = {}) => [h("code", {}, key.access_key), termsOf(key),
  key.used_ms > 0 ? time(key.used_ms) : "Not recorded", time(key.created_ms),
  [(query === OWN || may("AdminKeyPut")) && small("Rotate", key.access_key, () => rotate(key.access_key, query)),
    (query === OWN || may("AdminKeyRemove")) && small("Delete", key.access_key, () => sure("Delete", key.access_key,
      "Requests and sessions that use this key stop working at once.",
      () => admin("DELETE", "keys", { access_key: key.access_key, ...query }), location.hash))]];

/** @param {Key[]} keys @param {object} [query] */
export const keyTable = (keys, query) =>
  table(query ? "Your access keys" : "Access keys", COLUMNS, keys.map((key) => cells(key, query)));

/** @param {Key[]} keys */
const ownKeys = (keys) => [
  hint("Your own keys have your permissions. They stop working when you lose access, or 30 days after ",
    "you last signed in through OpenID Connect."),
  para(button("Create a key for yourself", () => addKeyFor(null))),
  keys.length > 0 && keyTable(keys, OWN)];

export async function show(_, signal) {
  const own = await adminMaybe("OwnKeys", "keys", OWN, signal);
  if (own && !may("AdminKeys")) {
    return { title: "Access keys", content: [head("Access keys"), ownKeys(own.keys)] };
  }
  const [{ users }, { keys }] = await Promise.all([admin("GET", "users", {}, { signal }),
    admin("GET", "keys", { all: "" }, { signal })]);
  const names = users.map((u) => u.name).filter((name) => !nameOf(name).kind);
  // Namesakes need their full names, or somebody deletes the wrong one's key.
  const uses = new Map([["root", 1]]);
  for (const { name } of names.map(nameOf)) uses.set(name, (uses.get(name) ?? 0) + 1);
  const shown = (full) => uses.get(nameOf(full).name) > 1 ? full : nameOf(full).name;
  const rows = keys.map((key) => {
    const [code, ...rest] = cells(key);
    return { name: `${key.access_key} ${key.user}`, cells: [code, key.user === "/" ? "root"
      : key.user.startsWith("/person:") ? key.user
      : h("a", { href: pageOf("users", key.user) }, shown(key.user)), ...rest] };
  });

  return { title: "Access keys", content: [
    head("Access keys", may("AdminKeyPut") &&
      names.length > 0 && button("Create access key", () => addKeyFor(names), "primary")),
    hint("Programs and people sign their requests with access keys. Root's configured keys are ",
      "not listed here. Keys that encrypt objects are under ",
      h("a", { href: "#/encryption" }, "Encryption"), "."),
    rows.length > 0 ? filtered("Access keys", [COLUMNS[0], ["User"], ...COLUMNS.slice(1)], rows)
      : empty("No access keys yet", para(h("a", { href: "#/users" }, "Create a user"),
        " to get one.")),
    own && [h("h2", {}, "Your keys"), ownKeys(own.keys)],
  ] };
}
