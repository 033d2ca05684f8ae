"""Goal: a wholly stopped cluster of an old release opens with the present program, mends its global
parity of zeros, and can be recovered from its drives alone.

Method: the archive `cluster` of tests/golden/make_states.py. The files test_release_*_store.py open a
stopped cluster of every release, but those have neither a mirror nor such parity."""
import contextlib
import sqlite3

import pytest

from rig.cluster.mirrored_cluster import options
from rig.cluster.upgrading import PRESENT_FORMAT
from rig.releases import states
from rig.releases.stored import remove_all_but_the_drives
from rig.storage.damage import databases
from rig.storage.proofs import proof, zeroed_shards
from rig.util import eventually, md5

CLOCK = "2027-01-09T20:50:00Z"  # shortly after the archive was made, so nothing has expired


@pytest.fixture
def s(tmp_path):
    with states.unpacked("cluster-0.4.0", tmp_path) as state:
        yield state


def drives_of(members):
    return [member.drive(n) for member in members for n in range(4)]


def check_whole_and_mended(s):
    first = s.members[0]
    eventually(lambda: [row["format"] for row in s.ask("status", first)["cluster"]["servers"]] == [PRESENT_FORMAT] * 3)
    for member in s.members:
        assert {key: md5(member.raw().get("bkt", key).body) for key in s.expect["objects"]} == s.expect["objects"]
    eventually(lambda: not proof(first)["global_parity_unchecked"], timeout=180, every=0.5)
    assert zeroed_shards(drives_of(s.members)) == set()
    eventually(lambda: s.ask("status", first)["survives"]["drives"] == 3)


def test_it_opens(s):
    assert len(zeroed_shards(drives_of(s.members))) == 2
    for member in s.members:
        member.start(wait=False)
    for member in s.members:
        member.wait_ready()
    check_whole_and_mended(s)


def oldest_readers(member):
    """Returns the oldest database format whose programs may open each partition."""
    def of(path):
        with contextlib.closing(sqlite3.connect(f"file:{path}?immutable=1", uri=True)) as db:
            return db.execute("PRAGMA user_version").fetchone()[0] >> 16
    return [of(path) for path in databases(member.data)]


def test_verify_leaves_a_member_to_its_old_release(s):
    """The present program would refuse to start it while the other servers run."""
    member = s.members[0]
    before = oldest_readers(member)
    assert len(before) == 2 and all(0 < oldest < 17 for oldest in before)
    done = member.cli("verify", "--data", member.data, "--drives", "4", check=False, text=True)
    assert "its copy of the catalogue are checked" in done.stdout
    assert oldest_readers(member) == before


def test_it_is_recovered_from_its_drives(s):
    first, *others = s.members
    for name in states.CLUSTER_PORTS:
        remove_all_but_the_drives(s.folder / name)
    first.cli("catalogue", "restore", "--data", first.data, "--from-drives", "--yes",
              *options("--other-drive", drives_of(others)))
    first.start()
    for member in others:
        s.join(member)
    eventually(lambda: s.attempt("catalogue resume --yes", first).returncode == 0, timeout=90)
    check_whole_and_mended(s)
