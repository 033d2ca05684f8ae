"""A rule that turns Object Lock on does not stop the bucket's replication, even if the
destination has no Object Lock. Such a pair is refused if that is known and not accepted."""
import io
import json

import pytest

from rig.remotes.linked import Linked, keys_of, versioned
from rig.util import MIB, eventually

LOCKS = [{"hold": True}, {"minimum": "1y", "mode": "governance"}]


def link_then_lock_and_put(pair, retention, folder):
    versioned(pair.root, "data")
    pair.far.s3.create_bucket(Bucket="data", ObjectLockEnabledForBucket=True)
    pair.here.cli("link", "add", "data", "dr")
    pair.drain("data")
    set_rule(pair, "data", retention, folder)
    pair.root.s3.put_object(Bucket="data", Key="later", Body=b"x")
    pair.drain("data")


@pytest.mark.parametrize("retention", LOCKS)
def test_replication_goes_on(retention, tmp_path):
    with Linked() as pair:
        link_then_lock_and_put(pair, retention, tmp_path)
        assert keys_of(pair.far, "data") == ["later"]


@pytest.fixture(scope="module")
def stores():
    with Linked() as both:
        yield both


def set_rule(pair, bucket, retention, folder):
    file = folder / "policy.json"
    file.write_text(json.dumps({"version": 1, "bucket": bucket, "rules": [{"name": "keep", "retention": retention}]}))
    pair.here.cli("policy", "apply", str(file))


def has_alarm(pair):
    return b"link-replicas-unlocked" in pair.here.cli("status", "--json", check=False).stdout


def link_to_unlocked(pair, bucket):
    """The destination does not say that it has no Object Lock, so no rule is refused."""
    versioned(pair.root, bucket)
    versioned(pair.far, bucket)
    pair.here.cli("link", "add", bucket, "dr")
    pair.root.s3.put_object(Bucket=bucket, Key="earlier", Body=b"x")
    pair.drain(bucket)
    pair.far.s3.put_bucket_policy(Bucket=bucket, Policy=json.dumps({"Statement": [
        {"Effect": "Deny", "Principal": "*", "Action": "s3:GetBucketObjectLockConfiguration",
         "Resource": f"arn:aws:s3:::{bucket}"}]}))


def test_held_versions_reach_a_bucket_without_object_lock_and_can_be_locked_later(stores, tmp_path):
    link_to_unlocked(stores, "held")
    set_rule(stores, "held", LOCKS[0], tmp_path)
    stores.root.s3.upload_fileobj(io.BytesIO(bytes(9 * MIB)), "held", "large")
    stores.root.s3.put_object(Bucket="held", Key="small", Body=b"x")
    stores.drain("held")
    assert keys_of(stores.far, "held") == ["earlier", "large", "small"]
    stores.far.s3.delete_bucket_policy(Bucket="held")
    stores.here.cli("link", "check", "held")
    assert has_alarm(stores)

    stores.there.cli("bucket", "set", "held", "--object-lock", "on")
    stores.here.cli("link", "check", "held")
    stores.drain("held")
    for key in keys_of(stores.far, "held"):
        assert stores.far.s3.head_object(Bucket="held", Key=key)["ObjectLockLegalHoldStatus"] == "ON"
    assert not has_alarm(stores)


@pytest.mark.parametrize("bucket, retention", zip(("hold", "minimum"), LOCKS))
def test_a_rule_begins_and_ends_although_the_key_may_not_ask_for_object_lock(stores, tmp_path, bucket, retention):
    link_to_unlocked(stores, bucket)
    set_rule(stores, bucket, retention, tmp_path)
    stores.drain(bucket)
    stores.here.cli("policy", "rm", bucket)
    stores.drain(bucket)
    assert stores.root.s3.head_object(Bucket=bucket, Key="earlier")["ReplicationStatus"] == "COMPLETED"


def test_a_version_goes_without_its_own_lock_only_by_consent(stores, tmp_path):
    link_to_unlocked(stores, "own")
    set_rule(stores, "own", LOCKS[0], tmp_path)
    stores.root.s3.put_object(Bucket="own", Key="evidence", Body=b"x", ObjectLockLegalHoldStatus="ON")
    eventually(lambda: stores.root.s3.head_object(Bucket="own", Key="evidence")["ReplicationStatus"] == "FAILED")
    assert keys_of(stores.far, "own") == ["earlier"]
    eventually(lambda: has_alarm(stores))
    stores.far.s3.delete_bucket_policy(Bucket="own")
    stores.here.cli("remote", "add", "dr", "--accept", "locks")
    stores.here.cli("link", "check", "own")
    assert keys_of(stores.far, "own") == ["earlier", "evidence"] and not has_alarm(stores)


def test_locks_need_object_lock_at_the_destination_or_the_operators_consent(stores, tmp_path):
    def refusal(*words):
        done = stores.here.cli(*words, check=False, text=True)
        assert done.returncode != 0
        return done.stderr

    advice, file = "godwit remote add lax --accept locks", tmp_path / "hold.json"
    stores.add_remote("lax")
    versioned(stores.root, "ruled")
    stores.root.s3.create_bucket(Bucket="locked", ObjectLockEnabledForBucket=True)
    versioned(stores.far, "ruled", "locked")
    stores.here.cli("link", "add", "ruled", "lax")
    file.write_text(json.dumps({"version": 1, "bucket": "ruled", "rules": [{"name": "keep", "retention": LOCKS[1]}]}))
    commands = ("policy", "apply", str(file)), ("link", "add", "locked", "lax")
    for words in commands:
        assert advice in refusal(*words)
    stores.here.cli(*advice.split()[1:])
    stores.add_remote("lax", "--assume", "")
    for words in commands:
        stores.here.cli(*words)
    for bucket in "ruled", "locked":
        stores.root.s3.put_object(Bucket=bucket, Key="k", Body=b"x", ObjectLockLegalHoldStatus="ON")
        stores.drain(bucket)
        assert keys_of(stores.far, bucket) == ["k"]
        stores.here.cli("link", "check", bucket)
