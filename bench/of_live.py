"""Live readings: how soon a follower has them beside a Mosquitto bridge, what it needs for a fleet, and
what a device pays while nobody follows. bench_fleet.c plays the fleet."""
import json
import os
import pathlib
import re
import resource
import socket
import statistics
import subprocess
import threading
import time
import urllib.request
from collections.abc import Callable
from contextlib import ExitStack
from typing import Any

from of_fleet import BUCKET, SERVERS, Fleet, Member
from of_listening import DEFAULTS, STEP_SECONDS, Link, new_folder
from rig.cluster.tls_cluster import start_cluster
from rig.edge.edge_agent import Device
from rig.edge.edge_mqtt import Broker
from rig.edge.edge_policy import give
from rig.edge.skip_clock import SkipClock
from rig.ports import free_port
from rig.server import GODWIT, Server, environment
from rig.util import eventually, run

DEVICES = int(os.environ.get("BENCH_DEVICES", "2000").split()[-1])
SECONDS = float(os.environ.get("BENCH_SECONDS", "60"))
HOURS = int(os.environ.get("BENCH_HOURS", "6"))
PROBE_SECONDS = 0.2
POLICY = {"gather": [{"prefix": "t/", "wait": "1h"}]}


class Reader:
    """Runs a program that prints lines of JSON, and notes when each has come."""

    def __init__(self, stack: ExitStack, command: list[str], env: dict[str, str] | None = None) -> None:
        self.rows: list[tuple[float, bytes]] = []
        self.process = subprocess.Popen(command, stdout=subprocess.PIPE, env=env)
        stack.callback(self.process.wait)
        stack.callback(self.process.kill)
        threading.Thread(target=self.read, daemon=True).start()

    def read(self) -> None:
        assert self.process.stdout
        for line in self.process.stdout:
            self.rows.append((time.time(), line))

    def delays_ms(self, sent: Callable[[dict[str, Any]], float | None]) -> list[float]:
        pairs = ((came, sent(json.loads(line))) for came, line in list(self.rows))
        return sorted(1000 * (came - at) for came, at in pairs if at is not None)

    def peak_mib(self) -> float:
        with open(f"/proc/{self.process.pid}/status") as file:
            return int(re.findall(r"VmHWM:\s+(\d+)", file.read())[0]) / 1024


class Bridge:
    """A device's Mosquitto, which forwards to a central one over TLS with QoS 1."""

    def __init__(self, stack: ExitStack) -> None:
        folders = [pathlib.Path(new_folder(stack)) for _ in range(2)]
        cert, key = (os.path.join(folders[0], name) for name in ("cert", "key"))
        run("openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=localhost", "-out", cert, "-keyout", key)
        port = free_port()
        central = Broker(folders[0], "set_tcp_nodelay true", f"listener {port} 127.0.0.1", f"certfile {cert}", f"keyfile {key}")
        stack.callback(central.stop)
        edge = Broker(folders[1], "set_tcp_nodelay true", "connection up", f"address localhost:{port}",
                      f"bridge_cafile {cert}", "remote_username edge", "remote_password secret", "topic t/# out 1")
        stack.callback(edge.stop)
        self.reader = Reader(stack, ["mosquitto_sub", "-h", "localhost", "-p", str(port), "--cafile", cert,
                                     "-u", "edge", "-P", "secret", "--nodelay", "-q", "1", "-t", "t/#"])
        self.wire = stack.enter_context(socket.create_connection(("127.0.0.1", edge.port)))
        self.wire.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.exchange(0x10, b"\0\4MQTT\4\xc2\0\0\0\5probe\0\4edge\0\6secret")

    def exchange(self, kind: int, body: bytes) -> None:
        self.wire.sendall(bytes([kind, len(body)]) + body)
        self.wire.recv(4, socket.MSG_WAITALL)

    def publish(self, reading: bytes) -> None:
        self.exchange(0x32, b"\0\5t/now\0\1" + reading)


def probe(ways: dict[str, Callable[[bytes], None]]) -> dict[str, dict[int, float]]:
    """Sends numbered readings each way in turn, and returns when each was acknowledged."""
    sent: dict[str, dict[int, float]] = {name: {} for name in ways}
    for n in range(int(SECONDS / PROBE_SECONDS)):
        for name, send in ways.items():
            send(b'{"probe":%d}' % n)
            sent[name][n] = time.time()
            time.sleep(PROBE_SECONDS / len(ways))
    return sent


def percentile(values: list[float], share: float) -> float:
    return values[int(share * (len(values) - 1))]


def seconds_of(action: Callable[[], object]) -> float:
    begun = time.monotonic()
    action()
    return time.monotonic() - begun


