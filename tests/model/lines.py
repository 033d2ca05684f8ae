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


def connections_to(port, process):
    """Says for each connection to @port, by the port that it comes from, whether @process has made it."""
    rows = [row.split() for row in pathlib.Path("/proc/net/tcp").read_text().splitlines()]
    inodes = {file.st_ino for file in open_files(process.pid) if stat.S_ISSOCK(file.st_mode)} if process else ()
    return {int(row[1].partition(":")[2], 16): int(row[9]) in inodes for row in rows if row[2].endswith(f":{port:04X}")}


class Line(CutLine):
    """Dropped bytes arrive when the cut ends, because TCP would send them again."""

    def __init__(self, port):
        self.requests_pass, self.answers_pass = threading.Event(), threading.Event()
        self.request_bytes = 0
        self.caller = None  # the only server whose connections are cut, if it is not all
        self.is_callers = {}  # by the port that a connection comes from
        self.connection = threading.local()
        self.mend()
        super().__init__(port)

    def cut(self, how, caller=None):
        """The open connections are told apart beforehand. If each had to wait for that, a leader would lose its lead."""
        assert how in CUTS, how
        if caller:
            self.is_callers = connections_to(self.port, caller.process)
        self.caller = caller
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
        self.connection.port = 0
        with contextlib.suppress(OSError):
            self.connection.port = (b if answers else a).getpeername()[1]
        self.is_callers.pop(self.connection.port, None)  # an earlier connection may have had this port
        super().carry(a, b, answers)

    def is_spared(self):
        """Whether the connection of this thread is another caller's than the one that is cut off."""
        if not self.caller:
            return False
        port = self.connection.port
        if (is_callers := self.is_callers.get(port)) is None:
            is_callers = self.is_callers[port] = connections_to(self.port, self.caller.process).get(port, False)
        return not is_callers

    def is_cut(self, data, passed, answers):
        if self.is_spared():
            return False
        if self.caller and self.refuses:
            return True
        (self.answers_pass if answers else self.requests_pass).wait()
        with self.lock:
            self.request_bytes += 0 if answers else len(data)
        return super().is_cut(data, passed, answers)
