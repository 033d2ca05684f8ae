"""Goal: disks are measured rightly, and can be enlarged, filled and replaced under a running server.

Method: each drive has a small file system of its own, which needs root.
"""
import json
import os
import pathlib
import shutil
import subprocess

import pytest

from rig import small_disk
from rig.server import free_port
from rig.storage.damaged_drain import assert_damaged_drive_drains
from rig.storage.mirrored import Mirrored, await_one_base
from rig.storage.mistakes import assert_has, fill, frozen, status
from rig.util import MIB, eventually

make_disk = small_disk.make_disk  # a fixture
SIZE = 150_000
both = pytest.mark.parametrize("clustered", [False, True], ids=["single", "cluster"])


def succeeds(*command):
    return subprocess.run(command, capture_output=True).returncode == 0


@pytest.fixture
def mount(tmp):
    folders = []

    def do(folder, *how):
        os.makedirs(folder, exist_ok=True)
        if not succeeds("mount", *how, folder):
            pytest.skip("this file system cannot be mounted here")
        folders.append(folder)

    yield do
    for folder in reversed(folders):
        succeeds("umount", "--lazy", folder)


@pytest.fixture
def s(tmp, mount):
    server = Mirrored(tmp, "--ec", "2+1", "--reserve", "1MiB", "--segment-bytes", "5MiB", drives=4, start=False)
    yield server
    server.close()


def new_disk(mount, folder, mib=20):
    mount(folder, "-t", "tmpfs", "-o", f"size={mib}m", "none")


def enlarge(folder):
    assert succeeds("mount", "-o", "remount,size=60m", folder)


def start(s, mount, clustered, objects, mib=20):
    for folder in s.drives:
        new_disk(mount, folder, mib)
    if clustered:
        s.more += ["--cluster", f"127.0.0.1:{free_port()}"]
    assert s.start().raw().request("PUT", "bkt").status == 200
    return fill(s, "k", objects, SIZE)


def is_whole(s):
    now = status(s)
    layout = now["cluster"]["layout"] if now.get("cluster") else now
    return now["redundancy"]["state"] == "complete" and layout["moves_left"] == 0


def first_drive(s):
    return status(s)["drives"][0]


def unused(s):
    return [found["says"] for found in status(s)["findings"] if found["name"] == "drive-unused"]


@both
def test_nothing_is_created_below_a_mount_point_whose_disk_is_away(s, mount, clustered):
    point = s.drives[0]
    new_disk(mount, point)
    s.drives[0] = f"{point}/godwit"
    if clustered:
        s.more += ["--cluster", f"127.0.0.1:{free_port()}"]
    s.start().stop()
    assert succeeds("umount", point)
    s.start()
    assert "nothing is mounted" in first_drive(s)["reason"]
    assert os.listdir(point) == []
    os.unlink(f"{s.data}/mounts")  # the operator does want a drive there
    eventually(lambda: os.listdir(point) == ["godwit"])


def test_no_drive_is_made_in_place_of_the_disk_that_also_had_the_data_folder(s, mount):
    point = s.drives[0]
    s.data, s.drives[0] = f"{point}/data", f"{point}/drive"
    del s.drives[3]
    for folder in point, *s.drives[1:]:
        mount(folder, "-t", "tmpfs", "-o", "size=80m", "none")
    await_one_base(s.start())
    s.stop()
    assert succeeds("umount", point)
    assert "nothing is mounted" in first_drive(s.start()).get("reason", "")
    assert not os.path.exists(s.drives[0])


def test_a_disk_that_was_first_mounted_under_the_running_server_is_missed(s, mount):
    with frozen(s.start()):
        new_disk(mount, s.drives[0])
    eventually(lambda: os.path.exists(f"{s.drives[0]}/home"))
    s.stop()
    assert succeeds("umount", s.drives[0])
    shutil.rmtree(s.drives[0])
    assert "nothing is mounted" in first_drive(s.start()).get("reason", "")


@both
def test_a_mount_point_that_has_gone_with_its_disk_is_not_created(s, mount, clustered):
    bodies = start(s, mount, clustered, 2)
    s.stop()
    assert succeeds("umount", s.drives[0])
    os.rmdir(s.drives[0])
    s.start()
    assert "nothing is mounted" in first_drive(s)["reason"]
    assert not os.path.exists(s.drives[0])
    assert_has(s, bodies)
    new_disk(mount, s.drives[0])
    eventually(lambda: first_drive(s)["state"] == "up")


