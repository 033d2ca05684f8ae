"""An agent that subscribes to a broker: each message becomes an object, also when
either is killed, and a repeat becomes none.

The broker is Debian's mosquitto, and for the moment between an object's commit
and its PUBACK one of our own, written from the standard.
"""
import contextlib
import re
import socket
import subprocess
import threading

import pytest
from cryptography.hazmat.primitives.asymmetric import ec, rsa
from cryptography.x509.oid import ExtendedKeyUsageOID

from rig.edge import edge_agent
from rig.edge import edge_gateway
from rig.edge import edge_device
from rig.edge import odd_server
from rig import util
from rig.edge.edge_mqtt import Broker, Wire, listening

odd = odd_server.odd  # a fixture
PINGREQ, PINGRESP = (0xc0, b""), b"\xd0\0"


@pytest.fixture
def broker(tmp_path):
    b = Broker(tmp_path)
    yield b
    b.stop()


@pytest.fixture
def make_agent(tmp_path):
    agents = []

    def make(port, *flags, scheme="mqtt", folder=tmp_path):
        login = tmp_path / "login"
        login.write_bytes(b"\xef\xbb\xbfedge \r\nsecret\r\n")
        if port is None:
            agents.append(edge_agent.Agent(folder, "--local-read", *flags))
            return agents[-1]
        agents.append(edge_agent.Agent(
            folder, "--mqtt", f"{scheme}://127.0.0.1:{port}", "--mqtt-topic",
            "sensors/#", "--mqtt-login-file", str(login), "--local-read",
            *flags))
        util.eventually(lambda: agents[-1].status()["mqtt"] == "up")
        return agents[-1]

    yield make
    for a in agents:
        a.kill()


def bodies(agent):
    return sorted(agent.ask("GET", f"/inbox/{key}")[1].decode()
                  for key in agent.keys("inbox"))


def test_messages_become_objects(broker, make_agent):
    broker.publish("sensors/kept", ["before"], "-r")
    a = make_agent(broker.port, "--prefix", "mqtt/")
    broker.publish("sensors/7/temp", ["21.5", "21.5", "22"])
    broker.publish("other", ["x"])
    util.eventually(lambda: a.status()["mqtt_taken"] == 3)
    assert bodies(a) == ["21.5", "21.5", "22"]
    for key in a.keys("inbox"):
        assert re.fullmatch(r"mqtt/sensors/7/temp/20\d{6}T\d{6}\.\d{3}Z-"
                            "[0-9a-f]{12}", key)
    assert a.status()["mqtt_refused"] == 0


@pytest.mark.parametrize("quality", ["0", "1"])
def test_a_key_tells_nothing_of_its_message(broker, make_agent, quality):
    a = make_agent(broker.port)
    broker.publish("sensors/door", ["open"] * 4, "-q", quality)
    util.eventually(lambda: a.status()["mqtt_taken"] == 4)
    sums = {key.rpartition("-")[2][4:12] for key in a.keys("inbox")}
    assert len(sums) == 4 and f"{edge_device.crc32c(b'open'):08x}" not in sums


def test_a_removed_topic_is_no_longer_collected(broker, make_agent):
    a = make_agent(broker.port, "--mqtt-topic", "+/private")
    a.kill()
    broker.publish("cabin/private", ["queued"])
    broker.publish("sensors/private", ["one"])
    a.flags[a.flags.index("+/private")] = "meters/#"
    a.start()
    util.eventually(lambda: a.status()["mqtt"] == "up")
    broker.publish("cabin/private", ["later"])
    broker.publish("meters/fuel", ["two"])
    util.eventually(lambda: "two" in bodies(a))
    assert bodies(a) == ["one", "two"]


def test_two_agents_of_one_host_have_a_session_each(broker, make_agent, tmp_path):
    first = make_agent(broker.port)
    first.kill()
    (tmp_path / "second").mkdir()
    second = make_agent(broker.port, folder=tmp_path / "second")
    broker.publish("sensors/a", ["one"])
    util.eventually(lambda: bodies(second) == ["one"])
    first.start()
    util.eventually(lambda: bodies(first) == ["one"])


