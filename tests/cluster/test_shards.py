"""Shards of a cluster lie where they should, and no others: what moves is sent once,
what nobody names is collected, and what is lost is told. P3, P4.

Method: as in test_operating.py, each test with a cluster of its own.
"""
import http.client
import json
import os
import random
import time

import pytest

from rig.cluster import cluster as cluster_module
from rig.cluster.changing import at_rest, body, drives_of, explain, fill, until, whole
from rig.cluster.cluster import Cluster
from rig.storage.drive_loss import destroy
from rig.s3.s3http import head_bytes, read_reply

pytestmark = pytest.mark.skipif(
    cluster_module.why_not() is not None,
    reason=str(cluster_module.why_not()))


def begin_put(member, key, data):
    """A PUT whose last bytes are yet to come; its socket."""
    raw = member.raw()
    head = raw.signed_head("PUT", f"/bkt/{key}",
                           [("Content-Length", str(len(data)))])
    sock = raw.socket()
    sock.sendall(head_bytes("PUT", f"/bkt/{key}", head) + data[:-1000])
    return sock


def slow_put(member, key, data, pause):
    with begin_put(member, key, data) as sock:
        time.sleep(pause)
        sock.sendall(data[-1000:])
        return read_reply(sock).status


def test_orphans_of_one_server_are_not_puts_of_another():
    """Each server collects what the catalogue does not name, at once, while
    puts through others have stored shards that it will name."""
    with Cluster(3, flags=["--orphan-age", "50ms"]) as c:
        assert c.raw(0).request("PUT", "bkt").status == 200
        data = random.Random(1).randbytes(17 << 20)
        for i, member in enumerate(c.members):
            assert slow_put(member, f"slow{i}", data, 3) == 200
        for member in c.members:
            for i in range(3):
                chunks = explain(member, f"slow{i}")["chunks"]
                assert len(chunks) > 1
                assert all(s["state"] == "here" for chunk in chunks
                           for s in chunk["shards"])
        # And what no one will name goes.
        victim = c.members[0]
        before = c.members[1].status()["object"]["orphans_collected"]
        sock = begin_put(victim, "never", data)
        time.sleep(1)
        victim.kill9()
        time.sleep(1)
        kept = c.members[1].status()["object"]["orphans_collected"]
        assert kept == before, "it may still be in flight there"
        sock.close()
        victim.spawn()
        until(lambda: c.members[1].status()["object"]["orphans_collected"] >
              before)


def test_what_moves_is_sent_once():
    """Over many layouts, written while more is on its way."""
    def puts(c):
        return sum(drive["puts"] for member in c.members
                   for drive in member.status()["drives"])

    with Cluster(3, flags=["--repair-rate", "1"]) as c:
        assert c.raw(0).request("PUT", "bkt").status == 200
        for i in range(240):
            assert c.raw(i % 3).put("bkt", f"k{i}", random.Random(
                i).randbytes(600_000)).status == 200
        at_rest(c)
        before, shards = puts(c), drives_of(c, 1)[0]["shards"]
        drained = str(drives_of(c, 1)[0]["id"])
        assert c.members[0].cli("drive", "drain", drained).returncode == 0
        until(lambda: drives_of(c, 1)[0]["shards"] == 0,
              lambda: c.members[0].cli("drive", "list").stdout)
        assert puts(c) - before <= shards


def test_a_loss_that_the_code_does_not_bear_can_be_accepted():
    with Cluster(3) as three:  # whose slots stay for ten minutes
        accept_a_loss(three)


