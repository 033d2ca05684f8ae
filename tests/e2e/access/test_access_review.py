"""Goal: `godwit access` says what the server does, and by which rule; a refused
request costs nobody else anything, and tells nothing.

Method: one store has grants of every kind. The answers are compared with requests."""
import json

import pytest

from rig.access.access_keys import Key
from rig.access.iam_client import document, iam_of
from rig.access.people import admin, arn, made, policy_file, root_of, statement
from rig.server import Server
from rig.access.signin import PATIENT
from rig.access.users import code

from rig.access.issuer import Issuer


@pytest.fixture(scope="module")
def store():
    s = Server(flags=["--website-domain", "web.test"])
    s.root = root_of(s)
    s.people = {
        "colleague": made(s, "user", "add", "colleague", "--policy", "readonly"),
        "tenant": made(s, "account", "add", "tenant"),
        "stranger": made(s, "account", "add", "stranger", "--policy", "readwrite"),
        "/ann": made(s, "user", "add", "ann", "--account", "root", "--policy", policy_file(
            s, statement("Allow", "s3:*", arn("data/home/${aws:username}/*"), Sid="Home"))),
        "tenant/bob": made(s, "user", "add", "bob", "--account", "tenant",
                           "--attach", "readwrite")}
    s.root.make_bucket(
        "data",
        statement("Allow", "s3:PutObject", arn("data/*"), Sid="Inbox",
                  Principal={"AWS": s.people["tenant"].identity()["Account"]}),
        statement("Allow", "s3:GetObject", arn("data/*"), Principal="*",
                  Condition={"IpAddress": {"aws:SourceIp": "10.0.0.0/8"}}),
        statement("Deny", "s3:GetObject", arn("data/secret/*"), Principal="*"))
    for key in "secret/k", "home/ann/k":
        s.root.s3.put_object(Bucket="data", Key=key)
    s.root.s3.put_object(Bucket="data", Key="given",
                         GrantRead=f'id="{s.people["stranger"].canonical_id}"')
    yield s
    s.close()


def who(store, place):
    """Each right as (name, deed): (some keys, conditional, rule, statement)."""
    answer = json.loads(store.cli("access", "who", place, "--json").stdout)
    return {(p["name"], deed): tuple(p[deed][member] for member in (
        "some_keys", "conditional", "rule", "statement"))
        for p in answer["principals"] for deed in ("read", "write", "delete") if deed in p}


def test_who_lists_rights_with_their_rules(store):
    rights = who(store, "s3://data")
    assert rights["root", "write"] == (False, False, "root", "")
    assert rights["anonymous", "read"] == (True, True, "bucket policy", "statement 2")
    assert rights["colleague", "read"] == (True, False, "user policy", "colleague, statement 1")
    assert rights["tenant/bob", "write"] == (False, False, "bucket policy", "statement 1 (Inbox)")
    assert rights["/ann", "delete"] == (True, False, "user policy", "default, statement 1 (Home)")
    assert {name for name, deed in rights if deed == "delete"} == {"root", "/ann"}
    assert who(store, "s3://data/home/ann/")["/ann", "delete"][0] is False
    assert ("/ann", "delete") not in who(store, "s3://data/home/bob/")
    assert who(store, "s3://data/given")["stranger", "read"][2] in ("object acl", "bucket policy")
    said = store.cli("access", "who", "s3://data").stdout.decode()
    assert "bucket policy: statement 2; on conditions" in said and "ACLs are enabled" in said


def test_who_includes_people(store):
    issuer = Issuer(algorithm="ES256")
    store.cli("provider", "add", "corp", "--oidc", issuer.url, "--client-id", "godwit",
              *PATIENT)
    store.cli("provider", "map", "corp", "--claim", "groups=staff", "--attach", "readwrite")
    assert who(store, "s3://data")["corp:groups=staff", "write"][2:] == (
        "user policy", "readwrite, statement 1")
    store.cli("provider", "set", "corp", "--policy-claim", "policy")
    narrow = iam_of(store).create_policy(PolicyName="consoleAdmin", PolicyDocument=document(
        statement("Allow", "godwit:Status")))["Policy"]
    assert ("corp:policy=*", "delete") in who(store, "s3://data")
    store.cli("provider", "rm", "corp")
    iam_of(store).delete_policy(PolicyArn=narrow["Arn"])
    issuer.stop()


