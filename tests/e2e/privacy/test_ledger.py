"""Goal: an erasure covers exactly the versions that it has selected, for ever: through locks,
restores and links. It uncovers no older version, and its receipts never change.

Method: two stores, of which the second has two partitions.
"""
import base64
import contextlib
import glob
import json
import pathlib
import re
import shutil

import pytest

from rig.remotes.link_ends import DONE, End, Ends, restore
from rig.s3.s3http import crc32c
from rig.server import run_godwit
from rig.storage.traces import ledger_rows
from rig.util import eventually

ANN = {"Metadata": {"person": "ann"}}
HELD = {"ObjectLockLegalHoldStatus": "ON"}
RETAINED = {"ObjectLockMode": "GOVERNANCE", "ObjectLockRetainUntilDate": "2999-01-01T00:00:00Z"}
RETAINED_MS = 32472144000000
OF_ANN = ("--subject", "person=ann")


@pytest.fixture(scope="module")
def ends():
    made = Ends(there=("--partitions", "2"))
    yield made
    made.close()


def url(end, key=""):
    return f"s3://{end.bucket['Bucket']}/{key}"


def newest_erasure(end):
    return json.loads(end.cli("erase", "ls", "--json").stdout)["erasures"][-1]


def receipt(end, number):
    """Returns all but what tells of the time at which it is issued."""
    signed = eventually(lambda: end.cli("receipt", "get", str(number), check=False).stdout, timeout=120, every=0.3)
    said = json.loads(base64.urlsafe_b64decode(signed.split(b".")[1] + b"=="))
    return {name: value for name, value in said.items() if name not in ("issued", "left")}


def current(end, key):
    reply = end.server.raw().get(end.bucket["Bucket"], key)
    return reply.body if reply.status == 200 else reply.status


def test_a_blocked_erasure_has_an_interim_receipt_that_outlasts_a_restore(ends, tmp_path):
    _, s = ends.new_bucket()
    invoice, held = s.put("invoice", **ANN, **RETAINED), s.put("letter", **ANN, **HELD)
    s.put("letter", **ANN)
    s.cli("catalogue", "backup", "--output", str(tmp_path / "backup"))
    s.put("profile", **ANN)
    s.s3.delete_object(**s.bucket, Key="profile")
    said = s.cli("erase", url(s), *OF_ANN, "--wait", check=False)
    asked = newest_erasure(s)
    assert said.returncode == 1 and f"receipt get {asked['interim']}".encode() in said.stderr
    first = receipt(s, asked["interim"])
    assert (first["interim_of"], first["drives"]) == (asked["id"], "wiped")
    assert [row["key"] for row in first["erased"]] == ["letter", "profile", "profile"]
    assert sorted((v["key"], v["legal_hold"], v["until_ms"]) for v in first["locked"]["versions"]) == [
        ("invoice", False, RETAINED_MS), ("letter", True, 0)]
    assert current(s, "letter") == 404

    restore(s.server, tmp_path / "backup")
    assert (s.keys(), current(s, "letter")) == (["invoice", "letter"], 404)
    s.s3.put_object_retention(**invoice, Retention={}, BypassGovernanceRetention=True)
    s.s3.put_object_legal_hold(**held, LegalHold={"Status": "OFF"})
    s.s3.delete_object(**held)
    final = receipt(s, asked["id"])
    assert s.keys() == s.keys("DeleteMarkers") == [] and "locked" not in final

    restore(s.server, tmp_path / "backup")
    assert s.keys() == []
    assert (receipt(s, asked["interim"]), receipt(s, asked["id"])) == (first, final)
    (tmp_path / "receipt").write_bytes(s.cli("receipt", "get", str(asked["interim"])).stdout)
    assert b"retained until 2999" in s.cli("receipt", "verify", str(tmp_path / "receipt")).stdout


