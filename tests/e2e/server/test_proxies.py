"""Goal: a server believes X-Forwarded-For and X-Forwarded-Proto only from the
proxies that it was told to trust; `mc admin` learns why it does not work.

Method: a bucket's policy lets one address read, or only clients of HTTPS. The
test is the proxy itself, from 127.0.0.1.
"""
import contextlib
import http.client
import json
import os
import re
import select
import socket
import time

import pytest

from rig import ROOT
from rig.nginx import nginx
from rig.server import Server, free_port, run_godwit

CLIENT = "192.0.2.7"


def guarded(store):
    """Anybody may read "near" from CLIENT, and "secure" by HTTPS."""
    s3 = store.client()
    s3.create_bucket(Bucket="guarded")
    conditions = {"near": {"IpAddress": {"aws:SourceIp": [
        CLIENT, "2001:db8::/32", "127.0.0.7"]}},
                  "secure": {"Bool": {"aws:SecureTransport": "true"}}}
    for key in conditions:
        s3.put_object(Bucket="guarded", Key=key, Body=b"1")
    s3.put_bucket_policy(Bucket="guarded", Policy=json.dumps({"Statement": [
        {"Effect": "Allow", "Principal": "*", "Action": "s3:GetObject",
         "Resource": f"arn:aws:s3:::guarded/{key}", "Condition": condition}
        for key, condition in conditions.items()]}))


def get(store, key, name, *values):
    connection = store.raw().connect()
    connection.putrequest("GET", f"/guarded/{key}")
    for value in values:
        connection.putheader(name, value)
    connection.endheaders()
    status = connection.getresponse().status
    connection.close()
    return status


@pytest.fixture(scope="module")
def behind():
    store = Server(flags=["--trusted-proxy", "127.0.0.1",
                          "--trusted-proxy", "10.1.0.0/16"])
    try:
        guarded(store)
        yield store
    finally:
        store.close()


@pytest.mark.parametrize("lines, status", [
    ([], 403), ([""], 403), ([CLIENT], 200), (["2001:db8::1"], 200),
    ([f"::ffff:{CLIENT}"], 200),
    ([f"{CLIENT}:5123, 10.1.2.3:80"], 200), (["[2001:db8::1]:5123"], 200), (["[2001:db8::1]"], 200),
    (["192.0.2.8:5123"], 403), ([f"{CLIENT}:x"], 400), ([":1"], 400),
    ([f"{CLIENT}, 10.1.2.3"], 200),  # through two trusted proxies
    ([CLIENT, "10.1.2.3"], 200),
    ([f"{CLIENT}, 10.2.2.3"], 403),  # 10.2.2.3 only claims to be a proxy
    ([CLIENT, "10.2.2.3"], 403),
    ([f"nonsense,,{CLIENT} ,"], 200),  # what the client wrote is not read
    (["unknown"], 400), ([f"{CLIENT}/32"], 400), (["1" * 300], 400)])
def test_the_address_is_the_last_that_is_no_trusted_proxy(behind, lines, status):
    assert get(behind, "near", "X-Forwarded-For", *lines) == status


@pytest.mark.parametrize("lines, status", [
    ([], 403), (["https"], 200), (["http"], 403), (["https, http"], 403)])
def test_the_scheme_is_what_the_proxy_says(behind, lines, status):
    assert get(behind, "secure", "X-Forwarded-Proto", *lines) == status


def test_nginx_as_the_manual_sets_it_up(make_server, tmp):
    behind = make_server("--trusted-proxy", "127.0.0.3")
    guarded(behind)
    assert get(behind, "near", "X-Forwarded-For", CLIENT) == 403  # as through a port that passes TCP on
    with open(os.path.join(ROOT, "docs/reference/APPS.md"),
              encoding="utf-8") as file:
        shown = re.search(r"    ignore_invalid.*?\n    }\n", file.read(), re.S)[0]
    shown = shown.replace("location /", "location /guarded").replace(
        "9000", str(behind.port))

    def status(source, **headers):
        connection = http.client.HTTPConnection("127.0.0.1", port, 60, (source, 0))
        connection.request("GET", "/guarded/near", headers=headers)
        reply = connection.getresponse()
        connection.close()
        return reply.status

    with nginx(tmp, behind, more=shown) as port:
        assert status("127.0.0.7") == 200
        assert status("127.0.0.8", **{"X-Forwarded-For": "127.0.0.7"}) == 403
        s3 = behind.client(endpoint=f"http://127.0.0.1:{port}")
        s3.put_object(Bucket="guarded", Key="a//b +", Body=b"1", Metadata={"a_b": "2"})
        assert s3.head_object(Bucket="guarded", Key="a//b +")["Metadata"] == {"a_b": "2"}


