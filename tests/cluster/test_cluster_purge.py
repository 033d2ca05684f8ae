"""Goal: in a cluster, the receipt of an erasure waits for every server, and then
no server has the object's bytes. A backup from before the erasure still has the
objects that shared its chunk. P8.

Method: three real servers. The leader is stopped while the receipt waits for
another server. Marks are looked for in every file."""
import base64
import json
import os

import pytest

from rig.cluster import cluster as cluster_module
from rig.cluster.cluster import Cluster
from rig.server import run_godwit
from rig.together import GROUP, put_together
from rig.storage.traces import files_with
from rig.util import blob, eventually

pytestmark = pytest.mark.skipif(cluster_module.why_not() is not None,
                                reason=str(cluster_module.why_not()))

# A put that meets an election can leave orphans, and the receipt waits until they are gone.
FLAGS = ["--drives", "2", "--ec", "2+1", "--segment-bytes", "16MiB", "--gc-delay", "7d",
         "--orphan-age", "0s"]


def ok(result):
    assert result.returncode == 0, result
    return result.stdout


def show(member):
    result = member.cli("erase", "show", "1", "--json")
    return json.loads(result.stdout)["erasures"][0] if result.returncode == 0 else {}


def neighbours(member):
    """Returns the objects of one shared chunk."""
    bodies = {f"k{i}": blob(9000, i) for i in range(GROUP)}
    put_together(member.raw(), "bkt", bodies, member.freeze, member.go_on)
    chunks = {}
    for key, body in bodies.items():
        reply = member.raw().request("GET", path="/-/explain", query={"bucket": "bkt", "key": key})
        chunks.setdefault(json.loads(reply.body)["chunks"][0]["id"], {})[key] = body
    fullest = max(chunks.values(), key=len)
    return fullest if len(fullest) > 2 else None


def test_no_server_keeps_the_bytes_and_a_backup_keeps_the_neighbours():
    with Cluster(3, flags=FLAGS) as c:
        assert c.raw(0).request("PUT", "bkt").status == 200
        leader = c.leader()
        away, other = (m for m in c.members if m is not leader)
        bodies = eventually(lambda: neighbours(other), timeout=120, what="a shared chunk")
        erased, secret = bodies.popitem()
        earlier = blob(300000, 99)
        assert other.raw().put("bkt", "deleted", earlier).status == 200
        assert other.raw().delete("bkt", "deleted").status == 204
        marks = {base64.b64encode(part) for part in (secret[:40], earlier[:40], earlier[-40:])}
        backup = os.path.join(c.folder, "backup")
        ok(other.cli("catalogue", "backup", "--output", backup))

        away.stop()
        ok(other.cli("erase", f"s3://bkt/{erased}"))
        eventually(lambda: show(other).get("waiting", "").count("has not yet answered") == 1,
                   timeout=120, what="the receipt waits for one server")
        assert other.cli("receipt", "get", "1").returncode == 1
        assert any(files_with(member.data, marks) for member in c.members)
        leader.stop()
        away.start()
        leader.start()
        eventually(lambda: show(other).get("clean"), timeout=120, what="the receipt")
        for member in c.members:
            assert files_with(member.data, marks) == set(), member

        for member in c.members:
            member.stop()
        ok(run_godwit("catalogue", "restore", "--data", leader.data, "--from", backup, "--force"))
        for member in (away, other):
            ok(run_godwit("catalogue", "rejoin", "--data", member.data, "--yes"))
        c.start_all()
        for key, body in bodies.items():
            eventually(lambda: other.raw().get("bkt", key).body == body, timeout=120,
                       what=f"{key} is found")
