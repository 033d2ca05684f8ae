"""Goal: small objects that share chunks are as safe in a cluster: a server is
killed while they are put, or while it empties chunks, and every object that
was acknowledged reads at every server.

Method: three real servers; threads put by two of them, one of which dies and
comes back; two thirds are deleted, so that chunks are emptied."""
import contextlib
import http.client
import json
import random
import socket
from concurrent.futures import ThreadPoolExecutor

import pytest

from rig.cluster import cluster as cluster_module
from rig.cluster.cluster import Cluster, persist
from rig.s3.raw_requests import put_head
from rig.together import put_together
from rig.cluster.waiting import await_true

pytestmark = pytest.mark.skipif(
    cluster_module.why_not() is not None,
    reason=str(cluster_module.why_not()))

FLAGS = ["--drives", "2", "--ec", "2+1", "--segment-bytes", "16MiB",
         "--bundle", "256KiB", "--gc-delay", "500ms", "--gc-interval", "300ms"]


def body_of(key):
    rng = random.Random(key)
    sizes = (600, 4000) if key.startswith("small") else (600, 4000, 9000, 66000)
    return rng.randbytes(rng.choice(sizes))


def put_some(raw, keys):
    """Gives those that were acknowledged: the server may die."""
    def put(key):
        try:
            return raw.put("bucket", key, body_of(key)).status == 200
        except (OSError, http.client.HTTPException):
            return False

    with ThreadPoolExecutor(24) as pool:
        return [k for k, good in zip(keys, pool.map(put, keys)) if good]


def share_some(c, keys):
    """Put by a server that does not lead, as it stands still at times."""
    leader = c.leader()
    member = next(m for m in c.live() if m is not leader)
    put_together(member.raw(), "bucket", {k: body_of(k) for k in keys},
                 member.freeze, member.go_on)
    return keys


def moved(member):
    reply = member.raw().request("GET", path="/-/metrics", sign=False)
    return any(line.startswith(b"godwit_bundled_moved_total") and
               not line.endswith(b" 0") for line in reply.body.splitlines())


def delete_most(raw, known):
    """Gives what is left."""
    gone = set(random.Random(1).sample(known, len(known) * 2 // 3))
    for key in gone:
        persist(lambda k=key: raw.delete("bucket", k))
    return sorted(set(known) - gone), sorted(gone)


def check_everywhere(c, left, gone):
    for member in c.members:
        raw = member.raw()
        for key in left:
            reply = raw.get("bucket", key)
            assert reply.status == 200, (member, key, reply)
            assert reply.body == body_of(key), (member, key)
    for key in gone:
        assert c.raw(2).head("bucket", key).status == 404


def test_a_server_dies_while_chunks_are_shared():
    with Cluster(3, flags=FLAGS) as c:
        assert c.raw(0).request("PUT", "bucket").status == 200
        victim = next(m for m in c.members if m is not c.leader())
        there = [m for m in c.members if m is not victim]
        known = share_some(c, [f"a{i}" for i in range(150)])
        with ThreadPoolExecutor(1) as pool:
            dying = pool.submit(put_some, victim.raw(),
                                [f"b{i}" for i in range(400)])
            await_true(lambda: there[0].raw().head("bucket", "b40").status ==
                       200, "it takes puts")
            victim.kill9()
            known += dying.result()
        left, gone = delete_most(there[1].raw(), known)
        await_true(lambda: any(moved(m) for m in there), "chunks are emptied")
        victim.start()
        c.settle()
        check_everywhere(c, left, gone)


def test_who_empties_chunks_dies():
    with Cluster(3, flags=FLAGS) as c:
        assert c.raw(0).request("PUT", "bucket").status == 200
        known = share_some(c, [f"a{i}" for i in range(200)])
        left, gone = delete_most(c.raw(0), known)
        await_true(lambda: any(moved(m) for m in c.members), "it has begun")
        leader = next(m for m in c.members if moved(m))
        there = [m for m in c.members if m is not leader]
        leader.kill9()
        raw = there[0].raw()
        persist(lambda: raw.put("bucket", "others lead", b""))
        more = share_some(c, [f"b{i}" for i in range(200)])
        more, none = delete_most(raw, left + more)
        await_true(lambda: any(moved(m) for m in there), "others go on")
        leader.start()
        c.settle()
        check_everywhere(c, more, gone + none)


def test_small_bodies_leave_the_catalogue_when_many_come():
    """Bodies that would stand in rows share chunks while 64 KiB of such bodies are under
    way, and only then. Large uploads do not count."""
    with Cluster(3, flags=FLAGS) as c:
        raw, keys = c.raw(0), [f"small{i}" for i in range(40)]
        assert raw.request("PUT", "bucket").status == 200

        def in_chunk():
            assert raw.put("bucket", "small0", body_of("small0")).status == 200
            result = c.members[0].cli("explain", "s3://bucket/small0", "--json")
            return any("slice_bytes" in chunk
                       for chunk in json.loads(result.stdout)["chunks"])

        with contextlib.ExitStack() as held:
            def begin(count, size):
                for i in range(count):
                    sock = held.enter_context(
                        socket.create_connection(c.members[0].address))
                    sock.sendall(put_head(raw, "bucket", f"half{i}", size) + b"x")

            begin(20, 5000)
            begin(14, 4096)
            assert not in_chunk()
            begin(2, 4096)
            await_true(in_chunk, "they share chunks")
            assert put_some(raw, keys) == keys
        check_everywhere(c, keys, [])
        await_true(lambda: not in_chunk(), "they stand in rows again")
