"""Goal: lines from growing files, syslog and commands reach the store, redacted
and, from files, exactly once; a device keeps to its data budget.

Method: agents at a real store that opens what they seal.
"""
import json
import logging.handlers
import os
import pathlib
import re
import select
import shutil
import socket
import subprocess
import time
import urllib.parse

import pytest

from rig.edge import edge_agent
from rig.edge import edge_at_store
from rig.edge import edge_device
from rig import util
from rig.edge.edge_agent import EDGE
from rig.edge.edge_device import AGE

CLOCK = "noon"  # for tests/run.py: the data budget begins anew at midnight
KIB = 1024
store = edge_at_store.store


@pytest.fixture
def make_device(tmp_path, store):
    devices = []

    def make(*flags):
        devices.append(edge_agent.Device(tmp_path, store, *flags, seal="cluster"))
        return devices[-1]

    yield make
    for d in devices:
        d.kill()


def stored(device, name):
    """The lines of a source in the store, without the time of their arrival."""
    device.ask("POST", "/-/flush")
    lines = []
    for key in sorted(device.versions(name + "/"), key=lambda k: k.split("-")[-1]):
        body = device.store.boto.get_object(
            Bucket="sensors", Key=device.key(key))["Body"].read()
        lines += map(json.loads, body.splitlines())
    assert all(line.pop("time") for line in lines)
    return lines


def wait_for(device, name, count):
    lines = []

    def arrived():
        lines[:] = stored(device, name)
        return len(lines) >= count

    util.eventually(arrived, timeout=120, every=0.3)
    return lines


def append(path, text):
    with open(path, "ab") as file:
        file.write(text if isinstance(text, bytes) else text.encode())


def set_policy(device, tmp_path, policy):
    (tmp_path / "policy").write_text(json.dumps(policy))
    version = int(edge_device.edge(device.store, "policy", device.name, "--set",
                                   str(tmp_path / "policy")).split()[-1])
    util.eventually(lambda: device.ask("POST", "/-/flush") and
                    device.status()["policy_version"] == version, timeout=120)


def test_a_log_is_rotated_before_its_first_line_is_stored(make_device, tmp_path):
    log = tmp_path / "app.log"
    append(f"{log}.2", "from before the first start\n")
    append(log, "")
    d = make_device("--tail", f"app={log}", "--lines-count", "1")
    d.kill()
    append(log, "one\n")
    os.rename(log, f"{log}.1")
    append(log, "two\n")
    d.start()
    util.eventually(lambda: {"line": "two"} in stored(d, "app"), timeout=120, every=0.3)
    assert stored(d, "app") == [{"line": "one"}, {"line": "two"}]


def test_a_file_is_followed_through_rotations_and_kills(make_device, tmp_path):
    log = tmp_path / "app.log"
    append(f"{log}.9", "from long ago\n")
    os.utime(f"{log}.9", (1, 1))
    d = make_device("--tail", f"app={log}", "--lines-count", "2")
    wanted = []

    def write(path, *words):
        append(path, "".join(word + "\n" for word in words))
        wanted.extend({"line": word} for word in words)

    def check():
        assert wait_for(d, "app", len(wanted)) == wanted

    write(log, "one", "two", "three")
    check()
    os.rename(log, f"{log}.1")  # the writer goes on in the old file for a while
    write(f"{log}.1", "late")
    append(f"{log}.1", "no newline")
    wanted.append({"line": "no newline"})
    write(log, "four")
    check()
    write(log, "five")
    shutil.copy(log, f"{log}.2")  # as logrotate's copytruncate
    os.truncate(log, 0)
    write(log, "six, which is longer than the file was")
    check()
    d.kill()
    for number, word in (3, "seven"), (4, "eight"):
        write(log, word)
        os.rename(log, f"{log}.{number}")
        os.utime(f"{log}.{number}", (0, time.time() + number))
    append(tmp_path / "private", "not a log\n")
    os.symlink(tmp_path / "private", f"{log}.5")
    write(log, "nine")
    d.start()
    check()


