"""Each server's copy of the catalogue gives back the space of deleted rows.

Method: real servers under load; most of the catalogue is deleted, and servers are
killed and join while the copies shrink. Then all objects are read through every
server, and each copy is verified.
"""
import os
import threading
import time

import pytest

from rig.cluster import cluster as cluster_module
from rig import server as server_module
from rig.cluster.cluster import Cluster

pytestmark = pytest.mark.skipif(
    cluster_module.why_not() is not None,
    reason=str(cluster_module.why_not()))

COUNT = 8000  # objects of 4 KiB: more than 16 MiB of free pages in each copy
MIB = 1 << 20
IN_ROWS = ["--bundle", "0"]  # otherwise a busy server keeps them out of the catalogue


class Writer(threading.Thread):
    """Puts small objects one after the other; what was acknowledged is kept."""

    def __init__(self, member):
        super().__init__(daemon=True)
        self.member, self.kept, self.done = member, {}, threading.Event()

    def __enter__(self):
        self.start()
        return self

    def __exit__(self, *_):
        self.done.set()
        self.join()

    def run(self):
        i = 0
        while not self.done.wait(0.01):  # so few that each copy stays small
            key, body = f"k{i}", f"{i}".encode() * 20
            try:
                if self.member.raw().put("bkt", key, body).status == 200:
                    self.kept[key] = body
            except OSError:
                pass
            i += 1


def database_bytes(member):
    """Without its WAL, which is as long as the last writes."""
    return os.stat(os.path.join(member.data, "meta/catalogue.db")).st_size


def all_bytes(member):
    return member.status()["catalogue"]["database_bytes"]


def wait_until_small(members, seconds=90):
    end = time.monotonic() + seconds
    for member in members:
        while database_bytes(member) > 8 * MIB:
            assert time.monotonic() < end, (database_bytes(member), member.log())
            time.sleep(0.1)


def shrink(members):
    for member in members:
        told = member.cli("catalogue", "shrink")
        assert told.returncode == 0, told


def test_every_copy_shrinks_while_servers_come_and_go():
    with Cluster(3, flags=IN_ROWS) as c:
        first = c.members[0]
        assert first.raw().request("PUT", "bkt").status == 200
        first.cli("bench", "get", "--bucket", "gone", "--objects", str(COUNT),
                  "--size", "4KiB", "--duration", "10ms", timeout=600)
        with Writer(first) as writer:
            assert all_bytes(first) > 16 * MIB
            assert first.cli("rm", "s3://gone", "--recursive",
                             timeout=600).returncode == 0
            shrink(c.members)
            c.members[2].kill9()
            c.members[2].start()
            fourth = c.add("z4")
            fourth.start(first.peer_address, first.token())
            shrink(c.members[2:])  # who was not told, or has forgotten it
            wait_until_small(c.members)
        c.settle()
        assert len(writer.kept) > 10
        for member in c.members:
            for key, body in writer.kept.items():
                assert member.raw().get("bkt", key).body == body, (member, key)
        for member in c.members:
            member.stop()
        for member in c.members:
            found = server_module.run_godwit("verify", "--data", member.data,
                                             timeout=300)
            assert found.returncode == 0, (found.stdout, found.stderr)


def test_a_copy_that_lags_gives_back_what_was_deleted_before():
    with Cluster(3, flags=IN_ROWS) as c:
        first, leader = c.members[0], c.leader()
        lags = next(m for m in c.members[1:] if m is not leader)
        first.cli("bench", "get", "--bucket", "gone", "--objects", "1500",
                  "--size", "4KiB", "--duration", "10ms")  # none shrinks unasked
        assert lags.raw().request("GET", "gone").status == 200  # it has all
        assert all_bytes(lags) > 8 * MIB
        lags.freeze()
        assert first.cli("rm", "s3://gone", "--recursive").returncode == 0
        lags.go_on()
        shrink([lags])
        end = time.monotonic() + 60
        while all_bytes(lags) > 2 * MIB:
            assert time.monotonic() < end, (all_bytes(lags), lags.log())
            time.sleep(0.1)
