"""Goal: bytes leave the drives only after the remote's copy was verified, and the
remote sees neither them nor their names. They are deleted there after their last
version, never before, and none stay behind. What is retained stays on the drives.

Method: one store whose jobs run ten times a second. Its remote is a stand-in that
stores wrong bytes, hangs, freezes and loses objects, or a second Godwit.
"""
import base64
import concurrent.futures
import contextlib
import datetime
import email.utils
import glob
import json
import os
import pathlib
import re
import shutil
import sqlite3
import time

import botocore.exceptions
import pytest

from rig.jobs import run_job
from rig.storage.drive_loss import destroy
from rig.storage.mistakes import alarms
from rig.events.receiver import Receiver
from rig.server import PARTITIONS, run_godwit
from rig.storage.traces import files_with
from rig.util import MIB, blob, eventually, refused
from rig.remotes.vault import Vault
from rig.year import Year

CLOCK = "noon"  # for tests/run.py: transitions and restored copies count days from midnight
QUICK = ("--lifecycle-interval", "100ms", "--gc-interval", "100ms", "--gc-delay",
         "0s", "--part-min", "1KiB", "--orphan-age", "1s")
SIZE = 200_000
PAST = datetime.datetime(2020, 1, 1)


def wait(check):
    return eventually(check, timeout=120, every=0.05)


class Store:
    """A store with the bucket "photos", and the class VAULT at a remote."""

    def __init__(self, server, tmp, url, keys=("any-key", "any-secret")):
        self.server, self.s3 = server, server.client()
        secret = os.path.join(tmp, "secret")
        with open(secret, "w") as file:
            file.write(keys[1])
        server.cli("remote", "add", "far", "--url", url, "--access-key", keys[0],
                   "--secret-file", secret, "--accept", "ids,times")
        self.add("--keep", "0", "--piece-bytes", "1MiB")
        self.s3.create_bucket(Bucket="photos")

    def add(self, *more):
        self.server.cli("class", "add", "VAULT", "--remote", "far", "--bucket",
                        "vault", *more)

    def admin(self, path, **query):
        reply = self.server.raw().request("GET", path=f"/-/{path}",
                                          query=list(query.items()))
        assert reply.status == 200, reply
        return json.loads(reply.body)

    def state(self, name="VAULT"):
        return next(c for c in self.admin("classes")["classes"]
                    if c["name"] == name)

    def where(self, key, bucket="photos"):
        """The codes of its chunks on the drives, and how many runs are away."""
        told = self.admin("explain", bucket=bucket, key=key)
        return {c["ec"] for c in told["chunks"]}, len(told["away"])

    def put_away(self, key, data, **more):
        self.s3.put_object(Bucket="photos", Key=key, Body=data,
                           StorageClass="VAULT", **more)
        wait(lambda: self.where(key) == (set(), 1))

    def put_parts(self, key, parts, **more):
        upload = {"Bucket": "photos", "Key": key}
        upload["UploadId"] = self.s3.create_multipart_upload(
            **upload, **more)["UploadId"]
        self.s3.complete_multipart_upload(**upload, MultipartUpload={"Parts": [
            {"PartNumber": n, "ETag": self.s3.upload_part(
                **upload, PartNumber=n, Body=part)["ETag"]}
            for n, part in enumerate(parts, 1)]})

    def get(self, key, bucket="photos", **more):
        return self.s3.get_object(Bucket=bucket, Key=key, **more)["Body"].read()

    def head(self, key):
        return self.s3.head_object(Bucket="photos", Key=key)

    def rules(self, *rules):
        self.s3.put_bucket_lifecycle_configuration(
            Bucket="photos", LifecycleConfiguration={"Rules": [
                {"Status": "Enabled", "Filter": {}, **rule} for rule in rules]})

    def compare(self):
        self.server.cli("class", "check", "VAULT")
        wait(lambda: self.state()["checked_ms"] > 0)
        return self.state()

    def refusal(self, *command):
        result = self.server.cli(*command, check=False)
        assert result.returncode != 0
        return result.stderr.decode()

    def verify(self):
        assert self.server.stop() == 0
        self.server.verify()


@pytest.fixture
def vault():
    made = Vault()
    yield made
    made.close()


@pytest.fixture
def store(make_server, tmp, vault):
    return Store(make_server(*QUICK), tmp, vault.url)


def test_a_remote_must_not_let_the_only_copies_expire(store, vault):
    def rule(covers="", does="<Expiration><Days>30</Days></Expiration>", status="Enabled"):
        return f"<Rule>{does}<Status>{status}</Status>{covers}</Rule>"

    own = store.state()["prefix"]
    harmless = "".join([
        rule(status="Disabled"), rule("<Filter><Prefix>logs/</Prefix></Filter>"),
        rule("<Filter><And><Tag><Key>k</Key><Value>v</Value></Tag></And></Filter>"),
        rule(does="<Expiration><ExpiredObjectDeleteMarker>true</ExpiredObjectDeleteMarker></Expiration>"),
        rule(does="<NoncurrentVersionExpiration><NoncurrentDays>1</NoncurrentDays>"
                  "</NoncurrentVersionExpiration><Transition><Days>1</Days></Transition>")])
    for harmful in (rule("<Prefix>god</Prefix>"), rule(f"<Filter><And><Prefix>{own}00/</Prefix></And></Filter>"),
                    rule("<Filter/>", "<Expiration><Date>2099-01-01T00:00:00Z</Date></Expiration>")):
        vault.rules = harmless + harmful + harmless
        assert "lifecycle rule" in store.refusal("class", "add", "VAULT", "--remote", "far", "--bucket", "vault")
    store.compare()
    wait(lambda: "class-remote-failing" in alarms(store.server))
    store.s3.put_object(Bucket="photos", Key="k", Body=blob(SIZE), StorageClass="VAULT")
    wait(lambda: "lifecycle rule" in store.state()["trouble"] or vault.objects)
    assert not vault.objects
    vault.rules = harmless
    wait(lambda: store.where("k") == (set(), 1) and not store.state()["trouble"] and not alarms(store.server))
    store.add()


