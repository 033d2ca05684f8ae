"""Backups, and restores at any later point."""
import copy
import glob

from model.ledger import BUCKET, Fate
from model.rules import Fault, Rule, begin, need, step


@begin
def no_backup_yet(w):
    w.backups = []  # files, each with the ledger of its time


@step("catalogue backup", weight=2)
def backup(w):
    path = w.ledger.name("backup")
    w.store.order(f"catalogue backup --output {path}")
    w.backups.append((path, copy.deepcopy(w.ledger)))


def go_back(ledger, then):
    """The operator gives up the changes since the backup, but no erasure, no lock, and no revocation."""
    for version, old in zip(ledger.versions, then.versions):
        stays = version.fate is Fate.KEPT
        version.held = old.held or stays and version.held
        version.retained = old.retained or stays and version.retained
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


def is_public(w):
    return w.store.ask(f"bucket show {BUCKET} --json").json["public_read"] == "on"


def restore_server(w, server, path):
    server.stop()
    try:
        server.order(f"catalogue restore {server.folders} --from {path} --force")
    finally:
        server.start()
    server.order("catalogue resume --yes")
    w.shell.must("rm -rf " + " ".join(glob.glob(f"{server.data}/meta.aside-*")))


@step("catalogue restore", "catalogue resume", changes=["*"], weight=2, which=("newest", "oldest"))
def restore(w, which):
    need(w.backups and not w.troubles)
    if which == "oldest":
        del w.backups[1:]
    path, then = w.backups[-1]
    was_public = is_public(w)
    restore_server(w, w.store, path)
    if is_public(w) and not was_public:
        raise Fault(Rule.FINAL, "a restore makes a bucket public again", path, ends_history=True)
    policy = w.store.ask(f"policy show {BUCKET}").out
    if ended := [name for name in w.ledger.rules if f'"{name}"' not in policy]:
        raise Fault(Rule.FINAL, "a restore ends a rule's lock", ended, ends_history=True)
    go_back(w.ledger, then)
