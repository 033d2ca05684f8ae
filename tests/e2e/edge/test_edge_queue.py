"""Goal: whatever a source has seen is backlog. It is counted, flushed and taken in order of age,
costs no writes while it waits, and arrives even from a full disk. Losses reach the store's findings.

Method: real agents at one store. An agent is offline while its gateway is a port without a listener."""
import contextlib
import errno
import json
import os
import pathlib
import shutil
import signal
import socket
import subprocess

import pytest

from rig.cut_line import CutLine
from rig.edge import edge_agent, edge_device
from rig.edge.accounts import restart_without_privileges
from rig.edge.edge_mqtt import Broker
from rig.server import run_godwit
from rig.util import MIB, eventually

make_agent = edge_agent.make_agent
LONG_AGO = 1_600_000_000  # 2020-09-13T12:26:40Z


@pytest.fixture(scope="module")
def store():
    with edge_device.tls_server() as server:
        edge_agent.versioned_bucket(server)
        yield server


@pytest.fixture
def offline():
    with socket.socket() as nobody:
        nobody.bind(("127.0.0.1", 0))
        yield f"--gateway=https://127.0.0.1:{nobody.getsockname()[1]}"


@pytest.fixture
def cam(tmp_path):
    (tmp_path / "cam").mkdir()
    return tmp_path / "cam"


@pytest.fixture
def card(tmp_path):
    """A watched folder that shares a disk of 8 MiB with the agent's data."""
    disk = tmp_path / "card"
    disk.mkdir()
    if subprocess.run(["mount", "-t", "tmpfs", "-o", "size=8m", "card", disk]).returncode:
        pytest.skip("needs the right to mount")
    (disk / "data").mkdir()
    (disk / "cam").mkdir()
    (tmp_path / "data").symlink_to(disk / "data")
    yield disk / "cam"
    subprocess.run(["umount", "-l", disk], check=True)


@pytest.fixture
def make_device(store, tmp_path):
    made = []

    def make(*flags, **options):
        made.append(edge_agent.Device(tmp_path, store, "--report=1s", *flags, **options))
        return made[-1]

    yield make
    for device in made:
        device.stop()
        edge_device.edge(store, "rm", device.name)


def record(folder, sizes):
    """Writes files that are a second apart, and returns their contents."""
    files = {name: os.urandom(size) for name, size in sizes.items()}
    for age, (name, content) in enumerate(files.items()):
        (folder / ".new").write_bytes(content)
        os.utime(folder / ".new", (LONG_AGO + age,) * 2)
        (folder / ".new").rename(folder / name)
    return files


def fill(folder):
    with pytest.raises(OSError) as full:
        (folder / ".filler").write_bytes(bytes(8 * MIB))
    assert full.value.errno == errno.ENOSPC


def flush(device):
    result = device.command("flush")
    assert result.returncode == 0, result.stderr + device.text()


def set_policy(device, policy):
    path = pathlib.Path(device.folder, "policy.json")
    path.write_text(json.dumps(policy))
    edge_device.edge(device.store, "policy", device.name, "--set", str(path))
    eventually(lambda: device.command("flush") and device.status()["policy_version"])


def findings(store):
    said = store.cli("status", "--json", "--ca", store.tls_ca, check=False, text=True).stdout
    return {f["name"]: f["severity"] for f in json.loads(said)["findings"] if f["name"].startswith("device-")}


def stored_lines(device, source):
    return [json.loads(line)["line"] for name in sorted(device.versions(source + "/"))
            for line in device.read(name)[0].splitlines()]


def test_files_wait_in_order_without_writes_and_a_flush_delivers_them(make_device, cam, offline):
    files = record(cam, {"z.mp4": 2 * MIB, "y.ts": 2 * MIB, "huge.mkv": 4 * MIB, "a": 10})
    d = make_device(f"--watch={cam}", "--max-bytes=4MiB", offline)
    eventually(lambda: d.status()["watch_refused"] and d.status()["objects"])
    before = d.status()
    assert d.command("flush").returncode != 0
    eventually(lambda: d.status()["watch_refused"] > before["watch_refused"])
    assert d.status()["flash_bytes"] == before["flash_bytes"]
    assert d.keys("sensors") == [d.key("z.mp4")]
    assert before["backlog_objects"] == 4 and before["backlog_bytes"] > 8 * MIB

    d.stop()
    d.flags[-1] = "--when-full=oldest"  # which drops nothing that it can deliver
    d.start()
    flush(d)
    d.proper(files)
    for name, kind, second in ("y.ts", "video/mp2t", 41), ("huge.mkv", "video/x-matroska", 42):
        head = d.read(name)[1]
        assert head["ContentType"] == kind
        assert head["Metadata"]["godwit-device-time"] == f"2020-09-13T12:26:{second}.000Z"


