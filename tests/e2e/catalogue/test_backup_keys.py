"""Goal: a backup is encrypted with the root key in use, and a restore never brings a retired one back in silence.

Method: single servers, whose key is rotated between a backup and its restore.
"""
import os
import pathlib
import shutil
import subprocess

from botocore.credentials import Credentials

from rig.access.revoking import add_user, answer, keys_of
from rig.access.signin import Session, signed_sts, with_photos
from rig.remotes.link_ends import restore
from rig.server import GODWIT, environment, run_godwit
from rig.util import eventually


def key_file(server):
    return pathlib.Path(server.data, "master.key")


def backup(server, path, *options):
    return run_godwit("catalogue", "backup", "--data", server.data, "--output", str(path), *options)


def opens(path, folder, *options):
    return run_godwit("catalogue", "restore", "--data", str(folder), "--from", str(path), *options).returncode == 0


def test_a_rotation_stays_unless_its_key_is_lost(make_server, tmp_path):
    def new_session():
        return Session(s.raw(), signed_sts(s.raw(), Credentials(*keys_of("/ann")), "GetSessionToken"))

    def works(session):
        return session.request("GET", "/photos/x").status == 200

    def asks_for_rotation():
        return b"kms root rotate" in s.cli("status", check=False).stdout

    s, old = with_photos(make_server()), tmp_path / "old"
    add_user(s, "/ann")
    ended = new_session()
    backup(s, tmp_path / "first")
    assert "root key" not in restore(s, tmp_path / "first").stdout and works(ended)
    old.write_text(key_file(s).read_text())
    s.cli("kms", "root", "rotate")
    s.cli("kms", "rotate", "s3")
    add_user(s, "/ben")
    later = key_file(s).read_text().split()[0]
    assert "kms root rotate" not in restore(s, tmp_path / "first", how=["--master-key", str(old)]).stdout
    assert not works(ended) and answer(s, keys_of("/ben"), bucket="photos") == "OK"
    eventually(lambda: key_file(s).read_text().split() == [later])
    eventually(lambda: b"backup-needed" in s.cli("status", "--json", check=False).stdout)

    s.stop()
    key_file(s).write_text(old.read_text())
    for mirror in list(pathlib.Path(s.data).rglob("catalogue")):
        shutil.rmtree(mirror)
    # The second time, the catalogue that saw the rotation is gone.
    for _ in range(2):
        assert "kms root rotate" in restore(s, tmp_path / "first", how=["--master-key", str(old)]).stdout
        assert not works(ended) and works(new_session())
        eventually(asks_for_rotation)
    s.cli("kms", "root", "rotate")
    eventually(lambda: not asks_for_rotation())
    backup(s, tmp_path / "second")
    assert "root key" not in restore(s, tmp_path / "second").stdout


def test_a_stopped_server_is_backed_up_only_with_the_key_in_use(make_server, tmp_path):
    right, wrong, both = (tmp_path / name for name in ("right", "wrong", "both"))
    right.write_text("5a" * 32)
    wrong.write_text("6b" * 32)
    both.write_text(wrong.read_text() + "\n" + right.read_text())
    s = make_server("--master-key", str(right), "--partitions", "2")
    assert "was not used" in backup(s, tmp_path / "running", "--master-key", str(wrong)).stderr
    s.stop()
    for options in ("--master-key", wrong), ("--master-key-passphrase", right), ("--master-key-command", f"cat {wrong}"):
        done = backup(s, tmp_path / "backup", *map(str, options))
        assert done.returncode != 0 and "not the root key that the store uses" in done.stderr, done
        assert not (tmp_path / "backup").exists() and not os.path.exists(f"{s.data}/backed-up")
    assert backup(s, tmp_path / "backup", "--master-key", str(both)).returncode == 0
    assert opens(tmp_path / "backup", tmp_path / "copy", "--master-key", str(right))
    assert "not encrypted" in backup(s, tmp_path / "plain", "--master-key", "none").stderr


def test_a_restore_reads_its_key_from_a_pipe(make_server, tmp_path):
    for option in "--master-key", "--master-key-passphrase":
        (tmp_path / "key").write_text("5a" * 32)
        s, path = make_server(option, str(tmp_path / "key")), tmp_path / option.lstrip("-")
        backup(s, path)
        s.stop()
        done = subprocess.run([GODWIT, "catalogue", "restore", "--data", s.data, "--from", path, "--force", option,
                               "/dev/stdin"], input="5a" * 32, text=True, capture_output=True, env=environment(),
                              timeout=120)
        assert done.returncode == 0, done


def test_a_linked_key_file_stays_where_it_is(make_server, tmp_path):
    s, target = make_server(), tmp_path / "vault"
    old = key_file(s).read_text()
    target.write_text(old)
    os.symlink(target, f"{s.data}/link")
    os.rename(f"{s.data}/link", key_file(s))
    s.cli("kms", "root", "rotate")
    assert key_file(s).is_symlink() and len(target.read_text()) == len(old) and target.read_text() != old
    s.restart()
    target.unlink()
    assert b"symbolic link" in s.cli("kms", "root", "save", check=False).stderr and key_file(s).is_symlink()