def test_placement_groups_that_hold_nothing_do_not_keep_a_lost_server():
    """Two servers cannot spare one under 4+2, but they can with three copies."""
    def refusal():
        done = first.cli("node", "rm", "2", "--force")
        assert done.returncode == 1, done
        return done.stderr

    with Cluster(2, flags=["--drives", "3", "--segment-bytes", "9MiB"]) as c:
        first, second = c.members
        data = random.Random(1).randbytes(17 << 20)
        for bucket in "bkt", "copies":
            assert first.raw().request("PUT", bucket).status == 200
        assert first.cli("bucket", "set", "copies", "--ec", "1+2").returncode == 0
        assert first.raw().put("copies", "kept", data).status == 200
        assert first.raw().put("bkt", "needs-both", data).status == 200
        puts = sum(d["puts"] for d in second.status()["drives"])
        with begin_put(first, "under-way", data):
            until(lambda: sum(d["puts"] for d in second.status()["drives"]) > puts)
            second.kill9()
            until(lambda: "bring other servers or drives back" in refusal(), refusal)
            assert first.raw().request("DELETE", "bkt", "needs-both").status == 204
            until(lambda: "an upload to them is under way" in refusal(), refusal)
        until(lambda: first.cli("node", "rm", "2", "--force").returncode == 0, refusal)
        until(lambda: first.cli("status").returncode == 0, lambda: first.cli("status").stdout)
        assert first.raw().get("copies", "kept").body == data


def accept_a_loss(three):
    count = fill(three)
    whole(three, count)
    first, _, third = three.members
    third.kill9()
    for drive in "0", "1":  # with the server more than m of many groups
        destroy(os.path.join(first.data, "drives", drive))
    until(lambda: "accept-loss" in
          first.cli("node", "remove", "3", "--force").stderr)
    result = first.cli("node", "remove", "3", "--force", "--accept-loss")
    assert result.returncode == 0, result
    for drive in "0", "1":
        until(lambda: first.cli("drive", "remove", drive, "--force",
                                "--accept-loss").returncode == 0)
    at_rest(three)
    # What is lost is told and named, and is all that is lost.
    until(lambda: "CANNOT BE READ" in first.cli("status").stdout)
    said = first.cli("explain", "--lost", "s3://bkt", "--json")
    assert said.returncode == 1, said
    versions = [v for line in said.stdout.splitlines() for v in json.loads(line)["lost"]]
    lost = {v["key"] for v in versions}
    assert 0 < len(lost) < count and not any(v["silent"] for v in versions), said
    for i in range(count):
        try:
            got = first.raw().get("bkt", f"k{i}")
            whole_body = got.status == 200 and got.body == body(i)
        except http.client.IncompleteRead:  # its beginning is there
            whole_body = False
        assert (f"k{i}" in lost) != whole_body, (i, lost)
    # And can be let go of, or put again.
    for key in lost:
        assert first.raw().request("DELETE", "bkt", key).status == 204
    assert first.raw().put("bkt", "k0", body(0)).status == 200
    said = first.cli("explain", "--lost", "s3://bkt/k")
    assert said.returncode == 0 and "can be read" in said.stdout, said


def test_more_drives_than_groups_are_for():
    """256 groups of one slot are 9 a drive here: the layout gets more."""
    with Cluster(3, start=False, flags=["--drives", "9", "--ec", "1+0",
                                        "--segment-bytes", "9MiB"]) as c:
        first = c.members[0].start()
        raw = first.raw()
        assert raw.request("PUT", "grown").status == 200
        bodies = {f"before{i}": bytes([i]) * 5000 for i in range(20)}
        for key, data in bodies.items():
            assert raw.put("grown", key, data).status == 200
        for member in c.members[1:]:
            member.start(first.peer_address, first.token())

        def groups():
            return first.status()["cluster"]["layout"]["groups"]
        until(lambda: groups() == 2700)
        c.spread()
        seen = set()
        for i in range(20):
            bodies[f"after{i}"] = data = bytes([100 + i]) * 5000
            for member in c.live():
                until(lambda: member.raw().put("grown", f"after{i}", data).status
                      == 200)
            told = first.cli("explain", f"s3://grown/after{i}", "--json")
            seen.add(json.loads(told.stdout)["chunks"][0]["group"] >= 256)
        assert True in seen
        for key, data in bodies.items():
            for member in c.live():
                assert member.raw().get("grown", key).body == data
