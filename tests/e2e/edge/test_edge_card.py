"""Goal: a device gives up nothing for an error that passes, and goes on despite one that stays.

Method: an agent at a fake gateway, with a library that makes its reads and writes fail, and with a clock that skips.
"""
import datetime
import os
import pathlib
import re
import subprocess
import threading

import pytest

from rig import util
from rig.edge import edge_gateway
from rig.edge.edge_agent import GODWIT, FakeDevice, enroll
from rig.edge.edge_device import AGE, DENIED, crc32c
from rig.edge.edge_mqtt import Broker
from rig.edge.edge_parcels import Post, signed
from rig.edge.edge_updates import Offering, Owner
from rig.edge.failing_card import FailingCard
from rig.edge.skip_clock import SkipClock

KIB = 1024


@pytest.fixture(scope="module")
def libraries(tmp_path_factory):
    folder = tmp_path_factory.mktemp("libraries")
    return FailingCard(folder), SkipClock(folder)


class Device(FakeDevice):
    def __init__(self, folder, gateway, card, clock):
        self.card, self.clock = card, clock
        super().__init__(folder, gateway)

    def arguments(self):
        env = self.card.env() | self.clock.env()
        env["LD_PRELOAD"] = f"{self.card.library} {env['LD_PRELOAD']}"
        return ["env", *(f"{name}={value}" for name, value in env.items()), *super().arguments()]

    def restart(self, *flags):
        self.stop()
        self.flags = list(flags)
        self.start()

    def stored(self):
        return {key: self.open(versions[-1][1]) for key, versions in self.gateway.objects.items()}


@pytest.fixture
def device(tmp_path, libraries):
    gateway = edge_gateway.Gateway(tmp_path)
    d = Device(tmp_path, gateway, *libraries)
    yield d
    d.card.mend()
    d.process.kill()
    d.process.wait()
    gateway.stop()


# ---- the policy ----

NOWHERE = ("--gateway", "https://127.0.0.1:1")
READING, REDACTED = b'{"t":1,"gps":2}', b'{"t":1}'


def redact(device):
    device.gateway.order_policy(5, {"redact": {"json": ["gps"]}})
    device.flush()
    device.wait(lambda: device.status()["policy_version"] == 5)


@pytest.mark.parametrize("name", ["policy.json", "policy-copy.json"])
def test_either_copy_of_the_policy_serves_and_repairs_the_other(device, name):
    redact(device)
    device.stop()
    copy = pathlib.Path(device.data, name)
    whole = copy.read_bytes()
    copy.write_bytes(whole.replace(b"gps", b"gqs"))
    device.restart(*NOWHERE)
    assert (device.status()["policy_version"], copy.read_bytes()) == (5, whole)


@pytest.mark.parametrize("way_out", ["the store", "the card"])
def test_without_its_policy_an_agent_takes_nothing(device, tmp_path, way_out):
    redact(device)
    device.stop()
    folder = tmp_path / "camera"
    folder.mkdir()
    (folder / "a.json").write_bytes(READING)
    device.card.fail("unreadable", "/policy")
    device.gateway.stop()
    device.restart("--watch", str(folder))
    for method in "PUT", "DELETE":
        status, text, _ = device.ask(method, "/inbox/b", READING if method == "PUT" else None)
        assert status == 503 and b"the saved policy cannot be read" in text
    assert "the saved policy cannot be read" in device.status()["policy_error"]
    assert "the saved policy cannot be read" in device.command("flush").stderr
    if way_out == "the card":
        device.card.mend()
        device.clock.skip(10)
        device.wait(lambda: device.status()["policy_version"] == 5)
    device.gateway.start(device.gateway.port)
    device.flush()
    assert list(device.stored().values()) == [REDACTED]
    assert "policy_error" not in device.status()


def test_a_damaged_policy_that_the_store_has_not_either_is_forgotten(device):
    device.stop()
    pathlib.Path(device.data, "policy.json").write_text("{")
    device.start()
    device.flush()
    device.restart(*NOWHERE)
    device.put("inbox/a", READING)


# ---- the start ----

