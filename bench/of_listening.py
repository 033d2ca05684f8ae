"""Devices that keep recordings and listen for requests: how soon one delivers, what
its listening costs on the link, and what a fleet of them costs the servers."""
import json
import os
import random
import resource
import socket
import statistics
import tempfile
import time
from contextlib import ExitStack, suppress
from typing import Any

from of_fleet import SERVERS, Fleet, Member, memory_kib, other_clients
from rig.cluster.tls_cluster import start_cluster
from rig.cut_line import CutLine
from rig.edge import edge_device
from rig.edge.edge_agent import Device
from rig.edge.skip_clock import SkipClock
from rig.server import Server
from rig.util import eventually
from threads import total

DEVICES = int(os.environ.get("BENCH_DEVICES", "10000").split()[-1])
HOURS = int(os.environ.get("BENCH_HOURS", "36"))  # the holdings reach their full size in the first half
DEFAULTS = ["--segment-bytes", "0"]
MIB = 1 << 20
POLL_SECONDS = 240
TRIP_SECONDS = 0.1  # a round trip of a mobile link
BEFORE_CLIP_BYTES = 12000  # more than the handshakes and requests that precede a clip
STEP_SECONDS = 20
IDLE_SECONDS = 30


class Link(CutLine):
    """Counts the bytes that pass, and delays each flight of packets by half of @trip."""

    def __init__(self, port: int, trip: float = 0) -> None:
        self.trip, self.up, self.down_bytes, self.connections = trip, 0, 0, 0
        self.active = time.monotonic()
        super().__init__(port)

    def carry(self, a: socket.socket, b: socket.socket, answers: bool) -> None:
        b.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.connections += answers
        time.sleep(self.trip)  # the handshake of TCP
        with suppress(OSError):
            while a.recv(1, socket.MSG_PEEK):
                time.sleep(self.trip / 2)
                data = a.recv(4 * MIB if self.trip else 65536)
                with self.lock:
                    self.active = time.monotonic()
                    self.down_bytes += len(data) * answers
                    self.up += len(data) * (not answers)
                b.sendall(data)
        with suppress(OSError):
            b.shutdown(socket.SHUT_RDWR)


class Camera(Device):
    """A real agent with default settings, which keeps cam/ and connects through a Link."""

    def __init__(self, stack: ExitStack, server: Server, clock: SkipClock | None, trip: float = 0) -> None:
        self.clock, self.link = clock, Link(server.port, trip)
        stack.callback(self.link.close)
        super().__init__(new_folder(stack), server, "--gateway", f"https://127.0.0.1:{self.link.port}")
        stack.callback(self.stop)
        edge_device.edge(server, "policy", self.name, "--set", policy_file(self.folder))
        self.flush()
        eventually(lambda: self.status().get("listening"), 30, what="a listening device")

    def arguments(self) -> list[str]:
        return list(self.clock.command(super().arguments()) if self.clock else super().arguments())


def new_folder(stack: ExitStack) -> str:
    return stack.enter_context(tempfile.TemporaryDirectory(prefix="godwit-bench.", dir="/tmp"))


def policy_file(folder: str) -> str:
    path = os.path.join(folder, "keep.json")
    with open(path, "w") as file:
        json.dump({"keep": [{"prefix": "cam/", "size": "1GiB"}]}, file)
    return path


def ask(server: Server, **whom: str) -> None:
    """Requests the last hour."""
    now = int(time.time() * 1000)
    reply = server.raw().request("POST", path="/-/devices/fetches", body=json.dumps(
        {**whom, "since_ms": now - 3600000, "until_ms": now}).encode())
    if reply.status != 200:
        raise RuntimeError(f"the request was refused: {reply.body!r}")


# From a request to the first byte.

