"""Goal: a copy is never encrypted more weakly than its source unasked, also when an upload is resumed.

Method: as in test_sync.py.
"""
import json
import os

import pytest

from rig.remotes import disguises
from rig.s3 import refusing_proxy
from rig.s3.site import Site
from rig.util import MIB, blob

proxy = refusing_proxy.proxy  # a fixture


@pytest.fixture
def t(server, bucket, tmp):
    return Site(server, bucket, tmp)


class Encrypted:
    """The objects p/clear, p/s3 and p/kms, and a second bucket to copy them to."""

    def __init__(self, t, s3):
        self.t, self.s3, self.bucket = t, s3, f"{t.bucket}-to"
        self.names = f"{t.url}/p", f"s3://{self.bucket}/q"
        s3.create_bucket(Bucket=self.bucket)
        for name in "mine", "theirs":
            t.server.cli("kms", "add", name, check=False)
        t.put("p/clear")
        s3.put_object(Bucket=t.bucket, Key="p/s3", Body=blob(6 * MIB), ServerSideEncryption="AES256")
        s3.put_object(Bucket=t.bucket, Key="p/kms", ServerSideEncryption="aws:kms", SSEKMSKeyId="mine")

    def default(self, **rule):
        self.s3.put_bucket_encryption(Bucket=self.bucket, ServerSideEncryptionConfiguration={
            "Rules": [{"ApplyServerSideEncryptionByDefault": rule}]})

    def deny(self, *actions, **more):
        self.s3.put_bucket_policy(Bucket=self.bucket, Policy=json.dumps({
            "Version": "2012-10-17", "Statement": [{
                "Effect": "Deny", "Principal": "*", "Action": actions,
                "Resource": [f"arn:aws:s3:::{self.bucket}{end}" for end in ("", "/*")], **more}]}))

    def take(self, name):
        try:
            head = self.s3.head_object(Bucket=self.bucket, Key=f"q/{name}")
        except self.s3.exceptions.ClientError:
            return "missing"
        self.s3.delete_object(Bucket=self.bucket, Key=f"q/{name}")
        return head.get("SSEKMSKeyId", head.get("ServerSideEncryption", "none")).split("/")[-1]

    def copied(self, *words, code=0, told=""):
        """Returns the encryption of each copy, and removes it."""
        self.t.fails(code, told, *words, *self.names)
        return " ".join(self.take(name) for name in ("clear", "s3", "kms"))


@pytest.fixture
def e(t, s3):
    made = Encrypted(t, s3)
    yield made
    s3.delete_bucket_policy(Bucket=made.bucket)


IN_PARTS = "--multipart-min", "5MiB", "--part-size", "5MiB"


def test_a_copy_is_encrypted_if_its_source_is(t, e, proxy):
    far = *IN_PARTS, "--to-endpoint", proxy()
    assert b"kms-key-id: mine" in t.server.cli("stat", f"{t.url}/p/kms").stdout
    assert e.copied("sync") == "none AES256 mine"
    assert e.copied("sync", *far) == "none AES256 AES256"
    assert e.copied("sync", "--encryption", "target", *far) == "none none none"
    assert e.copied("sync", "--encryption", "target") == "none none none"
    e.default(SSEAlgorithm="AES256")
    assert e.copied("cp", "-r", "--encryption", "target") == "AES256 AES256 AES256"
    assert e.copied("cp", "-r") == "AES256 AES256 mine"
    e.default(SSEAlgorithm="aws:kms", KMSMasterKeyID="theirs")
    assert e.copied("cp", "-r") == e.copied("cp", "-r", *far) == "theirs theirs theirs"
    assert e.copied("cp", "-r", "--encryption", "source") == "theirs AES256 mine"
    t.fails(2, "--encryption: on: must be source or target", "sync", "--encryption", "on", *e.names)
    t.fails(2, "--encryption: works only", "sync", "--encryption", "source", t.dir, t.url)


