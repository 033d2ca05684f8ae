"""Goal: `godwit move all` takes every step of a migration once, resumes after a kill, and stops at a failure.

Method: the store in old_store.py is moved in. test_leave_minio.py does the same with a real MinIO.
"""
import json
import os
import threading

import pytest

from rig.events.receiver import Receiver
from rig.remotes import killer
from rig.remotes.moving import Move
from rig.remotes.old_store import OldStore
from rig.server import GODWIT
from rig.terminal import on_terminal
from rig.util import eventually

PHOTOS = {"Bucket": "photos"}
READ = {"Version": "2012-10-17", "Statement": [
    {"Effect": "Allow", "Action": ["s3:GetObject"], "Resource": ["arn:aws:s3:::*"]}]}
EXPIRY = ("<LifecycleConfiguration><Rule><ID>logs</ID><Status>Enabled</Status><Filter><Prefix>logs/</Prefix>"
          "</Filter><Expiration><Days>30</Days></Expiration></Rule></LifecycleConfiguration>")


@pytest.fixture
def old():
    store = OldStore()
    store.put("a", b"first")
    yield store
    store.close()


@pytest.fixture
def move(old, make_server, tmp):
    return Move(make_server(), old.endpoint, old.credentials, tmp)


def move_all(move, *options, ok=True):
    done = move.new.cli("move", "all", "old", *options, check=False, text=True, cwd=move.folder, timeout=600)
    assert (done.returncode == 0) == ok, done.stdout + done.stderr
    return done.stdout + done.stderr


def export(folder, policy=READ, ann="enabled"):
    """Only ann and her key ann-key may do anything in this MinIO."""
    def key(parent, expiration="1970-01-01T00:00:00Z"):
        return {"parent": parent, "secretKey": "the-secret", "status": "on", "expiration": expiration}

    files = {
        "policies": {"read": policy},
        "users": {name: {"secretKey": "the-secret", "status": status}
                  for name, status in (("ann", ann), ("bob", "disabled"), ("cyd", "enabled"))},
        "groups": {"former": {"members": ["cyd"], "status": "disabled"}},
        "svcaccts": {"ann-key": key("ann"), "bob-key": key("bob"), "past-key": key("ann", "2001-01-01T00:00:00Z")},
        "user_mappings": {name: {"policy": "read"} for name in ("ann", "bob", "cyd")},
        "group_mappings": {}}
    for name, content in files.items():
        with open(os.path.join(folder, f"{name}.json"), "w") as file:
            json.dump(content, file)
    return "--users", str(folder)


def may_read(move, key):
    return move.new.cli("cat", "s3://photos/a", check=False, env={
        "AWS_ACCESS_KEY_ID": key, "AWS_SECRET_ACCESS_KEY": "the-secret"}).returncode == 0


def downloads(old):
    return sum((method, key) == ("GET", "a") and set(query) <= {"versionId"} for method, key, query in old.asked)


def test_it_copies_and_then_completes_and_never_copies_again(old, move):
    hook = Receiver()
    move.s3.create_bucket(**PHOTOS)
    move.new.cli("event", "target", "add", "hook", "--url", f"http://127.0.0.1:{hook.port}/")
    move.s3.put_bucket_notification_configuration(**PHOTOS, NotificationConfiguration={"QueueConfigurations": [
        {"QueueArn": "arn:aws:sqs:::hook", "Events": ["s3:ObjectCreated:*"]}]})

    said = move_all(move, *export(move.folder), "--rate", "1GiB")
    for name in "bob", "cyd", "bob-key", "past-key":
        assert f" {name}: left out, because" in said
    assert "run this command with --frozen" in said and "not complete" in move_all(move, "--check", ok=False)
    state = move.state()
    assert (state["state"], state["away_bytes"], state["rate"]) == ("ready", 0, 1 << 30)
    assert [key for key in ("ann", "ann-key", "bob", "bob-key", "cyd", "past-key") if may_read(move, key)] == [
        "ann", "ann-key"]

    old.put("b", b"last")
    said = move_all(move, *export(move.folder, ann="disabled"), "--frozen")
    assert "with all bytes" in said and "the migration is complete" in said
    assert move.state() is None and not may_read(move, "ann") and not may_read(move, "ann-key")
    assert "2 versions equal" in move.new.cli("move", "verify", f"{move.folder}/photos.proof", text=True).stdout

    def heard():
        return [record["s3"]["object"]["key"] for *_, body in list(hook.messages)
                for record in json.loads(body).get("Records", [])]

    move.s3.put_object(**PHOTOS, Key="new", Body=b"1")
    eventually(heard, timeout=120)
    assert heard() == ["new"]
    hook.stop()

    for version in move.s3.list_object_versions(**PHOTOS)["Versions"]:
        move.s3.delete_object(**PHOTOS, Key=version["Key"], VersionId=version["VersionId"])
    move.s3.delete_bucket(**PHOTOS)
    move.new.cli("remote", "rm", "old")
    move.new.restart(kill=True)
    said = move_all(move, *export(move.folder), "--frozen")
    assert "nothing is imported or copied" in said and "ann" not in said
    assert move.s3.list_buckets()["Buckets"] == []
    assert json.loads(move.new.cli("move", "all", "old", "--check", "--json").stdout) == {
        "remote": "old", "state": "complete"}

    other = OldStore()
    assert "a remote of another name" in move_all(
        Move(move.new, other.endpoint, other.credentials, move.folder), "--frozen", ok=False)
    other.close()