def count_objects(server: Server) -> int:
    pages = server.client().get_paginator("list_objects_v2").paginate(Bucket=BUCKET)
    return sum(page["KeyCount"] for page in pages)


class Owner:
    """The owner's key, and the command that reads with it."""

    def __init__(self, folder: str, server: Server) -> None:
        key = os.path.join(folder, "owner.key")
        self.recipient = subprocess.check_output([GODWIT, "identity", "create", "--output", key], text=True).split()[-1]
        self.command = [GODWIT, "readings", f"s3://{BUCKET}/", "--identity", key, "--ca", server.tls_ca, "--quiet"]
        access, secret = server.credentials
        self.env = environment(GODWIT_ENDPOINT=server.endpoint, AWS_ACCESS_KEY_ID=access,
                               AWS_SECRET_ACCESS_KEY=secret, XDG_STATE_HOME=folder)

    def latest(self) -> list[dict[str, Any]]:
        rows = subprocess.check_output([*self.command, "--latest"], env=self.env).splitlines()
        if len(rows) < DEVICES:
            raise RuntimeError(f"--latest shows {len(rows)} of {DEVICES} devices")
        return [json.loads(row) for row in rows]


def time_chart(address: str, device: str) -> float:
    def ask() -> None:
        with urllib.request.urlopen(f"http://{address}/query?device={device}&member=celsius&since=24h") as answer:
            if len(answer.read()) < 10000:
                raise RuntimeError("the chart lacks its points")

    return seconds_of(ask)


def time_stream(result: Any, stack: ExitStack, servers: list[Server], owner: Owner, devices: Fleet) -> None:
    agent = Device(new_folder(stack), servers[1], rights=["--recipient", owner.recipient, "--prefix", "probe/"])
    stack.callback(agent.kill)
    give(agent, POLICY)
    bridge = Bridge(stack)
    follower = Reader(stack, [*owner.command, "--follow"], owner.env)
    eventually(lambda: agent.status().get("followed"), 30, what="a followed device")
    devices.order("deliver")  # which connects them
    before, streamed = count_objects(servers[0]), {}
    stream = threading.Thread(target=lambda: streamed.update(devices.order(f"stream {SECONDS:.0f}")))
    stream.start()
    sent = probe({"agent": lambda reading: agent.put(f"{BUCKET}/probe/t/now", reading), "bridge": bridge.publish})
    stream.join()
    time.sleep(2)
    ours = follower.delays_ms(lambda row: sent["agent"].get(row.get("probe", -1)))
    theirs = bridge.reader.delays_ms(lambda row: sent["bridge"][row["probe"]])
    simulated = follower.delays_ms(lambda row: row.get("sent"))
    if (len(ours), len(theirs), len(simulated)) != (len(sent["agent"]), len(sent["bridge"]), streamed["pieces"]):
        raise RuntimeError(f"{len(ours)}, {len(theirs)} and {len(simulated)} readings came, of {len(sent['agent'])} "
                           f"probes and {streamed['pieces']} pieces")
    result.figure("from a simulated device to the follower's line, 99th percentile", percentile(simulated, 0.99), 1000,
                  at_least=False, unit=" ms")
    result.figure("a real agent's 99th percentile, to the bridge's", percentile(ours, 0.99) / percentile(theirs, 0.99), 2,
                  at_least=False)
    result.figure("new objects, to those that the devices delivered",
                  (count_objects(servers[0]) - before) / streamed["stored"], 1, at_least=False)
    result.figure("the memory of --follow", follower.peak_mib(), 200, at_least=False, unit=" MiB")
    for name, delays in (("simulated devices", simulated), ("the real agent", ours), ("the Mosquitto bridge", theirs)):
        result.measured(f"{name}: median", [statistics.median(delays)], "ms")
        result.measured(f"{name}: 99th percentile", [percentile(delays, 0.99)], "ms")


