"""Goal: a cluster is upgraded server by server, and nobody notices; until all
are, each can go back, and afterwards none can. Method: real servers, and a
program of the next format built beside this one (Makefile); a history of
clients at all gateways, judged by linear.py; and clients behind what a load
balancer does, who may see no error at all."""
import os
import subprocess
import time

import pytest

from rig.cluster import cluster as cluster_module
from rig import server as server_module
from rig.cluster.cluster import ACCESS, SECRET, Cluster
from rig.cluster.history import Wire, judge
from rig.cluster.upgrading import PAUSE, PRESENT_FORMAT, Balancer, replace, version_of
from rig.util import eventually

NEXT = os.path.join(os.path.dirname(server_module.GODWIT),
                    "tests/godwit-next")
OLD, NEW = PRESENT_FORMAT, PRESENT_FORMAT + 1  # formats of the two (Makefile)
pytestmark = [
    pytest.mark.skipif(cluster_module.why_not() is not None,
                       reason=str(cluster_module.why_not())),
    pytest.mark.skipif(not os.path.exists(NEXT),
                       reason="no tests/godwit-next beside the program"),
]


def test_an_upgrade_that_nobody_notices(note):
    with Cluster(3, flags=["--stop-delay", "2s"]) as c:
        first, second, third = c.members
        first.raw().request("PUT", "balanced")
        present = version_of(first)[0]
        load = c.load(pause=PAUSE).start()
        with Balancer(c.members) as balancer:
            for member in (first, second):
                replace(load, member, NEXT)
            eventually(lambda: version_of(first) == ("next", [NEW, NEW, OLD]))
            shown = first.cli("status")
            assert "to come: " in shown.stdout and f"({present})" in shown.stdout
            # One goes back, and forth again.
            replace(load, second, server_module.GODWIT)
            eventually(lambda: version_of(first) == ("next", [NEW, OLD, OLD]))
            for member in (second, third):
                replace(load, member, NEXT)
            eventually(lambda: version_of(first) == ("next", [NEW, NEW, NEW]))
            load.wait_acked(200)
        note(f"{balancer.saw_no_error()} requests while all servers were "
             "replaced")
        judge(load.stop(), least=500)
        assert "to come" not in first.cli("status").stdout

        # There is no way back now, nor in.
        third.stop()
        third.program = server_module.GODWIT
        third.may_end = True
        third.spawn()
        assert third.ended() != 0
        assert "have a newer Godwit by now" in third.log()
        late = c.add("z4")
        late.may_end = True
        late.spawn(first.peer_address, first.token())
        assert late.ended() != 0
        assert "have a newer Godwit by now" in late.log()
        third.program = NEXT
        third.start()
        c.settle()


def test_a_restore_that_admits_only_root_shuts_out_earlier_programs():
    """The previous release would admit everybody."""
    def anonymous(member):
        return member.raw().request("GET", "site", "leaked", sign=False).status

    with Cluster(2) as c:
        first, second = c.members
        backup = f"{c.folder}/backup"
        first.raw().request("PUT", "site")
        first.raw().put("site", "leaked", b"x")
        first.cli("bucket", "set", "site", "--public-read", "on")
        first.cli("catalogue", "backup", "--output", backup)
        first.raw().request("DELETE", "site", "leaked")
        second.stop()
        first.stop()
        for command in ([NEXT, "catalogue", "restore", "--data", first.data, "--from", backup, "--force"],
                        [second.program, "catalogue", "rejoin", "--data", second.data, "--yes"]):
            subprocess.run(command, check=True, capture_output=True)
        first.program = NEXT
        first.start()
        second.may_end = True
        second.spawn()
        assert second.ended() != 0
        assert "have a newer Godwit by now" in second.log()
        second.program = NEXT
        second.start()
        assert [anonymous(member) for member in c.members] == [503, 503]
        eventually(lambda: first.cli("catalogue", "resume", "--yes").returncode == 0, timeout=90)
        eventually(lambda: anonymous(second) == 200)


def test_an_answer_is_whole_when_its_server_stops():
    """Told to stop, it says so to load balancers and goes on for a while."""
    with Cluster(1, flags=["--stop-delay", "1m"]) as c:
        server = c.members[0]
        server.raw().request("PUT", "whole")
        wire = Wire(ACCESS, SECRET, 30)
        assert wire.request(server.address, "PUT", "/whole/k",
                            body=b"x").status == 200
        assert wire.sock is not None
        server.process.popen.terminate()
        eventually(lambda: server.health("ready") == 503)
        assert server.health("live") == 200
        reply = wire.request(server.address, "GET", "/whole/k")
        assert (reply.status, reply.body) == (200, b"x")
        assert wire.sock is None  # it was asked to go
        assert server.alive()
        began = time.monotonic()
        server.process.popen.terminate()  # once more: now
        assert server.ended() == 0
        assert time.monotonic() - began < 50
