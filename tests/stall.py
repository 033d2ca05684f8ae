#!/usr/bin/env python3
"""Run a command, and now and then stop it and its children for a moment.

usage: stall.py RUN-MS STALL-MS COMMAND...

On a busy machine any thread can stand still while the clock goes on. A test
that fails then, perhaps once in a hundred runs, fails at once under this
program, and without any load:

    UNDER="$PWD/tests/stall.py 50 300" tests/run.py TEST...

The command runs for up to twice RUN-MS, stands still for STALL-MS, and so on.
The exit status is the command's.
"""
import contextlib
import glob
import os
import random
import signal
import subprocess
import sys
import time


def stop_tree(pid: int) -> list[int]:
    """Stops a process and its descendants, and returns their ids, parents
    first. A process that the test itself has stopped is left out."""
    try:
        with open(f"/proc/{pid}/stat", "rb") as file:
            if file.read().rpartition(b") ")[2].startswith(b"T"):
                return []
        os.kill(pid, signal.SIGSTOP)
    except OSError:
        return []  # it has ended
    stopped = [pid]
    for path in glob.glob(f"/proc/{pid}/task/*/children"):
        with contextlib.suppress(OSError), open(path, "rb") as file:
            for child in file.read().split():
                stopped += stop_tree(int(child))
    return stopped


def main() -> int:
    if len(sys.argv) < 4:
        sys.exit(__doc__)
    run, stall = (int(text) / 1000 for text in sys.argv[1:3])
    process = subprocess.Popen(sys.argv[3:])
    while True:
        with contextlib.suppress(subprocess.TimeoutExpired):
            return process.wait(random.uniform(0, 2 * run))
        stopped = stop_tree(process.pid)
        try:
            time.sleep(stall)
        finally:
            for pid in reversed(stopped):
                with contextlib.suppress(OSError):
                    os.kill(pid, signal.SIGCONT)


if __name__ == "__main__":
    sys.exit(main())
