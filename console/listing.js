// Lists the objects of a bucket, page by page.

import { all, listedName, pathOf, s3, send, text } from "./api.js";
import { count } from "./format.js";

/**
 * @typedef {{ key: string, size: number, modified: string }} Entry
 * @typedef {Entry & { meta: any }} Found
 * @typedef {{ folders: string[], objects: Entry[], next?: string, note?: string,
 *   notices?: string[], unsearched?: string[] }} Page
 * @typedef {Entry & { id: string, isMarker: boolean, isLatest: boolean }} Version
 * @typedef {{ entries: Version[], next?: string[] }} Versions
 * @typedef {{ key: string, markers: string[], version: string }} Deleted The ids of the markers
 *   above the newest version, and that of this version, or "" if none is left.
 * @typedef {{ bucket: string, prefix: string, deleted?: boolean, most?: number,
 *   signal?: AbortSignal }} Place
 */

export const PAGE = 200;
const SCAN = 1000; // the most that S3 lists at once
const TOP_VERSIONS = 20; // nearly always enough to get below the markers of one key
const LAST_CHARACTER = "\u{10ffff}";
const SCANS_MAX = 20; // pages that a search reads before the user has to ask for more
const REQUESTS_MAX = 100; // for one age; each examines up to 10,000 objects, and returns SCAN
const AGES = ["1h", "1d", "30d", ""];
export const PARTIAL = "There are too many objects to search them all, so newer ones may exist.";

/**
 * One page of versions and delete markers, the newest of each key first.
 * @param {Place} place @param {string[]} after a key, and perhaps one of its versions
 * @returns {Promise<Versions>}
 */
async function versions({ bucket, prefix, most = SCAN, signal }, [key, version]) {
  const answer = await s3("GET", bucket, undefined, { signal, query: { versions: "", prefix,
    "encoding-type": "url", "max-keys": most, "key-marker": key, "version-id-marker": version || undefined } });

  return {
    entries: [...answer.children].filter((node) => ["Version", "DeleteMarker"].includes(node.localName))
      .map((node) => ({ key: listedName(node, "Key"), size: Number(text(node, "Size")),
        modified: text(node, "LastModified"), id: text(node, "VersionId"),
        isMarker: node.localName === "DeleteMarker", isLatest: text(node, "IsLatest") === "true" })),
    next: text(answer, "IsTruncated") !== "true" ? undefined
      : [listedName(answer, "NextKeyMarker"), text(answer, "NextVersionIdMarker")],
  };
}

/**
 * Every deleted object below a prefix, page by page. The caller may restore those that it has got.
 * @param {Place} place @param {boolean} isKey only the object whose key is the prefix
 * @returns {AsyncGenerator<Deleted[]>}
 */
export async function* deletedObjects(place, isKey) {
  /** @type {Deleted[]} */
  const found = [];
  /** @type {string[] | undefined} */
  let after = [];
  while (after) {
    /** @type {Versions} */
    const page = await versions({ ...place, most: isKey ? TOP_VERSIONS : SCAN }, after);
    for (const { key, id, isMarker, isLatest } of page.entries) {
      if (isMarker && isLatest && (!isKey || key === place.prefix)) found.push({ key, markers: [], version: "" });
      const last = found.at(-1);
      if (last?.key !== key || last.version) continue;
      if (isMarker) last.markers.push(id);
      else last.version = id;
    }
    // The markers of the page's last key may go on in the next page.
    const isOpen = page.next && found.at(-1)?.key === page.next[0] && !found.at(-1)?.version;
    yield found.splice(0, found.length - (isOpen ? 1 : 0));
    after = isKey && !isOpen ? undefined : page.next;
  }
}

/**
 * S3 cannot list only the folders that have deleted objects, so this reads into all. It skips the
 * rest of a folder that has one, or that has filled a whole page. That one is called unsearched.
 * @param {Place} place @param {string} [after] @param {boolean} [deep]
 * @returns {Promise<Page>}
 */
async function listDeleted(place, after = "[]", deep = false) {
  const { entries, next } = await versions({ ...place, most: SCAN }, JSON.parse(after));
  const folderOf = (/** @type {string} */ key) =>
    deep ? "" : key.slice(0, key.indexOf("/", place.prefix.length) + 1);
  const deleted = entries.filter((v) => v.isMarker && v.isLatest);
  const folders = new Set(deleted.map((v) => folderOf(v.key)).filter(Boolean));
  const last = next ? folderOf(next[0]) : "";
  const unsearched = last && !folders.has(last) && entries[0].key.startsWith(last) ? [last] : [];

  if (unsearched.length > 0) folders.add(last);
  const skips = folders.has(last) && !next?.[0].startsWith(last + LAST_CHARACTER);
  return { folders: [...folders], unsearched, objects: deleted.filter((v) => !folderOf(v.key)),
    next: next && JSON.stringify(skips ? [last + LAST_CHARACTER] : next) };
}

/**
 * One page of the objects, or of the deleted objects, below a prefix.
 * @param {Place} place @param {string} [after] @param {boolean} [deep] into subfolders, too
 * @returns {Promise<Page>}
 */
