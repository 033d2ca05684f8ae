// Groups of users. The policy of a group applies to each of its members.

import { admin } from "./api.js";
import { ask, button, card, changed, choice, crumbs, field, h, head, hint, pageOf, row, small,
  sure, table, told } from "./dom.js";
import { time } from "./format.js";
import { identityPolicy, isOfAccount, managedPolicies } from "./policy.js";
import { nameOf } from "./users.js";

export async function add() {
  const made = await ask({ title: "Create a group", verb: "Create",
    body: field("Name", h("input", { name: "name", required: true, maxlength: 64,
      autocomplete: "off" })),
    act: ({ name }) => admin("POST", "groups", { name }).then(() => name) });
  if (made) location.hash = pageOf("groups", made);
}

const remove = (name) => sure("Delete", nameOf(name).name,
  "Its members stay, but they lose the permissions of the group.",
  () => admin("DELETE", "groups", { name }), "#/users");

function members({ name, members: inside }, users) {
  const fixed = isOfAccount(name);
  const others = users.filter((u) => !isOfAccount(u.name) && !inside.includes(u.name));
  const join = ({ user }) => admin("POST", "groups/members", { name, user }).then(changed);

  return card("Members", inside.length > 0 ? table("Members", [["User"], ["", "do"]],
    inside.map((user) => [
      h("a", { href: pageOf("users", user), class: "main" }, nameOf(user).name),
      !fixed && small("Remove", user, () => admin("DELETE", "groups/members",
        { name, user }).then(changed, told))]))
    : hint("No members yet."), !fixed && others.length > 0 &&
    row(choice("user", others.map((u) => u.name), "", "User"), "Add member", join));
}

export async function show([full], signal) {
  const [{ groups }, { users }] = await Promise.all([
    admin("GET", "groups", {}, { signal }), admin("GET", "users", {}, { signal })]);
  const g = groups.find((x) => x.name === full);
  const { name, source } = nameOf(full ?? "");
  if (!g) throw new Error(`There is no group ${name}`);

  return { title: name, content: [
    crumbs(["Users and groups", "#/users"], [name]),
    head(name, button("Delete group", () => remove(full))),
    hint(`Created ${time(g.created_ms)} (${source}).`),
    members(g, users),
    isOfAccount(full) ? managedPolicies(g.policy)
      : identityPolicy(g.policy, "Members get these permissions in addition to their own policy.",
        (body) => admin("POST", "groups", { name, update: "" }, { body })),
  ] };
}
