"""PUTs of small objects with the default --bundle and without, taking turns: on
one server, and on three, where objects of 4 KiB share chunks, too."""
import contextlib
from collections.abc import Iterator
from typing import Any

from rig.cluster import cluster
from peers import bench
from rig.server import Server

LIMITS = {"without": "0", "with": "128KiB"}
ONE = (("16 KiB", 32), ("16 KiB", 256), ("64 KiB", 32), ("64 KiB", 256))
THREE = (("4 KiB", 32), ("4 KiB", 256), ("64 KiB", 256))


@contextlib.contextmanager
def one(flags: list[str]) -> Iterator[tuple[Any, ...]]:
    """Its address, keys, and the addresses of all."""
    server = Server(flags=flags)
    try:
        yield server.endpoint, server.credentials, [server.endpoint]
    finally:
        server.close()


@contextlib.contextmanager
def three(flags: list[str]) -> Iterator[tuple[Any, ...]]:
    with cluster.Cluster(3, flags=["--drives", "2", "--ec", "4+2"] + flags) as c:
        all_of = [member.endpoint for member in c.members]
        yield all_of[0], (cluster.ACCESS, cluster.SECRET), all_of


def measure(result: Any, flags: list[str], rounds: int, seconds: float) -> None:
    got: dict[str, list[dict[str, float]]] = {}
    for _ in range(rounds):
        for name, start, cases in (("one server", one, ONE),
                                   ("three", three, THREE)):
            for how, limit in LIMITS.items():
                with start(flags + ["--bundle", limit]) as (at, keys, all_of):
                    for size, connections in cases:
                        case = f"{size}, {connections} connections, {name}"
                        got.setdefault(f"{case}, {how}", []).append(bench(
                            at, keys, "put", "--size", size.replace(" ", ""),
                            "--concurrency", str(connections), "--duration",
                            f"{seconds * 1000:.0f}ms", "--servers",
                            ",".join(all_of)))
    for case, runs in got.items():
        result.measured(f"PUT {case}", [r["ops_per_s"] for r in runs], "/s")
        result.measured("written for each byte",
                        [r["server_written_per_byte"] for r in runs], "bytes")
    result.write()
