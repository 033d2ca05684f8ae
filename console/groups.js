// Groups of users. The policy of a group applies to each of its members.

import { admin, may } from "./api.js";
import { ask, button, card, caution, changed, choice, crumbs, h, head, hint, pageOf, row, small,
  sure, table, told } from "./dom.js";
import { time } from "./format.js";
import { identityPolicy, otherPolicies } from "./policy.js";
import { nameField, nameOf } from "./users.js";

export async function add() {
  const made = await ask({ title: "Create a group", verb: "Create",
    body: nameField(),
    act: async ({ name }) =>
      ({ ...await admin("POST", "groups", { name: `/${name}` }), name: `/${name}` }) });
  if (!made) return;
  if (made.name_warning) {
    await ask({ title: "The name has two meanings",
      body: caution(`Note that ${made.name_warning}.`) });
  }
  location.hash = pageOf("groups", made.name);
}

const remove = async (name) => sure("Delete", nameOf(name).name,
  "Its members stay, but they lose the permissions of the group.",
  () => admin("DELETE", "groups", { name }), "#/users",
  (await admin("GET", "groups", { name, removal: "" })).notices);

function members({ name, members: inside }, users) {
  const others = users.filter((u) => nameOf(u.name).account === nameOf(name).account &&
    !nameOf(u.name).kind && !inside.includes(u.name));
  const join = ({ user }) => admin("POST", "groups/members", { name, user }).then(changed);

  return card("Members", inside.length > 0 ? table("Members", [["User"], ["", "do"]],
    inside.map((user) => [
      h("a", { href: pageOf("users", user), class: "main" }, nameOf(user).name),
      may("AdminGroupLeave") && small("Remove", nameOf(user).name, () => admin("DELETE", "groups/members",
        { name, user }).then(changed, told))]))
    : hint("No members yet."), others.length > 0 && may("AdminGroupJoin") &&
    row(choice("user", others.map((u) => [u.name, nameOf(u.name).name]), "", "User"),
      "Add member", join));
}

export async function show([full], signal) {
  const [{ groups }, { users }] = await Promise.all([
    admin("GET", "groups", {}, { signal }), admin("GET", "users", {}, { signal })]);
  const g = groups.find((x) => x.name === full);
  const { name, account } = nameOf(full ?? "");
  if (!g) throw new Error(`There is no group ${name}`);

  return { title: name, content: [
    crumbs(["Users and groups", "#/users"], [name]),
    head(name, may("AdminGroupRemove") && button("Delete group", () => remove(full).catch(told))),
    hint(`Created ${time(g.created_ms)}`,
      account ? ` in the account ${account}.` : ". Its members are accounts."),
    g.state === "disabled" && caution("This group is disabled. Unless an import did that, its members may do nothing."),
    members(g, users),
    identityPolicy("groups", g, "Members get these permissions in addition to their own.",
      (body) => admin("POST", "groups", { name: full, update: "" }, { body })),
    otherPolicies(g),
  ] };
}