def test_agents_that_get_mqtt_later_have_a_session_each(broker, make_agent, tmp_path):
    agents = []
    for name in "barn", "house":
        (tmp_path / name).mkdir()
        a = make_agent(None, folder=tmp_path / name)
        assert a.ask("PUT", "/inbox/first", b"first")[0] == 200
        a.kill()
        a.flags += ["--mqtt", f"mqtt://127.0.0.1:{broker.port}", "--mqtt-topic=sensors/#", f"--mqtt-login-file={tmp_path}/login"]
        a.start()
        util.eventually(lambda: a.status()["mqtt"] == "up")
        a.kill()
        agents.append(a)
    broker.publish("sensors/a", ["queued"])
    for a in agents:
        a.start()
        util.eventually(lambda: "queued" in bodies(a))


@pytest.mark.parametrize("newer_files", [(), ("reserve", "accounts/*", "accounts")], ids=("unsaved", "0.2.0"))
def test_an_upgraded_agent_keeps_its_session(broker, make_agent, tmp_path, newer_files):
    a = make_agent(broker.port, "--mqtt-client", f"godwit-edge-{socket.gethostname()}")
    broker.publish("sensors/a", ["one"])
    util.eventually(lambda: bodies(a) == ["one"])
    a.kill()
    broker.publish("sensors/a", ["two"])
    session = next(tmp_path.rglob("mqtt-session"))
    for path in session, *(path for pattern in newer_files for path in session.parent.glob(pattern)):
        path.rmdir() if path.is_dir() else path.unlink()
    at = a.flags.index("--mqtt-client")
    del a.flags[at:at + 2]
    a.start()
    util.eventually(lambda: "two" in bodies(a))


def test_none_is_lost_when_either_is_killed(broker, make_agent):
    a = make_agent(broker.port)
    sent = []
    for i in range(4):
        lines = [f"{i}-{k}" for k in range(300)]
        sent += lines
        publisher = subprocess.Popen(
            [util.need("mosquitto_pub"), "-p", str(broker.port), "-u", "edge",
             "-P", "secret", "-q", "1", "-t", "sensors/x", "-l"],
            stdin=subprocess.PIPE)
        try:
            publisher.stdin.write("\n".join(lines).encode())
            publisher.stdin.close()
            a.kill()
            assert publisher.wait(60) == 0
        finally:
            publisher.kill()
        if i == 2:
            broker.stop()
            broker.start()
        a.start()
    util.eventually(lambda: len(a.keys("inbox")) >= len(sent))
    util.eventually(lambda: a.status()["mqtt"] == "up")
    assert len(a.keys("inbox")) == len(sent)


def test_messages_come_by_tls_from_whom_we_believe(tmp_path, make_agent):
    ca = edge_gateway.Ca(tmp_path)
    cert = ca.server()
    b = Broker(tmp_path, f"certfile {cert}", f"keyfile {cert}")
    try:
        a = make_agent(b.port, "--mqtt-ca", ca.path, scheme="mqtts")
        long = "x" * 300_000  # records of TLS are of 16 KiB
        b.publish("sensors/a", [long, "b"], "--cafile", ca.path)
        util.eventually(lambda: a.status()["mqtt_taken"] == 2)
        assert bodies(a) == ["b", long]
        a.kill()
        b.publish("sensors/a", [str(i) for i in range(500)], "--cafile",
                  ca.path)
        a.start()  # acknowledges as much as comes at once
        util.eventually(lambda: len(a.keys("inbox")) == 502)
        a.kill()
        a.flags[a.flags.index(ca.path)] = edge_gateway.Ca(tmp_path).path
        a.start()
        util.eventually(lambda: "no messages" in a.text())
        assert a.status()["mqtt"] == "down"
        assert "not signed by the trusted CA" in a.text()
    finally:
        b.stop()


