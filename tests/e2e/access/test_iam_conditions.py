"""Goal: calls of IAM and STS are judged by what they do: by the true ARNs of their entities,
and with every condition key that AWS gives them and that can apply here.

Method: the table of keys is compared with AWS's reference and with real calls, and random
policies with a model (iam_conditions.py)."""
import random
from fnmatch import fnmatchcase

import pytest

from rig.access import key_table
from rig.access.iam_conditions import ACTIONS, OF_STS, VALUES, Stage, tags
from rig.access.people import admin, document, statement
from rig.access.users import code
from rig.server import Server

WEB = "sts:AssumeRoleWithWebIdentity"
# (action, key): why a policy cannot see the key. The first row that fits counts.
ABSENT = {
    ("iam:*", "iam:PermissionsBoundary"): "calls with a permissions boundary are refused",
    ("iam:*", "iam:RequestSigninSessionDuration"): "there are no sessions of AWS Sign-In",
    ("iam:*", "iam:RoleTemplateARN"): "there are no templates of roles",
    ("iam:*", "iam:*IdentityCenter*"): "there is no IAM Identity Center",
    ("iam:*", "iam:EnableIdentityPropagation"): "there are no context providers",
    ("iam:*", "iam:*IdentityProviderIssuers"): "only the provider's ARN names its issuer",
    ("sts:*", "sts:RequestContext*"): "there are no context providers",
    ("sts:*", "sts:SourceIdentity"): "sessions have no source identity",
    ("sts:*", "sts:TransitiveTagKeys"): "a session cannot assume a role",
    ("sts:*", "saml:*"): "there is no sign-in by SAML",
    ("sts:AssumeRole", "aws:RequestTag/*"): "a call with Tags is refused",
    ("sts:AssumeRole", "aws:TagKeys"): "a call with Tags is refused",
    ("sts:AssumeRole", "*.*:*"): "a session from a token cannot assume a role",
    (WEB, "sts:RoleAuthorizedByIdp"): "a token's list of roles is not read",
    (WEB, "graph.facebook.com:*"): "it issues no tokens of OpenID Connect",
    (WEB, "www.amazon.com:*"): "it issues no tokens of OpenID Connect",
    (WEB, "accounts.google.com:oaud"): "claims keep their names, so this is aud",
    (WEB, "accounts.google.com:google/*"): "claims within claims are not read"}


@pytest.fixture(scope="module")
def stage():
    store = Server()
    stage = Stage(store)
    yield stage
    stage.issuer.stop()
    store.close()


def denying(condition, action="*", resource="*"):
    return [statement("Allow", "*"), statement("Deny", action, resource, Condition=condition)]


def test_the_table_has_every_key_of_aws_or_a_reason():
    reference = {**key_table.reference("iam"), **key_table.reference("sts")}
    used = set()
    for action in [*ACTIONS, "sts:GetSessionToken"]:
        for key in reference[action]:
            reasons = [row for row in ABSENT if fnmatchcase(action, row[0]) and fnmatchcase(key, row[1])]
            used.update(reasons)
            is_claim = action == WEB and "." in key.split(":")[0] and not reasons
            supplied = key_table.has_key(action, key)
            assert supplied + bool(reasons) + is_claim == 1, (action, key)
            assert not supplied or any(fnmatchcase(tested, key) for tested in VALUES), key
    assert used == set(ABSENT)


@pytest.mark.parametrize("key", [*VALUES, "aws:ResourceAccount"])
def test_a_key_has_its_value_wherever_the_table_says_so(stage, key):
    rules = denying({"ForAnyValue:StringEquals": {key: VALUES.get(key, stage.account)}})
    stage.give("iam:", rules)
    for action in ACTIONS:
        if action in OF_STS:
            stage.give(action, [rules[0], {**rules[1], "Action": action}])
        assert stage.allows(action) != key_table.has_key(action, key), action


def test_a_trust_policy_sees_any_claim(stage):
    for subject, allowed in ("nobody", False), ("?*", True):
        stage.give(WEB, [statement("Allow", "sts:*", Condition={
            "StringLike": {stage.issuer.address + ":iss": subject}})])
        assert stage.allows(WEB) == allowed


def test_random_conditions_agree_with_the_model(stage):
    rng, seen = random.Random(1), set()
    for action in ACTIONS * 2 + OF_STS * 12:
        rules = stage.draw(rng, action)
        stage.give(action, rules)
        allowed = stage.allows(action)
        assert allowed == stage.expects(action, rules), (action, rules)
        seen.add((action in OF_STS, allowed))
    assert len(seen) == 4


