"""What an erasure costs a store with 1 GiB of large objects and 30,000 small ones,
and how much space the small ones take after most of them were deleted."""
import random
import time
from typing import Any

from peers import bench
from rig.server import Server
from rig.util import eventually

MIB = 1 << 20
SMALL, SMALL_BYTES = 30000, 16384
LARGE, LARGE_BYTES = 256, 4 * MIB


def total(server: Server, name: str) -> float:
    return float(sum(v for k, v in server.metrics().items() if k.startswith(name)))


def written(server: Server) -> int:
    with open(f"/proc/{server.pid}/io", encoding="ascii") as file:
        return next(int(line.split()[1]) for line in file if line.startswith("write_bytes"))


def fill(server: Server, bucket: str, count: int, size: int, connections: int) -> list[str]:
    bench(server.endpoint, server.credentials, "get", "--bucket", bucket, "--objects", str(count),
          "--size", str(size), "--concurrency", str(connections), "--duration", "10ms")
    keys: list[str] = sorted(server.raw().list_keys(bucket))
    return random.Random(1).sample(keys, len(keys))


def delete(server: Server, keys: list[str], count: int) -> None:
    client = server.client()
    for left in range(count, 0, -1000):
        client.delete_objects(Bucket="small", Delete={
            "Objects": [{"Key": keys.pop()} for _ in range(min(left, 1000))]})


def erase(server: Server, target: str) -> dict[tuple[str, str], float]:
    def counters() -> dict[tuple[str, str], float]:
        return {("time to the receipt", "s"): time.monotonic(),
                ("processor time", "s"): total(server, "process_cpu_seconds_total"),
                ("written in all", "MiB"): written(server) / MIB,
                ("of that, zeros", "MiB"): total(server, "godwit_drive_wiped_bytes_total") / MIB}
    before = counters()
    server.cli("erase", target, "--wait", timeout=3600)
    return {what: now - before[what] for what, now in counters().items()}


def space_after_deleting(server: Server, keys: list[str]) -> float:
    """Deletes nine tenths, and returns the live bytes for each byte that is left."""
    def settled() -> bool:
        moved = total(server, "godwit_bundled_moved_total")
        time.sleep(3)
        return (moved == total(server, "godwit_bundled_moved_total") and
                total(server, "godwit_catalogue_garbage") == 0)
    delete(server, keys, len(keys) * 9 // 10)
    eventually(settled, timeout=600)
    return total(server, "godwit_drive_live_bytes") / (len(keys) * SMALL_BYTES)


def one_round(server: Server) -> dict[tuple[str, str], float]:
    got: dict[tuple[str, str], float] = {}

    def case(name: str, target: str) -> None:
        got.update({(f"{name}: {what}", unit): value
                    for (what, unit), value in erase(server, target).items()})
    small = fill(server, "small", SMALL, SMALL_BYTES, 256)
    usual = total(server, "godwit_drive_live_bytes") / (SMALL * SMALL_BYTES)
    large = fill(server, "large", LARGE, LARGE_BYTES, 8)
    case("one object of 16 KiB, the first erasure", f"s3://small/{small.pop()}")
    case("one more of 16 KiB", f"s3://small/{small.pop()}")
    case("one of 4 MiB", f"s3://large/{large.pop()}")
    delete(server, small, SMALL // 100)
    case("one of 16 KiB, after 300 random ones were deleted", f"s3://small/{small.pop()}")
    server.restart()
    case("one of 16 KiB, after a restart", f"s3://small/{small.pop()}")
    server.cli("erase", "s3://large", "--recursive", "--wait", timeout=3600)
    got["space of small objects after 90% were deleted, against their usual space", "times"] = (
        space_after_deleting(server, small) / usual)
    return got


def measure(result: Any, flags: list[str], rounds: int) -> None:
    runs = []
    for _ in range(rounds):
        server = Server(flags=flags + ["--gc-delay", "1s", "--gc-interval", "1s"])
        try:
            runs.append(one_round(server))
        finally:
            server.close()
    for what, unit in runs[0]:
        result.measured(what, [run[what, unit] for run in runs], unit)
    result.text.append(
        "One server with 4+2 on six folders of one disk holds 256 objects of 4 MiB and 30,000 of\n"
        "16 KiB. Each case is `godwit erase --wait`, which looks twice a second. What is written\n"
        "includes the catalogue's log, rewritten shared chunks, and new segment files.")
    result.write()
