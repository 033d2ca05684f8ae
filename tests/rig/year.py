"""A store whose clock a test moves from day to day."""
import time

from rig.server import Server
from rig.wall_clock import WallClock


class Year:
    """It believes a clock only from its start on, so each day is a start."""

    def __init__(self, tmp, *flags):
        self.clock = WallClock(tmp)
        self.server = Server(
            flags=["--lifecycle-interval", "100ms", "--gc-interval", "100ms",
                   "--gc-delay", "0s", *flags], env=self.clock.env())
        self.day = 0

    def go_to(self, day):
        self.server.stop()
        self.day = day
        self.clock.set(day * 86400)
        self.server.start()

    def request(self, *args, **more):
        return self.server.raw().request(
            *args, now=time.time() + self.day * 86400, **more)

    def walked(self):
        """Two rounds have begun and one has ended since this was called."""
        time.sleep(1)

    def keys(self, bucket):
        reply = self.request("GET", bucket, query=[("list-type", "2")])
        return [e.text for e in reply.xml.iter("Key")]

    def versions(self, bucket):
        root = self.request("GET", bucket, query=[("versions", "")]).xml
        return [(e.tag, e.findtext("Key"), e.findtext("IsLatest"))
                for e in root if e.tag in ("Version", "DeleteMarker")]
