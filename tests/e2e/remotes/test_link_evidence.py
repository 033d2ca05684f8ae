"""Goal: a version is COMPLETED, and may expire, only once its destination has confirmed it,
and only until a check disproves that. A class refuses a remote whose policy would delete its data.

Method: two stores. A key that no rule covers sorts last, so its expiry shows that the others were due.
"""
import json

import pytest

from rig.remotes.link_ends import Ends
from rig.util import eventually


@pytest.fixture(scope="module")
def ends():
    made = Ends("--lifecycle-interval", "200ms")
    made.here.keep_expired_replicas()
    yield made
    made.close()


def set_rule(end, status, remote="godwit"):
    end.s3.put_bucket_replication(**end.bucket, ReplicationConfiguration={"Role": "", "Rules": [{
        "ID": "rule", "Priority": 1, "Status": status, "Filter": {"Prefix": "a"},
        "DeleteMarkerReplication": {"Status": "Disabled"},
        "ExistingObjectReplication": {"Status": "Enabled"},
        "Destination": {"Bucket": f"arn:aws:s3:{remote}::{end.bucket['Bucket']}"}}]})


def apply_rule(end, **rule):
    with open(f"{end.server.data}/policy.json", "w") as file:
        json.dump({"version": 1, "bucket": end.bucket["Bucket"], "rules": [{"name": "brief", **rule}]}, file)
    end.cli("policy", "apply", file.name)


def status_of(end, version):
    return end.s3.head_object(**version).get("ReplicationStatus")


def settle(end):
    end.drain()
    eventually(lambda: (now := end.state())["existing"] == "done" and now["check"]["state"] == "idle", timeout=120)


def check(end, *flags):
    found = json.loads(end.cli("link", "check", end.bucket["Bucket"], "--json", *flags, check=False).stdout)
    return {name: found[name] for name in ("compared", "sent", "different", "withheld") if found[name]}


def test_a_copy_of_a_replica_is_replicated_and_checked(ends):
    here, there = ends.new_bucket()
    here.link("plain")
    here.put("k", b"good")
    here.drain()
    metadata = there.head("k")["Metadata"]
    assert "godwit-source" in metadata
    here.put("k", b"garbage")
    restored = here.put("k", b"good", Metadata=metadata)
    settle(here)
    replica = there.s3.get_object(**there.bucket, Key="k")
    assert (replica["Body"].read(), status_of(here, restored)) == (b"good", "COMPLETED")
    there.s3.delete_object(**there.bucket, Key="k", VersionId=replica["VersionId"])
    assert check(here) == {"compared": 3, "sent": 1}


def test_opposite_plain_links_in_one_store_come_to_rest(ends):
    end, names = ends.there, ("left", "right")
    with open(f"{end.server.data}/own-secret", "w") as file:
        file.write(end.server.credentials[1])
    end.cli("remote", "add", "itself", "--url", f"http://127.0.0.1:{end.lines['plain'].port}",
            "--access-key", end.server.credentials[0], "--secret-file", file.name, "--accept", "ids,times")

    def at_rest(kind):
        counts = []
        for name in names * 2:
            end.bucket = {"Bucket": name}
            end.drain()
            counts.append(len(end.rows(kind)))
        return counts[2:]

    for name in names:
        end.s3.create_bucket(Bucket=name, ObjectLockEnabledForBucket=True)
    for name, other in names, names[::-1]:
        end.cli("link", "add", name, f"itself/{other}")
    end.s3.put_object(Bucket="left", Key="k", Body=b"x")
    assert at_rest("Versions") == [1, 1]
    end.s3.copy_object(Bucket="left", Key="k", CopySource="right/k")
    assert at_rest("Versions") == [2, 2]
    assert check(end) == {}
    end.s3.delete_object(Bucket="left", Key="k")
    assert at_rest("DeleteMarkers") == [1, 1]


def lose(there, row):
    there.s3.delete_object(**there.bucket, Key=row["Key"], VersionId=row["VersionId"])


def disable_during_the_scan(here, _):
    with here.backlog():
        set_rule(here, "Enabled")
        set_rule(here, "Disabled")
    here.drain()


def disable_after_a_scan_for_another_remote(here, there):
    set_rule(here, "Enabled", "plain")
    settle(here)
    lose(there, there.rows()[0])
    disable_during_the_scan(here, there)


def disable_after_the_scan(here, _):
    set_rule(here, "Enabled")
    settle(here)
    for _ in range(2):
        set_rule(here, "Disabled")


