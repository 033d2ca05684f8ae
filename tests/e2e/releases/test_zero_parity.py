"""Goal: a store in which release 0.7.0 wrote global parity of zeros mends itself, and promises no more than is proved.

Method: that release runs with packed tables, and this one then opens its folder.
"""
import os
import shutil

import pytest

from rig import server as server_module
from rig.jobs import run_job
from rig.releases.release import V0_7
from rig.server import run_godwit
from rig.storage.mistakes import assert_has, status
from rig.storage.proofs import proof, put_all, upload_part, with_packed_tables, zeroed_shards
from rig.util import MIB, blob, eventually

pytestmark = pytest.mark.skipif(bool(V0_7.why_not()), reason=V0_7.why_not() or "")

DRIVES = 10
GLOBAL_SLOTS = {8, 9}


def drives_of(server):
    return [server.drive(n) for n in range(DRIVES)]


@pytest.fixture
def old_store(make_server, monkeypatch, tmp_path):
    """A stopped store of 6+2+2 with three affected chunks, one of them of an unfinished upload, and its objects."""
    with monkeypatch.context() as old:
        old.setattr(server_module, "GODWIT", V0_7.program())
        s = make_server("--ec", "6+2+2", "--drives", str(DRIVES), "--scrub-interval", "0", env=with_packed_tables(tmp_path))
        assert s.raw().request("PUT", "bkt").status == 200
        bodies = put_all(s, "bkt", {"first": MIB, "short": 100_000, "second": MIB})
        upload_part(s, "bkt", "unfinished", blob(MIB))
        eventually(lambda: status(s)["redundancy"]["state"] == "complete")
        s.stop()
        zeroed = zeroed_shards(drives_of(s))
        assert len(zeroed) == 6 and {slot for _, slot in zeroed} == GLOBAL_SLOTS
        bodies["zeros"] = bytes(MIB)
        assert s.start().raw().put("bkt", "zeros", bodies["zeros"]).status == 200
        s.stop()
    return s, bodies


def await_the_check(server):
    eventually(lambda: not proof(server)["global_parity_unchecked"])
    eventually(lambda: status(server)["survives"]["drives"] == 3)


def test_the_upgrade_mends_the_parity_even_with_the_same_library(old_store):
    s, bodies = old_store
    await_the_check(s.start())
    assert s.metrics()["godwit_shards_wrong_total"] == s.metrics()["godwit_shards_repaired_total"] == 6
    assert proof(s)["proved_ms"] == 0  # Only the headers of most shards were read.
    s.stop()
    s.verify()
    for drive in drives_of(s)[:3]:
        shutil.rmtree(drive)
        os.mkdir(drive)
    assert_has(s.start(), bodies)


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
