#!/usr/bin/env python3
"""Move buckets in from the real MinIO and SeaweedFS, check them as a client, and time each step.

    tests/interop/move_peers.py --minio PATH --weed PATH [--objects 1300] [--bytes 16384]

It starts each store that is given on loopback. One bucket gets the bulk of the objects, and
versions, delete markers, parts, tags and locks. Others get what is peculiar to the store.
It prints the wall time of each step, and the processor time of the Godwit server.
"""
import argparse
import base64
import contextlib
import hashlib
import http.client
import os
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from datetime import datetime, timedelta, timezone
from typing import Any

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
from rig.remotes.moving import Move, contents, listing  # noqa: E402
from rig.remotes.other_stores import KEYS, KMS_KEY, OtherStore, minio, seaweedfs  # noqa: E402
from rig.server import Server  # noqa: E402
from rig.util import eventually  # noqa: E402

# SeaweedFS visits these in another order than S3 sorts them.
FOLDERS = "bulk/logs/", "bulk/logs-old/", "bulk/logs.", "bulk/logs/a/", "bulk/logs/a-", "bulk/z/"


def fill_odd(s3: Any, bucket: str) -> None:
    """The keys that both stores must list alike begin with "odd/"."""
    until = datetime.now(timezone.utc).replace(microsecond=0) + timedelta(minutes=30)
    for key in "odd/a", "odd/a-b", "odd/b c+é&", "odd/folder/":
        s3.put_object(Bucket=bucket, Key=key, Body=b"")
    s3.put_object(Bucket=bucket, Key="typed/", Body=b"", ContentType="text/plain")
    for body in b"1", None, b"2":
        time.sleep(1)  # a store may list whole seconds, and its delete markers last
        if body is None:
            s3.delete_object(Bucket=bucket, Key="odd/a")
        else:
            s3.put_object(Bucket=bucket, Key="odd/a", Body=body, Tagging="k=v%20w&a=b",
                          Metadata={"by": "Ada & <x>"}, CacheControl="no-store", Expires=until,
                          ContentType="image/x-odd", ChecksumAlgorithm="CRC32")
    s3.put_object(Bucket=bucket, Key="odd/locked", Body=b"3", ObjectLockMode="GOVERNANCE",
                  ObjectLockRetainUntilDate=until, ObjectLockLegalHoldStatus="ON",
                  ContentType="text/plain")
    s3.put_object(Bucket=bucket, Key="odd/chunks", Body=os.urandom(9 << 20), ContentType="text/plain")
    s3.put_object(Bucket=bucket, Key="odd/headers", Body=b"5", ContentType="text/plain",
                  Metadata={f"h{n}": "v" for n in range(105)})
    at = {"Bucket": bucket, "Key": "odd/parts"}
    at["UploadId"] = s3.create_multipart_upload(**at, ContentType="text/plain")["UploadId"]
    s3.complete_multipart_upload(**at, MultipartUpload={"Parts": [
        {"PartNumber": n, "ETag": s3.upload_part(**at, PartNumber=n, Body=os.urandom(size))["ETag"]}
        for n, size in enumerate((5 << 20, 6 << 20, 7), 1)]})


def fill_bulk(s3: Any, bucket: str, count: int, size: int) -> set[tuple[str, str]]:
    """Returns the key and id of each version, because the old store may not list them all."""
    def put(i: int) -> list[tuple[str, str]]:
        at = {"Bucket": bucket, "Key": f"{FOLDERS[i % len(FOLDERS)]}{i}"}
        made = [s3.put_object(**at, Body=os.urandom(size)) for _ in range(1 + (i % 7 == 0))]
        made += [s3.delete_object(**at)] if i % 11 == 0 else []
        return [(at["Key"], reply["VersionId"]) for reply in made]
    with ThreadPoolExecutor(4) as pool:
        return {version for made in pool.map(put, range(count)) for version in made}


