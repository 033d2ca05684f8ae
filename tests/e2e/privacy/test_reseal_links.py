"""Goal: a link carries a reseal to every store, and `godwit reseal` succeeds only if none of them
has a version that the old key opens.

Method: real stores. The remote "plain" is the other store behind a line that hides what it is.
"""
import datetime
import json
import re

import pytest

from rig import server as servers
from rig import util
from rig.edge.resealing import PARTS, World
from rig.releases.release import LAST
from rig.remotes.link_ends import End, Ends
from rig.remotes.site_group import Site, settle

GOVERNED = {"ObjectLockMode": "GOVERNANCE", "ObjectLockRetainUntilDate": datetime.datetime(2099, 1, 1)}


@pytest.fixture(scope="module")
def both():
    made = Ends("--partitions", "2")
    yield made
    made.close()


@pytest.fixture
def ends(both):
    return both.new_bucket()


@pytest.fixture
def w(ends, tmp_path):
    return World(ends[0].server, ends[0].bucket["Bucket"], tmp_path)


def contents(end):
    return [(row["Key"], row["VersionId"], row["LastModified"], row["ETag"], row["Size"]) for row in end.rows()]


def check(end):
    """What a check of the link counts, apart from the versions that it has compared."""
    found = json.loads(end.cli("link", "check", end.bucket["Bucket"], "--json", check=False).stdout)
    return {name: found[name] for name in ("sent", "different") if found[name]}


def test_every_replica_gets_the_new_bytes_and_keeps_the_rest(w, ends):
    here, there = ends
    versions = [("before", w.put("before", Tagging="a=b"))]
    here.link("godwit")
    versions += [(key, w.put(key, **more)) for key, more in (
        ("k", {}), ("k", {"Metadata": {"person": "17"}}), ("age", {"flags": ["--age"]}),
        ("parts", {"text": util.blob(PARTS), "ServerSideEncryption": "AES256"}))]
    here.drain()
    far = World.at(there.server, w)
    facts = far.facts()
    assert f"So have the replicas at godwit/{w.bucket}." in w.reseal()
    assert contents(there) == contents(here) and far.facts() == facts and not far.uploads()
    for key, version in versions:
        assert far.openers(key, version=version) == [w.new, w.spare]
    assert here.head("k")["ReplicationStatus"] == "COMPLETED" and check(here) == {}
    assert "0 resealed (0 B), 5 had" in far.reseal()


def test_a_refused_reseal_holds_nothing_up_and_a_check_repeats_it(w, ends):
    here, there = ends
    here.link("godwit")
    held = {**there.bucket, "Key": "held", "VersionId": w.put("held")}
    both_governed, far_governed = w.put("governed", **GOVERNED), w.put("twice", **GOVERNED)
    here.drain()
    there.s3.put_object_legal_hold(**held, LegalHold={"Status": "ON"})
    there.s3.put_object_retention(**there.bucket, Key="twice", VersionId=far_governed, Retention={
        "Mode": "GOVERNANCE", "RetainUntilDate": datetime.datetime(2100, 1, 1)})
    said = w.reseal("--bypass-governance", status=1)
    assert re.search(f"^left s3://{w.bucket}/held, version .*: its replica at godwit/.*legal hold", said, re.M)
    assert "/twice, version" in said and "/governed" not in said and "keep the old keys" in said
    assert w.openers("governed", version=both_governed, store=there.server) == [w.new, w.spare]
    assert w.openers("held", store=there.server) == w.openers("twice", store=there.server) == [w.old]
    assert "ReplicationStatus" not in here.head("held")

    here.put("held", b"later")
    here.drain()
    assert there.s3.get_object(**there.bucket, Key="held")["Body"].read() == b"later"
    there.s3.put_object_legal_hold(**held, LegalHold={"Status": "OFF"})
    assert "godwit link check sends them again" in w.reseal(place="held", status=1)
    assert check(here) == {"sent": 2, "different": 1}
    assert "So have the replicas" in w.reseal(place="held")


def test_what_only_the_remote_has_is_not_passed_over(w, ends):
    here, there = ends
    here.link("godwit")
    w.put("stays")
    gone = [{**here.bucket, "Key": "secret name", "VersionId": w.put("secret name")}, here.put("plain")]
    here.drain()
    for version in gone:
        here.s3.delete_object(**version)
    said = w.reseal(status=1)
    assert f"left 1 version at godwit/{w.bucket}: only that store has" in said and "secret" not in said
    assert "1 resealed" in World.at(there.server, w).reseal()
    assert json.loads(w.reseal("--json").splitlines()[0])["replicas_confirmed"] == [f"godwit/{w.bucket}"]