def test_a_longer_copy_is_not_sent_again(make_device, tmp_path):
    log = tmp_path / "app.log"

    def replace(text, *wanted):
        (tmp_path / "new").write_text(text)
        os.rename(tmp_path / "new", log)
        assert [line["line"] for line in wait_for(d, "app", len(wanted))] == list(wanted)

    d = make_device("--tail", f"app={log}")
    replace("one\ntw", "one")
    replace("one\ntwo\n", "one", "two")
    os.link(log, f"{log}.1")  # a rotation, although the next file begins alike
    replace("one\ntwo\nthree\n", "one", "two", "one", "two", "three")


def numbered(first, last):
    return [f"line {n}" for n in range(first, last + 1)]


@pytest.mark.parametrize("stopped", (False, True))
def test_copies_beside_a_log_are_not_sent_again(make_device, tmp_path, stopped):
    """Each log has its own history, of one operation for each word."""
    histories = {
        "dated": "copy rename write",
        "cut": "copy truncate write",
        "grown": "copy write truncate write",
        "unread": "rename write copy write rename write",
        "newest": "rename write copy write",
        "late": "truncate write truncate recopy write",
        "unpacked": "unpack rename write",
        "alike": "rename repeat rename repeat rename write",  # no copies, so all of it arrives
    }
    wanted = {name: numbered(1, 50) for name in histories}
    for name in histories:
        append(tmp_path / f"{name}.log.1", "an old line\n" * 50)
        append(tmp_path / f"{name}.log", "\n".join(wanted[name]) + "\n")
    d = make_device(*(f"--tail={name}={tmp_path}/{name}.log" for name in histories))
    d.flush()
    d.stop() if stopped else d.freeze()
    for name, history in histories.items():
        log = tmp_path / f"{name}.log"
        for word in history.split():
            util.next_tick(tmp_path)
            if word in ("write", "repeat"):
                first = len(wanted[name]) + 1 if word == "write" else 1
                wanted[name] += numbered(first, first + 49)
                append(log, "\n".join(wanted[name][-50:]) + "\n")
            elif word in ("copy", "recopy"):
                shutil.copy(log if word == "copy" else f"{log}.2", f"{log}-20200304")
            elif word == "unpack":
                pathlib.Path(f"{log}.1").write_text("an old line\n" * 50)
            else:
                rotate(log, log.name + ".{}", 0 if word == "rename" else 1)
                if word == "truncate":
                    shutil.copy(log, f"{log}.1")
                log.write_text("")
    d.start() if stopped else d.thaw()
    d.flush()
    assert {name: [line["line"] for line in stored(d, name)] for name in histories} == wanted


def rotate(log, pattern, first=0):
    for number in range(5, first - 1, -1):
        old = log.with_name(pattern.format(number)) if number else log
        if old.exists():
            old.rename(log.with_name(pattern.format(number + 1)))


@pytest.mark.parametrize("pattern", ("app.log.{}", "app.{}.log"))
def test_each_line_arrives_once_when_the_clock_goes_back(make_device, tmp_path, pattern):
    log, wanted = tmp_path / "app.log", []

    def write(word, second):
        rotate(log, pattern)
        append(tmp_path / "new", word + "\n")
        os.utime(tmp_path / "new", (second, second))
        os.rename(tmp_path / "new", log)
        append(tmp_path / "app-2.log", "of another program\n")
        wanted.append({"line": word})

    write("one", 9000)
    d = make_device("--tail", f"app={log}", "--lines-count", "1")
    assert wait_for(d, "app", 1) == wanted
    write("two", 9100)
    assert wait_for(d, "app", 2) == wanted
    d.kill()
    for word, second in ("three", 9200), ("four", 1000), ("five", 1100):
        write(word, second)
    d.start()
    assert wait_for(d, "app", 5) == wanted
    write("six", 1200)
    assert wait_for(d, "app", 6) == wanted


