#!/usr/bin/env python3
"""Compares a server's access decisions with the model (tests/rig/access/access_world.py).

Each seed makes a store and a world in it. GODWIT names the program."""
import argparse
import collections
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))

from rig.access.access_world import World  # noqa: E402


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--first", type=int, default=1, help="the first seed")
    parser.add_argument("--seeds", type=int, default=100)
    parser.add_argument("--steps", type=int, default=2000, help="for each seed")
    o = parser.parse_args()
    rules: collections.Counter = collections.Counter()
    differences = 0
    for seed in range(o.first, o.first + o.seeds):
        with World(seed, "--minio-admin") as world:
            for _ in range(o.steps):
                world.step()
        rules += world.rules
        differences += len(world.differences)
        if world.differences:
            print(world.report(), flush=True)
    for (allowed, rule), count in sorted(rules.items()):
        print(f"{count:8} {'allowed' if allowed else 'refused'} {rule}")
    print(f"{sum(rules.values())} decisions, {differences} differences")
    return 1 if differences else 0


if __name__ == "__main__":
    sys.exit(main())
