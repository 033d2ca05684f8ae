"""Goal (R5, R6): `godwit link check` sends what a remote lacks, and nothing else. It
brings back nothing that was erased, expired or deleted on purpose. Links that fail or
differ raise alarms.

Method: two stores, each with the other as a remote. A line that hides the second
store's name makes a plain S3 store of it, and counts what is written.
"""
import datetime
import glob
import itertools
import json
import os
import shutil
import threading

import pytest

from rig.cut_line import CutLine
from rig.jobs import run_job
from rig.remotes.link_ends import restore
from rig.storage.mistakes import alarms
from rig.server import Server, run_godwit
from rig.remotes.site_group import Site, settle
from rig.util import distant_hours, eventually
from rig.wall_clock import WallClock

NUMBERS = itertools.count()
TAGS = {"TagSet": [{"Key": "k", "Value": "v"}]}


class Side:
    def __init__(self, *flags):
        self.server = Server(flags=flags)
        self.s3, self.cli = self.server.client(), self.server.cli
        self.lines = {name: CutLine(self.server.port) for name in ("godwit", "plain")}
        self.lines["plain"].plain = True
        self.bucket = ""

    def close(self):
        for line in self.lines.values():
            line.close()
        self.server.close()

    def add_remotes(self, other):
        path = os.path.join(self.server.data, "other-secret")
        with open(path, "w") as file:
            file.write(other.server.credentials[1])
        for name, line in other.lines.items():
            self.cli("remote", "add", name, "--url", f"http://127.0.0.1:{line.port}",
                     "--access-key", other.server.credentials[0], "--secret-file", path,
                     "--accept", "ids,times")

    def link(self, remote, *flags):
        self.cli("link", "add", self.bucket, remote, *flags)
        self.drain()

    def state(self):
        links = json.loads(self.server.raw().request("GET", path="/-/links").body)["links"]
        return next(link for link in links if link["bucket"] == self.bucket)

    def rounds(self, name):
        jobs = json.loads(self.cli("job", "ls", "--json").stdout)
        return next(job for job in jobs if job["name"] == name)["rounds"]

    def drain(self):
        eventually(lambda: (now := self.state())["owed"] == 0 and now["existing"] != "walking" and
                   now["check"]["state"] == "idle", timeout=120)

    def check(self, *flags):
        """Returns the counts that are not 0, without that of all compared versions."""
        result = self.cli("link", "check", self.bucket, "--json", *flags, check=False)
        assert result.stdout, result.stderr
        found = json.loads(result.stdout)
        assert (result.returncode != 0) == bool(found["different"] + found["withheld"]), result
        return {name: found[name] for name in ("sent", "different", "withheld", "ended", "hidden",
                                               "uncompared", "only_there") if found[name]}

    def put(self, key, body=b"x", **more):
        made = self.s3.put_object(Bucket=self.bucket, Key=key, Body=body, **more)
        return {"Bucket": self.bucket, "Key": key, "VersionId": made["VersionId"]}

    def hide(self, key):
        made = self.s3.delete_object(Bucket=self.bucket, Key=key)
        return {"Bucket": self.bucket, "Key": key, "VersionId": made["VersionId"]}

    def rows(self):
        found = self.s3.list_object_versions(Bucket=self.bucket)
        return [(row["Key"], row["VersionId"], row["IsLatest"], row.get("ETag"))
                for row in found.get("Versions", []) + found.get("DeleteMarkers", [])]

    def lose(self, key):
        for name, version, _, _ in self.rows():
            if name == key:
                self.s3.delete_object(Bucket=self.bucket, Key=key, VersionId=version)

    def erase(self, *what):
        self.cli("erase", *what, "--wait")

    def back_up(self, path):
        self.cli("catalogue", "backup", "--output", str(path))


@pytest.fixture(scope="module")
def both_sides():
    here, there = Side("--partitions", "2"), Side("--lifecycle-interval", "100ms")
    here.add_remotes(there)
    there.add_remotes(here)
    yield here, there
    here.close()
    there.close()


@pytest.fixture
def sides(both_sides):
    bucket = f"bucket{next(NUMBERS)}"
    for side in both_sides:
        side.bucket = bucket
        side.s3.create_bucket(Bucket=bucket, ObjectLockEnabledForBucket=True)
    yield both_sides
    for side in both_sides:
        side.cli("link", "rm", bucket)


