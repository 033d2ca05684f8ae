"""Goal: who has a token of a provider that the store trusts becomes the role that
trusts him, and nobody else does; a refusal names the check that failed. M1, M3.

Method: boto3 against a provider on this machine that rotates its keys,
hangs and lies.
"""
import os
import subprocess
import sys
import time

import boto3
import botocore
import pytest

from rig.access.iam_client import document, iam_of
from rig.server import environment
from rig.access.users import KEYS, code, store_with_users
from rig.setups import REGION
from rig.util import refused

from rig.access.issuer import Issuer, Key

TAGS = "https://aws.amazon.com/tags"
THUMBPRINTS = ["a" * 40]  # older SDKs want some


@pytest.fixture(scope="module")
def store():
    s = store_with_users()
    s.client().create_bucket(Bucket="photos")
    for key in ("ann/x", "bob/x"):
        s.client().put_object(Bucket="photos", Key=key, Body=b"x")
    yield s
    s.close()


@pytest.fixture(scope="module")
def root(store):
    return iam_of(store)


@pytest.fixture
def issuer(root):
    i = Issuer()
    i.arn = root.create_open_id_connect_provider(
        Url=i.url, ClientIDList=["godwit"],
        ThumbprintList=THUMBPRINTS)["OpenIDConnectProviderArn"]
    yield i
    root.delete_open_id_connect_provider(OpenIDConnectProviderArn=i.arn)
    i.stop()


def trust(issuer, condition=None, actions="sts:AssumeRoleWithWebIdentity"):
    return document({"Effect": "Allow", "Principal": {"Federated": issuer.arn},
                     "Action": actions, "Condition": condition or {}})


@pytest.fixture
def role(root, issuer):
    """Reads below its subject's name."""
    made = root.create_role(RoleName="web", AssumeRolePolicyDocument=trust(
        issuer))["Role"]
    root.put_role_policy(
        RoleName="web", PolicyName="p", PolicyDocument=document({
            "Effect": "Allow", "Action": "s3:GetObject", "Resource":
            f"arn:aws:s3:::photos/${{{issuer.address}:sub}}/*"}))
    yield made
    root.delete_role_policy(RoleName="web", PolicyName="p")
    root.delete_role(RoleName="web")


def assume(store, role, token, **more):
    sts = boto3.client("sts", endpoint_url=store.endpoint,
                       region_name=REGION,
                       config=botocore.config.Config(
                           retries={"total_max_attempts": 1}))
    return sts.assume_role_with_web_identity(
        RoleArn=role["Arn"], RoleSessionName="now", WebIdentityToken=token,
        **more)


def s3_of(store, given):
    c = given["Credentials"]
    return boto3.client(
        "s3", endpoint_url=store.endpoint, region_name=REGION,
        aws_access_key_id=c["AccessKeyId"],
        aws_secret_access_key=c["SecretAccessKey"],
        aws_session_token=c["SessionToken"],
        config=botocore.config.Config(s3={"addressing_style": "path"}))


def reads(store, given):
    """The folders of photos that the session may read."""
    s3 = s3_of(store, given)
    return [key[:3] for key in ("ann/x", "bob/x")
            if code(s3.get_object, Bucket="photos", Key=key) == "OK"]


def test_the_life_of_a_provider(root, issuer):
    arn = {"OpenIDConnectProviderArn": issuer.arn}
    assert issuer.arn.endswith(f":oidc-provider/{issuer.address}")
    assert [p["Arn"] for p in root.list_open_id_connect_providers()[
        "OpenIDConnectProviderList"]] == [issuer.arn]
    with refused(409, "EntityAlreadyExists"):
        root.create_open_id_connect_provider(Url=issuer.url,
                                             ThumbprintList=THUMBPRINTS)
    root.add_client_id_to_open_id_connect_provider(ClientID="two", **arn)
    root.remove_client_id_from_open_id_connect_provider(ClientID="godwit",
                                                        **arn)
    root.update_open_id_connect_provider_thumbprint(
        ThumbprintList=["b" * 40], **arn)
    root.tag_open_id_connect_provider(Tags=[{"Key": "k", "Value": "v"}], **arn)
    got = root.get_open_id_connect_provider(**arn)
    assert (got["Url"], got["ClientIDList"], got["ThumbprintList"], got[
        "Tags"]) == (issuer.address, ["two"], ["b" * 40],
                     [{"Key": "k", "Value": "v"}])
    assert root.get_account_summary()["SummaryMap"]["Providers"] == 1
    other = {"OpenIDConnectProviderArn": issuer.arn + "x"}
    with refused(404, "NoSuchEntity"):
        root.get_open_id_connect_provider(**other)
    root.delete_open_id_connect_provider(**other)


