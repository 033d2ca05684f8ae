"""Drives on small disks of their own, which are lost, filled, enlarged, replaced and removed.

Each disk is a tmpfs that is bound to its drive's path, so that it can go away and come back.
"""
import contextlib
import glob
import os
import re
import shutil
import time
import types

from model.ledger import BUCKET
from model.lines import open_files
from model.machines import RESERVE_BYTES
from model.promise import Loss
from model.rules import Fault, Rule, Scope, at_end, begin, need, prepare, soon, step, wait_for, watch
from model.subjects.objects import SMALL_DISKS_ROOM_BYTES
from model.subjects.servers import rebalance_as_far_as_it_fits
from model.subjects.views import readable_versions
from model.world import SHARDS, Trouble
from rig.storage.damage import flip
from rig.storage.needed import needed_shards
from rig.storage.records import records
from rig.util import MIB

SCOPE = Scope(requires="views", needs={"drives": "mount"}, settings={"disks": ("small", "large")},
              excused={"disks=small with devices backups": "Their data would not fit, or is kept for too long."})
DISK_BYTES = {"small": 40 * MIB, "large": 600 * MIB}
ROT_STRIDE_BYTES = 30_000
LOAD_SHARE = 0.6
LOAD_OBJECT_BYTES = 2_000_000
NUMBERS = tuple(range(8))


def disk_of(path):
    return path + ".disk"


def attach(w, path):
    w.shell.mount(f"--bind {disk_of(path)}", path)


def disk_bytes(w):
    """A server's only drive holds two shards of each chunk."""
    return DISK_BYTES[w.setting["disks"]] * (2 if w.setting["drives"] in (1, "unequal") else 1)


def new_disk(w, path):
    w.shell.mount(f"-t tmpfs -o size={disk_bytes(w)},mode=700 disk", disk_of(path))
    attach(w, path)


@prepare
def mount_disks(w, server):
    server.drives = [f"{server.name}-drive{n}" for n in range(w.drives_of_next_server)]
    for path in server.drives:
        new_disk(w, path)


@begin
def no_load_yet(w):
    w.drives = types.SimpleNamespace(load=[])


def all_drives(w):
    return [(server, path) for server in w.servers for path in server.drives]


def pick(w, drive):
    server, path = need(all_drives(w)[drive:])[0]
    # The store cannot know of all the damage, so its promises need not hold beside it.
    need(not any(name.startswith("rotten") for name in w.troubles))
    need(server in w.usable and not any(name.endswith(path) for name in w.troubles))
    return server, path


def row_of(server, path):
    return [row for row in server.admin("status")["drives"] if row["path"].endswith(path)][-1]


def id_of(server, path):
    return row_of(server, path)["id"]


def is_out_of_service(server, path):
    return not any(row["path"].endswith(path) and row["state"] == "up" for row in server.admin("status")["drives"])


def fail(w, how, server, path, mend, **more):
    w.troubles[f"{how} {path}"] = Trouble(mend, server, loss=Loss.DRIVE, **more)


def all_is_readable(w):
    return all(map(w.store.serves, readable_versions(w))) and all(
        w.store.get(f"{BUCKET}/{content.name}").body == bytes(content) for content in w.drives.load)


def promised_losses(w):
    """The most drives whose loss `godwit status` promises to survive."""
    found = re.findall(r"(?:Survives  |lost drives:|survives the loss of.* any) (\d+)(?:;| drive)", w.store.ask("status").out)
    return max(map(int, found), default=0)


@step(weight=4, in_outage=True, drive=NUMBERS)
def lose_drive(w, drive):
    server, path = pick(w, drive)
    promised = w.must_serve and promised_losses(w)
    w.shell.must(f"umount --lazy {path}")
    fail(w, "lost", server, path, lambda: attach(w, path))
    if promised:
        wait_for(lambda: is_out_of_service(server, path))
        if not wait_for(lambda: all_is_readable(w)):
            raise Fault(Rule.TRUE, "the store does not survive a loss that status promised it would", list(w.troubles))


