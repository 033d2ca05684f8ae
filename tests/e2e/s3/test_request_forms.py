"""Goal: a request that has one meaning is taken, and none is answered as another operation.

Method: raw requests in the forms that SDKs send, with a look at their effect."""
import hashlib

import pytest

from rig.access.people import arn, document, statement
from rig.s3.s3http import b64

UNTIL = "x-amz-object-lock-retain-until-date"
EMPTY = dict.fromkeys(["range", "if-none-match", "if-modified-since", "if-unmodified-since", UNTIL, *(
    "x-amz-" + name for name in """
    acl grant-read tagging storage-class website-redirect-location security-token expected-bucket-owner
    server-side-encryption server-side-encryption-aws-kms-key-id server-side-encryption-customer-algorithm
    server-side-encryption-customer-key object-lock-mode object-lock-legal-hold checksum-algorithm
    checksum-type copy-source-if-match metadata-directive tagging-directive bypass-governance-retention
    write-offset-bytes bucket-object-lock-enabled object-ownership mp-object-size""".split())], "")


def send(raw, bucket, key, sub, text, method="PUT"):
    return raw.request(method, bucket, key, {sub: ""}, {"Content-MD5": b64(hashlib.md5(text.encode()).digest())},
                       text.encode())


def test_empty_optional_headers_are_absent(raw):
    bucket = "empty-headers"
    assert raw.request("PUT", bucket, headers=EMPTY).status == 200
    assert raw.put(bucket, "k", b"abc", {**EMPTY, "x-amz-meta-note": ""}).status == 200
    assert raw.put(bucket, "copy", headers={**EMPTY, "x-amz-copy-source": bucket + "/k"}).status == 200
    got = raw.get(bucket, "copy", EMPTY, {"partNumber": "", "X-Amz-Security-Token": ""})
    assert (got.status, got.body, got.headers["x-amz-meta-note"]) == (200, b"abc", "")
    upload = {"uploadId": raw.request("POST", bucket, "k", {"uploads": ""}, EMPTY).xml.findtext("UploadId")}
    etag = raw.request("PUT", bucket, "k", {**upload, "partNumber": "1"}, EMPTY, b"part").headers["etag"]
    raw.request("POST", bucket, "k", upload, EMPTY, "<CompleteMultipartUpload><Part><PartNumber>1</PartNumber>"
                f"<ETag>{etag}</ETag></Part></CompleteMultipartUpload>".encode())
    assert raw.get(bucket, "k").body == b"part"
    assert raw.delete(bucket, "k", EMPTY).status == 204


@pytest.mark.parametrize("headers", [
    {"x-amz-copy-source": ""}, {"content-md5": ""}, {"x-amz-object-lock-mode": "COMPLIANCE", UNTIL: ""},
    {"x-amz-server-side-encryption-customer-algorithm": "AES256", "x-amz-server-side-encryption-customer-key": ""}])
def test_an_empty_header_that_is_needed_is_refused(raw, bucket, headers):
    raw.put(bucket, "k", b"kept")
    assert raw.put(bucket, "k", headers=headers).status == 400
    assert raw.get(bucket, "k").body == b"kept"


def test_policies_see_what_the_upload_will_do(raw, bucket):
    def rule(effect, **more):
        return statement(effect, "s3:PutObject", arn(bucket + "/*"), Principal="*", **more)

    name = "x-amz-storage-class"
    send(raw, bucket, None, "policy", document(rule("Allow"), rule("Deny", Condition={"Null": {"s3:" + name: "true"}})))
    assert raw.put(bucket, "k", headers={name: ""}, sign=False).status == 403
    assert raw.put(bucket, "k", headers=[(name, ""), (name, "STANDARD_IA"), ("x-amz-tagging", "")], sign=False).status == 200
    assert raw.head(bucket, "k").headers[name] == "STANDARD_IA"


def test_dates_may_have_an_offset(s3, raw):
    bucket = "dates-with-offsets"
    s3.create_bucket(Bucket=bucket, ObjectLockEnabledForBucket=True)
    raw.put(bucket, "k", headers={"x-amz-object-lock-mode": "GOVERNANCE", UNTIL: "2090-01-01T05:30:00+05:30",
                                  "Content-MD5": b64(hashlib.md5().digest())})
    assert raw.head(bucket, "k").headers[UNTIL].startswith("2090-01-01T00:00:00")
    send(raw, bucket, "k", "retention", "<ObjectLockRetention><Mode>GOVERNANCE</Mode><RetainUntilDate>"
         "2090-01-01T20:00:00.000-0800</RetainUntilDate></ObjectLockRetention>")
    assert raw.head(bucket, "k").headers[UNTIL].startswith("2090-01-02T04:00:00")
    send(raw, bucket, None, "lifecycle", "<LifecycleConfiguration><Rule><Filter/><Status>Enabled</Status><Expiration>"
         "<Date>2090-01-01T02:00:00+02:00</Date></Expiration></Rule></LifecycleConfiguration>")
    assert raw.get(bucket, None, query={"lifecycle": ""}).xml.findtext(".//Date") == "2090-01-01T00:00:00.000Z"


def test_optional_elements_may_be_empty(raw, bucket):
    for quiet, told in ("", 1), ("1", 0):
        reply = send(raw, bucket, None, "delete", f"<Delete><Quiet>{quiet}</Quiet><Object><Key>k</Key></Object></Delete>", "POST")
        assert (reply.status, len(reply.xml)) == (200, told)
    assert send(raw, bucket, None, "versioning",
                "<VersioningConfiguration><Status>Enabled</Status><MfaDelete/></VersioningConfiguration>").status == 200


def test_an_unknown_virtual_host_gets_no_other_operation(raw, bucket):
    host = bucket + ".unknown.test:9000"
    for method, path, query in (
            *(("GET", "/", query) for query in ({"list-type": "2"}, {"versions": ""}, {"uploads": ""}, {"versioning": ""},
                                                {"encoding-type": "url"}, {"delimiter": "/", "prefix": "a/"})),
            ("PUT", "/empty.txt", {"x-id": "PutObject"}), ("GET", "/" + bucket, {"x-id": "GetObject"}),
            ("DELETE", "/" + bucket, {"versionId": "null"})):
        reply = raw.request(method, path=path, query=query, host=host)
        assert reply.status == 400 and b"--domain" in reply.body, (query, reply)
    assert raw.request("PUT", "copy.txt", headers={"x-amz-copy-source": bucket + "/k"}, host=host).status == 400
    assert raw.request("PUT", "cat.jpg", body=b"cat", host=host).status == 400


def test_a_server_may_be_named_like_its_bucket(raw, bucket):
    host = bucket + ".example.test"
    assert raw.put(bucket, "k", host=host).status == 200
    assert raw.request("GET", query={"prefix": bucket}, host=host).xml.findtext(".//Name") == bucket
    assert raw.request("GET", query={"delimiter": "/"}, host="no-bucket.example.test").status == 200


def test_an_object_lists_no_annotations(raw, bucket):
    raw.put(bucket, "k")
    listing = {"annotation": ""}
    assert raw.get(bucket, "k", query=listing).xml.findtext("AnnotationCount") == "0"
    assert raw.get(bucket, "none", query=listing).code == "NoSuchKey"
    assert raw.get(bucket, "k", query=listing, sign=False).status == 403
    assert raw.get(bucket, "k", query={**listing, "annotationName": "a"}).status == 501
