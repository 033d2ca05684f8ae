// Parcels: the recipients, sources and files that `godwit edge send` gives to a group of devices.

import { adminMaybe } from "./api.js";
import { badge, card, facts, h, pageOf, table } from "./dom.js";
import { ago, size } from "./format.js";
import { adminAll, showMore } from "./pages.js";

/** @type {Record<string, string>} */
const LEVELS = { current: "good", downloading: "good", trial: "good", failed: "bad", unselected: "off" };

const ROUTE = "devices/groups/parcels";

/** @param {object} query @param {AbortSignal} signal */
const fetchParcel = (query, signal) =>
  adminMaybe("AdminDeviceParcels", ROUTE, query, signal);

const stateOf = (/** @type {any} */ d) => badge(LEVELS[d.state] ?? "warn",
  d.percent === undefined ? d.state : `${d.state} ${d.percent}%`);

const offerOf = (/** @type {any} */ parcel) => [
  ["Newest parcel", `${parcel.serial}, offered to ${parcel.share}% of the group`],
  parcel.halted_ms > 0 && ["Rollout", badge("bad", "halted")],
  parcel.error && ["Problem in the store", parcel.error]];

/**
 * The card for a device's page, or nothing if its group has no parcel.
 * @param {any} device @param {AbortSignal} signal
 */
export async function parcelCard(device, signal) {
  const name = device.settings.group;
  const answer = name && await fetchParcel({ name, device: device.name }, signal);
  const d = answer?.devices?.[0];

  return d && card("Parcel", facts([
    ["State", stateOf(d)], d.reason && ["Reason", d.reason], ...offerOf(answer.parcel),
    ["Accepted by the device", String(d.serial || "None")],
    ["Files on the device", d.files_serial ? `Those of parcel ${d.files_serial}` : "None"]]));
}

/**
 * The card for a group's page, or nothing if it has no parcel.
 * @param {string} name @param {AbortSignal} signal @param {number} most devices to show
 * @param {() => void} more shows more of them
 */
export async function groupParcelCard(name, signal, most, more) {
  const { parcel } = await fetchParcel({ name, max: 0 }, signal) ?? {};
  if (!parcel) return null;
  /** @type {{ devices: any[], now_ms: number }} */
  const { devices, now_ms: now } = await adminAll(ROUTE, "devices", "name", { name }, signal);
  const body = devices.length > 0 && h("div", {}, table("Which device has what",
    [["Device"], ["State"], ["Parcel"], ["Files"], ["Last seen", "when"], ["Reason", "long"]],
    devices.slice(0, most).map((d) => [h("a", { href: pageOf("devices", d.name), class: "main" }, d.name),
      stateOf(d), String(d.serial || "–"), String(d.files_serial || "–"), ago(d.seen_ms, now),
      d.reason])), showMore(most, devices.length, more));

  return card("Parcel", facts([...offerOf(parcel),
    ...parcel.recipients.map((/** @type {string} */ key) => ["Recipient", h("code", {}, key)]),
    ...parcel.files.map((/** @type {any} */ f) => ["File", `${f.path} (${size(f.size)})`]),
    parcel.sources && ["Sources", h("pre", {}, parcel.sources.trim() || "The devices' own")]]), body);
}
