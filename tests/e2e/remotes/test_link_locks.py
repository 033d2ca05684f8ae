"""Goal: a replica has the lock and the encryption of its source, or else its bucket's defaults. Holds,
bypasses and erasures arrive in an order that works, and a receipt waits for the other
site's backlog.

Method: two stores, of which the second acts as a Godwit and as a plain S3 store.
"""
import datetime
import time

import pytest

from rig.remotes.link_ends import Ends
from rig.remotes.site_history import PairHistory, history_of, replicas_of
from rig.util import eventually

BYPASS = {"BypassGovernanceRetention": True}

each_remote = pytest.mark.parametrize("remote", ["godwit", "plain"])


@pytest.fixture(scope="module")
def ends():
    made = Ends()
    yield made
    made.close()


def year(number):
    return datetime.datetime(number, 1, 1, tzinfo=datetime.timezone.utc)


def governed(number):
    return {"ObjectLockMode": "GOVERNANCE", "ObjectLockRetainUntilDate": year(number)}


def retain(end, version, number, mode="GOVERNANCE", **more):
    retention = {"Mode": mode, "RetainUntilDate": year(number)} if number else {}
    end.s3.put_object_retention(**version, Retention=retention, **more)


def retention_of(end, key):
    head = end.head(key)
    return head.get("ObjectLockMode"), head.get("ObjectLockRetainUntilDate")


def settle(here, there):
    for end in (here, there, here):
        end.drain()


def set_default_retention(end, mode):
    end.s3.put_object_lock_configuration(**end.bucket, ObjectLockConfiguration={
        "ObjectLockEnabled": "Enabled", "Rule": {"DefaultRetention": {"Mode": mode, "Days": 9}}})


@pytest.mark.parametrize("flags, default", [((), "COMPLIANCE"), (("--both",), None)], ids=["one-way", "two-way"])
def test_a_replica_gets_the_defaults_for_what_it_lacks(ends, flags, default):
    here, there = ends.new_bucket()
    set_default_retention(there, "COMPLIANCE")
    there.s3.put_bucket_encryption(**there.bucket, ServerSideEncryptionConfiguration={
        "Rules": [{"ApplyServerSideEncryptionByDefault": {"SSEAlgorithm": "AES256"}}]})
    here.link("godwit", *flags)
    kinds = {"bare": ({}, default, "AES256"),
             "locked": (governed(2099), "GOVERNANCE", "AES256"),
             "kms": ({"ServerSideEncryption": "aws:kms"}, default, "aws:kms")}
    for key, (how, *_) in kinds.items():
        here.put(key, **how)
        here.upload(key + "-parts", **how)
    here.drain()
    for key in here.keys():
        head = there.head(key)
        assert (head.get("ObjectLockMode"), head["ServerSideEncryption"]) == kinds[key.removesuffix("-parts")][1:], key
        assert head["ETag"] == here.head(key)["ETag"]
    here.cli("link", "check", here.bucket["Bucket"])


def test_a_bypass_at_the_source_leaves_the_default_retention_of_the_destination(ends):
    here, there = ends.new_bucket()
    set_default_retention(there, "GOVERNANCE")
    here.link("godwit")
    version = here.put("k")
    here.drain()
    default = retention_of(there, "k")
    for number, expected in (2099, ("GOVERNANCE", year(2099))), (None, default):
        retain(here, version, number, **BYPASS)
        here.drain()
        assert retention_of(there, "k") == expected
    assert default[0] == "GOVERNANCE"


@each_remote
@pytest.mark.parametrize("flags", [("--removals",), ()], ids=["removals", "no-removals"])
def test_a_hold_is_lifted_before_the_removal(ends, remote, flags):
    here, there = ends.new_bucket()
    here.link(remote, *flags)
    version = here.put("k", ObjectLockLegalHoldStatus="ON")
    here.drain()
    with here.backlog():
        here.s3.put_object_legal_hold(**version, LegalHold={"Status": "OFF"})
        here.s3.delete_object(**version)
    here.drain()
    assert [there.head(key)["ObjectLockLegalHoldStatus"] for key in there.keys()] == (
        [] if flags else ["OFF"])


