"""Goal: `godwit diagnose` and a start agree on whether a crashed catalogue fits its drives. P10.

Method: a store is copied, and lives two lives. The data folder of the longer one, which ends
with a crash, is put beside the drives of the other."""
import contextlib
import os

import pytest

from rig.storage.advised import contents, diagnose
from rig.storage.mirrored import NO_MIRROR, Mirrored
from rig.storage.mistakes import alarms, copy_folder, fill, frozen, replace_folder


@pytest.mark.parametrize("flags", ((), NO_MIRROR), ids=("mirror", "no-mirror"))
@pytest.mark.parametrize("wal_is_lost", (False, True))
def test_a_longer_log_of_another_history_is_not_sound(tmp, flags, wal_is_lost):
    with contextlib.closing(Mirrored(f"{tmp}/store", *flags)) as s:
        assert s.raw().request("PUT", "bkt").status == 200
        with frozen(s):
            copy_folder(f"{tmp}/store", f"{tmp}/fork")
        fill(s, "short", 2)
        s.stop()
        copy_folder(f"{tmp}/store", f"{tmp}/short")
        replace_folder(f"{tmp}/fork", f"{tmp}/store")
        s.start()
        s.restart()
        fill(s, "long", 10)
        s.kill9()
        if wal_is_lost:  # as after a power cut, because only the log is synced
            os.truncate(f"{s.data}/meta/catalogue.db-wal", 0)
        assert diagnose(*s.command()[2:])["state"] == "stopped"

        for drive in s.drives:
            replace_folder(f"{tmp}/short/{os.path.basename(drive)}", drive)
        before = contents(s.data)
        assert diagnose(*s.command()[2:])["state"] == "rolled-back"
        assert contents(s.data) == before
        assert "catalogue-rolled-back" in alarms(s.start())
