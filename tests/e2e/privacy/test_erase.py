"""Goal: what is erased is unreadable for ever, on request, unless something
keeps it; and a receipt proves it. P7, P8.

Method: a store of its own; the wrapped keys of encrypted objects are read from
the catalogue and looked for in every file of the store, before and after;
receipts are checked by an independent implementation of their signature.
"""
import base64
import datetime
import glob
import hashlib
import json
import os
import re
import shutil
import struct

import pytest
from botocore.exceptions import ClientError
from cryptography.exceptions import InvalidSignature
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PublicKey

from rig.jobs import JobClock
from rig.s3.s3http import S3
from rig.server import PARTITIONS, run_godwit
from rig.storage.traces import files_with, keys_in_catalogue
from rig.util import blob, eventually
from rig.wall_clock import WallClock

SEALED = {"ServerSideEncryption": "AES256"}


@pytest.fixture(scope="module")
def store():
    from rig import server as server_module
    s = server_module.Server()
    yield s
    s.close()


@pytest.fixture(scope="module")
def s3(store):
    return store.client()


@pytest.fixture
def bucket(s3, request):
    name = "erase-" + hashlib.sha256(request.node.name.encode()
                                     ).hexdigest()[:12]
    s3.create_bucket(Bucket=name, ObjectLockEnabledForBucket=True)
    return name


def erase(store, *arguments, check=True):
    result = run_godwit("erase", *arguments, "--data", store.data, timeout=120)
    if check:
        assert result.returncode == 0, result
    return result


def show(store, number):
    listed = erase(store, "show", str(number), "--json").stdout
    return json.loads(listed)["erasures"][0]


def number_of(result):
    return int(re.search(r"erasure (\d+)", result.stdout).group(1))


def receipt(store, number):
    result = run_godwit("receipt", "get", str(number), "--data", store.data)
    assert result.returncode == 0, result
    return result.stdout.strip()


def unbase64(text):
    return base64.urlsafe_b64decode(text + "=" * (-len(text) % 4))


def verified(token):
    """What was signed, by another implementation."""
    header, payload, signature = token.split(".")
    jwk = json.loads(unbase64(header))["jwk"]
    Ed25519PublicKey.from_public_bytes(unbase64(jwk["x"])).verify(
        unbase64(signature), f"{header}.{payload}".encode())
    return json.loads(unbase64(payload)), jwk["x"]


def names(s3, bucket):
    listed = s3.list_object_versions(Bucket=bucket)
    return {v["Key"] for part in ("Versions", "DeleteMarkers")
            for v in listed.get(part, [])}


def test_the_keys_of_what_is_erased_are_nowhere(store, s3, bucket):
    for i in range(40):
        s3.put_object(Bucket=bucket, Key=f"gone/{i}", Body=blob(5000, i),
                      **SEALED)
        s3.put_object(Bucket=bucket, Key=f"kept/{i}", Body=blob(5000, i),
                      **SEALED)
    s3.put_object(Bucket=bucket, Key="gone/1", Body=b"newer", **SEALED)
    s3.delete_object(Bucket=bucket, Key="gone/2")
    upload = s3.create_multipart_upload(Bucket=bucket, Key="gone/u", **SEALED)
    s3.upload_part(Bucket=bucket, Key="gone/u", PartNumber=1, Body=b"part",
                   UploadId=upload["UploadId"])
    before = keys_in_catalogue(store.data)
    gone = {text for key, text in before if key.startswith("gone/")}
    kept = {text for key, text in before if key.startswith("kept/")}
    assert len(gone) == 41 and len(kept) == 40
    assert files_with(store.data, gone)
    dry = erase(store, f"s3://{bucket}/gone/", "--recursive", "--dry-run")
    assert "42 versions" in dry.stdout and "1 unfinished" in dry.stdout
    assert len(names(s3, bucket)) == 80
    done = erase(store, f"s3://{bucket}/gone/", "--recursive", "--wait",
                 "--reason", "Art. 17")
    assert names(s3, bucket) == {f"kept/{i}" for i in range(40)}
    assert "Uploads" not in s3.list_multipart_uploads(Bucket=bucket)
    assert files_with(store.data, gone) == set()
    for text in kept:
        assert files_with(store.data, {text}), "the test looks at nothing"
    assert s3.get_object(Bucket=bucket, Key="kept/7")["Body"].read() == \
        blob(5000, 7)
    said = show(store, number_of(done))
    assert (said["versions"], said["keys_destroyed"]) == (42, 41)
    assert said["state"] == "done" and said["clean"] is True
    # Nor does it come back by a backup, or a start.
    backup = os.path.join(store.data, "..", os.path.basename(store.data) + "-b")
    store.cli("catalogue", "backup", "--output", backup)
    with open(backup, "rb") as file:
        content = file.read()
    os.unlink(backup)
    assert not any(g in content or base64.b64decode(g) in content
                   for g in gone)
    store.restart(kill=True)
    assert files_with(store.data, gone) == set()


