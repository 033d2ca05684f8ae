"""Goal: a store in which release 0.7.0 wrote global parity of zeros mends itself, and promises no more than is proved.

Method: the archive `zero_parity` of tests/golden/make_states.py, which has six wrong shards.
"""
import os
import shutil

import pytest

from rig.jobs import run_job
from rig.releases import states
from rig.server import run_godwit
from rig.storage.mistakes import status
from rig.storage.proofs import proof
from rig.util import eventually, md5

CLOCK = "2027-01-09T20:50:00Z"  # shortly after the archive was made, so nothing has expired
DRIVES = 10


@pytest.fixture
def old_store(tmp_path):
    """The stopped store, and the MD5 of each object."""
    with states.unpacked("zero-parity-0.7.0", tmp_path) as s:
        s.here.flags += ["--drives", str(DRIVES), *states.LOCAL_GROUPS]
        yield s.here, s.expect["objects"]


def await_the_check(server):
    eventually(lambda: not proof(server)["global_parity_unchecked"])
    eventually(lambda: status(server)["survives"]["drives"] == 3)


def test_the_upgrade_mends_the_parity(old_store):
    s, objects = old_store
    await_the_check(s.start())
    assert s.metrics()["godwit_shards_wrong_total"] == s.metrics()["godwit_shards_repaired_total"] == 6
    assert proof(s)["proved_ms"] == 0  # Only the headers of most shards were read.
    s.stop()
    s.verify()
    for drive in map(s.drive, range(3)):
        shutil.rmtree(drive)
        os.mkdir(drive)
    raw = s.start().raw()
    assert {key: md5(raw.get("bkt", key).body) for key in objects} == objects


def test_the_check_repeats_after_a_restore(old_store, tmp_path):
    s, _ = old_store
    shutil.copytree(os.path.join(s.data, "drives"), tmp_path / "drives")
    await_the_check(s.start())
    run_job(s, "prover")
    assert proof(s)["proved_ms"] > 0
    s.cli("catalogue", "backup", "--output", str(tmp_path / "backup"))
    s.stop()
    shutil.rmtree(os.path.join(s.data, "drives"))
    shutil.move(tmp_path / "drives", s.data)
    restored = run_godwit("catalogue", "restore", "--data", s.data, "--from", str(tmp_path / "backup"), "--force")
    assert restored.returncode == 0, restored.stderr
    await_the_check(s.start())
    assert s.metrics()["godwit_shards_wrong_total"] == 6
    assert proof(s)["proved_ms"] == 0