def test_who_leaves_out_nobody_who_signs_in(store):
    issuer, iam, s3 = Issuer(algorithm="ES256"), iam_of(store), store.root.s3
    account = store.root.identity()["Account"]
    store.cli("provider", "add", "corp", "--oidc", issuer.url, "--client-id", "godwit", *PATIENT)

    def reads(key, effect="Allow", **more):
        return statement(effect, "s3:GetObject", arn("signed/" + key), **more)

    def named(session):
        return {"AWS": f"arn:aws:sts::{account}:{session}"}

    iam.create_policy(PolicyName="mine", PolicyDocument=document(
        reads("claim/${jwt:sub}"), reads("name/${aws:username}"), reads("denied/*"),
        reads("denied/*", "Deny", Condition={"StringNotEquals": {"aws:username": "corp:ann"}})))
    store.cli("provider", "map", "corp", "--claim", "sub=ann", "--attach", "mine")
    role = iam.create_role(
        RoleName="job", Tags=[{"Key": "team", "Value": "red"}],
        AssumeRolePolicyDocument=document({"Effect": "Allow", "Action": "sts:*", "Principal": {
            "Federated": f"arn:aws:iam::{account}:oidc-provider/{issuer.address}"}}))["Role"]
    iam.put_role_policy(RoleName="job", PolicyName="p", PolicyDocument=document(
        reads("tag/${aws:PrincipalTag/team}"),
        reads("sub/*", Condition={"StringEquals": {issuer.address + ":sub": "ann"}}),
        reads("id/*", Condition={"StringLike": {"aws:userid": "*:night"}})))
    store.root.make_bucket("signed", reads("person/*", Principal=named("federated-user/corp:ann")),
                           reads("session/*", Principal=named("assumed-role/job/night")))
    token = issuer.token(sub="ann", **{
        "https://aws.amazon.com/tags": {"principal_tags": {"team": ["blue"]}}})
    for name, role_arn, keys in (
            ("corp:sub=ann", "arn:minio:iam:::role/any",
             ("claim/ann", "name/corp:ann", "denied/k", "person/k")),
            ("/role:job", role["Arn"], ("tag/blue", "sub/k", "id/k", "session/k"))):
        caller = Key(store, *store.credentials).session(
            "assume_role_with_web_identity", RoleArn=role_arn, RoleSessionName="night",
            WebIdentityToken=token)
        for key in keys:
            s3.put_object(Bucket="signed", Key=key)
            assert code(caller.s3.get_object, Bucket="signed", Key=key) == "OK", key
            for place in key, key.split("/")[0] + "/":
                rights = who(store, "s3://signed/" + place)
                assert rights[name, "read"][1] and ("tenant", "read") not in rights, place
        assert (name, "read") not in who(store, "s3://signed/other/")
    store.cli("provider", "rm", "corp")
    issuer.stop()


def test_who_includes_the_readers_of_older_versions(store):
    s3, stranger, tenant = store.root.s3, store.people["stranger"], store.people["tenant"]
    store.root.make_bucket("history", statement(
        "Allow", "s3:GetObjectVersion", arn("history/*"),
        Principal={"AWS": tenant.identity()["Account"]},
        Condition={"StringEquals": {"s3:ExistingObjectTag/shared": "yes"}}))
    s3.put_bucket_versioning(Bucket="history", VersioningConfiguration={"Status": "Enabled"})
    old = s3.put_object(Bucket="history", Key="k", Tagging="shared=yes",
                        GrantRead=f'id="{stranger.canonical_id}"')["VersionId"]
    for key in "k", "k", "k2":
        s3.put_object(Bucket="history", Key=key, Tagging="shared=no")
    for name in "stranger", "tenant":
        store.people[name].s3.get_object(Bucket="history", Key="k", VersionId=old)
        assert who(store, "s3://history/k")[name, "read"][1]
        assert (name, "read") not in who(store, "s3://history/k2")
    assert ("anonymous", "read") not in who(store, "s3://history/k")


def test_can_agrees_with_requests(store):
    for name, caller in {**store.people, "root": store.root}.items():
        for key in "k", "given", "secret/k", "home/ann/k":
            said = store.cli("access", "can", name, "s3:GetObject", "s3://data/" + key).stdout
            assert said.startswith(b"yes" if caller.reads("data", key) else b"no"), (name, key)
        may = json.loads(admin(store, "GET", "access/can", user=name, action="putobject",
                               resource=arn("data/new")).body)["allowed"]
        assert may == (code(caller.s3.put_object, Bucket="data", Key="new") == "OK")


@pytest.mark.parametrize("question, answer", (
    ("root s3:GetObject s3://data/secret/k", "no (bucket policy: statement 3)"),
    ("stranger s3:GetObject s3://data/given", "yes (object acl)"),
    ("stranger godwit:Status *", "no (account policy)"),
    ("tenant godwit:Status *", "no (account boundary)"),
    ("tenant s3:CreateBucket s3://new", "yes (owner)"),
    ("anonymous s3:GetObject s3://data/k", "no (no rule allows)\nA policy has conditions")))
