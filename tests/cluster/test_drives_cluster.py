"""What an operator does to the drives of a cluster, and what it does unasked: they
are emptied, replaced and added, and what was lost with one is rebuilt. P3, P5.

Method: as in test_operating.py.
"""
import os
import shutil

import pytest

from rig.cluster import cluster as cluster_module
from rig.cluster.changing import (all_there, at_rest, drives_of, fill, shards_of, until,
                                  whole)
from rig.server import free_port
from rig.storage.damaged_drain import assert_damaged_drive_drains
from rig.storage.drive_loss import destroy

pytestmark = pytest.mark.skipif(
    cluster_module.why_not() is not None,
    reason=str(cluster_module.why_not()))


def test_the_room_of_a_disk_is_counted_once(three):
    """All three servers are on one file system."""
    def is_counted_once():
        drives = three.members[0].status()["cluster"]["drives"]
        return 0.9 < sum(d["room_bytes"] for d in drives) / drives[0]["free_bytes"] < 1.1
    until(is_counted_once)


@pytest.mark.parametrize("when", ["running", "stopped", "before the removal"])
def test_a_failed_drive_is_removed_and_its_disk_replaced(three, when):
    """A new disk in the place of a removed drive is a new drive."""
    count = fill(three)
    whole(three, count)
    admin, owner = three.members[0], three.members[1]
    failed = owner.status()["drives"][1]["id"]
    folder = os.path.join(owner.data, "drives", "1")
    destroy(folder)
    if when == "before the removal":  # what this server's catalogue has missed
        owner.stop()
    until(lambda: admin.cli("drive", "remove", str(failed),
                            "--force").returncode == 0,
          lambda: admin.cli("drive", "remove", str(failed), "--force").stderr)
    if when == "stopped":
        owner.stop()
    os.makedirs(folder, exist_ok=True)
    if when != "running":
        owner.start()
    until(lambda: len(drives_of(three, 2)) == 6 and
          all(d["state"] == "up" and d["slots"] > 0
              for d in drives_of(three, 2)),
          lambda: owner.cli("status").stdout + owner.log())
    assert failed not in [d["id"] for d in drives_of(three, 2)]
    # The place is as before, and what it has is kept over a start.
    three.settle()
    whole(three, count)
    places = owner.status()["drives"]
    assert [d["path"].rsplit("/", 1)[1] for d in places] == list("012345")
    assert {d["state"] for d in places} == {"up"}, places
    owner.stop()
    owner.start()
    three.settle()
    whole(three, count)
    all_there(three, count)


def test_a_replaced_disk_waits_until_its_drive_can_be_noted(three):
    """Or the next start would refuse it as a drive that it does not know."""
    owner = three.members[1]
    failed = owner.status()["drives"][1]["id"]
    folder = os.path.join(owner.data, "drives", "1")
    noted = os.path.join(owner.data, "identity", "drives")
    shutil.copy(noted, noted + ".kept")
    os.remove(noted)
    os.makedirs(os.path.join(noted, "in the way"))
    destroy(folder)
    until(lambda: three.members[0].cli("drive", "remove", str(failed),
                                       "--force").returncode == 0)
    os.makedirs(folder)
    until(lambda: "could not be registered as a drive" in owner.log(), owner.log)
    owner.stop()
    shutil.rmtree(noted)
    os.rename(noted + ".kept", noted)
    owner.start()
    until(lambda: len(drives_of(three, 2)) == 6 and
          {d["state"] for d in drives_of(three, 2)} == {"up"}, owner.log)
    three.settle()


@pytest.mark.parametrize("when", ["running", "stopped"])
def test_an_empty_folder_is_the_drive_again_that_was_not_removed(three, when):
    """The manual's way to replace a failed drive."""
    count = fill(three)
    whole(three, count)
    owner = three.members[1]
    before = drives_of(three, 2)
    folder = os.path.join(owner.data, "drives", "1")
    if when == "stopped":
        owner.stop()
    destroy(folder)
    if when == "running":
        until(lambda: owner.status()["drives"][1]["state"] == "failed", owner.log)
    os.makedirs(folder)
    three.start_all()
    until(lambda: owner.status()["drives"][1]["state"] == "up", owner.log)
    until(lambda: {d["state"] for d in drives_of(three, 2)} == {"up"},
          lambda: owner.log())
    whole(three, count)
    assert [d["id"] for d in drives_of(three, 2)] == [d["id"] for d in before]
    all_there(three, count)


def test_a_drive_lost_while_its_server_runs(three):
    count = fill(three)
    whole(three, count)
    folder = os.path.join(three.members[0].data, "drives", "1")
    destroy(folder)
    until(lambda: [d for d in drives_of(three, 1) if d["id"] == 1]
          [0]["slots"] == 0, lambda: three.members[0].cli("drive",
                                                          "list").stdout)
    whole(three, count)
    all_there(three, count)
    assert three.members[0].cli("drive", "remove", "1",
                                "--force").returncode == 0
    three.settle()


def test_a_drive_is_drained_removed_and_the_rest_goes_on(three):
    count = fill(three)
    at_rest(three)
    admin = three.members[2]
    assert admin.cli("drive", "drain", "0").returncode == 0
    until(lambda: [d for d in drives_of(three, 1) if d["id"] == 0]
          [0]["shards"] == 0, lambda: admin.cli("drive", "list").stdout)
    at_rest(three)
    until(lambda: admin.cli("drive", "remove", "0").returncode == 0,
          lambda: admin.cli("drive", "remove", "0").stderr)
    assert 0 not in [d["id"] for d in drives_of(three, 1)]
    whole(three, count)
    all_there(three, count)


def test_explain_goes_by_the_newest_layout(three):
    """Asked of any server, as soon as one says that slots have moved."""
    count = fill(three)
    at_rest(three)
    for drive in [d["id"] for d in drives_of(three, 1)][:-1]:
        assert three.members[0].cli("drive", "drain",
                                    str(drive)).returncode == 0
        until(lambda: [d["slots"] for d in drives_of(three, 1)
                       if d["id"] == drive] == [0])
        for member in three.members[1:]:
            assert drive not in [s["drive"] for s in shards_of(member, count)]


def test_a_drive_added_at_a_restart_gets_its_share(three):
    count = fill(three)
    at_rest(three)
    three.members[1].stop()
    three.flags += ["--drives", "8"]
    three.members[1].start()
    until(lambda: len(drives_of(three, 2)) == 8
          and all(d["slots"] > 0 for d in drives_of(three, 2)),
          lambda: three.members[0].cli("drive", "list").stdout)
    whole(three, count)
    all_there(three, count)


def test_a_drain_gives_up_only_the_damaged_shards_of_deleted_objects(tmp_path):
    assert_damaged_drive_drains(str(tmp_path), "--ec", "2+1", "--cluster", f"127.0.0.1:{free_port()}")