@contextlib.contextmanager
def timed(step: str, server: Server) -> Iterator[None]:
    def processor() -> float:
        with open(f"/proc/{server.pid}/stat") as file:
            return sum(map(int, file.read().split()[13:15])) / os.sysconf("SC_CLK_TCK")
    began, used = time.monotonic(), processor()
    yield
    print(f"{step:14} {time.monotonic() - began:6.1f} s, {processor() - used:5.1f} s of a processor")


def wait_for_count(move: Move) -> None:
    """The proof of a bucket in MinIO fails until MinIO has counted its objects."""
    eventually(lambda: move.new.cli("move", "prove", "old", move.bucket, check=False, cwd=move.folder,
                                    timeout=600).returncode == 0, timeout=600, every=2)


def move_bulk(move: Move, old: Any, options: argparse.Namespace) -> None:
    bucket = move.bucket
    old.create_bucket(Bucket=bucket, ObjectLockEnabledForBucket=True)
    fill_odd(old, bucket)
    bulk = fill_bulk(old, bucket, options.objects, options.bytes)

    def assert_same() -> None:
        assert {row[:2] for row in listing(move.s3, bucket, "bulk/")} == bulk
        assert contents(move.s3, bucket, "odd/") == contents(old, bucket, "odd/")
    move.hold_bytes()
    with timed("names", move.new):
        move("start")
        move.wait(lambda s: s["state"] != "listing")
    with timed("headers", move.new):
        move.wait(lambda s: s["last"]["only_listed"] == 0)
    print(move("status"), end="")
    assert_same()
    move.s3.head_object(Bucket=bucket, Key="typed/")  # SeaweedFS lists no version of it
    late = old.list_object_versions(Bucket=bucket, Prefix="odd/a-b")["Versions"][0]
    old.delete_object(Bucket=bucket, Key=late["Key"], VersionId=late["VersionId"])
    old.put_object(Bucket=bucket, Key="odd/late", Body=b"4", ContentType="text/plain")
    old.put_object_tagging(Bucket=bucket, Key="odd/locked",
                           Tagging={"TagSet": [{"Key": "late", "Value": "yes"}]})
    with timed("switch", move.new):
        move("switch")
    with timed("bytes", move.new):
        move.fetch()
    if bucket.startswith("minio"):
        wait_for_count(move)
    with timed("prove", move.new):
        move("prove")
    with timed("prove --bytes", move.new):
        proof = move("prove", "--bytes")
    with timed("end", move.new):
        move("end")
    print(proof, end="")
    assert_same()


def finish(move: Move) -> None:
    move.look()
    move("switch")
    move.fetch()
    wait_for_count(move)
    move("prove", "--bytes")
    move("end")


def move_unversioned(move: Move, old: Any) -> None:
    """SeaweedFS lists the large object with another ETag than HEAD gives."""
    old.create_bucket(Bucket=move.bucket)
    body = os.urandom(20 << 20)
    old.put_object(Bucket=move.bucket, Key="large", Body=body)
    assert [move.look()["taken"] for _ in range(2)] == [1, 0]
    finish(move)
    assert move.s3.get_object(Bucket=move.bucket, Key="large")["Body"].read() == body


