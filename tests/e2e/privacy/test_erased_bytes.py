"""Goal: once the receipt of an erasure can be had, no file of the store has the
bytes of the object, or of its earlier versions and unfinished uploads. Until
then, `godwit erase show` says what the receipt is waiting for. P8.

Method: unencrypted objects are filled with marks, which are looked for in every
file. Garbage would otherwise stay for a week."""
import base64
import json
import os
import shutil
import socket

from rig.s3.s3http import head_bytes
from rig.server import run_godwit
from rig.storage.sharing import check_all, metric, one_shared_chunk, put_until_shared
from rig.together import GROUP
from rig.storage.traces import files_with
from rig.util import blob, eventually

FLAGS = ("--gc-delay", "7d")
MIB = 1 << 20


def marked(kind, size):
    return (mark_of(kind) * (size // 32 + 1))[:size]


def mark_of(kind):
    return blob(32, kind)


def left_in(s, *kinds):
    return files_with(s.data, {base64.b64encode(mark_of(kind)) for kind in kinds})


def start(make_server, *flags):
    s = make_server(*FLAGS, *flags)
    assert s.raw().request("PUT", "bkt").status == 200
    return s


def put(s, key, body, bucket="bkt"):
    assert s.raw().put(bucket, key, body).status == 200


def show(s):
    return json.loads(s.raw().request("GET", path="/-/erasures").body)["erasures"][-1]


def await_reason(s, reason):
    eventually(lambda: reason in show(s)["waiting"], timeout=120, what=reason)
    said = show(s)
    assert (said["clean"], said["drives"]) == (False, "pending")
    assert reason in s.cli("erase", "show", str(said["id"]), text=True).stdout
    assert s.cli("receipt", "get", str(said["id"]), check=False).returncode == 1


def await_receipt(s):
    eventually(lambda: show(s)["clean"], timeout=120, what="the receipt")
    payload = s.cli("receipt", "get", str(show(s)["id"])).stdout.split(b".")[1]
    assert json.loads(base64.urlsafe_b64decode(payload + b"=="))["drives"] == "wiped"


def begin_put(s, key, length, first):
    """Returns the socket of an upload that has sent only the bytes @first."""
    head = s.raw().signed_head("PUT", f"/bkt/{key}") + [("Content-Length", str(length))]
    sock = socket.create_connection(("127.0.0.1", s.port))
    sock.sendall(head_bytes("PUT", f"/bkt/{key}", head) + first)
    return sock


def test_no_earlier_version_or_upload_leaves_a_byte(make_server):
    s = start(make_server, "--partitions", "2")
    s3 = s.client()
    kept = {"bulk": blob(40 * MIB)}  # so that the drives need no compaction
    put(s, "bulk", kept["bulk"])
    for body in (marked("inline", 900), marked("overwritten", MIB), marked("erased", MIB)):
        put(s, "ann", body)
    for kind in ("aborted", "unfinished"):
        upload = dict(Bucket="bkt", Key="ann")
        upload["UploadId"] = s3.create_multipart_upload(**upload)["UploadId"]
        s3.upload_part(**upload, PartNumber=1, Body=marked(kind, 200000))
        if kind == "aborted":
            s3.abort_multipart_upload(**upload)
    s3.create_bucket(Bucket="packed")
    s.cli("bucket", "set", "packed", "--compression", "zstd")
    put(s, "ann", marked("compressed", MIB), "packed")
    s3.delete_object(Bucket="packed", Key="ann")
    # Too little of this chunk is deleted for it to be rewritten soon.
    chunk, small = one_shared_chunk(s, at_least=3, body=lambda i: marked(f"k{i}", 20000))
    deleted = next(iter(small))
    del small[deleted]
    s3.delete_object(Bucket="bkt", Key=deleted)
    kinds = ("inline", "overwritten", "erased", "aborted", "unfinished", "compressed", deleted)
    assert all(left_in(s, kind) for kind in kinds)
    s.cli("erase", "s3://bkt/ann", "--wait")
    assert left_in(s, *kinds) == set()
    await_receipt(s)
    check_all(s, kept | small)
    s.restart(kill=True)
    check_all(s, kept | small)
    s.stop()
    s.verify()


def test_parity_and_the_copies_from_recoding_are_wiped_too(make_server):
    """No mark shows in parity. But when nothing lives, only headers are left."""
    s = start(make_server, "--segment-bytes", "16MiB")
    put_until_shared(s, {f"k{i}": blob(30000, i) for i in range(GROUP)})
    put(s, "large", blob(3 * MIB))
    s.cli("bucket", "set", "bkt", "--ec", "2+1")
    eventually(lambda: "now match the bucket's storage settings" in s.log(),
               timeout=120, what="the bucket is recoded")
    s.cli("erase", "s3://bkt", "--recursive", "--wait")
    s.stop()
    for number in range(6):
        for name in set(os.listdir(s.drive(number))) - {"catalogue"}:
            with open(os.path.join(s.drive(number), name), "rb") as file:
                units = iter(lambda: file.read(4096), b"")
                assert all(len(unit) - unit.count(0) < 3000 for unit in units)


def test_the_receipt_waits_for_a_drive_that_is_away(make_server):
    s = start(make_server)
    put(s, "ann", marked("erased", MIB))
    os.rename(s.drive(1), f"{s.data}/away")
    eventually(lambda: metric(s, "godwit_drive_up") == 5, what="a failed drive")
    s.cli("erase", "s3://bkt/ann")
    await_reason(s, "drive 1 is down")
    os.rename(f"{s.data}/away", s.drive(1))
    await_receipt(s)
    assert left_in(s, "erased") == set()


def test_the_receipt_waits_for_an_upload_and_for_its_orphans(make_server):
    s = start(make_server)
    with begin_put(s, "ann", 20 * MIB, marked("failed", 10 * MIB)):
        eventually(lambda: left_in(s, "failed"), what="the first chunk is stored")
        s.cli("erase", "s3://bkt/ann", "--recursive")
        await_reason(s, "uploads or copies that began earlier")
        eventually(lambda: metric(s, "godwit_drive_live_bytes") >= 12 * MIB,
                   what="all shards of the chunk")
        s.restart(kill=True)
    await_receipt(s)
    assert left_in(s, "failed") == set()


def test_a_store_that_is_never_idle_gives_receipts(make_server):
    """A crash has left an orphan, and an upload begins while the purge looks for such."""
    s = start(make_server, "--partitions", "2")
    with begin_put(s, "lost", 20 * MIB, marked("failed", 10 * MIB)):
        eventually(lambda: left_in(s, "failed"), what="the first chunk is stored")
        s.restart(kill=True)
    s.cli("job", "pause", "orphans")
    s.cli("erase", "s3://bkt/ann", "--recursive")
    await_reason(s, "the job orphans")
    assert left_in(s, "failed"), "only that job may delete an unknown shard"
    body = marked("running", 20 * MIB)
    with begin_put(s, "late", len(body), body[:10 * MIB]) as upload:
        eventually(lambda: left_in(s, "running"), what="the first chunk is stored")
        s.cli("job", "resume", "orphans")
        await_receipt(s)
        assert left_in(s, "failed") == set()
        upload.sendall(body[10 * MIB:])
        assert upload.recv(12) == b"HTTP/1.1 200"
    assert s.raw().get("bkt", "late").body == body


def test_a_read_of_another_deleted_object_runs_to_its_end(make_server):
    s = start(make_server)
    body = blob(48 * MIB)
    put(s, "other", body)
    put(s, "ann", marked("erased", MIB))
    stream = s.client().get_object(Bucket="bkt", Key="other")["Body"]
    first = stream.read(1000)
    assert s.raw().delete("bkt", "other").status == 204
    s.cli("erase", "s3://bkt/ann")
    await_reason(s, "deleted data is still being read")
    assert first + stream.read() == body
    await_receipt(s)


def test_nothing_is_wiped_while_deletion_is_paused(make_server, tmp_path):
    s = start(make_server)
    put(s, "ann", marked("erased", MIB))
    s.cli("catalogue", "backup", "--output", str(tmp_path / "backup"))
    s.stop()
    shutil.rmtree(f"{s.data}/meta")
    assert run_godwit("catalogue", "restore", "--data", s.data, "--from",
                      str(tmp_path / "backup")).returncode == 0
    s.start()
    s.cli("erase", "s3://bkt/ann")
    await_reason(s, "paused")
    assert left_in(s, "erased")
    s.cli("catalogue", "resume", "--yes")
    await_receipt(s)
    assert left_in(s, "erased") == set()


def test_a_paused_job_that_holds_up_an_erasure_is_named(make_server):
    s = start(make_server)
    put(s, "k", blob(MIB))
    for job in ("eraser", "purge"):
        s.cli("job", "pause", job)
    s.cli("erase", "s3://bkt/k")
    assert "paused: eraser, purge" in s.cli("status", text=True).stdout
    for job in ("eraser", "purge"):
        eventually(lambda: show(s)["paused_job"] == job)
        assert f"the job {job} is paused" in s.cli("erase", "show", str(show(s)["id"]), text=True).stdout
        s.cli("job", "resume", job)
    await_receipt(s)
    assert "paused" not in s.cli("status", text=True).stdout
