"""A member whose clock is wrong by more than a signature allows."""
import os

from model.rules import Scope, need, prepare, step
from model.subjects.servers import NUMBERS, VOTERS, pick
from model.world import Trouble
from rig.wall_clock import WallClock

SCOPE = Scope(requires="views", excused={
    "clocks with servers=single servers=1 servers=2": "Only a majority of right clocks can outvote a wrong one."})
SKEW_S = 20 * 60


@prepare
def give_clock(w, server):
    server.clock = WallClock(os.getcwd())
    server.env |= server.clock.env()


@step(weight=2, server=NUMBERS, way=("ahead", "behind"))
def set_wrong_clock(w, server, way):
    def set_clock(seconds):
        w.shell.note(f"# Set the clock of {server.name} to the right time {seconds:+} s (tests/rig/clock_shim.c).")
        server.clock.set(seconds)

    server = pick(w, server)
    need(len(w.servers) >= VOTERS and not w.troubles)
    set_clock(SKEW_S if way == "ahead" else -SKEW_S)
    w.troubles[f"clock {server.name}"] = Trouble(lambda: set_clock(0), server, stops_server=True)
