"""Goal: a key never allows more than its user may at that moment, even root's (M7);
keys rotate without a refused request (M8); new names do not differ only by case (M9).

Method: keys made by `godwit key`, used on every way into the store.
"""
import datetime
import json
import threading

import pytest

from rig.access.access_keys import DENIED, UNKNOWN, Key, allow, document
from rig.server import Server
from rig.access.users import code
from rig.util import error_field, eventually


@pytest.fixture(scope="module")
def store():
    s = Server()
    s.client().create_bucket(Bucket="photos")
    yield s
    s.close()


@pytest.fixture(scope="module")
def root(store):
    return Key(store, *store.credentials)


def made_by(store, *words):
    made = json.loads(store.cli(*words, "--json").stdout)
    return Key(store, made["access_key"], made["secret_key"])


def listed(root, key):
    keys = json.loads(root.admin("GET", "keys", {"all": ""}).body)["keys"]
    return next(k for k in keys if k["access_key"] == key.access)


def ways_to_write(key):
    """Returns a function that tries to write an object in each way."""
    version_2 = key.client("s3", "s3")
    sessions = [key.session("get_session_token"), key.session(
        "assume_role", RoleArn="arn:xxx:xxx:xxx:xxxx", RoleSessionName="wide",
        Policy=document(allow("*")))]

    def write(name):
        at = {"Bucket": "photos", "Key": name}
        return {key.put(name), code(version_2.put_object, **at, Body=b"1"),
                code(key.s3.create_multipart_upload, **at),
                *(session.put(name) for session in sessions),
                *(key.post_form(s3, name) for s3 in (key.s3, version_2)),
                *(key.send("PUT", s3.generate_presigned_url("put_object", at), b"1")
                  for s3 in (key.s3, version_2))}
    return write


@pytest.mark.parametrize("parent", ["root", "account", "member"])
def test_a_keys_policy_binds_every_way_in(root, parent):
    if parent != "root":
        root.make("users", name=parent, policy=document(allow("*")),
                  account="root" if parent == "member" else "")
    key = root.make(name=parent, key_policy=document(
        allow("s3:PutObject", "arn:aws:s3:::photos/in/*")))
    write = ways_to_write(key)
    assert write("in/a") == {"OK"}
    assert write("out/a") == {DENIED}
    assert code(key.s3.get_object, Bucket="photos", Key="in/a") == DENIED
    assert code(key.s3.copy_object, Bucket="photos", Key="in/b",
                CopySource="photos/in/a") == DENIED
    assert key.s3.delete_objects(Bucket="photos", Delete={"Objects": [{"Key": "in/a"}]})[
        "Errors"][0]["Code"] == DENIED
    assert code(key.s3.create_bucket, Bucket="more") == code(key.s3.list_buckets) == DENIED
    assert code(key.s3.put_bucket_policy, Bucket="photos", Policy=document()) == DENIED
    assert code(key.client("iam").list_users) == DENIED
    assert key.admin("GET", "status").status == 403
    assert json.loads(key.admin("GET", "console/permissions").body) == {"operations": [], "actions": []}
    assert json.loads(key.admin("GET", "console/buckets").body) == {"buckets": []}
    assert root.admin("DELETE", "keys", {"access_key": key.access}).status == 200
    assert write("in/a") == {UNKNOWN}


def test_a_key_follows_its_user_at_once(store, root):
    made_by(store, "user", "add", "ann", "--account", "root", "--policy", "readonly")
    key = made_by(store, "key", "add", "ann", "--policy", "consoleAdmin")
    write = ways_to_write(key)
    assert write("a") == {DENIED} and key.admin("GET", "status").status == 403
    store.cli("user", "policy", "ann", "--policy", "readwrite")
    assert write("a") == {"OK"}
    store.cli("user", "policy", "ann", "--clear")
    assert write("a") == {DENIED}


def test_neither_a_public_bucket_nor_tags_widen_a_key(root):
    root.s3.create_bucket(Bucket="public")
    for tag in "yes", "no":
        root.s3.put_object(Bucket="public", Key=tag, Body=b"1", Tagging=f"shared={tag}",
                           ACL="public-read")
    root.s3.put_bucket_policy(Bucket="public", Policy=document(
        allow("s3:*", "arn:aws:s3:::public/*", Principal="*")))
    key = root.make(name="root", key_policy=document(allow("s3:GetObject", Condition={
        "StringEquals": {"s3:ExistingObjectTag/shared": "yes"}})))
    assert code(key.s3.get_object, Bucket="public", Key="yes") == "OK"
    assert code(key.s3.get_object, Bucket="public", Key="no") == DENIED
    assert key.put("new", "public") == DENIED


