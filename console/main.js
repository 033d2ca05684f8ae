// The frame around all pages: signing in, the menu, and which page is shown.

import { endSession, enter, loadPermissions, may, signOut, whenOver, who } from "./api.js";
import { ask, button, div, h, icon, para, shut, stopTransfers, transferTitles, tray, wasShut }
  from "./dom.js";
import { finishSignIn, reasonOf, showSignIn } from "./signin.js";
import { themeButton } from "./theme.js";
import { trouble } from "./trouble.js";
import { forgetUploads } from "./upload.js";
import * as audit from "./audit.js";
import * as bucket from "./bucket.js";
import * as buckets from "./buckets.js";
import * as calendar from "./calendar.js";
import * as demands from "./demands.js";
import * as deviceGroups from "./device_groups.js";
import * as devices from "./devices.js";
import * as encryption from "./encryption.js";
import * as erasures from "./erasures.js";
import * as events from "./events.js";
import * as groups from "./groups.js";
import * as keys from "./keys.js";
import * as object from "./object.js";
import * as objects from "./objects.js";
import * as overview from "./overview.js";
import * as recordings from "./recordings.js";
import * as replication from "./replication.js";
import * as servers from "./servers.js";
import * as users from "./users.js";

// The menu's groups. An entry has a name, a title, a page, and the admin operations of which
// the page needs one. #/NAME/ARGUMENT/... shows pages[NAME](arguments, life).
const sections = {
  Store: [
    ["overview", "Overview", overview.show, "Status"],
    ["buckets", "Buckets", buckets.show],
    ["servers", "Servers", servers.show, "Status"],
  ],
  Access: [
    ["users", "Users and groups", users.show, "AdminUsers"],
    ["keys", "Access keys", keys.show, "AdminKeys", "OwnKeys"],
  ],
  Connections: [
    ["devices", "Devices", devices.show, "AdminDevices"],
    ["replication", "Replication", replication.show, "AdminLinks"],
    ["events", "Events", events.show, "AdminEvents"],
  ],
  Privacy: [
    ["encryption", "Encryption", encryption.show, "AdminMasterKeys"],
    ["erasures", "Erasures", erasures.show, "AdminErasures"],
    ["audit", "Audit log", audit.show, "AdminAudit"],
  ],
};
const UNGROUPED_MAX = 4; // so short a menu needs no headings
const menu = Object.values(sections).flat();
const offered = (entries = menu) =>
  entries.filter(([, , , ...needs]) => !needs.length || needs.some(may));
const home = () => offered()[0][0];
const pages = { ...Object.fromEntries(menu.map(([n, , show]) => [n, show])),
  bucket: bucket.show, calendar: calendar.show, deleted: objects.showDeleted,
  "device-groups": deviceGroups.show, "device-search": devices.search,
  recordings: recordings.ofDevice, "group-recordings": recordings.ofGroup,
  groups: groups.show, object: object.show, objects: objects.show, policy: demands.show };
const belongs = { bucket: "buckets", calendar: "buckets", deleted: "buckets",
  "device-groups": "devices", "device-search": "devices",
  recordings: "devices", "group-recordings": "devices",
  groups: "users", object: "buckets", objects: "buckets", policy: "buckets" };

const main = h("main", { id: "main", tabindex: "-1" });
let life = new AbortController(); // of the page that is shown

// ---- signing in ----

const TIDY_MS = 3000; // that a sign-out waits for the server to drop unfinished uploads

// A document serves one session, so the next one starts with nothing of it in memory.
/** @param {string} [why] */
function signInPage(why) {
  life.abort();
  if (main.isConnected) shut();
  main.replaceChildren();
  return showSignIn(async () => wasShut() ? location.reload() : frame(), why);
}

/** @param {string[]} titles of the transfers */
const mayStop = (titles) => ask({ title: "Sign out?", verb: "Stop and sign out", danger: true,
  body: [para("Signing out stops what is still under way:"),
    h("ul", { class: "changes" }, titles.map((title) => h("li", {}, title)))],
  act: () => Promise.race([stopTransfers(), new Promise((wake) => setTimeout(wake, TIDY_MS))]) });

async function leave() {
  if (transferTitles().length > 0 && !await mayStop(transferTitles())) return;
  forgetUploads();
  history.replaceState(null, "", location.pathname); // The address may name an object.
  const message = signInPage();
  endSession().catch((error) => {
    message.textContent = "This tab has forgotten your session, but the server could not " +
      `end it, so it stays valid until it expires. ${reasonOf(error)}`;
  });
}

// ---- the frame ----

