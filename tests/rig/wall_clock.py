"""A wall clock for one server, which tests set while it runs.

    clock = WallClock(folder)
    a server started with clock.env() has it
    clock.set(-600)     # ten minutes behind
    clock.sync()        # a time server keeps it right from now on

tests/run.py uses at_date() to run whole test programs at another date.
"""
import os
import struct
import time

from rig import libraries

HERE = os.path.dirname(os.path.abspath(__file__))
LIBRARY = "clock_shim.so"


def library(folder):
    """Builds the library in @folder unless it is there, and returns its path."""
    path = os.path.join(folder, LIBRARY)
    if not os.path.exists(path):
        libraries.build(os.path.join(HERE, "clock_shim.c"), folder, "-O2")
    return path


def at_date(path, when):
    """Returns the variables with which a program and its children start at the time
    @when, in seconds since 1970. @path is what library() returned."""
    others = [each for each in os.environ.get("LD_PRELOAD", "").replace(":", " ").split()
              if not each.endswith(LIBRARY)]
    real = time.time() - int(os.environ.get("CLOCK_SHIM_SECONDS", 0))
    return {"LD_PRELOAD": " ".join([path, *others]),
            "CLOCK_SHIM_SECONDS": str(round(when - real))}


class WallClock:
    def __init__(self, folder):
        self.library = library(folder)
        self.path = os.path.join(folder, f"clock-{id(self):x}")
        self._write(0, 0)
        self._write(8, 0)

    def _write(self, at, value):
        handle = os.open(self.path, os.O_WRONLY | os.O_CREAT, 0o600)
        os.pwrite(handle, struct.pack("=q", value), at)
        os.close(handle)

    def set(self, seconds):
        self._write(0, int(seconds * 1e9))

    def sync(self, on=True):
        self._write(8, int(on))

    def env(self):
        return {"LD_PRELOAD": self.library, "GODWIT_TEST_CLOCK": self.path}
