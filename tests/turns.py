#!/usr/bin/env python3
"""Run the tests that have changed, and then others in turn until a deadline.

usage: turns.py --deadline SECONDS-SINCE-1970 [--changed-seconds N] [OPTION-OF-RUN.PY...] TEST... [--if-changed TEST...]

A test has changed if its own file has, since the commit that tests/recent.sh prints. Those come
first, and get --changed-seconds even after the deadline. The order of the others follows from the commit, so a run can be repeated, and the
next commit has other tests at the front. The output names the tests that were left out.
"""
import hashlib
import os
import subprocess
import sys
import textwrap
import time

sys.dont_write_bytecode = True
import changed  # noqa: E402
import run  # noqa: E402
from run import Cost  # noqa: E402

# A program without a line in costs.txt is quick, or new.
UNKNOWN = Cost(seconds=20, processor=5)


def in_turn(costs: dict[str, Cost], commit: str, processors: int) -> list[str]:
    """The commit shuffles the tests, which gives each a time at which it should end. They start so as
    to end then. If they started in the shuffled order, a deadline would mostly cut off the long ones."""
    start: dict[str, float] = {}
    end = 0.0
    for test in sorted(costs, key=lambda test: hashlib.sha256(f"{commit} {run.short_name(test)}".encode()).digest()):
        end += costs[test].processor / processors
        start[test] = end - costs[test].seconds
    return sorted(start, key=start.__getitem__)


def has_changed(test: str, files: list[str]) -> bool:
    """A unit test is a program in the build's folder, and its file is its source."""
    return any(f"/{test}".endswith(f"/{file.removesuffix('.c')}") for file in files if file.startswith("tests/"))


def main() -> int:
    parser = run.common_options(__doc__)
    parser.add_argument("--deadline", type=float, required=True)
    parser.add_argument("--changed-seconds", type=float, default=300, help="enough for the longest test")
    parser.add_argument("--if-changed", nargs="*", default=[], help="these take no turns")
    options = parser.parse_args()
    known = run.read_costs() | {run.short_name(test): Cost(options.sim_seconds, options.sim_seconds)
                                for test in options.tests if os.path.basename(test) == "sim"}
    costs = {test: known.get(run.short_name(test), UNKNOWN) for test in options.tests + options.if_changed}
    files = changed.files_since(subprocess.check_output([f"{run.HERE}/recent.sh"], text=True).strip())
    commit, processors = changed.git("rev-parse", "HEAD")[0], os.cpu_count() or 1
    due = in_turn({test: costs[test] for test in costs if has_changed(test, files)}, commit, processors)
    others = in_turn({test: costs[test] for test in options.tests if test not in due}, commit, processors)
    deadline_of_due = max(options.deadline, time.time() + options.changed_seconds)
    left_out: list[str] = []

    def may_start(test: str) -> bool:
        if time.time() + costs[test].seconds <= (deadline_of_due if test in due else options.deadline):
            return True
        left_out.append(test)
        return False

    started = time.monotonic()
    results = run.run_queue(due + others, options, [], may_start)
    ran_due, ran_others = (sum(test not in left_out for test in tests) for tests in (due, others))
    print(f"\nChanged, and run: {ran_due} of {len(due)}. Others that had their turn: {ran_others} of {len(others)}.")
    if left_out:
        names = " ".join(sorted(map(run.short_name, left_out)))
        print(textwrap.fill(f"Left out: {names}", 160, break_on_hyphens=False))
    return 0 if run.summary(results, time.monotonic() - started) else 1


if __name__ == "__main__":
    sys.exit(main())
