// The settings of a bucket. Each section reads and saves its own setting.

import { admin, adminMaybe, all, may, parseXml, s3, saveSetting, setting, settingNotices, text,
  unchanged, xml, xmlText } from "./api.js";
import { remove, tabs, usageOf, visibleBuckets } from "./buckets.js";
import { ask, badge, button, card, choice, div, facts, field, h, hint, notice, pageOf,
  panel, para, report, small, table, told, warnings } from "./dom.js";
import { some, span } from "./format.js";
import { notifications } from "./notify.js";
import { bucketPolicy } from "./policy.js";
import { confirmCompliance, modeField } from "./retention.js";
import { cors, lifecycle, tags } from "./rules.js";

const PRINCIPALS_SHOWN = 100; // a fleet can have thousands of devices
const GIB = 2 ** 30;
const CIPHERS = [["", "None"], ["AES256", "SSE-S3, with the default master key"],
  ["aws:kms", "SSE-KMS, with a master key that you name"]];

/**
 * A dialog that changes one setting.
 * @param {Parameters<typeof ask>[0]} dialog
 */
async function change(dialog) {
  if (!await ask(dialog)) return;
  report("The setting was saved.");
}

// ---- sections ----

async function versioning(bucket) {
  const now = text(parseXml(await setting(bucket, "versioning", true)), "Status");
  const on = now === "Enabled";
  const verb = on ? "Suspend" : "Enable";
  const turn = async () => change({ title: `${verb} versioning?`, verb,
    body: [para(on ? "Existing versions stay. New uploads are no longer kept when they are " +
      "overwritten or deleted." : "Overwritten and deleted objects will be kept as old versions."),
    !now && warnings(await settingNotices({ versioning: "" }))],
    act: () => saveSetting(bucket, "versioning", xml("VersioningConfiguration",
      xmlText("Status", on ? "Suspended" : "Enabled"))) });

  return panel("Versioning", may("s3:PutBucketVersioning") && small(verb, "versioning", turn),
    para(badge(on ? "good" : "off", now || "Off")),
    hint(on ? "Overwritten and deleted objects can be restored. With Object Lock or replication, " +
      "versioning cannot be suspended."
      : "Without versioning, overwritten or deleted objects cannot be restored."));
}

async function lock(bucket, isSet) {
  const loaded = await setting(bucket, "object-lock", isSet);
  const config = loaded && parseXml(loaded);
  const now = (name) => text(config, "Rule", "DefaultRetention", name);
  const unit = now("Years") ? "Years" : "Days";
  const save = async ({ mode, period, unit }) => {
    if (period && mode === "COMPLIANCE") {
      await confirmCompliance(await settingNotices({ compliance: period, unit }));
    }
    await unchanged(loaded, setting(bucket, "object-lock"));
    await saveSetting(bucket, "object-lock", xml("ObjectLockConfiguration",
      xmlText("ObjectLockEnabled", "Enabled"), period && xml("Rule", xml("DefaultRetention",
        xmlText("Mode", mode), xmlText(unit, period)))));
  };
  const edit = async () => change({ title: "Object Lock and default retention", act: save, body: [
    !config && [para("Saving enables Object Lock."),
      warnings(await settingNotices({ "object-lock": "" }))],
    para("New versions cannot be deleted during this period. Existing versions keep ",
      "their retention."),
    div("pair",
      field("Period", { name: "period", type: "number", min: 1, value: now(unit) },
        "Leave it empty for no default."), field("Unit", choice("unit", ["Days", "Years"], unit))),
    modeField("mode", now("Mode"))] });

  return panel("Object Lock", may("s3:PutBucketObjectLockConfiguration") && small("Edit", "Object Lock", edit),
    para(config ? badge("good", "Enabled") : badge("off", "Off")),
    hint(!config ? "Object Lock protects versions from deletion for a retention period. It needs versioning."
      : now(unit) ? `New versions are retained for ${some(Number(now(unit)),
        unit.slice(0, -1).toLowerCase())} in ${now("Mode").toLowerCase()} mode.`
        : "New versions have no default retention."));
}

