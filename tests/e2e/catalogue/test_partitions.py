"""Goal: a store whose catalogue is in partitions is a store like any other.
Method: a real server with five; all that names several keys at once; kill -9.
PARTITIONS=5 runs every other file of these tests so, too."""
import collections
import json
import os
import re
import shutil
import subprocess

import pytest

from rig.access.users import KEYS
from rig.edge.edge_device import (REPEATED, STORED, Device, Item, edge, encode,
                                  tls_server)
from rig.server import Server, environment, free_port, run_godwit
from rig.storage.traces import files_with, keys_in_catalogue
from rig.util import blob, etag, eventually, refused
from rig.wall_clock import WallClock


@pytest.fixture(scope="module")
def parted():
    s = Server(flags=["--partitions", "5", "--part-min", "1",
                      "--gc-interval", "200ms", "--gc-delay", "200ms"])
    yield s
    s.close()


def catalogue(*arguments):
    result = run_godwit("catalogue", *arguments)
    print(result.stdout, result.stderr)
    return result.returncode


def keys_of(s3, bucket, **more):
    pages = s3.get_paginator("list_objects_v2").paginate(Bucket=bucket, **more)
    return [o["Key"] for page in pages for o in page.get("Contents", [])]


def test_all_that_names_many_keys_finds_them(parted):
    s3 = parted.client()
    s3.create_bucket(Bucket="many")
    names = sorted(f"{i % 3}/{i}" for i in range(30))
    for name in names:
        s3.put_object(Bucket="many", Key=name, Body=name.encode())
    assert keys_of(s3, "many", PaginationConfig={"PageSize": 7}) == names
    reply = s3.list_objects_v2(Bucket="many", Delimiter="/", MaxKeys=2)
    assert [p["Prefix"] for p in reply["CommonPrefixes"]] == ["0/", "1/"]
    assert reply["IsTruncated"]
    with refused(409, "BucketNotEmpty"):
        s3.delete_bucket(Bucket="many")
    reply = s3.delete_objects(Bucket="many", Delete={
        "Objects": [{"Key": n} for n in reversed(names)]})
    assert [d["Key"] for d in reply["Deleted"]] == names[::-1]
    s3.delete_bucket(Bucket="many")
    with refused(404, "NoSuchBucket"):
        s3.put_object(Bucket="many", Key="late", Body=b"")


def test_copies_are_the_same_near_and_far(parted):
    """Within a partition a copy shares bytes, to another it is written anew:
    nobody is to see which."""
    s3 = parted.client()
    s3.create_bucket(Bucket="copies")
    upload = s3.create_multipart_upload(Bucket="copies", Key="from",
                                        Metadata={"a": "b"})["UploadId"]
    where = {"Bucket": "copies", "Key": "from", "UploadId": upload}
    parts = [{"PartNumber": n, "ETag": s3.upload_part(
        PartNumber=n, Body=blob(9000, n), **where)["ETag"]} for n in (1, 2)]
    made = s3.complete_multipart_upload(MultipartUpload={"Parts": parts},
                                        **where)
    for i in range(10):
        s3.copy_object(Bucket="copies", Key=f"to{i}",
                       CopySource={"Bucket": "copies", "Key": "from"})
        reply = s3.get_object(Bucket="copies", Key=f"to{i}")
        assert reply["Body"].read() == blob(9000, 1) + blob(9000, 2)
        assert reply["ETag"] == made["ETag"]
        assert reply["Metadata"] == {"a": "b"}


