"""Goal: whatever release 0.3.0 stored opens whole, and the work that it left unfinished
goes on.

Method: tests/golden/make_release.py made an archive of stores and a device with that
release, and recorded what it answered. stored.py has the tests."""
import contextlib

import pytest

from rig.releases import released, stored
from rig.releases.release import V0_3
from rig.server import Server
from rig.util import eventually

CLOCK = "2026-12-29T05:11:00Z"  # shortly after the archive was made, so nothing has expired


@pytest.mark.slow
class TestStores(stored.Stores):
    release = V0_3


class TestFormat9(stored.Format9):
    release = V0_3

    @pytest.mark.parametrize("has_key, reason", [(False, "InvalidAccessKeyId"), (True, "it lacks what it had")])
    def test_a_store_without_the_followed_copy_is_not_taken_for_its_remote(self, estate, expect, has_key, reason):
        """The release has recorded no identity, and another store answers first."""
        def follow():
            return estate.status("one")["follow"]

        keys = dict(zip(("GODWIT_ACCESS_KEY_ID", "GODWIT_SECRET_ACCESS_KEY"), estate["far"].credentials))
        with contextlib.closing(Server(env=keys if has_key else None, port=released.PORTS["far"])) as other:
            other.client().create_bucket(Bucket="copies")
            estate.start("one")
            eventually(lambda: reason in follow()["trouble"], every=0.2)
            assert not other.raw().list_keys("copies")
        estate.start("far")
        estate.cli("one", "link check linked")
        stored.check_buckets(estate, expect, "tiers")
        eventually(lambda: (now := follow())["state"] == "following" and not now["trouble"], timeout=120, every=0.2)
