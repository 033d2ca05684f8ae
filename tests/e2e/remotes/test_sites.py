"""Goal: two Godwit buckets that are linked to each other end with the same versions
in the same order, and nothing goes in circles or returns after it was removed.

Method: two stores, with a line in each direction that can go down and swallow
answers. tests/unit/meta/apply/test_apply_replica.c tries many more histories, with
clocks that differ.
"""
import datetime
import json
import os
import random
import time
import uuid

import pytest

from rig.cut_line import CutLine
from rig.access.users import KEYS, code
from rig.jobs import run_job
from rig.util import eventually

NAME = "x-amz-godwit-replica"
ID = "x-amz-godwit-version-id"


class Site:
    def __init__(self, server):
        self.server = server
        self.s3 = server.client()
        self.s3.create_bucket(Bucket="both", ObjectLockEnabledForBucket=True)
        self.line = CutLine(server.port)  # the way to this site

    def add_remote(self, other, tmp):
        secret = os.path.join(tmp, "secret")
        with open(secret, "w") as file:
            file.write(other.server.credentials[1])
        self.server.cli("remote", "add", "other", "--url",
                        f"http://127.0.0.1:{other.line.port}", "--access-key",
                        other.server.credentials[0], "--secret-file", secret)

    def link_to(self, other, tmp):
        self.add_remote(other, tmp)
        self.server.cli("link", "add", "both", "other", "--removals")

    def link(self):
        return json.loads(self.server.raw().request("GET", path="/-/links").body)["links"][0]

    def rows(self):
        """Objects, then delete markers; of each key the oldest first."""
        found = self.s3.list_object_versions(Bucket="both")
        return found.get("Versions", [])[::-1] + found.get("DeleteMarkers", [])[::-1]

    def content(self):
        def tags(row):
            return "ETag" in row and self.s3.get_object_tagging(
                Bucket="both", Key=row["Key"], VersionId=row["VersionId"])["TagSet"]

        return [(row["Key"], row["LastModified"], row.get("ETag"), row["IsLatest"],
                 row["VersionId"], tags(row)) for row in self.rows()]


@pytest.fixture
def sites(make_server, tmp):
    a, b = Site(make_server()), Site(make_server("--partitions", "2"))
    a.link_to(b, tmp)
    b.link_to(a, tmp)
    yield a, b
    a.line.close()
    b.line.close()


def settle(a, b):
    """A site gets a change before the other one stops owing it, and it never makes
    the first one owe more by passing the change back."""
    def idle():
        return all(link["owed"] == 0 and link["existing"] == "done"
                   for link in (a.link(), b.link(), a.link()))

    eventually(idle, timeout=120, what="both links are idle")
    assert a.content() == b.content()


def change(site, draw):
    key, rows = f"k{draw.randrange(3)}", site.rows()
    kind = draw.randrange(6) if rows else 0
    row = draw.choice(rows) if rows else None
    if kind < 3:
        site.s3.put_object(Bucket="both", Key=key,
                           Body=draw.randbytes(draw.choice((9, 9, 70000))))
    elif kind == 3:
        site.s3.delete_object(Bucket="both", Key=key)
    elif kind == 4:
        site.s3.delete_object(Bucket="both", Key=row["Key"], VersionId=row["VersionId"])
        return row["Key"], row["LastModified"], row.get("ETag")
    elif "ETag" in row:
        assert code(site.s3.put_object_tagging, Bucket="both", Key=row["Key"],
                    VersionId=row["VersionId"], Tagging={"TagSet": [
                        {"Key": "n", "Value": str(draw.randrange(999))}]}
                    ) in ("OK", "NoSuchVersion")
    return None


def test_sites_that_were_cut_off_end_equal(sites):
    a, b = sites
    draw, removed = random.Random(1), set()
    for down in (False, True, False):
        for site in sites:
            site.line.down = down
            site.line.swallow = 2
        for _ in range(30):
            removed.add(change(draw.choice(sites), draw))
        if down:
            b.server.kill9()
            b.server.start()
    settle(a, b)
    content = a.content()
    assert len(content) > 20
    assert not {row for row in removed if row and row[2]} & {row[:3] for row in content}
    usage = [json.loads(site.server.cli("usage", "--json").stdout)["buckets"][0]
             for site in sites]
    assert [(u["bytes"], u["objects"], u["versions"]) for u in usage[:1]] == \
        [(u["bytes"], u["objects"], u["versions"]) for u in usage[1:]]


