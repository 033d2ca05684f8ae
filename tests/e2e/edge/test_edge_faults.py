"""Goal: a device loses nothing, and hides nothing, when its disk, its clock or
its owner's image goes wrong.

Method: agents at a real store, whose bucket keeps versions.
"""
import os
import re
import shutil

import pytest

from rig.edge import edge_at_store
from rig.edge import edge_device
from rig import util
from rig.edge.edge_at_store import offline

MIB = 1 << 20
store = edge_at_store.store
make_device = edge_at_store.make_device


def shown(device, name):
    """A figure of `godwit edge show`."""
    found = re.search(rf"^{name} +(\d+)$",
                      edge_device.edge(device.store, "show", device.name), re.M)
    return found and int(found[1])


@pytest.mark.parametrize("running", [False, True])
def test_a_lost_segment_is_noticed_and_the_rest_delivered(make_device, running):
    d = make_device()
    offline(d)
    for i in range(40):  # 15 fill a segment
        d.give(f"{i:02}", bytes(64000))
    if not running:
        d.kill()
    os.remove(os.path.join(d.data, "spool", "segment-00001"))
    if not running:
        for _ in range(2):
            out = d.command("verify")
            assert (out.returncode, out.stdout) == (
                1, "25 objects, 15 damaged\n")
        d.start()
    d.flush()
    assert d.status()["damaged_objects"] == 15
    assert d.versions() == {f"{i:02}": 1 for i in (*range(15), *range(30, 40))}


@pytest.mark.parametrize("size", [None, 0, 8192])
def test_a_lost_newest_segment_is_noticed(make_device, size):
    d = make_device()
    d.stop()
    identity = os.path.join(d.data, "identity")
    os.rename(identity, identity + ".away")  # so that no timer saves the cursor
    d.flags = ["--recipient", d.recipient]
    d.start()
    for i in range(20):  # 15 fill a segment
        d.give(f"{i:02}", bytes(64000))
    d.kill()
    newest = os.path.join(d.data, "spool", "segment-00001")
    os.remove(newest) if size is None else os.truncate(newest, size)
    assert d.command("verify").returncode == 1
    os.rename(identity + ".away", identity)
    d.start()
    d.flush()
    assert d.status()["damaged_objects"] > 0
    assert d.versions() == {f"{i:02}": 1 for i in range(15)}


