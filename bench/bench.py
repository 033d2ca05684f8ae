"""Measure Godwit; ratios in one run.

Peers take turns within each round, so that what the machine does meanwhile
falls on all of them alike; a figure is the median of its rounds and a ratio
the median of the rounds' ratios. `godwit bench` is the load for every HTTP
peer, so that what the client costs is the same for all. Run by bench/run.sh.
"""
import functools
import hashlib
import importlib
import json
import os
import pathlib
import platform
import shutil
import statistics
import subprocess
import sys
import tempfile
import threading
import time
from contextlib import ExitStack, closing

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, os.path.join(HERE, "../tests"))

import of_peers  # noqa: E402
import pages  # noqa: E402
from peers import Nginx, bench, ratio  # noqa: E402
from rig.server import GODWIT, Server, environment  # noqa: E402
from rig.s3.s3http import head_bytes, read_reply  # noqa: E402

BESIDE = os.path.join(os.path.dirname(GODWIT), "bench")
SECONDS = float(os.environ.get("BENCH_SECONDS", "5"))
SHORT = float(os.environ.get("BENCH_SECONDS", "2"))  # where much is measured
PEERS_SECONDS = float(os.environ.get("BENCH_SECONDS", of_peers.README_SECONDS))
README = os.path.join(HERE, "../README.md")
ROUNDS = int(os.environ.get("BENCH_ROUNDS", "3"))
KEYS = int(os.environ.get("BENCH_KEYS", "1000000"))
UPLOAD_MIB = int(os.environ.get("BENCH_UPLOAD_MIB", "128"))
MIB = 1 << 20
# The segments that a user gets, not the small ones of the tests.
DEFAULTS = ["--segment-bytes", "0"]


# What is told of the machine.

def first_line(command):
    try:
        return subprocess.run(command, capture_output=True, text=True,
                              timeout=10).stdout.strip().split("\n")[0]
    except (OSError, subprocess.TimeoutExpired):
        return "unknown"


def machine():
    with open("/proc/cpuinfo") as file:
        told = {name.strip(): value.strip()
                for name, _, value in (line.partition(":") for line in file)}
    # Erasure coding and checksums depend on the width of the vectors.
    vectors = [name for flag, name in (("avx512f", "AVX-512"), ("avx2", "AVX2"))
               if flag in told.get("flags", "").split()]
    cpu = " with ".join([told.get("model name", "unknown"), *vectors[:1]])
    with open("/proc/meminfo") as file:
        memory = int(file.readline().split()[1]) // 1024
    disk = first_line(["findmnt", "-n", "-o", "FSTYPE,OPTIONS", "-T",
                       tempfile.gettempdir()])
    return (f"{cpu}, {os.cpu_count()} cores, {memory} MiB RAM, "
            f"Linux {platform.release()}, disk: {disk}")


def commit():
    root = os.path.join(HERE, "..")
    name = first_line(["git", "-C", root, "rev-parse", "--short", "HEAD"])
    changed = first_line(["git", "-C", root, "status", "--porcelain",
                          "--untracked-files=no", "--", ":!bench/results", ":!README.md"])
    return name + (" with changes" if changed else "")


