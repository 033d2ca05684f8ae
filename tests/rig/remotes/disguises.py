"""Relays that hide a Godwit, and give it the habits of another store.

Each mock of a cloud store has only the habits that its docstring names, with their source.
"""
import base64
import collections
import datetime
import http.server
import itertools
import re
import threading
from urllib.parse import parse_qsl

from rig.s3.s3http import connection_to


def error(status, code, message=""):
    return status, f"<Error><Code>{code}</Code><Message>{message}</Message></Error>".encode()


class Request(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def log_message(self, *_):
        pass

    def forward(self):
        line = connection_to("127.0.0.1", self.server.behind)
        line.request(self.command, self.path, self.body, dict(self.headers))
        reply = line.getresponse()
        headers = {name.lower(): value for name, value in reply.getheaders()
                   if not name.lower().startswith(self.server.hidden)}
        body = self.server.edit(self, headers, reply.read())
        line.close()
        return reply.status, body, headers

    def serve(self):
        path, _, query = self.path.partition("?")
        self.bucket, _, self.key = path[1:].partition("/")
        self.query = dict(parse_qsl(query, keep_blank_values=True))
        self.body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        own = self.server.answer(self)
        status, body, headers = (*own, {}) if own else self.forward()
        if self.command != "HEAD" or own:
            headers["content-length"] = len(body)
        self.send_response_only(status)
        for name, value in (headers | self.server.headers).items():
            self.send_header(name, value)
        self.end_headers()
        if self.command != "HEAD":
            self.wfile.write(body)

    do_GET = do_HEAD = do_PUT = do_POST = do_DELETE = serve


class Plain(http.server.ThreadingHTTPServer):
    """A store that sends neither a name nor request ids. behind: the Godwit's port."""

    request_queue_size = 128
    hidden = ("x-godwit-", "server", "x-amz-request-id", "transfer-encoding", "connection")
    headers = {}

    def __init__(self, behind, port=0):
        super().__init__(("127.0.0.1", port), Request)
        self.behind, self.port = behind, self.server_port
        self.url = f"http://127.0.0.1:{self.port}"
        threading.Thread(target=self.serve_forever, args=(0.02,), daemon=True).start()

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()

    def handle_error(self, request, client_address):
        """Servers are stopped while they ask."""

    def answer(self, request):
        """May return a status and a body, in place of the Godwit's."""

    def edit(self, request, headers, body):
        """Returns the body of the Godwit's answer, and may change its headers."""
        return body


class Minio(Plain):
    """MinIO behind a proxy. It reads its replication headers, and wants the parts' checksums again."""

    headers = {"server": "nginx", "x-amz-request-id": "1"}

    def answer(self, request):
        if request.headers.get("x-minio-source-deletemarker", "false") not in ("true", "false"):
            return error(400, "InvalidArgument")
        if request.command == "POST" and "uploadId" in request.query and b"Checksum" not in request.body:
            return error(400, "InvalidPart")
        return None


class Folders(Plain):
    """A store on a file system, where each write changes the bucket's date."""

    def __init__(self, behind, port=0):
        self.changes = collections.Counter()
        super().__init__(behind, port)

    def changes_date(self, request):
        return request.command in ("PUT", "DELETE")

    def edit(self, request, headers, body):
        def redate(row):
            seconds = self.changes[re.search(rb"<Name>(.*?)<", row[0])[1].decode()]
            made = re.search(rb"<CreationDate>([-\dT:]*)", row[0])[1]
            date = datetime.datetime.fromisoformat(made.decode()) + datetime.timedelta(seconds=seconds)
            return row[0].replace(made, date.isoformat().encode())

        self.changes[request.bucket] += self.changes_date(request)
        return body if request.bucket else re.sub(rb"<Bucket>.*?</Bucket>", redate, body)


class Rclone(Folders):
    """rclone serve s3 calls itself AmazonS3, and cannot list versions."""

    headers = {"server": "AmazonS3", "x-amz-request-id": "1"}

    def answer(self, request):
        return error(501, "NotImplemented") if "versions" in request.query else None


class RcloneBehindProxy(Rclone):
    """The proxy gives its own name. The ids are those of rclone 1.73."""

    headers = {"server": "nginx", "x-amz-request-id": "1671E63DF7BDFF90",
               "x-amz-id-2": base64.b64encode(b"1671E63DF7BDFF90" * 4).decode()}


class Aws(Folders):
    """A bucket's CreationDate can change with its settings, and a bucket outside us-east-1 needs a
    LocationConstraint. Source: the S3 API Reference, "Bucket" and "CreateBucketConfiguration"."""

    headers = {"server": "AmazonS3", "x-amz-request-id": "1"}

    def changes_date(self, request):
        return request.command == "PUT" and not request.key

    def answer(self, request):
        region = request.headers["Authorization"].split("/")[2]
        creates = request.command == "PUT" and not request.key and not request.query
        if creates and region != "us-east-1" and f">{region}<".encode() not in request.body:
            return error(400, "IllegalLocationConstraintException")
        return None


class Google(Plain):
    """Versions are generations, which are listed oldest first, and in S3's format only on request. There are
    no delete markers. Lifecycle rules have an Action and a Condition, and no rules are an empty document.
    Source: Cloud Storage's "Object Versioning", and its XML API, "HTTP headers and query string parameters",
    "List objects" and "Get bucket lifecycle"."""

    headers = {"server": "UploadServer", "x-guploader-uploadid": "1"}
    rules = ""

    def answer(self, request):
        if "lifecycle" in request.query:
            return 200, f"<LifecycleConfiguration>{self.rules}</LifecycleConfiguration>".encode()
        return None

    def edit(self, request, headers, body):
        headers.pop("x-amz-checksum-crc64nvme", None)
        if "x-amz-version-id" in headers:
            headers["x-goog-generation"] = headers.pop("x-amz-version-id")
        if "versions" not in request.query:
            return body
        body = self.oldest_first(re.sub(rb"<DeleteMarker>.*?</DeleteMarker>", b"", body))
        if request.headers["x-amz-interop-list-objects-format"] != "enabled":
            return re.sub(rb"(</?)VersionId", rb"\1Generation", body.replace(b"ListVersions", b"ListBucket"))
        return body

    @staticmethod
    def oldest_first(page):
        version = re.compile(rb"<Version>.*?</Version>")
        by_key = itertools.groupby(version.findall(page), lambda row: re.search(rb"<Key>(.*?)<", row)[1])
        rows = (row for _, of_key in by_key for row in reversed(list(of_key)))
        return version.sub(lambda _: next(rows), page)


class R2(Plain):
    """It lacks versions, tags, locks, a choice of encryption, and most settings of a bucket.
    Source: R2's "S3 API compatibility"."""

    headers = {"server": "cloudflare"}
    lacks = {"acl", "inventory", "logging", "notification", "object-lock", "ownershipControls", "policy",
             "publicAccessBlock", "replication", "tagging", "versioning", "versions", "website"}
    lacks_headers = ("x-amz-tagging", "x-amz-object-lock-mode", "x-amz-object-lock-legal-hold",
                     "x-amz-server-side-encryption", "x-amz-website-redirect-location")

    def answer(self, request):
        if self.lacks & request.query.keys() or any(name in request.headers for name in self.lacks_headers):
            return error(501, "NotImplemented")
        return None


class B2(Plain):
    """It refuses tags, and shows none for any object. Source: the error that its users report for x-amz-tagging."""

    headers = {"x-amz-request-id": "1"}

    def answer(self, request):
        if "x-amz-tagging" in request.headers:
            return error(400, "InvalidArgument", "Unsupported header 'x-amz-tagging' received for this API call.")
        if "tagging" in request.query and request.command != "GET":
            return error(501, "NotImplemented")
        return None


class VirtualHosts(Plain):
    """It takes a bucket only in the host name, as Tencent's store does. The Godwit needs --domain localhost.
    libcurl sends all names below localhost to the loopback, without asking DNS."""

    headers = {"x-amz-request-id": "1"}

    def __init__(self, behind):
        super().__init__(behind)
        self.url = f"http://localhost:{self.port}"

    def answer(self, request):
        if request.bucket and request.headers["Host"].startswith("localhost"):
            return error(403, "PathStyleDomainForbidden")
        return None
