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
    reply = store.raw().request("POST", signer=Signer(*store.credentials, "us-east-1", "iam"),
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
    for call in ("PUT", "add-user", {"secretKey": SECRET}), ("DELETE", "remove-user"):
        assert b"five: is an account" in minio.send(*call, accessKey="five").body
    assert "no such user" in said(store, "user show /five", 1)
    made = store.raw().request("POST", path="/-/users", body=b'{"name": "root"}')
    assert "root user" in json.loads(made.body)["name_warning"]
    said(store, "user rm root")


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
