"""Goal: the holder of a token gets the policies of the rules that fit it and nothing
else (M4), needs no provider to start (M2), and can end a session at once (M6).

Method: requests as MinIO's clients and the console send them, with a provider on
this machine.
"""
import contextlib
import json
import os
import time

import pytest
from botocore.credentials import Credentials

from rig.access.iam_client import document, iam_of
from rig.server import Server
from rig.access.signin import (PATIENT, Session, by_console, by_token, code_for, failure, refusal, signed_sts, sts,
                               with_photos)
from rig.util import eventually
from rig.wall_clock import WallClock

from rig.access.issuer import Issuer, Key
from rig.access.slapd import write_certificate

SECRET = "the client's secret: 100%"


@pytest.fixture(scope="module")
def store():
    s = with_photos(Server())
    yield s
    s.close()


@pytest.fixture(scope="module")
def raw(store):
    return store.raw()


@pytest.fixture(scope="module")
def iam(store):
    return iam_of(store)


@pytest.fixture(scope="module")
def provider():
    i = Issuer(algorithm="ES256")
    i.secret = SECRET
    yield i
    i.stop()


@pytest.fixture
def corp(store, provider, tmp_path):
    """The provider as "corp", where the group "readers" may read."""
    (tmp_path / "secret").write_text(SECRET + "\n")
    store.cli("provider", "add", "corp", "--oidc", provider.url, "--client-id",
              "godwit,another", "--client-secret-file", str(tmp_path / "secret"),
              *PATIENT)
    rule(store, "groups=readers", "readonly")
    provider.person, provider.heeds_pkce = {"groups": ["readers"]}, True
    yield provider
    store.cli("provider", "rm", "corp", check=False)


def rule(store, claim, policies):
    store.cli("provider", "map", "corp", "--claim", claim, "--attach", policies)


def session(raw, issuer, **claims):
    return Session(raw, by_token(raw, issuer.token(**claims)))


def test_rules_give_policies_and_nothing_else_does(store, raw, corp):
    rule(store, "realm_access.roles=writer", "writeonly")
    rule(store, "sub=admin-*", "consoleAdmin")
    rule(store, "email=boss@example.org", "readwrite")
    writer = {"realm_access": {"roles": ["writer"]}}
    assert session(raw, corp, groups=["readers"]).may() == "get"
    assert session(raw, corp, groups="readers", **writer).may() == "get put"
    assert session(raw, corp, sub="admin-ann").may() == "get put admin"
    assert session(raw, corp, email="boss@example.org", email_verified=True).may() == "get put"
    for claims in ({}, {"groups": []}, {"groups": ["Readers", "readers2", "reader"]},
                   {"groups": ["readwrite", "consoleAdmin"], "policy": "readwrite"},
                   {"groups": {"readers": True}}, {"roles": ["writer"]},
                   {"sub": "not-admin-ann"}, {"groups": "*"}):
        code, message = refusal(by_token(raw, corp.token(**claims)))
        assert code == "AccessDenied" and "no sign-in rule" in message, claims


def test_a_rule_does_not_excuse_a_bad_token(raw, corp):
    for more, check in (({"key": Key("first", "ES256")}, "signature"),
                        ({"aud": "other"}, "aud"), ({"exp": 1}, "exp")):
        assert check in refusal(by_token(
            raw, corp.token(groups=["readers"], **more)))[1]


def test_a_claim_that_was_left_out_is_noticed(store, raw, corp):
    rule(store, "sub=ann", "readwrite")
    for sign in ({"_claim_names": {"groups": "src1"}}, {"hasgroups": True}):
        code, message = refusal(by_token(raw, corp.token(**sign)))
        assert code == "AccessDenied" and "groups: a sign-in rule needs" in message
    many = [f"{i:036}" for i in range(199)] + ["readers"]
    assert session(raw, corp, sub="bob", groups=many).may() == "get"
    store.cli("provider", "unmap", "corp", "--claim", "groups=readers")
    assert session(raw, corp, hasgroups=True).may() == "get put"


def test_the_arns_that_ask_for_the_rules(raw, iam, corp):
    token = corp.token(groups=["readers"])
    arn = iam.list_open_id_connect_providers()["OpenIDConnectProviderList"][0]["Arn"]
    for more in ({"RoleArn": arn}, {"in_query": True},
                 {"RoleArn": "arn:minio:iam:::role/any", "RoleSessionName": "now"}):
        assert Session(raw, by_token(raw, token, **more)).may() == "get"
    for other in arn + "x", "arn:aws:iam::000000000000:role/none":
        assert refusal(by_token(raw, token, RoleArn=other,
                                RoleSessionName="now"))[0] == "AccessDenied"


