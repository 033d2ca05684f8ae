"""Goal: an erasure or a table names what it cannot know of a device, and waits for no record that a device has left behind.

Method: a real agent, and two stores with their own CAs.
"""
import concurrent.futures
import json

import pytest

from rig.edge.edge_agent import Device, enroll, versioned_bucket
from rig.edge.edge_device import tls_server
from rig.edge.edge_policy import give
from rig.remotes.site_group import Site, wait_until_synced
from rig.util import eventually


@pytest.fixture
def store():
    with tls_server() as started:
        versioned_bucket(started)
        yield started


@pytest.fixture
def other():
    with tls_server() as started:
        versioned_bucket(started)
        yield started


@pytest.fixture
def device(store, tmp_path):
    started = Device(tmp_path, store)
    yield started
    started.kill()


def run(store, *words, **more):
    return store.cli(*words, "--ca", store.tls_ca, **more)


def left(store, number=1):
    return json.loads(run(store, "erase", "show", str(number), "--json").stdout)["left"]


def test_objects_below_its_prefix_that_lack_its_mark_are_named(store, device):
    for key in device.key("early"), "elsewhere":
        store.boto.put_object(Bucket="sensors", Key=key, Body=b"x")
    device.give("late", b"x")
    device.flush()
    said = run(store, "erase", "s3://sensors", "--device", device.name, "--wait").stderr.decode()
    assert "Not erased: 1 versions below the device's prefix" in said and device.key("early") in said
    assert device.versions() == {"early": 1} and left(store)["unmarked_versions"] == 1


def test_an_erasure_by_prefix_covers_what_a_device_still_holds(store, device):
    give(device, {"gather": [{"wait": "24h"}]})
    device.give("r", b"1")
    assert b"devices" not in run(store, "erase", "s3://sensors/elsewhere/", "--recursive").stderr
    with concurrent.futures.ThreadPoolExecutor() as pool:
        erase = pool.submit(run, store, "erase", f"s3://sensors/{device.key('')}", "--recursive", "--wait-for-devices")
        eventually(lambda: device.name.encode() in run(store, "erase", "show", "2", check=False).stdout)
        eventually(lambda: device.flush() or erase.done())
    assert erase.result().stdout == b"erasure 2\nerasure 3\n" and not device.versions()


def test_the_devices_of_a_migrations_source_are_said_to_be_uncounted(store, other, tmp_path):
    (tmp_path / "secret").write_text(store.credentials[1])
    run(other, "remote", "add", "old", "--url", store.endpoint, "--remote-ca", store.tls_ca, "--access-key", store.credentials[0],
        "--secret-file", str(tmp_path / "secret"))
    run(other, "move", "start", "old")
    said = run(other, "erase", "s3://sensors", "--subject", "person=17", "--wait-for-devices").stderr.decode()
    assert f"Devices were not counted at: {store.endpoint}" in said


def test_a_record_is_skipped_once_its_device_has_reported_at_another_site(store, other, device):
    first, second = Site(store), Site(other)
    first.url, second.url = store.endpoint, other.endpoint
    second.join(first, "--ca", other.tls_ca, "--remote-ca", store.tls_ca)
    wait_until_synced(first, second)
    device.flush()
    device.stop()
    for site in store, other:
        run(site, "erase", "s3://sensors", "--subject", "person=17")
    device.store = other
    assert enroll(device.data, other.endpoint, device.code()).returncode == 0
    assert [left(site)["devices"] for site in (store, other)] == [2, 2], "an enrolment alone proves nothing"
    device.start()
    eventually(lambda: device.flush() or [left(site)["devices"] for site in (store, other)] == [0, 0], timeout=60)


def test_readings_fails_for_sealed_names_below_a_plain_folder(store, tmp_path):
    names = ["--names", str(tmp_path / "owner.key")]
    device = Device(tmp_path, store, rights=names)
    try:
        give(device, {"gather": [{"prefix": "t/"}]})
        device.give("t/now", b"21")
        device.flush()
    finally:
        device.kill()
    store.boto.put_object(Bucket="sensors", Key=f"blobs/{'a' * 64}/{'b' * 64}")
    gathered = [row["Key"] for row in store.boto.list_objects_v2(Bucket="sensors")["Contents"] if not row["Key"].startswith("blobs/")]
    store.boto.copy_object(Bucket="sensors", Key="2026/" + gathered[0], CopySource={"Bucket": "sensors", "Key": gathered[0]})
    for target, flags, code in ("", names, 1), ("2026/", [], 1), ("blobs/", [], 0):
        done = run(store, "readings", f"s3://sensors/{target}", "--identity", device.owner, *flags, check=False)
        assert (done.returncode, b"left out 1 object whose name looks sealed" in done.stderr) == (code, bool(code)), done.stderr
