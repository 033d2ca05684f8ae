"""Goal: with any two of six drives gone every object reads byte for byte and
writes go on (P3); no wrong byte is ever returned (P5). Method: move drives
away, remove, freeze and damage them under a running server, then read all."""
import json
import http.client
import io
import itertools
import os
import random
import re
import shutil
import subprocess
import tarfile
import time

import pytest

from rig.storage.drive_contents import SIZES, check, damage, defects, fill, segments
from rig.storage.drive_loss import destroy
from rig.storage.mistakes import status
from rig.util import MIB, blob, eventually


def test_any_two_of_six_drives_gone_at_start(make_server):
    s = make_server()
    fill(s.client())
    for pair in itertools.combinations(range(6), 2):
        s.stop()
        for drive in pair:
            os.rename(s.drive(drive), s.drive(drive) + ".away")
        s.start()
        check(s.client())
        s.stop()
        for drive in pair:
            if os.path.exists(s.drive(drive)):
                shutil.rmtree(s.drive(drive))
            os.rename(s.drive(drive) + ".away", s.drive(drive))
        s.start()


def test_any_two_of_six_drives_gone_after_kill_9(make_server):
    """The main job: put, kill -9, lose two drives, read back."""
    s = make_server()
    fill(s.client())
    s.kill9()
    for drive in (0, 3):
        os.rename(s.drive(drive), s.drive(drive) + ".away")
    s.start()
    check(s.client())


def test_ranges_read_with_two_drives_gone(make_server):
    s = make_server()
    client = s.client()
    fill(client, [9 * MIB])
    s.stop()
    for drive in (1, 2):
        os.rename(s.drive(drive), s.drive(drive) + ".away")
    s.start()
    whole = blob(9 * MIB)
    rng = random.Random(3)
    for _ in range(40):
        first = rng.randrange(len(whole))
        last = min(first + rng.choice([0, 10, 70000, 3 * MIB]),
                   len(whole) - 1)
        got = client.get_object(Bucket="bkt", Key=f"k{9 * MIB}",
                                Range=f"bytes={first}-{last}")
        assert got["Body"].read() == whole[first:last + 1], (first, last)


def test_writes_go_on_with_a_drive_gone_and_survive(make_server):
    s = make_server()
    client = s.client()
    fill(client)
    s.stop()
    os.rename(s.drive(5), s.drive(5) + ".away")
    s.start()
    fill(client, name="during")
    check(client)
    check(client, name="during")
    s.restart(kill=True)
    check(client, name="during")


@pytest.fixture
def disk(tmp):
    """A folder where a disk is mounted, and how to take it out."""
    folder = os.path.join(tmp, "disk")
    os.mkdir(folder)

    def mount(*arguments):
        return subprocess.run(arguments, capture_output=True,
                              check=False).returncode == 0

    if not mount("mount", "-t", "tmpfs", "-o", "size=1G", "disk", folder):
        pytest.skip("who runs this may not mount")
    # Seen elsewhere, too, so that it lives on when it is taken out.
    os.mkdir(f"{folder}.shelf")
    assert mount("mount", "--bind", folder, f"{folder}.shelf")
    yield (folder, lambda: mount("umount", "-l", folder),
           lambda: mount("mount", "--bind", f"{folder}.shelf", folder))
    mount("umount", "-l", folder)
    mount("umount", "-l", f"{folder}.shelf")


def test_a_drive_whose_disk_is_not_mounted_is_away(disk, tmp, make_server):
    folder, unmount, mount = disk
    drives = [os.path.join(tmp, "a"), os.path.join(tmp, "b"),
              os.path.join(folder, "godwit")]
    s = make_server("--ec", "2+1", "--segment-bytes=8MiB", *(f"--drive={d}" for d in drives))
    fill(s.client())

    def row():
        return next(d for d in json.loads(s.cli("status", "--json").stdout)
                    ["drives"] if d["path"] == drives[2])

    held = row()["shards"]
    assert held > 0
    s.stop()
    assert unmount()
    s.start()
    assert row()["state"] == "failed", row()
    assert f"nothing is mounted at {folder} any more" in row()["reason"]
    check(s.client())
    assert os.listdir(folder) == []
    s.stop()
    assert mount()
    s.start()
    assert (row()["state"], row()["shards"]) == ("up", held)
    # Taken out while it serves; then the folder itself is meant.
    assert unmount()
    eventually(lambda: row()["state"] == "failed", what="the loss")
    os.makedirs(drives[2], exist_ok=True)
    eventually(lambda: "nothing is mounted" in row()["reason"])
    os.unlink(os.path.join(s.data, "mounts"))
    eventually(lambda: row()["state"] == "up", what="a new drive")
    check(s.client())