def test_a_link_that_waits_for_its_hours_sends_the_reseal_later(w, ends):
    here, there = ends
    here.link("godwit")
    w.put("k")
    here.drain()
    here.cli("link", "add", w.bucket, "godwit", "--hours", util.distant_hours())
    assert "wait for the link's hours" in w.reseal(status=1)
    assert w.openers("k", store=there.server) == [w.old]
    here.link("godwit", "--hours", "")
    assert "So have the replicas" in w.reseal()


def test_the_later_of_two_reseals_wins_at_both_sides(w, ends):
    here, there = ends
    here.link("godwit", "--both")
    w.put("k")
    here.drain()
    far = World.at(there.server, w)
    here.cli("link", "add", w.bucket, "godwit", "--hours", util.distant_hours())
    w.reseal(status=1)
    far.reseal(to=[w.new], status=1)
    here.link("godwit", "--hours", "")
    there.drain()
    assert w.openers("k") == far.openers("k") == [w.new] and contents(here) == contents(there)
    assert "So have the replicas" in far.reseal()
    assert w.openers("k") == [w.new, w.spare]


def test_a_reseal_reaches_all_three_sites(make_server, tmp_path):
    a, b, c = sites = [Site(make_server()) for _ in range(3)]
    try:
        b.join(a)
        c.join(a)
        a.s3.create_bucket(Bucket="shared")
        settle(*sites)
        w = World(a.server, "shared", tmp_path)
        w.put("k")
        settle(*sites)
        assert World.at(b.server, w).reseal().count("So have the replicas at") == 2
        assert all(w.openers("k", store=site.server) == [w.new, w.spare] for site in sites)
        settle(*sites)
    finally:
        for site in sites:
            site.line.close()


def test_a_link_that_cannot_carry_it_is_refused_unless_it_covers_other_keys(w, ends):
    here, _ = ends
    here.link("plain", "--prefix", "sent/")
    w.put("sent/k")
    w.put("own/k")
    assert re.search("nothing was resealed: .*plain S3", w.reseal("--dry-run", status=1))
    assert "nothing was resealed" in w.reseal(status=1) and w.openers("own/k") == [w.old]
    assert "So have" not in w.reseal(place="own/")


def test_replacing_replicas_needs_the_right_to_delete_them(w, ends):
    here, there = ends
    here.link("godwit")
    version = w.put("k")
    here.drain()
    raw, etag = there.server.raw(), here.head("k")["ETag"].strip('"')
    old = {"x-amz-godwit-reseal": f"{version} {etag}", "x-amz-godwit-replica": "2/2/2"}
    assert b"must be later than" in raw.request("PUT", w.bucket, "k", headers=old, body=w.sealed(b"other")).body
    assert b"at most 15 minutes ahead" in raw.request(
        "PUT", w.bucket, "k", headers={**old, "x-amz-godwit-resealed": str(2**62)}, body=w.sealed(b"other")).body

    here.cli("user", "add", "keeper", "--access-key", "keeper-key", "--secret-key", "keeper-secret")
    keys = {"AWS_ACCESS_KEY_ID": "keeper-key", "AWS_SECRET_ACCESS_KEY": "keeper-secret"}
    rights = ["ListBucketVersions", "GetObjectVersion", "PutObject", "DeleteObjectVersion", "ReplicateObject", "GetReplicationConfiguration"]
    for more, status, words in ([], 1, "AccessDenied"), (["ReplicateDelete"], 0, "So have the replicas"):
        assert w.openers("k") == [w.old]
        (w.folder / "rights").write_text(json.dumps({"Version": "2012-10-17", "Statement": [
            {"Effect": "Allow", "Action": [f"s3:{right}" for right in rights + more], "Resource": "*"}]}))
        here.cli("user", "policy", "keeper", "--policy", str(w.folder / "rights"))
        assert words in w.reseal(status=status, env=keys)


@pytest.mark.skipif(bool(LAST.why_not()), reason=LAST.why_not() or "")
def test_the_last_release_is_refused_only_where_there_is_a_link(w, ends, monkeypatch):
    here, _ = ends
    monkeypatch.setattr(servers, "GODWIT", LAST.program())
    old = End()
    monkeypatch.undo()
    try:
        old.s3.create_bucket(**here.bucket, ObjectLockEnabledForBucket=True)
        far = World.at(old.server, w)
        far.put("own")
        assert "1 resealed" in far.reseal()
        w.put("k")
        w.reseal(to=[w.old, w.new])
        w.remote("old", old.server)
        here.link("old")
        assert here.head("k")["ReplicationStatus"] == "COMPLETED"
        assert re.search("nothing was resealed: .*must run release 0.9.0", w.reseal(status=1))
        monkeypatch.setattr(servers, "GODWIT", LAST.program())
        assert "needs a godwit command of release 0.9.0" in w.reseal(status=1)
        monkeypatch.undo()
        assert w.openers("k") == far.openers("k") == [w.old, w.new]
    finally:
        old.close()
