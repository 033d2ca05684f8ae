"""Goal: a single server deletes nothing because of a catalogue that is missing,
old or another store's, and does not start on other drives than it had.

Method: folders are copied, swapped and removed. The server runs with flags that
make it delete at once what it thinks it may; then the folders are put back."""
import glob
import json
import os
import shutil

import pytest

from rig.storage.mirrored import NO_MIRROR
from rig.storage.mistakes import (HASTY, LARGE, alarms, assert_has, copy_folder, fill, frozen,
                                  let_jobs_run, replace_folder, shards, status)
from rig.s3.s3http import head_bytes
from rig.server import free_port, run_godwit
from rig.util import MIB, blob, eventually


@pytest.fixture
def drives(tmp):
    return [os.path.join(tmp, f"drive{i}") for i in range(6)]


def drive_flags(drives):
    return [word for drive in drives for word in ("--drive", drive)]


@pytest.fixture
def store(make_server, drives):
    s = make_server(*HASTY, *drive_flags(drives))
    assert s.raw().request("PUT", "bkt").status == 200
    s.meta = os.path.join(s.data, "meta")
    return s


def refused_start(data, *flags):
    result = run_godwit("server", "--data", data, "--listen", "127.0.0.1:0",
                        *flags)
    assert result.returncode in (1, 2), result
    return result.stderr


@pytest.mark.parametrize("running", (False, True))
def test_a_rolled_back_catalogue_is_read_only_until_the_new_one_is_back(
        store, tmp, running):
    old = fill(store, "old")
    if running:
        with frozen(store):
            copy_folder(store.meta, tmp + "/old")
    else:
        store.stop()
        copy_folder(store.meta, tmp + "/old")
        store.start()
    new = fill(store, "new")
    store.stop()
    shutil.move(store.meta, tmp + "/new")
    shutil.move(tmp + "/old", store.meta)
    verified = store.verify(check=False)
    assert verified.returncode == 1 and b"catalogue-rolled-back" in verified.stdout
    for kill in (True, False):
        store.start()
        let_jobs_run(store)
        assert alarms(store) == {"catalogue-rolled-back", "shards-kept"}
        assert_has(store, old)
        for reply in (store.raw().put("bkt", "k", b"x"),
                      store.raw().put("bkt", "k", blob(LARGE)),
                      store.raw().delete("bkt", "old0")):
            assert reply.status == 503 and b"read-only" in reply.body
        assert store.metrics()["godwit_kept_shards"] == 18
        assert store.metrics()["godwit_deletion_paused"] == 1
        health = store.raw().request("GET", path="/-/health", sign=False)
        assert (health.status, json.loads(health.body)["state"]) == (503, "failing")
        said = store.cli("status", check=False)
        assert said.returncode == 1 and b"godwit diagnose" in said.stdout
        said = store.cli("catalogue", "resume", "--yes", check=False)
        assert said.returncode == 1 and b"godwit diagnose" in said.stderr
        store.kill9() if kill else store.stop()
    replace_folder(tmp + "/new", store.meta)
    store.start()
    assert_has(store, old | new | fill(store, "more"))
    assert alarms(store) == set()


def test_a_rollback_is_noticed_after_a_kill(store, tmp):
    store.stop()
    copy_folder(store.meta, tmp + "/old")
    store.start()
    fill(store, "new", 1)
    store.kill9()
    replace_folder(tmp + "/old", store.meta)
    store.start()
    let_jobs_run(store)
    assert "catalogue-rolled-back" in alarms(store) and shards(store) >= 5


def test_a_start_that_changed_nothing_is_no_history(store, tmp):
    bodies = fill(store, "k")
    let_jobs_run(store)
    store.stop()
    copy_folder(store.meta, tmp + "/copy")
    store.start()
    assert_has(store, bodies)
    store.stop()
    replace_folder(tmp + "/copy", store.meta)
    store.start()
    assert alarms(store) == set()


