"""Data folders on disks of their own, which fill up or go back to a snapshot while the drives go on."""
import os
import re
import shutil

from model.machines import RESERVE_BYTES, succeeded
from model.promise import Loss
from model.rules import Fault, Rule, Scope, begin, need, observe, prepare, step, wait_for
from model.subjects.backups import hardware, restore_mirrors, stored_root_key
from model.subjects.servers import NUMBERS, ROLES, VOTERS, pick, pick_by_role
from model.world import Trouble
from rig.ports import free_port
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


@step(weight=0.5, server=NUMBERS)
def delete_lock_and_start_twice(w, server):
    """The operator takes the lock file of a running server for stale."""
    server = pick(w, server)
    need(not w.troubles)
    w.shell.must(f"rm {server.data}/lock")
    other_ports = re.sub(r"(?<=127\.0\.0\.1:)\d+", lambda _: str(free_port()), server.arguments)
    second = w.shell.run(f"godwit server {other_ports}", server.env)
    if "another godwit server uses this folder" not in second.err:
        raise Fault(Rule.KEPT, "a second server opens a catalogue that is in use", second.said, ends_history=True)
    server.stop()
    server.start()


@step(weight=0.7)
def boot_with_read_only_data_disk(w):
    need(not w.is_cluster and not w.troubles)
    server = w.store
    disk = os.path.dirname(server.data)
    server.stop()
    w.shell.must(f"mount -o remount,ro {disk}")
    server.start()
    if server.admin("status")["catalogue"]["leaderless_ms"] > 0:
        w.report(Fault(Rule.TRUE, "a single server claims to lack a leader"))
    w.shell.must(f"mount -o remount,rw {disk}")
    if not wait_for(lambda: not server.admin("status")["catalogue"]["no_room"]):
        raise Fault(Rule.ADVICE, "writes do not resume after a remount", server.log(), ends_history=True)
    server.stop()  # The drives may be on that disk, and would take longer to notice.
    server.start()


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