@pytest.mark.parametrize("size, count, limit", [(700_000, 9, "--max-bytes=4MiB"), (60_000, 90, "--max-bytes=4MiB"), (1, 9, "--max-objects=4")])
def test_files_wait_although_a_full_spool_may_drop_objects(make_device, cam, offline, size, count, limit):
    d = make_device(f"--watch={cam}", "--when-full=oldest", limit, offline)
    files = record(cam, dict.fromkeys(map(str, range(count)), size))
    eventually(lambda: d.status()["watch_refused"])
    d.stop()
    d.flags.remove(offline)
    d.start()
    flush(d)
    assert (d.status()["shed_objects"], d.versions()) == (0, dict.fromkeys(files, 1))


def test_waiting_files_leave_room_for_readings_that_could_displace_them(make_agent, cam):
    a = make_agent(f"--watch={cam}", "--when-full=oldest", "--max-bytes=4MiB")
    record(cam, dict.fromkeys(map(str, range(100)), 50_000))
    eventually(lambda: a.status()["watch_refused"])
    for n in range(10):
        a.put(f"inbox/reading{n}", os.urandom(50_000))
    assert a.status()["shed_objects"] == 0


def test_the_store_counts_more_files_than_the_agent_has_entries_for(make_device, cam, store):
    d = make_device(f"--watch={cam}", "--max-objects=100", "--data-day=1")
    d.stop()
    names = list(record(cam, {f"{i * 7 % 1200}": 1 for i in range(1200)}))
    d.start()
    eventually(lambda: d.status()["objects"] == 100)
    assert set(d.keys("sensors")) == set(map(d.key, names[:100]))
    eventually(lambda: findings(store) == {"device-budget-spent": "advice"})
    assert "backlog       1200" in edge_device.edge(store, "show", d.name).replace(",", "")
    flush(d)
    assert d.status()["delivered_objects"] == 1200


def test_stuck_and_undeletable_files_hold_up_no_others(make_device, cam, tmp_path, request):
    view = tmp_path / "view"
    view.mkdir()
    if subprocess.run(["mount", "--bind", "-o", "ro", cam, view]).returncode:
        pytest.skip("needs the right to mount")
    request.addfinalizer(lambda: subprocess.run(["umount", "-l", view], check=True))
    stuck = [os.fsdecode(b"\xe4%d" % i) for i in range(1030)]
    good = [str(i) for i in range(1030)]
    record(cam, dict.fromkeys(stuck + good, 1))
    d = make_device(f"--watch={view}")
    assert "a watched file cannot be stored" in d.command("flush").stderr
    assert (d.status()["delivered_objects"], d.status()["backlog_objects"]) == (len(good), len(stuck))
    for name in stuck:
        (cam / name).unlink()
    (cam / "young").touch()
    flush(d)
    assert d.versions() == dict.fromkeys(good + ["young"], 1)
    assert "cannot be deleted" in d.status()["source_error"]


def test_a_flush_reads_logs_and_names_a_stuck_file_but_waits_for_no_writer(make_device, cam, tmp_path):
    log = tmp_path / "app.log"
    log.touch()
    d = make_device(f"--watch={cam}", f"--tail=app={log}")
    with open(cam / "recording", "wb"):
        log.write_text("the last words\n")
        (cam / os.fsdecode(b"\xe4")).touch()
        assert "a watched file cannot be stored" in d.command("flush").stderr
        [name] = d.versions()
    assert b"the last words" in d.read(name)[0]


