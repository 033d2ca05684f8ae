"""Goal: a device loses nothing, and hides nothing, when its disk, its clock or
its owner's image goes wrong.

Method: agents at a real store, whose bucket keeps versions.
"""
import os
import re
import shutil
import time

import pytest

import edge_device
import test_26_edge_store
import util

MIB = 1 << 20
store = test_26_edge_store.store
make_device = test_26_edge_store.make_device


def offline(device, *flags):
    """Restarts it so that it delivers only at a flush. Its one hour of delivery
    is half a day away."""
    hour = (time.gmtime().tm_hour + 12) % 24
    device.stop()
    device.flags = ["--hours", f"{hour}-{hour + 1}", *flags]
    device.start()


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
        d.give(f"{i:02}", util.blob(64000, seed=i))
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
    d.proper({f"{i:02}": util.blob(64000, seed=i)
              for i in (*range(15), *range(30, 40))})


def test_a_large_delivery_is_not_repeated_after_a_power_cut(make_device):
    d = make_device()
    offline(d)
    body = util.blob(2 * MIB)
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
    for message, count in ("rejected an object", 50), ("for room", 30):
        counts = re.findall(message + r'" count=(\d+)', d.text())
        assert sum(map(int, counts)) == count and len(counts) < 15
    d.start()
    assert b"godwit_edge_rejected_objects 50\n" in d.ask("GET", "/-/metrics")[1]
    util.eventually(lambda: shown(d, "rejected") == 50)
    head, *rows = map(str.split, edge_device.edge(d.store, "ls").splitlines())
    row = next(row for row in rows if row[0] == d.name)
    assert (head[-4:], row[-4], row[-2:]) == (
        ["SHED", "VERSION", "REJECTED", "DAMAGED"], "30", ["50", "0"])
