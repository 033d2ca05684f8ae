"""Goal: what one server's drives know stops deletion on all servers; a cluster's
restore can be undone, and keeps the erasures that any server remembers. What one
server still reads is not deleted by another.

Method: three servers with flags that make them delete at once what they think
they may."""
import json
import glob
import os
import shutil

import pytest

from rig.cluster.cluster import Cluster
from rig.storage import long_reads
from rig.storage.mistakes import (HASTY, alarms, asides, assert_has, copy_folder, fill,
                                  let_jobs_run, replace_folder, shards, undo_restore)
from rig.server import run_godwit
from rig.util import blob, eventually


@pytest.fixture
def c():
    with Cluster(3, flags=[*HASTY, "--drives", "2"]) as made:
        assert made.raw(0).request("PUT", "bkt").status == 200
        made.backup = os.path.join(made.folder, "backup")
        yield made


def ok(result):
    assert result.returncode == 0, result.stdout + result.stderr
    return result.stdout


def stop_all(c):
    for member in c.live():
        member.stop()


def restore_on_the_first(c):
    stop_all(c)
    first, *others = c.members
    said = ok(run_godwit("catalogue", "restore", "--data", first.data, "--from",
                         c.backup, "--force"))
    for member in others:
        ok(run_godwit("catalogue", "rejoin", "--data", member.data, "--yes"))
    c.start_all()
    return said


def test_a_restore_can_be_undone(c):
    first, second, third = c.members
    old = fill(first, "old")
    ok(first.cli("catalogue", "backup", "--output", c.backup))
    new = fill(second, "new")
    restore_on_the_first(c)
    assert third.raw().delete("bkt", "old0").status == 204
    for member in c.members:
        let_jobs_run(member)
        assert "catalogue-restored" in alarms(member)
    c.kill_all()
    for member in c.members:
        undo_restore(member.data)
    c.start_all()
    assert_has(third, old | new)
    assert "catalogue-behind" in alarms(first)
    ok(second.cli("catalogue", "resume", "--yes"))
    c.settle()
    assert_has(first, old | new)


def test_an_erasure_that_only_another_server_remembers_is_applied(c):
    first, second, _ = c.members
    kept = fill(first, "kept")
    fill(first, "ann/", size=100)
    ok(first.cli("catalogue", "backup", "--output", c.backup))
    ok(first.cli("erase", "s3://bkt/ann/", "--recursive", "--wait"))
    stop_all(c)
    shutil.rmtree(os.path.join(first.data, "meta"))
    for mirror in glob.glob(f"{first.data}/drives/*/catalogue"):
        shutil.rmtree(mirror)
    assert "No catalogue here shows" in restore_on_the_first(c)
    assert set(second.raw().list_keys("bkt")) == set(kept)
    ok(first.cli("catalogue", "resume", "--yes"))
    for member in c.members:
        for aside in asides(member.data):
            shutil.rmtree(aside)
    eventually(lambda: first.cli("receipt", "get", "1").returncode == 0,
               timeout=60, what="a receipt")
    fourth = c.add("z4").start(first.peer_address, first.token())
    servers = json.loads(ok(fourth.cli("status", "--json")))["cluster"]["servers"]
    assert max(server["id"] for server in servers) > 100


def test_one_drive_that_knows_better_stops_every_server(c):
    """Everything else was rolled back, so nothing else can tell."""
    first, second, third = c.members
    fill(first, "old")
    c.settle()
    stop_all(c)
    for member in c.members:
        copy_folder(member.data, member.data + ".old")
    c.start_all()
    c.settle()
    fill(first, "new")
    c.settle()  # no shard is missing, so the count shows that none is on a substitute drive
    eventually(lambda: sum(map(shards, c.members)) == 36)
    stop_all(c)
    drive = os.path.join(third.data, "drives", "0")
    shutil.move(drive, third.data + ".drive")
    for member in c.members:
        replace_folder(member.data + ".old", member.data)
    c.start_all()
    shutil.move(drive, third.data + ".drive-old")
    eventually(lambda: third.status()["drives"][0]["state"] == "failed")
    shutil.move(third.data + ".drive", drive)
    eventually(lambda: {"catalogue-behind", "shards-kept"} <= alarms(first))
    assert second.raw().delete("bkt", "old0").status == 204
    for member in c.members:
        let_jobs_run(member)
        assert member.cli("status").returncode == 1
    assert sum(map(shards, c.members)) == 18 + 3
    ok(first.cli("catalogue", "resume", "--yes"))
    eventually(lambda: sum(map(shards, c.members)) == 12)
    c.settle()


def test_a_download_from_a_server_without_drives_outlasts_its_object_and_the_leader():
    flags = [*long_reads.QUICK_COLLECTION, "--body-rate", "0",  # the download waits
             "--partitions", "2", "--ec", "2+1", "--segment-bytes", "16MiB"]
    with Cluster(3, flags=flags) as c:
        gateway = c.add(c.members[0].zone)
        gateway.more = ["--roles", "gateway"]
        gateway.start(c.members[0].peer_address, c.members[0].token())
        raw = gateway.raw()
        assert raw.request("PUT", "bkt").status == 200
        parts = [blob(long_reads.SIZE), blob(300000, 1)]
        long_reads.put_parts(raw, "k", parts)
        download = long_reads.Download(raw, "k")
        assert raw.put("bkt", "k", b"new").status == 200
        long_reads.await_collection(raw, pinned=2)
        c.leader().stop()
        long_reads.await_collection(raw, pinned=2)
        assert download.yields(b"".join(parts))
        long_reads.await_collection(raw, pinned=0)
