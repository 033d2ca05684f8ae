"""Goal: in a cluster a class keeps to its zones, a move outlasts the death of the
leader, and a residency rule brings back what is at a remote. A class on labelled drives
stays on them when one is drained, lost or replaced.

Method: three servers on loopback, where they may use the remote without TLS.
"""
import json
import os

import pytest

from rig.cluster import cluster as cluster_module
from rig.cluster.cluster import Cluster, persist
from rig.storage.drive_loss import destroy
from rig.util import blob, eventually
from rig.remotes.vault import Vault

pytestmark = pytest.mark.skipif(
    cluster_module.why_not() is not None,
    reason=str(cluster_module.why_not()))

DATA = blob(300_000)
FLAGS = ["--drives", "2", "--ec", "1+1", "--segment-bytes", "16MiB",
         "--lifecycle-interval", "200ms", "--gc-interval", "200ms", "--gc-delay", "0s",
         "--orphan-age", "3s"]


def wait(check):
    return eventually(check, timeout=120, every=0.3)


@pytest.fixture
def vault():
    made = Vault()
    yield made
    made.close()


def where(member, key):
    """The zones of its shards, and how many runs are at a remote."""
    told = json.loads(persist(lambda: member.raw().request(
        "GET", path="/-/explain", query=[("bucket", "photos"), ("key", key)])).body)
    return ({shard["zone"] for chunk in told["chunks"] for shard in chunk["shards"]},
            len(told["away"]))


def put(member, key, name):
    persist(lambda: member.raw().put("photos", key, DATA,
                                     {"x-amz-storage-class": name}))


def test_classes_in_a_cluster(tmp_path, monkeypatch, vault):
    monkeypatch.setenv("GODWIT_LOOPBACK", "1")
    (tmp_path / "secret").write_text("any-secret")
    (tmp_path / "policy").write_text(json.dumps({
        "version": 1, "bucket": "photos", "rules": [{"name": "all"}],
        "residency": {"data": ["fast", "slow-1"]}}))
    with Cluster(3, zones=["fast", "slow-1", "slow-2"], flags=FLAGS) as c:
        def godwit(*arguments):
            """Each of these may be repeated while there is no leader."""
            wait(lambda: c.live()[0].cli(*arguments).returncode == 0)

        persist(lambda: c.raw(0).request("PUT", "photos"), wanted=(200, 409))
        godwit("remote", "add", "far", "--url", vault.url, "--access-key", "any-key",
               "--secret-file", str(tmp_path / "secret"), "--accept", "ids,times")
        godwit("class", "add", "VAULT", "--remote", "far", "--bucket", "vault",
               "--keep", "0")
        godwit("class", "add", "SLOW", "--drives", "slow-2,slow-1")
        put(c.members[0], "slow", "SLOW")
        wait(lambda: persist(lambda: c.raw(0).get("photos", "slow")).body == DATA and
             where(c.members[0], "slow") == ({"slow-1", "slow-2"}, 0))

        vault.reads.clear()
        put(c.members[0], "far", "VAULT")
        wait(lambda: vault.waiting)
        leader = c.leader()
        leader.kill9()
        vault.reads.set()
        wait(lambda: where(c.live()[0], "far") == (set(), 1))
        leader.start()
        for member in c.live():
            assert persist(lambda: member.raw().get("photos", "far")).body == DATA
        wait(lambda: len(vault.objects) == 1)

        # What one server's read finds, all servers report.
        (piece, stored), = vault.objects.items()
        vault.objects[piece] = bytes(len(stored))
        wait(lambda: leader.raw().get("photos", "far").status == 503 and
             leader.cli("explain", "--lost", "s3://photos").stdout.startswith("far "))
        for member in c.live():
            wait(lambda: b'godwit_alarm{kind="class-data-missing"} 1' in
                 member.raw().request("GET", path="/-/metrics").body)
        vault.objects[piece] = stored

        godwit("policy", "apply", str(tmp_path / "policy"))
        for key in "slow", "far":
            wait(lambda: where(leader, key) == ({"fast", "slow-1"}, 0))
            assert persist(lambda: leader.raw().get("photos", key)).body == DATA
        wait(lambda: not vault.objects)


def test_labelled_drives_in_a_cluster(monkeypatch):
    monkeypatch.setenv("GODWIT_LOOPBACK", "1")
    with Cluster(3, flags=[*FLAGS, "--drives", "3"]) as c:
        first, second, _ = c.members
        keys = [f"{kind}{i}" for kind in ("warm", "cold") for i in range(6)]

        def godwit(*arguments):
            wait(lambda: first.cli(*map(str, arguments)).returncode == 0)

        def shards():
            """Returns the drives' own counts, by label, once no slot must move."""
            told = first.status()["cluster"]
            return told["layout"]["moves_left"] == 0 and {
                label: sum(d["shards"] for d in told["drives"] if d["label"] == label)
                for label in ("", "hdd")}

        def drive(number):
            return next(d for d in first.status()["cluster"]["drives"]
                        if d["id"] == number)

        persist(lambda: first.raw().request("PUT", "photos"), wanted=(200, 409))
        for key in keys[:6]:
            put(first, key, "STANDARD")
        hdds = [member.status()["drives"][2]["id"] for member in c.members]
        godwit("drive", "label", "hdd", *hdds)
        godwit("class", "add", "COLD", "--drives", "hdd")
        wait(lambda: shards() == {"": 12, "hdd": 0})
        for key in keys[6:]:
            put(second, key, "COLD")
        wait(lambda: shards() == {"": 12, "hdd": 12})
        wait(lambda: second.cli("drive", "list").stdout.count(" hdd\n") == 3)

        # One of the class's drives is replaced, and another one is drained.
        folder = os.path.join(second.data, "drives", "2")
        destroy(folder)
        godwit("drive", "remove", hdds[1], "--force")
        os.makedirs(folder, exist_ok=True)
        wait(lambda: len(first.status()["labels"][0]["drives"]) == 3 and
             hdds[1] not in first.status()["labels"][0]["drives"])
        godwit("drive", "drain", hdds[0])
        wait(lambda: drive(hdds[0])["shards"] == 0 and shards() == {"": 12, "hdd": 12})
        for key in keys:
            assert persist(lambda: second.raw().get("photos", key)).body == DATA

        godwit("drive", "label", "own", *(d["id"] for d in first.status()["drives"][:2]))
        added = first.cli("class", "add", "OWN", "--drives", "own")
        # Only the first attempt warns, and an election may make it fail.
        assert added.returncode != 0 or "survive the loss of a server" in added.stderr