def test_rules_that_the_remote_does_not_show_are_a_warning(store, vault):
    def warns():
        return b"hides its lifecycle rules" in store.server.cli("class", "ls").stdout

    assert not warns()
    vault.rules = 409, "OperationAborted"
    assert "OperationAborted" in store.refusal("class", "add", "VAULT", "--remote", "far", "--bucket", "vault")
    vault.rules = 403, "AccessDenied"
    said = store.server.cli("class", "add", "VAULT", "--remote", "far", "--bucket", "vault").stderr
    assert b"s3:GetLifecycleConfiguration" in said
    wait(lambda: store.compare().get("rules_unread") and warns())
    store.put_away("k", blob(SIZE))
    vault.rules = 404, "NoSuchLifecycleConfiguration"
    wait(lambda: not store.compare()["rules_unread"] and not warns())


def test_a_restore_names_the_objects_that_have_moved_since(store, tmp):
    for key in "cold", "warm":
        store.s3.put_object(Bucket="photos", Key=key, Body=blob(SIZE))
    store.server.cli("catalogue", "backup", "--output", f"{tmp}/backup")
    store.rules({"Filter": {"Prefix": "cold"},
                 "Transitions": [{"Days": 0, "StorageClass": "VAULT"}]})
    wait(lambda: store.where("cold") == (set(), 1))
    store.server.stop()
    said = run_godwit("catalogue", "restore", "--data", store.server.data, "--from",
                      f"{tmp}/backup", "--dry-run").stdout
    assert "may be unreadable: 1 (photos/cold)" in said, said
    store.server.start()
    wait(lambda: store.server.metrics()["godwit_catalogue_garbage"] == 0)
    store.server.stop()
    said = run_godwit("catalogue", "restore", "--data", store.server.data, "--from",
                      f"{tmp}/backup", "--dry-run").stdout
    assert "moved to a storage class: 1 (photos/cold)" in said, said


def test_objects_move_out_unseen_and_read_back(store, vault):
    s3 = store.s3
    store.server.cli("bucket", "set", "photos", "--compression", "zstd")
    own = {"SSECustomerAlgorithm": "AES256", "SSECustomerKey": "k" * 32}
    parts = [blob(SIZE, 1), blob(SIZE, 2), b"tail"]
    data = {"diary": b"dear diary " * 200_000, "sealed": blob(SIZE),
            "own": blob(SIZE, 3), "parts": b"".join(parts), "small": blob(9000)}
    s3.put_object(Bucket="photos", Key="diary", Body=data["diary"],
                  Metadata={"who": "ada-lovelace"})
    s3.put_object(Bucket="photos", Key="sealed", Body=data["sealed"],
                  ServerSideEncryption="AES256")
    s3.put_object(Bucket="photos", Key="own", Body=data["own"], **own)
    s3.put_object(Bucket="photos", Key="small", Body=data["small"])
    store.put_parts("parts", parts, ServerSideEncryption="AES256")

    def listing():
        return {o["Key"]: o for o in s3.list_objects_v2(Bucket="photos")["Contents"]}

    expected = {key: {**o, "StorageClass": "VAULT"} if key != "small" else o
                for key, o in listing().items()}
    store.rules({"Transitions": [{"Date": PAST, "StorageClass": "VAULT"}]})
    wait(lambda: listing() == expected)
    assert store.where("diary") == (set(), 1)
    assert store.where("parts") == (set(), 3)
    assert store.head("diary")["StorageClass"] == "VAULT"
    assert store.head("diary")["Metadata"] == {"who": "ada-lovelace"}
    for key, whole in data.items():
        more = own if key == "own" else {}
        assert store.get(key, **more) == whole
        for first in 1, len(whole) // 3, len(whole) - 5:
            assert store.get(key, Range=f"bytes={first}-{first + 70_000}",
                             **more) == whole[first:first + 70_001]
    assert store.get("diary", Range=f"bytes={MIB - 3}-{MIB + 2}") == \
        data["diary"][MIB - 3:MIB + 3]
    assert store.get("parts", PartNumber=2) == parts[1]

    told = "".join(vault.seen).encode() + b"".join(vault.objects.copy().values())
    for secret in b"diary", b"photos", b"ada-lovelace":
        assert secret not in told
    wait(lambda: store.server.metrics()["godwit_away_bytes"] ==
         store.state()["bytes"] > len(data["diary"]))
    assert b"far/vault" in store.server.cli("class", "ls").stdout
    assert b"of remote far" in store.server.cli("explain", "s3://photos/diary").stdout
    store.verify()


