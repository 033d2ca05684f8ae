"""Godwit beside other object stores: the same load on the same disk, by turns."""
from __future__ import annotations

import contextlib
import os
import re
import shutil
import statistics
import subprocess
import tempfile
from collections.abc import Callable, Iterable, Iterator
from typing import Any

import of_peers_costs
from peers import (Certificate, Garage, Godwit, MinIO, Missing, Nginx, Peer, SeaweedFS,
                   uncache)

KINDS: list[type[Peer]] = [Godwit, MinIO, SeaweedFS, Garage, Nginx]
FROM_DISK = ", from the disk"  # ends the name of such a case
# Figures may go into the README from so many rounds of this length. In shorter ones, too few
# objects of 64 MiB are finished.
README_ROUNDS, README_SECONDS = 5, 10
LOAD_LIMITS = 0.5  # A load that uses more than this share of all cores limits the rate.
# What is measured, and the flags of godwit bench for it. Objects to get are few,
# so that they are written soon.
CASES: dict[str, tuple[str, ...]] = {}
for _size, _connections, _put, _got in (("4 KiB", 32, 0, 250),
                                        ("1 MiB", 16, 64, 64),
                                        ("64 MiB", 4, 4, 4)):
    for _what, _objects in (("PUT", _put), ("GET", _got)):
        CASES[f"{_what} {_size}"] = (
            _what.lower(), "--size", _size.replace(" ", ""), "--concurrency",
            str(_connections), "--objects", str(_objects))
    if "MiB" in _size:  # each pass reads every object once
        CASES[f"GET {_size}{FROM_DISK}"] = (
            "get", "--size", _size.replace(" ", ""), "--concurrency", "4", "--objects", str(_got),
            "--requests", str(_got))
CASES["LIST 1,000 keys"] = ("list", "--concurrency", "8", "--bucket",
                            "bench-list")

SYNCED = ("4 KiB", "1 MiB")  # PUTs whose syncs are counted

Figures = dict[str, float]
Got = dict[tuple[str, str], list[Figures | None]]  # by case and peer

# Times the operations of the fastest other store, and of nginx, without TLS.
GOALS = {"PUT 4 KiB": (10, 1.0), "GET 4 KiB": (8, 0.6),
         "PUT 1 MiB": (2.5, 0.7), "GET 1 MiB": (4, 0.7),
         "PUT 64 MiB": (2, 0.6), "GET 64 MiB": (1.5, 0.9)}

# A case and a peer whose ratio would measure the connection instead of the store. FAIR says why.
NOT_COMPARABLE = {("GET 4 KiB", "Garage")}

README_CASES = ("PUT 4 KiB", "GET 4 KiB", "PUT 64 MiB", "GET 64 MiB")
README_MARKS = ("<!-- figures of bench/run.sh peers -->", "<!-- end -->")

FAIR = """\
All are on loopback, over the same disk, and share this machine's cores with the
load, `godwit bench`, which signs requests but not bodies. With TLS, all show the same
P-256 certificate, and the load's own cipher takes a large share of the cores. Garage
has no TLS, so nginx stands in front of it; that nginx's processor time is not counted.

A GET finds its object in the page cache, unless it says "from the disk". Such a round
consists of passes that read each object once, on four connections. Before each pass, all of
the store's files of 128 KiB or more are dropped from the page cache. The clock starts after
the handshakes, but the server's processor time includes them. Godwit caches a large object at its
second read, so the first two reads in "GET 64 MiB" come from the disk too.

For Godwit: on one server its catalogue has small objects once, on no second
folder. Against it: who syncs nothing answers before the bytes are on the disk, who
keeps one copy writes less and loses it with its folder, Garage stores the equal
bodies of the load only once, and nginx checks neither signature nor checksum.

Godwit copies a body twice on its way out, to check every block in between; nginx
without TLS hands the file to the socket. On its way in, Godwit computes an
MD5, two CRCs and the parity, and writes at least 1.5 times the bytes. Where the
disk is the limit, that bounds the ratio; [ceilings](requests.md#ceilings) measures both limits.

The ratio to Garage for GET 4 KiB is not given, because it would not compare the two stores. Garage's
answers to these requests take about 44 ms, nearly all of which is spent waiting for TCP's delayed
acknowledgement. With immediate acknowledgements, the same GET takes 2 ms. Garage's own figures for
that case show the wait, and not what Garage can do.
"""


