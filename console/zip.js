// Writes ZIP archives without compression. Source: PKWARE APPNOTE.TXT, section 4.3.

// The format without its 64-bit extension allows 4 GiB and 65,535 files. The limits are
// lower because the browser holds the whole archive until it is saved.
export const ZIP_BYTES_MAX = 2 ** 31;
export const ZIP_FILES_MAX = 10000;

const VERSION = 20;
const UTF8_NAMES = 0x800;

const CRC_TABLE = Int32Array.from({ length: 256 }, (_, byte) => {
  let crc = byte;
  for (let bit = 0; bit < 8; bit++) crc = crc & 1 ? 0xedb88320 ^ (crc >>> 1) : crc >>> 1;
  return crc;
});

/** @param {Blob} blob */
async function crc32(blob) {
  const STEP = 4 << 20;
  let crc = -1;
  for (let at = 0; at < blob.size; at += STEP) {
    const bytes = new Uint8Array(await blob.slice(at, at + STEP).arrayBuffer());
    for (let i = 0; i < bytes.length; i++) {
      crc = CRC_TABLE[(crc ^ bytes[i]) & 0xff] ^ (crc >>> 8);
    }
  }
  return ~crc >>> 0;
}

/**
 * Little-endian numbers.
 * @param {...number[]} fields each the number of bytes and the value
 */
const pack = (...fields) => Uint8Array.from(fields.flatMap(([bytes, value]) =>
  Array.from({ length: bytes }, (_, i) => (value >>> (8 * i)) & 0xff)));

/**
 * Local time and date in the format of MS-DOS.
 * @param {Date} d
 */
const stamp = (d) => [[2, d.getHours() << 11 | d.getMinutes() << 5 | d.getSeconds() >> 1],
  [2, (d.getFullYear() - 1980) << 9 | (d.getMonth() + 1) << 5 | d.getDate()]];

/**
 * Anyone who can write to a bucket chooses its keys, so a key must not lead out of the
 * folder into which the archive is unpacked.
 * @param {string} name
 */
const safeName = (name) => name.replace(/\\/g, "_").replace(/^([a-z]):/i, "$1_").split("/")
  .map((part, i, parts) => /^\.\.?$/.test(part) || (part === "" && i < parts.length - 1)
    ? "_" : part).join("/");

export class Zip {
  /** @type {BlobPart[]} */ files = [];
  /** @type {Uint8Array[]} */ directory = [];
  /** @type {Set<string>} */ names = new Set();
  length = 0;

  /**
   * A name that ends with a slash is a folder.
   * @param {string} key
   * @param {Blob} content
   * @param {Date} modified
   */
  async add(key, content, modified) {
    let unique = safeName(key);
    while (this.names.has(unique)) unique = unique.replace(/\/?$/, "_$&");
    this.names.add(unique);
    const name = new TextEncoder().encode(unique);
    const common = [[2, VERSION], [2, UTF8_NAMES], [2, 0], ...stamp(modified),
      [4, await crc32(content)], [4, content.size], [4, content.size], [2, name.length], [2, 0]];
    const header = pack([4, 0x04034b50], ...common);

    this.directory.push(pack([4, 0x02014b50], [2, VERSION], ...common, [2, 0], [2, 0], [2, 0],
      [4, 0], [4, this.length]), name);
    this.files.push(header, name, content);
    this.length += header.length + name.length + content.size;
    if (this.length > 2 ** 32 - 1) throw new Error("The archive is larger than 4 GiB.");
  }

  finish() {
    const count = this.names.size;
    const bytes = this.directory.reduce((sum, part) => sum + part.length, 0);
    return new Blob([...this.files, ...this.directory, pack([4, 0x06054b50], [2, 0], [2, 0],
      [2, count], [2, count], [4, bytes], [4, this.length], [2, 0])],
    { type: "application/zip" });
  }
}
