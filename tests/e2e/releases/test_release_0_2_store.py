"""Goal: whatever release 0.2.0 stored opens whole, and the work that it left unfinished
goes on.

Method: tests/golden/make_release.py made an archive of stores and a device with that
release, and recorded what it answered. stored.py has the tests."""
from rig.releases import stored
from rig.releases.release import V0_2

CLOCK = "2026-12-26T19:23:00Z"  # shortly after the archive was made, so nothing has expired


class TestStores(stored.Stores):
    release = V0_2

    def test_status_names_an_account_whose_kind_was_not_recorded(self, estate):
        def undecided():
            return estate.status("one")["undecided_accounts"]["names"].split(", ")

        estate.cli("one", "user policy lab --policy readonly")
        assert "lab" in undecided()
        assert "ACCOUNTS " in estate.attempt("one", "status").stdout
        estate.cli("one", "account kind lab tenant")
        assert "lab" not in undecided()
