"""Goal: a migration from a real MinIO loses no write, and gives each user MinIO's answers.

Method: minio, mc and weed from the PATH, or as `make model` has installed them.
"""
import functools
import json
import subprocess
import zipfile

import pytest

from model import peers
from rig.remotes import cutting_over
from rig.remotes.moving import Move
from rig.s3.s3http import S3
from rig.remotes import other_stores


@pytest.fixture(scope="module")
def minio():
    with other_stores.minio(peers.find_or_skip("minio")) as store:
        yield store


@pytest.fixture
def move(minio, make_server, tmp):
    return Move(make_server(), minio.url, other_stores.KEYS, tmp)


@pytest.mark.parametrize("kind", ["plain", "versioned"])
def test_last_writes_and_conflicts(minio, move, kind):
    move.bucket = f"last-{kind}"
    cutting_over.last_writes_come(move, minio.s3, kind == "versioned")
    move.bucket = f"conflicts-{kind}"
    cutting_over.make_bucket(minio.s3, move.bucket, kind == "versioned")
    cutting_over.conflicts_are_named(move, functools.partial(cutting_over.change, minio.s3, move.bucket))


def test_a_link_back_to_minio(minio, move):
    cutting_over.a_link_duplicates_nothing(move, minio.s3)


def test_a_link_back_to_a_store_that_gives_its_own_ids(make_server, tmp):
    with other_stores.seaweedfs(peers.find_or_skip("weed")) as old:
        cutting_over.a_link_duplicates_nothing(Move(make_server(), old.url, other_stores.KEYS, tmp), old.s3)


def answers(port, key):
    s3, buckets = S3("127.0.0.1", port, *key), ("app", "logs")
    listed = s3.request("GET", path="/")
    out = {"buckets": (listed.status, [name.text for name in listed.xml.iter("Name") if name.text in buckets])}
    for bucket in buckets:
        out["create", bucket] = s3.request("PUT", bucket, headers={"x-amz-acl": "private"}).xml.findtext("Code")
        for method, path in ("HEAD", ""), ("GET", ""), ("GET", "/k"), ("PUT", "/new"), ("DELETE", "/new"):
            out[method, bucket + path] = s3.request(method, path=f"/{bucket}{path}").status
    return out


def test_each_user_gets_minios_answers(minio, move, tmp_path):
    def admin(*commands):
        alias = minio.url.replace("//", f"//{':'.join(other_stores.KEYS)}@")
        for command in commands:
            subprocess.run([peers.find_or_skip("mc"), "admin", *command.split()], check=True, cwd=tmp_path,
                           env={"HOME": str(tmp_path), "MC_HOST_m": alias, "MC_UPDATE": "off", "PATH": "/usr/bin"})

    def import_and_compare():
        admin("cluster iam export m --output export.zip")
        zipfile.ZipFile(tmp_path / "export.zip").extractall(tmp_path)
        (tmp_path / "export.zip").unlink()
        move.new.cli("move", "--users", str(tmp_path))
        for key in [(name, "the-secret") for name in [*people, "KEY1", "KEY2"]] + [("rotated", "another-secret")]:
            assert answers(move.new.port, key) == answers(int(minio.url.rpartition(":")[2]), key), key

    for move.bucket in "app", "logs":
        minio.s3.create_bucket(Bucket=move.bucket)
        minio.s3.put_object(Bucket=move.bucket, Key="k", Body=b"1")
        move.look()
    for name, statement in {
            "app": {"Action": ["s3:*"]}, "maker": {"Action": ["s3:CreateBucket", "s3:PutObject"]},
            "top": {"Action": ["s3:ListBucket"], "Condition": {"StringEquals": {"s3:delimiter": ["/"]}}}}.items():
        (tmp_path / name).write_text(json.dumps({"Version": "2012-10-17", "Statement": [
            {"Effect": "Allow", "Resource": ["arn:aws:s3:::app", "arn:aws:s3:::app/*"], **statement}]}))
        admin(f"policy create m {name} {name}")
    people = {"rotated": "readwrite", "removed": "readonly", "detached": "writeonly", "disabled": "app",
              "left": "top", "maker": "maker"}
    for name, policy in people.items():
        admin(f"user add m {name} the-secret", f"policy attach m {policy} --user {name}")
    admin("group add m staff left", "policy attach m readwrite --group staff",
          "user svcacct add m rotated --access-key KEY1 --secret-key the-secret",
          "user svcacct add m rotated --access-key KEY2 --secret-key the-secret")
    import_and_compare()
    admin("user add m rotated another-secret", "user rm m removed", "policy detach m writeonly --user detached",
          "user disable m disabled", "group rm m staff left", "user svcacct rm m KEY1",
          "user svcacct edit m KEY2 --policy app")
    import_and_compare()
