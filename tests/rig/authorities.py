"""Certificate authorities, and certificates for 127.0.0.1 or a host name."""
import datetime
import ipaddress
import os

import pytest
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec

from rig.util import need, run

PEM = serialization.Encoding.PEM


def day(offset):
    return datetime.datetime.now(datetime.timezone.utc) + datetime.timedelta(days=offset)


def name_of(host):
    try:
        return x509.IPAddress(ipaddress.ip_address(host))
    except ValueError:
        return x509.DNSName(host)


class Holder:
    """A key and its certificate."""

    def __init__(self, name, issuer=None, host=None, valid=(-1, 1)):
        issuer = issuer or self
        self.key = ec.generate_private_key(ec.SECP256R1())
        self.name = x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME, name)])
        self.serial = x509.random_serial_number()
        is_ca = name != "server"
        # Python 3.13 refuses a chain without the key's usage and identifiers.
        self.pem = (
            x509.CertificateBuilder(issuer.name, self.name, self.key.public_key(), self.serial,
                                    *map(day, valid))
            .add_extension(x509.BasicConstraints(is_ca, None), True)
            .add_extension(x509.KeyUsage(True, False, False, False, False, is_ca, is_ca,
                                         False, False), True)
            .add_extension(x509.SubjectKeyIdentifier.from_public_key(self.key.public_key()), False)
            .add_extension(x509.AuthorityKeyIdentifier.from_issuer_public_key(
                issuer.key.public_key()), False)
            .add_extension(x509.SubjectAlternativeName(
                [name_of(host or "127.0.0.1")]), False)
            .sign(issuer.key, hashes.SHA256()).public_bytes(PEM))

    def key_bytes(self, encoding=PEM):
        return self.key.private_bytes(encoding, serialization.PrivateFormat.PKCS8,
                                      serialization.NoEncryption())

    def revokes(self, *holders, until=1):
        made = x509.CertificateRevocationListBuilder(self.name, day(-2), day(until))
        for holder in holders:
            made = made.add_revoked_certificate(
                x509.RevokedCertificateBuilder(holder.serial, day(-2)).build())
        return made.sign(self.key, hashes.SHA256()).public_bytes(PEM)


def issue(folder, ca, ca_key, kind="rsa:2048"):
    """A certificate for 127.0.0.1, and its key."""
    openssl = need("openssl")

    def path(name):
        return os.path.join(folder, name)

    options = (["ec", "-pkeyopt", "ec_paramgen_curve:P-256"]
               if kind == "ec" else [kind])
    run(openssl, "req", "-newkey", *options, "-nodes", "-keyout",
        path("key.pem"), "-out", path("csr.pem"), "-subj", "/CN=127.0.0.1")
    with open(path("ext"), "w") as file:
        file.write("subjectAltName=IP:127.0.0.1,DNS:localhost\n")
    run(openssl, "x509", "-req", "-in", path("csr.pem"), "-CA", ca, "-CAkey",
        ca_key, "-CAcreateserial", "-out", path("cert.pem"), "-days", "1",
        "-extfile", path("ext"))
    return path("cert.pem"), path("key.pem")


@pytest.fixture(scope="module")
def certificates(tmp_path_factory):
    folder = tmp_path_factory.mktemp("tls")
    ca, ca_key = str(folder / "ca.pem"), str(folder / "ca.key")
    run(need("openssl"), "req", "-x509", "-newkey", "rsa:2048", "-nodes",
        "-keyout", ca_key, "-out", ca, "-days", "2", "-subj", "/CN=test ca",
        "-addext", "keyUsage=keyCertSign")
    return ca, *issue(str(folder), ca, ca_key), ca_key