def test_a_provider_without_room_gets_an_answer(root, issuer):
    clients = [f"c{i}" for i in range(100)]
    new = {"Url": issuer.url + "/full", "ThumbprintList": []}
    with refused(409, "LimitExceeded"):
        root.create_open_id_connect_provider(ClientIDList=clients, **new)
    arn = root.create_open_id_connect_provider(ClientIDList=clients[1:], **new)[
        "OpenIDConnectProviderArn"]
    with refused(409, "LimitExceeded"):
        root.tag_open_id_connect_provider(OpenIDConnectProviderArn=arn,
                                          Tags=[{"Key": "k", "Value": "v"}])
    root.delete_open_id_connect_provider(OpenIDConnectProviderArn=arn)


@pytest.mark.parametrize("url", [
    "http://example.org", "https://example.org/?x=1", "ftp://example.org",
    "example.org", "https://", "https://example.org/" + "a" * 255])
def test_no_provider_is_there(root, url):
    with refused(400, "ValidationError"):
        root.create_open_id_connect_provider(Url=url,
                                             ThumbprintList=THUMBPRINTS)


def test_only_roots_account_has_providers(store):
    alice = iam_of(store, *KEYS["alice"])
    with refused(403, "AccessDenied"):
        alice.create_open_id_connect_provider(
            Url="https://example.org", ThumbprintList=THUMBPRINTS)
    assert alice.list_open_id_connect_providers()[
        "OpenIDConnectProviderList"] == []


def test_the_last_of_many_published_keys_signs(store, issuer, role):
    older = issuer.published * 70
    issuer.rotate("ES256")
    issuer.published[:0] = older
    assert assume(store, role, issuer.token())["SubjectFromWebIdentityToken"] == "ann"


@pytest.mark.parametrize("algorithm", ["RS256", "ES256"])
def test_a_token_gives_a_session_of_the_role(store, issuer, role, algorithm):
    issuer.rotate(algorithm)
    given = assume(store, role, issuer.token())
    assert (given["SubjectFromWebIdentityToken"], given["Audience"],
            given["Provider"]) == ("ann", "godwit", issuer.url)
    assert given["AssumedRoleUser"]["Arn"].endswith(":assumed-role/web/now")
    assert reads(store, given) == ["ann"]
    assert reads(store, assume(store, role, issuer.token(sub="bob"))) == ["bob"]
    narrowed = assume(store, role, issuer.token(), Policy=document({
        "Effect": "Allow", "Action": "s3:GetObject",
        "Resource": "arn:aws:s3:::photos/bob/*"}))
    assert reads(store, narrowed) == []
    with refused(400, "ValidationError"):
        assume(store, role, issuer.token(), DurationSeconds=7200)


def test_a_token_file_may_end_in_a_newline(store, issuer, role):
    for end in "\n", "\r\n":
        assert reads(store, assume(store, role, issuer.token() + end)) == ["ann"]
    with refused(400, "InvalidIdentityToken"):
        assume(store, role, issuer.token() + "\nmore")


def test_sdks_find_the_token_by_the_environment(store, issuer, role, tmp_path):
    file = tmp_path / "token"
    file.write_text(issuer.token())
    done = subprocess.run(
        [sys.executable, "-c", "import boto3; print(boto3.client('s3')"
         ".get_object(Bucket='photos', Key='ann/x')['Body'].read())"],
        env=environment(AWS_ENDPOINT_URL=store.endpoint,
                        AWS_DEFAULT_REGION=REGION,
                        AWS_ROLE_ARN=role["Arn"],
                        AWS_WEB_IDENTITY_TOKEN_FILE=str(file)),
        capture_output=True, text=True, timeout=120)
    if "AWS_ENDPOINT_URL" not in open(
            os.path.join(os.path.dirname(botocore.__file__),
                         "configprovider.py")).read():
        pytest.skip("this botocore does not know AWS_ENDPOINT_URL")
    assert done.stdout == "b'x'\n", done.stderr


