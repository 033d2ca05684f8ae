"""A server that was away catches up from the log.

Three servers run on this machine. One is stopped, and misses BENCH_ENTRIES entries of the
catalogue's log. The default, 600,000, is ten minutes at 1,000 writes a second, and needs 5 GiB of
disk. The entries are written as fast as the machine can, not at that rate, by two connections, so
that nearly every write is an entry of its own. Shortly before the end one object is erased, and
then the leader restarts. The server returns while the writes go on. All figures are measured.
"""
import json
import os
import pathlib
import time
from concurrent.futures import ThreadPoolExecutor
from typing import TYPE_CHECKING, Any

from peers import bench
from rig.cluster.cluster import ACCESS, SECRET, Cluster, Member
from rig.util import eventually

if TYPE_CHECKING:
    from bench import Result

ENTRIES = int(os.environ.get("BENCH_ENTRIES", "600000"))
MIB = 1 << 20
LONG_S = 1200


def catalogue(member: Member) -> dict[str, Any]:
    return member.status()["catalogue"]


def write(member: Member, requests: int) -> dict[str, float]:
    return bench(member.endpoint, (ACCESS, SECRET), "put", "--size", "100", "--parallel", "2",
                 "--requests", str(requests), "--duration", "10s")


def write_up_to(c: Cluster, index: int) -> None:
    while (left := index - catalogue(c.leader())["applied_index"]) > 0:
        write(c.leader(), left)


def log_mib(member: Member) -> float:
    """The size of the log's files, as the file system has it."""
    folder = pathlib.Path(member.data, "meta")
    return sum(path.stat().st_size for kind in ("log-*", "spare-*")
               for path in folder.glob(kind)) / MIB


def peak_mib(member: Member) -> float:
    status = pathlib.Path(f"/proc/{member.process.pid}/status").read_text()
    return int(status.split("VmHWM:")[1].split()[0]) / 1024


def erasure(member: Member) -> dict[str, Any]:
    return json.loads(member.cli("erase", "show", "1", "--json").stdout)["erasures"][0]


def miss_entries(c: Cluster, result: Result) -> None:
    leader = c.leader()
    assert leader.raw().request("PUT", "bkt").status == 200
    assert leader.raw().put("bkt", "erased", b"seven b").status == 200
    first, began = catalogue(leader)["applied_index"], time.monotonic()
    write_up_to(c, first + ENTRIES * 9 // 10)
    assert leader.cli("erase", "s3://bkt/erased").returncode == 0
    write_up_to(c, first + ENTRIES)
    result.measured(f"writing {ENTRIES:,} entries", [time.monotonic() - began], "s")
    result.text.append(f"Meanwhile the erasure said: \"{erasure(leader)['waiting']}\".")
    leader = c.leader()
    result.measured("the leader's log, on disk", [log_mib(leader)], "MiB")
    result.measured("the same by `status`", [catalogue(leader)["log_bytes"] / MIB], "MiB")
    result.measured("the leader's peak memory", [peak_mib(leader)], "MiB")
    leader.stop()
    began = time.monotonic()
    leader.start(timeout=LONG_S)
    result.measured("its start with that log", [time.monotonic() - began], "s")
    result.measured("its peak memory in that start", [peak_mib(leader)], "MiB")


def come_back(c: Cluster, away: Member, result: Result) -> None:
    began = time.monotonic()
    away.start(timeout=LONG_S)
    result.measured("from its return until the server is ready", [time.monotonic() - began], "s")
    assert away.cli("erase", "start", "1").returncode == 0  # the store may have become large
    eventually(lambda: erasure(away)["clean"], timeout=LONG_S)
    result.measured("... until the receipt is final", [time.monotonic() - began], "s")
    result.measured("peak memory of the server that returned", [peak_mib(away)], "MiB")


def measure(result: Result) -> None:
    with Cluster(3, flags=["--gc-delay", "1h"]) as c, ThreadPoolExecutor(1) as beside:
        away = next(m for m in c.members if m is not c.leader())
        away.stop()
        miss_entries(c, result)
        leader = c.leader()
        back = beside.submit(come_back, c, away, result)
        loads = [write(leader, ENTRIES)]
        while not back.done():
            loads.append(write(leader, ENTRIES))
        back.result()
        result.measured("writes meanwhile", [one["ops_per_s"] for one in loads], "/s")
        result.measured("their 99th percentile", [one["p99_ms"] for one in loads], "ms")
        result.measured("the largest log afterwards",
                        [max(catalogue(m)["log_bytes"] for m in c.members) / MIB], "MiB")
        result.figure("copies of the catalogue that the server took",
                      away.log(100000).count("copy taken"), 0, at_least=False)
