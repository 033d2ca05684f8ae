"""Backups, points in time and the mirror, and restores of them at any later point, in any order."""
import copy
import dataclasses
import datetime
import glob
import types

from model.ledger import BUCKET, Fate, Ledger
from model.rules import Fault, Rule, begin, need, prepare, step


@dataclasses.dataclass
class Point:
    """A state to which the store can be restored."""
    source: str  # the option of the restore that names it
    ledger: Ledger
    past: list   # the sources of the states that it continues, and its own


@prepare
def keep_deleted_data(w, server):
    server.options["gc-delay"] = "1h"


@begin
def no_backup_yet(w):
    w.backups = types.SimpleNamespace(files=[], moment=None, past=[])


def note_point(w, source):
    w.backups.past = [*w.backups.past, source]
    return Point(source, copy.deepcopy(w.ledger), w.backups.past)


@step("catalogue backup", weight=2)
def backup(w):
    path = w.ledger.name("backup")
    w.store.order(f"catalogue backup --output {path}")
    w.backups.files.append(note_point(w, f"--from {path}"))


@step(weight=0.7)
def note_time(w):
    now = datetime.datetime.now(datetime.timezone.utc)
    w.backups.moment = note_point(w, f"--until {now.isoformat(timespec='milliseconds')}")


def go_back(ledger, then):
    """The operator gives up the changes since the backup, but no erasure, no lock, and no revocation."""
    for version, old in zip(ledger.versions, then.versions):
        stays, may_stay = version.fate is Fate.KEPT, version.fate in (Fate.KEPT, Fate.OPEN)
        version.held = old.held or may_stay and version.held
        version.retained = old.retained or may_stay and version.retained
        if not (stays and ledger.is_locked(version)):
            version.person = old.person
        if version.fate is Fate.DELETED and old.fate is not Fate.DELETED:
            version.fate = Fate.OPEN
    for version in ledger.versions[len(then.versions):]:
        if version.fate is not Fate.ERASED and not ledger.is_locked(version):
            ledger.delete(version)
    known = {erasure.number for erasure in ledger.erasures}
    for cancelled in [erasure for erasure in then.erasures if erasure.number not in known]:
        for old in cancelled.covers:
            ledger.versions[then.versions.index(old)].fate = Fate.OPEN
    ledger.secrets = [secret for secret in ledger.secrets if secret.revoked]


def await_locks(ledger, then):
    """An abandoned backup may have a version that was gone before its erasure. If that is locked,
    nothing proves that the lock has ended, and a new erasure waits for it."""
    for version, old in zip(ledger.versions, then.versions):
        if version.fate is Fate.ERASED and version.was_deleted and (then.is_locked(old) or ledger.rules):
            version.fate = Fate.OPEN


def is_public(w):
    return w.store.ask(f"bucket show {BUCKET} --json").json["public_read"] == "on"


def restore_server(w, server, source, may_fail=False):
    """Returns whether the catalogue was replaced."""
    server.stop()
    try:
        done = server.order(f"catalogue restore {server.folders} {source} --force", may_fail).ok
    finally:
        server.start()
    if done:
        server.order("catalogue resume --yes")
        w.shell.must("rm -rf " + " ".join(glob.glob(f"{server.data}/meta.aside-*")))
    return done


def restore_to(w, point, may_fail=False):
    was_public = is_public(w)
    if not restore_server(w, w.store, point.source, may_fail):
        return
    # Whoever returns to an abandoned backup wants the grants that it has.
    if is_public(w) and not was_public and point.source in w.backups.past:
        raise Fault(Rule.FINAL, "a restore makes a bucket public again", point.source, ends_history=True)
    policy = w.store.ask(f"policy show {BUCKET}").out
    if ended := [name for name in w.ledger.rules if f'"{name}"' not in policy]:
        raise Fault(Rule.FINAL, "a restore ends a rule's lock", ended, ends_history=True)
    go_back(w.ledger, point.ledger)
    if point.source not in w.backups.past:
        await_locks(w.ledger, point.ledger)
    w.backups.past, w.backups.moment = point.past, None


@step("catalogue restore", "catalogue resume", changes=["*"], weight=2, which=("newest", "oldest", "middle"))
def restore(w, which):
    files = need(not w.troubles and w.backups.files)
    restore_to(w, files[{"newest": -1, "oldest": 0, "middle": len(files) // 2}[which]])


@step("catalogue restore", changes=["*"], weight=1.5)
def restore_to_time(w):
    """An erasure ends the mirror's history, and a later rule's lock is a reason to refuse."""
    point = need(not w.troubles and w.backups.moment)
    restore_to(w, point, may_fail=bool(w.store.admin("erasures")["erasures"] or w.ledger.rules))


@step("catalogue restore", weight=0.5)
def restore_mirror(w):
    need(not w.troubles)
    restore_server(w, w.store, "--from-drives")
    w.backups.moment = None
