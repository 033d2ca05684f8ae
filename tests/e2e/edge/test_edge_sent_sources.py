"""Goal: only the owner sets a device's sources from afar, and no mistake in them strands
the device or deletes its files.

Method: real agents, with a real store or with a fake gateway that misbehaves.
"""
import json
import os
import pathlib
import signal

import pytest

from rig.edge import edge_at_gateway
from rig.edge.edge_agent import Agent, enroll
from rig.edge.edge_device import AGE, edge, tls_server
from rig.edge.edge_mqtt import Broker
from rig.edge.edge_parcels import Post, digest, signed
from rig.edge.edge_updates import Owner, kill, status_of, wait

gateway = edge_at_gateway.gateway
make_device = edge_at_gateway.make_device
OFTEN = "--idle-report", "1s", "--report", "1s"


@pytest.fixture
def owner(tmp_path):
    return Owner(tmp_path)


def folder(path, *names):
    path.mkdir()
    for name in names:
        (path / name).write_text(name)
    return path


def offer(post, owner, serial, text):
    files = {".godwit-sources": text.encode()}
    post.offer(signed(owner, serial, files), files)


def reaches(device, **wanted):
    return wait(lambda: wanted.items() <= (status := status_of(device)).items() and status)


def on_trial(device, begin):
    """Calls @begin, and waits for the agent that is tried. The one that stops for it shows the trial too."""
    before = device.text().count("trying the sources")
    begin()
    wait(lambda: device.text().count("trying the sources") > before)
    reaches(device, parcel="trial")


def names(status):
    return {source["name"] for source in status["sources"]}


def test_a_device_takes_sources_and_goes_back_from_bad_ones(owner, tmp_path):
    own, archive = folder(tmp_path / "own"), folder(tmp_path / "archive", "old.jpg")
    (tmp_path / "app.log").write_text("started\n")
    with tls_server() as store:
        s3 = store.client()
        for bucket in "sensors", "releases":
            s3.create_bucket(Bucket=bucket)
        edge(store, "group", "cams", "--bucket", "sensors", "--recipient", AGE)
        assert enroll(tmp_path / "data", store.endpoint, edge(store, "enroll", "cam1", "--group", "cams").split()[-1]).returncode == 0
        device = Agent(tmp_path, "--update-key", owner.public, *OFTEN, "--watch", str(own), "--no-watch-leave")

        def send(text, *more):
            (tmp_path / "sources").write_text(text)
            return edge(store, "send", "--group", "cams", "--key", owner.path, "--sources", str(tmp_path / "sources"), *more)

        def standing(state):
            def look():
                return json.loads(edge(store, "send", "--group", "cams", "--json"))["devices"][0]
            return wait(lambda: (d := look())["state"] == state and d)

        def arrives(prefix):
            wait(lambda: s3.list_objects_v2(Bucket="sensors", Prefix=f"cams/cam1/{prefix}")["KeyCount"])

        try:
            shown = send(f"watch = cam={archive}\ntail = app={tmp_path}/app.log\nlines-wait = 100ms\n", "--store", "s3://releases/")
            assert f"source     watch = cam={archive}" in shown
            standing("current")
            arrives("cam/old.jpg")
            arrives("app/")

            send(f"watch = cam={tmp_path}/typo\n")
            reason = standing("failed")["reason"]
            assert reason.startswith("rolled back") and "typo" in reason
            (archive / "new.jpg").write_text("new")
            arrives("cam/new.jpg")
            assert device.command("flush").returncode == 0
            assert sorted(os.listdir(archive)) == ["new.jpg", "old.jpg"]  # despite the device's own option

            # A parcel keeps the sources of the previous one, and with them the reason to halt.
            wait(lambda: "halted" in edge(store, "send", "--group", "cams"))
            kept = store.cli("edge", "send", "--group", "cams", "--key", owner.path, "--recipient", AGE, "--ca", store.tls_ca, check=False)
            assert b"give --sources or --share" in kept.stderr

            send("")
            (own / "mine.jpg").write_text("mine")
            standing("current")
            wait(lambda: not os.listdir(own))
        finally:
            kill(device)