def test_small_parts_share_a_piece_and_its_requests(store, vault):
    def requests(method):
        return sum(bool(re.match(method + r" \S+-0{8}", line)) for line in vault.seen)

    parts = [blob(100_001, n) for n in range(13)]  # ten fit into a piece
    data = b"".join(parts)
    store.put_parts("k", parts, StorageClass="VAULT")
    wait(lambda: store.where("k") == (set(), 13))
    assert len(vault.objects) == requests("PUT") == 2
    vault.seen.clear()
    assert store.get("k") == data and requests("GET") == 2
    for first, last in (100_000, 100_001), (250_000, 1_100_000), (1_300_012, 1_300_012):
        assert store.get("k", Range=f"bytes={first}-{last}") == data[first:last + 1]

    key, good = max(vault.objects.items(), key=lambda item: len(item[1]))
    vault.objects[key] = bytes([good[0] ^ 1]) + good[1:]
    with pytest.raises(botocore.exceptions.ClientError):
        store.get("k", PartNumber=1)
    assert store.get("k", PartNumber=5) == parts[4]
    assert store.compare()["missing"] == 1, "the good parts must not hide the damaged one"
    vault.objects[key] = good
    assert store.compare()["missing"] == 0

    vault.frozen = set(vault.objects)
    store.s3.restore_object(Bucket="photos", Key="k", RestoreRequest={"Days": 1})
    wait(lambda: vault.thawing == vault.frozen)
    vault.frozen = set()
    wait(lambda: "expiry-date" in store.head("k")["Restore"])
    assert store.get("k") == data
    store.s3.delete_object(Bucket="photos", Key="k")
    wait(lambda: not vault.objects)
    store.verify()


def test_nothing_leaves_for_a_remote_that_stores_wrong_bytes(store, vault):
    vault.corrupt = True
    store.s3.put_object(Bucket="photos", Key="k", Body=blob(SIZE),
                        StorageClass="VAULT")
    wait(lambda: "could not be read back" in store.state()["trouble"])
    assert store.where("k") == ({"4+2"}, 0)
    assert store.get("k") == blob(SIZE)
    store.s3.delete_object(Bucket="photos", Key="k")
    wait(lambda: not vault.objects and store.state()["trouble"] == "")
    store.s3.put_object(Bucket="photos", Key="k", Body=blob(SIZE),
                        StorageClass="VAULT")
    wait(lambda: store.state()["trouble"] != "")
    vault.corrupt = False
    wait(lambda: store.where("k") == (set(), 1))
    wait(lambda: len(vault.objects) == 1 and store.state()["trouble"] == "")


def test_an_upload_without_an_etag_is_no_success(store, vault):
    vault.etags = False
    store.s3.put_object(Bucket="photos", Key="k", Body=blob(SIZE),
                        StorageClass="VAULT")
    wait(lambda: "without an ETag" in store.state()["trouble"])
    assert store.where("k") == ({"4+2"}, 0)
    wait(lambda: alarms(store.server) == {"class-transition-failing"})
    status = store.server.cli("status", check=False)
    assert status.returncode == 1 and b"VAULT (upload to far" in status.stdout
    vault.etags = True
    wait(lambda: store.where("k") == (set(), 1) and len(vault.objects) == 1)
    wait(lambda: not alarms(store.server))


def test_what_a_read_finds_is_reported_until_the_bytes_are_right(store, vault):
    def lost():
        return {v["key"]: v["why"] for v in store.admin("lost", bucket="photos")["lost"]}

    store.put_away("k", blob(SIZE))
    (key, stored), = vault.objects.items()
    store.put_away("gone", blob(SIZE, 1))
    other, = set(vault.objects) - {key}
    removed = vault.objects.pop(other)
    vault.objects[key] = stored[:70_000] + bytes([stored[70_000] ^ 1]) + stored[70_001:]
    for name in "k", "gone":
        with refused(503):
            store.get(name)
    assert store.get("k", Range="bytes=0-9") == blob(SIZE)[:10]
    damaged = {"k": "the remote far has damaged the object's data"}
    assert lost() == {**damaged, "gone": "the remote far has lost the object's data"}

    store.server.restart()
    store.s3 = store.server.client()
    wait(lambda: alarms(store.server) == {"class-data-missing"})
    status = store.server.cli("status", check=False)
    assert status.returncode == 1 and b"2 of the class VAULT at far" in status.stdout
    vault.objects[other] = removed
    assert store.compare()["missing"] == 1 and lost() == damaged
    vault.objects[key] = stored
    assert store.compare()["missing"] == 0 and not lost()
    wait(lambda: not alarms(store.server))
    vault.objects[key] = stored[:-1]
    with refused(503):
        store.get("k")
    assert lost() == damaged
    store.verify()


def test_a_class_cannot_use_its_own_store(store, vault, tmp):
    server = store.server
    (secret := pathlib.Path(tmp, "own")).write_text(server.credentials[1])

    def remote(name, url):
        return ("remote", "add", name, "--url", url, "--access-key", server.credentials[0],
                "--secret-file", str(secret), "--accept", "ids,times")

    alias = f"http://localhost:{server.port}"
    assert "bucket vault of the class VAULT" in store.refusal(*remote("far", alias))
    store.s3.create_bucket(Bucket="vault")
    assert "this store itself" in store.refusal(*remote("far", alias))
    server.cli(*remote("near", alias))
    assert "this store itself" in store.refusal(
        "class", "add", "LOOP", "--remote", "near", "--bucket", "vault")
    assert store.s3.list_objects_v2(Bucket="vault")["KeyCount"] == 0

    # A proxy in front of the remote is pointed here afterwards.
    server.cli(*remote("far", vault.url))
    vault.forward = server.port
    store.s3.put_object(Bucket="photos", Key="k", Body=blob(SIZE),
                        StorageClass="VAULT")
    wait(lambda: "this store itself" in store.state()["trouble"])
    assert store.where("k") == ({"4+2"}, 0)


