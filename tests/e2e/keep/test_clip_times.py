"""Goal: a request or a trigger for a moment brings the clip that was being recorded then.

Method: real agents at a real store, with clocks on which minutes pass at once.
"""
import datetime
import json
import os
import pathlib
import time

import pytest

from rig import util
from rig.edge import boots, card, edge_at_store
from rig.edge.boots import new_boot, restart
from rig.edge.edge_at_store import offline
from rig.edge.edge_mqtt import Broker
from rig.edge.edge_policy import give
from rig.edge.fetching import fetch, keep, now_ms, record, trigger
from rig.edge.shutdown import stop_writing
from rig.edge.skip_clock import SkipClock

store = edge_at_store.store
make_device = edge_at_store.make_device
make_card = card.make_card
no_link = boots.no_link
DAY_S = 86400


def recorded(d, name):
    return map(datetime.datetime.fromisoformat, d.read(name)[1]["Metadata"]["godwit-recorded"].split("/"))


def begin_clip(d, path):
    """Returns the open file once the agent has saved that it is being recorded."""
    file = open(path, "wb", 0)
    file.write(b"clip")
    util.eventually(pathlib.Path(d.data, "watch-writing").exists)
    return file


def watcher(make_device, folder):
    (folder / "cam").mkdir(parents=True)
    flags = ["--watch", str(folder), "--watch-subfolders"]
    return keep(make_device(*flags)), flags


@pytest.mark.parametrize("plain", [False, True], ids=["with a time of birth", "without one"])
def test_a_clip_lasts_as_long_as_it_was_written_whatever_its_file_says(make_device, make_card, tmp_path, plain):
    folder, clock = make_card(plain=plain).path / "in", SkipClock(tmp_path)
    d, flags = watcher(make_device, folder)
    restart(d, flags, clock.command([]))
    with begin_clip(d, folder / "cam/a") as file:
        clock.skip(3600)
        os.utime(file.fileno(), (time.time() + DAY_S,) * 2)  # as if the clock had been set forward
    util.eventually(lambda: not (folder / "cam/a").exists())
    trigger(d, "before=1m&after=0s")
    d.flush()
    d.proper({"cam/a": b"clip"})
    begin, end = recorded(d, "cam/a")
    assert 3600 <= (end - begin).total_seconds() < 7200
    d.stop()


def test_the_clip_that_a_power_cut_ended_keeps_its_date_when_the_clock_falls_back(make_device, tmp_path):
    d, flags = watcher(make_device, tmp_path / "in")
    since_ms = now_ms()
    with begin_clip(d, tmp_path / "in/cam/a") as file:
        file.write(b" of the crash")
        d.kill()
    period = {"since_ms": since_ms, "until_ms": now_ms()}
    restart(d, flags, new_boot(tmp_path, "second", -DAY_S))
    util.eventually(lambda: not (tmp_path / "in/cam/a").exists())
    assert fetch(d, **period).done()["estimated"], "the cut may have taken its last bytes"
    d.proper({"cam/a": b"clip of the crash"})


def test_a_trigger_saves_the_clips_that_are_not_stored_yet_through_a_power_cut(make_device, make_card):
    disk = make_card(commit_s=300)
    d, _ = watcher(make_device, disk.path / "in")
    with begin_clip(d, disk.path / "in/cam/open") as file, open(disk.path / "in/cam/next.part", "wb", 0) as part:
        file.write(b" of the crash")
        part.write(b"unnamed")
        (disk.path / "in/cam/closed").write_bytes(b"closed")
        assert d.status() and d.status()  # The loop has turned once in between, and has seen the new files.
        asked = trigger(d, "before=1m&after=0s")
        d.freeze()
        stop_writing(disk.path)
    disk.cut_power(d)
    (disk.path / "in/cam/next.part").rename(disk.path / "in/cam/next")
    d.start()
    asked.until(lambda p: p["delivered_objects"] == 3)
    d.proper({"cam/open": b"clip of the crash", "cam/next": b"unnamed", "cam/closed": b"closed"})
    d.stop()


def test_an_empty_clip_arrives_and_covers_no_time(make_device):
    d = keep(make_device())
    d.give("cam/a", b"", x_godwit_duration="10s")
    answer = fetch(d).done()
    assert (answer["delivered_objects"], answer["delivered"]) == (1, [])


