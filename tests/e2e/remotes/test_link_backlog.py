"""Goal: COMPLETED and an empty backlog mean that the remote has the version. No expiry,
no disabled rule and no change of the rules makes a link forget a change.

Method: two stores, of which the second acts as a Godwit and as a plain S3 store.
"""
import json
import os
import re
import time

import pytest

from rig.remotes.link_ends import DONE, Ends
from rig.util import eventually

ON, OFF = {"Status": "Enabled"}, {"Status": "Disabled"}
WANTED = {"Key": "copy", "Value": "yes"}

each_remote = pytest.mark.parametrize("remote", ["godwit", "plain"])


@pytest.fixture(scope="module")
def ends():
    made = Ends("--lifecycle-interval", "200ms")
    made.here.keep_expired_replicas()
    yield made
    made.close()


def set_rule(end, remote, **changes):
    end.s3.put_bucket_replication(**end.bucket, ReplicationConfiguration={"Role": "", "Rules": [{
        "ID": "rule", "Priority": 1, **ON, "Filter": {}, "DeleteMarkerReplication": OFF,
        "Destination": {"Bucket": f"arn:aws:s3:{remote}::{end.bucket['Bucket']}"}, **changes}]})


def set_status(end, status):
    """It keeps the element DeleteReplication, which boto3 does not know."""
    raw, ask = end.server.raw(), {"replication": ""}
    rules = raw.request("GET", end.bucket["Bucket"], query=ask).body
    before, _, rest = rules.partition(b"</Priority><Status>")
    assert raw.request("PUT", end.bucket["Bucket"], query=ask, body=b"%s</Priority><Status>%s%s" % (
        before, status.encode(), rest[rest.index(b"<"):])).status == 200


def status_of(end, where):
    return end.s3.head_object(**where).get("ReplicationStatus")


@each_remote
def test_a_version_is_sent_when_it_gets_the_tag_of_a_rule(ends, remote):
    here, there = ends.new_bucket()
    set_rule(here, remote, Filter={"Tag": WANTED})
    version = here.put("k")
    here.drain()
    assert (there.keys(), status_of(here, version)) == ([], None)
    here.s3.put_object_tagging(**version, Tagging={"TagSet": [WANTED]})
    here.drain()
    assert (there.keys(), status_of(here, version)) == (["k"], "COMPLETED")


@each_remote
def test_a_rule_that_covers_more_finds_what_was_skipped(ends, remote):
    here, there = ends.new_bucket()
    before_link = here.put("before")
    set_rule(here, remote, Filter={"Prefix": "a"})
    held, old, new = here.put("a", b"held"), here.put("b", b"old"), here.put("b", b"new")
    here.put("a-deleted")
    here.s3.delete_object(**here.bucket, Key="a-deleted")
    here.drain()
    set_rule(here, remote, Filter={"Prefix": "z"})
    here.s3.put_object_legal_hold(**held, LegalHold={"Status": "ON"})
    here.drain()
    assert (there.keys(), there.keys("DeleteMarkers")) == (["a", "a-deleted"], [])

    with here.backlog():
        set_rule(here, remote, DeleteMarkerReplication=ON)
        assert (status_of(here, new), here.state()["existing"]) == ("PENDING", "walking")
    here.drain()
    # On a plain remote the noncurrent version would have become the current one.
    takes_old = remote == "godwit"
    assert there.keys() == ["a", "a-deleted", "b"] + ["b"] * takes_old
    assert [status_of(here, version) for version in (before_link, old, new)] == [
        None, "COMPLETED" if takes_old else None, "COMPLETED"]
    assert there.s3.get_object(**there.bucket, Key="b")["Body"].read() == b"new"
    assert there.head("a")["ObjectLockLegalHoldStatus"] == "ON"
    assert there.keys("DeleteMarkers") == ["a-deleted"]


@each_remote
def test_a_disabled_rule_keeps_its_changes_but_lets_erasures_pass(ends, remote):
    here, there = ends.new_bucket()
    here.link(remote, "--removals")
    removed, tagged, erased = here.put("removed"), here.put("tagged"), here.put("erased")
    here.drain()
    set_status(here, "Disabled")
    new = here.put("erased", b"later")
    here.s3.delete_object(**removed)
    here.s3.put_object_tagging(**tagged, Tagging={"TagSet": [WANTED]})
    replicas = here.erase(f"s3://{here.bucket['Bucket']}/erased", "--version", erased["VersionId"])
    here.drain(left=3)
    assert (there.keys(), replicas()) == (["removed", "tagged"], DONE[remote])
    assert (status_of(here, new), here.state()["failed"]) == ("PENDING", 0)
    set_status(here, "Enabled")
    here.drain()
    assert there.keys() == ["erased", "tagged"]
    assert there.s3.get_object_tagging(**there.bucket, Key="tagged")["TagSet"] == [WANTED]


