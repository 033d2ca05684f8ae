"""Faults that cost shards, applied to one server or to three while clients write.

After each fault, a history asks a random server until it says that all is well. At
that moment, every object acknowledged before the question must have all its shards.
Tests slow the repairs down, so that an answer that comes too early is caught.
"""
import contextlib
import glob
import json
import os
import random
import shutil
import subprocess
import tempfile
import threading

from rig.cluster.cluster import Cluster, persist
from rig.s3.s3http import head_bytes, read_reply
from rig.server import Server, run_godwit
from rig.util import MIB, eventually

BUCKET = "bkt"
SIZES = (5000, 70_000, 300_000)
FLAGS = ["--reserve", "16MiB"]
WAIT = 120


class Machine:
    """One server with its drives. Each drive has a small disk of its own, if this
    process may mount one."""

    def __init__(self, folder, drives):
        self.server = None
        self.disks = [os.path.join(folder, f"disk{i}") for i in range(drives)]
        self.drives = [os.path.join(disk, "drive") for disk in self.disks]
        self.flags = [word for drive in self.drives for word in ("--drive", drive)]
        for disk, drive in zip(self.disks, self.drives):
            os.makedirs(disk)
            subprocess.run(["mount", "-t", "tmpfs", "-o", "size=256m", "none", disk],
                           capture_output=True)
            os.mkdir(drive)

    def unmount(self):
        for disk in filter(os.path.ismount, self.disks):
            subprocess.run(["umount", "--lazy", disk], check=True)

    def admin(self, path, **query):
        reply = self.server.raw().request("GET", path=f"/-/{path}", query=query)
        return json.loads(reply.body) if reply.body.startswith(b"{") else {}

    def cli(self, *words):
        return run_godwit(*words, "--data", self.server.data)

    def log_count(self, text):
        with open(self.server.log_path, errors="replace") as log:
            return log.read().count(text)


