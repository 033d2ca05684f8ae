"""What is left of a catalogue is one again: from a backup, or from one server
when the majority of the voters is lost for good. The lost ones do not come back
as what they were.

Method: real servers, killed; `godwit catalogue` on the folders of those that
are stopped; the old ones started again by their old lines.
"""
import json
import os
import re
import shutil
import time

import pytest

from rig.access.revoking import DENIED, GONE, add_user, answer, iam, keys_of
from rig.cluster import cluster as cluster_module
from rig import server as server_module
from rig.cluster.cluster import Cluster
from rig.storage.advised import diagnose, follow
from rig.storage.mistakes import assert_has, fill, undo_restore
from rig.storage.restore_report import failing, unreadable
from rig.util import eventually

ON_DISK = True  # for tests/run.py
pytestmark = pytest.mark.skipif(
    cluster_module.why_not() is not None,
    reason=str(cluster_module.why_not()))

WAIT = 60


def catalogue(*arguments, ok=True):
    result = server_module.run_godwit("catalogue", *arguments)
    assert (result.returncode == 0) == ok, result.stdout + result.stderr
    return result


def until(what, say=lambda: "", timeout=WAIT):
    end = time.monotonic() + timeout
    while not what():
        assert time.monotonic() < end, say()
        time.sleep(0.1)


def put_all(member, names, value=b"value"):
    for name in names:
        assert member.raw().put("bkt", name, value).status == 200


def has(member, name, value=b"value"):
    got = member.raw().get("bkt", name)
    return got.status == 200 and got.body == value


def wait_whole(member, name):
    """What came too late for the answer is repaired, and each server has its
    share of what was put before the layout knew the last one."""
    def spread():
        said = json.loads(member.cli("explain", f"s3://bkt/{name}",
                                     "--json").stdout)
        return all({s["state"] for s in chunk["shards"]} == {"here"}
                   and len({s["server"] for s in chunk["shards"]}) == 3
                   for chunk in said["chunks"])

    eventually(spread, what="its shards")


def resume(cluster):
    for member in cluster.members:
        assert "catalogue-restored" in member.cli("status").stdout
    assert cluster.members[0].cli("catalogue", "resume", "--yes").returncode == 0
    cluster.settle()


def voters(member):
    return sorted(s["id"] for s in member.status()["cluster"]["servers"]
                  if s["catalogue"] in ("votes", "leads", "voter"))


@pytest.fixture
def three():
    # 1+2: one server has a shard of everything.
    with Cluster(3, flags=["--ec", "1+2", "--drives", "2",
                            "--segment-bytes", "9MiB"]) as c:
        assert c.raw(0).request("PUT", "bkt").status == 200
        yield c


def test_one_survivor_goes_on_and_the_lost_do_not_come_back(three, note):
    first, second, third = three.members
    names = [f"k{i}" for i in range(20)]
    put_all(first, names)
    put_all(first, ["large"], b"x" * 300_000)
    wait_whole(first, "large")
    first.kill9()
    second.kill9()
    until(lambda: third.raw().put("bkt", "no", b"").status == 503)
    third.stop()
    began = time.monotonic()
    catalogue("recover", "--data", third.data, ok=False)
    said = catalogue("recover", "--data", third.data, "--yes").stdout
    assert "is the only voter" in said and "meta.aside-" in said
    third.start()
    note(f"{time.monotonic() - began:.1f} s from stop to ready")
    assert all(has(third, name) for name in names)
    assert has(third, "large", b"x" * 300_000)
    put_all(third, ["after"])
    # The old voters are a majority of the old members. They end.
    for old in (first, second):
        old.may_end = True
        old.spawn()
    for old in (first, second):
        assert old.ended() == 70, old.log()
        assert "godwit catalogue rejoin" in old.log()
        assert diagnose("--data", old.data)["state"] == "outdated"
    assert all(has(third, name) for name in names + ["after"])
    # Their copies put aside, they are members again.
    for old in (first, second):
        catalogue("rejoin", "--data", old.data, ok=False)
        assert "meta.aside-" in catalogue("rejoin", "--data", old.data,
                                          "--yes").stdout
        old.start()
    resume(three)
    for member in three.members:
        assert all(has(member, name) for name in names + ["after"]), member
    until(lambda: len(voters(first)) == 3,
          lambda: str(first.status()["cluster"]["servers"]))
    # And the majority of three may lead without the survivor.
    third.kill9()
    until(lambda: first.raw().put("bkt", "on", b"1").status == 200)
    assert has(second, "on", b"1")


def test_what_only_the_lost_had_is_lost_and_nothing_else(three):
    first, second, third = three.members
    put_all(first, ["before"])
    until(lambda: has(third, "before"))
    third.stop()
    put_all(first, ["missed"])
    first.kill9()
    second.kill9()
    catalogue("recover", "--data", third.data, "--yes")
    third.start()
    assert has(third, "before")
    assert third.raw().get("bkt", "missed").status == 404
    # A new line of log over the same indexes: no one mixes the two.
    put_all(third, [f"new{i}" for i in range(50)], b"2")
    first.may_end = True
    first.spawn()
    assert first.ended() == 70
    catalogue("rejoin", "--data", first.data, "--yes")
    first.start()
    three_live = [first, third]
    for member in three_live:
        assert all(has(member, f"new{i}", b"2") for i in range(50))
        assert member.raw().get("bkt", "missed").status == 404


