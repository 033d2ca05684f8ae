"""Goal: each source accounts for all that it has seen, and a log that has lost its end repeats nothing.

Method: real agents at one store. Files are changed by hand while the agent is off."""
import os
import shutil
import socket
import subprocess
import tempfile

import pytest

from rig.edge import card as cards
from rig.edge import edge_at_store
from rig.edge.accounts import account, append, body_of, fill_spool, finding, flush, lines_of, record, terms
from rig.edge.edge_mqtt import Broker
from rig.edge.edge_policy import give
from rig.util import distant_hours, eventually, next_tick

store = edge_at_store.store
make_device = edge_at_store.make_device
make_card = cards.make_card


def held_back(make_device, *flags):
    d = make_device("--max-objects=100", "--hours", distant_hours(), *flags, seal="cluster")
    fill_spool(d)
    return d


def numbered(word, count):
    return [f"{word} line {n}" for n in range(count)]


def text_of(lines):
    return "".join(line + "\n" for line in lines).encode()


def replace(log, content):
    log.with_name("copy").write_bytes(content)
    log.with_name("copy").rename(log)


@pytest.mark.parametrize("rest", (b"", b"\0" * 500, b"\0" * 9, b"old li" + b"\0" * 500),
                         ids=("nothing", "zeros", "few zeros", "torn line"))
@pytest.mark.parametrize("grown", (0, 5, 300))
def test_a_log_that_is_copied_back_goes_on_at_its_first_new_line(make_device, tmp_path, rest, grown):
    log, old, new = tmp_path / "app.log", numbered("old", 100), numbered("new", grown)
    append(log, *old)
    d = make_device(f"--tail=app={log}", seal="cluster")
    flush(d)
    d.kill()
    replace(log, text_of(old[:40]) + rest + text_of(new))
    d.start()
    assert "may have lost its last data" in flush(d)
    d.stop()
    append(log, "last")
    d.start()
    assert flush(d) == "" and lines_of(d) == old + new + ["last"]
    assert terms(d, "tail") == {"stored": 101 + grown}


def test_a_torn_last_line_is_passed_also_after_the_next_stop(make_device, tmp_path):
    log, old, new = tmp_path / "app.log", numbered("old", 10), numbered("new", 10)
    append(log, *old)
    d = make_device(f"--tail=app={log}", seal="cluster")
    flush(d)
    d.kill()
    before = log.stat()
    os.truncate(log, len(text_of(old[:5])) + 4)
    os.utime(log, ns=(0, before.st_mtime_ns))
    assert d.command("run", f"--tail=app={log}", "--listen=nowhere").returncode != 0, "a failed start must not use up the evidence"
    d.start()
    flush(d)
    append(log, *new)
    flush(d)
    d.kill()
    os.truncate(log, log.stat().st_size - len(text_of(new[5:])))
    append(log, "last")
    d.start()
    flush(d)
    assert lines_of(d) == old + new + ["last"]


@pytest.mark.parametrize("is_undone", (True, False))
def test_a_lost_end_and_a_rotation_repeat_nothing(make_device, tmp_path, is_undone):
    log, rotated = tmp_path / "app.log", tmp_path / "app.log.1"
    wanted = numbered("first", 50)
    append(log, *wanted)
    d = make_device(f"--tail=app={log}", seal="cluster")
    flush(d)
    if is_undone:  # The copy is from before last night's rotation.
        log.rename(rotated)
        wanted += numbered("second", 50)
        append(log, *wanted[50:])
        flush(d)
    d.kill()
    replace(log, text_of(wanted[:20]))
    if is_undone:
        rotated.unlink()
    else:  # The log is rotated during the boot.
        wanted.append("early")
        append(log, "early")
        log.rename(rotated)
    append(log, "last")
    d.start()
    flush(d)
    assert sorted(lines_of(d)) == sorted(wanted + ["last"])


@pytest.mark.parametrize("how, kept", [("stop", 10), ("kill", 2), ("run", 10)])
def test_a_truncated_log_is_read_anew_with_its_heading(make_device, tmp_path, how, kept):
    log, old = tmp_path / "app.log", numbered("old", 30)
    append(log, *old)
    d = make_device(f"--tail=app={log}", seal="cluster")
    flush(d)
    if how != "run":
        getattr(d, how)()
    log.write_bytes(text_of(old[:kept] + ["new"]))
    if how != "run":
        d.start()
    assert flush(d) == "" and lines_of(d) == old + old[:kept] + ["new"]


