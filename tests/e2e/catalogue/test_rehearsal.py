"""Goal: a rehearsal finds damage to anything that a recovery needs, and the store mends it. It
takes nothing else for damage, and changes nothing on the drives.

Method: bytes are changed while the server runs. They are parity, which a plain read passes over."""
import json
import os
import pathlib
import re
import shutil
import threading

import pytest

from rig.s3 import refusing_proxy
from rig.storage.following import PLACE, add_remote, await_copy, chains, versions
from rig.storage.mirrored import NO_HISTORY, NO_MIRROR, Mirrored, await_one_base, fragments
from rig.storage.mistakes import alarms, assert_has, fill, let_jobs_run, status
from rig.util import eventually

proxy = refusing_proxy.proxy  # a fixture


@pytest.fixture(scope="module")
def s(tmp_path_factory):
    server = Mirrored(tmp_path_factory.mktemp("rehearsal"))
    assert server.raw().request("PUT", "bkt").status == 200
    server.bodies = fill(server, "k", 3, 700)
    yield server
    server.close()


def rehearse(s):
    return s.cli("catalogue", "rehearse", check=False, text=True)


def succeeded_ms(s):
    return status(s)["rehearsal"]["succeeded_ms"]


def await_success_after(s, before):
    eventually(lambda: succeeded_ms(s) > before and "rehearsal-failed" not in alarms(s), timeout=90)