def test_a_sealing_rule_does_not_replace_the_key_of_a_copy(t, e):
    (t.tmp / "rules").write_text(json.dumps({"version": 1, "bucket": e.bucket, "rules": [
        {"name": "all", "privacy": {"sealing": "at-rest"}}]}))
    t.server.cli("policy", "apply", str(t.tmp / "rules"))
    assert e.copied("sync") == "AES256 AES256 mine"
    assert e.copied("sync", "--encryption", "target") == "AES256 AES256 AES256"


def test_no_command_goes_on_if_the_target_refuses_encryption(t, e, proxy):
    far = *IN_PARTS, "--to-endpoint", proxy()
    e.deny("s3:PutObject", Condition={"Null": {"s3:x-amz-server-side-encryption": "false"}})
    for words in ["cp", "-r"], ["sync"], ["mv", "-r"]:
        assert e.copied(*words, *far, code=1, told="--encryption target") == "none missing missing"
    assert t.keys() == ["p/kms", "p/s3"]
    assert e.copied("mv", "-r", "--encryption", "target", *far) == "missing none none"


class IgnoresEncryption(disguises.Plain):
    def answer(self, request):
        if request.headers["x-amz-server-side-encryption"] == "trial":
            return 200, b"<InitiateMultipartUploadResult><UploadId>1</UploadId></InitiateMultipartUploadResult>"
        return None

    def edit(self, request, headers, body):
        headers.pop("x-amz-server-side-encryption", None)
        return body


class EncryptsSilently(disguises.Plain):
    """Like MinIO, it names no encryption when an upload begins."""

    def edit(self, request, headers, body):
        if "uploads" in request.query:
            headers.pop("x-amz-server-side-encryption", None)
        return body


@pytest.mark.parametrize("may_read", [True, False])
def test_mv_keeps_its_source_unless_the_target_confirms_the_encryption(t, e, may_read):
    def move(endpoint, *options, code=0, told=""):
        t.fails(code, told, "mv", "-r", *IN_PARTS, "--to-endpoint", endpoint, *options, *e.names)
        return t.keys()

    if not may_read:
        e.deny("s3:GetObject")
    with IgnoresEncryption(t.server.port) as target:
        assert move(target.url, code=1, told="ignores requests for encryption") == ["p/kms", "p/s3"]
        assert move(target.url, "--encryption", "target", "--exclude", "s3") == ["p/s3"]
    with EncryptsSilently(t.server.port) as target:
        assert move(target.url) == []
    assert "Uploads" not in e.s3.list_multipart_uploads(Bucket=e.bucket)


@pytest.mark.parametrize("kind, denies, told", [
    (IgnoresEncryption, lambda request: False, "ignores requests"),
    (IgnoresEncryption, lambda request: "probe" in request.key, "ignores requests"),
    (IgnoresEncryption, lambda request: "uploads" in request.query, "in a trial: AccessDenied"),
    (EncryptsSilently, lambda request: "probe" in request.key, ""),
    (EncryptsSilently, lambda request: request.headers["x-amz-server-side-encryption"] == "trial", "")])
def test_no_plaintext_is_sent_until_a_trial_shows_encryption(t, e, kind, denies, told):
    class Target(kind):
        def answer(self, request):
            return disguises.error(403, "AccessDenied") if denies(request) else super().answer(request)

    with Target(t.server.port) as target:
        copies = e.copied("cp", "-r", "--to-endpoint", target.url, code=1 if told else 0, told=told)
    assert copies == ("none missing missing" if told else "none AES256 AES256")
    assert "Uploads" not in e.s3.list_multipart_uploads(Bucket=e.bucket)


def test_a_full_target_is_no_reason_to_do_without_encryption(t, e):
    t.server.cli("limit", "set", f"s3://{e.bucket}", "--bytes", "1MiB")
    said = t.fails(1, "QuotaExceeded", "mv", f"{t.url}/p/s3", f"s3://{e.bucket}/")
    assert "--encryption" not in said and "p/s3" in t.keys()


def test_a_weaker_default_that_cannot_be_read_costs_no_master_key(e, proxy):
    e.default(SSEAlgorithm="AES256")
    e.deny("s3:GetEncryptionConfiguration")
    assert e.copied("sync", "--endpoint", proxy()) == "AES256 AES256 mine"


