// Undoing a deletion: what a dialog says of that beforehand, and bringing the objects back.

import { deleteObjects, isReachable, linkKeepsMarkers, may, pathOf, s3, versioningOf } from "./api.js";
import { h } from "./dom.js";
import { some } from "./format.js";
import { deletedObjects } from "./listing.js";

const NAMES_SHOWN = 8;

/** @type {Record<string, [string, string]>} A style and a sentence for each state of versioning. */
const OUTCOMES = {
  "": ["wrong", "This cannot be undone, because the bucket has no versioning."],
  Enabled: ["", "This can be undone: the bucket keeps old versions, which you can restore " +
    "until a rule deletes them."],
  Suspended: ["wrong", "Versioning is suspended. This cannot be undone, except for objects " +
    "that were uploaded while it was enabled."],
};

/**
 * Says whether the loss of current objects can be undone. The first sentence holds for any
 * bucket, and stays if the user may not read this one's versioning.
 * @param {string} bucket
 */
export function undoNote(bucket) {
  const note = h("span", { role: "status" }, "This can be undone only if the bucket has versioning.");
  versioningOf(bucket).then((state) => {
    [note.className, note.textContent] = OUTCOMES[state];
  }, () => {});
  return note;
}

/** @param {string[]} names */
export const firstNames = (names) =>
  h("ul", { class: "names" }, names.slice(0, NAMES_SHOWN).map((name) => h("li", {}, name)),
    names.length > NAMES_SHOWN && h("li", {}, `and ${names.length - NAMES_SHOWN} more`));

// ---- restoring, by removing delete markers or by storing copies ----

/** @typedef {import("./listing.js").Deleted} Deleted */

export const mayRemoveMarkers = () => may("s3:DeleteObjectVersion");
export const mayCopyVersions = () => may("s3:PutObject") && may("s3:GetObjectVersion");
export const mayUndelete = () => mayRemoveMarkers() || mayCopyVersions();
// A copy also reaches a remote that keeps its marker.
export const restoresByCopy = () => !mayRemoveMarkers() || linkKeepsMarkers() && mayCopyVersions();

/**
 * Stores a copy of a version as the current object.
 * @param {string} bucket @param {string} key @param {string} id @param {object} [headers]
 */
export async function copyVersion(bucket, key, id, headers) {
  if (!isReachable(key)) throw new Error(`${key}: a browser cannot request this name`);
  await s3("PUT", bucket, key, { headers: { ...headers,
    "x-amz-copy-source": `${pathOf(bucket, key)}?versionId=${encodeURIComponent(id)}` } });
}

/**
 * What such a copy may destroy, or "": without versioning, it takes the place of the version "null".
 * @param {string} bucket
 */
export async function riskOfCopy(bucket) {
  const state = await versioningOf(bucket).catch(() => "");
  return state === "Enabled" ? "" : `${state ? "Versioning is suspended, so" : "If versioning is suspended,"
  } this destroys any version that was written without versioning, even the current one.`;
}

/** @param {string} bucket @param {Deleted[]} objects */
export const removeMarkers = (bucket, objects) =>
  deleteObjects(bucket, objects.flatMap(({ key, markers }) => markers.map((id) => [key, id])));

/**
 * The copy replaces no object that is back already.
 * @param {string} bucket @param {Deleted} o
 * @returns {Promise<boolean>} false if this object allows no copy, and its markers were removed instead
 */
async function copyBack(bucket, o) {
  try {
    await copyVersion(bucket, o.key, o.version, { "if-none-match": "*" });
  } catch (error) {
    const { status } = /** @type {{ status?: number }} */ (error);
    if (status === 412) return true;
    if (!linkKeepsMarkers() || isReachable(o.key) && status !== 400 && status !== 403) throw error;
    await removeMarkers(bucket, [o]);
    return false;
  }
  return true;
}

/**
 * The right to remove markers may hold for other folders only. A copy that can destroy nothing then does instead.
 * @param {string} bucket @param {Deleted[]} objects @param {AbortSignal} signal
 * @returns {Promise<number>} how many of them stay deleted at a remote
 */
async function bringBack(bucket, objects, signal) {
  if (!restoresByCopy()) {
    const refusal = await removeMarkers(bucket, objects).then(() => null, (error) => error);
    if (!refusal) return linkKeepsMarkers() ? objects.length : 0;
    if (refusal.code !== "AccessDenied" || !mayCopyVersions() || await riskOfCopy(bucket)) throw refusal;
  }
  let onlyHere = 0;
  for (const o of objects) {
    signal.throwIfAborted();
    if (!await copyBack(bucket, o)) onlyHere++;
  }
  return onlyHere;
}

/**
 * Restores the deleted objects in the folders, and those with the keys.
 * @param {string} bucket @param {string[]} folders @param {string[]} keys
 * @param {(restored: number) => void} tell @param {AbortSignal} signal
 * @returns {Promise<string>} the result in words
 */
export async function undeleteAll(bucket, folders, keys, tell, signal) {
  let restored = 0, gone = 0, onlyHere = 0, older = 0;
  for (const [i, prefix] of [...folders, ...keys].entries()) {
    for await (const page of deletedObjects({ bucket, prefix, signal }, i >= folders.length)) {
      const objects = page.filter((o) => o.version);
      signal.throwIfAborted();
      onlyHere += await bringBack(bucket, objects, signal);
      // The marker "null" has taken the place of any version "null".
      older += objects.filter((o) => o.markers.includes("null")).length;
      gone += page.length - objects.length;
      tell(restored += objects.length);
    }
  }
  return [`Restored ${some(restored, "object")}.`,
    gone > 0 && `Of ${some(gone, "other")}, no version is left.`,
    older > 0 && `${some(older, "object was", "objects were")} deleted while versioning was suspended, ` +
      "and may be back in an older version.",
    onlyHere > 0 && `${some(onlyHere, "object")} could not be copied, and ${
      onlyHere === 1 ? "stays" : "stay"} deleted at the remote.`].filter(Boolean).join(" ");
}
