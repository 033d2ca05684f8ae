#!/usr/bin/env python3
"""`godwit status` is well only if every acknowledged object has all its shards.

    tests/seeded/status_histories.py [--seed N] [--histories 10] [--faults 12] [--servers 1 3]

Each history applies random faults of tests/rig/storage/shard_faults.py to a new store. As
root, the faults include full disks and cut links.
"""
import argparse
import os
import pathlib
import random
import sys
import time

ROOT = pathlib.Path(__file__).resolve().parents[2]
os.environ.setdefault("GODWIT", str(ROOT / "build/godwit"))
sys.path.insert(0, str(ROOT / "tests"))
from rig.storage.shard_faults import History, Store  # noqa: E402


def run(seed: int, servers: int, faults: int) -> None:
    began = time.monotonic()
    with Store(servers, ["--repair-rate", "3"]) as store:
        history = History(store, seed)
        try:
            history.run(random.Random(seed).choices(sorted(history.faults()), k=faults))
        except BaseException:
            for machine in store.machines:
                print(machine.server.log(), file=sys.stderr)
            raise
    print(f"seed {seed}, {servers} servers: {len(history.acknowledged)} objects, "
          f"{faults} faults, {time.monotonic() - began:.0f} s", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--seed", type=int, default=random.randrange(10**6))
    parser.add_argument("--histories", type=int, default=10)
    parser.add_argument("--faults", type=int, default=12)
    parser.add_argument("--servers", type=int, nargs="+", choices=(1, 3), default=[1, 3])
    options = parser.parse_args()
    for seed in range(options.seed, options.seed + options.histories):
        for servers in options.servers:
            run(seed, servers, options.faults)


if __name__ == "__main__":
    main()
