"""Goal: a bucket that blocks SSE-C refuses it in every kind of write, and nothing else. An empty
encryption context is accepted."""

import pytest

from rig.remotes.linked import Linked, keys_of, versioned
from rig.s3.raw_requests import post_form
from rig.s3.s3http import b64
from rig.s3.tasks import link
from rig.util import content_md5, eventually, refused

SSE = "x-amz-server-side-encryption"
KEY = b"k" * 32
OWN_KEY = {"SSECustomerAlgorithm": "AES256", "SSECustomerKey": KEY}
OWN_KEY_HEADERS = {f"{SSE}-customer-algorithm": "AES256", f"{SSE}-customer-key": b64(KEY),
                   f"{SSE}-customer-key-MD5": content_md5(KEY)}


def block(raw, bucket, kind="SSE-C"):
    return raw.request("PUT", bucket, query={"encryption": ""}, body=(
        "<ServerSideEncryptionConfiguration><Rule><ApplyServerSideEncryptionByDefault>"
        "<SSEAlgorithm>AES256</SSEAlgorithm></ApplyServerSideEncryptionByDefault>"
        f"<BlockedEncryptionTypes><EncryptionType>{kind}</EncryptionType></BlockedEncryptionTypes>"
        "</Rule></ServerSideEncryptionConfiguration>").encode())


def blocked(raw, bucket):
    reply = raw.request("GET", bucket, query={"encryption": ""})
    return reply.xml.findtext("Rule/BlockedEncryptionTypes/EncryptionType")


def test_every_kind_of_write_is_refused_until_the_block_ends(s3, raw, bucket):
    s3.put_object(Bucket=bucket, Key="before", Body=b"kept", **OWN_KEY)
    s3.put_object(Bucket=bucket, Key="plain", Body=b"x")
    target = {"Bucket": bucket, "Key": "k"}
    upload = {**target, "UploadId": s3.create_multipart_upload(**target, **OWN_KEY)["UploadId"]}
    etag = s3.upload_part(**upload, PartNumber=1, Body=b"x", **OWN_KEY)["ETag"]
    form = s3.generate_presigned_post(bucket, "k", dict(OWN_KEY_HEADERS),
                                      [dict([pair]) for pair in OWN_KEY_HEADERS.items()])["fields"]
    writes = [
        lambda: s3.put_object(**target, **OWN_KEY),
        lambda: s3.copy_object(**target, CopySource=f"{bucket}/plain", **OWN_KEY),
        lambda: s3.create_multipart_upload(**target, **OWN_KEY),
        lambda: s3.upload_part(**upload, PartNumber=2, **OWN_KEY),
        lambda: s3.upload_part_copy(**upload, PartNumber=2, CopySource=f"{bucket}/plain", **OWN_KEY),
        lambda: s3.complete_multipart_upload(
            **upload, MultipartUpload={"Parts": [{"PartNumber": 1, "ETag": etag}]})]

    assert block(raw, bucket).status == 200 and blocked(raw, bucket) == "SSE-C"
    for write in writes:
        with refused(403, "AccessDenied"):
            write()
    assert post_form(raw, bucket, form, b"x").status == 403
    assert raw.head(bucket, "k").status == 404
    assert raw.get(bucket, "before", OWN_KEY_HEADERS).body == b"kept"
    assert s3.copy_object(**target, CopySource=f"{bucket}/before", CopySourceSSECustomerKey=KEY,
                          CopySourceSSECustomerAlgorithm="AES256")["ServerSideEncryption"] == "AES256"

    assert block(raw, bucket, "NONE").status == 200 and blocked(raw, bucket) == "NONE"
    for write in writes:
        write()
    assert post_form(raw, bucket, form, b"x").status == 204


def test_a_change_of_the_default_keeps_the_block(server, raw, bucket):
    block(raw, bucket)
    for flag, default in ("--kms-key=s3", "aws:kms"), ("--encryption=off", None), ("--encryption=on", "AES256"):
        server.cli("bucket", "set", bucket, flag)
        assert raw.put(bucket, "k", b"x").headers.get(SSE) == default
        assert raw.put(bucket, "k", b"x", OWN_KEY_HEADERS).status == 403


def test_a_replica_is_refused():
    with Linked() as pair:
        versioned(pair.root, "linked")
        versioned(pair.far, "linked")
        block(pair.there.raw(), "linked")
        link(pair.root, "linked", "dr")
        assert pair.here.raw().put("linked", "k", b"x", OWN_KEY_HEADERS).status == 200
        eventually(lambda: "BlockedEncryptionTypes" in str(pair.state("linked")))
        assert keys_of(pair.far, "linked") == []


@pytest.mark.parametrize("context, status", [
    (b"{}", 200), (b"{ }\n", 200), (b"null", 200), (b"", 200), (b'{"a":"b"}', 501), (b"[]", 501)])
def test_only_an_empty_context_is_accepted(raw, bucket, context, status):
    headers = {SSE: "aws:kms", f"{SSE}-context": b64(context)}
    raw.put(bucket, "plain", b"x")
    for reply in (raw.put(bucket, "k", b"x", headers),
                  raw.put(bucket, "k", b"", {**headers, "x-amz-copy-source": f"{bucket}/plain"}),
                  raw.request("POST", bucket, "k", {"uploads": ""}, headers)):
        assert reply.status == status
        assert (reply.headers.get(SSE) == "aws:kms") == (status == 200)