def test_an_agent_with_a_faulty_cipher_does_not_start(device):
    device.stop()
    before = device.spool()
    device.card.fail("cipher")
    out = subprocess.run(device.arguments(), capture_output=True, text=True, timeout=60)
    assert out.returncode == 1 and "fails its known-answer test for ChaCha20-Poly1305" in out.stderr
    assert device.spool() == before


def test_a_folder_that_has_worked_is_only_down_without_inotify(device, tmp_path):
    folder = tmp_path / "camera"
    folder.mkdir()
    device.restart("--watch", str(folder))
    (folder / "a").write_bytes(b"a")
    device.card.fail("inotify")
    device.restart("--watch", str(folder))
    assert "inotify is not available" in device.status()["source_error"]
    (folder / "b").write_bytes(b"b")
    device.flush()
    assert sorted(device.stored().values()) == [b"a", b"b"]
    device.card.mend()
    device.flush()
    assert device.status()["sources_down"] == 0


def test_a_device_without_a_clock_believes_only_the_time_that_it_has_counted(device):
    def serve(days_from_now):
        start = datetime.datetime.now(datetime.UTC) + datetime.timedelta(days_from_now - 10)
        gateway.context.load_cert_chain(gateway.ca.server(start=start, days=10))
        device.restart()
        device.put("inbox/a", b"a")
        return device.command("flush")

    gateway = device.gateway
    gateway.ahead = 200 * 86400
    device.card.fail("clock")
    assert serve(300).returncode == 0
    assert serve(20).returncode == 0  # The store's word alone ends no certificate.
    device.clock.skip(30 * 86400)
    refusal = serve(20).stderr
    device.clock.skip(-30 * 86400)  # Other tests share this clock.
    assert "has expired" in refusal


# ---- the agent's own files ----

def test_an_unreadable_parcel_brings_back_no_retired_key(device, tmp_path):
    owner = Owner(tmp_path)
    device.restart("--update-key", owner.public)
    Post(device.gateway).offer(signed(owner, 5, {}, [AGE]), {})
    device.flush()
    device.wait(lambda: device.status()["recipients"] == [AGE])
    device.card.fail("unreadable", "/parcel$")
    device.restart(*NOWHERE)
    assert device.status()["recipients"] == [AGE]
    device.stop()
    pathlib.Path(device.data, "parcel").touch()  # So an older agent leaves the copy behind.
    out = subprocess.run(device.arguments(), capture_output=True, text=True, timeout=60)
    assert out.returncode == 1 and "parcel: read: Input/output error" in out.stderr


def test_a_parcel_counts_for_its_own_enrolment_whatever_the_number(device, tmp_path):
    owner = Owner(tmp_path)
    device.restart("--update-key", owner.public)
    Post(device.gateway).offer(signed(owner, 5, {}, [AGE]), {})
    device.flush()
    device.wait(lambda: device.status()["recipients"] == [AGE])
    path = pathlib.Path(device.data, "parcel")
    text, written_ns = path.read_bytes(), path.stat().st_mtime_ns
    path.write_bytes(b"3" + text[1:])
    os.utime(path, ns=(written_ns, written_ns))
    device.restart(*NOWHERE)
    assert device.status()["recipients"] == [AGE]
    device.stop()
    path.write_bytes(text)
    buyer = re.search("age1[a-z0-9]+", util.run(GODWIT, "identity", "create", "--output", str(tmp_path / "buyer")).stdout)[0]
    device.gateway.numbers = 0  # Another store can give the same number.
    device.gateway.settings["recipients"] = [buyer]
    assert enroll(device.data, device.gateway.url, device.gateway.code()).stderr == f"seals to {buyer}\n"


def test_an_unreadable_memory_is_restored(device):
    device.gateway.ahead = 3600
    device.flush()
    device.restart(*NOWHERE)
    skew = device.status()["skew_ms"]
    device.card.fail("unreadable", "/sync.json$")
    device.restart(*NOWHERE)
    assert device.status()["skew_ms"] == skew != 0


