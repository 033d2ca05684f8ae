"""Goal: a device runs only the updates that its owner has signed, keeps one that
delivers, and goes back from any other without losing an object.

Method: real agents, with a real store or with a fake gateway that misbehaves. Bad
releases are tiny C programs.
"""
import glob
import hashlib
import json
import os
import signal
import socket
import urllib.parse

import pytest

from rig.edge import edge_at_gateway
from rig.edge import edge_device
from rig import util
from rig.edge.edge_agent import EDGE, Agent, enroll
from rig.edge.edge_at_gateway import cut
from rig.edge.edge_device import AGE
from rig.edge.edge_updates import ARCH, Offering, Owner, compiled, kill, status_of, the_agent, wait

CLOCK = "noon"  # for tests/run.py: the data budget begins anew at midnight

gateway = edge_at_gateway.gateway
make_device = edge_at_gateway.make_device
FOREIGN = "arm64" if ARCH == "x86_64" else "x86_64"
HANGS = "for (;;) pause();"


@pytest.fixture
def owner(tmp_path):
    return Owner(tmp_path)


@pytest.fixture(scope="module")
def store():
    with edge_device.tls_server(("--device-metrics", "100")) as s:
        s.s3 = s.client()
        for bucket in "sensors", "releases":
            s.s3.create_bucket(Bucket=bucket)
        yield s


def edge(store, *arguments):
    return edge_device.edge(store, *arguments)


def make_group(store, name):
    edge(store, "group", name, "--bucket", "sensors", "--recipient", AGE)


def offer(store, group, release, share=100, **more):
    key = hashlib.md5(release).hexdigest()
    store.s3.put_object(Bucket="releases", Key=key, Body=release, **more)
    return json.loads(edge(store, "update", "--group", group, "--json", "--share",
                           str(share), "--release", f"s3://releases/{key}"))["updates"]


def state_of(agent):
    with open(os.path.join(agent.data, "update/state.json")) as file:
        return json.load(file)


def programs_of(agent):
    return glob.glob(os.path.join(agent.data, "update/godwit-edge-*"))


class Member(Agent):
    """The only device of a group with the same name."""

    def __init__(self, store, folder, name, *flags):
        self.store, self.name = store, name
        make_group(store, name)
        code = edge(store, "enroll", name, "--group", name).split()[-1]
        assert enroll(folder / "data", store.endpoint, code).returncode == 0
        (folder / "identity").touch()
        super().__init__(folder, "--idle-report", "1s", "--report", "1s", *flags)

    def arguments(self):
        return [EDGE, "run", "--data", self.data, "--listen", "127.0.0.1:0",
                *self.flags]

    def reports(self, **wanted):
        def matches():
            reply = self.store.raw().request("GET", path="/-/devices",
                                             query=[("name", self.name)])
            report = json.loads(reply.body)["devices"][0]["report"] or {}
            return wanted.items() <= report.items() and report
        return wait(matches)

    def delivers(self, name):
        key = f"{self.name}/{self.name}/{name}"
        self.put(f"sensors/{key}", b"reading")
        wait(lambda: self.store.s3.list_objects_v2(Bucket="sensors",
                                                   Prefix=key)["KeyCount"])


@pytest.fixture
def member(store, tmp_path, owner):
    made = []

    def make(name, trial="1h"):
        made.append(Member(store, tmp_path, name, "--update-key", owner.public,
                           "--update-trial", trial))
        return made[0]

    yield make
    for device in made:
        device.kill()


