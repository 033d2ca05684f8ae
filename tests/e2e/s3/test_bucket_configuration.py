"""Goal: what a bucket is told to be it says again and does, as AWS. Method:
boto3 for what it sends; our own client for documents and headers it does
not."""
import base64
import hashlib
import json
import os
import time

import pytest

from rig.s3.raw_requests import form_body, post_form
from rig.s3.sigv4 import uri_encode
from rig.util import blob, etag, eventually, md5, need, refused, run
from rig.year import Year

CLOCK = "noon"  # for tests/run.py: lifecycle rules count days from midnight
NS = "http://s3.amazonaws.com/doc/2006-03-01/"


def put_document(raw, bucket, sub, body):
    return raw.request("PUT", bucket, query=[(sub, "")], body=body)


# ---- tagging ----

def test_tags_of_a_bucket(s3, bucket):
    with refused(404, "NoSuchTagSet"):
        s3.get_bucket_tagging(Bucket=bucket)
    tags = [{"Key": "b", "Value": "two words"}, {"Key": "ä", "Value": ""}]
    reply = s3.put_bucket_tagging(Bucket=bucket, Tagging={"TagSet": tags})
    assert reply["ResponseMetadata"]["HTTPStatusCode"] == 200
    assert s3.get_bucket_tagging(Bucket=bucket)["TagSet"] == tags
    reply = s3.delete_bucket_tagging(Bucket=bucket)
    assert reply["ResponseMetadata"]["HTTPStatusCode"] == 204
    with refused(404, "NoSuchTagSet"):
        s3.get_bucket_tagging(Bucket=bucket)
    s3.delete_bucket_tagging(Bucket=bucket)  # nothing to delete is no error


@pytest.mark.parametrize("tags, code", [
    ([("a", "1"), ("a", "2")], "InvalidTag"),
    ([("aws:a", "1")], "InvalidTag"),
    ([("a" * 129, "1")], "InvalidTag"),
    ([("a", "1" * 257)], "InvalidTag"),
    ([("a", "<")], "InvalidTag"),
    ([(str(i), "") for i in range(51)], "BadRequest"),
])
def test_tags_that_are_refused(s3, bucket, tags, code):
    with refused(400, code):
        s3.put_bucket_tagging(Bucket=bucket, Tagging={
            "TagSet": [{"Key": k, "Value": v} for k, v in tags]})
    with refused(404, "NoSuchTagSet"):
        s3.get_bucket_tagging(Bucket=bucket)


@pytest.mark.parametrize("twice", [False, True])
@pytest.mark.parametrize("form", ["arn:aws:s3:::{}",
                                  "arn:aws:s3:us-east-1:123456789012:bucket/{}"])
def test_tags_by_the_control_api(server, s3, raw, bucket, twice, form):
    """Its clients have the account in front of the host, and those in Go
    encode the path twice before they sign it."""
    path = "/v20180820/tags/" + uri_encode(form.format(bucket), safe="/")

    def ask(method, body=b"", query=(), path=path):
        account = [("x-amz-account-id", "123456789012")]
        host = f"123456789012.s3.test:{server.port}"
        signed, _, _ = raw.signer.headers(
            method, uri_encode(path, safe="/") if twice else path, list(query),
            [("Host", host)] + account, hashlib.sha256(body).hexdigest())
        target = path + ("?" + raw.signer.canonical_query(query)
                         if query else "")
        return raw.exchange(method, target, signed + [
            ("Content-Length", str(len(body)))], body)

    def tags():
        reply = ask("GET")
        assert reply.status == 200, reply
        return {tag.findtext("Key"): tag.findtext("Value")
                for tag in reply.xml.findall("Tags/Tag")}

    assert tags() == {}
    s3.put_bucket_tagging(Bucket=bucket, Tagging={
        "TagSet": [{"Key": "a", "Value": "1"}, {"Key": "b", "Value": "2"}]})
    body = (b'<TagResourceRequest xmlns="http://awss3control.amazonaws.com/'
            b'doc/2018-08-20/"><Tags><Tag><Key>b</Key><Value>3</Value></Tag>'
            b"<Tag><Key>c</Key><Value/></Tag></Tags></TagResourceRequest>")
    assert ask("POST", body).status == 204
    assert tags() == {"a": "1", "b": "3", "c": ""}
    assert ask("DELETE", query=[("tagKeys", "a"),
                                ("tagKeys", "c")]).status == 204
    assert s3.get_bucket_tagging(Bucket=bucket)["TagSet"] == \
        [{"Key": "b", "Value": "3"}]
    assert ask("DELETE", query=[("tagKeys", "b")]).status == 204
    assert tags() == {}
    reply = ask("GET", path=path + "-none")
    assert (reply.status, reply.xml.findtext("Error/Code")) == (
        404, "NoSuchBucket"), reply
    reply = ask("GET", path="/v20180820/accesspoint")
    assert (reply.status, reply.xml.findtext("Error/Code")) == (
        405, "MethodNotAllowed"), reply


def test_tags_need_a_bucket_and_xml(s3, raw, bucket):
    for call in (s3.get_bucket_tagging, s3.delete_bucket_tagging):
        with refused(404, "NoSuchBucket"):
            call(Bucket="no-such-bucket")
    with refused(404, "NoSuchBucket"):
        s3.put_bucket_tagging(Bucket="no-such-bucket",
                              Tagging={"TagSet": []})
    reply = put_document(raw, bucket, "tagging", b"<Tagging>")
    assert (reply.status, reply.code) == (400, "MalformedXML")
    reply = raw.request("PUT", bucket, query=[("tagging", "")],
                        body=b"<Tagging><TagSet/></Tagging>",
                        headers={"Content-MD5": "AAAAAAAAAAAAAAAAAAAAAA=="})
    assert (reply.status, reply.code) == (400, "BadDigest")