def test_a_policy_claim_names_policies(store, raw, corp):
    store.cli("provider", "set", "corp", "--policy-claim", "policy")
    named = session(raw, corp, policy="elsewhere, readonly,writeonly")
    assert named.may() == "get put"
    assert session(raw, corp, policy=["writeonly"]).may() == "put"
    assert refusal(by_token(raw, corp.token(policy="elsewhere")))[0] == "AccessDenied"
    store.cli("provider", "set", "corp", "--policy-claim", "")
    assert named.has_ended()


def test_changes_count_at_once(store, raw, iam, corp):
    def allows(action):
        return document({"Effect": "Allow", "Action": action, "Resource":
                         "arn:aws:s3:::photos/${jwt:preferred_username}"})
    arn = iam.create_policy(PolicyName="own", PolicyDocument=allows("s3:GetObject"))[
        "Policy"]["Arn"]
    rule(store, "groups=staff", "own")
    x, y = (session(raw, corp, groups=["staff"], preferred_username=name)
            for name in "x*")
    assert (x.may(), y.may()) == ("get", "")
    iam.create_policy_version(PolicyArn=arn, PolicyDocument=allows("s3:PutObject"),
                              SetAsDefault=True)
    assert x.may() == "put"
    rule(store, "groups=staff", "own,readonly")
    assert x.may() == "get put"
    iam.delete_policy_version(PolicyArn=arn, VersionId="v1")
    iam.delete_policy(PolicyArn=arn)  # it might have denied something
    assert x.has_ended()
    reader = session(raw, corp, groups=["readers"])
    store.cli("provider", "unmap", "corp", "--claim", "groups=readers")
    assert reader.has_ended()
    rule(store, "groups=readers", "readonly")  # another rule, though it reads the same
    assert reader.has_ended()


def test_a_removed_policy_does_not_give_way_to_a_built_in_one(store, raw, iam, corp):
    arn = iam.create_policy(PolicyName="readwrite", PolicyDocument=document(
        {"Effect": "Allow", "Action": "s3:GetObject", "Resource": "*"}))["Policy"]["Arn"]
    rule(store, "groups=staff", "readwrite")
    staff = session(raw, corp, groups=["staff"])
    with pytest.raises(iam.exceptions.DeleteConflictException, match="provider corp"):
        iam.delete_policy(PolicyArn=arn)
    assert b"provider corp" in store.cli("user", "rm", "/policy:readwrite", check=False).stderr
    assert staff.may() == "get"
    store.cli("provider", "unmap", "corp", "--claim", "groups=staff")
    iam.delete_policy(PolicyArn=arn)


def test_sessions_end_with_their_provider(store, raw, corp):
    old = session(raw, corp, groups=["readers"])
    store.cli("provider", "rm", "corp")
    assert old.has_ended()
    store.cli("provider", "add", "corp", "--oidc", corp.url, "--client-id", "godwit",
              *PATIENT)
    rule(store, "groups=readers", "readonly")
    assert old.has_ended()
    assert session(raw, corp, groups=["readers"]).may() == "get"


def test_a_person_is_narrowed_by_a_policy_and_makes_no_credentials(store, raw, corp):
    rule(store, "sub=ann", "consoleAdmin")
    ann = Session(raw, by_token(raw, corp.token(), Policy=document(
        {"Effect": "Allow", "Action": "s3:GetObject", "Resource": "*"})))
    assert ann.may() == "get"
    assert refusal(signed_sts(raw, ann.keys, "GetSessionToken"))[0] == "AccessDenied"
    assert store.cli("key", "add", "/person:corp:ann", check=False).returncode != 0


def test_the_audit_log_names_provider_and_subject(store, raw, corp):
    subjects = ["ann", "ü" * 200 + "1", "ü" * 200 + "2", "a\nb"]
    people = [session(raw, corp, sub=s, groups=["readers"]) for s in subjects]
    assert people[0].arn.endswith(":federated-user/corp:ann")
    assert len({p.arn for p in people}) == len({p.id for p in people}) == 4
    assert people[0].may() == "get"
    eventually(lambda: b"/person:corp:ann" in store.cli("audit", "ls", "--json").stdout,
               timeout=120)


