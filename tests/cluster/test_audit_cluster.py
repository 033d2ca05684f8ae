"""The audit log of a cluster: entries of every server stand in one chain, which
is whole when the leader was killed, and checkpoints of any server are good.

Method: three real servers; denied requests to each; godwit audit verify.
"""
import json
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from rig.cluster import cluster as cluster_module
from rig.cluster.cluster import ACCESS, Cluster
from rig.util import eventually

pytestmark = pytest.mark.skipif(
    cluster_module.why_not() is not None,
    reason=str(cluster_module.why_not()))


def audit(member, *words):
    done = member.cli("audit", *words)
    assert done.returncode == 0, done.stderr
    return done.stdout


def entries(member):
    return [json.loads(line)
            for line in audit(member, "ls", "--json").splitlines()]


def deny(c, index, name):
    reply = c.raw(index).request("GET", "bee", name, sign=False)
    assert reply.status == 403, reply


def logs_all(member):
    """Returns true if the log has an allowed request to @member."""
    member.raw().request("HEAD", "bee")
    return any(e["operation"] == "HeadBucket" and e["server"] == member.number
               for e in entries(member))


def test_servers_write_one_chain_that_survives_the_leader():
    with Cluster(3, flags=["--drives", "4", "--segment-bytes", "16MiB"]) as c:
        reply = c.raw(0).request("PUT", "bee")
        assert reply.status == 200, reply
        for i in range(3):
            deny(c, i, f"before {i}")
        time.sleep(1)
        key = json.loads(audit(c.members[0], "level", "--json"))["key"]
        for member in c.members:  # each signs by the same key
            assert "are intact" in audit(member, "verify", "--key", key)
        leader = c.leader()
        leader.kill9()
        others = [i for i in range(3) if c.members[i] is not leader]
        c.leader()
        audit(c.members[others[0]], "level", "all")
        eventually(lambda: logs_all(c.members[others[1]]), what="the new level")
        for i in others:
            deny(c, i, f"after {i}")
            assert c.raw(i).request("GET", "bee").status == 200
        eventually(lambda: sum(e["operation"].startswith("ListObjects") or e["denied"]
                               for e in entries(c.members[others[1]])) >= 7,
                   what="five denials and two listings")
        got = entries(c.members[others[1]])
        assert {e["key"] for e in got if e["denied"]} == {
            *(f"before {i}" for i in range(3)), *(f"after {i}" for i in others)}
        assert len({e["server"] for e in got if e["denied"]}) == 3
        assert [e["number"] for e in got] == list(range(1, len(got) + 1))
        assert len([e for e in got if e["operation"].startswith("ListObjects")
                    ]) == 2
        leader.start()
        for member in c.members:
            assert "are intact" in audit(member, "verify", "--key", key)


def test_simultaneous_changes_of_the_settings_at_different_servers_all_count():
    def change(index, name, value):
        return c.raw(index).request("POST", path="/-/audit", query=[(name, value)]).status

    with Cluster(3, flags=["--drives", "4", "--segment-bytes", "16MiB"]) as c, ThreadPoolExecutor(3) as pool:
        for n in range(10):
            wanted = {"level": ("writes", "none")[n % 2], "keys": ("hashed", "plain")[n % 2],
                      "keep_ms": str((400 + n) * 86400000)}
            assert list(pool.map(change, range(3), wanted, wanted.values())) == [200] * 3
            state = json.loads(c.raw(0).request("GET", path="/-/audit", query=[("state", "")]).body)
            assert {name: str(state[name]) for name in wanted} == wanted


def test_changes_of_the_cluster_have_who_made_them():
    with Cluster(2, flags=["--drives", "2", "--segment-bytes", "16MiB"]) as c:
        drive = c.members[0].status()["cluster"]["drives"][0]["id"]
        for command in (("node", "drain", "2"), ("node", "resume", "2"),
                        ("drive", "drain", str(drive)),
                        ("drive", "resume", str(drive))):
            reply = c.members[0].cli(*command)
            assert reply.returncode == 0, reply.stderr
        asked = [(e["operation"], e["detail"], e["user"])
                 for e in entries(c.members[0])
                 if e["kind"] == "change" and e["address"]]
        assert asked == [
            ("TOKEN_CREATE", "", ACCESS),
            ("SERVER_STATE", "server=2 state=draining", ACCESS),
            ("SERVER_STATE", "server=2 state=up", ACCESS),
            ("DRIVE_STATE", f"drive={drive} state=draining", ACCESS),
            ("DRIVE_STATE", f"drive={drive} state=up", ACCESS)]


def test_a_server_writes_out_its_logs_before_it_is_removed():
    with Cluster(2, flags=["--log-interval", "1h"]) as c:
        stays, leaves = c.members
        raw = leaves.raw()
        for name in ("watched", "lines"):
            assert raw.request("PUT", name).status == 200
        assert raw.request("PUT", "watched", query={"logging": ""}, body=(
            b"<BucketLoggingStatus><LoggingEnabled><TargetBucket>lines</TargetBucket>"
            b"<TargetPrefix>log/</TargetPrefix></LoggingEnabled></BucketLoggingStatus>")).status == 200
        assert stays.cli("node", "drain", "2").returncode == 0
        assert stays.cli("cluster", "rebalance").returncode == 0
        assert leaves.cli("job", "pause", "access-log").returncode == 0
        assert "access-log is paused on server 2" in stays.cli("node", "rm", "2").stderr
        assert leaves.cli("job", "resume", "access-log").returncode == 0

        assert raw.request("GET", "watched", "last-words", sign=False).status == 403
        raw.request("HEAD", "lines")  # a request is logged after its answer
        done = stays.cli("node", "rm", "2")
        assert done.returncode == 0, done.stderr
        leaves.stop()
        raw = stays.raw()
        assert any(b"last-words" in raw.get("lines", key).body for key in raw.list_keys("lines"))
        assert "last-words" in audit(stays, "ls")