async function encryption(bucket, isSet) {
  const loaded = await setting(bucket, "encryption", isSet);
  const rule = all(loaded && parseXml(loaded), "Rule")[0];
  const by = all(rule, "ApplyServerSideEncryptionByDefault")[0];
  // A block of SSE-C is in the same document, and stays.
  const block = text(rule, "BlockedEncryptionTypes", "EncryptionType") === "SSE-C"
    ? xml("BlockedEncryptionTypes", xmlText("EncryptionType", "SSE-C")) : "";
  const [cipher, key] = [text(by, "SSEAlgorithm"), text(by, "KMSMasterKeyID")];
  const edit = () => change({ title: "Default encryption", body: [
    field("Encryption", choice("how", CIPHERS, cipher), "Existing objects are not changed."),
    field("Master key", { name: "name", value: key, placeholder: "s3" },
      "Only for SSE-KMS.")],
  act: async ({ how, name }) => {
    await unchanged(loaded, setting(bucket, "encryption"));
    const id = how === "aws:kms" && name ? xmlText("KMSMasterKeyID", name) : "";
    const chosen = how && xml("ApplyServerSideEncryptionByDefault", xmlText("SSEAlgorithm", how), id);
    return chosen || block
      ? saveSetting(bucket, "encryption", xml("ServerSideEncryptionConfiguration", xml("Rule", chosen, block)))
      : saveSetting(bucket, "encryption", "");
  } });

  return panel("Default encryption", may("s3:PutEncryptionConfiguration") && small("Edit", "default encryption", edit),
    para(cipher ? badge("good", cipher === "AES256" ? "SSE-S3" : `SSE-KMS, key ${key || "s3"}`)
      : badge("off", "Off")),
    hint("This applies to uploads that do not ask for encryption themselves."));
}

function storage(bucket, b) {
  const r = b.recoding;
  const edit = () => change({ title: "Storage", body: [
    field("Erasure code", { name: "ec", value: b.ec_set ? b.ec : "" },
      "4+2 means four data shards and two parity shards, and 1+2 means three copies. " +
      "Leave it empty for the default."),
    field("Compression", choice("compression", ["default", "zstd", "off"],
      b.compression_set && b.compression)),
    para("Existing objects are rewritten in the background.")],
  act: async ({ ec, compression }) => {
    await unchanged(b, admin("GET", "buckets", { bucket }),
      ["ec", "ec_set", "compression", "compression_set"]);
    await admin("POST", "buckets", { bucket, ec: ec.trim() || "default", compression });
  } });

  return panel("Storage", may("AdminBucketSet") && small("Edit", "storage", edit),
    facts([["Erasure code", b.ec], ["Compression", b.compression]]),
    r.wanted && hint(`Objects are being rewritten${r.here ? `: ${r.objects_done} of ${
      some(r.objects, "object")} are done${r.eta_s ? `, about ${span(r.eta_s)} left` : ""}` : ""}.`));
}

/** @param {string} bucket @param {NonNullable<Parameters<typeof usageOf>[0]>} usage */
function limits(bucket, usage) {
  const [objects, bytes] = usageOf(usage);
  const edit = () => change({ title: "Limits", body: [
    para("Uploads that would exceed a limit are refused. Nothing is deleted. Leave a ",
      "field empty for no limit."),
    field("Size (GiB)", { name: "gib", type: "number", min: 0, step: "any",
      value: usage.max_bytes / GIB || "" }),
    field("Objects", { name: "objects", type: "number", min: 0,
      value: usage.max_objects || "" })],
  act: async (form) => {
    const zero = ["gib", "objects"].find((name) => form[name] && Number(form[name]) === 0);
    if (zero) throw new Error(`${zero}: a limit must be above 0. To stop uploads, deny them in the bucket policy.`);
    await unchanged(usage, (await visibleBuckets({ bucket }))[0]?.usage, ["max_bytes", "max_objects"]);
    await admin("POST", "limits",
      { bucket, bytes: Math.ceil(form.gib * GIB), objects: Number(form.objects) });
  } });

  return panel("Usage and limits", may("AdminLimitSet") && small("Edit", "limits", edit),
    facts([["Objects", objects], ["Size", bytes]]),
    hint("The size includes old versions. Both numbers include unfinished uploads."));
}

