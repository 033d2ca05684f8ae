// The event notifications of a bucket. Rules that the form cannot make are kept as they are.

import { adminMaybe, all, may, parseXml, saveSetting, setting, text, unchanged, xml, xmlText } from "./api.js";
import { validatePrefix } from "./bucket_fields.js";
import { ask, button, changed, choice, field, h, hint, panel, small, sure, table } from "./dom.js";

const KINDS = [["ObjectCreated:*", "created"], ["ObjectRemoved:*", "deleted"],
  ["LifecycleExpiration:*", "expired by a lifecycle rule"], ["ObjectTagging:*", "tagged"],
  ["ObjectAcl:Put", "given another ACL"]];
const label = (event) => KINDS.find(([name]) => event === `s3:${name}`)?.[1] ?? event;

// Of one rule: its target, and what a name has to begin and end with.
const targetOf = (rule) => ["Queue", "Topic", "CloudFunction"]
  .map((name) => text(rule, name)).join("")
  .replace(/^(arn:minio:.*):[^:]*$/, "$1").split(":").at(-1);
const filterOf = (rule) => ["prefix", "suffix"].map((name) =>
  text(all(all(all(rule, "Filter")[0], "S3Key")[0], "FilterRule")
    .find((f) => text(f, "Name").toLowerCase() === name), "Value"));

const filter = (name, value) => value && xml("FilterRule", xmlText("Name", name),
  xmlText("Value", value));
const written = ({ event, target, prefix, suffix }) => xml("QueueConfiguration",
  xmlText("Queue", `arn:aws:sqs:::${target}`), xmlText("Event", `s3:${event}`),
  xml("Filter", xml("S3Key", filter("prefix", prefix), filter("suffix", suffix))));

export async function notifications(bucket) {
  const read = () => setting(bucket, "notification", true);
  const [loaded, known] = await Promise.all([read(), adminMaybe("AdminEvents", "events", {})]);
  const save = (next) => unchanged(loaded, read()).then(() =>
    saveSetting(bucket, "notification", xml("NotificationConfiguration", ...next)));
  const rules = [...parseXml(loaded).children];
  const raw = rules.map((rule) => rule.outerHTML);
  const add = () => ask({ title: "Add an event notification", verb: "Add", body: [
    field("When an object is", choice("event", KINDS)),
    field("Prefix", { name: "prefix" }, "Optional: only names that start with it."),
    field("Suffix", { name: "suffix" }, "Optional: only names that end with it."),
    field("Target", known ? choice("target", known.targets.map((t) => t.name))
      : h("input", { name: "target", required: true }))],
  act: (form) => {
    validatePrefix(form.prefix);
    return save([...raw, written(form)]).then(changed);
  } });
  const hasTargets = known?.targets.length !== 0, edits = may("s3:PutBucketNotification");

  return panel("Event notifications", edits && hasTargets && button("Add notification", add, "small"),
    hint("The bucket can notify an HTTP endpoint or a broker when objects change. ",
      !hasTargets && may("AdminEventTarget") && [h("a", { href: "#/events" }, "Add a target"), " first."]),
    rules.length > 0 && table("Event notifications", [["When an object is"], ["Prefix"],
      ["Suffix"], ["Target"], ["", "do"]], rules.map((rule, i) => [
      all(rule, "Event").map((e) => label(e.textContent)).join(", "),
      ...filterOf(rule), targetOf(rule),
      edits && small("Remove", `notification ${i + 1}`, () => sure("Remove", "this notification",
        `These events will no longer be sent to ${targetOf(rule)}.`,
        () => save(raw.filter((_, n) => n !== i))))])));
}
