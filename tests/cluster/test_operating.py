"""What an operator does to the servers of a cluster, and what it does unasked: they
come, are emptied and go, and what one that died had is rebuilt. P3, P5.

Method: real servers; objects are put, then the cluster is changed, and after
each change every object must read back through every server, and `godwit
explain` must find every shard where the layout has it.
"""
import subprocess
import time

import pytest

from rig.cluster import cluster as cluster_module
from rig import server as server_module
from rig.cluster.changing import (WAIT, all_there, at_rest, body, drives_of, fill, until,
                                  whole)
from rig.cluster.cluster import Cluster
from rig.util import eventually

pytestmark = pytest.mark.skipif(
    cluster_module.why_not() is not None,
    reason=str(cluster_module.why_not()))


def await_status(member, words):
    until(lambda: words in member.cli("status").stdout, lambda: member.cli("status").stdout)


def remove_by_force(member, number):
    """Returns the outcome of the first try at which @member no longer hears that server. A short
    --repair-after can take the server's slots away before that."""
    def attempt():
        result = member.cli("node", "remove", str(number), "--force")
        return "reachable and healthy" not in result.stderr and result

    return eventually(attempt, timeout=WAIT, what=f"the silence of server {number}")


def test_a_fourth_server_gets_its_share(three):
    count = fill(three)
    at_rest(three)
    fourth = three.add("z4")
    fourth.start(three.members[1].peer_address, three.members[0].token())
    at_rest(three)
    slots = [sum(d["slots"] for d in drives_of(three, n)) for n in range(1, 5)]
    assert max(slots) - min(slots) <= 0.1 * sum(slots) / 4, slots
    whole(three, count)
    all_there(three, count)


def test_a_drained_server_is_emptied_and_let_go(three):
    fourth = three.add("z4")
    fourth.start(three.members[0].peer_address, three.members[0].token())
    count = fill(three)
    at_rest(three)
    admin = three.members[0]
    result = admin.cli("node", "remove", "4")
    assert result.returncode == 1 and "slots" in result.stderr, result
    assert admin.cli("node", "drain", "4").returncode == 0
    assert "Draining   server 4" in admin.cli("status").stdout
    await_status(admin, "server 4 is empty: godwit node rm 4")
    # So few objects may have moved before `status` looks. A drive that is away stays in doubt.
    fourth.stop()
    await_status(admin, "Draining   server 4: drive")
    assert "Data is moving" not in admin.cli("status").stdout
    assert "bring it back" in admin.cli("node", "remove", "4").stderr
    fourth.start()
    await_status(admin, "server 4 is empty: godwit node rm 4")
    removed = admin.cli("node", "remove", "4")
    assert removed.returncode == 0, removed
    whole(three, count)
    assert fourth.peer_address not in admin.cli("node", "list").stdout
    all_there(three, count, three.members[:3])
    # It may not come back.
    fourth.may_end = True
    if fourth.alive():
        fourth.kill9()
    fourth.spawn()
    time.sleep(3)
    assert fourth.health("ready") != 200
    all_there(three, count, three.members[:3])


def test_a_refused_removal_has_changed_nothing():
    """The only server that keeps the catalogue is empty, and yet may not go."""
    with Cluster(3, start=False, flags=["--ec", "1+1", "--drives", "2",
                                        "--segment-bytes", "9MiB"]) as c:
        first, *others = c.members
        first.start()
        for member in others:
            member.more = ["--roles", "gateway,node"]
            member.start(first.peer_address, first.token())
        c.spread()
        count = fill(c, 5)
        assert first.cli("node", "drain", "1").returncode == 0
        await_status(first, "server 1 is empty")
        refused = first.cli("node", "remove", "1")
        assert refused.returncode == 1 and "catalogue" in refused.stderr
        assert len(drives_of(c, 1)) == 2
        assert first.cli("node", "resume", "1").returncode == 0
        c.spread()
        whole(c, count)
        all_there(c, count)


def test_draining_warns_of_what_the_cluster_will_not_bear(three):
    admin = three.members[0]
    said = admin.cli("node", "drain", "3")
    assert said.returncode == 0, said
    assert "warning: without server 3, the data" in said.stderr, said
    assert "two servers hold the catalogue" in said.stderr, said
    assert admin.cli("node", "resume", "3").stderr == ""
    assert admin.cli("drive", "drain", "0").stderr == ""
    assert admin.cli("drive", "resume", "0").returncode == 0


