"""Goal: in power cuts at random moments, no source has anything emptied, repeated or lost without a report.

Method: a device with every kind of source on one card, and programs that sync nothing unless chance has it.
POWER_CUTS sets the number of cuts, and POWER_CUTS_SEED the seed."""
import collections
import os
import random
import shutil
import socket
import time

from rig.edge import card as cards
from rig.edge import edge_at_store
from rig.edge.accounts import account, append, body_of, flush, records_of
from rig.edge.card import system
from rig.edge.edge_mqtt import Broker
from rig.edge.fetching import fetch, keep, now_ms
from rig.util import eventually

store = edge_at_store.store
make_device = edge_at_store.make_device
make_card = cards.make_card


class BusyDevice:
    """Each item has a name of its own, and belongs to the run in which it was fed in."""

    def __init__(self, make_device, card, broker, rng):
        self.card, self.broker, self.rng, self.began_ms = card, broker, rng, now_ms()
        self.folders = {name: card.path / name for name in ("pics", "cam")}
        self.log, self.saved_log = card.path / "app.log", card.path / "saved.log"
        self.memory_log, self.pipe = card.path.with_name("memory.log"), card.path.with_name("pipe")
        self.socket = card.path.with_name("syslog")
        for folder in self.folders.values():
            folder.mkdir()
        os.mkfifo(self.pipe)
        self.writer = os.open(self.pipe, os.O_RDWR)
        login = card.path.with_name("login")
        login.write_text("edge\nsecret\n")
        self.files, self.items, self.run = {}, collections.defaultdict(dict), 0  # source -> name -> run
        self.doubts, self.reported, self.survivors = collections.Counter(), set(), set()
        for source in "app", "memory":  # A log needs a few lines to be told from one that was truncated.
            for _ in range(3):
                self.write_line(source)
        shutil.copy2(self.memory_log, self.saved_log)
        system("sync", "-f", card.path)
        self.device = keep(make_device(
            *(f"--watch={name}={folder}" for name, folder in self.folders.items()), f"--tail=app={self.log}",
            f"--tail=memory={self.memory_log}", f"--command=probe=exec cat {self.pipe}", f"--syslog={self.socket}",
            f"--mqtt=mqtt://127.0.0.1:{broker.port}", "--mqtt-topic=sensors/#", f"--mqtt-login-file={login}",
            "--lines-wait=300ms", seal="cluster"), size="128MiB")
        eventually(lambda: self.device.status()["mqtt"] == "up")

    def new_name(self, source):
        name = f"{source}-run-{self.run}-item-{len(self.items[source])}"
        self.items[source][name] = self.run
        return name

    def write_file(self, source, by_renaming=None):
        name, body = self.new_name(source), self.rng.randbytes(self.rng.choice((100, 5000, 100_000)))
        self.files[f"{source}/{name}"] = body
        path = self.folders[source] / name
        first = path.with_suffix(".part") if by_renaming or self.rng.random() < 0.7 else path
        with open(first, "wb", 0) as file:
            file.write(body[:4096])
            if self.rng.random() < 0.1:  # as the kernel writes the beginning of a long recording
                os.fsync(file.fileno())
            file.write(body[4096:])
        if first != path:
            first.rename(path)

    def write_line(self, source):
        append(self.log if source == "app" else self.memory_log, self.new_name(source))

    def send_syslog(self):
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as sender:
            sender.sendto(b"<13>" + self.new_name("syslog").encode(), str(self.socket))

    def print_line(self):
        os.write(self.writer, self.new_name("probe").encode() + b"\n")

    def publish(self):
        self.broker.publish("sensors/a", [self.new_name("sensors")])

    def put(self):
        name = self.new_name("put")
        self.files["put/" + name] = name.encode()
        self.device.give("put/" + name, name.encode())

    def rotate_log(self):
        if self.log.exists() and self.log.read_text().count("\n") >= 3:
            self.log.rename(f"{self.log}.{self.run}{len(self.items['app'])}")
            for _ in range(3):
                self.write_line("app")
            system("sync", self.log)

    def save_memory_log(self):
        shutil.copy2(self.memory_log, self.saved_log.with_suffix(".new"))
        system("sync", self.saved_log.with_suffix(".new"))
        self.saved_log.with_suffix(".new").rename(self.saved_log)

    def accounts(self):
        names = {"app": ("tail", "app"), "memory": ("tail", "memory"), "probe": ("command", "probe"), "syslog": ("syslog", None)}
        names |= {name: ("watch", str(folder)) for name, folder in self.folders.items()}
        return {source: account(self.device, *name) for source, name in names.items()}

    def work(self):
        """First the agent sees something of each source, because it can report on nothing else."""
        feeds = [lambda: self.write_file("pics"), lambda: self.write_file("cam"), lambda: self.write_line("app"),
                 lambda: self.write_line("memory"), self.send_syslog, self.print_line, self.publish, self.put]
        before = self.accounts()
        for source in self.folders:
            self.write_file(source, by_renaming=True)
        for feed in feeds[2:]:
            feed()
        eventually(lambda: all(now["seen"] > before[source]["seen"] for source, now in self.accounts().items()), every=0.05)
        chores = [self.card.commit_journal, self.rotate_log, self.save_memory_log, lambda: system("sync", self.log)]
        for _ in range(self.rng.randrange(60)):
            self.rng.choices(feeds + chores, [4, 2, 4, 3, 1, 1, 0.5, 1, 2, 0.2, 0.5, 0.5])[0]()
            time.sleep(self.rng.choice((0, 0, 0.002, 0.02, 0.15)))

    def cut_power(self):
        self.card.cut_power(self.device)
        self.memory_log.unlink()
        shutil.copy2(self.saved_log, self.memory_log)
        self.survivors |= {word for log in [*self.card.path.glob("app.log*"), self.memory_log]
                           for word in log.read_text().replace("\0", "").split()}
        cut_run, self.run = self.run, self.run + 1
        for source in "app", "memory":
            for _ in range(self.rng.choice((0, 1, 30))):  # Some programs are up before the agent.
                self.write_line(source)
        self.device.start()
        for source, now in self.accounts().items():
            if now.get("possible_losses", 0) > self.doubts[source]:
                self.reported.add((source, cut_run))
            self.doubts[source] = now.get("possible_losses", 0)

    def arrivals(self):
        """Counts the whole items at the store, and finds the files of which only a remnant is there."""
        d, counts, remnants = self.device, collections.Counter(), set()
        for key, versions in d.versions().items():
            if key in self.files:
                name = os.path.basename(key)
                counts[name] = versions
                remnants |= set() if body_of(d, key) == self.files[key] else {name}
            elif key.startswith("sensors/"):
                counts[body_of(d, key).decode()] += versions
        for source in "app", "memory", "probe", "syslog":
            counts.update(record.get("line") or record["message"] for record in records_of(d, source))
        return counts, remnants

    def judge(self):
        d = self.device
        eventually(lambda: not any(name for folder in self.folders.values() for name in os.listdir(folder) if ".part" not in name))
        eventually(lambda: d.status()["mqtt"] == "up")
        self.publish()
        eventually(lambda: d.status()["mqtt_taken"] and not account(d, "mqtt")["waiting"])
        fetch(d, since_ms=self.began_ms - 60_000).done()
        flush(d)
        counts, remnants = self.arrivals()
        missing = [(source, run, name) for source, names in self.items.items() for name, run in names.items()
                   if not counts[name] or name in remnants]
        faults = {"repeated, or replaced by a remnant": [name for name, count in counts.items() if count > 1],
                  "left by a cut, and not delivered": sorted(self.survivors - set(counts)),
                  "never fed in": set(counts) - {name for names in self.items.values() for name in names},
                  "lost without a report": [name for source, run, name in missing if (source, run) not in self.reported]}
        assert not any(faults.values()), f"{faults}\n{d.text()[-6000:]}"
        assert d.status()["damaged_objects"] == 0
        return f"{self.run} cuts, {sum(map(len, self.items.values()))} items, {len(missing)} lost before they were stored, and reported"


def test_random_cuts_with_all_sources(make_device, make_card, tmp_path):
    seed = int(os.environ.get("POWER_CUTS_SEED", 1))
    card = make_card(mib=256)
    card.hold_agent(tmp_path)
    broker = Broker(tmp_path)
    try:
        busy = BusyDevice(make_device, card, broker, random.Random(seed))
        for _ in range(int(os.environ.get("POWER_CUTS", 4))):
            busy.work()
            busy.cut_power()
        print(busy.judge())
    finally:
        broker.stop()
