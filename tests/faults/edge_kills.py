#!/usr/bin/env python3
"""Exactly once, whatever is killed (P6): an agent under load and a real store,
each ended by kill -9 at a random moment, again and again.

    nice tests/faults/edge_kills.py [--cycles 1000] [--seed N] [--every 25]

Four writers put objects of 0 bytes to 1 MiB meanwhile, one after the other, and
note which were acknowledged. After each --every cycles both are left alone until
the device holds nothing. Then each object that was acknowledged must be in the
store as one version, which opens to its bytes; one that was not may be there
once. At the end all versions are counted again. Takes a second for each cycle.

Two more senders give readings by HTTP and through mosquitto, which the agent
gathers into objects; each must be one line of one of them. The spool is so small
that it is often half full, so that its rounds share blocks, and sometimes full.

The objects of one writer are kept in the ring. Overlapping triggers ask for them.
"""
import argparse
import collections
import http.client
import json
import os
import pathlib
import random
import shutil
import sys
import tempfile
import threading
import time

ROOT = pathlib.Path(__file__).resolve().parents[2]
os.environ.setdefault("GODWIT", str(ROOT / "build/godwit"))
sys.path.insert(0, str(ROOT / "tests"))
from rig.edge import edge_device  # noqa: E402
from rig import util  # noqa: E402
from rig.edge.edge_agent import Device, Unix, versioned_bucket  # noqa: E402
from rig.edge.edge_mqtt import Broker  # noqa: E402
from rig.edge.edge_policy import give  # noqa: E402
from rig.edge.fetching import trigger  # noqa: E402

WRITERS = 4
SIZES = [0, 1, 300, 300, 1000, 5000, 5000, 70000, 1 << 20]  # batches and parts
GATHER = [{"prefix": "http/", "count": 8, "wait": "1s"},
          {"prefix": "mqtt/", "count": 8, "wait": "1s", "commit_delay": "50ms"}]


class Writer(threading.Thread):
    """Puts, and goes on with another object when the agent is gone."""

    def __init__(self, device, name):
        super().__init__(daemon=True)
        self.device = device
        self.name = name
        self.stop = threading.Event()
        self.sent = {}  # name -> size, acknowledged?
        self.start()

    def choose(self, name, rng):
        return util.blob(rng.choice(SIZES), name)

    def run(self):
        rng = random.Random(self.name)
        connection = None
        while not self.stop.wait(0.003):
            name = f"{self.name}/{len(self.sent)}"
            body = self.choose(name, rng)
            size = len(body)
            self.sent[name] = size, False
            try:
                connection = connection or Unix(
                    os.path.join(self.device.data, "socket"))
                connection.request("PUT", f"/sensors/{self.device.key(name)}",
                                   body)
                reply = connection.getresponse()
                reply.read()
                self.sent[name] = size, reply.status == 200
                if reply.status == 507:  # full, as the store is away so often
                    self.stop.wait(0.1)
            except (OSError, http.client.HTTPException):
                connection = None
                self.stop.wait(0.02)


class Sensor(Writer):
    """Puts readings whose value is their name."""

    def choose(self, name, rng):
        return json.dumps(name).encode()


class Publisher(threading.Thread):
    """Publishes such readings. The broker is never killed, so all must arrive."""

    def __init__(self, broker, name):
        super().__init__(daemon=True)
        self.broker = broker
        self.name = name
        self.stop = threading.Event()
        self.sent = {}
        self.start()

    def run(self):
        while not self.stop.wait(0.25):
            names = [f"{self.name}/{len(self.sent) + i}" for i in range(10)]
            self.broker.publish("mqtt/x", [json.dumps(n) for n in names])
            self.sent |= dict.fromkeys(names, (0, True))


def bounce(kill, start, rng):
    """Within 0.4 s from now; one time in four again before it is ready."""
    time.sleep(rng.random() * 0.4)
    kill()
    while rng.random() < 0.25:
        start(wait=False)
        time.sleep(rng.random() * 0.1)
        kill()
    start()


def kill_both(device, store, rng):
    # A flush delivers at once, also in a pause because the store was gone.
    threads = [threading.Thread(target=device.command, args=("flush",),
                                daemon=True)]
    for side in (device.kill, device.start), (store.kill9, store.start):
        threads.append(threading.Thread(target=bounce, args=(
            *side, random.Random(rng.random())), daemon=True))
    for t in threads:
        t.start()
    for t in threads:
        t.join()


def download(device, prefix, folder):
    device.store.cli(
        "cp", "--recursive", "--quiet", "--identity", device.owner,
        "--ca", device.store.tls_ca, f"s3://sensors/{device.key(prefix)}",
        folder + "/")


