"""Goal: `status` shows addresses that one can connect to, also where a server listens
on all its addresses, as in a container."""
import os

from rig.cluster.cluster import Cluster
from rig.server import environment
from rig.util import eventually


def test_status_shows_no_wildcard_address():
    with Cluster(1, start=False) as c:
        [member] = c.members
        member.more = ["--listen", f"0.0.0.0:{member.port}"]
        member.start()
        eventually(lambda: member.status()["cluster"]["servers"][0]["endpoint"] == member.endpoint)
        assert "0.0.0.0" not in member.cli("status").stdout
        inside = member.host.spawn([member.command()[0], "status", "--data", member.data],
                                   f"{member.folder}/status", environment())
        inside.popen.wait(120)
        member.host.processes.remove(inside)
        with open(f"{member.folder}/status", encoding="utf-8") as file:
            assert file.read().startswith(f"http://127.0.0.1:{member.port}  godwit ")


def test_a_server_without_https_warns_if_another_has_it():
    with Cluster(2, start=False) as c:
        one, two = c.members
        one.more = ["--tls", "auto"]
        one.spawn()
        one.ca = f"{one.data}/identity/ca.crt"
        eventually(lambda: os.path.exists(one.ca))
        two.start(one.peer_address, one.wait_ready().token())
        assert "serves plain HTTP" in two.log(1000) and "serves plain HTTP" not in one.log(1000)