export async function list(place, after, deep) {
  if (place.deleted) return deep ? listDeleted(place, after, true) : gather((next) => listDeleted(place, next), after);
  const { bucket, prefix, most = PAGE, signal } = place;
  const answer = await s3("GET", bucket, undefined, { signal, query: {
    delimiter: deep ? undefined : "/", "encoding-type": "url", "max-keys": deep ? SCAN : most,
    prefix, "list-type": 2, "continuation-token": after } });

  return {
    folders: all(answer, "CommonPrefixes").map((node) => listedName(node, "Prefix")),
    objects: all(answer, "Contents").map((node) => ({ key: listedName(node, "Key"),
      size: Number(text(node, "Size")), modified: text(node, "LastModified") })),
    next: text(answer, "IsTruncated") === "true" ? text(answer, "NextContinuationToken") : undefined,
  };
}

/**
 * Is there an object with this key? It would be the first that begins with the key.
 * @param {string} bucket @param {string} key @param {AbortSignal} signal
 */
export const exists = async (bucket, key, signal) =>
  (await list({ bucket, prefix: key, most: 1, signal })).objects[0]?.key === key;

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
async function gather(read, after, enough = PAGE) {
  /** @type {Page} */
  const found = { folders: [], objects: [], unsearched: [], next: after };
  const size = () => found.folders.length + found.objects.length;
  for (let i = 0; i === 0 || (found.next && i < SCANS_MAX && size() < enough); i++) {
    const page = await read(found.next);
    found.folders.push(...page.folders ?? []); // an expression finds no folders
    found.objects.push(...page.objects);
    found.unsearched?.push(...page.unsearched ?? []);
    found.next = page.next;
    found.note ??= page.notices && `Warning: ${page.notices}.`;
  }
  return found;
}

/** @param {Place} place @param {Entry} o @param {string} words */
const contains = (place, o, words) =>
  o.key.slice(place.prefix.length).toLowerCase().includes(words.toLowerCase());

/** @type {Record<string, (place: Place, words: string, after?: string) => Promise<Page>>} */
export const SEARCHES = {
  contains: (place, words, after) => gather(async (next) => {
    const page = await list(place, next, true);
    return { ...page, objects: page.objects.filter((o) => contains(place, o, words)) };
  }, after),
  prefix: (place, words, after) => list({ ...place, prefix: place.prefix + words }, after),
  // See "Finding objects" in docs/reference/S3.md.
  expression: ({ bucket, prefix, signal }, query, after) => gather(async (next) =>
    (await send("GET", pathOf(bucket), { signal, query: {
      query, prefix, "max-keys": PAGE, "continuation-token": next } })).json(), after),
};

/** @type {Record<string, (a: Entry, b: Entry) => number>} */
const COMPARE = {
  name: () => 0, // as they were listed
  size: (a, b) => a.size - b.size,
  modified: (a, b) => Date.parse(a.modified) - Date.parse(b.modified),
};

/**
 * S3 lists by name only, so this reads a whole listing and sorts it. Folders come first.
 * @param {Place} place @param {(place: Place, after?: string) => Promise<Page>} read
 * @param {string} column a key of COMPARE @param {boolean} descending
 * @returns {Promise<(after?: string) => Page>} gives the sorted pages
 */
export async function sorted(place, read, column, descending) {
  const whole = await gather((next) => read({ ...place, most: SCAN }, next), undefined, Infinity);
  const { folders, objects } = whole;
  const total = folders.length + objects.length;

  objects.sort(COMPARE[column]);
  if (descending) objects.reverse();
  if (descending && column === "name") folders.reverse();
  return (after = "0") => {
    const [from, to] = [Number(after), Number(after) + PAGE];
    return { folders: folders.slice(from, to),
      objects: objects.slice(Math.max(from - folders.length, 0), Math.max(to - folders.length, 0)),
      next: to < total ? String(to) : undefined,
      note: whole.next && `Only the first ${count(total)} names are sorted; there may be more.` };
  };
}

/**
 * The catalogue is ordered by name, so this searches ever longer periods until one has enough.
 * @param {Place} place @param {number} most @param {string[]} conditions expressions, or ""
 * @param {(o: Entry) => boolean} [wanted]
 */
export async function newest({ bucket, prefix, signal }, most, conditions, wanted = () => true) {
  /** @type {Found[]} */
  let objects = [];
  let next;
  for (const age of AGES) {
    const query = [age && `age < ${age}`, ...conditions].filter(Boolean)
      .map((part) => `(${part})`).join(" and ") || "size >= 0";
    objects = [];
    next = undefined;
    for (let i = 0; i === 0 || (next && i < REQUESTS_MAX); i++) {
      /** @type {any} */
      const page = await (await send("GET", pathOf(bucket), { signal,
        query: { query, prefix, "continuation-token": next } })).json();
      objects = [...page.objects.filter(wanted).reverse(), ...objects]
        .sort((a, b) => Date.parse(b.modified) - Date.parse(a.modified)).slice(0, most);
      next = page.next;
    }
    if (objects.length === most || (next && objects.length > 0)) break;
  }
  return { objects, partial: Boolean(next) };
}

/**
 * The newest objects below a prefix that a search finds, subfolders included.
 * @param {Place} place @param {string} kind a key of SEARCHES @param {string} words
 * @returns {Promise<Page>}
 */
export async function newestPage(place, kind, words) {
  const { objects, partial } = await newest(
    { ...place, prefix: place.prefix + (kind === "prefix" ? words : "") }, PAGE,
    [kind === "expression" ? words : ""],
    (o) => o.key !== place.prefix && (kind !== "contains" || contains(place, o, words)));
  return { folders: [], objects, note: partial ? PARTIAL : objects.length === PAGE
    ? `Only the ${PAGE} newest objects of this folder and its subfolders are shown.` : "" };
}
