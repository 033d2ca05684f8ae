"""What a pass of the job prover costs in processor time and network bytes, on one server and on three."""
import contextlib
import time
from collections.abc import Iterator
from typing import Any, NamedTuple

import threads
from rig.cluster.cluster import Cluster
from rig.jobs import run_job
from rig.server import Server
from rig.storage.proofs import proof

GIB = 1 << 30
# Without bundles each small object has a chunk of its own, which is the costliest case.
FLAGS = ["--segment-bytes", "0", "--scrub-interval", "0", "--bundle", "0"]
SENT = "godwit_peers_sent_bytes_total"
IDLE_SECONDS = 2


class Load(NamedTuple):
    name: str
    object_bytes: int
    objects: int


class Cost(NamedTuple):
    seconds: float
    processor_seconds: float
    sent_bytes: float


LOADS = Load("8 MiB", 8 << 20, 128), Load("16 KiB", 16 << 10, 8192)


@contextlib.contextmanager
def store_of(count: int) -> Iterator[dict[Any, int]]:
    """Gives the servers with the ids of their processes."""
    if count > 1:
        with Cluster(count, flags=[*FLAGS, "--drives", "2"]) as cluster:
            yield {member: member.process.pid for member in cluster.members}
        return
    server = Server(flags=FLAGS)
    try:
        yield {server: server.pid}
    finally:
        server.close()


def sent_bytes(server: Any) -> float:
    lines = server.raw().request("GET", path="/-/metrics").body.decode().splitlines()
    return sum(float(line.split()[-1]) for line in lines if line.startswith(SENT))


def counters(servers: dict[Any, int]) -> Cost:
    return Cost(time.perf_counter(), sum(map(threads.process_seconds, servers.values())), sum(map(sent_bytes, servers)))


def cost_since(before: Cost, servers: dict[Any, int]) -> Cost:
    return Cost(*(now - then for now, then in zip(counters(servers), before)))


def one_pass(servers: dict[Any, int], idle: Cost) -> Cost:
    """Returns what a pass costs beyond what the idle servers spend in that time."""
    first, began_ms = next(iter(servers)), time.time() * 1000
    before = counters(servers)
    run_job(first, "prover")
    cost = cost_since(before, servers)
    if proof(first)["proved_ms"] < began_ms - 1:
        raise RuntimeError("the pass has not proved every chunk")
    share = cost.seconds / idle.seconds
    return Cost(cost.seconds, cost.processor_seconds - share * idle.processor_seconds, cost.sent_bytes - share * idle.sent_bytes)


def measure_store(result: Any, count: int, load: Load) -> None:
    with store_of(count) as servers:
        filled = next(iter(servers)).cli("bench", "get", "--bucket", "proved", "--size", str(load.object_bytes), "--objects",
                                         str(load.objects), "--concurrency", "16", "--duration", "10ms", timeout=1800)
        if filled.returncode != 0:
            raise RuntimeError(filled.stderr)
        time.sleep(IDLE_SECONDS)  # The catalogue and its mirror finish their work.
        before = counters(servers)
        time.sleep(IDLE_SECONDS)
        idle = cost_since(before, servers)
        costs = [one_pass(servers, idle) for _ in range(result.rounds)]
    gib = load.objects * load.object_bytes / GIB
    what = f"{'one server' if count == 1 else f'{count} servers'}, objects of {load.name}"
    result.measured(f"{what}: processor time for each GiB", [c.processor_seconds / gib for c in costs], "s")
    if count > 1:
        result.measured(f"{what}: network bytes for each GiB", [c.sent_bytes / (1 << 20) / gib for c in costs], "MiB")
    result.measured(f"{what}: chunks proved in a second", [load.objects / c.seconds for c in costs], "chunks")


def measure(result: Any) -> None:
    for count in 1, 3:
        for load in LOADS:
            measure_store(result, count, load)
    result.text.append(
        "Each store has six drives and the code 4+2, and no client works. A round is one `godwit job run prover --wait`, which takes no rests. "
        "A GiB means a GiB of objects, for which the drives read 1.5 GiB of large shards, or 3 GiB of the copies of small ones. The stores hold "
        + " or ".join(f"{load.objects} objects of {load.name}" for load in LOADS) + ", each in a chunk of its own. "
        "The figures are sums over all servers, less what the idle servers spend in the same time. "
        "The network bytes include the catalogue's log, but not the overhead of TLS and TCP. A single server sends none.")
    result.write()