def test_an_update_that_delivers_is_kept(store, member, owner, tmp_path):
    device = member("kept")
    installed = device.reports(update="none", arch=ARCH)["version"]
    # With sanitizers and their debugging information, the agent is larger than an update may be.
    util.run("strip", "--strip-debug", "-o", str(tmp_path / "agent"), EDGE)
    agent = (tmp_path / "agent").read_bytes()
    offer(store, "kept", owner.sign(agent, "9.0"), ServerSideEncryption="AES256")
    device.reports(update="trial", version="9.0")
    assert "trial 9.0" in edge(store, "ls", "--group", "kept")
    device.delivers("first")
    device.reports(update="none", version="9.0")
    assert edge(store, "update", "--group", "kept").splitlines()[1].split()[:7] \
        == [ARCH, "9.0", "100%", "1", "1", "1", "0"]
    kill(device)
    device.start()
    program, = programs_of(device)
    assert [os.readlink(f"/proc/{pid}/exe") for pid in util.children(device.process.pid)] == [program]

    # A damaged program is not executed, and opens no way to an older release.
    device.stop()
    edge(store, "update", "--group", "kept", "--share", "0")
    with open(program, "r+b") as file:
        file.write(b"torn")
    device.start()
    device.reports(version=installed)
    offer(store, "kept", owner.sign(agent, "8.0"))
    assert "older than 9.0" in device.reports(update="failed")["update_error"]


def test_an_update_begins_to_keep_only_after_its_trial(store, member, owner, tmp_path):
    device = member("keeper")
    offer(store, "keeper", owner.sign(compiled(tmp_path / "good", the_agent()), "2"))
    device.reports(update="trial", version="2", keeps=0)
    device.stop()
    # The store takes the policy only while it believes that the agent can keep.
    flags, device.flags = device.flags, []
    device.start()
    device.reports(keeps=1)
    device.stop()
    (tmp_path / "policy").write_text('{"keep": [{"prefix": "cam/", "size": "8MiB"}]}')
    edge(store, "policy", "keeper", "--set", str(tmp_path / "policy"))
    device.flags = flags
    device.start()
    device.reports(update="trial", keeps=0)
    assert device.command("flush").returncode == 0
    assert not os.path.exists(os.path.join(device.data, "ring"))
    device.delivers("first")
    device.reports(update="none", keeps=1)
    wait(lambda: "kept_objects" in device.status())


def test_a_failed_update_goes_back_to_the_last_good_one(store, member, owner,
                                                        tmp_path):
    device = member("back")
    offer(store, "back", owner.sign(compiled(tmp_path / "good", the_agent()), "2"))
    device.reports(update="trial", version="2")
    device.delivers("first")
    device.reports(update="none", version="2")
    bad = owner.sign(compiled(tmp_path / "bad", "return 3;"), "3")
    offer(store, "back", bad)
    device.reports(update="failed", version="2", update_version="3",
                   update_error="rolled back: the update exited with status 3")
    device.delivers("second")
    assert "failed 3" in edge(store, "ls", "--group", "back")
    assert "failed 3: rolled back" in edge(store, "show", "back")
    wait(lambda: store.metrics().get(
        'godwit_device_group_update_failed{group="back"}') == 1)
    assert store.metrics()["godwit_devices_update_failed"] >= 1

    def trials():
        return device.text().count('for its trial run" version=3')

    assert trials() == 1
    offer(store, "back", bad)
    wait(lambda: trials() == 2)
    edge(store, "update", "--group", "back", "--share", "0")
    device.reports(update="none", version="2")


def test_an_update_that_cannot_deliver_is_rolled_back(store, member, owner,
                                                      tmp_path):
    with socket.socket() as deaf:
        deaf.bind(("127.0.0.1", 0))
        program = compiled(tmp_path / "lost", the_agent(
            "--gateway", f"https://127.0.0.1:{deaf.getsockname()[1]}"))
        device = member("lost", trial="2s")
        offer(store, "lost", owner.sign(program, "2"))
        device.reports(update_error="rolled back: the update delivered nothing in 2 seconds")
    device.delivers("afterwards")


