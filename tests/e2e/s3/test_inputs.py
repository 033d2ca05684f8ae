"""Goal: a write obeys each header and element that changes its meaning, or is refused.

Method: botocore's model lists what S3 has. The tables of gateway/s3/s3_inputs.c are held against it, and
what they do not call obeyed is sent to a server."""
import io
import re
import tarfile
from pathlib import Path
from urllib.parse import parse_qsl
from xml.etree import ElementTree

import botocore.session
import pytest

from rig.s3.raw_requests import post_form
from rig.s3.s3http import checksum
from rig.s3.sigv4 import STREAMING_UNSIGNED_TRAILER
from rig.util import content_md5

ROOT = Path(__file__).parents[3]
MODEL = botocore.session.get_session().get_service_model("s3")
SOURCE = (ROOT / "gateway/s3/s3_inputs.c").read_text()
HEADERS = re.findall(r'\{"([a-z0-9-]+)", (\w+),', SOURCE)
UNIONS = dict(re.findall(r"constexpr unsigned (\w+) =([^;]+);", SOURCE))
OBEYED = dict(re.findall(r"\[S3_OP_(\w+)\] =([^,]+),", SOURCE.partition("unsigned obeyed[")[2].partition("};")[0]))
WRITES = [name for name in re.findall(r"\bX\((\w+),", (ROOT / "gateway/http/s3_ops.h").read_text())
          if name in MODEL.operation_names and MODEL.operation_model(name).http["method"] not in ("GET", "HEAD")]

# Every operation checks these, or keeps them with its object.
GENERAL = re.compile(r"content-.*|cache-control|expires|x-amz-(sdk-)?checksum-.*|x-amz-request-payer"
                     r"|x-amz-(source-)?expected-bucket-owner")
HARMLESS = {
    "x-amz-mfa": "no bucket can demand MFA",
    "x-amz-bucket-object-lock-token": "no bucket demands a token",
    "x-amz-confirm-remove-self-bucket-access": "no policy needs that confirmation",
    "x-amz-skip-destination-validation": "it only asks for fewer checks",
    "x-amz-object-annotation-directive": "no object has annotations",
}


def inputs(expression):
    return {one for name in re.findall(r"\w+", expression) for one in (inputs(UNIONS[name]) if name in UNIONS else [name])}


def input_of(header):
    return next((kind for name, kind in HEADERS if header == name or name.endswith("-") and header.startswith(name)), None)


def send(raw, bucket, operation, headers=(), body=b""):
    http = MODEL.operation_model(operation).http
    path, _, query = http["requestUri"].partition("?")
    query, headers = dict(parse_qsl(query, keep_blank_values=True)), {"Content-MD5": content_md5(body), **dict(headers)}
    required = MODEL.operation_model(operation).input_shape.required_members
    if "UploadId" in required:
        query["uploadId"] = raw.request("POST", bucket, "k", {"uploads": ""}).xml.findtext("UploadId")
    if "PartNumber" in required:
        query["partNumber"] = "1"
    if "CopySource" in required:
        headers["x-amz-copy-source"] = f"{bucket}/k"
    return raw.request(http["method"], bucket, "k" if "{Key+}" in path else None, query, headers, body)


def test_each_header_of_the_model_is_obeyed_or_refused(raw, bucket):
    assert len(WRITES) > 35 and set(OBEYED) - set(WRITES) == {"PostObject"}
    refused = set()
    for operation in WRITES:
        for member in MODEL.operation_model(operation).input_shape.members.values():
            name = member.serialization.get("name", "").lower()
            if (member.serialization.get("location") not in ("header", "headers") or GENERAL.fullmatch(name)
                    or name in HARMLESS or input_of(name) in inputs(OBEYED.get(operation, ""))):
                continue
            reply = send(raw, bucket, operation, {name: "1"})
            assert reply.status == 501 and name.encode() in reply.body, (operation, name, reply)
            refused.add(name)
    assert {"x-amz-if-match-initiated-time", "x-amz-write-offset-bytes", "x-amz-bucket-namespace"} <= refused


def test_no_write_ignores_a_condition(raw, bucket):
    raw.put(bucket, "k", b"kept")
    for operation in set(WRITES) - {"UploadPart", "UploadPartCopy", "AbortMultipartUpload"}:
        for name in "if-match", "if-none-match", "if-unmodified-since":
            if input_of(name) not in inputs(OBEYED.get(operation, "")):
                reply = send(raw, bucket, operation, {name: "*"})
                assert reply.status == 501 and f"{name} is not implemented for {operation}".encode() in reply.body, reply
        if "IF_MATCH" in inputs(OBEYED.get(operation, "")):
            reply = send(raw, bucket, operation, {"If-Match": ""})
            assert reply.status == 412 and b"If-Match is empty" in reply.body, (operation, reply)
    assert raw.get(bucket, "k", {"If-Match": ""}).body == b"kept"