def test_an_upload_alone_leaves_no_trace_either(store, s3, bucket):
    store.cli("kms", "root", "rotate")
    upload = s3.create_multipart_upload(Bucket=bucket, Key="u", **SEALED)
    s3.upload_part(Bucket=bucket, Key="u", PartNumber=1, Body=b"part",
                   UploadId=upload["UploadId"])
    gone = {text for _, text in keys_in_catalogue(store.data, ["upload"])}
    assert len(gone) == 1 and files_with(store.data, gone)
    done = erase(store, f"s3://{bucket}", "--recursive", "--wait")
    assert files_with(store.data, gone) == set()
    # A backup may have it, that the root key still opens.
    assert verified(receipt(store, number_of(done)))[0]["in_backups"] is True


def test_a_catalogue_that_was_set_aside_has_it_still(make_server, tmp):
    s = make_server()
    s3 = s.client()
    s3.create_bucket(Bucket="people")
    s3.put_object(Bucket="people", Key="ann", Body=blob(5000), **SEALED)
    gone = {text for _, text in keys_in_catalogue(s.data)}
    backup = os.path.join(tmp, "backup")
    s.cli("catalogue", "backup", "--output", backup)
    s.stop()
    assert run_godwit("catalogue", "restore", "--data", s.data, "--from",
                      backup, "--force").returncode == 0
    s.start()
    s.cli("catalogue", "resume", "--yes")
    aside, = glob.glob(os.path.join(s.data, "meta.aside-*"))
    asked = erase(s, "s3://people/ann", "--wait", check=False)
    assert asked.returncode == 1 and f"{aside} still" in asked.stderr, asked
    number = number_of(asked)
    said = show(s, number)
    assert (said["state"], said["clean"], said["unclean"], said["aside"]) == (
        "done", False, [1], aside)
    assert f"remove the old catalogue {aside}" in erase(s, "show", str(number)).stdout
    eventually(lambda: aside in s.log(), timeout=30, what="a line of the log")
    shutil.rmtree(aside)
    eventually(lambda: show(s, number)["clean"], timeout=60,
               what="a clean server")
    assert files_with(s.data, gone) == set()
    assert verified(receipt(s, number))[0]["versions"] == 1


def test_what_is_kept_blocks_and_goes_when_it_may(store, s3, bucket):
    until = datetime.datetime.now(datetime.timezone.utc) + \
        datetime.timedelta(seconds=6)
    s3.put_object(Bucket=bucket, Key="free", Body=b"1")
    s3.put_object(Bucket=bucket, Key="held", Body=b"2",
                  ObjectLockLegalHoldStatus="ON")
    s3.put_object(Bucket=bucket, Key="kept", Body=b"3",
                  ObjectLockMode="COMPLIANCE",
                  ObjectLockRetainUntilDate=until)
    dry = erase(store, f"s3://{bucket}", "--recursive", "--dry-run").stdout
    assert "1 versions under legal hold and 1 under retention" in dry
    asked = erase(store, f"s3://{bucket}", "--recursive", "--wait",
                  check=False)
    assert asked.returncode == 1 and "blocked" in asked.stderr
    number = number_of(asked)
    said = show(store, number)
    assert (said["state"], said["held"], said["retained"]) == ("blocked", 1, 1)
    assert names(s3, bucket) == {"held", "kept"}
    refused = run_godwit("receipt", "get", str(number), "--data", store.data)
    assert refused.returncode == 1 and "not yet finished" in refused.stderr
    # The retention ends by itself, the hold when it is taken away.
    eventually(lambda: names(s3, bucket) == {"held"}, timeout=60,
               what="the end of the retention")
    assert show(store, number)["state"] == "blocked"
    s3.put_object_legal_hold(Bucket=bucket, Key="held",
                             LegalHold={"Status": "OFF"})
    eventually(lambda: show(store, number)["clean"], timeout=60,
               what="the end of the hold")
    assert names(s3, bucket) == set()
    assert show(store, number)["versions"] == 3