def test_only_the_share_gets_the_release_and_nothing_else(store, owner, tmp_path):
    def position(name):
        return int.from_bytes(hashlib.sha256(name.encode()).digest()[:2],
                              "big") * 100 // 65536

    program = compiled(tmp_path / "any", "return 0;")
    release = owner.sign(program, "2")
    make_group(store, "staged")
    names = sorted((f"staged{i}" for i in range(2)), key=position)
    devices = [edge_device.Device(store, name, "sensors", "--group", "staged")
               for name in names]

    def fetch(device, **changed):
        return device.ask("GET", "update?" + urllib.parse.urlencode({
            "arch": ARCH, "sha256": hashlib.sha256(program).hexdigest(),
            "offset": 100, "bytes": 900, **changed}))

    for d in devices:
        d.ask("POST", "report", json.dumps({"version": "1", "arch": ARCH}))
    shown, = offer(store, "staged", release, position(names[1]))
    assert (shown["devices"], shown["selected"], shown["updated"]) == (2, 1, 0)
    assert [fetch(d)[0] for d in devices] == [200, 404]
    offer(store, "staged", release)
    make_group(store, "staged")  # new defaults keep the offer
    edge(store, "enroll", "staged9", "--group", "staged")
    assert "updates" not in edge(store, "groups", "--json")
    assert fetch(devices[1]) == (200, program[100:1000])
    for changed, status in ({"arch": FOREIGN}, 404), ({"sha256": "00"}, 404), \
            ({"offset": len(program) - 899}, 400), ({"offset": 2**64 - 1}, 400):
        assert fetch(devices[0], **changed)[0] == status
    store.s3.put_object(Bucket="releases", Key=shown["key"],
                        Body=b"secret" * len(release))
    assert b"deleted or replaced" in fetch(devices[0])[1]
    for d in devices:
        d.close()


def test_devices_that_cannot_take_an_update_are_named(store, owner, tmp_path):
    make_group(store, "mixed")
    for name, report in (("able", {"version": "1", "arch": ARCH}),
                         ("foreign", {"version": "1", "arch": FOREIGN}),
                         ("keyless", {"version": "1"}), ("silent", None)):
        d = edge_device.Device(store, name, "sensors", "--group", "mixed")
        if report:
            d.ask("POST", "report", json.dumps(report))
        d.close()
    shown, = offer(store, "mixed", owner.sign(compiled(tmp_path / "any", "return 0;"), "2"))
    assert shown["devices"] == 1
    assert edge(store, "update", "--group", "mixed").splitlines()[2:] == [
        "foreign cannot take the update: no release is offered for its processor",
        "keyless cannot take the update: it runs without --update-key",
        "silent cannot take the update: it has not reported yet"]


def test_wrong_commands_are_refused(store, owner, tmp_path):
    release = owner.sign(compiled(tmp_path / "any", "return 0;"), "2")
    make_group(store, "wrong")
    for key, body in ("short", release[:-1]), ("text", b"a\nb"), ("whole", release):
        store.s3.put_object(Bucket="releases", Key=key, Body=body)
    sign = "sign", "--key", owner.path, "--output", str(tmp_path / "out"), "--version"
    update = "update", "--group", "wrong", "--share", "5", "--release"
    for arguments, reason in [
            (("keygen", owner.path), "File exists"),
            ((*sign, "2", owner.path), "not a program"),
            ((*sign, "2-beta", EDGE), "--version"),
            (("sign", "--key", str(tmp_path / "any.c"), *sign[3:], "2", EDGE), "--key"),
            (update[:-1], "usage"),
            ((*update, "s3://releases/short"), "incomplete"),
            ((*update, "s3://releases/text"), "not a release"),
            ((*update, "s3://releases/none"), "NoSuchKey"),
            (("update", "--group", "wrong", "--release", "s3://releases/whole", "--share", "101"), "share"),
            (("update", "--group", "no", *update[3:], "s3://releases/whole"), "no such group")]:
        out = store.cli("edge", *arguments, "--ca", store.tls_ca, check=False)
        assert out.returncode != 0 and reason in out.stderr.decode(), arguments
    assert not (tmp_path / "out").exists()
    assert edge(store, "update", "--group", "wrong") == (
        "no update is offered to the group wrong\n")
    assert "--update-key: must be" in util.run(
        EDGE, "run", "--data", str(tmp_path / "d"), "--update-key", AGE,
        check=False).stdout


