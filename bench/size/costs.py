"""Counts what processes read, write, compute and keep in memory, from /proc."""
import contextlib
import os
import pathlib
import pty
import select
import subprocess
import time
from collections.abc import Collection
from dataclasses import dataclass

from threads import process_seconds

LOOK_SECONDS = 0.05
TAIL_BYTES = 1 << 16


@dataclass(frozen=True)
class Cost:
    read: int = 0
    written: int = 0
    seconds: float = 0

    def __add__(self, other: Cost) -> Cost:
        return Cost(self.read + other.read, self.written + other.written,
                    self.seconds + other.seconds)

    def __sub__(self, other: Cost) -> Cost:
        return self + Cost(-other.read, -other.written, -other.seconds)


def _field(path: str, name: str) -> int:
    """0 if the file has no such line, as the status of a process that has ended."""
    _, found, rest = pathlib.Path(path).read_text().partition(name + ":")
    return int(rest.split()[0]) if found else 0


def _cost(folder: str, seconds: float) -> Cost:
    return Cost(_field(folder + "/io", "rchar"), _field(folder + "/io", "wchar"), seconds)


def of_process(pid: int) -> Cost:
    """Since its start, including the threads that have ended."""
    return _cost(f"/proc/{pid}", process_seconds(pid))


def of_threads(pid: int, names: Collection[str]) -> dict[str, Cost]:
    found: dict[str, Cost] = {}
    for task in pathlib.Path(f"/proc/{pid}/task").iterdir():
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            name = (task / "comm").read_text().strip()
            if name in names:
                seconds = int((task / "schedstat").read_text().split()[0]) / 1e9
                found[name] = found.get(name, Cost()) + _cost(str(task), seconds)
    return found


def peak_bytes(pid: int) -> int:
    return _field(f"/proc/{pid}/status", "VmHWM") * 1024


def forget_peak(pid: int) -> None:
    pathlib.Path(f"/proc/{pid}/clear_refs").write_text("5")


@dataclass
class Ran:
    status: int = 0
    output: str = ""  # its end
    errors: str = ""
    cost: Cost = Cost()
    peak_bytes: int = 0
    silent_seconds: float = 0  # the longest time without output


def run(command: list[str], env: dict[str, str], folder: str) -> Ran:
    """Standard error is a terminal, where commands show their progress."""
    ours, theirs = pty.openpty()
    ran = Ran()
    with subprocess.Popen(command, env=env, cwd=folder, stdin=subprocess.DEVNULL,
                          stdout=subprocess.PIPE, stderr=theirs) as child:
        assert child.stdout is not None
        os.close(theirs)
        tails = {child.stdout.fileno(): b"", ours: b""}
        open_files, heard = set(tails), time.monotonic()
        while open_files:
            ran.peak_bytes = max(ran.peak_bytes, peak_bytes(child.pid))
            for file in select.select(open_files, [], [], LOOK_SECONDS)[0]:
                try:
                    more = os.read(file, TAIL_BYTES)
                except OSError:  # how a terminal ends
                    more = b""
                tails[file] = (tails[file] + more)[-TAIL_BYTES:]
                ran.silent_seconds = max(ran.silent_seconds, time.monotonic() - heard)
                heard = time.monotonic()
                if not more:
                    open_files.remove(file)
        os.waitid(os.P_PID, child.pid, os.WEXITED | os.WNOWAIT)
        ran.cost = of_process(child.pid)
        ran.status = child.wait()
    os.close(ours)
    ran.output, ran.errors = (tail.decode(errors="replace") for tail in tails.values())
    return ran
