// Links a bucket to a remote: the versioning on both sides, the rule, and a first check.

import { admin, adminMaybe, may, saveSetting, unchanged, versioningOf, xml, xmlText } from "./api.js";
import { bucketField, nameField, namesOf, validatePrefix } from "./bucket_fields.js";
import { ask, check, choice, Declined, div, field, h, report, warn, warnings } from "./dom.js";

/** @typedef {Record<string, string>} Form @typedef {[string, () => Promise<unknown>]} Step */

/** @param {string} name @param {unknown} on */
const status = (name, on = true) => xml(name, xmlText("Status", on ? "Enabled" : "Disabled"));

/**
 * The rule of `godwit link add`.
 * @param {Form} form
 */
const rule = ({ remote, target, prefix, removals, both }) => xml("ReplicationConfiguration",
  xml("Role"), xml("Rule", xmlText("ID", "link"), xmlText("Priority", 1),
    xmlText("Status", "Enabled"), xml("Filter", xmlText("Prefix", prefix)),
    status("DeleteMarkerReplication"), status("ExistingObjectReplication"),
    status("DeleteReplication", removals || both),
    xml("Destination", xmlText("Bucket", `arn:aws:s3:${remote}::${target}`))),
  both ? xml("Godwit", xmlText("Both", true)) : "");

/** @param {string} bucket */
export const startCheck = (bucket) => admin("POST", "links/check", { bucket });

/**
 * What linking takes, in words and deeds. The remote comes first, because it may refuse.
 * @param {Form} form @param {boolean} isShared the operator accepts another bucket's destination
 */
async function steps(form, isShared) {
  const { bucket, remote, target } = form;
  const there = `${remote}/${target}`;
  const versioning = await versioningOf(bucket);
  const lock = (await adminMaybe("AdminBucket", "buckets", { bucket }))
    ?.configured.includes("object-lock");

  return /** @type {Step[]} */ ([
    may("AdminRemoteBucket") && [`Create ${there}${lock ? " with Object Lock" : ""} unless it ` +
      "exists, and enable its versioning.",
    () => admin("POST", "remotes/bucket", { name: remote, bucket: target, lock }).catch((error) => {
      error.message = error.message.replace(/^bucket: /, "target: "); // as the form calls that bucket
      throw error;
    })],
    versioning !== "Enabled" && [`Enable versioning in ${bucket}. Overwritten ` +
      "and deleted objects then stay as old versions, which take up space.",
    () => saveSetting(bucket, "versioning", status("VersioningConfiguration"))],
    [`Replicate the existing and future objects of ${bucket}${
      form.prefix && ` below ${form.prefix}`} to ${there}${form.both ? " and back" : ""}, ${
      form.removals || form.both ? "with" : "without"} permanent deletions.`,
    async () => {
      await unchanged(false, (await admin("GET", "links")).links
        .some((/** @type {Form} */ l) => l.bucket === bucket));
      await saveSetting(bucket, "replication", rule(form),
        { "x-godwit-try-rights": "true", "x-godwit-shared": String(isShared) });
    }],
    may("AdminLinkCheck") && ["Start a check that compares both buckets.",
      () => startCheck(bucket)],
  ].filter(Boolean));
}

/**
 * After a failure, the button goes on with the step that failed.
 * @param {Form} form
 */
async function review(form) {
  const { bucket, remote, target, prefix } = form;
  const { notices } = await admin("GET", "links", { review: bucket, remote, target, prefix });
  const left = await steps(form, Boolean(notices));
  const lines = left.map(([words]) => h("li", {}, words));
  return ask({ title: `Link ${form.bucket} to ${form.remote}?`, verb: "Link", danger: Boolean(notices),
    body: [h("ol", { class: "changes" }, lines), warnings(notices),
      notices && check("shared", "Replicate both buckets into this one all the same")],
    act: async ({ shared }) => {
      if (notices && !shared) throw new Error("Tick the box, or cancel and choose another bucket at the remote.");
      for (; left.length > 0; left.shift()) {
        await left[0][1]();
        lines.shift().append(h("b", { class: "right" }, " Done."));
      }
    } });
}

/** @param {string} remote */
const targetField = async (remote) => nameField({ label: "Bucket at the remote", name: "target",
  names: await adminMaybe("AdminMoveSource", "moves/source", { remote })
    .then((answer) => namesOf(answer?.buckets ?? []), () => []),
  other: "A new bucket…", about: may("AdminRemoteBucket") ? "It is created if it does not exist."
    : "It must exist and have versioning." });

/** @param {string[]} remotes @param {string[]} linked buckets, whose rules must stay */
export async function addLink(remotes, linked) {
  const remote = choice("remote", remotes);
  const target = div("stack tight");
  const fill = async () => {
    const name = remote.value;
    target.replaceChildren(field("Bucket at the remote",
      h("select", { required: true }, h("option", { value: "" }, `Asking ${name}…`))));
    const fields = await targetField(name);
    if (name === remote.value) target.replaceChildren(...fields.filter(Boolean));
  };

  remote.addEventListener("change", fill);
  fill();
  const done = await ask({ title: "Link a bucket", verb: "Review", body: [
    await bucketField("", linked), field("Remote", remote), target,
    field("Prefix", { name: "prefix" }, "Optional: only names that start with it."),
    check("removals", "Also replicate the permanent deletion of versions"),
    check("both", "Replicate in both directions, with permanent deletions. The remote must be " +
      "a Godwit that has this store as a remote.")],
  act: async (/** @type {Form} */ form) => {
    if (linked.includes(form.bucket)) throw new Error(`${form.bucket} is linked already.`);
    validatePrefix(form.prefix);
    if (!await review(form)) throw new Declined();
    warn((await admin("GET", "links", { review: form.bucket }).catch(() => null))?.notices, true);
  } });
  if (!done) return;
  report("Replication has started.");
}