@pytest.mark.parametrize("is_rotated", [True, False])
def test_a_log_that_begins_again_with_its_heading_hides_no_rotated_lines(make_device, tmp_path, is_rotated):
    log = tmp_path / "app.log"
    append(log, "heading\n")
    os.utime(log, (1, 1))
    d = make_device("--tail", f"app={log}")
    wait_for(d, "app", 1)
    d.stop()
    append(log, "one\n")
    shutil.copy(log, f"{log}.1")
    if is_rotated:
        log.write_text("heading\n")
    append(log, "two\n")
    d.start()
    util.eventually(lambda: {"line": "two"} in stored(d, "app"), timeout=120, every=0.1)
    assert [line["line"] for line in stored(d, "app")] == ["heading", "one", *["heading"] * is_rotated, "two"]


def test_holes_are_not_sent(make_device, tmp_path):
    log = tmp_path / "app.log"
    wanted = [{"line": "x" * 10000}] * 10
    with open(log, "wb", buffering=0) as writer:  # as in "program > app.log"
        writer.write((b"x" * 10000 + b"\n") * 10)
        d = make_device("--tail", f"app={log}", "--lines-count", "1")
        assert wait_for(d, "app", 10) == wanted
        shutil.copy(log, f"{log}.1")
        os.truncate(log, 0)
        writer.write(b"one\n" + bytes(70000) + b"two\n")
        writer.truncate(1 << 20)  # room that the writer fills later
        wanted += [{"line": "one"}, {"line": "two"}]
        assert wait_for(d, "app", 12) == wanted
        writer.write(b"three\n")
        assert wait_for(d, "app", 13) == wanted + [{"line": "three"}]


def test_reserved_room_does_not_end_an_unfinished_line(make_device, tmp_path):
    log = tmp_path / "app.log"
    with open(log, "wb", buffering=0) as writer:
        writer.write(b"one\ntw")
        writer.truncate(1 << 20)
        d = make_device("--tail", f"app={log}")
        assert stored(d, "app") == [{"line": "one"}]
        writer.write(b"o\nthree\n")
        assert [line["line"] for line in stored(d, "app")] == ["one", "two", "three"]


def test_a_copy_that_is_older_than_the_last_line_is_found(make_device, tmp_path):
    """The log grew between logrotate's copying and its truncating."""
    log = tmp_path / "app.log"
    append(log, "one\n")
    d = make_device("--tail", f"app={log}", "--lines-count", "1")
    wait_for(d, "app", 1)
    d.kill()
    append(f"{log}.1", "one\ntwo\n")
    os.utime(f"{log}.1", (0, os.stat(log).st_mtime - 1))
    log.write_text("three\n")
    d.start()
    assert wait_for(d, "app", 3) == [{"line": word} for word in ("one", "two", "three")]


def test_a_full_spool_and_kills_cost_a_file_no_line(make_device, tmp_path):
    log = tmp_path / "app.log"
    wanted = [{"n": n} for n in range(300)]
    append(log, "".join(json.dumps(line) + "\n" for line in wanted))
    d = make_device("--tail", f"f={log}", "--lines-count", "20",
                    "--max-objects", "2", "--hours", util.distant_hours())
    util.eventually(lambda: "lines are waiting" in d.text(), timeout=120)
    d.flags = d.flags[:4]
    for _ in range(4):
        d.kill()
        d.start()
    assert wait_for(d, "f", 300) == wanted


def test_syslog_by_udp_tcp_and_a_socket(make_device, tmp_path):
    path = str(tmp_path / "s")
    d = make_device("--syslog", "udp://127.0.0.1:0", "--syslog",
                    "tcp://127.0.0.1:0", "--syslog", path)
    udp, tcp = (("127.0.0.1", int(port)) for port in
                re.findall(r'for syslog".*port=(\d+)', d.text()))
    with socket.socket(type=socket.SOCK_DGRAM) as s:
        s.sendto(b'<165>1 2003-10-11T22:14:15Z box app 7 ID47 [a b="c"] hi', udp)
    assert wait_for(d, "syslog", 1) == [{
        "facility": 20, "severity": 5, "timestamp": "2003-10-11T22:14:15Z",
        "host": "box", "app": "app", "procid": "7", "msgid": "ID47",
        "data": '[a b="c"]', "message": "hi"}]
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as s:
        s.sendto(b"<13>su: \xff", path)
    wait_for(d, "syslog", 2)
    with socket.create_connection(tcp) as s:
        for piece in b"7 <1>a", b"\nbc<2>plain\n2000", b"3 <3>" + b"x" * 20000:
            s.sendall(piece)
        s.sendall(b"<4>last")
    lines = wait_for(d, "syslog", 7)[1:]
    assert [line["message"] for line in lines] == [
        "su: %FF", "a\nbc", "plain", "x" * 16381, "x" * 3619, "last"]
    assert [line.get("split") for line in lines[3:]] == [True, True, None]


