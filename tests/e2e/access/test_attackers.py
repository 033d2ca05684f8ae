"""Goal: every "cannot" of docs/reference/SECURITY.md names a test that exists. The claims that no other
file tests are tested here.

Method: one store with TLS, a user, and a plain, an encrypted and a sealed object.
"""
import contextlib
import json
import re
import socket
import ssl
import time

import pytest

from rig import ROOT
from rig.s3.s3http import S3, checksum, head_bytes
from rig.server import Server, run_godwit
from rig.storage.traces import files_holding
from rig.util import eventually

TEST = re.compile(r"`(test_\w+\.py)::(test_\w+)`")
EVE = "EVEKEY", "the-secret-of-eve"
NAME = "a-telling-name"
MARKS = {kind: f"needle-of-the-{kind}-object".encode() for kind in ("plain", "encrypted", "sealed")}


def test_each_claim_names_a_test_that_exists():
    page = (ROOT / "docs/reference/SECURITY.md").read_text()
    rows = re.search(r"\| An attacker with .*\n.*\n((?:\|.*\n)+)", page)[1].splitlines()
    assert len(rows) > 10
    for row in rows:
        for claim in row.split("|")[3].split(";"):
            assert TEST.search(claim) or "](#" in claim, f"no test is named for: {claim}"
    for file, name in TEST.findall(page):
        assert any(f"\ndef {name}(" in path.read_text() for path in ROOT.glob(f"tests/**/{file}")), (
            f"{file}::{name} does not exist")


@pytest.fixture(scope="module")
def store(tmp_path_factory):
    folder = tmp_path_factory.mktemp("attackers")
    s = Server(str(folder / "data"), ["--tls", "auto"], tls_ca=str(folder / "data/identity/ca.crt"))
    s.identity = folder / "identity"
    try:
        recipient = run_godwit("identity", "create", "--output", str(s.identity)).stdout.strip()
        (folder / "text").write_bytes(MARKS["sealed"] * 1000)
        assert run_godwit("seal", str(folder / "text"), "-r", recipient).returncode == 0
        assert s.raw().request("PUT", "bkt").status == 200
        for kind, body, headers in (
                ("plain", MARKS["plain"] * 1000, []),
                ("encrypted", MARKS["encrypted"] * 1000,
                 [("x-amz-server-side-encryption", "AES256")]),
                ("sealed", (folder / "text.sealed").read_bytes(), [])):
            assert s.raw().put("bkt", f"{NAME}/{kind}", body, headers).status == 200
        yield s
    finally:
        s.close()


def cli(store, *words, keys=None):
    signer = dict(zip(("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"), keys or ()))
    return store.cli(*words, check=False, env={"GODWIT_CA_BUNDLE": store.tls_ca, **signer})


def put_over_tls(store, key, body, on_the_wire):
    """Sends a PUT whose body only TLS protects, and passes its records through @on_the_wire.
    Returns the start of the answer, which is empty if the server ends the connection."""
    raw, incoming, outgoing = store.raw(), ssl.MemoryBIO(), ssl.MemoryBIO()
    tls = ssl.create_default_context(cafile=store.tls_ca).wrap_bio(
        incoming, outgoing, server_hostname="127.0.0.1")
    with socket.create_connection(("127.0.0.1", store.port), timeout=60) as sock:
        def finish(step):
            while True:
                with contextlib.suppress(ssl.SSLWantReadError):
                    return step()
                sock.sendall(outgoing.read())
                if data := sock.recv(65536):
                    incoming.write(data)
                else:
                    incoming.write_eof()

        finish(tls.do_handshake)
        path = f"/bkt/{key}"
        tls.write(head_bytes("PUT", path, raw.signed_head(
            "PUT", path, [("Content-Length", str(len(body)))])) + body)
        sock.sendall(on_the_wire(outgoing.read()))
        try:
            return finish(tls.read)
        except (ssl.SSLError, ConnectionError):
            return b""