def test_an_older_upload_arrives_behind_the_newer_version(sites):
    a, b = sites
    a.line.down = b.line.down = True
    upload = {"Bucket": "both", "Key": "k"}
    upload["UploadId"] = a.s3.create_multipart_upload(**upload)["UploadId"]
    part = a.s3.upload_part(**upload, PartNumber=1, Body=b"older")
    a.s3.complete_multipart_upload(**upload, MultipartUpload={
        "Parts": [{"ETag": part["ETag"], "PartNumber": 1}]})
    older = a.rows()[0]["LastModified"]
    eventually(lambda: datetime.datetime.now(older.tzinfo) - older >
               datetime.timedelta(milliseconds=5))
    b.s3.put_object(Bucket="both", Key="k", Body=b"newer")
    a.line.down = b.line.down = False
    settle(a, b)
    for site in sites:
        assert [site.s3.get_object(Bucket="both", Key="k", VersionId=row["VersionId"])
                ["Body"].read() for row in site.rows()] == [b"older", b"newer"]
        assert "Uploads" not in site.s3.list_multipart_uploads(Bucket="both")


def test_locks_of_a_replica_go_back_and_keep_it(sites):
    a, b = sites
    where = {"Bucket": "both", "Key": "k"}
    version = a.s3.put_object(**where, Body=b"x")["VersionId"]
    settle(a, b)
    until = datetime.datetime(2099, 1, 1, tzinfo=datetime.timezone.utc)
    b.s3.put_object_legal_hold(**where, LegalHold={"Status": "ON"})
    b.s3.put_object_retention(**where, Retention={"Mode": "GOVERNANCE",
                                                  "RetainUntilDate": until})
    settle(a, b)
    head = a.s3.head_object(**where)
    assert (head["ObjectLockLegalHoldStatus"], head["ObjectLockRetainUntilDate"]) == \
        ("ON", until)
    a.s3.put_object_legal_hold(**where, LegalHold={"Status": "OFF"})
    settle(a, b)
    assert b.s3.head_object(**where)["ObjectLockLegalHoldStatus"] == "OFF"

    # The other site refuses the removal, which delays no new version of the key.
    a.line.down = b.line.down = True
    b.s3.put_object_legal_hold(**where, LegalHold={"Status": "ON"})
    a.s3.delete_object(**where, VersionId=version, BypassGovernanceRetention=True)
    a.line.down = b.line.down = False
    eventually(lambda: "object lock" in a.link()["trouble"], timeout=120)
    a.s3.put_object(**where, Body=b"y")
    eventually(lambda: len(b.rows()) == 2)


def test_a_bucket_that_was_lost_is_refilled_from_its_replica(sites):
    a, b = sites
    version = a.s3.put_object(Bucket="both", Key="k", Body=b"x")["VersionId"]
    settle(a, b)
    for site in sites:
        site.server.cli("link", "rm", "both")
    a.s3.delete_object(Bucket="both", Key="k", VersionId=version)
    a.s3.delete_bucket(Bucket="both")
    a.s3.create_bucket(Bucket="both", ObjectLockEnabledForBucket=True)
    for site in sites:
        site.server.cli("link", "add", "both", "other")
    settle(a, b)
    assert a.s3.get_object(Bucket="both", Key="k")["Body"].read() == b"x"


