"""Goal: `godwit status` names each stored Deny that a version's id or a grant header gets around, and no other.

Method: for a table of policies, the advice is compared with what real requests achieve."""
import functools
import json

import pytest

from rig.access.people import arn, document, made, policy_file, root_of, statement
from rig.access.users import code
from rig.server import Server
from rig.util import eventually

GROUP = "uri=http://acs.amazonaws.com/groups/global/"
GRANTS = [f"s3:x-amz-grant-{name}" for name in ("read", "write-acp", "full-control")]
PLAIN = {"Bool": {"aws:SecureTransport": "false"}}


@pytest.fixture
def store():
    s = Server()
    yield s
    s.close()


def deny(action, resource="BUCKET/*", **more):
    return statement("Deny", action, resource and arn(resource), **more)


def canned(operator="StringEquals", value="public-read", action="s3:PutObject", **more):
    return deny(action, Condition={operator: {"s3:x-amz-acl": value}, **more})


def grants(operator="Null", value="false", action="s3:PutObject", **more):
    return [deny(action, Condition={operator: {key: value}}, **more) for key in GRANTS]


def for_bucket(name, statements):
    return [json.loads(json.dumps({"Principal": "*", **s}).replace("BUCKET", name)) for s in statements]


def lines(store, kind):
    return json.loads(store.cli("status", "--json", check=False).stdout)["deny_gaps"][kind]


def await_places(store, kind, expected):
    """The server rests after a slow search."""
    eventually(lambda: {line.split(", statement")[0] for line in lines(store, kind)} == expected, timeout=120)


def reaches_version(s3, bucket):
    return any(code(call, Bucket=bucket, Key="k") == "AccessDenied"
               and code(call, Bucket=bucket, Key="k", VersionId="null") == "OK"
               for call in (s3.get_object, s3.get_object_tagging, s3.get_object_acl,
                            functools.partial(s3.put_object_acl, ACL="public-read"), s3.delete_object))


def publishes(s3, bucket):
    return any(code(s3.put_object, Bucket=bucket, Key="k", ACL=acl) == "AccessDenied"
               and code(s3.put_object, Bucket=bucket, Key="k", **{header: GROUP + group}) == "OK"
               for acl, group in (("public-read", "AllUsers"), ("authenticated-read", "AuthenticatedUsers"))
               for header in ("GrantRead", "GrantWriteACP", "GrantFullControl"))


READ, VERSION = deny("s3:GetObject"), "s3:GetObjectVersion"
VERSION_POLICIES = [
    (True, [READ]),
    (True, [deny("s3:*object")]),
    (True, [deny(["s3:Get*", "s3:DeleteObject"])]),
    (True, [deny(["s3:GetObject", VERSION, "s3:GetObjectTagging"])]),
    (True, [READ, deny(VERSION, "BUCKET/a/*")]),
    (True, [READ, deny(VERSION, Principal={"AWS": "123456789012"})]),
    (True, [READ, deny(VERSION, Condition={"Bool": {"aws:SecureTransport": "true"}})]),
    (True, [READ, {**deny(VERSION), "Effect": "Allow"}]),
    (True, [deny("s3:GetObject", None, NotResource=arn("BUCKET/a"))]),
    (False, [deny(action, None, NotResource=arn("BUCKET/a")) for action in ("s3:GetObject", VERSION)]),
    (False, [deny(action, Condition=PLAIN) for action in ("s3:GetObject", VERSION)]),
    (False, [deny("s3:GetObject", "BUCKET/k*", Condition=PLAIN), deny(VERSION)]),
    (True, [deny("s3:GetObjectAcl")]),
    (True, [deny("s3:PutObjectAcl")]),
    (True, [canned(action=["s3:PutObject", "s3:PutObjectAcl"])]),
    (False, [canned(action="s3:PutObjectAcl"), canned("StringLike", "public-*", "s3:PutObjectVersionAcl")]),
    (False, [canned(action=["s3:PutObject", "s3:GetObject"])]),
    (False, [deny("s3:GetObject*")]),
    (False, [deny("s3:PutObject")]),
    (False, [deny("s3:DeleteObjectVersion")])]
