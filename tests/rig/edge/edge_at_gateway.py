"""Fixtures and helpers for agents that are enrolled at the fake gateway."""
import pytest

from rig.edge import edge_gateway
from rig import util
from rig.edge.edge_agent import FakeDevice as Device


@pytest.fixture
def gateway(tmp_path):
    g = edge_gateway.Gateway(tmp_path)
    yield g
    g.stop()


@pytest.fixture
def make_device(tmp_path, gateway):
    devices = []

    def make(*flags):
        devices.append(Device(tmp_path, gateway, *flags))
        return devices[-1]

    yield make
    for d in devices:
        if d.process.poll() is None:
            d.process.kill()
            d.process.wait()


def fill(device, count, size=300, **fields):
    sent = {}
    for i in range(count):
        key = f"inbox/r/{i:05}"
        sent[key] = util.blob(size + i % 7, seed=i)
        device.put(key, sent[key], **fields)
    return sent


def cut(handler, body):
    """Not a byte, and the connection is closed."""
    handler.close_connection = True
    handler.connection.close()
