"""Goal: events reach message brokers, over TLS and with passwords. An event
leaves the catalogue only when its broker has confirmed it, and the events of a
key keep their order, whether the broker, the sender or the server dies.
Passwords are never shown or stored in the clear.

Method: the brokers of brokers.py and broker_mocks.py, frozen and killed while
they hold events; senders that are stopped, killed, missing or broken.
"""
import json
import os
import pathlib
import shutil
import signal

import pytest

from rig import sanitizers
from rig import server as server_module
from rig.events.broker_mocks import MockAmqp, MockKafka
from rig.events.brokers import (PASSWORD, USER, Flow, Mosquitto, Nats, Postgres, Redis,
                                refuses, sets_aside, survives_a_crash, wait)
from rig.util import children


def crashes(server, broker):
    flow = Flow(server, broker.scheme, broker.url(), PASSWORD)
    survives_a_crash(flow, broker)
    flow.remove()


def delivers(server, name, url, messages):
    flow = Flow(server, name, url)
    flow.put(4)
    flow.drained()
    flow.check(messages())
    flow.remove()


@pytest.mark.skipif(sanitizers.watches_threads(server_module.GODWIT),
                    reason="TSan crashes in the C11 threads that librdkafka starts")
def test_kafka(server):
    with MockKafka() as kafka:
        url = f"kafka://{kafka.address}"
        kafka.set_topic_error("closed", 29)
        closed = Flow(server, "kafka-closed", f"{url}/closed?timeout=2s")
        closed.fails("topic closed: Broker: Topic authorization failed")
        closed.remove()
        flow = Flow(server, "kafka", f"{url}/events?timeout=3s")
        survives_a_crash(flow, kafka)
        kafka.refuse_produce(10, 1000)
        flow.put(1)
        flow.drained()
        assert [event["reason"] for event in flow.refused()] == \
            ["topic events: Broker: Message size too large"]
        flow.remove()


def test_amqp(server):
    with MockAmqp() as amqp:
        refuses(server, "amqp", [
            *amqp.bad_logins("ACCESS_REFUSED", "SSL", "hostname"),
            (amqp.url().replace("=events", "=other"), PASSWORD,
             "could not route the message to any queue: NO_ROUTE")])
        crashes(server, amqp)
        sets_aside(Flow(server, "amqp-large", amqp.url(), PASSWORD), amqp.messages,
                   "message size")


def test_a_rejected_event_is_not_overtaken(server):
    with MockAmqp() as amqp:
        amqp.kill()  # so that the events wait, and go as one batch
        flow = Flow(server, "rejected", amqp.url(), PASSWORD)
        flow.put(8, keys=["a", "b"])
        amqp.rejects = {("rejected/a", 1)}
        amqp.start()
        flow.drained()
        assert not amqp.rejects
        flow.check(amqp.messages())
        flow.remove()


def test_mqtt(server):
    with Mosquitto() as mqtt:
        plain = f"mqtt://127.0.0.1:{mqtt.plain_port}"
        refuses(server, "mqtt", [
            *mqtt.bad_logins("Not authorized", "OpenSSL", "host name"),
            (f"{plain}/forbidden", None, "topic forbidden: Not authorized")])
        crashes(server, mqtt)
        sets_aside(Flow(server, "mqtt-large", mqtt.url(), PASSWORD), mqtt.messages,
                   "Packet larger than supported")
        delivers(server, "mqtt-old", f"{plain}/s3/events?version=3.1.1",
                 mqtt.messages)


def test_nats(server):
    with Nats() as nats:
        refuses(server, "nats", [
            *nats.bad_logins("Authorization Violation", "SSL", "mismatch"),
            (nats.url().replace("s3.events", "s3.other"), PASSWORD,
             "subject s3.other: no JetStream stream is configured for this subject")])
        crashes(server, nats)
        sets_aside(Flow(server, "nats-large", nats.url(), PASSWORD), nats.messages,
                   "aximum")
        tiny = Flow(server, "nats-tiny", nats.url().replace("s3.events", "s3.tiny"), PASSWORD)
        tiny.put(1)
        tiny.drained()
        assert "s3.tiny: message size exceeds maximum" in tiny.refused()[0]["reason"]
        tiny.remove()


