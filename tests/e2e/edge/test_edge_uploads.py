"""Goal: an agent's uploads end, and one that does not holds up no other.

Method: a store in memory refuses, loses or delays what the test chooses.
"""
import hashlib
import re

import pytest

from rig import util
from rig.edge.edge_agent import S3Agent
from rig.s3.scripted_store import ScriptedStore, error

LARGE = util.blob(6 << 20)  # two parts


@pytest.fixture
def store():
    with ScriptedStore() as s:
        yield s


@pytest.fixture
def make(tmp_path, store):
    agents = []

    def start(*flags):
        agents.append(S3Agent(tmp_path, store.url, "box", ("A", "S"), "--hours", util.distant_hours(), *flags))
        return agents[-1]

    yield start
    for agent in agents:
        agent.kill()


def parts_sent(store):
    return [int(number) for _, target in store.seen for number in re.findall(r"partNumber=(\d+)", target)]


def flush_until(agent, condition):
    util.eventually(lambda: agent.command("flush") and condition())


@pytest.mark.parametrize("is_same", [True, False])
def test_an_upload_resumes_although_etags_are_no_md5(make, store, is_same):
    agent = make()
    store.stored = lambda body: {"ETag": hashlib.sha1(body).hexdigest()[:32], "x-amz-server-side-encryption": "aws:kms"}
    store.instead = lambda method, target: "partNumber=2" in target and error(503, "SlowDown")
    agent.give("clip", LARGE)
    assert "SlowDown" in agent.command("flush").stderr
    agent.kill()
    [(etag, part)] = store.parts.items()
    listing = (f"<ListPartsResult><Part><PartNumber>1</PartNumber><ETag>{etag if is_same else '0' * 32}</ETag>"
               f"<Size>{len(part)}</Size></Part></ListPartsResult>")
    store.instead = lambda method, target: method == "GET" and (200, listing.encode(), {})
    agent.start()
    agent.flush()
    assert parts_sent(store).count(1) == (1 if is_same else 2)
    assert agent.opened(store.objects["box/clip"]) == LARGE


def test_an_upload_with_many_listed_parts_resumes_without_a_flush(make, store):
    agent = make()
    store.instead = lambda method, target: "partNumber=2" in target and error(503, "SlowDown")
    agent.give("clip", LARGE, x_godwit_class="9")
    util.eventually(lambda: 2 in parts_sent(store))
    agent.kill()
    [first] = store.parts.values()
    pieces = [first[at:at + 1000] for at in range(0, 200000, 1000)]
    store.parts = {hashlib.md5(piece).hexdigest(): piece for piece in pieces}
    listing = "".join(f"<Part><PartNumber>{number}</PartNumber><ETag>{etag}</ETag><Size>1000</Size></Part>"
                      for number, etag in enumerate(store.parts, 1))
    store.instead = lambda method, target: method == "GET" and (200, f"<ListPartsResult>{listing}</ListPartsResult>".encode(), {})
    agent.start()
    assert agent.opened(util.eventually(lambda: store.objects.get("box/clip"))) == LARGE


def test_an_upload_pauses_outside_the_hours(make, store):
    """Only a flush sends anything at this hour, and a failure ends the flush."""
    agent = make()
    store.instead = lambda method, target: "partNumber=1" in target and error(503, "SlowDown")
    agent.give("clip", LARGE)
    assert "SlowDown" in agent.command("flush").stderr
    store.instead = lambda *request: None
    for i in range(3):  # An upload that may go would take a step before each of these.
        agent.give(f"alarm{i}", b"!", x_godwit_class="9")
        util.eventually(lambda i=i: f"box/alarm{i}" in store.objects)
    assert parts_sent(store) == [1]
    assert "outside the hours" in agent.status()["waiting_reason"]
    agent.flush()
    assert agent.opened(store.objects["box/clip"]) == LARGE


