"""A server that was wiped or rolled back does not vote until it has caught up,
a server that knows better than its leader keeps its copy, and a clone is
refused.

Method: three real servers with two partitions, whose folders are set aside or
replaced by older copies while they are stopped.
"""
import os
import shutil
import subprocess

import pytest

from rig import server as server_module
from rig.cluster.cluster import Cluster, Member, persist
from rig.storage.advised import diagnose
from rig.util import eventually

WAIT = 90


@pytest.fixture(scope="module")
def shared_three():
    with Cluster(3, flags=["--drives", "2", "--partitions", "2"]) as c:
        assert c.raw(0).request("PUT", "bkt").status == 200
        yield c


def put_some(member, prefix):
    """Enough keys for each partition to get some."""
    names = [f"{prefix}{i}" for i in range(8)]
    for name in names:
        persist(lambda: member.raw().put("bkt", name, name.encode()))
    return names


def assert_has(member, names):
    for name in names:
        got = persist(lambda: member.raw().get("bkt", name), (200, 404))
        assert (got.status, got.body) == (200, name.encode()), member


def rejoin(member):
    done = server_module.run_godwit("catalogue", "rejoin", "--data",
                                    member.data, "--yes")
    assert done.returncode == 0, done.stderr


def copy_folder(source, target):
    shutil.rmtree(target, ignore_errors=True)
    subprocess.run(["cp", "-a", "--sparse=always", source, target], check=True)


def take_copy(member):
    """Like a snapshot of its machine."""
    member.freeze()
    copy_folder(member.data, member.data + ".copy")
    member.go_on()


def roll_back(member):
    copy_folder(member.data + ".copy", member.data)


def times_caught_up(member):
    return member.log(100_000).count("this server has caught up")


def await_voting(member):
    """Also a server that has just joined must catch up. Returns how often it has done so."""
    eventually(lambda: member.log(100_000).count("this server does not vote")
               == times_caught_up(member), WAIT)
    return times_caught_up(member)


def alarms(member):
    return [alarm["name"] for alarm in member.status()["alarms"]]


def followers(c):
    leader = c.leader()
    return [m for m in c.members if m is not leader]


def test_a_follower_rejoins_and_votes_again(healthy):
    emptied, other = followers(healthy)
    names = put_some(other, "rejoin")
    before = await_voting(emptied)
    emptied.stop()
    rejoin(emptied)
    emptied.start()
    eventually(lambda: times_caught_up(emptied) >= before + 2, WAIT)
    other.kill9()
    assert_has(emptied, names + put_some(emptied, "rejoined"))


def test_an_emptied_voter_elects_no_outdated_leader(healthy):
    remembers, emptied, outdated = healthy.members
    outdated.stop()
    names = put_some(remembers, "missed")
    healthy.kill_all()
    rejoin(emptied)
    emptied.spawn()
    outdated.spawn()
    eventually(lambda: outdated.health("live") == 200, WAIT)
    eventually(lambda: "catalogue-needs-voter" in alarms(outdated), WAIT)
    said = outdated.cli("status")
    assert said.returncode == 1 and "godwit diagnose" in said.stdout
    assert outdated.health("ready") != 200
    healthy.start_all()
    assert_has(outdated, names)


def test_a_new_server_that_waits_for_its_first_copy_needs_no_voter():
    with Cluster(1) as c:
        first, new = c.members[0], c.add("z2")
        new.more = ["--advertise", f"{new.host.address}:{new.host.port(9101)}"]  # so the leader cannot reach it
        new.spawn(first.peer_address, first.token())
        eventually(lambda: new.health("live") == 200, WAIT)
        assert eventually(lambda: [name for name in alarms(new) if name.startswith("catalogue-")],
                          WAIT) == ["catalogue-catching-up"]
        eventually(lambda: new.status()["catalogue"]["leaderless_ms"] > 4000, WAIT)
        assert "catalogue-needs-voter" not in alarms(new)
        assert [record["starting"] for record in new.status()["records"]] == [True]


def test_the_layout_promises_nothing_while_a_server_has_not_answered(healthy):
    first, second, _ = healthy.members
    healthy.kill_all()
    first.spawn()
    second.start()
    first.wait_ready()

    def the_start_is_over():
        now = second.status()
        assert now["survives"]["drives"] == 0
        assert "survives the loss" not in now["cluster"]["layout"]["survives"]
        return not now["cluster"]["starting"]

    eventually(the_start_is_over, WAIT)


def test_the_leader_tells_a_machine_that_it_was_rolled_back(healthy):
    for member in healthy.members:
        take_copy(member)
    put_some(healthy.leader(), "before")
    rolled_back, other = followers(healthy)
    other.kill9()  # so that nothing is committed without the first
    names = put_some(rolled_back, "rolled")
    rolled_back.kill9()
    roll_back(rolled_back)
    rolled_back.spawn()
    eventually(lambda: rolled_back.health("live") == 200, WAIT)
    eventually(lambda: "catalogue-needs-voter" in alarms(rolled_back), WAIT)
    healthy.start_all()
    assert_has(rolled_back, names)


def test_a_clone_is_refused_and_stays_refused(healthy):
    first, _, original = healthy.members
    take_copy(original)
    healthy.settle()
    clone = Member(healthy, 4, original.zone)
    clone.may_end = True
    copy_folder(original.data + ".copy", clone.data)
    assert clone.spawn().ended() == 1
    assert "this folder is a clone" in clone.log()
    eventually(lambda: "server-cloned" in alarms(first), WAIT)
    names = put_some(original, "original")
    for member in healthy.members:  # the clone lacks them, so the two others must have them
        assert_has(member, names)
    healthy.kill_all()
    assert clone.spawn().ended() == 1
    # The operator may choose the copy instead.
    os.remove(os.path.join(clone.data, "identity", "clone"))
    healthy.members[2], clone.number = clone, original.number
    healthy.start_all()
    assert_has(clone, names)


def test_a_server_that_knows_better_than_its_leader_keeps_its_copy(healthy):
    witness, second, third = healthy.members
    for member in (second, third):
        take_copy(member)
    names = put_some(witness, "lost")
    assert_has(witness, names)
    healthy.kill_all()
    for member in (second, third):
        roll_back(member)
        member.spawn()
    second.wait_ready()
    put_some(second, "other")
    witness.may_end = True
    witness.spawn()
    assert witness.ended() == 70
    assert "the catalogue has diverged" in witness.log()
    assert diagnose(*witness.command()[2:])["state"] == "diverged"
    healthy.kill_all()
    done = server_module.run_godwit("catalogue", "recover", "--data",
                                    witness.data, "--yes")
    assert done.returncode == 0, done.stderr
    for member in (second, third):
        rejoin(member)
    healthy.start_all()
    assert_has(third, names)
    eventually(lambda: witness.cli("catalogue", "resume", "--yes").returncode == 0, WAIT)
