"""Goal: a request that was signed or begun earlier gets no right that has ended since, and none
that its signature does not cover.

Method: the shared store. "100 Continue" shows that a request's headers have been judged.
"""
import base64
import contextlib
import hashlib
import io
import json
import tarfile
import time
import urllib.parse

import pytest
from botocore.exceptions import ClientError

from rig.s3.s3http import S3, head_bytes, read_reply


@contextlib.contextmanager
def held_back(caller, method, path, query, body, more=()):
    """Gives a function that sends the body, and returns the answer."""
    signed = caller.signer.presign(method, path, query, caller.netloc, 3600, time.time())
    with caller.socket(60) as sock:
        sock.sendall(head_bytes(method, f"{path}?{signed}", [
            ("Host", caller.netloc), ("Content-Length", len(body)), ("Expect", "100-continue"), *more]))
        assert read_reply(sock).status == 100

        def finish():
            sock.sendall(body)
            return read_reply(sock)
        yield finish


@pytest.mark.parametrize("change, code", [
    (None, None), ("removed", "InvalidAccessKeyId"), ("narrowed", "AccessDenied"),
    ("new secret", "SignatureDoesNotMatch")])
def test_a_request_is_judged_again_when_its_body_has_come(server, s3, bucket, change, code):
    name = "late" + bucket.rsplit("-", 1)[1]
    keys = "--access-key", name, "--secret-key"
    server.cli("user", "add", name, "--account", "root", "--policy", "readwrite",
               *keys, "the-first-secret")
    caller = S3("127.0.0.1", server.port, name, "the-first-secret")
    s3.put_object(Bucket=bucket, Key="k", Body=b"x")
    policy = json.dumps({"Statement": [{"Effect": "Allow", "Principal": "*", "Action": "s3:GetObject",
                                        "Resource": f"arn:aws:s3:::{bucket}/public"}]}).encode()
    with held_back(caller, "PUT", f"/{bucket}", [("policy", "")], policy) as put, \
            held_back(caller, "GET", f"/{bucket}/k", [], b"ignored") as get:
        if change == "narrowed":
            server.cli("user", "policy", name, "--clear")
        elif change is not None:
            server.cli("key", "rm", name)
        if change == "new secret":
            server.cli("key", "add", name, *keys, "the-second-secret")
        assert (put().code, get().code) == (code, code)
    assert server.raw().request("GET", bucket, query={"policy": ""}).status == (404 if code else 200)


def tar_of(name):
    out = io.BytesIO()
    with tarfile.open(fileobj=out, mode="w") as tar:
        tar.addfile(tarfile.TarInfo(name))
    return out.getvalue()


DELETION = b"<Delete><Object><Key>k</Key></Object></Delete>"
EXTRACT = [("x-amz-meta-snowball-auto-extract", "true"), ("x-amz-meta-snowball-ignore-errors", "true")]
LATE = {
    "small": ("PUT", "/k", [], b"late"),
    "large": ("PUT", "/k", [], bytes(1 << 20)),
    "tar": ("PUT", "/t", EXTRACT, tar_of("k")),
    "deletion": ("POST", "", [("delete", "")], DELETION,
                 [("Content-MD5", base64.b64encode(hashlib.md5(DELETION).digest()).decode())]),
    "setting": ("PUT", "", [("versioning", "")],
                b"<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"),
}


@pytest.mark.parametrize("kind", LATE)
def test_a_request_does_not_change_a_later_bucket_of_the_name(s3, raw, bucket, kind):
    method, key, *rest = LATE[kind]
    with held_back(raw, method, f"/{bucket}{key}", *rest) as finish:
        s3.delete_bucket(Bucket=bucket)
        s3.create_bucket(Bucket=bucket)
        s3.put_object(Bucket=bucket, Key="k", Body=b"own")
        assert finish().code == "NoSuchBucket"
    assert s3.get_object(Bucket=bucket, Key="k")["Body"].read() == b"own"
    assert "Status" not in s3.get_bucket_versioning(Bucket=bucket)


def test_a_presigned_listing_of_version_2_stays_a_listing(server, raw, bucket):
    url = urllib.parse.urlsplit(server.client(signature="s3").generate_presigned_url(
        "list_objects", Params={"Bucket": bucket}))
    assert [raw.exchange("GET", f"{url.path}?{url.query}{more}", [("Host", raw.netloc)]).status
            for more in ("", "&query=size%3E0", "&calendar")] == [200, 403, 403]


def begin(s3, bucket, **how):
    """Returns a function that completes a new multipart upload."""
    where = {"Bucket": bucket, "Key": "k"}
    where["UploadId"] = s3.create_multipart_upload(**where, **how)["UploadId"]
    parts = [{"PartNumber": 1, "ETag": s3.upload_part(**where, PartNumber=1, Body=b"x")["ETag"]}]
    return lambda: s3.complete_multipart_upload(**where, MultipartUpload={"Parts": parts})


def test_a_completion_heeds_a_new_public_access_block(s3, bucket):
    public, private = begin(s3, bucket, ACL="public-read"), begin(s3, bucket, ACL="private")
    s3.put_public_access_block(Bucket=bucket, PublicAccessBlockConfiguration={"BlockPublicAcls": True})
    with pytest.raises(ClientError, match="BlockPublicAcls"):
        public()
    private()
