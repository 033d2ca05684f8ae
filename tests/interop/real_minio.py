#!/usr/bin/env python3
"""Replication with a real MinIO, in both directions at once (R3, R6).

    tests/interop/real_minio.py --minio PATH --mc PATH

Starts a MinIO and a Godwit on loopback and links a bucket of each to the other's.
Objects, multipart uploads, delete markers, tags, holds and deletions are made on
either side. After each round both must list the same ids, times and ETags.
"""
import argparse
import datetime
import io
import os
import pathlib
import subprocess
import sys
import tarfile
import tempfile
import urllib.request

ROOT = pathlib.Path(__file__).resolve().parents[2]
os.environ.setdefault("GODWIT", str(ROOT / "build/godwit"))
sys.path.insert(0, str(ROOT / "tests"))
from botocore.exceptions import ClientError  # noqa: E402
from rig.server import Server, free_port  # noqa: E402
from rig.util import eventually  # noqa: E402

KEYS = ("minio-root", "minio-secret")
BUCKET = {"Bucket": "both"}


def content(s3):
    found = s3.list_object_versions(**BUCKET)
    out = []
    for row in found.get("Versions", []) + found.get("DeleteMarkers", []):
        where = {**BUCKET, "Key": row["Key"], "VersionId": row["VersionId"]}
        out.append([where, int(row["LastModified"].timestamp()), row.get("ETag"), row["IsLatest"]])
        if "ETag" in row:
            got = s3.get_object(**where)
            out[-1] += [hash(got["Body"].read()), got["Metadata"], got["ContentType"],
                        got.get("ObjectLockLegalHoldStatus") == "ON",
                        got.get("ObjectLockRetainUntilDate"),
                        s3.get_object_tagging(**where)["TagSet"]]
    return out


def agree(stores, what):
    def equal():
        try:
            return content(stores[0]) == content(stores[1])
        except ClientError:  # it changed while it was read
            return False

    try:
        eventually(equal, timeout=60, every=0.5)
    except AssertionError:
        for s3 in stores:
            print(*content(s3), "", sep="\n")
        raise
    print(f"{what}: {len(content(stores[0]))} versions are equal")


def change(s3, name, stores):
    where = {**BUCKET, "Key": f"{name} é"}
    first = s3.put_object(**where, Body=b"1", Metadata={"a": "b"}, ContentType="text/x",
                          Tagging="k=v")["VersionId"]
    upload = {**where, "UploadId": s3.create_multipart_upload(
        **where, ContentType="text/y")["UploadId"]}
    second = s3.complete_multipart_upload(**upload, MultipartUpload={"Parts": [
        {"PartNumber": n, "ETag": s3.upload_part(**upload, PartNumber=n,
                                                 Body=os.urandom(size))["ETag"]}
        for n, size in ((1, 5 << 20), (2, 99))]})["VersionId"]
    marker = s3.delete_object(**where)["VersionId"]
    agree(stores, f"written to {name}")
    named = {**where, "VersionId": second}
    s3.put_object_tagging(**named, Tagging={"TagSet": [{"Key": "new", "Value": "1"}]})
    s3.put_object_legal_hold(**named, LegalHold={"Status": "ON"})
    s3.put_object_retention(**named, Retention={
        "Mode": "GOVERNANCE", "RetainUntilDate": datetime.datetime(2099, 1, 1)})
    agree(stores, f"tagged and locked in {name}")
    for version in (first, marker):
        s3.delete_object(**where, VersionId=version)
    agree(stores, f"deleted in {name}")


def send_archive(stores):
    """MinIO would unpack a replica that came with this metadata."""
    tar = io.BytesIO()
    with tarfile.open(fileobj=tar, mode="w") as archive:
        archive.addfile(tarfile.TarInfo("unpacked"), io.BytesIO())
    stores[0].put_object(**BUCKET, Key="a.tar", Body=tar.getvalue())
    stores[0].copy_object(**BUCKET, Key="b.tar", CopySource="both/a.tar",
                          MetadataDirective="REPLACE", Metadata={"snowball-auto-extract": "true"})

    def keys():
        return {row["Key"] for row in stores[1].list_objects_v2(**BUCKET)["Contents"]}

    eventually(lambda: keys() & {"b.tar", "unpacked"}, timeout=60)
    assert "unpacked" not in keys()
    print("an archive stays whole")


def is_up(url):
    try:
        return urllib.request.urlopen(url + "/minio/health/cluster", timeout=5).status == 200
    except OSError:
        return False


def try_both(options, folder, godwit, url):
    def mc(*arguments):
        subprocess.run([options.mc, "--config-dir", f"{folder}/mc", *arguments], check=True)

    eventually(lambda: is_up(url), timeout=120)
    stores = godwit.client(), godwit.client(*KEYS, endpoint=url)
    for s3 in stores:
        s3.create_bucket(**BUCKET, ObjectLockEnabledForBucket=True)
    pathlib.Path(folder, "secret").write_text(KEYS[1])
    print(godwit.cli("remote", "add", "minio", "--url", url, "--access-key", KEYS[0],
                     "--secret-file", f"{folder}/secret").stdout.decode())
    godwit.cli("link", "add", "both", "minio", "--removals")
    mc("alias", "set", "minio", url, *KEYS)
    mc("alias", "set", "godwit", godwit.endpoint, *godwit.credentials)
    mc("replicate", "add", "minio/both", "--remote-bucket", "godwit/both")
    change(stores[0], "Godwit", stores)
    change(stores[1], "MinIO", stores)
    send_archive(stores)
    eventually(lambda: godwit.metrics()["godwit_link_owed"] == 0)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--minio", required=True)
    parser.add_argument("--mc", required=True)
    options = parser.parse_args()
    address, godwit = f"127.0.0.1:{free_port()}", Server()
    with tempfile.TemporaryDirectory() as folder:
        minio = subprocess.Popen(
            [options.minio, "server", "--quiet", "--address", address, "--certs-dir",
             f"{folder}/certs", f"{folder}/data"],
            env={"MINIO_ROOT_USER": KEYS[0], "MINIO_ROOT_PASSWORD": KEYS[1], "HOME": folder,
                 "MINIO_BROWSER": "off", "MINIO_UPDATE": "off"})
        try:
            try_both(options, folder, godwit, f"http://{address}")
        except BaseException:
            print(godwit.log())
            raise
        finally:
            minio.kill()
            minio.wait()
            godwit.close()


if __name__ == "__main__":
    main()
