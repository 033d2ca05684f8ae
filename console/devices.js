// Devices at the edge: who waits, who is silent, whose clock is wrong.

import { admin } from "./api.js";
import { ask, badge, button, card, changed, choice, command, crumbs, empty, facts, field, h,
  head, hint, pageOf, sure, table } from "./dom.js";
import { ago, count, size, some, span, time } from "./format.js";

const PAGE = 500;

// What needs somebody's eye, as [level, text]; the first counts.
function state(d, now) {
  const r = d.report ?? {};
  if (d.state === "revoked") return ["off", "revoked"];
  if (d.state === "new") {
    return d.code_expires_ms > now ? ["warn", "not enrolled yet"]
      : ["off", "enrolment code expired"];
  }
  if (r.damaged > 0) return ["bad", `lost ${some(r.damaged, "object")} to damage`];
  if (r.shed > 0) return ["bad", `dropped ${some(r.shed, "object")}`];
  if (d.overdue) return ["warn", "silent for longer than usual"];
  if (r.sources_down > 0) return ["warn", `${some(r.sources_down, "source")} down`];
  if (r.update === "failed") return ["warn", `update to ${r.update_version} failed`];
  if (r.data_budget) return ["warn", r.data_budget === "reserve" ? "data budget nearly used up"
    : "data budget used up"];
  if (r.rejected > 0) return ["warn", `rejected ${some(r.rejected, "object")}`];
  if (r.unredacted > 0) return ["warn", `${some(r.unredacted, "object")} not redacted`];
  if (Math.abs(r.skew_ms ?? 0) > 300000) return ["warn", "wrong clock"];
  if (r.update_version) return ["good", `updating to ${r.update_version}`];
  return ["good", "ok"];
}

async function enroll() {
  const made = await ask({
    title: "Add a device", verb: "Create the code",
    body: [
      field("Name", h("input", { name: "name", required: true }),
        "Use letters, digits, dots, hyphens and underscores."),
      field("Bucket", h("input", { name: "bucket", required: true })),
      field("Prefix", h("input", { name: "prefix" }),
        "The device can only write below this prefix. Default: NAME/."),
      field("Who can read its objects", choice("seal", [
        ["end-to-end", "Only the holders of the public keys below"],
        ["cluster", "Users with access to the bucket"]])),
      field("Public keys", h("textarea", { name: "recipients", rows: "2",
        class: "short" }),
      "One per line, as “godwit identity create” prints them (age1…). Optional if users " +
        "with access to the bucket can read the objects."),
    ],
    act: ({ name, bucket, prefix, seal, recipients }) => admin("POST", "devices", {}, {
      body: JSON.stringify({ name, bucket, seal, prefix: prefix || `${name}/`,
        recipients: recipients.split(/\s+/).filter(Boolean) }) }),
  });
  if (!made) return;
  await ask({ title: `Enrol ${made.name}`, body: [
    h("p", {}, "Run this on the device. The code is shown only now, works once, and ",
      `expires ${time(made.expires_ms)}.`),
    command(`godwit-edge enroll --gateway ${location.origin} --code ${made.code}`)] });
  changed();
}

const revoke = (name) => sure("Revoke", name, "Its uploads are refused from now on. It " +
  "keeps undelivered objects, and can deliver them if you enrol it again.",
() => admin("POST", "devices/revoke", { name }));

const remove = (name) => sure("Remove", name, "It disappears from this list. Its objects stay.",
  () => admin("DELETE", "devices", { name }), "#/devices");

const skew = (ms) => ms === undefined ? "–"
  : Math.abs(ms) < 1000 ? "correct" : `${span(Math.abs(ms) / 1000)} ${ms < 0 ? "ahead" : "behind"}`;