@each_remote
def test_bypasses_of_governance_mode_arrive(ends, remote):
    here, there = ends.new_bucket()
    here.link(remote, "--removals")
    deleted, shortened, freed, both = (
        here.put(key, **governed(2100)) for key in ("deleted", "shortened", "freed", "both"))
    here.drain()
    with here.backlog():
        here.s3.delete_object(**deleted, **BYPASS)
        retain(here, shortened, 2099, **BYPASS)
        retain(here, freed, None, **BYPASS)
        retain(here, both, None, **BYPASS)
        here.s3.delete_object(**both)
    here.drain()
    assert {key: retention_of(there, key) for key in there.keys()} == {
        "freed": (None, None), "shortened": ("GOVERNANCE", year(2099))}


@each_remote
def test_a_lock_of_the_remote_stops_one_removal_and_no_other(ends, remote):
    """The bypass was not needed here, so it is not passed on."""
    here, there = ends.new_bucket()
    here.link(remote, "--removals")
    versions = [here.put("k", b"%d" % n) for n in range(4)]
    here.drain()
    oldest = {**versions[0], "VersionId": there.rows()[-1]["VersionId"]}
    retain(there, oldest, 2099)
    with here.backlog():
        here.put("k", b"new")
        for version in versions[:3]:
            here.s3.delete_object(**version, **BYPASS)
    here.drain(left=1)
    here.s3.delete_object(**versions[3])
    here.drain(left=1)
    assert [row["Size"] for row in there.rows()] == [3, 1]
    eventually(lambda: here.state()["failed"] == 1, timeout=120)


def test_a_later_change_of_a_retention_outlasts_a_bypass(ends):
    here, there = ends.new_bucket()
    here.link("godwit", "--both")
    early, late, strict = (here.put(key, **governed(2100)) for key in ("early", "late", "strict"))
    settle(here, there)
    with here.backlog(), there.backlog():
        retain(there, early, 2101)
        retain(there, strict, 2100, "COMPLIANCE", **BYPASS)
        time.sleep(0.01)  # stamps count milliseconds
        for version in (early, late, strict):
            retain(here, version, 2099, **BYPASS)
        time.sleep(0.01)
        retain(there, late, 2101)
    settle(here, there)
    for end in (here, there):
        assert [retention_of(end, key) for key in ("early", "late", "strict")] == [
            ("GOVERNANCE", year(2099)), ("GOVERNANCE", year(2101)), ("COMPLIANCE", year(2100))]


def test_a_one_way_replica_takes_retentions_after_a_bypass_there(ends):
    here, there = ends.new_bucket()
    here.link("godwit")
    lifted, stronger = (here.put(key, **governed(2100)) for key in ("lifted", "stronger"))
    here.drain()
    for version in lifted, stronger:
        retain(there, version, None, **BYPASS)
    retain(there, stronger, 2102)
    for version in lifted, stronger:
        retain(here, version, 2101)
    here.drain()
    assert [retention_of(there, key)[1] for key in ("lifted", "stronger")] == [year(2101), year(2102)]
    retain(here, lifted, 2099, **BYPASS)
    here.drain()
    assert retention_of(there, "lifted")[1] == year(2099)


def test_an_erasure_covers_the_backlog_of_the_other_site(ends):
    here, there = ends.new_bucket()
    here.link("godwit", "--both")
    settle(here, there)
    ann = {"Metadata": {"person": "ann"}}
    with here.backlog():
        here.put("whole", **ann)
        here.upload("parts", **ann)
        here.put("other", Metadata={"person": "bob"})
        replicas = there.erase(f"s3://{there.bucket['Bucket']}", "--subject", "person=ann")
        here.put("later", **ann)
        assert replicas() == "pending"
    settle(here, there)
    # On a busy machine a version may be on its way for longer than it preceded the erasure.
    late = set(there.keys()) - {"later", "other"}
    assert {"later", "other"} <= set(there.keys()) and here.keys() == there.keys()
    assert replicas() == ("incomplete" if late else "confirmed")