class Result:
    """One section of a page in bench/results."""

    def __init__(self, name, title, seconds=SECONDS, rounds=ROUNDS):
        self.seconds = seconds
        self.rounds = rounds
        self.name = name
        self.title = title
        self.rows = []
        self.notes = []
        self.text = []
        self.started = time.time()

    def figure(self, what, value, bound, at_least=True, unit=""):
        """One figure. The terminal also says how it compares with its goal."""
        good = value >= bound if at_least else value <= bound
        sign = ">=" if at_least else "<="
        self.rows.append((what, f"{value:.3g}{unit}"))
        print(f"  {what}: {value:.3g}{unit} (wanted {sign} {bound:g}{unit}) "
              f"{'reached' if good else 'MISSED'}", flush=True)

    def ratio(self, what, values, bound):
        """A figure that is the median of the rounds' @values, with their range."""
        self.figure(what, statistics.median(values), bound)
        self.rows[-1] = (what, of_peers.with_spread(values))

    def measured(self, what, values, unit):
        text = ", ".join(f"{v:.4g}" for v in values)
        self.notes.append(f"| {what} | {statistics.median(values):.4g} {unit}"
                          f" | {text} |")
        print(f"  {what}: {statistics.median(values):.4g} {unit} ({text})",
              flush=True)

    def write(self):
        day = time.strftime("%Y-%m-%d", time.gmtime(self.started))
        others = "".join(f" {name}={value}" for name, value in sorted(os.environ.items())
                         if name in ("BENCH_PLAIN", "BENCH_LARGE_MIB"))
        lines = [f"# {self.title}", "",
                 f"Command: `bench/run.sh {self.name}` (BENCH_SECONDS="
                 f"{self.seconds:g} BENCH_ROUNDS={self.rounds}{others}), {day}, commit "
                 f"{commit()}, took {time.time() - self.started:.0f} s  ",
                 f"Machine: {machine()}", ""]
        if self.rows:
            lines += ["| figure | measured |", "|---|---|"]
            lines += ["| " + " | ".join(row) + " |" for row in self.rows]
            lines.append("")
        if self.notes:
            lines += ["| measured | median | rounds |", "|---|---|---|"]
            lines += self.notes + [""]
        lines += self.text
        pages.write(self.name, "\n".join(lines))


# The load.

def load(endpoint, keys, what, size, concurrency):
    return bench(endpoint, keys, what, "--size", size,
                 "--concurrency", str(concurrency), "--duration",
                 f"{SECONDS * 1000:.0f}ms")


def files_bench(folder, size, threads):
    os.makedirs(folder)
    try:
        result = subprocess.run(
            [os.path.join(BESIDE, "bench_files"), folder, str(size),
             str(threads), str(SECONDS)], capture_output=True, text=True,
            check=True)
        return json.loads(result.stdout)
    finally:
        shutil.rmtree(folder)


def md5_mb_per_s():
    """What one core does of the MD5 that an ETag owes."""
    block = os.urandom(MIB)
    digest = hashlib.md5()
    count = 0
    end = time.perf_counter() + 0.5
    start = time.perf_counter()
    while time.perf_counter() < end:
        digest.update(block)
        count += 1
    return count * MIB / (time.perf_counter() - start) / 1e6


def per_core(n):
    """Whether @n connections can use all cores: the cores that count."""
    return min(n, os.cpu_count())


# The figures, by name.

def bench_codec():
    result = Result("codec", "Codec against raw isa-l")
    program = os.path.join(BESIDE, "bench_codec")
    done = subprocess.run([program], capture_output=True, text=True)
    print(done.stdout, done.stderr, flush=True)
    for line in done.stdout.splitlines():
        if not line.startswith("{"):
            continue
        row = json.loads(line)
        if "ratio" in row and "bound" in row:
            result.figure(row["name"], row["ratio"], row["bound"])
    rates = [line for line in done.stdout.splitlines() if not line.startswith("{")]
    result.text = ["```", *rates, "```"]
    if done.returncode != 0:
        result.text.append(f"bench_codec ended with {done.returncode}.")
    result.write()