def test_a_new_bucket_has_no_tags_of_its_namesake(s3, bucket):
    s3.put_bucket_tagging(Bucket=bucket, Tagging={
        "TagSet": [{"Key": "a", "Value": "1"}]})
    s3.delete_bucket(Bucket=bucket)
    s3.create_bucket(Bucket=bucket)
    with refused(404, "NoSuchTagSet"):
        s3.get_bucket_tagging(Bucket=bucket)


# ---- logging, notification ----

def test_logging_is_kept_and_given_back(s3, raw, bucket):
    assert "LoggingEnabled" not in s3.get_bucket_logging(Bucket=bucket)
    with refused(400, "InvalidTargetBucketForLogging"):
        s3.put_bucket_logging(Bucket=bucket, BucketLoggingStatus={
            "LoggingEnabled": {"TargetBucket": "no-such-bucket",
                               "TargetPrefix": "a/"}})
    to = {"TargetBucket": bucket, "TargetPrefix": "log <&>/"}
    s3.put_bucket_logging(Bucket=bucket,
                          BucketLoggingStatus={"LoggingEnabled": to})
    assert s3.get_bucket_logging(Bucket=bucket)["LoggingEnabled"] == to
    s3.put_bucket_logging(Bucket=bucket, BucketLoggingStatus={})
    reply = raw.request("GET", bucket, query=[("logging", "")])
    assert reply.status == 200
    assert list(reply.xml) == [] and reply.xml.tag == "BucketLoggingStatus"


def test_events_need_a_target(s3, bucket):
    def events():
        reply = s3.get_bucket_notification_configuration(Bucket=bucket)
        return {k: v for k, v in reply.items() if k != "ResponseMetadata"}

    assert events() == {}
    with refused(400, "InvalidArgument"):
        s3.put_bucket_notification_configuration(
            Bucket=bucket, NotificationConfiguration={
                "QueueConfigurations": [{
                    "QueueArn": "arn:aws:sqs:us-east-1:1:q",
                    "Events": ["s3:ObjectCreated:*"]}]})
    s3.put_bucket_notification_configuration(Bucket=bucket,
                                             NotificationConfiguration={})
    assert events() == {}


def test_who_pays(s3, bucket):
    assert s3.get_bucket_request_payment(Bucket=bucket)["Payer"] == (
        "BucketOwner")


# ---- CORS ----

RULES = [{"ID": "app", "AllowedOrigins": ["http://app.test",
                                         "https://*.app.test"],
          "AllowedMethods": ["GET", "PUT"], "AllowedHeaders": ["x-amz-*"],
          "ExposeHeaders": ["ETag", "x-amz-meta-a"], "MaxAgeSeconds": 600},
         {"AllowedOrigins": ["*"], "AllowedMethods": ["GET"]}]


@pytest.fixture
def cors(s3, bucket):
    s3.put_bucket_cors(Bucket=bucket,
                       CORSConfiguration={"CORSRules": RULES})
    return bucket


def preflight(raw, bucket, origin="http://app.test", method="PUT",
              headers=None, key="k"):
    out = []
    if origin:
        out.append(("Origin", origin))
    if method:
        out.append(("Access-Control-Request-Method", method))
    if headers:
        out.append(("Access-Control-Request-Headers", headers))
    return raw.request("OPTIONS", bucket, key, extra=out, sign=False)


def test_cors_rules_are_kept(s3, bucket):
    with refused(404, "NoSuchCORSConfiguration"):
        s3.get_bucket_cors(Bucket=bucket)
    s3.put_bucket_cors(Bucket=bucket,
                       CORSConfiguration={"CORSRules": RULES})
    assert s3.get_bucket_cors(Bucket=bucket)["CORSRules"] == RULES
    s3.delete_bucket_cors(Bucket=bucket)
    with refused(404, "NoSuchCORSConfiguration"):
        s3.get_bucket_cors(Bucket=bucket)
    with refused(400, "InvalidRequest"):
        s3.put_bucket_cors(Bucket=bucket, CORSConfiguration={
            "CORSRules": [{"AllowedOrigins": ["*"],
                           "AllowedMethods": ["OPTIONS"]}]})


def test_a_preflight_that_is_allowed(raw, cors):
    reply = preflight(raw, cors, headers="X-Amz-Date, x-amz-meta-a")
    assert reply.status == 200 and reply.body == b""
    h = reply.headers
    assert h["access-control-allow-origin"] == "http://app.test"
    assert h["access-control-allow-methods"] == "GET, PUT"
    assert h["access-control-allow-headers"] == "x-amz-date, x-amz-meta-a"
    assert h["access-control-expose-headers"] == "ETag, x-amz-meta-a"
    assert h["access-control-max-age"] == "600"
    assert h["access-control-allow-credentials"] == "true"
    assert h["vary"] == ("Origin, Access-Control-Request-Headers, "
                         "Access-Control-Request-Method")
    reply = preflight(raw, cors, origin="http://other.test", method="GET")
    assert reply.headers["access-control-allow-origin"] == "*"
    assert "access-control-allow-credentials" not in reply.headers


