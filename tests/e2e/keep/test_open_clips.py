"""Goal: growth and truncation decide whether a file is being recorded, and a clip reaches to its successor.

Method: real agents at a real store, with clocks on which minutes pass at once.
"""
import datetime
import os
import time

import pytest

from rig import util
from rig.edge import edge_at_store
from rig.edge.boots import restart
from rig.edge.edge_policy import give
from rig.edge.fetching import fetch, keep, trigger
from rig.edge.skip_clock import SkipClock
from rig.server import run_godwit

store = edge_at_store.store
make_device = edge_at_store.make_device


class Recorder:
    """Writes into the watched folder of a device whose clocks skip."""

    def __init__(self, make_device, tmp_path, *more, wrapper=()):
        self.folder, self.clock = tmp_path / "in/cam", SkipClock(tmp_path)
        self.folder.mkdir(parents=True)
        self.flags, self.wrapper = ["--watch", str(tmp_path / "in"), "--watch-subfolders", *more], wrapper
        self.device = keep(make_device(*self.flags))
        self.restart()

    def restart(self):
        restart(self.device, self.flags, [*self.wrapper, *self.clock.command([])])

    def wait(self, seconds):
        """The agent's loop turns once before that time, and once after it."""
        assert self.device.status() and self.device.status()
        self.clock.skip(seconds)
        assert self.device.status() and self.device.status()

    def write(self, file, data):
        file.write(data)
        os.utime(file.fileno(), (time.time() + self.clock.passed,) * 2)  # The kernel's clock has not skipped.

    def until(self, condition):
        util.eventually(lambda: condition() or self.wait(5))

    def kept(self):
        return self.device.status()["kept_objects"]


@pytest.mark.parametrize("resumes, flags", [(True, []), (True, ["--watch-leave"]), (False, [])])
def test_a_trigger_copies_the_clip_of_a_dead_camera(make_device, tmp_path, resumes, flags):
    r = Recorder(make_device, tmp_path, *flags)
    d = r.device
    with open(r.folder / "a.ts", "wb", 0) as file:
        r.wait(3)
        r.write(file, b"crash")
        asked = trigger(d, "before=1m&after=0s")
        for _ in range(4):
            r.wait(5)
        assert r.kept() == 0, "a short pause is no end"
        r.until(r.kept)
        asked.until(lambda progress: progress["delivered_objects"])
        assert d.read("cam/a.ts")[0] == b"crash"
        r.wait(20)
        assert (r.folder / "a.ts").exists()
        if resumes:
            r.write(file, b" and the rest")
    r.until(lambda: r.kept() == 1 + resumes and bool(os.listdir(r.folder)) == bool(flags))
    r.until(lambda: len(d.versions()) == 1 + resumes)
    assert sorted(d.read(name)[0] for name in d.versions()) == [b"crash", b"crash and the rest"][:1 + resumes]


@pytest.mark.parametrize("ending", ["kill", pytest.param("stop", marks=pytest.mark.slow)])
def test_a_request_copies_the_clip_of_a_dead_camera(make_device, tmp_path, ending):
    r = Recorder(make_device, tmp_path)
    d = r.device
    with open(r.folder / "a.ts", "wb", 0) as file:
        r.wait(3)
        r.write(file, b"crash")
        r.wait(3)
        asked = fetch(d, until_ms=int((time.time() + r.clock.passed) * 1000))
        r.until(r.kept)
        r.until(d.versions)
        assert d.read("cam/a.ts")[0] == b"crash" and asked.done()["delivered_objects"] == 1
        getattr(d, ending)()
        d.start()
        r.wait(20)
        assert os.listdir(r.folder) == ["a.ts"]
        r.write(file, b" and the rest")
    r.until(lambda: r.kept() == 2 and not os.listdir(r.folder))
    fetch(d, until_ms=int((time.time() + r.clock.passed) * 1000))
    r.until(lambda: len(d.versions()) == 2)
    assert sorted(d.read(name)[0] for name in d.versions()) == [b"crash", b"crash and the rest"]


@pytest.mark.skipif(os.geteuid() != 0, reason="only root can give a file to another user")
@pytest.mark.parametrize("is_older_than_agent", (False, True))
def test_an_open_clip_stays_although_no_lease_tells_of_its_writer(make_device, tmp_path, is_older_than_agent):
    r = Recorder(make_device, tmp_path, wrapper=[util.need("setpriv"), "--bounding-set", "-lease"])
    with open(r.folder / "a.ts", "wb", 0) as file:
        os.fchown(file.fileno(), 1, 1)
        if is_older_than_agent:
            r.restart()
        r.wait(3)
        r.write(file, b"crash")
        r.until(r.kept)
        for _ in range(5):
            r.wait(61)
        assert os.listdir(r.folder) == ["a.ts"]
        r.write(file, b" and the rest")
    r.until(lambda: r.kept() == 2 and not os.listdir(r.folder))


def test_time_without_growth_is_an_estimate(make_device, tmp_path):
    r = Recorder(make_device, tmp_path)
    with open(r.folder / "a.ts", "wb", 0) as file:
        r.write(file, b"before")
        for _ in range(25):
            r.wait(1)
        r.write(file, b" and after the outage")
    r.until(r.kept)
    asked = trigger(r.device, "before=1h&after=1m")  # By the store's clock, the skipped time may lie ahead.
    answer = asked.until(lambda progress: progress["delivered"])
    assert answer["estimated"] == answer["delivered"]


def test_each_turn_of_a_ring_of_files_is_a_clip_of_its_own(make_device, tmp_path):
    r = Recorder(make_device, tmp_path, "--watch-leave")
    for turn in range(2):
        with open(r.folder / "a.ts", "wb", 0) as file:
            r.wait(3600)
            r.write(file, b"turn %d" % turn)
        r.until(lambda: r.kept() == turn + 1)
        r.wait(7200)
    trigger(r.device, "before=1d&after=0s")
    r.until(lambda: len(r.device.versions()) == 2)
    for name in r.device.versions():
        begin, end = map(datetime.datetime.fromisoformat, r.device.read(name)[1]["Metadata"]["godwit-recorded"].split("/"))
        assert 3000 < (end - begin).total_seconds() < 6000


@pytest.mark.parametrize("order", [1, -1])
def test_a_long_clip_reaches_to_the_next_one_of_its_camera(store, make_device, order):
    d, begin_s = make_device(), int(time.time()) - 3600
    give(d, {"keep": [{"prefix": "", "size": "64MiB", "start": "%s", "length": "60s"}]})
    clips = [("door", 0), ("yard", 5), ("yard", 62), ("door", 85), ("door", 180)]
    for camera, start_s in *clips[::order], ("yard", 900), ("door", 900):
        d.give(f"{camera}/{begin_s + start_s}.mp4", b"clip")

    def ask(since_s, until_s):
        request = fetch(d, since_ms=(begin_s + since_s) * 1000, until_ms=(begin_s + until_s) * 1000, prefix="door/")
        return request.done(), run_godwit("edge", "fetch", "--id", request.id, "--objects", "--data", store.data).stdout.split()
    answer, objects = ask(70, 80)
    assert answer["estimated"] == answer["delivered"] != [] == answer["missing"]
    assert objects == ["s3://sensors/" + d.key(f"door/{begin_s}.mp4")]
    answer, objects = ask(155, 170)
    assert answer["delivered"] == objects == [], "a longer gap is a missing clip"
