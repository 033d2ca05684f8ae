#!/usr/bin/env python3
"""Replicates to a real MinIO and a real SeaweedFS, and checks the links (R1, R5, R6).

    tests/interop/real_remotes.py --minio PATH --weed PATH

For each store it links a bucket that already has objects, makes more changes, and compares
what clients read on both sides. Then it deletes at the remote, and `godwit link check` must
send exactly what is missing. Keys that the store would change must fail, and harm no others.
Then the address leads to a proxy without a route, and to a second store of the same kind, which
gets everything once it is accepted. Neither counts before that, nor does a suspended bucket.
"""
import argparse
import contextlib
import json
import os
import pathlib
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from typing import Any

ROOT = pathlib.Path(__file__).resolve().parents[2]
os.environ.setdefault("GODWIT", str(ROOT / "build/godwit"))
sys.path.insert(0, str(ROOT / "tests"))
from rig.remotes import other_stores  # noqa: E402
from rig.cut_line import CutLine  # noqa: E402
from rig.remotes.wrong_ends import NoRoute  # noqa: E402
from rig.server import Server  # noqa: E402
from rig.util import eventually  # noqa: E402

UNUSUAL = ["/lead", "u//b", "u/../b", "./x"]
BELOW = "a/b"  # MinIO does not list it, because there is an object "a"
PROBLEMS = "sent", "different", "withheld", "uncompared", "pending"


def rows(s3: Any, bucket: str, prefix: str = "") -> list[dict[str, Any]]:
    pages = s3.get_paginator("list_object_versions").paginate(Bucket=bucket, Prefix=prefix)
    return [row for page in pages for kind in ("Versions", "DeleteMarkers")
            for row in page.get(kind, [])]


def contents(s3: Any, bucket: str) -> list[Any]:
    """Returns what clients can tell of each object version, apart from its id and time."""
    out = [(BELOW, True, hash(s3.get_object(Bucket=bucket, Key=BELOW)["Body"].read()), "")]
    for row in [row for row in rows(s3, bucket) if row["Key"] != BELOW]:
        where = {"Bucket": bucket, "Key": row["Key"], "VersionId": row["VersionId"]}
        if row["Key"].startswith("bulk/") or row["Key"].endswith("/"):
            out.append((row["Key"], row["IsLatest"], row["Size"], ""))
        elif "Size" in row:
            out.append((row["Key"], row["IsLatest"], hash(s3.get_object(**where)["Body"].read()),
                        str(s3.get_object_tagging(**where)["TagSet"])))
    return sorted(out)


class Link:
    def __init__(self, godwit: Server, name: str, remote: Any) -> None:
        self.godwit, self.name, self.here, self.there = godwit, name, godwit.client(), remote
        self.at = {"Bucket": name}

    def put(self, key: str, body: bytes = b"x", **more: Any) -> None:
        self.here.put_object(**self.at, Key=key, Body=body, **more)

    def state(self) -> Any:
        links = json.loads(self.godwit.cli("link", "ls", "--json").stdout)["links"]
        return next(link for link in links if link["bucket"] == self.name)

    def drain(self, failing: int = 0) -> None:
        try:
            eventually(lambda: (now := self.state())["owed"] == now["failed"] == failing and
                       now["existing"] == "done", timeout=600, every=0.5)
        except AssertionError as error:
            raise AssertionError(self.state()) from error

    def check(self, step: str, **expected: int) -> None:
        result = self.godwit.cli("link", "check", self.name, "--json", check=False, timeout=600)
        assert result.stdout, result.stderr
        found = json.loads(result.stdout)
        print(f"{self.name}, {step}:", {k: v for k, v in found.items() if v and k != "ended_ms"})
        assert {k: found[k] for k in PROBLEMS if found[k]} == expected

    def assert_equal(self) -> None:
        here, there = contents(self.here, self.name), contents(self.there, self.name)
        assert here == there, set(here) ^ set(there)

    def lose(self, key: str) -> None:
        versions = [row for row in rows(self.there, self.name, key) if row["Key"] == key]
        for row in versions or [self.there.head_object(**self.at, Key=key)]:
            self.there.delete_object(**self.at, Key=key, VersionId=row["VersionId"])


def fill(link: Link, count: int) -> None:
    for key in "a", BELOW, "a-b", "b c+é&", "deleted", "thrice", "thrice", "thrice":
        link.put(key, os.urandom(5000))
    link.put("folder/", b"")
    link.put("tagged", Tagging="k=v")
    link.here.delete_object(**link.at, Key="deleted")
    upload = {**link.at, "Key": "parts"}
    upload["UploadId"] = link.here.create_multipart_upload(**upload)["UploadId"]
    link.here.complete_multipart_upload(**upload, MultipartUpload={"Parts": [
        {"PartNumber": n, "ETag": link.here.upload_part(
            **upload, PartNumber=n, Body=os.urandom(size))["ETag"]}
        for n, size in ((1, 5 << 20), (2, 99))]})
    with ThreadPoolExecutor(2) as pool:
        list(pool.map(link.put, [f"bulk/{n % 7}/{n}" for n in range(count)]))


