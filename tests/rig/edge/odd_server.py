"""A mock store that gives an agent the answers that a test scripts."""
import http.server
import threading

import pytest

from rig import util


class Odd(http.server.BaseHTTPRequestHandler):
    """A store that answers what it is told to."""
    protocol_version = "HTTP/1.1"
    script, seen = [], []

    def log_message(self, *args):
        pass

    def do_PUT(self):
        body = self.rfile.read(int(self.headers["Content-Length"]))
        status = Odd.script.pop(0) if Odd.script else 200
        status, code = status if isinstance(status, tuple) else (status, "Odd")
        if self.path.endswith(".tar"):
            status = 501
        Odd.seen.append((self.path, len(body), dict(self.headers), status))
        answer = b"" if status == 200 else \
            f"<Error><Code>{code}</Code></Error>".encode()
        self.send_response(status)
        self.send_header("ETag", util.etag(body))
        self.send_header("Content-Length", str(len(answer)))
        self.end_headers()
        self.wfile.write(answer)

    do_DELETE = do_PUT


@pytest.fixture
def odd():
    server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Odd)
    server.daemon_threads = True
    threading.Thread(target=server.serve_forever, daemon=True).start()
    Odd.script, Odd.seen = [], []
    yield f"http://127.0.0.1:{server.server_address[1]}"
    server.shutdown()
    server.server_close()
