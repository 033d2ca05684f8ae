// SHA-256 and HMAC (FIPS 180-4, RFC 2104). Browsers have their own only for
// https and localhost; signing must work on a plain LAN address too.

const K = new Uint32Array(64);
const START = new Uint32Array(8);

// The first 32 bits behind the point of the cube (square) roots of primes.
for (let n = 2, i = 0; i < 64; n++) {
  let prime = true;
  for (let d = 2; d * d <= n; d++) prime &&= n % d !== 0;
  if (prime) {
    if (i < 8) START[i] = (Math.sqrt(n) % 1) * 2 ** 32;
    K[i++] = (Math.cbrt(n) % 1) * 2 ** 32;
  }
}

const text = new TextEncoder();
const bytesOf = (data) => (typeof data === "string" ? text.encode(data) : data);
const turn = (x, n) => (x >>> n) | (x << (32 - n));

function block(state, view, at, w) {
  for (let i = 0; i < 64; i++) {
    if (i < 16) {
      w[i] = view.getUint32(at + 4 * i);
    } else {
      const a = w[i - 15], b = w[i - 2];
      w[i] = w[i - 16] + w[i - 7] + (turn(a, 7) ^ turn(a, 18) ^ (a >>> 3)) +
        (turn(b, 17) ^ turn(b, 19) ^ (b >>> 10));
    }
  }
  let [a, b, c, d, e, f, g, h] = state;
  for (let i = 0; i < 64; i++) {
    const x = (h + (turn(e, 6) ^ turn(e, 11) ^ turn(e, 25)) +
      ((e & f) ^ (~e & g)) + K[i] + w[i]) | 0;
    const y = ((turn(a, 2) ^ turn(a, 13) ^ turn(a, 22)) +
      ((a & b) ^ (a & c) ^ (b & c))) | 0;
    [h, g, f, e, d, c, b, a] = [g, f, e, (d + x) | 0, c, b, a, (x + y) | 0];
  }
  [a, b, c, d, e, f, g, h].forEach((v, i) => { state[i] += v; });
}

// Whole blocks of 64 bytes, which end in the number of bits.
export function padded(bytes, isLittleEndian = false) {
  const blocks = new Uint8Array(((bytes.length + 72) >> 6) << 6);
  const view = new DataView(blocks.buffer);
  blocks.set(bytes);
  blocks[bytes.length] = 0x80;
  view.setBigUint64(blocks.length - 8, BigInt(8 * bytes.length), isLittleEndian);
  return view;
}

export function sha256(data) {
  const view = padded(bytesOf(data));
  const state = START.slice();
  const w = new Uint32Array(64);
  for (let at = 0; at < view.byteLength; at += 64) block(state, view, at, w);
  const out = new DataView(new ArrayBuffer(32));
  state.forEach((v, i) => out.setUint32(4 * i, v));
  return new Uint8Array(out.buffer);
}

export function hmac(key, data) {
  const k = new Uint8Array(64);
  const bytes = bytesOf(data);
  const inner = new Uint8Array(64 + bytes.length);
  const outer = new Uint8Array(96);
  const given = bytesOf(key);
  k.set(given.length > 64 ? sha256(given) : given);
  inner.set(k.map((b) => b ^ 0x36));
  inner.set(bytes, 64);
  outer.set(k.map((b) => b ^ 0x5c));
  outer.set(sha256(inner), 64);
  return sha256(outer);
}

export const hex = (bytes) =>
  Array.from(bytes, (b) => b.toString(16).padStart(2, "0")).join("");
