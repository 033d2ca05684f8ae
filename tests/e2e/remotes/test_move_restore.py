"""Goal: a restore to a time before or during a migration loses no fetched data, and hides no copy.

Method: the store in old_store.py is moved in.
"""
import base64
import io
import json

import pytest
from boto3.s3.transfer import TransferConfig

from rig.access.revoking import add_user, answer, keys_of
from rig.remotes.link_ends import restore
from rig.remotes.moving import Move, contents
from rig.remotes.old_store import OldStore
from rig.server import run_godwit
from rig.storage.mistakes import HASTY, LARGE, let_jobs_run
from rig.util import blob

PHOTOS = {"Bucket": "photos"}


@pytest.fixture
def old():
    store = OldStore()
    store.put("a", b"first")
    yield store
    store.close()


@pytest.fixture
def move(old, make_server, tmp):
    return Move(make_server(), old.endpoint, old.credentials, tmp)


def back_up(move):
    move.new.cli("catalogue", "backup", "--output", move.folder + "/backup")
    return move.folder + "/backup"


def test_a_receipt_names_the_old_store_of_a_migration_that_was_undone(move):
    move.s3.create_bucket(**PHOTOS)
    backup = back_up(move)
    move.look()
    restore(move.new, backup)
    number = move.new.cli("erase", "s3://photos/", "--recursive", "--wait", text=True).stdout.split()[1]
    receipt = move.new.cli("receipt", "get", number).stdout.split(b".")[1]
    assert json.loads(base64.urlsafe_b64decode(receipt + b"=="))["old_store"] == "not erased"
    assert move.look()["versions"] == 1, "the bucket does not count as moved"


def test_only_root_gets_the_deleted_objects_that_a_migration_copies_again(old, move):
    add_user(move.new, "/ann")
    move.look()
    backup = back_up(move)
    old.put("secret", b"x")
    move.look()
    move.s3.delete_object(**PHOTOS, Key="secret", VersionId=move.s3.head_object(**PHOTOS, Key="secret")["VersionId"])
    move.new.stop()
    said = run_godwit("catalogue", "restore", "--data", move.new.data, "--from", backup, "--force").stdout
    move.new.start()
    move.look()
    assert answer(move.new, keys_of("ann"), bucket="photos/secret") == "ServiceUnavailable"
    assert "deleted here since the backup: 1 (photos)" in said


@pytest.mark.parametrize("encrypted", [False, True])
def test_fetched_data_stays_when_the_old_store_is_gone(make_server, tmp, encrypted):
    old, new = make_server(), make_server("--partitions", "2", *HASTY)
    s3, bodies = old.client(), {"whole": blob(LARGE), "parts": blob(6 << 20)}
    s3.create_bucket(**PHOTOS)
    s3.put_bucket_versioning(**PHOTOS, VersioningConfiguration={"Status": "Enabled"})
    more = {"ServerSideEncryption": "AES256"} if encrypted else {}
    for body in blob(LARGE, "older"), bodies["whole"]:
        s3.put_object(**PHOTOS, Key="whole", Body=body, **more)
    s3.upload_fileobj(io.BytesIO(bodies["parts"]), "photos", "parts", more, Config=TransferConfig(5 << 20, 1, 5 << 20))
    expected = contents(s3)
    move = Move(new, old.endpoint, old.credentials, tmp)
    move.hold_bytes()
    move.look()
    backup = back_up(move)
    move.fetch()
    old.stop()
    restore(new, backup)
    let_jobs_run(new)
    assert (move.state()["away_bytes"], contents(move.s3) == expected) == (0, True)
    new.stop()
    new.verify()