def test_a_default_that_cannot_be_read_is_neither_overridden_nor_trusted(t, e, proxy):
    far = *IN_PARTS, "--to-endpoint", proxy(lambda _, target: "probe" in target, name="AmazonS3")
    e.default(SSEAlgorithm="aws:kms", KMSMasterKeyID="theirs")
    e.deny("s3:GetEncryptionConfiguration")
    assert e.copied("sync") == "theirs theirs theirs"
    doubt = {"code": 1, "told": "default encryption cannot be read"}
    assert e.copied("sync", "--dry-run", *far) == "missing missing missing"
    assert e.copied("sync", *far, **doubt) == e.copied("cp", "-r", *far, **doubt) == "theirs missing missing"
    assert e.copied("sync", "--encryption", "source", *far) == "theirs AES256 AES256"
    assert e.copied("sync", "--to-endpoint", proxy()) == "theirs theirs theirs"  # as a trial shows
    e.deny("s3:GetEncryptionConfiguration", "s3:ListBucket")
    assert e.copied("mv", "-r") == "theirs theirs theirs" and t.keys() == []


@pytest.mark.parametrize("change,encryption,parts", [
    ([], None, 1), (["--encryption", "on"], "AES256", 2), (["--kms-key", "mine"], "aws:kms", 2),
    ("policy", "AES256", 2)])
def test_a_resumed_upload_is_encrypted_like_a_new_one(t, s3, proxy, change, encryption, parts):
    (t.dir / "f").write_bytes(blob(6 * MIB))
    t.server.cli("kms", "add", "mine", check=False)
    move = "mv", "-r", *IN_PARTS, "--parallel", "1", str(t.dir), t.url, "--endpoint"
    state = {"XDG_STATE_HOME": str(t.tmp / "state")}
    assert t.server.cli(*move, proxy(lambda _, target: "partNumber=2" in target),
                        env=state, check=False).returncode == 1
    if change == "policy":
        (t.tmp / "rules").write_text(json.dumps({"version": 1, "bucket": t.bucket, "rules": [
            {"name": "all", "privacy": {"sealing": "cluster"}}]}))
        t.server.cli("policy", "apply", str(t.tmp / "rules"))
    elif change:
        t.server.cli("bucket", "set", t.bucket, *change)
    asked = []
    t.server.cli(*move, proxy(lambda _, target: asked.append(target)), env=state)
    got = s3.get_object(Bucket=t.bucket, Key="f")
    assert got["Body"].read() == blob(6 * MIB) and got.get("ServerSideEncryption") == encryption
    assert sum("partNumber" in target for target in asked) == parts
    assert "Uploads" not in s3.list_multipart_uploads(Bucket=t.bucket)


@pytest.mark.parametrize("change", ["time", "size", "part size"])
def test_an_outdated_upload_is_not_resumed_and_does_not_use_up_the_quota(t, s3, proxy, change):
    (t.dir / "f").write_bytes(blob(6 * MIB))
    t.server.cli("limit", "set", t.url, "--bytes", "7MiB")
    copy = "cp", "-r", *IN_PARTS, "--parallel", "1", str(t.dir), t.url, "--endpoint"
    state = {"XDG_STATE_HOME": str(t.tmp / "state")}
    assert t.server.cli(*copy, proxy(lambda _, target: "partNumber=2" in target),
                        env=state, check=False).returncode == 1
    old, = s3.list_multipart_uploads(Bucket=t.bucket)["Uploads"]
    time_ns = 1 if change == "time" else (t.dir / "f").stat().st_mtime_ns
    os.truncate(t.dir / "f", 6 * MIB - (change == "size"))
    os.utime(t.dir / "f", ns=(time_ns, time_ns))
    asked = []
    if change == "part size":
        copy = "cp", "-r", *IN_PARTS[:-1], "5.5MiB", "--parallel", "1", str(t.dir), t.url, "--endpoint"
    t.server.cli(*copy, proxy(lambda *request: asked.append(request)), env=state)
    assert [method for method, target in asked if old["UploadId"] in target] == ["DELETE"]
    assert t.keys() == ["f"] and "Uploads" not in s3.list_multipart_uploads(Bucket=t.bucket)
