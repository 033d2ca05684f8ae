"""Goal: a policy from MinIO allows in Godwit what it allowed there, whichever way it came in.
What cannot be translated is refused by name.

Method: minio_rights.py has the answers of a real MinIO, which these tests do not need.
"""
import glob
import json
import os
import re

import pytest

from rig import ROOT
from rig.access import sealed_body
from rig.access.minio_rights import (ALL, ARN, BUCKET_FINDING, BUCKETS, EVERYBODY, FINDINGS, PRIVATE, PUBLIC,
                                     Stage, allow, checked, deny, document, questions, when)
from rig.remotes.moving import Move
from rig.remotes.old_store import OldStore
from rig.s3.s3http import S3
from rig.server import Server

IMPORTED = "ada: (moved|updated|here already)"


@pytest.fixture(scope="module")
def store():
    s = Server(flags=["--minio-admin"])
    s.stage = Stage(s.raw(), *BUCKETS)
    yield s
    s.close()


def admin(store, method, call, body=None, **query):
    body = b"" if body is None else json.dumps(body).encode()
    if call in ("add-user", "add-service-account"):
        body = sealed_body.seal(store.credentials[1], body)
    return store.raw().request(method, path=f"/minio/admin/v3/{call}", query=query, body=body)


def client(store, name="ada"):
    return S3("127.0.0.1", store.port, name, "the-secret")


def import_ada(store, folder, *policies, keys=None):
    """Returns what the import says."""
    named = {f"p{i}": document(statements) for i, statements in enumerate(policies)}
    files = {"policies": named, "groups": {}, "group_mappings": {}, "svcaccts": keys or {},
             "users": {"ada": {"secretKey": "the-secret", "status": "enabled"}},
             "user_mappings": {"ada": {"policy": ",".join(named)}}}
    for name, content in files.items():
        with open(os.path.join(folder, f"{name}.json"), "w") as file:
            json.dump(content, file)
    return store.cli("move", "--users", folder, check=False, text=True).stdout


def check(stage, user, allowed, refused, about=None):
    wrong = [question for text, expected in ((allowed, True), (refused, False))
             for question in questions(text) if stage.allows(user, *question) != expected]
    assert wrong == [], about


def test_policies_from_the_admin_api(store):
    checked(admin(store, "PUT", "add-user", {"secretKey": "the-secret", "status": "enabled"},
                  accessKey="ada"))
    for statements, allowed, refused in FINDINGS:
        checked(admin(store, "PUT", "add-canned-policy", document(statements), name="own"))
        checked(admin(store, "PUT", "set-user-or-group-policy", policyName="own",
                      userOrGroup="ada", isGroup="false"))
        check(store.stage, client(store), allowed, refused, statements)
    checked(admin(store, "DELETE", "remove-user", accessKey="ada"))


def test_policies_from_an_export(store, tmp):
    for statements, allowed, refused in FINDINGS:
        assert re.search(IMPORTED, import_ada(store, tmp, *([s] for s in statements)))
        check(store.stage, client(store), allowed, refused, statements)


def test_policies_of_service_accounts(store, tmp):
    import_ada(store, tmp, [ALL], keys={
        f"KEY{i}": {"parent": "ada", "secretKey": "the-secret", "status": "on",
                    "sessionPolicy": document(finding[0])} for i, finding in enumerate(FINDINGS)})
    for i, (statements, allowed, refused) in enumerate(FINDINGS):
        check(store.stage, client(store, f"KEY{i}"), allowed, refused, statements)
    statements, allowed, refused = FINDINGS[0]
    checked(admin(store, "PUT", "add-service-account", {
        "accessKey": "roots", "secretKey": "the-secret", "policy": document(statements)}))
    check(store.stage, client(store, "roots"), allowed, refused)


@pytest.mark.parametrize("statements, refused", [
    ([allow("PutObject", "*")], "put-public put-with-hold"),
    ([ALL, deny("PutBucketPolicy", "pay")], "put-public"),
    ([ALL, deny("*", "pay/home/ada/*")],
     "get-acl:home/ada/a put-acl:home/ada/a put-version-acl:home/ada/a"),
    ([ALL, deny("*", NotResource=[ARN + "pay", ARN + "pay/home/b"])],
     "get-acl:home/ada/a put-acl:home/ada/a put-version-acl:home/ada/a"),
    ([ALL, deny("ListBucketVersions PutObjectVersionTagging", "*")],
     "list-versions put-version-tags"),
    ([ALL, deny("ListBucket", "*")], "list-versions")])
def test_where_godwit_is_stricter_than_minio(store, tmp, statements, refused):
    import_ada(store, tmp, statements)
    check(store.stage, client(store), "put", refused)


def test_an_imported_user_keeps_a_deny_of_administration(store, tmp):
    import_ada(store, tmp, [{"Effect": "Deny", "Action": ["admin:ListUserPolicies"]}])
    everything = json.dumps(document([{"Effect": "Allow", "Action": "*", "Resource": "*"}]))
    root = store.raw()
    checked(root.request("POST", path="/-/groups", query={"name": "ops"}, body=everything.encode()))
    checked(root.request("POST", path="/-/groups/members", query={"name": "ops", "user": "ada"}))
    assert [client(store).request("GET", path=f"/minio/admin/v3/{call}").status
            for call in ("groups", "list-canned-policies")] == [200, 403]
    store.cli("group", "rm", "ops")


