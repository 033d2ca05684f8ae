"""PUTs of pictures and video segments beside those of large objects, and what the disk gets of each."""
import contextlib
import os
import pathlib
from typing import Any

import artefacts
from of_peers import Figures, figure, scratch_folder, table, text_of, with_spread
from peers import Godwit, duration
from rig.server import GODWIT

CONNECTIONS = {"256 KiB": 32, "1 MiB": 64, "64 MiB": 4}
LARGE = "64 MiB"
GOALS = {"256 KiB": 0.75, "1 MiB": 0.9}  # of the bytes a second of LARGE
WARM_UP_S = 1.0
PRESENT, PREVIOUS = "present", "previous"
SHARES = {"processor idle": "idle_share", "disk busy": "disk_busy_share"}
AT_THE_DISK = {"MB/s to the disk": "disk_mb_per_s", "write requests a second": "disk_writes_per_s",
               "flushes a second": "disk_flushes_per_s", "mean write in KiB": "disk_write_kib"}

METHOD = """\
One server has 4+2 over six folders of one disk, and no TLS. Each measurement has a new store, and follows a second of the same load.
Each PUT has a different body. A figure is the median of the rounds, and their range is in brackets. The figures of the processor and the disk
are those of the whole machine, as `iostat` shows them, so they include the load generator.
"""

CAUSES = """\
Two costs come on top of the bytes, and both weigh more the smaller the shards are.

- A disk takes each run of adjacent pages as one segment, and a virtio disk takes at most 254 segments in a request, or in its whole queue.
  So a busy server [takes its buffers from huge pages](../../base/threads/pool.h). The shards of a PUT of 1 MiB then have about 18 segments in each MiB instead of 256,
  as counted in `/proc/self/pagemap` at each write. That needs transparent huge pages to be set to `madvise` or `always`.
- Each sync of a drive makes ext4 write the file's inode and a block of its extents, as `perf record -e block:block_rq_issue` shows. So drives that share a disk
  [let their batches grow](../../node/writer_pace.h), if a batch takes more than about a millisecond. [A limited disk](#put-sizes-limited) shows the effect.
"""
LIMIT_FILES = ("io.max", "blkio.throttle.write_iops_device")  # of cgroups, versions 2 and 1

Got = dict[tuple[str, str], list[Figures | None]]  # by size and build


def about_limit(cgroup: pathlib.Path) -> str:
    path, = (cgroup / name for name in LIMIT_FILES if (cgroup / name).exists())
    return (f"The server is in a cgroup that limits its requests to the disk, as a cloud does for a small volume: `{path.name}` is `{path.read_text().strip()}`.\n"
            "The kernel grants those requests in bursts. Otherwise the method is that of [the run without a limit](#put-sizes).\n"
            "Where the cores and the disk are idle here, the writes wait for that limit, as the column of their requests shows.\n")


def put(program: str, size: str, seconds: float, cgroup: pathlib.Path | None) -> Figures:
    flags = ("put", "--size", size.replace(" ", ""), "--parallel", str(CONNECTIONS[size]))
    with scratch_folder() as folder, contextlib.ExitStack() as stack:
        server = Godwit(os.path.join(folder, "godwit"), program=program)
        stack.callback(server.stop)
        if cgroup:
            (cgroup / "cgroup.procs").write_text(str(server.pid))
        server.bench(*flags, *duration(min(WARM_UP_S, seconds)))
        return server.watched_bench(*flags, *duration(seconds))


def rates(got: Got, size: str, build: str) -> list[float]:
    return [one["mb_per_s"] for one in got[size, build] if one]


def divided(above: list[float], below: list[float]) -> list[float]:
    return [a / b for a, b in zip(above, below)]


def page(got: Got, build: str) -> list[str]:
    def cell(size: str, column: str) -> str:
        own = rates(got, size, build)
        if column in SHARES:
            share = figure(got[size, build], SHARES[column])
            return "-" if share is None else f"{share:.0%}"
        if column in AT_THE_DISK:
            return text_of(figure(got[size, build], AT_THE_DISK[column]))
        if column == "connections":
            return str(CONNECTIONS[size])
        if column == "MB/s":
            return with_spread(own)
        if column == f"ratio to {LARGE}":
            return "1" if size == LARGE else with_spread(divided(own, rates(got, LARGE, build)))
        return with_spread(divided(own, rates(got, size, PREVIOUS)))
    compared = ["ratio to the previous build"] if build == PRESENT and (LARGE, PREVIOUS) in got else []
    return table(["connections", "MB/s", f"ratio to {LARGE}", *compared, *SHARES, *AT_THE_DISK],
                 cell, f"PUT, {build} build", CONNECTIONS)


def measure(result: Any, previous: str | None, cgroup: pathlib.Path | None = None) -> None:
    about = [about_limit(cgroup)] if cgroup else [METHOD, CAUSES]
    builds = [(PRESENT, GODWIT), *([(PREVIOUS, previous)] if previous else [])]
    got: Got = {}
    for turn in range(result.rounds):
        for size in CONNECTIONS:
            for build, program in reversed(builds) if turn % 2 else builds:
                done = put(program, size, result.seconds, cgroup)
                got.setdefault((size, build), []).append(done)
                print(f"  {size}, {build}: {done['mb_per_s']:.0f} MB/s", flush=True)
    for size, goal in GOALS.items():
        ratios = divided(rates(got, size, PRESENT), rates(got, LARGE, PRESENT))
        result.ratio(f"bytes a second of PUTs of {size}, to those of {LARGE}", ratios, goal)
    lines = [line for build, _ in builds for line in page(got, build)]
    lines += artefacts.report({f"{size}, {build} build": rounds for (size, build), rounds in got.items()})
    print("\n".join(lines), flush=True)
    said = [f"The previous build is `{Godwit.says_build(previous)}`. The two builds take turns.", ""] if previous else []
    result.text += [*about, *said, *lines]
    result.write()