def test_a_replica_is_erased_by_its_age_or_named_by_the_receipt(ends):
    here, there = ends.new_bucket()
    here.link("godwit", "--both")
    settle(here, there)
    name = there.bucket["Bucket"]
    there.put("k")
    replicas = there.erase(f"s3://{name}/k")

    def arrive(number, **headers):
        return there.server.raw().request("PUT", name, "k", body=b"x", headers={
            "x-amz-godwit-replica": f"5/{number}/3000", **headers}).status

    assert [arrive(2, **{"x-amz-godwit-age": age}) for age in ("old", "86400000")] == [400, 412]
    settle(there, here)
    assert (there.keys(), replicas()) == ([], "confirmed")
    here.lines["godwit"].down = True
    assert replicas() == "pending"
    here.lines["godwit"].down = False
    assert arrive(3) == 200
    settle(there, here)
    assert (there.keys(), replicas()) == (["k"], "incomplete")


def test_a_receipt_allows_for_a_clock_that_is_ahead(tmp):
    """The replica is dated after the erasure, but not by the clock of the other site."""
    with history_of(PairHistory, 1, tmp) as history:
        behind = history.sites[0]
        number = behind.admin("POST", "erasures", {"bucket": "shared", "key": "k"})["id"]
        erasure = behind.admin("GET", "erasures", {"id": str(number)})["erasures"][0]
        assert behind.server.raw().request("PUT", "shared", "k", body=b"x", headers={
            "x-amz-godwit-replica": f"5/2/{erasure['created_ms'] + 60_000}"}).status == 200
        history.settle()
        assert replicas_of(behind, number) == "incomplete"


@pytest.mark.parametrize("remote, markers", [("godwit", 1), ("plain", 2)])
def test_a_check_relies_on_an_older_marker_only_at_a_godwit(ends, remote, markers):
    """Other stores may uncover the version below that marker when the newest one is erased."""
    here, there = ends.new_bucket()
    name = here.bucket["Bucket"]
    here.link(remote)
    here.put("k", b"kept")
    here.drain()
    here.s3.delete_object(**here.bucket, Key="k")
    here.drain()
    newest = here.put("k", b"erased")
    here.drain()
    here.cli("link", "rm", name)  # so that the erasure is not queued
    here.erase(f"s3://{name}/k", "--version-id", newest["VersionId"])
    assert (there.keys(), there.keys("DeleteMarkers")) == (["k", "k"], ["k"])
    here.link(remote)
    here.cli("link", "check", name)
    assert [row["Size"] for row in there.rows()] == [len(b"kept")]
    assert there.keys("DeleteMarkers") == ["k"] * markers


@pytest.mark.parametrize("by", ["queue", "check"])
def test_an_erased_marker_goes_on_hiding_a_held_replica(ends, by):
    here, there = ends.new_bucket()
    name = here.bucket["Bucket"]
    here.link("godwit")
    held = here.put("k")
    here.s3.delete_object(**here.bucket, Key="k")
    here.drain()
    there.s3.put_object_legal_hold(**held, LegalHold={"Status": "ON"})
    if by == "check":
        here.cli("link", "rm", name)
    here.erase(f"s3://{name}/k")
    if by == "check":
        here.link("godwit")
        assert here.cli("link", "check", name, check=False).returncode == 1
    else:
        eventually(lambda: here.state()["failed"] == 1, timeout=120)
        here.drain(left=2)
    assert there.keys() == there.keys("DeleteMarkers") == ["k"]
    there.s3.put_object_legal_hold(**held, LegalHold={"Status": "OFF"})
    here.drain()
    here.cli("link", "check", name)
    assert there.keys() == there.keys("DeleteMarkers") == []
