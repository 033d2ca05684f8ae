"""Goal: a person's keys and sessions have the same rights, and a sign-out ends them by the name that an operator
knows, or fails.

Method: one server, a provider of the test, and Debian's slapd.
"""
import contextlib
import json
import time

import pytest
from botocore.credentials import Credentials

from rig.access.iam_client import iam_of
from rig.access.issuer import Issuer
from rig.access.signin import PATIENT, Session, by_password, by_token, failure, refusal, signed_sts, with_photos
from rig.access.slapd import ADMIN, Slapd, group, group_dn, person, person_dn
from rig.s3.s3http import S3
from rig.server import Server, free_port
from rig.util import eventually
from rig.wall_clock import WallClock


def document(*statements):
    return json.dumps({"Version": "2012-10-17", "Statement": statements})


@pytest.fixture(scope="module")
def issuer():
    i = Issuer(algorithm="ES256")
    yield i
    i.stop()


@pytest.fixture(scope="module")
def store(issuer, tmp_path_factory):
    clock = WallClock(tmp_path_factory.mktemp("clock"))
    with contextlib.closing(with_photos(Server(env=clock.env()))) as s:
        s.clock = clock
        s.cli("provider", "add", "corp", "--oidc", issuer.url, "--client-id", "godwit", "--keys", *PATIENT)
        for name, policy in ("readers", "readonly"), ("writers", "readwrite"):
            s.cli("provider", "map", "corp", "--claim", f"groups={name}", "--attach", policy)
        iam_of(s).create_policy(PolicyName="barred", PolicyDocument=document(
            {"Effect": "Deny", "Action": "s3:GetObject", "Resource": "*"}))
        yield s


@pytest.fixture(scope="module")
def role(store, issuer):
    """The fields of a sign-in to a role that may read."""
    iam = iam_of(store)
    provider = iam.list_open_id_connect_providers()["OpenIDConnectProviderList"][0]["Arn"]
    made = iam.create_role(RoleName="reading", AssumeRolePolicyDocument=document(
        {"Effect": "Allow", "Principal": {"Federated": provider}, "Action": "sts:AssumeRoleWithWebIdentity",
         "Condition": {"StringLike": {f"{issuer.address}:email": "*@example.org"}}}))
    iam.attach_role_policy(RoleName="reading", PolicyArn="arn:aws:iam::aws:policy/AmazonS3ReadOnlyAccess")
    return {"RoleArn": made["Role"]["Arn"], "RoleSessionName": "work"}


def sign_in(store, issuer, sub, *groups, way=None, **claims):
    return Session(store.raw(), by_token(store.raw(), issuer.token(sub=sub, groups=groups, **claims), **way or {}))


def key_of(store, session):
    made = json.loads(session.request("POST", "/-/keys", query={"own": ""}, body=b"{}").body)
    return S3("127.0.0.1", store.port, made["access_key"], made["secret_key"])


def reads(session):
    return session.request("GET", "/photos/x").status == 200


def reads_by_key(store, session):
    return key_of(store, session).get("photos", "x").status == 200


def test_the_first_key_and_earlier_sessions_follow_the_last_sign_in(store, issuer):
    earlier = sign_in(store, issuer, "ann", "writers")
    assert earlier.may() == "get put"
    sign_in(store, issuer, "ann", "readers")
    key = key_of(store, earlier)
    assert (earlier.may(), key.get("photos", "x").code, key.put("photos", "x", b"x").code) == ("get", None, "AccessDenied")


def test_without_keys_the_jobs_of_one_subject_keep_their_own_rights(store, issuer):
    store.cli("provider", "set", "corp", "--no-keys")
    try:
        jobs = [sign_in(store, issuer, "pipeline", name) for name in ("readers", "writers", "readers")]
        assert [job.may() for job in jobs] == ["get", "get put", "get"]
    finally:
        store.cli("provider", "set", "corp", "--keys")


