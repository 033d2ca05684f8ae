"""Goal: who may do what: users and their keys, policies of buckets and users,
what is blocked for the public, and nobody at all. P7, P9.

Method: a store of its own with three users, asked through boto3 and by plain
requests; each refusal is asked for, and what it refuses must not have happened.
"""
import json
from datetime import datetime, timedelta, timezone

import pytest

from rig.s3.s3http import S3
from rig.server import run_godwit
from rig.access.users import KEYS, code, store_with_users
from rig.setups import REGION

_count = 0


@pytest.fixture(scope="module")
def store():
    s = store_with_users()
    yield s
    s.close()


@pytest.fixture
def names(store):
    """A bucket of alice's with the object k."""
    global _count
    _count += 1
    name = f"access-{_count}"
    alice = store.client(*KEYS["alice"])
    alice.create_bucket(Bucket=name)
    alice.put_object(Bucket=name, Key="k", Body=b"body")
    return name


@pytest.fixture
def alice(store):
    return store.client(*KEYS["alice"])


@pytest.fixture
def bob(store):
    return store.client(*KEYS["bob"])


def policy(*statements):
    return json.dumps({"Version": "2012-10-17",
                       "Statement": list(statements)})


def allow(actions, bucket, principal="*", effect="Allow", **more):
    return {"Effect": effect, "Principal": principal, "Action": actions,
            "Resource": [f"arn:aws:s3:::{bucket}", f"arn:aws:s3:::{bucket}/*"],
            **more}


def test_buckets_are_their_makers(store, alice, bob, names):
    assert code(bob.create_bucket, Bucket=names) == "BucketAlreadyExists"
    assert code(alice.create_bucket, Bucket=names) == "OK"
    for fn, more in ((bob.get_object, {"Key": "k"}),
                     (bob.put_object, {"Key": "x", "Body": b""}),
                     (bob.delete_object, {"Key": "k"}),
                     (bob.list_objects_v2, {}), (bob.delete_bucket, {}),
                     (bob.get_bucket_acl, {}), (bob.get_bucket_policy, {}),
                     (bob.put_bucket_policy, {"Policy": "{}"})):
        assert code(fn, Bucket=names, **more) == "AccessDenied", fn
    assert code(bob.head_bucket, Bucket=names) == "403"
    assert alice.get_object(Bucket=names, Key="k")["Body"].read() == b"body"
    mine = [b["Name"] for b in alice.list_buckets()["Buckets"]]
    assert names in mine
    assert names not in [b["Name"] for b in bob.list_buckets()["Buckets"]]
    root = [b["Name"] for b in store.client().list_buckets()["Buckets"]]
    assert set(mine) <= set(root)
    owner = alice.list_buckets()["Owner"]
    assert owner["DisplayName"] == "alice" and len(owner["ID"]) == 64
    listed = alice.list_objects(Bucket=names)["Contents"][0]["Owner"]
    assert listed == owner


def test_only_root_sees_its_access_key_id_as_a_name(store, bob, names):
    root, bucket = store.client(), f"roots-{names}"
    root.create_bucket(Bucket=bucket)
    root.put_object(Bucket=bucket, Key="k", Body=b"")
    upload = root.create_multipart_upload(Bucket=bucket, Key="u")["UploadId"]
    root.put_bucket_policy(Bucket=bucket, Policy=json.dumps({"Version": "2012-10-17", "Statement": {
        "Effect": "Allow", "Principal": {"AWS": "arn:aws:iam:::user/bob"}, "Action": "s3:*",
        "Resource": [f"arn:aws:s3:::{bucket}", f"arn:aws:s3:::{bucket}/*"]}}))

    def answers(client):
        return [str(answer) for answer in (
            client.list_objects(Bucket=bucket), client.list_object_versions(Bucket=bucket),
            client.list_multipart_uploads(Bucket=bucket), client.get_bucket_acl(Bucket=bucket),
            client.list_parts(Bucket=bucket, Key="u", UploadId=upload),
            client.get_object_acl(Bucket=bucket, Key="k"))]

    key = store.credentials[0]
    assert all(key in answer for answer in answers(root))
    assert all(key not in answer and "'DisplayName': 'root'" in answer for answer in answers(bob))


