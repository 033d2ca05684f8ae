"""Goal: repair, drains and `explain --lost` agree on what the store must keep. That is live data, unfinished uploads,
and deleted data within --gc-delay, but never erased data. P3, P8, P10.

Method: the drives are folders, which are replaced by empty ones, damaged, or put back."""
import contextlib
import json
import os

import pytest

from rig.server import free_port
from rig.storage.damaged_drain import damage
from rig.storage.mirrored import Mirrored
from rig.storage.mistakes import alarms, assert_has, copy_folder, fill, shards, status
from rig.storage.traces import files_holding
from rig.util import blob, eventually

ADVICE = "deleted-data-degraded"


@pytest.fixture
def start(tmp):
    with contextlib.ExitStack() as stack:
        def do(*flags, drives=6):
            s = stack.enter_context(contextlib.closing(
                Mirrored(tmp, "--gc-delay", "24h", "--segment-bytes", "9MiB", *flags, drives=drives)))
            assert s.raw().request("PUT", "bkt").status == 200
            return s
        yield do


def run_jobs(s, *names):
    for name in names:
        s.cli("job", "run", name)


def delete(s, keys):
    for key in keys:
        assert s.raw().request("DELETE", "bkt", key).status == 204


def replace(s, *drives):
    for drive in drives:
        os.rename(s.drives[drive], f"{s.drives[drive]}.old")
    eventually(lambda: all(status(s)["drives"][drive]["state"] != "up" for drive in drives), what="the failures")
    for drive in drives:
        os.mkdir(s.drives[drive])
    eventually(lambda: all(drive["state"] == "up" for drive in status(s)["drives"]), what="the new drives")


def await_receipt(s):
    eventually(lambda: json.loads(s.raw().request("GET", path="/-/erasures").body)["erasures"][-1]["clean"],
               timeout=120, what="the receipt")


def erase(s, key, *more):
    s.cli("erase", f"s3://bkt/{key}", *more)
    await_receipt(s)


def traces(folders, body):
    pieces = [body[at:at + 32] for at in range(0, len(body), 20_000)]
    return {(folder, name) for folder in folders for name in files_holding(folder, pieces)}


def remove_drained(s, drive):
    s.cli("drive", "drain", str(drive))
    eventually(lambda: s.cli("drive", "rm", str(drive), check=False).returncode == 0, timeout=90, what="the drain")


def test_deleted_data_outlasts_three_replaced_drives(start, tmp):
    s = start()
    bodies = fill(s, "k")
    eventually(lambda: shards(s) == 18)
    s.cli("catalogue", "backup", "--output", f"{tmp}/backup")
    delete(s, bodies)
    for drive in range(3):
        replace(s, drive)
        eventually(lambda: shards(s) == 18, what="the rebuild of deleted data")
        s.await_well()
    assert ADVICE not in alarms(s)
    s.stop()
    s.cli("catalogue", "restore", "--data", s.data, *s.drive_flags(), "--from", f"{tmp}/backup", "--force")
    assert_has(s.start(), bodies)


def test_lost_deleted_data_is_advice_and_blocks_no_receipt(start):
    s = start()
    delete(s, fill(s, "k", 2))
    replace(s, 0, 1, 2)
    eventually(lambda: ADVICE in alarms(s))
    s.await_well()
    assert "2 chunks cannot be read" in s.cli("status", text=True).stdout
    erase(s, *fill(s, "erased", 1))
    run_jobs(s, "mend-deleted")
    assert ADVICE not in alarms(s)


@pytest.mark.parametrize("first", ["rebuild", "erasure"])
def test_a_rebuild_of_deleted_data_brings_nothing_erased_back(start, first):
    s = start()
    body = fill(s, "k", 1)["k0"]
    eventually(lambda: shards(s) == 6)
    delete(s, ["k0"])
    if first == "rebuild":
        replace(s, 0)
        eventually(lambda: shards(s) == 6, what="the rebuild of deleted data")
    erase(s, "k0", "--recursive")
    if first == "erasure":
        replace(s, 0)
    run_jobs(s, "mender", "mend-deleted")
    assert (shards(s), traces(s.drives, body)) == (0, set())


