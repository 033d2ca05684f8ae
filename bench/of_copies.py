"""A link that catches up, and a migration from MinIO, each beside `rclone sync` between the
same two stores. BENCH_OBJECTS is the number of small objects, and BENCH_LARGE_MIB the size of
all large ones together."""
import contextlib
import os
import statistics
import subprocess
import tempfile
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from typing import Any, NamedTuple

from of_links import add_remote, await_idle
from of_moves import wait_for
from peers import MinIO, ratio, uncache
from rig.s3.s3http import S3
from rig.server import Server, environment

MIB = 1 << 20
LARGE_MIB = 64
VERSIONING = b"<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"
# These save requests. rclone still has the MD5 of each object verified.
RCLONE_FLAGS = ["--checksum", "--fast-list", "--s3-no-check-bucket"]


class Load(NamedTuple):
    name: str
    objects: int
    size: int
    transfers: int  # of rclone; more made it no faster on two cores
    goal: float


LOADS = [Load("small", int(os.environ.get("BENCH_OBJECTS", 4000)), 4096, 64, 1.5),
         Load("large", max(1, int(os.environ.get("BENCH_LARGE_MIB", 2048)) // LARGE_MIB), LARGE_MIB * MIB, 4, 1.2)]

METHOD = """The migration leads from MinIO to a Godwit, and is timed until all bytes and headers are there.
The link leads from one Godwit to another, and is timed until it has compared both buckets.
Before each copy, its source's drives are dropped from the page cache.
All programs share this machine's processors and disk."""


class Cost(NamedTuple):
    """Each is in seconds."""
    elapsed: float
    processor: float  # the mean over all cores
    disk: float  # with a request under way


def clocks() -> Cost:
    with open("/proc/stat", encoding="ascii") as file:
        user, nice, system, _, _, irq, softirq = map(int, file.readline().split()[1:8])
    busy = (user + nice + system + irq + softirq) / os.sysconf("SC_CLK_TCK") / (os.cpu_count() or 1)
    device = os.stat(tempfile.gettempdir()).st_dev
    disk_ms = 0
    with contextlib.suppress(FileNotFoundError), \
            open(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/stat", encoding="ascii") as file:
        disk_ms = int(file.read().split()[9])
    return Cost(time.monotonic(), busy, disk_ms / 1000)


def cost_of(work: Callable[[], object], source_folder: str) -> Cost:
    """The job neither pays for the writes of its predecessor, nor gains from its reads."""
    os.sync()
    uncache([os.path.join(folder, name) for folder, _, names in os.walk(source_folder) for name in names])
    before = clocks()
    work()
    return Cost(*(end - start for start, end in zip(before, clocks())))


def rclone_remote(endpoint: str, keys: tuple[str, str]) -> str:
    return f":s3,provider=Minio,endpoint='{endpoint}',access_key_id='{keys[0]}',secret_access_key='{keys[1]}':"


def rclone_sync(load: Load, source: str, target: str) -> None:
    subprocess.run(["rclone", "sync", "--config", "", *RCLONE_FLAGS, "--transfers", str(load.transfers),
                    source, target], check=True,
                   env={name: value for name, value in environment().items() if name != "AWS_CA_BUNDLE"})


def make_versioned(store: S3, bucket: str) -> None:
    assert store.request("PUT", bucket).status == 200
    assert store.request("PUT", bucket, query={"versioning": ""}, body=VERSIONING).status == 200


def fill(store: S3, load: Load) -> None:
    """Gives each object random bytes of its own."""
    def put(number: int) -> int:
        status: int = store.put(load.name, f"{number:06}", os.urandom(load.size), payload="UNSIGNED-PAYLOAD").status
        return status

    make_versioned(store, load.name)
    with ThreadPoolExecutor(4) as threads:
        assert set(threads.map(put, range(load.objects))) == {200}


def migrate(new: Server, bucket: str) -> None:
    new.cli("move", "start", "old", bucket)
    wait_for(new.raw(), lambda move: move["last"]["done_ms"] and
             not move["last"]["only_listed"] and not move["away_bytes"])


def link(here: Server, bucket: str) -> None:
    here.cli("link", "add", bucket, "there/linked")
    await_idle(here)


def one_round(old: MinIO, load: Load, flags: list[str], rclone_first: bool) -> dict[str, Cost]:
    """What rclone takes from MinIO is the source of the link."""
    with contextlib.closing(Server(flags=flags)) as here, contextlib.closing(Server(flags=flags)) as there:
        copies = [(here, "synced"), (there, "synced"), (there, "linked")]
        for server, bucket in copies:
            make_versioned(server.raw(), bucket)
        add_remote(here, "old", old.endpoint, old.keys)
        add_remote(here, "there", there.endpoint, there.credentials)
        origin = rclone_remote(old.endpoint, old.keys) + load.name
        near, far = (rclone_remote(server.endpoint, server.credentials) + "synced" for server in (here, there))
        pairs: list[list[tuple[str, Callable[[], object]]]] = [
            [("a migration", lambda: migrate(here, load.name)),
             ("rclone from MinIO", lambda: rclone_sync(load, origin, near))],
            [("a link", lambda: link(here, "synced")), ("rclone from Godwit", lambda: rclone_sync(load, near, far))]]
        costs = {}
        for pair, source_folder in zip(pairs, (old.folder, os.path.dirname(here.drive(0)))):
            for name, work in pair[::-1] if rclone_first else pair:
                costs[name] = cost_of(work, source_folder)
                if name == "a migration":  # It would go on listing the old store.
                    here.cli("job", "pause", "move-names")
        originals = S3("127.0.0.1", old.port, *old.keys).list_keys(load.name)
        for server, bucket in *copies, (here, load.name):
            assert server.raw().list_keys(bucket) == originals, bucket
    return costs


def measure_load(result: Any, old: MinIO, load: Load, flags: list[str], rounds: int) -> list[str]:
    """Returns rows for the table of how busy the machine was."""
    fill(S3("127.0.0.1", old.port, *old.keys), load)
    got = [one_round(old, load, flags, number % 2 == 1) for number in range(rounds)]
    amount, unit = (load.objects, "/s") if load.name == "small" else (load.objects * LARGE_MIB, "MiB/s")
    costs = {name: [one[name] for one in got] for name in got[0]}
    rates = {name: [amount / cost.elapsed for cost in costs[name]] for name in costs}
    for name, values in rates.items():
        result.measured(f"{load.name} objects by {name}", values, unit)
    for ours, theirs in ("a link", "rclone from Godwit"), ("a migration", "rclone from MinIO"):
        result.figure(f"{load.name} objects, {ours} / rclone sync", ratio(rates[ours], rates[theirs]), load.goal)
    return [f"| {load.name} objects by {name} | {statistics.median(c.processor / c.elapsed for c in each):.0%} "
            f"| {statistics.median(c.disk / c.elapsed for c in each):.0%} |" for name, each in costs.items()]


def measure(result: Any, flags: list[str], rounds: int) -> None:
    version = subprocess.check_output(["rclone", "version"], text=True).splitlines()[0]
    with tempfile.TemporaryDirectory(prefix="godwit-copies.", dir="/tmp") as folder:
        old = MinIO(os.path.join(folder, "old"))
        try:
            busy = [row for load in LOADS for row in measure_load(result, old, load, flags, rounds)]
        finally:
            old.stop()
    small, large = LOADS
    result.text += ["| measured | processors busy | disk busy |", "|---|---|---|", *busy, "",
                    f"There are {small.objects:,} small objects of 4 KiB, and {large.objects} large ones of "
                    f"{LARGE_MIB} MiB. Each has random bytes of its own.",
                    f"The peer is {version} with `{' '.join(RCLONE_FLAGS)}`. It makes {small.transfers} transfers at "
                    f"a time of small objects, and {large.transfers} of large ones.", METHOD, ""]
    result.write()
