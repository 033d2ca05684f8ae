"""Goal: what a rule covers gets to the other store, whole, in order and once,
whatever happens on the way, and nobody is told that it did before it has.

Method: two stores, with a line between them that cuts, swallows answers and goes
down. The line can hide that the other store is a Godwit, which is then used as any
S3 store is. test_sites.py has what only two Godwits can do.
"""
import base64
import json
import os
import threading
import time

import pytest

from rig.cut_line import CutLine
from rig.access.users import code
from rig.server import last_values
from rig.util import eventually
from rig.remotes.vault import Vault

from rig import wall_clock

RULE = {"ID": "all", "Priority": 1, "Status": "Enabled", "Filter": {},
        "DeleteMarkerReplication": {"Status": "Enabled"},
        "Destination": {"Bucket": "arn:aws:s3:dr::copy"}}


class Pair:
    """A bucket "photos" here, and "copy" there, at the end of a line."""

    def __init__(self, make_server, tmp):
        self.here, self.there = make_server(), make_server()
        self.line = CutLine(self.there.port)
        self.s3, self.other = self.here.client(), self.there.client()
        self.s3.create_bucket(Bucket="photos")
        self.other.create_bucket(Bucket="copy")
        for s3, bucket in ((self.s3, "photos"), (self.other, "copy")):
            s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={
                "Status": "Enabled"})
        self.secret = os.path.join(tmp, "secret")
        with open(self.secret, "w") as file:
            file.write(self.there.credentials[1])

    def add(self, *more, **how):
        return self.here.cli(
            "remote", "add", "dr", *last_values([
                "--url", f"http://127.0.0.1:{self.line.port}", "--access-key", self.there.credentials[0],
                "--secret-file", self.secret, *more]), **how)

    def link(self, *rules):
        self.s3.put_bucket_replication(
            Bucket="photos", ReplicationConfiguration={
                "Role": "", "Rules": list(rules) or [RULE]})

    def state(self):
        out = self.here.raw().request("GET", path="/-/links").body
        return json.loads(out)["links"][0]

    def wait(self, ready=lambda state: state["owed"] == 0 and
             state["existing"] != "walking"):
        end = time.monotonic() + 120  # a retry may wait for a minute
        while not ready(state := self.state()):
            assert time.monotonic() < end, (state, self.here.log())
            time.sleep(0.05)
        return state

    def versions(self, s3, bucket):
        """Of each key, the oldest first: ETag, or None for a marker."""
        found = s3.list_object_versions(Bucket=bucket)
        rows = found.get("Versions", []) + found.get("DeleteMarkers", [])
        out = {}
        for row in sorted(rows, key=lambda row: row["VersionId"]):
            out.setdefault(row["Key"], []).append(row.get("ETag"))
        return out

    def assert_same(self):
        assert (self.versions(self.s3, "photos") ==
                self.versions(self.other, "copy"))


@pytest.fixture
def pair(make_server, tmp):
    p = Pair(make_server, tmp)
    p.line.plain = True
    yield p
    p.line.close()


both_kinds = pytest.mark.parametrize("plain", [True, False], ids=["s3", "godwit"])


