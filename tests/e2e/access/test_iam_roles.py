"""Goal: only those whom a role trusts can assume it, and they may do what its policies say. P7.

Method: boto3's iam and sts clients, as root, as other accounts and as their users.
users that they made; each right is tried on objects.
"""
import boto3
import botocore
import pytest
from botocore.auth import S3SigV4QueryAuth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials

from rig.access.access_keys import Key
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


def sts_of(store, key, secret):
    return boto3.client(
        "sts", endpoint_url=store.endpoint, region_name=REGION,
        aws_access_key_id=key, aws_secret_access_key=secret,
        config=botocore.config.Config(retries={"total_max_attempts": 1}))


def test_a_role_is_whom_it_trusts_and_may_what_its_policies_say(
        store, root, alice):
    """bob reads a bucket of alice's as her role, and nothing else of hers."""
    owner = store.client(*KEYS["alice"])
    owner.create_bucket(Bucket="shared-by-role")
    owner.put_object(Bucket="shared-by-role", Key="k", Body=b"x")
    bob = sts_of(store, *KEYS["bob"])
    made = alice.create_role(
        RoleName="reader", Path="/r/", Description="reads",
        AssumeRolePolicyDocument=trust(bob.get_caller_identity()["Arn"]))[
            "Role"]
    assert made["Arn"].endswith(":role/r/reader")
    assert alice.get_role(RoleName="reader")["Role"] == made
    assert alice.list_roles()["Roles"] == [made]
    assert root.list_roles()["Roles"] == []
    assert "reader" not in str(alice.list_users())
    with refused(409, "EntityAlreadyExists"):
        alice.create_role(RoleName="reader",
                          AssumeRolePolicyDocument=trust("*"))
    with refused(400, "MalformedPolicyDocument"):
        alice.create_role(RoleName="other",
                          AssumeRolePolicyDocument=document(EVERYTHING))
    ask = {"RoleArn": made["Arn"], "RoleSessionName": "now"}
    with refused(403, "AccessDenied"):
        sts_of(store, *KEYS["carol"]).assume_role(**ask)
    with refused(400, "ValidationError"):
        bob.assume_role(DurationSeconds=7200, **ask)
    given = bob.assume_role(**ask)
    assert given["AssumedRoleUser"]["Arn"].endswith(
        ":assumed-role/reader/now")
    c = given["Credentials"]
    session = boto3.session.Session(c["AccessKeyId"], c["SecretAccessKey"],
                                    c["SessionToken"], REGION)
    assert session.client("sts", endpoint_url=store.endpoint) \
        .get_caller_identity()["Arn"] == given["AssumedRoleUser"]["Arn"]
    s3 = session.client("s3", endpoint_url=store.endpoint,
                        config=botocore.config.Config(
                            s3={"addressing_style": "path"}))
    get = {"Bucket": "shared-by-role", "Key": "k"}
    assert code(s3.get_object, **get) == "AccessDenied"
    alice.put_role_policy(RoleName="reader", PolicyName="p",
                          PolicyDocument=document(
                              {"Effect": "Allow", "Action": "s3:GetObject",
                               "Resource": "*"}))
    assert alice.list_role_policies(RoleName="reader")["PolicyNames"] == ["p"]
    assert code(s3.get_object, **get) == "OK"
    assert code(s3.put_object, Body=b"", **get) == "AccessDenied"
    assert code(s3.list_buckets) == "AccessDenied"
    store.client(*KEYS["bob"]).create_bucket(Bucket="bobs-while-a-role")
    store.client(*KEYS["bob"]).put_object(Bucket="bobs-while-a-role", Key="k")
    assert code(s3.get_object, Bucket="bobs-while-a-role",
                Key="k") == "AccessDenied"  # what bob may, the role may not
    alice.update_assume_role_policy(RoleName="reader",
                                    PolicyDocument=trust("*"))
    sts_of(store, *KEYS["carol"]).assume_role(**ask)
    with refused(409, "DeleteConflict"):
        alice.delete_role(RoleName="reader")
    alice.delete_role_policy(RoleName="reader", PolicyName="p")
    alice.delete_role(RoleName="reader")
    assert code(s3.get_object, **get) == "InvalidAccessKeyId"