def test_preflights_that_are_refused(raw, bucket, cors, s3):
    for reply in (preflight(raw, cors, method="DELETE"),
                  preflight(raw, cors, origin="http://other.test"),
                  preflight(raw, cors, headers="range")):
        assert (reply.status, reply.code) == (403, "AccessForbidden")
        assert b"This CORS request is not allowed" in reply.body
        assert "access-control-allow-origin" not in reply.headers
    for reply in (preflight(raw, cors, origin=None),
                  preflight(raw, cors, method=None),
                  preflight(raw, cors, method="BREW")):
        assert (reply.status, reply.code) == (400, "BadRequest")
    reply = preflight(raw, "no-such-bucket")
    assert (reply.status, reply.code) == (403, "AccessForbidden")
    s3.delete_bucket_cors(Bucket=cors)
    reply = preflight(raw, cors)
    assert b"CORS is not enabled" in reply.body and reply.status == 403


def test_answers_to_pages_say_who_may_read_them(raw, cors):
    def origin(name):
        return [("Origin", name)]

    for reply in (raw.put(cors, "k", b"x", origin("https://x.app.test")),
                  raw.put(cors, "big", b"x" * 100000,
                          origin("https://x.app.test")),
                  raw.get(cors, "k", origin("https://x.app.test")),
                  raw.get(cors, "big", origin("https://x.app.test")),
                  raw.get(cors, "none", origin("https://x.app.test")),
                  raw.request("GET", cors,
                              headers=origin("https://x.app.test"))):
        assert reply.headers["access-control-allow-origin"] == (
            "https://x.app.test"), reply
        assert "Origin" in reply.headers["vary"]
    reply = raw.get(cors, "k", extra=origin("http://other.test"), sign=False)
    assert reply.status == 403
    assert reply.headers["access-control-allow-origin"] == "*"
    reply = raw.head(cors, "k", origin("http://app.test"))
    assert reply.status == 200
    assert "access-control-allow-origin" not in reply.headers
    reply = raw.get(cors, "k")
    assert not any("access-control" in name for name in reply.headers)


# ---- POST of forms ----


def signed_form(s3, bucket, key, fields=None, conditions=None):
    return s3.generate_presigned_post(bucket, key, Fields=fields,
                                      Conditions=conditions)["fields"]


@pytest.mark.parametrize("size", [0, 1, 4095, 4096, 4097, 16384, 100000,
                                  1 << 20, 5000000])
def test_a_form_brings_a_file(s3, raw, bucket, size):
    data = blob(size)
    reply = post_form(raw, bucket, signed_form(s3, bucket, "dir/${filename}"),
                      data, filename="C:\\x\\ä b.bin")
    assert (reply.status, reply.body) == (204, b"")
    assert reply.headers["etag"] == etag(data)
    assert reply.headers["location"].endswith(
        f"/{bucket}/dir/%C3%A4%20b.bin")
    got = s3.get_object(Bucket=bucket, Key="dir/ä b.bin")
    assert got["Body"].read() == data
    assert got["ContentType"] == "binary/octet-stream"


def test_a_form_of_curl(s3, server, bucket, tmp):
    post = s3.generate_presigned_post(
        bucket, "k", Fields={"success_action_status": "201",
                             "Content-Type": "text/x",
                             "x-amz-meta-a": "b c"},
        Conditions=[{"success_action_status": "201"},
                    ["starts-with", "$Content-Type", "text/"],
                    {"x-amz-meta-a": "b c"}])
    path = os.path.join(tmp, "file")
    data = blob(300000)
    with open(path, "wb") as out:
        out.write(data)
    command = [need("curl"), "-sS", "-w", "%{http_code}"]
    for name, value in post["fields"].items():
        command += ["-F", f"{name}={value}"]
    out = run(*command, "-F", f"file=@{path}", post["url"]).stdout
    assert out.endswith("201") and "<PostResponse>" in out
    assert f"<Bucket>{bucket}</Bucket><Key>k</Key>" in out
    got = s3.get_object(Bucket=bucket, Key="k")
    assert got["Body"].read() == data
    assert (got["ContentType"], got["Metadata"]) == ("text/x", {"a": "b c"})


def test_what_a_form_asks_for_as_an_answer(s3, raw, bucket):
    def post(name, value):
        fields = signed_form(s3, bucket, "k", {name: value}, [{name: value}])
        return post_form(raw, bucket, fields, b"x")

    assert post("success_action_status", "200").status == 200
    assert post("success_action_status", "302").status == 204
    reply = post("success_action_redirect", "http://app.test/done?a=1")
    assert reply.status == 303
    assert reply.headers["location"] == (
        f"http://app.test/done?a=1&bucket={bucket}&key=k&etag="
        f"%22{md5(b'x')}%22")
    assert post("success_action_redirect", "javascript:x").status == 204


def test_a_form_is_judged_by_its_key_and_its_fields(s3, raw, bucket):
    """The policy of the bucket binds a form as it binds a PUT."""
    def rule(effect, keys, **more):
        return {"Effect": effect, "Principal": "*", "Action": "s3:PutObject",
                "Resource": f"arn:aws:s3:::{bucket}{keys}", **more}

    def form(key, fields=None):
        if fields is None:
            return post_form(raw, bucket, signed_form(s3, bucket, key),
                             b"x").status
        return post_form(raw, bucket, {"key": key, **fields}, b"x").status

    s3.put_bucket_policy(Bucket=bucket, Policy=json.dumps({
        "Version": "2012-10-17", "Statement": [
            rule("Deny", "/secret/*"),
            rule("Allow", "/pub/*", Condition={
                "StringEquals": {"s3:x-amz-storage-class": "STANDARD"}})]}))
    assert form("free") == 204
    assert form("secret/x") == 403
    marked = {"x-amz-storage-class": "STANDARD"}
    assert form("pub/x", marked) == 204
    assert form("pub/y", {}) == 403
    assert form("free2", marked) == 403
    s3.delete_bucket_policy(Bucket=bucket)
    keys = [o["Key"] for o in s3.list_objects_v2(Bucket=bucket)["Contents"]]
    assert keys == ["free", "pub/x"]


