"""Goal: a cluster reads and writes through every loss that its status promises to serve through, and
status says what would help a shape that cannot. P3.

Method: each test has a cluster of its own, with default options but for those that it names. What is
away has been killed, so nothing is handed over first.
"""
import contextlib
import itertools
import json
import os

import pytest

from rig.cluster.changing import at_rest
from rig.cluster.cluster import Cluster, persist
from rig.storage.absence import recorded_absence
from rig.util import blob, eventually

SIZES = (100, 20_000, 300_000, 5_000_000)  # in the catalogue, in a shared chunk, in a chunk of its own, in several


@contextlib.contextmanager
def shaped(shape, *flags):
    """@shape has a word for each server: the letter of its zone, and the number of its drives."""
    words = shape.split()
    with Cluster(len(words), flags, zones=[word[0] for word in words], start=False) as c:
        for member, word in zip(c.members, words):
            member.more = ["--drives", word[1:]]
        c.start()
        assert c.raw(0).request("PUT", "bkt").status == 200
        yield c


def survives(c):
    return c.live()[0].status()["survives"]


def promise(c):
    """Waits until status is certain, and until nothing moves that would change its answer."""
    at_rest(c)
    c.settle()
    return eventually(lambda: (said := survives(c))["service"] and said, timeout=120, what="a promise")


def write(c, prefix):
    """Only the first request may meet an election."""
    persist(lambda: c.live()[0].raw().put("bkt", "first", b"first"))
    bodies = {f"{prefix}-{size}": blob(size) for size in SIZES}
    for member, (key, body) in zip(itertools.cycle(c.live()), bodies.items()):
        reply = member.raw().put("bkt", key, body)
        assert reply.status == 200, (member, key, reply)
    return bodies


def assert_served(members, bodies):
    for member in members:
        persist(lambda: member.raw().head("bkt", "first"))
        for key, body in bodies.items():
            reply = member.raw().get("bkt", key)
            assert reply.status == 200 and reply.body == body, (member, key, reply.body[:400])


@pytest.mark.parametrize("lost", [0, 1])
def test_an_upload_to_two_of_three_drives_survives_the_loss_of_either(lost):
    with shaped("a1 b1 c1", "--repair-after", "1s") as c:
        assert promise(c)["keeps_writing"] == {"drives": 1, "servers": 1, "zones": 1}
        away = c.members[2]
        away.kill9()
        bodies = write(c, "new")
        eventually(lambda: "server-down" in json.dumps(c.members[0].status()["findings"]), timeout=120)
        bodies |= write(c, "later")  # a rebuild on the two drives would have made these weaker
        c.members[lost].kill9()
        away.start()
        assert_served(c.live(), bodies)


@pytest.mark.slow
def test_a_new_leader_goes_on_counting_a_drive_s_absence():
    with shaped("a1 b1 c1", "--repair-after", "20s") as c:
        leader = c.leader()
        away, witness = [member for member in c.members if member is not leader]
        away.kill9()
        drive, before = eventually(lambda: [each for each in recorded_absence(witness).items() if each[1] > 6000], timeout=60)[0]
        leader.kill9()
        leader.start()
        seen = []
        eventually(lambda: seen.append(recorded_absence(witness).get(drive, 0)) or seen[-1] == 20000, timeout=60)
        assert min(seen) >= before
        away.start()
        eventually(lambda: recorded_absence(witness) == {}, timeout=60)


SLOW_SHAPES = ("a2 b2 c2", "a1 a1 a1", "a1 b1 c1 d1", "a3 b2 c2", "a1 b1 c1 d1 e1", "a1 a1 b1 b1 c1 c1",
               "a1 b1 c1 d1 e1 f1", "a2 a2 a2 b2 c2", "a6 b6 c6 d6")


@pytest.mark.parametrize("shape", ["a2 b1 c1", *(pytest.param(shape, marks=pytest.mark.slow) for shape in SLOW_SHAPES)])
def test_what_status_says_may_be_away_may_be_away(shape):
    with shaped(shape) as c:
        said, bodies = promise(c), write(c, "before")
        assert said["keeps_reading"] == said["keeps_writing"] and said["keeps_writing"]["servers"] > 0
        zones = sorted({member.zone for member in c.members})
        absences = {*itertools.combinations(c.members, said["keeps_writing"]["servers"]),
                    *(tuple(member for member in c.members if member.zone in away)
                      for away in itertools.combinations(zones, said["keeps_writing"]["zones"]))} - {()}
        for number, away in enumerate(sorted(absences, key=repr)):
            for member in away:
                member.kill9()
            news = write(c, f"without{number}")
            assert_served(c.live(), bodies | news)
            c.start_all()
            eventually(lambda: survives(c) == said, timeout=120, what="the same promise as before")


def voting_zones(c):
    return sorted(row["zone"] for row in c.live()[0].status()["cluster"]["servers"] if row["catalogue"] in ("votes", "leads"))