def test_whom_a_trust_names_needs_no_policy_in_its_account(root, alice, store):
    """Unless it is the account that is named, or a policy denies it."""
    root.create_user(UserName="joe")
    arn = root.get_user(UserName="joe")["User"]["Arn"]
    account = arn.split(":")[4]
    joe = sts_of(store, *key_of(root, "joe"))
    own = root.create_role(RoleName="joes", AssumeRolePolicyDocument=trust(arn))
    other = alice.create_role(RoleName="joes",
                              AssumeRolePolicyDocument=trust(arn))

    def asks(role):
        return code(joe.assume_role, RoleArn=role["Role"]["Arn"],
                    RoleSessionName="now")

    def may(effect):
        root.put_user_policy(UserName="joe", PolicyName="p",
                             PolicyDocument=document({
                                 "Effect": effect, "Action": "sts:AssumeRole",
                                 "Resource": "*"}))

    assert (asks(own), asks(other)) == ("OK", "AccessDenied")
    root.update_assume_role_policy(
        RoleName="joes", PolicyDocument=trust(f"arn:aws:iam::{account}:root"))
    assert asks(own) == "AccessDenied"
    may("Allow")
    assert (asks(own), asks(other)) == ("OK", "OK")
    root.update_assume_role_policy(RoleName="joes", PolicyDocument=trust(arn))
    may("Deny")
    assert (asks(own), asks(other)) == ("AccessDenied", "AccessDenied")


def test_root_has_the_arn_of_its_account(root, store):
    """And is still who policies of older stores name."""
    who = sts_of(store, *store.credentials).get_caller_identity()
    account = who["Account"]
    assert who["Arn"] == f"arn:aws:iam::{account}:root"
    assert root.get_user()["User"]["Arn"] == who["Arn"]
    s3 = store.client()
    s3.create_bucket(Bucket="not-for-root")
    for name in (who["Arn"],
                 f"arn:aws:iam::{account}:user/{store.credentials[0]}"):
        for statement in (
                {"Principal": {"AWS": name}},
                {"Principal": "*", "Condition": {
                    "ArnEquals": {"aws:PrincipalArn": name}}}):
            s3.put_bucket_policy(Bucket="not-for-root", Policy=document({
                "Effect": "Deny", "Action": "s3:ListBucket",
                "Resource": "arn:aws:s3:::not-for-root", **statement}))
            assert code(s3.list_objects_v2,
                        Bucket="not-for-root") == "AccessDenied", statement


def test_every_account_has_a_root_arn_and_keeps_its_older_one(store, alice):
    who = sts_of(store, *KEYS["alice"]).get_caller_identity()
    arn = alice.get_user()["User"]["Arn"]
    assert arn == f"arn:aws:iam::{who['Account']}:root"
    s3, hers = store.client(), store.client(*KEYS["alice"])
    s3.create_bucket(Bucket="lent")
    assert code(hers.list_objects_v2, Bucket="lent") == "AccessDenied"
    for name in arn, f"arn:aws:iam::{who['Account']}:user/alice":
        s3.put_bucket_policy(Bucket="lent", Policy=document({
            "Effect": "Allow", "Principal": {"AWS": name}, "Action": "s3:ListBucket",
            "Resource": "arn:aws:s3:::lent"}))
        assert code(hers.list_objects_v2, Bucket="lent") == "OK", name
    s3.delete_bucket(Bucket="lent")


def test_a_role_is_described_anew(root):
    trust = document({"Effect": "Allow", "Principal": {"AWS": "*"},
                      "Action": "sts:AssumeRole"})
    root.create_role(RoleName="told", AssumeRolePolicyDocument=trust,
                     Description="old", MaxSessionDuration=7200)

    def told():
        role = root.get_role(RoleName="told")["Role"]
        return role["Description"], role["MaxSessionDuration"]
    root.update_role(RoleName="told", Description="new")
    assert told() == ("new", 7200)
    root.update_role(RoleName="told", MaxSessionDuration=3600)
    assert told() == ("new", 3600)
    assert root.update_role_description(RoleName="told", Description="")[
        "Role"]["Description"] == ""
    with refused(400, "ValidationError"):
        root.update_role(RoleName="told", MaxSessionDuration=43201)
    assert told() == ("", 3600)
    root.delete_role(RoleName="told")


