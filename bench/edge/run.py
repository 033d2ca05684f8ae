#!/usr/bin/env python3
"""Measure the agent beside what the disk and SQLite can do, in one run.

usage: bench/edge/run.py [SECONDS [ROUNDS]] > REPORT, or make bench-edge
Builds are expected in build/ and, for its size, where STATIC says. Each figure is
the median of ROUNDS, and the kinds take turns within each of them. All is measured
twice: on this machine's disk, and with flushes as slow as those of flash.
"""
import json
import os
import re
import signal
import statistics
import subprocess
import sys
import tempfile
import time

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(
    os.path.abspath(__file__))))
EDGE = os.path.join(ROOT, "build", "godwit-edge")
STATIC = os.environ.get("STATIC", os.path.join(
    ROOT, "build-static-x86_64", "godwit-edge"))
BENCH = os.path.join(ROOT, "build", "bench", "edge", "bench_edge")
SQLITE = os.path.join(ROOT, "bench", "edge", "sqlite.py")
GODWIT = os.path.join(ROOT, "build", "godwit")
SECONDS = float(sys.argv[1]) if len(sys.argv) > 1 else 3
ROUNDS = int(sys.argv[2]) if len(sys.argv) > 2 else 5
FLUSH_MS = 2  # eMMC and SD cards take 1 to 10
SEGMENT = 1 << 20  # docs/internals/DISK.md: a segment of the spool


def run(*args, preload=""):
    return subprocess.run(args, check=True, capture_output=True, text=True,
                          env={**os.environ, "LD_PRELOAD": preload}).stdout


class Agent:
    def __init__(self, folder, recipient, *flags, binary=EDGE, preload=""):
        self.data = os.path.join(folder, "data")
        self.log = os.path.join(folder, "log")
        with open(self.log, "w", encoding="utf-8") as log:
            self.process = subprocess.Popen(
                [binary, "run", "--data", self.data, "--recipient", recipient,
                 "--listen", "127.0.0.1:0", *flags], stderr=log,
                env={**os.environ, "LD_PRELOAD": preload})
        while "ready" not in self.text():
            time.sleep(0.01)
        self.port = re.search(r"port=(\d+)", self.text()).group(1)

    def text(self):
        with open(self.log, encoding="utf-8") as f:
            return f.read()

    def status(self):
        return json.loads(run(EDGE, "status", "--data", self.data, "--json"))

    def memory(self, name="VmRSS"):
        with open(f"/proc/{self.process.pid}/status", encoding="utf-8") as f:
            return int(re.search(name + r":\s+(\d+)", f.read()).group(1)) / 1024

    def stop(self):
        self.process.send_signal(signal.SIGTERM)
        self.process.wait()


def sqlite(folder, n, preload):
    rate = float(run(SQLITE, str(n), str(SECONDS), folder, preload=preload))
    for name in os.listdir(folder):
        if name.startswith("db"):
            os.unlink(os.path.join(folder, name))
    return rate


def used_spool(folder):
    """Segments as they are after some days: made, zeroed and free."""
    spool = os.path.join(folder, "data", "spool")
    os.makedirs(spool, 0o700)
    for i in range(int(SECONDS * 64)):
        with open(os.path.join(spool, f"segment-{i:05}"), "wb") as f:
            f.write(bytes(SEGMENT))
            os.fsync(f.fileno())


def put(a, n):
    return float(run(BENCH, "load", str(n), str(SECONDS), "127.0.0.1", a.port))


def agent(folder, recipient, n, preload):
    """Objects a second, and bytes written for each byte that came."""
    used_spool(folder)
    a = Agent(folder, recipient, "--max-bytes", "4GiB", preload=preload)
    before = a.status()
    rate = put(a, n)
    after = a.status()
    a.stop()
    subprocess.run(["rm", "-rf", a.data], check=True)
    count = after["accepted_objects"] - before["accepted_objects"]
    return rate, (after["flash_bytes"] - before["flash_bytes"]) / (count * 1024)


def full_agent(folder, recipient, n):
    """The same when each object sheds an older one, which is logged."""
    a = Agent(folder, recipient, "--max-bytes", "8MiB", "--when-full", "oldest")
    while a.status()["shed_objects"] < 10000:
        put(a, n)
    rate = put(a, n)
    a.stop()
    subprocess.run(["rm", "-rf", a.data], check=True)
    return rate


