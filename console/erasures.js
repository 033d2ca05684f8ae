// Erasing for ever, by name, prefix, pattern, person or device, and the receipts.

import { admin, dryRun, may, send } from "./api.js";
import { bucketField } from "./bucket_fields.js";
import { aside, ask, badge, button, caution, changed, check, choice, div, empty, facts, field, h,
  head, hint, live, para, redraw, report, small, table, told, warn, warnings } from "./dom.js";
import { count, readable, size, some, time } from "./format.js";
import { adminAll, ROWS, showMore } from "./pages.js";

const NAMES_SHOWN = 100;
const REFRESHED = 900; // the newest, which fit one answer
const COUNTS = ["versions", "keys_destroyed", "bytes", "held", "retained", "uploads",
  "unsorted_versions"];
const LEVELS = { running: "warn", blocked: "bad", done: "good", cancelled: "off" };

/** @param {any} e */
function subject({ selector, key, field, value }) {
  if (selector === "subject") return `${field} = ${value}`;
  if (selector === "device") return `all objects of device ${value}`;
  if (selector === "version") return `one version of ${key}`;
  if (selector === "key") return key;
  if (selector === "pattern") return `all objects that match the pattern ${key}`;
  return `all objects ${!key || key.endsWith("/") ? "in" : "that begin with"} ${key || "the bucket"}`;
}

/** @param {any} found the answer of the dry run */
function named({ names, versions, held, retained }) {
  if (!names) return hint("The objects are not named, because you may not list their versions.");
  const left = versions + held + retained - names.length;
  return names.length === 0 ? caution("No stored object matches.")
    : [h("ul", { class: "names few", tabindex: "0", "aria-label": "Versions to erase" },
      names.map((v) => h("li", {}, h("b", {}, v.key), aside(
        ` ${v.delete_marker ? "delete marker" : size(v.bytes)}, ${time(v.modified_ms)}`,
        v.postponed && ", postponed")))),
    left > 0 && hint(`These are the first ${names.length}; ${count(left)} more will be erased.`)];
}

const preview = (all) => dryRun("erasures", { ...all, names: NAMES_SHOWN }, COUNTS);

async function begin(bucket) {
  const asked = await ask({
    title: "Erase permanently", verb: "Preview",
    body: [
      await bucketField(bucket),
      field("What to erase", choice("by", [["key", "One object"], ["prefix", "All objects with a prefix"],
        ["pattern", "All objects that match a pattern, such as fleet/*/cam/"],
        ["device", "All objects of a device"],
        ["subject", "All objects about a person, by metadata"]])),
      field("Name, prefix, pattern, device, or field=value",
        { name: "value", required: true },
        "For a person, the value is enough if the bucket's data policy names the field."),
      field("Reason", { name: "reason" }, "The reason appears in the receipt."),
    ],
    act: async ({ bucket: b, by, value, reason }) => {
      const [name, ...rest] = value.split("=");
      const query = by === "subject" && rest.length > 0
        ? { field: name, value: rest.join("=") } : { [by]: value };
      const all = { bucket: b, reason, ...query };
      return { all, found: await preview(all) };
    },
  });
  if (asked) await confirm(asked.all, asked.found);
}

// The server refuses to erase more than was found. The user then sees what is there by now, and may
// accept later arrivals, which a busy folder always has.
async function confirm(all, found, isAgain = false) {
  const kept = found.keeping_devices > 0
    ? `, and the matching recordings on ${some(found.keeping_devices, "device")}` : "";
  const gone = await ask({
    title: `Erase ${some(found.versions, "version")}${kept}?`, verb: "Erase permanently", danger: true,
    body: [isAgain && caution("The last preview was out of date, so the erasure has not started."),
      para("In the bucket ", h("b", {}, all.bucket), ":"), named(found),
      warnings(found.notices),
      found.isLarge ? caution("Matching versions that arrive before you confirm are erased too.")
        : isAgain && check("later", "Also erase matching versions that arrive before I confirm"),
      para("The keys of encrypted objects are destroyed, so that nobody can read them ",
      "again, wherever their bytes are. Other objects are wiped from the drives. Copies of an object in ",
      "this store must be erased as well. Earlier backups of ",
      "the catalogue are not changed."),
    facts([["Size", size(found.bytes)],
      ["Keys to destroy, unless a copy uses them", count(found.keys_destroyed)],
      found.held + found.retained > 0 && ["Postponed",
        `${found.held} on hold, ${found.retained} under retention: erased when that ends`],
      found.unsorted_versions > 0 && ["Not erased", `${some(found.unsorted_versions, "object")
      } of gathered readings, not sorted by person`],
      found.uploads > 0 && ["Unfinished uploads", found.uploads]])],
    act: ({ later }) => admin("POST", "erasures", later || found.isLarge ? all : { ...all, preview: found.preview })
      .catch(async (error) => error.status === 412 && error.message.startsWith("preview:")
        ? { found: await preview(all) } : Promise.reject(error)),
  });
  if (gone?.found) {
    await confirm(all, gone.found, true);
  } else if (gone) {
    report("The erasure has started.");
    warn(await leftBy(gone.id, { left: "devices" }));
  }
}

