"""Goal: an event that its target refuses holds up no other, and stays until an
operator retries or drops it. A target that refuses for any other reason keeps
its queue. `godwit status` reports both.

Method: an HTTP endpoint that refuses messages by their content.
"""
import json

import pytest

from rig.events.brokers import Flow, wait
from rig.storage.mistakes import alarms
from rig.events.receiver import Receiver
from rig.util import eventually


class Picky(Receiver):
    """It answers `status` to the messages that contain `word`, until one contains `cure`."""
    word, status, cure = b"wrong-", 422, None

    def take(self, path, headers, body):
        if self.cure and self.cure in body:
            self.word = None
        self.script = [self.status] if self.word and self.word in body else []
        return super().take(path, headers, body)

    def keys(self):
        return [key for _, key in self.names()]


@pytest.fixture
def hook():
    made = Picky()
    yield made
    made.stop()


def flow_to(server, hook, name):
    flow = Flow(server, name, f"http://127.0.0.1:{hook.port}/")
    flow.drained()
    return flow


@pytest.mark.parametrize("status", [400, 413, 422])
def test_one_event_of_a_batch_is_set_aside(make_server, hook, status):
    flow = flow_to(make_server("--partitions", "1"), hook, "inbox")
    hook.status = status
    flow.server.cli("job", "pause", "events")
    flow.put(7, keys=["a", "b", "c", "wrong-1", "d", "a", "e"])
    flow.server.cli("job", "resume", "events")
    flow.drained()
    assert hook.keys() == ["a", "b", "c", "d", "a", "e"]
    assert [(e["key"], e["reason"]) for e in flow.refused()] == \
        [("wrong-1", f"it answered {status}")]


def test_a_500_is_an_events_fault_only_if_a_later_one_is_accepted(make_server, hook):
    flow = flow_to(make_server("--partitions", "1"), hook, "inbox")
    hook.word, hook.status = b'"wrong-1","size":0', 500
    flow.server.cli("job", "pause", "events")
    flow.put(6, keys=["a", "wrong-1", "wrong-1", "b", "b", "b"])
    flow.server.cli("job", "resume", "events")
    flow.drained()
    assert [(e["key"], e["reason"]) for e in flow.refused()] == [("wrong-1", "it answered 500")]
    assert [(r["s3"]["object"]["key"], r["s3"]["object"]["size"]) for r in hook.records()] == \
        [("a", 0), ("b", 0), ("wrong-1", 1), ("b", 0), ("b", 1), ("b", 2)]


def test_an_outage_that_ends_sets_nothing_aside(make_server, hook):
    """It ends with the request that tries a later event, and never affects test events."""
    flow = flow_to(make_server("--partitions", "1"), hook, "inbox")
    hook.word, hook.status, hook.cure = b"Records", 500, b'"later"'
    flow.put(1, keys=["first"])
    flow.fails("it answered 500")
    flow.put(1, keys=["later"])
    flow.drained()
    assert hook.keys() == ["later", "first", "later"] and not flow.refused()


def test_the_names_of_erased_objects_are_not_shown(make_server, hook):
    flow = flow_to(make_server("--partitions", "2"), hook, "inbox")
    flow.configure("<QueueConfiguration><Queue>arn:aws:sqs:::inbox</Queue><Event>s3:ObjectCreated:*"
                   "</Event><Event>s3:ObjectRemoved:*</Event></QueueConfiguration>")
    s3 = flow.server.client()
    for key in "wrong-ann", "wrong-bob/deleted", "wrong-carol", "wrong-kept":
        s3.put_object(Bucket="inbox", Key=key, Body=b"1", Metadata={"patient": key})
    s3.delete_object(Bucket="inbox", Key="wrong-bob/deleted")
    flow.drained()
    for words in (["s3://inbox/wrong-ann"], ["s3://inbox/wrong-bob/", "--recursive"],
                  ["s3://inbox", "--subject", "patient=wrong-carol"]):
        flow.server.cli("erase", *words, "--wait")
    flow.drained()
    assert sorted(e.get("key", "") for e in flow.refused()) == [""] * 6 + ["wrong-kept"]
    printed = flow.server.cli("event", "refused", "inbox").stdout
    assert printed.count(b"wrong-") == 1 and printed.count(b"(erased)") == 6

    hook.word = None  # the target must still learn of the deletions
    flow.server.cli("event", "retry", "inbox", "all")
    flow.drained()
    assert ("ObjectRemoved:Delete", "wrong-ann") in hook.names()


