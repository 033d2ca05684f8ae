"""The owner turns gathered readings and log lines into tables, at every copy, and follows them as they come."""
import collections
import datetime
import glob
import json
import os
import pathlib
import types

from model.fleet import KEYRING, PLACE, holders, names_in
from model.ledger import Fate
from model.machines import Daemon
from model.rules import Fault, Rule, Scope, at_end, begin, check, need, soon, step, wait_for
from model.subjects.backups import accept_restore, restore_members
from model.subjects.devices import enrol, flush, may_be_full, measure, set_device_policy, shown_policy, stop_agent
from model.world import start_together

SCOPE = Scope(requires="devices")
# They are at work between steps, or keep records of the catalogue's history, and cannot follow a restore that is undone.
NEED_ONE_HISTORY = {"audit", "backups", "classes", "data_folders", "following", "logs", "migration", "races", "recordings",
                    "transfers"}

FOLLOWERS_PLACE = "follower.place"


class Follower(Daemon):
    """`godwit readings --follow`. Each run prints into a file of its own."""

    def __init__(self, w):
        super().__init__(w.shell, "follower")
        self.line, self.trusted = w.relay_to_store(), None
        self.outputs, self.crashed = [], set()
        self.erased = {}  # for each reading that was erased while no run was under way, how many runs had begun

    def start(self, w):
        self.outputs.append(w.ledger.name("followed"))
        self.trusted = keys_to_trust(w)
        self.shell.write(self.outputs[-1], "")
        access, secret = w.store.keys
        self.spawn(f"sh -c 'exec godwit readings s3://{PLACE} --follow --since 2020-01-01 --place {FOLLOWERS_PLACE} "
                   f"{w.devices.owner.options()} >> {self.outputs[-1]}'", GODWIT_ENDPOINT=f"https://127.0.0.1:{self.line.port}",
                   GODWIT_CA_BUNDLE=w.store.ca, AWS_ACCESS_KEY_ID=access, AWS_SECRET_ACCESS_KEY=secret)

    def sightings(self):
        """Returns the run and the reading_id of each line, by the reading's name. A kill may cut a last line short."""
        found = collections.defaultdict(list)
        for run, path in enumerate(self.outputs):
            for line in pathlib.Path(path).read_text().split("\n")[:-1]:
                for name in names_in(line):
                    found[name].append((run, json.loads(line)["reading_id"]))
        return found


def keys_to_trust(w):
    return w.store.ca, pathlib.Path(w.store.ca).read_text(), pathlib.Path(KEYRING).read_text()


@begin
def gather_readings(w):
    set_device_policy(w, "group", "gather")
    flush(w)
    w.readings = types.SimpleNamespace(border=None, follower=Follower(w))  # The first period ends at the border.
    w.readings.follower.start(w)
    if not wait_for(lambda: os.path.exists(FOLLOWERS_PLACE)):
        raise Fault(Rule.CALM, "a follower does not start", w.readings.follower.log(), ends_history=True)


@step(weight=1.5)
def close_period(w):
    need(w.devices.items)
    w.readings.border = datetime.datetime.now(datetime.timezone.utc).isoformat(timespec="seconds")


@step("edge enroll", changes=["device gather"], weight=1.5, prefix=("s/", "wind/"))
def enrol_with_gathering(w, prefix):
    need(w.troubles.keys() <= {"agent", "card"})
    if w.devices.runs:
        stop_agent(w, "TERM")
    enrol(w, f"--group fleet --gather {prefix}")
    shown = shown_policy(w)
    if lost := [kept for kept in (prefix, *w.devices.in_force) if f'"{kept}"' not in shown]:
        raise Fault(Rule.APART, "a policy lacks a setting after enrolment with --gather", lost)


def gathered_at(w, store):
    objects = w.devices.owner.download(store).objects
    return names_in("".join(body.decode(errors="replace") for key, body in objects.items() if key.endswith(".jsonl")))


def expected_in_table(w, store):
    """Readings from outside a gather rule count once that rule has delivered an object."""
    has_rule = any(name.startswith("reading") for name in gathered_at(w, store))
    return w.devices.arrived("line", *["reading"] * has_rule)


def faults_of_table(w, role, form, periods):
    device, store, rows = w.devices, holders(w)[role], collections.Counter()
    wanted = expected_in_table(w, store)
    for period in periods:
        result = device.owner.ask(store, f"readings s3://{PLACE} --format {form} {period}")
        if wanted and not (result.ok or device.has_met_restore and "restore" in result.err):
            yield Fault(Rule.CALM, f"godwit readings fails at the {role}", result.err)
            return
        rows += names_in(result.out)
    if left_out := [item for item in wanted if not rows[item.name]]:
        yield Fault(Rule.TRUE, f"godwit readings leaves a {left_out[0].kind} out in silence at the {role}", left_out)
    if twice := [item for item in wanted if rows[item.name] > 1]:
        yield Fault(Rule.TRUE, "godwit readings counts a reading twice", twice)
    if back := [item for item in device.items
                if item.fate is Fate.ERASED and item.arrived and store in item.erased_at and rows[item.name]]:
        yield Fault(Rule.FINAL, "godwit readings shows an erased reading", back)


