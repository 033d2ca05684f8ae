"""Goal: a cluster of the last release is upgraded server by server under load, and
back as long as that is promised (docs/operate/UPGRADE.md); and while servers of both
programs are in it, everything that servers do with each other works between
them. Method: the release, built from its commit; a history of clients at all
gateways, judged by linear.py; clients behind a load balancer."""
import json
import shutil
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest

from rig.cluster import cluster as cluster_module
from rig.cluster.cluster import Cluster, Member
from rig.cluster.history import first_write_after, gap, judge
from rig.cluster.mirrored_cluster import await_shares, restore, three_mirrored
from rig.edge.edge_device import AGE
from rig.edge.edge_updates import Owner
from rig.releases.release import LAST
from rig.server import GODWIT
from rig.storage.mistakes import assert_has, fill
from rig.cluster.upgrading import PAUSE, PRESENT_FORMAT, Balancer, replace, version_of
from rig.util import blob, eventually

pytestmark = pytest.mark.skipif(cluster_module.why_not() is not None,
                                reason=str(cluster_module.why_not()))


@pytest.fixture
def released() -> str:
    if why := LAST.why_not():
        pytest.skip(why)
    return LAST.program()


@pytest.fixture
def three(released: str) -> Iterator[Cluster]:
    """Three servers of the release."""
    with Cluster(3, start=False, flags=["--stop-delay", "1s"]) as c:
        for member in c.members:
            member.program = released
        c.start()
        yield c


def await_upgraded(c: Cluster, witness: Member, *which: bool) -> None:
    """Waits until @witness knows which servers no longer run the release. If the release has
    the present format, only the servers' own versions tell."""
    formats = [PRESENT_FORMAT if upgraded else LAST.format for upgraded in which]
    eventually(lambda: version_of(witness)[1] == formats)
    if LAST.format == PRESENT_FORMAT:
        assert tuple(version_of(m)[0] != LAST.name for m in c.members) == which


def test_patterns_wait_for_the_last_server_and_outlast_a_restore(three: Cluster, tmp_path: Path) -> None:
    def ask_for_patterns() -> list[Any]:
        rules = {"version": 1, "bucket": "bkt", "rules": [{"name": "a", "pattern": "*/log/"}]}
        return [first.raw().request("POST", path="/-/policy", body=json.dumps(rules).encode()),
                first.raw().request("POST", path="/-/erasures", query={"bucket": "bkt", "pattern": "*/cam/"})]

    def upgrade(member: Member) -> None:
        member.stop()
        member.program = GODWIT
        member.start()

    first, second, third = three.members
    first.raw().request("PUT", "bkt")
    for key in "d/cam/a", "d/temp/a":
        assert first.raw().put("bkt", key, b"x").status == 200
    for member in first, second:
        upgrade(member)
    await_upgraded(three, first, True, True, False)
    assert all(b"upgrade all servers" in reply.body for reply in ask_for_patterns())
    first.cli("catalogue", "backup", "--output", str(tmp_path / "backup"))
    upgrade(third)
    eventually(lambda: [reply.status for reply in ask_for_patterns()] == [200, 200])
    eventually(lambda: first.raw().get("bkt", "d/cam/a").status == 404)
    for member in three.members:
        member.stop()
    first.cli("catalogue", "restore", "--data", first.data, "--from", str(tmp_path / "backup"), "--force")
    for member in second, third:
        member.cli("catalogue", "rejoin", "--data", member.data, "--yes")
    three.start_all()
    assert [first.raw().get("bkt", key).status for key in ("d/cam/a", "d/temp/a")] == [404, 200]


