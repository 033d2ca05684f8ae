"""What the whole machine does during a measurement: its processors, and the disk of a folder."""
import os
import pathlib
import time
from typing import NamedTuple

SECTOR = 512  # The kernel counts in these, whatever the disk has.


class Counters(NamedTuple):
    """The kernel's counts since its start. @disk is empty if the folder is on no block device."""
    seconds: float
    idle_ticks: int
    all_ticks: int
    disk: tuple[int, ...]  # the columns of /sys/block/NAME/stat


def disk_columns(folder: str) -> tuple[int, ...]:
    number = os.stat(folder).st_dev
    device = pathlib.Path(f"/sys/dev/block/{os.major(number)}:{os.minor(number)}").resolve()
    if not device.exists():
        return ()
    if (device / "partition").exists():  # Only the whole disk counts flushes.
        device = device.parent
    return tuple(map(int, (device / "stat").read_text().split()))


def counters(folder: str) -> Counters:
    with open("/proc/stat", encoding="ascii") as file:
        ticks = [int(word) for word in file.readline().split()[1:9]]
    idle, waiting_for_disks = ticks[3:5]
    return Counters(time.monotonic(), idle + waiting_for_disks, sum(ticks), disk_columns(folder))


def used(before: Counters, after: Counters) -> dict[str, float]:
    """The figures of the time between two readings. One that is not known is left out."""
    out = {}
    seconds = after.seconds - before.seconds
    if ticks := after.all_ticks - before.all_ticks:
        out["idle_share"] = (after.idle_ticks - before.idle_ticks) / ticks
    disk = [late - early for early, late in zip(before.disk, after.disk)]
    if not disk:
        return out
    writes, sectors, busy_ms = disk[4], disk[6], disk[9]
    out["disk_busy_share"] = min(busy_ms / 1000 / seconds, 1.0)
    out["disk_writes_per_s"] = writes / seconds
    out["disk_mb_per_s"] = sectors * SECTOR / 1e6 / seconds
    if writes:
        out["disk_write_kib"] = sectors * SECTOR / 1024 / writes
    if len(disk) > 15:
        out["disk_flushes_per_s"] = disk[15] / seconds
    return out
