"""Goal: `job run` at any server reaches the servers that have the job.
Method: three servers with two partitions, of which a follower is asked."""
import pytest

from rig.cluster.cluster import Cluster, persist
from rig.jobs import run_job
from rig.util import eventually

EXPIRED = (b"<LifecycleConfiguration><Rule><ID>old</ID><Status>Enabled</Status><Filter></Filter>"
           b"<Expiration><Date>2000-01-01T00:00:00Z</Date></Expiration></Rule></LifecycleConfiguration>")


@pytest.fixture(scope="module")
def cluster():
    with Cluster(3, flags=["--partitions", "2"]) as c:
        assert c.raw(0).request("PUT", "due").status == 200
        assert c.raw(0).request("PUT", "due", query=[("lifecycle", "")], body=EXPIRED).status == 200
        yield c


def follower_of(c):
    leader = c.leader()
    return next(member for member in c.live() if member is not leader)


def expires_by_a_round_that_a_follower_asks_for(c):
    follower = follower_of(c)
    persist(lambda: follower.raw().put("due", "a", b"a"))
    done = follower.cli("job", "run", "lifecycle", "--wait")
    assert done.returncode == 0, done.stderr
    assert follower.raw().list_keys("due") == {}


def test_a_follower_waits_for_the_round_of_the_leader(cluster):
    expires_by_a_round_that_a_follower_asks_for(cluster)


def test_every_job_can_be_run_at_a_follower(cluster):
    follower = follower_of(cluster)
    run_job(follower, *(job["name"] for job in follower.status()["jobs"]))
    assert all(job["rounds"] > 0 for job in cluster.leader().status()["jobs"])


def test_a_pause_at_the_leader_is_named(cluster):
    leader, follower = cluster.leader(), follower_of(cluster)
    assert leader.cli("job", "pause", "eraser").returncode == 0
    refused = follower.cli("job", "run", "eraser", "--wait")
    eventually(lambda: "paused: eraser" in follower.cli("status").stdout)
    assert leader.cli("job", "resume", "eraser").returncode == 0
    assert refused.returncode == 1 and "eraser is paused on server" in refused.stderr
    assert "godwit job resume eraser at that server" in refused.stderr


def test_a_request_that_one_server_refuses_starts_no_round_on_another(cluster):
    def rounds(member):
        return next(job["rounds"] for job in member.status()["jobs"] if job["name"] == "scrubber")

    leader, follower = cluster.leader(), follower_of(cluster)
    run_job(leader, "scrubber", "scrubber")
    before = rounds(leader)
    assert follower.cli("job", "pause", "scrubber").returncode == 0
    assert follower.cli("job", "run", "scrubber", "--wait").returncode == 1
    run_job(leader, "scrubber")  # It would follow a round of the refused request.
    assert rounds(leader) == before + 1


def test_the_next_leader_runs_the_job_while_the_last_is_away(cluster):
    cluster.leader().kill9()
    expires_by_a_round_that_a_follower_asks_for(cluster)
    run_job(follower_of(cluster), "links", "eraser")
