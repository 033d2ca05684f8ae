"""Goal: a power cut reaches the sources too, and still nothing is emptied, repeated or lost without a report.

Method: the agent and its sources share a real file system, which stops writing at once."""
import os

import pytest

from rig.edge import card as cards
from rig.edge import edge_at_store
from rig.edge.accounts import account, append, body_of, finding, flush, lines_of, record, terms
from rig.edge.fetching import fetch, keep
from rig.util import distant_hours, eventually

store = edge_at_store.store
make_device = edge_at_store.make_device
make_card = cards.make_card


def store_and_cut(d, card, cam, size=100_000):
    """Cuts the power when a picture's object and its name are durable, but neither its contents nor its removal."""
    record(cam / "first.jpg")  # The first object of a start makes the agent sync files of its own.
    eventually(lambda: not os.listdir(cam))
    d.freeze()
    picture = record(cam / "a.jpg", size)
    card.commit_journal()
    d.thaw()
    eventually(lambda: d.status()["watch_taken"] == 2)
    card.cut_power(d)
    return picture


def camera_on(card):
    (card.path / "cam").mkdir()
    return card.path / "cam"


@pytest.mark.parametrize("is_kept", (False, True))
def test_a_stored_file_that_comes_back_empty_is_not_stored_again(make_device, make_card, is_kept):
    card = make_card(commit_s=600)
    cam = camera_on(card)
    d = make_device(f"--watch=cam={cam}", "--hours", distant_hours(), seal="cluster")
    if is_kept:
        keep(d)
    picture = store_and_cut(d, card, cam)
    assert (cam / "a.jpg").stat().st_size == 0
    for _ in range(2):  # The second cut comes while the first is being mended.
        d.start()
        flush(d)
        card.cut_power(d)
    d.start()
    eventually(lambda: not os.listdir(cam))
    if is_kept:
        d.stop()
        d.flags = d.flags[:1]  # at any hour
        d.start()
        fetch(d).done()
    flush(d)
    assert d.versions() == {"cam/first.jpg": 1, "cam/a.jpg": 1} and body_of(d, "cam/a.jpg") == picture


def test_a_card_that_returns_after_the_delivery_brings_no_remnant(make_device, make_card):
    card = make_card(commit_s=600)
    cam = camera_on(card)
    d = make_device(f"--watch={cam}", "--hours", distant_hours(), seal="cluster")
    picture = store_and_cut(d, card, cam)
    assert (cam / "a.jpg").stat().st_size == 0
    card.take_out()
    d.start()
    flush(d)
    d.stop()
    card.put_in()
    d.start()
    eventually(lambda: not os.listdir(cam))
    flush(d)
    assert d.versions("a.jpg") == {"a.jpg": 1} and body_of(d, "a.jpg") == picture


def test_a_new_file_under_a_stored_name_is_no_remnant(make_device, make_card):
    card = make_card(commit_s=600)
    cam = camera_on(card)
    d = make_device(f"--watch={cam}", "--hours", distant_hours(), seal="cluster")
    store_and_cut(d, card, cam)
    before = (cam / "a.jpg").stat()
    (cam / "a.jpg").unlink()
    newer = record(cam / "a.jpg", 50)
    os.utime(cam / "a.jpg", ns=(0, before.st_mtime_ns))  # as on a board without a clock
    d.start()
    flush(d)
    assert d.versions("a.jpg") == {"a.jpg": 2} and body_of(d, "a.jpg") == newer


@pytest.mark.slow
def test_an_original_with_an_earlier_time_is_no_remnant(make_device, make_card):
    card = make_card()
    state = camera_on(card) / "state"
    d = make_device(f"--watch={state.parent}", "--watch-leave", "--hours", distant_hours(), seal="cluster")
    state.touch()
    flush(d)
    state.write_text("first")
    eventually(lambda: d.status()["watch_taken"] == 2)
    changed = state.stat().st_mtime
    card.cut_power(d)
    state.write_text("later")
    os.utime(state, (changed - 1, changed - 1))  # as on a board without a clock
    d.start()
    flush(d)
    assert body_of(d, "state") == b"later"


def test_a_file_without_a_certain_origin_comes_back_whole_and_is_reported(make_device, make_card):
    card = make_card(commit_s=600, plain=True)
    cam = camera_on(card)
    d = make_device(f"--watch={cam}", "--hours", distant_hours(), seal="cluster")
    picture = store_and_cut(d, card, cam)
    assert (cam / "a.jpg").read_bytes() == picture
    d.start()
    assert "may arrive twice after a sudden stop (1)" in flush(d)
    assert body_of(d, "a.jpg") == picture and d.status()["repeated_files"] == 1


