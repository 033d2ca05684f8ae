"""Goal: a server that has lost its data folder returns with its drives, nothing is rebuilt
or deleted, and its old key is void. Weak evidence is refused.

Method: the drives are outside the data folder, which is removed. The servers delete at once
what they think they may.
"""
import os
import secrets
import shutil

import pytest

from rig.cluster.cluster import Cluster, persist
from rig.storage.mistakes import HASTY, LARGE, alarms, let_jobs_run, replace_folder, shards
from rig.server import run_godwit
from rig.util import blob, eventually

BODIES = {f"k{i}": blob(LARGE, f"k{i}") for i in range(4)}


def use_drives(member, folders):
    member.drives = list(folders)
    member.more = ["--name", f"s{member.number}"]
    for folder in folders:
        member.more += ["--drive", folder]


def prepare(c):
    for member in c.members:
        use_drives(member, [f"{member.folder}/drive{i}" for i in range(6 // len(c.members))])


def fill(c):
    assert c.raw(0).request("PUT", "bkt").status == 200
    for key, body in BODIES.items():
        assert c.raw(0).put("bkt", key, body).status == 200
    eventually(lambda: sum(shards(m) for m in c.members) == 6 * len(BODIES), 60)


@pytest.fixture(scope="module")
def three():
    with Cluster(3, flags=HASTY, start=False) as c:
        prepare(c)
        c.start()
        fill(c)
        yield c


def lose_data(member):
    member.kill9()
    shutil.rmtree(member.data)


def registry(member):
    said = member.status()["cluster"]
    return ([(s["id"], s["name"]) for s in said["servers"]],
            [(d["id"], d["server"]) for d in said["drives"]])


def rebuilt(c):
    lines = [line for m in c.live() for line in
             m.raw().request("GET", path="/-/metrics").body.decode().splitlines()]
    values = [float(line.split()[1]) for line in lines
              if line.startswith("godwit_shards_repaired_total")]
    assert len(values) == len(c.live())
    return sum(values)


def assert_whole(c, reader):
    for key, body in BODIES.items():
        assert persist(lambda key=key: reader.raw().get("bkt", key)).body == body
    for member in c.live():
        let_jobs_run(member)
    assert sum(shards(m) for m in c.live()) == 6 * len(BODIES)


def refusal(member, *join):
    member.may_end = True
    assert member.spawn(*join).ended() in (1, 2)
    return member.log(1)


def test_the_founder_returns_and_its_old_key_is_void(three):
    first, second, _ = three.members
    first.kill9()
    three.leader()
    before, repairs = registry(second), rebuilt(three)
    replace_folder(first.data, first.folder + "/lost")
    assert "--join ADDR:PORT --token" in refusal(first)

    use_drives(first, first.drives[::-1])
    first.start(second.peer_address, second.token())
    three.settle()
    assert_whole(three, first)
    assert registry(first) == before and rebuilt(three) == repairs

    first.stop()
    replace_folder(first.data, first.folder + "/new")
    replace_folder(first.folder + "/lost", first.data)
    first.spawn()
    eventually(lambda: "this one is void" in first.log(), 60, what="the refusal of the old key")
    assert first.raw().get("bkt", "k0").status == 503
    first.kill9()
    replace_folder(first.folder + "/new", first.data)
    first.start()
    three.settle()


def test_a_missing_identity_is_named(three):
    third = three.members[2]
    third.kill9()
    os.rename(third.data + "/identity", third.folder + "/identity")
    assert "its data folder lacks identity/server.crt" in refusal(third)
    shutil.rmtree(third.data + "/identity", ignore_errors=True)
    os.rename(third.folder + "/identity", third.data + "/identity")
    third.start()
    three.settle()
    assert_whole(three, third)


def test_weak_evidence_is_refused_and_an_interrupted_return_is_repeated(three):
    first, second, third = three.members
    usual, join = third.drives, (first.peer_address, first.token())
    before = registry(first)

    other = three.add("z2")
    copies = [f"{other.folder}/copy{i}" for i in range(2)]
    for drive, copy in zip(second.drives, copies):
        os.mkdir(copy)
        shutil.copy(drive + "/drive", copy)
    use_drives(other, copies)
    assert "server 2, which is still running" in refusal(other, *join)
    three.members.remove(other)

    lose_data(third)
    use_drives(third, [usual[0], copies[0]])
    assert "belong to different servers" in refusal(third, *join)
    use_drives(third, usual[:1])
    assert "pass all of its usual --drive options" in refusal(third, *join)

    # One disk is new. The first attempt gets its answer, and cannot store it.
    shutil.rmtree(usual[0])
    use_drives(third, usual)
    os.makedirs(third.data + "/identity/servers")
    assert "identity/servers" in refusal(third, *join)
    os.rmdir(third.data + "/identity/servers")
    third.start(*join)
    eventually(lambda: sum(shards(m) for m in three.members) == 6 * len(BODIES), 120)
    three.settle()
    assert_whole(three, third)
    assert registry(third) == before

    lose_data(third)
    assert "used" in refusal(third, *join)


def test_a_removed_drive_may_be_left_out_wherever_it_stood():
    with Cluster(1, start=False) as c:
        only = c.members[0]
        use_drives(only, [f"{only.folder}/drive{i}" for i in range(7)])
        c.start()
        fill(c)
        assert only.cli("drive", "drain", "1").returncode == 0
        eventually(lambda: only.cli("drive", "remove", "1").returncode == 0, 120, every=0.3)
        only.stop()
        kept = only.drives[:1:-1] + only.drives[:1]
        use_drives(only, kept[1:])
        assert "pass its usual --drive" in refusal(only)
        use_drives(only, kept)
        for _ in range(2):
            only.start()
            c.settle()
            assert_whole(c, only)
            only.stop()
        done = run_godwit("verify", "--data", only.data, *only.more[2:])
        assert done.returncode == 0, done


def test_the_only_voter_of_two_returns_by_itself_after_a_recovery():
    with Cluster(2, start=False) as c:
        first, second = c.members
        prepare(c)
        with open(f"{c.folder}/secret", "w", encoding="ascii") as file:
            file.write(secrets.token_hex(32))
        c.flags = [*HASTY, "--join-secret-file", file.name,
                   "--peer", first.peer_address, "--peer", second.peer_address]
        c.start_all()
        c.spread()
        c.settle()
        fill(c)
        before = registry(second)
        assert c.raw(1).get("bkt", "k3").status == 200
        second.stop()
        lose_data(first)
        first.spawn()
        done = run_godwit("catalogue", "recover", "--yes", "--data", second.data)
        assert done.returncode == 0, done
        c.start_all()
        first.wait_ready()
        assert_whole(c, first)
        assert registry(first) == before and rebuilt(c) == 0
        assert alarms(first)  # deletion is paused
        done = second.cli("catalogue", "resume", "--yes")
        assert done.returncode == 0, done
        c.settle()


@pytest.mark.slow
def test_a_server_behind_a_cut_link_is_not_displaced_by_copies_of_its_drives():
    with Cluster(3, start=False) as c:
        if not c.lab.separate:
            pytest.skip(c.lab.why)
        prepare(c)
        c.start()
        leader = c.leader()
        one, running = [member for member in c.members if member is not leader]
        c.lab.cut(one.host, running.host)
        other = c.add(running.zone)
        use_drives(other, [f"{other.folder}/copy{i}" for i in range(2)])
        for drive, copy in zip(running.drives, other.drives):
            os.mkdir(copy)
            shutil.copy(drive + "/drive", copy)
        eventually(lambda: "server-relayed" in one.cli("status").stdout, timeout=120)
        assert "which is still running" in refusal(other, one.peer_address, leader.token())
        c.members.remove(other)


def test_a_restore_leaves_the_keys_of_servers_void():
    with Cluster(3, flags=[*HASTY, "--ec", "1+1", "--segment-bytes", "9MiB"], start=False) as c:
        prepare(c)
        c.start()
        first, returned, removed = c.members
        backup = f"{c.folder}/backup"
        first.cli("catalogue", "backup", "--output", backup)
        returned.kill9()
        c.leader()
        replace_folder(returned.data, returned.folder + "/lost")
        returned.start(first.peer_address, first.token())
        c.settle()
        assert first.cli("node", "drain", "3").returncode == 0
        eventually(lambda: first.cli("node", "rm", "3").returncode == 0, 90)
        c.kill_all()

        assert run_godwit("catalogue", "restore", "--data", first.data, "--from", backup, "--force").returncode == 0
        first.start()
        replace_folder(returned.data, returned.folder + "/new")
        replace_folder(returned.folder + "/lost", returned.data)
        for member in returned, removed:
            assert run_godwit("catalogue", "rejoin", "--data", member.data, "--yes").returncode == 0
            member.spawn()
            eventually(lambda: "this one is void" in member.log(), 30, what="the refusal of the old key")
            member.kill9()

        replace_folder(returned.folder + "/new", returned.data)
        assert run_godwit("catalogue", "rejoin", "--data", returned.data, "--yes").returncode == 0
        returned.start()
        shutil.rmtree(removed.data)
        removed.start(first.peer_address, first.token())