def test_the_null_versions_of_both_sides_are_not_only_there(both_sides):
    here, there = both_sides
    for side, body in (here, b"1"), (there, b"2"):
        side.bucket = "unversioned"
        side.s3.create_bucket(Bucket=side.bucket)
        side.s3.put_object(Bucket=side.bucket, Key="k", Body=body)
        side.cli("bucket", "set", side.bucket, "--versioning", "on")
    here.link("godwit", "--both")
    eventually(lambda: len(here.rows()) == len(there.rows()) == 2, timeout=120)
    there.drain()
    assert here.check() == {}
    here.cli("link", "rm", here.bucket)


def test_what_a_godwit_has_lost_is_sent_again_and_nothing_else(sides):
    here, there = sides
    here.put("old")
    here.link("godwit")
    lost = [here.put("a", b"1"), here.put("b"), here.hide("b")]
    here.put("a", b"2", Tagging="k=v")
    here.drain()
    writes = there.lines["godwit"].requests
    writes.clear()
    assert here.check() == {} and writes == []
    assert here.state()["check"]["compared"] == 5
    assert b" ok " in here.cli("link", "ls").stdout
    for version in lost:
        there.s3.delete_object(**version)
    there.put("theirs")
    there.hide("old")
    assert here.check() == {"sent": 3, "only_there": 1, "hidden": 1}
    assert len(writes) == 2
    assert {row for row in here.rows() if row[0] != "old"} < set(there.rows())
    assert b" 1 hidden " in here.cli("link", "ls").stdout


@pytest.mark.parametrize("remote", ["godwit", "plain"])
def test_a_remote_that_serves_another_version_is_shown(sides, remote):
    here, there = sides
    here.link(remote)
    for key in "undone", "overwritten", "revived", "same":
        here.put(key, b"good")
    bad = here.put("undone", b"bad")
    here.hide("revived")
    here.drain()
    here.s3.delete_object(**bad)
    for key, body in ("overwritten", b"bad"), ("revived", b"bad"), ("same", b"good"), ("theirs", b"own"):
        there.put(key, body)
    assert here.check() == {"only_there": 5} and here.state()["check"]["superseded"] == 3
    assert b" 3 superseded " in here.cli("link", "ls").stdout


def test_a_link_that_is_added_again_begins_with_a_check(sides):
    here, there = sides
    here.link("godwit")
    version = here.put("key")
    here.drain()
    there.s3.delete_object(**version)
    here.cli("link", "rm", here.bucket)
    # The check gets a turn while the scan's copy, which the remote will pass over, is on its way.
    line, held, go_on = there.lines["godwit"], threading.Event(), threading.Event()

    def hold_the_first(answer):
        if not held.is_set():
            held.set()
            go_on.wait()
        return answer

    for job in ("links", "link_checks"):
        here.cli("job", "pause", job)
    here.cli("link", "add", here.bucket, "godwit")
    line.change = hold_the_first
    try:
        here.cli("job", "resume", "links")
        eventually(lambda: held.is_set() and here.state()["existing"] == "done")
        rounds = here.rounds("link_checks")
        here.cli("job", "resume", "link_checks")
        eventually(lambda: here.rounds("link_checks") > rounds + 1 or
                   here.state()["check"]["state"] == "idle")
    finally:
        line.change = None
        go_on.set()
        here.cli("job", "resume", "link_checks")
    here.drain()
    assert there.rows() == here.rows()


def test_listings_of_several_pages_are_merged(sides):
    here, there = sides
    here.put("first")
    here.s3.delete_objects(Bucket=here.bucket, Delete={"Objects": [{"Key": "many"}] * 500 + [
        {"Key": f"k{n}"} for n in range(500)]})
    here.s3.delete_objects(Bucket=here.bucket, Delete={"Objects": [{"Key": "l"}] * 20})
    last = here.put("z")
    here.link("godwit")
    there.s3.delete_object(**last)
    assert here.check() == {"sent": 1}
    assert here.state()["check"]["compared"] == sum(
        len(page.get("Versions", []) + page.get("DeleteMarkers", []))
        for page in here.s3.get_paginator("list_object_versions").paginate(Bucket=here.bucket))


