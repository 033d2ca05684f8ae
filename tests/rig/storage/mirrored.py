"""A server whose drives are outside its data folder, and what can be done to them."""
import contextlib
import glob
import os
import shutil

from rig.storage.mistakes import status
from rig.server import Server
from rig.util import eventually

NO_MIRROR = ("--catalogue-mirror", "off")
NO_HISTORY = ("--gc-delay", "0s")  # so that a new base ends the older ones at once


class Mirrored(Server):
    def __init__(self, folder, *flags, drives=6, start=True):
        self.drives = [f"{folder}/drive{i}" for i in range(drives)]
        self.more = list(flags)
        super().__init__(data=f"{folder}/data", start=start)

    def command(self, *more):
        self.flags = [*self.more, *self.drive_flags()]
        return super().command(*more)

    def drive_flags(self, option="--drive"):
        return [word for drive in self.drives for word in (option, drive)]

    def drive(self, index):
        return self.drives[index]

    def lose(self, *drives):
        """Kills the server, and destroys its data folder and these drives."""
        self.kill9()
        for folder in (self.data, *(self.drives[i] for i in drives)):
            shutil.rmtree(folder)

    def resume(self):
        self.cli("catalogue", "resume", "--yes")
        self.await_well()

    def await_well(self):
        eventually(lambda: self.cli("status", check=False).returncode == 0, timeout=90,
                   what="a status that is well")


def fragments(drive, kind=""):
    """Returns the names of the mirror's files on a drive."""
    return sorted(map(os.path.basename, glob.glob(f"{drive}/catalogue/{kind}*")))


def mirror_bytes(drives):
    total = 0
    for drive in drives:
        for name in fragments(drive):
            with contextlib.suppress(FileNotFoundError):
                total += os.path.getsize(f"{drive}/catalogue/{name}")
    return total


def has_older_journal(drive, base):
    """A name is KIND-PARTITION-SEQUENCE-MARK, and all sequences have the same width."""
    return any(name.split("-")[2] < base.split("-")[2] for name in fragments(drive, "journal"))


def await_one_base(server, other_than=()):
    """Waits until all drives have the same single base and share, and no journal of an earlier
    base. Returns the base."""
    def settled():
        found = [(fragments(d, "base"), fragments(d, "key")) for d in server.drives]
        bases, keys = found[0]
        return (all(each == found[0] for each in found) and len(bases) == 1 and len(keys) <= 1
                and not bases[0].endswith(".part") and bases[0] not in other_than
                and not any(has_older_journal(d, bases[0]) for d in server.drives)
                and status(server)["mirror"]["state"] == "kept" and bases[0])

    return eventually(settled, timeout=90, what="one base on all drives")


def lose_key_shares(server):
    """Takes the root key off the drives in the data folder of a stopped server."""
    for share in glob.glob(f"{server.data}/drives/*/*/key-*"):
        os.remove(share)