@pytest.mark.parametrize("how", ("deleted", "moved", "truncated"))
def test_a_new_log_arrives_whole_after_a_clean_stop_however_it_begins(make_device, tmp_path, how):
    """The third log has only lines of the second, and the last begins with all of the first."""
    log, banner, wanted = tmp_path / "app.log", numbered("banner", 40), []
    d = make_device(f"--tail=app={log}", seal="cluster")
    for lines in banner + ["first"], banner + ["second"], banner[:20], ["other"], banner + ["first", "last"]:
        d.stop()
        for _ in range(2):  # The times of files lag behind the agent's clock by up to a tick.
            next_tick(tmp_path)
        if how == "deleted":
            log.unlink(missing_ok=True)
        elif how == "moved" and wanted:
            log.rename(tempfile.mkdtemp(dir=tmp_path) + "/app.log")
        log.write_bytes(text_of(lines))
        wanted += lines
        d.start()
        assert flush(d) == "" and lines_of(d) == wanted


def test_a_log_of_equal_lines_is_not_taken_for_a_copy(make_device, tmp_path):
    log = tmp_path / "app.log"
    append(log, *["door opened"] * 50)
    d = make_device(f"--tail=app={log}", seal="cluster")
    flush(d)
    d.kill()
    replace(log, b"door opened\n" * 30)
    d.start()
    flush(d)
    assert len(lines_of(d)) == 80


def test_the_place_of_an_older_agent_outlasts_a_lost_end(make_device, tmp_path):
    log, place, old = tmp_path / "app.log", tmp_path / "data/tail/app", numbered("old", 100)
    append(log, *old)
    d = make_device(f"--tail=app={log}", seal="cluster")
    flush(d)
    d.stop()
    place.write_text(place.read_text().replace('"marks"', '"unknown"'))
    place.with_suffix(".trail").unlink()
    append(log, "lost")
    d.start()
    flush(d)
    d.kill()
    replace(log, text_of(old + ["new"]))
    d.start()
    flush(d)
    assert sorted(lines_of(d)) == sorted(old + ["lost", "new"])


@pytest.mark.parametrize("name", ["app.log.2026-12-25_10:30:0{}", "app.log-20261225T10300{}Z", "app.log.2026-12-25 10h3{}m",
                                  "app-2026-12-25T10:30:0{}+01:00.log", "app.log-2026W5{}", "app.log.2026-Dec-2{}"])
def test_rotated_names_with_a_time_of_day_are_read(make_device, tmp_path, name):
    log = tmp_path / "app.log"
    append(log, "read")
    d = make_device(f"--tail=app={log}", seal="cluster")
    flush(d)
    d.stop()
    changed = log.stat().st_mtime
    for n in range(3):
        append(log, f"unread {n}")
        os.utime(log, (0, changed + 1 + n))
        log.rename(tmp_path / name.format(n))
    append(log, "last")
    os.utime(log, (0, changed + 9))
    d.start()
    assert flush(d) == "" and lines_of(d) == ["read", "unread 0", "unread 1", "unread 2", "last"]


def rotate_unseen(d, log, names, how, other="other.txt"):
    """Shifts the log through the names while the agent is off, and returns the lines that each file has got."""
    d.stop()
    written = [f"unread {n}" for n in range(len(names) + 1)]
    for n, line in enumerate(written):
        next_tick(log.parent.parent)
        append(log, line)
        if n == len(names):
            break
        append(log.with_name(other), "of another program")
        next_tick(log.parent.parent)
        for old, new in reversed(list(zip(names, names[1:n + 1]))):
            log.with_name(old).rename(log.with_name(new))
        how(log, log.with_name(names[0]))
        log.write_text("")
    d.start()
    return written


def followed(make_device, tmp_path, name):
    log = tmp_path / "logs" / name
    log.parent.mkdir()
    append(log.with_name("other.txt"), "of another program")
    next_tick(tmp_path)
    append(log, "read")
    d = make_device(f"--tail=app={log}", seal="cluster")
    flush(d)
    return d, log


@pytest.mark.parametrize("name, pattern, other", [
    ("app.log", "app{}.log", "other.txt"), ("app.0.log", "app.{}.log", "other.txt"), ("w1.log", "old{}-w1.log", "old1-w2.log")])