def test_under_a_disabled_rule_only_confirmed_versions_expire(ends):
    """The cases share one wait for the catalogue's clock."""
    cases = []
    for disable in disable_during_the_scan, disable_after_a_scan_for_another_remote, disable_after_the_scan:
        here, there = ends.new_bucket()
        version = here.put("a")
        disable(here, there)
        here.put("z")
        apply_rule(here, retention={"maximum": "1s"})
        cases.append((here.bucket, version, disable is disable_after_the_scan))
    for bucket, version, confirmed in cases:
        here.bucket = there.bucket = bucket
        eventually(lambda: "z" not in here.keys(), timeout=120)
        if not confirmed:
            assert (here.keys(), status_of(here, version), there.keys()) == (["a"], "PENDING", [])
            set_rule(here, "Enabled")
        eventually(lambda: here.keys() == [], timeout=120)
        assert there.keys() == ["a"]


@pytest.mark.parametrize("remote", ["godwit", "plain"])
def test_a_policy_expires_replicas_and_uncovers_no_older_one(ends, remote):
    """Only the remote has the older version of the first key."""
    here, there = ends.new_bucket()
    here.link(remote)
    deleted = here.put("a", b"older")
    for key in "a", "b", "b":
        here.put(key)
    here.drain()
    here.s3.delete_object(**deleted)
    apply_rule(here, retention={"maximum": "1s"})
    eventually(lambda: here.keys() == here.keys("DeleteMarkers") == [], timeout=120)
    here.drain()
    assert [row["Size"] for row in there.rows()] == [len(b"older")]
    assert there.keys("DeleteMarkers") == ["a"] and not there.rows()[0]["IsLatest"]


@pytest.mark.parametrize("remote", ["godwit", "plain"])
def test_a_check_ends_the_replica_of_a_deleted_version_at_its_maximum(ends, remote):
    def rules(*rules):
        reply = here.server.raw().request("POST", path="/-/policy", body=json.dumps(
            {"version": 1, "bucket": here.bucket["Bucket"], "rules": rules}).encode())
        assert reply.status == 200, reply

    here, there = ends.new_bucket()
    here.link(remote, "--no-expiry")
    there.put("brief/foreign")
    for version in [here.put(key) for key in ("brief/own", "long/own", "unruled")]:
        here.drain()
        here.s3.delete_object(**version)
    rules({"name": "brief", "prefix": "brief/", "retention": {"maximum": "1s"}},
          {"name": "long", "prefix": "long/", "retention": {"maximum": "1y"}})
    here.put("brief/later")
    eventually(lambda: here.keys() == [], timeout=120)
    assert check(here) == {} and len(there.keys()) == 5
    here.link(remote, "--expiry")
    eventually(lambda: check(here) == {} and there.keys() == ["brief/foreign", "long/own", "unruled"], timeout=60)


def test_a_replica_that_the_link_keeps_can_be_erased_by_its_key(ends):
    here, there = ends.new_bucket()
    name = here.bucket["Bucket"]
    here.link("godwit", "--no-expiry")
    here.link("godwit", "--rate", "0")
    here.put("ann")
    apply_rule(here, retention={"maximum": "1s"})
    eventually(lambda: here.keys() == here.keys("DeleteMarkers") == [], timeout=120)
    here.cli("policy", "rm", name)
    here.put("anna")
    here.drain()
    assert there.keys() == ["ann", "anna"]
    assert b"exactly this key" in here.cli("erase", f"s3://{name}/an", check=False).stderr
    here.erase(f"s3://{name}/ann")()
    eventually(lambda: there.keys() == ["anna"], timeout=120)


def test_a_link_without_a_choice_keeps_expired_replicas_and_asks(ends):
    """The way back from a bucket with a maximum is like a link of an earlier release."""
    def asks():
        return b"link-keeps-expired" in here.cli("status", "--json", check=False).stdout

    here, there = ends.new_bucket()
    apply_rule(here, retention={"maximum": "1s"})
    there.link("godwit", "--both")
    there.put("original")
    there.drain()
    eventually(lambda: here.keys() == [] and asks(), timeout=120)
    here.link("godwit")
    assert (there.keys(), here.state()["expiry"]) == (["original"], False)
    here.link("godwit", "--expiry")
    there.put("later")
    eventually(lambda: there.keys() == ["original"] and not asks(), timeout=120)