def test_a_restore_heeds_corrected_subjects_and_renamed_objects(ends, tmp_path):
    s = ends.here
    s.bucket = {"Bucket": "unversioned"}
    s.s3.create_bucket(**s.bucket)
    for key, person in {"hers": "bob", "his": "ann", "deleted": "ann", "old name": "cy"}.items():
        s.s3.put_object(**s.bucket, Key=key, Body=key.encode(), Metadata={"person": person})
    s.cli("catalogue", "backup", "--output", str(tmp_path / "backup"))
    for source, key, person in ("hers", "hers", "ann"), ("his", "his", "bob"), ("old name", "new", "ann"):
        s.s3.copy_object(**s.bucket, Key=key, CopySource=f"unversioned/{source}",
                         Metadata={"person": person}, MetadataDirective="REPLACE")
    for key in "deleted", "old name":
        s.s3.delete_object(**s.bucket, Key=key)
    s.erase(url(s), *OF_ANN)
    for _ in range(2):
        restore(s.server, tmp_path / "backup")
        assert s.keys() == ["his"]


@pytest.mark.parametrize("side", ["here", "there"])
def test_an_erasure_follows_bytes_that_were_stored_anew(ends, tmp_path, side):
    """Each copy is encrypted, gets another checksum, or may be in another partition."""
    s = getattr(ends, side)
    s.bucket = {"Bucket": "inbox"}
    s.s3.create_bucket(**s.bucket)
    encrypted, summed = {"ServerSideEncryption": "AES256"}, {"ChecksumAlgorithm": "SHA256"}

    def copy(source, key, how):
        s.s3.copy_object(**s.bucket, Key=key, CopySource=f"inbox/{source}", **how)

    def move(source, key, how):
        copy(source, key, how)
        s.s3.delete_object(**s.bucket, Key=source)

    for key in "copied", "encrypted", "lives on", "moved often", "two copies", *"abcd":
        s.s3.put_object(**s.bucket, Key=key, Body=key.encode())
    s.cli("catalogue", "backup", "--output", str(tmp_path / "backup"))
    for key in "abcd":
        move(key, f"ann/{key}", {})
    copy("copied", "ann/copied", encrypted)
    move("encrypted", "ann/encrypted", encrypted)
    move("lives on", "bob/kept", encrypted)
    copy("bob/kept", "ann/shared", {})
    copy("bob/kept", "ann/summed", summed)
    for step in ("moved often", "1", encrypted), ("1", "2", summed), ("2", "ann/often", {}):
        move(*step)
    move("two copies", "ann/first", encrypted)
    copy("ann/first", "ann/second", {})
    assert "origins" not in str(s.head("ann/often"))
    s.erase(url(s, "ann/"), "--recursive", may_leave_copies=True)
    s.s3.delete_object(**s.bucket, Key="copied")
    restore(s.server, tmp_path / "backup")
    assert s.keys() == ["copied", "lives on"]


def test_repeated_values_are_erased_and_joint_ones_are_named(ends):
    s, _ = ends.new_bucket()
    for key, person in {"twice": "ann,ann", "joint": "bob, ann", "other": "anna,joann"}.items():
        s.put(key, Metadata={"person": person})
    said = s.cli("erase", url(s), *OF_ANN, "--wait").stderr
    assert s.keys() == ["joint", "other"]
    assert b'1 versions whose field has this value among others, such as "joint"' in said


def test_one_version_uncovers_the_next_unless_that_is_forbidden(ends):
    here, there = ends.new_bucket()
    here.link("godwit")
    ids = [here.put("k", body)["VersionId"] for body in (b"1", b"2", b"3")]
    for flags, served in ((), b"2"), (("--hide-older",), 404):
        here.drain()
        here.erase(url(here, "k"), "--version-id", ids.pop(), *flags)
        here.drain()
        assert current(here, "k") == current(there, "k") == served
    assert here.keys("DeleteMarkers") == there.keys("DeleteMarkers") == ["k"]
    assert b"every version" in here.cli("erase", url(here, "k"), "--hide-older", check=False).stderr