def test_an_erasure_spares_a_later_write_that_arrives_late(make_server):
    site = Site(make_server())
    site.line.close()
    where = {"Bucket": "both", "Key": "ann/held"}
    held = site.s3.put_object(**where, Body=b"x", ObjectLockLegalHoldStatus="ON")
    site.server.cli("erase", "s3://both/ann/", "--recursive")

    def erasure():
        return json.loads(site.server.cli("erase", "ls", "--json").stdout)["erasures"][0]

    def arrive(number, ms):
        assert site.server.raw().request("PUT", "both", "ann/new", body=b"x", headers={
            NAME: f"1/{number}/{ms}"}).status == 200

    eventually(lambda: erasure()["state"] == "blocked")
    arrive(3, erasure()["created_ms"] + 2)
    arrive(2, erasure()["created_ms"] + 1)
    site.s3.put_object_legal_hold(**where, VersionId=held["VersionId"],
                                  LegalHold={"Status": "OFF"})
    run_job(site.server, "eraser")
    eventually(lambda: erasure()["state"] == "done", timeout=120)
    assert [row["Key"] for row in site.rows()] == ["ann/new"] * 2


def test_a_link_both_ways_ends_in_both_directions(make_server, tmp):
    """R12."""
    a, b = Site(make_server()), Site(make_server())
    both = ("link", "add", "both", "other", "--both")
    a.add_remote(b, tmp)
    assert b"`godwit remote add` on the destination" in a.server.cli(*both, check=False).stderr
    assert code(a.s3.get_bucket_replication, Bucket="both") != "OK"
    b.add_remote(a, tmp)
    key, secret = KEYS["alice"]
    a.server.cli("user", "add", "alice", "--access-key", key, "--secret-key", secret)
    a.server.client(key, secret).create_bucket(Bucket="hers", ObjectLockEnabledForBucket=True)
    assert b"only root" in a.server.cli("link", "add", "hers", "other/both", "--both", env={
        "AWS_ACCESS_KEY_ID": key, "AWS_SECRET_ACCESS_KEY": secret}, check=False).stderr
    a.server.cli(*both)
    version = b.s3.put_object(Bucket="both", Key="k", Body=b"x")["VersionId"]
    settle(a, b)
    b.line.down = True
    a.server.cli("link", "rm", "both")
    b.line.down = False
    b.s3.delete_object(Bucket="both", Key="k", VersionId=version)
    b.s3.put_object(Bucket="both", Key="new", Body=b"x")
    eventually(lambda: b.link()["failed"] == 2, timeout=120)
    assert "has no link back" in b.link()["trouble"]
    assert [row["VersionId"] for row in a.rows()] == [version]
    a.line.close()
    b.line.close()


def test_a_link_keeps_its_hours_and_its_rate_and_resumes_uploads(make_server, tmp):
    a, b = Site(make_server("--part-min", "1")), Site(make_server("--part-min", "1"))
    a.add_remote(b, tmp)
    add = ("link", "add", "both", "other")
    for flag, bad in (("--hours", "7-7"), ("--hours", "25-1"), ("--rate", "10")):
        assert flag[3:].encode() in a.server.cli(*add, flag, bad, check=False).stderr
    far = (datetime.datetime.now(datetime.timezone.utc).hour + 12) % 24
    a.server.cli(*add, "--hours", f"{far}-{far + 1}")
    upload = {"Bucket": "both", "Key": "k"}
    upload["UploadId"] = a.s3.create_multipart_upload(**upload)["UploadId"]
    a.s3.complete_multipart_upload(**upload, MultipartUpload={"Parts": [
        {"PartNumber": n, "ETag": a.s3.upload_part(**upload, PartNumber=n, Body=os.urandom(
            size))["ETag"]} for n, size in ((1, 50_000), (2, 150_000))]})
    eventually(lambda: a.link()["existing"] == "done")
    assert (a.link()["paused"], a.link()["owed"], b.rows()) == (True, 1, [])

    b.line.cut_after = 100_000
    began = time.monotonic()
    a.server.cli(*add, "--rate", "128KiB", "--hours", "")
    eventually(lambda: b.line.cuts > 0, timeout=120)
    b.line.cut_after = None
    eventually(lambda: a.link()["owed"] == 0, timeout=120)
    assert time.monotonic() - began > 1  # a slow machine only takes longer
    assert a.content() == b.content()
    assert sum(b"partNumber=1&" in line for line in b.line.requests) == 1
    a.line.close()
    b.line.close()


