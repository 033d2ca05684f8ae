"""Goal (R2, R3): a link that is new, or has changed its kind, is up to date only when the versions
that both stores had before are equal. Its requests are in proportion to those versions.

Method: two stores, with a new bucket for each test. A relay counts the requests.
"""
import datetime
import json
import os

import pytest

from rig.cluster.relay import Relay
from rig.remotes import disguises
from rig.remotes.link_ends import Ends
from rig.remotes.site_group import Site, settle
from rig.s3.s3http import head_bytes, read_reply
from rig.util import eventually

RETENTION = {"Mode": "COMPLIANCE", "RetainUntilDate": datetime.datetime(2099, 1, 1, tzinfo=datetime.timezone.utc)}
TAGS = {"TagSet": [{"Key": "k", "Value": "v"}]}


class Counting(disguises.Plain):
    def __init__(self, behind):
        self.requests, self.denied = [], None
        super().__init__(behind)

    def answer(self, request):
        self.requests.append((request.key, request.query))
        return disguises.error(403, "AccessDenied") if self.denied in request.query else None


@pytest.fixture(scope="module")
def ends():
    made = Ends()
    yield made
    made.close()


@pytest.fixture(scope="module")
def relay(ends):
    with Counting(ends.there.server.port) as made:
        ends.here.cli("remote", "add", "counted", "--url", made.url, "--accept", "ids,times",
                      "--access-key", ends.there.server.credentials[0],
                      "--secret-file", os.path.join(ends.here.server.data, "other-secret"))
        yield made


def test_a_link_that_becomes_two_way_is_done_only_with_the_other_sides_changes(ends):
    here, there = ends.new_bucket()
    here.link("godwit")
    version = here.put("k", Tagging="k=first")
    here.drain()
    there.s3.put_object_retention(**version, Retention=RETENTION)
    there.s3.put_object_tagging(**version, Tagging=TAGS)
    here.link("godwit", "--both")
    assert here.s3.get_object_retention(**version)["Retention"] == RETENTION
    assert here.s3.get_object_tagging(**version)["TagSet"] == TAGS["TagSet"]
    there.drain()
    assert [end.state()["check"]["different"] for end in (here, there)] == [0, 0]


def test_a_site_that_returns_is_synced_only_with_the_locks_of_its_absence(make_server):
    a, b = sites = Site(make_server()), Site(make_server())
    a.s3.create_bucket(Bucket="shared", ObjectLockEnabledForBucket=True)
    for key in "ab":
        a.s3.put_object(Bucket="shared", Key=key, Body=b"x")
    b.join(a)
    settle(a, b)
    b.cli("site", "leave")
    eventually(lambda: not any(json.loads(site.server.raw().request("GET", path="/-/links").body)["links"]
                               for site in sites), timeout=120)
    for site, key in zip(sites, "ab"):
        site.s3.put_object_retention(Bucket="shared", Key=key, Retention=RETENTION)
    b.join(a)
    settle(a, b)
    for site, key in zip(sites, "ba"):
        assert site.s3.get_object_retention(Bucket="shared", Key=key)["Retention"] == RETENTION


def test_a_comparison_that_is_refused_is_reported_and_withholds_nothing(ends, relay, monkeypatch):
    here, there = ends.new_bucket()
    here.put("k")
    monkeypatch.setattr(relay, "denied", "versions")
    here.link("counted")
    assert there.keys() == ["k"] and "AccessDenied" in here.state()["check"]["trouble"]
    here.cli("link", "rm", here.bucket["Bucket"])


@pytest.mark.parametrize("method", ["PUT", "DELETE"])
def test_the_upload_that_ends_last_is_current_at_a_later_replica(ends, method):
    here, there = ends.new_bucket()
    raw, path = here.server.raw(), f"/{here.bucket['Bucket']}/k"
    with raw.socket() as slow:
        slow.sendall(head_bytes("PUT", path, raw.signed_head(
            "PUT", path, [("Content-Length", "4"), ("Expect", "100-continue")])))
        assert read_reply(slow).status == 100
        for _ in range(5):  # The last one begins in a later millisecond.
            assert raw.request(method, path=path).status in (200, 204)
        slow.sendall(b"slow")
        assert read_reply(slow).status == 200
    here.link("godwit")
    for end in here, there:
        assert end.s3.get_object(**end.bucket, Key="k")["Body"].read() == b"slow"


@pytest.mark.parametrize("key", ["one", "many{}"])
def test_ten_times_the_versions_cost_at_most_twelve_times_the_requests(ends, relay, key):
    def cost(count):
        here, there = ends.new_bucket()
        name, raw = here.bucket["Bucket"], here.server.raw()
        here.link("counted", "--removals")
        relay.requests.clear()
        versions = [here.put(key.format(n), b"%d" % n) for n in range(count)]
        here.drain()
        for method, query in ("DELETE", {"tagging": ""}), ("DELETE", {}):
            for version in versions:
                assert raw.request(method, name, version["Key"],
                                   query=query | {"versionId": version["VersionId"]}).status == 204
            here.drain()
            here.cli("link", "check", name)
        assert there.rows() == []
        # The others ask who answers, and their number depends on the time.
        return sum(bool(key) or "versions" in query for key, query in relay.requests)

    assert cost(40) <= 12 * cost(4)


@pytest.mark.slow
def test_the_workers_of_an_erasure_share_the_search_for_a_keys_replicas(ends, relay):
    """Each version takes about ten requests, as it does if the key has few."""
    here, there = ends.new_bucket()
    here.link("counted")
    versions = [here.put("k") for _ in range(100)]
    here.drain()
    with here.backlog():
        here.cli("erase", f"s3://{here.bucket['Bucket']}/k")
        eventually(lambda: not here.rows())
        relay.requests.clear()
    here.drain()
    assert there.rows() == []
    assert sum(bool(key) or "versions" in query for key, query in relay.requests) <= 14 * len(versions)


def test_an_erasure_does_not_list_all_versions_for_each_version(ends):
    with Relay(("127.0.0.1", ends.there.server.port)) as wire:
        ends.here.cli("remote", "add", "metered", "--url", "http://%s:%d" % wire.address,
                      "--access-key", ends.there.server.credentials[0],
                      "--secret-file", os.path.join(ends.here.server.data, "other-secret"))
        here, there = ends.new_bucket()
        here.link("metered")
        versions = [here.put("k") for _ in range(100)]
        here.drain()
        with here.backlog():
            here.cli("erase", f"s3://{here.bucket['Bucket']}/k")
            eventually(lambda: not here.rows())
            before = wire.back.bytes
        here.drain()
        assert there.rows() == []
        assert wire.back.bytes - before <= 10_000 * len(versions)
