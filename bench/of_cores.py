"""How many cores a server can use: 1, 2 and 4 processes load it, and each
thread's share of its processor time says which one is full first."""
import statistics
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from typing import Any, NamedTuple

from peers import bench
from threads import Kinds, Watch, busiest, cores, total

LOADS = (1, 2, 4)
PARTITIONS = (1, 2, 4, 8)
WANTED_CORES = 16
CONNECTIONS = 32  # of each process
CASES = {f"{what} {size}": (what.lower(), "--size", size.replace(" ", ""),
                            "--objects", objects)
         for size, objects in (("4 KiB", "1000"), ("64 KiB", "1000"),
                               ("1 MiB", "128"))
         for what in ("PUT", "GET")}
SHOWN = 0.01  # of the time: threads with less are left out
MANY = 64  # cores that no single thread stands in the way of


class Run(NamedTuple):
    ops_per_s: float
    us: float  # of the server's processor time for each operation
    kinds: Kinds
    written: float  # bytes for each operation


def written_bytes(pid: int) -> int:
    with open(f"/proc/{pid}/io", encoding="ascii") as file:
        return int(dict(line.split(": ") for line in file)["write_bytes"])


def run(server: Any, case: str, load: int, seconds: float) -> Run:
    what, *flags = CASES[case]
    if what == "put":
        flags = flags[:2]  # new keys
    else:
        flags.append("--reuse")
    watch, before = Watch([server.pid]), written_bytes(server.pid)
    with ThreadPoolExecutor(load) as pool:
        done = list(pool.map(lambda _: bench(
            server.endpoint, server.credentials, what, *flags, "--concurrency",
            str(CONNECTIONS), "--duration", f"{seconds * 1000:.0f}ms"),
            range(load)))
    kinds, ops = watch.used(), sum(d["ops"] for d in done)
    return Run(sum(d["ops_per_s"] for d in done), total(kinds) * 1e6 / ops,
               kinds, (written_bytes(server.pid) - before) / ops)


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


def by_partitions(runs: dict[int, list[Run]]) -> list[str]:
    """Lines of a table, and a sentence on the partitions that suffice."""
    def middle(count: int, figure: Callable[[Run], float]) -> float:
        return statistics.median(figure(r) for r in runs[count])

    busy = {count: middle(count, lambda r: cores(r.kinds)) for count in runs}
    enough = [count for count in runs if busy[count] >= WANTED_CORES]
    return [
        f"PUT 4 KiB with {LOADS[-1]} processes of load, by --partitions. Each "
        "partition has its own log and apply thread, but smaller batches, so a "
        "PUT costs more. The last column is computed: it is the rate at which "
        "the busiest thread would be full.", "",
        "| partitions | µs for each PUT | bytes written for each PUT "
        "| cores that can be busy | busiest thread | PUTs a second at most |", "|---" * 6 + "|",
        *[f"| {count} | {middle(count, lambda r: r.us):,.0f} "
          f"| {middle(count, lambda r: r.written):,.0f} | {busy[count]:.1f} "
          f"| {statistics.mode(busiest(r.kinds)[1] for r in runs[count])} "
          f"| {middle(count, lambda r: cores(r.kinds) * 1e6 / r.us):,.0f} |"
          for count in runs], "",
        f"**{WANTED_CORES} cores can be busy with --partitions {enough[0]}.**"
        if enough else f"**{WANTED_CORES} cores cannot be busy with up to "
        f"{max(runs)} partitions.**"]


def measure(result: Any, servers: dict[int, Any], rounds: int,
            seconds: float) -> None:
    """@servers has one server for each number of PARTITIONS."""
    server = servers[1]
    parted: dict[int, list[Run]] = {count: [] for count in servers}
    got: dict[tuple[str, int], list[Run]] = {}
    for case, (what, *flags) in CASES.items():
        if what == "get":
            bench(server.endpoint, server.credentials, what, *flags,
                  "--duration", "10ms")
    for turn in range(rounds):
        for case in CASES:
            for load in LOADS:
                got.setdefault((case, load), []).append(
                    run(server, case, load, seconds))
        for count, each in servers.items():
            parted[count].append(run(each, "PUT 4 KiB", LOADS[-1], seconds))
        print(f"  round {turn + 1} of {rounds} is done", flush=True)

    def table(title: str, figure: str) -> list[str]:
        return [f"| {title} | " + " | ".join(
            f"{n} process{'es' * (n > 1)} of load" for n in LOADS) + " |",
            "|---" * (len(LOADS) + 1) + "|",
            *[f"| {case} | " + " | ".join(
                format(statistics.median(getattr(r, figure)
                                         for r in got[case, load]), ",.0f")
                for load in LOADS) + " |" for case in CASES], ""]

    result.text += [
        f"Each process of load has {CONNECTIONS} connections, and shares this "
        "machine's cores with the server.", "",
        *table("operations a second", "ops_per_s"),
        *table("server's processor time for each, in µs", "us"),
        f"Shares of the server's processor time with {LOADS[-1]} processes of "
        "load. There is an http thread for each core. Of the others, the one "
        "with the largest share is full first, and so limits how many cores can "
        "be busy:", "",
        *shares({case: [r.kinds for r in got[case, LOADS[-1]]]
                 for case in CASES}),
        *by_partitions(parted)]
    result.write()
