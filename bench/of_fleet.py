"""A fleet against three servers: what its readings and connections cost, and what
other clients feel when it returns after an outage. bench_fleet.c plays the devices."""
import json
import os
import re
import resource
import shutil
import statistics
import subprocess
import tempfile
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from typing import Any

from rig.edge import edge_device
from rig.cluster import netlab
from edge.fleet import enrol
from of_peers import text_of
from of_peers_cluster import MinIOServers
from rig.cluster.cluster import ACCESS, SECRET
from rig.cluster.tls_cluster import start_cluster
from rig.server import GODWIT, Server, environment
from threads import Watch, total
from rig.util import eventually

DEVICES = [int(n) for n in os.environ.get("BENCH_DEVICES", "1000 10000").split()]
PROGRAMS = os.path.join(os.path.dirname(GODWIT), "bench")
SERVERS = 3
BACKLOG = 60  # an hour of one reading a minute
SINGLES = 10  # rounds of one reading each, for a thousand devices
SEALED_BYTES = 340  # of a reading of bench_fleet.c
BUCKET = "sensors"
VERSION = re.compile(r"<Version>.*?<Key>(.*?)</Key>.*?<ETag>.*?([0-9a-f]{32})", re.S)
MARKERS = re.compile(r"<NextKeyMarker>(.*?)<.*?<NextVersionIdMarker>(.*?)<", re.S)

Figures = dict[str, Any]


class Member(Server):
    # Linux shares the cores equally between sessions. In separate ones, the
    # devices of one server would take time from the clients of another.
    own_session = False


def enrol_all(server: Server, count: int, path: str, policy: str | None, recipient: str) -> None:
    s3 = server.client()
    for bucket in (BUCKET, "other"):
        s3.create_bucket(Bucket=bucket)
    # A reading that was stored twice would be seen as a second version.
    s3.put_bucket_versioning(Bucket=BUCKET, VersioningConfiguration={"Status": "Enabled"})
    edge_device.edge(server, "group", "all", "--bucket", BUCKET, "--recipient", recipient)
    if policy:
        edge_device.edge(server, "policy", "--group", "all", "--set", policy)
    code = edge_device.edge(server, "enroll", "--group", "all", "--limit", str(count)).split()[-1]
    with ThreadPoolExecutor(16) as pool, open(path, "wb") as file:
        for prefix, identity in pool.map(lambda _: enrol(server, code), range(count)):
            file.write(prefix.encode() + b"\n" + identity)


class Fleet:
    """The simulated devices, which are enrolled and not yet connected."""

    def __init__(self, servers: list[Server], count: int, folder: str,
                 policy: str | None = None, nice: int = 19, recipient: str = edge_device.AGE) -> None:
        self.servers = servers
        self.ledger = os.path.join(folder, "ledger")
        identities = os.path.join(folder, "identities")
        enrol_all(servers[0], count, identities, policy, recipient)
        self.process = subprocess.Popen(
            ["nice", "-n", str(nice), os.path.join(PROGRAMS, "bench_fleet"), identities,
             recipient, self.ledger, *(str(s.port) for s in servers)],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, bufsize=1)
        self.order("leave")  # which it answers when it has read the identities

    def order(self, text: str) -> Figures:
        assert self.process.stdin and self.process.stdout
        print(text, file=self.process.stdin)
        answer = self.process.stdout.readline()
        if not answer:
            raise RuntimeError(f"bench_fleet ended at '{text}'")
        return dict(json.loads(answer))

    def deliver(self, order: str = "deliver") -> Figures:
        """Adds processor seconds: of the servers by thread, and of the devices."""
        servers, own = Watch(s.pid for s in self.servers), Watch([self.process.pid])
        done = self.order(order)
        return {**done, "kinds": servers.used(), "own": total(own.used())}

    def close(self) -> None:
        self.process.kill()
        self.process.wait()

    def check(self) -> int:
        """Returns the number of readings, if each is stored once and unchanged."""
        s3 = self.servers[-1].raw()
        connection, query, stored = s3.connect(), {"versions": ""}, []
        while True:
            page = s3.request("GET", BUCKET, query=query, connection=connection).body.decode()
            stored += [f"{key} {etag}\n" for key, etag in VERSION.findall(page)]
            if "<IsTruncated>true" not in page:
                break
            query["key-marker"], query["version-id-marker"] = MARKERS.findall(page)[0]
        with open(self.ledger) as file:
            sent = sorted(file)
        if sorted(stored) != sent:
            raise RuntimeError(f"{len(sent)} readings were sent and {len(stored)} are stored; "
                               f"{len(set(sent) - set(stored))} are missing or changed")
        return len(sent)


