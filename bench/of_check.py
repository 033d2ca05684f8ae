#!/usr/bin/env python3
"""What the check for missing shards costs after a start, as a store grows.
usage: GODWIT=build/godwit bench/of_check.py [OBJECTS ...]

One server with six drives gets objects of 4200 bytes until it has each number of
OBJECTS, and is then restarted three times. Writes markdown.
"""
import glob
import json
import os
import pathlib
import statistics
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(__file__), "../tests"))
from rig.server import Server  # noqa: E402

ROUNDS = 3


def mender_ms(server: Server) -> float:
    """The processor time of the thread that runs the check."""
    for task in map(pathlib.Path, glob.glob(f"/proc/{server.pid}/task/*")):
        if (task / "comm").read_text() == "mender\n":
            return int((task / "schedstat").read_text().split()[0]) / 1e6
    raise AssertionError("the server has no thread called mender")


def restart(server: Server) -> tuple[float, float]:
    """Returns the milliseconds from ready to healthy, and those of the processor."""
    server.restart()
    ready = time.perf_counter()
    while json.loads(server.raw().request("GET", path="/-/status").body)[
            "redundancy"]["state"] != "complete":
        time.sleep(0.005)
    return (time.perf_counter() - ready) * 1000, mender_ms(server)


def main() -> None:
    server = Server(flags=["--segment-bytes", "0"])
    print("| objects | ready to healthy, ms | processor, ms | processor per object, µs |")
    print("|---|---|---|---|")
    try:
        stored = 0
        for count in map(int, sys.argv[1:] or (25_000, 100_000, 400_000)):
            server.cli("bench", "get", "--bucket", f"to{count}", "--size", "4200", "--objects",
                       str(count - stored), "--concurrency", "128", "--duration", "10ms",
                       timeout=3600)
            stored = count
            wall, cpu = map(statistics.median, zip(*(restart(server) for _ in range(ROUNDS))))
            print(f"| {count:,} | {wall:.0f} | {cpu:.0f} | {cpu * 1000 / count:.2f} |", flush=True)
    finally:
        server.close()


if __name__ == "__main__":
    main()