def bench_small():
    """PUT of small objects, durable, against a file and two fsyncs each; GET
    of small objects against nginx."""
    result = Result("small", "Small objects: PUT against files with fsync, "
                             "GET against nginx")
    folder = tempfile.mkdtemp(prefix="godwit-bench.", dir="/tmp")
    server = Server(flags=DEFAULTS)
    nginx = Nginx(os.path.join(folder, "nginx"))
    keys = server.credentials
    got = {}

    def keep(name, figures):
        got.setdefault(name, []).append(figures["ops_per_s"])

    try:
        for turn in range(ROUNDS):
            for size, text in ((4096, "4KiB"), (65536, "64KiB")):
                keep(f"godwit PUT {text}", load(server.endpoint, keys, "put",
                                                text, 32))
                keep(f"files PUT {text}", files_bench(
                    os.path.join(folder, "files"), size, 32))
            keep("godwit GET 4KiB", load(server.endpoint, keys, "get", "4KiB",
                                         32))
            keep("nginx GET 4KiB", load(nginx.endpoint, keys, "get", "4KiB",
                                        32))
    finally:
        nginx.stop()
        server.close()
        shutil.rmtree(folder)
    for name, values in got.items():
        result.measured(name + ", 32 connections", values, "/s")

    result.figure("PUT 4 KiB, times a file with two fsyncs",
                  ratio(got["godwit PUT 4KiB"], got["files PUT 4KiB"]), 10)
    result.figure("PUT 64 KiB, times a file with two fsyncs",
                  ratio(got["godwit PUT 64KiB"], got["files PUT 64KiB"]), 4)
    result.figure("GET 4 KiB, of nginx",
                  ratio(got["godwit GET 4KiB"], got["nginx GET 4KiB"]), 0.6)
    result.text.append("[The profile](peers.md#profiles) shows where a small GET's time goes.")
    result.write()


def bench_large():
    result = Result("large", "Large objects against nginx")
    folder = tempfile.mkdtemp(prefix="godwit-bench.", dir="/tmp")
    server = Server(flags=DEFAULTS + ["--gc-delay", "1s"])
    nginx = Nginx(os.path.join(folder, "nginx"))
    keys = server.credentials
    got = {}
    try:
        for turn in range(ROUNDS):
            for name, endpoint in (("godwit", server.endpoint),
                                   ("nginx", nginx.endpoint)):
                for what in ("put", "get"):
                    figures = load(endpoint, keys, what, "64MiB", 4)
                    got.setdefault(f"{name} {what.upper()} 64MiB",
                                   []).append(figures["mb_per_s"])
            got.setdefault("MD5 of one core", []).append(md5_mb_per_s())
            shutil.rmtree(os.path.join(nginx.folder, "root"))
            os.makedirs(os.path.join(nginx.folder, "root"))
    finally:
        nginx.stop()
        server.close()
        shutil.rmtree(folder)
    for name, values in got.items():
        result.measured(name + ("" if "MD5" in name else ", 4 connections"),
                        values, "MB/s")

    peer = [1 / (1 / put + 1 / (md5 * per_core(4))) for put, md5 in zip(
        got["nginx PUT 64MiB"], got["MD5 of one core"])]
    result.figure("PUT 64 MiB, of nginx DAV plus MD5",
                  ratio(got["godwit PUT 64MiB"], peer), 0.6)
    result.figure("GET 64 MiB, of nginx sendfile",
                  ratio(got["godwit GET 64MiB"], got["nginx GET 64MiB"]), 0.7)
    result.text = [
        f"nginx DAV plus MD5 is {statistics.median(peer):.0f} MB/s: the time "
        f"of nginx for a byte and that of MD5 on {per_core(4)} cores, added. "
        "nginx does not sync; Godwit writes 1.5 bytes for each and syncs them "
        "before its 200."]
    result.write()