def memory_kib(servers: list[Server]) -> int:
    """Resident memory, without that of mapped files."""
    kib = 0
    for server in servers:
        with open(f"/proc/{server.pid}/status") as file:
            kib += int(re.findall(r"RssAnon:\s+(\d+)", file.read())[0])
    return kib


@contextmanager
def other_clients(servers: list[Server]) -> Iterator[dict[str, list[float]]]:
    """Runs a client that writes and one that reads. Afterwards, the result has
    their times in ms."""
    times: dict[str, list[float]] = {}
    with ExitStack() as stack:
        probes = {}
        for what in ("PUT", "GET"):
            out = stack.enter_context(tempfile.NamedTemporaryFile("r"))
            probes[what] = out, stack.enter_context(subprocess.Popen(
                [os.path.join(PROGRAMS, "bench_probe"), what.lower(), "other",
                 servers[0].tls_ca, *(s.endpoint for s in servers)],
                stdin=subprocess.PIPE, stdout=stack.enter_context(open(out.name, "w")),
                env=environment(AWS_ACCESS_KEY_ID=ACCESS, AWS_SECRET_ACCESS_KEY=SECRET)))
            eventually(out.readline, 30, what="a connected client")
        yield times
        for what, (out, probe) in probes.items():
            probe.communicate()
            if probe.returncode != 0:
                raise RuntimeError(f"another client's {what} failed")
            times[what] = sorted(int(line) / 1000 for line in out)


def per_core(runs: list[Figures]) -> float:
    return float(sum(r["stored"] for r in runs) / sum(total(r["kinds"]) for r in runs))


