// Uploads, which continue while the user visits other pages. A large file is sent in parts,
// and resumes where it stopped if the user chooses it again.

import { all, failed, parseXml, pathOf, prepare, retrying, s3, send, text, xml, xmlText }
  from "./api.js";
import { ask, para, say, transfer, undone } from "./dom.js";
import { size, some } from "./format.js";
import { exists } from "./listing.js";
import { md5 } from "./md5.js";
import { firstNames, undoNote } from "./undo.js";

const MIB = 1 << 20;
const PART = 8 * MIB;
const PARTS_MAX = 9000;
const AT_ONCE = 3; // files, and parts of one file
const SKIP = "Skip existing";
const ENCRYPTION = ["x-amz-server-side-encryption", "x-amz-server-side-encryption-aws-kms-key-id"];

// ---- one request with a body, and how far it is ----

const attempt = (task, options, blob, onprogress) => new Promise((resolve, reject) => {
  const { signal } = task;
  const request = new XMLHttpRequest();
  const { url, headers } = prepare("PUT", pathOf(task.bucket, task.key), options);
  const abort = () => request.abort();

  request.open("PUT", url);
  for (const [name, value] of Object.entries(headers)) request.setRequestHeader(name, value);
  request.upload.onprogress = (event) => onprogress(event.loaded);
  request.onloadend = () => { // without an answer, the status is 0
    signal.removeEventListener("abort", abort);
    if (request.status === 200) resolve(request.getResponseHeader("etag"));
    else reject(signal.reason ?? failed(request, request.responseText));
  };
  signal.throwIfAborted();
  signal.addEventListener("abort", abort);
  request.send(blob.size > 0 ? blob : null); // reading an empty file cannot show a change
});

// A request with a file that has changed fails just like one without a network.
const put = (task, ...more) => retrying(task, () => attempt(task, ...more).catch(async (error) => {
  await task.file.slice(0, 1).text().catch(() => {
    throw new Error("The file has changed or cannot be read.");
  });
  throw error;
}));

// Runs @work on all @items, a few at a time.
function each(items, work) {
  const queue = items.entries();
  return Promise.all(Array.from({ length: AT_ONCE }, async () => {
    for (const [i, item] of queue) await work(item, i);
  }));
}

// ---- in parts ----

const KEPT = "godwit-upload ";
const keptAs = (task) => `${KEPT}${task.bucket}/${task.key}`;

// What lets an upload resume also names its object.
export const forgetUploads = () => Object.keys(localStorage)
  .filter((name) => name.startsWith(KEPT)).forEach((name) => localStorage.removeItem(name));

const abortUpload = (task, id) =>
  s3("DELETE", task.bucket, task.key, { query: { uploadId: id } });

// The ETags of the parts that the server has, by number. Null if the upload has ended, or if the
// user may not list its parts.
async function partsOf(task, uploadId) {
  const have = new Map();
  try {
    for (let marker = ""; marker !== null;) {
      const list = await s3("GET", task.bucket, task.key, { query: {
        uploadId, "part-number-marker": marker || undefined } });
      for (const part of all(list, "Part")) {
        have.set(Number(text(part, "PartNumber")), text(part, "ETag"));
      }
      marker = text(list, "IsTruncated") === "true" ? text(list, "NextPartNumberMarker") : null;
    }
  } catch (error) {
    if ([403, 404].includes(error.status)) return null;
    throw error;
  }
  return have;
}

// An upload keeps the encryption that it began with. Only a new one shows which the bucket
// gives now, so one is begun even if the old one can then be resumed.
async function beginOrResume(task) {
  const { file } = task;
  const old = JSON.parse(localStorage.getItem(keptAs(task)));
  const have = old?.size === file.size && old.modified === file.lastModified &&
    await partsOf(task, old.id);
  const least = Math.ceil(file.size / PARTS_MAX / MIB) * MIB;
  const reply = await send("POST", pathOf(task.bucket, task.key), {
    query: { uploads: "" }, headers: { "content-type": task.type } });
  const fresh = { id: text(parseXml(await reply.text()), "UploadId"), size: file.size,
    modified: file.lastModified, part: Math.max(PART, least),
    encryption: ENCRYPTION.map((name) => reply.headers.get(name) ?? "").join("") };
  const resumes = have && (old.encryption ?? "") === fresh.encryption;

  if (!resumes) localStorage.setItem(keptAs(task), JSON.stringify(fresh));
  if (old) await abortUpload(task, (resumes ? fresh : old).id).catch(() => {});
  return resumes ? { ...old, have } : { ...fresh, have: new Map() };
}

// Another file can have the same name, size and time, so only a part's content shows whose it is.
const isStored = async (blob, etag) =>
  etag?.includes(md5(new Uint8Array(await blob.arrayBuffer())));

