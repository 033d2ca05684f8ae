"""Goal: a server trusts its mirror no further than it has seen, and gives up no good copy
for a worse one. P1, P3.

Method: folders and fragments are put into states that a crash or an operator can leave."""
import shutil

import pytest

from mirrored import Mirrored
from mistakes import alarms, assert_has, fill, replace_folder
from server import run_godwit


@pytest.fixture
def s(tmp):
    server = Mirrored(tmp, "--partitions", "1")
    assert server.raw().request("PUT", "bkt").status == 200
    yield server
    server.close()


def test_a_data_folder_from_before_a_recovery_is_a_rollback(s, tmp):
    bodies = fill(s, "old", 2)
    s.kill9()
    shutil.move(s.data, f"{tmp}/old")
    bodies |= fill(s.start(), "new", 2)
    s.kill9()
    replace_folder(f"{tmp}/old", s.data)

    assert "catalogue-rolled-back" in alarms(s.start())
    assert s.raw().put("bkt", "more", b"").status == 503
    s.stop()
    said = run_godwit("catalogue", "restore", "--data", s.data, "--from-drives", "--force",
                      *s.drive_flags())
    assert said.returncode == 0, said
    assert_has(s.start(), bodies)