def test_a_needless_recovery_does_not_stop_the_majority(three):
    if not three.lab.separate:
        pytest.skip(three.lab.why)
    first, second, stale = three.members
    stale.stop()
    stale.may_end = True
    put_all(first, ["missed"])
    recover = "recover", "--data", stale.data, "--yes", "--accept-loss"
    assert "the majority is not lost" in catalogue(*recover, ok=False).stderr

    # Cut off, neither the command nor the start can know.
    three.lab.isolate(stale.host)
    command = stale.host.spawn([stale.command()[0], "catalogue", *recover], stale.log_path,
                               server_module.environment())
    assert command.popen.wait(WAIT) == 0, stale.log()
    put_all(stale.start(), ["astray"])
    three.lab.heal()
    assert stale.ended() == 70 and "working majority" in stale.log(1)
    # Restarted, as by a service manager, it ends before it serves.
    os.remove(stale.log_path)
    assert stale.spawn().ended() == 70 and "serving" not in stale.log()
    assert diagnose(*stale.command()[2:])["state"] == "diverged"
    put_all(second, ["after"])

    def accept(member, _):  # its drives have seen the other history
        member.cli("catalogue", "resume", "--yes", "--data", member.data)

    assert "catalogue rejoin" in follow([stale], lambda m: m.command()[2:],
                                        lambda m, _: m.start(), hear=accept)
    three.settle()
    for member in three.members:
        assert has(member, "missed") and has(member, "after")
        assert member.raw().get("bkt", "astray").status == 404


def test_lost_voters_that_return_lose_although_they_have_a_leader(three):
    if not three.lab.separate:
        pytest.skip(three.lab.why)
    *lost, survivor = three.members
    put_all(survivor, ["before"])
    assert has(survivor, "before")
    three.kill_all()
    catalogue("recover", "--data", survivor.data, "--yes")
    put_all(survivor.start(), ["after"])
    three.lab.isolate(survivor.host)
    for member in lost:
        member.may_end = True
    three.start_all()
    three.lab.heal()
    assert [member.ended() for member in lost] == [70, 70]
    assert has(survivor, "after")


def test_a_cluster_is_restored_from_a_backup(three):
    first, second, third = three.members
    put_all(first, ["kept"])
    path = os.path.join(three.folder, "backup")
    result = second.cli("catalogue", "backup", "--output", path)
    assert result.returncode == 0, result.stderr
    put_all(first, ["late"])
    refused = catalogue("restore", "--data", first.data, "--from", path,
                        ok=False)
    assert "uses this folder" in refused.stderr
    for member in three.members:
        member.stop()
    refused = catalogue("restore", "--data", first.data, "--from", path,
                        ok=False)
    assert "--force" in refused.stderr
    catalogue("restore", "--data", first.data, "--from", path, "--force")
    for other in (second, third):
        catalogue("rejoin", "--data", other.data, "--yes")
    three.start_all()
    resume(three)
    for member in three.members:
        assert has(member, "kept")
        assert member.raw().get("bkt", "late").status == 404
    until(lambda: len(voters(second)) == 3)
    # A folder without an identity is not the place for it.
    alone = os.path.join(three.folder, "alone")
    os.mkdir(alone)
    shutil.copy(os.path.join(first.data, "master.key"), alone)
    refused = catalogue("restore", "--data", alone, "--from", path, ok=False)
    assert "belongs to a cluster" in refused.stderr
    assert "DATA/identity" in refused.stderr


def test_resume_warns_of_a_server_that_is_down(three):
    first, _, third = three.members
    three.settle()
    assert "is down" not in first.cli("catalogue", "resume").stderr
    third.stop()
    eventually(lambda: "warning: server 3 " in first.cli("catalogue", "resume").stderr)
    eventually(lambda: (said := first.cli("catalogue", "resume", "--yes")).returncode == 0
               and "warning: server 3 " in said.stderr)


def test_a_stopped_server_is_verified_by_itself(three):
    member = three.members[1]
    for i in range(9):
        assert three.raw(0).put("bkt", f"k{i}", b"x" * 99999).status == 200
        wait_whole(member, f"k{i}")
    # Placement is random, so either drive may have none of these shards.
    shards = json.loads(member.cli("explain", "s3://bkt/k3", "--json").stdout)["chunks"][0]["shards"]
    [holder] = [drive["path"] for drive in member.status()["drives"]
                if drive["id"] in {shard["drive"] for shard in shards}]
    member.stop()

    def verify(*more):
        return server_module.run_godwit("verify", "--data", member.data,
                                        *more)
    sound = verify("--drives", "2", "--cluster", member.peer_address)
    assert sound.returncode == 0, sound
    assert "0 defects" in sound.stdout
    for drives in "1", "3":
        assert "has 2 drives" in verify("--drives", drives).stderr
    assert "repairs its drives" in verify("--drives", "2", "--repair").stderr
    shutil.rmtree(holder)
    lacking = verify("--drives", "2")
    assert lacking.returncode == 1, lacking
    assert "shard missing" in lacking.stdout and "LOST" not in lacking.stdout
    member.start()
    three.settle()
    assert three.raw(1).get("bkt", "k3").status == 200


