"""Goal: TLS records that go in batches never stall, a handshake that waits costs nothing, and
a session is resumed only where that is safe.
Method: hand-made requests on TLS sockets, and openssl s_client."""
import contextlib
import glob
import os
import signal
import socket
import ssl
import subprocess

import pytest

from rig.authorities import Holder
from rig.s3.s3http import head_bytes, read_all
from rig.server import Server
from rig.storage.mistakes import frozen
from rig.util import MIB, blob, eventually, need, run

V12, V13 = ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3
RECORD = 16384
# Around the ends of a record, a batch, a block and a window.
SIZES = (0, 1, 300, RECORD - 1, RECORD, RECORD + 1, 2 * RECORD + 5, 8 * RECORD, 9 * RECORD + 1,
         MIB, MIB + 1, 3 * MIB + 7)
BATCHES = 132  # of a server with one loop
READY = b"GET /-/ready HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n"


class Site:
    """A server with one loop, and a certificate that can be replaced."""

    def __init__(self, folder, *flags):
        self.authority = Holder("ca")
        self.ca, self.cert, self.key = (os.path.join(folder, name) for name in ("ca", "crt", "key"))
        with open(self.ca, "wb") as file:
            file.write(self.authority.pem)
        self.certify()
        self.server = Server(flags=["--tls-cert", self.cert, "--tls-key", self.key,
                                    "--io-threads", "1", *flags], tls_ca=self.ca)
        self.s3 = self.server.raw()

    def certify(self):
        holder = Holder("server", self.authority)
        for path, text in ((self.cert, holder.pem), (self.key, holder.key_bytes())):
            with open(path, "wb") as file:
                file.write(text)
        return holder.pem.decode()

    def context(self, version=V13):
        context = ssl.create_default_context(cafile=self.ca)
        context.minimum_version = context.maximum_version = version
        return context

    def connect(self, context=None, session=None, window=None):
        plain = socket.socket()
        plain.settimeout(20)  # shorter than the server's own timeouts
        plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        if window:  # small segments keep the server's socket buffer small too
            plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_MAXSEG, 1000)
            plain.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, window)
        plain.connect(("127.0.0.1", self.server.port))
        return (context or self.context()).wrap_socket(plain, server_hostname="127.0.0.1",
                                                       session=session)

    def request(self, method, key, body=b""):
        path = f"/tls/{key}"
        length = [("Content-Length", str(len(body)))] if method == "PUT" else []
        return head_bytes(method, path, self.s3.signed_head(method, path, length)) + body

    def visit(self, context, session=None):
        """Whether the session was resumed, and the session for the next visit."""
        with self.connect(context, session) as tls:
            tls.sendall(READY)
            assert answer(tls.makefile("rb"))[0] == 200
            return tls.session_reused, tls.session

    def loop_sleeps(self):
        for path in glob.glob(f"/proc/{self.server.pid}/task/*/stat"):
            with contextlib.suppress(FileNotFoundError, ProcessLookupError), open(path) as file:
                if "(http) S" in file.read():
                    return True
        return False


def answer(file, has_body=True):
    status, length = int(file.readline().split()[1]), 0
    for line in iter(file.readline, b"\r\n"):
        assert line, "the connection ended"
        if line.lower().startswith(b"content-length:"):
            length = int(line.split(b":")[1])
    return status, file.read(length if has_body else 0)


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    s = Site(str(tmp_path_factory.mktemp("site")), "--header-timeout", "10m", "--body-rate", "0")
    s.s3.request("PUT", "tls")
    for size in SIZES:
        assert s.s3.put("tls", str(size), blob(size)).status == 200
    yield s
    s.server.close()


# Batches.
@pytest.mark.parametrize("version, window", ((V13, None), (V13, 4096), (V12, 4096)))
def test_the_last_bytes_of_every_answer_come(site, version, window):
    with site.connect(site.context(version), window=window) as tls:
        file = tls.makefile("rb")
        for size in SIZES:
            tls.sendall(site.request("HEAD", size))
            assert answer(file, has_body=False)[0] == 200
            tls.sendall(site.request("GET", size))
            assert answer(file) == (200, blob(size))
        for method, status in (("GET", 404), ("DELETE", 204)):
            tls.sendall(site.request(method, "absent"))
            assert answer(file)[0] == status


def test_pipelined_requests_are_all_answered(site):
    with site.connect() as tls:
        tls.sendall(b"".join(site.request("PUT", f"piped-{size}", blob(size)) for size in SIZES) +
                    b"".join(site.request("GET", f"piped-{size}") for size in SIZES))
        file = tls.makefile("rb")
        assert [answer(file)[0] for _ in SIZES] == [200] * len(SIZES)
        for size in SIZES:
            assert answer(file) == (200, blob(size))


