"""Goal: godwit bucket sets what it says, keeps what is not its own, and changes nothing when it refuses.

Method: boto3 and plain requests look at the bucket before and after."""
import json
import os
import pty
import subprocess
import uuid

import botocore.exceptions
import pytest

from rig.server import GODWIT, environment, last_values, run_godwit
from rig.util import eventually, refused

SUBS = "versioning", "object-lock", "encryption", "policy"


def local(server, *words):
    """With --data, and without credentials."""
    return run_godwit(*words, "--data", server.data)


def change(server, bucket, *options):
    done = local(server, "bucket", "set", bucket, *options, "--json")
    assert done.returncode == 0, done
    return json.loads(done.stdout), done.stderr


def state(server, bucket):
    replies = [server.raw().request("GET", bucket, query={sub: ""}) for sub in SUBS]
    shown = json.loads(local(server, "bucket", "show", bucket, "--json").stdout)
    return [r.body if r.status == 200 else r.status for r in replies], shown


def statement(bucket, **more):
    return {"Effect": "Allow", "Principal": "*", "Action": "s3:GetObject",
            "Resource": f"arn:aws:s3:::{bucket}/*", **more}


def put_policy(s3, bucket, statements, **more):
    s3.put_bucket_policy(Bucket=bucket, Policy=json.dumps(
        {"Version": "2012-10-17", "Statement": statements, **more}))


def policy(s3, bucket):
    return json.loads(s3.get_bucket_policy(Bucket=bucket)["Policy"])


def anonymous(server, path):
    return subprocess.run(["curl", "-s", "-o", os.devnull, "-w", "%{http_code}", server.endpoint + path],
                          capture_output=True, text=True, env=environment(), timeout=30).stdout


def test_versioning_and_object_lock(server, s3, bucket):
    assert change(server, bucket, "--versioning", "off")[0]["versioning"] == "off"
    assert "never removed" in change(server, bucket, "--versioning", "on")[1]
    assert s3.get_bucket_versioning(Bucket=bucket)["Status"] == "Enabled"
    assert change(server, bucket, "--versioning", "off")[0]["versioning"] == "suspended"
    shown, warnings = change(server, bucket, "--retention", "compliance:2y")
    assert (shown["versioning"], shown["object_lock"], shown["retention"]) == ("on", "on", "compliance:2y")
    assert "never be switched off" in warnings and "not even root" in warnings
    assert change(server, bucket, "--object-lock", "on") == (shown, "")

    def rule():
        return s3.get_object_lock_configuration(Bucket=bucket)["ObjectLockConfiguration"].get("Rule")
    assert rule() == {"DefaultRetention": {"Mode": "COMPLIANCE", "Years": 2}}
    assert change(server, bucket, "--retention", "Governance:30d")[1] == ""
    assert rule() == {"DefaultRetention": {"Mode": "GOVERNANCE", "Days": 30}}
    version = s3.put_object(Bucket=bucket, Key="kept", Body=b"x")["VersionId"]
    assert change(server, bucket, "--retention", "off")[0]["object_lock"] == "on" and rule() is None
    with refused(403):
        s3.delete_object(Bucket=bucket, Key="kept", VersionId=version)
    before = state(server, bucket)
    for option in "--versioning", "--object-lock":
        done = local(server, "bucket", "set", bucket, option, "off", "--public-read", "on", "--ec", "2+1")
        assert done.returncode == 1 and "Object Lock" in done.stderr
    assert state(server, bucket) == before


def test_encryption(server, s3, bucket):
    def used():
        reply = s3.put_object(Bucket=bucket, Key="k", Body=b"x")
        return reply.get("ServerSideEncryption"), reply.get("SSEKMSKeyId", "").rpartition("/")[2]
    change(server, bucket, "--encryption", "on")
    assert used() == ("AES256", "")
    server.cli("kms", "add", "pay")
    change(server, bucket, "--kms-key", "pay")
    assert change(server, bucket, "--encryption", "on")[0]["kms_key"] == "pay"
    assert used() == ("aws:kms", "pay")
    assert "encryption   on, with the key pay\n" in local(server, "bucket", "show", bucket).stdout
    change(server, bucket, "--encryption", "off")
    assert used() == (None, "")
    server.cli("kms", "disable", "pay")
    assert "disabled" in local(server, "bucket", "set", bucket, "--kms-key", "pay").stderr


