"""Goal: the followed copy outlives a leader, and takes a whole cluster back in time."""
import pytest

from rig.cluster.cluster import Cluster, persist
from rig.storage.following import PLACE, add_remote, await_copy, moment, restore
from rig.cluster.netlab import Lab
from rig.server import Server, run_godwit
from rig.util import blob


@pytest.fixture
def far():
    server = Server()
    server.client().create_bucket(Bucket="copies")
    yield server
    server.close()


def test_the_next_leader_goes_on_with_the_copy(far):
    bodies = {f"k{i}": blob(size, str(i)) for i, size in enumerate((10, 20, 30, 300_000))}
    with Lab(loopback=True) as lab, \
            Cluster(3, lab=lab, flags=("--partitions", "2", "--gc-delay", "1h")) as c:
        first = c.leader()
        add_remote(first, far, c.folder)
        assert first.cli("catalogue", "follow", PLACE).returncode == 0
        persist(lambda: first.raw().request("PUT", "bkt"), wanted=(200, 409))
        await_copy(*c.live())
        first.kill9()
        second = c.leader()
        c.start_all()
        await_copy(*c.live())
        for key, body in bodies.items():
            persist(lambda key=key, body=body: second.raw().put("bkt", key, body))
        for member in c.members:  # the uploader may lag in the partition that it does not lead
            persist(lambda member=member: member.raw().request("GET", "bkt"))
        await_copy(*c.live())
        before = moment()
        assert second.cli("rm", "-r", "s3://bkt/").returncode == 0
        await_copy(*c.live())
        c.kill_all()
        assert "listed again: 4" in restore(first.data, far, "--until", before, "--force")
        for other in set(c.members) - {first}:
            assert run_godwit("catalogue", "rejoin", "--data", other.data, "--yes").returncode == 0
        c.start_all()
        for key, body in bodies.items():
            assert persist(lambda key=key: second.raw().get("bkt", key)).body == body
