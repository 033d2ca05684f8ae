"""Goal: a device delivers over IPv6 and from a read-only disk, and costs little
when it is idle.

Method: an agent at a real store, with a relay between them that counts bytes, or
with its data on a file system of its own.
"""
import json
import os
import select
import shutil
import socket
import socketserver
import threading

import pytest

from rig.edge import edge_at_store
from rig.edge import edge_device
from rig import small_disk
from rig import util
from rig.edge.edge_at_store import offline
from rig.server import free_port

CLOCK = "noon"  # for tests/run.py: the count of traffic begins anew with each month

store = edge_at_store.store
make_device = edge_at_store.make_device
make_disk = small_disk.make_disk


class Relay(socketserver.BaseRequestHandler):
    def handle(self):
        count, last = 0, None
        with socket.create_connection(("127.0.0.1", self.server.to)) as far:
            other = {far: self.request, self.request: far}
            try:
                while data := (end := select.select(list(other), [], [])[0][0]
                               ).recv(65536):
                    count += len(data)
                    self.server.carried += len(data)
                    self.server.answers += end is far and last is not far
                    last = end
                    other[end].sendall(data)
            except OSError:
                pass
        self.server.counts.append(count)


class RelayServer(socketserver.ThreadingTCPServer):
    address_family = socket.AF_INET6
    daemon_threads = True


@pytest.fixture
def relay(store):
    """Leads from [::1] to the store, and counts each connection's bytes."""
    try:
        server = RelayServer(("::1", 0), Relay)
    except OSError:
        pytest.skip("this machine has no IPv6")
    with server:
        server.to, server.counts, server.answers = store.port, [], 0
        server.carried = 0
        server.url = f"https://[::1]:{server.server_address[1]}"
        threading.Thread(target=server.serve_forever, args=(0.02,)).start()
        yield server
        server.shutdown()


def test_an_idle_month_costs_less_than_a_megabyte_over_ipv6(make_device, relay):
    """A start also fetches the settings, so it costs more than an idle report."""
    d = make_device()
    d.stop()
    d.flags = ["--gateway", relay.url, "--report", "6h"]
    d.start()
    util.eventually(lambda: relay.answers >= 3)  # handshake, settings, report
    d.stop()
    util.eventually(lambda: relay.counts)
    assert 4 * 31 * max(relay.counts) < 1_000_000
    d.start()
    d.give("a", b"x")
    d.flush()
    d.proper({"a": b"x"})


def test_a_reading_a_minute_costs_less_than_30_megabytes_a_month(make_device, relay):
    d = make_device()
    d.stop()
    d.flags = ["--gateway", relay.url]
    d.start()
    util.eventually(lambda: relay.answers >= 4)  # handshake, report, settings

    def cost(deed):
        before, answers = relay.carried, relay.answers
        deed()
        util.eventually(lambda: relay.answers > answers and d.status()["objects"] == 0)
        return relay.carried - before

    # The first ones may share the line with the start's last requests.
    reading = min(cost(lambda: d.give("temp/1", b'{"t":21.5}')) for _ in range(5))
    report = cost(d.flush)
    assert report > 0 and 30 * 24 * 60 * (reading + report / 8) < 30_000_000


@pytest.mark.parametrize("connections, kept", [("100", True), ("3", False)])
def test_a_device_keeps_its_idle_connection_unless_room_is_scarce(connections, kept):
    with edge_device.tls_server(["--header-timeout", "2s"]) as s:
        s.client().create_bucket(Bucket="sensors")
        devices = [edge_device.Device(s, name, "sensors") for name in ("a", "b")]
        s.stop()
        s.flags += ["--connections", connections]
        s.start()
        for d in devices:
            assert d.ask("GET", "settings")[0] == 200
        stranger = devices[0].connect(certificate=False)
        stranger.request("GET", "/-/ready")
        stranger.getresponse().read()
        assert stranger.sock.recv(1) == b""  # the server has closed it

        def is_kept(d):
            try:
                return d.ask("GET", "settings")[0] == 200
            except OSError:
                return False

        assert all([is_kept(d) for d in devices]) == kept
        for d in devices:
            d.close()


@pytest.mark.parametrize("worn_out", [False, True])
def test_a_read_only_disk_is_delivered_from(make_disk, make_device, tmp_path, worn_out):
    disk = make_disk(16)
    d = make_device()
    offline(d)
    sent = {"small": b"x", "large": util.blob(300_000)}
    for name, body in sent.items():
        d.give(name, body)
    d.stop()
    shutil.move(d.data, disk.path)
    os.symlink(os.path.join(disk.path, "data"), d.data)
    (tmp_path / "in").mkdir()
    if worn_out:
        d.start()
        d.kill()  # which leaves its socket file
        disk.wear_out()
    else:
        disk.remount("ro")
    d.flags = ["--tail", f"app={tmp_path}/empty", "--watch", str(tmp_path / "in"),
               "--syslog", "udp://127.0.0.1:" + str(free_port()), "--cache", "1MiB"]
    d.start(wait=False)
    util.eventually(lambda: len(d.versions()) == 2)
    assert {name: d.read(name)[0] for name in sent} == sent
    d.stop()


def test_traffic_is_remembered_on_a_full_disk(make_disk, make_device):
    disk = make_disk(16)
    d = make_device()
    d.stop()
    shutil.move(d.data, disk.path)
    os.symlink(os.path.join(disk.path, "data"), d.data)
    d.start()
    d.give("large", util.blob(300_000))
    d.flush()
    disk.fill()
    used = d.status()["data_month"]
    d.stop()
    with open(os.path.join(d.data, "sync.json"), encoding="ascii") as file:
        assert json.load(file)["month_bytes"] >= used > 300_000
