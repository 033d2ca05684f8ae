"""Goal: a restore names what it brings back, and how the access differs from the backup's."""
from rig.access.revoking import add_user
from rig.remotes.link_ends import restore


def test_it_names_what_returns_and_what_differs(make_server, tmp_path):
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
    expected = ("keys that only the newer state has: 1 (SECOND)", "removed limits that apply again: 1 (",
                "disabled or enabled: 1 (payroll)", "buckets that return: 2 (empty, public)")
    assert len(lines) == len(expected) and all(part in said for part in expected), said
