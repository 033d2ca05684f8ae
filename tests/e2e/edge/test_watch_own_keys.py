"""Goal: a watched file never replaces the only copy of another, and still arrives once.

Method: a camera uses a name twice, with the same size and time, on each way to a store without versioning."""
import json
import os
import re
import shutil

import pytest

from rig import util
from rig.edge import edge_device, edge_gateway, odd_server, seal_reference
from rig.edge.edge_agent import Device, FakeDevice, S3Agent

odd = odd_server.odd
MIB = 1 << 20
OWN_KEY = r"clip~20231114T221320Z-[0-9a-f]{8}\.mp4"


@pytest.fixture(scope="module")
def store():
    with edge_device.tls_server() as s:
        s.boto = s.client()
        s.boto.create_bucket(Bucket="sensors")
        s.boto.put_bucket_policy(Bucket="sensors", Policy=json.dumps({"Version": "2012-10-17", "Statement": [
            {"Effect": "Deny", "Principal": "*", "Action": "s3:PutObject", "Resource": "arn:aws:s3:::sensors/*/refused"}]}))
        yield s


@pytest.fixture
def start(tmp_path):
    """Starts an agent of the given class on the folder `cam`."""
    agents = []

    def make(kind, *arguments, **more):
        (tmp_path / "cam").mkdir()
        agents.append(kind(tmp_path, *arguments, f"--watch={tmp_path / 'cam'}", **more))
        return agents[-1]

    yield make
    for agent in agents:
        agent.kill()


def film(agent, size=100, name="clip.mp4"):
    body, hidden = os.urandom(size), os.path.join(agent.folder, "cam", ".new")
    with open(hidden, "wb") as file:
        file.write(body)
    os.utime(hidden, (1700000000, 1700000000))
    os.rename(hidden, os.path.join(agent.folder, "cam", name))
    util.eventually(lambda: not os.listdir(os.path.dirname(hidden)))
    return body


def deliver(agent, *arguments):
    body = film(agent, *arguments)
    agent.flush()
    return body


def stored(store, agent, prefix):
    keys = [o["Key"] for o in store.boto.list_objects_v2(Bucket="sensors", Prefix=prefix).get("Contents", [])]
    return {key.removeprefix(prefix): seal_reference.open_envelope(agent.own, store.boto.get_object(Bucket="sensors", Key=key)["Body"].read())[1]
            for key in keys}


def assert_has_both(objects, first, second):
    assert objects.pop("clip.mp4") == first
    (key, body), = objects.items()
    assert re.fullmatch(OWN_KEY, key) and body == second


def at_other_store(start, store, tmp_path, *flags):
    prefix = tmp_path.name + "/"
    return start(S3Agent, f"https://127.0.0.1:{store.port}", "sensors", store.credentials, "--s3-ca", store.tls_ca, "--prefix", prefix, *flags), prefix


@pytest.mark.parametrize("way, size", [("batch", 100), ("parts", 300_000), ("past the spool", 4 * MIB),
                                       ("s3", 100), ("s3 parts", 5 * MIB), ("s3 past the spool", 4 * MIB)])
def test_a_later_file_gets_its_own_key(start, store, tmp_path, way, size):
    flags = ["--max-bytes=4MiB"] * ("past the spool" in way)
    if "s3" in way:
        agent, prefix = at_other_store(start, store, tmp_path, "--snowball", *flags)
    else:
        agent = start(Device, store, *flags)
        prefix = agent.key("")
    clips = deliver(agent, size), deliver(agent, size)
    assert_has_both(stored(store, agent, prefix), *clips)
    assert not store.boto.list_multipart_uploads(Bucket="sensors", Prefix=prefix).get("Uploads")