@pytest.mark.parametrize("new_key", [
    lambda: ec.generate_private_key(ec.SECP256R1()),
    lambda: rsa.generate_private_key(65537, 2048)], ids=["curve", "rsa"])
def test_a_broker_knows_its_devices_by_certificate(tmp_path, make_agent, new_key):
    ca = edge_gateway.Ca(tmp_path)
    cert, key = ca.server(), new_key()
    own, secret = tmp_path / "own.pem", tmp_path / "own.key"
    own.write_bytes(edge_gateway.pem(ca.build(
        "dev42", key.public_key(), purpose=ExtendedKeyUsageOID.CLIENT_AUTH)))
    secret.write_bytes(edge_gateway.key_pem(key))
    flags = "--mqtt-cert", str(own), "--mqtt-key", str(secret)
    b = Broker(tmp_path, f"certfile {cert}", f"keyfile {cert}",
               f"cafile {ca.path}", "require_certificate true",
               "use_identity_as_username true")
    try:
        a = make_agent(b.port, "--mqtt-ca", ca.path, *flags, scheme="mqtts")
        b.publish("sensors/a", ["b"], "--cafile", ca.path, "--cert", str(own),
                  "--key", str(secret))
        util.eventually(lambda: a.status()["mqtt_taken"] == 1)
        a.kill()
        for flag in flags:
            a.flags.remove(flag)
        a.start()
        util.eventually(lambda: "no messages" in a.text())
        assert a.status()["mqtt"] == "down"
    finally:
        b.stop()


@pytest.mark.parametrize("name", ("login", "trusted.pem"))
def test_a_broker_is_down_while_a_file_that_has_worked_is_missing(tmp_path, make_agent, name):
    ca = edge_gateway.Ca(tmp_path)
    cert, path = ca.server(), tmp_path / name
    (tmp_path / "trusted.pem").symlink_to(ca.path)
    b = Broker(tmp_path, f"certfile {cert}", f"keyfile {cert}")
    try:
        a = make_agent(b.port, f"--mqtt-ca={tmp_path}/trusted.pem", scheme="mqtts")
        a.kill()
        away = path.rename(tmp_path / "away")
        b.publish("sensors/a", ["waits"], "--cafile", ca.path)
        a.start()
        util.eventually(lambda: name in a.status().get("source_error", ""))
        away.rename(path)
        util.eventually(lambda: bodies(a) == ["waits"] and a.status()["sources_down"] == 0)
    finally:
        b.stop()


def test_tls_1_3_is_spoken_or_named_as_the_cause(tmp_path):
    ca = edge_gateway.Ca(tmp_path)
    cert = ca.server()
    with open(edge_agent.EDGE, "rb") as program:
        lacks_it = b"mbedtls lacks TLS 1.3" in program.read()
    (tmp_path / "login").write_text("edge\nsecret\n")
    with contextlib.ExitStack() as started:
        b = Broker(tmp_path, f"certfile {cert}", f"keyfile {cert}", "tls_version tlsv1.3")
        started.callback(b.stop)
        a = edge_agent.Agent(tmp_path, "--mqtt", f"mqtts://127.0.0.1:{b.port}", "--mqtt-ca", ca.path,
                             "--mqtt-topic", "a", "--mqtt-login-file", str(tmp_path / "login"))
        started.callback(a.kill)
        if lacks_it:
            util.eventually(lambda: "refuses TLS 1.2; this agent's mbedtls lacks TLS 1.3"
                            in a.status().get("source_error", ""))
            return
        util.eventually(lambda: a.status()["mqtt"] == "up")
        b.publish("a", ["b"], "--cafile", ca.path)
        util.eventually(lambda: a.status()["mqtt_taken"] == 1)