@pytest.mark.parametrize("closed, mode", [(".", 0), ("day", 0), ("day", 0o400)])
def test_a_folder_that_cannot_be_read_is_down_and_fails_a_flush(make_device, cam, closed, mode):
    (cam / "lost+found").mkdir(mode=0)  # as on any card that is mounted there
    d = make_device(f"--watch={cam}", "--watch-subfolders")
    restart_without_privileges(d)
    flush(d)
    assert d.status()["sources_down"] == 0
    d.process.send_signal(signal.SIGSTOP)  # or it takes the file at once
    os.waitpid(d.process.pid, os.WUNTRACED)
    (cam / "day").mkdir()
    files = record(cam / "day", {"clip": 10})
    (cam / closed).chmod(mode)
    d.process.send_signal(signal.SIGCONT)
    assert "a watched folder cannot be read" in d.command("flush").stderr
    assert d.status()["sources_down"] == 1 and "day" not in d.status()["source_error"]
    (cam / closed).chmod(0o700)
    flush(d)
    d.proper({"day/clip": files["clip"]})
    assert d.status()["sources_down"] == 0


def test_a_log_that_cannot_be_read_fails_a_flush_unlike_a_missing_one(make_device, tmp_path):
    log = tmp_path / "app.log"
    d = make_device(f"--tail=app={log}")
    flush(d)
    restart_without_privileges(d)
    with open(os.open(log, os.O_WRONLY | os.O_CREAT, 0), "w") as file:
        file.write("unseen\n")
    assert "a followed file cannot be read" in d.command("flush").stderr
    log.chmod(0o600)
    flush(d)
    assert stored_lines(d, "app") == ["unseen"]


def test_a_log_is_not_repeated_after_a_restart_on_a_full_disk(card, make_device, tmp_path):
    log = tmp_path / "app.log"
    log.touch()
    d = make_device(f"--tail=app={log}")
    d.give("first", b"gives the spool its first file")
    fill(card)
    log.write_text("once\n")
    flush(d)
    d.stop()
    d.start()
    flush(d)
    assert stored_lines(d, "app") == ["once"]


@pytest.fixture
def broker(tmp_path):
    started = Broker(tmp_path)
    yield started
    started.stop()


@pytest.fixture
def subscriber(make_device, broker, tmp_path):
    """A device that takes 100 messages, and delivers only in a flush."""
    (tmp_path / "login").write_text("edge\nsecret\n")
    d = make_device(f"--mqtt=mqtt://127.0.0.1:{broker.port}", "--mqtt-topic=s/#", f"--mqtt-login-file={tmp_path}/login",
                    "--max-objects=100", "--data-day=1")
    eventually(lambda: d.status()["mqtt"] == "up")
    return d


def test_a_flush_fetches_the_messages_that_a_full_spool_left_at_the_broker(subscriber, broker):
    d = subscriber
    broker.publish("s/t", map(str, range(350)))
    eventually(lambda: d.status()["sources_down"])
    broker.stop()
    assert "messages stay at the broker" in d.command("flush").stderr
    broker.start()
    flush(d)
    assert len(d.versions()) == 350
    broker.stop()
    flush(d)


def test_a_message_that_no_broker_repeats_is_lost_to_a_full_spool(subscriber, broker, store):
    for i in range(100):
        subscriber.give(str(i), b"fills the spool")
    broker.publish("s/t", ["gone"], "-q", "0")
    eventually(lambda: subscriber.status().get("discarded"))
    flush(subscriber)
    eventually(lambda: "device-data-lost" in findings(store))


@pytest.mark.parametrize("seal", ["age", "cluster"])
def test_a_full_disk_is_delivered_and_redacted(card, make_device, store, seal):
    d = make_device(f"--watch={card}", seal=seal)
    set_policy(d, {"redact": {"json": ["gps"]}})
    d.stop()
    (card / "empty").touch()
    (card / "fix.json").write_text('{"gps":1,"t":2}')
    (card / "long.txt").write_text("x" * (2 * MIB))
    fill(card)
    d.start()
    flush(d)
    assert d.status()["segments"] == 0
    eventually(lambda: os.listdir(card) == [".filler"])
    key = ["--identity", d.owner] if seal == "age" else []
    urls = [f"s3://sensors/{d.key(name)}" for name in ("empty", "fix.json", "long.txt")]
    assert store.cli("cat", "--ca", store.tls_ca, *key, *urls).stdout == b'{"t":2}' + b"x" * (2 * MIB)


