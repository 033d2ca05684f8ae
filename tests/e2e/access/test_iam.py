"""Goal: the IAM API makes users of an account who may what their policies and
those of their groups say, there, and no more; whoever has no right to it makes nobody. P7.

Method: boto3's iam client as root, as alice (an account of her own) and as the
users that they made; each right is tried on objects.
"""
import concurrent.futures
import json

import boto3
import botocore
import pytest

from rig.access.iam_client import document, iam_of, key_of, trust
from rig.access.users import KEYS, code, store_with_users
from rig.setups import REGION
from rig.util import refused

EVERYTHING = {"Effect": "Allow", "Action": "*", "Resource": "*"}


@pytest.fixture(scope="module")
def store():
    s = store_with_users()
    yield s
    s.close()


@pytest.fixture(scope="module")
def root(store):
    return iam_of(store)


@pytest.fixture(scope="module")
def alice(store):
    return iam_of(store, *KEYS["alice"])


def test_the_life_of_a_user(root):
    made = root.create_user(UserName="ann", Path="/team/")["User"]
    assert (made["UserName"], made["Path"]) == ("ann", "/team/")
    assert made["Arn"].endswith(":user/team/ann")
    assert made["UserId"].startswith("AIDA")
    assert root.get_user(UserName="ann")["User"] == made
    with refused(409, "EntityAlreadyExists"):
        root.create_user(UserName="ann")
    root.create_user(UserName="ben")
    assert [u["UserName"] for u in root.list_users()["Users"]] == \
        ["ann", "ben"]
    assert root.list_users(PathPrefix="/team/")["Users"] == [made]
    pages = root.get_paginator("list_users").paginate(
        PaginationConfig={"PageSize": 1})
    assert [[u["UserName"] for u in p["Users"]] for p in pages] == \
        [["ann"], ["ben"]]
    root.update_user(UserName="ben", NewPath="/other/")
    assert root.get_user(UserName="ben")["User"]["Path"] == "/other/"
    assert root.list_groups()["Groups"] == root.list_roles()["Roles"] == []
    assert root.list_groups_for_user(UserName="ann")["Groups"] == []
    for call, found in ((root.list_mfa_devices, "MFADevices"),
                        (root.list_ssh_public_keys, "SSHPublicKeys"),
                        (root.list_signing_certificates, "Certificates"),
                        (root.list_service_specific_credentials,
                         "ServiceSpecificCredentials")):
        assert call(UserName="ann")[found] == []
    assert root.list_virtual_mfa_devices()["VirtualMFADevices"] == []
    with refused(404, "NoSuchEntity"):
        root.delete_login_profile(UserName="ann")
    assert root.list_open_id_connect_providers()[
        "OpenIDConnectProviderList"] == []
    for name in ("ann", "ben"):
        root.delete_user(UserName=name)
        with refused(404, "NoSuchEntity"):
            root.get_user(UserName=name)
        with refused(404, "NoSuchEntity"):
            root.delete_user(UserName=name)
    assert root.list_users()["Users"] == []


def test_a_user_takes_another_name(store, root):
    root.create_user(UserName="ann")
    root.create_user(UserName="ben")
    root.put_user_policy(UserName="ann", PolicyName="p",
                         PolicyDocument=document(EVERYTHING))
    ann = store.client(*key_of(root, "ann"))
    with refused(409, "EntityAlreadyExists"):
        root.update_user(UserName="ann", NewUserName="ben")
    root.update_user(UserName="ann", NewUserName="eva", NewPath="/x/")
    assert root.get_user(UserName="eva")["User"]["Path"] == "/x/"
    with refused(404, "NoSuchEntity"):
        root.get_user(UserName="ann")
    assert code(ann.list_buckets) == "OK"
    key_of(root, "eva")
    pages = list(root.get_paginator("list_access_keys").paginate(
        UserName="eva", PaginationConfig={"PageSize": 1}))
    assert [len(p["AccessKeyMetadata"]) for p in pages] == [1, 1]
    for page in pages:
        root.delete_access_key(
            UserName="eva",
            AccessKeyId=page["AccessKeyMetadata"][0]["AccessKeyId"])
    for name in ("a", "b"):
        root.put_user_policy(UserName="eva", PolicyName=name,
                             PolicyDocument=document(EVERYTHING))
    pages = list(root.get_paginator("list_user_policies").paginate(
        UserName="eva", PaginationConfig={"PageSize": 2}))
    assert [p["PolicyNames"] for p in pages] == [["a", "b"], ["p"]]
    for name in ("a", "b", "p"):
        root.delete_user_policy(UserName="eva", PolicyName=name)
    for name in ("eva", "ben"):
        root.delete_user(UserName=name)


def test_names_do_not_differ_only_by_case(root):
    trust = document({"Effect": "Allow", "Principal": "*",
                      "Action": "sts:AssumeRole"})
    kinds = {
        "User": {},
        "Group": {},
        "Role": {"AssumeRolePolicyDocument": trust},
        "Policy": {"PolicyDocument": document(EVERYTHING)},
    }
    for kind, more in kinds.items():
        make = getattr(root, f"create_{kind.lower()}")
        make(**{f"{kind}Name": "Heron"}, **more)
        for name in ("Heron", "heron", "HERON"):
            with refused(409, "EntityAlreadyExists"):
                make(**{f"{kind}Name": name}, **more)
    root.create_user(UserName="egret")
    with refused(409, "EntityAlreadyExists"):
        root.update_user(UserName="egret", NewUserName="hERON")
    root.update_user(UserName="egret", NewUserName="Egret")
    assert root.get_user(UserName="Egret")["User"]["UserName"] == "Egret"
    for name in ("Egret", "Heron"):
        root.delete_user(UserName=name)
    root.delete_group(GroupName="Heron")
    root.delete_role(RoleName="Heron")
    root.delete_policy(PolicyArn=next(
        p["Arn"] for p in root.list_policies(Scope="Local")["Policies"]
        if p["PolicyName"] == "Heron"))


