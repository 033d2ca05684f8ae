// One object: its content, details, versions, and where it is stored.

import { adminMaybe, all, deleteObjects, isReachable, linkTo, listedName, may, pathOf, s3,
  secondsLeft, send, separateS3Address, text, unchanged, xml, xmlText } from "./api.js";
import { ask, badge, button, card, changed, choice, command, div, empty, facts, field, h, hint,
  pageOf, panel, para, say, small, sure, table, told } from "./dom.js";
import { quoted, size, some, span, time } from "./format.js";
import { deletedObjects } from "./listing.js";
import { path } from "./objects.js";
import { adminAll } from "./pages.js";
import { preview } from "./preview.js";
import { agreedUntil, bypassField, bypassHeaders, dayOf, lockOf, modeField, obstacle } from "./retention.js";
import { trouble } from "./trouble.js";
import { copyVersion, mayCopyVersions, mayUndelete, removeMarkers, restoresByCopy,
  riskOfCopy, undoNote } from "./undo.js";

// ---- acting ----

// A browser does not tell the page that a download has failed, so one byte is read first.
export async function download(bucket, key, versionId) {
  const name = key.split("/").filter(Boolean).at(-1) ?? "object";
  const error = await send("GET", pathOf(bucket, key), { headers: { range: "bytes=0-0" },
    query: { versionId, "response-content-encoding": "identity" } })
    .then((reply) => reply.text()).then(() => null, (failure) => failure);
  if (error && error.code !== "InvalidRange") { // An empty object has no such byte.
    const { title, advice } = trouble(error);
    say(`${name} could not be downloaded. ${title} ${advice}`, "bad");
    return;
  }
  h("a", { download: name, href: linkTo(bucket, key, 900, { versionId,
    "response-content-encoding": "identity", "response-content-disposition":
      `attachment; filename*=UTF-8''${encodeURIComponent(name)}` }) }).click();
}

async function share(bucket, key, versionId) {
  const most = secondsLeft();
  const choices = [[900, "15 minutes"], [3600, "1 hour"], [14400, "4 hours"]]
    .filter(([s]) => s < most);
  const address = separateS3Address();
  const link = await ask({
    title: "Share a link", verb: "Create the link",
    body: [para("Anyone who has the link can read this object, and nothing ",
      "else, until the link expires or you sign out."),
    field("Expires after", choice("seconds",
      [...choices, [most - 1, `${span(most)}, when your session ends`]])),
    address && field("Address", { name: "address", type: "url", required: true, value: address,
      pattern: "https?://[^\\/?#]+/?" },
    "The console's own address is for operators. Change this if others reach S3 through a proxy.")],
    act: (form) => {
      const { origin, host } = new URL(form.address ?? location.origin);
      return origin + linkTo(bucket, key, Number(form.seconds), { versionId }, host);
    },
  });
  if (link) await ask({ title: "Copy the link", body: command(link) });
}

// Throws if the key, or its version "null", is no longer the one that @head describes.
const stamp = ({ headers }) =>
  ["x-amz-version-id", "etag", "last-modified"].map((name) => headers.get(name));
const still = (bucket, key, query, head) =>
  unchanged(stamp(head), send("HEAD", pathOf(bucket, key), { query }).then(stamp));

/** @param {string} bucket @param {string} key */
const folderPage = (bucket, key) => pageOf("objects", bucket, key.slice(0, key.lastIndexOf("/") + 1));

const remove = (bucket, key, check) => sure("Delete", key, undoNote(bucket),
  async () => (await check?.(), deleteObjects(bucket, [[key]])), folderPage(bucket, key));

