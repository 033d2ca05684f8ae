"""Goal: a new policy whose protection cannot work is refused, whoever puts a statement that is merely idle is told,
and `godwit status` names the stored policies that would be refused.

Method: tables of statements; a Deny at each place that can store one."""
import contextlib
import json
from urllib.parse import unquote
from xml.etree import ElementTree

import botocore.exceptions
import pytest

from rig.access.minio_admin import Admin
from rig.access.people import admin, arn, document, made, policy_file, root_of, statement
from rig.server import Server
from rig.util import eventually

UNFIT = "applies to none of the resources"


@pytest.fixture(scope="module")
def store():
    s = Server(flags=["--minio-admin"])
    yield s
    s.close()


def on(key, action="s3:GetObject", effect="Deny", operator="StringEquals", value="true", **more):
    return statement(effect, action, Condition={operator: {key: value}}, **more)


def status(store):
    return json.loads(store.cli("status", "--json", check=False).stdout)


def test_what_is_merely_idle_is_a_warning(store):
    both = ["s3:GetObject", "s3:ListBucket"]
    table = [
        (on("aws:SourceVpc"), 'key "aws:SourceVpc" never occurs here'),
        (on("s3:BucketTag/team"), 'key "s3:BucketTag/team" never occurs here'),
        (on("kms:ViaService"), 'key "kms:ViaService" never occurs here'),
        (on("aws:ResourceTag/team"), 'key "aws:ResourceTag/team" never occurs with s3:GetObject'),
        (on("jwt:groups", effect="Allow"), 'key "jwt:groups" never occurs here'),
        (on("s3:prefix", both), 'key "s3:prefix" never occurs with s3:GetObject'),
        (statement("Allow", "s3:*", arn("b/${aws:name}/*")), 'key "aws:name" never occurs here'),
        (statement("Deny", [*both, "kms:Decrypt"]), 'action "kms:Decrypt" never occurs here'),
        (statement("Allow", "ec2:*"), 'action "ec2:*" never occurs here'),
        (statement("Allow", "s3:GetObjekt"), 'action "s3:GetObjekt" never occurs here; write "s3:GetObject"'),
        *((statement("Deny", action), f'action "{action}" never occurs here') for action in (
            "iam:PassRole", "s3:CreateAccessPoint", "s3:*AccessPoint*", "sts:GetFederationToken", "iot:CreatePolicy")),
        (statement("Allow", ["s3:Get*", "godwit:AdminErase"], arn("b/*")),
         f'action "godwit:AdminErase" {UNFIT}; it needs "*"'),
        (statement("Allow", "s3:*", arn("b/b/*")), None),
        (statement("Deny", both, [arn("b"), arn("b/k")]), None),
        (statement("Deny", both, arn("b*")), None),
        (statement("Deny", "s3:*", [arn("b/My File"), arn("b*My File")]), None),
        (statement("Deny", both, arn("${aws:PrincipalTag/place}")), None),
        (statement("Allow", [*both, "kms:Decrypt"], arn("b/${aws:username}/${*}")), None),
        (statement("Deny", ["admin:CreateUser", "godwit:Metrics", "s3:PutBucketAbac", "sts:TagSession",
                            "s3:BypassGovernanceRetention", "s3:ReplicateTags"]), None),
        (statement("Allow", "s3:GetObject", Condition={"IpAddress": {}}),
         'operator "IpAddress" has no key, so it restricts nothing'),
        (on("S3:Prefix", "s3:*"), None),
        (on("s3:prefix", both, operator="StringLikeIfExists"), None),
        (on("id.example.com:sub"), None),
        (on("127.0.0.1:8443/realm:email", "sts:AssumeRoleWithWebIdentity"), None),
        (on("aws:ResourceTag/team", "iam:CreateAccessKey"), None),
        ({"Effect": "Deny", "NotAction": "iam:*", "Resource": "*",
          "Condition": {"Null": {"s3:prefix": "true"}}}, None)]
    path = policy_file(store, *(row[0] for row in table))
    assert store.cli("user", "add", "ann", "--policy", path).stderr.decode().splitlines() == [
        f"warning: {path}: statement {i}: the {finding}"
        for i, (_, finding) in enumerate(table, 1) if finding]