@pytest.mark.parametrize("names", ["plain", "sealed"])
def test_a_file_that_is_named_as_json_is_not_sent_unredacted(make_device, cam, tmp_path, names):
    d = make_device(f"--watch={cam}", rights=["--names", str(tmp_path / "owner.key")] * (names == "sealed"))
    set_policy(d, {"redact": {"json": ["gps"]}})
    files = ["a.geojson", "a.json", "a.jsonl", "a.ndjson"]
    for name in *files, "a.txt":
        (tmp_path / name).write_text('# logger\n{"speed":1}\n')
        (tmp_path / name).rename(cam / name)
    eventually(lambda: sum(d.status()[count] for count in ("watch_refused", "watch_taken")) >= 5 and
               d.status()["watch_taken"])
    assert d.status()["unredacted_objects"] == d.status()["accepted_objects"] == 1
    assert set(files) <= set(os.listdir(cam))
    assert d.ask("PUT", "/sensors/" + d.key("a"), b'1}\n{"gps":1}\n', {"Content-Type": "application/x-ndjson"})[0] == 400


def test_the_socket_is_made_once_the_disk_has_room(card, make_device):
    d = make_device()
    d.stop()
    subprocess.run(["mount", "-o", "remount,nr_inodes=100", card.parent], check=True)
    with pytest.raises(OSError):
        for i in range(100):
            (card / str(i)).touch()
    d.start(wait=False)
    eventually(lambda: "cannot create the socket file" in d.text())
    shutil.rmtree(card)
    eventually(d.is_ready)
    flush(d)


class LastWordLine(CutLine):
    """Goes down at the request that completes a watched file's upload, or at the answer to it."""

    def __init__(self, device, at_answer):
        super().__init__(device.store.port)
        self.device, self.at_answer = device, at_answer

    def is_due(self, answers):
        if self.at_answer:
            return answers and self.device.versions()
        with contextlib.suppress(FileNotFoundError):
            return "sequence" in pathlib.Path(self.device.data, "upload.json").read_text()
        return False

    def is_cut(self, data, passed, answers):
        with self.lock:
            if not self.cuts and self.is_due(answers):
                self.down, self.cuts = True, 1
            return self.down


@pytest.mark.parametrize("arrived, killed", [(True, False), (True, True), (False, True)])
def test_a_file_from_a_full_disk_arrives_once(card, make_device, store, arrived, killed):
    d = make_device(f"--watch={card}")
    d.stop()
    files = record(card, {"clip": 1000})
    fill(card)
    with contextlib.closing(LastWordLine(d, arrived)) as line:
        d.flags.append(f"--gateway=https://127.0.0.1:{line.port}")
        d.start()
        eventually(lambda: line.cuts)
        if arrived:  # a consumer takes it away
            body, head = d.read("clip")
            assert body == files.pop("clip")
            store.boto.delete_object(Bucket="sensors", Key=d.key("clip"), VersionId=head["VersionId"])
        (card / ".filler").unlink()
        if killed:
            d.kill()
            d.start()
            eventually(lambda: d.status()["watch_refused"] or d.status()["objects"])
        d.give("later", b"raises the floor")
        line.down = False
        d.flush()
        d.proper(files | {"later": b"raises the floor"})
        eventually(lambda: not os.listdir(card))
    assert (d.status()["delivered_objects"], d.status()["damaged_objects"]) == (2, 0)


def test_nothing_is_dropped_or_written_for_what_the_disk_cannot_hold(card, make_agent):
    a = make_agent(f"--watch={card}", "--when-full=oldest")
    a.put("inbox/early", bytes(MIB))
    before = a.status()["flash_bytes"]
    record(card, {"long": 4 * MIB})
    eventually(lambda: a.status()["watch_refused"])
    assert a.ask("PUT", "/inbox/large", bytes(4 * MIB))[0] == 507
    assert (a.status()["flash_bytes"], a.keys("inbox"), os.listdir(card)) == (before, ["early"], ["long"])


def test_the_rule_for_a_full_spool_keeps_an_offline_camera_going(card, make_device, offline, store):
    d = make_device(f"--watch={card}", "--when-full=oldest", offline)
    d.stop()
    files = record(card, {"old": 3 * MIB, "new": 4 * MIB})
    fill(card)
    d.start()
    eventually(lambda: d.status()["watch_refused"])
    assert (card / "old").exists()
    d.stop()
    d.flags.append("--watch-drop")
    d.start()
    eventually(lambda: d.status()["shed_objects"] == 1)
    d.stop()
    d.flags.remove(offline)
    d.start()
    flush(d)
    d.proper({"new": files["new"]})
    eventually(lambda: findings(store) == {"device-data-lost": "advice"})
    store.cli("status", "--ca", store.tls_ca)