def test_a_narrowed_key_cannot_obtain_a_wider_one(root):
    iam = root.client("iam")
    iam.create_user(UserName="target")
    role = iam.create_role(RoleName="wide", AssumeRolePolicyDocument=document(
        {"Effect": "Allow", "Principal": "*", "Action": "sts:AssumeRole"}))["Role"]["Arn"]
    key = root.make(name="root", key_policy=document(allow(["godwit:*", "iam:*", "sts:*"])))
    assert key.admin("GET", "users").status == 200
    for method, path, body in (
            ("POST", "keys", {"name": "root"}), ("POST", "keys", {"name": "target"}),
            ("POST", "keys", {"rotate": key.access}), ("POST", "users", {"name": "more"}),
            ("POST", "groups", {}), ("POST", "groups/members", {}), ("POST", "tokens", {}),
            ("POST", "providers", {}), ("POST", "devices", {}), ("GET", "catalogue", {})):
        reply = key.admin(method, path, **body)
        assert reply.status == 403 and b"has its own policy" in reply.body, path
    narrow = key.client("iam")
    assert code(narrow.list_users) == "OK"
    assert code(narrow.create_access_key, UserName="target") == DENIED
    assert code(narrow.create_user, UserName="more") == DENIED
    assert code(narrow.put_user_policy, UserName="target", PolicyName="p",
                PolicyDocument=document(allow("*"))) == DENIED
    assert code(root.session, "assume_role", RoleArn=role, RoleSessionName="ab") == "OK"
    assert code(key.session, "assume_role", RoleArn=role, RoleSessionName="ab") == DENIED


def test_only_root_manages_roots_keys(root):
    own = root.make(name="root")
    assert own.client("sts").get_caller_identity()["Arn"].endswith(":root")
    admin = root.make("users", name="admin", policy=document(allow("*")))
    for reply in (admin.admin("POST", "keys", name="root"), admin.admin("POST", "keys", name="/"),
                  admin.admin("POST", "keys", rotate=own.access),
                  admin.admin("POST", "keys", rotate=root.access),
                  admin.admin("DELETE", "keys", {"access_key": own.access})):
        assert reply.status == 403 and b"only root" in reply.body
    reply = root.admin("DELETE", "keys", {"access_key": root.access})
    assert reply.status == 404 and b"DATA/credentials" in reply.body
    assert own.put("a") == "OK"


def test_a_key_that_expires_cannot_extend_its_life(root):
    root.make("users", name="guest", policy=document(allow("*")))
    key = root.make(name="guest", expires="30d")
    assert code(key.client("iam").create_access_key) == DENIED
    for body in ({"name": "guest"}, {"name": "guest", "expires": "31d"},
                 {"rotate": key.access, "expires": "31d"}):
        assert key.admin("POST", "keys", **body).status == 403
    assert key.make(name="guest", expires="29d").put("a") == "OK"


def test_an_expired_key_is_not_said_to_become_active(root):
    root.make("users", name="late", account="root", attach="readwrite")
    key, iam = root.make(name="late", expires="1s"), root.client("iam")
    eventually(lambda: key.put("a") == UNKNOWN)
    with pytest.raises(iam.exceptions.ClientError, match="has expired"):
        iam.update_access_key(UserName="late", AccessKeyId=key.access, Status="Active")


def test_a_session_says_that_it_ends_with_its_key(root):
    sts = root.make(name="root", expires="2h").client("sts")
    ends = [sts.get_session_token(DurationSeconds=hours * 3600)["Credentials"]["Expiration"]
            for hours in (1, 3, 36)]
    assert ends[0] < ends[1] == ends[2]


@pytest.mark.parametrize("user", ["root", "worker"])
def test_a_key_rotates_under_load_and_then_ends(store, root, user):
    if user != "root":
        root.make("users", name=user, account="root", attach="readwrite")
    old = root.make(name=user, expires="90d", key_policy=document(allow("s3:PutObject")))
    write, who = ways_to_write(old), old.client("sts").get_caller_identity()["Arn"]
    keys, answers, stop = [old], [], threading.Event()

    def work():
        while not stop.is_set():
            key = keys[-1]
            answers.append((key, key.raw.put("photos", "load", b"1").status))
    thread = threading.Thread(target=work)
    thread.start()
    try:
        eventually(lambda: answers)
        new = made_by(store, "key", "rotate", old.access, "--old-for", "7d")
        assert write("a") == {"OK"}
        keys.append(new)
        eventually(lambda: answers[-1][0] is new)
        before, after = listed(root, old), listed(root, new)
        again = listed(root, root.make(rotate=old.access, old_for="1s"))
        eventually(lambda: old.put("a") == UNKNOWN)  # with no change to the catalogue
    finally:
        stop.set()
        thread.join()
    assert {status for _, status in answers} == {200}
    assert write("a") == {UNKNOWN} and listed(root, old)["state"] == "expired"
    day = 86400 * 1000
    assert before["expires_ms"] - after["created_ms"] == 7 * day
    assert [key["expires_ms"] - key["created_ms"] for key in (after, again)] == [90 * day] * 2
    assert new.client("sts").get_caller_identity()["Arn"] == who
    assert code(new.s3.list_buckets) == DENIED


