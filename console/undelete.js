// Brings deleted objects back, by removing the delete markers above their newest versions.

import { deleteObjects, isReachable, may, pathOf, s3, versioningOf } from "./api.js";
import { deletedObjects } from "./listing.js";

/** @typedef {import("./listing.js").Deleted} Deleted */

export const mayRemoveMarkers = () => may("s3:DeleteObjectVersion");
export const mayCopyVersions = () => may("s3:PutObject") && may("s3:GetObjectVersion");
export const mayUndelete = () => mayRemoveMarkers() || mayCopyVersions();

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
 * Restores the deleted objects in the folders, and those with the keys. A user who may not remove
 * markers stores copies instead, which replace no object that was uploaded meanwhile.
 * @param {string} bucket @param {string[]} folders @param {string[]} keys
 * @param {(restored: number) => void} tell @param {AbortSignal} signal
 * @returns {Promise<{ restored: number, gone: number }>} of the `gone`, only markers are left
 */
export async function undeleteAll(bucket, folders, keys, tell, signal) {
  const done = { restored: 0, gone: 0 };
  for (const [i, prefix] of [...folders, ...keys].entries()) {
    for await (const page of deletedObjects({ bucket, prefix, signal }, i >= folders.length)) {
      const objects = page.filter((o) => o.version);
      signal.throwIfAborted();
      if (mayRemoveMarkers()) await removeMarkers(bucket, objects);
      for (const o of mayRemoveMarkers() ? [] : objects) {
        signal.throwIfAborted();
        await copyVersion(bucket, o.key, o.version, { "if-none-match": "*" });
      }
      done.gone += page.length - objects.length;
      tell(done.restored += objects.length);
    }
  }
  return done;
}
