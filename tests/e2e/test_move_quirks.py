"""Goal: a move brings everything from stores whose answers contradict each other, as those of
SeaweedFS 4.18 and MinIO 2025-01-20 do, and its proof does not rely on one listing.

Method: the store in old_store.py is given each fault.
"""
import pytest

from moving import Move
from old_store import OldStore


@pytest.fixture
def from_fake(make_server, tmp):
    made = []

    def make(**how):
        made.append(old := OldStore(**{"like": "s3", **how}))
        return old, Move(make_server(), old.endpoint, old.credentials, tmp)
    yield make
    for old in made:
        old.close()


def read(move, key, **more):
    return move.s3.get_object(Bucket="photos", Key=key, **more)["Body"].read()


@pytest.mark.parametrize("versioned", [True, False])
def test_keys_that_the_listing_of_versions_skips_are_moved_and_compared(from_fake, versioned):
    old, move = from_fake(versioned=versioned)
    old.page, old.skipped = 3, {"logs-old/a", "logs.txt", "late"}
    first = old.put("logs.txt", b"first")
    made = {key: old.put(key, key.encode()) for key in (
        "a", "logs-old/a", "logs.txt", "logs.txt.1", "logs/a", "logs/b")}
    assert move.look()["taken"] == 6 + versioned
    move.fetch()
    assert all(read(move, key) == key.encode() for key in made)
    assert not versioned or read(move, "logs.txt", VersionId=first.id) == b"first"
    again = move.look()
    assert (again["taken"], again["removed"], again["versions"]) == (0, 0, 6 + versioned)

    move("switch")
    old.put("logs.txt", b"written after the switch")
    move.look()
    move.fetch()
    assert read(move, "logs.txt") == b"written after the switch"
    move.new.cli("job", "pause", "move-names")
    count = 6 + 2 * versioned
    assert move.prove("--bytes") == {"equal": count}
    old.put("late", b"1")
    assert move.prove(ok=False) == {"equal": count, "missing": 1}
    made["logs-old/a"].body = b"other data"
    assert move.prove("--bytes", ok=False)["different"] == 1


def test_an_object_without_listed_versions_is_a_failure(from_fake):
    old, move = from_fake()
    old.put("a", b"1")
    old.before = lambda method, key, query: "versions" in query and (
        "<ListVersionsResult><IsTruncated>false</IsTruncated></ListVersionsResult>")
    last = move.look()
    assert last["failed"] == 1 and "a: the old store lists this object, but" in last["problems"]
    assert move.prove(ok=False) == {"failed": 1}


def test_older_versions_are_fetched_without_if_match(from_fake):
    """SeaweedFS compares If-Match with the newest version, whichever is asked for."""
    old, move = from_fake()
    made = [old.put("a", body) for body in (b"1", b"2")]
    changed = old.put("b", b"3", parts=1)  # whose ETag says nothing about its bytes
    move.hold_bytes()
    move.look()
    assert [read(move, "a", VersionId=v.id) for v in made] == [b"1", b"2"]
    changed.body, changed.etag = b"4", "0" * 32 + "-1"
    assert move.new.raw().get("photos", "b").status >= 500


@pytest.mark.parametrize("versioned", [True, False])
def test_a_listed_etag_that_differs_from_that_of_head_is_no_change(from_fake, versioned):
    old, move = from_fake(versioned=versioned)
    old.put("a", b"1", listed_etag="5" * 32 + "-3")
    assert [move.look()["taken"] for _ in range(2)] == [1, 0]
    move.fetch()
    assert move.prove("--bytes") == {"equal": 1}
    old.put("a", b"2", listed_etag="5" * 32 + "-3")
    move.look()
    assert read(move, "a") == b"2"


def test_an_encrypted_folder_of_minio_is_moved(from_fake):
    """HEAD gives its ETag in encrypted form."""
    old, move = from_fake(like="minio")
    folder = old.put("folder/", b"")
    folder.listed_etag, folder.etag = folder.etag, "ab" * 48
    move.look()
    move("switch")
    assert move.prove() == {"equal": 1}
    assert move.s3.head_object(Bucket="photos", Key="folder/")["ETag"] == f'"{folder.listed_etag}"'
