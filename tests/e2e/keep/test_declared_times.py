"""Goal: a clip is found by the time that its name or a header declares, and that time deletes nothing.

Method: real agents at a real store, with clips that arrive an hour after they were recorded.
"""
import datetime
import json
import pathlib
import re
import time

import pytest

from rig import util
from rig.edge import edge_at_store
from rig.edge.boots import new_boot, restart
from rig.edge.edge_mqtt import Broker
from rig.edge.edge_policy import give
from rig.edge.fetching import fetch, trigger
from rig.edge.skip_clock import SkipClock

store = edge_at_store.store
make_device = edge_at_store.make_device
DOCS = pathlib.Path(__file__).parents[3] / "docs"
PATTERN = "%Y%m%dT%H%M%SZ"


def declare(d, **members):
    give(d, {"keep": [{"prefix": "", "size": "64MiB", "start": PATTERN, "zone": "UTC", "length": "10s", **members}]})
    return d


def name_at(seconds):
    return time.strftime(f"yard-{PATTERN}.ts", time.gmtime(seconds))


def fetch_seconds(d, since_s, until_s):
    return fetch(d, since_ms=since_s * 1000, until_ms=until_s * 1000).done()


def is_about(periods, expected_s):
    """The device's clock is corrected by the store's, which is known only to within a round trip."""
    return [[round(ms / 10000) for ms in period] for period in periods] == [[s // 10 for s in period] for period in expected_s]


@pytest.fixture
def begin_s():
    return int(time.time()) // 10 * 10 - 3600


@pytest.mark.parametrize("size", [10, 200000])
def test_late_clips_are_found_by_their_names_after_a_kill(store, make_device, tmp_path, begin_s, size):
    (tmp_path / "in").mkdir()
    d = declare(make_device("--watch", str(tmp_path / "in")), age="30min")
    clips = {name_at(begin_s + n * 100): util.blob(size, str(n)) for n in range(3)}
    for name, body in clips.items():
        (tmp_path / name).write_bytes(body)
        (tmp_path / name).rename(tmp_path / "in" / name)
    util.eventually(lambda: not any((tmp_path / "in").iterdir()))
    d.kill()
    d.start()
    answer = fetch_seconds(d, begin_s + 50, begin_s + 150)
    assert is_about(answer["delivered"], [[begin_s + 100, begin_s + 110]]) and "estimated" not in answer
    name = name_at(begin_s + 100)
    d.proper({name: clips[name]})
    meta = d.read(name)[1]["Metadata"]
    begin, end, arrival = (datetime.datetime.fromisoformat(text).timestamp()
                           for text in (*meta["godwit-recorded"].split("/"), meta["godwit-device-time"]))
    assert round(end - begin) == 10 and arrival - end > 3000
    later = fetch(d, since_ms=(begin_s + 150) * 1000)
    later.done()
    listed = store.cli("edge", "fetch", "--id", later.id, "--objects", "--ca", store.tls_ca).stdout.decode().split()
    assert listed == ["s3://sensors/" + d.key(name_at(begin_s + 200))]


@pytest.mark.parametrize("before_the_boot", [False, True], ids=["of this boot", "before the boot"])
def test_a_trigger_waits_for_the_late_clip_that_ends_its_period(make_device, before_the_boot):
    uptime_s = time.clock_gettime(time.CLOCK_BOOTTIME)
    if before_the_boot and uptime_s > 360 * 86400:
        pytest.skip("no clip may arrive over a year late")
    begin_s = int(time.time() - (uptime_s + 3600 if before_the_boot else 30)) // 10 * 10
    d, clips = declare(make_device()), {name_at(begin_s): b"first", name_at(begin_s + 10): b"second"}
    d.give(name_at(begin_s - 3000), b"long before", x_godwit_duration="10m")  # so that no next clip is overdue soon
    asked = trigger(d, f"since={begin_s + 5}&until={begin_s + 15}")
    for count, (name, body) in enumerate(clips.items(), 1):
        d.give(name, body)
        asked.until(lambda progress: progress["delivered_objects"] == count)
    if before_the_boot:  # Then the trigger waits until the camera has passed the moment at which it fired.
        d.give(name_at(time.time()), b"of the present")
    assert asked.done()["missing"] == []
    d.proper(clips)


@pytest.mark.parametrize("earlier_files", [0, 1100])
def test_a_request_waits_for_a_watched_file_whose_name_is_in_its_period(make_device, tmp_path, begin_s, earlier_files):
    """The agent has entries for only 1,024 files."""
    (tmp_path / "in").mkdir()
    d = declare(make_device("--watch", str(tmp_path / "in")))
    d.stop()
    for n in range(earlier_files):
        (tmp_path / "in" / name_at(begin_s + 1000 + n)).write_bytes(b"later")
    with open(tmp_path / "in" / name_at(begin_s), "wb", buffering=0) as copy:
        copy.write(b"clip")
        asked = fetch(d, since_ms=(begin_s + 2) * 1000, until_ms=(begin_s + 8) * 1000)
        d.start()
        # Its period is earlier, and its end shows that the agent has judged the first request too.
        fetch_seconds(d, begin_s - 900, begin_s - 800)
    assert asked.done()["delivered_objects"] == 1


def test_a_name_without_a_time_is_kept_with_a_warning(make_device):
    d = declare(make_device())
    d.give("yard.ts", b"x")
    assert "check the keep rule's start" in d.text()
    trigger(d)
    d.flush()
    d.proper({"yard.ts": b"x"})


def test_headers_override_the_rule_and_a_bad_one_is_named(make_device, begin_s):
    d = declare(make_device())
    start = datetime.datetime.fromtimestamp(begin_s, datetime.timezone.utc).isoformat()
    d.give(name_at(begin_s + 500), b"x", x_godwit_start=start, x_godwit_duration="30s")
    status, body, _ = d.ask("PUT", "/sensors/" + d.key("a"), b"x", {"x-godwit-start": "14:02"})
    assert status == 400 and b"x-godwit-start must be a time with its zone" in body
    d.give(name_at(begin_s + 1000), b"no earlier clip is expected after this one")
    assert is_about(fetch_seconds(d, begin_s - 100, begin_s + 900)["delivered"], [[begin_s, begin_s + 30]])


@pytest.mark.parametrize("clock, named_s", [("device", 600), ("recorder", 0)])
def test_only_the_times_of_the_devices_own_clock_are_corrected(make_device, tmp_path, begin_s, clock, named_s):
    d = declare(make_device(), clock=clock)
    restart(d, wrapper=new_boot(tmp_path, "ahead", 600))
    d.flush()
    for later_s in 0, 1000:
        d.give(name_at(begin_s + named_s + later_s), b"x")
    assert is_about(fetch_seconds(d, begin_s - 900, begin_s + 900)["delivered"], [[begin_s, begin_s + 10]])


def test_a_trigger_waits_for_the_upload_of_a_camera_that_was_quiet(make_device, tmp_path):
    d, clock = declare(make_device(), clock="recorder"), SkipClock(tmp_path)
    restart(d, wrapper=clock.command([]))
    name, asked = name_at(time.time() - 45), trigger(d, "before=1m&after=0s")
    clock.skip(30)
    asked.until(lambda progress: progress["state"] != "waiting")
    d.give(name, b"late")
    clock.skip(600)
    asked.done()
    d.proper({name: b"late"})


def test_frigates_alert_brings_the_segments_of_all_cameras(make_device, tmp_path, begin_s):
    """The folders and the message imitate those of Frigate's documentation."""
    broker, recipe = Broker(tmp_path), (DOCS / "operate/RECORDERS.md").read_text().partition("## Frigate")[2]
    (tmp_path / "login").write_text("edge\nsecret\n")
    (tmp_path / "in").mkdir()
    try:
        d = make_device("--watch", str(tmp_path / "in"), "--watch-subfolders", "--watch-leave", "--trigger-topic", "godwit/trigger",
                        "--mqtt", f"mqtt://127.0.0.1:{broker.port}", "--mqtt-login-file", str(tmp_path / "login"))
        declare(d, **json.loads("{" + re.search('"start".*', recipe)[0] + "}"))
        names = [time.strftime(f"%F/%H/{camera}/%M.%S.mp4", time.gmtime(begin_s + 10 * n)) for n in range(5) for camera in ("door", "yard")]
        for name in names:
            (tmp_path / "in" / name).parent.mkdir(parents=True, exist_ok=True)
            (tmp_path / "in" / name).write_text(name)
        util.eventually(lambda: d.status()["kept_objects"] == len(names) and d.status()["mqtt"] == "up")
        review = {"type": "end", "after": {"camera": "door", "severity": "alert", "start_time": begin_s + 15.308396, "end_time": begin_s + 25.5}}
        message = util.run(util.need("jq"), "-nc", json.dumps(review) + "|" + re.search("jq .*?'(.*?)'", recipe, re.S)[1]).stdout
        broker.publish("godwit/trigger", [message.strip()])
        util.eventually(lambda: d.versions() == dict.fromkeys(names[2:6], 1))
    finally:
        broker.stop()
