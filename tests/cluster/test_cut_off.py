"""Goal: a server that stands still, or that others do not hear, serves nothing
that they have changed (P2), and all goes on without it (P3). Method: as in
test_three_servers.py, with packets that do not arrive."""
import random
import socket
import time

import pytest

from rig.cluster import cluster as cluster_module
from rig.cluster.cluster import bucket_of, persist
from rig.cluster.history import SEED, first_write_after, gap, judged
from rig.events.receiver import Receiver
from rig.util import eventually

pytestmark = pytest.mark.skipif(
    cluster_module.why_not() is not None,
    reason=str(cluster_module.why_not()))


def test_a_leader_that_stands_still(healthy, note):
    """It wakes up believing that it leads: it must not answer from what it
    has before it asked the others."""
    load = healthy.load(seed=(SEED, 7), timeout=1.0).start()
    for _ in range(2):
        load.wait_acked(300)
        leader = healthy.leader()
        leader.freeze()
        time.sleep(3)
        leader.go_on()
    load.wait_acked(300)
    judged(note, load)


def test_events_outlive_who_sends_them(healthy, request):
    """The leader dies while the target hangs: who leads then sends on."""
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as probe:
        probe.connect((healthy.members[0].host.address, 9))
        host = probe.getsockname()[0]  # as the servers reach it
    receiver = Receiver(host=host, script=[200, "hang"])
    leader = healthy.leader()
    other = next(m for m in healthy.members if m is not leader)
    bucket = bucket_of(request, other.raw())
    other.cli("event", "target", "add", "far", "--url",
              f"http://{host}:{receiver.port}")
    document = ("<NotificationConfiguration><QueueConfiguration>"
                "<Queue>arn:aws:sqs:::far</Queue><Event>s3:ObjectCreated:*"
                "</Event></QueueConfiguration></NotificationConfiguration>")
    persist(lambda: other.raw().request(
        "PUT", bucket, query={"notification": ""}, body=document.encode()))
    keys = [f"k{i}" for i in range(20)]
    for key in keys[:10]:
        persist(lambda: other.raw().put(bucket, key, b"x"))
    receiver.wait(lambda: "hang" in [m[0] for m in receiver.messages])
    leader.kill9()
    for key in keys[10:]:
        persist(lambda: other.raw().put(bucket, key, b"x"))
    receiver.wait(lambda: {key for _, key in receiver.names()} == set(keys))
    # An event that is left would raise an alarm in the tests that follow.
    eventually(lambda: '"waiting":0,' in other.cli("event", "ls", "--json").stdout, timeout=120)
    receiver.stop()


@pytest.mark.parametrize("how", ("both ways", "from it", "to it"))
def test_a_leader_cut_off(cuttable, note, how):
    """Clients still reach all gateways: the old leader must not serve what
    the others have changed, nor acknowledge what they do not have."""
    load = cuttable.load(seed=(SEED, how)).start()
    load.wait_acked(300)
    leader = cuttable.leader()
    began = time.monotonic()
    for other in cuttable.members:
        if other is leader:
            continue
        if how in ("both ways", "from it"):
            cuttable.lab.cut(leader.host, other.host, one_way=True)
        if how in ("both ways", "to it"):
            cuttable.lab.cut(other.host, leader.host, one_way=True)
    load.wait_acked(300)
    time.sleep(2)
    cuttable.lab.heal()
    load.wait_acked(300)
    cuttable.settle()
    history = judged(note, load)
    note(f"leader cut off {how}: first write after "
         f"{first_write_after(history, began):.2f} s")


def test_a_leader_and_one_follower_that_do_not_hear_each_other(cuttable,
                                                               note):
    """The third hears both: somebody leads, and it stays so."""
    load = cuttable.load(seed=(SEED, 8)).start()
    load.wait_acked(300)
    leader = cuttable.leader()
    other = next(m for m in cuttable.members if m is not leader)
    began = time.monotonic()
    cuttable.lab.cut(leader.host, other.host)
    load.wait_acked(300)
    time.sleep(3)
    load.wait_acked(200)
    ended = time.monotonic()
    cuttable.lab.heal()
    cuttable.settle()
    history = judged(note, load)
    note("one link cut: longest wait for a write "
         f"{gap(history, began, ended):.2f} s")


def test_links_that_come_and_go(cuttable, note):
    load = cuttable.load(seed=(SEED, 9)).start()
    rng = random.Random(f"{SEED}/9")
    for _ in range(10):
        a, b = rng.sample(cuttable.members, 2)
        cuttable.lab.cut(a.host, b.host, one_way=rng.random() < 0.5)
        time.sleep(rng.random())
        if rng.random() < 0.6:
            cuttable.lab.heal()
    cuttable.lab.heal()
    cuttable.settle()
    load.wait_acked(300)
    judged(note, load)