def test_public_reading_keeps_the_other_statements(server, s3, bucket):
    for key in "a", "secret":
        s3.put_object(Bucket=bucket, Key=key, Body=b"x")
    assert "anyone" in change(server, bucket, "--public-read", "on")[1]
    assert [anonymous(server, f"/{bucket}/{key}") for key in ("a", "")] == ["200", "403"]
    change(server, bucket, "--public-read", "off")
    with refused(404, "NoSuchBucketPolicy"):
        policy(s3, bucket)
    deny = statement(bucket, Sid="Mine", Effect="Deny", Resource=f"arn:aws:s3:::{bucket}/secret")
    office = statement(bucket, Condition={"IpAddress": {"aws:SourceIp": "192.0.2.0/24"}})
    for others in deny, [deny, office]:  # one statement needs no list
        put_policy(s3, bucket, others, Id="é\"")
        listed = others if isinstance(others, list) else [others]
        for _ in range(2):
            change(server, bucket, "--public-read", "on")
            assert policy(s3, bucket)["Statement"] == [*listed, statement(bucket, Sid="GodwitAnyOwner")]
        assert [anonymous(server, f"/{bucket}/{key}") for key in ("a", "secret")] == ["200", "403"]
        change(server, bucket, "--public-read", "off")
        assert policy(s3, bucket) == {"Version": "2012-10-17", "Id": "é\"", "Statement": listed}
        assert anonymous(server, f"/{bucket}/a") == "403"


def test_a_bucket_that_stays_public_is_no_success(server, s3, bucket):
    wider = statement(bucket, Action=["s3:GetObject", "s3:PutObject"])
    put_policy(s3, bucket, [statement(bucket, Sid="x", Principal={"AWS": ["*"]}), wider])
    done = local(server, "bucket", "set", bucket, "--public-read", "off")
    assert done.returncode == 1 and "still public" in done.stderr
    assert policy(s3, bucket)["Statement"] == [wider]
    s3.delete_bucket_policy(Bucket=bucket)
    s3.delete_public_access_block(Bucket=bucket)
    s3.put_bucket_acl(Bucket=bucket, ACL="public-read")
    assert state(server, bucket)[1]["public_otherwise"]
    s3.put_public_access_block(Bucket=bucket, PublicAccessBlockConfiguration={"RestrictPublicBuckets": True})
    assert "public access block" in local(server, "bucket", "set", bucket, "--public-read", "on").stderr


def test_a_refusal_changes_nothing(server, bucket):
    before = state(server, bucket)
    good = "--public-read", "on", "--encryption", "on", "--object-lock", "on", "--compression", "zstd"
    for bad, why in [("--versioning maybe", "not on or off"), ("--versioning off", "needs versioning"),
                     ("--retention 30d", "a mode and a period"), ("--kms-key none", "no key none"),
                     ("--kms-key a<b", "not the name of a key"), ("--compression gzip", "zstd or off"),
                     ("--ec 9", "ec: 9"), ("--force", "it belongs to rm"),
                     *((f"--retention governance:{period}", "days or years")
                       for period in ("30", "6m", "36h", "0d", "101y", "1.5d", ""))]:
        for verb, name in ("set", bucket), ("add", "never-made"):
            done = local(server, "bucket", verb, name, *last_values([*good, *bad.split()]))
            assert done.returncode != 0 and why in done.stderr, (bad, done)
    assert state(server, bucket) == before
    assert "never-made" not in local(server, "bucket", "ls").stdout


