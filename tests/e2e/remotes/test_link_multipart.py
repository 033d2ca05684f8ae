"""Goal (R3, R6): an object is replicated once, whatever parts it has here, and whatever ETag the
remote gives to parts. A replica with other bytes is not taken for a good one.

Method: a real agent and default settings, with real stores and with relays that imitate others.
"""
import contextlib
import json
import os
import re

import pytest

from model import peers
from model.machines import Shell
from rig import server
from rig.edge import edge_device
from rig.edge.edge_agent import Device, versioned_bucket
from rig.remotes import disguises
from rig.util import eventually, same_clock

MIB = 1 << 20
BUCKET = {"Bucket": "sensors"}


class OwnEtags(disguises.Plain):
    """A store that computes the ETag of parts in its own way. parts: the sizes of those that it got."""

    def __init__(self, behind):
        self.parts = []
        super().__init__(behind)

    def answer(self, request):
        if request.command == "PUT" and "partNumber" in request.query:
            self.parts.append(len(request.body))

    def edit(self, request, headers, body):
        if "-" in headers.get("etag", ""):
            headers["etag"] = '"own"'
        return re.sub(rb"[0-9a-f]{32}-\d+", b"own", body)


class Scene:
    """A store with a camera."""

    def __init__(self, stack, folder):
        self.stack, self.folder = stack, folder
        self.here = stack.enter_context(edge_device.tls_server())
        versioned_bucket(self.here)
        self.camera = Device(folder, self.here)
        stack.callback(self.camera.kill)

    def cli(self, *words, **more):
        return self.here.cli(*words, "--ca", self.here.tls_ca, **more)

    def link(self, port, keys):
        (self.folder / "secret").write_text(keys[1])
        self.cli("remote", "add", "far", "--url", f"http://127.0.0.1:{port}", "--access-key", keys[0],
                 "--secret-key-file", str(self.folder / "secret"), "--accept", "ids,times")
        self.cli("link", "add", "sensors", "far")

    def link_to_godwit(self, disguise=None):
        """Returns a client of the other store, and the relay before it."""
        there = self.stack.enter_context(contextlib.closing(server.Server()))
        versioned_bucket(there)
        relay = disguise and self.stack.enter_context(disguise(there.port))
        self.link((relay or there).port, there.credentials)
        return there.boto, relay

    def record(self, size):
        self.camera.give(str(size), os.urandom(size))
        self.camera.flush()
        return self.camera.key(str(size))

    def upload(self, *sizes):
        s3, where = self.here.boto, {**BUCKET, "Key": "parts"}
        where["UploadId"] = s3.create_multipart_upload(**where)["UploadId"]
        s3.complete_multipart_upload(**where, MultipartUpload={"Parts": [
            {"PartNumber": n, "ETag": s3.upload_part(**where, PartNumber=n, Body=os.urandom(size))["ETag"]}
            for n, size in enumerate(sizes, 1)]})
        return "parts"

    def state(self):
        return json.loads(self.cli("link", "ls", "--json", check=False).stdout)["links"][0]

    def status(self, key):
        return self.here.boto.head_object(**BUCKET, Key=key)["ReplicationStatus"]

    def first_attempt(self, key):
        """Returns why it has failed, or ""."""
        eventually(lambda: self.status(key) != "PENDING", timeout=120)
        return self.state()["trouble"]

    def assert_check_finds_nothing(self, count):
        self.cli("link", "check", "sensors")
        found = self.state()["check"]
        assert [found[name] for name in ("compared", "sent", "uncompared", "only_there")] == [count, 0, 0, 0]

    def assert_replicated(self, there):
        assert contents(there) == contents(self.here.boto)
        self.assert_check_finds_nothing(len(versions(there)))


def versions(s3):
    return [(row["Key"], row["VersionId"], row["ETag"]) for row in s3.list_object_versions(**BUCKET)["Versions"]]


