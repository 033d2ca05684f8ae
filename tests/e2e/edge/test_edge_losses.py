"""Goal: what a source has seen is delivered or reported as lost, and a source that is down stops nothing else.

Method: real agents at one store. An agent that is held back has a full spool, and delivers only at a flush."""
import gzip
import json
import lzma
import os
import random
import shutil
import socket
import zlib

import pytest

from rig.edge import edge_agent, edge_at_store
from rig.edge.accounts import append, fill_spool, flush, lines_of, record, restart_without_privileges
from rig.util import distant_hours, eventually, next_tick, run

store = edge_at_store.store
make_device = edge_at_store.make_device
make_agent = edge_agent.make_agent


def held_back(make_device, *flags):
    d = make_device("--report=1s", "--max-objects=100", "--hours", distant_hours(), *flags, seal="cluster")
    fill_spool(d)
    return d


@pytest.mark.parametrize("rotate, keeps_time, stopped", [
    (os.rename, True, False), (os.rename, False, False), (shutil.copy, True, False), (os.rename, False, True)])
def test_compressed_rotations_arrive_once(make_device, tmp_path, rotate, keeps_time, stopped):
    log, wanted = tmp_path / "app.log", ["first"]
    append(f"{log}.0", "from before the first start")
    append(log, *wanted)
    d = make_device(f"--tail=app={log}", "--lines-count=2", "--max-objects=100", "--hours", distant_hours(), seal="cluster")
    flush(d)
    fill_spool(d)
    if stopped:
        d.kill()
    for day in range(1, 5):
        wanted += [f"line {n} of day {day}" for n in range(5)]
        append(log, *wanted[-5:])
        rotate(log, f"{log}.{day}")
        log.write_text("")
        if keeps_time:
            run("gzip", f"{log}.{day - 1}")
        else:
            plain = tmp_path / f"app.log.{day - 1}"
            plain.with_name(plain.name + ".gz").write_bytes(gzip.compress(plain.read_bytes()))
            plain.unlink()
    if stopped:
        d.start()
    assert flush(d) == ""
    assert sorted(lines_of(d)) == sorted(wanted)


def test_each_kind_of_gzip_block_is_read_and_damage_is_a_loss(make_device, tmp_path):
    log, wanted, rng = tmp_path / "app.log", [], random.Random(1)
    d = make_device(f"--tail=app={log}", seal="cluster")
    d.stop()
    for number, (level, strategy) in enumerate([(0, 0), (9, 0), (6, zlib.Z_FIXED)], 1):
        wanted += [f"{number} {rng.randbytes(30).hex()} {'x' * n}" for n in range(600)]
        with open(f"{log}.{number}.gz", "wb") as file:
            for member in wanted[-600:-50], wanted[-50:]:
                z = zlib.compressobj(level, wbits=31, strategy=strategy)
                file.write(z.compress("\n".join(member + [""]).encode()) + z.flush())
    (tmp_path / "app.log.4.gz").write_bytes(gzip.compress(b"whole\ncut\n", 0)[:-12])
    append(log, "last")
    d.start()
    assert "log files with unread lines (1)" in flush(d)
    assert sorted(lines_of(d)) == sorted(wanted + ["whole", "last"])


@pytest.mark.parametrize("killed", (False, True))
def test_rotations_that_are_deleted_unread_are_reported(make_device, tmp_path, killed):
    log, backlog = tmp_path / "app.log", tmp_path / "data/tail/app.backlog"
    d = held_back(make_device, f"--tail=app={log}", "--lines-count=1")
    for day in 1, 2:
        append(log, f"morning {day}", f"evening {day}")
        eventually(lambda: backlog.exists() and len(json.loads(backlog.read_text())["later"]) == day)
        log.unlink()
    if killed:
        d.kill()
        d.start()
    append(log, "last")
    assert f"log files with unread lines ({1 + killed})" in flush(d)
    assert lines_of(d) == ["morning 1", "evening 1"] * (not killed) + ["last"]  # an open file outlasts its name
    assert flush(d) == ""