def test_syslog_as_real_senders_write_it(make_device, tmp_path):
    path = str(tmp_path / "s")
    d = make_device("--syslog", path, "--syslog", "tcp://127.0.0.1:0")
    port = int(re.findall(r'for syslog".*port=(\d+)', d.text())[0])
    set_policy(d, tmp_path, {"redact": {"json": ["gps"]}})
    for form in [], ["--rfc3164"]:
        util.run(util.need("logger"), "-u", path, "-t", "app", "--id=7", *form,
                 '{"gps":1,"a":2}')
    local, remote = wait_for(d, "syslog", 2)
    assert local.pop("timestamp") and remote.pop("timestamp") and remote.pop("host")
    assert local == remote == {"facility": 1, "severity": 5, "app": "app", "procid": "7",
                               "message": '{"a":2}'}
    python = logging.handlers.SysLogHandler(("127.0.0.1", port), socktype=socket.SOCK_STREAM)
    for text in "one", "two\n  lines", 'app: @cee: {"gps": 1}', "a\0b":
        python.emit(logging.makeLogRecord({"msg": text, "levelname": "INFO"}))
    assert [line["message"] for line in wait_for(d, "syslog", 6)[2:]] == [
        "one", "two\n  lines", "app: @cee: {}", "a%00b"]
    python.close()


def syslog_address(device):
    return "127.0.0.1", int(re.findall(r'for syslog".*port=(\d+)', device.text())[-1])


def test_datagrams_that_the_kernel_drops_are_counted(make_device):
    d = make_device("--syslog", "udp://127.0.0.1:0")
    d.freeze()
    with socket.socket(type=socket.SOCK_DGRAM) as s:
        address = syslog_address(d)
        for n in range(6000):
            s.sendto(b"<13>line %d" % n, address)
    d.thaw()
    d.flush()
    lost = d.status().get("lost_messages", 0)
    assert lost > 0 and len(stored(d, "syslog")) + lost == 6000


@pytest.mark.parametrize("end", ("flush", "stop"))
def test_a_flush_or_a_stop_takes_all_that_tcp_senders_have_written(make_device, end):
    d = make_device("--syslog", "tcp://127.0.0.1:0")
    for count in [1] * 40 + [8000]:
        with socket.create_connection(syslog_address(d)) as s:
            s.sendall(b"<13>%s\n" % (b"x" * 90) * count)
    if end == "stop":
        d.stop()
        d.start()
    d.flush()
    d.kill()  # Nothing more may arrive.
    d.flags = []
    d.start()
    assert len(stored(d, "syslog")) == 8040


def test_a_stop_takes_what_commands_print_when_they_are_told_to_end(make_device):
    script = "trap 'sleep 0.2; seq 15000; printf last; exit' TERM; echo up; sleep 600 & wait"
    d = make_device("--command", f"a={script}", "--command", f"b={script}")
    wait_for(d, "a", 1), wait_for(d, "b", 1)
    d.stop()
    d.flags = []
    d.start()
    for name in "ab":
        assert [line["line"] for line in stored(d, name)] == ["up", *map(str, range(1, 15001)), "last"]


def test_a_stop_with_a_full_spool_counts_each_line(make_device):
    d = make_device("--command", "c=trap 'seq 500; exit' TERM; echo up; sleep 600 & wait", "--lines-count", "1",
                    "--max-objects", "2", "--hours", util.distant_hours())
    wait_for(d, "c", 1)
    d.stop()
    d.flags = []
    d.start()
    assert len(stored(d, "c")) + d.status().get("lost_messages", 0) == 501


