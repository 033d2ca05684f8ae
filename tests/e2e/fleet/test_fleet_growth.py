"""Goal: one option makes a device gather its readings, and the store names the devices that fill its catalogue.

Method: a real agent for the option. For the advice, scripted devices deliver to a small disk while the clock jumps.
"""
import itertools
import json
import subprocess

import pytest

from rig.edge import edge_at_store, edge_device
from rig.edge.edge_device import edge
from rig.server import Server
from rig.util import eventually
from rig.wall_clock import WallClock

store = edge_at_store.store
make_device = edge_at_store.make_device


def test_a_device_gathers_from_its_first_reading(store, make_device):
    device = make_device(rights=["--gather", "temp/"])
    for key in "temp/a", "temp/b", "photo":
        device.give(key, b"1")
    device.flush()
    photo, gathered = store.client().list_objects_v2(Bucket="sensors", Prefix=device.key(""))["Contents"]
    assert photo["Key"] == device.key("photo") and gathered["Key"].endswith(".jsonl")


def test_the_option_keeps_the_rest_of_a_policy(store, tmp_path):
    def shown(*target):
        return json.loads(edge(store, "policy", *target, "show").splitlines()[-1])

    policy = {"redact": {"json": ["gps"]}, "gather": [{"prefix": "badge/", "subject": "person"}]}
    (tmp_path / "policy").write_text(json.dumps(policy))
    edge(store, "group", "hall", "--bucket", "sensors", "--seal", "cluster")
    edge(store, "policy", "--group", "hall", "--set", str(tmp_path / "policy"))
    edge(store, "enroll", "--group", "hall", "--uses", "5", "--gather", "temp/", "--gather", "badge/in/")
    policy["gather"].append({"prefix": "temp/", "wait": "1h"})
    assert shown("--group", "hall") == policy
    policy["gather"].append({"prefix": "wind/", "wait": "1h"})
    for _ in range(2):
        assert json.loads(edge(store, "enroll", "mast", "--group", "hall", "--gather", "wind/", "--json"))["code"]
        assert shown("mast") == policy


@pytest.mark.parametrize("verb, prefix", [("enroll", "x" * 129), ("group", "temp/")])
def test_a_wrong_option_changes_nothing(store, verb, prefix):
    done = store.cli("edge", verb, "mistake", "--bucket", "sensors", "--seal", "cluster", "--gather", prefix,
                     "--ca", store.tls_ca, check=False)
    assert done.returncode != 0 and b"--gather" in done.stderr
    assert "mistake" not in edge(store, "ls") + edge(store, "groups")


@pytest.fixture
def small_store(tmp_path):
    disk, clock = tmp_path / "disk", WallClock(tmp_path)
    disk.mkdir()
    if subprocess.run(["mount", "-t", "tmpfs", "-o", "size=1G", "none", disk], capture_output=True).returncode:
        pytest.skip("a small disk needs root")
    server = Server(data=f"{disk}/data", flags=["--tls", "auto"], env=clock.env(),
                    tls_ca=f"{disk}/data/identity/ca.crt", start=False)
    try:
        server.start()
        yield server, clock
    finally:
        server.close()
        subprocess.run(["umount", disk], check=True)


@pytest.mark.slow
def test_status_names_only_the_device_whose_objects_pile_up(small_store, request):
    server, clock = small_store
    boto = server.client()
    boto.create_bucket(Bucket="sensors")
    boto.put_bucket_lifecycle_configuration(Bucket="sensors", LifecycleConfiguration={"Rules": [
        {"Status": "Enabled", "Filter": {"Prefix": "brief/"}, "Expiration": {"Days": 1}}]})
    devices = {name: edge_device.Device(server, name, "sensors") for name in ("busy", "brief", "late")}
    for device in devices.values():
        request.addfinalizer(device.close)
    hours, delivered = itertools.count(1), dict.fromkeys(devices, 0)

    def advice_after_an_hour(*active):
        clock.set(next(hours) * 3600)
        for name, device in devices.items():
            if name in active:
                device.batch([edge_device.Item(n, f"{name}/{n}", bytes(2000))
                              for n in range(delivered[name] + 1, delivered[name] + 151)])
                delivered[name] += 150
            report = {"delivered": delivered[name], "backlog_objects": 10**6 - delivered[name] if name == "late" else 0}
            assert device.ask("POST", "report", json.dumps(report))[0] == 204
        done = server.cli("status", "--ca", server.tls_ca, "--json", env=clock.env(), check=False)
        return [f for f in json.loads(done.stdout)["findings"] if f["name"] == "devices-fill-catalogue"]

    finding, = eventually(lambda: advice_after_an_hour(*devices), timeout=120, every=1)
    assert finding["severity"] == "advice"
    assert "This concerns busy (" in str(finding) and "late (" not in str(finding)
    eventually(lambda: not advice_after_an_hour("brief", "late"), timeout=120, every=1)
