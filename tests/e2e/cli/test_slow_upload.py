"""Goal: an upload that leaves the system's buffer slowly is not taken for a silent server.

Method: a server with a small window reads for longer than the command's time-out. tests/faults/slow_receivers.py
has real slow lines.
"""
import hashlib
import http.server
import socket
import threading
import time

import pytest

from rig.server import run_godwit

PIECES, PIECE_BYTES = 60, 4096


class Slow(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_PUT(self):
        if self.server.busy:
            self.server.busy = False
            self.rfile.read(PIECES * PIECE_BYTES)
            self.send_response(503)
            self.send_header("Content-Length", "0")
            self.end_headers()
            return
        self.server.uploads += 1
        md5 = hashlib.md5()
        for _ in range(PIECES):
            md5.update(self.rfile.read(PIECE_BYTES))
            time.sleep(0.1)
        self.send_response(200)
        self.send_header("ETag", f'"{md5.hexdigest()}"')
        self.send_header("Content-Length", "0")
        self.end_headers()


@pytest.mark.parametrize("connection", ["new", "kept"])
def test_bytes_that_leave_the_buffer_are_traffic(tmp_path, connection):
    (tmp_path / "file").write_bytes(bytes(PIECES * PIECE_BYTES))
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Slow) as server:
        server.busy, server.uploads = connection == "kept", 0
        server.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, PIECE_BYTES)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        done = run_godwit("cp", str(tmp_path / "file"), "s3://bucket/key", "--answer-timeout", "3s",
                          "--endpoint", f"http://127.0.0.1:{server.server_port}",
                          env={"AWS_ACCESS_KEY_ID": "key", "AWS_SECRET_ACCESS_KEY": "secret"}, check=False)
        server.shutdown()
    assert (done.returncode, server.uploads) == (0, 1), done.stderr
