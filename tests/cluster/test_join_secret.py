"""Goal: servers with --peer and one join secret become one cluster without tokens, and
never two. Method: they start in awkward orders, with wrong secrets and addresses, and
come back with empty folders while the others run or are down.
"""
import os
import secrets
import shutil

import pytest

from rig.cluster.cluster import Cluster
from rig.server import run_godwit
from rig.util import eventually

BODY = os.urandom(300_000)


def write_secret(path: str) -> str:
    with open(path, "w", encoding="ascii") as file:
        file.write(secrets.token_hex(32) + "\n")
    return path


def prepare(c: Cluster) -> None:
    c.flags = ["--drives", "2", "--join-secret-file", write_secret(f"{c.folder}/secret")]
    for member in c.members:
        c.flags += ["--peer", member.peer_address]
        member.more = ["--name", f"pod-{member.number}"]


@pytest.fixture
def new():
    with Cluster(3, start=False) as c:
        prepare(c)
        yield c


@pytest.fixture(scope="module")
def running():
    with Cluster(3, start=False) as c:
        prepare(c)
        c.start_all()
        c.spread()
        c.settle()
        assert c.raw(0).request("PUT", "bkt").status == 200
        assert c.raw(0).put("bkt", "key", BODY).status == 200
        yield c


def waits_because(member, reason: str) -> None:
    eventually(lambda: reason in member.log(1), 120, what=reason)
    assert member.alive() and not os.path.exists(f"{member.data}/cluster")


def ids(member) -> dict[str, int]:
    return {server["name"]: server["id"] for server in member.status()["cluster"]["servers"]}


def test_the_first_creates_the_cluster_only_when_all_others_are_new(new):
    first, second, third = new.members
    second.spawn()
    first.spawn()
    waits_because(first, third.peer_address)

    third.more += ["--join-secret-file", write_secret(f"{new.folder}/other")]
    third.spawn()
    waits_because(first, "it has a different join secret")

    third.stop()
    third.more[-2:] = ["--advertise", "elsewhere.invalid:1"]  # as after a stale DNS answer
    new.flags, flags = [*new.flags[:4], "--peer", second.peer_address], new.flags
    third.spawn()
    waits_because(first, "calls itself elsewhere.invalid:1")

    third.stop()
    new.flags, third.more = flags, third.more[:-2]
    third.spawn()
    for member in new.members:
        member.wait_ready(120)
    eventually(lambda: len(ids(third)) >= 3)  # status shows the server's own copy
    assert sorted(ids(third).values()) == [1, 2, 3] and ids(third)["pod-1"] == 1
    with open(f"{new.folder}/secret", encoding="ascii") as file:
        secret = file.read().strip()
    assert all(secret not in member.log(1000) for member in new.members)


def test_an_emptied_first_server_waits_for_the_others_and_replaces_itself(running):
    first, second, third = running.members
    running.kill_all()
    shutil.rmtree(first.data)
    os.rename(second.data, second.data + ".unmounted")
    second.spawn()
    waits_because(second, "waiting for the cluster")
    first.spawn()
    waits_because(first, third.peer_address)

    second.stop()
    shutil.rmtree(second.data)
    os.rename(second.data + ".unmounted", second.data)
    running.start_all(120)
    first.wait_ready(120)
    running.settle(120)
    assert ids(first)["pod-1"] == 4 and len(ids(first)) == 3
    assert running.raw(0).get("bkt", "key").body == BODY


def test_a_server_that_is_not_listed_joins_with_a_replaced_secret(running):
    write_secret(f"{running.folder}/secret")
    fourth = running.add("z4").start(timeout=120)
    assert len(ids(fourth)) == 4
    running.settle(120)


def test_a_name_alone_replaces_nobody(running):
    before = ids(running.members[0])
    running.members[1].stop()
    other = running.add("z2")
    other.more, other.may_end = ["--name", "pod-2"], True
    assert other.spawn().ended(120) == 1 and "name" in other.log(1)
    assert ids(running.members[0]) == before


def test_a_server_is_not_replaced_if_objects_need_it(new):
    first, second, _ = new.members
    new.flags += ["--ec", "2+0", "--segment-bytes", "8MiB"]
    new.start_all(120)
    new.spread()
    before = ids(first)
    second.stop()
    os.rename(second.data, second.data + ".unmounted")
    second.spawn()
    waits_because(second, "placement groups unreadable")
    assert ids(first) == before


def test_a_standalone_store_never_counts_as_new(new):
    second = new.members[1]
    os.makedirs(second.data)
    with open(f"{second.data}/cluster", "w", encoding="ascii") as file:
        file.write(f"godwit 1\n{'0' * 32}\n")
    second.may_end = True
    assert second.spawn().ended() == 2 and "must be the first --peer" in second.log()


@pytest.mark.parametrize("flags, message", [
    ("--peer 127.0.0.1:2", "must be used together"),
    ("--join-secret-file good", "must be used together"),
    ("--join-secret-file good --peer 127.0.0.1:1", "at least one server besides"),
    ("--join-secret-file good --peer 127.0.0.1", "is not one ADDR:PORT"),
    ("--join-secret-file good --peer 127.0.0.1:2 --join 127.0.0.1:2", "either --peer or"),
    ("--join-secret-file short --peer 127.0.0.1:2", "at least 32 random characters"),
    ("--join-secret-file missing --peer 127.0.0.1:2", "join-secret-file: ")])
def test_wrong_options_are_named(tmp_path, monkeypatch, flags, message):
    monkeypatch.chdir(tmp_path)
    write_secret("good")
    (tmp_path / "short").write_text("password\n")
    done = run_godwit("server", "--data", "data", "--listen", "127.0.0.1:0",
                      "--cluster", "127.0.0.1:1", *flags.split())
    assert done.returncode == 2 and message in done.stderr