def test_tls_hides_and_protects_a_request(store):
    def listen(records):
        assert MARKS["plain"] not in records and b"heard" not in records
        return records

    def change(records):
        return records[:-40] + bytes([records[-40] ^ 1]) + records[-39:]

    assert put_over_tls(store, "heard", MARKS["plain"] * 9, listen).startswith(b"HTTP/1.1 200")
    assert put_over_tls(store, "changed", MARKS["plain"] * 9, change) == b""
    assert store.raw().get("bkt", "changed").status == 404


def test_a_presigned_url_makes_no_other_request(store):
    raw, path = store.raw(), "/bkt/upload"
    query = raw.signer.presign("PUT", path, [], raw.netloc, 3600, time.time())

    def send(method="PUT", to=path, more="", headers=()):
        return raw.exchange(method, f"{to}?{query}{more}", [
            ("Host", raw.netloc), ("Content-Length", "0"), *headers]).status

    assert send() == 200
    assert {send("GET"), send("DELETE"), send(to="/bkt/other"), send(to="/other/upload"),
            send(more="&acl"), send(headers=[("x-amz-acl", "public-read")]),
            send(headers=[("x-amz-copy-source", f"/bkt/{NAME}/plain")])} == {403}


def test_a_user_gets_around_neither_locks_nor_the_audit_log(store):
    assert cli(store, "user", "add", "eve", "--access-key", EVE[0], "--secret-key", EVE[1],
               "--policy", "readwrite").returncode == 0
    assert cli(store, "audit", "level", "writes").returncode == 0
    eve = S3("127.0.0.1", store.port, *EVE, ca=store.tls_ca)
    assert eve.request("PUT", "locked", headers=[
        ("x-amz-bucket-object-lock-enabled", "true")]).status == 200
    for key, lock in (("held", [("x-amz-object-lock-legal-hold", "ON")]),
                      ("retained", [("x-amz-object-lock-mode", "COMPLIANCE"), (
                          "x-amz-object-lock-retain-until-date", "2099-01-01T00:00:00Z")])):
        version = {"versionId": eve.put("locked", key, b"x", [
            ("x-amz-checksum-crc32", checksum("crc32", b"x")), *lock]).headers["x-amz-version-id"]}
        assert eve.request("DELETE", "locked", key, version, [
            ("x-amz-bypass-governance-retention", "true")]).code == "AccessDenied"
        assert b"AccessDenied" in cli(store, "erase", f"s3://locked/{key}", keys=EVE).stderr
        assert eve.get("locked", key, query=version).body == b"x"
    assert b"AccessDenied" in cli(store, "audit", "level", "none", keys=EVE).stderr

    def deletions():
        entries = map(json.loads, cli(store, "audit", "ls", "--json").stdout.splitlines())
        return {e["key"] for e in entries
                if e.get("user") == "eve" and e.get("operation") == "DeleteObject"}
    eventually(lambda: deletions() == {"held", "retained"})


def test_nothing_on_a_server_opens_a_sealed_object(store, tmp_path):
    url = f"s3://bkt/{NAME}/sealed"
    secret = re.search(rb"AGE-SECRET-KEY-\w+", store.identity.read_bytes())[0]
    assert MARKS["sealed"] in cli(store, "cat", "--identity", str(store.identity), url).stdout
    as_root = cli(store, "cat", "--raw", url)
    assert as_root.returncode == 0 and MARKS["sealed"] not in as_root.stdout
    assert run_godwit("identity", "create", "--output", str(tmp_path / "other")).returncode == 0
    refused = cli(store, "cat", "--identity", str(tmp_path / "other"), url)
    assert refused.returncode != 0 and refused.stdout == b""
    assert files_holding(store.data, [MARKS["sealed"], secret]) == set()


def test_drives_have_no_names_and_no_protected_contents(store):
    drives = f"{store.data}/drives"
    assert files_holding(drives, [MARKS["plain"]]) and files_holding(store.data, [NAME.encode()])
    assert files_holding(drives, [NAME.encode(), MARKS["encrypted"], MARKS["sealed"]]) == set()
