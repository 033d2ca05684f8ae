"""Goal: a replica gives back what the drives have lost, and the version stays what it was.
No other bytes take its place.

Method: a linked store loses its drives once, and each test heals a bucket of its own.
"""
import contextlib
import json
import os
import pathlib
import shutil

import pytest

from rig.remotes.link_ends import Ends
from rig.remotes.moving import contents
from rig.server import run_godwit
from rig.util import blob, eventually, refused

CLIENT_KEY = {"SSECustomerAlgorithm": "AES256", "SSECustomerKey": "k" * 32}
SEALED = "x-amz-server-side-encryption-godwit-sealed"
KINDS = {"plain": {"ObjectLockLegalHoldStatus": "ON", "Tagging": "a=b"},
         "s3": {"ServerSideEncryption": "AES256"},
         "kms": {"ServerSideEncryption": "aws:kms", "SSEKMSKeyId": "near"}}
PARTS = blob(70_000, 1), blob(131_072, 2)


def put_in_parts(end, key, parts=PARTS, **more):
    where, secret = {**end.bucket, "Key": key}, CLIENT_KEY if "SSECustomerKey" in more else {}
    where["UploadId"] = end.s3.create_multipart_upload(**where, **more)["UploadId"]
    end.s3.complete_multipart_upload(**where, MultipartUpload={"Parts": [
        {"PartNumber": n, "ETag": end.s3.upload_part(**where, **secret, PartNumber=n,
                                                     Body=body)["ETag"]}
        for n, body in enumerate(parts, 1)]})


def put_kinds(end):
    for key, more in KINDS.items():
        end.put(key, blob(200_000, 3), **more)
        end.put(key, blob(200_000, 4), **more)
        put_in_parts(end, key + "-parts", **more)


def put_packed(end):
    end.cli("bucket", "set", end.bucket["Bucket"], "--compression", "zstd")
    end.put("whole", b"a line of text\n" * 50_000)
    put_in_parts(end, "parts", [b"one\n" * 90_000, b"two\n" * 90_000])


def put_sealed(end):
    end.put("whole", b"".join(PARTS), **CLIENT_KEY)
    put_in_parts(end, "parts", **CLIENT_KEY)


def put_three(end):
    for seed, key in enumerate(("forged", "gone", "good")):
        end.put(key, blob(200_000, seed), **KINDS["s3"])


@pytest.fixture(scope="module")
def loss():
    """Gives a function that selects a bucket, and returns both ends and what it held."""
    ends, made = Ends("--part-min", "1"), {}
    ends.here.cli("kms", "create", "near")
    for name, remote, fill in (("kinds", "godwit", put_kinds), ("kinds there", "plain", put_kinds),
                               ("packed", "godwit", put_packed), ("sealed", "godwit", put_sealed),
                               ("three", "godwit", put_three)):
        here, _ = ends.new_bucket()
        here.link(remote)
        fill(here)
        here.drain()
        made[name] = here.bucket, name != "sealed" and contents(here.s3, here.bucket["Bucket"])
    server = ends.here.server
    server.stop()
    for drive in map(server.drive, range(6)):
        shutil.rmtree(drive)
        os.mkdir(drive)
    server.flags.append("--accept-new-drives")
    server.start()
    eventually(lambda: b"CANNOT BE READ" in server.cli("status", check=False).stdout)

    def select(name):
        ends.here.bucket = ends.there.bucket = made[name][0]
        assert explain(ends.here).returncode != 0
        return ends.here, ends.there, made[name][1]
    yield select
    ends.close()


