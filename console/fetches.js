// Requests and triggers for kept recordings: how far they are, and what they brought.

import { admin, adminMaybe, may, who } from "./api.js";
import { aside, ask, badge, command, div, facts, h, hint, pageOf, para, small, table,
  told } from "./dom.js";
import { count, size, some, span, time } from "./format.js";
import { newest, PARTIAL } from "./listing.js";
import { periodText } from "./moments.js";
import { ROWS } from "./pages.js";

/** @typedef {import("./moments.js").Period} Period */

export const isOpen = (/** @type {any} */ { state }) => state === "waiting" || state === "delivering";

// A device's list has that device's part of each request; a group's has only sums.
export const partOf = (/** @type {any} */ f) => f.devices[0] ?? { ...f.totals, state: f.state };

/** @param {any} p a part */
function stateOf(p) {
  if (p.state === "waiting") return badge("warn", "no answer yet");
  if (p.state === "delivering") return badge("warn", "on its way");
  if (p.state !== "done") return badge(p.state === "failed" ? "bad" : "off", p.state);
  if (p.delivered_objects === 0 && !p.delivered?.length) return badge("off", "nothing there");
  if (p.lacks_init) return badge("bad", "not playable");
  return p.incomplete || p.missing?.length || p.gaps_under ? badge("warn", "done, with gaps")
    : badge("good", "done");
}

/** @param {any} p a part */
function progressOf(p) {
  const total = p.delivered_bytes + p.pending_bytes;
  return [isOpen(p) && total > 0
    ? [`${size(p.delivered_bytes)} of ${size(total)}`,
      h("progress", { max: total, value: p.delivered_bytes, "aria-label": "Delivered" })]
    : `${some(p.delivered_objects, "object")}, ${size(p.delivered_bytes)}`,
  [p.devices && `${count(p.done)} of ${some(p.devices, "device")} done`,
    p.skipped && `${count(p.skipped)} not asked: no keep rule, or not enrolled`,
    p.error, isOpen(p) && p.waiting_reason, p.gaps_under && `A part is not there below ${p.gaps_under}`,
    p.lacks_init && "Some clips have no initialization segment, because the device has changed hands. Restart its recorder",
    p.estimated && "A part of the delivered time is an estimate",
    p.uncertain_objects && `${some(p.uncertain_objects, "undated object")} may belong to it`,
  ].filter(Boolean).map((words) => h("div", {}, aside(words)))];
}

/** @param {string} title @param {Period[]} periods */
const listed = (title, periods) => periods.length > 0 &&
  [title, periods.map((period) => h("div", {}, periodText(period)))];

/** @param {any} p a device's part */
const outcome = (p) => facts([
  ["Device", [h("a", { href: pageOf("recordings", p.name) }, p.name), " ", stateOf(p)]],
  listed("Delivered", p.delivered), listed(isOpen(p) ? "On its way" : "Not delivered", p.pending),
  listed("No longer there, never recorded, or sent without a keep rule", p.missing), p.error && ["Error", p.error],
  listed("Delivered by an estimate, because the clips do not declare their times", p.estimated ?? []),
  p.gaps_under && ["Rules that lack a part", p.gaps_under],
  isOpen(p) && p.unprotected_bytes && ["May still be overwritten", size(p.unprotected_bytes)],
  p.unconfirmed_objects && ["Dated only by the device's clock", some(p.unconfirmed_objects, "object")],
]);

/** @param {any} f @param {string} name a device @param {AbortSignal} signal */
async function objectsOf(f, name, signal) {
  const settings = (await adminMaybe("AdminDevices", "devices", { name }))?.devices[0].settings;
  if (!settings || settings.names) return [];
  const { bucket, prefix } = settings;
  /** @type {(o: any) => Period} An unknown date gives NaN. */
  const recorded = (o) => o.meta["godwit-recorded"].split("/").map(Date.parse);
  const { objects, partial } = await newest({ bucket, prefix: prefix + f.prefix, signal }, ROWS,
    [`meta.godwit-device like "${name}"`, "meta.godwit-recorded",
      `meta.godwit-device-time >= ${new Date(f.since_ms).toJSON()}`],
    (o) => recorded(o)[0] <= f.until_ms && recorded(o)[1] >= f.since_ms);

  return [objects.length > 0 && table("Objects", [["Object"], ["Recorded", "side"], ["Size", "number"]],
    objects.sort((a, b) => recorded(a)[0] - recorded(b)[0]).map((o) => [
      h("a", { class: "main", href: pageOf("object", bucket, o.key) }, o.key.slice(prefix.length)),
      periodText(recorded(o)), size(o.size)])),
  partial && hint(PARTIAL), objects.length === ROWS && hint(`Only ${ROWS} objects are shown.`)];
}

/** @param {any} f @param {AbortSignal} signal */
async function details(f, signal) {
  const [own] = f.devices;
  const { devices, next } = own ? f : await admin("GET", "devices/fetches", { id: f.id }, { signal });
  const objects = div("stack tight");

  if (own?.delivered_objects > 0) {
    objectsOf(f, own.name, signal).then((nodes) => objects.append(...nodes.filter(Boolean)),
      (error) => objects.append(hint(`The objects cannot be listed. ${error.message}`)));
  }
  await ask({ title: `${f.trigger ? "Trigger" : "Request"} of ${time(f.created_ms)}`, wide: true,
    body: [devices.map(outcome), next && hint(`Only ${devices.length} devices are shown.`), objects,
      hint("This command lists all its objects. Sealed ones play through “godwit proxy”."),
      command(`godwit edge fetch --id ${f.id} --objects`)] });
}

/** @param {any} f */
const cancel = (f) => ask({ title: "Cancel this request?", verb: "Cancel the request", danger: true,
  body: para(f.group && `This applies to every device of the group ${f.group}. `,
    "What was delivered stays. New recordings may overwrite the rest."),
  act: () => admin("DELETE", "devices/fetches", { id: f.id }) });

/** @param {any} f */
const mayCancel = (f) => !f.trigger && isOpen(partOf(f)) && (may("AdminFetchCancel") ||
  (may("AdminFetch") && (!may("AdminFetches") || f.by.split("/").pop() === who().name)));

/**
 * @param {any[]} fetches
 * @param {{ reveal: (period: Period) => void, refresh: () => unknown, signal: AbortSignal }} page
 */
export const fetchTable = (fetches, { reveal, refresh, signal }) => table("Requests and triggers",
  [["Period"], ["By", "origin"], ["State"], ["Delivered", "origin"], ["", "do"]], fetches.map((f) => [
    [h("b", {}, f.until_ms ? periodText([f.since_ms, f.until_ms]) : "Unknown date"),
      h("div", {}, aside([f.until_ms && span((f.until_ms - f.since_ms) / 1000), f.prefix,
        f.urgent && "urgent", f.group && `group ${f.group}`].filter(Boolean).join(" · ")))],
    f.trigger ? h("span", { class: "key trigger" }, "Trigger", f.reason && `: ${f.reason}`) : f.by,
    stateOf(partOf(f)), progressOf(partOf(f)),
    [mayCancel(f) && small("Cancel", f.id, () => cancel(f).then(refresh).catch(told)),
      f.until_ms > 0 && small("Show", f.id, () => reveal([f.since_ms, f.until_ms])),
      small("Details", f.id, () => details(f, signal).catch(told))]]));
