"""Goal: the agent and the senders of events reach a name of which only the last address answers.

Method: each program has an /etc/hosts of its own, in a mount namespace. tests/unit/net/test_net.c covers the servers' links.
"""
import subprocess

import pytest

from rig.edge.edge_agent import Agent
from rig.edge.edge_mqtt import Broker
from rig.events.brokers import Flow, Redis
from rig.server import Server
from rig.util import eventually

# Nothing listens on 127.0.0.2. The second address is 127.0.0.1 as an IPv6 address, which hiredis would never try.
HOSTS = "127.0.0.2 twice\n::ffff:127.0.0.1 twice\n"


@pytest.fixture
def with_hosts(tmp_path):
    """What to put before a command."""
    if subprocess.run(["unshare", "-rm", "true"], capture_output=True).returncode != 0:
        pytest.skip("this user may not make namespaces")
    (tmp_path / "hosts").write_text(HOSTS)
    return ["unshare", "-rm", "sh", "-ec", 'mount --bind "$0" /etc/hosts; exec "$@"', str(tmp_path / "hosts")]


def test_the_agent_reaches_its_broker_at_the_first_attempt(with_hosts, tmp_path):
    class Named(Agent):
        def arguments(self):
            return with_hosts + super().arguments()

    (tmp_path / "login").write_text("edge\nsecret\n")
    broker = Broker(tmp_path)
    try:
        agent = Named(tmp_path, "--mqtt", f"mqtt://twice:{broker.port}", "--mqtt-topic", "sensors/#",
                      "--insecure", "--mqtt-login-file", str(tmp_path / "login"))
        try:
            eventually(lambda: agent.status()["mqtt"] == "up")
            assert "no messages" not in agent.text()
        finally:
            agent.kill()
    finally:
        broker.stop()


def test_events_reach_redis(with_hosts):
    class Named(Server):
        def command(self, *more):
            return with_hosts + super().command(*more)

    server = Named()
    try:
        with Redis() as redis:
            flow = Flow(server, "twice", f"redis://twice:{redis.plain_port}/2?stream=events")
            flow.put(1)
            flow.drained()
            flow.check(redis.messages())
    finally:
        server.close()
