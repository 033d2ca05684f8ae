"""Debian's slapd on loopback: plain LDAP with StartTLS on one port, and ldaps on
another. It accepts a DN with an empty password, as Active Directory does."""
import base64
import datetime
import ipaddress
import shutil
import socket
import subprocess
import tempfile
import time

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec

BASE = "dc=example,dc=org"
ADMIN, READER = f"cn=admin,{BASE}", f"cn=reader,{BASE}"
READER_PASSWORD = "the reader's password"
SIZE_LIMIT = 20  # entries that one search of the reader gets

CONFIG = """
include /etc/ldap/schema/core.schema
include /etc/ldap/schema/cosine.schema
include /etc/ldap/schema/nis.schema
include /etc/ldap/schema/inetorgperson.schema
attributetype (1.2.840.113556.1.4.221 NAME 'sAMAccountName' EQUALITY caseIgnoreMatch
    SYNTAX 1.3.6.1.4.1.1466.115.121.1.15)
attributetype (1.2.840.113556.1.4.656 NAME 'userPrincipalName' EQUALITY caseIgnoreMatch
    SYNTAX 1.3.6.1.4.1.1466.115.121.1.15)
attributetype (1.2.840.113556.1.4.8 NAME 'userAccountControl' EQUALITY integerMatch
    SYNTAX 1.3.6.1.4.1.1466.115.121.1.27)
attributetype (1.2.840.113556.1.4.159 NAME 'accountExpires' EQUALITY integerMatch
    SYNTAX 1.3.6.1.4.1.1466.115.121.1.27)
modulepath /usr/lib/ldap
moduleload back_mdb
moduleload ppolicy
allow bind_anon_dn
sizelimit {limit}
TLSCertificateFile {folder}/server.pem
TLSCertificateKeyFile {folder}/server.key
database mdb
dbnosync
suffix "{base}"
rootdn "{admin}"
rootpw secret
directory {folder}
overlay ppolicy
access to attrs=userPassword by anonymous auth by * none
{hidden}access to * by dn.exact="{reader}" read by anonymous auth by * none
"""


def read(name):
    with open(name, "rb") as file:
        return file.read()


def write_certificate(stem, issuer=None):
    """A certificate for 127.0.0.1, in STEM.pem and STEM.key. It is self-signed, unless
    @issuer is the stem of an authority."""
    signer = key = ec.generate_private_key(ec.SECP256R1())
    above = name = x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME,
                                                 "server" if issuer else "test")])
    if issuer:
        signer = serialization.load_pem_private_key(read(issuer + ".key"), None)
        above = x509.load_pem_x509_certificate(read(issuer + ".pem")).subject
    now = datetime.datetime.now(datetime.timezone.utc)
    day = datetime.timedelta(days=1)
    certificate = (
        x509.CertificateBuilder(above, name, key.public_key(),
                                x509.random_serial_number(), now - day, now + day)
        .add_extension(x509.BasicConstraints(not issuer, None), True)
        .add_extension(x509.SubjectAlternativeName(
            [x509.IPAddress(ipaddress.ip_address("127.0.0.1"))]), False)
        .sign(signer, hashes.SHA256()))
    pem = serialization.Encoding.PEM
    with open(stem + ".pem", "wb") as file:
        file.write(certificate.public_bytes(pem))
    with open(stem + ".key", "wb") as file:
        file.write(key.private_bytes(pem, serialization.PrivateFormat.PKCS8,
                                     serialization.NoEncryption()))
    return stem + ".pem"


def write_revocations(stem, path, revoked, days_left=1):
    """Writes the certificate of write_certificate to @path, followed by its authority's
    revocation list, which names the certificates in the files @revoked."""
    now = datetime.datetime.now(datetime.timezone.utc)
    then = now - datetime.timedelta(days=2)
    authority = read(stem + ".pem")
    made = x509.CertificateRevocationListBuilder(
        x509.load_pem_x509_certificate(authority).subject, then,
        now + datetime.timedelta(days=days_left))
    for name in revoked:
        made = made.add_revoked_certificate(x509.RevokedCertificateBuilder(
            x509.load_pem_x509_certificate(read(name)).serial_number, then).build())
    key = serialization.load_pem_private_key(read(stem + ".key"), None)
    with open(path, "wb") as file:
        file.write(authority + made.sign(key, hashes.SHA256()).public_bytes(
            serialization.Encoding.PEM))
    return str(path)