def error_of(device):
    return wait(lambda: status_of(device).get("update_error"))


@pytest.mark.parametrize("forgery, reason", [
    ("key", "not signed"), ("version", "not signed"), ("old", "not newer"),
    ("arch", f"for {FOREIGN}"), ("bytes", "signed digest")])
def test_a_stolen_gateway_runs_no_code(gateway, make_device, owner, tmp_path,
                                       forgery, reason):
    program = b"#!/bin/sh\nexit 0\n"
    (tmp_path / "thief").mkdir()
    Offering(gateway, {
        "key": Owner(tmp_path / "thief").line(program, "2"),
        "version": owner.line(program, "0.0.1").replace(" 0.0.1 ", " 2 "),
        "old": owner.line(program, "0.0.1"),
        "arch": owner.line(program, "2", FOREIGN),
        "bytes": owner.line(program.replace(b"0", b"1"), "2")}[forgery], program)
    device = make_device("--update-key", owner.public)
    assert reason in error_of(device)
    assert programs_of(device) == [] and "for its trial run" not in device.text()


def test_updates_are_off_without_a_key(gateway, make_device, owner):
    offering = Offering(gateway, owner.line(b"x", "2"), b"x")
    device = make_device("--report", "1s", "--idle-report", "1s")
    wait(lambda: len(gateway.reports) >= 2)
    assert "arch" not in gateway.reports[-1] and offering.offsets == []
    assert not os.path.exists(os.path.join(device.data, "update"))


def start_offered(make_device, gateway, owner, program, *flags):
    """Starts a device that learns of an offer only after it is ready."""
    device = make_device("--update-key", owner.public, "--report", "1s",
                         "--idle-report", "1s", *flags)
    return device, Offering(gateway, owner.line(program, "2"), program)


@pytest.mark.parametrize("statements, trial, reason", [
    ("return 0;", "1h", "exited with status 0"),
    ("raise(SIGKILL);", "1h", "ended by signal 9"),
    (HANGS, "1s", "delivered nothing in 1 seconds"),
    (None, "1h", "could not execute")])
def test_an_update_that_does_not_start_is_rolled_back(
        gateway, make_device, owner, tmp_path, statements, trial, reason):
    program = compiled(tmp_path / "bad", statements) if statements else b"\x7fELF"
    device, _ = start_offered(make_device, gateway, owner, program,
                              "--update-trial", trial)
    assert reason in error_of(device)
    device.put("inbox/a", b"reading")
    device.flush()
    device.proper({"inbox/a": b"reading"})
    device.stop()


def test_a_failed_offer_hides_no_other_release_with_its_number(gateway, make_device, owner):
    program = b"#!/bin/sh\nexit 3\n"
    device, offering = start_offered(make_device, gateway, owner, program)
    assert "status 3" in error_of(device)
    offering.line = owner.line(program, "3")
    wait(lambda: status_of(device).get("update_version") == "3")


def test_a_trial_ends_even_if_each_start_brings_the_device_down(
        gateway, make_device, owner, tmp_path):
    device, _ = start_offered(make_device, gateway, owner,
                              compiled(tmp_path / "bad", HANGS))
    for starts in range(1, 6):
        wait(lambda: device.text().count("for its trial run") == starts)
        assert state_of(device)["starts"] == starts
        if starts == 1:  # being stopped is no failure
            device.process.send_signal(signal.SIGTERM)
            assert device.process.wait(60) == 0
        kill(device)
        device.start(wait=False)
    assert "was started 5 times" in error_of(device)


def test_a_kept_update_that_keeps_failing_gives_way(gateway, make_device, owner,
                                                    tmp_path):
    program = b"#!/bin/sh\nexit 3\n"
    line, folder = owner.line(program, "2"), tmp_path / "data/update"
    folder.mkdir(parents=True)
    (folder / "state.json").write_text(json.dumps({"current": line, "offer": 1}))
    device = make_device()
    device.stop()
    path = folder / f"godwit-edge-{hashlib.sha256(program).hexdigest()[:16]}"
    path.write_bytes(program)
    path.chmod(0o700)
    Offering(gateway, line, program)
    device.flags += ["--update-key", owner.public]
    device.start(wait=False)
    assert "kept failing" in error_of(device)
    assert device.text().count("starting an update") == 5
    kill(device)
    device.start()
    assert device.text().count("starting an update") == 5
    assert state_of(device)["phase"] == "failed"


