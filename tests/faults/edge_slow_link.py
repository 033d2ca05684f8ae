#!/usr/bin/env python3
"""A device delivers over a link of 100 bytes a second in each direction, with the
default options of agent and store, and without being told the speed.

    tests/faults/edge_slow_link.py

The link is a relay on loopback whose connections share that speed. The device
holds 700 objects of 300 bytes, so its first requests are far too large. It must
deliver 10 of them, none twice. Takes about six minutes, and little processor time.
"""
import contextlib
import os
import pathlib
import select
import socket
import sys
import tempfile
import threading
import time

ROOT = pathlib.Path(__file__).resolve().parents[2]
os.environ.setdefault("GODWIT", str(ROOT / "build/godwit"))
sys.path.insert(0, str(ROOT / "tests"))
from rig.edge import edge_device  # noqa: E402
from rig import util  # noqa: E402
from rig.edge.edge_agent import Device, versioned_bucket  # noqa: E402

RATE = 100


def background(function, *arguments):
    threading.Thread(target=function, args=arguments, daemon=True).start()


def cut(*ends):
    for end in ends:
        with contextlib.suppress(OSError):
            end.shutdown(socket.SHUT_RDWR)


def carry(source, target, direction):
    with contextlib.suppress(OSError):
        while data := source.recv(RATE):
            with direction:
                time.sleep(len(data) / RATE)
            target.sendall(data)
    cut(source, target)


def end_with(near, far):
    """What the device has given up no longer takes time on the link."""
    poll = select.poll()
    poll.register(near, select.POLLRDHUP)
    poll.poll()
    cut(far)


def relay(listener, port):
    up, down = threading.Lock(), threading.Lock()
    while True:
        near = listener.accept()[0]
        far = socket.create_connection(("127.0.0.1", port))
        background(carry, near, far, up)
        background(carry, far, near, down)
        background(end_with, near, far)


def main():
    listener = socket.create_server(("127.0.0.1", 0))
    listener.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 2048)
    with edge_device.tls_server() as store, tempfile.TemporaryDirectory() as folder:
        versioned_bucket(store)
        background(relay, listener, store.port)
        device = Device(folder, store, "--gateway",
                        f"https://127.0.0.1:{listener.getsockname()[1]}")
        try:
            for i in range(700):
                device.give(str(i), util.blob(300, i))
            began = time.monotonic()
            while (status := device.status())["delivered_objects"] < 10:
                assert time.monotonic() < began + 1200, device.text()
                time.sleep(5)
            assert set(device.versions().values()) == {1}
            print(f"{status['delivered_objects']} objects after "
                  f"{time.monotonic() - began:.0f} s, "
                  f"{status['repeated_objects']} of them sent twice")
        finally:
            device.kill()


if __name__ == "__main__":
    main()
