"""Goal: a restore undoes no revocation, in whatever way a right was taken away.

Method: one user for each way. Each restore removes the catalogue that it has set aside.
"""
import json

from rig.access.revoking import DENIED, GONE, add_user, answer, iam, keys_of
from rig.edge.edge_device import Device, edge, tls_server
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

    # A mistaken removal can be undone on request, and the next restore does not repeat it.
    for how in ["--revive-users"], []:
        restore(s, tmp_path / "second", how=how)
        assert [name for name in expected if answer(s, keys_of(name)) != "OK"] == ["/promoted"], how


def test_what_is_carried_over_gives_nobody_a_new_right(make_server, tmp_path):
    s = make_server()
    users = iam(s)
    s.client().create_bucket(Bucket="bkt")
    effects = {"renamed": "Deny", "moved": "Deny", "gone": "Allow"}
    for name, effect in effects.items():
        add_user(s, "/" + name, granted=effect == "Deny")
    s.client().put_bucket_policy(Bucket="bkt", Policy=json.dumps({"Statement": [
        {"Effect": effect, "Principal": {"AWS": users.get_user(UserName=name)["User"]["Arn"]},
         "Action": "s3:ListBucket", "Resource": "arn:aws:s3:::bkt"} for name, effect in effects.items()]}))
    add_user(s, "grouped")
    s.client(*keys_of("grouped")).create_bucket(Bucket="own")
    s.cli("user", "policy", "grouped", "--policy", "writeonly")
    s.cli("catalogue", "backup", "--output", str(tmp_path / "backup"))

    users.update_user(UserName="renamed", NewUserName="other", NewPath="/too/")
    users.update_user(UserName="moved", NewPath="/elsewhere/")
    s.cli("user", "rm", "/gone")
    s.cli("group", "add", "writers", "--policy", "writeonly")
    s.cli("group", "add", "writers", "grouped")
    s.cli("user", "policy", "grouped", "--clear")
    restore(s, tmp_path / "backup")
    add_user(s, "/gone", granted=False)
    own = answer(s, keys_of("grouped"), bucket="own")
    assert [answer(s, keys_of(name)) for name in effects] + [own] == [DENIED] * 4


def test_a_revoked_device_stays_revoked(tmp_path):
    with tls_server() as s:
        s.client().create_bucket(Bucket="bkt")
        for name in ("kept", "removed", "stolen"):
            Device(s, name, "bkt").close()
        s.cli("catalogue", "backup", "--output", str(tmp_path / "backup"), "--ca", s.tls_ca)
        edge(s, "revoke", "stolen")
        edge(s, "rm", "removed")
        for _ in range(2):
            restore(s, tmp_path / "backup", "--ca", s.tls_ca)
            devices = json.loads(edge(s, "ls", "--json"))["devices"]
            assert [device["state"] for device in devices] == ["enrolled", "revoked", "revoked"]
