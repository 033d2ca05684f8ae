// What went wrong, in one sentence, and what to do about it.

/** @type {Record<string, string[]>} */
const known = {
  AccessDenied: ["You do not have permission to do this.",
    "Ask an administrator for a policy that allows it."],
  InvalidClientTokenId: ["This access key does not exist.",
    "Check that you copied all of it."],
  SignatureDoesNotMatch: ["The secret key is wrong.",
    "Type it again. If it is right, a proxy may be changing the Host header or its port."],
  Unreachable: ["This server does not respond.",
    "Check that it is running and that this machine can reach it. In a cluster, " +
    "every other server has this console, too."],
  InvalidBucketName: ["This is not a valid bucket name.", ""],
  NoSuchBucket: ["This bucket does not exist.", "It may have been deleted."],
  SlowDown: ["The server is overloaded.", "Try again soon."],
  ServiceUnavailable: ["The cluster is unavailable.",
    "A majority of the voting servers must be running. The overview shows which are " +
    "down."],
};

// HEAD is answered without a body, so without a code.
Object.assign(known, { "HTTP 403": known.AccessDenied,
  "HTTP 404": ["This object does not exist.", "It may have been deleted."],
  "HTTP 503": known.ServiceUnavailable });

/** @param {string} text */
const sentence = (text) => text.replace(/\.?$/, ".");

/** @param {any} error */
export function trouble(error) {
  const [title, advice] = known[error.code] ?? [sentence(error.message), ""];
  const said = known[error.code] && error.status > 0 &&
    sentence(`The server reports: ${error.message}`);
  const request = error.request && `Request ID: ${error.request}.`;

  return { title, advice: [advice, said, request].filter(Boolean).join(" ") };
}

// ---- in a form ----

// The server names an input as its API or the command does. A form names it by its label.

/** @type {Record<string, string>} The fields that have another name than the server's. */
const FIELDS = { "bytes": "gib", "keep-ms": "days", "recipient": "recipients", "remote-ca": "ca" };

/**
 * The names gather[0].wait and gather-0-wait are the same.
 * @param {string} name
 */
const plain = (name) => name.toLowerCase().replace(/[^a-z\d]+/g, "-");

/**
 * The field that the user sees, in the topmost dialog that has one.
 * @param {string} name
 */
function fieldOf(name) {
  const names = [plain(name), FIELDS[plain(name)]];
  const fields = /** @type {NodeListOf<HTMLInputElement>} */ (
    document.querySelectorAll("dialog[open] label [name]"));
  return [...fields].filter((field) => names.includes(plain(field.name))).pop();
}

/** @param {Element} field */
const labelOf = (field) =>
  `“${field.closest("label")?.querySelector("span")?.textContent?.split(". ")[0]}”`;

/**
 * A path such as "policy: rules[0].retention.minimum: " may end with the name of a field.
 * @param {string} path
 */
function place(path) {
  const parts = path.split(/[.[\]]|: /).filter(Boolean);
  const field = parts.map((_, i) => fieldOf(parts.slice(i).join("-"))).find(Boolean);
  return field ? `${labelOf(field)}: ` : path;
}

/** @param {string} words @param {string} [name] @param {string} [value] */
function choiceIn(words, name = "", value) {
  const field = fieldOf(name);
  const option = [...field?.querySelectorAll("option") ?? []].find((o) => o.value === value);
  return field && option ? `${labelOf(field)} to “${option.text}”` : words;
}

/** @param {string} words @param {string} [name] missing for a whole command, which stays */
function optionIn(words, name) {
  const field = name && fieldOf(name);
  return field ? labelOf(field) : words;
}

/**
 * Returns an error's message with the labels of the open forms in place of the server's names.
 * @param {string} message
 */
export const inFormTerms = (message) => message
  .replace(/^(?:[\w.[\]-]+: )+/, place)
  .replace(/\b([a-z_]+) to "([\w-]+)"/g, choiceIn)
  .replace(/\bgodwit [^;,()]*|(?<= )--([a-z][a-z-]*)/g, optionIn);
