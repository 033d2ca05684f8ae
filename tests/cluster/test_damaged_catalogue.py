"""Goal: a member replaces its damaged copy of the catalogue by itself, forgets
nothing meanwhile, and keeps nothing of the damaged copy (P5, P8).

Method: three real servers with two partitions. Their databases are damaged while
they are stopped or running. No scrubber runs, so that each test decides what
meets the damage first.
"""
import glob
import json
import os

import pytest

from rig.cluster import cluster as cluster_module
from rig.cluster.cluster import Cluster, persist
from rig.storage.damage import PAGE, alarms, databases, flip, flip_in, fold
from rig.server import run_godwit
from rig.storage.traces import files_with
from rig.util import blob, eventually

pytestmark = pytest.mark.skipif(
    cluster_module.why_not() is not None,
    reason=str(cluster_module.why_not()))

BODIES = {f"k{i}": blob(3000, i) for i in range(16)}
REPLACED = "the damaged database was replaced"


def stop(member):
    """Afterwards no WAL hides a page of its database files."""
    member.stop()
    fold(member.data, "--drives", "1")


def stop_all(c):
    """Afterwards the database files have everything, and no cache has it."""
    for member in c.members:
        persist(lambda: member.raw().request("GET", "bkt"))
    for member in c.members:
        stop(member)


def pause_mender(member):
    """It reads every object's row, so it could be the first to meet damage."""
    assert member.cli("job", "pause", "mender").returncode == 0


@pytest.fixture(scope="module")
def c():
    with Cluster(3, flags=["--drives", "1", "--ec", "2+1", "--partitions", "2",
                           "--segment-bytes", "8MiB",
                           "--scrub-interval", "0"]) as three:
        for member in three.members:
            eventually(lambda: member.status()["catalogue"]["checksums"])
        persist(lambda: three.raw(0).request("PUT", "bkt"))
        for key, body in BODIES.items():
            persist(lambda: three.raw(0).put("bkt", key, body))
        stop_all(three)
        three.start_all()
        yield three


def replacements(member):
    return member.log(10000).count(REPLACED)


def expect_everything(member, but=()):
    for key, body in BODIES.items():
        if key not in but:
            assert persist(lambda: member.raw().get("bkt", key)).body == body


def key_in_first_partition(member):
    with open(databases(member.data)[0], "rb") as file:
        content = file.read()
    return next(key for key, body in BODIES.items() if body in content)


def test_the_leader_meets_damage_while_it_applies(c):
    leader = c.leader()
    key = key_in_first_partition(leader)
    pause_mender(leader)
    flip_in(leader.data, BODIES[key])
    assert leader.raw().delete("bkt", key).status >= 500
    del BODIES[key]
    eventually(lambda: replacements(leader) == 1)
    for member in c.members:
        persist(lambda: member.raw().get("bkt", key), wanted=(404,))
    persist(lambda: leader.raw().put("bkt", "after", b"the repair"))
    expect_everything(leader)


def test_a_member_that_cannot_open_its_database_still_votes(c):
    """With the third server down, there is no majority without it."""
    damaged, intact, down = c.members
    before = replacements(damaged)
    down.stop()
    stop(damaged)
    first, second = databases(damaged.data)
    flip(first, 20, 16)
    os.truncate(second, 5 * PAGE)
    damaged.start()
    eventually(lambda: replacements(damaged) >= before + 2)
    assert replacements(damaged) == before + 2
    persist(lambda: intact.raw().put("bkt", "two", b"of three"))
    expect_everything(damaged)
    down.start()


def test_an_erasure_leaves_nothing_in_a_damaged_copy(c):
    member = c.members[1]
    key, body = BODIES.popitem()
    stop(member)
    flip_in(member.data, body)
    member.start()
    assert c.members[0].cli("erase", f"s3://bkt/{key}").returncode == 0
    eventually(lambda: json.loads(c.members[0].cli(
        "erase", "show", "1", "--json").stdout)["erasures"][0]["clean"], 60)
    for one in c.members:
        assert files_with(one.data, [body[200:232]]) == set()
    assert glob.glob(f"{member.data}/meta/**/*-damaged*", recursive=True) == []


def test_if_all_copies_are_damaged_all_are_kept(c):
    stop_all(c)
    key = key_in_first_partition(c.members[0])
    files = []
    for member in c.members:
        path, _ = flip_in(member.data, BODIES[key])
        files.append((path, os.stat(path).st_ino))
    c.start_all()
    assert c.raw(0).get("bkt", key).status == 500
    for member in c.members:
        eventually(lambda: member.log(10000).count(
            'msg="alarm raised" alarm=catalogue-all-damaged'))
    assert "catalogue-all-damaged" in alarms(c.members[0].status())
    for member, (path, inode) in zip(c.members, files):
        assert member.raw().get("bkt", key).status == 500
        expect_everything(member, but=[key])
        assert os.stat(path).st_ino == inode
        assert member.raw().put("bkt", key, b"refused").status == 500

    lucky = c.members[2]  # its disk reads the page rightly again
    lucky.stop()
    flip_in(lucky.data, BODIES[key])
    lucky.start()
    c.settle()
    for member in c.members:
        expect_everything(member)
    for member in c.members:
        member.stop()
    for member in c.members:
        found = run_godwit("verify", "--data", member.data, "--drives", "1")
        assert found.returncode == 0, (found.stdout, found.stderr)
