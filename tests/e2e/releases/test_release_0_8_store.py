"""Goal: whatever release 0.8.0 stored opens whole, and the work that it left unfinished
goes on.

Method: tests/golden/make_release.py made an archive of stores and a device with that
release, and recorded what it answered. stored.py has the tests."""
from rig.releases import stored
from rig.releases.release import V0_8

CLOCK = "2027-01-09T20:58:00Z"  # shortly after the archive was made, so nothing has expired


class TestStores(stored.Stores):
    release = V0_8


class TestFormat9(stored.Format9):
    release = V0_8


class TestFormat10(stored.Format10):
    release = V0_8


class TestFormat11(stored.Format11):
    release = V0_8


class TestFormat12(stored.Format12):
    release = V0_8


class TestFormat13(stored.Format13):
    release = V0_8


class TestFormat14(stored.Format14):
    release = V0_8
