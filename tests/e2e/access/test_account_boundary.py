"""Goal: an account is a boundary, and what is removed stays removed.

Method: accounts and users get policies and grants, and then try them with boto3."""
import json

import pytest

from rig.access.people import (arn, document, made, policy_file, root_of, statement)
from rig.server import Server
from rig.remotes.site_group import Site, settle
from rig.access.users import code
from rig.util import eventually


@pytest.fixture(scope="module")
def store():
    s = Server(flags=["--minio-admin"])
    root_of(s).make_bucket("payroll")
    yield s
    s.close()


@pytest.fixture(scope="module")
def root(store):
    return root_of(store)


def lets_read(bucket, principal, effect="Allow", **more):
    return statement(effect, "s3:GetObject", arn(bucket + "/*"),
                     Principal=principal, **more)


def trusting(principal):
    return document(statement("Allow", "sts:AssumeRole", None,
                              Principal={"AWS": principal}))


def test_a_tenants_policy_only_restricts_it(store, root):
    tenant = made(store, "account", "add", "tenant", "--policy", "consoleAdmin")
    tenant.make_bucket("tenants")
    assert tenant.reads("tenants") and not tenant.reads("payroll")
    assert store.cli("status", check=False, env={
        "AWS_ACCESS_KEY_ID": tenant.keys[0],
        "AWS_SECRET_ACCESS_KEY": tenant.keys[1]}).stderr.count(b"not authorized")

    root.make_bucket("for-tenant", lets_read(
        "for-tenant", {"AWS": tenant.identity()["Account"]}))
    assert tenant.reads("for-tenant")
    store.cli("user", "policy", "tenant", "--policy", "writeonly")
    assert not tenant.reads("tenants") and not tenant.reads("for-tenant")

    store.cli("user", "policy", "tenant", "--clear")
    store.cli("group", "add", "readers", "--policy", "readonly")
    store.cli("group", "add", "readers", "tenant")
    assert tenant.reads("tenants") and not tenant.reads("payroll")


def test_a_colleagues_policy_grants_until_it_becomes_a_tenant(store):
    colleague = made(store, "user", "add", "colleague", "--policy", "readonly")
    assert colleague.reads("payroll")
    store.cli("account", "kind", "colleague", "tenant")
    assert not colleague.reads("payroll")
    assert [b"colleague", b"tenant"] in [
        line.split() for line in store.cli("account", "kind").stdout.splitlines()]
    store.cli("account", "kind", "colleague", "colleague")
    assert colleague.reads("payroll")
    assert b"kind" in store.cli("account", "kind", "colleague", "x", check=False).stderr


@pytest.mark.parametrize("noun", ("account", "user"))
def test_an_accounts_policy_binds_its_users_roles_keys_and_sessions(store, noun):
    name = "bound-" + noun
    account = made(store, noun, "add", name)
    account.make_bucket(name)
    user = made(store, "user", "add", "bob", "--account", name, "--attach", "readwrite")
    role = account.iam.create_role(
        RoleName="r", AssumeRolePolicyDocument=trusting(user.identity()["Arn"]))
    account.iam.put_role_policy(RoleName="r", PolicyName="p",
                                PolicyDocument=document(statement("Allow", "s3:*")))
    everybody = (account, user, made(store, "key", "add", name + "/bob"),
                 user.assume(role["Role"]["Arn"]),
                 user.session(user.sts.get_session_token()))
    assert all(one.reads(name) for one in everybody)
    for statements in ([statement("Allow", "s3:PutObject")],
                       [statement("Allow", "*"), statement("Deny", "s3:Get*")]):
        store.cli("user", "policy", name, "--policy", policy_file(store, *statements))
        assert not any(one.reads(name) for one in everybody)
        for one in everybody:
            one.s3.put_object(Bucket=name, Key="new")


def test_a_bucket_policy_can_keep_users_from_changing_it(store, root):
    user = made(store, "user", "add", "intern", "--account", "root", "--attach", "readwrite")
    root.make_bucket("fixed", statement("Deny", "s3:*", [arn("fixed"), arn("fixed/*")],
                                        Principal="*"))
    assert code(user.s3.delete_bucket_policy, Bucket="fixed") == "AccessDenied"
    root.s3.delete_bucket_policy(Bucket="fixed")