def test_names_are_found_whatever_their_case(store, root, alice):
    everything = {"PolicyDocument": document(EVERYTHING)}
    user = root.create_user(UserName="Crane")["User"]
    group = root.create_group(GroupName="Cranes")["Group"]
    role = root.create_role(RoleName="Lead", AssumeRolePolicyDocument=trust("*"))["Role"]
    arn = root.create_policy(PolicyName="Fly", **everything)["Policy"]["Arn"]
    assert root.get_user(UserName="cRANE")["User"] == user
    assert root.get_role(RoleName="LEAD")["Role"]["Arn"] == role["Arn"]
    assert code(alice.get_user, UserName="crane") == "NoSuchEntity"
    root.add_user_to_group(GroupName="CRANES", UserName="crane")
    found = root.get_group(GroupName="cranes")
    assert (found["Group"], found["Users"]) == (group, [user])
    root.attach_user_policy(UserName="crane", PolicyArn=arn.lower())
    assert root.list_attached_user_policies(UserName="CRANE")["AttachedPolicies"] == [
        {"PolicyName": "Fly", "PolicyArn": arn}]

    # Another spelling does not get past a Deny.
    root.put_user_policy(UserName="crane", PolicyName="Self", **everything)
    root.put_user_policy(UserName="crane", PolicyName="SELF", PolicyDocument=document(
        {"Effect": "Deny", "Action": "iam:GetUser", "Resource": user["Arn"]}))
    assert root.get_user_policy(UserName="crane", PolicyName="self")["PolicyName"] == "Self"
    keys = key_of(root, "Crane")
    crane = iam_of(store, *keys)
    assert code(crane.list_users) == "OK"
    with pytest.raises(botocore.exceptions.ClientError, match="AccessDenied.* on .*:user/CRANE$"):
        crane.get_user(UserName="CRANE")

    root.update_user(UserName="crane", NewUserName="crane")
    assert root.get_user(UserName="Crane")["User"]["UserName"] == "crane"
    root.delete_access_key(UserName="CRANE", AccessKeyId=keys[0])
    root.delete_user_policy(UserName="CRANE", PolicyName="self")
    root.detach_user_policy(UserName="CRANE", PolicyArn=arn.lower())
    root.remove_user_from_group(GroupName="cranes", UserName="CRANE")
    root.delete_user(UserName="CRANE")
    root.delete_group(GroupName="cranes")
    root.delete_role(RoleName="lead")
    root.delete_policy(PolicyArn=arn.lower())


def test_of_names_that_come_at_once_one_is_taken(store):
    names = ("teal", "Teal", "tEal", "teAl", "teaL", "TEAL")
    clients = [iam_of(store) for _ in names]
    for _ in range(10):
        with concurrent.futures.ThreadPoolExecutor(len(names)) as pool:
            codes = list(pool.map(
                lambda c, name: code(c.create_user, UserName=name),
                clients, names))
        assert sorted(codes) == 5 * ["EntityAlreadyExists"] + ["OK"]
        clients[0].delete_user(UserName=names[codes.index("OK")])


def test_statements_of_a_policy_have_ids_of_their_own(root, store):
    def text(sid, **more):
        return json.dumps({"Version": "2012-10-17", "Statement": [
            {"Sid": s, "Effect": "Allow", "Action": "s3:GetObject",
             "Resource": "arn:aws:s3:::ids/*", **more}
            for s in ("Read", sid, "", "")]})

    root.create_user(UserName="ann")
    root.put_user_policy(UserName="ann", PolicyName="p",
                         PolicyDocument=text("read"))
    with refused(400, "MalformedPolicyDocument"):
        root.put_user_policy(UserName="ann", PolicyName="p",
                             PolicyDocument=text("Read"))
    with refused(400, "MalformedPolicyDocument"):
        root.create_policy(PolicyName="p", PolicyDocument=text("Read"))
    # S3 itself takes them.
    s3 = boto3.client(
        "s3", endpoint_url=store.endpoint, region_name=REGION,
        aws_access_key_id=store.credentials[0],
        aws_secret_access_key=store.credentials[1])
    s3.create_bucket(Bucket="ids")
    s3.put_bucket_policy(Bucket="ids", Policy=text("Read", Principal="*"))
    s3.delete_bucket(Bucket="ids")
    root.delete_user_policy(UserName="ann", PolicyName="p")
    root.delete_user(UserName="ann")


