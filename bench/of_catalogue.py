#!/usr/bin/env python3
"""What a large catalogue costs: how long a stop takes with many small objects, and
how a database shrinks after most of them were deleted.
usage: GODWIT=build/godwit bench/of_catalogue.py [OBJECTS [ROUNDS]]

OBJECTS (500000) of 100 bytes are put. Each of ROUNDS (5) stops the server 0.1 s after it
is ready, when all its walks are at their beginning, and once more 5 s later. Then all
objects of 4 KiB in another bucket, a tenth as many, are deleted, and the database shrinks
while one client puts objects of 100 bytes one after the other. Writes markdown.
"""
import json
import os
import re
import statistics
import sys
import threading
import time

sys.path.insert(0, os.path.join(os.path.dirname(__file__), "../tests"))
from rig import server as server_module  # noqa: E402


def put_many(server, bucket, count, size):
    server.cli("bench", "get", "--bucket", bucket, "--objects", str(count),
               "--size", str(size), "--duration", "10ms", "--concurrency", "128",
               timeout=3600)


def stop_after(server, seconds):
    time.sleep(seconds)
    start = time.perf_counter()
    assert server.stop(600) == 0
    took = time.perf_counter() - start
    server.start()
    return took


def stops(server, rounds):
    print("| stopped after its start by | median, s | rounds |\n|---|---|---|")
    for seconds in (0.1, 5):
        took = [stop_after(server, seconds) for _ in range(rounds)]
        print(f"| {seconds} s | {statistics.median(took):.2f} | "
              f"{', '.join(f'{t:.2f}' for t in took)} |")


def catalogue(server):
    return json.loads(server.cli("status", "--json").stdout)["catalogue"]


def shrinking(server, count):
    put_many(server, "large", count, 4096)
    client = server.client()
    times, done = [], threading.Event()

    def put_on():
        i = 0
        while not done.is_set():
            start = time.perf_counter()
            client.put_object(Bucket="few", Key=f"k{i}", Body=b"x" * 100)
            times.append((time.perf_counter(), time.perf_counter() - start))
            i += 1

    client.create_bucket(Bucket="few")
    server.cli("rm", "s3://large", "--recursive")
    before = catalogue(server)
    writer = threading.Thread(target=put_on)
    writer.start()
    while catalogue(server)["database_bytes"] > before["database_bytes"] / 2:
        time.sleep(0.05)
    end = time.perf_counter()
    time.sleep(10)
    done.set()
    writer.join()
    after = catalogue(server)
    during = [t * 1000 for at, t in times if at <= end + 0.1]
    later = [t * 1000 for at, t in times if at > end + 0.1]
    print("\n| | before | after |\n|---|---|---|")
    for name, what in (("database with its WAL", "database_bytes"),
                       ("free in it", "database_free_bytes")):
        print(f"| {name}, MB | {before[what] / 1e6:.0f} |"
              f" {after[what] / 1e6:.0f} |")
    held = re.search("shrunk.*took (\\d+) ms, and blocked writes for (\\d+)",
                     server.log(1000).replace('"', " "))
    print(f"\nIt took {held[1]} ms, of which writes waited {held[2]}.")
    print("\n| PUTs, ms | median | slowest |\n|---|---|---|")
    for name, some in (("until it has shrunk", during),
                       ("in the 10 s after", later)):
        print(f"| {name} | {statistics.median(some):.1f} | {max(some):.0f} |")


def main():
    count = int(sys.argv[1]) if len(sys.argv) > 1 else 500000
    rounds = int(sys.argv[2]) if len(sys.argv) > 2 else 5
    server = server_module.Server()
    try:
        put_many(server, "small", count, 100)
        stops(server, rounds)
        shrinking(server, count // 10)
    finally:
        server.close()


if __name__ == "__main__":
    main()