@pytest.mark.parametrize("noun", ("account", "user"))
def test_a_new_account_inherits_nothing(store, root, noun):
    name = f"{noun}@partner"
    old = made(store, noun, "add", name)
    was = old.identity()
    principals = ({"AWS": was["Account"]}, {"AWS": was["Arn"]},
                  {"AWS": "arn:aws:iam:::user/" + name},
                  {"CanonicalUser": old.canonical_id})
    buckets = [f"{noun}-shared{i}" for i in range(len(principals) + 2)]
    for bucket, principal in zip(buckets, principals):
        root.make_bucket(bucket, lets_read(bucket, principal))
    granted, owned = buckets[-2:]
    root.make_bucket(granted)
    root.s3.put_object_acl(Bucket=granted, Key="k", GrantRead=f'emailAddress="{name}"')
    root.make_bucket(owned)
    root.s3.put_bucket_acl(Bucket=owned, GrantWrite=f'id="{old.canonical_id}"')
    old.s3.put_object(Bucket=owned, Key="k")
    assert all(map(old.reads, buckets))

    store.cli("user", "rm", name)
    new = made(store, noun, "add", name)
    assert not any(map(new.reads, buckets))
    assert code(new.s3.put_object, Bucket=owned, Key="k") == "AccessDenied"
    assert new.identity()["Account"] != was["Account"]

    root.s3.put_object_acl(Bucket=granted, Key="k", GrantRead=f'emailAddress="{name}"')
    root.s3.put_bucket_acl(Bucket=owned, GrantWrite=f'id="{new.canonical_id}"')
    new.s3.put_object(Bucket=owned, Key="k")
    assert new.reads(granted) and new.reads(owned)


def test_the_second_account_of_a_name_is_a_whole_account(store):
    made(store, "account", "add", "again")
    store.cli("account", "rm", "again")
    new = made(store, "account", "add", "again")
    new.make_bucket("again")
    new.s3.create_bucket(Bucket="again")
    new.s3.put_object_acl(Bucket="again", Key="k", ACL="authenticated-read")
    owner = {"ID": new.canonical_id, "DisplayName": "again"}
    assert new.s3.list_buckets()["Owner"] == owner
    assert new.s3.get_bucket_acl(Bucket="again")["Owner"] == owner
    assert new.s3.list_objects(Bucket="again")["Contents"][0]["Owner"] == owner
    new.s3.head_bucket(Bucket="again", ExpectedBucketOwner=new.identity()["Account"])
    user = made(store, "user", "add", "bob", "--account", "again", "--attach", "readonly")
    assert user.reads("again")
    assert [u["Arn"] for u in new.iam.list_users()["Users"]] == [user.identity()["Arn"]]
    assert b"again" in store.cli("usage").stdout
    store.cli("limit", "set", "account/again", "--objects", "1")
    assert code(new.s3.put_object, Bucket="again", Key="more") == "QuotaExceeded"


def test_removal_names_what_is_left_and_changes_nothing(store):
    account = made(store, "account", "add", "leaving")
    account.make_bucket("leaving")
    user = made(store, "user", "add", "bob", "--account", "leaving", "--attach", "readwrite")
    assert b"buckets, such as leaving" in store.cli("account", "rm", "leaving", check=False).stderr
    user.s3.delete_object(Bucket="leaving", Key="k")
    user.s3.delete_bucket(Bucket="leaving")
    assert b"leaving/bob" in store.cli("account", "rm", "leaving", check=False).stderr
    user.s3.list_buckets()
    store.cli("user", "rm", "leaving/bob")
    store.cli("account", "rm", "leaving")
    assert b"leaving" not in store.cli("user", "ls").stdout


def minio(store, method, call, **query):
    reply = store.raw().request(method, path="/minio/admin/v3/" + call, query=query)
    assert reply.status == 200, reply