def test_forms_signed_by_version_2(server, s3, raw, bucket):
    """boto3 signs forms so unless it is told otherwise."""
    old = server.client(signature="s3")
    fields = signed_form(old, bucket, "k")
    assert set(fields) == {"key", "AWSAccessKeyId", "policy", "signature"}
    assert post_form(raw, bucket, fields, b"bytes").status == 204
    assert s3.get_object(Bucket=bucket, Key="k")["Body"].read() == b"bytes"
    for change, status, code in (
            ({"signature": "x"}, 403, "SignatureDoesNotMatch"),
            ({"key": "l"}, 403, "AccessDenied"),
            ({"AWSAccessKeyId": "AKNOBODY"}, 403, "InvalidAccessKeyId"),
            ({"AWSAccessKeyId": "x" * 200}, 403, "InvalidAccessKeyId")):
        reply = post_form(raw, bucket, {**fields, **change}, b"x")
        assert (reply.status, reply.code) == (status, code), reply
    del fields["signature"]
    reply = post_form(raw, bucket, fields, b"x")
    assert (reply.status, reply.code) == (400, "InvalidArgument")


def test_forms_that_are_refused(s3, raw, bucket):
    fields = signed_form(s3, bucket, "k")

    def refuse(status, code, changed, content=b"x", **more):
        reply = post_form(raw, bucket, changed, content, **more)
        assert (reply.status, reply.code) == (status, code), reply

    def without(name):
        return {k: v for k, v in fields.items() if k != name}

    refuse(403, "AccessDenied", {"key": "k"})
    refuse(403, "AccessDenied", {**fields, "key": "other"})
    refuse(403, "AccessDenied", {**fields, "x-amz-meta-a": "extra"})
    refuse(403, "SignatureDoesNotMatch",
           {**fields, "x-amz-signature": "0" * 64})
    refuse(403, "InvalidAccessKeyId", {
        **fields, "x-amz-credential": "AKNOBODY/" + fields[
            "x-amz-credential"].split("/", 1)[1]})
    refuse(400, "InvalidArgument", without("x-amz-signature"))
    refuse(400, "InvalidArgument", without("key"))
    refuse(400, "InvalidArgument", {**fields, "x-amz-credential": "x"})
    refuse(400, "InvalidArgument", {**fields, "x-amz-meta-a": "a\x01"})
    signed = signed_form(s3, bucket, "k", {"Content-Type": "a/b"},
                         [{"Content-Type": "a/b"}])
    refuse(400, "InvalidArgument", {**signed, "content-type": "text/html"})
    refuse(400, "IncorrectNumberOfFilesInPostRequest", fields, None)
    refuse(400, "MaxPostPreDataLengthExceeded",
           {**fields, "x-ignore-me": "x" * 20480})
    # The file's own bytes look like a form; what follows it does not count.
    post_form(raw, bucket, fields, b"--XbX--", tail="--XbX\r\nnonsense")
    assert s3.get_object(Bucket=bucket, Key="k")["Body"].read() == b"--XbX--"
    reply = raw.request("POST", bucket, sign=False, body=b"x",
                        extra=[("Content-Type", "text/plain")])
    assert reply.code in ("AccessDenied", "PreconditionFailed")
    for kind, status, code in (
            ("multipart/form-data", 400, "MalformedPOSTRequest"),
            ("multipart/form-data; boundary=other", 400,
             "MalformedPOSTRequest")):
        reply = raw.request("POST", bucket, sign=False,
                            body=form_body(fields, b"x"),
                            extra=[("Content-Type", kind)])
        assert (reply.status, reply.code) == (status, code)
    reply = raw.request("POST", bucket, body=b"x")
    assert (reply.status, reply.code) == (412, "PreconditionFailed")
    # Only plain uploads come without a signature of their own.
    reply = raw.request("POST", bucket, query=[("delete", "")], sign=False,
                        body=form_body(fields, b"x"),
                        extra=[("Content-Type",
                                "multipart/form-data; boundary=XbX")])
    assert reply.status in (400, 403)
    assert raw.get(bucket, "k").status == 200


@pytest.mark.parametrize("size, code", [
    (99, "EntityTooSmall"), (100, None), (200000, None),
    (200001, "EntityTooLarge"), (9000000, "EntityTooLarge")])
def test_a_policy_bounds_the_file(s3, raw, bucket, size, code):
    fields = signed_form(s3, bucket, "k", None,
                         [["content-length-range", 100, 200000]])
    reply = post_form(raw, bucket, fields, blob(size))
    assert (reply.status, reply.code) == (400 if code else 204, code)
    assert raw.head(bucket, "k").status == (404 if code else 200)


# ---- lifecycle ----