def test_rotated_names_that_differ_only_in_numbers_are_read(make_device, tmp_path, name, pattern, other):
    d, log = followed(make_device, tmp_path, name)
    written = rotate_unseen(d, log, [pattern.format(n) for n in (1, 2, 3)], os.rename, other)
    assert flush(d) == "" and lines_of(d) == ["read"] + written


def begin_file(log, previous, name, is_link, line):
    """Rotates by switching a link to the new name, or by giving the old file the previous name."""
    next_tick(log.parent.parent)
    if is_link:
        log.unlink(missing_ok=True)
        log.symlink_to(name)
    elif previous:
        log.rename(log.with_name(previous))
    append(log, line)


@pytest.mark.parametrize("is_link, names", [
    (True, "app-20200301.1.log app-20200301.2.log app-20200302.1.log app-20200302.3.log"),
    (False, "app20200301.1.log app20200301.2.log app20200302.1.log -"),
    (False, "log-1-20200301.txt log-2-20200301.txt log-3-20200302.txt -"),
    (False, "cam-1.3.log cam-1.4.log cam-2.0.log -")])
def test_several_numbers_of_a_rotated_name_may_change(make_device, tmp_path, is_link, names):
    log, names = tmp_path / "logs/log.txt", names.split()
    log.parent.mkdir()
    begin_file(log, None, names[0], is_link, names[0])
    d = make_device(f"--tail=app={log}", seal="cluster")
    flush(d)
    d.stop()
    for previous, name in zip(names, names[1:]):
        begin_file(log, previous, name, is_link, name)
    d.start()
    assert flush(d) == "" and lines_of(d) == names


@pytest.mark.parametrize("is_link, stem, first_day", [(True, "cam", 1), (False, "cam", 1), (False, "cam-", 1), (False, "cam-", 2)])
def test_the_files_of_a_neighbouring_log_are_not_read(make_device, tmp_path, is_link, stem, first_day):
    """Unless the number ends a word, only a link shows that it is no counter."""
    logs = tmp_path / "logs"
    logs.mkdir()

    def begin_day(day):
        for n, name, first in (2, "back.log", first_day), (1, "front.log", 1):
            if day >= first:
                begin_file(logs / name, day > first and f"{stem}{n}-2020030{day - 1}.log", f"{stem}{n}-2020030{day}.log",
                           is_link, f"cam{n} on day {day}")

    begin_day(1)
    d = make_device(f"--tail=app={logs}/front.log", seal="cluster")
    flush(d)
    d.stop()
    begin_day(2)
    begin_day(3)
    d.start()
    assert ("may have lost" in flush(d)) == (stem == "cam-")
    assert lines_of(d) == [f"cam1 on day {day}" for day in (1, 2, 3)]


@pytest.mark.parametrize("how", (os.rename, shutil.copy))
def test_rotated_files_with_any_other_names_are_reported(make_device, tmp_path, how):
    d, log = followed(make_device, tmp_path, "app.log")
    rotate_unseen(d, log, ["yesterday", "before"], how)
    assert "rotated lines were left unread" in flush(d) and "may hold rotated lines" in d.text()
    assert "of another program" not in lines_of(d)


@pytest.mark.parametrize("how", (os.rename, shutil.copy))
def test_a_rotation_to_any_name_that_hides_nothing_is_not_reported(make_device, tmp_path, how):
    d, log = followed(make_device, tmp_path, "app.log")
    d.stop()
    next_tick(tmp_path)
    append(log.with_name("other.txt"), "of another program")
    how(log, log.with_name("yesterday"))
    log.write_text("new\n")
    d.start()
    assert flush(d) == "" and lines_of(d) == ["read", "new"]


@pytest.mark.parametrize("wiped", ("never", "while it runs", "while it is off"))
def test_lines_in_memory_are_lost_with_their_log(make_device, store, tmp_path, wiped):
    log = tmp_path / "app.log"
    append(log, *numbered("old", 7))
    d = make_device(f"--tail=app={log}", "--lines-wait=1h", seal="cluster")
    eventually(lambda: terms(d, "tail") == {"waiting": 7})
    if wiped == "while it runs":
        log.write_text("new\n")
        eventually(lambda: terms(d, "tail") == {"waiting": 8})
    d.status()  # By the answer, the loop has written the account.
    d.kill()
    if wiped == "while it is off":
        replace(log, b"new\n")
    d.start()
    said = flush(d)
    if wiped == "never":
        assert said == "" and terms(d, "tail") == {"stored": 7}
        return
    assert "lines that were only in memory (7)" in said and terms(d, "tail") == {"stored": 1, "lost": 7}
    assert d.status()["vanished_lines"] == 7 and "lost_messages" not in d.status()
    eventually(lambda: d.name in finding(store, "device-stopped-suddenly") or "more" in finding(store, "device-stopped-suddenly"))