def time_request(servers: list[Server], trip: float) -> tuple[float, float]:
    """Returns the seconds until a clip's first bytes reach the server, and until it can be read."""
    with ExitStack() as stack:
        camera = Camera(stack, servers[1], None, trip)
        camera.give("cam/1.ts", os.urandom(MIB))
        camera.flush()
        opened = 0
        while opened != 1:  # only the poll is to be connected, as after a quiet hour
            before = camera.link.connections
            camera.link.lead_to(servers[1].port)
            time.sleep(2 + random.random())
            eventually(lambda: camera.status()["listening"], 60, what="a new poll")
            time.sleep(1)
            opened = camera.link.connections - before
        s3, sent, begun = servers[0].raw(), camera.link.up, time.monotonic()
        ask(servers[0], device=camera.name)
        eventually(lambda: camera.link.up > sent + BEFORE_CLIP_BYTES, 60, every=0.005, what="the first byte")
        first = time.monotonic() - begun
        eventually(lambda: s3.request("HEAD", "sensors", camera.key("cam/1.ts")).status == 200,
                   60, every=0.02, what="the clip")
        return first, time.monotonic() - begun


def latency(result: Any, rounds: int) -> None:
    with ExitStack() as stack:
        servers = start_cluster(stack, new_folder(stack), DEFAULTS, [{}] * SERVERS)
        servers[0].client().create_bucket(Bucket="sensors")
        for name, trip in (("on the loopback", 0), (f"with round trips of {TRIP_SECONDS * 1000:.0f} ms", TRIP_SECONDS)):
            first, whole = zip(*(time_request(servers, trip) for _ in range(rounds)))
            result.figure(f"to the first byte, {name}: the slowest round", max(first), 2, at_least=False, unit=" s")
            result.measured(f"to the first byte, {name}", first, "s")
            result.measured(f"until the clip can be read, {name}", whole, "s")
    result.text.append("""\
A real agent holds one clip of 1 MiB, and listens at one of three servers. The request goes to another server. The time
begins before the operator's connection is made, and ends when a relay has passed the clip's first bytes to the server.
The device's connections for deliveries were closed before, so a handshake is included. The relay limits no bandwidth.""")
    result.write()


# The traffic of a month.

PATTERNS = {"records all the time": lambda minute: True,
            "records 3 minutes in every 30": lambda minute: minute % 30 < 3}