// The page @shown stays if it still has something to show. A marker has no lock, and no headers.
async function removeVersion(bucket, key, id, shown, check, isMarker = false) {
  const [head, list] = await Promise.all([
    !isMarker && send("HEAD", pathOf(bucket, key), { query: { versionId: id } }).catch(() => null),
    may("s3:ListBucketVersions") ? versionsOf(bucket, key).catch(() => []) : []]);
  const lock = lockOf(head?.headers);
  const isLast = list.every((node) => text(node, "VersionId") === id);

  if (obstacle(lock)) return ask({ title: "This version cannot be deleted", body: para(obstacle(lock)) });
  return sure("Delete", `this version of ${key}`,
    [h("span", { class: "wrong" }, "This cannot be undone."), bypassField(lock, true)],
    async (form) => (await check(), deleteObjects(bucket, [[key, id]], bypassHeaders(form))),
    isLast ? folderPage(bucket, key) : pageOf("object", bucket, key, shown !== id && shown));
}

// ---- parts of the page ----

function details({ headers }) {
  const get = (name) => headers.get(name), sse = "x-amz-server-side-encryption";
  const mine = [...headers].filter(([n]) => n.startsWith("x-amz-meta-"));

  return card("Details", facts([
    ["Size", size(Number(get("content-length")))],
    ["Type", get("content-type")],
    ["Modified", time(get("last-modified"))],
    ["ETag", h("code", {}, get("etag"))],
    get("x-amz-version-id") && ["Version", h("code", {}, get("x-amz-version-id"))],
    get(sse) && ["Encryption", get(`${sse}-aws-kms-key-id`) ?? get(sse)],
    ...mine.map(([name, value]) => [name.slice("x-amz-meta-".length), value]),
  ]));
}

// Stored keys may contain "=".
function tagOf(line, list) {
  const [key] = list.filter(([k]) => line.startsWith(`${k}=`)).pop() ?? line.split("=");
  return list.find((t) => t.join("=") === line) ?? [key.trim(), line.slice(key.length + 1).trim()];
}

async function tags(bucket, key, query, check) {
  const read = async () => all(all(await s3("GET", bucket, key, { query: { tagging: "", ...query } }),
    "TagSet")[0], "Tag").map((t) => [text(t, "Key"), text(t, "Value")]);
  const list = await read();
  const edit = () => ask({
    title: "Tags", body: field("One tag per line, as key=value",
      h("textarea", { name: "tags", rows: "6" }, list.map((t) => t.join("=")).join("\n"))),
    act: async (form) => {
      await check();
      await unchanged(list, read());
      await s3("PUT", bucket, key, { query: { tagging: "", ...query },
        body: xml("Tagging", xml("TagSet", ...form.tags.split(/\r?\n/).filter((l) => l.trim())
          .map((line) => tagOf(line, list))
          .map(([k, v]) => xml("Tag", xmlText("Key", k), xmlText("Value", v))))) });
      changed();
    },
  });

  return panel("Tags", may(query.versionId ? "s3:PutObjectVersionTagging" : "s3:PutObjectTagging") &&
    button("Edit tags", edit, "small"),
    list[0] ? facts(list) : hint("This object has no tags."));
}

const fits = (pattern, names) => pattern.split("/").slice(0, -1)
  .every((folder, i) => i + 1 < names.length && (folder === "*" ? names[i] : folder === names[i]));

// Only the server can tell which objects an erasure by subject or device selects.
async function afterHold(bucket, key) {
  const all = may("AdminErasures") && await adminAll("erasures", "erasures", "id").catch(() => null);
  const ids = (all?.erasures ?? []).filter((e) => e.bucket === bucket &&
    ["running", "blocked"].includes(e.state) && (["key", "version"].includes(e.selector)
    ? e.key === key : e.selector !== "prefix" || key.startsWith(e.key)) &&
    (e.selector !== "pattern" || fits(e.key, key.split("/")))).map((e) => e.id);
  return ids.length > 0
    ? `Erasure ${ids.join(", ")} is waiting, and may then destroy this version for good.`
    : "Any erasure or expiry that waits for this hold will then destroy this version for good.";
}

