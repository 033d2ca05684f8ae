"""A server that is told to stop does so, whatever the others do.

Method: real servers; the others are frozen (SIGSTOP), so they keep their
connections and answer nothing. Whoever waited for them would wait for 30 s.
"""
import random
import time

import pytest

from rig.cluster import cluster as cluster_module
from rig.cluster.cluster import Cluster

pytestmark = pytest.mark.skipif(
    cluster_module.why_not() is not None,
    reason=str(cluster_module.why_not()))

HANGS = 10  # seconds; far above what a stop takes


@pytest.fixture
def three():
    with Cluster(3, flags=["--gc-delay", "0s", "--gc-interval", "100ms"]) as c:
        yield c


def stop(member):
    begun = time.monotonic()
    member.stop()
    took = time.monotonic() - begun
    assert took < HANGS, f"{took:.1f} s:\n{member.log()}"


def put_and_delete(member):
    """Leave work for the janitor: runs whose shards are everywhere."""
    raw = member.raw()
    assert raw.request("PUT", "bkt").status == 200
    for i in range(50):
        body = random.Random(i).randbytes(100_000)
        assert raw.put("bkt", f"k{i}", body).status == 200
    for i in range(50):
        assert raw.request("DELETE", "bkt", f"k{i}").status == 204


@pytest.mark.parametrize("silent", [1, 2])
def test_a_server_stops_though_others_do_not_answer(three, silent):
    put_and_delete(three.members[0])
    for member in three.members[:silent]:
        member.freeze()
    stop(three.members[2])
    for member in three.members[:silent]:
        member.go_on()
    three.members[2].start()
    three.settle()


def test_a_server_stops_while_it_waits_for_the_others_to_start(three):
    three.kill_all()
    alone = three.members[0].spawn()
    while alone.health("live") != 200:
        time.sleep(0.02)
    stop(alone)