def test_a_kill_counts_the_syslog_messages_in_memory(make_device, tmp_path):
    def send(count):
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as sender:
            for n in range(count):
                sender.sendto(b"<13>message %d" % n, f"{tmp_path}/s")

    d = make_device(f"--syslog={tmp_path}/s", "--lines-wait=1h", "--lines-count=4")
    send(6)
    eventually(lambda: terms(d, "syslog") == {"stored": 4, "waiting": 2})
    d.status()
    for _ in range(2):
        d.kill()
        d.start()
        assert terms(d, "syslog") == {"stored": 4, "lost": 2}
    assert "source                 syslog syslog: 6 seen, 4 stored, 0 waiting, 0 absent, 0 dropped, 2 lost\n" in d.command("status").stdout


def test_gathered_messages_that_find_no_space_are_lost_messages(make_device, tmp_path):
    broker = Broker(tmp_path)
    (tmp_path / "login").write_text("edge\nsecret\n")
    try:
        d = make_device(f"--mqtt=mqtt://127.0.0.1:{broker.port}", "--mqtt-topic=sensors/#", f"--mqtt-login-file={tmp_path}/login",
                        "--max-objects=100", "--hours", distant_hours())
        give(d, {"gather": [{"prefix": "sensors/", "wait": "1h"}]})
        fill_spool(d)
        eventually(lambda: d.status()["mqtt"] == "up")
        broker.publish("sensors/a", ["21.5"], "-q", "0")
        eventually(lambda: d.status().get("lost_messages") == 1)
        assert terms(d, "mqtt") == {"lost": 1} and "discarded lines or messages (1)" in flush(d)
    finally:
        broker.stop()


@pytest.mark.parametrize("stopped", (False, True))
def test_files_of_an_absent_card_are_told_and_arrive_when_it_returns(make_device, make_card, store, stopped):
    card = make_card()
    d = held_back(make_device, f"--watch={card.path}")
    clips = {f"{n}.mp4": record(card.path / f"{n}.mp4") for n in range(3)}
    eventually(lambda: terms(d, "watch") == {"waiting": 3} and d.status()["watch_refused"])
    if stopped:
        d.stop()
    card.take_out()
    if stopped:
        d.start()
    eventually(lambda: terms(d, "watch") == {"absent": 3})
    assert "has waiting files on an absent volume (3)" in flush(d)
    assert flush(d) == "" and d.status()["backlog_objects"] == 0 and "lost_files" not in d.status()
    eventually(lambda: "'severity': 'advice'" in finding(store, "device-files-absent"))
    d.kill()
    d.start()
    assert d.status()["absent_files"] == 3
    card.put_in()
    assert flush(d) == "" and terms(d, "watch") == {"stored": 3} and "absent_files" not in d.status()
    assert all(body_of(d, name) == body for name, body in clips.items())
    eventually(lambda: finding(store, "device-files-absent") == "[]")


@pytest.mark.parametrize("stopped", (False, True))
def test_the_logs_of_two_cards_that_take_turns_arrive_once(make_device, make_card, tmp_path, stopped):
    slot, wanted = tmp_path / "slot", []
    both = make_card("a"), make_card("b")
    slot.symlink_to(both[0].path)
    d = make_device(f"--tail=app={slot}/app.log", seal="cluster")
    for turn, count in enumerate((50, 20, 10, 5)):
        if stopped:
            d.stop()
        card = both[turn % 2]
        lines = numbered("banner", 5) * (turn < 2) + numbered(f"turn {turn}", count)
        append(card.path / "app.log", *lines)
        wanted += lines
        (tmp_path / "next").symlink_to(card.path)
        (tmp_path / "next").rename(slot)
        if stopped:
            d.start()
        assert flush(d) == "" and lines_of(d) == wanted
    assert len({(card.path / "app.log").stat().st_ino for card in both}) == 1


def test_a_link_that_is_switched_back_repeats_nothing(make_device, tmp_path):
    current, wanted = tmp_path / "current", []
    for release in "ab":
        (tmp_path / release).mkdir()
        (tmp_path / release / "app.log").touch()
    current.symlink_to("a")
    d = make_device(f"--tail=app={current}/app.log", seal="cluster")
    for turn, release in enumerate("abab"):
        lines = numbered(f"turn {turn}", 10 + turn)
        append(tmp_path / release / "app.log", *lines)
        wanted += lines
        (tmp_path / "next").symlink_to(release)
        (tmp_path / "next").rename(current)
        assert flush(d) == "" and lines_of(d) == wanted


