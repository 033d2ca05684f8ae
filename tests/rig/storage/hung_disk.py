"""Makes one disk of a server hang. hung_disk.c says how."""
import fcntl
import pathlib

from rig import libraries
from rig.util import preload

ALL_CALLS = "look read write"


def build_library(folder, name="hung_disk"):
    """Builds the library @name from its source beside this file."""
    return libraries.build(pathlib.Path(__file__).with_name(f"{name}.c"), folder)


class HungDisk:
    """The folder @drive hangs for a server that is started with self.env, until wake()."""

    def __init__(self, library, drive, calls=ALL_CALLS, name=""):
        self.lock = open(f"{drive}.hangs", "w")
        fcntl.flock(self.lock, fcntl.LOCK_EX)
        self.env = {"LD_PRELOAD": preload(library), "HUNG_DISK": drive, "HUNG_CALLS": calls,
                    "HUNG_NAME": name, "HUNG_LOCK": self.lock.name}

    def wake(self):
        fcntl.flock(self.lock, fcntl.LOCK_UN)
