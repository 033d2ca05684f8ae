// Users, groups and accounts in one list.

import { admin, adminMaybe, may } from "./api.js";
import { bucketsField, validatePrefix } from "./bucket_fields.js";
import { ask, button, choice, crumbs, empty, field, h, head, hint, icon, pageOf, panel, para, small,
  sure, told } from "./dom.js";
import { some, time } from "./format.js";
import * as groups from "./groups.js";
import { addKey, keyTable, showKey } from "./keys.js";
import { filtered } from "./pages.js";
import { allowing, identityPolicy, isOfAccount, LEVELS, otherPolicies, policyOf,
  summary } from "./policy.js";

const OWN = "create buckets and use the buckets that they own";
/** @type {Record<string, string>} */
const TYPES = { user: "User", role: "Role", tenant: "Tenant" };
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
  return { name, kind, account: account === "" ? "root" : account };
}

export const nameField = () =>
  field("Name", { name: "name", required: true, maxlength: 64, autocomplete: "off" });

/**
 * The server would only warn of a namesake, when it is too late.
 * @param {Record<string, string | undefined>} asked
 */
async function create(asked) {
  const { users = [] } = await adminMaybe("AdminUsers", "users", {}) ?? {};
  if (["root", ...users.map((u) => u.name.replace(/^\//, ""))].includes(asked.name)) {
    throw new Error(`A user or account is already called ${asked.name}.`);
  }
  return admin("POST", "users", { unique: "" }, { body: JSON.stringify(asked) });
}

async function welcome(made) {
  if (!made) return;
  await showKey(made);
  location.hash = pageOf("users", made.name);
}

const addTenant = () => ask({ title: "Create a tenant", verb: "Create",
  body: [hint("A tenant has its own buckets and users, and cannot see yours."), nameField()],
  act: ({ name }) => create({ name, kind: "tenant" }) }).then(welcome);

/** @param {Record<string, string>} form */
function firstPolicy({ may: level, buckets, prefix }) {
  if (level === "") return undefined;
  if (ROLES[level]) return policyOf([{ Effect: "Allow", Action: ROLES[level], Resource: "*" }]);
  validatePrefix(prefix);
  return allowing({ level, buckets, prefix });
}

async function add() {
  const buckets = await bucketsField();
  buckets.append(field("Prefix", { name: "prefix" }, "Optional: only names that start with it, such as reports/."));
  const level = choice("may", [["", "None yet"], ...Object.keys(LEVELS),
    ...Object.keys(ROLES)]);
  const update = () => {
    buckets.disabled = buckets.hidden = !LEVELS[level.value];
  };
  level.addEventListener("change", update);
  update();
  await ask({
    title: "Create a user", verb: "Create",
    body: [nameField(), field("Permissions", level, "You can change them later."), buckets],
    act: (form) => create({ name: form.name, account: "root", policy: firstPolicy(form) }),
  }).then(welcome);
}

/** @param {{ name: string, members: string[] }[]} all @param {string} user */
const groupsOf = (all, user) => all.filter((g) => g.members.includes(user)).map((g, i) =>
  [i > 0 && ", ", h("a", { href: pageOf("groups", g.name) }, nameOf(g.name).name)]);

const typeOf = ({ kind, state }, other = "Colleague") =>
  `${TYPES[kind] ?? other}${state === "disabled" ? " (disabled)" : ""}`;

/**
 * The permissions of somebody who has no policy.
 * @param {string} user @param {{ name: string, policy: string, members: string[] }[]} all
 */
function withoutPolicy(user, all) {
  if (all.some((g) => g.members.includes(user) && summary(g, "") !== "")) {
    return "Only those of groups";
  }
  return isOfAccount(user) ? "None" : "Own buckets";
}

/** @param {AbortSignal} signal */
async function load(signal) {
  const [{ users }, more] = await Promise.all([
    admin("GET", "users", {}, { signal }), adminMaybe("AdminGroups", "groups", {}, signal)]);
  // Managed policies and identity providers are kept in the same table.
  return { users: users.filter((u) => !["policy", "provider"].includes(nameOf(u.name).kind)),
    groups: more?.groups ?? [] };
}

function permissions(user) {
  const update = (change) => admin("POST", "users", { update: "" },
    { body: JSON.stringify({ name: user.name, ...change }) });
  const save = (policy) => update({ policy });

  if (user.kind === "role") return otherPolicies(user);
  if (!isOfAccount(user.name)) {
    return identityPolicy("users", user, `Accounts without a policy can ${OWN}. A policy ${
      user.kind === "tenant" ? "only restricts a tenant" : "replaces this default"}.`, save, OWN);
  }
  return [identityPolicy("users", user, "A user may do only what a policy allows.", save),
    otherPolicies(user, (arn, name) => may("AdminUserPut") && small("Detach", name, () => sure("Detach", name,
      "The policy no longer applies to this user.", () => update({ detach: arn }))))];
}

async function one(full, signal) {
  const [all, keys] = await Promise.all([load(signal),
    adminMaybe("AdminKeys", "keys", { user: full }, signal)]);
  const user = all.users.find((u) => u.name === full);
  const { name, kind, account } = nameOf(full);
  const member = groupsOf(all.groups, full);
  if (!user) throw new Error(`There is no user ${name}`);

  return { title: name, content: [
    crumbs(["Users and groups", "#/users"], [name]),
    head(name, may("AdminUserRemove") && button(`Delete ${user.kind === "tenant" ? "tenant" : kind ?? "user"}`, () => sure("Delete", name,
      "Its access keys and sessions stop working at once.",
      () => admin("DELETE", "users", { name: full }), "#/users"))),
    hint(`Created ${time(user.created_ms)}`, account ? ` in the account ${account}.` : ".",
      member.length > 0 && [" Member of ", member, "."]),
    keys && !kind && panel("Access keys", may("AdminKeyPut") &&
      button("Create access key", () => addKey(full).catch(told), "small"),
      keys.keys.length > 0 ? keyTable(keys.keys) : hint(`${name} has no key and cannot sign in.`)),
    permissions(user),
  ] };
}

export async function show([name], signal) {
  if (name) return one(name, signal);
  const all = await load(signal);
  const row = (page, x, type, related, none) => {
    const { name, account } = nameOf(x.name);
    return { name, cells: [h("a", { href: pageOf(page, x.name), class: "main" }, icon(page), name),
      type, summary(x, none), related, account ?? ""] };
  };
  const rows = [
    ...all.users.map((u) => row("users", u, typeOf(u), groupsOf(all.groups, u.name),
      withoutPolicy(u.name, all.groups))),
    ...all.groups.map((g) => row("groups", g, typeOf(g, "Group"),
      some(g.members.length, "member"), "None")),
  ].sort((a, b) => a.name.localeCompare(b.name));

  return { title: "Users and groups", content: [
    head("Users and groups", may("AdminUserPut") && button("Create tenant", addTenant),
      may("AdminGroupPut") && button("Create group", groups.add),
      may("AdminUserPut") && button("Create user", add, "primary")),
    rows.length > 0
      ? filtered("Users and groups", [["Name"], ["Type"], ["Permissions", "long"], ["Membership"],
        ["Account", "side"]], rows)
      : empty("No users besides root", para(
        "Create a user for each program and person, with only the permissions that they need.")),
  ] };
}
