#!/usr/bin/env python3
"""What the catalogue's mirror costs PUTs, and how long a recovery from it takes.
usage: GODWIT=build/godwit bench/of_mirror.py puts BEFORE [FOLDER]
       GODWIT=build/godwit bench/of_mirror.py recovery [OBJECTS ...]

BEFORE is a build without the mirror. The servers take turns, each with a new store, and a
figure is the median of the rounds' ratios. With FOLDER, the drives are there, and both
`wait` and `follow` are measured. Writes markdown.
"""
import os
import pathlib
import shutil
import statistics
import sys
import tempfile
import time
from contextlib import closing

sys.path.insert(0, os.path.join(os.path.dirname(__file__), "../tests"))
from rig.storage.mirrored import Mirrored, mirror_bytes  # noqa: E402
from peers import bench  # noqa: E402
from rig.server import GODWIT  # noqa: E402

SECONDS = float(os.environ.get("BENCH_SECONDS", "3"))
ROUNDS = int(os.environ.get("BENCH_ROUNDS", "5"))
LOADS = (("4KiB", 32), ("4KiB", 1), ("64KiB", 32), ("1MiB", 32))
FLAGS = ("--segment-bytes", "0")
MIB = 1 << 20


class Program(Mirrored):
    def __init__(self, program: str, folder: str, drives: str, flags: list[str]) -> None:
        self.program = program
        super().__init__(folder, *FLAGS, *flags, start=False)
        self.drives = [f"{drives}/drive{i}" for i in range(6)]
        self.start()

    def command(self, *more: str) -> list[str]:
        return [self.program, *super().command(*more)[1:]]


def rate(program: str, flags: list[str], size: str, clients: int, apart: str | None) -> float:
    with tempfile.TemporaryDirectory() as folder, \
            tempfile.TemporaryDirectory(dir=apart) as drives, \
            closing(Program(program, folder, drives, flags)) as server:
        os.sync()
        done = bench(server.endpoint, server.credentials, "put", "--size", size,
                     "--concurrency", str(clients), "--duration", f"{SECONDS * 1000:.0f}ms")
    return float(done["ops"]) / SECONDS


def puts(before: str, apart: str | None) -> None:
    paces = ["follow", "wait"] if apart else ["auto"]
    turns = [(before, []), *((GODWIT, ["--catalogue-mirror", pace]) for pace in paces)]
    print("| PUT | clients | before, a second | " + " | ".join(paces) + " |")
    print("|---" * (3 + len(paces)) + "|")
    for size, clients in LOADS:
        rounds = []
        for number in range(ROUNDS):
            order = list(range(len(turns)))[::-1 if number % 2 else 1]
            got = {i: rate(*turns[i], size, clients, apart) for i in order}
            rounds.append([got[i] for i in range(len(turns))])
        cells = []
        for i in range(1, len(turns)):
            ratios = [each[i] / each[0] for each in rounds]
            cells.append(f"{statistics.median(ratios):.2f} ({min(ratios):.2f} to {max(ratios):.2f})")
        print(f"| {size} | {clients} | {statistics.median(each[0] for each in rounds):.0f} | "
              + " | ".join(cells) + " |", flush=True)


def recover(count: int) -> str:
    with tempfile.TemporaryDirectory() as folder, closing(Mirrored(folder, *FLAGS)) as server:
        server.cli("bench", "get", "--size", "100", "--objects", str(count),
                   "--concurrency", "64", "--duration", "10ms", timeout=3600)
        database = pathlib.Path(server.data, "meta/catalogue.db").stat().st_size
        mirror = mirror_bytes(server.drives)
        server.lose(0, 1)
        for drive in server.drives[2:]:
            for path in pathlib.Path(drive, "catalogue").iterdir():
                with path.open("rb") as file:
                    os.fsync(file.fileno())
                    os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
        began = time.monotonic()
        server.start(timeout=3600)
        seconds = time.monotonic() - began
        status = pathlib.Path(f"/proc/{server.pid}/status").read_text()
        peak = int(status.split("VmHWM:")[1].split()[0]) * 1024
        assert f" {count} objects" in server.cli("status", check=False, text=True).stdout
        server.kill9()
        shutil.rmtree(server.data)
    return (f"| {count:,} | {database / MIB:.0f} MiB | {mirror / database:.2f} | "
            f"{seconds:.1f} s | {peak / MIB:.0f} MiB |")


def main() -> None:
    if sys.argv[1] == "puts":
        puts(sys.argv[2], sys.argv[3] if sys.argv[3:] else None)
        return
    print("| objects | database | mirror, of that | until the server is ready | its peak memory |\n"
          "|---|---|---|---|---|")
    for count in sys.argv[2:] or ("100000", "1000000"):
        print(recover(int(count)), flush=True)


if __name__ == "__main__":
    main()
