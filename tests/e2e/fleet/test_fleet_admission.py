"""Goal: however many devices come at once, other clients find room and memory stays
bounded; and whoever was refused gets in when there is room again. Method: connections
that greet a server as agents do, and batches whose bodies are held back."""
import http.client
import signal
import socket
import ssl

import pytest

from rig.edge import edge_device
from rig.edge.edge_device import STORED, Item
from rig.util import MIB, eventually

AGENT_SUITES = ":".join(f"ECDHE-{key}-{cipher}" for key in ("ECDSA", "RSA") for cipher in (
    "AES128-GCM-SHA256", "AES256-GCM-SHA384", "CHACHA20-POLY1305"))


def as_agent(server, device=None):
    """A connection, or None if the server refuses it."""
    context = ssl.create_default_context(cafile=server.tls_ca)
    context.maximum_version = ssl.TLSVersion.TLSv1_2
    # An agent's suites end with the one that signals safe renegotiation. A recent OpenSSL
    # sends that only if it may speak TLS 1.0.
    context.minimum_version = ssl.TLSVersion.MINIMUM_SUPPORTED
    context.set_ciphers(AGENT_SUITES + ":@SECLEVEL=0")
    if device:
        context.load_cert_chain(device.path("cert.pem"), device.path("key.pem"))
    try:
        return context.wrap_socket(socket.create_connection(("127.0.0.1", server.port), 20),
                                   server_hostname="127.0.0.1")
    except (ssl.SSLError, ConnectionError):
        return None


def test_devices_leave_a_quarter_of_the_connections_to_others():
    with edge_device.tls_server(["--connections", "40"]) as s:
        for _ in range(2):
            agents = [eventually(lambda: as_agent(s)) for _ in range(30)]
            assert as_agent(s) is None
            assert s.raw().request("GET").status == 200
            for agent in agents:
                agent.sendall(b"GET /-/ready HTTP/1.1\r\nHost: a\r\n\r\n")
                assert agent.recv(100).startswith(b"HTTP/1.1 200")
                agent.close()
        assert s.metrics()["godwit_connections_refused_total"] >= 2
        assert "devices have their share of --connections" in s.log(1000)


def test_the_longest_headers_of_an_agent_fit_its_connection():
    with edge_device.tls_server() as s:
        s.client().create_bucket(Bucket="sensors")
        d = edge_device.Device(s, "a", "sensors", "--read")
        connection = http.client.HTTPConnection("127.0.0.1")
        connection.sock = as_agent(s, d)
        path = "/sensors/a/" + "%C3%A4" * 511
        headers = {f"x-amz-meta-{n:02}": "v" * 30 for n in range(64)}
        headers["content-type"] = "a/" + "b" * 1000
        connection.request("PUT", path, bytes(MIB), headers)
        reply = connection.getresponse()
        assert (reply.status, reply.read()) == (200, b"")
        connection.request("GET", path)
        reply = connection.getresponse()
        assert reply.read() == bytes(MIB)
        assert {name: reply.headers[name] for name in headers} == headers
        d.close()


@pytest.mark.parametrize("first_bytes", [b"", b"\x16\x03\x01"])
def test_a_connection_without_a_whole_hello_is_closed(first_bytes):
    with edge_device.tls_server(["--header-timeout", "1s"]) as s, \
            socket.create_connection(("127.0.0.1", s.port), 20) as sock:
        sock.sendall(first_bytes)
        while sock.recv(100):
            pass
        eventually(lambda: s.metrics()["godwit_connections"] == 1)


def announce(device, size):
    """Sends the head of a batch. Returns the connection and the answer's status."""
    connection = device.connect()
    connection.putrequest("POST", "/-/edge/v1/batch")
    connection.putheader("Content-Length", str(size))
    connection.putheader("Expect", "100-continue")
    connection.endheaders()
    return connection, int(connection.sock.recv(1000).split()[1])


def test_batches_take_at_most_half_of_the_memory():
    with edge_device.tls_server(["--memory", "32MiB", "--body-rate", "0"]) as s:
        s.client().create_bucket(Bucket="sensors")
        d = edge_device.Device(s, "a", "sensors")
        large = [Item(n, f"a/{n}", bytes(3000)) for n in (2, 3)]
        held = []
        for n in range(8):  # each may have an eighth
            other = edge_device.Device(s, f"b{n}", "sensors")
            held += [announce(other, MIB) for _ in range(2)]
            assert announce(other, MIB)[1] == 503
            other.close()
        assert [status for _, status in held] == [100] * 16

        status, body = d.ask("POST", "batch", edge_device.encode(large, 1))
        assert status == 503 and b"busy" in body
        assert s.metrics()["godwit_batches_refused_total"] == 9
        assert d.batch([Item(1, "a/1", b"small")]) == {1: STORED}
        assert list(s.raw().list_keys("sensors")) == ["a/1"]

        held.pop()[0].close()
        eventually(lambda: d.ask("POST", "batch", edge_device.encode(large, 1))[0] == 200)
        assert list(s.raw().list_keys("sensors")) == ["a/1", "a/2", "a/3"]
        assert announce(d, MIB)[1] == 100  # the delivered batch has given its room back
        for connection, _ in held:
            connection.close()
        d.close()


def test_a_server_that_stops_begins_no_backlog():
    with edge_device.tls_server(["--stop-delay", "5m"]) as s:
        s.client().create_bucket(Bucket="sensors")
        d = edge_device.Device(s, "a", "sensors")
        backlog = [Item(n, f"a/{n}", b"x") for n in range(1, 33)]
        assert set(d.batch(backlog[:16]).values()) == {STORED}
        s.process.send_signal(signal.SIGTERM)
        eventually(lambda: s.raw().request("GET", path="/-/ready").status == 503)
        status, body = d.ask("POST", "batch", edge_device.encode(backlog[16:], 17))
        assert status == 503 and b"stopping" in body
        d.disconnect()
        assert d.batch(backlog[16:17]) == {17: STORED}
        d.close()
        s.kill9()
