"""Goal: a server notices that the source of a provided root key has lost it, while it can still
save the data. It runs a key command no more often than it was allowed to, and never quotes it."""
import json
import os
import shutil
import subprocess
import threading

import pytest

from rig.server import GODWIT, environment
from rig.storage.mistakes import alarms, status
from rig.util import eventually, run

KEY, OTHER = "5a" * 32, "6b" * 32
ALARM = "root-key-command"
ENCRYPTED = {"x-amz-server-side-encryption": "AES256"}


class Source:
    """A key command that counts its runs, and whose script a test can replace."""

    def __init__(self, folder):
        self.folder = folder
        self.flags = ("--master-key-command",
                      f"PIN=canary; cd {folder}; echo >> runs; . ./script")
        self.does(f"echo {KEY}")

    def does(self, script):
        (self.folder / "next").write_text(script)
        (self.folder / "next").rename(self.folder / "script")

    def runs(self):
        return (self.folder / "runs").stat().st_size


@pytest.fixture
def source(tmp_path):
    return Source(tmp_path)


def rehearse(s, *flags):
    return s.cli("catalogue", "rehearse", *flags, check=False, text=True)


def test_without_the_option_only_a_start_runs_the_command(make_server, bucket_of, source, tmp_path):
    drives = [tmp_path / f"drive{n}" for n in range(6)]
    for drive in drives:
        drive.mkdir()
    s = make_server(*source.flags, *(f"--drive={drive}" for drive in drives))
    bucket = bucket_of(s)
    assert s.raw().put(bucket, "k", b"secret", ENCRYPTED).status == 200
    done = rehearse(s)
    assert done.returncode == 0 and "is not tested" in done.stdout
    assert "--master-key-check" in json.loads(rehearse(s, "--json").stdout)["untested"]
    assert "is not tested" in s.cli("status", check=False, text=True).stdout
    assert source.runs() == 1
    s.stop()
    shutil.rmtree(s.data)
    run(GODWIT, "catalogue", "restore", "--from-drives", "--yes", "--data", s.data, *s.flags)
    assert source.runs() == 2
    assert s.start().raw().get(bucket, "k").body == b"secret"
    assert source.runs() == 3


def test_a_lost_key_fails_the_rehearsal_and_a_rotation_saves_the_data(make_server, bucket_of, source):
    s = make_server(*source.flags, "--master-key-check", "1h")
    bucket = bucket_of(s)
    assert s.raw().put(bucket, "k", b"secret", ENCRYPTED).status == 200
    s.cli("kms", "root", "confirm")
    assert rehearse(s).returncode == 0
    before = status(s)["rehearsal"]
    assert before["untested"] == ""
    source.does("exit 2")
    done = rehearse(s)
    assert done.returncode == 1 and "exited with status 2" in done.stderr
    assert ALARM in alarms(s)
    assert status(s)["rehearsal"]["succeeded_ms"] == before["succeeded_ms"]
    assert s.cli("status", check=False).returncode != 0
    eventually(lambda: b"Do not stop" in s.cli("diagnose", "--data", s.data).stdout)
    assert "canary" not in f"{status(s)} {s.cli('kms', 'root').stdout} {s.log(1000)}"
    source.does(f"echo {OTHER}")
    s.cli("kms", "root", "rotate")
    eventually(lambda: ALARM not in alarms(s))
    assert s.restart().raw().get(bucket, "k").body == b"secret"


def test_checks_tolerate_two_failures_but_no_other_key(make_server, source):
    def every_third_run(third, others):
        source.does(f"if [ $(($(wc -l < runs) % 3)) = 0 ]; then {third}; else {others}; fi")

    s = make_server(*source.flags, "--master-key-check", "50ms")
    every_third_run(f"echo {KEY}", "exit 1")
    eventually(lambda: s.log(1000).count("the check of the root key failed") >= 5)
    assert ALARM not in s.log(1000)
    every_third_run(f"echo {OTHER}", f"echo {KEY}")
    eventually(lambda: ALARM in s.log(1000))
    source.does("exit 3")
    eventually(lambda: "exited with status 3" in str(status(s)["alarms"]))
    source.does(f"echo {OTHER}; echo {KEY}")  # as before a rotation
    eventually(lambda: ALARM not in alarms(s))


def test_a_check_that_hangs_holds_up_neither_requests_nor_a_stop(make_server, bucket_of, source):
    s = make_server(*source.flags, "--master-key-check", "50ms")
    source.does("touch hangs; sleep 600")
    eventually((source.folder / "hangs").exists)
    assert s.raw().put(bucket_of(s), "k", b"secret", ENCRYPTED).status == 200
    assert s.stop() == 0
    assert "did not end" not in s.log() and ALARM not in s.log()


def test_a_start_lets_the_command_read_its_input(make_server, source):
    s = make_server(*source.flags, start=False)
    source.does("read answer; exit $answer")
    done = subprocess.run(s.command(), input="7\n", capture_output=True, text=True,
                          env=environment(), timeout=60)
    assert done.returncode == 1 and "exited with status 7" in done.stderr
    assert "canary" not in done.stderr and source.runs() == 1


def test_a_rehearsal_reads_a_provided_file(make_server, tmp_path):
    (tmp_path / "key").write_text(KEY)
    s = make_server("--master-key", str(tmp_path / "key"))
    assert rehearse(s).returncode == 0
    (tmp_path / "key").unlink()
    assert "would lack the root key" in rehearse(s).stderr


def test_a_pipe_is_read_only_by_the_start(make_server, tmp_path):
    pipe = tmp_path / "pipe"
    os.mkfifo(pipe)
    threading.Thread(target=pipe.write_text, args=(KEY,), daemon=True).start()
    s = make_server("--master-key", str(pipe))
    done = rehearse(s)
    assert done.returncode == 0 and "came through a pipe" in done.stdout
