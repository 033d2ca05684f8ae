// Groups of devices, and the terms on which a device or a group delivers.

import { admin, may, stored, vacant } from "./api.js";
import { bucketField } from "./bucket_fields.js";
import { gatherBelow, gatherField, policyCard } from "./device_policy.js";
import { ask, big, button, card, changed, check, choice, command, crumbs, div, empty, facts, field,
  h, head, pageOf, para, sure, warn } from "./dom.js";
import { count, size, time } from "./format.js";
import { filtered } from "./pages.js";
import { groupParcelCard } from "./parcels.js";
import { rolloutsCard } from "./rollouts.js";

export const tabs = (/** @type {string} */ here) =>
  h("nav", { class: "tabs", "aria-label": "Devices and groups" },
    [["Devices", "#/devices"], ["Groups", "#/device-groups"]].map(([name, href]) =>
      h("a", { href, "aria-current": name === here && "page" }, name)));

/** @returns {Promise<any[]>} */
export const allGroups = async () => (await admin("GET", "devices/groups")).groups;
const storedGroup = (/** @type {string} */ name) => stored("devices/groups", name, "groups");
const storedPolicy = async (/** @type {string} */ name) => (await storedGroup(name))?.policy;

export const keyList = (/** @type {string[]} */ keys) =>
  keys.map((key) => h("div", {}, h("code", {}, key)));

/** @param {string} below what the prefix means */
export const termFields = async (below) => [
  field("Name", { name: "name", required: true },
    "Use letters, digits, dots, hyphens and underscores."),
  await bucketField(),
  field("Prefix", { name: "prefix" }, `${below} Default: NAME/.`),
  field("Who can read the objects", choice("seal", [
    ["end-to-end", "Only the holders of the public keys below"],
    ["cluster", "Users with access to the bucket"]])),
  field("Public keys", h("textarea", { name: "recipients", rows: "2", class: "short" }),
    "One per line, as “godwit identity add” prints them (age1…). Add a spare key, because a " +
    "lost key loses its data. Leave it empty if users with access to the bucket can read the objects."),
  check("read", "A device may also read the objects below its prefix")];

/** @param {Record<string, string>} form */
export function termsOf({ name, bucket, prefix, seal, recipients, read }) {
  if (/AGE-SECRET-KEY/i.test(recipients)) {
    throw new Error("That is a private key, and it was not sent. Give the public key (age1…).");
  }
  return JSON.stringify({ name, bucket, seal, prefix: prefix || `${name}/`, read: Boolean(read),
    recipients: recipients.split(/\s+/).filter(Boolean) });
}

// As pattern_warnings_prefix() does for the command.
/** @param {string} prefix */
export const warnOfPattern = (prefix) => /\*|\/[#+]\//.test(`/${prefix}/`) && warn([
  "prefix is no pattern: #, + and * stand for themselves. For all that is below temp, write temp/",
], true);

const create = async () => ask({ title: "Create a group", verb: "Create",
  body: await termFields("Each device writes below PREFIX/DEVICE/."),
  act: async (form) => {
    await vacant(`The group ${form.name}`, storedGroup(form.name));
    await admin("POST", "devices/groups", {}, { body: termsOf(form) });
    warnOfPattern(form.prefix);
    location.hash = pageOf("device-groups", form.name);
  } });

/** @param {string} name */
async function code(name) {
  const made = await ask({ title: `Add devices to ${name}`, verb: "Create the code", body: [
    field("How many devices may use the code", { name: "limit", type: "number",
      min: 1, value: 1, required: true }, "The new code cancels the group's previous one."),
    field("Expires after", choice("expires_ms",
      [[36e5, "1 hour"], [864e5, "1 day"], [7 * 864e5, "7 days"]])), gatherField()],
  act: async ({ gather, ...form }) => {
    const answer = await admin("POST", "devices/groups/code", { name, ...form });
    await gatherBelow({ group: name }, gather.trim(), () => storedPolicy(name));
    return answer;
  } });
  if (made) await showCode(`devices in ${name}`, made, "each");
}

/** @param {string} whom @param {any} made @param {string} which */
export async function showCode(whom, made, which, uses = "") {
  await ask({ title: `Enrol ${whom}`, body: [
    para(`Run this on ${which} device. The code is shown only now, ${uses}and expires `,
      `${time(made.expires_ms)}.`),
    command(`godwit-edge enroll --gateway ${location.origin} --code ${made.code}`)] });
  changed();
}

/** @param {any} g @param {number} now @param {unknown[]} offers their cards */
const one = (g, now, offers) => ({ title: g.name, content: [
  crumbs(["Devices", "#/devices"], ["Groups", "#/device-groups"], [g.name]),
  head(g.name, g.devices > 0 &&
    h("a", { class: "button", href: pageOf("group-recordings", g.name) }, "Recordings"),
  button("Remove", () => sure("Remove", g.name,
    "Only a group without devices can be removed.",
    () => admin("DELETE", "devices/groups", { name: g.name }), "#/device-groups")),
  // The code of a group with sealed names carries a key, which the console never has.
  !g.defaults.names && button("Add devices", () => code(g.name), "primary")),
  div("tiles",
    card("Devices", big(count(g.devices)),
      facts([["Overdue", count(g.overdue)], g.changing_hands > 0 && ["Changing hands", count(g.changing_hands)],
        ["Not delivered yet", size(g.backlog_bytes)]], "counts"),
      h("a", { href: pageOf("device-search", `group:${g.name}`) }, "Show the devices")),
    card("New devices", facts([
      ["Write to", `${g.defaults.bucket}/${g.defaults.prefix}DEVICE/`],
      ["Encrypt for", g.defaults.seal === "cluster" ? "The cluster only"
        : keyList(g.defaults.recipients)],
      ["Enrolment code", g.code_uses > 0 && g.code_expires_ms > now
        ? `For ${count(g.code_uses)} more, until ${time(g.code_expires_ms)}` : "None"]]))),
  ...offers,
  policyCard({ group: g.name }, g.policy,
    "The policy applies to the group's devices that have none of their own. Its redaction applies to all of them.",
    () => storedPolicy(g.name))] });

/** @param {string[]} place @param {AbortSignal} signal */
export async function show([name], signal) {
  /** @type {{ groups: any[], now_ms: number }} */
  const { groups, now_ms: now } = await admin("GET", "devices/groups", {}, { signal });
  const chosen = groups.find((g) => g.name === name);

  if (chosen) {
    return one(chosen, now, await Promise.all([rolloutsCard(name, signal), groupParcelCard(name, signal)]));
  }
  if (name) throw new Error(`There is no group "${name}".`);
  return { title: "Groups of devices", content: [
    head("Devices", may("AdminDeviceGroupPut") && button("Create a group", create, "primary")),
    tabs("Groups"),
    groups.length > 0 ? filtered("Groups", [["Group"], ["Devices", "number"],
      ["Overdue", "number"], ["Changing hands", "number"], ["Backlog", "number"], ["Writes to", "long"]],
    groups.map((g) => ({ name: g.name, cells: [
      h("a", { class: "main", href: pageOf("device-groups", g.name) }, g.name), count(g.devices),
      count(g.overdue), count(g.changing_hands ?? 0), size(g.backlog_bytes),
      `${g.defaults.bucket}/${g.defaults.prefix}`] })))
      : empty("No groups yet", para("The devices of a group share their settings, ",
        "an enrolment code and a policy."))] };
}