def start(folder: str, tls: Certificate | None = None,
          names: list[str] | None = None) -> tuple[list[Peer], list[str]]:
    """All that are on this machine, and a sentence on each that is not. Of Godwit's peers,
    only @names, if given."""
    running, missing = [], []
    for kind in KINDS:
        if names is not None and kind is not Godwit and kind.name not in names:
            continue
        try:
            running.append(kind(os.path.join(folder, kind.name.lower()), tls))
        except Missing as program:
            missing.append(f"{kind.name} is not measured: there is no "
                           f"`{program}` on PATH ({kind.install}).")
        except Exception as error:  # one that does not start stops no other
            missing.append(f"{kind.name} is not measured: it did not start.")
            print(f"  {kind.name}: {error}", flush=True)
        else:
            print(f"  {kind.name} {running[-1].says_version()}", flush=True)
    return running, missing


def count_syncs(peer: Peer, size: str) -> str:
    """Syncs for each PUT on one connection, by strace."""
    if shutil.which("strace") is None or not peer.is_store:
        return "not counted"
    trace = os.path.join(tempfile.gettempdir(), f"godwit-syncs-{os.getpid()}")
    tracer = subprocess.Popen(
        ["strace", "-f", "-p", str(peer.pid), "-o", trace, "-e",
         "trace=fsync,fdatasync,syncfs,msync,sync_file_range,open,openat"],
        stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL,
        stderr=subprocess.PIPE, text=True)
    try:
        assert tracer.stderr is not None
        if "attached" not in tracer.stderr.readline():
            return "not counted"
        done = peer.bench("put", "--size", size.replace(" ", ""),
                          "--concurrency", "1", "--duration", "1s")
    finally:
        tracer.terminate()
        tracer.communicate()
    with open(trace, errors="replace") as file:
        text = file.read()
    os.unlink(trace)
    syncs = len(re.findall(r"^\d+ +(?:f|fdata|m)sync\w*\(|^\d+ +sync",
                           text, re.M))
    opened = len(re.findall(r"^\d+ +open.*O_D?SYNC", text, re.M))
    return (f"{syncs / done['ops']:.1f} syncs, {opened / done['ops']:.1f} files "
            "written through")


def read_from_disk(peer: Peer, case: str, seconds: float) -> Figures:
    """Passes over the objects that the case before wrote, for @seconds in all."""
    files, before = peer.large_files(), peer.read_bytes()
    passes: list[Figures] = []

    def total(name: str) -> float:
        return sum(one[name] for one in passes)
    while total("seconds") < seconds:
        uncache(files)
        passes.append(peer.bench(*CASES[case], "--duration", "5m", "--reuse"))
    out = {name: statistics.median(one[name] for one in passes) for name in ("p50_ms", "p99_ms")}
    out["ops_per_s"] = total("ops") / total("seconds")
    out["client_cpu_us_per_op"] = statistics.median(one["client_cpu_us_per_op"] for one in passes)
    if peer.is_store:
        out["server_cpu_us_per_op"] = total("server_cpu_s") * 1e6 / total("ops")
        out["read_per_byte"] = (peer.read_bytes() - before) / total("bytes")
    return out


def run_case(peer: Peer, case: str, seconds: float, again: bool
             ) -> Figures | None:
    """One measurement; None: the peer failed."""
    flags = [*CASES[case], "--duration", f"{seconds * 1000:.0f}ms"]
    if again and not case.startswith("PUT"):
        flags.append("--reuse")
    try:
        figures = (read_from_disk(peer, case, seconds) if case.endswith(FROM_DISK)
                   else peer.bench(*flags))
    except (RuntimeError, subprocess.TimeoutExpired) as error:
        print(f"  {peer.name} {case}: {error}", flush=True)
        return None
    # What one has not synced is not to burden the next one's turn.
    subprocess.run(["sync", "-f", peer.folder], check=False)
    return figures


