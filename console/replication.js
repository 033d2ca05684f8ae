// Replication: the other stores, and the backlog of each bucket that is linked to one.

import { admin, may, pathOf, send, stored, unchanged, vacant } from "./api.js";
import { namesOf } from "./bucket_fields.js";
import { aside, ask, badge, button, changed, div, empty, field, h, head, hint, live, para, redraw,
  say, small, sure, table, told, warnings } from "./dom.js";
import { ago, count, size, some, time } from "./format.js";
import { classes } from "./classes.js";
import { addLink, startCheck } from "./link.js";
import { moves } from "./moves.js";

/**
 * @typedef {Record<string, string>} Remote
 * @typedef {{bucket: string, remote: string, target: string, existing: string, trouble: string,
 *   owed: number, owed_bytes: number, oldest_ms: number, failed: number, paused: boolean,
 *   forbidden?: string, disabled?: boolean, both: boolean, check?: Check}} Link
 * @typedef {{state: string, trouble: string, ended_ms: number, different: number,
 *   withheld: number, lost: number, pending: number, uncompared: number, hidden: number,
 *   superseded: number}} Check
 */

/** @param {Remote} r */
async function set(r = {}) {
  /** @param {string} name @param {object} more */
  const input = (name, more) => ({ name, required: true, value: r[name] ?? "", ...more });
  const saved = await ask({
    title: r.name ? `Edit ${r.name}` : "Add a remote", verb: r.name ? "Save" : "Add",
    body: [
      !r.name && field("Name", input("name", { maxlength: 63, pattern: "[A-Za-z0-9\\-]+" }),
        "Use letters, digits and hyphens."),
      field("URL", input("url", { type: "url", placeholder: "https://HOST:PORT" })),
      field("Region", input("region", { required: false }), "Leave it empty to ask the store."),
      field("Access key", input("access_key", { autocomplete: "off" })),
      field("Secret key", input("secret", { type: "password", autocomplete: "off" }),
        "The store tests the key before it saves it."),
      field("CA certificate", h("textarea", { name: "ca", rows: "3", class: "short" }),
        `In PEM form. Leave it empty to ${r.ca?.length ? "keep the remote's CA"
          : "trust the system's CAs"}.`),
      para("A store other than Godwit or MinIO gives replicas its own version ids ",
        "and times."),
    ],
    act: async (/** @type {Remote} */ given) => {
      if (given.ca.includes("PRIVATE KEY-")) throw new Error("Give no private key as the CA.");
      if (r.name) await unchanged(r, stored("remotes", r.name), ["url", "region", "access_key", "users"]);
      else await vacant(given.name, stored("remotes", given.name));
      return admin("POST", "remotes", {}, { body: JSON.stringify({ name: r.name,
        users: r.users ?? "", accept: "ids,times", ...given, region: given.region || undefined,
        ca: given.ca.trim() || undefined }) });
    },
  });
  if (saved) changed();
}

/** @param {string} name */
const remove = (name) => sure("Remove", name,
  "A remote can be removed only if no bucket replicates to it.",
  () => admin("DELETE", "remotes", { name }));

/** @param {Link} l */
function state(l) {
  if (l.forbidden) return [badge("bad", "paused"), aside(` ${l.forbidden}`)];
  if (l.failed > 0) {
    return [badge("bad", "failing"), aside(` ${some(l.failed, "change")}: ${l.trouble}`)];
  }
  if (l.disabled) return badge("warn", "all rules are disabled");
  if (l.paused) return badge("warn", "outside its hours");
  if (l.existing === "walking") return badge("warn", "copying existing objects");
  return l.owed > 0 ? [badge("warn", "sending"), aside(
    ` oldest change: ${ago(l.oldest_ms, Date.now())}`)] : badge("good", "up to date");
}

/** @param {Check | undefined} c */
function checked(c) {
  if (c?.trouble) return [badge("bad", "stuck"), aside(` ${c.trouble}`)];
  if (c && c.state !== "idle") return badge("warn", "running");
  if (!c?.ended_ms) return "not yet";
  const left = c.different + c.withheld + c.lost;
  return [left > 0 ? badge("bad", some(left, "difference"))
    : c.superseded > 0 ? badge("warn", `${count(c.superseded)} superseded`)
    : c.hidden > 0 ? badge("warn", `${count(c.hidden)} hidden`)
    : c.pending + c.uncompared > 0 ? badge("warn", "partial") : badge("good", "ok"),
  aside(` ${time(c.ended_ms)}`)];
}