def contents(s3):
    return [s3.get_object(**BUCKET, Key=key, VersionId=version)["Body"].read() for key, version, _ in versions(s3)]


@pytest.fixture
def scene(tmp_path):
    with contextlib.ExitStack() as stack:
        yield Scene(stack, tmp_path)


def test_a_godwit_keeps_the_parts_and_the_etag_of_a_recording(scene):
    there, _ = scene.link_to_godwit()
    assert scene.first_attempt(key := scene.record(3 * MIB)) == ""
    scene.assert_replicated(there)
    assert versions(there) == versions(scene.here.boto)
    assert there.head_object(**BUCKET, Key=key, PartNumber=1)["PartsCount"] == 4


def test_a_plain_store_gets_no_small_parts(scene):
    there, relay = scene.link_to_godwit(OwnEtags)
    assert scene.first_attempt(scene.record(3 * MIB)) == ""
    assert scene.first_attempt(scene.record(17 * MIB)) == ""
    assert scene.first_attempt(scene.upload(5 * MIB, 6 * MIB, 1)) == ""
    scene.assert_replicated(there)
    assert [size // MIB for size in relay.parts] == [3, 8, 8, 1, 5, 6, 0]
    assert "Uploads" not in there.list_multipart_uploads(**BUCKET)


def test_a_store_that_wants_equal_parts_gets_them(scene):
    class EqualParts(OwnEtags):
        def answer(self, request):
            if request.command == "POST" and "uploads" in request.query:
                self.parts.clear()
            if request.command == "POST" and len(set(self.parts[:-1])) > 1:
                return disguises.error(400, "InvalidPart")
            return super().answer(request)

    there, _ = scene.link_to_godwit(EqualParts)
    assert scene.first_attempt(scene.upload(5 * MIB, 6 * MIB, 1)) == ""
    scene.assert_replicated(there)


@pytest.mark.parametrize("wrong", [{"content-length": "1"}, {"x-amz-checksum-crc64nvme": "AAAAAAAAAAA="}])
def test_a_replica_that_was_assembled_wrongly_fails(scene, wrong):
    class Careless(OwnEtags):
        def edit(self, request, headers, body):
            if request.command == "HEAD" and "etag" in headers:
                headers.update(wrong)
            return super().edit(request, headers, body)

    scene.link_to_godwit(Careless)
    assert "another size or checksum" in scene.first_attempt(scene.record(3 * MIB))


def test_only_confirmed_parts_are_resumed_and_a_completion_is_not_repeated(scene):
    class LosesAnswers(OwnEtags):
        lost = set()

        def edit(self, request, headers, body):
            step = request.command, "uploadId" in request.query, request.query.get("partNumber")
            if step in {("PUT", True, "2"), ("POST", True, None)} - self.lost:
                self.lost.add(step)
                raise ConnectionResetError
            return super().edit(request, headers, body)

    there, relay = scene.link_to_godwit(LosesAnswers)
    key = scene.upload(5 * MIB, 1)
    eventually(lambda: scene.status(key) == "COMPLETED", timeout=120)
    scene.assert_replicated(there)
    assert (relay.parts, len(relay.lost)) == ([5 * MIB, 1, 1], 2)


@pytest.mark.parametrize("make, program", [("minio", "minio"), ("seaweedfs", "weed")])
def test_recordings_reach_a_real_store(scene, tmp_path, make, program):
    if not peers.find(program) or same_clock():
        pytest.skip(f"needs {program}, at the real date")
    with contextlib.chdir(tmp_path), Shell() as shell:
        peer = peers.start(shell, make)
        peer.make_bucket("sensors", "versioned")
        scene.link(peer.port, peer.keys)
        for size in 3 * MIB, 40 * MIB:
            assert scene.first_attempt(scene.record(size)) == ""
        assert sorted(peer.contents("sensors")) == sorted(contents(scene.here.boto))
        scene.assert_check_finds_nothing(2)
