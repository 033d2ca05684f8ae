"""Goal: a request that began before drives were replaced, or came back, ends with the truth. P3.

Method: one server with six drives. Uploads and downloads go on only when the test says so."""
import os

import pytest

from rig.s3.multipart_calls import complete, create
from rig.s3.s3http import read_reply
from rig.s3.stepwise import Upload, chunks_of
from rig.storage.drive_loss import destroy
from rig.storage.mirrored import Mirrored
from rig.storage.mistakes import status
from rig.util import MIB, blob, eventually

BODY = blob(20 * MIB)  # of which a server has stored chunks when it has read all but the last byte


@pytest.fixture
def s(tmp_path):
    server = Mirrored(tmp_path)
    assert server.raw().request("PUT", "bkt").status == 200
    yield server
    server.close()


def working_ids(s):
    return {row["path"]: row["id"] for row in status(s)["drives"] if row["state"] == "up"}


def replace_disks(s, *numbers):
    """All of them fail together, and then empty ones take their places."""
    paths = [s.drives[number] for number in numbers]
    for path in paths:
        destroy(path)
    eventually(lambda: working_ids(s).keys().isdisjoint(paths), timeout=90)
    for path in paths:
        os.mkdir(path)
    eventually(lambda: working_ids(s).keys() >= set(paths), timeout=90)


def begin_upload(s):
    upload = Upload(s.raw(), "bkt", "put", BODY)
    upload.send(len(BODY) - 1)
    eventually(lambda: all(row["live_bytes"] > MIB for row in status(s)["drives"]), timeout=90)
    return upload


def begin_multipart(s):
    upload = create(s.raw(), "bkt", "parts", ())
    return upload, send_part(s, upload)


def send_part(s, upload):
    reply = s.raw().request("PUT", "bkt", "parts", {"uploadId": upload, "partNumber": "1"}, body=BODY)
    assert reply.status == 200, reply
    return [(1, reply.headers["etag"])]


def assert_whole(s, key):
    assert s.raw().get("bkt", key).body == BODY
    assert {shard["state"] for chunk in chunks_of(s.raw(), "bkt", key) for shard in chunk["shards"]} == {"here"}


def test_uploads_outlast_three_replacements_one_after_the_other(s):
    upload, (multipart, parts) = begin_upload(s), begin_multipart(s)
    for number in range(3):
        replace_disks(s, number)
        s.await_well()
    upload.finish()
    assert complete(s.raw(), "bkt", "parts", multipart, parts).status == 200
    assert_whole(s, "put")
    assert_whole(s, "parts")


@pytest.mark.parametrize("is_paused", (False, True))
def test_uploads_that_have_lost_a_chunk_are_refused(s, is_paused):
    upload, (multipart, parts) = begin_upload(s), begin_multipart(s)
    if is_paused:
        s.cli("job", "pause", "mender")
    replace_disks(s, 0, 1, 2)
    if is_paused:
        eventually(lambda: "is not running" in status(s)["redundancy"]["says"])
    upload.send(1)
    with upload.socket:
        assert read_reply(upload.socket).status == 503
    assert s.raw().head("bkt", "put").status == 404
    refused = complete(s.raw(), "bkt", "parts", multipart, parts)
    assert refused.code == "InvalidPart" and b"upload it again" in refused.body, refused
    assert complete(s.raw(), "bkt", "parts", multipart, send_part(s, multipart)).status == 200
    assert_whole(s, "parts")
