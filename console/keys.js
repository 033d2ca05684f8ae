// Access keys, with which users and programs sign their requests.

import { admin } from "./api.js";
import { ask, button, changed, choice, command, empty, field, filtered, h, head, hint, pageOf,
  small, sure, table } from "./dom.js";
import { time } from "./format.js";
import { isOfAccount } from "./policy.js";
import { nameOf } from "./users.js";

const AT_ONCE = 6; // users whose keys are requested together

export const showKey = (made) => ask({ title: `Access key for ${made.name}`, body: [
  h("p", {}, "Copy the secret key now. It is not shown again."),
  h("h3", {}, "Access key"), command(made.access_key),
  h("h3", {}, "Secret key"), command(made.secret_key)] });

/** @param {string} name */
const create = (name) => admin("POST", "keys", {}, { body: JSON.stringify({ name }) });
/** @param {string} name */
export const addKey = (name) => create(name).then(showKey).then(changed);

/** @param {string[]} names */
async function addKeyFor(names) {
  const made = await ask({ title: "Create an access key", verb: "Create",
    body: field("User", choice("name", names), "The key has the permissions of this user."),
    act: ({ name }) => create(name) });
  if (made) await showKey(made).then(changed);
}

const COLUMNS = [["Access key"], ["Created", "side"], ["", "do"]];
/** @param {{ access_key: string, created_ms: number }} key */
const cells = ({ access_key, created_ms }) => [h("code", {}, access_key), time(created_ms),
  small("Delete", access_key, () => sure("Delete", access_key,
    "Requests and sessions that use this key stop working at once.",
    () => admin("DELETE", "keys", { access_key })))];

/** @param {{ access_key: string, created_ms: number }[]} keys */
export const keyTable = (keys) => table("Access keys", COLUMNS, keys.map(cells));

export async function show(_, signal) {
  const names = (await admin("GET", "users", {}, { signal })).users.map((u) => u.name)
    .filter((name) => !nameOf(name).kind);
  const ours = names.filter((name) => !isOfAccount(name));
  const rowsOf = async (user) => (await admin("GET", "keys", { user }, { signal })).keys
    .map((key) => {
      const [code, ...rest] = cells(key);
      return { name: `${key.access_key} ${user}`,
        cells: [code, h("a", { href: pageOf("users", user) }, nameOf(user).name), ...rest] };
    });
  const rows = [];

  for (let i = 0; i < names.length; i += AT_ONCE) {
    rows.push(...(await Promise.all(names.slice(i, i + AT_ONCE).map(rowsOf))).flat());
  }
  return { title: "Access keys", content: [
    head("Access keys",
      ours.length > 0 && button("Create access key", () => addKeyFor(ours), "primary")),
    hint("Programs and people sign their requests with access keys. The keys of root are not ",
      "listed here. Keys that encrypt objects are under ",
      h("a", { href: "#/encryption" }, "Encryption"), "."),
    rows.length > 0 ? filtered("Access keys", [COLUMNS[0], ["User"], ...COLUMNS.slice(1)], rows)
      : empty("No access keys yet", h("p", {}, h("a", { href: "#/users" }, "Create a user"),
        " to get one.")),
  ] };
}