def test_a_deny_of_everything_covers_each_action_that_is_checked(store, tmp):
    """This resource makes the translation name the actions one by one."""
    import_ada(store, tmp, [deny("*", "*-logs/*")])
    used = set()
    for path in glob.glob(f"{ROOT}/gateway/**/*.[ch]", recursive=True):
        with open(path) as file:
            used |= set(re.findall(r'"(s3:[A-Z]\w+)"', file.read()))
    shown = store.cli("user", "show", "ada", text=True).stdout
    assert len(used) > 70 and used - set(re.findall(r"s3:\w+", shown)) == set()


def test_a_user_with_many_policies_fits(store, tmp):
    policies = [[allow("GetObject PutObject DeleteObject", f"{name}/*"), allow("ListBucket", name)]
                for name in ["pay"] + [f"project-{i}" for i in range(150)]]
    assert re.search(IMPORTED, import_ada(store, tmp, *policies))
    check(store.stage, client(store), "list put-tagged", "list@pay-logs")


@pytest.mark.parametrize("statement, cause", [
    (deny("*", "*", **when("StringEquals", "aws:principaltype", "User")), "aws:principaltype"),
    (deny("*", "*", **when("StringEquals", "jwt:groups", "a")), "jwt:groups"),
    (deny("*", "*", **when("Null", "s3:versionid", "false")), "s3:versionid with Null"),
    (deny("*", "*", **when("StringEquals", "s3:ExistingObjectTag/a", "b")), "ExistingObjectTag/a"),
    (deny("PutObjectRetention", "*", **when("StringEquals", "s3:object-lock-mode", "COMPLIANCE")),
     "s3:object-lock-mode"),
    (deny("PutObject", "*", **when("StringLike", "s3:x-amz-copy-source", "/pay/*")), "copy-source"),
    (deny("*", "pay/${jwt:name}/*"), "${jwt:name}"),
    (deny("*", "pay/${*}"), "${*}"),
    (deny("*", "*", **when("StringEquals", "s3:prefix")), "s3:prefix: is empty"),
    (deny("*", "*", **when("StringIsh", "s3:prefix", "a")), "StringIsh"),
    (deny("*", "*", Condition=["a"]), "Condition: is not an object"),
    (deny("*", "*", **EVERYBODY), "Principal"),
    (deny("*"), "Resource or NotResource"),
    (deny("*", Resource="pay/*"), ARN),
    ({**deny("*", "*"), "Effect": "deny"}, "Effect"),
    ({**deny("*", "*"), "Action": "*Object"}, "*Object")])
def test_what_cannot_be_translated_is_refused_by_name(store, tmp, statement, cause):
    reply = admin(store, "PUT", "add-canned-policy", document([ALL, statement]), name="new")
    assert reply.status == 400 and cause in json.loads(reply.body)["Message"]
    said = import_ada(store, tmp, [ALL], [statement])
    assert re.search("ada: (not moved|revoked): policy p", said) and cause in said
    assert client(store).get("pay", "home/b").code == "InvalidAccessKeyId"


@pytest.fixture
def move_with(make_server, tmp):
    """Moves in an empty bucket "pay" with a policy. Returns the store, and what was printed."""
    old = OldStore()

    def move(statements, like="minio", ok=True):
        text = json.dumps(document(statements))
        old.like, old.before = like, lambda method, key, query: "policy" in query and text
        m = Move(make_server(), old.endpoint, old.credentials, tmp, "pay")
        said = m("start", ok=ok)
        m("end", "--force")
        return m.new, said
    yield move
    old.close()


def test_a_bucket_policy_concerns_only_anonymous_requests(move_with, tmp):
    statements, allowed, refused = BUCKET_FINDING
    new, _ = move_with(statements)
    stage, ada = Stage(new.raw()), client(new)
    stage.fill("pay")
    import_ada(new, tmp, [allow("GetObject PutObject", "pay/home/*")])
    check(stage, None, allowed, refused)
    check(stage, ada, "get:home/ada/a", "get:x-logs list delete")

    checked(ada.put("pay", "home/new", b"hers", PRIVATE))
    assert ada.get("pay", "home/new", sign=False).body == b"hers"
    assert ada.put("pay", "home/public", b"", PUBLIC, sign=False).status >= 400


def test_a_bucket_policy_that_cannot_be_translated_is_not_copied(move_with):
    new, said = move_with([allow("GetObject", "pay/*", **EVERYBODY),
                           deny("GetObject", "pay/*", Principal={"AWS": ["ada"]})], ok=False)
    assert "pay: policy was not copied: a Deny has a Principal" in said
    assert new.raw().request("GET", "pay", query={"policy": ""}).code == "NoSuchBucketPolicy"


def test_the_bucket_policy_of_another_store_is_copied_as_it_is(move_with):
    statements = [deny("DeleteObject", "pay/*", **EVERYBODY)]
    new, _ = move_with(statements, like="s3")
    assert json.loads(new.raw().request("GET", "pay", query={"policy": ""}).body) == document(
        statements)
