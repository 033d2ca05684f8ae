"""Goal: during a change of keys, every command that opens objects uses each --identity, and protects each file."""
import re

import pytest

from rig.edge.proxy import Proxy

NAMES = ("old", "new")
BOTH = ("--identity", "keys/old", "--identity", "new.key")


@pytest.fixture
def godwit(server, bucket, tmp_path):
    """The objects "old" and "new" hold their names, and are sealed to one key each."""
    def run(*words, **more):
        return server.cli(*words, cwd=tmp_path, text=True, **more)

    (tmp_path / "keys").mkdir()
    for name, file in zip(NAMES, BOTH[1::2]):
        (tmp_path / name).write_text(name)
        (tmp_path / file).write_text(run("identity", "add").stdout)
        recipient = re.search(r"age1\w+", run("identity", "show", file).stdout)[0]
        run("seal", "--recipient", recipient, name, "--output", name + ".sealed")
        run("cp", name + ".sealed", f"s3://{bucket}/{name}")
    return run


def test_each_identity_opens_its_objects(server, godwit, bucket, tmp_path):
    godwit("cp", "-r", *BOTH, f"s3://{bucket}/", "copied/")
    godwit("sync", *BOTH, f"s3://{bucket}/", "synced/")
    with Proxy(server, tmp_path, tmp_path / BOTH[1], "--identity", tmp_path / BOTH[3]) as proxy:
        for name in NAMES:
            godwit("open", *BOTH, name + ".sealed", "--output", name + ".opened")
            assert {(tmp_path / file).read_text() for file in (f"copied/{name}", f"synced/{name}", f"{name}.opened")} == {name}
            assert godwit("cat", *BOTH, f"s3://{bucket}/{name}").stdout == name
            assert proxy.s3.get_object(Bucket=bucket, Key=name)["Body"].read().decode() == name


def test_no_identity_file_is_replaced_or_removed(godwit, bucket):
    for file in BOTH[1::2]:
        for words in ("cp", f"s3://{bucket}/old", file), ("open", "old.sealed", "--output", file):
            assert "it is the identity file" in godwit(*words, *BOTH, check=False).stderr
    assert "holds the identity file" in godwit("sync", "--delete", *BOTH, f"s3://{bucket}/", "keys/", check=False).stderr


@pytest.mark.parametrize("file", ["missing.key", "keys", "empty", "old", "crowded.key"])
def test_every_identity_file_must_be_usable(godwit, bucket, tmp_path, file):
    (tmp_path / "empty").touch()
    (tmp_path / "crowded.key").write_text((tmp_path / "keys/old").read_text() * 64)
    done = godwit("cat", "--identity", "new.key", "--identity", file, "--identity", "new.key", f"s3://{bucket}/new", check=False)
    assert done.returncode != 0 and file in done.stderr and done.stdout == "", done


def test_a_private_key_in_the_place_of_a_file_is_not_shown(godwit, bucket, tmp_path):
    secret = re.search(r"AGE-SECRET-KEY-\w+", (tmp_path / "keys/old").read_text())[0]
    done = godwit("cat", "--identity", secret, "--identity", "new.key", f"s3://{bucket}/new", check=False)
    assert done.returncode != 0 and secret not in done.stderr