def refusal(store, text):
    reply = admin(store, "POST", "users", {"name": "bob", "account": "root", "policy": text})
    assert reply.status == 400, text
    return ElementTree.fromstring(reply.body).findtext("Message")


@pytest.mark.parametrize("bad, reason", [
    (statement("Deny", ["s3:GetObject", "s3:DeleteObjects"]), 'write "s3:DeleteObject"'),
    (statement("Deny", "s4:GetObject"), 'write "s3:GetObject"'),
    (statement("Deny", "iam:DeleteUsr"), 'write "iam:DeleteUser"'),
    (statement("Deny", "s3:Remove*"), 'action "s3:Remove*" never occurs here'),
    ({"Effect": "Allow", "NotAction": "s3:DeleteObjects", "Resource": "*"}, 'write "s3:DeleteObject"'),
    (on("aws:SecureTranport"), 'write "aws:SecureTransport"'),
    (on("aws:PrincipalTags/team"), 'write "aws:PrincipalTag/*"'),
    (on("s3:x-amz-server-side-encryption-aws-kms-keyid", "s3:PutObject"), '-aws-kms-key-id"'),
    (on("aws:usernam", effect="Allow", operator="StringNotEquals"), 'write "aws:username"'),
    (on("jwt:groups"), 'key "jwt:groups" never occurs here'),
    (on("aws:\x1b[2J"), 'key "aws:\\u001b[2J" never occurs here'),
    (on("aws:username", value="${ aws:username }"), 'write "aws:username"'),
    (on("s3:prefix"), 'key "s3:prefix" never occurs with s3:GetObject'),
    (on("id.example.com:email"), "never occurs with s3:GetObject"),
    (statement("Deny", "s3:GetObject", arn("b")), UNFIT + "; it needs arn:aws:s3:::BUCKET/*"),
    (statement("Deny", ["s3:GetObject", "s3:ListBucket"], arn("b/*")), f'"s3:ListBucket" {UNFIT}'),
    (statement("Deny", "godwit:AdminErase", arn("*")), UNFIT),
    *((statement("Deny", "s3:*", arn(name)), "has a name that no bucket can have")
      for name in ("b ", "b /*", " b*", "Photos/*", "a_b", "/b/*")),
    (statement("Deny", "s3:*", arn("b/* ")), f'end in white space; write "{arn("b/*")}"'),
    (statement("Deny", "s3:*", arn("b/a/ *")), f'begin with a space; write "{arn("b/a/*")}"'),
    (statement("Deny", "s3:*", arn("logs/logs/a/*")), f'name twice; write "{arn("logs/a/*")}"')])
def test_a_protection_that_cannot_work_is_refused(store, bad, reason):
    assert reason in refusal(store, document(bad))


def test_a_variable_needs_the_version(store):
    text = json.dumps({"Statement": [statement("Deny", "s3:*", arn("b/${aws:username}/*"))]})
    assert '"aws:username" is plain text' in refusal(store, text)


