"""Goal: a device keeps its redaction at another site or after `move --rules`, and no other setting ends in silence.

Method: a real agent, and two stores with their own CAs.
"""
import json
import pathlib
import re

import pytest

from rig.edge.edge_agent import Device, enroll, versioned_bucket
from rig.edge.edge_device import edge, tls_server
from rig.edge.fetching import keep, record
from rig.remotes.site_group import Site, wait_until_synced
from rig.util import eventually


def join(new, old, _):
    a, b = Site(old), Site(new)
    a.url, b.url = old.endpoint, new.endpoint
    b.join(a, "--ca", new.tls_ca, "--remote-ca", old.tls_ca)
    wait_until_synced(a, b)
    old.stop()


def move_with_rules(new, old, folder):
    (folder / "secret").write_text(old.credentials[1])
    new.cli("remote", "add", "old", "--url", old.endpoint, "--remote-ca", old.tls_ca, "--access-key", old.credentials[0],
            "--secret-file", str(folder / "secret"), "--ca", new.tls_ca)
    new.cli("move", "start", "old", "--rules", "--ca", new.tls_ca)


def post_policy(store, body, **whose):
    reply = store.raw().request("POST", path="/-/devices/policy", query=whose, body=json.dumps(body).encode())
    assert reply.status == 200, reply
    return json.loads(reply.body)


def enrol_at(store, device):
    """Returns the warnings."""
    device.stop()
    device.store, device.recipient = store, re.search(r"age1\w+", pathlib.Path(device.owner).read_text())[0]
    done = enroll(device.data, store.endpoint, device.code())
    assert done.returncode == 0, done.stderr
    device.start()
    return done.stderr


@pytest.fixture
def stores():
    with tls_server() as old, tls_server() as new:
        versioned_bucket(old)
        versioned_bucket(new)
        yield old, new


@pytest.mark.parametrize("relate", [join, move_with_rules, None])
def test_a_redaction_stays_or_its_end_is_named(stores, relate, tmp_path):
    old, new = stores
    d = Device(tmp_path, old)
    try:
        edge(old, "group", "vans", "--bucket", "sensors", "--recipient", d.status()["recipients"][0])
        post_policy(old, {"redact": {"json": ["gps"]}, "rate": "9M", "keep": [{"prefix": "cam/", "size": "64MiB"}]}, group="vans")
        edge(old, "move", d.name, "--group", "vans")
        eventually(lambda: d.flush() or d.status()["policy_version"], timeout=60)
        if relate:
            relate(new, old, tmp_path)
        said = enrol_at(new, d)
        assert "this ends rate" in said
        assert ["this ends redact.json" in said, "this ends keep" in said] == [not relate] * 2
        d.give("fix.json", b'{"gps": 52, "speed": 3}')
        record(d, "cam/", 10)
        d.flush()
        assert list(d.versions()) == ["fix.json"]
        assert (b"gps" in d.read("fix.json")[0]) == (not relate)
    finally:
        d.kill()


def test_the_policy_of_another_store_is_not_taken_for_a_damaged_one(stores, tmp_path):
    """Both stores give the device the same number. The new one is away when the agent starts."""
    old, new = stores
    d = Device(tmp_path, old)
    try:
        post_policy(old, {"rate": "9M"}, name=d.name)
        eventually(lambda: d.flush() or d.status()["policy_version"], timeout=60)
        d.stop()
        d.store = new
        assert enroll(d.data, new.endpoint, d.code()).returncode == 0
        new.stop()
        d.start()
        d.give("fix.json", b"{}")
        assert "policy_error" not in d.status()
    finally:
        d.kill()


def test_a_first_policy_names_the_keep_rule_of_the_last_enrolment(stores, tmp_path):
    old, new = stores
    d = keep(Device(tmp_path, old))
    try:
        assert "keep rules last only until" in enrol_at(new, d)
        record(d, "cam/", 10)
        d.flush()
        assert 'this ends keep = {"prefix":"cam/"}' in post_policy(new, {"merge": {"rate": "1M"}}, name=d.name)["warning"]
    finally:
        d.kill()
