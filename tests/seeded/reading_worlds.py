#!/usr/bin/env python3
"""Compares exports with acknowledged readings, for many seeds (tests/rig/edge/reading_world.py).

usage: reading_worlds.py [--first SEED] [--seeds N] [--rounds N]

GODWIT names the program. It needs `make deps-readers`."""
import argparse
import os
import pathlib
import sys
import tempfile

TESTS = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
sys.path.insert(0, TESTS)
os.environ.setdefault("GODWIT", os.path.join(os.path.dirname(TESTS), "build", "godwit"))

from rig.edge import reading_world  # noqa: E402


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--first", type=int, default=2)
    parser.add_argument("--seeds", type=int, default=20)
    parser.add_argument("--rounds", type=int, default=3)
    options = parser.parse_args()
    for seed in range(options.first, options.first + options.seeds):
        print(f"seed {seed}: ", end="", flush=True)
        with tempfile.TemporaryDirectory() as folder:
            print(reading_world.run(pathlib.Path(folder), seed, options.rounds), "readings")


if __name__ == "__main__":
    main()
