// Downloads several objects and folders as one ZIP archive.

import { isReachable, pathOf, send } from "./api.js";
import { ask, command, h, para, say, transfer } from "./dom.js";
import { count, quoted, size, some } from "./format.js";
import { pages } from "./listing.js";
import { Zip, ZIP_BYTES_MAX, ZIP_FILES_MAX } from "./zip.js";

/** @typedef {import("./listing.js").Entry} Entry */

const KEEP_MS = 60000; // the browser starts to save the archive in this time

/** @param {Entry[]} objects */
const bytesOf = (objects) => objects.reduce((sum, o) => sum + o.size, 0);
/** @param {Entry[]} objects */
const isTooMuch = (objects) => objects.length > ZIP_FILES_MAX || bytesOf(objects) > ZIP_BYTES_MAX;

/**
 * Adds what is in the folders, and stops as soon as that is too much for an archive.
 * @param {string} bucket @param {string[]} folders @param {Entry[]} chosen
 * @param {AbortSignal} signal
 */
async function expand(bucket, folders, chosen, signal) {
  const objects = new Map(chosen.map((o) => [o.key, o]));
  for (const prefix of folders) {
    for await (const page of pages({ bucket, prefix, signal })) {
      page.forEach((o) => objects.set(o.key, o));
      if (isTooMuch([...objects.values()])) return [...objects.values()];
    }
  }
  return [...objects.values()];
}

/** @param {string} bucket @param {string} key @param {AbortSignal} signal */
async function read(bucket, key, signal) {
  try {
    if (!isReachable(key)) throw new Error("a browser cannot request this name");
    // Otherwise the browser would unpack an object that is stored with gzip.
    const query = { "response-content-encoding": "identity" };
    return await (await send("GET", pathOf(bucket, key), { query, signal })).blob();
  } catch (error) {
    throw new Error(`${key}: ${/** @type {Error} */ (error).message}`);
  }
}

/** @param {Blob} archive @param {string} name */
function save(archive, name) {
  const href = URL.createObjectURL(archive);
  h("a", { href, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(href), KEEP_MS);
}

/**
 * Names in the archive are relative to `prefix`. If any object fails, nothing is saved.
 * @param {string} bucket @param {string} prefix @param {string[]} folders
 * @param {Entry[]} chosen
 */
export async function downloadArchive(bucket, prefix, folders, chosen) {
  const only = folders.length === 1 && chosen.length === 0 ? folders[0] : prefix;
  const name = `${only.split("/").filter(Boolean).pop() ?? bucket}.zip`;
  const job = transfer(`Creating ${name}`);
  try {
    const objects = await expand(bucket, folders, chosen, job.signal);
    if (isTooMuch(objects)) {
      ask({ title: "This is too much for one archive", body: [
        para(`An archive can hold ${count(ZIP_FILES_MAX)} files and ${
          size(ZIP_BYTES_MAX)}. Select less, or use the command line:`),
        command(`godwit cp -r ${quoted(`s3://${bucket}/${only}`)} .`)] });
      return;
    }
    const [zip, total] = [new Zip(), bytesOf(objects)];
    for (const [i, o] of objects.entries()) {
      job.progress(zip.length / (total || 1), `${i} of ${some(objects.length, "file")}`);
      await zip.add(o.key.slice(prefix.length), await read(bucket, o.key, job.signal),
        new Date(o.modified));
    }
    save(zip.finish(), name);
    say(`Created ${name} with ${some(objects.length, "file")}.`);
  } catch (error) {
    if (!job.signal.aborted) {
      say(`No archive was created. ${/** @type {Error} */ (error).message}`, "bad");
    }
  } finally {
    job.end();
  }
}
