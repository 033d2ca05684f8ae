"""Faults that a drive's own checksums do not show: read errors that pass, and a bit that flips on its way to a drive."""
import os
import pathlib
import time

from model.machines import succeeded
from model.rules import Fault, Rule, Scope, need, prepare, step, wait_for
from model.subjects.health import complaints, is_calm
from model.subjects.views import PROBES, readable_versions
from model.world import drive_folders
from rig.storage import hung_disk
from rig.storage.records import flip_before_the_drive, records, shard_of
from rig.util import preload

SCOPE = Scope(requires="views")
OBJECT_BYTES = 1_000_000  # too many to share a chunk
GARBAGE_OBJECTS = 3
ERRORS_S = 8  # at most, which is enough for the collector and then for compaction


@prepare
def let_reads_fail(w, server):
    if not w.servers:
        w.shards = hung_disk.build_library(os.getcwd(), "failing_reads")
    server.env["LD_PRELOAD"] = preload(f"{w.shards} {server.env.get('LD_PRELOAD', '')}".strip())
    server.options = {"gc-delay": "1s", "gc-interval": "1s"} | server.options


def all_folders(w):
    return [(server, folder) for server in w.servers for folder in drive_folders(server)]


def drives_up(server):
    return sum(row["state"] == "up" for row in server.admin("status")["drives"])


def put_probe(w):
    content = w.ledger.content(OBJECT_BYTES)
    w.store.send("PUT", f"{PROBES}/{content.name}", body=content)
    return f"{PROBES}/{content.name}", content


def refuse_wrong_bytes(reply, wanted, about):
    if succeeded(reply) and reply.body != wanted:
        raise Fault(Rule.KEPT, "a read gives wrong bytes", about, ends_history=True)


def await_calm(w, after):
    """The store's promises hold again only when it has rebuilt the shards."""
    if not wait_for(lambda: is_calm(w)):
        raise Fault(Rule.CALM, f"status fails after {after}", complaints(w.store.ask("status")), ends_history=True)


@step(weight=2, drives=(1, 3, 8), during=("compaction", "reads", "start"))
def fail_reads_briefly(w, drives, during):
    """The segments on some drives give errors for a few seconds, as they would with a loose cable."""
    def have_all_failed():
        return all(flag.stat().st_size for flag in flags) or time.monotonic() > until

    need(not w.troubles and is_calm(w))
    path, content = put_probe(w)
    garbage = [put_probe(w)[0] for _ in range(GARBAGE_OBJECTS if during == "compaction" else 0)]
    folders = all_folders(w)[:drives]
    server = folders[0][0]
    were_up = drives_up(server)
    if during == "start":
        server.stop("KILL")
    w.shell.note("# See tests/rig/storage/failing_reads.c.")
    flags = [pathlib.Path(w.shell.write(f"{folder}.fails", "")) for _, folder in folders]
    for dead in garbage:
        w.store.send("DELETE", dead)
    if during == "start":
        server.start()
        if not wait_for(lambda: drives_up(server) >= were_up):
            raise Fault(Rule.CALM, "a drive stays down because parts of it cannot be read", server.name, ends_history=True)
    elif during == "reads":
        refuse_wrong_bytes(w.store.get(path), bytes(content), path)
        for version in readable_versions(w):
            refuse_wrong_bytes(w.store.get(version.path, version.query), bytes(version.content), version)
    else:
        until = time.monotonic() + ERRORS_S
        wait_for(have_all_failed)
    w.shell.must(f"rm {' '.join(map(str, flags))}")
    if not wait_for(lambda: w.store.get(path).body == bytes(content) and all(map(w.store.serves, readable_versions(w)))):
        raise Fault(Rule.KEPT, "objects are gone after read errors that have passed", during, ends_history=True)
    w.store.send("DELETE", path)
    await_calm(w, "read errors that have passed")


def copies_of(w, chunk, slot):
    return [(server, record) for server, folder in all_folders(w) for record in records(folder)
            if "{:016x}{:016x}".format(*record.chunk) == chunk["id"] and record.slot == slot]


@step("job run", weight=2, kind=("data", "parity"), found_by=("proof", "read"))
def flip_bit_before_drive(w, kind, found_by):
    """The shard's record has the right checksums for its wrong bytes."""
    def is_repaired():
        return any(shard_of(copy) == intact for _, copy in copies_of(w, chunk, slot))

    need(not w.troubles and w.promise.drives and is_calm(w))
    path, content = put_probe(w)
    chunk = w.store.admin("explain", bucket=PROBES, key=content.name)["chunks"][0]
    slot = [shard["slot"] for shard in chunk["shards"] if shard["kind"] == kind][-1]
    holders = {server for server, _ in wait_for(lambda: copies_of(w, chunk, slot))}
    for server in holders:
        server.stop()
    w.shell.note(f"# flip_before_the_drive (tests/rig/storage/records.py) on slot {slot} of chunk {chunk['id']}.")
    for _, record in copies_of(w, chunk, slot):  # compaction may have left an older one
        intact = shard_of(record)
        flip_before_the_drive(record, record.length // 2)
    for server in holders:
        server.start()
    if found_by == "read":  # a response that has begun may fail, but its retry is right
        replies = w.store.get(path), w.store.get(path)
        for reply in replies:
            refuse_wrong_bytes(reply, bytes(content), path)
        if not succeeded(replies[1]):
            raise Fault(Rule.KEPT, "one wrong shard makes an object unreadable", kind, ends_history=True)
    w.store.order("job run prover")
    if not wait_for(is_repaired):
        raise Fault(Rule.TRUE, "a wrong shard is not repaired after a proof", kind, ends_history=True)
    refuse_wrong_bytes(w.store.get(path), bytes(content), path)
    w.store.send("DELETE", path)
    await_calm(w, "a wrong shard was repaired")
