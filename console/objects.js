// The objects of a bucket, or its deleted objects, folder by folder.

import { deleteObjects, isReachable, may, s3 } from "./api.js";
import { downloadArchive } from "./archive.js";
import { tabs } from "./buckets.js";
import { ask, button, caution, changed, choice, crumbs, div, empty, field, h, hint, icon, pageOf,
  para, say, table, told } from "./dom.js";
import { size, some, time } from "./format.js";
import { list, newestPage, pages, SEARCHES, sorted } from "./listing.js";
import { firstNames, mayRemoveMarkers, mayUndelete, restoresByCopy, riskOfCopy, undeleteAll,
  undoNote } from "./undo.js";
import { agreed, dropped, upload } from "./upload.js";

/** @typedef {import("./listing.js").Place} Place @typedef {import("./listing.js").Page} Page */

const TYPING_MS = 200; // a search waits this long for the next letter
const BY_NAME = "name ascending"; // as S3 lists
const ORDERS = [[BY_NAME, "By name"], ["name descending", "By name, reversed"],
  ["size descending", "Largest first"], ["size ascending", "Smallest first"],
  ["modified ascending", "By date"], ["modified descending", "By date, reversed"]];

// A listing has no content types, so the end of the name chooses the icon.
const TYPES = Object.entries({
  image: /\.(png|jpe?g|gif|webp|avif|svg|bmp|tiff?|heic|ico)$/i,
  video: /\.(mp4|m4v|mov|mkv|webm|avi|mpe?g)$/i,
  audio: /\.(mp3|m4a|wav|flac|ogg|opus|aac)$/i,
  archive: /\.(zip|tar|t?gz|bz2|xz|zst|7z|rar|deb|rpm|iso)$/i,
  table: /\.([ct]sv|parquet|avro|orc|xlsx?|ods|sqlite|db)$/i,
  code: /\.(jsonl?|ya?ml|toml|xml|html?|css|js|py|sh|sql|[ch]|go|rs|java)$/i,
  text: /\.(txt|md|log|pdf|docx?|odt|rtf)$/i,
});
const typeOf = (key) => TYPES.find(([, ending]) => ending.test(key))?.[0] ?? "file";

// The path from the bucket down to the prefix, each part a link.
export function path(bucket, prefix, last) {
  const parts = prefix.split("/").slice(0, -1);

  return crumbs(["Buckets", "#/buckets"], [bucket, pageOf("objects", bucket)],
    ...parts.map((part, i) => [part || "(no name)",
      pageOf("objects", bucket, parts.slice(0, i + 1).join("/") + "/")]),
    ...(last ? [[last]] : []));
}

// ---- actions ----

/** @param {Place} place @param {[string, File][]} files each with its path */
async function store(place, files) {
  const { bucket, prefix } = place, here = location.hash;
  const stored = await upload(bucket, prefix, await agreed(bucket, prefix, files),
    (failed) => store(place, failed));
  if (stored > 0 && location.hash === here) changed();
}

/** @param {Place} place */
const newFolder = ({ bucket, prefix }) => ask({ title: "Create a folder", verb: "Create",
  body: field("Name", { name: "name", required: true, maxlength: 255 },
    "S3 stores a folder as an empty object whose name ends with a slash."),
  act: async ({ name }) => {
    const folder = name.trim().replace(/^\/+|\/+$/g, "");
    if (folder === "" || !isReachable(folder)) {
      throw new Error("The name must not be empty, “.” or “..”.");
    }
    await s3("PUT", bucket, `${prefix}${folder}/`, { body: "" });
    location.hash = pageOf("objects", bucket, `${prefix}${folder}/`);
  } });

/**
 * @param {string} bucket
 * @param {string[]} folders
 * @param {string[]} keys
 * @param {(deleted: number) => void} tell
 * @param {AbortSignal} signal
 */
async function deleteAll(bucket, folders, keys, tell, signal) {
  let deleted = 0;
  const remove = async (/** @type {string[]} */ batch) => {
    signal.throwIfAborted();
    if (batch.length > 0) await deleteObjects(bucket, batch.map((key) => [key]));
    tell(deleted += batch.length);
  };
  for (const prefix of folders) {
    for await (const page of pages({ bucket, prefix })) await remove(page.map((o) => o.key));
  }
  await remove(keys);
}

