"""Going back in time ends no retention or hold, and brings nothing erased back. P7, P8."""
import json
import resource
import shutil
import signal
import socket
import urllib.parse

import pytest

from rig.access.users import KEYS
from rig.server import free_port, run_godwit
from rig.storage.damage import flip_in, fold
from rig.storage.following import moment
from rig.storage.mirrored import NO_MIRROR, Mirrored, await_one_base
from rig.storage.mistakes import asides, assert_has, fill, status
from rig.together import put_together
from rig.util import blob, eventually

FAR = {"ObjectLockMode": "COMPLIANCE", "ObjectLockRetainUntilDate": "2099-01-01T00:00:00Z"}
HELD = {"ObjectLockLegalHoldStatus": "ON"}


@pytest.fixture
def make(tmp_path):
    made = []

    def one(*flags):
        made.append(Mirrored(tmp_path, "--gc-delay", "1h", *flags))
        made[0].client().create_bucket(Bucket="bkt")
        return made[0]

    yield one
    made[0].close()


def go_back(s, when, *more):
    return run_godwit("catalogue", "restore", "--data", s.data, "--force", "--yes",
                      "--until", when, *more)


def versions(s3, bucket):
    return [(v["Key"], v["VersionId"], v["IsLatest"], v["ETag"], v["LastModified"])
            for v in s3.list_object_versions(Bucket=bucket).get("Versions", [])]


def test_later_protected_versions_stay(make):
    s = make("--partitions", "2")
    s3 = s.client()
    s3.create_bucket(Bucket="locked", ObjectLockEnabledForBucket=True)
    bodies = fill(s, "k")
    kept = fill(s, "old", 2, bucket="locked")
    upload = {"Bucket": "locked", "Key": "parts"}
    upload["UploadId"] = s3.create_multipart_upload(**upload, **FAR)["UploadId"]
    part = s3.upload_part(**upload, PartNumber=1, Body=blob(200_000, "parts"))
    before = moment()
    s3.complete_multipart_upload(**upload, MultipartUpload={
        "Parts": [{"PartNumber": 1, "ETag": part["ETag"]}]})
    s3.copy_object(Bucket="locked", Key="copy", CopySource="locked/old1", **HELD)
    kept |= {"parts": blob(200_000, "parts"), "copy": kept["old1"]}
    s.cli("kms", "create", "later")
    for key, size in ("old0", 200_000), ("tiny", 10), ("small", 20_000), ("old0", 30):
        kept[key] = blob(size, key)
        s3.put_object(Bucket="locked", Key=key, Body=kept[key], Tagging="a=b", **FAR)
    kept["secret"] = b"secret"
    s3.put_object(Bucket="locked", Key="secret", Body=b"secret", ServerSideEncryption="aws:kms",
                  SSEKMSKeyId="later", **HELD)
    s3.create_bucket(Bucket="new", ObjectLockEnabledForBucket=True)
    s3.put_object(Bucket="new", Key="k", Body=b"new", **FAR)
    listed = versions(s3, "locked")
    s3.put_object(Bucket="locked", Key="free", Body=b"")
    s.cli("rm", "-r", "s3://bkt")
    s.stop()
    said = go_back(s, before)
    assert said.returncode == 0, said
    assert "under retention or legal hold: 8\n" in said.stdout
    assert "Object Lock or a policy: 1\n" in said.stdout
    s.verify()
    assert_has(s.start(), bodies)
    assert_has(s, kept, "locked")
    assert_has(s, {"k": b"new"}, "new")
    assert versions(s3, "locked") == listed
    assert "Uploads" not in s3.list_multipart_uploads(Bucket="locked")
    assert s3.get_object_tagging(Bucket="locked", Key="tiny")["TagSet"] == [{"Key": "a", "Value": "b"}]
    for bucket, key in ("locked", "parts"), ("locked", "copy"), ("locked", "old0"), ("new", "k"):
        version = s3.head_object(Bucket=bucket, Key=key)["VersionId"]
        with pytest.raises(s3.exceptions.ClientError, match="AccessDenied"):
            s3.delete_object(Bucket=bucket, Key=key, VersionId=version)


def test_a_restore_claims_no_lock_that_it_has_failed_to_keep(make, tmp_path):
    def restore(**more):
        return run_godwit("catalogue", "restore", "--data", s.data, "--from", str(backup), "--force", **more)

    def limit_files():
        """The backup's database still fits, but the later versions do not."""
        signal.signal(signal.SIGXFSZ, signal.SIG_IGN)
        resource.setrlimit(resource.RLIMIT_FSIZE, (backup.stat().st_size,) * 2)

    s, backup = make(*NO_MIRROR), tmp_path / "backup"
    s3 = s.client()
    s3.create_bucket(Bucket="locked", ObjectLockEnabledForBucket=True)
    s.cli("catalogue", "backup", "--output", str(backup))
    count = backup.stat().st_size // 3000
    for i in range(count):
        s3.put_object(Bucket="locked", Key=f"k{i:04}", Body=blob(3000, i), **FAR)
    s.stop()
    fold(s.data, *s.flags)
    said = restore(preexec_fn=limit_files)
    assert said.returncode == 1 and "carrying later locks over" in said.stderr, said
    assert not asides(s.data)

    # Damage to the present catalogue must not prevent its restore.
    flip_in(s.data, blob(3000, count - 1))
    said = restore()
    assert said.returncode == 0 and f"legal hold is lost: {count} " in said.stdout, said
    assert "Later versions that stay" not in said.stdout