async function leftBy(id, query) {
  const reply = await send("GET", "/-/erasures", { query: { id, ...query } });
  return (await reply.json()).report.split("\n").filter(Boolean);
}

async function showLeft(id) {
  const lines = await leftBy(id, { left: "all", replicas: "" });
  await ask({ title: `What erasure ${id} has left`, body: lines.length > 0
    ? lines.map((line) => para(line)) : hint("Nothing is known beyond what its state says.") });
}

async function receipt(id) {
  const words = await (await send("GET", "/-/erasures/receipt", { query: { id } })).text();
  const [, payload] = words.split(".");
  const bytes = Uint8Array.from(atob(payload.replace(/-/g, "+").replace(/_/g, "/")),
    (c) => c.charCodeAt(0));
  const url = URL.createObjectURL(new Blob([words], { type: "application/jose" }));

  await ask({ title: `Receipt of erasure ${id}`, body: [
    para("The store has signed this receipt. You can check it on any machine with ",
      h("code", {}, "godwit receipt verify"), "."),
    h("pre", { tabindex: "0" },
      JSON.stringify(JSON.parse(new TextDecoder().decode(bytes)), null, 2)),
    h("a", { class: "button", href: url, download: `erasure-${id}.jws` }, "Download")] });
  URL.revokeObjectURL(url);
}

const cancel = (id) => ask({ title: `Cancel erasure ${id}?`, verb: "Cancel the erasure",
  body: para("Objects that are already erased stay erased."),
  act: () => admin("DELETE", "erasures", { id }).then(changed) });

/** @param {any} e */
function replicas({ state, replicas: known, replicas_may_remain: places = [] }) {
  const where = places.length > 0 ? ` in ${places.join(" and ")}` : "";
  return { pending: ` Replicas remain${where} until the link has sent the erasure.`,
    unknown: ` Replicas may remain${where}, where no link sends the erasure.`,
    sent: state === "done" && " The link has sent it. “Check” asks the other store." }[known];
}

const isPartial = (e) => e.state === "done" && ["pending", "unknown"].includes(e.replicas);
const state = (e) => [isPartial(e) ? badge("warn", "done only here")
  : badge(e.state === "done" && !e.clean ? "warn" : LEVELS[e.state], e.state),
  replicas(e) && aside(replicas(e)),
  e.state === "blocked" && aside(` ${count(e.held)} on legal hold, ${
    count(e.retained)} under retention${e.until_ms ? ` until ${time(e.until_ms)}` : ""}`),
  e.shared > 0 && aside(` Copies still used the data of ${some(e.shared, "version")}. They ${
    e.shared === e.shared_then_erased ? "were erased too" : "may remain"}.`),
  e.state === "done" && !e.clean &&
    aside(e.aside ? ` To finish, delete the old catalogue ${e.aside}.`
      : e.waiting ? ` The drives are not yet wiped (${readable(e.waiting)}).`
        : ` Traces are still being removed from ${some(e.unclean.length, "server")}.`)];

const isOpen = (e) => ["running", "blocked"].includes(e.state);
const list = (erasures) => table("Erasures", [["Number", "number"], ["Objects", "long"],
  ["State", "long"], ["Versions", "number"], ["Requested", "side"], ["", "do"]],
erasures.reverse().map((e) => [e.id,
  [`${e.bucket}: ${subject(e)}`, e.reason && aside(` ${e.reason}`)],
  state(e), count(e.versions), [time(e.created_ms), aside(` ${e.by}`)],
  [small("Check", `what ${e.id} has left`, () => showLeft(e.id).catch(told)),
    e.state === "done" && e.clean
    ? may("AdminEraseReceipt") && small("Receipt", `of ${e.id}`, () => receipt(e.id).catch(told))
    : [e.interim > 0 && may("AdminEraseReceipt") &&
      small("Interim receipt", `of ${e.id}`, () => receipt(e.interim).catch(told)),
      isOpen(e) && may("AdminEraseCancel") && small("Cancel", e.id, () => cancel(e.id))]]]));

export async function show([bucket], signal) {
  const body = h("div", {});
  let all = [], most = ROWS;

  async function look() {
    const kept = all.slice(0, -REFRESHED);
    all = kept.concat((await adminAll("erasures", "erasures", "id", { after: kept.at(-1)?.id },
      signal)).erasures);
    const shown = all.filter((e, i) => i >= all.length - most || isOpen(e));
    redraw(body, [all.length > 0 ? h("div", {}, list(shown),
      div("more", hint("“Check” shows what an erasure has not reached, such as the data on devices.")),
      showMore(shown.length, all.length, () => { most *= 2; look().catch(told); }))
      : empty("No erasures yet", para("When a person asks for deletion of their data, ",
        "erase all versions of their objects here. A signed receipt lists what ",
        "was erased."))]);
  }

  await live(look, signal);
  return { title: "Erasures", content: [
    head("Erasures", may("AdminErase") &&
      button("Erase…", () => begin(bucket).catch(told))), body] };
}