@pytest.mark.parametrize("remote", ["godwit", "plain"])
def test_the_replicas_of_deleted_versions_stay_hidden_until_they_are_erased(ends, remote):
    here, there = ends.new_bucket()
    here.link(remote)
    old = [here.put(key, b"old", **ANN) for key in ("overwritten", "deleted")] + [here.put("his")]
    here.put("overwritten", **ANN)
    here.put("deleted", **ANN)
    here.s3.delete_object(**here.bucket, Key="deleted")
    here.drain()
    for version in old:
        here.s3.delete_object(**version)
    here.cli("job", "pause", "link_checks")
    replicas = here.erase(url(here), *OF_ANN)
    here.drain()
    assert (current(there, "overwritten"), current(there, "deleted"), replicas()) == (404, 404, "pending")
    here.cli("job", "resume", "link_checks")
    eventually(lambda: here.state()["check"]["state"] == "idle", timeout=120)
    assert (there.keys(), there.keys("DeleteMarkers"), replicas()) == (["his"], [], DONE[remote])


def test_a_check_leaves_what_was_not_replicated_from_here(ends):
    here, there = ends.new_bucket()
    here.link("godwit")
    here.put("ours", **ANN)
    here.drain()
    there.put("theirs", **ANN)
    replicas = here.erase(url(here), *OF_ANN)
    later = here.put("later", **ANN)
    here.drain()
    here.s3.delete_object(**later)
    here.cli("link", "check", here.bucket["Bucket"])
    assert (there.keys(), replicas()) == (["later", "theirs"], "incomplete")


@pytest.mark.parametrize("remote", ["godwit", "plain"])
def test_a_blocked_version_that_is_deleted_by_hand_is_erased_at_the_remote(ends, remote):
    here, there = ends.new_bucket()
    here.link(remote)
    with here.backlog():
        held = here.put("k", **HELD)
        here.cli("erase", url(here, "k"), "--version-id", held["VersionId"], "--wait", check=False)
    here.cli("job", "pause", "eraser")
    here.s3.put_object_legal_hold(**held, LegalHold={"Status": "OFF"})
    here.drain()
    here.s3.delete_object(**held)
    here.cli("job", "resume", "eraser")
    number = newest_erasure(here)["id"]
    eventually(lambda: receipt(here, number)["replicas"] == DONE[remote], timeout=120)
    assert there.keys() == []


def test_a_restore_hides_nothing_that_a_deletion_had_uncovered(ends, tmp_path):
    s, _ = ends.new_bucket()
    s.put("k", b"his")
    hers = s.put("k", **ANN)
    s.cli("catalogue", "backup", "--output", str(tmp_path / "backup"))
    s.s3.delete_object(**hers)
    s.erase(url(s), *OF_ANN)
    restore(s.server, tmp_path / "backup")
    assert current(s, "k") == b"his"


def test_a_rule_that_erases_warns_of_the_end_of_history(ends, tmp_path):
    s, _ = ends.new_bucket()
    for at_end in "erase", "delete":
        (tmp_path / "policy").write_text(json.dumps({"version": 1, "bucket": s.bucket["Bucket"], "rules": [
            {"name": "month", "retention": {"maximum": "30d", "at_end": at_end}}]}))
        said = s.cli("policy", "apply", str(tmp_path / "policy")).stderr
        assert (b"point-in-time recovery" in said) == (at_end == "erase")


@pytest.mark.parametrize("remote", ["godwit", "plain"])
def test_a_marker_hides_a_held_replica_and_goes_with_it(ends, remote):
    here, there = ends.new_bucket()
    here.link(remote)
    here.put("k", b"old")
    here.put("k")
    here.drain()
    held = {**there.bucket, "Key": "k", "VersionId": there.rows()[-1]["VersionId"]}
    there.s3.put_object_legal_hold(**held, LegalHold={"Status": "ON"})
    here.erase(url(here, "k"))
    here.drain(left=1)
    assert (there.keys(), current(there, "k")) == (["k"], 404)
    there.s3.put_object_legal_hold(**held, LegalHold={"Status": "OFF"})
    here.drain()
    assert there.keys() == there.keys("DeleteMarkers") == []