def test_a_deleted_file_is_reported_after_a_restart(make_device, store, tmp_path):
    cam = tmp_path / "cam"
    cam.mkdir()
    d = held_back(make_device, f"--watch={cam}")
    record(cam / "a")
    eventually(lambda: d.status()["watch_refused"])
    (cam / "a").rename(cam / "kept")
    record(cam / "lost")
    refused = d.status()["watch_refused"]
    record(cam / "new")
    eventually(lambda: d.status()["watch_refused"] > refused)
    (cam / "lost").unlink()
    d.stop()
    d.start()
    assert "overwritten or deleted files (1)" in flush(d)
    assert d.versions("kept") and d.versions("new")
    d.stop()
    d.start()
    assert flush(d) == "" and d.status()["lost_files"] == 1


def old_clips(folder, count):
    folder.mkdir()
    clips = [folder / str(n) for n in range(count)]
    for n, clip in enumerate(clips):
        clip.write_text(clip.name)
        os.utime(clip, (1e9 + n, 1e9 + n))
    return clips


def test_files_that_vanish_while_the_agent_is_off_are_counted_once(make_device, tmp_path):
    cam = tmp_path / "cam"
    cam.mkdir()
    d = held_back(make_device, f"--watch={cam}")
    d.stop()
    cam.rmdir()
    clips = old_clips(cam, 6)
    d.start()
    eventually((tmp_path / "data/watch-waiting").exists)
    d.kill()
    for clip in clips[:3]:
        clip.unlink()
    clips[3].rename(cam / "renamed")
    append(clips[4], "extended")
    pulled = cam.rename(tmp_path / "pulled")
    d.start()
    assert "lost_files" not in d.status(), "the card may come back"
    d.stop()
    pulled.rename(cam)
    for _ in range(2):
        d.start()
        assert d.status()["lost_files"] == 3
        d.kill()
    d.start()
    assert "overwritten or deleted files (3)" in flush(d)
    eventually(lambda: not os.listdir(cam))
    d.kill()
    d.start()
    assert d.status()["lost_files"] == 3, "delivered files are not lost"


def test_a_deleted_file_is_counted_behind_a_long_queue(make_agent, tmp_path):
    cam = tmp_path / "cam"
    clips = old_clips(cam, 1300)
    a = make_agent(f"--watch={cam}", "--max-objects=100")
    eventually(lambda: a.status()["watch_refused"])
    for clip in clips[200], *clips[-50:]:
        clip.unlink()
    cam.rename(tmp_path / "moved").rename(cam)  # this causes a scan
    eventually(lambda: a.status().get("lost_files") == 51)


@pytest.mark.parametrize("rotate, keeps_time, days, lost", [
    (os.rename, True, ["unread\n"], 1), (os.rename, True, ["", "", ""], 0), (os.rename, False, [""], 0),
    (shutil.copy, True, [""], 0), (shutil.copy, True, ["", "unread\n"], 1)])
def test_an_xz_rotation_is_lost_only_with_unread_lines(make_device, tmp_path, rotate, keeps_time, days, lost):
    log, plain = tmp_path / "app.log", tmp_path / "app.log.0"
    append(log, "read")
    os.utime(log, (1e9, 1e9))
    d = make_device(f"--tail=app={log}", seal="cluster")
    flush(d)
    d.stop()
    for day, text in enumerate(days):
        append(log, *text.split())
        rotate(log, plain)
        log.write_text("")
        packed = tmp_path / f"app.log.{day}.xz"
        packed.write_bytes(lzma.compress(plain.read_bytes(), preset=0))
        if keeps_time:
            os.utime(packed, (1e9, 1e9 if plain.stat().st_mtime == 1e9 else 1e9 + 1 + day))
        plain.unlink()
    for _ in range(2):
        d.start()
        flush(d)
        assert d.status().get("lost_logs", 0) == lost
        d.stop()


def follow_without_privileges(make_device, tmp_path):
    log = tmp_path / "logs/app.log"
    log.parent.mkdir()
    append(log, "one")
    d = make_device(f"--tail=app={log}", seal="cluster")
    restart_without_privileges(d)
    flush(d)
    return d, log


def rotate_and_lock(rotate, log, name, packs=False):
    rotated = log.with_name(name)
    rotate(log, rotated)
    log.write_text("")
    rotated.chmod(0)
    if packs:
        rotated.chmod(0o600)
        next_tick(log.parent.parent)  # Only a file that is older than its birth is known to have the log's time.
        run("gzip", str(rotated))
        log.with_name(name + ".gz").chmod(0)


