"""Objects in a cluster that is changed: put, found, and their shards counted."""
import json
import random
import time

SIZES = [100, 5000, 70_000, 300_000, 3_000_000]
WAIT = 120


def body(i):
    return random.Random(i).randbytes(SIZES[i % len(SIZES)])


def fill(c, count=20):
    s3 = c.raw(0)
    assert s3.request("PUT", "bkt").status == 200
    for i in range(count):
        assert c.raw(i % 3).put("bkt", f"k{i}", body(i)).status == 200
    return count


def all_there(c, count, members=None):
    for i in range(count):
        for member in members or c.live():
            got = member.raw().get("bkt", f"k{i}")
            assert got.status == 200, (i, member, got)
            assert got.body == body(i), (i, member)


def explain(member, key):
    reply = member.raw().request("GET", path="/-/explain", query={"bucket": "bkt", "key": key})
    if reply.status == 200:
        return json.loads(reply.body)
    result = member.cli("explain", f"s3://bkt/{key}", "--json")  # It retries, and says what is wrong.
    assert result.returncode == 0, result.stdout + result.stderr
    return json.loads(result.stdout)


def shards_of(member, count):
    return [shard for i in range(count)
            for chunk in explain(member, f"k{i}")["chunks"]
            for shard in chunk["shards"]]


def until(what, say=lambda: "", timeout=WAIT):
    end = time.monotonic() + timeout
    while not what():
        assert time.monotonic() < end, say()
        time.sleep(0.2)


def at_rest(c, member=None):
    """Nothing is to be moved or missing."""
    member = member or c.live()[0]

    def quiet():
        layout = member.status()["cluster"]["layout"]
        return (layout["moves_left"] == 0 and layout["degraded"] == 0
                and layout["epoch"] > 0)
    until(quiet, lambda: member.cli("status").stdout)


def whole(c, count, member=None):
    """Every shard is where the layout has it."""
    member = member or c.live()[0]
    at_rest(c, member)
    until(lambda: all(s["state"] == "here" for s in shards_of(member, count)),
          lambda: str([s for s in shards_of(member, count)
                       if s["state"] != "here"][:5]))


def drives_of(c, number):
    return [d for d in c.live()[0].status()["cluster"]["drives"]
            if d["server"] == number]