def test_lines_keep_their_bytes(make_device, tmp_path):
    log = tmp_path / "app.log"
    d = make_device("--tail", f"f={log}", "--command", r"c@1h=printf '\344%%\n'")
    set_policy(d, tmp_path, {"redact": {"json": ["gps"]}})  # it parses each record again
    lines = ["5% Tür".encode("latin-1"), "あい".encode("shift_jis"), "Tür".encode("utf-16"),
             b"10AB\x1d21CD 5%", b"\1" * 16384, bytes(range(11, 256))]
    append(log, b"\n".join(lines) + b"\n")
    got = wait_for(d, "f", len(lines))
    assert got[0] == {"line": "5%25 T%FCr", "encoding": "percent"}
    assert got[3] == {"line": "10AB\x1d21CD 5%"}
    assert [urllib.parse.unquote_to_bytes(line["line"]) if "encoding" in line
            else line["line"].encode() for line in got] == lines
    assert wait_for(d, "c", 1) == [{"line": "%E4%25", "encoding": "percent"}]


def test_commands_run_for_ever_or_on_a_timer(make_device):
    d = make_device("--command", "long=echo one; echo '{\"a\":2}'; "
                    "while echo; do sleep 1; done", "--lines-wait", "100ms",
                    "--command", "tick@500ms=printf '{\\n \"t\": 1\\n}\\n'; exit 3")
    util.eventually(lambda: d.versions("long/"), timeout=120)  # without a flush
    assert wait_for(d, "long", 2) == [{"line": "one"}, {"a": 2}]
    assert wait_for(d, "tick", 2)[:2] == [{"t": 1}] * 2
    assert re.search(r'a command failed.*tick.*exit status 3', d.text())


def test_a_run_gives_its_lines_before_it_ends(make_device, tmp_path):
    """Only the beginning of a JSON value waits for the rest."""
    firsts = {"text": "21.5", "object": '{"a":"[\\"{"}', "tagged": "[ 1.5] eth0 {", "unpaired": "[warning", "open": '{"a":['}
    for name, line in firsts.items():
        append(tmp_path / name, "\n" + line + "\n")
    d = make_device(*(f"--command={name}@1h=trap 'echo 1]}}; exit' TERM; cat {tmp_path}/{name}; "
                      f"touch {tmp_path}/{name}.printed; sleep 600 & wait" for name in firsts))
    util.eventually(lambda: len(list(tmp_path.glob("*.printed"))) == len(firsts))
    d.flush()
    assert {name: stored(d, name) for name in firsts} == {
        **{name: [{"line": line}] for name, line in firsts.items()}, "object": [{"a": '["{'}], "open": []}
    d.stop()
    d.flags = []
    d.start()
    assert stored(d, "open") == [{"a": [1]}]


@pytest.mark.parametrize("end", ["kill", "stop"])
def test_an_agent_leaves_no_command_behind(make_device, tmp_path, end):
    os.mkfifo(tmp_path / "held")
    held = os.open(tmp_path / "held", os.O_RDONLY | os.O_NONBLOCK)
    d = make_device("--command", f"c=trap '' TERM; exec 3>{tmp_path}/held; sleep 90 & echo up; wait")
    wait_for(d, "c", 1)
    getattr(d, end)()
    assert select.select([held], [], [], 30)[0], "a process still holds the pipe"
    os.close(held)


def test_a_watched_folder_keeps_its_followed_log(make_device, tmp_path):
    (tmp_path / "in").mkdir()
    log, other = tmp_path / "in" / "app.log", tmp_path / "in" / "other"
    append(log, "one\n")
    d = make_device("--tail", f"f={log}", "--watch", str(tmp_path / "in"))
    append(other, "later\n")
    util.eventually(lambda: not other.exists(), timeout=120)
    assert log.exists() and wait_for(d, "f", 1) == [{"line": "one"}]
    assert not d.versions("app.log")


