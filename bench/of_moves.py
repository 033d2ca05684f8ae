"""How fast a move takes the names of an old store, and how much later an object
arrives while its bytes are still there. The old store is MinIO if it is on PATH,
and otherwise a second Godwit."""
import contextlib
import json
import os
import re
import shutil
import statistics
import tempfile
import time
from collections.abc import Callable
from typing import Any

from of_links import add_remote
from peers import Godwit, MinIO, Peer, ratio
from rig.s3.s3http import S3
from rig.server import Server

BUCKET, OBJECTS, READS = "old", 5000, 200


def wait_for(raw: S3, ready: Callable[[Any], bool]) -> None:
    while not ready(json.loads(raw.request("GET", path="/-/moves").body)["moves"][0]):
        time.sleep(0.02)


def move_seconds(new: Server) -> tuple[float, float]:
    """Returns the time until the move is ready, and until all headers are here."""
    raw, start = new.raw(), time.monotonic()
    new.cli("move", "start", "old", BUCKET)
    wait_for(raw, lambda move: move["state"] == "ready")
    names = time.monotonic() - start
    wait_for(raw, lambda move: move["last"]["only_listed"] == 0)
    return names, time.monotonic() - start


def metadata_seconds(old: S3) -> float:
    """Returns the time of the listing that a move needs."""
    query, start = {"versions": "", "metadata": "true"}, time.monotonic()
    while marker := re.search(rb"<NextKeyMarker>([^<[]+)", old.request("GET", BUCKET, query=query).body):
        query["key-marker"] = marker[1].decode()
    return time.monotonic() - start


def read_ms(store: S3, key: str) -> float:
    """Objects are so small that their first byte and their last come together."""
    start = time.monotonic()
    assert store.get(BUCKET, key).status == 200
    return (time.monotonic() - start) * 1000


def one_round(old: Peer, flags: list[str]) -> dict[str, float]:
    direct, start = S3("127.0.0.1", old.port, *old.keys), time.monotonic()
    keys = list(direct.list_keys(BUCKET))
    listed = len(keys) / (time.monotonic() - start)
    with_metadata = metadata_seconds(direct)
    with contextlib.closing(Server(flags=flags)) as new:
        add_remote(new, "old", old.endpoint, old.keys)
        new.cli("job", "pause", "move-bytes")
        (names, headers), through = move_seconds(new), new.raw()
        times = [(read_ms(direct, key), read_ms(through, key)) for key in keys[:READS]]
    return {"names listed by the old store": listed,
            "names listed by it with their metadata": OBJECTS / with_metadata,
            "names taken by a move": OBJECTS / names,
            "names taken, with Expires and checksums": OBJECTS / headers,
            "time of a GET from the old store": statistics.median(t[0] for t in times),
            "time of a GET through Godwit": statistics.median(t[1] for t in times)}


def measure(result: Any, flags: list[str], rounds: int) -> None:
    with tempfile.TemporaryDirectory(prefix="godwit-moves.", dir="/tmp") as folder:
        old = (MinIO if shutil.which("minio") else Godwit)(os.path.join(folder, "old"))
        try:
            old.bench("get", "--bucket", BUCKET, "--size", "4096", "--objects", str(OBJECTS),
                      "--duration", "10ms")
            got = [one_round(old, flags) for _ in range(rounds)]
        finally:
            old.stop()
    series = {name: [one[name] for one in got] for name in got[0]}
    for name, values in series.items():
        result.measured(name, values, "ms" if name.startswith("time") else "/s")
    listed, _, moved, _, direct, through = series.values()
    result.figure("names taken / bare listing", ratio(moved, listed), 0.5)
    result.figure("first byte, through Godwit / from the old store",
                  ratio(through, direct), 1.2, at_least=False)
    result.text += [f"The old store is {old.name}, on loopback, with {OBJECTS:,} objects of 4 KiB.",
                    "A move cannot be faster than the listing with metadata. MinIO omits Expires and",
                    "checksums from it, so a second pass asks for each version with a HEAD.", ""]
    result.write()