def test_a_start_raises_no_alarm(three):
    """Who was not asked yet is neither silent nor lost."""
    def look(members):
        for member in members:
            while member.health("live") != 200:
                time.sleep(0.01)
        for _ in range(10):
            for member in members:
                said = member.cli("status").stdout
                after = member.status()
                if after["uptime_s"] < 5 or after["cluster"]["starting"]:
                    for alarm in "SILENT", "CANNOT BE READ", "NO LEADER":
                        assert alarm not in said, said
    count = fill(three, 5)
    three.members[1].stop()
    three.members[1].spawn()
    look(three.members[1:2])
    three.kill_all()
    for member in three.members:
        member.spawn()
    look(three.members)
    three.settle()
    all_there(three, count)


def test_what_a_dead_server_had_is_rebuilt(three):
    fourth = three.add("z4")
    fourth.start(three.members[0].peer_address, three.members[0].token())
    count = fill(three)
    whole(three, count)
    fourth.kill9()
    all_there(three, count)
    # Gone for longer than --repair-after: its slots go to others.
    until(lambda: all(d["slots"] == 0 for d in drives_of(three, 4)),
          lambda: three.members[0].cli("drive", "list").stdout)
    whole(three, count)
    all_there(three, count)
    # Lost for good.
    result = remove_by_force(three.members[1], 4)
    assert result.returncode == 0, result
    three.settle()
    all_there(three, count)


def test_what_is_not_rebuilt_yet_keeps_the_next_lost_server():
    """The layout is whole before the shards are, and looks as if another server
    could be spared."""
    with Cluster(4, flags=["--ec", "2+1", "--drives", "2", "--segment-bytes",
                           "9MiB", "--repair-after", "3s"]) as c:
        count = fill(c)
        whole(c, count)
        *rest, third, fourth = c.members
        for member in c.members:
            assert member.cli("job", "pause", "mender").returncode == 0
        fourth.kill9()
        until(lambda: all(d["slots"] == 0 for d in drives_of(c, 4)))
        removed = remove_by_force(rest[0], 4)  # nothing else was lost
        assert removed.returncode == 0, removed
        third.kill9()
        for member in rest:
            refused = remove_by_force(member, 3)
            assert refused.returncode == 1, refused
            for text in "being found or rebuilt", "paused", "--accept-loss":
                assert text in refused.stderr, refused
        third.start()
        all_there(c, count)
        for member in rest:
            assert member.cli("job", "resume", "mender").returncode == 0
        whole(c, count)
        third.kill9()
        until(lambda: remove_by_force(rest[0], 3).returncode == 0,
              lambda: remove_by_force(rest[0], 3).stderr)
        all_there(c, count)


def test_a_server_that_returns_late_gets_its_share_again(three):
    fourth = three.add("z4")
    fourth.start(three.members[0].peer_address, three.members[0].token())
    count = fill(three)
    whole(three, count)
    fourth.kill9()
    until(lambda: all(d["slots"] == 0 for d in drives_of(three, 4)))
    more = three.members[0].raw()
    assert more.put("bkt", "later", b"x" * 500_000).status == 200
    fourth.start()
    until(lambda: sum(d["slots"] for d in drives_of(three, 4)) > 0)
    whole(three, count)
    three.settle()
    all_there(three, count)
    assert fourth.raw().get("bkt", "later").body == b"x" * 500_000


def test_writes_of_a_hole_come_home(three):
    """What is written while a server is down is on its drives later."""
    fill(three, 5)
    at_rest(three)
    gone = three.members[2]
    gone.kill9()
    raw = three.members[0].raw()
    until(lambda: raw.put("bkt", "probe", b"p" * 50_000).status == 200)
    for i in range(5, 15):
        assert three.members[i % 2].raw().put("bkt", f"k{i}",
                                              body(i)).status == 200
    gone.start()
    whole(three, 15)
    all_there(three, 15)


