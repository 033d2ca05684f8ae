"""Godwit beside other object stores: the same load on the same disk, by turns."""
import contextlib
import dataclasses
import os
import re
import shutil
import statistics
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterable, Iterator
from typing import Any

import artefacts
import machine
import of_peers_costs
from peers import (Certificate, Garage, Godwit, MinIO, Missing, Nginx, Peer, SeaweedFS,
                   duration, sync, uncache)

KINDS: list[type[Peer]] = [Godwit, MinIO, SeaweedFS, Garage, Nginx]
SCRATCH = "/tmp"
FROM_DISK = ", from the disk"  # ends the name of such a case
MIXED = "mixed, 10 MiB"
README_ROUNDS, README_SECONDS = 3, 2.0  # Figures may go into the README from so many rounds of this length.
LONG = ("PUT 64 MiB", MIXED)  # A request may take seconds, so these are measured for twice as long.
MIXED_OBJECTS, MIXED_CONNECTIONS = 60, 20
MIXED_GOAL = 2  # times the operations of the fastest other store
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
# Each pass reads every object of the case before once.
CASES[f"GET 64 MiB{FROM_DISK}"] = (*CASES["GET 64 MiB"], "--requests", "4")
CASES[MIXED] = ("warp", "--concurrency", str(MIXED_CONNECTIONS), "--objects", str(MIXED_OBJECTS))
CASES["LIST 1,000 keys"] = ("list", "--concurrency", "8", "--bucket",
                            "bench-list")

SYNCED = ("4 KiB", "1 MiB")  # PUTs whose syncs are counted

Figures = dict[str, float]
Got = dict[tuple[str, str], list[Figures | None]]  # by case and peer

# Times the operations of the fastest other store, and of nginx, without TLS.
GOALS = {"PUT 4 KiB": (10, 1.0), "GET 4 KiB": (8, 0.6),
         "PUT 1 MiB": (2.5, 0.7), "GET 1 MiB": (4, 0.7),
         "PUT 64 MiB": (2, 0.6), "GET 64 MiB": (1.5, 0.9)}

README_CASES = ("PUT 4 KiB", "GET 4 KiB", "PUT 64 MiB", "GET 64 MiB", MIXED)
README_END = "<!-- end -->"
NOT_COMPARABLE = "not comparable"

ABOUT_MIXED = f"""\
The mixed load is `godwit bench warp`: 45% GET, 30% HEAD, 15% PUT and 10% DELETE, on {MIXED_CONNECTIONS} connections. It imitates the default
of MinIO's `warp`, and is not `warp`. It begins with {MIXED_OBJECTS} objects instead of 2,500, so they fit into the page cache. That favours a store which leaves
new objects there; Godwit and MinIO write past the cache. The mixed load and PUT 64 MiB run for twice as long as the other cases.
"""

FAIR = f"""\
All are on loopback, over the same disk, and share this machine's cores with the
load, `godwit bench`, which signs requests but not bodies. Each PUT has a different body. In each round the stores take turns. Each
starts empty, and runs alone, so that none pays for another's background work. With TLS, all show the same
kind of P-256 certificate, and the load's own cipher takes a large share of the cores.

Garage has no TLS, so nginx stands in front of it; that nginx's processor time is not counted. The two are joined by a Unix socket,
because over TCP each of Garage's small answers waits 40 ms for a delayed acknowledgement. Garage has
the blocks of 10 MiB that its manual recommends for large files, and does not try to compress the random bodies.
SeaweedFS gets its volumes before the load begins, because uploads would otherwise wait for them.

A GET finds its object in the page cache, because each object is read twice beforehand. A round "from the disk" instead
consists of passes that read each object once, on four connections. Before each pass, all of
the store's files of 128 KiB or more are dropped from the page cache. The clock starts after
the handshakes, but the server's processor time includes them.

{ABOUT_MIXED}
Some differences favour Godwit, and some the others. On one server, Godwit's catalogue has small objects once, on no second
folder. The rounds are short and the stores nearly empty, so none of them pays for reclaiming space. A store that syncs nothing answers before the bytes are on the disk, one that
keeps one copy writes less and loses it with its folder, and nginx checks neither signature nor checksum.

Godwit copies a body twice on its way out, to check every block in between; nginx
without TLS hands the file to the socket. On its way in, Godwit computes an
MD5, two CRCs and the parity, and writes at least 1.5 times the bytes. Where the
disk is the limit, that bounds the ratio; [ceilings](requests.md#ceilings) measures both limits.

{artefacts.METHOD}"""