@pytest.mark.parametrize("body, step, answer, reason", [
    (b"1", "", error(403, "SignatureDoesNotMatch"), "SignatureDoesNotMatch"),
    (LARGE, "?uploads", error(403, "SignatureDoesNotMatch"), "SignatureDoesNotMatch"),
    (LARGE, "?partNumber=2", error(403, "QuotaExceeded"), "QuotaExceeded"),
    (LARGE, "?partNumber=2", error(404, "NoSuchUpload"), "keeps aborting the upload"),
], ids=["put", "create", "part", "lost"])
def test_an_object_that_does_not_arrive_holds_up_no_other(make, store, body, step, answer, reason):
    agent = make()

    def instead(method, target):
        if method == "GET":
            return 200, b"<ListPartsResult/>", {}
        return target.startswith("/box/bad" + step) and answer

    store.instead = instead
    agent.give("bad", body)
    agent.give("good", LARGE)
    flush_until(agent, lambda: "box/good" in store.objects and reason in agent.status().get("set_aside_reason", ""))
    assert agent.command("refused", "drop", "all").stdout == "objects dropped: 0\n"
    store.instead = lambda method, target: method == "GET" and instead(method, target)
    flush_until(agent, lambda: agent.status()["objects"] == 0)
    assert agent.opened(store.objects["box/bad"]) == body


@pytest.mark.parametrize("step", ["?uploads", "?partNumber=2"])
def test_a_file_that_does_not_arrive_holds_up_no_other(make, store, tmp_path, step):
    """Both files are too large for the spool."""
    folder = tmp_path / "clips"
    folder.mkdir()
    for name in "bad", "good":
        (folder / name).write_bytes(LARGE)
    store.instead = lambda method, target: (
        error(404, "NoSuchKey") if method == "HEAD" else target.startswith("/box/bad" + step) and error(403, "QuotaExceeded"))
    agent = make("--max-bytes=4MiB", f"--watch={folder}")
    flush_until(agent, lambda: "box/good" in store.objects)
    assert (folder / "bad").exists() and "QuotaExceeded" in agent.text()
    store.instead = lambda method, target: method == "HEAD" and error(404, "NoSuchKey")
    flush_until(agent, lambda: "box/bad" in store.objects)
    assert agent.opened(store.objects["box/bad"]) == LARGE


def test_an_object_that_was_there_before_does_not_show_that_archives_are_unpacked(make, store):
    agent = make()
    for i in range(5):
        agent.give(f"k{i}", b"%d" % i)
    store.stored = lambda body: {}  # The first object arrives, and the agent does not learn that.
    assert "without an ETag" in agent.command("flush").stderr
    agent.kill()

    def confirm(body):
        return {"ETag": hashlib.md5(body).hexdigest()}

    def look(key):
        return (200, b"", confirm(store.objects[key])) if key in store.objects else error(404, "NoSuchKey")

    store.stored, store.instead = confirm, lambda method, target: method == "HEAD" and look(target[1:])
    agent.flags.append("--snowball")
    agent.start()
    agent.flush()
    util.eventually(lambda: sorted(store.objects) == [f"box/k{i}" for i in range(5)])


@pytest.mark.parametrize("look", [error(404, "NoSuchKey"), error(403, "AccessDenied"), (200, b"", {"ETag": "0" * 32})],
                         ids=["absent", "unreadable", "older"])
def test_an_archive_that_stays_packed_delivers_nothing(make, store, look):
    agent = make("--snowball")
    store.instead = lambda method, target: method == "HEAD" and look
    for i in range(5):
        agent.give(f"k{i}", b"%d" % i)
    agent.flush()
    assert [agent.opened(store.objects[f"box/k{i}"]) for i in range(5)] == [b"%d" % i for i in range(5)]
    assert "does not show that it unpacks" in agent.text()
    if look[0] == 404:
        util.eventually(lambda: len(store.objects) == 5)


def test_a_local_read_obeys_if_unmodified_since(make):
    agent = make("--local-read")
    agent.give("k", b"1")
    modified = agent.ask("GET", "/box/k")[2]["Last-Modified"]
    old = {"If-Unmodified-Since": "Mon, 01 Jan 2001 00:00:00 GMT"}
    status, body, _ = agent.ask("GET", "/box/k", None, old)
    assert status == 412 and b"modified after that time" in body
    assert agent.ask("GET", "/box/k", None, {"If-Unmodified-Since": modified})[0] == 200
    assert agent.ask("GET", "/box/k", None, old | {"If-Match": "*"})[0] == 200
