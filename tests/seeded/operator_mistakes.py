#!/usr/bin/env python3
"""Runs many sequences of an operator's mistakes (tests/rig/storage/mistaken_operator.py).

usage: operator_mistakes.py [--losses] [--first SEED] [--sequences N] [--jobs N]

Each seed makes a store and runs ten sequences on it. Odd seeds have one server, and
even seeds three. With --losses, the sequences are those of promised_losses.py instead.
GODWIT names the program."""
import argparse
import concurrent.futures
import os
import sys
import traceback

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.dirname(HERE))

from rig.storage.mistaken_operator import World  # noqa: E402
from rig.storage.promised_losses import Estate  # noqa: E402

EACH = 10


def run(seed: int, losses: bool) -> int:
    """Returns how many sequences passed."""
    passed = 0
    try:
        with Estate(seed) if losses else World(1 if seed % 2 else 3, seed) as world:
            while passed < EACH:
                world.sequence()
                passed += 1
        print(f"seed {seed} passed", flush=True)
    except Exception:
        print(f"seed {seed} FAILED in sequence {passed + 1}:\n"
              f"{traceback.format_exc()}", flush=True)
    return passed


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--losses", action="store_true")
    parser.add_argument("--first", type=int, default=1)
    parser.add_argument("--sequences", type=int, default=1000)
    parser.add_argument("--jobs", type=int, default=4)
    o = parser.parse_args()
    seeds = range(o.first, o.first + -(-o.sequences // EACH))
    with concurrent.futures.ProcessPoolExecutor(o.jobs) as pool:
        results = list(pool.map(run, seeds, [o.losses] * len(seeds)))
    failed = sum(passed < EACH for passed in results)
    print(f"{sum(results)} passed, {failed} failed")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