def test_json_may_begin_with_a_byte_order_mark(make_device, tmp_path):
    (tmp_path / "app").write_bytes(b'\xef\xbb\xbf{"a":1}\n')
    (tmp_path / "document").write_bytes(b'\xef\xbb\xbf{\n"b":2\n}\n')
    d = make_device("--tail", f"f={tmp_path}/app", "--command", f"c@1h=cat {tmp_path}/document")
    assert wait_for(d, "f", 1) + wait_for(d, "c", 1) == [{"a": 1}, {"b": 2}]


def test_lines_are_redacted_one_by_one(make_device, tmp_path):
    log, path = tmp_path / "app.log", str(tmp_path / "s")
    d = make_device("--tail", f"f={log}", "--syslog", path)
    set_policy(d, tmp_path, {"redact": {"json": ["gps", "host"]}})
    append(log, '{"gps":1,"a":1}\n{"gps":2,"a\n[{"gps":3}]\n'
           + '{"x":"' + "x" * 20000 + '","gps":4}\n  "gps": 6,\nplain\n')
    assert wait_for(d, "f", 3) == [{"a": 1}, {"line": "[{}]"}, {"line": "plain"}]
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as s:
        s.sendto(b'<8>1 - box - - - - {"gps":5,"b":1}', path)
    assert wait_for(d, "syslog", 1) == [
        {"facility": 1, "severity": 0, "message": '{"b":1}'}]
    set_policy(d, tmp_path, {"redact": {"json": ["gps"], "unreadable": "refuse"}})
    append(log, 'plain\n{"c":1}\n')
    assert wait_for(d, "f", 4)[3:] == [{"c": 1}]
    status = d.status()
    assert (status["rejected_objects"], status["unredacted_objects"]) == (5, 1)


def test_the_object_that_ends_a_line_is_redacted_whatever_precedes_it(make_device, tmp_path):
    log = tmp_path / "app.log"
    d = make_device("--tail", f"f={log}")
    set_policy(d, tmp_path, {"redact": {"json": ["gps"]}})
    lines = ['app: {@"n":1} ', 'app: {"a":1} body {@"n":{"s":"}"}}', 'app: {@"n":1} {@"n":2}',
             'app: {"torn":"x app: {@"n":"\\"{\\\\"}', 'app: {@"n":1} {}', 'app: main() {}', 'app: x"} }']
    append(log, "".join(line.replace("@", '"gps":5,') + "\n" for line in lines))
    assert wait_for(d, "f", len(lines)) == [{"line": line.replace("@", "")} for line in lines]


def test_a_time_or_a_word_before_an_object_is_no_broken_json(make_device, tmp_path):
    """These have only characters that JSON has outside its strings too."""
    log = tmp_path / "app.log"
    d = make_device("--tail", f"f={log}")
    set_policy(d, tmp_path, {"redact": {"json": ["gps"]}})
    starts = "2026-12-25 09:00:00,123", "[09:00:00]", "status:", "[alert]", "result"
    append(log, "".join(start + ' {"gps":5,"n":1}\n' for start in starts))
    assert stored(d, "f") == [{"line": start + ' {"n":1}'} for start in starts]


def test_a_broken_object_after_text_is_refused_if_it_names_a_redacted_member(make_device, tmp_path):
    log = tmp_path / "app.log"
    d = make_device("--tail", f"f={log}")
    set_policy(d, tmp_path, {"redact": {"json": ["gps", "user.pin"]}})
    append(log, b'app: {"gps":5,"v":NaN}\napp: {"user":{"pin":5},"cut\napp: {"user":{"pin":5,"name":"\xfc"}}\napp: {"v":NaN}\n')
    assert stored(d, "f") == [{"line": 'app: {"v":NaN}'}]
    assert d.status()["lost_messages"] == 3