@pytest.mark.parametrize("emptied", (False, True))
def test_a_deleted_log_is_closed_after_its_writer_has_closed_it(make_device, tmp_path, emptied):
    def is_held():
        links = subprocess.run(["ls", "-l", f"/proc/{d.process.pid}/fd"], capture_output=True, text=True, check=False).stdout
        return f"{log} (deleted)" in links

    log = tmp_path / "app.log"
    append(log, "first")
    d = make_device(f"--tail=app={log}", seal="cluster")
    flush(d)
    with log.open("a") as writer:
        log.unlink()
        if emptied:
            log.touch()
        flush(d)
        flush(d)
        assert is_held()
        writer.write("late\nunfinished")
    eventually(lambda: not is_held())
    append(log, "new")
    assert flush(d) == "" and lines_of(d) == ["first", "late", "unfinished", "new"]
    assert "lost_files" not in d.status()


def test_sources_that_can_do_nothing_are_warned_of(make_device, tmp_path):
    (tmp_path / "cam").mkdir()
    d = make_device(f"--tail=app={tmp_path}/app.log.gz", f"--watch={tmp_path}/cam", "--watch-latest=cam/*.jpg", seal="cluster")
    said = d.text()
    assert "is not decompressed" in said and "a pattern with a folder matches nothing" in said


def test_deleted_frames_count_although_others_have_their_size_and_time(make_device, tmp_path):
    cam = tmp_path / "cam"
    cam.mkdir()
    d = held_back(make_device, f"--watch={cam}")
    d.stop()
    for name in "abcd":
        record(cam / name)
        os.utime(cam / name, (1e9, 1e9))
    d.start()
    d.stop()
    (cam / "b").unlink()
    (cam / "c").rename(cam / "renamed")
    d.start()
    assert "overwritten or deleted files (1)" in flush(d) and terms(d, "watch") == {"stored": 3, "lost": 1}


def test_earlier_files_of_watch_latest_are_dropped_without_an_alarm(make_device, store, tmp_path):
    def wait_as_sampled(path):
        refused = d.status()["watch_refused"]
        body = record(path)
        eventually(lambda: d.status()["watch_refused"] > refused)
        return body

    cam = tmp_path / "cam"
    cam.mkdir()
    d = held_back(make_device, f"--watch={cam}", "--watch-latest=latest*.jpg")
    for _ in range(3):
        wait_as_sampled(cam / "latest-1.jpg")
    newest = record(cam / "latest-2.jpg")
    (cam / "latest-1.jpg").unlink()
    assert flush(d) == "" and body_of(d, "latest-2.jpg") == newest
    assert terms(d, "watch") == {"stored": 1, "dropped": 3}
    status = d.status()
    assert (status["dropped_files"], status["shed_objects"]) == (3, 0) and "lost_files" not in status
    assert "lost_ms" not in store.cli("edge", "show", d.name, "--json", "--ca", store.tls_ca).stdout.decode()


def test_the_newest_file_of_watch_latest_is_lost_if_it_is_deleted(make_device, tmp_path):
    cam = tmp_path / "cam"
    cam.mkdir()
    d = held_back(make_device, f"--watch={cam}", "--watch-latest=latest.jpg")
    record(cam / "latest.jpg")
    eventually(lambda: d.status()["watch_refused"])
    (cam / "latest.jpg").unlink()
    assert "overwritten or deleted files (1)" in flush(d) and terms(d, "watch") == {"lost": 1}


def test_the_totals_outlast_their_source_and_a_damaged_account(make_device, tmp_path):
    cam = tmp_path / "cam"
    cam.mkdir()
    d = held_back(make_device, f"--watch={cam}")
    record(cam / "a")
    eventually(lambda: d.status()["watch_refused"])
    shutil.move(cam / "a", tmp_path / "a")
    flush(d)
    d.stop()
    next((tmp_path / "data/accounts").iterdir()).write_bytes(b"damaged")
    d.start()
    assert account(d, "watch")["possible_losses"] == 1 and "account of a source is damaged" in d.text()
    edge_at_store.offline(d)
    assert "sources" not in d.status() and d.status()["lost_files"] == 1
