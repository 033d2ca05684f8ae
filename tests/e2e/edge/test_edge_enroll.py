"""A device is enrolled by a code, once, and only with the cluster that made the code.

The gateway is the fake of edge_gateway.py.
"""
import datetime
import json
import os
import stat

import pytest

from rig.edge import edge_at_gateway
from rig.edge import edge_gateway
from rig.edge.edge_agent import enroll
from rig.edge.edge_at_gateway import cut

gateway = edge_at_gateway.gateway


def test_a_device_is_enrolled_once_by_a_code(gateway, tmp_path):
    data = tmp_path / "data"
    code = gateway.code()
    out = enroll(data, gateway.url, f" {code}\r")  # as it is pasted
    assert out.returncode == 0, out.stderr
    assert out.stdout == "enrolled as dev1\n"
    identity = data / "identity"
    assert sorted(os.listdir(identity)) == [
        "ca.pem", "cert.pem", "device.json", "key.pem", "settings.json"]
    assert stat.S_IMODE(os.stat(identity / "key.pem").st_mode) == 0o600
    assert json.loads((identity / "settings.json").read_text()) == \
        gateway.settings
    assert json.loads((identity / "device.json").read_text()).items() > {
        "gateway": gateway.url, "device": "dev1", "number": 1}.items()
    assert not (data / "identity.new").exists()
    before = (identity / "key.pem").read_bytes()
    # The same code again changes nothing.
    out = enroll(data, gateway.url, code)
    assert out.stdout == "enrolled as dev1\n", out.stderr
    assert (identity / "key.pem").read_bytes() == before
    # A new code replaces all.
    out = enroll(data, gateway.url, gateway.code())
    assert out.stdout == "enrolled as dev2\n", out.stderr
    assert (identity / "key.pem").read_bytes() != before
    assert not (data / "identity.new").exists()


def test_an_enrolment_unheard_is_done_by_the_same_code(gateway, tmp_path):
    data = tmp_path / "data"
    code = gateway.code()

    def unheard(handler, body):
        handler.wfile, wire = open(os.devnull, "wb"), handler.wfile
        gateway.enroll(handler, json.loads(body))
        handler.wfile = wire
        cut(handler, body)

    gateway.fault = lambda h, path: unheard if path.endswith("enroll") else None
    out = enroll(data, gateway.url, code)
    assert out.returncode == 1 and "closed" in out.stderr
    assert os.listdir(data / "identity.new") == ["key.pem"]
    gateway.fault = None
    out = enroll(data, gateway.url, code)
    assert out.stdout == "enrolled as dev1\n", out.stderr
    assert gateway.numbers == 1
    # From another device the code is worth nothing.
    out = enroll(tmp_path / "thief", gateway.url, code)
    assert out.returncode == 1 and "used" in out.stderr


def test_an_impostor_learns_nothing(gateway, tmp_path):
    impostor = edge_gateway.Gateway(tmp_path)
    out = enroll(tmp_path / "data", impostor.url, gateway.code())
    assert out.returncode == 1 and "impostor" in out.stderr
    assert ("POST", "/-/edge/v1/enroll") not in impostor.requests
    impostor.stop()


@pytest.mark.parametrize("what,word", [
    (dict(names=("127.0.0.2",)), "does not name the host"),
    (dict(names=()), "does not name the host"),
    (dict(purpose=edge_gateway.ExtendedKeyUsageOID.CLIENT_AUTH),
     "not a server certificate"),
    (dict(start=datetime.datetime(2020, 1, 1)), "has expired"),
])
def test_a_certificate_must_be_for_this_server(tmp_path, what, word):
    ca = edge_gateway.Ca(tmp_path)
    g = edge_gateway.Gateway(tmp_path, ca, server_pem=ca.server(**what))
    out = enroll(tmp_path / "data", g.url, g.code())
    assert out.returncode == 1 and word in out.stderr, out.stderr
    assert ("POST", "/-/edge/v1/enroll") not in g.requests
    g.stop()


def test_a_clock_that_is_behind_is_no_reason_to_refuse(tmp_path):
    """A device without a battery goes on where it stopped, and then meets a
    certificate that was made meanwhile."""
    ca = edge_gateway.Ca(tmp_path)
    later = datetime.datetime.now(datetime.UTC) + edge_gateway.DAY * 70
    g = edge_gateway.Gateway(tmp_path, ca, server_pem=ca.server(start=later))
    out = enroll(tmp_path / "data", g.url, g.code())
    assert out.returncode == 0, out.stderr
    g.stop()


def test_a_ca_is_believed_by_its_key(tmp_path):
    """The cluster exchanges its certificate; devices keep the one they know."""
    ca = edge_gateway.Ca(tmp_path, start=datetime.datetime(1990, 1, 1))
    g = edge_gateway.Gateway(tmp_path, ca)
    out = enroll(tmp_path / "data", g.url, g.code())
    assert out.returncode == 0, out.stderr
    g.stop()


def test_enrolment_says_what_is_wrong(gateway, tmp_path):
    good = gateway.code()
    data = tmp_path / "data"
    for url, code, word, status in [
            (gateway.url, "gwj1" + good[4:], "gwe1.", 2),
            (gateway.url, good[:-1], "characters", 2),
            (gateway.url, good[:20] + "!" + good[21:], "invalid character", 2),
            ("http://example.org", good, "--insecure", 2),
            ("https://127.0.0.1:1", good, "Connection refused", 1),
            (f"http://127.0.0.1:{gateway.port}", good, "", 1)]:
        out = enroll(data, url, code)
        assert out.returncode == status, out.stderr
        assert word in out.stderr
        assert good[-22:] not in out.stderr  # the secret is never shown

    def html(handler, path):
        return path.endswith("enroll") and (
            lambda h, body: h.answer(200, b"<html>Please log in</html>"))
    gateway.fault = html
    out = enroll(data, gateway.url, good)
    assert out.returncode == 2 and "valid enrolment" in out.stderr
    assert not (data / "identity").exists()
    gateway.fault = None
    assert enroll(data, gateway.url, good).returncode == 0
