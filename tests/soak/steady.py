#!/usr/bin/env python3
"""Nothing grows by itself: a cluster and its devices under load, with level stored data.

    tests/soak/steady.py [--minutes 30] [--seed N] [--rate 20] [--erase-every 15] [--kill-every 60]

Three servers take requests and the readings of three agents, expire and erase objects, and
replicate to a fourth server. The run fails if a quantity of tests/rig/soak/gauges.py grows,
or if a client of tests/rig/soak/clients.py finds a promise broken.

A kill would hide a leak of memory. So the first server, the fourth and the first agent are
never killed, and their processes are measured. Those servers are frozen for a moment instead,
so that the first one both leads and follows. The folders of all are measured.

A run needs about ten minutes, so that each quarter of it has all cycles. Erasures keep those
short, because they cut the logs and collect all garbage. Without them, it needs hours.
"""
import argparse
import json
import os
import pathlib
import random
import signal
import sqlite3
import sys
import tempfile
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import ExitStack, contextmanager

ROOT = pathlib.Path(__file__).resolve().parents[2]
os.environ.setdefault("GODWIT", str(ROOT / "build/godwit"))
sys.path.insert(0, str(ROOT / "tests"))
from rig.cluster.tls_cluster import start_cluster  # noqa: E402
from rig.edge.edge_agent import Device  # noqa: E402
from rig.server import Server  # noqa: E402
from rig.soak import clients, gauges  # noqa: E402
from rig.soak.growth import Reading, Sample, courses  # noqa: E402

SAMPLE_EVERY = 3  # seconds
DOWN, FROZEN = 4, 2  # seconds; both are longer than an election takes
DEVICES, OVERWRITERS = 3, 3
# Short cycles, so that each quarter of a run has several. --orphan-age keeps its hour,
# because receipts must not wait for it. With two drives, each has a whole mirror.
FLAGS = ["--drives", "2", "--io-threads", "2", "--gc-delay", "5s", "--gc-interval", "1s",
         "--lifecycle-interval", "5s", "--upload-expiry", "60s"]


class Agent(Device):
    """A device whose agent has further variables."""

    def __init__(self, folder: str, store: Server, env: dict[str, str], *flags: str) -> None:
        os.mkdir(folder)
        self.env = env
        super().__init__(folder, store, *flags)

    def arguments(self) -> list[str]:
        return ["env", *(f"{name}={value}" for name, value in self.env.items()),
                *super().arguments()]


