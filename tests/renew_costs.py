#!/usr/bin/env python3
"""Renews tests/costs.txt from the output of tests/run.py.

usage: tests/renew_costs.py LOG...

A program that passed in a LOG gets its last times there. The others keep their times, and a new
file of Python tests gets the median of those files. Programs that no longer exist are removed.
"""
import os
import pathlib
import re
import statistics
import sys

sys.dont_write_bytecode = True
import changed  # noqa: E402
import run  # noqa: E402
from run import Cost  # noqa: E402

PASSED = re.compile(r" 0 failed +(\d+) s +(\d+) s CPU  (\S+)$", re.M)
HEAD = "# The seconds that each test program takes, and its seconds of a processor: tests/renew_costs.py.\n"


def renewed(costs: dict[str, Cost], log: str, names: list[str]) -> dict[str, Cost]:
    costs = costs | {name: Cost(float(seconds), float(processor)) for seconds, processor, name in PASSED.findall(log)}
    moved = {os.path.basename(name): cost for name, cost in costs.items() if name not in names}
    median = Cost(*map(statistics.median, zip(*(cost for name, cost in costs.items() if name.endswith(".py")))))
    found = {name: costs.get(name, moved.get(os.path.basename(name), median if name.endswith(".py") else Cost(0, 0)))
             for name in names}
    return {name: cost for name, cost in found.items() if cost.seconds or name.endswith(".py")}


def main() -> None:
    if len(sys.argv) < 2 or not all(map(os.path.isfile, sys.argv[1:])):
        sys.exit(__doc__)
    log = "\n".join(pathlib.Path(path).read_text(errors="replace") for path in sys.argv[1:])
    os.chdir(os.path.dirname(run.HERE))
    costs = renewed(run.read_costs(), log, [run.short_name(test) for test in changed.listed("list-tests")])
    rows = [f"{cost.seconds:.0f} {cost.processor:.0f} {name}\n"
            for name, cost in sorted(costs.items(), key=lambda item: (-item[1].seconds, item[0]))]
    pathlib.Path(run.COSTS).write_text(HEAD + "".join(rows))


if __name__ == "__main__":
    main()
