#!/usr/bin/env python3
"""Move a bucket into three servers while their leaders are killed. usage: move_cluster.py

Clients write and delete in the old store meanwhile, and later in the new one. At the end
the cluster must have exactly the versions that are expected. It takes a minute or two.
"""
import json
import os
import random
import sys
import tempfile
from collections.abc import Callable
from typing import Any

TESTS = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..")
sys.path.insert(0, TESTS)
from rig.cluster.cluster import Cluster, persist  # noqa: E402
from rig.remotes.old_store import OldStore  # noqa: E402
from rig.util import eventually  # noqa: E402


def cli(three: Cluster, *words: str) -> str:
    done = three.live()[0].cli(*words, timeout=600)
    assert done.returncode == 0, (words, done.stdout, done.stderr)
    return str(done.stdout)


def state(three: Cluster) -> Any:
    reply = persist(lambda: three.live()[0].raw().request("GET", path="/-/moves"))
    return json.loads(reply.body)["moves"][0]


def kill_leader_when(three: Cluster, ready: Callable[[Any], bool]) -> None:
    eventually(lambda: ready(state(three)), timeout=600)
    leader = three.leader()
    leader.kill9()
    print("killed", leader, "at", state(three)["pass"]["reached"] or "the start of a pass")
    leader.start()


def run(three: Cluster, old: OldStore, folder: str) -> None:
    dice = random.Random(1)
    made = [old.put(f"k{dice.randrange(1500):04}", dice.randbytes(5000) if i % 4 else None,
                    parts=2 * (i % 10 == 1)) for i in range(3000)]
    with open(os.path.join(folder, "secret"), "w") as file:
        file.write(old.credentials[1])
    cli(three, "remote", "add", "old", "--url", old.endpoint, "--access-key", old.credentials[0],
        "--secret-file", file.name, "--accept", "ids,times")
    cli(three, "move", "start", "old")
    kill_leader_when(three, lambda s: s["pass"]["reached"] != "")
    for v in made[:50]:
        old.remove(v)
        old.put(v.key, b"late")
    kill_leader_when(three, lambda s: s["state"] != "listing")
    for v in made[50:100]:
        persist(lambda v=v: three.live()[0].raw().request(
            "DELETE", "photos", v.key, query=[("versionId", v.id)]))
    three.settle()
    cli(three, "move", "switch", "old")
    eventually(lambda: state(three)["away_bytes"] == 0, timeout=600)
    print(cli(three, "move", "prove", "old", "--bytes", "--proofs", folder))
    proof = state(three)["proof"]
    assert (proof["equal"], proof["deleted_here"], proof["only_here"]) == (2950, 50, 0), proof
    cli(three, "move", "end", "old")


def main() -> None:
    os.environ["GODWIT_LOOPBACK"] = "1"  # the servers must reach the old store
    old = OldStore()
    with Cluster(3, flags=["--partitions", "3"]) as three, tempfile.TemporaryDirectory() as folder:
        run(three, old, folder)
    old.close()


if __name__ == "__main__":
    main()