// Under the name minio, the server would otherwise give the policy MinIO's meaning.
const OWN_AGENT = { "x-amz-user-agent": "godwit/console" };
const policy = async (bucket, isSet) => bucketPolicy(bucket, await setting(bucket, "policy", isSet),
  (words) => saveSetting(bucket, "policy", words, OWN_AGENT));

/** @param {string} bucket @param {{ public_policy: boolean, public_acl: boolean }} seen */
function publicNotice(bucket, { public_policy, public_acl }) {
  const close = () => change({ title: "Make the ACL private?", verb: "Make it private",
    body: para("This removes all grants of the bucket's ACL, including those to users."),
    act: () => s3("PUT", bucket, undefined, { query: { acl: "" },
      headers: { "x-amz-acl": "private" } }) }).catch(told);

  return (public_policy || public_acl) && notice({ level: "warn", title: "This bucket is public.",
    advice: [public_policy && "Its bucket policy gives access to anyone. ", public_acl &&
      ["Its ACL gives access to anyone, or to all users. ",
        may("s3:PutBucketAcl") && button("Make the ACL private…", close, "small")]] });
}

async function access(bucket, signal) {
  const who = await adminMaybe("AdminAccessWho", "access/who", { resource: `s3://${bucket}` }, signal);
  const cell = (right) => !right ? "No" : [
    right.some_keys ? "Some keys" : "All keys", right.conditional && ", on conditions",
    hint(right.rule, right.statement && `: ${right.statement}`)];
  const columns = ["Who", "List", "Read", "Write", "Delete"].map((title) => [title, "long fifth"]);

  return who && card("Who has access",
    table("Who has access", columns, who.principals.slice(0, PRINCIPALS_SHOWN).map((p) =>
      [[p.name, hint(p.kind)], cell(p.list), cell(p.read), cell(p.write), cell(p.delete)])),
    who.principals.length > PRINCIPALS_SHOWN && hint(`${who.principals.length - PRINCIPALS_SHOWN
    } more have access. The command godwit access who lists them all.`),
    who.object_acls && hint("ACLs are enabled, so a single object can have other readers."));
}

// ---- the page ----

export async function show([bucket], signal) {
  const [b, [seen]] = await Promise.all([adminMaybe("AdminBucket", "buckets", { bucket }, signal),
    visibleBuckets({ bucket }, signal)]);
  // Without the admin API we do not know which settings exist, and request each of them.
  const isSet = (what) => b === null || b.configured.includes(what);
  const part = (title, promise) => promise.catch((error) => {
    if (error.code === "NoSuchBucket") throw error;
    return card(title, error.status === 403 ? hint("You do not have permission to see this.")
      : h("p", { class: "wrong" }, error.message));
  });
  const [tiles, lists] = await Promise.all([Promise.all([
    part("Versioning", versioning(bucket)),
    part("Object Lock", lock(bucket, isSet("object-lock"))),
    part("Default encryption", encryption(bucket, isSet("encryption"))),
    b && storage(bucket, b)]), Promise.all([
    part("Bucket policy", policy(bucket, isSet("policy"))),
    part("Who has access", access(bucket, signal)),
    part("Lifecycle rules", lifecycle(bucket, isSet("lifecycle"))),
    part("CORS rules", cors(bucket, isSet("cors"))),
    part("Event notifications", notifications(bucket)),
    part("Tags", tags(bucket, isSet("tagging")))])]);

  return { title: `Settings of ${bucket}`, content: [
    tabs(bucket, "Settings",
      may("AdminErase") && h("a", { class: "button", href: pageOf("erasures", bucket) },
        "Erase objects…"),
      may("s3:DeleteBucket") && (seen?.deletable === false ? hint("Only an empty bucket can be deleted.")
        : button("Delete bucket", () => remove(bucket)))),
    seen && publicNotice(bucket, seen),
    seen?.usage && limits(bucket, seen.usage),
    div("tiles wide", tiles), lists,
  ] };
}
