"""An idle server with many shards.

The scrub is off. The searches for orphans and for strays are measured once after a start, on stores where
each shard needs a lookup of its own. Each rests 1,000 times as long as it has worked, but at most a week.

All other threads are measured for a minute, on a server with one drive. That drive is nearly empty at first, and
then has the 59,600 segments of a full drive of 20 TB, as sparse files. The figure for 300 million shards counts
the difference twelve times.
"""
import os
import pathlib
import subprocess
import time
from collections import Counter
from contextlib import closing, suppress
from typing import TYPE_CHECKING

from rig.server import GODWIT, Server
from rig.storage.mistakes import let_jobs_run, shards

if TYPE_CHECKING:
    from bench import Result

FLAGS = ["--scrub-interval", "0"]
SEARCHES = ("orphans", "strays")
OBJECTS = (20_000, 80_000)
REAL_SHARDS, REAL_DRIVES, FULL_SEGMENTS = 300_000_000, 12, 59_600
SEGMENT_SHARDS = 64
IDLE_S = 60
REST_TIMES, REST_MAX_S = 1000, 7 * 86400  # store/jobs/search_pace.c


def thread_times(server: Server) -> Counter[str]:
    """In nanoseconds of a processor, by the threads' names."""
    used: Counter[str] = Counter()
    for task in pathlib.Path(f"/proc/{server.pid}/task").iterdir():
        with suppress(FileNotFoundError, ProcessLookupError):  # the thread has ended
            name = (task / "comm").read_text().strip()
            used[name] += int((task / "schedstat").read_text().split()[0])
    return used


def one_search(objects: int) -> tuple[int, Counter[str]]:
    """Returns the number of shards, and what the threads have used until they were searched."""
    with closing(Server(flags=FLAGS)) as server:
        server.cli("bench", "get", "--objects", str(objects), "--size", "4097",
                   "--duration", "10ms", timeout=1800)
        server.restart()
        let_jobs_run(server, SEARCHES)
        return shards(server), thread_times(server)


def idle_percent(server: Server) -> float:
    let_jobs_run(server, SEARCHES, timeout=600)
    before = thread_times(server)
    time.sleep(IDLE_S)
    used = thread_times(server) - before
    return sum(ns for name, ns in used.items() if name not in SEARCHES) / 1e7 / IDLE_S


def idle_percents() -> tuple[float, float]:
    """Returns the share of a core with an empty drive, and with a full one."""
    with closing(Server(flags=[*FLAGS, "--drives", "1", "--ec", "1+0", "--segment-bytes", "0"])) as server:
        empty = idle_percent(server)
        server.stop()
        subprocess.run([os.path.join(os.path.dirname(GODWIT), "bench/bench_segments"), server.drive(0), "0",
                        str(FULL_SEGMENTS), str(SEGMENT_SHARDS), "uploads", "sealed"], check=True)
        server.start(timeout=1800)
        return empty, idle_percent(server)


def measure(result: Result) -> None:
    (few, first), (many, second) = (one_search(objects) for objects in OBJECTS)
    empty, full = idle_percents()
    percent = empty + (full - empty) * REAL_DRIVES
    for name in SEARCHES:
        search_s = (second[name] - first[name]) / (many - few) * REAL_SHARDS / 1e9
        percent += 100 * search_s / (search_s + min(search_s * REST_TIMES, REST_MAX_S))
        result.rows += [(f"the search `{name}`, {count:,} shards", f"{used[name] / 1e6:.1f} ms")
                        for count, used in ((few, first), (many, second))]
        result.rows.append(("the same, 300 million shards (computed)", f"{search_s:.0f} s"))
    result.rows += [("all other threads, an empty drive", f"{empty:.2f}% of a core"),
                    ("the same, a full drive", f"{full:.2f}% of a core")]
    result.figure("in all, 300 million shards on twelve full drives (computed)", percent, 1, False, "% of a core")