def test_signing_out_ends_that_session_for_good(store, raw, corp):
    root = Credentials(*store.credentials)
    pairs = [[session(raw, corp, groups=["readers"]) for _ in range(2)],
             [Session(raw, signed_sts(raw, root, "GetSessionToken")) for _ in range(2)]]
    for leaving, staying in pairs:
        assert not leaving.has_ended()
        assert leaving.sign_out().status == 200
        assert leaving.has_ended() and not staying.has_ended()
        assert refusal(leaving.sign_out())[0] == "InvalidClientTokenId"
    store.restart(kill=True)
    assert [[s.has_ended() for s in pair] for pair in pairs] == [[True, False]] * 2
    assert "temporary" in refusal(signed_sts(raw, root, "EndSession"))[1]
    assert refusal(sts(raw, "EndSession"))[0] == "MissingAuthenticationToken"


def test_a_code_works_once_and_only_with_its_verifier(raw, corp):
    def redeem(fields, **changed):
        return sts(raw, "AssumeRoleWithAuthorizationCode",
                   **{"ConfigName": "corp", **fields, **changed})
    fields = code_for(corp, "mine")
    assert Session(raw, redeem(fields)).may() == "get"
    assert "invalid_grant" in refusal(redeem(fields))[1]
    assert "invalid_grant" in refusal(redeem(code_for(corp, "mine"),
                                             CodeVerifier="another"))[1]
    corp.heeds_pkce = False
    assert "nonce" in refusal(redeem(code_for(corp, "mine"), CodeVerifier="another"))[1]
    corp.person = {"groups": ["readers"], "key": Key("first", "ES256")}
    assert "signature" in refusal(redeem(code_for(corp, "mine")))[1]
    assert "no provider" in refusal(redeem(fields, ConfigName="other"))[1]


def test_people_sign_in_while_the_default_master_key_is_disabled(store, raw, corp):
    store.cli("kms", "disable", "s3")
    try:
        assert Session(raw, by_console(raw, "corp", corp)).may() == "get"
    finally:
        store.cli("kms", "enable", "s3")


def test_the_secret_is_stored_sealed_and_never_shown(store, corp):
    shown = store.cli("provider", "ls", "--json").stdout
    assert json.loads(shown)["providers"][0]["has_secret"]
    assert SECRET.encode() not in shown
    for folder, _, names in os.walk(os.path.join(store.data, "meta")):
        for name in names:
            with contextlib.suppress(FileNotFoundError), \
                    open(os.path.join(folder, name), "rb") as file:
                assert SECRET.encode() not in file.read()


def test_the_console_is_sent_to_no_script_and_the_secret_to_no_other_host(store, raw):
    for discovery in ({"authorization_endpoint": "javascript:alert(1)"},
                      {"token_endpoint": "http://127.0.0.2:1/token"}):
        liar = Issuer(algorithm="ES256")
        liar.discovery = discovery
        store.cli("provider", "add", "liar", "--oidc", liar.url, "--client-id", "godwit",
              *PATIENT)
        reply = raw.request("GET", path="/-/console/sign-in",
                            query={"provider": "liar"}, sign=False)
        assert reply.code == "IDPCommunicationError" and b"_endpoint" in reply.body
        store.cli("provider", "rm", "liar")
        liar.stop()


def test_private_certificates_and_keys_elsewhere(store, raw, provider, tmp_path):
    ca = write_certificate(str(tmp_path / "issuer"))
    private = Issuer(tls=str(tmp_path / "issuer"), algorithm="ES256")
    store.cli("provider", "add", "corp", "--oidc", private.url, "--client-id", "godwit",
              *PATIENT)
    rule(store, "sub=ann", "readonly")
    assert "certificate" in refusal(by_token(raw, private.token()))[1]
    store.cli("provider", "set", "corp", "--remote-ca", ca)
    assert session(raw, private).may() == "get"
    private.stop()
    store.cli("provider", "set", "corp", "--jwks", provider.url + "/keys")
    assert session(raw, private, key=provider.key).may() == "get"
    assert "signature" in refusal(by_token(raw, private.token()))[1]
    store.cli("provider", "set", "corp", "--console")
    store.cli("provider", "set", "corp", "--jwks", provider.url + "/newer-keys")
    assert json.loads(store.cli("provider", "ls", "--json").stdout)["providers"][0]["console"]
    store.cli("provider", "rm", private.url)