def test_a_session_follows_the_directory(store):
    with contextlib.closing(Slapd(free_port(), free_port())) as slapd:
        slapd.add(person("dora"), group("crew", person_dn("dora")), group("barred"))
        store.cli("provider", "add", "office", *slapd.flags(), "--recheck", "1s", *PATIENT)
        for name, policy in ("crew", "readwrite"), ("barred", "barred"):
            store.cli("provider", "map", "office", "--group", group_dn(name), "--attach", policy)
        for words in (("map", "office", "--group", "cn=barred,dc=elsewhere", "--attach", "barred"),
                      ("set", "office", "--group-base", group_dn("crew"))):
            assert "would deny nothing" in failure(store, *words)
        session = Session(store.raw(), by_password(store.raw(), "dora"))
        assert session.may() == "get put"
        slapd.replace(group_dn("barred"), "member", [ADMIN, person_dn("dora")])
        eventually(lambda: session.may() == "put", 120)
    # The directory is down now.
    assert "does not confirm" in failure(store, "sign-out", "office", "--user", "doar")
    assert not session.has_ended()
    store.cli("provider", "sign-out", "office", "--user", person_dn("dora").upper())
    assert session.has_ended()


def test_a_task_pauses_when_its_author_leaves_or_is_signed_out(store, issuer):
    def paused():
        return {name for name in authors if f"-of-{name}" in store.cli("status", check=False).stdout.decode()}
    with contextlib.closing(Slapd(free_port(), free_port())) as slapd:
        slapd.add(person("kim"), person("lee"), group("makers", person_dn("kim"), person_dn("lee")))
        store.cli("provider", "add", "works", *slapd.flags(), "--recheck", "1s", *PATIENT)
        store.cli("provider", "map", "works", "--group", group_dn("makers"), "--attach", "readwrite")
        authors = {name: Session(store.raw(), by_password(store.raw(), name, ConfigName="works")) for name in ("kim", "lee")}
        authors["max"] = sign_in(store, issuer, "max", "writers")
        for name, session in authors.items():
            store.cli("mb", f"s3://log-of-{name}")
            assert session.request("PUT", f"/log-of-{name}", query={"logging": ""}, body=(
                b"<BucketLoggingStatus><LoggingEnabled><TargetBucket>photos</TargetBucket><TargetPrefix>log/</TargetPrefix>"
                b"</LoggingEnabled></BucketLoggingStatus>")).status == 200
            assert session.sign_out().status == 200
        slapd.delete(person_dn("kim"))
        store.cli("provider", "sign-out", "corp", "--user", "max")
        eventually(lambda: paused() == {"kim", "max"}, 120)
    store.cli("provider", "rm", "works")


def test_a_sign_out_finds_a_person_by_each_name_or_fails(store, issuer, role):
    stays = sign_in(store, issuer, "stays", "readers", preferred_username="stays")
    for claim in "preferred_username", "upn", "oid", "email":
        claims = {"email": "other@example.org", "email_verified": True, claim: f"{claim}@example.org"}
        # Entra gives a person another subject for each application.
        sessions = [sign_in(store, issuer, f"{claim}-1", "readers", **claims), sign_in(store, issuer, f"{claim}-2", way=role, **claims)]
        assert all(map(reads, sessions))
        store.cli("provider", "sign-out", "corp", "--user", f"{claim}@Example.org")
        assert not any(map(reads, sessions)), claim
    for subject, name in ("plain", "plain"), ("logged", "/person:corp:logged"):
        session = sign_in(store, issuer, subject, "readers")
        assert store.cli("provider", "sign-out", "corp", "--user", name).stderr == b""
        assert session.has_ended()
    for name in "styas", "/person:other:stays":
        assert "nobody is known" in failure(store, "sign-out", "corp", "--user", name)
    assert reads(stays)


def test_a_sign_out_ends_all_earlier_tokens_and_suspends_the_keys(store, issuer):
    def answer(**claims):
        return by_token(store.raw(), issuer.token(sub="leaver", groups=["readers"], exp=now + 400 * 86400, **claims))
    key = key_of(store, sign_in(store, issuer, "leaver", "readers"))
    now = int(time.time())
    store.cli("provider", "sign-out", "corp", "--user", "leaver")
    assert key.get("photos", "x").code == "InvalidAccessKeyId"
    # The provider's clock may be two minutes ahead, and Entra dates its tokens five minutes back.
    assert "signed this person out" in refusal(answer(iat=now + 119))[1]
    wait_s = int(refusal(answer(iat=now - 300))[1].split("at least ")[1].split()[0])
    assert "iat: is missing" in refusal(answer(iat=None))[1]
    store.clock.set(wait_s)
    try:
        assert "signed this person out" in refusal(answer(iat=now - 300 + wait_s - 1))[1]
        assert answer(iat=now - 300 + wait_s).status == 200
    finally:
        store.clock.set(0)
    assert key.get("photos", "x").status == 200