def bench_memory():
    result = Result("memory", "Memory: idle, and with 64 uploads of 1 GiB and `--memory 128MiB`")
    server = Server(flags=[*DEFAULTS, "--memory", "128MiB"])
    try:
        s3 = server.raw()
        assert s3.request("PUT", "bkt").status == 200
        time.sleep(2)
        idle = server.rss_bytes() / MIB
        most = 0.0
        block = os.urandom(MIB)
        sent = [0] * 64
        stop = threading.Event()
        problems = []

        def upload(i):
            head = s3.signed_head("PUT", f"/bkt/k{i}")
            head.append(("Content-Length", str(1 << 30)))
            try:
                with s3.socket(timeout=300) as sock:
                    sock.sendall(head_bytes("PUT", f"/bkt/k{i}", head))
                    while sent[i] < UPLOAD_MIB and not stop.is_set():
                        sock.sendall(block)
                        sent[i] += 1
                    if sent[i] == 1024:
                        reply = read_reply(sock)
                        if reply is None or reply.status != 200:
                            problems.append(repr(reply))
                    else:
                        stop.wait()  # all 64 stay open to the end
            except OSError as error:
                problems.append(f"upload {i} after {sent[i]} MiB: {error}")

        threads = [threading.Thread(target=upload, args=(i,))
                   for i in range(64)]
        start = time.time()
        for thread in threads:
            thread.start()
        while (any(t.is_alive() for t in threads)
               and min(sent) < UPLOAD_MIB and not problems):
            most = max(most, server.rss_bytes() / MIB)
            time.sleep(0.02)
        took = time.time() - start
        stop.set()
        for thread in threads:
            thread.join()
        if problems:
            result.text.append(f"Problems: {problems[:3]}")
    finally:
        server.close()
    result.figure("idle RSS", idle, 40, at_least=False, unit=" MiB")
    result.figure("highest RSS with 64 uploads of 1 GiB at once", most, 256,
                  at_least=False, unit=" MiB")
    result.text.insert(0, (
        f"64 connections declared 1 GiB each and sent {min(sent)} to "
        f"{max(sent)} MiB each in {took:.0f} s"
        + ("." if UPLOAD_MIB >= 1024 else
           ", then were cut (BENCH_UPLOAD_MIB=1024 sends all; it needs 96 GiB "
           "of disk).")))
    result.write()


def page_times(s3, pages, times=40):
    """Milliseconds of each first page, the median; the pages take turns.
    @pages: bucket -> query."""
    conn = s3.connect()
    took = {bucket: [] for bucket in pages}
    for _ in range(times):
        for bucket, query in pages.items():
            start = time.perf_counter()
            reply = s3.request("GET", bucket, query=query, connection=conn)
            took[bucket].append((time.perf_counter() - start) * 1e3)
            assert reply.status == 200, reply
            count = (reply.body.count(b"<Contents>")
                     + reply.body.count(b"<CommonPrefixes>"))
            assert count == 1000, count
    conn.close()
    return {bucket: statistics.median(ms) for bucket, ms in took.items()}


def bench_listing():
    result = Result("listing", "Listing: a page costs what it shows")
    server = Server(flags=DEFAULTS)
    keys = server.credentials
    small = 10000
    try:
        for bucket, prefixes, count in (
                ("flat-small", 0, small), ("flat-large", 0, KEYS),
                ("tree-small", 1000, small), ("tree-large", 1000, KEYS)):
            done = subprocess.run(
                [os.path.join(BESIDE, "bench_load"), server.endpoint, bucket,
                 str(prefixes), str(count), "64"], capture_output=True,
                text=True, env=environment(AWS_ACCESS_KEY_ID=keys[0],
                                           AWS_SECRET_ACCESS_KEY=keys[1]))
            if done.returncode != 0:
                raise RuntimeError(done.stderr[-1000:])
            speed = json.loads(done.stdout)["ops_per_s"]
            print(f"  filled {bucket}: {count} keys, {speed:.0f}/s",
                  flush=True)
            result.text.append(f"- {bucket}: {count} keys, put at "
                               f"{speed:.0f}/s by 64 connections")
        s3 = server.raw()
        flat = {"list-type": "2"}
        tree = {"list-type": "2", "delimiter": "/"}
        got = {}
        for _ in range(ROUNDS):
            for bucket, ms in page_times(s3, {
                    "flat-small": flat, "flat-large": flat,
                    "tree-small": tree, "tree-large": tree}).items():
                got.setdefault(bucket, []).append(ms)
        for bucket, values in got.items():
            result.measured(f"first page of {bucket}", values, "ms")

        for what, name in (("first page of 1,000 keys", "flat"),
                           ("first page of 1,000 prefixes", "tree")):
            result.figure(f"{what}: of {KEYS} keys over {small}",
                          ratio(got[f"{name}-large"], got[f"{name}-small"]),
                          1.5, at_least=False)
    finally:
        server.close()
    result.write()


