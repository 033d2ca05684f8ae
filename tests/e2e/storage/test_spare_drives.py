"""A single server rebuilds a lost drive on spare ones, and removes it. P3."""
import os
import shutil

import pytest

from rig.storage.absence import recorded_absence
from rig.storage.mirrored import Mirrored, fragments
from rig.storage.mistakes import assert_has, fill, frozen, let_jobs_run, status
from rig.util import eventually


@pytest.fixture
def make(tmp_path):
    made = []

    def one(drives, repair_after):
        made.append(Mirrored(tmp_path, "--repair-after", repair_after, drives=drives))
        assert made[0].raw().request("PUT", "bkt").status == 200
        bodies = fill(made[0], "k", 12, 200_000)
        eventually(lambda: sum(column(made[0], "shards")) == 72)
        return made[0], bodies

    yield one
    made[0].close()


def column(s, name):
    return [drive[name] for drive in status(s)["drives"]]


def lose(s, *drives):
    """A file in a folder's place also keeps a start from making a new drive."""
    with frozen(s):
        for i in drives:
            shutil.rmtree(s.drive(i))
            open(s.drive(i), "w").close()
    eventually(lambda: all(column(s, "state")[i] == "failed" for i in drives))


def test_a_lost_drive_is_rebuilt_on_a_spare_one_and_gets_its_share_again(make):
    s, bodies = make(7, "1s")
    lose(s, 6)
    eventually(lambda: column(s, "shards") == [12] * 6 + [0], timeout=60, what="the rebuild")
    s.restart()  # although the layout no longer names the last drive
    os.unlink(s.drive(6))
    os.mkdir(s.drive(6))
    eventually(lambda: column(s, "shards")[6] > 0, timeout=60, what="a share for the new disk")
    assert_has(s, bodies)


def test_a_drive_s_absence_adds_up_over_restarts_until_it_answers(make):
    s, bodies = make(7, "3s")
    lose(s, 6)

    before = eventually(lambda: recorded_absence(s).get(6))
    s.restart()
    seen = []
    eventually(lambda: seen.append(recorded_absence(s).get(6, 0)) or seen[-1] == 3000)
    assert min(seen) >= before
    eventually(lambda: column(s, "shards") == [12] * 6 + [0], timeout=60, what="the rebuild")
    os.unlink(s.drive(6))
    os.mkdir(s.drive(6))
    eventually(lambda: recorded_absence(s) == {}, timeout=60)
    assert_has(s, bodies)


def test_without_a_spare_drive_only_a_removal_rebuilds(make):
    s, bodies = make(6, "1s")
    lose(s, 0)
    let_jobs_run(s, ("strays",))
    assert column(s, "shards") == [0] + [12] * 5
    shares = set(fragments(s.drive(1), "key"))
    s.cli("drive", "rm", "0", "--force")
    eventually(lambda: not shares & set(fragments(s.drive(1), "key")), what="new shares")
    eventually(lambda: status(s)["mirror"]["key_drives"] == 3)
    eventually(lambda: sum(column(s, "shards")) == 72, timeout=60, what="the rebuild")
    s.restart().await_well()
    assert column(s, "state") == ["removed"] + ["up"] * 5
    s.cli("erase", "s3://bkt/k0", "--wait")
    del bodies["k0"]
    lose(s, 1)
    assert_has(s, bodies)
    lose(s, 2, 3)
    assert b"--accept-loss" in s.cli("drive", "rm", "1", "--force", check=False).stderr
    assert column(s, "state")[1] == "failed"


def test_a_code_that_no_object_has_does_not_keep_a_lost_drive(make):
    s, bodies = make(6, "1h")
    assert s.raw().request("PUT", "bare").status == 200
    s.cli("bucket", "set", "bare", "--ec", "6+0")
    s.await_well()
    s.cli("drive", "drain", "0")  # no other drive can take its slots
    assert b"can still reach" in s.cli("drive", "rm", "0", "--force", check=False).stderr
    lose(s, 0)
    s.cli("drive", "rm", "0", "--force")
    assert_has(s, bodies)


def test_an_absent_drive_is_not_removed_while_an_empty_disk_makes_it_needed(make):
    def is_refused():
        return b"--accept-loss" in s.cli("drive", "rm", "1", "--force", check=False).stderr

    s, bodies = make(6, "1h")
    let_jobs_run(s, ("mender",))
    s.await_well()
    s.cli("job", "pause", "mender")
    os.rename(s.drive(1), s.drive(1) + ".away")
    lose(s, 0, 2)
    os.unlink(s.drive(2))
    os.mkdir(s.drive(2))
    eventually(lambda: column(s, "state")[:3] == ["failed", "failed", "up"])
    assert is_refused()  # before anybody has looked for the new disk's shards
    s.cli("job", "resume", "mender")
    eventually(lambda: "data-unreadable" in [found["name"] for found in status(s)["findings"]], timeout=60)
    let_jobs_run(s, ("mender",))
    assert is_refused()
    os.rename(s.drive(1) + ".away", s.drive(1))
    eventually(lambda: s.cli("drive", "rm", "0", "--force", check=False).returncode == 0, timeout=60)
    assert_has(s, bodies)


def test_removed_drives_whose_folders_are_gone_stay_removed(make):
    s, bodies = make(9, "1h")
    gone = (0, 4, 8)  # more than the code can spare
    for i in gone:
        s.cli("drive", "drain", str(i))
    eventually(lambda: not any(column(s, "shards")[i] for i in gone), timeout=60, what="the drain")
    for i in gone:
        eventually(lambda: s.cli("drive", "rm", str(i), check=False).returncode == 0)
    s.stop()
    for i in gone:
        shutil.rmtree(s.drive(i))
    s.start().await_well()
    assert column(s, "state") == ["removed" if i in gone else "up" for i in range(9)]
    assert not any(os.path.exists(s.drive(i)) for i in gone)
    assert_has(s, bodies)
    os.mkdir(s.drive(0))
    eventually(lambda: column(s, "shards")[0] > 0, timeout=60, what="a share for the new disk")
