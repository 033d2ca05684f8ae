"""Rebuilding a rotating drive, and filling a new server.

Three servers with two drives each hold 768 MiB at 4+2, which four uploads at a time wrote as objects of
one chunk. They run with the model of rotating drives (tests/rig/storage/rotating.c: 8 ms for each access,
200 MB/s, no cache). No real rotating drive was measured. One drive is replaced by an empty one, so five
others feed it. Then a server with one drive joins, which six others feed. Both happen twice: once alone,
and once beside a client that gets three objects of 16 KiB for each that it puts, with a pause of 20 ms
before each request. That client's medians are compared with those on the same servers at rest.

A rate is a share of the written drive's 200 MB/s, between a tenth and nine tenths of its bytes. The old
copies are verified and deleted after the last slot has moved; that rate is given separately.

What is possible follows from the model. A drive that is read at random places gives 113, 79 and 8 MB/s in
shards of 2 MiB, 1 MiB and 64 KiB. A rebuild needs four shards from five drives for each one that it writes,
so it reaches 70% only if they are read in order. They then pass over all their shards, and the rebuild
is no faster than the time that clients leave to them. Each of the client's requests costs such a drive
its own accesses, and one more to return. So the busiest of them sets the rate, and more memory for the
rebuild does not raise it. The written drive syncs whenever nothing waits, so it looks busy at any rate.
The shards of one slot are scattered, so filling reads at random places. With shards of 64 KiB, six
sources then allow about 24%.
A sync and the access after it leave a drive 84% with batches of 16 MiB. The slots here hold about 1 MiB,
which keeps the batches smaller than in a full store.

The model runs ROTATING_SLOWER times as slowly as those drives, because two cores cannot feed them. The
client's pauses and `--hedge` are stretched alike, which keeps the ratios. Times are given as they would be
at full speed. On a busy machine the rates are too low, because a drive stands idle while its thread waits
for a core. BENCH_SHARDS_KIB ("2048 1024 64") has the sizes of the shards.
"""
import os
import random
import statistics
import struct
import tempfile
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from typing import TYPE_CHECKING, NamedTuple

from rig.cluster.changing import until
from rig.cluster.cluster import Cluster, Member
from rig.server import GODWIT
from rig.storage.drive_loss import destroy

if TYPE_CHECKING:
    from bench import Result

ROTATING = os.path.join(os.path.dirname(GODWIT), "tests", "godwit-rotating")
SLOWER = int(os.environ.get("ROTATING_SLOWER", "12"))
SHARDS_KIB = [int(word) for word in os.environ.get("BENCH_SHARDS_KIB", "2048 1024 64").split()]
DRIVE_RATE = 200e6 / SLOWER
DRIVES = 2  # of each of the first three servers
STORED = 768 << 20
SMALL, SMALL_COUNT = 16 << 10, 200
PAUSE = 0.020 * SLOWER
WAIT = 30 * SLOWER
FLAGS = ["--segment-bytes", "256MiB", "--memory", "384MiB", "--hedge", f"{50 * SLOWER}ms"]

Medians = dict[str, float]


class Stretch(NamedTuple):
    """The middle of a rebuild or a filling, as the written drive saw it."""
    began: float
    ended: float
    rate_percent: float
    busy_percent: float
    mib_per_sync: float
    source_busy_percent: float  # of the busiest other drive

    def report(self, result: Result, what: str) -> None:
        result.figure(f"{what}: rate", self.rate_percent, 70, unit="%")
        result.measured(f"{what}: the written drive was busy", [self.busy_percent], "%")
        result.measured(f"{what}: the busiest other drive was busy", [self.source_busy_percent], "%")
        result.measured(f"{what}: written for each sync", [self.mib_per_sync], "MiB")


class Client(threading.Thread):
    """Asks one thing at a time, until it is told to end."""

    def __init__(self, member: Member) -> None:
        super().__init__(daemon=True)
        self.raw = member.raw()
        self.ending = threading.Event()
        self.requests: list[tuple[str, float, float]] = []
        self.start()

    def run(self) -> None:
        while not self.ending.wait(PAUSE * random.uniform(0.5, 1.5)):
            began = time.monotonic()
            if len(self.requests) % 4 == 3:
                verb, reply = "PUT", self.raw.put("bkt", f"new{began}", os.urandom(SMALL))
            else:
                verb, reply = "GET", self.raw.get("bkt", f"small{random.randrange(SMALL_COUNT)}")
            assert reply.status == 200, reply
            self.requests.append((verb, began, time.monotonic() - began))

    def medians(self, since: float, until_then: float) -> Medians:
        """Ends the client. Gives the milliseconds of the requests that began between those times."""
        assert self.is_alive(), "a request has failed"
        self.ending.set()
        self.join()
        return {wanted: 1000 / SLOWER * statistics.median(
            took for verb, began, took in self.requests if verb == wanted and since <= began <= until_then)
            for wanted in ("GET", "PUT")}


