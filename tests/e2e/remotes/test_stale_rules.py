"""Goal: no site deletes by rules that may be stale, or passes old rules off as new ones.

Method: two stores, each behind a line that can go down. Lifecycle rounds run on request. The tests build on each other.
"""
import contextlib

import pytest

from rig import server
from rig.access.revoking import add_user, keys_of
from rig.access.users import code
from rig.jobs import run_job
from rig.releases.release import LAST
from rig.remotes.site_group import Site, wait_until_synced
from rig.storage.mistakes import alarms
from rig.util import eventually

HOLD = {"name": "court", "prefix": "court/", "retention": {"hold": True}}


@contextlib.contextmanager
def new_site():
    with contextlib.closing(server.Server()) as store:
        site = Site(store)
        with contextlib.closing(site.line):
            yield site


@pytest.fixture(scope="module")
def sites():
    with new_site() as a, new_site() as b:
        for bucket in "archive", "plain":
            a.s3.create_bucket(Bucket=bucket)
        a.s3.create_bucket(Bucket="locked", ObjectLockEnabledForBucket=True)
        b.join(a)
        wait_until_synced(a, b)
        yield a, b


def maximum(age, at_end="delete"):
    return {"name": "end", "retention": {"maximum": age, "at_end": at_end}}


def set_rules(site, bucket, *rules):
    site.admin("POST", "policy", body={"version": 1, "bucket": bucket, "rules": rules})


def rules_of(site, bucket):
    return (site.admin("GET", "policy", {"bucket": bucket})["policy"] or {}).get("rules")


def keys(site, bucket):
    return [row["Key"] for row in site.s3.list_object_versions(Bucket=bucket).get("Versions", [])]


def await_due(site, bucket, key):
    def is_due():
        run_job(site.server, "timekeeper")
        return site.admin("GET", "policy", {"bucket": bucket, "key": key})["listed"][0]["due"]

    eventually(is_due, timeout=60, every=0.3)


def expire(site):
    run_job(site.server, "lifecycle", "eraser")


@contextlib.contextmanager
def paused(job, *sites):
    for site in sites:
        site.cli("job", "pause", job)
    yield
    for site in sites:
        site.cli("job", "resume", job)


def check_that_expiry_waits_for_a_hold(a, b, at_end):
    with paused("lifecycle", a, b):
        for key in "held", "free":
            a.s3.put_object(Bucket="locked", Key=key, Body=b"x")
        set_rules(a, "locked", maximum("1s", at_end))
        wait_until_synced(a, b)
        await_due(b, "locked", "free")
        a.line.down = b.line.down = True
        a.s3.put_object_legal_hold(Bucket="locked", Key="held", LegalHold={"Status": "ON"})
    for a.line.down in True, False:  # The other site is silent, and then has a backlog.
        expire(b)
        assert keys(b, "locked") == ["free", "held"] and "expiry-waits" in alarms(b.server)
    b.line.down = False
    wait_until_synced(a, b)
    eventually(lambda: keys(b, "locked") == ["held"] and "expiry-waits" not in alarms(b.server), timeout=60)


def test_expiry_waits_for_the_locks_of_the_other_site(sites):
    check_that_expiry_waits_for_a_hold(*sites, "erase")


def test_expiry_waits_for_newer_rules(sites):
    a, b = sites
    set_rules(a, "archive", maximum("1s"))
    wait_until_synced(a, b)
    with paused("sites", b):
        with paused("lifecycle", a, b):
            b.s3.put_object(Bucket="archive", Key="new", Body=b"x")
            await_due(b, "archive", "new")
            set_rules(a, "archive", maximum("1y"))
        expire(b)
    wait_until_synced(a, b)
    assert "new" in keys(b, "archive") and rules_of(b, "archive") == [maximum("1y")]


def test_the_later_change_wins_although_the_earlier_is_noticed_last(sites):
    a, b = sites
    with paused("sites", a):
        for site, name in (a, "2y"), (b, "3y"):
            set_rules(site, "plain", maximum(name))
            site.s3.put_bucket_tagging(Bucket="plain", Tagging={"TagSet": [{"Key": "age", "Value": name}]})
        run_job(b.server, "sites")
    wait_until_synced(a, b)
    for site in sites:
        assert rules_of(site, "plain") == [maximum("3y")]
        assert site.s3.get_bucket_tagging(Bucket="plain")["TagSet"][0]["Value"] == "3y"


