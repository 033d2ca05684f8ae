// Devices at the edge: who waits, who is silent, whose clock is wrong.

import { admin, adminMaybe, may } from "./api.js";
import { newestObjects, recentReadings } from "./device_data.js";
import { allGroups, keyList, readers, showCode, tabs, termFields, termsOf, warnOfPattern, writeOnly }
  from "./device_groups.js";
import { gatherBelow, gatherField, policyCard } from "./device_policy.js";
import { approveButton, isWaiting, waitingCard } from "./device_waiting.js";
import { aside, ask, badge, big, button, card, caution, changed, choice, confirmed, crumbs, Declined,
  div, drawnFrom, empty, facts, field, h, head, hint, live, notice, pageOf, para, redraw, sure, table,
  told, warnings } from "./dom.js";
import { ago, count, size, some, span, time } from "./format.js";
import { adminAll, ROWS } from "./pages.js";
import { parcelCard } from "./parcels.js";

const isChangingHands = (d) => ["changing", "refused"].includes(d.handover_state);

// What needs somebody's eye, as [level, text]; the first counts. None is green, because the
// store knows only a device's last report, and not whether it is online.
function state(d, now) {
  const r = d.report ?? {};
  if (isWaiting(d)) return ["warn", `${d.state === "revoked" ? "revoked, " : ""}waiting for approval`];
  if (d.state === "revoked") return ["off", "revoked"];
  if (d.state === "new") {
    return d.code_expires_ms > now ? ["warn", "not enrolled yet"]
      : ["off", "enrolment code expired"];
  }
  if (d.handover_state === "refused") return ["bad", "changing hands: order refused"];
  if (d.handover_state === "changing") return ["warn", "changing hands"];
  if (!d.seen_ms) return ["warn", "never seen"];
  if (r.damaged > 0) return ["bad", `lost ${some(r.damaged, "object")} to damage`];
  if (r.shed > 0) return ["bad", `${r.lost_files ? "lost or " : ""}dropped ${some(r.shed, "object")}`];
  if (d.waiting?.length > 0) return ["warn", "another machine asks for its name"];
  if (d.overdue) return ["warn", "offline for longer than usual"];
  if (r.delivery_error) return ["warn", "cannot deliver"];
  if (d.policy_state === "foreign") return ["warn", "follows an unknown policy"];
  if (r.sources_down > 0) return ["warn", `${some(r.sources_down, "source")} down`];
  if (r.policy_error) return ["warn", "refused its policy"];
  if (r.policy_unsaved > 0) return ["warn", "cannot save its policy"];
  if (r.set_aside_objects > 0) return ["warn", `set aside ${some(r.set_aside_objects, "object")}`];
  if (r.settings_ignored > 0) return ["warn", "ignores changed settings"];
  if (r.update === "failed") return ["warn", `update to ${r.update_version} failed`];
  if (r.parcel === "failed") return ["warn", "parcel failed"];
  if (r.data_budget) return ["warn", `data budget ${r.data_budget === "reserve" ? "nearly " : ""}used up`];
  if (r.rejected > 0) return ["warn", `rejected ${some(r.rejected, "object")}`];
  if (r.unredacted > 0) return ["warn", `${some(r.unredacted, "object")} not redacted`];
  if (Math.abs(r.skew_ms ?? 0) > 300000) return ["warn", "wrong clock"];
  if (r.parcel === "trial") return ["off", "trying new sources"];
  if (r.update_version) return ["off", `updating to ${r.update_version}`];
  return ["off", "no problem reported"];
}

/** @param {any} terms as the form sends them */
const rights = ({ bucket, prefix, read, seal, recipients, write_only: isWriteOnly }) => [
  `Can ${read ? "read and write" : "write to"} ${bucket}/${prefix}, ` +
    `${isWriteOnly ? "but not" : "and"} delete there; encrypts for `,
  seal === "cluster" ? "the cluster" : keyList(recipients)];

/**
 * Enrols a device that exists again on new terms, if the user agrees.
 * @param {string} body
 */
async function replace(body) {
  const terms = JSON.parse(body);
  const { devices: [d] } = await get(terms.name);
  return ask({ title: `The device ${d.name} already exists`, verb: "Replace its rights",
    danger: true, act: () => admin("POST", "devices", {}, { body }), body: [
      caution("If you go on, this device gets the new rights at once, and ",
        "whoever uses the new code takes its place. To add another device, choose another name."),
      facts([["Now", rights({ ...d.settings, seal: d.settings.format,
        read: d.policy.includes("s3:GetObject") })], ["Afterwards", rights(terms)]])] });
}

