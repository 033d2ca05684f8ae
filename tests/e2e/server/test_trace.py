"""Goal: `godwit trace` shows the requests that match, never a secret, only to those who may
see them, and says what it has missed."""
import base64
import hashlib
import json
import signal
import socket
import urllib.parse

import pytest

from rig.s3.s3http import S3, head_bytes
from rig.server import Server
from rig.tracing import Trace
from rig.util import content_md5, eventually


@pytest.fixture(scope="module")
def store():
    s = Server()
    for name in "photos", "other":
        assert s.raw().request("PUT", name).status == 200
    yield s
    s.close()


def trace(store, *flags):
    return Trace("--data", store.data, "--json", *flags)


def add_user(store, tmp_path, noun, name, *actions):
    """Returns a client of the new user or account, and its variables for `godwit`."""
    policy = tmp_path / f"{name}.json"
    policy.write_text(json.dumps({"Version": "2012-10-17", "Statement": [
        {"Effect": "Allow", "Action": list(actions), "Resource": "*"}]}))
    key, secret = f"{name.upper()}KEY", f"{name}-secret"
    store.cli(noun, "add", name, "--access-key", key, "--secret-key", secret, "--policy", policy)
    return (S3("127.0.0.1", store.port, key, secret),
            {"AWS_ACCESS_KEY_ID": key, "AWS_SECRET_ACCESS_KEY": secret})


def test_a_line_describes_its_request(store):
    raw = store.raw()
    with trace(store) as t, Trace("--data", store.data) as plain:
        put = raw.put("photos", "cat.jpg", b"x" * 100)
        store.health("ready")
        raw.get("photos", "dog.jpg")
        t.wait_for("dog.jpg")
        first, second = t.lines("request")
        assert first.pop("duration_us") > 0 and first.pop("time_ms") > 0 and first.pop("user")
        assert first == {
            "server": 0, "request": put.headers["x-amz-request-id"], "method": "PUT",
            "operation": "PutObject", "bucket": "photos", "key": "cat.jpg",
            "address": "127.0.0.1", "status": 200, "error": "", "received_bytes": 100,
            "sent_bytes": 0}
        assert (second["status"], second["error"]) == (404, "NoSuchKey")
        plain.wait_for("NoSuchKey s3://photos/dog.jpg")
        assert " 127.0.0.1 PutObject in=100 out=0 s3://photos/cat.jpg\n" in plain.text()


def test_filters(store, tmp_path):
    root = store.raw()
    ann, _ = add_user(store, tmp_path, "user", "ann", "s3:GetObject")
    with (trace(store, "--bucket", "s3://photos/") as bucket, trace(store, "--user", "ann") as user,
          trace(store, "--status", "403, 2xx") as status, trace(store, "--all") as everything,
          trace(store, "--slower-than", "1d") as slow):
        root.put("other", "a")
        root.get("photos", "b")
        S3("127.0.0.1", store.port, "ANNKEY", "wrong").get("other", "c")
        store.health("ready")
        ann.put("photos", "last")
        for t in bucket, user, status, everything:
            t.wait_for('"last"')
        assert sorted(bucket.keys()) == ["b", "last"]
        assert user.keys() == ["last"]
        assert sorted(status.keys()) == ["a", "c", "last"]
        assert '"Ready"' in everything.text()
        assert slow.keys() == []


def test_a_client_that_leaves_is_shown(store):
    raw = store.raw()
    with trace(store) as t:
        with raw.socket() as sock:
            head = raw.signed_head("PUT", "/photos/half", [("Expect", "100-continue")])
            sock.sendall(head_bytes("PUT", "/photos/half", head + [("Content-Length", "9")]))
            assert b"100" in sock.recv(100)
            sock.shutdown(socket.SHUT_RDWR)
        t.wait_for("half")
        assert [(r["status"], r["error"]) for r in t.lines("request")] == [(499, "ClientGone")]


def test_no_secret_is_shown(store):
    raw, s3 = store.raw(), store.client()
    sse_key = b"CANARY".ljust(32, b"k")
    url = s3.generate_presigned_url("get_object", {"Bucket": "photos", "Key": "shared"})
    signature = urllib.parse.parse_qs(url)["X-Amz-Signature"][0]
    target, host = url.removeprefix(store.endpoint), [("Host", raw.netloc)]
    with trace(store, "--all") as t:
        raw.exchange("GET", target, host)
        raw.exchange("GET", urllib.parse.quote(target), host)  # encoded once too often
        raw.exchange("CANARY", "/photos/k", host + [("Authorization", "AWS4-HMAC-SHA256 CANARY")])
        raw.put("photos", "sse", b"CANARY", {
            "x-amz-server-side-encryption-customer-algorithm": "AES256",
            "x-amz-server-side-encryption-customer-key": base64.b64encode(sse_key).decode(),
            "x-amz-server-side-encryption-customer-key-md5": content_md5(sse_key)})
        raw.get("photos", "k", {"x-amz-security-token": "CANARY"}, {"versionId": "CANARY"})
        S3("127.0.0.1", store.port, "CANARYTYPEDASKEY", "x").get("photos", "k")
        raw.request("POST", path="/", sign=False, raw_query="LDAPPassword=CANARY",
                    body=b"Action=AssumeRoleWithLDAPIdentity&LDAPPassword=CANARY",
                    headers={"Content-Type": "application/x-www-form-urlencoded"})
        store.cli("user", "add", "eve", "--access-key", "EVEKEY", "--secret-key", "CANARY-secret")
        raw.get("photos", "last")
        t.wait_for('"last"')
        assert len(t.keys()) >= 9 and {"shared", "shared..."} <= set(t.keys())
        for secret in "CANARY", signature, base64.b64encode(sse_key).decode(), store.credentials[1]:
            assert secret not in t.text()


