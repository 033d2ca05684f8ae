"""Relays in front of ports, which fail in the ways of a real network."""
import threading

from rig.cut_line import CutLine

# "refuse" ends all connections. Nobody learns of the other two: "silent" drops the packets of both
# directions, and "one_way" only those that come back, so that requests still take effect.
CUTS = ("refuse", "silent", "one_way")


class Line(CutLine):
    """Dropped bytes arrive when the cut ends, because TCP would send them again."""

    def __init__(self, port):
        self.requests_pass, self.answers_pass = threading.Event(), threading.Event()
        self.request_bytes = 0
        self.mend()
        super().__init__(port)

    def cut(self, how):
        assert how in CUTS, how
        self.down = how == "refuse"
        if how == "silent":
            self.requests_pass.clear()
        if how != "refuse":
            self.answers_pass.clear()

    def mend(self):
        self.down = False
        self.requests_pass.set()
        self.answers_pass.set()

    def is_cut(self, data, passed, answers):
        (self.answers_pass if answers else self.requests_pass).wait()
        with self.lock:
            self.request_bytes += 0 if answers else len(data)
        return super().is_cut(data, passed, answers)