def test_the_last_use_is_recorded_and_all_survives_a_crash(make_server):
    store = make_server()
    root = Key(store, *store.credentials)
    other = root.make("users", name="other")
    root.make("users", name="ann", account="root", attach="readwrite")
    key = root.make(name="ann", key_policy=document(allow("s3:ListAllMyBuckets")))
    iam = root.client("iam")

    def last_use():
        return iam.get_access_key_last_used(AccessKeyId=key.access)
    assert code(Key(store, key.access, "a wrong secret").s3.list_buckets) != "OK"
    assert last_use()["AccessKeyLastUsed"] == {"ServiceName": "N/A", "Region": "N/A"}
    began = datetime.datetime.now(datetime.timezone.utc) - datetime.timedelta(minutes=1)
    key.s3.list_buckets()
    used = eventually(lambda: last_use()["AccessKeyLastUsed"].get("LastUsedDate"))
    assert used > began and last_use()["UserName"] == "ann"
    assert code(other.client("iam").get_access_key_last_used,
                AccessKeyId=key.access) == "NoSuchEntity"
    store.restart(kill=True)
    line, = [line for line in store.cli("key", "ls").stdout.decode().splitlines()
             if key.access in line]
    assert line.split() == [key.access, "/ann", "active", "own", "-",
                            *f"{used:%Y-%m-%d %H:%M:%S}".split()]
    assert code(key.client("s3", "s3v4").create_bucket, Bucket="hers") == DENIED


def test_one_list_has_all_users(store, root):
    science = made_by(store, "account", "add", "science")
    bob = made_by(store, "user", "add", "bob", "--account", "science", "--attach", "readwrite")
    iam = science.client("iam")
    iam.create_user(UserName="eve")
    assert [u["UserName"] for u in iam.list_users()["Users"]] == ["bob", "eve"]
    lines = [line.split() for line in store.cli("user", "ls").stdout.decode().splitlines()]
    assert {"science", "science/bob", "science/eve"} <= {
        line[0] for line in lines if line[-1] == "science"}
    assert b"science/" not in store.cli("account", "ls").stdout
    bob.s3.create_bucket(Bucket="bobs")
    assert [b["Name"] for b in science.s3.list_buckets()["Buckets"]] == ["bobs"]
    assert bob.put("a") == DENIED  # readwrite does not reach root's buckets
    assert made_by(store, "key", "add", "science/eve").put("a", "bobs") == DENIED


def test_remove_takes_only_the_exact_name(store):
    account = made_by(store, "user", "add", "twin")
    member = made_by(store, "user", "add", "twin", "--account", "root", "--attach", "readwrite")
    store.cli("user", "remove", "twin")
    assert account.put("a") == UNKNOWN
    for name, why in ("twin", b"specifying /twin"), ("/TWIN", b"no such user"):
        done = store.cli("user", "remove", name, check=False)
        assert done.returncode == 1 and why in done.stderr
    assert member.put("a") == "OK"
    store.cli("user", "remove", "/twin")
    assert member.put("a") == UNKNOWN


def test_new_names_do_not_differ_only_by_case(store, root):
    root.client("iam").create_user(UserName="Stork")
    store.cli("account", "add", "Crane")
    root.client("iam").create_group(GroupName="Waders")
    assert code(root.client("iam").create_group, GroupName="waders") == "EntityAlreadyExists"
    for words in (("user", "add", "stork", "--account", "root"), ("account", "add", "CRANE")):
        done = store.cli(*words, check=False)
        assert done.returncode == 1 and b"not case-sensitive" in done.stderr, words
    store.cli("user", "add", "stork", "--account", "Crane")


def test_groups_may_differ_by_case_and_user_list_keeps_its_columns(store):
    store.cli("user", "add", "ibis")
    for name in "rails", "RAILS":
        store.cli("group", "add", name)
    head, *lines = store.cli("user", "list").stdout.decode().splitlines()
    assert head == f"{'USER':24} {'CREATED':19} POLICY  CANONICAL ID"
    assert {len(line.split(" ")[-1]) for line in lines} == {64}


@pytest.mark.parametrize("path, body, why", [
    ("keys", {"name": "root", "expires": "soon"}, "is neither a lifetime"),
    ("keys", {"name": "root", "expires": "2001-01-01T00:00:00Z"}, "must be in the future"),
    ("keys", {"name": "root", "key_policy": "{}"}, "policy: "),
    ("keys", {"name": "root", "expires": "1d", "policy": document(allow("s3:*"))},
     "policy: this member is not known"),
    ("keys", {"name": "nobody"}, "nobody: there is no such user"),
    ("keys", {"rotate": "GWNONE"}, "GWNONE: there is no such access key"),
    ("users", {"name": "u", "account": "none"}, "there is no account"),
    ("users", {"name": "u", "account": "root", "attach": "none"}, "no such policy"),
    ("users", {"name": "u", "attach": "readonly"}, "attach: applies only to a user")])
def test_bad_input_changes_nothing(root, path, body, why):
    def everything():
        return root.admin("GET", "users").body, [key["access_key"] for key in json.loads(
            root.admin("GET", "keys", {"all": ""}).body)["keys"]]
    before = everything()
    reply = root.admin("POST", path, **body)
    assert reply.status in (400, 404) and why in error_field(reply, "Message")
    assert everything() == before