def bench_parts():
    """Completion of an upload in time linear in its parts."""
    result = Result("parts", "Completion of uploads of many parts")
    server = Server(flags=DEFAULTS + ["--part-min", "1"])
    took = {}
    try:
        s3 = server.raw()
        assert s3.request("PUT", "bkt").status == 200
        for count in (1000, 10000):
            reply = s3.request("POST", "bkt", f"k{count}", {"uploads": ""})
            upload = reply.xml.findtext("UploadId")
            tags = [None] * (count + 1)

            def put(first):
                conn = s3.connect()
                for n in range(first, count + 1, 8):
                    reply = s3.request("PUT", "bkt", f"k{count}", {
                        "partNumber": str(n), "uploadId": upload},
                        body=b"p%d" % n * 1000, connection=conn)
                    assert reply.status == 200, reply
                    tags[n] = reply.headers["etag"]
                conn.close()

            threads = [threading.Thread(target=put, args=(i,))
                       for i in range(1, 9)]
            for thread in threads:
                thread.start()
            for thread in threads:
                thread.join()
            body = ("<CompleteMultipartUpload>" + "".join(
                f"<Part><PartNumber>{n}</PartNumber><ETag>{tags[n]}</ETag>"
                "</Part>" for n in range(1, count + 1))
                + "</CompleteMultipartUpload>").encode()
            start = time.perf_counter()
            reply = s3.request("POST", "bkt", f"k{count}",
                               {"uploadId": upload}, body=body)
            took[count] = (time.perf_counter() - start) * 1e3
            assert reply.status == 200, reply
            assert s3.get("bkt", f"k{count}").body == b"".join(
                b"p%d" % n * 1000 for n in range(1, count + 1))
    finally:
        server.close()
    for count, ms in took.items():
        result.measured(f"complete {count} parts", [ms], "ms")
    result.figure("time of 10,000 parts over 10 times that of 1,000",
                  took[10000] / took[1000] / 10, 1.5, at_least=False)
    result.write()


def bench_cluster():
    import of_cluster
    from rig.cluster.cluster import ACCESS, SECRET, Cluster
    of_cluster.bench(
        Result("cluster", "A cluster: new leaders, dead servers, repair"),
        lambda count, flags=(): Cluster(count, flags=[*DEFAULTS, *flags]),
        load, ROUNDS, (ACCESS, SECRET))


def bench_hardening():
    import of_hardening
    of_hardening.measure(Result("hardening", "The cost of the hardened build"), ROUNDS, DEFAULTS)


def bench_compression():
    """The same bytes into and out of buckets that compress and do not."""
    import of_compression
    result = Result("compression", "Compression of chunks: off and on")
    server = Server(flags=DEFAULTS + ["--gc-delay", "1s"])
    try:
        got, space = of_compression.measure(server, ROUNDS, SECONDS)
    finally:
        server.close()
    for (name, what, mode), values in got.items():
        result.measured(f"{what} of {name}, {mode}", values, "MB/s")
    for (name, mode), share in space.items():
        result.measured(f"stored of each byte of {name}, {mode}", [share], "")
    for name in of_compression.bodies():
        for what in ("PUT", "GET"):
            result.measured(
                f"{what} of {name}, zstd of off",
                [a / b for a, b in zip(got[name, what, "zstd"],
                                       got[name, what, "off"])], "times")
    result.write()


