"""Goal: every command, flag, metric, admin route and JSON member of release 0.2.0 is still
there. Additions are allowed.

Method: tests/golden/interface-0.2.0.txt lists them, as interface.py saw them in the
release. The present programs are asked the same, over the same stored data."""
import time

from rig.releases import interface
from rig.releases import released

CLOCK = "2026-12-26T19:23:00Z"  # shortly after the archive was made
OPENAPI = released.GOLDEN / "../../docs/openapi.yaml"


def test_nothing_of_the_interface_is_gone(tmp_path):
    missing = set(interface.RECORD.read_text().splitlines())
    assert len(missing) > 3000
    with released.unpacked(tmp_path) as estate:
        interface.start(estate)
        # Some metrics and members appear only once a background job has run.
        end = time.monotonic() + 60
        while missing and time.monotonic() < end:
            missing -= interface.observe(estate, OPENAPI.read_text())
    assert not missing, "\n".join(["These are gone:", *sorted(missing)])