def test_of_whom_it_is_and_no_one_else(store, s3, bucket):
    for key, who in (("a", "ann"), ("b/1", "bob"), ("b/2", "ann"),
                     ("c", "Ann"), ("d", None)):
        s3.put_object(Bucket=bucket, Key=key, Body=b"x",
                      Metadata={"patient": who} if who else {})
    s3.put_object(Bucket=bucket, Key="c", Body=b"x",
                  Metadata={"patient": "ann"})
    done = erase(store, f"s3://{bucket}", "--subject", "patient=ann", "--wait")
    assert show(store, number_of(done))["versions"] == 3
    assert names(s3, bucket) == {"b/1", "c", "d"}


def test_many_that_wait_hold_up_no_other(store, s3, bucket):
    s3.put_object(Bucket=bucket, Key="held", Body=b"x",
                  ObjectLockLegalHoldStatus="ON")
    raw = store.raw()
    for _ in range(101):  # a page of them, and one
        assert raw.request("POST", path="/-/erasures", query=[
            ("bucket", bucket), ("key", "held")]).status == 200
    s3.put_object(Bucket=bucket, Key="free", Body=b"x")
    erase(store, f"s3://{bucket}/free", "--wait")
    s3.put_object_legal_hold(Bucket=bucket, Key="held",
                             LegalHold={"Status": "OFF"})


def test_one_version_or_all_of_a_key(store, s3, bucket):
    versions = [s3.put_object(Bucket=bucket, Key="k", Body=b"%d" % i)
                ["VersionId"] for i in range(3)]
    s3.put_object(Bucket=bucket, Key="kk", Body=b"other")
    erase(store, f"s3://{bucket}/k", "--version", versions[2], "--wait")
    assert s3.get_object(Bucket=bucket, Key="k")["Body"].read() == b"1"
    erase(store, f"s3://{bucket}/k", "--wait")
    assert names(s3, bucket) == {"kk"}
    none = erase(store, f"s3://{bucket}/none", "--wait", check=False)
    assert none.returncode == 1 and "nothing there" in none.stderr
    later = erase(store, f"s3://{bucket}/none/", "--recursive", "--wait")
    assert show(store, number_of(later))["versions"] == 0


@pytest.mark.skipif(PARTITIONS is not None,
                    reason="a copy to another partition has a key of its own")
def test_a_key_that_a_copy_has_is_not_said_to_be_destroyed(
        store, s3, bucket, tmp_path):
    s3.put_object(Bucket=bucket, Key="a", Body=blob(9000, 1), **SEALED)
    s3.copy_object(Bucket=bucket, Key="b",
                   CopySource={"Bucket": bucket, "Key": "a"})
    for key, how, keys in (("a", "shared with a copy", 0),
                           ("b", "key destroyed", 1)):
        assert s3.get_object(Bucket=bucket, Key="b")["Body"].read() == \
            blob(9000, 1)
        assert "a copy of an object still uses" in erase(
            store, f"s3://{bucket}/{key}", "--dry-run").stdout
        done = erase(store, f"s3://{bucket}/{key}", "--wait", check=False)
        assert done.returncode == 1 - keys, done
        assert (f'a copy with the same data, "s3://{bucket}/b"' in done.stderr) == (keys == 0)
        number = number_of(done)
        listed, = (line for line in erase(store, "ls").stdout.splitlines()
                   if f"s3://{bucket}/{key} " in line)
        kept = "data of 1 versions was kept, because copies"
        assert (f"The {kept}" in done.stderr) == (keys == 0)
        for told in listed, erase(store, "show", str(number)).stdout:
            assert (f"but the {kept}" in told) == (keys == 0)
        token = receipt(store, number)
        said, _ = verified(token)
        assert [e["how"] for e in said["erased"]] == [how]
        assert said["keys_destroyed"] == keys
        path = tmp_path / key
        path.write_text(token)
        good = run_godwit("receipt", "verify", str(path))
        assert good.returncode == 0, good
        assert ("still uses them" in good.stdout) == (keys == 0)


