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
    for i in range(40):  # 16 fill a segment
        d.give(f"{i:02}", util.blob(64000, seed=i))
    if not running:
        d.kill()
    os.remove(os.path.join(d.data, "spool", "segment-00001"))
    if not running:
        for _ in range(2):
            out = d.command("verify")
            assert (out.returncode, out.stdout) == (
                1, "24 objects, 16 damaged\n")
        d.start()
    d.flush()
    assert d.status()["damaged_objects"] == 16
    d.proper({f"{i:02}": util.blob(64000, seed=i)
              for i in (*range(16), *range(32, 40))})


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