def test_a_rolled_back_catalogue_can_be_accepted(store, tmp):
    s3 = store.client()
    s3.put_bucket_versioning(Bucket="bkt",
                             VersioningConfiguration={"Status": "Enabled"})
    old = fill(store, "old")
    store.stop()
    copy_folder(store.meta, tmp + "/old")
    store.start()
    lost = s3.put_object(Bucket="bkt", Key="k", Body=blob(LARGE))["VersionId"]
    store.stop()
    replace_folder(tmp + "/old", store.meta)
    said = run_godwit("catalogue", "recover", "--data", store.data, "--yes", "--accept-loss")
    assert said.returncode == 0 and "drives have seen later" in said.stdout, said
    store.start()
    assert s3.put_object(Bucket="bkt", Key="k", Body=b"")["VersionId"] > lost
    let_jobs_run(store)
    assert alarms(store) == {"catalogue-restored", "shards-kept"}
    assert shards(store) == 24
    store.cli("catalogue", "resume", "--yes")
    eventually(lambda: shards(store) == 18 and alarms(store) == set())
    store.restart()
    assert alarms(store) == set()
    assert_has(store, old)


def test_the_catalogue_of_another_store_deletes_nothing(store, make_server, tmp):
    bodies = fill(store, "k")
    other = make_server()
    assert other.raw().request("PUT", "other").status == 200
    other.stop()
    store.stop()
    for name in ("meta", "master.key"):
        shutil.move(os.path.join(store.data, name), tmp)
        shutil.move(os.path.join(other.data, name), store.data)
    store.start()
    let_jobs_run(store)
    assert "catalogue-rolled-back" in alarms(store)
    store.stop()
    replace_folder(tmp + "/meta", store.meta)
    shutil.copy(tmp + "/master.key", store.data)
    assert_has(store.start(), bodies)


def test_a_drive_without_marks_keeps_what_the_catalogue_does_not_know(
        store, tmp, drives):
    """So do the drives of an older release."""
    store.flags += NO_MIRROR
    store.stop()
    copy_folder(store.meta, tmp + "/old")
    fill(store.start(), "new")
    store.stop()
    replace_folder(tmp + "/old", store.meta)
    for drive in drives:
        os.remove(os.path.join(drive, "history"))
        shutil.rmtree(os.path.join(drive, "catalogue"))
    for _ in range(2):
        store.start()
        let_jobs_run(store)
        assert alarms(store) == {"shards-kept"} and shards(store) == 18
        store.kill9()
    said = store.start().cli("catalogue", "resume", check=False)
    assert said.returncode == 2 and b"--yes" in said.stderr
    store.cli("catalogue", "resume", "--yes")
    eventually(lambda: shards(store) == 0 and alarms(store) == set())
    assert b"nothing was paused" in store.cli("catalogue", "resume",
                                              "--yes").stdout


def test_what_a_crash_leaves_is_collected_without_an_alarm(store):
    raw = store.raw()
    head = raw.signed_head("PUT", "/bkt/cut")
    head.append(("Content-Length", str(60 * MIB)))
    with raw.socket() as sock:
        sock.sendall(head_bytes("PUT", "/bkt/cut", head) + blob(20 * MIB))
        eventually(lambda: shards(store) >= 6)
        store.kill9()
    store.start()
    eventually(lambda: shards(store) == 0)
    assert alarms(store) == set()


def test_deletions_that_a_drive_missed_explain_its_orphans(store, tmp, drives):
    store.stop()
    store.flags += ["--bundle", "0"]
    bodies = fill(store.start(), "k", 300, 5000)
    store.stop()
    copy_folder(drives[0], tmp + "/drive")
    store.start()
    store.client().delete_objects(Bucket="bkt", Delete={
        "Objects": [{"Key": key} for key in bodies]})
    eventually(lambda: status(store)["catalogue"]["garbage"] == 0)
    store.stop()
    replace_folder(tmp + "/drive", drives[0])
    store.start()
    eventually(lambda: shards(store) == 0)
    assert alarms(store) == set()


def test_a_segment_whose_header_was_zeroed_is_not_taken_for_free(store, drives):
    bodies = fill(store, "k")
    store.stop()
    for path in glob.glob(os.path.dirname(drives[0]) + "/drive*/*.seg"):
        with open(path, "r+b") as segment:
            segment.write(bytes(4096))
    assert_has(store.start(), bodies | fill(store, "more"))


