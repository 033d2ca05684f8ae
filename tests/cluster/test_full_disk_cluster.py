"""A server whose catalogue has no room takes the others down with it neither by
leading nor by following, acknowledges nothing that it has not stored, and comes
back by itself.

Method: three real servers, each with its catalogue on a small file system of its
own that is filled to the last byte, without the room that is kept, or mounted for
reading only; the drives are elsewhere.
"""
import os
import subprocess
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

from rig.cluster import cluster as cluster_module
from rig.cluster.cluster import Cluster
from rig.small_disk import SmallDisk
from rig.util import blob, eventually

pytestmark = pytest.mark.skipif(
    cluster_module.why_not() is not None,
    reason=str(cluster_module.why_not()))


@pytest.fixture
def three():
    disks = []
    with Cluster(3, flags=["--ec", "1+2", "--segment-bytes", "9MiB",
                           "--reserve", "32MiB"],
                 start=False) as c:
        try:
            for m in c.members:
                disks.append(SmallDisk(m.folder, 256))
                m.data = os.path.join(disks[-1].path, "data")
                m.more = ["--drive", os.path.join(m.folder, "drive")]
                m.disk = disks[-1]
        except (OSError, subprocess.CalledProcessError):
            for disk in disks:
                disk.close()
            pytest.skip("no file system can be mounted here")
        try:
            c.start()
            assert c.raw(0).request("PUT", "bkt").status == 200
            yield c
        finally:
            for m in c.live():
                m.kill9()
            for disk in disks:
                disk.close()


def puts_go_on(members, prefix):
    for i, m in enumerate(members * 10):
        reply = m.raw().put("bkt", f"{prefix}{i}", blob(1000, i))
        assert reply.status == 200, (m, reply, reply.body)


def has_all(m, prefix, count):
    return all(m.raw().get("bkt", f"{prefix}{i}").body == blob(1000, i)
               for i in range(count))


def test_a_leader_without_room_lets_another_lead(three):
    leader = three.leader()
    leader.disk.fill()
    eventually(lambda: three.leader() is not leader, what="another leader")
    eventually(lambda: leader.raw().put("bkt", "first", b"").status == 200,
               what="a put through the server that is full")
    puts_go_on(three.members, "k")  # also through the one that is full
    assert has_all(leader, "k", 30)
    other = next(m for m in three.members if m is not leader)
    eventually(lambda: "catalogue-disk-full" in str(other.status()["alarms"]),
               what="another server to name the full disk")
    leader.disk.clear()
    eventually(lambda: leader.cli("status").returncode == 0,
               what="a status without complaints")


def test_nobody_gets_507_while_a_fit_voter_can_take_over(three):
    """Clients repeat a request after 503, but not after 507."""
    leader = three.leader()
    eventually(lambda: all(s["catalogue"] in ("votes", "leads") for s in leader.status()["cluster"]["servers"]),
               what="three voters")
    follower = next(m for m in three.members if m is not leader)
    assert follower.raw().put("bkt", "k", b"").status == 200

    def write_until_another_leads():
        statuses = set()
        while not done.is_set():
            statuses.add(follower.raw().put("bkt", "k", b"").status)
        return statuses

    done = threading.Event()
    with ThreadPoolExecutor(4) as pool:
        writers = [pool.submit(write_until_another_leads) for _ in range(4)]
        try:
            leader.disk.fill()
            eventually(lambda: three.leader() is not leader, what="another leader")
        finally:
            done.set()
    assert set().union(*(w.result() for w in writers)) <= {200, 503}
    puts_go_on([follower], "k")


def test_who_cannot_write_follows_again_when_there_is_room(three):
    leader = three.leader()
    member = next(m for m in three.members if m is not leader)
    others = [m for m in three.members if m is not member]
    os.unlink(os.path.join(member.data, "meta/reserve"))
    for name in os.listdir(os.path.join(member.data, "meta")):
        if name.startswith("spare-"):
            os.unlink(os.path.join(member.data, "meta", name))
    member.disk.fill()
    member.kill9()  # a start needs a segment of the log
    member.spawn()
    puts_go_on(others, "k")
    assert member.alive()
    member.disk.clear()
    member.wait_ready()
    eventually(lambda: has_all(member, "k", 20), what="all that was put")


def test_a_read_only_server_neither_votes_nor_ends(three):
    leader = three.leader()
    member = next(m for m in three.members if m is not leader)
    others = [m for m in three.members if m is not member]
    member.kill9()
    member.disk.remount("ro")
    member.spawn()
    puts_go_on(others, "k")
    assert member.alive(), member.log()
    member.disk.remount("rw", member.process.popen.pid)
    member.wait_ready()
    eventually(lambda: has_all(member, "k", 20), what="all that was put")
