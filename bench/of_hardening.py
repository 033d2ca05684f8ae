"""What the hardening of the build costs small requests.

The same source is built twice, with and without the hardening. Three servers are loaded at the
same time: one that is hardened, and two that are not. The figure is the hardened one's processor
time for a request, divided by the mean of the other two. Those two, compared with each other, show
the noise. Each round starts new servers, because a process keeps its luck with addresses and cores.
"""
import os
import statistics
import subprocess
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing
from typing import Any

from peers import ServerOf, bench, duration
from rig import ROOT
from rig.server import GODWIT, Server
from threads import Watch, total

LOADS = (("put", "4KiB"), ("put", "64KiB"), ("get", "4KiB"))
OBJECTS = 20000  # far more than the readers' caches hold
USER = ("GWBENCHUSER", "secret-of-the-bench-user")


def cost(server: Server, what: str, size: str, *more: str) -> float:
    """Microseconds of a server's processor time for each request."""
    watch = Watch([server.pid])
    done = bench(server.endpoint, USER, what, "--size", size, "--bucket", f"{what}-{size.lower()}", *more)
    return total(watch.used()) * 1e6 / done["ops"]


def compare(programs: list[str], flags: list[str], what: str, size: str, seconds: float) -> list[float]:
    """The cost of each program, while all are loaded at once by a user with a policy."""
    objects = ["--objects", str(OBJECTS)] if what == "get" else []
    reuse = ["--reuse"] if what == "get" else []
    with ExitStack() as stack, ThreadPoolExecutor() as pool:
        servers = [stack.enter_context(closing(ServerOf(program, flags=flags))) for program in programs]
        for server in servers:
            server.cli("user", "add", "bench", "--policy", "readwrite", "--access-key", USER[0], "--secret-key", USER[1])
        list(pool.map(lambda s: cost(s, what, size, *objects, *duration(1)), servers))  # to warm up
        return list(pool.map(lambda s: cost(s, what, size, *objects, *reuse, *duration(seconds)), servers))


def unhardened() -> str:
    subprocess.run(["make", "-s", f"-j{os.cpu_count()}", "B=build-unhardened", "HARDEN=",
                    "HARDEN_LINK=", "build-unhardened/godwit"], cwd=ROOT, check=True,
                   stdout=subprocess.DEVNULL)
    return str(ROOT / "build-unhardened/godwit")


def measure(result: Any, rounds: int, flags: list[str]) -> None:
    soft = unhardened()
    for what, size in LOADS:
        name = f"{what.upper()} {size}"
        got = [compare([soft, GODWIT, soft], flags, what, size, result.seconds)
               for _ in range(rounds)]
        ratios = [2 * hard / (one + other) for one, hard, other in got]
        result.figure(f"{name}: processor time, of that without hardening",
                      statistics.median(ratios), 1.03, at_least=False)
        result.measured(f"{name}: without hardening", [one for one, _, _ in got], "µs")
        result.measured(f"{name}: hardened, of that", ratios, "")
        result.measured(f"{name}: without hardening, of itself",
                        [other / one for one, _, other in got], "")
    result.text.append(__doc__.split("\n\n")[1])
    result.write()