GRANT_POLICIES = [
    (True, [canned()]),
    (True, [canned("StringLike", "public-*", "s3:*")]),
    (True, [canned("Null", "false")]),
    (True, [canned("StringNotEquals", "private", Null={"S3:X-Amz-Acl": "false"})]),
    (True, [canned(), *grants()[:1]]),
    (True, [canned(), *grants(resource="BUCKET/a/*")]),
    (True, [canned(), *grants("StringEquals", GROUP.replace("=", '="') + 'AllUsers"')]),
    (True, [canned(), deny("s3:PutObject", Condition={"Null": dict.fromkeys(GRANTS, "false")})]),
    (True, [canned(value="authenticated-read"), *grants("StringLike", "*AllUsers*")]),
    (False, [canned(), *grants("StringLike", "*AllUsers*")]),
    (False, [canned(**PLAIN), *grants()]),
    (False, [canned(action="s3:*"), *grants(action="s3:PutObject*")]),
    (False, [canned(), deny("s3:PutObjectAcl")]),
    (False, [canned("StringNotEquals", "private")]),
    (False, [canned(value="bucket-owner-read")]),
    (False, [canned(value="${aws:username}")])]


@pytest.mark.parametrize("kind, table, gets_around", [
    ("versions", VERSION_POLICIES, reaches_version), ("grants", GRANT_POLICIES, publishes)])
def test_the_advice_agrees_with_what_requests_achieve(store, kind, table, gets_around):
    root = root_of(store)
    for i, (has_gap, statements) in enumerate(table):
        root.make_bucket(f"row{i}", *for_bucket(f"row{i}", statements))
        assert gets_around(root.s3, f"row{i}") == has_gap, statements
    await_places(store, kind, {f"bucket row{i}" for i, (has_gap, _) in enumerate(table) if has_gap})


def test_every_kind_of_policy_is_named_until_it_is_mended(store):
    root = root_of(store)
    iam, weak = root.iam, [READ, canned()]
    root.make_bucket("data")
    made(store, "account", "add", "shop")
    key = made(store, "key", "add", "shop", "--policy", policy_file(store, *weak))
    store.cli("group", "add", "staff", "--policy", policy_file(store, *weak))
    iam.create_user(UserName="ann")
    iam.create_group(GroupName="ops")
    iam.create_role(RoleName="job", AssumeRolePolicyDocument=document(
        statement("Allow", "sts:AssumeRole", None, Principal="*")))
    managed = iam.create_policy(PolicyName="shared", PolicyDocument=document(*weak))["Policy"]["Arn"]

    def put(*statements):
        inline = {"PolicyName": "p", "PolicyDocument": document(*statements)}
        store.cli("user", "policy", "shop", "--policy", policy_file(store, *statements))
        store.cli("group", "policy", "staff", "--policy", policy_file(store, *statements))
        iam.put_user_policy(UserName="ann", **inline)
        iam.put_group_policy(GroupName="ops", **inline)
        iam.put_role_policy(RoleName="job", **inline)
        iam.create_policy_version(PolicyArn=managed, SetAsDefault=True, PolicyDocument=document(*statements))
        root.s3.put_bucket_policy(Bucket="data", Policy=document(*for_bucket("data", statements)))

    put(*weak)
    for kind in "versions", "grants":
        await_places(store, kind, {
            "user shop", "a key of shop", "group staff", "user /ann, policy p", "group /ops, policy p",
            "user /role:job, policy p", "user /policy:shared", "bucket data"})
    eventually(lambda: store.cli("status", check=False).returncode == 0)
    shown = dict(line.split(": ", 1) for line in store.cli("status").stdout.decode().splitlines() if "statement" in line)
    assert shown["WEAK DENY  bucket data, statement 1"].endswith(f"also deny {VERSION}")
    assert shown["OPEN ACL   bucket data, statement 2"].endswith(f"each of {', '.join(GRANTS)}")

    put(*weak, deny(VERSION), *grants())
    await_places(store, "versions", {"a key of shop"})
    store.cli("key", "rm", key.keys[0])
    for kind in "versions", "grants":
        await_places(store, kind, set())


def test_settings_that_stop_public_acls_end_the_advice(store):
    root = root_of(store)
    for name in "blocks", "ignores", "enforces":
        root.make_bucket(name, *for_bucket(name, [canned()]))
    made(store, "account", "add", "shop", "--policy", policy_file(store, canned()))
    await_places(store, "grants", {"bucket blocks", "bucket ignores", "bucket enforces", "user shop"})
    for name, setting in ("blocks", "BlockPublicAcls"), ("ignores", "IgnorePublicAcls"):
        root.s3.put_public_access_block(Bucket=name, PublicAccessBlockConfiguration={setting: True})
    root.s3.put_bucket_ownership_controls(
        Bucket="enforces", OwnershipControls={"Rules": [{"ObjectOwnership": "BucketOwnerEnforced"}]})
    await_places(store, "grants", {"user shop"})


def test_many_gaps_are_counted_and_hide_none_of_the_other_kind(store):
    root_of(store).make_bucket("data", *for_bucket("data", [*[READ] * 120, canned()]))
    *named, rest = lines(store, "versions")
    assert rest == f"and {120 - len(named)} more"
    assert len(lines(store, "grants")) == 1
