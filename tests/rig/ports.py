"""Ports for servers that tests start, which no other test is given meanwhile."""
import fcntl
import os
import socket

# Below those that the system hands out, which could be taken before the server binds one,
# and above those that the stores of the releases have in their archives.
FIRST, COUNT = 22000, 10000


def _next():
    """All test programs of a user share one counter."""
    handle = os.open(f"/tmp/godwit-test-ports.{os.getuid()}",
                     os.O_RDWR | os.O_CREAT | os.O_NOFOLLOW, 0o600)
    with open(handle, "r+b") as file:
        fcntl.flock(file, fcntl.LOCK_EX)
        number = (int.from_bytes(file.read(4), "little") + 1) % COUNT
        file.seek(0)
        file.write(number.to_bytes(4, "little"))
    return FIRST + number


def free_port():
    for _ in range(COUNT):
        with socket.socket() as sock:
            try:
                sock.bind(("127.0.0.1", _next()))
            except OSError:
                continue
            return sock.getsockname()[1]
    raise AssertionError("no port is free")