@pytest.mark.skipif(PARTITIONS is not None,
                    reason="a copy to another partition has a key of its own")
@pytest.mark.parametrize("stays", [False, True])
def test_data_is_not_said_to_be_kept_for_a_copy_that_went_too(
        store, s3, bucket, tmp_path, stays):
    s3.put_object(Bucket=bucket, Key="go/a", Body=blob(9000, 1))
    s3.put_object(Bucket=bucket, Key="go/other", Body=blob(9000, 2))
    for key in ["go/b", "stay"] if stays else ["go/b"]:
        s3.copy_object(Bucket=bucket, Key=key, CopySource=f"{bucket}/go/a")
    done = erase(store, f"s3://{bucket}/go/", "--recursive", "--wait", check=False)
    assert done.returncode == stays, done
    number = number_of(done)
    path = tmp_path / "receipt"
    path.write_text(receipt(store, number))
    for told in (done.stderr, erase(store, "show", str(number)).stdout,
                 run_godwit("receipt", "verify", str(path)).stdout):
        assert ("kept, because" in told) == stays, told
        assert ("which was erased too" in told) != stays, told


@pytest.mark.skipif(PARTITIONS is not None,
                    reason="a copy to another partition has a key of its own")
def test_equal_content_does_not_pass_for_the_erased_copy(store, s3, bucket, tmp_path):
    for key in "go/a", "go/again":
        s3.put_object(Bucket=bucket, Key=key, Body=blob(9000, 1))
    s3.copy_object(Bucket=bucket, Key="stay", CopySource=f"{bucket}/go/a")
    done = erase(store, f"s3://{bucket}/go/", "--recursive", "--wait", check=False)
    number = number_of(done)
    path = tmp_path / "receipt"
    path.write_text(receipt(store, number))
    said, _ = verified(path.read_text())
    assert (said["shared"], said["shared_then_erased"]) == (1, 0)
    for told in (done.stderr, erase(store, "show", str(number)).stdout,
                 run_godwit("receipt", "verify", str(path)).stdout):
        assert "kept, because" in told and "erased too" not in told, told


@pytest.mark.skipif(PARTITIONS is not None, reason="a copy to another partition has bytes of its own")
def test_the_old_name_of_a_moved_object_is_named(store, s3, bucket):
    s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": "Enabled"})
    s3.put_object(Bucket=bucket, Key="old", Body=blob(9000, 1))
    s3.copy_object(Bucket=bucket, Key="new", CopySource=f"{bucket}/old")
    s3.delete_object(Bucket=bucket, Key="old")
    done = erase(store, f"s3://{bucket}/new", check=False)
    assert done.returncode == 1 and f'"s3://{bucket}/old"' in done.stderr, done
    erase(store, f"s3://{bucket}/old", "--wait")
    assert json.loads(erase(store, "show", str(number_of(done)), "--json").stdout)["copies_remain"] is False


