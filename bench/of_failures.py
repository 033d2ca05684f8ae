"""One of three servers fails in each of eight ways, under load. How long does a client of a
sound server go without a success? MinIO is measured beside Godwit where it is installed."""
import contextlib
import http.client
import itertools
import os
import shutil
import statistics
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from typing import Any, ContextManager

from peers import MinIO
from rig.cluster import firewall, netlab
from rig.cluster.cluster import ACCESS, CLUSTER_PORT, S3_PORT, SECRET, Cluster, persist
from rig.s3.s3http import S3
from rig.server import environment
from rig.small_disk import SmallDisk

SERVERS = 3
BUCKET = "failures"
DISK_MIB = 512
CLIENTS = list(itertools.product(("PUT", "GET"), (1 << 10, 256 << 10)))
PAUSE_S = 0.05  # between a client's requests
WARM_UP_S = 1.0
GOAL_S, HANG_GOAL_S = 3.0, 10.0


@dataclass
class Machine:
    host: netlab.Host
    data: SmallDisk
    drive: SmallDisk
    peer_port: int

    def s3(self) -> S3:
        return S3(self.host.address, S3_PORT, ACCESS, SECRET)


@contextlib.contextmanager
def between(begin: Callable[[], object], end: Callable[[], object] = lambda: None) -> Iterator[None]:
    begin()
    try:
        yield
    finally:
        end()


def hanging(disk: SmallDisk) -> ContextManager[None]:
    return between(lambda: subprocess.run(["fsfreeze", "--freeze", disk.path], check=True),
                   lambda: subprocess.run(["fsfreeze", "--unfreeze", disk.path], check=True))


def filled(disk: SmallDisk) -> ContextManager[None]:
    """On ext4, a fallocate that fails keeps what it has got."""
    return between(lambda: subprocess.run(
        ["fallocate", "--length", f"{DISK_MIB}MiB", f"{disk.path}/filler"], capture_output=True, check=False))


FAILURES: dict[str, Callable[[Machine], ContextManager[None]]] = {
    "is killed": lambda m: between(m.host.processes[0].kill9),
    "is frozen": lambda m: between(m.host.processes[0].stop),
    "has a data disk that hangs": lambda m: hanging(m.data),
    "has a drive that hangs": lambda m: hanging(m.drive),
    "has a full data disk": lambda m: filled(m.data),
    "gets no connections": lambda m: firewall.dropping(m.host, m.peer_port, "incoming"),
    "makes no connections": lambda m: firewall.dropping(m.host, m.peer_port, "outgoing"),
    "is cut off": lambda m: firewall.dropping(m.host, m.peer_port, "all"),
}


def new_disk(stack: contextlib.ExitStack) -> SmallDisk:
    folder = stack.enter_context(tempfile.TemporaryDirectory(prefix="godwit-failures."))
    return stack.enter_context(contextlib.closing(SmallDisk(folder, DISK_MIB)))


def start_godwit(stack: contextlib.ExitStack) -> list[Machine]:
    """Returns the leader first."""
    disks = [(new_disk(stack), new_disk(stack)) for _ in range(SERVERS)]
    cluster = stack.enter_context(Cluster(SERVERS, flags=["--reserve", "16MiB"], start=False))
    for member, (data, drive) in zip(cluster.members, disks):
        member.data = f"{data.path}/data"
        for folder in f"{drive.path}/drive", f"{member.folder}/drive":
            os.mkdir(folder)
            member.more += ["--drive", folder]
    cluster.start()
    leader = cluster.leader().host
    machines = [Machine(member.host, *its, CLUSTER_PORT) for member, its in zip(cluster.members, disks)]
    return sorted(machines, key=lambda machine: machine.host is not leader)