@pytest.mark.parametrize("way, size", [("batch", 100), ("parts", 300_000), ("s3", 100)])
def test_an_agent_that_has_forgotten_its_deliveries_stores_nothing_twice(start, store, tmp_path, way, size):
    """An older object that the store refuses keeps the device's floor down, or it would take itself for a copy."""
    agent, prefix = at_other_store(start, store, tmp_path) if way == "s3" else (start(Device, store), None)
    prefix = prefix or agent.key("")
    agent.stop()
    agent.flags += ["--hours", util.distant_hours()]
    agent.start()
    agent.put(f"sensors/{prefix}refused", b"")
    clips = film(agent, size), film(agent, size)
    agent.stop()
    shutil.copytree(tmp_path / "data/spool", tmp_path / "undelivered")
    for _ in range(2):
        shutil.copytree(tmp_path / "undelivered", tmp_path / "data/spool", dirs_exist_ok=True)
        agent.start()
        assert agent.status()["objects"] == 3
        agent.command("flush")
        assert agent.status()["objects"] == 1, agent.text()
        assert_has_both(stored(store, agent, prefix), *clips)
        agent.kill()


def test_the_own_key_is_sealed_like_any_name(start, store, tmp_path):
    owner = str(tmp_path / "owner.key")
    device = start(Device, store, rights=["--names", owner])
    deliver(device)
    deliver(device)
    listed = store.cli("ls", f"s3://sensors/{device.name}/", "--names", owner, "--ca", store.tls_ca, text=True).stdout
    assert "clip.mp4" in listed and re.search(OWN_KEY, listed)


def test_a_file_replaces_if_it_is_named_so_or_if_versioning_keeps_the_other(start, store):
    device = start(Device, store, "--watch-latest=latest.*", "--watch-replace=retired.*")
    for _ in range(2):
        newest = {name: film(device, 100, name) for name in ("latest.jpg", "retired.jpg", "index.m3u8")}
        device.flush()
    store.boto.put_bucket_versioning(Bucket="sensors", VersioningConfiguration={"Status": "Enabled"})
    try:
        for size in 100, 100, 300_000:
            newest["clip.mp4"] = deliver(device, size)
    finally:
        store.boto.put_bucket_versioning(Bucket="sensors", VersioningConfiguration={"Status": "Suspended"})
    assert stored(store, device, device.key("")) == newest


def test_a_cluster_without_conditions_in_batches_gets_uploads(start, tmp_path):
    """It refuses the flags, and obeys If-None-Match when an upload is completed."""
    def act_as_release_0_8(handler, path):
        def check_batch(handler, body):
            if any(o["flags"] > 3 for o in edge_gateway.read_batch(body)[1]):
                handler.answer(400, b'{"error":"batch: bad object header"}')
            else:
                handler.answer(200, gateway.batch(handler.device(), body))

        if "If-None-Match" in handler.headers and path[1:] in gateway.objects:
            return lambda handler, _: handler.answer(412, b"<Error><Code>PreconditionFailed</Code></Error>")
        return check_batch if path.endswith("/batch") else None

    gateway = edge_gateway.Gateway(tmp_path)
    gateway.fault = act_as_release_0_8
    try:
        device = start(FakeDevice, gateway)
        clips = deliver(device), deliver(device)
        assert_has_both({key.removeprefix("inbox/"): device.open(gateway.newest(key)) for key in gateway.objects}, *clips)
    finally:
        gateway.stop()


@pytest.mark.parametrize("refusal", [(412, "PreconditionFailed"), (501, "NotImplemented")])
def test_a_store_that_cannot_be_asked_gets_the_own_key_unless_the_condition_holds(start, odd, refusal):
    odd_server.Odd.script = [refusal]
    deliver(start(S3Agent, odd, "sensors", ("key", "secret")))
    (first, _, condition, _), (second, _, none, _) = odd_server.Odd.seen
    assert first == "/sensors/clip.mp4" and condition["If-None-Match"] == "*"
    assert re.fullmatch("/sensors/" + OWN_KEY, second) and "If-None-Match" not in none
