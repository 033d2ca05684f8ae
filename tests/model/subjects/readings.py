"""The owner turns gathered readings and log lines into tables, at every copy."""
import collections
import datetime
import glob

from model.fleet import PLACE, holders, names_in
from model.ledger import Fate
from model.rules import Fault, Rule, Scope, at_end, begin, need, step
from model.subjects.backups import accept_restore, restore_members
from model.subjects.devices import enrol, flush, may_be_full, measure, set_device_policy, shown_policy, stop_agent
from model.world import start_together

SCOPE = Scope(requires="devices")
# They are at work between steps, or keep records of the catalogue's history, and cannot follow a restore that is undone.
NEED_ONE_HISTORY = {"audit", "backups", "classes", "data_folders", "following", "logs", "migration", "races", "recordings",
                    "transfers"}


@begin
def gather_readings(w):
    set_device_policy(w, "group", "gather")
    flush(w)
    w.readings = None  # where the first period ends and the second begins


@step(weight=1.5)
def close_period(w):
    need(w.devices.items)
    w.readings = datetime.datetime.now(datetime.timezone.utc).isoformat(timespec="seconds")


@step("edge enroll", changes=["device gather"], weight=1.5, prefix=("s/", "wind/"))
def enrol_with_gathering(w, prefix):
    need(w.troubles.keys() <= {"agent", "card"})
    if w.devices.runs:
        stop_agent(w, "TERM")
    enrol(w, f"--group fleet --gather {prefix}")
    shown = shown_policy(w)
    if lost := [kept for kept in (prefix, *w.devices.in_force) if f'"{kept}"' not in shown]:
        raise Fault(Rule.APART, "a policy lacks a setting after enrolment with --gather", lost)


def expected_in_table(w, store):
    """Readings from outside a gather rule count once that rule has delivered an object."""
    objects = w.devices.owner.download(store).objects
    gathered = names_in("".join(body.decode(errors="replace") for key, body in objects.items() if key.endswith(".jsonl")))
    has_rule = any(name.startswith("reading") for name in gathered)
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
    need(role in holders(w) and w.devices.arrived("reading", "line") and (periods == 1 or w.readings))
    options = [""] if periods == 1 else [f"--until {w.readings}", f"--since {w.readings}"]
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