async function enroll() {
  const made = await ask({
    title: "Add a device", verb: "Create the code",
    body: [await termFields("The device can only write below this prefix."), gatherField()],
    act: (form) => {
      const body = termsOf(form);
      return admin("POST", "devices", { new: true }, { body }).catch(async (error) => {
        if (error.status !== 412 || !error.message.endsWith("already exists")) throw error;
        return await replace(body) ?? Promise.reject(new Declined());
      }).then(async (answer) => {
        warnOfPattern(form.prefix);
        await gatherBelow({ name: form.name }, form.gather.trim(), () => storedPolicy(form.name));
        return answer;
      });
    },
  });
  if (made) await showCode(made.name, made, "the", "works once, ");
}

const revoke = (name) => sure("Revoke", name, "Its uploads are refused from now on. It " +
  "keeps undelivered objects, and can deliver them if you enrol it again.",
() => admin("POST", "devices/revoke", { name }));

const remove = (name) => admin("GET", "devices", { name, removal: true }).then(({ notices }) =>
  sure("Remove", name, "It disappears from this list. Its objects stay.",
    () => admin("DELETE", "devices", { name }), "#/devices", notices)).catch(told);

const skew = (ms) => ms === undefined ? "–"
  : Math.abs(ms) < 1000 ? "correct" : `${span(Math.abs(ms) / 1000)} ${ms < 0 ? "ahead" : "behind"}`;

async function move(d) {
  const groups = await allGroups();
  if (await ask({ title: `Change the group of ${d.name}`,
    body: field("Group", choice("group", [["", "No group"], ...groups.map((g) => g.name)],
      d.settings.group), "The device keeps its bucket, prefix and recipients. Unless it has a " +
      "policy of its own, the new group's policy replaces the old group's. To give it to another " +
      "owner, run “godwit edge move” with the signing key."),
    act: async ({ group }) => {
      const send = (more) => admin("POST", "devices/move", { name: d.name, group, ...more });
      const { notices } = await send({ "dry-run": "" });
      await (notices ? confirmed({ title: `Move ${d.name} ${group ? `to ${group}` : "out of its group"}?`,
        verb: "Move", body: warnings(notices), act: () => send() }) : send());
    } })) changed();
}

const get = (name, signal) => admin("GET", "devices", { name }, { signal });
const policyOf = (d) => d.settings.policy ? JSON.parse(d.settings.policy.document).policy : {};
const storedPolicy = async (name) => policyOf((await get(name)).devices[0]);
const groupLink = ({ settings: { group } }) =>
  group && h("a", { href: pageOf("device-groups", group) }, group);

async function objects(name, signal) {
  const { devices: [d] } = await get(name, signal);
  return { title: `Newest objects of ${name}`, content: [
    crumbs(["Devices", "#/devices"], [name, pageOf("devices", name)], ["Newest objects"]),
    head(`Newest objects of ${name}`), await newestObjects(d, signal)] };
}

function permissionsCard(d) {
  const r = d.report ?? {};
  const rules = d.settings.policy;
  const added = rules && JSON.parse(rules.document).redact;
  const names = [...added?.json ?? [], ...added?.metadata ?? []];
  const recipients = Array.isArray(r.recipients) ? r.recipients.map(String) : d.settings.recipients;
  // A device may go on with the keys that it has, which can be the cluster's.
  const hasOtherKeys = recipients.some((key) => !d.settings.recipients.includes(key));

  return card("Permissions", facts([
    ["Can write to", `${d.settings.bucket}/${d.settings.prefix}`], writeOnly(d.settings),
    d.settings.handover?.former.length > 0 && ["Delivers older data to",
      d.settings.handover.former.map((place) => `${place.bucket}/${place.prefix}`).join(", ")],
    ["Who can read", hasOtherKeys ? ["Whoever holds these keys, which the device has reported " +
      "and its settings do not all name. The cluster may be one of them:", keyList(recipients)]
      : readers(d.settings.format, recipients)],
    r.settings_error && ["Changed settings ignored", r.settings_error],
    ["Policy", d.policy_state === "foreign"
      ? "The device follows a policy that this store does not have. Save the policy again."
      : rules ? `Version ${rules.version}${rules.inherited ? ", from its group" : ""}; ` +
      `the device has version ${r.policy_version ?? 0}`
      : "None"],
    names.length > 0 && ["Its bucket or group also redacts", names.join(", ")],
    r.policy_error && ["Policy refused", r.policy_error]]));
}