def record(device):
    device.gateway.order_policy(5, {"keep": [{"prefix": "cam/", "size": "16MiB"}]})
    device.flush()
    device.wait(lambda: device.status()["policy_version"] == 5)
    device.put("inbox/cam/clip", b"clip")
    device.stop()


def test_an_unreadable_state_of_the_ring_stops_only_five_starts(device):
    record(device)
    device.card.fail("unreadable", "/ring/state$", size=1 << 20)
    for _ in range(5):
        out = subprocess.run(device.arguments(), capture_output=True, text=True, timeout=60)
        assert out.returncode == 1 and "neither copy in ring/state" in out.stderr
    device.start()
    device.put("inbox/cam/next", b"clip")
    device.flush()
    assert device.status()["kept_objects"] == 2 and not device.gateway.objects


@pytest.mark.parametrize("source, way_out", [("log", "the error passes"), ("log", "it is given up"), ("folder", "the error passes"),
                                             pytest.param("folder", "it is given up", marks=pytest.mark.slow)])
def test_a_source_waits_for_its_state_while_the_rest_goes_on(device, tmp_path, source, way_out):
    def deliveries():
        return sum(device.open(body).count(b"first") for versions in device.gateway.objects.values() for _, body, *_ in versions)

    folder = tmp_path / "camera"
    folder.mkdir()
    (folder / "log").write_text("first\n")
    flags = ("--tail", f"app={folder}/log") if source == "log" else ("--watch", str(folder), "--watch-leave")
    device.restart(*flags)
    device.flush()
    device.stop()
    device.card.fail("unreadable", "/tail/app$" if source == "log" else "/watch-taken$")
    device.start()
    device.put("inbox/other", b"other")
    for _ in range(5):
        assert "the saved state of a source cannot be read" in device.command("flush").stderr
        assert (deliveries(), device.status()["sources_down"]) == (1, 1) and "inbox/other" in device.gateway.objects
        if way_out == "the error passes":
            device.card.mend()
            device.clock.skip(10)
            break
        device.clock.skip(600)
    device.wait(lambda: device.status()["sources_down"] == 0)
    device.flush()
    assert deliveries() == (1 if way_out == "the error passes" else 2)


@pytest.mark.parametrize("name", ["/mqtt-session$", "/mqtt-session"])
def test_an_unreadable_session_is_not_replaced(device, tmp_path, name):
    broker = Broker(tmp_path)
    try:
        (tmp_path / "login").write_text("edge\nsecret\n")
        device.restart("--mqtt", f"mqtt://127.0.0.1:{broker.port}", "--mqtt-topic", "sensors/#",
                       "--mqtt-login-file", str(tmp_path / "login"))
        device.wait(lambda: device.status()["mqtt"] == "up")
        device.stop()
        broker.publish("sensors/a", ["queued"])
        device.card.fail("unreadable", name)
        device.start()
        if name == "/mqtt-session":  # The copy fails, too.
            assert "the saved state of a source cannot be read" in device.status()["source_error"]
            device.card.mend()
            device.clock.skip(10)
        device.wait(lambda: b"queued" in device.stored().values(), 20)
    finally:
        broker.stop()


# ---- objects ----

def fill(device, count, size):
    device.restart(*NOWHERE)
    sent = {f"inbox/{i:03}": util.blob(size, seed=i) for i in range(count)}
    for key, body in sent.items():
        device.put(key, body)
    device.stop()
    return sent


def fail_at(device, kind, key):
    for path in pathlib.Path(device.data, "spool").glob("segment-*"):
        if (at := path.read_bytes().find(key.encode())) >= 0:
            device.card.fail(kind, path.name, at)


@pytest.mark.parametrize("kind", ["unreadable", "garbled"])
@pytest.mark.parametrize("count", [5, 20])  # with 20, the segment has a footer, and the start reads no object
def test_an_object_that_cannot_be_read_waits_until_it_can(device, kind, count):
    sent = fill(device, count, 60 * KIB)
    fail_at(device, kind, "inbox/002")
    device.restart()
    assert "cannot read some objects" in device.command("flush").stderr
    assert device.stored().keys() == sent.keys() - {"inbox/002"}
    assert device.status()["unreadable_objects"] == 1
    device.card.mend()
    device.flush()
    device.proper(sent)
    assert device.status()["damaged_objects"] == 0