def test_it_resumes_after_a_kill_at_each_step(old, move):
    old.documents["lifecycle"] = EXPIRY
    options = (*export(move.folder), "--frozen")
    for request in killer.STEPS:
        killer.run_until(request, move.new, "move", "all", "old", *options, cwd=move.folder)
    assert "was completed" in move_all(move, *options)
    assert move.state() is None and may_read(move, "ann-key")
    assert move.s3.get_bucket_lifecycle_configuration(**PHOTOS)["Rules"][0]["ID"] == "logs"
    assert "with all bytes" in move.new.cli("move", "verify", f"{move.folder}/photos.proof", text=True).stdout
    assert downloads(old) == 2, "the bytes are fetched once, and proved once"


def test_a_run_after_the_cut_over_stops_if_the_users_have_changed(move):
    """The operator has gone back to the old store for a while, and has disabled a user there."""
    assert "stopped at the proof" in move_all(move, *export(move.folder), "--frozen", "--proofs", "none/such", ok=False)
    options = export(move.folder, ann="disabled")
    assert "stopped at the comparison of users" in move_all(move, *options, "--frozen", ok=False)
    assert may_read(move, "ann")
    move.new.cli("move", *options, check=False)
    assert "the migration is complete" in move_all(move, *options, "--frozen")
    assert not may_read(move, "ann")


def test_it_stops_at_a_failure_and_says_what_to_do(old, move):
    def count(**usage):
        old.admin["datausageinfo"] = {"lastUpdate": "2099-01-01T00:00:00Z", "bucketsUsageInfo": {"photos": usage}}

    assert "--force is not an option of move all" in move_all(move, "--force", ok=False)
    count(size=1 << 50)
    assert "until you free space" in move_all(move, *export(move.folder), ok=False)
    assert "ann" not in move.new.cli("user", "ls", text=True).stdout

    count(objectsCount=1)
    refused = {**READ, "Statement": [{"Effect": "Allow", "NotAction": ["s3:PutObject"], "Resource": ["arn:aws:s3:::*"]}]}
    said = move_all(move, *export(move.folder, refused), "--frozen", ok=False)
    assert "ann: not moved" in said and "stopped at the import of users; correct or disable" in said
    assert move.s3.list_buckets()["Buckets"] == []

    secret = old.put("secret", b"1", headers={"x-amz-server-side-encryption-customer-algorithm": "AES256"})
    said = move_all(move, *export(move.folder), "--frozen", ok=False)
    assert "secret:" in said and "stopped at the copy" in said and move.state()["switched_ms"] == 0
    for stage in "proved", "complete":
        assert move.new.raw().request("POST", path="/-/moves", query={
            "action": "record", "remote": "old", "stage": stage}).status == 412

    old.remove(secret)
    assert "the data is copied" in move_all(move)
    move("end", "--force")
    assert "photos: skipped, because it was moved in before" in move_all(move, ok=False)


def test_it_waits_for_a_late_count_and_reads_the_bytes_once(old, move):
    asked_after_switch = threading.Semaphore(0)

    def count_late(_, key, __):
        if key.endswith("datausageinfo") and (move.state() or {}).get("state") == "switched":
            asked_after_switch.release()

    def count_soon():
        for _ in range(3):
            asked_after_switch.acquire()
        old.admin["datausageinfo"] = {
            "lastUpdate": "2099-01-01T00:00:00Z", "bucketsUsageInfo": {"photos": {"objectsCount": 1}}}

    old.admin["datausageinfo"] = {"lastUpdate": "2001-01-01T00:00:00Z", "bucketsUsageInfo": {}}
    old.before = count_late
    threading.Thread(target=count_soon, daemon=True).start()
    done = move.new.cli("move", "all", "old", "--frozen", "--json", text=True, cwd=move.folder, timeout=600)
    assert "waiting until MinIO has counted" in done.stderr and "agrees with its listing" in done.stderr
    assert [json.loads(line).get("state") for line in done.stdout.splitlines()] == [
        "started", "switched", None, "ended", "complete"]
    assert downloads(old) == 2


@pytest.mark.slow
def test_hidden_objects_fail_the_proof_once_the_count_is_current(old, move):
    def count_again(*_):
        old.admin["datausageinfo"] = {"lastUpdate": f"{2099 + len(old.asked)}-01-01T00:00:00Z",
                                      "bucketsUsageInfo": {"photos": {"objectsCount": 2}}}

    old.before = count_again
    said = move_all(move, "--frozen", ok=False)
    assert "are hidden" in said and "stopped at the proof" in said and move.state()["state"] == "switched"
    move_all(move, "--check", ok=False)


@pytest.mark.slow
def test_it_stops_if_bytes_cannot_be_fetched(old, move):
    old.before = lambda method, key, _: 403 if (method, key) == ("GET", "a") else None
    assert "stopped at the copy" in move_all(move, ok=False)
    old.before = lambda *_: None
    assert "the data is copied" in move_all(move)


@pytest.mark.slow
def test_a_terminal_shows_the_progress(old, move):
    for number in range(8):
        old.put(f"large-{number}", bytes(1 << 20))
    status, shown = on_terminal(b"", [GODWIT, "move", "all", "old", "--rate", "1MiB"],
                                GODWIT_ENDPOINT=move.new.endpoint,
                                AWS_SHARED_CREDENTIALS_FILE=move.new.credentials_path)
    assert status == 0 and b" of 8 MiB  " in shown, shown.decode()
