// Parcels: the recipients and files that `godwit edge send` gives to a group of devices.

import { adminMaybe } from "./api.js";
import { badge, card, facts, h, hint, pageOf, table } from "./dom.js";
import { ago, count, size } from "./format.js";

/** @type {Record<string, string>} */
const LEVELS = { current: "good", downloading: "good", failed: "bad", unselected: "off" };

const PAGE = 1000; // devices in one answer

/** @param {object} query @param {AbortSignal} signal */
const fetchParcel = (query, signal) =>
  adminMaybe("AdminDeviceParcels", "devices/groups/parcels", query, signal);

const stateOf = (/** @type {any} */ d) => badge(LEVELS[d.state] ?? "warn",
  d.percent === undefined ? d.state : `${d.state} ${d.percent}%`);

const offerOf = (/** @type {any} */ parcel) => [
  ["Newest parcel", `${parcel.serial}, offered to ${parcel.share}% of the group`],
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
 * @param {string} name @param {AbortSignal} signal
 */
export async function groupParcelCard(name, signal) {
  /** @type {{ parcel?: any, devices: any[], now_ms: number }} */
  const { parcel, devices, now_ms: now } = await fetchParcel({ name, max: PAGE }, signal) ?? {};

  return parcel && card("Parcel", facts([...offerOf(parcel),
    ...parcel.recipients.map((/** @type {string} */ key) => ["Recipient", h("code", {}, key)]),
    ...parcel.files.map((/** @type {any} */ f) => ["File", `${f.path} (${size(f.size)})`])]),
  devices.length > 0 && table("Which device has what",
    [["Device"], ["State"], ["Parcel"], ["Files"], ["Last seen", "when"], ["Reason", "long"]],
    devices.map((d) => [h("a", { href: pageOf("devices", d.name), class: "main" }, d.name),
      stateOf(d), String(d.serial || "–"), String(d.files_serial || "–"), ago(d.seen_ms, now),
      d.reason])),
  devices.length === PAGE && hint(`These are the first ${count(PAGE)} devices. `,
    h("code", {}, `godwit edge send --group ${name}`), " lists all."));
}