def test_a_broker_with_the_certificate_of_another_address_is_refused(tmp_path):
    """The agent checks addresses itself, in whichever version of TLS it speaks."""
    ca = edge_gateway.Ca(tmp_path)
    cert = ca.server(names=("127.0.0.2",))
    with contextlib.ExitStack() as started:
        b = Broker(tmp_path, f"certfile {cert}", f"keyfile {cert}")
        started.callback(b.stop)
        a = edge_agent.Agent(tmp_path, "--mqtt", f"mqtts://127.0.0.1:{b.port}", "--mqtt-ca", ca.path,
                             "--mqtt-topic", "a")
        started.callback(a.kill)
        util.eventually(lambda: "does not name the host" in a.text())


def test_an_ipv6_address_has_the_default_port(broker, make_agent, tmp_path):
    a = make_agent(broker.port)
    a.kill()
    (tmp_path / "login").unlink()  # So the agent names the broker without connecting.
    a.flags[a.flags.index("--mqtt") + 1] = "mqtt://[::1]"
    a.start()
    assert util.eventually(lambda: a.status().get("source_error")).startswith("mqtt [::1]:1883: ")


def test_a_large_retained_message_is_no_loss(broker, make_agent, tmp_path):
    (tmp_path / "large").write_bytes(bytes(1100000))
    util.run(util.need("mosquitto_pub"), "-p", str(broker.port), "-u", "edge", "-P", "secret", "-q", "1", "-r",
             "-t", "sensors/snapshot", "-f", str(tmp_path / "large"))
    a = make_agent(broker.port)
    broker.publish("sensors/a", ["one"])
    util.eventually(lambda: bodies(a) == ["one"])
    assert a.status()["mqtt_refused"] == 0


def test_topics_are_subscribed_eight_at_a_time(tmp_path):
    with listening() as listener:
        a = edge_agent.Agent(tmp_path, "--mqtt", f"mqtt://127.0.0.1:{listener.getsockname()[1]}",
                             *(f"--mqtt-topic=t{n}" for n in range(9)))
        try:
            wire = Wire(listener, subscribes=False)
            first, second = wire.packet()[1], wire.packet()[1]
            assert first[2:] == b"".join(b"\0\2t%d\1" % n for n in range(8))
            assert second[2:] == b"\0\2t8\1" and first[:2] != second[:2]
            wire.socket.sendall(b"\x90\x0a" + first[:2] + b"\1" * 8)
            wire.publish(1, b"its PUBACK shows that the SUBACK was read")
            assert wire.acknowledged() == 1 and a.status()["mqtt"] == "down"
            wire.socket.sendall(b"\x90\x03" + second[:2] + b"\1")
            util.eventually(lambda: a.status()["mqtt"] == "up")
        finally:
            a.kill()


def test_bad_settings_are_named(tmp_path):
    for i, (flags, word) in enumerate((
            (["--mqtt", "mqtt://127.0.0.1"], "--mqtt-topic"),
            (["--mqtt", "http://x", "--mqtt-topic", "a"], "--mqtt http://x"),
            (["--mqtt", "mqtt://example.org", "--mqtt-topic", "a"],
             "--insecure"),
            (["--mqtt", "mqtts://example.org", "--mqtt-topic", "a",
              "--mqtt-ca", "/dev/null"], "/dev/null"),
            (["--mqtt", "mqtt://127.0.0.1", "--mqtt-topic", "a#"], "a#"),
            (["--mqtt", "mqtt://127.0.0.1", "--mqtt-topic", "a",
              "--mqtt-cert", "x"], "--mqtt-key"))):
        folder = tmp_path / str(i)
        folder.mkdir()
        with pytest.raises(RuntimeError, match=re.escape(word)):
            edge_agent.Agent(folder, *flags).kill()


def accept(listener, wires):
    """A thread that appends the next connection."""
    thread = threading.Thread(target=lambda: wires.append(Wire(listener)),
                              daemon=True)
    thread.start()
    return thread