def test_a_hidden_remnant_is_deleted(make_device, tmp_path):
    cam = tmp_path / "cam"
    cam.mkdir()
    for name, left in ("empty", b""), ("short", b"half"), ("extended", b"x" * 17):
        hidden = cam / f".godwit-delivered.10.{10 ** 18:x}.{name}"
        hidden.write_bytes(left)
        os.utime(hidden, ns=(0, 10 ** 18 - 1))
    d = make_device(f"--watch={cam}")
    eventually(lambda: not os.listdir(cam))
    flush(d)
    assert d.versions() == {"extended": 1}


def test_an_emptied_snapshot_spares_the_last_good_one(make_device, make_card, tmp_path):
    card = make_card(commit_s=600)
    card.hold_agent(tmp_path)
    cam = camera_on(card)
    d = make_device(f"--watch={cam}", "--watch-latest=latest.jpg", seal="cluster")
    good = record(cam / "latest.jpg")
    flush(d)
    d.freeze()
    record(cam / "latest.jpg")
    card.commit_journal()
    card.cut_power(d)
    assert (cam / "latest.jpg").stat().st_size == 0
    d.start()
    assert "may have lost its last data" in flush(d)
    assert body_of(d, "latest.jpg") == good


def test_a_cut_is_reported_only_if_a_source_held_something(make_device, make_card, store, tmp_path):
    card = make_card(commit_s=600)
    card.hold_agent(tmp_path)
    log = card.path / "app.log"
    append(log, "one", "two", "three")
    cards.system("sync", log, card.path)
    d = make_device(f"--tail=app={log}", "--lines-wait=1h", seal="cluster")
    flush(d)
    card.cut_power(d)
    d.start()
    assert flush(d) == "" and terms(d, "tail") == {"stored": 3}
    append(log, "lost")
    eventually(lambda: d.status()["lines_waiting"] == 1)
    before_ms = d.status()["time_ms"]
    card.cut_power(d)
    d.start()
    assert "The source tail app may have lost its last data between " in flush(d)
    told = account(d, "tail")
    assert told["possible_losses"] == 1 and 0 < told["stopped_after_ms"] <= before_ms <= told["stopped_before_ms"]
    assert flush(d) == "" and lines_of(d) == ["one", "two", "three"]
    eventually(lambda: d.name in finding(store, "device-stopped-suddenly"))
    assert "'severity': 'advice'" in finding(store, "device-stopped-suddenly")
    assert d.name not in finding(store, "device-loss-unplanned")


def test_a_log_goes_on_after_the_lines_that_a_cut_has_left(make_device, make_card, tmp_path):
    card = make_card(commit_s=600)
    card.hold_agent(tmp_path)
    log, wanted = card.path / "app.log", [f"old line {n}" for n in range(1000)]
    append(log, *wanted)
    cards.system("sync", log)
    d = make_device(f"--tail=app={log}", seal="cluster")
    for cut in range(3):
        wanted += [f"line {n} before cut {cut}" for n in range(400)]
        append(log, *wanted[-400:])
        flush(d)
        card.cut_power(d)
        assert wanted[-1] not in log.read_text()
        d.start()
    flush(d)
    assert sorted(lines_of(d)) == sorted(wanted) and "possible_losses" not in d.status()


@pytest.mark.parametrize("is_rewritten", (False, True))
def test_only_a_log_that_repeats_its_heading_is_reported_after_a_flush(make_device, make_card, tmp_path, is_rewritten):
    card = make_card(commit_s=600)
    card.hold_agent(tmp_path)
    log, heading = card.path / "app.log", ["booted", "self-test passed", "door open"]
    append(log, *heading)
    cards.system("sync", log, card.path)
    d = make_device(f"--tail=app={log}", seal="cluster")
    append(log, "first")
    flush(d)
    card.cut_power(d)
    if is_rewritten:
        log.write_text("\n".join(heading) + "\n")
    append(log, "second")
    d.start()
    assert ("may have lost" in flush(d)) == is_rewritten and lines_of(d) == heading + ["first", "second"]


def test_a_cut_after_a_clean_stop_takes_no_stored_line_from_a_log(make_device, make_card):
    card = make_card(commit_s=600)
    log, wanted = card.path / "app.log", [f"line {n}" for n in range(20)]
    append(log, *wanted[:10])
    cards.system("sync", log)
    d = make_device(f"--tail=app={log}", seal="cluster")
    append(log, *wanted[10:])
    flush(d)
    d.stop()
    card.cut_power(d)
    d.start()
    assert flush(d) == "" and lines_of(d) == wanted
