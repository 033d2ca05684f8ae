"""What limits large objects: the disk on the way in, copying on the way out."""
import json
import mmap
import os
import subprocess
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from of_peers import CASES
from peers import Godwit
from rig.server import GODWIT

SEND = os.path.join(os.path.dirname(GODWIT), "bench", "bench_send")
DRIVES, SHARD, FILE = 6, 2 << 20, 256 << 20
METHODS = {"copy": "read into a buffer, check, send (as Godwit does)",
           "brief": "map 256 KiB, check, send, unmap",
           "lasting": "check and send from a mapping that stays",
           "sendfile": "sendfile, unchecked (as nginx does)"}

TEXT = """\
The plain writers are six threads. Each appends 2 MiB at a time to a preallocated
file of its own, past the page cache, and syncs after every write. If Godwit writes
about as much as they do, the disk limits its large PUTs. A store that writes 1.5
bytes for each byte, as 4+2 does, cannot then be faster.

The methods of sending are timed in bench_send.c, on loopback, without HTTP. A
mapping saves one of the two copies. But the kernel may evict a mapped page after
it was checked, and then read it from the disk again, unchecked, when a slow client
gets to it. A mapping that stays also counts as the server's memory.
"""


def append_until(path: str, end: float) -> int:
    """Returns the bytes written."""
    fd = os.open(path, os.O_CREAT | os.O_WRONLY | os.O_DIRECT)
    written = 0
    with mmap.mmap(-1, SHARD) as aligned:
        aligned.write(os.urandom(SHARD))
        while time.monotonic() < end:
            if written % (8 * SHARD) == 0:
                os.posix_fallocate(fd, written, 8 * SHARD)
            written += os.pwrite(fd, aligned, written)
            os.fdatasync(fd)
    os.close(fd)
    return written


def plain_rate(folder: str, seconds: float) -> float:
    """MB/s of DRIVES writers together. Their files stay, because freeing them
    would burden the next turn."""
    own, began = tempfile.mkdtemp(dir=folder), time.monotonic()
    with ThreadPoolExecutor(DRIVES) as pool:
        written = sum(pool.map(
            lambda i: append_until(f"{own}/{i}", began + seconds),
            range(DRIVES)))
    return written / (time.monotonic() - began) / 1e6


def measure_writing(result: Any, folder: str, rounds: int,
                    seconds: float) -> None:
    godwit = Godwit(os.path.join(folder, "godwit"))
    try:
        for case in ("PUT 1 MiB", "PUT 64 MiB"):
            plain, ours = [], []
            for _ in range(rounds):
                plain.append(plain_rate(folder, seconds))
                done = godwit.bench(*CASES[case], "--duration",
                                    f"{seconds * 1000:.0f}ms")
                ours.append(
                    done["server_written_bytes"] / done["seconds"] / 1e6)
            result.measured(f"{case}: Godwit writes", ours, "MB/s")
            result.measured("... times as much as plain writers",
                            [a / b for a, b in zip(ours, plain)], "")
    finally:
        godwit.stop()


def measure_sending(result: Any, folder: str, rounds: int) -> None:
    path = os.path.join(folder, "cached")
    with open(path, "wb") as file:
        file.write(os.urandom(FILE))
        os.fsync(file.fileno())
    runs = [json.loads(subprocess.check_output([SEND, path]))
            for _ in range(rounds)]
    for method, text in METHODS.items():
        result.measured(text, [run[method] for run in runs],
                        "s of processor for each GiB")


def measure(result: Any, rounds: int, seconds: float) -> None:
    with tempfile.TemporaryDirectory(prefix="godwit-ceilings.",
                                     dir="/tmp") as folder:
        measure_sending(result, folder, rounds)
        measure_writing(result, folder, rounds, seconds)
    result.text.append(TEXT)
    result.write()
