"""Goal: every command, flag, metric, admin route and JSON member of the last release is still
there, unless CHANGELOG.md names it. Additions are allowed.

Method: tests/golden/interface-VERSION.txt lists them, as interface.py saw them in the
release. The present programs are asked the same, over the same stored data."""
from rig.releases import interface

CLOCK = "2027-01-09T20:58:00Z"  # shortly after the archive was made


def test_nothing_of_the_interface_is_gone(tmp_path):
    interface.check(tmp_path)