@dataclasses.dataclass
class Run:
    """All rounds of one way to connect."""
    got: Got = dataclasses.field(default_factory=dict)
    peers: dict[str, Peer] = dataclasses.field(default_factory=dict)  # those that have started
    versions: dict[str, str] = dataclasses.field(default_factory=dict)
    syncs: dict[str, list[str]] = dataclasses.field(default_factory=dict)
    missing: set[str] = dataclasses.field(default_factory=set)  # a sentence on each that has not

    @property
    def running(self) -> list[Peer]:
        return [self.peers[kind.name] for kind in KINDS if kind.name in self.peers]


def start(folder: str, tls: Certificate | None = None,
          names: list[str] | None = None) -> tuple[list[Peer], list[str]]:
    """All that are on this machine, and a sentence on each that is not; only @names, if given."""
    running, missing = [], []
    for kind in KINDS:
        if names is not None and kind.name not in names:
            continue
        try:
            running.append(kind(os.path.join(folder, kind.name.lower()), tls))
        except Missing as program:
            missing.append(f"{kind.name} is not measured: there is no "
                           f"`{program}` on PATH ({kind.install}).")
        except Exception as error:  # one that does not start stops no other
            missing.append(f"{kind.name} is not measured: it did not start.")
            print(f"  {kind.name}: {error}", flush=True)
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
                          "--concurrency", "1", "--duration", "500ms")
    except RuntimeError:
        return "not counted"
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
    began = machine.counters(peer.folder)

    def total(name: str) -> float:
        return sum(one[name] for one in passes)
    while total("seconds") < seconds:
        uncache(files)
        passes.append(peer.bench(*CASES[case], "--duration", "5m", "--reuse"))
    out = {name: statistics.median(one[name] for one in passes) for name in ("p50_ms", "p99_ms")}
    out |= machine.used(began, machine.counters(peer.folder))
    out["ops_per_s"] = total("ops") / total("seconds")
    out["client_cpu_us_per_op"] = statistics.median(one["client_cpu_us_per_op"] for one in passes)
    if peer.is_store:
        out["server_cpu_us_per_op"] = total("server_cpu_s") * 1e6 / total("ops")
        out["read_per_byte"] = (peer.read_bytes() - before) / total("bytes")
    return out


def seconds_of(case: str, seconds: float) -> float:
    return 2 * seconds if case in LONG else seconds


def preparation(flags: tuple[str, ...]) -> tuple[str, ...]:
    """The flags of a run that writes what the load with @flags reads. Godwit caches a large object
    at its second read, so all objects of a GET are read twice."""
    requests = 2 * int(flags[flags.index("--objects") + 1]) if flags[0] == "get" else 1
    return (*flags, "--requests", str(requests), "--duration", "5m")


def run_case(peer: Peer, case: str, seconds: float) -> Figures | None:
    """One measurement; None: the peer failed."""
    flags = CASES[case]
    try:
        if case.endswith(FROM_DISK):
            return read_from_disk(peer, case, seconds)
        if flags[0] != "put":
            peer.bench(*preparation(flags))
            flags = (*flags, "--reuse")
        sync(peer.folder)
        return peer.watched_bench(*flags, *duration(seconds_of(case, seconds)))
    except (RuntimeError, subprocess.TimeoutExpired) as error:
        print(f"  {peer.name} {case}: {error}", flush=True)
        return None


