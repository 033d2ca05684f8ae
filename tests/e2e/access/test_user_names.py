"""Goal: a name means the same user by every way in, and a name with no meaning or with two is said
to be so.

Method: commands, `apply`, IAM and MinIO's API make and name users on one shared server.
"""
import json
from urllib.parse import unquote

import pytest

from rig.access.minio_admin import Admin
from rig.s3.s3http import S3, Signer
from rig.server import Server
from rig.setups import REGION
from rig.util import eventually

SECRET = "one-secret"


@pytest.fixture(scope="module")
def store():
    s = Server(flags=["--minio-admin"])
    s.raw().request("PUT", "photos")
    s.raw().put("photos", "a", b"1")
    yield s
    s.close()


def said(store, words, status=0):
    done = store.cli(*words.split(), check=False)
    assert done.returncode == status, done.stderr
    return done.stderr.decode()


def add(store, words):
    made = json.loads(store.cli(*words.split(), "--json").stdout)
    return S3("127.0.0.1", store.port, made["access_key"], made["secret_key"])


def iam(store, action):
    reply = store.raw().request("POST", signer=Signer(*store.credentials, REGION, "iam"),
                                body=f"Version=2010-05-08&Action={action}".encode(),
                                headers={"content-type": "application/x-www-form-urlencoded"})
    assert reply.status == 200, reply
    return warning(reply)


def warning(reply):
    return unquote(reply.headers.get("x-godwit-warning", ""))


def apply(store, tmp_path, declared):
    (tmp_path / "store.json").write_text(json.dumps(declared))
    return said(store, f"apply {tmp_path}/store.json")


def test_no_way_in_makes_a_namesake_in_silence(store, tmp_path):
    for name in "one", "two", "three", "four", "five":
        assert said(store, f"user add {name}") == ""
    assert "/one has the same name as the account one" in said(store, "user add one --account root")
    assert "as the account two" in apply(store, tmp_path, {"users": {"two": {}}})
    assert "as the account three" in iam(store, "CreateUser&UserName=three")
    assert iam(store, "CreateUser&UserName=alone") == ""
    assert "as the user /alone" in said(store, "account add alone")
    assert "as the account four" in iam(store, "UpdateUser&UserName=alone&NewUserName=four")
    assert "as the account four" in store.log()
    minio = Admin(store, *store.credentials)
    assert b"five: is an account" in minio.send("DELETE", "remove-user", accessKey="five").body
    assert "as the account five" in warning(minio.send("PUT", "add-user", {"secretKey": SECRET}, accessKey="five"))


def test_each_command_says_that_a_name_is_ambiguous(store):
    said(store, "user add twin --account root")
    said(store, "user add twin")
    for command in ("user show {}", "user policy {} --policy readonly", "key add {}", "key ls {}",
                    "access can {} s3:GetObject s3://photos/a"):
        assert "means the account twin, and not the user /twin" in said(store, command.format("twin"))
        assert said(store, command.format("/twin")) == ""
    assert "ambiguous" in said(store, "user rm twin")
    assert said(store, "user show twin") == ""


def test_a_group_in_an_account_holds_the_users_of_that_account(store):
    ann = add(store, "user add ann --account root")
    for command in "account add lab", "user add bob --account lab", "group add /readers --policy readonly":
        said(store, command)
    for stranger in "lab", "lab/bob":
        assert "holds only users of its account" in said(store, f"group add /readers {stranger}", 2)
    assert "no such user" in said(store, "group add /readers nobody", 1)
    assert "no account" in said(store, "group add none/readers", 1)
    for command, status in (("add /readers ann", 200), ("policy /readers --clear", 403),
                            ("policy /readers --policy readwrite", 200), ("rm /readers ann", 403)):
        said(store, f"group {command}")
        assert ann.get("photos", "a").status == status


def test_the_bare_name_of_a_group_of_users_leads_to_its_full_name(store):
    said(store, "user add dan --account root")
    iam(store, "CreateGroup&GroupName=crew")
    for command in "add {} dan", "policy {} --policy readonly", "show {}", "rm {} dan", "rm {}":
        assert "is called /crew" in said(store, "group " + command.format("crew"), 1)
        assert said(store, "group " + command.format("/crew")) == ""


def test_no_way_in_makes_a_groups_namesake_in_silence(store):
    said(store, "user add eve --account root")
    for name in "red", "green", "blue", "grey":
        assert said(store, f"group add {name}") == ""
    assert "the group /red has the same name as the group red" in said(store, "group add /red")
    assert "as the group green" in iam(store, "CreateGroup&GroupName=green")
    assert "as the group blue" in warning(Admin(store, *store.credentials).send(
        "PUT", "update-group-members", {"group": "blue", "members": ["eve"]}))
    assert iam(store, "CreateGroup&GroupName=pink") == ""
    assert "as the group /pink" in said(store, "group add pink")
    assert "as the group grey" in iam(store, "UpdateGroup&GroupName=pink&NewGroupName=grey")
    for command in "show {}", "policy {} --clear", "rm {}":
        assert "means the group red, and not the group /red" in said(store, "group " + command.format("red"))