def test_policies_are_kept_as_sent(root):
    root.create_user(UserName="ann")
    text = document(EVERYTHING)
    with refused(404, "NoSuchEntity"):
        root.put_user_policy(UserName="none", PolicyName="p",
                             PolicyDocument=text)
    with refused(400, "MalformedPolicyDocument"):
        root.put_user_policy(UserName="ann", PolicyName="p",
                             PolicyDocument="{}")
    for name in ("p2", "p1", "p2"):
        root.put_user_policy(UserName="ann", PolicyName=name,
                             PolicyDocument=text)
    assert root.list_user_policies(UserName="ann")["PolicyNames"] == \
        ["p1", "p2"]
    got = root.get_user_policy(UserName="ann", PolicyName="p1")
    assert got["PolicyDocument"] == json.loads(text)
    with refused(409, "DeleteConflict"):
        root.delete_user(UserName="ann")
    for name in ("p1", "p2"):
        root.delete_user_policy(UserName="ann", PolicyName=name)
        for call in (root.get_user_policy, root.delete_user_policy):
            with refused(404, "NoSuchEntity"):
                call(UserName="ann", PolicyName=name)
    full = "arn:aws:iam::aws:policy/AmazonS3FullAccess"
    root.attach_user_policy(UserName="ann", PolicyArn=full)
    assert root.list_attached_user_policies(UserName="ann")[
        "AttachedPolicies"] == [{"PolicyName": "AmazonS3FullAccess",
                                 "PolicyArn": full}]
    with refused(404, "NoSuchEntity"):
        root.attach_user_policy(UserName="ann", PolicyArn=full + "x")
    with refused(409, "DeleteConflict"):
        root.delete_user(UserName="ann")
    root.detach_user_policy(UserName="ann", PolicyArn=full)
    with refused(404, "NoSuchEntity"):
        root.detach_user_policy(UserName="ann", PolicyArn=full)
    root.delete_user(UserName="ann")


def test_a_user_may_what_its_policies_say(store, root):
    s3 = store.client()
    s3.create_bucket(Bucket="of-root")
    s3.put_object(Bucket="of-root", Key="k", Body=b"x")
    root.create_user(UserName="ann")
    key, secret = key_of(root, "ann")
    ann = store.client(key, secret)

    def rights():
        return [code(call, **more) == "OK" for call, more in (
            (ann.get_object, {"Bucket": "of-root", "Key": "k"}),
            (ann.put_object, {"Bucket": "of-root", "Key": "k2"}),
            (ann.list_buckets, {}))]
    assert rights() == [False, False, False]
    root.put_user_policy(UserName="ann", PolicyName="read",
                         PolicyDocument=document(
                             {"Effect": "Allow", "Action": "s3:GetObject",
                              "Resource": "arn:aws:s3:::of-root/*"}))
    assert rights() == [True, False, False]
    root.put_user_policy(UserName="ann", PolicyName="all",
                         PolicyDocument=document(EVERYTHING))
    assert rights() == [True, True, True]
    root.put_user_policy(UserName="ann", PolicyName="no",
                         PolicyDocument=document(
                             {"Effect": "Deny", "Action": "s3:PutObject",
                              "Resource": "*"}))
    assert rights() == [True, False, True]
    root.delete_user_policy(UserName="ann", PolicyName="no")
    ann.create_bucket(Bucket="made-by-ann")  # it is the account's
    assert ann.list_buckets()["Owner"]["ID"] == s3.list_buckets()["Owner"]["ID"]
    assert s3.get_bucket_acl(Bucket="made-by-ann")["Owner"] == \
        s3.list_buckets()["Owner"]

    root.update_access_key(UserName="ann", AccessKeyId=key, Status="Inactive")
    assert [k["Status"] for k in root.list_access_keys(UserName="ann")[
        "AccessKeyMetadata"]] == ["Inactive"]
    assert code(ann.list_buckets) == "InvalidAccessKeyId"
    root.update_access_key(UserName="ann", AccessKeyId=key, Status="Active")
    assert code(ann.list_buckets) == "OK"
    with refused(409, "DeleteConflict"):
        root.delete_user(UserName="ann")
    with refused(404, "NoSuchEntity"):
        root.delete_access_key(UserName="ann", AccessKeyId="AKIANONEOFTHEM00")
    root.delete_access_key(UserName="ann", AccessKeyId=key)
    assert code(ann.list_buckets) == "InvalidAccessKeyId"
    for name in ("read", "all"):
        root.delete_user_policy(UserName="ann", PolicyName=name)
    root.delete_user(UserName="ann")