def pass_hours(hours: int, clock: SkipClock, cameras: dict[str, Camera]) -> None:
    for _ in range(hours * 3600 // STEP_SECONDS):
        minute, second = divmod(clock.passed, 60)
        for name, camera in cameras.items():
            if second == 0 and PATTERNS[name](minute):
                camera.give(f"cam/{minute:06}.ts", bytes(4096))
        clock.skip(STEP_SECONDS)
        time.sleep(0.012)
        while any(time.monotonic() - camera.link.active < 0.03 for camera in cameras.values()):
            time.sleep(0.005)


def traffic(result: Any) -> None:
    with ExitStack() as stack:
        folder = new_folder(stack)
        clock, data = SkipClock(folder), os.path.join(folder, "server")
        server = Server(data, [*DEFAULTS, "--tls", "auto"], env=clock.env(),
                        tls_ca=os.path.join(data, "identity", "ca.crt"))
        stack.callback(server.close)
        server.client().create_bucket(Bucket="sensors")
        cameras = {name: Camera(stack, server, clock) for name in PATTERNS}

        def counts() -> list[tuple[int, int]]:
            return [(c.link.up + c.link.down_bytes, c.link.connections)
                    for c in cameras.values()]

        pass_hours(HOURS // 2, clock, cameras)
        before = counts()
        pass_hours(HOURS // 2, clock, cameras)
        for op, what in (("Listen", "polls"), ("Kept", "holdings"), ("Report", "reports")):
            count = server.metrics()[f'godwit_requests_total{{op="Edge{op}",outcome="ok"}}']
            result.measured(f"{what} of a device", [count / len(cameras) / HOURS * 24], "a day")
        scale = (30 * 24 - HOURS // 2) / (HOURS // 2)
        for name, first, last in zip(cameras, before, counts()):
            size, connections = (a + (b - a) * scale for a, b in zip(first, last))
            result.figure(f"30 days of a camera that {name}", size / 1e6, 5, at_least=False, unit=" MB")
            result.measured(f"it {name}: the first {HOURS // 2} hours", [first[0] / 1e3], "kB")
            result.measured(f"the next {HOURS // 2} hours", [(last[0] - first[0]) / 1e3], "kB")
            result.measured("connections in 30 days", [connections], "")
    result.text.append(f"""\
Real agents with default settings keep a clip for each minute in which they record. A relay counts every byte of TCP's
payload in both directions, so handshakes, polls, holdings and reports are included. The clocks of the agents and the server
skip {STEP_SECONDS} seconds whenever the links are quiet, for {HOURS} hours (BENCH_HOURS). The first half counts once, and the
second half is scaled to the rest of the month.

The link never breaks, and leaves a connection idle for {POLL_SECONDS} seconds. Each break adds a handshake. A NAT that drops
idle connections sooner multiplies the polls.""")
    result.write()


# A fleet that listens.

def fleet(result: Any, seconds: float) -> None:
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    with ExitStack() as stack:
        folder = new_folder(stack)
        servers = start_cluster(stack, folder, DEFAULTS, [{}] * SERVERS, Member)
        devices = Fleet(servers, DEVICES, folder, policy_file(folder), nice=5)
        stack.callback(devices.close)
        print("  the devices are enrolled", flush=True)
        alone, empty = devices.deliver("idle 10"), memory_kib(servers)
        devices.order("listen")
        print("  the devices listen", flush=True)
        devices.order("idle 5")
        idle, full = devices.deliver(f"idle {IDLE_SECONDS}"), memory_kib(servers)
        held = sum(s.metrics()["godwit_devices_listening"] for s in servers)
        if held < 0.98 * DEVICES or idle["failures"] or idle["refusals"]:
            raise RuntimeError(f"{held:.0f} of {DEVICES} devices listen, and {idle['failures']} polls failed")
        with other_clients(servers) as before:
            devices.order(f"idle {seconds:.0f}")
        with other_clients(servers) as during:
            begun = time.monotonic()
            ask(servers[0], group="all")
            taken = time.monotonic() - begun
            obeyed = devices.order("obey")
    of = f"{DEVICES:,} listening devices: "
    result.figure(of + "memory of all servers", full / MIB, 1, at_least=False, unit=" GiB")
    result.figure(of + "processor of all servers", total(idle["kinds"]) / IDLE_SECONDS, 0.1,
                  at_least=False, unit=" cores")
    result.measured("memory before the devices connect", [empty / MIB], "GiB")
    result.measured("processor before the devices connect", [total(alone["kinds"]) / 10], "cores")
    for name, used in sorted(idle["kinds"].items(), key=lambda kind: -sum(kind[1]))[:5]:
        result.measured(f"while they listen, the threads `{name}`", [sum(used) / IDLE_SECONDS], "cores")
    result.measured("polls that end", [idle["polls"] / IDLE_SECONDS], "/s")
    result.measured("a request to all is accepted after", [taken], "s")
    result.measured("all have reported it finished after", [taken + obeyed["seconds"]], "s")
    for what in ("GET", "PUT"):
        for when, times in (("before", before[what]), ("during", during[what])):
            result.measured(f"another client's {what} {when} that request: median", [statistics.median(times)], "ms")
            result.measured("the same: the slowest", [times[-1]], "ms")
    result.text.append(f"""\
The devices are simulated as for [the fleet](#fleet), on three servers, but connect gradually. Their polls end evenly over {POLL_SECONDS} seconds, and
each tells its holdings once an hour. Their four reports a day are left out. The processor is measured for {IDLE_SECONDS} seconds.
Memory is all that the servers have resident, without mapped files and the kernel's sockets. A device answers the
request over its listening connection, and delivers nothing.""")
    result.write()
