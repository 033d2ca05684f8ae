"""Goal: a cut-over succeeds exactly if clients get the old store's objects here, whatever the habits of that store.

Method: the store in old_store.py, whose clock is a day behind unless a test says otherwise.
"""
import contextlib
import re

import pytest

from rig import small_disk
from rig.remotes import disguises
from rig.remotes.moving import Move, listing
from rig.remotes.old_store import OldStore
from rig.storage.long_reads import put_parts

make_disk = small_disk.make_disk
PHOTOS = {"Bucket": "photos"}


@pytest.fixture
def stores(make_server, tmp):
    with contextlib.ExitStack() as stack:
        def make(*flags, **how):
            old = stack.enter_context(contextlib.closing(OldStore(**{"like": "s3", **how})))
            return old, Move(make_server(*flags), old.endpoint, old.credentials, tmp)
        yield make


def named(said):
    return dict(re.findall(r"(?m)^    (\w+): (.*)", said))


def test_objects_from_before_the_move_hide_no_change(stores):
    old, move = stores()
    move.s3.create_bucket(**PHOTOS)
    for key in "same", "deleted", "rewritten", "tagged", "revived":
        old.put(key, b"1")
        move.s3.put_object(**PHOTOS, Key=key, Body=b"1")
    move.s3.put_object(**PHOTOS, Key="own")
    old.put("rewritten", b"2")
    old.versions["tagged"][0].tags["a"] = "b"
    old.ahead_ms = 1000
    for key, body in ("deleted", None), ("revived", None), ("revived", b"2"):
        old.put(key, body)
    assert move.look()["changed_here"] == 1
    assert {"deleted", "rewritten"} <= set(named(move("status"))) and move.state()["state"] == "ready"
    assert named(move("cutover", "--frozen", ok=False)) == {
        "deleted": "the old store has deleted the version that is current here",
        "rewritten": "another version is current", "tagged": "its tags differ"}
    assert "key=rewritten" in move.new.log()

    move.s3.delete_object(**PHOTOS, Key="deleted")
    move.s3.put_object(**PHOTOS, Key="rewritten", Body=b"2")
    move.s3.put_object_tagging(**PHOTOS, Key="tagged", Tagging={"TagSet": [{"Key": "a", "Value": "b"}]})
    assert named(move("cutover", "--frozen").partition("STATE")[2])["own"] == "only this store has it"


def test_only_a_current_version_that_cannot_be_read_stops_the_cutover(stores):
    old, move = stores()
    cold = old.put("cold", b"1", headers={"x-amz-storage-class": "GLACIER"})
    old.put("warm", b"1", headers=dict(cold.headers))
    old.put("warm", b"2")
    move.hold_bytes()
    move.look()
    assert "Not copied: the data of archived objects" in move("status")
    assert list(named(move("cutover", "--frozen", ok=False))) == ["cold"]

    cold.headers["x-amz-restore"], cold.body = 'ongoing-request="false"', b"x"
    move.new.cli("job", "resume", "move-bytes")
    move.wait(lambda state: state["fetched"]["failed"] == 2)
    assert "cold: it is not fetched yet, and cannot be read" in move("cutover", "--frozen", ok=False)
    cold.body = b"1"
    move("cutover", "--frozen")


def test_what_a_store_sets_by_itself_is_no_difference(stores):
    old, move = stores(locked=True)
    old.documents["tagging"] = ("<Tagging><TagSet><Tag><Key>aws:cloudformation:stack-id</Key><Value>1</Value></Tag>"
                                "<Tag><Key>a</Key><Value>b</Value></Tag></TagSet></Tagging>")
    version = old.put("k", b"1", tags={"aws:createdBy": "1", "a": "b"}, headers={"content-type": "text/plain"})
    move.look()
    assert "Not copied: the tag aws:cloudformation:stack-id" in move("status")
    for tags in move.s3.get_bucket_tagging(**PHOTOS), move.s3.get_object_tagging(**PHOTOS, Key="k"):
        assert tags["TagSet"] == [{"Key": "a", "Value": "b"}]
    version.ms += 5000
    version.headers = {"x-amz-object-lock-legal-hold": "ON", "content-type": "application/octet-stream"}
    move.fetch()
    assert move.prove("--bytes") == {"equal": 1}
    assert move.s3.head_object(**PHOTOS, Key="k")["ContentType"] == "text/plain"