def test_an_account_gives_away_what_is_its_own(store, root, alice):
    """alice's users may all with her buckets, and nothing with others'."""
    s3 = {name: store.client(*pair) for name, pair in KEYS.items()}
    for name in ("alice", "bob"):
        s3[name].create_bucket(Bucket=f"of-{name}")
        s3[name].put_object(Bucket=f"of-{name}", Key="k", Body=b"x")
    alice.create_user(UserName="helper")
    root.create_user(UserName="helper")  # a namesake of another account
    assert [u["UserName"] for u in alice.list_users()["Users"]] == ["helper"]
    alice.put_user_policy(UserName="helper", PolicyName="all",
                          PolicyDocument=document(EVERYTHING))
    key, secret = key_of(alice, "helper")
    helper = store.client(key, secret)
    for command in (("user", "list"), ("user", "add", "mallory"),
                    ("token", "list"), ("audit", "ls")):  # nor the cluster
        done = store.cli(*command, check=False, env={
            "AWS_ACCESS_KEY_ID": key, "AWS_SECRET_ACCESS_KEY": secret})
        assert b"not authorized" in done.stderr, (command, done)
    get = [code(helper.get_object, Bucket=f"of-{name}", Key="k")
           for name in ("alice", "bob")]
    assert get == ["OK", "AccessDenied"]
    assert code(helper.delete_bucket, Bucket="of-bob") == "AccessDenied"
    assert {b["Name"] for b in helper.list_buckets()["Buckets"]} == \
        {"of-alice"}
    # Another account lets alice in: her users may as far as she lets them.
    ids = s3["alice"].list_buckets()["Owner"]["ID"]
    s3["bob"].put_bucket_policy(Bucket="of-bob", Policy=json.dumps({
        "Version": "2012-10-17", "Statement": {
            "Effect": "Allow", "Principal": {"CanonicalUser": ids},
            "Action": "s3:GetObject", "Resource": "arn:aws:s3:::of-bob/*"}}))
    assert code(helper.get_object, Bucket="of-bob", Key="k") == "OK"
    alice.delete_user_policy(UserName="helper", PolicyName="all")
    for name in ("alice", "bob"):
        assert code(helper.get_object, Bucket=f"of-{name}", Key="k") == \
            "AccessDenied"
    s3["bob"].put_object_acl(Bucket="of-bob", Key="k", GrantRead=f"id={ids}")
    s3["bob"].delete_bucket_policy(Bucket="of-bob")
    assert code(s3["alice"].get_object, Bucket="of-bob", Key="k") == "OK"
    assert code(helper.get_object, Bucket="of-bob", Key="k") == "AccessDenied"
    # The account stays while it has users, which the operator can remove.
    done = store.cli("user", "remove", "alice", check=False)
    assert done.returncode != 0
    assert b"alice/helper" in store.cli("user", "list").stdout
    store.cli("user", "remove", "alice/helper")
    assert alice.list_users()["Users"] == []


def test_what_a_bucket_allows_an_account_its_users_need_too(
        store, root, alice):
    """By a policy of their own; one that names them is enough without."""
    for account, owner, bucket in (
            (root, store.client(), "delegated-by-root"),
            (alice, store.client(*KEYS["alice"]), "delegated-by-alice")):
        owner.create_bucket(Bucket=bucket)
        owner.put_object(Bucket=bucket, Key="k", Body=b"x")
        arn = account.create_user(UserName="dan")["User"]["Arn"]
        dan = store.client(*key_of(account, "dan"))

        def let(principal, effect="Allow"):
            owner.put_bucket_policy(Bucket=bucket, Policy=document({
                "Effect": effect, "Principal": principal,
                "Action": "s3:GetObject",
                "Resource": f"arn:aws:s3:::{bucket}/*"}))
            return code(dan.get_object, Bucket=bucket, Key="k")

        whole = {"AWS": arn.partition(":user")[0] + ":root"}
        assert let(whole) == "AccessDenied"
        assert let({"AWS": arn}) == let("*") == "OK"
        account.put_user_policy(UserName="dan", PolicyName="all",
                                PolicyDocument=document(EVERYTHING))
        assert let(whole) == "OK"
        assert let(whole, "Deny") == "AccessDenied"
        account.delete_user_policy(UserName="dan", PolicyName="all")
        for key in account.list_access_keys(UserName="dan")[
                "AccessKeyMetadata"]:
            account.delete_access_key(UserName="dan",
                                      AccessKeyId=key["AccessKeyId"])
        account.delete_user(UserName="dan")


def test_the_life_of_a_group(root):
    made = root.create_group(GroupName="staff", Path="/team/")["Group"]
    assert made["Arn"].endswith(":group/team/staff")
    assert made["GroupId"].startswith("AGPA")
    with refused(409, "EntityAlreadyExists"):
        root.create_group(GroupName="staff")
    root.create_group(GroupName="others")
    pages = root.get_paginator("list_groups").paginate(
        PaginationConfig={"PageSize": 1})
    assert [[g["GroupName"] for g in p["Groups"]] for p in pages] == \
        [["others"], ["staff"]]
    assert root.list_groups(PathPrefix="/team/")["Groups"] == [made]

    users = [root.create_user(UserName=name)["User"] for name in ("ann", "ben")]
    for user in users + users[:1]:  # who is in it already, stays
        root.add_user_to_group(GroupName="staff", UserName=user["UserName"])
    got = root.get_group(GroupName="staff")
    assert (got["Group"], got["Users"]) == (made, users)
    pages = root.get_paginator("get_group").paginate(
        GroupName="staff", PaginationConfig={"PageSize": 1})
    assert [p["Users"] for p in pages] == [[u] for u in users]
    assert root.list_groups_for_user(UserName="ann")["Groups"] == [made]
    for call in (root.add_user_to_group, root.remove_user_from_group):
        with refused(404, "NoSuchEntity"):
            call(GroupName="staff", UserName="nobody")

    with refused(409, "EntityAlreadyExists"):
        root.update_group(GroupName="staff", NewGroupName="others")
    root.update_group(GroupName="staff", NewGroupName="crew", NewPath="/c/")
    group = root.get_group(GroupName="crew")
    assert (group["Group"]["Path"], group["Users"]) == ("/c/", users)
    with refused(404, "NoSuchEntity"):
        root.get_group(GroupName="staff")
    for call, more in ((root.delete_group, {"GroupName": "crew"}),
                       (root.delete_user, {"UserName": "ann"})):
        with refused(409, "DeleteConflict"):
            call(**more)
    for name in ("ann", "ben"):
        root.remove_user_from_group(GroupName="crew", UserName=name)
        root.delete_user(UserName=name)
    for name in ("crew", "others"):
        root.delete_group(GroupName=name)
        with refused(404, "NoSuchEntity"):
            root.delete_group(GroupName=name)
    assert root.list_groups()["Groups"] == []


