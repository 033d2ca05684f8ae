"""Goal: one command migrates a real MinIO, whatever kills it, and each user may then do what it could before.

Method: minio and mc from the PATH, or as `make model` has installed them. The Compose file's job runs
here as a plain script; tests/fresh runs it in containers.
"""
import datetime
import json
import os
import pathlib
import shutil
import subprocess

import boto3
import pytest
import yaml
from botocore.config import Config
from botocore.exceptions import ClientError

from model import peers
from rig import ROOT
from rig.as_minio import Minio
from rig.remotes import killer, other_stores
from rig.remotes.moving import contents
from rig.server import GODWIT, environment

SERVICES = yaml.safe_load(pathlib.Path(ROOT, "packaging/container/from-minio.yaml").read_text())["services"]
ROOT_KEYS = dict(zip(("MINIO_ROOT_USER", "MINIO_ROOT_PASSWORD"), other_stores.KEYS))
BUCKETS = "uploads", "versions", "records"
SECRET = "the-secret-key"
KEYS = "app", "ann", "bob", "cyd", "dan", "ann-all", "ann-narrow", "bob-key", "root-made", "root-narrow"


def policy(*statements):
    return json.dumps({"Version": "2012-10-17", "Statement": [
        {"Effect": effect, "Action": [f"s3:{action}" for action in actions.split()],
         "Resource": [f"arn:aws:s3:::{resource}"]} for effect, actions, resource in statements]})


POLICIES = {
    "app": policy(("Allow", "GetObject PutObject DeleteObject ListBucket", "uploads/*")),
    "edit": policy(("Allow", "*", "versions/*"), ("Deny", "DeleteObject", "versions/*")),
    "read": policy(("Allow", "GetObject", "*")),
    "narrow": policy(("Allow", "GetObject", "versions/*"))}

INIT_JOB = f"""
mc mb --ignore-existing s/uploads
mc anonymous set download s/uploads/public
mc admin policy create s app app.json
mc admin user add s app {SECRET}
mc admin policy attach s app --user app
"""
BY_HAND = f"""
mc mb --with-versioning s/versions
mc mb --with-lock s/records
mc ilm rule add --expire-days 30 --prefix logs/ s/versions
for name in edit read; do mc admin policy create s $name $name.json; done
for name in ann bob cyd dan; do mc admin user add s $name {SECRET}; done
mc admin group add s editors ann
mc admin group add s former dan
mc admin policy attach s edit --group editors
for name in ann bob cyd dan; do mc admin policy attach s read --user $name; done
key() {{ mc admin user svcacct add s $1 --access-key $2 --secret-key {SECRET} $3; }}
key ann ann-all ""
key ann ann-narrow --policy=narrow.json
key bob bob-key ""
key {other_stores.KEYS[0]} root-made ""
key {other_stores.KEYS[0]} root-narrow --policy=narrow.json
mc admin user disable s bob
mc admin group disable s former
"""


def sh(script, folder, **variables):
    path = os.pathsep.join([os.path.dirname(peers.find_or_skip("mc")), os.path.dirname(os.path.abspath(GODWIT)),
                            os.environ["PATH"]])
    done = subprocess.run(["sh", "-euc", script], cwd=folder, text=True, stdin=subprocess.DEVNULL,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=1800, check=False,
                          env=environment(PATH=path, HOME=str(folder), **variables))
    assert done.returncode == 0, done.stdout
    return done.stdout


def mc(script, url, folder):
    for name, text in POLICIES.items():
        (folder / f"{name}.json").write_text(text)
    return sh(script, folder, MC_HOST_s=url.replace("//", f"//{':'.join(other_stores.KEYS)}@"))


def client(url, access, secret):
    return boto3.client("s3", endpoint_url=url, aws_access_key_id=access, aws_secret_access_key=secret,
                        region_name="us-east-1", config=Config(proxies={}, retries={"max_attempts": 0}))


@pytest.fixture
def old(tmp_path):
    with other_stores.minio(peers.find_or_skip("minio")) as store:
        mc(INIT_JOB + BY_HAND, store.url, tmp_path)
        for bucket in BUCKETS:
            for key in "a", "a", "public/b", "gone":
                store.s3.put_object(Bucket=bucket, Key=key, Body=os.urandom(300_000), Metadata={"of": key},
                                    Tagging="kind=test")
            store.s3.delete_object(Bucket=bucket, Key="gone")
        store.s3.put_object(Bucket="records", Key="held", Body=b"1", ObjectLockLegalHoldStatus="ON")
        store.s3.put_object(Bucket="records", Key="kept", Body=b"1", ObjectLockMode="COMPLIANCE",
                            ObjectLockRetainUntilDate=datetime.datetime(2099, 1, 1, tzinfo=datetime.timezone.utc))
        yield store