def test_a_hold_is_not_confirmed_without_its_replica(ends):
    here, there = ends.new_bucket()
    here.link("godwit")
    version = here.put("a")
    settle(here)
    lose(there, there.rows()[0])
    for status in "ON", "OFF", "ON":
        here.s3.put_object_legal_hold(**version, LegalHold={"Status": status})
        here.drain()
        assert status_of(here, version) is None
    assert check(here) == {"compared": 1, "sent": 1}
    assert (status_of(here, version), there.head("a")["ObjectLockLegalHoldStatus"]) == ("COMPLETED", "ON")


def test_a_check_that_cannot_mend_a_loss_ends_the_confirmation(ends):
    """At a plain store, the older version would become the current one."""
    here, there = ends.new_bucket()
    set_rule(here, "Enabled", "plain")
    old, new = here.put("a", b"old"), here.put("a", b"new")
    settle(here)
    newer, older = there.rows()
    lose(there, older)
    assert status_of(here, old) == "COMPLETED"
    assert check(here) == {"compared": 2, "different": 1}
    assert (status_of(here, old), status_of(here, new)) == ("FAILED", "COMPLETED")
    set_rule(here, "Enabled", "plain")
    settle(here)
    assert status_of(here, old) == "FAILED", "the scan of the new rules has not sent it either"
    lose(there, newer)
    assert check(here) == {"compared": 2, "sent": 2}
    assert status_of(here, old) == "COMPLETED"


def test_a_plain_store_need_not_have_a_version_that_was_noncurrent_when_a_rule_first_covered_it(ends):
    here, there = ends.new_bucket()
    here.link("plain", "--prefix", "other/")
    old, _ = here.put("a", b"old"), here.put("a", b"new")
    here.drain()
    here.link("plain", "--prefix", "")
    assert (check(here), status_of(here, old), there.keys()) == ({"compared": 1}, None, ["a"])


@pytest.mark.slow
def test_a_later_check_settles_a_version_whose_replica_is_back(ends):
    here, there = ends.new_bucket()
    here.link("plain")
    old, _ = here.put("a", b"old"), here.put("a", b"new")
    settle(here)
    rows = there.rows()[::-1]
    copies = [there.s3.get_object(**there.bucket, Key="a", VersionId=row["VersionId"]) for row in rows]
    copies = [(copy["Body"].read(), copy["Metadata"]) for copy in copies]
    lose(there, rows[0])
    assert (check(here)["different"], status_of(here, old)) == (1, "FAILED")
    lose(there, rows[1])
    for body, metadata in copies:
        there.put("a", body, Metadata=metadata)
    assert (check(here), status_of(here, old)) == ({"compared": 2}, "COMPLETED")


def test_a_class_refuses_a_bucket_whose_policy_deletes_its_data(ends):
    here, there = ends.new_bucket()

    def add(name, remote="godwit"):
        return here.cli("class", "add", name, "--remote", remote, "--bucket", there.bucket["Bucket"], check=False)

    for prefix in "", "god":
        apply_rule(there, prefix=prefix, retention={"maximum": "30d"})
        refused = add("VAULT")
        assert refused.returncode != 0 and b"the rule brief of the policy" in refused.stderr
    for harmless in {"prefix": "logs/", "retention": {"maximum": "30d"}}, {"retention": {"versions": 0}}:
        apply_rule(there, **harmless)
        added = add("VAULT")
        assert added.returncode == 0 and b"hides" not in added.stderr
    apply_rule(there, retention={"maximum": "30d"})
    here.cli("class", "check", "VAULT")
    eventually(lambda: b"class-remote-failing" in here.cli("status", "--json", check=False).stdout, timeout=120)

    key = json.loads(there.cli("user", "add", "tier", "--json").stdout)
    with open(f"{here.server.data}/tier-secret", "w") as file:
        file.write(key["secret_key"])
    there.bucket = {"Bucket": "of-tier"}
    there.server.client(key["access_key"], key["secret_key"]).create_bucket(**there.bucket)
    here.cli("remote", "add", "limited", "--url", f"http://127.0.0.1:{there.server.port}",
             "--access-key", key["access_key"], "--secret-file", file.name)
    added = add("LIMITED", "limited")
    assert added.returncode == 0 and b"godwit:AdminPolicy" in added.stderr
    assert b"s3:GetLifecycleConfiguration" not in added.stderr
    assert b"the remote hides" in here.cli("class", "ls").stdout
