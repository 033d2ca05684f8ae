// Groups of devices, and the terms on which a device or a group delivers.

import { admin, may, separateS3Address, stored, vacant } from "./api.js";
import { bucketField, validatePrefix } from "./bucket_fields.js";
import { gatherBelow, gatherField, policyCard } from "./device_policy.js";
import { ask, big, button, card, changed, check, choice, command, crumbs, div, drawnFrom, empty,
  facts, field, h, head, hint, live, pageOf, para, redraw, sure, told, warn } from "./dom.js";
import { count, size, time } from "./format.js";
import { filtered, ROWS } from "./pages.js";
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

/**
 * Who can read what a device delivers.
 * @param {string | undefined} seal @param {string[]} keys
 */
export const readers = (seal, keys) => seal === "cluster"
  ? "The cluster, and all users with access to the bucket"
  : ["Only the holders of these keys, and not the cluster:", keyList(keys)];

export const writeOnly = (/** @type {{ write_only?: boolean }} */ terms) =>
  ["Write-only", terms.write_only ? "Yes: it cannot delete objects" : "No: it can delete objects"];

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
  validatePrefix(prefix);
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
  const address = separateS3Address();
  await ask({ title: `Enrol ${whom}`, body: [
    para(`Run this on ${which} device. The code is shown only now, ${uses}and expires `,
      `${time(made.expires_ms)}.`),
    command(`godwit-edge enroll --gateway ${address ?? location.origin} --code ${made.code}`),
    address && hint("If devices reach the store at another address, put that after --gateway.")] });
  changed();
}

/** @param {any} g @param {number} now @param {unknown[]} offers their cards */
const one = (g, now, offers) => drawnFrom([g.policy, g.defaults],
  crumbs(["Devices", "#/devices"], ["Groups", "#/device-groups"], [g.name]),
  head(g.name, g.devices > 0 &&
    h("a", { class: "button", href: pageOf("group-recordings", g.name) }, "Recordings"),
  may("AdminDeviceGroupRemove") && button("Remove", () => sure("Remove", g.name,
    "Only a group without devices can be removed.",
    () => admin("DELETE", "devices/groups", { name: g.name }), "#/device-groups")),
  // The code of a group with sealed names carries a key, which the console never has.
  !g.defaults.names && may("AdminDeviceGroupCode") && button("Add devices", () => code(g.name), "primary")),
  div("tiles",
    card("Devices", big(count(g.devices)),
      facts([["Overdue", count(g.overdue)], g.changing_hands > 0 && ["Changing hands", count(g.changing_hands)],
        ["Not delivered at their last reports", size(g.backlog_bytes)]], "counts"),
      h("a", { href: pageOf("device-search", `group:${g.name}`) }, "Show the devices")),
    card("New devices", facts([
      ["Write to", `${g.defaults.bucket}/${g.defaults.prefix}DEVICE/`],
      ["Who can read", readers(g.defaults.seal, g.defaults.recipients)], writeOnly(g.defaults),
      ["Enrolment code", g.code_uses > 0 && g.code_expires_ms > now
        ? `For ${count(g.code_uses)} more, until ${time(g.code_expires_ms)}` : "None"]]))),
  ...offers,
  policyCard({ group: g.name }, g.policy,
    "The policy applies to the group's devices that have none of their own. Its redaction applies to all of them.",
    () => storedPolicy(g.name)));

/** @param {AbortSignal} signal @returns {Promise<{ groups: any[], now_ms: number }>} */
const read = (signal) => admin("GET", "devices/groups", {}, { signal });

/** @param {string} name @param {AbortSignal} signal */
async function showOne(name, signal) {
  const body = div("stack");
  let most = ROWS;

  async function look() {
    const { groups, now_ms: now } = await read(signal);
    const chosen = groups.find((g) => g.name === name);
    if (!chosen) throw new Error(`There is no group "${name}".`);
    redraw(body, [one(chosen, now, await Promise.all([rolloutsCard(name, signal),
      groupParcelCard(name, signal, most, () => { most *= 2; look().catch(told); })]))]);
    return chosen.devices;
  }

  await live(look, signal);
  return { title: name, content: body };
}

/** @param {AbortSignal} signal */
async function showAll(signal) {
  const list = filtered("Groups", [["Group"], ["Devices", "number"], ["Overdue", "number"],
    ["Changing hands", "number"], ["Reported backlog", "number"], ["Writes to", "long"]], []);
  const none = empty("No groups yet", para("The devices of a group share their settings, ",
    "an enrolment code and a policy."));

  await live(async () => {
    const { groups } = await read(signal);
    list.show(groups.map((g) => ({ name: g.name, cells: [
      h("a", { class: "main", href: pageOf("device-groups", g.name) }, g.name), count(g.devices),
      count(g.overdue), count(g.changing_hands ?? 0), size(g.backlog_bytes),
      `${g.defaults.bucket}/${g.defaults.prefix}`] })));
    none.hidden = groups.length > 0;
    list.forEach((part) => { part.hidden = !none.hidden; });
  }, signal);
  return { title: "Groups of devices", content: [
    head("Devices", may("AdminDeviceGroupPut") && button("Create a group", create, "primary")),
    tabs("Groups"), list, none] };
}

/** @param {string[]} place @param {AbortSignal} signal */
export const show = ([name], signal) => name ? showOne(name, signal) : showAll(signal);
