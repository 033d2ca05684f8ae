"""Goal: under the name `minio`, the forms that MinIO accepts are accepted and have their effect. Under its own name,
Godwit keeps AWS's rules.

Method: each form was sent to MinIO 2025-01-20 first."""
import hashlib
import json

import pytest

from rig.access.minio_admin import Admin
from rig.access.people import arn, document, statement
from rig.as_minio import Minio
from rig.s3.s3http import b64

KEYS = ("a.png", "pub/b", "media/c")
READ = statement("Allow", "s3:GetObject", arn("media/*"), Principal="*")
DAYS = "<Expiration><Days>3</Days></Expiration>"
PREFIX = "<Prefix>tmp/</Prefix>"
TAG = "<Tag><Key>a</Key><Value></Value></Tag>"


@pytest.fixture(scope="module")
def store(tmp_path_factory):
    top = tmp_path_factory.mktemp("minio")
    s = Minio(top, top / "data")
    for bucket in "media", "other":
        s.raw().request("PUT", bucket)
        for key in KEYS:
            assert s.raw().put(bucket, key, b"x").status == 200
    yield s
    s.close()


def put(raw, what, text, bucket="media"):
    return raw.request("PUT", bucket, query={what: ""}, body=text.encode())


def public(raw, bucket="media"):
    return tuple(key for key in KEYS if raw.get(bucket, key, sign=False).status == 200)


def reading(**changes):
    return document({**READ, **changes})


@pytest.mark.parametrize("policy, expected", [
    (document(), ()), ('{"Version": "2012-10-17", "Statement": null}', ()),
    (reading(Resource=arn("*")), KEYS), (reading(Resource=arn("m?d*/pub/*")), ("pub/b",)),
    (reading(Resource=arn("*.png")), ("a.png",)), (reading(Resource=arn("*a/c")), ("media/c",)),
    (reading(Resource=arn("*a/pub/b")), ("pub/b",)),
    (document(READ, {**READ, "Effect": "Deny", "Resource": arn("*/*/*")}), ("a.png",)),
    (document(READ, {**READ, "Action": "s3:HeadBucket", "Resource": arn("media")}), KEYS),
    (reading(Action=["s3:GetObject", "s3:ListObjects"], Resource=[arn("media"), arn("media/pub/*")]), ("pub/b",)),
    (reading(Principal={"AWS": "bob"}), ()), (reading(Principal={"aws": ["bob", "*"]}), KEYS),
    (reading(Sid=None, NotResource=None, Comment="for the shop"), KEYS),
    (json.dumps({"version": "2012-10-17", "ID": "x", "statement": [{k.lower(): v for k, v in READ.items()}]}), KEYS)])
def test_a_policy_has_its_effect(store, policy, expected):
    raw = store.raw()
    assert put(raw, "policy", reading(Resource=arn("media/*/*"))).status == 204
    assert put(raw, "policy", policy).status == 204
    assert (public(raw), public(raw, "other")) == (expected, ())


@pytest.mark.parametrize("policy", [
    "{}", "[1]", document(None), reading().replace("Statement", "Statements"), reading(Resource=arn("other/*")),
    reading(Conditions={"IpAddress": {"aws:SourceIp": "192.0.2.0/24"}}), reading(Action="s3:GetObjekt"),
    reading(Effect="Deny", Action=["s3:GetObjekt", "s3:PutObject"]), reading(Effect="Deny", Principal={"AWS": "bob"})])
def test_a_restriction_is_never_dropped(store, policy):
    raw = store.raw()
    assert put(raw, "policy", reading()).status == 204
    before = raw.get("media", None, query={"policy": ""}).body
    assert put(raw, "policy", policy).code == "MalformedPolicy"
    assert raw.get("media", None, query={"policy": ""}).body == before


def rules(*insides):
    return "<LifecycleConfiguration>%s</LifecycleConfiguration>" % "".join(
        f"<Rule><Status>Enabled</Status>{inside}</Rule>" for inside in insides)


def only(conditions):
    return f"<Filter>{conditions}</Filter>{DAYS}"


