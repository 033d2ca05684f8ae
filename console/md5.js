// MD5 (RFC 1321), which browsers lack. The ETag of a part is its MD5.

import { hex, padded } from "./sha256.js";

const K = Int32Array.from({ length: 64 }, (_, i) => Math.abs(Math.sin(i + 1)) * 2 ** 32);
const SHIFTS = [7, 12, 17, 22, 5, 9, 14, 20, 4, 11, 16, 23, 6, 10, 15, 21];

/** @param {Int32Array} state @param {DataView} view @param {number} at */
function block(state, view, at) {
  let [a, b, c, d] = state;
  for (let i = 0; i < 64; i++) {
    let mix = c ^ (b | ~d), word = 7 * i;
    if (i < 16) mix = (b & c) | (~b & d), word = i;
    else if (i < 32) mix = (d & b) | (~d & c), word = 5 * i + 1;
    else if (i < 48) mix = b ^ c ^ d, word = 3 * i + 5;
    const x = (a + mix + K[i] + view.getInt32(at + 4 * (word & 15), true)) | 0;
    const n = SHIFTS[(i >> 4) * 4 + (i & 3)];
    a = d, d = c, c = b;
    b = (b + ((x << n) | (x >>> (32 - n)))) | 0;
  }
  [a, b, c, d].forEach((v, i) => { state[i] += v; });
}

/** @param {Uint8Array} bytes @returns {string} in hexadecimal */
export function md5(bytes) {
  const view = padded(bytes, true);
  const state = Int32Array.of(0x67452301, 0xefcdab89, 0x98badcfe, 0x10325476);
  for (let at = 0; at < view.byteLength; at += 64) block(state, view, at);
  state.forEach((v, i) => view.setInt32(4 * i, v, true));
  return hex(new Uint8Array(view.buffer, 0, 16));
}
