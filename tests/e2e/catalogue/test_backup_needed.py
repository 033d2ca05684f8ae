"""Goal: `status` says that a new backup is needed exactly while there is a backup
that a restore could not rely on.

Method: a server is backed up, running or stopped. Then objects are recoded, the
layout changes or the root key is replaced, and the alarm is watched."""
import json

import pytest

from rig.server import run_godwit
from rig.util import blob, eventually

ALARM = 'godwit_alarm{kind="backup-needed"}'


@pytest.fixture
def s(make_server):
    server = make_server("--partitions", "3", "--segment-bytes", "16MiB")
    assert server.raw().request("PUT", "bkt").status == 200
    assert server.raw().put("bkt", "k", blob(300000)).status == 200
    return server


def back_up(s, path):
    result = run_godwit("catalogue", "backup", "--data", s.data, "--output", str(path))
    assert result.returncode == 0, result


def is_needed(s):
    return s.metrics().get(ALARM, 0) > 0


def await_alarm(s, cause):
    def said():
        result = run_godwit("status", "--data", s.data)
        return result.returncode == 1 and cause in " ".join(result.stdout.split())

    eventually(said, timeout=120, what=f"an alarm that {cause}")


def recode(s, code):
    def has_code():
        chunks = json.loads(s.cli("explain", "s3://bkt/k", "--json").stdout)["chunks"]
        return chunks[0]["ec"] == code

    s.cli("bucket", "set", "bkt", "--ec", code)
    eventually(has_code, timeout=120, what="the object is recoded")


def test_the_alarm_lasts_from_a_change_to_the_next_backup(s, tmp_path):
    recode(s, "2+1")
    s.restart()  # a start judges the backup before the server is ready
    assert not is_needed(s), "there is no backup to spoil"
    back_up(s, tmp_path / "first")
    recode(s, "2+2")
    await_alarm(s, "objects were recoded, and the layout of the drives has changed")
    s.restart(kill=True)
    assert is_needed(s)
    back_up(s, tmp_path / "second")
    eventually(lambda: not is_needed(s), what="the end of the alarm")
    assert s.raw().delete("bkt", "k").status == 204
    s.restart()
    assert not is_needed(s), "a client's own change spoils no backup"


def test_a_backup_of_a_stopped_server_counts(s, tmp_path):
    s.stop()
    back_up(s, tmp_path / "first")
    s.start()
    s.cli("kms", "root", "rotate")
    await_alarm(s, "the root key was replaced")
    eventually(lambda: len(open(f"{s.data}/master.key").readlines()) == 1,
               timeout=120, what="the old root key is gone")
    s.stop()
    back_up(s, tmp_path / "second")
    s.start()
    assert not is_needed(s)


def test_a_restored_catalogue_knows_the_backup_that_it_came_from(s, tmp_path):
    recode(s, "2+1")
    back_up(s, tmp_path / "only")
    s.stop()
    result = run_godwit("catalogue", "restore", "--data", s.data, "--from",
                        str(tmp_path / "only"), "--force")
    assert result.returncode == 0, result
    s.start()
    assert not is_needed(s)
    s.cli("catalogue", "resume", "--yes")
    s.cli("class", "add", "WIDE", "--ec", "5+1")
    assert s.raw().put("bkt", "wide", blob(300000),
                       {"x-amz-storage-class": "WIDE"}).status == 200
    await_alarm(s, "Since the last backup, objects were moved to a storage class")