@pytest.mark.slow
def test_a_lost_site_is_recovered_from_a_backup_and_its_replicas(tmp_path):
    """Follows "Restore a backup on new machines" in SITELOSS.md."""
    with contextlib.closing(Ends()) as ends:
        here, _ = ends.new_bucket()
        bucket, server = here.bucket["Bucket"], here.server
        here.link("godwit")
        here.put("large", blob(200_000))
        here.put("small")
        here.drain()
        before = contents(here.s3, bucket)
        here.cli("catalogue", "backup", "--output", str(tmp_path / "backup"))
        server.stop()
        kept = {name: pathlib.Path(server.data, name).read_bytes() for name in ("master.key", "credentials")}
        shutil.rmtree(server.data)

        os.mkdir(server.data, 0o700)
        for name, content in kept.items():
            pathlib.Path(server.data, name).touch(0o600)
            pathlib.Path(server.data, name).write_bytes(content)
        restored = run_godwit("catalogue", "restore", "--data", server.data, "--from", str(tmp_path / "backup"))
        assert restored.returncode == 0, restored
        server.flags.append("--accept-new-drives")
        server.start()
        assert explain(here).stdout.startswith("large ")
        healed = explain(here, "--heal")
        assert healed.returncode == 0, healed
        here.cli("catalogue", "resume", "--yes")
        assert contents(here.s3, bucket) == before


def explain(end, *more, prefix=""):
    return end.cli("explain", "--lost", *more, f"s3://{end.bucket['Bucket']}/{prefix}",
                   check=False, text=True)


@pytest.mark.parametrize("name", ["kinds", "kinds there", "packed"])
def test_a_check_brings_back_each_version_as_it_was(loss, name):
    here, there, before = loss(name)
    replicas = there.rows()
    here.cli("link", "check", here.bucket["Bucket"])
    found = here.state()["check"]
    assert (found["healed"], found["lost"], found["sent"]) == (len(before), 0, 0)
    assert contents(here.s3, here.bucket["Bucket"]) == before and there.rows() == replicas


def test_the_command_heals_a_prefix_even_without_the_clients_key(loss):
    here, there, _ = loss("sealed")
    assert "1 versions were healed" in explain(here, "--heal", prefix="whole").stdout
    assert explain(here).stdout.startswith("parts ")
    assert explain(here, "--heal").returncode == 0
    for key in "whole", "parts":
        got = here.s3.get_object(**here.bucket, Key=key, **CLIENT_KEY)
        assert got["Body"].read() == b"".join(PARTS)

    def stored(part):
        return there.server.raw().request("GET", there.bucket["Bucket"], "parts",
                                          headers={SEALED: part})
    assert len(stored("0").body) == len(PARTS[0]) + 2 * 16 and PARTS[0][:64] not in stored("0").body
    assert [stored(part).status for part in ("2", "-1", "x")] == [400] * 3
    there.s3.put_bucket_policy(**there.bucket, Policy=json.dumps({"Statement": [{
        "Effect": "Deny", "Principal": "*", "Action": "s3:ReplicateObject",
        "Resource": f"arn:aws:s3:::{there.bucket['Bucket']}/*"}]}))
    assert stored("0").status == 403


def test_other_bytes_are_refused_and_nothing_erased_returns(loss):
    here, there, _ = loss("three")
    forged = there.rows()[0]
    there.s3.delete_object(**there.bucket, Key="forged", VersionId=forged["VersionId"])
    there.put("forged", blob(199_999, 0) + b"?")
    with here.backlog():
        here.s3.delete_object(**here.bucket, Key="gone", VersionId=here.rows()[1]["VersionId"])
        said = explain(here, "--heal")
    assert said.returncode == 1 and "other bytes" in said.stdout
    assert here.keys() == ["forged", "good"]
    assert here.s3.get_object(**here.bucket, Key="good")["Body"].read() == blob(200_000, 2)
    with refused(503):
        here.s3.get_object(**here.bucket, Key="forged")
    assert here.cli("link", "check", here.bucket["Bucket"], check=False).returncode == 1
    assert here.state()["check"]["lost"] == 1

    there.put("forged", blob(200_000, 0))
    assert explain(here, "--heal").returncode == 0
