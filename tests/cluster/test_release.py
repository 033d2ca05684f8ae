"""Goal: a cluster of each release is upgraded server by server under load, and
back as long as that is promised (docs/operate/UPGRADE.md); and while servers of both
programs are in it, everything that servers do with each other works between
them. Method: the release, built from its commit; a history of clients at all
gateways, judged by linear.py; clients behind a load balancer."""
from __future__ import annotations

import base64
import json
import shutil
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import pytest

from rig.cluster import cluster as cluster_module
from rig.cluster.cluster import Cluster, Member, persist
from rig.cluster.history import first_write_after, gap, judge
from rig.cluster.mirrored_cluster import await_shares, restore, three_mirrored
from rig.releases.release import RELEASES, V0_1, V0_2, V0_3, V0_4, V0_5, V0_6, V0_7, Release
from rig.s3.s3http import S3
from rig.server import GODWIT
from rig.storage.mistakes import assert_has, fill
from rig.storage.traces import catalogue_files_with, stored_secrets
from rig.cluster.upgrading import PAUSE, PRESENT_FORMAT, Balancer, replace, version_of
from rig.util import blob, eventually

pytestmark = pytest.mark.skipif(cluster_module.why_not() is not None,
                                reason=str(cluster_module.why_not()))


LAST = RELEASES[-1]
# Only a release of a lower format is shut out after an upgrade.
LAST_OF_LOWER_FORMAT = [old for old in RELEASES if old.format < PRESENT_FORMAT][-1]


def cases(releases, *in_ci: Release) -> list:
    """CI opens the stores of the other releases in tests/e2e/releases."""
    return [pytest.param(old, id=old.name, marks=[] if old in in_ci else [pytest.mark.slow])
            for old in releases]


def only(*releases: Release) -> pytest.MarkDecorator:
    return pytest.mark.parametrize("old", cases(releases, LAST))


@pytest.fixture(params=cases(RELEASES, LAST, LAST_OF_LOWER_FORMAT))
def old(request: pytest.FixtureRequest) -> Release:
    return request.param


@pytest.fixture
def released(old: Release) -> str:
    if why := old.why_not():
        pytest.skip(why)
    return old.program()


@pytest.fixture
def three(released: str) -> Iterator[Cluster]:
    """Three servers of the release."""
    with Cluster(3, start=False, flags=["--stop-delay", "1s"]) as c:
        for member in c.members:
            member.program = released
        c.start()
        yield c


def await_upgraded(c: Cluster, old: Release, witness: Member, *which: bool) -> None:
    """Waits until @witness knows which servers no longer run the release. If the release has
    the present format, only the servers' own versions tell."""
    formats = [PRESENT_FORMAT if upgraded else old.format for upgraded in which]
    eventually(lambda: version_of(witness)[1] == formats)
    if old.format == PRESENT_FORMAT:
        assert tuple(version_of(m)[0] != old.name for m in c.members) == which


def test_a_cluster_is_upgraded_and_nobody_notices(
        three: Cluster, old: Release, released: str,
        note: Callable[[str], None]) -> None:
    """Two go forth and back again, then all go forth."""
    first, second, third = three.members
    first.raw().request("PUT", "balanced")
    load = three.load(pause=PAUSE).start()
    began = time.monotonic()
    with Balancer(three.members, repeats=old is V0_1) as balancer:
        for member in (first, second):
            replace(load, member, GODWIT)
        await_upgraded(three, old, first, True, True, False)
        eventually(lambda: all(d["room_bytes"] > 0 for d in first.status()["cluster"]["drives"]))
        if old is V0_1:  # It could not read a layout with labels.
            eventually(lambda: "until all servers are upgraded" in
                       first.cli("drive", "label", "hdd", "0").stderr)
        for member in (second, first):
            replace(load, member, released)
        await_upgraded(three, old, third, False, False, False)
        for member in three.members:
            replace(load, member, GODWIT)
        await_upgraded(three, old, first, True, True, True)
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

    if old.format == PRESENT_FORMAT:  # Nothing shuts the release out.
        three.settle()
        return
    third.stop()
    third.program = released
    third.may_end = True
    third.spawn()
    assert third.ended() != 0
    # Once usage is counted, the release does not even open the catalogue.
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


