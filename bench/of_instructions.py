#!/usr/bin/env python3
"""Counts the instructions and system calls of a small GET. It needs valgrind.
usage: GODWIT=build/godwit bench/of_instructions.py [OTHER PROGRAM ...]

Each program serves GETs like `get-small` of compare.py under callgrind. Unlike a rate, these counts
hardly depend on what else the machine does. Writes markdown.
"""
import pathlib
import re
import subprocess
import sys

from compare import LOADS
from of_trace import Counted, counted
from peers import bench
from rig.server import GODWIT

LOAD = LOADS["get-small"]
OBJECTS, REQUESTS = 64, 1000
# Background jobs are left out: they run by the clock, so valgrind's slowness would inflate their share.
ROWS = (("instructions in all", "Ir", "MHD_run"),
        ("of these, in Godwit's handler", "Ir", "http_on_request"),
        ("of these, to check the request", "Ir", "http_judge_headers"),
        ("to read the object", "Ir", "s3_get_object"),
        ("to add the answer's headers", "Ir", "add_headers"),
        ("system calls, with readings of the clock", "sysCount", "MHD_run"))


def serve(server: Counted) -> pathlib.Path:
    """Returns callgrind's file. The first round writes the objects and fills the caches."""
    def get(requests: int, *more: str) -> None:
        bench(server.endpoint, server.credentials, LOAD.operation, "--size", LOAD.size, "--duration", "10m",
              "--parallel", str(LOAD.connections), "--objects", str(OBJECTS), "--requests", str(requests), *more)

    get(OBJECTS)
    server.control("--zero")
    get(REQUESTS, "--reuse")
    server.control("--dump")
    return pathlib.Path(f"{server.counts}.1")


def per_request(counts: pathlib.Path, event: str, function: str) -> str:
    """The count includes what @function calls. A function that was renamed or inlined has none."""
    report = subprocess.check_output(["callgrind_annotate", "--inclusive=yes", "--threshold=100", "--auto=no",
                                      f"--show={event}", f"--sort={event}", counts], text=True)
    found = re.search(rf"^ *([\d,]+) .*:{function} ", report, re.M)
    if not found:
        return "-"
    count = int(found[1].replace(",", "")) / REQUESTS
    return f"{count:,.0f}" if event == "Ir" else f"{count:.1f}"


def main() -> None:
    programs = [*sys.argv[1:], GODWIT]
    columns = []
    for program in programs:
        with counted(program) as server:
            counts = serve(server)
            columns.append([per_request(counts, event, function) for _, event, function in ROWS])
    print(f"| for each GET | {' | '.join(programs)} |\n|---|{'---|' * len(programs)}")
    for (title, _, function), *cells in zip(ROWS, *columns):
        print(f"| {title} (`{function}`) | {' | '.join(cells)} |")


if __name__ == "__main__":
    main()
