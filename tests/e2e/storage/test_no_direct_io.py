"""Goal: a store works on a file system that accepts O_DIRECT at open, and then refuses the transfers.

Method: mergerfs does that above a disk that demands aligned buffers. Mounting it needs root.
"""
import os
import shutil
import subprocess

import pytest

from rig.storage.mirrored import Mirrored
from rig.storage.mistakes import assert_has, fill, status
from rig.util import MIB

ON_DISK = True


@pytest.fixture
def pool(tmp):
    branch, folder = f"{tmp}/branch", f"{tmp}/pool"
    os.mkdir(branch)
    os.mkdir(folder)
    if not shutil.which("mergerfs") or subprocess.run(["mergerfs", "-o", "minfreespace=1M", branch, folder]).returncode:
        pytest.skip("no mergerfs can be mounted here")
    yield folder
    subprocess.run(["umount", "--lazy", folder], check=True)


def test_the_drives_and_the_log_work_on_mergerfs(pool):
    s = Mirrored(pool, "--ec", "2+1", "--segment-bytes", "5MiB", "--reserve", "1MiB", drives=3)
    try:
        assert s.raw().request("PUT", "bkt").status == 200
        bodies = fill(s, "k", 4, 3 * MIB)
        assert "drive failed" not in s.log()
        s.restart(kill=True)
        assert_has(s, bodies | fill(s, "later", 1, MIB))
        assert [(d["state"], d["corrupt"]) for d in status(s)["drives"]] == [("up", 0)] * 3
    finally:
        s.close()
