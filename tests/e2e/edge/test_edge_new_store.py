"""Goal: no store confirms an object of `--seal cluster` that it cannot open, and a device
gets to a new store with its whole backlog, as docs/operate/FLEET.md describes it.

Method: two real stores, and agents that deliver only at a flush."""
import contextlib
import json
import pathlib
import re
import shutil
import struct

import pytest

from rig import util
from rig.edge import edge_device
from rig.edge.edge_agent import Device, enroll, versioned_bucket, wait_for
from rig.server import run_godwit
from rig.storage.mirrored import lose_key_shares
from rig.util import MIB

BACKLOG = {"small": b"21.5", "medium": util.blob(100000), "large": util.blob(3 * MIB)}
REASON = "sealed for another cluster"


@pytest.fixture
def old():
    with edge_device.tls_server() as store:
        versioned_bucket(store)
        yield store


@pytest.fixture(scope="module")
def new():
    with edge_device.tls_server() as store:
        versioned_bucket(store)
        yield store


@pytest.fixture
def make_device(tmp_path):
    devices = []

    def make(store, *flags, seal="cluster"):
        """Returns a running device that holds BACKLOG."""
        d = Device(tmp_path, store, "--hours", util.distant_hours(), *flags, seal=seal)
        devices.append(d)
        d.recipient = re.search("age1[a-z0-9]+", pathlib.Path(d.owner).read_text()).group()
        give(d, BACKLOG)
        return d

    yield make
    for d in devices:
        d.kill()


def cli(store, *words):
    return store.cli(*words, "--ca", store.tls_ca, text=True).stdout


def give(d, objects):
    for name, body in objects.items():
        d.give(name, body)


def code_for(d, store, seal="cluster"):
    d.stop()
    d.store, d.url, d.seal = store, store.endpoint, seal
    return d.code()


def enrol(d, store, *flags, seal="cluster", as_released=False):
    """With @as_released, the identity says nothing of the backlog, as in release 0.5.0."""
    out = enroll(d.data, store.endpoint, code_for(d, store, seal), *flags)
    assert out.returncode == 0, out.stderr
    if as_released:
        path = pathlib.Path(d.data, "identity", "device.json")
        path.write_text(json.dumps({name: value for name, value in json.loads(
            path.read_text()).items() if not name.startswith("held_")}))
    d.start()
    return out.stderr


def stored(d):
    return {name: d.store.boto.get_object(Bucket="sensors", Key=d.key(name))["Body"].read()
            for name in d.versions()}


def flush(d):
    out = d.command("flush")
    assert out.returncode == 0, out.stderr


def flush_keeps(d, count):
    out, status = d.command("flush"), d.status()
    assert out.returncode == 1 and REASON in out.stderr, out.stderr
    assert status["objects"] == status["set_aside_objects"] == count
    assert REASON in status["set_aside_reason"]
    assert d.command("refused", "ls").stdout.count(REASON) == count


def test_a_backlog_follows_a_migration(make_device, old, tmp_path):
    d = make_device(old)
    (tmp_path / "secret").write_text(old.credentials[1])
    with edge_device.tls_server() as target:
        target.boto = target.client()
        cli(target, "remote", "add", "old", "--url", old.endpoint, "--remote-ca", old.tls_ca,
            "--access-key", old.credentials[0], "--secret-file", tmp_path / "secret")
        cli(target, "move", "start", "old")
        util.eventually(lambda: "ready" in cli(target, "move", "status"))
        cli(target, "move", "cutover", "old", "--frozen")
        code = code_for(d, target)
        out = enroll(d.data, d.url, code)
        assert out.returncode == 1 and "cannot open 3 undelivered objects" in out.stderr
        d.start()
        flush(d)
        d.stop()
        assert enroll(d.data, d.url, code).returncode == 0
        d.start()
        d.give("later", b"22")
        flush(d)
        util.eventually(lambda: target.cli("move", "end", "old", "--ca", target.tls_ca,
                                           check=False).returncode == 0)
        old.stop()
        assert stored(d) == {**BACKLOG, "later": b"22"}


