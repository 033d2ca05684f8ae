"""Three servers on wires with a delay: operations, processor time by thread, and
bytes on the network for each byte stored; MinIO beside Godwit where it is."""
from __future__ import annotations

import os
import shutil
import statistics
import subprocess
import tempfile
import time
import urllib.parse
import urllib.request
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import netlab
from cluster import ACCESS, SECRET, Cluster
from of_peers import text_of
from peers import START_S, MinIO, bench
from s3http import S3
from server import GODWIT, environment
from threads import Kinds, Watch, total

ROUND_TRIPS_MS = (0.2, 5.0)
SERVERS = 3
# Flags of godwit bench; as many connections to each server.
CASES = {f"{what} {size}": (what.lower(), "--size", size.replace(" ", ""),
                            "--concurrency", connections, "--objects",
                            put if what == "PUT" else got)
         for size, connections, put, got in (
             ("4 KiB", "11", "0", "1000"), ("64 KiB", "11", "0", "1000"),
             ("1 MiB", "5", "32", "32"), ("64 MiB", "1", "2", "2"))
         for what in ("PUT", "GET")}
CASES["LIST 1,000 keys"] = ("list", "--concurrency", "3", "--bucket",
                            "bench-list")
WIRE = os.path.join(os.path.dirname(GODWIT), "bench", "bench_wire")
OF_SERVER = {"sent": "godwit_peers_sent_bytes_total",
             "written": "godwit_written_bytes_total"}
SHOWN = 0.01  # of the time: threads with less are left out
# Servers are quiet when they have used less than this part of a core for so
# long. A case waits for that at most SETTLE_S.
QUIET_SHARE, QUIET_S, SETTLE_S = 0.15, 0.3, 20.0
PAIRS = 30  # of a PUT and a GET, through each server

Figures = dict[str, Any]


class Servers:
    """What both have in common: where they are, and how they end."""

    name = ""
    keys = (ACCESS, SECRET)
    endpoints: list[str]
    pids: list[int]

    def counted(self) -> dict[str, float]:
        """Bytes so far, of all; nothing where they are not told."""
        return {}

    def stop(self) -> None:
        raise NotImplementedError


class GodwitServers(Servers):
    name = "Godwit"

    def __init__(self, lab: netlab.Lab) -> None:
        self.cluster = Cluster(SERVERS, lab=lab, flags=[
            "--segment-bytes", "0"])
        self.endpoints = [m.endpoint for m in self.cluster.members]
        self.pids = [m.process.pid for m in self.cluster.members]

    def counted(self) -> dict[str, float]:
        out = dict.fromkeys(OF_SERVER, 0.0)
        for endpoint in self.endpoints:
            with urllib.request.urlopen(f"{endpoint}/-/metrics") as reply:
                lines = dict(line.rsplit(" ", 1) for line in
                             reply.read().decode().splitlines())
            for name, metric in OF_SERVER.items():
                out[name] += float(lines[metric])
        return out

    def stop(self) -> None:
        self.cluster.close()


class MinIOServers(Servers):
    """Two drives on each, 4+2 over all."""

    name = "MinIO"

    def __init__(self, lab: netlab.Lab) -> None:
        program = shutil.which("minio")
        assert program
        self.folder = tempfile.mkdtemp(prefix="godwit-minio.", dir="/tmp")
        hosts = [lab.host() for _ in range(SERVERS)]
        drives = [f"http://{host.address}:9000{self.folder}/{host.number}-{i}"
                  for host in hosts for i in (1, 2)]
        self.processes = [host.spawn(
            [program, "server", "--quiet", "--address",
             f"{host.address}:9000", *drives],
            os.path.join(self.folder, f"log-{host.number}"),
            environment(HOME=self.folder, **MinIO.settings_of(ACCESS, SECRET)))
            for host in hosts]
        self.endpoints = [f"http://{host.address}:9000" for host in hosts]
        self.pids = [process.pid for process in self.processes]
        end = time.monotonic() + START_S
        for endpoint in self.endpoints:
            while True:
                try:
                    bench(endpoint, self.keys, "put", "--duration", "10ms")
                    break
                except RuntimeError:
                    if time.monotonic() > end:
                        self.stop()
                        raise
                    time.sleep(0.2)

    def stop(self) -> None:
        for process in self.processes:
            process.term()
        shutil.rmtree(self.folder)


def prepare(servers: Servers) -> None:
    """One writes what all read."""
    for what, *flags in CASES.values():
        if what != "put":
            bench(servers.endpoints[0], servers.keys, what, *flags,
                  "--duration", "10ms")


def settle(running: list[Servers]) -> None:
    """Waits for the work that earlier cases have left. A PUT replaces objects,
    whose space is reclaimed later; that must not count as the next case's."""
    end = time.monotonic() + SETTLE_S
    while time.monotonic() < end:
        watch = Watch(pid for servers in running for pid in servers.pids)
        time.sleep(QUIET_S)
        if total(watch.used()) < QUIET_SHARE * QUIET_S * len(running):
            return
    print("  the servers did not become quiet", flush=True)


def run(servers: Servers, case: str, seconds: float) -> Figures | None:
    """All servers are loaded at once. None: one failed."""
    what, *flags = CASES[case]
    if what != "put":
        flags.append("--reuse")
    watch, before = Watch(servers.pids), servers.counted()
    try:
        with ThreadPoolExecutor(SERVERS) as pool:
            done = list(pool.map(lambda endpoint: bench(
                endpoint, servers.keys, what, *flags, "--duration",
                f"{seconds * 1000:.0f}ms"), servers.endpoints))
    except (RuntimeError, subprocess.TimeoutExpired) as error:
        print(f"  {servers.name} {case}: {error}", flush=True)
        return None
    after, kinds = servers.counted(), watch.used()
    ops, moved = (sum(d[name] for d in done) for name in ("ops", "bytes"))
    return {"ops_per_s": sum(d["ops_per_s"] for d in done),
            "p99_ms": max(d["p99_ms"] for d in done),
            "cpu_us": total(kinds) * 1e6 / ops, "kinds": kinds, "ops": ops,
            **{name: (after[name] - before[name]) / moved for name in after}}