def test_a_plain_store_gets_no_old_version_after_a_new_one(sides):
    here, there = sides
    here.link("plain")
    for key in "all", "newest", "oldest":
        here.put(key, b"1")
        here.put(key, b"2")
    here.put("deleted")
    here.hide("deleted")
    here.drain()
    assert here.check() == {}
    for key, version, latest, _ in there.rows():
        if key == "all" or (key, latest) in (("newest", True), ("oldest", False),
                                             ("deleted", False)):
            there.s3.delete_object(Bucket=there.bucket, Key=key, VersionId=version)
    assert here.check() == {"sent": 5, "different": 1}
    assert [(row["Key"], there.s3.get_object(Bucket=there.bucket, Key=row["Key"])["Body"].read())
            for row in there.s3.list_objects_v2(Bucket=there.bucket)["Contents"]] == [
        ("all", b"2"), ("newest", b"2"), ("oldest", b"2")]
    assert f"{here.bucket}/oldest" in here.server.log()
    eventually(lambda: "link-differs" in alarms(here.server))
    eventually(lambda: here.server.metrics()["godwit_link_different"] == 1)
    there.lose("oldest")
    assert here.check() == {"sent": 2}
    eventually(lambda: "link-differs" not in alarms(here.server))


def test_tags_and_locks_are_mended_but_no_hold_is_lifted(sides):
    here, there = sides
    here.link("plain")
    here.put("held", Tagging="k=v", ObjectLockLegalHoldStatus="ON")
    here.s3.put_object_legal_hold(**here.put("lifted"), LegalHold={"Status": "OFF"})
    here.drain()
    held, lifted = ({"Bucket": there.bucket, "Key": key} for key in ("held", "lifted"))
    there.s3.delete_object_tagging(**held)
    there.s3.put_object_legal_hold(**held, LegalHold={"Status": "OFF"})
    there.s3.put_object_legal_hold(**lifted, LegalHold={"Status": "ON"})
    assert here.check() == {"sent": 1, "withheld": 1}
    assert there.s3.get_object_tagging(**held)["TagSet"] == TAGS["TagSet"]
    assert there.s3.head_object(**held)["ObjectLockLegalHoldStatus"] == "ON"
    assert there.s3.head_object(**lifted)["ObjectLockLegalHoldStatus"] == "ON"
    assert len(there.rows()) == 2


def test_what_the_remote_has_erased_stays_erased(sides):
    here, there = sides
    here.link("godwit")
    here.put("by-key")
    here.put("by-subject", Metadata={"subject": "ada"})
    here.drain()
    there.erase(f"s3://{there.bucket}/by-key")
    there.erase(f"s3://{there.bucket}", "--subject", "subject=ada")
    assert here.check("--force") == {"ended": 2}
    assert there.rows() == []


@pytest.mark.parametrize("remote", ["godwit", "plain"])
def test_what_the_remote_lets_expire_is_not_sent_again(sides, remote):
    here, there = sides
    here.link(remote)
    here.put("key")
    here.drain()
    there.lose("key")
    there.s3.put_bucket_lifecycle_configuration(Bucket=there.bucket, LifecycleConfiguration={
        "Rules": [{"Status": "Enabled", "Filter": {"Prefix": "gone"},
                   "Expiration": {"ExpiredObjectDeleteMarker": True}}]})
    here.hide("gone")
    here.drain()
    eventually(lambda: run_job(there.server, "timekeeper", "lifecycle") or there.rows() == [])
    assert here.check() == ({"sent": 1, "ended": 1} if remote == "godwit" else {"sent": 1})
    assert [row[0] for row in there.rows()] == ["key"]


def test_a_restored_side_gets_back_what_it_has_lost_but_undoes_no_deletion(sides, tmp_path):
    here, there = sides
    here.link("godwit", "--both")
    deleted = [here.put("deleted-ours"), there.put("deleted-theirs")]
    tagged = here.put("tagged")
    for side in here, there, here:
        side.drain()
    here.back_up(tmp_path / "backup")
    ours = here.put("ours")
    here.hide("ours")
    there.put("theirs")
    here.s3.put_object_tagging(**tagged, Tagging=TAGS)
    for version in deleted:
        here.s3.delete_object(**version)
    for side in here, there, here:
        side.drain()
    before = there.rows()
    restore(here.server, tmp_path / "backup")
    eventually(lambda: here.state()["check"]["ended_ms"] != 0, timeout=120)
    assert here.state()["check"]["withheld"] == 2
    assert there.rows() == before
    assert here.s3.get_object_tagging(**tagged)["TagSet"] == TAGS["TagSet"]
    for version in deleted:
        here.s3.delete_object(**version)
    assert here.check() == {} and here.rows() == before
    # What came back is a version like any other.
    there.s3.put_object_tagging(**ours, Tagging=TAGS)
    there.drain()
    assert here.s3.get_object_tagging(**ours)["TagSet"] == TAGS["TagSet"]
    there.s3.delete_object(**ours)
    there.drain()
    assert here.rows() == there.rows() and len(here.rows()) == len(before) - 1


