"""Goal: --tls-cert and --tls-key serve https and nothing else. Method: a CA and
certificate by openssl; boto3, curl and raw sockets against it. A certificate that
is renewed is served without a restart."""
import http.client
import json
import os
import shutil
import signal
import socket
import ssl
import subprocess

import pytest

from rig import authorities
from rig.authorities import issue
from rig.server import Server, run_godwit
from rig.util import MIB, blob, etag, eventually, need, run

certificates = authorities.certificates  # a fixture


@pytest.fixture(scope="module")
def tls_server(certificates):
    ca, cert, key, _ = certificates
    s = Server(flags=["--tls-cert", cert, "--tls-key", key], tls_ca=ca)
    yield s
    s.close()


@pytest.mark.parametrize("size", (10, 100000, 9 * MIB))
def test_boto3_over_https(tls_server, size):
    client = tls_server.client()
    client.create_bucket(Bucket=f"tls-{size}")
    body = blob(size)
    put = client.put_object(Bucket=f"tls-{size}", Key="k", Body=body)
    assert put["ETag"] == etag(body)
    got = client.get_object(Bucket=f"tls-{size}", Key="k")
    assert got["Body"].read() == body


def test_unsigned_trailers_over_https(tls_server):
    """boto3 sends checksums in an unsigned trailer when TLS protects it."""
    client = tls_server.client()
    client.create_bucket(Bucket="tls-trailer")
    import io
    body = blob(300000)
    client.put_object(Bucket="tls-trailer", Key="k", Body=io.BytesIO(body),
                      ChecksumAlgorithm="SHA256")
    got = client.get_object(Bucket="tls-trailer", Key="k",
                            ChecksumMode="ENABLED")
    assert got["Body"].read() == body and got["ChecksumSHA256"]


def test_curl_over_https(tls_server, certificates):
    out = run(need("curl"), "--silent", "--cacert", certificates[0],
              "-o", "/dev/null", "-w", "%{http_code}",
              f"{tls_server.endpoint}/-/ready")
    assert out.stdout == "200"


@pytest.mark.filterwarnings("ignore::DeprecationWarning")
def test_old_protocols_are_refused(tls_server):
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = False
    context.verify_mode = ssl.CERT_NONE
    context.set_ciphers("ALL:@SECLEVEL=0")
    context.minimum_version = ssl.TLSVersion.TLSv1
    context.maximum_version = ssl.TLSVersion.TLSv1_1
    with socket.create_connection(("127.0.0.1", tls_server.port), 10) as sock:
        with pytest.raises((ssl.SSLError, OSError)):
            context.wrap_socket(sock)


def test_plain_http_on_the_tls_port_is_refused(tls_server):
    with socket.create_connection(("127.0.0.1", tls_server.port), 10) as sock:
        sock.sendall(b"GET /-/ready HTTP/1.1\r\nHost: a\r\n\r\n")
        try:
            got = sock.recv(1000)
        except ConnectionResetError:
            got = b""
    assert b"200 OK" not in got
    assert tls_server.health("ready") == 200


def test_a_key_may_come_through_a_pipe(make_server, certificates, tmp):
    """It comes once: nobody is asked for another, or waited for."""
    ca, cert, key, _ = certificates
    pipe = os.path.join(tmp, "key")
    os.mkfifo(pipe)
    with subprocess.Popen(["sh", "-c", 'exec cat "$0" >"$1"', key,
                           pipe]) as writer:
        try:
            s = make_server("--tls-cert", cert, "--tls-key", pipe, tls_ca=ca)
        finally:
            writer.kill()  # it waits for ever for a server that did not start
    s.process.send_signal(signal.SIGHUP)
    assert s.health("ready") == 200
    assert s.stop() == 0
    assert "refused" not in s.log() and "msg=stopped" in s.log(), s.log()


def test_wrong_keys_and_certificates_are_refused_at_start(certificates, tmp):
    ca, cert, key, ca_key = certificates
    junk = os.path.join(tmp, "junk.pem")
    with open(junk, "w") as file:
        file.write("this is no certificate\n")
    data = os.path.join(tmp, "data")
    for flags in (["--tls-cert", cert], ["--tls-key", key],
                  ["--tls-cert", cert, "--tls-key", tmp + "/none"],
                  ["--tls-cert", junk, "--tls-key", key],
                  ["--tls-cert", cert, "--tls-key", junk],
                  ["--tls-cert", cert, "--tls-key", ca_key]):
        result = run_godwit("server", "--data", data, "--listen",
                            "127.0.0.1:0", *flags, timeout=20)
        assert result.returncode not in (0, -6, -11), (flags, result)
        assert "tls" in result.stderr.lower() or ".pem" in result.stderr, (
            flags, result.stderr)


def test_godwit_commands_over_https(tls_server, certificates):
    result = tls_server.cli("ls", check=False,
                            env={"AWS_CA_BUNDLE": certificates[0],
                                 "SSL_CERT_FILE": certificates[0]})
    assert result.returncode == 0, result.stderr
    result = tls_server.cli("ls", check=False)
    assert result.returncode != 0
    assert b"certificate" in result.stderr.lower(), result.stderr


