// Rollouts: how far the policy, the parcel and the updates of a group of devices have got.

import { admin, adminMaybe, may } from "./api.js";
import { ask, badge, card, changed, field, h, notice, pageOf, small, table, told } from "./dom.js";
import { count, time } from "./format.js";

/** @type {Record<string, string>} */
const LEVELS = { done: "good", running: "good", halted: "bad" };
/** @type {Record<string, string>} The operation that offers each kind. */
const OFFERS = { policy: "AdminDevicePolicy", parcel: "AdminDeviceParcelPut", update: "AdminDeviceUpdatePut" };

const titleOf = (/** @type {any} */ r) => ({ policy: "Policy", parcel: `Parcel ${r.serial}`,
  update: `Update ${r.version} for ${r.arch}` })[/** @type {"policy"} */ (r.kind)];

/** @param {string} name the group's @param {any} r @param {Record<string, string>} step */
function offer(name, r, step) {
  if (r.kind === "policy") {
    return admin("POST", "devices/policy", { group: name, ...step }, { body: '{"merge":{}}' });
  }
  return r.kind === "parcel" ? admin("POST", "devices/groups/parcels", { name, ...step })
    : admin("POST", "devices/groups/updates", { name, bucket: r.bucket, key: r.key, ...step });
}

/** @param {string} name @param {any} r */
async function changeShare(name, r) {
  const percent = { type: "number", min: 0, max: 100, required: true };
  if (await ask({ title: `${titleOf(r)}: change the share`, verb: "Offer", body: [
    field("Percent of the devices", { name: "share", value: r.share, ...percent },
      "The same share resumes a rollout that has halted, and 0 withdraws the offer."),
    field("Percent that may fail or fall silent", { name: "tolerate", value: r.tolerate, ...percent })],
  act: (step) => offer(name, r, step) })) changed();
}

const halt = (/** @type {any} */ r) => r.state === "halted" && notice({ level: "bad",
  title: `${titleOf(r)}: the rollout halted ${time(r.halted_ms)}.`,
  advice: `More than ${r.tolerate}% of the devices that it had reached failed or fell silent. ` +
    "It reaches no further device until you resume it." });

/**
 * The card for a group's page, or nothing if the group has no rollout.
 * @param {string} name @param {AbortSignal} signal
 */
export async function rolloutsCard(name, signal) {
  /** @type {{ rollouts?: any[] }} */
  const { rollouts = [] } =
    await adminMaybe("AdminDeviceRollouts", "devices/groups/rollouts", { name }, signal) ?? {};
  const problems = rollouts.flatMap((r) => r.problems.map((/** @type {any} */ d) => [
    h("a", { href: pageOf("devices", d.name), class: "main" }, d.name), titleOf(r),
    badge(d.state === "failed" ? "bad" : "warn", d.state), d.reason]));

  return rollouts.length > 0 && card("Rollouts", rollouts.map(halt),
    table("Rollouts", [["Rollout"], ["State"], ["Share", "number"], ["Current", "number"],
      ["Trying", "number"], ["Waiting", "number"], ["Failed", "number"], ["Silent", "number"],
      ["Unable", "number"], ["", "do"]],
    rollouts.map((r) => [titleOf(r), badge(LEVELS[r.state], r.state), `${r.share}%`,
      `${count(r.current)} of ${count(r.selected)}`, count(r.trial + r.downloading + r.paused),
      count(r.waiting + r.held), count(r.failed), count(r.silent), count(r.unable),
      may(OFFERS[r.kind]) && small("Change the share", `of ${titleOf(r)}`, () => changeShare(name, r).catch(told))])),
    problems.length > 0 && table("Devices with problems",
      [["Device"], ["Rollout"], ["State"], ["Reason", "long"]], problems));
}
