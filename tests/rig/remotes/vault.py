"""A small S3 store in memory that misbehaves as it is told."""
import hashlib
import http.client
import http.server
import re
import threading
import urllib.parse


class Vault(http.server.ThreadingHTTPServer):
    """It has one bucket, and accepts any key.

    objects: what it holds, by key
    corrupt: it stores one wrong byte of each upload, and answers 200
    etags:   if false, it stores each upload, and answers 200 without an ETag
    down:    it answers 503
    absent:  the error code with which it answers 404 to everything
    frozen:  keys that cannot be read; thawing has those that were asked for
    locked:  keys whose deletion it refuses as invalid, as MinIO does
    tiering: its objects are in Intelligent-Tiering, whose restores take no Days
    reads:   while this event is cleared, GET requests wait; waiting counts them
    forward: a port on this machine, for which it is only a proxy
    rules:   the XML of its lifecycle rules, or the status and code with which it refuses them
    seen:    all request lines and headers
    """

    daemon_threads = True
    request_queue_size = 128

    def __init__(self):
        super().__init__(("127.0.0.1", 0), Handler)
        self.objects, self.frozen, self.thawing = {}, set(), set()
        self.locked = set()
        self.corrupt = self.down = self.tiering = False
        self.etags, self.forward, self.absent = True, None, None
        self.reads = threading.Event()
        self.reads.set()
        self.waiting, self.seen, self.rules = [], [], ""
        self.url = f"http://127.0.0.1:{self.server_address[1]}"
        self.thread = threading.Thread(target=self.serve_forever, args=(0.05,))
        self.thread.start()

    def close(self):
        self.reads.set()
        self.shutdown()
        self.thread.join()
        self.server_close()

    def handle_error(self, request, client_address):
        """Tests kill the server that talks to it."""


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def log_message(self, *args):
        pass

    def answer(self, status, body=b"", **headers):
        self.send_response(status)
        self.send_header("Content-Length", len(body))
        for name, value in headers.items():
            self.send_header(name.replace("_", "-"), value)
        self.end_headers()
        if self.command != "HEAD":
            self.wfile.write(body)

    def error(self, status, code):
        self.answer(status, f"<Error><Code>{code}</Code></Error>".encode())

    def serve(self):
        vault = self.server
        url = urllib.parse.urlsplit(self.path)
        key = url.path[1:].partition("/")[2]
        length = int(self.headers.get("Content-Length", 0))
        body = self.rfile.read(length)
        vault.seen.append(f"{self.requestline}\n{self.headers}")
        data = vault.objects.get(key)
        if vault.down or len(body) < length:
            self.error(503, "ServiceUnavailable")
        elif vault.absent:
            self.error(404, vault.absent)
        elif vault.forward:
            self.relay(body)
        elif url.path == "/":
            self.answer(200, b"<ListAllMyBucketsResult><Buckets/>"
                             b"</ListAllMyBucketsResult>")
        elif url.query.startswith("lifecycle") and isinstance(vault.rules, tuple):
            self.error(*vault.rules)
        elif url.query.startswith("lifecycle"):
            self.answer(200, f"<LifecycleConfiguration>{vault.rules}</LifecycleConfiguration>".encode())
        elif not key:
            self.list(dict(urllib.parse.parse_qsl(url.query)))
        elif self.command == "PUT":
            last = bytes([body[-1] ^ vault.corrupt])
            vault.objects[key] = body[:-1] + last
            etag = {"ETag": f'"{hashlib.md5(body).hexdigest()}"'}
            self.answer(200, **etag if vault.etags else {})
        elif self.command == "DELETE" and key in vault.locked:
            self.error(400, "InvalidRequest")
        elif self.command == "DELETE":
            vault.objects.pop(key, None)
            self.answer(204)
        elif data is None:
            self.error(404, "NoSuchKey")
        elif self.command == "POST" and (b"<Days>" in body) == vault.tiering:
            self.error(400, "InvalidArgument")
        elif self.command == "POST":
            vault.thawing.add(key)
            self.answer(202)
        elif self.command == "HEAD":
            self.answer(200, data, ETag='"e"', x_amz_storage_class=(
                "INTELLIGENT_TIERING" if vault.tiering else "GLACIER"))
        else:
            self.get(key, data)

    def relay(self, body):
        """The answer keeps nothing that could identify the other store."""
        line = http.client.HTTPConnection("127.0.0.1", self.server.forward)
        line.request(self.command, self.path, body, dict(self.headers))
        reply = line.getresponse()
        self.answer(reply.status, reply.read(), **{
            name: reply.headers[name] for name in ("ETag", "Content-Range")
            if name in reply.headers})
        line.close()

    def get(self, key, data):
        if not self.server.reads.is_set():
            self.server.waiting.append(key)
            self.server.reads.wait()
        if key in self.server.frozen:
            self.error(403, "InvalidObjectState")
            return
        first, last = map(int, re.findall(r"\d+", self.headers["Range"]))
        self.answer(206, data[first:last + 1],
                    Content_Range=f"bytes {first}-{last}/{len(data)}")

    def list(self, query):
        """Two keys a page, each of them years old."""
        found = sorted((key, len(data))
                       for key, data in self.server.objects.copy().items()
                       if key.startswith(query.get("prefix", ""))
                       and key > query.get("continuation-token", ""))
        xml = "".join(f"<Contents><Key>{key}</Key><Size>{size}</Size><ETag>e"
                      "</ETag><LastModified>2020-01-01T00:00:00Z</LastModified>"
                      "</Contents>" for key, size in found[:2])
        if len(found) > 2:
            xml += ("<IsTruncated>true</IsTruncated><NextContinuationToken>"
                    f"{found[1][0]}</NextContinuationToken>")
        self.answer(200, f"<ListBucketResult>{xml}</ListBucketResult>".encode())

    do_GET = do_HEAD = do_PUT = do_POST = do_DELETE = serve