async function inParts(task) {
  const { file } = task;
  const upload = await retrying(task, () => beginOrResume(task));
  const count = Math.ceil(file.size / upload.part);
  const blobs = Array.from({ length: count },
    (_, i) => file.slice(i * upload.part, (i + 1) * upload.part));
  const sent = blobs.map(() => 0);

  task.abandon = () => {
    localStorage.removeItem(keptAs(task));
    return abortUpload(task, upload.id);
  };
  await each(blobs, async (blob, i) => {
    const query = { uploadId: upload.id, partNumber: i + 1 };
    const progress = (bytes) => {
      sent[i] = bytes;
      task.progress(sent.reduce((a, b) => a + b, 0));
    };
    if (await isStored(blob, upload.have.get(i + 1))) progress(blob.size);
    else upload.have.set(i + 1, await put(task, { query }, blob, progress));
    task.signal.throwIfAborted();
  });
  await retrying(task, () => s3("POST", task.bucket, task.key, {
    query: { uploadId: upload.id },
    body: xml("CompleteMultipartUpload", ...blobs.map((_, i) => xml("Part",
      xmlText("PartNumber", i + 1), xmlText("ETag", upload.have.get(i + 1))))),
  }));
  localStorage.removeItem(keptAs(task));
}

const whole = (task) =>
  put(task, { headers: { "content-type": task.type } }, task.file, task.progress);

// ---- before objects are replaced ----

/**
 * Finds the names that are taken, or that could not be checked. Null if the user stops it.
 * @param {string} bucket @param {string} prefix @param {string[]} names
 */
async function findTaken(bucket, prefix, names) {
  const job = transfer("Looking for existing objects");
  const taken = new Set();
  let isSure = true;

  await each(names, async (name, i) => {
    if (job.signal.aborted) return;
    const task = { signal: job.signal, tell: (words) => job.progress(i / names.length, words) };
    task.tell("");
    try {
      if (await retrying(task, () => exists(bucket, prefix + name, job.signal))) taken.add(name);
    } catch { // a user may be allowed to write what they cannot list
      isSure = false;
      taken.add(name);
    }
  });
  job.end();
  return job.signal.aborted ? null : { taken, isSure };
}

/**
 * Asks if files would replace objects, and returns those that are to be uploaded.
 * @param {string} bucket @param {string} prefix @param {[string, File][]} files with their paths
 */
export async function agreed(bucket, prefix, files) {
  const found = await findTaken(bucket, prefix, files.map(([name]) => name));
  if (!found) return [];
  const { taken, isSure } = found;
  if (taken.size === 0) return files;
  const fresh = files.filter(([name]) => !taken.has(name));
  const answer = await ask({ title: `Replace ${some(taken.size, "object")}?`,
    verb: "Replace", danger: true, instead: fresh.length > 0 ? SKIP : undefined, act: () => true,
    body: [para(isSure ? `Already in ${bucket}/${prefix}:`
      : `These may exist in ${bucket}/${prefix}, which could not be checked:`),
    firstNames([...taken].sort()), para(undoNote(bucket))] });

  if (!answer) return [];
  return answer === SKIP ? fresh : files;
}

// ---- many files ----

/**
 * Uploads files, a few at a time, and reports the result in one message.
 * @param {string} bucket @param {string} prefix @param {[string, File][]} files with their paths
 * @param {(failed: [string, File][]) => unknown} retry is offered if some fail
 * @returns {Promise<number>} how many were stored
 */
export async function upload(bucket, prefix, files, retry) {
  if (files.length === 0) return 0;
  const what = files.length === 1 ? files[0][0] : some(files.length, "file");
  const job = transfer(`Uploading ${what}`);
  const total = files.reduce((sum, [, file]) => sum + file.size, 0);
  const errors = new Map(); // by the file's index
  let sent = 0, stored = 0;
  const tell = (words) => job.progress(sent / (total || 1),
    words || `${size(sent)} of ${size(total)}`);

  await each(files, async ([name, file], i) => {
    if (job.signal.aborted) return;
    let mine = 0;
    const task = { bucket, key: prefix + name, file, signal: job.signal, tell,
      type: file.type || "application/octet-stream",
      progress: (bytes) => {
        sent += bytes - mine;
        mine = bytes;
        tell();
      } };
    try {
      await (file.size > PART ? inParts(task) : whole(task));
      stored++;
    } catch (error) {
      if (error.name === "AbortError") await task.abandon?.().catch(() => {});
      else errors.set(i, `${name}: ${error.message}`);
    }
  });
  job.end();
  if (errors.size > 0) {
    const indexes = [...errors.keys()].sort((a, b) => a - b);
    undone(`${errors.size} of ${some(files.length, "file")} could not be uploaded to ${bucket}/${prefix}.`,
      indexes.map((i) => errors.get(i)), () => retry(indexes.map((i) => files[i])));
  }
  if (stored + errors.size < files.length) say(`The upload was stopped after ${some(stored, "file")}.`);
  if (stored === files.length) say(`Uploaded ${what}.`);
  return stored;
}

/** @param {FileSystemEntry} entry @returns {Promise<[string, File][]>} */
async function filesOf(entry) {
  if (entry.isFile) {
    return [[entry.fullPath.slice(1), await new Promise((...then) => entry.file(...then))]];
  }
  const [reader, found] = [entry.createReader(), []];
  for (;;) { // a folder is read in batches
    const batch = await new Promise((...then) => reader.readEntries(...then));
    if (batch.length === 0) return found.flat();
    found.push(...await Promise.all(batch.map(filesOf)));
  }
}

/**
 * The dropped files, and those in dropped folders.
 * @param {DataTransfer} data
 */
export const dropped = async (data) => (await Promise.all([...data.items]
  .filter((item) => item.kind === "file").map((item) => {
    const [entry, file] = [item.webkitGetAsEntry(), item.getAsFile()];
    return entry ? filesOf(entry) : [[file.name, file]];
  }))).flat();
