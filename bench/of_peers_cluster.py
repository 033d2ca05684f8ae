"""Three servers on wires with a delay, with TLS to clients and between them: operations,
processor time and disk writes by thread, and bytes on the network for each byte stored;
MinIO beside Godwit where it is."""
import os
import shutil
import statistics
import subprocess
import tempfile
import time
import urllib.parse
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import artefacts
import machine
import of_peers
from rig.cluster import netlab
from rig.authorities import Holder
from rig.cluster.cluster import ACCESS, SECRET, Cluster
from of_peers import MIXED, text_of
from peers import START_S, Certificate, Godwit, MinIO, bench, duration, sync
from rig.s3.s3http import S3
from rig.server import GODWIT, environment
from threads import Watch, total, written

NEAR_MS, FAR_MS = 0.2, 5.0  # round trips
SERVERS = 3
# Flags of godwit bench; as many connections to each server.
CASES = {f"{what} {size}": (what.lower(), "--size", size.replace(" ", ""),
                            "--concurrency", connections, "--objects",
                            put if what == "PUT" else got)
         for size, connections, put, got in (
             ("4 KiB", "11", "0", "1000"),
             ("1 MiB", "5", "32", "32"), ("64 MiB", "1", "2", "2"))
         for what in ("PUT", "GET")}
# So many that small objects share chunks.
CASES["PUT 4 KiB, busy"] = ("put", "--size", "4KiB", "--concurrency", "32")
CASES["LIST 1,000 keys"] = ("list", "--concurrency", "3", "--bucket",
                            "bench-list")