def test_a_missing_bucket_is_missing_for_all_who_sign(alice, names):
    assert code(alice.list_objects_v2, Bucket="none-" + names) == "NoSuchBucket"
    assert code(alice.get_object, Bucket="none-" + names,
                Key="k") == "NoSuchBucket"


def test_a_bucket_policy_lets_others_in(store, alice, bob, names):
    text = policy(allow(["s3:GetObject"], names,
                        {"AWS": "arn:aws:iam:::user/bob"}))
    alice.put_bucket_policy(Bucket=names, Policy=text)
    assert alice.get_bucket_policy(Bucket=names)["Policy"] == text
    assert bob.get_object(Bucket=names, Key="k")["Body"].read() == b"body"
    assert code(bob.put_object, Bucket=names, Key="x", Body=b"") == \
        "AccessDenied"
    carol = store.client(*KEYS["carol"])
    assert code(carol.get_object, Bucket=names, Key="k") == "AccessDenied"
    alice.delete_bucket_policy(Bucket=names)
    assert code(bob.get_object, Bucket=names, Key="k") == "AccessDenied"
    assert code(alice.get_bucket_policy, Bucket=names) == "NoSuchBucketPolicy"


def test_nobody_gets_what_is_public_and_no_more(store, alice, names):
    raw = store.raw()
    assert raw.request("GET", names, "k", sign=False).status == 403
    alice.put_bucket_policy(Bucket=names,
                            Policy=policy(allow("s3:GetObject", names)))
    assert raw.request("GET", names, "k", sign=False).body == b"body"
    assert raw.request("PUT", names, "k", sign=False,
                       body=b"other").status == 403
    assert raw.request("GET", names, sign=False).status == 403
    assert raw.request("GET", sign=False).status == 403
    assert alice.get_bucket_policy_status(Bucket=names)["PolicyStatus"][
        "IsPublic"] is True


def test_a_deny_binds_the_owner_and_root_but_not_about_the_policy(
        store, alice, names):
    alice.put_bucket_policy(Bucket=names, Policy=policy(
        allow("s3:*", names, effect="Deny")))
    for client in (alice, store.client()):
        assert code(client.get_object, Bucket=names,
                    Key="k") == "AccessDenied"
        assert code(client.list_objects_v2, Bucket=names) == "AccessDenied"
    alice.delete_bucket_policy(Bucket=names)
    assert code(alice.get_object, Bucket=names, Key="k") == "OK"


@pytest.mark.parametrize("condition, header, good, bad", (
    ({"StringEquals": {"s3:x-amz-storage-class": "STANDARD"}},
     "StorageClass", "STANDARD", None),
    ({"Null": {"s3:x-amz-storage-class": "true"}},
     "StorageClass", None, "STANDARD"),
    ({"IpAddress": {"aws:SourceIp": "127.0.0.0/8"}}, None, None, None),
    ({"Bool": {"aws:SecureTransport": "false"}}, None, None, None),
    ({"StringLike": {"aws:username": "b?b"}}, None, None, None),
    ({"Null": {"s3:ResourceAccount": "false"}}, None, None, None),
    ({"StringEquals": {"aws:RequestedRegion": REGION}}, None, None, None),
))
def test_conditions_are_of_the_request(alice, bob, names, condition, header,
                                       good, bad):
    alice.put_bucket_policy(Bucket=names, Policy=policy(
        allow("s3:PutObject", names, Condition=condition)))

    def put(value):
        more = {header: value} if header and value else {}
        return code(bob.put_object, Bucket=names, Key="c", Body=b"", **more)

    assert put(good) == "OK"
    if header:
        assert put(bad) == "AccessDenied"


def test_a_policy_stays_with_the_owners_account(alice, bob, names):
    alice.put_bucket_policy(Bucket=names, Policy=policy(allow("s3:*", names)))
    assert code(bob.get_bucket_acl, Bucket=names) == "OK"
    for call, more in ((bob.get_bucket_policy, {}),
                       (bob.put_bucket_policy, {"Policy": "{}"}),
                       (bob.delete_bucket_policy, {})):
        assert code(call, Bucket=names, **more) == "MethodNotAllowed"
    alice.delete_bucket_policy(Bucket=names)
    assert code(bob.get_bucket_policy, Bucket=names) == "AccessDenied"