@step(weight=1.5, in_outage=True, drive=NUMBERS)
def fill_disk(w, drive):
    """Another program takes all free space."""
    server, path = pick(w, drive)
    size = shutil.disk_usage(path).total
    w.shell.run(f"dd if=/dev/zero of={path}/filler bs=64K count={size >> 16}")
    # The store may free space there afterwards, by deleting what it no longer needs. With half
    # of the reserve, a drive is full only once a shard does not fit.
    fail(w, "full", server, path, lambda: w.shell.must(f"rm {path}/filler"),
         lasts=lambda: shutil.disk_usage(path).free < RESERVE_BYTES // 2)


@step(drive=NUMBERS)
def boot_with_read_only_disk(w, drive):
    server, path = pick(w, drive)
    need(not w.failures)
    server.stop()
    w.shell.must(f"mount -o remount,ro {path}")
    fail(w, "read-only", server, path, lambda: w.shell.must(f"mount -o remount,rw {path}"))
    server.launch()


def restart_without_folder(w, server, path):
    """The disk is unmounted and its mount point is gone, so whatever appears there is on the system's disk."""
    server.stop()
    w.shell.must(f"umount {path}")
    w.shell.must(f"rmdir {path}")
    server.start()
    if os.path.exists(path):
        raise Fault(Rule.KEPT, "a drive without its disk is created on the system's disk", path, ends_history=True)


@step(weight=0.7, drive=NUMBERS)
def boot_without_mount_point(w, drive):
    """An automounter removes the mount point of an absent disk."""
    server, path = pick(w, drive)
    need(not w.failures and w.promise.drives and len(server.drives) > 1)
    restart_without_folder(w, server, path)
    fail(w, "lost", server, path, lambda: attach(w, path))


def replace_rotten_disk(w, server, path, was_noticed):
    if was_noticed and w.is_cluster:
        server.order(f"drive drain {id_of(server, path)}")
        rebalance_as_far_as_it_fits(w)
    if was_noticed and not (result := server.order(f"drive rm {id_of(server, path)} --force", may_fail=True)).ok:
        w.report(Fault(Rule.ADVICE, "a drive that has shown damage cannot be taken out of service", result.said))
    w.shell.must(f"umount --lazy {path} {disk_of(path)}")
    if not wait_for(lambda: is_out_of_service(server, path)):
        raise Fault(Rule.TRUE, "a drive without a disk is shown as up", path, ends_history=True)
    new_disk(w, path)
    if not wait_for(lambda: not is_out_of_service(server, path)):
        raise Fault(Rule.CALM, "a new disk is not taken into service", path, ends_history=True)


@step(weight=2, drive=NUMBERS)
def rot_drive(w, drive):
    """Blocks all over a disk are damaged. That needs no finding, because they are rebuilt when they are read."""
    server, path = pick(w, drive)
    need(not w.failures and w.promise.drives)
    w.shell.note(f"# Flip a bit every {ROT_STRIDE_BYTES} bytes of {path}/*.seg.")
    for segment in glob.glob(f"{path}/*.seg"):
        with contextlib.suppress(FileNotFoundError, IndexError):  # compaction goes on meanwhile
            for offset in range(ROT_STRIDE_BYTES, os.path.getsize(segment), ROT_STRIDE_BYTES):
                flip(segment, offset)
    if not all_is_readable(w):
        w.report(Fault(Rule.KEPT, "one damaged disk makes objects unreadable", path))
    was_noticed = row_of(server, path)["corrupt"] > 0
    fail(w, "rotten", server, path, lambda: replace_rotten_disk(w, server, path, was_noticed), lasts=lambda: False)


@step(weight=2)
def replace_disk(w):
    name = need([name for name in w.troubles if "-drive" in name and not name.startswith("rotten")])[0]
    how, path = name.split()
    if how != "lost":
        w.shell.must(f"umount --lazy {path}")
    w.shell.must(f"umount --lazy {disk_of(path)}")
    new_disk(w, path)
    del w.troubles[name]


@step("drive rm", weight=0.5, in_outage=True)
def give_up_needed_drive(w):
    """Of three absent disks, one is replaced by an empty one. Objects need the others, which then return."""
    lost = [(server, path) for server, path in all_drives(w) if f"lost {path}" in w.troubles]
    need(len(lost) == len(w.troubles) == 3 and w.promise.drives and not all_is_readable(w))
    (server, path), _, replaced = lost
    need(wait_for(lambda: all(is_out_of_service(*drive) for drive in lost)))
    w.shell.must(f"umount --lazy {disk_of(replaced[1])}")
    new_disk(w, replaced[1])
    del w.troubles[f"lost {replaced[1]}"]
    wait_for(lambda: not is_out_of_service(*replaced))
    if server.order(f"drive rm {id_of(server, path)} --force", may_fail=True).ok and not all_is_readable(w):
        raise Fault(Rule.KEPT, "a drive is removed although objects are unreadable without it", path, ends_history=True)
    for name in list(w.troubles):
        w.troubles.pop(name).mend()
    wait_for(lambda: all_is_readable(w))


@step(weight=1.5, drive=NUMBERS)
def enlarge_disk(w, drive):
    w.shell.must(f"mount -o remount,size={2 * disk_bytes(w)} {pick(w, drive)[1]}")


def has_vacant_place(server):
    """Has a drive been removed that the server was started with?"""
    return not set(server.launched_drives) <= set(server.drives)


def restart_with_new_drive(w, options=""):
    server, path = w.store, w.ledger.name(f"{w.store.name}-drive")
    server.stop()
    new_disk(w, path)
    server.drives.append(path)
    server.start(options)
    server.order("cluster rebalance")


@step(weight=0.5)
def add_drive(w):
    need(w.is_cluster and not w.failures and not has_vacant_place(w.store))
    restart_with_new_drive(w)


@step(weight=0.5)
def accept_drive_at_new_path(w):
    """A new path in the place of a removed drive looks like a mistyped option, so the manual has it confirmed."""
    need(w.is_cluster and not w.failures and has_vacant_place(w.store))
    restart_with_new_drive(w, "--accept-new-drives")


@step("drive drain", "drive rm", drive=NUMBERS)
def retire_drive(w, drive):
    server, path = pick(w, drive)
    need(w.is_cluster and not w.failures and not w.drives.load)
    need(len(all_drives(w)) > SHARDS and len(server.drives) > 2)
    number = id_of(server, path)
    server.order(f"drive drain {number}")
    server.order("cluster rebalance")
    server.order(f"drive rm {number}")
    server.drives.remove(path)
    if not wait_for(lambda: w.shell.run(f"umount {path}").ok):
        raise Fault(Rule.CALM, "a removed drive cannot be unmounted", path)


@step("drive drain", "drive rm", weight=0.5, drive=NUMBERS)
def retire_drive_of_single_server(w, drive):
    """The server restarts without the disk. Later, a new disk takes that place."""
    server, path = pick(w, drive)
    need(not w.is_cluster and not w.failures and not w.drives.load and len(server.drives) > SHARDS)
    number = id_of(server, path)
    server.order(f"drive drain {number}")
    if not wait_for(lambda: server.order(f"drive rm {number}", may_fail=True).ok):
        raise Fault(Rule.CALM, "a drained drive cannot be removed", w.shell.orders[-1][2].said, ends_history=True)
    restart_without_folder(w, server, path)
    w.shell.must(f"umount --lazy {disk_of(path)}")
    new_disk(w, path)
    if not wait_for(lambda: not is_out_of_service(server, path)):
        raise Fault(Rule.CALM, "a new disk is not taken into service", path, ends_history=True)


@step("drive drain", "drive resume", "drive label", "drive unlabel", weight=0.5, drive=NUMBERS, what=("label", "drain"))
def change_drive_and_back(w, drive, what):
    need(not w.failures and (what == "label" or w.is_cluster and not w.drives.load))
    number = id_of(*pick(w, drive))
    for verb in ("label fast", "unlabel") if what == "label" else ("drain", "resume"):
        w.store.order(f"drive {verb} {number}")
    if what == "drain":
        w.store.order("cluster rebalance")


@step(weight=2)
def load_store(w):
    """It leaves room for what other steps have reserved, such as the bytes that a move has yet to fetch."""
    def fullest():
        return max((row["live_bytes"] + reserved_bytes) / row["size_bytes"] for server in w.servers
                   for row in server.admin("status")["drives"] if row["size_bytes"])

    need(w.setting["disks"] == "small" and not w.failures and not w.drives.load)
    reserved_bytes = SMALL_DISKS_ROOM_BYTES - w.ledger.room
    while fullest() < LOAD_SHARE:
        content = w.ledger.content(LOAD_OBJECT_BYTES)
        w.store.send("PUT", f"{BUCKET}/{content.name}", body=content)
        w.drives.load.append(content)
        w.ledger.room -= content.size


def hangs(w, server, path):
    """No program can close a file while a call on it hangs."""
    return f"hanging {server.name}" in w.troubles and server.env["HUNG_NAME"] in f"/{path}/"


@watch
def lost_disks_are_let_go(w):
    """A disk is lost at once, so its step unmounts lazily. The operator's plain umount fails while a file is open."""
    for server, path in all_drives(w):
        if f"lost {path}" in w.troubles and server.runs and not hangs(w, server, path):
            disk = os.stat(disk_of(path)).st_dev
            if any(file.st_dev == disk for file in open_files(server.process.pid)):
                yield Fault(Rule.CALM, "a failed disk cannot be unmounted", about=path)


@soon
def shares_follow_sizes(w):
    """Only a server with more drives than a chunk has shards is free to choose."""
    if w.failures or not w.is_cluster or len(w.servers) > 1 or len(w.store.drives) <= SHARDS:
        return
    status = w.store.admin("status")
    slots = {row["id"]: row["slots"] for row in status["cluster"]["drives"]}
    shares = sorted((shutil.disk_usage(row["path"]).total, slots[row["id"]]) for row in status["drives"]
                    if os.path.basename(row["path"]) in w.store.drives)
    (least_bytes, least_slots), (most_bytes, most_slots) = shares[0], shares[-1]
    if most_bytes > least_bytes and most_slots < 1.1 * least_slots:
        yield Fault(Rule.CALM, "an enlarged disk gets no larger share", shares)


def missing_shards(w):
    """The shards that the store must keep, and that are on no drive."""
    delay_s = {"1s": 1, None: 60, "1h": 3600}[w.store.options.get("gc-delay")]
    needed = needed_shards(w.store.data, deleted_after_ms=(time.time() - delay_s) * 1000)
    return needed - {(record.chunk, record.slot) for _, path in all_drives(w) for record in records(path)}


def claims_all_shards(w):
    result = w.store.ask("status")
    return result.ok and "deleted-data-degraded" not in result.out


@at_end
def needed_data_is_as_redundant_as_status_says(w):
    """That includes unfinished uploads and deleted data, which no client can read."""
    if not wait_for(lambda: not claims_all_shards(w) or not missing_shards(w)):
        yield Fault(Rule.TRUE, "status is well, but data that must be kept lacks shards", sorted(missing_shards(w))[:10])


def replace_in_turn(w, drives):
    """The operator waits for a status that is well before each next disk."""
    for server, path in drives:
        w.shell.must(f"umount --lazy {path} {disk_of(path)}")
        if not wait_for(lambda: is_out_of_service(server, path)):
            raise Fault(Rule.TRUE, "a drive without a disk is shown as up", path, ends_history=True)
        new_disk(w, path)
        if not wait_for(lambda: not is_out_of_service(server, path) and claims_all_shards(w)):
            raise Fault(Rule.CALM, "a new disk is not rebuilt", w.store.ask("status").said, ends_history=True)
        for fault in needed_data_is_as_redundant_as_status_says(w):
            fault.ends_history = True
            raise fault


@at_end
def the_load_is_kept(w):
    if not all_is_readable(w):
        yield Fault(Rule.KEPT, "an acknowledged object of the load is gone")
