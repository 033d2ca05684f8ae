"""Goal: while objects cannot be read because the store that has their data fails, an alarm
says so, and no command reports that all is well. The alarm ends without a client's help.

Method: the old store of a move and the remote of a class are stand-ins that refuse requests.
"""
import contextlib
import json
import pathlib

import pytest

from rig.storage.mistakes import alarms
from rig.remotes.minio_stand_in import Handler, StandIn
from rig.remotes.moving import Move
from rig.remotes.old_store import OldStore
from rig.util import blob, eventually, refused
from rig.remotes.vault import Vault

QUICK = "--lifecycle-interval", "100ms", "--gc-interval", "100ms"
OBJECT = {"Bucket": "photos", "Key": "k"}
DATA = blob(200_000)


def wait(check):
    return eventually(check, timeout=120, every=0.05)


@pytest.fixture
def old():
    with contextlib.closing(OldStore(like="s3")) as store:
        store.put("k", DATA)
        yield store


@pytest.fixture
def move(old, make_server, tmp):
    made = Move(make_server(*QUICK), old.endpoint, old.credentials, tmp)
    made.hold_bytes()
    made.look()
    return made


def test_a_move_is_not_ready_while_reads_fail(old, move):
    old.before = lambda method, key, query: 403 if key and method == "GET" else None
    with refused(503):
        move.s3.get_object(**OBJECT)
    assert "ready" not in move("status") and "cannot be read" in move("status")
    assert move.state()["state"] == "incomplete"
    status = move.new.cli("status", check=False, text=True)
    assert status.returncode == 1 and "move-source-failing" in status.stdout
    old.before = lambda *_: None
    wait(lambda: not alarms(move.new) and "ready: clients may be switched after" in move("status"))


def test_the_alarm_of_a_move_ends_when_nothing_depends_on_the_old_store(old, move):
    old.before = lambda method, key, query: 403 if "versions" in query else None
    move("start")
    wait(lambda: alarms(move.new) == {"move-source-failing"})
    assert "ready" not in move("status")
    old.before = lambda *_: 403
    with refused(503):
        move.s3.get_object(**OBJECT)
    move.s3.delete_object(**OBJECT, VersionId=old.versions["k"][0].id)
    wait(lambda: not alarms(move.new))


@pytest.fixture
def vault():
    with contextlib.closing(Vault()) as made:
        yield made


@pytest.fixture
def store(make_server, tmp, vault):
    """Its one object is in the class VAULT."""
    made = make_server(*QUICK)
    (secret := pathlib.Path(tmp, "secret")).write_text("any-secret")
    made.cli("remote", "add", "far", "--url", vault.url, "--access-key", "any-key",
             "--secret-file", str(secret), "--accept", "ids,times")
    made.cli("class", "add", "VAULT", "--remote", "far", "--bucket", "vault")
    made.client().create_bucket(Bucket="photos")
    made.client().put_object(**OBJECT, Body=DATA, StorageClass="VAULT", ServerSideEncryption="AES256")
    wait(lambda: b"of remote far" in made.cli("explain", "s3://photos/k").stdout)
    return made


def the_class(store):
    return json.loads(store.cli("class", "ls", "--json").stdout)["classes"][0]


def test_failing_reads_of_a_class_raise_an_alarm(store, vault):
    vault.down = True
    with refused(503):
        store.client().get_object(**OBJECT)
    assert alarms(store) == {"class-read-failing"}
    assert b"reads are failing: ServiceUnavailable" in store.cli("class", "ls").stdout
    asked = len(vault.seen)
    wait(lambda: len(vault.seen) >= asked + 3)
    assert alarms(store) == {"class-read-failing"}
    vault.down = False
    wait(lambda: not alarms(store))
    assert the_class(store)["read_trouble"] == ""


def test_a_check_fails_if_the_remote_does(store, vault):
    store.cli("job", "pause", "away")
    vault.down = True
    check = store.cli("class", "check", "VAULT", check=False, text=True)
    assert check.returncode == 1 and "ServiceUnavailable" in check.stderr and not check.stdout
    vault.down = False
    assert the_class(store)["checked_ms"] == 0
    store.cli("job", "resume", "away")
    wait(lambda: the_class(store)["checked_ms"] > 0)
    store.cli("class", "check", "VAULT")


def test_a_receipt_does_not_wait_for_the_remote_of_a_class(store, vault, tmp):
    vault.down = True
    store.cli("erase", "s3://photos/k", "--wait")
    (receipt := pathlib.Path(tmp, "receipt")).write_bytes(store.cli("receipt", "get", "1").stdout)
    key = store.cli("receipt", "key", text=True).stdout.strip()
    said = store.cli("receipt", "verify", str(receipt), "--key", key, text=True).stdout
    assert "Keys destroyed: 0" in said
    assert vault.objects and the_class(store)["to_delete"] == 1
    vault.down = False
    wait(lambda: not vault.objects)  # long before --keep has passed


def test_a_link_logs_the_outage_of_its_remote_once(make_server, tmp, monkeypatch):
    """Hundreds of links would otherwise flood the log for as long as it lasts."""
    server = make_server()
    secret = pathlib.Path(tmp, "secret")
    secret.write_text("any secret")
    keys = [f"k{number}" for number in range(5)]

    def unavailable(request, *_):
        request.answer(503)

    with StandIn() as remote:
        server.cli("remote", "add", "far", "--url", remote.url, "--access-key", "key", "--secret-file", str(secret))
        server.client().create_bucket(Bucket="photos", ObjectLockEnabledForBucket=True)
        server.cli("link", "add", "photos", "far")
        with monkeypatch.context() as outage:
            outage.setattr(Handler, "on_object", unavailable)
            for key in keys:
                server.client().put_object(Bucket="photos", Key=key, Body=b"x")
            wait(lambda: json.loads(server.cli("link", "ls", "--json").stdout)["links"][0]["failed"] >= 3)
            assert wait(lambda: server.log(1000).count("the other store refused a change")) == 1
        wait(lambda: {key for key, _ in list(remote.versions)} == set(keys))
