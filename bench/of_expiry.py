#!/usr/bin/env python3
"""What expiring many objects costs the others: PUTs of 4 KiB over 32 connections
into one bucket, while a rule empties another and while none does, taking turns.
usage: GODWIT=build/godwit bench/of_expiry.py [ROUNDS [OBJECTS [WINDOWS]]]

OBJECTS (30000) are put and due at first, and again when a tenth is left of them:
each round expires some. A rate is the median of WINDOWS (1) of 2 s. Then, how long
`godwit erase` of a prefix takes to return and to be done, beside a command that is
one small commit. Writes markdown.
"""
import json
import os
import statistics
import subprocess
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(__file__), "../tests"))
from rig import server as server_module  # noqa: E402

SECONDS = 2


def load(server, what, bucket, *more):
    done = subprocess.run(
        [server_module.GODWIT, "bench", what, "--bucket", bucket, "--json",
         "--endpoint", server.endpoint, *more], check=True, capture_output=True,
        env=server_module.environment(
            AWS_SHARED_CREDENTIALS_FILE=server.credentials_path))
    return json.loads(done.stdout)


def fill(server, bucket, count):
    load(server, "get", bucket, "--objects", str(count), "--size", "100",
         "--duration", "10ms")


def puts(server, windows):
    return statistics.median(
        load(server, "put", "others", "--duration", f"{SECONDS}s")["ops_per_s"]
        for _ in range(windows))


def expired(server):
    return server.metrics().get("godwit_lifecycle_due_total", 0)


def timed(server, *words):
    start = time.perf_counter()
    server.cli(*words)
    return (time.perf_counter() - start) * 1000


def erasures(server):
    print("\n| versions | a commit, ms | erase returns, ms | all unreadable, ms |"
          "\n|---|---|---|---|")
    for number, count in enumerate((100, 10000, 30000), 1):
        fill(server, f"gone{count}", count)
        commit = statistics.median(
            timed(server, "kms", "rotate", "s3") for _ in range(5))
        start = time.perf_counter()
        back = timed(server, "erase", f"s3://gone{count}/", "--recursive")
        while json.loads(server.cli("erase", "show", str(number), "--json").stdout
                         )["erasures"][0]["state"] != "done":
            time.sleep(0.01)
        done = (time.perf_counter() - start) * 1000
        print(f"| {count} | {commit:.0f} | {back:.0f} | {done:.0f} |")


def main():
    rounds = int(sys.argv[1]) if len(sys.argv) > 1 else 3
    count = int(sys.argv[2]) if len(sys.argv) > 2 else 30000
    windows = int(sys.argv[3]) if len(sys.argv) > 3 else 1
    server = server_module.Server(flags=["--lifecycle-interval", "100ms",
                                         "--segment-bytes", "64MiB"])
    rates, gone = [], []
    try:
        client = server.client()
        left = 0
        for i in range(rounds):
            if left <= count / 10:
                due = f"due{i}"
                fill(server, due, count)
                left = count
            alone = puts(server, windows)
            before = expired(server)
            client.put_bucket_lifecycle_configuration(
                Bucket=due, LifecycleConfiguration={"Rules": [{
                    "ID": "all", "Status": "Enabled", "Filter": {"Prefix": ""},
                    "Expiration": {"Date": "2020-01-01T00:00:00Z"}}]})
            while expired(server) == before:
                time.sleep(0.01)
            start = time.monotonic()
            beside = puts(server, windows)
            rates.append((alone, beside))
            gone.append((expired(server) - before) /
                        (time.monotonic() - start))
            client.delete_bucket_lifecycle(Bucket=due)
            left -= expired(server) - before
            server.restart()  # the walk is given up
        print("| round | PUTs a second alone | while objects expire | ratio |"
              " expired a second |\n|---|---|---|---|---|")
        for i, (alone, beside) in enumerate(rates):
            print(f"| {i + 1} | {alone:.0f} | {beside:.0f} |"
                  f" {beside / alone:.2f} | {gone[i]:.0f} |")
        print("\nmedian ratio "
              f"{statistics.median(b / a for a, b in rates):.2f}")
        erasures(server)
    finally:
        server.close()


main()
