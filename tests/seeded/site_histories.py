#!/usr/bin/env python3
"""Sites end equal whatever happens to them (tests/rig/remotes/site_history.py).

    tests/seeded/site_histories.py [--seed N] [--rounds 3] [--steps 150] [--kind group|pair]
"""
import argparse
import os
import pathlib
import random
import sys
import tempfile

ROOT = pathlib.Path(__file__).resolve().parents[2]
os.environ.setdefault("GODWIT", str(ROOT / "build/godwit"))
sys.path.insert(0, str(ROOT / "tests"))
from rig.remotes.site_addresses import addresses_of  # noqa: E402
from rig.remotes.site_copies import run_copy  # noqa: E402
from rig.remotes.site_history import BUCKET, GroupHistory, PairHistory, history_of  # noqa: E402

KINDS = {"group": GroupHistory, "pair": PairHistory}


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seed", type=int, default=random.randrange(1 << 30))
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--steps", type=int, default=150)
    parser.add_argument("--kind", choices=KINDS, help="by default, both")
    options = parser.parse_args()
    print("seed", options.seed)
    for kind in [options.kind] if options.kind else KINDS:
        with tempfile.TemporaryDirectory() as folder, \
                history_of(KINDS[kind], options.seed, folder) as history, \
                addresses_of(history) as addresses:
            for n in range(options.rounds):
                for _ in range(options.steps):
                    history.step()
                for _ in range(3):
                    addresses.mislead(options.steps // 10)
                run_copy(history, BUCKET["Bucket"], options.steps // 5 + 1)
                print(f"{kind}, round {n + 1}: all sites have the same {history.check()} versions",
                      flush=True)
            print(f"{kind}, after a restore: the same {history.restore(options.steps // 5)} versions",
                  flush=True)


if __name__ == "__main__":
    main()
