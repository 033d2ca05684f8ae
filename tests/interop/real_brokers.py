#!/usr/bin/env python3
"""Events to the real Kafka and RabbitMQ, which are too heavy for `make test-all`.

    make soak-brokers
    tests/interop/real_brokers.py [--events 500] [kafka] [rabbitmq]

Each broker must refuse a wrong password, an unknown authority, a wrong name and
a missing destination. Then it is frozen and killed while events flow over TLS,
and started again; every event must be there, in the order of its key. Maven
fetches Kafka into build-kafka/ the first time; KAFKA_VERSION chooses another
version. All ports are on 127.0.0.1.
"""
import argparse
import json
import os
import pathlib
import signal
import subprocess
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
os.environ.setdefault("GODWIT", str(ROOT / "build/godwit"))
sys.path.insert(0, str(ROOT / "tests"))
from rig.events.broker_mocks import call, kafka_messages  # noqa: E402
from rig.events.brokers import PASSWORD, USER, Broker, Flow, refuses, run, survives_a_crash  # noqa: E402
from rig.server import Server  # noqa: E402
from rig.util import children  # noqa: E402

KAFKA_VERSION = os.environ.get("KAFKA_VERSION", "4.1.2")
SCRAM_PASSWORD = "scram-password"
POM = f"""<project><modelVersion>4.0.0</modelVersion>
<groupId>godwit</groupId><artifactId>soak</artifactId><version>1</version>
<dependencies><dependency><groupId>org.apache.kafka</groupId>
<artifactId>kafka_2.13</artifactId><version>{KAFKA_VERSION}</version>
</dependency><dependency><groupId>org.slf4j</groupId>
<artifactId>slf4j-simple</artifactId><version>1.7.36</version>
</dependency></dependencies></project>"""


def fetch_kafka():
    jars = ROOT / "build-kafka" / KAFKA_VERSION
    if not jars.exists():
        jars.parent.mkdir(exist_ok=True)
        (jars.parent / "pom.xml").write_text(POM)
        subprocess.run(["mvn", "-q", "-B", "dependency:copy-dependencies",
                        f"-DoutputDirectory={jars}.new"], cwd=jars.parent,
                       check=True)
        os.rename(f"{jars}.new", jars)
    return jars


class Kafka(Broker):
    scheme, place, ready = "kafka", "/events?", "Kafka Server started"
    PARTITIONS = 3

    def prepare(self):
        java = ["java", "-Xmx400m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC",
                "-cp", f"{fetch_kafka()}/*"]
        control = self.reserve()
        # It is quoted once for JAAS, and once for the properties file.
        password = json.dumps(json.dumps(PASSWORD, ensure_ascii=False))[1:-1]
        security = "org.apache.kafka.common.security"
        settings = self.write("settings", f"""
process.roles=broker,controller
node.id=1
controller.quorum.voters=1@127.0.0.1:{control}
controller.listener.names=CONTROL
inter.broker.listener.name=OPEN
listeners=OPEN://127.0.0.1:{self.plain_port},SAFE://127.0.0.1:{self.port},\\
  CONTROL://127.0.0.1:{control}
advertised.listeners=OPEN://127.0.0.1:{self.plain_port},SAFE://localhost:{self.port}
listener.security.protocol.map=OPEN:PLAINTEXT,SAFE:SASL_SSL,CONTROL:PLAINTEXT
log.dirs={self.folder}/data
num.partitions={self.PARTITIONS}
sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-512
listener.name.safe.plain.sasl.jaas.config=\\
  {security}.plain.PlainLoginModule required user_{USER}={password};
listener.name.safe.scram-sha-512.sasl.jaas.config=\\
  {security}.scram.ScramLoginModule required;
listener.name.safe.ssl.client.auth=required
ssl.keystore.type=PKCS12
ssl.keystore.location={self.folder}/keystore
ssl.keystore.password=unused
ssl.truststore.type=PEM
ssl.truststore.location={self.ca}
""")
        run("openssl", "pkcs12", "-export", "-in", self.cert, "-passout",
            "pass:unused", "-out", str(self.folder / "keystore"))
        run(*java, "kafka.tools.StorageTool", "format", "-c", settings, "-t",
            "godwitgodwitgodwitgodw", "--add-scram",
            f"SCRAM-SHA-512=[name={USER},password={SCRAM_PASSWORD}]")
        self.command = [*java, "kafka.Kafka", settings]

    def messages(self):
        return kafka_messages(f"127.0.0.1:{self.plain_port}", "events",
                              self.PARTITIONS)


