"""Goal: clients are told to switch only when this store has every write. A key that changed in
both stores fails the proof, and a link after the move duplicates nothing.

Method: a second Godwit, or old_store.py where a write must come at a certain moment.
test_move_real_stores.py has the same histories with real stores.
"""
import contextlib
import time

import pytest

from rig.remotes import cutting_over
from rig.remotes.moving import Move, listing
from rig.remotes.old_store import OldStore
from rig.util import eventually


@pytest.fixture
def old():
    with contextlib.closing(OldStore(versioned=False)) as store:
        store.ahead_ms = 0
        yield store


@pytest.fixture
def move(old, make_server, tmp):
    return Move(make_server(), old.endpoint, old.credentials, tmp)


def test_a_cutover_brings_the_last_writes_of_all_buckets_or_switches_none(server, make_server, tmp):
    move, old = Move(make_server(), server.endpoint, server.credentials, tmp, "used"), server.client()
    for s3, key in (old, "stale"), (move.s3, "own"):
        s3.create_bucket(Bucket="used")
        s3.put_object(Bucket="used", Key=key)
    move.look()
    move.bucket = "empty"
    old.create_bucket(Bucket="empty")
    move.look()
    old.delete_object(Bucket="used", Key="stale")
    assert "stale: the old store has deleted" in move("cutover", "used", "--frozen", ok=False)
    assert move.state()["state"] == "ready"
    move.bucket = "photos"
    cutting_over.last_writes_come(move, old, versioned=False)


def test_a_forgotten_writer_stops_the_cutover(old, move):
    def write(method, key, query):
        if "versions" in query:
            old.put(f"log{len(old.versions)}", b"1")
    old.before = write
    move.look()
    assert "with --frozen" in move("cutover", ok=False)
    said = move("cutover", "--frozen", ok=False)
    assert "changed in the old store after the last pass" in said and "has every write" not in said
    assert move.new.raw().request("POST", path="/-/moves", query={
        "action": "cutover", "remote": "old", "bucket": "photos"}).status == 412
    assert move.state()["switched_ms"] == 0


def test_an_object_that_was_overwritten_before_it_was_fetched_is_no_obstacle(old, move):
    old.put("ledger", b"1")
    move.hold_bytes()
    move.look()
    old.put("ledger", b"1,2")
    move.new.cli("job", "resume", "move-bytes")
    move.wait(lambda s: s["fetched"]["failed"] or not s["away_bytes"])
    move("cutover", "--frozen")
    assert move.s3.get_object(Bucket="photos", Key="ledger")["Body"].read() == b"1,2"


@pytest.mark.parametrize("versioned", [False, True])
def test_conflicts_fail_the_proof_until_they_are_accepted(old, move, versioned):
    def change_there(**bodies):
        for key, body in bodies.items():
            version = old.put(key, body)
            if body is None and not versioned:
                old.remove(version)
        eventually(lambda: time.time() * 1000 > old.last_ms + 1)
    old.versioned = versioned
    cutting_over.conflicts_are_named(move, change_there)
    assert "has accepted" in move("prove", "--force")
    change_there(here=b"")
    assert "here: conflict" in move("end", ok=False)
    move("prove", "--force")
    move("end")


def test_a_proof_accepts_no_conflict_that_arises_later(old, move):
    version = old.put("ledger", b"1")
    move.look()
    move.fetch()
    move("prove", "--force")
    move.s3.put_object(Bucket="photos", Key="ledger", Body=b"2")
    old.remove(version)
    assert "ledger: conflict" in move("cutover", "--frozen", ok=False)
    move("switch", "--force")
    assert "ledger: conflict" in move("end", ok=False)
    move("prove", "--force")
    move("end")


def test_links_between_both_stores_duplicate_nothing(server, make_server, tmp):
    move, old = Move(make_server(), server.endpoint, server.credentials, tmp, "linked"), server.client()
    cutting_over.a_link_duplicates_nothing(move, old)
    move.new.cli("link", "rm", "linked")
    Move(server, move.new.endpoint, move.new.credentials, tmp)
    server.cli("link", "add", "linked", "old")
    cutting_over.settle(server, "linked")
    assert listing(move.s3, "linked") == listing(old, "linked")