def test_a_device_refuses_sources_that_are_forged_or_reach_too_far(gateway, make_device, owner, tmp_path):
    post, thief = Post(gateway), Owner(folder(tmp_path / "thief"))
    device = make_device("--update-key", owner.public, *OFTEN)
    log = f"tail = app={tmp_path}/app.log\n"
    for serial, (words, signer, text) in enumerate([
            ("not signed", thief, log),
            ("unknown setting update-key", owner, f"update-key = {thief.public}\n"),
            ("own setting mqtt", owner, "mqtt-topic = a\n")], 1):
        offer(post, signer, serial, text)
        assert words in reaches(device, parcel_failed=post.id)["parcel_error"]
    post.objects[digest(log.encode())] = log.replace("app=", "bad=").encode()
    post.offer(signed(owner, 9, {".godwit-sources": log.encode()}), {})
    status = reaches(device, parcel_failed=post.id)
    assert "signed digest" in status["parcel_error"] and "sources" not in status


def test_no_source_reads_the_agents_own_keys(gateway, make_device, owner, tmp_path):
    post, token = Post(gateway), tmp_path / "token"
    token.write_text("a-long-secret-of-the-device\n")
    token.chmod(0o600)
    device = make_device("--update-key", owner.public, *OFTEN, "--token-file", str(token))
    (tmp_path / "link").symlink_to(f"{device.data}/identity/key.pem")
    paths = f"{device.data}/identity/key.pem", tmp_path / "link", f"{device.data}/identity/key", token
    for serial, source in enumerate([*(f"tail = k={path}" for path in paths), f"watch = {device.data}/identity"], 1):
        offer(post, owner, serial, source + "\n")
        report = wait(lambda: next((r for r in gateway.reports if r.get("parcel_serial") == serial
                                    and (r["parcel"] == "current" or r.get("parcel_failed") == post.id)), None))
        assert "its own file" in report.get("parcel_error", ""), source


def children(pid):
    return pathlib.Path(f"/proc/{pid}/task/{pid}/children").read_text().split()


def test_a_trial_ends_after_power_cuts_a_crash_or_silence(gateway, make_device, owner, tmp_path):
    own, post = folder(tmp_path / "own"), Post(gateway)
    device = make_device("--update-key", owner.public, *OFTEN, "--watch", str(own))

    def begin_trial():
        on_trial(device, lambda: offer(post, owner, post.id + 1, f"watch = {own}\n"))

    def restart(*more):
        kill(device)
        device.flags = [*device.flags, *more]
        device.start(wait=False)

    def reason():
        return reaches(device, parcel_failed=post.id)["parcel_error"]

    begin_trial()
    for _ in range(4):
        on_trial(device, restart)
    restart()
    assert "started 5 times" in reason()
    restart()
    assert "started 5 times" in reason() and device.text().count("trying the sources") == 5

    begin_trial()
    os.kill(int(children(children(device.process.pid)[0])[0]), signal.SIGKILL)
    assert "signal 9" in reason()

    # The folder has the mode again that it had before the trials.
    (own / "a.jpg").write_text("a")
    wait(lambda: not os.listdir(own))

    begin_trial()
    gateway.fault = lambda *_: edge_at_gateway.cut
    restart("--update-trial", "1s")
    assert "delivered nothing in 1 seconds" in reason()


def fail_trial(device, gateway, post, owner, text, meanwhile):
    """The trial cannot pass, because nothing is delivered. Its agent is stopped after @meanwhile."""
    offering = gateway.fault
    gateway.fault = lambda *request: offering(*request) or edge_at_gateway.cut
    on_trial(device, lambda: offer(post, owner, post.id + 1, text))
    meanwhile()
    os.kill(int(children(children(device.process.pid)[0])[0]), signal.SIGTERM)
    reaches(device, parcel_failed=post.id)
    gateway.fault = offering


