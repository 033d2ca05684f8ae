"""What the hardening of the build costs small requests.

The same source is built twice, with and without the hardening. Three servers are loaded at the
same time: one that is hardened, and two that are not. The figure is the hardened one's processor
time for a request, divided by the mean of the other two. Those two, compared with each other, show
the noise. Each round starts new servers, because a process keeps its luck with addresses and cores.
"""
from __future__ import annotations

import os
import statistics
import subprocess
from typing import Any

from of_checksums import compare
from rig import ROOT
from rig.server import GODWIT

LOADS = (("put", "4KiB"), ("put", "64KiB"), ("get", "4KiB"))


def unhardened() -> str:
    subprocess.run(["make", "-s", f"-j{os.cpu_count()}", "B=build-unhardened", "HARDEN=",
                    "HARDEN_LINK=", "build-unhardened/godwit"], cwd=ROOT, check=True,
                   stdout=subprocess.DEVNULL)
    return str(ROOT / "build-unhardened/godwit")


def measure(result: Any, rounds: int, flags: list[str]) -> None:
    soft = unhardened()
    for what, size in LOADS:
        name = f"{what.upper()} {size}"
        got = [compare([soft, GODWIT, soft], flags, what, size, result.seconds, 1)[0]
               for _ in range(rounds)]
        ratios = [2 * hard.all / (one.all + other.all) for one, hard, other in got]
        result.figure(f"{name}: processor time, of that without hardening",
                      statistics.median(ratios), 1.03, at_least=False)
        result.measured(f"{name}: without hardening", [one.all for one, _, _ in got], "µs")
        result.measured(f"{name}: hardened, of that", ratios, "")
        result.measured(f"{name}: without hardening, of itself",
                        [other.all / one.all for one, _, other in got], "")
    result.text.append(__doc__.split("\n\n")[1])
    result.write()
