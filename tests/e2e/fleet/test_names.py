"""Goal: one image gives each device its real name, and only an approval gives a known name to a new key.

Method: real agents with a group's code, at a store of two partitions.
"""
import json
import re

import pytest

from rig.edge import edge_agent, edge_device
from rig.edge.edge_device import AGE, edge
from rig.util import eventually


@pytest.fixture(scope="module")
def store():
    with edge_device.tls_server(["--partitions", "2"]) as s:
        s.client().create_bucket(Bucket="sensors")
        yield s


class Flashed(edge_agent.Agent):
    def arguments(self):
        return [edge_agent.EDGE, "run", "--data", self.data, "--listen", "127.0.0.1:0", *self.flags]

    def start(self, wait=False):
        super().start(wait)


def image_code(store, group, *more):
    edge(store, "group", group, "--bucket", "sensors", "--recipient", AGE, *more)
    return edge(store, "enroll", "--group", group, "--uses", "1", *more).split()[-1]


def ask(store, folder, code, name):
    """Returns what the agent says."""
    out = edge_agent.enroll(folder, store.endpoint, code, "--name", name)
    return out.stdout if out.returncode == 0 else out.stderr


def fingerprint_in(text):
    return re.search(r"waits for approval: godwit edge approve \S+ --fingerprint (\w{16})", text)[1]


def device(store, name):
    return json.loads(edge(store, "show", name, "--json"))["devices"][0]


def row(store, name):
    return next(line for line in edge(store, "ls").splitlines() if line.startswith(name + " "))


def refusal(store, *words):
    out = store.cli("edge", *words, "--ca", store.tls_ca, check=False)
    assert out.returncode != 0
    return out.stderr.decode()


def test_a_reflashed_device_gets_its_name_back_by_one_command(store, tmp_path, request):
    def flash(card):
        (tmp_path / card).mkdir()
        agent = Flashed(tmp_path / card, "--gateway", store.endpoint, "--code", code, "--name-file", str(serial))
        request.addfinalizer(agent.kill)
        return agent

    def deliver(agent, key):
        eventually(agent.is_ready, 120)
        agent.put(f"sensors/ovens/SN-7/{key}", b"1")
        return agent.command("flush")

    code, serial = image_code(store, "ovens"), tmp_path / "serial-number"
    first = flash("first")
    eventually(lambda: "--name-file" in first.text())
    assert "ovens-" not in edge(store, "ls")
    serial.write_bytes(b"SN-7\0")
    assert deliver(first, "a").returncode == 0
    first.stop()
    before = device(store, "SN-7")

    second = flash("second")
    eventually(lambda: "waits for approval" in second.text())
    assert row(store, "SN-7").split()[1] == "waiting"
    assert f"fingerprint {fingerprint_in(second.text())} from 127.0.0.1" in edge(store, "show", "SN-7")
    assert {**device(store, "SN-7"), "waiting": []} == before
    assert "SN-7 is approved" in edge(store, "approve", "SN-7")
    assert deliver(second, "b").returncode == 0
    after = device(store, "SN-7")
    assert (after["settings"], after["waiting"]) == (before["settings"], [])
    first.start()
    assert "enrolled" in deliver(first, "c").stderr
    assert [o["Key"] for o in store.client().list_objects_v2(Bucket="sensors", Prefix="ovens/")["Contents"]] == [
        "ovens/SN-7/a", "ovens/SN-7/b"]
    assert "no machine waits" in refusal(store, "approve", "SN-7")


def test_an_approval_goes_to_one_machine_and_keeps_the_devices_place(store, tmp_path):
    code = image_code(store, "factory")
    living = edge_device.Device(store, "sold", "sensors")
    before = device(store, "sold")
    ours, theirs = (fingerprint_in(ask(store, tmp_path / who, code, "sold")) for who in ("ours", "theirs"))
    assert "2 machines wait" in refusal(store, "approve", "sold")
    assert "no machine with it" in refusal(store, "approve", "sold", "--fingerprint", "0" * 16)
    assert living.ask("POST", "report", "{}")[0] == 204
    assert "enrolled" in row(store, "sold") and "another machine asks" in row(store, "sold")
    assert "revoke it first" in refusal(store, "approve", "sold", "--fingerprint", ours)
    edge(store, "revoke", "sold")
    edge(store, "approve", "sold", "--fingerprint", ours)
    assert ask(store, tmp_path / "ours", code, "sold") == "enrolled as sold\n"
    assert device(store, "sold")["settings"] == before["settings"]
    assert fingerprint_in(ask(store, tmp_path / "theirs", code, "sold")) == theirs
    edge(store, "enroll", "--group", "factory", "--uses", "0")
    assert device(store, "sold")["waiting"] == []
    living.close()


def test_a_revoked_device_does_not_return_to_a_prefix_that_another_has(store, tmp_path):
    code = image_code(store, "vans")
    assert ask(store, tmp_path / "first", code, "van") == "enrolled as van\n"
    edge(store, "revoke", "van")
    edge(store, "enroll", "heir", "--bucket", "sensors", "--prefix", "vans/van/", "--recipient", AGE)
    fingerprint_in(ask(store, tmp_path / "second", code, "van"))
    assert "overlap" in refusal(store, "approve", "van")


def test_only_a_code_with_its_key_can_ask_for_a_device_that_seals_names(store, tmp_path):
    key = str(tmp_path / "owner.key")
    store.cli("identity", "add", "--output", key)
    sealing, plain = image_code(store, "beds", "--names", key), image_code(store, "plain")
    assert ask(store, tmp_path / "first", sealing, "bed") == "enrolled as bed\n"
    assert "use a code of its own group" in ask(store, tmp_path / "second", plain, "bed")
    fingerprint_in(ask(store, tmp_path / "second", sealing, "bed"))
    edge(store, "approve", "bed")
    assert ask(store, tmp_path / "second", sealing, "bed") == "enrolled as bed\n"