@pytest.mark.parametrize("remote", ["godwit", "plain"])
def test_a_restored_source_sends_what_it_had_deleted_only_by_force(sides, remote, tmp_path):
    here, there = sides
    here.link(remote, "--removals")
    version = here.put("deleted")
    here.drain()
    here.back_up(tmp_path / "backup")
    here.s3.delete_object(**version)
    here.drain()
    restore(here.server, tmp_path / "backup")
    assert here.check() == {"withheld": 1} and there.rows() == []
    assert here.check("--force") == {"sent": 1} and len(there.rows()) == 1
    there.lose("deleted")
    assert here.check() == {"sent": 1}


def test_a_replicated_erasure_outlasts_a_restore_that_forgets_it(sides, tmp_path):
    here, there = sides
    here.link("godwit")
    here.put("key")
    here.drain()
    here.back_up(tmp_path / "backup")
    here.erase(f"s3://{here.bucket}/key")
    here.drain()
    here.server.stop()
    for folder in f"{here.server.data}/meta", *glob.glob(f"{here.server.data}/drives/*/catalogue"):
        shutil.rmtree(folder)
    restore(here.server, tmp_path / "backup")
    assert here.check("--force") == {"ended": 1} and there.rows() == []


def test_a_deletion_on_its_way_is_not_undone(sides):
    here, there = sides
    here.link("godwit", "--both")
    versions = [here.put("ours"), there.put("theirs")]
    for side in here, there, here:
        side.drain()
    there.cli("job", "pause", "links")
    for version in versions:
        there.s3.delete_object(**version)
    here.server.raw().request("POST", path="/-/links/check",
                              query={"bucket": here.bucket, "force": "true"})
    eventually(lambda: here.state()["check"]["state"] != "comparing")
    assert here.state()["owed"] == 0 and there.rows() == []
    there.cli("job", "resume", "links")
    there.drain()
    here.drain()
    assert here.rows() == there.rows() == []


def test_an_unreachable_remote_raises_alarms(sides):
    here, there = sides
    here.link("godwit")
    there.lines["godwit"].down = True
    here.put("key")
    try:
        assert here.cli("link", "check", here.bucket, check=False).returncode != 0
        eventually(lambda: {"link-failing", "link-unchecked"} <= alarms(here.server))
        status = here.cli("status", check=False)
        assert status.returncode == 1 and here.bucket.encode() in status.stdout
        assert here.server.metrics()['godwit_alarm{kind="link-failing"}'] == 1
        assert b" stuck " in here.cli("link", "ls").stdout
    finally:
        there.lines["godwit"].down = False
    here.drain()
    eventually(lambda: not {"link-failing", "link-unchecked"} & alarms(here.server))


def test_a_check_tries_failed_changes_at_once(sides):
    """Without that, the retry would come in a second or more, and after the check's end."""
    here, there = sides
    here.link("godwit")
    there.cli("limit", "set", f"s3://{there.bucket}", "--bytes", "1")
    here.put("key", b"too much")
    eventually(lambda: here.state()["failed"] == 1, timeout=120)
    for _ in range(2):
        result = here.cli("link", "check", here.bucket, check=False)
        assert result.returncode != 0 and b"QuotaExceeded" in result.stderr
    there.cli("limit", "rm", f"s3://{there.bucket}")
    assert here.check() == {} and there.rows() == here.rows()
    assert here.state()["check"]["pending"] == 0


