"""Goal: recordings arrive, with their true dates, despite bad clocks, paid links and large numbers.

Method: real agents at a real store, with clocks and boots that the tests choose.
"""
import json
import time

import pytest

from rig import util
from rig.edge import boots, card, edge_at_store
from rig.edge.boots import new_boot, restart
from rig.edge.edge_agent import Unix, enroll
from rig.edge.edge_at_store import offline
from rig.edge.fetching import fetch, keep, now_ms, record, trigger
from rig.edge.skip_clock import SkipClock

store = edge_at_store.store
make_device = edge_at_store.make_device
make_card = card.make_card
no_link = boots.no_link


@pytest.mark.parametrize("clock", ["1970", "a day behind", "a day ahead"])
def test_a_boot_that_learns_the_time_is_dated_and_an_earlier_one_is_named(make_device, tmp_path, no_link, clock):
    ahead_s = {"1970": 60 - time.time(), "a day behind": -86400, "a day ahead": 86400}[clock]
    d = keep(make_device())
    since_ms = now_ms() - 60000
    restart(d, no_link, new_boot(tmp_path, "first", ahead_s))
    undated = record(d, "cam/a", 10)
    second = new_boot(tmp_path, "second", ahead_s)
    restart(d, no_link, second)
    dated = record(d, "cam/b", 10)
    period = {"since_ms": since_ms, "until_ms": now_ms() + 5000}
    restart(d, wrapper=second)
    answer = fetch(d, **period).done()
    assert (answer["delivered_objects"], answer["uncertain_objects"], answer["unconfirmed_objects"]) == (1, 1, 0)
    d.proper(dated)
    fetch(d, uncertain=True, **period).done()
    d.proper(dated | undated)
    assert d.read("cam/a000")[1]["Metadata"]["godwit-recorded"] == "unknown"


def test_a_trigger_for_an_event_of_no_time_in_this_boot_lasts_until_its_end(make_device, tmp_path, no_link):
    d = keep(make_device())
    restart(d, no_link, new_boot(tmp_path, "second", -86400))
    boot = new_boot(tmp_path, "second", 0)  # In this boot, the clock has never shown the event's time.
    restart(d, wrapper=boot)
    trigger(d, f"time={int(time.time()) - 600}&after=1h")
    clips = record(d, "cam/a", 10) | record(d, "cam/b", 10)
    d.flush()
    assert d.status()["triggers_open"] == 1
    restart(d, wrapper=boot)
    clips |= record(d, "cam/c", 10)
    d.flush()
    d.proper(clips)


def test_a_metered_link_carries_only_what_is_urgent(make_device, tmp_path):
    (tmp_path / "metered").write_text("yes")
    d = keep(make_device(), metered={"file": str(tmp_path / "metered"), "priority": 7})
    patient, urgent = record(d, "cam/a", 10, 1500000), record(d, "cam/b", 10, 1500000)
    asked = fetch(d)
    asked.until(lambda p: "metered" in p["waiting_reason"])
    fetch(d, prefix="cam/b", urgent=True).done()
    assert d.versions() == dict.fromkeys(urgent, 1)
    (tmp_path / "metered").write_text("no")
    asked.done()
    d.proper(patient | urgent)


def test_more_triggers_than_the_table_holds_all_save_their_clips(store, make_device, tmp_path, no_link):
    d, clock, clips = keep(make_device()), SkipClock(tmp_path), {}
    restart(d, no_link, clock.command([]))
    for event in range(103):
        clips |= record(d, f"cam/event{event}-", 10)
        trigger(d, "before=1m&after=0s")
        clock.skip(120)
        record(d, f"cam/dull{event}-", 10)
        clock.skip(120)
    assert (d.status()["asked_objects"], d.status()["triggers_refused"]) == (103, 0)
    assert d.text().count("too many triggers wait") == 3
    restart(d, wrapper=clock.command([]))
    d.flush()
    d.proper(clips)
    util.eventually(lambda: len(json.loads(store.raw().request("GET", path="/-/devices/fetches", query={"device": d.name}).body)["fetches"]) == 100)


def test_a_read_only_card_names_the_way_to_its_clips(make_device, make_card, tmp_path):
    disk = make_card()
    disk.hold_agent(tmp_path)
    d = keep(make_device())
    clips = record(d, "cam/", 10)
    d.stop()
    card.system("mount", "-o", "remount,ro", disk.path)
    d.flags = ["--socket", str(tmp_path / "socket")]
    d.start(wait=False)
    asked = fetch(d)
    asked.until(lambda p: "writable copy of its data folder" in p["waiting_reason"])
    d.stop()
    (tmp_path / "data").unlink()
    card.system("cp", "-a", disk.path / "agent", tmp_path / "data")
    d.flags = []
    d.start()
    asked.done()
    d.proper(clips)


def test_an_endless_trigger_is_reported_while_it_lasts(store, make_device, tmp_path):
    def is_reported():
        d.flush()
        return json.loads(store.raw().request("GET", path="/-/devices/kept", query={"name": d.name}).body)["trigger_endless"]

    d, clock = keep(make_device()), SkipClock(tmp_path)
    restart(d, wrapper=clock.command([]))
    for _ in range(3):
        clock.skip(400)
        trigger(d, "after=1h")
    util.eventually(is_reported)
    util.eventually(lambda: b"device-trigger-endless" in store.cli("status", "--json", "--ca", store.tls_ca, check=False).stdout,
                    timeout=90, every=1)
    clock.skip(4000)
    util.eventually(lambda: not is_reported())


def test_a_new_enrolment_loses_and_repeats_nothing(make_device):
    d = keep(make_device())
    clips = record(d, "cam/delivered", 10)
    fetch(d).done()
    offline(d)
    clips |= record(d, "cam/crash", 10, 1500000)
    saved = trigger(d, "before=1h&after=0s&prefix=cam/crash")
    saved.until(lambda p: p["pending_objects"] == 2)
    later = record(d, "cam/later", 10)
    d.stop()
    assert enroll(d.data, d.url, d.code()).returncode == 0
    restart(d)
    d.flush()
    d.proper(clips)
    saved.until(lambda p: p["state"] in ("done", "failed"))
    assert fetch(d).done()["delivered_objects"] == 4
    d.proper(clips | later)


def test_a_request_for_very_many_objects_shares_its_writes(make_device):
    count, d = 100000, keep(make_device(), "1GiB")
    connections = [Unix(f"{d.data}/socket") for _ in range(20)]
    for first in range(0, count, len(connections)):
        for number, connection in enumerate(connections, first):
            connection.request("PUT", f"/sensors/{d.key('cam/')}{number}", b"x")
        for connection in connections:
            with connection.getresponse() as reply:
                assert reply.status == 200
    asked = fetch(d)
    util.eventually(lambda: d.status()["delivered_objects"] == count, timeout=1200, every=0.5)
    assert asked.done()["delivered_objects"] == count
    assert d.status()["requests_saves"] < count / 20
