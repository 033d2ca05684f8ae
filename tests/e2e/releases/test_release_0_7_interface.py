"""Goal: every command, flag, metric, admin route and JSON member of release 0.7.0 is still
there. Additions are allowed.

Method: tests/golden/interface-0.7.0.txt lists them, as interface.py saw them in the
release. The present programs are asked the same, over the same stored data."""
from rig.releases import interface
from rig.releases.release import V0_7

CLOCK = "2027-01-04T18:56:00Z"  # shortly after the archive was made


def test_nothing_of_the_interface_is_gone(tmp_path):
    interface.check(V0_7, tmp_path)