def test_lifecycle_rules_are_kept(s3, bucket):
    with refused(404, "NoSuchLifecycleConfiguration"):
        s3.get_bucket_lifecycle_configuration(Bucket=bucket)
    rules = [
        {"ID": "a", "Status": "Enabled", "Filter": {"Prefix": "log/"},
         "Expiration": {"Days": 30}},
        {"ID": "b", "Status": "Disabled", "Filter": {"And": {
            "Prefix": "x", "Tags": [{"Key": "k", "Value": "v"}],
            "ObjectSizeGreaterThan": 10, "ObjectSizeLessThan": 20}},
         "NoncurrentVersionExpiration": {"NoncurrentDays": 3,
                                         "NewerNoncurrentVersions": 2}},
        {"ID": "c", "Status": "Enabled", "Filter": {},
         "Expiration": {"ExpiredObjectDeleteMarker": True},
         "AbortIncompleteMultipartUpload": {"DaysAfterInitiation": 7}},
        {"ID": "d", "Status": "Enabled", "Filter": {"Prefix": "y"},
         "Transitions": [{"Days": 30, "StorageClass": "STANDARD_IA"},
                         {"Days": 90, "StorageClass": "GLACIER"}],
         "NoncurrentVersionTransitions": [
             {"NoncurrentDays": 30, "StorageClass": "GLACIER"}]},
    ]
    s3.put_bucket_lifecycle_configuration(
        Bucket=bucket, LifecycleConfiguration={"Rules": rules})
    got = s3.get_bucket_lifecycle_configuration(Bucket=bucket)
    assert got["Rules"] == rules
    assert got["ResponseMetadata"]["HTTPHeaders"][
        "x-amz-transition-default-minimum-object-size"] == \
        "all_storage_classes_128K"
    with refused(400, "MalformedXML"):
        s3.put_bucket_lifecycle_configuration(
            Bucket=bucket, LifecycleConfiguration={"Rules": [
                {"Status": "Enabled", "Filter": {}, "Transitions": [
                    {"Days": 1, "StorageClass": "COLD"}]}]})
    with refused(400, "InvalidArgument"):
        s3.put_bucket_lifecycle_configuration(
            Bucket=bucket, LifecycleConfiguration={"Rules": [
                {"Status": "Enabled", "Filter": {},
                 "Expiration": {"Days": 0}}]})
    assert s3.get_bucket_lifecycle_configuration(
        Bucket=bucket)["Rules"] == rules
    many = [{"ID": str(i), "Status": "Enabled", "Filter": {"Prefix": f"{i}/"},
             "Expiration": {"Days": i + 1}} for i in range(1000)]
    s3.put_bucket_lifecycle_configuration(
        Bucket=bucket, LifecycleConfiguration={"Rules": many})
    assert s3.get_bucket_lifecycle_configuration(
        Bucket=bucket)["Rules"] == many
    s3.delete_bucket_lifecycle(Bucket=bucket)
    with refused(404, "NoSuchLifecycleConfiguration"):
        s3.get_bucket_lifecycle_configuration(Bucket=bucket)


def lifecycle(*rules):
    return ("<LifecycleConfiguration>" + "".join(
        f"<Rule><ID>{name}</ID><Status>Enabled</Status>{body}</Rule>"
        for name, body in rules) + "</LifecycleConfiguration>").encode()


def days(prefix, n):
    return (f"<Filter><Prefix>{prefix}</Prefix></Filter>"
            f"<Expiration><Days>{n}</Days></Expiration>")