@only(V0_1)  # Its Raft is another implementation, so it tests the protocol harder.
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


def erasures(member: Member) -> list[dict[str, Any]]:
    done = member.cli("erase", "ls", "--json")
    assert done.returncode == 0, done.stderr
    return json.loads(done.stdout)["erasures"]


def forget_the_log(there: list[Member]) -> None:
    """What is erased leaves the log, and so does all before it. Up to 0.3.0, that does not wait
    for a server that is away."""
    raw = there[0].raw()
    raw.request("PUT", "erased")
    assert raw.put("erased", "k", b"x" * 100).status == 200
    count = len(erasures(there[0]))
    done = there[0].cli("erase", "s3://erased/k")
    assert done.returncode == 0, done.stdout + done.stderr

    def is_clean() -> bool:
        now = erasures(there[0])
        return len(now) > count and all(
            e["state"] == "done" and len(e["unclean"]) <= 1 for e in now)
    eventually(is_clean)


@only(V0_1, V0_2, V0_3)
@pytest.mark.parametrize("leading", ["release", "present"])
def test_who_was_away_takes_a_copy_of_the_other(
        three: Cluster, released: str, note: Callable[[str], None],
        leading: str) -> None:
    """The log that it misses is gone."""
    one, other = released, GODWIT
    if leading == "present":
        one, other = other, one
    away = next(m for m in three.members if m is not three.leader())
    there = [m for m in three.members if m is not away]
    away.stop()
    load = three.load(members=there, pause=PAUSE).start()
    load.wait_acked(200)
    forget_the_log(there)
    for member in there:
        run_with(member, one)
    load.wait_acked(200)
    away.program = other
    away.start()
    eventually(lambda: "copy taken" in away.log(1000), what="a copy of the catalogue")
    load.wait_acked(200)
    there[0].kill9()  # so that it counts
    load.wait_acked(200)
    there[0].start()
    note(judge(load.stop(), least=500))


@only(V0_5, V0_6, LAST)  # These keep the log for a server that is away.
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


@only(V0_2)
def test_a_receipt_claims_no_wipe_before_the_last_server_is_upgraded(three: Cluster) -> None:
    first = three.members[0]

    def erase() -> list[str]:
        done = first.cli("erase", "s3://erased", "--recursive", "--wait", timeout=180)
        assert done.returncode == 0, done.stdout + done.stderr
        return [e["drives"] for e in erasures(first)]

    run_with(first, GODWIT)
    assert first.raw().request("PUT", "erased").status == 200
    assert erase() == ["not wiped"]
    payload = first.cli("receipt", "get", "1").stdout.split(".")[1]
    assert json.loads(base64.urlsafe_b64decode(payload + "=="))["drives"] == "not wiped"
    for member in three.members[1:]:
        run_with(member, GODWIT)
    eventually(lambda: set(erase()) == {"wiped"}, timeout=180)


@only(V0_2)
def test_secrets_are_encrypted_once_every_server_can_decrypt_them(three: Cluster) -> None:
    first, _, last = three.members
    secrets = {f"KEY{n}": f"plain-secret-{n}" for n in range(3)}

    def add(member: Member, key: str) -> None:
        eventually(lambda: member.cli("user", "add", key.lower(), "--access-key", key,
                                      "--secret-key", secrets[key]).returncode == 0)

    def state() -> Any:
        return json.loads(first.cli("kms", "root", "--json").stdout or "{}").get("secrets", {})

    def works(member: Member, key: str) -> None:
        cluster_module.persist(lambda: S3(*member.address, key, secrets[key]).request("GET"))

    add(last, "KEY0")
    for member in three.members[:2]:
        run_with(member, GODWIT)
    add(first, "KEY1")
    works(last, "KEY1")
    assert stored_secrets(last.data)["KEY1"] == secrets["KEY1"]

    # This server can check signatures only as long as the secrets are in plaintext.
    last.more = ["--master-key", "none"]
    run_with(last, GODWIT)
    eventually(lambda: any(a["name"] == "secrets-unencrypted" for a in first.status()["alarms"]))
    works(last, "KEY0")
    assert eventually(state)["encrypting"] is False

    last.stop()
    last.more = []
    last.start()
    eventually(lambda: state().get("clean"), timeout=120)
    add(last, "KEY2")
    for member in three.members:
        for key in secrets:
            works(member, key)
        assert catalogue_files_with(member.data, secrets.values()) == set()