@pytest.mark.skipif(PARTITIONS is not None, reason="a copy to another partition has bytes of its own")
def test_copies_are_counted_and_named_beyond_the_receipts_list(store, s3, bucket):
    for batch in range(10):
        s3.delete_objects(Bucket=bucket, Delete={"Quiet": True, "Objects": [
            {"Key": f"go/{batch}-{n}"} for n in range(1000)]})
    for source, copy in ("go/x", "stay"), ("go/y", "go/z"):
        s3.put_object(Bucket=bucket, Key=source, Body=blob(9000, 1))
        s3.copy_object(Bucket=bucket, Key=copy, CopySource=f"{bucket}/{source}")
    done = erase(store, f"s3://{bucket}/go/", "--recursive", check=False)
    assert done.returncode == 1 and f'a copy with the same data, "s3://{bucket}/stay"' in done.stderr, done
    erase(store, "start", str(number_of(done)), "--wait")
    said, _ = verified(receipt(store, number_of(done)))
    assert (said["versions"], said["shared"], said["shared_then_erased"]) == (10003, 2, 1)


def test_a_move_without_versions_leaves_no_copy(store, s3):
    bucket = "unversioned"
    s3.create_bucket(Bucket=bucket)
    s3.put_object(Bucket=bucket, Key="old", Body=blob(9000, 1))
    s3.copy_object(Bucket=bucket, Key="new", CopySource=f"{bucket}/old")
    s3.delete_object(Bucket=bucket, Key="old")
    erase(store, f"s3://{bucket}/new")


def test_a_receipt_says_what_was_erased_and_cannot_be_changed(
        store, s3, bucket, tmp_path):
    s3.put_object(Bucket=bucket, Key="a\n\"ü", Body=blob(9000, 1), **SEALED)
    s3.put_object(Bucket=bucket, Key="b", Body=b"plain")
    number = number_of(erase(store, f"s3://{bucket}", "--recursive", "--wait",
                             "--reason", "he asked"))
    token = receipt(store, number)
    said, key = verified(token)
    own = run_godwit("receipt", "key", "--data", store.data).stdout.strip()
    assert key == own
    assert said["godwit"] == "erasure receipt" and said["id"] == number
    assert (said["bucket"], said["reason"]) == (bucket, "he asked")
    assert said["servers"] == [1]
    assert [(e["key"], e["size"], e["how"]) for e in said["erased"]] == [
        ("a\n\"ü", 9000, "key destroyed"), ("b", 5, "bytes released")]
    digest = bytes(32)
    for e in said["erased"]:
        name, etag = e["key"].encode(), e["etag"].encode()
        how = {"key destroyed": 1, "bytes released": 2}[e["how"]]
        digest = hashlib.sha256(
            digest + struct.pack("<H", len(name)) + name +
            struct.pack("<QQH", int(e["version"], 16), e["size"], len(etag)) +
            etag + bytes([how])).digest()
    assert said["sha256"] == digest.hex()
    path = tmp_path / "receipt"
    path.write_text(token + "\n")
    good = run_godwit("receipt", "verify", str(path), "--key", own)
    assert good.returncode == 0 and "Keys destroyed: 1" in good.stdout
    # Another key, another list, another signature.
    other = run_godwit("receipt", "verify", str(path), "--key", "A" * 43)
    assert other.returncode == 1 and "signed by" in other.stderr
    header, payload, signature = token.split(".")
    changed = json.loads(unbase64(payload))
    changed["erased"].pop()
    payload = base64.urlsafe_b64encode(
        json.dumps(changed).encode()).decode().rstrip("=")
    path.write_text(f"{header}.{payload}.{signature}")
    with pytest.raises(InvalidSignature):
        verified(path.read_text())
    bad = run_godwit("receipt", "verify", str(path))
    assert bad.returncode == 1 and "changed" in bad.stderr


def test_an_erasure_goes_on_after_kill_9(store, s3, bucket):
    raw = store.raw()
    for i in range(1500):
        raw.put(bucket, f"k{i}", b"")
    number = number_of(erase(store, f"s3://{bucket}", "--recursive"))
    store.restart(kill=True)
    eventually(lambda: show(store, number)["clean"], timeout=60,
               what="the erasure")
    assert show(store, number)["versions"] == 1500
    assert names(s3, bucket) == set()