/**
 * Asks before it deletes or restores a selection. Cancel also stops work that has begun.
 * @param {"Delete" | "Restore"} verb @param {string[]} folders @param {string[]} keys
 * @param {unknown[]} body
 * @param {(what: string, tell: (done: number) => void, signal: AbortSignal) => Promise<string>} work
 *   returns what to say at its end
 */
async function inBulk(verb, folders, keys, body, work) {
  const what = [folders.length > 0 && some(folders.length, "folder"),
    keys.length > 0 && some(keys.length, "object")].filter(Boolean).join(" and ");
  const progress = h("p", { class: "hint", role: "status" });
  const stop = new AbortController();
  const past = `${verb.toLowerCase()}d`;
  let running;

  const done = await ask({ title: `${verb} ${what}?`, verb, danger: verb === "Delete",
    body: [body, firstNames([...folders, ...keys]), progress],
    act: () => running = work(what, (n) => {
      progress.textContent = `${some(n, "object")} ${past} so far.`;
    }, stop.signal) });
  stop.abort();
  if (!running) return;
  await running.catch(() => {}); // the dialog has shown the error
  say(done ?? `This was stopped. Some objects may have been ${past}.`);
  changed();
}

/** @param {string} bucket @param {string[]} folders @param {string[]} keys */
const remove = (bucket, folders, keys) => inBulk("Delete", folders, keys,
  [folders.length > 0 && caution("Everything in a folder is deleted, too."), para(undoNote(bucket))],
  (what, ...more) => deleteAll(bucket, folders, keys, ...more).then(() => `Deleted ${what}.`));

/** @param {string} bucket @param {string[]} folders @param {string[]} keys */
const restore = async (bucket, folders, keys) => inBulk("Restore", folders, keys,
  [folders.length > 0 && caution("Every deleted object in a folder comes back, whenever it was deleted."),
    para("Each object comes back in the newest version that is left of it."),
    restoresByCopy() && para(mayRemoveMarkers() ? "The bucket's remote would keep its delete markers"
      : "You may not remove delete markers", `, so a copy of each object is stored. ${await riskOfCopy(bucket)}`)],
  (_, ...more) => undeleteAll(bucket, folders, keys, ...more));

// ---- parts of the page ----

/**
 * A column whose title sets the @order. That list stays, because a phone shows no titles.
 * @param {HTMLSelectElement} order @param {string} title @param {string} [kind]
 */
function sortable(order, title, kind) {
  const column = title.toLowerCase();
  const [by, way] = order.value.split(" ");
  const direction = by === column && way;

  return [title, kind, { direction, turn: () => {
    order.value = `${column} ${direction === "ascending" ? "descending" : "ascending"}`;
    order.dispatchEvent(new Event("change"));
  } }];
}

/**
 * The table of one listing, with a bar of actions for the rows that are selected.
 * @param {Place} place @param {Page} page
 * @param {Set<unknown>} selected outlives the table when more rows are loaded
 * @param {HTMLSelectElement} order
 */