def test_can_names_the_rule(store, question, answer):
    assert store.cli("access", "can", *question.split()).stdout.decode().startswith(answer)


def test_can_knows_the_policy_of_a_key(store):
    key = made(store, "key", "add", "colleague", "--policy", "writeonly").keys[0]
    assert store.cli("access", "can", key, "s3:GetObject",
                     "s3://data/k").stdout.startswith(b"no (key policy)")


def test_can_knows_what_no_policy_grants(store):
    def can(*question):
        return store.cli("access", "can", *question).stdout.decode()

    key = made(store, "key", "add", "root", "--policy", "consoleAdmin").keys[0]
    assert can(key, "godwit:AdminUsers", "*").startswith("yes")
    assert can(key, "godwit:AdminUserPut", "*").startswith("no (key policy)")
    assert can(key, "iam:CreateUser", "arn:aws:iam::1:user/a").startswith("no (key policy)")
    made(store, "user", "add", "deputy", "--policy", "consoleAdmin")
    assert can("deputy", "godwit:AdminSite", "*").startswith("yes")
    assert can("deputy", "godwit:AdminSiteOffer", "*").startswith("no")


@pytest.mark.parametrize("words, field", (
    ("can nobody s3:GetObject s3://data/k", "user:"),
    ("can root s3:GetObjekt s3://data/k", "action:"),
    ("can root s3:GetObject s3://data", "name its key"),
    ("can root s3:ListBucket s3://data/k", "applies to a bucket"),
    ("who data", "resource:"), ("who s3://missing", "bucket")))
def test_bad_questions_are_refused_by_cause(store, words, field):
    assert field in store.cli("access", *words.split(), check=False).stderr.decode()


def test_refused_requests_use_up_no_rate(store):
    """The limit is so low that one counted request would show."""
    owner = made(store, "account", "add", "limited")
    owner.make_bucket("limited", statement(
        "Allow", "s3:GetObject", arn("limited/*"), Principal="*",
        Condition={"StringEquals": {"s3:ExistingObjectTag/public": "yes"}}))
    owner.s3.put_bucket_website(Bucket="limited", WebsiteConfiguration={
        "IndexDocument": {"Suffix": "index.html"}})
    store.cli("limit", "set", "account/limited", "--requests", "1/s")
    s3, raw = store.people["stranger"].s3, store.raw()
    for _ in range(10):
        for key in "k", "missing":
            assert code(s3.get_object, Bucket="limited", Key=key) == "AccessDenied"
            assert raw.exchange("GET", "/" + key, [("Host", "limited.web.test")]).status == 403
        assert code(s3.delete_object_tagging, Bucket="limited", Key="k") == "AccessDenied"
        assert code(s3.create_bucket, Bucket="limited") == "BucketAlreadyExists"
        assert s3.delete_objects(Bucket="limited", Delete={"Objects": [{"Key": "k"}]})["Errors"]
    assert owner.reads("limited")


def test_a_prefix_in_the_query_does_not_reveal_missing_keys(store):
    store.root.make_bucket("hidden", statement(
        "Allow", "s3:ListBucket", arn("hidden"), Principal="*",
        Condition={"StringEquals": {"s3:prefix": "public/"}}))
    for key in "k", "missing":
        assert store.raw().exchange(
            "GET", f"/hidden/{key}?prefix=public/", [("Host", "127.0.0.1")]).status == 403


def everyone(effect, bucket, **more):
    return statement(effect, "s3:GetObject", arn(bucket + "/*"), Principal="*", **more)


@pytest.mark.parametrize("bucket, statements, status", (
    ("site-private", (), 403),
    ("site-public", (everyone("Allow", "site-public"), everyone(
        "Deny", "site-public",
        Condition={"StringEquals": {"s3:ExistingObjectTag/secret": "yes"}})), 404)))
def test_a_website_treats_private_names_as_missing(store, bucket, statements, status):
    s3 = store.root.s3
    store.root.make_bucket(bucket, *statements)
    s3.put_bucket_website(Bucket=bucket, WebsiteConfiguration={
        "IndexDocument": {"Suffix": "index.html"}})
    for key in "plan", "folder/index.html":
        s3.put_object(Bucket=bucket, Key=key, Tagging="secret=yes")
    s3.put_object(Bucket=bucket, Key="open/index.html", ACL="public-read")

    def visit(path):
        return store.raw().exchange("GET", path, [("Host", bucket + ".web.test")]).status

    assert {visit(path) for path in ("/plan", "/folder", "/folder/", "/none")} == {status}
    assert (visit("/open"), visit("/open/")) == (302, 200)