def test_what_a_fleet_needs_all_servers_for_is_refused_by_each(three: Cluster, tmp_path: Path) -> None:
    new, old, _ = three.members
    run_with(new, GODWIT)
    (tmp_path / "sources").write_text("tail = app=/var/log/app.log\n")
    (tmp_path / "policy").write_text('{"rate": "1M"}')
    send = f"edge send --group cams --key {Owner(tmp_path).path} --store s3://bkt/parcels/"
    for line in "mb bkt", f"edge group cams --bucket bkt --recipient {AGE}", f"{send} --recipient {AGE} --share 10":
        assert new.cli(*line.split()).returncode == 0, line
    for option, line in [("--sources", f"{send} --sources {tmp_path}/sources --share 10"),
                         ("--tolerate", "edge send --group cams --share 20 --tolerate 5"),
                         ("--tolerate", "edge update --group cams --share 0 --tolerate 5"),
                         ("--share", f"edge policy --group cams --set {tmp_path}/policy --share 10")]:
        for member in new, old:
            assert f"{option}: upgrade all servers" in member.cli(*line.split()).stderr, line
    reply = new.raw().request("POST", path="/-/devices/groups/parcels", query={"name": "cams", "share": "20", "tolerate": "5"})
    assert b"tolerate: upgrade all servers" in reply.body


def test_a_cluster_is_upgraded_and_nobody_notices(
        three: Cluster, released: str,
        note: Callable[[str], None]) -> None:
    """Two go forth and back again, then all go forth."""
    first, second, third = three.members
    first.raw().request("PUT", "balanced")
    load = three.load(pause=PAUSE).start()
    began = time.monotonic()
    with Balancer(three.members) as balancer:
        for member in (first, second):
            replace(load, member, GODWIT)
        await_upgraded(three, first, True, True, False)
        eventually(lambda: all(d["room_bytes"] > 0 for d in first.status()["cluster"]["drives"]))
        for member in (second, first):
            replace(load, member, released)
        await_upgraded(three, third, False, False, False)
        for member in three.members:
            replace(load, member, GODWIT)
        await_upgraded(three, first, True, True, True)
        load.wait_acked(200)
    ended = time.monotonic()
    leader = three.leader()
    killed = time.monotonic()
    leader.kill9()
    load.wait_acked(200)
    three.start_all()
    history = load.stop()
    note(judge(history, least=1500))
    note(f"{balancer.saw_no_error()} requests while servers were replaced")
    note(f"longest wait for a write in that: {gap(history, began, ended):.2f} "
         "s; after kill -9 of the leader: "
         f"{first_write_after(history, killed):.2f} s")

    if LAST.format == PRESENT_FORMAT:  # Nothing shuts the release out.
        three.settle()
        return
    third.stop()
    third.program = released
    third.may_end = True
    third.spawn()
    assert third.ended() != 0
    # With a new database format, the release does not even open the catalogue.
    assert ("have a newer Godwit by now" in third.log()
            or "is not known (this program writes" in third.log())
    third.program = GODWIT
    third.start()
    three.settle()


def leads(c: Cluster, program: str) -> Member:
    """Restart leaders until one of @program leads. A rival is stopped first, or two
    of them could pass the lead back and forth."""
    for _ in range(20):
        leader = c.leader()
        if leader.program == program:
            return leader
        rivals = [m for m in c.live() if m is not leader and m.program != program]
        for member in [*rivals[:1], leader]:
            member.stop()
        c.start_all()
    raise AssertionError(f"no leader runs {program}:\n{c.logs()}")


def run_with(member: Member, program: str) -> None:
    if member.program != program:
        member.stop()
        member.program = program
        member.start()


