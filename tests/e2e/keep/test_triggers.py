"""Goal: what a trigger asks for is safe at once and arrives once, and nothing else does.

Method: real agents at a real store.
"""
import json
import os
import pathlib
import struct
import subprocess
import time
from unittest import mock

import pytest

from rig import util
from rig.edge import edge_at_store
from rig.edge.edge_at_store import offline
from rig.edge.edge_device import crc32c
from rig.edge.edge_mqtt import Broker
from rig.edge.failing_card import FailingCard
from rig.edge.fetching import keep, record, trigger

store = edge_at_store.store
make_device = edge_at_store.make_device


def test_a_trigger_outlives_a_kill_the_ring_and_a_shedding_spool(make_device):
    d = keep(make_device(), "8MiB")
    offline(d, "--max-objects", "1", "--when-full", "oldest")
    wanted = record(d, "cam/front/a", 0, 300, 1500000)
    wanted["cam/front/full"] = b"x"
    d.give("cam/front/full", b"x", **{f"x_amz_meta_{i:02}": "v" * 62 for i in range(32)})
    out = d.command("trigger", "--before", "1h", "--after=1h", "--prefix", "cam/front/")
    assert out.returncode == 0, out.stderr
    d.kill()
    d.start()
    wanted |= record(d, "cam/front/b", 300)
    record(d, "cam/rear/", *[1000000] * 9)
    wanted["log002"] = record(d, "log", 1, 1, 1)["log002"]
    status = d.status()
    assert (status["asked_objects"], status["backlog_objects"]) == (5, 6)
    assert "hours" in status["waiting_reason"] and d.versions() == {}
    assert b"godwit_edge_triggers_open 1\n" in d.ask("GET", "/-/metrics")[1]
    d.flush()
    d.proper(wanted)
    for name in "cam/front/a001", "cam/front/a002":
        meta = d.read(name)[1]["Metadata"]
        assert meta["godwit-recorded"].endswith("/" + meta["godwit-device-time"])


def test_an_endless_trigger_fills_half_and_writes_little(make_device):
    d = keep(make_device(), "8MiB")
    offline(d)
    begun = time.monotonic()
    assert len({trigger(d, "after=1h").id for _ in range(200)}) == 1
    # The cluster's era, the trigger, its first lease and its first report are each saved at once.
    assert d.status()["requests_saves"] <= 4 + time.monotonic() - begun
    clips = record(d, "cam/", *[900000] * 10)
    util.eventually(lambda: d.status()["triggers_refused"] == 1)
    assert d.status()["asked_objects"] == 4
    d.flush()
    assert d.versions().keys() >= set(list(clips)[:4])


def test_merged_triggers_keep_each_reason_once(make_device):
    d = keep(make_device())
    offline(d)
    reasons = "", "airbags", "airbag", "", "airbags", "x" * 120, "y" * 120, "door"
    asked = [trigger(d, "after=1h&reason=" + reason) for reason in reasons][-1]
    assert "y" * 120 in d.text()
    d.kill()
    d.flags = []
    d.start()
    asked.until(lambda _: asked.request["reason"] == "airbags; airbag; ...; door")


def test_a_flush_delivers_more_than_the_queue_holds(make_device):
    d = keep(make_device())
    offline(d)
    readings = record(d, "cam/", *[20] * 300)
    assert d.status()["backlog_objects"] == 0
    trigger(d)
    util.eventually(lambda: d.status()["backlog_objects"] == 300)
    assert util.eventually(lambda: d.status()["objects"]) <= 128  # A slow device fills less in its time slice.
    assert d.command("flush").returncode == 0
    assert d.versions() == dict.fromkeys(readings, 1)


def test_a_message_triggers_and_mistakes_are_named(make_device, tmp_path):
    broker = Broker(tmp_path)
    try:
        (tmp_path / "login").write_text("edge\nsecret\n")
        d = make_device("--mqtt", f"mqtt://127.0.0.1:{broker.port}", "--trigger-topic", "crash",
                        "--mqtt-login-file", str(tmp_path / "login"), "--hours", util.distant_hours())
        assert "no keep rule" in d.command("trigger").stderr
        keep(d)
        assert "prefix" in d.command("trigger", "--prefix", "log/").stderr
        assert d.command("trigger", "--after", "soon").returncode == 2
        assert d.ask("POST", "/-/trigger", b" " * 10000)[0] == 400
        clips = record(d, "cam/", 10)
        util.eventually(lambda: d.status()["mqtt"] == "up")
        broker.publish("crash", ["bang", '{"urgent": true, "before": "1h"}'])
        util.eventually(lambda: d.status()["delivered_objects"] == 1)
        d.proper(clips)
        assert d.status()["mqtt_refused"] == 1
    finally:
        broker.stop()