@pytest.mark.parametrize("way", ("cli", "iam", "minio"))
def test_a_new_user_inherits_no_grant_but_every_deny(store, root, way):
    name = "ann-" + way
    old = made(store, "user", "add", name, "--account", "root")
    who = old.identity()["Arn"]
    root.make_bucket(name, lets_read(name, {"AWS": [who]}))
    root.make_bucket(name + "-if", lets_read(
        name + "-if", "*", Condition={"ArnEquals": {"aws:PrincipalArn": who}}))
    root.make_bucket(name + "-only", lets_read(name + "-only", "*"), statement(
        "Deny", "s3:GetObject", arn(name + "-only/*"), NotPrincipal={"AWS": who}))
    root.make_bucket(name + "-not", lets_read(name + "-not", "*"),
                     lets_read(name + "-not", {"AWS": who}, "Deny"))
    role = root.iam.create_role(RoleName=name, AssumeRolePolicyDocument=trusting(who))["Role"]
    buckets = [name + end for end in ("", "-if", "-only", "-not")]
    assert list(map(old.reads, buckets)) == [True, True, True, False]
    old.assume(role["Arn"])

    if way == "cli":
        store.cli("user", "rm", "/" + name)
    elif way == "iam":
        root.iam.delete_access_key(UserName=name, AccessKeyId=old.keys[0])
        root.iam.delete_user(UserName=name)
    else:
        minio(store, "DELETE", "remove-user", accessKey=name)
    new = made(store, "user", "add", name, "--account", "root")
    assert not any(map(new.reads, buckets))
    assert code(new.assume, role["Arn"]) == "AccessDenied"

    policy = json.loads(root.s3.get_bucket_policy(Bucket=name)["Policy"])
    policy["Statement"].append(lets_read(name, {"AWS": who}))
    root.s3.put_bucket_policy(Bucket=name, Policy=json.dumps(policy))
    assert new.reads(name)


def test_a_new_user_may_not_open_what_the_old_one_might(store, root, tmp):
    old = made(store, "user", "add", "opener", "--policy", "readonly")
    root.s3.create_bucket(Bucket="sealed")
    with open(tmp + "/rules.json", "w") as file:
        json.dump({"version": 1, "bucket": "sealed", "rules": [
            {"name": "all", "privacy": {"sealing": "cluster", "may_open": ["opener"]}}]}, file)
    store.cli("policy", "apply", file.name)
    root.s3.put_object(Bucket="sealed", Key="k")
    assert old.reads("sealed")
    store.cli("user", "rm", "opener")
    assert not made(store, "user", "add", "opener", "--policy", "readonly").reads("sealed")


def test_grants_and_denials_follow_a_renamed_user(store, root):
    user = made(store, "user", "add", "maiden", "--account", "root")
    who = {"AWS": user.identity()["Arn"]}
    root.make_bucket("follows", lets_read("follows", who))
    root.make_bucket("follows-not", lets_read("follows-not", "*"),
                     lets_read("follows-not", who, "Deny"))
    root.iam.update_user(UserName="maiden", NewUserName="married", NewPath='/a"b/')
    assert user.reads("follows") and not user.reads("follows-not")
    assert not made(store, "user", "add", "maiden", "--account", "root").reads("follows")


def test_sessions_do_not_return_with_a_key_or_role(store, root):
    same = ("--access-key", "RETURNING", "--secret-key", "the-same-secret")
    user = made(store, "user", "add", "back", "--policy", "readonly", *same)
    session = user.session(user.sts.get_session_token())
    assert session.reads("payroll")
    store.cli("key", "rm", "RETURNING")
    made(store, "key", "add", "back", *same)
    assert code(session.identity) == "InvalidClientTokenId"
    assert user.session(user.sts.get_session_token()).reads("payroll")

    def make_role():
        return root.iam.create_role(RoleName="back", AssumeRolePolicyDocument=trusting(
            root.identity()["Account"]))["Role"]["Arn"]

    session = root.assume(make_role())
    session.identity()
    root.iam.delete_role(RoleName="back")
    root.assume(make_role()).identity()
    assert code(session.identity) == "InvalidClientTokenId"


def test_not_principal_exempts_only_the_users_that_it_names(store, root):
    named, other = (made(store, "user", "add", name, "--account", "root", "--attach", "readonly")
                    for name in ("exempt", "not-exempt"))
    root.make_bucket("only-one", statement(
        "Deny", "s3:GetObject", arn("only-one/*"),
        NotPrincipal={"AWS": [named.identity()["Arn"], root.identity()["Account"]]}))
    assert [who.reads("only-one") for who in (root, named, other)] == [True, True, False]


