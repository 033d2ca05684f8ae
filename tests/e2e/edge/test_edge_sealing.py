"""Goal: after its enrolment, no server can make a device seal for somebody else.

Method: a fake gateway, which has the CA's key, changes its answers. A real store shows
what an operator sees. docs/reference/SECURITY.md names these tests.
"""
import json
import pathlib
import re

import pytest

from rig.edge import edge_device
from rig.edge import edge_gateway
from rig import util
from rig.edge.edge_agent import Device, FakeDevice, enroll, versioned_bucket

OTHER = edge_device.AGE
SECRET = b"the reading is 21.5"


@pytest.fixture
def gateway(tmp_path):
    g = edge_gateway.Gateway(tmp_path)
    yield g
    g.stop()


@pytest.fixture
def make(tmp_path, gateway):
    devices = []

    def start(*flags):
        devices.append(FakeDevice(tmp_path, gateway, *flags))
        return devices[-1]

    yield start
    for d in devices:
        d.kill()


def restart(device):
    """An agent asks for its settings at each start."""
    device.stop()
    device.start()


def key_ids(device):
    """Delivers an object that the owner can open, and returns the ids of its recipients."""
    device.put("inbox/k", SECRET)
    device.flush()
    envelope = device.gateway.newest("inbox/k")
    assert device.open(envelope) == SECRET and SECRET not in envelope
    return [envelope[20 + 88 * i:][:8] for i in range(envelope[18])]


def obey(device, version, policy, **more):
    """The agent that applies the policy has then also seen the settings that came with it."""
    device.stop()
    device.gateway.order_policy(version, policy, **more)
    device.start()
    device.wait(lambda: device.status()["policy_version"] == version)


def identity(device):
    return {p.name: p.read_bytes() for p in pathlib.Path(device.data, "identity").iterdir()}


def test_later_settings_change_nothing(make, gateway):
    d = make()
    enrolled, files, owner = dict(gateway.settings), identity(d), key_ids(d)
    for version, (setting, change) in enumerate([
        ("recipients", {"recipients": [OTHER]}),
        ("seal mode", {"format": "cluster", "recipients": [OTHER]}),
        ("recipients", {"recipients": [*enrolled["recipients"], OTHER]}),
        ("names setting", {"names": True}),
        ("bucket", {"bucket": "public"}),
        ("prefix", {"prefix": "public/"}),
    ], 1):
        gateway.settings = {**enrolled, **change}
        obey(d, version, {})
        d.wait(lambda: gateway.reports and gateway.reports[-1]["policy_version"] == version)
        assert f"keeps the {setting} of" in gateway.reports[-1]["settings_error"]
        assert gateway.reports[-1]["recipients"] == enrolled["recipients"]
        restart(d)
        assert key_ids(d) == owner and identity(d) == files
        assert d.status()["below"] == "inbox/"
    gateway.settings = enrolled
    obey(d, 9, {})
    assert "settings_error" not in d.status()


def test_a_policy_cannot_choose_recipients(make, gateway):
    d = make()
    owner = key_ids(d)
    obey(d, 1, {"zstd": False})
    for version, field in enumerate(["recipient", "recipients", "format", "seal", "names"], 2):
        gateway.order_policy(version, {field: OTHER})
        restart(d)
        d.wait(lambda: f"{field}: not known" in d.status().get("policy_error", ""))
    assert key_ids(d) == owner


def test_no_policy_brings_back_redacted_metadata(make, gateway):
    d = make("--redact-metadata", "Serial")
    for version, names, kept in (1, ["site"], {}), (2, [], {"x-amz-meta-site": "north"}):
        obey(d, version, {"redact": {"metadata": names}})
        d.put("inbox/k", SECRET, x_amz_meta_serial="SN-4711", x_amz_meta_site="north")
        d.flush()
        assert gateway.objects["inbox/k"][-1][2] == kept
    assert b"SN-4711" not in d.spool()


def test_the_key_for_local_reads_is_the_agents_own(make, gateway):
    d = make()
    owner, = key_ids(d)
    obey(d, 1, {"local_read": True})
    first = key_ids(d)
    restart(d)
    second = key_ids(d)
    assert len(first) == len(second) == 2 and first[0] == second[0] == owner
    assert first[1] != second[1]
    assert all(r["recipients"] == gateway.settings["recipients"] for r in gateway.reports)


