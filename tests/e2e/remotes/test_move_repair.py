"""Goal: what the proof of a move finds different is fetched again, but never at the cost of
good bytes, of a lock, or of what a client has done in this store.

Method: the store in old_store.py serves wrong bytes while they are fetched.
"""
import contextlib
from datetime import datetime

import pytest

from rig.remotes.moving import Move, contents
from rig.remotes.old_store import OldStore
from rig.server import run_godwit
from rig.util import blob

PHOTOS = {"Bucket": "photos"}
GOOD = blob(9000)
BAD = b"x" + GOOD[1:-1] + b"y"
ENCRYPTED = {"x-amz-server-side-encryption": "aws:kms"}  # whose ETag is no MD5
HELD = {"x-amz-object-lock-legal-hold": "ON"}


@pytest.fixture
def old():
    with contextlib.closing(OldStore(like="s3", locked=True)) as store:
        yield store


@pytest.fixture
def move(old, make_server, tmp):
    return Move(make_server("--partitions", "2"), old.endpoint, old.credentials, tmp)


def put(old, key, **more):
    v = old.put(key, GOOD, **more)
    if "x-amz-server-side-encryption" in v.headers:
        v.etag = "e" * 32 + v.etag[32:]
    return v


def fetch_damaged(move, versions):
    for v in versions:
        v.body = BAD
    move.look()
    move.fetch()
    move("switch")
    for v in versions:
        v.body = GOOD


def read(move, key, **more):
    return move.s3.get_object(**PHOTOS, Key=key, **more)["Body"].read()


def test_damaged_bytes_are_fetched_again(old, move):
    made = [put(old, "parts", parts=3), put(old, "parts", parts=3, headers=HELD),
            put(old, "encrypted", headers=ENCRYPTED),
            put(old, "encrypted-parts", parts=3, headers=ENCRYPTED)]
    fetch_damaged(move, made)
    move.s3.put_object(**PHOTOS, Key="parts", Body=b"written here")
    move.s3.copy_object(**PHOTOS, Key="copy", CopySource="photos/encrypted-parts")
    move.s3.put_object_tagging(**PHOTOS, Key="encrypted", Tagging={"TagSet": [{"Key": "a", "Value": "b"}]})
    before = contents(move.s3)
    assert [row[6] for row in before].count(BAD) == 5

    assert "4 versions differed at first" in move("prove", "--bytes")
    move("end")
    old.before = lambda *_: 503
    move.new.kill9()
    move.new.start()
    assert contents(move.s3) == [
        (*row[:6], GOOD, *row[7:]) if row[6] == BAD and row[0] != "copy" else row for row in before]
    assert read(move, "encrypted-parts", PartNumber=3) == GOOD[6000:]


def test_good_bytes_and_locked_ones_stay(old, move):
    rotten = [put(old, "rotten"), put(old, "rotten-parts", parts=3)]
    fetch_damaged(move, [put(old, "held", headers={**ENCRYPTED, **HELD})])
    for v in rotten:
        v.body = BAD
    printed = move("prove", "--bytes", ok=False)
    assert printed.count("the old store's are damaged") == 2 and "the version is locked" in printed
    assert [read(move, key) for key in ("held", "rotten", "rotten-parts")] == [BAD, GOOD, GOOD]

    move.s3.put_object_legal_hold(**PHOTOS, Key="held", LegalHold={"Status": "OFF"})
    assert move.prove("--bytes", ok=False) == {"changed_here": 1, "different": 2}
    assert read(move, "held") == GOOD


def test_bytes_stay_if_the_parts_of_their_etag_are_not_known(old, move):
    rotten = put(old, "rotten", parts=3)
    old.before = lambda method, key, query: "partNumber" in query and 501
    fetch_damaged(move, [])
    rotten.body = BAD
    assert "does not tell the sizes" in move("prove", "--bytes", ok=False)
    assert read(move, "rotten") == GOOD


def test_what_is_deleted_while_it_is_fetched_again_stays_deleted(old, move):
    v = put(old, "a", parts=3)
    fetch_damaged(move, [v])
    del old.ranges[:]

    def before(method, key, query):
        if key == "a" and len(old.ranges) == 3:  # each part has been compared
            move.s3.delete_object(**PHOTOS, Key="a", VersionId=v.id)
    old.before = before
    assert move.prove("--bytes") == {"deleted_here": 1}
    move.look()
    assert contents(move.s3) == []


def test_metadata_is_fetched_again_but_no_lock_is_touched_after_the_switch(old, move):
    retained = {"x-amz-object-lock-mode": "GOVERNANCE",
                "x-amz-object-lock-retain-until-date": "2100-01-01T00:00:00.000Z"}
    changed, released = put(old, "changed"), put(old, "released", headers=dict(HELD))
    put(old, "shortened", headers=retained)
    fetch_damaged(move, [])
    changed.headers["x-amz-meta-by"] = changed.tags["by"] = "Ada"
    released.headers = {"x-amz-meta-by": "Ada"}
    move.s3.put_object_retention(**PHOTOS, Key="shortened", BypassGovernanceRetention=True, Retention={
        "Mode": "GOVERNANCE", "RetainUntilDate": datetime(2099, 1, 1)})
    before = contents(move.s3)
    assert move.prove(ok=False) == {"equal": 1, "different": 2}
    after = contents(move.s3)
    assert after[1:] == before[1:] and after[0][7]["Metadata"] == after[0][8] == {"by": "Ada"}


def test_a_restored_move_deletes_nothing(old, move, tmp):
    """The backup does not know that the move has ended, and the old store was emptied since."""
    put(old, "kept")
    move.look()
    move.fetch()
    move.new.cli("catalogue", "backup", "--output", f"{tmp}/backup")
    move("switch")
    move("end")
    old.versions.clear()
    move.new.stop()
    assert run_godwit("catalogue", "restore", "--data", move.new.data, "--from", f"{tmp}/backup",
                      "--force").returncode == 0
    move.new.start()
    for _ in range(2):
        assert move.look()["only_here"] == 1
        move.new.cli("catalogue", "resume", "--yes", check=False)
    assert "because the catalogue was restored" in move("status")
    assert move.s3.get_object(**PHOTOS, Key="kept")["Body"].read() == GOOD


def test_another_store_under_the_remotes_name_deletes_nothing(old, move, tmp):
    put(old, "kept")
    move.look()
    move.fetch()
    with contextlib.closing(OldStore(like="s3", locked=True)) as other:
        Move(move.new, other.endpoint, other.credentials, tmp)
        assert move.look()["only_here"] == 1
        assert "because the remote has another address" in move("status")
    assert move.s3.get_object(**PHOTOS, Key="kept")["Body"].read() == GOOD
