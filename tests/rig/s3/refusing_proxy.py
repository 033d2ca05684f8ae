"""A proxy that calls the test before it passes a request on to the shared store."""
import http.server
import threading

import pytest


class Forward(http.server.BaseHTTPRequestHandler):
    def log_message(self, *args):
        pass

    def serve(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        if refusal := self.server.refuses(self.command, self.path):
            self.send_error(403 if refusal is True else refusal)
            return
        if any(name in self.headers for name in self.server.lacks):
            self.send_error(501)
            return
        store = self.server.store.connect()
        store.request(self.command, self.path, body, dict(self.headers))
        answer = store.getresponse()
        self.send_response_only(answer.status)
        for name, value in answer.getheaders():
            if not name.lower().startswith(("connection", "transfer-encoding", "server", "x-godwit-s")):
                self.send_header(name, value)
        self.send_header("Server", self.server.name)
        self.end_headers()
        self.wfile.write(self.server.edits(answer.read()))
        store.close()

    do_GET = do_HEAD = do_PUT = do_POST = do_DELETE = serve


@pytest.fixture
def proxy(server):
    """proxy(refuses) returns a second address of the server, which does not look like Godwit.
    It answers 403 if refuses(method, target) is True, or the status that it returns. @edits keeps a body's length.
    It answers 501 to the headers in @lacks."""
    made = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Forward)
    made.store = server.raw()
    threading.Thread(target=made.serve_forever, args=(0.01,), daemon=True).start()

    def address(refuses=lambda method, target: False, edits=lambda body: body, name="Other", lacks=()):
        made.refuses, made.edits, made.name, made.lacks = refuses, edits, name, lacks
        return f"http://127.0.0.1:{made.server_port}"
    yield address
    made.shutdown()
    made.server_close()