def test_a_wrong_scheme_is_told_with_the_right_one(tls_server, server):
    for store, scheme, why in ((tls_server, "http", "does it expect https?"),
                               (server, "https", "use http://")):
        said = run_godwit("ls", "--endpoint",
                          f"{scheme}://127.0.0.1:{store.port}", env={
                              "AWS_ACCESS_KEY_ID": "a",
                              "AWS_SECRET_ACCESS_KEY": "b"})
        assert said.returncode != 0 and why in said.stderr, said


class Renewable:
    """A server whose certificate and key are replaced while it runs."""

    def __init__(self, folder, certificates):
        self.folder = folder
        self.ca, cert, key, self.ca_key = certificates
        self.cert = shutil.copy(cert, os.path.join(folder, "served.pem"))
        self.key = shutil.copy(key, os.path.join(folder, "served.key"))
        self.server = Server(flags=["--tls-cert", self.cert, "--tls-key",
                                    self.key], tls_ca=self.ca)

    def new(self, kind="rsa:2048"):
        """Texts of another certificate and its key."""
        folder = os.path.join(self.folder, "new")
        os.makedirs(folder, exist_ok=True)
        out = []
        for path in issue(folder, self.ca, self.ca_key, kind):
            with open(path) as file:
                out.append(file.read())
        return out

    def write(self, cert=None, key=None):
        for path, text in ((self.cert, cert), (self.key, key)):
            if text is not None:
                with open(path, "w") as file:
                    file.write(text)

    def shown(self):
        return ssl.get_server_certificate(("127.0.0.1", self.server.port))

    def told(self, text):
        return text in self.server.log(1000)


@pytest.fixture
def renewable(tmp, certificates):
    r = Renewable(tmp, certificates)
    yield r
    r.server.close()


@pytest.mark.parametrize("kind", ("rsa:2048", "ec"))
def test_a_renewed_certificate_is_served_on_sighup(renewable, kind):
    s = renewable.server
    kept = http.client.HTTPSConnection(
        "127.0.0.1", s.port, timeout=20,
        context=ssl.create_default_context(cafile=renewable.ca))
    kept.request("GET", "/-/ready")
    assert kept.getresponse().read() is not None
    socket_before = kept.sock
    cert, key = renewable.new(kind)
    renewable.write(cert, key)
    os.kill(s.pid, signal.SIGHUP)
    eventually(lambda: renewable.shown().strip() == cert.strip())
    kept.request("GET", "/-/ready")
    assert kept.getresponse().status == 200
    assert kept.sock is socket_before is not None, "the connection was cut"
    assert s.health("ready") == 200


def test_changed_certificates_are_found_without_a_signal(renewable):
    cert, key = renewable.new()
    renewable.write(cert, key)
    eventually(lambda: renewable.shown().strip() == cert.strip())


def test_what_does_not_fit_together_is_not_served(renewable):
    s = renewable.server
    before = renewable.shown()
    cert, key = renewable.new()
    for text, why in ((cert, "private key does not match the certificate"),
                      (cert[:len(cert) // 2], "not a certificate"),
                      ("", "not a certificate")):
        renewable.write(text)
        os.kill(s.pid, signal.SIGHUP)
        eventually(lambda: renewable.told(why), what=why)
        assert renewable.shown() == before
    os.unlink(renewable.cert)
    os.kill(s.pid, signal.SIGHUP)
    eventually(lambda: renewable.told("No such file"))
    assert renewable.shown() == before
    renewable.write(cert, key)
    os.kill(s.pid, signal.SIGHUP)
    eventually(lambda: renewable.shown().strip() == cert.strip())


@pytest.mark.parametrize("flags", ((), ("--tls", "auto")))
def test_sighup_ends_no_server(tmp, flags):
    s = Server(data=tmp, flags=flags,
               tls_ca=os.path.join(tmp, "identity/ca.crt") if flags else None)
    try:
        for times in (1, 2):
            os.kill(s.pid, signal.SIGHUP)
            eventually(lambda: s.log(1000).count("reloading") == times)
        assert s.health("ready") == 200
    finally:
        s.close()


@pytest.mark.parametrize("op, size", (("put", 100), ("mixed", 300000)))
def test_bench_over_https(tls_server, certificates, op, size):
    said = tls_server.cli("bench", op, "--size", str(size), "--objects", "4", "--parallel", "2",
                          "--requests", "12", "--duration", "10m", "--ca", certificates[0],
                          "--json")
    figures = json.loads(said.stdout)
    assert (figures["ops"], figures["errors"], figures["bytes"]) == (12, 0, 12 * size)
    assert "server_cpu_s" in figures


def test_bench_checks_the_certificate(tls_server):
    said = run_godwit("bench", "put", "--unsigned", "--endpoint", tls_server.endpoint)
    assert said.returncode != 0 and "certificate: unable to get local issuer" in said.stderr