class RabbitMq(Broker):
    scheme, ready = "amqp", "Server startup complete"
    place = "/s3?exchange=amq.direct&routing-key=events&"

    def prepare(self):
        self.web_port = self.reserve()
        definitions = self.write("definitions.json", json.dumps({
            "users": [{"name": USER, "password": PASSWORD,
                       "tags": "administrator"}],
            "vhosts": [{"name": "s3"}],
            "permissions": [{"user": USER, "vhost": "s3", "configure": ".*",
                             "write": ".*", "read": ".*"}],
            "queues": [{"name": "events", "vhost": "s3", "durable": True,
                        "auto_delete": False, "arguments": {}}],
            "bindings": [{"source": "amq.direct", "vhost": "s3", "arguments": {},
                          "destination": "events", "routing_key": "events",
                          "destination_type": "queue"}]}))
        self.env = {
            "PATH": os.environ["PATH"], "HOME": str(self.folder),
            "LANG": "C.UTF-8", "RABBITMQ_NODENAME": "soak@localhost",
            "RABBITMQ_MNESIA_BASE": str(self.folder), "RABBITMQ_LOGS": "-",
            "RABBITMQ_LOG_BASE": str(self.folder),
            "RABBITMQ_DIST_PORT": str(self.reserve()),
            "ERL_EPMD_PORT": str(self.reserve()), "ERL_EPMD_ADDRESS": "127.0.0.1",
            "RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS":
                "+sbwt none -kernel inet_dist_use_interface {127,0,0,1}",
            "RABBITMQ_ENABLED_PLUGINS_FILE":
                self.write("plugins", "[rabbitmq_management].\n"),
            "RABBITMQ_CONFIG_FILE": self.write("rabbitmq.conf", f"""
listeners.tcp.1 = 127.0.0.1:{self.plain_port}
listeners.ssl.1 = 127.0.0.1:{self.port}
management.tcp.ip = 127.0.0.1
management.tcp.port = {self.web_port}
load_definitions = {definitions}
ssl_options.cacertfile = {self.ca}
ssl_options.certfile = {self.cert}
ssl_options.keyfile = {self.cert}
ssl_options.verify = verify_peer
ssl_options.fail_if_no_peer_cert = true
""")}
        # Erlang would otherwise leave a name server of its own running.
        self.names = subprocess.Popen(["epmd"], env=self.env)
        self.command = ["/usr/lib/rabbitmq/bin/rabbitmq-server"]

    def __exit__(self, *_):
        super().__exit__()
        self.names.kill()
        self.names.wait()

    def start(self):
        super().start(self.env)

    def kill(self):
        if self.process is not None:  # the process is a script around Erlang
            for pid in children(self.process.pid):
                os.kill(pid, signal.SIGKILL)
        super().kill()

    def messages(self):
        found = json.loads(run(
            "curl", "-sf", "--noproxy", "*", "-u", f"{USER}:{PASSWORD}", "-d",
            '{"count":1000000,"ackmode":"ack_requeue_true","encoding":"auto"}',
            f"http://127.0.0.1:{self.web_port}/api/queues/s3/events/get"))
        return [json.loads(message["payload"]) for message in found]


def delivers(flow, broker):
    flow.put(8)
    flow.drained()
    flow.check(broker.messages())
    flow.remove()
    print(f"{flow.name}: delivered")


def crashes(store, broker, events):
    flow = Flow(store, broker.scheme, broker.url(), PASSWORD)
    survives_a_crash(flow, broker, events // 4)
    flow.remove()
    print(f"{flow.name}: all {events // 4 * 4} events arrived in order, "
          "through a crash")


def try_kafka(store, events):
    with Kafka() as kafka:
        refuses(store, "kafka", kafka.bad_logins(
            "Invalid username or password", "certificate verify failed",
            "certificate verify failed"))
        crashes(store, kafka, events)
        delivers(Flow(store, "kafka-plain",
                      f"kafka://127.0.0.1:{kafka.plain_port}/events"), kafka)
        scram = Flow(store, "kafka-scram", kafka.url() + "&sasl=scram-sha-512",
                     SCRAM_PASSWORD)
        if KAFKA_VERSION < "4" or call("version") >= 0x02060100:
            delivers(scram, kafka)
        else:
            scram.fails("Kafka 4, which needs librdkafka 2.6.1")
            scram.remove()
            print("kafka-scram: this librdkafka is too old, and the error says so")


def try_rabbitmq(store, events):
    with RabbitMq() as rabbit:
        refuses(store, "amqp", [
            *rabbit.bad_logins("ACCESS_REFUSED", "SSL", "hostname"),
            (rabbit.url().replace("=events", "=other"), PASSWORD, "NO_ROUTE"),
            (rabbit.url().replace("amq.direct", "other"), PASSWORD,
             "no exchange 'other'")])
        crashes(store, rabbit, events)
        delivers(Flow(store, "amqp-plain", f"amqp://{USER}@127.0.0.1:"
                      f"{rabbit.plain_port}/s3?routing-key=events", PASSWORD),
                 rabbit)


def main():
    trials = {"kafka": try_kafka, "rabbitmq": try_rabbitmq}
    parser = argparse.ArgumentParser(description=__doc__.split("\n")[0])
    parser.add_argument("--events", type=int, default=500)
    parser.add_argument("brokers", nargs="*", metavar="kafka|rabbitmq")
    options = parser.parse_args()
    if not set(options.brokers) <= set(trials):
        parser.error("the brokers are kafka and rabbitmq")
    store = Server()
    try:
        for name in options.brokers or trials:
            trials[name](store, options.events)
    finally:
        store.close()


if __name__ == "__main__":
    main()
