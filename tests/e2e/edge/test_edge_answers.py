"""Goal: an agent lets go of an object only when an S3 store has shown that it holds it.

Method: a store in memory gives the answers of real stores, proxies and login pages.
"""
import hashlib

import pytest

from rig import util
from rig.edge.edge_agent import S3Agent
from rig.s3.scripted_store import ScriptedStore, error

PAGE = b"<!doctype html><html>Sign in</html>"
LARGE = util.blob(5 << 20)


@pytest.fixture
def store():
    with ScriptedStore() as s:
        yield s


@pytest.fixture
def make(tmp_path, store):
    agents = []

    def start(*flags):
        agents.append(S3Agent(tmp_path, store.url, "box", ("A", "S"), "--hours",
                              util.distant_hours(), *flags))
        return agents[-1]

    yield start
    for agent in agents:
        agent.kill()


@pytest.mark.parametrize("flags", [(), ("--snowball",)])
def test_no_answer_but_a_confirmation_takes_an_object(make, store, flags):
    agent = make(*flags)
    agent.give("k", b"21.5")
    for answer, said in [
        ((200, PAGE, {}), "200 without an ETag"),
        ((200, PAGE, {"ETag": 'W/"1"'}), "200 with a page"),
        ((200, b"", {"ETag": f'"{"0" * 32}"'}), "200 with the ETag of other bytes"),
        (error(200, "InternalError"), "200 InternalError"),
        (error(400, "RequestTimeout"), "400 RequestTimeout"),
        (error(400, "AuthorizationHeaderMalformed"), "400 AuthorizationHeaderMalformed"),
        (error(400, "XMinioAdminBucketQuotaExceeded"), "400 XMinioAdmin"),
    ]:
        store.instead = lambda *request, answer=answer: answer
        for _ in range(3):
            assert said in agent.command("flush").stderr
        assert agent.status()["objects"] == 1
    store.instead = lambda *request: None
    agent.flush()
    assert agent.opened(store.objects["box/k"]) == b"21.5"


def test_a_page_is_no_deletion(make, store):
    agent = make()
    store.instead = lambda *request: (200, PAGE, {})
    assert agent.ask("DELETE", "/box/k")[0] == 204
    assert "200 with a page" in agent.command("flush").stderr
    assert agent.status()["objects"] == 1


def test_an_upload_in_parts_needs_its_result(make, store):
    agent = make()
    agent.give("large", LARGE)
    for body in b"", b'<?xml version="1.0"?>\n ', error(200, "InternalError")[1]:
        store.instead = lambda method, target, body=body: (
            method == "POST" and "uploadId" in target and (200, body, {}))
        assert "the store answered 200" in agent.command("flush").stderr
    store.instead = lambda *request: None
    agent.flush()
    assert agent.opened(store.objects["box/large"]) == LARGE


@pytest.mark.parametrize("stored", [
    lambda body: {"ETag": f'"{hashlib.sha1(body).hexdigest()[:32]}"',
                  "x-amz-server-side-encryption": "aws:kms"},
    lambda body: {"ETag": f'"{hashlib.sha1(body).hexdigest()}-1"'},
], ids=["kms", "opaque"])
def test_an_etag_need_not_be_an_md5(make, store, stored):
    agent = make()
    store.stored = stored
    sent = {"small": b"21.5", "large": LARGE}
    for key, body in sent.items():
        agent.give(key, body)
    agent.flush()
    assert {key: agent.opened(store.objects["box/" + key]) for key in sent} == sent


def test_an_error_that_repeats_is_logged_less_and_less(make, store):
    agent = make()
    store.instead = lambda *request: error(503, "SlowDown")
    agent.give("k", b"21.5")
    for _ in range(20):
        agent.command("flush")
    assert agent.text().count("delivery failed") == len(store.seen).bit_length()