def test_a_restore_keeps_the_hold_of_a_buckets_first_policy(ends, tmp_path):
    s = ends.there
    s.bucket = {"Bucket": "evidence"}
    s.s3.create_bucket(**s.bucket)
    s.s3.put_object(**s.bucket, Key="old", Body=b"x")
    s.cli("catalogue", "backup", "--output", str(tmp_path / "backup"))
    (tmp_path / "policy").write_text(json.dumps({"version": 1, "bucket": "evidence", "rules": [
        {"name": "case", "retention": {"hold": True}}]}))
    s.cli("policy", "apply", str(tmp_path / "policy"))
    s.put("new")
    restore(s.server, tmp_path / "backup")
    assert [s.head(key)["ObjectLockLegalHoldStatus"] for key in ("old", "new")] == ["ON", "ON"]


def test_a_second_restore_to_a_newer_backup_ends_no_lock(ends, tmp_path):
    """The catalogue that the first restore has made does not continue the newer backup."""
    _, s = ends.new_bucket()
    old = s.put("old")
    s.cli("catalogue", "backup", "--output", str(tmp_path / "older"))
    s.put("between")
    s.cli("catalogue", "backup", "--output", str(tmp_path / "newer"))
    s.put("carried", b"c" * 300_000, **RETAINED)
    restore(s.server, tmp_path / "older")
    s.s3.put_object_legal_hold(**old, LegalHold={"Status": "ON"})
    s.put("new", b"n" * 300_000, **HELD)
    s.put("free")
    restore(s.server, tmp_path / "newer")
    assert s.keys() == ["between", "carried", "new", "old"]
    assert [s.head(key)["ObjectLockLegalHoldStatus"] for key in ("old", "new")] == ["ON", "ON"]
    assert s.head("carried")["ObjectLockMode"] == "GOVERNANCE"
    assert [current(s, key) for key in ("carried", "new")] == [b"c" * 300_000, b"n" * 300_000]


def test_no_lock_of_another_history_brings_an_erased_version_back(tmp_path):
    with contextlib.closing(End()) as s:
        s.bucket = {"Bucket": "forked"}
        s.s3.create_bucket(**s.bucket, ObjectLockEnabledForBucket=True)
        held = s.put("ann", **HELD)
        s.cli("catalogue", "backup", "--output", str(tmp_path / "older"))
        s.s3.put_object_legal_hold(**held, LegalHold={"Status": "OFF"})
        s.erase(url(s, "ann"))
        s.cli("catalogue", "backup", "--output", str(tmp_path / "newer"))
        s.server.stop()
        for folder in f"{s.server.data}/meta", *glob.glob(f"{s.server.data}/drives/*/catalogue"):
            shutil.rmtree(folder)
        restore(s.server, tmp_path / "older")
        assert s.keys() == ["ann"]
        restore(s.server, tmp_path / "newer")
        assert s.keys() == []


def refusals(end, version):
    """Returns the codes with which the ways of reading @version are answered."""
    raw, bucket, key = end.server.raw(), version["Bucket"], version["Key"]
    named = {"versionId": version["VersionId"]}
    source = {"x-amz-copy-source": f"/{bucket}/{key}?versionId={version['VersionId']}"}
    replies = [raw.request("GET", bucket, key), raw.request("GET", bucket, key, query=named),
               raw.request("GET", bucket, key, query={"tagging": "", **named}),
               raw.request("PUT", bucket, key, query={"acl": "", **named}, headers={"x-amz-acl": "private"}),
               raw.request("PUT", bucket, "copy", headers=source)]
    assert all(b"was erased" in reply.body for reply in replies if reply.status == 403)
    head = end.s3.head_object(**version)
    assert (head["Metadata"], head["ContentLength"], head["ETag"]) == ({}, 0, '""')
    for listed in (end.s3.list_objects_v2(Bucket=bucket, Prefix=key)["Contents"],
                   end.s3.list_object_versions(Bucket=bucket, Prefix=key)["Versions"]):
        assert [(entry["Size"], entry["ETag"]) for entry in listed] == [(0, '""')]
    return {reply.status for reply in replies}