def test_pages_pass_over_other_kinds_and_paths(root):
    """Roles stand between the users r0 and s0, and only some users have the path."""
    root.create_group(GroupName="paged")
    names = [f"{letter}{i}" for letter in "rs" for i in range(12)]
    for name in names:
        root.create_user(UserName=name, Path="/paged/rare/" if name in ("r0", "s9") else "/paged/")
        root.add_user_to_group(GroupName="paged", UserName=name)
        root.create_role(RoleName=name, AssumeRolePolicyDocument=json.dumps({"Statement": [
            {"Effect": "Allow", "Principal": {"AWS": "*"}, "Action": "sts:AssumeRole"}]}))

    def listed(call, size, **more):
        pages = root.get_paginator(call).paginate(PaginationConfig={"PageSize": size}, **more)
        return [user["UserName"] for page in pages for user in page["Users"]]

    for size in (1, 5, 24):
        assert listed("list_users", size, PathPrefix="/paged/") == sorted(names)
        assert listed("list_users", size, PathPrefix="/paged/rare/") == ["r0", "s9"]
        assert listed("get_group", size, GroupName="paged") == sorted(names)
    for name in names:
        root.remove_user_from_group(GroupName="paged", UserName=name)
        root.delete_user(UserName=name)
        root.delete_role(RoleName=name)
    root.delete_group(GroupName="paged")


def test_a_user_is_in_ten_groups_at_most(root):
    root.create_user(UserName="ann")
    for i in range(11):
        root.create_group(GroupName=f"g{i}")
        if i < 10:
            root.add_user_to_group(GroupName=f"g{i}", UserName="ann")
    with refused(409, "LimitExceeded"):
        root.add_user_to_group(GroupName="g10", UserName="ann")
    for i in range(11):
        if i < 10:
            root.remove_user_from_group(GroupName=f"g{i}", UserName="ann")
        root.delete_group(GroupName=f"g{i}")
    root.delete_user(UserName="ann")


def test_members_may_what_their_group_says(store, root, alice):
    """and in alice's account no more than she."""
    owner = store.client(*KEYS["alice"])
    owner.create_bucket(Bucket="for-a-group")
    owner.put_object(Bucket="for-a-group", Key="k", Body=b"x")
    store.client().create_bucket(Bucket="roots-own")
    alice.create_user(UserName="kim")
    alice.create_group(GroupName="readers")
    assert root.list_groups()["Groups"] == []
    with refused(404, "NoSuchEntity"):
        root.add_user_to_group(GroupName="readers", UserName="kim")
    kim = store.client(*key_of(alice, "kim"))
    text = document({"Effect": "Allow", "Action": "s3:GetObject",
                     "Resource": "*"})

    def rights():
        return [code(call, **more) == "OK" for call, more in (
            (kim.get_object, {"Bucket": "for-a-group", "Key": "k"}),
            (kim.put_object, {"Bucket": "for-a-group", "Key": "k2"}),
            (kim.list_objects_v2, {"Bucket": "roots-own"}))]
    alice.put_group_policy(GroupName="readers", PolicyName="read",
                           PolicyDocument=text)
    assert rights() == [False, False, False]
    alice.add_user_to_group(GroupName="readers", UserName="kim")
    assert rights() == [True, False, False]
    full = "arn:aws:iam::aws:policy/AmazonS3FullAccess"
    alice.attach_group_policy(GroupName="readers", PolicyArn=full)
    assert rights() == [True, True, False]
    alice.put_user_policy(UserName="kim", PolicyName="no",
                          PolicyDocument=document(
                              {"Effect": "Deny", "Action": "s3:GetObject",
                               "Resource": "*"}))
    assert rights() == [False, True, False]
    alice.delete_user_policy(UserName="kim", PolicyName="no")
    alice.update_group(GroupName="readers", NewGroupName="staff")
    alice.update_user(UserName="kim", NewUserName="eva")
    assert rights() == [True, True, False]

    group = {"GroupName": "staff"}
    assert alice.list_attached_group_policies(**group)["AttachedPolicies"] == \
        [{"PolicyName": "AmazonS3FullAccess", "PolicyArn": full}]
    assert alice.list_group_policies(**group)["PolicyNames"] == ["read"]
    got = alice.get_group_policy(PolicyName="read", **group)
    assert (got["GroupName"], got["PolicyDocument"]) == \
        ("staff", json.loads(text))
    with refused(400, "MalformedPolicyDocument"):
        alice.put_group_policy(PolicyName="p", PolicyDocument="{}", **group)
    alice.detach_group_policy(PolicyArn=full, **group)
    assert rights() == [True, False, False]
    alice.remove_user_from_group(UserName="eva", **group)
    assert rights() == [False, False, False]
    with refused(409, "DeleteConflict"):
        alice.delete_group(**group)
    alice.delete_group_policy(PolicyName="read", **group)
    for call in (alice.get_group_policy, alice.delete_group_policy):
        with refused(404, "NoSuchEntity"):
            call(PolicyName="read", **group)
    # The operator sees it, and can remove it.
    assert b"alice/staff" in store.cli("group", "ls").stdout
    store.cli("group", "remove", "alice/staff")
    assert alice.list_groups()["Groups"] == []
    store.cli("user", "remove", "alice/eva")


