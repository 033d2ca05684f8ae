"""Goal: a server believes X-Forwarded-For and X-Forwarded-Proto only from the
proxies that it was told to trust; `mc admin` learns why it does not work.

Method: a bucket's policy lets one address read, or only clients of HTTPS. The
test is the proxy itself, from 127.0.0.1.
"""
import http.client
import json
import os
import re

import pytest

from rig import ROOT
from rig.nginx import nginx
from rig.server import Server, free_port, run_godwit
from rig.util import eventually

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


def test_nginx_as_the_manual_sets_it_up(behind, tmp):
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
    assert "it is not checked that other exists" in store.cli("bucket", "add", "named", "--kms-key", "other").stderr.decode()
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


def advice_on_proxies(store):
    done = store.cli("status", "--json")  # advice leaves the exit code 0
    return [finding for finding in json.loads(done.stdout)["findings"] if "proxy-untrusted" in finding.values()]


@pytest.mark.parametrize("header", ["X-Forwarded-For", "X-Real-IP", "Forwarded"])
def test_a_policy_that_tests_an_untrusted_proxys_address_is_pointed_out(make_server, header):
    store = make_server("--trusted-proxy", "10.1.0.0/16")
    store.client().create_bucket(Bucket="guarded")
    get(store, "near", header, CLIENT)  # no policy cares
    guarded(store)
    get(store, "near", "X-Other", CLIENT)  # no proxy is there
    assert advice_on_proxies(store) == [] and "proxy-untrusted" not in store.log()
    get(store, "near", header, CLIENT)
    [advice] = eventually(lambda: advice_on_proxies(store))
    assert advice["severity"] == "advice" and f"from 127.0.0.1 with the header {header.lower()}" in json.dumps(advice)
    eventually(lambda: "--trusted-proxy" in store.log())


def test_a_trusted_proxy_needs_no_advice(behind):
    assert get(behind, "near", "X-Forwarded-For", CLIENT) == 200
    assert advice_on_proxies(behind) == [] and "proxy-untrusted" not in behind.log()


def test_a_trusted_proxy_that_sends_another_header_is_pointed_out(make_server):
    store = make_server("--trusted-proxy", "127.0.0.1")
    guarded(store)
    assert get(store, "near", "X-Real-IP", CLIENT) == 403
    [advice] = eventually(lambda: advice_on_proxies(store))
    assert "let the proxy send X-Forwarded-For" in json.dumps(advice)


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
