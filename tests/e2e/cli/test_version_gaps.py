"""Goal: the command line loses no backup of a newer server, and says when a tenant's policy does not
give what its author may expect.

Method: a real backup gets a newer number and fresh checksums, and a stand-in serves it.
"""
import hashlib
import http.server
import json
import struct
import threading

import pytest


def crc32c(data):
    crc = 0xffffffff
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ 0x82f63b78 * (crc & 1)
    return struct.pack("<I", crc ^ 0xffffffff)


def raised(backup, offset):
    """The backup with 999 in the header's field at @offset (meta/backup/meta_backup.h)."""
    head = backup[:offset] + struct.pack("<I", 999) + backup[offset + 4:124]
    body = head + crc32c(head) + backup[128:-48]
    tail = b"GWCATEND" + hashlib.sha256(body).digest() + bytes(4)
    return body + tail + crc32c(tail)


@pytest.mark.parametrize("offset, damaged, kept, status, said", [
    (12, False, "new", 0, "only a newer Godwit can restore it"),
    (12, True, None, 1, "is damaged"),
    (8, False, "new.part", 1, "kept, but cannot be checked")])
def test_a_backup_of_a_newer_server(make_server, tmp_path, offset, damaged, kept, status, said):
    server = make_server("--partitions", "1")
    sent = bytearray(raised(server.raw().request("GET", path="/-/catalogue").body, offset))
    sent[500] ^= damaged

    class Newer(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            self.send_response(200)
            self.send_header("x-godwit-backup", "mark")
            self.send_header("Content-Length", str(len(sent)))
            self.end_headers()
            self.wfile.write(sent)

    with http.server.HTTPServer(("127.0.0.1", 0), Newer) as newer:
        threading.Thread(target=newer.serve_forever, args=(0.01,), daemon=True).start()
        done = server.cli("catalogue", "backup", "--output", "new", cwd=tmp_path, check=False,
                          env={"GODWIT_ENDPOINT": f"http://127.0.0.1:{newer.server_port}"})
        newer.shutdown()
    assert done.returncode == status and said in done.stderr.decode(), done.stderr
    assert {path.name: path.read_bytes() for path in tmp_path.iterdir()} == ({kept: sent} if kept else {})


@pytest.mark.parametrize("policy, warns", [("diagnostics", True), ("readonly", True), ("consoleAdmin", True),
                                           ("readwrite", False), ("own", False)])
def test_a_tenants_policy_that_grants_nothing(server, tmp_path, policy, warns):
    (tmp_path / "own").write_text(json.dumps({"Version": "2012-10-17", "Statement": [
        {"Effect": "Allow", "Action": "s3:*", "Resource": "arn:aws:s3:::lab-*",
         "Condition": {"IpAddress": {"aws:SourceIp": "10.0.0.0/8"}}}]}))
    for command, warned in ("account", warns), ("user", False):
        done = server.cli(command, "add", f"{command}-{policy}", "--policy", policy, cwd=tmp_path)
        assert (b"grants nothing" in done.stderr) == warned, done.stderr