@both_kinds
def test_changes_get_there(pair, plain):
    pair.line.plain = plain
    added = pair.add(check=False)
    assert (added.returncode, b"ids,times" in added.stderr) == (plain, plain)
    pair.add("--accept", "ids,times")
    pair.link()
    s3, other = pair.s3, pair.other

    s3.put_object(Bucket="photos", Key="a/b c+é", Body=b"12345",
                  ContentType="image/x", Metadata={"Who": "me", "godwit-source": "earlier"},
                  CacheControl="no-store", Tagging="k=v&x=1%202")
    large = os.urandom(300_000)
    s3.put_object(Bucket="photos", Key="large", Body=large, ChecksumAlgorithm="SHA256")
    s3.put_object(Bucket="photos", Key="sealed", Body=large,
                  ServerSideEncryption="AES256")
    upload = s3.create_multipart_upload(Bucket="photos", Key="parts", ChecksumAlgorithm="SHA256")
    parts = []
    for number, size in enumerate((5 << 20, 6 << 20, 17), 1):
        part = s3.upload_part(Bucket="photos", Key="parts", PartNumber=number,
                              UploadId=upload["UploadId"], ChecksumAlgorithm="SHA256",
                              Body=os.urandom(size))
        parts.append({"ETag": part["ETag"], "PartNumber": number})
    s3.complete_multipart_upload(Bucket="photos", Key="parts",
                                 UploadId=upload["UploadId"],
                                 MultipartUpload={"Parts": parts})
    for i in range(5):
        s3.put_object(Bucket="photos", Key="often", Body=b"%d" % i)
    s3.delete_object(Bucket="photos", Key="often")
    pair.wait()
    pair.assert_same()

    got = other.get_object(Bucket="copy", Key="a/b c+é")
    assert got["Body"].read() == b"12345"
    assert (got["ContentType"], got["CacheControl"]) == ("image/x", "no-store")
    mine = s3.head_object(Bucket="photos", Key="a/b c+é")
    assert mine["ReplicationStatus"] == "COMPLETED"
    if plain:
        source = got["Metadata"].pop("godwit-source").split("/")
        assert source[1] == mine["VersionId"]
    else:
        assert got["ReplicationStatus"] == "REPLICA"
        assert got["Metadata"].pop("godwit-source") == "earlier"
        for key in ("large", "parts"):
            sums = [{name: value for name, value in client.head_object(
                Bucket=bucket, Key=key, ChecksumMode="ENABLED").items() if "Checksum" in name}
                for client, bucket in ((s3, "photos"), (other, "copy"))]
            assert sums[0] == sums[1] and "ChecksumSHA256" in sums[0]
    assert got["Metadata"] == {"who": "me"}
    assert other.get_object(Bucket="copy", Key="sealed")["Body"].read() == large
    tags = other.get_object_tagging(Bucket="copy", Key="a/b c+é")["TagSet"]
    assert {t["Key"]: t["Value"] for t in tags} == {"k": "v", "x": "1 2"}

    # Tags of an older version, too.
    s3.put_object(Bucket="photos", Key="large", Body=b"new")
    old = s3.list_object_versions(Bucket="photos", Prefix="large")["Versions"][1]
    s3.put_object_tagging(Bucket="photos", Key="large", VersionId=old["VersionId"],
                          Tagging={"TagSet": [{"Key": "old", "Value": "1"}]})
    pair.wait()
    pair.assert_same()
    there = other.list_object_versions(Bucket="copy", Prefix="large")["Versions"]
    assert [other.get_object_tagging(Bucket="copy", Key="large",
                                     VersionId=v["VersionId"])["TagSet"]
            for v in there] == [[], [{"Key": "old", "Value": "1"}]]
    eventually(lambda: pair.here.metrics()["godwit_link_sent_total"] >= 12)
    assert pair.here.metrics()["godwit_link_failed"] == 0


@both_kinds
def test_a_change_during_a_transfer_does_not_send_it_twice(pair, plain):
    pair.line.plain = plain
    pair.add("--accept", "ids,times")
    pair.link()
    pair.line.open.clear()
    pair.s3.put_object(Bucket="photos", Key="k", Body=b"x")
    eventually(lambda: pair.line.waiting == 1)
    tags = [{"Key": "a", "Value": "b"}]
    pair.s3.put_object_tagging(Bucket="photos", Key="k", Tagging={"TagSet": tags})
    pair.s3.put_object(Bucket="photos", Key="later", Body=b"x")
    eventually(lambda: pair.line.waiting >= 2)
    pair.line.open.set()
    pair.wait()
    pair.assert_same()
    assert pair.other.get_object_tagging(Bucket="copy", Key="k")["TagSet"] == tags


def test_a_link_that_is_removed_during_a_transfer_sends_no_more(pair):
    """R12. The backlog is dropped, and only the transfer under way ends."""
    pair.add("--accept", "ids,times")
    pair.link()
    pair.line.open.clear()
    for body in (b"1", b"2", b"3"):
        pair.s3.put_object(Bucket="photos", Key="k", Body=body)
    eventually(lambda: pair.line.waiting == 1 and
               pair.here.metrics()["godwit_link_owed"] == 3)
    pair.s3.delete_bucket_replication(Bucket="photos")
    pair.line.open.set()
    eventually(lambda: pair.here.metrics()["godwit_link_owed"] == 0)
    assert len(pair.versions(pair.other, "copy")["k"]) == 1


