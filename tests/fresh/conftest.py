"""Fixtures of the tests that run the manual's commands on a fresh Debian."""
import os
import sys

import pytest

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[:0] = [HERE, os.path.join(HERE, "../cluster"), os.path.join(HERE, "../e2e"),
                os.path.dirname(HERE)]

import debian  # noqa: E402
import virtual  # noqa: E402
from documented import Documents  # noqa: E402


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