def take_turn(run: Run, kind: type[Peer], https: bool, seconds: float, with_syncs: bool) -> None:
    """Measures all cases on a new store."""
    cases = [case for case, flags in CASES.items() if kind.is_store or flags[0] not in ("list", "warp")]
    with started(https, [kind.name]) as (running, missing):
        run.missing.update(missing)
        for case in cases:
            figures = run_case(running[0], case, seconds) if running else None
            run.got.setdefault((case, kind.name), []).append(figures)
        if running and kind.name not in run.peers:
            run.peers[kind.name] = peer = running[0]
            run.versions[kind.name] = peer.says_version()
            run.syncs[kind.name] = [count_syncs(peer, size) for size in SYNCED if with_syncs]


def measure(https: bool, rounds: int, seconds: float, names: list[str] | None = None,
            with_syncs: bool = False) -> Run:
    """Measures Godwit and its peers; of those only @names, if given."""
    kinds = [kind for kind in KINDS if kind is Godwit or names is None or kind.name in names]
    run = Run()
    for turn in range(rounds):
        first = turn % len(kinds)
        for kind in kinds[first:] + kinds[:first]:
            began = time.monotonic()
            take_turn(run, kind, https, seconds, with_syncs)
            print(f"  round {turn + 1} of {rounds}: {kind.name} took {time.monotonic() - began:.0f} s", flush=True)
    if Godwit.name not in run.peers:
        raise RuntimeError("Godwit did not start")
    return run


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


def is_comparable(got: Got, case: str, *peers: str) -> bool:
    """Whether neither Godwit's cell nor that of one of @peers is an artefact."""
    return not any(artefacts.signs(got.get((case, name), [])) for name in ("Godwit", *peers))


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


def ratio_cell(got: Got, case: str, peer: str) -> str:
    return with_spread(round_ratios(got, case, peer)) if is_comparable(got, case, peer) else NOT_COMPARABLE


def ratios(got: Got, names: list[str], cases: Iterable[str] | None = None) -> list[str]:
    return table([f"to {name}" for name in names], lambda case, column: ratio_cell(got, case, column.removeprefix("to ")),
                 "Godwit's operations a second, as a ratio", cases)


def flagged(got: Got) -> list[str]:
    """Names the artefacts, on the terminal too."""
    lines = artefacts.report({f"{name}, {case}": rounds for (case, name), rounds in got.items()})
    print("".join(f"  {line}\n" for line in lines if line), end="", flush=True)
    return lines


def idle_cell(rounds: list[Figures | None]) -> str:
    idle, busy = figure(rounds, "idle_share"), figure(rounds, "disk_busy_share")
    return " / ".join(("-" if idle is None else f"{idle:.0%}", "-" if busy is None else f"{1 - busy:.0%}"))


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
            if value is not None and is_comparable(got, case, *names):
                result.figure(f"{case} without TLS, to {whom}", value, goal)


def judge_mixed(result: Any, got: Got, running: list[Peer]) -> None:
    stores = [p.name for p in running[1:] if p.is_store]
    if (values := round_ratios(got, MIXED, *stores)) and is_comparable(got, MIXED, *stores):
        result.ratio("the mixed load, to the fastest other store", values, MIXED_GOAL)


def about(run: Run) -> list[str]:
    """Who they are, and what each does for an object."""
    head = ["", "version", "had by", "an object is", "durable when it answers", "source",
            *[f"by strace, for each PUT of {size}" for size in SYNCED]]
    rows = [[p.name, run.versions[p.name], p.install, p.keeps, p.syncs, p.source,
             *run.syncs[p.name]] for p in run.running]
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
        *ratios(got, names[1:]), *flagged(got),
        "Operations a second:", "", *table(names, cells("ops_per_s"), ""),
        "Time of a request in ms, median / 99th percentile:", "",
        *table(names, cells("p50_ms", "p99_ms"), ""),
        "The server's processor time for each, in microseconds:", "",
        *table(stores, cells("server_cpu_us_per_op"), ""),
        "The load's own share of the machine's processor time. Where it is the limit, the rates say "
        "little about the servers, so compare their processor times above:", "",
        *table(names, lambda case, peer: load_share(got.get((case, peer), []), os.cpu_count() or 1), ""),
        "The idle share of the cores / of the disk:", "",
        *table(names, lambda case, peer: idle_cell(got.get((case, peer), [])), ""),
        "Bytes written to the disk for each byte stored:", "",
        *[line for line in written if not line.startswith(("| GET", "| LIST"))],
        "Bytes read from the disk for each byte sent:", "",
        *read[:2], *[line for line in read if FROM_DISK in line], "",
        "Each round's operations a second:", "",
        *table(names, lambda case, peer: ", ".join(
            text_of(r["ops_per_s"] if r else None)
            for r in got.get((case, peer), [])) or "-", "")]


