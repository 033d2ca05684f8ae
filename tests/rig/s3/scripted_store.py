"""A small S3 store in memory, whose answers a test can replace."""
import hashlib
import http.server
import re
import threading
import urllib.parse


def error(status, code):
    return status, f"<Error><Code>{code}</Code></Error>".encode(), {}


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def log_message(self, *args):
        pass

    def serve(self):
        store = self.server
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        with store.lock:
            store.seen.append((self.command, self.path))
            status, answer, headers = (store.instead(self.command, self.path)
                                       or store.perform(self.command, self.path, body))
        self.send_response(status)
        for name, value in {**headers, "Content-Length": len(answer)}.items():
            self.send_header(name, value)
        self.end_headers()
        if self.command != "HEAD":
            self.wfile.write(answer)

    do_HEAD = do_GET = do_PUT = do_POST = do_DELETE = serve


class ScriptedStore(http.server.ThreadingHTTPServer):
    """instead(method, target) may return (status, body, headers) in the store's place.
    stored(body) returns the headers that confirm an upload."""

    daemon_threads = True

    def __init__(self):
        super().__init__(("127.0.0.1", 0), Handler)
        self.url = f"http://127.0.0.1:{self.server_port}"
        self.lock = threading.Lock()
        self.objects, self.parts, self.seen = {}, {}, []
        self.instead = lambda method, target: None
        self.stored = lambda body: {"ETag": f'"{hashlib.md5(body).hexdigest()}"'}
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def __exit__(self, *args):
        self.shutdown()
        self.server_close()

    def perform(self, method, target, body):
        path, _, query = target.partition("?")
        key = urllib.parse.unquote(path[1:])
        if method in ("HEAD", "GET"):
            return error(501, "NotImplemented")
        if method == "DELETE":
            if not query:
                self.objects.pop(key, None)
            return 204, b"", {}
        if method == "PUT":
            headers = self.stored(body)
            if query:
                self.parts[headers["ETag"].strip('"')] = body
            else:
                self.objects[key] = body
            return 200, b"", headers
        if query.startswith("uploads"):
            return 200, (b"<InitiateMultipartUploadResult><UploadId>id</UploadId>"
                         b"</InitiateMultipartUploadResult>"), {}
        self.objects[key] = b"".join(
            self.parts[tag] for tag in re.findall("<ETag>(.*?)<", body.decode()))
        return 200, b"<CompleteMultipartUploadResult/>", {}
