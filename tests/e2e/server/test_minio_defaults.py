"""Goal: under the name `minio`, and with no option, nothing is open that MinIO keeps closed.

Method: one server. tests/interop/beside_minio.py compares ACLs and built-in policies with a real MinIO.
"""
import base64
import contextlib
import hmac
import json
import subprocess
import time

import pytest

from rig.access.minio_admin import Admin
from rig.as_minio import KEYS, Minio
from rig.beside_minio import answers, scenes
from rig.events.receiver import Receiver
from rig.s3.s3http import S3
from rig.util import eventually

PUBLIC = {"x-amz-acl": "public-read"}
METRICS = "/-/metrics", "/minio/v2/metrics/cluster", "/minio/v2/metrics/node", "/minio/metrics/v3"


@pytest.fixture(scope="module")
def store(tmp_path_factory):
    top = tmp_path_factory.mktemp("defaults")
    with contextlib.closing(Minio(top, top / "data")) as server:
        server.data = str(top / "data" / ".godwit")
        s = answers.Store(server.port, server.credentials)
        s.server, s.raw = server, server.raw()
        s.root(None, "PUT", "app")
        s.root(None, "PUT", "app/a", "x")
        yield s


def test_no_acl_publishes(store):
    assert store.raw.put("app", "passport", b"x", headers=PUBLIC).status == 200
    assert store.raw.request("PUT", "open", headers=PUBLIC).status == 200
    for target in "app/passport?acl", "app?acl":
        reply = store.root(target, "PUT", target, headers=PUBLIC)
        assert reply.status == 501 and b"mc anonymous set" in reply.body
    assert store.root(None, "PUT", "app/passport?acl", headers={"x-amz-acl": "private"}).status == 200
    assert store.raw.get("app", "passport", sign=False).status == store.raw.request("GET", "open", sign=False).status == 403


def test_readonly_lists_nothing_however_it_is_given(store, tmp_path):
    scenes.add_user(store, "by-mc", "readonly")
    made = json.loads(store.server.cli("user", "add", "by-command", "--account", "root", "--policy", "readonly", "--json").stdout)
    (tmp_path / "secret").write_text("secret-of-file")
    (tmp_path / "store.json").write_text(json.dumps({"users": {"by-file": {
        "policy": "readonly", "keys": [{"access_key": "by-file", "secret_key_file": "secret"}]}}}))
    store.server.cli("apply", str(tmp_path / "store.json"))
    for keys in ("by-mc", "secret-of-by-mc"), (made["access_key"], made["secret_key"]), ("by-file", "secret-of-file"):
        user = S3("127.0.0.1", store.server.port, *keys)
        assert [user.get("app", "a").status, user.request("GET", "app").code,
                user.request("GET", "app", query={"versioning": ""}).code] == [200, "AccessDenied", "AccessDenied"], keys
    shown = Admin(store, *store.root.keys)("GET", "info-canned-policy", name="readonly")
    assert shown["Statement"][0]["Action"] == ["s3:GetBucketLocation", "s3:GetObject"]


def bearer(access_key, secret, **claims):
    """The header with a token as `mc admin prometheus generate` makes it."""
    def part(data):
        return base64.urlsafe_b64encode(data).rstrip(b"=")
    text = b".".join(part(json.dumps(one).encode()) for one in (
        {"alg": "HS512", "typ": "JWT"}, {"iss": "prometheus", "sub": access_key, "exp": int(time.time()) + 3600, **claims}))
    return {"Authorization": f"Bearer {text.decode()}.{part(hmac.digest(secret.encode(), text, 'sha512')).decode()}"}


def test_metrics_need_credentials_with_the_right(store):
    def ask(path, headers):
        return store.raw.request("GET", path=path, headers=headers, sign=False)
    scenes.add_user(store, "watcher", "diagnostics")
    scenes.add_user(store, "worker", "readwrite")
    root = store.server.credentials
    for path in METRICS:
        for headers in bearer(*root), bearer("watcher", "secret-of-watcher"):
            assert b"# TYPE godwit_" in ask(path, headers).body
        for headers, reason in (({}, b"MINIO_PROMETHEUS_AUTH_TYPE"), (bearer("worker", "secret-of-worker"), b"admin:Prometheus"),
                                (bearer(root[0], "wrong-secret"), b"SignatureDoesNotMatch"), (bearer("nobody", ""), b"InvalidAccessKeyId"),
                                (bearer(*root, exp=1), b"expired"), (bearer(*root, iss="console"), b"does not come from"),
                                ({"Authorization": "Bearer x"}, b"three parts")):
            reply = ask(path, headers)
            assert reply.status == 403 and reason in reply.body, (path, reason)
    assert store.server.metrics()


def test_public_metrics_and_a_webhook_with_the_servers_certificate(tmp_path):
    subprocess.run("openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=x "
                   "-addext subjectAltName=IP:127.0.0.1 -keyout private.key -out public.crt".split(),
                   cwd=tmp_path, check=True, capture_output=True)
    (tmp_path / "both").write_text((tmp_path / "private.key").read_text() + (tmp_path / "public.crt").read_text())
    receiver = Receiver(cert=tmp_path / "both")
    server = Minio(tmp_path, tmp_path / "data", "--certs-dir", tmp_path, start=False, env=KEYS | {
        "MINIO_PROMETHEUS_AUTH_TYPE": "public", "MINIO_NOTIFY_WEBHOOK_ENABLE_app": "on",
        "MINIO_NOTIFY_WEBHOOK_ENDPOINT_app": f"https://127.0.0.1:{receiver.port}"})
    try:
        server.start(wait=False)
        eventually(lambda: "Godwit serves" in server.log())
        raw = S3("127.0.0.1", server.port, *server.credentials, ca=str(tmp_path / "public.crt"))
        assert [raw.request("GET", path=path, sign=False).status for path in METRICS] == [200] * len(METRICS)
        eventually(lambda: raw.request("PUT", "app").status == 200)
        assert raw.request("PUT", "app", query={"notification": ""}, body=(
            b"<NotificationConfiguration><QueueConfiguration><Queue>arn:minio:sqs::app:webhook</Queue>"
            b"<Event>s3:ObjectCreated:*</Event></QueueConfiguration></NotificationConfiguration>")).status == 200
        raw.put("app", "new")
        eventually(lambda: "app/new" in str(receiver.messages))
    finally:
        server.close(), receiver.stop()
