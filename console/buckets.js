// The buckets that the user can use, and the header that the pages of one bucket share.

import { admin, may, s3, settingNotices } from "./api.js";
import { ask, badge, button, check, crumbs, empty, field, h, head, icon, pageOf, para, small, sure,
  warnings } from "./dom.js";
import { count, size, time } from "./format.js";
import { filtered } from "./pages.js";

export const tabs = (bucket, here, ...more) => [
  crumbs(["Buckets", "#/buckets"], [bucket]),
  head(bucket, more),
  h("nav", { class: "tabs", "aria-label": "Bucket" }, [["Objects", "objects"],
    may("s3:ListBucketVersions") && ["Deleted", "deleted"], ["Settings", "bucket"],
    may("AdminPolicy") && ["Data policy", "policy"],
    may("s3:ListBucketVersions") && ["Calendar", "calendar"]].filter(Boolean)
    .map(([name, page]) => h("a", { href: pageOf(page, bucket),
      "aria-current": name === here && "page" }, name)))];

async function make() {
  const locking = check("lock", "Enable Object Lock, so that versions can be protected from deletion");
  const warned = h("div", { role: "status", hidden: true });
  locking.addEventListener("change", async (event) => {
    warned.hidden = !event.target.checked;
    warned.replaceChildren(...warnings(await settingNotices({ versioning: "", "object-lock": "" })));
  });
  const name = await ask({
    title: "Create a bucket", verb: "Create",
    body: [
      field("Name", { name: "name", required: true, minlength: 3,
        maxlength: 63, autocapitalize: "off" },
      "Use 3 to 63 lower-case letters, digits, dots and hyphens."),
      locking, warned,
    ],
    act: async ({ name, lock }) => {
      // In us-east-1, creating a bucket again would succeed and reset its ACL.
      if ((await visibleBuckets({ bucket: name })).length > 0) {
        throw new Error(`The bucket ${name} already exists.`);
      }
      await s3("PUT", name, undefined, { headers: lock
        ? { "x-amz-bucket-object-lock-enabled": "true" } : {} });
      return name;
    },
  });
  if (name) location.hash = pageOf("objects", name);
}

const open = () => ask({ title: "Open a bucket", verb: "Open",
  body: field("Name", { name: "name", required: true, autocapitalize: "off" },
    "If you have access to only one folder, enter bucket/folder."),
  act: ({ name }) => {
    const [bucket, ...folders] = name.trim().replace(/^s3:\/\//, "").split("/").filter(Boolean);
    if (!bucket) throw new Error("Enter the name of a bucket.");
    location.hash = pageOf("objects", bucket, folders.map((part) => `${part}/`).join(""));
  } });

export const remove = (name) => sure("Delete", name,
  "A bucket can be deleted only if it has no objects and no old versions.",
  () => s3("DELETE", name), "#/buckets");

/** @param {{ bucket?: string }} query @param {AbortSignal} [signal] */
export const visibleBuckets = async (query, signal) =>
  (await admin("GET", "console/buckets", query, { signal })).buckets;

/**
 * The objects and the size of a bucket, each with its limit if it has one.
 * @param {{ counted: boolean, warning: boolean, objects: number, bytes: number,
 *   max_objects: number, max_bytes: number }} [usage] missing if the user may not list it
 */
export const usageOf = (usage) => [["objects", count], ["bytes", size]].map(([name, show]) => {
  const max = usage?.[`max_${name}`];
  return !usage ? "" : !usage.counted ? "Counting…"
    : h("span", { class: max > 0 && usage.warning && "warn" }, show(usage[name]),
      max > 0 && ` of ${show(max)}`);
});

export async function show(_, signal) {
  const buckets = await visibleBuckets({}, signal);
  const row = (b) => ({ name: b.name, cells: [
    h("a", { href: pageOf("objects", b.name), class: "main" }, icon("buckets"), b.name),
    b.public_policy || b.public_acl ? badge("bad", "Public") : badge("off", "Private"),
    ...usageOf(b.usage), time(b.created_ms),
    [h("a", { href: pageOf("bucket", b.name), "aria-label": `Settings of ${b.name}` }, "Settings"),
      b.deletable && small("Delete", b.name, () => remove(b.name))]] });

  return {
    title: "Buckets",
    content: [
      head("Buckets", button("Open by name", open),
        may("s3:CreateBucket") && button("Create bucket", make, "primary")),
      buckets.length > 0
        ? filtered("Buckets", [["Name"], ["Access"], ["Objects", "number"], ["Size", "number"],
          ["Created", "side"], ["", "do"]], buckets.map(row))
        : empty("No buckets yet", para("Create a bucket here or with any S3 client. If ",
          "someone has shared a folder with you, open it by name.")),
    ],
  };
}
