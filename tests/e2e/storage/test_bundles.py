"""Goal: small objects that are put at the same time share a chunk (--bundle), and
nobody can tell: each reads, is copied, deleted, encrypted and erased by itself,
whatever becomes of the others. Method: many threads at once; explain says who
shares; drives are lost and damaged; deletes beside reads until chunks are
emptied; verify at the end."""
import os
import random
import shutil
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

from rig.s3.s3http import checksum
from rig.server import run_godwit
from rig.storage.sharing import (SIZES, check_all, chunk_of, explain, leave_one, metric,
                                 one_shared_chunk, put_all, put_until_shared, some)
from rig.together import GROUP
from rig.util import blob, etag, eventually
from rig.year import Year

THREADS = 24
FLAGS = ("--bundle", "256KiB", "--gc-interval", "300ms", "--gc-delay", "500ms",
         "--orphan-age", "3s")
GARBAGE = "godwit_catalogue_garbage"
SEALED = {"x-amz-server-side-encryption": "AES256"}


def test_all_that_can_be_done_with_an_object(make_server):
    s = make_server(*FLAGS)
    s3 = s.raw()
    assert s3.request("PUT", "bkt").status == 200
    bodies = some("k", 150)
    put_until_shared(s, bodies)
    sealed = some("sealed", 60)
    put_until_shared(s, sealed, SEALED)
    bodies.update(sealed)
    check_all(s, bodies)
    for key in ("k3", "k5", "k7", "sealed4", "sealed7"):
        body = bodies[key]
        assert s3.head("bkt", key).headers["content-length"] == str(len(body))
        reply = s3.get("bkt", key, {"range": "bytes=100-299"})
        assert reply.status == 206 and reply.body == body[100:300]
        reply = s3.get("bkt", key, {"range": "bytes=-7"})
        assert reply.body == body[-7:]
        assert s3.put("bkt", "copy-" + key, b"",
                      {"x-amz-copy-source": f"/bkt/{key}"}).status == 200
        assert s3.delete("bkt", key).status == 204
        assert s3.get("bkt", "copy-" + key).body == body
        bodies["copy-" + key] = bodies.pop(key)
    s.restart(kill=True)
    check_all(s, bodies)
    s.stop()
    s.verify()


def test_the_crc64_that_a_client_asks_for_is_that_of_its_slice(make_server):
    s = make_server(*FLAGS)
    assert s.raw().request("PUT", "bkt").status == 200
    body = blob(5000, 1)
    asked = {"x-amz-checksum-crc64nvme": checksum("crc64nvme", body)}
    for prefix, headers in (("plain", asked), ("sealed", asked | SEALED)):
        bodies = {f"{prefix}{i}": body for i in range(GROUP)}
        put_until_shared(s, bodies, headers)
        check_all(s, bodies)


def test_lost_drives_and_a_damaged_shard(make_server):
    s = make_server(*FLAGS, "--drives", "6")
    assert s.raw().request("PUT", "bkt").status == 200
    bodies = some("k", 120)
    put_all(s, bodies)
    s.stop()
    with open(f"{s.drive(2)}/00000000.seg", "r+b") as segment:
        for at in range(8192, 3 << 20, 40000):
            segment.seek(at)
            segment.write(b"damage")
    result = s.verify(check=False)
    assert b"shard corrupt" in result.stdout
    assert b"LOST" not in result.stdout
    s.start()
    check_all(s, bodies)
    s.stop()
    s.verify("--repair", check=False)
    s.verify()


