#!/usr/bin/env -S python3 -B
"""Takes the README's picture of the console, docs/console.png, with Chromium.

Three servers get a light load for an hour, which is the shortest period that the overview's
charts show. With fewer minutes, a part of each chart stays grey. It needs root, because each
folder gets a loop device: the console would otherwise warn that they share one disk.
"""
import argparse
import contextlib
import math
import random
import tempfile
import time

from rig import ROOT
from rig.cluster.cluster import ACCESS, SECRET, Cluster
from rig.cluster.netlab import Lab
from rig.console.browser import Browser, own_network
from rig.small_disk import SmallDisk

LARGEST_OBJECT = {"sensors": 4 << 10, "logs": 64 << 10, "photos": 512 << 10, "cameras": 1 << 20}


def new_disk(stack):
    folder = stack.enter_context(tempfile.TemporaryDirectory())
    return stack.enter_context(contextlib.closing(SmallDisk(folder, 4096))).path


def start_cluster(stack):
    disks = [[new_disk(stack) for _ in range(3)] for _ in range(3)]
    lab = Lab(loopback=True)
    cluster = stack.enter_context(Cluster(3, lab=lab, start=False))
    stack.callback(lab.close)
    for member, (data, first, second) in zip(cluster.members, disks):
        member.data = f"{data}/data"
        member.more = ["--drive", first, "--drive", second]
    cluster.start()
    return cluster


def use(cluster, minutes):
    """Writes and reads through every server, at a rate that rises and falls."""
    clients = [member.raw() for member in cluster.members]
    for bucket in LARGEST_OBJECT:
        assert clients[0].request("PUT", bucket).status == 200
    stored = []
    end = time.monotonic() + 60 * minutes
    while (now := time.monotonic()) < end:
        bucket, key = random.choice(list(LARGEST_OBJECT)), str(len(stored))
        body = random.randbytes(random.randrange(LARGEST_OBJECT[bucket]))
        assert random.choice(clients).put(bucket, key, body).status == 200
        stored.append((bucket, key))
        for client in clients:
            assert client.get(*random.choice(stored)).status == 200
        time.sleep(1.5 + 0.7 * math.sin(now / 150))


def photograph(endpoint, path):
    with contextlib.closing(Browser(endpoint)) as browser:
        browser.driver.execute_cdp_cmd("Emulation.setDeviceMetricsOverride", {
            "width": 1440, "height": 645, "deviceScaleFactor": 1, "mobile": False})
        browser.driver.execute_cdp_cmd("Emulation.setScrollbarsHidden", {"hidden": True})
        browser.sign_in(ACCESS, SECRET)
        browser.sees("Throughput")
        browser.settled()
        assert browser.driver.save_screenshot(path), f"cannot write {path}"


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--minutes", type=float, default=60)
    parser.add_argument("--output", default=str(ROOT / "docs/console.png"))
    options = parser.parse_args()
    with own_network(), contextlib.ExitStack() as stack:
        cluster = start_cluster(stack)
        use(cluster, options.minutes)
        cluster.settle()
        photograph(cluster.members[0].endpoint, options.output)


if __name__ == "__main__":
    main()
