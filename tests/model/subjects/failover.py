"""A link in both directions, and clients that fail over to the replica and back, as TWOWAY.md describes."""
import types

from model.ledger import BUCKET, KEYS
from model.promise import Loss
from model.rules import Scope, begin, need, step, watch
from model.subjects.links import is_connected
from model.subjects.locks import set_hold, set_retention
from model.subjects.objects import AGES, pick, set_tag, write
from model.subjects.sites import authority
from model.world import Trouble, start_together

SCOPE = Scope(requires="links", excused={
    "failover with peer=minio peer=seaweedfs": "Only two Godwit stores are linked in both directions."})


@begin
def open_way_back(w):
    w.failover = types.SimpleNamespace(line=w.relay_to_store(), trusted=None)
    w.remotes.lines_back.append(w.failover.line)


def add_way_back(w):
    """The user of the store's key becomes the author of the opposite direction."""
    store, peer = w.store, w.remotes.peer
    trust = f"--remote-ca {store.ca}" if store.ca else ""
    users = f"--users /{w.remotes.keys[0]}" if w.remotes.keys != peer.keys else ""
    w.steer_balancers()
    peer.order(f"remote add home --url {store.url.rpartition(':')[0]}:{w.failover.line.port} --access-key {store.keys[0]} "
               f"--secret-key-file {w.shell.write('home.secret', store.keys[1])} {trust} {users}")
    w.failover.trusted = authority(w)


@watch
def hand_over_new_certificate(w):
    if w.failover.trusted and not w.troubles and w.failover.trusted != authority(w):
        w.remotes.peer.order(f"remote trust home --remote-ca {w.store.ca}")
        w.failover.trusted = authority(w)
    return ()


def join(w, at):
    add_way_back(w)
    if at == "source":
        w.store.order(f"link add {BUCKET} far --both")
    else:
        w.remotes.peer.order(f"link add {BUCKET} home --both")
    if not w.links.is_two_way:
        w.ledger.forget_deletions()
    w.links.is_two_way = True


@step("link add", weight=1.5, at=("source", "replica"))
def link_both_ways(w, at):
    need(is_connected(w))
    join(w, at)


@step(weight=4, back_at=("source", "replica"))
def fail_over(w, back_at):
    """The whole store loses its power. The step `mend` is the fail-back."""
    def fail_back():
        start_together(w.servers)
        if not w.links.is_two_way:
            join(w, back_at)

    need(is_connected(w) and w.ledger.kept())
    for server in w.servers:
        server.stop("KILL")
    for server in w.servers:  # troubles are mended from the last to the first
        w.troubles[f"power of {server.name}"] = Trouble(
            fail_back if server is w.servers[0] else lambda: None, server, stops_server=True, loss=Loss.STORE)


def replica(w):
    """Returns the other store if clients use it now."""
    need(f"power of {w.servers[0].name}" in w.troubles or w.links.is_two_way and is_connected(w))
    return w.remotes.peer


@step(weight=2, in_outage=True, key=KEYS, size=(100, 300_000))
def put_at_replica(w, key, size):
    write(w, key, size, replica(w))


@step(in_outage=True, key=KEYS)
def delete_at_replica(w, key):
    replica(w).send("DELETE", pick(w, key, "newest").path)


@step(weight=1.5, in_outage=True, key=KEYS, age=AGES)
def tag_at_replica(w, key, age):
    set_tag(w, pick(w, key, age), replica(w))


@step(weight=2, in_outage=True, key=KEYS, lock=("hold", "retention"))
def lock_at_replica(w, key, lock):
    if lock == "hold":
        set_hold(w, pick(w, key, "newest"), True, replica(w))
    else:
        set_retention(w, pick(w, key, "newest"), replica(w))