CASES[MIXED] = ("warp", "--objects", str(of_peers.MIXED_OBJECTS // SERVERS))
CASES_AT = {NEAR_MS: list(CASES), FAR_MS: ["PUT 4 KiB", "GET 4 KiB", "PUT 64 MiB", "GET 64 MiB"]}
WIRE = os.path.join(os.path.dirname(GODWIT), "bench", "bench_wire")
SHOWN = 0.01  # of the time or the bytes: threads with less are left out
# Servers are quiet when they have used less than this part of a core for so
# long. A case waits for that at most SETTLE_S.
QUIET_SHARE, QUIET_S, SETTLE_S = 0.15, 0.3, 5.0
RATE_GOALS = {"GET 64 MiB": 1.2, "PUT 64 MiB": 1.4, MIXED: 1.3}  # times MinIO's rate
WRITTEN_GOAL = 10  # bytes on the disks for each byte of a small object
PAIRS = 30  # of a PUT and a GET, through each server

Figures = dict[str, Any]


class Servers:
    """What both have in common: where they are, and how they end."""

    name = ""
    keys = (ACCESS, SECRET)
    endpoints: list[str]
    pids: list[int]
    ca: str

    def __init__(self) -> None:
        self.folder = tempfile.mkdtemp(prefix="godwit-peers.")
        self.authority = Holder("bench")

    def certify(self, host: netlab.Host) -> Certificate:
        tls = Certificate(os.path.join(self.folder, f"tls-{host.number}"), host.address,
                          self.authority)
        self.ca = tls.ca
        return tls

    def bench(self, endpoint: str, *flags: str) -> dict[str, float]:
        return bench(endpoint, self.keys, *flags, "--ca", self.ca)

    def sent(self) -> float | None:
        """Bytes between the servers so far, if they tell that."""
        return None

    def stop(self) -> None:
        shutil.rmtree(self.folder)


class GodwitServers(Servers):
    name = "Godwit"

    def __init__(self, lab: netlab.Lab) -> None:
        super().__init__()
        self.cluster = Cluster(SERVERS, lab=lab, flags=["--segment-bytes", "0"], start=False)
        for member in self.cluster.members:
            tls = self.certify(member.host)
            member.more, member.ca = ["--tls-cert", tls.cert, "--tls-key", tls.key], tls.ca
        try:
            self.cluster.start()
        except BaseException:
            self.stop()
            raise
        self.endpoints = [m.endpoint for m in self.cluster.members]
        self.pids = [m.process.pid for m in self.cluster.members]

    def sent(self) -> float:
        out = 0.0
        for member in self.cluster.members:
            with member.open("/-/metrics", START_S) as reply:
                lines = dict(line.rsplit(" ", 1) for line in
                             reply.read().decode().splitlines())
            out += float(lines["godwit_peers_sent_bytes_total"])
        return out

    def stop(self) -> None:
        super().stop()
        self.cluster.close()


class MinIOServers(Servers):
    """Two drives on each, 4+2 over all."""

    name = "MinIO"

    def __init__(self, lab: netlab.Lab) -> None:
        program = shutil.which("minio")
        assert program
        super().__init__()
        hosts = [lab.host() for _ in range(SERVERS)]
        drives = [f"https://{host.address}:9000{self.folder}/{host.number}-{i}"
                  for host in hosts for i in (1, 2)]
        self.processes = [host.spawn(
            [program, "server", "--quiet", "--certs-dir", self.certify(host).folder,
             "--address", f"{host.address}:9000", *drives],
            os.path.join(self.folder, f"log-{host.number}"),
            environment(HOME=self.folder, **MinIO.settings_of(ACCESS, SECRET)))
            for host in hosts]
        self.endpoints = [f"https://{host.address}:9000" for host in hosts]
        self.pids = [process.pid for process in self.processes]
        end = time.monotonic() + START_S
        for endpoint in self.endpoints:
            while True:
                try:
                    self.bench(endpoint, "put", "--duration", "10ms")
                    break
                except RuntimeError:
                    if time.monotonic() > end:
                        self.stop()
                        raise
                    time.sleep(0.2)

    def stop(self) -> None:
        for process in self.processes:
            process.term()
        super().stop()


def prepare(servers: Servers) -> None:
    """One writes what all read."""
    for case, flags in CASES.items():
        if flags[0] != "put" and case != MIXED:
            servers.bench(servers.endpoints[0], *of_peers.preparation(flags))


def flags_of(case: str, server: int) -> tuple[str, ...]:
    """The mixed load deletes objects, so each server's part of it has its own."""
    if case != MIXED:
        return CASES[case]
    connections = len(range(server, of_peers.MIXED_CONNECTIONS, SERVERS))
    return (*CASES[case], "--concurrency", str(connections), "--bucket", f"bench-mixed-{server}")


def load_all(servers: Servers, flags: Callable[[int], tuple[str, ...]]) -> list[dict[str, float]]:
    """Loads all servers at once, each with the @flags for its number."""
    with ThreadPoolExecutor(SERVERS) as pool:
        return list(pool.map(lambda n: servers.bench(servers.endpoints[n], *flags(n)), range(SERVERS)))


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


def take_turn(servers: Servers, running: list[Servers], case: str, seconds: float) -> Figures | None:
    """One measurement; None: a server failed."""
    try:
        if case == MIXED:
            load_all(servers, lambda n: of_peers.preparation(flags_of(case, n)))
        sync(servers.folder)
        settle(running)
        return run(servers, case, of_peers.seconds_of(case, seconds))
    except (RuntimeError, OSError, subprocess.TimeoutExpired) as error:
        print(f"  {servers.name} {case}: {error}", flush=True)
        return None


def run(servers: Servers, case: str, seconds: float) -> Figures | None:
    """All servers are loaded at once."""
    more = (*duration(seconds), *(() if case.startswith("PUT") else ("--reuse",)))
    before, watch, disks = servers.sent(), Watch(servers.pids), Watch(servers.pids, written)
    began = machine.counters(servers.folder)
    done = load_all(servers, lambda n: (*flags_of(case, n), *more))
    of_machine = machine.used(began, machine.counters(servers.folder))
    kinds, writes, after = watch.used(), disks.used(), servers.sent()
    ops, moved = (sum(d[name] for d in done) for name in ("ops", "bytes"))
    if ops == 0:
        print(f"  {servers.name} {case}: no operation ended in time", flush=True)
        return None
    return {**of_machine, "ops_per_s": sum(d["ops_per_s"] for d in done),
            "p50_ms": statistics.median(d["p50_ms"] for d in done),
            "p99_ms": max(d["p99_ms"] for d in done),
            "cpu_us": total(kinds) * 1e6 / ops,
            "cpu_by_thread": {name: sum(each) * 1e6 / ops for name, each in kinds.items()},
            "written": total(writes) / moved,
            "written_by_thread": {name: sum(each) / moved for name, each in writes.items()},
            "sent": None if after is None or before is None else (after - before) / moved}


def read_after_write(servers: Servers) -> list[float]:
    """For each server, the median time in ms of a GET that follows the PUT of
    its object at once; the fastest server comes first."""
    medians = []
    for endpoint in servers.endpoints:
        url = urllib.parse.urlsplit(endpoint)
        s3, times = S3(url.hostname, url.port, *servers.keys, ca=servers.ca), []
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


def at(got: Got, trip: float) -> of_peers.Got:
    """The rounds at one distance, by case and store."""
    return {(case, name): rounds for (distance, case, name), rounds in got.items() if distance == trip}


def by_thread(got: Got, trip: float, key: str, cases: list[str]) -> list[str]:
    """A table of Godwit's figure @key for each kind of thread."""
    def spent(name: str, case: str) -> float:
        return middle(got[trip, case, "Godwit"], lambda r: r[key].get(name, 0.0)) or 0.0

    names = {n for case in cases for r in got[trip, case, "Godwit"] if r
             for n in r[key]}
    cost = {(n, case): spent(n, case) for n in names for case in cases}
    sums = {case: sum(cost[n, case] for n in names) or 1.0 for case in cases}
    share = {n: max(cost[n, case] / sums[case] for case in cases)
             for n in names}
    return ["| thread | " + " | ".join(cases) + " |",
            "|---" * (len(cases) + 1) + "|",
            *["| " + " | ".join([n, *(text_of(cost[n, case])
                                      for case in cases)]) + " |"
              for n in sorted(names, key=lambda n: -share[n])
              if share[n] >= SHOWN], ""]


def page(got: Got, pairs: Pairs, names: list[str]) -> list[str]:
    out = []
    for trip, cases in CASES_AT.items():
        columns = [(f"{name}, {title}", name, key) for key, title in (
            ("ops_per_s", "operations a second"), ("p99_ms", "p99 in ms"),
            ("cpu_us", "µs of processor for each"),
            ("written", "bytes written to disks for each byte"))
            for name in names] + [
            ("Godwit, bytes between servers for each byte", "Godwit", "sent")]
        out += [f"## A round trip of {trip:g} ms between servers", "",
                *of_peers.ratios(at(got, trip), names[1:], cases), *of_peers.flagged(at(got, trip)),
                "| | " + " | ".join(title for title, _, _ in columns) + " |",
                "|---" * (len(columns) + 1) + "|"]
        for case in cases:
            out.append(f"| {case} | " + " | ".join(text_of(middle(
                got[trip, case, name], lambda r, key=key: r.get(key)))
                for _, name, key in columns) + " |")
        out += ["", "The idle share of the cores / of the disk:", "",
                *of_peers.table(names, lambda case, name, trip=trip: of_peers.idle_cell(got[trip, case, name]), "", cases)]
        out += ["A GET right after the PUT of its object, on an otherwise "
                "idle cluster; the median in ms for each server:", "",
                *[f"- {name}: " + ", ".join(map(text_of, pairs[trip, name]))
                  for name in names]]
        out += ["", "Godwit's processor time for each operation by thread, in "
                "µs, all servers together:", "",
                *by_thread(got, trip, "cpu_by_thread", cases),
                "The bytes that Godwit writes to disks for each byte, by thread:", "",
                *by_thread(got, trip, "written_by_thread", [case for case in cases if case.startswith("PUT")])]
    return out


def goals(result: Any, got: Got) -> None:
    for trip, cases in CASES_AT.items():
        for case in (case for case in RATE_GOALS if case in cases):
            ratios = of_peers.round_ratios(at(got, trip), case, "MinIO")
            if ratios and of_peers.is_comparable(at(got, trip), case, "MinIO"):
                result.ratio(f"{case} at {trip:g} ms, operations a second over MinIO's", ratios, RATE_GOALS[case])
        for case in ("PUT 4 KiB", "PUT 4 KiB, busy"):
            if small := middle(got.get((trip, case, "Godwit"), []), lambda r: r["written"]):
                result.figure(f"{case}, at {trip:g} ms, bytes written for each byte", small,
                              WRITTEN_GOAL, at_least=False)


def readme_lines(got: Got, rounds: int, version: str) -> list[str]:
    near = at(got, NEAR_MS)
    return ["", f"The next table compares three servers with three of MinIO. Both have 4+2 and TLS, and {NEAR_MS:g} ms between their servers, "
            "which all share one disk and its cores.", "",
            *of_peers.table(list(of_peers.README_CASES), lambda _, case: of_peers.ratio_cell(near, case, "MinIO"),
                            "three servers", ["to MinIO"]),
            of_peers.readme_caption(rounds, version), ""]


def measure(result: Any, rounds: int, seconds: float, readme: str) -> None:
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
            for trip, cases in CASES_AT.items():
                for a in lab.hosts:
                    for b in lab.hosts:
                        if a is not b:
                            lab.link(a, b, one_way=True, delay=trip / 2000)
                for servers in running:
                    settle(running)
                    pairs[trip, servers.name] = read_after_write(servers)
                for turn in range(rounds):
                    for case in cases:
                        for servers in reversed(running) if turn % 2 else running:
                            got.setdefault((trip, case, servers.name), []).append(
                                take_turn(servers, running, case, seconds))
                    print(f"  {trip:g} ms: round {turn + 1} of {rounds} is "
                          "done", flush=True)
        finally:
            for servers in running:
                servers.stop()
    goals(result, got)
    result.text += [
        "Each server is loaded by a process of its own; all of them, the load "
        "and the wires share this machine's cores. Bytes between servers are "
        "counted before TLS. Each case begins when all servers are quiet, so "
        "reclaiming the space of replaced objects is mostly not counted.", "",
        "Each server has 11 connections for objects of 4 KiB, and 32 when it is busy. "
        "The objects of 4 KiB that are read were written by a busy server, so most are in "
        "shared chunks.", "",
        of_peers.ABOUT_MIXED, artefacts.METHOD,
        "Both stores use TLS 1.3, to their clients and between their servers.", "",
        "Of Godwit's threads, raft-log writes the catalogue's log, meta-apply its WAL, "
        "meta-keeper its database, mirror-fast its mirror on the drives, drive-writer the "
        "shards, and drive-supply the zeros of new segments.", "", *page(got, pairs, [s.name for s in running])]
    result.write()
    if len(running) > 1 and of_peers.is_for_readme(rounds, seconds):
        of_peers.write_readme(readme, result.name, readme_lines(got, rounds, Godwit.says_build().split()[1]))
    else:
        print("  The README is left alone, because MinIO is missing, or the rounds are too few or too short.")