def readme_caption(rounds: int, version: str) -> str:
    return f"Each ratio is the median of {rounds} rounds, with their range, and was measured with Godwit {version}."


def readme_lines(got: Got, running: list[Peer], version: str) -> list[str]:
    """The ratios of a few cases, what each peer has made durable, and Godwit's @version."""
    rows = ratios(got, [peer.name for peer in running[1:]], README_CASES)
    durable = f"| on disk when a PUT is answered (Godwit: {running[0].syncs}) | " + " | ".join(
        peer.syncs for peer in running[1:]) + " |"
    return ["", *rows[:-1], durable, "", readme_caption(len(got[README_CASES[0], "Godwit"]), version),
            "The mixed load imitates the default of MinIO's benchmark `warp`, but is not `warp`.", ""]


def readme_mark(benchmark: str) -> str:
    return f"<!-- figures of bench/run.sh {benchmark} -->"


def is_for_readme(rounds: int, seconds: float) -> bool:
    return rounds >= README_ROUNDS and seconds >= README_SECONDS


def write_readme(path: str, benchmark: str, lines: list[str]) -> None:
    """The figures in the README are those of the last run."""
    with open(path, encoding="utf-8") as file:
        text = file.read()
    before, mark, rest = text.partition(readme_mark(benchmark))
    _, end, after = rest.partition(README_END)
    if mark and end:
        with open(path, "w", encoding="utf-8") as file:
            file.write("\n".join([before + mark, *lines, end + after]))


@contextlib.contextmanager
def scratch_folder() -> Iterator[str]:
    """A folder on the disk. Its removal is written before the next measurement begins."""
    with tempfile.TemporaryDirectory(prefix="godwit-peers.", dir=SCRATCH) as folder:
        yield folder
    sync(SCRATCH)


@contextlib.contextmanager
def started(https: bool, names: list[str] | None = None
            ) -> Iterator[tuple[list[Peer], list[str]]]:
    """What start() gives, in a folder of its own."""
    with contextlib.ExitStack() as stack:
        folder = stack.enter_context(scratch_folder())
        tls = Certificate(os.path.join(folder, "certificate")) if https else None
        running, missing = start(folder, tls, names)
        for peer in running:
            stack.callback(peer.stop)
        yield running, missing


def bench_tls(result: Any, rounds: int, seconds: float, readme: str) -> None:
    run = measure(True, rounds, seconds, with_syncs=True)
    judge_mixed(result, run.got, run.running)
    result.text += [*sorted(run.missing), *[""] * bool(run.missing), *about(run), FAIR, *tables(run.got, run.running)]
    result.write()
    if len(run.peers) == len(KINDS) and is_for_readme(rounds, seconds):
        write_readme(readme, result.name, readme_lines(run.got, run.running, run.versions[Godwit.name]))
    else:
        print("  The README is left alone, because a peer is missing, or the rounds are too few or too short.")


def bench_plain(result: Any, rounds: int, seconds: float, names: list[str] | None) -> None:
    run = measure(False, rounds, seconds, names)
    judge(result, run.got, run.running)
    result.text += [*sorted(run.missing), "The stores and the method are those of [the run with TLS](#peers), "
                    "but no nginx stands in front of Garage.", "", *tables(run.got, run.running)]
    result.write()


def bench_costs(result: Any, rounds: int, seconds: float, large_bytes: int) -> None:
    with started(https=True, names=[Godwit.name, MinIO.name]) as (running, missing):
        if missing:
            raise RuntimeError(missing[0])
        result.text += of_peers_costs.measure(result, running, rounds, seconds, large_bytes)
    result.write()