// Of versions only.
function lock(bucket, key, { headers }, check) {
  const versionId = headers.get("x-amz-version-id");
  const put = (what, body, more) =>
    s3("PUT", bucket, key, { query: { [what]: "", versionId }, body, headers: more })
    .then(() => check().then(changed,
      () => { location.hash = pageOf("object", bucket, key, versionId); }));
  const get = (name) => headers.get(`x-amz-object-lock-${name}`);
  const until = get("retain-until-date") ?? "", on = get("legal-hold") === "ON";
  const hold = () => put("legal-hold", xml("LegalHold", xmlText("Status", on ? "OFF" : "ON")));
  const release = async () => ask({ title: "Remove the legal hold?", verb: "Remove", danger: true,
    body: para(await afterHold(bucket, key)), act: hold });
  const retain = () => ask({
    title: "Retention", body: [
      field("Protected until", { type: "date", name: "day", required: true,
        max: "9999-12-30", value: until && dayOf(until) }, "A new day counts to its end, in your time zone."),
      modeField("mode", get("mode")), bypassField(lockOf(headers), false)],
    act: async ({ day, mode, bypass }) => put("retention", xml("Retention", xmlText("Mode", mode),
      xmlText("RetainUntilDate", await agreedUntil(day, mode, until))), bypassHeaders({ bypass })),
  });

  const [mayRetain, mayHold] = [may("s3:PutObjectRetention"), may("s3:PutObjectLegalHold")];

  return versionId && (until || on || mayRetain || mayHold) && card("Object Lock", facts([["Retention",
    until ? `${time(until)} (${get("mode").toLowerCase()})` : "None"],
    ["Legal hold", on ? "On" : "Off"]]),
  div("actions", mayRetain && button("Set retention…", retain, "small"),
    mayHold && button(on ? "Remove legal hold" : "Set legal hold",
      () => (on ? release() : hold()).catch(told), "small")));
}

async function versionsOf(bucket, key, after) {
  const answer = await s3("GET", bucket, undefined, { query: { versions: "",
    prefix: key, "encoding-type": "url", "max-keys": 100,
    "key-marker": after && key, "version-id-marker": after } });
  return [...answer.children].filter((n) =>
    ["Version", "DeleteMarker"].includes(n.localName) &&
    listedName(n, "Key") === key);
}

// A user who may not remove the markers gets a copy of the newest version instead.
async function undelete(bucket, key) {
  for await (const [found] of deletedObjects({ bucket, prefix: key }, true)) {
    if (!found) continue;
    if (!found.version) throw new Error(`No version of ${key} is left.`);
    const copy = () => restore(bucket, key, found.version);
    return restoresByCopy() ? copy() : removeMarkers(bucket, [found])
      .then(changed, (error) => error.code === "AccessDenied" ? copy() : Promise.reject(error));
  }
  return changed(); // somebody else has restored it
}

async function restore(bucket, key, id) {
  const risk = await riskOfCopy(bucket);
  const copy = () => copyVersion(bucket, key, id);
  return risk ? sure("Restore", `this version of ${key}`, risk, copy) : copy().then(changed);
}

async function versions(bucket, key, shown, after) {
  const list = await versionsOf(bucket, key, after);
  const older = button("Show older versions", () =>
    versions(bucket, key, shown, text(list.at(-1), "VersionId"))
      .then((more) => older.replaceWith(h("div", {}, more)), told));

  if (!list[0] || !after && list.length < 2 && text(list[0], "VersionId") === "null") return null;
  return [!after && h("h2", {}, "Versions"), table("Versions",
    [["Created"], ["Size", "number"], ["State"], ["", "do"]], list.map((node) => {
      const id = text(node, "VersionId");
      const marker = node.localName === "DeleteMarker";
      const latest = text(node, "IsLatest") === "true";
      const when = time(text(node, "LastModified"));
      const act = (label, ...more) => small(label, `the version of ${when}`, ...more);
      return [
        marker ? when : h("a", { href: pageOf("object", bucket, key, id) }, when),
        marker ? "" : size(Number(text(node, "Size"))),
        marker ? badge("off", "Delete marker")
          : latest ? badge("good", "Current")
            : id === shown ? badge("warn", "Shown here") : "Old version",
        [!marker && may("s3:GetObjectVersion") && act("Download", () => download(bucket, key, id)),
          latest === marker && (marker ? mayUndelete() : mayCopyVersions()) &&
            act("Restore", () => (marker ? undelete(bucket, key) : restore(bucket, key, id)).catch(told)),
          may("s3:DeleteObjectVersion") && act("Delete", () => removeVersion(bucket, key, id, shown,
            () => id === "null" && unchanged(true, versionsOf(bucket, key, after)
              .then((now) => now.some((n) => n.isEqualNode(node)))), marker))],
      ];
    })), list.length === 100 && older];
}