def test_what_is_asked_wrongly_is_refused_by_name(store, s3, bucket):
    for arguments, said in (
            ((f"s3://{bucket}",), "--recursive"),
            (("s3://",), "bucket"),
            ((f"s3://{bucket}/k", "--subject", "a=b"), "apply to a whole bucket"),
            ((f"s3://{bucket}", "--subject", "ab"), "identifies the data subject"),
            ((f"s3://{bucket}", "--subject", "A B=c"), "field"),
            ((f"s3://{bucket}/k", "--version", "zz"), "version id"),
            ((f"s3://{bucket}/k", "--version", "null", "--recursive"), "one"),
            (("show", "999999"), "no erasure"),
            (("cancel", "999999"), "no erasure"),
            (("nothing",), "s3://")):
        result = erase(store, *arguments, check=False)
        assert result.returncode in (1, 2) and said in result.stderr, result
    missing = erase(store, "s3://no-such-bucket/k", check=False)
    assert missing.returncode == 1 and "NoSuchBucket" in missing.stderr


def test_a_cancelled_request_erases_no_more(store, s3, bucket):
    s3.put_object(Bucket=bucket, Key="held", Body=b"2",
                  ObjectLockLegalHoldStatus="ON")
    asked = erase(store, f"s3://{bucket}/held", "--wait", check=False)
    assert "blocked" in asked.stderr, asked
    number = number_of(asked)
    erase(store, "cancel", str(number))
    again = erase(store, "cancel", str(number), check=False)
    assert again.returncode == 1 and "cancelled" in again.stderr
    assert show(store, number)["state"] == "cancelled"
    s3.put_object_legal_hold(Bucket=bucket, Key="held",
                             LegalHold={"Status": "OFF"})
    erase(store, f"s3://{bucket}/other", "--recursive", "--wait")
    assert names(s3, bucket) == {"held"}


def test_who_may_ask(store, s3, bucket, tmp_path):
    policy = tmp_path / "eraser.json"
    policy.write_text(json.dumps({"Version": "2012-10-17", "Statement": [
        {"Effect": "Allow", "Action": "godwit:AdminErase*",
         "Resource": "*"}]}))
    store.cli("user", "add", "nobody", "--access-key", "NOBODYKEY",
              "--secret-key", "nobody-secret")
    store.cli("user", "add", "eraser", "--access-key", "ERASERKEY",
              "--secret-key", "eraser-secret", "--policy", str(policy))
    s3.put_object(Bucket=bucket, Key="k", Body=b"x")

    def ask(access, secret):
        return S3("127.0.0.1", store.port, access, secret).request(
            "POST", "-/erasures", query=[("bucket", bucket), ("key", "k")])

    denied = ask("NOBODYKEY", "nobody-secret")
    assert (denied.status, denied.code) == (403, "AccessDenied")
    assert names(s3, bucket) == {"k"}
    allowed = ask("ERASERKEY", "eraser-secret")
    assert allowed.status == 200, allowed
    eventually(lambda: names(s3, bucket) == set(), timeout=30, what="erasure")
    with pytest.raises(ClientError):
        s3.get_object(Bucket=bucket, Key="k")


# ---- what was there ----

def test_no_clock_says_what_was_there(tmp_path):
    from rig import server as server_module
    clock = WallClock(str(tmp_path))
    jobs = JobClock(tmp_path)
    store = server_module.Server(env=clock.env(), job_clock=jobs)
    try:
        s3 = store.client()
        s3.create_bucket(Bucket="people", ObjectLockEnabledForBucket=True)
        held = s3.put_object(Bucket="people", Key="k", Body=b"held",
                             ObjectLockLegalHoldStatus="ON")["VersionId"]
        clock.set(120)
        s3.put_object(Bucket="people", Key="k", Body=b"of a clock ahead")
        clock.set(0)
        asked = erase(store, "s3://people/k", "--wait", check=False)
        assert "blocked" in asked.stderr
        clock.set(-600)
        later = s3.put_object(Bucket="people", Key="k", Body=b"of one behind")
        clock.set(0)

        def versions():
            return [v["VersionId"] for v in
                    s3.list_object_versions(Bucket="people")["Versions"]]

        assert versions() == [later["VersionId"], held]
        s3.put_object_legal_hold(Bucket="people", Key="k", VersionId=held,
                                 LegalHold={"Status": "OFF"})
        jobs.advance_until(lambda: show(store, number_of(asked))["state"] == "done")
        assert versions() == [later["VersionId"]]
    finally:
        store.close()


