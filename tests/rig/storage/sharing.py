"""Small objects that share chunks, in the bucket "bkt" of one server."""
import json
import signal

from rig.together import GROUP, put_together
from rig.util import blob, etag, eventually

SIZES = (512, 700, 4096, 5000, 20000, 65536, 70000, 262144)


def put_all(s, bodies, headers=()):
    tags = put_together(s.raw(), "bkt", bodies,
                        lambda: s.process.send_signal(signal.SIGSTOP),
                        lambda: s.process.send_signal(signal.SIGCONT),
                        list(dict(headers).items()))
    assert headers or tags == [etag(body) for body in bodies.values()]


def check_all(s, bodies):
    s3 = s.raw()
    conn = s3.connect()
    for key, body in bodies.items():
        reply = s3.get("bkt", key, connection=conn)
        assert reply.status == 200, (key, reply)
        assert reply.body == body, f"{key}: other bytes"


def explain(s, key):
    reply = s.raw().request("GET", path="/-/explain",
                            query={"bucket": "bkt", "key": key})
    assert reply.status == 200, reply
    return json.loads(reply.body)


def some(prefix, count, sizes=SIZES):
    return {f"{prefix}{i}": blob(sizes[i % len(sizes)], i)
            for i in range(count)}


def shared(s, bodies):
    """The chunks of which explain says that they are shared, and by whom."""
    chunks = {}
    for key in bodies:
        for chunk in explain(s, key)["chunks"]:
            if "slice_bytes" in chunk:
                chunks.setdefault(chunk["id"], []).append(key)
    return chunks


def metric(s, name):
    return sum(v for k, v in s.metrics().items() if k.startswith(name))


def chunk_of(s, key):
    return explain(s, key)["chunks"][0]["id"]


def put_until_shared(s, bodies, headers=()):
    """Returns the shared chunks. Timing decides whether uploads meet."""
    def share():
        put_all(s, bodies, headers)
        return shared(s, bodies)

    return eventually(share, timeout=120, what="objects share a chunk")


def one_shared_chunk(s, at_least=2, body=lambda i: blob(20000, i)):
    """Returns a chunk and its objects, which have one size. No others exist."""
    bodies = {f"k{i}": body(i) for i in range(GROUP)}

    def fullest():
        found = max(put_until_shared(s, bodies).items(), key=lambda c: len(c[1]))
        return found if len(found[1]) >= at_least else None

    chunk, keys = eventually(fullest, timeout=120, what="enough share a chunk")
    for key in set(bodies) - set(keys):
        assert s.raw().delete("bkt", key).status == 204
    return chunk, {key: bodies[key] for key in keys}


def leave_one(s, chunk, bodies):
    """Deletes all but one object, and returns its key once it has moved."""
    key, *others = bodies
    for other in others:
        assert s.raw().delete("bkt", other).status == 204
    eventually(lambda: chunk_of(s, key) != chunk, timeout=120,
               what="the chunk is rewritten")
    return key
