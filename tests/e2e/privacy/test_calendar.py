"""Goal: GET /BUCKET?calendar tells of each version until when it is kept, and when
which rule ends it; page by page, to whom may see that.

Method: buckets whose versions are kept and ended in every way, also more versions
of one key than a page has, which only a walk that goes on where it was can count.
"""
import io
import json
import tarfile
import time
from datetime import datetime, timedelta, timezone

import pytest

from rig.s3.s3http import S3
from rig.access.users import KEYS, code, store_with_users

CLOCK = "noon"  # for tests/run.py: lifecycle rules count days from midnight
DAY_MS = 86400000


@pytest.fixture(scope="module")
def store():
    s = store_with_users()
    yield s
    s.close()


@pytest.fixture(scope="module")
def alice(store):
    return store.client(*KEYS["alice"])


def ask(store, bucket, user="alice", **more):
    reply = S3("127.0.0.1", store.port, *KEYS[user]).request(
        "GET", bucket, query={"calendar": "", **more})
    assert reply.status == 200, reply
    return json.loads(reply.body)


def days_from_now(ms):
    return round(ms / DAY_MS - time.time() / 86400)


def expire(s3, bucket, **rule):
    s3.put_bucket_lifecycle_configuration(
        Bucket=bucket, LifecycleConfiguration={"Rules": [
            {"ID": "tidy", "Status": "Enabled", "Filter": {"Prefix": ""}, **rule}]})


def test_each_version_says_until_when_and_why(store, alice):
    alice.create_bucket(Bucket="kept", ObjectLockEnabledForBucket=True)
    until = datetime.now(timezone.utc) + timedelta(days=40)
    for key, more in {
            "free": {}, "hold": {"ObjectLockLegalHoldStatus": "ON"},
            "kept": {"ObjectLockMode": "GOVERNANCE",
                     "ObjectLockRetainUntilDate": until}}.items():
        for body in b"old", b"newest":
            alice.put_object(Bucket="kept", Key=key, Body=body, **more)
    expire(alice, "kept", Expiration={"Days": 9},
           NoncurrentVersionExpiration={"NoncurrentDays": 20})
    rows = {(v["key"], v["latest"]): v for v in ask(store, "kept")["versions"]}
    assert len(rows) == 6

    def told(key, latest):
        v = rows[key, latest]
        return (v["kept"], v["until_ms"] and days_from_now(v["until_ms"]),
                v["at_end"], v["ends_ms"] and days_from_now(v["ends_ms"]))
    # The newest is hidden, kept or not; the old one goes, when nothing keeps it.
    # A lifecycle's days end at the midnight behind them.
    for key, kept in {"free": ("", 0), "kept": ("retention", 40),
                      "hold": ("hold", 0)}.items():
        *state, end, day = told(key, True)
        assert (tuple(state), end) == (kept, "hide") and day in (9, 10)
    *_, end, day = told("free", False)
    assert end == "delete" and day in (20, 21)
    assert told("kept", False) == ("retention", 40, "delete", 40)
    assert told("hold", False) == ("hold", 0, "", 0)
    assert rows["free", True]["ended_by"] == "tidy"
    assert (rows["free", False]["bytes"], rows["free", True]["bytes"]) == (3, 6)


def test_a_policy_ends_what_a_lifecycle_would_later(store, alice):
    alice.create_bucket(Bucket="cctv")
    alice.put_object(Bucket="cctv", Key="a", Body=b"")
    expire(alice, "cctv", Expiration={"Days": 90})
    assert ask(store, "cctv")["versions"][0]["at_end"] == "delete"
    policy = {"version": 1, "bucket": "cctv", "rules": [
        {"name": "month", "retention": {"maximum": "30d", "at_end": "erase"}}]}
    reply = store.raw().request("POST", path="/-/policy",
                                body=json.dumps(policy).encode())
    assert reply.status == 200
    row = ask(store, "cctv")["versions"][0]
    assert (row["at_end"], row["ended_by"]) == ("erase", "month")
    assert days_from_now(row["ends_ms"]) == 30


def test_a_page_goes_on_among_the_versions_of_a_key(store, alice):
    """A rule keeps so many of them: who forgot some in between would tell less."""
    count = 2300
    tar = io.BytesIO()
    with tarfile.open(fileobj=tar, mode="w") as t:
        for name in ["a", *["log"] * count, "z"]:
            t.addfile(tarfile.TarInfo(name))
    alice.create_bucket(Bucket="many")
    alice.put_bucket_versioning(Bucket="many",
                                VersioningConfiguration={"Status": "Enabled"})
    alice.put_object(Bucket="many", Key="any.tar", Body=tar.getvalue(),
                     Metadata={"snowball-auto-extract": "true"})
    expire(alice, "many", NoncurrentVersionExpiration={
        "NoncurrentDays": 1, "NewerNoncurrentVersions": 50})
    rows, more, pages = [], {}, 0
    while more is not None:
        page = ask(store, "many", **more)
        rows += page["versions"]
        assert len(page["versions"]) <= 1000
        more = {"continuation-token": page["next"]} if "next" in page else None
        pages += 1
    assert pages == 3
    assert [v["key"] for v in rows] == ["a", *["log"] * count, "z"]
    assert len({v["version"] for v in rows}) == count + 2
    assert sum(v["ends_ms"] > 0 for v in rows) == count - 51
    assert [v["key"] for v in ask(store, "many", prefix="z")["versions"]] == ["z"]


def test_who_may_not_see_it_does_not(store, alice):
    alice.create_bucket(Bucket="mixed")
    for key in "open", "shut":
        alice.put_object(Bucket="mixed", Key=key, Body=b"")
    bob = S3("127.0.0.1", store.port, *KEYS["bob"])
    assert bob.request("GET", "mixed", query={"calendar": ""}).status == 403
    arn, him = "arn:aws:s3:::mixed", {"AWS": "arn:aws:iam:::user/bob"}
    alice.put_bucket_policy(Bucket="mixed", Policy=json.dumps({
        "Version": "2012-10-17", "Statement": [
            {"Effect": "Allow", "Principal": him, "Resource": resource,
             "Action": action} for action, resource in (
                ("s3:ListBucketVersions", arn),
                ("s3:GetObjectRetention", f"{arn}/open"))]}))
    answer = ask(store, "mixed", "bob")
    assert [v["key"] for v in answer["versions"]] == ["open"]
    assert answer["looked"] == 2


def test_a_mistake_is_told(store, alice):
    alice.create_bucket(Bucket="plain")
    raw = S3("127.0.0.1", store.port, *KEYS["alice"])
    for token in "", "x", "AQ==":
        reply = raw.request("GET", "plain", query={"calendar": "",
                                                   "continuation-token": token})
        assert reply.code == "InvalidArgument"
    assert code(alice.head_bucket, Bucket="none") == "404"
    assert ask(store, "plain")["versions"] == []