def test_a_store_without_marks_is_judged_by_the_data_of_its_class(store, vault):
    """The stand-in shows no id and no date, like a store whose key may not list buckets."""
    store.put_away("k", blob(SIZE))
    store.compare()
    with contextlib.closing(Vault()) as other:
        assert "no data of the class VAULT" in store.refusal("remote", "add", "far", "--url", other.url)
        assert store.get("k") == blob(SIZE)
        other.objects = vault.objects
        store.server.cli("remote", "add", "far", "--url", other.url)
        wait(lambda: store.state()["checked_ms"] > 1)
        other.objects = {}
        store.server.cli("remote", "accept", "far")
        wait(lambda: store.state()["missing"] == 1)


def test_a_kill_between_upload_and_commit_leaves_nothing_behind(store, vault):
    vault.reads.clear()
    for key in "kept", "deleted":
        store.s3.put_object(Bucket="photos", Key=key, Body=blob(SIZE))
    store.server.cli("job", "pause", "transition")  # A pass takes only what is due at its start.
    store.rules({"Transitions": [{"Days": 0, "StorageClass": "VAULT"}]})
    run_job(store.server, "lifecycle")
    store.server.cli("job", "resume", "transition")
    wait(lambda: len(set(vault.waiting)) == 2)
    store.s3.delete_object(Bucket="photos", Key="deleted")
    cut_off = set(vault.objects)
    store.server.kill9()
    vault.reads.set()

    # Their records outlast uploads that arrive late, as a former leader's may.
    late = {key: vault.objects.pop(key) for key in cut_off}
    store.server.flags[-1] = "1d"
    store.server.start()
    wait(lambda: store.where("kept") == (set(), 1))
    assert store.state()["to_delete"] >= 2
    vault.objects.update(late)
    store.server.flags[-1] = "1s"
    store.server.restart()
    store.s3 = store.server.client()
    wait(lambda: store.state()["to_delete"] == 0)
    assert len(vault.objects) == 1 and not cut_off & set(vault.objects)
    assert store.get("kept") == blob(SIZE)
    store.verify()


def test_remote_bytes_go_after_their_version_and_its_keep_time(store, vault):
    s3 = store.s3
    store.add("--keep", "1d")
    s3.put_object(Bucket="photos", Key="a/k", Body=blob(SIZE))
    s3.copy_object(Bucket="photos", Key="before", CopySource="photos/a/k")
    store.rules({"Filter": {"Prefix": "a/"},
                 "Transitions": [{"Days": 0, "StorageClass": "VAULT"}]})
    wait(lambda: store.where("a/k") == (set(), 1))
    s3.copy_object(Bucket="photos", Key="after", CopySource="photos/a/k")
    store.put_away("erased", blob(SIZE, 1), ServerSideEncryption="AES256")
    s3.delete_object(Bucket="photos", Key="a/k")
    for key in "before", "after":
        assert store.where(key) == ({"4+2"}, 0)
        assert store.get(key) == blob(SIZE)
        assert "StorageClass" not in store.head(key)
        s3.delete_object(Bucket="photos", Key=key)

    # An erasure does not wait for the keep time; the other bytes do.
    store.server.cli("erase", "s3://photos/erased")
    wait(lambda: (store.state()["runs"], store.state()["to_delete"]) == (0, 1))
    assert len(vault.objects) == 1
    (erasure,) = store.admin("erasures")["erasures"]
    assert (erasure["versions"], erasure["keys_destroyed"]) == (1, 0)  # copies may have it
    s3.delete_bucket(Bucket="photos")
    vault.down = True
    store.server.cli("class", "empty", "VAULT", "--keep", "0")
    wait(lambda: "could not delete unused data" in store.server.log(1000))
    wait(lambda: store.state()["state"] == "empty")
    said = store.refusal("class", "rm", "VAULT")
    assert "still waiting to be deleted" in said and "--orphan-age" in said and "--keep" not in said
    vault.down = False
    wait(lambda: store.state()["to_delete"] == 0)
    assert not vault.objects
    store.verify()


@pytest.mark.parametrize("code", ["NoSuchBucket", "NotFound"])
def test_a_missing_bucket_is_no_deletion(store, vault, code):
    store.put_away("k", blob(SIZE))
    store.put_away("lost", blob(SIZE))
    vault.objects.popitem()
    vault.absent = code
    for key in "k", "lost":
        store.s3.delete_object(Bucket="photos", Key=key)
    wait(lambda: alarms(store.server) == {"class-remote-failing"} or not store.state()["to_delete"])
    assert store.state()["to_delete"] == 2
    assert code.encode() in store.server.cli("status", check=False).stdout
    vault.absent = None
    wait(lambda: store.state()["to_delete"] == 0 and not alarms(store.server))
    assert not vault.objects


