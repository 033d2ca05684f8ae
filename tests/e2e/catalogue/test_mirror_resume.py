"""Goal: a start goes on with the mirror that it finds only if a recovery could follow. P3.

Method: the data folder is lost as soon as the server calls its mirror kept."""
import os
import shutil

from rig.storage.mirrored import Mirrored
from rig.storage.mistakes import assert_has, fill, status
from rig.server import free_port, run_godwit
from rig.util import eventually


def test_a_store_is_healthy_only_once_a_late_drive_has_the_mirror(tmp):
    """The server is killed at the first sign of health."""
    s = Mirrored(tmp)
    try:
        assert s.raw().request("PUT", "bkt").status == 200
        bodies = fill(s, "tiny", 2, 700)
        s.stop()
        shutil.rmtree(s.drives[0])
        os.symlink(f"{tmp}/unmounted", s.drives[0])
        s.start()
        assert s.cli("status", check=False).returncode != 0
        os.mkdir(f"{tmp}/unmounted")
        eventually(lambda: s.cli("status", check=False).returncode == 0, every=0.001)
        s.lose(4, 5)
        assert_has(s.start(), bodies)
    finally:
        s.close()


def test_the_first_start_as_a_cluster_writes_its_own_mirror(tmp):
    s = Mirrored(tmp, "--partitions", "2", "--catalogue-mirror", "wait")
    try:
        assert s.raw().request("PUT", "bkt").status == 200
        bodies = fill(s, "single", 2, 700)
        s.stop()
        s.more += ["--cluster", f"127.0.0.1:{free_port()}"]
        s.start()
        eventually(lambda: status(s)["mirror"]["state"] == "kept", timeout=90)
        bodies |= fill(s, "cluster", 2, 700)
        s.lose()
        said = run_godwit("catalogue", "restore", "--data", s.data, "--from-drives", "--yes",
                          *s.drive_flags())
        assert said.returncode == 0, said
        assert_has(s.start(), bodies)
    finally:
        s.close()