def test_a_copy_does_not_become_another_write(raw, bucket):
    raw.put(bucket, "k", b"kept")
    for headers in ({"x-amz-copy-source": f"{bucket}/other", "x-amz-copy-source-range": "bytes=0-1"},
                    {"x-amz-copy-source-if-match": "*"}, {"x-amz-rename-source": "other"},
                    {"x-amz-server-side-encryption-other": "AES256"}):
        reply = raw.put(bucket, "k", headers=headers)
        assert reply.status == 501 and [*headers][-1].encode() in reply.body, reply
    assert raw.get(bucket, "k").body == b"kept"


def test_harmless_headers_pass(raw, bucket):
    harmless = {"x-amz-unheard-of": "1", "x-amz-acl": "private", "x-amz-storage-class": "STANDARD",
                "x-amz-bucket-namespace": "global", "x-amz-server-side-encryption-context": "e30="}
    for operation in "PutObject", "UploadPart", "DeleteObjectTagging", "DeleteObject":
        assert send(raw, bucket, operation, harmless).status in (200, 204), operation
    assert send(raw, bucket, "UploadPart", {"If-None-Match": "*"}).status == 200


DOCUMENTS = {
    "DeleteObjects": "<Delete><Object><Key>k</Key></Object></Delete>",
    "CompleteMultipartUpload": "<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>a</ETag></Part>"
                               "</CompleteMultipartUpload>",
    "PutObjectTagging": "<Tagging><TagSet><Tag><Key>a</Key><Value>b</Value></Tag></TagSet></Tagging>",
    "PutObjectRetention": "<Retention><Mode>GOVERNANCE</Mode><RetainUntilDate>2999-01-01T00:00:00Z</RetainUntilDate></Retention>",
    "PutObjectLegalHold": "<LegalHold><Status>OFF</Status></LegalHold>",
    "PutObjectLockConfiguration": "<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled><Rule><DefaultRetention>"
                                  "<Mode>GOVERNANCE</Mode><Days>1</Days></DefaultRetention></Rule></ObjectLockConfiguration>",
    "PutBucketVersioning": "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>",
    "PutBucketLifecycleConfiguration": "<LifecycleConfiguration><Rule><Status>Enabled</Status><Filter><Prefix>a</Prefix></Filter>"
                                       "<Expiration><Days>1</Days></Expiration></Rule></LifecycleConfiguration>",
    "PutBucketEncryption": "<ServerSideEncryptionConfiguration><Rule><ApplyServerSideEncryptionByDefault><SSEAlgorithm>AES256"
                           "</SSEAlgorithm></ApplyServerSideEncryptionByDefault></Rule></ServerSideEncryptionConfiguration>",
    "PutPublicAccessBlock": "<PublicAccessBlockConfiguration><BlockPublicAcls>true</BlockPublicAcls></PublicAccessBlockConfiguration>",
}


def containers(element, shape):
    """Yields each element that holds others, with the names that the model allows in it."""
    shape = shape.member if shape.type_name == "list" and shape.serialization.get("flattened") else shape
    members = ([shape.member] if shape.type_name == "list" else [])
    named = {member.serialization["name"]: member for member in members} or {
        member.serialization.get("name", name): member for name, member in shape.members.items()}
    yield element, set(named)
    for child in element:
        if len(child):
            yield from containers(child, named[child.tag])


@pytest.mark.parametrize("operation", DOCUMENTS)
def test_no_element_is_skipped(raw, s3, operation):
    """Each element of the model, and a misspelt one, is sent with content that nothing can obey."""
    bucket = "elements-" + operation.lower()
    s3.create_bucket(Bucket=bucket, ObjectLockEnabledForBucket=True)
    raw.put(bucket, "k", b"kept")
    request = MODEL.operation_model(operation).input_shape
    root = ElementTree.fromstring(DOCUMENTS[operation])
    for element, names in list(containers(root, request.members[request.serialization["payload"]])):
        for name in names - {child.tag for child in element} | {"Etag"}:
            added = ElementTree.SubElement(element, name)
            ElementTree.SubElement(added, "Nonsense")
            reply = send(raw, bucket, operation, body=ElementTree.tostring(root))
            assert reply.code in ("MalformedXML", "NotImplemented"), (element.tag, name, reply)
            element.remove(added)
    assert raw.get(bucket, "k").body == b"kept"
    assert send(raw, bucket, operation, body=ElementTree.tostring(root)).code in (None, "InvalidPart")