@pytest.mark.parametrize("kind", ("User", "Group"))
def test_both_ends_of_a_move_are_judged(stage, kind):
    def call(verb, name, **more):
        return code(getattr(stage.caller.iam, f"{verb}_{kind.lower()}"), **{kind + "Name": name}, **more)

    stage.give("iam:", [statement("Allow", "iam:*", "arn:aws:iam::*:*/open/*"),
                        statement("Deny", "iam:*", "arn:aws:iam::*:*/boss")])
    assert call("create", "new") == call("create", "new", Path="/ops/") == "AccessDenied"
    assert call("create", "new", Path="/open/") == "OK"
    assert call("update", "new", NewPath="/ops/") == "AccessDenied"
    assert call("update", "new", **{f"New{kind}Name": "boss"}) == "AccessDenied"
    assert call("update", "it", NewPath="/open/") == "AccessDenied"
    assert call("update", "new", NewPath="/open/a/", **{f"New{kind}Name": "newer"}) == "OK"


def test_a_guarded_tag_cannot_be_set_in_another_way(stage):
    iam = stage.caller.iam
    stage.give("iam:", denying({"StringEquals": {"aws:RequestTag/team": "pay"}}, "iam:TagUser"))
    assert code(iam.create_user, UserName="x", Tags=tags(team="pay")) == "AccessDenied"
    assert code(iam.tag_user, UserName="caller", Tags=tags(TEAM="pay")) == "AccessDenied"
    assert code(iam.tag_user, UserName="caller",
                Tags=tags(Team="other", team="pay")) == "ValidationError"
    assert code(iam.create_user, UserName="x", Tags=tags(team="other")) == "OK"


def test_a_deny_in_the_callers_policy_sees_the_role_and_the_session(stage):
    def assume(role, name):
        return code(stage.caller.sts.assume_role, RoleArn=role, RoleSessionName=name)

    role, placeholder = stage.arns["Role"], "arn:xxx:xxx:xxx:xxxx"
    stage.give("sts:AssumeRole", [statement("Allow", "sts:*")])
    stage.give("iam:", denying({"StringNotEquals": {"sts:RoleSessionName": "${aws:username}"}}))
    assert [assume(arn, name) for arn in (role, placeholder)
            for name in ("caller", "other")] == ["OK", "AccessDenied"] * 2
    stage.give("iam:", denying({"StringNotEquals": {"aws:ResourceTag/team": "red"}}))
    assert (assume(role, "me"), assume(placeholder, "me")) == ("OK", "AccessDenied")


def test_only_a_placeholder_is_judged_by_the_callers_arn(stage):
    def assume(role):
        return code(stage.caller.sts.assume_role, RoleArn=role, RoleSessionName="me")

    role = stage.arns["Role"]
    stage.give("sts:AssumeRole", [statement("Allow", "sts:*")])
    stage.give("iam:", [statement("Allow", "sts:*")])
    for mistyped in role.replace("::", ":"), role.replace(":iam:", ":sts:"), " " + role:
        assert assume(mistyped) == "AccessDenied", mistyped
    stage.give("iam:", [statement("Allow", "sts:*"),
                        statement("Deny", "sts:AssumeRole", stage.caller.identity()["Arn"])])
    assert (assume(role), assume("arn:minio:iam:::role/any")) == ("OK", "AccessDenied")


def test_can_knows_the_tags_of_a_role_and_doubts_others(stage):
    def can(action, kind):
        return stage.root.store.cli("access", "can", "caller", action, stage.arns[kind]).stdout

    stage.give("sts:AssumeRole", [statement("Allow", "sts:*")])
    for team, said in ("red", b"no"), ("blue", b"yes"):
        stage.give("iam:", denying({"StringEquals": {"aws:ResourceTag/team": team}}))
        assert can("sts:AssumeRole", "Role").startswith(said)
        assert b"A policy has conditions" in can("iam:GetUser", "User")


def test_a_malformed_arn_is_refused_by_every_way_in(stage):
    text = document(statement("Deny", "s3:*", "arn:aws:s3::photos/*"))
    root, store = stage.root, stage.root.store
    assert {code(root.iam.put_user_policy, UserName="it", PolicyName="p", PolicyDocument=text),
            code(root.iam.create_policy, PolicyName="bad", PolicyDocument=text),
            code(root.sts.assume_role, RoleArn=stage.arns["Role"], RoleSessionName="me", Policy=text)
            } == {"MalformedPolicyDocument"}
    for reply in (admin(store, "POST", "users", {"name": "bad", "policy": text}),
                  admin(store, "POST", "keys", {"name": "caller", "key_policy": text}),
                  store.raw().request("POST", path="/-/groups", query={"name": "bad"},
                                      body=text.encode())):
        assert reply.status == 400 and b"five colons" in reply.body
