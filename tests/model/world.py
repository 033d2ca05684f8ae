"""The state of one history, which steps and checks get as `w`.

A subject keeps what only it needs in an attribute of its own name, which its `begin` sets.
"""
import dataclasses
import functools
import glob
from collections.abc import Callable

from model.ledger import BUCKET, Ledger
from model.lines import Line
from model.machines import Server
from model.rules import HOOKS, need
from rig.ports import free_port

SHARDS = 6  # of the default erasure code


@dataclasses.dataclass
class Trouble:
    """Something that a step has broken on purpose."""
    mend: Callable
    server: Server | None = None  # whose hardware it is
    stops_server: bool = False    # clients cannot use that server
    bearable: bool = True         # the store must go on serving, if it has no other trouble
    lasts: Callable = lambda: True  # false once the store has overcome it by itself


def start_together(servers):
    for server in servers:
        server.launch()
    for server in servers:
        server.await_ready()


def drive_folders(server):
    return server.drives or sorted(glob.glob(f"{server.data}/drives/*"))


class World:
    def __init__(self, shell, subjects, setting, report):
        self.shell, self.subjects, self.setting = shell, subjects, setting
        self.report = report  # for a fault after which the step goes on
        self.ledger = Ledger()
        self.servers = []
        self.troubles = {}
        self.balancers = []
        self.copies = {}  # the other stores to which the bucket is replicated now, by their role

    def hooks(self, kind):
        return [hook for subject in self.subjects for hook in HOOKS[kind, subject]]

    @property
    def failures(self):
        """The troubles of the store's own hardware."""
        return [trouble for trouble in self.troubles.values() if trouble.server]

    @property
    def must_serve(self):
        return len(self.failures) <= 1 and all(trouble.bearable for trouble in self.failures)

    @property
    def has_drive_for_each_shard(self):
        return sum(len(drive_folders(server)) for server in self.servers) >= SHARDS

    @property
    def bears_drive_loss(self):
        return self.has_drive_for_each_shard and len(self.servers) != 2

    @property
    def usable(self):
        stopped = [trouble.server for trouble in self.failures if trouble.stops_server]
        return [server for server in self.servers if server not in stopped]

    @property
    def store(self):
        """The server that clients and the operator use."""
        return (self.usable or self.servers)[0]

    @property
    def is_cluster(self):
        return self.setting["servers"] != "single"

    def add_server(self):
        server = Server(self.shell, self.ledger.name("server"))
        if self.is_cluster:
            server.options |= {"cluster": f"127.0.0.1:{free_port()}", "name": server.name, "zone": server.name}
        if "drives" not in self.subjects:
            server.options["drives"] = self.setting["drives"]
        if self.setting["partitions"] > 1:
            server.options["partitions"] = self.setting["partitions"]  # drawn
        for prepare in self.hooks("prepare"):
            prepare(self, server)
        server.start(self.invitation() if self.servers else "")
        self.servers.append(server)

    def invitation(self):
        token = self.store.order("token add").out.split()[-1]
        return f"--join {self.store.options['cluster']} --token {token}"

    def begin(self):
        for _ in range(self.setting["servers"] if self.is_cluster else 1):
            self.add_server()
        if len(self.servers) > 1:
            self.store.order("cluster rebalance")
        flags = {"plain": "", "versioned": "--versioning on", "locked": "--object-lock on"}
        self.store.order(f"bucket add {BUCKET} {flags[self.setting['bucket']]}")
        for begin in self.hooks("begin"):
            begin(self)
        self.shell.observers = [functools.partial(observe, self) for observe in self.hooks("observe")]

    def cut(self, name, *lines, how="refuse", **more):
        """Cuts the relays @lines in one of the ways of CUTS, until the troubles are mended."""
        def mend():
            for line in lines:
                self.shell.note(f"# Mend the relay on port {line.port}.")
                line.mend()

        need(name not in self.troubles)
        for line in lines:
            self.shell.note(f"# Cut the relay on port {line.port}: {how} (tests/model/lines.py).")
            line.cut(how)
        self.troubles[name] = Trouble(mend, **more)

    def relay_to(self, port):
        line = Line(port)
        self.shell.note(f"socat TCP-LISTEN:{line.port},bind=127.0.0.1,fork,reuseaddr TCP:127.0.0.1:{port} &")
        return line

    def relay_to_store(self):
        """Like a load balancer, this relay turns to another server when its own cannot be used."""
        self.balancers.append(self.relay_to(self.store.port))
        return self.balancers[-1]

    def steer_balancers(self):
        for line in self.balancers:
            if line.target != self.store.port:
                self.shell.note(f"# Lead the relay on port {line.port} to port {self.store.port}.")
                line.lead_to(self.store.port)