def test_later_protected_versions_keep_their_shared_chunk(make):
    def share_a_chunk():
        put_together(s.raw(), "locked", bodies, lambda: s.process.send_signal(signal.SIGSTOP),
                     lambda: s.process.send_signal(signal.SIGCONT))
        return b"slice_bytes" in s.cli("explain", "s3://locked/k3", "--json").stdout

    s = make("--partitions", "1")
    s3 = s.client()
    s3.create_bucket(Bucket="locked", ObjectLockEnabledForBucket=True)
    await_one_base(s)
    before = moment()
    bodies = {f"k{i}": blob(5000, i) for i in range(8)}
    eventually(share_a_chunk, timeout=120)
    for key in "k3", "k4":
        s3.put_object_legal_hold(Bucket="locked", Key=key, LegalHold={"Status": "ON"})
    s.stop()
    said = go_back(s, before)
    assert said.returncode == 0, said
    s.verify()
    assert_has(s.start(), {key: bodies[key] for key in ("k3", "k4")}, "locked")
    assert [v[0] for v in versions(s3, "locked")] == ["k3", "k4"]


def back_up(s):
    s.cli("catalogue", "backup", "--output", f"{s.data}.backup")


def restore(s, *source):
    s.stop()
    said = run_godwit("catalogue", "restore", "--data", s.data, "--force", "--yes",
                      *(source or ("--from", f"{s.data}.backup")))
    assert said.returncode == 0, said
    return said.stdout


@pytest.mark.parametrize("partitions, was_locked", [("1", False), ("3", False), ("1", True)])
def test_a_bucket_that_was_made_anew_keeps_its_locks_and_stays_private(make, partitions, was_locked):
    s = make("--partitions", partitions)
    s3 = s.client()
    s3.create_bucket(Bucket="twice", ObjectLockEnabledForBucket=was_locked)
    s.cli("bucket", "set", "twice", "--public-read", "on")
    bodies = fill(s, "old", 1, bucket="twice")
    back_up(s)
    for key, version, *_ in versions(s3, "twice"):
        s3.delete_object(Bucket="twice", Key=key, VersionId=version)
    s3.delete_bucket(Bucket="twice")
    s3.create_bucket(Bucket="twice", ObjectLockEnabledForBucket=True)
    bodies["record"] = blob(200_000, "record")
    version = s3.put_object(Bucket="twice", Key="record", Body=bodies["record"],
                            ServerSideEncryption="AES256", **FAR)["VersionId"]
    said = restore(s)
    assert "come back private: 1 (twice)" in said and "lost" not in said, said
    assert_has(s.start(), bodies, "twice")
    assert json.loads(s.cli("bucket", "show", "twice", "--json").stdout)["public_read"] == "off"
    with pytest.raises(s3.exceptions.ClientError, match="AccessDenied"):
        s3.delete_object(Bucket="twice", Key="record", VersionId=version)


def test_a_bucket_that_had_two_owners_goes_to_root(make):
    s = make("--partitions", "1")
    for name, (key, secret) in KEYS.items():
        s.cli("user", "add", name, "--access-key", key, "--secret-key", secret)
    alice, bob = s.client(*KEYS["alice"]), s.client(*KEYS["bob"])
    alice.create_bucket(Bucket="twice")
    back_up(s)
    alice.delete_bucket(Bucket="twice")
    bob.create_bucket(Bucket="twice", ObjectLockEnabledForBucket=True)
    bob.put_object(Bucket="twice", Key="record", Body=b"private", **FAR)
    assert "their owner has changed: 1 (twice)" in restore(s)
    assert_has(s.start(), {"record": b"private"}, "twice")
    with pytest.raises(alice.exceptions.ClientError, match="AccessDenied"):
        alice.get_object(Bucket="twice", Key="record")


@pytest.mark.parametrize("to_moment", [False, True])
def test_a_new_erasure_code_is_no_change_of_the_drives(make, to_moment):
    s = make("--partitions", "1")
    s3 = s.client()
    s3.create_bucket(Bucket="locked", ObjectLockEnabledForBucket=True)
    bodies = fill(s, "k", 1)
    back_up(s)
    await_one_base(s)
    before = moment()
    for bucket in "bkt", "locked":
        s.cli("bucket", "set", bucket, "--ec", "5+1")
    s3.put_object(Bucket="locked", Key="record", Body=blob(200_000), **FAR)
    restore(s, *(("--until", before) if to_moment else ()))
    assert_has(s.start(), bodies)
    assert_has(s, {"record": blob(200_000)}, "locked")


