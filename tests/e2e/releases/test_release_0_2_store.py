"""Goal: whatever release 0.2.0 stored opens whole, and the work that it left unfinished
goes on.

Method: tests/golden/make_release.py made an archive of stores and a device with that
release, and recorded what it answered. stored.py has the tests."""
from rig.releases import stored
from rig.releases.release import V0_2
from rig.releases.released import MEMBERS
from rig.util import eventually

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


class TestFirstStart(stored.NewCopies):
    release = V0_2

    def test_an_erasure_is_not_called_wiped_until_a_later_one_wipes_the_drives(self, estate):
        def drives():
            return [erasure["drives"] for erasure in estate.ask("one", "erase ls")["erasures"]]

        estate.start("one")
        assert drives() == ["not wiped"]
        estate.cli("one", "erase s3://plain/1")
        eventually(lambda: drives() == ["wiped"] * 2, timeout=180, every=0.2)

    def test_secrets_stay_in_plaintext_until_every_server_has_the_root_key(self, estate, expect):
        last, flags = estate["c3"], estate["c3"].flags
        last.flags = [*flags, "--master-key", "none"]
        estate.start(*MEMBERS)
        eventually(lambda: "secrets-unencrypted" in (alarm["name"] for alarm in estate.status("c1")["alarms"]), every=0.2)
        assert estate.ask("c1", "kms root")["secrets"]["encrypting"] is False
        assert estate.raw("c3", expect["keys"]["shop"]).request("GET").status == 200

        assert last.stop() == 0
        last.flags = flags
        estate.start("c3")
        eventually(lambda: estate.ask("c1", "kms root")["secrets"]["clean"], timeout=120, every=0.2)
        assert estate.raw("c3", expect["keys"]["shop"]).request("GET").status == 200
