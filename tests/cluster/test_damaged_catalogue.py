"""Goal: a member replaces its damaged copy of the catalogue by itself, forgets
nothing meanwhile, and keeps nothing of the damaged copy (P5, P8).

Method: three real servers with two partitions. Their databases are damaged while
they are stopped or running. No scrubber runs, so that each test decides what
meets the damage first.
"""
import contextlib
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
STALLED = "this server's copy of the catalogue is damaged"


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


@contextlib.contextmanager
def no_replacement(c):
    """Meanwhile no member can fetch a copy of the first partition, because a folder is in
    the way. Otherwise a job that reads the damaged page could have it replaced too early,
    and some of those jobs cannot be paused."""
    obstacles = [f"{member.data}/meta/copy.in" for member in c.members]
    for path in obstacles:
        os.mkdir(path)
    try:
        yield
    finally:
        for path in obstacles:
            os.rmdir(path)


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


def leader_and_term(members):
    """Of the first partition, if one of @members says that it leads."""
    for member in members:
        said = member.status()["catalogue"]
        if said["leader"] == member.number:
            return member, said["term"]
    return None


def failed_in_apply(member, reply):
    """Only the log tells why a request failed."""
    request = f"req={reply.headers['x-amz-request-id']}"
    return reply.status >= 500 and STALLED in eventually(
        lambda: next((line for line in member.log(10000).splitlines() if request in line), None),
        what="the request's line in the log")


def test_the_leader_meets_damage_while_it_applies(c):
    key = key_in_first_partition(c.members[0])
    body = BODIES.pop(key)
    with no_replacement(c):
        leader, term = eventually(lambda: leader_and_term(c.members))
        others = [member for member in c.members if member is not leader]
        flip_in(leader.data, body)
        reply = leader.raw().delete("bkt", key)
        if not failed_in_apply(leader, reply):
            # Nothing can rule out an election just then. The command was forwarded or lost.
            assert leader.status()["catalogue"]["term"] > term, reply
            persist(lambda: others[0].raw().delete("bkt", key))
        eventually(lambda: leader_and_term(others), what="another leader")
        for member in others:
            persist(lambda: member.raw().get("bkt", key), wanted=(404,))
        assert leader.raw().get("bkt", key).status >= 500
        assert replacements(leader) == 0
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