@pytest.mark.parametrize("cluster", (False, True))
def test_a_start_without_catalogue_and_mirror_fails_and_leaves_nothing(
        make_server, tmp, drives, cluster):
    flags = [*drive_flags(drives), *NO_MIRROR]
    flags += ["--cluster", f"127.0.0.1:{free_port()}"] * cluster
    s = make_server(*HASTY, *flags)
    assert s.raw().request("PUT", "bkt").status == 200
    bodies = fill(s, "k")
    s.stop()
    assert "catalogue restore" in refused_start(tmp + "/empty", *flags)
    assert not os.path.exists(tmp + "/empty")
    shutil.move(s.data + "/meta", tmp)
    before = sorted(glob.glob(s.data + "/**", recursive=True))
    assert "is missing" in refused_start(s.data, *flags)
    assert sorted(glob.glob(s.data + "/**", recursive=True)) == before
    shutil.move(tmp + "/meta", s.data)
    assert_has(s.start(), bodies)


def test_a_lost_cluster_file_is_named_with_its_content(store, drives):
    store.stop()
    path = os.path.join(store.data, "cluster")
    with open(path) as file:
        content = file.read()
    os.remove(path)
    assert content.split()[2] in refused_start(store.data, *drive_flags(drives))
    assert not os.path.exists(path)


@pytest.mark.parametrize("cluster", (False, True))
def test_other_drives_are_refused_unless_they_are_meant(make_server, tmp, drives,
                                                        cluster):
    more = ["--cluster", f"127.0.0.1:{free_port()}"] * cluster
    s = make_server(*more, *drive_flags(drives))
    assert s.raw().request("PUT", "bkt").status == 200
    bodies = fill(s, "k")
    s.stop()

    def refused(folders):
        return refused_start(s.data, *more, *drive_flags(folders))

    assert drives[0] in refused([])
    assert not os.path.exists(s.data + "/drives")
    assert "drives" in refused(drives[:5])
    typo = [tmp + "/typo"] + drives[1:]
    assert "--accept-new-drives" in refused(typo)
    copy_folder(drives[1], tmp + "/copy")
    assert "is a copy" in refused([drives[0], tmp + "/copy"] + drives[2:])
    assert "is a copy" in refused([tmp + "/copy", drives[0]] + drives[2:])
    assert "both hold drive 1" in refused(drives[:5] + [tmp + "/copy"])
    assert "drives" in refused(drives[1:])
    assert "--accept-new-drives" in refused(typo[::-1])
    for drive in drives[:3]:
        shutil.move(drive, drive + ".away")
    assert "3 of this server's drives are empty" in refused(drives)
    for drive in drives[:3]:
        replace_folder(drive + ".away", drive)
    # A drive that has moved is still the same drive.
    shutil.move(drives[2], tmp + "/moved")
    typo[2] = drives[2] = tmp + "/moved"
    s.flags = more + drive_flags(drives)
    assert_has(s.start(), bodies)
    s.stop()
    s.flags = more + drive_flags(typo) + ["--accept-new-drives"]
    assert_has(s.start(), bodies)
    s.flags.pop()
    assert_has(s.restart(), bodies)


def drive_ids(folders):
    ids = []
    for folder in folders:
        with open(folder + "/drive", "rb") as file:
            ids.append(int.from_bytes(file.read()[6:8], "little"))
    return ids


@pytest.mark.parametrize("cluster", (False, True))
def test_the_order_of_the_drives_does_not_matter(make_server, tmp, drives, cluster):
    more = ["--cluster", f"127.0.0.1:{free_port()}"] * cluster
    s = make_server(*more, *drive_flags(drives))
    assert s.raw().request("PUT", "bkt").status == 200
    bodies = fill(s, "k")

    def start(folders):
        s.flags = more + drive_flags(folders)
        assert_has(s.start(), bodies)
        s.stop()

    s.stop()
    start(drives[::-1])
    result = run_godwit("verify", "--data", s.data, *drive_flags(drives[3:] + drives[:3]))
    assert result.returncode == 0, result
    # Two disks change their mount points, and one of them is new.
    shutil.rmtree(drives[0])
    shutil.move(drives[1], drives[0])
    os.mkdir(drives[1])
    start(drives)
    # There is no record of the paths, and another folder is missing.
    os.remove(s.data + "/drive-paths")
    shutil.rmtree(drives[4])
    start(drives[::-1])
    assert drive_ids(drives[i] for i in (0, 2, 3, 5)) == [1, 2, 3, 5]
