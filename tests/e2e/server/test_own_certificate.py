"""Goal: clients get the operator's certificate, while devices keep the cluster's.

Method: a device enrols under the name localhost. Then the server gets a certificate for that name.
"""
import signal
import socket
import ssl

import pytest

from rig.edge import edge_agent
from rig.edge import edge_device
from rig import util
from rig.authorities import Holder
from rig.storage.mistakes import alarms, status
from rig.server import free_port, run_godwit


def issue(folder):
    util.run(util.need("openssl"), "req", "-x509", "-newkey", "ec", "-pkeyopt",
             "ec_paramgen_curve:P-256", "-nodes", "-days", "2", "-subj", "/CN=operator",
             "-addext", "subjectAltName=DNS:localhost,DNS:*.example.org",
             "-keyout", str(folder / "key.pem"), "-out", str(folder / "cert.pem"))


def is_trusted(store, name, ca, version=ssl.TLSVersion.TLSv1_3):
    context = ssl.create_default_context(cafile=str(ca))
    context.maximum_version = version
    with socket.create_connection(("127.0.0.1", store.port), 60) as plain:
        try:
            context.wrap_socket(plain, server_hostname=name).close()
        except ssl.SSLCertVerificationError:
            return False
    return True


@pytest.fixture
def store():
    with edge_device.tls_server(["--tls-name", "inside.test"]) as s:
        edge_agent.versioned_bucket(s)
        yield s


def add_certificate(store, folder):
    issue(folder)
    store.stop()
    store.flags += ["--tls-cert", str(folder / "cert.pem"), "--tls-key", str(folder / "key.pem")]
    store.start()


def test_local_commands_work_with_the_operators_ca_in_the_environment(store, tmp_path):
    add_certificate(store, tmp_path)
    run_godwit("user", "ls", "--data", store.data, env={"GODWIT_CA_BUNDLE": str(tmp_path / "cert.pem")}).check_returncode()


def test_clients_get_the_certificate_of_the_name_that_they_ask_for(store, tmp_path):
    add_certificate(store, tmp_path)
    for version in ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3:
        for name in "localhost", "photos.example.org":
            assert is_trusted(store, name, tmp_path / "cert.pem", version)
        for name in "inside.test", "127.0.0.1":
            assert is_trusted(store, name, store.tls_ca, version)
    issue(tmp_path)
    store.process.send_signal(signal.SIGHUP)
    util.eventually(lambda: is_trusted(store, "localhost", tmp_path / "cert.pem"))
    assert is_trusted(store, "127.0.0.1", store.tls_ca)
    util.run(edge_agent.GODWIT, "user", "ls", "--data", store.data)


def test_a_certificate_that_ends_soon_or_is_not_valid_raises_an_alarm(store, tmp_path):
    add_certificate(store, tmp_path)
    for valid, raised in (((-9, -1), True), ((-80, 10), False), ((-85, 5), True),
                          ((-700, 20), False), ((1, 90), True)):
        holder = Holder("server", host="localhost", valid=valid)
        (tmp_path / "cert.pem").write_bytes(holder.pem)
        (tmp_path / "key.pem").write_bytes(holder.key_bytes())
        store.process.send_signal(signal.SIGHUP)
        util.eventually(lambda: ("certificate-expiring" in alarms(store)) == raised)


def test_an_expired_certificate_is_critical_and_a_wrong_key_is_advice(store, tmp_path):
    def install(certificate, key, expected):
        (tmp_path / "cert.pem").write_bytes(certificate.pem)
        (tmp_path / "key.pem").write_bytes(key.key_bytes())
        store.process.send_signal(signal.SIGHUP)
        util.eventually(lambda: expected == {f["name"]: f["severity"] for f in status(store)["findings"]
                                             if f["name"].startswith("certificate") and not f["alarm"]})
        return store.raw().request("GET", path="/-/health").status

    add_certificate(store, tmp_path)
    good, expired = (Holder("server", host="localhost", valid=(-9, days)) for days in (90, -1))
    assert install(good, expired, {"certificate-unusable": "advice"}) == 200
    assert install(expired, expired, {"certificate-invalid": "critical"}) == 503
    assert install(good, good, {}) == 200


def test_a_wrong_name_is_told_with_advice_that_works(make_server, tmp_path):
    issue(tmp_path)
    cert = str(tmp_path / "cert.pem")
    s = make_server("--tls-cert", cert, "--tls-key", str(tmp_path / "key.pem"), start=False)
    s.start(wait=False)
    ask = ("user", "ls", "--data", s.data, "--ca", cert)
    util.eventually(lambda: run_godwit(
        *ask, "--endpoint", f"https://localhost:{s.port}").returncode == 0)
    assert "certificate's names in --endpoint" in run_godwit(*ask).stderr


def test_devices_deliver_and_enrol_under_the_same_name(store, tmp_path):
    url = f"https://localhost:{store.port}"
    device = edge_agent.Device(tmp_path, store, "--gateway", url)
    try:
        add_certificate(store, tmp_path)
        device.give("a", b"21.5")
        device.flush()
        device.proper({"a": b"21.5"})
    finally:
        device.kill()
    out = edge_agent.enroll(tmp_path / "new", url,
                            edge_device.enrolment_code(store, "new", "sensors"))
    assert out.returncode == 0, out.stderr


def test_a_store_with_devices_warns_without_tls_auto(store, make_server):
    edge_device.enrolment_code(store, "new", "sensors")
    assert "cannot connect" not in store.restart().log()
    store.stop()
    plain = make_server(data=store.data)
    util.eventually(lambda: "cannot connect without --tls auto" in plain.log())
    plain.stop()


def test_an_agent_that_is_an_s3_client_gets_the_operators_certificate(store, tmp_path):
    add_certificate(store, tmp_path)
    agent = edge_agent.S3Agent(tmp_path, f"https://localhost:{store.port}", "sensors",
                               store.credentials, "--s3-ca", str(tmp_path / "cert.pem"))
    try:
        agent.give("a", b"21.5")
        agent.flush()
    finally:
        agent.kill()


def test_the_clusters_certificate_has_the_admin_address_and_a_domain_that_was_given_with_a_port():
    with edge_device.tls_server(["--admin-listen", f"127.0.0.2:{free_port()}", "--domain", "s3.test:9000",
                                 "--website-domain", ".web.test", "--website-domain", "www.test."]) as server:
        for host in "photos.s3.test", "photos.web.test", "www.test":
            assert is_trusted(server, host, server.tls_ca), host
        run_godwit("user", "ls", "--data", server.data).check_returncode()