def test_advice_on_zones_is_no_alarm_and_a_new_zone_gets_a_vote():
    with shaped("a3 a3 b3") as c:
        first = c.members[0]
        advice = " ".join(promise(c)["service"])
        assert "Add a server with drives to zone b." in advice and "zone a, which has 2 of 3 votes" in advice
        assert "zone a, which has 2 of 3 votes" in " ".join(first.cli("status").stdout.split())
        eventually(lambda: json.load(first.open("/-/health", 10))["state"] == "ok", timeout=120)

        newcomer = c.add("c")
        newcomer.more = ["--drives", "2"]
        newcomer.start(first.peer_address, first.token())
        eventually(lambda: voting_zones(c) == ["a", "b", "c"], timeout=120)
        eventually(lambda: survives(c)["keeps_writing"]["zones"] == 1, timeout=120)
        bodies = write(c, "before")
        for member in c.members[:2]:
            member.kill9()
        assert_served(c.live(), bodies | write(c, "after"))


@pytest.mark.slow
def test_the_drain_of_a_zones_last_server_warns_and_status_then_asks_for_a_server():
    with shaped("a1 a1 b1 c1") as c:
        first = c.members[0]
        eventually(lambda: survives(c)["keeps_writing"]["zones"] == 1, timeout=120)
        assert "but not the loss of a zone" in first.cli("node", "drain", "3").stderr
        assert first.cli("cluster", "rebalance", timeout=300).returncode == 0
        eventually(lambda: "Add 1 server with the role meta outside that zone" in " ".join(survives(c)["service"]), timeout=120)


def test_followers_that_are_cut_from_each_other_serve_each_others_uploads():
    with shaped("a2 b2 c2") as c:
        if not c.lab.separate:
            pytest.skip(c.lab.why)
        leader = c.leader()
        one, other = [member for member in c.members if member is not leader]
        c.lab.cut(one.host, other.host)
        assert_served(c.members, write(c, "cut"))
        assert [member.health("ready") for member in c.members] == [200] * 3
        eventually(lambda: "server-relayed" in one.cli("status").stdout, timeout=120)
        c.lab.heal()
        c.settle(120)


@pytest.mark.parametrize("drives", [2, pytest.param(0, marks=pytest.mark.slow)])
def test_a_follower_does_not_take_a_cut_link_for_a_dead_server(drives):
    def findings(member):
        return {finding["name"] for finding in member.status()["findings"] if finding["severity"] != "advice"}

    with Cluster(3 if drives else 4, start=False) as c:
        if not c.lab.separate:
            pytest.skip(c.lab.why)
        for member in c.members:
            member.more = ["--drives", "2"]
        if not drives:
            c.members[-1].more = ["--roles", "gateway"]
        c.start()
        leader = c.leader()
        *_, one, other = [member for member in c.members if member is not leader]
        server = c.members.index(other) + 1
        c.lab.cut(one.host, other.host)
        eventually(lambda: f"server {c.members.index(one) + 1} reaches" in leader.cli("status").stdout, timeout=120)
        targets = [("drive", d["id"]) for d in leader.status()["cluster"]["drives"] if d["server"] == server][:1]
        for kind, number in targets + [("node", server)]:
            eventually(lambda: "is running" in refusal(one, kind, "rm", str(number), "--force", "--accept-loss"))
        for member in (one, other, leader):
            eventually(lambda: findings(member) == {"server-relayed"}, timeout=120)
        assert "out of service" not in one.cli("status").stdout
        other.kill9()
        eventually(lambda: "server-down" in findings(one), timeout=120)
        assert one.cli("node", "rm", str(server), "--force", "--accept-loss").returncode == 0


@pytest.mark.slow
def test_a_follower_learns_across_a_cut_link_that_a_dead_server_can_be_spared():
    with shaped("a2 b2 c2 d2") as c:
        if not c.lab.separate:
            pytest.skip(c.lab.why)
        leader = c.leader()
        one, other, dead = [member for member in c.members if member is not leader]
        bodies = write(c, "before")
        c.settle(120)
        c.lab.cut(one.host, other.host)
        dead.kill9()
        # Without the other follower's list of missing shards, its drives would count as lost too.
        eventually(lambda: one.cli("node", "rm", str(c.members.index(dead) + 1), "--force").returncode == 0, timeout=90)
        assert_served(c.live(), bodies)


def refusal(member, *command):
    result = member.cli(*command)
    assert result.returncode == 1, result.stdout
    return result.stderr


def test_a_server_whose_standard_error_blocks_goes_on_and_counts_the_dropped_lines():
    def has_counted():
        with contextlib.suppress(BlockingIOError):
            read.extend(os.read(pipe, 1 << 20))
        return b"standard error was blocked" in read

    with Cluster(1, flags=["--log-level", "debug"]) as c:
        member, read = c.members[0], bytearray()
        member.stop()
        file, fifo = member.log_path, member.log_path + ".pipe"
        os.mkfifo(fifo)
        pipe = os.open(fifo, os.O_RDONLY | os.O_NONBLOCK)
        member.log_path = fifo
        member.spawn()
        member.log_path = file
        member.wait_ready()
        for _ in range(1500):  # more than the pipe and the queue hold
            assert member.raw().request("GET", "none", "k" * 1000, timeout=10).status == 404
        eventually(has_counted)
        os.close(pipe)