def test_a_new_password_ends_that_of_a_former_name(store):
    minio = Admin(store, *store.credentials)
    minio("PUT", "add-user", {"secretKey": SECRET}, accessKey="first")
    said(store, "user policy first --attach readonly")
    old, service = S3("127.0.0.1", store.port, "first", SECRET), add(store, "key add first")
    iam(store, "UpdateUser&UserName=first&NewUserName=second")
    iam(store, "UpdateUser&UserName=second&NewUserName=third")
    assert old.get("photos", "a").status == 200
    minio("PUT", "add-user", {"secretKey": "new-secret"}, accessKey="third")
    new = S3("127.0.0.1", store.port, "third", "new-secret")
    assert [who.get("photos", "a").status for who in (old, new, service)] == [403, 200, 200]


def policy(bucket, effect, principal):
    return {"Version": "2012-10-17", "Statement": [{"Effect": effect, "Principal": {"AWS": principal},
                                                   "Action": "s3:GetObject", "Resource": f"arn:aws:s3:::{bucket}/*"}]}


def put_policy(who, bucket, effect, principal):
    reply = who.request("PUT", bucket, query={"policy": ""}, body=json.dumps(policy(bucket, effect, principal)).encode())
    assert reply.status == 204, reply
    return warning(reply)


def principal(who, bucket, name):
    return who.request("GET", path="/-/console/principal", query={"bucket": bucket, "name": name})


def status_says(store, text, expected=True):
    eventually(lambda: (text in store.cli("status", check=False).stdout.decode()) == expected, timeout=300)


def test_a_principal_that_is_nobody_is_named(store, tmp_path):
    shop, short = add(store, "user add shop --account root --attach readonly"), "arn:aws:iam:::user/shop"
    arn = json.loads(principal(store.raw(), "photos", "shop").body)["arn"]
    assert json.loads(store.cli("user", "show", "shop", "--json").stdout)["arn"] == arn
    refused = store.raw().request("PUT", "photos", query={"policy": ""}, body=json.dumps(policy("photos", "Deny", short)).encode())
    assert refused.code == "MalformedPolicy" and arn.encode() in refused.body
    assert put_policy(store.raw(), "photos", "Deny", arn) == "" and shop.get("photos", "a").status == 403
    warned = apply(store, tmp_path, {"users": {"shop2": {}}, "buckets": {
        "photos": {"bucket_policy": policy("photos", "Allow", [arn + "2", arn + "3"])}}})
    assert "shop3" in warned and "shop2" not in warned
    said(store, "user add shop")
    assert b"shop is ambiguous" in principal(store.raw(), "photos", "shop").body


def test_a_tenant_learns_only_of_its_own_users(store):
    tenant = add(store, "account add clinic")
    said(store, "user add nurse --account clinic")
    said(store, "user add secret --account root")
    tenant.request("PUT", "scans")
    assert [principal(tenant, "scans", name).status for name in ("nurse", "secret", "/secret", "root")] == [
        200, 404, 404, 404]
    assert principal(tenant, "photos", "nurse").status == principal(tenant, "missing", "nurse").status == 403
    assert put_policy(tenant, "scans", "Deny", "arn:aws:iam:::user/nobody") == ""


def test_only_turning_public_reading_on_publishes_the_uploads_of_other_accounts(store, tmp_path):
    colleague = add(store, "user add designer --policy readwrite")
    store.raw().request("PUT", "assets")
    put_policy(store.raw(), "assets", "Allow", "*")  # as release 0.4.0 left it
    colleague.put("assets", "logo")
    for more in {}, {"bucket_policy": policy("assets", "Allow", "*")}:
        apply(store, tmp_path, {"buckets": {"assets": {"public_read": "on", **more}}})
        assert colleague.get("assets", "logo", sign=False).status == 403
    status_says(store, "run godwit bucket set assets --public-read on")
    for word, status in ("on", 200), ("off", 403):
        said(store, f"bucket set assets --public-read {word}")
        assert colleague.get("assets", "logo", sign=False).status == status
        status_says(store, "--public-read", False)
    for word, status in ("off", 403), ("on", 200):  # A repeated "on" would leave the bucket private.
        apply(store, tmp_path, {"buckets": {"assets": {"public_read": word}}})
        assert colleague.get("assets", "logo", sign=False).status == status
    assert colleague.put("assets", "icon", headers={"x-amz-acl": "public-read"}).status == 200


def test_user_show_puts_a_record_into_words_and_keeps_the_policy(store):
    def shown(name, *flags):
        return store.cli("user", "show", name, *flags, text=True).stdout

    add(store, "user add described --account root --policy readonly --attach writeonly")
    iam(store, "TagUser&UserName=described&Tags.member.1.Key=team&Tags.member.1.Value=red")
    user = json.loads(shown("described", "--json"))
    record = json.loads(user["policy"])
    assert shown("described").splitlines() == [
        "user          /described", f"canonical id  {user['canonical_id']}", f"ARN           {user['arn']}",
        f"IAM id        {record['id']}", "path          /", "state         active", "tag           team=red",
        f"attached      {min(record['attached'])}", "policy        default", record["policies"]["default"]]
    add(store, "user add plain --policy readonly")
    assert shown("plain").splitlines()[2:] == [record["policies"]["default"]]