def test_a_provider_of_the_iam_api_gets_a_name_and_rules(store, raw, iam, provider):
    arn = iam.create_open_id_connect_provider(
        Url=provider.url, ClientIDList=["godwit"],
        ThumbprintList=["a" * 40])["OpenIDConnectProviderArn"]
    store.cli("provider", "set", "corp", "--oidc", provider.url, "--console", *PATIENT)
    rule(store, "sub=ann", "readonly")
    ann = session(raw, provider)
    iam.add_client_id_to_open_id_connect_provider(OpenIDConnectProviderArn=arn,
                                                  ClientID="two")
    assert ann.may() == "get"
    assert json.loads(raw.request("GET", path="/-/console/sign-in", sign=False).body) == {
        "directories": [], "providers": ["corp"]}
    assert iam.get_account_summary()["SummaryMap"]["Providers"] == 1
    iam.delete_open_id_connect_provider(OpenIDConnectProviderArn=arn)
    assert ann.has_ended()


def test_bad_settings_are_refused_and_change_nothing(store, corp, tmp_path):
    (tmp_path / "empty").write_text('{"keys": []}')
    empty, other = str(tmp_path / "empty"), corp.url + "/other"
    before = store.cli("provider", "ls", "--json").stdout
    for arguments, named in (
            (["add", "corp", "--oidc", other, "--client-id", "x"], "already"),
            (["add", "two", "--oidc", corp.url, "--client-id", "x"], "already"),
            (["add", "Two", "--oidc", other, "--client-id", "x"], "name:"),
            (["add", "two", "--oidc", other], "--client-id"),
            (["set", "corp", "--jwks", empty], "jwks:"),
            (["set", "corp", "--hosts", "a.example.org b.example.org"], "hosts:"),
            (["set", "corp", "--hosts", "*.example.org"], "hosts:"),
            (["set", "corp", "--ca", empty], "ca:"),
            (["set", "corp", "--scopes", "openid", "--nested"], "nested:"),
            (["set", "none", "--scopes", "openid"], "no provider none"),
            (["map", "corp", "--claim", "groups", "--attach", "readonly"], "CLAIM=VALUE"),
            (["map", "corp", "--claim", "a=*b", "--attach", "readonly"], "at the end"),
            (["map", "corp", "--claim", "a=b", "--attach", "readonyl"], "readonyl"),
            (["map", "corp", "--claim", "a=b"], "--attach"),
            (["unmap", "corp", "--claim", "a=b"], "no rule")):
        assert named in failure(store, *arguments), arguments
    assert store.cli("provider", "ls", "--json").stdout == before


def test_the_most_rules_fit_into_a_session(raw, corp):
    def add(i):
        return raw.request("POST", path="/-/providers/rules", body=json.dumps(
            {"provider": "corp", "match": f"groups={i}",
             "policies": ["writeonly"]}).encode())
    assert [add(i).status for i in range(80)] == [200] * 79 + [400]
    assert session(raw, corp, groups=["readers", *map(str, range(79))]).may() == "get put"


def test_the_server_starts_while_the_provider_hangs(store, raw, corp):
    ann = session(raw, corp, groups=["readers"])
    corp.hangs.clear()
    try:
        store.restart()
        assert raw.get("photos", "x").status == 200
        assert ann.may() == "get"
    finally:
        corp.hangs.set()
    assert session(raw, corp, groups=["readers"]).may() == "get"


def test_a_sign_out_ends_the_sessions_before_it_whatever_their_times_are(make_server, provider, tmp_path):
    """A session is dated later if another server's clock is ahead, or if it began while the sign-out was being recorded."""
    clock = WallClock(tmp_path)
    store = with_photos(make_server(env=clock.env()))
    store.cli("provider", "add", "corp", "--oidc", provider.url, "--client-id", "godwit", *PATIENT)
    rule(store, "groups=readers", "readonly")
    raw, sessions = store.raw(), []
    for behind_s in 30, 60:
        clock.set(0)
        sessions.append(session(raw, provider, sub="leaver", groups=["readers"], iat=int(time.time()) + 100 * len(sessions)))
        assert [one.request("GET", "/photos/x").status for one in sessions] == [403] * (len(sessions) - 1) + [200]
        clock.set(-behind_s)
        store.cli("provider", "sign-out", "corp", "--user", "leaver")
        assert {one.request("GET", "/photos/x").status for one in sessions} == {403}