/** @param {Link} l */
async function unlink(l) {
  const { notices } = await admin("GET", "links", { review: l.bucket, removal: true });
  const reply = await ask({ title: `Unlink ${l.bucket}?`, verb: "Unlink", danger: true,
    body: [para(`Replication ends${l.both ? " in both directions" : ""}, and the changes `,
      "that are still queued are never sent. No object is deleted."), warnings(notices)],
    act: () => send("DELETE", pathOf(l.bucket), { query: { replication: "" } }) });
  if (!reply) return;
  const kept = reply.headers.get("x-godwit-way-back");
  if (kept) say(`The other half of the link may remain (${kept}). Unlink it there, too.`, "bad");
  changed();
}

/** @param {Link} l @param {boolean} managed by a site group */
const linkRow = (l, managed) => [[h("b", {}, l.bucket),
  aside(` to ${l.both ? "and from " : ""}${l.remote}/${l.target}`)],
state(l), checked(l.check), count(l.owed), size(l.owed_bytes),
[may("AdminLinkCheck") && small("Check", l.bucket, () => startCheck(l.bucket).then(changed, told)),
  !managed && may("s3:PutReplicationConfiguration") &&
    small("Unlink", l.bucket, () => unlink(l).catch(told))]];
/** @param {Remote} r */
const remoteRow = (r) => [h("b", {}, r.name), r.url,
  [may("AdminRemotePut") && small("Edit", r.name, () => set(r)),
    may("AdminRemoteRemove") && small("Remove", r.name, () => remove(r.name))]];

/** @param {Remote} r */
const isSite = (r) => r.access_key.startsWith("GODWITSITE");

/** @param {{owed: number, trouble: string}} site @param {number} others */
const groupState = (site, others) => para(
  `This cluster shares its users, buckets and settings with ${some(others, "other site")}. `,
  site.trouble ? [badge("bad", "failing"), ` ${site.trouble}. `] : "",
  "To compare the sites, run ", h("code", {}, "godwit site ls"), ".");

/** @param {string[]} _ @param {AbortSignal} signal */
export async function show(_, signal) {
  const body = div("stack");

  const read = () => Promise.all(
    ["links", "remotes"].map((path) => admin("GET", path, {}, { signal })));
  // It reads again, because the button outlives the answers from which it was drawn.
  const link = () => read().then(([{ links }, { remotes }]) => addLink(namesOf(remotes),
    links.map((/** @type {Link} */ l) => l.bucket))).catch(told);

  async function look() {
    const [{ links }, { remotes }] = await read();
    const others = remotes.filter(isSite).length;
    const site = others > 0 && await admin("GET", "site", { alone: "true" }, { signal })
      .catch(() => null); // a policy may allow the links but not this
    redraw(body, remotes.length === 0
      ? [empty("No remotes yet", para("A remote is another S3 store that gets a copy of ",
        "every change in a bucket. Add one, and then link a bucket to it."))]
      : [...await moves(signal), div("head", h("h2", {}, "Linked buckets"),
        others === 0 && may("s3:PutReplicationConfiguration") && button("Link a bucket", link)),
        links.length > 0 ? table("Linked buckets", [["Bucket", "long"], ["State", "long"],
          ["Last check", "long"], ["Queued", "number"], ["Size", "number side"], ["", "do"]],
        links.map((/** @type {Link} */ l) => linkRow(l, others > 0)))
          : para("No bucket is linked yet."),
        ...site ? [groupState(site, others)] : [],
        ...await classes(signal), h("h2", {}, "Remotes"),
        table("Remotes", [["Name", "long"], ["URL", "long"], ["", "do"]], remotes.map(remoteRow))]);
  }

  await live(look, signal);
  return { title: "Replication", content: [
    head("Replication", may("AdminRemotePut") && button("Add a remote", () => set(), "primary")),
    hint("Clients never wait for a remote. Changes are queued while it is down."), body] };
}