def test_a_backup_reads_what_was_deleted_and_an_erasure_leaves_no_key(
        make_server, tmp, vault):
    store = Store(make_server(*QUICK, "--partitions", "1"), tmp, vault.url)
    server, backup = store.server, os.path.join(tmp, "backup")
    store.add("--keep", "1d")
    store.put_away("k", blob(SIZE))
    server.cli("catalogue", "backup", "--output", backup)
    store.s3.delete_object(Bucket="photos", Key="k")
    assert server.stop() == 0
    assert run_godwit("catalogue", "restore", "--data", server.data, "--from",
                      backup, "--force").returncode == 0
    for aside in glob.glob(f"{server.data}/meta.aside-*"):
        shutil.rmtree(aside)
    db = sqlite3.connect(f"{server.data}/meta/catalogue.db")
    (manifest,), = db.execute("SELECT content FROM body")
    db.close()
    wrapped = [base64.b64encode(manifest[-64:])]
    server.start()
    store.s3 = server.client()
    assert store.get("k") == blob(SIZE) and files_with(server.data, wrapped)

    server.cli("catalogue", "resume", "--yes")
    vault.down = True  # the remote's bytes stay, but nothing can decrypt them
    server.cli("erase", "s3://photos/k", "--wait")
    assert vault.objects and not files_with(server.data, wrapped)


@pytest.mark.skipif(PARTITIONS is not None,
                    reason="a copy to another partition has a key of its own")
def test_a_key_is_destroyed_only_with_the_last_copy_that_has_it(store):
    s3 = store.s3
    store.server.cli("class", "add", "COLD", "--ec", "4+1")
    for key in "a", "b":
        s3.put_object(Bucket="photos", Key=key, Body=blob(SIZE),
                      ServerSideEncryption="AES256")
        s3.copy_object(Bucket="photos", Key=f"moved/{key}", CopySource=f"photos/{key}")
    s3.copy_object(Bucket="photos", Key="moved/c", CopySource="photos/a")
    store.rules({"Filter": {"Prefix": "moved/"},
                 "Transitions": [{"Date": PAST, "StorageClass": "COLD"}]})
    wait(lambda: all(store.where(f"moved/{key}") == ({"4+1"}, 0) for key in "abc"))

    def keys_destroyed(key):
        said = store.server.cli("erase", f"s3://photos/{key}", check=False, text=True).stdout
        number = re.search(r"erasure (\d+)", said)[1]

        def erased():
            shown = store.server.cli("erase", "show", number, "--json").stdout
            return [e for e in json.loads(shown)["erasures"] if e["versions"] == 1]

        return wait(erased)[0]["keys_destroyed"]

    assert keys_destroyed("a") == 0
    assert keys_destroyed("moved/a") == 0
    assert store.get("moved/c") == blob(SIZE)
    assert keys_destroyed("moved/c") == 1
    s3.delete_object(Bucket="photos", Key="moved/b")
    assert keys_destroyed("b") == 1


def test_a_loss_at_the_remote_is_noticed(store, vault):
    store.put_away("whole", blob(SIZE))
    whole = set(vault.objects)
    store.put_away("lost", blob(MIB + 1))
    piece = min(set(vault.objects) - whole)
    prefix = piece.rpartition("/")[0]
    strays = {f"{prefix}/{digit * 32}-00000000" for digit in "0f"}
    others = {f"{prefix}/notes.txt", "somebody/else"}
    kept = set(vault.objects) | others
    vault.objects.update(dict.fromkeys(strays | others, b"x"))

    stored = vault.objects.pop(piece)
    store.add("--check-every", "1s")
    wait(lambda: store.state()["missing"] == 1 and
         "2 unknown objects; run godwit class check" in store.server.log(1000))
    assert strays <= set(vault.objects)
    assert [v["key"] for v in store.admin("lost", bucket="photos")["lost"]] == ["lost"]
    wait(lambda: store.server.metrics()["godwit_away_missing"] == 1)
    with refused(503):
        store.get("lost")
    wait(lambda: alarms(store.server) == {"class-data-missing"})
    vault.objects[piece] = stored
    assert store.compare()["missing"] == 0
    wait(lambda: not alarms(store.server))
    assert set(vault.objects) == kept


def test_a_check_finds_a_loss_behind_unknown_data_that_cannot_be_deleted(store, vault):
    store.put_away("lost", blob(SIZE))
    vault.locked = {f"{min(vault.objects).rpartition('/')[0]}/{'0' * 32}-00000000"}
    vault.objects = dict.fromkeys(vault.locked, b"x")
    store.server.cli("class", "check", "VAULT")
    wait(lambda: alarms(store.server) == {"class-data-missing", "class-remote-failing"})
    vault.locked = set()
    wait(lambda: not vault.objects and alarms(store.server) == {"class-data-missing"})


def test_a_held_version_leaves_a_remote_that_takes_nothing(make_server, tmp, vault):
    """A requested run tries every version, so many fail before it meets the held one."""
    store = Store(make_server("--gc-interval", "100ms"), tmp, vault.url)
    store.s3.create_bucket(Bucket="locked", ObjectLockEnabledForBucket=True)
    put = {"Bucket": "locked", "Body": blob(SIZE), "StorageClass": "VAULT"}
    store.s3.put_object(**put, Key="z")
    run_job(store.server, "lifecycle", "transition")
    assert store.where("z", "locked") == (set(), 1)
    vault.rules = "<Rule><Expiration><Days>30</Days></Expiration><Status>Enabled</Status></Rule>"
    store.compare()
    wait(lambda: "class-remote-failing" in alarms(store.server))
    for number in range(32):
        store.s3.put_object(**put, Key=f"k{number}")
    store.s3.put_object_legal_hold(Bucket="locked", Key="z", LegalHold={"Status": "ON"})
    run_job(store.server, "lifecycle", "transition")
    assert store.where("z", "locked") == ({"4+2"}, 0) and store.state()["runs"] == 0