async function place(bucket, key, version) {
  const where = await adminMaybe("AdminExplain", "explain", { bucket, key, version });
  if (!where) return null; // for those who run the cluster
  const shards = where.chunks.flatMap((c) => c.shards.map((s) => ({ ...s, chunk: c })));
  return card("Storage",
    where.kept === "catalogue"
      ? para("This object is small, so it is stored in the catalogue.")
      : [para(where.shards_lost > 0
        ? badge("warn", `${some(where.shards_lost, "shard")} missing`)
        : badge("good", `${some(shards.length, "shard")}, all in place`),
      where.truncated && ` Only the first ${where.chunks.length} chunks were checked.`),
      h("details", {}, h("summary", {}, "Show the shards"),
        table("Shards", [["Chunk", "number"], ["Kind"], ["Drive", "number"], ["Server"],
          ["Size", "number"], ["State"]], shards.map((s) => [s.chunk.chunk, s.kind,
          s.drive, s.name ? `${s.name} (${s.zone})` : "", size(s.bytes), s.state])))]);
}

// ---- the page ----

function unreachable(bucket, key) {
  return empty("Browsers cannot open this name",
    para("It has “.” or “..” between slashes, which browsers remove. Use the ",
      "command line:"),
    command(`godwit cat ${quoted(`s3://${bucket}/${key}`)}`),
    may("s3:DeleteObject") && button("Delete", () => remove(bucket, key), "danger"));
}

export async function show([bucket, key, versionId], signal) {
  const name = key.split("/").filter(Boolean).at(-1) ?? key;
  const title = [path(bucket, key, name), h("h1", {}, name)];
  const query = { versionId };
  // A part that fails does not hide the others. One that the user may not see is left out.
  const part = (promise) => promise.catch((error) =>
    error.status === 403 ? null : h("p", { class: "wrong" }, error.message));
  const only = (...parts) => ({ title: name, content: [...title, ...parts] });

  if (!isReachable(key)) return only(unreachable(bucket, key));
  const head = await send("HEAD", pathOf(bucket, key), { query, signal })
    .catch(async (error) => {
      const old = error.status === 404 && !versionId && await versions(bucket, key);
      if (!old) throw error;
      return { old };
    });
  if (head.old) return only(hint("This object is deleted."), head.old);
  const bytes = Number(head.headers.get("content-length"));
  const check = () => still(bucket, key, query, head);
  const [inside, tagged, older, where] = await Promise.all([
    preview(bucket, key, query, bytes, signal).catch((error) => hint(error.message)),
    part(tags(bucket, key, query, check)),
    part(versions(bucket, key, versionId)),
    part(place(bucket, key, versionId)),
  ]);

  return { title: name, content: [
    title[0],
    div("head", title[1],
      button("Share", () => share(bucket, key, versionId)),
      versionId ? may("s3:DeleteObjectVersion") && !obstacle(lockOf(head.headers)) &&
        button("Delete this version", () => removeVersion(bucket, key, versionId, versionId, check))
        : may("s3:DeleteObject") && button("Delete", () => remove(bucket, key, check)),
      button("Download", () => download(bucket, key, versionId), "primary")),
    versionId && hint(`This is the version of ${time(head.headers.get("last-modified"))}. `,
      h("a", { href: pageOf("object", bucket, key) }, "Show the current object")),
    div("two-thirds",
      div("stack", card("Preview", inside), older, where),
      div("stack", details(head), tagged, lock(bucket, key, head, check))),
  ] };
}
