"""The state of one history, which steps and checks get as `w`.

A subject keeps what only it needs in an attribute of its own name, which its `begin` sets.
"""
import collections
import dataclasses
import functools
import glob
import itertools
from collections.abc import Callable

from model.ledger import BUCKET, Ledger
from model.lines import Line
from model.machines import Server
from model.promise import Loss, Promise
from model.rules import HOOKS, need
from rig.ports import free_port

SHARDS = 6  # of the default erasure code
UNEQUAL_DRIVES = (2, 1, 1, 3, 2)  # by the number of servers before the new one
SHARED_ZONES = ("east", "east", "west", "north", "west")


@dataclasses.dataclass
class Trouble:
    """Something that a step has broken on purpose."""
    mend: Callable
    server: Server | None = None  # whose hardware it is
    stops_server: bool = False    # clients cannot use that server
    loss: Loss = Loss.NOTHING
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
        self.promise = Promise()  # as status gave it before the present failures
        self.suffered = {}  # the failures since then: a replaced disk may not have been rebuilt yet
        self.overlaps = collections.Counter()  # by kind, how often two things were really at work together
        self.balancers = []
        self.copies = {}  # the other stores to which the bucket is replicated now, by their role

    def hooks(self, kind):
        return [hook for subject in self.subjects for hook in HOOKS[kind, subject]]

    @property
    def failures(self):
        """The troubles of the store's own hardware."""
        return [trouble for trouble in self.troubles.values() if trouble.server]

    def note_failures(self):
        present = {name: trouble for name, trouble in self.troubles.items() if trouble.server}
        self.suffered = present and self.suffered | present

    @property
    def must_serve(self):
        return self.promise.covers(list(self.suffered.values()))

    @property
    def has_drive_for_each_shard(self):
        return sum(len(drive_folders(server)) for server in self.servers) >= SHARDS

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

    @property
    def zones(self):
        return [server.options["zone"] for server in self.servers if self.is_cluster]

    @property
    def drives_of_next_server(self):
        return UNEQUAL_DRIVES[len(self.servers)] if self.setting["drives"] == "unequal" else self.setting["drives"]

    def zone_for(self, newcomer):
        if self.setting["zones"] == "own":
            return newcomer.name
        return next(zone for place, zone in enumerate(SHARED_ZONES)
                    if self.zones.count(zone) <= SHARED_ZONES[:place].count(zone))

    def add_server(self, **options):
        server = Server(self.shell, self.ledger.name("server"))
        if self.is_cluster:
            server.options |= {"cluster": f"127.0.0.1:{free_port()}", "name": server.name, "zone": self.zone_for(server)}
        if "drives" not in self.subjects:
            server.options["drives"] = self.drives_of_next_server
        if self.setting["partitions"] > 1:
            server.options["partitions"] = self.setting["partitions"]  # drawn
        server.options |= options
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

    def cut(self, name, *lines, how="refuse", callers=(), **more):
        """Cuts the relays @lines in one of the ways of CUTS, until the troubles are mended. If there are
        @callers, one for each line, only the connections of that server are cut."""
        def mend():
            for line in lines:
                self.shell.note(f"# Mend the relay on port {line.port}.")
                line.mend()

        need(name not in self.troubles)
        for line, caller in itertools.zip_longest(lines, callers):
            whom = f" for {caller.name}" if caller else ""
            self.shell.note(f"# Cut the relay on port {line.port}{whom}: {how} (tests/model/lines.py).")
            line.cut(how, caller)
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