def test_iam_tells_what_is_missing_only_to_those_who_may_ask(store, root):
    policies = f"arn:aws:iam::{root.identity()['Account']}:policy/"
    user = made(store, "user", "add", "curious", "--account", "root", "--policy", policy_file(
        store, statement("Allow", "iam:GetPolicy", policies + "team/*")))
    for action, fields in [("get_user", {"UserName": "nobody"}),
                           ("delete_role", {"RoleName": "nobody"}),
                           ("get_policy", {"PolicyArn": policies + "nobody"}),
                           ("get_access_key_last_used", {"AccessKeyId": "NOBODYSACCESSKEY"})]:
        assert code(getattr(root.iam, action), **fields) == "NoSuchEntity"
        assert code(getattr(user.iam, action), **fields) == "AccessDenied"
    assert code(user.iam.get_policy, PolicyArn=policies + "team/nobody") == "NoSuchEntity"


def test_a_misspelt_role_is_refused_and_a_placeholder_is_not(store, root):
    tenant = made(store, "account", "add", "speller")
    for account in root, tenant:
        role = f"arn:aws:iam::{account.identity()['Account']}:role/misspelt"
        assert code(root.assume, role) == code(tenant.assume, role) == "AccessDenied"
    for role in "arn:xxx:xxx:xxx:xxxx", "arn:minio:iam:::role/any":
        assert root.assume(role).reads("payroll")


def test_a_role_with_the_wrong_account_is_no_placeholder(store, root):
    owner = made(store, "account", "add", "role-owner")
    owner.iam.create_role(RoleName="narrow",
                          AssumeRolePolicyDocument=trusting(owner.identity()["Account"]))
    for account, name in ("", "narrow"), ("123456789012", "narrow"), ("123456789012", "Narrow"):
        role = f"arn:minio:iam::{account}:role/{name}"
        assert code(owner.assume, role) == "AccessDenied"
        assert code(root.assume, role) == "OK"  # another account's names are private


def test_an_empty_account_makes_no_colleague(store):
    done = store.cli("user", "add", "unset", "--account", "", "--policy", "readwrite", check=False)
    assert b"--account: is empty" in done.stderr
    assert b"unset" not in store.cli("user", "ls").stdout


def test_root_means_root(store, root, tmp):
    assert b"reserved" in store.cli("account", "add", "root", check=False).stderr
    ann = made(store, "user", "add", "opens", "--account", "root", "--attach", "readonly")
    root.s3.create_bucket(Bucket="for-root")
    with open(tmp + "/rules.json", "w") as file:
        json.dump({"version": 1, "bucket": "for-root", "rules": [
            {"name": "all", "privacy": {"sealing": "cluster", "may_open": ["root", "opens"]}}]}, file)
    said = store.cli("policy", "apply", file.name).stderr.decode()
    assert 'may_open: "opens" is no' in said and said.count("warning") == 1
    root.s3.put_object(Bucket="for-root", Key="k")
    assert root.reads("for-root") and not ann.reads("for-root")
    for user, entry in ("root", b"BUCKET_CREATE"), ("opens", b"store policy"):
        eventually(lambda: entry in store.cli(
            "audit", "ls", "--bucket", "for-root", "--user", user).stdout)


def test_a_users_name_alone_does_not_make_a_policy_private(root):
    """Every account can create a user of that name."""
    root.make_bucket("by-name", lets_read(
        "by-name", "*", Condition={"StringEquals": {"aws:username": "ann"}}))
    assert root.s3.get_bucket_policy_status(Bucket="by-name")["PolicyStatus"]["IsPublic"]


def test_a_link_says_that_it_ends_with_its_session(store, root):
    keys = root.sts.get_session_token()["Credentials"]
    assert b"ends with" in store.cli("share", "s3://payroll/k", "--upload", env={
        "AWS_ACCESS_KEY_ID": keys["AccessKeyId"], "AWS_SECRET_ACCESS_KEY": keys["SecretAccessKey"],
        "AWS_SESSION_TOKEN": keys["SessionToken"]}).stderr


