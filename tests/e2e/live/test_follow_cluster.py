"""Goal: pieces reach a follower at another server, also after a server has died.

Method: three servers with three partitions, and a real agent that knows two of them.
"""
import json
from contextlib import ExitStack

from rig.cluster.tls_cluster import start_cluster
from rig.edge.following import Fleet, await_followed, send
from rig.util import eventually


def test_pieces_cross_the_cluster_and_outlast_a_server(tmp_path):
    with ExitStack() as stack:
        office, first, second = start_cluster(stack, str(tmp_path), ["--partitions", "3"], [{}] * 3)
        fleet = Fleet(stack, office, tmp_path)
        d = fleet.device("--gateway", f"{first.own_endpoint},{second.own_endpoint}", store=first)
        follower = fleet.follow()
        await_followed(d)
        send(d, 1)
        follower.await_values(1)

        def latest_at(server):
            done = server.cli(*fleet.words("--latest"))
            return [json.loads(line)["n"] for line in done.stdout.splitlines()]

        eventually(lambda: latest_at(second) == [1], 60, what="an earlier piece at a third server")
        first.kill9()
        send(d, 2)
        follower.await_values(2)
        assert office.client().list_objects_v2(Bucket="sensors")["KeyCount"] == 0

        follower.stop()
        for n in range(3, 9):  # Their objects lie in several partitions.
            send(d, n)
            d.flush()
        office.restart()
        second.restart()
        follower.start()
        follower.await_values(*range(1, 9))
        assert sorted(follower.values()) == list(range(1, 9))
