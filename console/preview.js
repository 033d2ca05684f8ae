// Shows what is in an object. Whoever stored it chose its name, type and content, so none of
// them may run as a script of the console: HTML and SVG are shown as text, and pictures and
// PDF files get a type that is set here.

import { linkTo, pathOf, secondsLeft, send } from "./api.js";
import { command, h, hint, para } from "./dom.js";
import { quoted, size } from "./format.js";

const TEXT_MAX = 256 << 10;
const FILE_MAX = 32 << 20;
const DEPTH_MAX = 32; // of indentation
const PDF = "application/pdf";

// The first bytes of an envelope or an age file (docs/internals/SEAL.md).
const SEALED = /^(GWSE\x01[\0\x01]|age-encryption\.org\/v1\n)/;

/** @type {[string, RegExp][]} The first bytes of each type of file. */
const SIGNATURES = [
  ["image/png", /^\x89PNG\r\n/], ["image/jpeg", /^\xff\xd8\xff/],
  ["image/gif", /^GIF8[79]a/], ["image/webp", /^RIFF[^]{4}WEBP/],
  ["image/avif", /^[^]{4}ftypavif/], [PDF, /^%PDF-/],
  ["audio/", /^(ID3[\2-\4]|fLaC|OggS\0|RIFF[^]{4}WAVE|[^]{4}ftypM4A)/],
  ["video/", /^(\x1a\x45\xdf\xa3|[^]{4}ftyp(iso|mp4|avc|qt|M4V))/],
];

/**
 * Indents JSON token by token, because JSON.parse would round long numbers. Other text is
 * returned as it is.
 * @param {string} words
 */
function indented(words) {
  try {
    JSON.parse(words);
  } catch {
    return words;
  }
  let depth = 0;
  const line = () => `\n${"  ".repeat(Math.min(depth, DEPTH_MAX))}`;
  return words.replace(/"(?:[^"\\]|\\.)*"|\{\s*\}|\[\s*\]|[{}[\],:]|\s+/g, (token) => {
    if (token === "{" || token === "[") depth++;
    if (token === "}" || token === "]") depth--;
    return /^[{[,]$/.test(token) ? token + line() : /^[}\]]$/.test(token) ? line() + token
      : token === ":" ? ": " : token.trim();
  });
}

/** @param {Uint8Array} start the first bytes @param {number} bytes the size of the object */
function asText(start, bytes) {
  try {
    const words = new TextDecoder("utf-8", { fatal: true })
      .decode(start, { stream: bytes > start.length });
    return !words.includes("\0") && [
      h("pre", { tabindex: "0", role: "region", "aria-label": "Content" }, indented(words)),
      bytes > start.length && hint(`This is the first ${size(start.length)} of ${size(bytes)}.`)];
  } catch {
    return false;
  }
}

/** @param {string} tag audio or video @param {string} key @param {string} src */
function player(tag, key, src) {
  const node = h(tag, { class: "media", controls: true, preload: "metadata", src,
    "aria-label": `Preview of ${key}`, onerror: () =>
      node.replaceWith(hint("This browser cannot play the file. Download it to play it.")) });
  return node;
}

/**
 * The server supplies this page and could take a key, so the page never asks for one.
 * @param {string} bucket @param {string} key @param {string} [versionId]
 */
const sealed = (bucket, key, versionId) => [
  h("h3", {}, "This object is sealed."),
  para("Only the holder of a recipient's private key can read it. The console never asks ",
    "for that key. ", versionId ? "Download this version, and open the file where the key is:"
      : "Open the object where the key is:"),
  command(versionId ? "godwit open --identity owner.key --output opened FILE"
    : `godwit cp --endpoint ${location.origin} --identity owner.key ${
      quoted(`s3://${bucket}/${key}`)} opened`)];

/**
 * @param {string} bucket @param {string} key @param {{ versionId?: string }} version
 * @param {number} bytes @param {AbortSignal} signal
 */
export async function preview(bucket, key, version, bytes, signal) {
  if (bytes === 0) return hint("The object is empty.");
  // A part of an object that is stored with gzip could not be unpacked.
  const query = bytes > TEXT_MAX ? { ...version, "response-content-encoding": "identity" }
    : version;
  const read = (headers = {}) => send("GET", pathOf(bucket, key), { query, signal, headers });
  // A sealed object may carry the Content-Encoding of what is inside it.
  const first = await send("GET", pathOf(bucket, key), { signal, headers: { range: "bytes=0-31" },
    query: { ...version, "response-content-encoding": "identity" } });
  if (SEALED.test(await first.text())) return sealed(bucket, key, version.versionId);
  const reply = await read(bytes > TEXT_MAX ? { range: `bytes=0-${TEXT_MAX - 1}` } : {});
  const start = new Uint8Array(await reply.arrayBuffer(), 0).subarray(0, TEXT_MAX);
  const letters = String.fromCharCode(...start.subarray(0, 16));
  const [type] = SIGNATURES.find(([, signature]) => signature.test(letters)) ?? [];
  const words = !type && asText(start, bytes);
  const [, media] = /^(audio|video)\//.exec(reply.headers.get("content-type")) ??
    /^(audio|video)\//.exec(type ?? "") ?? [];

  if (words) return words;
  if (media) {
    return player(media, key, linkTo(bucket, key, Math.min(3600, secondsLeft() - 1), version));
  }
  if (!type) return hint("There is no preview for this type of file. Download it to open it.");
  if (bytes > FILE_MAX) {
    return hint(`Files over ${size(FILE_MAX)} have no preview. Download it to open it.`);
  }
  if (type === PDF && !navigator.pdfViewerEnabled) {
    return hint("This browser cannot show PDF files in a page. Download it to open it.");
  }
  const content = start.length < TEXT_MAX ? start : await (await read()).blob();
  const src = URL.createObjectURL(new Blob([content], { type }));
  signal.addEventListener("abort", () => URL.revokeObjectURL(src));
  return type === PDF
    ? h("iframe", { class: "document", src: `${src}#navpanes=0`, title: `Preview of ${key}` })
    : h("img", { class: "picture", src, alt: `Preview of ${key}` });
}