def run(count: int, seconds: float) -> Figures:
    got: Figures = {}
    with ExitStack() as stack:
        folder = stack.enter_context(tempfile.TemporaryDirectory(prefix="godwit-bench.", dir="/tmp"))
        servers = start_cluster(stack, folder, ["--segment-bytes", "0"], [{}] * SERVERS, Member)
        fleet = Fleet(servers, count, folder)
        stack.callback(fleet.close)

        def send(readings: int) -> Figures:
            fleet.order(f"spool {readings}")
            return fleet.deliver()

        empty = memory_kib(servers)
        got["connect"] = fleet.deliver()
        got["singles"] = [send(1)]
        got["open"] = sum(s.metrics()["godwit_connections"] for s in servers)
        if got["open"] < count:
            raise RuntimeError(f"only {got['open']:.0f} of {count} devices are connected")
        got["idle_kib"] = (memory_kib(servers) - empty) / count
        got["singles"] += [send(1) for _ in range(SINGLES * 1000 // max(count, 1000))]
        got["batches"] = send(BACKLOG)
        fleet.order("leave")
        fleet.order(f"spool {BACKLOG}")
        with other_clients(servers) as got["before"]:
            time.sleep(seconds)
        with other_clients(servers) as got["during"]:
            got["rush"] = fleet.deliver()
        got["after_kib"] = (memory_kib(servers) - empty) / count
        got["readings"] = fleet.check()
    return got


def slowdown(got: Figures, what: str) -> float:
    return float(statistics.median(got["during"][what]) / statistics.median(got["before"][what]))


def rows(got: Figures) -> dict[str, float]:
    rush = got["rush"]
    out = {
        "readings a second for each core: one in each request": per_core(got["singles"]),
        f"the same: {BACKLOG} in each request": per_core([got["batches"]]),
        "the same: in the rush, with handshakes": per_core([rush]),
        "ms of processor for a device's handshake and report":
            total(got["connect"]["kinds"]) * 1000 / got["connect"]["handshakes"],
        "KiB for each idle device": got["idle_kib"],
        "the same after the rush, with the caches that it has filled": got["after_kib"],
        "seconds until the rush is delivered": rush["seconds"],
        "processor seconds in the rush: the servers": total(rush["kinds"]),
        "the same: the simulated devices": rush["own"],
        "handshakes in the rush": rush["handshakes"],
        "requests that were refused": rush["refusals"],
        "attempts that failed, as when a device gives up waiting for its handshake": rush["failures"]}
    for what in ("GET", "PUT"):
        for when in ("before", "during"):
            times = got[when][what]
            out[f"ms of another client's {what} {when} the rush: median"] = statistics.median(times)
        out[f"the same: 99th percentile of {what}"] = times[len(times) * 99 // 100]
    return {**out, "readings that were checked": got["readings"]}


def minio_per_core(rounds: int, seconds: float) -> list[float]:
    """Single PUTs for each second of the servers' processor time, in each round."""
    def put(endpoint: str) -> float:
        return servers.bench(endpoint, "put", "--size", str(SEALED_BYTES), "--concurrency", "11",
                             "--objects", "0", "--duration", f"{seconds * 1000:.0f}ms")["ops"]

    rates = []
    with ExitStack() as stack:
        lab = stack.enter_context(netlab.Lab())
        if not lab.separate:
            raise RuntimeError(f"no network for MinIO's servers: {lab.why}")
        servers = MinIOServers(lab)
        stack.callback(servers.stop)
        pool = stack.enter_context(ThreadPoolExecutor(SERVERS))
        for _ in range(rounds):
            watch = Watch(servers.pids)
            rates.append(sum(pool.map(put, servers.endpoints)) / total(watch.used()))
    return rates


def goals(result: Any, count: int, got: Figures, minio: list[float]) -> None:
    of = f"{count:,} devices: "
    if minio:
        for what, runs in (("one in each request", got["singles"]),
                           (f"{BACKLOG} in each request", [got["batches"]]),
                           ("in the rush, with handshakes", [got["rush"]])):
            result.figure(f"{of}readings for each core over MinIO's PUTs, {what}",
                          per_core(runs) / statistics.median(minio), 10)
    result.figure(of + "memory for each idle device", got["idle_kib"], 64, at_least=False,
                  unit=" KiB")
    for what in ("GET", "PUT"):
        result.figure(f"{of}median {what} of another client, during the rush over before",
                      slowdown(got, what), 2, at_least=False)


METHOD = f"""\
**A reading is an object of its own** in every figure: 200 bytes, sealed to {SEALED_BYTES}, in a bucket with
versioning. None is gathered. Each has been committed by a majority of the three servers when it is acknowledged.
At the end, every reading must be listed as exactly one version with the MD5 of what was sent.

MinIO runs as three servers with 4+2 and TLS. It takes unversioned objects of the same size as single PUTs, over 33
connections that stay open, so its figure includes no handshakes.

Each device has its own key, certificate and connection, and a third of the devices start at each server. They follow
the agent's deadlines, and try the next server and then pause when one refuses them. Each first connects and reports,
and then delivers single readings and one batch of {BACKLOG}. For **the rush**, all disconnect and return at the same
instant with {BACKLOG} readings each, which is one a minute for an hour, and then report. Real agents return more
gently, because their pauses spread them over up to five minutes.

A figure for each core is the readings divided by the processor time of all three servers. Memory is the growth of the
servers' resident memory from before the first connection; it leaves out the kernel's sockets. The two other clients
each send 40 requests a second for an object of 4 KiB, over TLS. A request that stalls also counts for those that it
holds up. The servers, the devices and the clients share this machine's cores and disk, which separate machines would
not; the devices have the lowest priority.
"""


def measure(result: Any, rounds: int, seconds: float) -> None:
    _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    minio = minio_per_core(rounds, seconds) if shutil.which("minio") else []
    if minio:
        result.measured("MinIO, single PUTs for each core", minio, "/s")
    else:
        result.text += ["MinIO is not measured: there is no `minio` on PATH.", ""]
    columns = []
    for count in DEVICES:
        got = run(count, seconds)
        goals(result, count, got, minio)
        columns.append(rows(got))
    table = ["| devices | " + " | ".join(f"{count:,}" for count in DEVICES) + " |",
             "|---" * (len(DEVICES) + 1) + "|",
             *(f"| {name} | " + " | ".join(text_of(c[name]) for c in columns) + " |"
               for name in columns[0])]
    print("\n".join(table), flush=True)
    result.text += [*table, "", METHOD]
    result.write()
