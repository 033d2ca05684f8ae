"""Goal: clusters of four and five servers, of clocks that differ and of zones
on bad wires are one store, too (P1, P2, P3), and what is locked stays so (P7).
Method: as in test_three_servers.py, each test with a cluster of its own."""
import time

import pytest

from rig.cluster import cluster as cluster_module
from rig.cluster import netlab
from rig import wall_clock
from rig.cluster.cluster import SIZES, Cluster, bucket_of, persist
from rig.cluster.history import SEED, first_write_after, judged
from rig.s3.s3http import checksum
from rig.util import blob, eventually

pytestmark = pytest.mark.skipif(
    cluster_module.why_not() is not None,
    reason=str(cluster_module.why_not()))


def test_who_has_no_vote_finds_out_too():
    with Cluster(4) as c:
        def voters():
            named = {s["address"]: s["catalogue"] for s in
                     c.members[0].status()["cluster"]["servers"]}
            return [m for m in c.members
                    if named[m.peer_address] in ("votes", "leads")]
        eventually(lambda: len(voters()) == 3)
        lost = voters()[:2]
        for member in lost:
            member.kill9()
        assert len(c.live()) == 2
        for member in c.live():
            eventually(lambda: member.health("ready") == 503)
        lost[0].start()
        for member in c.live():
            member.wait_ready()


def test_two_of_five_dead_and_the_rest_goes_on(note, request):
    with Cluster(5, flags=["--ec", "3+2"]) as c:
        name = bucket_of(request, c.raw(0))
        bodies = {f"k{i}": blob(size, i) for i, size in enumerate(SIZES)}
        for key, body in bodies.items():
            assert c.raw(1).put(name, key, body).status == 200
        load = c.load(seed=(SEED, 10), clients=8).start()
        load.wait_acked(200)
        leader = c.leader()
        other = next(m for m in c.members if m is not leader)
        for victim in (leader, other):
            victim.kill9()
        load.wait_acked(200)
        for member in c.live():
            for key, body in bodies.items():
                assert persist(lambda: member.raw().get(
                    name, key)).body == body
        c.start_all()
        c.settle()
        judged(note, load)


def test_servers_whose_clocks_differ(note, tmp_path):
    """By ten minutes, and one that jumps: order does not come from
    clocks."""
    clocks = [wall_clock.WallClock(str(tmp_path)) for _ in range(3)]
    clocks[1].set(400)
    clocks[2].set(-400)
    with Cluster(3, clocks=clocks) as c:
        load = c.load(seed=(SEED, 11)).start()
        for seconds in (-800, 800, 0):
            load.wait_acked(200)
            clocks[0].set(seconds)
        load.wait_acked(200)
        c.leader().kill9()
        load.wait_acked(200)
        c.start_all()
        c.settle()
        judged(note, load)


def test_one_clock_far_ahead_does_not_make_the_time(note, tmp_path):
    """Retention goes by what a majority has on its clocks."""
    clocks = [wall_clock.WallClock(str(tmp_path)) for _ in range(3)]
    clocks[1].set(800)
    clocks[2].set(-400)
    with Cluster(3, clocks=clocks) as c:
        def latest():
            return max(m.status()["catalogue"]["clock_ms"]
                       for m in c.live()) / 1000

        start = latest()
        end = time.monotonic() + 60
        while latest() < start + 5:
            assert time.monotonic() < end, "it does not go on"
            time.sleep(0.5)
        assert abs(latest() - time.time()) < 120

        # By the second server's own clock, this retention has ended.
        until = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() + 700))
        persist(lambda: c.raw(0).request("PUT", "locked", headers=[
            ("x-amz-bucket-object-lock-enabled", "true")]))
        version = persist(lambda: c.raw(0).put("locked", "k", b"x", [
            ("x-amz-checksum-crc32", checksum("crc32", b"x")),
            ("x-amz-object-lock-mode", "COMPLIANCE"),
            ("x-amz-object-lock-retain-until-date", until)])).headers["x-amz-version-id"]
        reply = persist(lambda: c.raw(1).request("DELETE", "locked", "k", {"versionId": version}),
                        wanted=(204, 403))
        assert reply.code == "AccessDenied"


def test_a_lock_holds_after_all_clocks_were_ahead(tmp_path):
    """The time follows a majority back; a lock of five minutes would else be
    over when it is put."""
    clocks = [wall_clock.WallClock(str(tmp_path)) for _ in range(3)]
    for clock in clocks:
        clock.set(800)
    with Cluster(3, clocks=clocks) as c:
        def ahead():
            return c.members[0].status()["catalogue"]["clock_ms"] / 1000 - time.time()

        eventually(lambda: ahead() > 700, timeout=60)
        store = c.members[0].raw()
        assert store.request("PUT", "locked", headers={
            "x-amz-bucket-object-lock-enabled": "true"}).status == 200
        for clock in clocks:
            clock.set(0)
        eventually(lambda: ahead() < 60, timeout=60)
        until = time.strftime("%Y-%m-%dT%H:%M:%SZ",
                              time.gmtime(time.time() + 300))
        reply = store.request("PUT", "locked", "k", body=b"kept", headers={
            "x-amz-object-lock-mode": "COMPLIANCE",
            "x-amz-object-lock-retain-until-date": until})
        assert reply.status == 200, reply
        version = reply.headers["x-amz-version-id"]
        for member in c.members:
            reply = member.raw().request("DELETE", "locked", "k",
                                         query=[("versionId", version)])
            assert reply.status == 403, reply


@pytest.mark.parametrize("how", (
    {"delay": 0.02, "jitter": 0.005}, {"delay": 0.002, "loss": 0.02}),
    ids=("far apart", "lossy"))
def test_zones_on_bad_wires(note, how):
    """Wires between the servers, not to the clients: 40 ms there and back,
    or two packets of a hundred lost."""
    with netlab.Lab(wire=True) as lab:
        if not lab.separate:
            pytest.skip(lab.why)
        with Cluster(3, lab=lab) as c:
            for i, a in enumerate(c.members):
                for b in c.members[i + 1:]:
                    lab.link(a.host, b.host, **how)
            load = c.load(seed=(SEED, 12), timeout=5.0).start()
            load.wait_acked(300, timeout=120)
            moment = time.monotonic()
            c.leader().kill9()
            load.wait_acked(200, timeout=120)
            c.start_all()
            c.settle()
            history = judged(note, load)
            note("first write after the death of the leader: "
                 f"{first_write_after(history, moment):.2f} s")