def test_an_erased_version_that_returns_with_its_lock_is_kept_but_not_read(ends, tmp_path):
    """It was deleted before the erasure, in a history of which no catalogue is left."""
    other, s = ends.new_bucket()
    s.cli("catalogue", "backup", "--output", str(tmp_path / "older"))
    held = s.put("ann", **ANN, **HELD)
    s.put("bob", b"his", Metadata={"colour": "red"}, **HELD)
    s.cli("catalogue", "backup", "--output", str(tmp_path / "newer"))
    s.s3.put_object_legal_hold(**held, LegalHold={"Status": "OFF"})
    s.s3.delete_object(**held)
    s.erase(url(s), *OF_ANN)
    restore(s.server, tmp_path / "older")
    for backup in "newer", "newer", "older":
        restore(s.server, tmp_path / backup)
        assert (s.keys(), refusals(s, held), current(s, "bob")) == (["ann", "bob"], {403}, b"his")
    for kind in {"list-type": "2"}, {"versions": ""}:
        listing = s.server.raw().request("GET", held["Bucket"], query={"metadata": "true", **kind},
                                         headers={"user-agent": "MinIO"}).body.lower()
        assert b"meta-colour" in listing and b"meta-person" not in listing
    assert s.server.raw().request("DELETE", held["Bucket"], "ann", query={"versionId": held["VersionId"]}).status == 403
    assert s.s3.get_object_legal_hold(**held)["LegalHold"] == {"Status": "ON"}

    s.link("godwit")
    s.cli("link", "check", held["Bucket"])
    assert other.keys() == ["bob"]
    s.s3.put_object_legal_hold(**held, LegalHold={"Status": "OFF"})
    assert current(s, "ann") in (403, 404)
    eventually(lambda: s.keys() == ["bob"], timeout=120)


@contextlib.contextmanager
def unreachable(end):
    """No check deletes a replica there meanwhile. A pause of the job would end with the next start."""
    for line in end.lines.values():
        line.down = True
    try:
        yield
    finally:
        for line in end.lines.values():
            line.down = False


@pytest.mark.parametrize("remote", ["godwit", "plain"])
def test_an_erased_version_that_returns_with_its_lock_keeps_no_replica(ends, tmp_path, remote):
    s, other = ends.new_bucket()
    s.link(remote)
    s.cli("catalogue", "backup", "--output", str(tmp_path / "older"))
    held = s.put("ann", **ANN, **HELD)
    s.put("bob", **HELD)
    s.drain()
    s.cli("catalogue", "backup", "--output", str(tmp_path / "newer"))
    s.s3.put_object_legal_hold(**held, LegalHold={"Status": "OFF"})
    s.s3.delete_object(**held)
    s.drain()
    with unreachable(other):
        s.erase(url(s), *OF_ANN)
        number = newest_erasure(s)["id"]
        restore(s.server, tmp_path / "older")
        restore(s.server, tmp_path / "newer")
        assert other.keys() == ["ann", "bob"]
    s.drain()
    s.cli("link", "check", held["Bucket"])
    assert (s.keys(), other.keys()) == (["ann", "bob"], ["bob"])
    assert receipt(s, number)["replicas"] == DONE[remote]


def test_a_catalogue_that_was_read_in_part_lets_no_erased_version_be_read(ends, tmp_path):
    _, s = ends.new_bucket()
    held = s.put("ann", **HELD)
    s.cli("catalogue", "backup", "--output", str(tmp_path / "backup"))
    s.s3.put_object_legal_hold(**held, LegalHold={"Status": "OFF"})
    s.s3.delete_object(**held)
    s.erase(url(s), "--recursive")
    s.server.stop()
    assert run_godwit("catalogue", "restore", "--data", s.server.data, "--from", str(tmp_path / "backup"), "--force").returncode == 0
    # This byte says what the first catalogue proves (meta/restore/lost_erasures.h).
    waiting = pathlib.Path(s.server.data, "erase-again")
    listed = bytearray(waiting.read_bytes()[:-4])
    listed[12] = 0
    waiting.write_bytes(listed + crc32c(listed).to_bytes(4, "little"))
    s.server.start()
    s.cli("catalogue", "resume", "--yes")
    for folder in glob.glob(f"{s.server.data}/meta.aside-*"):
        shutil.rmtree(folder)
    assert (s.keys(), refusals(s, held)) == (["ann"], {403})