def test_a_deadline_counts_from_when_a_file_is_taken(make_device, cam):
    d = make_device(f"--watch={cam}", "--max-bytes=4MiB", "--data-day=1")
    set_policy(d, {"classes": {"5": {"deadline": "24h"}}})
    files = record(cam, {"first": 2 * MIB, "second": 2 * MIB})
    eventually(lambda: d.status()["watch_refused"])
    flush(d)
    d.proper(files)


def test_a_deadline_drops_no_old_file_that_can_be_delivered(make_device, cam):
    d = make_device(f"--watch={cam}", "--max-bytes=4MiB", "--watch-drop")
    set_policy(d, {"classes": {"5": {"deadline": "1d"}}, "rate": "4M"})
    files = record(cam, dict.fromkeys("abcdef", MIB))
    flush(d)
    d.proper(files)


def test_a_flush_waits_for_a_file_that_was_rewritten_on_its_way(make_device, cam, store):
    record(cam, {"a": 32 * MIB})
    d = make_device(f"--watch={cam}", "--max-bytes=4MiB", "--rate=512K")
    eventually(lambda: store.boto.list_multipart_uploads(Bucket="sensors", Prefix=d.key("a")).get("Uploads"))
    (cam / "a").write_bytes(b"new")
    flush(d)
    assert d.read("a")[0] == b"new"


def test_the_newest_of_many_folders_are_watched(make_agent, cam):
    folders = [cam / str(i * 7 % 1500) for i in range(1500)]
    for age, folder in enumerate(folders):
        folder.mkdir()
        os.utime(folder, (LONG_AGO + age,) * 2)
    a = make_agent(f"--watch={cam}", "--watch-subfolders")
    (cam / "today").mkdir()
    record(cam / "today", {"a": 1})
    eventually(lambda: a.keys("inbox") == ["today/a"])
    proc = pathlib.Path(f"/proc/{a.process.pid}")
    a.process.send_signal(signal.SIGSTOP)  # its descriptors must stay while they are read
    os.waitpid(a.process.pid, os.WUNTRACED)
    watches = "".join(info.read_text() for info in (proc / "fdinfo").iterdir())
    assert all(f" ino:{f.stat().st_ino:x} " in watches for f in (cam, cam / "today", *folders[-1000:]))


def test_discards_rejections_and_a_wrong_clock_are_findings(make_device, store, tmp_path):
    log = tmp_path / "app.log"
    log.touch()
    d = make_device(f"--tail=app={log}")
    set_policy(d, {"redact": {"json": ["gps"]}})
    eventually(lambda: findings(store) == {})
    assert d.ask("PUT", "/sensors/" + d.key("a"), b'{"t": NaN}')[0] == 400
    eventually(lambda: findings(store) == {"device-objects-rejected": "advice"})
    log.write_text('{"t": NaN}\n')
    eventually(lambda: findings(store).get("device-loss-unplanned") == "degraded")
    unset = edge_device.Device(store, "unset", "sensors")
    assert unset.ask("POST", "report", '{"time_ms": 5000}')[0] == 204
    unset.close()
    eventually(lambda: findings(store).get("device-clock-wrong") == "advice")
    edge_device.edge(store, "rm", "unset")


def test_a_waiting_file_that_is_overwritten_is_a_loss(make_device, cam, store):
    d = make_device(f"--watch={cam}", "--max-objects=100", "--data-day=1")
    for i in range(100):
        d.give(str(i), b"fills the spool")
    files = record(cam, dict.fromkeys(["extended", "touched", "rotated", "rewritten", "replaced"], 9000))
    refused = d.status()["watch_refused"]
    eventually(lambda: d.status()["watch_refused"] > refused)
    with open(cam / "extended", "r+b") as file:
        files["extended"] = b"head" + files["extended"][4:] + b"more"
        file.write(files["extended"])
    (cam / "touched").touch()
    (cam / "rotated").rename(cam / "rotated.1")
    files["rotated.1"], files["rewritten"] = files["rotated"], os.urandom(9000)
    (cam / "rewritten").write_bytes(files["rewritten"])
    files |= record(cam, {"rotated": 9000, "replaced": 9999})
    flush(d)
    assert {name: d.read(name)[0] for name in files} == files
    assert d.status()["shed_objects"] == 2
    eventually(lambda: "device-loss-unplanned" in findings(store))