class World:
    """The servers and agents. @stack ends them."""

    def __init__(self, stack: ExitStack, folder: str) -> None:
        self.folder = folder
        self.spared = {name: gauges.Process(folder, name)
                       for name in ("server 1", "remote", "device 1")}
        self.servers = start_cluster(stack, folder, FLAGS, [self.spared["server 1"].env, {}, {}])
        self.remote = Server(f"{folder}/remote", FLAGS, self.spared["remote"].env)
        stack.callback(self.remote.close)
        self.stores = {f"server {i + 1}": server for i, server in enumerate(self.servers)}
        self.stores["remote"] = self.remote
        self.make_buckets()
        self.devices = {}
        for i in range(DEVICES):
            name = f"device {i + 1}"
            gateways = ",".join(s.endpoint for s in self.servers[i:] + self.servers[:i])
            self.devices[name] = Agent(
                f"{folder}/device{i + 1}", self.servers[0], self.spared[name].env if i == 0 else {},
                "--gateway", gateways, "--report", "5s")
            stack.callback(self.devices[name].stop)

    def make_buckets(self) -> None:
        def run(*words: str) -> None:
            self.servers[0].cli(*words, "--ca", self.servers[0].tls_ca)

        def file_with(text: str) -> str:
            path = pathlib.Path(self.folder, "argument")
            path.write_text(text)
            return str(path)

        for bucket in clients.PLAIN, clients.EXPIRING:
            run("bucket", "add", bucket)
        for bucket in clients.LINKED, clients.SENSORS:
            run("bucket", "add", bucket, "--versioning", "on")
        run("policy", "apply", file_with(json.dumps({
            "version": 1, "bucket": clients.EXPIRING, "rules": [{"name": "short", "retention": {
                "maximum": f"{clients.LIFETIME}s", "at_end": "delete"}}]})))
        self.remote.cli("bucket", "add", clients.LINKED, "--versioning", "on")
        access, secret = self.remote.credentials
        run("remote", "add", "far", "--url", self.remote.endpoint, "--access-key", access,
            "--secret-file", file_with(secret))
        run("link", "add", clients.LINKED, "far", "--removals")

    def measure_server(self, name: str, causes: gauges.Causes) -> list[Reading]:
        server = self.stores[name]
        assert server.alive(), f"{name} has ended by itself"
        try:
            catalogue = gauges.Catalogue(server.data, causes)
        except sqlite3.DatabaseError:  # an erasure is wiping its files
            return []
        readings = catalogue.readings + gauges.of_folders(server.data, causes.flux,
                                                          catalogue.ledger_bytes)
        if name in self.spared:
            readings += self.spared[name].readings(server.pid)
        return readings

    def measure_device(self, name: str) -> list[Reading]:
        device = self.devices[name]
        readings = gauges.of_folders(device.data, 0)
        if name in self.spared:
            readings += self.spared[name].readings(device.process.pid)
        return readings

    def measure(self, cluster: gauges.Causes, remote: gauges.Causes) -> list[Reading]:
        found = {name: self.measure_server(name, remote if name == "remote" else cluster)
                 for name in self.stores}
        found |= {name: self.measure_device(name) for name in self.devices}
        return [reading._replace(name=f"{name}: {reading.name}")
                for name, readings in found.items() for reading in readings]

    def logs(self) -> str:
        return "".join([f"--- {name}\n{server.log(25)}" for name, server in self.stores.items()]
                       + [f"--- {name}\n{device.text()[-1500:]}"
                          for name, device in self.devices.items()])


class Load:
    """The clients, and the faults that they meet."""

    def __init__(self, world: World, options: argparse.Namespace) -> None:
        servers, seed = world.servers, options.seed
        self.world, self.options, self.rng = world, options, random.Random(seed)
        self.sensors = [clients.Sensor(device, servers, seed) for device in world.devices.values()]
        self.clients = [*(clients.Overwriter(f"writer{i}", servers, seed)
                          for i in range(OVERWRITERS)), *self.sensors,
                        clients.Bundler(servers, seed),
                        clients.Replicator(servers, world.remote, seed),
                        clients.Expirer(servers, seed)]
        self.eraser = clients.Eraser(servers, world.remote, seed)
        self.operator = clients.Session(servers[:1], random.Random(seed))
        self.observers = [clients.Session([server], random.Random(seed)) for server in servers]
        self.kills = 0

    def erase_and_watch(self, turn: int) -> None:
        """Takes a turn each second."""
        if self.options.erase_every and turn % self.options.erase_every == 0:
            self.eraser.step()
        self.eraser.follow_receipts()
        self.operator.ask("GET", path=("/-/status", "/-/metrics")[turn % 2])

    def lateness(self) -> list[Reading]:
        """Only the leader measures it. The zeros of the others would hide its floor."""
        for session in self.observers:
            status = json.loads(session.ask("GET", path="/-/status").body)
            if any(job["name"] == "recode" and job["state"] != "elsewhere" for job in status["jobs"]):
                return gauges.of_jobs(status)
        return []

    def measure(self) -> list[Reading]:
        flux, asked = round(self.options.rate * SAMPLE_EVERY), self.eraser.asked
        erased = asked[self.eraser.store] * len(clients.SIZES)
        return self.lateness() + self.world.measure(
            gauges.Causes(len(self.world.servers) + self.kills, asked[self.eraser.store], erased, flux),
            # The remote's bucket has no link of its own, so each erasure there adds a fact too.
            gauges.Causes(1, asked[self.eraser.remote], erased + asked[self.eraser.remote], flux))

    def harm(self) -> None:
        victim = self.rng.choice(self.world.servers[1:])
        self.rng.choice(self.sensors[1:]).kill_is_due = True
        victim.kill9()
        time.sleep(DOWN)
        victim.start(clients.PATIENCE)
        self.kills += 1
        if self.rng.random() < 0.5:
            spared = self.rng.choice([self.world.servers[0], self.world.remote]).process
            spared.send_signal(signal.SIGSTOP)
            try:
                time.sleep(FROZEN)
            finally:
                spared.send_signal(signal.SIGCONT)


