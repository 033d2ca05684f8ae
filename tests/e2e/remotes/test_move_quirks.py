"""Goal: a move brings everything from stores whose answers contradict each other, as those of
SeaweedFS 4.18 and MinIO 2025-01-20 do, and its proof does not rely on one listing.

Method: the store in old_store.py is given each fault.
"""
import itertools
import threading
import time
from datetime import datetime, timedelta, timezone

import pytest

from rig.remotes.moving import Move, listing
from rig.remotes.old_store import OldStore


@pytest.fixture
def from_fake(make_server, tmp):
    made = []

    def make(**how):
        made.append(old := OldStore(**{"like": "s3", **how}))
        return old, Move(make_server(), old.endpoint, old.credentials, tmp)
    yield make
    for old in made:
        old.close()


def read(move, key, **more):
    return move.s3.get_object(Bucket="photos", Key=key, **more)["Body"].read()


@pytest.mark.parametrize("versioned", [True, False])
def test_keys_that_the_listing_of_versions_skips_are_moved_and_compared(from_fake, versioned):
    old, move = from_fake(versioned=versioned)
    old.page, old.skipped = 3, {"logs-old/a", "logs.txt", "late"}
    first = old.put("logs.txt", b"first")
    made = {key: old.put(key, key.encode()) for key in (
        "a", "logs-old/a", "logs.txt", "logs.txt.1", "logs/a", "logs/b")}
    assert move.look()["taken"] == 6 + versioned
    move.fetch()
    assert all(read(move, key) == key.encode() for key in made)
    assert not versioned or read(move, "logs.txt", VersionId=first.id) == b"first"
    again = move.look()
    assert (again["taken"], again["removed"], again["versions"]) == (0, 0, 6 + versioned)

    move("switch")
    old.put("logs.txt", b"written after the switch")
    move.look()
    move.fetch()
    assert read(move, "logs.txt") == b"written after the switch"
    move.new.cli("job", "pause", "move-names")
    count = 6 + 2 * versioned
    assert move.prove("--bytes") == {"equal": count}
    old.put("late", b"1")
    assert move.prove(ok=False) == {"equal": count, "missing": 1}
    made["logs-old/a"].body = b"other data"
    assert move.prove("--bytes", ok=False)["different"] == 1


def current(move):
    return {row["Key"]: read(move, row["Key"]) for row in move.s3.list_objects_v2(Bucket="photos").get("Contents", [])}


def test_clients_read_what_is_current_in_a_store_without_delete_markers(from_fake):
    old, move = from_fake(like="google")
    old.page = 2
    for key, bodies in {"back": [b"1", None], "edited": [b"1", b"2", b"3"], "gone": [b"1", b"2", None],
                        "late": [b"1"]}.items():
        for body in bodies:
            old.put(key, body)
    move.look()
    assert current(move) == {"edited": b"3", "late": b"1"}
    old.put("back", b"2")
    old.put("late", None)
    assert "has every write" in move("cutover", "--frozen")
    assert current(move) == {"back": b"2", "edited": b"3"}
    assert [row[1] for row in listing(move.s3, prefix="gone") if row[4]] == [v.id for v in old.versions["gone"][1::-1]]
    move.fetch()
    assert move.prove("--bytes") == {"equal": 10, "only_here": 1}  # the marker that "back" had


def test_a_key_is_not_hidden_just_because_no_version_is_listed_as_the_latest(from_fake):
    old, move = from_fake()
    old.put("k", b"1")
    old.put("k", b"2")
    old.before = lambda method, key, query: "versions" in query and old.listing(query).replace(">true</IsL", ">false</IsL")
    move.look()
    assert current(move) == {"k": b"2"}


def test_ids_make_no_versions_of_the_objects_of_a_bucket_without_versioning(from_fake):
    old, move = from_fake(like="google", versioned=False)
    for key in "deleted", "replaced", "deleted there", "replaced there":
        old.put(key, b"1")
    move.look()
    old.remove(old.versions["deleted there"][0])
    old.put("replaced there", b"2")
    move("cutover", "--frozen")
    move.fetch()
    assert move.prove("--bytes") == {"equal": 3}
    move.s3.put_object(Bucket="photos", Key="replaced", Body=b"2")
    assert current(move) == {"deleted": b"1", "replaced": b"2", "replaced there": b"2"}
    for key in "deleted", "replaced":
        move.s3.delete_object(Bucket="photos", Key=key)
    move.look()
    assert current(move) == {"replaced there": b"2"} and len(listing(move.s3)) == 1


def test_an_object_without_listed_versions_is_a_failure(from_fake):
    old, move = from_fake()
    old.put("a", b"1")
    old.before = lambda method, key, query: "versions" in query and (
        "<ListVersionsResult><IsTruncated>false</IsTruncated></ListVersionsResult>")
    last = move.look()
    assert last["failed"] == 1 and "a: the old store lists this object, but" in last["problems"]
    assert move.prove(ok=False) == {"failed": 1}