@pytest.mark.parametrize("source", ["backup", "moment", "backup alone"])
def test_a_state_from_before_the_cluster_is_restored(make, source):
    s = make("--partitions", "1" if source == "moment" else "2", *(NO_MIRROR if source == "backup alone" else ()))
    bodies = fill(s, "k", 1)
    back_up(s)
    if source == "moment":
        await_one_base(s)
    before = moment()
    s.more += ["--cluster", f"127.0.0.1:{free_port()}"]
    s.restart()
    s.cli("rm", "s3://bkt/k0")
    s.stop()
    if source == "backup alone":
        shutil.rmtree(f"{s.data}/meta")
    restore(s, *(("--until", before) if source == "moment" else ()))
    assert_has(s.start(), bodies | fill(s, "more", 1))
    s.resume()
    cluster = status(s)["cluster"]
    assert len(cluster["servers"]) == 1 and len(cluster["drives"]) == len(s.drives)


def test_later_erasures_stay_done(make, tmp_path):
    """The drives are taken back to before the purge, as in a store whose purge waits."""
    def apply(rule):
        path = tmp_path / "policy"
        path.write_text(json.dumps({"version": 1, "bucket": "bkt", "rules": [rule]}))
        s.cli("policy", "apply", str(path))

    def erasures():
        return json.loads(s.cli("erase", "ls", "--json").stdout)["erasures"]

    s = make("--partitions", "1", "--lifecycle-interval", "100ms")
    bodies = fill(s, "k", 4, 100)
    apply({"name": "case", "prefix": "k1", "retention": {"hold": True}})
    await_one_base(s)
    before = moment()
    s.stop()
    for drive in s.drives:
        shutil.copytree(f"{drive}/catalogue", f"{drive}.mirror")
    s.start()
    s.cli("erase", "s3://bkt/k0")
    apply({"name": "end", "prefix": "k2", "retention": {"maximum": "1s", "at_end": "erase"}})
    s.cli("erase", "s3://bkt/k1")
    s.restart()  # which moves the store's time on
    eventually(lambda: sum(e["versions"] for e in erasures()) == 3, timeout=60)
    s.cli("rm", "s3://bkt/k3")
    s.stop()
    for drive in s.drives:
        shutil.rmtree(f"{drive}/catalogue")
        shutil.move(f"{drive}.mirror", f"{drive}/catalogue")
    said = go_back(s, before)
    assert said.returncode == 0 and "stay erased: 3\n" in said.stdout, said
    shutil.rmtree(*asides(s.data))
    assert [v[0] for v in versions(s.start().client(), "bkt")] == ["k3"]
    assert_has(s, {"k3": bodies["k3"]})
    assert len(erasures()) >= 3


def test_a_blocked_erasure_ends_the_history_of_the_mirror(make):
    """It has erased no version, but the parts of an upload must leave the mirror."""
    s = make("--partitions", "1")
    s3 = s.client()
    s3.create_bucket(Bucket="locked", ObjectLockEnabledForBucket=True)
    s3.put_object(Bucket="locked", Key="k", Body=b"x", **FAR)
    s3.create_multipart_upload(Bucket="locked", Key="k")
    base = await_one_base(s)
    before = moment()
    s.cli("erase", "s3://locked/k")
    await_one_base(s, [base])
    assert "Uploads" not in s3.list_multipart_uploads(Bucket="locked")
    s.stop()
    assert go_back(s, before).returncode != 0 and not asides(s.data)


def test_a_member_whose_mirror_ends_before_the_moment_is_refused(make):
    s = make("--cluster", f"127.0.0.1:{free_port()}")
    await_one_base(s)
    s.stop()
    later = moment()
    assert "breaks off before that time" in go_back(s, later).stderr and not asides(s.data)
    assert go_back(s, later, "--incomplete").returncode == 0


def test_a_running_upload_does_not_keep_a_later_setting(make):
    s = make("--cluster", f"127.0.0.1:{free_port()}", "--partitions", "1")
    s3 = s.client()
    fill(s, "k", 1)
    await_one_base(s)
    url = urllib.parse.urlsplit(s3.generate_presigned_url("put_object", {"Bucket": "bkt", "Key": "slow"}))
    with socket.create_connection((url.hostname, url.port)) as upload:
        upload.sendall(f"PUT {url.path}?{url.query} HTTP/1.1\r\nHost: {url.netloc}\r\n"
                       "Content-Length: 1\r\nExpect: 100-continue\r\n\r\n".encode())
        answers = upload.makefile("rb")
        assert b" 100 " in answers.readline() + answers.readline()
        before = moment()
        s3.put_bucket_lifecycle_configuration(Bucket="bkt", LifecycleConfiguration={
            "Rules": [{"Status": "Enabled", "Filter": {}, "Expiration": {"Days": 1}}]})
        upload.sendall(b"x")
        assert b" 200 " in answers.readline()
    s.stop()
    said = go_back(s, before)
    assert said.returncode == 0 and "bkt lifecycle" in said.stdout, said
    s.start()
    with pytest.raises(s3.exceptions.ClientError, match="NoSuchLifecycleConfiguration"):
        s3.get_bucket_lifecycle_configuration(Bucket="bkt")