@both_kinds
def test_erasures_get_there_and_removals_if_asked_for(pair, plain):
    pair.line.plain = plain
    pair.add("--accept", "ids,times")
    pair.here.cli("link", "add", "photos", "dr/copy")
    ids = {key: [pair.s3.put_object(Bucket="photos", Key=key, Body=body)["VersionId"]
                 for body in (b"1", b"2")] for key in ("ann", "bob", "cat")}
    pair.wait()
    pair.s3.delete_object(Bucket="photos", Key="bob", VersionId=ids["bob"][0])
    pair.line.down = True
    said = pair.here.cli("erase", "s3://photos/ann", "--wait")
    assert b"Erasure of replicas: pending" in said.stderr
    assert b"replicas: pending" in pair.here.cli("erase", "show", said.stdout.split()[-1].decode()).stdout

    def replicas():
        number = json.loads(pair.here.cli("erase", "ls", "--json").stdout)["erasures"][0]["id"]
        payload = pair.here.cli("receipt", "get", str(number)).stdout.split(b".")[1]
        return json.loads(base64.urlsafe_b64decode(payload + b"=="))["replicas"]

    assert replicas() == "pending"
    pair.line.down = False
    pair.wait()
    assert replicas() == ("sent and not verified" if plain else "confirmed")
    pair.here.cli("link", "add", "photos", "dr/copy", "--removals")
    pair.s3.delete_object(Bucket="photos", Key="cat", VersionId=ids["cat"][0])
    pair.wait()
    there = pair.versions(pair.other, "copy")
    assert {key: len(etags) for key, etags in there.items()} == {"bob": 2, "cat": 1}
    assert there["cat"] == pair.versions(pair.s3, "photos")["cat"]
    pair.here.cli("link", "rm", "photos")
    assert json.loads(pair.here.cli("link", "ls", "--json").stdout)["links"] == []


@both_kinds
def test_nothing_is_lost_or_sent_twice(pair, plain):
    """R1, R6: the line swallows answers, cuts bodies and is down for a while, and
    the server is killed."""
    pair.line.plain = plain
    pair.add("--accept", "ids,times")
    pair.link()
    s3 = pair.s3

    def put(count, size=10):
        for i in range(count):
            s3.put_object(Bucket="photos", Key=f"k{i % 7}",
                          Body=os.urandom(size))

    pair.line.swallow = 5
    put(20)
    pair.wait()
    assert pair.line.swallowed == 5
    pair.assert_same()

    pair.line.cut_after = 100_000
    put(3, 300_000)
    s3.delete_object(Bucket="photos", Key="k1")
    state = pair.wait(lambda state: state["failed"] > 0)
    assert state["owed"] >= 3 and state["trouble"] != ""
    assert s3.head_object(Bucket="photos", Key="k0")["ReplicationStatus"] in (
        "PENDING", "FAILED")
    pair.line.cut_after = None

    pair.line.down = True
    put(10)
    pair.here.kill9()
    pair.here.start()
    put(10)
    assert pair.state()["owed"] >= 10
    pair.line.down = False
    pair.wait()
    pair.assert_same()


def test_what_was_there_before(pair):
    """R2, R6: existing objects go when a rule wants them, once."""
    pair.add("--accept", "ids,times")
    s3 = pair.s3
    for i in range(1100):
        s3.put_object(Bucket="photos", Key=f"{i:04}", Body=b"%d" % i)
    pair.link()
    s3.put_object(Bucket="photos", Key="0007", Body=b"new")
    pair.wait()
    assert list(pair.versions(pair.other, "copy")) == ["0007"]
    assert "ReplicationStatus" not in s3.head_object(Bucket="photos", Key="0001")
    pair.link({**RULE, "ExistingObjectReplication": {"Status": "Enabled"}})
    pair.here.kill9()
    pair.here.start()
    pair.wait()
    found = {}
    for page in pair.other.get_paginator("list_object_versions").paginate(
            Bucket="copy"):
        for v in page["Versions"]:
            found.setdefault(v["Key"], []).append(v["Size"])
    assert len(found) == 1100 and all(len(v) == 1 for v in found.values())
    assert found["0007"] == [3]
    assert s3.head_object(Bucket="photos", Key="0001")["ReplicationStatus"] == \
        "COMPLETED"


