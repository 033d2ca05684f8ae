"""Goal: a move compares the old store with what exists here, and says what the operator must know.

Method: the bucket is set up here first, as an init job would do it, and the store in old_store.py is moved in.
"""
import json

import pytest

from rig.events.receiver import Receiver
from rig.remotes.moving import Move
from rig.remotes.old_store import OldStore
from rig.util import eventually

PHOTOS = {"Bucket": "photos"}


@pytest.fixture
def old():
    store = OldStore()
    store.put("old", b"bytes")
    yield store
    store.close()


@pytest.fixture
def move(old, make_server, tmp):
    made = Move(make_server(), old.endpoint, old.credentials, tmp)
    made.s3.create_bucket(**PHOTOS)
    return made


@pytest.fixture
def heard(move):
    """Gives a function that returns the keys of the bucket's events so far."""
    hook = Receiver()
    move.new.cli("event", "target", "add", "hook", "--url", f"http://127.0.0.1:{hook.port}/")
    move.s3.put_bucket_notification_configuration(**PHOTOS, NotificationConfiguration={"QueueConfigurations": [{
        "QueueArn": "arn:aws:sqs:::hook",
        "Events": ["s3:ObjectCreated:*", "s3:ObjectRemoved:*", "s3:ObjectTagging:*"]}]})
    yield lambda: [record["s3"]["object"]["key"] for *_, body in list(hook.messages)
                   for record in json.loads(body).get("Records", [])]
    hook.stop()


def test_the_start_warns_of_events_for_old_objects(move, heard):
    assert "--no-events" in move("start")
    eventually(lambda: heard() == ["old"], timeout=120)


def test_only_the_writes_of_clients_raise_events_with_no_events(old, move, heard):
    old.put("parts", b"123456", parts=2)
    old.put("hidden", None)
    gone = old.put("gone", b"1")
    assert "--no-events requires start" in move("status", "--no-events", ok=False)
    assert "--no-events" not in move("start", "--no-events")
    move.look()
    old.remove(gone)
    old.versions["old"][0].tags = {"a": "b"}
    old.put("later", b"1")
    move.look()
    move.fetch()
    assert move.s3.get_object_tagging(**PHOTOS, Key="old")["TagSet"] and move.state()["no_events"]
    move.s3.put_object(**PHOTOS, Key="new", Body=b"1")
    eventually(lambda: "new" in heard(), timeout=120)
    assert heard() == ["new"]


def test_the_start_warns_if_the_data_will_not_fit(old, move):
    def needed():
        reply = move.new.raw().request("GET", path="/-/moves/source",
                                       query={"remote": "old", "bucket": "photos", "space": "true"})
        return json.loads(reply.body)["needed_bytes"]

    old.page = 1
    old.put("old", b"1234567")
    assert needed() == 18  # with the parity of 4+2
    old.admin["datausageinfo"] = {"lastUpdate": "2025-01-20T00:00:00Z",
                                  "bucketsUsageInfo": {"photos": {"size": 1 << 50}}}
    assert "it cannot finish until you free space" in move("start")
    assert "space" not in move("start")  # the catalogue knows better by now
