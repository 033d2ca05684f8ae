"""Goal: a server that is half alive gives up the lead and says so, and the others go on.

Method: a disk that ends no write, a full one, and a firewall in one direction. The simulator
tests a cluster that is slow everywhere, and bench/of_failures.py measures the times.
"""
import contextlib
import fcntl
import json

import pytest

from rig import small_disk
from rig.cluster import firewall
from rig.cluster.cluster import Cluster, persist
from rig.s3.s3http import head_bytes
from rig.storage import hung_disk
from rig.util import eventually

make_disk = small_disk.make_disk
KEYS = [f"k{n}" for n in range(12)]  # Some are in each partition.


@pytest.fixture(scope="module")
def library(tmp_path_factory):
    return hung_disk.build_library(tmp_path_factory.mktemp("library"))


def sound_disk(library, data, name="/meta/"):
    disk = hung_disk.HungDisk(library, data, "write sync", name)
    disk.wake()
    return disk


@contextlib.contextmanager
def hanging(disk):
    fcntl.flock(disk.lock, fcntl.LOCK_EX)
    try:
        yield
    finally:
        disk.wake()


@pytest.fixture(scope="module")
def cluster(library):
    with Cluster(3, flags=["--partitions", "2"], start=False) as made:
        for member in made.members:
            member.disk = sound_disk(library, member.data)
            member.env = member.disk.env
        made.start()
        persist(lambda: made.raw(0).request("PUT", "bucket"))
        yield made


def write_and_read(member, body):
    for key in KEYS:
        persist(lambda: member.raw().put("bucket", key, body))
        assert persist(lambda: member.raw().get("bucket", key)).body == body


def leader_and_other(cluster):
    cluster.settle()
    leader = cluster.leader()
    return leader, next(member for member in cluster.members if member is not leader)


def says_of(sound, sick):
    return [found["says"] for found in sound.status()["findings"]
            if (found["name"], found["server"]) == ("server-not-ready", sick.number)]


def test_a_leader_whose_disk_hangs_steps_aside_and_returns(cluster):
    sick, sound = leader_and_other(cluster)
    with hanging(sick.disk):
        write_and_read(sound, b"while it hangs")
        eventually(lambda: b"stores no more changes" in sick.raw().get("bucket", "k0").body, timeout=60)
        eventually(lambda: (sick.health("ready"), sound.health("ready")) == (503, 200), timeout=60)
        eventually(lambda: says_of(sound, sick) == ["its copy of the catalogue stores no more changes"], timeout=60)
    assert persist(lambda: sick.raw().get("bucket", "k0")).body == b"while it hangs"


@pytest.mark.parametrize("direction", ["incoming", "outgoing"])
def test_a_leader_that_is_cut_in_one_direction_steps_aside(cluster, direction):
    """Its own clients keep reading, and the answers to its own calls still reach it."""
    if not (cluster.lab.separate and firewall.NFT):
        pytest.skip("needs network namespaces and nftables")
    sick, sound = leader_and_other(cluster)
    with firewall.dropping(sick.host, sick.cluster_port, direction):
        eventually(lambda: sick.raw().request("GET", "bucket").status == sick.health("ready") == 503, timeout=60)
        write_and_read(sound, direction.encode())
    assert persist(lambda: sick.raw().get("bucket", "k0")).body == direction.encode()


def test_a_full_server_gives_up_its_partitions_and_stays_ready(make_disk):
    disk = make_disk()
    with Cluster(3, flags=["--partitions", "3", "--reserve", "32MiB"], start=False) as made:
        full = made.members[0]
        full.data = f"{disk.path}/data"
        made.start()
        persist(lambda: full.raw().request("PUT", "bucket"))
        with open(f"{disk.path}/filler", "wb") as file:
            file.write(bytes(disk.free() - (24 << 20)))
        eventually(lambda: made.leader() is not full, timeout=60)
        write_and_read(full, b"stored by the others")
        assert full.health("ready") == 200


def severities(server):
    status = json.loads(server.raw().request("GET", path="/-/status").body)
    return {found["name"]: found["severity"] for found in status["findings"]}


def test_drive_ls_says_that_a_drive_hangs(library):
    with Cluster(1, start=False) as c:
        [member] = c.members
        disk = sound_disk(library, member.data, "/0/")
        member.env = disk.env
        member.more = [f"--drive={member.data}/{n}" for n in range(6)]
        member.start()
        persist(lambda: member.raw().request("PUT", "bucket"))
        assert "it hangs" not in member.cli("drive", "ls").stdout
        with hanging(disk):
            member.raw().put("bucket", "key", bytes(300_000))
            eventually(lambda: "it hangs" in member.cli("drive", "ls").stdout, timeout=120, every=0.5)


def test_a_drive_that_hangs_is_a_finding_although_no_shard_is_missing(make_server, library, tmp_path):
    disk = sound_disk(library, data := str(tmp_path / "data"), "/drive0/")
    disk.env["HUNG_DISK"] = str(tmp_path)
    drives = [tmp_path / f"drive{n}" for n in range(6)]
    for drive in drives:
        drive.mkdir()
    server = make_server(*(f"--drive={drive}" for drive in drives), data=data, env=disk.env)
    eventually(lambda: server.cli("status", check=False).returncode == 0, timeout=60)
    with hanging(disk):
        assert server.raw().request("PUT", "bucket").status == 200
        eventually(lambda: severities(server).get("drive-hangs") == "degraded", timeout=120, every=0.5)
    eventually(lambda: "drive-hangs" not in severities(server), timeout=120, every=0.5)


def test_a_single_server_whose_disk_hangs_is_critical(make_server, library, tmp_path):
    disk = sound_disk(library, data := str(tmp_path / "data"))
    server = make_server(data=data, env=disk.env)
    with hanging(disk), server.raw().socket() as client:
        client.sendall(head_bytes("PUT", "/bucket", server.raw().signed_head("PUT", "/bucket")))
        eventually(lambda: severities(server).get("catalogue-stalled") == "critical", timeout=60, every=0.5)
        assert (server.health("health"), server.health("ready")) == (503, 200)
    eventually(lambda: server.health("health") == 200, timeout=60)
