"""Goal: `godwit link check` comes to its end across a change of leader. One wrong clock stops no link."""
import json
import os
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing

from rig.cluster.cluster import ACCESS, SECRET, Cluster, persist
from rig.cut_line import CutLine
from rig.server import Server
from rig.util import eventually
from rig.wall_clock import WallClock

BUCKET = {"Bucket": "photos"}


def add_remote(store, url, keys, folder):
    with open(os.path.join(folder, "secret"), "w") as file:
        file.write(keys[1])
    done = store.cli("remote", "add", "dr", "--url", url, "--access-key", keys[0],
                     "--secret-file", file.name)
    assert done.returncode == 0, done.stderr


def put(s3, key):
    return {**BUCKET, "Key": key,
            "VersionId": s3.put_object(**BUCKET, Key=key, Body=b"x")["VersionId"]}


def keys_of(s3):
    return [row["Key"] for row in s3.list_object_versions(**BUCKET).get("Versions", [])]


def link_of(store):
    """Returns None while the cluster has no leader."""
    done = store.cli("link", "ls", "--json")
    return json.loads(done.stdout)["links"][0] if done.returncode == 0 else None


def drain(store):
    eventually(lambda: (link := link_of(store)) and link["owed"] == 0 and
               link["existing"] == "done" and link["check"]["state"] == "idle", timeout=120)


def test_a_link_goes_on_although_its_leader_has_a_wrong_clock(tmp_path, monkeypatch):
    """The remote refuses that server's signatures, so it must give up every partition."""
    monkeypatch.setenv("GODWIT_LOOPBACK", "1")
    clocks, keys = [WallClock(str(tmp_path)) for _ in range(3)], list("abcdefghijkl")
    with closing(Server()) as there, Cluster(3, flags=["--partitions", "4"], clocks=clocks) as three:
        leader, far = three.leader(), there.client()
        other = next(member for member in three.members if member is not leader)
        for s3 in there.client(ACCESS, SECRET, endpoint=other.endpoint), far:
            s3.create_bucket(**BUCKET, ObjectLockEnabledForBucket=True)
        add_remote(other, there.endpoint, there.credentials, tmp_path)
        assert other.cli("link", "add", "photos", "dr").returncode == 0
        clocks[three.members.index(leader)].set(-1200)
        for key in keys:
            persist(lambda: other.raw().put("photos", key, b"x"))
        eventually(lambda: set(keys_of(far)) == set(keys), timeout=120, every=0.5)


def test_a_check_outlasts_its_leader(tmp_path, monkeypatch):
    """The leader dies while the line holds back the first version that the check has queued.
    A link allows plain HTTP only on loopback."""
    monkeypatch.setenv("GODWIT_LOOPBACK", "1")
    with closing(Server()) as there, Cluster(3) as three:
        line, leader = CutLine(there.port), three.leader()
        other = next(member for member in three.members if member is not leader)
        near, far = there.client(ACCESS, SECRET, endpoint=other.endpoint), there.client()
        for s3 in near, far:
            s3.create_bucket(**BUCKET, ObjectLockEnabledForBucket=True)
        add_remote(other, f"http://127.0.0.1:{line.port}", there.credentials, tmp_path)
        assert other.cli("link", "add", "photos", "dr").returncode == 0
        versions = [put(near, key) for key in "abc"]
        drain(other)
        for version in versions[:2]:
            far.delete_object(**version)
        line.open.clear()
        with ThreadPoolExecutor() as pool:
            running = pool.submit(other.cli, "link", "check", "photos", "--json", timeout=300)
            eventually(lambda: line.waiting > 0, timeout=120)
            leader.kill9()
            three.leader()
            line.open.set()
            done = running.result()
        line.close()
        assert done.returncode == 0, done.stderr
        assert (json.loads(done.stdout)["different"], keys_of(far)) == (0, ["a", "b", "c"])
