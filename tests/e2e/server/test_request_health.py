"""Goal: requests that wait or fail through the store's own fault are critical while that lasts. What
a client, a limit or another store causes is not.

Method: all drives of one server hang for reads, which no state shows. The time that this takes to
be noticed is also given to a second server, whose requests are slow or fail for other reasons.
"""
import concurrent.futures
import contextlib
import fcntl
import http.client
import tempfile
import urllib.parse

import pytest

from rig.remotes.moving import Move
from rig.remotes.old_store import OldStore
from rig.storage.hung_disk import HungDisk, build_library
from rig.storage.mirrored import Mirrored
from rig.storage.mistakes import status
from rig.util import blob, eventually, refused

KEYS = "abcd"
DATA = blob(3 << 20)


def verdict(server):
    found = [(f["name"], f["severity"]) for f in status(server)["findings"] if f["name"].startswith("requests")]
    return server.raw().request("GET", path="/-/health").status, found


def stock(server):
    assert server.raw().request("PUT", "bkt").status == 200
    assert {server.raw().put("bkt", key, DATA).status for key in KEYS} == {200}


def begin(server, method, headers):
    """Returns the connection of a request whose body is neither sent nor read."""
    url = urllib.parse.urlsplit(server.client().generate_presigned_url(
        f"{method.lower()}_object", {"Bucket": "bkt", "Key": "a"}))
    connection = http.client.HTTPConnection(url.netloc)
    connection.request(method, f"{url.path}?{url.query}", headers=headers)
    return contextlib.closing(connection)


@pytest.fixture
def blameless(make_server, tmp):
    """A function that makes requests fail at a sound server, and returns its verdict."""
    def fail_requests():
        for key in KEYS:
            with refused(503):
                move.s3.get_object(Bucket="photos", Key=key)
            assert server.raw().put("none", key, b"x").status == 404
        return verdict(server)

    server = make_server()
    stock(server)
    server.cli("limit", "set", "s3://bkt", "--download", "16KiB/s")
    with contextlib.closing(OldStore(like="s3")) as old:
        for key in KEYS:
            old.put(key, DATA)
        move = Move(server, old.endpoint, old.credentials, tmp)
        move.hold_bytes()
        move.look()
        old.before = lambda method, key, query: 403 if key and method == "GET" else None
        with begin(server, "GET", {}), begin(server, "PUT", {"Content-Length": "1000000"}):
            yield fail_requests


def test_health_follows_only_the_stores_own_faults(tmp, blameless):
    def shows(name):
        assert blameless() == (200, [])
        return verdict(server) == (503, [(name, "critical")])

    with (tempfile.TemporaryDirectory() as folder, contextlib.closing(Mirrored(tmp, start=False)) as server,
          concurrent.futures.ThreadPoolExecutor(len(KEYS)) as clients):
        disks = HungDisk(build_library(folder), f"{tmp}/drive", "read", ".seg")
        disks.wake()
        server.env = disks.env
        stock(server.start())
        fcntl.flock(disks.lock, fcntl.LOCK_EX)
        try:
            replies = clients.map(lambda key: server.raw().get("bkt", key).status, KEYS)
            eventually(lambda: shows("requests-waiting"), timeout=90, every=1)
            assert set(replies) == {503}
            eventually(lambda: shows("requests-failing"))
        finally:
            disks.wake()
        eventually(lambda: server.raw().get("bkt", "a").body == DATA)
        eventually(lambda: verdict(server) == (200, []))
