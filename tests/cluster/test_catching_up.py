"""Goal: a new server needs one copy of the catalogue, however long that takes and whatever clients
do meanwhile, and says how far it has come.

Method: held_copy.c holds the copy up, as if it were large. An erasure is the quickest way to make
the leader want to cut its log.
"""
import json
import pathlib
import re
import time
import urllib.error

import pytest

from rig import ROOT, libraries
from rig.cluster.cluster import Cluster, why_not
from rig.util import eventually, preload

pytestmark = pytest.mark.skipif(why_not() is not None, reason=str(why_not()))
CHECKING = "checking the copy of the catalogue from server 1"


def readiness(member):
    try:
        return member.open("/-/ready", 5).read().decode()
    except urllib.error.HTTPError as refusal:
        return refusal.read().decode()
    except OSError:
        return ""


def erase(member, key, *more):
    assert member.raw().put("bkt", key, b"seven b").status == 200
    done = member.cli("erase", f"s3://bkt/{key}", *more)
    assert done.returncode == 0, done
    eventually(lambda: member.raw().get("bkt", key).status == 404)


def snapshots_go_on(leader, making):
    """Otherwise all that is written while the leader makes its copy would stay in its memory."""
    folder = pathlib.Path(leader.data, "meta")
    try:
        eventually((folder / "copy.out").exists, timeout=120)
        before = (folder / "snapshot").read_bytes()
        for i in range(300):  # more than an idle server keeps
            assert leader.raw().put("bkt", f"large{i}", bytes(4096)).status == 200
        eventually(lambda: (folder / "snapshot").read_bytes() != before, timeout=120)
    finally:
        making.unlink()


@pytest.fixture(scope="module")
def library(tmp_path_factory):
    return libraries.build(ROOT / "tests/rig/cluster/held_copy.c", tmp_path_factory.mktemp("library"))


def test_the_leader_hears_all_servers_while_a_new_voter_catches_up(tmp_path, library):
    with Cluster(2, flags=["--orphan-age", "0s", "--drives", "1"]) as c:
        leader, hold = c.members[0], tmp_path / "hold"
        assert leader.raw().request("PUT", "bkt").status == 200
        erase(leader, "before", "--wait")
        hold.touch()
        new = c.add("new")
        new.env = {"LD_PRELOAD": preload(library), "GODWIT_TEST_HOLD": str(hold)}
        new.spawn(leader.peer_address, leader.token())
        try:
            eventually(lambda: "server 3: stands by" in leader.log(1000), timeout=120)
            time.sleep(6)  # A server counts as silent after five seconds.
            assert "server 3: votes" not in leader.log(1000).replace("server 3: votes: ", "")
            assert leader.status()["cluster"]["servers"][1]["heard"]
            assert "drive 1 is healthy" in leader.cli("drive", "rm", "1", "--force", "--accept-loss").stderr
        finally:
            hold.unlink()


def test_one_copy_is_enough(tmp_path, library):
    hold = tmp_path / "hold"
    with Cluster(1, flags=["--orphan-age", "0s"], start=False) as c:
        [leader] = c.members
        making = tmp_path / "making"
        leader.env = {"LD_PRELOAD": preload(library), "GODWIT_TEST_HOLD": str(making)}
        c.start()
        assert leader.raw().request("PUT", "bkt").status == 200
        erase(leader, "before", "--wait")
        making.touch()
        hold.touch()
        new = c.add("new")
        new.env = {"LD_PRELOAD": preload(library), "GODWIT_TEST_HOLD": str(hold)}
        new.spawn(leader.peer_address, leader.token())
        try:
            snapshots_go_on(leader, making)
            eventually(lambda: readiness(new) == f"starting\n{CHECKING}\n", timeout=120)
            eventually(lambda: CHECKING in new.log(1000), timeout=120)
            eventually(lambda: re.search("not ready yet.*copy of the catalogue", new.log(1000)),
                       timeout=120)
            shown = new.cli("status", "--data", new.data).stdout
            assert f"Catalogue  {CHECKING}" in shown and "Mirror     has not begun yet" in shown
            assert "0 placement groups" not in shown
            erase(leader, "meanwhile")
            for i in range(300):
                assert leader.raw().put("bkt", f"k{i}", b"x").status == 200
            eventually(lambda: json.loads(leader.cli("erase", "show", "2", "--json").stdout)
                       ["erasures"][0]["state"] != "running")
        finally:
            hold.unlink()
        new.wait_ready(120)
        assert new.raw().get("bkt", "k299").body == b"x"
        assert new.status()["catalogue_copying"] == ""
        assert new.log(1000).count("copy taken") == 1
        erase(new, "after", "--wait")
        assert new.log(1000).count("copy taken") == 1


@pytest.mark.slow
def test_a_copy_that_was_given_does_not_keep_a_disk_full():
    with Cluster(1, flags=["--orphan-age", "0s"]) as c:
        [leader] = c.members
        assert leader.raw().request("PUT", "bkt").status == 200
        erase(leader, "before", "--wait")
        leader.stop()
        leader.more = ["--reserve", "1TiB"]
        leader.spawn()
        eventually(lambda: "only deletes are accepted" in leader.log(1000))
        eventually(lambda: leader.cli("token", "ls").returncode == 0)
        new = c.add("new").spawn(leader.peer_address, leader.token())
        eventually(lambda: "copy taken" in new.log(1000), timeout=120)
        eventually(lambda: not pathlib.Path(leader.data, "meta/copy.out").exists(), timeout=120)