def test_a_copy_may_be_bound_to_its_source(alice, bob, names):
    alice.put_object(Bucket=names, Key="open/k", Body=b"x")
    alice.put_bucket_policy(Bucket=names, Policy=policy(
        allow("s3:GetObject", names),
        allow("s3:PutObject", names, Condition={
            "StringLike": {"s3:x-amz-copy-source": f"{names}/open/*"}})))
    for source, want in ((f"{names}/open/k", "OK"), (f"/{names}/open/k", "OK"),
                         (f"{names}/k", "AccessDenied")):
        assert code(bob.copy_object, Bucket=names, Key="c",
                    CopySource=source) == want


def test_an_address_that_is_not_named_is_refused(alice, bob, names):
    alice.put_bucket_policy(Bucket=names, Policy=policy(allow(
        "s3:GetObject", names,
        Condition={"IpAddress": {"aws:SourceIp": "192.0.2.0/24"}})))
    assert code(bob.get_object, Bucket=names, Key="k") == "AccessDenied"


def test_listing_may_be_bound_to_a_prefix(alice, bob, names):
    alice.put_bucket_policy(Bucket=names, Policy=policy(
        {"Effect": "Allow", "Principal": "*", "Action": "s3:ListBucket",
         "Resource": f"arn:aws:s3:::{names}",
         "Condition": {"StringLike": {"s3:prefix": "pub/*"}}}))
    assert code(bob.list_objects_v2, Bucket=names, Prefix="pub/a") == "OK"
    assert code(bob.list_objects_v2, Bucket=names) == "AccessDenied"


def test_malformed_policies_are_refused_and_change_nothing(alice, names):
    good = policy(allow("s3:GetObject", names))
    alice.put_bucket_policy(Bucket=names, Policy=good)
    for bad in ("", "{", "{}", "[]", policy(),
                policy(allow("s3:GetObject", "another")),
                policy({**allow("s3:GetObject", names), "Effect": "Maybe"}),
                policy({**allow("s3:GetObject", names), "Extra": 1}),
                policy(allow("s3:GetObject", names, Condition={
                    "StringEqual": {"a": "b"}})),
                policy(allow("iam:GetUser", names)),
                policy(allow("s3:GetObjects", names)),
                policy({**allow("s3:GetObject", names),
                        "Resource": f"arn:aws:s3:::{names}"}),
                policy({**allow("s3:GetObject", names),
                        "Action": ["s3:GetObject", "s3:ListBucket"],
                        "Resource": f"arn:aws:s3:::{names}/*"}),
                policy({**allow("s3:GetObject", names), "Principal": {
                    "AWS": "arn:aws:iam::111122223333:group/g"}}),
                policy({"Effect": "Allow", "Action": "s3:*",
                        "Resource": "*"})):
        assert code(alice.put_bucket_policy, Bucket=names, Policy=bad) in (
            "MalformedPolicy",), bad
    assert alice.get_bucket_policy(Bucket=names)["Policy"] == good


def test_what_is_blocked_for_the_public(store, alice, bob, names):
    public = policy(allow("s3:GetObject", names))
    alice.put_bucket_policy(Bucket=names, Policy=public)
    assert code(bob.get_object, Bucket=names, Key="k") == "OK"
    block = {"BlockPublicAcls": True, "IgnorePublicAcls": False,
             "BlockPublicPolicy": True, "RestrictPublicBuckets": True}
    alice.put_public_access_block(Bucket=names,
                                  PublicAccessBlockConfiguration=block)
    assert alice.get_public_access_block(Bucket=names)[
        "PublicAccessBlockConfiguration"] == block
    assert code(bob.get_object, Bucket=names, Key="k") == "AccessDenied"
    assert store.raw().request("GET", names, "k", sign=False).status == 403
    assert code(alice.get_object, Bucket=names, Key="k") == "OK"
    assert code(alice.put_bucket_policy, Bucket=names,
                Policy=public) == "AccessDenied"
    alice.delete_public_access_block(Bucket=names)
    assert code(alice.get_public_access_block, Bucket=names) == \
        "NoSuchPublicAccessBlockConfiguration"
    assert code(bob.get_object, Bucket=names, Key="k") == "OK"


