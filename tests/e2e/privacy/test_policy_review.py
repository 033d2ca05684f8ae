"""Goal: a policy can be reviewed without the right to apply it, slips in it are pointed out, and the audit log has
the attempts that a lock refuses.

Method: one server, with a bucket for each test.
"""
import json
import subprocess

import pytest

from rig.s3.s3http import S3
from rig.server import GODWIT, environment
from rig.util import eventually

PRIVATE = "mrs-miller"
UNSEALED = {"name": "all", "privacy": {"sealing": "cluster"}}


def document(bucket, *rules):
    return {"version": 1, "bucket": bucket, "rules": rules}


def written(path, value):
    path.write_text(json.dumps(value))
    return str(path)


def allow(*actions, **more):
    return {"Effect": "Allow", "Action": actions, "Resource": "*", **more}


READER = allow("godwit:AdminPolicy")
OWN_FOLDER = allow("s3:ListBucket*", Condition={"StringLike": {"s3:prefix": "own/*"}})


@pytest.mark.parametrize("name, statements, is_versioned, sees", [
    ("reader", [READER], False, False),
    ("folder", [READER, OWN_FOLDER], False, False),
    ("lister", [READER, allow("s3:ListBucket")], False, True),
    ("newest", [READER, allow("s3:ListBucket")], True, False),
    ("versions", [READER, allow("s3:ListBucketVersions")], True, True),
    ("changer", [allow("godwit:AdminPolicyPut")], True, True)])
def test_a_dry_run_tells_a_reader_only_of_what_it_may_list(server, s3, tmp_path, name, statements, is_versioned, sees):
    bucket, keys = f"review-{name}", (f"key-of-{name}", f"secret-of-{name}")
    s3.create_bucket(Bucket=bucket)
    if is_versioned:
        s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": "Enabled"})
    for number in range(2):
        s3.put_object(Bucket=bucket, Key=f"{PRIVATE}/{number}", Body=b"x")
    server.cli("user", "add", name, "--account", "root", "--access-key", keys[0], "--secret-key", keys[1],
               "--policy", written(tmp_path / "rights", {"Version": "2012-10-17", "Statement": statements}))
    env = {f"{lead}_{part}": value for lead in ("AWS", "GODWIT")
           for part, value in zip(("ACCESS_KEY_ID", "SECRET_ACCESS_KEY"), keys)}
    path = written(tmp_path / "rules", document(bucket, UNSEALED))
    done = server.cli("policy", "dry-run", path, env=env, text=True)
    assert (PRIVATE in done.stdout, "of 2 versions" in done.stdout) == (sees, sees)
    assert ("s3:ListBucketVersions" in done.stderr) != sees

    root = server.raw()
    reply = S3(root.host, root.port, *keys).request(
        "POST", path="/-/policy", query={"dry-run": "", "slice": "1"},
        body=json.dumps(document(bucket, UNSEALED)).encode())
    assert (reply.status, PRIVATE.encode() in reply.body, "versions" in json.loads(reply.body)) == (200, sees, sees)
    assert (server.cli("policy", "apply", path, env=env, check=False).returncode == 0) == (name == "changer")


def test_what_a_lock_refuses_is_logged_as_denied(server, s3, tmp_path):
    def rules(minimum):
        return document("trades", {"name": "law", "retention": {"minimum": minimum, "mode": "compliance"}})

    def denials():
        log = map(json.loads, server.cli("audit", "ls", "--json", "--bucket", "trades").stdout.splitlines())
        return {(entry["operation"], entry["rule"]) for entry in log if entry["denied"]}

    s3.create_bucket(Bucket="trades")
    server.cli("policy", "apply", written(tmp_path / "long", rules("6y")))
    for words in (("policy", "apply", written(tmp_path / "short", rules("1d"))), ("policy", "rm", "trades"),
                  ("apply", written(tmp_path / "store", {"buckets": {"trades": {"policy": rules("1d")}}}))):
        assert server.cli(*words, check=False).returncode != 0, words
    assert server.raw().request("PUT", "trades", query={"versioning": ""}, body=(
        b"<VersioningConfiguration><Status>Suspended</Status></VersioningConfiguration>")).status == 409
    eventually(lambda: denials() == {
        (name, "lock") for name in ("AdminPolicyPut", "AdminPolicyRemove", "AdminApply", "PutBucketVersioning")})


def test_slips_are_pointed_out(server, s3, tmp_path):
    def dry_run(**rule):
        done = server.cli("policy", "dry-run", written(tmp_path / "rules", document("slips", {"name": "r", **rule})), text=True)
        return done.stdout + done.stderr

    s3.create_bucket(Bucket="slips")
    s3.put_object(Bucket="slips", Key="none", Body=b"x")
    s3.put_object(Bucket="slips", Key="care", Body=b"x", Metadata={"purpose": "care"})
    assert "1 versions have no allowed purpose" in dry_run(privacy={"purpose": ["care"]})
    assert "is one value" in dry_run(privacy={"purpose": ["care, billing"]})
    assert "is an ARN" in dry_run(privacy={"sealing": "cluster", "may_open": ["arn:aws:iam::123456789012:user/ann"]})
    assert b"in the future" in server.cli("audit", "ls", "--since", "2999-01-01").stderr


def test_a_policy_comes_from_a_pipe():
    done = subprocess.run([GODWIT, "policy", "check", "-", "--json"], input=json.dumps(document("piped", UNSEALED)),
                          env=environment(), capture_output=True, text=True, check=True, timeout=60)
    assert json.loads(done.stdout)["bucket"] == "piped"