def test_older_versions_are_fetched_without_if_match(from_fake):
    """SeaweedFS compares If-Match with the newest version, whichever is asked for."""
    old, move = from_fake()
    made = [old.put("a", body) for body in (b"1", b"2")]
    changed = old.put("b", b"3", parts=1)  # whose ETag says nothing about its bytes
    move.hold_bytes()
    move.look()
    assert [read(move, "a", VersionId=v.id) for v in made] == [b"1", b"2"]
    changed.body, changed.etag = b"4", "0" * 32 + "-1"
    assert move.new.raw().get("photos", "b").status >= 500


@pytest.mark.parametrize("versioned", [True, False])
def test_a_listed_etag_that_differs_from_that_of_head_is_no_change(from_fake, versioned):
    old, move = from_fake(versioned=versioned)
    old.put("a", b"1", listed_etag="5" * 32 + "-3")
    assert [move.look()["taken"] for _ in range(2)] == [1, 0]
    move.fetch()
    assert move.prove("--bytes") == {"equal": 1}
    old.put("a", b"2", listed_etag="5" * 32 + "-3")
    move.look()
    assert read(move, "a") == b"2"


def test_an_encrypted_folder_of_minio_is_moved(from_fake):
    """HEAD gives its ETag in encrypted form."""
    old, move = from_fake(like="minio")
    folder = old.put("folder/", b"")
    folder.listed_etag, folder.etag = folder.etag, "ab" * 48
    move.look()
    move("switch")
    assert move.prove() == {"equal": 1}
    assert move.s3.head_object(Bucket="photos", Key="folder/")["ETag"] == f'"{folder.listed_etag}"'


@pytest.mark.parametrize("page", [13, 17])
def test_pages_that_are_filled_in_the_order_of_files_lose_no_version(from_fake, page):
    """No other listing shows older versions, or keys whose newest version is a delete marker."""
    old, move = from_fake(like="seaweedfs")
    old.page = page
    stems = "a", "a-b", "a.b", "a b", "a1"
    for key in *stems, *map("/".join, itertools.product(stems, repeat=2)):
        for body in b"1", b"2", None:
            old.put(key, body)
    last = move.look()
    assert (last["taken"], last["failed"]) == (90, 0)
    assert {row[1] for row in listing(move.s3)} == {v.id for key in old.versions.values() for v in key}
    move.fetch()
    assert move.prove() == {"equal": 90}


def test_an_object_with_many_headers_is_moved(from_fake, monkeypatch):
    monkeypatch.setattr("http.client._MAXHEADERS", 1000)
    old, move = from_fake()
    old.put("a", b"1", headers={f"x-amz-meta-{n}": "v" for n in range(300)})
    move.look()
    move.fetch()
    assert move.prove("--bytes") == {"equal": 1}
    raw = move.new.raw().head("photos", "a")
    assert sum(name.startswith("x-amz-meta-") for name in raw.headers) == 300


def test_a_proof_compares_with_the_count_of_minio(from_fake):
    old, move = from_fake(like="minio")
    old.put("a", b"1")
    old.put("deleted", None)
    move.look()
    move.fetch()
    assert "Not known: hidden objects" in move("prove")

    def count(objects, seconds=0, bucket="photos"):
        when = datetime.fromtimestamp(time.time() + seconds, timezone(timedelta(hours=-7.5)))
        when += timedelta(milliseconds=old.ahead_ms)
        old.admin["datausageinfo"] = {"lastUpdate": when.isoformat(), "objectsCount": 99,
                                      "bucketsUsageInfo": {bucket: {"objectsCount": objects}}}
    for behind in {"objects": 1}, {"objects": 2, "seconds": -3600}, {"objects": 2, "bucket": "other"}:
        count(**behind)
        assert "has not yet counted" in move("prove", ok=False)
    count(2)
    assert "count of 2 objects" in move("prove")
    count(3)
    assert move.prove(ok=False) == {"equal": 2, "missing": 1}
    move.look()
    assert "MinIO counted 3 objects" in move("status")


def rule(name, action):
    return f"<Rule><ID>{name}</ID><Status>Enabled</Status><Filter></Filter>{action}</Rule>"