def test_ownership_controls_are_kept(alice, names):
    assert code(alice.get_bucket_ownership_controls, Bucket=names) == \
        "OwnershipControlsNotFoundError"
    for kind in ("BucketOwnerEnforced", "BucketOwnerPreferred",
                 "ObjectWriter"):
        want = {"Rules": [{"ObjectOwnership": kind}]}
        alice.put_bucket_ownership_controls(Bucket=names,
                                            OwnershipControls=want)
        assert alice.get_bucket_ownership_controls(Bucket=names)[
            "OwnershipControls"] == want
    assert code(alice.put_bucket_ownership_controls, Bucket=names,
                OwnershipControls={"Rules": [
                    {"ObjectOwnership": "Nobody"}]}) == "MalformedXML"
    alice.delete_bucket_ownership_controls(Bucket=names)
    assert code(alice.get_bucket_ownership_controls, Bucket=names) == \
        "OwnershipControlsNotFoundError"


def test_deleting_many_is_judged_key_by_key(alice, bob, names):
    alice.put_object(Bucket=names, Key="free/x", Body=b"")
    alice.put_bucket_policy(Bucket=names, Policy=policy(
        {"Effect": "Allow", "Principal": "*", "Action": "s3:DeleteObject",
         "Resource": f"arn:aws:s3:::{names}/free/*"}))
    answer = bob.delete_objects(Bucket=names, Delete={
        "Objects": [{"Key": "k"}, {"Key": "free/x"}]})
    assert [d["Key"] for d in answer["Deleted"]] == ["free/x"]
    assert [(e["Key"], e["Code"]) for e in answer["Errors"]] == [
        ("k", "AccessDenied")]
    assert code(alice.head_object, Bucket=names, Key="k") == "OK"


def test_bypassing_governance_is_judged_key_by_key(alice, bob, names):
    bucket = names + "-locked"
    alice.create_bucket(Bucket=bucket, ObjectLockEnabledForBucket=True)
    until = datetime.now(timezone.utc) + timedelta(hours=1)
    versions = [{"Key": key, "VersionId": alice.put_object(
        Bucket=bucket, Key=key, Body=b"x", ObjectLockMode="GOVERNANCE",
        ObjectLockRetainUntilDate=until)["VersionId"]}
        for key in ("open/k", "shut/k")]

    def objects(effect, actions, below, principal="*"):
        return {"Effect": effect, "Principal": principal, "Action": actions,
                "Resource": f"arn:aws:s3:::{bucket}/{below}"}

    def remove(client):
        reply = client.delete_objects(Bucket=bucket,
                                      BypassGovernanceRetention=True,
                                      Delete={"Objects": versions})
        return ([d["Key"] for d in reply.get("Deleted", [])],
                [(e["Key"], e["Code"]) for e in reply.get("Errors", [])])

    bypass = "s3:BypassGovernanceRetention"
    to_bob = {"AWS": "arn:aws:iam:::user/bob"}
    alice.put_bucket_policy(Bucket=bucket, Policy=policy(
        objects("Deny", bypass, "shut/*"),
        objects("Allow", "s3:DeleteObjectVersion", "*", to_bob),
        objects("Allow", bypass, "shut/*", to_bob)))
    denied = [(v["Key"], "AccessDenied") for v in versions]
    assert remove(bob) == ([], denied)
    assert remove(alice) == (["open/k"], denied[1:])
    alice.put_bucket_policy(Bucket=bucket, Policy=policy(
        objects("Allow", ["s3:DeleteObjectVersion", bypass], "*", to_bob)))
    assert remove(bob) == (["open/k", "shut/k"], [])


def test_bypassing_needs_a_permission_only_with_object_lock(alice, bob, names):
    def delete():
        first, second = ({"Key": "k", "VersionId": alice.put_object(
            Bucket=names, Key="k", Body=b"x")["VersionId"]} for _ in range(2))
        asked = {"Bucket": names, "BypassGovernanceRetention": True}
        many = bob.delete_objects(**asked, Delete={"Objects": [second]})
        return (code(bob.delete_object, **asked, **first),
                [e["Code"] for e in many.get("Errors", [])])

    alice.put_bucket_versioning(Bucket=names, VersioningConfiguration={
        "Status": "Enabled"})
    alice.put_bucket_policy(Bucket=names, Policy=policy(allow(
        "s3:DeleteObjectVersion", names, {"AWS": "arn:aws:iam:::user/bob"})))
    assert delete() == ("OK", [])
    assert len(alice.list_object_versions(Bucket=names)["Versions"]) == 1
    alice.put_object_lock_configuration(
        Bucket=names, ObjectLockConfiguration={"ObjectLockEnabled": "Enabled"})
    assert delete() == ("AccessDenied", ["AccessDenied"])