def test_a_renewal_changes_only_the_certificate(make, gateway, tmp_path):
    other, issuer = edge_gateway.Ca(tmp_path), []

    def renew(handler, body):
        handler.answer(200, json.dumps({
            "certificate": issuer[-1].device(json.loads(body)["request"], 1).decode(),
            "ca": edge_gateway.pem(other.cert).decode(),
            "key": edge_gateway.key_pem(other.key).decode(),
            "settings": {"bucket": "inbox", "recipients": [OTHER]}}).encode())

    gateway.cert_days = 1.2  # one of them has passed
    gateway.fault = lambda handler, path: path.endswith("/renew") and renew
    issuer.append(other)
    d = make()
    d.wait(lambda: "sent no new certificate" in d.text())
    before = identity(d)
    assert before["ca.pem"] == edge_gateway.pem(gateway.ca.cert)
    issuer.append(gateway.ca)
    restart(d)
    d.wait(lambda: "the certificate was renewed" in d.text())
    assert [name for name, text in identity(d).items() if text != before[name]] == ["cert.pem"]


def test_enrolment_refuses_weaker_settings(gateway, tmp_path):
    data = tmp_path / "data"
    out = enroll(data, gateway.url, gateway.code() + "." + edge_gateway.url64(bytes(32)))
    assert out.returncode == 1 and "the server asks for plain names" in out.stderr
    gateway.settings["recipients"] = [OTHER + "\r\x1b[K"]
    out = enroll(data, gateway.url, gateway.code())
    assert out.returncode == 1 and "an invalid public key" in out.stderr
    assert not (data / "identity").exists()
    gateway.settings["recipients"] = [OTHER]
    assert enroll(data, gateway.url, gateway.code()).stderr == f"seals to {OTHER}\n"
    gateway.settings["format"] = "cluster"
    assert "the cluster can read" in enroll(data, gateway.url, gateway.code()).stderr


def test_the_devices_own_recipient_wins(make, gateway):
    d = make()
    owner, d.flags = key_ids(d), ["--recipient", *gateway.settings["recipients"]]
    d.stop()
    gateway.settings.update(recipients=[OTHER], format="cluster")
    assert enroll(d.data, gateway.url, gateway.code()).returncode == 0
    d.start()
    assert key_ids(d) == owner and d.status()["recipients"] == d.flags[1:]


def test_an_unused_code_does_not_unseal_a_device(tmp_path):
    with edge_device.tls_server() as store:
        versioned_bucket(store)
        d = Device(tmp_path, store)

        def shown():
            return edge_device.edge(store, "show", d.name)

        def alarms():
            return store.cli("status", "--ca", store.tls_ca, check=False).stdout.decode()

        try:
            owner, = d.status()["recipients"]
            out = store.cli("edge", "enroll", d.name, "--bucket", "sensors", "--seal", "cluster",
                            "--ca", store.tls_ca, text=True)
            assert "has the new rights from now on" in out.stderr
            code = out.stdout.split()[-1]
            restart(d)
            util.eventually(lambda: "keeps the seal mode of its enrolment" in shown())
            assert re.findall("seals to +(.*)", shown()) == [owner]
            util.eventually(lambda: "ignores settings" in alarms())
            restart(d)
            d.give("k", SECRET)
            d.flush()
            assert d.read("k")[0] == SECRET
            # Whoever has the device can accept the change.
            d.stop()
            assert enroll(d.data, d.url, code).returncode == 0
            d.start()
            util.eventually(lambda: "ignores settings" not in alarms())
            util.eventually(lambda: "note" not in shown())
            assert owner not in shown()
        finally:
            d.kill()


def test_a_backlog_keeps_the_terms_that_it_was_accepted_on(tmp_path):
    with edge_device.tls_server() as store:
        versioned_bucket(store)
        d = Device(tmp_path, store, seal="cluster")
        try:
            d.seal = "end-to-end"
            d.recipient = re.search("age1[a-z0-9]+", pathlib.Path(d.owner).read_text()).group()
            d.code()  # the device goes on sealing to the cluster
            for name, body in ("small", SECRET), ("large", util.blob(300000)):
                d.give(name, body)
                d.flush()
                assert store.boto.get_object(
                    Bucket="sensors", Key=d.key(name))["Body"].read() == body
            d.stop()
            d.rights = ("--names", d.owner)
            assert enroll(d.data, d.url, d.code()).returncode == 0
            edge_device.edge(store, "revoke", d.name)
            d.start()
            d.give("private", SECRET)
            d.stop()
            d.rights = ()
            code = d.code()
            for flags in (), ("--backlog", "drop"):
                out = enroll(d.data, d.url, code, *flags)
                assert out.returncode != 0 and "names of 1 objects" in out.stderr
            assert enroll(d.data, d.url, code, "--backlog", "move").returncode == 0
            d.start()
            d.flush()
            assert d.read("private")[0] == SECRET
        finally:
            d.kill()
