"""The catalogue's log, against release 0.1.0, whose log is libraft's: three servers
of each on this machine. An object of 1 KiB stands in the catalogue alone."""
from __future__ import annotations

import statistics
import time
from collections.abc import Callable
from typing import Any

import of_cluster
from rig.releases import release
from rig.cluster.cluster import ACCESS, SECRET, Cluster
from rig.server import GODWIT
from threads import Watch, total

Load = Callable[[str, tuple[str, str], str, str, int], dict[str, float]]
CONNECTIONS = (1, 64)
DEATHS = 9


def start(program: str, flags: list[str]) -> Cluster:
    c = Cluster(3, flags=flags, start=False)
    for member in c.members:
        member.program = program
    c.start()
    assert c.raw(0).request("PUT", "bkt").status == 200
    return c


def next_leader(c: Cluster) -> float:
    """Seconds from kill -9 of the leader to the next write."""
    leader = c.leader()
    leader.kill9()
    took = of_cluster.writes_again(c, b"x")
    leader.start()
    c.settle()
    time.sleep(1)
    return took


def measure(load: Load, rounds: int, flags: list[str]
            ) -> dict[tuple[str, str], list[float]]:
    got: dict[tuple[str, str], list[float]] = {}
    released = release.V0_1.program(optimization="-O2")
    with start(released, flags) as old, start(GODWIT, flags) as new:
        both = (("release 0.1.0", old), ("present", new))
        for _ in range(rounds):
            for connections in CONNECTIONS:
                for name, c in both:
                    endpoint = c.leader().endpoint
                    watch = Watch(m.process.pid for m in c.members)
                    done = load(endpoint, (ACCESS, SECRET), "put", "1KiB",
                                connections)
                    rate = done["ops_per_s"]
                    got.setdefault((name, f"CPU {connections}"), []).append(
                        total(watch.used()) * 1e6 / done["ops"])
                    got.setdefault((name, f"PUT {connections}"),
                                   []).append(rate)
                    print(f"  {name}, {connections}: {rate:.0f}/s", flush=True)
        for _ in range(DEATHS):
            for name, c in both:
                got.setdefault((name, "death"), []).append(next_leader(c))
    return got


def bench(result: Any, load: Load, rounds: int, flags: list[str]) -> None:
    got = measure(load, rounds, flags)
    for (name, what), values in got.items():
        if what == "death":
            result.measured("from kill -9 of the leader to the next write, "
                            + name, values, "s")
        elif what.startswith("CPU"):
            result.measured(f"{what[4:]} connections: processor time of all "
                            f"three for each PUT, {name}", values, "µs")
        else:
            result.measured(f"{what[4:]} connections: PUT of 1 KiB, {name}",
                            values, "/s")
    for connections, bound in ((1, 1), (64, 1.2)):
        what = f"PUT {connections}"
        result.figure(
            f"PUT of 1 KiB, connections: {connections}, of release 0.1.0",
            statistics.median(a / b for a, b in zip(
                got["present", what], got["release 0.1.0", what])), bound)
    result.figure("median from kill -9 of the leader to the next write",
                  statistics.median(got["present", "death"]), 1,
                  at_least=False, unit=" s")
    result.text.append(
        "The three servers and the load share this machine's cores. With 64 "
        "connections both programs put many commands into each entry and keep "
        "the cores busy, so the ratio is that of their processor times. Most of "
        "that is HTTP and SQLite, which the log's pipeline does not shorten. "
        "The release also has no mirror and no checksums of pages; [mirror](cluster.md#mirror) and "
        "[checksums](catalogue.md#checksums) have their cost. "
        "[The profile](peers.md#profiles) shows where the time goes.")
    result.write()
