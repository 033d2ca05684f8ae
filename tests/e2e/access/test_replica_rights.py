"""Goal: an archive is unpacked only for its uploader and within that user's rights, and
only a caller who may write replicas gets what replicas get.

Method: two linked stores, and requests that pose as replication.
"""
import io
import json
import os
import tarfile

import boto3
import botocore.config
import pytest

from rig.remotes.linked import Linked, keys_of, versioned
from rig.access.people import arn, made, policy_file, statement
from rig.s3.s3http import S3
from rig.access.users import code
from rig.setups import REGION
from rig.util import profiles

UNPACK = {"snowball-auto-extract": "true"}
REPLICA = {"x-amz-godwit-replica": "77/5/1000000000000"}
MINIO = {"x-minio-source-replication-request": "true",
         "x-minio-source-mtime": "2001-09-09T01:46:40Z"}


@pytest.fixture(scope="module")
def pair():
    with Linked() as linked:
        yield linked


def archive(*names):
    out = io.BytesIO()
    with tarfile.open(fileobj=out, mode="w") as tar:
        for name in names:
            tar.addfile(tarfile.TarInfo(name), io.BytesIO())
    return out.getvalue()


def put_marked(s3, bucket, metadata):
    """Only a copy can give an object this metadata."""
    s3.put_object(Bucket=bucket, Key="a.tar", Body=archive("inside"))
    s3.copy_object(Bucket=bucket, Key="b.tar", CopySource=f"{bucket}/a.tar",
                   MetadataDirective="REPLACE", Metadata=metadata)


def user(pair, name, *statements):
    caller = made(pair.here, "user", "add", name, "--account", "root",
                  "--policy", policy_file(pair.here, *statements))
    caller.raw = S3("127.0.0.1", pair.here.port, *caller.keys[:2])
    return caller


def test_a_replica_keeps_the_metadata_that_asks_for_unpacking(pair):
    metadata = {**UNPACK, "minio-snowball-auto-extract": "true",
                "godwit-snowball-auto-extract": "mine"}
    versioned(pair.root, "tars")
    versioned(pair.far, "tars")
    pair.here.cli("link", "add", "tars", "dr")
    put_marked(pair.root.s3, "tars", metadata)
    pair.drain("tars")
    assert keys_of(pair.far, "tars") == ["a.tar", "b.tar"]
    assert pair.far.s3.head_object(Bucket="tars", Key="b.tar")["Metadata"] == metadata


@pytest.mark.parametrize("name, headers", [("godwit", REPLICA), ("minio", MINIO)])
def test_a_replica_from_a_sender_that_does_not_escape_is_not_unpacked(pair, name, headers):
    versioned(pair.root, name)
    reply = pair.here.raw().put(name, "b.tar", archive("inside"), {
        **headers, "x-amz-meta-snowball-auto-extract": "true"})
    assert reply.status == 200
    assert keys_of(pair.root, name) == ["b.tar"]


def test_a_copy_to_another_store_is_not_unpacked(pair, tmp):
    pair.root.s3.create_bucket(Bucket="copied")
    pair.far.s3.create_bucket(Bucket="copied")
    put_marked(pair.root.s3, "copied", UNPACK)
    pair.here.cli("cp", "s3://copied/b.tar", "s3://copied/b.tar", "--to-profile", "far",
                  env={"AWS_SHARED_CREDENTIALS_FILE": profiles(tmp, far=pair.there)})
    assert keys_of(pair.far, "copied") == ["b.tar"]
    assert pair.far.s3.head_object(Bucket="copied", Key="b.tar")["Metadata"] == {
        "godwit-snowball-auto-extract": "true"}


def test_a_header_that_members_do_not_get_satisfies_no_condition(pair):
    name, header, value = "meta", "x-amz-meta-from", "ann"
    pair.root.s3.create_bucket(Bucket=name)
    ann = user(pair, name, statement("Allow", "s3:PutObject", arn(name + "/*"), Condition={
        "StringEquals": {"s3:" + header: value}}))
    assert ann.raw.put(name, "plain", b"", {header: value}).status == 200
    assert ann.raw.put(name, "a.tar", archive("inside"), {
        header: value, "x-amz-meta-snowball-auto-extract": "true"}).status == 403
    assert keys_of(pair.root, name) == ["plain"]


