// Is the audit log whole? The chain of hashes and its checkpoints, checked here
// and not by the server that is to be checked. audit_entry.h has the bytes.

import { hex, sha256 } from "./sha256.js";

const KINDS = { decision: 1, change: 2, lost: 3, cut: 4 };
const RULES = ["", "root", "user policy", "bucket policy", "owner", "bucket acl",
  "object acl", "signature", "lock", "public access block", "no rule allows", "other",
  "session policy", "store policy"];
const TEXTS = ["request", "operation", "user", "access_key", "address", "bucket", "key",
  "detail"];

const unhex = (text) => Uint8Array.from(text.match(/../g), (b) => parseInt(b, 16));
const words = new TextEncoder();

// Numbers of 64 bits are read from the line: JSON.parse would round them.
const whole = (line, name) => BigInt(line.match(`"${name}":(\\d+)`)[1]);

// The bytes of an entry, with @before in front.
function bytesOf(line, e, before) {
  const texts = TEXTS.map((name) => words.encode(e[name]));
  const length = texts.reduce((n, t) => n + 2 + t.length, 32 + 58);
  const view = new DataView(new ArrayBuffer(length));
  const out = new Uint8Array(view.buffer);
  const u64 = (at, name) => view.setBigUint64(32 + at, whole(line, name), true);

  out.set(before);
  u64(0, "number");
  u64(8, "clock_ms");
  out.set([1, KINDS[e.kind], e.denied ? 1 : 0, RULES.indexOf(e.rule)], 32 + 16);
  view.setUint16(32 + 20, e.status, true);
  view.setUint32(32 + 22, e.server, true);
  u64(26, "time_ms");
  u64(34, "version");
  u64(42, "device");
  u64(50, "count");
  let at = 32 + 58;
  for (const t of texts) {
    view.setUint16(at, t.length, true);
    out.set(t, at + 2);
    at += 2 + t.length;
  }
  return out;
}

function signedBytes(cluster, line, c) {
  const begin = words.encode("godwit audit checkpoint 1\0");
  const view = new DataView(new ArrayBuffer(begin.length + 16 + 8 + 8 + 4 + 32));
  const out = new Uint8Array(view.buffer);
  let at = begin.length;

  out.set(begin);
  out.set(cluster, at);
  view.setBigUint64((at += 16), whole(line, "number"), true);
  view.setBigUint64((at += 8), whole(line, "clock_ms"), true);
  view.setUint32((at += 8), c.server, true);
  out.set(unhex(c.hash), at + 4);
  return out;
}

// null: this browser cannot tell.
async function isSigned(cluster, line, c) {
  try {
    const key = await crypto.subtle.importKey("raw", unhex(c.key), "Ed25519", false,
      ["verify"]);
    return await crypto.subtle.verify("Ed25519", key, unhex(c.signature),
      signedBytes(cluster, line, c));
  } catch {
    return null;
  }
}

// Give it every line from the head on; throws at the first that is wrong.
/**
 * A restore or recovery skips the numbers that the lost history may have used.
 * @param {any} e an entry
 * @returns {number} how many numbers before it are unused
 */
export const skipped = (e) => e.kind === "change" &&
  ["CATALOGUE_RESTORE", "CATALOGUE_RECOVER"].includes(e.operation) ? e.count : 0;

export class Chain {
  constructor() {
    Object.assign(this, { entries: 0, checkpoints: 0, last: 0, base: 0, cut: 0,
      signed: true, key: null, hash: new Uint8Array(32), sealed: false });
  }

  async take(line) {
    const item = JSON.parse(line);
    if (item.type === "entry") this.entry(line, item);
    else if (item.type === "checkpoint") await this.checkpoint(line, item);
    else this.cluster = unhex(item.cluster);
  }

  entry(line, e) {
    if (e.number !== this.last + 1 + skipped(e)) {
      throw new Error(`Expected entry ${this.last + 1}, but found entry ${e.number}`);
    }
    this.hash = sha256(bytesOf(line, e, this.hash));
    if (hex(this.hash) !== e.hash) {
      throw new Error(`Entry ${e.number} or one before it was changed`);
    }
    if (e.kind === "cut") this.cut = e.count;
    this.last = e.number;
    this.entries++;
    this.sealed = false;
  }

  async checkpoint(line, c) {
    if (this.entries === 0 && this.last === 0) { // what the rest begins with
      this.base = this.last = c.number;
      this.hash = unhex(c.hash);
    }
    if (c.number !== this.last || c.hash !== hex(this.hash)) {
      throw new Error(`Checkpoint ${c.number} does not match this log`);
    }
    if (c.key !== (this.key ??= c.key)) {
      throw new Error(`Checkpoint ${c.number} is signed with a different key`);
    }
    const good = await isSigned(this.cluster, line, c);
    if (good === false) throw new Error(`Checkpoint ${c.number} has an invalid signature`);
    this.signed &&= good !== null;
    this.checkpoints++;
    this.sealed = true;
  }

  end() {
    if (!this.sealed) throw new Error("The log has no checkpoint at its end");
    if (this.base !== this.cut) {
      throw new Error(`The log starts after entry ${this.base}, but was trimmed at ${this.cut}`);
    }
  }
}