def test_a_server_that_rejoins_brings_the_removals_that_the_survivor_missed(three):
    first, second, third = three.members
    for name in ("dismissed", "staying", "/renamed"):
        add_user(third, name)
    add_user(third, "leaver", granted=False)
    until(lambda: answer(third, keys_of("leaver"), "PUT", "own") == "OK")
    third.cli("group", "add", "writers", "--policy", "writeonly")
    third.cli("group", "add", "writers", "leaver")
    until(lambda: answer(third, keys_of("leaver"), bucket="own") == DENIED)
    third.stop()
    until(lambda: first.raw().put("bkt", "led", b"").status == 200)
    add_user(first, "again")
    for removal in ("user rm dismissed", "user rm again", "group rm writers leaver"):
        assert first.cli(*removal.split()).returncode == 0
    iam(first).update_user(UserName="renamed", NewUserName="other")
    first.kill9()
    second.kill9()
    catalogue("recover", "--data", third.data, "--yes")
    third.start()
    assert "dismissed" in third.cli("user", "ls").stdout
    add_user(third, "again")
    catalogue("rejoin", "--data", first.data, "--yes")
    first.start()
    users = third.cli("user", "ls").stdout
    assert "staying" in users and "dismissed" not in users
    third.cli("catalogue", "resume", "--yes")
    answers = [answer(third, keys_of(name)) for name in ("dismissed", "again", "renamed")]
    assert answers + [answer(third, keys_of("leaver"), bucket="own")] == [GONE, "OK", "OK", DENIED]
    assert not os.path.exists(f"{first.data}/revoke-again")


def test_a_server_that_missed_a_restriction_admits_only_root(three):
    def answers(member):
        return member.raw().request("GET", "bkt", "k", sign=False).status, answer(member, keys_of("dismissed"))

    def reach(member):
        report = catalogue(*restore, "--data", member.data, "--dry-run").stdout
        return int(re.search(r"reaches log entry (\d+)", report)[1])

    first, second, stale = three.members
    backup = f"{three.folder}/backup"
    put_all(first, ["k"])
    first.cli("bucket", "set", "bkt", "--public-read", "on")
    first.cli("catalogue", "backup", "--output", backup)
    add_user(first, "dismissed")
    until(lambda: answers(stale) == (200, "OK"))
    stale.stop()
    until(lambda: first.raw().put("bkt", "led", b"").status == 200)
    for restriction in "bucket set bkt --public-read off", "user rm dismissed":
        assert first.cli(*restriction.split()).returncode == 0
    first.stop()
    second.stop()
    restore = "restore", "--from", backup, "--force"
    assert reach(first) > reach(stale)
    for how in restore, ("recover", "--yes", "--accept-loss"):
        assert "only root is admitted" in catalogue(*how, "--data", stale.data).stdout
        assert answers(stale.start()) == (503, "ServiceUnavailable"), how
        assert has(stale, "k")
        stale.stop()
        undo_restore(stale.data)

    catalogue(*restore, "--data", first.data)
    for other in second, stale:
        catalogue("rejoin", "--data", other.data, "--yes")
    three.start_all()
    assert [answers(member)[0] for member in three.members] == [503] * 3
    resume(three)
    until(lambda: answers(stale) == (403, GONE))


def test_a_restore_counts_the_objects_whose_shards_a_new_server_has(tmp_path):
    with Cluster(1, flags=["--drives", "6", "--partitions", "2"]) as c:
        first, = c.members
        assert first.raw().request("PUT", "bkt").status == 200
        bodies = fill(first, "large", 3, 300_000) | fill(first, "inline", 1, 10)
        catalogue("backup", "--data", first.data, "--output", f"{tmp_path}/backup")
        second = c.add("later").start(first.peer_address, first.token())
        c.spread()
        eventually(lambda: sum(drive["shards"] for drive in first.status()["drives"]) == 9, timeout=120)
        c.kill_all()
        counted, report = unreadable(first, tmp_path / "backup")
        assert "no members any more: 1" in report and "Empty no server" in report
        assert counted == failing(first.start(), bodies) == set(bodies) - {"inline0"}
        eventually(lambda: "empty no drive" in str(diagnose("--data", first.data)), timeout=120)

        first.stop()
        undo_restore(first.data)
        c.start_all()
        eventually(lambda: not failing(second, bodies), timeout=120)
        assert_has(second, bodies)