def test_an_operator_retries_and_drops(make_server, hook):
    server = make_server("--partitions", "3")
    flow = flow_to(server, hook, "inbox")
    keys = [f"wrong-{i}" for i in range(6)]
    flow.put(7, keys=[*keys, "good"])
    flow.drained()
    server.restart()
    flow.raw = server.raw()
    wait(lambda: alarms(server) == {"events-refused"}, "the alarm is raised")
    assert server.metrics()["godwit_events_refused"] == 6
    assert b"6 refused" in server.cli("event", "ls").stdout
    assert b"s3://inbox/wrong-3\n    it answered 422" in \
        server.cli("event", "refused", "inbox").stdout

    server.cli("event", "retry", "inbox", "all")  # they are refused again
    flow.drained()
    ids = {event["key"]: event["id"] for event in flow.refused()}
    assert sorted(ids) == keys
    hook.word = None
    server.cli("event", "drop", "inbox", ids["wrong-0"])
    server.cli("event", "retry", "inbox", ids["wrong-1"])
    flow.drained()
    assert hook.keys() == ["good", "wrong-1"]
    for words, says in ((("inbox", ids["wrong-0"]), b"has no refused event"),
                        (("inbox", "7"), b"id: expected all"),
                        (("other", "all"), b"no such target")):
        assert says in server.cli("event", "drop", *words, check=False).stderr
    assert server.cli("event", "retry", "inbox", "all").stdout == b"events queued again: 4\n"
    flow.drained()
    assert sorted(hook.keys()) == ["good", *keys[1:]]
    wait(lambda: not alarms(server), "the alarm ends")
    assert server.stop() == 0
    server.verify()


@pytest.mark.parametrize("status", [400, 403, 500])
def test_a_target_that_refuses_everything_keeps_its_queue(server, hook, status):
    flow = flow_to(server, hook, f"all-{status}")
    hook.word, hook.status = b"{", status
    flow.put(3, keys=["k"])
    flow.fails(f"it answered {status}")
    wait(lambda: "event-target-failing" in alarms(server), "the alarm is raised")
    told = server.cli("status", check=False)
    assert told.returncode == 1 and f"for all-{status} (it answered".encode() in told.stdout
    hook.cure = b"TestEvent" if status == 400 else b"Records"  # a test event follows a 400
    flow.drained()
    assert hook.keys() == ["k"] * 3 and not flow.refused()
    wait(lambda: not alarms(server), "the alarm ends")
    flow.remove()


def test_refused_events_are_limited_and_a_loss_is_reported(server, hook):
    flow = flow_to(server, hook, "small")

    def define():
        assert flow.raw.request("POST", path="/-/events", body=json.dumps({
            "name": "small", "url": f"http://127.0.0.1:{hook.port}/", "room": 1}).encode()
        ).status == 200

    define()
    flow.put(1, keys=["wrong-key"])
    flow.drained()
    flow.put(2, keys=["wrong-key"])
    flow.fails("too many refused events")
    assert [flow.state()[n] for n in ("refused", "waiting", "lost")] == [1, 1, 1]
    wait(lambda: alarms(server) == {"events-refused", "event-target-failing", "events-lost"},
         "the alarms are raised")
    server.cli("event", "drop", "small", "all")
    flow.drained()
    define()
    wait(lambda: alarms(server) == {"events-refused"}, "two alarms end")
    flow.remove()
    wait(lambda: not alarms(server), "the events go with their target")


def test_a_target_that_nothing_waits_for_is_not_failing(make_server, hook):
    """The author of the rule is removed, so the events are held, and no attempt can end the trouble."""
    server = make_server("--partitions", "1")
    hook.word, hook.status = b"{", 503
    server.cli("event", "target", "add", "inbox", "--url", f"http://127.0.0.1:{hook.port}/", "--users", "*")
    server.cli("mb", "s3://inbox")
    keys = json.loads(server.cli("user", "add", "ann", "--account", "root", "--attach", "readwrite", "--json").stdout)
    server.client(keys["access_key"], keys["secret_key"]).put_bucket_notification_configuration(
        Bucket="inbox", NotificationConfiguration={"QueueConfigurations": [
            {"QueueArn": "arn:aws:sqs:::inbox", "Events": ["s3:ObjectCreated:*"]}]})
    eventually(lambda: server.metrics()["godwit_event_targets_failing"] == 1)
    eventually(lambda: "event-target-failing" in alarms(server))
    server.cli("user", "rm", "/ann")
    eventually(lambda: "event-target-failing" not in alarms(server))
    assert server.metrics()["godwit_event_targets_failing"] == 0
