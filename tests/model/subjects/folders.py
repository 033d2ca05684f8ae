"""The device also has a slot in which cards take turns, and a snapshot that its camera keeps rewriting.
Its agent may leave the originals."""
import contextlib
import os
import types

from model.fleet import leaves_originals
from model.ledger import Fate
from model.rules import Fault, Rule, Scope, begin, need, step, wait_for
from model.subjects.devices import has_taken_all, need_space_for, need_space_to_film
from model.world import Trouble

SCOPE = Scope(
    requires="devices", settings={"originals": ("deleted", "left"), "snapshot": ("each", "latest")}, needs={"folders": "mount"},
    excused={"originals=left with full=drop": "the agent refuses to drop files that it is to leave",
             "originals=left with card=small": "nobody would free the card"})
OPTIONS = {"originals=left": "--watch-leave", "snapshot=latest": "--watch-latest latest.jpg"}  # drawn
SNAPSHOT, SNAPSHOT_BYTES = "latest.jpg", 5000


@contextlib.contextmanager
def unseen(device):
    """The agent finds a card as soon as its mount point is made, but scans for a later mount only once a minute."""
    if device.runs:
        device.send_signal("STOP")
    try:
        yield
    finally:
        if device.runs:
            device.send_signal("CONT")


def insert(w, card):
    with unseen(w.devices):
        w.shell.mount(f"-o loop {card}.img", w.folders.slot)


def eject(w):
    w.shell.must(f"sh -c 'umount --lazy {w.folders.slot} && rmdir {w.folders.slot}'")


@begin
def set_up_slot(w):
    is_below = w.setting["watch"] == "subfolders"
    w.folders = types.SimpleNamespace(slot="media/CARD" if is_below else "media", below="cards/" + "CARD/" * is_below, snapshots=[])
    for card in "own", "other":
        w.shell.must(f"sh -c 'truncate -s 64M {card}.img && mkfs.ext4 -q -b 4096 {card}.img'")
    insert(w, "own")
    drawn = filter(None, (OPTIONS.get(f"{name}={w.setting[name]}") for name in SCOPE.settings))
    w.devices.restart_with(" ".join(["--watch cards=media", *drawn]))


def slot_account(w):
    return next(account for account in w.devices.status()["sources"] if account["name"] == "media")


def shoot(w, size):
    content = w.ledger.content(size)
    w.shell.write(f"{w.folders.slot}/.new", content)
    w.shell.must(f"mv {w.folders.slot}/.new {w.folders.slot}/{content.name}.jpg")
    w.devices.add("file", f"{w.folders.below}{content.name}.jpg", size, content=content)


@step(weight=8, count=(1, 6), size=(9000, 900_000))
def shoot_onto_card(w, count, size):
    need("card" not in w.troubles)
    need_space_for(w, count * size)
    for _ in range(count):
        shoot(w, size)


@step(weight=8, meanwhile=("nothing", "other_card"))
def eject_card(w, meanwhile):
    """What waits on the card counts as absent until it returns."""
    device = w.devices
    need("card" not in w.troubles and (meanwhile == "nothing" or not w.troubles))
    if device.runs:
        need(wait_for(lambda: "file" in device.uncounted or device.seen()["file"] >= device.fed["file"]))
        seen = slot_account(w)["seen"]
    eject(w)
    w.troubles["card"] = Trouble(lambda: insert(w, "own"))
    if device.runs and not (wait_for(lambda: not slot_account(w)["waiting"]) and slot_account(w)["seen"] >= seen):
        raise Fault(Rule.TRUE, "the files of an ejected card are not counted as absent", slot_account(w))
    if meanwhile == "other_card":
        insert(w, "other")
        shoot(w, 9000)
        result = device.order("flush")
        eject(w)
        if not result.ok:
            raise Fault(Rule.CALM, "a flush fails", result.said, ends_history=True)


@step(weight=8, picture=("new", "restored"))
def rewrite_snapshot(w, picture):
    """The store ends with the latest picture, also if that is an earlier one which `cp -p` has brought back."""
    device, earlier, path = w.devices, w.folders.snapshots, f"card/camera/{SNAPSHOT}"
    need_space_to_film(w, SNAPSHOT_BYTES)
    need(picture == "new" or len(earlier) > 1 and earlier[-1].arrived)
    content = w.ledger.content(SNAPSHOT_BYTES) if picture == "new" else earlier[-2].content
    if picture == "new":
        w.shell.write(content.name + ".jpg", content)
    if earlier:
        if not earlier[-1].arrived:
            device.causes["dropped_files" if w.setting["snapshot"] == "latest" else "lost_files"] += 1
            device.may_have_lost |= w.setting["snapshot"] == "each"
            device.uncounted.add("file")
        earlier[-1].fate = Fate.OPEN
    w.shell.must(f"sh -c 'cp -p {content.name}.jpg {path} && (sync {path} || test ! -e {path})'")
    device.add("file", SNAPSHOT, SNAPSHOT_BYTES, content=content)
    earlier.append(device.items[-1])


@step(weight=4)
def prune_original(w):
    """The recorder removes a file that the agent has left. That is no loss, and the object stays."""
    need(leaves_originals(w) and w.devices.runs and "card" not in w.troubles and has_taken_all(w))
    clip = need([item for item in w.devices.arrived("file") if os.path.exists(f"card/camera/{item.name}")])[0]
    w.shell.must(f"rm card/camera/{clip.name}")