def test_a_success_is_shown_and_changes_no_file(s):
    await_one_base(s)
    eventually(lambda: all(len(fragments(drive, "files")) == 1 for drive in s.drives))
    before = [fragments(drive) for drive in s.drives]
    assert rehearse(s).returncode == 0
    assert [fragments(drive) for drive in s.drives] == before
    assert re.search(r"^Rehearsed  \d{4}-", s.cli("status", check=False, text=True).stdout, re.M)
    # An unasked rehearsal may end at any time, and sets the metric last.
    eventually(lambda: s.metrics()["godwit_rehearsal_success_timestamp_seconds"] ==
               succeeded_ms(s) // 1000 > 0)


def test_a_new_root_key_is_rehearsed_unasked(s):
    assert rehearse(s).returncode == 0
    before = succeeded_ms(s)
    s.cli("kms", "root", "rotate")
    await_success_after(s, before)


def test_a_mirror_that_moves_on_is_no_failure(s):
    done, failures = threading.Event(), s.log(10000).count("rehearsal-failed")

    def write():
        while not done.wait(0.005):
            fill(s, "busy", 1, 3000)

    writer = threading.Thread(target=write)
    writer.start()
    try:
        for _ in range(2):
            assert s.raw().request("POST", path="/-/catalogue/rehearse").status == 200
            s.cli("kms", "root", "rotate")
            assert rehearse(s).returncode == 0
    finally:
        done.set()
        writer.join()
    assert s.log(10000).count("rehearsal-failed") == failures


def test_the_time_outlasts_a_restart_and_a_week_is_the_limit(s):
    assert rehearse(s).returncode == 0
    s.stop()
    record = pathlib.Path(s.data, "rehearsed")
    last = int(record.read_text())
    assert succeeded_ms(s.start()) == last
    s.stop()
    record.write_text(f"{last - 8 * 86_400_000}\n")
    await_success_after(s.start(), last)


@pytest.mark.parametrize("kind", ("key", "files", "base", "journal"))
def test_damage_raises_the_alarm_and_is_mended(tmp_path, kind):
    s = Mirrored(tmp_path, *NO_HISTORY)
    try:
        assert s.raw().request("PUT", "bkt").status == 200
        bodies, base = fill(s, "k", 3, 700), await_one_base(s)
        with open(f"{s.drives[5]}/catalogue/{fragments(s.drives[5], kind)[-1]}", "r+b") as file:
            file.seek(100 if kind == "key" else 140)
            file.write(b"damage")
        said = rehearse(s)
        assert said.returncode == 1 and "damaged" in said.stderr, said
        assert "rehearsal-failed" in s.log(1000)
        await_one_base(s, other_than=[base])
        await_success_after(s, 0)
        s.lose(0, 1)  # so the drive that was damaged is needed
        assert_has(s.start(), bodies)
    finally:
        s.close()


def test_an_older_base_does_not_hide_that_the_newest_is_lost(tmp_path):
    s = Mirrored(tmp_path, "--gc-delay", "1h", "--partitions", "1")
    try:
        await_one_base(s)
        s.stop()
        shutil.rmtree(f"{s.drives[5]}/catalogue")
        s.start().await_well()
        _, newest = fragments(s.drives[0], "base")
        for drive in s.drives[:3]:
            with open(f"{drive}/catalogue/{newest}", "r+b") as file:
                file.write(b"damage")
        said = rehearse(s)
        assert said.returncode == 1 and "damaged" in said.stderr, said
        await_success_after(s, 0)
    finally:
        s.close()


def test_a_server_with_nothing_to_read_runs_its_key_command_once_a_week(make_server, tmp):
    runs, command = pathlib.Path(tmp, "runs"), pathlib.Path(tmp, "command")
    command.write_text(f"#!/bin/sh\necho >> {runs}\necho {os.urandom(32).hex()}\n")
    command.chmod(0o700)
    s = make_server(*NO_MIRROR, "--master-key-command", str(command), "--master-key-check", "1h")
    s.stop()
    pathlib.Path(s.data, "rehearsed").write_text("1000\n")  # from when it had a mirror
    runs.unlink()
    let_jobs_run(s.start(), ("rehearse",))
    assert runs.read_text().count("\n") == 2  # the start, and one rehearsal


def test_a_damaged_followed_copy_is_replaced(make_server, tmp):
    far, s = make_server(), make_server(*NO_MIRROR)
    assert "keeps no mirror and no copy" in rehearse(s).stderr and succeeded_ms(s) == 0
    far.client().create_bucket(Bucket="copies")
    add_remote(s, far, tmp)
    s.cli("catalogue", "follow", PLACE)
    await_copy(s)
    assert rehearse(s).returncode == 0
    key = next(v["Key"] for v in versions(far) if os.path.basename(v["Key"]).startswith("base"))
    assert far.raw().put("copies", key, b"damage").status == 200
    before, said = succeeded_ms(s), rehearse(s)
    assert "the followed copy" in said.stderr or "rehearsal-failed" in s.log(1000), said
    eventually(lambda: chains(far) - {key.split("/")[2]}, timeout=90)
    await_success_after(s, before)

    s.cli("job", "pause", "follow")  # so it does not learn of the stop
    s.cli("catalogue", "follow", "--stop")
    assert "keeps no mirror and no copy" in rehearse(s).stderr


@pytest.mark.parametrize("lost", ["base", "every file", "bucket"])
def test_a_followed_copy_that_has_lost_files_is_not_current_until_it_is_made_again(make_server, tmp, lost):
    far, s = make_server(), make_server(*NO_MIRROR)
    far.client().create_bucket(Bucket="copies")
    add_remote(s, far, tmp)
    s.cli("catalogue", "follow", PLACE)
    await_copy(s)
    s.cli("job", "pause", "follow")  # so that the new upload waits for the test
    for version in versions(far):
        if lost != "base" or os.path.basename(version["Key"]).startswith("base"):
            assert far.raw().delete("copies", version["Key"]).status == 204
    if lost == "bucket":
        far.client().delete_bucket(Bucket="copies")
    assert rehearse(s).returncode != 0
    assert status(s)["follow"]["state"] != "following"

    if lost == "bucket":
        far.client().create_bucket(Bucket="copies")
        s.cli("remote", "accept", "far")
    s.cli("job", "resume", "follow")
    await_copy(s)
    assert rehearse(s).returncode == 0


def test_the_job_finds_a_lost_base_without_a_recovery_check(make_server, tmp):
    far, s = make_server(), make_server(*NO_MIRROR)
    far.client().create_bucket(Bucket="copies")
    add_remote(s, far, tmp)
    s.cli("catalogue", "follow", PLACE)
    await_copy(s)
    key = next(v["Key"] for v in versions(far) if os.path.basename(v["Key"]).startswith("base"))
    assert far.raw().delete("copies", key).status == 204
    s.cli("job", "run", "follow", "--wait")  # instead of a minute's wait
    eventually(lambda: chains(far) - {key.split("/")[2]}, timeout=90)
    await_copy(s)


def test_the_result_of_another_server_is_not_taken(server, proxy):
    def balance(body):
        """The check runs at one server, and the status comes from another that has passed its own."""
        answer = json.loads(body)
        other = "version" in answer
        answer["rehearsal"] = {"running": not other, "failure": "", "succeeded_ms": 1,
                               "process": answer["rehearsal"].get("process", 0) ^ other}
        return json.dumps(answer, separators=(",", ":"), ensure_ascii=False).encode().ljust(len(body))

    said = server.cli("catalogue", "rehearse", "--endpoint", proxy(edits=balance), check=False, text=True)
    assert said.returncode == 1 and "another server" in said.stderr
