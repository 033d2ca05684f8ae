"""What the checksums of the catalogue's pages cost small requests, against release
0.2.0, which has none. An object of at most 4 KiB is stored in the catalogue alone.

The servers are loaded at the same time, and their processor time for a request is
compared. A second server of the release shows how much noise is left. That noise can
exceed the effect, so `perf` also samples the present server alone, and counts the
samples whose stack has a function that exists only for the checksums. The release
also has no witness, whose threads note the catalogue's progress on the drives. So the
comparison is given with and without those threads. The requests are those of a user
with a policy, so the comparison covers the access decision and the secret keys too.
The release also writes no mirror of the catalogue; [mirror](cluster.md#mirror) has what that costs a PUT.
"""
from __future__ import annotations

import re
import signal
import statistics
import subprocess
import tempfile
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing
from typing import Any, NamedTuple

from peers import bench
from rig.server import GODWIT, Server
from threads import Watch, total

OBJECTS = 20000  # far more than the readers' caches hold
LOADS = (("put", "1KiB"), ("put", "4KiB"), ("get", "1KiB"), ("get", "4KiB"))
WITNESS = ("witness", "drive-writer")
ADDED = re.compile(r"page_sum_|meta_wal_(page_of|verify|plan)|wal_copied_")
USER = ("GWBENCHUSER", "secret-of-the-bench-user")


class Program(Server):
    def __init__(self, program: str, flags: list[str]) -> None:
        self.program = program
        super().__init__(flags=flags)
        self.cli("user", "add", "bench", "--policy", "readwrite",
                 "--access-key", USER[0], "--secret-key", USER[1])

    def command(self, *more: str) -> list[str]:
        return [self.program, *super().command(*more)[1:]]


class Cost(NamedTuple):
    """Microseconds of a server's processor time for each request."""
    all: float
    own: float  # without WITNESS


def cost(server: Server, what: str, size: str, *more: str) -> Cost:
    watch = Watch([server.pid])
    done = bench(server.endpoint, USER, what, "--size", size,
                 "--bucket", f"{what}-{size.lower()}", *more)
    used = watch.used()
    own = {name: times for name, times in used.items() if name not in WITNESS}
    return Cost(total(used) * 1e6 / done["ops"], total(own) * 1e6 / done["ops"])


def warm_up(server: Server, what: str, size: str, seconds: float) -> list[str]:
    """Returns the options of the load that is to be measured."""
    more = ["--objects", str(OBJECTS)] if what == "get" else []
    cost(server, what, size, *more, "--duration", "1s")
    return [*more, *(["--reuse"] if more else []),
            "--duration", f"{seconds * 1000:.0f}ms"]


def compare(programs: list[str], flags: list[str], what: str, size: str,
            seconds: float, rounds: int) -> list[list[Cost]]:
    with ExitStack() as stack, ThreadPoolExecutor() as pool:
        servers = [stack.enter_context(closing(Program(p, flags)))
                   for p in programs]
        more, *_ = pool.map(lambda s: warm_up(s, what, size, seconds), servers)
        return [list(pool.map(lambda s: cost(s, what, size, *more), servers))
                for _ in range(rounds)]


def share(flags: list[str], what: str, size: str, seconds: float) -> float:
    """The percentage of the server's processor time that is for checksums."""
    with closing(Program(GODWIT, flags)) as server, \
            tempfile.TemporaryDirectory() as folder:
        more = warm_up(server, what, size, seconds)
        with subprocess.Popen(["perf", "record", "-qg", "-e", "cpu-clock", "-p",
                               str(server.pid), "-o", "perf.data"],
                              cwd=folder) as perf:
            cost(server, what, size, *more)
            perf.send_signal(signal.SIGINT)
        stacks = subprocess.run(
            ["perf", "script", "-i", "perf.data", "-F", "ip,sym"], cwd=folder,
            check=True, capture_output=True, text=True).stdout.split("\n\n")
    return 100 * sum(bool(ADDED.search(s)) for s in stacks) / len(stacks)


def measure(result: Any, release: str, rounds: int, flags: list[str]) -> None:
    for what, size in LOADS:
        name = f"{what.upper()} {size}"
        got = compare([release, GODWIT, release], flags, what, size,
                      result.seconds, rounds)
        ratios = [2 * new.own / (old.own + again.own) for old, new, again in got]
        result.figure(f"{name}: processor time, of that of release 0.2.0",
                      statistics.median(2 * new.all / (old.all + again.all)
                                        for old, new, again in got),
                      1.03, at_least=False)
        result.figure(f"{name}: the same without the witness",
                      statistics.median(ratios), 1.03, at_least=False)
        result.figure(f"{name}: share of the checksums in the profile",
                      share(flags, what, size, 4 * result.seconds), 3,
                      at_least=False, unit="%")
        result.measured(f"{name}: release 0.2.0", [g[0].all for g in got], "µs")
        result.measured(f"{name}: present without the witness, of the release", ratios, "")
        result.measured(f"{name}: the release, of itself",
                        [again.all / old.all for old, _, again in got], "")
    result.text.append(__doc__.split("\n\n")[1])
    result.write()