@pytest.mark.parametrize("scheme", ["https", "http"])
def test_an_upload_is_at_the_address_that_the_client_used(behind, scheme):
    upload = behind.client().create_multipart_upload(Bucket="guarded", Key="video")["UploadId"]
    etag = behind.client().upload_part(Bucket="guarded", Key="video", UploadId=upload, PartNumber=1, Body=b"1")["ETag"]
    parts = f"<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>{etag}</ETag></Part></CompleteMultipartUpload>"
    reply = behind.raw().request("POST", "guarded", "video", query={"uploadId": upload}, body=parts.encode(),
                                 headers=[("X-Forwarded-Proto", scheme)])
    assert f"<Location>{scheme}://127.0.0.1:{behind.port}/guarded/video</Location>" in reply.body.decode()


def test_a_command_knows_godwit_although_nginx_names_itself_as_the_server(behind, tmp):
    s3 = behind.client()
    s3.create_bucket(Bucket="scratch")
    s3.put_object(Bucket="scratch", Key="a", Body=b"1")
    policy = os.path.join(tmp, "policy.json")
    with open(policy, "w") as file:  # without the right to ask whether the bucket has versions
        json.dump({"Statement": [{"Effect": "Allow", "Resource": "arn:aws:s3:::scratch*", "Action": [
            "s3:ListBucket", "s3:DeleteBucket", "s3:GetObject", "s3:DeleteObject"]}]}, file)
    behind.cli("user", "add", "ci", "--access-key", "ci-key", "--secret-key", "ci-secret-key", "--policy", policy)
    with nginx(tmp, behind) as port:
        behind.cli("rb", "--force", "s3://scratch", "--endpoint", f"http://127.0.0.1:{port}",
                   env={"AWS_ACCESS_KEY_ID": "ci-key", "AWS_SECRET_ACCESS_KEY": "ci-secret-key"})
    assert "scratch" not in [bucket["Name"] for bucket in s3.list_buckets()["Buckets"]]


def test_the_s3_address_serves_the_settings_of_s3_and_says_where_the_rest_is(make_server):
    store = make_server("--admin-listen", f"127.0.0.1:{free_port()}")
    store.cli("bucket", "add", "plain")
    store.cli("bucket", "set", "plain", "--encryption", "on")
    assert store.client().put_object(Bucket="plain", Key="a", Body=b"1")["ServerSideEncryption"] == "AES256"
    assert b"no master key other" in store.cli("bucket", "set", "plain", "--kms-key", "other", check=False).stderr
    for command in ["status"], ["user", "ls"], ["bucket", "set", "plain", "--compression", "on"]:
        done = store.cli(*command, check=False)
        assert done.returncode != 0 and b"only at the address of its option --admin-listen" in done.stderr, command


@pytest.mark.parametrize("flags", [(), ("--trusted-proxy", "10.1.0.0/16")])
def test_nobody_else_is_believed(make_server, flags):
    store = make_server(*flags)
    guarded(store)
    assert get(store, "near", "X-Forwarded-For", CLIENT) == 403
    assert get(store, "near", "X-Forwarded-For", "unknown") == 403
    assert get(store, "secure", "X-Forwarded-Proto", "https") == 403


@pytest.mark.parametrize("source, header", [
    ("127.0.0.7", "X-Forwarded-For"), ("127.0.0.7", "X-Real-IP"), ("127.0.0.7", "Forwarded"),
    ("127.0.0.1", "X-Real-IP")])  # a trusted proxy, whose header is not read
