"""Goal: inventory configurations are kept as S3 keeps them, and their reports list
exactly what the bucket holds, in buckets that their owner may write to.

Method: boto3 and the csv module read what the store writes.
"""
import csv
import gzip
import io
import json
import re
from concurrent.futures import ThreadPoolExecutor
from datetime import datetime, timedelta, timezone
from urllib.parse import unquote

import pytest

from rig.access.users import KEYS, store_with_users
from rig.util import eventually, md5, refused

CLOCK = "noon"  # for tests/run.py: a new report is due at midnight


@pytest.fixture(scope="module")
def store():
    s = store_with_users()
    yield s
    s.close()


def config(to, name="all", destination=(), **more):
    return {"Id": name, "IsEnabled": True, "IncludedObjectVersions": "Current",
            "Schedule": {"Frequency": "Daily"},
            "Destination": {"S3BucketDestination": {
                "Bucket": f"arn:aws:s3:::{to}", "Format": "CSV", **dict(destination)}},
            **more}


def put(s3, bucket, c):
    s3.put_bucket_inventory_configuration(Bucket=bucket, Id=c["Id"],
                                          InventoryConfiguration=c)


def keys(s3, bucket, prefix=""):
    return [o["Key"] for o in s3.list_objects_v2(Bucket=bucket, Prefix=prefix).get(
        "Contents", [])]


def report(s3, to, prefix):
    """Waits for a report below the prefix, checks its sums, and returns its rows."""
    def read(key):
        return s3.get_object(Bucket=to, Key=key)["Body"].read()

    def checksums():
        return [k for k in keys(s3, to, prefix) if k.endswith("/manifest.checksum")]
    eventually(checksums, timeout=120)
    checksum = checksums()[-1]
    assert re.fullmatch(r"\d{4}-\d\d-\d\dT\d\d-\d\dZ/manifest.checksum",
                        checksum.removeprefix(prefix))
    text = read(checksum.replace(".checksum", ".json"))
    assert read(checksum).decode().strip() == md5(text)
    manifest, rows = json.loads(text), []
    assert manifest["destinationBucket"] == f"arn:aws:s3:::{to}"
    for file in manifest["files"]:
        data = read(file["key"])
        assert (len(data), md5(data)) == (file["size"], file["MD5checksum"])
        rows += csv.DictReader(io.StringIO(gzip.decompress(data).decode()),
                               manifest["fileSchema"].split(", "))
    return rows


def test_a_report_lists_versions_and_keeps_keys_as_text(store, bucket_of):
    s3, to = store.client(), bucket_of(store)
    s3.create_bucket(Bucket="ledger", ObjectLockEnabledForBucket=True)
    odd = ['=cmd|" /C calc"!A0', "-2+3", "+1", "@a", "\tb", 'c,"d"\ne', "ü/%41"]
    for key in odd:
        s3.put_object(Bucket="ledger", Key=key, Body=key.encode())
    until = datetime.now(timezone.utc).replace(microsecond=0) + timedelta(days=1)
    kept = s3.put_object(Bucket="ledger", Key="kept", Body=b"12", ObjectLockMode="GOVERNANCE",
                         ObjectLockRetainUntilDate=until, ServerSideEncryption="AES256")
    s3.delete_object(Bucket="ledger", Key="kept")
    put(s3, "ledger", config(
        to, destination={"Prefix": "reports", "Encryption": {"SSES3": {}}},
        IncludedObjectVersions="All",
        OptionalFields=["ETag", "Size", "ObjectLockMode", "ObjectLockRetainUntilDate",
                        "EncryptionStatus", "StorageClass"]))
    rows = report(s3, to, "reports/ledger/all/")
    assert [unquote(r["Key"]) for r in rows] == sorted(odd + ["kept", "kept"])
    assert all(re.fullmatch(r"[\w%][\w%/.~-]*", r["Key"]) for r in rows)
    marker, version = [r for r in rows if r["Key"] == "kept"]
    assert (marker["IsLatest"], marker["IsDeleteMarker"], marker["Size"]) == ("true", "true", "")
    assert version == {
        "Bucket": "ledger", "Key": "kept", "VersionId": kept["VersionId"], "IsLatest": "false",
        "IsDeleteMarker": "false", "Size": "2", "ETag": md5(b"12"), "StorageClass": "STANDARD",
        "EncryptionStatus": "SSE-S3", "ObjectLockMode": "GOVERNANCE",
        "ObjectLockRetainUntilDate": until.strftime("%Y-%m-%dT%H:%M:%S.000Z")}
    for key in keys(s3, to):
        assert s3.head_object(Bucket=to, Key=key)["ServerSideEncryption"] == "AES256"