@pytest.mark.parametrize("restarts", [False, True])
def test_a_hidden_object_does_not_replace_a_newer_one(device, restarts):
    sent = fill(device, 5, 60 * KIB)
    device.card.fail("unreadable", "segment-00000")
    device.restart()
    sent["inbox/002"] = b"newer"
    device.put("inbox/002", b"newer")
    assert "cannot read some objects" in device.command("flush").stderr
    if restarts:
        device.stop()
    device.card.mend()
    if restarts:
        device.start()
    device.flush()
    device.proper(sent)
    device.restart()
    assert device.status()["damaged_objects"] == 1


@pytest.mark.parametrize("size", [5, 400 * KIB])
def test_a_hidden_object_does_not_replace_one_whose_answer_never_came(device, size):
    def kill_first(number, sequence, floor, key, *rest):
        stored = store(number, sequence, floor, key, *rest)
        process.kill()
        process.wait()
        return stored

    sent = fill(device, 5, 60 * KIB) | {"inbox/002": util.blob(size)}
    device.card.fail("unreadable", "segment-00000")
    device.restart(*NOWHERE)
    device.put("inbox/002", sent["inbox/002"])
    device.stop()
    store, go = device.gateway.store, threading.Event()
    device.gateway.fault = lambda *_: go.wait(30) and None
    device.gateway.store = kill_first
    device.restart()
    process = device.process
    go.set()
    device.wait(lambda: process.returncode is not None)
    device.gateway.store = store
    device.card.mend()
    device.restart()
    device.flush()
    device.proper(sent)


@pytest.mark.parametrize("size", [5, 400 * KIB])
def test_without_a_note_only_a_repeated_key_waits(device, size):
    sent = fill(device, 5, 60 * KIB) | {"inbox/002": util.blob(size), "inbox/new": util.blob(400 * KIB)}
    device.restart(*NOWHERE)
    for key in ("inbox/002", "inbox/new"):
        device.put(key, sent[key])
    device.stop()
    device.card.fail("unreadable", "segment-00000")
    (notes := pathlib.Path(device.data, "spool", "notes")).mkdir()  # The card has one fault at a time.
    device.restart()
    device.wait(lambda: "inbox/new" in device.gateway.objects)
    assert "cannot record that it sends a newer one" in device.command("refused", "ls").stdout
    assert device.stored().keys() == {"inbox/new"}
    device.stop()
    device.card.mend()
    notes.rmdir()
    device.start()
    device.flush()
    assert device.stored() == sent and len(device.gateway.objects["inbox/002"]) == 2
    assert device.status()["damaged_objects"] == 0


def test_an_update_waits_while_notes_are_needed(device, tmp_path):
    owner, program = Owner(tmp_path), b"#!/bin/sh\nexit 3\n"
    flags = "--update-key", owner.public, "--report", "1s", "--idle-report", "1s"
    sent = fill(device, 5, 60 * KIB) | {"inbox/002": b"newer"}
    device.card.fail("unreadable", "segment-00000")
    device.restart(*flags)
    device.put("inbox/002", b"newer")
    device.wait(lambda: "inbox/002" in device.gateway.objects)
    offering = Offering(device.gateway, owner.line(program, "2"), program)
    device.wait(lambda: offering.offsets)
    reports = len(device.gateway.reports)
    device.wait(lambda: len(device.gateway.reports) >= reports + 2)
    assert "to start an update" not in device.text()
    device.stop()
    device.card.mend()
    device.start(wait=False)
    device.wait(lambda: "exited with status 3" in device.text() and len(device.gateway.objects) == 5)
    assert device.stored() == sent