def test_redis(server):
    with Redis() as redis:
        refuses(server, "redis", [
            *redis.bad_logins("WRONGPASS", "certificate verify", "mismatch"),
            (redis.url().replace("=events", "=other"), PASSWORD, "NOPERM"),
            (redis.url(ca="/no/such.pem"), PASSWORD,
             "ca: /no/such.pem: No such file")])
        crashes(server, redis)
        delivers(server, "redis-second",  # nothing listens on the first port
                 f"redis://127.0.0.1:{redis.reserve()},127.0.0.1:"
                 f"{redis.plain_port}/2?stream=events", redis.messages)


def test_redis_is_followed_to_its_primary(server):
    with Redis() as first, Redis() as second:
        first.cli("REPLICAOF", "127.0.0.1", str(first.reserve()))
        refuses(server, "replica", [(first.url(), PASSWORD, "it is a replica")])
        flow = Flow(server, "failover", "redis://" + ",".join(
            f"127.0.0.1:{redis.plain_port}" for redis in (first, second)) + "/2?stream=events")
        flow.put(4)
        flow.drained()
        second.cli("REPLICAOF", "127.0.0.1", str(first.reserve()))
        first.cli("REPLICAOF", "NO", "ONE")
        flow.put(4)
        flow.drained()
        flow.check(second.messages() + first.messages())
        assert not flow.refused()
        flow.remove()


def test_postgres_is_followed_to_its_primary(server):
    with Postgres() as standby, Postgres() as primary:
        standby.kill()
        (standby.folder / "data/standby.signal").touch()
        standby.ready = "is ready to accept read-only connections"
        standby.start()
        delivers(server, "standby", f"postgres://bob@127.0.0.1:{standby.port},"
                 f"127.0.0.1:{primary.port}/postgres?table=minio",
                 lambda: primary.messages("minio", "event_time"))


def test_postgres(server):
    with Postgres() as db:
        plain = f"postgres://bob@127.0.0.1:{db.port}/postgres"
        refuses(server, "postgres", [
            *db.bad_logins("password authentication failed",
                           "certificate verify failed", "does not match host"),
            (f"{plain}?table=s3.new", None, "permission denied for schema s3")])
        crashes(server, db)
        delivers(server, "postgres-minio", f"{plain}?table=minio",
                 lambda: db.messages("minio", "event_time"))
        db.sql("CREATE DATABASE latin OWNER bob ENCODING LATIN1 TEMPLATE template0")
        latin = Flow(server, "latin", f"postgres://bob@127.0.0.1:{db.port}/latin?table=t")
        sets_aside(latin, lambda: db.messages("t", database="latin"), "LATIN1", key="5 €")


def senders(store):
    return [pid for pid in children(store.pid)
            if command_line(pid).endswith("godwit-send-redis\0")]


def command_line(pid):
    try:
        return pathlib.Path(f"/proc/{pid}/cmdline").read_text()
    except OSError:
        return ""


def signal_sender(store, flow, number):
    """Sends the signal to the target's sender, and returns its pid."""
    def send():
        flow.put(1)  # an idle sender may have been ended
        flow.drained()
        for pid in senders(store):
            try:
                os.kill(pid, number)
                return pid
            except ProcessLookupError:
                pass
    return wait(send, "a sender runs")


def test_a_sender_that_hangs_or_crashes_is_replaced(make_server):
    store = make_server("--partitions", "1")
    with Redis() as redis:
        flow = Flow(store, "shaky", redis.url() + "&timeout=2s", PASSWORD)
        for number in signal.SIGSTOP, signal.SIGKILL:
            pid = signal_sender(store, flow, number)
            flow.put(8)
            flow.drained()
            wait(lambda: pid not in children(store.pid), "the sender is reaped")

        pid = signal_sender(store, flow, signal.SIGSTOP)
        flow.put(8)
        store.restart(kill=True)
        wait(lambda: not command_line(pid), "the sender dies with its server")
        flow.raw = store.raw()
        flow.drained()
        flow.check(redis.messages())
        flow.remove()
        wait(lambda: not children(store.pid), "the sender ends with its target")


def test_partitions_share_a_target(make_server):
    store = make_server("--partitions", "3")
    with Redis() as redis:
        crashes(store, redis)


