"""Goal: the requests that exist for the console tell users what they may use, and no more.

Method: one server and signed requests, without a browser.
"""
import json

import pytest

from rig.s3.s3http import S3
from rig.server import Server
from rig.setups import REGION


@pytest.fixture(scope="module")
def store():
    s = Server()
    yield s
    s.close()


def allow(action, resource="*", **more):
    return json.dumps({"Statement": [
        {"Effect": "Allow", "Action": action, "Resource": resource, **more}]})


def add_user(store, name, policy=""):
    reply = store.raw().request("POST", path="/-/users",
                                body=json.dumps({"name": name, "policy": policy}).encode())
    made = json.loads(reply.body)
    return S3("127.0.0.1", store.port, made["access_key"], made["secret_key"])


def ask(client, what, **query):
    reply = client.request("GET", path=f"/-/console/{what}", query=query)
    assert reply.status == 200, reply
    return json.loads(reply.body)


def buckets(client, **query):
    return {b["name"]: b for b in ask(client, "buckets", **query)["buckets"]}


@pytest.mark.parametrize("what", ["buckets", "permissions"])
def test_a_valid_signature_is_needed(store, what):
    path = f"/-/console/{what}"
    assert store.raw().request("GET", path=path, sign=False).status == 403
    wrong = S3("127.0.0.1", store.port, store.credentials[0], "wrong")
    assert wrong.request("GET", path=path).status == 403


def test_users_see_the_buckets_that_they_own_or_may_list(store):
    s3 = store.client()
    for name in "named", "shared", "open", "hidden", "locked":
        s3.create_bucket(Bucket=name)
    ann = add_user(store, "ann", allow("s3:ListBucket", "arn:aws:s3:::named"))
    bob = add_user(store, "bob")
    assert bob.request("PUT", "bobs").status == 200
    for name, more in {"shared": {"Principal": {"AWS": "arn:aws:iam:::user/ann"}},
                       "open": {"Principal": "*"},
                       "locked": {"Principal": "*", "Effect": "Deny"}}.items():
        s3.put_bucket_policy(Bucket=name, Policy=allow("s3:*", f"arn:aws:s3:::{name}", **more))
    s3.put_object(Bucket="named", Key="a", Body=bytes(5))
    assert {name: (b["usage"]["objects"], b["usage"]["bytes"])
            for name, b in buckets(ann).items()} == {"named": (1, 5), "shared": (0, 0)}
    assert "usage" not in buckets(store.raw())["locked"]
    assert list(buckets(bob)) == ["bobs"]
    assert {"bobs", "hidden", "locked", "open"} <= set(buckets(store.raw()))
    assert list(buckets(ann, bucket="named")) == ["named"]
    for name in "hidden", "missing", "", "x" * 500:
        assert buckets(ann, bucket=name) == {}
    assert ann.request("GET", path="/").status == 403  # ListBuckets stays as on AWS


def test_public_means_that_a_grant_is_in_force(store):
    s3 = store.client()

    def public():
        b = buckets(store.raw())["site"]
        return b["public_policy"], b["public_acl"]
    s3.create_bucket(Bucket="site")
    assert public() == (False, False)
    s3.put_bucket_acl(Bucket="site", ACL="public-read")
    assert public() == (False, True)
    s3.put_bucket_policy(Bucket="site",
                         Policy=allow("s3:GetObject", "arn:aws:s3:::site/*", Principal="*"))
    assert public() == (True, True)
    s3.put_public_access_block(Bucket="site", PublicAccessBlockConfiguration={
        "IgnorePublicAcls": True, "RestrictPublicBuckets": True})
    assert public() == (False, False)


def test_permissions_are_those_of_the_policy(store):
    watcher = add_user(store, "watcher", allow(["godwit:Status", "godwit:AdminDevices"]))
    assert sorted(ask(watcher, "permissions")["operations"]) == ["AdminDevices", "Status"]
    assert ask(add_user(store, "plain"), "permissions")["operations"] == []
    assert {"Status", "AdminUsers"} <= set(ask(store.raw(), "permissions")["operations"])


