"""Goal: after a restore, the store knows of its devices what it knew before, and gives none a retired key.

Method: simulated devices and real agents at a real store, which goes back to a backup from before their changes.
"""
import json

import pytest

from rig.edge import edge_agent
from rig.edge.edge_device import AGE, Device, edge, tls_server
from rig.edge.edge_updates import Owner, wait
from rig.remotes import link_ends


class Enrolled(edge_agent.Agent):
    def arguments(self):
        return [edge_agent.EDGE, "run", "--data", self.data, "--listen", "127.0.0.1:0"]


@pytest.fixture
def store(tmp_path):
    with tls_server() as s:
        s.client().create_bucket(Bucket="sensors")
        edge(s, "group", "cams", "--bucket", "sensors", "--recipient", AGE)
        s.code = edge(s, "enroll", "--group", "cams", "--uses", "9").split()[-1]
        s.backup = str(tmp_path / "backup")
        yield s


def run(store, *words):
    done = store.cli(*words, "--ca", store.tls_ca, check=False, text=True)
    return done.stdout + done.stderr


def back_up(store):
    store.cli("catalogue", "backup", "--output", store.backup, "--ca", store.tls_ca)


def restore(store):
    link_ends.restore(store, store.backup, "--ca", store.tls_ca)


def shown(store, name):
    return json.loads(edge(store, "show", name, "--json"))["devices"][0]


def test_the_later_reports_of_devices_stay(store, tmp_path, request):
    living = Device(store, "sold", "sensors")
    request.addfinalizer(living.close)
    assert "waits for approval" in edge_agent.enroll(tmp_path / "other", store.endpoint, store.code, "--name", "sold").stderr
    back_up(store)
    assert living.ask("POST", "report", json.dumps({"version": "0.9.0"}))[0] == 204
    before = shown(store, "sold")
    restore(store)
    assert shown(store, "sold") == before
    assert "they are two machines" in run(store, "edge", "approve", "sold")


def test_an_erasure_names_a_device_that_has_kept_recordings_since(store, tmp_path, request):
    def give(**policy):
        (tmp_path / "policy").write_text(json.dumps(policy))
        edge(store, "policy", "--group", "cams", "--set", str(tmp_path / "policy"))

    def reports(**rule):
        agent.command("flush")
        wait(lambda: any(kept.items() >= rule.items()
                         for kept in json.loads(edge(store, "show", "car", "--json"))["kept"]["rules"]))

    back_up(store)
    give(keep=[{"prefix": "cam/", "size": "64MiB"}])
    assert edge_agent.enroll(tmp_path / "data", store.endpoint, store.code, "--name", "car").returncode == 0
    agent = Enrolled(str(tmp_path))
    request.addfinalizer(agent.kill)
    reports(prefix="cam/")
    agent.put("this-device/cam/clip", b"x", x_godwit_duration="1ms")
    give(rate="1M")
    reports(objects=1, ended=True)
    agent.kill()
    restore(store)
    assert "kept recordings: car" in run(store, "erase", "s3://sensors/cams/*/cam/", "--pattern", "--wait")


def test_no_device_enrols_until_a_lost_parcel_is_sent_again(store, tmp_path):
    def enrol():
        return edge_agent.enroll(tmp_path / "data", store.endpoint, store.code, "--name", "new")

    recipient = store.cli("identity", "add", "--output", str(tmp_path / "key"), text=True).stdout.split()[-1]
    send = "send", "--group", "cams", "--key", Owner(tmp_path).path, "--store", "s3://sensors/parcels/", "--recipient", recipient
    back_up(store)
    edge(store, *send)
    restore(store)
    assert "parcel is missing since a restore" in enrol().stderr
    edge(store, *send)
    assert enrol().returncode == 0