def test_what_is_not_copied_is_said_before_the_switch(from_fake):
    old, move = from_fake(like="minio")
    old.put("a", b"1", headers={"x-amz-server-side-encryption": "aws:kms", "x-amz-storage-class": "WARM",
                                "x-amz-server-side-encryption-aws-kms-key-id": "arn:aws:kms:films"})
    old.admin["get-bucket-quota"] = {"quota": 1 << 30, "size": 0}
    old.documents = {
        "versioning": "<VersioningConfiguration><Status>Enabled</Status><ExcludedPrefixes>"
                      "<Prefix>tmp/</Prefix></ExcludedPrefixes></VersioningConfiguration>",
        "logging": "<BucketLoggingStatus><!--<LoggingEnabled>x</LoggingEnabled>--></BucketLoggingStatus>",
        "lifecycle": "<LifecycleConfiguration>" + "".join(rule(*pair) for pair in {
            "first": "<Expiration><Days>900</Days></Expiration>",
            "all": "<Expiration><Days>5</Days><ExpiredObjectAllVersions>true"
                   "</ExpiredObjectAllVersions></Expiration>",
            "newer": "<NoncurrentVersionExpiration><NewerNoncurrentVersions>3"
                     "</NewerNoncurrentVersions></NoncurrentVersionExpiration>",
            "markers": "<DelMarkerExpiration><Days>5</Days></DelMarkerExpiration>",
            "tier": "<Transition><Days>5</Days><StorageClass>WARM</StorageClass></Transition>",
            "last": "<Expiration><Days>800</Days></Expiration>",
        }.items()) + "<ExpiryUpdatedAt>2024-01-01T00:00:00Z</ExpiryUpdatedAt></LifecycleConfiguration>"}
    rules = ['"all": only MinIO', '"newer": only MinIO', '"markers": only MinIO',
             '"tier": there is no storage class WARM']
    settings = ["the quota of 1", "exceptions from versioning", *rules]

    def assert_says(printed, things):
        assert printed.count("Not copied: ") == len(things) and all(t in printed for t in things), printed
    assert_says(move("start"), settings)
    move.look()
    assert_says(move("status"), [*settings, "KMS key arn:aws:kms:films", "storage class WARM: its"])
    assert_says(move("switch"), rules)
    copied = move.s3.get_bucket_lifecycle_configuration(Bucket="photos")["Rules"]
    assert [r["ID"] for r in copied] == ["first", "last"]


def test_the_switch_names_rules_that_give_way_to_those_here(from_fake):
    old, move = from_fake(like="minio")
    old.documents = {"lifecycle": "<LifecycleConfiguration>" + rule(
        "old", "<Expiration><Days>900</Days></Expiration>") + "</LifecycleConfiguration>"}
    assert "Not copied" not in move("start")
    move.look()
    move.s3.put_bucket_lifecycle_configuration(Bucket="photos", LifecycleConfiguration={"Rules": [
        {"ID": "own", "Status": "Enabled", "Filter": {}, "Expiration": {"Days": 800}}]})
    assert "Not copied: the lifecycle rules" in move("switch")
    assert move.s3.get_bucket_lifecycle_configuration(Bucket="photos")["Rules"][0]["ID"] == "own"
    assert "not erased in that store" in move.new.cli(
        "erase", "s3://photos/k", "--wait", text=True).stderr


def test_the_limits_and_the_default_key_of_another_godwit_are_named(make_server, tmp):
    old = make_server()
    old.client().create_bucket(Bucket="photos")
    old.cli("limit", "set", "s3://photos", "--bytes", "1GiB", "--objects", "7")
    old.cli("kms", "add", "films")
    old.client().put_bucket_encryption(Bucket="photos", ServerSideEncryptionConfiguration={"Rules": [
        {"ApplyServerSideEncryptionByDefault": {"SSEAlgorithm": "aws:kms", "KMSMasterKeyID": "films"}}]})
    printed = Move(make_server(), old.endpoint, old.credentials, tmp)("start")
    assert printed.count("Not copied: ") == 3
    assert all(text in printed for text in ("quota of 1 GiB", "limits on objects", "kms add films"))


def test_a_folder_without_listed_versions_is_moved(from_fake):
    old, move = from_fake()
    old.put("folder/", b"").id = "null"
    old.before = lambda method, key, query: "versions" in query and (
        "<ListVersionsResult><IsTruncated>false</IsTruncated></ListVersionsResult>")
    assert [move.look()["taken"] for _ in range(2)] == [1, 0]
    assert move.prove("--bytes") == {"equal": 1}


def test_keys_that_a_busy_store_refuses_are_asked_for_by_fewer_threads(from_fake):
    old, move = from_fake()
    refusals = {key: threading.Semaphore(6) for key in ("", *"abc")}  # more than a request bears
    for key in "abc":
        old.put(key, b"1")
    old.before = lambda method, key, query: refusals[key].acquire(blocking=False) and 429
    move.hold_bytes()
    move("start")
    last = move.wait(lambda s: s["last"]["number"] > 0)["last"]
    assert (last["versions"], last["taken"], last["failed"]) == (3, 3, 0)