def test_attributes_are_for_who_may_read(store, alice, bob, names):
    alice.put_bucket_versioning(Bucket=names, VersioningConfiguration={
        "Status": "Enabled"})
    version = alice.put_object(Bucket=names, Key="k", Body=b"x")["VersionId"]
    plain = ["s3:GetObjectAttributes", "s3:GetObject"]
    old = ["s3:GetObjectVersionAttributes", "s3:GetObjectVersion"]
    for actions, more in ((plain, {}), (old, {"VersionId": version})):
        for allowed in actions, actions[:1], actions[1:]:
            alice.put_bucket_policy(Bucket=names, Policy=policy(
                {"Effect": "Allow", "Principal": "*", "Action": allowed,
                 "Resource": f"arn:aws:s3:::{names}/*"}))
            assert code(bob.get_object_attributes, Bucket=names, Key="k",
                        ObjectAttributes=["ETag"], **more) == (
                "OK" if allowed == actions else "AccessDenied"), allowed


def test_a_copy_needs_its_source(alice, bob, names):
    own = "of-bob-" + names
    bob.create_bucket(Bucket=own)
    assert code(bob.copy_object, Bucket=own, Key="c",
                CopySource=f"{names}/k") == "AccessDenied"
    upload = bob.create_multipart_upload(Bucket=own, Key="c")["UploadId"]
    assert code(bob.upload_part_copy, Bucket=own, Key="c", UploadId=upload,
                PartNumber=1, CopySource=f"{names}/k") == "AccessDenied"
    alice.put_bucket_policy(Bucket=names,
                            Policy=policy(allow("s3:GetObject", names)))
    assert code(bob.copy_object, Bucket=own, Key="c",
                CopySource=f"{names}/k") == "OK"


def test_a_policy_of_a_user_bounds_and_widens(store, alice, names, tmp_path):
    path = tmp_path / "policy.json"
    path.write_text(policy(
        {"Effect": "Allow", "Action": ["s3:GetObject", "s3:ListBucket"],
         "Resource": ["arn:aws:s3:::access-*"]},
        {"Effect": "Deny", "Action": "*",
         "Resource": "arn:aws:s3:::access-*/secret*"}))
    key = "KEY" + names
    store.cli("user", "add", "reader-" + names, "--access-key", key,
              "--secret-key", "reader-secret", "--policy", str(path))
    reader = store.client(key, "reader-secret")
    alice.put_object(Bucket=names, Key="secret", Body=b"")
    assert code(reader.get_object, Bucket=names, Key="k") == "OK"
    assert code(reader.list_objects_v2, Bucket=names) == "OK"
    assert code(reader.get_object, Bucket=names, Key="secret") == \
        "AccessDenied"
    assert code(reader.put_object, Bucket=names, Key="x",
                Body=b"") == "AccessDenied"
    assert code(reader.create_bucket, Bucket="of-reader") == "AccessDenied"
    path.write_text("{}")
    done = store.cli("user", "policy", "reader-" + names, "--policy",
                     str(path), check=False)
    assert done.returncode != 0 and b"Statement" in done.stderr
    store.cli("user", "policy", "reader-" + names, "--clear")  # as any user
    assert code(reader.get_object, Bucket=names, Key="k") == "AccessDenied"
    assert code(reader.create_bucket, Bucket="of-reader") == "OK"


