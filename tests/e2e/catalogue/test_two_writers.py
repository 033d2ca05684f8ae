"""Goal: of requests that change one record at the same time, none undoes another.

Method: requests race at a store of two partitions. Each assertion holds for every order of them.
"""
import concurrent.futures
import json

import pytest

from rig.edge import edge_device
from rig.edge.edge_device import AGE

WRITERS = 8


@pytest.fixture(scope="module")
def store():
    with edge_device.tls_server(("--partitions", "2")) as s:
        s.client().create_bucket(Bucket="sensors")
        yield s


def race(store, path, bodies, **query):
    def post(body):
        return store.raw().request("POST", path=path, query=list(query.items()), body=json.dumps(body).encode())

    with concurrent.futures.ThreadPoolExecutor(WRITERS) as pool:
        return list(pool.map(post, bodies))


@pytest.mark.parametrize("name", ["a", "b", "c"])
def test_an_event_target_gets_one_secret_and_keeps_its_room(store, name):
    target = {"name": name, "url": f"{store.endpoint}/unused"}
    replies = race(store, "/-/events", [{**target, "room": 77}] + [target] * (WRITERS - 1))
    assert [reply.status for reply in replies] == [200] * WRITERS, replies[0].body
    assert sum(json.loads(reply.body)["secret"] != "" for reply in replies) == 1
    listed = json.loads(store.raw().request("GET", path="/-/events").body)["targets"]
    assert [t["room"] for t in listed if t["name"] == name] == [77]


@pytest.mark.parametrize("name", ["a", "b", "c"])
def test_one_request_creates_a_device(store, name):
    device = {"name": name, "bucket": "sensors", "prefix": f"{name}/", "recipients": [AGE]}
    replies = race(store, "/-/devices", [device] * WRITERS, new="true")
    assert sorted(reply.status for reply in replies) == [200] + [412] * (WRITERS - 1), replies[0].body
    assert all(b"already exists" in reply.body for reply in replies if reply.status == 412)


def test_every_policy_of_a_bucket_is_taken(store):
    policies = [{"version": 1, "bucket": "sensors", "rules": [{"name": f"rule{i}", "retention": {"maximum": "30d"}}]}
                for i in range(WRITERS)]
    replies = race(store, "/-/policy", policies)
    assert [reply.status for reply in replies] == [200] * WRITERS, replies[0].body