def test_a_check_does_not_vouch_for_disabled_rules(sides):
    here, _ = sides

    def set_rules(*statuses):
        here.s3.put_bucket_replication(Bucket=here.bucket, ReplicationConfiguration={
            "Role": "", "Rules": [
                {"Status": status, "Prefix": prefix,
                 "Destination": {"Bucket": f"arn:aws:s3:godwit::{here.bucket}"}}
                for prefix, status in zip("ab", statuses)]})
        here.drain()

    set_rules("Enabled", "Enabled")
    here.put("a")
    here.put("b")
    here.drain()
    assert here.check() == {}
    set_rules("Disabled", "Disabled")
    result = here.cli("link", "check", here.bucket, check=False)
    assert result.returncode != 0 and b"all rules of the link are disabled" in result.stderr
    assert here.state()["disabled"] and b"all rules are disabled" in here.cli("link", "ls").stdout
    set_rules("Enabled", "Disabled")
    assert here.check() == {"uncompared": 1}
    assert b" partial " in here.cli("link", "ls").stdout


def test_a_two_way_link_stays_so_when_its_limits_change(sides):
    here, there = sides
    here.link("godwit", "--both")
    for flags in ("--hours", distant_hours()), ("--rate", "1MiB", "--hours", ""):
        here.cli("link", "add", here.bucket, "godwit", *flags)
        assert here.state()["both"] and there.state()["both"]
    assert here.state()["rate"] == 1 << 20
    there.s3.delete_object(**there.put("deleted"))
    there.put("key")
    there.drain()
    assert here.rows() == there.rows()


def test_the_data_folder_stands_for_keys(sides):
    here, there = sides
    here.put("key")
    for words in ("add", here.bucket, "godwit"), ("check", here.bucket), ("rm", here.bucket):
        result = run_godwit("link", *words, "--data", here.server.data)
        assert result.returncode == 0, result
        if words[0] == "add":
            here.drain()
    assert there.rows() == here.rows()
    result = run_godwit("link", "check", here.bucket, "--data", here.server.data)
    assert result.returncode != 0


def test_a_plain_store_that_keeps_unusual_keys_gets_them(sides):
    here, there = sides
    here.link("plain")
    for key in "/lead", "a//b", "a/../b", "./x", "b\\c", "folder/":
        here.put(key)
    here.drain()
    assert [row[0] for row in there.rows()] == [row[0] for row in here.rows()]
    assert here.check() == {}


def test_a_restored_site_gets_a_bypass_and_a_write_that_followed_its_erasure(make_server, tmp_path):
    """The other site's clock is behind, so its write seems older than the erasure."""
    def retain(key, days):
        until = datetime.datetime.now(datetime.timezone.utc) + datetime.timedelta(days=days)
        b.s3.put_object_retention(
            **at, Key=key, BypassGovernanceRetention=True,
            Retention={"Mode": "GOVERNANCE", "RetainUntilDate": until} if days else {})

    def dates(site):
        return [site.s3.head_object(**at, Key=key).get("ObjectLockRetainUntilDate") for key in days]

    clock, at, days = WallClock(str(tmp_path)), {"Bucket": "shared"}, {"shortened": 2, "lifted": 0}
    clock.set(-600)
    a, b = Site(make_server()), Site(make_server(env=clock.env()))
    a.s3.create_bucket(**at, ObjectLockEnabledForBucket=True)
    b.join(a)
    settle(a, b)
    for key in "erased", *days:
        b.s3.put_object(**at, Key=key, Body=b"x")
    for key in days:
        retain(key, 10)
    settle(a, b)
    a.cli("erase", "s3://shared/erased", "--wait")
    settle(a, b)
    a.cli("catalogue", "backup", "--output", str(tmp_path / "backup"))
    b.s3.put_object(**at, Key="erased", Body=b"new")
    for key in days:
        retain(key, days[key])
    before = settle(a, b)
    restore(a.server, tmp_path / "backup")
    a.cli("link", "check", "shared")
    assert dates(a) == dates(b)
    assert settle(a, b) == before


def test_a_restored_site_of_three_gets_back_what_it_has_lost(make_server, tmp_path):
    a, b, c = sites = [Site(make_server()) for _ in range(3)]
    a.s3.create_bucket(Bucket="shared")
    b.join(a)
    c.join(a)
    settle(*sites)
    a.cli("catalogue", "backup", "--output", str(tmp_path / "backup"))
    for number, site in enumerate(sites):
        site.s3.put_object(Bucket="shared", Key=str(number), Body=b"x")
    before = settle(*sites)
    restore(a.server, tmp_path / "backup")
    a.cli("link", "check", "shared")
    assert settle(*sites) == before
