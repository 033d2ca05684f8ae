"""Goal: the root key, which wraps the keys of encryption, comes from where the
operator keeps it; without the right one nothing starts by halves; another takes
its place without a byte of an object written anew, whatever is cut off on the
way, and the old one then opens nothing. P8.

Method: stores of their own; the rows that the old key wraps are looked for in
every file of the store afterwards.
"""
import base64
import json
import os
import shutil
import sqlite3
import subprocess

import pytest

from rig.storage.mirrored import NO_MIRROR
from rig.server import GODWIT, environment
from rig.storage.traces import keys_in_catalogue
from rig.util import eventually

S3 = [("x-amz-server-side-encryption", "AES256")]
BODY = b"secret" * 1000


@pytest.fixture
def store(make_server, bucket_of):
    """A store with an object that is encrypted and one that is not."""
    def make(*flags):
        s = make_server(*flags)
        s.bucket = bucket_of(s)
        assert s.raw().put(s.bucket, "k", BODY, S3).status == 200
        s.raw().put(s.bucket, "plain", b"plain")
        return s
    return make


def opens(s):
    return s.raw().get(s.bucket, "k").body == BODY


def refused(s, *flags):
    """What a start says that must fail."""
    done = subprocess.run(s.command(*flags), capture_output=True, text=True,
                          env=environment(), timeout=60)
    assert done.returncode in (1, 2), done
    return done.stderr


def write(path, *lines):
    with open(path, "w", encoding="ascii") as file:
        file.write("".join(line + "\n" for line in lines))


def wrapped(data):
    """Master keys as the catalogue has them, without the mark."""
    db = sqlite3.connect(f"file:{data}/meta/catalogue.db?mode=ro", uri=True)
    rows = [row[0] for row in db.execute("SELECT wrapped FROM master_key")]
    db.close()
    return {row[8:] for row in rows}


def files_with(data, rows):
    out = set()
    for folder, _, names in os.walk(os.path.join(data, "meta")):
        for name in names:
            try:
                with open(os.path.join(folder, name), "rb") as file:
                    content = file.read()
            except FileNotFoundError:
                continue
            if any(row in content for row in rows):
                out.add(name)
    return out


def test_without_the_right_key_nothing_starts(store, tmp):
    s = store()
    path, aside = os.path.join(s.data, "master.key"), os.path.join(tmp, "k")
    assert os.stat(path).st_mode & 0o777 == 0o600
    s.stop()
    s.flags += NO_MIRROR  # or the drives would give the key back
    os.rename(path, aside)
    assert f"{path}: the root key is missing" in refused(s)
    assert not os.path.exists(path)  # another would open nothing either
    write(path, "00" * 32)
    assert f"{path}: this root key cannot decrypt the master key s3" in refused(s)
    write(path, "00" * 31)
    assert f"{path}: line 1: is not 64 hex digits" in refused(s)
    s.flags += ["--master-key", "none"]
    s.start()
    raw = s.raw()
    assert raw.get(s.bucket, "plain").body == b"plain"
    assert raw.get(s.bucket, "k").status == 503
    assert raw.put(s.bucket, "k2", b"x", S3).status == 503
    s.stop()
    del s.flags[-2:]
    os.rename(aside, path)
    s.start()
    assert opens(s)


def test_it_comes_from_where_the_operator_keeps_it(store, tmp):
    path = os.path.join(tmp, "key")
    write(path, "5a" * 32)
    s = store("--master-key", path)
    s.restart(kill=True)
    assert opens(s) and not os.path.exists(os.path.join(s.data, "master.key"))
    s.stop()
    s.flags[-2:] = ["--master-key-command", f"cat {path}"]
    s.start()
    assert opens(s)
    s.stop()
    s.flags[-1] = "exit 7"
    assert "--master-key-command: exited with status 7" in refused(s)
    assert "give only one of" in refused(s, "--master-key", path)
    write(path, "correct horse battery staple")
    p = store("--master-key-passphrase", path)
    p.restart()
    assert opens(p)
    p.stop()
    write(path, "wrong horse battery staple")
    assert "cannot decrypt the master key s3" in refused(p)


def check_audit(s, old):
    """What the old root key signed and what the new one did is one log."""
    said = s.cli("audit", "verify", check=False)
    new = json.loads(s.cli("audit", "level", "--json").stdout)["key"]
    assert said.returncode == 1 and old != new
    for word in old, new, "pass both signing keys with --key":
        assert word in said.stderr.decode(), said
    said = s.cli("audit", "verify", "--key", old, "--key", new)
    assert f"{old} {new}" in said.stdout.decode()


