"""Goal: whatever a released version stored opens whole in this one.

Method: tests/golden/release-0.1.0.tar.xz holds the folders of a store, a cluster
of three and a device that release 0.1.0 wrote, and expect.json, which lists what
was in them. Each test starts today's program over a copy and asks for all of it.
"""
import json
import os
import re
import subprocess
import tarfile

import pytest

from rig import ROOT
from rig.edge import edge_agent
from rig.s3.recount import counts, recount
from rig.server import GODWIT, Server, environment, run_godwit
from rig.storage.traces import catalogue_files_with, ledger_rows
from rig.util import eventually, exclusive, md5, need, refused

ARCHIVE = os.path.join(ROOT, "tests/golden/release-0.1.0.tar.xz")
# tests/run.py starts this file a few hours after the archive was made, so that its
# upload, its retentions and its certificates never expire.
CLOCK = "2026-12-22T00:00:00Z"
CUSTOMER_KEY = "0123456789abcdef" * 2
# The cluster wrote the addresses of its members down, so it needs the same.
MEMBERS = [f"127.77.1.{i}" for i in (1, 2, 3)]


class Release:
    """The folders that the release left, and what was in them."""

    def __init__(self, folder):
        self.folder = str(folder)
        with tarfile.open(ARCHIVE) as archive:
            archive.extractall(folder)
        self.expect = json.loads(self.read("expect.json"))

    def path(self, *names):
        return os.path.join(self.folder, *names)

    def read(self, *names):
        with open(self.path(*names)) as file:
            return file.read().strip()


@pytest.fixture(scope="module")
def release(tmp_path_factory):
    return Release(tmp_path_factory.mktemp("release"))


@pytest.fixture(scope="module")
def store(release):
    """The store that stood alone. Its unfinished upload must not expire."""
    s = Server(release.path("one"), ("--tls", "auto", "--segment-bytes",
                                     "16777216", "--upload-expiry", "3650d"),
               tls_ca=release.path("one/identity/ca.crt"))
    yield s
    s.close()


@pytest.fixture(scope="module")
def s3(store):
    return store.client()


@pytest.fixture(scope="module")
def expect(release):
    return release.expect["one"]


def body(s3, bucket, key, **more):
    return s3.get_object(Bucket=bucket, Key=key, **more)["Body"].read()


def test_every_object_is_there(s3, expect):
    assert sorted(b["Name"] for b in s3.list_buckets()["Buckets"]) \
        == expect["buckets"]
    for o in expect["objects"]:
        ask = {"VersionId": o["version"]} if o.get("version") else {}
        if o.get("ssec"):
            ask |= {"SSECustomerAlgorithm": "AES256",
                    "SSECustomerKey": CUSTOMER_KEY}
        assert md5(body(s3, o["bucket"], o["key"], **ask)) == o["md5"], o
        head = s3.head_object(Bucket=o["bucket"], Key=o["key"], **ask)
        assert head["ContentLength"] == o["size"], o
        assert o.get("etag") in (None, head["ETag"]), o
        assert o.get("meta") in (None, head["Metadata"]), o


def test_its_buckets_are_counted(store):
    def buckets():
        reply = store.raw().request("GET", path="/-/usage")
        return json.loads(reply.body)["buckets"]
    eventually(lambda: all(line["counted"] for line in buckets()))
    # Lifecycle rules may be deleting old objects meanwhile.
    eventually(lambda: all(counts(line) == recount(store.raw(), line["bucket"])
                           for line in buckets()))
    assert sum(line["bytes"] for line in buckets()) > 0


def test_what_belongs_to_an_object_is_there(s3):
    key = "with/meta ä+%"
    head = s3.head_object(Bucket="plain", Key=key)
    assert (head["ContentType"], head["CacheControl"],
            head["ContentLanguage"]) == ("text/x-y", "no-store", "de")
    tags = s3.get_object_tagging(Bucket="plain", Key=key)["TagSet"]
    assert {t["Key"]: t["Value"] for t in tags} == {"a": "1", "b": "zwei"}
    for name in ("CRC32", "SHA1", "SHA256"):
        head = s3.head_object(Bucket="plain", Key=f"sum/{name}",
                              ChecksumMode="ENABLED")
        assert head[f"Checksum{name}"]
    part = s3.head_object(Bucket="plain", Key="parts", PartNumber=2)
    assert part["ContentLength"] == (5 << 20) + 2
    assert s3.head_object(Bucket="sealed", Key="kms1")["SSEKMSKeyId"] \
        == "payroll"


