"""Goal: the audit entry of a change has its true time, and says what changed without secrets or people's data.

Method: each change is made between two readings of the clock, in a catalogue with partitions.
"""
import json
import time

import boto3

from rig.access.iam_client import iam_of
from rig.s3.s3http import S3
from rig.util import eventually

PRIVATE = "mrs-miller"


def test_a_change_has_its_time_and_its_words(make_server, tmp_path):
    s = make_server("--partitions", "2")
    iam, expected = iam_of(s), []
    (tmp_path / "access").write_text(json.dumps({"Version": "2012-10-17", "Statement": [
        {"Effect": "Deny", "Action": ["s3:GetObject"] * 40, "Resource": f"arn:aws:s3:::files/{PRIVATE}"}]}))
    (tmp_path / "rules").write_text(json.dumps({"version": 1, "bucket": "files", "rules": [
        {"name": PRIVATE, "prefix": PRIVATE, "retention": {"hold": True}}]}))
    for change, operation, words in [
        (f"user add ann --account root --access-key anns0access0key00 --secret-key {PRIVATE}", "USER_PUT", "created=true"),
        ("user policy /ann --attach consoleAdmin", "USER_PUT", " attached=consoleAdmin"),
        ("user policy /ann --detach consoleAdmin", "USER_PUT", " detached=consoleAdmin"),
        (f"user policy /ann --policy {tmp_path}/access", "USER_PUT", "denies=s3:GetObject more=true"),
        (lambda: iam.tag_user(UserName="ann", Tags=[{"Key": PRIVATE, "Value": PRIVATE}]), "USER_PUT", " set=tag"),
        (lambda: iam.update_access_key(UserName="ann", AccessKeyId="anns0access0key00", Status="Inactive"), "", "disabled"),
        ("key add /ann --expires 1d", "KEY_SET", "created=true expires_ms="),
        ("key rm anns0access0key00", "KEY_REMOVE", "access_key=anns0access0key00"),
        ("user rm /ann", "USER_REMOVE", "name=/ann"),
        ("mb files", "BUCKET_CREATE", ""),
        ("bucket set files --public-read on", "BUCKET_CONFIG", "allows_anyone=s3:GetObject"),
        ("bucket set files --versioning on", "BUCKET_CONFIG", "state=enabled"),
        (f"policy apply {tmp_path}/rules", "BUCKET_CONFIG", "rule=1 hold=on"),
        ("rb files", "BUCKET_DELETE", ""),
        ("audit level writes", "AUDIT_SETTINGS", "level=writes"),
    ]:
        began_ms = time.time_ns() // 10**6
        change() if callable(change) else s.cli(*change.split())
        expected.append((operation, words, began_ms, time.time_ns() // 10**6))
    text = s.cli("audit", "ls", "--json").stdout.decode()
    assert PRIVATE not in text
    log = [json.loads(line) for line in text.splitlines()]
    for operation, words, began_ms, ended_ms in expected:
        found = [(e["operation"], e["detail"]) for e in log if began_ms <= e["time_ms"] <= ended_ms]
        assert any(operation in name and words in detail for name, detail in found), (operation, words, found)
    s.cli("audit", "verify")


def test_credentials_that_no_longer_work_are_found_by_their_holder(make_server):
    s = make_server("--minio-admin")
    attempts = []

    def attempt(user, key, secret, *headers):
        reply = S3("127.0.0.1", s.port, key, secret).request("GET", path="/files/a", headers=list(headers))
        assert (reply.status, reply.code) == (403, "InvalidAccessKeyId") and f"/{user}".encode() not in reply.body
        attempts.append((user, key))

    def found(*more):
        return [e for e in map(json.loads, s.cli("audit", "ls", "--json", *more).stdout.splitlines()) if e["denied"]]

    for user in "ann", "bob", "joe", "eve":
        s.cli(*f"user add {user} --account root --access-key the0access0key0of0{user} --secret-key {PRIVATE}".split())
    session = boto3.client("sts", endpoint_url=s.endpoint, region_name="us-east-1",
                           aws_access_key_id="the0access0key0of0eve",
                           aws_secret_access_key=PRIVATE).get_session_token()["Credentials"]
    iam_of(s).update_access_key(UserName="ann", AccessKeyId="the0access0key0of0ann", Status="Inactive")
    assert s.raw().request("PUT", path="/minio/admin/v3/set-user-status",
                           query={"accessKey": "bob", "status": "disabled"}).status == 200
    s.cli("key", "rotate", "the0access0key0of0joe", "--old-for", "0s")
    s.cli("user", "rm", "/eve")
    attempt("ann", "the0access0key0of0ann", PRIVATE)
    attempt("bob", "the0access0key0of0bob", PRIVATE)
    attempt("joe", "the0access0key0of0joe", PRIVATE)
    attempt("eve", session["AccessKeyId"], session["SecretAccessKey"], ("x-amz-security-token", session["SessionToken"]))
    attempt("nobody", PRIVATE, PRIVATE)
    eventually(lambda: len(found()) == len(attempts))
    for user, key in attempts[:-1]:
        entry, = found("--user", f"/{user}")
        assert (entry["user"], entry["access_key"], entry["rule"]) == ("", key, "signature")
        assert entry["detail"].startswith(f"key_of=/{user} ") and "not exist" not in entry["detail"]
    assert PRIVATE not in json.dumps(found())


def test_the_entry_of_an_accounts_kind_names_it(make_server):
    s = make_server()
    s.cli("account", "add", "shop")
    for kind in "colleague", "tenant":
        s.cli("account", "kind", "shop", kind)
        assert f"ACCOUNT_TERMS  name=shop account_kind={kind}\n" in s.cli("audit", "ls").stdout.decode()


def test_an_account_is_told_from_roots_user_of_that_name(make_server):
    s = make_server()

    def found(name):
        return {json.loads(line)["user"] for line in s.cli("audit", "ls", "--json", "--user", name).stdout.splitlines()}

    def be_denied(key, *more):
        s.cli("user", "add", "ann", "--access-key", key, "--secret-key", PRIVATE, *more)
        assert S3("127.0.0.1", s.port, key, PRIVATE).request("GET", path="/-/audit").status == 403
        s.cli("audit", "verify")  # which has the entry written

    be_denied("the0key0of0the0user", "--account", "root")
    assert found("ann") == {"/ann"}
    be_denied("the0key0of0the0account")
    assert (found("ann"), found("/ann")) == ({"ann"}, {"/ann"})


def test_an_export_says_why_it_takes_no_link(make_server, tmp_path):
    (tmp_path / "earlier").write_text("earlier")
    (tmp_path / "latest").symlink_to("earlier")
    done = make_server().cli("audit", "export", str(tmp_path / "latest"), check=False)
    assert done.returncode == 1 and b"name a new file, or use - to write to a pipe" in done.stderr
    assert (tmp_path / "earlier").read_text() == "earlier"