@pytest.mark.parametrize("flags, verified", [
    ({"email_verified": True}, True), ({"email_verified": "true"}, True), ({"xms_edov": True}, True), ({"xms_edov": "1"}, True),
    ({}, False), ({"email_verified": False}, False), ({"xms_edov": False}, False), ({"email_verified": True, "xms_edov": False}, False)])
def test_an_unverified_address_gives_nothing_and_escapes_no_deny(store, issuer, role, flags, verified):
    def answer(name, *groups, **way):
        return by_token(store.raw(), issuer.token(sub=name, email=f"{name}@example.org", groups=groups, **flags), **way)
    for name, policy in ("boss", "readwrite"), ("banned", "barred"):
        store.cli("provider", "map", "corp", "--claim", f"email={name}@example.org", "--attach", policy)
    assert Session(store.raw(), answer("boss", "readers")).may() == ("get put" if verified else "get")
    assert answer("boss", **role).status == (200 if verified else 403)
    for reply in answer("boss"), answer("banned", "writers"):
        assert reply.status == 200 if verified else "does not vouch" in refusal(reply)[1]


def test_policies_give_an_unverified_address_the_narrower_right(store, issuer):
    def on(effect, action, operator, key="jwt:email", **more):
        return {"Effect": effect, "Action": action, "Condition": {operator: {key: "eve@example.org"}}, **(more or {"Resource": "*"})}
    iam = iam_of(store)
    iam.create_policy(PolicyName="by-address", PolicyDocument=document(
        {"Effect": "Allow", "Action": "s3:GetObject", "Resource": "*"}, on("Deny", "s3:GetObject", "StringEquals"),
        on("Allow", "s3:PutObject", "StringNotEquals"), on("Allow", "godwit:AdminUsers", "StringEquals")))
    store.cli("provider", "map", "corp", "--claim", "groups=addressed", "--attach", "by-address")
    eve, ida = (sign_in(store, issuer, name, "addressed", email=f"{name}@example.org") for name in ("eve", "ida"))
    assert (eve.may(), ida.may(), reads_by_key(store, eve), reads_by_key(store, ida)) == ("", "get put", False, True)

    provider = iam.list_open_id_connect_providers()["OpenIDConnectProviderList"][0]["Arn"]
    role = iam.create_role(RoleName="not-eve", AssumeRolePolicyDocument=document(
        on("Allow", "sts:AssumeRoleWithWebIdentity", "StringNotEquals", f"{issuer.address}:email", Principal={"Federated": provider})))
    assert [by_token(store.raw(), issuer.token(sub=name, email=f"{name}@example.org"), RoleArn=role["Role"]["Arn"],
                     RoleSessionName="work").status for name in ("eve", "ida")] == [403, 200]


def test_a_policy_that_tokens_can_name_does_not_give_way_to_the_built_in_one(store):
    iam = iam_of(store)
    arn = iam.create_policy(PolicyName="writeonly", PolicyDocument=document(
        {"Effect": "Allow", "Action": "s3:PutObject", "Resource": "arn:aws:s3:::inbox/*"}))["Policy"]["Arn"]
    store.cli("provider", "set", "corp", "--policy-claim", "policy")
    with pytest.raises(iam.exceptions.ClientError, match="would get the built-in one"):
        iam.delete_policy(PolicyArn=arn)


def test_a_session_stays_ended_when_its_user_gets_the_old_name_back(store):
    iam = iam_of(store)
    iam.create_user(UserName="before")
    key = iam.create_access_key(UserName="before")["AccessKey"]

    def begin():
        return Session(store.raw(), signed_sts(store.raw(), Credentials(key["AccessKeyId"], key["SecretAccessKey"]), "GetSessionToken"))
    session = begin()
    for old, new in ("before", "after"), ("after", "before"):
        iam.update_user(UserName=old, NewUserName=new)
        assert session.has_ended() and not begin().has_ended()
