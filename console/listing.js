// Lists the objects of a bucket, page by page.

import { all, pathOf, s3, send, text } from "./api.js";

/**
 * @typedef {{ key: string, size: number, modified: string }} Entry
 * @typedef {{ folders: string[], objects: Entry[], next?: string }} Page
 * @typedef {{ bucket: string, prefix: string, deleted?: boolean, signal?: AbortSignal }} Place
 */

export const PAGE = 200;
const SCAN = 1000; // the most that S3 lists at once
const SCANS_MAX = 20; // pages that a search reads before the user has to ask for more

/**
 * One page of the objects, or of the deleted objects, below a prefix.
 * @param {Place} place @param {string} [after] @param {boolean} [deep] into subfolders, too
 * @returns {Promise<Page>}
 */
export async function list({ bucket, prefix, deleted, signal }, after, deep) {
  const [marker, version] = deleted && after ? JSON.parse(after) : [];
  const answer = await s3("GET", bucket, undefined, { signal, query: {
    delimiter: deep ? undefined : "/", "encoding-type": "url", "max-keys": deep ? SCAN : PAGE,
    prefix, ...(deleted ? { versions: "", "key-marker": marker, "version-id-marker": version }
      : { "list-type": 2, "continuation-token": after }) } });
  const name = (/** @type {Element | null} */ node, /** @type {string} */ field) =>
    decodeURIComponent(text(node, field));

  return {
    folders: all(answer, "CommonPrefixes").map((node) => name(node, "Prefix")),
    objects: (deleted ? all(answer, "DeleteMarker")
      .filter((node) => text(node, "IsLatest") === "true") : all(answer, "Contents"))
      .map((node) => ({ key: name(node, "Key"), size: Number(text(node, "Size")),
        modified: text(node, "LastModified") })),
    next: text(answer, "IsTruncated") !== "true" ? undefined
      : deleted ? JSON.stringify([name(answer, "NextKeyMarker"),
        text(answer, "NextVersionIdMarker") || undefined])
        : text(answer, "NextContinuationToken"),
  };
}

/**
 * Every page below a prefix, subfolders included.
 * @param {Place} place
 */
export async function* pages(place) {
  let after;
  do {
    const page = /** @type {Page} */ (await list(place, after, true));
    yield page.objects;
    after = page.next;
  } while (after);
}

/**
 * Reads pages until there are enough matches, because a page may have none.
 * @param {(after?: string) => Promise<Page>} read @param {string} [after]
 */
async function gather(read, after) {
  /** @type {Page} */
  const found = { folders: [], objects: [], next: after };
  for (let i = 0; i === 0 || (found.next && i < SCANS_MAX && found.objects.length < PAGE); i++) {
    const page = await read(found.next);
    found.objects.push(...page.objects);
    found.next = page.next;
  }
  return found;
}

/** @type {Record<string, (place: Place, words: string, after?: string) => Promise<Page>>} */
export const SEARCHES = {
  contains: (place, words, after) => gather(async (next) => {
    const page = await list(place, next, true);
    return { ...page, objects: page.objects.filter((o) =>
      o.key.slice(place.prefix.length).toLowerCase().includes(words.toLowerCase())) };
  }, after),
  prefix: (place, words, after) => list({ ...place, prefix: place.prefix + words }, after),
  // See "Finding objects" in docs/S3.md.
  expression: ({ bucket, prefix, signal }, query, after) => gather(async (next) =>
    (await send("GET", pathOf(bucket), { signal, query: {
      query, prefix, "max-keys": PAGE, "continuation-token": next } })).json(), after),
};