def test_every_place_refuses(store):
    root, deny = root_of(store), on("aws:SecureTranport")
    iam, text, path = root.iam, document(deny), policy_file(store, deny)
    made(store, "user", "add", "cay")
    iam.create_user(UserName="dan")
    root.make_bucket("doors")
    for words in ["user", "policy", "cay"], ["key", "add", "cay"], ["group", "add", "staff"], ["account", "add", "shop"]:
        done = store.cli(*words, "--policy", path, check=False)
        assert done.returncode != 0 and done.stderr.count(b'write "aws:SecureTransport"') == 1, words
    for call, fields in [
            (iam.put_user_policy, dict(UserName="dan", PolicyName="p", PolicyDocument=text)),
            (iam.create_policy, dict(PolicyName="shared", PolicyDocument=text)),
            (iam.create_role, dict(RoleName="job", AssumeRolePolicyDocument=document(
                on("aws:SecureTranport", "sts:AssumeRole", resource=None, Principal="*")))),
            (root.sts.assume_role, dict(RoleArn="arn:xxx:xxx:xxx:xxxx", RoleSessionName="me", Policy=text)),
            (root.s3.put_bucket_policy, dict(Bucket="doors", Policy=document(
                on("aws:SecureTranport", resource=arn("doors/*"), Principal="*"))))]:
        with pytest.raises(botocore.exceptions.ClientError, match='MalformedPolicy.*write "aws:SecureTransport"'):
            call(**fields)


def test_status_names_what_has_become_a_mistake_and_it_may_stay(store):
    root = root_of(store)
    root.make_bucket("data")
    eve = root.iam.create_user(UserName="eve")["User"]["Arn"]
    Admin(store, *store.credentials)("PUT", "add-canned-policy", document(  # Its translation has idle parts.
        on("s3:prefix", "s3:*", resource=arn("data"))).encode(), name="translated")

    def put(*statements):
        return store.raw().request("PUT", path="/data", query={"policy": ""}, body=document(*statements).encode())

    def deny(user, path="data/*"):
        return statement("Deny", "s3:GetObject*", arn(path), Principal={"AWS": user})

    assert b"Invalid principal in policy" in put(deny(eve + "e")).body  # which makes Terraform try again
    assert b"name twice" in put(deny("*", "data/data/*")).body
    root.s3.put_object(Bucket="data", Key="data/k", Body=b"x")
    old = deny(eve), deny("*", "data/data/*")
    assert put(*old).status == 204 and status(store)["idle_denials"] == []

    root.s3.delete_object(Bucket="data", Key="data/k")
    root.iam.delete_user(UserName="eve")
    eventually(lambda: len(status(store)["idle_denials"]) == 2, timeout=300)  # the server rests after a search
    assert f'IDLE DENY  bucket data, statement 1: the principal "{eve}"' in store.cli("status", check=False).stdout.decode()
    reply = put(on("aws:SourceVpc", resource=arn("data/*"), Principal="*"), *old)
    assert reply.status == 204
    assert unquote(reply.headers["x-godwit-warning"]) == 'statement 1: the key "aws:SourceVpc" never occurs here'


def test_a_declared_bucket_may_deny_a_declared_user(store, tmp_path):
    fay = f"arn:aws:iam::{root_of(store).identity()['Account']}:user/fay"
    path = tmp_path / "store.json"
    buckets = {"declared": {"bucket_policy": json.loads(document(
        statement("Deny", "s3:*", arn("declared/*"), Principal={"AWS": fay})))}}
    path.write_text(json.dumps({"buckets": buckets}))
    assert b"names nobody" in store.cli("apply", str(path), check=False).stderr
    path.write_text(json.dumps({"buckets": buckets, "users": {"fay": {"policy": "readwrite"}}}))
    store.cli("apply", str(path))
    assert fay in root_of(store).s3.get_bucket_policy(Bucket="declared")["Policy"]


def test_a_move_keeps_a_policy_that_denies_somebody_unknown_here(store, tmp_path):
    with contextlib.closing(Server()) as old:
        gus = root_of(old).iam.create_user(UserName="gus")["User"]["Arn"]
        root_of(old).make_bucket("moved", statement("Deny", "s3:*", arn("moved/*"), Principal={"AWS": gus}))
        (tmp_path / "secret").write_text(old.credentials[1])
        store.cli("remote", "add", "old", "--url", old.endpoint, "--access-key", old.credentials[0],
                  "--secret-file", str(tmp_path / "secret"))
        assert b"names nobody" in store.cli("move", "start", "old", "moved").stderr
        assert gus in root_of(store).s3.get_bucket_policy(Bucket="moved")["Policy"]
