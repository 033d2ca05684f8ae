"""Goal: after a power cut at any step of a handover, the device has the place and the keys of one owner, and the
handover still ends.

Method: tests/rig/storage/power_cut.c kills the agent at each write, sync, rename and removal in turn, and what was
not synced of each file is taken back. The agent then starts without a link.

usage: tests/run.py tests/faults/handover_cuts.py
"""
import itertools
import os
import shutil
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(__file__), ".."))
from rig import util  # noqa: E402
from rig.edge import edge_gateway  # noqa: E402
from rig.edge.edge_agent import FakeDevice  # noqa: E402
from rig.edge.edge_at_gateway import cut as cut_link  # noqa: E402
from rig.edge.edge_device import AGE  # noqa: E402
from rig.edge.edge_parcels import Post, signed  # noqa: E402
from rig.edge.edge_updates import Owner, kill, status_of, wait  # noqa: E402
from rig.edge.handovers import offer, order_for  # noqa: E402
from rig.server import GODWIT  # noqa: E402
from rig.storage import power_cut  # noqa: E402


def test_a_cut_at_each_step(tmp_path):
    owner, library = Owner(tmp_path), power_cut.build_library(tmp_path)
    gateway, top = edge_gateway.Gateway(tmp_path), tmp_path / "device"
    buyer = util.run(GODWIT, "identity", "create", "--output", str(tmp_path / "buyer.key")).stdout.split()[-1]
    former, new = ("inbox/", [AGE]), ("buyer/b/", [buyer])
    top.mkdir()
    post = Post(gateway)
    post.offer(signed(owner, 1, {}, [AGE]), {})
    device = FakeDevice(top, gateway, "--update-key", owner.public)
    seen = []

    def owned_by():
        status = status_of(device)
        return status.get("below"), status.get("recipients")

    try:
        wait(lambda: owned_by() == former)
        kill(device)
        util.run("cp", "-a", str(top), str(tmp_path / "saved"))
        offer(gateway, owner, order_for(device, 7, buyer), 7)
        for step in itertools.count(1):
            shutil.rmtree(top)
            util.run("cp", "-a", str(tmp_path / "saved"), str(top))
            gateway.fault = None
            cut = power_cut.PowerCut(library, str(tmp_path / "cut"), str(top))
            cut.arm(step)
            device.process = subprocess.Popen(device.arguments(), env={**os.environ, **cut.env},
                                              stderr=subprocess.DEVNULL)
            wait(lambda: device.process.poll() is not None or owned_by() == new)
            was_cut = device.process.poll() is not None
            kill(device)
            cut.lose_unsynced(top, lambda: True)
            gateway.fault = lambda *_: cut_link
            device.start()
            seen.append(owned_by())
            assert seen[-1] in (former, new), cut.steps()
            assert device.status()["handover_serial"] == (7 if seen[-1] == new else 0)
            kill(device)
            gateway.fault = None
            device.start()
            wait(lambda: owned_by() == new)
            kill(device)
            if not was_cut:
                break
    finally:
        device.kill()
        gateway.stop()
    assert step > 15 and seen[0] == former and seen[-1] == new