def deleted_beside_reads(s, bodies, rng):
    """Delete most of them while others are read."""
    gone = rng.sample(sorted(bodies), len(bodies) * 2 // 3)
    left = {k: v for k, v in bodies.items() if k not in set(gone)}
    conn = s.raw().connect()

    def drop():
        for key in gone:
            assert s.raw().delete("bkt", key, connection=conn).status == 204

    thread = threading.Thread(target=drop)
    thread.start()
    while thread.is_alive():
        check_all(s, left)
    thread.join()
    return left


def test_hollow_chunks_are_emptied(make_server):
    s = make_server(*FLAGS)
    assert s.raw().request("PUT", "bkt").status == 200
    left = {}
    for turn in range(3):
        bodies = some(f"t{turn}-", 150)
        put_all(s, bodies)
        left.update(deleted_beside_reads(s, bodies, random.Random(turn)))
    eventually(lambda: metric(s, "godwit_bundled_moved_total") > 0)
    check_all(s, left)
    s.restart(kill=True)
    check_all(s, left)
    s.stop()
    s.verify()


def live_bytes(s):
    return metric(s, "godwit_drive_live_bytes")


def test_an_old_chunk_is_freed_at_once_and_an_index_goes_with_its_chunk(make_server):
    s = make_server(*FLAGS)
    assert s.raw().request("PUT", "bkt").status == 200
    key = leave_one(s, *one_shared_chunk(s))
    eventually(lambda: metric(s, GARBAGE) == 0 and live_bytes(s) < 3 * 20500,
               timeout=120, what="three copies of one object are left")
    assert s.raw().delete("bkt", key).status == 204
    eventually(lambda: live_bytes(s) == 0, timeout=120, what="empty drives")
    assert metric(s, "godwit_orphan_shards_total") == 0
    s.stop()
    s.verify()


def resume_is_refused_without(s, drives, tmp_path):
    """The moved objects are found, but too few drives are left to copy them."""
    for i in drives:
        shutil.move(s.drive(i), tmp_path / f"drive{i}")
        open(s.drive(i), "w").close()
    s.flags.append("--accept-new-drives")
    s.start()
    said = s.cli("catalogue", "resume", "--yes", check=False)
    assert said.returncode == 1 and b"small objects" in said.stderr, s.log()
    s.stop()
    for i in drives:
        os.remove(s.drive(i))
        shutil.move(tmp_path / f"drive{i}", s.drive(i))


@pytest.mark.parametrize("more", ((), ("--partitions", "2")))
def test_a_restored_catalogue_reads_what_was_moved_since(make_server, tmp_path, more):
    """The objects move twice, their old chunks are freed, and the catalogue
    that knew the new one is lost."""
    s = make_server(*FLAGS, *more)
    assert s.raw().request("PUT", "bkt").status == 200
    if more:
        s.cli("bucket", "set", "bkt", "--compression", "zstd")
    chunk, bodies = one_shared_chunk(s, at_least=4, body=lambda i: blob(500, i) * 40)
    s.cli("catalogue", "backup", "--output", str(tmp_path / "backup"))
    erased = next(iter(bodies))
    s.cli("erase", f"s3://bkt/{erased}")
    del bodies[erased]
    eventually(lambda: all(chunk_of(s, key) != chunk for key in bodies),
               timeout=120, what="the chunk is rewritten")
    key = leave_one(s, chunk_of(s, next(iter(bodies))), bodies)
    eventually(lambda: metric(s, GARBAGE) == 0, timeout=120,
               what="the old chunks are deleted")
    slots = explain(s, key)["chunks"][0]["shards"]  # the first has the index
    s.cli("class", "add", "WIDE", "--ec", "5+1")  # a new layout makes the restore examine each object
    s.stop()
    said = run_godwit("catalogue", "restore", "--data", s.data, "--from", str(tmp_path / "backup"), "--dry-run").stdout
    assert "has moved" in said and "become unreadable" not in said, said
    shutil.rmtree(f"{s.data}/meta")
    restored = run_godwit("catalogue", "restore", "--data", s.data, "--from",
                          str(tmp_path / "backup"))
    assert restored.returncode == 0, restored
    if not more:
        resume_is_refused_without(s, set(range(6)) - {slots[0]["drive"]}, tmp_path)
    s.start()
    found = eventually(lambda: chunk_of(s, key) != chunk and chunk_of(s, key),
                       timeout=120, what="the object is found")
    check_all(s, {key: bodies[key]})
    s.restart()
    assert chunk_of(s, key) == found, "it was copied without need"


@pytest.fixture
def year(tmp_path):
    store = Year(str(tmp_path), "--bundle", "256KiB")
    yield store
    store.server.close()


def test_deleted_bytes_are_released_within_a_week(year):
    """Their chunk is rewritten though less than half of it was deleted."""
    s = year.server
    assert s.raw().request("PUT", "bkt").status == 200
    bodies = one_shared_chunk(s, at_least=3)[1]
    gone, *others = bodies
    assert s.raw().delete("bkt", gone).status == 204

    year.go_to(7.1)
    eventually(lambda: metric(s, "godwit_bundled_moved_total") >= len(others),
               timeout=120, what="the chunk is rewritten")
    eventually(lambda: metric(s, "godwit_garbage_runs_total") > 0 and
               metric(s, GARBAGE) == 0, timeout=120,
               what="the old chunk is deleted")
    for key in others:
        assert year.request("GET", "bkt", key).body == bodies[key]
    s.stop()
    s.verify()


def test_another_code_for_what_shares_a_chunk(make_server):
    """Recoding is so slow that compaction moves the object that it works on."""
    s = make_server(*FLAGS, "--segment-bytes", "16MiB", "--recode-rate", "1")
    assert s.raw().request("PUT", "bkt").status == 200
    bodies = some("k", 96, (30000,))
    put_until_shared(s, bodies)
    s.cli("bucket", "set", "bkt", "--ec", "2+1")
    eventually(lambda: "now match the bucket's storage settings" in s.log(),
               timeout=180, what="the bucket is recoded")
    assert {explain(s, key)["chunks"][0]["ec"] for key in bodies} == {"2+1"}
    check_all(s, bodies)
    s.stop()
    s.verify()


def test_a_recoded_object_leaves_no_bytes_among_those_of_others(make_server):
    """They would stay outside the zones that its bucket was given. The job
    looks for such chunks each hour, and when it starts."""
    s = make_server(*FLAGS, "--segment-bytes", "16MiB")
    s3 = s.raw()
    for bucket in ("bkt", "other"):
        assert s3.request("PUT", bucket).status == 200
    chunk, bodies = one_shared_chunk(s)
    key, other, *_ = bodies
    assert s3.put("other", key, b"",
                  {"x-amz-copy-source": f"/bkt/{key}"}).status == 200
    assert s3.delete("bkt", key).status == 204
    moved = bodies.pop(key)
    s.cli("bucket", "set", "other", "--ec", "2+1")
    eventually(lambda: chunk.encode() not in s.cli("explain", f"s3://other/{key}", "--json").stdout,
               timeout=120, what="the object is recoded")
    assert s3.get("other", key).body == moved
    s.restart()
    eventually(lambda: chunk_of(s, other) != chunk, timeout=120,
               what="the chunk is rewritten")
    check_all(s, bodies)


def test_what_is_erased_goes_from_its_chunk(make_server):
    """The chunk that it had is written anew without it, though little of it was
    erased, and its shards are deleted."""
    s = make_server(*FLAGS)
    assert s.raw().request("PUT", "bkt").status == 200
    bodies = some("k", 120, (20000,))
    chunks = put_until_shared(s, bodies)
    chunk, keys = max(chunks.items(), key=lambda c: len(c[1]))
    s.cli("erase", f"s3://bkt/{keys[0]}", "--reason", "asked", "--wait")
    del bodies[keys[0]]

    def moved():
        return all(explain(s, key)["chunks"][0]["id"] != chunk
                   for key in keys[1:])

    eventually(moved, what="the others have another chunk")
    check_all(s, bodies)
    eventually(lambda: s.metrics().get("godwit_garbage_runs_total", 0) > 0)
    s.stop()
    s.verify()


def test_a_key_that_all_overwrite(make_server):
    """A chunk may be garbage before its last body is named: that one is stored
    once more, and nobody is told."""
    s = make_server(*FLAGS, "--gc-delay", "0", "--gc-interval", "50ms")
    s3 = s.raw()
    assert s3.request("PUT", "bkt").status == 200
    bodies = [blob(SIZES[i % len(SIZES)], i) for i in range(600)]

    def put(body):
        assert s3.put("bkt", f"k{len(body) % 3}", body).status == 200

    with ThreadPoolExecutor(THREADS) as pool:
        list(pool.map(put, bodies))
    tags = {etag(body): body for body in bodies}
    for i in range(3):
        reply = s3.get("bkt", f"k{i}")
        assert reply.status == 404 or reply.body == tags[reply.headers["etag"]]
    s.stop()
    s.verify()
