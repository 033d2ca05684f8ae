"""Goal: once a move has made a pass, this store shows all that the old
one has, whatever happens to either. What is deleted here never returns, a kill costs one
page, and a proof notices every difference.

Method: a second Godwit as the old store, and old_store.py for one that misbehaves.
"""
import base64
import contextlib
import json
import os
import random
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from datetime import datetime, timedelta, timezone

import jsonschema
import pytest
import yaml

from rig import ROOT
from rig.jobs import run_job
from rig.remotes.moving import Move, contents, listing
from rig.remotes.old_store import OldStore
from rig.util import blob, eventually, refused

PHOTOS = {"Bucket": "photos"}


@pytest.fixture
def from_godwit(make_server, tmp):
    """A client of the old store, and the move from it."""
    old = make_server("--part-min", "1")
    return old.client(), Move(make_server(), old.endpoint, old.credentials, tmp)


@pytest.fixture
def from_fake(make_server, tmp):
    made = []

    def make(*flags, like="s3", **how):
        made.append(OldStore(like=like, **how))
        return made[-1], Move(make_server(*flags), made[-1].endpoint, OldStore.credentials, tmp)
    yield make
    for old in made:
        old.close()


def versioning(s3, status):
    s3.put_bucket_versioning(**PHOTOS, VersioningConfiguration={"Status": status})


def read(s3, key, **more):
    return s3.get_object(**PHOTOS, Key=key, **more)["Body"].read()


def keys(s3):
    return [o["Key"] for o in s3.list_objects_v2(**PHOTOS).get("Contents", [])]


def tag(s3, key, value):
    s3.put_object_tagging(**PHOTOS, Key=key, Tagging={"TagSet": [{"Key": "by", "Value": value}]})


def tags(s3, key):
    return [t["Value"] for t in s3.get_object_tagging(**PHOTOS, Key=key)["TagSet"]]


def upload(s3, key, sizes, **more):
    at = {**PHOTOS, "Key": key}
    at["UploadId"] = s3.create_multipart_upload(**at, **more)["UploadId"]
    s3.complete_multipart_upload(**at, MultipartUpload={"Parts": [
        {"PartNumber": n, "ETag": s3.upload_part(**at, PartNumber=n, Body=blob(size, n))["ETag"]}
        for n, size in enumerate(sizes, 1)]})


