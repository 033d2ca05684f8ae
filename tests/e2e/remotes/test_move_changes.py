"""Goal: a move notices the settings and buckets that the old store gets while it runs, grants
nothing that the old store has revoked, and goes on behind empty pages.

Method: the store in old_store.py changes between the steps of a move.
"""
import gzip
import json
import urllib.error
import urllib.request

import pytest

from rig.remotes.moving import Move, listing
from rig.remotes.old_store import OldStore
from rig.server import Server
from rig.storage.mistakes import alarms
from rig.util import eventually, refused

TAGS = "<Tagging><TagSet>" + "<Tag><Key>{}</Key><Value>{}</Value></Tag>" * 2 + "</TagSet></Tagging>"
BLOCK = ("<PublicAccessBlockConfiguration><RestrictPublicBuckets>true</RestrictPublicBuckets>"
         "</PublicAccessBlockConfiguration>")


def policy(*actions):
    return json.dumps({"Version": "2012-10-17", "Statement": [{
        "Effect": "Allow", "Principal": "*", "Action": actions,
        "Resource": "arn:aws:s3:::photos/*"}]})


@pytest.fixture
def stores(tmp):
    old, new = OldStore(like="s3"), Server()
    old.documents["policy"] = policy("s3:GetObject", "s3:GetObjectTagging")
    old.documents["tagging"] = TAGS.format("a", "1", "b", "2")
    old.put("k", b"bytes")
    yield old, Move(new, old.endpoint, old.credentials, tmp)
    new.close()
    old.close()


def is_public(move):
    try:
        return urllib.request.urlopen(move.new.endpoint + "/photos/k").read() == b"bytes"
    except urllib.error.HTTPError as error:
        assert error.code == 403
        return False


def test_a_changed_setting_stops_the_switch_until_it_is_copied(stores):
    old, move = stores
    move.look()
    old.documents["policy"] = policy("s3:GetObjectTagging", "s3:GetObject")
    old.documents["tagging"] = TAGS.format("b", "2", "a", "1")
    assert move.look()["failed"] == 0 and is_public(move)

    del old.documents["policy"]
    old.documents["tagging"] = TAGS.format("a", "2", "b", "1")
    said = move("switch", ok=False)
    assert '"policy"' in said and '"tagging"' in said and not is_public(move)
    assert move.state()["state"] == "incomplete" and "RestrictPublicBuckets" in move("status")
    assert move.prove(ok=False)["different"] == 2

    move("start", "--force")
    move("switch")
    with refused(404):
        move.s3.get_bucket_policy(Bucket="photos")
    assert {"Key": "a", "Value": "2"} in move.s3.get_bucket_tagging(Bucket="photos")["TagSet"]
    del old.documents["tagging"]
    assert '"tagging"' in move("prove")


def test_the_cut_over_names_the_command_that_lifts_the_block(stores):
    old, move = stores
    move.look()
    old.documents["policy"] = policy("s3:GetObject")
    move.look()
    move("start", "--force")
    move.look()
    assert "s3api delete-public-access-block --bucket photos" in move("cutover", "--frozen") and not is_public(move)
    move.s3.delete_public_access_block(Bucket="photos")
    assert is_public(move)


def deny(old, indent=None, **actions):
    document = json.loads(old.documents.get("policy", '{"Version": "2012-10-17", "Statement": []}'))
    document["Statement"].append({"Effect": "Deny", "Principal": "*", **actions,
                                  "Resource": "arn:aws:s3:::photos/*"})
    old.documents["policy"] = json.dumps(document, indent=indent)


@pytest.mark.parametrize("had_policy", [True, False])
def test_a_new_deny_of_writes_neither_stops_the_switch_nor_is_copied(stores, had_policy):
    old, move = stores
    deny(old, Action="s3:DeleteObjectVersion")
    if not had_policy:
        del old.documents["policy"]
    move.look()
    deny(old, Action=["s3:PutObject", "s3:Delete*"])
    assert move.look()["failed"] == 0 and "Deny of writes" in move("status")
    deny(old, indent=2, NotAction=["s3:Get*", "s3:List*"])
    move("switch")
    assert is_public(move) == had_policy
    move.s3.put_object(Bucket="photos", Key="new")


def test_a_new_deny_that_covers_reads_is_a_change(stores):
    old, move = stores
    move.look()
    deny(old, Action="s3:DeleteObject")
    deny(old, Action=["s3:PutObject", "s3:GetObject"])
    assert '"policy"' in move("switch", ok=False) and not is_public(move)


def test_a_setting_that_could_not_be_read_is_a_change_only_if_it_exists(stores):
    old, move = stores
    old.before = lambda method, key, query: {"cors", "tagging"} & set(query) and 403
    assert "cors was not copied" in move("start", ok=False)
    move.wait(lambda state: state["last"]["done_ms"])
    old.before = lambda method, key, query: None
    assert 'changed the setting "tagging"' in move("cutover", "--frozen", ok=False)
    del old.documents["tagging"]
    assert "has every write" in move("cutover", "--frozen")