def test_the_checksum_of_a_copy_fits_the_parts_that_it_has(parted):
    s3, at = parted.client(), {"Bucket": "summed", "Key": "from"}
    s3.create_bucket(Bucket="summed")
    at["UploadId"] = s3.create_multipart_upload(**at, ChecksumAlgorithm="SHA256")["UploadId"]
    part = s3.upload_part(**at, PartNumber=1, Body=blob(9000), ChecksumAlgorithm="SHA256")
    made = s3.complete_multipart_upload(**at, MultipartUpload={"Parts": [
        {"PartNumber": 1, "ETag": part["ETag"], "ChecksumSHA256": part["ChecksumSHA256"]}]})
    for key in "abcdefgh":
        s3.copy_object(Bucket="summed", Key=key, CopySource="summed/from")
        head = s3.head_object(Bucket="summed", Key=key, ChecksumMode="ENABLED")
        has_parts = "PartsCount" in s3.head_object(Bucket="summed", Key=key, PartNumber=1)
        assert head["ChecksumSHA256"] == (made if has_parts else part)["ChecksumSHA256"]


def test_kill_9_loses_nothing_and_the_number_stays(make_server, tmp):
    s = make_server("--partitions", "5")
    raw = s.raw()
    assert raw.request("PUT", "kept").status == 200
    for i in range(20):
        assert raw.put("kept", f"k{i}", blob(5000, i)).status == 200
    s.kill9()
    for other in ("1", "4"):
        s.flags = ["--partitions", other]
        result = subprocess.run(s.command(), capture_output=True, text=True,
                                timeout=60, env=environment())
        assert result.returncode != 0
        assert "partitions: " in result.stderr, result.stderr
        assert "made with 5" in result.stderr, result.stderr
    s.flags = []
    s.start()
    raw = s.raw()
    for i in range(20):
        assert raw.get("kept", f"k{i}").body == blob(5000, i)
    # A backup has all partitions, and is restored as one.
    path = f"{tmp}/backup"
    assert catalogue("backup", "--data", s.data, "--output", path) == 0
    for i in range(20):
        assert raw.put("kept", f"k{i}", b"later").status == 200
    s.stop()
    assert run_godwit("verify", "--data", s.data).returncode == 0
    assert catalogue("restore", "--data", s.data, "--from", path,
                     "--force") == 0
    s.start()
    raw = s.raw()
    for i in range(20):
        assert raw.head("kept", f"k{i}").headers["etag"] == etag(blob(5000, i))


def hold(server, keys):
    """Puts these keys on hold, and counts each key's audit entries once all have one."""
    s3 = server.client()
    for key in keys:
        s3.put_object(Bucket="held", Key=key, Body=b"")
        s3.put_object_legal_hold(Bucket="held", Key=key, LegalHold={"Status": "ON"})

    def counted():
        log = server.cli("audit", "ls").stdout.decode()
        counts = collections.Counter(re.findall(r"OBJECT_HOLD +held/(\w+)", log))
        return all(counts[key] for key in keys) and counts

    return eventually(counted, what="an audit entry for each hold")


@pytest.mark.parametrize("older", ["first", "second"])
def test_the_audit_log_goes_on_after_partitions_of_different_ages(make_server, tmp_path, older):
    s = make_server("--partitions", "2")
    s.client().create_bucket(Bucket="held", ObjectLockEnabledForBucket=True)
    s.stop()
    meta, old, new = f"{s.data}/meta", tmp_path / "old", tmp_path / "new"
    shutil.copytree(meta, old)
    hold(s.start(), [f"early{i}" for i in range(12)])
    hold(s, [f"later{i}" for i in range(4)])  # The second partition forgets the early ones.
    s.stop()
    shutil.move(meta, new)
    first, second = (old, new) if older == "first" else (new, old)
    shutil.copytree(first, meta, ignore=shutil.ignore_patterns("partition-1"))
    shutil.copytree(second / "partition-1", f"{meta}/partition-1")
    assert catalogue("recover", "--data", s.data, "--yes", "--accept-loss") == 0
    hold(s.start(), [f"new{i}" for i in range(4)])
    assert set(hold(s, [f"last{i}" for i in range(4)]).values()) == {1}


