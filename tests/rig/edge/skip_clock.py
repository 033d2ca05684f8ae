"""Clocks on which minutes pass at once, for programs that start with env() (skip_clock.c)."""
import os
import struct

from rig import libraries

SOURCE = os.path.join(os.path.dirname(os.path.abspath(__file__)), "skip_clock.c")


class SkipClock:
    def __init__(self, folder):
        self.library = libraries.build(SOURCE, folder)
        self.path = os.path.join(folder, "skipped")
        self.passed = self.suspended = 0
        self.skip(0)

    def skip(self, seconds, suspended=0):
        self.passed += seconds
        self.suspended += suspended
        handle = os.open(self.path, os.O_WRONLY | os.O_CREAT, 0o600)
        os.write(handle, struct.pack("=qq", self.passed, self.suspended))
        os.close(handle)

    def env(self):
        return {"LD_PRELOAD": f"{self.library} {os.environ.get('LD_PRELOAD', '')}",
                "GODWIT_SKIP_CLOCK": self.path}

    def command(self, arguments):
        return ["env", *(f"{name}={value}" for name, value in self.env().items()), *arguments]
