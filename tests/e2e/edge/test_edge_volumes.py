"""Goal: a watched file belongs to its own volume, so cards can come and go, and folders can move to another disk.

Method: a real agent, and real file systems on one loop device, as cards share one slot."""
import errno
import os
import pathlib
import shutil
import struct
import subprocess

import pytest

from rig.edge import card as cards
from rig.edge import edge_at_store
from rig.edge.accounts import body_of, fill_spool, flush, record, terms
from rig.edge.card import system
from rig.util import MIB, distant_hours, eventually

store = edge_at_store.store
make_device = edge_at_store.make_device
make_card = cards.make_card


def held_back(make_device, *flags):
    d = make_device("--max-objects=100", "--hours", distant_hours(), *flags, seal="cluster")
    fill_spool(d)
    return d


def card_below(make_card, tmp_path):
    """The card's image must not lie in the watched folder."""
    card = make_card()
    card.take_out()
    card.path = tmp_path / "media/CARD"
    card.put_in()
    return card


@pytest.mark.parametrize("stopped", (False, pytest.param(True, marks=pytest.mark.slow)))
def test_a_card_below_the_folder_takes_its_waiting_files_along(make_device, make_card, tmp_path, stopped):
    card = card_below(make_card, tmp_path)
    d = held_back(make_device, f"--watch={tmp_path}/media", "--watch-subfolders")
    for name in "CARD/a", "CARD/b", "CARD/lost", "own":
        record(tmp_path / "media" / name)
    eventually(lambda: terms(d, "watch") == {"waiting": 4} and d.status()["watch_refused"])
    if stopped:
        d.stop()
    (card.path / "lost").unlink()
    card.take_out()
    if stopped:
        d.start()
    assert "on an absent volume (3)" in flush(d) and terms(d, "watch") == {"stored": 1, "absent": 3}
    card.put_in()
    flush(d)
    assert terms(d, "watch") == {"stored": 3, "lost": 1} and d.versions("CARD/") == {"CARD/a": 1, "CARD/b": 1}


class Slot:
    """Both cards appear on the same block device, whose image is exchanged."""

    def __init__(self, folder, kind):
        self.path, self.image, self.kind = folder / "slot", folder / "slot.img", kind
        self.path.mkdir()
        for name in "ab":
            with open(folder / name, "wb") as image:
                image.truncate((300 if kind == "xfs" else 16) * MIB)
            system(f"mkfs.{kind}", folder / name)
        self.image.touch()
        os.truncate(self.image, (folder / "a").stat().st_size)
        self.device = subprocess.check_output(["/usr/sbin/losetup", "--find", "--show", self.image], text=True).strip()
        self.card = None

    def is_unused(self):
        """A mount namespace that another test has made meanwhile keeps the file system alive after its unmount here."""
        try:
            os.close(os.open(self.device, os.O_RDONLY | os.O_EXCL))
        except OSError as error:
            if error.errno != errno.EBUSY:
                raise
            return False
        return True

    def change(self, card):
        if self.card:
            eventually(lambda: subprocess.run(["umount", self.path], capture_output=True).returncode == 0)
            eventually(self.is_unused, timeout=300, what="the end of the card's file system")
            system("cp", "--sparse=always", self.image, self.image.with_name(self.card))
        self.card = card
        if card:
            system("cp", "--sparse=always", self.image.with_name(card), self.image)
            system("blockdev", "--flushbufs", self.device)
            system("mount.exfat-fuse" if self.kind == "exfat" else "mount", self.device, self.path)


@pytest.fixture
def slot(tmp_path, request):
    try:
        made = Slot(tmp_path, request.param)
    except (OSError, subprocess.CalledProcessError):
        pytest.skip(f"no card with {request.param} can be made here")
    try:
        try:
            made.change("a")
        except (OSError, subprocess.CalledProcessError):
            pytest.skip(f"{request.param} cannot be mounted here")
        yield made
    finally:
        subprocess.run(["umount", "--lazy", made.path], capture_output=True)
        system("losetup", "--detach", made.device)


@pytest.mark.slow
@pytest.mark.parametrize("slot", ("exfat", "xfs"), indirect=True)
def test_cards_that_share_a_slot_and_names_are_told_apart(slot, make_device):
    d = make_device(f"--watch={slot.path}", "--watch-leave", seal="cluster")
    for size, card in enumerate("ab", 100):
        record(slot.path / "IMG_1.JPG", size)
        record(slot.path / card)
        flush(d)
        slot.change("b" if card == "a" else "a")
    flush(d)
    assert d.versions() == {"IMG_1.JPG": 2, "a": 1, "b": 1}


@pytest.mark.slow
def test_the_list_of_0_7_0_spares_a_card_that_is_out_at_the_upgrade(make_device, make_card, tmp_path):
    """That release noted the id of the watched folder's own volume for each file."""
    media, card = tmp_path / "media", card_below(make_card, tmp_path)
    d = make_device(f"--watch={media}", "--watch-subfolders", "--watch-leave", seal="cluster")
    for name in "own", "CARD/a":
        record(media / name)
        flush(d)
    d.stop()
    taken = pathlib.Path(d.data, "watch-taken")
    entries = list(struct.iter_unpack("<8sI", taken.read_bytes()))
    volumes = [volume for _, volume in entries]
    assert len(set(volumes)) == 2
    for own in volumes:  # The order of the entries does not tell which is which.
        taken.write_bytes(b"".join(struct.pack("<8sI", digest, own ^ 0xffffffff) for digest, _ in entries))
        card.take_out()
        d.start()
        card.put_in()
        flush(d)
        d.stop()
    assert d.versions() == {"own": 1, "CARD/a": 1}


@pytest.mark.parametrize("is_copy", (True, pytest.param(False, marks=pytest.mark.slow)))
def test_files_are_absent_unless_they_were_restored_onto_the_new_disk(make_device, make_card, tmp_path, is_copy):
    old, new, cam = make_card("old"), make_card("new"), tmp_path / "cam"
    cam.symlink_to(old.path)
    d = held_back(make_device, f"--watch={cam}", "--watch-latest=latest.jpg")
    files = {name: record(cam / name) for name in ("clip", "latest.jpg")}
    eventually(lambda: terms(d, "watch") == {"waiting": 2} and d.status()["watch_refused"])
    d.stop()
    for name in files:
        if is_copy:
            shutil.copy2(old.path / name, new.path / name)
        else:
            files[name] = record(new.path / name)
            os.utime(new.path / name, (0, 2**31 - 1))
    cam.unlink()
    cam.symlink_to(new.path)
    d.start()
    flush(d)
    assert terms(d, "watch") == ({"stored": 2} if is_copy else {"stored": 2, "absent": 2})
    assert {name: body_of(d, name) for name in files} == files
