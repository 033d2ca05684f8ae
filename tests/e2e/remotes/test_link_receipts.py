"""Goal: an erasure's receipt confirms only what is known, and names each destination that
may still hold replicas.

Method: two stores. Links are removed or led elsewhere, and the remote is restored.
"""
import glob
import os
import re
import shutil
import time

import pytest

from model import peers
from rig.remotes import other_stores
from rig.remotes.link_ends import DONE, Ends, restore
from rig.util import eventually

LEFT = "replicas_may_remain"


@pytest.fixture(scope="module")
def ends():
    made = Ends()
    yield made
    made.close()


def place_of(there, line="godwit"):
    return f"http://127.0.0.1:{there.lines[line].port}/{there.bucket['Bucket']}"


def erase(end, key, *flags):
    """Returns what the receipt says once the link has sent all that it owes."""
    receipt = end.erase(f"s3://{end.bucket['Bucket']}/{key}", *flags)
    end.drain()
    return receipt(), receipt(LEFT)


def test_a_receipt_names_the_destination_of_a_removed_link(ends, tmp):
    here, there = ends.new_bucket()
    name = here.bucket["Bucket"]
    here.put("early")
    unlinked = here.erase(f"s3://{name}/early")
    here.link("godwit")
    for key in "ann", "bob", "cat":
        here.put(key)
    here.drain()
    assert erase(here, "cat") == ("confirmed", [])
    here.cli("link", "rm", name)
    receipt = here.erase(f"s3://{name}/ann")
    assert (receipt(), receipt(LEFT)) == ("unknown", [place_of(there)])
    assert (unlinked(), unlinked(LEFT)) == ("none", [])

    there.s3.create_bucket(Bucket="second", ObjectLockEnabledForBucket=True)
    here.link("godwit/second")
    assert erase(here, "bob") == ("unknown", [place_of(there)])
    assert there.keys() == ["ann", "bob"]
    with open(os.path.join(tmp, "receipt"), "wb") as file:
        file.write(here.cli("receipt", "get", str(receipt("id"))).stdout)
    assert place_of(there).encode() in here.cli("receipt", "verify", file.name).stdout


def test_a_receipt_names_the_old_address_of_a_remote(ends):
    here, there = ends.new_bucket()

    def point_at(line):
        here.cli("remote", "add", "moving", "--url", f"http://127.0.0.1:{there.lines[line].port}",
                 "--access-key", there.server.credentials[0], "--accept", "ids,times",
                 "--secret-file", os.path.join(here.server.data, "other-secret"))

    point_at("godwit")
    here.link("moving")
    here.put("ann")
    here.drain()
    point_at("plain")
    assert place_of(there) in erase(here, "ann")[1]


def test_an_erasure_reaches_what_an_earlier_link_has_sent_to_the_same_bucket(ends):
    here, there = ends.new_bucket()
    here.link("godwit")
    here.put("ann")
    here.drain()
    here.cli("link", "rm", here.bucket["Bucket"])
    here.link("godwit", "--prefix", "other/")
    assert (erase(here, "ann"), there.keys()) == (("confirmed", []), [])


@pytest.mark.parametrize("remote", ["godwit", "plain"])
def test_a_receipt_waits_for_the_replica_of_a_deleted_version(ends, remote):
    here, there = ends.new_bucket()
    here.link(remote)
    deleted = here.put("ann/1")
    for key in "ann/1", "ann/", "ann/10":
        here.put(key)
    here.drain()
    here.s3.delete_object(**deleted)
    assert erase(here, "ann/") == (DONE[remote], [place_of(there, remote)] * (remote == "plain"))
    receipt = here.erase(f"s3://{here.bucket['Bucket']}/ann/1")
    eventually(lambda: receipt() == DONE[remote], timeout=120, every=0.2)
    assert there.keys() == ["ann/10"]


