"""Goal (R2): a link that catches up keeps its connections, and a two-way link is done only when
the other side has caught up too.

Method: two stores, with a new bucket for each test, and lines that can be cut.
"""
import base64
import contextlib
import functools
import hashlib

import pytest

from rig.remotes.link_ends import Ends
from rig.server import Server
from rig.util import eventually
from rig.wall_clock import WallClock


@pytest.fixture(scope="module")
def ends():
    made = Ends()
    yield made
    made.close()


def test_existing_versions_share_connections(ends, monkeypatch):
    here, there = ends.new_bucket()
    line, raw, connections = there.lines["godwit"], here.server.raw(), set()
    monkeypatch.setattr(line, "wait_if_held", lambda data, client: connections.add(client))
    for n in range(150):
        assert raw.request("PUT", here.bucket["Bucket"], f"k{n}", body=b"x").status == 200
    here.link("godwit")
    assert len(there.keys()) == 150 > len(connections)


@pytest.mark.parametrize("size", [100, 2 << 20])
def test_a_replica_with_its_sources_etag_is_still_verified(ends, size):
    here, _ = ends.new_bucket()
    body = bytes(size)

    def put(key, header=None, digest=b""):
        headers = {"x-amz-godwit-replica": "7/2/3000", "x-amz-godwit-etag": "given"}
        headers |= {header: base64.b64encode(digest).decode()} if header else {}
        return here.server.raw().request("PUT", here.bucket["Bucket"], key, body=body, headers=headers).status

    assert put("bad", "content-md5", bytes(16)) == put("bad", "x-amz-checksum-crc64nvme", bytes(8)) == 400
    assert put("a") == put("b", "content-md5", hashlib.md5(body).digest()) == 200
    assert [row["ETag"] for row in here.rows()] == ['"given"'] * 2


def test_an_empty_bucket_is_done_only_with_the_other_sides_versions(ends):
    here, there = ends.new_bucket()
    there.put("k")
    with there.backlog():
        here.cli("link", "add", here.bucket["Bucket"], "godwit", "--both")
        eventually(lambda: here.state()["check"]["state"] == "waiting")
        assert here.state()["existing"] == "walking"
    here.drain()
    assert here.keys() == ["k"]


def test_an_outage_of_the_way_back_does_not_end_the_wait_for_it(ends, monkeypatch):
    here, there = ends.new_bucket()
    here.put("a")
    there.put("b")
    with there.backlog(), monkeypatch.context() as patch:
        here.cli("link", "add", here.bucket["Bucket"], "godwit", "--both")
        patch.setattr(here.lines["godwit"], "down", True)
        eventually(lambda: "reverse direction" in here.state()["check"]["trouble"], timeout=60)
        assert here.state()["existing"] == "walking"
    here.drain()
    assert here.keys() == ["a", "b"]


def test_a_long_check_does_not_delay_the_one_that_an_erasure_needs(tmp, monkeypatch):
    clock = WallClock(tmp)
    monkeypatch.setattr("rig.remotes.link_ends.Server", functools.partial(Server, env=clock.env()))
    with contextlib.closing(Ends()) as own:
        here, there = own.new_bucket()
        name = here.bucket["Bucket"]
        here.link("godwit")
        version = here.put("k")
        here.drain()
        here.cli("link", "rm", name)
        here.s3.delete_object(**version)
        with there.lines["godwit"].holding(b"ListVersionsResult") as listed:
            here.cli("link", "add", name, "godwit")
            assert listed.wait(60)
            clock.set(600)
        eventually(lambda: here.state()["check"]["only_there"] == 1)
        here.cli("erase", f"s3://{name}/k", "--recursive")
        eventually(lambda: not there.keys(), timeout=60)