def person_dn(name):
    return f"uid={name},ou=people,{BASE}"


def group_dn(name):
    return f"cn={name},ou=groups,{BASE}"


def person(name, dn=None, **more):
    """An entry whose password is NAME-password."""
    return {"dn": dn or person_dn(name),
            "objectClass": ["inetOrgPerson", "extensibleObject"], "uid": name,
            "cn": name, "sn": name, "userPassword": f"{name}-password", **more}


def group(name, *members):
    return {"dn": group_dn(name), "objectClass": "groupOfNames", "cn": name,
            "member": [ADMIN, *members]}


def ldif(entry):
    return "".join(
        f"{name}: {value}\n" if name in ("changetype", "replace") else
        f"{name}:: {base64.b64encode(value.encode()).decode()}\n"
        for name, values in entry.items()
        for value in ([values] if isinstance(values, str) else values)) + "\n"


class Slapd:
    def __init__(self, port, tls_port):
        self.folder = tempfile.mkdtemp(prefix="godwit-slapd.")
        self.ports = port, tls_port
        self.url = f"ldap://127.0.0.1:{port}"
        self.tls_url = f"ldaps://127.0.0.1:{tls_port}"
        # OpenSSL 3.5 does not look for a self-signed certificate in revocation lists.
        self.ca = write_certificate(f"{self.folder}/ca")
        self.certificate = write_certificate(f"{self.folder}/server", f"{self.folder}/ca")
        self.password_file = f"{self.folder}/password"
        with open(self.password_file, "w") as file:
            file.write(READER_PASSWORD + "\n")
        self.configure()
        self.process = None
        self.start()
        self.add({"dn": BASE, "objectClass": ["dcObject", "organization"],
                  "dc": "example", "o": "example"},
                 *({"dn": f"ou={ou},{BASE}", "objectClass": "organizationalUnit",
                    "ou": ou} for ou in ("people", "groups")),
                 {"dn": READER, "objectClass": "person", "cn": "reader",
                  "sn": "reader", "userPassword": READER_PASSWORD})

    def configure(self, *hidden):
        with open(f"{self.folder}/slapd.conf", "w") as file:
            file.write(CONFIG.format(folder=self.folder, base=BASE, admin=ADMIN,
                                     reader=READER, limit=SIZE_LIMIT, hidden="".join(
                                         f"access to {what} by * none\n" for what in hidden)))

    def hide(self, *hidden):
        """Starts again, and shows the reader all but these targets of access rules."""
        self.stop()
        self.configure(*hidden)
        self.start()

    def start(self):
        self.process = subprocess.Popen(
            ["/usr/sbin/slapd", "-d", "0", "-f", f"{self.folder}/slapd.conf",
             "-h", f"{self.url} {self.tls_url}"], stdin=subprocess.DEVNULL)
        end = time.monotonic() + 120
        for port in self.ports:
            while True:
                assert self.process.poll() is None, "slapd did not start"
                assert time.monotonic() < end, "slapd does not listen"
                with socket.socket() as probe:
                    if probe.connect_ex(("127.0.0.1", port)) == 0:
                        break
                time.sleep(0.02)

    def stop(self):
        self.process.terminate()
        self.process.wait()

    def close(self):
        self.stop()
        shutil.rmtree(self.folder)

    def add(self, *entries):
        """Adds entries, or changes those that have a changetype."""
        done = subprocess.run(
            ["ldapmodify", "-a", "-x", "-H", self.url, "-D", ADMIN, "-w", "secret"],
            input="".join(map(ldif, entries)), text=True, capture_output=True,
            timeout=120)
        assert done.returncode == 0, done.stderr

    def replace(self, dn, name, values):
        self.add({"dn": dn, "changetype": "modify", "replace": name, name: values})

    def delete(self, dn):
        self.add({"dn": dn, "changetype": "delete"})

    def flags(self, url=None):
        """For godwit provider add."""
        return ["--ldap", url or self.url, "--base", BASE, "--bind-dn", READER,
                "--bind-password-file", self.password_file]
