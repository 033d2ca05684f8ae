// Users and groups in one list, whether the admin API or the IAM API created them.

import { admin, adminMaybe } from "./api.js";
import { bucketsField, namesIn } from "./bucket_fields.js";
import { ask, button, choice, crumbs, empty, field, filtered, h, head, hint, icon,
  pageOf, panel, sure, told } from "./dom.js";
import { some, time } from "./format.js";
import * as groups from "./groups.js";
import { addKey, keyTable, showKey } from "./keys.js";
import { identityPolicy, isOfAccount, LEVELS, managedPolicies, policyOf, statements,
  summary } from "./policy.js";

const OWN = "create buckets and use the buckets that they own";
/** @type {Record<string, string[]>} Choices that concern no particular bucket. */
const ROLES = {
  "See the state of the cluster": ["godwit:Status", "godwit:AdminDevices", "godwit:AdminExplain"],
  "Do everything (administrator)": ["*"],
};

/**
 * Splits a name of the catalogue: NAME, ACCOUNT/NAME or ACCOUNT/KIND:NAME.
 * @param {string} full
 */
export function nameOf(full) {
  const [, account, kind, name] = /^(?:(.*?)\/)?(?:(role|policy|provider):)?(.*)$/.exec(full);
  return { name, kind, source: account === undefined ? "Console or CLI"
    : `IAM API, account ${account || "root"}` };
}

async function add() {
  const buckets = await bucketsField();
  const may = choice("may", [["", "Create and use their own buckets"], ...Object.keys(LEVELS),
    ...Object.keys(ROLES)]);
  const update = () => {
    buckets.disabled = buckets.hidden = !LEVELS[may.value];
  };
  may.addEventListener("change", update);
  update();
  const made = await ask({
    title: "Create a user", verb: "Create",
    body: [
      field("Name", h("input", { name: "name", required: true, maxlength: 64,
        autocomplete: "off" })),
      field("Permissions", may, "You can change them later."), buckets],
    act: (form) => admin("POST", "users", {}, { body: JSON.stringify({ name: form.name,
      policy: form.may === "" ? undefined : policyOf(LEVELS[form.may]
        ? statements(form.may, namesIn(form.buckets))
        : [{ Effect: "Allow", Action: ROLES[form.may], Resource: "*" }]) }) }),
  });
  if (!made) return;
  await showKey(made);
  location.hash = pageOf("users", made.name);
}

/** @param {{ name: string, members: string[] }[]} all @param {string} user */
const groupsOf = (all, user) => all.filter((g) => g.members.includes(user)).map((g, i) =>
  [i > 0 && ", ", h("a", { href: pageOf("groups", g.name) }, nameOf(g.name).name)]);

/** @param {AbortSignal} signal */
async function load(signal) {
  const [{ users }, more] = await Promise.all([
    admin("GET", "users", {}, { signal }), adminMaybe("AdminGroups", "groups", {}, signal)]);
  // Managed policies and identity providers are kept in the same table.
  return { users: users.filter((u) => !["policy", "provider"].includes(nameOf(u.name).kind)),
    groups: more?.groups ?? [] };
}

async function one(full, signal) {
  const [all, keys] = await Promise.all([load(signal),
    adminMaybe("AdminKeys", "keys", { user: full }, signal)]);
  const user = all.users.find((u) => u.name === full);
  const { name, kind, source } = nameOf(full);
  const member = groupsOf(all.groups, full);
  if (!user) throw new Error(`There is no user ${name}`);

  return { title: name, content: [
    crumbs(["Users and groups", "#/users"], [name]),
    head(name, button(`Delete ${kind ?? "user"}`, () => sure("Delete", name,
      "Its access keys and sessions stop working at once.",
      () => admin("DELETE", "users", { name: full }), "#/users"))),
    hint(`Created ${time(user.created_ms)} (${source}).`,
      member.length > 0 && [" Member of ", member, "."]),
    keys && !kind && panel("Access keys",
      button("Create access key", () => addKey(full).catch(told), "small"),
      keys.keys.length > 0 ? keyTable(keys.keys) : hint(`${name} has no key and cannot sign in.`)),
    isOfAccount(full) ? managedPolicies(user.policy) : identityPolicy(user.policy,
      `A user without a policy can ${OWN}. A policy replaces this default.`,
      (policy) => admin("POST", "users", { update: "" },
        { body: JSON.stringify({ name: full, policy }) }), OWN),
  ] };
}

export async function show([name], signal) {
  if (name) return one(name, signal);
  const all = await load(signal);
  const row = (page, x, type, related, none) => {
    const { name, kind, source } = nameOf(x.name);
    return { name, cells: [h("a", { href: pageOf(page, x.name), class: "main" }, icon(page), name),
      kind ? "Role" : type, summary(x.policy, none), related, source] };
  };
  const rows = [
    ...all.users.map((u) => row("users", u, "User", groupsOf(all.groups, u.name), "Own buckets")),
    ...all.groups.map((g) => row("groups", g, "Group", some(g.members.length, "member"), "None")),
  ].sort((a, b) => a.name.localeCompare(b.name));

  return { title: "Users and groups", content: [
    head("Users and groups", button("Create group", groups.add),
      button("Create user", add, "primary")),
    rows.length > 0
      ? filtered("Users and groups", [["Name"], ["Type"], ["Permissions", "long"], ["Membership"],
        ["Created with", "side"]], rows)
      : empty("No users besides root", h("p", {},
        "Create a user for each program and person, with only the permissions that they need.")),
  ] };
}
