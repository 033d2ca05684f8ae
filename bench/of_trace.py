#!/usr/bin/env python3
"""What a trace costs a small request, in instructions. It needs valgrind.
usage: GODWIT=build/godwit bench/of_trace.py [PROGRAM WITHOUT TRACING]

One server runs under callgrind, and answers GETs of 1 KiB on one connection. Writes markdown.
"""
import contextlib
import os
import re
import subprocess
import sys
import tempfile

sys.path.insert(0, os.path.join(os.path.dirname(__file__), "../tests"))
from rig.server import GODWIT, Server  # noqa: E402
from rig.tracing import Trace  # noqa: E402
from rig.util import eventually  # noqa: E402

REQUESTS = 400
HOOK = "http_on_completed"  # the only function that a trace adds anything to
HANDLER = "http_on_request"


class Counted(Server):
    def __init__(self, program: str, folder: str) -> None:
        self.program, self.counts, self.dumps = program, os.path.join(folder, "counts"), 0
        super().__init__()
        self.raw().request("PUT", "bench")
        self.raw().put("bench", "small", bytes(1024))

    def command(self, *more: str) -> list[str]:
        return ["valgrind", "--tool=callgrind", "--fair-sched=yes", "--collect-systime=yes",
                f"--callgrind-out-file={self.counts}", self.program, *super().command(*more)[1:]]

    def control(self, flag: str) -> None:
        subprocess.run(["callgrind_control", flag, str(self.pid)], check=True, capture_output=True)

    def row(self, name: str) -> None:
        raw = self.raw()
        with contextlib.closing(raw.connect()) as connection:
            self.control("--zero")
            for _ in range(REQUESTS):
                assert raw.get("bench", "small", connection=connection).status == 200
            self.control("--dump")
        self.dumps += 1
        cells = (self.count(HOOK, "no"), self.count(HOOK, "yes"), self.count(HANDLER, "yes"))
        print(f"| {name} | " + " | ".join(f"{cell:,.0f}" for cell in cells) + " |", flush=True)

    def count(self, function: str, inclusive: str) -> float:
        report = subprocess.run(
            ["callgrind_annotate", f"--inclusive={inclusive}", "--threshold=100", "--auto=no", "--show=Ir",
             f"{self.counts}.{self.dumps}"], check=True, capture_output=True, text=True).stdout
        found = re.search(rf"^ *([\d,]+) .*:{function} ", report, re.M)
        return int(found[1].replace(",", "")) / REQUESTS


@contextlib.contextmanager
def counted(program: str):
    with tempfile.TemporaryDirectory() as folder, contextlib.closing(Counted(program, folder)) as s:
        yield s


def main() -> None:
    print(f"| instructions for each request | `{HOOK}` itself | with what it calls "
          f"| `{HANDLER}` |\n|---|---|---|---|")
    for program in sys.argv[1:]:
        with counted(program) as server:
            server.row("a program without tracing")
    with counted(GODWIT) as server:
        server.row("nobody watches")
        with Trace("--data", server.data, "--status", "5xx"):
            server.row("a watcher whose filter does not match")
        with Trace("--data", server.data) as trace:
            server.row("a watcher of everything")
            eventually(lambda: trace.text().count("GetObject") == REQUESTS, what="every line")
        eventually(lambda: server.metrics()["godwit_trace_watchers"] == 0, every=1)
        server.row("after the watchers were killed")


if __name__ == "__main__":
    main()