def test_the_life_of_a_managed_policy(root, alice):
    text = document(EVERYTHING)
    made = alice.create_policy(PolicyName="all", Path="/own/",
                               PolicyDocument=text,
                               Description="all of it")["Policy"]
    arn = made["Arn"]
    assert arn.endswith(":policy/own/all") and made["PolicyName"] == "all"
    assert made["PolicyId"].startswith("ANPA")
    assert (made["DefaultVersionId"], made["AttachmentCount"]) == ("v1", 0)
    assert alice.get_policy(PolicyArn=arn)["Policy"] == made
    with refused(409, "EntityAlreadyExists"):
        alice.create_policy(PolicyName="all", PolicyDocument=text)
    with refused(400, "MalformedPolicyDocument"):
        alice.create_policy(PolicyName="bad", PolicyDocument="{}")
    for wrong in (arn.replace("/own/", "/"), arn + "x"):
        with refused(404, "NoSuchEntity"):
            alice.get_policy(PolicyArn=wrong)
    with refused(404, "NoSuchEntity"):  # of another account
        root.get_policy(PolicyArn=arn)

    less = document({"Effect": "Allow", "Action": "s3:*", "Resource": "*"})
    for i in range(2, 6):
        version = alice.create_policy_version(
            PolicyArn=arn, PolicyDocument=less,
            SetAsDefault=i == 3)["PolicyVersion"]
        assert (version["VersionId"], version["IsDefaultVersion"]) == \
            (f"v{i}", i == 3)
    with refused(409, "LimitExceeded"):
        alice.create_policy_version(PolicyArn=arn, PolicyDocument=less)
    with refused(409, "DeleteConflict"):
        alice.delete_policy_version(PolicyArn=arn, VersionId="v3")
    alice.set_default_policy_version(PolicyArn=arn, VersionId="v1")
    got = alice.get_policy_version(PolicyArn=arn, VersionId="v1")[
        "PolicyVersion"]
    assert (got["Document"], got["IsDefaultVersion"]) == \
        (json.loads(text), True)
    with refused(409, "DeleteConflict"):
        alice.delete_policy(PolicyArn=arn)
    for i in range(2, 6):
        alice.delete_policy_version(PolicyArn=arn, VersionId=f"v{i}")
    assert [v["VersionId"] for v in alice.list_policy_versions(PolicyArn=arn)[
        "Versions"]] == ["v1"]
    with refused(404, "NoSuchEntity"):
        alice.get_policy_version(PolicyArn=arn, VersionId="v2")
    assert alice.list_users()["Users"] == alice.list_roles()["Roles"] == []
    alice.delete_policy(PolicyArn=arn)
    assert alice.list_policies(Scope="Local")["Policies"] == []


def test_attached_policies_are_listed_by_path_and_page(store, root):
    def listed(**more):
        return root.list_attached_user_policies(UserName="ann", **more)
    root.create_user(UserName="ann")
    arns = [root.create_policy(PolicyName=name, Path=path, PolicyDocument=document(
        EVERYTHING))["Policy"]["Arn"] for name, path in (
            ("first", "/" + "long/" * 30), ("second", "/team/"))]
    for arn in arns:
        root.attach_user_policy(UserName="ann", PolicyArn=arn)
    second = [{"PolicyName": "second", "PolicyArn": arns[1]}]
    assert listed(Marker=listed(MaxItems=1)["Marker"])["AttachedPolicies"] == second
    assert listed(PathPrefix="/team/")["AttachedPolicies"] == second
    store.cli("user", "remove", "/ann")
    for arn in arns:
        root.delete_policy(PolicyArn=arn)


def test_policies_of_aws_are_listed_behind_ones_own(alice):
    own = alice.create_policy(PolicyName="zoo", PolicyDocument=document(
        EVERYTHING))["Policy"]["Arn"]
    pages = alice.get_paginator("list_policies").paginate(
        PaginationConfig={"PageSize": 2})
    found = [p["Arn"] for page in pages for p in page["Policies"]]
    assert found[0] == own and len(found) == len(set(found)) == 6
    full = "arn:aws:iam::aws:policy/AmazonS3FullAccess"
    assert full in found
    version = alice.get_policy(PolicyArn=full)["Policy"]["DefaultVersionId"]
    assert alice.get_policy_version(PolicyArn=full, VersionId=version)[
        "PolicyVersion"]["Document"]["Statement"][0]["Action"] == "s3:*"
    with refused(403, "AccessDenied"):
        alice.delete_policy(PolicyArn=full)
    alice.delete_policy(PolicyArn=own)