def test_no_repeated_restore_ends_the_compliance_of_an_erased_version(tmp_path):
    """It was erased in a history that had lost its retention."""
    with contextlib.closing(End()) as s:
        s.bucket = {"Bucket": "forked"}
        s.s3.create_bucket(**s.bucket, ObjectLockEnabledForBucket=True)
        version = s.put("ann")
        s.cli("catalogue", "backup", "--output", str(tmp_path / "older"))
        s.s3.put_object_retention(**version, Retention={"Mode": "COMPLIANCE", "RetainUntilDate": "2999-01-01T00:00:00Z"})
        s.cli("catalogue", "backup", "--output", str(tmp_path / "newer"))
        s.server.stop()
        for folder in f"{s.server.data}/meta", *glob.glob(f"{s.server.data}/drives/*/catalogue"):
            shutil.rmtree(folder)
        restore(s.server, tmp_path / "older")
        s.erase(url(s, "ann"))
        for _ in range(2):
            restore(s.server, tmp_path / "newer")
            assert s.keys() == ["ann"]
        assert refusals(s, version) == {403}


def test_a_cancelled_erasure_gives_back_a_locked_version_that_it_never_erased(tmp_path):
    """The version was never deleted. The history of the erasure had merely lost it."""
    letters = [f"letter {i}" for i in range(6)]
    with contextlib.closing(End("--partitions", "2")) as s:
        s.bucket = {"Bucket": "forked"}
        s.s3.create_bucket(**s.bucket, ObjectLockEnabledForBucket=True)
        s.put("invoice", **HELD)
        s.cli("catalogue", "backup", "--output", str(tmp_path / "older"))
        for key in letters:
            s.put(key, b"evidence", **HELD)
        s.cli("catalogue", "backup", "--output", str(tmp_path / "newer"))
        s.server.stop()
        for folder in f"{s.server.data}/meta", *glob.glob(f"{s.server.data}/drives/*/catalogue"):
            shutil.rmtree(folder)
        restore(s.server, tmp_path / "older")
        assert s.cli("erase", url(s), "--recursive", "--wait", check=False).returncode == 1
        restore(s.server, tmp_path / "newer")
        assert {current(s, key) for key in letters} == {403}
        for erasure in json.loads(s.cli("erase", "ls", "--json").stdout)["erasures"]:
            s.cli("erase", "cancel", str(erasure["id"]))
        assert {current(s, key) for key in letters} == {b"evidence"}
        restore(s.server, tmp_path / "newer")
        assert {current(s, key) for key in letters} == {b"evidence"}


@pytest.mark.parametrize("cancelled", [0, 1])
def test_a_returned_version_stays_unreadable_until_each_erasure_of_it_is_cancelled(ends, tmp_path, cancelled):
    s, _ = ends.new_bucket()
    s.put("ann/invoice", **ANN, **HELD)
    s.cli("catalogue", "backup", "--output", str(tmp_path / "older"))
    letter = s.put("ann/letter", b"secret", **ANN, **HELD)
    s.cli("catalogue", "backup", "--output", str(tmp_path / "newer"))
    s.s3.put_object_legal_hold(**letter, LegalHold={"Status": "OFF"})
    s.s3.delete_object(**letter)
    blocked = []
    for selector in (url(s, "ann/"), "--recursive"), (url(s), *OF_ANN):
        assert s.cli("erase", *selector, "--wait", check=False).returncode == 1
        blocked.append(str(newest_erasure(s)["id"]))
    restore(s.server, tmp_path / "older")
    restore(s.server, tmp_path / "newer")
    s.cli("erase", "cancel", blocked.pop(cancelled))
    assert current(s, "ann/letter") == 403
    s.cli("erase", "cancel", blocked.pop())
    assert s.s3.head_object(**letter)["Metadata"] == ANN["Metadata"]


