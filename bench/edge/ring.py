#!/usr/bin/env python3
"""Measures what a kept clip costs the flash, and how a ring of 1 TiB starts.

usage: GODWIT=build/godwit bench/edge/ring.py

It needs root, because the agent gets an ext4 of its own on a loop device. The large ring
is the measured one with older chunks before it, whose clips are links to a sparse file.
"""
import os
import pathlib
import re
import struct
import subprocess
import sys
import tempfile
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "tests"))
from rig.edge import edge_gateway, ring_files  # noqa: E402
from rig.edge.edge_agent import FakeDevice  # noqa: E402
from rig.small_disk import SmallDisk  # noqa: E402

MIB = 1 << 20
CLIPS = 512  # fill the first rule, and then are measured
CHUNKS, SLOTS = 1025, 1023
DATED, FIRST_MS = 1, 1_700_000_000_000  # the epoch whose stamps are dates


def proc_number(device: FakeDevice, file: str, name: str) -> int:
    text = pathlib.Path(f"/proc/{device.process.pid}/{file}").read_text()
    return int(re.findall(rf"(?m)^{name}:\s+(\d+)", text)[0])


def written(device: FakeDevice, disk: SmallDisk) -> tuple[int, int, int]:
    subprocess.run(["sync", "-f", disk.path], check=True)
    stat = pathlib.Path(f"/sys/dev/block/7:{os.minor(os.stat(disk.path).st_dev)}/stat")
    return (device.status()["flash_bytes"], proc_number(device, "io", "write_bytes"),
            512 * int(stat.read_text().split()[6]))


def measure_flash(device: FakeDevice, disk: SmallDisk) -> None:
    clip = os.urandom(MIB)
    for lap in range(2):
        before = written(device, disk)
        for i in range(CLIPS):
            device.put(f"inbox/cam/{lap}{i:05}.ts", clip)
    for who, old, new in zip(("by the agent's count", "by the kernel's count for the agent",
                              "at the block device, with the journal of ext4"), before, written(device, disk)):
        print(f"| bytes written for each byte kept, {who} | {(new - old) / CLIPS / MIB:.3f} |", flush=True)


def frame(magic: bytes, body: bytes) -> bytes:
    rest = struct.pack("<IB", len(body), 1) + body
    return magic + struct.pack("<I", edge_gateway.crc32c(rest)) + rest


def write_chunk(ring: pathlib.Path, number: int, begin_ms: int) -> None:
    folder = ring / str(number)
    folder.mkdir()
    with open(folder / "0", "wb") as file:
        file.truncate(MIB)
    for slot in range(1, SLOTS):
        os.link(f"{folder}/0", f"{folder}/{slot}")
    summary = struct.pack("<QQQqHHHHHBqqQH", SLOTS * MIB, 0, 0, begin_ms + 1000, SLOTS, 0, 0, 0, 0,
                          1, begin_ms, begin_ms + SLOTS * 1000, SLOTS * MIB, SLOTS)
    head = frame(b"GWRH", struct.pack("<QQIBBH", number, 1, DATED, 0, 1, SLOTS) + summary + b"\1" * SLOTS)
    records = (frame(b"GWRR", ring_files.RECORD.pack(
        number * 1024 + slot, DATED, begin_ms + slot * 1000, begin_ms + (slot + 1) * 1000,
        MIB, MIB, 0, 0, 5, 1, slot, 0, 0, 0)) for slot in range(SLOTS))
    (folder / "index").write_bytes(head.ljust(ring_files.BLOCK, b"\0") * 2 + b"".join(records))


def measure_start(device: FakeDevice, disk: SmallDisk) -> None:
    device.gateway.order_policy(2, {"keep": [{"size": "2TiB"}]})
    device.flush()
    device.wait(lambda: device.status()["policy_version"] == 2)
    device.kill()
    ring = pathlib.Path(device.data, "ring")
    first = min(int(path.name) for path in ring.glob("[0-9]*")) - CHUNKS
    for i in range(CHUNKS):
        write_chunk(ring, first + i, FIRST_MS + i * SLOTS * 1000)
    disk.close()
    with open(disk.image, "rb") as image:
        os.fsync(image)
        os.posix_fadvise(image.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
    subprocess.run(["mount", "-o", "loop", disk.image, disk.path], check=True)
    begun = time.monotonic()
    device.start()
    device.put("inbox/cam/next.ts", os.urandom(MIB))
    seconds, status = time.monotonic() - begun, device.status()
    assert status["kept_damaged_objects"] == 0
    print(f"| the large ring | {status['kept_objects']:,} objects, {status['kept_bytes'] / MIB ** 2:.2f} TiB |")
    print(f"| from its start after a kill, with cold caches, to the first durable clip | {seconds:.2f} s |")
    print(f"| peak of the agent's memory | {proc_number(device, 'status', 'VmHWM') / 1024:.1f} MiB |")


def main() -> None:
    with tempfile.TemporaryDirectory() as top:
        gateway = edge_gateway.Gateway(pathlib.Path(top))
        gateway.order_policy(1, {"keep": [{"size": CLIPS * MIB}]})
        disk = SmallDisk(top, 4096)
        try:
            device = FakeDevice(disk.path, gateway)
            try:
                print("| figure | measured |\n|---|---|")
                measure_flash(device, disk)
                measure_start(device, disk)
            finally:
                device.kill()
        finally:
            disk.close()
            gateway.stop()


if __name__ == "__main__":
    main()
