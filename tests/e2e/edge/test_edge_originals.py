"""Goal: with --watch-leave, each file of an archive is taken once and stays where it is.

Method: a real agent at a real store, on file systems that lose power, leave, or take no writes."""
import os
import pathlib
import re
import shutil
import subprocess

import pytest

from rig.edge import card as cards
from rig.edge import edge_at_store
from rig.edge.accounts import body_of, flush, record
from rig.edge.boots import restart
from rig.edge.edge_agent import EDGE
from rig.edge.skip_clock import SkipClock
from rig.server import SANITIZED
from rig.util import distant_hours, eventually

store = edge_at_store.store
make_device = edge_at_store.make_device
make_card = cards.make_card


def archive_of(make_device, folder, *flags):
    folder.mkdir(exist_ok=True)
    return make_device(f"--watch={folder}", "--watch-leave", *flags, seal="cluster")


def test_a_read_only_archive_is_taken_once(make_device, make_card):
    card = make_card()
    (card.path / "cam").mkdir()
    files = {name: record(card.path / "cam" / name) for name in "abc"}
    cards.system("mount", "-o", "remount,ro", card.path)
    d = archive_of(make_device, card.path / "cam")
    for stop in d.stop, d.kill, d.stop:
        flush(d)
        assert (d.status()["watch_waiting"], d.versions()) == (0, dict.fromkeys(files, 1))
        stop()
        d.start()
    assert sorted(os.listdir(card.path / "cam")) == list(files)


@pytest.mark.parametrize("plain", (False, True))
def test_power_cuts_repeat_nothing_and_empty_no_original(make_device, make_card, tmp_path, plain):
    card = make_card(commit_s=600, plain=plain)
    card.hold_agent(tmp_path)
    cam, files = card.path / "cam", {}
    d = archive_of(make_device, cam, "--hours", distant_hours())
    for n in range(4):
        files[f"{n}.jpg"] = record(cam / f"{n}.jpg", 100_000)
        eventually(lambda: d.status()["watch_taken"] == 1)
        if n % 2:
            flush(d)
        card.cut_power(d)
        d.start()
    flush(d)
    assert d.versions() == dict.fromkeys(files, 1)
    assert {path.name: path.read_bytes() for path in cam.iterdir()} == files


def test_a_changed_file_is_taken_again_and_a_returning_card_is_not(make_device, make_card):
    card = make_card()
    d = archive_of(make_device, card.path)
    record(card.path / "a")
    record(card.path / "b")
    flush(d)
    changed = record(card.path / "b", 200)
    flush(d)
    card.take_out()
    d.command("flush")
    card.put_in()
    flush(d)
    assert d.versions() == {"a": 1, "b": 2} and body_of(d, "b") == changed


@pytest.mark.parametrize("stop", (None, "kill", pytest.param("stop", marks=pytest.mark.slow)))
def test_an_earlier_version_that_is_put_back_is_taken_again(make_device, tmp_path, stop):
    """Nothing is delivered before the flush, so a kill leaves the second version out of the agent's list."""
    cam = tmp_path / "cam"
    d = archive_of(make_device, cam, "--hours", distant_hours())
    good = record(cam / "a")
    flush(d)
    shutil.copy2(cam / "a", tmp_path / "backup")
    record(cam / "a", 200)
    eventually(lambda: d.status()["watch_taken"] == 2)
    if stop:
        getattr(d, stop)()
    (tmp_path / "backup").rename(cam / "a")
    if stop:
        d.start()
    flush(d)
    assert body_of(d, "a") == good


def test_a_file_that_has_grown_is_stored_again(make_device, tmp_path):
    cam = tmp_path / "cam"
    d = archive_of(make_device, cam)
    first = record(cam / "a")
    flush(d)
    (tmp_path / "grown").write_bytes(first + b"more")
    (tmp_path / "grown").rename(cam / "a")
    flush(d)
    (cam / "a").unlink()
    flush(d)
    assert body_of(d, "a") == first + b"more"


def test_the_parents_of_the_newest_folders_tell_of_new_ones(make_device, tmp_path):
    cam = tmp_path / "cam"
    for n in range(1100):
        (cam / f"yard/monday/{n}").mkdir(parents=True)
    os.utime(cam / "yard", (1e9, 1e9))
    d = archive_of(make_device, cam, "--watch-subfolders")
    for number, day in enumerate(("tuesday", "wednesday"), 1):
        (cam / "yard" / day).mkdir()
        for n in range(1100):
            (cam / f"yard/{day}/{n}").mkdir()
        record(cam / f"yard/{day}/1099/picture")
        eventually(lambda: d.status()["watch_taken"] == number)


@pytest.mark.slow
@pytest.mark.skipif(SANITIZED, reason="a sanitizer needs memory of its own")
def test_the_list_of_a_large_archive_fits_the_units_memory(make_device, tmp_path):
    """The list of 1.3 million files has up to as many stale entries."""
    d = archive_of(make_device, tmp_path / "cam")
    d.stop()
    pathlib.Path(d.data, "watch-taken").write_bytes(os.urandom(12 * 2_600_000))
    d.start()
    assert int(re.search(r"VmHWM:\s+(\d+)", pathlib.Path(f"/proc/{d.process.pid}/status").read_text())[1]) < 64 * 1024


def test_the_list_forgets_what_the_recorder_has_removed(make_device, tmp_path):
    cam = tmp_path / "cam"
    cam.mkdir()
    for n in range(1100):
        (cam / str(n)).write_bytes(b"x")
    d = archive_of(make_device, cam)
    flush(d)
    d.stop()
    taken = pathlib.Path(d.data, "watch-taken")
    assert taken.stat().st_size == 1100 * 12
    for n in range(10, 1100):
        (cam / str(n)).unlink()
    d.start()
    flush(d)
    assert (taken.stat().st_size, d.status()["watch_taken"]) == (10 * 12, 0)
    d.stop()
    refused = subprocess.run([EDGE, "run", "--data", d.data, *d.flags, "--watch-drop"], capture_output=True, text=True, timeout=60)
    assert refused.returncode != 0 and "cannot be combined with --watch-leave" in refused.stderr


def test_an_archive_is_read_again_only_after_a_second_for_each_file(make_device, tmp_path):
    """A hard link is closed by no writer, so only a reading of the folder finds it."""
    cam, clock = tmp_path / "cam", SkipClock(tmp_path)
    d = archive_of(make_device, cam)
    d.stop()
    for n in range(900):
        (cam / str(n)).write_bytes(b"x")
    restart(d, [*d.flags, "--hours", distant_hours()], clock.command([]))
    eventually(lambda: d.status()["watch_taken"] == 900)
    record(tmp_path / "elsewhere")
    os.link(tmp_path / "elsewhere", cam / "linked")
    for n in range(3):
        clock.skip(100)
        record(cam / f"new{n}")
        eventually(lambda: d.status()["watch_taken"] > 900 + n and d.status()["watch_waiting"] == 0)
    assert d.status()["watch_taken"] == 903
    clock.skip(900)
    eventually(lambda: d.status()["watch_taken"] == 904)


def test_a_flush_fails_if_a_folder_is_too_deep_to_be_read(make_device, tmp_path):
    deep = tmp_path.joinpath("cam", *"d" * 17)
    deep.mkdir(parents=True)
    record(deep / "clip")
    out = archive_of(make_device, tmp_path / "cam", "--watch-subfolders").command("flush")
    assert out.returncode != 0 and "files may wait there" in out.stderr