def fleet(result: Any) -> None:
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    with ExitStack() as stack:
        folder = new_folder(stack)
        servers = start_cluster(stack, folder, DEFAULTS, [{}] * SERVERS, Member)
        owner = Owner(folder, servers[0])
        devices = Fleet(servers, DEVICES, folder, nice=0, recipient=owner.recipient)
        stack.callback(devices.close)
        for hour in range(24, 0, -1):
            devices.order(f"hour {hour} {DEVICES if hour == 1 else 1}")
        result.measured("--latest while nobody follows", [seconds_of(owner.latest)], "s")
        address = f"127.0.0.1:{free_port()}"
        page = Reader(stack, [*owner.command, "--serve", address], owner.env)
        time_stream(result, stack, servers, owner, devices)
        result.figure("--latest for the fleet", statistics.median(seconds_of(owner.latest) for _ in range(3)), 1,
                      at_least=False, unit=" s")
        oldest = subprocess.check_output([*owner.command, "--since", "25h", "--until", "23h"], env=owner.env)
        device = json.loads(oldest.splitlines()[0])["device"]
        result.figure("a day's chart of one device", statistics.median(time_chart(address, device) for _ in range(3)), 0.3,
                      at_least=False, unit=" s")
        result.figure("the memory of --serve", page.peak_mib(), 200, at_least=False, unit=" MiB")
    result.text.append(f"""\
{DEVICES:,} simulated devices are connected to three servers, as for [the fleet](#fleet). Each takes a reading of three numbers every ten seconds, sends it live, and delivers an object
every minute. One `--follow` and one `--serve` read at the first server. Each device has an earlier object with an hour's readings, and the charted one has 24.

Meanwhile a real agent at the second server and a device's Mosquitto each get a reading every {PROBE_SECONDS * 1000:.0f} ms. Their times begin with the acknowledgement.
Mosquitto forwards over TLS with QoS 1 and without Nagle's delay, and carries no other device. All programs share the machine.""")
    result.write()


# A device that nobody follows.

class Connections(Link):
    """Also counts the bytes of each connection."""

    def __init__(self, port: int) -> None:
        self.each: dict[frozenset[socket.socket], Counter] = {}
        super().__init__(port)

    def carry(self, a: socket.socket, b: socket.socket, answers: bool) -> None:
        counter = self.each.setdefault(frozenset((a, b)), Counter())
        super().carry(a, counter.around(b), answers)


class Counter:
    """Counts what is sent to the sockets of one connection, and notes when that last was."""

    def __init__(self) -> None:
        self.bytes, self.first, self.last = 0, time.monotonic(), time.monotonic()

    def around(self, target: socket.socket) -> Any:
        counter = self

        class Counted:
            setsockopt, shutdown = target.setsockopt, target.shutdown

            @staticmethod
            def sendall(data: bytes) -> None:
                counter.bytes += len(data)
                counter.last = time.monotonic()
                target.sendall(data)

        return Counted


class Sensor(Device):
    def __init__(self, folder: str, server: Server, clock: SkipClock, link: Link) -> None:
        self.clock = clock
        super().__init__(folder, server, "--gateway", f"https://127.0.0.1:{link.port}")

    def arguments(self) -> list[str]:
        return list(self.clock.command(super().arguments()))


def unfollowed(result: Any) -> None:
    with ExitStack() as stack:
        folder = new_folder(stack)
        clock, data = SkipClock(folder), os.path.join(folder, "server")
        server = Server(data, [*DEFAULTS, "--tls", "auto"], env=clock.env(), tls_ca=os.path.join(data, "identity", "ca.crt"))
        stack.callback(server.close)
        server.client().create_bucket(Bucket=BUCKET)
        link = Connections(server.port)
        stack.callback(link.close)
        sensor = Sensor(new_folder(stack), server, clock, link)
        stack.callback(sensor.stop)
        give(sensor, POLICY)
        for step in range(HOURS * 3600 // STEP_SECONDS):
            for _ in range(STEP_SECONDS // 10):
                sensor.give("t/now", b'{"celsius":%.1f,"bar":%.2f}' % (step % 400 / 10, step % 900 / 100))
            clock.skip(STEP_SECONDS)
            time.sleep(0.012)
            while time.monotonic() - link.active < 0.03:
                time.sleep(0.005)
        poll = max(link.each.values(), key=lambda c: c.last - c.first)
        rest = link.up + link.down_bytes - poll.bytes
        polls = server.metrics()['godwit_requests_total{op="EdgeFollowed",outcome="ok"}']
    result.figure("the wait for a follower, as a share of all other traffic", 100 * poll.bytes / rest, 5, at_least=False, unit="%")
    result.measured("the wait for a follower", [poll.bytes / HOURS * 24 / 1e3], "kB a day")
    result.measured("deliveries and reports", [rest / HOURS * 24 / 1e3], "kB a day")
    result.measured("polls", [polls / HOURS * 24], "a day")
    result.text.append(f"""\
A real agent gathers a reading every ten seconds into an object an hour. A relay counts TCP's payload in both directions, and the connection that lasts longest is that of the polls.
The clocks skip as for [a device that keeps](#listening), for {HOURS} hours (BENCH_HOURS). The polls grow from 4 to 15 minutes while the link leaves them alone, and that beginning is included.""")
    result.write()