def test_a_trigger_waits_for_a_clip_with_a_temporary_name(make_device, tmp_path):
    d, _ = watcher(make_device, tmp_path / "in")
    with begin_clip(d, tmp_path / "in/cam/a.part") as file:
        asked = trigger(d, "before=1m&after=0s")
        trigger(d, "before=1m&after=0s&prefix=cam/other").done()
        assert asked.until(bool)["state"] != "done"
        file.write(b" of the crash")
    (tmp_path / "in/cam/a.part").rename(tmp_path / "in/cam/a")
    assert asked.until(lambda p: p["delivered_objects"])["delivered"]
    d.proper({"cam/a": b"clip of the crash"})


def test_a_trigger_waits_for_a_first_clip_of_declared_length(make_device):
    d = make_device()
    give(d, {"keep": [{"prefix": "cam/", "size": "64MiB", "length": "10m"}, {"prefix": "log/", "size": "4MiB"}]})
    asked = trigger(d, "before=1m&after=0s&prefix=cam/")
    trigger(d, "before=1m&after=0s&prefix=log/").done()
    d.give("cam/a", b"clip")
    assert asked.done()["delivered_objects"] == 1


@pytest.mark.parametrize("heard", [True, False], ids=["the store has heard of its end", "offline"])
def test_a_clip_that_gave_no_sign_is_saved_after_the_end_of_its_trigger(make_device, no_link, heard):
    d = keep(make_device())
    restart(d, [] if heard else no_link)
    asked = trigger(d, "before=1m&after=0s")
    if heard:
        asked.done()
    util.eventually(lambda: d.status()["triggers_open"] == 0)
    d.give("cam/late", b"clip", x_godwit_duration="10m")
    d.give("cam/next", b"dull", x_godwit_duration="1ms")
    assert heard or d.status()["asked_objects"] == 1
    restart(d)
    d.flush()
    d.proper({"cam/late": b"clip"})


def test_uncertain_finds_a_boot_whose_clock_looked_right_and_was_not(make_device, tmp_path, no_link):
    d = keep(make_device())
    since_ms = now_ms()
    restart(d, no_link, new_boot(tmp_path, "first", 30))
    clips = record(d, "cam/", 10)
    period = {"since_ms": since_ms, "until_ms": now_ms()}
    restart(d, wrapper=new_boot(tmp_path, "second", 60))
    fetch(d, uncertain=True, **period).done()
    d.proper(clips)


def test_a_late_trigger_names_the_time_of_its_event(make_device, tmp_path, no_link):
    d, clock = keep(make_device()), SkipClock(tmp_path)
    restart(d, no_link, clock.command([]))
    events = {}
    for name in "abcd":
        events[name] = time.time() + clock.passed, record(d, f"cam/{name}", 10)
        clock.skip(7200)
    at_a = datetime.datetime.fromtimestamp(events["a"][0], datetime.timezone.utc).isoformat()
    assert d.command("trigger", "--time", at_a, "--after", "1h").returncode == 0
    trigger(d, f"since={events['c'][0] - 60:.3f}&until={events['c'][0] + 3600:.0f}")
    assert "time: must be a time with its zone" in d.command("trigger", "--time", "yesterday").stderr
    assert b"until: needs since" in d.ask("POST", "/-/trigger?until=1700000000")[1]
    restart(d, wrapper=clock.command([]))
    d.flush()
    d.proper(events["a"][1] | events["c"][1])


def test_a_trigger_that_finds_no_space_says_so(make_device):
    d = keep(make_device(), "8MiB")
    offline(d)
    record(d, "cam/a", 900000)
    assert "warning" not in json.loads(d.ask("POST", "/-/trigger?before=1h&after=0s&prefix=cam/a")[1])
    record(d, "cam/b", *[900000] * 5)
    assert "not safe" in json.loads(d.ask("POST", "/-/trigger?before=1h&after=0s&prefix=cam/b")[1])["warning"]
    out = d.command("trigger", "--before", "1h", "--after", "0s")
    assert out.returncode == 0 and "Warning: some recordings of the period are not safe" in out.stderr


@pytest.fixture
def broker(tmp_path):
    started = Broker(tmp_path)
    (tmp_path / "login").write_text("edge\nsecret\n")
    yield started
    started.stop()


