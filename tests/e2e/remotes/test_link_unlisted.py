"""Goal: a receipt confirms no erasure while MinIO may keep a replica that it does not list, and
still confirms ordinary ones.

Method: a store is linked to the real MinIO, which lists no key below that of another object.
"""
import contextlib
import json
import os
import subprocess

import pytest

from model import peers
from rig.jobs import run_job
from rig.remotes import other_stores
from rig.remotes.link_ends import End
from rig.remotes.moving import Move
from rig.util import eventually

ANN = {"Metadata": {"person": "ann"}}
NARROW = "narrow", "narrow-secret"
NARROW_POLICY = {"Version": "2012-10-17", "Statement": [
    {"Effect": "Allow", "Action": "s3:*", "Resource": "arn:aws:s3:::*/org/site/*"},
    {"Effect": "Allow", "Action": ["s3:GetBucketVersioning", "s3:GetBucketObjectLockConfiguration"],
     "Resource": "arn:aws:s3:::*"},
    {"Effect": "Allow", "Action": ["s3:ListBucket", "s3:ListBucketVersions"], "Resource": "arn:aws:s3:::*",
     "Condition": {"StringLike": {"s3:prefix": "org/site/*"}}}]}


@pytest.fixture(scope="module")
def minio():
    with other_stores.minio(peers.find_or_skip("minio")) as made:
        yield made


@pytest.fixture(scope="module")
def store(minio):
    made = End()
    add_remote(made, "minio", minio, other_stores.KEYS)
    yield made
    made.close()


@pytest.fixture(scope="module")
def narrow(store, minio, tmp_path_factory):
    """Returns the arguments of a link whose access key may use only the link's prefix."""
    folder = tmp_path_factory.mktemp("mc")
    (folder / "policy").write_text(json.dumps(NARROW_POLICY))
    env = {"MC_HOST_m": minio.url.replace("//", f"//{':'.join(other_stores.KEYS)}@"), "MC_UPDATE": "off",
           "HOME": str(folder), "PATH": os.environ["PATH"]}
    for words in (f"user add m {' '.join(NARROW)}", "policy create m narrow policy",
                  "policy attach m narrow --user narrow"):
        subprocess.run([peers.find_or_skip("mc"), "admin", *words.split()], env=env, cwd=folder, check=True)
    add_remote(store, "narrow", minio, NARROW)
    return "narrow", "--prefix", "org/site/"


@pytest.fixture
def here(store, minio):
    store.bucket = {"Bucket": f"bucket{len(store.s3.list_buckets()['Buckets'])}"}
    for s3 in store.s3, minio.s3:
        s3.create_bucket(**store.bucket, ObjectLockEnabledForBucket=True)
    return store


def add_remote(end, name, minio, keys):
    with open(os.path.join(end.server.data, "other-secret"), "w") as file:
        file.write(keys[1])
    end.cli("remote", "add", name, "--url", minio.url, "--access-key", keys[0], "--secret-file", file.name)


def leave_replica(end, key):
    """Only MinIO keeps this version of Ann's."""
    version = end.put(key, **ANN)
    end.drain()
    end.s3.delete_object(**version)
    return version


def erase(end, key, *flags):
    return end.erase(f"s3://{end.bucket['Bucket']}/{key}", *flags)


def settled(end, receipt):
    end.drain()
    eventually(lambda: receipt() != "pending", timeout=120, every=0.2)
    return receipt()


def serves(minio, version):
    return minio.s3.get_object(**version)["Body"].read() == b"x"


@pytest.mark.parametrize("folder, rest", [("a", "b"), ("a", "b/c/d"), ("a" + "/a" * 40, "b")],
                         ids=["near", "far", "deep"])
def test_an_erasure_by_subject_is_confirmed_only_when_no_object_hides_a_replica(here, minio, folder, rest):
    here.link("minio")
    left = leave_replica(here, f"{folder}/{rest}")
    above = here.put(folder)
    receipt = erase(here, "", "--subject", "person=ann")
    assert settled(here, receipt) == "unknown" and serves(minio, left)
    assert receipt("replicas_may_remain") == [f"{minio.url}/{here.bucket['Bucket']}"]

    here.s3.delete_object(**above)
    minio.s3.delete_object(**above)
    assert settled(here, receipt) == "confirmed"
    assert "Versions" not in minio.s3.list_object_versions(**here.bucket)


def test_an_erasure_by_prefix_allows_for_a_later_object_above_a_replica(here, minio):
    here.link("minio")
    left = leave_replica(here, "ann/a/b")
    here.cli("job", "pause", "link_checks")  # A check would delete the replica while MinIO still lists it.
    try:
        receipt = erase(here, "ann/", "--recursive")
        here.put("ann/a")
        here.drain()
    finally:
        here.cli("job", "resume", "link_checks")
    assert settled(here, receipt) == "unknown" and serves(minio, left)