function listing({ bucket, prefix, deleted }, { folders, objects, unsearched }, selected, order) {
  const box = (row) => h("input", { type: "checkbox", checked: selected.has(row),
    "aria-label": `Select ${row.key ?? row}`, onchange: update });
  const boxes = new Map([...folders, ...objects].map((row) => [row, box(row)]));
  const chosen = (rows) => rows.filter((row) => boxes.get(row).checked);
  const every = h("input", { type: "checkbox", "aria-label": "Select all", onchange: () => {
    boxes.forEach((one) => { one.checked = every.checked; });
    update();
  } });
  const label = h("span", {});
  // A search finds a folder together with what is in it, which must not be treated twice.
  const loose = (inside) => chosen(objects).map((o) => o.key)
    .filter((key) => !inside.some((folder) => key.startsWith(folder)));
  const bulk = (label, run) =>
    button(label, () => run(bucket, chosen(folders), loose(chosen(folders))), "small");
  const actions = (deleted ? [mayUndelete() && bulk("Restore", restore)] : [
    may("s3:GetObject") && button("Download as ZIP", () => downloadArchive(bucket, prefix,
      chosen(folders), chosen(objects)), "small"),
    may("s3:DeleteObject") && bulk("Delete", remove)]).filter(Boolean);
  const picked = (cell) => actions.length > 0 ? [cell] : [];
  const link = (href, kind, key) => h("a", { class: "main", href }, icon(kind),
    key.slice(prefix.length) || "(the folder itself)");

  function update() {
    boxes.forEach((one, row) => selected[one.checked ? "add" : "delete"](row));
    const count = selected.size;
    every.checked = count === boxes.size;
    every.indeterminate = count > 0 && !every.checked;
    label.textContent = count > 0 ? `${count} selected` : "Select all";
    actions.forEach((action) => { action.disabled = count === 0; });
  }
  update();
  return [...picked(div("selection", h("label", { class: "check" }, every, label), actions)),
    table("Objects", [...picked(["Select", "pick"]), ...deleted ? [["Name"], ["Deleted", "side"]]
      : [sortable(order, "Name"), sortable(order, "Size", "number"), sortable(order, "Modified", "side")]], [
      ...folders.map((folder) => [...picked(boxes.get(folder)),
        link(pageOf(deleted ? "deleted" : "objects", bucket, folder), "folder", folder),
        ...deleted ? [unsearched.includes(folder) && "Open it to search it"] : ["", ""]]),
      ...objects.map((o) => [...picked(boxes.get(o)), link(pageOf("object", bucket, o.key), typeOf(o.key), o.key),
        ...deleted ? [] : [size(o.size)], time(o.modified)])])];
}

/** @param {Place} place */
function uploadButtons(place) {
  const picker = (label, more) => {
    const input = h("input", { type: "file", multiple: true, class: "unseen", tabindex: "-1",
      "aria-label": label, ...more, onchange: () => {
        store(place, [...input.files].map((file) => [file.webkitRelativePath || file.name, file]));
        input.value = ""; // so that the same file can be chosen again
      } });
    return input;
  };
  const files = picker("Files to upload");
  const folder = picker("Folder to upload", { webkitdirectory: true });

  return [files, folder, button("New folder", () => newFolder(place)),
    button("Upload folder", () => folder.click()),
    button("Upload files", () => files.click(), "primary")];
}

/** @param {Place} place @param {...HTMLElement} content */
function dropZone(place, ...content) {
  const zone = h("div", { class: "drop",
    ondragover: (event) => {
      event.preventDefault();
      zone.classList.add("over");
    },
    ondragleave: () => zone.classList.remove("over"),
    ondrop: (event) => {
      event.preventDefault();
      zone.classList.remove("over");
      dropped(event.dataTransfer).then((files) => store(place, files)).catch(told);
    } }, content);
  return zone;
}

/** @param {Place} place @param {string} words @param {Page} page */
const nothing = ({ prefix, deleted }, words, { next, note }) => next || note
  ? empty("Nothing found so far")
  : words ? empty("No matches")
    : deleted ? empty("No deleted objects", para(
      "If the bucket has versioning, deleted objects appear here and can be restored."))
      : empty(prefix ? "This folder is empty" : "No objects yet",
        may("s3:PutObject") && para("Drop files or folders here to upload them."));

// ---- the page ----

const PLACEHOLDERS = { contains: "Search all subfolders",
  prefix: "Start of the name", expression: "size > 1MiB and age < 7d" };

/**
 * Returns the function that reads the pages of a search, or of the folder, in this order.
 * @param {Place} place @param {string} order @param {string} search @param {string} words
 */
async function reader(place, order, search, words) {
  const byName = (at, after) => words ? SEARCHES[search](at, words, after) : list(at, after);
  if (order === BY_NAME) return byName;
  if (order === "newest") return (at) => newestPage(at, search, words);
  const [column, direction] = order.split(" ");
  const pageAt = await sorted(place, byName, column, direction === "descending");
  return (_, after) => pageAt(after);
}

/**
 * The rows of a page. A search finds the marker of a folder, which stands for the whole folder.
 * But an expression says nothing about what is in that folder, so it finds none.
 * @param {Place} place @param {Page} page @param {boolean} byExpression
 */