def test_a_returned_version_keeps_its_replica_while_its_erasure_can_be_cancelled(ends, tmp_path):
    s, other = ends.new_bucket()
    s.link("godwit")
    s.put("invoice", **HELD)
    s.cli("catalogue", "backup", "--output", str(tmp_path / "older"))
    letter = s.put("letter", b"evidence", **HELD)
    s.drain()
    s.cli("catalogue", "backup", "--output", str(tmp_path / "newer"))
    s.s3.put_object_legal_hold(**letter, LegalHold={"Status": "OFF"})
    s.drain()
    s.s3.delete_object(**letter)
    with unreachable(other):
        assert s.cli("erase", url(s), "--recursive", "--wait", check=False).returncode == 1
        restore(s.server, tmp_path / "older")
        restore(s.server, tmp_path / "newer")
    s.drain()
    s.cli("link", "check", letter["Bucket"])
    assert (current(s, "letter"), current(other, "letter")) == (403, b"evidence")
    for erasure in s.erasures():
        if erasure["bucket"] == letter["Bucket"]:
            s.cli("erase", "cancel", str(erasure["id"]))
    assert current(s, "letter") == b"evidence"


def test_the_erasure_of_a_replica_alone_proves_no_end_of_its_lock(tmp_path):
    """The version was never deleted. The history of the erasure has seen it only at the other store, and knows of no lock."""
    with contextlib.closing(Ends()) as own:
        s, other = own.here, own.there
        s.bucket = other.bucket = {"Bucket": "forked"}
        other.s3.create_bucket(**other.bucket, ObjectLockEnabledForBucket=True)
        s.s3.create_bucket(**s.bucket)
        s.s3.put_bucket_versioning(**s.bucket, VersioningConfiguration={"Status": "Enabled"})
        s.link("godwit")
        s.cli("catalogue", "backup", "--output", str(tmp_path / "older"))
        s.s3.put_object_lock_configuration(**s.bucket, ObjectLockConfiguration={"ObjectLockEnabled": "Enabled"})
        letter = s.put("letter", b"evidence", **HELD)
        s.drain()
        s.cli("catalogue", "backup", "--output", str(tmp_path / "newer"))
        s.server.stop()
        for folder in f"{s.server.data}/meta", *glob.glob(f"{s.server.data}/drives/*/catalogue"):
            shutil.rmtree(folder)
        restore(s.server, tmp_path / "older")
        s.erase(url(s), "--recursive")
        assert s.cli("link", "check", letter["Bucket"], check=False).returncode == 1
        restore(s.server, tmp_path / "newer")
        assert (s.keys(), refusals(s, letter), current(other, "letter")) == (["letter"], {403}, b"evidence")


def test_a_restore_removes_a_deleted_version_although_the_remote_keeps_its_locked_replica(ends, tmp_path):
    s, other = ends.new_bucket()
    s.link("godwit")
    letter = s.put("letter", b"evidence", **RETAINED)
    s.drain()
    s.cli("catalogue", "backup", "--output", str(tmp_path / "backup"))
    s.s3.delete_object(**letter, BypassGovernanceRetention=True)
    s.erase(url(s), "--recursive")
    assert s.cli("link", "check", letter["Bucket"], check=False).returncode == 1
    restore(s.server, tmp_path / "backup")
    assert (s.keys(), other.keys()) == ([], ["letter"])


def test_a_restore_announces_no_erased_version_as_listed_again(ends, tmp_path):
    _, s = ends.new_bucket()
    deleted = s.put("deleted")
    s.put("ann")
    s.cli("catalogue", "backup", "--output", str(tmp_path / "backup"))
    s.s3.delete_object(**deleted)
    s.erase(url(s, "ann"))
    assert "listed again: 1\n" in restore(s.server, tmp_path / "backup").stdout
    assert s.keys() == ["deleted"]


def test_lasting_facts_hold_only_digests_and_numbers(ends):
    s, _ = ends.new_bucket()
    s.put("zelda/passport", Metadata={"person": "zelda"})
    s.erase(url(s), "--subject", "person=zelda", "--reason", "zelda has asked")
    s.cli("user", "add", "zelda", "--account", "root", "--access-key", "zelda", "--secret-key", "secret-of-zelda")
    s.cli("user", "rm", "/zelda")
    erased, revoked = (ledger_rows(s.server.data, table) for table in ("ledger", "revocation"))
    assert {(len(digest), *map(type, rest)) for digest, *rest in erased} == {(16, int, int)}
    shapes = {(re.sub("[0-9a-f]{32}$", "", name), *map(type, rest)) for name, *rest in revoked}
    assert shapes == {("access\n", int, int)}