def test_answers_tell_when_an_object_expires(s3, raw, bucket):
    put_document(raw, bucket, "lifecycle", lifecycle(
        ("a b", days("log/", 3)),
        ("tagged", "<Filter><Tag><Key>k</Key><Value>v</Value></Tag></Filter>"
                   "<Expiration><Days>1</Days></Expiration>")))

    def told(n, rule):
        day = (int(time.time()) // 86400 + n + 1) * 86400
        date = time.strftime("%a, %d %b %Y %H:%M:%S GMT", time.gmtime(day))
        return f'expiry-date="{date}", rule-id="{rule}"'

    for size in (1, 100000):
        reply = raw.put(bucket, "log/x", b"x" * size)
        assert reply.headers["x-amz-expiration"] == told(3, "a%20b")
        for reply in (raw.get(bucket, "log/x"), raw.head(bucket, "log/x")):
            assert reply.headers["x-amz-expiration"] == told(3, "a%20b")
    reply = raw.put(bucket, "log/y", b"x", [("x-amz-tagging", "k=v&a=b")])
    assert reply.headers["x-amz-expiration"] == told(1, "tagged")
    assert raw.head(bucket, "log/y").headers["x-amz-expiration"] == (
        told(1, "tagged"))
    assert "x-amz-expiration" not in raw.put(bucket, "x", b"x").headers
    s3.delete_bucket_lifecycle(Bucket=bucket)
    assert "x-amz-expiration" not in raw.head(bucket, "log/x").headers


def test_a_copy_and_a_completion_tell_the_expiry_that_head_tells(s3, raw, bucket):
    put_document(raw, bucket, "lifecycle", lifecycle(
        ("logs", days("log/", 3)),
        ("tagged", "<Filter><Tag><Key>k</Key><Value>v</Value></Tag></Filter><Expiration><Days>1</Days></Expiration>")))

    def rule_told(reply, key):
        assert reply.get("Expiration") == s3.head_object(Bucket=bucket, Key=key).get("Expiration")
        return reply["Expiration"].split('"')[-2] if "Expiration" in reply else None

    s3.put_object(Bucket=bucket, Key="source", Body=b"x", Tagging="k=v")
    untagged = {"TaggingDirective": "REPLACE"}
    for key, more, rule in (("a", {}, "tagged"), ("b", {"ChecksumAlgorithm": "SHA256"}, "tagged"),
                            ("log/a", untagged, "logs"), ("c", untagged, None)):
        assert rule_told(s3.copy_object(Bucket=bucket, Key=key, CopySource=f"{bucket}/source", **more), key) == rule
    for key, more, rule in ("m", {"Tagging": "k=v"}, "tagged"), ("log/m", {}, "logs"), ("n", {}, None):
        upload = {"Bucket": bucket, "Key": key}
        upload["UploadId"] = s3.create_multipart_upload(**upload, **more)["UploadId"]
        parts = [{"PartNumber": 1, "ETag": s3.upload_part(**upload, PartNumber=1, Body=b"x")["ETag"]}]
        for _ in "first", "repeated":
            assert rule_told(s3.complete_multipart_upload(**upload, MultipartUpload={"Parts": parts}), key) == rule


def test_a_new_bucket_has_no_rule_of_its_namesake(server, raw, bucket):
    put_document(raw, bucket, "lifecycle", lifecycle(
        ("objects", days("", 1)),
        ("uploads", "<Filter/><AbortIncompleteMultipartUpload><DaysAfterInitiation>1"
                    "</DaysAfterInitiation></AbortIncompleteMultipartUpload>")))
    server.cli("bucket", "set", bucket, "--ec", "4+1")
    data = blob(1 << 20)
    assert "x-amz-expiration" in raw.put(bucket, "k", data).headers
    raw.request("DELETE", bucket, "k")
    assert raw.request("DELETE", bucket).status == 204
    raw.request("PUT", bucket)
    replies = [raw.put(bucket, "k", data), raw.head(bucket, "k"), raw.get(bucket, "k"),
               raw.request("POST", bucket, "k", query=[("uploads", "")])]
    told = [name for reply in replies for name in ("x-amz-expiration", "x-amz-abort-date") if name in reply.headers]
    server.cli("job", "run", "recode", "--wait")  # It may have begun with the former bucket.
    chunk = json.loads(server.cli("explain", f"s3://{bucket}/k", "--json").stdout)["chunks"][0]
    assert (told, len(chunk["shards"])) == ([], 6)


@pytest.fixture
def year(tmp):
    y = Year(tmp)
    yield y
    y.server.close()


def test_a_rule_that_is_removed_ends_at_once(make_server):
    """Of 5,000 due objects, which go by the thousand with pauses between."""
    store = make_server("--lifecycle-interval", "100ms")
    s3 = store.client()
    store.cli("bench", "get", "--bucket", "due", "--objects", "5000", "--size",
              "100", "--duration", "10ms")

    def left():
        pages = s3.get_paginator("list_objects_v2").paginate(Bucket="due")
        return sum(page["KeyCount"] for page in pages)
    s3.put_bucket_lifecycle_configuration(
        Bucket="due", LifecycleConfiguration={"Rules": [{
            "ID": "all", "Status": "Enabled", "Filter": {"Prefix": ""},
            "Expiration": {"Date": "2020-01-01T00:00:00Z"}}]})
    eventually(lambda: store.metrics().get("godwit_lifecycle_due_total", 0))
    s3.delete_bucket_lifecycle(Bucket="due")
    time.sleep(0.2)  # what was proposed is done
    after = left()
    assert 0 < after < 5000
    time.sleep(1.5)
    assert left() == after


def test_only_what_is_due_or_has_changed_is_looked_at(make_server):
    store = make_server("--lifecycle-interval", "100ms")
    s3 = store.client()
    store.cli("bench", "get", "--bucket", "many", "--objects", "3000", "--size",
              "100", "--duration", "10ms")

    def looked():
        return store.metrics().get("godwit_lifecycle_looked_total", 0)
    assert looked() == 0
    s3.put_bucket_lifecycle_configuration(
        Bucket="many", LifecycleConfiguration={"Rules": [{
            "ID": "all", "Status": "Enabled", "Filter": {"Prefix": ""},
            "Expiration": {"Days": 30}}]})
    eventually(lambda: looked() >= 3000)  # all, for the rules are new
    for i in range(10):
        s3.put_object(Bucket="many", Key=f"new{i}", Body=b"x")
    eventually(lambda: looked() >= 3010)
    time.sleep(1)  # many rounds
    assert looked() <= 3020  # some in two of them
    store.restart()
    time.sleep(1)
    assert looked() <= 10


def test_what_is_said_of_an_object_makes_it_due(make_server, tmp):
    """A tag that a rule names, and the end of a hold."""
    store = make_server("--lifecycle-interval", "100ms")
    s3 = store.client()
    s3.create_bucket(Bucket="said", ObjectLockEnabledForBucket=True)
    for key in ("tagged", "held"):
        s3.put_object(Bucket="said", Key=key, Body=b"x")
    held = s3.head_object(Bucket="said", Key="held")["VersionId"]
    s3.put_object_legal_hold(Bucket="said", Key="held", VersionId=held,
                             LegalHold={"Status": "ON"})
    policy = os.path.join(tmp, "policy.json")
    with open(policy, "w", encoding="utf-8") as f:
        json.dump({"version": 1, "bucket": "said", "rules": [
            {"name": "all", "retention": {"versions": 0}}]}, f)
    store.cli("policy", "apply", policy)
    s3.put_bucket_lifecycle_configuration(
        Bucket="said", LifecycleConfiguration={"Rules": [{
            "ID": "t", "Status": "Enabled",
            "Filter": {"Tag": {"Key": "go", "Value": "now"}},
            "Expiration": {"Date": "2020-01-01T00:00:00Z"}}]})
    s3.delete_object(Bucket="said", Key="held")  # a marker hides it
    time.sleep(1)

    def keys():
        return [v["Key"] for v in
                s3.list_object_versions(Bucket="said").get("Versions", [])
                if v["IsLatest"] or v["Key"] == "held"]
    assert keys() == ["held", "tagged"]
    s3.put_object_tagging(Bucket="said", Key="tagged", Tagging={
        "TagSet": [{"Key": "go", "Value": "now"}]})
    eventually(lambda: keys() == ["held"])
    s3.put_object_legal_hold(Bucket="said", Key="held", VersionId=held,
                             LegalHold={"Status": "OFF"})
    eventually(lambda: keys() == [])


def test_a_year_of_expiry(year):
    b = "plain"
    year.request("PUT", b)
    for key in ("log/a", "log/b", "keep", "year"):
        assert year.request("PUT", b, key, body=key.encode()).status == 200
    assert year.request("PUT", b, "log/big", body=b"x" * 100000).status == 200
    upload = year.request("POST", b, "up", query=[("uploads", "")])
    assert upload.status == 200
    reply = year.request("PUT", b, query=[("lifecycle", "")], body=lifecycle(
        ("month", days("log/", 30)), ("year", days("year", 365)),
        ("parts", "<Filter/><AbortIncompleteMultipartUpload>"
                  "<DaysAfterInitiation>400</DaysAfterInitiation>"
                  "</AbortIncompleteMultipartUpload>")))
    assert reply.status == 200, reply
    every = ["keep", "log/a", "log/b", "log/big", "year"]
    year.walked()
    assert year.keys(b) == every
    year.go_to(29)
    year.walked()
    assert year.keys(b) == every
    # Written again: its month begins anew.
    assert year.request("PUT", b, "log/b", body=b"log/b").status == 200
    year.go_to(32)
    eventually(lambda: year.keys(b) == ["keep", "log/b", "year"])
    year.walked()
    assert year.keys(b) == ["keep", "log/b", "year"]
    year.go_to(62)
    eventually(lambda: year.keys(b) == ["keep", "year"])
    year.go_to(367)
    eventually(lambda: year.keys(b) == ["keep"])
    assert year.request("GET", b, "keep").body == b"keep"


def test_versions_and_markers_expire(year):
    b = "kept"
    year.request("PUT", b)
    reply = year.request(
        "PUT", b, query=[("versioning", "")],
        body=b"<VersioningConfiguration><Status>Enabled</Status>"
             b"</VersioningConfiguration>")
    assert reply.status == 200, reply
    for body in (b"1", b"2", b"3"):
        year.request("PUT", b, "k", body=body)
    reply = year.request("PUT", b, query=[("lifecycle", "")], body=lifecycle(
        ("old", "<Filter/><NoncurrentVersionExpiration><NoncurrentDays>5"
                "</NoncurrentDays><NewerNoncurrentVersions>1"
                "</NewerNoncurrentVersions></NoncurrentVersionExpiration>"),
        ("new", days("", 20)),
        ))
    assert reply.status == 200, reply
    year.walked()
    assert len(year.versions(b)) == 3
    year.go_to(7)
    eventually(lambda: year.versions(b) == [("Version", "k", "true"),
                                            ("Version", "k", "false")])
    assert year.request("GET", b, "k").body == b"3"
    year.go_to(22)  # the current one expires by a marker
    eventually(lambda: year.versions(b)[:1] == [("DeleteMarker", "k", "true")])
    assert year.request("GET", b, "k").status == 404
    reply = year.request("PUT", b, query=[("lifecycle", "")], body=lifecycle(
        ("old", "<Filter/><Expiration><ExpiredObjectDeleteMarker>true"
                "</ExpiredObjectDeleteMarker></Expiration>"
                "<NoncurrentVersionExpiration><NoncurrentDays>5"
                "</NoncurrentDays></NoncurrentVersionExpiration>")))
    assert reply.status == 200, reply
    year.walked()
    eventually(lambda: len(year.versions(b)) == 2)
    year.go_to(29)  # nothing is left below the marker, so it goes too
    eventually(lambda: year.versions(b) == [])


def test_unfinished_uploads_are_aborted_by_rule(year):
    b = "uploads"
    year.request("PUT", b)
    year.server.flags += ["--upload-expiry", "3650d"]
    year.go_to(0)
    assert year.request("POST", b, "up/a", query=[("uploads", "")]).status == (
        200)
    assert year.request("POST", b, "other", query=[("uploads", "")]).status == (
        200)
    year.request("PUT", b, query=[("lifecycle", "")], body=lifecycle((
        "parts", "<Filter><Prefix>up/</Prefix></Filter>"
                 "<AbortIncompleteMultipartUpload><DaysAfterInitiation>2"
                 "</DaysAfterInitiation></AbortIncompleteMultipartUpload>")))

    def uploads():
        reply = year.request("GET", b, query=[("uploads", "")])
        return [e.findtext("Key") for e in reply.xml.iter("Upload")]

    reply = year.request("POST", b, "up/b", query=[("uploads", "")])
    day = (int(time.time()) // 86400 + 3) * 86400
    told = (time.strftime("%a, %d %b %Y %H:%M:%S GMT", time.gmtime(day)),
            "parts")
    upload = reply.xml.findtext("UploadId")
    for reply in (reply, year.request("GET", b, "up/b",
                                      query=[("uploadId", upload)])):
        assert (reply.headers["x-amz-abort-date"],
                reply.headers["x-amz-abort-rule-id"]) == told
    year.walked()
    assert uploads() == ["other", "up/a", "up/b"]
    year.go_to(4)
    eventually(lambda: uploads() == ["other"])


# ---- SSE-C ----

SSE_C = "x-amz-server-side-encryption-customer-"


def customer(secret, **change):
    md5_text = base64.b64encode(hashlib.md5(secret).digest()).decode()
    out = {"algorithm": "AES256", "key": base64.b64encode(secret).decode(),
           "key-MD5": md5_text, **change}
    return [(SSE_C + n, v) for n, v in out.items() if v is not None]


KEY = bytes(range(32))
OTHER = bytes(range(1, 33))
EDGES = [0, 1, 4096, 4097, 16368, 16369, 65535, 65536, 65537, 131072, 262144,
         1 << 20, (1 << 23) - 1, (1 << 23) + 1, 20_000_001]


@pytest.mark.parametrize("size", EDGES)
def test_sealed_objects_come_back(raw, bucket, size):
    data = blob(size)
    reply = raw.put(bucket, "k", data, customer(KEY))
    assert reply.status == 200, reply
    assert reply.headers[SSE_C + "algorithm"] == "AES256"
    assert reply.headers["etag"] != etag(data)
    got = raw.get(bucket, "k", customer(KEY))
    assert got.status == 200 and got.body == data
    assert got.headers["etag"] == reply.headers["etag"]
    assert got.headers[SSE_C + "key-md5"] == customer(KEY)[2][1]
    assert not any("godwit-" in n for n in got.headers)
    head = raw.head(bucket, "k", customer(KEY))
    assert head.headers["content-length"] == str(size)
    for first, last in ((0, 0), (1, 2), (65535, 65536), (65536, 65536),
                        (100, 200000), (8388600, 8388620), (size - 1, size)):
        if not 0 <= first < size:
            continue
        got = raw.get(bucket, "k",
                      customer(KEY) + [("Range", f"bytes={first}-{last}")])
        assert got.status == 206
        assert got.body == data[first:last + 1], (first, last)


def test_a_sealed_object_of_boto3_and_its_chunks(s3, raw, bucket):
    data = blob(300000)
    s3.put_object(Bucket=bucket, Key="k", Body=data, SSECustomerKey=KEY,
                  SSECustomerAlgorithm="AES256", Metadata={"a": "b"})
    got = s3.get_object(Bucket=bucket, Key="k", SSECustomerKey=KEY,
                        SSECustomerAlgorithm="AES256")
    assert got["Body"].read() == data and got["Metadata"] == {"a": "b"}
    reply = raw.put_chunked(bucket, "c", data,
                            "STREAMING-AWS4-HMAC-SHA256-PAYLOAD",
                            headers=customer(KEY))
    assert reply.status == 200, reply
    assert raw.get(bucket, "c", customer(KEY)).body == data
    for size in (10, 300000):
        form = signed_form(s3, bucket, "f", dict(customer(KEY)),
                           [{n: v} for n, v in customer(KEY)])
        reply = post_form(raw, bucket, form, data[:size])
        assert reply.status == 204, reply
        assert raw.get(bucket, "f", customer(KEY)).body == data[:size]


def test_sealed_objects_need_their_key(raw, bucket):
    raw.put(bucket, "k", b"secret", customer(KEY))
    raw.put(bucket, "plain", b"plain")
    for call in (raw.get, raw.head):
        assert call(bucket, "k").status == 400
        assert call(bucket, "k", customer(OTHER)).status == 403
        assert call(bucket, "plain", customer(KEY)).status == 400
    assert raw.get(bucket, "k").code == "InvalidRequest"
    assert raw.get(bucket, "k", query=[("attributes", "")], headers=[
        ("x-amz-object-attributes", "ETag")]).status == 400
    for change, code in (
            ({"algorithm": None}, "InvalidArgument"),
            ({"algorithm": "DES"}, "InvalidEncryptionAlgorithmError"),
            ({"key": None}, "InvalidArgument"),
            ({"key": "AAAA"}, "InvalidArgument"),
            ({"key-MD5": None}, "InvalidArgument"),
            ({"key-MD5": "AAAAAAAAAAAAAAAAAAAAAA=="}, "InvalidArgument")):
        reply = raw.put(bucket, "x", b"x", customer(KEY, **change))
        assert (reply.status, reply.code) == (400, code)
        reply = raw.get(bucket, "k", customer(KEY, **change))
        assert (reply.status, reply.code) == (400, code)
    assert raw.head(bucket, "x").status == 404


def test_no_disk_has_what_was_sealed(make_server, bucket_of):
    s = make_server()
    bucket = bucket_of(s)
    marks = [f"needle-{n:02}-in-the-hay".encode() for n in range(3)]
    for mark, size in zip(marks, (1, 10, 4000)):
        reply = s.raw().put(bucket, f"k{size}", mark * size, customer(KEY))
        assert reply.status == 200
    plain = b"hay-without-a-needle"
    s.raw().put(bucket, "plain", plain)
    s.stop()
    found = set()
    for folder, _, files in os.walk(s.data):
        for name in files:
            with open(os.path.join(folder, name), "rb") as file:
                data = file.read()
            found |= {m for m in marks + [plain, KEY, base64.b64encode(KEY)]
                      if m in data}
    assert found == {plain}
    s.start()
    for mark, size in zip(marks, (1, 10, 4000)):
        assert s.raw().get(bucket, f"k{size}", customer(KEY)).body == (
            mark * size)


def test_an_unknown_element_of_versioning_is_named(server, bucket):
    reply = server.raw().request("PUT", bucket, "", [("versioning", "")], body=(
        b"<VersioningConfiguration><Status>Enabled</Status><ExcludeFolders>true</ExcludeFolders>"
        b"</VersioningConfiguration>"))
    assert reply.code == "MalformedXML" and b"ExcludeFolders is not allowed" in reply.body