def test_verify_does_not_take_a_missing_database_for_an_empty_one(make_server):
    """A single server applies its log first, but a cluster's server only reads."""
    s = make_server("--partitions", "2", "--cluster", f"127.0.0.1:{free_port()}")
    s.stop()
    for path in (f"{s.data}/meta/partition-1/catalogue.db", f"{s.data}/meta/catalogue.db"):
        os.unlink(path)
        result = s.verify(check=False)
        assert result.returncode != 0
        assert f"{path}: the database is missing or empty" in result.stdout.decode()
        assert not os.path.exists(path)


def test_verify_notices_that_a_single_server_has_lost_a_partition(make_server):
    s = make_server("--partitions", "3")
    raw = s.raw()
    assert raw.request("PUT", "kept").status == 200
    for i in range(20):
        assert raw.put("kept", f"k{i}", b"x").status == 200
    s.stop()
    lost = f"{s.data}/meta/partition-1"
    shutil.rmtree(lost)
    result = s.verify(check=False)
    assert result.returncode != 0
    assert f"{lost}/catalogue.db: the database is missing" in result.stdout.decode()
    assert not os.path.exists(lost)
    assert catalogue("restore", "--data", s.data, "--from-drives", "--force", "--yes") == 0
    assert len(s.start().raw().list_keys("kept")) == 20


def test_a_restored_bucket_with_another_accounts_objects_goes_to_root(make_server, tmp_path):
    """A backup copies the first partition first, so it is the oldest."""
    s = make_server("--partitions", "2")
    for name, (key, secret) in KEYS.items():
        s.cli("user", "add", name, "--access-key", key, "--secret-key", secret)
    alice, bob = s.client(*KEYS["alice"]), s.client(*KEYS["bob"])
    for bucket in "twice", "empty", "same":
        alice.create_bucket(Bucket=bucket)
    s.cli("bucket", "set", "twice", "--public-read", "on")
    s.stop()
    meta, old, new = f"{s.data}/meta", tmp_path / "old", tmp_path / "new"
    shutil.copytree(meta, old)
    s.start()
    for bucket in "twice", "empty":
        alice.delete_bucket(Bucket=bucket)
        bob.create_bucket(Bucket=bucket)
    for i in range(8):
        bob.put_object(Bucket="twice", Key=f"k{i}", Body=b"private")
        alice.put_object(Bucket="same", Key=f"k{i}", Body=b"own")
    s.stop()
    shutil.move(meta, new)
    shutil.copytree(old, meta, ignore=shutil.ignore_patterns("partition-1"))
    shutil.copytree(new / "partition-1", f"{meta}/partition-1")
    backup = str(tmp_path / "backup")
    assert catalogue("backup", "--data", s.data, "--output", backup) == 0
    said = run_godwit("catalogue", "restore", "--data", s.data, "--from", backup, "--force", "--yes")
    assert said.returncode == 0, said
    key = keys_of(s.start().client(), "twice")[0]
    with refused(403, "AccessDenied"):
        alice.get_object(Bucket="twice", Key=key)
    assert json.loads(s.cli("bucket", "show", "twice", "--json").stdout)["public_read"] == "off"
    assert s.client().get_object(Bucket="twice", Key=key)["Body"].read() == b"private"
    assert [b["Name"] for b in alice.list_buckets()["Buckets"]] == ["empty", "same"]
    assert "The bucket twice goes to root" in said.stdout


def test_a_device_delivers_each_once_to_all_partitions():
    with tls_server(["--partitions", "5"]) as server:
        server.client().create_bucket(Bucket="fleet")
        device = Device(server, "dev", "fleet")
        try:
            items = [Item(i, f"dev/{i}", blob(5000 * (i % 2) + 9, i))
                     for i in range(1, 31)]
            assert set(device.batch(items[:20]).values()) == {STORED}
            device.disconnect()
            server.restart(kill=True)
            assert device.batch(items) == {
                i.sequence: REPEATED if i.sequence <= 20 else STORED
                for i in items}
            assert len(keys_of(server.client(), "fleet")) == 30
            # A floor is told with one key, and holds for all.
            assert device.batch([Item(40, "dev/40", b"")], floor=40) == {
                40: STORED}
            assert device.batch([Item(35, "dev/35", b"")]) == {35: REPEATED}
            edge(server, "revoke", "dev")
            status, reply = device.ask("POST", "batch",
                                       encode([Item(41, "dev/41", b"")], 1))
            assert status == 403 and b"revoked" in reply
        finally:
            device.close()


