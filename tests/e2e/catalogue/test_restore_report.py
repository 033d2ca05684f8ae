"""Goal: a restore names the lifted restrictions that it brings back, and those that it leaves lifted."""
import json

from rig.access.revoking import DENIED, add_user, answer, keys_of
from rig.remotes.link_ends import restore


def test_it_names_what_returns_and_what_is_lost(make_server, tmp_path):
    s = make_server()
    for name in "bkt", "empty", "public":
        s.client().create_bucket(Bucket=name)
    add_user(s, "/ann")
    s.cli("bucket", "set", "public", "--public-read", "on")
    s.cli("limit", "set", "s3://bkt", "--objects", "5")
    s.cli("kms", "add", "payroll")
    s.cli("kms", "disable", "payroll")
    s.cli("catalogue", "backup", "--output", str(tmp_path / "backup"))
    s.cli("key", "add", "/ann", "--access-key", "SECOND", "--secret-key", "second-secret")
    s.cli("limit", "rm", "s3://bkt")
    s.cli("kms", "enable", "payroll")
    for name in "empty", "public":
        s.client().delete_bucket(Bucket=name)
    said = restore(s, tmp_path / "backup").stdout
    lines = [line for line in said.splitlines() if line.startswith("  ")]
    expected = ("new access keys that are lost: 1 (SECOND)", "removed limits that apply again: 1 (",
                "disabled again: 1 (payroll)", "buckets that return: 2 (empty, public)", "make them public: 1 (public)")
    assert len(lines) == len(expected) and all(part in said for part in expected), said


def test_a_lifted_restriction_returns_or_is_named(make_server, tmp_path):
    s = make_server()
    deny = tmp_path / "deny"
    deny.write_text(json.dumps({"Statement": [{"Effect": "Deny", "Action": "s3:*", "Resource": "*"}]}))
    for name, policy in ("cleared", "readonly"), ("narrowed", "readwrite"), ("left", None), ("freed", None):
        key, secret = keys_of(name)
        s.cli("account", "add", name, "--access-key", key, "--secret-key", secret,
              *(("--policy", policy) if policy else ()))
    for name in "/ann", "barred":
        add_user(s, name)
    for group, policy, members in (("readers", "readonly", ("narrowed", "left", "freed")),
                                   ("/outside", deny, ("/ann",)), ("blocked", deny, ("barred",))):
        s.cli("group", "add", group, "--policy", str(policy))
        for member in members:
            s.cli("group", "add", group, member)
    s.cli("catalogue", "backup", "--output", str(tmp_path / "backup"))
    s.cli("group", "rm", "readers", "freed")
    for name in "cleared", "narrowed", "freed":
        s.cli("user", "policy", name, "--clear")
    s.cli("group", "policy", "blocked", "--clear")
    s.cli("group", "rm", "readers", "left")
    s.cli("group", "rm", "/outside", "/ann")
    s.cli("group", "rm", "/outside")
    said = restore(s, tmp_path / "backup").stdout
    for name in "cleared", "narrowed", "left", "barred":
        assert answer(s, keys_of(name), "PUT", name) == DENIED, name
    assert "restriction of the backup: 2 (/ann in /outside, freed)" in said, said