def test_clients_that_do_not_read_hold_up_nobody(site):
    """They are more than the batches, so the last ones are served record by record."""
    size, context = MIB + 1, site.context()
    with contextlib.ExitStack() as stack:
        slow = [stack.enter_context(site.connect(context, window=4096))
                for _ in range(BATCHES + 4)]
        for tls in slow:
            tls.sendall(site.request("GET", size))
        eventually(site.loop_sleeps, timeout=120)
        assert site.s3.put("tls", "meanwhile", blob(MIB)).status == 200
        assert site.s3.get("tls", "meanwhile").body == blob(MIB)
        for tls in (slow[-1], slow[0]):
            with tls.makefile("rb") as file:
                assert answer(file) == (200, blob(size))


def test_transfers_that_a_limit_interrupts_come_to_their_end(site):
    site.s3.request("PUT", "paced")
    site.server.cli("limit", "set", "s3://paced", "--upload", "1MiB/s", "--download", "1MiB/s",
                    "--ca", site.ca)
    body = blob(MIB * 3 // 2)  # a second's worth is free
    assert site.s3.put("paced", "k", body).status == 200
    assert site.s3.get("paced", "k").body == body


def test_a_request_that_comes_with_a_key_update_is_answered(site):
    port = site.server.port

    def unread():
        lines = run(need("ss"), "-Htn", "state", "established", f"sport = :{port}").stdout
        return sum(int(line.split()[0]) for line in lines.splitlines())
    with subprocess.Popen([need("openssl"), "s_client", "-brief", "-connect", f"127.0.0.1:{port}"],
                          stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                          bufsize=0) as client:
        try:
            client.stdin.write(b"GET /-/ready HTTP/1.1\r\nHost: x\r\n\r\n")
            assert answer(client.stdout)[0] == 200
            eventually(site.loop_sleeps)
            with frozen(site.server):  # so that it finds both at once
                client.stdin.write(b"k\n")
                assert b"KEYUPDATE\n" in iter(client.stderr.readline, b"")
                client.stdin.write(READY)
                eventually(lambda: unread() > len(READY))
            eventually(lambda: client.poll() is not None, what="the end of the answer")
            assert b"HTTP/1.1 200" in client.stdout.read()
        finally:
            client.kill()


# Handshakes.
def begin_handshake(site):
    """A socket whose client has sent its hello, and says no more."""
    out = ssl.MemoryBIO()
    with pytest.raises(ssl.SSLWantReadError):
        site.context().wrap_bio(ssl.MemoryBIO(), out, server_hostname="127.0.0.1").do_handshake()
    plain = site.s3.socket()
    plain.sendall(out.read())
    assert plain.recv(1)
    return plain


def test_a_handshake_that_waits_lets_the_loop_sleep_and_the_server_stop(site):
    with begin_handshake(site):
        eventually(site.loop_sleeps)
        site.server.restart()


def test_a_handshake_that_waits_is_cut_at_the_header_timeout(tmp):
    site = Site(tmp, "--header-timeout", "2s")
    with contextlib.closing(site.server), begin_handshake(site) as plain:
        assert read_all(plain)[1] == "closed"


def test_the_faster_cipher_is_chosen(site):
    for version, name in ((V13, "TLS_AES_128_GCM_SHA256"), (V12, "ECDHE-ECDSA-AES128-GCM-SHA256")):
        with site.connect(site.context(version)) as tls:
            assert tls.cipher()[0] == name


# Resumption.
@pytest.mark.parametrize("version", (V12, V13))
def test_only_tls_1_3_is_resumed(site, version):
    context = site.context(version)
    resumed, session = site.visit(context)
    assert not resumed and session.has_ticket == (version == V13)
    assert site.visit(context, session)[0] == (version == V13)


def test_no_ticket_outlives_the_certificate_or_the_process(site):
    context = site.context()
    _, session = site.visit(context)
    assert session.ticket_lifetime_hint == 3600
    new = site.certify()
    os.kill(site.server.pid, signal.SIGHUP)
    eventually(lambda: ssl.get_server_certificate(("127.0.0.1", site.server.port)) == new)
    resumed, session = site.visit(context, session)
    assert not resumed
    assert site.visit(context, session)[0]
    site.server.restart()
    assert not site.visit(context, session)[0]


def test_a_resumed_session_exchanges_new_keys_and_has_no_early_data(site, tmp):
    def visit(flag):
        return subprocess.run(
            [need("openssl"), "s_client", "-ign_eof", "-connect", f"127.0.0.1:{site.server.port}",
             "-allow_no_dhe_kex", flag, os.path.join(tmp, "session")],
            input=READY, capture_output=True, timeout=60).stdout.decode()
    first = visit("-sess_out")
    assert first.count("Max Early Data: 0") == first.count("Max Early Data") > 0
    again = visit("-sess_in")
    assert "Reused, TLSv1.3" in again and "Temp Key: X25519" in again
