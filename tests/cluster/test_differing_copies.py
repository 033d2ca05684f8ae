"""Goal: the scrubber finds a copy of the catalogue that has lost a write. It replaces that copy
only by a majority's that is sound, and it raises no false alarm (P5).

Method: three real servers with two partitions. A page of a stopped server is put back to an
earlier content. The scrubber also runs at each start.
"""
import contextlib

import pytest

from rig.cluster.cluster import Cluster, persist
from rig.jobs import run_job
from rig.releases.release import V0_7
from rig.server import GODWIT, run_godwit
from rig.storage.damage import alarms, databases, fold
from rig.storage.lost_write import OldPage
from rig.util import blob, eventually

FLAGS = ["--drives", "1", "--ec", "2+1", "--partitions", "2", "--segment-bytes", "8MiB"]
ALARM = "catalogue-copies-differ"
REPLACED = "the database was replaced by that of the majority"
BODY = blob(300_000)


@contextlib.contextmanager
def with_bucket(c):
    with c:
        for member in c.members:
            eventually(lambda: member.status()["catalogue"]["checksums"])
        persist(lambda: c.raw(0).request("PUT", "bkt"))
        yield c


@pytest.fixture(scope="module")
def c():
    with with_bucket(Cluster(3, flags=FLAGS)) as three:
        yield three


def stop(*members):
    for member in members:
        persist(lambda: member.raw().request("GET", "bkt"))
    for member in members:
        member.stop()
        fold(member.data, "--drives", "1")


def lose_writes(c, members, tree, prefix, partition=1):
    """Leaves the @members stopped. Returns the keys that were written."""
    stop(*members)
    pages = [OldPage(databases(member.data)[partition], tree) for member in members]
    c.start_all()
    keys = [f"{prefix}{i}" for i in range(6)]
    for key in keys:
        persist(lambda: c.raw(0).put("bkt", key, BODY))
        persist(lambda: c.raw(0).request("POST", "bkt", key, query={"uploads": ""}))
    stop(*members)
    for page in pages:
        page.put_back()
    return keys


def count(member, text):
    return member.log(100000).count(text)


def alarm_of(member):
    return alarms(member.status()).get(ALARM, "")


def expect_calm_and_sound(c, member, keys):
    c.settle()
    for key in keys:
        assert persist(lambda: member.raw().get("bkt", key)).body == BODY
    stop(member)
    verified = run_godwit("verify", "--data", member.data, "--drives", "1")
    assert "catalogue:" not in verified.stdout, verified.stdout
    c.start_all()


def test_without_a_majority_orphans_pause_and_nothing_is_replaced(c):
    sound, away, victim = c.members
    before = count(victim, REPLACED)
    keys = lose_writes(c, [victim], "version", "disputed")
    away.stop()
    victim.start()
    eventually(lambda: "No majority" in alarm_of(sound))
    refused = sound.cli("job", "run", "orphans")
    assert refused.returncode != 0 and "may not run now" in refused.stderr
    assert count(victim, REPLACED) == before

    away.start()
    eventually(lambda: count(victim, REPLACED) == before + 1)
    expect_calm_and_sound(c, victim, keys)
    run_job(sound, "orphans")


def test_a_member_whose_rows_contradict_an_entry_takes_another_copy(c):
    victim = c.members[2]
    keys = lose_writes(c, [victim], "run", "applied")
    for key in keys[1:]:
        persist(lambda: c.raw(0).delete("bkt", key))
    victim.more = ["--scrub-interval", "0"]
    victim.start()
    victim.more = []
    eventually(lambda: count(victim, "the damaged database was replaced") == 1)
    expect_calm_and_sound(c, victim, keys[:1])


def test_an_index_that_the_majority_contradicts_is_found_under_load(c):
    """Nearly all trees come before this one, and the load changes several of them.
    This test comes last, because the tables then no longer fit into one page."""
    *sound, victim = c.members
    before = count(victim, REPLACED)
    keys = lose_writes(c, [victim], "upload_by_age", "index")
    load = c.load(members=sound, clients=4, sizes=(100, 20_000)).start()
    load.wait_acked(20)
    victim.start()
    eventually(lambda: count(victim, REPLACED) == before + 1)
    load.stop()
    assert "upload_by_age" in victim.log(100000).rpartition("different rows in")[2]
    expect_calm_and_sound(c, victim, keys)
    assert [count(member, REPLACED) for member in sound] == [0, 0]


def test_a_majority_that_fails_the_checks_of_verify_replaces_nothing():
    with with_bucket(Cluster(3, flags=FLAGS)) as c:
        sound = c.members[0]
        keys = lose_writes(c, c.members[1:], "version", "outvoted")
        c.start_all()
        run_job(sound, "scrubber")
        eventually(lambda: "fails the checks of godwit verify" in alarm_of(c.members[1]))
        assert "may not run now" in c.members[1].cli("job", "run", "orphans").stderr
        assert [count(member, "was replaced by") for member in c.members] == [0, 0, 0]
        assert list(sound.raw().list_keys("bkt")) == keys


@pytest.mark.skipif(V0_7.why_not() is not None, reason=str(V0_7.why_not()))
def test_copies_are_compared_only_once_the_last_server_of_0_7_is_upgraded():
    c = Cluster(3, flags=FLAGS, start=False)
    old, _, victim = c.members
    old.program = V0_7.program()
    c.start()
    with with_bucket(c):
        keys = lose_writes(c, [victim], "version", "mixed")
        c.start_all()
        run_job(victim, "scrubber")
        assert [count(member, ALARM) for member in c.members] == [0, 0, 0]

        old.stop()
        old.program = GODWIT
        old.start()
        eventually(lambda: count(victim, REPLACED) == 1)
        run_job(victim, "scrubber")
        expect_calm_and_sound(c, victim, keys)
        assert [count(member, REPLACED) for member in c.members] == [0, 0, 1]