@pytest.fixture
def new(tmp_path):
    (tmp_path / "data").mkdir()
    server = Minio(tmp_path, tmp_path / "data", start=False,
                   env={**SERVICES["minio"]["environment"], **ROOT_KEYS})
    server.credentials = other_stores.KEYS
    server.start()
    yield server
    server.close()


def rights(url):
    """Returns each request that succeeds, of those that every key tries."""
    allowed = set()
    for key in KEYS:
        s3 = client(url, key, SECRET)
        for bucket in BUCKETS:
            for name, more in (("get_object", {"Key": "a"}), ("get_object_tagging", {"Key": "a"}),
                               ("list_objects_v2", {}), ("list_object_versions", {}), ("get_bucket_versioning", {}),
                               ("put_object", {"Key": "tried", "Body": b"1", "ACL": "private"}),
                               ("delete_object", {"Key": "tried"})):
                try:
                    getattr(s3, name)(Bucket=bucket, **more)
                    allowed.add((key, bucket, name))
                except ClientError as error:
                    assert error.response["ResponseMetadata"]["HTTPStatusCode"] == 403, (key, bucket, name)
                    s3.close()  # a store may drop the connection after it has refused an upload
    for bucket in BUCKETS:
        for name in "a", "public/b":
            if subprocess.run(["curl", "-fso", "/dev/null", f"{url}/{bucket}/{name}"], check=False).returncode == 0:
                allowed.add(("anybody", bucket, name))
    return allowed


def assert_alike(old, new):
    s3 = client(new.endpoint, *other_stores.KEYS)
    for bucket in BUCKETS:
        assert contents(s3, bucket) == contents(old.s3, bucket)
    assert [rule["Expiration"] for rule in s3.get_bucket_lifecycle_configuration(Bucket="versions")["Rules"]] == [
        {"Days": 30}]
    before = rights(old.url)
    assert {key for key, *_ in before} == {"anybody", *KEYS} - {"bob", "bob-key", "dan"}
    assert rights(new.endpoint) == before


def test_the_command_survives_a_kill_at_each_step(old, new, tmp_path):
    mc(INIT_JOB, new.endpoint, tmp_path)
    mc("mc admin cluster iam export s --output users.zip", old.url, tmp_path)
    shutil.unpack_archive(tmp_path / "users.zip", tmp_path / "users")
    keys = {"GODWIT_ENDPOINT": new.endpoint, "AWS_ACCESS_KEY_ID": other_stores.KEYS[0],
            "AWS_SECRET_ACCESS_KEY": other_stores.KEYS[1]}
    sh(f"echo $AWS_SECRET_ACCESS_KEY | godwit remote add old --url {old.url} --access-key $AWS_ACCESS_KEY_ID",
       tmp_path, **keys)
    command = "move all old --frozen --users users --root-keys"
    for request in killer.STEPS:
        killer.run_until(request, new, *command.split(), cwd=tmp_path)
        new.restart(kill=True)
    assert "was completed" in sh(f"godwit {command}", tmp_path, **keys)
    for bucket in BUCKETS:
        assert "with all bytes" in sh(f"godwit move verify {bucket}.proof", tmp_path)
    assert_alike(old, new)


def run_job(old, new, folder):
    job = SERVICES["move"]
    assert job["entrypoint"] == ["sh", "-euc"]
    return sh(job["command"][0].replace("$$", "$"), folder,
              **{**job["environment"], **ROOT_KEYS, "OLD_URL": old.url, "GODWIT_ENDPOINT": new.endpoint})


@pytest.mark.slow
def test_the_job_says_what_to_do_if_minio_cannot_export(new, tmp_path):
    (tmp_path / "odd.json").write_text(POLICIES["read"].replace("Action", "NotAction"))
    with other_stores.minio(peers.find_or_skip("minio")) as old:
        mc("mc admin policy create s odd odd.json", old.url, tmp_path)
        with pytest.raises(AssertionError, match="did not export its users.*NotAction"):
            run_job(old, new, tmp_path)


def test_the_job_of_the_compose_file_migrates_once(old, new, tmp_path):
    said = run_job(old, new, tmp_path)
    assert "the migration is complete" in said and other_stores.KEYS[1] not in said and SECRET not in said
    mc(INIT_JOB, new.endpoint, tmp_path)
    assert_alike(old, new)

    mc("mc rm s/uploads/a; mc admin user rm s cyd", new.endpoint, tmp_path)
    assert run_job(old, new, tmp_path).endswith("so nothing is imported or copied\n")
    left = mc("mc ls s/uploads; mc admin user ls s", new.endpoint, tmp_path).split()
    assert "ann" in left and not {"a", "cyd"} & set(left)
