"""Goal: all servers of a cluster use a remote's CA, and release 0.2.0 is never given one,
neither as a server of the cluster nor as another site."""
import json

import pytest

from rig.cluster.cluster import Cluster
from rig.cluster.netlab import Lab
from rig.remotes.private_stores import Private
from rig.releases.release import V0_2
from rig.server import GODWIT
from rig.util import eventually

pytestmark = pytest.mark.skipif(V0_2.why_not() is not None, reason=str(V0_2.why_not()))


@pytest.fixture
def make():
    made = []

    def new(**how):
        made.append(Private(**how))
        return made[-1]
    yield new
    for store in made:
        store.close()


def test_a_cluster_takes_a_ca_once_it_is_upgraded(make):
    there = make()
    add = (*there.as_remote("dr"), "--remote-ca", there.tls_ca)
    with Lab(loopback=True) as lab, Cluster(2, start=False, lab=lab) as c:
        old, new = c.members
        old.program = V0_2.program()
        c.start()
        assert "ca: all servers of the cluster must be upgraded first" in new.cli(*add).stderr
        old.stop()
        old.program = GODWIT
        old.start()
        eventually(lambda: new.cli(*add).returncode == 0, 60)
        done = old.cli("remote", "ls", "--json")
        assert len(json.loads(done.stdout)["remotes"][0]["ca"]) == 1
        done = old.cli(*there.as_remote("dr"))
        assert done.returncode == 0, done.stderr


def test_a_site_of_the_release_trusts_only_its_system(make):
    new = make()
    old = make(program=V0_2.program())
    join = (*old.as_site(), "--remote-ca", old.tls_ca)
    assert "upgrade it first" in new.refuses(*join)

    old.env["SSL_CERT_FILE"] = new.tls_ca
    old.restart()
    new.run(*join)
    new.versioned("shared")
    new.raw().put("shared", "there", b"x")
    old.gets("shared", "there")
    old.raw().put("shared", "back", b"x")
    new.gets("shared", "back")
    eventually(lambda: [row["state"] for row in new.ask("site", "ls")["sites"]] == ["synced"] * 2,
               120)