def test_another_takes_its_place(store):
    s = store()
    path = os.path.join(s.data, "master.key")
    with open(path, encoding="ascii") as file:
        old = file.read()
    before = wrapped(s.data)
    assert before and files_with(s.data, before), "the test looks at nothing"
    assert b"Changed  never" in s.cli("kms", "root").stdout
    s.cli("audit", "verify")
    signer = json.loads(s.cli("audit", "level", "--json").stdout)["key"]
    s.cli("kms", "root", "rotate")
    with open(path, encoding="ascii") as file:
        assert len(file.read()) == 65
    assert opens(s)
    eventually(lambda: b"on disk: none" in s.cli("kms", "root").stdout)
    assert files_with(s.data, before) == set()
    check_audit(s, signer)
    s.restart(kill=True)
    assert opens(s)
    assert s.raw().put(s.bucket, "k2", BODY, S3).status == 200
    s.stop()
    write(path, old.strip())
    s.flags += NO_MIRROR  # or the drives would give the key back
    assert "cannot decrypt" in refused(s)


# Long enough not to stand in sealed bytes by chance, as one of three letters did.
NAME = "ann-of-the-hills"


def test_backups_end_with_the_root_key_of_their_day(store, tmp):
    s = store()
    path, old = os.path.join(s.data, "master.key"), os.path.join(tmp, "old")
    backup = os.path.join(tmp, "backup")
    raw = s.raw()
    raw.put(s.bucket, NAME, b"erased later", S3)
    raw.put(s.bucket, "spared", b"not erased", S3)
    text = [text for key, text in keys_in_catalogue(s.data) if key == NAME][0]
    s.cli("catalogue", "backup", "--output", backup)
    with open(backup, "rb") as file:
        content = file.read()
    assert text not in content and base64.b64decode(text) not in content
    assert NAME.encode() not in content
    shutil.copy(path, old)
    said = s.cli("erase", f"s3://{s.bucket}/{NAME}", "--wait").stdout
    assert raw.get(s.bucket, NAME).status == 404

    def state():
        return s.cli("erase", "ls").stdout

    assert b"earlier backups still reveal" in state(), said

    def restore(*more):
        return subprocess.run(
            [GODWIT, "catalogue", "restore", "--data", s.data, "--from", backup,
             "--force", *more], capture_output=True, text=True, timeout=60,
            env=environment())

    s.cli("kms", "root", "rotate")
    assert b"earlier backups can no longer be decrypted, except with a copy of an old root key" in state()
    s.stop()
    done = restore()
    assert done.returncode != 0 and "is encrypted with the root key" in done.stderr
    # Who kept the key of that day opens the backup: this is what the key is for.
    done = restore("--master-key", old)
    assert done.returncode == 0, done
    s.start()
    assert raw.get(s.bucket, "spared").body == b"not erased"
    assert raw.get(s.bucket, NAME).status != 200, "its bytes were wiped"
    assert opens(s)
    s.cli("kms", "root", "rotate")
    s.restart()
    assert opens(s)


def test_a_change_that_is_killed_loses_nothing(store):
    s = store()
    for ms in (4, 8, 12, 16, 24, 32):
        change = subprocess.Popen(
            [GODWIT, "kms", "root", "rotate", "--data", s.data],
            env=environment(), stdout=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL)
        try:
            change.wait(timeout=ms / 1000)
        except subprocess.TimeoutExpired:
            pass
        s.restart(kill=True)
        change.wait()
        assert opens(s), ms
    s.cli("kms", "root", "rotate")
    with open(os.path.join(s.data, "master.key"), encoding="ascii") as file:
        assert len(file.read()) == 65
    assert opens(s)


def test_a_rotation_warns_of_a_key_that_is_not_random(make_server, tmp_path):
    path, keys = tmp_path / "keys", [os.urandom(32).hex()]
    path.write_text(keys[0])
    path.chmod(0o600)
    s = make_server("--master-key", str(path))
    for key, is_weak in ("0" * 64, True), (os.urandom(32).hex(), False):
        keys.insert(0, key)
        path.write_text("\n".join(keys))
        assert (b"not random" in s.cli("kms", "root", "rotate").stderr) == is_weak


def test_a_rotation_that_cannot_replace_the_file_gives_the_cause(store, tmp_path):
    s = store()
    own = os.path.join(s.data, "master.key")
    target = tmp_path / ("k" * 250)  # too long for the name of a temporary file, even for root
    shutil.copy(own, target)
    os.remove(own)
    os.symlink(target, own)
    done = s.cli("kms", "root", "rotate", check=False)
    assert done.returncode == 1 and b"InternalError" in done.stderr
    assert str(tmp_path).encode() in done.stderr, done
    assert opens(s.restart())