def queue_trigger(make_device, broker, tmp_path, no_link, sizes):
    """Returns a device that has received a trigger which waited at the broker, and its clips of the time before."""
    flags = ["--mqtt", f"mqtt://127.0.0.1:{broker.port}", "--trigger-topic", "crash", "--mqtt-login-file", str(tmp_path / "login")]
    d = keep(make_device(*flags), "8MiB")
    util.eventually(lambda: d.status()["mqtt"] == "up")
    restart(d, no_link)
    clips = record(d, "cam/early/", *sizes)
    broker.publish("crash", ['{"before": "0s", "after": "0s", "prefix": "cam/early/"}'])
    restart(d, [*flags, *no_link])
    util.eventually(lambda: d.status()["asked_objects"] == len(clips))
    return d, clips


def test_a_trigger_that_waited_at_the_broker_brings_the_time_before(make_device, broker, tmp_path, no_link):
    d, clips = queue_trigger(make_device, broker, tmp_path, no_link, [10, 10])
    restart(d)
    d.flush()
    d.proper(clips)


def test_that_extra_time_gives_way_to_another_trigger(make_device, broker, tmp_path, no_link):
    d, _ = queue_trigger(make_device, broker, tmp_path, no_link, [900000] * 4)
    clips = record(d, "cam/late/", 900000, 900000)
    assert "warning" not in json.loads(d.ask("POST", "/-/trigger?before=1h&after=0s&prefix=cam/late/")[1])
    assert d.status()["triggers_refused"] == 0
    restart(d)
    d.flush()
    assert d.versions().keys() >= clips.keys()


def test_time_between_clips_without_a_length_is_called_an_estimate(store, make_device, tmp_path):
    d, clock, since_ms = keep(make_device()), SkipClock(tmp_path), now_ms()
    restart(d, wrapper=clock.command([]))
    d.give("cam/declared/1", b"x", x_godwit_duration="10s")
    for name in "cam/still/1", "cam/still/2":
        d.give(name, b"x")
        clock.skip(5)
    declared = fetch(d, prefix="cam/declared/")
    assert "estimated" not in declared.done() and declared.request["totals"]["estimated"] == 0
    stills = fetch(d, prefix="cam/still/", since_ms=since_ms)
    answer = stills.done()
    assert answer["estimated"] == answer["delivered"] != [] and stills.request["totals"]["estimated"] == 1
    assert b"\nestimated " in store.cli("edge", "fetch", "--id", stills.id, "--ca", store.tls_ca).stdout


def test_none_of_many_separate_clips_is_called_missing(make_device, tmp_path, no_link):
    d, clock = keep(make_device()), SkipClock(tmp_path)
    restart(d, no_link, clock.command([]))
    for n in range(42):
        d.give(f"cam/{n}", b"x", x_godwit_duration="1s")
        clock.skip(60)
    restart(d, wrapper=clock.command([]))
    answer = trigger(d, "before=1d&after=0s").done()
    assert answer["delivered_objects"] == 42 and answer["missing"] and answer["estimated"]
    for name in d.versions():
        begin, end = (moment.timestamp() * 1000 for moment in recorded(d, name))
        assert not any(begin < until and since < end for since, until in answer["missing"])


def test_split_files_of_a_robot_need_no_declared_time(make_device, tmp_path):
    """The files imitate those of `ros2 bag record --max-bag-duration`, whose names have only a counter."""
    folder, clock = tmp_path / "in", SkipClock(tmp_path)
    d, flags = watcher(make_device, folder)
    restart(d, flags, clock.command([]))
    for n in range(3):
        with begin_clip(d, folder / f"cam/drive_{n}.mcap") as file:
            assert d.status() and d.status()  # The loop has turned once in between, and has seen the new file.
            clock.skip(3600)
            file.write(b" and its summary")
            os.utime(file.fileno(), (time.time() + clock.passed,) * 2)  # The kernel's clock has not skipped.
        util.eventually(lambda: not any((folder / "cam").iterdir()))
    asked = trigger(d, "before=90m&after=0s")
    clock.skip(2 * 3600)  # No further file comes.
    assert "estimated" not in asked.done()
    assert d.versions().keys() == {"cam/drive_1.mcap", "cam/drive_2.mcap"}