def test_a_receipt_notices_that_the_remote_was_restored(ends, tmp_path):
    here, there = ends.new_bucket()
    name = here.bucket["Bucket"]
    here.link("godwit")
    here.put("ann")
    here.put("bob", Metadata={"person": "bob"})
    here.drain()
    there.cli("catalogue", "backup", "--output", str(tmp_path / "backup"))
    by_key = here.erase(f"s3://{name}/ann")
    by_subject = here.erase(f"s3://{name}", "--subject", "person=bob")
    here.drain()
    assert (by_key(), by_subject()) == ("confirmed", "confirmed")
    there.lines["godwit"].down = True
    try:
        assert (by_key(), by_subject()) == ("unknown", "unknown")
    finally:
        there.lines["godwit"].down = False
    restore(there.server, tmp_path / "backup")
    assert (there.keys(), by_key(), by_subject()) == ([], "confirmed", "confirmed")

    there.server.stop()  # and loses every copy of its ledger
    for folder in f"{there.server.data}/meta", *glob.glob(f"{there.server.data}/drives/*/catalogue"):
        shutil.rmtree(folder)
    restore(there.server, tmp_path / "backup")
    assert there.keys() == ["ann", "bob"]
    assert by_subject(LEFT) == [place_of(there)]
    eventually(lambda: by_key() == by_subject() == "confirmed", timeout=120, every=0.2)
    assert there.keys() == []


def test_a_receipt_allows_for_a_lead_that_the_date_does_not_show(ends, monkeypatch):
    """The header Date has whole seconds. Here it shows none of the lead."""
    here, there = ends.new_bucket()
    name = here.bucket["Bucket"]
    here.link("godwit", "--both")
    there.drain()
    here.put("k")
    receipt = here.erase(f"s3://{name}/k")
    ahead_ms = int(time.time() + 60) * 1000
    assert here.server.raw().request("PUT", name, "k", body=b"x", headers={
        "x-amz-godwit-replica": f"5/2/{ahead_ms}"}).status == 200
    for end in here, there, here:
        end.drain()
    monkeypatch.setattr(there.lines["godwit"], "change", lambda answer: re.sub(
        rb"(x-godwit-clock: )(\d+)", lambda m: b"%s%d" % (m[1], int(m[2]) + 600_000), answer))
    assert receipt() == "incomplete"


@pytest.mark.parametrize("linked", [False, True])
def test_a_removed_bucket_is_doubted_only_if_it_had_a_link(ends, linked):
    here, _ = ends.new_bucket()
    name = here.bucket["Bucket"]
    if linked:
        here.link("godwit")
    here.put("ann")
    receipt = here.erase(f"s3://{name}", "--recursive")
    if linked:
        here.drain()
    here.cli("rb", f"s3://{name}")
    assert receipt() == ("unknown" if linked else "none")


def test_what_a_check_erases_is_passed_along_a_chain(ends):
    here, there = ends.new_bucket()
    here.s3.create_bucket(Bucket="archive", ObjectLockEnabledForBucket=True)
    here.link("godwit")
    there.link("godwit/archive")
    deleted, _ = here.put("ann"), here.put("bob")
    here.drain()
    there.drain()
    with here.backlog():
        here.cli("link", "rm", here.bucket["Bucket"])
        here.s3.delete_object(**deleted)
    here.link("godwit")
    assert there.keys() == ["ann", "bob"]
    here.erase(f"s3://{here.bucket['Bucket']}/ann", "--recursive")
    here.cli("link", "check", here.bucket["Bucket"])
    there.drain()
    assert there.keys() == [row["Key"] for row in here.s3.list_object_versions(Bucket="archive")["Versions"]] == ["bob"]


def test_a_receipt_names_the_destination_of_a_link_that_a_restore_has_lost(ends, tmp_path):
    here, there = ends.new_bucket()
    name = here.bucket["Bucket"]
    there.s3.create_bucket(Bucket="first", ObjectLockEnabledForBucket=True)
    here.put("ann")
    here.cli("catalogue", "backup", "--output", str(tmp_path / "backup"))
    here.link("godwit")
    restore(here.server, tmp_path / "backup")
    here.link("godwit/first")
    assert erase(here, "ann") == ("unknown", [place_of(there)])
    assert there.keys() == ["ann"]

    here.redirect("godwit")
    here.cli("link", "check", name)
    assert there.keys() == []


