"""Relays in front of ports, which fail in the ways of a real network."""
import contextlib
import os
import pathlib
import stat
import threading

from rig.cut_line import CutLine

# "refuse" ends all connections. Nobody learns of the other two: "silent" drops the packets of both
# directions, and "one_way" only those that come back, so that requests still take effect.
CUTS = ("refuse", "silent", "one_way")


def open_files(pid):
    """Yields the status of each file and socket that the process has open."""
    with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # it may end, and close files, meanwhile
        for name in os.listdir(f"/proc/{pid}/fd"):
            with contextlib.suppress(FileNotFoundError):
                yield os.stat(f"/proc/{pid}/fd/{name}")


def has_connection(pid, from_port, to_port):
    rows = [row.split() for row in pathlib.Path("/proc/net/tcp").read_text().splitlines()]
    inodes = {int(row[9]) for row in rows if row[1].endswith(f":{from_port:04X}") and row[2].endswith(f":{to_port:04X}")}
    return any(stat.S_ISSOCK(file.st_mode) and file.st_ino in inodes for file in open_files(pid))


class Line(CutLine):
    """Dropped bytes arrive when the cut ends, because TCP would send them again."""

    def __init__(self, port):
        self.requests_pass, self.answers_pass = threading.Event(), threading.Event()
        self.request_bytes = 0
        self.caller = None  # the only server whose connections are cut, if it is not all
        self.connection = threading.local()
        self.mend()
        super().__init__(port)

    def cut(self, how):
        assert how in CUTS, how
        self.refuses = how == "refuse"
        self.down = self.refuses and not self.caller
        if how == "silent":
            self.requests_pass.clear()
        if how != "refuse":
            self.answers_pass.clear()

    def mend(self):
        self.down = self.refuses = False
        self.requests_pass.set()
        self.answers_pass.set()

    def carry(self, a, b, answers):
        self.connection.port, self.connection.is_of = 0, {}
        with contextlib.suppress(OSError):
            self.connection.port = (b if answers else a).getpeername()[1]
        super().carry(a, b, answers)

    def is_spared(self):
        """Whether the connection of this thread is another caller's than the one that is cut off."""
        if not self.caller:
            return False
        process, is_of = self.caller.process, self.connection.is_of
        if process not in is_of:
            is_of[process] = bool(process) and has_connection(process.pid, self.connection.port, self.port)
        return not is_of[process]

    def is_cut(self, data, passed, answers):
        if self.is_spared():
            return False
        if self.caller and self.refuses:
            return True
        (self.answers_pass if answers else self.requests_pass).wait()
        with self.lock:
            self.request_bytes += 0 if answers else len(data)
        return super().is_cut(data, passed, answers)