def test_names_stay_text_even_in_a_pipe(store):
    key = "a\x1b[2J\nb\u009b\u202eé"
    with Trace("--data", store.data) as plain, trace(store) as t:
        store.raw().get("photos", key)
        store.raw().request("GET", path="/photos/%ff%1b")
        plain.wait_for("s3://photos/a\\u001b[2J\\u000ab\\u009b\\u202eé")
        t.wait_for("%FF%1B")
        t.wait_for("é")
        assert key in t.keys() and not set("\x1b\u009b\u202e") & set(t.text())


def test_private_keys_are_hashed_and_the_start_is_audited(make_server, tmp_path):
    def hashed(name):
        return "sha256:" + hashlib.sha256(name.encode()).hexdigest()

    s = make_server()
    raw, policy = s.raw(), tmp_path / "policy.json"
    raw.request("PUT", "clinic")
    policy.write_text(json.dumps({"version": 1, "bucket": "clinic", "rules": [
        {"name": "r", "prefix": "p/", "privacy": {"names": "sealed"}}]}))
    assert raw.request("POST", path="/-/policy",
                       body=policy.read_bytes()).status == 200
    s.cli("audit", "level", "all")
    with trace(s, "--bucket", "clinic") as t:
        raw.put("clinic", "p/smith")
        S3("127.0.0.1", s.port, "NOBODY", "x").put("clinic", "p/jones")
        raw.put("clinic", "leaflet")
        s.cli("audit", "level", "all", "--keys", "hashed")
        raw.put("clinic", "miller")
        t.wait_for(hashed("clinic/miller"))
        assert set(t.keys()) == {hashed("clinic/p/smith"), hashed("clinic/p/jones"), "leaflet",
                                 hashed("clinic/miller")}
        starts = 1 + t.text().count("interrupted")
    log = eventually(lambda: (text := s.cli("audit", "ls", "--json").stdout.decode())
                     and hashed("clinic/miller") in text and text)
    assert 1 <= log.count("AdminTrace") <= starts


def test_it_needs_its_own_right_which_no_tenant_can_have(store, tmp_path):
    _, tenant = add_user(store, tmp_path, "account", "tenant", "*")
    _, viewer = add_user(store, tmp_path, "user", "viewer", "godwit:Status", "godwit:AdminAudit")
    _, tracer = add_user(store, tmp_path, "user", "tracer", "godwit:AdminTrace")
    for env in tenant, viewer:
        done = store.cli("trace", env=env, check=False)
        assert done.returncode == 1 and b"godwit:AdminTrace" in done.stderr
    with Trace("--endpoint", store.endpoint, **tracer) as t:
        store.cli("user", "remove", "tracer")
        assert t.process.wait(30) == 1


@pytest.mark.parametrize("flag, value, says", [
    ("--status", "4x", "status: must be"), ("--status", "404,", "status: must be"),
    ("--user", "", "--user: is empty"), ("--user", "u" * 256, "user: is longer than 255 bytes"),
    ("--bucket", "photos/cats", "--bucket: takes no key")])
def test_a_bad_filter_is_refused(store, flag, value, says):
    done = store.cli("trace", flag, value, check=False)
    assert done.returncode == 2 and says in done.stderr.decode()


def test_a_mistyped_bucket_gets_a_warning(store):
    store.cli("mb", "s3://watched")
    for name, warned in ("watched", False), ("wathced", True):
        told = store.cli("trace", "--bucket", name, "--duration", "1ms").stderr
        assert (b"no bucket of this name" in told) == warned


def test_every_request_is_shown_or_reported_as_missed(make_server):
    """A stopped watcher's queue overflows. On a slow machine, its watch lapses instead."""
    s = make_server()
    raw, count = s.raw(), 1200
    with trace(s) as t:
        t.process.send_signal(signal.SIGSTOP)
        connection = raw.connect()
        for _ in range(count):
            assert raw.exchange("HEAD", "/none/" + "k" * 1000, [("Host", raw.netloc)],
                                connection=connection).status == 404
        connection.close()
        t.process.send_signal(signal.SIGCONT)
        t.wait_for("not shown")
        eventually(lambda: '"gap"' in t.text() or count == len(t.keys()) + sum(
            line["lost"] for line in t.lines("lost")), what="a complete account")


def test_it_outlasts_a_restart_and_a_killed_watcher_is_forgotten(make_server):
    s = make_server()
    with trace(s) as t:
        assert s.stop() == 0
        t.wait_for("no requests are shown until")
        s.start()
        t.wait_for('"gap"')
        s.raw().get("photos", "after")
        t.wait_for("after")
        assert s.metrics()["godwit_trace_watchers"] == 1
    eventually(lambda: s.metrics()["godwit_trace_watchers"] == 0, every=0.5)