def test_a_refused_start_takes_no_new_drive(tmp, make_server):
    drives = [f"--drive={tmp}/{name}" for name in "abc"]
    s = make_server("--ec", "2+1", "--segment-bytes=8MiB", *drives)
    s.stop()
    s.flags.append(f"--drive={tmp}/new")
    with pytest.raises(AssertionError, match="made with 3 drives"):
        s.start()
    s.flags.pop()
    s.start()
    make_server("--ec", "2+1", "--segment-bytes=8MiB", f"--drive={tmp}/new")


@pytest.mark.parametrize("restart", [False, True])
def test_a_failed_drive_is_removed_and_its_disk_replaced(make_server, restart):
    """The steps are those of a cluster; a store alone keeps its places."""
    s = make_server()
    fill(s.client())

    def remove(drive):
        return s.cli("drive", "remove", drive, "--force",
                     check=False).stderr.decode()

    def row():
        return status(s)["drives"][2]

    def all_shards():
        """Small chunks fill only some slots, and the new disk may get other slots than the old."""
        now = status(s)
        return (now["moves_left"] == 0 and now["redundancy"]["state"] == "complete" and
                sum(drive["shards"] for drive in now["drives"]))

    assert "drive 2 is healthy" in remove("2")
    assert "no drive 77" in remove("77")
    held = eventually(all_shards)
    destroy(s.drive(2))
    eventually(lambda: row()["state"] == "failed", what="the loss")
    assert remove("2") == "" and row()["state"] == "removed"
    if restart:
        s.stop()
    os.mkdir(s.drive(2))
    if restart:
        s.start()
    eventually(lambda: row()["state"] == "up" and row()["shards"] > 0 and all_shards() == held,
               what="the new disk")
    check(s.client())


def test_a_drive_folder_removed_while_serving(make_server):
    s = make_server()
    client = s.client()
    fill(client)
    destroy(s.drive(2))
    check(client)
    fill(client, name="after")
    check(client, name="after")
    os.rename(s.drive(4), s.drive(4) + ".away")
    check(client)
    check(client, name="after")
    assert s.health("ready") == 200
    s.restart(kill=True)
    check(client)
    check(client, name="after")


def test_a_drive_that_refuses_new_files_while_serving(make_server):
    """Immutable folders stand in for a read-only drive."""
    s = make_server()
    client = s.client()
    fill(client)
    drive = s.drive(3)
    frozen = []
    try:
        for folder, _, names in os.walk(drive):
            for path in [folder] + [os.path.join(folder, n) for n in names]:
                frozen.append(path)
        done = subprocess.run(["chattr", "+i", *frozen],
                              stderr=subprocess.PIPE, text=True)
        if done.returncode != 0:
            pytest.skip(f"chattr +i does not work here: {done.stderr[:100]}")
        for turn in range(3):
            fill(client, name=f"during{turn}", seed=turn)
        for turn in range(3):
            check(client, name=f"during{turn}", seed=turn)
        check(client)
        assert s.health("ready") == 200
        s.kill9()
        s.start()
        check(client)
        check(client, name="during2", seed=2)
    finally:
        subprocess.run(["chattr", "-i", *frozen], stderr=subprocess.DEVNULL)


def test_damaged_blocks_are_never_served(make_server):
    """Two drives wholly damaged while serving: each byte still right."""
    s = make_server()
    client = s.client()
    fill(client)
    assert damage(s.drive(0)) + damage(s.drive(4), 2) > 10
    check(client)
    check(client)
    s.restart(kill=True)
    check(client)


