"""A small S3 store in memory to move in from, which misbehaves as it is told.

It has the one bucket "photos", checks the access key but no signature, and answers only
what a move asks. Like MinIO 2025-01-20, it has UUIDs as version ids and times in milliseconds,
and lists all headers of a version but Expires and its checksum.
"""
import gzip
import hashlib
import json
import threading
import time
import uuid
from dataclasses import dataclass, field
from datetime import datetime, timezone
from email.utils import formatdate
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import parse_qsl, quote, unquote, urlencode, urlsplit
from xml.sax.saxutils import escape

CAPITALISED = "x-amz-meta-", "x-amz-server-side-"  # in MinIO's listings
# Without these rights, a HEAD succeeds but omits the header.
LOCK_RIGHTS = {"x-amz-object-lock-mode": "retention", "x-amz-object-lock-legal-hold": "legal-hold",
               "x-amz-object-lock-retain-until-date": "retention"}


@dataclass
class Version:
    key: str
    id: str
    ms: int
    body: bytes | None  # None for a delete marker
    etag: str = ""
    headers: dict = field(default_factory=dict)
    tags: dict = field(default_factory=dict)
    listed: bool = True
    listed_etag: str = ""  # if listings have another one
    parts: int = 0  # of one size


class OldStore:
    """versions: by key, the oldest first
    asked: (method, key, query) of each request
    ranges: (key, first byte) of each range that it has sent
    before: called with the same before each answer; it may wait, or return a status or a body
    denied: what its key may not read, of "tagging", "retention" and "legal-hold"
    ahead_ms: by how much its clock is wrong
    page: the most entries in a listing
    skipped: the keys that a listing of versions omits, unless it has a prefix
    like: "minio" lists metadata and tags if asked, "s3" does not, "moto" also lists delete
          markers last, "garage" cannot list versions, "rclone" also lists objects by age,
          "seaweedfs" fills a page of
          versions in the order of its files, and "google" lists the oldest version first, shows
          no delete markers, and gives ids even without versioning (disguises.py has the source)
    documents: the bucket's settings, by the name of their subresource
    admin: the answers of MinIO's admin API, by the last word of their path
    """

    credentials = "old-key", "old-secret"

    def __init__(self, versioned=True, like="minio", locked=False):
        self.versioned, self.like, self.locked, self.denied = versioned, like, locked, set()
        self.versions, self.asked, self.ranges, self.skipped = {}, [], [], set()
        self.before = lambda method, key, query: None
        self.ahead_ms, self.last_ms, self.page = -86_400_000, 0, 1000
        self.documents, self.admin = {}, {}
        self.lock = threading.RLock()
        self.http = Listener(("127.0.0.1", 0), Handler)
        self.http.store = self
        self.endpoint = f"http://127.0.0.1:{self.http.server_port}"
        threading.Thread(target=self.http.serve_forever, args=(0.05,), daemon=True).start()

    def close(self):
        self.http.shutdown()
        self.http.server_close()

    def put(self, key, body, **more):
        with self.lock:
            self.last_ms = max(self.last_ms + 1, int(time.time() * 1000) + self.ahead_ms)
            v = Version(key, str(uuid.uuid4()) if self.versioned else "null", self.last_ms,
                        body, hashlib.md5(body or b"").hexdigest(), **more)
            if self.like == "google":
                v.id = str(self.last_ms * 1000)
            if v.parts:
                size = len(body) // v.parts
                v.etag = hashlib.md5(b"".join(hashlib.md5(body[n * size:][:size]).digest()
                                              for n in range(v.parts))).hexdigest() + f"-{v.parts}"
            self.versions[key] = (self.versions.get(key, []) if self.versioned else []) + [v]
            return v

    def remove(self, v):
        with self.lock:
            self.versions[v.key].remove(v)

    def entry(self, v, query):
        kind = "Version" if v.body is not None else "DeleteMarker"
        kind = "Contents" if "list-type" in query else kind
        when = datetime.fromtimestamp(v.ms // 1000, timezone.utc).strftime("%Y-%m-%dT%H:%M:%S")
        text = (f"<Key>{quote(v.key)}</Key><VersionId>{escape(v.id)}</VersionId>"
                f"<IsLatest>{str(v is self.versions[v.key][-1]).lower()}</IsLatest>"
                f"<LastModified>{when}.{v.ms % 1000:03}Z</LastModified>")
        if v.body is not None:
            text += f'<ETag>"{v.listed_etag or v.etag}"</ETag><Size>{len(v.body)}</Size>'
        if v.body is not None and self.like == "minio" and "metadata" in query:
            names = {"content-type": "binary/octet-stream", **v.headers}
            text += "<UserMetadata>" + "".join(
                f"<{n}>{escape(t)}</{n}>" for name, t in names.items()
                if name != "expires" and not name.startswith("x-amz-checksum-")
                for n in [name.title() if name.startswith(CAPITALISED) else name])
            text += "</UserMetadata>"
            text += f"<UserTags>{escape(urlencode(v.tags))}</UserTags>" if (
                v.tags and "tagging" not in self.denied) else ""
            text += "<Internal><K>1</K><M>0</M></Internal>"
        return f"<{kind}>{text}</{kind}>"

    def listing(self, query):
        after = query.get("key-marker", query.get("continuation-token", query.get("start-after", "")))
        rows = [v for key in sorted(self.versions) for v in reversed(self.versions[key])
                if v.listed and key >= after and key.startswith(query.get("prefix", ""))]
        if self.like == "rclone":
            rows = sorted((v for key, kept in self.versions.items() for v in kept
                           if key.startswith(query.get("prefix", ""))), key=lambda v: v.ms)
            rows = rows[next((at for at, v in enumerate(rows) if v.key == after), 0):]
        if self.like == "google":
            rows = sorted((v for v in rows if v.body is not None), key=lambda v: (v.key, v.ms))
        if "list-type" in query:
            rows = [v for v in rows if v is self.versions[v.key][-1] and v.body is not None]
        elif not query.get("prefix"):
            rows = [v for v in rows if v.key not in self.skipped]
        if "version-id-marker" in query:
            rows = rows[[v.id for v in rows].index(query["version-id-marker"]) + 1:]
        else:
            rows = [v for v in rows if v.key != after]
        folders = set()
        if "delimiter" in query:
            start = len(query["prefix"])
            folders = {v.key[:v.key.index("/", start) + 1] for v in rows if "/" in v.key[start:]}
            rows = [v for v in rows if "/" not in v.key[start:]]
        if self.like == "seaweedfs" and "versions" in query:
            rows.sort(key=lambda v: (v.key + ".versions").split("/"))
            rows = sorted(rows[:self.page + 1], key=lambda v: v.key)
        page, more = rows[:self.page], len(rows) > self.page
        text = f"<EncodingType>url</EncodingType><IsTruncated>{str(more).lower()}</IsTruncated>"
        if more and "list-type" in query:
            text += f"<NextContinuationToken>{escape(page[-1].key)}</NextContinuationToken>"
        elif more:
            text += (f"<NextKeyMarker>{quote(page[-1].key)}</NextKeyMarker>"
                     f"<NextVersionIdMarker>{page[-1].id}</NextVersionIdMarker>")
        text += "".join(f"<CommonPrefixes><Prefix>{quote(folder)}</Prefix></CommonPrefixes>"
                        for folder in sorted(folders))
        if self.like == "moto":
            page.sort(key=lambda v: v.body is None)
        root = "ListBucketResult" if "list-type" in query else "ListVersionsResult"
        return f"<{root}>{text}{''.join(self.entry(v, query) for v in page)}</{root}>"

    def of_bucket(self, query):
        for name in set(query) & set(self.documents):
            return 200, {}, self.documents[name]
        if "versioning" in query:
            status = "<Status>Enabled</Status>" if self.versioned else ""
            return 200, {}, f"<VersioningConfiguration>{status}</VersioningConfiguration>"
        if "object-lock" in query and self.locked:
            return 200, {}, ("<ObjectLockConfiguration><ObjectLockEnabled>Enabled"
                             "</ObjectLockEnabled></ObjectLockConfiguration>")
        if "versions" in query and self.like in ("garage", "rclone"):
            return 501, {}, ""
        if "versions" in query or "list-type" in query:
            return 200, {}, self.listing(query)
        if self.like == "seaweedfs" and "website" in query:
            return 200, {}, self.listing({"list-type": "1"})
        return 404 if query else 200, {}, ""

    def of_object(self, method, key, query, headers):
        if self.like == "google" and not query.get("versionId", "0").isdigit():
            return 400, {}, "<Error><Code>InvalidArgument</Code></Error>"
        found = [v for v in self.versions.get(key, []) if v.id == query.get("versionId", v.id)]
        if found and found[-1].body is None and "versionId" not in query:
            found = []
        if not found or found[-1].body is None:
            return (405, {}, "") if found else (404, {}, "<Error><Code>NoSuchKey</Code></Error>")
        v = found[-1]
        if self.denied & set(query):
            return 403, {}, ""
        if "retention" in query or "legal-hold" in query:
            return 400, {}, "<Error><Code>NoSuchObjectLockConfiguration</Code></Error>"
        if "tagging" in query:
            return 200, {}, "<Tagging><TagSet>" + "".join(
                f"<Tag><Key>{k}</Key><Value>{t}</Value></Tag>"
                for k, t in v.tags.items()) + "</TagSet></Tagging>"
        if "x-amz-server-side-encryption-customer-algorithm" in v.headers:
            return 400, {}, ""
        about = {"ETag": f'"{v.etag}"', "Last-Modified": formatdate(v.ms // 1000, usegmt=True),
                 **{name: text for name, text in v.headers.items()
                    if LOCK_RIGHTS.get(name) not in self.denied}}
        if self.like == "minio" and v.tags:
            about["x-amz-tagging-count"] = len(v.tags)
        if "partNumber" in query:  # only HEAD asks so
            return 206, {"x-amz-mp-parts-count": v.parts}, v.body[:len(v.body) // v.parts]
        if headers.get("If-Match", "").strip('"') not in ("", self.versions[key][-1].etag):
            return 412, {}, ""  # as SeaweedFS does, even if an older version is asked for
        if v.headers.get("content-encoding") == "gzip" and "gzip" not in headers.get("Accept-Encoding", ""):
            del about["content-encoding"]  # as R2 and Google do, which then also ignore a range
            return 200, {**about, "ETag": f'W/"{v.etag}"', "Connection": "close"}, gzip.decompress(v.body)
        if v.headers.get("x-amz-storage-class") == "GLACIER" and method == "GET" and "x-amz-restore" not in v.headers:
            return 403, {}, "<Error><Code>InvalidObjectState</Code></Error>"
        if "Range" not in headers:
            return 200, about, v.body
        first, last = map(int, headers["Range"].removeprefix("bytes=").split("-"))
        self.ranges.append((key, first))
        about["Content-Range"] = f"bytes {first}-{last}/{len(v.body)}"
        return 206, about, v.body[first:last + 1]

    def answer(self, method, target, headers):
        url = urlsplit(target)
        bucket, _, key = unquote(url.path[1:]).partition("/")
        query = dict(parse_qsl(url.query, keep_blank_values=True))
        self.asked.append((method, key, query))
        if f"Credential={self.credentials[0]}/" not in headers["Authorization"]:
            return 403, {}, "<Error><Code>InvalidAccessKeyId</Code></Error>"
        if status := self.before(method, key, query):
            return (200, {}, status) if isinstance(status, str) else (status, {}, "")
        with self.lock:
            if not bucket:
                return 200, {}, ("<ListAllMyBucketsResult><Buckets><Bucket><Name>photos</Name>"
                                 "</Bucket></Buckets></ListAllMyBucketsResult>")
            if bucket == "minio":
                found = self.admin.get(key.rpartition("/")[2])
                return (200, {}, json.dumps(found)) if found else (404, {}, "")
            return self.of_object(method, key, query, headers) if key else self.of_bucket(query)


class Listener(ThreadingHTTPServer):
    request_queue_size = 128

    def handle_error(self, request, client_address):
        """Servers are killed while they ask."""


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def do_GET(self):
        status, headers, body = self.server.store.answer(self.command, self.path, self.headers)
        body = body.encode() if isinstance(body, str) else body
        self.send_response_only(status)
        self.send_header("x-amz-request-id", "1")
        if self.server.store.like == "minio" and "?acl" not in self.path:  # as MinIO does
            self.send_header("Server", "MinIO")
        if self.server.store.like == "rclone":
            self.send_header("Server", "AmazonS3")
        length = {} if "Connection" in headers else {"Content-Length": len(body)}
        for name, value in {**headers, **length}.items():
            self.send_header(name, str(value))
        self.end_headers()
        if self.command == "GET":
            self.wfile.write(body)

    do_HEAD = do_GET
