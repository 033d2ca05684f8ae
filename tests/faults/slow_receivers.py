"""Goal: with default settings, all that Godwit sends gets through a line of 256 kbit/s, without a false alarm.

Method: each test has a network namespace of its own, which needs root. Once the data is ready, `tc tbf` slows its
loopback down, with a queue of two seconds as on a mobile line. A test takes a few minutes, and little processor time.

usage: tests/run.py tests/faults/slow_receivers.py
"""
import contextlib
import ctypes
import os
import pathlib
import sys

import pytest

sys.path.insert(0, os.path.join(os.path.dirname(__file__), ".."))
from model import peers  # noqa: E402
from model.machines import Daemon, Server, Shell, succeeded  # noqa: E402
from rig.events.receiver import Receiver  # noqa: E402
from rig.util import MIB, eventually  # noqa: E402

CLONE_NEWNET = 0x40000000
TO_FAR = ("<LifecycleConfiguration><Rule><Status>Enabled</Status><Filter/><Transition><Date>2020-01-01T00:00:00Z</Date>"
          "<StorageClass>FAR</StorageClass></Transition></Rule></LifecycleConfiguration>")


@pytest.fixture
def shell(tmp_path):
    if ctypes.CDLL(None).unshare(CLONE_NEWNET) != 0:
        pytest.skip("needs root")
    with contextlib.chdir(tmp_path), Shell() as made:
        made.must("ip link set lo up mtu 1500 gso_max_size 1500")
        yield made


@pytest.fixture
def here(shell):
    server = Server(shell, "here")
    server.options["tls"] = "auto"
    server.start()
    server.make_bucket("data", "versioned")
    return server


@pytest.fixture
def far(shell, here):
    peer = peers.start(shell, "godwit")
    peer.make_bucket("far", "versioned")
    here.order(f"remote add far --url {peer.url} --access-key {peer.keys[0]} "
               f"--secret-key-file {shell.write('secret', peer.keys[1])}")
    return peer


def slow_down(shell):
    shell.must("tc qdisc add dev lo root tbf rate 256kbit burst 16kb latency 2s")


def arrives(here, ready):
    eventually(ready, timeout=600, every=10)
    here.shell.must("tc qdisc del dev lo root")
    eventually(lambda: here.admin("status")["alarms"] == [], timeout=120)


def fill(store, bucket, *sizes):
    bodies = {f"{bucket}/{n}": os.urandom(size) for n, size in enumerate(sizes)}
    for path, body in bodies.items():
        assert succeeded(store.request("PUT", path, body=body))
    return bodies


def test_a_link(shell, here, far):
    here.order("link add data far/far")
    here.order("job pause links")
    bodies = fill(here, "data", 2 * MIB, *[50_000] * 40)
    slow_down(shell)
    here.order("job resume links")
    arrives(here, lambda: here.admin("links")["links"][0]["owed"] == 0)
    assert all(far.get(path.replace("data", "far")).body == body for path, body in bodies.items())


def test_a_storage_class(shell, here, far):
    far.make_bucket("class")
    here.order("class add FAR --remote far --bucket class")
    bodies = fill(here, "data", 2 * MIB, *[200_000] * 4)
    slow_down(shell)
    here.send("PUT", "data", {"lifecycle": ""}, body=TO_FAR)
    arrives(here, lambda: here.get("data").body.count(b">FAR<") == len(bodies))
    assert all(here.get(path).body == body for path, body in bodies.items())


def test_a_migration(shell, here, far):
    bodies = fill(far, "far", 2 * MIB, *[50_000] * 40)
    here.order("job pause move-names")
    here.order("move start far far")
    slow_down(shell)
    here.order("job resume move-names")
    arrives(here, lambda: (move := here.admin("moves")["moves"][0])["last"]["done_ms"] and not move["away_bytes"])
    assert all(here.get(path).body == body for path, body in bodies.items())


def test_a_backup_of_the_catalogue(shell, here, far):
    for n in range(1200):
        here.send("PUT", f"data/{n}", headers={"x-amz-meta-note": os.urandom(900).hex()})
    far.make_bucket("copy")
    here.order("job pause follow")
    here.order("catalogue follow far/copy")
    slow_down(shell)
    here.order("job resume follow")
    arrives(here, lambda: any(key.endswith("/head") for key in far.current_keys("copy")))


def test_a_webhook(shell, here):
    receiver = Receiver()
    shell.callback(receiver.stop)
    here.order(f"event target add hook --url http://127.0.0.1:{receiver.port}/")
    here.send("PUT", "data", {"notification": ""}, body=(
        "<NotificationConfiguration><QueueConfiguration><Queue>arn:aws:sqs:::hook</Queue>"
        "<Event>s3:ObjectCreated:*</Event></QueueConfiguration></NotificationConfiguration>"))
    here.order("job pause events")
    keys = {f"{n}{'é' * 500}" for n in range(300)}
    for key in keys:
        here.send("PUT", f"data/{key}")
    slow_down(shell)
    here.order("job resume events")
    arrives(here, lambda: {key for _, key in receiver.names()} == keys)


def test_a_device(shell, here):
    clip = os.urandom(3 * MIB)
    os.mkdir("card")
    pathlib.Path("card/clip").write_bytes(clip)
    code = here.order("edge enroll camera --bucket data --seal cluster").out.split()[-1]
    shell.must(f"godwit-edge enroll --data camera --gateway {here.url} --code {code}")
    slow_down(shell)
    Daemon(shell, "agent").spawn("godwit-edge run --data camera --listen 127.0.0.1:0 --watch card")
    arrives(here, lambda: succeeded(here.request("HEAD", "data/camera/clip")))
    assert here.get("data/camera/clip").body == clip
    assert "starting again" not in pathlib.Path("agent.log").read_text()