def test_an_object_is_redacted_wherever_it_stands_in_a_line(make_device, tmp_path):
    log = tmp_path / "app.log"
    d = make_device("--tail", f"f={log}")
    set_policy(d, tmp_path, {"redact": {"json": ["gps"]}})
    lines = ['app.INFO: hello {@"n":1} []', 'app: [{@"n":1},{@"n":{@"m":1}}]', 'app: {"n":"cut',
             '2026-12-25 09:00:00 {@"n":1} took 3 ms', '[09:00:00] {@"n":1} and {@"n":2} done', 'temp {@"n":1} ok']
    torn = ['app: {@"n":"cut', 'app: {@"n":{"a":1}', '09:00 {@"n":NaN} ok']
    append(log, "".join(line.replace("@", '"gps":5,') + "\n" for line in lines + torn))
    assert stored(d, "f") == [{"line": line.replace("@", "")} for line in lines]
    assert d.status()["lost_messages"] == len(torn)


def test_indented_json_carries_no_value_past_redaction(make_device, tmp_path):
    log, report = tmp_path / "app.log", tmp_path / "report"
    document = json.dumps({"gps": [52.52, "north", {"lat": 13.41}, 13.42]}, indent=2) + "\n"
    append(report, "modem ready\n" + document + "  7\n")
    d = make_device("--tail", f"f={log}")
    set_policy(d, tmp_path, {"redact": {"json": ["gps"]}})
    head, middle, rest = document.partition("    13.42")
    append(log, "modem ready\n" + head)
    d.flush()
    d.stop()  # The next run begins within the array.
    append(log, middle + rest + "  7\n")
    d.flags += ["--command", f"c@1h=cat {report}"]
    d.start()
    for name in "fc":
        assert [line["line"].strip() for line in wait_for(d, name, 7)] == ["modem ready", "{", "{", "},", "]", "}", "7"]


def test_other_fields_of_syslog_do_not_end_a_redacted_value(make_device, tmp_path):
    path = str(tmp_path / "syslog")
    d = make_device("--syslog", path)
    set_policy(d, tmp_path, {"redact": {"json": ["gps"]}})
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as sender:
        for line in json.dumps({"gps": [52.52, 13.41]}, indent=0).splitlines() + ["done"]:
            sender.sendto(f'<13>1 - host app - - [timeQuality tzKnown="1"] {line}'.encode(), path)
    assert [line["message"] for line in wait_for(d, "syslog", 4)] == ["{", "]", "}", "done"]


def test_text_from_another_writer_does_not_end_a_redacted_value(make_device, tmp_path):
    log = tmp_path / "app.log"
    d = make_device("--tail", f"f={log}")
    set_policy(d, tmp_path, {"redact": {"json": ["gps"]}})
    append(log, json.dumps({"gps": {"at": [52.52, 13.41]}}, indent=0).replace("\n", "\nhello\n") + "\n7\n")
    assert [line["line"] for line in stored(d, "f") if line["line"] != "hello"] == ["{", "]", "}", "}", "7"]


@pytest.mark.parametrize("flags, reason", [
    (("--tail", "a=relative"), "absolute path"),
    (("--tail", "/no/name"), "must begin with a name"),
    (("--tail", "a=/x", "--command", "a=true"), "another source is named a"),
    (("--command", "a@1ms=true"), "100ms to 30d"),
    (("--syslog", "514"), "udp://ADDR:PORT"),
    (("--syslog", "udp://192.0.2.1:0"), "--syslog-remote"),
])
def test_wrong_sources_are_refused(tmp_path, flags, reason):
    out = subprocess.run([EDGE, "run", "--data", tmp_path,
                          "--recipient", AGE, *flags],
                         capture_output=True, text=True, timeout=60)
    assert out.returncode == 2 and reason in out.stderr


def test_a_slash_in_the_name_of_a_watched_folder_is_explained(make_device, tmp_path):
    d = make_device()
    d.stop()
    out = subprocess.run([*d.arguments(), "--watch", f"site/cam={tmp_path}"], capture_output=True, text=True, timeout=60)
    assert out.returncode != 0 and "cannot have a slash" in out.stderr


@pytest.mark.parametrize("flags", [("--mqtt", "mqtt://me:secret@127.0.0.1:1"),
                                   ("--mqtt", "tcp://me:secret@127.0.0.1:1"),
                                   ("--gateway", "https://me:secret@127.0.0.1:1", "--code", "x")])