async function one(name, signal) {
  const { devices: [d], now_ms: now } = await admin("GET", "devices", { name },
    { signal });
  const r = d.report ?? {};
  const rules = d.settings.policy;
  const recipients = Array.isArray(r.recipients) ? r.recipients.map(String) : d.settings.recipients;

  return { title: name, content: [
    crumbs(["Devices", "#/devices"], [name]),
    head(name, badge(...state(d, now)),
      d.state === "revoked" ? button("Remove", () => remove(name))
        : button("Revoke", () => revoke(name))),
    h("div", { class: "tiles" },
      card("Not delivered yet",
        h("p", { class: "big" }, count(r.backlog_objects ?? 0),
          h("small", {}, ` objects, ${size(r.backlog_bytes ?? 0)}`)),
        facts([r.oldest_ms > 0 && ["Oldest", ago(r.oldest_ms, now)],
          ["Delivered", count(r.delivered ?? 0)],
          ["Files waiting in watched folders", count(r.watch_waiting ?? 0)]], "counts")),
      card("Problems", facts([
        ["Rejected by the device", count(r.rejected ?? 0)],
        ["Refused by the cluster", count(r.refused ?? 0)], ["Dropped", count(r.shed ?? 0)],
        ["Lost to damage", count(r.damaged ?? 0)],
        ["Encrypted without redaction", count(r.unredacted ?? 0)]], "counts"),
      r.set_aside_objects > 0 && facts([["Refused and set aside",
        `${count(r.set_aside_objects)}: ${r.set_aside_reason}`]]),
      r.source_error && facts([["Sources that are down", r.source_error]])),
      card("Device", facts([
        ["Last seen", `${ago(d.seen_ms, now)}`], ["Enrolled", time(d.enrolled_ms)],
        d.seen_ms > 0 && ["Next report due by", time(d.seen_ms + d.overdue_after_ms)],
        d.settings.group && ["Group", d.settings.group],
        r.data_month >= 0 && ["Traffic this month", size(r.data_month)],
        ["Clock", skew(r.skew_ms)],
        ["Flash written", size(r.flash_bytes ?? 0)],
        ["Agent version", r.version ?? "–"],
        ["Updates", r.update_error ?? (r.update ? "Enabled" : "Off")]])),
      card("Permissions", facts([
        ["Can write to", `${d.settings.bucket}/${d.settings.prefix}`],
        ["Encrypts for", recipients.length > 0
          ? recipients.map((k) => h("code", {}, k)) : "The cluster only"],
        r.settings_error && ["Changed settings ignored", r.settings_error],
        ["Policy", rules ? `Version ${rules.version}; the device has version ${r.policy_version ?? 0}`
          : "None"],
        r.policy_error && ["Policy refused", r.policy_error]]))),
    rules && h("details", { class: "card" }, h("summary", {}, "Show the device policy"),
      h("pre", { tabindex: "0" }, JSON.stringify(JSON.parse(rules.document).policy, null, 2))),
  ] };
}

async function all(signal) {
  const devices = [];
  let now;
  for (let page = null; !page || page.length === PAGE;) {
    ({ devices: page, now_ms: now } = await admin("GET", "devices",
      { after: devices.at(-1)?.name, max: PAGE }, { signal }));
    devices.push(...page);
  }
  return [devices, now];
}

export async function show([name], signal) {
  if (name) return one(name, signal);
  const [devices, now] = await all(signal);
  const sum = (field) => devices.reduce((n, d) => n + (d.report?.[field] ?? 0), 0);

  return { title: "Devices", content: [
    head("Devices",
      devices.length > 0 && hint(`${some(devices.length, "device")}; ${
        some(sum("backlog_objects"), "object", "objects")} not delivered yet`),
      button("Add a device", enroll, "primary")),
    devices.length > 0 ? table("Devices", [["Device"], ["State"], ["Last seen", "when"],
      ["Backlog", "number"], ["Oldest in backlog", "side"], ["Clock", "side"],
      ["Flash written", "number side"]],
    devices.map((d) => [
      h("a", { href: pageOf("devices", d.name), class: "main" }, d.name),
      badge(...state(d, now)), ago(d.seen_ms, now),
      d.report ? size(d.report.backlog_bytes ?? 0) : "",
      d.report?.oldest_ms ? ago(d.report.oldest_ms, now) : "",
      d.report ? skew(d.report.skew_ms) : "",
      d.report ? size(d.report.flash_bytes ?? 0) : ""]))
      : empty("No devices yet", h("p", {}, "Devices run ", h("code", {}, "godwit-edge"),
        ", which encrypts objects, keeps them through power cuts and days offline, ",
        "and delivers each exactly once.")),
  ] };
}