def test_what_is_retained_or_held_is_on_the_drives(store, vault):
    s3 = store.s3
    s3.create_bucket(Bucket="locked", ObjectLockEnabledForBucket=True)
    put = {"Bucket": "locked", "Body": blob(SIZE), "StorageClass": "VAULT"}
    s3.put_object(**put, Key="retained", ObjectLockMode="COMPLIANCE",
                  ObjectLockRetainUntilDate=datetime.datetime(2100, 1, 1))
    s3.put_object(**put, Key="free")
    wait(lambda: store.where("free", "locked") == (set(), 1))
    for status, where in ("ON", ({"4+2"}, 0)), ("OFF", (set(), 1)), ("ON", ({"4+2"}, 0)):
        s3.put_object_legal_hold(Bucket="locked", Key="free",
                                 LegalHold={"Status": status})
        wait(lambda: store.where("free", "locked") == where)
    wait(lambda: not vault.objects)
    assert store.where("retained", "locked") == ({"4+2"}, 0)
    assert store.get("free", "locked") == blob(SIZE)


@pytest.mark.parametrize("tiering", [False, True])
def test_a_frozen_object_is_read_after_its_restore(store, vault, tiering):
    vault.tiering = tiering
    s3 = store.s3
    parts = [blob(SIZE, 1), blob(MIB + 5, 2)]
    store.put_parts("k", parts, StorageClass="VAULT")
    wait(lambda: store.where("k") == (set(), 2))
    vault.frozen = set(vault.objects)
    with refused(403, "InvalidObjectState"):
        store.get("k")
    with refused(403, "InvalidObjectState"):
        s3.copy_object(Bucket="photos", Key="copy", CopySource="photos/k")

    def restore(days):
        return s3.restore_object(Bucket="photos", Key="k", RestoreRequest={
            "Days": days, "GlacierJobParameters": {"Tier": "Bulk"}})[
                "ResponseMetadata"]["HTTPStatusCode"]

    with refused(400, "InvalidArgument"):
        restore(0)
    assert restore(2) == 202
    wait(lambda: vault.thawing == vault.frozen)
    assert store.head("k")["Restore"] == 'ongoing-request="true"'
    with refused(409, "RestoreAlreadyInProgress"):
        restore(2)
    vault.frozen = set()
    wait(lambda: "expiry-date" in store.head("k")["Restore"])
    first = store.head("k")
    assert first["StorageClass"] == "VAULT"
    assert restore(9) == 200 and store.head("k")["Restore"] != first["Restore"]
    vault.down = True
    assert store.get("k") == b"".join(parts)
    assert store.where("k") == ({"4+2"}, 2)
    store.verify()


def flip_last_bit(vault):
    key = max(vault.objects)
    vault.objects[key] = vault.objects[key][:-1] + bytes([vault.objects[key][-1] ^ 1])


def test_explain_reads_the_remote_or_says_that_it_has_not(store, vault):
    def explain():
        done = store.server.cli("explain", "--lost", "s3://photos", check=False, text=True)
        return done.stdout + done.stderr

    store.put_away("k", blob(SIZE))
    assert explain() == "all 1 versions can be read\n"
    vault.frozen = set(vault.objects)
    assert explain().startswith("0 of 1 versions can be read; the others were not tried")
    vault.frozen = set()
    flip_last_bit(vault)
    assert "differs from what was stored" in explain()


@pytest.mark.parametrize("harm", ("lost", "changed", "changed and archived"))
def test_a_restored_copy_that_is_the_last_one_goes_to_the_remote_again(tmp, vault, harm):
    year = Year(tmp, "--part-min", "1KiB")
    try:
        store = Store(year.server, tmp, vault.url)
        parts = [blob(SIZE, 1), blob(SIZE, 2)]
        store.put_parts("k", parts, StorageClass="VAULT")
        wait(lambda: store.where("k") == (set(), 2))
        store.s3.restore_object(Bucket="photos", Key="k", RestoreRequest={"Days": 1})
        wait(lambda: "expiry-date" in store.head("k")["Restore"])
        if harm == "lost":
            del vault.objects[max(vault.objects)]  # and no comparison has noticed it
        else:
            flip_last_bit(vault)
        vault.frozen = set(vault.objects) if "archived" in harm else set()
        year.go_to(3)
        wait(lambda: vault.thawing == vault.frozen)
        vault.frozen = set()

        def only_away():
            reply = year.request("GET", path="/-/explain", query=[("bucket", "photos"), ("key", "k")])
            return json.loads(reply.body)["chunks"] == []
        wait(only_away)
        assert year.request("GET", "photos", "k").body == b"".join(parts)
    finally:
        year.server.close()