def test_who_has_a_managed_policy_may_what_it_says(store, root, alice):
    store.client().create_bucket(Bucket="managed")
    arn = root.create_policy(PolicyName="look", PolicyDocument=document(
        {"Effect": "Allow", "Action": "s3:ListBucket", "Resource": "*"}))[
            "Policy"]["Arn"]
    root.create_user(UserName="mia")
    root.create_group(GroupName="lookers")
    mia = store.client(*key_of(root, "mia"))

    def rights():
        return [code(call, Bucket="managed", **more) == "OK"
                for call, more in ((mia.list_objects_v2, {}),
                                   (mia.put_object, {"Key": "k"}))]
    assert rights() == [False, False]
    root.attach_user_policy(UserName="mia", PolicyArn=arn)
    assert rights() == [True, False]
    root.create_policy_version(PolicyArn=arn, SetAsDefault=True,
                               PolicyDocument=document(EVERYTHING))
    assert rights() == [True, True]
    root.set_default_policy_version(PolicyArn=arn, VersionId="v1")
    assert rights() == [True, False]

    root.attach_group_policy(GroupName="lookers", PolicyArn=arn)
    holders = root.list_entities_for_policy(PolicyArn=arn)
    assert [u["UserName"] for u in holders["PolicyUsers"]] == ["mia"]
    assert [g["GroupName"] for g in holders["PolicyGroups"]] == ["lookers"]
    assert holders["PolicyRoles"] == []
    assert root.get_policy(PolicyArn=arn)["Policy"]["AttachmentCount"] == 2
    assert [(p["Arn"], p["AttachmentCount"]) for p in root.list_policies(
        OnlyAttached=True)["Policies"]] == [(arn, 2)]
    assert len(root.list_policies(OnlyAttached=False)["Policies"]) == 6
    root.delete_policy_version(PolicyArn=arn, VersionId="v2")
    with refused(409, "DeleteConflict"):
        root.delete_policy(PolicyArn=arn)
    root.detach_user_policy(UserName="mia", PolicyArn=arn)
    assert rights() == [False, False]
    root.add_user_to_group(GroupName="lookers", UserName="mia")
    assert rights() == [True, False]
    root.detach_group_policy(GroupName="lookers", PolicyArn=arn)
    assert rights() == [False, False]
    alice.create_user(UserName="mia")
    with refused(404, "NoSuchEntity"):  # nobody else's can be attached
        alice.attach_user_policy(UserName="mia", PolicyArn=arn)
    alice.delete_user(UserName="mia")
    root.delete_policy(PolicyArn=arn)
    store.cli("user", "remove", "/mia")
    root.delete_group(GroupName="lookers")


def test_users_roles_and_policies_have_tags(root):
    trust = document({"Effect": "Allow", "Principal": {"AWS": "*"},
                      "Action": "sts:AssumeRole"})
    tags = [{"Key": "Team", "Value": "sea"}, {"Key": "cost", "Value": ""}]
    arn = root.create_policy(PolicyName="tagged", Tags=tags,
                             PolicyDocument=document(EVERYTHING))[
                                 "Policy"]["Arn"]
    assert root.create_user(UserName="ann", Tags=tags)["User"]["Tags"] == tags
    root.create_role(RoleName="ann", AssumeRolePolicyDocument=trust, Tags=tags)
    for kind, who in (("User", {"UserName": "ann"}),
                      ("Role", {"RoleName": "ann"}),
                      ("Policy", {"PolicyArn": arn})):
        def call(name, **more):
            return getattr(root, name.format(kind.lower()))(**who, **more)
        assert call("get_{}")[kind]["Tags"] == tags
        call("tag_{}", Tags=[{"Key": "cost", "Value": "7"},
                             {"Key": "new", "Value": "x"}])
        call("untag_{}", TagKeys=["Team", "none"])
        assert call("list_{}_tags")["Tags"] == [
            {"Key": "cost", "Value": "7"}, {"Key": "new", "Value": "x"}]
        with refused(400, "ValidationError"):
            call("tag_{}", Tags=[{"Key": "aws:x", "Value": ""}])
        call("tag_{}", Tags=[{"Key": f"k{i}", "Value": "v"}
                             for i in range(48)])
        with refused(409, "LimitExceeded"):
            call("tag_{}", Tags=[{"Key": "more", "Value": "v"}])
        call("delete_{}")


def test_policies_know_the_tags_of_who_asks(store, root):
    store.client().create_bucket(Bucket="by-team")
    root.create_user(UserName="ann", Tags=[{"Key": "Team", "Value": "sea"}])
    root.put_user_policy(UserName="ann", PolicyName="p", PolicyDocument=document(
        {"Effect": "Allow", "Action": "s3:PutObject",
         "Resource": "arn:aws:s3:::by-team/${aws:PrincipalTag/Team}/*"}))
    key, secret = key_of(root, "ann")
    ann = store.client(key, secret)

    def may(name):
        return code(ann.put_object, Bucket="by-team", Key=name) == "OK"
    assert may("sea/k") and not may("air/k")
    root.tag_user(UserName="ann", Tags=[{"Key": "Team", "Value": "air"}])
    assert may("air/k") and not may("sea/k")
    root.untag_user(UserName="ann", TagKeys=["Team"])
    assert not may("air/k") and not may("/k")
    store.cli("user", "remove", "/ann")


def test_a_tag_is_replaced_and_removed_whatever_its_case(store, root):
    def tags():
        return root.list_user_tags(UserName="ann")["Tags"]
    ops = [{"Key": "Team", "Value": "ops"}]
    root.create_user(UserName="ann", Tags=[{"Key": "team", "Value": "pay"}])
    root.put_user_policy(UserName="ann", PolicyName="p", PolicyDocument=document(
        EVERYTHING, {"Effect": "Deny", "Action": "iam:*", "Resource": "*", "Condition":
                     {"ForAnyValue:StringEquals": {"aws:TagKeys": "team"}}}))
    ann = iam_of(store, *key_of(root, "ann"))
    assert code(ann.tag_user, UserName="ann", Tags=ops) == "AccessDenied"
    assert code(ann.untag_user, UserName="ann", TagKeys=["Team"]) == "AccessDenied"
    root.tag_user(UserName="ann", Tags=ops)
    assert tags() == ops
    with pytest.raises(botocore.exceptions.ClientError, match="at most 50 keys"):
        root.untag_user(UserName="ann", TagKeys=[f"k{i}" for i in range(50)] + ["Team"])
    root.untag_user(UserName="ann", TagKeys=["TEAM"])
    assert tags() == []
    store.cli("user", "remove", "/ann")


