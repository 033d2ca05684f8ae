"""Replication to the remote. What it claims is checked at the peer itself."""
import copy

from model.ledger import BUCKET, KEYS, Fate
from model.rules import Fault, Rule, Scope, begin, check, need, soon, step
from model.subjects.backups import go_back, restore_server
from model.subjects.health import follow_advice
from model.subjects.objects import pick, write
from model.subjects.remotes import KEEP_EVERYTHING, add_command, new_key

SCOPE = Scope(requires="remotes", excused={"links with bucket=plain peer=garage": "A link needs versions at both ends."})


def is_connected(w):
    return "replica" in w.copies and not w.troubles


@begin
def make_destination(w):
    w.remotes.peer.make_bucket(BUCKET, w.setting["bucket"])
    w.links = None  # a backup of the store, the ledger of its time, and whether it has the link


@step("link add", weight=15, removals=("no", "yes"))
def link(w, removals):
    need("replica" not in w.copies and not w.troubles)
    has_locks = w.ledger.rules or any(map(w.ledger.is_locked, w.ledger.kept()))
    need(w.setting["bucket"] == "locked" or not has_locks)  # the command warns of that
    w.store.order(f"link add {BUCKET} far" + " --removals" * (removals == "yes"))
    w.copies["replica"] = w.remotes.peer


@step("link add", weight=0.3)
def link_with_reading_key(w):
    need(w.setting["peer"] in KEEP_EVERYTHING and not w.troubles)
    name = w.ledger.name("unsent")
    w.store.order(f"{add_command(w, name, new_key(w, ['s3:Get*', 's3:List*']))} {w.remotes.accepts}")
    w.store.order(f"bucket add {name} --versioning on")
    said = w.store.order(f"link add {name} {name}/{BUCKET}").said
    for command in f"link rm {name}", f"rb s3://{name}", f"remote rm {name}":
        w.store.order(command)
    if "s3:PutObject" not in said:
        raise Fault(Rule.TRUE, "link add is silent about a key that may only read", said)


@step("link rm", weight=0.2)
def unlink(w):
    need(w.copies.pop("replica", None))
    w.store.order(f"link rm {BUCKET}")


@step("link check", weight=0.6)
def check_link(w):
    need(is_connected(w))
    w.store.order(f"link check {BUCKET}")


@step("link check", weight=0.4, key=KEYS)
def lose_replica(w, key):
    version, peer = pick(w, key, "newest"), w.remotes.peer
    need(is_connected(w) and w.setting["bucket"] == "versioned")
    reply = peer.get(version.path)
    need(reply.body == bytes(version.content))
    peer.send("DELETE", version.path, {"versionId": reply.headers["x-amz-version-id"]})
    w.store.order(f"link check {BUCKET}")


@step("remote accept", weight=0.3)
def replace_destination(w):
    need(is_connected(w) and w.setting["bucket"] == "versioned" and w.setting["peer"] == "godwit")
    w.remotes.peer.order(f"rb --force --versions s3://{BUCKET}")
    make_destination(w)
    write(w, KEYS[0], 100)
    follow_advice(w.store)
    w.store.order(f"link check {BUCKET} --force")


@step("catalogue backup", weight=1.5)
def back_up_source(w):
    """A restored lock would not be that of the replica."""
    need(not w.troubles and w.setting["bucket"] == "versioned" and "policies" not in w.subjects)
    path = w.ledger.name("backup")
    w.store.order(f"catalogue backup --output {path}")
    w.links = path, copy.deepcopy(w.ledger), "replica" in w.copies


@step("catalogue restore", changes=["*"], weight=1.5)
def restore_source(w):
    """The peer keeps what the restore loses, even if that is the link. A version that was merely
    deleted since may have lost its data."""
    path, then, is_linked = need(not w.troubles and w.links)
    need(all(now.fate in (old.fate, Fate.ERASED) for now, old in zip(w.ledger.versions, then.versions)))
    restore_server(w, w.store, f"--from {path}")
    go_back(w.ledger, then)
    w.links = None
    w.copies.pop("replica", None)
    if is_linked:
        w.copies["replica"] = w.remotes.peer


@soon
def backlog_drains(w):
    for row in w.store.admin("links")["links"] if is_connected(w) else ():
        if row["owed"] or row["existing"] == "walking":
            yield Fault(Rule.CALM, "a link's backlog does not drain", row["trouble"] or row, ends_history=True)


@check
def completed_means_replicated(w):
    if not is_connected(w):
        return
    there = w.remotes.peer.contents(BUCKET)
    keeps_all = w.setting["peer"] in KEEP_EVERYTHING and not w.remotes.accepts
    for version in w.ledger.kept():
        status = w.store.request("HEAD", version.path, version.query).headers.get("x-amz-replication-status")
        replica = there.get(bytes(version.content))
        held = version.held or "hold" in w.ledger.rules
        if not replica and (status == "COMPLETED" or keeps_all):
            yield Fault(Rule.TRUE, "an idle link has not replicated a version", f"{version} is {status}")
        elif status == "COMPLETED" and held != (replica.headers.get("x-amz-object-lock-legal-hold") == "ON"):
            yield Fault(Rule.TRUE, "a version is COMPLETED, but its replica has another legal hold", version)
