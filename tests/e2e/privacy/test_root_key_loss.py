"""A store whose root key file is lost can write it again, or get a new key, and gives up
nothing unless it is told to. The cluster's part is in tests/cluster/test_root_key_shared.py.
"""
import json
import pathlib

import pytest

from rig.server import run_godwit
from rig.storage.mirrored import lose_key_shares
from rig.util import eventually

S3 = [("x-amz-server-side-encryption", "AES256")]
PAYROLL = [("x-amz-server-side-encryption", "aws:kms"),
           ("x-amz-server-side-encryption-aws-kms-key-id", "payroll")]
OTHER_KEY = "ab" * 32 + "\n"


@pytest.fixture
def store(make_server):
    def make(*flags, encrypted=True):
        s = make_server(*flags)
        s.key_file = pathlib.Path(s.data, "master.key")
        assert s.raw().request("PUT", "bkt").status == 200
        assert s.raw().put("bkt", "k", b"secret", S3 if encrypted else []).status == 200
        return s
    return make


def kms(s, *words):
    return s.cli("kms", *words, check=False, text=True)


def alarms(s):
    return {a["name"]: a["says"] for a in json.loads(s.cli("status", "--json").stdout)["alarms"]}


def start_without_key(s, keeps_shares=False):
    s.stop()
    lost = s.key_file.read_text()
    s.key_file.unlink()
    if not keeps_shares:
        lose_key_shares(s)
    s.flags += ["--master-key", "none"]
    s.start()
    del s.flags[-2:]
    return lost


def test_a_lost_file_is_written_again_but_no_other_key_is_overwritten(store):
    s = store()
    key = s.key_file.read_text()
    for other in OTHER_KEY, key[1:]:
        s.key_file.write_text(other)
        eventually(lambda: "root-key-file" in alarms(s))
        for action in "save", "rotate":
            refused = kms(s, "root", action)
            assert refused.returncode == 1 and "away first" in refused.stderr
        assert s.key_file.read_text() == other
    s.key_file.unlink()
    assert s.cli("status", check=False).returncode == 1
    assert kms(s, "root", "save").returncode == 0
    assert (s.key_file.read_text(), s.key_file.stat().st_mode & 0o777) == (key, 0o600)
    assert alarms(s) == {}
    s.key_file.unlink()
    assert kms(s, "root", "rotate").returncode == 0
    assert s.key_file.read_text() != key
    assert s.restart(kill=True).raw().get("bkt", "k").body == b"secret"


@pytest.mark.parametrize("option", ["--master-key", "--master-key-passphrase"])
def test_a_provided_key_is_never_stored_but_can_be_replaced(store, tmp_path, option):
    source = tmp_path / "key"
    source.write_text("5a" * 32)
    s = store(option, str(source))
    source.unlink()
    eventually(lambda: str(source) in alarms(s).get("root-key-file", ""))
    assert "does not store it" in kms(s, "root", "save").stderr
    assert "cannot read the new root key" in kms(s, "root", "rotate").stderr
    source.write_text(OTHER_KEY)
    assert kms(s, "root", "rotate").returncode == 0
    assert alarms(s) == {} and not s.key_file.exists()
    assert s.restart(kill=True).raw().get("bkt", "k").body == b"secret"


def test_the_file_from_before_a_provided_key_is_a_trace(store, tmp_path):
    s = store()
    source = tmp_path / "key"
    source.write_text(OTHER_KEY + s.key_file.read_text())
    s.flags += ["--master-key", str(source)]
    assert kms(s.restart(), "root", "rotate").returncode == 0
    assert f"remain until you remove {s.key_file}" in kms(s, "root").stdout
    s.key_file.unlink()
    eventually(lambda: "root key on disk: none" in kms(s, "root").stdout)