@pytest.mark.parametrize("seal", ["cluster", "end-to-end"])
def test_kept_objects_let_later_ones_pass_and_can_go_back(make_device, old, new, tmp_path, seal):
    d = make_device(old, "--local-read")
    (tmp_path / "policy").write_text('{"gather": [{"prefix": "temp/"}]}')
    cli(old, "edge", "policy", d.name, "--set", tmp_path / "policy")
    d.stop()
    d.start()
    wait_for(lambda: d.status()["policy_version"] > 0)
    d.give("temp/now", b'{"celsius":19}')
    assert "stay on the device" in enrol(d, new, "--backlog", "move", seal=seal)
    give(d, {"small": b"newer", "large": util.blob(MIB)})
    flush_keeps(d, 4)
    d.kill()
    d.start()
    flush_keeps(d, 4)
    assert d.versions() == {"small": 1, "large": 1}
    util.eventually(lambda: REASON in cli(new, "edge", "show", d.name))

    assert "cannot open" not in enrol(d, old)
    flush(d)
    arrived = stored(d)
    gathered, = set(arrived) - set(BACKLOG)
    assert b'"celsius":19' in arrived.pop(gathered) and arrived == BACKLOG
    cli(old, "cp", f"s3://sensors/{d.key('medium')}", tmp_path / "copy")
    cli(new, "cp", tmp_path / "copy", f"s3://sensors/{d.key('medium')}")
    enrol(d, new, seal=seal)
    assert stored(d)["medium"] == BACKLOG["medium"]


def skip_ids(d, count):
    """Raises the next id in both slots of the cursor (edge-agent/spool/spool_cursor.c)."""
    path = pathlib.Path(d.data, "spool", "cursor")
    data = bytearray(path.read_bytes())
    for at in 0, 4096:
        struct.pack_into("<Q", data, at + 32, struct.unpack_from("<Q", data, at + 32)[0] + count)
        head, more = data[at + 8:at + 96], data[at + 104:at + 232]
        struct.pack_into("<I", data, at + 4, edge_device.crc32c(head))
        struct.pack_into("<I", data, at + 100, edge_device.crc32c(head + more))
    path.write_bytes(data)


def test_kept_objects_do_not_stop_delivery_after_a_million_more(make_device, old, new):
    d = make_device(old)
    enrol(d, new, "--backlog", "move")
    d.give("first", b"1")
    flush_keeps(d, 3)
    for name, body in BACKLOG.items():
        d.stop()
        skip_ids(d, 1 << 21)
        d.start()
        d.give(name, body)
        flush_keeps(d, 3)
    assert json.loads(pathlib.Path(d.data, "sync.json").read_text())["sequence"] > 1 << 22
    assert stored(d) == {"first": b"1", **BACKLOG}


def test_the_store_refuses_what_a_released_agent_sends(make_device, old, new):
    d = make_device(old)
    enrol(d, new, "--backlog", "move", as_released=True)
    d.give("later", b"22")
    flush_keeps(d, 3)
    assert stored(d) == {"later": b"22"}
    assert d.status()["sent_bytes"] < len(BACKLOG["large"])  # Its first part was refused.
    enrol(d, old, as_released=True)
    flush(d)
    assert stored(d) == BACKLOG


def test_an_end_to_end_backlog_arrives_at_another_store(make_device, old, new):
    d = make_device(old, seal="end-to-end")
    assert "cannot open" not in enrol(d, new)
    flush(d)
    d.proper(BACKLOG)


def test_the_store_remembers_the_owners_key_for_a_released_agent(make_device, old, new):
    d = make_device(old, seal="end-to-end")
    enrol(d, new, as_released=True)
    flush_keeps(d, 3)
    for seal in "end-to-end", "cluster", "cluster":
        code_for(d, new, seal)
    d.start()
    flush(d)
    d.proper(BACKLOG)