@both
def test_an_enlarged_disk_gets_more_data(s, mount, clustered):
    bodies = start(s, mount, clustered, 60)
    enlarge(s.drives[0])
    eventually(lambda: first_drive(s)["shards"] >= 56 and is_whole(s), timeout=60)  # it had about 45
    s.stop()
    enlarge(s.drives[1])
    s.start()
    eventually(lambda: status(s)["drives"][1]["shards"] >= 56, timeout=60)
    assert_has(s, bodies)


@both
def test_a_smaller_disk_gives_up_the_share_that_does_not_fit(s, mount, clustered):
    s.more += ["--reserve", "6MiB"]  # compaction needs more than a segment, to free the space of what has moved
    # Placement is random, by about 6 shards. The small disk holds 97: it inherits 120, and its fair share is 50.
    bodies = start(s, mount, clustered, 160, mib=40)
    assert succeeds("umount", "--lazy", s.drives[0])
    eventually(lambda: first_drive(s)["state"] == "failed")
    new_disk(mount, s.drives[0], mib=14)
    eventually(lambda: first_drive(s)["state"] == "up" and is_whole(s), timeout=60)
    assert_has(s, bodies)


@both
def test_a_rebuild_that_does_not_fit_leaves_the_space_to_writes(s, mount, clustered):
    bodies = start(s, mount, clustered, 250)
    assert succeeds("umount", "--lazy", s.drives[0])
    eventually(lambda: first_drive(s)["state"] == "failed")
    before = [d["shards"] for d in status(s)["drives"]]
    eventually(lambda: s.cli("drive", "rm", "0", "--force", check=False).returncode == 0)
    if clustered:
        said = json.loads(s.cli("cluster", "rebalance", "--json").stdout)
        assert said["degraded"] > 0 and not said["complete"]
    else:
        assert status(s)["moves_left"] == 0
    assert [d["shards"] for d in status(s)["drives"]] == before
    bodies |= fill(s, "later", 5, SIZE)
    for folder in s.drives[1:]:
        enlarge(folder)
    eventually(lambda: is_whole(s), timeout=60)
    assert_has(s, bodies)


def test_rebalance_does_not_take_moved_slots_for_rebuilt_shards(s, mount):
    s.more += ["--repair-after", "1s"]
    start(s, mount, True, 10)
    s.cli("job", "pause", "mender")
    assert succeeds("umount", "--lazy", s.drives[0])
    eventually(lambda: status(s)["cluster"]["drives"][0]["slots"] == 0)
    assert "not all shards have been checked and rebuilt" in s.cli("cluster", "rebalance", text=True).stdout


def make_full(s, bodies):
    assert not succeeds("dd", "if=/dev/zero", f"of={s.drives[0]}/filler", "bs=1M", "count=21")
    eventually(lambda: fill(s, "more", 2, SIZE) and first_drive(s)["state"] == "full")
    assert "Drive 0 is read-only." not in status(s)["survives"]["says"]


def make_unwritable(s, bodies):
    s.stop()
    if not succeeds("chattr", "-R", "+i", s.drives[0]):
        assert succeeds("mount", "-o", "remount,ro", s.drives[0])
    assert first_drive(s.start())["state"] == "full"
    assert "Drive 0 is read-only." in status(s)["survives"]["says"]


def make_failing(s, bodies):
    with open(pathlib.Path(s.drives[0], "00000000.seg"), "r+b") as file:
        file.seek(8192)
        file.write(bytes(MIB))
    assert_has(s, bodies)
    eventually(lambda: first_drive(s)["corrupt"] > 0)