def test_what_is_erased_is_gone_from_all_partitions(make_server, tmp_path):
    s = make_server("--partitions", "3")
    s3 = s.client()
    s3.create_bucket(Bucket="people")
    for i in range(12):
        for who in "gone", "kept":
            s3.put_object(Bucket="people", Key=f"{who}/{i}", Body=b"x" * 5000,
                          ServerSideEncryption="AES256")
    keys = keys_in_catalogue(s.data)
    gone = {secret for key, secret in keys if key.startswith("gone/")}
    assert len(gone) == 12 and files_with(s.data, gone)
    done = run_godwit("erase", "s3://people/gone/", "--recursive", "--wait",
                      "--data", s.data)
    assert done.returncode == 0, done
    assert len(keys_of(s3, "people")) == 12
    assert files_with(s.data, gone) == set()
    receipt = run_godwit("receipt", "get", "1", "--data", s.data)
    assert receipt.returncode == 0, receipt
    path = tmp_path / "receipt"
    path.write_text(receipt.stdout)
    read = run_godwit("receipt", "verify", str(path))
    assert read.returncode == 0 and "Keys destroyed: 12" in read.stdout, read


def test_no_clock_says_what_was_there_in_any_partition(make_server, tmp_path):
    clock = WallClock(str(tmp_path))
    s = make_server("--partitions", "5", env=clock.env())
    s3 = s.client()
    s3.create_bucket(Bucket="people", ObjectLockEnabledForBucket=True)

    def put(name, seconds, **more):
        clock.set(seconds)
        for i in range(12):
            s3.put_object(Bucket="people", Key=f"{name}/{i}", Body=b"x", **more)
        clock.set(0)

    put("held", 0, ObjectLockLegalHoldStatus="ON")
    put("ahead", 120)
    asked = run_godwit("erase", "s3://people", "--recursive", "--wait",
                       "--data", s.data)
    assert "blocked" in asked.stderr, asked
    assert keys_of(s3, "people") == sorted(f"held/{i}" for i in range(12))
    put("later", -600)
    for i in range(12):
        s3.put_object_legal_hold(Bucket="people", Key=f"held/{i}",
                                 LegalHold={"Status": "OFF"})
    eventually(lambda: "done" in run_godwit("erase", "show", "1", "--data",
                                            s.data).stdout)
    assert keys_of(s3, "people") == sorted(f"later/{i}" for i in range(12))


def test_who_joins_learns_how_many_there_are(make_server, tmp_path):
    env = {"GODWIT_ACCESS_KEY_ID": "TESTKEY",
           "GODWIT_SECRET_ACCESS_KEY": "test-secret"}
    port = free_port()
    first = make_server("--partitions", "3", "--cluster", f"127.0.0.1:{port}",
                        env=env)
    token = run_godwit("token", "create", "--data", first.data)
    assert token.returncode == 0, token.stderr
    path = tmp_path / "token"
    path.write_text(token.stdout.split()[-1] + "\n")
    second = make_server("--cluster", f"127.0.0.1:{free_port()}", "--join",
                         f"127.0.0.1:{port}", "--token-file", str(path),
                         env=env)
    path.unlink()
    second.restart()  # by the same line
    with open(f"{second.data}/cluster") as file:
        assert "partitions 3\n" in file.read()
    assert second.raw().request("PUT", "both").status == 200
    for i in range(10):
        assert second.raw().put("both", f"k{i}", b"x").status == 200
        assert first.raw().get("both", f"k{i}").body == b"x"
    assert len(first.raw().list_keys("both")) == 10
    second.stop()  # the other way round it would wait for a leader
