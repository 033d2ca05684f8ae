"""A fleet whose devices gather for a day, and `godwit readings --follow` beside it."""
import json
import os
import signal
import subprocess
from contextlib import ExitStack, contextmanager

from rig.edge import edge_agent, edge_device
from rig.edge.edge_policy import give
from rig.server import GODWIT, environment
from rig.util import eventually

# No object arrives by itself, so whatever a follower prints before a flush came live.
POLICY = {"gather": [{"prefix": "t/", "wait": "24h"}]}


class Follower:
    """Its output goes to a file, to which a restart appends."""

    def __init__(self, fleet, name, *flags, store=None, keys=None):
        self.fleet, self.flags, self.keys = fleet, flags, keys
        self.store = store or fleet.store
        self.output, self.errors = (os.path.join(fleet.folder, f"{name}.{end}") for end in ("out", "err"))
        self.start()

    def start(self):
        with open(self.output, "ab") as out, open(self.errors, "ab") as err:
            self.process = subprocess.Popen(
                [GODWIT, *self.fleet.words("--follow", *self.flags)], stdin=subprocess.DEVNULL,
                stdout=out, stderr=err, env=self.fleet.env(self.store, self.keys))

    def stop(self):
        self.process.send_signal(signal.SIGTERM)
        assert self.process.wait(60) == 0, self.said()

    def kill(self):
        self.process.kill()
        self.process.wait()

    def said(self):
        with open(self.errors, encoding="utf-8") as f:
            return f.read()

    def lines(self):
        with open(self.output, encoding="utf-8") as f:
            return [line for line in f if line.endswith("\n")]

    def rows(self):
        return [json.loads(line) for line in self.lines()]

    def values(self):
        return [row["n"] for row in self.rows()]

    def await_values(self, *values):
        def has_all():
            assert self.process.poll() is None, self.said()
            return set(values) <= set(self.values())

        eventually(has_all, 60, what=f"the readings {values}")

    def await_end(self):
        """Returns what it has said before it failed."""
        assert self.process.wait(60) == 1, self.said()
        return self.said()


class Fleet:
    """One owner's devices in the bucket "sensors"."""

    def __init__(self, stack, store, folder, seal="end-to-end"):
        self.stack, self.store, self.folder, self.seal = stack, store, str(folder), seal
        self.key = os.path.join(self.folder, "owner.key")
        self.recipient = subprocess.run([GODWIT, "identity", "create", "--output", self.key], check=True,
                                        capture_output=True, text=True).stdout.split()[-1]
        self.opening = [] if seal == "cluster" else ["--identity", self.key]
        self.count, self.source = 0, "s3://sensors/"
        store.client().create_bucket(Bucket="sensors")

    def device(self, *flags, rights=(), policy=POLICY, store=None, name=None):
        self.count += 1
        folder = os.path.join(self.folder, f"device{self.count}")
        os.mkdir(folder)
        to = [] if self.seal == "cluster" else ["--recipient", self.recipient]
        d = edge_agent.Device(folder, store or self.store, *flags, seal=self.seal, rights=[*to, *rights], name=name)
        self.stack.callback(d.kill)
        if policy:
            give(d, policy)
        return d

    def words(self, *flags):
        return ["readings", self.source, "--ca", self.store.tls_ca, *self.opening, *flags]

    def env(self, store=None, keys=None):
        access, secret = keys or self.store.credentials
        return environment(GODWIT_ENDPOINT=(store or self.store).endpoint, AWS_ACCESS_KEY_ID=access,
                           AWS_SECRET_ACCESS_KEY=secret, XDG_STATE_HOME=os.path.join(self.folder, "state"))

    def run(self, *flags, keys=None):
        return subprocess.run([GODWIT, *self.words(*flags)], stdin=subprocess.DEVNULL, capture_output=True,
                              text=True, env=self.env(keys=keys), timeout=120)

    def latest(self, *flags):
        """The number of each device and key."""
        done = self.run("--latest", *flags)
        assert done.returncode == 0, done.stderr
        rows = [json.loads(line) for line in done.stdout.splitlines()]
        assert all(row["age_seconds"] >= 0 for row in rows)
        return {(row["device"], row["key"]): row.get("n", row.get("value")) for row in rows}

    def follow(self, *flags, name="follower", **more):
        follower = Follower(self, name, *flags, **more)
        self.stack.callback(follower.kill)
        return follower


def send(device, *values, key="t/now", **members):
    for n in values:
        device.give(key, json.dumps({"n": n, **members}).encode())


def await_followed(*devices):
    eventually(lambda: all(d.status().get("followed") for d in devices), 60, what="devices that are followed")


@contextmanager
def fleet_of(folder, *server_flags, **more):
    with edge_device.tls_server(server_flags) as store, ExitStack() as stack:
        yield Fleet(stack, store, folder, **more)