def measure(running: list[Peer], rounds: int, seconds: float) -> Got:
    got: Got = {}
    for turn in range(rounds):
        for case in CASES:
            for peer in running[turn % len(running):] + running[
                    :turn % len(running)]:
                if peer.is_store or not case.startswith("LIST"):
                    got.setdefault((case, peer.name), []).append(
                        run_case(peer, case, seconds, turn > 0))
        print(f"  round {turn + 1} of {rounds} is done", flush=True)
    return got


def median(values: Iterable[float | None]) -> float | None:
    known = [v for v in values if v is not None]
    return statistics.median(known) if known else None


def figure(rounds: list[Figures | None], name: str) -> float | None:
    return median(r.get(name) if r else None for r in rounds)


def round_ratios(got: Got, case: str, *peers: str) -> list[float]:
    """For each round, how many times the operations of the fastest of @peers Godwit does."""
    out = []
    for turn, ours in enumerate(got[case, "Godwit"]):
        others = [r["ops_per_s"] for name in peers
                  if (r := got[case, name][turn] if (case, name) in got
                      else None)]
        if ours and max(others, default=0) > 0:  # else it did nothing
            out.append(ours["ops_per_s"] / max(others))
    return out


def ratio(got: Got, case: str, *peers: str) -> float | None:
    return median(round_ratios(got, case, *peers))


def text_of(value: float | None) -> str:
    if value is None:
        return "-"
    return f"{value:,.{0 if value >= 100 else 1 if value >= 10 else 2}f}"


def table(names: list[str], cell: Callable[[str, str], str],
          first: str, cases: Iterable[str] | None = None) -> list[str]:
    lines = [f"| {first} | " + " | ".join(names) + " |",
             "|---" * (len(names) + 1) + "|"]
    for case in cases or CASES:
        lines.append(f"| {case} | " + " | ".join(
            cell(case, name) for name in names) + " |")
    return [*lines, ""]


def with_spread(values: list[float]) -> str:
    """The median, and the lowest and highest of @values."""
    if len(values) < 2:
        return text_of(median(values))
    return f"{text_of(median(values))} ({text_of(min(values))} to {text_of(max(values))})"


def ratios(got: Got, peers: list[Peer], cases: Iterable[str] | None = None,
           shown: Callable[[list[float]], str] = with_spread) -> list[str]:
    """@shown makes a cell of the rounds' ratios."""
    def cell(case: str, column: str) -> str:
        peer = column.removeprefix("to ")
        return "not comparable" if (case, peer) in NOT_COMPARABLE else shown(round_ratios(got, case, peer))
    return table([f"to {p.name}" for p in peers], cell, "Godwit's operations a second, as a ratio", cases)


def load_share(rounds: list[Figures | None], cores: int) -> str:
    """How much of the machine the load itself has used."""
    share = median(r["client_cpu_us_per_op"] * r["ops_per_s"] / 1e6 / cores for r in rounds if r)
    if share is None:
        return "-"
    return f"{share:.0%}" + (", the limit" if share > LOAD_LIMITS else "")


def judge(result: Any, got: Got, running: list[Peer]) -> None:
    stores = [p.name for p in running[1:] if p.is_store]
    for case, goals in GOALS.items():
        for whom, names, goal in zip(("the fastest other store", "nginx"),
                                     (stores, ["nginx"]), goals):
            value = ratio(got, case, *names)
            if value is not None:
                result.figure(f"{case} without TLS, to {whom}", value, goal)


def about(running: list[Peer], syncs: dict[str, list[str]]) -> list[str]:
    """Who they are, and what each does for an object."""
    head = ["", "version", "had by", "an object is", "durable when it answers", "source",
            *[f"by strace, for each PUT of {size}" for size in SYNCED]]
    rows = [[p.name, p.says_version(), p.install, p.keeps, p.syncs, p.source,
             *syncs[p.name]] for p in running]
    return ["| " + " | ".join(head) + " |", "|---" * len(head) + "|",
            *["| " + " | ".join(row) + " |" for row in rows], ""]


