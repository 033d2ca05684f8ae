// Servers and drives: their state, how full they are, and what the cluster survives without
// each of them.

import { admin, adminMaybe, may } from "./api.js";
import { aside, ask, badge, button, card, changed, check, command, div, facts, h, head, hint, live,
  para, redraw, report, small, table, told } from "./dom.js";
import { count, size, some, time } from "./format.js";
import { drivesOf, redundancy, silent } from "./health.js";
import { condition, movesLeft } from "./overview.js";

const LEVELS = { up: "good", draining: "warn", full: "warn", awaited: "warn", removed: "off" };
const STATES = { silent: "down", awaited: "starting" };
const VOTERS_SAFE = 3; // the fewest that survive the loss of one

/** @typedef {{ kind: "server" | "drive", id: number, name: string }} Part */

/** @param {Part} part @param {string} action @param {object} [more] */
const post = ({ kind, id }, action, more) =>
  admin("POST", `${kind}s`, { [kind]: id, action, ...more });

// ---- what the cluster survives ----

/** @param {{ drives: number, lost: number, says: string }} f */
const survives = ({ drives, lost, says }) =>
  drives > 0 ? says : h("b", { class: lost > 0 ? "wrong" : "warn" }, says);

/** @param {number[]} needed @param {number} id */
const quorum = (needed, id) => needed.includes(id) &&
  h("b", { class: "wrong" }, " The cluster loses its quorum and cannot serve requests.");

/** @param {Part} part @param {boolean} isDown */
async function forecast(part, isDown) {
  const [f, s] = await Promise.all([post(part, "forecast"), admin("GET", "status")]);
  const isServer = part.kind === "server";
  const voters = s.cluster.servers.filter((x) => x.roles.includes("meta") && x.state === "in");
  const { advice, more } = redundancy(s);
  const others = voters.filter((x) => x.id !== part.id).length;

  return facts([["Now", survives(f.now)],
    !isDown && [isServer ? "If it stops" : "If it fails", [survives(f.stopped),
      isServer && quorum(s.survives.quorum_needs, part.id)]],
    [isDown ? "After rebuilding" : "After draining", [f.homeless > 0 ? [h("b", { class: "warn" },
      "The other drives cannot take all of its shards. Add a drive or a server first. "),
    isDown && survives(f.moved)] : survives(f.moved),
    isServer && others < VOTERS_SAFE && others < voters.length && h("b", { class: "warn" },
      others === 0 ? " No other server can hold the catalogue."
        : ` With only ${some(others, "server")} for the catalogue, one failure can stop the cluster.`)]],
    ["Disks and data folders", [advice, more && ` ${more}`]]]);
}

// ---- actions ----

/** @param {Part} part @param {string} action @param {string} done @param {object} [more] */
async function act(part, action, done, more) {
  await post(part, action, more);
  return done;
}

/** @param {Part} part */
const impact = async (part) => ask({ title: `What happens without ${part.name}?`,
  body: await forecast(part, false) });

/** @param {Part} part */
const drain = async (part) => ask({ title: `Drain ${part.name}?`, verb: "Drain",
  body: [para("Its data moves to other drives while reads and writes continue. When it ",
    "is empty, you can remove it. You can cancel at any time."), await forecast(part, false)],
  act: () => act(part, "drain", `Started to drain ${part.name}.`) }).then(report);

/** @param {Part} part @param {boolean} isDown */
async function remove(part, isDown) {
  const lost = check("force", "It is lost for good. Rebuild its data from parity, if there is any.");
  report(await ask({ title: `Remove ${part.name}?`, verb: "Remove", danger: true,
    body: [para("This cannot be undone. ", isDown
      ? "The cluster refuses the removal if objects would be lost." : "It must be empty first."),
    await forecast(part, isDown), isDown && lost],
    act: ({ force }) => act(part, "remove", `Removed ${part.name}.`, force && { force: true }) }));
}

/** @param {Part} part @param {boolean} isDraining @param {boolean} isDown */
function actions(part, isDraining, isDown) {
  const action = (label, run) => small(label, part.name, () => run().catch(told));
  return may(part.kind === "server" ? "AdminServer" : "AdminDrive") && [
    !isDown && !isDraining && [action("Check impact", () => impact(part)),
      action("Drain…", () => drain(part))],
    isDraining && action("Cancel draining", () =>
      act(part, "resume", `Stopped draining ${part.name}.`).then(report)),
    (isDown || isDraining) && action("Remove…", () => remove(part, isDown))];
}

// ---- growing ----

async function addServer(s) {
  const here = s.cluster.servers.find((x) => x.id === s.cluster.server);
  const secure = s.cluster.servers.some((x) => x.endpoint?.startsWith("https:"));
  const { token } = await admin("POST", "tokens", { expires: 3600, uses: 1,
    note: "made in the console" });

  await ask({ title: "Add a server", body: [
    para("Run this on the new machine. HOST is the address at which the other servers ",
      "reach it. A zone is a group of servers that can fail together, such as a rack."),
    command("godwit server --data /srv/godwit --listen HOST:9000 " +
      (secure ? "--tls auto " : "") +
      `--cluster HOST:9100 --zone ZONE --join ${here.address} --token ${token}`),
    secure && hint("If the other servers have --tls-cert and --tls-key, add those too."),
    hint("The token is shown only now, and is valid for one server ",
      "and one hour. Data moves to the new drives automatically."),
  ] });
  changed();
}

