"""Goal: `status` says that a new backup is needed exactly while there is a backup
that a restore could not rely on, and the restore counts the objects that it would lose.

Method: a server is backed up, running or stopped. Then objects are recoded, the
layout changes or the root key is replaced, and the alarm is watched."""
import json

import pytest

from rig.s3 import refusing_proxy
from rig.server import run_godwit
from rig.storage.restore_report import failing, unreadable
from rig.util import blob, eventually

ALARM = 'godwit_alarm{kind="backup-needed"}'

proxy = refusing_proxy.proxy  # a fixture


@pytest.fixture
def s(make_server):
    server = make_server("--partitions", "3", "--segment-bytes", "16MiB")
    assert server.raw().request("PUT", "bkt").status == 200
    assert server.raw().put("bkt", "k", blob(300000)).status == 200
    return server


def back_up(s, path):
    result = run_godwit("catalogue", "backup", "--data", s.data, "--output", str(path))
    assert result.returncode == 0, result


def is_needed(s):
    return s.metrics().get(ALARM, 0) > 0


def await_alarm(s, cause):
    def said():
        result = run_godwit("status", "--data", s.data)
        return result.returncode == 1 and cause in " ".join(result.stdout.split())

    eventually(said, timeout=120, what=f"an alarm that {cause}")


def recode(s, code):
    def has_code():
        chunks = json.loads(s.cli("explain", "s3://bkt/k", "--json").stdout)["chunks"]
        return chunks[0]["ec"] == code

    s.cli("bucket", "set", "bkt", "--ec", code)
    eventually(has_code, timeout=120, what="the object is recoded")


def test_the_alarm_lasts_from_a_change_to_the_next_backup(s, tmp_path):
    recode(s, "2+1")
    s.restart()  # a start judges the backup before the server is ready
    assert not is_needed(s), "there is no backup to spoil"
    back_up(s, tmp_path / "first")
    recode(s, "2+2")
    await_alarm(s, "objects were recoded, and the layout of the drives has changed")
    s.restart(kill=True)
    assert is_needed(s)
    back_up(s, tmp_path / "second")
    eventually(lambda: not is_needed(s), what="the end of the alarm")
    assert s.raw().delete("bkt", "k").status == 204
    s.restart()
    assert not is_needed(s), "a client's own change spoils no backup"


def test_a_backup_counts_once_its_client_has_it(s, tmp_path):
    def ask(**query):
        return s.raw().request("GET", path="/-/catalogue", query=query)

    def spoil():
        s.cli("kms", "root", "rotate")
        await_alarm(s, "the root key was replaced")

    assert ask().status == 200  # a client that cannot confirm
    spoil()
    (tmp_path / "lost.part").symlink_to("/dev/null")  # takes every byte, and keeps none
    assert s.cli("catalogue", "backup", "--output", f"{tmp_path}/lost", check=False).returncode == 1
    assert is_needed(s)

    earlier = ask(unconfirmed="").headers["x-godwit-backup"]
    for bad in "", "1", "0.1.1.1", "1.1.1.x", "1..1.1", earlier + ".", earlier + ".1":
        assert ask(confirm=bad).status == 400
    assert is_needed(s)
    spoil()
    assert ask(confirm=earlier).status == 200
    assert is_needed(s), "that backup is older than the second rotation"

    (tmp_path / "policy").write_text(json.dumps({"Version": "2012-10-17", "Statement": [
        {"Effect": "Allow", "Action": "godwit:AdminCatalogue", "Resource": "*"}]}))
    (tmp_path / "secret").write_text("nightly-secret")
    s.cli("user", "add", "nightly", "--account", "root", "--policy", f"{tmp_path}/policy",
          "--access-key", "nightly", "--secret-key-file", f"{tmp_path}/secret")
    done = run_godwit("catalogue", "backup", "--endpoint", s.endpoint, "--output", f"{tmp_path}/kept",
                      env={"AWS_ACCESS_KEY_ID": "nightly", "AWS_SECRET_ACCESS_KEY": "nightly-secret"})
    assert done.returncode == 0 and "warning" not in done.stderr, done
    eventually(lambda: not is_needed(s), what="the end of the alarm")


def test_a_backup_of_a_stopped_server_counts(s, tmp_path):
    s.stop()
    back_up(s, tmp_path / "first")
    s.start()
    s.cli("kms", "root", "rotate")
    await_alarm(s, "the root key was replaced")
    eventually(lambda: len(open(f"{s.data}/master.key").readlines()) == 1,
               timeout=120, what="the old root key is gone")
    s.stop()
    back_up(s, tmp_path / "second")
    s.start()
    assert not is_needed(s)