def test_a_password_in_an_address_is_not_printed(tmp_path, flags):
    words = ["enroll"] if "--code" in flags else ["run", "--recipient", AGE, "--bucket", "sensors", "--mqtt-topic", "t"]
    out = subprocess.run([EDGE, *words, "--data", tmp_path, *flags], capture_output=True, text=True, timeout=60)
    assert out.returncode == 2 and "password" in out.stderr and "secret" not in out.stderr


def test_put_says_when_its_name_is_another_file(make_device, tmp_path):
    d = make_device()
    for name in "a.jpg", "b.jpg":
        append(tmp_path / name, name)
    for name, warns in ("b.jpg", True), ("a.jpg", False), ("c.jpg", False):
        out = subprocess.run([EDGE, "put", "--data", d.data, "a.jpg", name], cwd=tmp_path,
                             capture_output=True, text=True)
        assert out.returncode == 0 and ("put stores one file" in out.stderr) == warns


@pytest.mark.parametrize("budget", ("1MiB", "200KiB"))
def test_an_ordinary_object_leaves_the_reserve_alone(make_device, budget):
    d = make_device("--data-day", budget)
    for i in range(6):
        d.give(f"picture{i}", util.blob(210 * KIB, i))
    assert util.eventually(lambda: d.status().get("data_budget"), timeout=120) == "reserve"
    d.give("alarm", b"!", x_godwit_class="9")
    util.eventually(lambda: "alarm" in d.versions(), timeout=120)


def test_the_end_of_the_data_budget_is_for_alarms(make_device, tmp_path):
    d = make_device()
    month = time.gmtime().tm_mon
    set_policy(d, tmp_path, {"data_budget": {
        "month": "512KiB", "reserved": 50, "priority": 8}})
    for i in range(8):
        d.give(f"reading{i}", util.blob(60 * KIB, i))
    util.eventually(lambda: d.status().get("data_budget") or
                    time.gmtime().tm_mon != month, timeout=120)
    d.kill()
    d.start()
    d.give("alarm", b"!", x_godwit_class="8")
    util.eventually(lambda: "alarm" in d.versions(), timeout=120)
    d.give("clip", util.blob(600 * KIB), x_godwit_class="8")
    util.eventually(lambda: d.status().get("data_budget") == "used up" or
                    time.gmtime().tm_mon != month, timeout=120)
    status, versions = d.status(), d.versions()
    if time.gmtime().tm_mon == month:
        assert status["data_month"] < 580 * KIB
        assert len(versions) <= 6 and "clip" not in versions
    d.flush()  # the owner's word counts more
    assert len(d.versions()) == 10


def test_a_file_is_found_behind_a_link_and_under_any_name(make_device, tmp_path):
    link, pods = tmp_path / "current", tmp_path / "pods"
    pods.mkdir()
    append(pods / "0.log", "0\n")
    link.symlink_to(pods / "0.log")
    d = make_device("--tail", f"app={link}", "--lines-count", "1")
    wait_for(d, "app", 1)
    for n, old, new in (1, "0.log.1", "0.log"), (3, "0.log.old", "0.log"), (5, "0.log", "may"):
        d.stop()
        append(link, f"{n}\n")
        os.rename(pods / "0.log", pods / old)
        append(pods / new, f"{n + 1}\n")
        link.unlink()
        link.symlink_to(pods / new)
        d.start()
        util.eventually(lambda: {"line": str(n + 1)} in stored(d, "app"), timeout=120)
        assert stored(d, "app") == [{"line": str(i)} for i in range(n + 2)]


def test_an_edit_that_repeats_lines_is_logged(make_device, tmp_path):
    log = tmp_path / "app.log"
    log.write_text("one\ntwo\n")
    d = make_device("--tail", f"app={log}")
    wait_for(d, "app", 2)
    log.rename(tmp_path / "app.log.1")
    log.write_text("three\nfour\n")
    wait_for(d, "app", 4)
    assert "stored twice" not in d.text()
    subprocess.run(["sed", "-i", "1d", log], check=True)
    assert wait_for(d, "app", 5)[-1] == {"line": "four"} and "stored twice" in d.text()