const addDrive = () => ask({ title: "Add a drive", body: [
  para("Restart its server with one more --drive option:"),
  command("godwit server … --drive /mnt/new"),
  hint("Data moves to the new drive automatically."),
] });

// ---- the map ----

const fullness = (d) => d.used_bytes / (d.used_bytes + d.free_bytes || 1);

const drive = (d) => h("li", { class: `drive ${LEVELS[d.state] ?? "bad"}` },
  h("span", { class: "id" }, d.id),
  h("progress", { max: 1, value: fullness(d).toFixed(3),
    class: fullness(d) > 0.85 ? "full" : "",
    "aria-label": `Drive ${d.id}: ${d.state}, ${Math.round(100 * fullness(d))}% full` }),
  aside(d.state === "up" ? size(d.used_bytes) : STATES[d.state] ?? d.state));

function server(x, s) {
  const isDown = silent(s).includes(x);
  const state = isDown ? badge("bad", "down") : x.awaited ? badge("warn", "starting")
    : x.state === "draining" ? badge("warn", "draining") : badge("good", "up");

  return h("article", { class: isDown ? "card down" : "card" },
    div("head", h("h3", {}, x.name), state),
    hint(`Server ${x.id} · ${x.address} · `, x.id === s.catalogue.leader ? "leader"
      : x.catalogue === "votes" ? "voter" : "non-voter"),
    h("ul", { class: "drives" }, s.cluster.drives.filter((d) => d.server === x.id).map(drive)),
    div("actions",
      actions({ kind: "server", id: x.id, name: x.name }, x.state === "draining", isDown)));
}

const map = (s) => [...new Set(s.cluster.servers.map((x) => x.zone))].sort()
  .map((zone) => h("section", { class: "zone", "aria-label": `Zone ${zone}` },
    h("h2", {}, `Zone ${zone}`),
    s.cluster.servers.filter((x) => x.zone === zone).map((x) => server(x, s))));

function drives(s) {
  const names = new Map(s.cluster?.servers.map((x) => [x.id, x.name]));
  const paths = new Map(s.drives.map((d) => [d.id, d.path]));
  const labels = new Map(s.labels?.flatMap((l) => l.drives.map((id) => [id, l.name])));
  const columns = [["Drive"], ["Location", "long"], ["State"], ["Used", "number"],
    ["Free", "number"], ["Shards", "number"], ["", "do"]];

  return table("Drives", columns, drivesOf(s).map((d) => [h("b", {}, `Drive\u00a0${d.id}`),
    [names.get(d.server), paths.has(d.id) && aside(` ${paths.get(d.id)}`),
      labels.has(d.id) && aside(` (${labels.get(d.id)})`)],
    [badge(LEVELS[d.state] ?? "bad", STATES[d.state] ?? d.state),
      d.reason && d.state !== "silent" && aside(` ${d.reason}`)],
    ...d.state === "silent" ? ["", "", ""]
      : [size(d.used_bytes), size(d.free_bytes), count(d.shards)],
    s.cluster && d.state !== "silent" && actions({ kind: "drive", id: d.id,
      name: `drive ${d.id}` }, d.draining, d.state === "failed")]));
}

const moving = ({ layout: l }) => l.moves_left > 0 && div("card",
  para(`Data is moving to other drives: ${movesLeft(l)}.`),
  h("progress", { max: l.moves_left + l.moves_made, value: l.moves_made, "aria-label": "Moved" }));

// ---- tokens ----

async function tokens(signal) {
  // This fails without a quorum, when the rest of the page matters most.
  const list = (await adminMaybe("AdminTokens", "tokens", {}, signal).catch(() => null))
    ?.tokens.filter((t) => t.uses > 0) ?? [];
  if (list.length === 0) return null;
  return [h("h2", {}, "Join tokens"), table("Tokens",
    [["Token"], ["Note"], ["Expires", "when"], ["Uses left", "number"], ["", "do"]],
    list.map((t) => [h("code", {}, t.id), t.note, time(t.expires_ms), t.uses,
      may("AdminTokenRevoke") && small("Revoke", t.id, () => admin("DELETE", "tokens", { id: t.id })
        .then(changed, told))]))];
}

// ---- the page ----

const alone = () => card("Single server",
  para("To let other servers join, restart this one with a cluster address:"),
  command("godwit server … --cluster HOST:9100"));

export async function show(_, signal) {
  const body = div("stack");
  let s;

  async function look() {
    s = await admin("GET", "status", {}, { signal });
    redraw(body, [
      ...condition(s),
      s.cluster ? moving(s.cluster) : alone(),
      s.cluster && div("zones", map(s)),
      drives(s),
    ].filter(Boolean));
  }

  await live(look, signal);
  return { title: "Servers", content: [
    head("Servers and drives",
      button("Add a drive", addDrive),
      s.cluster && may("AdminTokenCreate") && button("Add a server", () => addServer(s).catch(told),
        "primary")),
    body, s.cluster && await tokens(signal),
  ] };
}