def test_history_from_before_the_link_keeps_its_ids(make_server, tmp):
    """R3: also the null version, and what a delete marker hides. R5: both sides scan,
    and neither scan removes what only the other side has."""
    a, b = Site(make_server()), Site(make_server())
    for body in (b"1", b"2"):
        a.s3.put_object(Bucket="both", Key="k", Body=body)
    a.s3.delete_object(Bucket="both", Key="k")
    b.s3.delete_object(Bucket="both", Key="marked")
    assert a.server.raw().request("PUT", "both", "old", body=b"x", headers={
        NAME: "1/1/3000", ID: "null"}).status == 200
    a.link_to(b, tmp)
    b.link_to(a, tmp)
    settle(a, b)
    assert sorted(len(row["VersionId"]) for row in b.rows()) == [4, 16, 16, 16, 16]
    made = b.s3.delete_objects(Bucket="both", Delete={"Objects": [
        {"Key": "old"}, {"Key": "k"}]})["Deleted"]
    settle(a, b)
    assert {(row["Key"], row["VersionId"]) for row in a.rows()
            if row["IsLatest"] and row["Key"] != "marked"} == \
        {(row["Key"], str(uuid.UUID(row["DeleteMarkerVersionId"]))) for row in made}
    a.line.close()
    b.line.close()


@pytest.mark.parametrize("foreign", [str(uuid.UUID(int=7 << 100)),
                                     "3/L4kqtJlcpXroDTDmJ+rmSpXd3dIbrHY"])
def test_a_foreign_id_works_wherever_s3_has_one(sites, foreign):
    a, b = sites
    assert a.server.raw().request("PUT", "both", "k", body=b"x", headers={
        NAME: "1/5/3000", ID: foreign}).status == 200
    settle(a, b)
    s3, where = b.s3, {"Bucket": "both", "Key": "k"}
    named = {**where, "VersionId": foreign}
    assert s3.put_object_tagging(**where, Tagging={"TagSet": []})["VersionId"] == foreign
    assert s3.copy_object(**where, CopySource=named)["CopySourceVersionId"] == foreign
    for call in (s3.get_object, s3.head_object, s3.get_object_tagging,
                 s3.delete_object_tagging):
        assert call(**named)["VersionId"] == foreign
    assert s3.get_object_attributes(**named, ObjectAttributes=["ETag"])["VersionId"] == foreign
    s3.put_object(Bucket="both", Key="later", Body=b"")
    page = s3.list_object_versions(Bucket="both", MaxKeys=2)
    assert page["NextVersionIdMarker"] == page["Versions"][1]["VersionId"] == foreign
    assert s3.delete_object(**named)["VersionId"] == foreign
    assert [row["Key"] for row in s3.list_object_versions(
        Bucket="both", KeyMarker="k", VersionIdMarker=foreign)["Versions"]] == ["later"]
    settle(a, b)
    assert code(a.s3.get_object, **named) == "NoSuchVersion"


def test_a_replica_needs_permission_and_a_valid_name(make_server):
    site = Site(make_server())
    site.line.close()
    raw = site.server.raw()

    def put(name):
        return raw.request("PUT", "both", "k", body=b"x", headers={NAME: name})

    for bad in ("", "1/2", "0/2/3", "1/2/3/4", "1/2/-3", "1/2/99999999999999"):
        reply = put(bad)
        assert reply.status == 400 and NAME.encode() in reply.body, bad
    assert [put("1/2/3000").status for _ in range(2)] == [200, 412]
    assert site.rows()[0]["LastModified"].timestamp() == 3

    site.s3.put_bucket_policy(Bucket="both", Policy=json.dumps({"Statement": [{
        "Effect": "Deny", "Principal": "*", "Resource": "arn:aws:s3:::both/*",
        "Action": "s3:ReplicateDelete"}, {
        "Effect": "Deny", "Principal": "*", "Resource": "arn:aws:s3:::both/no",
        "Action": "s3:ReplicateObject"}]}))
    assert raw.request("PUT", "both", "no", body=b"x",
                       headers={NAME: "1/3/3000"}).status == 403
    for what, status in (("remove", 403), ("marker", 403), ("ask", 200), ("x", 400)):
        assert raw.request("POST", "both", "k", query={"godwit-replica": what},
                           headers={NAME: "1/2/3000"}).status == status
    assert len(site.rows()) == 1