def bench_encryption():
    """The same bytes into and out of buckets that encrypt and do not."""
    import of_encryption
    result = Result("encryption", "Encryption by the server: AES256 and none")
    server = Server(flags=DEFAULTS + ["--gc-delay", "1s"])
    try:
        got = of_encryption.measure(server, ROUNDS, SECONDS)
    finally:
        server.close()
    for (name, what, mode), values in got.items():
        result.measured(f"{what} of {name}, {mode}",
                        [rate for rate, _ in values], "MB/s")
        result.measured(f"CPU of {what} of {name}, {mode}",
                        [cpu for _, cpu in values], "s/GB")
    for name in of_encryption.SIZES:
        for what in ("PUT", "GET"):
            result.measured(
                f"{what} of {name}, AES256 of plain",
                [a / b for (a, _), (b, _) in zip(got[name, what, "AES256"],
                                                 got[name, what, "plain"])],
                "times")
    result.write()


def bench_seal():
    """Sealing on each library against the bare AEAD of the same library."""
    result = Result("seal", "Sealing and opening, on libcrypto and mbedtls")
    result.text = []
    for program, library in (("bench_seal", "libcrypto"),
                             ("bench_seal_mbed", "mbedtls")):
        done = subprocess.run([os.path.join(BESIDE, program)],
                              capture_output=True, text=True, check=True)
        print(done.stdout, flush=True)
        rows = [json.loads(line) for line in done.stdout.splitlines()]
        rates = {(r["name"], r["algorithm"]): r.get("mb_per_s", r.get("per_s"))
                 for r in rows}
        for algorithm in ("AES-256-GCM", "ChaCha20-Poly1305"):
            for name in ("seal", "open"):
                result.figure(f"{library} {name} {algorithm} against bare",
                              rates[name, algorithm] /
                              rates["plain", algorithm], 0.8)
        result.text += [library, "```", done.stdout.rstrip(), "```"]
    result.write()


def bench_audit():
    """Small objects at every level of the audit log, taking turns."""
    levels = ("none", "denied", "writes", "all")
    result = Result("audit", "The audit log: small objects at each level")
    server = Server(flags=DEFAULTS)
    keys = server.credentials
    got = {}
    try:
        for _ in range(ROUNDS):
            for what in ("put", "get"):
                for level in levels:
                    server.cli("audit", "level", level)
                    time.sleep(0.5)
                    got.setdefault((what, level), []).append(
                        load(server.endpoint, keys, what, "4KiB",
                             32)["ops_per_s"])
        start = time.perf_counter()
        done = server.cli("audit", "verify", timeout=600)
        took = time.perf_counter() - start
        words = done.stdout.decode().split()
        state = json.loads(server.cli("audit", "level", "--json").stdout)
    finally:
        server.close()
    for (what, level), values in got.items():
        result.measured(f"{what.upper()} of 4 KiB, {level}", values, "/s")
    for what in ("put", "get"):
        for level in levels[1:]:
            result.measured(
                f"{what.upper()} of 4 KiB, {level} of none",
                [a / b for a, b in zip(got[what, level], got[what, "none"])],
                "times")
    entries = int(words[3]) - int(words[1]) + 1
    result.measured("verify of the log over HTTP", [entries / took],
                    "entries/s")
    result.measured("decisions dropped", [state["dropped"]], "of "
                    f"{entries + state['dropped']}")
    result.write()


def bench_peers():
    """Godwit beside MinIO, SeaweedFS, Garage and nginx, as far as they are on
    this machine; writes the README's figures too."""
    of_peers.bench_tls(Result("peers", "Godwit beside other object stores, with TLS", PEERS_SECONDS),
                       ROUNDS, PEERS_SECONDS, README)


def bench_peers_plain():
    """The same without TLS."""
    plain = os.environ.get("BENCH_PLAIN")
    of_peers.bench_plain(Result("peers-plain", "Without TLS", PEERS_SECONDS), ROUNDS, PEERS_SECONDS,
                         plain.split(",") if plain else None)