class Store:
    """The cluster, and what the model counts of its drives."""

    def __init__(self, cluster: Cluster, counts: str) -> None:
        self.cluster = cluster
        self.counts = counts
        self.first = cluster.members[0]

    def load(self, shard_bytes: int) -> None:
        raw, body = self.first.raw(), os.urandom(4 * shard_bytes)
        assert raw.request("PUT", "bkt").status == 200
        for i in range(SMALL_COUNT):
            assert raw.put("bkt", f"small{i}", os.urandom(SMALL)).status == 200
        with ThreadPoolExecutor(4) as pool:
            assert set(pool.map(lambda i: self.first.raw().put("bkt", f"k{i}", body).status,
                                range(STORED // len(body)))) == {200}

    def let_rotate(self, member: Member) -> Member:
        member.program = ROTATING
        member.env = {"ROTATING_SLOWER": str(SLOWER), "ROTATING_COUNTS": self.counts}
        return member

    def restart_rotating(self) -> None:
        for member in self.cluster.members:
            member.stop()
            self.let_rotate(member).start(timeout=WAIT)
        self.cluster.settle(WAIT)

    def counts_of(self, member: Member, drive: int = 0) -> tuple[int, int, int]:
        """The bytes written, the syncs and the nanoseconds of work of one of the member's drives."""
        name = os.path.join(member.data, "drives", str(drive)).replace("/", "_")
        try:
            with open(os.path.join(self.counts, name), "rb") as file:
                _, _, written, syncs, busy_ns = struct.unpack("5Q", file.read())
        except (FileNotFoundError, struct.error):  # the server is starting
            return 0, 0, 0
        return written, syncs, busy_ns

    def watch(self, member: Member, has_ended: Callable[[], bool]) -> Stretch:
        samples = []
        others = [(m, drive) for m in self.cluster.members for drive in range(DRIVES) if (m, drive) != (member, 0)]
        asked = time.monotonic()
        deadline = asked + WAIT
        while True:
            samples.append((time.monotonic(), *self.counts_of(member),
                            *(self.counts_of(*other)[2] for other in others)))
            assert samples[-1][0] < deadline, self.first.cli("status").stdout
            if samples[-1][0] > asked + 1:
                asked = samples[-1][0]
                if has_ended():
                    break
            time.sleep(0.02)
        before, after = samples[0][1], samples[-1][1]
        began, ended = (next(s for s in samples if s[1] >= before + (after - before) * part)
                        for part in (0.1, 0.9))
        seconds, written, syncs, busy_ns, *others_ns = (b - a for a, b in zip(began, ended))
        return Stretch(began[0], ended[0], 100 * written / seconds / DRIVE_RATE,
                       100 * busy_ns / 1e9 / seconds, written / syncs / (1 << 20),
                       100 * max(others_ns) / 1e9 / seconds)

    def rebuild(self) -> Stretch:
        member = self.cluster.members[1]
        repaired = member.status()["object"]["shards_repaired"]
        folder = os.path.join(member.data, "drives", "0")
        destroy(folder)
        os.mkdir(folder)

        def ended() -> bool:
            status = member.status()["object"]
            return status["shards_repaired"] > repaired and status["repairs_waiting"] == 0
        return self.watch(member, ended)

    def fill(self) -> Stretch:
        member = self.let_rotate(self.cluster.add(f"z{len(self.cluster.members) + 1}"))
        member.more = ["--drives", "1"]
        member.spawn(self.first.peer_address, self.first.token())

        def ended() -> bool:
            status = self.first.status()["cluster"]
            return status["layout"]["moves_left"] == 0 and any(
                d["server"] == member.number and d["slots"] > 0 for d in status["drives"])
        return self.watch(member, ended)

    def live_bytes(self) -> int:
        return sum(d["live_bytes"] for m in self.cluster.members for d in m.status()["drives"])

    def clean_up(self, live_bytes: int) -> float:
        """Waits for nine tenths of the old copies to go; gives the share of a drive's rate."""
        began, extra = time.monotonic(), self.live_bytes() - live_bytes
        until(lambda: self.live_bytes() - live_bytes < extra / 10, timeout=WAIT)
        return 0.9 * extra / (time.monotonic() - began) / DRIVE_RATE


@contextmanager
def loaded(shard_kib: int) -> Iterator[Store]:
    with tempfile.TemporaryDirectory() as counts, Cluster(3, FLAGS, start=False) as cluster:
        for member in cluster.members:
            member.more = ["--drives", str(DRIVES)]
        cluster.start()
        store = Store(cluster, counts)
        store.load(shard_kib << 10)
        store.restart_rotating()
        yield store


def measure_alone(result: Result, store: Store, size: str) -> None:
    live_bytes = store.live_bytes()
    store.rebuild().report(result, f"{size}, rebuilding")
    store.cluster.settle(WAIT)
    store.fill().report(result, f"{size}, filling")
    result.measured(f"{size}: rate of verifying and deleting the old copies",
                    [100 * store.clean_up(live_bytes)], "%")


def measure_beside_client(result: Result, store: Store, size: str) -> None:
    rebuilt = store.cluster.members[1]
    client, began, busy_ns = Client(store.first), time.monotonic(), store.counts_of(rebuilt)[2]
    time.sleep(100 * PAUSE)
    result.measured(f"{size}: the client alone kept a drive busy",
                    [(store.counts_of(rebuilt)[2] - busy_ns) / 1e7 / (time.monotonic() - began)], "%")
    rest = client.medians(began, time.monotonic())
    for verb, ms in rest.items():
        result.measured(f"{size}: median {verb} at rest", [ms], "ms")
    for name, work in ("rebuilding", store.rebuild), ("filling", store.fill):
        store.cluster.settle(WAIT)
        client, what = Client(store.first), f"{size}, {name} beside the client"
        stretch = work()
        stretch.report(result, what)
        for verb, ms in client.medians(stretch.began, stretch.ended).items():
            result.figure(f"{what}: median {verb}, against rest", ms / rest[verb], 2, False, "×")


def measure(result: Result) -> None:
    for kib in SHARDS_KIB:
        for part in measure_beside_client, measure_alone:
            with loaded(kib) as store:
                part(result, store, f"shards of {kib} KiB")
    result.text.append(f"ROTATING_SLOWER was {SLOWER}, and the machine's load average {os.getloadavg()[1]:.0f}.")