@pytest.mark.parametrize("headers, body, missing", [
    ({"x-amz-object-ownership": "ObjectWriter"}, b"",
     ["s3:PutBucketOwnershipControls"]),
    ({"x-amz-acl": "public-read"}, b"", ["s3:PutBucketAcl"]),
    ({"x-amz-bucket-object-lock-enabled": "true"}, b"",
     ["s3:PutBucketObjectLockConfiguration", "s3:PutBucketVersioning"]),
    ({}, b"<CreateBucketConfiguration><Tags><Tag><Key>a</Key><Value>b</Value>"
         b"</Tag></Tags></CreateBucketConfiguration>", ["s3:TagResource"]),
    ({"x-amz-acl": "private", "x-amz-bucket-object-lock-enabled": "false"},
     b"", []),
])
def test_what_a_new_bucket_is_to_be_needs_its_own_right(
        store, names, tmp_path, headers, body, missing):
    path = tmp_path / "policy.json"
    user, made = "maker-" + names, names + "-made"
    rights = ["s3:CreateBucket", "s3:ListBucket"]

    def allow_rights():
        path.write_text(policy({"Effect": "Allow", "Action": rights,
                                "Resource": "*"}))

    allow_rights()
    store.cli("user", "add", user, "--access-key", user, "--secret-key",
              "maker-secret", "--policy", str(path))
    maker = S3("127.0.0.1", store.port, user, "maker-secret")
    for right in missing:
        reply = maker.request("PUT", made, headers=headers, body=body)
        assert (reply.status, reply.code) == (403, "AccessDenied")
        assert f"perform {right} on".encode() in reply.body
        assert maker.request("HEAD", made).status == 404
        rights.append(right)
        allow_rights()
        store.cli("user", "policy", user, "--policy", str(path))
    assert maker.request("PUT", made, headers=headers, body=body).status == 200


def test_a_key_ends_at_once_and_a_user_with_its_last_bucket(store, names):
    user, key = "temp-" + names, "TEMP" + names
    store.cli("user", "add", user, "--access-key", key,
              "--secret-key", "temp-secret")
    temp = store.client(key, "temp-secret")
    temp.create_bucket(Bucket=user)
    assert store.cli("key", "list", user).stdout.split()[0] == key.encode()
    done = store.cli("user", "remove", user, check=False)
    assert done.returncode != 0 and b"owns buckets" in done.stderr
    store.cli("key", "remove", key)
    assert code(temp.list_buckets) == "InvalidAccessKeyId"
    store.client().delete_bucket(Bucket=user)
    store.cli("user", "remove", user)
    assert user.encode() not in store.cli("user", "list").stdout
    gone = store.cli("key", "list", user, check=False)
    assert gone.returncode == 1 and b"there is no such user" in gone.stderr


def test_a_secret_key_may_stand_in_a_file(store, names, tmp_path):
    path = tmp_path / "secret"
    path.write_text("filed-secret\n")
    for noun, name, key in (("user", "filed-" + names, "FILED" + names),
                            ("key", "filed-" + names, "AGAIN" + names)):
        store.cli(noun, "add", name, "--access-key", key,
                  "--secret-key-file", str(path))
        assert code(store.client(key, "filed-secret").list_buckets) == "OK"
    done = store.cli("user", "add", "dave", "--access-key", "DAVE",
                     "--secret-key", "long-enough", "--secret-key-file",
                     str(path), check=False)
    assert done.returncode == 2 and b"either" in done.stderr


def test_bad_users_and_keys_are_refused_by_field(store):
    for args, said in (
            (("user", "add", "x y"), b"name"),
            (("user", "add", "u" * 65), b"name"),
            (("user", "add", "alice"), b"alice"),
            (("user", "add", "dave", "--access-key", "DAVE"), b"secret key"),
            (("user", "add", "dave", "--access-key", "DA",
              "--secret-key", "long-enough"), b"access key"),
            (("user", "add", "dave", "--access-key", "DAVE",
              "--secret-key", "short"), b"secret key"),
            (("user", "add", "dave", "--access-key", KEYS["bob"][0],
              "--secret-key", "long-enough"), b"taken"),
            (("user", "remove", "dave"), b"no such user"),
            (("key", "add", "dave"), b"dave"),
            (("key", "remove", "NOKEY"), b"NOKEY")):
        done = store.cli(*args, check=False)
        assert done.returncode != 0, args
        assert said in done.stderr, (args, done.stderr)
    assert b"dave" not in store.cli("user", "list").stdout


def test_operators_commands_are_for_root(store):
    for name in ("alice", "bob"):
        key, secret = KEYS[name]
        for command in (("status",), ("user", "list"), ("key", "list", "bob")):
            done = run_godwit(*command, env={
                "GODWIT_ENDPOINT": store.endpoint, "AWS_ACCESS_KEY_ID": key,
                "AWS_SECRET_ACCESS_KEY": secret})
            assert done.returncode != 0, (name, command)
            assert "AccessDenied" in str(done.stderr), done.stderr


def test_users_outlive_a_restart(store, alice, names):
    store.stop()
    store.start()
    alice = store.client(*KEYS["alice"])
    assert alice.get_object(Bucket=names, Key="k")["Body"].read() == b"body"
