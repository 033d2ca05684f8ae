"""Goal: only who holds the keys gets in, by every way of signing. Method: valid
requests of botocore and of our own signer, then each field made wrong."""
import base64
import email.utils
import hashlib
import hmac
import time
import urllib.error
import urllib.request

import boto3
import botocore.auth
import botocore.awsrequest
import botocore.credentials
import pytest

from rig.s3.s3http import S3, checksum
from rig.s3.sigv4 import Signer, STREAMING, UNSIGNED, amz_date
from rig.setups import REGION
from rig.util import blob, error_field, refused


def fetch(url, method="GET", body=None, headers=None):
    request = urllib.request.Request(url, method=method, data=body,
                                     headers=headers or {})
    try:
        with urllib.request.urlopen(request, timeout=20) as reply:
            return reply.status, reply.read()
    except urllib.error.HTTPError as error:
        return error.code, error.read()


def test_our_signer_equals_botocores():
    path = S3.path("b", "a b+c%/é~'\"()*!")
    query = [("prefix", "x y/é"), ("list-type", "2"), ("empty", "")]
    request = botocore.awsrequest.AWSRequest(
        method="GET", url=f"http://h:1{path}?{Signer.canonical_query(query)}",
        headers={"Host": "h:1", "X-Amz-Meta-A": "  b   c "})
    botocore.auth.S3SigV4Auth(botocore.credentials.Credentials(
        "AK", "SECRET"), "s3", "us-east-1").add_auth(request)
    date = request.headers["X-Amz-Date"]
    import calendar
    now = calendar.timegm(time.strptime(date, "%Y%m%dT%H%M%SZ"))
    ours, _, _ = Signer("AK", "SECRET").headers(
        "GET", path, query, [("Host", "h:1"), ("X-Amz-Meta-A", "  b   c ")],
        request.headers["X-Amz-Content-SHA256"], now)
    assert dict(ours)["Authorization"] == request.headers["Authorization"]


def test_wrong_secret(server, raw, bucket):
    with refused(403, "SignatureDoesNotMatch"):
        server.client(secret="x" * 40).list_buckets()
    wrong = Signer(server.credentials[0], "wrong")
    reply = raw.get(bucket, "k", signer=wrong)
    assert (reply.status, reply.code) == (403, "SignatureDoesNotMatch")
    assert raw.put(bucket, "k", b"x", signer=wrong).status == 403
    assert raw.get(bucket, "k").status == 404


def test_unknown_access_key(server, raw, bucket):
    with refused(403, "InvalidAccessKeyId"):
        server.client(access="AKNOBODY").list_buckets()
    reply = raw.get(bucket, "k", signer=Signer("AKNOBODY", "x"))
    assert error_field(reply, "AWSAccessKeyId") in (None, "AKNOBODY")


def test_skewed_clock(raw, bucket):
    now = time.time()
    for skew in (-16 * 60, 16 * 60, -86400, 400 * 86400):
        reply = raw.put(bucket, "k", b"x", now=now + skew)
        assert (reply.status, reply.code) == (403, "RequestTimeTooSkewed"), (
            skew, reply)
    for skew in (-14 * 60, 14 * 60):
        assert raw.put(bucket, "k", b"x", now=now + skew).status == 200


def test_anonymous_is_denied(raw, server, bucket):
    for method, b, key in (("GET", None, None), ("GET", bucket, None),
                           ("PUT", bucket, "k"), ("GET", bucket, "k"),
                           ("DELETE", bucket, None), ("POST", bucket, None)):
        reply = raw.request(method, b, key, sign=False)
        assert (reply.status, reply.code) == (403, "AccessDenied"), method
    head = raw.request("HEAD", bucket, "k", sign=False)
    assert (head.status, head.body) == (403, b"")