def test_a_restore_spreads_no_old_rules(sites, tmp_path):
    """The restore adds the later hold to the backup's rules, which gives rules that nobody has made."""
    a, b = sites
    a.cli("policy", "rm", "archive")
    wait_until_synced(a, b)
    b.cli("catalogue", "backup", "--output", str(tmp_path / "backup"))
    for bucket in "plain", "archive":
        set_rules(a, bucket, maximum("9y"), HOLD)
    wait_until_synced(a, b)
    b.server.stop()
    assert server.run_godwit("catalogue", "restore", "--data", b.server.data, "--from", str(tmp_path / "backup"), "--force").returncode == 0
    b.server.start()
    b.cli("catalogue", "resume", "--yes")
    wait_until_synced(a, b)
    assert [rules_of(site, bucket) for site in sites for bucket in ("plain", "archive")] == [[maximum("9y"), HOLD]] * 4


def test_a_rule_erases_also_at_the_site_that_comes_second(sites):
    a, b = sites
    a.s3.create_bucket(Bucket="brief")
    with paused("lifecycle", b):
        with paused("lifecycle", a):
            a.s3.put_object(Bucket="brief", Key="face", Body=b"x")
            set_rules(a, "brief", maximum("1s", "erase"))
            wait_until_synced(a, b)
            await_due(a, "brief", "face")
        expire(a)
        eventually(lambda: [row for row in b.admin("GET", "erasures")["erasures"] if row["bucket"] == "brief"], timeout=60)
    assert keys(b, "brief") == []


def test_a_site_that_leaves_names_its_waiting_erasures_and_keeps_no_lock_of_the_others_rule(sites):
    def hold():
        return b.s3.head_object(Bucket="locked", Key="court/parted").get("ObjectLockLegalHoldStatus")

    a, b = sites
    set_rules(a, "locked", HOLD)
    a.s3.put_object(Bucket="locked", Key="court/parted", Body=b"x")
    wait_until_synced(a, b)
    number = a.admin("POST", "erasures", {"bucket": "locked", "key": "held"})["id"]
    said = a.cli("site", "leave", "--force", text=True).stderr
    assert f"erasure {number} of bucket locked is unfinished" in said
    a.cli("policy", "rm", "locked")
    assert hold() == "ON"
    b.cli("policy", "rm", "locked")
    assert hold() != "ON"


@pytest.mark.skipif(bool(LAST.why_not()), reason=LAST.why_not() or "")
def test_expiry_waits_for_a_site_of_the_last_release(monkeypatch):
    monkeypatch.setattr(server, "GODWIT", LAST.program())
    with new_site() as old:
        monkeypatch.undo()
        with new_site() as new:
            old.s3.create_bucket(Bucket="locked", ObjectLockEnabledForBucket=True)
            new.join(old)
            wait_until_synced(old, new)
            check_that_expiry_waits_for_a_hold(old, new, "delete")


@pytest.mark.skipif(bool(LAST.why_not()), reason=LAST.why_not() or "")
def test_an_upgrade_shares_what_restricts_and_deletes_nothing(monkeypatch):
    """One site is upgraded, and the other stays with the last release."""
    staff = {"name": "staff", "privacy": {"sealing": "cluster", "may_open": ["root"]}}
    monkeypatch.setattr(server, "GODWIT", LAST.program())
    with new_site() as old, new_site() as new:
        for bucket in "differs", "alike":
            old.s3.create_bucket(Bucket=bucket)
        add_user(old.server, "/eve")
        new.join(old)
        wait_until_synced(old, new)
        for site in old, new:
            set_rules(site, "alike", maximum("1y"))
        set_rules(old, "differs", staff)
        old.s3.put_object(Bucket="differs", Key="record", Body=b"x")
        wait_until_synced(old, new)
        with paused("lifecycle", new):
            set_rules(new, "differs", maximum("1s", "erase"))
            await_due(new, "differs", "record")
            monkeypatch.undo()
            new.server.restart()
            wait_until_synced(old, new)
        for site in old, new:
            expire(site)
            assert keys(site, "differs") == ["record"] and rules_of(site, "alike") == [maximum("1y")]
            assert code(site.server.client(*keys_of("eve")).get_object, Bucket="differs", Key="record") == "AccessDenied"
        eventually(lambda: "site-rules-differ" in alarms(new.server))
        set_rules(old, "differs", staff)
        wait_until_synced(old, new)
        assert rules_of(new, "differs") == [staff]
        eventually(lambda: "site-rules-differ" not in alarms(new.server))
