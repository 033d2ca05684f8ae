"""Goal: a stopped server is backed up from a disk that can no longer be written."""
import os

import pytest

from rig import small_disk
from rig.remotes.link_ends import restore
from rig.server import run_godwit

make_disk = small_disk.make_disk  # a fixture


@pytest.mark.parametrize("how", ["remounted", "worn out"])
def test_the_backup_has_the_last_write_and_leaves_no_copy(make_disk, make_server, tmp_path, monkeypatch, how):
    disk, temp, backup = make_disk(512), tmp_path / "temp", str(tmp_path / "backup")
    s = make_server("--partitions", "2", "--reserve", "1MiB", data=disk.path + "/data")
    s.client().create_bucket(Bucket="bkt")
    s.client().put_object(Bucket="bkt", Key="last", Body=b"write")
    s.kill9()
    disk.remount("ro") if how == "remounted" else disk.wear_out()
    temp.mkdir()
    monkeypatch.setenv("TMPDIR", str(temp))
    result = run_godwit("catalogue", "backup", "--data", s.data, "--output", backup)
    assert result.returncode == 0 and os.listdir(temp) == [], result
    if how == "remounted":
        disk.remount("rw")
        restore(s.start(), backup)
        assert s.client().get_object(Bucket="bkt", Key="last")["Body"].read() == b"write"
        s.stop()