class Readings:
    """What the objects of gathered readings have brought so far."""

    def __init__(self, device):
        self.device = device
        self.sent = {}
        self.lines = collections.Counter()
        self.objects = self.several = 0  # the latter have more than one line

    def take(self, prefix):
        """Counts the lines below @prefix, and removes their objects."""
        d = self.device
        versions = [v for page in d.store.boto.get_paginator(
            "list_object_versions").paginate(Bucket="sensors", Prefix=d.key(prefix))
            for v in page.get("Versions", [])]
        assert all(v["IsLatest"] for v in versions), "stored more than once"
        if not versions:
            return
        with tempfile.TemporaryDirectory() as folder:
            download(d, prefix, folder)
            for v in versions:
                file = pathlib.Path(folder, v["Key"].removeprefix(d.key(prefix)))
                lines = file.read_text(encoding="utf-8").splitlines()
                self.lines.update(json.loads(line)["value"] for line in lines)
                self.objects += 1
                self.several += len(lines) > 1
        for at in range(0, len(versions), 1000):
            d.store.boto.delete_objects(Bucket="sensors", Delete={"Objects": [
                {"Key": v["Key"], "VersionId": v["VersionId"]}
                for v in versions[at:at + 1000]], "Quiet": True})

    def fetch(self):
        """Returns the acknowledged readings that are still missing."""
        self.device.flush()
        for rule in GATHER:
            self.take(rule["prefix"])
        return [name for name, (_, acked) in self.sent.items()
                if acked and name not in self.lines]

    def judge(self):
        end = time.monotonic() + 120  # the broker may still hold some
        while lost := self.fetch():
            assert time.monotonic() < end, f"readings are lost: {lost[:5]}"
            time.sleep(0.5)
        twice = [name for name, n in self.lines.items() if n != 1]
        assert not twice, f"readings are stored more than once: {twice[:5]}"
        assert self.lines.keys() <= self.sent.keys()


def judge(device, sent, prefix):
    """Gives how many versions there are below @prefix."""
    device.flush()
    have = device.versions(prefix)
    lost = [name for name, (_, acked) in sent.items()
            if acked and name not in have]
    assert not lost, f"acknowledged and not in the store: {lost[:5]}"
    twice = {name: n for name, n in have.items() if n != 1}
    assert not twice, f"stored more than once: {twice}"
    with tempfile.TemporaryDirectory() as folder:
        download(device, prefix, folder)
        for name in have:
            body = util.blob(sent[name][0], name)
            file = pathlib.Path(folder, name.removeprefix(prefix))
            assert file.read_bytes() == body, f"{name}: other bytes"
    for name in list(have)[::100]:  # by the other implementation of the format
        body = util.blob(sent[name][0], name)
        assert device.read(name)[0] == body, f"{name}: other bytes"
    return len(have)


def shares_blocks(device):
    """By the features in the head of its newest segment (edge-agent/spool/spool_format.h)."""
    heads = [(0, 0)]
    for path in pathlib.Path(device.data, "spool").glob("segment-*"):
        with path.open("rb") as f:
            head = f.read(24).ljust(24, b"\0")
        heads.append((int.from_bytes(head[16:], "little"), head[9]))
    return max(heads)[1] & 2 != 0


def soak(device, store, broker, cycles, every, seed):
    rng = random.Random(seed)
    readings = Readings(device)
    total = acked = shared = 0
    for done in range(0, cycles, every):
        count = min(every, cycles - done)
        kept = f"kept/{done}/"
        writers = [Writer(device, f"{done}/{n}") for n in range(1, WRITERS)]
        writers.append(Writer(device, kept + "0"))
        sensors = [Sensor(device, f"http/{done}"), Publisher(broker, f"mqtt/{done}")]
        for _ in range(count):
            trigger(device, f"before=1h&after=1s&prefix={kept}")
            kill_both(device, store, rng)
            shared += shares_blocks(device)
        sent = {}
        for w in writers + sensors:
            w.stop.set()
            w.join()
            (sent if w in writers else readings.sent).update(w.sent)
        trigger(device, f"before=1h&after=0s&prefix={kept}")
        readings.judge()
        for prefix in f"{done}/", kept:
            total += judge(device, {n: s for n, s in sent.items() if n.startswith(prefix)}, prefix)
        acked += sum(a for _, a in sent.values())
        print(f"{done + count} cycles: {acked} acknowledged, each there once, "
              f"and {total - acked} that were not; {len(readings.lines)} readings, "
              f"each once, in {readings.objects} objects, {readings.several} of "
              f"several lines; shared blocks in {shared} cycles", flush=True)
    readings.judge()
    have = device.versions()
    assert len(have) == total and set(have.values()) <= {1}, "later repeats"


def main():
    p = argparse.ArgumentParser(description=__doc__.split("\n")[0])
    p.add_argument("--cycles", type=int, default=1000)
    p.add_argument("--every", type=int, default=25)
    p.add_argument("--seed", type=int, default=time.time_ns() % 1000000)
    o = p.parse_args()
    print(f"seed {o.seed}", flush=True)
    folder = tempfile.mkdtemp(prefix="godwit-kills.")
    with edge_device.tls_server() as store:
        versioned_bucket(store)
        broker = Broker(pathlib.Path(folder))
        login = pathlib.Path(folder, "login")
        login.write_text("edge\nsecret\n", encoding="ascii")
        device = Device(folder, store, "--max-bytes", "32MiB",
                        "--mqtt", f"mqtt://127.0.0.1:{broker.port}",
                        "--mqtt-topic", "mqtt/#", "--mqtt-login-file", str(login))
        try:
            give(device, {"gather": GATHER, "keep": [{"prefix": "kept/", "size": "2GiB"}]})
            util.eventually(lambda: device.status()["mqtt"] == "up")
            soak(device, store, broker, o.cycles, o.every, o.seed)
        except BaseException:
            print(f"agent:\n{device.text()[-4000:]}\nstore:\n{store.log()}",
                  file=sys.stderr)
            raise
        finally:
            device.kill()
            broker.stop()
    shutil.rmtree(folder)


if __name__ == "__main__":
    main()