def test_a_refusal_names_the_check(store, issuer, role):
    now = int(time.time())
    other = Key("first")
    assume(store, role, issuer.token())  # its keys are known from here on
    assert reads(store, assume(store, role, issuer.token(exp=now - 60)))
    assert reads(store, assume(store, role, issuer.token(nbf=now + 60,
                                                         iat=now + 60)))
    assert reads(store, assume(store, role, issuer.token(
        aud=["x", "godwit"])))
    for token, want, check in (
            (issuer.token(exp=now - 180), "ExpiredTokenException", "exp"),
            (issuer.token(exp=None), "InvalidIdentityToken", "exp"),
            (issuer.token(nbf=now + 180), "InvalidIdentityToken", "nbf"),
            (issuer.token(iat=now + 180), "InvalidIdentityToken", "iat"),
            (issuer.token(aud="other"), "InvalidIdentityToken", "aud"),
            (issuer.token(sub=None), "InvalidIdentityToken", "sub"),
            (issuer.token(iss="https://example.org"), "InvalidIdentityToken",
             "iss"),
            (issuer.token(iss=issuer.url.replace("http:", "https:")),
             "InvalidIdentityToken", "iss"),
            (issuer.token(key=other), "InvalidIdentityToken", "signature"),
            (issuer.token(header={"alg": "none"}), "InvalidIdentityToken",
             "alg"),
            (issuer.token(header={"alg": "HS256"}), "InvalidIdentityToken",
             "alg"),
            (issuer.token()[:-8] + "AAAAAAAA", "InvalidIdentityToken",
             "signature"),
            ("nonsense", "InvalidIdentityToken", "token")):
        with refused(400, want) as r:
            assume(store, role, token)
        assert check in r.error.response["Error"]["Message"], r.error
    with refused(403, "AccessDenied"):
        assume(store, {"Arn": role["Arn"] + "x"}, issuer.token())


def test_a_trust_asks_for_claims(store, root, issuer, role):
    def may(condition, **claims):
        root.update_assume_role_policy(RoleName="web", PolicyDocument=trust(
            issuer, {"StringLike": {f"{issuer.address}:{k}": v
                                    for k, v in condition.items()}}))
        return code(assume, store, role, issuer.token(**claims)) == "OK"

    assert may({"aud": "godwit", "sub": "ann"})
    assert not may({"aud": "godwit", "sub": "bob"})
    assert may({"groups": "staff"}, groups=["guests", "staff"])
    assert not may({"groups": "staff"}, groups=["guests"])
    assert not may({"groups": "staff"})
    root.update_assume_role_policy(RoleName="web", PolicyDocument=document(
        {"Effect": "Allow", "Principal": "*", "Action": "sts:*"}))
    with refused(403, "AccessDenied"):  # everybody is nobody's token
        assume(store, role, issuer.token())
    with refused(400, "MalformedPolicyDocument"):
        root.update_assume_role_policy(
            RoleName="web", PolicyDocument=document({
                "Effect": "Allow", "Action": "sts:AssumeRoleWithWebIdentity",
                "Principal": {"Federated": "arn:aws:iam::000000000000:oidc-"
                              "provider/token.actions.githubusercontent.com"}}))


def test_a_session_names_its_provider(store, root, issuer, role):
    for test, folders in ("StringEquals", ["ann", "bob"]), ("StringNotEquals", []):
        root.put_role_policy(RoleName="web", PolicyName="p", PolicyDocument=document(
            {"Effect": "Allow", "Action": "s3:GetObject", "Resource": "*",
             "Condition": {test: {"aws:FederatedProvider": issuer.arn}}}))
        assert reads(store, assume(store, role, issuer.token())) == folders


def test_a_token_brings_tags(store, root, issuer, role):
    token = issuer.token(**{TAGS: {"principal_tags": {"Folder": ["bob"]}}})
    with refused(403, "AccessDenied"):  # the trust says nothing of tags
        assume(store, role, token)
    both = ["sts:AssumeRoleWithWebIdentity", "sts:TagSession"]
    root.update_assume_role_policy(RoleName="web", PolicyDocument=trust(
        issuer, {"StringEquals": {"aws:RequestTag/Folder": "bob"}}, both))
    root.put_role_policy(RoleName="web", PolicyName="p", PolicyDocument=document(
        {"Effect": "Allow", "Action": "s3:GetObject", "Resource":
         "arn:aws:s3:::photos/${aws:PrincipalTag/folder}/*"}))
    assert reads(store, assume(store, role, token)) == ["bob"]
    with refused(403, "AccessDenied"):
        assume(store, role, issuer.token())
    with refused(400, "PackedPolicyTooLarge"):
        assume(store, role, issuer.token(**{TAGS: {"principal_tags": {
            "Folder": ["bob"], **{f"k{i}": ["v" * 250] for i in range(5)}}}}))