def test_a_password_stays_secret(make_server, tmp_path):
    store = make_server("--log-level", "debug")
    password = "a-long-password-" * 64
    (tmp_path / "password").write_text(password + "\n")
    with Redis() as redis:
        redis.kill()  # without AUTH, it quotes the start of the password
        redis.command += ["--rename-command", "AUTH", ""]
        redis.start()
        url = f"redis://{USER}@127.0.0.1:{redis.plain_port}?stream=events"
        flow = Flow(store, "secret",
                    f"redis://127.0.0.1:{redis.reserve()}?stream=events")
        added = store.cli("event", "target", "add", "secret", "--url", url,
                          "--password-file", str(tmp_path / "password"))
        assert added.stdout == b"ARN for notification rules: arn:aws:sqs:::secret\n"
        flow.fails("'ann' '***'")
        assert flow.define(url + "&maxlen=9").status == 200  # it is kept
        assert b"password: required, because the URL names a user" in flow.define(
            url.replace("127.0.0.1", "localhost")).body
        wait(lambda: b"unknown command 'AUTH'" in store.cli("event", "ls").stdout,
             "the broker's error is listed")
        shown = store.cli("event", "ls", "--json").stdout
    assert store.stop() == 0
    files = [path for path in pathlib.Path(store.data).rglob("*")
             if path.is_file() and "drives" not in path.parts]
    stored = b"".join(path.read_bytes() for path in files)
    assert url.encode() in stored
    for text in shown, stored, store.log(10000).encode():
        assert b"a-long-password" not in text


def test_a_missing_or_broken_sender_is_reported(tmp):
    if os.path.exists("/usr/lib/godwit"):
        pytest.skip("the package godwit-events is installed")

    class Copy(server_module.Server):
        def command(self, *more):
            return [f"{tmp}/godwit", *super().command(*more)[1:]]

    def install(name, script):
        path = pathlib.Path(tmp, f"godwit-send-{name}")
        path.write_text(f"#!/bin/sh\n{script}\n")
        path.chmod(0o755)

    shutil.copy(server_module.GODWIT, tmp)
    store = Copy(env={"SOME_SECRET": "x"})
    try:
        refused = store.cli("event", "target", "add", "t", "--url",
                            "mqtt://127.0.0.1:1/t", check=False)
        assert b"godwit-send-mqtt was not found in the folder of the godwit " \
            b"executable or in /usr/lib/godwit; install the package godwit-events" \
            in refused.stderr
        install("mqtt", 'exit $((3 + $# + ${#SOME_SECRET}))')
        install("nats", "echo nonsense >&0; exec sleep 600")
        install("kafka", "exec sleep 600")
        refuses(store, "broken", [
            ("mqtt://127.0.0.1:1/t", None, "-mqtt exited with status 3"),
            ("nats://127.0.0.1:1/t", None, "-nats: a frame is too long"),
            ("kafka://127.0.0.1:1/t?timeout=1s", None,
             "-kafka did not answer in time and was killed")])
        flow = Flow(store, "gone", "mqtt://127.0.0.1:1/t")
        os.unlink(f"{tmp}/godwit-send-mqtt")
        flow.fails("install the package godwit-events")
        # The server stops without waiting for this one.
        Flow(store, "hangs", "kafka://127.0.0.1:1/t?timeout=60s")
        wait(lambda: any("sleep" in command_line(pid)
                         for pid in children(store.pid)), "the sender runs")
    finally:
        store.close()


@pytest.mark.parametrize("body, words", [
    ({"url": "amqp://ann:hunter2@h?exchange=e"}, "must not contain a password"),
    ({"url": "kafak://ann:hunter2@h/t"}, "url: it must begin with"),
    ({"url": "kafka://h/t", "password": "hunter2"}, "password: requires a user"),
    ({"url": "kafka://ann@h/t"}, "password: required, because the URL names a user"),
    ({"url": "nats://h/t", "password": "hunter2\n"}, "password: it must be one"),
    ({"url": "nats://h/t", "password": "x" * 1025}, "at most 1024 bytes"),
    ({"url": "nats://h/t", "password": ["x"]}, "password: must be a string"),
    ({"url": "nats://h/t", "secret": "x" * 16}, "secret: only messages to HTTP"),
    ({"url": "http://h/", "password": "hunter2"}, "password: only a broker"),
])
def test_a_bad_target_is_refused(raw, body, words):
    reply = raw.request("POST", path="/-/events",
                        body=json.dumps({"name": "bad", **body}).encode())
    assert reply.status == 400 and words.encode() in reply.body, reply
    assert b"hunter2" not in reply.body
    assert b'"bad"' not in raw.request("GET", path="/-/events").body


def test_an_endpoint_never_inherits_a_brokers_secret(server):
    def add(url):
        return server.cli("event", "target", "add", "both", "--url", url).stdout

    assert b"secret: " not in add("nats://127.0.0.1:1/t")
    assert b"secret: " in add("http://127.0.0.1:1/")
    assert b"secret: " not in add("http://127.0.0.1:1/kept")
    server.cli("event", "target", "rm", "both")