def test_an_owner_sets_what_she_may(server, tmp_path):
    (tmp_path / "policy").write_text(json.dumps({"Version": "2012-10-17", "Statement": [
        {"Effect": "Allow", "Action": "s3:*", "Resource": "*"},
        {"Effect": "Deny", "Action": "s3:PutBucketObjectLockConfiguration", "Resource": "*"}]}))
    made = json.loads(server.cli("account", "add", "tenant", "--policy", str(tmp_path / "policy"),
                                 "--json").stdout)
    keys = {"AWS_ACCESS_KEY_ID": made["access_key"], "AWS_SECRET_ACCESS_KEY": made["secret_key"]}
    shown = server.cli("bucket", "add", "hers", "--encryption", "on", env=keys).stdout.decode()
    assert "ec           unknown\n" in shown and "encryption   on\n" in shown
    before = state(server, "hers")
    for more in ("--object-lock", "on"), ("--compression", "zstd"):
        done = server.cli("bucket", "set", "hers", "--public-read", "on", *more, env=keys, check=False)
        assert done.returncode == 1 and state(server, "hers") == before, done


@pytest.mark.parametrize("answer, lock", [(b"n\n", "off"), (b"y\n", "on")])
def test_a_terminal_is_asked(server, bucket, answer, lock):
    keyboard, terminal = pty.openpty()
    os.write(keyboard, answer)
    done = subprocess.run([GODWIT, "bucket", "set", bucket, "--object-lock", "on", "--data", server.data],
                          stdin=terminal, capture_output=True, timeout=60)
    os.close(keyboard)
    os.close(terminal)
    shown = state(server, bucket)[1]
    assert b"[y/N]" in done.stderr and (shown["object_lock"], shown["versioning"]) == (lock, lock)


def test_ls_add_and_rm(server, s3):
    assert local(server, "bucket", "create", "s3://list").returncode == 0
    assert "already exists" in local(server, "bucket", "add", "list").stderr
    assert local(server, "bucket", "list").stdout == server.cli("ls").stdout.decode()
    s3.put_object(Bucket="list", Key="k", Body=b"x")
    assert "not empty" in local(server, "bucket", "remove", "list").stderr
    assert local(server, "bucket", "rm", "list", "--force").returncode == 0
    assert "s3://list\n" not in local(server, "bucket", "ls").stdout


def test_the_key_of_the_data_folder_reaches_no_object(server, s3, bucket):
    s3.put_object(Bucket=bucket, Key="k", Body=b"x")
    with open(os.path.join(server.data, "control"), encoding="utf-8") as file:
        control = server.client(*(line.split()[-1] for line in file if line.startswith("aws_")))
    control.get_bucket_acl(Bucket=bucket)
    for call, more in [("list_objects", {}), ("list_objects_v2", {}), ("list_object_versions", {}),
                       ("delete_objects", {"Delete": {"Objects": [{"Key": "k"}]}}),
                       *((name, {"Key": "k"}) for name in (
                           "get_object", "put_object", "delete_object", "get_object_acl"))]:
        with pytest.raises(botocore.exceptions.ClientError, match="InvalidAccessKeyId"):
            getattr(control, call)(Bucket=bucket, **more)


def test_replication_needs_only_godwit(server, make_server, tmp_path):
    far = make_server()
    (tmp_path / "secret").write_text(far.credentials[1])
    for store, line in [
            (far, "bucket add linked --versioning on"), (server, "bucket add linked --versioning on"),
            (server, f"remote add far --url {far.endpoint} --access-key {far.credentials[0]} "
                     f"--secret-key-file {tmp_path}/secret"),
            (server, "link add linked far")]:
        done = local(store, *line.split())
        assert done.returncode == 0, done
    server.cli("cp", str(tmp_path / "secret"), "s3://linked/k")
    eventually(lambda: far.cli("cat", "s3://linked/k", check=False).stdout == far.credentials[1].encode())
    assert "is replicated" in local(server, "bucket", "set", "linked", "--versioning", "off").stderr
    assert local(server, "link", "rm", "linked").returncode == 0