def test_transitions_and_restored_copies_follow_the_calendar(tmp, vault):
    year, receiver = Year(tmp), Receiver()

    def explain():
        reply = year.request("GET", path="/-/explain",
                             query=[("bucket", "photos"), ("key", "k")])
        told = json.loads(reply.body)
        return [c["ec"] for c in told["chunks"]], len(told["away"])

    try:
        store = Store(year.server, tmp, vault.url)
        year.server.cli("class", "add", "COLD", "--ec", "4+1")
        year.server.cli("event", "target", "add", "hook", "--url",
                        f"http://127.0.0.1:{receiver.port}/")
        store.s3.put_bucket_notification_configuration(
            Bucket="photos", NotificationConfiguration={"QueueConfigurations": [{
                "QueueArn": "arn:aws:sqs:::hook",
                "Events": ["s3:ObjectRestore:*", "s3:LifecycleTransition"]}]})
        store.s3.put_bucket_versioning(
            Bucket="photos", VersioningConfiguration={"Status": "Enabled"})
        version = store.s3.put_object(Bucket="photos", Key="k",
                                      Body=blob(SIZE))["VersionId"]
        store.rules({"Transitions": [{"Days": 30, "StorageClass": "COLD"},
                                     {"Days": 90, "StorageClass": "VAULT"}]})
        year.go_to(32)
        wait(lambda: explain() == (["4+1"], 0))
        year.go_to(92)
        wait(lambda: explain() == ([], 1))
        assert year.request(
            "POST", "photos", "k", query=[("restore", "")],
            body=b"<RestoreRequest><Days>1</Days></RestoreRequest>").status == 202
        wait(lambda: explain() == (["4+2"], 1))
        pieces = dict(vault.objects)
        expiry = email.utils.parsedate_to_datetime(
            year.request("HEAD", "photos", "k").headers["x-amz-restore"].split('"')[3])
        year.go_to(95)
        wait(lambda: explain() == ([], 1))
        reply = year.request("GET", "photos", "k")
        assert reply.body == blob(SIZE) and "x-amz-restore" not in reply.headers
        assert vault.objects == pieces
        receiver.wait(lambda: ("ObjectRestore:Delete", "k") in receiver.names(), 120)
    finally:
        year.server.close()
        receiver.stop()

    # An event may be delivered twice.
    events = list({r["s3"]["object"]["sequencer"]: r for r in receiver.records()}.values())
    assert [(r["eventName"], r["eventVersion"]) for r in events] == [
        ("LifecycleTransition", "2.3"), ("LifecycleTransition", "2.3"),
        ("ObjectRestore:Post", "2.1"), ("ObjectRestore:Completed", "2.1"),
        ("ObjectRestore:Delete", "2.3")]
    assert {(r["s3"]["object"]["versionId"], r["s3"]["object"]["size"])
            for r in events} == {(version, SIZE)}
    assert [r["lifecycleEventData"]["transitionEventData"]["destinationStorageClass"]
            for r in events[:2]] == ["COLD", "VAULT"]
    assert events[2]["requestParameters"] == {"sourceIPAddress": "127.0.0.1"}
    assert events[3]["glacierEventData"] == {"restoreEventData": {
        "lifecycleRestorationExpiryTime": expiry.strftime("%Y-%m-%dT%H:%M:%S.000Z"),
        "lifecycleRestoreStorageClass": "VAULT"}}


def test_a_hanging_remote_delays_no_other_read(make_server, tmp, vault):
    store = Store(make_server(*QUICK, "--workers", "2"), tmp, vault.url)
    day = time.time() // 86400
    store.put_away("away", blob(SIZE))
    store.s3.put_object(Bucket="photos", Key="here", Body=blob(SIZE, 1),
                        ServerSideEncryption="AES256")  # needs a worker
    vault.reads.clear()
    with concurrent.futures.ThreadPoolExecutor(6) as pool:
        try:
            reads = [pool.submit(store.get, "away") for _ in range(6)]
            wait(lambda: len(vault.waiting) >= 6)
            assert store.get("here") == blob(SIZE, 1)
        finally:
            vault.reads.set()
        assert [read.result() for read in reads] == [blob(SIZE)] * 6

    store.add("--read-max", "1MiB")
    try:
        store.get("away")
        assert time.time() // 86400 != day, "the limit did not hold"
    except botocore.exceptions.ClientError as error:
        assert error.response["Error"]["Code"] == "SlowDown"
    store.add("--read-max", "0")
    assert store.get("away") == blob(SIZE)


def test_copies_from_a_slow_remote_wait_for_their_turn(make_server, tmp, vault):
    store = Store(make_server(*QUICK, "--workers", "2"), tmp, vault.url)
    store.put_away("away", blob(SIZE))
    source = {"Bucket": "photos", "CopySource": "photos/away"}
    upload = store.s3.create_multipart_upload(Bucket="photos", Key="parts")["UploadId"]
    vault.reads.clear()
    with concurrent.futures.ThreadPoolExecutor(6) as pool:
        try:
            copies = [pool.submit(store.s3.copy_object, **source, Key=key) for key in "abc"]
            copies += [pool.submit(store.s3.upload_part_copy, **source, Key="parts", UploadId=upload, PartNumber=n)
                       for n in (1, 2, 3)]
            wait(lambda: vault.waiting)
            store.s3.put_object(Bucket="photos", Key="here", Body=blob(SIZE))  # needs a worker
        finally:
            vault.reads.set()
        for copy in copies:
            copy.result()
    assert [store.get(key) for key in "abc"] == [blob(SIZE)] * 3
    assert len(store.s3.list_parts(Bucket="photos", Key="parts", UploadId=upload)["Parts"]) == 3


def test_status_names_a_disabled_key_that_stops_the_reads(store):
    store.put_away("k", blob(SIZE))
    store.server.cli("kms", "disable", "s3")
    with refused(503):
        store.get("k")
    run_job(store.server, "away")  # The remote's answer to a retry must not end the alarm.
    assert alarms(store.server) == {"class-read-failing"}
    assert "the key s3 is disabled" in store.state()["read_trouble"]
    store.server.cli("kms", "enable", "s3")
    wait(lambda: not alarms(store.server))
    assert store.get("k") == blob(SIZE)