def test_a_check_spares_the_replicas_of_another_bucket_of_this_store(ends):
    """Their metadata names only the store. An id from before a link names no bucket either."""
    here, there = ends.new_bucket()
    first, other = here.bucket, {"Bucket": here.bucket["Bucket"] + "-other"}
    here.link("plain")
    own = here.put("own")
    here.drain()
    here.s3.delete_object(**own)
    here.bucket = other
    here.s3.create_bucket(**other, ObjectLockEnabledForBucket=True)
    here.put("early")
    here.link(f"plain/{first['Bucket']}", "--shared")
    here.put("late")
    here.drain()
    here.bucket = first
    receipt = here.erase(f"s3://{first['Bucket']}", "--recursive")
    here.cli("link", "check", first["Bucket"])
    assert (there.keys(), receipt()) == (["early", "late"], "incomplete")


def test_a_replica_is_known_by_its_id_before_metadata_that_a_client_has_copied(ends):
    here, there = ends.new_bucket()
    name = here.bucket["Bucket"]
    there.s3.create_bucket(Bucket="plain-copy", ObjectLockEnabledForBucket=True)
    here.link("plain/plain-copy")
    here.put("k")
    here.drain()
    metadata = there.s3.head_object(Bucket="plain-copy", Key="k")["Metadata"]
    here.redirect("godwit")
    copy = here.put("k", b"of ann", Metadata={**metadata, "person": "ann"})
    here.drain()
    here.s3.delete_object(**copy)
    here.erase(f"s3://{name}", "--subject", "person=ann")
    here.cli("link", "check", name)
    assert [row["Size"] for row in there.rows()] == [1]


def test_a_receipt_does_not_confirm_while_a_replica_names_the_subject_in_another_encoding(ends):
    """S3 returns a value that is not ASCII in that form."""
    here, there = ends.new_bucket()
    here.link("plain")
    deleted = here.put("k", Metadata={"person": "=?UTF-8?B?SsO2cmc=?="})
    here.drain()
    here.s3.delete_object(**deleted)
    receipt = here.erase(f"s3://{here.bucket['Bucket']}", "--subject", "person=J\u00f6rg")
    here.drain()
    assert (receipt(), there.keys()) == ("incomplete", ["k"])


def test_a_receipt_covers_the_unfinished_uploads_of_the_remote(ends):
    here, there = ends.new_bucket()
    here.link("godwit")
    where = {**there.bucket, "Key": "ann/a scan+\u00fc"}
    for key in where["Key"], "bob":
        here.put(key)
    upload = there.s3.create_multipart_upload(**where)["UploadId"]
    assert erase(here, "bob") == ("confirmed", [])
    assert erase(here, where["Key"]) == erase(here, "ann/", "--recursive") == ("incomplete", [place_of(there)])
    there.s3.abort_multipart_upload(**where, UploadId=upload)
    assert here.receipt(here.erasures()[-1]["id"])() == "confirmed"


def test_no_receipt_confirms_minio_which_keeps_what_it_does_not_list(ends, tmp_path):
    here, _ = ends.new_bucket()
    name = here.bucket["Bucket"]
    (tmp_path / "secret").write_text(other_stores.KEYS[1])
    with other_stores.minio(peers.find("minio") or pytest.skip("minio is not installed")) as minio:
        minio.s3.create_bucket(**here.bucket, ObjectLockEnabledForBucket=True)
        here.cli("remote", "add", "minio", "--url", minio.url, "--access-key", other_stores.KEYS[0],
                 "--secret-file", str(tmp_path / "secret"))
        here.link("minio")
        deleted = here.put("a/b")
        for key in "a", "a/b", "a/c", "cat", "c/d":
            here.put(key)
        here.drain()
        here.s3.delete_object(**deleted)
        assert erase(here, "c/d") == erase(here, "a/b") == ("sent and not verified", [f"{minio.url}/{name}"])
        assert minio.s3.get_object(**here.bucket, Key="a/b")["Body"].read() == b"x"
        here.cli("link", "rm", name)
