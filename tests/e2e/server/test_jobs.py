"""Goal: an operator sees what a server does in the background, and can pause it.
Method: a store that is asked by the command line, and by what its jobs do.
"""
import json
import os
import threading
import time

import pytest

from rig import libraries
from rig.events.receiver import Receiver
from rig.remotes.moving import Move
from rig.server import Server
from rig.util import blob, eventually, preload


@pytest.fixture(scope="module")
def store():
    s = Server(flags=["--gc-interval", "200ms", "--gc-delay", "0s"])
    yield s
    s.close()


def jobs(store):
    listed = store.cli("job", "ls", "--json", text=True).stdout
    return {job["name"]: job for job in json.loads(listed)}


def test_each_job_says_what_it_does(store):
    listed = jobs(store)
    assert {"janitor", "mender", "recode", "lifecycle", "eraser", "events",
            "access-log", "audit"} <= listed.keys()
    assert all(job["purpose"] for job in listed.values())
    eventually(lambda: jobs(store)["janitor"]["rounds"] > 2)
    lines = store.cli("job", "ls", text=True).stdout.splitlines()
    assert len(lines) == len(listed) + 1


def test_a_paused_job_does_nothing_until_it_is_resumed(store):
    def garbage():
        status = store.cli("status", "--json", text=True).stdout
        return json.loads(status)["catalogue"]["garbage"]

    s3 = store.client()
    s3.create_bucket(Bucket="heap")
    s3.put_object(Bucket="heap", Key="a", Body=blob(100000))
    eventually(lambda: garbage() == 0)
    store.cli("job", "pause", "janitor")
    eventually(lambda: jobs(store)["janitor"]["state"] == "paused")
    rounds = jobs(store)["janitor"]["rounds"]
    s3.delete_object(Bucket="heap", Key="a")
    eventually(lambda: garbage() == 1)
    assert jobs(store)["janitor"]["rounds"] <= rounds + 1
    store.cli("job", "resume", "janitor")
    eventually(lambda: garbage() == 0)


def test_the_search_for_orphans_pauses_alone_or_with_the_janitor(store):
    def paused():
        return {name for name, job in jobs(store).items() if job["state"] == "paused"}

    for name, expected in (("janitor", {"janitor", "orphans"}), ("orphans", {"orphans"})):
        store.cli("job", "pause", name)
        eventually(lambda: paused() == expected)
        store.cli("job", "resume", name)
        eventually(lambda: paused() == set())


class Gate(Receiver):
    """Answers a message when the gate is open."""

    def __init__(self):
        self.gate = threading.Event()
        super().__init__()

    def take(self, *message):
        status = super().take(*message)
        self.gate.wait()
        return status


def test_paused_events_wait_though_their_target_has_time(store):
    target, s3 = Gate(), store.client()
    store.cli("event", "target", "add", "gate", "--url",
              f"http://127.0.0.1:{target.port}/")
    s3.create_bucket(Bucket="told")
    s3.put_bucket_notification_configuration(
        Bucket="told", NotificationConfiguration={"QueueConfigurations": [
            {"QueueArn": "arn:aws:sqs:us-east-1::gate",
             "Events": ["s3:ObjectCreated:*"]}]})
    target.wait(lambda: target.messages)  # the test event
    s3.put_object(Bucket="told", Key="a", Body=b"")
    store.cli("job", "pause", "events")
    target.gate.set()
    time.sleep(1)  # else it comes at once
    assert target.names() == []
    store.cli("job", "resume", "events")
    target.wait(target.names)
    target.stop()


def test_a_job_may_wake_one_whose_thread_has_not_started(store, make_server, tmp_path):
    library = libraries.build(os.path.join(os.path.dirname(__file__), "slow_start.c"), tmp_path)
    body = blob(100000)
    assert store.raw().request("PUT", "photos").status == store.raw().put("photos", "a", body).status == 200
    new = make_server()
    move = Move(new, store.endpoint, store.credentials, tmp_path)
    new.cli("job", "pause", "move-names")  # The restart ends the pause.
    move("start")
    assert new.stop() == 0
    new.env |= {"LD_PRELOAD": preload(library), "GODWIT_TEST_SLOW": "move-names"}
    new.start()
    move.wait(lambda state: state["last"]["number"] > 0 and state["away_bytes"] == 0)
    assert new.raw().get("photos", "a").body == body


@pytest.mark.parametrize("words, says", [
    (("pause", "cleaner"), 'there is no job "cleaner"'),
    (("pause", "timekeeper"), "timekeeper cannot be paused"),
    (("pause", "audit"), "audit cannot be paused"),
    (("stop", "janitor"), "expected ls, pause JOB or resume JOB"),
])
def test_what_cannot_be_is_refused_by_its_reason(store, words, says):
    result = store.cli("job", *words, check=False, text=True)
    assert result.returncode != 0
    assert says in result.stderr