def test_a_truncated_log_is_a_loss_only_with_unread_lines_and_no_copy(make_device, store, tmp_path):
    logs = read, copied, cut = [tmp_path / f"{name}.log" for name in ("read", "copied", "cut")]
    d = make_device(*(f"--tail={log.stem}={log}" for log in logs), "--max-objects=100", "--data-day=1",
                    "--lines-count=2")
    for i in range(100):
        d.give(str(i), b"fills the spool")
    for log, lines in (read, 1), (copied, 5), (cut, 5):
        log.write_text("a line\n" * lines)
    eventually(lambda: d.status()["backlog_objects"] == 103)
    (tmp_path / "copied.log.1").write_text(copied.read_text())
    for log in logs:
        log.write_text("new\n")
    flush(d)
    assert d.status()["discarded"] == 1
    eventually(lambda: "device-data-lost" in findings(store))


def test_readings_from_before_their_rule_count_once(make_device, store):
    d = make_device()
    d.give("s/put", b'{"n":\n1}', x_amz_meta_unit="C")
    d.give("s/topic/20200304T090000.120Z-00119f3a2b1c", json.dumps({"n": 2, "pad": "x" * 5000}))
    d.give("s/picture", b"\xff" * 5000)
    d.give("elsewhere", b'{"n": 0}')
    store.boto.put_object(Bucket="sensors", Key=d.key("s/README"), Body=b"no reading")
    set_policy(d, {"gather": [{"prefix": "s/"}]})
    d.give("s/large", json.dumps({"n": 3, "pad": "x" * 5000}))
    d.give("s/put", b'{"n": 4}')
    flush(d)
    printed = store.cli("readings", "--ca", store.tls_ca, "--identity", d.owner, "s3://sensors/" + d.key("")).stdout
    rows = sorted(map(json.loads, printed.splitlines()), key=lambda row: row["n"])
    assert [row["key"] for row in rows] == ["s/put", "s/topic", "s/large", "s/put"]
    assert (rows[0]["meta_unit"], rows[1]["time"]) == ("C", "2020-03-04T09:00:00.120Z")


def test_an_unreadable_object_from_before_the_rule_costs_no_file(make_device, store, tmp_path):
    def export(*flags):
        return store.cli("readings", "--ca", store.tls_ca, *flags, "--json",
                         "s3://sensors/" + d.key(""), "--output", str(tmp_path / "table"), check=False)

    def counts(key):
        done = export("--identity", str(key))
        written, skipped = (json.loads(done.stdout)[name] for name in ("files_written", "objects_skipped"))
        assert done.returncode == (skipped > 0), done.stderr.decode()
        return [written, skipped]

    d = make_device()
    set_policy(d, {"gather": [{"prefix": "s/"}]})
    d.give("s/1", b'{"n": 1}')
    flush(d)
    trial_key, trial = tmp_path / "trial.key", d.key("s/topic/20200304T090000.120Z-00119f3a2b1c")
    recipient = run_godwit("identity", "add", "--output", str(trial_key)).stdout.split()[-1]
    (tmp_path / "trial").write_text('{"n": 0}')
    run_godwit("seal", "-r", recipient, "--output", str(tmp_path / "sealed"), str(tmp_path / "trial"))
    store.boto.put_object(Bucket="sensors", Key=trial, Body=(tmp_path / "sealed").read_bytes())
    both_keys = tmp_path / "both.key"
    both_keys.touch(0o600)
    both_keys.write_text(pathlib.Path(d.owner).read_text() + trial_key.read_text())
    assert export().returncode == 1
    assert counts(d.owner) == [2, 1]
    assert counts(d.owner) == [0, 1]
    assert counts(both_keys) == [1, 0]

    store.boto.put_bucket_policy(Bucket="sensors", Policy=json.dumps({"Statement": [
        {"Effect": "Deny", "Principal": "*", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::sensors/" + trial}]}))
    shutil.rmtree(tmp_path / "table")
    assert counts(both_keys) == [2, 1]
    store.boto.delete_bucket_policy(Bucket="sensors")
    assert counts(both_keys) == [1, 0]