def test_what_is_unfinished_cannot_be_finished_after_the_answer(store, s3,
                                                                bucket):
    for i in range(50):
        s3.create_multipart_upload(Bucket=bucket, Key=f"u/{i}")
    reply = store.raw().request("POST", path="/-/erasures",
                                query={"bucket": bucket, "prefix": "u/"})
    assert reply.status == 200
    assert "Uploads" not in s3.list_multipart_uploads(Bucket=bucket)


def test_what_was_deleted_stays_hidden_while_it_is_held(store, s3, bucket):
    held = s3.put_object(Bucket=bucket, Key="held", Body=b"x",
                         ObjectLockLegalHoldStatus="ON")["VersionId"]
    s3.put_object(Bucket=bucket, Key="free", Body=b"x")
    for key in "free", "held", "held", "never":
        s3.delete_object(Bucket=bucket, Key=key)
    asked = erase(store, f"s3://{bucket}", "--recursive", "--wait", check=False)
    assert asked.returncode == 1 and "blocked" in asked.stderr
    assert names(s3, bucket) == {"held"}
    with pytest.raises(ClientError, match="NoSuchKey"):
        s3.get_object(Bucket=bucket, Key="held")
    erase(store, "cancel", str(number_of(asked)))
    refused = run_godwit("receipt", "get", str(number_of(asked)), "--data", store.data)
    assert "was cancelled" in refused.stderr
    s3.put_object_legal_hold(Bucket=bucket, Key="held", VersionId=held,
                             LegalHold={"Status": "OFF"})
    done = erase(store, f"s3://{bucket}", "--recursive", "--wait")
    assert show(store, number_of(done))["versions"] == 2 and names(s3, bucket) == set()


@pytest.mark.parametrize("key", ["ann/", "ann"])
def test_a_key_is_not_taken_for_the_folder_of_its_name(store, s3, bucket, tmp_path, key):
    for name in key, "ann/scan", "bob/", "bob0":
        s3.put_object(Bucket=bucket, Key=name, Body=b"")
    assert "not the objects in the folder" in erase(store, f"s3://{bucket}/{key}", "--dry-run").stderr
    result = erase(store, f"s3://{bucket}/{key}", "--wait")
    assert "--recursive" in result.stderr
    (tmp_path / "receipt").write_text(receipt(store, number_of(result)))
    assert "Not erased: the objects in the folder" in run_godwit("receipt", "verify", str(tmp_path / "receipt")).stdout
    assert "folder" not in erase(store, f"s3://{bucket}/bob/").stderr
    s3.create_multipart_upload(Bucket=bucket, Key="bob/unfinished")
    assert "not the objects in the folder" in erase(store, f"s3://{bucket}/bob/", "--dry-run").stderr


def test_a_subject_in_another_encoding_is_named(store, s3, bucket, tmp_path):
    for key, value in ("asked", "M%C3%BCller"), ("word", "=?UTF-8?B?TcO8bGxlcg==?="), ("other", "M%C3%B6ller"):
        s3.put_object(Bucket=bucket, Key=key, Body=b"", Metadata={"person": value})
    subject, named = (f"s3://{bucket}", "--subject", "person=M%C3%BCller"), "1 versions whose field has this value in another encoding"
    assert json.loads(erase(store, *subject, "--dry-run", "--json").stdout)["encoded_versions"] == 1
    assert named in store.cli("cp", "-r", *subject, str(tmp_path / "export")).stderr.decode()
    result = erase(store, *subject, "--wait")
    assert f'{named}, such as "word"' in result.stderr
    (tmp_path / "receipt").write_text(receipt(store, number_of(result)))
    assert named in run_godwit("receipt", "verify", str(tmp_path / "receipt")).stdout
    assert [o["Key"] for o in s3.list_objects_v2(Bucket=bucket)["Contents"]] == ["other", "word"]