@both
@pytest.mark.parametrize("spoil", [make_full, make_unwritable, make_failing])
def test_a_disk_is_replaced_without_a_restart(s, mount, clustered, spoil):
    bodies = start(s, mount, clustered, 30)
    spoil(s, bodies)
    if clustered:
        s.cli("drive", "drain", "0")
    remove = ["drive", "rm", "0"] + ([] if clustered else ["--force"])
    eventually(lambda: s.cli(*remove, check=False).returncode == 0, timeout=60)
    eventually(lambda: "can be unmounted" in first_drive(s)["reason"])
    assert "only 3 of the 4 drives" in str(unused(s))
    if clustered and spoil is make_failing:
        left = b"".join(path.read_bytes() for path in pathlib.Path(s.drives[0]).glob("*.seg"))
        assert not any(body[:64] in left for body in bodies.values())
        assert not os.listdir(f"{s.drives[0]}/catalogue")
    eventually(lambda: succeeds("umount", s.drives[0]), what="the release of the disk")
    new_disk(mount, s.drives[0])
    eventually(lambda: first_drive(s)["state"] == "up" and first_drive(s)["shards"] > 0 and is_whole(s), timeout=60)
    assert not unused(s)
    assert_has(s, bodies)


@pytest.mark.parametrize("code", ["2+2", "2+0"], ids=["no spare", "no parity"])
def test_a_single_server_replaces_a_healthy_disk(s, mount, code):
    s.more += ["--ec", code]
    bodies = start(s, mount, False, 20)
    s.cli("drive", "drain", "3")
    bodies |= fill(s, "during", 10, SIZE)
    s.await_well()
    assert unused(s) == ["drive 3 is empty, and gets no data"]
    s.cli("drive", "rm", "3")
    eventually(lambda: succeeds("umount", s.drives[3]), what="the release of the disk")
    assert_has(s, bodies)
    bodies |= fill(s, "without", 30, SIZE)
    new_disk(mount, s.drives[3])
    eventually(lambda: status(s)["drives"][3]["shards"] > 0 and is_whole(s), timeout=60)
    assert_has(s, bodies)


@both
def test_a_drain_that_does_not_fit_warns_and_leaves_the_space_to_writes(s, mount, clustered):
    s.more += ["--segment-bytes", "0", "--reserve", "16MiB"]
    for folder in s.drives:
        mount(folder, "-t", "tmpfs", "-o", "size=119m", "none")
    if clustered:
        s.more += ["--cluster", f"127.0.0.1:{free_port()}"]
    assert s.start().raw().request("PUT", "bkt").status == 200
    bodies = fill(s, "k", 210, MIB)
    warning = s.cli("drive", "drain", "0").stderr

    def has_stopped():
        now = status(s)
        return (now["cluster"]["layout"] if clustered else now)["moves_left"] == 0

    eventually(has_stopped, timeout=60)
    bodies |= fill(s, "later", 5, SIZE)
    assert [d["state"] for d in status(s)["drives"][1:]] == ["up"] * 3
    assert b"the other drives lack about" in warning
    assert_has(s, bodies)


def test_a_drain_warns_if_fewer_drives_may_fail_afterwards(make_server):
    server = make_server("--ec", "4+2", "--drives", "7")
    assert server.cli("drive", "drain", "6").stderr == b""
    assert b"the loss of only 1 drive instead of 2" in server.cli("drive", "drain", "2").stderr


def test_a_drain_outlasts_a_crash_and_can_be_cancelled_or_cut_short(s, mount):
    bodies = start(s, mount, False, 10)
    s.cli("job", "pause", "strays")
    s.cli("drive", "drain", "0")
    assert b"without drive 2, the data" in s.cli("drive", "drain", "2").stderr
    s.cli("drive", "resume", "2")
    assert b"no drive 4" in s.cli("drive", "drain", "4", check=False).stderr
    assert b"not empty yet" in s.cli("drive", "rm", "0", check=False).stderr
    eventually(lambda: s.cli("drive", "rm", "0", "--force", check=False).returncode == 0)
    assert b"was removed" in s.cli("drive", "resume", "0", check=False).stderr
    s.cli("drive", "drain", "1")
    assert b"unreadable without it" in s.cli("drive", "rm", "1", "--force", check=False).stderr
    s.restart(kill=True)
    assert [d["state"] for d in status(s)["drives"][1:]] == ["draining", "up", "up"]
    assert_has(s, bodies)


