"""Goal: `godwit status` names each stored Deny that a version's id gets around, and no other.

Method: for a table of policies, the advice is compared with what real requests achieve."""
import functools
import json

import pytest

from rig.access.people import arn, document, made, policy_file, root_of, statement
from rig.access.users import code
from rig.server import Server
from rig.util import eventually

PLAIN = {"Bool": {"aws:SecureTransport": "false"}}


@pytest.fixture
def store():
    s = Server()
    yield s
    s.close()


def deny(action, resource="some-bucket/*", **more):
    return statement("Deny", action, resource and arn(resource), **more)


def canned(operator="StringEquals", value="public-read", action="s3:PutObject", **more):
    return deny(action, Condition={operator: {"s3:x-amz-acl": value}, **more})


def for_bucket(name, statements):
    return [json.loads(json.dumps({"Principal": "*", **s}).replace("some-bucket", name)) for s in statements]


def lines(store):
    return json.loads(store.cli("status", "--json", check=False).stdout)["deny_gaps"]["versions"]


def await_places(store, expected):
    """The server rests after a slow search."""
    eventually(lambda: {line.split(", statement")[0] for line in lines(store)} == expected, timeout=120)


def reaches_version(s3, bucket):
    return any(code(call, Bucket=bucket, Key="k") == "AccessDenied"
               and code(call, Bucket=bucket, Key="k", VersionId="null") == "OK"
               for call in (s3.get_object, s3.get_object_tagging, s3.get_object_acl,
                            functools.partial(s3.put_object_acl, ACL="public-read"), s3.delete_object))


READ, VERSION = deny("s3:GetObject"), "s3:GetObjectVersion"
VERSION_POLICIES = [
    (True, [READ]),
    (True, [deny("s3:*object")]),
    (True, [deny(["s3:Get*", "s3:DeleteObject"])]),
    (True, [deny(["s3:GetObject", VERSION, "s3:GetObjectTagging"])]),
    (True, [READ, deny(VERSION, "some-bucket/a/*")]),
    (True, [READ, deny(VERSION, Principal={"AWS": "arn:aws:iam:::user/device/cam"})]),
    (True, [READ, deny(VERSION, Condition={"Bool": {"aws:SecureTransport": "true"}})]),
    (True, [READ, {**deny(VERSION), "Effect": "Allow"}]),
    (True, [deny("s3:GetObject", None, NotResource=arn("some-bucket/a"))]),
    (False, [deny(action, None, NotResource=arn("some-bucket/a")) for action in ("s3:GetObject", VERSION)]),
    (False, [deny(action, Condition=PLAIN) for action in ("s3:GetObject", VERSION)]),
    (False, [deny("s3:GetObject", "some-bucket/k*", Condition=PLAIN), deny(VERSION)]),
    (True, [deny("s3:GetObjectAcl")]),
    (True, [deny("s3:PutObjectAcl")]),
    (True, [canned(action=["s3:PutObject", "s3:PutObjectAcl"])]),
    (False, [canned(action="s3:PutObjectAcl"), canned("StringLike", "public-*", "s3:PutObjectVersionAcl")]),
    (False, [canned(action=["s3:PutObject", "s3:GetObject"])]),
    (False, [deny("s3:GetObject*")]),
    (False, [deny("s3:PutObject")]),
    (False, [deny("s3:DeleteObjectVersion")])]


def test_the_advice_agrees_with_what_requests_achieve(store):
    root = root_of(store)
    for i, (has_gap, statements) in enumerate(VERSION_POLICIES):
        root.make_bucket(f"row{i}", *for_bucket(f"row{i}", statements))
        assert reaches_version(root.s3, f"row{i}") == has_gap, statements
    await_places(store, {f"bucket row{i}" for i, (has_gap, _) in enumerate(VERSION_POLICIES) if has_gap})


def test_every_kind_of_policy_is_named_until_it_is_mended(store):
    root = root_of(store)
    iam, weak = root.iam, [READ]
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
    await_places(store, {
        "user shop", "a key of shop", "group staff", "user /ann, policy p", "group /ops, policy p",
        "user /role:job, policy p", "user /policy:shared", "bucket data"})
    eventually(lambda: store.cli("status", check=False).returncode == 0)
    shown = dict(line.split(": ", 1) for line in store.cli("status").stdout.decode().splitlines() if "statement" in line)
    assert shown["WEAK DENY  bucket data, statement 1"].endswith(f"also deny {VERSION}")

    put(*weak, deny(VERSION))
    await_places(store, {"a key of shop"})
    store.cli("key", "rm", key.keys[0])
    await_places(store, set())


def test_many_gaps_are_counted(store):
    root_of(store).make_bucket("data", *for_bucket("data", [READ] * 120))
    *named, rest = lines(store)
    assert rest == f"and {120 - len(named)} more"
