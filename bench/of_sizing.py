#!/usr/bin/env python3
"""What an object costs in the catalogue and in memory.
usage: GODWIT=build/godwit bench/of_sizing.py [OBJECTS]

For each kind of object, a new server with six drives and 4+2 gets that many, and is
restarted. The figures are the differences to the empty server. Writes markdown.
"""
import os
import pathlib
import re
import sys

sys.path.insert(0, os.path.join(os.path.dirname(__file__), "../tests"))
from rig.server import Server  # noqa: E402

KINDS = {"1,000 bytes, in the catalogue": ("1000", []),
         "8 KiB, in a chunk of its own": ("8KiB", ["--bundle", "0"])}


def sizes(server: Server) -> tuple[int, int]:
    """Returns the bytes of the database, and those of memory that no file backs."""
    server.restart()
    server.cli("status", check=False)
    status = pathlib.Path(f"/proc/{server.pid}/status").read_text()
    files = pathlib.Path(server.data, "meta").rglob("*.db")
    return (sum(path.stat().st_size for path in files),
            int(re.findall(r"RssAnon:\s*(\d+)", status)[0]) * 1024)


def main() -> None:
    count = int(sys.argv[1]) if sys.argv[1:] else 100_000
    print("| object | catalogue, bytes | memory, bytes |\n|---|---|---|")
    for kind, (size, flags) in KINDS.items():
        server = Server(flags=["--segment-bytes", "0", *flags])
        try:
            empty = sizes(server)
            server.cli("bench", "get", "--size", size, "--objects", str(count),
                       "--concurrency", "64", "--duration", "10ms", timeout=3600)
            disk, memory = (b - a for a, b in zip(empty, sizes(server)))
            print(f"| {kind} | {disk / count:.0f} | {memory / count:.0f} |", flush=True)
        finally:
            server.close()


if __name__ == "__main__":
    main()