@pytest.mark.parametrize("clustered", [False, pytest.param(True, marks=pytest.mark.slow)], ids=["single", "cluster"])
def test_damaged_shards_of_deleted_data_block_no_drain(start, clustered):
    """With 1+1, both shards of an object begin as it does. So some objects have no good shard left."""
    s = start("--ec", "1+1", *("--cluster", f"127.0.0.1:{free_port()}") * clustered, drives=3)
    kept, deleted = fill(s, "kept", 5), fill(s, "deleted", 30)
    s.await_well()
    delete(s, deleted)
    s.stop()
    assert damage(s.drives[0], deleted) & damage(s.drives[1], deleted)
    remove_drained(s.start(), 0)
    s.await_well()
    assert_has(s, kept)


def test_strays_of_erased_data_are_not_handed_on(start, tmp):
    """An earlier state of a drained drive comes back, as if the purge had not reached that disk."""
    s = start("--ec", "1+1", drives=3)
    bodies = fill(s, "k", 12)
    s.stop()
    copy_folder(s.drives[0], f"{tmp}/earlier")
    key = next(key for key, body in bodies.items() if traces(s.drives[:1], body))
    s.start().cli("drive", "drain", "0")
    eventually(lambda: status(s)["drives"][0]["shards"] == 0, what="the drain")
    erase(s, key)
    s.stop()
    copy_folder(f"{tmp}/earlier", s.drives[0])
    s.start()
    eventually(lambda: status(s)["drives"][0]["shards"] == 0, timeout=90, what="the end of the strays")
    assert traces(s.drives[1:], bodies.pop(key)) == set()
    assert_has(s, bodies)


def test_an_erasure_that_waits_holds_up_neither_a_drain_nor_data_deleted_after_it(start):
    """The erasure waits for a failed drive, which can take days. When that is back, no copy escapes the wiping."""
    s = start("--ec", "1+2", drives=5)
    kept, deleted, erased = fill(s, "kept", 3), fill(s, "deleted", 12), fill(s, "erased", 1)
    os.rename(s.drives[4], f"{s.drives[4]}.away")
    eventually(lambda: status(s)["drives"][4]["state"] != "up", what="the failure")
    s.cli("erase", "s3://bkt/erased0")
    eventually(lambda: b"drive 4 is down" in s.cli("erase", "show", "1", check=False).stdout, what="the purge's wait")
    delete(s, deleted)
    assert traces(s.drives[:1], b"".join(deleted.values()))
    remove_drained(s, 0)

    os.rename(f"{s.drives[4]}.away", s.drives[4])
    await_receipt(s)
    assert traces(s.drives[1:], b"".join([*erased.values(), *deleted.values()])) == set()
    assert_has(s, kept)


def test_explain_lists_the_uploads_that_keep_the_store_critical(start):
    s = start()
    s3 = s.client()
    lost = [s3.create_multipart_upload(Bucket="bkt", Key="dump")["UploadId"] for _ in range(2)]
    for upload in lost:
        s3.upload_part(Bucket="bkt", Key="dump", UploadId=upload, PartNumber=7, Body=blob(300_000))
    replace(s, 0, 1, 2)
    sound = s3.create_multipart_upload(Bucket="bkt", Key="sound")["UploadId"]
    s3.upload_part(Bucket="bkt", Key="sound", UploadId=sound, PartNumber=1, Body=blob(300_000))
    eventually(lambda: status(s)["object"]["chunks_lost"] == 2)

    listed = s.cli("explain", "--lost", "s3://bkt", check=False, text=True)
    assert listed.returncode == 0 and "2 unfinished uploads have lost a part" in listed.stderr
    assert [line.split(":")[0] for line in listed.stdout.splitlines()] == [
        *(f"dump  unfinished upload {upload}, part 7" for upload in lost), "all 0 versions can be read"]
    rest = s.raw().request("GET", path="/-/lost", query={"bucket": "bkt", "key": "dump", "version": f"upload:{lost[0]}"})
    assert [upload["upload_id"] for upload in json.loads(rest.body)["lost_uploads"]] == lost[1:]
    assert s.cli("explain", "--lost", "s3://bkt/sound").stderr == b""

    for upload in lost:
        s3.abort_multipart_upload(Bucket="bkt", Key="dump", UploadId=upload)
    assert s.cli("explain", "--lost", "s3://bkt").stderr == b""
    s.await_well()
