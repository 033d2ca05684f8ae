// The choice between the two modes of a retention, with what each means.

import { choice, facts, field } from "./dom.js";

/**
 * @param {string} name @param {string | null} now
 * @param {boolean} [ofRule] for a data policy, which has them in lower case and needs none
 */
export const modeField = (name, now, ofRule = false) => [
  field("Retention mode", choice(name, [...ofRule ? [["", "Not set, which means governance"]] : [],
    ...["Governance", "Compliance"].map((mode) =>
      [ofRule ? mode.toLowerCase() : mode.toUpperCase(), mode])], now)),
  facts([["Governance", "Protects against mistakes. Root, and users with the permission " +
    "s3:BypassGovernanceRetention, can still delete a version or shorten its retention."],
  ["Compliance", "Nobody can delete a version or shorten its retention, not even root. Erasures " +
    "wait for it, too. This cannot be undone, so check the period first."]], "explained")];