def test_block_public_access_counts_and_a_new_bucket_stops_a_move_of_all(stores):
    old, move = stores
    old.documents["publicAccessBlock"] = BLOCK
    move.new.cli("move", "start", "old")
    move.look()
    assert not is_public(move)
    old.before = lambda method, key, query: not key and not query and (
        "<ListAllMyBucketsResult><Buckets><Bucket><Name>photos</Name></Bucket>"
        "<Bucket><Name>later</Name></Bucket></Buckets></ListAllMyBucketsResult>")
    assert '"later"' in move("switch", ok=False) and '"later"' in move("prove", ok=False)
    move("switch", "--force")
    assert '"later"' in move("prove") and not is_public(move)


@pytest.mark.parametrize("like", ["s3", "garage"])
def test_an_empty_page_is_not_the_end(stores, like):
    old, move = stores
    old.like, old.versioned, old.versions = like, like == "s3", {}
    old.put("k", b"bytes")

    def empty(method, key, query):
        at = query.get("continuation-token", query.get("key-marker", ""))
        head = "<IsTruncated>true</IsTruncated>"
        if len(at) < 3 and "list-type" in query:
            return (f"<ListBucketResult>{head}<NextContinuationToken>{at}a"
                    "</NextContinuationToken></ListBucketResult>")
        return len(at) < 3 and "versions" in query and like == "s3" and (
            f"<ListVersionsResult>{head}<NextKeyMarker>{at}a</NextKeyMarker></ListVersionsResult>")
    old.before = empty
    assert move.look()["taken"] == 1 and [row[0] for row in listing(move.s3)] == ["k"]
    move.fetch()
    assert move.prove() == {"equal": 1}


def test_data_that_the_old_store_has_lost_is_reported(stores):
    old, move = stores
    lost = old.put("lost", b"never fetched")
    move.hold_bytes()
    move.look()
    move("switch")
    old.remove(lost)
    done = move.new.cli("explain", "--lost", "s3://photos", check=False, text=True)
    assert done.stdout.startswith("lost ") and "1 of 2 versions cannot be read" in done.stderr
    assert "may still exist" not in done.stdout
    move.new.cli("job", "resume", "move-bytes")
    eventually(lambda: "move-source-failing" in alarms(move.new), timeout=120)
    move.s3.delete_object(Bucket="photos", Key="lost", VersionId=lost.id)
    eventually(lambda: "move-source-failing" not in alarms(move.new), timeout=120)


@pytest.mark.parametrize("versioned", [False, True])
def test_what_clients_change_before_it_is_fetched_is_no_failure(stores, versioned):
    old, move = stores
    old.versioned = versioned
    old.versions.clear()
    deleted, *_ = (old.put(key, b"never fetched") for key in ("deleted", "replaced", "lost", "stays"))
    move.hold_bytes()
    move.look()
    move.new.cli("job", "pause", "move-names")
    old.remove(deleted)
    old.put("replaced", b"other bytes")
    old.before = lambda method, key, query: 404 if key == "lost" else None
    move.new.cli("job", "resume", "move-bytes")
    fetched = move.wait(lambda s: s["fetched"]["failed"])["fetched"]
    assert fetched["failed"] == 1 and "lost" in str(fetched["problems"])
    eventually(lambda: "move-source-failing" in alarms(move.new), timeout=120)


def test_a_deletion_that_is_not_copied_loses_unfetched_data(stores):
    old, move = stores
    gone = old.put("gone", b"never fetched")
    del old.documents["policy"]
    move.s3.create_bucket(Bucket="photos")
    move.s3.put_object(Bucket="photos", Key="from before", Body=b"")
    move.hold_bytes()
    move.look()
    old.remove(gone)
    move.new.cli("job", "resume", "move-bytes")
    eventually(lambda: "move-source-failing" in alarms(move.new), timeout=120)


def test_data_that_the_old_store_refuses_may_still_exist(stores):
    old, move = stores
    move.hold_bytes()
    move.look()
    old.before = lambda method, key, query: 403 if key else None
    done = move.new.cli("explain", "--lost", "s3://photos", check=False, text=True)
    assert done.stdout.startswith("k ") and "may still exist" in done.stdout


def test_an_object_with_gzip_and_the_default_encryption_of_aws_come_as_they_are(stores):
    old, move = stores
    packed = old.put("main.css", gzip.compress(b"p {}" * 99), headers={"content-encoding": "gzip"}).body
    old.documents["encryption"] = (
        "<ServerSideEncryptionConfiguration><Rule><ApplyServerSideEncryptionByDefault><SSEAlgorithm>AES256"
        "</SSEAlgorithm></ApplyServerSideEncryptionByDefault><BlockedEncryptionTypes><EncryptionType>SSE-C"
        "</EncryptionType></BlockedEncryptionTypes></Rule></ServerSideEncryptionConfiguration>")
    assert move.look()["failed"] == 0
    move.fetch()
    got = move.s3.get_object(Bucket="photos", Key="main.css")
    assert (got["Body"].read(), got["ContentEncoding"], got["ServerSideEncryption"]) == (packed, "gzip", "AES256")
    assert move.prove("--bytes") == {"equal": 2}
