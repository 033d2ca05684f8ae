// The machines that ask for the name of a known device, as a reflashed one does.

import { admin, may } from "./api.js";
import { card, h, para, small, sure, table } from "./dom.js";
import { time } from "./format.js";

/**
 * @typedef {{ fingerprint: string, address?: string, code_group?: string, since_ms: number,
 *   contested: boolean }} Machine
 * @typedef {{ name: string, waiting?: Machine[] }} Device
 */

export const isWaiting = (/** @type {Device} */ d) => d.waiting?.some((m) => !m.contested);

/** @param {Device} d @param {Machine} machine */
export const approveButton = ({ name }, { fingerprint, address, contested, code_group: group }) =>
  !contested && group && may("AdminDeviceApprove") && small("Approve", `${fingerprint} as ${name}`,
    () => sure("Approve", name, `The machine with the fingerprint ${fingerprint}, which asks from ` +
      `${address || "an unknown address"}, gets this device's name, settings and rights. ` +
      "The device's former key is refused from now on.",
    () => admin("POST", "devices/approve", { name, fingerprint })));

/** @param {Device} d */
export const waitingCard = (d) => d.waiting?.length ? card("Machines that ask for this name",
  para("Approve a machine only if you expect it, for example because you have reflashed the device. ",
    "Its log shows its fingerprint. If you do not expect it, replace the group's enrolment code."),
  table("Machines that wait", [["Fingerprint"], ["Address"], ["Code of"], ["Since", "when"], ["", "long"]],
    d.waiting.map((m) => [h("code", {}, m.fingerprint), m.address ?? "–", m.code_group ?? "Another group",
      time(m.since_ms),
      m.contested ? "The device has reported since, so this is another machine." : approveButton(d, m)]))) : null;