@pytest.mark.slow
@pytest.mark.parametrize("leading", ["release", "present"])
def test_one_leads_servers_of_the_other(
        three: Cluster, released: str, note: Callable[[str], None],
        leading: str) -> None:
    """All of them are killed once, and a fourth server joins."""
    one, other = released, GODWIT
    if leading == "present":
        one, other = other, one
    leader = three.leader()
    run_with(leader, one)
    for member in three.members:
        if member is not leader:
            run_with(member, other)
    load = three.load(pause=PAUSE).start()
    for _ in range(2):
        leader = leads(three, one)
        follower = next(m for m in three.members if m is not leader)
        load.wait_acked(200)
        follower.kill9()
        load.wait_acked(200)
        follower.start()
        three.settle()
    late = three.add("z4")
    late.program = other
    late.start(leads(three, one).peer_address, leader.token())
    eventually(lambda: late.status()["cluster"]["servers"][3]["catalogue"]
               in ("votes", "stands by"))
    leads(three, one).kill9()
    load.wait_acked(200)
    three.start_all()
    load.wait_acked(200)
    note(judge(load.stop(), least=1000))


def test_a_new_server_takes_a_copy_of_the_other(released: str) -> None:
    """First the release leads, and then the present program."""
    with Cluster(1, start=False, flags=["--orphan-age", "0s"]) as c:
        [first] = c.members
        first.program = released
        c.start()
        assert first.raw().request("PUT", "bkt").status == 200
        bodies = fill(first, "kept", 2)
        assert first.raw().put("bkt", "erased", b"x").status == 200
        assert first.cli("erase", "s3://bkt/erased", "--wait").returncode == 0  # and the log with it

        def join(zone: str, program: str) -> None:
            new = c.add(zone)
            new.program = program
            new.start(first.peer_address, first.token())
            assert "copy taken" in new.log(1000)
            assert_has(new, bodies)

        join("z2", GODWIT)
        join("z3", released)  # so that the cluster keeps the format of the release
        run_with(first, GODWIT)
        leads(c, GODWIT)
        join("z4", released)


def test_what_the_release_could_do_works_in_a_mixed_cluster(
        three: Cluster, released: str) -> None:
    """An upgraded leader takes the commands, and is then downgraded. All copies of the
    catalogue must have the same settings and the same audit log."""
    def run(member: Member, *words: str) -> str:
        done = member.cli(*words)
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout

    def seen_by(member: Member) -> list[str]:
        return [run(member, *line.split()) for line in (
            "limit ls", "class ls", "user ls", "key list lab", "audit ls --json")]

    for member in three.members[:2]:
        run_with(member, GODWIT)
    leader = leads(three, GODWIT)
    for line in ("mb kept", "limit set s3://kept --objects 1", "class add COLD --ec 3+2",
                 "account add lab", "key add lab --policy readonly --expires 30d"):
        run(leader, *line.split())
    body = blob(200_000)
    assert leader.raw().put("kept", "k", body, {"x-amz-storage-class": "COLD"}).status == 200
    eventually(lambda: len({tuple(seen_by(m)) for m in three.members}) == 1,
               what="the same answers from all servers")

    run_with(leader, released)
    three.settle()
    for member in three.members:
        reply = member.raw().get("kept", "k")
        assert (reply.body, reply.headers["x-amz-storage-class"]) == (body, "COLD")
        assert member.raw().put("kept", "second", b"").status == 403
        run(member, "audit", "verify")


def test_a_cluster_is_recovered_from_the_drives_of_the_release(released: str) -> None:
    """All data folders are lost. The release's archive has no mirror of a cluster, because
    that would double its size."""
    with three_mirrored(released, ("--partitions", "2")) as c:
        first, *others = c.members
        await_shares(c.members)
        bodies = fill(first, "tiny", 4, 600) | fill(
            first, "encrypted", 2, headers={"x-amz-server-side-encryption": "AES256"})
        c.settle()
        c.kill_all()
        for member in c.members:
            shutil.rmtree(member.data)
            member.program = GODWIT
        done = restore(first, [drive for m in others for drive in m.drives], "--yes")
        assert done.returncode == 0, done.stdout + done.stderr
        first.start()
        for member in others:
            member.start(first.peer_address, first.token())
        eventually(lambda: first.cli("catalogue", "resume", "--yes").returncode == 0, timeout=90)
        c.settle(timeout=120)
        assert_has(others[0], bodies)