def test_a_refused_object_delays_only_its_own_key(pair):
    """R7: and a link that is removed carries nothing more (R12)."""
    pair.add("--accept", "ids,times")
    pair.link()
    s3 = pair.s3
    key = dict(SSECustomerAlgorithm="AES256", SSECustomerKey="k" * 32)
    s3.put_object(Bucket="photos", Key="secret", Body=b"x", **key)
    s3.put_object(Bucket="photos", Key="secret", Body=b"behind")
    for i in range(20):
        s3.put_object(Bucket="photos", Key=f"k{i}", Body=b"x")
    state = pair.wait(lambda state: state["owed"] == 2 and state["failed"] == 1)
    assert "SSE-C" in state["trouble"]
    assert len(pair.versions(pair.other, "copy")) == 20
    head = s3.head_object(Bucket="photos", Key="secret")
    assert head["ReplicationStatus"] == "PENDING"
    assert b"used by a bucket link" in pair.here.cli("remote", "rm", "dr",
                                               check=False).stderr
    assert code(s3.put_bucket_versioning, Bucket="photos",
                VersioningConfiguration={"Status": "Suspended"}) == \
        "InvalidBucketState"
    s3.delete_bucket_replication(Bucket="photos")
    s3.put_object(Bucket="photos", Key="after", Body=b"x")
    assert code(s3.get_bucket_replication, Bucket="photos") == \
        "ReplicationConfigurationNotFoundError"
    end = time.monotonic() + 120  # a retry may wait for a minute
    while pair.here.metrics()["godwit_link_owed"] > 0:
        assert time.monotonic() < end
        time.sleep(0.05)
    assert len(pair.versions(pair.other, "copy")) == 20
    pair.here.cli("remote", "rm", "dr")


def test_objects_that_are_denied_or_unreadable_do_not_slow_the_link(pair):
    """R7. If they counted as an outage, each would cost a pause of up to a minute."""
    pair.line.plain = False
    pair.add()
    pair.other.put_bucket_policy(Bucket="copy", Policy=json.dumps({"Statement": [{
        "Effect": "Deny", "Principal": "*", "Resource": "arn:aws:s3:::copy/denied*",
        "Action": "s3:ReplicateObject"}]}))
    pair.here.cli("kms", "create", "shut")
    for i in range(30):
        pair.s3.put_object(Bucket="photos", Key=f"denied{i}", Body=b"x")
        pair.s3.put_object(Bucket="photos", Key=f"locked{i}", Body=b"x",
                           ServerSideEncryption="aws:kms", SSEKMSKeyId="shut")
    pair.s3.put_object(Bucket="photos", Key="readable", Body=b"x")
    pair.here.cli("kms", "disable", "shut")
    pair.here.cli("link", "add", "photos", "dr/copy")
    pair.wait(lambda state: state["owed"] == state["failed"] == 60)
    assert list(pair.versions(pair.other, "copy")) == ["readable"]


def test_no_metadata_is_left_out_silently(pair):
    """R3."""
    pair.line.plain = False
    pair.add()
    pair.link()
    many = {f"m{i}": "x" for i in range(60)}
    pair.s3.put_object(Bucket="photos", Key="many", Body=b"x", Metadata=many, Tagging="a=b")
    pair.wait()
    got = pair.other.get_object(Bucket="copy", Key="many")
    assert (got["Metadata"], got["TagCount"]) == (many, 1)


def test_sse_c_objects_reach_a_godwit_as_they_are_encrypted(make_server, tmp):
    """R3. The remote's own default encryption must not be applied on top."""
    pair = Pair(lambda: make_server("--part-min", "1"), tmp)
    s3, other = pair.s3, pair.other
    other.put_bucket_encryption(Bucket="copy", ServerSideEncryptionConfiguration={
        "Rules": [{"ApplyServerSideEncryptionByDefault": {"SSEAlgorithm": "AES256"}}]})
    pair.add()
    pair.link()
    key = dict(SSECustomerAlgorithm="AES256", SSECustomerKey="k" * 32)
    bodies = {str(size): os.urandom(size) for size in (0, 1, 65536, 65537, 9 << 20)}
    for name, body in bodies.items():
        s3.put_object(Bucket="photos", Key=name, Body=body, Metadata={"a": "b"},
                      ChecksumAlgorithm="SHA256", **key)
    upload = {"Bucket": "photos", "Key": "parts"}
    upload["UploadId"] = s3.create_multipart_upload(**upload, **key)["UploadId"]
    pieces = [os.urandom(size) for size in (140_000, 3, 0)]
    s3.complete_multipart_upload(**upload, MultipartUpload={"Parts": [
        {"PartNumber": n, "ETag": s3.upload_part(**upload, PartNumber=n, Body=piece, **key)["ETag"]}
        for n, piece in enumerate(pieces, 1)]})
    bodies["parts"] = b"".join(pieces)
    assert pair.wait(lambda state: state["failed"] > 0 or state["owed"] == 0)["trouble"] == ""

    def facts(got):
        return {name: value for name, value in got.items()
                if name not in ("Body", "ResponseMetadata", "ReplicationStatus")}

    for name, body in bodies.items():
        got = other.get_object(Bucket="copy", Key=name, ChecksumMode="ENABLED", **key)
        assert got["Body"].read() == body
        assert facts(got) == facts(s3.head_object(Bucket="photos", Key=name,
                                                  ChecksumMode="ENABLED", **key))
    there = {"Bucket": "copy", "Key": "parts"}
    assert other.get_object(**there, Range="bytes=139990-140001", **key)["Body"].read() == \
        bodies["parts"][139990:140002]
    assert code(other.get_object, **there) == "InvalidRequest"
    assert code(other.get_object, **there, **{**key, "SSECustomerKey": "x" * 32}) == "AccessDenied"
    pair.line.close()


