"""How many cores a server can use: 1, 2 and 4 processes load it, and each
thread's share of its processor time says which one is full first."""
from __future__ import annotations

import statistics
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from peers import bench
from threads import Kinds, Watch, cores, total

LOADS = (1, 2, 4)
PARTITIONS = 4
CONNECTIONS = 32  # of each process
CASES = {f"{what} {size}": (what.lower(), "--size", size.replace(" ", ""),
                            "--objects", objects)
         for size, objects in (("4 KiB", "1000"), ("64 KiB", "1000"),
                               ("1 MiB", "128"))
         for what in ("PUT", "GET")}
SHOWN = 0.01  # of the time: threads with less are left out
MANY = 64  # cores that no single thread stands in the way of


def run(server: Any, case: str, load: int, seconds: float
        ) -> tuple[float, float, Kinds]:
    """Operations a second, microseconds of the server for each, its
    threads."""
    what, *flags = CASES[case]
    if what == "put":
        flags = flags[:2]  # new keys
    else:
        flags.append("--reuse")
    watch = Watch([server.pid])
    with ThreadPoolExecutor(load) as pool:
        done = list(pool.map(lambda _: bench(
            server.endpoint, server.credentials, what, *flags, "--concurrency",
            str(CONNECTIONS), "--duration", f"{seconds * 1000:.0f}ms"),
            range(load)))
    kinds = watch.used()
    return (sum(d["ops_per_s"] for d in done),
            total(kinds) * 1e6 / sum(d["ops"] for d in done), kinds)


def shares(kinds_of: dict[str, list[Kinds]]) -> list[str]:
    """Lines of a table: each kind of thread, and its share in each case."""
    def share(kinds: Kinds, name: str) -> float:
        return sum(kinds.get(name, [0.0])) / total(kinds)

    middle = {(name, case): statistics.median(share(k, name) for k in rounds)
              for case, rounds in kinds_of.items()
              for name in {n for k in rounds for n in k}}
    names = sorted({name for (name, _), value in middle.items()
                    if value >= SHOWN},
                   key=lambda n: -max(middle.get((n, c), 0) for c in kinds_of))
    lines = ["| thread | " + " | ".join(kinds_of) + " |",
             "|---" * (len(kinds_of) + 1) + "|"]
    lines += [f"| {name} | " + " | ".join(
        f"{middle.get((name, case), 0):.0%}" for case in kinds_of) + " |"
        for name in names]
    limits = [statistics.median(cores(k) for k in rounds)
              for rounds in kinds_of.values()]
    return [*lines, "| **cores that can be busy** | " + " | ".join(
        f"**{limit:.1f}**" if limit < MANY else f"**over {MANY}**"
        for limit in limits) + " |", ""]


def measure(result: Any, server: Any, parted: Any, rounds: int,
            seconds: float) -> None:
    """@parted is a server whose catalogue has PARTITIONS partitions."""
    of_parted: list[Kinds] = []
    got: dict[tuple[str, int], list[tuple[float, float, Kinds]]] = {}
    for case, (what, *flags) in CASES.items():
        if what == "get":
            bench(server.endpoint, server.credentials, what, *flags,
                  "--duration", "10ms")
    for turn in range(rounds):
        for case in CASES:
            for load in LOADS:
                got.setdefault((case, load), []).append(
                    run(server, case, load, seconds))
        of_parted.append(run(parted, "PUT 4 KiB", LOADS[-1], seconds)[2])
        print(f"  round {turn + 1} of {rounds} is done", flush=True)

    def table(title: str, index: int) -> list[str]:
        return [f"| {title} | " + " | ".join(
            f"{n} process{'es' * (n > 1)} of load" for n in LOADS) + " |",
            "|---" * (len(LOADS) + 1) + "|",
            *[f"| {case} | " + " | ".join(
                f"{statistics.median(r[index] for r in got[case, load]):,.0f}"
                for load in LOADS) + " |" for case in CASES], ""]

    result.text += [
        f"Each process of load has {CONNECTIONS} connections, and shares this "
        "machine's cores with the server.", "",
        *table("operations a second", 0),
        *table("server's processor time for each, in µs", 1),
        f"Shares of the server's processor time with {LOADS[-1]} processes of "
        "load. There is an http thread for each core. Of the others, the one "
        "with the largest share is full first, and so limits how many cores can "
        "be busy:", "",
        *shares({**{case: [r[2] for r in got[case, LOADS[-1]]]
                    for case in CASES},
                 f"PUT 4 KiB, --partitions {PARTITIONS}": of_parted})]
    result.write()