function menuContent() {
  const links = (entries) => offered(entries).map(([name, title]) =>
    h("a", { href: `#/${name}`, "data-page": name }, icon(name), title));
  if (offered().length <= UNGROUPED_MAX) return links(menu);
  return Object.entries(sections).map(([title, entries]) => offered(entries).length > 0 &&
    h("div", { role: "group", "aria-label": title },
      h("small", { "aria-hidden": "true" }, title), links(entries)));
}

async function frame() {
  await loadPermissions();
  if (!who()) return; // the session has expired
  const nav = h("nav", { id: "menu", "aria-label": "Pages" }, menuContent());
  const toggle = h("button", { type: "button", class: "quiet menu-button",
    "aria-expanded": "false", "aria-controls": "menu",
    "aria-label": "Menu", onclick: () => open(!isShown()) }, icon("menu"));
  const isShown = () => document.body.classList.contains("menu-open");
  const open = (on) => {
    document.body.classList.toggle("menu-open", on);
    toggle.setAttribute("aria-expanded", on);
  };

  nav.addEventListener("click", () => open(false));
  document.body.className = "";
  document.body.replaceChildren(
    h("a", { class: "skip", href: "#main", onclick: (event) => {
      event.preventDefault();
      main.focus();
    } }, "Skip to content"),
    h("header", {},
      toggle,
      h("a", { class: "brand", href: `#/${home()}` },
        h("img", { src: "/-/console/icon.svg", alt: "" }), "Godwit"),
      nav,
      div("me",
        h("span", { class: "name", title: "Signed in" }, who().name),
        themeButton(),
        h("button", { type: "button", class: "quiet", "aria-label": "Sign out",
          title: "Sign out", onclick: leave }, icon("out")))),
    main, tray);
  main.replaceChildren();
  show();
}

// ---- pages ----

function place() {
  const [name, ...rest] = location.hash.replace(/^#\/?/, "").split("/");
  try {
    return [name || home(), rest.map(decodeURIComponent)];
  } catch {
    return [home(), []];
  }
}

/** Where in a bucket a page is, if it is in one. @param {string} name @param {string[]} rest */
function bucketOf(name, [bucket = "", path]) {
  if (belongs[name] !== "buckets") return undefined;
  return { bucket, ...name === "object" ? { key: path } : { prefix: path } };
}

async function show() {
  const [name, rest] = place();
  const mine = new AbortController();
  const isFirst = !main.firstChild;

  life.abort();
  life = mine;
  for (const link of document.querySelectorAll("[data-page]")) {
    const here = link.dataset.page === (belongs[name] ?? name);
    if (here) link.setAttribute("aria-current", "page");
    else link.removeAttribute("aria-current");
  }
  main.setAttribute("aria-busy", "true");
  try {
    if (!Object.hasOwn(pages, name)) throw new Error(`There is no page "${name}".`);
    await enter(bucketOf(name, rest), mine.signal);
    const { title, content } = await pages[name](rest, mine.signal);
    if (mine.signal.aborted) return;
    document.title = `${title} · Godwit`;
    main.replaceChildren(...[content].flat(Infinity).filter(Boolean));
  } catch (error) {
    if (mine.signal.aborted) return;
    const { title, advice } = trouble(error);
    document.title = `${title} · Godwit`;
    main.replaceChildren(h("div", { class: "empty", role: "alert" },
      h("h1", {}, title), para(advice), button("Try again", show)));
  }
  main.removeAttribute("aria-busy");
  // What had the focus may have gone.
  if (!isFirst && document.activeElement === document.body) {
    main.focus({ preventScroll: true });
  }
}

addEventListener("hashchange", () => {
  if (!who() || !main.isConnected) return;
  document.querySelectorAll("dialog").forEach((dialog) => dialog.close());
  show().then(() => {
    main.scrollTo(0, 0);
    main.focus();
  });
});
// "/" finds, as it does elsewhere.
addEventListener("keydown", (event) => {
  const find = main.querySelector("input[type=search]");
  if (event.key === "/" && find && !event.target.closest("input, textarea, select")) {
    event.preventDefault();
    find.focus();
  }
});
// What a page changed is shown by drawing it anew.
addEventListener("godwit-changed", () => wasShut() || show());
whenOver((why = "Your session has expired or was ended.") => {
  if (!who()) return; // a late answer must not clear the sign-in page
  signOut();
  const stopped = transferTitles().length > 0 ? " An upload or a download was stopped." : "";
  signInPage(`${why}${stopped} Sign in again to continue here.`);
});

finishSignIn().then(() => (who() ? frame() : signInPage()),
  (error) => (who() ? frame() : signInPage(reasonOf(error))));
