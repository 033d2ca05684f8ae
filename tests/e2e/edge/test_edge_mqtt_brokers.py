"""The agent takes each message once from brokers that behave unlike mosquitto's defaults, and notices a lost session."""
import contextlib

import pytest

from rig import util
from rig.edge import edge_agent
from rig.edge.edge_mqtt import Broker, Wire, listening


@pytest.fixture
def stack():
    with contextlib.ExitStack() as started:
        yield started


@pytest.fixture
def start(stack, tmp_path):
    def start(port, *topics):
        (tmp_path / "login").write_text("edge\nsecret\n")
        a = edge_agent.Agent(tmp_path, f"--mqtt=mqtt://127.0.0.1:{port}", f"--mqtt-login-file={tmp_path}/login",
                             "--local-read", *(f"--mqtt-topic={t}" for t in topics))
        stack.callback(a.kill)
        return a
    return start


def up(agent):
    util.eventually(lambda: agent.status()["mqtt"] == "up")
    return agent


def bodies(agent):
    return sorted(agent.ask("GET", f"/inbox/{key}")[1].decode() for key in agent.keys("inbox"))


def test_overlapping_topics_give_each_message_once(stack, start, tmp_path):
    broker = Broker(tmp_path, "allow_duplicate_messages true")
    stack.callback(broker.stop)
    a = up(start(broker.port, "a/+/c", "end"))
    a.kill()  # Those subscriptions stay in the session.
    a.flags.append("--mqtt-topic=a/b/+")
    a.start()
    up(a)
    broker.publish("end", ["1"])
    util.eventually(lambda: a.status()["mqtt_taken"] == 1)
    broker.publish("a/b/c", ["same", "same"])
    broker.publish("a/x/y", ["not named"])
    broker.publish("end", ["2"])
    util.eventually(lambda: "2" in bodies(a))
    assert bodies(a) == ["1", "2", "same", "same"] and a.status()["mqtt_skipped"] == 1


def test_the_named_topics_serve_if_the_broker_refuses_a_wider_one(stack, start):
    listener = stack.enter_context(listening())
    a = start(listener.getsockname()[1], "a/+", "+/b")
    for filters, answer in (b"\0\3+/+\1", b"\x80"), (b"\0\3a/+\1\0\3+/b\1", b"\1\1"):
        wire = Wire(listener, subscribes=False)
        stack.enter_context(wire.socket)
        body = wire.packet()[1]
        assert body[2:] == filters
        wire.socket.sendall(bytes([0x90, 2 + len(answer)]) + body[:2] + answer)
    assert "may send their messages twice" in up(a).text()


def test_only_a_subscription_brings_retained_messages(stack, start):
    listener = stack.enter_context(listening())
    a = start(listener.getsockname()[1], "sensors/#")
    wire = Wire(listener, subscribes=False)
    stack.enter_context(wire.socket)
    number = wire.packet()[1][:2]
    wire.publish(1, b"old", retained=True)
    wire.socket.sendall(b"\x90\3" + number + b"\1")
    wire.publish(2, b"live", retained=True)
    assert [wire.acknowledged(), wire.acknowledged()] == [1, 2] and a.status()["mqtt_skipped"] == 1
    assert bodies(a) == ["live"]
    a.kill()
    a.start()
    wire = Wire(listener, subscribes=False)
    stack.enter_context(wire.socket)
    wire.publish(3, b"queued", retained=True)
    assert wire.acknowledged() == 3 and (a.status()["mqtt_taken"], a.status()["mqtt_skipped"]) == (1, 0)


def test_a_repeat_before_the_acknowledgement_is_taken_once(stack, start):
    listener = stack.enter_context(listening())
    a = start(listener.getsockname()[1], "sensors/#")
    wire = Wire(listener)
    stack.enter_context(wire.socket)
    wire.socket.sendall(b"".join(bytes([first]) + b"\x0e\0\x09sensors/a\0" + bytes([number]) + b"x"
                                 for first, number in ((0x32, 1), (0x3a, 1), (0x32, 2))))
    assert [wire.acknowledged(), wire.acknowledged()] == [1, 2]
    assert bodies(a) == ["x", "x"] and a.status()["mqtt_repeated"] == 1


def test_a_lost_session_is_one_possible_loss(stack, start, tmp_path):
    broker = Broker(tmp_path)
    stack.callback(broker.stop)
    a = up(start(broker.port, "sensors/#"))
    for is_lost, losses in (False, 0), (True, 1), (False, 1):
        a.kill()
        broker.stop()
        if is_lost:
            (tmp_path / "mosquitto.db").unlink()
        broker.start()
        a.start()
        assert up(a).status().get("possible_losses", 0) == losses
        broker.publish("sensors/a", ["arrives"])
        util.eventually(lambda: a.status()["mqtt_taken"] >= 1)
    assert "the broker has lost the agent's session" in a.text()