def test_a_version_that_is_deleted_between_two_links_is_remembered(here, minio):
    here.link("minio")
    left, _ = here.put("a/b", **ANN), here.put("a")
    here.drain()
    here.cli("link", "rm", here.bucket["Bucket"])
    here.s3.delete_object(**left)
    here.link("minio")
    assert settled(here, erase(here, "", "--subject", "person=ann")) == "unknown" and serves(minio, left)


def test_an_erasure_that_is_discarded_with_its_link_is_remembered(here, minio):
    here.link("minio")
    left, _ = here.put("a/b", **ANN), here.put("a")
    here.drain()
    with here.backlog():
        erase(here, "a/b")
        here.cli("link", "rm", here.bucket["Bucket"])
    here.link("minio")
    assert settled(here, erase(here, "", "--subject", "person=ann")) == "unknown" and serves(minio, left)


@pytest.mark.parametrize("case", ["hidden", "listed", "uncovered"])
def test_the_receipt_of_a_rule_allows_for_hidden_replicas_of_migrated_versions(minio, tmp_path, case):
    """Their ids are MinIO's, so the link can remove them only if MinIO lists them."""
    with contextlib.closing(End()) as here:
        name = f"moved-{case}"
        here.bucket = {"Bucket": name}
        minio.s3.create_bucket(**here.bucket)
        minio.s3.put_bucket_versioning(**here.bucket, VersioningConfiguration={"Status": "Enabled"})
        old = {**here.bucket, "Key": "a/b"}
        old["VersionId"], _ = (minio.s3.put_object(**old, Body=b"x")["VersionId"] for _ in range(2))
        move = Move(here.server, minio.url, other_stores.KEYS, tmp_path, name)
        move.look()
        move.fetch()
        move("cutover", "--frozen")
        move.prove()
        move("end")
        here.link("old", *(["--prefix", "other/"] if case == "uncovered" else []))
        above = here.put("a") if case == "hidden" else None
        if case == "uncovered":
            minio.s3.put_object(**here.bucket, Key="a")
        here.drain()
        if case == "hidden":  # The link could otherwise find each version while it is the current one.
            minio.s3.delete_object(**here.bucket, Key="a/b")
        (tmp_path / "policy").write_text(json.dumps({"version": 1, "bucket": name, "rules": [
            {"name": "short", "prefix": "a/", "retention": {"maximum": "1s", "at_end": "erase"}}]}))
        here.cli("policy", "apply", str(tmp_path / "policy"))
        eventually(lambda: run_job(here.server, "lifecycle") or "a/b" not in here.keys(), timeout=120)
        eventually(lambda: all(here.cli("receipt", "get", str(erasure["id"]), check=False).stdout for erasure in here.erasures()), timeout=120)
        receipts = [here.receipt(erasure["id"]) for erasure in here.erasures()]

        if case == "hidden":
            assert "unknown" in [settled(here, receipt) for receipt in receipts] and serves(minio, old)
            here.s3.delete_object(**above)
            minio.s3.delete_object(**above)
        assert {settled(here, receipt) for receipt in receipts} == {"confirmed"}
        assert ("Versions" in minio.s3.list_object_versions(**here.bucket)) == (case == "uncovered")


def test_ordinary_erasures_are_confirmed(here, minio):
    here.link("minio")
    for key in "readme", "logs.txt", "logs/2", "both", "both/bob":
        here.put(key)
    leave_replica(here, "logs/1")
    erased = here.put("both/ann", **ANN)
    here.drain()
    assert settled(here, erase(here, "", "--subject", "person=ann")) == "confirmed"
    with pytest.raises(minio.s3.exceptions.ClientError, match="NoSuch"):
        serves(minio, erased)

    leave_replica(here, "both/old")
    assert settled(here, erase(here, "logs/", "--recursive")) == "confirmed"
    assert settled(here, erase(here, "both")) == "confirmed"


@pytest.mark.parametrize("flags", [[], ["--removals"]], ids=["kept", "removals"])
def test_an_access_key_that_may_list_only_its_prefix_gets_confirmations(here, minio, narrow, flags):
    """That holds even when nothing is left below the prefix."""
    here.link(*narrow, *flags)
    leave_replica(here, "org/site/old")
    here.put("org/site/ann")
    here.put("org/site/bob")
    here.drain()
    earlier = erase(here, "org/site/ann")
    assert settled(here, earlier) == "confirmed"
    assert settled(here, erase(here, "org/site/", "--recursive")) == "confirmed"
    assert "Versions" not in minio.s3.list_object_versions(**here.bucket)
    assert earlier() == "confirmed"