def test_an_unknown_address_passes_no_allow_and_meets_every_deny(behind, source, header):
    s3 = behind.client()
    s3.create_bucket(Bucket="inside")
    read = {"Effect": "Allow", "Principal": "*", "Action": "s3:GetObject"}
    denials = {"outside": {"NotIpAddress": {"aws:SourceIp": "127.0.0.0/8"}},
               "listed": {"IpAddress": {"aws:SourceIp": CLIENT}},
               "exact": {"StringEquals": {"aws:SourceIp": CLIENT}}}
    s3.put_bucket_policy(Bucket="inside", Policy=json.dumps({"Statement": [
        {**read, "Resource": "arn:aws:s3:::inside/allowed", "Condition": {"IpAddress": {"aws:SourceIp": "127.0.0.0/8"}}},
        {**read, "NotResource": "arn:aws:s3:::inside/allowed"},
        *({**read, "Effect": "Deny", "Resource": f"arn:aws:s3:::inside/{key}", "Condition": condition}
          for key, condition in denials.items())]}))

    def answer(key, headers):
        connection = http.client.HTTPConnection("127.0.0.1", behind.port, 60, (source, 0))
        connection.request("GET", f"/inside/{key}", headers=headers)
        with contextlib.closing(connection):
            reply = connection.getresponse()
            return reply.status, b"--trusted-proxy" in reply.read()

    for key in "allowed", *denials, "open":
        s3.put_object(Bucket="inside", Key=key, Body=b"1")
        assert answer(key, {}) == (200, False), key
        assert answer(key, {header: CLIENT}) == ((200, False) if key == "open" else (403, True)), key


def test_nginx_is_told_not_to_read_ahead(behind):
    assert behind.raw().get("guarded", "near", headers=[("X-Forwarded-For", CLIENT)]).headers["x-accel-buffering"] == "no"
    assert "x-accel-buffering" not in behind.raw().get("guarded", "near").headers


def test_an_upload_with_a_wrong_key_is_answered_also_during_its_penalty(behind):
    """A proxy takes a connection that ends without an answer for a failure of the server."""
    def upload(key, sent):
        with socket.create_connection(("127.0.0.1", behind.port), 60) as connection:
            now = time.strftime("%Y%m%dT%H%M%SZ", time.gmtime())
            connection.sendall((
                f"PUT /guarded/new HTTP/1.1\r\nHost: a\r\nX-Forwarded-For: 192.0.2.99\r\nContent-Length: {1 << 30}\r\n"
                f"x-amz-date: {now}\r\nx-amz-content-sha256: UNSIGNED-PAYLOAD\r\n"
                f"Authorization: AWS4-HMAC-SHA256 Credential={key}/{now[:8]}/us-east-1/s3/aws4_request, "
                f"SignedHeaders=host;x-amz-content-sha256;x-amz-date, Signature={'0' * 64}\r\n\r\n").encode())
            while not select.select([connection], [], [], 0.5)[0]:
                connection.sendall(b"x" * 1000)
                sent.append(1000)
            return connection.recv(12)

    sent = []  # which stays empty until an answer is held back
    for _ in range(2000):
        assert upload(behind.credentials[0], sent) == b"HTTP/1.1 403"
        if sent:
            break
    assert sent
    assert {upload("removed", []) for _ in range(50)} == {b"HTTP/1.1 403"}


def test_a_proxy_is_named_by_its_address(tmp):
    done = run_godwit("server", "--data", tmp, "--trusted-proxy", "nginx")
    assert done.returncode == 2
    assert 'trusted-proxy: "nginx" is not an IP address' in done.stderr


def test_mc_admin_is_told_what_to_use(s3, raw):
    agent = [("User-Agent", "MinIO (linux; amd64) madmin-go/3.0.70 mc/2025")]
    reply = raw.get("minio", "admin/v3/info", headers=agent)
    assert (reply.status, reply.code) == (501, "NotImplemented")
    assert b"admin API" in reply.body and b"/-/console" in reply.body
    assert b"--minio-admin" in reply.body
    s3.create_bucket(Bucket="minio")
    s3.put_object(Bucket="minio", Key="admin/v3/info", Body=b"an object")
    assert raw.get("minio", "admin/v3/info").body == b"an object"
