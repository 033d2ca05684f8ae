"""Goal: what an answer calls delivered is in the store, and it names what is not.

Method: real agents at a real store.
"""
import contextlib
import pathlib
import re

import pytest

from rig import util
from rig.edge import edge_agent, edge_at_store, edge_device
from rig.edge.edge_device import REPEATED, STORED, Item
from rig.edge.edge_policy import give
from rig.edge.fetching import fetch, keep, now_ms, record
from rig.storage.drive_contents import segments

store = edge_at_store.store
make_device = edge_at_store.make_device
NAME_TAKEN = 5


def erase(d, name):
    d.store.cli("erase", f"s3://sensors/{d.key(name)}", "--ca", d.store.tls_ca)


@pytest.mark.slow
@pytest.mark.parametrize("later_clips", [0, 9], ids=["held", "evicted"])
def test_an_erased_period_is_not_delivered(make_device, later_clips):
    d = keep(make_device(), "8MiB")
    record(d, "cam/a", 1000000)
    until_ms = now_ms() + 5
    assert fetch(d, until_ms=until_ms).done()["delivered"]
    record(d, "cam/b", *[1000000] * later_clips)
    d.stop()
    erase(d, "cam/a000")
    asked = fetch(d, until_ms=until_ms)
    d.start()
    answer = asked.done()
    assert (answer["delivered"], answer["delivered_objects"]) == ([], 0)


def test_what_a_restore_has_lost_can_be_fetched_again(store, make_device, tmp_path):
    d = keep(make_device())
    store.cli("catalogue", "backup", "--data", store.data, "--output", str(tmp_path / "backup"))
    clips = record(d, "cam/", 10, 1500000)
    fetch(d).done()
    d.stop()
    store.stop()
    store.cli("catalogue", "restore", "--data", store.data, "--from", str(tmp_path / "backup"), "--force")
    store.start()
    assert d.versions() == {}
    for _ in range(2):
        asked = fetch(d)
        d.start()
        assert asked.done()["delivered_objects"] == 2
        d.proper(clips)
        d.stop()


def test_a_clip_whose_data_is_lost_is_replaced(tmp_path):
    with edge_device.tls_server() as own:
        edge_agent.versioned_bucket(own)
        d = edge_agent.Device(tmp_path, own)
        try:
            clips = record(keep(d), "cam/", 300000, 1500000)
            fetch(d).done()
            own.stop()
            for path in segments(pathlib.Path(own.data, "drives")):
                pathlib.Path(path).unlink()
            own.start()
            fetch(d, again=True).done()
            assert {name: d.read(name)[0] for name in clips} == clips
        finally:
            d.kill()


def test_one_camera_does_not_hide_the_gap_of_another(store, make_device):
    d = make_device()
    give(d, {"keep": [{"prefix": prefix, "size": "4MiB"} for prefix in ("front/", "rear/", "side/")]})
    until_ms = now_ms() - 1000
    for camera in "front", "rear", "side":
        d.give(f"{camera}/crash", b"x" * 1000000, x_godwit_duration="10m")
    period = {"since_ms": until_ms - 5000, "until_ms": until_ms}
    assert "gaps_under" not in fetch(d, prefix="side/", **period).done()
    for camera in "rear", "side":
        record(d, f"{camera}/later", *[1000000] * 4)
    asked = fetch(d, **period)
    answer = asked.done()
    assert (answer["missing"], answer["gaps_under"], asked.request["totals"]["incomplete"]) == ([], '"rear/"', 1)
    assert b'not there under "rear/"' in store.cli("edge", "fetch", "--id", asked.id, "--ca", store.tls_ca).stdout


def test_a_clip_replaces_no_ordinary_object(store, make_device):
    d = make_device()
    earlier = record(d, "cam/", 1, 2, 3)
    d.flush()
    store.boto.delete_object(Bucket="sensors", Key=d.key("cam/002"))
    clips = record(keep(d), "cam/", 10, 1500000, 20)
    fetch(d).done()
    assert {re.sub("~.*", "~", name): d.read(name)[0] for name in d.versions()} == earlier | {
        "cam/000~": clips["cam/000"], "cam/001~": clips["cam/001"], "cam/002": clips["cam/002"]}


def test_only_a_repeated_delivery_keeps_a_name_that_is_taken(store):
    store.boto.create_bucket(Bucket="unversioned")
    first, second = (Item(number, "van/a", meta={"godwit-recorded": "unknown"}) for number in (1, 2))
    with contextlib.closing(edge_device.Device(store, "van", "unversioned")) as van:
        assert van.batch([first]) == {1: STORED}
        store.boto.put_object(Bucket="unversioned", Key="van/a", Body=b"the owner's")
        answer = van.batch([first, second])
    assert store.boto.get_object(Bucket="unversioned", Key="van/a")["Body"].read() == b"the owner's"
    assert answer == {1: REPEATED, 2: NAME_TAKEN}


def test_clips_of_the_same_name_all_arrive(make_device):
    d = keep(make_device())
    clips = [util.blob(size, str(size)) for size in (10, 1500000, 20)]
    for clip in clips:
        d.give("cam/seg000.ts", clip, x_godwit_duration="1ms")
    assert fetch(d).done()["delivered_objects"] == 3
    first, *others = sorted(d.versions())
    assert first == "cam/seg000.ts" and all(re.fullmatch(r"cam/seg000~[0-9a-f]{8}\.ts", name) for name in others)
    assert sorted(d.read(name)[0] for name in [first, *others]) == sorted(clips)
    erase(d, others[0])
    util.eventually(lambda: d.status()["kept_objects"] == 2)