def test_a_hidden_file_is_delivered_after_a_later_one_of_its_name(device, tmp_path):
    (folder := tmp_path / "clips").mkdir()
    watch = "--watch", str(folder)

    def record(body):
        (tmp_path / "clip").write_bytes(body)
        (tmp_path / "clip").rename(folder / "clip")
        device.wait(lambda: not (folder / "clip").exists())
    device.restart(*watch, *NOWHERE)
    record(b"first")
    device.stop()
    device.card.fail("unreadable", "segment-00000")
    device.restart(*watch)
    record(b"second")
    device.wait(lambda: device.gateway.objects)
    device.card.mend()
    device.restart(*watch)
    device.flush()
    versions, = device.gateway.objects.values()  # This gateway ignores conditions.
    assert [device.open(version[1]) for version in versions] == [b"second", b"first"]


def test_a_hidden_object_is_not_overtaken_by_one_that_found_no_connection(device):
    fill(device, 1, KIB)
    device.card.fail("unreadable", "segment-00000")
    device.restart(*NOWHERE)
    device.put("inbox/000", b"newer")
    assert device.command("flush").returncode != 0
    device.card.mend()
    device.restart()
    device.flush()
    assert (len(device.gateway.objects["inbox/000"]), device.stored()["inbox/000"]) == (2, b"newer")


def test_a_hidden_object_is_not_overtaken_by_another_key_with_its_hash(device):
    sent = {"inbox/bb933bf21b74": b"hidden", "inbox/c6844c95a1a6": b"later"}
    hidden, later = sent
    assert crc32c(hidden.encode()) == crc32c(later.encode())
    device.restart(*NOWHERE)
    device.put(hidden, sent[hidden])
    device.card.fail("unreadable", "segment-00000")
    device.restart()
    device.put(later, sent[later])
    assert "cannot read some objects" in device.command("flush").stderr
    device.card.mend()
    device.flush()
    device.proper(sent)


def test_an_export_goes_on_after_an_unreadable_object(device, tmp_path):
    fill(device, 20, 60 * KIB)
    fail_at(device, "unreadable", "inbox/002")
    device.gateway.judge = lambda _: DENIED
    device.restart()
    device.command("flush")
    out = device.command("refused", "export", str(tmp_path / "out"))
    assert out.returncode == 1 and "Input/output error" in out.stderr
    assert len(list(tmp_path.glob("out/*.json"))) == 19


def test_an_object_in_a_bad_block_is_given_up_and_its_key_goes_on(device):
    fill(device, 20, 60 * KIB)
    fail_at(device, "unreadable", "inbox/002")
    device.restart()
    device.put("inbox/002", b"newer")
    for _ in range(5):
        assert "cannot read some objects" in device.command("flush").stderr
        assert "inbox/002" not in device.gateway.objects
        device.clock.skip(600)
    device.flush()
    assert (device.stored()["inbox/002"], device.status()["damaged_objects"]) == (b"newer", 1)


@pytest.mark.parametrize("source", ["spool", "folder"])
def test_a_higher_priority_interrupts_a_large_upload_which_then_goes_on(device, tmp_path, source):
    bulk, picture, parts = util.blob(5000 * KIB), util.blob(400 * KIB), []

    def note(handler, path):
        if "partNumber" in handler.path:
            parts.append(handler.path.split("?")[0].split("/")[-1])
            if len(parts) == 1:
                device.put("inbox/picture", picture, x_godwit_class="9")

    device.gateway.fault = note
    if source == "spool":
        device.put("inbox/bulk", bulk)
    else:  # The file is larger than the spool, so it bypasses that.
        (tmp_path / "camera").mkdir()
        (tmp_path / "camera/bulk").write_bytes(bulk)
        device.restart("--watch", str(tmp_path / "camera"), "--max-bytes", "4MiB")
    device.flush()
    assert parts[0] == parts[-1] == "bulk" and parts.count("picture") == 1
    assert parts.count("bulk") == 5  # No part was sent twice.
    assert sorted(device.stored().values(), key=len) == [picture, bulk]
    assert not list(pathlib.Path(device.data).glob("upload*"))


# ---- keys ----

def test_large_objects_get_a_new_root_after_a_minute(device):
    for name in "ab":
        device.put(f"inbox/{name}", util.blob(70 * KIB))
        device.clock.skip(61)
    device.flush()
    first, second = (versions[0][1][12:108] for versions in device.gateway.objects.values())
    assert first[:4] == b"GWSK" and first != second