@pytest.mark.slow
def test_a_trigger_goes_on_after_a_reboot_without_a_link(make_device, tmp_path):
    (tmp_path / "boot").write_text("another boot")
    rebooted = ["unshare", "-m", "sh", "-c", 'mount --bind "$0" /proc/sys/kernel/random/boot_id && exec "$@"',
                str(tmp_path / "boot")]
    if subprocess.run([*rebooted, "true"]).returncode:
        pytest.skip("needs the right to mount")
    d = keep(make_device())
    offline(d)
    clips = record(d, "cam/a", 10)
    trigger(d, "after=1h")
    d.kill()
    arguments = d.arguments
    d.arguments = lambda: rebooted + arguments()
    d.store.stop()
    try:
        d.start()
        clips |= record(d, "cam/b", 10)
        assert d.status()["asked_objects"] == 2 and d.command("flush").returncode == 1
    finally:
        d.store.start()
    d.flush()
    d.proper(clips)


def test_the_file_of_requests_is_as_documented_and_its_damage_loses_nothing(make_device):
    d = keep(make_device())
    offline(d)
    clips = record(d, "cam/", 10)
    d.stop()
    file = pathlib.Path(d.data, "requests")
    body = b"GWRQ" + struct.pack("<I4Q17x2Q8xI4s6Q", 1, 0, 0, 0, 0, 1, 77, 4, b"cam/", 0, 0, 0, 1, 1 << 45, 0)
    file.write_bytes(body + struct.pack("<I", crc32c(body)))
    d.start()
    assert d.status()["asked_objects"] == 1
    d.stop()
    file.write_bytes(file.read_bytes()[:-1])
    d.start()
    d.flush()
    assert "are damaged" in d.text()
    d.proper(clips)


def test_requests_that_cannot_be_read_come_from_their_copy(make_device, tmp_path):
    d, card = keep(make_device()), FailingCard(tmp_path)
    offline(d)
    record(d, "cam/", 10)
    trigger(d)
    for name, damaged in ("/requests$", False), ("/requests", True):
        d.stop()
        card.fail("unreadable", name)
        with mock.patch.dict(os.environ, card.env()):
            d.start()
        assert ("are damaged" in d.text()) == damaged


@pytest.mark.slow
def test_a_waiting_object_does_not_hold_down_the_floor(make_device):
    d = keep(make_device())
    offline(d)
    clips = record(d, "cam/", 10)
    trigger(d)
    util.eventually(lambda: d.status()["objects"] == 1)
    d.stop()
    file = pathlib.Path(d.data, "spool/cursor")
    cursor = bytearray(file.read_bytes())
    for slot in 0, 4096:  # as if 300,000 other objects had been delivered
        struct.pack_into("<Q", cursor, slot + 32, 300000)
        struct.pack_into("<I", cursor, slot + 4, crc32c(bytes(cursor[slot + 8:slot + 96])))
    file.write_bytes(cursor)
    d.start()
    util.eventually(lambda: d.status()["oldest_id"] == 300000)
    d.flush()
    d.proper(clips)


def have_clips_refused(d):
    clips = record(d, "cam/", 10, 10, 1500000)
    d.store.boto.put_bucket_policy(Bucket="sensors", Policy=json.dumps({"Version": "2012-10-17", "Statement": [
        {"Effect": "Deny", "Principal": "*", "Action": "s3:PutObject", "Resource": f"arn:aws:s3:::sensors/{d.name}/*"}]}))
    trigger(d)
    assert d.command("flush").returncode == 1
    util.eventually(lambda: d.status()["set_aside_objects"] == 3)
    return clips


@pytest.mark.slow
def test_a_drop_that_cannot_be_saved_is_no_success(make_device):
    d = keep(make_device())
    have_clips_refused(d)
    file = pathlib.Path(d.data, "requests")
    file.unlink()
    file.mkdir()
    done = d.command("refused", "drop", "all")
    assert done.returncode == 1 and "requests" in done.stderr, done


@pytest.mark.slow
def test_a_refused_object_stays_until_it_is_taken_or_dropped(make_device):
    d = keep(make_device())
    clips = have_clips_refused(d)
    first = d.command("refused", "ls").stdout.split()
    assert d.command("refused", "drop", first[0]).returncode == 0
    del clips[first[3].removeprefix("sensors/" + d.key(""))]
    d.kill()
    d.store.boto.delete_bucket_policy(Bucket="sensors")
    d.start()
    d.flush()
    d.proper(clips)


@pytest.mark.slow
def test_the_broker_repeats_an_unsaved_trigger_and_a_retained_one_fires_no_more(make_device, tmp_path):
    broker = Broker(tmp_path)
    try:
        (tmp_path / "login").write_text("edge\nsecret\n")
        d = keep(make_device("--mqtt", f"mqtt://127.0.0.1:{broker.port}", "--trigger-topic", "crash",
                             "--mqtt-login-file", str(tmp_path / "login")))
        util.eventually(lambda: d.status()["mqtt"] == "up" and d.status()["requests_saves"])
        file = pathlib.Path(d.data, "requests")
        file.unlink()
        file.mkdir()
        broker.publish("crash", ['{"after": "1h"}'], "--retain")
        util.eventually(lambda: d.status()["triggers_fired"])
        d.kill()
        file.rmdir()
        d.start()
        util.eventually(lambda: d.status()["triggers_open"] == 1)
        d.stop()
        d.start()
        util.eventually(lambda: d.status()["mqtt"] == "up")
        broker.publish("crash", ["this follows the retained one"])
        util.eventually(lambda: d.status()["mqtt_refused"] == 1)
        assert d.status()["triggers_fired"] == 0
    finally:
        broker.stop()