def read_after_write(servers: Servers) -> list[float]:
    """For each server, the median time in ms of a GET that follows the PUT of
    its object at once; the fastest server comes first."""
    medians = []
    for endpoint in servers.endpoints:
        url = urllib.parse.urlsplit(endpoint)
        s3, times = S3(url.hostname, url.port, *servers.keys), []
        for pair in range(PAIRS):
            body = str(pair).encode()
            s3.put("godwit-bench", "read-after-write", body)
            began = time.monotonic()
            if s3.get("godwit-bench", "read-after-write").body != body:
                raise RuntimeError(f"{servers.name}: a GET missed its PUT")
            times.append((time.monotonic() - began) * 1000)
        medians.append(statistics.median(times))
    return sorted(medians)


Pairs = dict[tuple[float, str], list[float]]
Got = dict[tuple[float, str, str], list[Figures | None]]


def middle(rounds: list[Figures | None],
           value: Callable[[Figures], float | None]) -> float | None:
    known = [v for r in rounds if r and (v := value(r)) is not None]
    return statistics.median(known) if known else None


def by_thread(got: Got, trip: float) -> list[str]:
    """Microseconds of each kind of thread for each operation."""
    def spent(name: str, case: str) -> float:
        def of(r: Figures) -> float:
            kinds: Kinds = r["kinds"]
            return sum(kinds.get(name, [])) * 1e6 / float(r["ops"])
        return middle(got[trip, case, "Godwit"], of) or 0.0

    names = {n for case in CASES for r in got[trip, case, "Godwit"] if r
             for n in r["kinds"]}
    cost = {(n, case): spent(n, case) for n in names for case in CASES}
    sums = {case: sum(cost[n, case] for n in names) or 1.0 for case in CASES}
    share = {n: max(cost[n, case] / sums[case] for case in CASES)
             for n in names}
    return ["| thread | " + " | ".join(CASES) + " |",
            "|---" * (len(CASES) + 1) + "|",
            *["| " + " | ".join([n, *(text_of(cost[n, case])
                                      for case in CASES)]) + " |"
              for n in sorted(names, key=lambda n: -share[n])
              if share[n] >= SHOWN], ""]


def page(got: Got, pairs: Pairs, names: list[str]) -> list[str]:
    out = []
    for trip in ROUND_TRIPS_MS:
        columns = [(f"{name}, {title}", name, key) for key, title in (
            ("ops_per_s", "operations a second"), ("p99_ms", "p99 in ms"),
            ("cpu_us", "µs of processor for each"))
            for name in names] + [
            ("Godwit, bytes between servers for each byte", "Godwit", "sent"),
            ("written to disks for each byte", "Godwit", "written")]
        out += [f"## A round trip of {trip:g} ms between servers", "",
                "| | " + " | ".join(title for title, _, _ in columns) + " |",
                "|---" * (len(columns) + 1) + "|"]
        for case in CASES:
            out.append(f"| {case} | " + " | ".join(text_of(middle(
                got[trip, case, name], lambda r, key=key: r.get(key)))
                for _, name, key in columns) + " |")
        out += ["", "A GET right after the PUT of its object, on an otherwise "
                "idle cluster; the median in ms for each server:", "",
                *[f"- {name}: " + ", ".join(map(text_of, pairs[trip, name]))
                  for name in names]]
        out += ["", "Godwit's processor time for each operation by thread, in "
                "µs, all servers together:", "", *by_thread(got, trip)]
    return out


def measure(result: Any, rounds: int, seconds: float) -> None:
    got: Got = {}
    pairs: Pairs = {}
    kinds: list[type[Servers]] = [GodwitServers]
    if shutil.which("minio"):
        kinds.append(MinIOServers)
    else:
        result.text += ["MinIO is not measured: there is no `minio` on PATH.",
                        ""]
    with netlab.Lab(wire=WIRE) as lab:
        if not lab.separate:
            raise RuntimeError(f"no wires between servers: {lab.why}")
        running: list[Servers] = []
        try:
            for kind in kinds:
                running.append(kind(lab))
                prepare(running[-1])
            for trip in ROUND_TRIPS_MS:
                for a in lab.hosts:
                    for b in lab.hosts:
                        if a is not b:
                            lab.link(a, b, one_way=True, delay=trip / 2000)
                for servers in running:
                    settle(running)
                    pairs[trip, servers.name] = read_after_write(servers)
                for turn in range(rounds):
                    for case in CASES:
                        for servers in running:
                            settle(running)
                            got.setdefault((trip, case, servers.name), []
                                           ).append(run(servers, case, seconds))
                    print(f"  {trip:g} ms: round {turn + 1} of {rounds} is "
                          "done", flush=True)
        finally:
            for servers in running:
                servers.stop()
    result.text += [
        "Each server is loaded by a process of its own; all of them, the load "
        "and the wires share this machine's cores. Bytes between servers are "
        "counted before TLS. Each case begins when all servers are quiet, so "
        "reclaiming the space of replaced objects is mostly not counted.", "",
        "Godwit always encrypts between servers, by TLS 1.3. MinIO runs "
        "without TLS here, since it has one port for clients and servers, and "
        "the clients of both use plain HTTP. So Godwit's figures include "
        "encrypting and decrypting each byte between servers, and MinIO's do "
        "not.", "", *page(got, pairs, [s.name for s in running])]
    result.write()