def test_a_restored_catalogue_knows_the_backup_that_it_came_from(s, tmp_path):
    recode(s, "2+1")
    back_up(s, tmp_path / "only")
    s.stop()
    result = run_godwit("catalogue", "restore", "--data", s.data, "--from",
                        str(tmp_path / "only"), "--force")
    assert result.returncode == 0, result
    s.start()
    assert not is_needed(s)
    s.cli("catalogue", "resume", "--yes")
    s.cli("class", "add", "WIDE", "--ec", "5+1")
    assert s.raw().put("bkt", "wide", blob(300000),
                       {"x-amz-storage-class": "WIDE"}).status == 200
    await_alarm(s, "Since the last backup, objects were moved to a storage class")


@pytest.mark.parametrize("delay, lost", [("1h", set()), ("100ms", {"k", "sealed"})])
def test_a_restore_counts_rewritten_objects_once_their_old_data_is_gone(make_server, tmp_path, delay, lost):
    s = make_server("--partitions", "3", "--segment-bytes", "16MiB", "--gc-interval", "100ms", "--gc-delay", delay)
    old, new = (s.cli("identity", "create", "--output", f"{tmp_path}/{name}").stdout.decode().strip()
                for name in ("old", "new"))
    (tmp_path / "text").write_bytes(blob(300000))
    sealed = s.cli("seal", f"{tmp_path}/text", "--output", "-", "-r", old).stdout
    for bucket, keys in ("bkt", ("k", "deleted")), ("other", ("sealed", "same")):
        assert s.raw().request("PUT", bucket).status == 200
        for key in keys:
            assert s.raw().put(bucket, key, sealed).status == 200
    back_up(s, tmp_path / "backup")
    assert s.raw().delete("bkt", "deleted").status == 204
    recode(s, "2+1")
    s.cli("reseal", "s3://other/sealed", "--identity", f"{tmp_path}/old", "--identity", f"{tmp_path}/new", "-r", new)
    eventually(lambda: not lost or s.metrics()["godwit_catalogue_garbage"] == 0, timeout=120)
    s.stop()
    keys, report = unreadable(s, tmp_path / "backup")
    assert keys == lost and "listed again: 1\n" in report
    assert ("has already been freed: 1 (bkt/deleted)\n" in report) == bool(lost)
    s.start()
    assert failing(s, ["k"]) | failing(s, ["sealed", "same"], "other") == lost


def test_a_restore_names_the_settings_that_it_undoes(s, tmp_path):
    client = s.client()
    client.put_bucket_tagging(Bucket="bkt", Tagging={"TagSet": [{"Key": "a", "Value": "b"}]})
    back_up(s, tmp_path / "backup")
    client.delete_bucket_tagging(Bucket="bkt")
    client.put_bucket_versioning(Bucket="bkt", VersioningConfiguration={"Status": "Enabled"})
    client.create_bucket(Bucket="new", ObjectLockEnabledForBucket=True)
    s.stop()
    assert "differ: 2 (bkt versioning, bkt tagging)\n" in unreadable(s, tmp_path / "backup")[1]


def test_a_plain_backup_needs_no_earlier_root_key(s, tmp_path):
    assert s.raw().put("bkt", "secret", b"text", {"x-amz-server-side-encryption": "AES256"}).status == 200
    s.stop()
    s.cli("catalogue", "backup", "--data", s.data, "--output", f"{tmp_path}/plain", "--master-key", "none")
    s.start().cli("kms", "root", "rotate")
    eventually(lambda: len(open(f"{s.data}/master.key").readlines()) == 1, timeout=120)
    s.stop()
    assert unreadable(s, tmp_path / "plain")[0] == set()
    assert not failing(s.start(), ["k", "secret"])


def test_a_second_backup_to_the_same_file_is_refused_while_the_first_runs(server, proxy, tmp_path):
    words, second = ("catalogue", "backup", "--output", f"{tmp_path}/b"), []

    def overtake(method, target):
        if not second:
            second.append(server.cli(*words, check=False))

    server.cli(*words, "--endpoint", proxy(overtake))
    assert second[0].returncode == 1 and b"another backup" in second[0].stderr
    assert [path.name for path in tmp_path.iterdir()] == ["b"]


def test_a_backup_does_not_write_into_a_file_that_was_left(s, tmp_path):
    (tmp_path / "older").write_text("kept")
    (tmp_path / "older").chmod(0o644)
    (tmp_path / "b.part").hardlink_to(tmp_path / "older")
    back_up(s, tmp_path / "b")
    assert (tmp_path / "b").stat().st_mode & 0o777 == 0o600
    assert (tmp_path / "older").read_bytes() == b"kept"
