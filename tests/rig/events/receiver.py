"""A target of events: does as it is told, and keeps what it took."""
import http.server
import json
import ssl
import threading
import time
import urllib.parse

from rig.server import free_port


class Receiver:
    """Answers with the statuses of @script in turn, then 200; "hang" answers
    when the test ends. A status may be a pair with a Location. @cert is a file for TLS."""

    def __init__(self, port=None, script=(), host="127.0.0.1", cert=None):
        self.cert = cert
        self.host = host
        self.port = port or free_port()
        self.script = list(script)
        self.messages = []
        self.changed = threading.Condition()
        self.over = threading.Event()
        self.server = None
        self.start()

    def start(self):
        receiver = self

        class Handler(http.server.BaseHTTPRequestHandler):
            protocol_version = "HTTP/1.1"

            def do_POST(self):
                body = self.rfile.read(int(self.headers["Content-Length"]))
                status = receiver.take(self.path, self.headers, body)
                if status == "hang":
                    receiver.over.wait()
                    status = 500
                status, location = status if isinstance(status, tuple) else (status, None)
                self.send_response(status)
                if location:
                    self.send_header("Location", location)
                self.send_header("Content-Length", "0")
                self.end_headers()

            def log_message(self, *args):
                pass

        self.server = http.server.ThreadingHTTPServer(
            (self.host, self.port), Handler)
        if self.cert:
            tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            tls.load_cert_chain(self.cert)
            self.server.socket = tls.wrap_socket(self.server.socket, server_side=True)
        self.server.daemon_threads = True
        threading.Thread(target=self.server.serve_forever, args=(0.01,),
                         daemon=True).start()

    def stop(self):
        self.over.set()
        if self.server:
            self.server.shutdown()
            self.server.server_close()
            self.server = None

    def take(self, path, headers, body):
        with self.changed:
            status = self.script.pop(0) if self.script else 200
            self.messages.append((status, path, headers, body))
            self.changed.notify_all()
        return status

    def wait(self, ready, timeout=60):
        """Until @ready() is true; gives what it is."""
        end = time.monotonic() + timeout
        with self.changed:
            while not ready():
                assert self.changed.wait(end - time.monotonic()), self.messages
            return ready()

    def records(self):
        return [r for status, _, _, body in self.messages if status == 200
                for r in json.loads(body).get("Records", [])]

    def names(self):
        return [(r["eventName"], urllib.parse.unquote_plus(
            r["s3"]["object"]["key"])) for r in self.records()]