def test_encrypted_bytes_are_taken_only_as_a_valid_replica(make_server):
    server = make_server()
    s3, raw = server.client(), server.raw()
    s3.create_bucket(Bucket="copy", ObjectLockEnabledForBucket=True)
    sealed = "x-amz-server-side-encryption-godwit-sealed"
    good = {"x-amz-godwit-replica": "5/2/3000", sealed: "A" * 22 + "== " + "A" * 80}

    def put(headers, size=17, query=()):
        return raw.request("PUT", "copy", "k", query, headers, bytes(size)).status

    def part_of(**how):
        return {"partNumber": "1", "uploadId": s3.create_multipart_upload(
            Bucket="copy", Key="k", **how)["UploadId"]}

    salt = {sealed: "0" * 32}
    part = part_of(SSECustomerAlgorithm="AES256", SSECustomerKey="k" * 32)
    assert [put({sealed: good[sealed]}), put({**good, sealed: "AAAA AAAA"}), put(good, 16),
            put({**good, "x-amz-godwit-checksum": "x-amz-checksum-crc32:no"}),
            put({**good, "x-amz-server-side-encryption": "AES256"}),
            put(salt, query=part_of()), put({sealed: "0"}, query=part)] == [400] * 7
    assert (put(good), put(salt, query=part)) == (200, 200)
    assert put({**good, "x-amz-copy-source": "copy/k"}, 0) == 400
    s3.put_bucket_policy(Bucket="copy", Policy=json.dumps({"Statement": [{
        "Effect": "Deny", "Principal": "*", "Resource": "arn:aws:s3:::copy/*",
        "Action": "s3:ReplicateObject"}]}))
    assert put(salt, query=part) == 403
    assert [row["Size"] for row in s3.list_object_versions(Bucket="copy")["Versions"]] == [1]


def test_a_rule_names_the_key_there_and_keeps_markers_here(pair):
    """Also R7: a remote that hangs delays no delete."""
    pair.line.plain = False
    pair.add()
    pair.here.cli("kms", "create", "near")
    pair.there.cli("kms", "create", "far")
    pair.link({**RULE, "DeleteMarkerReplication": {"Status": "Disabled"}, "Destination": {
        **RULE["Destination"], "EncryptionConfiguration": {"ReplicaKmsKeyID": "far"}}})
    pair.line.open.clear()
    mine = pair.s3.put_object(Bucket="photos", Key="k", Body=b"x",
                              ServerSideEncryption="aws:kms", SSEKMSKeyId="near")
    eventually(lambda: pair.line.waiting == 1)
    pair.s3.delete_object(Bucket="photos", Key="k")
    pair.line.open.set()
    pair.wait()
    got = pair.other.get_object(Bucket="copy", Key="k")
    assert (got["Body"].read(), got["ETag"]) == (b"x", mine["ETag"])
    assert got["SSEKMSKeyId"].endswith("far")

    # A key that was withdrawn fails, even after a restart, until another is given.
    pair.there.cli("key", "add", "root", "--access-key", "OLDKEY", "--secret-key-file",
                   pair.secret)
    pair.add("--access-key", "OLDKEY")
    pair.s3.put_object(Bucket="photos", Key="before", Body=b"x")
    pair.wait()
    pair.there.cli("key", "rm", "OLDKEY")
    pair.s3.put_object(Bucket="photos", Key="after", Body=b"x")
    pair.wait(lambda state: state["failed"] == 1)
    pair.here.restart(kill=True)
    assert "InvalidAccessKeyId" in pair.state()["trouble"]
    pair.add()
    pair.wait()
    assert sorted(pair.versions(pair.other, "copy")) == ["after", "before", "k"]