def test_tampered_body(raw, bucket):
    for size in (10, 100000):
        body = blob(size)
        reply = raw.request("PUT", bucket, "k", body=body[:-1] + b"!",
                            payload=hashlib.sha256(body).hexdigest())
        assert (reply.status, reply.code) == (400,
                                              "XAmzContentSHA256Mismatch")
    assert raw.get(bucket, "k").status == 404
    for bad in ("nonsense", "A" * 64, "0" * 63):
        reply = raw.request("PUT", bucket, "k", body=b"x", payload=bad)
        assert reply.status in (400, 403) and reply.code, reply


def test_changed_or_unsigned_headers(raw, bucket):
    path = f"/{bucket}/k"
    head = raw.signed_head("PUT", path, [("x-amz-meta-a", "1"),
                                         ("Content-Length", "1")])

    def send(headers, to=path, method="PUT"):
        return raw.exchange(method, to, headers, b"x")

    assert send(head).status == 200
    changed = [(n, "2" if n == "x-amz-meta-a" else v) for n, v in head]
    assert send(changed).code == "SignatureDoesNotMatch"
    gone = [(n, v) for n, v in head if n != "x-amz-meta-a"]
    assert send(gone).status == 403
    assert send(head, path + "2").code == "SignatureDoesNotMatch"
    assert send(head, path + "?x=y").code == "SignatureDoesNotMatch"
    # AWS: every x-amz-* header must be signed.
    reply = send(head + [("x-amz-meta-b", "slipped in")])
    assert (reply.status, reply.code) == (403, "AccessDenied"), reply
    host = [(n, "other.host" if n == "Host" else v) for n, v in head]
    assert send(host).status in (403, 404)
    plain = send(head + [("X-Other", "free")])
    assert plain.status == 200


@pytest.mark.parametrize("name,value,status", [
    ("Transfer-Encoding", "chunked", 200), ("Expect", "100-continue", 200), ("Expect", "", 200),
    ("Transfer-Encoding", "gzip", 403), ("Content-Encoding", "chunked", 403)])
def test_a_proxy_may_drop_the_signed_headers_of_one_connection(raw, bucket, name, value, status):
    path, date = f"/{bucket}/k", amz_date(time.time())
    head = [("Host", raw.netloc), ("x-amz-date", date), ("x-amz-content-sha256", UNSIGNED)]
    signed = sorted(each.lower() for each, _ in [*head, (name, value)])
    signature = raw.signer.signature("PUT", path, [], [*head, (name, value)], signed, UNSIGNED, date)
    authorization = (f"AWS4-HMAC-SHA256 Credential={raw.signer.access}/{raw.signer.scope(date)}, "
                     f"SignedHeaders={';'.join(signed)}, Signature={signature}")
    reply = raw.exchange("PUT", path, [*head, ("Authorization", authorization), ("Content-Length", "1")], b"x")
    assert (reply.status, reply.code) == (status, None if status == 200 else "SignatureDoesNotMatch")


def test_missing_and_malformed_authorization(raw, bucket):
    head = dict(raw.signed_head("GET", f"/{bucket}"))
    good = head["Authorization"]
    malformed = [
        "", "AWS4-HMAC-SHA256", "AWS4-HMAC-SHA256 ", "Basic YTpi",
        "AWS AK:signature", "Bearer x",
        good.replace("Credential=", "Credentia="),
        good.replace("SignedHeaders=", "Signed="),
        good.replace("Signature=", "Sig="),
        good.replace("/s3/", "/ec2/"), good.replace(REGION, "mars-1"),
        good.replace("aws4_request", "aws5_request"),
        good.replace("/s3/aws4_request", ""), good[:-1], good + "00",
        good.replace("host;", ""), good.replace(amz_date(time.time())[:8],
                                               "20010101"),
        "AWS4-HMAC-SHA256 " + "x" * 4000,
        "AWS4-HMAC-SHA256 Credential=,SignedHeaders=,Signature=",
    ]
    for text in malformed:
        reply = raw.exchange("GET", f"/{bucket}", list(
            {**head, "Authorization": text}.items()))
        assert reply.status in (400, 403) and reply.code, (text, reply)
        assert reply.code in (
            "AuthorizationHeaderMalformed", "AccessDenied", "InvalidArgument",
            "SignatureDoesNotMatch", "InvalidRequest",
            "InvalidAccessKeyId"), (text, reply)
    for missing in ("x-amz-date", "x-amz-content-sha256"):
        reply = raw.exchange("GET", f"/{bucket}", [
            (n, v) for n, v in head.items() if n != missing])
        assert reply.status in (400, 403), (missing, reply)
    for date in ("yesterday", "", "20260101", "20261399T999999Z"):
        reply = raw.exchange("GET", f"/{bucket}", list(
            {**head, "x-amz-date": date}.items()))
        assert reply.status in (400, 403), (date, reply)