def test_actions_are_those_that_the_rights_and_the_state_leave(store):
    def actions(client, **place):
        return {name.removeprefix("s3:") for name in ask(client, "permissions", **place)["actions"]}
    root = store.raw()
    store.cli("bucket", "add", "plain-one")
    store.cli("bucket", "add", "versioned-one", "--versioning", "on")
    store.client().create_bucket(Bucket="locked-one", ObjectLockEnabledForBucket=True)
    by_state = {"PutBucketVersioning", "PutBucketObjectLockConfiguration", "PutObjectLegalHold"}
    assert [by_state - actions(root, bucket=f"{kind}-one") for kind in ("plain", "versioned", "locked")] == [
        {"PutBucketObjectLockConfiguration", "PutObjectLegalHold"}, {"PutObjectLegalHold"}, {"PutBucketVersioning"}]

    # The condition is on a header that only the upload itself will have.
    carl = add_user(store, "carl", allow("s3:PutObject", "arn:aws:s3:::plain-one/in/*", Condition={
        "StringEquals": {"s3:x-amz-server-side-encryption": "AES256"}}))
    for place, may in (({}, True), ({"prefix": "in/a/"}, True), ({"prefix": "out/"}, False),
                       ({"key": "in/a"}, True), ({"key": "i"}, False)):
        assert ("PutObject" in actions(carl, bucket="plain-one", **place)) == may, place
    assert actions(carl) == actions(carl, bucket="missing") == actions(carl, bucket="x" * 500) == set()
    assert actions(root) == {"CreateBucket", "PutReplicationConfiguration"}
    assert actions(add_user(store, "dora", allow("s3:CreateBucket", "arn:aws:s3:::dora-*"))) == {"CreateBucket"}


def test_a_page_of_the_audit_log_can_be_searched(store):
    def page(**query):
        lines = store.raw().request("GET", path="/-/audit", query={"after": "0", **query}).body.splitlines()
        return [e for e in map(json.loads, lines) if e["type"] == "entry"]
    for name in "needle-1", "needle-2", "straw":
        store.client().create_bucket(Bucket=name)
    whole = page()
    found = page(containing="NEEDLE  _create", max=str(len(whole)))
    assert found == [e for e in whole if e in (whole[0], whole[-1]) or e["bucket"].startswith("needle")]
    assert page(containing="needle straw", max=str(len(whole))) == [whole[0], whole[-1]]


def test_a_history_has_one_of_three_periods(store):
    reply = store.raw().request("GET", path="/-/status", query={"history": "year"})
    assert reply.status == 400 and b"history: must be hour, day or week" in reply.body


def test_a_dry_run_names_only_as_many_versions_as_it_is_asked_for(store):
    s3 = store.client()
    s3.create_bucket(Bucket="erased")
    for key in "abc":
        s3.put_object(Bucket="erased", Key=key, Body=b"")
    found = json.loads(store.raw().request("POST", path="/-/erasures", query={
        "bucket": "erased", "prefix": "", "dry-run": "", "names": "2"}).body)
    assert found["versions"] == 3 and [v["key"] for v in found["names"]] == ["a", "b"]


def test_a_bucket_at_a_remote_is_made_fit_for_a_link(store):
    """The store is its own remote."""
    def prepare(bucket, name="self", **more):
        return store.raw().request("POST", path="/-/remotes/bucket",
                                   query={"name": name, "bucket": bucket, **more})
    s3 = store.client()
    s3.create_bucket(Bucket="plain")
    assert store.raw().request("POST", path="/-/remotes", body=json.dumps({
        "name": "self", "url": store.endpoint_as_remote, "region": REGION,
        "access_key": store.credentials[0], "secret": store.credentials[1]}).encode()).status == 200
    for bucket, created in ("plain", False), ("fresh", True), ("fresh", False):
        assert json.loads(prepare(bucket, lock="true").body) == {"created": created}
        assert s3.get_bucket_versioning(Bucket=bucket)["Status"] == "Enabled"
    locks = [store.raw().request("GET", bucket, query={"object-lock": ""}).status
             for bucket in ("plain", "fresh")]
    assert locks == [404, 200]
    for n, (word, status) in enumerate([("True", 200), ("1", 200), ("False", 404), ("0", 404)]):
        assert prepare(f"spelt-{n}", lock=word).status == 200
        assert store.raw().request("GET", f"spelt-{n}", query={"object-lock": ""}).status == status
    assert prepare("plain", name="nobody").status == 404