@only(V0_1)
def test_websites_and_limits_wait_for_the_last_server(three: Cluster) -> None:
    """The release could not read their commands in the log."""
    three.members[0].raw().request("PUT", "site")
    assert three.members[0].raw().put("site", "i", b"hello").status == 200

    def usage() -> tuple[bool, int]:
        line = json.loads(three.members[0].cli("usage", "--json").stdout)
        return line["buckets"][0]["counted"], line["buckets"][0]["bytes"]

    def put(member: Member) -> int:
        return member.raw().request("PUT", "site", query=[("website", "")], body=(
            b"<WebsiteConfiguration><IndexDocument><Suffix>i</Suffix>"
            b"</IndexDocument></WebsiteConfiguration>")).status
    for member in three.members[:2]:
        run_with(member, GODWIT)
        assert put(member) == 501
        assert "are upgraded" in member.cli("limit", "set", "s3://site",
                                            "--bytes", "9").stderr
        assert usage() == (False, 0)
    run_with(three.members[2], GODWIT)
    eventually(lambda: put(three.members[0]) == 200)
    eventually(lambda: usage() == (True, 5))


@only(V0_2, V0_4, V0_5, V0_6, LAST)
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


@only(V0_3, V0_4, V0_5, V0_6, LAST)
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


@pytest.mark.slow
@pytest.mark.parametrize("old", [V0_7], ids=[V0_7.name])
def test_walks_keep_no_place_until_all_servers_are_upgraded(old: Release, released: str) -> None:
    """The walks take several steps. The release could neither apply a place, nor open a catalogue that has one."""
    def run_as(member: Member, program: str) -> None:
        member.stop()
        member.program = program
        member.start()

    def ask(*words: str) -> str:
        result = first.cli(*words, timeout=120)
        assert result.returncode == 0, result
        return result.stdout

    def walk(name: str, code: str) -> None:
        key = f"z-{name}"
        assert persist(lambda: first.raw().put("walked", key, b"x")).status == 200
        rules = (f"<LifecycleConfiguration><Rule><Status>Enabled</Status><Filter><Prefix>{key}</Prefix></Filter>"
                 "<Expiration><Date>2020-01-01T00:00:00Z</Date></Expiration></Rule></LifecycleConfiguration>")
        persist(lambda: first.raw().request("PUT", "walked", query=[("lifecycle", "")], body=rules.encode()))
        ask("bucket", "set", "walked", "--ec", code)
        ask("job", "run", "lifecycle", "--wait")
        eventually(lambda: not json.loads(ask("bucket", "show", "walked", "--json"))["recoding"]["wanted"], timeout=120)
        assert f"code {code}" in ask("explain", "s3://walked/large")
        for member in three.members:
            assert member.raw().get("walked", key).status == 404
            assert_has(member, kept, "walked")

    with Cluster(3, start=False, flags=["--segment-bytes", "16MiB"]) as three:
        for member in three.members:
            member.program = released
        three.start()
        first, second, third = three.members
        kept = {"k0000": b"x", "k2399": b"x", "large": blob(300_000)}
        assert first.raw().request("PUT", "walked").status == 200
        with ThreadPoolExecutor(16) as pool:
            assert set(pool.map(lambda n: first.raw().put("walked", f"k{n:04}", b"x").status, range(2400))) == {200}
        assert first.raw().put("walked", "large", kept["large"]).status == 200
        for member in first, second:
            run_as(member, GODWIT)
        while three.leader() is third:
            third.stop()
            three.leader()
            third.start()
        walk("mixed", "1+1")
        for member in first, second:
            run_as(member, released)
        walk("released", "1+2")
        for member in three.members:
            run_as(member, GODWIT)
        await_upgraded(three, old, first, True, True, True)
        walk("upgraded", "1+1")
