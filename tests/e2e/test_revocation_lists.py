"""Goal: the revocation lists in the file of --ca are heeded.

Method: a server whose certificate comes from an intermediate authority, and the command line
as its client.
"""
import datetime
import ipaddress

import pytest
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec

from server import Server

PEM = serialization.Encoding.PEM


def day(offset):
    return datetime.datetime.now(datetime.timezone.utc) + datetime.timedelta(days=offset)


class Holder:
    """A key and its certificate."""

    def __init__(self, name, issuer=None):
        issuer = issuer or self
        self.key = ec.generate_private_key(ec.SECP256R1())
        self.name = x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME, name)])
        self.serial = x509.random_serial_number()
        self.pem = (
            x509.CertificateBuilder(issuer.name, self.name, self.key.public_key(), self.serial,
                                    day(-1), day(1))
            .add_extension(x509.BasicConstraints(name != "server", None), True)
            .add_extension(x509.SubjectAlternativeName(
                [x509.IPAddress(ipaddress.ip_address("127.0.0.1"))]), False)
            .sign(issuer.key, hashes.SHA256()).public_bytes(PEM))

    def revokes(self, *holders, until=1):
        made = x509.CertificateRevocationListBuilder(self.name, day(-2), day(until))
        for holder in holders:
            made = made.add_revoked_certificate(
                x509.RevokedCertificateBuilder(holder.serial, day(-2)).build())
        return made.sign(self.key, hashes.SHA256()).public_bytes(PEM)


ROOT, OTHER = Holder("root"), Holder("other")
MIDDLE = Holder("middle", ROOT)
SERVER = Holder("server", MIDDLE)


@pytest.fixture(scope="module")
def store(tmp_path_factory):
    folder = tmp_path_factory.mktemp("revocation")
    (folder / "root").write_bytes(ROOT.pem)
    (folder / "chain").write_bytes(SERVER.pem + MIDDLE.pem)
    (folder / "key").touch(0o600)
    (folder / "key").write_bytes(SERVER.key.private_bytes(
        PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()))
    s = Server(flags=["--tls-cert", str(folder / "chain"), "--tls-key", str(folder / "key")],
               tls_ca=str(folder / "root"))
    yield s
    s.close()


CASES = {
    "the server is revoked": (ROOT.pem + MIDDLE.revokes(SERVER), "certificate revoked"),
    "its authority is revoked": (ROOT.revokes(MIDDLE) + ROOT.pem, "certificate revoked"),
    "the list has expired": (ROOT.pem + MIDDLE.revokes(until=-1), "newer revocation list"),
    "a list is no reason to trust": (OTHER.pem + MIDDLE.revokes(), "not issued by the given CA"),
    "another is revoked": (ROOT.pem + ROOT.revokes(OTHER) + MIDDLE.revokes(OTHER), ""),
    "only another authority has a list": (ROOT.pem + OTHER.pem + OTHER.revokes(SERVER), ""),
}


@pytest.mark.parametrize("case", CASES)
def test_revocation_lists_are_heeded(store, tmp_path, case):
    text, refusal = CASES[case]
    (tmp_path / "ca").write_bytes(text)
    done = store.cli("ls", "--ca", str(tmp_path / "ca"), check=False, text=True)
    assert (done.returncode != 0) == bool(refusal) and refusal in done.stderr, done.stderr