def test_a_file_with_a_key_that_is_needed_is_not_to_be_removed(store, tmp_path):
    s = store()
    lost = start_without_key(s)
    assert kms(s, "root", "rotate", "--accept-loss").returncode == 0
    source = tmp_path / "key"
    source.write_text(OTHER_KEY + s.key_file.read_text())
    s.key_file.write_text(s.key_file.read_text() + lost)
    s.flags += ["--master-key", str(source)]
    assert kms(s.restart(), "root", "rotate").returncode == 0
    assert str(s.key_file) not in kms(s, "root").stdout


def test_a_store_without_encrypted_data_gets_a_new_key_and_backups(store, tmp_path):
    s = store(encrypted=False)
    eventually(lambda: s.cli("catalogue", "rehearse", check=False).returncode == 0)
    start_without_key(s, keeps_shares=True)
    backup = ["catalogue", "backup", "--data", s.data, "--output", str(tmp_path / "backup")]
    assert "godwit kms root rotate" in run_godwit(*backup).stderr
    eventually(lambda: "No server has the root key" in alarms(s).get("root-key-none", ""))
    assert "without --master-key none" in kms(s, "root", "rotate").stdout
    assert run_godwit(*backup).returncode == 0
    assert s.raw().put("bkt", "new", b"new", S3).status == 200
    assert "would not read it" in alarms(s)["root-key-none"]
    assert s.restart(kill=True).raw().get("bkt", "new").body == b"new"
    assert alarms(s) == {}


def test_a_key_in_its_file_is_not_given_up(store):
    s = store()
    key = s.key_file.read_text()
    s.flags += ["--master-key", "none"]
    refused = kms(s.restart(), "root", "rotate", "--accept-loss")
    assert "try a start without --master-key none" in refused.stderr
    assert s.key_file.read_text() == key


def test_a_key_on_the_drives_is_not_given_up(store, tmp_path):
    drives = [tmp_path / f"drive{n}" for n in range(6)]
    for drive in drives:
        drive.mkdir()
    s = store(*(f"--drive={drive}" for drive in drives))
    eventually(lambda: s.cli("catalogue", "rehearse", check=False).returncode == 0)
    start_without_key(s)  # It spares the drives outside the data folder.
    refused = kms(s, "root", "rotate", "--accept-loss")
    assert refused.returncode == 1 and "the drives still have the root key" in refused.stderr
    assert s.restart().raw().get("bkt", "k").body == b"secret"


def test_encrypted_data_is_given_up_only_on_request_and_returns_with_its_key(
        store, make_server, tmp_path):
    s = store()
    kms(s, "create", "payroll")
    assert s.raw().put("bkt", "pay", b"pay", PAYROLL).status == 200
    far = make_server()
    (tmp_path / "secret").write_text(far.credentials[1])
    s.cli("remote", "add", "far", "--url", far.endpoint, "--access-key", far.credentials[0],
          "--secret-file", str(tmp_path / "secret"))
    lost = start_without_key(s)
    refused = kms(s, "root", "rotate")
    assert refused.returncode == 1 and not s.key_file.exists()
    assert "(encrypted objects: 2, secrets of remotes: 1)" in refused.stderr
    assert kms(s, "root", "rotate", "--accept-loss").returncode == 0

    s.restart()
    assert s.raw().get("bkt", "k").status == s.raw().get("bkt", "pay").status == 503
    assert s.raw().put("bkt", "new", b"new", PAYROLL).status == 200
    assert kms(s, "root", "rotate").returncode == 0
    assert kms(s, "ls").stdout.count("versions without their root key: 1") == 2

    s.key_file.write_text(s.key_file.read_text() + lost)
    assert s.restart().raw().get("bkt", "k").body == b"secret"
    assert lost in s.key_file.read_text()
    assert kms(s, "root", "rotate").returncode == 0
    eventually(lambda: lost not in s.key_file.read_text())
    s.restart()
    assert [s.raw().get("bkt", key).body for key in ("k", "pay", "new")] == [
        b"secret", b"pay", b"new"]