def delivered(device, below):
    device.flush()
    return [device.open(version[1]) for key, versions in device.gateway.objects.items()
            if key.startswith(f"inbox/{below}") for version in versions]


def test_a_failed_trial_loses_no_message_of_the_previous_topics(gateway, make_device, owner, tmp_path, request):
    broker, post = Broker(tmp_path), Post(gateway)
    request.addfinalizer(broker.stop)
    (tmp_path / "login").write_text("edge\nsecret\n")
    device = make_device("--update-key", owner.public, *OFTEN, f"--mqtt=mqtt://127.0.0.1:{broker.port}",
                         f"--mqtt-login-file={tmp_path}/login", "--mqtt-topic=old/a")

    def publish(*topics):
        """Returns when the agent has stored one of the messages."""
        before = reaches(device, mqtt="up")["mqtt_taken"]
        for topic in topics:
            broker.publish(topic, [topic])
        wait(lambda: device.status()["mqtt_taken"] > before)

    reaches(device, mqtt="up")
    most = "".join(f"mqtt-topic = new/{i}\n" for i in range(16))
    fail_trial(device, gateway, post, owner, most, lambda: publish("old/a", "new/15"))
    publish("old/a")
    assert delivered(device, "old/") == [b"old/a"] * 2
    fail_trial(device, gateway, post, owner, "mqtt-topic = none\n", lambda: publish("old/a"))
    assert delivered(device, "old/") == [b"old/a"] * 3

    on_trial(device, lambda: offer(post, owner, post.id + 1, "mqtt-topic = end\n"))
    device.put("inbox/proof", b"x")
    reaches(device, parcel="current")
    publish("old/a", "end")
    assert delivered(device, "old/") == [b"old/a"] * 3


def test_a_failed_trial_keeps_the_position_in_a_log(gateway, make_device, owner, tmp_path):
    post, logs = Post(gateway), folder(tmp_path / "logs")
    (logs / "app.log").write_text("one\n")
    (logs / "other.log").write_text("other\n")
    device = make_device("--update-key", owner.public, *OFTEN, "--tail", f"app={logs}/app.log", "--lines-wait", "100ms")

    def lines():
        return sorted(json.loads(line)["line"] for text in delivered(device, "app/") for line in text.splitlines())

    def rotate():
        wait(lambda: device.status()["objects"] >= 1)
        with open(logs / "app.log", "a") as log:
            log.write("two\n")
        (logs / "app.log").rename(logs / "app.log.1")
        (logs / "app.log").write_text("three\n")

    assert lines() == ["one"]
    sources = f"tail = app={logs}/other.log\ntail = more={logs}/other.log\n"
    fail_trial(device, gateway, post, owner, sources, rotate)
    assert lines() == ["one", "three", "two"]

    on_trial(device, lambda: offer(post, owner, post.id + 1, f"tail = app={logs}/other.log\n"))
    device.put("inbox/proof", b"x")
    reaches(device, parcel="current")
    assert lines() == ["one", "other", "three", "two"]


def test_sources_that_stop_working_leave_the_device_within_reach(gateway, make_device, owner, tmp_path):
    post = Post(gateway)
    device = make_device("--update-key", owner.public, *OFTEN)
    on_trial(device, lambda: offer(post, owner, 1, f"tail = app={tmp_path}/app.log\n"))
    device.put("inbox/proof", b"x")
    assert names(reaches(device, parcel="current")) == {"app"}
    kill(device)
    device.flags = [*device.flags, "--command", "app@1h=true"]
    gateway.reports.clear()
    device.start(wait=False)
    assert "another source is named app" in wait(lambda: gateway.reports)[0]["parcel_error"]