async function summary(d, now, signal) {
  const { name } = d, r = d.report ?? {};
  const rules = d.settings.policy;
  const asOf = `at its last report, ${ago(d.seen_ms, now)}`;
  const { hours } = policyOf(d);
  // Recordings outlast their rule.
  const keeps = rules && (rules.keeps ||
    (await adminMaybe("AdminKept", "devices/kept", { name }, signal))?.rules.length > 0);

  return drawnFrom(d.settings,
    crumbs(["Devices", "#/devices"], [name]),
    head(name, badge(...state(d, now)),
      keeps && h("a", { class: "button", href: pageOf("recordings", name) }, "Recordings"),
      h("a", { class: "button", href: pageOf("devices", name, "objects") }, "Newest objects"),
      may("AdminDeviceMove") && button("Change group", () => move(d).catch(told)),
      d.state === "revoked" ? may("AdminDeviceRemove") && button("Remove", () => remove(name))
        : may("AdminDeviceRevoke") && button("Revoke", () => revoke(name))),
    waitingCard(d),
    d.state === "enrolled" && !d.seen_ms && notice({ level: "warn",
      title: "This device has never reported.",
      advice: "Check that “godwit-edge run” is running on it. “godwit-edge status” on the " +
        "device shows why it cannot reach the cluster." }),
    isChangingHands(d) && notice({ level: "warn",
      title: "This device is changing hands. Until it confirms, its data is its former owner's.",
      advice: r.handover_reason ? `The device says: ${r.handover_reason}.`
        : "It learns of the order with its next report." }),
    div("tiles",
      d.report && card("Not delivered yet",
        big(count(r.backlog_objects), aside(` ${asOf}`)),
        facts([["Size", size(r.backlog_bytes ?? 0)], r.oldest_ms > 0 && ["Oldest", ago(r.oldest_ms, now)],
          hours && ["Hours (UTC)", hours], ["Delivered", count(r.delivered)],
          ["Files waiting in watched folders", count(r.watch_waiting)]], "counts")),
      d.report && card("Problems", hint(`As counted ${asOf}.`), facts([
        ["Rejected by the device", count(r.rejected)],
        ["Refused by the cluster", count(r.refused)], ["Lost or dropped", count(r.shed)],
        ["Lost to damage", count(r.damaged)],
        ["Encrypted without redaction", count(r.unredacted)]], "counts"),
      r.delivery_error && facts([["Cannot deliver", r.delivery_error]]),
      r.set_aside_objects > 0 && facts([["Refused and set aside",
        `${count(r.set_aside_objects)}: ${r.set_aside_reason}`]]),
      r.source_error && facts([["Sources that are down", r.source_error]])),
      card("Device", facts([
        ["Last seen", ago(d.seen_ms, now)], ["Enrolled", time(d.enrolled_ms)],
        d.seen_ms > 0 && ["Next report due by", time(d.seen_ms + d.overdue_after_ms)],
        d.settings.group && ["Group", groupLink(d)],
        d.handover_state === "done" && r.handover_ms > 0 && ["Changed hands", time(r.handover_ms)],
        r.data_month >= 0 && ["Traffic this month", size(r.data_month)],
        ["Clock", skew(r.skew_ms)],
        d.report && ["Flash written", size(r.flash_bytes ?? 0)],
        ["Agent version", r.version ?? "–"],
        d.report && ["Updates", r.update_error ?? (r.update ? "Enabled" : "Off")]])),
      await parcelCard(d, signal),
      permissionsCard(d)));
}

const policyPart = (d) => drawnFrom(d.settings.policy,
  policyCard({ name: d.name }, policyOf(d),
    "Only the changed fields become the device's own, and an empty policy removes all of those. " +
    "It still redacts what its group and its bucket do.",
    () => storedPolicy(d.name)));

async function one(name, signal) {
  const [above, below] = [div("stack"), div("stack")];
  let readings; // They take a hundred requests, and show their own times.

  await live(async () => {
    const { devices: [d], now_ms: now } = await get(name, signal);
    redraw(above, [await summary(d, now, signal)]);
    redraw(below, [policyPart(d)]);
    readings ??= recentReadings(d, signal);
  }, signal);
  return { title: name, content: [above, readings, below] };
}