def test_a_repeat_is_taken_once(make_agent, tmp_path):
    with listening() as listener:
        port = listener.getsockname()[1]
        wires = []
        first = accept(listener, wires)
        a = make_agent(port)
        first.join()
        wires[0].publish(1, b"a")
        wires[0].publish(2, b"a")
        assert [wires[0].acknowledged(), wires[0].acknowledged()] == [1, 2]
        # It did not hear that: the link is cut, then the agent is killed.
        wires[0].socket.close()
        w = Wire(listener)
        w.publish(1, b"a", again=True)
        w.publish(2, b"other", again=True)  # this one was lost on its way
        assert [w.acknowledged(), w.acknowledged()] == [1, 2]
        a.kill()
        w.socket.close()
        again = accept(listener, wires)
        a.start()
        again.join()
        wires[1].publish(2, b"other", again=True)
        wires[1].publish(2, b"other")
        assert [wires[1].acknowledged(), wires[1].acknowledged()] == [2, 2]
        assert len(a.keys("inbox")) == 4
        # What is no MQTT ends the connection, and no more.
        wires[1].socket.sendall(b"\x34\x05\0\x01ab\0")
        assert wires[1].socket.recv(1) == b""
        util.eventually(lambda: "QoS" in a.text())


def test_acknowledgements_come_in_the_order_of_the_messages(make_agent):
    """A message that is refused at once waits for the one before."""
    with listening() as listener:
        wires = []
        first = accept(listener, wires)
        a = make_agent(listener.getsockname()[1])
        first.join()
        long = b"\x32\xd5\x0f\x07\xd0" + b"t" * 2000 + b"\0\2x"
        wires[0].socket.sendall(b"\x32\x0e\0\x09sensors/a\0\1x" + long + b"\x32\x0e\0\x09sensors/a\0\3x")
        assert [wires[0].acknowledged() for _ in range(3)] == [1, 2, 3]
        assert (a.status()["mqtt_taken"], a.status()["mqtt_refused"]) == (2, 1)


def test_equal_messages_without_numbers_are_objects_each(make_agent):
    with listening() as listener:
        wires = []
        first = accept(listener, wires)
        a = make_agent(listener.getsockname()[1])
        first.join()
        wires[0].socket.sendall(b"\x30\x0d\0\x09sensors/aok" * 50)
        util.eventually(lambda: a.status()["mqtt_taken"] == 50)
        assert len(a.keys("inbox")) == 50


def test_what_came_as_new_is_no_repeat(make_agent, tmp_path, odd):  # noqa: F811
    """The broker gives the number 1 to whatever it sends; the second message
    finds no room, and comes again when the first was delivered."""
    keys = tmp_path / "keys"
    keys.write_text("A\nS\n")
    with listening() as listener:
        wires = []
        first = accept(listener, wires)
        a = make_agent(listener.getsockname()[1], "--max-objects", "1",
                       "--s3-endpoint", odd, "--bucket", "inbox",
                       "--access-key-file", str(keys), "--hours",
                       util.distant_hours())
        first.join()
        wires[0].publish(1, b"ok")
        assert wires[0].acknowledged() == 1
        wires[0].publish(1, b"ok")
        assert wires[0].socket.recv(1) == b""
        with subprocess.Popen([edge_agent.EDGE, "flush", "--data", a.data]) as flush:
            w = Wire(listener)
            assert w.packet() == PINGREQ
            util.eventually(lambda: a.status()["delivered_objects"] == 1)
            w.publish(1, b"ok", again=True)
            assert w.acknowledged() == 1
            w.socket.sendall(PINGRESP)
            assert w.packet() == PINGREQ  # a message came before that answer, so more may follow
            w.socket.sendall(PINGRESP)
        assert flush.returncode == 0
        assert (a.status()["accepted_objects"], a.status()["delivered_objects"]) == (2, 2)
        w.publish(1, b"ok", again=True)
        assert w.acknowledged() == 1
        assert a.status()["mqtt_repeated"] == 1
