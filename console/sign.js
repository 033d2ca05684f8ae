// AWS Signature Version 4: of requests, and of links that anyone may follow.

import { hex, hmac, sha256 } from "./sha256.js";

const ALGORITHM = "AWS4-HMAC-SHA256";
export const UNSIGNED = "UNSIGNED-PAYLOAD";

// All but letters, digits and -_.~ as UTF-8 in %XX.
export const encode = (text) =>
  encodeURIComponent(text).replace(/[!'()*]/g, (c) =>
    "%" + c.charCodeAt(0).toString(16).toUpperCase());
export const encodePath = (path) => path.split("/").map(encode).join("/");

export const queryText = (query) =>
  Object.entries(query)
    .filter(([, value]) => value !== undefined && value !== null)
    .map(([name, value]) => [encode(name), encode(String(value))])
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map((pair) => pair.join("="))
    .join("&");

const stamp = (ms) => new Date(ms).toISOString().replace(/[-:]|\.\d+/g, "");

function signature(keys, service, time, canonical) {
  const scope = [time.slice(0, 8), keys.region, service, "aws4_request"];
  const key = scope.reduce((k, part) => hmac(k, part), "AWS4" + keys.secret);
  const text = [ALGORITHM, time, scope.join("/"), hex(sha256(canonical))];
  return hex(hmac(key, text.join("\n")));
}

const credential = (keys, service, time) =>
  `${keys.access}/${time.slice(0, 8)}/${keys.region}/${service}/aws4_request`;

// Gives the headers to send. @path is encoded, @payload a digest or UNSIGNED.
export function signHeaders(keys, now, request) {
  const { method, path, query = "", headers = {}, payload = UNSIGNED,
    service = "s3" } = request;
  const time = stamp(now);
  const signed = { ...headers, host: location.host, "x-amz-date": time };
  if (service === "s3") signed["x-amz-content-sha256"] = payload;
  if (keys.token) signed["x-amz-security-token"] = keys.token;
  const names = Object.keys(signed).sort();
  const lines = names.map((n) => `${n}:${String(signed[n]).trim()}\n`).join("");
  // S3 signs a key's slashes as slashes, even if they travel encoded.
  const canonical = [method, path.replaceAll("%2F", "/"), query, lines, names.join(";"), payload];
  signed.authorization = `${ALGORITHM} Credential=` +
    `${credential(keys, service, time)}, SignedHeaders=${names.join(";")}, ` +
    `Signature=${signature(keys, service, time, canonical.join("\n"))}`;
  delete signed.host;
  return signed;
}

// Gives a path with query that reads @path at @host for @seconds.
export function signLink(keys, now, path, seconds, more = {}, host = location.host) {
  const time = stamp(now);
  const query = queryText({
    ...more,
    "X-Amz-Algorithm": ALGORITHM,
    "X-Amz-Credential": credential(keys, "s3", time),
    "X-Amz-Date": time,
    "X-Amz-Expires": seconds,
    "X-Amz-SignedHeaders": "host",
    "X-Amz-Security-Token": keys.token,
  });
  const canonical = ["GET", path, query, `host:${host}\n`, "host",
    UNSIGNED];
  return `${path}?${query}&X-Amz-Signature=` +
    signature(keys, "s3", time, canonical.join("\n"));
}
