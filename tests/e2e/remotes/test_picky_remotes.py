"""Goal: a store that lacks a storage class or the checksum headers still gets the object, and a
conflict between conditional writes is tried again.

Method: the stand-in for MinIO refuses such requests.
"""
import base64
import hashlib

from rig.remotes import minio_stand_in
from rig.server import run_godwit
from rig.util import eventually


def picky(store, refusal):
    """@refusal gets a request's headers, and may return a status, a code and a message."""
    class Handler(minio_stand_in.Handler):
        def on_object(self, key, query, body):
            if self.command != "HEAD" and (no := refusal(self.headers, body)):
                return self.answer(no[0], f"<Error><Code>{no[1]}</Code>"
                                          f"<Message>{no[2]}</Message></Error>")
            return super().on_object(key, query, body)
    store.RequestHandlerClass = Handler


def test_a_link_does_without_a_class_and_checksums_that_the_remote_refuses(make_server, tmp_path):
    server, classes = make_server(), set()
    s3 = server.client()

    def refusal(headers, body):
        if any(name.lower().startswith("x-amz-checksum-") for name in headers):
            return 400, "InvalidArgument", "x-amz-checksum-* is unknown here"
        if body and headers["Content-MD5"] != base64.b64encode(hashlib.md5(body).digest()).decode():
            return 400, "InvalidDigest", "no MD5"
        if headers["x-amz-storage-class"] == "STANDARD_IA":
            return 400, "InvalidStorageClass", "no"
        return classes.add(headers["x-amz-storage-class"])

    with minio_stand_in.StandIn() as remote:
        picky(remote, refusal)
        (tmp_path / "secret").write_text("any secret")
        server.cli("remote", "add", "far", "--url", remote.url, "--access-key", "key",
                   "--secret-file", str(tmp_path / "secret"))
        s3.create_bucket(Bucket="out", ObjectLockEnabledForBucket=True)
        server.cli("link", "add", "out", "far")
        where = {"Bucket": "out", "Key": "k"}
        upload = s3.create_multipart_upload(**where, StorageClass="STANDARD_IA")["UploadId"]
        part = s3.upload_part(**where, UploadId=upload, PartNumber=1, Body=b"part")
        s3.complete_multipart_upload(**where, UploadId=upload, MultipartUpload={
            "Parts": [{"ETag": part["ETag"], "PartNumber": 1}]})
        for name in "STANDARD_IA", "REDUCED_REDUNDANCY":
            s3.put_object(**where, Body=name.encode(), StorageClass=name)
        eventually(lambda: len(remote.versions) == 3)
        assert [v["body"] for v in remote.versions.values()] == [
            b"part", b"STANDARD_IA", b"REDUCED_REDUNDANCY"]
    assert "REDUCED_REDUNDANCY" in classes


def test_a_conflict_is_tried_again_but_a_wrong_checksum_is_not_dropped(tmp_path):
    (tmp_path / "file").write_text("bytes")
    with minio_stand_in.StandIn() as remote:
        def copy(*answers):
            left = list(answers)
            picky(remote, lambda headers, body: left and left.pop(0))
            return run_godwit("cp", "--no-clobber", str(tmp_path / "file"), "s3://out/k",
                              "--endpoint", remote.url,
                              env={"AWS_ACCESS_KEY_ID": "key", "AWS_SECRET_ACCESS_KEY": "secret"})
        assert copy((400, "XAmzContentChecksumMismatch", "checksum")).returncode != 0
        assert not remote.versions
        assert copy(*[(409, "ConditionalRequestConflict", "")] * 2).returncode == 0
        assert [v["body"] for v in remote.versions.values()] == [b"bytes"]
