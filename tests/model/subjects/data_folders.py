"""Data folders on disks of their own, which fill up or go back to a snapshot while the drives go on."""
import os
import shutil

from model.machines import RESERVE_BYTES, succeeded
from model.promise import Loss
from model.rules import Fault, Rule, Scope, begin, need, observe, prepare, step, wait_for
from model.subjects.backups import hardware, restore_mirrors, stored_root_key
from model.subjects.servers import NUMBERS, ROLES, VOTERS, pick, pick_by_role
from model.world import Trouble
from rig.util import MIB

SCOPE = Scope(requires="views", needs={"data_folders": "mount"})
DISK_BYTES = 400 * MIB


@prepare
def mount_data_disk(w, server):
    w.shell.mount(f"-t tmpfs -o size={DISK_BYTES},mode=700 disk", f"{server.name}-disk")
    server.data = f"{server.name}-disk/data"
    if count := server.options.pop("drives", None):
        server.drives = [f"{server.name}-drive{n}" for n in range(count)]
        w.shell.must("mkdir " + " ".join(server.drives))


@begin
def forget_snapshot(w):
    w.data_folders = None  # a server, the copy of its catalogue, and the store's hardware and root key at that time


@observe
def a_restore_outdates_the_snapshot(w, server, command):
    if command.startswith("catalogue restore") and server in w.servers:
        forget_snapshot(w)


@step(weight=3, role=ROLES)
def fill_data_disk(w, role):
    """Another program takes all free space."""
    need(not w.failures)
    server = pick_by_role(w, role)
    disk = os.path.dirname(server.data)
    w.shell.run(f"dd if=/dev/zero of={disk}/filler bs=1M count={DISK_BYTES // MIB}")
    w.troubles[f"full {disk}"] = Trouble(
        lambda: w.shell.must(f"rm {disk}/filler"), server, stops_server=True, loss=Loss.SERVER,
        lasts=lambda: shutil.disk_usage(disk).free < RESERVE_BYTES // 2)


@step(weight=2, server=NUMBERS)
def snapshot_catalogue(w, server):
    server = pick(w, server)
    need(not w.failures)
    path = w.ledger.name("snapshot")
    server.stop()
    w.shell.must(f"cp -a {server.data}/meta {path}")
    server.start()
    w.data_folders = server, path, (hardware(w), stored_root_key(server))


@step("catalogue restore", weight=0.7)
def delete_files_named_log(w):
    """The operator means to free space, but the pattern matches catalogue.db too."""
    need(not w.is_cluster and not w.troubles)
    server = w.store
    server.stop()
    w.shell.must(f"sh -c 'rm {server.data}/meta/*log*'")
    server.launch()
    if not wait_for(lambda: not server.runs or server.is_ready()):
        raise Fault(Rule.CALM, "a server without its catalogue neither serves nor exits", server.log(), ends_history=True)
    restore_mirrors(w)


@step(weight=3)
def roll_catalogue_back(w):
    """A member catches up by itself. The only copy has to be restored from its mirror.
    Of two servers only one votes, and its rollback makes the operator choose a copy (test_diverged.py)."""
    need(len(w.servers) == 1 or len(w.servers) >= VOTERS)
    server, path, then = need(not w.troubles and w.data_folders)
    need(then == (hardware(w), stored_root_key(server)))
    server.stop()
    w.shell.must(f"rm -r {server.data}/meta")
    w.shell.must(f"mv {path} {server.data}/meta")
    forget_snapshot(w)
    server.launch()
    wait_for(lambda: not server.runs or succeeded(server.get("")))
    if len(w.servers) == 1:
        w.troubles["rolled back"] = Trouble(lambda: restore_mirrors(w), server, stops_server=True, loss=Loss.STORE)