@pytest.fixture
def user_with(server, tmp_path):
    """Returns a function that makes a user with just the given S3 rights, and returns its godwit."""
    def make(*rights):
        (tmp_path / "rights").write_text(json.dumps({"Version": "2012-10-17", "Statement": [
            {"Effect": "Allow", "Action": [f"s3:{right}" for right in rights], "Resource": "*"}]}))
        made = json.loads(server.cli("user", "add", uuid.uuid4().hex, "--account", "root",
                                     "--policy", str(tmp_path / "rights"), "--json").stdout)
        keys = {"AWS_ACCESS_KEY_ID": made["access_key"], "AWS_SECRET_ACCESS_KEY": made["secret_key"]}
        return lambda *words, check=True: server.cli(*words, env=keys, check=check)
    return make


def test_public_reading_changes_with_only_the_rights_on_the_policy(server, s3, bucket, user_with):
    rights = "GetBucketPolicy", "PutBucketPolicy", "DeleteBucketPolicy"
    godwit = user_with(*rights)
    s3.put_object(Bucket=bucket, Key="a")
    assert b"not checked" in godwit("bucket", "set", bucket, "--public-read", "on").stderr
    assert anonymous(server, f"/{bucket}/a") == "200"
    done = godwit("bucket", "set", bucket, "--public-read", "off", check=False)
    assert done.returncode == 1 and b"ACLs may still admit everyone" in done.stderr
    assert anonymous(server, f"/{bucket}/a") == "403"
    s3.put_bucket_acl(Bucket=bucket, ACL="public-read")
    user_with(*rights, "*BucketPublicAccessBlock")("bucket", "set", bucket, "--public-read", "off")
    assert anonymous(server, f"/{bucket}/") == "403"


def test_a_setting_that_is_replaced_whole_needs_no_right_to_read(server, bucket, user_with):
    officer, versioner = user_with("PutBucketObjectLockConfiguration"), user_with("PutBucketVersioning")
    assert officer("bucket", "set", bucket, "--retention", "governance:1d", check=False).returncode == 1
    for word, shown in ("on", "on"), ("off", "suspended"), ("on", "on"):
        versioner("bucket", "set", bucket, "--versioning", word)
        assert state(server, bucket)[1]["versioning"] == shown
    for retention in "governance:1d", "governance:9d":
        officer("bucket", "set", bucket, "--retention", retention)
        assert state(server, bucket)[1]["retention"] == retention


def test_a_setting_that_is_changed_in_part_needs_the_right_to_read(server, bucket, user_with):
    change(server, bucket, "--retention", "governance:1d", "--encryption", "on")
    before = state(server, bucket)
    godwit = user_with("Put*", "DeleteBucketPolicy")
    for words in "--object-lock on", "--retention off", "--encryption off", "--public-read on":
        done = godwit("bucket", "set", bucket, *words.split(), check=False)
        assert done.returncode == 1 and b"read the bucket's" in done.stderr and state(server, bucket) == before


def test_a_new_bucket_needs_no_right_to_read(server, user_with):
    user_with("CreateBucket", "PutBucketVersioning", "PutEncryptionConfiguration")(
        "bucket", "add", "unread", "--versioning", "on", "--encryption", "on")
    shown = state(server, "unread")[1]
    assert (shown["versioning"], shown["encryption"]) == ("on", "on")


@pytest.mark.parametrize("versioning", [None, "Enabled", "Suspended"])
def test_rb_without_the_right_to_read_versioning(s3, bucket, user_with, versioning):
    s3.put_object(Bucket=bucket, Key="a")
    if versioning:
        s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": versioning})
    rights = "ListBucket", "DeleteObject", "DeleteBucket"
    assert user_with(*rights)("rb", "--force", f"s3://{bucket}", check=False).returncode == 1
    godwit = user_with(*rights, "GetObject")
    for dry in ["--dry-run"], []:
        done = godwit("rb", "--force", *dry, f"s3://{bucket}", check=False)
        assert done.returncode == (1 if versioning else 0), done
    if versioning:
        assert b"nothing was removed" in done.stderr
        s3.head_object(Bucket=bucket, Key="a")
    else:
        assert bucket not in [b["Name"] for b in s3.list_buckets()["Buckets"]]