def older(inside):
    return f"<Filter/><NoncurrentVersionExpiration>{inside}</NoncurrentVersionExpiration>"


@pytest.mark.parametrize("given, meant", [
    (DAYS, only("")), (PREFIX + only(""), only(PREFIX)), (PREFIX + only(TAG), only(f"<And>{PREFIX}{TAG}</And>")),
    (only(PREFIX + "<And> </And><Tag><Key/><Value/></Tag><ObjectSizeLessThan>0</ObjectSizeLessThan>"), only(PREFIX)),
    (only("<Tag><Key>a</Key></Tag>"), only(TAG)),
    (only(TAG) + "<AbortIncompleteMultipartUpload><DaysAfterInitiation>1</DaysAfterInitiation>"
     "</AbortIncompleteMultipartUpload>", only(TAG)),
    (older("<NewerNoncurrentVersions>2</NewerNoncurrentVersions>"),
     older("<NoncurrentDays>1</NoncurrentDays><NewerNoncurrentVersions>2</NewerNoncurrentVersions>"))])
def test_a_lifecycle_rule_is_stored_in_the_form_of_aws(store, given, meant):
    def stored(rule):
        beside = only("<ObjectSizeGreaterThan>0</ObjectSizeGreaterThan>")
        assert put(store.raw(), "lifecycle", rules(rule, beside)).status == 200
        return store.raw().get("media", None, query={"lifecycle": ""}).body

    assert stored(given) == stored(meant)


@pytest.mark.parametrize("rule", [PREFIX + only("<Prefix>b/</Prefix>"), "<Prefx>tmp/</Prefx>" + DAYS, only("tmp/") + PREFIX,
                                  only("<Tag><Value>b</Value></Tag>")])
def test_a_doubtful_rule_expires_nothing(store, rule):
    assert put(store.raw(), "lifecycle", rules(rule)).status == 400


def test_an_empty_version_id_or_checksum_is_absent(store):
    raw = store.raw()
    assert raw.put("other", "copy", b"old", {"x-amz-checksum-crc32": ""}).status == 200
    raw.put("other", "copy", headers={"x-amz-copy-source": "other/a.png?versionId="})
    assert raw.get("other", "copy", query={"versionId": ""}).body == b"x"
    body = b"<Delete><Object><Key>copy</Key><VersionId/></Object></Delete>"
    raw.request("POST", "other", None, {"delete": ""}, {"Content-MD5": b64(hashlib.md5(body).digest())}, body)
    assert raw.get("other", "copy").status == 404


def test_users_and_keys_see_their_own_buckets(store):
    root = Admin(store, *store.credentials)
    policy = json.loads(document(statement("Allow", "s3:*", [arn("other"), arn("other/*")])))
    put(store.raw(), "policy", document())
    loose = {"Principal": {"AWS": ["*"]}, "Comment": "for backups", **{k.lower(): v for k, v in policy["Statement"][0].items()}}
    root("PUT", "add-canned-policy", {"version": "2012-10-17", "statement": [loose]}, name="one")
    for doubtful in {"Conditions": {"Bool": {"aws:SecureTransport": "true"}}}, {"EFFECT": "Deny"}:
        assert root.refusal("PUT", "add-canned-policy", {"Statement": [{**loose, **doubtful}]}, name="one")[0] == 400
    root("PUT", "add-user", {"secretKey": "a-long-secret", "status": "enabled"}, accessKey="nas")
    root("PUT", "set-user-or-group-policy", policyName="one", userOrGroup="nas", isGroup="false")
    root("PUT", "add-service-account", {"accessKey": "limited", "secretKey": "a-long-secret", "policy": policy})
    for key in "nas", "limited":
        listing = Admin(store, key, "a-long-secret").s3.request("GET").xml
        assert [name.text for name in listing.iter("Name")] == ["other"]


def test_under_its_own_name_godwit_answers_like_aws(raw, bucket):
    assert put(raw, "policy", document(), bucket).code == "MalformedPolicy"
    assert put(raw, "lifecycle", rules(DAYS), bucket).code == "MalformedXML"
    assert raw.get(bucket, "k", query={"versionId": ""}).code == "InvalidArgument"