function rowsOf({ prefix, deleted }, { folders, objects, unsearched = [] }, byExpression) {
  const isMarker = (o) => o.key.endsWith("/") && o.size === 0 && o.key !== prefix;
  return { unsearched,
    folders: [...folders, ...byExpression ? [] : objects.filter(isMarker).map((o) => o.key)],
    objects: objects.filter((o) => !isMarker(o) && (deleted || o.key !== prefix)) };
}

export const showDeleted = (place, signal) => show(place, signal, true);

export async function show([bucket, prefix = ""], signal, deleted = false) {
  const place = { bucket, prefix, deleted, signal };
  const body = div("stack tight");
  const more = h("div", { class: "more", role: "status" });
  const mode = choice("search", [["contains", "Name contains"], ["prefix", "Name starts with"],
    ...deleted ? [] : [["expression", "Expression"]]], "contains", "Kind of search");
  const find = h("input", { type: "search", "aria-label": "Search",
    placeholder: PLACEHOLDERS.contains });
  const order = choice("order", ORDERS, BY_NAME, "Order");
  order.append(h("optgroup", { label: "With subfolders" },
    h("option", { value: "newest" }, "Newest first")));
  const note = h("p", { class: "warn", role: "status" });
  const selected = new Set();
  const uploads = !deleted && may("s3:PutObject");
  let shown, readMore, timer, words = "", asked = new AbortController();

  async function look(after) {
    if (!after) clearTimeout(timer);
    asked.abort();
    const mine = asked = new AbortController();
    const at = { ...place, signal: AbortSignal.any([signal, mine.signal]) };
    if (!after) words = find.value;
    note.textContent = order.value === BY_NAME ? "" : "Sorting…";
    const read = after ? readMore : await reader(at, order.value, mode.value, words);
    const page = await read(at, after);
    if (mine !== asked) return;
    readMore = read;
    note.textContent = page.note ?? "";
    const rows = rowsOf(place, page, words !== "" && mode.value === "expression");
    // Most versions are no deleted objects, so the search for those goes on until it finds one.
    const goesOn = deleted && page.next && rows.folders.length + rows.objects.length === 0;
    if (after) Object.keys(rows).forEach((list) => shown[list].push(...rows[list]));
    else shown = rows;
    if (!after) selected.clear();
    const count = shown.folders.length + shown.objects.length;
    const byTitle = document.activeElement.matches("th button");
    body.replaceChildren(...count > 0 ? listing(place, shown, selected, order)
      : [nothing(place, words, page)]);
    if (byTitle) body.querySelector("[aria-sort] button")?.focus();
    more.replaceChildren(hint(count > 0 && some(count, "item"), count > 0 && page.next && " so far"),
      goesOn ? hint("Searching…")
        : page.next ? button(words ? "Search further" : "Show more", () => again(page.next)) : "");
    if (goesOn) again(page.next);
  }
  const again = (after) => look(after).catch((error) => {
    if (error.name === "AbortError") return;
    note.textContent = "";
    if (!after) body.replaceChildren();
    more.replaceChildren(h("p", { class: "wrong" }, error.message));
  });

  find.addEventListener("input", () => {
    clearTimeout(timer);
    // An expression is sent with Enter, when it is complete.
    if (mode.value !== "expression" || !find.value) timer = setTimeout(again, TYPING_MS);
  });
  find.addEventListener("keydown", (event) => event.key === "Enter" && again());
  mode.addEventListener("change", () => {
    find.placeholder = PLACEHOLDERS[mode.value];
    if (find.value) again();
  });
  order.addEventListener("change", () => again());
  await look().catch((error) => {
    if (error.code !== "AccessDenied" || deleted) throw error;
    body.append(empty("You do not have permission to list these objects",
      uploads && para("Drop files or folders here to upload them.")));
  });
  const tools = uploads && uploadButtons(place);

  return {
    title: prefix ? `${bucket}/${prefix}` : bucket,
    content: [prefix ? [path(bucket, prefix), div("head",
      h("h1", {}, deleted && "Deleted in ", prefix.split("/").at(-2) || "(no name)"), tools)]
      : tabs(bucket, deleted ? "Deleted" : "Objects", tools),
    div("search wide", mode, find, !deleted && order), note,
    uploads ? dropZone(place, body, more) : h("div", {}, body, more)],
  };
}
