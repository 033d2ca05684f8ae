"""Goal: servers that joined are one store: what one has acknowledged all
have (P1, P2), whichever dies (P3). Method: real servers on machines of their
own (netlab.py); histories of clients at all gateways, judged by linear.py;
harm in the middle. Times until service goes on are printed, not judged."""
import random
import time
import urllib.error
import urllib.request

import pytest

from rig.cluster import cluster as cluster_module
from rig.cluster.cluster import SIZES, bucket_of, persist
from rig.cluster.history import SEED, first_write_after, gap, judged
from rig.util import blob, etag, eventually

pytestmark = pytest.mark.skipif(
    cluster_module.why_not() is not None,
    reason=str(cluster_module.why_not()))


# In peace.

def test_what_one_takes_all_have(healthy, request):
    name = bucket_of(request, healthy.raw(0))
    for i, size in enumerate(SIZES):
        writer = healthy.raw(i % 3)
        body = blob(size, i)
        assert writer.put(name, f"k{i}", body).status == 200
        for j in range(3):
            reply = healthy.raw(j).get(name, f"k{i}")
            assert (reply.status, reply.headers["etag"]) == (
                200, etag(body))
            assert reply.body == body
    for j in range(3):
        assert set(healthy.raw(j).list_keys(name)) == {
            f"k{i}" for i in range(len(SIZES))}
    for i in range(len(SIZES)):
        assert healthy.raw(i % 3).delete(name, f"k{i}").status == 204
        for j in range(3):
            assert healthy.raw(j).get(name, f"k{i}").status == 404
    for j in range(3):
        assert healthy.raw(j).list_keys(name) == {}


def test_versions_are_the_same_on_all(healthy, request):
    name = bucket_of(request, healthy.raw(0))
    reply = healthy.raw(1).request(
        "PUT", name, query=[("versioning", "")],
        body=b"<VersioningConfiguration><Status>Enabled</Status>"
             b"</VersioningConfiguration>")
    assert reply.status == 200, reply
    made = []
    for i, size in enumerate(SIZES[:5]):
        reply = healthy.raw(i % 3).put(name, "k", blob(size, i),
                                       {"x-amz-tagging": f"n={i}"})
        made.append((reply.headers["x-amz-version-id"], blob(size, i)))
    assert len({version for version, _ in made}) == len(made)
    reply = healthy.raw(2).delete(name, "k")
    assert reply.headers["x-amz-delete-marker"] == "true"
    marker = reply.headers["x-amz-version-id"]
    for j in range(3):
        assert healthy.raw(j).get(name, "k").headers[
            "x-amz-version-id"] == marker
        for version, body in made:
            reply = healthy.raw(j).get(name, "k",
                                       query=[("versionId", version)])
            assert (reply.status, reply.body) == (200, body)
            assert reply.headers["x-amz-tagging-count"] == "1"
        listing = healthy.raw(j).request("GET", name,
                                         query=[("versions", "")])
        assert listing.body.count(b"<Version>") == len(made)
        assert listing.body.count(b"<DeleteMarker>") == 1
    for i, version in enumerate([marker] + [v for v, _ in made]):
        reply = healthy.raw(i % 3).request("DELETE", name, "k",
                                           query=[("versionId", version)])
        assert reply.status == 204
        assert reply.headers["x-amz-version-id"] == version
    assert healthy.raw(0).request("DELETE", name).status == 204


def test_status_shows_every_server_on_every_server(healthy):
    for member in healthy.members:
        text = member.cli("status")
        assert text.returncode == 0, text
        for other in healthy.members:
            assert other.peer_address in text.stdout, text.stdout


def test_all_gateways_are_one_register(healthy, note):
    load = healthy.load(seed=(SEED, 1)).start()
    load.wait_acked(2000)
    judged(note, load)


def test_one_key_through_all_gateways(healthy, note):
    load = healthy.load(seed=(SEED, 2), keys=1, clients=9).start()
    load.wait_acked(1000)
    judged(note, load)


# Death.

def test_kill_9_of_the_leader_under_load(healthy, note):
    load = healthy.load(seed=(SEED, 3)).start()
    load.wait_acked(300)
    moments = []
    for _ in range(3):
        leader = healthy.leader()
        moments.append(time.monotonic())
        leader.kill9()
        load.wait_acked(300)
        assert healthy.leader() is not leader
        leader.start()
        load.wait_acked(100)
    history = judged(note, load)
    note("until the first write after the death of the leader: " + ", ".join(
        f"{first_write_after(history, m):.2f} s" for m in moments))