def test_content_sha256_is_required(raw, bucket):
    head = [(n, v) for n, v in raw.signed_head("GET", f"/{bucket}")
            if n != "x-amz-content-sha256"]
    reply = raw.exchange("GET", f"/{bucket}", head)
    assert (reply.status, reply.code) == (400, "InvalidRequest"), reply


def test_signature_over_the_date_header(raw, bucket):
    """HTTP's Date instead of x-amz-date is allowed."""
    import email.utils
    now = time.time()
    date = amz_date(now)
    headers = [("Host", raw.netloc),
               ("Date", email.utils.formatdate(now, usegmt=True)),
               ("x-amz-content-sha256", UNSIGNED)]
    signed = ["date", "host", "x-amz-content-sha256"]
    signature = raw.signer.signature("GET", f"/{bucket}", [], headers, signed,
                                     UNSIGNED, date)
    headers.append(("Authorization", (
        f"AWS4-HMAC-SHA256 Credential={raw.signer.access}/"
        f"{raw.signer.scope(date)}, SignedHeaders={';'.join(signed)}, "
        f"Signature={signature}")))
    reply = raw.exchange("GET", f"/{bucket}", headers)
    assert reply.status == 200, reply


def test_presigned_get_put_head_delete_by_boto3(s3, bucket):
    key = "a b/ü+%"
    body = blob(70000)
    url = s3.generate_presigned_url("put_object", Params={
        "Bucket": bucket, "Key": key}, ExpiresIn=60)
    assert fetch(url, "PUT", body)[0] == 200
    url = s3.generate_presigned_url("get_object", Params={
        "Bucket": bucket, "Key": key,
        "ResponseContentType": "text/x"}, ExpiresIn=60)
    assert fetch(url) == (200, body)
    assert fetch(url.replace("text%2Fx", "text%2Fy"))[0] == 403
    assert fetch(url, "HEAD")[0] == 403
    url = s3.generate_presigned_url("delete_object", Params={
        "Bucket": bucket, "Key": key}, ExpiresIn=60)
    assert fetch(url, "DELETE")[0] == 204


def test_a_plus_is_a_blank_in_the_query_only(s3, server, raw, bucket):
    """Browsers write a blank so, and sign it as %20."""
    for key in ("a b", "a+b"):
        s3.put_object(Bucket=bucket, Key=key, Body=key.encode())
    found = raw.exchange("GET", f"/{bucket}?prefix=a+b", raw.signer.headers(
        "GET", f"/{bucket}", [("prefix", "a b")], [("Host", raw.netloc)],
        hashlib.sha256().hexdigest())[0])
    assert [k.text for k in found.xml.iter("Key")] == ["a b"]
    for version in "s3v4", "s3":
        url = server.client(signature=version).generate_presigned_url(
            "get_object", Params={
                "Bucket": bucket, "Key": "a+b",
                "ResponseContentDisposition": "attachment; filename=a+b"})
        assert "%20" in url and "%2B" in url
        target = url.removeprefix(server.endpoint).replace("%20", "+")
        reply = raw.exchange("GET", target, [("Host", raw.netloc)])
        assert (reply.status, reply.body) == (200, b"a+b")
        assert reply.headers["content-disposition"] == \
            "attachment; filename=a+b"