def test_a_token_is_revoked_by_itself_or_by_its_id():
    with Cluster(1) as c:
        [admin] = c.members
        token = admin.token("--note", "leaked")
        admin.token("--note", "other")
        assert admin.cli("token", "revoke", token).returncode == 0
        _, other = admin.cli("token", "ls").stdout.splitlines()
        assert other.endswith("other")
        again = admin.cli("token", "revoke", token)
        assert again.returncode == 1 and token not in again.stderr
        assert admin.cli("token", "revoke", other.split()[0]).returncode == 0


def test_bad_commands_say_why(three):
    admin = three.members[0]
    for arguments, text in (
            (["node", "drain", "9"], "no server"),
            (["node", "remove", "1"], "slots"),
            (["drive", "drain", "999"], "drive"),
            (["drive", "remove", "0"], "drain"),
            (["node", "fly", "1"], "expected ls"),
            (["token", "revoke", "00000000"], "no token"),
            (["explain", "s3://bkt"], "the key is missing"),
            (["explain", "s3://no-such/key"], "NoSuchBucket")):
        result = admin.cli(*arguments)
        assert result.returncode in (1, 2), (arguments, result)
        assert text in result.stderr, (arguments, result.stderr)
    alone = admin.cli("node", "list", "--data", "/nonexistent")
    assert alone.returncode == 1 and "no server is running" in alone.stderr


def test_force_is_for_what_is_gone(three):
    admin = three.members[0]
    for arguments, text, what in (
            (["node", "remove", "2", "--force"], "reachable and healthy", "it"),
            (["node", "remove", "1", "--force"], "reachable and healthy", "it"),
            (["drive", "remove", "7", "--force"], "drive 7 is healthy", "the drive")):
        result = admin.cli(*arguments)
        assert result.returncode == 1, (arguments, result)
        assert text in result.stderr and f"drain {what} first" in result.stderr
    # Nor is who was not heard yet, as the server that is asked has just started.
    admin.stop()
    admin.spawn()
    until(lambda: admin.health("live") == 200)
    for _ in range(20):
        result = admin.cli("node", "remove", "2", "--force")
        assert result.returncode == 1, result
    assert len(three.live()) == 3
    states = {s["state"] for s in admin.status()["cluster"]["servers"]}
    assert states == {"in"}, states


def test_a_name_that_the_catalogue_refuses_ends_the_start(three):
    """It looped at "cluster not made" for ever."""
    fourth = three.add("z4")
    fourth.may_end = True
    for zone, more, text in (
            ("Rack-4", [], 'zone: "Rack-4" must be 1 to 63'),
            ("", [], 'zone: ""'),
            ("z4", ["--name", "a b"], 'name: "a b" must be 1 to 63')):
        fourth.zone, fourth.more = zone, more
        fourth.spawn(three.members[0].peer_address, "no-token")
        assert fourth.ended() == 2, fourth.log()
        assert text in fourth.log(), fourth.log()
    three.members.remove(fourth)


def test_a_wildcard_needs_an_address_to_tell(three):
    fourth = three.add("z4")
    for listen, more, text in (
            ("0.0.0.0", [], "--advertise ADDR:PORT"),
            ("[::]", [], "--advertise ADDR:PORT"),
            ("0.0.0.0", ["--advertise", "0.0.0.0:1"], "a specific ADDR:PORT"),
            ("0.0.0.0", ["--advertise", "here"], "a specific ADDR:PORT")):
        fourth.listen = f"{listen}:{fourth.cluster_port}"
        fourth.more = more
        fourth.may_end = True
        fourth.spawn(three.members[0].peer_address, "no-token")
        assert fourth.ended() == 2, fourth.log()
        assert text in fourth.log(), fourth.log()
    fourth.more = ["--advertise", fourth.peer_address]
    fourth.listen = f"0.0.0.0:{fourth.cluster_port}"
    fourth.start(three.members[0].peer_address, three.members[0].token())
    at_rest(three)
    def row():
        return three.members[1].status()["cluster"]["servers"][3]
    assert row()["address"] == fourth.peer_address
    until(lambda: row()["heard"])
    assert fourth.raw().put("bkt-none", "k", b"").status == 404
    # It is new: that drives are empty says nothing.
    assert "drive is empty" not in fourth.log(10_000), fourth.log()
    fourth.stop()
    fourth.start()
    three.settle()


def test_status_names_the_server_that_was_asked(three):
    second = three.members[1]
    said = server_module.run_godwit("status", "--data", second.data)
    assert said.stdout.startswith(second.endpoint), said.stdout