def test_kill_9_of_a_follower_under_load(healthy, note):
    load = healthy.load(seed=(SEED, 4)).start()
    load.wait_acked(300)
    leader = healthy.leader()
    victim = next(m for m in healthy.members if m is not leader)
    began = time.monotonic()
    victim.kill9()
    load.wait_acked(300)
    ended = time.monotonic()
    victim.start()
    load.wait_acked(300)
    history = judged(note, load)
    note("longest wait for a write with a follower dead: "
         f"{gap(history, began, ended):.2f} s")


@pytest.mark.parametrize("index", range(3))
def test_any_one_dead_and_the_rest_goes_on(healthy, request, index):
    name = bucket_of(request, healthy.raw(0))
    bodies = {f"before{i}": blob(size, i) for i, size in enumerate(SIZES)}
    for key, body in bodies.items():
        assert healthy.raw(0).put(name, key, body).status == 200
    healthy.members[index].kill9()
    left = [m.raw() for m in healthy.live()]
    assert len(left) == 2
    for i, size in enumerate(SIZES):
        body = bodies[f"during{i}"] = blob(size, 100 + i)
        persist(lambda: left[i % 2].put(name, f"during{i}", body))
    for s3 in left:
        for key, body in bodies.items():
            assert persist(lambda: s3.get(name, key)).body == body
        assert set(s3.list_keys(name)) == set(bodies)
    healthy.members[index].start()
    for key, body in bodies.items():
        assert persist(lambda: healthy.raw(index).get(name,
                                                      key)).body == body


def test_a_majority_dead_takes_no_write_and_loses_none(healthy, request):
    name = bucket_of(request, healthy.raw(0))
    assert healthy.raw(0).put(name, "k", b"1").status == 200
    healthy.members[1].kill9()
    healthy.members[2].kill9()
    try:
        reply = healthy.raw(0).put(name, "k", b"2", timeout=20)
        assert reply.status == 503, reply
    except OSError:
        pass  # no answer is no acknowledgement
    healthy.start_all()
    healthy.settle()
    for i in range(3):
        reply = persist(lambda: healthy.raw(i).get(name, "k"))
        assert reply.body in (b"1", b"2")
    persist(lambda: healthy.raw(2).put(name, "k", b"3"))
    assert healthy.raw(0).get(name, "k").body == b"3"


def test_without_a_majority_no_load_balancer_sends_anybody_here(healthy):
    """... and it is ready again by itself."""
    left = healthy.members[0]
    healthy.members[1].kill9()
    healthy.members[2].kill9()
    eventually(lambda: left.health("ready") == 503)
    with pytest.raises(urllib.error.HTTPError) as refused:
        urllib.request.urlopen(f"{left.endpoint}/-/ready", timeout=10)
    assert refused.value.read() == (
        b"the catalogue has no leader confirmed by a majority of the voters\n")
    assert left.status()["ready"] is False
    said = left.cli("status")
    assert said.returncode == 1
    assert "NOT READY  the catalogue has no leader" in said.stdout
    metrics = urllib.request.urlopen(f"{left.endpoint}/-/metrics").read()
    assert b"\ngodwit_ready 0\n" in metrics
    with pytest.raises(urllib.error.HTTPError) as failing:
        urllib.request.urlopen(f"{left.endpoint}/-/health?detail")
    assert b"no leader confirmed by a majority of the voters" in failing.value.read()
    # This answer is begun before the catalogue is read.
    assert left.raw().request("GET", path="/-/links").status == 503
    assert left.health("live") == 200
    healthy.members[1].start()
    left.wait_ready()


def test_all_killed_at_once_and_started_again(healthy, note):
    load = healthy.load(seed=(SEED, 5)).start()
    rng = random.Random(f"{SEED}/5")
    for _ in range(3):
        load.wait_acked(300)
        time.sleep(rng.random() * 0.1)
        healthy.kill_all()
        began = time.monotonic()
        healthy.start_all()
        note(f"all ready again in {time.monotonic() - began:.2f} s")
    load.wait_acked(200)
    judged(note, load)


def test_a_rolling_restart_under_load(healthy, note):
    load = healthy.load(seed=(SEED, 6)).start()
    began = time.monotonic()
    for member in healthy.members:
        load.wait_acked(200)
        member.stop()
        load.wait_acked(100)
        member.start()
    history = judged(note, load)
    note("longest wait for a write in a rolling restart: "
         f"{gap(history, began):.2f} s")
