"""A device, what it has acknowledged, and the owner of its data. Several subjects share them."""
import collections
import dataclasses
import json
import os
import pathlib
import re
import select
import tempfile

from model.ledger import BUCKET, Content, Fate
from model.machines import ANONYMOUS, Daemon, Endpoint, Server, succeeded
from model.rules import PATIENCE_S, Fault, Rule, wait_for
from rig.ports import free_port
from rig.util import children, pidfd_open

PREFIX = "fleet/dev/"
PLACE = f"{BUCKET}/{PREFIX}"
KEYRING = "owner.key"
# The troubles that leave the stores and the lines between them alone.
DEVICE_TROUBLES = {"agent", "uplink", "card", "recipient"}
ITEM_KINDS = {"watch": "file", "tail": "line", "command": "line", "mqtt": "reading"}  # by the kind of source


@dataclasses.dataclass(eq=False)
class Item:
    """A file, a reading or a line. The text of the last two contains the name."""
    kind: str
    name: str
    size: int
    retired_keys: tuple             # none of them may open it
    content: Content | None = None  # of a file
    person: str | None = None
    may_be_lost: bool = False       # provided that the store reports a loss
    fate: Fate = Fate.KEPT
    arrived: bool = False
    may_arrive_again: bool = False  # the device got a new identity, perhaps before the confirmation
    erased_at: tuple = ()

    def __repr__(self):
        return self.name


def names_in(text):
    """Counts the lines in which each name occurs."""
    return collections.Counter(name for line in text.splitlines() for name in set(re.findall(r"(?:reading|line)\d+", line)))


class Download:
    """The plain objects that the owner has got from one store, by their keys below the device's prefix."""

    def __init__(self, objects, errors):
        self.objects, self.errors = objects, errors
        self.files = {(re.sub(r"~\d{8}T\d{6}Z-[0-9a-f]{8}", "", key), body) for key, body in objects.items()}  # by their first keys
        texts = [body for key, body in objects.items() if key.startswith(("s/", "app/", "probe/"))]
        self.names = names_in(b"\n".join(texts).decode(errors="replace"))

    def __contains__(self, item):
        return (item.name, bytes(item.content)) in self.files if item.content else item.name in self.names


class Owner:
    """Has a file for each identity, and all of them in KEYRING. The first one seals the names."""

    def __init__(self, w):
        self.shell, self.has_keys = w.shell, w.setting["seal"] != "cluster"
        self.names = f"--names {KEYRING}" * (w.setting["names"] == "sealed")
        self.files, self.recipient = [], None
        self.add_identity()

    def add_identity(self):
        self.files.append(f"identity{len(self.files) + 1}.key")
        self.recipient = self.shell.must(f"godwit identity add --output {self.files[-1]} --json").json["recipient"]
        self.shell.must(f"sh -c 'cat {self.files[-1]} >> {KEYRING}'")

    def options(self, identities=(KEYRING,)):
        return " ".join([self.names, *(f"--identity {path}" for path in identities if self.has_keys)])

    def ask(self, store, command, identities=(KEYRING,)):
        """Godwit's client also reads from stores of other makes."""
        return Server.ask(store, f"{command} {self.options(identities)}")

    def download(self, store, identity=KEYRING):
        with tempfile.TemporaryDirectory(dir=".") as folder:
            result = self.ask(store, f"cp -r --quiet s3://{PLACE} {folder}/", [identity])
            return Download({str(path.relative_to(folder)): path.read_bytes()
                             for path in pathlib.Path(folder).rglob("*") if path.is_file()}, result.err)


class Device(Endpoint, Daemon):
    def __init__(self, w, options):
        Endpoint.__init__(self, w.shell, free_port(), ANONYMOUS)
        Daemon.__init__(self, w.shell, "agent")
        self.options = f"--listen 127.0.0.1:{self.port} --report 1s --idle-report 2s {options}"
        self.owner, self.line = Owner(w), w.relay_to_store()
        self.site = None  # the second site, once the device has failed over to it
        self.env = {}
        self.broker = self.code = self.traffic = None
        self.items, self.retired_keys = [], ()
        # By the kind of item: how many the sources were given, and the kinds whose accounts cannot know that.
        self.fed, self.uncounted = collections.Counter(), set()
        self.causes = collections.Counter()  # for each counter of losses, how often the steps have given it reason to rise
        self.was_killed = False
        self.confirmed = 0  # the number of items at the last flush
        self.may_have_lost = self.has_met_locks = self.has_met_restore = False
        self.policies = collections.defaultdict(dict)  # the operator's file for each target
        self.in_force = set()
        self.ended = set()  # those that the last step has ended

    def order(self, command):
        return self.shell.run(f"godwit-edge {command} --data card/agent")

    def launch(self):
        """Returns whether the agent has started."""
        self.spawn(f"godwit-edge run --data card/agent {self.options}", **self.env)
        return wait_for(lambda: not self.runs or succeeded(self.get("-/status"))) and self.runs

    def start(self):
        if not self.launch():
            raise Fault(Rule.CALM, "the agent does not start", self.log(), ends_history=True)

    def restart_with(self, options):
        self.stop()
        self.options += " " + options
        self.start()

    def status(self):
        return json.loads(self.get("-/status").body)

    def launched(self):
        """With an update key, the process is only the launcher. Returns the pid of its agent, in a list."""
        return children(self.process.pid) if self.runs and "--update-key" in self.options else []

    def send_signal(self, name):
        self.shell.must(f"kill -{name} " + " ".join(map(str, [self.process.pid, *self.launched()])))

    def stop(self, signal="TERM"):
        """The account of a broker is not written for each message, and a file that is left may be counted again."""
        if signal == "KILL":
            self.uncounted |= {"reading", "file"} if "--watch-leave" in self.options else {"reading"}
        self.was_killed |= signal == "KILL"
        agents = list(map(pidfd_open, self.launched()))
        super().stop(signal)
        for agent in agents:  # It ends after a killed launcher, and has its files open until then.
            has_ended = select.select([agent], [], [], PATIENCE_S)[0]
            os.close(agent)
            if not has_ended:
                raise Fault(Rule.CALM, "an agent outlives its launcher", self.log(), ends_history=True)

    def seen(self):
        """Returns what the accounts have seen, by the kind of item."""
        seen = collections.Counter()
        for account in self.status()["sources"]:
            seen[ITEM_KINDS[account["kind"]]] += account["seen"]
        return seen

    def add(self, kind, name, size, **more):
        self.fed[kind] += 1
        self.items.append(Item(kind, name, size, self.retired_keys, **more))

    def arrived(self, *kinds):
        return [item for item in self.items
                if item.fate is Fate.KEPT and item.arrived and (not kinds or item.kind in kinds)]

    def backlog(self):
        return [item for item in self.items if item.fate is Fate.KEPT and not item.arrived]


def home(w):
    """The server at which the device is enrolled."""
    return w.devices.site or w.store


def leaves_originals(w):
    return w.setting["originals"] == "left"


def stores_are_sound(w):
    return w.troubles.keys() <= DEVICE_TROUBLES


def holders(w):
    """The stores that must soon serve all that the device has delivered, by their role."""
    copies = w.copies if stores_are_sound(w) else {}
    is_split = w.devices.site and "site" not in copies
    lacks_tier = "classes" in w.subjects and "remote" in w.troubles
    return {} if is_split or lacks_tier else {"store": w.store, **copies}