def test_who_may_call_it(store, root):
    root.create_user(UserName="eve")
    eve = iam_of(store, *key_of(root, "eve"))
    for call, more in ((eve.list_users, {}), (eve.get_user, {}),
                       (eve.create_user, {"UserName": "mallory"}),
                       (eve.create_access_key, {"UserName": "eve"}),
                       (eve.put_user_policy, {
                           "UserName": "eve", "PolicyName": "p",
                           "PolicyDocument": document(EVERYTHING)})):
        with refused(403, "AccessDenied"):
            call(**more)
    with refused(404, "NoSuchEntity"):
        root.get_user(UserName="mallory")
    root.put_user_policy(UserName="eve", PolicyName="self",
                         PolicyDocument=document(
                             {"Effect": "Allow", "Action": "iam:GetUser",
                              "Resource": "arn:aws:iam::*:user/eve"}))
    assert eve.get_user()["User"]["UserName"] == "eve"
    with refused(403, "AccessDenied"):
        eve.list_users()
    with refused(403, "InvalidClientTokenId"):
        iam_of(store, "NOSUCHKEY", "secret-secret").list_users()
    session = boto3.client(
        "sts", endpoint_url=store.endpoint, region_name=REGION,
        aws_access_key_id=store.credentials[0],
        aws_secret_access_key=store.credentials[1]
    ).get_session_token()["Credentials"]
    with refused(403, "AccessDenied"):
        boto3.client("iam", endpoint_url=store.endpoint,
                     region_name=REGION,
                     aws_access_key_id=session["AccessKeyId"],
                     aws_secret_access_key=session["SecretAccessKey"],
                     aws_session_token=session["SessionToken"]
                     ).create_user(UserName="mallory")


def test_an_account_is_summed_up(store):
    iam = iam_of(store, *KEYS["carol"])
    before = iam.get_account_summary()["SummaryMap"]
    assert before["Users"] == before["Roles"] == 0
    assert before["VersionsPerPolicyQuota"] == 5
    iam.create_user(UserName="a")
    iam.create_user(UserName="b")
    iam.create_role(RoleName="c", AssumeRolePolicyDocument=trust("*"))
    after = iam.get_account_summary()["SummaryMap"]
    assert after == {**before, "Users": 2, "Roles": 1}


def test_an_account_asks_for_itself(store, root, alice):
    me = alice.get_user()["User"]
    assert (me["UserName"], me["Path"]) == ("alice", "/")
    assert [k["AccessKeyId"] for k in alice.list_access_keys()[
        "AccessKeyMetadata"]] == [KEYS["alice"][0]]
    made = alice.create_access_key()["AccessKey"]
    assert store.client(made["AccessKeyId"],
                        made["SecretAccessKey"]).list_buckets()
    alice.delete_access_key(AccessKeyId=made["AccessKeyId"])
    of_root = root.get_user()["User"]
    assert of_root["UserName"] == store.credentials[0]
    assert of_root["UserId"] == of_root["Arn"].split(":")[4]
    with refused(403, "AccessDenied"):
        root.create_access_key()


@pytest.mark.parametrize("name, more, status, wrong", [
    ("create_user", {"UserName": "a/b"}, 400, "ValidationError"),
    ("create_user", {"UserName": "a" * 65}, 400, "ValidationError"),
    ("create_user", {"UserName": "a", "Path": "x"}, 400, "ValidationError"),
    ("create_user", {"UserName": "a", "PermissionsBoundary": "arn:aws:iam::"
                     "aws:policy/AmazonS3FullAccess"}, 400, "ValidationError"),
    ("create_user", {"UserName": "a", "PermissionsBoundary":
                     "arn:aws:iam::aws:policy/AmazonS3FullAccess"}, 400, "ValidationError"),
    ("update_user", {"UserName": "a", "NewUserName": "b"}, 404,
     "NoSuchEntity"),
    ("get_user", {"UserName": "role:x"}, 400, "ValidationError"),
    ("list_users", {"MaxItems": 1001}, 400, "ValidationError"),
    ("create_role", {"RoleName": "r", "AssumeRolePolicyDocument": "{}"}, 400,
     "MalformedPolicyDocument"),
    ("create_role", {"RoleName": "r", "AssumeRolePolicyDocument": trust("*"),
                     "Description": "\x1b[0m"}, 400, "ValidationError"),
    ("create_policy", {"PolicyName": "p", "PolicyDocument": document(EVERYTHING),
                       "Description": "\x1b[0m"}, 400, "ValidationError"),
    ("create_login_profile", {"UserName": "a", "Password": "p"}, 400,
     "InvalidAction"),
    ("create_group", {"GroupName": "a/b"}, 400, "ValidationError"),
    ("create_group", {"GroupName": "a" * 129}, 400, "ValidationError"),
    ("get_group", {"GroupName": "none"}, 404, "NoSuchEntity"),
    ("put_group_policy", {"GroupName": "none", "PolicyName": "p",
                          "PolicyDocument": document(EVERYTHING)},
     404, "NoSuchEntity"),
    ("add_user_to_group", {"GroupName": "none", "UserName": "a"}, 404,
     "NoSuchEntity"),
    ("list_groups_for_user", {"UserName": "none"}, 404, "NoSuchEntity"),
])
def test_what_is_refused(root, name, more, status, wrong):
    root.meta.config.parameter_validation = False
    with refused(status, wrong):
        getattr(root, name)(**more)