def test_a_damaged_envelope_is_not_completed(new, tmp_path):
    with contextlib.closing(edge_device.Device(new, "raw", "sensors", "--seal", "cluster")) as d:
        (tmp_path / "k").write_bytes(BACKLOG["medium"])
        run_godwit("seal", tmp_path / "k", "-r", *d.identity["settings"]["recipients"])
        created = d.ask("POST", "/sensors/raw/k?uploads")[1].decode()
        path = "/sensors/raw/k?uploadId=" + re.search("<UploadId>(.*?)<", created)[1]
        cut = (tmp_path / "k.sealed").read_bytes()[:-1]
        assert d.ask("PUT", path + "&partNumber=1", cut)[0] == 200
        status, answer = d.ask(
            "POST", path, "<CompleteMultipartUpload><Part><PartNumber>1</PartNumber>"
            f"<ETag>{util.etag(cut)}</ETag></Part></CompleteMultipartUpload>")
    assert status == 400 and b"InvalidRequest" in answer and b"envelope" in answer
    assert new.boto.list_objects_v2(Bucket="sensors", Prefix="raw/")["KeyCount"] == 0


def test_a_file_that_bypasses_the_spool_passes_a_kept_version(make_device, old, new, tmp_path):
    (tmp_path / "card").mkdir()
    d = make_device(old, "--max-bytes", "8MiB", "--watch", tmp_path / "card")
    enrol(d, new, "--backlog", "move")
    film = util.blob(9 * MIB)
    (tmp_path / "film").write_bytes(film)
    (tmp_path / "film").rename(tmp_path / "card" / "large")
    flush_keeps(d, 3)
    assert stored(d) == {"large": film}


def test_the_devices_own_recipient_is_end_to_end(make_device, new):
    d = make_device(new, "--recipient", edge_device.AGE)
    flush(d)
    assert [body[:4] for body in stored(d).values()] == [b"GWSE"] * 3


def test_no_age_file_is_sealed_to_a_cluster(make_device, new):
    d = make_device(new, "--format", "age")
    flush(d)
    assert stored(d) == BACKLOG


def test_keys_outlast_a_rotation_and_a_restore_but_not_an_old_snapshot(make_device, old, tmp_path):
    d = make_device(old)
    old.stop()
    util.run("cp", "-a", "--sparse=always", old.data, str(tmp_path / "snapshot"))
    old.start()
    cli(old, "catalogue", "backup", "--output", tmp_path / "backup")
    cli(old, "kms", "rotate", "s3")
    assert "cannot open" not in enrol(d, old)
    d.give("to-the-second-key", b"2")
    old.stop()
    assert run_godwit("catalogue", "restore", "--data", old.data, "--from", tmp_path / "backup",
                      "--force").returncode == 0
    old.start()
    assert "cannot open" not in enrol(d, old)
    old.stop()
    shutil.rmtree(old.data)
    util.run("mv", str(tmp_path / "snapshot"), old.data)
    old.start()
    assert "objects=1" in enrol(d, old, "--backlog", "move")
    flush_keeps(d, 1)
    assert stored(d) == BACKLOG


def test_a_backlog_waits_for_a_lost_root_key(make_device, old):
    d = make_device(old)
    old.stop()
    key_file = pathlib.Path(old.data, "master.key")
    lost = key_file.read_text()
    key_file.unlink()
    lose_key_shares(old)
    old.flags += ["--master-key", "none"]
    old.start()
    del old.flags[-2:]
    assert "enrol it again" in old.cli("kms", "root", "rotate", "--accept-loss", "--ca", old.tls_ca, text=True).stderr
    d.code()  # The device still reports the lost key, but its settings now have another.
    flush_keeps(d, 3)
    util.eventually(lambda: b"device-key-lost" in
                    old.cli("status", "--json", "--ca", old.tls_ca, check=False).stdout)
    key_file.write_text(key_file.read_text() + lost)
    old.restart()
    d.flush()
    assert stored(d) == BACKLOG
    assert b"device-key-lost" not in old.cli("status", "--json", "--ca", old.tls_ca, check=False).stdout