def test_a_store_that_lists_by_age_is_counted_once(stores):
    old, move = stores(like="rclone", versioned=False)
    old.page = 3
    made = {key: old.put(key, b"") for key in "defxyzcaqb"}  # the first pages seem to be in order
    move("start")
    assert move.wait(lambda state: state["last"]["done_ms"])["last"]["versions"] == 10
    old.remove(made["f"])
    move.look()
    assert move.prove() == {"equal": 9}


def test_a_folder_without_its_disk_deletes_no_copy(stores):
    old, move = stores(like="rclone", versioned=False)
    made = {key: old.put(key, b"1") for key in ("a", "b", "log")}
    move.look()
    move.fetch()
    disk, old.versions, old.ahead_ms = old.versions, {}, 0
    for key in "log", "new":  # Clients go on writing, to the bare mount point.
        old.put(key, b"2")
    move("start")
    move.wait(lambda state: "mount its disk" in state["pass"]["trouble"])
    assert [row[0] for row in listing(move.s3)] == ["a", "b", "log"]

    old.versions = disk
    old.remove(made["a"])
    move.look()
    assert [row[0] for row in listing(move.s3)] == ["b", "log"]

    def unmount_during_the_pass(method, key, query):
        if key == "b":
            old.versions = {}
    old.before = unmount_during_the_pass
    old.remove(made["b"])
    move("start")
    move.wait(lambda state: state["state"] == "incomplete")
    move("switch", "--force")
    assert [row[0] for row in listing(move.s3)] == ["b", "log"]


def test_a_small_object_of_a_large_minio_bucket_takes_one_request(stores):
    old, move = stores(like="minio")
    unlisted = {"expires": "Tue, 01 Jan 2030 00:00:00 GMT", "x-amz-checksum-crc32": "NSRBwg=="}
    for _ in range(500):
        old.put("deleted", None)
    old.put("tiny", b"abc", tags={"a": "b"}, headers=unlisted)
    old.put("sealed", b"abc", headers={"x-amz-server-side-encryption": "AES256"})
    for key, size in ("shared", 4096), ("alone", 60_000), ("large", 70_000):
        old.put(key, b"x" * size)
    damaged = old.put("damaged", b"1")
    damaged.body = b"2"
    assert move.look()["only_listed"] == 0
    assert move.wait(lambda state: state["away_bytes"] == state["fetched"]["failed"] == 1)["state"] == "incomplete"
    assert [method for method, key, query in old.asked
            if key in ("tiny", "shared", "alone") and "tagging" not in query] == ["GET"] * 3
    old.remove(damaged)
    move.look()
    assert move.prove("--bytes") == {"equal": 505} and move.state()["proof"]["taken"] == 0


@pytest.mark.slow
@pytest.mark.parametrize("key", ["k{}", "k"], ids=["keys", "versions"])
def test_ten_times_the_objects_cost_at_most_twelve_times_the_requests(stores, key):
    def cost(count):
        old, move = stores()
        old.page = 10
        for number in range(count):
            old.put(key.format(number), b"1")
        move.look()
        move.fetch()
        assert move.prove() == {"equal": count}
        return sum(1 for _, name, query in old.asked if name or {"versions", "list-type"} & set(query))
    assert cost(50) <= 12 * cost(5)


def test_a_store_with_a_full_drive_is_not_cut_over(make_disk, stores):
    _, move = stores("--drive", make_disk(64).path + "/drive", "--segment-bytes", "4MiB", "--reserve", "16MiB")
    move.look()
    move.new.flags += ["--reserve", "100MiB"]
    move.new.restart()
    assert "this store takes no writes" in move("cutover", "--frozen", ok=False)


def test_an_object_of_parts_that_is_deleted_during_its_proof_is_no_failure(make_server, tmp):
    old = make_server()
    old.raw().request("PUT", "bkt")
    put_parts(old.raw(), "k", [bytes(5 << 20), b"end"])

    def delete_the_copy(request):
        if request.key:
            move.s3.delete_object(Bucket="bkt", Key="k")

    with disguises.Plain(old.port) as relay:
        move = Move(make_server(), relay.url, old.credentials, tmp, "bkt")
        move.look()
        move.fetch()
        move("cutover", "--frozen")
        relay.answer = delete_the_copy
        assert move.prove("--bytes") == {"deleted_here": 1}
