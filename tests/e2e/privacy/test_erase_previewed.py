"""Goal: an erasure that names its preview erases no more than that has shown.

Method: something happens between a dry run and the request, in a store with two partitions.
"""
import json

import pytest

from rig.remotes.link_ends import Ends
from rig.util import eventually


@pytest.fixture(scope="module")
def ends():
    made = Ends("--partitions", "2")
    yield made
    made.close()


def erase(end, **query):
    return end.server.raw().request("POST", path="/-/erasures", query={"bucket": end.bucket["Bucket"], "prefix": "ann/", **query})


def dry_run(end, **query):
    return json.loads(erase(end, **{"dry-run": ""}, **query).body)


def refusal(end, preview):
    reply = erase(end, preview=preview)
    assert reply.status == 412, reply
    return reply.xml.findtext("Message")


def test_a_later_version_stops_it_only_if_it_is_selected(ends):
    here, _ = ends.new_bucket()
    keys = [f"ann/{n}" for n in range(6)]  # some in each partition
    for key in keys:
        preview = dry_run(here)["preview"]
        here.put(key)
        assert "a version has arrived" in refusal(here, preview)
    assert here.keys() == keys
    preview = dry_run(here)["preview"]
    here.put("bob/0")
    assert erase(here, preview=preview).status == 200
    eventually(lambda: here.keys() == ["bob/0"])


def test_an_overwritten_object_is_a_later_version(ends):
    here = ends.here
    here.bucket = {"Bucket": "unversioned"}
    here.s3.create_bucket(**here.bucket)
    here.s3.put_object(**here.bucket, Key="ann/0", Body=b"shown")
    preview = dry_run(here)["preview"]
    here.s3.put_object(**here.bucket, Key="ann/0", Body=b"newer")
    assert "a version has arrived" in refusal(here, preview)


def test_a_later_upload_stops_it_and_goes_on(ends):
    here, _ = ends.new_bucket()
    preview = dry_run(here)["preview"]
    here.s3.create_multipart_upload(**here.bucket, Key="ann/large")
    assert "an upload has begun" in refusal(here, preview)
    assert dry_run(here)["uploads"] == 1


def test_replicas_are_named_and_a_later_link_stops_it(ends):
    here, _ = ends.new_bucket()
    unlinked = dry_run(here)
    here.link("godwit", "--prefix", "ann/")
    assert "notices" not in unlinked and "notices" not in dry_run(here, prefix="bob/")
    assert dry_run(here)["notices"] == [f"this also erases the replicas in godwit/{here.bucket['Bucket']}"]
    assert "the bucket has been linked" in refusal(here, unlinked["preview"])


def test_a_preview_must_be_from_this_store(ends):
    here, there = ends.new_bucket()
    for preview in "", "yes", dry_run(there)["preview"]:
        reply = erase(here, preview=preview)
        assert reply.status == 400 and b"preview: is not from a dry run" in reply.body