def test_presigned_put_with_a_signed_header(s3, bucket):
    url = s3.generate_presigned_url("put_object", Params={
        "Bucket": bucket, "Key": "k", "ContentType": "text/x"})
    assert fetch(url, "PUT", b"abc", {"Content-Type": "text/y"})[0] == 403
    assert fetch(url, "PUT", b"abc", {"Content-Type": "text/x"})[0] == 200
    assert s3.head_object(Bucket=bucket, Key="k")["ContentType"] == "text/x"


def test_presigned_urls_expire(raw, bucket):
    raw.put(bucket, "k", b"x")
    path = f"/{bucket}/k"
    now = time.time()

    def get(expires, at, change=lambda q: q):
        query = raw.signer.presign("GET", path, [], raw.netloc, expires, at)
        return raw.exchange("GET", f"{path}?{change(query)}",
                            [("Host", raw.netloc)])

    assert get(60, now).status == 200
    assert get(604800, now - 600000).status == 200
    for expires, at in ((10, now - 30), (1, now - 3), (604800,
                                                      now - 604900)):
        reply = get(expires, at)
        assert (reply.status, reply.code) == (403, "AccessDenied"), reply
        assert b"expired" in reply.body
    assert get(60, now + 3600).status == 403  # not yet valid
    for expires in (604801, -1, "x", "", "99999999999999999999"):
        reply = get(expires, now)
        assert (reply.status, reply.code) == (
            400, "AuthorizationQueryParametersError"), (expires, reply)
    for change in (lambda q: q.replace("Expires=60", "Expires=600"),
                   lambda q: q[:-1] + ("0" if q[-1] != "0" else "1"),
                   lambda q: q + "&x=y"):
        reply = get(60, now, change)
        assert (reply.status, reply.code) == (403, "SignatureDoesNotMatch")
    for gone in ("X-Amz-Date", "X-Amz-Expires", "X-Amz-Credential",
                 "X-Amz-SignedHeaders", "X-Amz-Signature"):
        reply = get(60, now, lambda q: "&".join(
            p for p in q.split("&") if not p.startswith(gone + "=")))
        assert reply.status in (400, 403) and reply.code, (gone, reply)


def test_what_has_no_region_may_be_signed_for_us_east_1(make_server):
    """As SDKs sign IAM and STS, and ask where a bucket is."""
    s = make_server("--region", "eu-central-1")
    here = S3("127.0.0.1", s.port, *s.credentials, region="eu-central-1")
    other = S3("127.0.0.1", s.port, *s.credentials, region="us-east-1")
    assert here.request("PUT", "photos").status == 200
    reply = other.request("GET", "photos", query={"location": ""})
    assert reply.status == 200 and reply.xml.text == "eu-central-1", reply
    assert b"<Name>photos</Name>" in other.request("GET").body
    for method, more in (("GET", {}), ("HEAD", {}),
                         ("PUT", {"query": {"location": ""}})):
        reply = other.request(method, "photos", **more)
        assert reply.status == 400, reply
        assert reply.headers["x-amz-bucket-region"] == "eu-central-1"
    for service, ask in (("sts", "get_caller_identity"), ("iam", "get_user")):
        client = boto3.client(
            service, endpoint_url=s.endpoint, region_name="us-east-1",
            aws_access_key_id=s.credentials[0],
            aws_secret_access_key=s.credentials[1])
        getattr(client, ask)()


def test_a_query_that_expires_at_once(raw, bucket):
    path = f"/{bucket}/k"
    query = raw.signer.presign("GET", path, [], raw.netloc, 0, time.time())
    reply = raw.exchange("GET", f"{path}?{query}", [("Host", raw.netloc)])
    assert (reply.status, reply.code) == (403, "AccessDenied"), reply


