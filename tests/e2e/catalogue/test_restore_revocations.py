"""Goal: a restore undoes no revocation, in whatever way a right was taken away.

Method: one user for each way. Each restore removes the catalogue that it has set aside.
"""
import json

from rig.access.revoking import DENIED, GONE, add_user, answer, iam, keys_of
from rig.remotes.link_ends import restore

DENY = json.dumps({"Version": "2012-10-17", "Statement": [{"Effect": "Deny", "Action": "s3:*", "Resource": "*"}]})


def test_what_was_revoked_stays_revoked_and_what_was_granted_is_lost(make_server, tmp_path):
    s = make_server()
    users = iam(s)
    s.client().create_bucket(Bucket="bkt")
    expected = {"removed": GONE, "owner": GONE, "/keyless": GONE, "/inactive": GONE, "cleared": DENIED,
                "/detached": DENIED, "/denied": DENIED, "/confined": DENIED, "member": DENIED,
                "/promoted": DENIED, "rekeyed": "SignatureDoesNotMatch", "/renamed": "OK", "same": "OK"}
    for name in expected:
        add_user(s, name, granted=name not in ("member", "/promoted"))
    s.cli("group", "add", "staff", "--policy", "readwrite")
    s.cli("group", "add", "staff", "member")
    s.client(*keys_of("owner")).create_bucket(Bucket="owned")
    s.cli("catalogue", "backup", "--output", str(tmp_path / "first"))
    add_user(s, "/brief")
    s.cli("catalogue", "backup", "--output", str(tmp_path / "second"))

    s.client().delete_bucket(Bucket="owned")
    for name in ("removed", "owner", "/brief"):
        s.cli("user", "rm", name)
    s.cli("key", "rm", "KEYLESS")
    s.cli("key", "rm", "REKEYED")
    s.cli("key", "add", "rekeyed", "--access-key", "REKEYED", "--secret-key", "another-secret")
    s.cli("user", "policy", "cleared", "--clear")
    s.cli("user", "policy", "/detached", "--detach", "readwrite")
    s.cli("user", "policy", "/promoted", "--attach", "readwrite")
    s.cli("group", "rm", "staff", "member")
    users.update_access_key(UserName="inactive", AccessKeyId="INACTIVE", Status="Inactive")
    users.update_user(UserName="renamed", NewUserName="other")
    deny = users.create_policy(PolicyName="nothing", PolicyDocument=DENY)["Policy"]["Arn"]
    users.attach_user_policy(UserName="denied", PolicyArn=deny)
    users.create_group(GroupName="outside")
    users.attach_group_policy(GroupName="outside", PolicyArn=deny)
    users.add_user_to_group(GroupName="outside", UserName="confined")

    # After the first restore, only the ledger knows that the user "brief" was removed.
    expected["/brief"] = GONE
    for backup in ("first", "second"):
        restore(s, tmp_path / backup)
        assert {name: answer(s, keys_of(name)) for name in expected} == expected, backup
        assert answer(s, ("REKEYED", "another-secret")) == "OK"
        assert b"owner" in s.cli("user", "ls").stdout
