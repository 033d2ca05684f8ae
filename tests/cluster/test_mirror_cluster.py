"""Goal: a cluster whose servers have all lost their data folders comes back from any four of
its six drives, and a drive that has left is of no use to a thief. P3.

Method: all servers are killed right after a write. One is restored from the drives, and the
others return to it."""
import os
import pathlib
import shutil

import pytest

from rig.cluster.cluster import Cluster, persist
from rig.cluster.mirrored_cluster import await_shares, restore, three_mirrored
from rig.storage.mirrored import fragments
from rig.storage.mistakes import alarms, assert_has, fill, replace_folder
from rig.server import run_godwit
from rig.util import eventually

SSE = {"x-amz-server-side-encryption": "AES256"}


@pytest.fixture
def three():
    with three_mirrored(flags=("--partitions", "2")) as c:
        yield c


def test_all_data_folders_and_two_drives_are_lost(three):
    first, second, third = three.members
    await_shares(three.members)
    bodies = {**fill(first, "large", 2), **fill(first, "sse", 2, 9000, headers=SSE)}
    three.settle()  # only with all six shards does an object survive two drives
    third.stop()  # so that its mirror is behind
    persist(lambda: first.raw().put("bkt", "led", b""))
    bodies |= fill(first, "tiny", 8, 600)
    three.kill_all()
    key = pathlib.Path(first.data, "master.key").read_text()
    for folder in (first.data, second.data, third.data, first.drives[0], second.drives[1]):
        shutil.rmtree(folder)

    first.may_end = True
    assert first.spawn().ended() == 1 and "--from-drives" in first.log(1)
    assert "the shares of 4 drives, but 3 were found" in restore(third, [first.drives[1]]).stderr
    copied = shutil.copytree(f"{second.drives[0]}/catalogue", f"{third.folder}/copied")
    assert "Add --yes" in restore(third, [first.drives[1], copied]).stderr
    assert os.listdir(third.data) == ["lock"]
    with open(f"{third.data}/master.key", "w") as file:
        file.write(key)
    assert "mirrors of only 1 of 3 servers" in restore(third, [], "--yes").stderr
    assert restore(third, [], "--incomplete", "--dry-run").returncode == 0
    os.unlink(file.name)
    said = restore(third, [first.drives[1], copied], "--yes")
    assert said.returncode == 0, said

    third.start()
    for m in first, second:
        m.start(third.peer_address, third.token())
    for name, body in bodies.items():
        assert persist(lambda name=name: first.raw().get("bkt", name)).body == body
    eventually(lambda: third.cli("catalogue", "resume", "--yes").returncode == 0, timeout=90)
    three.settle(timeout=120)
    await_shares(three.members)
    assert_has(second, bodies)


def test_a_mirror_that_knows_no_other_server_does_not_depose_them():
    """A mirror learns of a new server only after it has joined."""
    with Cluster(3, flags=("--drives", "2"), start=False) as c:
        first = c.members[0]
        mirrors = {f"{first.data}/drives/{i}/catalogue": f"{first.folder}/old{i}" for i in range(2)}
        first.start().stop()
        for mirror, old in mirrors.items():
            shutil.copytree(mirror, old)
        c.start()
        assert c.raw(0).request("PUT", "bkt").status == 200
        bodies = fill(first, "tiny", 4, 600)
        first.stop()
        for mirror, old in mirrors.items():
            replace_folder(old, mirror)
        assert run_godwit("catalogue", "rejoin", "--data", first.data, "--yes").returncode == 0
        assert "recovering" not in first.start().log(1000)
        c.settle()
        assert_has(first, bodies)
        assert len(c.live()) == 3 and "catalogue-restored" not in alarms(first)


def test_all_servers_renew_their_shares_when_a_drive_is_replaced(three):
    before, last = await_shares(three.members), three.members[2]
    last.stop()
    shutil.rmtree(last.drives[0])
    last.start()
    await_shares(three.members, other_than=before)


def test_old_shares_stay_until_a_server_that_was_down_has_the_new_ones(three):
    first, second, third = three.members
    old = await_shares(three.members)
    eventually(lambda: first.status()["mirror"]["key_shared"], timeout=90)
    third.stop()
    second.stop()
    shutil.rmtree(second.drives[1])
    second.start()
    # A round destroys what it may before it reports.
    eventually(lambda: not first.status()["mirror"]["key_shared"], timeout=90)
    assert set(fragments(first.drives[0], "key")) & set(fragments(third.drives[0], "key"))
    assert "the root key may take more than 4 drives" in first.cli("status").stdout

    third.start()
    await_shares(three.members, other_than=old)
    eventually(lambda: first.status()["mirror"]["key_shared"], timeout=90)
