"""Goal: the scrubber finds a copy of the catalogue that has lost a write. It replaces that copy
only by a majority's that is sound, and it raises no false alarm (P5).

Method: three real servers with two partitions. A page of a stopped server is put back to an
earlier content. The scrubber also runs at each start.
"""
import contextlib
import io
import pathlib
import re
import tarfile

import pytest

from rig.cluster.cluster import Cluster, persist
from rig.jobs import run_job
from rig.server import run_godwit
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
    persist(lambda: c.raw(0).request("PUT", prefix))  # This is audited.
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


@pytest.mark.parametrize("tree, partition", (("run", 1), ("audit_state", 0)))
def test_a_member_whose_rows_contradict_an_entry_takes_another_copy(c, tree, partition):
    """A run that is released has no row, or an audit entry's number is taken already."""
    victim, repaired = c.members[2], "the damaged database was replaced"
    before = count(victim, repaired)
    keys = lose_writes(c, [victim], tree, tree.replace("_", "-"), partition)
    for key in keys[1:]:
        persist(lambda: c.raw(0).delete("bkt", key))
    persist(lambda: c.raw(0).request("PUT", f"after-{partition}"))
    victim.more = ["--scrub-interval", "0"]
    victim.start()
    victim.more = []
    eventually(lambda: count(victim, repaired) == before + 1)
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


def test_a_fetched_copy_outvotes_nobody_until_it_is_confirmed():
    with with_bucket(Cluster(3, flags=[*FLAGS, "--partitions", "1"])) as c:
        _, fetched, victim = c.members
        meta = pathlib.Path(databases(fetched.data)[0]).parent
        stop(fetched)
        (meta / "copied").write_bytes((1).to_bytes(8, "little"))
        fetched.more = ["--scrub-interval", "0"]
        fetched.start()
        lose_writes(c, [victim], "version", "first", partition=0)
        victim.start()
        eventually(lambda: "No majority" in alarm_of(victim))
        assert count(victim, REPLACED) == 0

        victim.stop()
        assert run_godwit("catalogue", "rejoin", "--data", victim.data, "--yes").returncode == 0
        victim.start()
        eventually(lambda: run_job(fetched, "scrubber") or (meta / "confirmed").exists())
        lose_writes(c, [victim], "upload", "second", partition=0)
        victim.start()
        eventually(lambda: count(victim, REPLACED) == 1)


@pytest.mark.slow
def test_two_wrong_copies_of_five_are_replaced_one_after_the_other():
    with with_bucket(Cluster(5, flags=FLAGS)) as c:
        victims = c.members[3:]
        keys = lose_writes(c, victims, "version", "five")
        c.start_all()
        eventually(lambda: all(count(victim, REPLACED) == 1 for victim in victims), timeout=120)
        periods = []
        for victim in victims:
            log = victim.log(100000).rpartition("msg=serving")[2]
            periods.append([re.search(rf"time=(\S+) .*{text}", log)[1] for text in ("taking a copy", REPLACED)])
        first, second = sorted(periods)
        assert first[1] <= second[0]
        expect_calm_and_sound(c, victims[0], keys)


@pytest.mark.slow
def test_the_alarm_names_a_remedy_that_works_if_the_only_voter_is_wrong():
    """After a rejoin alone, the cluster would have no voter with a catalogue."""
    with with_bucket(Cluster(2, flags=[*FLAGS, "--ec", "1+1", "--segment-bytes", "16MiB"])) as c:
        voter, sound = c.members
        keys = lose_writes(c, [voter], "version", "two")
        c.start_all()
        eventually(lambda: "No majority" in alarm_of(sound) and count(voter, f"alarm={ALARM} "))
        stop(voter, sound)
        assert ["catalogue:" in run_godwit("verify", "--data", member.data, "--drives", "1").stdout
                for member in c.members] == [True, False]
        for verb, member in ("recover", sound), ("rejoin", voter):
            done = run_godwit("catalogue", verb, "--data", member.data, "--yes")
            assert done.returncode == 0, done.stderr
            member.start()
        for member in c.members:
            run_job(member, "scrubber")
            assert list(member.raw().list_keys("bkt")) == keys and not alarm_of(member)
        assert "godwit catalogue recover" in re.search(rf"alarm={ALARM} .*todo=(.*)", voter.log(100000))[1]


@pytest.mark.slow
def test_a_start_resumes_a_long_comparison():
    """A dispute holds the pass up behind the table with the objects' bytes."""
    archive = io.BytesIO()
    with tarfile.open(fileobj=archive, mode="w") as tar:
        for i in range(1600):
            info = tarfile.TarInfo(f"small{i}")
            info.size = 3000
            tar.addfile(info, io.BytesIO(blob(info.size, i)))
    with with_bucket(Cluster(3, flags=[*FLAGS, "--partitions", "1"])) as c:
        sound, away, victim = c.members
        persist(lambda: sound.raw().put("bkt", "all.tar", archive.getvalue(),
                                        {"x-amz-meta-snowball-auto-extract": "true"}))
        lose_writes(c, [victim], "upload", "long", partition=0)
        away.stop()
        victim.start()
        eventually(lambda: alarm_of(victim))
        victim.stop()
        place = pathlib.Path(victim.data, "comparing")
        assert place.read_bytes()[8:] > b"body"
        c.start_all()
        eventually(lambda: not place.exists() and count(victim, REPLACED) == 1)
        eventually(lambda: b"\ngodwit_catalogue_comparisons_total 2\n" in victim.raw().request("GET", path="/-/metrics").body)