@contextmanager
def repeating(tasks: list[Callable[[int], None]], period: float) -> Iterator[list[Future]]:
    """Runs each task in a thread, once in each @period, all at the same moments. A task that
    is late skips turns. Raises what a task has raised."""
    ended = threading.Event()

    def repeat(task: Callable[[int], None]) -> None:
        turn = 0
        while not ended.wait(period - time.monotonic() % period):
            task(turn)
            turn += 1

    with ThreadPoolExecutor(len(tasks)) as pool:
        futures = [pool.submit(repeat, task) for task in tasks]
        try:
            yield futures
        finally:
            ended.set()
    for future in futures:
        future.result()


def watch(load: Load, tasks: list[Future], samples: list[Sample]) -> None:
    """Samples and harms until the time is over, or a task has failed."""
    options, began, harmed = load.options, time.monotonic(), 0.0
    while ((now := time.monotonic() - began) < 60 * options.minutes
           and not any(task.done() for task in tasks)):
        samples.append(Sample(now, load.measure()))
        if len(samples) % 100 == 0:
            print(f"{now / 60:.0f} minutes: {progress(load)}", flush=True)
        # A purge starts over after a fault, so endless faults would hold a receipt back.
        if 0 < options.kill_every <= now - harmed and load.eraser.longest_wait() < 60:
            harmed = now
            load.harm()
        time.sleep(load.rng.uniform(0.5, 1.5) * SAMPLE_EVERY)


def progress(load: Load) -> str:
    waits = load.eraser.waits
    return (f"{sum(client.store.requests for client in load.clients)} requests, "
            f"{load.kills} kills each of servers and agents, {len(waits)} final receipts, "
            f"the slowest after {max(waits, default=0):.0f} s")


def soak(load: Load, samples: list[Sample]) -> None:
    steps = [lambda _, client=client: client.step() for client in load.clients]
    with repeating(steps, len(steps) / load.options.rate) as tasks:
        with repeating([load.erase_and_watch], 1) as erasing:
            watch(load, tasks + erasing, samples)
        if not any(task.done() for task in tasks):
            load.eraser.finish()  # while the store is still busy
    for client in load.clients:
        client.finish()


def parse() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--minutes", type=float, default=30)
    parser.add_argument("--seed", type=int, default=random.randrange(10**6))
    parser.add_argument("--rate", type=float, default=20,
                        help="steps of all clients in a second; a step has a few requests")
    parser.add_argument("--erase-every", type=int, default=15, metavar="SECONDS",
                        help="0 for never")
    parser.add_argument("--kill-every", type=int, default=60, metavar="SECONDS",
                        help="0 for never")
    parser.add_argument("--samples", type=pathlib.Path, metavar="FILE",
                        help="write all samples there, as JSON")
    return parser.parse_args()


def main() -> int:
    options = parse()
    print(f"seed {options.seed}", flush=True)
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    samples: list[Sample] = []
    with ExitStack() as stack:
        folder = stack.enter_context(tempfile.TemporaryDirectory(prefix="godwit-soak."))
        world = World(stack, folder)
        try:
            load = Load(world, options)
            soak(load, samples)
        except Exception:
            print(world.logs(), file=sys.stderr)
            raise
        finally:
            if options.samples:
                options.samples.write_text(json.dumps(samples))
    found = courses(samples, 60 * options.minutes)
    grown = {name: course for name, course in found.items() if course.grows}
    for name, course in grown.items():
        print(f"GROWS: {name}: " + ", then ".join(f"{floor:,}" for floor in course.floors))
    print(f"{progress(load)}; {len(grown)} of {len(found)} quantities grow")
    return 1 if grown else 0


if __name__ == "__main__":
    sys.exit(main())