def test_headers_in_a_signed_query_count_as_such(s3, raw, bucket):
    """SDKs put there what a presigned PUT is to say besides its bytes."""
    path = f"/{bucket}/k"

    def put(query, body=b"x"):
        query = raw.signer.presign("PUT", path, query, raw.netloc, 60,
                                   time.time())
        return raw.exchange("PUT", f"{path}?{query}", [
            ("Host", raw.netloc), ("Content-Length", str(len(body)))], body)

    assert put([("x-amz-meta-colour", "red"),
                ("x-amz-tagging", "a=b")]).status == 200
    assert s3.head_object(Bucket=bucket, Key="k")["Metadata"] == {
        "colour": "red"}
    assert s3.get_object_tagging(Bucket=bucket, Key="k")["TagSet"] == [
        {"Key": "a", "Value": "b"}]
    # The checksum of no bytes: AWS's SDK for JavaScript signs before it has any.
    assert put([("x-amz-checksum-crc32", "AAAAAA=="),
                ("x-amz-sdk-checksum-algorithm", "CRC32")]).status == 200
    reply = put([("x-amz-meta-a", "1\r\nSet-Cookie: x")])
    assert (reply.status, reply.code) == (400, "InvalidArgument")


# Signature version 2: boto3 presigns so unless it is told otherwise.

@pytest.fixture(scope="module")
def old(server):
    return server.client(signature="s3")


def test_operations_signed_by_version_2(old, bucket):
    old.put_object(Bucket=bucket, Key="a b/ä+%", Body=b"bytes",
                   Metadata={"x": " y  z "}, ContentType="text/plain")
    got = old.get_object(Bucket=bucket, Key="a b/ä+%", Range="bytes=1-2",
                         ResponseContentType="a/b; c=\"d e\"")
    assert (got["Body"].read(), got["ContentType"]) == (b"yt",
                                                        'a/b; c="d e"')
    old.copy_object(Bucket=bucket, Key="c",
                    CopySource={"Bucket": bucket, "Key": "a b/ä+%"})
    old.head_bucket(Bucket=bucket)
    old.delete_object(Bucket=bucket, Key="c")
    assert old.list_buckets()["Buckets"]


def test_presigned_by_version_2(old, server, raw, bucket):
    def send(method, url, body=b"", headers=()):
        target = url.removeprefix(server.endpoint)
        return raw.exchange(method, target, [
            ("Host", raw.netloc), ("Content-Length", str(len(body))),
            *headers], body)

    def url(what, expires=60, **more):
        return old.generate_presigned_url(what, ExpiresIn=expires, Params={
            "Bucket": bucket, "Key": "k", **more})

    put = url("put_object", ContentType="text/x", Metadata={"a": "b"})
    assert "AWSAccessKeyId=" in put
    assert send("PUT", put, b"bytes",
                [("Content-Type", "text/x")]).status == 200
    reply = send("GET", url("get_object", ResponseContentLanguage="de, en"))
    assert (reply.status, reply.body) == (200, b"bytes")
    assert reply.headers["content-language"] == "de, en"
    assert reply.headers["content-type"] == "text/x"
    assert reply.headers["x-amz-meta-a"] == "b"
    good = url("get_object")
    for bad, code in ((good.replace("/k?", "/l?"), "SignatureDoesNotMatch"),
                      (good + "&acl", "SignatureDoesNotMatch"),
                      (good + "&%61cl", "SignatureDoesNotMatch"),
                      (good + "&retention", "SignatureDoesNotMatch"),
                      (url("get_object", -10), "AccessDenied"),
                      (good.replace("Expires=", "E="), "AccessDenied"),
                      (good.replace("AccessKeyId=", "AccessKeyId=x"),
                       "InvalidAccessKeyId")):
        reply = send("GET", bad)
        assert (reply.status, reply.code) == (403, code), (bad, reply)
    reply = send("GET", good, headers=[("Authorization", "Basic YTpi")])
    assert (reply.status, reply.code) == (400, "InvalidArgument")