def test_truncated_segments_are_survived(make_server):
    s = make_server()
    client = s.client()
    fill(client)
    s.kill9()
    for path in segments(s.drive(1)):
        os.truncate(path, os.path.getsize(path) // 2)
    for path in segments(s.drive(2)):
        os.truncate(path, 0)
    s.start()
    check(client)
    fill(client, name="after")
    check(client, name="after")


def test_too_many_drives_gone_is_an_error_and_never_wrong_bytes(make_server):
    s = make_server()
    client = s.client()
    raw = s.raw()
    fill(client)
    s.stop()
    for drive in (0, 1, 2):
        os.rename(s.drive(drive), s.drive(drive) + ".away")
    try:
        s.start()
    except AssertionError as error:
        assert "drive" in str(error)
    else:
        for size in SIZES:
            try:
                reply = raw.get("bkt", f"k{size}")
            except (http.client.HTTPException, OSError):
                continue  # cut off where the bytes end
            assert reply.status in (200, 500, 503), reply
            if reply.status == 200:
                assert reply.body == blob(size), size
        # Empty drives took their places: a 200 is durable on those.
        reply = raw.put("bkt", "new", blob(100000))
        assert reply.status in (200, 500, 503, 507), reply
        if reply.status == 200:
            assert raw.get("bkt", "new").body == blob(100000)
        assert "level=warn" in s.log(100), "lost drives go unsaid"
        s.stop()
    for drive in (0, 1, 2):
        shutil.rmtree(s.drive(drive), ignore_errors=True)
        os.rename(s.drive(drive) + ".away", s.drive(drive))
    s.start()
    check(client)


def test_verify_reports_damage_and_read_repair_mends_it(make_server):
    s = make_server()
    client = s.client()
    fill(client)
    # A drive that a GET reads: one of parity alone would never be looked at.
    shards = json.loads(s.cli("explain", "--json",
                              f"s3://bkt/k{SIZES[-1]}").stdout)
    drive = shards["chunks"][0]["shards"][0]["drive"]
    s.stop()
    status, said = defects(s)
    assert status == 0, said
    assert damage(s.drive(drive)) > 5
    status, said = defects(s)
    assert status != 0, said
    s.start()
    before = said.count("\n")

    def mended():
        check(client)  # each read repairs what it finds
        s.stop()
        now_status, now = defects(s)
        s.start()
        return now_status == 0 or now.count("\n") < before

    eventually(mended, timeout=60, every=1, what="read repair")


def test_verify_repair_rebuilds_a_lost_drive(make_server, tmp):
    s = make_server()
    s.stop()
    shutil.copytree(s.drive(1), f"{tmp}/empty")
    s.start()
    client = s.client()
    fill(client)
    s.stop()
    # The drive comes back empty. No server may see that, or it would rebuild it.
    shutil.rmtree(s.drive(1))
    shutil.copytree(f"{tmp}/empty", s.drive(1))
    status, said = defects(s)
    assert status != 0, said
    defects(s, "--repair")
    status, said = defects(s)
    assert status == 0, said
    # Whole again: two others may go.
    for drive in (0, 2):
        os.rename(s.drive(drive), s.drive(drive) + ".away")
    s.start()
    check(client)


def test_scrub_finds_damage_unasked_and_has_it_rebuilt(make_server):
    s = make_server("--scrub-interval", "1s")
    client = s.client()
    fill(client)
    s.stop()
    assert damage(s.drive(3)) > 5
    s.start()

    def corrupt():
        said = s.cli("status", check=False).stdout.decode()  # 1 until it is rebuilt
        row = re.search(r"^3 .*", said, re.M).group(0).split()
        return int(row[-2])  # the column CORRUPT

    eventually(corrupt, timeout=30, what="a report of the scrub")

    def has_scrubbed_and_repaired(since):
        passed, metrics = time.monotonic() - since, s.metrics()
        age = max(value for name, value in metrics.items() if name.startswith("godwit_drive_scrub_age_seconds"))
        return age + 1 < passed and metrics["godwit_repairs_waiting"] == 0

    for _ in range(2):  # Repairs that the first pass has begun end during the second.
        began = time.monotonic()
        eventually(lambda: has_scrubbed_and_repaired(began), timeout=120, what="a whole pass of the scrub")
    eventually(lambda: s.cli("status", check=False).returncode == 0, timeout=120, what="a healthy status")
    s.stop()
    assert defects(s)[0] == 0
    s.start()
    check(client)


def tar_of_small_objects(count):
    out = io.BytesIO()
    with tarfile.open(fileobj=out, mode="w") as tar:
        for i in range(count):
            info = tarfile.TarInfo(f"{i:06}")
            info.size = 4097  # just too long for the catalogue
            tar.addfile(info, io.BytesIO(blob(info.size, i)))
    return out.getvalue()


def test_garbage_is_collected_while_much_waits_to_be_rebuilt(make_server):
    s = make_server("--drives", "1", "--ec", "1+0", "--segment-bytes", "16MiB",
                    "--gc-interval", "200ms", "--gc-delay", "200ms")
    client = s.client()
    client.create_bucket(Bucket="bkt")
    client.put_object(Bucket="bkt", Key="any.tar",
                      Body=tar_of_small_objects(2500),
                      Metadata={"snowball-auto-extract": "true"})
    s.stop()
    shutil.rmtree(s.drive(0))  # nothing can be rebuilt, which takes minutes
    s.flags.append("--accept-new-drives")
    s.start()

    def waiting():
        return s.metrics()["godwit_repairs_waiting"] >= 2000

    eventually(waiting, timeout=60, what="a long queue")
    client = s.client()
    client.put_object(Bucket="bkt", Key="new", Body=blob(5000))
    client.delete_object(Bucket="bkt", Key="new")
    eventually(lambda: s.metrics()["godwit_garbage_runs_total"] > 0,
               timeout=60, what="garbage that is collected")
    assert waiting()
    assert s.stop() == 0
