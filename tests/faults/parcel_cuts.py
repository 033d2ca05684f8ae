"""Goal: after a power cut at any step, a device's folder is one whole parcel, and the new
one still arrives, as do its sources. A download leaves the spool its disk space.

Method: tests/rig/storage/power_cut.c kills the agent at each write, sync, rename and removal in
turn, and what was not synced of each file is taken back. The last test needs root, to
mount a small file system.

usage: tests/run.py tests/faults/parcel_cuts.py
"""
import itertools
import os
import shutil
import subprocess
import sys

import pytest

sys.path.insert(0, os.path.join(os.path.dirname(__file__), ".."))
from rig.edge import edge_gateway  # noqa: E402
from rig.storage import power_cut  # noqa: E402
from rig import util  # noqa: E402
from rig.edge.edge_agent import FakeDevice  # noqa: E402
from rig.edge.edge_device import AGE  # noqa: E402
from rig.edge.edge_parcels import Post, files_in, signed  # noqa: E402
from rig.edge.edge_updates import Owner, kill, status_of, wait  # noqa: E402

OLD = {"kept": b"same", "d/changed": b"old"}
NEW = {"kept": b"same", "d/changed": util.blob(10_000, seed=1)}


def test_a_cut_at_each_step(tmp_path):
    owner, library = Owner(tmp_path), power_cut.build_library(tmp_path)
    gateway, top = edge_gateway.Gateway(tmp_path), tmp_path / "device"
    top.mkdir()
    post = Post(gateway)
    post.offer(signed(owner, 1, OLD), OLD)
    device = FakeDevice(top, gateway, "--update-key", owner.public, "--receive", f"{top}/in")

    def has(serial):
        status = status_of(device)
        return status.get("parcel") == "current" and status["parcel_files"] == serial

    try:
        wait(lambda: has(1))
        kill(device)
        util.run("cp", "-a", str(top), str(tmp_path / "saved"))
        post.offer(signed(owner, 2, NEW, [AGE]), NEW)
        for step in itertools.count(1):
            shutil.rmtree(top)
            util.run("cp", "-a", str(tmp_path / "saved"), str(top))
            cut = power_cut.PowerCut(library, str(tmp_path / "cut"), str(top))
            cut.arm(step)
            device.process = subprocess.Popen(device.arguments(), env={**os.environ, **cut.env},
                                              stderr=subprocess.DEVNULL)
            wait(lambda: device.process.poll() is not None or has(2))
            was_cut = device.process.poll() is not None
            kill(device)
            cut.lose_unsynced(top, lambda: True)
            assert files_in(top / "in/current") in (OLD, NEW), cut.steps()
            device.start()
            wait(lambda: has(2) and len(os.listdir(top / "in")) == 3)
            assert files_in(top / "in/current") == NEW and device.status()["recipients"] == [AGE]
            kill(device)
            if not was_cut:
                break
    finally:
        device.kill()
        gateway.stop()
    assert step > 15


def test_a_cut_at_each_step_of_new_sources(tmp_path):
    owner, library = Owner(tmp_path), power_cut.build_library(tmp_path)
    gateway, top = edge_gateway.Gateway(tmp_path), tmp_path / "device"
    top.mkdir()
    files = {".godwit-sources": f"tail = app={tmp_path}/log\nlines-wait = 10ms\n".encode()}
    post = Post(gateway)
    device = FakeDevice(top, gateway, "--update-key", owner.public)

    def outcome():
        status = status_of(device)
        if status.get("parcel") == "trial":  # A delivery ends it.
            with open(tmp_path / "log", "a") as log:
                log.write("a line\n")
        return status.get("parcel") in ("current", "failed") and status

    try:
        kill(device)
        util.run("cp", "-a", str(top), str(tmp_path / "saved"))
        post.offer(signed(owner, 1, files), files)
        for step in itertools.count(1):
            shutil.rmtree(top)
            util.run("cp", "-a", str(tmp_path / "saved"), str(top))
            gateway.delivered.clear()  # The restored spool uses its numbers again.
            gateway.floors.clear()
            cut = power_cut.PowerCut(library, str(tmp_path / "cut"), f"{top}/data/sources.json")
            cut.arm(step)
            device.process = subprocess.Popen(device.arguments(), env={**os.environ, **cut.env},
                                              stderr=subprocess.DEVNULL)
            wait(lambda: device.process.poll() is not None or outcome())
            kill(device)
            cut.lose_unsynced(top, lambda: True)
            device.start(wait=False)
            status = wait(outcome)
            kill(device)
            # The cut ends only one process. If that is the agent on trial, its parent rolls back.
            assert status["parcel"] == "current" and status["sources"] or "signal 9" in status["parcel_error"], cut.steps()
            if len(cut.steps()) < step:
                break
    finally:
        device.kill()
        gateway.stop()
    assert step > 9


def test_the_spool_keeps_its_space(tmp_path):
    disk, owner = tmp_path / "disk", Owner(tmp_path)
    disk.mkdir()
    if subprocess.run(["mount", "-t", "tmpfs", "-o", "size=12m", "none", disk]).returncode:
        pytest.skip("cannot mount")
    gateway, files = edge_gateway.Gateway(tmp_path), {"a": bytes(4 << 20)}
    Post(gateway).offer(signed(owner, 1, files), files)
    device = FakeDevice(disk, gateway, "--update-key", owner.public, "--receive", f"{disk}/in",
                        "--max-bytes", "8MiB", "--idle-report", "1s", "--report", "1s")
    try:
        wait(lambda: "spool" in status_of(device).get("parcel_error", ""))
        util.run("mount", "-o", "remount,size=20m", str(disk))
        wait(lambda: status_of(device).get("parcel") == "current")
    finally:
        kill(device)
        gateway.stop()
        util.run("umount", str(disk))
