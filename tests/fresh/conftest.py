"""Fixtures of the tests that run the manual's commands on a fresh Debian."""
import pytest

import debian
import virtual
from rig.documented import Documents


@pytest.fixture(scope="session")
def docs():
    return Documents()


@pytest.fixture
def folder():
    with debian.scratch() as path:
        yield path


@pytest.fixture(scope="session")
def disk():
    with debian.scratch() as path:
        virtual.make_disk(path)
        yield path


@pytest.fixture(scope="module")
def machine(disk):
    """A new virtual machine. Its checkout has packaging/ and this machine's packages."""
    machine = virtual.VirtualMachine(disk)
    try:
        machine.until("nm-online")
        machine.receive_packages()
        yield machine
    finally:
        machine.close()