def test_bytes_in_a_remote_storage_class_are_replicated_too(make_server, tmp):
    pair = Pair(lambda: make_server("--lifecycle-interval", "100ms"), tmp)
    vault, body = Vault(), os.urandom(200_000)
    pair.here.cli("remote", "add", "far", "--url", vault.url, "--access-key", "any",
                  "--secret-file", pair.secret, "--accept", "ids,times")
    pair.here.cli("class", "add", "VAULT", "--remote", "far", "--bucket", "vault")
    pair.s3.put_object(Bucket="photos", Key="k", Body=body, StorageClass="VAULT")
    eventually(lambda: json.loads(pair.here.raw().request("GET", path="/-/explain", query={
        "bucket": "photos", "key": "k"}).body)["chunks"] == [], timeout=120)
    pair.add()
    pair.here.cli("link", "add", "photos", "dr/copy")
    assert pair.wait(lambda state: state["failed"] > 0 or (
        state["owed"], state["existing"]) == (0, "done"))["trouble"] == ""
    assert pair.other.get_object(Bucket="copy", Key="k")["Body"].read() == body
    pair.line.close()
    vault.close()


def test_an_upload_may_take_longer_than_a_signature_lasts(make_server, tmp):
    """Both clocks jump by an hour while the line holds the answer to the first part."""
    clock = wall_clock.WallClock(tmp)
    pair = Pair(lambda: make_server("--part-min", "1", env=clock.env()), tmp)
    pair.add()
    upload = {"Bucket": "photos", "Key": "k"}
    upload["UploadId"] = pair.s3.create_multipart_upload(**upload)["UploadId"]
    pair.s3.complete_multipart_upload(**upload, MultipartUpload={"Parts": [
        {"PartNumber": n, "ETag": pair.s3.upload_part(**upload, PartNumber=n, Body=b"x")["ETag"]}
        for n in (1, 2)]})
    linked, jumped = threading.Event(), threading.Event()

    def jump(data, _, answers):
        if answers and pair.line.requests and not jumped.is_set() and data.startswith(b"HTTP/1.1 200"):
            jumped.set()  # The answers to the link's first check must not repeat it.
            linked.wait()
            clock.set(3600)
        return False

    pair.line.is_cut = jump
    pair.link({**RULE, "ExistingObjectReplication": {"Status": "Enabled"}})
    linked.set()
    eventually(lambda: pair.here.metrics()["godwit_link_sent_total"] == 1, timeout=120)
    clock.set(0)
    assert jumped.is_set() and len(pair.line.requests) == 2
    pair.assert_same()
    pair.line.close()


def test_what_cannot_be_is_refused(pair, tmp):
    pair.line.down = True
    assert pair.add("--accept", "ids,times", check=False).returncode != 0
    pair.line.down = False
    assert b"must use https" in pair.here.cli(
        "remote", "add", "x", "--url", "http://192.0.2.1:9000", "--access-key",
        "k", "--secret-file", pair.secret, check=False).stderr
    wrong = os.path.join(tmp, "wrong")
    with open(wrong, "w") as file:
        file.write("no such secret")
    assert b"SignatureDoesNotMatch" in pair.add("--secret-file", wrong,
                                                check=False).stderr

    def put(bucket="photos", **more):
        return code(pair.s3.put_bucket_replication, Bucket=bucket,
                    ReplicationConfiguration={"Role": "",
                                              "Rules": [{**RULE, **more}]})

    assert put() == "InvalidArgument"  # no such remote
    pair.add("--accept", "ids,times")
    pair.s3.create_bucket(Bucket="plain")
    assert put("plain") == "InvalidRequest"  # keeps no versions
    pair.other.create_bucket(Bucket="none")
    for bucket in ("arn:aws:s3:dr::none", "arn:aws:s3:dr::missing"):
        assert put(Destination={"Bucket": bucket}) == "InvalidRequest"
    assert put(Destination={"Bucket": "arn:aws:s3:::copy"}) == "InvalidArgument"
    assert put(Destination={"Bucket": "arn:aws:s3:dr::copy",
                            "ReplicationTime": {"Status": "Enabled",
                                                "Time": {"Minutes": 15}}}) == \
        "NotImplemented"
    assert put() == "OK"
    got = pair.s3.get_bucket_replication(Bucket="photos")
    assert got["ReplicationConfiguration"]["Rules"] == [RULE]
