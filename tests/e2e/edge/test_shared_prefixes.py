"""Goal: two living devices get no common keys, unless versioning keeps what they replace.

Method: each way of giving a device its place, at one store."""
import concurrent.futures
import json

import pytest

from rig.edge import edge_agent, edge_device


@pytest.fixture(scope="module")
def store():
    with edge_device.tls_server() as s:
        for bucket in "sensors", "other":
            s.client().create_bucket(Bucket=bucket)
        yield s


def refusal(store, command):
    done = store.cli("edge", *command.split(), "--ca", store.tls_ca, check=False, text=True)
    return done.stderr if done.returncode else ""


def enroll(store, name, prefix, bucket="sensors"):
    return refusal(store, f"enroll {name} --bucket {bucket} --seal cluster --prefix={prefix}")


def test_a_prefix_is_taken_until_its_device_is_revoked(store):
    assert not enroll(store, "a", "lens1") and not enroll(store, "a", "lens1")
    for prefix in "lens1", "lens10/", "lens", "":
        assert "prefixes of b and a overlap" in enroll(store, "b", prefix)
    assert not enroll(store, "b", "lens1", "other")
    assert "prefixes of b and a overlap" in enroll(store, "b", "lens1")
    assert not refusal(store, "revoke a") and not enroll(store, "b", "lens1")
    assert "prefixes of a and b overlap" in enroll(store, "a", "lens1")


def test_a_group_gives_no_folder_that_another_device_has(store, tmp_path):
    assert not enroll(store, "alone", "cars/c1/")
    assert not refusal(store, "group cars --bucket sensors --seal cluster --prefix cars/")
    assert "prefixes of c1 and alone overlap" in refusal(store, "enroll c1 --group cars")
    code = edge_device.edge(store, "enroll", "--group", "cars", "--uses", "2").split()[-1]
    url = f"https://127.0.0.1:{store.port}"
    assert "prefixes of c1 and alone overlap" in edge_agent.enroll(tmp_path / "c1", url, code, "--name", "c1").stderr
    assert edge_agent.enroll(tmp_path / "c2", url, code, "--name", "c2").returncode == 0


def test_devices_may_share_under_versioning_and_keep_their_place_afterwards(store):
    client = store.client()
    client.create_bucket(Bucket="shared")
    client.put_bucket_versioning(Bucket="shared", VersioningConfiguration={"Status": "Enabled"})
    assert not enroll(store, "x", "", "shared") and not enroll(store, "y", "", "shared")
    client.put_bucket_versioning(Bucket="shared", VersioningConfiguration={"Status": "Suspended"})
    assert not enroll(store, "y", "", "shared")
    assert "overlap" in enroll(store, "z", "z/", "shared")


def test_a_revoked_device_with_a_new_code_holds_its_prefix(store):
    assert not enroll(store, "back", "gate/") and not refusal(store, "revoke back") and not enroll(store, "back", "gate/")
    assert "prefixes of next and back overlap" in enroll(store, "next", "gate/")


def test_at_most_one_of_many_requests_at_once_gets_a_prefix(store):
    def ask(number):
        terms = {"name": f"rival{number}", "bucket": "sensors", "seal": "cluster", "prefix": "wanted/"}
        return store.raw().request("POST", path="/-/devices", body=json.dumps(terms).encode()).status

    with concurrent.futures.ThreadPoolExecutor(16) as pool:
        statuses = list(pool.map(ask, range(16)))
    assert set(statuses) <= {200, 400} and statuses.count(200) <= 1
    devices = json.loads(store.raw().request("GET", path="/-/devices").body)["devices"]
    assert sum(d["name"].startswith("rival") and d["state"] != "revoked" for d in devices) == statuses.count(200)


@pytest.mark.parametrize("group, redeems", [("vans", False), ("trams", True)])
def test_a_stranger_is_seen_who_comes_into_the_folder_of_a_group_later(store, tmp_path, group, redeems):
    url = f"https://127.0.0.1:{store.port}"
    assert not refusal(store, f"group {group} --bucket sensors --seal cluster --prefix {group}/")
    code = edge_device.edge(store, "enroll", "--group", group, "--uses", "3").split()[-1]
    assert edge_agent.enroll(tmp_path / "1", url, code, "--name", f"{group}1").returncode == 0
    own = edge_device.edge(store, "enroll", f"by{group}", "--bucket", "sensors", "--seal", "cluster", f"--prefix={group}/{group}2/a").split()[-1]
    assert not redeems or edge_agent.enroll(tmp_path / "by", url, own).returncode == 0
    assert f"and by{group} overlap" in edge_agent.enroll(tmp_path / "2", url, code, "--name", f"{group}2").stderr
