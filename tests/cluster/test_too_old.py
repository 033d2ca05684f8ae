"""Goal: a server that is older than the previous release never works in one cluster with this
program, whichever of them comes second, and the operator learns both versions. A stopped cluster
of such servers still opens. Method: real servers, and a build of this program that has the
version and the format of 0.7.0 (Makefile)."""
import contextlib
import json
import os
import pathlib

import pytest

from rig import server as server_module
from rig.cluster.cluster import Cluster, persist
from rig.cluster.upgrading import PRESENT_FORMAT, version_of
from rig.util import eventually

PRESENT = server_module.GODWIT
OLDER = os.path.join(os.path.dirname(PRESENT), "tests/godwit-older")
pytestmark = pytest.mark.skipif(not os.path.exists(OLDER),
                                reason="no tests/godwit-older beside the program")


@pytest.fixture(scope="module")
def both_versions():
    present = server_module.run_godwit("version").stdout.split()[1]
    return f"godwit 0.7.0 cannot run in one cluster with godwit {present}"


def token_of(member):
    """The command refuses an old server, so this uses the API."""
    reply = member.raw().request("POST", path="/-/tokens")
    assert reply.status == 200
    return json.loads(reply.body)["token"]


@contextlib.contextmanager
def cluster_of(program, count):
    with Cluster(count, start=False) as c:
        first = c.members[0]
        for member in c.members:
            member.program = program
        first.start()
        for member in c.members[1:]:
            member.start(first.peer_address, token_of(first))
        c.spread()
        c.await_voters()
        yield c


def files_of(member):
    return {path: path.read_bytes() for path in pathlib.Path(member.data).rglob("*")
            if path.is_file() and path.name != "lock"}


def refusal_of(member, *join):
    member.may_end = True
    assert member.spawn(*join).ended() != 0
    return member.log(3)


def seen_by(member, number):
    return member.status()["cluster"]["servers"][number - 1]


def test_an_old_cluster_is_upgraded_only_when_all_of_it_has_stopped(both_versions):
    with cluster_of(OLDER, 3) as c:
        first, second, third = c.members
        assert first.raw().request("PUT", "kept").status == 200
        assert first.raw().put("kept", "old", b"old").status == 200

        # A new server does not start among old ones, and leaves its folder as it was.
        first.stop()
        before = files_of(first)
        first.program = PRESENT
        assert f"server 2 at {second.peer_address}: {both_versions}" in refusal_of(first)
        assert files_of(first) == before

        # Once all have stopped, they start one by one, and need not wait for the last.
        for member in (second, third):
            member.stop()
        first.spawn()
        eventually(lambda: first.health("live") == 200)
        second.program = PRESENT
        second.start()
        first.wait_ready()
        persist(lambda: first.raw().put("kept", "new", b"new"))
        assert second.raw().get("kept", "old").body == b"old"

        # The last one comes back with its old program, and is treated as down.
        third.spawn()
        for member in (first, second):
            eventually(lambda: f"server 3: {both_versions}" in member.log(100))
        assert seen_by(first, 3)["version"] == "0.7.0"
        # It does not keep an upgraded server from starting again.
        second.stop()
        second.start()
        persist(lambda: second.raw().put("kept", "unseen-by-the-old-server", b"x"))
        assert third.health("ready") == 503
        third.stop()
        assert not any(b"unseen-by-the-old-server" in held for held in files_of(third).values())

        third.program = PRESENT
        third.start()
        assert third.raw().get("kept", "unseen-by-the-old-server").body == b"x"
        eventually(lambda: version_of(first)[1] == [PRESENT_FORMAT] * 3)


def test_a_new_server_takes_no_log_from_old_ones_that_start_later(both_versions):
    with cluster_of(OLDER, 3) as c:
        for member in c.members:
            member.stop()
        first, second, third = c.members
        first.program = PRESENT
        first.spawn()
        eventually(lambda: first.health("live") == 200)
        for member in (second, third):
            member.spawn()
        persist(lambda: second.raw().request("PUT", "among-the-old"))
        for number in (2, 3):
            eventually(lambda: f"server {number}: {both_versions}" in first.log(100))
        assert first.health("ready") == 503
        first.stop()
        assert not any(b"among-the-old" in held for held in files_of(first).values())


def test_an_old_server_cannot_join(both_versions):
    with cluster_of(PRESENT, 1) as c:
        first, late = c.members[0], c.add("z2")
        token = token_of(first)
        late.program = OLDER
        assert both_versions in refusal_of(late, first.peer_address, token)
        assert both_versions in first.log()
        assert len(first.status()["cluster"]["servers"]) == 1
        late.program = PRESENT
        late.start(first.peer_address, token)


def test_a_new_server_that_joins_an_old_cluster_ends_before_it_has_a_catalogue(both_versions):
    with cluster_of(OLDER, 1) as c:
        first, late = c.members[0], c.add("z2")
        said = refusal_of(late, first.peer_address, token_of(first))
        assert both_versions in said
        assert "godwit node rm 2 --force" in said
        assert not os.path.exists(os.path.join(late.data, "meta"))
        late.program = OLDER
        late.start()


def test_a_recovered_catalogue_shuts_old_servers_out():
    with cluster_of(OLDER, 3) as c:
        c.kill_all()
        first = c.members[0]
        done = server_module.run_godwit("catalogue", "recover", "--data", first.data,
                                        "--yes", "--accept-loss")
        assert done.returncode == 0, done.stderr
        assert "have a newer Godwit by now" in refusal_of(first)
        first.program = PRESENT
        assert version_of(first.start())[1] == [PRESENT_FORMAT] * 3