class Store:
    """One server with six drives, or three servers with two each."""

    def __init__(self, servers, flags=()):
        self.cluster = None
        self.flags = FLAGS + list(flags)
        with contextlib.ExitStack() as stack:
            folder = stack.enter_context(tempfile.TemporaryDirectory(prefix="godwit-e2e."))
            self.machines = []
            for i in range(servers):
                self.machines.append(Machine(f"{folder}/m{i}", 6 // servers))
                stack.callback(self.machines[-1].unmount)
            if servers == 1:
                only = self.machines[0]
                only.server = Server(flags=self.flags + only.flags)
                stack.callback(only.server.close)
            else:
                self.cluster = stack.enter_context(
                    Cluster(servers, flags=self.flags, start=False))
                for machine, member in zip(self.machines, self.cluster.members):
                    machine.server, member.more = member, machine.flags
                self.cluster.start()
            persist(lambda: self.machines[0].server.raw().request("PUT", BUCKET))
            self.stack = stack.pop_all()

    def __enter__(self):
        return self

    def __exit__(self, *error):
        return self.stack.__exit__(*error)

    def start_all(self):
        if self.cluster:
            self.cluster.start_all()
        elif not self.machines[0].server.alive():
            self.machines[0].server.start()

    def bytes_stored(self):
        return sum(drive["live_bytes"] for machine in self.machines
                   for drive in machine.admin("status")["drives"])

    def missing(self, keys):
        """The shards of these objects that are not on their drives."""
        return [(key, shard) for key in keys
                for chunk in self.machines[0].admin("explain", bucket=BUCKET, key=key)["chunks"]
                for shard in chunk["shards"] if shard["state"] != "here"]

    def verify(self):
        """Stops the servers, and reads every shard."""
        for machine in self.machines:
            machine.server.stop()
        for machine in self.machines:
            result = machine.cli("verify", *machine.flags)
            assert result.returncode == 0, result.stdout + result.stderr


def segments(drive):
    return sorted(glob.glob(os.path.join(drive, "*.seg")))


def flip_a_bit(drives, needle):
    """Damages the first shard that holds these bytes. Returns whether there is one."""
    for path in (path for drive in drives for path in segments(drive)):
        with open(path, "r+b") as file:
            at = file.read().find(needle)
            if at >= 0:
                os.pwrite(file.fileno(), bytes([needle[0] ^ 1]), at)
                os.fsync(file.fileno())
                return True
    return False


class History:
    def __init__(self, store, seed):
        self.store, self.seed, self.dice = store, seed, random.Random(seed)
        self.acknowledged = []
        self.done = []

    # Clients.
    def body(self, key, size=None):
        dice = random.Random(f"{self.seed} {key}")
        return dice.randbytes(size or dice.choice(SIZES))

    def put(self, machine, key, size=None):
        """A write may fail during a fault; then nothing is promised."""
        with contextlib.suppress(OSError, AssertionError):
            if machine.server.raw().put(BUCKET, key, self.body(key, size)).status == 200:
                self.acknowledged.append(key)

    def write(self, machine, count=4):
        for _ in range(count):
            self.put(machine, f"k{self.dice.getrandbits(48):x}")

    def keep_writing(self, stop):
        dice = random.Random(self.seed)
        while not stop.wait(0.2):
            self.put(dice.choice(self.store.machines), f"b{dice.getrandbits(48):x}")

    # The promise.
    def says_well(self):
        machine = random.choice(self.store.machines)
        if random.random() < 0.5:
            return machine.admin("health").get("state") == "ok"
        return machine.cli("status").returncode == 0

    def check(self):
        def keys_if_well():
            keys = self.acknowledged[::-1]
            return self.says_well() and [keys]

        try:
            keys, = eventually(keys_if_well, WAIT, every=0.01, what="a healthy status")
        except AssertionError as error:
            said = self.store.machines[0].cli("status").stdout
            raise AssertionError(f"seed {self.seed}, {self.done}: {error}\n{said}") from None
        missing = self.store.missing(keys)
        assert not missing, f"seed {self.seed}: well after {self.done}, but {missing[:5]}"

    # What can happen to a drive's folder. Each returns a function that does it.
    def emptied(self, drive):
        def harm():
            os.rename(drive, drive + ".gone")
            os.mkdir(drive)
            shutil.rmtree(drive + ".gone")
        return harm

    def rolled_back(self, drive):
        subprocess.run(["cp", "-a", "--sparse=always", drive, drive + ".old"],
                       capture_output=True)  # a file may vanish meanwhile

        def harm():
            os.rename(drive, drive + ".gone")
            os.rename(drive + ".old", drive)
            shutil.rmtree(drive + ".gone")
        return harm

    def segments_deleted(self, drive):
        return lambda: [os.unlink(path) for path in segments(drive)]

    def segments_cut(self, drive):
        def harm():
            for path in segments(drive):
                os.truncate(path, 6000)
        return harm

    # Faults. Each gets a random machine, and ends with all servers running.
    def kill(self, machine):
        machine.server.kill9()
        self.write(self.other_than(machine), 2)

    def power_cut(self, _):
        for machine in self.store.machines:
            machine.server.kill9()

    def harm_while_down(self, machine, how):
        harms = [how(drive) for drive in self.dice.sample(machine.drives, 2)]
        self.write(machine)
        self.check()
        machine.server.kill9()
        for harm in harms:
            harm()

    def harm_while_up(self, machine, how):
        """A server looks at its files once a second. Until then it cannot know."""
        harm = how(self.dice.choice(machine.drives))
        self.write(machine)
        self.put(machine, f"w{len(self.done)}", MIB)  # on every drive
        self.check()
        failures = machine.log_count("drive failed")
        harm()
        eventually(lambda: machine.log_count("drive failed") > failures, WAIT)

    def server_rolled_back(self, machine):
        """Its catalogue goes back too, as with the snapshot of a virtual machine."""
        machine.server.freeze()
        harms = [self.rolled_back(folder) for folder in machine.drives + [machine.server.data]]
        machine.server.go_on()
        self.write(machine)
        self.check()
        machine.server.kill9()
        for harm in harms:
            harm()

    def full_drive(self, machine):
        """The server whose writes have skipped the drive is killed."""
        disk, writer = self.dice.choice(machine.disks), self.other_than(machine)
        if not os.path.ismount(disk):
            return
        with open(os.path.join(disk, "filler"), "wb") as file:
            # In steps, because the server takes space meanwhile.
            while (free := shutil.disk_usage(disk).free) > MIB:
                os.posix_fallocate(file.fileno(), os.fstat(file.fileno()).st_size,
                                   min(free - MIB, MIB))
        eventually(lambda: self.write(writer, 1) or any(
            drive["state"] == "full" for drive in machine.admin("status")["drives"]), WAIT)
        self.write(writer)
        writer.server.kill9()
        os.unlink(os.path.join(disk, "filler"))

    def cut_link(self, machine):
        lab, writer = self.store.cluster.lab, self.other_than(machine)
        if lab.separate:
            lab.cut(writer.server.host, machine.server.host)
            self.write(writer, 1)
            if self.dice.random() < 0.7:
                writer.server.kill9()
            lab.heal()

    def freeze(self, machine):
        writer = self.other_than(machine)
        machine.server.freeze()
        self.write(writer, self.dice.randint(1, 4))
        if self.dice.random() < 0.7:
            writer.server.kill9()
        machine.server.go_on()

    def loss_during_upload(self, machine):
        """The drive is checked before the catalogue knows the upload's first chunk."""
        raw, key = self.other_than(machine).server.raw(), f"slow{len(self.done)}"
        data, path = self.body(key, 9 * MIB), f"/{BUCKET}/{key}"
        drive = self.dice.choice(machine.drives)
        before = self.store.bytes_stored()
        with raw.socket(WAIT) as sock:
            head = raw.signed_head("PUT", path, [("Content-Length", str(len(data)))])
            sock.sendall(head_bytes("PUT", path, head) + data[:-1000])
            eventually(lambda: self.store.bytes_stored() >= before + 12 * MIB, WAIT)
            failures = machine.log_count("drive failed")
            self.emptied(drive)()
            eventually(lambda: machine.log_count("drive failed") > failures, WAIT)
            self.check()
            with contextlib.suppress(OSError):  # the server may have lost patience
                sock.sendall(data[-1000:])
                if read_reply(sock).status == 200:
                    self.acknowledged.append(key)
                    self.check()
        persist(lambda: raw.delete(BUCKET, key))  # the disks are small
        self.acknowledged = [k for k in self.acknowledged if k != key]

    def other_than(self, machine):
        return self.dice.choice([m for m in self.store.machines if m is not machine]
                                or [machine])

    def faults(self):
        """All faults by their names."""
        out = {f.__name__: f for f in (self.kill, self.power_cut, self.full_drive,
                                       self.loss_during_upload)}
        if self.store.cluster:
            out.update(cut_link=self.cut_link, freeze=self.freeze,
                       server_rolled_back=self.server_rolled_back)
        for how in (self.emptied, self.rolled_back, self.segments_deleted, self.segments_cut):
            out[f"{how.__name__}_while_down"] = lambda m, how=how: self.harm_while_down(m, how)
            out[f"{how.__name__}_while_up"] = lambda m, how=how: self.harm_while_up(m, how)
        return out

    def run(self, names):
        stop = threading.Event()
        writer = threading.Thread(target=self.keep_writing, args=(stop,))
        writer.start()
        try:
            self.write(self.store.machines[0])
            self.check()
            for name in names:
                self.done.append(name)
                self.faults()[name](self.dice.choice(self.store.machines))
                self.store.start_all()
                self.check()
        finally:
            stop.set()
            writer.join()
        self.check()
        self.store.verify()
