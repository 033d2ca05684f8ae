"""Goal: a shard with good checksums of its own but a wrong bit reaches no whole download, no decoded range and no copy,
and the read that meets it has it replaced (P5). The scrub is off, so that only the reads can find it.
Hedges are put off, because a read that decodes around a slow drive does not meet its shard."""
import glob
import os

import botocore.exceptions
import pytest

from rig.storage.drive_loss import destroy
from rig.storage.records import flip_before_the_drive, records
from rig.util import MIB, blob, eventually

BODY = blob(4 * MIB)
PLACE = {"Bucket": "bkt", "Key": "film"}


def shard(server, slot):
    [record] = [r for drive in glob.glob(server.drive("*")) for r in records(drive) if r.slot == slot]
    return record


@pytest.fixture
def spoilt(make_server):
    def make(slot, lost=(), body=BODY, **how):
        server = make_server("--scrub-interval", "0", "--hedge", "1m")
        server.client().create_bucket(Bucket="bkt")
        server.client().put_object(**PLACE, Body=body, **how)
        server.stop()
        flip_before_the_drive(shard(server, slot), 100)
        for gone in lost:
            destroy(os.path.dirname(shard(server, gone).path))
        server.start()
        return server, server.client()
    return make


def assert_replaced(server, slot):
    assert f"the shard in slot {slot}," in server.log(200)
    eventually(lambda: server.metrics()["godwit_shards_repaired_total"] >= 1)


def test_a_download_fails_before_its_end_and_its_retry_is_right(spoilt):
    server, s3 = spoilt(1)
    with pytest.raises((botocore.exceptions.IncompleteReadError, botocore.exceptions.ResponseStreamingError)):
        s3.get_object(**PLACE)["Body"].read()
    assert s3.get_object(**PLACE)["Body"].read() == BODY
    assert_replaced(server, 1)


def test_an_encrypted_download_goes_on_with_the_right_bytes(spoilt):
    server, s3 = spoilt(2, ServerSideEncryption="AES256")
    assert s3.get_object(**PLACE)["Body"].read() == BODY
    assert_replaced(server, 2)


def test_a_range_is_not_decoded_from_wrong_parity(spoilt):
    _, s3 = spoilt(4, lost=[0])
    assert s3.get_object(**PLACE, Range="bytes=0-999")["Body"].read() == BODY[:1000]


def test_a_copied_range_has_the_right_bytes(spoilt):
    server, s3 = spoilt(0)
    upload = {"Bucket": "bkt", "Key": "copy"}
    upload["UploadId"] = s3.create_multipart_upload(**upload)["UploadId"]
    part = s3.upload_part_copy(**upload, PartNumber=1, CopySource="bkt/film", CopySourceRange="bytes=0-99999")
    s3.complete_multipart_upload(
        **upload, MultipartUpload={"Parts": [{"PartNumber": 1, "ETag": part["CopyPartResult"]["ETag"]}]})
    assert s3.get_object(Bucket="bkt", Key="copy")["Body"].read() == BODY[:100000]
    assert_replaced(server, 0)


def test_a_copy_that_is_stored_anew_has_the_right_bytes(spoilt):
    """An encrypted chunk holds a little less than a plain one, so the copy takes the source's chunk in two windows."""
    body = blob(8 * MIB)
    server, s3 = spoilt(0, body=body)
    s3.copy_object(Bucket="bkt", Key="copy", CopySource="bkt/film", ServerSideEncryption="AES256")
    assert s3.get_object(Bucket="bkt", Key="copy")["Body"].read() == body
    assert_replaced(server, 0)
