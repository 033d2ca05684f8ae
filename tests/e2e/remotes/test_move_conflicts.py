"""Goal: when both stores change during a move, what a client wrote here stays visible, a lock
in the old store is not passed over in silence, and nothing is removed on weak evidence.

Method: the store in old_store.py changes after its versions were copied.
"""
import contextlib
import hashlib

import pytest

from rig.remotes.moving import Move, contents, listing
from rig.remotes.old_store import OldStore
from rig.util import refused

PHOTOS = {"Bucket": "photos"}
HELD = {"x-amz-object-lock-legal-hold": "ON"}
RETAINED = {"x-amz-object-lock-mode": "COMPLIANCE",
            "x-amz-object-lock-retain-until-date": "2100-01-01T00:00:00.000Z"}


@pytest.fixture
def old():
    with contextlib.closing(OldStore(like="s3", locked=True)) as store:
        yield store


@pytest.fixture
def move(old, make_server, tmp):
    return Move(make_server(), old.endpoint, old.credentials, tmp)


def read(move, key):
    return move.s3.get_object(**PHOTOS, Key=key)["Body"].read()


def change(version, body):
    version.body, version.etag = body, hashlib.md5(body).hexdigest()


@pytest.mark.parametrize("switched", [False, True])
def test_a_delete_marker_hides_nothing_that_was_written_here(old, move, switched):
    for key in "written", "untouched":
        old.put(key, b"old")
    move.look()
    if switched:
        move("switch")
    here = move.s3.put_object(**PHOTOS, Key="written", Body=b"new")["VersionId"]
    move.s3.put_object(**PHOTOS, Key="only here", Body=b"new")
    old.ahead_ms = 600_000
    with old.lock:
        for key in "written", "only here", "untouched":
            old.put(key, None)
    assert move.look()["changed_here"] == 2
    assert read(move, "written") == read(move, "only here") == b"new"
    with refused(404):
        read(move, "untouched")
    move.fetch()
    assert move.prove(ok=False) == {"equal": 3, "changed_here": 2, "only_here": 2}
    assert move.state()["proof"]["conflicts"] == 2

    move.s3.delete_object(**PHOTOS, Key="written", VersionId=here)
    move.look()
    with refused(404):
        read(move, "written")


def test_a_lock_that_the_old_store_got_later_conflicts_with_an_erasure(old, move):
    made = {key: old.put(key, b"1", headers={"x-amz-meta-patient": key})
            for key in ("ann", "bob", "deleted", "free")}
    move.look()
    move.fetch()
    move("switch")
    made["ann"].headers.update(HELD)
    made["bob"].headers.update(RETAINED)
    made["deleted"].headers.update(HELD)
    move.s3.delete_object(**PHOTOS, Key="deleted", VersionId=made["deleted"].id)
    for words in ["s3://photos/ann"], ["s3://photos", "--subject", "patient=bob"], ["s3://photos/free"]:
        move.new.cli("erase", *words, "--wait")
    assert sorted(move.look()["problems"].splitlines()) == [
        f"{key}: erasure request {number} covers this version, but the version is under "
        "retention or legal hold in the old store" for number, key in enumerate(("ann", "bob"), 1)]
    assert move.prove(ok=False) == {"deleted_here": 2, "failed": 2}
    move("end", ok=False)

    made["ann"].headers.clear()
    old.remove(made["bob"])
    assert move.look()["failed"] == 0 and listing(move.s3) == []
    move("end")


def test_a_version_that_differs_is_copied_again_before_the_switch(old, move):
    made = {key: old.put(key, b"first", headers=dict(HELD) if key == "held" else {})
            for key in ("etag", "held", "size", "tagged")}
    old.put("size", b"newest")
    move.look()
    move.fetch()
    move.s3.put_object_tagging(**PHOTOS, Key="tagged", Tagging={"TagSet": [{"Key": "a", "Value": "b"}]})
    before = contents(move.s3)
    for key, version in made.items():
        change(version, b"longer" if key == "size" else b"other")
    move.look()
    move.fetch()
    after = contents(move.s3)
    assert [row[:4] for row in after] == [row[:4] for row in before]
    assert [row[6] for row in after] == [b"other", b"first", b"newest", b"longer", b"first"]
    assert move.prove("--bytes", ok=False) == {"equal": 3, "different": 2}


def test_after_the_switch_only_a_version_that_cannot_be_read_is_copied_again(old, move):
    fetched = old.put("fetched", b"first")
    move.look()
    move.fetch()
    move.hold_bytes()
    away, misleading = old.put("away", b"first"), old.put("listed wrongly", b"first")
    move("switch")
    move.new.cli("job", "pause", "move-names")
    misleading.listed_etag = misleading.etag
    for version in fetched, away, misleading:
        change(version, b"other")
    assert move.prove(ok=False)["different"] == 3
    move.new.cli("job", "resume", "move-names")
    move.look()
    assert [row[6] for row in contents(move.s3)] == [b"other", b"first", b"other"]
    move.fetch()
    assert move.prove("--bytes", ok=False) == {"equal": 2, "different": 1}


def test_a_404_without_a_reason_removes_nothing(old, move):
    version = old.put("kept", b"1")
    move.look()
    move.fetch()
    old.before = lambda method, key, query: 404 if key else None
    version.listed = False
    assert move.look()["failed"] == 1 and read(move, "kept") == b"1"
