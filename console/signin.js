// The sign-in page: a button for each OpenID Connect provider, a form for the directory, and
// access keys. The state of a sign-in at a provider stays in this tab, so any server can
// finish it.

import { failed, reach, signIn, signInAsPerson } from "./api.js";
import { button, choice, div, field, h, hint } from "./dom.js";
import { hex, sha256 } from "./sha256.js";
import { trouble } from "./trouble.js";

const PENDING = "godwit-sign-in";
const PAGE = "/-/console";

/** @param {string} [provider] @returns {Promise<any>} */
async function ask(provider) {
  const reply = await reach(`${PAGE}/sign-in` +
    (provider ? `?${new URLSearchParams({ provider })}` : ""), {});
  if (!reply.ok) throw failed(reply, await reply.text());
  return reply.json();
}

/** @param {any} error */
export function reasonOf(error) {
  if (error.code === "AccessDenied") return `Sign-in was refused: ${error.message}`;
  const { title, advice } = trouble(error);
  return `${title} ${advice}`;
}

// ---- the authorization code flow with PKCE (RFC 7636) ----

/** @param {Uint8Array} bytes */
const base64url = (bytes) => btoa(String.fromCharCode(...bytes))
  .replaceAll("+", "-").replaceAll("/", "_").replaceAll("=", "");
const random = () => base64url(crypto.getRandomValues(new Uint8Array(32)));

/** @param {string} provider */
async function leaveFor(provider) {
  const { page, issuer, client, scopes } = await ask(provider);
  const [state, verifier] = [random(), random()];
  const url = new URL(page);
  Object.entries({
    response_type: "code", client_id: client, scope: scopes, state,
    redirect_uri: location.origin + PAGE, nonce: hex(sha256(`nonce:${verifier}`)),
    code_challenge: base64url(sha256(verifier)), code_challenge_method: "S256",
  }).forEach(([name, value]) => url.searchParams.set(name, value));
  sessionStorage.setItem(PENDING,
    JSON.stringify({ provider, issuer, state, verifier, hash: location.hash }));
  location.assign(url);
}

// Finishes a sign-in if a provider has just sent the browser back.
export async function finishSignIn() {
  const answer = new URLSearchParams(location.search);
  if (!answer.has("state")) return;
  const begun = JSON.parse(sessionStorage.getItem(PENDING) ?? "null");
  sessionStorage.removeItem(PENDING);
  history.replaceState(null, "", PAGE + (begun?.hash ?? ""));
  if (begun?.state !== answer.get("state") ||
      (answer.get("iss") ?? begun.issuer) !== begun.issuer) {
    throw new Error("This sign-in was not started in this tab. Try again.");
  }
  if (!answer.has("code")) {
    throw new Error(`${begun.provider} refused the sign-in: ` +
      (answer.get("error_description") ?? answer.get("error")));
  }
  await signInAsPerson("AssumeRoleWithAuthorizationCode", {
    ConfigName: begun.provider, Code: answer.get("code"), CodeVerifier: begun.verifier,
    RedirectUri: location.origin + PAGE,
  });
}

// ---- the page ----

/** @param {string} name @param {boolean} [secret] @returns {HTMLInputElement} */
const input = (name, secret) => h("input", { name, required: true, autocapitalize: "off",
  type: secret && "password", autocomplete: secret ? "current-password" : "username" });

/**
 * @param {HTMLElement[]} fields The last one is the secret.
 * @param {string} verb
 * @param {(values: any) => Promise<void>} send
 * @returns {HTMLFormElement}
 */
function form(fields, verb, send) {
  const wrong = h("p", { class: "wrong", role: "alert" });
  const go = h("button", { class: "primary" }, verb);
  const node = h("form", {}, fields, wrong, go);
  node.addEventListener("submit", async (/** @type {Event} */ event) => {
    event.preventDefault();
    go.disabled = true;
    wrong.textContent = "";
    try {
      await send(Object.fromEntries(new FormData(node)));
    } catch (error) {
      wrong.textContent = reasonOf(error);
      fields.at(-1)?.querySelector("input")?.select();
    }
    go.disabled = false;
  });
  return node;
}

/** @param {string[]} names @param {() => Promise<void>} done */
const directoryForm = (names, done) => form([
  ...(names.length > 1 ? [field("Directory", choice("directory", names))] : []),
  field("User name", input("user")), field("Password", input("password", true)),
], `Sign in with ${names.length > 1 ? "the directory" : names[0]}`, async (values) => {
  await signInAsPerson("AssumeRoleWithLDAPIdentity", {
    ConfigName: values.directory ?? names[0], LDAPUsername: values.user.trim(),
    LDAPPassword: values.password,
  });
  await done();
});

/**
 * Shows the form for access keys at once, because root must be able to sign in even when
 * nothing else works. The providers follow when the server has named them.
 * @param {() => Promise<void>} done Called after a sign-in.
 * @param {string} [why]
 * @returns {HTMLElement} The place for messages.
 */
export function showSignIn(done, why) {
  const wrong = h("p", { class: "wrong", role: "alert" }, why);
  const access = input("access");
  const keys = form([field("Access key", access), field("Secret key", input("secret", true))],
    "Sign in", async (values) => {
      await signIn(values.access.trim(), values.secret.trim());
      await done();
    });

  ask().then(({ providers, directories }) => {
    const directory = directories.length > 0 && directoryForm(directories, done);
    const ways = providers.map((/** @type {string} */ name) =>
      button(`Sign in with ${name}`, () => leaveFor(name).catch((error) => {
        wrong.textContent = `${name} is not available. ${reasonOf(error)}`;
      }), "primary"));
    if (directory) ways.push(...(ways.length ? [h("p", { class: "or" }, "or")] : []), directory);
    if (!ways.length) return;
    keys.querySelector("button")?.classList.remove("primary");
    keys.before(...ways, h("p", { class: "or" }, "or use an access key"));
    if (document.activeElement === access && !access.value) {
      (ways[0].querySelector("input") ?? ways[0]).focus();
    }
  }, () => {});
  document.title = "Sign in · Godwit";
  document.body.className = "signing-in";
  document.body.replaceChildren(h("main", {},
    div("brand", h("img", { src: `${PAGE}/icon.svg`, alt: "" }), "Godwit"),
    div("card", h("h1", {}, "Sign in"), wrong, keys,
      hint("The root user's keys are in the server's environment, or in the file ",
        h("code", {}, "credentials"), " in its data folder. Your secret key is ",
        "not stored: the console uses temporary credentials."),
      !isSecureContext && h("p", { class: "hint warn" }, "This connection is not ",
        "encrypted: anyone on the network path can read a password and what you see, and ",
        "act as you until the session ends. To prevent this, start the server with ",
        h("code", {}, "--tls auto"), "."))));
  access.focus({ preventScroll: true });
  return wrong;
}