def test_a_kept_update_stays_if_no_agent_can_start(make_device, owner, tmp_path):
    program, folder = compiled(tmp_path / "good", the_agent()), tmp_path / "data/update"
    device = make_device("--update-key", owner.public)
    device.stop()
    (folder / "state.json").write_text(json.dumps({"current": owner.line(program, "2"), "offer": 1}))
    (tmp_path / "good").rename(folder / f"godwit-edge-{hashlib.sha256(program).hexdigest()[:16]}")
    with socket.create_server(("127.0.0.1", 0)) as taken:
        device.flags += ["--listen", f"127.0.0.1:{taken.getsockname()[1]}"]
        device.start(wait=False)
        assert device.process.wait(60) == 1 and "Address already in use" in device.text()
    del device.flags[-2:]
    device.start()
    assert (device.text().count("starting an update"), device.status()["update"]) == (6, "none")


def test_the_launcher_outlives_the_signal_of_an_enrolment(make_device, owner):
    device = make_device("--update-key", owner.public)
    device.process.send_signal(signal.SIGUSR1)
    device.process.terminate()
    assert device.process.wait(60) == 0


def test_an_agent_with_nothing_to_send_passes_its_trial(gateway, make_device, owner,
                                                        tmp_path, monkeypatch):
    """The test plays the launcher, so that no deadline can end the trial."""
    line = owner.line(b"x", "2")
    (tmp_path / "data/update").mkdir(parents=True)
    (tmp_path / "data/update/state.json").write_text(
        json.dumps({"next": line, "phase": "trial", "offer": 1, "starts": 1}))
    monkeypatch.setenv("GODWIT_EDGE_RELEASE", "2")
    gateway.order_policy(1, {"gather": [{"wait": "24h"}]})
    gateway.fault = lambda _, path: cut if path.endswith("report") else None
    device = make_device("--update-key", owner.public, "--update-trial", "1s",
                         "--report", "1s")
    device.put("inbox/gathered", b"1")
    assert device.status()["update"] == "trial"  # no report has arrived
    gateway.fault = None
    wait(lambda: device.status()["update"] == "none")
    assert state_of(device)["current"] == line and gateway.objects == {}


@pytest.mark.parametrize("torn", [b"", b"torn by a power cut"])
def test_a_download_goes_on_after_a_kill(gateway, make_device, owner, torn):
    program = b"#!/bin/sh\nexit 7\n" + util.blob(300000)
    device = make_device("--update-key", owner.public)
    kill(device)
    offering = Offering(gateway, owner.line(program, "2"), program)
    offering.limit = 100000
    device.start()
    have = wait(lambda: max([0, *offering.offsets]) >= 100000 and offering.offsets[-1])
    kill(device)
    with open(programs_of(device)[0], "ab") as file:
        file.write(torn)
    offering.offsets, offering.limit = [], len(program)
    device.start(wait=False)
    assert "status 7" in error_of(device)
    assert have + len(torn) in offering.offsets
    assert (0 in offering.offsets) == bool(torn)


def test_a_download_leaves_half_of_the_data_budget_to_objects(gateway, make_device,
                                                              owner):
    program = util.blob(1000000)
    Offering(gateway, owner.line(program, "2"), program)
    device = make_device("--update-key", owner.public, "--data-month", "400KiB")
    wait(lambda: device.status()["data_month"] >= 200 << 10)
    device.put("inbox/a", b"reading")
    wait(lambda: "inbox/a" in gateway.objects)
    status = device.status()
    assert status["update"] == "downloading"
    assert 100 << 10 < status["update_bytes"] <= 200 << 10
