"""Goal: the admin API names a member of a request that is misspelt or has the wrong
type.

Method: signed requests to one server.
"""
import json

import pytest

from rig.s3.sigv4 import UNSIGNED
from rig.server import Server

TARGET = {"name": "hook", "url": "https://hook.invalid/"}


@pytest.fixture(scope="module")
def store():
    s = Server()
    yield s
    s.close()


def post(store, path, body):
    return store.raw().request("POST", path="/-/" + path, body=json.dumps(body).encode())


@pytest.mark.parametrize("path", [
    "users", "keys", "events", "remotes", "remotes/ca", "site", "providers/rules",
    "providers/test", "devices", "devices/groups"])
def test_a_misspelt_member_is_named(store, path):
    reply = post(store, path, {"nmae": "a"})
    assert reply.status == 400 and b"nmae" in reply.body
    reply = post(store, path, [])
    assert reply.status == 400 and b"must be a JSON object" in reply.body


@pytest.mark.parametrize("path, member", [
    ("events", "room"), ("remotes", "users"), ("site", "own_ca"),
    ("providers/test", "user")])
def test_a_member_of_the_wrong_type_is_named(store, path, member):
    reply = post(store, path, {member: ["a"]})
    assert reply.status == 400 and f"{member}: must be".encode() in reply.body


@pytest.mark.parametrize("room, taken", [(5, 5), ("6", 6), (None, 100000)])
def test_what_releases_accepted_is_accepted(store, room, taken):
    assert post(store, "events", {**TARGET, "room": room}).status == 200
    listed = json.loads(store.raw().request("GET", path="/-/events").body)
    assert listed["targets"][0]["room"] == taken


def post_in_chunks(store, path, body, **query):
    return store.raw().request("POST", path="/-/" + path, query=query, payload=UNSIGNED, extra=[("Transfer-Encoding", "chunked")],
                               body=b"%x\r\n%s\r\n0\r\n\r\n" % (len(body), body))


def test_a_chunked_body_is_not_taken_for_an_empty_one(store):
    deny = json.dumps({"Statement": [{"Effect": "Deny", "Action": "s3:*", "Resource": "arn:aws:s3:::payroll/*"}]})
    assert post_in_chunks(store, "groups", deny.encode(), name="guests").status == 200
    assert b"payroll" in store.raw().request("GET", path="/-/groups").body


def test_a_body_is_not_gathered_beyond_the_limit_of_documents(store):
    body = bytes(5 << 20)
    for reply in post_in_chunks(store, "users", body), store.raw().request("POST", path="/-/users", body=body):
        assert reply.code == "MaxMessageLengthExceeded"
