"""Goal: a device reaches its cluster through a proxy, and through another gateway
when the first is down.

Method: a fake gateway, and a proxy on the loopback that is written from RFC 9110,
1928 and 1929 and sends its answers byte by byte.
"""
import base64
import select
import socket
import socketserver
import threading

import pytest

from rig.edge import edge_at_gateway
from rig.edge.edge_agent import enroll
from rig.edge.edge_at_gateway import fill

gateway = edge_at_gateway.gateway
make_device = edge_at_gateway.make_device
LOGIN = b"edge", b"p@ss"


class Tunnel(socketserver.StreamRequestHandler):
    disable_nagle_algorithm = True

    def say(self, text):
        for byte in text:
            self.wfile.write(bytes([byte]))

    def counted(self):
        return self.rfile.read(self.rfile.read(1)[0])

    def socks(self):
        assert self.rfile.read(1) == b"\5" and 2 in self.counted()
        self.say(b"\5\2")
        assert self.rfile.read(1) == b"\1"
        if (self.counted(), self.counted()) != LOGIN:
            return self.wfile.write(b"\1\1") and None
        self.say(b"\1\0")
        head = self.rfile.read(4)
        assert head in (b"\5\1\0\1", b"\5\1\0\3")
        host = (self.counted().decode() if head[3] == 3
                else socket.inet_ntoa(self.rfile.read(4)))
        port = int.from_bytes(self.rfile.read(2), "big")
        self.say(b"\5\0\0\3\4here\0\0")
        return f"{host}:{port}"

    def http(self):
        lines = list(iter(lambda: self.rfile.readline().strip(), b""))
        if (b"Proxy-Authorization: Basic " + base64.b64encode(b":".join(LOGIN))
                not in lines):
            return self.wfile.write(b"HTTP/1.1 407 Who?\r\n\r\n") and None
        self.say(b"HTTP/1.0 200 Connection established\r\nVia: x\r\n\r\n")
        return lines[0].removeprefix(b"CONNECT ").split()[0].decode()

    def handle(self):
        target = self.socks() if self.rfile.peek(1)[0] == 5 else self.http()
        if target is None:
            return
        self.server.targets.add(target)
        with socket.create_connection(("127.0.0.1", self.server.to)) as far:
            other = {far: self.connection, self.connection: far}
            while True:
                for end in select.select(list(other), [], [])[0]:
                    data = end.recv(65536)
                    if not data:
                        return
                    other[end].sendall(data)


@pytest.fixture
def proxy(gateway):
    """Leads to the gateway, whatever is asked for."""
    with socketserver.ThreadingTCPServer(("127.0.0.1", 0), Tunnel) as server:
        server.daemon_threads = True
        server.to, server.targets = gateway.port, set()
        threading.Thread(target=server.serve_forever, args=(0.02,)).start()
        yield server
        server.shutdown()


@pytest.fixture
def dead():
    """The address of a port that is ours and refuses connections."""
    with socket.socket() as s:
        s.bind(("127.0.0.1", 0))
        yield f"127.0.0.1:{s.getsockname()[1]}"


@pytest.mark.parametrize("scheme", ["http", "socks5"])
def test_through_a_proxy(make_device, gateway, proxy, dead, tmp_path, scheme):
    at = f"127.0.0.1:{proxy.server_address[1]}"
    good, url = f"{scheme}://edge:p%40ss@{at}", f"https://{dead}"
    code, data = gateway.code(), tmp_path / "other"
    for bad, status, words in [
            (f"{scheme}://edge:hidden@{at}", 1, "a valid user and password"),
            (f"{scheme}://edge:hidden@{dead}", 1, "the proxy: "),
            (f"{scheme}://edge:hidden@127.0.0.1", 2, "--proxy: "),
            (f"ftp://edge:hidden@{at}", 2, "--proxy: ")]:
        out = enroll(data, url, code, "--proxy", bad)
        assert out.returncode == status and words in out.stderr
        assert "hidden" not in out.stderr
    assert enroll(data, url, code, "--proxy", good).returncode == 0
    named = dead.replace("127.0.0.1", "localhost")
    d = make_device("--gateway", f"https://{named}", "--proxy", good)
    sent = fill(d, 3)
    d.flush()
    d.proper(sent)
    assert proxy.targets == {dead, named}


def test_the_next_gateway_is_tried_at_once(make_device, gateway, dead):
    d = make_device()
    d.stop()
    both = f"https://{dead},{gateway.url}"
    assert enroll(d.data, both + ",", gateway.code()).returncode == 2
    assert enroll(d.data, both, gateway.code()).returncode == 0
    d.start()
    sent = fill(d, 3)
    d.flush()
    d.proper(sent)
    assert gateway.url.endswith(d.status()["gateway"])
    assert "delivery failed" not in d.text()
    gateway.stop()
    d.put("inbox/kept", b"x")
    assert d.command("flush").returncode == 1 and d.holds() == 1
    gateway.start(gateway.port)
    d.wait(lambda: d.command("flush").returncode == 0)