def test_a_report_has_all_pages_of_its_prefix(store, bucket_of):
    s3, raw, bucket, to = store.client(), store.raw(), bucket_of(store), bucket_of(store)
    s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": "Enabled"})
    names = [f"in/{i:04}" for i in range(1000)]
    s3.delete_objects(Bucket=bucket, Delete={"Objects": [{"Key": k} for k in names]})
    for key in "in/0999", "out":  # a page ends between the versions of in/0999
        assert raw.request("PUT", bucket, key).status == 200
    put(s3, bucket, config(to, "a-disabled", IsEnabled=False))
    put(s3, bucket, config(to, "every", Filter={"Prefix": "in/"}, IncludedObjectVersions="All"))
    put(s3, bucket, config(to, "now"))
    assert [r["Key"] for r in report(s3, to, f"{bucket}/every/")] == names + ["in/0999"]
    assert report(s3, to, f"{bucket}/now/") == [{"Bucket": bucket, "Key": key}
                                                for key in ("in/0999", "out")]
    assert keys(s3, to, f"{bucket}/a-disabled") == []


def test_concurrent_changes_are_all_kept(store, bucket_of):
    s3, bucket = store.client(), bucket_of(store)
    configs = [config(bucket, f"c{i:03}", IsEnabled=False) for i in range(103)]
    with ThreadPoolExecutor(8) as pool:
        list(pool.map(lambda c: put(s3, bucket, c), configs))
    s3.delete_bucket_inventory_configuration(Bucket=bucket, Id="c050")
    del configs[50]
    first = s3.list_bucket_inventory_configurations(Bucket=bucket)
    rest = s3.list_bucket_inventory_configurations(
        Bucket=bucket, ContinuationToken=first["NextContinuationToken"])
    assert (first["IsTruncated"], rest["IsTruncated"]) == (True, False)
    assert first["InventoryConfigurationList"] + rest["InventoryConfigurationList"] == configs
    assert s3.get_bucket_inventory_configuration(
        Bucket=bucket, Id="c007")["InventoryConfiguration"] == configs[7]


def test_bad_configurations_are_refused(store, bucket_of):
    s3, bucket = store.client(), bucket_of(store)
    for status, code, c in [
            (501, "NotImplemented", config(bucket, destination={"Format": "Parquet"})),
            (501, "NotImplemented", config(bucket, OptionalFields=["ObjectOwner"])),
            (400, "MalformedXML", config(bucket, Schedule={"Frequency": "Hourly"})),
            (400, "InvalidArgument", config(bucket, "../up")),
            (400, "InvalidArgument", config(bucket, destination={"Bucket": bucket})),
            (400, "InvalidArgument", config("no-such-bucket")),
            (403, "AccessDenied", config(bucket, destination={"AccountId": "1" * 12}))]:
        with refused(status, code):
            put(s3, bucket, c)
    with refused(400, "InvalidArgument"):
        s3.put_bucket_inventory_configuration(Bucket=bucket, Id="other",
                                              InventoryConfiguration=config(bucket))
    assert "InventoryConfigurationList" not in s3.list_bucket_inventory_configurations(
        Bucket=bucket)


def test_the_destination_must_agree_for_each_report(store):
    alice, bob = store.client(*KEYS["alice"]), store.client(*KEYS["bob"])
    alice.create_bucket(Bucket="of-alice")
    bob.create_bucket(Bucket="of-bob")
    with refused(403, "AccessDenied"):
        put(alice, "of-alice", config("of-bob"))
    with refused(403, "AccessDenied"):
        put(bob, "of-alice", config("of-bob"))
    bob.put_bucket_policy(Bucket="of-bob", Policy=json.dumps({"Statement": [{
        "Effect": "Allow", "Principal": "*", "Action": "s3:PutObject",
        "Resource": "arn:aws:s3:::of-bob/of-alice/*"}]}))
    put(alice, "of-alice", config("of-bob"))
    assert report(bob, "of-bob", "of-alice/all/") == []
    store.cli("job", "pause", "inventory")
    put(alice, "of-alice", config("of-bob", "later"))
    bob.delete_bucket_policy(Bucket="of-bob")
    store.cli("job", "resume", "inventory")
    eventually(lambda: store.metrics()["godwit_inventory_failures_total"] > 0, timeout=120)
    assert keys(bob, "of-bob", "of-alice/later") == []


def test_a_report_that_fails_raises_an_alarm(store, bucket_of):
    def says():
        status = json.loads(store.cli("status", "--json", check=False).stdout)
        return "".join(a["says"] for a in status["alarms"] if a["name"] == "inventory-failing")

    s3, source, to = store.client(), bucket_of(store), bucket_of(store)
    s3.put_object(Bucket=source, Key="k", Body=b"x")
    store.cli("limit", "set", f"s3://{to}", "--bytes", "1")
    put(s3, source, config(to))
    assert f"the inventory of {source} (all)" in eventually(says, timeout=120)
    store.cli("limit", "rm", f"s3://{to}")
    put(s3, source, config(to))
    assert len(report(s3, to, f"{source}/all/")) == 1
    eventually(lambda: not says(), timeout=120)
