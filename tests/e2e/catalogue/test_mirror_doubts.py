"""Goal: a server trusts its mirror no further than it has seen, and gives up no good copy
for a worse one. P1, P3.

Method: folders and fragments are put into states that a crash or an operator can leave."""
import os
import pathlib
import shutil

import pytest

from rig.storage.mirrored import NO_HISTORY, Mirrored, await_one_base, fragments
from rig.storage.mistakes import alarms, assert_has, copy_folder, fill, frozen, replace_folder, status
from rig.server import run_godwit
from rig.util import eventually


@pytest.fixture
def s(tmp):
    server = Mirrored(tmp, "--partitions", "1", *NO_HISTORY)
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


@pytest.mark.parametrize("kind", ("base", "journal"))
def test_a_start_replaces_damaged_fragments(s, kind):
    bodies, base = fill(s, "k", 3, 700), await_one_base(s)
    s.restart().stop()
    path = pathlib.Path(s.drives[5], "catalogue", fragments(s.drives[5], kind)[0])
    content = bytearray(path.read_bytes())
    content[-20] ^= 1
    path.write_bytes(content)
    await_one_base(s.start(), other_than=[base])
    s.lose(0, 1)
    assert_has(s.start(), bodies)


def test_a_base_that_few_drives_have_named_does_not_end_the_old_one(s, tmp):
    bodies, old = fill(s, "k", 3, 700), await_one_base(s)
    s.stop()
    for i, drive in enumerate(s.drives):
        copy_folder(f"{drive}/catalogue", f"{tmp}/before{i}")
    os.unlink(f"{s.drives[5]}/catalogue/{old}")
    new = await_one_base(s.start(), other_than=[old])
    s.stop()
    for i, drive in enumerate(s.drives):
        shutil.copytree(f"{tmp}/before{i}", f"{drive}/catalogue", dirs_exist_ok=True)
        if i > 0:
            os.rename(f"{drive}/catalogue/{new}", f"{drive}/catalogue/{new}.part")
    s.start().lose(0)
    assert_has(s.start(), bodies)


def test_too_few_drives_are_no_mirror_and_keep_their_shares(s):
    bodies, _ = fill(s, "k", 3, 700), await_one_base(s)
    shares = fragments(s.drives[4], "key")
    with frozen(s):
        for drive in s.drives[:3]:
            os.rename(drive, f"{drive}.away")
    eventually(lambda: [d["state"] for d in status(s)["drives"]].count("failed") == 3)
    eventually(lambda: status(s)["mirror"]["state"] == "failing")
    os.rename(s.drives[3], f"{s.drives[3]}.left")
    os.mkdir(s.drives[3])
    eventually(lambda: fragments(s.drives[3], "key"))
    assert os.path.exists(f"{s.drives[3]}/drive"), "the mirror has written to a bare folder"
    assert s.stop() == 0
    assert set(shares) <= set(fragments(s.drives[4], "key"))
    for drive in s.drives[:3]:
        os.rename(f"{drive}.away", drive)
    s.lose()
    assert_has(s.start(), bodies)