def test_an_upload_that_was_begun_is_completed(s3, expect):
    upload = expect["upload"]
    listed = s3.list_multipart_uploads(Bucket="plain")["Uploads"]
    assert [u["UploadId"] for u in listed] == [upload["id"]]
    s3.complete_multipart_upload(Bucket="plain", Key="unfinished",
                                 UploadId=upload["id"],
                                 MultipartUpload={"Parts": upload["parts"]})
    assert md5(body(s3, "plain", "unfinished")) == upload["md5"]


def test_every_version_is_there(s3, expect):
    for key, version, digest in expect["versions"]:
        assert md5(body(s3, "versions", key, VersionId=version)) == digest
    markers = s3.list_object_versions(Bucket="versions")["DeleteMarkers"]
    assert markers[0]["VersionId"] == expect["marker"]
    with refused(404, "NoSuchKey"):
        body(s3, "versions", "k")


def test_locks_hold(s3, expect):
    locked = [o for o in expect["objects"] if o["bucket"] in ("locked", "ruled")]
    assert len(locked) == 4
    for o in locked:
        with refused(403, "AccessDenied"):
            s3.delete_object(Bucket=o["bucket"], Key=o["key"],
                             VersionId=o["version"])
    kept = s3.get_object_retention(Bucket="locked", Key="compliance")
    assert kept["Retention"]["Mode"] == "COMPLIANCE"


def test_settings_of_buckets_are_there(store, s3):
    name = {"Bucket": "configured"}
    assert s3.get_bucket_tagging(**name)["TagSet"] == [{"Key": "k",
                                                        "Value": "v"}]
    assert s3.get_bucket_cors(**name)["CORSRules"][0]["AllowedOrigins"] \
        == ["https://a.example"]
    assert s3.get_bucket_lifecycle_configuration(**name)["Rules"][0]["ID"] \
        == "r"
    assert "public/*" in s3.get_bucket_policy(**name)["Policy"]
    assert s3.get_bucket_logging(**name)["LoggingEnabled"]["TargetPrefix"] \
        == "log/"
    events = s3.get_bucket_notification_configuration(**name)
    assert len(events["QueueConfigurations"]) == 1
    reply = store.raw().request("GET", "configured", "public/a", sign=False)
    assert reply.body == b"public"
    assert "zstd" in local(store, "bucket", "show", "packed")
    assert '"keep"' in local(store, "policy", "show", "ruled")
    assert "dead" in local(store, "event", "ls")


def local(store, *command):
    """What a command on the server's own machine prints."""
    result = run_godwit(*command, "--data", store.data)
    assert result.returncode == 0, result.stderr
    return result.stdout


def test_users_have_their_rights(store, expect):
    assert body(store.client(*expect["alice"]), "alices", "a") == b"alice"
    bob = store.client(*expect["bob"])
    assert len(body(bob, "plain", "size/1")) == 1
    with refused(403, "AccessDenied"):
        body(bob, "plain", "copy")
    eventually(lambda: "Secret keys: encrypted\n" in local(store, "kms", "root"), timeout=120)
    assert catalogue_files_with(store.data, [expect["alice"][1], expect["bob"][1]]) == set()


def test_the_audit_log_and_receipts_are_proved(store, release, expect):
    assert local(store, "audit", "verify")
    signed_by = r"signed by\s+(\w+)"
    assert re.search(signed_by, local(store, "audit", "level"))[1] \
        == re.search(signed_by, expect["audit_key"])[1]
    assert local(store, "receipt", "get", "1")
    kept = run_godwit("receipt", "verify", release.path("receipt"), "--key",
                      release.read("receipt.key"))
    assert kept.returncode == 0, kept.stderr


