"""Goal: buckets answer as AWS's do where tools look first: regions, tags at
birth, whose a bucket is expected to be, and features that nobody set.

Method: boto3 on the shared store, our own client for what boto3 does not send.
"""
from concurrent.futures import ThreadPoolExecutor

import boto3
import pytest

from rig.s3.sigv4 import uri_encode
from rig.setups import REGION
from rig.util import refused


@pytest.mark.parametrize("inside, status, code", [
    ("<LocationConstraint/>", 200, None),
    ("<Tags><Tag><Key>a</Key><Value>b</Value></Tag></Tags>", 200, None),
    ("<Tags><Tag><Key>a</Key></Tag></Tags>", 400, "MalformedXML"),
    ("<Tags><Tag><Key>aws:a</Key><Value/></Tag></Tags>", 400, "InvalidTag"),
    ("<Wishes/>", 400, "MalformedXML"),
    ("<Bucket><Type>Directory</Type></Bucket>", 501, "NotImplemented"),
    ("<LocationConstraint>", 400, "MalformedXML"),
])
def test_documents_that_make_a_bucket(s3, raw, bucket, inside, status, code):
    made = f"{bucket}-made"
    reply = raw.request("PUT", made, body=(
        f"<CreateBucketConfiguration>{inside}</CreateBucketConfiguration>"
    ).encode())
    assert (reply.status, reply.code) == (status, code)
    assert raw.request("HEAD", made).status == (200 if status == 200 else 404)
    if status == 200 and "Tags" in inside:
        assert s3.get_bucket_tagging(Bucket=made)["TagSet"] == [
            {"Key": "a", "Value": "b"}]


def test_tags_that_are_added_at_once_all_stay(server, s3, bucket):
    def add(key):
        return server.raw().request(
            "POST", path="/v20180820/tags/" + uri_encode(f"arn:aws:s3:::{bucket}", safe="/"),
            headers={"x-amz-account-id": "123456789012"},
            body=(f"<TagResourceRequest><Tags><Tag><Key>{key}</Key><Value/></Tag></Tags>"
                  "</TagResourceRequest>").encode()).status

    with ThreadPoolExecutor(8) as pool:
        assert set(pool.map(add, range(24))) == {204}
    assert len(s3.get_bucket_tagging(Bucket=bucket)["TagSet"]) == 24


def test_buckets_are_listed_by_region(raw, bucket):
    def names(region):
        reply = raw.request("GET", query=[("prefix", bucket),
                                          ("bucket-region", region)])
        assert reply.status == 200
        return reply.body.count(b"<Name>")
    assert (names(REGION), names("eu-west-1")) == (1, 0)


def test_a_bucket_is_of_whom_it_is_expected(server, s3, bucket):
    s3.put_object(Bucket=bucket, Key="k", Body=b"x")
    root = server.credentials
    account = boto3.client(
        "sts", endpoint_url=server.endpoint, region_name=REGION,
        aws_access_key_id=root[0], aws_secret_access_key=root[1]
    ).get_caller_identity()["Account"]
    for owner, code in ((account, None), ("123456789012", "AccessDenied"),
                        ("me", "InvalidBucketOwnerAWSAccountID")):
        for call, more in (
                (s3.list_objects_v2, {}), (s3.get_bucket_tagging, {}),
                (s3.get_object, {"Key": "k"}),
                (s3.put_object, {"Key": "other", "Body": b"y"})):
            if code is None:
                if call != s3.get_bucket_tagging:
                    call(Bucket=bucket, ExpectedBucketOwner=owner, **more)
            else:
                with refused(403 if code == "AccessDenied" else 400, code):
                    call(Bucket=bucket, ExpectedBucketOwner=owner, **more)
    s3.copy_object(Bucket=bucket, Key="c", CopySource=f"{bucket}/k",
                   ExpectedSourceBucketOwner=account)
    with refused(403, "AccessDenied"):
        s3.copy_object(Bucket=bucket, Key="d", CopySource=f"{bucket}/k",
                       ExpectedSourceBucketOwner="123456789012")
    with refused(404):
        s3.head_object(Bucket=bucket, Key="d")


def test_who_signs_nothing_is_told_that_a_bucket_is_not_there(raw):
    reply = raw.request("GET", "no-such-bucket-here", sign=False)
    assert (reply.status, reply.code) == (404, "NoSuchBucket")
    assert raw.request("HEAD", "no-such-bucket-here", sign=False).status == 404


def test_what_nobody_can_set_is_answered_as_never_set(s3, raw, bucket):
    for kind in ("inventory", "analytics", "metrics", "intelligent_tiering"):
        listed = getattr(s3, f"list_bucket_{kind}_configurations")(
            Bucket=bucket)
        assert listed["IsTruncated"] is False
        for verb in ("get", "delete"):
            with refused(404, "NoSuchConfiguration"):
                getattr(s3, f"{verb}_bucket_{kind}_configuration")(
                    Bucket=bucket, Id="x")
            with refused(404, "NoSuchBucket"):
                getattr(s3, f"{verb}_bucket_{kind}_configuration")(
                    Bucket="no-such-bucket-here", Id="x")
    reply = raw.request("GET", bucket, query=[("abac", "")])
    assert b"<AbacStatus" in reply.body and b">Disabled<" in reply.body
    s3.delete_bucket_replication(Bucket=bucket)
    with refused(404, "ReplicationConfigurationNotFoundError"):
        s3.get_bucket_replication(Bucket=bucket)


def test_what_changes_nothing_can_be_set(s3, raw, bucket):
    assert s3.get_bucket_request_payment(Bucket=bucket)["Payer"] == \
        "BucketOwner"
    s3.put_bucket_request_payment(Bucket=bucket, RequestPaymentConfiguration={
        "Payer": "BucketOwner"})
    assert "Status" not in s3.get_bucket_accelerate_configuration(
        Bucket=bucket)
    with refused(501, "NotImplemented"):
        s3.put_bucket_accelerate_configuration(
            Bucket=bucket, AccelerateConfiguration={"Status": "Enabled"})
    s3.put_bucket_accelerate_configuration(
        Bucket=bucket, AccelerateConfiguration={"Status": "Suspended"})
    assert s3.get_bucket_accelerate_configuration(Bucket=bucket)["Status"] == \
        "Suspended"
    for sub, body in (("accelerate", b"<AccelerateConfiguration/>"),
                      ("requestPayment", b"<RequestPaymentConfiguration>"
                       b"<Payer>me</Payer></RequestPaymentConfiguration>")):
        reply = raw.request("PUT", bucket, query=[(sub, "")], body=body)
        assert (reply.status, reply.code) == (400, "MalformedXML")


def test_a_stranger_is_told_the_region_of_a_bucket(raw, bucket):
    """Some SDKs ask for it without a signature."""
    for sign, status in ((True, 200), (False, 403)):
        reply = raw.request("HEAD", bucket, sign=sign)
        assert reply.status == status
        assert reply.headers["x-amz-bucket-region"] == REGION