def start_minio(stack: contextlib.ExitStack) -> list[Machine]:
    """Each of its drives has metadata, so the first one stands for the data disk."""
    disks = [(new_disk(stack), new_disk(stack)) for _ in range(SERVERS)]
    home = stack.enter_context(tempfile.TemporaryDirectory(prefix="godwit-failures."))
    lab = stack.enter_context(netlab.Lab())
    machines = [Machine(lab.host(), *its, S3_PORT) for its in disks]
    drives = [f"http://{m.host.address}:{S3_PORT}{disk.path}/drive" for m in machines for disk in (m.data, m.drive)]
    for m in machines:
        m.host.spawn(["minio", "server", "--quiet", "--address", f"{m.host.address}:{S3_PORT}", *drives],
                     f"{home}/log-{m.host.number}", environment(HOME=home, **MinIO.settings_of(ACCESS, SECRET)))
    for m in machines:  # It answers 200 when all drives of the other servers are online.
        persist(lambda: m.s3().exchange("GET", "/minio/health/cluster?maintenance=true", [("Host", "minio")]))
    return machines


def longest_gap(machine: Machine, method: str, size: int, end: float) -> float:
    """A request is awaited until the end, since a time-out of the client would shorten the gap."""
    s3, body, last, longest = machine.s3(), os.urandom(size), time.monotonic(), 0.0
    for count in itertools.count():
        if (left := end - time.monotonic()) <= 0:
            break
        with contextlib.suppress(OSError, http.client.HTTPException):
            if method == "PUT":
                reply = s3.put(BUCKET, f"{machine.host.number}-{size}-{count}", body, timeout=left)
            else:
                reply = s3.get(BUCKET, str(size), timeout=left)
            if reply.status == 200:
                longest, last = max(longest, time.monotonic() - last), time.monotonic()
        time.sleep(PAUSE_S)
    return max(longest, end - last)


def trial(start: Callable[[contextlib.ExitStack], list[Machine]], index: int, failure: str, seconds: float) -> float:
    with contextlib.ExitStack() as stack:
        sound = start(stack)
        sick = sound.pop(index)
        persist(lambda: sick.s3().request("PUT", BUCKET), wanted=(200, 409))
        for machine, (_, size) in itertools.product(sound, CLIENTS):
            persist(lambda: machine.s3().put(BUCKET, str(size), os.urandom(size)))
        end = time.monotonic() + WARM_UP_S + seconds
        with ThreadPoolExecutor(len(sound) * len(CLIENTS)) as pool:
            gaps = [pool.submit(longest_gap, machine, *client, end) for machine in sound for client in CLIENTS]
            time.sleep(WARM_UP_S)
            with FAILURES[failure](sick):
                return max(gap.result() for gap in gaps)


def cell(gaps: list[float], seconds: float) -> str:
    def text(gap: float) -> str:
        return f"{gap:.1f}" if gap < seconds - WARM_UP_S else f"over {seconds - WARM_UP_S:g}"

    middle = text(statistics.median(gaps))
    return f"{middle} ({text(min(gaps))} to {text(max(gaps))})" if len(gaps) > 1 else middle


def measure(result: Any) -> None:
    if why := netlab.why_not():
        raise RuntimeError(why)
    columns = {"Godwit's leader": (start_godwit, 0), "Godwit's follower": (start_godwit, 1)}
    if shutil.which("minio"):
        columns["MinIO"] = start_minio, 0
    result.text += [
        "The longest time in seconds for which a client of a sound server had no success.", "",
        f"| the server | {' | '.join(columns)} | goal |", "|---" * (len(columns) + 2) + "|"]
    for failure in FAILURES:
        rounds = [[trial(*column, failure, result.seconds) for column in columns.values()]
                  for _ in range(result.rounds)]
        cells = " | ".join(cell(list(gaps), result.seconds) for gaps in zip(*rounds))
        result.text.append(f"| {failure} | {cells} | {HANG_GOAL_S if 'hangs' in failure else GOAL_S:g} |")
        print(" ", result.text[-1], flush=True)
    result.text += [
        "", "Each trial has a new cluster of three servers with two drives each, in network namespaces, with the code 4+2. "
        "Each sound server has four clients, which PUT or GET objects of 1 KiB or 256 KiB, with pauses of 50 ms. "
        "They have no time-out. `fsfreeze` makes a disk hang, and nftables drops the packets between servers. "
        "MinIO has neither a leader nor a data disk, so one of its drives stands for that."]
    result.write()