def test_version_2_by_host_and_its_refusals(server, raw, bucket):
    """By hand, as old tools do it."""
    key, secret = server.credentials
    raw.put(bucket, "k", b"x")

    def get(date, resource=f"/{bucket}/k", text=None, path="/k"):
        mac = hmac.new(secret.encode(),
                       f"GET\n\n\n\nx-amz-date:{date}\n{resource}".encode(),
                       hashlib.sha1).digest()
        text = text or f"AWS {key}:{base64.b64encode(mac).decode()}"
        return raw.exchange("GET", path, [("Host", f"{bucket}.s3.test"),
                                          ("x-amz-date", date),
                                          ("Authorization", text)])

    def date(offset=0):
        return time.strftime("%a, %d %b %Y %H:%M:%S +0000",
                             time.gmtime(time.time() + offset))

    assert get(date()).body == b"x"
    assert get(date(), f"/{bucket}/k?tagging&versionId=null",
               path="/k?x=y&versionId=null&tagging").xml.tag == "Tagging"
    for reply, status, code in (
            (get(date(), "/k"), 403, "SignatureDoesNotMatch"),
            (get(date(), path="/k?legal-hold"), 403, "SignatureDoesNotMatch"),
            (get(date(-1000)), 403, "RequestTimeTooSkewed"),
            (get(date(1000)), 403, "RequestTimeTooSkewed"),
            (get("yesterday"), 403, "AccessDenied"),
            (get(date(), text="AWS HAHA"), 400, "InvalidArgument"),
            (get(date(), text="AWS AKNOBODY:x"), 403, "InvalidAccessKeyId"),
            (get(date(), text="Basic YTpi"), 400, "InvalidArgument"),
            (get(date(), text=" "), 403, "AccessDenied")):
        assert (reply.status, reply.code) == (status, code), reply


def test_version_2_is_for_no_resource_that_it_does_not_sign(server, s3, bucket):
    """Who is between could else make another operation of a signed request."""
    key, secret = server.credentials
    s3.put_public_access_block(Bucket=bucket, PublicAccessBlockConfiguration={
        "BlockPublicAcls": True})
    date = email.utils.formatdate(usegmt=True)
    mac = hmac.new(secret.encode(), f"DELETE\n\n\n{date}\n/{bucket}".encode(),
                   hashlib.sha1).digest()
    raw = server.raw()
    reply = raw.exchange("DELETE", f"/{bucket}?publicAccessBlock", [
        ("Host", raw.netloc), ("Date", date),
        ("Authorization", f"AWS {key}:{base64.b64encode(mac).decode()}")])
    assert (reply.status, reply.code) == (403, "SignatureDoesNotMatch"), reply
    assert b"publicAccessBlock" in reply.body
    assert s3.get_public_access_block(Bucket=bucket)


def test_chunked_bodies_that_nobody_signed(s3, raw, bucket):
    """What says that it is aws-chunked is that, whoever may put it."""
    s3.put_bucket_acl(Bucket=bucket, ACL="public-read-write")
    body = b"5\r\nbytes\r\n0\r\nx-amz-checksum-crc32:BHAoLQ==\r\n\r\n"
    headers = [("Content-Encoding", "gzip,aws-chunked"),
               ("x-amz-decoded-content-length", "5"),
               ("x-amz-trailer", "x-amz-checksum-crc32")]
    reply = raw.put(bucket, "k", body, headers, sign=False)
    assert (reply.status, reply.code) == (400, "BadDigest")
    body = body.replace(b"BHAoLQ==", checksum("crc32", b"bytes").encode())
    assert raw.put(bucket, "k", body, headers, sign=False).status == 200
    got = raw.get(bucket, "k")
    assert (got.body, got.headers["content-encoding"]) == (b"bytes", "gzip")
    raw.put(bucket, "k", b"plain", headers[:1], sign=False)  # says it only
    assert raw.get(bucket, "k").body == b"plain"
    reply = raw.put(bucket, "k", body, [*headers, (
        "x-amz-content-sha256", STREAMING)], sign=False)
    assert (reply.status, reply.code) == (400, "InvalidRequest")