// Whether a device has each of the words. "group:NAME" matches only that group.
const matches = (words) => ({ d, text }) => words.every((word) => word.startsWith("group:")
  ? d.settings.group === word.slice("group:".length) : text.includes(word.toLowerCase()));

const list = (found, now) => table("Devices", [["Device"], ["State", "wraps"], ["Group"],
  ["Last report", "when"], ["Backlog then", "number"], ["Clock", "side wraps"],
  ["Flash written", "number side"], ["", "do wraps"]],
found.map(({ d, is }) => [
  [h("a", { href: pageOf("devices", d.name), class: "main" }, d.name),
    d.settings.format === "cluster" && h("div", {}, aside("the cluster can read"))],
  badge(...is), groupLink(d), ago(d.seen_ms, now),
  d.report ? [size(d.report.backlog_bytes ?? 0),
    d.report.oldest_ms > 0 && h("div", {}, aside(`oldest ${ago(d.report.oldest_ms, now)}`))] : "",
  d.report ? skew(d.report.skew_ms) : "",
  d.report ? size(d.report.flash_bytes ?? 0) : "",
  [d.waiting?.length === 1 && approveButton(d, d.waiting[0]),
    d.settings.policy?.keeps && h("a", { href: pageOf("recordings", d.name),
    "aria-label": `Recordings of ${d.name}` }, "Recordings"),
  h("a", { href: pageOf("devices", d.name, "objects"),
    "aria-label": `Newest objects of ${d.name}` }, "Objects")]]));

// The sum of what the devices have reported, and how old that may be.
function backlogOf(found, now) {
  const reported = found.map(({ d }) => d).filter((d) => d.report);
  const objects = reported.reduce((n, d) => n + (d.report.backlog_objects ?? 0), 0);
  const oldest = ago(reported.reduce((ms, d) => Math.min(ms, d.seen_ms), now), now);
  if (reported.length === 0) return found.length > 0 && " no report yet";
  return ` ${some(objects, "object")} not delivered at ${found.length === 1
    ? `its last report, ${oldest}` : `their last reports, of which the oldest came ${oldest}`}`;
}

export async function search([words = ""], signal) {
  const body = h("div", {});
  const total = h("div", { class: "more" });
  const which = choice("which", [["", "All devices"], ["attention", "Need attention"]], "",
    "Which devices");
  const find = h("input", { type: "search", name: "words", value: words,
    "aria-label": "Search devices", placeholder: "Name, group, state or version" });
  const parts = [div("search", which, find), h("div", {}, total, body)];
  const none = empty("No devices yet", para("Devices run ", h("code", {}, "godwit-edge"),
    ", which encrypts objects, keeps them through power cuts and days offline, ",
    "and delivers each exactly once."));
  let rows, now, most = ROWS;

  function draw(limit = most) {
    const found = rows.filter(matches(find.value.split(/\s+/)))
      .filter(({ is: [level] }) => !which.value || level === "warn" || level === "bad");
    const backlog = backlogOf(found, now);
    most = limit;
    redraw(body, [found.length > 0 ? list(found.slice(0, most), now) : empty("No matches")]);
    // Only the number of devices is read aloud, because the age changes all the time.
    redraw(total, [hint(h("span", { role: "status" }, found.length > most && `The first ${count(most)} of `,
      some(found.length, "device")), backlog && `;${backlog}`),
    found.length > most && button("Show more", () => draw(most + ROWS))].filter(Boolean));
  }
  async function look() {
    const answer = await adminAll("devices", "devices", "name", {}, signal);
    now = answer.now_ms;
    rows = answer.devices.map((d) => {
      const is = state(d, now);
      return { d, is, text: [d.name, is[1], d.settings.group, d.report?.version]
        .filter((part) => typeof part === "string").join(" ").toLowerCase() };
    });
    none.hidden = rows.length > 0;
    parts.forEach((part) => { part.hidden = !none.hidden; });
    draw();
    return rows.length;
  }
  find.addEventListener("input", () => draw(ROWS));
  which.addEventListener("change", () => draw(ROWS));

  await live(look, signal);
  return { title: "Devices", content: [
    head("Devices", may("AdminDevicePut") && button("Add a device", enroll, "primary")), tabs("Devices"),
    parts, none] };
}

export const show = ([name, part], signal) => !name ? search([], signal)
  : part === "objects" ? objects(name, signal) : one(name, signal);