def test_the_loss_of_a_restored_copy_loses_no_object(store, vault):
    parts = [blob(SIZE, 1), blob(SIZE, 2)]
    store.put_parts("k", parts, StorageClass="VAULT", ServerSideEncryption="AES256")
    wait(lambda: store.where("k") == (set(), 2))
    store.s3.restore_object(Bucket="photos", Key="k", RestoreRequest={"Days": 2})
    wait(lambda: "expiry-date" in store.head("k")["Restore"])
    store.server.stop()
    for drive in range(3):
        destroy(store.server.drive(drive))
    store.server.flags.append("--accept-new-drives")
    store.server.start()
    store.s3 = store.server.client()
    assert store.get("k") == b"".join(parts)
    assert not store.admin("lost", bucket="photos")["lost"]

    vault.frozen = set(vault.objects)
    with refused(503, "ServiceUnavailable"):
        store.get("k")
    vault.objects.clear()
    store.compare()
    assert [v["key"] for v in store.admin("lost", bucket="photos")["lost"]] == ["k"]


def test_a_class_at_another_godwit_is_emptied_and_removed(make_server, tmp):
    far = make_server()
    other = far.client()
    other.create_bucket(Bucket="vault", ObjectLockEnabledForBucket=True)
    store = Store(make_server(*QUICK, "--partitions", "3"), tmp, far.endpoint,
                  far.credentials)
    s3 = store.s3
    s3.put_bucket_versioning(Bucket="photos",
                             VersioningConfiguration={"Status": "Enabled"})
    versions = {(key, s3.put_object(Bucket="photos", Key=key,
                                    Body=blob(SIZE, n))["VersionId"]): n
                for n, key in enumerate("aabbccdd")}
    store.rules({"NoncurrentVersionTransitions": [
        {"NoncurrentDays": 0, "StorageClass": "VAULT"}]})

    def classes():
        return [v["StorageClass"]
                for v in s3.list_object_versions(Bucket="photos")["Versions"]]

    def all_read():
        return all(store.get(key, VersionId=version) == blob(SIZE, n)
                   for (key, version), n in versions.items())

    wait(lambda: classes() == ["STANDARD", "VAULT"] * 4)
    assert all_read() and store.compare()["missing"] == 0

    # A link reads through, and does not name a class that only this store has.
    other.create_bucket(Bucket="photos", ObjectLockEnabledForBucket=True)
    store.server.cli("link", "add", "photos", "far")
    copies = wait(lambda: other.list_object_versions(Bucket="photos", Prefix="a")
                  .get("Versions", [])[1:])
    assert other.get_object(Bucket="photos", Key="a", VersionId=copies[0][
        "VersionId"])["Body"].read() == blob(SIZE, 0)
    store.server.cli("link", "rm", "photos")

    assert "a storage class" in store.refusal("remote", "rm", "far")
    assert "class empty" in store.refusal("class", "rm", "VAULT")
    store.server.cli("class", "empty", "VAULT")
    with refused(400, "InvalidStorageClass"):
        s3.put_object(Bucket="photos", Key="e", StorageClass="VAULT")
    wait(lambda: (store.state()["state"], store.state()["to_delete"]) == ("empty", 0))
    left = other.list_object_versions(Bucket="vault")
    assert "Versions" not in left and "DeleteMarkers" not in left
    assert classes() == ["STANDARD"] * 8
    assert "bucket photos still uses the class VAULT" in store.refusal(
        "class", "rm", "VAULT")
    s3.delete_bucket_lifecycle(Bucket="photos")
    store.server.cli("class", "rm", "VAULT")
    store.server.cli("remote", "rm", "far")
    assert all_read()
    store.verify()


def test_a_class_of_another_code_outlasts_its_buckets_recoding(store):
    store.server.cli("class", "add", "COLD", "--ec", "4+1")
    for key, name in ("cold", "COLD"), ("plain", "STANDARD_IA"):
        store.s3.put_object(Bucket="photos", Key=key, Body=blob(SIZE),
                            StorageClass=name)
    wait(lambda: store.where("cold") == ({"4+1"}, 0))
    store.server.cli("bucket", "set", "photos", "--ec", "5+1")
    wait(lambda: store.where("plain") == ({"5+1"}, 0))
    assert store.where("cold") == ({"4+1"}, 0)
    store.server.cli("class", "empty", "COLD")
    wait(lambda: store.state("COLD")["state"] == "empty")
    assert store.where("cold") == ({"5+1"}, 0)
    assert store.get("cold") == blob(SIZE)

    for says, *words in (
            ("name:", "cold", "--ec", "4+1"), ("name:", "STANDARD", "--ec", "4+1"),
            ("either", "A"), ("either", "A", "--ec", "4+1", "--remote", "far"),
            ("ec:", "A", "--ec", "two"), ("no zones", "A", "--drives", "slow"),
            ("drives:", "A", "--drives", "a,,b"), ("bucket:", "A", "--remote", "far"),
            ("keep:", "A", "--ec", "4+1", "--keep", "1d"),
            ("a different location", "COLD", "--ec", "5+1"),
            ("remote near", "A", "--remote", "near", "--bucket", "vault"),
            ("piece-bytes:", "A", "--remote", "far", "--bucket", "vault",
             "--piece-bytes", "3MiB")):
        assert says in store.refusal("class", "add", *words), words
    assert [c["name"] for c in store.admin("classes")["classes"]] == ["COLD", "VAULT"]
