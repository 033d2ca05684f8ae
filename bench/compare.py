#!/usr/bin/env python3
"""Runs the main loads beside the previous release, and names what has become slower.

usage: make bench-compare [VARIABLE=VALUE ...]

    BENCH_LOADS      names from LOADS below, separated by spaces (all)
    BENCH_ROUNDS     how often the two programs take turns (5; at least 3)
    BENCH_SECONDS    the length of one measurement (4)
    BENCH_PREVIOUS   the program to compare with (the last release, built once with -O2)

Each measurement has a new store to itself, so that neither program pays for the other's
background work. The exit status is 1 if a load is slower or could not be measured.
"""
import contextlib
import dataclasses
import math
import os
import statistics
import sys
from collections.abc import Iterator, Sequence
from typing import NamedTuple

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../tests"))

from peers import ServerOf, bench  # noqa: E402
from rig.cluster.cluster import ACCESS, SECRET, Cluster  # noqa: E402
from rig.releases.release import LAST  # noqa: E402
from rig.server import GODWIT  # noqa: E402

FLAGS = ["--segment-bytes", "0", "--gc-delay", "1s"]  # A user's segments; large PUTs fill no disk.
ROUNDS_MIN = 3  # Fewer say nothing about the noise.
STANDARD_ERRORS = 3  # With five rounds, chance exceeds this in one direction once in 50 times.
CHANGE_MIN = 0.05  # The layout of the code alone can cause a smaller change.


class Load(NamedTuple):
    servers: int
    operation: str
    size: str
    connections: int


LOADS = {
    "put-small": Load(1, "put", "4KiB", 64),
    "get-small": Load(1, "get", "4KiB", 64),
    "list": Load(1, "list", "4KiB", 4),
    "put-large": Load(1, "put", "64MiB", 4),
    "get-large": Load(1, "get", "64MiB", 4),
    "cluster-put-small": Load(3, "put", "4KiB", 64),
    "cluster-put-large": Load(3, "put", "64MiB", 4),
    "cluster-get-large": Load(3, "get", "64MiB", 4),
}


@dataclasses.dataclass(frozen=True)
class Change:
    """The present rate divided by the previous one, and the range that the noise allows."""
    ratio: float
    low: float
    high: float

    @classmethod
    def of(cls, previous: Sequence[float], present: Sequence[float]) -> Change:
        logs = [math.log(new / old) for old, new in zip(previous, present)]
        mean = statistics.mean(logs)
        noise = STANDARD_ERRORS * statistics.stdev(logs) / math.sqrt(len(logs))
        return cls(math.exp(mean), math.exp(mean - noise), math.exp(mean + noise))

    @property
    def verdict(self) -> str:
        if self.low <= 1 <= self.high or abs(self.ratio - 1) < CHANGE_MIN:
            return "within the noise"
        return "slower" if self.ratio < 1 else "faster"


@contextlib.contextmanager
def new_store(program: str, servers: int) -> Iterator[tuple[str, tuple[str, str]]]:
    """Yields the store's endpoint and keys."""
    if servers == 1:
        with contextlib.closing(ServerOf(program, flags=FLAGS)) as server:
            yield server.endpoint, server.credentials
        return
    with Cluster(servers, flags=FLAGS, start=False) as cluster:
        for member in cluster.members:
            member.program = program
        cluster.start()
        yield cluster.leader().endpoint, (ACCESS, SECRET)


def rate(program: str, load: Load, seconds: float) -> float:
    with new_store(program, load.servers) as (endpoint, keys):
        figures = bench(endpoint, keys, load.operation, "--size", load.size,
                        "--parallel", str(load.connections), "--duration", f"{seconds * 1000:.0f}ms")
    if figures["ops_per_s"] == 0:
        raise RuntimeError(f"{program} answered no request in time; raise BENCH_SECONDS")
    return figures["ops_per_s"]


def compare(previous: str, load: Load, rounds: int, seconds: float) -> Change:
    old: list[float] = []
    new: list[float] = []
    turns = [(previous, old), (GODWIT, new)]
    for _ in range(rounds):
        for program, rates in turns:
            rates.append(rate(program, load, seconds))
        turns.reverse()
        print(f"  previous {old[-1]:,.1f}/s, present {new[-1]:,.1f}/s", flush=True)
    return Change.of(old, new)


def number(name: str, default: float, least: float) -> float:
    with contextlib.suppress(ValueError):
        if least <= (value := float(os.environ.get(name) or default)) < math.inf:
            return value
    sys.exit(f"{name}: must be a number of at least {least}")


def main() -> int:
    names = os.environ.get("BENCH_LOADS", "").split() or list(LOADS)
    if unknown := [name for name in names if name not in LOADS]:
        sys.exit(f"BENCH_LOADS: there is no load {unknown[0]!r}; choose from: {' '.join(LOADS)}")
    rounds, seconds = int(number("BENCH_ROUNDS", 5, ROUNDS_MIN)), number("BENCH_SECONDS", 4, 0.01)
    previous = os.environ.get("BENCH_PREVIOUS")
    print(f"Comparing {GODWIT} with {previous or 'release ' + LAST.name}", flush=True)
    if not previous and (why := LAST.why_not()):
        sys.exit(f"bench-compare: {why}")
    previous = previous or LAST.program(optimization="-O2")

    changes: dict[str, Change] = {}
    for name in names:
        load = LOADS[name]
        print(f"{name}: objects of {load.size}, {load.connections} connections", flush=True)
        try:
            changes[name] = compare(previous, load, rounds, seconds)
        except Exception as error:  # The other loads still run.
            print(f"  failed: {error}", flush=True)

    print("\nThe present rate, divided by the previous one:")
    for name, c in changes.items():
        print(f"  {name:<18} {c.ratio:.2f} ({c.low:.2f} to {c.high:.2f})  {c.verdict}")
    slower = [name for name, change in changes.items() if change.verdict == "slower"]
    print(f"Slower beyond the noise: {' '.join(slower) or 'none'}")
    if failed := [name for name in names if name not in changes]:
        print(f"Not measured: {' '.join(failed)}")
    return 1 if slower or failed else 0


if __name__ == "__main__":
    sys.exit(main())