def test_the_count_of_damage_stays_with_its_disk(s, mount):
    make_failing(s, start(s, mount, False, 30))
    s.await_well()
    count, saved = first_drive(s)["corrupt"], pathlib.Path(s.drives[0], "damage-count")
    eventually(lambda: saved.exists() and int.from_bytes(saved.read_bytes()[:8], "little") >= count)
    assert first_drive(s.restart(kill=True))["corrupt"] >= count
    s.await_well()
    s.cli("drive", "rm", "0", "--force")
    eventually(lambda: succeeds("umount", s.drives[0]), what="the release of the disk")
    new_disk(mount, s.drives[0])
    eventually(lambda: first_drive(s)["state"] == "up")
    assert first_drive(s)["corrupt"] == 0


def test_a_full_drive_is_not_removed_while_objects_need_it(s, mount):
    bodies = start(s, mount, False, 10)
    make_full(s, bodies)
    assert succeeds("umount", "--lazy", s.drives[1])
    eventually(lambda: status(s)["drives"][1]["state"] == "failed")
    assert b"unreadable without it" in s.cli("drive", "rm", "0", "--force", check=False).stderr
    assert_has(s, bodies)


def rounds_of_strays(s):
    return next(job["rounds"] for job in status(s)["jobs"] if job["name"] == "strays")


def test_a_removed_drive_stays_open_until_it_has_handed_on_needed_shards(s, mount):
    bodies = start(s, mount, True, 30)
    assert succeeds("umount", "--lazy", s.drives[1])
    for folder in s.drives[2:]:
        assert not succeeds("dd", "if=/dev/zero", f"of={folder}/filler", "bs=1M", "count=21")
    eventually(lambda: all(d["free_bytes"] < MIB for d in status(s)["drives"][1:]))
    s.cli("drive", "drain", "0")
    s.cli("drive", "rm", "0", "--force", "--accept-loss")
    eventually(lambda: not os.listdir(f"{s.drives[0]}/catalogue"))
    rounds = rounds_of_strays(s)
    eventually(lambda: rounds_of_strays(s) >= rounds + 2)
    for folder in s.drives[2:]:
        os.unlink(f"{folder}/filler")
    new_disk(mount, s.drives[1])
    eventually(lambda: "can be unmounted" in first_drive(s)["reason"] and is_whole(s), timeout=60)
    assert_has(s, bodies)


@pytest.mark.parametrize("spoil, objects", [(make_full, 250), (make_unwritable, 30)])
def test_a_drive_that_cannot_be_emptied_is_closed_if_no_object_needs_it(s, mount, spoil, objects):
    bodies = start(s, mount, True, objects)
    spoil(s, bodies)
    s.cli("drive", "drain", "0")
    eventually(lambda: s.cli("drive", "rm", "0", "--force", check=False).returncode == 0)
    eventually(lambda: succeeds("umount", s.drives[0]), timeout=60, what="the release of the disk")
    assert_has(s, bodies)


def assert_share_one_disk(s):
    now = status(s.start())
    assert all(d["room_bytes"] == d["free_bytes"] // 4 for d in now["drives"])
    eventually(lambda: "4 drives share one disk" in str(status(s)["survives"]))


def test_an_overlay_is_the_file_system_below_it(make_disk, s, mount):
    top = make_disk(64).path
    for name in "lower", "up per", "work":
        os.mkdir(f"{top}/{name}")
    mount(s.drives[0], "-t", "overlay", "-o", f"lowerdir={top}/lower,upperdir={top}/up per,workdir={top}/work", "none")
    s.drives[1:] = [f"{top}/{name}" for name in "abc"]
    assert_share_one_disk(s)


@pytest.mark.skipif(not shutil.which("mkfs.btrfs"), reason="btrfs-progs is not installed")
def test_subvolumes_share_their_own_disk(s, mount, tmp):
    s.drives = []
    for pool in f"{tmp}/a", f"{tmp}/b":
        assert succeeds("truncate", "-s", "128M", f"{pool}.img") and succeeds("mkfs.btrfs", f"{pool}.img")
        mount(pool, "-o", "loop", f"{pool}.img")
        s.drives += [f"{pool}/{n}" for n in range(4)]
    assert all(succeeds("btrfs", "subvolume", "create", folder) for folder in s.drives)
    assert_share_one_disk(s)


def test_a_drain_gives_up_only_the_damaged_shards_of_deleted_objects(tmp):
    assert_damaged_drive_drains(tmp, "--ec", "2+1")
