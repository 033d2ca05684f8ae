"""Goal: godwit move brings buckets with all that S3 keeps in them, can be stopped and
run again while they are in use, and takes nothing back that was done here since.

Method: two servers; boto3 fills one and reads the other.
"""
import os
import signal
import subprocess
from datetime import datetime, timedelta, timezone

import pytest
from botocore.exceptions import ClientError

from server import GODWIT, environment
from util import profiles


@pytest.fixture
def stores(server, make_server, tmp):
    """Clients of the old and of the new store, and `godwit move` from one to the
    other."""
    old, new = make_server(), make_server()
    env = environment(HOME=tmp, GODWIT_ENDPOINT=new.endpoint,
                      AWS_SHARED_CREDENTIALS_FILE=profiles(tmp, old=old, default=new))

    def start(*words):
        return subprocess.Popen(
            [GODWIT, "move", "--from-profile", "old", *words], env=env, text=True,
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE)

    def move(*words, ok=True):
        process = start(*words)
        out, told = process.communicate(timeout=120)
        assert (process.returncode == 0) == ok, out + told
        return out, told
    move.start = start
    return old.client(), new.client(), move


def history(s3, bucket):
    """By key, the oldest first: the bytes of versions, None for a delete marker."""
    answer = s3.list_object_versions(Bucket=bucket)
    out = {}
    for v in sorted(answer.get("Versions", []) + answer.get("DeleteMarkers", []),
                    key=lambda v: (v["LastModified"], v["VersionId"])):
        body = s3.get_object(Bucket=bucket, Key=v["Key"], VersionId=v["VersionId"])[
            "Body"].read() if "Size" in v else None
        out.setdefault(v["Key"], []).append(body)
    return out


def counts(out, bucket):
    """HERE BEFORE, COPIED or MISSING, CHANGED HERE, FAILED."""
    line, = [line.split() for line in out.splitlines() if line.startswith(bucket)]
    return [int(line[i]) for i in (1, 2, -2, -1)]


def versioned(s3, bucket, **more):
    s3.create_bucket(Bucket=bucket, **more)
    s3.put_bucket_versioning(Bucket=bucket,
                             VersioningConfiguration={"Status": "Enabled"})


def test_all_of_a_bucket_comes_and_later_changes_too(stores):
    old, new, move = stores
    versioned(old, "photos")
    large = os.urandom(33 << 20)  # goes in parts
    for key, bodies in {"a": [b"1", b"2", None, b"3"], "b c/ü&": [b"", None],
                        "large": [b"small", large]}.items():
        for body in bodies:
            if body is None:
                old.delete_object(Bucket="photos", Key=key)
            else:
                old.put_object(Bucket="photos", Key=key, Body=body, Tagging="bird=godwit",
                               ContentType="image/x-odd", Metadata={"by": "Ada"})
    old.put_bucket_tagging(Bucket="photos", Tagging={"TagSet": [{"Key": "a", "Value": "b"}]})
    old.put_bucket_lifecycle_configuration(Bucket="photos", LifecycleConfiguration={
        "Rules": [{"ID": "old", "Status": "Enabled", "Filter": {"Prefix": "tmp/"},
                   "Expiration": {"Days": 9}}]})
    assert counts(move("--check", ok=False)[0], "photos") == [0, 8, 0, 0]
    assert new.list_buckets()["Buckets"] == []
    assert counts(move()[0], "photos") == [0, 8, 0, 0]
    assert history(new, "photos") == history(old, "photos")
    head = new.head_object(Bucket="photos", Key="a")
    assert (head["ContentType"], head["Metadata"]["by"]) == ("image/x-odd", "Ada")
    version = old.head_object(Bucket="photos", Key="a")["VersionId"]
    assert head["Metadata"]["godwit-moved"].startswith(version + "/")
    tags = new.get_object_tagging(Bucket="photos", Key="a")["TagSet"]
    assert tags == [{"Key": "bird", "Value": "godwit"}]
    assert new.get_bucket_tagging(Bucket="photos")["TagSet"] == [{"Key": "a", "Value": "b"}]
    rule, = new.get_bucket_lifecycle_configuration(Bucket="photos")["Rules"]
    assert rule["ID"] == "old"
    # Clients go on there, and one is here already.
    old.put_object(Bucket="photos", Key="a", Body=b"4")
    old.put_object(Bucket="photos", Key="large", Body=b"there")
    new.put_object(Bucket="photos", Key="large", Body=b"here")
    out, told = move("photos", ok=False)
    assert counts(out, "photos") == [8, 1, 1, 0]
    assert "photos/large: was changed in this store" in told
    assert history(new, "photos")["a"][-1] == b"4"
    assert history(new, "photos")["large"][-1] == b"here"


