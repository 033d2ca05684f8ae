"""Goal: under the name `minio`, no Deny of a bucket policy loses force because somebody edits or moves the policy.

Method: a Deny with AWS's meaning binds root, and one with MinIO's binds anonymous requests for versions.
"""
import contextlib
import json

import pytest

from rig.as_minio import Minio
from rig.beside_minio import scenes
from rig.remotes.moving import Move
from rig.remotes.old_store import OldStore
from rig.server import Server

POLICY = {"policy": ""}
MC = "MinIO (linux; amd64) minio-go/v7.0.84 mc/RELEASE.2025-01-17"


def statement(effect, actions, key):
    return scenes.policy((actions, f"photos/{key}"), Effect=effect, Principal="*")["Statement"][0]


def document(*statements):
    return {"Version": "2012-10-17", "Statement": list(statements)}


DENIAL = statement("Deny", "s3:GetObject", "hidden")


@pytest.fixture
def minio(tmp_path):
    with contextlib.closing(Minio(tmp_path, tmp_path / "data")) as minio:
        minio.data = str(tmp_path / "data" / ".godwit")
        minio.raw().request("PUT", "photos")
        for key in "hidden", "old", "open":
            assert minio.raw().put("photos", key, b"x").status == 200
        yield minio


def put_policy(minio, policy, agent="Boto3"):
    reply = minio.raw().request("PUT", "photos", query=POLICY, body=json.dumps(policy).encode(), headers={"User-Agent": agent})
    assert reply.status == 204, reply.body


def add_statement(minio, more, agent):
    policy = json.loads(minio.raw().request("GET", "photos", query=POLICY, headers={"User-Agent": agent}).body)
    put_policy(minio, document(*policy["Statement"], more), agent)


def apply(minio, tmp_path, policy):
    (tmp_path / "store.json").write_text(json.dumps({"buckets": {"photos": {"bucket_policy": policy}}}))
    minio.cli("apply", str(tmp_path / "store.json"))


def migrate(minio, tmp_path, policy):
    with contextlib.closing(OldStore()) as old:
        old.documents["policy"] = json.dumps(policy)
        Move(minio, old.endpoint, old.credentials, tmp_path)("start", "--force")


def anonymous_gets_version(minio, key):
    return minio.raw().request("GET", "photos", key, query={"versionId": "null"}, sign=False).status


@pytest.mark.parametrize("agent", ["Boto3", MC])
def test_a_deny_that_binds_users_outlasts_any_client_until_the_policy_is_deleted(minio, tmp_path, agent):
    raw = minio.raw()
    apply(minio, tmp_path, document(DENIAL))
    add_statement(minio, statement("Allow", "s3:GetObject", "open"), agent)
    assert (raw.get("photos", "hidden").status, raw.get("photos", "open", sign=False).status) == (403, 200)
    put_policy(minio, document(statement("Deny", "s3:GetObject", "hid*")), agent)
    assert raw.get("photos", "hidden").status == 403

    assert raw.request("DELETE", "photos", query=POLICY).status == 204
    put_policy(minio, document(DENIAL), agent)
    assert raw.get("photos", "hidden").status == 200


def test_a_policy_that_only_opens_a_bucket_gives_way_to_minios_meaning(minio):
    minio.cli("bucket", "set", "photos", "--public-read", "on")
    add_statement(minio, DENIAL, "Boto3")
    assert [anonymous_gets_version(minio, key) for key in ("hidden", "open")] == [403, 200]


@pytest.mark.parametrize("editor", ["godwit", "Boto3", MC])
def test_a_migrated_policy_with_a_later_deny_keeps_both_meanings(minio, tmp_path, editor):
    raw = minio.raw()
    migrate(minio, tmp_path, document(statement("Allow", "s3:GetObject", "old")))
    add_statement(minio, DENIAL, "godwit/console")
    assert raw.get("photos", "hidden").status == 403
    if editor == "godwit":
        minio.cli("bucket", "set", "photos", "--public-read", "on")
    else:
        add_statement(minio, statement("Allow", "s3:GetObject", "open"), editor)
    assert (raw.get("photos", "hidden").status, raw.get("photos", "open", sign=False).status) == (403, 200)
    assert anonymous_gets_version(minio, "old") == 200


def test_a_move_to_another_godwit_keeps_minios_meaning(minio, tmp_path):
    put_policy(minio, document(statement("Allow", "s3:GetObject s3:GetObjectVersion", "*"), DENIAL))
    with contextlib.closing(Server()) as new:
        Move(new, f"http://127.0.0.1:{minio.port}", minio.credentials, tmp_path).look()
        for store in minio, new:
            assert [anonymous_gets_version(store, key) for key in ("hidden", "open")] == [403, 200]
            assert store.raw().get("photos", "hidden").status == 200