def test_a_new_key_works_at_its_first_token(store, issuer, role):
    assume(store, role, issuer.token())
    issuer.rotate()
    assume(store, role, issuer.token())
    unknown = Key("none")
    asked, begun = len(issuer.asked), time.monotonic()
    for _ in range(5):  # a key that nobody has
        with refused(400, "InvalidIdentityToken"):
            assume(store, role, issuer.token(key=unknown))
    # One fetch, which is two requests, in ten seconds.
    fetches = 1 + int((time.monotonic() - begun) / 10)
    assert len(issuer.asked) <= asked + 2 * fetches


def test_a_provider_that_is_added_again_has_none_of_its_old_keys(
        store, root, issuer, role):
    stolen = issuer.token()
    assume(store, role, stolen)
    issuer.rotate()
    root.delete_open_id_connect_provider(OpenIDConnectProviderArn=issuer.arn)
    root.create_open_id_connect_provider(
        Url=issuer.url, ClientIDList=["godwit"], ThumbprintList=THUMBPRINTS)
    with refused(400, "InvalidIdentityToken"):
        assume(store, role, stolen)
    assume(store, role, issuer.token())


def test_known_keys_are_good_while_the_provider_is_silent(store, issuer, role):
    assume(store, role, issuer.token())
    issuer.hangs.clear()
    assume(store, role, issuer.token())
    with refused(400, ("IDPCommunicationError", "InvalidIdentityToken")):
        assume(store, role, issuer.token(key=Key("none")))
    assume(store, role, issuer.token())
    assert store.client().list_buckets()


def test_no_other_host_is_asked(store, issuer, role):
    other = Issuer()
    try:
        issuer.key_url = other.url + "/keys"
        with refused(400, "IDPCommunicationError") as r:
            assume(store, role, issuer.token())
        assert "different host" in r.error.response["Error"]["Message"]
        assert other.asked == []
    finally:
        other.stop()


def test_no_redirect_is_followed(store, issuer, role):
    other = Issuer()
    try:
        issuer.redirect = other.url
        with refused(400, "IDPCommunicationError") as r:
            assume(store, role, issuer.token())
        assert "302" in r.error.response["Error"]["Message"]
        assert other.asked == []
    finally:
        other.stop()


def test_a_session_ends_with_its_role(store, root, issuer):
    def make():
        return root.create_role(RoleName="brief", AssumeRolePolicyDocument=trust(
            issuer))["Role"]
    session = s3_of(store, assume(store, make(), issuer.token()))
    assert code(session.list_buckets) == "AccessDenied"
    root.delete_role(RoleName="brief")
    assert code(session.list_buckets) == "InvalidAccessKeyId"
    make()  # another of that name
    assert code(session.list_buckets) == "InvalidAccessKeyId"
    root.delete_role(RoleName="brief")


def test_a_token_signs_nothing_else(store, issuer):
    """Without a signature all other actions are refused as ever."""
    reply = store.raw().request(
        "POST", path="/", sign=False,
        body=b"Action=GetCallerIdentity&Version=2011-06-15&WebIdentityToken="
        + issuer.token().encode(),
        headers=[("content-type", "application/x-www-form-urlencoded")])
    assert (reply.status, reply.code) == (403, "MissingAuthenticationToken")


def test_the_command_line_has_the_same_providers(store, root, tmp_path):
    issuer = Issuer()
    try:
        store.cli("provider", "add", issuer.url, "--client-id", "godwit,two")
        assert store.cli("provider", "add", issuer.url, "--client-id", "x",
                         check=False).returncode != 0
        arn = root.list_open_id_connect_providers()[
            "OpenIDConnectProviderList"][0]["Arn"]
        assert root.get_open_id_connect_provider(OpenIDConnectProviderArn=arn)[
            "ClientIDList"] == ["godwit", "two"]
        line = store.cli("provider", "ls").stdout.decode().splitlines()[1]
        assert line.split() == ["-", issuer.url, "godwit,two"]
        file = tmp_path / "token"
        file.write_text(issuer.token(groups=["a", "b"]))
        told = store.cli("provider", "test", "--token-file", str(file)).stdout
        assert ["claim", f"{issuer.address}:groups", "a;", "b"] in [
            line.split() for line in told.decode().splitlines()]
        file.write_text(issuer.token(aud="other"))
        done = store.cli("provider", "test", "--token-file", str(file),
                         check=False)
        assert done.returncode != 0 and b"aud" in done.stderr
        store.cli("provider", "rm", issuer.url)
        assert root.list_open_id_connect_providers()[
            "OpenIDConnectProviderList"] == []
    finally:
        issuer.stop()