def test_without_versions_only_copies_are_replaced(stores):
    old, new, move = stores
    old.create_bucket(Bucket="plain")
    for key in "abc":
        old.put_object(Bucket="plain", Key=key, Body=b"1")
    assert counts(move()[0], "plain") == [0, 3, 0, 0]
    old.put_object(Bucket="plain", Key="a", Body=b"2")  # of the same size
    old.put_object(Bucket="plain", Key="b", Body=b"2")
    new.put_object(Bucket="plain", Key="b", Body=b"here")
    out, _ = move(ok=False)
    assert counts(out, "plain") == [1, 1, 1, 0]
    assert history(new, "plain") == {"a": [b"2"], "b": [b"here"], "c": [b"1"]}


def test_retention_and_holds_come(stores):
    old, new, move = stores
    versioned(old, "ledger", ObjectLockEnabledForBucket=True)
    until = datetime.now(timezone.utc).replace(microsecond=0) + timedelta(days=2)
    old.put_object(Bucket="ledger", Key="kept", Body=b"1", ObjectLockMode="COMPLIANCE",
                   ObjectLockRetainUntilDate=until)
    old.put_object(Bucket="ledger", Key="held", Body=b"1", ObjectLockLegalHoldStatus="ON")
    move()
    kept = new.head_object(Bucket="ledger", Key="kept")
    assert (kept["ObjectLockMode"], kept["ObjectLockRetainUntilDate"]) == ("COMPLIANCE",
                                                                           until)
    with pytest.raises(ClientError, match="AccessDenied"):
        new.delete_object(Bucket="ledger", Key="kept", VersionId=kept["VersionId"])
    assert new.head_object(Bucket="ledger", Key="held")["ObjectLockLegalHoldStatus"] == "ON"


def test_it_goes_on_where_it_was_killed(stores):
    old, new, move = stores
    versioned(old, "many")
    for i in range(400):
        for body in b"x", b"y":
            old.put_object(Bucket="many", Key=f"k{i:03}", Body=body * (i + 1))
    process = move.start("--parallel", "2")
    while True:  # until some are there
        try:
            if "Versions" in new.list_object_versions(Bucket="many"):
                break
        except ClientError:
            pass
    process.send_signal(signal.SIGKILL)
    process.communicate()
    before, copied, *rest = counts(move()[0], "many")
    assert before + copied == 800 and rest == [0, 0]
    assert history(new, "many") == history(old, "many")


def test_what_cannot_come_is_told(stores):
    old, new, move = stores
    old.create_bucket(Bucket="loud")
    old.put_bucket_cors(Bucket="loud", CORSConfiguration={"CORSRules": [
        {"AllowedOrigins": ["*"], "AllowedMethods": ["GET"]}]})
    out, told = move("loud", "no-such-bucket", ok=False)
    assert "no-such-bucket" in told
    assert new.get_bucket_cors(Bucket="loud")["CORSRules"]
    _, told = move("--from-endpoint", new.meta.endpoint_url, ok=False)
    assert "are the same store" in told