def test_policies_know_the_session_of_a_role(store, alice):
    owner = store.client(*KEYS["alice"])
    owner.create_bucket(Bucket="by-session")
    owner.put_object(Bucket="by-session", Key="k", Body=b"x")
    role = alice.create_role(RoleName="guest",
                             AssumeRolePolicyDocument=trust("*"))["Role"]
    alice.put_role_policy(RoleName="guest", PolicyName="p",
                          PolicyDocument=document(EVERYTHING))
    bob = sts_of(store, *KEYS["bob"])
    sessions = {}
    for name in ("one", "two"):
        given = bob.assume_role(RoleArn=role["Arn"], RoleSessionName=name)
        c = given["Credentials"]
        sessions[name] = given["AssumedRoleUser"], boto3.client(
            "s3", endpoint_url=store.endpoint, region_name=REGION,
            aws_access_key_id=c["AccessKeyId"],
            aws_secret_access_key=c["SecretAccessKey"],
            aws_session_token=c["SessionToken"],
            config=botocore.config.Config(s3={"addressing_style": "path"}))
    one = sessions["one"][0]
    assert one["AssumedRoleId"] == role["RoleId"] + ":one"

    def denied(principal, condition=None):
        owner.put_bucket_policy(Bucket="by-session", Policy=document({
            "Effect": "Deny", "Principal": principal, "Action": "s3:GetObject",
            "Resource": "arn:aws:s3:::by-session/*",
            "Condition": condition or {}}))
        return [name for name, (_, s3) in sessions.items()
                if code(s3.get_object, Bucket="by-session", Key="k") != "OK"]

    assert denied({"AWS": one["Arn"]}) == ["one"]
    assert denied({"AWS": role["Arn"]}) == ["one", "two"]
    for condition, who in (
            ({"StringEquals": {"aws:userid": one["AssumedRoleId"]}}, ["one"]),
            ({"StringLike": {"aws:userid": role["RoleId"] + ":*"}},
             ["one", "two"]),
            ({"Null": {"aws:username": "false"}}, []),
            ({"StringEquals": {"aws:PrincipalType": "AssumedRole"}},
             ["one", "two"])):
        assert denied("*", condition) == who, condition
    alice.delete_role_policy(RoleName="guest", PolicyName="p")
    alice.delete_role(RoleName="guest")


def test_the_name_of_a_role_is_no_access_key(store, root):
    """A role has no secret, so a signature with an empty one must not stand for it."""
    owner = store.client()
    owner.create_bucket(Bucket="only-by-session")
    owner.put_object(Bucket="only-by-session", Key="k", Body=b"x")
    root.create_user(UserName="taker")
    taker = Key(store, *key_of(root, "taker"))
    arn = root.create_role(RoleName="busy", AssumeRolePolicyDocument=trust(
        root.get_user(UserName="taker")["User"]["Arn"]))["Role"]["Arn"]
    root.put_role_policy(RoleName="busy", PolicyName="all", PolicyDocument=document(EVERYTHING))
    session = taker.session("assume_role", RoleArn=arn, RoleSessionName="me")
    by_name = AWSRequest("GET", f"{store.endpoint}/only-by-session/k")
    S3SigV4QueryAuth(Credentials("/role:busy", ""), "s3", REGION).add_auth(by_name)
    by_session = session.s3.generate_presigned_url("get_object", {"Bucket": "only-by-session", "Key": "k"})
    # Each I/O loop has a cache of its own, and connections take turns.
    for url, answer in (by_session, "OK"), (by_name.url, "InvalidAccessKeyId"), (by_session, "OK"):
        assert {session.send("GET", url) for _ in range(8)} == {answer}