@step(weight=4, role=("store", "replica", "site"), form=("jsonl", "csv"), periods=(1, 2))
def make_table(w, role, form, periods):
    need(role in holders(w) and w.devices.arrived("reading", "line") and (periods == 1 or w.readings.border))
    options = [""] if periods == 1 else [f"--until {w.readings.border}", f"--since {w.readings.border}"]
    for fault in faults_of_table(w, role, form, options):
        w.report(fault)


def put_old_catalogues_back(w):
    for server in w.servers:
        server.stop()
    for server in w.servers:
        (aside,) = glob.glob(f"{server.data}/meta.aside-*")
        w.shell.must(f"rm -r {server.data}/meta")
        w.shell.must(f"mv {aside} {server.data}/meta")
    start_together(w.servers)
    if w.store.admin("status")["standing"] != "live":
        accept_restore(w, w.servers)


@step("catalogue backup", weight=2)
def deliver_to_restore_that_is_undone(w):
    """The operator tries a backup, and then goes back as RESTORE.md says. The device has dropped what it sent meanwhile."""
    device = w.devices
    need(not (w.troubles or w.copies or device.site or may_be_full(w)) and NEED_ONE_HISTORY.isdisjoint(w.subjects))
    need(not device.has_met_restore and '"s/"' in w.store.ask("edge policy dev show").out)
    flush(w)
    path = w.ledger.name("backup")
    w.store.order(f"catalogue backup --output {path}")
    if not restore_members(w, w.servers, f"--from {path}"):
        return
    if len(w.servers) > 1:  # A cluster admits no device before the restore is accepted.
        device.has_met_restore = True
        put_old_catalogues_back(w)
        return
    measure(w, "22", "none", "full")
    flush(w)
    reading = device.items[-1]
    reading.fate, device.has_met_restore = Fate.OPEN, True
    put_old_catalogues_back(w)
    result = device.owner.ask(w.store, f"readings s3://{PLACE}")
    if reading.name not in names_in(result.out) and not (result.status == 1 and "restore" in result.err):
        raise Fault(Rule.TRUE, "godwit readings is silent about a delivery that an undone restore has lost", result.err)


@at_end
def each_reading_is_in_every_table_once(w):
    for role in holders(w):
        yield from faults_of_table(w, role, "jsonl", [""])


@step(weight=3, in_outage=True, signal=("KILL", "TERM"))
def stop_follower(w, signal):
    follower = w.readings.follower
    need(follower.runs)
    if signal == "KILL":
        follower.crashed.add(len(follower.outputs) - 1)
    follower.stop(signal)


@step(weight=6, in_outage=True)
def start_follower(w):
    need(w.readings.follower.process is None)
    w.readings.follower.start(w)


@soon
def a_follower_skips_nothing(w):
    """It owes only what the store still has, because an erasure, an expiry or a restore may have been faster."""
    follower = w.readings.follower
    if follower.process is None or "store" not in holders(w):
        return
    if follower.trusted != keys_to_trust(w):  # The owner restarts it with each new identity or CA.
        follower.stop()
        follower.start(w)
    if not follower.runs:
        yield Fault(Rule.CALM, "a follower ends by itself", follower.log())
        return
    seen = follower.sightings()
    unseen = [item for item in w.devices.arrived("reading", "line") if item.name not in seen]
    stored = gathered_at(w, w.store) if unseen else ()
    if skipped := [item for item in unseen if item.name in stored]:
        yield Fault(Rule.KEPT, f"a follower skips a {skipped[0].kind}", f"{skipped[:9]} {follower.log()}")


@check
def only_its_own_crash_makes_a_follower_repeat_a_line(w):
    follower, seen = w.readings.follower, w.readings.follower.sightings()
    for item in w.devices.items:
        # A source gives again what its device has lost.
        lines = seen[item.name] if item.fate is not Fate.OPEN else []
        runs = [run for run, _ in lines]
        if len({reading_id for _, reading_id in lines}) > 1:
            yield Fault(Rule.TRUE, f"a follower gives one {item.kind} two ids", f"{item} {lines}")
        elif len(set(runs)) < len(runs) or not follower.crashed.issuperset(runs[:-1]):
            yield Fault(Rule.TRUE, f"a follower repeats a {item.kind} without a crash", f"{item} {lines}")


@check
def a_follower_starts_without_what_was_erased(w):
    follower, seen = w.readings.follower, w.readings.follower.sightings()
    for item in w.devices.items:
        if item.fate is not Fate.ERASED or not item.arrived or item.may_arrive_again or w.store not in item.erased_at:
            continue
        if follower.process is None:
            follower.erased.setdefault(item, len(follower.outputs))
        elif item in follower.erased and any(run >= follower.erased[item] for run, _ in seen[item.name]):
            yield Fault(Rule.FINAL, "a follower prints an erased reading", item)


@at_end
def a_follower_prints_each_reading_once(w):
    if w.readings.follower.process is None:
        w.readings.follower.start(w)
    if not wait_for(lambda: not list(a_follower_skips_nothing(w))):
        yield from a_follower_skips_nothing(w)
    yield from only_its_own_crash_makes_a_follower_repeat_a_line(w)
    yield from a_follower_starts_without_what_was_erased(w)