def test_a_large_delivery_is_not_repeated_after_a_power_cut(make_device):
    d = make_device()
    offline(d)
    body = util.blob(MIB // 2)
    d.give("clip", body)
    d.stop()
    cursor = os.path.join(d.data, "spool", "cursor")
    shutil.copy(cursor, d.data + ".cursor")
    d.start()
    d.flush()
    d.kill()
    shutil.copy(d.data + ".cursor", cursor)  # its last write never arrived
    d.start()
    d.flush()
    status = d.status()
    assert status["repeated_objects"] == 1 and status["sent_bytes"] < 10000
    d.proper({"clip": body})


def test_what_a_full_device_turns_away_is_counted_and_told(make_device):
    d = make_device()
    offline(d, "--max-objects", "2", "--when-full", "class")
    for i in range(32):
        d.give(f"kept{i}", b"x")
    for i in range(50):
        assert d.ask("PUT", "/sensors/" + d.key(f"low{i}"), b"x",
                     {"x-godwit-class": "1"})[0] == 507
    d.stop()
    for message, count in ("rejected an object", 50), ("to make room", 30):
        counts = re.findall(message + r'" count=(\d+)', d.text())
        assert sum(map(int, counts)) == count and len(counts) < 15
    d.start()
    assert b"godwit_edge_rejected_objects 50\n" in d.ask("GET", "/-/metrics")[1]
    util.eventually(lambda: shown(d, "rejected") == 50)
    head, *rows = map(str.split, edge_device.edge(d.store, "ls").splitlines())
    row = next(row for row in rows if row[0] == d.name)
    cells = dict(zip(reversed(head), reversed(row)))  # a time has blanks
    assert [cells[c] for c in ("SHED", "REJECTED", "DAMAGED")] == ["30", "50", "0"]


def test_a_count_that_was_reported_outlasts_a_kill(make_device):
    d = make_device()
    offline(d, "--max-bytes", "4MiB")
    assert d.ask("PUT", "/sensors/" + d.key("huge"), headers={"Content-Length": str(5 << 20)})[0] == 507
    d.flush()
    util.eventually(lambda: shown(d, "rejected") == 1)
    d.kill()
    d.start()
    assert d.status()["rejected_objects"] == 1


def enroll(device, code, *flags):
    return device.command("enroll", "--gateway", device.url, "--code", code,
                          *flags)


def test_a_clone_that_is_enrolled_anew_keeps_its_objects(make_device):
    d = make_device(seal="cluster")
    offline(d)
    d.stop()
    shutil.copytree(d.data, d.data + ".image")
    d.start()
    for i in range(3):
        d.give(f"original{i}", b"x")
        d.flush()
    d.stop()
    shutil.rmtree(d.data)
    os.rename(d.data + ".image", d.data)
    d.start()
    sent = {"large": util.blob(MIB // 2), "small": b"y"}
    for name, body in sent.items():
        d.give(name, body)
    d.kill()  # it no longer knows that it never sent them
    d.start()
    out = d.command("flush")
    assert out.returncode == 1 and "enrol the device again" in out.stderr
    d.stop()
    d.name += "b"
    code = d.code()
    out = enroll(d, code)
    assert out.returncode == 1
    assert f"holds 2 objects outside sensors/{d.name}/" in out.stderr
    assert "no other device can use" in out.stderr
    assert enroll(d, code, "--backlog", "keep").returncode == 2
    assert enroll(d, code, "--backlog", "move").returncode == 0
    d.start()
    sent["new"] = b"new"
    d.give("new", b"new")
    d.flush()
    assert d.versions() == dict.fromkeys(sent, 1)
    for name, body in sent.items():
        o = d.store.boto.get_object(Bucket="sensors", Key=d.key(name))
        assert o["Body"].read() == body


def test_a_backlog_is_dropped_only_when_the_owner_says_so(make_device):
    d = make_device()
    offline(d)
    d.give("old", b"x")
    d.stop()
    d.name += "b"
    assert enroll(d, d.code(), "--backlog", "drop").returncode == 0
    d.start()
    util.eventually(lambda: d.command("flush") and d.status()["objects"] == 0)
    assert d.status()["refused_objects"] == 1 and d.versions() == {}


def test_a_device_without_its_cursor_is_no_clone(make_device):
    d = make_device()
    sent = {str(i): b"x" for i in range(3)}
    for name, body in sent.items():
        d.give(name, body)
        d.flush()
    d.stop()
    os.remove(os.path.join(d.data, "spool", "cursor"))
    d.start()
    d.flush(seconds=20)
    d.proper(sent)


@pytest.mark.parametrize("size", [300, MIB // 2])
def test_a_restarted_clone_does_not_take_the_last_delivery_for_its_own(
        make_device, size):
    """Both have the same floor, and the clone does not know what it sent."""
    d = make_device()
    offline(d)
    d.stop()
    shutil.copytree(d.data, d.data + ".image")
    sent = {"original": util.blob(size, 1), "clone": util.blob(size, 2)}
    d.start()
    d.give("original", sent["original"])
    d.flush()
    d.stop()
    shutil.rmtree(d.data)
    os.rename(d.data + ".image", d.data)
    d.start()
    d.give("clone", sent["clone"])
    d.kill()
    d.start()
    out = d.command("flush")
    assert out.returncode == 1 and "enrol the device again" in out.stderr
    assert d.status()["objects"] == 1
    d.stop()
    assert enroll(d, d.code()).returncode == 0
    d.start()
    d.flush()
    d.proper(sent)
