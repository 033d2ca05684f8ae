"""Goal: a request and an erasure reach a device through any server of a cluster that loses its leader.

Method: three servers. The owner uses one follower, and a real agent the other.
"""
import json
import subprocess
from contextlib import ExitStack

from rig.cluster.tls_cluster import start_cluster
from rig.edge.edge_agent import Device, versioned_bucket
from rig.edge.fetching import fetch, keep, record
from rig.server import GODWIT, environment
from rig.util import eventually


def api(server, method, path, **query):
    reply = server.raw().request(method, path="/-/" + path, query=query)
    assert reply.status == 200, reply.body
    return json.loads(reply.body)


def test_a_fetch_and_an_erasure_outlast_the_leader(tmp_path):
    with ExitStack() as stack:
        servers = start_cluster(stack, str(tmp_path), [], [{}] * 3)
        leader = eventually(lambda: next((s for s in servers if s.metrics()["godwit_catalogue_leader"]), None), what="a leader")
        office, gateway = (s for s in servers if s is not leader)
        versioned_bucket(gateway)
        d = Device(tmp_path, gateway, "--rate", "256K")
        stack.callback(d.kill)
        clips = record(keep(d), "cam/wanted/", 10, 100000, 1100000, 1100000)
        record(d, "cam/doomed/", 10, 1100000)

        command = subprocess.Popen([GODWIT, "edge", "fetch", d.name, "--since", "1h", "--prefix", "cam/wanted/", "--wait",
                                    "--json", "--data", office.data], stdout=subprocess.PIPE, env=environment())
        stack.callback(command.kill)
        eventually(d.versions, 90, what="the first clip")
        leader.kill9()
        request = json.loads(command.communicate(timeout=180)[0])
        assert (command.returncode, request["totals"]["delivered_objects"]) == (1, len(clips))  # The hour has gaps.
        d.proper(clips)

        number = str(api(office, "POST", "erasures", bucket="sensors", prefix=d.key("cam/doomed/"))["id"])
        eventually(lambda: d.flush() or "left" not in api(office, "GET", "erasures", id=number, left="devices"), 90, what="the confirmation")
        assert d.status()["kept_objects"] == len(clips)
        fetch(d).done()
        d.proper(clips)
