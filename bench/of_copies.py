"""A link that catches up, and a migration from MinIO, each beside `rclone sync` between the
same two stores. BENCH_OBJECTS is the number of small objects, and BENCH_LARGE_MIB the size of
all large ones together."""
from __future__ import annotations

import contextlib
import os
import subprocess
import tempfile
import time
from collections.abc import Callable
from typing import Any

from of_links import add_remote, await_idle
from of_moves import wait_for
from peers import MinIO, bench, ratio
from rig.s3.s3http import S3
from rig.server import Server, environment

MIB = 1 << 20
LARGE_MIB = 64
LOADS = {"small": (int(os.environ.get("BENCH_OBJECTS", 20_000)), 4096),
         "large": (max(1, int(os.environ.get("BENCH_LARGE_MIB", 2048)) // LARGE_MIB), LARGE_MIB * MIB)}
VERSIONING = b"<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"

METHOD = """The migration leads from MinIO to a Godwit, and is timed until all bytes and headers are there.
The link leads from one Godwit to another, and is timed until it has compared both buckets.
rclone has its default settings. All programs share this machine's processors and disk."""


def seconds_of(work: Callable[[], object]) -> float:
    os.sync()  # Otherwise it would pay for the writes of its predecessor.
    start = time.monotonic()
    work()
    return time.monotonic() - start


def rclone_remote(endpoint: str, keys: tuple[str, str]) -> str:
    return f":s3,provider=Minio,endpoint='{endpoint}',access_key_id='{keys[0]}',secret_access_key='{keys[1]}':"


def rclone_sync(source: str, target: str) -> None:
    subprocess.run(["rclone", "sync", "--config", "", source, target], check=True,
                   env={name: value for name, value in environment().items() if name != "AWS_CA_BUNDLE"})


def make_versioned(store: S3, bucket: str) -> None:
    assert store.request("PUT", bucket).status == 200
    assert store.request("PUT", bucket, query={"versioning": ""}, body=VERSIONING).status == 200


def migrate(new: Server, bucket: str) -> None:
    new.cli("move", "start", "old", bucket)
    wait_for(new.raw(), lambda move: move["last"]["done_ms"] and
             not move["last"]["only_listed"] and not move["away_bytes"])


def link(here: Server, bucket: str) -> None:
    here.cli("link", "add", bucket, "there/linked")
    await_idle(here)


def one_round(old: MinIO, load: str, flags: list[str], rclone_first: bool) -> dict[str, float]:
    """Returns the seconds of each job. What rclone takes from MinIO is the source of the link."""
    with contextlib.closing(Server(flags=flags)) as here, contextlib.closing(Server(flags=flags)) as there:
        copies = [(here, "synced"), (there, "synced"), (there, "linked")]
        for server, bucket in copies:
            make_versioned(server.raw(), bucket)
        add_remote(here, "old", old.endpoint, old.keys)
        add_remote(here, "there", there.endpoint, there.credentials)
        near, far = (rclone_remote(server.endpoint, server.credentials) + "synced" for server in (here, there))
        pairs: list[list[tuple[str, Callable[[], object]]]] = [
            [("a migration", lambda: migrate(here, load)),
             ("rclone from MinIO", lambda: rclone_sync(rclone_remote(old.endpoint, old.keys) + load, near))],
            [("a link", lambda: link(here, "synced")), ("rclone from Godwit", lambda: rclone_sync(near, far))]]
        seconds = {}
        for name, work in (job for pair in pairs for job in (pair[::-1] if rclone_first else pair)):
            seconds[name] = seconds_of(work)
            if name == "a migration":  # It would go on listing the old store.
                here.cli("job", "pause", "move-names")
        for server, bucket in *copies, (here, load):
            assert len(list(server.raw().list_keys(bucket))) == LOADS[load][0], bucket
    return seconds


def measure_load(result: Any, old: MinIO, load: str, flags: list[str], rounds: int) -> None:
    count, size = LOADS[load]
    make_versioned(S3("127.0.0.1", old.port, *old.keys), load)
    bench(old.endpoint, old.keys, "get", "--bucket", load, "--size", str(size), "--objects", str(count),
          "--duration", "10ms", "--concurrency", "16" if load == "small" else "4")
    got = [one_round(old, load, flags, number % 2 == 1) for number in range(rounds)]
    amount, unit = (count, "/s") if load == "small" else (count * LARGE_MIB, "MiB/s")
    rates = {name: [amount / one[name] for one in got] for name in got[0]}
    for name, values in rates.items():
        result.measured(f"{load} objects by {name}", values, unit)
    for ours, theirs in ("a link", "rclone from Godwit"), ("a migration", "rclone from MinIO"):
        result.figure(f"{load} objects, {ours} / rclone sync", ratio(rates[ours], rates[theirs]), 1.5)


def measure(result: Any, flags: list[str], rounds: int) -> None:
    version = subprocess.check_output(["rclone", "version"], text=True).splitlines()[0]
    with tempfile.TemporaryDirectory(prefix="godwit-copies.", dir="/tmp") as folder:
        old = MinIO(os.path.join(folder, "old"))
        try:
            for load in LOADS:
                measure_load(result, old, load, flags, rounds)
        finally:
            old.stop()
    result.text += [f"There are {LOADS['small'][0]:,} small objects of 4 KiB, and {LOADS['large'][0]} large ones of "
                    f"{LARGE_MIB} MiB. The peer is {version}.", METHOD, ""]
    result.write()