def compare(folder, recipient, preload=""):
    print("| at a time | one write and fdatasync a round | SQLite FULL, as "
          "many a transaction | SQLite FULL, a transaction each | agent, over "
          "HTTP, sealed | of bare | of SQLite, as many | of SQLite, each | "
          "bytes to disk for each accepted |")
    print("|---|---|---|---|---|---|---|---|---|")
    for n in (1, 16, 64):
        rounds = []
        for _ in range(ROUNDS):
            bare = float(run(BENCH, "bare", str(n), str(SECONDS), folder,
                             preload=preload))
            rounds.append((bare, sqlite(folder, n, preload),
                           sqlite(folder, 1, preload),
                           *agent(folder, recipient, n, preload)))
        bare, many_a, one_a, rate, amplification = (
            statistics.median(column) for column in zip(*rounds))
        print(f"| {n} | {bare:.0f} | {many_a:.0f} | {one_a:.0f} | {rate:.0f} | "
              f"{rate / bare:.2f} | {rate / many_a:.2f} | {rate / one_a:.2f} | "
              f"{amplification:.2f} |", flush=True)


def many(folder, recipient, binary, objects=100000):
    """Memory idle and with many objects held, and the time to start."""
    flags = ("--max-bytes", "1GiB")
    a = Agent(folder, recipient, *flags, binary=binary)
    time.sleep(0.2)
    idle = a.memory()
    while a.status()["objects"] < objects:
        run(BENCH, "load", "64", "2", "127.0.0.1", a.port)
    held, full = a.status()["objects"], a.memory()
    a.stop()
    a = Agent(folder, recipient, *flags, binary=binary)
    started = int(re.search(r"start_ms=(\d+)", a.text()).group(1))
    after = a.memory()
    a.stop()
    subprocess.run(["rm", "-rf", a.data], check=True)
    return idle, held, full, started, after


def sizes():
    print("\nThe static agent of each ARCH, by `make edge-static ARCH=...`:\n")
    print("| ARCH | bytes, stripped |\n|---|---|")
    for arch in ("x86_64", "arm64", "armhf"):
        path = os.path.join(ROOT, f"build-static-{arch}", "godwit-edge")
        if os.path.exists(path):
            print(f"| {arch} | {os.path.getsize(path)} |")


def main():
    with tempfile.TemporaryDirectory(dir=os.environ.get("BENCH_DIR")) as d:
        out = run(GODWIT, "identity", "create", "--output",
                  os.path.join(d, "id"))
        recipient = re.search("age1[a-z0-9]+", out).group()
        slow = os.path.join(d, "slow_flush.so")
        run("cc", "-shared", "-fPIC", "-O2", "-D_GNU_SOURCE",
            f"-DFLUSH_MS={FLUSH_MS}", "-o", slow,
            os.path.join(ROOT, "bench", "edge", "slow_flush.c"))
        print("# The agent: durable 1 KiB objects\n")
        print(f"`bench/edge/run.py {SECONDS:g} {ROUNDS}`: median of {ROUNDS} "
              f"rounds of {SECONDS:g} s; the kinds take turns. Objects a "
              "second. Load and agent share the machine's "
              f"{os.cpu_count()} cores.\n")
        print(f"## Each flush takes {FLUSH_MS} ms, as on flash\n")
        print("The same disk, but no fsync or fdatasync of any kind ends "
              f"before {FLUSH_MS} ms are over (bench/edge/slow_flush.c). Cards "
              "and eMMC take 1 to 10 ms.\n")
        compare(d, recipient, slow)
        print("\n## This machine's disk\n")
        print("It flushes in a fraction of a millisecond, so what counts is "
              "the work of processors.\n")
        compare(d, recipient)
        print("\nThe bare rounds and SQLite neither speak HTTP nor seal, and "
              "have no load program beside them. For each object the agent "
              "has one receive and one send over TCP, an MD5, the ratchet's "
              "and the seal's HKDF (20 blocks of SHA-256), "
              "ChaCha20-Poly1305, and a call for random bytes.\n")
        shed = statistics.median(full_agent(d, recipient, 64)
                                 for _ in range(ROUNDS))
        print(f"A full agent, which sheds an object for each new one and logs "
              f"it, takes {shed:.0f} a second, 64 at a time.")
        print("\n| build | bytes, stripped | MiB resident idle | objects held | "
              "MiB then | ms to start | MiB after |")
        print("|---|---|---|---|---|---|---|")
        for name, binary in (("dynamic", EDGE), ("static", STATIC)):
            if not os.path.exists(binary):
                continue
            stripped = os.path.join(d, "stripped")
            run("strip", "-o", stripped, binary)
            idle, held, full, started, after = many(d, recipient, binary)
            print(f"| {name} | {os.path.getsize(stripped)} | {idle:.1f} | "
                  f"{held} | {full:.1f} | {started} | {after:.1f} |",
                  flush=True)
        sizes()
    print("\n## A fleet\n\n`bench/edge/fleet.py`, on one server:\n", flush=True)
    subprocess.run([os.path.join(ROOT, "bench", "edge", "fleet.py")], check=True,
                   env={**os.environ, "GODWIT": GODWIT})


main()