def tables(got: Got, running: list[Peer]) -> list[str]:
    """All figures of one way to connect."""
    names = [peer.name for peer in running]
    stores = [peer.name for peer in running if peer.is_store]

    def cells(*figures: str) -> Callable[[str, str], str]:
        return lambda case, peer: " / ".join(
            text_of(figure(got.get((case, peer), []), name))
            for name in figures)
    written = table(stores, cells("server_written_per_byte"), "")
    read = table(stores, cells("read_per_byte"), "")
    return [
        *ratios(got, running[1:]),
        "Operations a second:", "", *table(names, cells("ops_per_s"), ""),
        "Time of a request in ms, median / 99th percentile:", "",
        *table(names, cells("p50_ms", "p99_ms"), ""),
        "The server's processor time for each, in microseconds:", "",
        *table(stores, cells("server_cpu_us_per_op"), ""),
        "The load's own share of the machine's processor time. Where it is the limit, the rates say "
        "little about the servers, so compare their processor times above:", "",
        *table(names, lambda case, peer: load_share(got.get((case, peer), []), os.cpu_count() or 1), ""),
        "Bytes written to the disk for each byte stored:", "",
        *[line for line in written if not line.startswith(("| GET", "| LIST"))],
        "Bytes read from the disk for each byte sent:", "",
        *read[:2], *[line for line in read if FROM_DISK in line], "",
        "Each round's operations a second:", "",
        *table(names, lambda case, peer: ", ".join(
            text_of(r["ops_per_s"] if r else None)
            for r in got.get((case, peer), [])) or "-", "")]


def readme_lines(got: Got, running: list[Peer], version: str) -> list[str]:
    """The median ratios of a few cases, what each peer has made durable, and Godwit's @version."""
    medians = ratios(got, running[1:], README_CASES, lambda values: text_of(median(values)))
    durable = f"| on disk when a PUT is answered (Godwit: {running[0].syncs}) | " + " | ".join(
        peer.syncs for peer in running[1:]) + " |"
    return ["", *medians[:-1], durable, "", f"These medians were measured with a build of Godwit {version}.", ""]


def write_readme(path: str, lines: list[str]) -> None:
    """The figures in the README are those of the last run."""
    with open(path, encoding="utf-8") as file:
        text = file.read()
    before, mark, rest = text.partition(README_MARKS[0])
    _, end, after = rest.partition(README_MARKS[1])
    if mark and end:
        with open(path, "w", encoding="utf-8") as file:
            file.write("\n".join([before + mark, *lines, end + after]))


@contextlib.contextmanager
def started(https: bool, names: list[str] | None = None
            ) -> Iterator[tuple[list[Peer], list[str]]]:
    """What start() gives, in a folder of its own."""
    with contextlib.ExitStack() as stack:
        folder = stack.enter_context(tempfile.TemporaryDirectory(prefix="godwit-peers.", dir="/tmp"))
        tls = Certificate(os.path.join(folder, "certificate")) if https else None
        running, missing = start(folder, tls, names)
        for peer in running:
            stack.callback(peer.stop)
        yield running, missing


def bench_tls(result: Any, rounds: int, seconds: float, readme: str) -> None:
    with started(https=True) as (running, missing):
        syncs = {peer.name: [count_syncs(peer, size) for size in SYNCED]
                 for peer in running}
        got = measure(running, rounds, seconds)
        result.text += [*missing, *[""] * bool(missing), *about(running, syncs), FAIR,
                        *tables(got, running)]
    result.write()
    if running[1:] and rounds >= README_ROUNDS and seconds >= README_SECONDS:
        write_readme(readme, readme_lines(got, running, running[0].says_version()))


def bench_plain(result: Any, rounds: int, seconds: float, names: list[str] | None) -> None:
    with started(https=False, names=names) as (running, missing):
        got = measure(running, rounds, seconds)
        judge(result, got, running)
        result.text += [*missing, "The stores and the method are those of [the run with TLS](#peers).", "",
                        *tables(got, running)]
    result.write()


def bench_costs(result: Any, rounds: int, seconds: float, large_bytes: int) -> None:
    with started(https=True, names=[MinIO.name]) as (running, missing):
        if missing:
            raise RuntimeError(missing[0])
        result.text += of_peers_costs.measure(result, running, rounds, seconds, large_bytes)
    result.write()
