"""Many erasures in a large store.

One server with 4+2 takes erasures of single objects without `--wait`. Then its clock is set to the end of
the period of 21 hours, and the measurement ends when they all have their receipts. The bytes are those of
all the server's calls to read and write, whether or not they reach a disk, so they include uploads.

In the second case, 40 further erasures arrive, a second apart, while the traces are removed. In the third, the catalogue is
followed to another store. The figures for a day extend the line through both sizes to 20 million objects.
"""
import itertools
import json
import os
import pathlib
import subprocess
import tempfile
import time
from contextlib import closing
from typing import TYPE_CHECKING, Any, NamedTuple

from rig.server import Server, environment
from rig.util import eventually
from rig.wall_clock import WallClock
from size.filled import FILL

if TYPE_CHECKING:
    from bench import Result

SIZES = (600_000, 1_200_000)
REAL = 20_000_000
ERASURES, FURTHER = 100, 40
PERIOD_S = 21 * 3600  # the default of --erase-interval
EARLY_S = 600  # before the end of a period, the erasures begin
MIB = 1 << 20
QUIET, BUSY, FOLLOWED = "alone", "beside further erasures", "with a followed copy"


class Period(NamedTuple):
    catalogue: int
    read: int
    written: int


class Store(Server):
    def __init__(self, clock: WallClock) -> None:
        super().__init__(env=clock.env())
        self.keys = (f"{i // 1000:05}/{i % 1000:03}" for i in itertools.count(0, 101))
        self.period_ends = itertools.count((int(time.time()) // PERIOD_S + 2) * PERIOD_S, PERIOD_S)

    def ask(self, *words: str) -> Any:
        return json.loads(self.cli(*words, "--json", env=self.env, check=False).stdout)

    def fill(self, objects: int) -> None:
        self.cli("mb", "s3://bkt", env=self.env)
        self.stop()
        subprocess.run([FILL, "bkt", str(objects), "1", *self.command()[2:]],
                       env=environment(**self.env), check=True)
        self.start(timeout=600)

    def follow(self, far: Store, folder: str) -> None:
        secret = pathlib.Path(folder, "secret")
        secret.write_text(far.credentials[1])
        far.cli("mb", "s3://copies", env=self.env)
        self.cli("remote", "add", "far", "--url", far.endpoint, "--access-key", far.credentials[0],
                 "--secret-key-file", str(secret), env=self.env)
        self.cli("catalogue", "follow", "far/copies/prod", env=self.env, timeout=600)
        eventually(lambda: self.ask("status")["follow"]["state"] == "following", timeout=600, every=1)

    def erase(self) -> int:
        return int(self.ask("erase", f"s3://bkt/{next(self.keys)}")["id"])

    def erasure(self, number: int) -> Any:
        return self.ask("erase", "show", str(number))["erasures"][0]

    def settle(self) -> None:
        """Leaves no erasure waiting, and no mirror unwritten."""
        self.cli("erase", "s3://bkt/nothing", "--recursive", "--wait", env=self.env, timeout=600)

    def counts(self) -> tuple[int, int]:
        words = pathlib.Path(f"/proc/{self.pid}/io").read_text().split()
        return int(words[1]), int(words[3])


def one_period(store: Store, clock: WallClock, busy: bool) -> Period:
    store.stop(timeout=600)  # the store's time follows a start, and the first time server after it
    clock.sync(False)
    end_s = next(store.period_ends)
    clock.set(end_s - EARLY_S - time.time())
    store.start(timeout=600)
    store.settle()
    read, written = store.counts()
    last = max(store.erase() for _ in range(ERASURES))
    eventually(lambda: store.erasure(last)["state"] == "done", timeout=600)
    assert store.erasure(last)["start_ms"] == end_s * 1000
    clock.set(end_s - time.time())
    clock.sync()
    for _ in range(FURTHER if busy else 0):
        store.erase()
        time.sleep(1)
    eventually(lambda: store.erasure(last)["clean"], timeout=600, every=1)
    now_read, now_written = store.counts()
    return Period(os.path.getsize(f"{store.data}/meta/catalogue.db"), now_read - read, now_written - written)


def periods_of(objects: int) -> dict[str, Period]:
    with tempfile.TemporaryDirectory() as folder:
        clock = WallClock(folder)
        with closing(Store(clock)) as store, closing(Store(clock)) as far:
            store.fill(objects)
            periods = {case: one_period(store, clock, case == BUSY) for case in (QUIET, BUSY)}
            store.follow(far, folder)
            return periods | {FOLLOWED: one_period(store, clock, False)}


def extend(small: float, large: float) -> float:
    return large + (large - small) * (REAL - SIZES[1]) / (SIZES[1] - SIZES[0])


def measure(result: Result) -> None:
    small, large = (periods_of(objects) for objects in SIZES)
    result.text += [f"| {ERASURES} erasures | objects | catalogue | written | times the catalogue | read, times the catalogue |",
                    "|---|---|---|---|---|---|"]
    for case in QUIET, BUSY, FOLLOWED:
        for objects, p in zip(SIZES, (small[case], large[case])):
            result.text.append(f"| {case} | {objects:,} | {p.catalogue / MIB:.0f} MiB | {p.written / MIB:.0f} MiB "
                               f"| {p.written / p.catalogue:.2f} | {p.read / p.catalogue:.2f} |")
        real = Period(*(int(extend(a, b)) for a, b in zip(small[case], large[case])))
        result.figure(f"written in a day with 20 million objects, {case} (computed)",
                      real.written / real.catalogue * 86400 / PERIOD_S, 3, False, " catalogues")