def bench_peers_costs():
    """What one curl costs Godwit and MinIO."""
    of_peers.bench_costs(Result("peers-costs", "Processor time over TLS"), ROUNDS, SECONDS,
                         int(os.environ.get("BENCH_LARGE_MIB", "1024")) * MIB)


def bench_cores():
    """Which thread is full first, and so how many cores are of use."""
    import of_cores
    with ExitStack() as stack:
        servers = {count: stack.enter_context(closing(Server(
            flags=DEFAULTS + ["--partitions", str(count)])))
            for count in of_cores.PARTITIONS}
        of_cores.measure(
            Result("cores", "How many cores a server can use", SHORT), servers,
            ROUNDS, SHORT)


def bench_failures():
    import of_failures
    of_failures.measure(Result("failures", "Servers that are half alive",
                               float(os.environ.get("BENCH_SECONDS", "15"))))


def bench_rebalancing():
    import of_rebalancing
    of_rebalancing.measure(Result("rebalancing", "Growing and draining behind slow links"))


def bench_proof():
    import of_proof
    of_proof.measure(Result("proof", "A pass that proves every chunk"))


def bench_level():
    import of_level
    of_level.measure(Result("level", "A bucket with a short lifetime under steady PUTs"))


def bench_peers_cluster():
    """Three servers, at two distances from each other."""
    import of_peers_cluster
    of_peers_cluster.measure(
        Result("peers-cluster", "Three servers, near and far", PEERS_SECONDS),
        ROUNDS, PEERS_SECONDS, README)


def bench_put_sizes():
    import of_put_sizes
    of_put_sizes.measure(Result("put-sizes", "PUTs of three sizes, and their writes to the disk"),
                         os.environ.get("BENCH_PREVIOUS"))


def bench_put_sizes_limited():
    import of_put_sizes
    if "BENCH_CGROUP" not in os.environ:
        print("  It is left out, because BENCH_CGROUP names no cgroup that limits the disk's requests.")
        return
    of_put_sizes.measure(Result("put-sizes-limited", "PUTs of three sizes to a disk that takes few requests"),
                         os.environ.get("BENCH_PREVIOUS"), pathlib.Path(os.environ["BENCH_CGROUP"]))


def bench_fleet():
    """Thousands of devices against three servers."""
    import of_fleet
    of_fleet.measure(Result("fleet", "A fleet of devices on three servers"),
                     ROUNDS, SECONDS)


def bench_fetch():
    import of_listening
    of_listening.latency(Result("fetch", "From a request to a kept clip"), ROUNDS)


def bench_rollout():
    import of_rollout
    of_rollout.measure(Result("rollout", "A policy that is rolled out to a fleet", rounds=1))


def bench_listening():
    import of_listening
    of_listening.traffic(Result("listening", "The traffic of a device that listens and keeps", rounds=1))


def bench_live():
    import of_live
    of_live.fleet(Result("live", "Live readings of a fleet", of_live.SECONDS, rounds=1))


def bench_unfollowed():
    import of_live
    of_live.unfollowed(Result("unfollowed", "The traffic of a device that nobody follows", rounds=1))


def bench_listeners():
    import of_listening
    of_listening.fleet(Result("listeners", "A fleet that listens for requests", rounds=1), SECONDS)


def bench_ceilings():
    """What limits large objects on this machine."""
    import of_ceilings
    of_ceilings.measure(Result("ceilings", "What limits large objects", SHORT),
                        ROUNDS, SHORT)


def bench_bundles():
    """Small objects that share chunks, and the same that do not."""
    import of_bundles
    of_bundles.measure(
        Result("bundles", "Small objects that share chunks (--bundle)", SHORT),
        DEFAULTS, ROUNDS, SHORT)


def bench_erasure():
    """What it costs to wipe erased bytes from the drives."""
    import of_erasure
    of_erasure.measure(Result("erasure", "Erasing, and the space after deletions"),
                       DEFAULTS, ROUNDS)


