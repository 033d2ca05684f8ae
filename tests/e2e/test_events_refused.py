"""Goal: an event that its target refuses holds up no other, and stays until an
operator retries or drops it. A target that refuses for any other reason keeps
its queue. `godwit status` reports both.

Method: an HTTP endpoint that refuses messages by their content.
"""
import json

import pytest

from brokers import Flow, wait
from mistakes import alarms
from receiver import Receiver


class Picky(Receiver):
    """It answers `status` to the messages that contain `word`."""
    word, status = b"wrong-", 422

    def take(self, path, headers, body):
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
    hook.word = None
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
