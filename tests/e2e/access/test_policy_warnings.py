"""Goal: whoever puts a statement that cannot work is told, and `godwit status` names such
Denies.

Method: a table of statements; a Deny in each place that can store one."""
import json
from urllib.parse import unquote

import pytest

from rig.access.people import arn, document, made, policy_file, root_of, statement
from rig.server import Server
from rig.util import eventually

UNFIT = "applies to none of the resources"


@pytest.fixture
def store():
    s = Server()
    yield s
    s.close()


def on(key, action="s3:GetObject", effect="Deny", operator="StringEquals", value="true", **more):
    return statement(effect, action, Condition={operator: {key: value}}, **more)


def status(store):
    return json.loads(store.cli("status", "--json").stdout)


def test_each_finding_is_a_warning(store):
    both = ["s3:GetObject", "s3:ListBucket"]
    table = [
        (on("aws:SourceVpc"), 'key "aws:SourceVpc" never occurs here'),
        (on("jwt:groups", effect="Allow"), 'key "jwt:groups" never occurs here'),
        (on("s3:prefix"), 'key "s3:prefix" never occurs with s3:GetObject'),
        (on("s3:prefix", both), 'key "s3:prefix" never occurs with s3:GetObject'),
        (on("id.example.com:email"), 'key "id.example.com:email" never occurs with s3:GetObject'),
        (on("aws:username", value="${aws:user}"), 'key "aws:user" never occurs here'),
        (on("aws:\x1b[2J"), 'key "aws:\\u001b[2J" never occurs here'),
        (on("aws:username", value="${ aws:username }"), 'key " aws:username" never occurs here'),
        (statement("Allow", "s3:*", arn("b/${aws:name}/*")), 'key "aws:name" never occurs here'),
        (statement("Deny", [*both, "kms:Decrypt"]), 'action "kms:Decrypt" never occurs here'),
        (statement("Allow", "ec2:*"), 'action "ec2:*" never occurs here'),
        (statement("Deny", "iam:PassRole"), 'action "iam:PassRole" never occurs here'),
        (statement("Deny", "s3:CreateAccessPoint"), 'action "s3:CreateAccessPoint" never occurs here'),
        (statement("Deny", both, arn("b")), 'action "s3:GetObject" ' + UNFIT),
        (statement("Deny", both, arn("b/*")), 'action "s3:ListBucket" ' + UNFIT),
        (statement("Allow", "s3:*", "arn:aws:s3:eu:123456789012:b/*"), 'action "s3:*" ' + UNFIT),
        (statement("Deny", "godwit:AdminErase", arn("*")), 'action "godwit:AdminErase" ' + UNFIT),
        (statement("Allow", ["s3:Get*", "godwit:AdminErase"], arn("b/*")), 'action "godwit:AdminErase" ' + UNFIT),
        (statement("Deny", "iam:Delete*", arn("*")), 'action "iam:Delete*" ' + UNFIT),
        (statement("Deny", both, [arn("b"), arn("b/k")]), None),
        (statement("Deny", both, arn("b*")), None),
        *((statement("Deny", "s3:*", arn(name)), f'resource "{arn(name)}" has a name that no bucket can have')
          for name in ("b ", "b /*", " b*", "Photos/*", "a_b", "a,b", "/b/*")),
        (statement("Deny", "s3:*", arn("b/* ")), f'resource "{arn("b/* ")}" matches only keys that end in white space'),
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

    with open(path, "w") as file:
        json.dump({"Statement": [statement("Deny", "s3:*", arn("b/${aws:username}/*"))]}, file)
    assert b'"aws:username" is plain text' in store.cli("user", "policy", "ann", "--policy", path).stderr


def put_everywhere(store, key, action):
    """Returns the names that `status` has for these places."""
    root, deny = root_of(store), on(key, action)
    iam, text, path = root.iam, document(deny), policy_file(store, deny)
    made(store, "user", "add", "ann", "--policy", path)
    made(store, "key", "add", "ann", "--policy", path)
    store.cli("group", "add", "staff", "--policy", path)
    iam.create_group(GroupName="ops")
    iam.put_group_policy(GroupName="ops", PolicyName="p",
                         PolicyDocument=text.replace("Deny", "\\u0044eny"))
    iam.create_role(RoleName="job", AssumeRolePolicyDocument=document(
        on(key, "sts:AssumeRole", resource=None, Principal="*")))
    iam.create_policy(PolicyName="shared", PolicyDocument=text)
    unused = iam.create_policy(PolicyName="earlier", PolicyDocument=text)["Policy"]["Arn"]
    iam.create_policy_version(PolicyArn=unused, SetAsDefault=True,
                              PolicyDocument=document(on(key, action, "Allow")))
    root.make_bucket("data", on(key, resource=arn("data/*"), Principal="*"))
    return {"user ann", "a key of ann", "group staff", "group /ops, policy p",
            "user /role:job", "user /policy:shared", "bucket data"}


def places(lines):
    return {line.split(", statement")[0] for line in lines}


def await_idle(store, ready):
    """After a search, the server waits twenty times as long as that took."""
    eventually(lambda: ready(status(store)["idle_denials"]), timeout=300)


def test_status_names_idle_denies_and_stays_well(store):
    assert status(store)["idle_denials"] == []
    everywhere = put_everywhere(store, "aws:SourceVpc", "s3:GetObject")
    await_idle(store, lambda lines: places(lines) == everywhere)
    eventually(lambda: status(store)["redundancy"]["state"] != "checking")
    assert ' bucket data, statement 1: the key "aws:SourceVpc" never occurs here\n' in store.cli(
        "status").stdout.decode()
    root_of(store).s3.delete_bucket_policy(Bucket="data")
    await_idle(store, lambda lines: places(lines) == everywhere - {"bucket data"})

    many = document(*(on(f"aws:Key{i}", resource=arn("data/*"), Principal="*") for i in range(60)))
    reply = store.raw().request("PUT", path="/data", query={"policy": ""}, body=many.encode())
    assert unquote(reply.headers["x-godwit-warning"]) == (
        'statement 1: the key "aws:Key0" never occurs here')
    await_idle(store, lambda lines: lines[-1].endswith(" more"))
    *named, rest = status(store)["idle_denials"]
    assert rest == f"and {len(everywhere) - 1 + 60 - len(named)} more"
