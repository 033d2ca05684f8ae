"""Goal: what is read is what was written, whatever happens meanwhile: to the
segments that it lies in, to a drive, or at the client (P5). Method: objects that
the system has in memory, and then bytes changed in place, files cut short and
removed, drives moved away in the middle of an answer; clients that are slow, and
that go."""
import os
import random
import socket
import time
from contextlib import suppress

import pytest

from rig.storage.drive_contents import check, fill, segments
from rig.storage.drive_loss import destroy
from rig.s3.s3http import head_bytes
from rig.util import MIB, blob, eventually

ON_DISK = True  # for tests/run.py
SIZES = (65536, 200000, MIB, MIB + 1, 9 * MIB)
LARGE = 40 * MIB


@pytest.fixture
def store(make_server):
    """Its objects have been read: the system has them in memory."""
    s = make_server("--ec", "4+2")
    fill(s.client(), SIZES)
    for _ in range(2):
        check(s.client(), SIZES)
    return s


def flip(path, at):
    with open(path, "r+b") as file:
        file.seek(at)
        byte = file.read(1)
        file.seek(at)
        file.write(bytes([byte[0] ^ 1]))


def test_no_changed_byte_is_sent(store):
    """Of two drives, as each chunk bears the loss of two shards."""
    rng = random.Random(1)
    for _ in range(25):
        path = rng.choice(segments(store.drive(rng.choice((0, 4)))))
        with suppress(FileNotFoundError):  # repairs have emptied it meanwhile
            for _ in range(20):
                flip(path, rng.randrange(4096, os.path.getsize(path)))
        check(store.client(), SIZES)


def test_ranges_are_those_of_the_object(store):
    whole, rng = blob(9 * MIB), random.Random(2)
    for _ in range(60):
        first = rng.randrange(len(whole))
        last = min(first + rng.choice((0, 10, 70000, MIB, 3 * MIB)),
                   len(whole) - 1)
        got = store.client().get_object(Bucket="bkt", Key=f"k{9 * MIB}",
                                        Range=f"bytes={first}-{last}")
        assert got["Body"].read() == whole[first:last + 1], (first, last)


def cut_short(drive):
    for path in segments(drive):
        with suppress(FileNotFoundError):  # the server has renamed it
            os.truncate(path, os.path.getsize(path) // 3)


def move_away(drive):
    os.rename(drive, drive + ".away")


@pytest.mark.parametrize("what", (cut_short, destroy, move_away))
def test_a_drive_may_go_under_a_read(store, what):
    client = store.client()
    fill(client, (LARGE,))
    check(client, (LARGE,))
    body = client.get_object(Bucket="bkt", Key=f"k{LARGE}")["Body"]
    got = body.read(MIB)
    for drive in (1, 3):
        what(store.drive(drive))
    assert got + body.read() == blob(LARGE)
    check(client, SIZES)


def ask(s, key, room=None):
    """A connection on which the object has been asked for."""
    sock = socket.socket()
    if room:
        sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, room)
    sock.settimeout(60)
    sock.connect(("127.0.0.1", s.port))
    sock.sendall(head_bytes("GET", f"/bkt/{key}",
                            s.raw().signed_head("GET", f"/bkt/{key}")))
    return sock


def test_who_reads_slowly_gets_all(make_server):
    """In each --body-timeout the client takes far more than --body-rate asks for,
    and far less than lies in buffers for it."""
    size = 16 * MIB
    s = make_server("--ec", "4+2", "--body-timeout", "1s")
    fill(s.client(), (size,))
    for _ in range(2):
        check(s.client(), (size,))
    got = bytearray()
    with ask(s, f"k{size}", room=16384) as sock:
        for _ in range(60):
            got += sock.recv(16384)
            time.sleep(0.05)
        sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4 * MIB)
        end = got.index(b"\r\n\r\n") + 4 + size
        while len(got) < end:
            data = sock.recv(MIB)
            assert data, f"it ends after {len(got)} bytes"
            got += data
    assert got[end - size:] == blob(size)


def test_who_reads_nothing_is_left(make_server):
    s = make_server("--ec", "4+2", "--body-timeout", "1s")
    fill(s.client(), (LARGE,))
    with ask(s, f"k{LARGE}") as sock:
        assert sock.recv(1, socket.MSG_PEEK)  # the answer has begun
        eventually(lambda: s.metrics()["godwit_connections"] == 1)


def test_clients_that_go_leave_nothing_behind(store):
    client = store.client()
    fill(client, (LARGE,))
    check(client, (LARGE,))
    eventually(lambda: store.metrics()["godwit_connections"] <= 2)
    for turn in range(40):
        sock = ask(store, f"k{LARGE if turn % 2 else MIB}")
        if turn % 4:
            assert sock.recv(1 << 16)
        sock.close()
    eventually(lambda: store.metrics()["godwit_connections"] <= 2)
    eventually(lambda: store.metrics()["godwit_pool_used_bytes"] == 0)
    check(client, SIZES + (LARGE,))