def assert_mirrors(move, old):
    """This store has the versions of the fake one, in their order."""
    rows = [(v, v is old.versions[key][-1]) for key in sorted(old.versions)
            for v in reversed(old.versions[key])]
    rows.sort(key=lambda row: row[0].body is None)
    assert [(*row[:3], row[3].timestamp(), *row[6:7]) for row in contents(move.s3)] == [
        (v.key, v.id, latest, v.ms // 1000, *([] if v.body is None else [v.body]))
        for v, latest in rows]


def test_a_bucket_is_whole_before_its_bytes_are_here(from_godwit):
    old, move = from_godwit
    new = move.s3
    old.create_bucket(**PHOTOS)
    old.put_object(**PHOTOS, Key="a", Body=b"from before versioning")
    versioning(old, "Enabled")
    for key, bodies in {"a": [b"1", b"2", None, b"3"], "b c/ü&+": [b"", None],
                        "large": [blob(3 << 20)]}.items():
        for body in bodies:
            if body is None:
                old.delete_object(**PHOTOS, Key=key)
            else:
                old.put_object(**PHOTOS, Key=key, Body=body, Tagging="z=1%202&bird=godwit",
                               ContentType="image/x-odd", Metadata={"by": "Ada", "none": ""},
                               CacheControl="no-store", ChecksumAlgorithm="SHA256")
    old.put_object(**PHOTOS, Key="sealed", Body=blob(70000), ServerSideEncryption="AES256")
    upload(old, "parts", [70000, 50000, 90000, 5], Tagging="a=b")  # as large as even parts
    upload(old, "sealed parts", [70000, 70000, 9], ServerSideEncryption="AES256")
    versioning(old, "Suspended")
    old.delete_object(**PHOTOS, Key="large")
    old.put_bucket_tagging(**PHOTOS, Tagging={"TagSet": [{"Key": "a", "Value": "b"}]})
    old.put_bucket_lifecycle_configuration(**PHOTOS, LifecycleConfiguration={"Rules": [
        {"ID": "old", "Status": "Enabled", "Filter": {"Prefix": "tmp/"}, "Expiration": {"Days": 9}}]})
    wanted = contents(old)

    move.hold_bytes()
    assert move.new.cli("move", "start", "old").stdout == b"photos: started\n"
    state = move.wait(lambda s: s["state"] == "ready")
    assert state["away_bytes"] == state["last"]["bytes"] == sum(row[5] or 0 for row in wanted)
    assert "ready: clients may be switched after" in move("status")
    assert contents(new) == wanted
    assert read(new, "parts", PartNumber=3) == blob(90000, 3)
    assert read(new, "sealed parts", Range="bytes=69999-70001") == (
        blob(70000, 1)[-1:] + blob(70000, 2)[:2])
    assert new.get_bucket_versioning(**PHOTOS)["Status"] == "Suspended"
    assert new.get_bucket_tagging(**PHOTOS)["TagSet"] == [{"Key": "a", "Value": "b"}]
    with refused(404, "NoSuchLifecycleConfiguration"):
        new.get_bucket_lifecycle_configuration(**PHOTOS)
    assert move.prove() == {"equal": len(wanted), "away": 8}
    move("switch")
    assert new.get_bucket_lifecycle_configuration(**PHOTOS)["Rules"][0]["ID"] == "old"
    assert "still holds" in move("end", ok=False) and "still holds" in move("end", "--force", ok=False)
    assert "cannot be used until" in move("prove", "--bytes", ok=False)
    assert move.new.cli("remote", "rm", "old", check=False).returncode == 1

    move.fetch()
    assert move.prove("--bytes") == {"equal": len(wanted)}
    metrics = move.new.metrics()
    assert metrics["godwit_move_versions_total"] == len(wanted)
    assert metrics["godwit_move_bytes_total"] == state["away_bytes"]
    assert move("end") == "photos: ended\n" and move.state() is None
    move.new.cli("remote", "rm", "old")
    assert contents(new) == wanted == contents(old)
    assert (new.head_object(**PHOTOS, Key="a", ChecksumMode="ENABLED")["ChecksumSHA256"] ==
            old.head_object(**PHOTOS, Key="a", ChecksumMode="ENABLED")["ChecksumSHA256"])
    move.new.stop()
    move.new.verify()


def test_late_changes_come_and_changes_here_stay(from_godwit):
    old, move = from_godwit
    new = move.s3
    old.create_bucket(**PHOTOS)
    for key in ("rewritten", "retyped", "removed", "removed later", "retagged", "tagged here",
                "written here", "deleted here", "both"):
        old.put_object(**PHOTOS, Key=key, Body=b"1")
    move.look()
    old.put_object(**PHOTOS, Key="rewritten", Body=b"2")  # often within the same second
    old.put_object(**PHOTOS, Key="retyped", Body=b"1", ContentType="text/x")
    old.delete_object(**PHOTOS, Key="removed")
    for key in "new", "unseen", "both", "written here":
        old.put_object(**PHOTOS, Key=key, Body=b"2")
    for key in "retagged", "tagged here":
        tag(old, key, "there")
    tag(new, "tagged here", "here")
    new.put_object(**PHOTOS, Key="written here", Body=b"here")
    new.put_object(**PHOTOS, Key="only here", Body=b"here")
    new.delete_object(**PHOTOS, Key="deleted here")
    new.delete_objects(**PHOTOS, Delete={"Objects": [{"Key": "unseen"}, {"Key": "both"}]})
    move("switch")
    move.fetch()
    old.delete_object(**PHOTOS, Key="removed later")
    old.put_object(**PHOTOS, Key="straggler", Body=b"3")
    move.look()
    assert {key: read(new, key) for key in keys(new)} == {
        "rewritten": b"2", "retyped": b"1", "removed later": b"1", "retagged": b"1", "new": b"2",
        "tagged here": b"1", "written here": b"here", "only here": b"here", "straggler": b"3"}
    assert new.head_object(**PHOTOS, Key="retyped")["ContentType"] == "text/x"
    assert (tags(new, "retagged"), tags(new, "tagged here")) == (["there"], ["here"])
    move.fetch()
    assert move.prove("--bytes", "--force") == {"equal": 5, "changed_here": 2, "deleted_here": 3,
                                                "only_here": 2}


def test_locks_come_as_they_are(from_godwit):
    old, move = from_godwit
    new = move.s3
    old.create_bucket(**PHOTOS, ObjectLockEnabledForBucket=True)
    until = datetime.now(timezone.utc).replace(microsecond=0) + timedelta(days=2)
    old.put_object(**PHOTOS, Key="free", Body=b"1")
    old.put_object(**PHOTOS, Key="held", Body=b"1", ObjectLockLegalHoldStatus="ON")
    upload(old, "kept", [10, 10], ObjectLockMode="COMPLIANCE", ObjectLockRetainUntilDate=until)
    rule = {"ObjectLockEnabled": "Enabled",
            "Rule": {"DefaultRetention": {"Mode": "GOVERNANCE", "Days": 30}}}
    old.put_object_lock_configuration(**PHOTOS, ObjectLockConfiguration=rule)
    move.look()
    assert contents(new) == contents(old)  # the default has not locked "free"
    assert new.get_object_lock_configuration(**PHOTOS)["ObjectLockConfiguration"] == rule
    with refused(403, "AccessDenied"):
        new.delete_object(**PHOTOS, Key="kept", VersionId=listing(new)[2][1])
    old.put_object_retention(**PHOTOS, Key="kept", Retention={
        "Mode": "COMPLIANCE", "RetainUntilDate": until + timedelta(days=1)})
    old.put_object_legal_hold(**PHOTOS, Key="free", LegalHold={"Status": "ON"})
    move.new.cli("job", "pause", "move-names")
    assert "2 versions differed at first" in move("prove") and contents(new) == contents(old)
    move.new.cli("job", "resume", "move-names")
    old.put_object_legal_hold(**PHOTOS, Key="free", LegalHold={"Status": "OFF"})
    move("switch")
    assert contents(new) == contents(old)


def test_only_what_the_old_store_has_deleted_during_this_move_is_removed(from_fake):
    old, move = from_fake()
    first, marker = old.put("first", b"1"), old.put("first", None)
    move.look()
    first.listed = marker.listed = False
    move.look()
    assert_mirrors(move, old)
    move.fetch()
    assert "switch first" in move("end", ok=False)
    move("end", "--force")
    old.remove(first)
    own = move.s3.put_object(**PHOTOS, Key="a", Body=b"here")["VersionId"]
    old.put("a", b"there").id = "an id that S3 clients could not send"
    move("start", "--force")
    move.look()
    move("switch")
    assert [(row[0], *row[6:7]) for row in contents(move.s3)] == [
        ("a", b"here"), ("a", b"there"), ("first", b"1"), ("first",)]
    assert listing(move.s3)[0][1] == own


@pytest.mark.parametrize("like, versioned", [("minio", True), ("moto", True), ("minio", False),
                                             ("garage", False)])
def test_random_histories_are_mirrored(from_fake, like, versioned):
    old, move = from_fake("--partitions", "2", like=like, versioned=versioned)
    old.page = 5
    chance = random.Random(f"{like} {versioned}")
    for _ in range(3):
        for _ in range(20):
            key = chance.choice(["a", "a", "a/b", "a-b", "c +é", "d", "e", "f", "g"])
            what = chance.random()
            if what < 0.25 and old.versions.get(key):
                old.remove(chance.choice(old.versions[key]))
            else:
                old.put(key, None if what > 0.8 and versioned else chance.randbytes(9),
                        tags={"by": "Ada"}, headers={"expires": "Tue, 01 Jan 2030 00:00:00 GMT"})
        assert move.look()["failed"] == 0
        assert_mirrors(move, old)
    newest = next(v[-1] for v in old.versions.values() if v and v[-1].body)
    newest.tags = {"by": "Bob"}
    move("switch")
    assert tags(move.s3, newest.key) == ["Bob"]
    move.fetch()
    assert move.prove("--bytes") == {"equal": sum(map(len, old.versions.values()))}
    assert {method for method, _, _ in old.asked} == {"GET", "HEAD"}


def test_minios_listing_gives_names_and_a_second_pass_the_rest(from_fake):
    old, move = from_fake(like="minio", versioned=False)
    unlisted = {"expires": "Tue, 01 Jan 2030 00:00:00 GMT", "x-amz-checksum-crc32": "NSRBwg=="}
    for key in "flaky", "overwritten", "sealed":
        old.put(key, b"abc", tags={"by": "A B"}, headers={
            "x-amz-meta-by": "Ada & <x>", "content-type": "a/b", **unlisted})
    old.versions["sealed"][0].headers["x-amz-server-side-encryption"] = "AES256"
    old.put("secret", b"1", headers={"x-amz-server-side-encryption-customer-algorithm": "AES256"})
    go_on = threading.Event()

    def before(method, key, query):
        if method == "HEAD" and key != "secret":
            go_on.wait(300)
            return 500 if key == "flaky" else None
    old.before = before
    move.hold_bytes()
    move("start")
    last = move.wait(lambda s: s["state"] != "listing")["last"]
    assert (last["taken"], last["only_listed"], last["failed"]) == (3, 3, 1)
    assert "still being copied" in move("status") and tags(move.s3, "flaky") == ["A B"]
    eventually(lambda: ("HEAD", "overwritten") in [asked[:2] for asked in old.asked], timeout=300)
    move.s3.put_object(**PHOTOS, Key="overwritten", Body=b"here")
    go_on.set()
    assert move.wait(lambda s: s["last"]["number"] >= 2)["last"]["only_listed"] == 1

    old.before = lambda *_: None
    old.remove(old.versions["secret"][0])
    move("switch")
    assert "still being copied" not in move("status")
    move.fetch()
    for key in "flaky", "sealed":
        got = move.s3.get_object(**PHOTOS, Key=key, ChecksumMode="ENABLED")
        headers = got["ResponseMetadata"]["HTTPHeaders"]
        assert got["Body"].read() == b"abc" and old.versions[key][0].headers.items() <= headers.items()
    got = move.s3.get_object(**PHOTOS, Key="overwritten", ChecksumMode="ENABLED")
    assert got["Body"].read() == b"here" and "Expires" not in got


def test_a_link_gets_what_minios_listing_omits(from_fake, make_server, tmp):
    old, move = from_fake(like="minio")
    unlisted = {"expires": "Tue, 01 Jan 2030 00:00:00 GMT", "x-amz-checksum-crc32": "NSRBwg=="}
    old.put("a", b"abc", headers=dict(unlisted))
    far = make_server()
    copy = far.client()
    for s3 in move.s3, copy:
        s3.create_bucket(**PHOTOS)
        versioning(s3, "Enabled")
    secret = os.path.join(tmp, "far secret")
    with open(secret, "w") as file:
        file.write(far.credentials[1])
    move.new.cli("remote", "add", "dr", "--url", far.endpoint, "--access-key", far.credentials[0],
                 "--secret-file", secret)
    move.new.cli("link", "add", "photos", "dr")

    def before(method, key, query):  # a second pass would come too late
        if (method, key) == ("HEAD", "a") and keys(move.s3):
            eventually(lambda: keys(copy), timeout=300)
    old.before = before
    move("start")
    eventually(lambda: keys(copy), timeout=300)
    got = copy.head_object(**PHOTOS, Key="a", ChecksumMode="ENABLED")
    assert unlisted.items() <= got["ResponseMetadata"]["HTTPHeaders"].items()


def test_a_forced_end_says_which_headers_it_gives_up(from_fake):
    old, move = from_fake(like="minio")
    old.put("a", b"abc")
    old.before = lambda method, key, query: 403 if (method, key) == ("HEAD", "a") else None
    move("start")
    move.wait(lambda s: s["last"]["only_listed"] == 1)
    move.fetch()
    assert "checksums of up to 1 versions have not been copied" in move("end", "--force")


@pytest.mark.parametrize("versioned", [True, False])
def test_what_is_deleted_during_its_arrival_never_returns(from_fake, versioned):
    old, move = from_fake(versioned=versioned)
    old.ahead_ms = 600_000
    ahead = old.put("ahead", b"1")
    move.look()
    old.ahead_ms = old.last_ms = -1000
    racing = old.put("racing", b"1")

    def delete(v):
        move.s3.delete_object(**PHOTOS, Key=v.key, **({"VersionId": v.id} if versioned else {}))

    def before(method, key, query):
        if (method, key) == ("HEAD", "racing"):
            delete(racing)
    old.before = before
    delete(ahead)
    move.look()
    move.new.restart(kill=True)
    move.s3 = move.new.client()
    move("switch")
    assert listing(move.s3) == []
    assert move.prove() == {"deleted_here": 2}


def erasures(move):
    return json.loads(move.new.raw().request("GET", path="/-/erasures").body)["erasures"]


def remove(move, *words):
    """Returns an erasure's number once its versions are removed. Its receipt also
    waits for the transfers that are running."""
    move.new.cli("erase", *words)
    eventually(lambda: erasures(move)[-1]["state"] == "done", timeout=300)
    return erasures(move)[-1]["id"]


def erase(move, *words):
    """Erases, and returns the receipt."""
    return receipt(move, remove(move, *words))


def receipt(move, number):
    eventually(lambda: erasures(move)[number - 1]["clean"], timeout=300)
    token = move.new.cli("receipt", "get", str(number)).stdout
    path = os.path.join(move.folder, "receipt")
    with open(path, "wb") as file:
        file.write(token)
    return json.loads(move.new.cli("receipt", "verify", path, "--json").stdout)


@pytest.mark.parametrize("partitions, versioned", [("1", False), ("3", True)])
def test_an_erasure_also_covers_what_has_not_arrived(from_fake, partitions, versioned):
    old, move = from_fake("--partitions", partitions, versioned=versioned)
    old.ahead_ms = 600_000
    old.put("ann/ahead", b"1")
    old.put("ann/in transfer", b"1")
    old.ahead_ms = old.last_ms = -1000
    waiting, go_on = set(), threading.Event()

    def before(method, key, query):
        if (method, key) == ("GET", "ann/in transfer") and "tagging" not in query or (
                method == "HEAD" and key.startswith("racing")):
            waiting.add(key)
            go_on.wait(300)
    old.before = before
    move.look()
    with old.lock:
        for i in range(6):  # some in each partition
            old.put(f"racing {i}", b"1", headers={"x-amz-meta-patient": "ann" if i else "bob"})
    move("start")
    eventually(lambda: len(waiting) == 7, timeout=300)
    old.put("ann/unseen", b"1")
    old.put("carol", b"1")
    remove(move, "s3://photos/carol")
    prefix = remove(move, "s3://photos/ann/", "--recursive")
    subject = remove(move, "s3://photos", "--subject", "patient=ann")
    go_on.set()
    erased = receipt(move, prefix)["erased"]
    assert {"ann/ahead", "ann/in transfer"} <= {version["key"] for version in erased}
    assert receipt(move, subject)["old_store"] == "not erased"
    assert move.look()["failed"] == 0 and keys(move.s3) == ["racing 0"]

    old.ahead_ms = 600_000
    old.put("ann/later", b"1")
    move.new.restart(kill=True)
    move.s3 = move.new.client()
    move("switch")
    move.fetch()
    assert move.prove("--bytes") == {"equal": 2, "deleted_here": 9}
    move("end")
    assert keys(move.s3) == ["ann/later", "racing 0"]
    assert erase(move, "s3://photos/ann/later")["old_store"] == "not erased"
    move.new.stop()
    move.new.verify()


def test_a_bucket_that_was_created_again_takes_what_the_former_one_has_erased(from_godwit):
    old, move = from_godwit
    old.create_bucket(Bucket="photos")
    old.put_object(Bucket="photos", Key="k", Body=b"x")
    for is_first in True, False:
        move("start")
        move.wait(lambda state: state["last"]["done_ms"] and not state["away_bytes"])
        assert move.s3.get_object(Bucket="photos", Key="k")["Body"].read() == b"x"
        if is_first:
            erase(move, "s3://photos", "--recursive")
            move("end", "--force")
            move.new.cli("rb", "s3://photos")


def test_an_erasure_drops_no_locked_version_of_the_old_store(from_fake):
    old, move = from_fake(locked=True)
    old.put("ann/free", b"1")
    old.put("ann/held there", b"1", headers={"x-amz-object-lock-legal-hold": "ON"})
    old.put("bob", b"1")
    move.s3.create_bucket(**PHOTOS, ObjectLockEnabledForBucket=True)
    assert erase(move, "s3://photos/bob", "--recursive")["old_store"] == "none"  # before the move
    move.s3.put_object(**PHOTOS, Key="ann/held", Body=b"1", ObjectLockLegalHoldStatus="ON")
    move.new.cli("erase", "s3://photos/ann/", "--recursive")
    last = move.look()
    assert last["problems"] == (
        "ann/held there: erasure request 2 covers this version, but the version is under "
        "retention or legal hold in the old store\n")
    assert keys(move.s3) == ["ann/held", "bob"]
    move.new.cli("erase", "cancel", "2")
    move("switch")
    assert keys(move.s3) == ["ann/free", "ann/held", "ann/held there", "bob"]


def test_an_open_erasure_spares_later_versions_that_arrive_out_of_order(from_fake):
    old, move = from_fake("--partitions", "3", locked=True)
    move.s3.create_bucket(**PHOTOS, ObjectLockEnabledForBucket=True)
    move.s3.put_object(**PHOTOS, Key="ann/held", Body=b"1", ObjectLockLegalHoldStatus="ON")
    old.ahead_ms = 600_000
    hidden = old.put("ann/ahead", b"1")  # it arrives out of order too, but before the request
    hidden.listed = False
    old.put("ann/ahead", b"2")
    move.look()
    hidden.listed = True
    move.look()
    assert len(listing(move.s3, prefix="ann/ahead")) == 2
    move.new.cli("job", "pause", "move-names")
    move.new.cli("erase", "s3://photos/ann/", "--recursive")

    def state():
        return json.loads(move.new.raw().request("GET", path="/-/erasures").body)["erasures"][0]["state"]
    eventually(lambda: state() == "blocked", timeout=300)
    old.ahead_ms = old.last_ms = 1
    later = [old.put("ann/x", b"there"), old.put("ann/x", None)]
    eventually(lambda: time.time() * 1000 > later[-1].ms + 2, timeout=300)
    here = move.s3.put_object(**PHOTOS, Key="ann/x", Body=b"here")["VersionId"]
    move.new.cli("job", "resume", "move-names")
    move.look()
    move.s3.put_object_legal_hold(**PHOTOS, Key="ann/held", LegalHold={"Status": "OFF"})
    run_job(move.new, "eraser")
    eventually(lambda: state() == "done", timeout=300)
    assert [row[1] for row in listing(move.s3)] == [here, later[0].id, later[1].id]


def test_a_write_here_is_not_overwritten_by_a_clock_that_is_ahead(from_fake):
    old, move = from_fake(versioned=False)
    old.ahead_ms = 600_000
    old.put("racing", b"there")

    def before(method, key, query):
        if (method, key) == ("HEAD", "racing"):
            move.s3.put_object(**PHOTOS, Key=key, Body=b"here")
    old.before = before
    assert move.look()["changed_here"] == 1
    assert read(move.s3, "racing") == b"here"


def test_a_kill_costs_one_page(from_fake):
    old, move = from_fake()
    for i in range(2100):  # delete markers need no request of their own
        old.put(f"k{i:04}", b"%d" % i if i % 100 == 0 else None, parts=2 * (i == 1500))

    def before(method, key, query):
        if query.get("partNumber") == "2":  # it then stops within this upload
            move.new.cli("job", "pause", "move-names")
    old.before = before
    move("start")
    eventually(lambda: "Uploads" in move.s3.list_multipart_uploads(**PHOTOS), timeout=300)
    assert move.state()["state"] == "listing" and "its first pass" in move("switch", ok=False)
    move.new.kill9()
    old.before = lambda *_: None
    del old.asked[:]
    move.new.start()
    move.s3 = move.new.client()
    assert move.wait(lambda s: s["state"] == "ready")["last"]["versions"] == 2100
    assert next(q for _, _, q in old.asked if "versions" in q)["key-marker"] == "k0998"
    assert "Uploads" not in move.s3.list_multipart_uploads(**PHOTOS)
    assert_mirrors(move, old)


def test_a_kill_costs_the_part_under_way_and_forgets_no_failure(from_fake, tmp):
    old, move = from_fake()
    old.put("parts", blob(3000), parts=3)
    old.put("secret", b"1", headers={"x-amz-server-side-encryption-customer-algorithm": "AES256"})
    old.before = lambda method, key, query: (
        503 if method == "GET" and key == "parts" and ("parts", 1000) in old.ranges else None)
    move.look()
    move.wait(lambda s: s["away_bytes"] == 1000 and s["fetched"]["failed"] == 1)
    move.new.kill9()
    old.credentials = "rotated-key", "rotated-secret"
    old.before = lambda *_: None
    del old.ranges[:]
    move.new.start()
    assert move.state()["state"] == "incomplete" and "secret: the object cannot be read" in move("status")
    move.wait(lambda s: "InvalidAccessKeyId" in s["fetched"]["problems"])
    move = Move(move.new, old.endpoint, old.credentials, tmp)  # it adds the remote again
    assert read(move.s3, "parts", PartNumber=3) == blob(3000)[2000:]
    move.fetch()
    assert set(old.ranges) == {("parts", 2000)} and read(move.s3, "parts") == blob(3000)


def test_the_md5_covers_every_request_for_a_large_object(from_fake):
    old, move = from_fake()
    window = 8 << 20
    data = blob(window + 100)
    for key in "cut", "good", "wrong":
        old.put(key, data)
    old.versions["wrong"][0].body = bytes([data[0] ^ 1]) + data[1:]
    old.before = lambda method, key, query: 503 if method == "GET" and key == "cut" and (key, 0) in old.ranges else None
    move.look()
    move.wait(lambda s: s["fetched"]["failed"] == 2 and s["away_bytes"] == 2 * len(data))
    assert "wrong: remote old: the bytes do not match their MD5" in move.state()["fetched"]["problems"]
    assert [first for key, first in old.ranges if key == "good"] == [0, window]
    old.before = lambda *_: None
    assert read(move.s3, "good") == read(move.s3, "cut") == data


def test_failures_are_shown_and_stop_nothing_else(from_fake):
    old, move = from_fake()
    for key in "broken", "good", "phantom", "secret", "wrong":
        old.put(key, b"123")
    secret = old.versions["secret"][0]
    old.put("secret", b"readable")
    old.versions["wrong"][0].body = b"321"
    old.before = lambda method, key, query: (
        500 if key == "broken" else 404 if key == "phantom" else
        400 if query.get("versionId") == secret.id else None)
    assert move.look()["failed"] == 3
    move.wait(lambda s: s["fetched"]["failed"] == 1 and s["away_bytes"] == 3)
    status = move("status")
    assert "incomplete" in status and "clients may" not in status
    for line in "broken: ", "phantom: the old store lists this", "secret: the object cannot be read", "MD5":
        assert line in status
    assert (read(move.s3, "good"), read(move.s3, "secret")) == (b"123", b"readable")
    with refused(503):
        read(move.s3, "wrong")
    move.wait(lambda s: move.new.metrics()["godwit_move_failed"] == 4)
    assert "3 versions could not be copied" in move("switch", ok=False)
    assert move.prove(ok=False)["missing"] == 3

    old.before = lambda *_: 503
    assert "will keep trying" in move("switch", ok=False)
    old.before = lambda *_: None
    old.versions["wrong"][0].body = b"123"
    move("switch")
    move.fetch()
    assert_mirrors(move, old)
    move.hold_bytes()
    old.put("late", b"1")
    move("end", ok=False)  # its last pass finds the late write
    move.fetch()
    old.before = lambda *_: 503
    move("end", "--force")
    assert read(move.s3, "late") == b"1"


def test_what_clients_read_is_fetched_first(from_fake):
    old, move = from_fake()
    for i in range(40):
        old.put(f"k{i:02}", b"1")
    move.hold_bytes()
    move.look()
    assert read(move.s3, "k39") == b"1"
    done = threading.Event()

    def before(method, key, query):
        if method == "GET" and key not in ("", "k39"):
            done.wait(300)
            return 503
    old.before = before
    move.new.cli("job", "resume", "move-bytes")
    move.wait(lambda s: s["away_bytes"] == 39)
    assert read(move.s3, "k39") == b"1"
    move.new.stop()  # while all other requests hang
    done.set()


def test_a_rate_holds_for_all_transfers_and_can_be_changed(from_fake):
    old, move = from_fake()
    for i in range(20):
        old.put(f"k{i:02}", blob(200_000, i))
    assert "--rate: expected a size" in move("start", "--rate", "fast", ok=False)
    move.hold_bytes()
    move("start", "--rate", "1")  # each of the 8 transfers then waits for days
    move.look()
    move.new.cli("job", "resume", "move-bytes")
    move.wait(lambda s: move.new.metrics()["godwit_move_bytes_total"] == 8 * 200_000)
    assert read(move.s3, "k19") == blob(200_000, 19)
    assert "at most 1 B a second" in move("status") and move.state()["away_bytes"] == 20 * 200_000
    move("start", "--rate", "1GiB")
    move.fetch()
    assert move.prove("--bytes") == {"equal": 20}
    assert "--rate is not an option of move end" in move("end", "--rate", "1", ok=False)


def test_a_move_with_a_rate_lets_others_have_their_turn(from_godwit):
    old, move = from_godwit
    for bucket in "photos", "quick":
        old.create_bucket(Bucket=bucket)
    for i in range(60):
        old.put_object(**PHOTOS, Key=f"k{i:02}", Body=blob(1000, i))
    old.put_object(**PHOTOS, Key="last", Body=blob(4 << 20))  # longer than the test waits
    old.put_object(Bucket="quick", Key="a", Body=b"1")
    move.hold_bytes()
    move("start", "--rate", "6000")
    move.wait(lambda s: s["state"] == "ready")
    move.bucket = "quick"
    move.look()
    move.fetch()
    move.bucket = "photos"
    move("start", "--rate", "0")
    move.fetch()


def test_an_erasure_stops_the_transfer_of_what_it_has_erased(from_fake):
    old, move = from_fake()
    old.put("ann", blob(3 << 20))
    move.hold_bytes()
    move("start", "--rate", "1")
    move.look()
    move.new.cli("job", "resume", "move-bytes")

    def fetched():
        return move.new.metrics()["godwit_move_bytes_total"]
    eventually(lambda: fetched() > 0, timeout=300)
    erase(move, "s3://photos/ann")
    old.put("carol", b"1")  # it has to wait for that transfer
    before = fetched()
    move.look()
    eventually(lambda: ("GET", "carol") in [asked[:2] for asked in old.asked
                                            if "tagging" not in asked[2]], timeout=300)
    move("start", "--rate", "0")
    move.fetch()
    assert fetched() == before + 1 and move.state()["fetched"]["failed"] == 0


def test_a_proof_notices_differences_and_is_signed(from_fake, tmp):
    old, move = from_fake()
    made = {key: old.put(key, b"123") for key in ("bytes", "metadata", "tags", "time", "same")}
    move.look()
    move("switch")
    move.fetch()
    move.new.cli("job", "pause", "move-names")
    assert move.prove("--bytes") == {"equal": 5}
    path = os.path.join(tmp, "photos.proof")
    key = json.loads(move.new.raw().request("GET", path="/-/audit", query=[("state", "")]).body)["key"]

    def verify(key):
        return move.new.cli("move", "verify", path, "--key", key, check=False, text=True)
    assert verify(key).returncode == 0 and "5 versions equal" in verify(key).stdout
    assert "not the key" in verify("0" * 64).stderr

    made["bytes"].body = b"321"
    made["metadata"].headers["x-amz-meta-by"] = "Ada"
    made["tags"].tags["by"] = "Ada"
    made["time"].ms -= 5000
    old.put("missing", None)
    assert move.prove(ok=False) == {"equal": 4, "different": 1, "missing": 1}
    assert move.prove("--bytes", ok=False) == {"equal": 3, "different": 2, "missing": 1}
    assert verify(key).returncode == 1 and "bytes: its bytes differ" in verify(key).stdout
    with open(path) as file:
        head, payload, signature = file.read().split(".")
    forged = base64.urlsafe_b64decode(payload + "==").replace(b'"complete":false', b'"complete":true')
    with open(path, "w") as file:
        file.write(f"{head}.{base64.urlsafe_b64encode(forged).decode().rstrip('=')}.{signature}")
    assert (verify(key).returncode, verify(key).stdout) == (1, "")

    with open(os.path.join(ROOT, "docs/openapi.yaml")) as file:
        components = yaml.load(file, getattr(yaml, "CSafeLoader", yaml.SafeLoader))["components"]
    jsonschema.validate(move.state(), {"$ref": "#/components/schemas/Move", "components": components})


def test_a_proof_believes_no_listing_by_itself(from_fake):
    old, move = from_fake(versioned=False)
    made = {key: old.put(key, b"abc") for key in ("checksum", "encrypted", "replaced")}
    move.look()
    move.fetch()
    move.new.cli("job", "pause", "move-names")
    made["checksum"].headers["x-amz-checksum-crc32"] = "NSRBwg=="
    made["encrypted"].headers["x-amz-server-side-encryption"] = "AES256"

    def before(method, key, query):
        if (method, key) == ("HEAD", "replaced"):
            old.put(key, b"after the listing")
    old.before = before
    assert move.prove(ok=False) == {"equal": 1, "different": 2}  # the checksum is fetched


@pytest.mark.parametrize("answer", ["<html><p>Please sign in</p></html>", 501])
def test_a_proof_needs_a_listing_of_all_versions(from_fake, answer):
    old, move = from_fake()
    old.put("a", b"1").id = "null"
    move.look()
    move.new.cli("job", "pause", "move-names")
    old.put("a", b"2")
    old.put("a", None)
    old.before = lambda method, key, query: answer if "versions" in query else None
    assert "cannot list" in move("prove", ok=False)


@pytest.mark.parametrize("like, right", [("s3", "retention"), ("s3", "legal-hold"),
                                         ("minio", "tagging")])
def test_what_the_key_may_not_read_does_not_pass_for_absent(from_fake, like, right):
    old, move = from_fake(like=like, locked=True)
    old.denied = {right}
    old.put("a", b"1", tags={"by": "Ada"}, headers={
        "x-amz-object-lock-mode": "GOVERNANCE", "x-amz-object-lock-legal-hold": "ON",
        "x-amz-object-lock-retain-until-date": "2099-01-01T00:00:00.000Z"})
    last = move.look()
    assert (last["taken"], last["failed"]) == (0, 1) and "not allowed to read" in last["problems"]
    old.denied = set()
    move("switch")
    assert move.prove()["equal"] == 1
    old.denied = {right}
    assert move.prove(ok=False) == {"failed": 1}


def test_a_proof_names_the_store_that_it_has_compared(from_fake, tmp):
    old, move = from_fake()
    old.put("a", b"1")
    move.look()
    move.prove()
    with contextlib.closing(OldStore()) as other:
        Move(move.new, other.endpoint, other.credentials, tmp)
        token = move.new.raw().request("GET", path="/-/moves/proof", query={"bucket": "photos"}).body
    assert json.loads(base64.urlsafe_b64decode(token.split(b".")[1] + b"=="))["old_store"] == old.endpoint


def test_a_proof_that_has_left_out_bytes_fails(from_fake):
    old, move = from_fake()
    old.put("a", b"1")
    move.look()
    move.fetch()
    move.hold_bytes()
    move.new.cli("job", "pause", "move-proof")
    with ThreadPoolExecutor() as pool:
        printed = pool.submit(move, "prove", "--bytes", ok=False)
        move.wait(lambda s: s["proof_bytes"])
        old.put("late", b"1")
        move.look()
        move.new.cli("job", "resume", "move-proof")
        assert "not all bytes were compared" in printed.result()


def test_only_root_keeps_the_key_of_the_remote(from_fake):
    old, move = from_fake()
    old.put("a", b"1")
    key, secret = old.credentials
    policy = os.path.join(move.folder, "policy")
    with open(policy, "w") as file:
        json.dump({"Version": "2012-10-17", "Statement": [
            {"Effect": "Allow", "Action": ["godwit:*", "s3:*"], "Resource": "*"}]}, file)
    move.new.cli("user", "add", "ops", "--account", "root", "--policy", policy,
                 "--access-key", "OPSKEY", "--secret-key", "ops-secret")
    done = move.new.cli("move", "start", "old", "--keep-key", check=False, text=True, env={
        "AWS_ACCESS_KEY_ID": "OPSKEY", "AWS_SECRET_ACCESS_KEY": "ops-secret"})
    assert done.returncode == 1 and "--keep-key: AccessDenied" in done.stderr
    move.new.cli("user", "add", "ada", "--access-key", key, "--secret-key", "another-secret")
    assert "has a different secret" in move("start", "--keep-key", ok=False)
    assert move.s3.list_buckets()["Buckets"] == []
    move.new.cli("user", "remove", "ada")

    assert "key old-key: is now a root access key" in move("start", "--keep-key")
    assert "works here already" in move("start", "--keep-key")
    move.look()
    assert read(move.new.client(key, secret), "a") == b"1"


def test_bad_requests_change_nothing(from_godwit):
    old, move = from_godwit
    old.create_bucket(**PHOTOS)
    versioning(old, "Enabled")

    def refusal(*words, **more):
        done = move.new.cli("move", *words, check=False, text=True, **more)
        assert done.returncode != 0
        return done.stderr
    assert "expected start" in refusal("start")
    assert 'no remote "other"' in refusal("start", "other")
    assert "NoSuchBucket" in refusal("start", "old", "no-such-bucket")
    assert "bucket: " in refusal("start", "old", "../up")
    assert "no bucket is being moved" in refusal("switch", "old")
    move.new.cli("user", "add", "ada", "--access-key", "ADAKEY", "--secret-key", "ada-secret")
    assert "AccessDenied" in refusal("start", "old", "photos", env={
        "AWS_ACCESS_KEY_ID": "ADAKEY", "AWS_SECRET_ACCESS_KEY": "ada-secret"})
    assert move.s3.list_buckets()["Buckets"] == []
    move.look()
    remote, = json.loads(move.new.cli("remote", "ls", "--json").stdout)["remotes"]
    move.new.cli("remote", "add", "twin", "--url", remote["url"].upper() + "/",
                 "--access-key", remote["access_key"], "--secret-file", f"{move.folder}/secret")
    for name in "old", "twin":
        assert b"godwit move end" in move.new.cli("link", "add", "photos", name, check=False).stderr
    move("end", "--force")
    move.new.cli("link", "add", "photos", "twin")
    move("start", "--force")
    move.wait(lambda state: "remove the replication link" in str(state))
    move.new.cli("link", "rm", "photos")
    assert "from old" in refusal("prove", "other", "photos")
    assert move.new.cli("remote", "rm", "old", check=False).returncode == 1
    move.s3.delete_bucket(**PHOTOS)
    assert move.state() is None
    move.new.cli("remote", "rm", "old")