def test_a_device_goes_on_where_it_was(store, release):
    """Its spool opens, and what it puts next is delivered."""
    def opened(key, **more):
        return store.cli("cat", "--identity", release.path("owner.key"),
                         f"s3://sensors/dev42/{key}", text=True,
                         env={"GODWIT_CA_BUNDLE": store.tls_ca}, **more).stdout

    assert opened("reading.json") == '{"celsius": 21}'
    edge, data = edge_agent.EDGE, release.path("edge")
    subprocess.run([edge, "verify", "--data", data], check=True)
    settings = release.path("edge/identity/device.json")
    with open(settings) as file:
        moved = re.sub(r"127[0-9.]+:\d+", f"127.0.0.1:{store.port}",
                       file.read())
    with open(settings, "w") as file:
        file.write(moved)
    agent = subprocess.Popen([edge, "run", "--data", data],
                             stderr=subprocess.DEVNULL)
    try:
        eventually(lambda: os.path.exists(os.path.join(data, "socket")))
        reading = release.path("reading")
        subprocess.run([edge, "put", "--data", data, reading,
                        "sensors/dev42/next.json"], check=True)
        eventually(lambda: opened("next.json", check=False)
                   == release.read("reading"), timeout=60)
    finally:
        agent.terminate()
        agent.wait()


def test_erasures_enter_the_ledger_without_a_step_by_the_operator(store, s3):
    s3.put_object(Bucket="sealed", Key="ann", Body=b"x")
    local(store, "erase", "s3://sealed/ann")
    eventually(lambda: ledger_rows(store.data), timeout=120)


def test_the_store_goes_on_and_is_sound(store, s3):
    """Last of the store's tests, as it stops it."""
    s3.put_object(Bucket="sealed", Key="new", Body=b"n" * 9000)
    assert body(s3, "sealed", "new") == b"n" * 9000
    assert store.stop() == 0
    store.verify()
    store.start()


class Member:
    """One server of the cluster."""

    def __init__(self, release, number):
        self.address = MEMBERS[number - 1]
        self.data = release.path(f"c{number}")
        self.log = open(release.path(f"log{number}"), "a+")
        self.process = subprocess.Popen(
            [GODWIT, "server", "--data", self.data,
             "--listen", f"{self.address}:21900",
             "--cluster", f"{self.address}:21910", "--zone", f"z{number}",
             "--name", f"n{number}", "--drives", "2", "--segment-bytes",
             "16777216"], stdin=subprocess.DEVNULL, stdout=self.log,
            stderr=self.log, env=environment())

    def ready(self):
        assert self.process.poll() is None, self.text()
        return subprocess.run(
            [need("curl"), "-sf", "-m", "5",
             f"http://{self.address}:21900/-/ready"],
            capture_output=True).returncode == 0

    def text(self):
        self.log.seek(0)
        return self.log.read()[-4000:]


@pytest.fixture
def cluster(release):
    """The three members; one test run at a time has their addresses."""
    with exclusive("release-0.1.0"):
        members = [Member(release, number) for number in (1, 2, 3)]
        try:
            for member in members:
                eventually(member.ready, timeout=60)
            yield members
        finally:
            for member in members:
                member.process.terminate()
            for member in members:
                member.process.wait()
                member.log.close()


def test_a_cluster_opens_whole(cluster, release, store):
    keys = re.findall(r"aws_\w+ *= *(\S+)", release.read("c1/credentials"))
    clients = [store.client(*keys, endpoint=f"http://{m.address}:21900")
               for m in cluster]
    expect = release.expect["cluster"]
    for number, (key, _, digest) in enumerate(expect["objects"]):
        assert md5(body(clients[number % 3], "bkt", key)) == digest, key
    for number, (key, version, digest) in enumerate(expect["versions"]):
        assert md5(body(clients[number % 3], "vers", key,
                        VersionId=version)) == digest, (key, version)
    listed = clients[1].list_objects_v2(Bucket="bkt")["Contents"]
    assert [o["Key"] for o in listed] == sorted(o[0]
                                                for o in expect["objects"])
    clients[0].put_object(Bucket="bkt", Key="new", Body=b"n" * 9000)
    assert body(clients[2], "bkt", "new") == b"n" * 9000
    eventually(lambda: run_godwit("status", "--data", cluster[1].data)
               .returncode == 0, timeout=60, every=1,
               what="a status without anything to do")
