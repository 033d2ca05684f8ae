"""Starts an agent again: without a link, in another boot, or with another clock."""
import socket
import subprocess

import pytest

from rig.edge.edge_agent import Device
from rig.wall_clock import WallClock


@pytest.fixture
def no_link():
    """Gives the flags with which an agent reaches no store."""
    with socket.socket() as deaf:
        deaf.bind(("127.0.0.1", 0))
        yield ["--gateway", f"https://127.0.0.1:{deaf.getsockname()[1]}"]


def restart(d, flags=(), wrapper=()):
    d.stop()
    d.flags = list(flags)
    d.arguments = lambda: [*wrapper, *Device.arguments(d)]
    d.start()


def new_boot(folder, name, clock_ahead_s):
    """Returns the command that runs a program in another boot."""
    (folder / name).write_text(name)
    clock = WallClock(folder)
    clock.set(clock_ahead_s)
    wrapper = ["unshare", "-m", "sh", "-c", 'mount --bind "$0" /proc/sys/kernel/random/boot_id && exec "$@"',
               str(folder / name), "env", *(f"{key}={value}" for key, value in clock.env().items())]
    if subprocess.run([*wrapper, "true"]).returncode:
        pytest.skip("needs the right to mount")
    return wrapper