def test_an_empty_etag_deletes_nothing(raw, bucket):
    raw.put(bucket, "k", b"kept")
    reply = send(raw, bucket, "DeleteObjects", body=b"<Delete><Object><Key>k</Key><ETag/></Object></Delete>")
    assert reply.xml.findtext("Error/Code") == "PreconditionFailed" and raw.get(bucket, "k").body == b"kept"


def test_a_checksum_counts_beside_a_trailer(raw, bucket):
    name = "x-amz-checksum-crc32c"
    for claimed, code in (b"other", "BadDigest"), (b"body", None):
        assert raw.put_chunked(bucket, "k", b"body", STREAMING_UNSIGNED_TRAILER, [(name, checksum("crc32c", b"body"))],
                               [(name, checksum("crc32c", claimed))]).code == code


def test_the_fields_of_a_form_are_obeyed_or_refused(s3, bucket, raw):
    form = s3.generate_presigned_post(bucket, "k", Conditions=[["starts-with", "$x-amz-tagging", ""],
                                                               ["starts-with", "$x-amz-write-offset-bytes", ""]])["fields"]
    form["x-amz-tagging"] = "colour=blue"
    reply = post_form(raw, bucket, {**form, "x-amz-write-offset-bytes": "4"}, b"x")
    assert reply.status == 501 and b"x-amz-write-offset-bytes" in reply.body
    assert post_form(raw, bucket, {**form, "x-amz-write-offset-bytes": ""}, b"x").status == 204
    assert s3.get_object_tagging(Bucket=bucket, Key="k")["TagSet"] == [{"Key": "colour", "Value": "blue"}]


def test_a_copy_in_place_applies_the_default_encryption(raw, s3, bucket):
    itself = {"x-amz-copy-source": f"{bucket}/k"}
    raw.put(bucket, "k", b"plain")
    assert b"copy an object to itself" in raw.put(bucket, "k", headers=itself).body
    assert send(raw, bucket, "PutBucketEncryption", body=DOCUMENTS["PutBucketEncryption"].encode()).status == 200
    assert raw.put(bucket, "k", headers=itself).status == 200
    got = raw.get(bucket, "k")
    assert (got.body, got.headers["x-amz-server-side-encryption"]) == (b"plain", "AES256")


def test_the_files_of_an_archive_keep_their_headers(raw, bucket):
    def upload(records, **headers):
        data = io.BytesIO()
        with tarfile.open(fileobj=data, mode="w", format=tarfile.PAX_FORMAT, pax_headers={"comment": "all"}) as tar:
            for name in "first", "n" * 200, "plain":
                member = tarfile.TarInfo(name)
                member.size, member.pax_headers = 2, {} if name == "plain" else records
                tar.addfile(member, io.BytesIO(b"hi"))
        return raw.put(bucket, "all.tar", data.getvalue(), {"x-amz-meta-snowball-auto-extract": "true", **headers})

    for name, reason in (("metadata.X-Amz-Object-Lock-Legal-Hold", b"legal-hold cannot be given"),
                         ("metadata.X-Amz-Meta-Godwit-Device", b"godwit-device cannot be given"),
                         ("metadata.X-Amz-Meta-" + "n" * 2048, b"too large"), ("versionId", b"version id")):
        reply = upload({"minio." + name: "ON"})
        assert reply.status == 400 and reason in reply.body, reply
    assert b"not implemented for snowball" in upload({}, **{"If-None-Match": "*"}).body
    assert not raw.list_keys(bucket)

    records = {"minio.metadata.Content-Type": "text/plain", "minio.metadata.X-Amz-Meta-Owner": "a=b", "minio.metadata.Etag": "1"}
    assert upload(records, **{"x-amz-storage-class": "STANDARD_IA"}).status == 200
    described = ["text/plain", "a=b", "STANDARD_IA"]
    for key, expected in ("first", described), ("n" * 200, described), ("plain", ["binary/octet-stream", None, "STANDARD_IA"]):
        got = raw.get(bucket, key)
        assert got.body == b"hi"
        assert [got.headers.get(name) for name in ("content-type", "x-amz-meta-owner", "x-amz-storage-class")] == expected


def test_no_client_is_led_to_decompress_sealed_bytes(raw, bucket):
    for key, body in ("sealed", b"age-encryption.org/v1\n-> X25519 " + b"A" * 200), ("plain", b"x"):
        raw.put(bucket, key, body, {"Content-Encoding": "gzip"})
    for key, offered, told in ("sealed", "deflate, gzip", None), ("sealed", "identity", "gzip"), ("plain", "deflate, gzip", "gzip"):
        assert raw.get(bucket, key, {"Accept-Encoding": offered}).headers.get("content-encoding") == told