def test_query_and_header_signature_at_once_are_refused(raw, bucket):
    path = f"/{bucket}"
    query = raw.signer.presign("GET", path, [], raw.netloc)
    head = raw.signed_head("GET", path)
    reply = raw.exchange("GET", f"{path}?{query}", head)
    assert reply.status == 400 and reply.code == "InvalidArgument", reply


def test_virtual_host_style(server, raw, bucket):
    body = blob(5000)
    host = f"{bucket}.s3.test:{server.port}"
    put = raw.request("PUT", path="/a/b%20c", body=body, host=host)
    assert put.status == 200, put
    assert raw.get(bucket, "a/b c").body == body
    got = raw.request("GET", path="/a/b%20c", host=host)
    assert got.body == body
    listed = raw.request("GET", path="/", query={"list-type": "2"}, host=host)
    assert listed.xml.find("Contents").findtext("Key") == "a/b c"
    # The domain itself is path style.
    got = raw.request("GET", path=f"/{bucket}/a/b%20c",
                      host=f"s3.test:{server.port}")
    assert got.body == body
    other = raw.request("GET", path="/",
                        host=f"no-such-bucket-here.s3.test:{server.port}")
    assert (other.status, other.code) == (404, "NoSuchBucket")


def test_a_buckets_host_is_the_buckets_alone(server, s3, raw, bucket):
    """The console and all else below /-/ are not in it."""
    host = f"{bucket}.s3.test:{server.port}"
    for key in ("-/x", "-/status", "-/live", "-/console"):
        assert raw.request("PUT", path=f"/{key}", body=key.encode(),
                           host=host).status == 200
        assert raw.request("GET", path=f"/{key}", host=host).body == \
            key.encode()
        assert s3.get_object(Bucket=bucket, Key=key)["Body"].read() == \
            key.encode()
    browser = {"sign": False, "extra": [("Accept", "text/html")]}
    assert raw.request("GET", path="/", **browser).status == 302
    s3.put_bucket_acl(Bucket=bucket, ACL="public-read")
    listed = raw.request("GET", path="/", host=host, **browser)
    assert [k.text for k in listed.xml.iter("Key")] == [
        "-/console", "-/live", "-/status", "-/x"]


def test_virtual_host_style_by_boto3(server, bucket):
    client = server.client(style="virtual",
                           endpoint=f"http://s3.test:{server.port}")

    def to_loopback(request, **_):
        request.url = request.url.replace(
            f"{bucket}.s3.test:{server.port}", f"127.0.0.1:{server.port}")

    seen = []

    def sign_then_move(request, **_):
        seen.append(request.url)
        request.headers["Host"] = f"{bucket}.s3.test:{server.port}"
        to_loopback(request)

    client.meta.events.register("before-send.s3", sign_then_move)
    client.put_object(Bucket=bucket, Key="k", Body=b"virtual")
    assert f"//{bucket}.s3.test" in seen[0]
    got = client.get_object(Bucket=bucket, Key="k")
    assert got["Body"].read() == b"virtual"


@pytest.mark.parametrize("path", ("/-/live", "/-/ready", "/-/metrics"))
def test_health_needs_no_signature(raw, path):
    assert raw.request("GET", path=path, sign=False).status == 200


def test_error_documents_do_not_echo_secrets(server, raw, bucket):
    reply = raw.get(bucket, "k", signer=Signer(server.credentials[0], "no"))
    assert server.credentials[1].encode() not in reply.body
    assert server.credentials[1] not in server.log(10000)