@pytest.mark.parametrize("rotate, name, packs", [
    (os.rename, "app.log.{}", False), (os.rename, "app.log.{}", True), (os.rename, "app.{}.log", False),
    (shutil.copy, "app.log.{}", False)])
def test_a_locked_rotation_is_lost_only_with_unread_lines(make_device, tmp_path, rotate, name, packs):
    d, log = follow_without_privileges(make_device, tmp_path)
    for day, (unread, lost) in enumerate([([], 0), (["missed"], 1), ([], 1)], 1):
        d.stop()
        append(log, *unread)
        rotate_and_lock(rotate, log, name.format(day), packs)
        append(log, f"day {day}")
        d.start()
        flush(d)
        assert d.status().get("lost_logs", 0) == lost
    assert lines_of(d) == ["one", "day 1", "day 2", "day 3"]


@pytest.mark.parametrize("suffix, mode", [("gz", 0), ("xz", 0o644)])
def test_unread_lines_count_as_lost_however_soon_they_were_compressed(make_device, tmp_path, suffix, mode):
    d, log = follow_without_privileges(make_device, tmp_path)
    d.stop()
    append(log, "missed")
    next_tick(tmp_path)
    packed = log.with_name(f"app.log.1.{suffix}")
    packed.write_bytes({"gz": gzip, "xz": lzma}[suffix].compress(log.read_bytes()))
    born_ns = int(run("stat", "-c", "%.9W", str(packed), env={"LC_ALL": "C"}).stdout.replace(".", ""))
    os.utime(packed, ns=(born_ns - 1, born_ns - 1))
    packed.chmod(mode)
    append(log.with_name("new"), "two")
    log.with_name("new").replace(log)
    d.start()
    flush(d)
    assert d.status().get("lost_logs", 0) == 1


@pytest.mark.parametrize("mended", (False, True))
def test_a_log_that_was_never_readable_is_not_passed_in_silence(make_device, tmp_path, mended):
    d, log = follow_without_privileges(make_device, tmp_path)
    d.freeze()
    log.rename(f"{log}.2")
    append(log, "two")
    rotate_and_lock(os.rename, log, "app.log.1")
    d.thaw()
    assert d.command("flush").returncode != 0
    if mended:
        os.chmod(f"{log}.1", 0o600)
    append(log, "three")
    eventually(lambda: d.command("flush").returncode == 0)
    assert lines_of(d) == ["one", *["two"] * mended, "three"]
    assert d.status().get("lost_logs", 0) == (not mended)


def test_a_rotation_in_a_folder_that_cannot_be_listed_is_a_possible_loss(make_device, tmp_path):
    d, log = follow_without_privileges(make_device, tmp_path)
    d.stop()
    log.rename(f"{log}.1")
    append(log, "two")
    log.parent.chmod(0o300)
    d.start()
    flush(d)
    log.parent.chmod(0o700)
    assert d.status()["possible_losses"] == 1 and "cannot list a followed file's folder" in d.text()


def test_a_source_that_has_worked_is_down_and_another_is_refused(make_device, tmp_path):
    card = tmp_path / "c"
    card.mkdir()
    d = make_device(f"--watch={card}", f"--syslog={card}/s")
    d.stop()
    card.rmdir()
    for flag in f"--watch={card}2", f"--syslog={card}/s2":
        result = d.command("run", flag)
        assert result.returncode != 0 and "No such file" in result.stderr
    d.start()
    d.give("event", b"1")
    flush(d)
    assert d.versions("event") and d.status()["sources_down"] == 2
    card.mkdir()
    record(card / "clip")
    flush(d)
    eventually(lambda: d.status()["sources_down"] == 0)
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as sender:
        sender.sendto(b"<13>back", f"{card}/s")
    eventually(lambda: flush(d) == "" and d.versions("syslog/"))
    assert d.versions("clip")


@pytest.mark.slow
def test_a_command_that_times_out_gets_sigterm_and_then_sigkill(make_agent, tmp_path):
    a = make_agent(f"--command=tidy@1s=trap 'touch {tmp_path}/done; exit 0' TERM; sleep 600 & wait",
                   "--command=deaf@1s=trap '' TERM; sleep 600")
    eventually(lambda: a.status()["sources_down"] == 2, timeout=180, every=1)
    assert a.status()["source_error"] == "command tidy: timed out; command deaf: killed by signal 9"
    assert (tmp_path / "done").exists()