def move_minio_settings(move: Move, old: OtherStore) -> None:
    at = {"Bucket": move.bucket}
    old.s3.create_bucket(**at)
    for key, body in ("folder/", b""), ("file", b"1"):
        old.s3.put_object(**at, Key=key, Body=body, ServerSideEncryption="AES256")
    old.s3.put_object(**at, Key="named", Body=b"2", ServerSideEncryption="aws:kms", SSEKMSKeyId=KMS_KEY)
    old.s3.put_bucket_encryption(**at, ServerSideEncryptionConfiguration={"Rules": [
        {"ApplyServerSideEncryptionByDefault": {"SSEAlgorithm": "aws:kms", "KMSMasterKeyID": KMS_KEY}}]})
    old.request("PUT", f"/minio/admin/v3/set-bucket-quota?bucket={move.bucket}",
                b'{"quota": 1073741824, "quotatype": "hard"}')
    rules = "".join(f"<Rule><ID>{name}</ID><Status>Enabled</Status><Filter></Filter>{action}</Rule>"
                    for name, action in {
        "plain": "<Expiration><Days>900</Days></Expiration>",
        "all": "<Expiration><Days>900</Days><ExpiredObjectAllVersions>true"
               "</ExpiredObjectAllVersions></Expiration>",
        "newer": "<NoncurrentVersionExpiration><NewerNoncurrentVersions>3"
                 "</NewerNoncurrentVersions></NoncurrentVersionExpiration>",
        "markers": "<DelMarkerExpiration><Days>5</Days></DelMarkerExpiration>"}.items())
    document = f"<LifecycleConfiguration>{rules}</LifecycleConfiguration>".encode()
    old.request("PUT", f"/{move.bucket}?lifecycle", document,
                Content_MD5=base64.b64encode(hashlib.md5(document).digest()).decode())
    assert f"godwit kms add {KMS_KEY}" in move("start")
    move.new.cli("kms", "create", KMS_KEY)
    move.look()
    print(status := move("status"), end="")
    for thing in "quota", "default KMS key", '"all"', '"newer"', '"markers"':
        assert thing in status
    finish(move)
    assert [r["ID"] for r in move.s3.get_bucket_lifecycle_configuration(**at)["Rules"]] == ["plain"]
    assert [row[:1] + row[6:7] for row in contents(move.s3, move.bucket)] == [
        ("file", b"1"), ("folder/", b""), ("named", b"2")]


def move_minio_hidden(move: Move, old: Any) -> None:
    at = {"Bucket": move.bucket}
    old.create_bucket(**at)
    for key in "reports/2026.csv", "reports":
        old.put_object(**at, Key=key, Body=key.encode())
    move.look()
    move("switch")
    move.fetch()
    eventually(lambda: "MinIO counted 2 objects" in move("prove", ok=False), timeout=600, every=2)
    old.delete_object(**at, Key="reports")
    finish(move)
    assert [row[6] for row in contents(move.s3, move.bucket)] == [b"reports", b"reports/2026.csv"]


def move_from_busy_minio(move: Move, old: Any) -> None:
    """It serves two requests at a time, and answers the others with 429."""
    old.create_bucket(Bucket=move.bucket)
    for n in range(60):
        old.put_object(Bucket=move.bucket, Key=str(n), Body=os.urandom(200_000))
    assert move.look()["failed"] == 0
    finish(move)
    assert contents(move.s3, move.bucket) == contents(old, move.bucket)


@contextlib.contextmanager
def moves_from(old: OtherStore) -> Iterator[Callable[[str], Move]]:
    with contextlib.closing(Server()) as new, tempfile.TemporaryDirectory() as folder:
        def begin(bucket: str) -> Move:
            print(f"---- {bucket}", flush=True)
            return Move(new, old.url, KEYS, folder, bucket)
        yield begin


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--minio")
    parser.add_argument("--weed")
    parser.add_argument("--objects", type=int, default=1300)
    parser.add_argument("--bytes", type=int, default=16384)
    options = parser.parse_args()
    if not options.minio and not options.weed:
        parser.error("give --minio or --weed")
    setattr(http.client, "_MAXHEADERS", 1000)  # Python refuses an answer with more than 100
    if options.weed:
        with seaweedfs(options.weed) as old, moves_from(old) as begin:
            move_bulk(begin("seaweedfs-bulk"), old.s3, options)
            move_unversioned(begin("seaweedfs-unversioned"), old.s3)
    if options.minio:
        with minio(options.minio) as old, moves_from(old) as begin:
            move_bulk(begin("minio-bulk"), old.s3, options)
            move_minio_settings(begin("minio-settings"), old)
            move_minio_hidden(begin("minio-hidden"), old.s3)
        with minio(options.minio, MINIO_API_REQUESTS_MAX="2") as old, moves_from(old) as begin:
            move_from_busy_minio(begin("minio-busy"), old.s3)


if __name__ == "__main__":
    main()