def test_group_policy_names_what_stays_in_force(store, root):
    def policy(*flags):
        return store.cli("group", "policy", "/narrowed", *flags).stderr.decode()

    store.cli("group", "add", "/narrowed")
    assert policy("--policy", "readwrite") == ""
    root.iam.attach_group_policy(GroupName="narrowed", PolicyArn="arn:aws:iam::aws:policy/AmazonS3FullAccess")
    root.iam.put_group_policy(GroupName="narrowed", PolicyName="extra", PolicyDocument=json.dumps({
        "Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": "s3:*", "Resource": "*"}]}))
    for flags in ["--policy", "readonly"], ["--clear"]:
        assert policy(*flags) == ("warning: the group /narrowed also has the attached policy AmazonS3FullAccess, "
                                  "the inline policy extra\n")


def test_clearing_an_accounts_policy_says_what_it_gains(store):
    store.cli("user", "add", "freed", "--policy", "readonly")
    assert b"can create buckets" in store.cli("user", "policy", "freed", "--clear").stderr


def test_user_policy_names_what_stays_in_force_and_detaches(store):
    def policy(*flags, name="/demoted", **more):
        return store.cli("user", "policy", name, *flags, **more).stderr.decode()

    def writes():
        return code(user.s3.put_object, Bucket="payroll", Key="demoted", Body=b"") == "OK"

    user = made(store, "user", "add", "demoted", "--account", "root", "--attach", "readwrite")
    for flags in ["--clear"], ["--policy", "readonly"]:
        assert policy(*flags) == "warning: /demoted also has the attached policy readwrite\n"
    assert writes()
    assert "no policy" in policy("--detach", "readwrite,misspelt", check=False) and writes()
    assert "need the name" in policy("--detach", "", check=False)
    assert policy("--detach", "readwrite") == ""
    assert user.reads("payroll") and not writes()
    assert policy("--attach", "writeonly") == "" and user.reads("payroll") and writes()
    assert policy("--clear", "--detach", "writeonly") == ""
    assert not user.reads("payroll") and not writes()
    assert b"policy:" not in store.cli("user", "ls").stdout

    made(store, "user", "add", "grouped")
    store.cli("group", "add", "writers", "--policy", "readwrite")
    store.cli("group", "add", "writers", "grouped")
    assert "the policies of the group writers" in policy("--clear", name="grouped")
    assert "within an account" in policy("--attach", "readonly", name="grouped", check=False)
    assert b"IAM API" in store.cli("group", "add", "writers", "/demoted", check=False).stderr


def test_a_misspelt_action_that_opens_nothing_gets_a_warning(store):
    wrong = ["s3:DeleteObjects", "s3:Remove*", "sts:AsumeRole", "godwit:GetObject"]
    path = policy_file(
        store, statement("Allow", wrong[:3]),
        {"Effect": "Deny", "NotAction": wrong[3], "Resource": "*"},
        statement("Allow", ["*", "S3:getobject", "s3:List*", "sts:AssumeRole", "godwit:Status",
                            "godwit:AdminUser*", "iam:GetUser", "kms:Decrypt"]))
    for noun in "user", "account", "group":
        lines = store.cli(noun, "add", noun + "-typo", "--policy", path).stderr.decode().splitlines()
        of_tenant = [line for line in lines if "a tenant's policy only restricts it" in line]
        assert len(of_tenant) == (noun == "account")
        assert [line.split('"')[1] for line in lines if line not in of_tenant] == wrong


def test_a_disabled_user_is_shown_as_disabled(store, root):
    user = made(store, "user", "add", "leaver", "--account", "root")
    for state, of_iam in ("disabled", "Inactive"), ("enabled", "Active"):
        minio(store, "PUT", "set-user-status", accessKey="leaver", status=state)
        for noun, name in ("user", "/leaver"), ("key", user.keys[0]):
            lines = store.cli(noun, "ls").stdout.decode().splitlines()
            line = next(line for line in lines if line.startswith(name))
            assert ("disabled" in line) == (state == "disabled")
        assert root.iam.list_access_keys(
            UserName="leaver")["AccessKeyMetadata"][0]["Status"] == of_iam


def test_sites_share_the_kind_and_the_ids_of_an_account(make_server):
    a, b = Site(make_server()), Site(make_server())
    root_of(a.server).make_bucket("payroll")
    made(a.server, "account", "add", "tenant")
    a.cli("account", "rm", "tenant")
    here = made(a.server, "account", "add", "tenant", "--policy", "readonly")
    b.join(a)
    settle(a, b)
    there = made(b.server, "key", "add", "tenant")
    assert there.canonical_id == here.canonical_id and not there.reads("payroll")