def test_each_member_needs_the_rights_for_its_tags_and_its_acl(pair):
    pair.root.s3.create_bucket(Bucket="members")
    ann = user(pair, "members", statement("Allow", "s3:*", arn("members/*")), statement(
        "Deny", ["s3:PutObjectTagging", "s3:PutObjectAcl"], arn("members/strict/*")))
    for more in ({"Tagging": "a=b"}, {"ACL": "public-read"}):
        assert code(ann.s3.put_object, Bucket="members", Key="a.tar", Metadata=UNPACK,
                    Body=archive("free", "strict/x"), **more) == "AccessDenied"
    assert keys_of(pair.root, "members") == ["free"]


def test_each_member_gets_the_master_key_of_its_own_prefix(pair, tmp):
    pair.root.s3.create_bucket(Bucket="keyed")
    pair.here.cli("kms", "create", "special")
    with open(path := os.path.join(tmp, "rules.json"), "w") as file:
        json.dump({"version": 1, "bucket": "keyed", "rules": [{
            "name": "a", "prefix": "special/",
            "privacy": {"sealing": "cluster", "key": "special"}}]}, file)
    pair.here.cli("policy", "apply", path)
    pair.root.s3.put_object(Bucket="keyed", Key="a.tar", Metadata=UNPACK,
                            Body=archive("special/x"))
    head = pair.root.s3.head_object(Bucket="keyed", Key="special/x")
    assert head["SSEKMSKeyId"].endswith("special")


def test_the_owner_of_the_destination_reads_its_replicas(pair):
    owner = made(pair.there, "account", "add", "owner")
    versioned(pair.root, "owned")
    versioned(owner, "owned")
    pair.here.cli("link", "add", "owned", "dr")
    where = {"Bucket": "owned", "Key": "parts"}
    pair.root.s3.put_object(Bucket="owned", Key="k", Body=b"x")
    where["UploadId"] = pair.root.s3.create_multipart_upload(**where)["UploadId"]
    etag = pair.root.s3.upload_part(PartNumber=1, Body=b"x", **where)["ETag"]
    pair.root.s3.complete_multipart_upload(
        MultipartUpload={"Parts": [{"PartNumber": 1, "ETag": etag}]}, **where)
    pair.drain("owned")
    assert owner.reads("owned") and owner.reads("owned", "parts")


def test_only_who_may_replicate_sends_the_headers_of_a_replica(pair):
    versioned(pair.root, "posing")
    pair.root.s3.put_object(Bucket="posing", Key="source")
    ann = user(pair, "posing", statement("Allow", ["s3:PutObject", "s3:GetObject"]))
    for headers in (REPLICA, MINIO):
        assert ann.raw.put("posing", "k", b"", headers).status == 403
        assert ann.raw.put("posing", "k", b"", {
            **headers, "x-amz-copy-source": "posing/source"}).status == 403
        assert ann.raw.request("POST", "posing", "k", {"uploads": ""}, headers).status == 403


@pytest.mark.parametrize("version", ["s3", "s3v4"])
def test_a_presigned_url_cannot_be_made_to_write_a_replica(pair, version):
    versioned(pair.root, "url-" + version)
    url = boto3.client(
        "s3", endpoint_url=pair.here.endpoint, region_name=REGION,
        aws_access_key_id=pair.root.keys[0], aws_secret_access_key=pair.root.keys[1],
        config=botocore.config.Config(signature_version=version)).generate_presigned_url(
            "put_object", {"Bucket": "url-" + version, "Key": "k"})
    target = url[len(pair.here.endpoint):]
    plain = [("Host", pair.here.raw().netloc), ("Content-Length", "0")]
    assert pair.here.raw().exchange("PUT", target, plain + list(MINIO.items())).status == 403
    assert pair.here.raw().exchange("PUT", target, plain).status == 200


@pytest.mark.parametrize("change", ["remove", "erase"])
def test_replication_deletes_no_version_for_who_may_not(pair, change):
    versioned(pair.root, change)
    assert pair.here.raw().put(change, "k", b"", REPLICA).status == 200
    ann = user(pair, change, statement("Allow", "s3:*"), statement("Deny", "s3:Delete*"))
    request = ("POST", change, "k", {"godwit-replica": change}, REPLICA)
    assert ann.raw.request(*request).status == 403
    assert keys_of(pair.root, change) == ["k"]
    assert pair.here.raw().request(*request).status == 200
    assert keys_of(pair.root, change) == []
