"""How long a cluster takes to grow and to shrink when the servers' links are the bottleneck, against
the time that the busiest link needs for its own shards."""
import collections
import contextlib
import os
import statistics
import subprocess
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any, NamedTuple

from rig.cluster import netlab
from rig.cluster.changing import explain
from rig.cluster.cluster import Cluster, Member

LINK_BYTES_PER_S = 10_000_000
MTU = 9000  # so that headers take under 1% of a link
OBJECT_BYTES = 4 << 20
OBJECTS = int(os.environ.get("BENCH_OBJECTS", "512"))
FLAGS = ["--segment-bytes", "0", "--drives", "2"]
TIME_GOAL, LEADER_GOAL = 1.3, 1.05

Places = dict[tuple[int, int, int], tuple[int, int]]  # by object, chunk and slot: the server and the bytes


class Outcome(NamedTuple):
    seconds: float
    least_seconds: float
    leader_bytes: int
    leader_own_bytes: int


def ends_of(member: Member) -> list[tuple[str | None, str]]:
    """Returns the namespace and the device of both ends of a server's link."""
    return [(member.host.namespace, "eth0"), (None, member.host.namespace)]


def add_server(c: Cluster) -> Member:
    member = c.add(f"z{len(c.members) + 1}")
    for namespace, device in ends_of(member):
        netlab.ip("link", "set", device, "mtu", str(MTU), namespace=namespace)
    return member


def limit_link(member: Member) -> None:
    for namespace, device in ends_of(member):
        subprocess.run(["tc", *(["-n", namespace] if namespace else []), "qdisc", "replace", "dev", device, "root", "tbf",
                        "rate", f"{LINK_BYTES_PER_S}bps", "burst", "256k", "latency", "50ms"], check=True)


def link_bytes(member: Member) -> int:
    total = 0
    for direction in "rx", "tx":
        with open(f"/sys/class/net/{member.host.namespace}/statistics/{direction}_bytes") as file:
            total += int(file.read())
    return total


def places(member: Member) -> Places:
    server_of = {drive["id"]: drive["server"] for drive in member.status()["cluster"]["drives"]}
    return {(key, number, shard["slot"]): (server_of[shard["drive"]], shard["bytes"]) for key in range(OBJECTS)
            for number, chunk in enumerate(explain(member, str(key))["chunks"]) for shard in chunk["shards"]}


def leader_of(c: Cluster) -> Member:
    status = c.members[0].status()
    address = next(row["address"] for row in status["cluster"]["servers"] if row["id"] == status["catalogue"]["leader"])
    return next(member for member in c.members if member.peer_address == address)


def order(member: Member, *words: str) -> None:
    result = member.cli(*words, timeout=1800)
    assert result.returncode == 0, result


@contextlib.contextmanager
def filled_cluster() -> Iterator[Cluster]:
    with Cluster(0, FLAGS, start=False) as c:
        for _ in range(4):
            add_server(c)
        c.start()
        assert c.raw(0).request("PUT", "bkt").status == 200
        body = os.urandom(OBJECT_BYTES)
        with ThreadPoolExecutor(4) as pool:
            assert set(pool.map(lambda key: c.raw(key % 4).put("bkt", str(key), body).status, range(OBJECTS))) == {200}
        for member in c.members:
            limit_link(member)
        yield c


def timed(c: Cluster, change: Callable[[Member], None]) -> Outcome:
    """The operator works at a follower, so that the leader's link carries none of the commands' own questions."""
    leader = leader_of(c)
    console = next(member for member in c.members if member is not leader)
    before, leader_before, began = places(console), link_bytes(leader), time.monotonic()
    change(console)
    order(console, "cluster", "rebalance")
    seconds, leader_bytes = time.monotonic() - began, link_bytes(leader) - leader_before
    assert leader_of(c) is leader, "the leader has changed"
    sent: collections.Counter[int] = collections.Counter()
    received: collections.Counter[int] = collections.Counter()
    for shard, (server, size) in places(console).items():
        if server != before[shard][0]:
            sent[before[shard][0]] += size
            received[server] += size
    return Outcome(seconds, max(*sent.values(), *received.values()) / LINK_BYTES_PER_S, leader_bytes,
                   sent[leader.number] + received[leader.number])


def grow(c: Cluster, count: int) -> Outcome:
    def join(console: Member) -> None:
        for member, token in zip(newcomers, tokens):
            member.spawn(console.peer_address, token)
        for member in newcomers:
            member.wait_ready()

    newcomers = [add_server(c) for _ in range(count)]
    tokens = [c.members[0].token() for _ in newcomers]
    for member in newcomers:
        limit_link(member)
    return timed(c, join)


def drain_newest(c: Cluster, count: int) -> Outcome:
    def drain(console: Member) -> None:
        for number in numbers:
            order(console, "node", "drain", str(number))

    numbers = [row["id"] for row in c.members[0].status()["cluster"]["servers"]][-count:]
    return timed(c, drain)


def one_round() -> dict[str, Outcome]:
    with filled_cluster() as c:
        outcomes = {"4 to 5 servers": grow(c, 1)}
    with filled_cluster() as c:
        return outcomes | {"4 to 8 servers": grow(c, 4), "draining 4 of 8": drain_newest(c, 4)}


def measure(result: Any) -> None:
    if why := netlab.why_not():
        raise RuntimeError(why)
    rounds = [one_round() for _ in range(result.rounds)]
    for change in rounds[0]:
        outcomes = [each[change] for each in rounds]
        result.measured(f"{change}: time", [each.seconds for each in outcomes], "s")
        result.measured(f"{change}: what the busiest link needs", [each.least_seconds for each in outcomes], "s")
        result.figure(f"{change}: time, of what the busiest link needs",
                      statistics.median(each.seconds / each.least_seconds for each in outcomes), TIME_GOAL, False)
        result.figure(f"{change}: bytes on the leader's link, of its own shards",
                      statistics.median(each.leader_bytes / each.leader_own_bytes for each in outcomes), LEADER_GOAL, False)
    result.text.append(
        f"Each server has two drives, a zone and a network namespace of its own. `tc tbf` limits its link to "
        f"{LINK_BYTES_PER_S // 10**6} MB/s in each direction, with packets of {MTU} bytes. Four servers hold {OBJECTS} objects "
        f"of {OBJECT_BYTES >> 20} MiB (BENCH_OBJECTS) at 4+2, and no client works. The time runs from the start of the new "
        "servers, or from the first `godwit node drain`, until `godwit cluster rebalance` ends. A server's own shards are those "
        "that it has lost or gained by then, as `godwit explain` shows them. "
        "The leader's link also carries about 0.2 MB/s of heartbeats, polls and changes of the layout, "
        "and the copies that are cancelled when a further server or drain makes a new plan.")
    result.write()
