"""Certificate authorities, and certificates for 127.0.0.1 or a host name."""
import datetime
import ipaddress

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec

PEM = serialization.Encoding.PEM


def day(offset):
    return datetime.datetime.now(datetime.timezone.utc) + datetime.timedelta(days=offset)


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
                [x509.DNSName(host) if host
                 else x509.IPAddress(ipaddress.ip_address("127.0.0.1"))]), False)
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