def try_unusual_keys(link: Link) -> None:
    before = contents(link.there, link.name)
    for key in UNUSUAL:
        link.put(key)
    link.drain(failing=len(UNUSUAL))
    for key in UNUSUAL:
        assert link.here.head_object(**link.at, Key=key)["ReplicationStatus"] == "FAILED"
    link.check("unusual keys", pending=len(UNUSUAL))
    after = contents(link.there, link.name)
    assert after == before, set(after) ^ set(before)


def port_of(store: other_stores.OtherStore) -> int:
    return int(store.url.rpartition(":")[2])


def try_wrong_stores(link: Link, line: CutLine, other: other_stores.OtherStore) -> None:
    def await_trouble(words: str) -> None:
        eventually(lambda: words in link.state()["trouble"], timeout=600, every=0.2)
        print(f"{link.name}: {link.state()['trouble']}")

    def set_versioning(to: str) -> None:
        other.s3.put_bucket_versioning(**link.at, VersioningConfiguration={"Status": to})

    right = line.target
    with contextlib.closing(NoRoute()) as proxy:
        line.lead_to(proxy.port)
        link.here.delete_object(**link.at, Key="a-b",
                                VersionId=rows(link.here, link.name, "a-b")[0]["VersionId"])
        await_trouble("is not the store's")
        line.lead_to(right)
    link.drain()
    link.assert_equal()

    other.s3.create_bucket(**link.at)
    set_versioning("Enabled")
    line.lead_to(port_of(other))
    link.put("second")
    await_trouble("godwit remote accept")
    link.godwit.cli("remote", "accept", link.name)
    eventually(lambda: link.state()["check"]["state"] == "idle", timeout=600, every=0.5)
    link.drain()
    link.there = other.s3
    assert "second" in {row["Key"] for row in rows(other.s3, link.name)}
    link.check("after it was accepted")

    set_versioning("Suspended")
    link.put("third")
    await_trouble("no longer versioned")
    set_versioning("Enabled")
    link.drain()


def try_unlocked_destination(link: Link) -> None:
    link.here.create_bucket(Bucket="locked", ObjectLockEnabledForBucket=True)
    link.there.create_bucket(Bucket="locked", ObjectLockEnabledForBucket=True)
    link.there.create_bucket(Bucket="unlocked")
    link.there.put_bucket_versioning(Bucket="unlocked", VersioningConfiguration={"Status": "Enabled"})
    said = link.godwit.cli("link", "add", "locked", f"{link.name}/unlocked", check=False).stderr
    assert b"lacks Object Lock" in said, said
    link.godwit.cli("link", "add", "locked", link.name)


def run(name: str, store: other_stores.OtherStore, other: other_stores.OtherStore,
        count: int) -> None:
    with contextlib.closing(Server()) as godwit, tempfile.NamedTemporaryFile("w") as secret, \
            contextlib.closing(CutLine(port_of(store))) as line:
        link = Link(godwit, name, store.s3)
        for s3 in link.here, link.there:
            s3.create_bucket(**link.at)
            s3.put_bucket_versioning(**link.at, VersioningConfiguration={"Status": "Enabled"})
        link.there.put_bucket_lifecycle_configuration(**link.at, LifecycleConfiguration={"Rules": [
            {"ID": "old", "Status": "Enabled", "Filter": {"Prefix": ""},
             "NoncurrentVersionExpiration": {"NoncurrentDays": 30}}]})
        link.put("before")
        print(other_stores.KEYS[1], file=secret, flush=True)
        godwit.cli("remote", "add", name, "--url", f"http://127.0.0.1:{line.port}",
                   "--access-key", other_stores.KEYS[0], "--secret-file", secret.name,
                   "--accept", "ids,times")
        try:
            godwit.cli("link", "add", name, name, "--removals")
            link.drain()
            fill(link, count)
            link.drain()
            link.assert_equal()
            link.check("at rest")
            for key in "before", BELOW, "thrice", "deleted", "parts", "bulk/0/0":
                link.lose(key)
            link.there.delete_object_tagging(**link.at, Key="tagged")
            link.check("after deletions", sent=10)
            link.assert_equal()
            link.check("again")
            try_wrong_stores(link, line, other)
            try_unusual_keys(link)
            try_unlocked_destination(link)
        except BaseException:
            print(godwit.log())
            raise


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--minio")
    parser.add_argument("--weed")
    parser.add_argument("--objects", type=int, default=1100)
    options = parser.parse_args()
    if not options.minio and not options.weed:
        parser.error("give --minio, --weed or both")
    if options.minio:
        with other_stores.minio(options.minio) as store, other_stores.minio(options.minio) as other:
            run("to-minio", store, other, options.objects)
    if options.weed:
        with other_stores.seaweedfs(options.weed) as store, \
                other_stores.seaweedfs(options.weed) as other:
            run("to-seaweedfs", store, other, options.objects)


if __name__ == "__main__":
    main()
