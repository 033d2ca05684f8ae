#!/usr/bin/python3
"""Move a bucket in from a real store, check it as a client, and time each step.

usage: move_peers.py URL ACCESS_KEY SECRET_KEY [OBJECTS [BYTES]]

URL is a store on this machine that may be written to, such as MinIO or moto_server.
The program fills a new bucket there with OBJECTS objects of BYTES bytes (default 1000
and 16384), and with versions, delete markers, parts, tags and locks. It prints the
wall time of each step, and the processor time of the Godwit server.
"""
from __future__ import annotations

import contextlib
import os
import sys
import tempfile
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from datetime import datetime, timedelta, timezone
from typing import Any

import boto3

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../e2e"))
from moving import Move, contents, listing  # noqa: E402
from s3http import S3  # noqa: E402
from server import Server  # noqa: E402


def fill_odd(s3: Any, bucket: str) -> None:
    """Everything but the bulk has keys that begin with "odd/"."""
    until = datetime.now(timezone.utc).replace(microsecond=0) + timedelta(minutes=30)
    for key in "odd/a", "odd/a-b", "odd/b c+é&", "odd/folder/":
        s3.put_object(Bucket=bucket, Key=key, Body=b"")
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
    at = {"Bucket": bucket, "Key": "odd/parts"}
    at["UploadId"] = s3.create_multipart_upload(**at, ContentType="text/plain")["UploadId"]
    s3.complete_multipart_upload(**at, MultipartUpload={"Parts": [
        {"PartNumber": n, "ETag": s3.upload_part(**at, PartNumber=n, Body=os.urandom(size))["ETag"]}
        for n, size in enumerate((5 << 20, 6 << 20, 7), 1)]})


def fill_bulk(url: str, keys: tuple[str, str], bucket: str, count: int, size: int) -> None:
    def put(numbers: range) -> None:
        raw = S3("127.0.0.1", int(url.rpartition(":")[2]), *keys)
        for i in numbers:
            reply = raw.request("PUT", bucket, f"bulk/{i % 97}/{i}", body=os.urandom(size))
            assert reply.status == 200, reply
    with ThreadPoolExecutor(4) as pool:
        list(pool.map(put, [range(n, count, 4) for n in range(4)]))


@contextlib.contextmanager
def timed(step: str, server: Server) -> Iterator[None]:
    def processor() -> float:
        with open(f"/proc/{server.pid}/stat") as file:
            return sum(map(int, file.read().split()[13:15])) / os.sysconf("SC_CLK_TCK")
    began, used = time.monotonic(), processor()
    yield
    print(f"{step:14} {time.monotonic() - began:6.1f} s, {processor() - used:5.1f} s of a processor")


def run(move: Move, old: Any) -> None:
    bucket = move.bucket

    def assert_same() -> None:
        assert listing(move.s3, bucket) == listing(old, bucket)
        assert contents(move.s3, bucket, "odd/") == contents(old, bucket, "odd/")
    move.hold_bytes()
    with timed("names", move.new):
        move("start")
        move.wait(lambda s: s["state"] != "listing")
    with timed("headers", move.new):
        move.wait(lambda s: s["last"]["only_listed"] == 0)
    print(move("status"), end="")
    assert_same()
    late = old.list_object_versions(Bucket=bucket, Prefix="odd/a-b")["Versions"][0]
    old.delete_object(Bucket=bucket, Key=late["Key"], VersionId=late["VersionId"])
    old.put_object(Bucket=bucket, Key="odd/late", Body=b"4")
    old.put_object_tagging(Bucket=bucket, Key="odd/locked",
                           Tagging={"TagSet": [{"Key": "late", "Value": "yes"}]})
    with timed("switch", move.new):
        move("switch")
    with timed("bytes", move.new):
        move.fetch()
    with timed("prove", move.new):
        move("prove")
    with timed("prove --bytes", move.new):
        proof = move("prove", "--bytes")
    with timed("end", move.new):
        move("end")
    print(proof, end="")
    assert_same()


def main(url: str, access: str, secret: str, count: str = "1000", size: str = "16384") -> None:
    old = boto3.client("s3", endpoint_url=url, aws_access_key_id=access,
                       aws_secret_access_key=secret, region_name="us-east-1")
    bucket = f"moved-{os.getpid()}"
    old.create_bucket(Bucket=bucket, ObjectLockEnabledForBucket=True)
    fill_odd(old, bucket)
    fill_bulk(url, (access, secret), bucket, int(count), int(size))
    with contextlib.closing(Server()) as new, tempfile.TemporaryDirectory() as folder:
        run(Move(new, url, (access, secret), folder, bucket), old)


if __name__ == "__main__":
    if not 4 <= len(sys.argv) <= 6:
        sys.exit(__doc__)
    main(*sys.argv[1:])