def bench_links():
    """Replication to a second server."""
    import of_links
    of_links.measure(Result("links", "Replication to another Godwit", SHORT),
                     DEFAULTS, ROUNDS, SHORT)


def bench_moves():
    """Moving in from another store."""
    import of_moves
    of_moves.measure(Result("moves", "Moving in from another store", SHORT),
                     DEFAULTS, ROUNDS)


def bench_copies():
    """A link and a migration, beside rclone sync."""
    import of_copies
    of_copies.measure(Result("copies", "A link and a migration beside rclone sync", SHORT),
                      DEFAULTS, ROUNDS)


def bench_proxy():
    """Sealed objects through the decrypting proxy."""
    import of_proxy
    of_proxy.measure(Result("proxy", "The decrypting proxy, against godwit cat"), ROUNDS)


def bench_python():
    """A sealed video through the Python package."""
    import of_python
    of_python.measure(Result("python", "The Python package, against godwit cat"), ROUNDS)


def bench_readings():
    """Sealed readings as a table."""
    import of_readings
    of_readings.measure(Result("readings", "Sealed readings as Parquet, against rclone copy"))


def bench_growth():
    """Listings and checks with ten times the items."""
    import of_growth
    of_growth.measure(Result("growth", "Listings and checks with ten times the items"))


def bench_sync():
    """A repeated sync of unchanged files."""
    import of_sync
    of_sync.measure(Result("sync", "A repeated sync of unchanged files, against rclone"),
                    DEFAULTS, ROUNDS)


def bench_size(part):
    """One of the reports on a store of real size. Its module has the title and the method."""
    module = importlib.import_module(f"size.of_{part}")
    title, method = module.__doc__.split("\n\n", 1)
    result = Result(f"size-{part}", title.rstrip("."))
    module.measure(result)
    result.text += ["", method] if result.text else [method]
    result.write()


SIZE = {f"size-{path.stem[3:]}": functools.partial(bench_size, path.stem[3:])
        for path in sorted(pathlib.Path(HERE, "size").glob("of_*.py"))}
BENCHES = {"codec": bench_codec, "small": bench_small, "large": bench_large, "put-sizes": bench_put_sizes,
           "put-sizes-limited": bench_put_sizes_limited,
           "memory": bench_memory, "listing": bench_listing,
           "parts": bench_parts, "cluster": bench_cluster,
           "compression": bench_compression,
           "encryption": bench_encryption, "seal": bench_seal,
           "audit": bench_audit, "peers": bench_peers,
           "peers-plain": bench_peers_plain, "peers-costs": bench_peers_costs,
           "failures": bench_failures, "rebalancing": bench_rebalancing,
           "peers-cluster": bench_peers_cluster, "cores": bench_cores,
           "bundles": bench_bundles, "erasure": bench_erasure,
           "links": bench_links, "fleet": bench_fleet, "rollout": bench_rollout,
           "fetch": bench_fetch, "listening": bench_listening, "listeners": bench_listeners,
           "live": bench_live, "unfollowed": bench_unfollowed,
           "moves": bench_moves, "copies": bench_copies, "ceilings": bench_ceilings,
           "readings": bench_readings, "proxy": bench_proxy, "growth": bench_growth,
           "python": bench_python, "sync": bench_sync,
           "hardening": bench_hardening, "proof": bench_proof, "level": bench_level, **SIZE}


def main():
    names = [name for word in sys.argv[1:] or BENCHES
             for name in (SIZE if word == "size" else [word])]
    failed = []
    for name in names:
        if name not in BENCHES:
            sys.exit(f"bench: no figure {name!r}; there are: "
                     f"{' '.join(BENCHES)}")
    for name in names:
        print(f"{name}:", flush=True)
        try:
            BENCHES[name]()
        except Exception as error:  # the others still run
            failed.append(name)
            print(f"  {name} broke: {error}", flush=True)
    if failed:
        sys.exit(f"bench: could not measure {' '.join(failed)}")


if __name__ == "__main__":
    main()