def test_before_it_is_ready_explain_says_503(three):
    three.members[1].kill9()
    three.members[2].kill9()
    first = three.members[0]
    first.stop()
    first.spawn()
    until(lambda: first.health("live") == 200)
    said = first.cli("explain", "s3://bkt/key").stderr
    assert "ServiceUnavailable" in said and "starting" in said, said


def knows_that_it_was_removed(member):
    until(lambda: member.health("ready") == 503, lambda: member.log())
    until(lambda: b"removed from the cluster" in
          member.raw().get("bkt", "k0").body, lambda: member.log())
    reply = member.raw().put("bkt", "k0", b"no")
    assert reply.status == 503 and b"was removed" in reply.body, reply
    assert "this server was removed from the cluster" in member.log(200)
    said = member.cli("status")
    assert said.returncode == 1 and "REMOVED" in said.stdout, said
    assert "was removed" in member.cli("diagnose", "--data", member.data).stdout


def test_a_removed_server_knows_it(three):
    count = fill(three, 5)
    fourth = three.add("z4")
    fourth.start(three.members[0].peer_address, three.members[0].token())
    at_rest(three)
    assert fourth.health("ready") == 200
    admin = three.members[0]
    assert admin.cli("node", "drain", "4").returncode == 0
    until(lambda: admin.cli("node", "remove", "4").returncode == 0)
    knows_that_it_was_removed(fourth)
    said = fourth.cli("token", "add")
    assert said.returncode == 1 and "was removed from the cluster" in said.stderr, said
    fourth.stop()
    fourth.spawn()
    knows_that_it_was_removed(fourth)
    all_there(three, count, three.members[:3])
    # One that was away when it was removed.
    fifth = three.add("z5")
    fifth.start(admin.peer_address, admin.token())
    whole(three, count, admin)
    fifth.kill9()
    until(lambda: admin.cli("node", "remove", "5", "--force").returncode == 0)
    fifth.spawn()
    knows_that_it_was_removed(fifth)
    all_there(three, count, three.members[:3])


def test_rebalance_waits_until_nothing_is_to_move(three):
    count = fill(three)
    at_rest(three)
    fourth = three.add("z4")
    fourth.start(three.members[0].peer_address, three.members[0].token())
    for member in three.members:  # who leads and who does not
        result = member.cli("cluster", "rebalance", timeout=WAIT)
        assert result.returncode == 0, result
        assert "nothing is left to move" in result.stdout
        slots = [sum(d["slots"] for d in drives_of(three, n))
                 for n in range(1, 5)]
        assert max(slots) - min(slots) <= 0.1 * sum(slots) / 4, slots
    at_rest(three)
    said = fourth.cli("cluster", "rebalance", "--no-wait")
    assert said.returncode == 0 and "rebalancing has started" in said.stdout
    assert three.members[0].cli("cluster", "fly").returncode == 2
    all_there(three, count)
    for member in three.members[1:]:
        member.kill9()
    until(lambda: "no leader" in
          three.members[0].cli("cluster", "rebalance").stderr)


def test_a_name_hides_no_other_servers_id():
    with Cluster(2, start=False) as c:
        first, second = c.members
        second.more += ["--name", "1"]
        c.start()
        done = first.cli("node", "drain", "1")
        assert "the server with that name has the id 2" in done.stderr
        assert [s["state"] for s in first.status()["cluster"]["servers"]] == ["draining", "in"]


def test_a_rebalance_names_the_absent_drive_that_it_waits_for():
    with Cluster(3) as c:
        first, _, third = c.members
        at_rest(c)
        absent = [drive["id"] for drive in drives_of(c, 3)]
        third.kill9()
        await_status(first, "A server is down")
        c.add("z4").start(first.peer_address, first.token())
        env = server_module.environment(GODWIT_ENDPOINT=first.endpoint, AWS_ACCESS_KEY_ID=first.credentials[0],
                                        AWS_SECRET_ACCESS_KEY=first.credentials[1])
        with subprocess.Popen(["timeout", "60", server_module.GODWIT, "cluster", "rebalance"], env=env,
                              stdout=subprocess.PIPE, text=True) as rebalance:
            named = any(f"drive {drive} is down" in line for line in rebalance.stdout for drive in absent)
            rebalance.terminate()
        assert named