def test_a_new_change_does_not_hide_the_age_of_a_parked_one(ends):
    here, _ = ends.new_bucket()
    here.link("godwit")
    set_status(here, "Disabled")
    here.put("parked")
    here.drain(left=1)
    oldest_ms = here.state()["oldest_ms"]
    with here.backlog():
        here.put("new")
        assert here.state()["oldest_ms"] == oldest_ms
    set_status(here, "Enabled")
    here.drain()


def test_an_expired_version_leaves_its_class_while_it_waits_for_the_link(ends):
    def class_state():
        return json.loads(here.server.cli("class", "ls", "--json").stdout)["classes"][0]["state"]

    here, _ = ends.new_bucket()
    here.link("godwit")
    here.server.cli("class", "add", "WIDE", "--ec", "5+1")
    with here.backlog():
        here.s3.put_object(**here.bucket, Key="k", Body=b"x", StorageClass="WIDE")
        here.s3.put_bucket_lifecycle_configuration(**here.bucket, LifecycleConfiguration={"Rules": [
            {**ON, "Filter": {}, "Expiration": {"Date": "2020-01-01T00:00:00Z"}}]})
        here.server.cli("class", "empty", "WIDE")
        eventually(lambda: class_state() == "empty", timeout=120)
        assert "StorageClass" not in here.head("k")
    here.server.cli("class", "rm", "WIDE")


def test_an_erasure_reaches_a_replica_that_the_rules_no_longer_cover(ends):
    here, there = ends.new_bucket()
    set_rule(here, "godwit")
    here.put("k")
    here.drain()
    set_rule(here, "godwit", Filter={"Prefix": "other/"})
    replicas = here.erase(f"s3://{here.bucket['Bucket']}/k")
    here.drain()
    assert (there.keys(), replicas()) == ([], "confirmed")


def test_a_version_expires_only_when_it_has_been_sent(ends, tmp):
    """The unreplicated key sorts last, so its expiry shows that the others were due."""
    here, there = ends.new_bucket()
    here.put("a-existing")
    with open(os.path.join(tmp, "policy.json"), "w") as file:
        json.dump({"version": 1, "bucket": here.bucket["Bucket"],
                   "rules": [{"name": "brief", "retention": {"maximum": "1s"}}]}, file)
    here.put("z-unreplicated")
    with here.backlog():
        set_rule(here, "godwit", Filter={"Prefix": "a"}, ExistingObjectReplication=ON)
        new = here.put("a-new")
        here.cli("policy", "apply", file.name)
        eventually(lambda: "z-unreplicated" not in here.keys(), timeout=120)
        assert (here.keys(), status_of(here, new)) == (["a-existing", "a-new"], "PENDING")
    eventually(lambda: here.keys() == [], timeout=120)
    assert there.keys() == ["a-existing", "a-new"]


def test_a_damaged_replica_is_replaced(ends, monkeypatch):
    """The line cuts the first upload, and other bytes are stored under its metadata."""
    here, there = ends.new_bucket()
    here.link("plain")
    sources = []

    def damage(data, *_):
        found = re.search(rb"godwit-source: (\S+)", data) if data.startswith(b"PUT") else None
        if not found or sources:
            return False
        sources.append(found[1].decode())
        there.put("k", b"GOOD", Metadata={"godwit-source": sources[0]})
        return True

    monkeypatch.setattr(there.lines["plain"], "is_cut", damage)
    here.put("k", b"good")
    here.drain()
    assert sources
    assert [row["ETag"] for row in there.rows()] == [row["ETag"] for row in here.rows()]


def test_a_remote_that_hangs_up_is_not_tried_with_every_change(ends):
    here, there = ends.new_bucket()
    here.link("godwit")
    with here.backlog():
        for n in range(80):
            here.put(str(n))
        there.lines["godwit"].down = True
    eventually(lambda: here.state()["failed"] > 0, timeout=120)
    time.sleep(1)  # enough to try them all; a longer time adds only one a minute
    failed = here.state()["failed"]
    there.lines["godwit"].down = False
    here.drain()
    assert failed < 40 and len(there.keys()) == 80


def test_a_new_link_does_not_send_the_deletions_of_a_removed_one(ends):
    here, there = ends.new_bucket()
    here.link("godwit", "--removals")
    version = here.put("precious")
    here.drain()
    rules = here.server.raw().request("GET", here.bucket["Bucket"], query={"replication": ""}).body
    with here.backlog():
        here.s3.delete_object(**version)
        here.cli("link", "rm", here.bucket["Bucket"])
        reply = here.server.raw().request("PUT", here.bucket["Bucket"], query={"replication": ""},
                                          body=rules)
        assert reply.status == 503 and b"still discarding" in reply.body
    here.link("godwit", "--removals")
    assert there.s3.get_object(**version)["Body"].read() == b"x"
