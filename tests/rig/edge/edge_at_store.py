"""Fixtures and helpers for agents that are enrolled at a real store."""
import pytest

from rig.edge import edge_device
from rig import util
from rig.edge.edge_agent import Device, versioned_bucket


@pytest.fixture(scope="module")
def store():
    with edge_device.tls_server() as s:
        versioned_bucket(s)
        yield s


@pytest.fixture
def make_device(tmp_path, store):
    devices = []

    def make(*flags, **more):
        devices.append(Device(tmp_path, store, *flags, **more))
        return devices[-1]

    yield make
    for d in devices:
        if d.process.poll() is None:
            d.process.kill()
            d.process.wait()


def offline(device, *flags):
    """Restarts it so that it delivers only at a flush. Its one hour of delivery
    is half a day away."""
    device.stop()
    device.flags = ["--hours", util.distant_hours(), *flags]
    device.start()
